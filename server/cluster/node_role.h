/* Who is a primary and who is whose replica: this node and the others. Private to
 * server/cluster. */
#ifndef SERVER_CLUSTER_NODE_ROLE_H
#define SERVER_CLUSTER_NODE_ROLE_H

#include "server/cluster/cluster.h"
#include "server/cluster/message.h"
#include "server/cluster/node.h"

struct cluster;

/* What replication was last told about this node's role. */
struct node_role {
    bool reported; /* there has been an effect FOLLOW or LEAD */
    struct node_id primary;
    struct address address;
    enum primary_data data; /* of the new primary; not reported yet */
    int64_t announce_time;  /* when all other nodes are told of the new role; 0: nothing to tell */
};

/* This node's role. */
void node_role_become_primary(struct cluster *cluster);
void node_role_become_replica(struct cluster *cluster, struct cluster_node *primary);
/* Becomes a replica of the node that has taken this node's slots over. Other nodes should hear of
 * that from the new primary first: a redis-server that first hears of the new replica considers its
 * slots unassigned and reports the cluster as down. So this node announces its new role a little
 * later. */
void node_role_follow_claimer(struct cluster *cluster, struct cluster_node *claimer);
/* The primary that has replaced that of this node's shard. NULL: there is none, or it is not known
 * yet which of several it is. */
struct cluster_node *node_role_find_successor(const struct cluster *cluster);
/* Whether a node other than `except` has taken slots of this shard, and its shard ID is awaited. */
bool node_role_may_have_successor(const struct cluster *cluster, const struct cluster_node *except);
/* Whether this is a replica whose primary has lost its slots to a node that it will probably follow
 * once it knows that node's shard ID, or has given up waiting for it. */
bool node_role_awaits_successor(const struct cluster *cluster);
/* After a PING or PONG, which may have shown who the successor is, and after the wait for one:
 * follows that node if the primary of this node's shard has no slots left. */
void node_role_follow_successor(struct cluster *cluster, const struct cluster_node *sender);
void node_role_tick(struct cluster *cluster);
/* Tells replication with an effect if the role, the primary or its address has changed. */
void node_role_check(struct cluster *cluster);

/* Other nodes' roles. */

/* After nodes.conf has been read: notes which primaries lead another shard with this shard's ID. */
void node_role_restored(struct cluster *cluster);
/* The header of the node's message says what it is. */
void node_role_received(
    struct cluster *cluster, struct cluster_node *node, const struct message *message);
/* The node is a primary now, and claims these slots with this config epoch; nothing if it was
 * one. */
void node_role_mark_primary(struct cluster *cluster, struct cluster_node *node, uint64_t epoch,
    const struct slot_set *claimed);
/* Reads the shard ID in the node's PING or PONG, if there is one. Its claims may have come first.
 * So it may turn out only now that the node is the successor of this shard's primary, or that this
 * node's primary leads another shard, whose data this node lacks. */
void node_role_shard_received(
    struct cluster *cluster, struct cluster_node *node, const struct message *message);
/* Whether the node has taken over slots of this node's shard so recently that more may follow. */
bool node_role_has_just_succeeded(const struct cluster *cluster, const struct cluster_node *node);

/* Logs that this node stays a primary, although `owner` has taken its last slot. */
void node_role_log_empty(struct cluster *cluster, const struct cluster_node *owner);

#endif
