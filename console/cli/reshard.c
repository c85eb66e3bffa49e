/* reshard: moves slots with their keys to one primary. */
#include "console/cli/cli_count.h"
#include "console/cli/cli_plan.h"
#include "console/model/open_slots.h"
#include "console/operation/plan_build.h"

enum {
    RESHARD_FROM,
    RESHARD_TO,
    RESHARD_SLOTS,
    RESHARD_RANGE,
    RESHARD_REPLACE,
    RESHARD_ACCEPT_LOSS
};

/* Reads --slots or --range. */
static bool reshard_read_slots(struct cli *cli, const char *const *values,
    struct plan_reshard_request *request, struct slot_set *ranges)
{
    struct error error;
    int64_t slots;
    if ((values[RESHARD_SLOTS] == NULL) == (values[RESHARD_RANGE] == NULL)) {
        cli_fail(cli, CLI_USAGE, "reshard needs either --slots N or --range FIRST-LAST[,...]");
        return false;
    }
    if (values[RESHARD_SLOTS] != NULL && values[RESHARD_REPLACE] != NULL) {
        cli_fail(cli, CLI_USAGE,
            "--replace requires --range, to specify the slots in which keys may be overwritten");
        return false;
    }
    if (values[RESHARD_SLOTS] != NULL) {
        if (!cli_read_number(cli, "--slots", values[RESHARD_SLOTS], 1, SLOT_COUNT, &slots))
            return false;
        request->slots = (unsigned)slots;
        return true;
    }
    request->ranges = ranges;
    if (slot_set_parse(bytes_of(values[RESHARD_RANGE]), ranges, &error))
        return true;
    cli_fail(cli, CLI_USAGE, "--range: %s", error.text);
    return false;
}

/* Reads all options. The request points to ranges and sources, which are the caller's. */
static bool reshard_read(struct cli *cli, const char *const *values, const struct model *model,
    struct plan_reshard_request *request, struct slot_set *ranges, int *sources)
{
    struct error error;
    if (!reshard_read_slots(cli, values, request, ranges))
        return false;
    request->to = model_find_node(model, bytes_of(values[RESHARD_TO]), &error);
    if (request->to == MODEL_NOBODY) {
        cli_fail(cli, CLI_USAGE, "--to: %s", error.text);
        return false;
    }
    request->from = sources;
    request->replace = values[RESHARD_REPLACE] != NULL;
    return values[RESHARD_FROM] == NULL || cli_read_nodes(cli, model, "--from",
                                               values[RESHARD_FROM], sources, &request->from_count);
}

static int reshard_check(struct cli *cli, const struct cli_arguments *arguments)
{
    struct slot_set ranges = {};
    struct plan_reshard_request request = {};
    if (arguments->values[RESHARD_TO] == NULL)
        return cli_fail(
            cli, CLI_USAGE, "reshard needs --to NODE: the node that receives the slots");
    return reshard_read_slots(cli, arguments->values, &request, &ranges) ? CLI_DONE : CLI_USAGE;
}

/* The plan depends on which open slots have keys at their other end. */
static void reshard_count_open_slots(struct cli *cli)
{
    struct slot_set open = {};
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (open_slots_has(cli->model, s))
            slot_set_add(&open, s);
    cli_count_keys(cli, &open, false);
}

static int reshard_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct model *model = cli_model_for_moves(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    struct slot_set ranges = {};
    struct plan_reshard_request request = {};
    int sources[MODEL_NODES_MAX];
    if (!reshard_read(cli, arguments->values, model, &request, &ranges, sources))
        return CLI_USAGE;
    cli_count_keys_of_targets(cli, plan_primary_of(model, request.to));
    reshard_count_open_slots(cli);
    /* The indexes of the nodes may have changed meanwhile. */
    if (!reshard_read(cli, arguments->values, model, &request, &ranges, sources))
        return CLI_USAGE;
    struct plan plan;
    struct error error;
    if (!plan_reshard(model, &request, &plan, &error))
        return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    if (arguments->values[RESHARD_ACCEPT_LOSS] != NULL)
        plan.eviction = PLAN_EVICTION_ACCEPTED;
    return cli_plan_run(cli, &plan);
}

const struct cli_command reshard_command = {
    .name = "reshard",
    .usage = "[--from A[,B]] --to NODE (--slots N | --range FIRST-LAST[,...])",
    .summary = "move slots and their keys to another primary",
    .description =
        "Moves slots to the primary given with --to. Clients can read and write all keys "
        "throughout. However, while MIGRATE is moving a slot, SORT patterns and scripts that use "
        "undeclared keys may not see all keys of that slot. If the target has replicas, the move "
        "waits for them to keep up, so that a failure of the target can lose only the keys that "
        "have just arrived. Ctrl-C cancels: "
        "moves in progress are finished or rolled back, and the other slots stay where they are. "
        "If a reshard was killed, slotctl resume continues it.",
    .options = { [RESHARD_FROM] = { "--from", "A[,B]",
                     "nodes to take slots from (default: all others)", .is_list = true },
        [RESHARD_TO] = { "--to", "NODE", "node that receives the slots" },
        [RESHARD_SLOTS] = { "--slots", "N", "number of slots to move" },
        [RESHARD_RANGE] = { "--range", "RANGES", "slots to move, as in 0-99,200", .is_list = true },
        [RESHARD_REPLACE] = { "--replace", NULL,
            "with --range, overwrite the target's values in open slots" },
        [RESHARD_ACCEPT_LOSS] = { "--accept-loss", NULL,
            "with --yes, move slots even if the target has to evict keys" } },
    .examples = { { "slotctl -p 7001 reshard --to 7003 --slots 1000",
                      "Moves 1000 slots from the other primaries to the one on port 7003." },
        { "slotctl -p 7001 reshard --to 7003 --range 0-99 --dry-run",
            "Shows what moving slots 0 to 99 would do." } },
    .plans = true,
    .check = reshard_check,
    .run = reshard_run,
};
