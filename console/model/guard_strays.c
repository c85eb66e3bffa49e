/* The guard's checks for keys that a node has in the slots of others, and for open slots. */
#include "console/model/guard.h"

#include "console/model/format.h"
#include "console/model/open_slots.h"
#include "console/model/replica_json.h"

static bool guard_fail_open(const struct model *model, int node, unsigned slot, struct error *error)
{
    if (open_slots_is_leftover(model, slot))
        return error_set(error,
            "%s has a copy of slot %u, which may be outdated but may also be the only one: run "
            "slotctl check, "
            "and merge or discard it first",
            finding_node_name(model, model->slots[slot].importing_at).text, slot);
    return error_set(error,
        "slot %u is open, and %s is one end of its move, so keys could be left behind: wait for "
        "the reshard to end, or run slotctl fix slots-open",
        slot, finding_node_name(model, node).text);
}

static bool guard_check_hidden(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = model->nodes[index];
    struct format keys;
    if (!node->replica && node->hidden_keys_unknown)
        return error_set(error,
            "%s may have the only copy of keys in slots that it doesn't own, and they can't be "
            "counted: make sure that it answers, and that this user may run CLUSTER SLOT-STATS",
            finding_node_name(model, index).text);
    return node->replica || node->hidden_keys == 0 ||
           error_set(error,
               "%s has %s in slots that it doesn't own, and may have the only copy: run slotctl "
               "check, and merge or discard them first",
               finding_node_name(model, index).text, format_keys(&keys, node->hidden_keys));
}

/* The heir gets the keys of the primary: it is its replica, or the primary itself after a restart.
 * Valkey keeps those of other nodes' slots only if it knows that they are being imported. */
bool guard_check_strays(const struct model *model, int heir, int primary, struct error *error)
{
    const struct model_node *node = model->nodes[heir];
    struct slot_set closed = {};
    struct format keys;
    bool deletes = heir == primary ? model_node_deletes_strays(node)
                                   : model_node_deletes_strays_if_promoted(node);
    if (!deletes || model->nodes[primary]->replica)
        return true;
    if (heir == primary && node->strays_unknown)
        return error_set(error,
            "%s may have keys in slots that it doesn't own, which Valkey deletes in a restart, and "
            "they can't be counted: make sure that this user may run CLUSTER COUNTKEYSINSLOT and "
            "SELECT",
            finding_node_name(model, primary).text);
    slot_set_add_range(&closed, 0, SLOT_COUNT - 1);
    for (size_t i = 0; i < node->view.move_count; i++)
        slot_set_remove(&closed, node->view.moves[i].slot);
    int64_t strays = model_node_count_strays(model->nodes[primary], &closed);
    if (strays == 0 && heir != primary)
        strays = recovery_count_strays(model, heir);
    return strays == 0 ||
           error_set(error,
               "%s has %s in slots that it doesn't own, and Valkey deletes such keys in a failover "
               "or restart: run slotctl fix slots-open keys-elsewhere first",
               finding_node_name(model, primary).text, format_keys(&keys, strays));
}

bool guard_check_restart(const struct model *model, int node, struct error *error)
{
    return guard_check_hidden(model, node, error) && guard_check_strays(model, node, node, error) &&
           guard_check_save(model, node, error);
}

/* Clients find the keys of an open slot only as long as both ends know of the move, and of each
 * other. A lost node is left to the recovery of its shard. */
bool guard_check_retire(const struct model *model, int node, struct error *error)
{
    if (model_node_is_lost(model->nodes[node]))
        return true;
    for (unsigned s = 0; model->open > 0 && s < SLOT_COUNT; s++) {
        const struct model_slot *slot = &model->slots[s];
        bool is_imported = slot->owner == node && slot->importing_at != MODEL_NOBODY &&
                           !model_node_is_lost(model->nodes[slot->importing_at]) &&
                           !open_slots_is_leftover(model, s); /* its source has failed over */
        if (slot->migrating_to == node || slot->importing_at == node || is_imported ||
            (slot->source == node && slot->migrating_to != MODEL_NOBODY))
            return guard_fail_open(model, node, s, error);
    }
    if (!model->nodes[node]->replica && model->nodes[node]->hidden_keys_postponed)
        return error_set(error,
            "%s is migrating or trimming slots, so its keys in slots that it doesn't own can't be "
            "counted: try again when that has ended",
            finding_node_name(model, node).text);
    int primary = guard_primary_of(model, node);
    return guard_check_restart(model, node, error) &&
           (primary == MODEL_NOBODY || guard_check_snapshot(model, primary, error));
}

/* A Redis or Valkey target that takes its slot before it hears of the election deletes the keys. */
static bool guard_may_miss_election(const struct model *model, const struct topology_move *move)
{
    int target = move->importing ? MODEL_NOBODY : model_find_id(model, &move->peer);
    return target != MODEL_NOBODY && model->nodes[target]->contact != MODEL_PORT_CLOSED &&
           !model_node_is_slotd(model->nodes[target]);
}

/* A replica of slotd or Valkey knows the open slots of its primary, and continues their moves. It
 * also knows the leftovers. If the replica has the only copy of documents, no move can be finished
 * until it has taken over. */
bool guard_check_inherits_moves(
    const struct model *model, int replica, int primary, struct error *error)
{
    const struct model_view *own = &model->nodes[replica]->view,
                            *its = &model->nodes[primary]->view;
    struct slot_set known = model->nodes[replica]->leftovers;
    if (replica_json_is_only_copy(model, replica))
        return true;
    for (size_t i = 0; i < own->move_count; i++)
        slot_set_add(&known, own->moves[i].slot);
    for (size_t i = 0; i < its->move_count; i++)
        if (open_slots_has(model, its->moves[i].slot) &&
            (!slot_set_has(&known, its->moves[i].slot) ||
                guard_may_miss_election(model, &its->moves[i])))
            return guard_fail_open(model, primary, its->moves[i].slot, error);
    /* Redis 7.0 ignores a new owner of a slot that it imports, and then reports CLUSTERDOWN. */
    for (unsigned s = 0; model->open > 0 && s < SLOT_COUNT; s++) {
        const struct model_slot *slot = &model->slots[s];
        if (slot->owner == primary && slot->importing_at != MODEL_NOBODY &&
            !model_node_is_slotd(model->nodes[slot->importing_at]))
            return guard_fail_open(model, primary, s, error);
    }
    return true;
}

bool guard_check_no_import(const struct model *model, int index, struct error *error)
{
    for (unsigned s = 0; model->open > 0 && s < SLOT_COUNT; s++)
        if (open_slots_is_target(model, index, s))
            return guard_fail_open(model, index, s, error);
    return true;
}

/* Whether the node is migrating all its slots while it imports another. No move among such nodes
 * can be finished before one of them is rolled back. */
static bool guard_is_swapping(const struct model *model, int node)
{
    bool imports = false;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        imports |= open_slots_is_target(model, node, s);
    return imports && guard_may_empty(model, node, &(struct slot_set){});
}

static bool guard_fail_importing(const struct model *model, unsigned slot, struct error *error)
{
    int owner = model->slots[slot].owner;
    if (open_slots_is_leftover(model, slot))
        return guard_fail_open(model, model->slots[slot].importing_at, slot, error);
    if (owner != MODEL_NOBODY && guard_is_swapping(model, owner))
        return error_set(error,
            "it is importing slot %u. To roll that move back, run CLUSTER SETSLOT %u STABLE on %s, "
            "and immediately afterwards slotctl fix slots-open",
            slot, slot, finding_node_name(model, owner).text);
    return error_set(error,
        "it is importing slot %u. Wait for the reshard to end, or run slotctl fix slots-open",
        slot);
}

/* Whether the primary has no keys outside these slots, and is receiving none. */
static bool guard_check_other_slots(
    const struct model *model, int index, const struct slot_set *slots, struct error *error)
{
    struct slot_set others = {};
    struct format keys;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        if (slot_set_has(slots, s))
            continue;
        slot_set_add(&others, s);
        if (open_slots_is_target(model, index, s))
            return guard_fail_importing(model, s, error);
    }
    int64_t strays = model_node_count_strays(model->nodes[index], &others);
    if (strays > 0)
        return error_set(error,
            "it has %s in slots that it doesn't own. Run slotctl fix keys-elsewhere first",
            format_keys(&keys, strays));
    return guard_check_hidden(model, index, error);
}

/* A primary that loses its last slot becomes a replica of the new owner, as do its replicas. The
 * full sync deletes all keys that they still have. */
bool guard_check_emptied(
    const struct model *model, int index, const struct slot_set *leaving, struct error *error)
{
    if (guard_check_other_slots(model, index, leaving, error))
        return true;
    if (model->nodes[index]->slot_count == 0)
        return error_prefix(
            error, "%s may have keys that no other node has", finding_node_name(model, index).text);
    return error_prefix(error,
        "%s must keep its highest slot for now, because a primary that loses all its slots "
        "becomes a replica and deletes its keys",
        finding_node_name(model, index).text);
}

/* Several operations can empty a node together, although each takes only some of its slots. But one
 * of them has to take the highest slot, which stays the highest however many lower ones leave.
 * Slots that are already migrating don't count, so that their moves can be finished. */
bool guard_may_empty(const struct model *model, int node, const struct slot_set *leaving)
{
    struct slot_set closed = model->nodes[node]->slots;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (model->slots[s].migrating_to != MODEL_NOBODY)
            slot_set_remove(&closed, s);
    return guard_may_empty_slots(&closed, leaving);
}

bool guard_may_empty_slots(const struct slot_set *closed, const struct slot_set *leaving)
{
    for (unsigned s = SLOT_COUNT; s-- > 0;)
        if (slot_set_has(closed, s))
            return slot_set_has(leaving, s);
    return true;
}
