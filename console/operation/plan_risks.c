#include "console/operation/plan_risks.h"

#include "console/model/capacity.h"
#include "console/model/finding.h"
#include "console/model/guard.h"
#include "console/model/open_slots.h"
#include "console/model/recovery_text.h"
#include "console/model/replica_json.h"
#include "console/operation/interrupted.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_method.h"
#include <string.h>

/* --- modules, RDB versions and persistence --- */

/* Warns if the node, which is the target of a move or one of its replicas, has no JSON. */
static void plan_risks_note_json_at(struct plan *plan, const struct model *model, int index, int to)
{
    const struct model_figures *figures = &model->nodes[index]->figures;
    char name[64], target[64];
    if (figures->version[0] == '\0' || figures->json != MODEL_JSON_NONE)
        return;
    model_node_name(model, index, name, sizeof name);
    if (index == to)
        plan_note(plan,
            "%s has no JSON module: if these slots have a JSON document, the move stops there, and "
            "can't be finished or undone until you load a module or delete the document",
            name);
    else
        plan_note(plan,
            "replica %s has no JSON module: a failover to it loses any JSON documents that move "
            "to %s",
            name, model_node_name(model, to, target, sizeof target));
}

/* A primary that loses its last slot becomes a replica of the target, and so do its replicas. */
static void plan_risks_note_json_of_emptied(
    struct plan *plan, const struct model *model, int from, int to)
{
    static const char risk[] = "may become a replica of a primary with JSON documents";
    for (int n = 0; n < (int)model->node_count && strstr(plan->notes, risk) == NULL; n++)
        if (plan_primary_of(model, n) == from && model->nodes[n]->figures.json == MODEL_JSON_NONE &&
            model_node_lacks_json(model->nodes[n], model->nodes[to]))
            plan_note(plan,
                "%s has no JSON module, and %s when its shard has no slots left. It then exits "
                "during the full sync. To prevent that, first turn off "
                "cluster-allow-replica-migration on all nodes without JSON",
                finding_node_name(model, n).text, risk);
}

/* Only a scan of all keys would tell whether these slots have documents, so this is no error. */
static void plan_risks_note_json(struct plan *plan, const struct model *model)
{
    for (struct plan_build_move move = {}; plan_build_next_move(plan, model, &move);) {
        int to = move.to, from = move.from;
        if (plan->nodes[move.step->peer].slots_after == 0)
            plan_risks_note_json_of_emptied(plan, model, from, to);
        if (!model_node_may_have_json(model->nodes[from]))
            continue;
        for (int n = 0; n < (int)model->node_count; n++)
            if (plan_primary_of(model, n) == to)
                plan_risks_note_json_at(plan, model, n, to);
    }
}

void plan_risks_note_unsaved(struct plan *plan, const struct model *model, int to, int from)
{
    if (model_node_saving(model->nodes[to]) == MODEL_SAVES_NOTHING &&
        model_node_saving(model->nodes[from]) > MODEL_SAVES_NOTHING)
        plan_note(plan,
            "warning: %s saves nothing to disk, so a restart could lose the keys that it receives. "
            "To prevent that, enable appendonly on it first",
            finding_node_name(model, to).text);
    else if (model_node_saving(model->nodes[to]) == MODEL_SAVES_RDB &&
             model_node_saving(model->nodes[from]) == MODEL_SAVES_AOF)
        plan_note(plan,
            "warning: %s has no append-only file, so a crash could lose the keys that it receives "
            "until its next snapshot. To prevent that, enable appendonly on it first",
            finding_node_name(model, to).text);
}

/* See step_move_save.c. */
static void plan_risks_note_snapshot(
    struct plan *plan, const struct model *model, const struct plan_build_move *move)
{
    const struct model_node *source = model->nodes[move->from], *target = model->nodes[move->to];
    if (plan->nodes[move->step->peer].slots_after == 0 &&
        guard_relies_on_snapshots(model, move->to))
        plan_note(plan, "before a primary gives up its last slot, all other primaries that rely on "
                        "snapshots run BGSAVE");
    if (source->figures.keys <= 0)
        return;
    if (guard_relies_on_snapshots(model, move->to))
        plan_note(plan, "targets that rely on snapshots run BGSAVE after the keys have arrived; "
                        "until then, a crash can lose these keys");
    else if (guard_has_unknown_save_rules(model, move->to))
        plan_note(plan,
            "warning: slotctl can't read the save rules of a target with CONFIG GET. If the "
            "target relies on snapshots, copy the source's files first, and run BGSAVE "
            "on the target afterwards");
    if (model_node_saving_at_restart(target) != MODEL_SAVES_AOF &&
        !setting_evicts_any_key(&target->settings) &&
        model_best_replica(model, target) == MODEL_NOBODY &&
        model_best_replica(model, source) != MODEL_NOBODY)
        plan_note(plan,
            "warning: %s has no running replica, so it will have the only copy of the keys that it "
            "receives. It is safer to add a replica first",
            finding_node_name(model, move->to).text);
}

/* Redis and Valkey refuse all DUMP payloads of a newer RDB version, whatever they contain. */
static void plan_risks_note_older_target(
    struct plan *plan, const struct model *model, int to, int from)
{
    static const char risk[] = "the move stops at the first key";
    const struct model_node *target = model->nodes[to], *source = model->nodes[from];
    if (!model_node_reads(target, source) && !model_node_lacks_json(target, source) &&
        !model_node_has_valkey_format(source) && strstr(plan->notes, risk) == NULL)
        plan_note(plan,
            "warning: %s (%s) may be unable to read any key of %s (%s). In that case, %s, and you "
            "can't finish or undo it until you restart the target manually with a compatible "
            "server. Upgrade the target first",
            finding_node_name(model, to).text, target->figures.version,
            finding_node_name(model, from).text, source->figures.version, risk);
}

static void plan_risks_note_rdb_format(
    struct plan *plan, const struct model *model, int to, int from)
{
    static const char risk[] = "has rdb-format valkey";
    const struct model_node *target = model->nodes[to], *source = model->nodes[from];
    if (model_node_has_valkey_format(source) &&
        !model_version_reads_node(target->figures.version, source) &&
        strstr(plan->notes, risk) == NULL)
        plan_note(plan,
            "warning: %s %s, which %s (%s) can't read. No key can "
            "be moved until you set rdb-format to redis on the source. Change it back afterwards, "
            "because its Valkey replicas may need it for a full sync",
            finding_node_name(model, from).text, risk, finding_node_name(model, to).text,
            target->figures.version);
}

/* This is only a note, because INFO doesn't show whether the moving slots contain such keys. */
static void plan_risks_note_types(
    struct plan *plan, const struct model *model, const struct plan_build_move *move)
{
    int to = move->to;
    const struct model_node *target = model->nodes[to], *source = model->nodes[move->from];
    bool lacks_types = model_node_lacks_types(target, source) &&
                       plan_method_choose(plan, move->step, model, NULL).commands == MIGRATION_NONE;
    if (lacks_types || (model_node_is_slotd(target) && model_node_reads_only_some(target, source)))
        plan_note(plan,
            "%s can't read %s: if these slots contain such a key, the move stops at it, and can't "
            "be finished or undone while the target rejects it",
            finding_node_name(model, to).text,
            !lacks_types ? "vector sets or Redis 8.8 arrays"
            : source->figures.idmp_used
                ? "the source's newer data types, such as streams with idempotent IDs"
                : "the source's hashes with field expiry");
}

/* Between slotd and other servers, it depends on the data. */
static void plan_risks_note_replicas(struct plan *plan, const struct model *model, int to, int from)
{
    static const char risk[] = "won't have them";
    for (int n = 0; n < (int)model->node_count && strstr(plan->notes, risk) == NULL; n++) {
        const struct model_node *node = model->nodes[n];
        if (plan_primary_of(model, n) == to &&
            model_node_reads_only_some(node, model->nodes[from]) &&
            !model_node_reads_all(node, model->nodes[to]))
            plan_note(plan,
                "warning: replica %s (%s) may be unable to read keys of newer types, such as "
                "hashes with field expiry or vector sets. If %s receives any, the replica %s, and "
                "a failover would lose them. Run slotctl check after the move",
                finding_node_name(model, n).text, node->figures.version,
                finding_node_name(model, to).text, risk);
    }
}

void plan_risks_note_formats(struct plan *plan, const struct model *model)
{
    plan_risks_note_json(plan, model);
    for (struct plan_build_move move = {}; plan_build_next_move(plan, model, &move);) {
        plan_risks_note_unsaved(plan, model, move.to, move.from);
        plan_risks_note_snapshot(plan, model, &move);
        plan_risks_note_older_target(plan, model, move.to, move.from);
        plan_risks_note_rdb_format(plan, model, move.to, move.from);
        plan_risks_note_types(plan, model, &move);
        plan_risks_note_replicas(plan, model, move.to, move.from);
    }
}

/* --- replicas --- */

/* Whether the node is one of enough replicas to migrate to a primary that has none. */
static bool plan_risks_is_spare(const struct model *model, const struct model_node *node)
{
    int64_t barrier = setting_number(&node->settings, SETTING_MIGRATION_BARRIER, 1);
    int64_t replicas = node->shard >= 0 ? model->shards[node->shard].member_count : 0;
    return node->replica && replicas > 1 && replicas > barrier;
}

static bool plan_risks_may_migrate(const struct model_node *node)
{
    return strcmp(node->settings.values[SETTING_REPLICA_MIGRATION], "no") != 0;
}

/* A node that has never been seen probably runs the same version as its primary. */
static const char *plan_risks_guess_version(
    const struct model_node *node, const struct model_node *primary)
{
    const char *version = model_node_last_version(node);
    return version[0] != '\0' ? version : primary->figures.version;
}

/* A member of an emptied shard that is down can't be configured, and may follow the new owner when
 * it returns. That includes a former primary. */
static bool plan_risks_check_lost_followers(const struct plan *plan, const struct model *model,
    const struct plan_build_move *move, struct error *error)
{
    const struct model_node *source = model->nodes[move->from], *target = model->nodes[move->to];
    if (plan->nodes[move->step->peer].slots_after > 0)
        return true;
    for (int n = 0; n < (int)model->node_count; n++) {
        const struct model_node *node = model->nodes[n];
        const char *version = plan_risks_guess_version(node, source);
        if (node->shard == source->shard && model_node_is_lost(node) &&
            !model_version_reads_node(version, target) &&
            !model_version_adapts_sync(target->figures.version, version))
            return error_set(error,
                "%s (probably %s) is down, and could become a replica of %s (%s) when it returns. "
                "It may be unable to read that node's data, and could then be elected without any "
                "keys. Bring it back as slotctl check advises, or run %s remove %s",
                finding_node_name(model, n).text, version, finding_node_name(model, move->to).text,
                target->figures.version, finding_command(model, target).text, node->id.text);
    }
    return true;
}

/* The target passes the source's DUMP payloads on to its replicas. A target that can't read them
 * stops the move, but a replica skips them, and still appears to be in sync. */
static bool plan_risks_skips_payloads(const struct model_node *replica,
    const struct model_node *target, const struct model_node *source)
{
    bool may_get_them = model_version_reads_node(target->figures.version, source) ||
                        !model_version_reads(replica->figures.version, target->figures.version);
    return may_get_them && !model_version_reads_node(replica->figures.version, source);
}

/* Whether a node has the databases of `to`, and can store all that the plan moves there. */
static bool plan_risks_can_follow(
    struct plan *plan, const struct model *model, int index, int to, struct error *why)
{
    const struct model_node *node = model->nodes[index], *target = model->nodes[to];
    for (struct plan_build_move move = {}; plan_build_next_move(plan, model, &move);) {
        if (move.to != to)
            continue;
        int holder = capacity_lacks_database(node, target) ? to : move.from;
        if (capacity_lacks_database(node, model->nodes[holder]))
            return error_set(why, "%s", capacity_describe(model, index, holder).text);
        /* A node follows only after the keys of its own shard have moved. */
        if (plan_primary_of(model, index) != move.from &&
            plan_risks_skips_payloads(node, target, model->nodes[move.from]))
            return error_set(why, "it may be unable to read the keys from %s (%s)",
                finding_node_name(model, move.from).text, model->nodes[move.from]->figures.version);
    }
    return true;
}

/* A replica of Redis or Valkey can be elected before it has the data of its new primary, or if it
 * can't read that data. A node gets a new primary if its shard loses its last slot, or if the
 * target is a new primary without replicas. If an emptied primary becomes a replica, its replicas
 * follow it, whatever their own configuration. */
static bool plan_risks_check_followers(struct plan *plan, const struct model *model,
    const struct plan_build_move *move, struct error *error)
{
    static const char risk[] = "could then be elected without any keys",
                      advice[] = "config set cluster-allow-replica-migration no --rewrite";
    int to = move->to;
    const struct model_node *source = model->nodes[move->from], *target = model->nodes[to];
    struct client_command slotctl = finding_command(model, target);
    bool empties = plan->nodes[move->step->peer].slots_after == 0;
    bool attracts = target->slot_count == 0 && model_best_replica(model, target) == MODEL_NOBODY;
    int follower = MODEL_NOBODY;
    if (!plan_risks_check_lost_followers(plan, model, move, error))
        return false;
    for (int n = 0; n < (int)model->node_count; n++) {
        const struct model_node *node = model->nodes[n];
        bool may_follow =
            empties && plan_primary_of(model, n) == move->from
                ? plan_risks_may_migrate(node) || plan_risks_may_migrate(source)
                : attracts && plan_risks_may_migrate(node) && plan_risks_is_spare(model, node);
        struct error why;
        if (may_follow && node->settings.known[SETTING_REPLICA_MIGRATION] &&
            !plan_risks_can_follow(plan, model, n, to, &why))
            return error_set(error,
                "%s could automatically become a replica of %s, but %s. First run %s %s",
                finding_node_name(model, n).text, finding_node_name(model, to).text, why.text,
                slotctl.text, advice);
        if (!may_follow || model_node_is_slotd(node) || model_node_lacks_json(node, target))
            continue;
        follower = follower == MODEL_NOBODY || node->replica ? n : follower;
        bool reads = model_node_reads(node, target);
        if (!reads && node->settings.known[SETTING_REPLICA_MIGRATION] &&
            !model_version_adapts_sync(target->figures.version, node->figures.version))
            return error_set(error,
                "%s (%s) could automatically become a replica of %s (%s). It may be unable to read "
                "that node's data, and %s. First run %s %s",
                finding_node_name(model, n).text, node->figures.version,
                finding_node_name(model, to).text, target->figures.version, risk, slotctl.text,
                advice);
        if ((!reads || model_node_reads_only_some(node, target)) &&
            strstr(plan->notes, risk) == NULL)
            plan_note(plan,
                "warning: %s may become a replica of %s. It may be unable to read some of that "
                "node's data, and %s. To prevent that, first run %s %s",
                finding_node_name(model, n).text, finding_node_name(model, to).text, risk,
                slotctl.text, advice);
    }
    if (follower != MODEL_NOBODY && strstr(plan->notes, advice) == NULL)
        plan_note(plan,
            "warning: %s may become a replica in another shard. If it were elected before its full "
            "sync finished, that shard would lose its keys. slotctl guards against this only "
            "during the operation. To avoid the risk, first run %s %s",
            finding_node_name(model, follower).text, slotctl.text, advice);
    return true;
}

bool plan_risks_check_payloads(const struct model *model, int to, int from, struct error *error)
{
    const struct model_node *source = model->nodes[from], *target = model->nodes[to];
    for (int n = 0; n < (int)model->node_count; n++) {
        const struct model_node *node = model->nodes[n];
        if (plan_primary_of(model, n) == to && plan_risks_skips_payloads(node, target, source))
            return error_set(error,
                "replica %s (%s) may be unable to read the keys that its primary %s would receive "
                "from %s (%s%s), and a failover would then lose them. Upgrade or replace that "
                "replica first, so that it runs the same server software as its primary",
                finding_node_name(model, n).text, node->figures.version,
                finding_node_name(model, to).text, finding_node_name(model, from).text,
                source->figures.version,
                model_node_has_valkey_format(source) ? " with rdb-format valkey" : "");
    }
    return true;
}

bool plan_risks_check_databases(const struct model *model, int to, int from, struct error *error)
{
    for (int n = 0; n < (int)model->node_count; n++)
        if (plan_primary_of(model, n) == to &&
            capacity_lacks_database(model->nodes[n], model->nodes[from]))
            return capacity_fail(model, n, from, error);
    return true;
}

static bool plan_risks_check_replicas(
    const struct model *model, const struct plan_build_move *move, struct error *error)
{
    for (int n = 0; n < (int)model->node_count; n++) {
        const struct model_node *node = model->nodes[n];
        if (plan_primary_of(model, n) == move->from && model_has_surplus(model, node))
            return error_set(error,
                "%s, and a move could leave them behind. slotctl check shows how to keep them; if "
                "nobody needs them, stop the replica first",
                recovery_describe_surplus(model, n).text);
    }
    return plan_risks_check_databases(model, move->to, move->from, error) &&
           open_slots_check_replicas(model, move->to, error);
}

/* Valkey tells only connected replicas that it imports a slot. */
static void plan_risks_note_absent_replicas(
    struct plan *plan, const struct model *model, int target)
{
    for (int n = 0; n < (int)model->node_count; n++) {
        const struct model_node *node = model->nodes[n];
        const char *version = model_node_last_version(node);
        bool may_delete = version[0] != '\0'
                              ? model_version_deletes_strays_if_promoted(version)
                              : model_node_deletes_strays_if_promoted(model->nodes[target]);
        if (n != target && plan_primary_of(model, n) == target && may_delete &&
            (model_node_is_lost(node) || !node->figures.link_up))
            plan_note(plan,
                "warning: replica %s may not learn of a move with MIGRATE, because it isn't known "
                "to be connected. If it takes over while a slot is open, it deletes the keys that "
                "have arrived",
                finding_node_name(model, n).text);
    }
}

static void plan_risks_note_lost_replica(struct plan *plan, const struct model *model, int target)
{
    int lost = MODEL_NOBODY;
    for (int n = 0; n < (int)model->node_count; n++) {
        if (n == target || plan_primary_of(model, n) != target)
            continue;
        const struct model_node *node = model->nodes[n];
        if (!model_node_is_lost(node) && (node->figures.link_up || !finding_has_figures(node)))
            return;
        lost = n;
    }
    if (lost != MODEL_NOBODY)
        plan_note(plan,
            "warning: %s may have the only copy of the keys that it receives, because its replica "
            "%s %s. These keys will be lost if the replica takes over before it "
            "catches up",
            finding_node_name(model, target).text, finding_node_name(model, lost).text,
            model_node_is_lost(model->nodes[lost]) ? "doesn't answer" : "is not in sync");
}

/* --- earlier moves --- */

bool plan_risks_check_leftovers(
    const struct model *model, int target, const struct slot_set *merged, struct error *error)
{
    for (unsigned s = 0; model->nodes[target]->imported_keys_are_from_rdb && s < SLOT_COUNT; s++)
        if (model->slots[s].importing_at == target && open_slots_is_leftover(model, s) &&
            (merged == NULL || !slot_set_has(merged, s)))
            return error_set(error,
                "%s has a copy of slot %u that may be outdated. Merge or discard it before you "
                "move keys to that node; slotctl check shows how%s",
                finding_node_name(model, target).text, s,
                merged != NULL ? ". To merge both copies, run slotctl fix --merge with both slots"
                               : "");
    return true;
}

/* Whether the target already has keys in these slots, which clients may have deleted at the owner
 * since. If an unfinished move may have put them there, this only adds a warning to the plan: a
 * Redis replica that takes over doesn't report such slots as open. */
static bool plan_risks_has_strays(
    struct plan *plan, const struct model *model, int index, const struct slot_set *slots)
{
    const struct model_node *node = model->nodes[index];
    struct slot_set arriving = {};
    if (node->stray_count > 0)
        arriving = interrupted_find_arriving(model, index);
    for (size_t k = 0; k < node->stray_count; k++) {
        unsigned slot = node->strays[k].slot;
        if (!slot_set_has(slots, slot) || open_slots_has(model, slot))
            continue;
        if (!slot_set_has(&arriving, slot) || open_slots_has_old_copy(model, index, slot))
            return true;
        plan_note(plan,
            "warning: %s already has keys in some of these slots. Unless they are from the "
            "interrupted move, they may be outdated, and deleted keys can reappear: see slotctl "
            "check",
            finding_node_name(model, index).text);
    }
    return slot_set_overlaps(slots, &node->leftovers);
}

static bool plan_risks_check_target(struct plan *plan, const struct model *model,
    const struct plan_build_move *move, struct error *error)
{
    if (plan_risks_has_strays(plan, model, move->to, move->step->slots))
        return error_set(error,
            "%s already has keys in some of these slots, which would become visible. They may "
            "be outdated, but they may also be the only copy, so first run slotctl check",
            finding_node_name(model, move->to).text);
    return model->nodes[move->to]->hidden_keys <= 0 ||
           error_set(error,
               "%s has hidden keys, which would become visible. They may be outdated, but they may "
               "also be the only copy, so first run slotctl check",
               finding_node_name(model, move->to).text);
}

/* A step that returns keys to their owner is meant to merge them. */
bool plan_risks_needs_count(const struct plan *plan, const struct model_node *node)
{
    if (node->figures.keys <= 0 && !model_node_may_hide_keys(node))
        return false;
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == PLAN_MOVE && !plan->steps[i].left_behind &&
            node_id_equal(&plan->nodes[plan->steps[i].node].id, &node->id))
            return true;
    return false;
}

bool plan_risks_recheck_targets(struct plan *plan, const struct model *model, struct error *error)
{
    size_t shown = strlen(plan->notes); /* a warning that is added now would go unread */
    for (struct plan_build_move move = {}; plan_build_next_move(plan, model, &move);)
        if (!move.step->resumed && move.to != MODEL_NOBODY &&
            (!plan_risks_check_leftovers(model, move.to, NULL, error) ||
                !plan_risks_check_target(plan, model, &move, error)))
            return false;
    return plan->notes[shown] == '\0' ||
           error_set(error, "a target has received keys in some of these slots");
}

static bool plan_risks_repairs_or_resumes(const struct plan *plan)
{
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].resumed)
            return true;
    return plan->kind == PLAN_REPAIR;
}

static void plan_risks_note_losses(struct plan *plan, const struct model *model)
{
    struct error warning;
    int restarted = interrupted_find_restarted(model);
    bool lacks_arrivals = interrupted_find_lost_keys(model, &warning);
    lacks_arrivals |= plan_risks_repairs_or_resumes(plan) && warning.text[0] != '\0';
    plan->may_have_lost_keys |=
        restarted != MODEL_NOBODY || lacks_arrivals || model->move_loss[0] != '\0';
    if (model->move_loss[0] != '\0')
        plan_note(plan,
            "warning: after an earlier move, %s. See slotctl check; --dismiss removes this warning",
            model->move_loss);
    if (restarted != MODEL_NOBODY)
        plan_note(plan,
            "warning: %s has restarted during an unfinished move (see slotctl resume) and had no "
            "append-only file, so it may have lost keys in any of its slots",
            finding_node_name(model, restarted).text);
    if (warning.text[0] != '\0')
        plan_note(plan, "%s", warning.text);
    struct model_lost_target target = interrupted_find_lost_target(model);
    if (target.operation != 0)
        plan_note(plan, "warning: %s", open_slots_describe_lost_target(model, &target).text);
}

/* A source that doesn't report a slot as migrating accepts the deletion of keys that have left. */
static void plan_risks_note_half_open(
    struct plan *plan, const struct model *model, const struct plan_build_move *move)
{
    static const char risk[] = "any key that had already moved will reappear";
    if (!move->step->resumed || move->step->left_behind ||
        model->nodes[move->to]->figures.keys == 0)
        return;
    for (unsigned slot = 0; slot < SLOT_COUNT && strstr(plan->notes, risk) == NULL; slot++)
        if (slot_set_has(move->step->slots, slot) && model->slots[slot].owner == move->from &&
            model->slots[slot].migrating_to == MODEL_NOBODY)
            plan_note(plan,
                "warning: %s doesn't report slot %u as migrating, which can happen after a "
                "failover. In such a slot, %s, even if a client has deleted it since",
                finding_node_name(model, move->from).text, slot, risk);
}

bool plan_risks_check_moves(struct plan *plan, const struct model *model, struct error *error)
{
    plan_risks_note_losses(plan, model);
    for (struct plan_build_move move = {}; plan_build_next_move(plan, model, &move);) {
        int to = move.to, from = move.from;
        struct slot_set leaving = plan_leaving_slots(plan, move.step->peer);
        struct guard_request request = { GUARD_MOVE, to, from, .leaving = &leaving };
        /* A migrating slot accepts no new keys, so it stays empty. */
        bool is_empty = move.step->resumed && move.step->keys == 0;
        if (!guard_permits(model, &request, error) ||
            !plan_risks_check_leftovers(model, to, NULL, error) ||
            (!move.step->resumed && (!plan_risks_check_followers(plan, model, &move, error) ||
                                        !plan_risks_check_replicas(model, &move, error) ||
                                        !plan_risks_check_target(plan, model, &move, error))) ||
            (!is_empty && !plan_risks_check_payloads(model, to, from, error))) {
            plan_free(plan);
            return false;
        }
        if (!move.step->resumed &&
            (model->nodes[to]->strays_unknown || model->nodes[to]->hidden_keys_unknown))
            plan_note(plan,
                "warning: slotctl couldn't count the keys that %s has in slots that it doesn't "
                "own. If it has an outdated copy of these slots, deleted keys can reappear",
                finding_node_name(model, to).text);
        if (slot_set_overlaps(move.step->slots, &model->nodes[to]->leftovers) && move.step->resumed)
            plan_note(plan,
                "warning: %s already had keys in these slots before the move. They may be "
                "outdated, so deleted keys can reappear",
                finding_node_name(model, to).text);
        plan_risks_note_half_open(plan, model, &move);
        plan_risks_note_absent_replicas(plan, model, to);
        plan_risks_note_lost_replica(plan, model, to);
    }
    return true;
}

void plan_risks_note_new_replica(
    struct plan *plan, const struct model *model, int node, int primary)
{
    const struct model_node *replica = model->nodes[node], *its = model->nodes[primary];
    if (replica_json_is_at_risk(replica, its))
        plan_note(plan, "note: %s", replica_json_describe(model, node, primary).text);
    else if (!model_node_reads_now(replica, its))
        plan_note(plan,
            "note: %s runs %s, and its primary runs %s: make sure that it can read the "
            "primary's data format",
            finding_node_name(model, node).text, replica->figures.version, its->figures.version);
}
