/* Nodes join (handshake), move to another address, and leave. Private to server/cluster. */
#ifndef SERVER_CLUSTER_MEMBERSHIP_H
#define SERVER_CLUSTER_MEMBERSHIP_H

#include "server/cluster/links.h"
#include "server/cluster/message.h"

struct cluster;

/* Adds a node under a random ID until it reports its own. flags: NODE_MEET, or 0. NULL if a
 * handshake with that address is under way, or there are too many nodes. */
struct cluster_node *membership_start_handshake(
    struct cluster *cluster, const struct address *address, uint16_t other_port, unsigned flags);
/* Forgets and frees the node with its links, slots and reports. */
void membership_remove(struct cluster *cluster, struct cluster_node *node);
/* Reads the sender's new address from its message: a PING or MEET, or the answer to a MEET. */
void membership_update_address(struct cluster *cluster, struct cluster_node *node,
    const struct cluster_link *link, const struct message *message);
/* A PING or MEET has reached this node: perhaps learns its own IP from the address that was used,
 * unless it is configured (cluster-announce-ip). sender: NULL if it is not a member. */
void membership_learn_my_ip(struct cluster *cluster, const struct cluster_link *link,
    const struct cluster_node *sender, const struct message *message);
/* This node's own IP may be wrong: for ten node timeouts the PINGs of members correct it. */
void membership_doubt_my_ip(struct cluster *cluster);
/* Removes nodes whose handshake takes too long. */
void membership_tick(struct cluster *cluster);

#endif
