/* Plans for removing a node, which must have no slots and no replicas. */
#include "console/operation/plan_remove.h"

#include "common/slot.h"
#include "console/model/guard.h"
#include "console/model/majority.h"
#include "console/model/open_slots.h"
#include "console/model/recovery_text.h"
#include "console/model/replica_json.h"
#include "console/operation/interrupted.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_text.h"
#include <string.h>

/* A replica without an address never returns under its ID, so it needs no primary. */
static bool plan_remove_check(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = model->nodes[index];
    char name[64], replica[64];
    model_node_name(model, index, name, sizeof name);
    for (size_t i = 0; i < model->node_count; i++) {
        if (model->nodes[i]->replica && node_id_equal(&model->nodes[i]->primary, &node->id) &&
            model->nodes[i]->address.port != 0) {
            return error_set(error,
                "%s is a replica of %s: remove it first; slotctl add can then attach it to another "
                "shard",
                model_node_name(model, (int)i, replica, sizeof replica), name);
        }
    }
    return true;
}

/* Keys of an open slot are at one of two nodes. */
static bool plan_remove_check_moves(const struct model *model, int index, struct error *error)
{
    char name[64];
    for (unsigned slot = 0; slot < SLOT_COUNT && model_node_is_lost(model->nodes[index]); slot++)
        if (open_slots_named_target(&model->slots[slot]) == index)
            return open_slots_target(model, slot) == MODEL_NOBODY
                       ? open_slots_fail_lost_target(model, index, error)
                       : error_set(error,
                             "slots that were being moved to %s are still open. First run slotctl "
                             "fix slots-open, which moves them to its successor",
                             model_node_name(model, index, name, sizeof name));
    int primary = plan_primary_of(model, index); /* a replica has these keys, too */
    if (!model_node_is_lost(model->nodes[index]) || primary == MODEL_NOBODY ||
        !model_node_is_lost(model->nodes[primary]))
        return true;
    unsigned operation = interrupted_find_stranding(model, primary);
    return operation == 0 ||
           error_set(error,
               "%s doesn't answer, and may have the only copy of keys from an unfinished move. "
               "Recover it as slotctl check advises, or give up these keys with slotctl resume %u "
               "--forget",
               model_node_name(model, index, name, sizeof name), operation);
}

/* The other replicas appear to be copies, too. */
static void plan_remove_note_json(struct plan *plan, const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count && primary != MODEL_NOBODY; i++) {
        const struct model_node *other = model->nodes[i];
        if (i != index && other->replica && node_id_equal(&other->primary, &node->primary) &&
            replica_json_is_at_risk(other, model->nodes[primary]))
            plan_note(plan, "of the remaining replicas, %s",
                replica_json_describe(model, i, primary).text);
    }
}

static bool plan_remove_has_redis(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (strncmp(model->nodes[i]->figures.version, "redis ", 6) == 0 ||
            strncmp(model->nodes[i]->last_seen.version, "redis ", 6) == 0)
            return true;
    return false;
}

/* If most primaries are on the other side of a partition, they may have elected the replica. A
 * primary that has forgotten it would ignore that, and accept writes that are deleted later. */
static bool plan_remove_check_election(const struct model *model, int node, struct error *error)
{
    const struct model_node *replica = model->nodes[node];
    int primary = replica->replica ? model_find_id(model, &replica->primary) : MODEL_NOBODY;
    return primary == MODEL_NOBODY || model_node_is_lost(model->nodes[primary]) ||
           replica->address.port == 0 || !majority_is_lost(model) ||
           error_set(error,
               "%s and most primaries are unreachable. If this is a network partition, they may "
               "have elected it to replace %s, and removing it would cause writes to be lost. "
               "Restore the connection to them first, or add --accept-loss if you know that they "
               "are down",
               finding_node_name(model, node).text, finding_node_name(model, primary).text);
}

bool plan_remove_check_address(const struct model *model, int old, struct error *error)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *member = model->nodes[i];
        if (i != old && node_id_is_set(&member->id) && member->address.port != 0 &&
            model_node_is_lost(member) && plan_remove_has_redis(model))
            return error_set(error,
                "%s is down and can't forget the old ID %s. With Redis, a shard can lose all its "
                "keys if that member returns after the old node's address has been reused. "
                "Recover or remove the member first, as slotctl check advises. For an empty node "
                "at another address, use slotctl add",
                finding_node_name(model, i).text, model->nodes[old]->id.text);
    }
    return true;
}

bool plan_remove_check_members(const struct model *model, int node, struct error *error)
{
    if (model_node_is_lost(model->nodes[node]))
        return plan_remove_check_election(model, node, error) &&
               recovery_check_hanging_node(model, node, error);
    if (!plan_remove_has_redis(model))
        return true;
    for (int i = 0; i < (int)model->node_count; i++)
        if (node_id_is_set(&model->nodes[i]->id) && model_node_is_lost(model->nodes[i]))
            return error_set(error,
                "%s is down and can't forget %s. With Redis, a shard can lose all its keys if that "
                "member returns while another node has the address of the removed one. Recover or "
                "remove the member first, as slotctl check advises. Or run the command with "
                "--accept-loss, and don't reuse the address until the member is back and has "
                "forgotten the ID %s",
                finding_node_name(model, i).text, finding_node_name(model, node).text,
                model->nodes[node]->id.text);
    return true;
}

/* The node's primary, or if that saves nothing, the sibling with the best persistence. */
static int plan_remove_find_saver(const struct model *model, int index)
{
    int saver = plan_primary_of(model, index);
    if (saver == MODEL_NOBODY || model_node_saving(model->nodes[saver]) != MODEL_SAVES_NOTHING)
        return saver;
    for (int i = 0; i < (int)model->node_count; i++)
        if (guard_has_same_keys(model, index, i) &&
            model_node_saving(model->nodes[i]) > model_node_saving(model->nodes[saver]))
            saver = i;
    return saver;
}

/* The node that has to save before this one is emptied, because this one's files may be the only
 * ones with the shard's current keys; or MODEL_NOBODY. With repl-diskless-load, a full sync leaves
 * no RDB file on Redis and Valkey, and counts as no change. */
static int plan_remove_find_unsaved(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    int saver = plan_remove_find_saver(model, index);
    if (!node->replica || saver == MODEL_NOBODY || model_node_is_lost(node) ||
        model_node_saving(model->nodes[saver]) != MODEL_SAVES_RDB ||
        !guard_check_save(model, saver, NULL))
        return MODEL_NOBODY;
    const struct model_figures *its = &model->nodes[saver]->figures;
    bool may_lack_keys =
        its->unsaved_changes > 0 || (!model_node_is_slotd(model->nodes[saver]) && its->saves == 0);
    enum model_saving saving = model_node_saving(node);
    return its->keys > 0 &&
                   (saving == MODEL_SAVES_AOF || (saving == MODEL_SAVES_RDB && may_lack_keys))
               ? saver
               : MODEL_NOBODY;
}

/* The node may have the only files of its shard. */
static void plan_remove_keep_disk_copy(struct plan *plan, const struct model *model, int index)
{
    int primary = plan_primary_of(model, index);
    if (primary != MODEL_NOBODY && primary != index && model->nodes[primary]->figures.keys > 0 &&
        guard_has_unknown_save_rules(model, primary))
        plan_note(plan,
            "warning: slotctl can't read the save rules of %s with CONFIG GET. If it relies on "
            "snapshots, run BGSAVE there first, because %s may have the only files with its keys",
            finding_node_name(model, primary).text, finding_node_name(model, index).text);
    if (guard_find_files(model, index).state != GUARD_FILES_NONE)
        return;
    plan_note(plan,
        "warning: no other node in the shard of %s is known to save its keys to disk. To keep "
        "a copy on disk, first enable appendonly on %s and wait for the AOF rewrite to finish",
        finding_node_name(model, index).text, finding_node_name(model, primary).text);
    if (!model_node_is_lost(model->nodes[index]))
        plan_add_safety_save(plan, model, primary);
}

/* Another node that has one of these kinds of file in common with this one; or MODEL_NOBODY. */
static int plan_remove_find_sharer(const struct model *model, int index, unsigned files)
{
    const struct model_node *node = model->nodes[index];
    for (int i = 0; i < (int)model->node_count; i++)
        if (i != index && model_node_shares_host(node, model->nodes[i]) &&
            (setting_find_shared_files(&node->settings, &model->nodes[i]->settings) & files) != 0)
            return i;
    return MODEL_NOBODY;
}

bool plan_remove_check_shared_files(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = model->nodes[index];
    bool saves = node->settings.values[SETTING_SAVE][0] != '\0';
    int other = plan_remove_find_sharer(
        model, index, SETTING_SHARES_AOF | (saves ? SETTING_SHARES_RDB : 0));
    return other == MODEL_NOBODY || model_node_is_lost(node) ||
           error_set(error,
               "%s and %s have the same IP address, dir and file names, so emptying the first "
               "would also empty the data files of the second. Give each node its own files (see "
               "files-shared in the manual), or add --accept-loss and rewrite those files "
               "afterwards",
               finding_node_name(model, index).text, finding_node_name(model, other).text);
}

/* Without save rules, FLUSHALL doesn't replace the RDB file. */
static void plan_remove_note_old_file(struct plan *plan, const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    if (!model_node_is_lost(node) && node->settings.values[SETTING_SAVE][0] == '\0' &&
        plan_remove_find_sharer(model, index, SETTING_SHARES_RDB) == MODEL_NOBODY)
        plan_note(plan,
            "if %s has an RDB file of its own, for example from a full sync, the old keys may stay "
            "in it: delete it before you reuse the node",
            finding_node_name(model, index).text);
}

void plan_remove_note_lost(struct plan *plan, const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    struct finding_text name = finding_node_name(model, index);
    if (!model_node_is_lost(node))
        return;
    if (model_node_responds(node))
        plan_note(plan,
            "warning: %s is running, but is marked as failed, so it won't be reset. Stop it "
            "afterwards",
            name.text);
    else if (recovery_may_hang_with_keys(model, index))
        plan_note(plan,
            "warning: %s may be hanging rather than down. If the cluster has lost keys, this node "
            "may still have them, possibly only in memory. In that case, don't stop it: copy its "
            "files, %s",
            name.text, recovery_rescue_steps);
    else
        plan_note(plan,
            "if the cluster has lost keys, %s may still have them: copy its files before you start "
            "it again or delete them",
            name.text);
}

bool plan_remove(
    const struct model *model, int node, bool accepts_loss, struct plan *plan, struct error *error)
{
    char name[64];
    *plan = (struct plan){ .kind = PLAN_REMOVE, .seconds = -1 };
    struct guard_request request = { .action = GUARD_DISCARD, .node = node };
    if (!guard_permits(model, &request, error) || !plan_remove_check_moves(model, node, error) ||
        !plan_remove_check(model, node, error))
        return false;
    bool is_risky = !plan_remove_check_members(model, node, accepts_loss ? NULL : error) ||
                    !plan_remove_check_shared_files(model, node, accepts_loss ? NULL : error);
    if (is_risky && !accepts_loss)
        return false;
    int unsaved = plan_remove_find_unsaved(model, node);
    struct error risk;
    bool risks_files = unsaved == MODEL_NOBODY && !guard_check_files(model, node, &risk);
    if (risks_files && !accepts_loss)
        return error_set(error, "%s, or add --accept-loss", risk.text);
    int removed = plan_add_node(plan, model, node);
    plan_remove_keep_disk_copy(plan, model, node);
    plan_remove_note_old_file(plan, model, node);
    if (unsaved != MODEL_NOBODY)
        plan_add_step(plan, PLAN_SAVE, plan_add_node(plan, model, unsaved), PLAN_NO_NODE);
    if (!model_node_is_lost(model->nodes[node]))
        plan_add_step(plan, PLAN_RESET, removed, PLAN_NO_NODE);
    plan_remove_note_lost(plan, model, node);
    plan_add_step(plan, PLAN_FORGET, removed, PLAN_NO_NODE);
    plan_add_members(plan, model, false);
    if (plan->node_count == 1) {
        plan_free(plan);
        return error_set(error, "no other node is reachable, so none can forget it");
    }
    for (int i = 0; i < (int)model->node_count; i++) /* it would bring the node back */
        if (plan_primary_of(model, i) != node && model_is_forgotten(model, i))
            plan_add_node(plan, model, i);
    plan_note_needed_replica(plan, model, node);
    bool stays_known = false;
    for (size_t i = 0; i < model->node_count; i++) {
        if ((int)i != node && model_node_is_lost(model->nodes[i])) {
            stays_known = true;
            plan_note(plan,
                "%s is unreachable and still knows the node: when it comes back, the node may "
                "reappear in the cluster",
                model_node_name(model, (int)i, name, sizeof name));
        }
    }
    if (stays_known && plan_remove_has_redis(model))
        plan_note(plan,
            "don't reuse the node's address until every unreachable member is removed, or is back "
            "and has run CLUSTER FORGET %s: with Redis, a shard could lose all its keys",
            model->nodes[node]->id.text);
    for (size_t i = 0; i < plan->step_count; i++)
        plan->steps[i].accepts_loss =
            accepts_loss && (is_risky || risks_files || unsaved != MODEL_NOBODY);
    /* See plan_add_new_id. It comes last, so that an interrupted run still finds the node. */
    if (stays_known && !model_node_is_lost(model->nodes[node]))
        plan_add_step(plan, PLAN_NEW_ID, removed, PLAN_NO_NODE);
    plan_remove_note_json(plan, model, node);
    return true;
}

/* --- texts --- */

static void plan_remove_write_summary(const struct plan *plan, struct buffer *out)
{
    buffer_append_text(out, "remove ");
    plan_text_write_node(plan, 0, out);
    buffer_append_text(out, " from the cluster");
}

static void plan_remove_write_command(const struct plan *plan, struct buffer *out)
{
    buffer_printf(out, "remove %s%s", plan->nodes[0].id.text,
        plan->steps[0].accepts_loss ? " --accept-loss" : "");
}

const struct plan_texts plan_remove_texts = { "remove", plan_remove_write_summary,
    plan_remove_write_command };
