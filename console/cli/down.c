/* down: stops the nodes that up has started. */
#include "console/cli/cli_count.h"
#include "console/cli/cli_plan.h"
#include "console/cli/up.h"
#include "console/client/client.h"
#include "console/model/guard.h"
#include "console/model/poll.h"
#include "console/model/recovery.h"
#include "console/operation/last_seen.h"
#include "console/operation/local_copy.h"
#include "console/operation/move_recount.h"

enum { DOWN_DIR, DOWN_ACCEPT_LOSS };

static int down_check(struct cli *cli, const struct cli_arguments *arguments)
{
    if (arguments->values[DOWN_DIR] == NULL)
        return cli_fail(
            cli, CLI_USAGE, "down needs --dir DIR: the directory that was passed to up");
    return CLI_DONE;
}

/* Whether the node would come back with its keys, and may write its RDB file. */
static bool down_check_node(
    const struct model *model, int node, const char *dir, uint16_t port, struct error *error)
{
    const struct model_node *its = model->nodes[node];
    if (its->contact == MODEL_PORT_CLOSED && local_find_process(dir, port) == 0)
        return up_check_restart(model, &its->address, dir, port, error);
    if (model_node_is_loading(its) || its->contact == MODEL_SCRIPT_RUNS ||
        its->figures.busy_script[0] != '\0')
        return error_set(error,
            "node %u is loading its data or running a script: try again when it has finished",
            port);
    if (its->contact != MODEL_ANSWERED)
        return error_set(error, "slotctl can't check whether node %u would save its data (%.200s)",
            port, its->trouble);
    if (recovery_is_last_copy(model, node))
        return error_set(error,
            "replica %u has keys that its primary lacks, and could lose them in the restart: "
            "run slotctl check first",
            port);
    const char *appendonly = its->settings.values[SETTING_APPENDONLY];
    if (!finding_has_figures(its) && appendonly[0] == '\0')
        return error_set(error,
            "node %u refuses INFO and CONFIG GET, so its append-only file may be outdated", port);
    bool is_off =
        appendonly[0] != '\0' ? strcmp(appendonly, "no") == 0 : its->figures.aof == MODEL_AOF_OFF;
    if (is_off && local_may_enable_aof(dir, port))
        return error_set(error,
            "node %u is running with appendonly no, but its node.conf may set appendonly yes, so a "
            "restart could lose its latest writes. First add \"appendonly no\" to the end of that "
            "file",
            port);
    if (!model_node_is_slotd(its) && its->figures.keys > 0 && local_may_enable_aof(dir, port) &&
        local_starts_empty(dir, port))
        return error_set(error,
            "the append-only file of node %u is missing, so it would restart without its keys. Run "
            "BGREWRITEAOF on it, and wait for the rewrite to finish",
            port);
    if ((!finding_has_figures(its) || appendonly[0] == '\0') && !local_has_aof(dir, port))
        return error_set(error,
            "node %u has no append-only file that slotctl can find, and can't be told to save, "
            "because it refuses INFO or CONFIG GET",
            port);
    return guard_check_restart(model, node, error);
}

/* Whether no replica has keys that it would lose by copying its primary after the restart. */
static bool down_is_in_sync(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!finding_has_figures(node) || model_node_is_lost(node) || node->has_lost_keys ||
            (node->replica && (!node->figures.link_up || model_has_surplus(model, node))))
            return false;
    }
    return model->disputed == 0;
}

/* Sets an element of `checks` for each port. Returns an exit code. */
static int down_check_files(struct cli *cli, const char *dir, const uint16_t *ports, size_t count,
    enum local_check *checks, bool *is_in_sync)
{
    struct address nodes[LOCAL_NODES_MAX];
    struct error error;
    if (count == 0)
        return CLI_DONE;
    for (size_t i = 0; i < count; i++)
        nodes[i] = (struct address){ .ip = "127.0.0.1",
            .port = local_client_port(dir, ports[i], client_tls(cli->client) != NULL) };
    struct model *previous = cli->model;
    struct model *model = cli->model = model_new(cli->client, nodes, count, NULL);
    if (model_poll_refresh(model, &error)) {
        last_seen_update(model, false);
        move_recount_run(model);
        cli_count_keys_at_risk(cli);
    }
    bool permitted = last_seen_check_readable(model, &error);
    for (size_t i = 0; i < count && permitted; i++) {
        int node = model_find_address(model, &nodes[i]);
        bool runs;
        if (node != MODEL_NOBODY && model->nodes[node]->contact == MODEL_ANSWERED &&
            !local_probe(cli->client, dir, ports[i], &runs, NULL)) {
            checks[i] = LOCAL_DID_NOT_ANSWER; /* a node of another directory has the port */
            continue;
        }
        checks[i] = node == MODEL_NOBODY || model_node_responds(model->nodes[node])
                        ? LOCAL_CHECKED
                        : LOCAL_DID_NOT_ANSWER;
        permitted = node == MODEL_NOBODY || down_check_node(model, node, dir, ports[i], &error);
    }
    *is_in_sync = down_is_in_sync(model);
    model_free(model);
    cli->model = previous;
    return permitted
               ? CLI_DONE
               : cli_fail(cli, CLI_PROBLEM,
                     "no node was stopped: %s. To stop them anyway, add --accept-loss", error.text);
}

static int down_run(struct cli *cli, const struct cli_arguments *arguments)
{
    const char *dir = arguments->values[DOWN_DIR];
    uint16_t ports[LOCAL_NODES_MAX];
    enum local_check checks[LOCAL_NODES_MAX] = { LOCAL_ACCEPTS_LOSS };
    size_t count, order[LOCAL_NODES_MAX];
    unsigned stopped = 0;
    bool is_in_sync = false;
    struct error error;
    if (!local_list(dir, ports, &count, &error))
        return cli_fail(cli, CLI_USAGE, "%s", error.text);
    cli_announce(cli, "stop %zu node%s in %s", count, count == 1 ? "" : "s", dir);
    if (cli->options.dry_run)
        return CLI_DONE;
    if (!cli_plan_confirm(cli, "Stop them?"))
        return CLI_NOT_CONFIRMED;
    int code = up_connect(cli, dir);
    if (code == CLI_DONE && arguments->values[DOWN_ACCEPT_LOSS] == NULL)
        code = down_check_files(cli, dir, ports, count, checks, &is_in_sync);
    if (code != CLI_DONE)
        return code;
    /* A replica that outlived its primary could be elected, although it lacks the last writes. */
    local_order_by_role(dir, ports, count, NODE_REPLICA, order);
    for (size_t turn = 0; turn < count; turn++) {
        size_t i = order[turn];
        bool was_running;
        if (local_stop(
                cli->client, dir, ports[i], checks[i], cli_whole_ms(cli), &was_running, &error)) {
            if (!was_running && checks[i] == LOCAL_CHECKED)
                return cli_fail(cli, CLI_PROBLEM,
                    "node %u exited after the safety check, possibly without saving its data. "
                    "Before you restart it, back up the files of its replicas. Other nodes may "
                    "still be running",
                    ports[i]);
            cli_print(cli, "%u %s\n", ports[i], was_running ? "stopped" : "wasn't running");
            stopped += was_running;
        } else if (checks[i] == LOCAL_ACCEPTS_LOSS) {
            cli_announce(cli, "%s", error.text);
            code = CLI_PROBLEM;
        } else {
            return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
        }
    }
    if (stopped == count && is_in_sync)
        local_copy_note_stop(dir);
    cli_set(cli, "stopped", json_integer(stopped));
    return code == CLI_DONE ? code : cli_fail(cli, code, "not all nodes were stopped: see above");
}

static const struct cli_field down_fields[] = {
    { "stopped", "number of nodes that were running" },
    {},
};

const struct cli_command down_command = {
    .name = "down",
    .usage = "--dir DIR [--accept-loss]",
    .summary = "stop the nodes that up started",
    .description =
        "Each node saves its data and exits. Replicas are stopped before primaries. "
        "\"slotctl up\" with the same directory starts them "
        "again. No node is stopped if that could lose keys, or if a running node can't be checked. "
        "With --accept-loss, a node that doesn't answer, or refuses the login, gets SIGTERM, and "
        "saves only what its configuration requires.",
    .options = { [DOWN_DIR] = { "--dir", "DIR", "directory that was passed to up" },
        [DOWN_ACCEPT_LOSS] = { "--accept-loss", NULL, "stop the nodes even if keys may be lost" } },
    .examples = { { "slotctl down --dir demo", "Stops all nodes in the directory demo." } },
    .whole_timeout = true,
    .own_nodes = true,
    .fields = down_fields,
    .check = down_check,
    .run = down_run,
};
