/* When a node counts as failed:
 *
 *   PFAIL   This node suspects it: it has not answered a PING, nor sent anything else, for the node
 *           timeout; or its host refuses connections (crash_detection.c). The suspicion is gossiped
 *           and has no other effect. If this process stood still itself (SIGSTOP, a busy machine or
 *           disk), it could hear nobody, so that time does not count.
 *   FAIL    A majority of the primaries with slots suspects it. That counts this node's own PFAIL,
 *           if it is such a primary, and what others have reported within two node timeouts. The
 *           node that first sees the majority tells all others with a FAIL message.
 *
 * When it counts as healthy again:
 *
 *   PFAIL   When it answers a PING.
 *   FAIL    The same, if it is a replica or a primary without slots. If it is a primary with slots,
 *           a replica may be about to replace it. So it is healthy again
 *             - for a node that votes: at once, unless it has voted for a replica and does not know
 *               the outcome. It will not vote for one now;
 *             - for all nodes: when it takes writes again, after it has said that it takes none. A
 *               majority must have allowed that (lease.c);
 *             - at the latest after two node timeouts, as in Redis.
 *
 * A node that is reported as failed is sent a PING at once, as it may be back already. */
#include "server/cluster/failure.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/crash_detection.h"
#include "server/cluster/outgoing.h"
#include "server/cluster/vote.h"

enum { REPORT_VALIDITY = 2, FAIL_VALIDITY = 2 /* node timeouts */ };

int64_t failure_oldest_valid_report(const struct cluster *cluster)
{
    return cluster->now - cluster->config.node_timeout * REPORT_VALIDITY;
}

static void failure_ask(struct cluster *cluster, struct cluster_node *node)
{
    if (link_is_up(node))
        outgoing_ping(cluster, node->link, MESSAGE_PING);
}

static void failure_set_fail(struct cluster *cluster, struct cluster_node *node)
{
    node->flags &= ~(unsigned)NODE_PFAIL;
    node->flags |= NODE_FAIL;
    node->fail_time = cluster->now;
    node->was_down = false;
    cluster_changed_saved(cluster);
    failure_ask(cluster, node);
}

static void failure_fail_if_majority(struct cluster *cluster, struct cluster_node *node)
{
    if (!node_has(node, NODE_PFAIL) || node_is_failed(node))
        return;
    unsigned voices = node_count_reports(node, failure_oldest_valid_report(cluster));
    voices += node_votes(cluster->myself);
    if (voices < health_get_majority(cluster))
        return;
    cluster_log(
        cluster, LOG_NOTICE, "Marking node %s as failing (quorum reached).", node_label(node).text);
    failure_set_fail(cluster, node);
    outgoing_fail(cluster, node, NULL);
}

void failure_suspect(struct cluster *cluster, struct cluster_node *node)
{
    if (node_has(node, NODE_PFAIL | NODE_FAIL))
        return;
    cluster_log(cluster, LOG_DEBUG, "*** NODE %s possibly failing", node_label(node).text);
    node->flags |= NODE_PFAIL;
    cluster_changed(cluster);
    failure_fail_if_majority(cluster, node);
}

static int64_t failure_get_silence(const struct cluster *cluster, const struct cluster_node *node)
{
    if (node->ping_sent == 0)
        return 0;
    int64_t ping = cluster->now - node->ping_sent, data = cluster->now - node->data_received;
    return ping < data ? ping : data;
}

static bool failure_has_stood_still(const struct cluster *cluster)
{
    return cluster->now - cluster->tick_time > cluster->config.node_timeout / 2 + CLUSTER_TICK;
}

bool failure_has_timed_out(const struct cluster *cluster, int64_t since)
{
    int64_t oldest = cluster->now - cluster->config.node_timeout;
    return since != 0 && since < oldest && cluster->resumed_time < oldest &&
           !failure_has_stood_still(cluster);
}

void failure_excuse_silence(struct cluster *cluster)
{
    int64_t last_tick = cluster->tick_time;
    bool has_stood_still = failure_has_stood_still(cluster);
    cluster->tick_time = cluster->now;
    if (!has_stood_still)
        return;
    cluster->resumed_time = cluster->now;
    if (last_tick != 0)
        health_excuse_standstill(cluster, last_tick);
    for (size_t i = 0; i < cluster->nodes.count; i++)
        cluster->nodes.items[i]->data_received = cluster->now;
}

void failure_tick(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (node == cluster->myself || node_has(node, NODE_HANDSHAKE | NODE_NO_ADDRESS))
            continue;
        if (failure_get_silence(cluster, node) > cluster->config.node_timeout)
            failure_suspect(cluster, node);
    }
}

static void failure_clear_fail(
    struct cluster *cluster, struct cluster_node *node, const struct message *pong)
{
    bool i_vote = node_votes(cluster->myself);
    if (!node_votes(node)) {
        cluster_log(cluster, LOG_NOTICE, "Clear FAIL state for node %s: %s is reachable again.",
            node_label(node).text, node_is_replica(node) ? "replica" : "master without slots");
    } else if ((i_vote && !vote_is_pending(cluster, node)) || (node->was_down && !pong->is_down)) {
        cluster_log(cluster, LOG_NOTICE,
            "Clear FAIL state for node %s: it is reachable again and no replica has taken over.",
            node_label(node).text);
    } else if (cluster->now - node->fail_time > cluster->config.node_timeout * FAIL_VALIDITY) {
        cluster_log(cluster, LOG_NOTICE,
            "Clear FAIL state for node %s: is reachable again and nobody is serving its slots "
            "after some time.",
            node_label(node).text);
    } else {
        return;
    }
    node->flags &= ~(unsigned)NODE_FAIL;
    cluster_changed_saved(cluster);
}

void failure_state_received(
    struct cluster *cluster, struct cluster_node *node, bool is_down, bool is_answer)
{
    node->is_down = is_down;
    if (!node_is_failed(node))
        return;
    node->was_down = node->was_down || is_down;
    if (!is_answer)
        failure_ask(cluster, node);
}

void failure_pong_received(
    struct cluster *cluster, struct cluster_node *node, const struct message *pong)
{
    node->pong_received = cluster->now;
    node->ping_sent = 0;
    crash_detection_pong_received(node);
    if (node_has(node, NODE_PFAIL)) {
        node->flags &= ~(unsigned)NODE_PFAIL;
        cluster_changed_saved(cluster);
    } else if (node_is_failed(node)) {
        failure_clear_fail(cluster, node, pong);
    }
}

void failure_report_received(
    struct cluster *cluster, struct cluster_node *reporter, struct cluster_node *node, bool failing)
{
    if (!node_votes(reporter))
        return;
    if (!failing) {
        if (node_drop_report(node, reporter))
            cluster_log(cluster, LOG_VERBOSE, "Node %s reported node %s is back online.",
                node_label(reporter).text, node_label(node).text);
        return;
    }
    size_t before = node->report_count;
    node_add_report(node, reporter, cluster->now, failure_oldest_valid_report(cluster));
    if (node->report_count > before)
        cluster_log(cluster, LOG_VERBOSE, "Node %s reported node %s as not reachable.",
            node_label(reporter).text, node_label(node).text);
    failure_fail_if_majority(cluster, node);
}

void failure_fail_received(
    struct cluster *cluster, const struct cluster_node *sender, const struct message *message)
{
    struct cluster_node *node = nodes_find(&cluster->nodes, &message->node);
    if (node == NULL || node_is_failed(node))
        return;
    cluster_log(cluster, LOG_NOTICE, "FAIL message received from %s about %s",
        node_label(sender).text, node == cluster->myself ? "me" : node_label(node).text);
    if (node == cluster->myself)
        lease_doubt(cluster);
    else
        failure_set_fail(cluster, node);
}
