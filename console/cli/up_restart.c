/* A Redis or Valkey replica copies its primary even if that has come back with fewer keys, and only
 * a running node can tell what is in its files. So unless slotctl down has stopped these servers,
 * their files are copied first. If a primary would start empty, its replicas start
 * before it, and it stays down if they have keys. */
#include "console/cli/up_restart.h"
#include "console/cli/up.h"
#include "console/client/client.h"
#include "console/client/shell_words.h"
#include "console/model/format.h"
#include "console/model/poll.h"
#include "console/operation/last_seen.h"
#include "console/operation/local_copy.h"

struct model *up_model(struct up *up, const struct topology *members)
{
    struct cli *cli = up->cli;
    struct error error;
    int64_t first = 0;
    while (first < up->count - 1 && up->is_outside[first])
        first++;
    cli->options.seed = up->nodes[first];
    model_free(cli->model);
    cli->model = NULL;
    struct model *model = cli_model_unasked(cli);
    for (int64_t i = first + 1; i < up->count; i++)
        if (!up->is_outside[i])
            model_add_seed(model, &up->nodes[i]);
    for (size_t i = 0; members != NULL && i < members->count; i++)
        if (members->nodes[i].address.port != 0 && !(members->nodes[i].flags & NODE_MYSELF))
            model_add_seed(model, &members->nodes[i].address);
    if (model_poll_refresh(model, &error))
        return model;
    cli_fail(cli, CLI_NO_CONNECTION, "%s", error.text);
    return NULL;
}

/* slotd replicas count, too: one that can't authenticate, or misjudges an old RDB file, won't take
 * over. */
static bool up_may_have_keys(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    return finding_has_figures(node)
               ? node->figures.keys > 0
               : node->contact != MODEL_PORT_CLOSED && node->contact != MODEL_NOT_ASKED;
}

/* A seed that doesn't answer has no ID, and may be in the model beside the member. */
static int up_find_member(const struct model *model, const struct address *address)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (node_id_is_set(&model->nodes[i]->id) &&
            address_equal(&model->nodes[i]->address, address))
            return i;
    return MODEL_NOBODY;
}

bool up_check_restart(const struct model *model, const struct address *address, const char *dir,
    uint16_t port, struct error *error)
{
    int node = up_find_member(model, address);
    int replica =
        node != MODEL_NOBODY ? model_find_replica(model, node, up_may_have_keys) : MODEL_NOBODY;
    if (replica == MODEL_NOBODY)
        return true;
    enum model_saving saving = model->nodes[node]->last_seen.saving;
    if (local_has_aof(dir, port) && saving != MODEL_SAVES_NOTHING && saving != MODEL_SAVES_RDB)
        return true;
    return error_set(error,
        "primary %u is down and has no current append-only file, so its replica %s could lose its "
        "keys when it is started again. Let that replica take over first: see %s check",
        port, finding_node_name(model, replica).text,
        finding_command(model, model->nodes[replica]).text);
}

static void up_note_replicas(struct up *up, const struct model *model)
{
    for (int64_t i = 0; i < up->count; i++) {
        int index = up_find_member(model, &up->nodes[i]);
        const struct model_node *node = index != MODEL_NOBODY ? model->nodes[index] : NULL;
        if (node == NULL || !finding_has_figures(node) || !node->replica)
            continue;
        int primary = model_find_id(model, &node->primary);
        if (primary != MODEL_NOBODY && model_node_responds(model->nodes[primary]))
            continue;
        up->before[i] = (struct up_replica){ .is_known = true,
            .must_save = node->figures.keys > 0 && model_node_saving(node) != MODEL_SAVES_AOF,
            .persistent_keys = node->figures.keys - node->figures.expires };
    }
}

/* If all nodes of the folder are down, replicas elsewhere may still be running. */
int up_check_restarts(struct up *up)
{
    struct topology members = {};
    for (int64_t i = 0; up->stopped == up->count && i < up->count && members.count < 2; i++) {
        topology_free(&members); /* that of a removed node */
        local_read_topology(up->dir, up->ports[i], &members);
    }
    bool may_run = up->stopped < up->count || members.count > 1;
    struct model *model = up->stopped > 0 && may_run ? up_model(up, &members) : NULL;
    topology_free(&members);
    struct error error;
    up->cli->error[0] = '\0'; /* nodes that don't answer are no reason to stop here */
    if (model != NULL)
        last_seen_update(model, false);
    if (model != NULL && !last_seen_check_readable(model, &error))
        return cli_fail(up->cli, CLI_PROBLEM, "no node was started: %s", error.text);
    for (int64_t i = 0; model != NULL && i < up->count; i++)
        if (!up->running[i] &&
            !up_check_restart(model, &up->nodes[i], up->dir, up->ports[i], &error))
            return cli_fail(up->cli, CLI_PROBLEM, "no node was started: %s", error.text);
    if (model != NULL)
        up_note_replicas(up, model);
    return CLI_DONE;
}

static bool up_start_node(struct up *up, int64_t i)
{
    struct cli *cli = up->cli;
    struct error error;
    uint16_t port = up->ports[i];
    if (!local_start(cli->client, up->dir, port, up->server, cli_whole_ms(cli), &error)) {
        cli_fail(cli, CLI_PROBLEM, "%s", error.text);
        return false;
    }
    cli_print(cli, "%u started\n", port);
    up->started[i] = true;
    return true;
}

/* Whether this port names one of the nodes, and that wasn't running. */
static bool up_is_stopped(const struct up *up, uint16_t port)
{
    for (int64_t i = 0; i < up->count; i++)
        if (up->ports[i] == port)
            return !up->running[i];
    return false;
}

/* Makes sure that the files of a running replica have all its keys. */
static bool up_save_replica(struct up *up, int64_t i, struct error *error)
{
    if (!up->before[i].is_known && up_is_stopped(up, local_find_primary(up->dir, up->ports[i])))
        return error_set(error,
            "replica %u may have keys that its primary lacks, but doesn't answer INFO. Check the "
            "password, and that the replica isn't hanging",
            up->ports[i]);
    if (!up->before[i].must_save)
        return true;
    up->has_saved = true;
    return local_save(up->cli->client, up->nodes[i].port, cli_whole_ms(up->cli), error) ||
           error_prefix(error,
               "replica %u may have keys that its primary lacks, and SAVE has failed",
               up->ports[i]);
}

int up_copy_files(struct up *up)
{
    uint16_t ports[LOCAL_NODES_MAX];
    size_t count = 0;
    bool starts_primary = false;
    struct error error;
    if (bytes_start_with(bytes_of(basename(up->server)), BYTES("slotd")))
        return CLI_DONE;
    for (int64_t i = 0; i < up->count; i++) {
        uint16_t port = up->ports[i];
        if (!up->running[i] && local_exists(up->dir, port))
            ports[count++] = port;
        starts_primary |= !up->running[i] && local_find_primary(up->dir, port) == 0;
    }
    for (int64_t i = 0; i < up->count && starts_primary; i++) {
        if (!up->running[i] || local_find_primary(up->dir, up->ports[i]) == 0)
            continue;
        if (!up_save_replica(up, i, &error))
            return cli_fail(up->cli, CLI_PROBLEM, "no node was started: %s", error.text);
        ports[count++] = up->ports[i];
    }
    if (count == 0)
        return CLI_DONE;
    if (!local_copy_create(up->dir, ports, count, up->copy, &error))
        return cli_fail(up->cli, CLI_PROBLEM, "no node was started: %s", error.text);
    cli_announce(up->cli,
        "Redis and Valkey can lose keys in this restart, so the files of %zu node%s were copied to "
        "%s. Check your data before you delete that directory: slotctl doesn't notice every loss",
        count, count == 1 ? "" : "s", up->copy);
    return CLI_DONE;
}

/* Starts the stopped replicas whose primaries would start empty, and polls them. Others could be
 * elected with outdated data before their primaries have been started. */
static bool up_start_replicas(struct up *up)
{
    bool has_started = false;
    for (int64_t i = 0; i < up->count; i++) {
        uint16_t primary = local_find_primary(up->dir, up->ports[i]);
        if (up->running[i] || !up_is_stopped(up, primary) || !local_starts_empty(up->dir, primary))
            continue;
        if (!up_start_node(up, i))
            return false;
        has_started = true;
    }
    return !has_started || up_model(up, NULL) != NULL;
}

/* The primaries start first. A running replica could be elected while slow nodes delay its primary's
 * start, and would then lack the first writes to that primary. */
bool up_start_nodes(struct up *up)
{
    struct cli *cli = up->cli;
    struct error refusal = { "" };
    bool has_copy = up->copy[0] != '\0';
    size_t order[LOCAL_NODES_MAX];
    if (has_copy && !up_start_replicas(up))
        return false;
    for (int64_t i = 0; i < up->count; i++)
        if (up->running[i])
            cli_print(cli, "%u is already running\n", up->ports[i]);
    local_order_by_role(up->dir, up->ports, (size_t)up->count, NODE_PRIMARY, order);
    for (int64_t turn = 0; turn < up->count; turn++) {
        int64_t i = (int64_t)order[turn];
        uint16_t port = up->ports[i];
        if (up->running[i] || up->started[i])
            continue;
        bool is_refused = has_copy && cli->model != NULL && local_starts_empty(up->dir, port) &&
                          !up_check_restart(cli->model, &up->nodes[i], up->dir, port, &refusal);
        if (!is_refused && !up_start_node(up, i))
            return false;
    }
    if (refusal.text[0] != '\0')
        cli_fail(cli, CLI_PROBLEM, "not all nodes were started: %s", refusal.text);
    return refusal.text[0] == '\0';
}

static bool up_has_found_loss(
    const struct model *model, const struct node_id *primary, int64_t since)
{
    for (unsigned i = 0; i < model->log.loss_count; i++)
        if (model->log.losses[i].wall >= since &&
            node_id_equal(&model->log.losses[i].node, primary))
            return true;
    return false;
}

/* The earlier counts are only seconds old, so even a small difference is reported. Keys with an
 * expiry are left out, because a replica without a primary still counts those that have expired. */
static void up_compare_replicas(struct up *up, int64_t since)
{
    struct model *model = up->cli->model;
    for (int64_t i = 0; i < up->count; i++) {
        int index = up->before[i].is_known ? up_find_member(model, &up->nodes[i]) : MODEL_NOBODY;
        const struct model_node *node = index != MODEL_NOBODY ? model->nodes[index] : NULL;
        if (node == NULL || !finding_has_figures(node) || !node->replica || !node->figures.link_up)
            continue;
        int64_t had = up->before[i].persistent_keys,
                missing = had - (node->figures.keys - node->figures.expires);
        struct format lost, keys;
        if (missing > 0 && !up_has_found_loss(model, &node->primary, since))
            last_seen_save_warning(model, &node->primary,
                "replica %u has lost %s of %s without an expiry by copying its restarted primary, "
                "unless clients have deleted them",
                up->ports[i], format_count(&lost, missing), format_keys(&keys, had));
    }
}

int up_check_losses(struct up *up, int64_t since, int code)
{
    struct cli *cli = up->cli;
    char state[sizeof cli->error] = "the cluster is up", why[sizeof cli->error];
    if (code != CLI_DONE)
        memcpy(state, cli->error, sizeof state);
    cli_remember_losses(cli); /* waits for the losses that any command would find */
    up_compare_replicas(up, since);
    if (cli_check_losses(cli, since) == CLI_DONE)
        return code == CLI_DONE ? code : cli_fail(cli, code, "%s", state);
    memcpy(why, cli->error, sizeof why);
    const char *joint = code == CLI_DONE ? ", but" : "\nAlso,";
    if (up->copy[0] == '\0')
        return cli_fail(cli, CLI_PROBLEM, "%.400s%s %.400s", state, joint, why);
    struct buffer copy = {};
    shell_words_quote(&copy, bytes_of(up->copy));
    cli_fail(cli, CLI_PROBLEM,
        "%.300s%s %.400s\nThe copy may have these keys: %s restore %.*s/PORT%s", state, joint, why,
        client_command(cli->client, &cli->options.seed).text, BYTES_SHOWN(buffer_bytes(&copy), 300),
        up->has_saved ? "/dump.rdb --missing restores those of a replica that was running without "
                        "an append-only file"
                      : " --missing restores an RDB file, and explains how to convert an "
                        "append-only file");
    buffer_free(&copy);
    return CLI_PROBLEM;
}
