/* Plans the repair of a finding. What could lose keys is planned only for slots for which the user
 * has accepted that. */
#include "console/operation/plan_repair.h"
#include "console/model/findings.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_text.h"
#include <stdio.h>
#include <string.h>

bool plan_repair_has_all(const struct repair *repair, const struct slot_set *set)
{
    const struct slot_set *slots = repair->finding->slots;
    return set != NULL && slots != NULL && slot_set_is_subset(slots, set);
}

bool plan_repair_accepts_all(const struct repair *repair)
{
    return plan_repair_has_all(repair, repair->accepted.slots);
}

bool plan_repair_may_lose(const struct repair *repair, const char *why)
{
    repair->plan->loses_keys = plan_repair_accepts_all(repair);
    return repair->plan->loses_keys || error_set(repair->error, "%s", why);
}

/* A node may evict keys of any slot, not only of those that move. */
bool plan_repair_accepts_eviction(const struct repair *repair)
{
    return repair->accepted.evictions ||
           (repair->accepted.slots != NULL && slot_set_count(repair->accepted.slots) == SLOT_COUNT);
}

static struct slot_set plan_repair_moved_slots(const struct plan *plan)
{
    struct slot_set slots = {};
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == PLAN_MOVE)
            slot_set_add_all(&slots, plan->steps[i].slots);
    return slots;
}

void plan_repair_advise_on_eviction(const struct plan *plan, struct error *why)
{
    enum { LIST_MAX = 150 }; /* a list that is cut off would name other slots */
    struct error reason = *why;
    struct slot_set slots = plan_repair_moved_slots(plan);
    struct buffer accepted = {};
    if (plan->replace) {
        buffer_append_char(&accepted, ',');
        format_ranges(&slots, 0, &accepted);
    }
    buffer_terminate(&accepted);
    error_set(why, "%.250s. Raise its maxmemory, or run slotctl fix %s --accept-loss evictions%s",
        reason.text, plan->finding, accepted.len > LIST_MAX ? ",SLOTS" : accepted.data);
    buffer_free(&accepted);
}

/* Whether the plan's moves evict no keys, or the user accepts that. */
static bool plan_repair_check_eviction(const struct repair *repair)
{
    struct plan *plan = repair->plan;
    struct error why;
    bool accepted = plan_repair_accepts_eviction(repair);
    plan->eviction = accepted ? PLAN_EVICTION_ACCEPTED : PLAN_EVICTION_REFUSED;
    if (!plan_would_evict(plan, repair->model, &why))
        return true;
    plan_note_memory(plan, repair->model);
    plan->loses_keys = true;
    plan_repair_advise_on_eviction(plan, &why);
    return accepted || error_set(repair->error, "%s", why.text);
}

/* By enum finding_repair. */
static const struct {
    bool (*make)(const struct repair *repair);
    bool needs_keys; /* see plan_repair_needs_keys */
    bool agrees;     /* the cluster changes, so all nodes must agree at the end */
    bool by_slot;    /* it can be applied to some of the finding's slots */
} plan_repairs[] = {
    [REPAIR_FINISH_MOVE] = { plan_repair_finish_move, true, true, true },
    [REPAIR_ASSIGN_SLOTS] = { plan_repair_assign, true, true },
    [REPAIR_MOVE_KEYS] = { plan_repair_move_keys, true, true, true },
    [REPAIR_REVEAL_KEYS] = { plan_repair_reveal_keys, true, false },
    [REPAIR_SECOND_OWNER] = { plan_repair_second_owner, true, false },
    [REPAIR_FAILOVER] = { plan_repair_failover, true, true },
    [REPAIR_EPOCH] = { plan_repair_epoch, false, true },
    [REPAIR_MEET] = { plan_repair_meet, false, true },
    [REPAIR_UNPAUSE] = { plan_repair_unpause, false, false },
    [REPAIR_KILL] = { plan_repair_kill, false, false },
    [REPAIR_SAVE] = { plan_repair_save, false, false },
    [REPAIR_MAXMEMORY] = { plan_repair_maxmemory, false, false },
    [REPAIR_MAXCLIENTS] = { plan_repair_maxclients, false, false },
    [REPAIR_CLIENT_BUFFERS] = { plan_repair_client_buffers, false, false },
    [REPAIR_MIN_REPLICAS] = { plan_repair_min_replicas, false, false },
    [REPAIR_SETTING] = { plan_repair_setting, false, false },
    [REPAIR_TIMEOUT] = { plan_repair_timeout, false, false },
    [REPAIR_BACKLOG] = { plan_repair_backlog, false, false },
    [REPAIR_REPLICA] = { plan_repair_replica, false, true },
    [REPAIR_COPY] = { plan_repair_copy, false, true },
    [REPAIR_LOGIN] = { plan_repair_login, false, false },
    [REPAIR_LOAD] = { plan_repair_load, false, false },
    [REPAIR_HOT_SLOT] = { plan_repair_hot_slot, false, false },
};

bool plan_repair_needs_keys(const struct finding *finding)
{
    return plan_repairs[finding->repair].needs_keys;
}

static bool plan_repair_make(const struct repair *repair)
{
    const struct finding *finding = repair->finding;
    struct plan *plan = repair->plan;
    *plan = (struct plan){ .kind = PLAN_REPAIR, .seconds = -1 };
    if (finding->repair == REPAIR_NONE)
        return error_set(repair->error, "%s",
            finding->advice[0] != '\0' ? finding->advice : "slotctl has no repair for this");
    bool made = plan_repairs[finding->repair].make(repair); /* may replace the whole plan */
    snprintf(plan->finding, sizeof plan->finding, "%s", finding->row->name);
    bool agrees = made && plan->kind == PLAN_REPAIR && plan_repairs[finding->repair].agrees;
    if (agrees)
        plan->replace = plan_repair_accepts_all(repair);
    if (!made || !plan_repair_check_eviction(repair)) {
        plan_free(plan);
        return false;
    }
    if (agrees) {
        plan_add_step(plan, PLAN_AGREE, PLAN_NO_NODE, PLAN_NO_NODE);
        plan_add_members(plan, repair->model, false); /* all must agree at the end */
    }
    return true;
}

static const struct plan_loss plan_repair_no_loss = {};

/* Keeps only the slots that the user has named, if there are any. */
static void plan_repair_narrow(struct slot_set *slots, const struct slot_set *named)
{
    if (named != NULL && slot_set_overlaps(slots, named))
        slot_set_intersect(slots, named);
}

bool plan_repair(const struct model *model, const struct finding *finding,
    const struct plan_loss *accepted, struct plan *plan, struct error *error)
{
    struct repair repair = { model, finding, accepted != NULL ? *accepted : plan_repair_no_loss,
        false, plan, error };
    struct finding part = *finding;
    struct slot_set slots;
    if (plan_repairs[finding->repair].by_slot) {
        slots = *finding->slots;
        plan_repair_narrow(&slots, repair.accepted.merged);
        plan_repair_narrow(&slots, repair.accepted.slots);
        part.slots = &slots;
        repair.finding = &part;
        repair.is_partial = !slot_set_is_subset(finding->slots, &slots);
    }
    if (!plan_repair_make(&repair))
        return false;
    if (repair.is_partial)
        plan_note(plan,
            "this plan covers only the specified slots; the others must be repaired separately");
    return true;
}

bool plan_repair_is_possible(const struct model *model, const struct finding *finding,
    const struct plan_loss *accepted, struct error *error)
{
    struct plan plan;
    struct repair repair = { model, finding, accepted != NULL ? *accepted : plan_repair_no_loss,
        true, &plan, error };
    if (!plan_repair_make(&repair))
        return false;
    plan_free(&plan);
    return true;
}

/* --- texts --- */

static unsigned plan_repair_count_slots(const struct plan_step *step)
{
    return step->slots != NULL ? slot_set_count(step->slots) : 0;
}

/* Names the step with the most slots. */
static void plan_repair_write_summary(const struct plan *plan, struct buffer *out)
{
    size_t most = plan->step_count > 1 && plan->steps[0].kind == PLAN_SAVE, more = 0;
    if (plan_find_step(plan, PLAN_RESET) != NULL) { /* see plan_repair_copy */
        const struct plan_step *meet = plan_find_step(plan, PLAN_MEET);
        plan_text_write_node(plan, meet->node, out);
        buffer_append_text(out, " copies all data of ");
        plan_text_write_node(plan, meet->peer, out);
        buffer_append_text(out, " again");
        return;
    }
    for (size_t i = 0; i < plan->step_count; i++)
        more += plan->steps[i].kind != PLAN_AGREE && plan->steps[i].kind != PLAN_SYNC &&
                plan->steps[i].kind != PLAN_ALLOW_ELECTION;
    for (size_t i = 1; i < plan->step_count; i++)
        if (plan_repair_count_slots(&plan->steps[i]) > plan_repair_count_slots(&plan->steps[most]))
            most = i;
    plan_write_step(plan, most, out);
    if (more > 1)
        buffer_printf(out, ", and %zu more step%s", more - 1, more == 2 ? "" : "s");
}

/* Repeats what the user has accepted for the plan's moves, and no more. */
static void plan_repair_write_loss(const struct plan *plan, struct buffer *out)
{
    struct slot_set slots = plan_repair_moved_slots(plan);
    bool may_evict = plan->eviction == PLAN_EVICTION_ACCEPTED;
    if (slot_set_is_empty(&slots) || !(may_evict || plan->replace))
        return;
    buffer_printf(out, " --accept-loss %s",
        !may_evict      ? ""
        : plan->replace ? "evictions,"
                        : "evictions");
    if (plan->replace)
        format_ranges(&slots, 0, out);
    if (may_evict) { /* a later finding of the same kind may have another target */
        buffer_append_text(out, " --range ");
        format_ranges(&slots, 0, out);
    }
}

static void plan_repair_write_command(const struct plan *plan, struct buffer *out)
{
    bool gives_up = plan->step_count > 0 && plan->steps[0].kind == PLAN_GIVE_UP;
    bool is_elsewhere = strcmp(plan->finding, "keys-elsewhere") == 0;
    /* A move of such keys that fails may leave their slots open or closed. */
    bool moves_keys =
        gives_up || is_elsewhere || (plan->step_count > 0 && plan->steps[0].left_behind);
    buffer_printf(
        out, "fix %s%s", plan->finding, moves_keys && !is_elsewhere ? " keys-elsewhere" : "");
    if (plan->hides_keys)
        buffer_append_text(out, " keys-hidden");
    if (moves_keys && strcmp(plan->finding, "slots-open") != 0)
        buffer_append_text(out, " slots-open");
    plan_repair_write_loss(plan, out);
    if (plan->merges || plan->hides_keys) {
        struct slot_set slots = plan_named_slots(plan);
        buffer_append_text(out, " --merge ");
        format_ranges(&slots, 0, out);
    }
}

const struct plan_texts plan_repair_texts = { "repair", plan_repair_write_summary,
    plan_repair_write_command };
