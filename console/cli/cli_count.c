#include "console/cli/cli_count.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/model/guard.h"
#include "console/model/key_count.h"
#include "console/model/poll.h"
#include "console/model/slot_load.h"
#include <stdlib.h>

enum {
    COUNT_MS = 60000,
    FRESH_MS = 5000,
    IN_VAIN_MS = 1000, /* the shortened wait if the nodes don't measure their load */
    TRIES = 3          /* a node that was too busy to answer may do so now */
};

static void cli_count_on_done(void *context, unsigned failed)
{
    *(bool *)context = true;
}

static bool cli_count_is_done(void *context)
{
    return *(bool *)context;
}

static bool cli_count_finish(struct cli *cli, struct model_key_count *count, bool *done)
{
    if (client_run_until(cli->client, cli_count_is_done, done, COUNT_MS))
        return true;
    model_key_count_cancel(count);
    return false;
}

bool cli_count_keys(struct cli *cli, const struct slot_set *slots, bool bytes)
{
    struct slot_set outdated;
    int64_t started = client_now();
    for (int tries = 0; tries < TRIES; tries++) {
        bool done = false;
        model_key_count_outdated(
            cli->model, slots, bytes, client_now() - started + FRESH_MS, &outdated);
        if (slot_set_is_empty(&outdated))
            return true;
        if (!cli_count_finish(cli,
                model_key_count_start(cli->model, &outdated, bytes, cli_count_on_done, &done),
                &done))
            return false;
    }
    return true;
}

/* Whether to count stray keys again, because a connection may have broken. If so, this polls the
 * nodes. Lasting causes have their own findings. */
static bool cli_count_prepare_retry(struct model *model, int tries, int64_t started)
{
    bool has_failed = false;
    for (size_t i = 0; i < model->node_count; i++)
        has_failed |= model->nodes[i]->strays_unknown || model->nodes[i]->hidden_keys_unknown;
    return has_failed && tries < TRIES && client_now() - started <= FRESH_MS &&
           model_poll_refresh(model, NULL);
}

bool cli_count_keys_elsewhere(struct cli *cli)
{
    int64_t started = client_now();
    int tries = 0;
    do {
        bool done = false;
        if (!cli_count_finish(cli,
                model_key_count_start_elsewhere(cli->model, SIZE_MAX, cli_count_on_done, &done),
                &done))
            return false;
    } while (cli_count_prepare_retry(cli->model, ++tries, started));
    return true;
}

void cli_count_keys_at_risk(struct cli *cli)
{
    const struct model *model = cli->model;
    struct slot_set all = {};
    bool any_deletes = false;
    for (size_t i = 0; i < model->node_count; i++)
        any_deletes |=
            model_node_may_hide_keys(model->nodes[i]) || model_node_deletes_strays(model->nodes[i]);
    slot_set_add_range(&all, 0, SLOT_COUNT - 1);
    if (any_deletes && cli_count_keys(cli, &all, false))
        cli_count_keys_elsewhere(cli);
}

/* target: an empty ID stands for all primaries. */
static void cli_count_targets_once(struct cli *cli, const struct node_id *target)
{
    struct model *model = cli->model;
    int *nodes = memory_alloc(model->node_count * sizeof *nodes);
    size_t count = 0;
    bool done = false;
    for (int i = 0; i < (int)model->node_count; i++)
        if ((!node_id_is_set(target) || node_id_equal(target, &model->nodes[i]->id)) &&
            !model->nodes[i]->replica && !model_node_is_lost(model->nodes[i]) &&
            (model->nodes[i]->figures.keys > 0 || model_node_may_hide_keys(model->nodes[i])))
            nodes[count++] = i;
    if (count > 0)
        cli_count_finish(
            cli, model_key_count_start_at(model, nodes, count, cli_count_on_done, &done), &done);
    free(nodes);
}

void cli_count_keys_of_targets(struct cli *cli, int target)
{
    struct node_id id =
        target != MODEL_NOBODY ? cli->model->nodes[target]->id : (struct node_id){ "" };
    int64_t started = client_now();
    int tries = 0;
    do
        cli_count_targets_once(cli, &id);
    while (cli_count_prepare_retry(cli->model, ++tries, started));
}

void cli_count_keys_of_successors(struct cli *cli, int node)
{
    struct model *model = cli->model;
    int replicas[MODEL_REPLICAS_MAX], shard = model->nodes[node]->shard;
    int primary = shard >= 0 ? model->shards[shard].primary : MODEL_NOBODY;
    if (primary == MODEL_NOBODY)
        return;
    unsigned all = model_shard_replicas(model, shard, replicas), count = 0;
    for (unsigned r = 0; r < all; r++)
        if (model_node_deletes_strays_if_promoted(model->nodes[replicas[r]]))
            replicas[count++] = replicas[r];
    if (count > 0 && guard_can_move_strays(model, primary)) {
        replicas[0] = primary;
        count = 1;
    }
    bool done = false;
    cli_count_finish(
        cli, model_key_count_start_at(model, replicas, count, cli_count_on_done, &done), &done);
}

static bool cli_count_read_loads(struct cli *cli)
{
    struct slot_set all = {};
    bool done = false;
    slot_set_add_range(&all, 0, SLOT_COUNT - 1);
    return cli_count_finish(
        cli, model_key_count_start_loads(cli->model, &all, cli_count_on_done, &done), &done);
}

bool cli_count_loads(struct cli *cli, int64_t ms)
{
    bool never = false;
    if (!cli_count_read_loads(cli))
        return false;
    bool counts = slot_load_of(cli->model, 0).state == SLOT_LOAD_COUNTED;
    client_run_until(cli->client, cli_count_is_done, &never, counts ? ms : IN_VAIN_MS);
    return cli_count_read_loads(cli);
}
