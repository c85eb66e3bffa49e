/* The links of the cluster bus as the state machine sees them: numbers, without sockets. There is
 * one outbound link to each node, and inbound links from every node that connects. Private to
 * server/cluster. */
#ifndef SERVER_CLUSTER_LINKS_H
#define SERVER_CLUSTER_LINKS_H

#include "server/cluster/message.h"
#include "server/cluster/node.h"

struct cluster;

/* What the last PING, PONG or MEET on a link has shown about the program at its other end. */
enum link_peer {
    LINK_PEER_UNKNOWN,  /* it has sent nothing yet */
    LINK_PEER_OTHER,    /* it is not slotd */
    LINK_PEER_POSSIBLE, /* it has the node flags of slotd, and is sent MESSAGE_COMPACT */
    LINK_PEER_COMPACT,  /* it has sent MESSAGE_COMPACT */
};

struct cluster_link {
    uint64_t id;
    bool inbound;
    bool connected;
    struct cluster_node *node; /* inbound: NULL until the sender is a known node */
    struct node_id sender_id;  /* inbound: the sender's ID in its last full header, known or not */
    int64_t created;
    bool has_repeated_fail; /* outbound: see election_repeat_fail */
    /* Inbound: the sender has announced a lower offset than before. A process has one such link at
     * a time, so unlike offset_fell, this can't be due to messages that overtake each other. */
    bool has_lower_offset;
    enum link_peer peer;
    bool is_valkey;  /* according to the flags in its last message */
    uint64_t digest; /* of the other side's table of nodes, from the same message; 0: not known */
    /* Outbound: PINGs are answered in their order, so counting tells which one a PONG is for. */
    uint64_t pings, pongs;
    uint64_t timed_ping; /* the number of the PING whose answer is awaited for the lease; 0: none */
    int64_t timed_ping_sent;
    char peer_ip[ADDRESS_IP_MAX], local_ip[ADDRESS_IP_MAX]; /* inbound */
    char resolved_ip[ADDRESS_IP_MAX]; /* outbound, if the node announces a host name */
};

struct link_table {
    struct cluster_link **items; /* owned, as are the links; in ascending order of their IDs */
    size_t count, capacity;
    uint64_t last_id;
};

/* What has answered on the outbound link to the node. */
static inline enum link_peer link_get_peer(const struct cluster_node *node)
{
    return node->link != NULL ? node->link->peer : LINK_PEER_UNKNOWN;
}

/* Whether there is an outbound link to the node that is connected. */
static inline bool link_is_up(const struct cluster_node *node)
{
    return node->link != NULL && node->link->connected;
}

/* Whether an answer is awaited to a PING that was sent at this time or later. */
static inline bool link_awaits_answer(const struct cluster_link *link, int64_t since)
{
    return link->timed_ping != 0 && link->timed_ping_sent >= since;
}

struct cluster_link *links_find(const struct cluster *cluster, uint64_t id); /* NULL: none */
/* Asks the bus thread to close the link, and frees it here. */
void links_close(struct cluster *cluster, struct cluster_link *link);
void links_close_outbound(struct cluster *cluster, struct cluster_node *node); /* if there is one */
/* A full header has named the sender on this link. An older inbound link of that node is closed;
 * nothing happens on an outbound link. */
void links_set_sender(
    struct cluster *cluster, struct cluster_link *link, struct cluster_node *sender);
/* A PING, PONG or MEET has arrived on this link: sets its `peer` and `digest`. */
void links_set_peer(struct cluster_link *link, const struct message *message);
/* Replaces links that are stuck, and connects to the nodes that have no link. */
void links_tick(struct cluster *cluster);
void links_free(struct cluster *cluster);

/* What the bus thread reports: see cluster.h. They return false if the link's ID is not known (any
 * more) or the event does not fit the link; then nothing has changed. */
uint64_t links_accepted(struct cluster *cluster, const char *peer_ip, const char *local_ip);
bool links_connected(struct cluster *cluster, uint64_t id);
void links_refused(struct cluster *cluster, uint64_t id);
void links_closed(struct cluster *cluster, uint64_t id);
void links_broken(struct cluster *cluster, uint64_t id);

#endif
