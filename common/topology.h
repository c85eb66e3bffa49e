/* A cluster as one node describes it: the lines of CLUSTER NODES, which are also the lines of
 * nodes.conf. Both programs read and write them with these functions.
 *
 *   id ip:port@cport[,hostname[,aux=value]*] flags primary-id|- ping-sent pong-received \
 *      config-epoch connected|disconnected [slot|first-last|[slot->-id]|[slot-<-id]]...
 *
 * nodes.conf has one more line at its end: vars currentEpoch N lastVoteEpoch N. Redis 7.0 writes no
 * aux fields; 7.2 writes them to nodes.conf only, after a host name that may be empty.
 *
 * Source: Redis documentation of CLUSTER NODES. */
#ifndef COMMON_TOPOLOGY_H
#define COMMON_TOPOLOGY_H

#include "common/address.h"
#include "common/buffer.h"
#include "common/node_id.h"
#include "common/slot.h"

/* Node flags, with their values on the cluster bus. */
enum node_flag {
    NODE_PRIMARY = 1,
    NODE_REPLICA = 2,
    NODE_PFAIL = 4,
    NODE_FAIL = 8,
    NODE_MYSELF = 16,
    NODE_HANDSHAKE = 32,
    NODE_NO_ADDRESS = 64,
    NODE_MEET = 128,
    NODE_MIGRATE_TO = 256,
    NODE_NO_FAILOVER = 512,
    NODE_EXTENSIONS = 1024,
    NODE_LIGHT_HEADER = 2048,
};

/* A slot that is being migrated. Only the line of the node itself has these. */
struct topology_move {
    uint16_t slot;
    bool importing; /* otherwise migrating */
    struct node_id peer;
};

struct topology_node {
    struct node_id id;
    struct address address;
    /* With the aux field tls-port, address.port is the plain port; either can be 0. Without it,
     * address.port is the only known port, of whichever kind. */
    bool has_tls_port;
    uint16_t tls_port;
    char hostname[ADDRESS_HOST_MAX];  /* empty: none */
    struct node_id shard_id;          /* empty: unknown */
    unsigned flags;                   /* of enum node_flag */
    struct node_id primary;           /* empty: none */
    int64_t ping_sent, pong_received; /* milliseconds since 1970; 0: no ping is pending / never */
    uint64_t config_epoch;
    bool connected;
    struct slot_set slots;
    struct topology_move *moves; /* owned by the node */
    size_t move_count, move_capacity;
};

struct topology {
    struct topology_node *nodes; /* owned */
    size_t count;
    uint64_t current_epoch, last_vote_epoch; /* of the vars line; 0 without one */
    struct slot_set leftovers; /* of slotd's nodes.conf: see server/cluster/ownership.c */
    int64_t shard_joined_ms;   /* of slotd's nodes.conf: see server/cluster/cluster_state.h */
};

/* Parses the whole text; an error names the line. On failure nothing is left allocated. Errors are
 * unknown flags, malformed IDs or slots, two lines with the same ID, more than one `myself`, and
 * more than 16384 nodes. Slots that two lines claim are accepted. */
bool topology_parse(struct bytes text, struct topology *topology, struct error *error);
void topology_free(struct topology *topology);

/* Adds a slot that the node imports from `peer`, or migrates to it. free(node->moves) frees
 * them. */
void topology_add_move(
    struct topology_node *node, unsigned slot, bool importing, const struct node_id *peer);

/* Appends one line with its '\n'. with_aux adds ",tls-port=..." and ",shard-id=..." after the host
 * name, as in nodes.conf. */
void topology_write_node(struct buffer *out, const struct topology_node *node, bool with_aux);
/* Appends "myself,master,fail?" and so on, or "noflags". */
void topology_write_flags(struct buffer *out, unsigned flags);

#endif
