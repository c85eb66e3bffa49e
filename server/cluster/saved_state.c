/* After a restart this node knows the same nodes, slots and epochs as before. Times (which node
 * answered when) are reset. */
#include "server/cluster/saved_state.h"

#include "common/memory.h"
#include "server/cluster/cluster_state.h"
#include "server/cluster/membership.h"
#include <inttypes.h>
#include <stdlib.h>

static bool saved_state_restore_node(
    struct cluster *cluster, const struct topology_node *saved, struct error *error)
{
    unsigned flags = saved->flags & ~(unsigned)NODE_MEET;
    if ((flags & NODE_REPLICA) == 0)
        flags |= NODE_PRIMARY;
    struct cluster_node *node = nodes_add(&cluster->nodes, &saved->id, flags, cluster->now);
    if (node == NULL)
        return error_set(
            error, "node %s is listed twice, or there are too many nodes", saved->id.text);
    if ((flags & NODE_MYSELF) != 0)
        cluster->myself = node;
    node->address = saved->address;
    node->other_port = saved->tls_port;
    if (saved->has_tls_port && cluster->config.tls) {
        node->address.port = saved->tls_port;
        node->other_port = saved->address.port;
    }
    memcpy(node->hostname, saved->hostname, sizeof(node->hostname));
    node->shard_id = node_id_is_set(&saved->shard_id) ? saved->shard_id : saved->id;
    node->config_epoch = node->shard_epoch = saved->config_epoch;
    node->ping_sent = saved->ping_sent != 0 ? cluster->now : 0;
    node->pong_received = saved->pong_received != 0 ? cluster->now : 0;
    node->fail_time = (flags & NODE_FAIL) != 0 ? cluster->now : 0;
    if ((flags & (NODE_FAIL | NODE_PFAIL)) == 0)
        node->lease_granted = cluster->now; /* it may have been granted just before the restart */
    if (cluster->current_epoch < node->config_epoch)
        cluster->current_epoch = node->config_epoch;
    return true;
}

static void saved_state_restore_primary(struct cluster *cluster, const struct topology_node *saved)
{
    struct cluster_node *node = nodes_find(&cluster->nodes, &saved->id);
    struct cluster_node *primary = nodes_find(&cluster->nodes, &saved->primary);
    if (!node_is_replica(node) || primary == NULL || primary == node)
        return;
    node_set_primary(node, primary);
    if (!node_id_is_set(&saved->shard_id)) /* the file is from Redis 7.0 */
        node->shard_id = primary->shard_id;
}

static void saved_state_restore_slots(struct cluster *cluster, const struct topology_node *saved)
{
    struct cluster_node *node = nodes_find(&cluster->nodes, &saved->id);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&saved->slots, slot) && cluster->slots.owner[slot] == NULL)
            ownership_assign(cluster, slot, node);
}

static void saved_state_restore_moves(struct cluster *cluster, const struct topology_node *saved)
{
    for (size_t i = 0; i < saved->move_count; i++) {
        const struct topology_move *move = &saved->moves[i];
        struct cluster_node *peer = nodes_find(&cluster->nodes, &move->peer);
        if (peer == NULL || peer == cluster->myself)
            continue;
        bool is_mine = cluster->slots.owner[move->slot] == node_shard_primary(cluster->myself);
        if (move->importing && !is_mine)
            ownership_set_importing(cluster, move->slot, peer);
        else if (!move->importing && is_mine)
            ownership_set_migrating(cluster, move->slot, peer);
    }
}

bool saved_state_restore(struct cluster *cluster, const struct topology *saved, struct error *error)
{
    cluster->current_epoch = saved->current_epoch;
    cluster->last_vote_epoch = saved->last_vote_epoch;
    cluster->shard_joined_ms = saved->shard_joined_ms;
    for (size_t i = 0; i < saved->count; i++)
        if ((saved->nodes[i].flags & NODE_HANDSHAKE) == 0 &&
            !saved_state_restore_node(cluster, &saved->nodes[i], error))
            return false;
    if (cluster->myself == NULL)
        return error_set(error, "no node has the flag \"myself\"");
    membership_doubt_my_ip(cluster);
    for (size_t i = 0; i < saved->count; i++) {
        if ((saved->nodes[i].flags & NODE_HANDSHAKE) == 0) {
            saved_state_restore_primary(cluster, &saved->nodes[i]);
            saved_state_restore_slots(cluster, &saved->nodes[i]);
        }
    }
    for (size_t i = 0; i < saved->count; i++)
        if ((saved->nodes[i].flags & NODE_MYSELF) != 0)
            saved_state_restore_moves(cluster, &saved->nodes[i]);
    cluster->slots.leftovers = saved->leftovers;
    node_role_restored(cluster);
    cluster_log(cluster, LOG_NOTICE, "Node configuration loaded, I'm %s", cluster->myself->id.text);
    return true;
}

static void saved_state_write_node(
    const struct cluster *cluster, const struct cluster_node *node, struct buffer *out)
{
    struct topology_node line = {
        .id = node->id,
        .address = node->address,
        .shard_id = node->shard_id,
        .flags = node->flags,
        .ping_sent = node->ping_sent,
        .pong_received = node->pong_received,
        .config_epoch = node->config_epoch,
        .connected = node == cluster->myself || link_is_up(node),
        .slots = node->slots,
    };
    memcpy(line.hostname, node->hostname, sizeof(line.hostname));
    line.has_tls_port = cluster->config.tls || node->other_port != 0;
    line.tls_port = cluster->config.tls ? node->address.port : node->other_port;
    line.address.port = cluster->config.tls ? node->other_port : node->address.port;
    if (node->primary != NULL) {
        line.primary = node->primary->id;
        line.config_epoch = node->primary->config_epoch;
    }
    unsigned moves = node == cluster->myself ? cluster->slots.moves : 0;
    for (unsigned slot = 0; slot < SLOT_COUNT && line.move_count < moves; slot++) {
        const struct cluster_node *to = cluster->slots.migrating_to[slot];
        const struct cluster_node *from = cluster->slots.importing_from[slot];
        if (to != NULL)
            topology_add_move(&line, slot, false, &to->id);
        if (from != NULL)
            topology_add_move(&line, slot, true, &from->id);
    }
    topology_write_node(out, &line, true);
    free(line.moves);
}

/* Redis and Valkey skip variables that they don't know. */
static void saved_state_write_leftovers(const struct slot_set *slots, struct buffer *out)
{
    const char *before = "vars leftoverSlots ";
    if (slot_set_is_empty(slots))
        return;
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1) {
        buffer_printf(out, "%s%u-%u", before, first, last);
        before = ",";
    }
    buffer_append_char(out, '\n');
}

void saved_state_write(const struct cluster *cluster, struct buffer *out)
{
    for (size_t i = 0; i < cluster->nodes.count; i++)
        if (!node_has(cluster->nodes.items[i], NODE_HANDSHAKE))
            saved_state_write_node(cluster, cluster->nodes.items[i], out);
    saved_state_write_leftovers(&cluster->slots.leftovers, out);
    if (cluster->shard_joined_ms != 0)
        buffer_printf(out, "vars joinedShard %" PRId64 "\n", cluster->shard_joined_ms);
    buffer_printf(out, "vars currentEpoch %" PRIu64 " lastVoteEpoch %" PRIu64 "\n",
        cluster->current_epoch, cluster->last_vote_epoch);
}
