/* Epochs are the cluster's logical clock. The current epoch is the highest that a node has heard
 * of; a primary's config epoch says how new its claim to its slots is.
 *
 * There are two ways to a new epoch:
 *
 *   An election.                          A majority grants it, so no two elections have the same.
 *   The end of an import, BUMPEPOCH,      The node takes it without asking, as in Redis.
 *   CLUSTER FAILOVER TAKEOVER.
 *
 * In a partition, a node could thus take the epoch that an election on the other side is granted,
 * and a slot would have two owners with the same epoch. To prevent that, elections here use even
 * epochs and nodes that do not ask use odd ones. (Redis always uses the next epoch. With Redis
 * nodes in the cluster this can happen as it can among Redis nodes.)
 *
 * A primary votes once per epoch. Replicas of different shards that used the same epoch would split
 * the vote, so the shards take turns: with P primaries, each gets every P-th even epoch. Their
 * order is that of their slots, which no failover changes. When elections coincide, the one with
 * the highest epoch gets all votes, and the others restart once it is won.
 *
 * Two nodes that did not ask may still have the same epoch. When they hear of each other, the one
 * with the smaller ID takes a new one. If one of them is gone by then, other nodes tell the
 * remaining one of it with an UPDATE, as its claim is not newer than what they know; and it takes a
 * new epoch.
 *
 * A primary without a lease does not resolve a collision yet. It may have been replaced, or have
 * lost slots, and a new epoch would bring its old claims back.
 *
 * A new epoch also renews the claim to a slot that the target of a move has just taken. Redis and
 * Valkey would give that slot back, and delete its keys. slotd defends it (ownership.c), but may
 * fail before that. So while slots move to another node, a new epoch is first announced as the
 * current epoch only. The target's answer lists the slots that it has taken so far, and it takes any
 * later ones with a higher epoch, unless it has just announced one itself. If the target doesn't
 * answer, other nodes have the node timeout to pass its claims on. */
#include "server/cluster/epoch.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/failure.h"
#include "server/cluster/outgoing.h"

#include <inttypes.h>

void epoch_received(
    struct cluster *cluster, struct cluster_node *sender, const struct message *message)
{
    uint64_t current = sender->current_epoch = message->current_epoch;
    if (current < message->config_epoch)
        current = message->config_epoch;
    if (current > cluster->current_epoch) {
        cluster->current_epoch = current;
        cluster->revision++;
    }
}

void epoch_claim_received(
    struct cluster *cluster, struct cluster_node *sender, const struct message *message)
{
    /* The header of a replica has its primary's config epoch. If that were kept as the replica's
     * own, the slots that it once had would look as if they were claimed anew. */
    if (!node_id_is_set(&message->primary) && message->config_epoch > sender->config_epoch) {
        node_set_config_epoch(sender, message->config_epoch, cluster->now);
        cluster_changed_saved(cluster);
    }
}

uint64_t epoch_highest_claim(const struct cluster *cluster)
{
    uint64_t highest = 0;
    for (size_t i = 0; i < cluster->nodes.count; i++)
        if (cluster->nodes.items[i]->config_epoch > highest)
            highest = cluster->nodes.items[i]->config_epoch;
    return highest;
}

static uint64_t epoch_highest(const struct cluster *cluster)
{
    uint64_t claimed = epoch_highest_claim(cluster);
    return claimed > cluster->current_epoch ? claimed : cluster->current_epoch;
}

static uint64_t epoch_for_claim(const struct cluster *cluster)
{
    return (epoch_highest(cluster) + 1) | 1;
}

/* The node's lowest slot below `end`; otherwise `end`. */
static unsigned epoch_find_first_slot(
    const struct cluster *cluster, const struct cluster_node *node, unsigned end)
{
    unsigned slot = 0;
    while (slot < end && cluster->slots.owner[slot] != node)
        slot++;
    return slot;
}

/* The failed primary may have saved a new epoch without announcing it. If that were the higher one,
 * it would win its slots back when it returns. One such epoch is allowed for, so a slot migration
 * takes the next only when the last is known (epoch_is_known). */
uint64_t epoch_for_election(const struct cluster *cluster)
{
    const struct cluster_node *primary = cluster->myself->primary;
    unsigned first = epoch_find_first_slot(cluster, primary, SLOT_COUNT);
    uint64_t shards = 1, turn = 0, next = (epoch_for_claim(cluster) + 1) / 2;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node == primary || !node_votes(node))
            continue;
        shards++;
        turn += epoch_find_first_slot(cluster, node, first) < first;
    }
    return 2 * (next + (turn + shards - next % shards) % shards);
}

static bool epoch_is_working_replica(const struct cluster *cluster, const struct cluster_node *node)
{
    return node->primary == cluster->myself &&
           !node_has(node, NODE_PFAIL | NODE_FAIL | NODE_NO_ADDRESS);
}

bool epoch_is_known(struct cluster *cluster, uint64_t epoch)
{
    size_t voters = 0, informed = 0;
    bool replicas_know = true;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        bool knows = node == cluster->myself || node->current_epoch >= epoch;
        voters += node_votes(node);
        informed += node_votes(node) && knows;
        replicas_know = replicas_know && (knows || !epoch_is_working_replica(cluster, node));
    }
    if (replicas_know && informed > voters / 2)
        return true;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (node != cluster->myself && node->current_epoch < epoch && link_is_up(node) &&
            node->ping_sent == 0 && (node_votes(node) || node->primary == cluster->myself))
            outgoing_ping(cluster, node->link, MESSAGE_PING);
    }
    return false;
}

static void epoch_claim(struct cluster *cluster, uint64_t epoch)
{
    cluster->myself->config_epoch = epoch;
    cluster->claimed_time = cluster->now;
    if (cluster->current_epoch < epoch)
        cluster->current_epoch = epoch;
    cluster_changed_synced(cluster);
}

static void epoch_log_new(struct cluster *cluster)
{
    cluster_log(
        cluster, LOG_NOTICE, "New configEpoch set to %" PRIu64, cluster->myself->config_epoch);
}

void epoch_take_new(struct cluster *cluster)
{
    epoch_claim(cluster, epoch_for_claim(cluster));
    epoch_log_new(cluster);
}

static bool epoch_is_highest(const struct cluster *cluster)
{
    uint64_t own = cluster->myself->config_epoch;
    return own != 0 && own == epoch_highest(cluster);
}

bool epoch_bump(struct cluster *cluster)
{
    if (epoch_is_highest(cluster))
        return false;
    epoch_take_new(cluster);
    return true;
}

/* --- while slots move to another node --- */

static bool epoch_has_granted_to(const struct cluster *cluster, const struct cluster_node *node)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (cluster->slots.granted_to[slot] == node)
            return true;
    return false;
}

/* The wait ends when a PING has been unanswered for the node timeout. PFAIL isn't enough as a
 * limit: a node whose own messages still arrive is never suspected. For the target of an atomic
 * migration, PFAIL doesn't end the wait either. A crash is detected within half a second, before
 * other nodes may have told this one of the target's claim. */
bool epoch_is_target(const struct cluster *cluster, const struct cluster_node *node)
{
    bool is_recent = node->migrated_time != 0 &&
                     cluster->now - node->migrated_time < cluster->config.node_timeout;
    if (node_has(node, NODE_MYSELF | NODE_NO_ADDRESS) ||
        failure_has_timed_out(cluster, node->ping_sent))
        return false;
    if (!node_has(node, NODE_PFAIL | NODE_FAIL) &&
        (node->migrating_count > 0 || (is_recent && !node->is_slotd)))
        return true;
    return is_recent && epoch_has_granted_to(cluster, node);
}

static bool epoch_has_target(const struct cluster *cluster, bool only_foreign)
{
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (epoch_is_target(cluster, node) && !(only_foreign && node->is_slotd))
            return true;
    }
    return false;
}

/* Whether the announced epoch is still unused and recent, and above this node's and `rival`. */
static bool epoch_is_announced(const struct cluster *cluster, uint64_t rival)
{
    enum { BEHIND_MAX = 16 };
    uint64_t epoch = cluster->announced_epoch;
    for (size_t i = 0; i < cluster->nodes.count; i++)
        if (cluster->nodes.items[i]->config_epoch == epoch)
            return false;
    return epoch > rival && epoch > cluster->myself->config_epoch &&
           epoch <= cluster->current_epoch && epoch + BEHIND_MAX > cluster->current_epoch;
}

/* A node that has been reset answers without adopting the epoch. The answers of a busy slotd node
 * may all be overtaken by its newer messages, and then don't count. */
static bool epoch_has_answered(const struct cluster *cluster, const struct cluster_node *node)
{
    return node->answered > cluster->announced_time ||
           (node->is_slotd && failure_has_timed_out(cluster, cluster->announced_time)) ||
           (node->answered == cluster->announced_time &&
               node->current_epoch >= cluster->announced_epoch);
}

bool epoch_must_rise(const struct cluster *cluster, uint64_t rival)
{
    return epoch_has_target(cluster, true) ? cluster->myself->config_epoch <= rival
                                           : !epoch_is_highest(cluster);
}

bool epoch_prepare(struct cluster *cluster, uint64_t rival)
{
    enum { RETRY_MAX_MS = 3 * CLUSTER_TICK };
    bool is_ready = true;
    /* While others take epochs quickly, each announcement is outdated before its answers arrive.
     * For slotd targets, which defend their slots, those answers are enough. */
    bool keeps_answers = cluster->now - cluster->epoch_wanted_time <= RETRY_MAX_MS &&
                         !epoch_has_target(cluster, true);
    bool is_outdated = !epoch_is_announced(cluster, rival);
    if (epoch_has_target(cluster, false) && is_outdated && !keeps_answers) {
        is_outdated = false;
        cluster->announced_epoch = cluster->current_epoch = epoch_for_claim(cluster);
        cluster->announced_time = cluster->now;
        cluster_changed_saved(cluster);
    }
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (!epoch_is_target(cluster, node) || epoch_has_answered(cluster, node))
            continue;
        is_ready = false;
        if (link_is_up(node) && node->ping_sent == 0)
            outgoing_ping(cluster, node->link, MESSAGE_PING);
    }
    bool has_announced = cluster->epoch_wanted_time != 0 || epoch_has_target(cluster, false);
    cluster->prepared_epoch =
        has_announced && !is_outdated ? cluster->announced_epoch : epoch_for_claim(cluster);
    cluster->epoch_wanted_time = is_ready ? 0 : cluster->now;
    return is_ready;
}

bool epoch_tell_target(struct cluster *cluster, struct cluster_node *node)
{
    if (node->is_slotd || cluster->claimed_time == 0 ||
        node->current_epoch >= cluster->myself->config_epoch ||
        node->answered > cluster->claimed_time ||
        node_has(node, NODE_MYSELF | NODE_NO_ADDRESS | NODE_PFAIL | NODE_FAIL) ||
        failure_has_timed_out(cluster, cluster->claimed_time))
        return true;
    if (link_is_up(node) && node->ping_sent == 0)
        outgoing_ping(cluster, node->link, MESSAGE_PING);
    return false;
}

void epoch_take_prepared(struct cluster *cluster)
{
    epoch_claim(cluster, cluster->prepared_epoch);
    epoch_log_new(cluster);
}

/* --- collisions --- */

void epoch_resolve_collision(
    struct cluster *cluster, const struct cluster_node *sender, const struct message *message)
{
    struct cluster_node *myself = cluster->myself;
    if (!node_is_primary(sender) || !node_is_primary(myself) ||
        message->config_epoch != myself->config_epoch ||
        memcmp(sender->id.text, myself->id.text, NODE_ID_LEN) <= 0 || !lease_is_held(cluster) ||
        !epoch_prepare(cluster, myself->config_epoch))
        return;
    epoch_claim(cluster, cluster->prepared_epoch);
    cluster_log(cluster, LOG_VERBOSE,
        "WARNING: configEpoch collision with node %s. configEpoch set to %" PRIu64,
        node_label(sender).text, myself->config_epoch);
}

void epoch_resolve_tie(
    struct cluster *cluster, const struct cluster_node *node, const struct message *message)
{
    struct cluster_node *myself = cluster->myself;
    if (!node_is_primary(myself) || message->node_epoch != myself->config_epoch ||
        !slot_set_overlaps(message->node_slots, &myself->slots) || link_is_up(node) ||
        !lease_is_held(cluster) || !epoch_prepare(cluster, myself->config_epoch))
        return;
    cluster_log(cluster, LOG_NOTICE,
        "configEpoch collision with node %s, which has left the cluster", node_label(node).text);
    epoch_take_prepared(cluster);
    outgoing_pong_to_all_soon(cluster);
}
