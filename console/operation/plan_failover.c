/* Plans a failover: which replica takes over, and what that may lose. */
#include "console/operation/plan_failover.h"

#include "common/heartbeat.h"
#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/majority.h"
#include "console/model/old_views.h"
#include "console/model/recovery_backup.h"
#include "console/model/recovery_text.h"
#include "console/model/replica_json.h"
#include "console/model/successor.h"
#include "console/model/takeover.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_risks.h"
#include "console/operation/plan_text.h"

struct finding_text plan_failover_advice(const struct model *model, int replica)
{
    struct finding_text advice;
    struct format left;
    int index = model_find_id(model, &model->nodes[replica]->primary);
    const struct model_node *primary = model->nodes[index];
    struct finding_text primary_name = finding_node_name(model, index);
    int64_t left_ms = takeover_time_left(model, primary);
    if (model_node_is_loading(primary))
        text_print(advice.text, sizeof advice.text, "wait until %s has loaded its data",
            primary_name.text);
    else if (model_node_responds(primary) || primary->health == MODEL_HIDDEN)
        text_print(advice.text, sizeof advice.text,
            "%s is running: make it reachable from here and from the other nodes",
            primary_name.text);
    else if (takeover_is_heard(model, primary, model->merged_wall))
        text_print(advice.text, sizeof advice.text,
            "other nodes have just heard from %s, so it may still accept writes: check the network",
            primary_name.text);
    else if (left_ms > 0 && takeover_can_be_elected(model, primary) &&
             recovery_has_candidate(model, index) && !majority_elects_outdated(model, index))
        text_print(advice.text, sizeof advice.text,
            "if %s stays down, the other primaries will elect a replica within %s",
            primary_name.text, format_duration(&left, left_ms));
    else if (primary->slot_count > 0 && !takeover_can_be_elected(model, primary))
        text_print(advice.text, sizeof advice.text,
            "too few primaries can vote, so only failover --takeover can promote a replica; "
            "slotctl check explains how to recover it without losing keys");
    else
        text_print(advice.text, sizeof advice.text,
            "slotctl check explains how to recover it without losing keys");
    return advice;
}

/* The old primary becomes a replica, and may never have needed a masterauth. */
static void plan_failover_note_login(
    struct plan *plan, const struct model *model, int replica, int primary)
{
    const struct model_settings *old = &model->nodes[primary]->settings;
    if (old->known[SETTING_PRIMARY_PASSWORD] && old->values[SETTING_PRIMARY_PASSWORD][0] == '\0' &&
        model->nodes[replica]->settings.values[SETTING_PRIMARY_PASSWORD][0] != '\0')
        plan_note(plan,
            "warning: unlike its replica, %s has no masterauth, so it may be unable to replicate "
            "afterwards. With min-replicas-to-write, the shard could then refuse writes",
            finding_node_name(model, primary).text);
}

/* A primary that is unreachable only from here can still hand over: the command goes to its
 * replica. */
static bool plan_failover_check(
    const struct model *model, const struct guard_request *request, struct error *error)
{
    int replica = request->node, primary = request->peer;
    if (primary == MODEL_NOBODY)
        return error_set(
            error, "%s is a replica of an unknown primary", finding_node_name(model, replica).text);
    if (request->action == GUARD_HAND_OVER && !model_node_is_lost(model->nodes[replica]) &&
        model->nodes[primary]->health > MODEL_HIDDEN)
        return error_set(error, "its primary %s %s, so it can't hand over: %s",
            finding_node_name(model, primary).text, finding_node_state(model->nodes[primary]).text,
            plan_failover_advice(model, replica).text);
    return guard_permits(model, request, error);
}

/* Why a failover with the primary's consent may lose JSON documents; empty: it doesn't. */
static struct finding_text plan_failover_json_risk(
    const struct model *model, int replica, int primary)
{
    const struct model_node *node = model->nodes[replica], *other = model->nodes[primary];
    struct finding_text risk = replica_json_describe(model, replica, primary);
    if (risk.text[0] != '\0')
        return risk;
    if (other->figures_at == 0 || (node->figures_at == 0 && model_node_may_have_json(other)))
        text_print(risk.text, sizeof risk.text,
            "slotctl can't tell whether JSON documents would be lost, because it can't read INFO "
            "on %s",
            finding_node_name(model, other->figures_at == 0 ? primary : replica).text);
    return risk;
}

static void plan_failover_add_losses(struct plan *plan, const struct recovery *recovery)
{
    static const char *const losses[] = {
        [RECOVERY_NO_COPY] = "The old primary's keys will be lost.",
        [RECOVERY_OLD_COPY] = "Recent writes will be lost.",
        [RECOVERY_FULL_COPY] = "The last writes may be lost.",
    };
    if (!recovery->is_harmless)
        plan_add_loss(plan, losses[recovery->undoes_writes ? RECOVERY_OLD_COPY : recovery->copy]);
    if (recovery->diverged != NULL)
        plan_add_loss(
            plan, "Another replica may have other keys or newer values, and will delete them.");
    if (recovery->lost_has_more)
        plan_add_loss(plan, "A replica that is down may have more keys.");
    if (recovery->drops_keys)
        plan_add_loss(plan, "The new primary will evict keys or expire them early.");
    if (recovery->strays == RECOVERY_STRAYS_UNKNOWN)
        plan_add_loss(plan, "Keys of other shards may be deleted.");
    else if (recovery->strays > 0)
        plan_add_loss(plan, "Keys of other shards will be deleted.");
}

/* While the user reads the plan, a running primary may accept writes that its replica doesn't get.
 * The loss may double, so that a busy shard can still fail over. */
static int64_t plan_failover_limit_keys(const struct model_node *primary,
    const struct model_node *replica, const struct recovery *recovery)
{
    enum { SLACK_KEYS = 100 };
    if (!finding_has_figures(primary))
        return 0;
    int64_t lost = primary->figures.keys - (recovery->undoes_writes ? 0 : replica->figures.keys);
    return primary->figures.keys + (lost > SLACK_KEYS ? lost : SLACK_KEYS);
}

void plan_failover_note_followers(
    struct plan *plan, const struct model *model, int primary, int successor, int leaving)
{
    int64_t followers = 0,
            least = setting_number(&model->nodes[successor]->settings, SETTING_MIN_REPLICAS, 0);
    for (int n = 0; n < (int)model->node_count; n++) {
        if (n == leaving || n == successor || plan_primary_of(model, n) != primary)
            continue;
        followers += model->nodes[n]->health <= MODEL_HIDDEN;
        if (!model_node_reads_now(model->nodes[n], model->nodes[successor]))
            plan_note(plan,
                "%s is %s, and may be unable to read data from %s: in that case it can't work as a "
                "replica, and could later be elected without keys, so upgrade or remove it soon",
                finding_node_name(model, n).text, model->nodes[n]->figures.version,
                model->nodes[successor]->figures.version);
    }
    if (followers < least)
        plan_note(plan,
            "warning: %s will refuse writes, because min-replicas-to-write is %lld there, and it "
            "will have %lld running replica%s",
            finding_node_name(model, successor).text, (long long)least, (long long)followers,
            followers == 1 ? "" : "s");
}

const char plan_failover_restart_risk[] = ". If it is restarted before a replica has taken over, "
                                          "its shard loses the keys that it hasn't saved";

/* The primaries that step_disk.c lets exit. */
static void plan_failover_note_full_disks(
    struct plan *plan, const struct model *model, int replica, int primary)
{
    for (int n = 0; n < (int)model->node_count; n++) {
        const struct model_node *node = model->nodes[n];
        if (node->slot_count > 0 && finding_has_figures(node) && !model_node_is_slotd(node) &&
            model_node_has_disk_error(node) &&
            (n == primary || recovery_is_last_copy(model, replica)))
            plan_note(plan,
                "warning: %s reports a disk error, so this failover can make it exit%s. To prevent "
                "that, first free some space on its disk",
                finding_node_name(model, n).text, plan_failover_restart_risk);
    }
}

/* Which writes the replica may lack although it is in sync; empty: none. */
static struct finding_text plan_failover_describe_gap(
    const struct model *model, int replica, int primary)
{
    struct finding_text text = { "" };
    struct format keys;
    int holder = model_find_other_holder(model, primary, replica);
    int64_t missing = model_missing_keys(model, model->nodes[replica]);
    if (missing > 0)
        text_print(text.text, sizeof text.text, "%s of %s will be lost",
            format_keys(&keys, missing), finding_node_name(model, primary).text);
    else if (holder != MODEL_NOBODY)
        text = recovery_describe_surplus(model, holder);
    else if (model_node_may_lack_writes(model->nodes[replica]))
        text = recovery_describe_skipped(model, replica);
    return text;
}

static void plan_failover_note_unloaded_rdb(struct plan *plan, int node)
{
    plan_note(plan,
        "first copy the RDB file of %s, if there is one: it may contain missing keys, and will be "
        "overwritten",
        plan->nodes[node].name);
}

/* Whether clients have written to a primary since it loaded its files. Redis and Valkey also count
 * the commands of an append-only file as changes. */
static bool plan_failover_has_new_writes(const struct model_node *primary)
{
    const struct model_figures *figures = &primary->figures;
    return !recovery_started_empty(primary) && figures->unsaved_changes > 0 &&
           (figures->aof == MODEL_AOF_OFF ||
               (model_node_is_slotd(primary) && figures->loaded_offset >= 0 &&
                   !heartbeat_may_explain(figures->offset - figures->loaded_offset)));
}

/* least: what the replica must have if it takes over without its primary. accepts_loss: a replica
 * that is down may have more, this one may evict keys or delete those of other shards, and an
 * election in another shard may lose keys. */
static bool plan_failover_make(const struct model *model, int node, enum plan_failover_mode mode,
    enum recovery_copy least, bool accepts_loss, struct plan *plan, struct error *error)
{
    char name[64];
    *plan = (struct plan){ .kind = PLAN_FAILOVER, .mode = mode, .seconds = -1 };
    int replica = node, primary;
    /* The node may have been a replica when the command was advised, or was last run. */
    if (!model->nodes[node]->replica && mode != PLAN_FAILOVER_PLAIN &&
        !model_node_is_lost(model->nodes[node]))
        return error_set(error,
            "%s is already a primary, and is running. To force a failover anyway, name the replica "
            "that should take over",
            model_node_name(model, node, name, sizeof name));
    if (!model->nodes[node]->replica) {
        replica = mode == PLAN_FAILOVER_PLAIN ? model_best_replica(model, model->nodes[node])
                                              : recovery_find(model, node, MODEL_NOBODY).replica;
        if (replica == MODEL_NOBODY) {
            return error_set(error, "primary %s has no reachable replica",
                model_node_name(model, node, name, sizeof name));
        }
    }
    primary = model_find_id(model, &model->nodes[replica]->primary);
    struct guard_request request = {
        mode == PLAN_FAILOVER_PLAIN ? GUARD_HAND_OVER : GUARD_TAKE_OVER, replica, primary,
        .copy = least, .accepts_loss = accepts_loss, .strays = accepts_loss ? INT64_MAX : 0
    };
    if (!plan_failover_check(model, &request, error))
        return false;
    int to = plan_add_node(plan, model, replica), from = plan_add_node(plan, model, primary);
    plan->nodes[to].slots_after = plan->nodes[from].slots_before;
    plan->nodes[from].slots_after = 0;
    plan_add_step(plan, PLAN_FAILOVER_STEP, to, from);
    plan_add_step(plan, PLAN_AGREE, PLAN_NO_NODE, PLAN_NO_NODE);
    plan_add_members(plan, model, false); /* all must agree at the end */
    struct finding_text risk = plan_failover_json_risk(model, replica, primary);
    if (risk.text[0] == '\0')
        risk = plan_failover_describe_gap(model, replica, primary);
    bool deletes_strays = model_node_deletes_strays_if_promoted(model->nodes[replica]);
    if (mode == PLAN_FAILOVER_PLAIN) {
        plan->accepts_loss = plan->steps[0].accepts_loss =
            !guard_check_skipped(model, replica, NULL);
        if (plan->accepts_loss)
            plan_add_loss(plan, "Writes that the new primary lacks will be lost.");
        plan_note(plan,
            "clients of %s are paused briefly until the replica has all writes, and are then "
            "redirected%s%s",
            plan->nodes[from].name, risk.text[0] != '\0' || !deletes_strays ? "; " : "",
            risk.text[0] != '\0' || deletes_strays ? risk.text : "nothing is lost");
        plan_failover_note_login(plan, model, replica, primary);
        if (guard_saves_successor(model, replica))
            plan_note(plan, "%s first runs BGSAVE, which delays the failover by up to 10 seconds",
                plan->nodes[to].name);
        if (!recovery_notices_empty_primary(model->nodes[primary]))
            plan_risks_note_unsaved(plan, model, replica, primary);
        if (model->nodes[replica]->figures.rewrite_pending)
            plan_note(plan,
                "warning: %s is rewriting its append-only file. If that rewrite follows a full "
                "sync, a crash before it ends could lose the shard's keys, so it is safer to wait",
                plan->nodes[to].name);
    } else {
        struct recovery recovery = recovery_find(model, primary, replica);
        struct error first;
        bool endangers = majority_endangers_others(model, primary, NULL, &first);
        plan_failover_add_losses(plan, &recovery);
        if (mode == PLAN_FAILOVER_FORCE && !recovery.can_be_elected &&
            (recovery.has_votes || model->nodes[primary]->slot_count == 0))
            plan_note(plan,
                "warning: %s may be unable to win an election. In that case, only --takeover can "
                "promote it",
                plan->nodes[to].name);
        if (endangers) {
            plan_add_loss(plan, "Another shard may lose keys.");
            plan_note(plan, "it is safer to %s", first.text);
        }
        struct finding_text unchecked = majority_describe_unchecked(model, primary);
        if (!endangers && unchecked.text[0] != '\0')
            plan_note(plan, "warning: %s", unchecked.text);
        int rival = majority_find_cut_off_replica(model, primary);
        if (rival != MODEL_NOBODY) {
            plan_add_loss(
                plan, "Another replica may have been elected, and would lose its writes.");
            plan_note(plan, "warning: %s", majority_describe_rival(model, rival).text);
        }
        struct successor successor = successor_find(model, primary);
        bool is_unaccepted = successor.kind == SUCCESSOR_UNACCEPTED;
        if (is_unaccepted) {
            plan_add_loss(plan, "Another replica has taken over, and will lose its writes.");
            plan_note(plan, "warning: all writes to %s since it has taken over will be lost",
                finding_node_name(model, successor.node).text);
        }
        if (recovery_find_unreadable(model, replica) != MODEL_NOBODY)
            plan_note(plan,
                "warning: the key counts of %s and %s can't be compared, so any keys that the "
                "replica has missed are lost as well",
                plan->nodes[to].name, plan->nodes[from].name);
        plan->steps[0].copy = (int)recovery.copy;
        bool is_replaced = recovery_has_missed_failover(model, model->nodes[replica]);
        if (is_replaced) {
            plan_add_loss(plan, "All writes since the last failover will be lost.");
            plan_note(plan, "%s has already been replaced, and all writes since then are lost",
                plan->nodes[from].name);
        }
        int missed = old_views_find_missed(model);
        if (missed != MODEL_NOBODY) {
            plan_add_loss(plan, "The takeover may be undone, or may delete another shard's keys.");
            plan_note(plan,
                "warning: %s. A primary that returns may undo this takeover, or lose slots and "
                "their keys because of it, so first copy the files of all nodes",
                old_views_describe(model, missed).text);
        }
        plan->steps[0].accepts_loss =
            accepts_loss &&
            (missed != MODEL_NOBODY || endangers || is_replaced || rival != MODEL_NOBODY ||
                is_unaccepted || !guard_check_other_members(model, replica, primary, &first) ||
                recovery.lost_has_more || recovery.drops_keys || recovery.strays > 0);
        plan->accepts_loss =
            plan->steps[0].accepts_loss || (accepts_loss && recovery.needs_consent);
        plan->steps[0].strays = recovery.strays;
        plan->steps[0].peer_has_new_writes =
            recovery.undoes_writes && plan_failover_has_new_writes(model->nodes[primary]);
        plan->steps[0].peer_keys_max =
            plan_failover_limit_keys(model->nodes[primary], model->nodes[replica], &recovery);
        plan->steps[0].node_keys = model->nodes[replica]->figures.keys;
        plan->steps[0].peer_lost = !model_node_responds(model->nodes[primary]);
        plan->steps[0].peer_empty =
            !plan->steps[0].peer_lost && model->nodes[primary]->figures.keys == 0;
        if (plan->steps[0].peer_empty && accepts_loss && recovery_is_last_copy(model, replica)) {
            plan->steps[0].peer_empty = false;
            plan_note(plan,
                "with --accept-loss, any keys that %s receives before the takeover will be deleted",
                plan->nodes[from].name);
        }
        if (recovery_is_last_copy(model, replica) &&
            recovery_may_have_unloaded_rdb(model->nodes[primary]))
            plan_failover_note_unloaded_rdb(plan, from);
        if (recovery_may_have_newer_rdb(model->nodes[replica]))
            plan_failover_note_unloaded_rdb(plan, to);
        if (recovery.other_count > 0)
            plan_note(plan, "first %s",
                recovery_backup_describe(model, recovery.others, recovery.other_count).text);
        if (!recovery.is_harmless && model_node_is_lost(model->nodes[primary]))
            plan_note(plan, "%s", recovery_describe_alternative(model, primary, &recovery).text);
        plan_note(plan, "%s%s", recovery_describe_loss(model, primary, &recovery).text,
            mode == PLAN_FAILOVER_TAKEOVER
                ? "; the other primaries don't vote, so two nodes may claim the slots for a while"
                : "");
        if (model_node_has_disk_error(model->nodes[replica]))
            plan_note(plan, "%s can't save its data: fix that before you restart it",
                plan->nodes[to].name);
        if (recovery.strays > 0)
            plan_note(plan, "%s", recovery_describe_strays(model, &recovery).text);
        struct finding_text advice = capacity_advise_on_promotion(model, replica);
        if (advice.text[0] != '\0')
            plan_note(plan, "%s", advice.text);
        else if (!model_node_is_lost(model->nodes[primary]) && !is_replaced &&
                 model->nodes[replica]->figures.link_up && !recovery_risks_sync(model, replica) &&
                 !recovery_has_orphaned_keys(model, replica) && risk.text[0] == '\0' &&
                 !model_node_has_disk_error(model->nodes[replica]))
            plan_note(plan, "%s is reachable: without --%s nothing would be lost",
                plan->nodes[from].name, mode == PLAN_FAILOVER_TAKEOVER ? "takeover" : "force");
    }
    if (mode == PLAN_FAILOVER_PLAIN
            ? plan_failover_json_risk(model, replica, primary).text[0] != '\0'
            : replica_json_of(model, model->nodes[replica]) != REPLICA_JSON_SAME)
        plan_add_loss(plan, "JSON documents may be lost.");
    if (deletes_strays && plan->steps[0].strays == 0)
        plan_note(plan,
            "Valkey would delete keys in the slots of other shards, so slotctl counts these first, "
            "and stops if it finds any");
    struct finding_text lack = capacity_describe(model, replica, primary);
    if (lack.text[0] != '\0')
        plan_note(plan, "%s", lack.text);
    plan_failover_note_followers(plan, model, primary, replica, MODEL_NOBODY);
    plan_failover_note_full_disks(plan, model, replica, primary);
    return true;
}

bool plan_failover(const struct model *model, int node, enum plan_failover_mode mode,
    struct plan *plan, struct error *error)
{
    return plan_failover_make(model, node, mode, RECOVERY_OLD_COPY, false, plan, error);
}

bool plan_failover_lossy(const struct model *model, int node, enum plan_failover_mode mode,
    enum recovery_copy least, struct plan *plan, struct error *error)
{
    return plan_failover_make(model, node, mode, least, true, plan, error);
}

/* Advice that doesn't fit is left out as a whole. Returns false. */
static bool plan_failover_ask_consent(struct error *error, const char *loss, const char *advice)
{
    static const char option[] = ". To proceed anyway, add --accept-loss";
    bool fits = strlen(loss) + strlen(": ") + strlen(advice) + sizeof option <= sizeof error->text;
    return error_set(error, "%s: %s%s", loss, fits ? advice : "see slotctl check first", option);
}

bool plan_failover_check_consent(
    const struct model *model, const struct plan *plan, struct error *error)
{
    if (plan->mode == PLAN_FAILOVER_PLAIN || plan->accepts_loss)
        return true;
    int replica = model_find_id(model, &plan->nodes[plan->steps[0].node].id),
        primary = plan_primary_of(model, replica);
    struct recovery recovery = recovery_find(model, primary, replica);
    return !recovery.needs_consent ||
           plan_failover_ask_consent(error, recovery_describe_loss(model, primary, &recovery).text,
               model_node_is_lost(model->nodes[primary]) &&
                       !finding_has_figures(model->nodes[primary])
                   ? recovery_describe_alternative(model, primary, &recovery).text
               : recovery_risks_sync(model, replica)
                   ? "see slotctl check first, because waiting may lose the replica's keys instead"
               : recovery_has_orphaned_keys(model, replica)
                   ? "a full sync will replace the replica's keys. If the primary may have lost "
                     "data, first run SAVE on the replica and copy its RDB file"
                   : "it is safer to let the replica synchronize first");
}

/* --- texts --- */

static const char *const plan_failover_mode_texts[] = {
    [PLAN_FAILOVER_PLAIN] = "",
    [PLAN_FAILOVER_FORCE] = ", without waiting for the primary",
    [PLAN_FAILOVER_TAKEOVER] = ", without a vote",
};

static void plan_failover_write_summary(const struct plan *plan, struct buffer *out)
{
    plan_write_step(plan, 0, out);
    buffer_append_text(out, plan_failover_mode_texts[plan->mode]);
}

static void plan_failover_write_command(const struct plan *plan, struct buffer *out)
{
    static const char *const options[] = { "", " --force", " --takeover" };
    buffer_printf(out, "failover %s%s%s", plan->nodes[plan->steps[0].node].id.text,
        options[plan->mode], plan->accepts_loss ? " --accept-loss" : "");
}

const struct plan_texts plan_failover_texts = { "failover", plan_failover_write_summary,
    plan_failover_write_command };
