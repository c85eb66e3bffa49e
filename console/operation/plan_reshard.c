/* Plans which slots move to one primary, and from which sources. Where only their number is given,
 * each source gives slots in proportion to how many it has. Open slots whose move to the target was
 * interrupted are then added. */
#include "common/memory.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_failover.h"
#include "console/operation/plan_risks.h"
#include "console/operation/plan_text.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct reshard {
    const struct model *model;
    const struct plan_reshard_request *request;
    int to;
    bool *is_source; /* by node of the model */
    /* The slots that move: not open before; open, on their way to the target; open, but their own
     * target is gone, so that they are rolled back first; open, on their way to another primary,
     * where they arrive first. */
    struct slot_set chosen, resumed, stranded, detoured;
};

static bool plan_reshard_check_node(
    const struct model *model, int index, const char *role, struct error *error)
{
    char name[64];
    if (index == MODEL_NOBODY || !node_id_is_set(&model->nodes[index]->id))
        return error_set(error, "the primary of the %s is not known", role);
    model_node_name(model, index, name, sizeof name);
    if (model_node_is_lost(model->nodes[index])) {
        return error_set(error,
            "the %s %s %s; if another node has taken over from it, specify that node", role, name,
            finding_node_state(model->nodes[index]).text);
    }
    return true;
}

static bool plan_reshard_choose_sources(struct reshard *reshard, struct error *error)
{
    const struct model *model = reshard->model;
    const struct plan_reshard_request *request = reshard->request;
    for (size_t i = 0; i < request->from_count; i++) {
        int source = plan_primary_of(model, request->from[i]);
        if (!plan_reshard_check_node(model, source, "source", error))
            return false;
        if (source == reshard->to)
            return error_set(error, "source and target are the same node");
        reshard->is_source[source] = true;
    }
    for (size_t i = 0; request->from_count == 0 && i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        reshard->is_source[i] = (int)i != reshard->to && !node->replica && node->slot_count > 0 &&
                                !model_node_is_lost(node);
    }
    return true;
}

/* --- open slots --- */

static bool plan_reshard_check_slot(const struct reshard *reshard, unsigned s, struct error *error)
{
    const struct model *model = reshard->model;
    const struct model_slot *slot = &model->slots[s];
    int target = open_slots_target(model, s), successor = open_slots_successor(model, s);
    char name[64];
    if (slot->owner == MODEL_NOBODY)
        return error_set(error, "slot %u has no owner; slotctl check shows how to repair this", s);
    if (model_node_is_lost(model->nodes[slot->owner])) {
        return error_set(error, "slot %u belongs to %s, which doesn't answer", s,
            model_node_name(model, slot->owner, name, sizeof name));
    }
    if (open_slots_is_leftover(model, s)) {
        return error_set(error,
            "%s has a copy of slot %u that may be outdated; slotctl check shows how to merge or "
            "discard it",
            model_node_name(model, slot->importing_at, name, sizeof name), s);
    }
    if (target == MODEL_NOBODY && successor != MODEL_NOBODY) {
        return error_set(error,
            "slot %u was being moved to a node that is down, whose replica %s may have some of its "
            "keys: %s",
            s, model_node_name(model, successor, name, sizeof name),
            plan_failover_advice(model, successor).text);
    }
    int lost = open_slots_lost_target(model, s);
    return lost == MODEL_NOBODY || reshard->request->accepts_loss ||
           open_slots_fail_lost_target(model, lost, error);
}

/* The node from which the slot's keys come. An interrupted move may have made the target the owner
 * already; then it is the node that still has keys. */
static int plan_reshard_source_of(const struct model *model, int to, unsigned s)
{
    const struct model_slot *slot = &model->slots[s];
    if (slot->owner != to || slot->source == MODEL_NOBODY)
        return slot->owner;
    return plan_primary_of(model, slot->source);
}

/* Slots outside the ranges may belong to a running move, and --replace must not affect them. */
static void plan_reshard_choose_resumed(struct reshard *reshard)
{
    const struct plan_reshard_request *request = reshard->request;
    struct error ignored;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        if (request->ranges != NULL && !slot_set_has(request->ranges, s))
            continue;
        int source = plan_reshard_source_of(reshard->model, reshard->to, s);
        if (open_slots_target(reshard->model, s) == reshard->to && source != MODEL_NOBODY &&
            source != reshard->to && plan_reshard_check_slot(reshard, s, &ignored))
            slot_set_add(&reshard->resumed, s);
    }
}

/* --- choosing --- */

static bool plan_reshard_choose_ranges(struct reshard *reshard, struct error *error)
{
    bool any_source = reshard->request->from_count == 0;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        int owner = reshard->model->slots[s].owner;
        if (!slot_set_has(reshard->request->ranges, s) || slot_set_has(&reshard->resumed, s))
            continue;
        bool has_arrived = owner == reshard->to && !open_slots_has(reshard->model, s);
        if (has_arrived && reshard->model->slots[s].denied)
            return error_set(error,
                "the target no longer claims slot %u, so its keys may be lost; slotctl check "
                "shows how to repair this",
                s);
        if (has_arrived)
            continue;
        if (!plan_reshard_check_slot(reshard, s, error))
            return false;
        if (owner != reshard->to && !any_source && !reshard->is_source[owner]) {
            char name[64];
            return error_set(error, "slot %u belongs to %s, which is not listed in --from", s,
                model_node_name(reshard->model, owner, name, sizeof name));
        }
        int target = open_slots_target(reshard->model, s);
        if (open_slots_has(reshard->model, s) && target != reshard->to)
            slot_set_add(target == MODEL_NOBODY ? &reshard->stranded : &reshard->detoured, s);
        else if (owner != reshard->to)
            slot_set_add(&reshard->chosen, s);
    }
    return true;
}

/* Chooses up to `wanted` slots of a source, but no open ones. Returns how many it found. */
static unsigned plan_reshard_take_slots(struct reshard *reshard, int source, unsigned wanted)
{
    unsigned taken = 0;
    for (unsigned s = 0; s < SLOT_COUNT && taken < wanted; s++) {
        if (reshard->model->slots[s].owner == source && !open_slots_has(reshard->model, s) &&
            !slot_set_has(&reshard->chosen, s)) {
            slot_set_add(&reshard->chosen, s);
            taken++;
        }
    }
    return taken;
}

static bool plan_reshard_choose_count(struct reshard *reshard, struct error *error)
{
    const struct model *model = reshard->model;
    unsigned wanted = reshard->request->slots, available = 0, taken = 0;
    for (size_t i = 0; i < model->node_count; i++)
        available += reshard->is_source[i] ? model->nodes[i]->slot_count : 0;
    if (wanted > available)
        return error_set(
            error, "the sources have %u slots, but %u were requested", available, wanted);
    for (size_t i = 0; i < model->node_count; i++) {
        if (reshard->is_source[i]) {
            unsigned share = (unsigned)((uint64_t)wanted * model->nodes[i]->slot_count / available);
            taken += plan_reshard_take_slots(reshard, (int)i, share);
        }
    }
    for (size_t i = 0; taken < wanted && i < model->node_count; i++)
        if (reshard->is_source[i]) /* the remainder of the divisions */
            taken += plan_reshard_take_slots(reshard, (int)i, wanted - taken);
    return taken == wanted ||
           error_set(error,
               "only %u slots of the sources can be moved; the others are open, because they are "
               "being moved or their move was interrupted (see slotctl check)",
               taken);
}

/* --- the plan --- */

/* Open slots whose target is gone are rolled back to their owner before they move. */
static void plan_reshard_add_rollbacks(struct reshard *reshard, struct plan *plan)
{
    const struct model *model = reshard->model;
    char name[64];
    for (int owner = 0; owner < (int)model->node_count; owner++) {
        struct slot_set slots = {};
        unsigned first = 0, last;
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (slot_set_has(&reshard->stranded, s) && model->slots[s].owner == owner)
                slot_set_add(&slots, s);
        if (!slot_set_next_range(&slots, &first, &last))
            continue;
        int node = plan_add_node(plan, model, owner);
        plan_add_step(plan, PLAN_ROLL_BACK, node, PLAN_NO_NODE)->slots =
            memory_copy(&slots, sizeof slots);
        int lost = model->slots[first].migrating_to;
        if (lost != MODEL_NOBODY && model_node_is_lost(model->nodes[lost])) {
            plan_note(plan,
                "slots were being moved to %s, which is down: keys that had moved or were created "
                "there are lost unless you recover them from its files",
                model_node_name(model, lost, name, sizeof name));
        }
    }
}

/* An interrupted move may have made the target the owner of some slots already. These don't change
 * the number of slots of either node. */
static struct plan_step *plan_reshard_add_move(
    const struct model *model, int to, int from, const struct slot_set *slots, struct plan *plan)
{
    struct slot_set arrived = *slots;
    slot_set_intersect(&arrived, &model->nodes[to]->slots);
    int target = plan_add_node(plan, model, to), source = plan_add_node(plan, model, from);
    plan->nodes[target].slots_after -= slot_set_count(&arrived);
    plan->nodes[source].slots_after += slot_set_count(&arrived);
    return plan_add_move(plan, model, to, from, slots);
}

static void plan_reshard_add_moves(
    const struct model *model, int to, const struct slot_set *set, bool resumed, struct plan *plan)
{
    for (int source = 0; source < (int)model->node_count; source++) {
        struct slot_set slots = {};
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (slot_set_has(set, s) && plan_reshard_source_of(model, to, s) == source &&
                source != to)
                slot_set_add(&slots, s);
        if (!slot_set_is_empty(&slots))
            plan_reshard_add_move(model, to, source, &slots, plan)->resumed = resumed;
    }
}

/* Open slots on their way to another primary have keys at both ends. Clients find all of them only
 * while the move is in progress, so it is finished before the slots move from there. */
static void plan_reshard_add_detours(struct reshard *reshard, struct plan *plan)
{
    const struct model *model = reshard->model;
    for (int target = 0; target < (int)model->node_count; target++) {
        struct slot_set slots = {};
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (slot_set_has(&reshard->detoured, s) && open_slots_target(model, s) == target)
                slot_set_add(&slots, s);
        if (!slot_set_is_empty(&slots)) {
            plan_reshard_add_moves(model, target, &slots, true, plan);
            plan_add_move(plan, model, reshard->to, target, &slots);
        }
    }
}

/* Fails if all slots of the target are open and have to reach another node before they can return.
 * The target would become a replica in between. Giving it other slots first isn't safe, because that
 * could empty the importing node. */
static bool plan_reshard_check_detours(const struct reshard *reshard, struct error *error)
{
    const struct model_node *to = reshard->model->nodes[reshard->to];
    return to->slot_count == 0 || !slot_set_is_subset(&to->slots, &reshard->detoured) ||
           strcmp(to->settings.values[SETTING_REPLICA_MIGRATION], "no") == 0 ||
           error_set(error,
               "%s is migrating its last slots, and would become a replica before any could be "
               "moved back. To prevent that, run slotctl config set "
               "cluster-allow-replica-migration no, and then try again",
               finding_node_name(reshard->model, reshard->to).text);
}

static void plan_reshard_note_lost_keys(struct plan *plan, const struct model *model)
{
    struct slot_set slots;
    plan_moved_slots(plan, &slots);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (!open_slots_may_have_lost_keys(model, s))
            slot_set_remove(&slots, s);
    if (slot_set_is_empty(&slots))
        return;
    plan->may_have_lost_keys = true;
    plan_note(plan,
        "warning: keys of %s may be lost. If the target took over during the move, it may have "
        "deleted the keys that had arrived. If its former primary is still down, copy that node's "
        "files before you start it",
        format_slots(&slots).text);
}

static bool plan_reshard_choose(struct reshard *reshard, struct error *error)
{
    const struct plan_reshard_request *request = reshard->request;
    if (request->ranges == NULL && request->slots == 0)
        return error_set(error, "no slots were specified: give a number of slots, or ranges");
    plan_reshard_choose_resumed(reshard);
    if (!plan_reshard_choose_sources(reshard, error))
        return false;
    return request->ranges != NULL ? plan_reshard_choose_ranges(reshard, error)
                                   : plan_reshard_choose_count(reshard, error);
}

bool plan_reshard(const struct model *model, const struct plan_reshard_request *request,
    struct plan *plan, struct error *error)
{
    *plan = (struct plan){ .kind = PLAN_RESHARD, .replace = request->replace, .seconds = -1 };
    struct reshard reshard = { .model = model, .request = request };
    reshard.to = plan_primary_of(model, request->to);
    if (!plan_reshard_check_node(model, reshard.to, "target", error))
        return false;
    reshard.is_source = memory_alloc_zeroed(model->node_count, sizeof *reshard.is_source);
    bool chosen = plan_reshard_choose(&reshard, error);
    free(reshard.is_source);
    if (!chosen || !plan_reshard_check_detours(&reshard, error))
        return false;
    plan_reshard_add_rollbacks(&reshard, plan);
    plan_reshard_add_moves(model, reshard.to, &reshard.stranded, true, plan);
    plan_reshard_add_detours(&reshard, plan);
    plan_reshard_add_moves(model, reshard.to, &reshard.resumed, true, plan);
    plan_reshard_add_moves(model, reshard.to, &reshard.chosen, false, plan);
    if (plan->step_count == 0)
        plan_add_node(plan, model, reshard.to);
    plan_reshard_note_lost_keys(plan, model);
    plan_finish_moves(plan, model);
    return plan_risks_check_moves(plan, model, error);
}

/* --- texts --- */

static void plan_reshard_write_summary(const struct plan *plan, struct buffer *out)
{
    unsigned count = 0, sources = 0;
    int64_t keys = 0, bytes = 0;
    if (plan->step_count == 0) {
        buffer_append_text(out, "nothing to do: ");
        plan_text_write_node(plan, 0, out);
        buffer_append_text(out, " already has these slots");
        return;
    }
    int to = plan->steps[plan->step_count - 1].node;
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->kind != PLAN_MOVE || step->node != to)
            continue;
        count += slot_set_count(step->slots);
        keys = keys < 0 || step->keys < 0 ? -1 : keys + step->keys;
        bytes = bytes < 0 || step->bytes < 0 ? -1 : bytes + step->bytes;
    }
    if (count == 0) {
        plan_write_step(plan, 0, out);
        return;
    }
    buffer_printf(out, "move %u slot%s", count, count == 1 ? "" : "s");
    plan_text_write_keys(keys, bytes, out);
    buffer_append_text(out, " from ");
    for (int source = 0; source < (int)plan->node_count; source++) {
        bool gives = false;
        for (const struct plan_step *step = plan->steps; step < plan->steps + plan->step_count;
            step++)
            gives |= step->kind == PLAN_MOVE && step->node == to && step->peer == source;
        if (gives) {
            buffer_append_text(out, sources++ > 0 ? ", " : "");
            plan_text_write_node(plan, source, out);
        }
    }
    buffer_append_text(out, " to ");
    plan_text_write_node(plan, to, out);
}

static void plan_reshard_write_command(const struct plan *plan, struct buffer *out)
{
    struct slot_set all = {};
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].slots != NULL)
            slot_set_add_all(&all, plan->steps[i].slots);
    int to = plan->step_count > 0 ? plan->steps[plan->step_count - 1].node : 0;
    buffer_printf(out, "reshard --to %s --range ", plan->nodes[to].id.text);
    format_ranges(&all, 0, out);
    buffer_append_text(out, plan->replace ? " --replace" : "");
    buffer_append_text(out, plan->eviction == PLAN_EVICTION_ACCEPTED ? " --accept-loss" : "");
}

const struct plan_texts plan_reshard_texts = { "reshard", plan_reshard_write_summary,
    plan_reshard_write_command };
