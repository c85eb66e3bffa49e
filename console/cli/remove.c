/* remove: takes a node out of the cluster. */
#include "console/cli/cli_findings.h"
#include "console/cli/cli_plan.h"

enum { REMOVE_ACCEPT_LOSS };

static int remove_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct plan plan;
    struct error error;
    int node, code = cli_read_node(cli, arguments, &node);
    if (code != CLI_DONE)
        return code;
    if (plan_remove(cli->model, node, arguments->values[REMOVE_ACCEPT_LOSS] != NULL, &plan, &error))
        return cli_plan_run(cli, &plan);
    cli_findings_explain_outage(cli);
    return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
}

const struct cli_command remove_command = {
    .name = "remove",
    .usage = "NODE [--accept-loss]",
    .summary = "remove a node without slots from the cluster",
    .description =
        "The node must have no slots and no replicas; rebalance --weight NODE=0 moves its slots "
        "away. The node forgets the cluster and, if it was a replica, deletes its data; the other "
        "nodes forget the node. A node that is down can be removed too. If another node is down, "
        "and thus can't forget it, the removed node gets a new ID. In that case, if the cluster "
        "has Redis nodes, removing a running node requires --accept-loss. The option is also "
        "required to remove an unreachable replica while most primaries are unreachable, or a node "
        "that may only be hanging, and seems to have keys that its shard lacks.",
    .options = { [REMOVE_ACCEPT_LOSS] = { "--accept-loss", NULL,
                     "remove it even if its primary refuses BGSAVE, if it may be hanging with the "
                     "last "
                     "copy of some keys, or if a member is down; don't "
                     "reuse the removed node's address until that member has forgotten it" } },
    .examples = { { "slotctl -p 7001 remove 7006", "Removes the node on port 7006." } },
    .words_min = 1,
    .words_max = 1,
    .plans = true,
    .run = remove_run,
};
