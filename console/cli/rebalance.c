/* rebalance: gives each primary its share of the slots, keys or bytes. */
#include "console/cli/cli_count.h"
#include "console/cli/cli_plan.h"
#include <stdlib.h>

enum { REBALANCE_BY, REBALANCE_WEIGHT, REBALANCE_THRESHOLD };

static int rebalance_run(struct cli *cli, const struct cli_arguments *arguments)
{
    const char *const *values = arguments->values;
    struct slot_set all = { { 0 } };
    struct plan plan;
    struct error error;
    const struct model *model = cli_model(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    struct plan_rebalance_request *request = plan_rebalance_read(
        model, values[REBALANCE_BY], values[REBALANCE_WEIGHT], values[REBALANCE_THRESHOLD], &error);
    if (request == NULL)
        return cli_fail(cli, CLI_USAGE, "%s", error.text);
    slot_set_add_range(&all, 0, SLOT_COUNT - 1);
    if (request->by != PLAN_BY_SLOTS)
        cli_count_keys(cli, &all, request->by == PLAN_BY_BYTES);
    int code = plan_rebalance(model, request, &plan, &error)
                   ? cli_plan_run(cli, &plan)
                   : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    free(request);
    return code;
}

const struct cli_command rebalance_command = {
    .name = "rebalance",
    .usage = "[--by slots|keys|bytes] [--weight NODE=W,...] [--threshold PERCENT]",
    .summary = "balance slots, keys or bytes across all primaries",
    .description =
        "Gives all primaries, including those that have none yet, the same number of slots; with "
        "--by, the same number of keys or the same amount of memory. As little data as possible is "
        "moved. A slot can't be split: if one holds more than a node's share, the plan says so.\n"
        "--weight changes a node's share: 2 doubles it, and 0 empties the node so that it can be "
        "removed.\n"
        "If a node doesn't report the size of its slots, it is estimated from up to 16 keys per "
        "slot, and the plan says so.",
    .options = { [REBALANCE_BY] = { "--by", "slots|keys|bytes", "what to balance (default slots)" },
        [REBALANCE_WEIGHT] = { "--weight", "NODE=W,...",
            "the node's weight (default 1); 0 moves all its slots away" },
        [REBALANCE_THRESHOLD] = { "--threshold", "PERCENT",
            "do nothing if all nodes are this close to their share (default 2)" } },
    .examples = { { "slotctl -p 7001 rebalance --weight 7004=0",
                      "Moves all slots away from the node on port 7004, which can then be "
                      "removed." },
        { "slotctl -p 7001 rebalance --by bytes --dry-run",
            "Shows what would be moved to balance memory usage." } },
    .plans = true,
    .run = rebalance_run,
};
