#include "console/cli/rolling_check.h"

#include "common/text.h"
#include "console/cli/cli_count.h"
#include "console/cli/cli_findings.h"
#include "console/cli/cli_interrupt.h"
#include "console/cli/rolling_sync.h"
#include "console/cli/rolling_to.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/changes.h"
#include "console/model/clocks.h"
#include "console/model/guard.h"
#include "console/model/poll.h"
#include "console/model/recovery_text.h"
#include "console/model/replica_json.h"
#include "console/model/spare.h"
#include "console/operation/plan.h"
#include "console/operation/step_move_others.h"

/* A replica that has skipped commands continues at its offset after a restart, and would then
 * appear to be complete. */
static int rolling_check_gaps(struct cli *cli, int replica, bool restarts)
{
    const struct model *model = cli->model;
    const struct model_node *node = model->nodes[replica];
    if (model_node_has_skipped_writes(node) && restarts &&
        !model_node_reads_all(node, model->nodes[model_find_id(model, &node->primary)]))
        return cli_fail(cli, CLI_PROBLEM,
            "%s, and a restart would hide that. If the command upgrades it, add --full-sync "
            "%s; otherwise use slotctl replace",
            recovery_describe_skipped(model, replica).text, finding_node_name(model, replica).text);
    if (model_node_may_lack_writes(node))
        return cli_fail(cli, CLI_PROBLEM, "%s; %s", recovery_describe_skipped(model, replica).text,
            recovery_advise_on_skipped(node).text);
    if (model_missing_keys(model, node) > 0 && !replica_json_explains_missing_keys(model, replica))
        return cli_fail(cli, CLI_PROBLEM,
            "replica %s is missing keys, and a restart doesn't bring them back; slotctl check "
            "shows how to repair that",
            finding_node_name(model, replica).text);
    return CLI_DONE;
}

/* A module need not be in use, as during an upgrade to a version that comes with one. */
static int rolling_check_json(struct cli *cli, int replica, int primary, bool prints_notes)
{
    const struct model *model = cli->model;
    const struct model_node *node = model->nodes[replica];
    enum replica_json json = replica_json_of(model, node);
    if (json == REPLICA_JSON_SAME)
        return CLI_DONE;
    struct finding_text risk = replica_json_describe(model, replica, primary);
    if (json == REPLICA_JSON_LACKS &&
        (model->nodes[primary]->figures.json_used || node->figures.has_rejected))
        return cli_fail(cli, CLI_PROBLEM, "%s; %s", risk.text,
            replica_json_advise(model, replica, primary).text);
    if (prints_notes)
        cli_print(cli, "note: %s\n", risk.text);
    return CLI_DONE;
}

/* Checks the replicas that will be restarted, or whose primaries will. A switch to slotd includes
 * a full sync if one is needed. synced: the nodes that will be forced to have one. */
static int rolling_check_replicas(struct cli *cli, const struct cli_nodes *nodes,
    const struct cli_nodes *synced, const char *program, bool prints_notes)
{
    const struct model *model = cli->model;
    bool to_slotd = rolling_to_is_slotd(program);
    int code = CLI_DONE;
    for (int r = 0; r < (int)model->node_count && code == CLI_DONE; r++) {
        const struct model_node *node = model->nodes[r];
        int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        bool restarts = cli_nodes_include(nodes, &node->id);
        if (recovery_is_last_copy(model, r)) /* rolling would wait for the sync that deletes it */
            return cli_fail(cli, CLI_PROBLEM, "%s; see slotctl check",
                recovery_describe_last_copy(model, r).text);
        if (primary == MODEL_NOBODY || (!restarts && !cli_nodes_include(nodes, &node->primary)))
            continue;
        if (program != NULL && !to_slotd && model->nodes[primary]->figures.json_used)
            return cli_fail(cli, CLI_PROBLEM,
                "%s has stored JSON documents. %s can't load them without a module, and with one "
                "a replica could differ from its primary. Copy the data to a new cluster instead: "
                "slotctl import --follow",
                finding_node_name(model, primary).text, program);
        if (to_slotd && restarts && !model_node_is_slotd(node))
            continue;
        struct error unknown;
        if (!guard_check_comparable(model, r, &unknown))
            return cli_fail(cli, CLI_PROBLEM, "%s", unknown.text);
        if (model_has_surplus(model, node) && !replica_json_is_only_copy(model, r))
            return cli_fail(cli, CLI_PROBLEM, "%s; slotctl check shows how to keep them",
                recovery_describe_surplus(model, r).text);
        if (replica_json_of(model, node) != REPLICA_JSON_LACKS &&
            !cli_nodes_include(synced, &node->id))
            code = rolling_check_gaps(cli, r, restarts);
        if (code == CLI_DONE && !(to_slotd && restarts))
            code = rolling_check_json(cli, r, primary, prints_notes);
    }
    return code;
}

/* A primary is a replica by the time it is restarted, so its shard lacks one in either case. */
static void rolling_note_needed_replicas(struct cli *cli, const struct cli_nodes *nodes)
{
    for (int i = 0; i < (int)cli->model->node_count; i++) {
        const struct model_node *node = cli->model->nodes[i];
        struct finding_text need = spare_describe_need(cli->model, i);
        if (need.text[0] != '\0' &&
            (cli_nodes_include(nodes, &node->id) || cli_nodes_include(nodes, &node->primary)))
            cli_print(
                cli, "note: each restart takes a replica away from its shard; %s\n", need.text);
    }
}

/* Whether a shard's keys are only in the memory of one node while this replica or its primary is
 * being restarted. */
static bool rolling_leaves_one_copy(const struct model *model, int replica, int primary)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (i != primary && guard_has_same_keys(model, replica, i))
            return false;
    const struct model_node *node = model->nodes[primary];
    return node->figures.keys > 0 && !model_node_is_cache(node) &&
           (model_node_saving_at_restart(node) == MODEL_SAVES_NOTHING ||
               model_node_saving_at_restart(model->nodes[replica]) == MODEL_SAVES_NOTHING);
}

/* This only warns: after a BGSAVE, a different server version might fail to load the RDB file. */
static void rolling_warn_of_only_copy(struct cli *cli, const struct cli_nodes *nodes)
{
    const struct model *model = cli->model;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = guard_primary_of(model, i);
        if (primary != MODEL_NOBODY && rolling_leaves_one_copy(model, i, primary) &&
            (cli_nodes_include(nodes, &node->id) || cli_nodes_include(nodes, &node->primary)))
            cli_announce(cli,
                "warning: %s or its only replica saves nothing to disk. If one of them crashes "
                "while the other is restarting, the shard can lose all its keys, so run slotctl "
                "backup first",
                finding_node_name(model, primary).text);
    }
}

/* The node that this one will follow when it is restarted; or MODEL_NOBODY. */
static int rolling_find_next_primary(const struct model *model, const struct model_node *node)
{
    return node->replica ? model_find_id(model, &node->primary) : model_best_replica(model, node);
}

/* This is only a warning: the restart may remove the obstacle, or cause a full sync by itself. */
static void rolling_warn_of_sync_obstacles(
    struct cli *cli, const struct cli_nodes *nodes, const struct cli_nodes *synced)
{
    const struct model *model = cli->model;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = rolling_find_next_primary(model, node);
        struct error obstacle;
        if (primary != MODEL_NOBODY && cli_nodes_include(nodes, &node->id) &&
            (cli_nodes_include(synced, &node->id) ||
                rolling_sync_is_needed(model, &node->id, false)) &&
            !spare_check_full_sync(model, i, primary, &obstacle))
            cli_announce(
                cli, "warning: rolling may have to stop after a restart. %s", obstacle.text);
    }
}

/* A restart usually causes a full sync. This only warns, because the command may be an upgrade. */
static void rolling_warn_of_old_replicas(struct cli *cli, const struct cli_nodes *nodes)
{
    const struct model *model = cli->model;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = rolling_find_next_primary(model, node);
        if (primary != MODEL_NOBODY && cli_nodes_include(nodes, &node->id) &&
            !model_node_reads_now(node, model->nodes[primary]))
            cli_announce(cli,
                "warning: %s (%s) may be unable to read the RDB format of %s, so a restart can "
                "leave it without keys. Continue only if the command upgrades it",
                finding_node_name(model, i).text, node->figures.version,
                finding_node_name(model, primary).text);
    }
}

static bool rolling_check_moves(struct bytes clients, struct error *error)
{
    for (struct other other; step_others_next(&clients, &other);)
        if (step_others_receives(&other))
            return error_set(error,
                "another slotctl is moving slots to this node: try again when that has ended");
    return true;
}

/* The node has been announced before. A failover or move that has ended by now shows in the poll of
 * rolling_check_node, and one that begins later sees the announcement. */
int rolling_check_others(struct cli *cli, const struct cli_node *node)
{
    const struct bytes list[] = { BYTES("CLIENT"), BYTES("LIST") };
    struct cli_node asked = { .id = node->id, .address = node->address };
    struct bytes clients;
    struct error error;
    int index = model_find_id(cli->model, &node->id);
    struct address announced =
        index != MODEL_NOBODY ? model_node_peer_address(cli->model->nodes[index]) : node->address;
    bool is_in_use = cli_node_ask(cli, &asked, list, 2) && reply_text(asked.reply, &clients) &&
                     !(changes_check_failover(clients, &error) &&
                         changes_check_others(clients, &announced, &error) &&
                         rolling_check_moves(clients, &error));
    freeReplyObject(asked.reply);
    return is_in_use ? cli_fail(cli, CLI_PROBLEM, "the command was not run for %s: %s", node->name,
                           error.text)
                     : CLI_DONE;
}

/* A restart clears the error, so the node would be promoted although its disk is still full. It
 * might also be unable to receive its data again. Redis and Valkey can exit because of the restart
 * of any other node, see step_disk.c. */
static int rolling_check_disks(struct cli *cli, const struct cli_nodes *nodes)
{
    for (int i = 0; i < (int)cli->model->node_count; i++) {
        const struct model_node *node = cli->model->nodes[i];
        if (model_node_has_disk_error(node) &&
            (cli_nodes_include(nodes, &node->id) || !model_node_is_slotd(node)))
            return cli_fail(cli, CLI_PROBLEM,
                "%s can't save its data, so a rolling restart could lose its copy of the keys. Fix "
                "that first; slotctl check shows how",
                finding_node_name(cli->model, i).text);
    }
    return CLI_DONE;
}

int rolling_check_disk_space(struct cli *cli)
{
    const struct bytes save[] = { BYTES("CLUSTER"), BYTES("SAVECONFIG") };
    struct cli_nodes all;
    int code = cli_nodes_choose(cli, "--at", NULL, &all);
    if (code == CLI_DONE)
        cli_nodes_ask(cli, &all, save, 2);
    for (size_t i = 0; code == CLI_DONE && i < all.count; i++)
        if (reply_is_failed_save(all.items[i].reply))
            code = cli_fail(cli, CLI_PROBLEM,
                "%s can't write its nodes.conf, so a rolling restart could lose its copy of the "
                "keys. First make sure that its directory is writable and has free space",
                all.items[i].name);
    cli_nodes_free(&all);
    return code;
}

/* The command may restart the node without its data. Since the last wait for the replicas, the node
 * may have become a primary, or its primary may have failed or may have JSON by now. */
int rolling_check_node(
    struct cli *cli, const struct cli_node *node, const char *program, bool syncs)
{
    struct error error;
    const struct model *model = cli_model(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    struct guard_request request = { GUARD_DISCARD, model_find_id(model, &node->id) };
    if (request.node == MODEL_NOBODY)
        return cli_fail(cli, CLI_PROBLEM, "%s has left the cluster", node->name);
    struct cli_node next = *node;
    struct cli_nodes one = { .items = &next, .count = 1 }, none = {};
    if (!guard_permits(model, &request, &error))
        return cli_fail(
            cli, CLI_PROBLEM, "the command was not run for %s: %s", node->name, error.text);
    int code = rolling_check_disks(cli, &one);
    return code == CLI_DONE
               ? rolling_check_replicas(cli, &one, syncs ? &one : &none, program, false)
               : code;
}

/* Whether the cluster can do without a node that is down: `remove` accepts it, and other nodes have
 * all slots and their keys. */
static bool rolling_may_remove(const struct model *model, int node)
{
    struct plan plan;
    if (model->nodes[node]->health == MODEL_HIDDEN || model->served < SLOT_COUNT ||
        model->open > 0 || !plan_remove(model, node, true, &plan, NULL))
        return false;
    plan_free(&plan);
    return true;
}

/* With a node that is down, the cluster would never be in sync. A primary is named first: a replica
 * that is started before it is recovered may lose the last copy. */
int rolling_check_all_answer(struct cli *cli)
{
    const struct model *model = cli->model;
    int lost = MODEL_NOBODY;
    const struct address *other = &cli->options.seed;
    char name[64];
    for (int i = 0; i < (int)model->node_count; i++)
        if (!model_node_is_lost(model->nodes[i]))
            other = &model->nodes[i]->address;
        else if (lost == MODEL_NOBODY || model->nodes[i]->slot_count > 0)
            lost = i;
    if (lost == MODEL_NOBODY)
        return CLI_DONE;
    model_node_name(model, lost, name, sizeof name);
    struct buffer removal = {};
    if (rolling_may_remove(model, lost))
        buffer_printf(&removal,
            ", or remove it from the cluster if it is gone for good: %s remove %s",
            client_command(cli->client, other).text, model->nodes[lost]->id.text);
    struct finding_text state = finding_node_state(model->nodes[lost]);
    if (!model_node_responds(model->nodes[lost]))
        text_print(
            state.text, sizeof state.text, "doesn't answer: %.200s", model->nodes[lost]->trouble);
    int code = cli_fail(cli, CLI_PROBLEM,
        "%s %s\nrolling needs all nodes: recover it as slotctl check advises%.*s", name, state.text,
        (int)removal.len, removal.data);
    buffer_free(&removal);
    cli_findings_explain_outage(cli);
    return code;
}

/* Refuses at the start what would stop the command halfway. A replica has the hidden keys of its
 * primary, and deletes them in a restart, too. */
static int rolling_check_keys(struct cli *cli, const struct cli_nodes *nodes)
{
    const struct model *model = cli->model;
    struct error error;
    cli_count_keys_at_risk(cli);
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        bool shares_keys =
            primary != MODEL_NOBODY &&
            (model->nodes[primary]->hidden_keys > 0 || model->nodes[primary]->hidden_keys_unknown ||
                model->nodes[primary]->hidden_keys_postponed);
        bool is_idle = !node->replica && node->slot_count == 0;
        struct guard_request request = { is_idle ? GUARD_DISCARD : GUARD_RETIRE,
            shares_keys ? primary : i };
        if (cli_nodes_include(nodes, &node->id) &&
            (!guard_check_address(model, i, &error) || !guard_permits(model, &request, &error)))
            return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    }
    return CLI_DONE;
}

/* All nodes answer, so a primary without a usable replica would stop the command in its turn. */
static int rolling_check_successors(struct cli *cli, const struct cli_nodes *nodes)
{
    const struct model *model = cli->model;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        struct finding_text name = finding_node_name(model, i);
        struct error error;
        if (node->replica || node->slot_count == 0 || !cli_nodes_include(nodes, &node->id))
            continue;
        int successor = model_best_replica(model, node);
        if (successor != MODEL_NOBODY && !clocks_check_successor(model, successor, i, &error))
            return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
        if (successor == MODEL_NOBODY)
            return cli_fail(cli, CLI_PROBLEM,
                "primary %s has no replica that could take over during its restart. Add one with "
                "slotctl add HOST:PORT --to %s, or name only the other nodes with --at",
                name.text, name.text);
    }
    return CLI_DONE;
}

int rolling_check_plan(struct cli *cli, const struct cli_nodes *nodes,
    const struct cli_nodes *synced, const char *program)
{
    int code = rolling_check_keys(cli, nodes);
    if (code == CLI_DONE)
        code = rolling_check_disks(cli, nodes);
    if (code == CLI_DONE)
        code = rolling_check_replicas(cli, nodes, synced, program, true);
    if (code == CLI_DONE)
        code = rolling_check_successors(cli, nodes);
    if (code == CLI_DONE) {
        rolling_note_needed_replicas(cli, nodes);
        rolling_warn_of_only_copy(cli, nodes);
    }
    if (code == CLI_DONE && program == NULL)
        rolling_warn_of_old_replicas(cli, nodes);
    if (code == CLI_DONE && !rolling_to_is_slotd(program))
        rolling_warn_of_sync_obstacles(cli, nodes, synced);
    return code;
}

struct rolling_process {
    const struct model *model;
    const struct node_id *id;
    const char *run_id;
};

static bool rolling_check_has_stopped(void *context)
{
    const struct rolling_process *process = context;
    int index = model_find_id(process->model, process->id);
    return index == MODEL_NOBODY || process->model->nodes[index]->contact != MODEL_ANSWERED ||
           strcmp(process->model->nodes[index]->run_id, process->run_id) != 0;
}

int rolling_check_await_stop(struct cli *cli, const struct cli_node *node, const char *run_id)
{
    enum { STOP_MS = 20000, QUIET_MS = 2000 };
    struct rolling_process process = { cli->model, &node->id, run_id };
    model_poll_request_round(cli->model);
    if (!client_run_until(cli->client, rolling_check_has_stopped, &process, QUIET_MS) &&
        !cli_interrupt_has_arrived()) {
        cli_print(cli, "waiting for %s to stop\n", node->name);
        fflush(stdout);
        client_run_until(cli->client, rolling_check_has_stopped, &process, STOP_MS - QUIET_MS);
    }
    return cli_interrupt_has_arrived()
               ? cli_fail(cli, CLI_PROBLEM, "interrupted while waiting for %s to stop", node->name)
               : CLI_DONE;
}

json_t *rolling_check_run_ids(const struct model *model)
{
    json_t *run_ids = json_object();
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->run_id[0] != '\0')
            json_object_set_new(
                run_ids, model->nodes[i]->id.text, json_string(model->nodes[i]->run_id));
    return run_ids;
}

/* Next time, such a command could restart a primary that hasn't handed over. */
int rolling_check_restarts(struct cli *cli, const struct cli_node *node, const json_t *run_ids)
{
    const struct model *model = cli->model;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        const char *before = json_string_value(json_object_get(run_ids, other->id.text));
        if (before != NULL && other->run_id[0] != '\0' && strcmp(before, other->run_id) != 0 &&
            !node_id_equal(&other->id, &node->id))
            return cli_fail(cli, CLI_PROBLEM,
                "%s was restarted during the step for %s. Make sure that the command restarts "
                "only the specified node",
                finding_node_name(model, i).text, node->name);
    }
    return CLI_DONE;
}

int rolling_check_restarted(struct cli *cli, const struct cli_node *node, const json_t *run_ids)
{
    const char *run_id = json_string_value(json_object_get(run_ids, node->id.text));
    if (run_id == NULL ||
        rolling_check_has_stopped(&(struct rolling_process){ cli->model, &node->id, run_id }))
        return CLI_DONE;
    int code = rolling_check_restarts(cli, node, run_ids); /* the command may have mixed them up */
    if (code != CLI_DONE)
        return code;
    return cli_fail(cli, CLI_PROBLEM,
        "the command hasn't restarted %s. If the restart is still to come, wait for it before you "
        "continue or fail over to this node, and use a command that returns only after the node "
        "has stopped. If the command isn't meant to restart nodes, add --no-restart",
        node->name);
}
