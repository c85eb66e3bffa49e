/* The repair of slots without an owner. A node deletes its keys in slots that another node gets, so
 * slots are assigned only when it is known where their keys are, or the user accepts their loss. */
#include "common/memory.h"
#include "common/text.h"
#include "console/model/findings.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/old_views.h"
#include "console/model/open_slots.h"
#include "console/model/recovery_backup.h"
#include "console/model/recovery_text.h"
#include "console/model/successor.h"
#include "console/operation/last_seen.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_repair.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char plan_repair_rejoin_advice[] =
    "Rejoin that node first with slotctl -h THAT_NODE fix, or with CLUSTER MEET if it has also "
    "forgotten the others. If it is down, run slotctl check on its replicas before you start it";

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

/* By slot, the primary that has the most keys in it; MODEL_NOBODY: none has any. Leftovers may be
 * outdated, so any other copy is preferred. The caller frees the array. */
static int *plan_repair_find_holders(const struct model *model)
{
    int *holders = memory_alloc(SLOT_COUNT * sizeof *holders);
    int64_t *most = memory_alloc_zeroed(SLOT_COUNT, sizeof *most);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        holders[s] = MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        for (size_t k = 0; k < node->stray_count; k++) {
            const struct model_stray *stray = &node->strays[k];
            bool is_current = stray->keys > 0 && !slot_set_has(&node->leftovers, stray->slot);
            int64_t rank = stray->keys + (is_current ? (int64_t)INT32_MAX : 0);
            if (rank > most[stray->slot] && !node->replica && !model_node_is_lost(node)) {
                holders[stray->slot] = i;
                most[stray->slot] = rank;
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

/* The owner of the slots if it is lost, or else any lost primary; MODEL_NOBODY: there is none. */
static int plan_repair_find_lost_primary(const struct repair *repair)
{
    const struct model *model = repair->model;
    int found = MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (model_node_is_lost(node) && !node->replica &&
            (found == MODEL_NOBODY || node_id_equal(&node->id, &repair->finding->node)))
            found = i;
    }
    return found;
}

/* Whether that is known for all primaries. If not, the error names one, if possible one that is
 * lost. */
static bool plan_repair_knows_all_keys(const struct repair *repair)
{
    const struct model *model = repair->model;
    int unknown = MODEL_NOBODY, lost = plan_repair_find_lost_primary(repair);
    char why[480];
    for (int i = 0; i < (int)model->node_count; i++) {
        if (i == lost) {
            struct recovery recovery = recovery_find(model, i, MODEL_NOBODY);
            int shard = model->nodes[i]->shard;
            bool is_alone = recovery.replica == MODEL_NOBODY && recovery.other_count == 0 &&
                            (shard < 0 || model->shards[shard].primary == i) &&
                            successor_find(model, i).kind == SUCCESSOR_NONE;
            int64_t keys = recovery_last_known(model->nodes[i]).keys;
            struct format count;
            char seen[64] = "";
            struct finding_text start = recovery_describe_start(model, i);
            if (!is_alone)
                strcpy(start.text, "recover its shard (see slotctl check)");
            else if (strlen(start.text) > 160) /* an error has no room for more */
                text_print(start.text, sizeof start.text,
                    "start %s again after you have copied its directory (see slotctl check)",
                    finding_node_name(model, i).text);
            if (keys > 0)
                text_print(
                    seen, sizeof seen, " (it was last seen with %s)", format_keys(&count, keys));
            text_print(why, sizeof why,
                "%s may have the keys of these slots%s, and will delete them if another node owns "
                "the slots when it comes back. First %s",
                finding_node_name(model, i).text, seen, start.text);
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
    text_print(why, sizeof why,
        "%s may have keys in these slots, but didn't report how many: %.200s",
        finding_node_name(model, unknown).text,
        reason[0] != '\0' ? reason
                          : "try again, as a user who may count the keys of all databases");
    return plan_repair_may_lose(repair, why);
}

/* Whether the keys of all replicas are accounted for: their primary has slots, or has been counted
 * and has as many keys. Any other replica may have the keys of these slots. */
static bool plan_repair_knows_replicas(const struct repair *repair)
{
    const struct model *model = repair->model;
    int best = MODEL_NOBODY, found = 0;
    int64_t most = 0;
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
        found++;
        if (count > most) {
            best = i;
            most = count;
        }
    }
    if (found == 0)
        return true;
    struct format keys;
    char why[480];
    text_print(why, sizeof why,
        "replica %s has %s, which may be those of these slots, and follows no primary that has "
        "them. %s. Then slotctl fix assigns the slots to the node that has their keys",
        finding_node_name(model, best).text, format_keys(&keys, most),
        found == 1 ? "Run CLUSTER FAILOVER TAKEOVER on it"
                   : "Other such replicas may have newer data, so first run SAVE on each, and copy "
                     "its RDB file. Run CLUSTER FAILOVER TAKEOVER on the most recent one");
    return plan_repair_may_lose(repair, why);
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

/* Whether the keys are yet to be counted. The repair is checked again after that. */
static bool plan_repair_awaits_count(const struct repair *repair)
{
    for (size_t i = 0; repair->uncounted && i < repair->model->node_count; i++) {
        const struct model_node *node = repair->model->nodes[i];
        if (!node->replica && !model_node_is_lost(node) &&
            !plan_repair_has_all(repair, &node->counted))
            return true;
    }
    return false;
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
    if (plan_repair_awaits_count(repair))
        return true;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica || model_node_is_lost(node))
            continue;
        int64_t keys = model_node_count_strays(node, slots);
        found += keys;
        if (node->slot_count > 0 && node->figures.keys > keys) {
            others += node->figures.keys - keys;
            served += node->slot_count;
        }
    }
    int64_t expected = served > 0 ? others * slot_set_count(slots) / served : 0;
    int64_t seen = last_seen_count_forgotten(model, slots);
    expected = seen >= 0 ? seen : expected < FEW ? 0 : expected;
    int64_t lost = plan_repair_count_last_seen(model, slots); /* this count may be outdated */
    expected = lost > expected ? lost : expected;
    if (found * SHARE >= expected)
        return true;
    struct format most, few;
    char why[480];
    snprintf(why, sizeof why,
        "these slots should have about %s keys, but all known nodes together have %s. If the keys "
        "are on a forgotten node, assigning the slots would delete them. %s",
        format_count(&most, expected), format_count(&few, found), plan_repair_rejoin_advice);
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica && node->figures.copy_keys * SHARE >= expected)
            text_print(why, sizeof why,
                "these slots should have about %s keys, but all known nodes together have %s. They "
                "may be in %.60s on %s: copy that file, and restore it after the repair. If a node "
                "was removed with CLUSTER FORGET, run slotctl -h THAT_NODE fix first instead",
                most.text, few.text, node->figures.copy_file, finding_node_name(model, i).text);
    }
    if (plan_repair_accepts_all(repair)) {
        repair->plan->abandoned_keys = expected - found;
        repair->plan->has_seen_abandoned = expected == seen || 2 * lost >= expected;
        plan_note(repair->plan, "about %s keys in these slots are lost",
            format_count(&most, expected - found));
    }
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

/* By slot, the primary that has most of its keys, or else the one that had it last; MODEL_NOBODY:
 * there is none. The caller frees the array. */
static int *plan_repair_find_owners(const struct repair *repair)
{
    const struct model *model = repair->model;
    int *holders = plan_repair_find_holders(model);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (holders[s] == MODEL_NOBODY && model->slots[s].denied)
            holders[s] = model->slots[s].owner;
    plan_repair_follow_neighbours(repair->finding->slots, holders);
    return holders;
}

/* Whether the last owner of each slot is known, or the user accepts the loss of its keys. */
static bool plan_repair_knows_owners(const struct repair *repair)
{
    unsigned unknown = 0;
    char why[480];
    if (plan_repair_awaits_count(repair))
        return true;
    int *owners = plan_repair_find_owners(repair);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        unknown += slot_set_has(repair->finding->slots, s) && owners[s] == MODEL_NOBODY;
    free(owners);
    snprintf(why, sizeof why,
        "the last owner of %u of these slots is unknown. If their owner was forgotten (CLUSTER "
        "FORGET), assigning them would delete its keys. %s. If no node was forgotten, nothing is "
        "lost",
        unknown, plan_repair_rejoin_advice);
    return unknown == 0 || plan_repair_may_lose(repair, why);
}

static bool plan_repair_choose_owners(const struct repair *repair, const struct shares *shares)
{
    const struct model *model = repair->model;
    struct slot_set others = {};
    int *holders = plan_repair_find_owners(repair);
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

/* Whether the node is down, and isn't just a replica of a primary that answers. Even a primary of
 * another shard may have been importing one of the slots. */
static bool plan_repair_may_hold_keys(const struct model *model, const struct model_node *node)
{
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    return model_node_is_lost(node) &&
           (primary == MODEL_NOBODY || model_node_is_lost(model->nodes[primary]));
}

/* The user accepts that the keys are lost. A node that is down may still have them on its disk. */
static void plan_repair_note_loss(const struct repair *repair)
{
    const struct model *model = repair->model;
    for (int i = 0; i < (int)model->node_count; i++)
        if (plan_repair_may_hold_keys(model, model->nodes[i]))
            plan_note(repair->plan,
                "%s may have keys in these slots, and will delete them when it comes back. To keep "
                "them, copy its files first. slotctl restore FILE --missing reads an RDB file; for "
                "an append-only file, start a server with it and use slotctl import",
                finding_node_name(model, i).text);
    int owner = model_find_id(model, &repair->finding->node);
    if (owner == MODEL_NOBODY || !model_node_is_lost(model->nodes[owner]))
        return;
    struct recovery recovery = recovery_find(model, owner, MODEL_NOBODY);
    if (!recovery.has_ended)
        plan_note(repair->plan,
            "make sure that %s isn't running: if it is merely unreachable, it will also lose its "
            "unsaved keys when it reconnects",
            finding_node_name(model, owner).text);
    for (unsigned h = 0; h < recovery.other_count; h++)
        if (recovery.others[h].has_moved || recovery.others[h].place == RECOVERY_IN_MEMORY)
            plan_note(repair->plan, "first %s",
                recovery_backup_describe(model, &recovery.others[h], 1).text);
}

static void plan_repair_add_claim(
    const struct repair *repair, int owner, const struct slot_set *slots)
{
    int node = plan_add_node(repair->plan, repair->model, owner);
    struct plan_step *step = plan_add_step(repair->plan, PLAN_CLAIM, node, PLAN_NO_NODE);
    step->slots = memory_copy(slots, sizeof *slots);
    step->keys = model_node_count_strays(repair->model->nodes[owner], slots);
    if (step->keys == 0) /* the slots of hidden keys are unknown */
        step->keys = repair->model->nodes[owner]->hidden_keys;
    repair->plan->nodes[node].slots_after += slot_set_count(slots);
}

/* A node that is importing a slot ignores its new owner's claim, so it has to be told. */
static void plan_repair_tell_importers(
    const struct repair *repair, int owner, const struct slot_set *slots)
{
    const struct model *model = repair->model;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        struct slot_set set = {};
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

/* A slot that the node has without any doubt; SLOT_COUNT: there is none. */
static unsigned plan_repair_find_stable_slot(const struct model *model, int owner)
{
    unsigned s = 0;
    while (s < SLOT_COUNT && (model->slots[s].owner != owner || model->slots[s].denied ||
                                 model->slots[s].disputed || open_slots_has(model, s)))
        s++;
    return s;
}

/* If slots return to the owner that had lost them, Redis 7.0.12 to 7.2.1 keeps them marked as
 * unclaimed. When fix then finishes a move to such a node, any delayed message of the source makes it
 * delete the keys (step_move_gossip.c). The marks are cleared only by a message that differs from
 * what the node knows, so it forgets one slot. */
static void plan_repair_clear_marks(
    const struct repair *repair, int owner, const struct slot_set *slots)
{
    const struct model *model = repair->model;
    unsigned stable = plan_repair_find_stable_slot(model, owner);
    for (int i = 0; stable < SLOT_COUNT && i < (int)model->node_count; i++) {
        bool is_target = false;
        if (i == owner || !model_node_keeps_unclaimed_slots(model->nodes[i]))
            continue;
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            is_target |= slot_set_has(slots, s) && model->slots[s].owner == owner &&
                         open_slots_target(model, s) == i;
        if (!is_target)
            continue;
        int node = plan_add_node(repair->plan, model, i);
        struct plan_step *step = plan_add_step(
            repair->plan, PLAN_RELEARN, node, plan_add_node(repair->plan, model, owner));
        step->slots = memory_alloc_zeroed(1, sizeof *step->slots);
        slot_set_add(step->slots, stable);
    }
}

bool plan_repair_assign(const struct repair *repair)
{
    const struct model *model = repair->model;
    int lost = model_find_id(model, &repair->finding->node);
    struct successor successor = { SUCCESSOR_NONE };
    struct error outdated;
    if (!old_views_check_claim(
            model, lost != MODEL_NOBODY ? model->nodes[lost]->shard : -1, &outdated)) {
        if (!plan_repair_may_lose(repair, outdated.text))
            return false;
        plan_note(repair->plan, "warning: %s", outdated.text);
    }
    if (lost != MODEL_NOBODY)
        successor = successor_find(model, lost);
    if (successor.kind == SUCCESSOR_CERTAIN) {
        plan_repair_add_claim(repair, successor.node, repair->finding->slots);
        return true;
    }
    if (!plan_repair_knows_all_keys(repair) || !plan_repair_knows_replicas(repair) ||
        !plan_repair_finds_keys(repair) || !plan_repair_knows_owners(repair))
        return false;
    struct shares shares = { memory_alloc_zeroed(model->node_count, sizeof *shares.sets),
        memory_alloc_zeroed(model->node_count, sizeof *shares.counts) };
    bool possible = plan_repair_choose_owners(repair, &shares);
    for (int i = 0; possible && i < (int)model->node_count; i++)
        if (shares.counts[i] > 0)
            plan_repair_add_claim(repair, i, &shares.sets[i]);
    for (int i = 0; possible && i < (int)model->node_count; i++) {
        if (shares.counts[i] > 0) {
            plan_repair_tell_importers(repair, i, &shares.sets[i]);
            plan_repair_clear_marks(repair, i, &shares.sets[i]);
        }
    }
    free(shares.sets);
    free(shares.counts);
    plan_repair_note_loss(repair);
    return possible || error_set(repair->error, "no reachable primary can take the slots");
}
