/* A primary that has been unable to accept writes for the node timeout because of its disk lets a
 * replica take over. There are two cases.
 *
 * The disk reports errors: the append-only file can't be written, or a save has failed
 * (stop-writes-on-bgsave-error). The same goes for a promotion that isn't saved in nodes.conf,
 * because a restart would undo it. The node still serves reads and votes, so it invites its
 * replicas in turn to a manual failover, which loses no write and doesn't interrupt other shards. A
 * replica declines if its own disk is no better. Redis and Valkey ignore the invitation. If the
 * disk is not just full, and nodes.conf can't be saved either, the election can make this node exit
 * (cluster-config-save-behavior). It then invites a replica only if the other primaries can elect
 * it.
 *
 * The disk hangs, and may block the threads that serve clients and replicas. The node stops sending
 * messages on the bus, as a redis-server does in this case, and so counts as failed after another
 * node timeout. It still listens. So it hears who has taken over, becomes a replica of it and sends
 * messages again. If no replica takes over, it sends messages again after some time, because its
 * data may still be readable. */
#include "server/cluster/withdrawal.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/outgoing.h"

enum { SILENCE = 5, PAUSE = 10 }; /* node timeouts */

bool withdrawal_is_silent(const struct cluster *cluster)
{
    return cluster->withdrawal.since != 0;
}

/* Whether a replica of this node could win an election without it. */
static bool withdrawal_can_be_replaced(const struct cluster *cluster)
{
    unsigned voters = 0;
    bool replica = false;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node == cluster->myself || node_has(node, NODE_FAIL | NODE_PFAIL) || !link_is_up(node))
            continue;
        voters += node_votes(node);
        replica = replica || manual_failover_may_invite(cluster, node);
    }
    return replica && voters >= health_get_majority(cluster);
}

/* The PINGs of the others have had no answer, and each node waits for one before it sends the next.
 * So all links are replaced: a new one begins with a PING. */
static void withdrawal_end(struct cluster *cluster)
{
    cluster->withdrawal.since = 0;
    while (cluster->links.count > 0)
        links_close(cluster, cluster->links.items[cluster->links.count - 1]);
    cluster_log(cluster, LOG_NOTICE, "This node is responding on the cluster bus again");
}

/* A manual failover pauses the clients, so one that fails is not repeated at once. */
static void withdrawal_invite(struct cluster *cluster)
{
    struct withdrawal *withdrawal = &cluster->withdrawal;
    if (cluster->manual_failover.deadline != 0)
        withdrawal->invite_at = cluster->now + cluster->config.node_timeout;
    if (cluster->now < withdrawal->invite_at)
        return;
    withdrawal->invite_at = cluster->now + MANUAL_FAILOVER_INVITE_MS;
    if (!cluster->config.survives_failed_save && !withdrawal_can_be_replaced(cluster) &&
        !cluster->host.can_save(cluster->host.context))
        return;
    if (!manual_failover_invite(cluster, true) || withdrawal->has_invited)
        return;
    withdrawal->has_invited = true;
    cluster_log(cluster, LOG_WARNING,
        "This node can't write to its disk, so it is asking its replicas to take over "
        "(cluster-failover-on-disk-failure). To accept, a replica must run slotd, be connected, "
        "and have a working disk and enough memory");
}

void withdrawal_tick(struct cluster *cluster)
{
    struct withdrawal *withdrawal = &cluster->withdrawal;
    int64_t timeout = cluster->config.node_timeout;
    struct cluster_replication disk = {};
    if (cluster->config.failover_on_disk_failure && node_votes(cluster->myself))
        disk = cluster->host.replication(cluster->host.context);
    bool unfit = disk.disk_stalled_ms > timeout;
    if (disk.disk_failed_ms > timeout || disk.has_unsaved_promotion)
        withdrawal_invite(cluster);
    else
        withdrawal->has_invited = false;
    if (withdrawal->since != 0) {
        bool in_vain = cluster->now - withdrawal->since > timeout * SILENCE;
        if (unfit && in_vain)
            withdrawal->not_before = cluster->now + timeout * PAUSE;
        if (!unfit || in_vain)
            withdrawal_end(cluster);
    } else if (unfit && cluster->now >= withdrawal->not_before &&
               withdrawal_can_be_replaced(cluster)) {
        withdrawal->since = cluster->now;
        cluster_log(cluster, LOG_WARNING,
            "A write to this node's disk has been blocked for longer than cluster-node-timeout. "
            "The node will stop responding on the cluster bus, so that a replica can take over "
            "(cluster-failover-on-disk-failure)");
    }
}
