/* Roles change within an input, perhaps more than once. Replication hears of this node's new role
 * only at the end of the input, when the primary and its address are final. */
#include "server/cluster/node_role.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/outgoing.h"
#include <limits.h>

/* ms. The new primary sent its news before this node became its replica, so a short delay is
 * enough. */
enum { ANNOUNCE_DELAY = 150 };

static void node_role_forget_succession(struct cluster_node *node)
{
    node->succeeds = node->has_left_shard = node->has_taken_slots = false;
    node->succeeded_time = 0;
}

static void node_role_forget_successions(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->nodes.count; i++)
        node_role_forget_succession(cluster->nodes.items[i]);
}

/* Redis 7.0 announces no shard ID, so its node ID stands in for one. Such a node continues this
 * shard if it was a replica here, and has taken the slots. */
static bool node_role_leads_other_shard(
    const struct cluster *cluster, const struct cluster_node *node)
{
    bool has_no_id = !node->knows_shards && node_id_equal(&node->shard_id, &node->id);
    return node->has_left_shard || (!node_id_equal(&cluster->myself->shard_id, &node->shard_id) &&
                                       !(has_no_id && node->succeeds && node->succeeded_time != 0));
}

static void node_role_set_replica(struct cluster *cluster, struct cluster_node *primary)
{
    struct cluster_node *myself = cluster->myself;
    if (node_is_primary(myself)) {
        myself->flags &= ~(unsigned)(NODE_PRIMARY | NODE_MIGRATE_TO);
        myself->flags |= NODE_REPLICA;
    }
    if (myself->primary != primary)
        ownership_end_all_moves(cluster); /* the new primary will report its own */
    node_set_primary(myself, primary);
    bool is_other = node_role_leads_other_shard(cluster, primary);
    if (is_other)
        cluster->role.data = PRIMARY_DATA_OTHER;
    if (cluster->role.data == PRIMARY_DATA_OTHER)
        cluster->shard_joined_ms = cluster->now;
    if (is_other || primary->slot_count == 0) /* it was chosen although it has no slots */
        node_role_forget_successions(cluster);
    myself->shard_id = primary->shard_id;
    manual_failover_end(cluster);
    election_reset(cluster); /* the last one was about another primary */
    cluster_changed_synced(cluster);
}

/* Two shards can have the same ID: Redis keeps it in CLUSTER RESET, and a Redis 7.0 node may have led
 * both. But two primaries with slots never have the same data, unless one is replacing the other. */
static bool node_role_leaves_primary(const struct cluster *cluster, const struct cluster_node *next)
{
    const struct cluster_node *old = cluster->myself->primary;
    return old != NULL && old != next && old->slot_count > 0 &&
           !(node_is_failed(old) && next->succeeded_time != 0);
}

void node_role_become_replica(struct cluster *cluster, struct cluster_node *primary)
{
    /* A primary is empty, even if it still has that shard's ID. */
    if (node_is_primary(cluster->myself) || node_role_leaves_primary(cluster, primary))
        cluster->role.data = PRIMARY_DATA_OTHER;
    node_role_set_replica(cluster, primary);
    outgoing_pong_to_all(cluster); /* instead of waiting for the next pings */
    /* The answer has the ID of the shard, which the files of the first synchronization need. */
    if (!primary->knows_shards && primary->link != NULL)
        outgoing_ping(cluster, primary->link, MESSAGE_PING);
}

void node_role_follow_claimer(struct cluster *cluster, struct cluster_node *claimer)
{
    cluster_log(cluster, LOG_NOTICE,
        "Configuration change detected. Reconfiguring myself as a replica of %s",
        node_label(claimer).text);
    if (!cluster->host.replication(cluster->host.context).has_missed_failover)
        cluster->replaced_epoch = node_shard_primary(cluster->myself)->config_epoch;
    node_role_set_replica(cluster, claimer);
    if (claimer->succeeds && cluster->role.data == PRIMARY_DATA_SAME)
        cluster->role.data = PRIMARY_DATA_ELECTED;
    cluster->role.announce_time = cluster->now + ANNOUNCE_DELAY;
}

/* A primary gets this shard's ID only by having been a replica in the shard. */
static void node_role_shard_learned(struct cluster *cluster, struct cluster_node *node)
{
    if (!node_votes(node) || !node_id_equal(&node->shard_id, &cluster->myself->shard_id))
        return;
    node->succeeds = true;
    node->succeeded_time = cluster->now;
}

/* A former replica of this shard may lead another one by now. The best evidence is the shard ID
 * that it has announced with its present epoch. But two shards can have the same ID, so unless that
 * differs, a node that has taken slots of this shard goes first. */
static int node_role_rate_successor(const struct cluster *cluster, const struct cluster_node *node)
{
    int rating = node->succeeded_time != 0;
    bool has_id = node->knows_shards && node->shard_epoch >= node->config_epoch;
    if (has_id && !node_id_equal(&node->shard_id, &cluster->myself->shard_id))
        return rating - 2;
    return rating + 2 * has_id + 3 * node->has_taken_slots;
}

/* Whether the node has left this shard. Another ID alone doesn't show that: the replicas of
 * Redis 7.0 each have their own. */
static bool node_role_has_new_shard(const struct cluster *cluster, const struct cluster_node *node)
{
    return node->had_my_shard && !node_id_equal(&node->shard_id, &cluster->myself->shard_id);
}

/* Whether the node's first shard ID since the start of this process is likely to arrive soon. A
 * primary that has been running doesn't wait, because its blocked clients would still be served. */
static bool node_role_awaits_shard(const struct cluster *cluster, const struct cluster_node *node)
{
    bool may_announce = node->current_epoch == 0 || node_has(node, NODE_EXTENSIONS);
    return !node->knows_shards && may_announce && node->shard_epoch < node->config_epoch &&
           !node_has(node, NODE_PFAIL | NODE_FAIL) &&
           cluster->now - node->config_epoch_time < cluster->config.node_timeout;
}

struct cluster_node *node_role_find_successor(const struct cluster *cluster)
{
    struct cluster_node *best = NULL;
    int best_rating = INT_MIN;
    bool awaits_taker = false;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        int rating = node_role_rate_successor(cluster, node);
        awaits_taker |= node->has_taken_slots && node_role_awaits_shard(cluster, node);
        if (!node->succeeds || !node_votes(node) || node_role_has_new_shard(cluster, node) ||
            rating < best_rating)
            continue;
        best = rating > best_rating ? node : NULL;
        best_rating = rating;
    }
    if (best == NULL || node_role_awaits_shard(cluster, best))
        return NULL;
    return best->has_taken_slots || !awaits_taker ? best : NULL;
}

bool node_role_may_have_successor(const struct cluster *cluster, const struct cluster_node *except)
{
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node != except && node->has_taken_slots && node_votes(node) &&
            node_role_awaits_shard(cluster, node))
            return true;
    }
    return false;
}

bool node_role_awaits_successor(const struct cluster *cluster)
{
    const struct cluster_node *primary = cluster->myself->primary;
    for (size_t i = 0; primary != NULL && primary->slot_count == 0 && i < cluster->nodes.count;
        i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node->succeeds && node_votes(node) && node_role_awaits_shard(cluster, node))
            return true;
    }
    return false;
}

void node_role_follow_successor(struct cluster *cluster, const struct cluster_node *sender)
{
    if (sender->succeeded_time == 0 || node_shard_primary(cluster->myself)->slot_count > 0)
        return;
    struct cluster_node *successor = node_role_find_successor(cluster);
    if (successor != NULL)
        node_role_follow_claimer(cluster, successor);
}

/* A primary's ID may change while its data stays, as after an upgrade from Redis 7.0. But it can
 * only have come to lead another shard with a new epoch. */
static void node_role_adopt_shard(struct cluster *cluster, bool has_new_epoch)
{
    struct cluster_node *myself = cluster->myself;
    if (has_new_epoch && cluster->host.replication(cluster->host.context).has_data)
        node_role_set_replica(cluster, myself->primary);
    myself->shard_id = myself->primary->shard_id;
}

void node_role_shard_received(
    struct cluster *cluster, struct cluster_node *node, const struct message *message)
{
    bool has_id = node_id_is_set(&message->received_shard_id);
    bool is_primary = !node_id_is_set(&message->primary);
    bool has_new_epoch = is_primary && message->config_epoch > node->shard_epoch;
    /* A node without extensions never sends a shard ID. */
    if (has_new_epoch && (has_id || !node_has(node, NODE_EXTENSIONS)))
        node->shard_epoch = message->config_epoch;
    if (!has_id)
        return;
    if (node_id_equal(&node->shard_id, &message->received_shard_id)) {
        /* This node may have been restarted before it could follow the successor. */
        if (is_primary && !node->knows_shards && !node->has_left_shard &&
            node_shard_primary(cluster->myself)->slot_count == 0)
            node_role_shard_learned(cluster, node);
        return;
    }
    node->had_my_shard = is_primary && node_id_equal(&node->shard_id, &cluster->myself->shard_id);
    node->shard_id = message->received_shard_id;
    node->has_left_shard = false;
    /* If this node's primary has become a replica in another shard, this node still has the data of
     * the former one. node_role_set_replica() needs the two IDs to tell that. */
    if (is_primary && node == cluster->myself->primary)
        node_role_adopt_shard(cluster, has_new_epoch);
    else if (is_primary)
        node_role_shard_learned(cluster, node);
    cluster_changed_saved(cluster);
}

void node_role_log_empty(struct cluster *cluster, const struct cluster_node *owner)
{
    cluster_log(cluster, LOG_NOTICE,
        "My last slot now belongs to %s. I am now an empty primary, because "
        "cluster-allow-replica-migration is off",
        node_label(owner).text);
}

/* If this node's primary has become a replica itself, this node follows that one's primary. Its
 * shard ID tells whether the data here is still a copy, so this node waits for a missing one. */
static void node_role_leave_chain(struct cluster *cluster)
{
    struct cluster_node *myself = cluster->myself, *primary = myself->primary;
    struct cluster_node *next = primary != NULL ? primary->primary : NULL;
    if (next == NULL || next == myself ||
        (!node_id_equal(&next->shard_id, &myself->shard_id) &&
            node_role_awaits_shard(cluster, next)))
        return;
    cluster_log(cluster, LOG_NOTICE,
        "I'm a sub-replica! Reconfiguring myself from %s to grandmaster %s",
        node_label(primary).text, node_label(next).text);
    node_role_become_replica(cluster, next);
}

void node_role_tick(struct cluster *cluster)
{
    struct node_role *role = &cluster->role;
    for (size_t i = 0; i < cluster->nodes.count; i++)
        node_role_follow_successor(cluster, cluster->nodes.items[i]);
    node_role_leave_chain(cluster);
    if (role->announce_time == 0 || cluster->now < role->announce_time)
        return;
    role->announce_time = 0;
    outgoing_pong_to_all(cluster);
}

bool node_role_has_just_succeeded(const struct cluster *cluster, const struct cluster_node *node)
{
    enum { TIMEOUTS = 10 };
    return node->succeeded_time != 0 &&
           (cluster->now - node->succeeded_time < TIMEOUTS * cluster->config.node_timeout ||
               health_awaits_successor(cluster));
}

/* A replica also becomes a primary through CLUSTER RESET, without any data, and Redis keeps its
 * shard ID then. Unlike a successor, such a node claims none of the shard's slots. */
static void node_role_check_succession(
    struct cluster *cluster, struct cluster_node *node, const struct slot_set *claimed)
{
    const struct cluster_node *primary = node_shard_primary(cluster->myself);
    bool has_my_id = node_id_equal(&node->shard_id, &cluster->myself->shard_id);
    if ((!has_my_id && !node->succeeds) || node == primary || primary == NULL ||
        primary->slot_count == 0 || slot_set_overlaps(claimed, &primary->slots) ||
        node_role_has_just_succeeded(cluster, node))
        return;
    node_role_forget_succession(node);
    node->has_left_shard = has_my_id;
}

void node_role_restored(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->nodes.count; i++)
        if (node_votes(cluster->nodes.items[i]))
            node_role_check_succession(
                cluster, cluster->nodes.items[i], &cluster->nodes.items[i]->slots);
}

void node_role_become_primary(struct cluster *cluster)
{
    struct cluster_node *myself = cluster->myself;
    node_set_primary(myself, NULL);
    myself->flags &= ~(unsigned)NODE_REPLICA;
    myself->flags |= NODE_PRIMARY;
    node_role_forget_successions(cluster);
    cluster_changed_synced(cluster);
}

void node_role_mark_primary(struct cluster *cluster, struct cluster_node *node, uint64_t epoch,
    const struct slot_set *claimed)
{
    struct cluster_node *former = node->primary;
    if (node_is_primary(node))
        return;
    node_set_primary(node, NULL);
    node->flags &= ~(unsigned)NODE_REPLICA;
    node->flags |= NODE_PRIMARY | NODE_MIGRATE_TO;
    node_role_forget_succession(node);
    node->succeeds = former != NULL && former == node_shard_primary(cluster->myself);
    node->has_left_shard = former != NULL && !node->succeeds && former->has_left_shard;
    cluster_changed_saved(cluster);
    if (former == NULL)
        return;
    bool takes_slots = slot_set_overlaps(claimed, &former->slots);
    if (takes_slots && epoch < former->config_epoch)
        return; /* it may have restarted with a nodes.conf from before its demotion */
    ownership_pass_taken(former, node);
    if (takes_slots || node_is_failed(former))
        slot_moves_follow(cluster, former, node);
    if (takes_slots && node_is_failed(former)) /* it takes those that it knows */
        ownership_unclaim_all_of(cluster, former);
}

/* `node` is a replica now, and its slots need an owner, because clients get errors for slots
 * without one. They go to the node that the former owner names as its primary, until that or
 * another node claims them. */
static void node_role_pass_slots_on(struct cluster *cluster, struct cluster_node *node,
    struct cluster_node *successor, const struct slot_set *slots)
{
    for (unsigned slot = 0; slot < SLOT_COUNT && node->slot_count > 0; slot++) {
        if (cluster->slots.owner[slot] != node || !slot_set_has(slots, slot))
            continue;
        ownership_assign(cluster, slot, successor);
        slot_set_add(&cluster->slots.unclaimed, slot);
    }
}

/* A primary has become a replica. Its header has the slots and the config epoch of its new primary.
 * If that epoch is newer than the known one, the header is as good as an UPDATE. */
static void node_role_mark_replica(struct cluster *cluster, struct cluster_node *node,
    struct cluster_node *primary, const struct message *message)
{
    node->flags &= ~(unsigned)(NODE_PRIMARY | NODE_MIGRATE_TO);
    node->flags |= NODE_REPLICA;
    ownership_unclaim_all_of(cluster, node);
    if (primary != NULL && primary != cluster->myself) {
        if (message->config_epoch > primary->config_epoch) {
            node_role_mark_primary(cluster, primary, message->config_epoch, message->slots);
            node_set_config_epoch(primary, message->config_epoch, cluster->now);
            ownership_apply_claims(cluster, primary, message->config_epoch, message->slots);
        }
        if (node_is_primary(primary))
            node_role_pass_slots_on(cluster, node, primary, message->slots);
    }
    ownership_clear_all_of(cluster, node);
    if (primary != NULL)
        slot_moves_follow(cluster, node, primary);
    cluster_changed_saved(cluster);
}

/* A primary that is importing its first slot has no slot to lose to its successor. Unlike a replica
 * that was reset, the successor has a newer epoch and announces this shard's ID. */
static bool node_role_takes_over_import(
    const struct cluster *cluster, const struct cluster_node *node, const struct message *message)
{
    const struct cluster_node *myself = cluster->myself;
    return node->primary == myself && node_is_primary(myself) && myself->slot_count == 0 &&
           cluster->slots.moves > 0 && message->config_epoch > myself->config_epoch &&
           node_id_equal(&message->received_shard_id, &myself->shard_id);
}

void node_role_received(
    struct cluster *cluster, struct cluster_node *node, const struct message *message)
{
    if (!node_id_is_set(&message->primary)) {
        bool takes_over = node_role_takes_over_import(cluster, node, message);
        node_role_mark_primary(cluster, node, message->config_epoch, message->slots);
        node_role_check_succession(cluster, node, message->slots);
        if (takes_over)
            node_role_follow_claimer(cluster, node);
        return;
    }
    struct cluster_node *primary = nodes_find(&cluster->nodes, &message->primary);
    if (primary == node)
        return;
    if (node_is_primary(node))
        node_role_mark_replica(cluster, node, primary, message);
    if (primary != NULL && node->primary != primary) {
        node_set_primary(node, primary);
        slot_moves_tell_all(cluster, node);
        cluster_changed_saved(cluster);
    }
    node_role_leave_chain(cluster);
}

static void node_role_report_primary(struct cluster *cluster)
{
    struct node_role *role = &cluster->role;
    bool was_replica = role->reported && node_id_is_set(&role->primary);
    *role = (struct node_role){ .reported = true, .announce_time = role->announce_time };
    if (was_replica)
        effects_add(&cluster->effects, CLUSTER_EFFECT_LEAD, 0, false);
}

void node_role_check(struct cluster *cluster)
{
    struct node_role *role = &cluster->role;
    const struct cluster_node *primary = cluster->myself->primary;
    if (node_is_primary(cluster->myself)) {
        node_role_report_primary(cluster);
        return;
    }
    if (primary == NULL)
        return;
    struct address address = primary->address;
    if (cluster->config.tls_replication != cluster->config.tls)
        address.port = primary->other_port;
    /* No port of the right kind is known yet. A connection that exists is kept until one is;
     * otherwise the attempt with the other port tells the operator what is wrong. */
    if (address.port == 0 && role->reported && node_id_equal(&role->primary, &primary->id) &&
        strcmp(role->address.ip, address.ip) == 0)
        return;
    if (address.port == 0)
        address.port = primary->address.port != 0 ? primary->address.port : primary->other_port;
    bool is_known = address.ip[0] != '\0' && address.port != 0;
    if (role->reported && node_id_equal(&role->primary, &primary->id) &&
        (!is_known ||
            (address_equal(&role->address, &address) && role->data != PRIMARY_DATA_OTHER)))
        return;
    if (!is_known)
        address = (struct address){};
    effects_follow(&cluster->effects, &primary->id, &address, role->data);
    *role = (struct node_role){ .reported = true,
        .primary = primary->id,
        .address = address,
        .announce_time = role->announce_time };
}
