/* CLUSTER FAILOVER: on the replica that takes over, and on its primary. Private to
 * server/cluster. */
#ifndef SERVER_CLUSTER_MANUAL_FAILOVER_H
#define SERVER_CLUSTER_MANUAL_FAILOVER_H

#include "server/cluster/message.h"
#include "server/cluster/node.h"

struct cluster;

enum { MANUAL_FAILOVER_INVITE_MS = 1000 }; /* between two invitations */

struct manual_failover {
    int64_t deadline; /* when it is given up; 0: none is under way */
    struct cluster_node
        *replica; /* this node is the primary: the replica that takes over; else NULL */
    bool paused;  /* this node is the primary: the writes of clients have stopped */
    bool has_offset, may_start; /* this node is the replica */
    uint64_t offset;            /* this node is the replica: the primary's last offset */
};

/* On the replica. force: does not wait for the primary. */
void manual_failover_begin(struct cluster *cluster, bool force);
/* On the replica: there is a new outbound link to `node`. If that is the primary, its MFSTART may
 * have been lost with the old link, and is sent again. */
void manual_failover_link_up(struct cluster *cluster, struct cluster_node *node);
/* On the primary: a replica has sent MFSTART. */
void manual_failover_requested(struct cluster *cluster, struct cluster_node *replica);
/* On the primary: writes of clients have stopped, or resumed. Returns false if no manual failover
 * waits for that. */
bool manual_failover_set_paused(struct cluster *cluster, bool paused);
/* On the replica: reads the primary's last offset from a message that is marked as paused. */
void manual_failover_offset_received(
    struct cluster *cluster, const struct cluster_node *sender, const struct message *message);
/* Gives up after the deadline; on the replica, lets the election start when all data is there. */
void manual_failover_check(struct cluster *cluster);
/* On both, whether it has succeeded or not; does nothing if none is under way. */
void manual_failover_end(struct cluster *cluster);

/* On a primary: asks a replica to begin a manual failover. Call it repeatedly, because a replica
 * declines without a reply: the replicas are asked in turn, one per second, beginning with the
 * highest offset. False: there is no reachable replica that may take over. */
bool manual_failover_invite(struct cluster *cluster, bool disk_failed);
/* Whether the node is a reachable replica of this one that may take over. */
bool manual_failover_may_invite(const struct cluster *cluster, const struct cluster_node *node);
/* The primary has sent such an invitation. This node accepts only if it is connected, its own
 * disk works, and it isn't shutting down. */
void manual_failover_invited(
    struct cluster *cluster, const struct cluster_node *primary, bool disk_failed);

#endif
