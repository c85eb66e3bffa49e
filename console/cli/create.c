/* create: creates a cluster from empty nodes. */
#include "console/cli/create.h"
#include "common/memory.h"
#include "console/cli/cli_plan.h"
#include "console/cli/wait.h"
#include "console/client/client.h"
#include "console/model/poll.h"
#include "console/operation/members.h"
#include <stdlib.h>

enum { SETTLE_MS = 3000, LOOK_AGAIN_MS = 100 };

void create_let_settle(
    struct cli *cli, const struct address *addresses, size_t count, unsigned replicas)
{
    struct error error;
    int64_t end = client_now() + SETTLE_MS;
    while (cli->model->covered == SLOT_COUNT && client_now() < end &&
           plan_create_is_partly_made(cli->model, addresses, count, replicas)) {
        client_run_for(cli->client, LOOK_AGAIN_MS);
        if (!model_poll_refresh(cli->model, &error))
            return;
    }
}

int create_cluster(
    struct cli *cli, const struct address *addresses, size_t count, unsigned replicas)
{
    struct plan plan;
    struct error error;
    struct model_options options = { .limit_ms = cli_request_ms(cli) };
    model_free(cli->model); /* the new nodes are asked, and not the node of -h and -p */
    cli->model = model_new(cli->client, addresses, count, &options);
    cli->options.seed = addresses[0];
    if (!wait_until_nodes_have_started(cli, addresses, count, &error))
        return cli_fail(cli, CLI_NO_CONNECTION, "%s", error.text);
    create_let_settle(cli, addresses, count, replicas);
    members_remember(cli->model);
    return plan_create(cli->model, addresses, count, replicas, &plan, &error)
               ? cli_plan_run(cli, &plan)
               : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
}

enum { CREATE_REPLICAS };

static bool create_read_replicas(
    struct cli *cli, const struct cli_arguments *arguments, int64_t *replicas)
{
    const char *text = arguments->values[CREATE_REPLICAS];
    return text == NULL || cli_read_number(cli, "--replicas", text, 0, 100, replicas);
}

static int create_check(struct cli *cli, const struct cli_arguments *arguments)
{
    int64_t replicas;
    return create_read_replicas(cli, arguments, &replicas) ? CLI_DONE : CLI_USAGE;
}

static int create_run(struct cli *cli, const struct cli_arguments *arguments)
{
    int64_t replicas = 0;
    if (!create_read_replicas(cli, arguments, &replicas))
        return CLI_USAGE;
    struct address *addresses = memory_alloc((size_t)arguments->count * sizeof *addresses);
    int code = cli_read_addresses(cli, arguments, addresses);
    if (code == CLI_DONE)
        code = create_cluster(cli, addresses, (size_t)arguments->count, (unsigned)replicas);
    free(addresses);
    return code;
}

const struct cli_command create_command = {
    .name = "create",
    .usage = "HOST:PORT... [--replicas N]",
    .summary = "create a cluster from empty nodes",
    .description = "Creates a cluster from running nodes that hold no keys and know no other "
                   "nodes. All 16384 slots are divided evenly among the primaries. A cluster has "
                   "at least 3 primaries, so --replicas 1 needs 6 nodes. If the nodes run on "
                   "several hosts, a primary and its replicas are placed on different hosts.",
    .options = { [CREATE_REPLICAS] = { "--replicas", "N", "replicas per primary (default 0)" } },
    .examples = { { "slotctl create 10.0.0.1:6379 10.0.0.2:6379 10.0.0.3:6379",
        "Creates a cluster of three primaries without replicas." } },
    .words_min = 1,
    .words_max = -1,
    .own_nodes = true,
    .plans = true,
    .check = create_check,
    .run = create_run,
};
