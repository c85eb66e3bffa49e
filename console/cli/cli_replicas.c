#include "console/cli/cli_replicas.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/build.h"
#include "console/model/format.h"
#include "console/model/key_comparison.h"
#include "console/model/model.h"
#include <stdlib.h>

static const struct model_node *cli_replicas_find(const struct cli *cli, const struct node_id *id)
{
    int index = model_find_id(cli->model, id);
    return index != MODEL_NOBODY ? cli->model->nodes[index] : NULL;
}

int64_t cli_replicas_count_missing(struct cli *cli, const struct node_id *replica)
{
    const struct model_node *node = cli_replicas_find(cli, replica);
    const struct model_node *primary = node != NULL ? cli_replicas_find(cli, &node->primary) : NULL;
    if (primary == NULL || model_node_is_lost(node) || model_node_is_lost(primary))
        return 0;
    const struct address addresses[] = { primary->address, node->address };
    struct key_comparison comparison;
    key_comparison_begin(&comparison, node, client_now());
    for (bool asks = true; asks;) {
        struct bytes argv[] = { BYTES("INFO") }, info;
        struct error error;
        redisReply *reply =
            client_node_query(cli_connection(cli, &addresses[comparison.asks_replica]), argv, 1,
                cli_request_ms(cli), &error);
        asks = reply != NULL && !reply_is_error(reply) && reply_text(reply, &info) &&
               key_comparison_add(&comparison, info, client_now());
        freeReplyObject(reply);
    }
    return comparison.missing;
}

bool cli_replicas_ask_position(
    struct cli *cli, const struct address *node, struct cli_position *position)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("replication") }, info;
    struct model_figures figures = {};
    struct error error;
    redisReply *reply =
        client_node_query(cli_connection(cli, node), argv, 2, cli_request_ms(cli), &error);
    bool has_answered = reply != NULL && !reply_is_error(reply) && reply_text(reply, &info);
    if (has_answered)
        model_build_figures(&figures, info);
    freeReplyObject(reply);
    memcpy(position->replid, figures.replid, sizeof position->replid);
    position->offset = figures.offset;
    return has_answered;
}

bool cli_replicas_await(struct cli *cli, const struct address *replica,
    const struct cli_position *goal, int64_t deadline)
{
    enum { POLL_MS = 10 };
    struct cli_position own;
    while (cli_replicas_ask_position(cli, replica, &own) && strcmp(own.replid, goal->replid) == 0) {
        if (own.offset >= goal->offset)
            return true;
        if (client_now() >= deadline)
            break;
        client_run_for(cli->client, POLL_MS);
    }
    return false;
}

static bool cli_replicas_may_skip(const struct cli *cli, const struct model_node *node)
{
    const struct model_node *primary =
        node->replica ? cli_replicas_find(cli, &node->primary) : NULL;
    return primary != NULL && !model_node_reads_all(node, primary);
}

void cli_replicas_announce(struct cli *cli)
{
    for (int i = 0; i < (int)cli->model->node_count; i++) {
        const struct model_node *node = cli->model->nodes[i];
        if (cli_replicas_may_skip(cli, node))
            cli_announce(cli,
                "warning: replica %s (%s) may be unable to read some keys that its primary "
                "accepts. A failover to it would lose those",
                finding_node_name(cli->model, i).text, node->figures.version);
    }
}

/* False: the primary has replicas, and none has reached its current offset by the deadline. */
static bool cli_replicas_await_any(struct cli *cli, int primary, int64_t deadline)
{
    const struct model *model = cli->model;
    struct address own = model->nodes[primary]->address, running[MODEL_REPLICAS_MAX];
    int replicas[MODEL_REPLICAS_MAX];
    unsigned all = model_shard_replicas(model, model->nodes[primary]->shard, replicas), count = 0;
    for (unsigned r = 0; r < all; r++)
        if (!model_node_is_lost(model->nodes[replicas[r]]))
            running[count++] = model->nodes[replicas[r]]->address;
    struct cli_position goal;
    if (count > 0 && cli_replicas_ask_position(cli, &own, &goal))
        for (unsigned r = 0; r < count; r++)
            if (cli_replicas_await(cli, &running[r], &goal, deadline))
                return true;
    return all == 0;
}

/* The wait is short, because clients are stopped at the end of import --follow. */
static void cli_replicas_await_all(struct cli *cli)
{
    enum { LIMIT_MS = 3000 };
    int64_t deadline = client_now() + LIMIT_MS;
    for (int i = 0; i < (int)cli->model->node_count; i++) {
        const struct model_node *node = cli->model->nodes[i];
        struct finding_text name = finding_node_name(cli->model, i);
        if (node->slot_count > 0 && node->figures.keys > 0 &&
            !cli_replicas_await_any(cli, i, deadline))
            cli_announce(cli,
                "warning: no replica of %s has confirmed the new keys, so a failover could lose "
                "them. Keep their source until slotctl status shows a replica in sync",
                name.text);
    }
}

static bool cli_replicas_check(struct cli *cli, struct error *error)
{
    cli_replicas_await_all(cli);
    struct node_id *ids = memory_alloc_zeroed(cli->model->node_count + 1, sizeof *ids);
    size_t count = 0;
    bool complete = true;
    for (size_t i = 0; i < cli->model->node_count; i++)
        if (cli_replicas_may_skip(cli, cli->model->nodes[i]))
            ids[count++] = cli->model->nodes[i]->id;
    for (size_t i = 0; complete && i < count; i++) {
        struct format keys;
        int64_t missing = cli_replicas_count_missing(cli, &ids[i]);
        int index = model_find_id(cli->model, &ids[i]);
        if (missing > 0 && index != MODEL_NOBODY)
            complete = error_set(error,
                "replica %s is missing at least %s of its primary, which a failover would lose. "
                "Keep the source of the keys until that is repaired; slotctl check shows how",
                finding_node_name(cli->model, index).text, format_keys(&keys, missing));
    }
    free(ids);
    return complete;
}

int cli_replicas_report(struct cli *cli)
{
    struct error error;
    bool is_complete = cli_replicas_check(cli, &error);
    cli->error[0] = '\0';
    return is_complete ? CLI_DONE : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
}
