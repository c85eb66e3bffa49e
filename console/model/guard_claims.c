/* The guard's checks while two nodes claim a slot. As soon as the one with the lower config epoch
 * hears of the other's claim, it deletes its keys in that slot. A MEET can cause that, and a new
 * epoch can change which of the two it is. */
#include "console/model/guard.h"

#include "common/text.h"

/* Such nodes settle the matter without a MEET. During a reshard, they also appear to claim the same
 * slot whenever it moves between the polls of the two. Valkey keeps reconnecting to a forgotten
 * node, but drops it again before it has learned its config epoch. */
static bool guard_are_connected(const struct model *model, int owner, int second)
{
    int64_t age;
    return model_opinion(model, owner, second, &age) == MODEL_THINKS_OK &&
           model_opinion(model, second, owner, &age) == MODEL_THINKS_OK &&
           (model_find_line(model, second, owner)->node->config_epoch != 0 ||
               model->nodes[owner]->config_epoch == 0);
}

/* A node that has lost its nodes.conf claims the slots of the keys that it has loaded. plan_rejoin
 * decides what becomes of them. */
static bool guard_is_alone(const struct model *model, int node)
{
    return model->nodes[node]->view.line_count == 1;
}

static bool guard_knows(const struct model *model, int viewer, int about)
{
    return model_find_line(model, viewer, about) != NULL;
}

/* Whether both answer, but know no owner of slots in common. Each knows itself, so they don't know
 * each other either. */
static bool guard_are_strangers(const struct model *model, int one, int other)
{
    if (!model_node_responds(model->nodes[one]) || !model_node_responds(model->nodes[other]) ||
        !model->nodes[one]->has_view || !model->nodes[other]->has_view)
        return false;
    for (int i = 0; i < (int)model->node_count; i++)
        if ((i == one || i == other || model->nodes[i]->slot_count > 0) &&
            guard_knows(model, one, i) && guard_knows(model, other, i))
            return false;
    return true;
}

static bool guard_is_successor(const struct model_node *node, const struct model_node *former)
{
    const char *id = node->figures.replid2;
    return id[strspn(id, "0")] != '\0' &&
           (strcmp(id, former->figures.replid) == 0 || strcmp(id, former->figures.replid2) == 0);
}

static bool guard_is_known_to_peers(const struct model *model, int viewer, int about)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (guard_knows(model, viewer, i) && guard_knows(model, i, about))
            return true;
    return false;
}

/* Whether several primaries that are unknown in the cluster of `one` claim its slots. They may well
 * know that cluster, after a handshake that wasn't returned. Former primaries that were forgotten
 * after a failover aren't a cluster of their own. */
static bool guard_has_rival_cluster(const struct model *model, int one, int other)
{
    bool are_several = false;
    if (!model_node_responds(model->nodes[one]) || guard_is_alone(model, one) ||
        guard_is_known_to_peers(model, one, other))
        return false;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        int owner = model->slots[s].owner, second = model->slots[s].second_owner;
        if (second == MODEL_NOBODY ||
            guard_knows(model, one, owner) == guard_knows(model, one, second))
            continue;
        if (guard_is_successor(model->nodes[owner], model->nodes[second]) ||
            guard_is_successor(model->nodes[second], model->nodes[owner]))
            return false;
        int outsider = guard_knows(model, one, owner) ? second : owner;
        are_several |= outsider != other && guard_knows(model, outsider, other);
    }
    return are_several;
}

/* Whether the viewer knows this node, or is unknown to it but knows another node of its cluster. */
static bool guard_leads_to(const struct model *model, int viewer, int node)
{
    for (int i = 0; i < (int)model->node_count && !guard_knows(model, node, viewer); i++)
        if (guard_knows(model, viewer, i) && guard_knows(model, node, i))
            return true;
    return guard_knows(model, viewer, node);
}

struct guard_strangers guard_find_strangers(const struct model *model)
{
    struct guard_strangers pair = { MODEL_NOBODY, MODEL_NOBODY, MODEL_NOBODY };
    for (unsigned s = 0; model->disputed > 0 && s < SLOT_COUNT; s++) {
        const struct model_slot *slot = &model->slots[s];
        if (slot->second_owner == MODEL_NOBODY ||
            (slot->owner == pair.one && slot->second_owner == pair.other))
            continue;
        pair.one = slot->owner;
        pair.other = slot->second_owner;
        if (!guard_are_strangers(model, pair.one, pair.other)) {
            if (guard_has_rival_cluster(model, pair.one, pair.other))
                return (struct guard_strangers){ pair.one, pair.other, pair.other, true };
            if (guard_has_rival_cluster(model, pair.other, pair.one))
                return (struct guard_strangers){ pair.one, pair.other, pair.one, true };
            continue;
        }
        for (int i = 0; i < (int)model->node_count; i++)
            if (i != pair.one && i != pair.other && guard_leads_to(model, i, pair.one) &&
                guard_leads_to(model, i, pair.other))
                pair.link = i;
        /* No node knows the ID of one that has only lost its nodes.conf. */
        if (pair.link != MODEL_NOBODY ||
            !(guard_is_alone(model, pair.one) || guard_is_alone(model, pair.other)))
            return pair;
    }
    return (struct guard_strangers){ MODEL_NOBODY, MODEL_NOBODY, MODEL_NOBODY };
}

bool guard_check_one_cluster(const struct model *model, struct error *error)
{
    struct guard_strangers strangers = guard_find_strangers(model);
    return strangers.one == MODEL_NOBODY ||
           error_set(error, "%s and %s are in two different clusters: see slotctl check",
               finding_node_name(model, strangers.one).text,
               finding_node_name(model, strangers.other).text);
}

static bool guard_endangers_slot(
    const struct model *model, const struct guard_request *request, unsigned slot)
{
    int owner = model->slots[slot].owner, second = model->slots[slot].second_owner;
    if (second == MODEL_NOBODY)
        return false;
    if (model_node_is_lost(model->nodes[owner]) || model_node_is_lost(model->nodes[second])) {
        if (request->accepted != NULL && slot_set_has(request->accepted, slot))
            return false;
    } else if (request->action != GUARD_RAISE_EPOCH && guard_are_connected(model, owner, second)) {
        return false;
    }
    return request->action != GUARD_JOIN ||
           !(guard_is_alone(model, owner) || guard_is_alone(model, second));
}

struct finding_text guard_describe_claims(
    const struct model *model, const struct guard_request *request)
{
    struct finding_text text = { "" };
    for (unsigned s = 0; s < SLOT_COUNT && text.text[0] == '\0'; s++)
        if (guard_endangers_slot(model, request, s))
            text_print(text.text, sizeof text.text,
                "%s would delete its keys in slots that it claims but %s owns",
                finding_node_name(model, model->slots[s].second_owner).text,
                finding_node_name(model, model->slots[s].owner).text);
    return text;
}

bool guard_check_claims(
    const struct model *model, const struct guard_request *request, struct error *error)
{
    struct finding_text risk = guard_describe_claims(model, request);
    return risk.text[0] == '\0' ||
           error_set(
               error, "%s: resolve slots-claimed-twice first, as slotctl check advises", risk.text);
}

/* No slot changes its owner while the cluster is down, or if the target is lost. The repair of such
 * a move may even need the new epoch. */
bool guard_check_new_epoch(
    const struct model *model, int index, const struct slot_set *claimed, struct error *error)
{
    const struct model_node *node = model->nodes[index];
    bool gives_slots = node->figures.exporting_slots > 0 || node->figures.export_memory > 0;
    for (size_t i = 0; i < node->view.move_count; i++) {
        const struct topology_move *move = &node->view.moves[i];
        int target = move->importing ? MODEL_NOBODY : model_find_id(model, &move->peer);
        gives_slots |= target != MODEL_NOBODY && !model_node_is_lost(model->nodes[target]) &&
                       (claimed == NULL || !slot_set_has(claimed, move->slot));
    }
    return !gives_slots || !node->says_ok ||
           error_set(error,
               "%s is migrating slots. With a new config epoch, it could reclaim one whose keys "
               "have moved, and these would be deleted. Wait until the move has ended, or run "
               "slotctl fix slots-open",
               finding_node_name(model, index).text);
}

static bool guard_wants_any(const struct model_node *node, const struct slot_set *slots)
{
    struct slot_set claimed = model_view_slots(&node->view, &node->id);
    for (size_t m = 0; m < node->view.move_count; m++)
        if (node->view.moves[m].importing)
            slot_set_add(&claimed, node->view.moves[m].slot);
    return slot_set_overlaps(&claimed, slots);
}

bool guard_check_outsiders(
    const struct model *model, int receiver, const struct slot_set *slots, struct error *error)
{
    int primary = receiver != MODEL_NOBODY && model->nodes[receiver]->replica
                      ? guard_primary_of(model, receiver)
                      : receiver;
    int checked = MODEL_NOBODY;
    for (unsigned s = 0; model->disputed > 0 && s < SLOT_COUNT; s++) {
        int owner = model->slots[s].owner, second = model->slots[s].second_owner;
        if (second == MODEL_NOBODY || owner == checked ||
            (second != primary && !slot_set_has(slots, s)))
            continue;
        if (model_is_outsider(model, owner))
            return error_set(error,
                "the other nodes have forgotten %s, which would delete its keys in the slots that "
                "%s claims, too: resolve slots-claimed-twice first, as slotctl check advises",
                finding_node_name(model, owner).text, finding_node_name(model, second).text);
        checked = owner;
    }
    return true;
}

/* Valkey claims a slot that it is importing as soon as the source gives it up, and rejoins its
 * cluster a minute after CLUSTER FORGET. */
bool guard_check_forgotten(
    const struct model *model, int receiver, const struct slot_set *slots, struct error *error)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (model->nodes[i]->has_view &&
            (i == receiver || guard_wants_any(model->nodes[i], slots)) &&
            model_is_forgotten(model, i))
            return error_set(error,
                "the other nodes have forgotten %s, which %s. Run slotctl fix first",
                finding_node_name(model, i).text,
                i == receiver ? "would receive the slots"
                              : "claims or imports some of these slots, and may have keys in them");
    return guard_check_outsiders(model, receiver, slots, error);
}
