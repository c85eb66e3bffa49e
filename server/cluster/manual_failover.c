/* A manual failover (CLUSTER FAILOVER) loses no write:
 *
 *   1. The replica asks its primary to begin (MFSTART).
 *   2. The primary stops the writes of its clients. Its next PINGs are marked as paused and carry
 *      its last replication offset.
 *   3. The replica processes the stream up to that offset.
 *   4. It stands for election (election.c). A flag in its requests lets the others vote although
 *   the primary is healthy.
 *
 * A replica that has never completed a synchronization has nothing to take over with: it refuses.
 * While one is under way, equal offsets mean nothing, so step 3 needs the link to the primary.
 *
 * A primary can invite a replica to do this (SHUTDOWN FAILOVER, withdrawal.c), with an MFSTART in
 * the opposite direction. Redis and Valkey ignore that message.
 *
 * With FORCE, only step 4 is done. After five seconds the failover is given up; the clients of the
 * primary wait for at most ten. */
#include "server/cluster/manual_failover.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/outgoing.h"

#include <inttypes.h>

enum { TIMEOUT = CLUSTER_FAILOVER_TIMEOUT, PAUSE_FACTOR = 2 };

void manual_failover_end(struct cluster *cluster)
{
    if (cluster->manual_failover.deadline != 0 && cluster->manual_failover.replica != NULL)
        effects_add(&cluster->effects, CLUSTER_EFFECT_UNPAUSE, 0, false);
    cluster->manual_failover = (struct manual_failover){};
}

/* The others ignore the requests of a node that they do not know as a replica. They may not have
 * heard of it yet if it was replaced a moment ago. */
void manual_failover_begin(struct cluster *cluster, bool force)
{
    outgoing_pong_to_all(cluster);
    manual_failover_end(cluster);
    election_reset(cluster);
    cluster->manual_failover.deadline = cluster->now + TIMEOUT;
    cluster->manual_failover.may_start = force;
    if (!force)
        outgoing_header_only(cluster, cluster->myself->primary, MESSAGE_MFSTART, 0);
}

void manual_failover_link_up(struct cluster *cluster, struct cluster_node *node)
{
    const struct manual_failover *manual = &cluster->manual_failover;
    if (manual->deadline != 0 && node == cluster->myself->primary && !manual->may_start &&
        !manual->has_offset)
        outgoing_header_only(cluster, node, MESSAGE_MFSTART, 0);
}

bool manual_failover_may_invite(const struct cluster *cluster, const struct cluster_node *node)
{
    return node->primary == cluster->myself && link_is_up(node) &&
           !node_has(node, NODE_PFAIL | NODE_FAIL | NODE_NO_FAILOVER);
}

bool manual_failover_invite(struct cluster *cluster, bool disk_failed)
{
    struct cluster_node *next = NULL;
    bool must_wait = cluster->manual_failover.deadline != 0;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (!manual_failover_may_invite(cluster, node))
            continue;
        must_wait |= cluster->now - node->invited_time < MANUAL_FAILOVER_INVITE_MS;
        if (next == NULL || node->invited_time < next->invited_time ||
            (node->invited_time == next->invited_time && node->offset > next->offset))
            next = node;
    }
    if (next == NULL || must_wait)
        return next != NULL;
    next->invited_time = cluster->now;
    if (!disk_failed) /* otherwise this may go on for hours */
        cluster_log(cluster, LOG_NOTICE, "Asking replica %s to take over", node_label(next).text);
    outgoing_header_only(cluster, next, MESSAGE_MFSTART, disk_failed ? MESSAGE_DISK_FAILED : 0);
    return true;
}

void manual_failover_invited(
    struct cluster *cluster, const struct cluster_node *primary, bool disk_failed)
{
    struct cluster_replication replication = cluster->host.replication(cluster->host.context);
    if (primary != cluster->myself->primary || cluster->config.replica_no_failover ||
        cluster->manual_failover.deadline != 0 || !replication.has_data || !replication.link_up)
        return;
    if (replication.disk_failed_ms > 0 || cluster->host.has_unsaved_conf(cluster->host.context) ||
        replication.is_stopping || (disk_failed && replication.lacks_memory))
        return;
    if (!cluster->host.can_save(cluster->host.context))
        return; /* this node couldn't save its new role */
    cluster_log(cluster, LOG_NOTICE, "The primary %s and asks this node to take over",
        disk_failed ? "can't write to its disk" : "is shutting down");
    manual_failover_begin(cluster, false);
}

/* A replica of Redis or Valkey only compares offsets, which may be equal before its first
 * synchronization: both are 0, or it has kept its own through CLUSTER RESET. It may replicate from
 * another address than it announces, so it is also enough that all replicas are online. */
static bool manual_failover_may_be_empty(
    const struct cluster *cluster, const struct cluster_node *replica)
{
    const struct cluster_host *host = &cluster->host;
    return link_get_peer(replica) != LINK_PEER_COMPACT &&
           host->replication(host->context).online_replicas < cluster->myself->replica_count &&
           !cluster_has_replica(cluster, replica, true) && host->count_all_keys(host->context) > 0;
}

/* After a second request, from the same replica or another, writes stay paused: the last offset may
 * be on its way already. */
void manual_failover_requested(struct cluster *cluster, struct cluster_node *replica)
{
    if (!node_is_primary(cluster->myself) || replica->primary != cluster->myself)
        return;
    if (manual_failover_may_be_empty(cluster, replica)) {
        cluster_log(cluster, LOG_WARNING,
            "Manual failover refused: replica %s is not known to be in sync. If it replicates from "
            "another address than it announces, all other replicas must be online or forgotten",
            node_label(replica).text);
        return;
    }
    cluster->manual_failover.deadline = cluster->now + TIMEOUT;
    cluster->manual_failover.replica = replica;
    cluster_log(
        cluster, LOG_NOTICE, "Manual failover requested by replica %s.", node_label(replica).text);
    effects_add(
        &cluster->effects, CLUSTER_EFFECT_PAUSE, cluster->now + TIMEOUT * PAUSE_FACTOR, false);
}

bool manual_failover_set_paused(struct cluster *cluster, bool paused)
{
    struct manual_failover *manual = &cluster->manual_failover;
    if (manual->deadline == 0 || manual->replica == NULL)
        return false;
    manual->paused = paused;
    if (paused && link_is_up(manual->replica))
        outgoing_ping(cluster, manual->replica->link, MESSAGE_PING);
    return true;
}

void manual_failover_offset_received(
    struct cluster *cluster, const struct cluster_node *sender, const struct message *message)
{
    struct manual_failover *manual = &cluster->manual_failover;
    if (manual->deadline == 0 || manual->replica != NULL || sender != cluster->myself->primary ||
        (message->message_flags & MESSAGE_PAUSED) == 0 || manual->has_offset)
        return;
    manual->has_offset = true;
    manual->offset = message->offset;
    cluster_log(cluster, LOG_NOTICE,
        "Received replication offset for paused master manual failover: %" PRIu64, manual->offset);
}

void manual_failover_check(struct cluster *cluster)
{
    struct manual_failover *manual = &cluster->manual_failover;
    if (manual->deadline == 0)
        return;
    if (cluster->now > manual->deadline) {
        cluster_log(cluster, LOG_NOTICE, "Manual failover timed out.");
        manual_failover_end(cluster);
        return;
    }
    if (manual->may_start || !manual->has_offset)
        return;
    struct cluster_replication replication = cluster->host.replication(cluster->host.context);
    if (!replication.has_data || !replication.link_up || replication.offset != manual->offset)
        return;
    manual->may_start = true;
    cluster_log(
        cluster, LOG_NOTICE, "All master replication stream processed, manual failover can start.");
}
