/* Crash detection: a way to PFAIL that is faster than the node timeout (failure.c).
 *
 * When a process dies, the kernel of its host closes its sockets and refuses new connections at
 * once. So a node is suspected without waiting if
 *
 *   - it has answered since this process started,
 *   - a link has ended with an end of file, and none from the node is open,
 *   - its address has then refused REFUSALS connections over at least SPREAD ms, and no message of
 *     the node has come in between.
 *
 * The other primaries are told at once instead of with the next ping.
 *
 * A running process must not be mistaken for dead, or two primaries could accept writes. Whatever
 * refuses connections in its place (a firewall that rejects, a host that has got its address)
 * answers packets that it does not let through, and can only answer with a reset. An end of file
 * needs the right sequence number, so it comes from the kernel that has the socket. A running
 * process closes individual links, too; but then it connects again, and its messages are heard. A
 * process that is killed with unread data also resets its connections; that is rare, and then the
 * full node timeout applies, as it does to a host that is cut off, switched off or frozen.
 *
 * What remains is a proxy between the nodes that closes connections by itself, to a majority of the
 * nodes at once. Then the old primary stops as soon as it hears that it counts as failed, at the
 * latest when its lease ends (lease.c).
 *
 * It is not used where it would do harm:
 *
 *   - while a cluster starts, as its nodes must not fail each other over because they are started
 *     one after the other;
 *   - for a primary with slots, if no replica can replace it, or none has all writes that this
 *     primary is known to have made. A FAIL would only keep all of the cluster down for longer than
 *     the restart takes. If the primary comes back within the node timeout with its data, no write
 *     is lost. The price: if it does not come back, its slots have no primary for the whole node
 *     timeout instead of half a second, as in Redis. Then the replica is elected with the data that
 *     it has.
 *
 * Only ECONNREFUSED counts as a refusal. An unreachable host or port and a time-out are silence
 * (cluster_link_broken). */
#include "server/cluster/crash_detection.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/failure.h"
#include "server/cluster/outgoing.h"

enum { REFUSALS = 3, SPREAD = 300 /* ms */ };

/* The end of file still counts. The kernel closes the sockets of a dead process one after the
 * other, so its listener may accept a connection after its links have ended, and then reset it. */
void crash_detection_link_up(struct cluster_node *node)
{
    node->refusals.count = 0;
    node->refusals.crashed = node->refusals.is_refusing = false;
}

void crash_detection_pong_received(struct cluster_node *node)
{
    node->refusals.was_up = true;
}

void crash_detection_message_received(struct cluster_node *node)
{
    node->refusals.closed = false;
    node->refusals.count = 0;
}

void crash_detection_link_closed(struct cluster_node *node)
{
    node->refusals.closed = true;
}

/* Whether the replica could replace the primary without losing a write that this node knows of: the
 * offsets are those of their last messages. */
static bool crash_detection_can_replace(const struct cluster *cluster,
    const struct cluster_node *replica, const struct cluster_node *primary)
{
    struct cluster_replication mine = cluster->host.replication(cluster->host.context);
    bool is_me = replica == cluster->myself, has_data = is_me ? mine.has_data : replica->offset > 0;
    return replica->primary == primary && has_data &&
           (is_me ? mine.offset : replica->offset) >= primary->offset &&
           !node_has(replica, NODE_FAIL | NODE_PFAIL | NODE_NO_FAILOVER);
}

static bool crash_detection_is_useful(
    const struct cluster *cluster, const struct cluster_node *node)
{
    for (size_t i = 0; i < cluster->nodes.count && node_votes(node); i++)
        if (crash_detection_can_replace(cluster, cluster->nodes.items[i], node))
            return true;
    return !node_votes(node);
}

/* Their answers tell how much of the primary's data they have. */
static void crash_detection_ask_replicas(
    struct cluster *cluster, const struct cluster_node *primary)
{
    for (size_t i = 0; i < cluster->nodes.count && primary->replica_count > 0; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node->primary == primary && link_is_up(node))
            outgoing_ping(cluster, node->link, MESSAGE_PING);
    }
}

void crash_detection_connection_refused(struct cluster *cluster, struct cluster_node *node)
{
    struct refusals *refusals = &node->refusals;
    refusals->is_refusing = true;
    if (node_has(node, NODE_HANDSHAKE | NODE_NO_ADDRESS) || !refusals->was_up ||
        !refusals->closed || node->inbound != NULL || refusals->crashed)
        return;
    if (refusals->count++ == 0)
        refusals->first = cluster->now;
    if (refusals->count < REFUSALS || cluster->now - refusals->first < SPREAD ||
        !crash_detection_is_useful(cluster, node)) {
        crash_detection_ask_replicas(cluster, node);
        return;
    }
    refusals->crashed = true;
    node->lease_granted = 0; /* its next process starts without a lease */
    cluster_log(cluster, LOG_NOTICE,
        "Node %s has refused connections for %lld ms and is considered crashed",
        node_label(node).text, (long long)(cluster->now - refusals->first));
    failure_suspect(cluster, node);
    if (node_votes(cluster->myself))
        outgoing_ping_primaries(cluster);
}
