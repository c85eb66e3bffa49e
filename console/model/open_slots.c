/* Where the move of an open slot can be finished.
 *
 * A migrating slot names its target. By the time the console polls, that node may have become a
 * replica, or may be lost. The keys that had arrived there have been replicated to its whole shard,
 * so a replica that took over has them, too. That is why the move is finished at the primary that
 * this shard has now. It can't be finished if the shard has no primary that answers, or if that
 * primary is the slot's own source. */
#include "console/model/open_slots.h"

#include "common/text.h"
#include "console/model/format.h"
#include "console/model/migration_job.h"
#include "console/model/recovery.h"

int open_slots_named_target(const struct model_slot *slot)
{
    return slot->migrating_to != MODEL_NOBODY ? slot->migrating_to : slot->importing_at;
}

bool open_slots_has(const struct model *model, unsigned slot)
{
    return open_slots_named_target(&model->slots[slot]) != MODEL_NOBODY;
}

bool open_slots_is_leftover(const struct model *model, unsigned slot)
{
    const struct model_slot *state = &model->slots[slot];
    return state->importing_at != MODEL_NOBODY && state->owner != MODEL_NOBODY &&
           state->owner != state->importing_at && state->migrating_to == MODEL_NOBODY &&
           (slot_set_has(&model->nodes[state->importing_at]->leftovers, slot) ||
               (model->nodes[state->importing_at]->imported_keys_are_from_rdb &&
                   model->open_keys[slot] > 0));
}

bool open_slots_moves_onto_leftovers(const struct model *model, unsigned slot)
{
    int target = open_slots_target(model, slot);
    return model->slots[slot].migrating_to != MODEL_NOBODY && target != MODEL_NOBODY &&
           slot_set_has(&model->nodes[target]->leftovers, slot);
}

static bool open_slots_has_followed(const struct model_node *node, const struct model_node *other)
{
    return node != other && !model_node_is_slotd(node) && node->figures.second_offset > 0 &&
           (strcmp(node->figures.replid2, other->figures.replid) == 0 ||
               strcmp(node->figures.replid2, other->figures.replid2) == 0);
}

bool open_slots_has_old_copy(const struct model *model, int node, unsigned slot)
{
    int owner = model->slots[slot].owner;
    return slot_set_has(&model->nodes[node]->leftovers, slot) ||
           (owner != MODEL_NOBODY &&
               open_slots_has_followed(model->nodes[node], model->nodes[owner]));
}

/* The primary that the node's shard has now. */
static int open_slots_primary_of(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    if (node->replica)
        return model_find_id(model, &node->primary);
    return node->shard >= 0 && model_node_is_lost(node) ? model->shards[node->shard].primary
                                                        : index;
}

int open_slots_target(const struct model *model, unsigned slot)
{
    int named = open_slots_named_target(&model->slots[slot]);
    int primary = named != MODEL_NOBODY ? open_slots_primary_of(model, named) : MODEL_NOBODY;
    if (primary == MODEL_NOBODY || model->nodes[primary]->replica ||
        model_node_is_lost(model->nodes[primary]))
        return MODEL_NOBODY;
    bool is_source = primary == model->slots[slot].owner && primary == model->slots[slot].source;
    return is_source ? MODEL_NOBODY : primary;
}

int open_slots_other_end(const struct model *model, unsigned slot)
{
    const struct model_slot *state = &model->slots[slot];
    int target = open_slots_target(model, slot);
    if (target != state->owner || state->source == MODEL_NOBODY)
        return target;
    int source = open_slots_primary_of(model, state->source);
    return source != state->owner ? source : MODEL_NOBODY;
}

int open_slots_lost_target(const struct model *model, unsigned slot)
{
    int named = open_slots_named_target(&model->slots[slot]);
    int primary = named != MODEL_NOBODY ? open_slots_primary_of(model, named) : MODEL_NOBODY;
    return primary != MODEL_NOBODY && model_node_is_lost(model->nodes[primary]) ? primary
                                                                                : MODEL_NOBODY;
}

int open_slots_successor(const struct model *model, unsigned slot)
{
    int primary = open_slots_lost_target(model, slot);
    if (primary == MODEL_NOBODY)
        return MODEL_NOBODY;
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    return recovery.copy != RECOVERY_NO_COPY ? recovery.replica : MODEL_NOBODY;
}

static bool open_slots_deletes_if_promoted(const struct model *model, int replica)
{
    return model_node_deletes_strays_if_promoted(model->nodes[replica]);
}

bool open_slots_trims_if_promoted(const struct model *model, int replica)
{
    return migration_job_commands(&model->nodes[replica]->figures) == MIGRATION_REDIS;
}

bool open_slots_check_replicas(const struct model *model, int primary, struct error *error)
{
    int replica = model_find_replica(model, primary, open_slots_deletes_if_promoted);
    return replica == MODEL_NOBODY || model_node_deletes_strays(model->nodes[primary]) ||
           error_set(error,
               "replica %s (%s) would not learn of the move from its primary %s (%s), so in a "
               "failover it could delete the keys that have arrived. Fail over to that replica or "
               "replace it first",
               finding_node_name(model, replica).text, model->nodes[replica]->figures.version,
               finding_node_name(model, primary).text, model->nodes[primary]->figures.version);
}

int open_slots_unaware_replica(const struct model *model, unsigned slot)
{
    int primary = model->slots[slot].importing_at;
    for (int i = 0; primary != MODEL_NOBODY && i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node_id_equal(&node->primary, &model->nodes[primary]->id) && node->has_view &&
            open_slots_deletes_if_promoted(model, i) && !model_view_has_move(&node->view, slot))
            return i;
    }
    return MODEL_NOBODY;
}

bool open_slots_may_have_lost_keys(const struct model *model, unsigned slot)
{
    const struct model_slot *state = &model->slots[slot];
    int target = open_slots_target(model, slot);
    return target != MODEL_NOBODY && target != state->owner && state->importing_at != target &&
           model->open_keys[slot] == 0 &&
           (open_slots_deletes_if_promoted(model, target) ||
               open_slots_trims_if_promoted(model, target));
}

struct finding_text open_slots_describe_lost_target(
    const struct model *model, const struct model_lost_target *target)
{
    struct finding_text text;
    int node = node_id_is_set(&target->node) ? model_find_id(model, &target->node) : MODEL_NOBODY;
    text_print(text.text, sizeof text.text,
        "%s %s, and may have the only copy of keys that operation %u (see slotctl resume) has "
        "moved to it",
        node != MODEL_NOBODY ? finding_node_name(model, node).text : "the target of a move",
        node != MODEL_NOBODY ? "doesn't answer" : "is no longer in the cluster", target->operation);
    return text;
}

bool open_slots_fail_lost_target(const struct model *model, int target, struct error *error)
{
    struct slot_set slots = {};
    struct buffer ranges = {};
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (open_slots_named_target(&model->slots[s]) == target ||
            open_slots_lost_target(model, s) == target)
            slot_set_add(&slots, s);
    format_ranges(&slots, 20, &ranges);
    if (ranges.len > 0 && ranges.data[ranges.len - 1] == '.') /* fix names the remaining slots */
        ranges.len -= sizeof ",..." - 1;
    error_set(error,
        "%s doesn't answer, and may have the only copy of keys that were being moved to it. "
        "Recover it as slotctl check advises, or give up these keys with slotctl fix slots-open "
        "--accept-loss %.*s",
        finding_node_name(model, target).text, (int)ranges.len, ranges.data);
    buffer_free(&ranges);
    return false;
}

bool open_slots_is_target(const struct model *model, int node, unsigned slot)
{
    return model->slots[slot].importing_at == node || open_slots_target(model, slot) == node;
}
