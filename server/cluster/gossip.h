/* What nodes tell each other about other nodes, and which node is pinged when. Private to
 * server/cluster. */
#ifndef SERVER_CLUSTER_GOSSIP_H
#define SERVER_CLUSTER_GOSSIP_H

#include "server/cluster/message.h"
#include "server/cluster/node.h"

struct cluster;

/* The gossip entries for a message to `to` (NULL: not a member yet), *count of them. The caller
 * frees the array. */
struct message_gossip *gossip_choose_entries(
    struct cluster *cluster, struct cluster_node *to, uint16_t *count);
/* Adds the digest to a message for a LINK_PEER_COMPACT link. If the other side has the same digest,
 * it also moves the message's `entries` that need not be sent in full out of that array, into
 * `briefs`, which the caller frees when the message is encoded. */
void gossip_shorten(struct cluster *cluster, const struct cluster_link *link,
    struct message *message, struct message_gossip *entries, struct buffer *briefs);
/* Reads the gossip of a member's message. is_answer: it is the PONG to a PING of this node. */
void gossip_receive(struct cluster *cluster, struct cluster_node *sender,
    const struct message *message, bool is_answer);
/* Sends the PINGs that are due. */
void gossip_tick(struct cluster *cluster);

#endif
