/* This primary's vote in the elections of others. Private to server/cluster. */
#ifndef SERVER_CLUSTER_VOTE_H
#define SERVER_CLUSTER_VOTE_H

#include "server/cluster/message.h"
#include "server/cluster/node.h"

struct cluster;

/* For this long after a vote, no other replica of the same primary gets one. A manual failover waits
 * no longer for another election to end, but two that begin together must not both be won. */
enum { VOTE_EXCLUSIVE_MS = 1000 };

/* A replica asks for a vote (AUTH_REQUEST): answers with AUTH_ACK, or logs why not. */
void vote_requested(
    struct cluster *cluster, struct cluster_node *candidate, const struct message *message);

/* Whether this node has voted for a replica of the primary (which may be this node) and does not
 * know yet how the election has ended. */
bool vote_is_pending(const struct cluster *cluster, const struct cluster_node *primary);

#endif
