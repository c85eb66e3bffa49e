/* Repairs that move keys to the owner of their slots: keys of an interrupted move, keys that clients
 * can't reach, and keys of a second node that claims the slots. */
#include "common/memory.h"
#include "console/model/findings.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/operation/members.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_failover.h"
#include "console/operation/plan_repair.h"
#include "console/operation/plan_risks.h"
#include <stdlib.h>

/* --- open slots --- */

/* Moves keys of the slots to their owner. Slots don't move, so no node has more or fewer of them
 * afterwards. */
static struct plan_step *plan_repair_add_keys(
    const struct repair *repair, int owner, int from, const struct slot_set *slots)
{
    struct plan_step *step = plan_add_move(repair->plan, repair->model, owner, from, slots);
    struct plan_node *nodes = repair->plan->nodes;
    nodes[step->node].slots_after = nodes[step->node].slots_before;
    nodes[step->peer].slots_after = nodes[step->peer].slots_before;
    step->left_behind = true;
    repair->plan->hides_keys |= model_node_may_hide_keys(repair->model->nodes[from]);
    return step;
}

struct plan_step *plan_repair_add_give_up(
    const struct repair *repair, int from, int owner, const struct slot_set *slots)
{
    struct plan *plan = repair->plan;
    int node = plan_add_node(plan, repair->model, from);
    struct plan_step *step =
        plan_add_step(plan, PLAN_GIVE_UP, node, plan_add_node(plan, repair->model, owner));
    step->slots = memory_copy(slots, sizeof *slots);
    int64_t keys = model_node_count_strays(repair->model->nodes[from], step->slots);
    step->keys = keys > 0 ? keys : -1; /* a node whose cluster is down may not have been counted */
    step->bytes = -1;
    const struct model_node *holder = repair->model->nodes[from];
    if (model_node_may_hide_keys(holder) || model_node_deletes_strays(holder))
        plan_note(plan,
            "warning: once %s has released the slots, a restart or failover of that node can "
            "delete the keys that it still has in them. If the repair stops, for example because "
            "two nodes have different values for a key, finish it before you restart that node. To "
            "be safe, first run SAVE on it and copy its RDB file",
            finding_node_name(repair->model, from).text);
    return step;
}

/* Only slotd records where such keys have come from. */
static void plan_repair_note_origin(const struct repair *repair, int from)
{
    if (!repair->plan->merges && !model_node_is_slotd(repair->model->nodes[from]))
        plan_note(repair->plan,
            "if %s received these keys as a replica rather than in an interrupted move, they may "
            "be outdated, and moving them can bring back deleted keys",
            finding_node_name(repair->model, from).text);
}

/* Whether the node had keys in the finding's slots, which it doesn't own, when last counted. */
static bool plan_repair_has_keys(const struct repair *repair, int node)
{
    const struct model *model = repair->model;
    const struct slot_set *slots = repair->finding->slots;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (slot_set_has(slots, s) && open_slots_has(model, s) && model->open_keys[s] > 0)
            return true;
    return model->nodes[node]->strays_unknown ||
           model_node_count_strays(model->nodes[node], slots) > 0;
}

static bool plan_repair_check_receiver(const struct repair *repair, int node, int from)
{
    return (!plan_repair_has_keys(repair, from) ||
               plan_risks_check_payloads(repair->model, node, from, repair->error)) &&
           plan_risks_check_leftovers(repair->model, node,
               repair->plan->merges ? repair->accepted.merged : NULL, repair->error);
}

/* If Redis has missed a failover of the owner, it refuses MIGRATE until it knows the new owner of
 * all the slots that it is importing. Telling it closes them, and a restart can delete the keys of
 * closed slots. So that is done only if the keys can then move. */
static bool plan_repair_announce_owner(const struct repair *repair, int from, int owner)
{
    const struct model *model = repair->model;
    struct slot_set known = model_view_slots(&model->nodes[from]->view, &model->nodes[owner]->id);
    if (!model->nodes[owner]->says_ok || model->served < SLOT_COUNT ||
        slot_set_is_subset(repair->finding->slots, &known))
        return error_set(repair->error,
            "%s keeps the keys, but can't move them while its cluster_state is fail. Run slotctl "
            "fix again once the cluster is up",
            finding_node_name(model, from).text);
    if (repair->is_partial)
        return error_set(repair->error,
            "%s has missed a failover, so these slots must be repaired together: first run slotctl "
            "fix slots-open without specifying slots",
            finding_node_name(model, from).text);
    plan_repair_add_give_up(repair, from, owner, repair->finding->slots);
    return true;
}

/* A node imports slots that no node is migrating: the keys that it has go back to the owner. */
static bool plan_repair_return_keys(const struct repair *repair, int from, int owner)
{
    if (model_node_is_lost(repair->model->nodes[from]))
        return error_set(
            repair->error, "%s doesn't answer", finding_node_name(repair->model, from).text);
    if (!plan_repair_check_receiver(repair, owner, from) ||
        (!repair->model->nodes[from]->says_ok && !plan_repair_announce_owner(repair, from, owner)))
        return false;
    plan_repair_add_keys(repair, owner, from, repair->finding->slots);
    plan_repair_note_origin(repair, from);
    return true;
}

static bool plan_repair_may_merge(const struct repair *repair)
{
    if (!plan_repair_has_all(repair, repair->accepted.merged))
        return error_set(repair->error, "%s", repair->finding->advice);
    repair->plan->merges = true;
    plan_note(repair->plan, "the copy may be outdated: keys that the owner has deleted come back");
    return true;
}

/* Open slots of one finding have the same source and target. */
bool plan_repair_finish_move(const struct repair *repair)
{
    const struct model *model = repair->model;
    const struct slot_set *slots = repair->finding->slots;
    unsigned first = 0, last;
    if (!slot_set_next_range(slots, &first, &last))
        return error_set(repair->error, "the finding has no slots");
    const struct model_slot *slot = &model->slots[first];
    bool is_old = false;
    for (unsigned s = first; s < SLOT_COUNT; s++)
        is_old |= slot_set_has(slots, s) &&
                  (open_slots_is_leftover(model, s) || open_slots_moves_onto_leftovers(model, s));
    if (is_old && !plan_repair_may_merge(repair))
        return false;
    if (slot->migrating_to == MODEL_NOBODY && slot->owner != MODEL_NOBODY &&
        slot->owner != slot->importing_at && !model_node_is_lost(model->nodes[slot->owner]))
        return plan_repair_return_keys(repair, slot->importing_at, slot->owner);
    struct plan_reshard_request request = { .ranges = slots };
    int successor = open_slots_successor(model, first);
    request.to = open_slots_target(model, first);
    if (request.to == MODEL_NOBODY && successor != MODEL_NOBODY) {
        return error_set(repair->error,
            "the slots were being moved to a node that is down, whose replica %s may have their "
            "keys: %s",
            finding_node_name(model, successor).text, plan_failover_advice(model, successor).text);
    }
    if (request.to == MODEL_NOBODY) /* rolled back where they are */
        request.to = model->slots[first].owner;
    if (request.to == MODEL_NOBODY)
        return error_set(repair->error, "the slots have no owner: repair that first");
    request.replace = request.accepts_loss = plan_repair_accepts_all(repair);
    int lost = open_slots_lost_target(model, first);
    if (lost != MODEL_NOBODY && !request.accepts_loss)
        return error_set(repair->error,
            "%s may have the only copy of some keys in these slots: recover it first, as slotctl "
            "check advises, and then run slotctl fix again",
            finding_node_name(model, lost).text);
    if (!plan_reshard(model, &request, repair->plan, repair->error))
        return false;
    repair->plan->loses_keys |= lost != MODEL_NOBODY;
    repair->plan->merges = is_old;
    return true;
}

/* --- keys that clients can't reach --- */

bool plan_repair_move_keys(const struct repair *repair)
{
    const struct model *model = repair->model;
    const struct finding *finding = repair->finding;
    int from = model_find_id(model, &finding->repair_node);
    if (from == MODEL_NOBODY)
        return error_set(repair->error, "%s is gone", finding->name);
    bool is_old = false;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        is_old |= slot_set_has(finding->slots, s) && open_slots_has_old_copy(model, from, s);
    if (is_old && !plan_repair_may_merge(repair))
        return false;
    for (int to = 0; to < (int)model->node_count; to++) {
        struct slot_set set = {};
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (slot_set_has(finding->slots, s) && model->slots[s].owner == to)
                slot_set_add(&set, s);
        if (slot_set_is_empty(&set))
            continue;
        if (model_node_is_lost(model->nodes[to]))
            return error_set(repair->error, "%s, which owns the slots, doesn't answer",
                finding_node_name(model, to).text);
        if (!model->nodes[from]->says_ok)
            return error_set(repair->error,
                "%s keeps the keys, but can't move them while its cluster_state is fail: make sure "
                "that it can reach the cluster bus ports of the other nodes, then run slotctl fix "
                "again",
                finding->name);
        if (!plan_repair_check_receiver(repair, to, from))
            return false;
        struct plan_step *step = plan_repair_add_keys(repair, to, from, &set);
        step->keys = model_node_count_strays(model->nodes[from], &set);
        step->bytes = -1;
    }
    plan_repair_note_origin(repair, from);
    return true;
}

/* SETSLOT IMPORTING has to name a source, but any other primary will do. Slots that are open are
 * left alone, because their own repair comes first, unless they have no owner: then another node
 * may have opened them for the same search. Keys that are found look like those of an interrupted
 * move, so slots with an owner are searched only if the user wants them to be merged. */
bool plan_repair_reveal_keys(const struct repair *repair)
{
    const struct model *model = repair->model;
    int index = model_find_id(model, &repair->finding->repair_node), source = MODEL_NOBODY;
    if (index == MODEL_NOBODY)
        return error_set(repair->error, "%s is gone", repair->finding->name);
    for (int i = 0; i < (int)model->node_count; i++)
        if (i != index && !model->nodes[i]->replica && !model_node_is_lost(model->nodes[i]) &&
            model_find_line(model, index, i) != NULL)
            source = i;
    if (source == MODEL_NOBODY)
        return error_set(repair->error,
            "%s can locate these keys only if it knows another primary: add one first",
            repair->finding->name);
    struct slot_set slots = {};
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        const struct model_slot *slot = &model->slots[s];
        bool is_unowned = slot->owner == MODEL_NOBODY || slot->denied;
        bool is_searched = is_unowned && slot->migrating_to == MODEL_NOBODY &&
                           !model_view_has_move(&model->nodes[index]->view, s);
        bool is_wanted = is_unowned || (repair->accepted.merged != NULL &&
                                           slot_set_has(repair->accepted.merged, s));
        if (is_wanted && (slot->owner != index || slot->denied) && slot->second_owner != index &&
            (!open_slots_has(model, s) || is_searched)) {
            slot_set_add(&slots, s);
            repair->plan->merges |= !is_unowned;
        }
    }
    if (slot_set_is_empty(&slots))
        return error_set(repair->error, "%s", repair->finding->advice);
    int node = plan_add_node(repair->plan, model, index);
    struct plan_step *step =
        plan_add_step(repair->plan, PLAN_REVEAL, node, plan_add_node(repair->plan, model, source));
    step->slots = memory_copy(&slots, sizeof slots);
    step->keys = model->nodes[index]->hidden_keys;
    plan_note(repair->plan, "afterwards, slotctl fix slots-open moves the keys to their owners%s",
        repair->plan->merges ? ": keys that these have deleted come back" : "");
    return true;
}

/* --- slots that two nodes claim --- */

/* A node that doesn't hear from most primaries refuses MIGRATE. */
static bool plan_repair_can_move_keys(const struct model_node *from, const struct model_node *to)
{
    return from->says_ok && to->says_ok && !model_node_is_lost(to);
}

/* A forgotten node may have been retired on purpose, after its keys were restored elsewhere. */
static void plan_repair_note_outsider(const struct repair *repair, int node)
{
    const struct model *model = repair->model;
    if (!model_is_outsider(model, node) || members_was_importing(model, &model->nodes[node]->id))
        return;
    repair->plan->has_price = model->given_seeds.count != 1 ||
                              model_find_address(model, &model->given_seeds.nodes[0]) != node;
    plan_note(repair->plan,
        "warning: %s has been forgotten, so its keys may be outdated, and keys that clients have "
        "deleted since may reappear. If it was retired on purpose, stop it instead",
        repair->finding->name);
}

bool plan_repair_second_owner(const struct repair *repair)
{
    const struct model *model = repair->model;
    const struct finding *finding = repair->finding;
    struct plan *plan = repair->plan;
    int from = model_find_id(model, &finding->node),
        to = model_find_id(model, &finding->repair_node);
    if (from == MODEL_NOBODY || to == MODEL_NOBODY)
        return error_set(repair->error, "one of the two nodes is gone");
    if (model_node_is_lost(model->nodes[to]))
        return error_set(repair->error, "%s doesn't answer", finding_node_name(model, to).text);
    int64_t keys = plan_repair_add_give_up(repair, from, to, finding->slots)->keys;
    plan->replace = plan_repair_accepts_all(repair);
    plan_repair_note_outsider(repair, from);
    if (!plan_repair_can_move_keys(model->nodes[from], model->nodes[to])) {
        plan_note(plan,
            "%s can't move its keys now (CLUSTERDOWN), but will no longer delete them. Make sure "
            "that the nodes can reach each other's cluster bus ports, then run slotctl fix again "
            "to move them. Keys that the owner has deleted meanwhile would reappear",
            finding->name);
        return true;
    }
    struct error why;
    if (plan_repair_has_keys(repair, from) && !plan_risks_check_payloads(model, to, from, &why)) {
        plan_note(plan, "the keys stay on %s for now, because %s. Then run slotctl fix again",
            finding->name, why.text);
        return true;
    }
    struct plan_step *step = plan_repair_add_keys(repair, to, from, finding->slots);
    step->keys = keys;
    step->bytes = -1;
    if (!plan_repair_accepts_eviction(repair) && plan_would_evict(plan, model, &why)) {
        free(plan->steps[--plan->step_count].slots); /* giving up the slots is still urgent */
        plan_note(plan,
            "%s keeps its keys for now, because the owner would have to evict keys to make room. "
            "Raise the owner's maxmemory, then run slotctl fix again",
            finding->name);
    }
    return true;
}
