/* A replica that is reset loses its data files. If no other node of the shard has complete ones at
 * that moment, a single crash loses every key. */
#include "console/model/guard.h"

#include <string.h>
#include <sys/param.h>

bool guard_has_same_keys(const struct model *model, int replica, int other)
{
    int primary = guard_primary_of(model, replica);
    const struct model_node *node = model->nodes[other];
    return other == primary || (other != replica && guard_primary_of(model, other) == primary &&
                                   node->figures.link_up && !model_node_is_lost(node));
}

/* INFO doesn't show whether a rewrite is the one that follows a full sync. */
static enum guard_files_state guard_files_of(const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    bool has_aof = figures->aof > MODEL_AOF_OFF;
    if (has_aof ? figures->rewrite_failed || figures->append_failed
                : model_node_saving(node) == MODEL_SAVES_RDB && figures->save_failed)
        return GUARD_FILES_FAILED;
    if (has_aof && figures->rewrite_pending)
        return GUARD_FILES_REWRITING;
    return model_node_saving(node) > MODEL_SAVES_NOTHING ? GUARD_FILES_SAFE : GUARD_FILES_NONE;
}

struct guard_files guard_find_files(const struct model *model, int replica)
{
    int primary = guard_primary_of(model, replica);
    if (primary == MODEL_NOBODY || model->nodes[primary]->figures.keys <= 0 ||
        model_node_saving(model->nodes[replica]) <= MODEL_SAVES_NOTHING)
        return (struct guard_files){ GUARD_FILES_SAFE, MODEL_NOBODY };
    struct guard_files best = { GUARD_FILES_NONE, MODEL_NOBODY };
    for (int i = 0; i < (int)model->node_count; i++)
        if (guard_has_same_keys(model, replica, i) && guard_files_of(model->nodes[i]) > best.state)
            best = (struct guard_files){ guard_files_of(model->nodes[i]), i };
    return best;
}

bool guard_check_files(const struct model *model, int replica, struct error *error)
{
    struct guard_files files = guard_find_files(model, replica);
    return files.state == GUARD_FILES_SAFE || files.state == GUARD_FILES_NONE ||
           model_node_is_lost(model->nodes[replica]) ||
           error_set(error, "%s may have the only files with its shard's keys: %s %s",
               finding_node_name(model, replica).text, finding_node_name(model, files.node).text,
               files.state == GUARD_FILES_FAILED
                   ? "has failed to save them. Repair that first (see slotctl check)"
                   : "is rewriting its append-only file. Try again when it has finished");
}

bool guard_has_standby(const struct model *model, int primary)
{
    int replicas[MODEL_REPLICAS_MAX], shard = model->nodes[primary]->shard;
    unsigned count = model_shard_replicas(model, shard, replicas);
    for (unsigned r = 0; r < count; r++) {
        const struct model_node *replica = model->nodes[replicas[r]];
        if (recovery_notices_empty_primary(replica) && !model_node_is_lost(replica) &&
            !replica->no_failover &&
            recovery_find(model, primary, replicas[r]).copy == RECOVERY_FULL_COPY)
            return true;
    }
    return false;
}

bool guard_relies_on_snapshots(const struct model *model, int index)
{
    return model_node_saving_at_restart(model->nodes[index]) == MODEL_SAVES_RDB;
}

/* In rdb_saves, slotd counts a snapshot when it has succeeded, and the others when it begins. */
int64_t guard_count_begun_saves(const struct model_node *node, int64_t saves, bool is_saving)
{
    return saves + (saves >= 0 && is_saving && model_node_is_slotd(node));
}

/* Only a snapshot that began after the move has all its keys. The times are in seconds and from two
 * clocks, so the count of snapshots decides close cases. */
bool guard_is_move_unsaved(const struct model *model, int index, const struct model_move *move)
{
    enum { MARGIN_S = 3 };
    const struct model_node *node = model->nodes[index];
    const struct model_figures *figures = &node->figures;
    bool is_saving = figures->is_saving > 0;
    int64_t ended = guard_count_begun_saves(node, figures->saves, is_saving) - is_saving;
    int64_t begun_at = figures->saved_at - MAX(figures->save_seconds, 0) - node->clock_ahead / 1000;
    bool has_saved = begun_at > move->moved_at + MARGIN_S ||
                     (move->saves >= 0 && ended > move->saves && !figures->save_failed);
    return move->keys > 0 && !node->replica && strcmp(node->run_id, move->run_id) == 0 &&
           guard_relies_on_snapshots(model, index) && figures->unsaved_changes > 0 && !has_saved;
}

bool guard_has_unknown_save_rules(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    return node->figures.aof == MODEL_AOF_OFF && model_node_saving(node) == MODEL_SAVES_UNKNOWN;
}

/* Any node's RDB file may have the lost keys, because slotctl doesn't know all past slot moves. */
bool guard_check_extra_save(const struct model *model, int index, struct error *error)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->has_lost_keys)
            return error_set(error,
                "keys are missing, and BGSAVE could overwrite their last copy. Copy the RDB files "
                "of all nodes, and then run slotctl check --dismiss");
    return guard_check_save(model, index, error);
}

bool guard_check_repair_save(const struct model *model, int index, struct error *error)
{
    int primary = model->nodes[index]->replica ? guard_primary_of(model, index) : index;
    if (primary != MODEL_NOBODY && recovery_find_last_copy(model, primary) != MODEL_NOBODY)
        return error_set(error,
            "a replica has the last copy of this shard's keys. A save could "
            "overwrite an older file that has them, too, or allow the sync that "
            "deletes them: first follow the advice for last-copy");
    return guard_check_save(model, index, error) &&
           (!model->has_uncounted_move || model->nodes[index]->figures.save_failed ||
               error_set(error, "the keys of an earlier slot move can't be counted yet, and this "
                                "node's RDB file may have the last copy of them. Repair the other "
                                "findings first, or copy that file and run BGSAVE yourself"));
}

/* A node that hasn't saved yet reports its start as the time of its last save. */
bool guard_saves_successor(const struct model *model, int replica)
{
    int index = guard_primary_of(model, replica);
    if (index == MODEL_NOBODY || !guard_relies_on_snapshots(model, replica))
        return false;
    const struct model_node *primary = model->nodes[index];
    const struct model_figures *own = &model->nodes[replica]->figures, *its = &primary->figures;
    bool may_be_older = own->saves == 0 || model_node_saving(primary) == MODEL_SAVES_AOF ||
                        (own->unsaved_changes > 0 && own->saved_at <= its->saved_at);
    return may_be_older && its->keys > 0 && model_node_saving(primary) > MODEL_SAVES_NOTHING &&
           !recovery_notices_empty_primary(primary) && !primary->has_pending_loss &&
           guard_check_extra_save(model, replica, NULL) && guard_check_save(model, index, NULL);
}
