/* The CLUSTER commands on slots. The error texts are those of Redis 7.0, because clients compare
 * them. */
#include "server/cluster/cluster_command.h"
#include "server/cluster/cluster_state.h"
#include "server/cluster/epoch.h"
#include "server/cluster/outgoing.h"

static bool cluster_check_ranges(struct cluster *cluster, const struct cluster_range *ranges,
    size_t count, bool adding, struct error *error)
{
    struct slot_set seen = {};
    for (size_t i = 0; i < count; i++) {
        for (unsigned slot = ranges[i].first; slot <= ranges[i].last; slot++) {
            bool has_owner = cluster->slots.owner[slot] != NULL;
            if (adding && has_owner)
                return error_set(error, "ERR Slot %u is already busy", slot);
            if (!adding && !has_owner)
                return error_set(error, "ERR Slot %u is already unassigned", slot);
            if (slot_set_has(&seen, slot))
                return error_set(error, "ERR Slot %u specified multiple times", slot);
            slot_set_add(&seen, slot);
        }
    }
    return true;
}

bool cluster_add_slots(struct cluster *cluster, const struct cluster_range *ranges, size_t count,
    int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    if (cluster->manual_failover.replica != NULL)
        return error_set(error, "ERR Can't add slots while a replica is taking over");
    if (!cluster_check_ranges(cluster, ranges, count, true, error))
        return false;
    for (size_t i = 0; i < count; i++)
        for (unsigned slot = ranges[i].first; slot <= ranges[i].last; slot++)
            ownership_assign(cluster, slot, cluster->myself);
    cluster_changed_synced(cluster);
    cluster_end_input(cluster);
    return true;
}

bool cluster_del_slots(struct cluster *cluster, const struct cluster_range *ranges, size_t count,
    int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    if (!cluster_check_ranges(cluster, ranges, count, false, error))
        return false;
    for (size_t i = 0; i < count; i++)
        for (unsigned slot = ranges[i].first; slot <= ranges[i].last; slot++)
            ownership_release(cluster, slot);
    cluster_changed_saved(cluster);
    cluster_end_input(cluster);
    return true;
}

bool cluster_flush_slots(struct cluster *cluster, int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    if (cluster->host.count_all_keys(cluster->host.context) != 0)
        return error_set(error, "ERR DB must be empty to perform CLUSTER FLUSHSLOTS.");
    ownership_clear_all_of(cluster, cluster->myself);
    cluster_changed_saved(cluster);
    cluster_end_input(cluster);
    return true;
}

/* The arguments of one SETSLOT. */
struct setslot {
    struct cluster *cluster;
    unsigned slot;
    struct bytes id;
    struct error *error;
};

static struct cluster_node *cluster_find_setslot_node(
    const struct setslot *set, const char *unknown)
{
    struct cluster_node *node = nodes_find_text(&set->cluster->nodes, set->id);
    if (node == NULL) {
        error_set(set->error, "ERR %s %.*s", unknown, (int)set->id.len, set->id.data);
        return NULL;
    }
    if (node_is_replica(node)) {
        error_set(set->error, "ERR Target node is not a master");
        return NULL;
    }
    return node;
}

static bool cluster_setslot_migrating(const struct setslot *set)
{
    struct cluster *cluster = set->cluster;
    if (cluster->slots.owner[set->slot] != cluster->myself)
        return error_set(set->error, "ERR I'm not the owner of hash slot %u", set->slot);
    struct cluster_node *node = cluster_find_setslot_node(set, "I don't know about node");
    if (node == NULL)
        return false;
    /* The current target may have keys already. A second one would take the slot without them. */
    const struct cluster_node *target = cluster->slots.migrating_to[set->slot];
    if (target != NULL && target != node && node_is_primary(target) &&
        !node_has(target, NODE_FAIL | NODE_NO_ADDRESS) &&
        !node_id_equal(&target->shard_id, &node->shard_id))
        return error_set(set->error,
            "ERR Hash slot %u is already migrating to %s. Finish that migration first, or cancel "
            "it with CLUSTER SETSLOT %u STABLE if that node has no keys in the slot",
            set->slot, target->id.text, set->slot);
    if (!epoch_tell_target(cluster, node))
        return error_set(set->error, "%s", "");
    slot_set_remove(&node->taken, set->slot); /* its next claim is a new one */
    ownership_set_migrating(cluster, set->slot, node);
    return true;
}

static bool cluster_setslot_importing(const struct setslot *set)
{
    struct cluster *cluster = set->cluster;
    if (cluster->slots.owner[set->slot] == cluster->myself)
        return error_set(set->error, "ERR I'm already the owner of hash slot %u", set->slot);
    struct cluster_node *node = cluster_find_setslot_node(set, "I don't know about node");
    if (node == NULL)
        return false;
    ownership_set_importing(cluster, set->slot, node);
    return true;
}

static bool cluster_setslot_stable(const struct setslot *set)
{
    ownership_set_importing(set->cluster, set->slot, NULL);
    ownership_set_migrating(set->cluster, set->slot, NULL);
    return true;
}

/* All nodes are told at once that this node no longer claims the slot. Otherwise one that has not
 * yet heard of the new owner could send it an UPDATE that names this node. */
static void cluster_give_slot_away(struct cluster *cluster, struct cluster_node *node)
{
    struct cluster_node *myself = cluster->myself;
    if (myself->slot_count == 0 && !cluster->config.allow_replica_migration)
        node_role_log_empty(cluster, node);
    if (myself->slot_count > 0 || !cluster->config.allow_replica_migration ||
        !ownership_may_leave_shard(cluster)) {
        outgoing_pong_to_all_soon(cluster);
        return;
    }
    cluster_log(cluster, LOG_NOTICE,
        "Configuration change detected. Reconfiguring myself as a replica of %s",
        node_label(node).text);
    node_role_become_replica(cluster, node);
}

static bool cluster_may_end_import(struct cluster *cluster, unsigned slot, struct error *error)
{
    if (ownership_may_end_import(cluster, slot))
        return true;
    if (cluster->lease.lost == 0 || !lease_is_long_lost(cluster))
        return error_set(error, "%s", "");
    return error_set(error, "CLUSTERDOWN This node can't take a slot until a majority of the "
                            "primaries has confirmed that no replica has replaced it");
}

static bool cluster_setslot_node(const struct setslot *set)
{
    struct cluster *cluster = set->cluster;
    struct cluster_node *myself = cluster->myself;
    struct cluster_node *node = cluster_find_setslot_node(set, "Unknown node");
    if (node == NULL)
        return false;
    bool was_mine = cluster->slots.owner[set->slot] == myself;
    bool was_importing = cluster->slots.importing_from[set->slot] != NULL;
    if (node == myself && was_importing && !cluster_may_end_import(cluster, set->slot, set->error))
        return false;
    size_t keys = cluster->host.count_keys(cluster->host.context, set->slot);
    if (was_mine && node != myself && keys == CLUSTER_KEYS_UNKNOWN)
        return error_set(set->error, "%s", "");
    if (was_mine && node != myself && keys != 0)
        return error_set(set->error,
            "ERR Can't assign hashslot %u to a different node while I still hold keys for this "
            "hash slot.",
            set->slot);
    if (was_mine && node != myself && cluster->slots.migrating_to[set->slot] == node)
        slot_moves_tell_target(cluster, node, set->slot);
    if (keys == 0)
        ownership_set_migrating(cluster, set->slot, NULL);
    if (node == myself && was_importing)
        ownership_end_import(cluster, set->slot);
    ownership_assign(cluster, set->slot, node);
    if (was_mine && node != myself)
        cluster_give_slot_away(cluster, node);
    return true;
}

static bool (*const cluster_setslot_actions[])(const struct setslot *set) = {
    [CLUSTER_SETSLOT_MIGRATING] = cluster_setslot_migrating,
    [CLUSTER_SETSLOT_IMPORTING] = cluster_setslot_importing,
    [CLUSTER_SETSLOT_STABLE] = cluster_setslot_stable,
    [CLUSTER_SETSLOT_NODE] = cluster_setslot_node,
};

bool cluster_may_set_slot(const struct cluster *cluster, struct error *error)
{
    return node_is_primary(cluster->myself) ||
           error_set(error, "ERR Please use SETSLOT only with masters.");
}

bool cluster_set_slot(struct cluster *cluster, unsigned slot, enum cluster_setslot action,
    struct bytes id, int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    struct setslot set = { cluster, slot, id, error };
    if (!cluster_may_set_slot(cluster, error))
        return false;
    if (health_awaits_replica(cluster)) /* its slots may only seem to be empty */
        return error_set(error, "%s", "");
    if (cluster->manual_failover.replica != NULL) /* that replica could miss the change */
        return error_set(error, "%s", "");
    if ((action == CLUSTER_SETSLOT_MIGRATING || action == CLUSTER_SETSLOT_IMPORTING) &&
        cluster->host.has_unsaved_conf(cluster->host.context))
        return error_set(error, "ERR This node can't save its cluster configuration file");
    if (!cluster_setslot_actions[action](&set))
        return false;
    cluster_changed_saved(cluster);
    cluster_end_input(cluster);
    return true;
}

/* The PING follows the message of slot_moves.c on the same link, so its answer confirms that
 * message. */
bool cluster_replicas_confirm(
    struct cluster *cluster, struct cluster_confirmation *confirmation, int64_t now)
{
    cluster_begin_input(cluster, now);
    bool is_first = confirmation->since == 0;
    unsigned confirmed = 0;
    if (is_first)
        confirmation->since = cluster->now;
    slot_moves_tell_changes(cluster);
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node->primary != cluster->myself)
            continue;
        if (!is_first && node->confirmed >= confirmation->since) {
            confirmed++;
        } else if (link_is_up(node) && !node_has(node, NODE_FAIL | NODE_PFAIL)) {
            confirmation->needed += is_first;
            if (is_first && node->link->timed_ping_sent == cluster->now)
                confirmation->since = cluster->now + 1; /* that PING preceded the message */
            if (is_first || node->ping_sent == 0)
                outgoing_ping(cluster, node->link, MESSAGE_PING);
        }
    }
    return confirmed >= confirmation->needed || !node_is_primary(cluster->myself);
}
