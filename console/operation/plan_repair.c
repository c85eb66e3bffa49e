/* Plans the repair of a finding. What could lose keys is planned only for slots for which the user
 * has accepted that. */
#include "console/operation/plan_repair.h"
#include "common/memory.h"
#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/findings.h"
#include "console/model/format.h"
#include "console/model/majority.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/model/recovery_text.h"
#include "console/operation/last_seen.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_failover.h"
#include "console/operation/plan_text.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Whether all slots of the finding are in the set. */
static bool plan_repair_has_all(const struct repair *repair, const struct slot_set *set)
{
    const struct slot_set *slots = repair->finding->slots;
    return set != NULL && slots != NULL && slot_set_is_subset(slots, set);
}

/* Whether the user accepts that keys of all slots of the finding may be lost. */
static bool plan_repair_accepts_all(const struct repair *repair)
{
    return plan_repair_has_all(repair, repair->accepted.slots);
}

/* The same. If not, the error says what would be lost: `why`. */
static bool plan_repair_may_lose(const struct repair *repair, const char *why)
{
    repair->plan->loses_keys = plan_repair_accepts_all(repair);
    return repair->plan->loses_keys || error_set(repair->error, "%s", why);
}

/* A node may evict keys of any slot, not only of those that move. */
static bool plan_repair_accepts_eviction(const struct repair *repair)
{
    return repair->accepted.evictions ||
           (repair->accepted.slots != NULL && slot_set_count(repair->accepted.slots) == SLOT_COUNT);
}

static struct slot_set plan_repair_moved_slots(const struct plan *plan)
{
    struct slot_set slots = { { 0 } };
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
    struct buffer accepted = { 0 };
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

/* Tells a node that the slots belong to `owner`. It keeps their keys. */
static struct plan_step *plan_repair_add_give_up(
    const struct repair *repair, int from, int owner, const struct slot_set *slots)
{
    struct plan *plan = repair->plan;
    int node = plan_add_node(plan, repair->model, from);
    struct plan_step *step =
        plan_add_step(plan, PLAN_GIVE_UP, node, plan_add_node(plan, repair->model, owner));
    step->slots = memory_copy(slots, sizeof *slots);
    step->keys = model_node_count_strays(repair->model->nodes[from], step->slots);
    step->bytes = -1;
    return step;
}

/* A node imports slots that no node is migrating: the keys that it has go back to the owner. If
 * Redis has missed a failover of the owner, it refuses MIGRATE until it knows the new owner of all
 * these slots. */
static bool plan_repair_return_keys(const struct repair *repair, int from, int owner)
{
    if (model_node_is_lost(repair->model->nodes[from]))
        return error_set(
            repair->error, "%s doesn't answer", finding_node_name(repair->model, from).text);
    if (!repair->model->nodes[from]->says_ok)
        plan_repair_add_give_up(repair, from, owner, repair->finding->slots);
    plan_repair_add_keys(repair, owner, from, repair->finding->slots);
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
static bool plan_repair_finish_move(const struct repair *repair)
{
    const struct model *model = repair->model;
    const struct slot_set *slots = repair->finding->slots;
    unsigned first = 0, last;
    if (!slot_set_next_range(slots, &first, &last))
        return error_set(repair->error, "the finding has no slots");
    const struct model_slot *slot = &model->slots[first];
    if (open_slots_is_leftover(model, first) && !plan_repair_may_merge(repair))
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
            "%s may have the only copy of some keys in these slots: recover it first, and then run "
            "slotctl fix again",
            finding_node_name(model, lost).text);
    if (!plan_reshard(model, &request, repair->plan, repair->error))
        return false;
    repair->plan->loses_keys |= lost != MODEL_NOBODY;
    return true;
}

/* --- slots without an owner --- */

static int plan_repair_smallest_primary(const struct model *model, const unsigned *more)
{
    int smallest = MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica || !node->member || node->contact != MODEL_ANSWERED ||
            model_node_is_lost(node))
            continue;
        if (smallest == MODEL_NOBODY ||
            node->slot_count + more[i] < model->nodes[smallest]->slot_count + more[smallest])
            smallest = i;
    }
    return smallest;
}

/* By slot, the primary that has the most keys in it; MODEL_NOBODY: none has any. The caller frees
 * the array. */
static int *plan_repair_find_holders(const struct model *model)
{
    int *holders = memory_alloc(SLOT_COUNT * sizeof *holders);
    int32_t *most = memory_alloc_zeroed(SLOT_COUNT, sizeof *most);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        holders[s] = MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        for (size_t k = 0; k < node->stray_count; k++) {
            const struct model_stray *stray = &node->strays[k];
            if (stray->keys > most[stray->slot] && !node->replica && !model_node_is_lost(node)) {
                holders[stray->slot] = i;
                most[stray->slot] = stray->keys;
            }
        }
    }
    free(most);
    return holders;
}

/* Whether it is known how many keys of the slots a node has. */
static bool plan_repair_knows_keys(const struct repair *repair, const struct model_node *node)
{
    return node->replica || !node->member ||
           (node->contact == MODEL_ANSWERED && !node->figures.loading &&
               (repair->uncounted || plan_repair_has_all(repair, &node->counted)));
}

/* Whether that is known for all primaries. If not, the error names one, if possible one that is
 * lost. */
static bool plan_repair_knows_all_keys(const struct repair *repair)
{
    const struct model *model = repair->model;
    int unknown = MODEL_NOBODY;
    char why[480];
    for (int i = 0; i < (int)model->node_count; i++) {
        if (model_node_is_lost(model->nodes[i]) && !model->nodes[i]->replica) {
            struct recovery recovery = recovery_find(model, i, MODEL_NOBODY);
            bool is_alone =
                recovery.replica == MODEL_NOBODY && recovery.lost_replica == MODEL_NOBODY;
            snprintf(why, sizeof why,
                "%s may have the keys of these slots, and will delete them if another node owns "
                "the slots when it comes back. First %.160s",
                finding_node_name(model, i).text,
                is_alone ? recovery_describe_start(model, i).text
                         : "recover its shard, as slotctl check advises");
            return plan_repair_may_lose(repair, why);
        }
        if (!model->nodes[i]->replica && model->nodes[i]->hidden_keys > 0) {
            snprintf(why, sizeof why,
                "%s has hidden keys, which may be those of these slots: repair keys-hidden first",
                finding_node_name(model, i).text);
            return plan_repair_may_lose(repair, why);
        }
        if (unknown == MODEL_NOBODY && !plan_repair_knows_keys(repair, model->nodes[i]))
            unknown = i;
    }
    if (unknown == MODEL_NOBODY)
        return true;
    const struct model_node *node = model->nodes[unknown];
    const char *reason = node->figures.loading ? "it is still loading its data" : node->trouble;
    snprintf(why, sizeof why, "%s may have keys in these slots, but didn't report how many: %.200s",
        finding_node_name(model, unknown).text, reason[0] != '\0' ? reason : "try again");
    return plan_repair_may_lose(repair, why);
}

/* Whether the keys of all replicas are accounted for: their primary has slots, or has been counted
 * and has as many keys. Any other replica may have the keys of these slots. */
static bool plan_repair_knows_replicas(const struct repair *repair)
{
    const struct model *model = repair->model;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int index = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        const struct model_node *primary = index != MODEL_NOBODY ? model->nodes[index] : NULL;
        int64_t count = recovery_last_known(node).keys;
        if (!node->replica || count <= 0 ||
            (primary != NULL && !primary->replica &&
                (primary->slot_count > 0 || node->figures.link_up ||
                    primary->figures.keys >= count)))
            continue;
        struct format keys;
        char why[480];
        snprintf(why, sizeof why,
            "replica %s has %s, which may be those of these slots, and follows no primary that has "
            "them. Run CLUSTER FAILOVER TAKEOVER on it, or on another such replica if that has "
            "newer data. Then slotctl fix assigns the slots to the node that has their keys",
            finding_node_name(model, i).text, format_keys(&keys, count));
        return plan_repair_may_lose(repair, why);
    }
    return true;
}

/* The keys that lost primaries were last seen with, if all their slots were among these. */
static int64_t plan_repair_count_last_seen(const struct model *model, const struct slot_set *slots)
{
    int64_t keys = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (model_node_is_lost(node) && node->slot_count > 0 &&
            node->last_seen.slots == node->slot_count && slot_set_is_subset(&node->slots, slots))
            keys += node->last_seen.keys;
    }
    return keys;
}

/* Whether the known nodes hold a plausible number of keys in these slots, compared with the other
 * slots and with what their last owner was seen with. If not, the keys may be on a running node
 * that was removed with CLUSTER FORGET. No other node lists it, and it would delete the keys once
 * the slots had another owner. */
static bool plan_repair_finds_keys(const struct repair *repair)
{
    enum { FEW = 20, SHARE = 4 };
    const struct model *model = repair->model;
    const struct slot_set *slots = repair->finding->slots;
    int64_t found = 0, others = 0;
    unsigned served = 0;
    struct finding_text lone = recovery_advise_lone_node(model);
    if (lone.text[0] != '\0') /* it took only slots with keys, so they are no measure of others */
        return plan_repair_may_lose(repair, lone.text);
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica || model_node_is_lost(node))
            continue;
        if (repair->uncounted && !plan_repair_has_all(repair, &node->counted))
            return true; /* checked again once the keys have been counted */
        int64_t keys = model_node_count_strays(node, slots);
        found += keys;
        if (node->slot_count > 0 && node->figures.keys > keys) {
            others += node->figures.keys - keys;
            served += node->slot_count;
        }
    }
    int64_t expected = served > 0 ? others * slot_set_count(slots) / served : 0;
    int64_t seen = last_seen_count_forgotten(model, slots);
    expected = seen > 0 ? seen : expected < FEW ? 0 : expected;
    int64_t lost = plan_repair_count_last_seen(model, slots); /* this count may be outdated */
    expected = lost > expected ? lost : expected;
    if (found * SHARE >= expected)
        return true;
    struct format most, few;
    char why[480];
    snprintf(why, sizeof why,
        "these slots should have about %s keys, but all known nodes together have %s. If the keys "
        "are on a forgotten node, assigning the slots would delete them. Start that node if it "
        "is down, and rejoin it first with slotctl -h THAT_NODE fix",
        format_count(&most, expected), format_count(&few, found));
    if (plan_repair_accepts_all(repair))
        plan_note(repair->plan, "about %s keys in these slots are lost",
            format_count(&most, expected - found));
    return plan_repair_may_lose(repair, why);
}

/* The slots that each node of the model gets. */
struct shares {
    struct slot_set *sets;
    unsigned *counts;
};

/* Slots with no keys on any node go to the primaries with the fewest slots, a range to each. */
static bool plan_repair_share_out(
    const struct model *model, const struct slot_set *slots, const struct shares *shares)
{
    unsigned *wanted = memory_alloc((model->node_count + 1) * sizeof *wanted);
    unsigned left = slot_set_count(slots), s = 0;
    int smallest = MODEL_NOBODY;
    memcpy(wanted, shares->counts, model->node_count * sizeof *wanted);
    for (; left > 0; left--, wanted[smallest]++)
        if ((smallest = plan_repair_smallest_primary(model, wanted)) == MODEL_NOBODY)
            break;
    for (int i = 0; left == 0 && i < (int)model->node_count; i++) {
        for (; s < SLOT_COUNT && shares->counts[i] < wanted[i]; s++) {
            if (slot_set_has(slots, s)) {
                slot_set_add(&shares->sets[i], s);
                shares->counts[i]++;
            }
        }
    }
    free(wanted);
    return left == 0;
}

/* A few empty slots between other lost slots go to the same owner: a node loses slots in ranges. */
static void plan_repair_follow_neighbours(const struct slot_set *slots, int *holders)
{
    enum { NEAR = 32 };
    for (int step = 1; step >= -1; step -= 2) {
        int follows = MODEL_NOBODY, distance = 0;
        for (int s = step > 0 ? 0 : SLOT_COUNT - 1; s >= 0 && s < SLOT_COUNT; s += step) {
            bool lost = slot_set_has(slots, (unsigned)s);
            distance = lost && holders[s] == MODEL_NOBODY ? distance + 1 : 0;
            if (distance == 0)
                follows = lost ? holders[s] : MODEL_NOBODY;
            else if (distance <= NEAR)
                holders[s] = follows;
        }
    }
}

/* Slots go to the primary that has most of their keys, or else to the one that had them last. */
static bool plan_repair_choose_owners(const struct repair *repair, const struct shares *shares)
{
    const struct model *model = repair->model;
    struct slot_set others = { { 0 } };
    int *holders = plan_repair_find_holders(model);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (holders[s] == MODEL_NOBODY && model->slots[s].denied)
            holders[s] = model->slots[s].owner;
    plan_repair_follow_neighbours(repair->finding->slots, holders);
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        int owner = holders[s];
        if (!slot_set_has(repair->finding->slots, s))
            continue;
        if (owner == MODEL_NOBODY) {
            slot_set_add(&others, s);
        } else {
            slot_set_add(&shares->sets[owner], s);
            shares->counts[owner]++;
        }
    }
    free(holders);
    return plan_repair_share_out(model, &others, shares);
}

/* The user accepts that the keys are lost. A node that is down may still have them on its disk. */
static void plan_repair_note_loss(const struct repair *repair)
{
    const struct model *model = repair->model;
    for (int i = 0; i < (int)model->node_count; i++)
        if (!model->nodes[i]->replica && model_node_is_lost(model->nodes[i]))
            plan_note(repair->plan,
                "%s may have keys in these slots, and will delete them when it comes back. To keep "
                "them, copy its files first. slotctl restore FILE --missing reads an RDB file; for "
                "an append-only file, start a server with it and use slotctl import",
                finding_node_name(model, i).text);
}

static void plan_repair_add_claim(
    const struct repair *repair, int owner, const struct slot_set *slots)
{
    int node = plan_add_node(repair->plan, repair->model, owner);
    struct plan_step *step = plan_add_step(repair->plan, PLAN_CLAIM, node, PLAN_NO_NODE);
    step->slots = memory_copy(slots, sizeof *slots);
    step->keys = model_node_count_strays(repair->model->nodes[owner], slots);
    repair->plan->nodes[node].slots_after += slot_set_count(slots);
}

/* A node that is importing a slot ignores its new owner's claim, so it has to be told. */
static void plan_repair_tell_importers(
    const struct repair *repair, int owner, const struct slot_set *slots)
{
    const struct model *model = repair->model;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        struct slot_set set = { { 0 } };
        if (i == owner || node->replica || model_node_is_lost(node))
            continue;
        for (size_t m = 0; m < node->view.move_count; m++) {
            unsigned slot = node->view.moves[m].slot;
            if (node->view.moves[m].importing && slot_set_has(slots, slot) &&
                model->slots[slot].owner != owner)
                slot_set_add(&set, slot);
        }
        if (!slot_set_is_empty(&set))
            plan_repair_add_give_up(repair, i, owner, &set);
    }
}

static bool plan_repair_assign(const struct repair *repair)
{
    const struct model *model = repair->model;
    int lost = model_find_id(model, &repair->finding->node);
    int successor = lost != MODEL_NOBODY ? recovery_find_successor(model, lost) : MODEL_NOBODY;
    if (successor != MODEL_NOBODY) {
        plan_repair_add_claim(repair, successor, repair->finding->slots);
        return true;
    }
    if (!plan_repair_knows_all_keys(repair) || !plan_repair_knows_replicas(repair) ||
        !plan_repair_finds_keys(repair))
        return false;
    struct shares shares = { memory_alloc_zeroed(model->node_count, sizeof *shares.sets),
        memory_alloc_zeroed(model->node_count, sizeof *shares.counts) };
    bool possible = plan_repair_choose_owners(repair, &shares);
    for (int i = 0; possible && i < (int)model->node_count; i++)
        if (shares.counts[i] > 0)
            plan_repair_add_claim(repair, i, &shares.sets[i]);
    for (int i = 0; possible && i < (int)model->node_count; i++)
        if (shares.counts[i] > 0)
            plan_repair_tell_importers(repair, i, &shares.sets[i]);
    free(shares.sets);
    free(shares.counts);
    plan_repair_note_loss(repair);
    return possible || error_set(repair->error, "no reachable primary can take the slots");
}

/* --- keys that clients can't reach --- */

static bool plan_repair_move_keys(const struct repair *repair)
{
    const struct model *model = repair->model;
    const struct finding *finding = repair->finding;
    int from = model_find_id(model, &finding->repair_node);
    if (from == MODEL_NOBODY)
        return error_set(repair->error, "%s is gone", finding->name);
    if (slot_set_overlaps(finding->slots, &model->nodes[from]->leftovers) &&
        !plan_repair_may_merge(repair))
        return false;
    for (int to = 0; to < (int)model->node_count; to++) {
        struct slot_set set = { { 0 } };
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
        struct plan_step *step = plan_repair_add_keys(repair, to, from, &set);
        step->keys = model_node_count_strays(model->nodes[from], &set);
        step->bytes = -1;
    }
    return true;
}

static bool plan_repair_has_move(const struct model_node *node, unsigned slot)
{
    for (size_t i = 0; i < node->view.move_count; i++)
        if (node->view.moves[i].slot == slot)
            return true;
    return false;
}

/* SETSLOT IMPORTING has to name a source, but any other primary will do. Slots that are open are
 * left alone, because their own repair comes first, unless they have no owner: then another node
 * may have opened them for the same search. */
static bool plan_repair_reveal_keys(const struct repair *repair)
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
    struct slot_set slots = { { 0 } };
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        const struct model_slot *slot = &model->slots[s];
        bool is_unowned = slot->owner == MODEL_NOBODY || slot->denied;
        bool is_searched = is_unowned && slot->migrating_to == MODEL_NOBODY &&
                           !plan_repair_has_move(model->nodes[index], s);
        if ((slot->owner != index || slot->denied) && slot->second_owner != index &&
            (!open_slots_has(model, s) || is_searched))
            slot_set_add(&slots, s);
    }
    int node = plan_add_node(repair->plan, model, index);
    struct plan_step *step =
        plan_add_step(repair->plan, PLAN_REVEAL, node, plan_add_node(repair->plan, model, source));
    step->slots = memory_copy(&slots, sizeof slots);
    step->keys = model->nodes[index]->hidden_keys;
    plan_note(repair->plan, "afterwards, slotctl fix slots-open moves the keys to their owners");
    return true;
}

/* --- slots that two nodes claim --- */

/* A node that doesn't hear from most primaries refuses MIGRATE. */
static bool plan_repair_can_move_keys(const struct model_node *from, const struct model_node *to)
{
    return from->says_ok && to->says_ok && !model_node_is_lost(to);
}

static bool plan_repair_second_owner(const struct repair *repair)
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
    if (!plan_repair_can_move_keys(model->nodes[from], model->nodes[to])) {
        plan_note(plan,
            "%s can't move its keys now (CLUSTERDOWN), but will no longer delete them. Make sure "
            "that the nodes can reach each other's cluster bus ports, then run slotctl fix again "
            "to move them",
            finding->name);
        return true;
    }
    struct plan_step *step = plan_repair_add_keys(repair, to, from, finding->slots);
    step->keys = keys;
    step->bytes = -1;
    struct error why;
    if (!plan_repair_accepts_eviction(repair) && plan_would_evict(plan, model, &why)) {
        free(plan->steps[--plan->step_count].slots); /* giving up the slots is still urgent */
        plan_note(plan,
            "%s keeps its keys for now, because the owner would have to evict keys to make room. "
            "Raise the owner's maxmemory, then run slotctl fix again",
            finding->name);
    }
    return true;
}

/* Whether a node would delete its keys if it heard more of the others. The error says so. */
static bool plan_repair_has_second_owner(const struct repair *repair)
{
    const struct model *model = repair->model;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        int second = model->slots[s].second_owner;
        bool may_lose = repair->accepted.slots != NULL && slot_set_has(repair->accepted.slots, s);
        if (second != MODEL_NOBODY && !may_lose) {
            error_set(repair->error,
                "%s would delete its keys in slots that it claims but %s owns: repair "
                "slots-claimed-twice first",
                finding_node_name(model, second).text,
                finding_node_name(model, model->slots[s].owner).text);
            return true;
        }
    }
    return false;
}

/* --- nodes --- */

/* Without a majority of the primaries, the replica couldn't be elected. */
static bool plan_repair_failover(const struct repair *repair)
{
    const struct model *model = repair->model;
    int replica = model_find_id(model, &repair->finding->repair_node),
        primary = model_find_id(model, &repair->finding->node);
    char why[480];
    if (replica == MODEL_NOBODY || primary == MODEL_NOBODY)
        return error_set(repair->error, "one of the two nodes is gone");
    if (majority_endangers_others(model, primary, repair->accepted.slots, repair->error))
        return false;
    struct recovery recovery = recovery_find(model, primary, replica);
    text_print(why, sizeof why, "%s%s%s%s%s: %s",
        recovery.strays > 0 ? recovery_describe_strays(model, &recovery).text : "",
        recovery.strays > 0 ? "; " : "",
        recovery.evicts ? capacity_describe_eviction(model, replica).text : "",
        recovery.evicts ? "; " : "", recovery_describe_loss(model, primary, &recovery).text,
        recovery_describe_alternative(model, primary, &recovery).text);
    if (!recovery.is_harmless && !plan_repair_may_lose(repair, why))
        return false;
    bool loses = repair->plan->loses_keys || majority_endangers_others(model, primary, NULL, NULL);
    bool possible = plan_failover_lossy(model, replica,
        recovery.has_votes && recovery.copy != RECOVERY_NO_COPY ? PLAN_FAILOVER_FORCE
                                                                : PLAN_FAILOVER_TAKEOVER,
        RECOVERY_NO_COPY, repair->plan, repair->error);
    repair->plan->loses_keys = loses;
    return possible;
}

static bool plan_repair_epoch(const struct repair *repair)
{
    int node = model_find_id(repair->model, &repair->finding->repair_node);
    if (node == MODEL_NOBODY || model_node_is_lost(repair->model->nodes[node]))
        return error_set(repair->error, "the node doesn't answer");
    if (plan_repair_has_second_owner(repair))
        return false;
    plan_add_step(repair->plan, PLAN_BUMP_EPOCH, plan_add_node(repair->plan, repair->model, node),
        PLAN_NO_NODE);
    return true;
}

static bool plan_repair_is_unknown(const struct model *model, int from, int about)
{
    int64_t age;
    enum model_opinion opinion = model_opinion(model, from, about, &age);
    return opinion == MODEL_THINKS_NOTHING || opinion == MODEL_THINKS_HANDSHAKE;
}

const char plan_repair_meet_caveat[] =
    "for 60 seconds after CLUSTER FORGET, Valkey and Redis 7.2 or later drop the node again "
    "whenever it rejoins; in that case, repeat the repair after a minute";

static bool plan_repair_meet(const struct repair *repair)
{
    const struct model *model = repair->model;
    int stranger = model_find_id(model, &repair->finding->repair_node);
    if (stranger == MODEL_NOBODY || model_node_is_lost(model->nodes[stranger]))
        return error_set(repair->error, "the node doesn't answer");
    if (plan_repair_has_second_owner(repair))
        return false;
    int node = plan_add_node(repair->plan, model, stranger);
    for (int i = 0; i < (int)model->node_count; i++)
        if (i != stranger && model->nodes[i]->member && !model_node_is_lost(model->nodes[i]) &&
            (plan_repair_is_unknown(model, stranger, i) ||
                plan_repair_is_unknown(model, i, stranger)))
            plan_add_step(repair->plan, PLAN_MEET, node, plan_add_node(repair->plan, model, i));
    bool may_drop = false;
    for (size_t i = 0; i < model->node_count; i++)
        may_drop |= !model_node_is_slotd(model->nodes[i]);
    if (may_drop)
        plan_note(repair->plan, "%s", plan_repair_meet_caveat);
    return true;
}

/* By enum finding_repair. */
static const struct {
    bool (*make)(const struct repair *repair);
    bool needs_keys; /* see plan_repair_needs_keys */
    bool agrees;     /* the cluster changes, so all nodes must agree at the end */
} plan_repairs[] = {
    [REPAIR_FINISH_MOVE] = { plan_repair_finish_move, true, true },
    [REPAIR_ASSIGN_SLOTS] = { plan_repair_assign, true, true },
    [REPAIR_MOVE_KEYS] = { plan_repair_move_keys, true, true },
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

static const struct plan_loss plan_repair_no_loss = { 0 };

bool plan_repair(const struct model *model, const struct finding *finding,
    const struct plan_loss *accepted, struct plan *plan, struct error *error)
{
    struct repair repair = { model, finding, accepted != NULL ? *accepted : plan_repair_no_loss,
        false, plan, error };
    return plan_repair_make(&repair);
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
    size_t most = 0, more = 0;
    if (plan->step_count > 0 && plan->steps[0].kind == PLAN_RESET) { /* see plan_repair_copy */
        plan_text_write_node(plan, plan->steps[0].node, out);
        buffer_append_text(out, " copies all data of ");
        plan_text_write_node(plan, plan->steps[1].peer, out);
        buffer_append_text(out, " again");
        return;
    }
    for (size_t i = 0; i < plan->step_count; i++)
        more += plan->steps[i].kind != PLAN_AGREE && plan->steps[i].kind != PLAN_SYNC;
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
    if (plan->merges) {
        struct slot_set slots = plan_repair_moved_slots(plan);
        buffer_append_text(out, " --merge ");
        format_ranges(&slots, 0, out);
    }
}

const struct plan_texts plan_repair_texts = { "repair", plan_repair_write_summary,
    plan_repair_write_command };
