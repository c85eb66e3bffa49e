/* add: adds empty nodes to the cluster. */
#include "console/cli/add.h"
#include "common/memory.h"
#include "console/cli/cli_plan.h"
#include "console/cli/wait.h"
#include "console/client/client.h"
#include "console/model/poll.h"
#include <stdlib.h>

enum { ADD_TO, JOIN_MS = 5000 };

struct joining {
    const struct model *model;
    const struct address *addresses;
    size_t count;
};

/* Whether a node is meeting others, or knows some that don't know it yet. */
static bool add_is_joining(const struct model *model, int node)
{
    const struct model_view *view = &model->nodes[node]->view;
    int64_t age;
    for (size_t i = 0; i < view->line_count; i++)
        if (view->lines[i].node->flags & NODE_HANDSHAKE)
            return true;
    for (int i = 0; i < (int)model->node_count; i++)
        if (model->nodes[i]->has_view && model->nodes[i]->contact == MODEL_ANSWERED &&
            model_opinion(model, node, i, &age) != MODEL_THINKS_NOTHING &&
            model_opinion(model, i, node, &age) == MODEL_THINKS_NOTHING)
            return true;
    return false;
}

static bool add_none_is_joining(void *context)
{
    const struct joining *joining = context;
    for (size_t i = 0; i < joining->count; i++) {
        int node = model_find_address(joining->model, &joining->addresses[i]);
        if (node != MODEL_NOBODY && add_is_joining(joining->model, node))
            return false;
    }
    return true;
}

int add_plan_nodes(struct cli *cli, const struct address *addresses, size_t count, const char *to,
    struct plan *plan)
{
    struct error error;
    int target = MODEL_NOBODY;
    struct model *model = to != NULL ? cli_model_with_losses(cli) : cli_model(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    model_poll_ask_all_settings(model); /* the plan compares ACL users */
    for (size_t i = 0; i < count; i++)
        model_add_seed(model, &addresses[i]);
    if (!wait_until_nodes_have_started(cli, addresses, count, &error))
        return cli_fail(cli, CLI_NO_CONNECTION, "%s", error.text);
    /* A run that was interrupted just before may have made them meet the others. */
    struct joining joining = { model, addresses, count };
    client_run_until(cli->client, add_none_is_joining, &joining, JOIN_MS);
    if (to != NULL && (target = model_find_node(model, bytes_of(to), &error)) == MODEL_NOBODY)
        return cli_fail(cli, CLI_USAGE, "--to: %s", error.text);
    return plan_add(model, addresses, count, target, plan, &error)
               ? CLI_DONE
               : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
}

int add_nodes(struct cli *cli, const struct address *addresses, size_t count, const char *to)
{
    struct plan plan;
    int code = add_plan_nodes(cli, addresses, count, to, &plan);
    return code == CLI_DONE ? cli_plan_run(cli, &plan) : code;
}

static int add_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct address *addresses = memory_alloc((size_t)arguments->count * sizeof *addresses);
    struct plan plan;
    int code = cli_read_addresses(cli, arguments, addresses);
    if (code == CLI_DONE)
        code = add_plan_nodes(
            cli, addresses, (size_t)arguments->count, arguments->values[ADD_TO], &plan);
    int64_t begun = client_wall_clock(); /* the first poll has found any earlier losses */
    if (code == CLI_DONE)
        code = cli_plan_run(cli, &plan);
    if (code == CLI_DONE) /* the replicas may have copied a primary that has restarted empty */
        code = cli_check_losses(cli, begun);
    free(addresses);
    return code;
}

const struct cli_command add_command = {
    .name = "add",
    .usage = "HOST:PORT... [--to NODE]",
    .summary = "add empty nodes, as primaries without slots or as replicas",
    .description =
        "Adds running nodes that hold no keys and know no other nodes. Without --to they become "
        "primaries without slots; use rebalance or reshard to give them some. With --to they "
        "become replicas, and slotctl waits until they are in sync with their primary. A node that "
        "used to belong to another cluster gets a new ID first.",
    .options = { [ADD_TO] = { "--to", "NODE", "add them as replicas in this node's shard" } },
    .examples = { { "slotctl -p 7001 add 127.0.0.1:7007 --to 7001",
        "Makes the node on port 7007 a replica of the primary on port 7001." } },
    .words_min = 1,
    .words_max = -1,
    .plans = true,
    .run = add_run,
};
