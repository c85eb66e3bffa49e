#include "console/cli/rolling_sync.h"

#include "console/cli/cli_plan.h"
#include "console/cli/rolling_to.h"
#include "console/cli/wait.h"
#include "console/operation/plan_build.h"
#include <string.h>

/* NULL: the node is not a replica, or it or its primary is not in the model. */
static const struct model_node *rolling_sync_primary(const struct model *model, int node)
{
    int primary = node != MODEL_NOBODY ? plan_primary_of(model, node) : MODEL_NOBODY;
    return primary != MODEL_NOBODY && model->nodes[node]->replica ? model->nodes[primary] : NULL;
}

/* slotd has the commands of both Redis and Valkey. A node that is switched to slotd needs no help:
 * it never continues the stream of slotd from another server's files. */
static bool rolling_sync_may_skip(
    const char *version, const struct model_node *primary, bool to_slotd)
{
    return model_node_is_slotd(primary) && strncmp(version, "slotd ", 6) != 0
               ? version[0] != '\0' && !to_slotd
               : !model_version_reads(version, primary->figures.version);
}

bool rolling_sync_is_needed(const struct model *model, const struct node_id *id, bool to_slotd)
{
    int index = model_find_id(model, id);
    if (index == MODEL_NOBODY)
        return false;
    const struct model_node *node = model->nodes[index];
    int other =
        node->replica ? model_find_id(model, &node->primary) : model_best_replica(model, node);
    return other != MODEL_NOBODY && (node->replica || node->slot_count > 0) &&
           (rolling_sync_may_skip(node->figures.version, model->nodes[other], to_slotd) ||
               model_node_may_misplace_keys(node));
}

bool rolling_sync_lacks_writes(const struct model *model, const struct node_id *id)
{
    int index = model_find_id(model, id);
    const struct model_node *node = index != MODEL_NOBODY ? model->nodes[index] : NULL;
    return node != NULL && node->replica &&
           (model_node_has_skipped_writes(node) || node->unsynced_by != 0 || node->has_diverged ||
               model_node_may_misplace_keys(node) || model_missing_keys(model, node) > 0);
}

void rolling_sync_expect(struct model *model, const struct node_id *id, bool is_expected)
{
    int index = model_find_id(model, id);
    if (index != MODEL_NOBODY)
        model->nodes[index]->awaits_full_sync = is_expected;
}

struct rolling_sync rolling_sync_begin(
    struct model *model, const struct node_id *id, bool is_required)
{
    int index = model_find_id(model, id);
    const struct model_node *node = model->nodes[index],
                            *primary = rolling_sync_primary(model, index);
    struct rolling_sync before = { .is_required =
                                       is_required || rolling_sync_lacks_writes(model, id) };
    rolling_sync_expect(model, id, true);
    memcpy(before.run_id, node->run_id, sizeof before.run_id);
    memcpy(before.version, node->figures.version, sizeof before.version);
    if (primary != NULL) {
        memcpy(before.primary_run_id, primary->run_id, sizeof before.primary_run_id);
        before.could_read = model_node_reads_now(node, primary);
        before.partial_syncs = primary->figures.partial_syncs;
    }
    return before;
}

bool rolling_sync_has_become_needed(const struct model *model, const struct node_id *id,
    const struct rolling_sync *before, bool to_slotd)
{
    const struct model_node *primary = rolling_sync_primary(model, model_find_id(model, id));
    return primary != NULL && rolling_sync_may_skip(before->version, primary, to_slotd);
}

/* The primary's count of full syncs would prove nothing: it includes those of other replicas, and
 * backups. */
static bool rolling_sync_has_happened(
    const struct model_node *primary, const struct rolling_sync *before)
{
    return strcmp(primary->run_id, before->primary_run_id) == 0 &&
           primary->figures.partial_syncs == before->partial_syncs;
}

/* The primary may have received keys that slotd can't load since the plan was checked. */
static int rolling_sync_check_types(struct cli *cli, const struct cli_node *node)
{
    const struct model *model = cli->model;
    int index = model_find_id(model, &node->id);
    const struct model_node *primary = rolling_sync_primary(model, index);
    if (primary == NULL || !model_node_is_slotd(model->nodes[index]) ||
        model_node_reads_all(model->nodes[index], primary))
        return CLI_DONE;
    struct cli_node asked = { .id = primary->id, .address = primary->address };
    model_node_name(model, plan_primary_of(model, index), asked.name, sizeof asked.name);
    int code = rolling_to_check_types(cli, &asked);
    freeReplyObject(asked.reply);
    return code;
}

/* The node can't load a full sync. If it could before its restart, its primary has since received a
 * write that it doesn't support. */
static int rolling_sync_give_up(
    struct cli *cli, const struct cli_node *node, const struct rolling_sync *before)
{
    if (before->is_required || before->could_read)
        return cli_fail(cli, CLI_PROBLEM,
            "%s needs a full sync, but can't read all data of its primary. Upgrade or replace it, "
            "or set rdb-format as slotctl check advises. If its log shows no rejected command, you "
            "can instead run slotctl resume NUMBER --forget, and continue without --full-sync",
            node->name);
    cli_announce(cli,
        "warning: %s may be unable to read all data of its primary, so no full sync was forced. If "
        "its log shows that it rejected a replicated command just before its restart, it lacks "
        "that write",
        node->name);
    return CLI_DONE;
}

int rolling_sync_finish(
    struct cli *cli, const struct cli_node *node, const struct rolling_sync *before)
{
    struct plan plan;
    struct error error;
    int code = rolling_sync_check_types(cli, node);
    if (code != CLI_DONE)
        return code;
    const struct model *model = cli_model(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    int index = model_find_id(model, &node->id);
    const struct model_node *primary = rolling_sync_primary(model, index);
    if (primary == NULL)
        return cli_fail(cli, CLI_PROBLEM,
            "%s needs a full sync, but is not a replica now; slotctl check shows the state of its "
            "shard",
            node->name);
    bool has_restarted = strcmp(model->nodes[index]->run_id, before->run_id) != 0;
    if (has_restarted ? rolling_sync_has_happened(primary, before) : !before->is_required)
        return CLI_DONE;
    if (!model_node_is_slotd(model->nodes[index]) &&
        !model_node_reads_now(model->nodes[index], primary))
        return rolling_sync_give_up(cli, node, before);
    cli_print(cli, "%s may have %s, so it needs a full sync\n", node->name,
        model_node_may_misplace_keys(model->nodes[index])
            ? "applied writes to the wrong database since its restart"
            : "skipped commands before its restart");
    code = plan_full_sync(model, index, &plan, &error)
               ? cli_plan_run(cli, &plan)
               : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    return code == CLI_DONE ? wait_until_cluster_is(cli, WAIT_SYNCED, -1) : code;
}
