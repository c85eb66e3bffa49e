/* When a node counts as failed: PFAIL (this node's suspicion) and FAIL (the majority's decision).
 * Private to server/cluster. */
#ifndef SERVER_CLUSTER_FAILURE_H
#define SERVER_CLUSTER_FAILURE_H

#include "server/cluster/message.h"
#include "server/cluster/node.h"

struct cluster;

/* If this process was stalled before the current tick, the silence of all nodes counts from now
 * on. */
void failure_excuse_silence(struct cluster *cluster);
/* Whether this process has been running for a node timeout since that time; 0: no time is set. */
bool failure_has_timed_out(const struct cluster *cluster, int64_t since);
/* Suspects the nodes that have not answered for the node timeout. */
void failure_tick(struct cluster *cluster);
/* Flags the node PFAIL, and FAIL if a majority suspects it too. */
void failure_suspect(struct cluster *cluster, struct cluster_node *node);
/* A header of the node says whether it takes writes. is_answer: the message answers a PING. */
void failure_state_received(
    struct cluster *cluster, struct cluster_node *node, bool is_down, bool is_answer);
/* The node has answered a PING: it loses PFAIL, and FAIL where the rules allow it. */
void failure_pong_received(
    struct cluster *cluster, struct cluster_node *node, const struct message *pong);
/* Gossip of `reporter` says whether it finds the node failing. */
void failure_report_received(struct cluster *cluster, struct cluster_node *reporter,
    struct cluster_node *node, bool failing);
/* A FAIL message has arrived: the majority has decided. */
void failure_fail_received(
    struct cluster *cluster, const struct cluster_node *sender, const struct message *message);
/* Reports from before this time do not count. */
int64_t failure_oldest_valid_report(const struct cluster *cluster);

#endif
