/* A primary that can't write its append-only file can't acknowledge writes, and one whose last save
 * has failed refuses them (stop-writes-on-bgsave-error). When this has lasted for longer than the
 * node timeout, and a replica could take over, it stops sending messages on the bus, and so counts
 * as failed after another node timeout. This needs nothing that other servers don't know. (A
 * redis-server whose disk hangs is silent, too.)
 *
 * It still listens. So it hears who has taken over, becomes a replica of it and sends messages
 * again. If no replica takes over, it sends messages again after some time, because its data can
 * still be read. */
#include "server/cluster/withdrawal.h"

#include "server/cluster/cluster_state.h"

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
        replica =
            replica || (node->primary == cluster->myself && !node_has(node, NODE_NO_FAILOVER));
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

void withdrawal_tick(struct cluster *cluster)
{
    struct withdrawal *withdrawal = &cluster->withdrawal;
    int64_t timeout = cluster->config.node_timeout;
    bool unfit = cluster->config.failover_on_disk_failure && node_votes(cluster->myself) &&
                 cluster->host.replication(cluster->host.context).unwritten_ms > timeout;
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
            "This node has been unable to write to its disk for longer than cluster-node-timeout. "
            "It will stop responding on the cluster bus, so that a replica can take over "
            "(cluster-failover-on-disk-failure)");
    }
}
