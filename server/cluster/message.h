/* Messages of the cluster bus: as values (struct message) and as bytes. Anybody who can reach the
 * bus port can send bytes, so every length, count and offset is checked here. Code that is given a
 * struct message need not check them again.
 *
 * Sources: the Redis Cluster specification and the layouts of the public implementations. A
 * header of 2256 bytes, protocol version 1, network byte order; and Valkey 8's light header of
 * 16 bytes. */
#ifndef SERVER_CLUSTER_MESSAGE_H
#define SERVER_CLUSTER_MESSAGE_H

#include "common/address.h"
#include "common/buffer.h"
#include "common/node_id.h"
#include "common/slot.h"
#include "server/cluster/cluster.h"

enum message_type {
    MESSAGE_PING,
    MESSAGE_PONG,
    MESSAGE_MEET,
    MESSAGE_FAIL,
    MESSAGE_PUBLISH,
    MESSAGE_AUTH_REQUEST,
    MESSAGE_AUTH_ACK,
    MESSAGE_UPDATE,
    MESSAGE_MFSTART,
    MESSAGE_MODULE,
    MESSAGE_PUBLISHSHARD,
    MESSAGE_TYPES
};

enum message_flag { /* the message flags of the header */
    MESSAGE_PAUSED = 1,
    MESSAGE_FORCE_VOTE = 2,
    MESSAGE_HAS_EXTENSIONS = 4,
    /* Only slotd knows the following ones. The header has a write_epoch. */
    MESSAGE_HAS_WRITE_EPOCH = 16,
    /* MFSTART of a primary: its disk has failed (withdrawal.c). */
    MESSAGE_DISK_FAILED = 32,
    /* AUTH_REQUEST with NO_ELECTION: the replica is loading a snapshot, or has refused writes
     * (election.c). MODULE: the payload is a struct message_loading. */
    MESSAGE_LOADING = 32,
    /* PING, PONG, MEET: the sender understands envelopes and brief gossip (links.c). */
    MESSAGE_COMPACT = 64,
    /* PING: a primary asks its replica not to stand for election. PONG: the replica promises that
     * (lease.c). AUTH_REQUEST: a replica wants no vote yet, but its primary and siblings must wait
     * (election.c). */
    MESSAGE_NO_ELECTION = 128,
};

enum {
    MESSAGE_HEADER_SIZE = 2256,
    MESSAGE_LIGHT_HEADER_SIZE = 16,
    MESSAGE_PREFIX_SIZE = 16, /* bytes that message_frame needs to see */
    MESSAGE_GOSSIP_SIZE = 104,
    MESSAGE_BRIEF_SIZE = 6,
    MESSAGE_SIZE_MAX = 64 * 1024 * 1024, /* a published message with its channel; all others are
                                            below 8 MB by their 16-bit counts */
};

struct message_gossip {
    struct node_id id;
    uint32_t ping_sent, pong_received; /* Unix seconds */
    struct address address;
    uint16_t other_port;
    uint16_t flags; /* of enum node_flag */
};

/* A gossip entry about a node that both sides know, and that the sender considers healthy
 * (gossip.c). */
struct message_brief {
    uint16_t index;         /* in the table of nodes; the receiver must check it */
    uint32_t pong_received; /* Unix seconds */
};

struct message_forgotten {
    struct node_id id;
    uint64_t seconds;
};

/* A node is loading its files (loading_notice.c). */
struct message_loading {
    struct node_id id;
    uint64_t offset; /* its data has at least this replication offset */
    uint64_t bytes;  /* that it has read so far */
    uint64_t keys;   /* that it has loaded so far */
    bool is_replica; /* according to its own nodes.conf */
};

/* A message, decoded or to be encoded. Pointers and views belong to someone else: after decoding,
 * to the bytes that were given. */
struct message {
    enum message_type type;
    bool light;             /* light header: only type, channel and payload are there */
    struct address address; /* of the sender; ip empty: take it from the socket */
    uint16_t other_port;    /* the TLS or plain client port beside address.port; or 0 */
    uint64_t current_epoch;
    uint64_t config_epoch; /* of the sender, or of its primary */
    uint64_t offset;       /* replication offset of the sender */
    uint64_t write_epoch;  /* see struct cluster_replication; in bytes that others leave zero */
    struct node_id sender;
    struct node_id primary;       /* empty: the sender is a primary */
    const struct slot_set *slots; /* of the sender, or of its primary */
    uint16_t flags;               /* of enum node_flag */
    bool is_down;                 /* the sender sees the cluster as down */
    uint8_t message_flags;        /* of enum message_flag; message_encode() adds those named HAS_ */

    /* PING, PONG, MEET */
    uint16_t gossip_count;
    const struct message_gossip *gossip; /* to encode; decoded: message_gossip_at */
    const char *hostname;                /* zero-terminated; NULL: no such extension */
    const struct node_id *shard_id;      /* to encode; NULL: no such extension */
    struct node_id received_shard_id;    /* decoded; empty: no such extension */
    struct cluster_names names;          /* each one that is not empty is an extension */
    uint64_t digest;                     /* of the sender's table of nodes; 0: no such extension */
    struct bytes briefs;                 /* with a digest: MESSAGE_BRIEF_SIZE bytes for each */
    uint16_t extension_count;
    struct bytes gossip_bytes, extension_bytes; /* decoded */

    /* FAIL: node. UPDATE: node, node_epoch, node_slots. */
    struct node_id node;
    uint64_t node_epoch;
    const struct slot_set *node_slots;

    /* MODULE: what slot_moves.c or loading_notice.c sends. Decoded: empty for all other modules. */
    struct bytes module_payload;

    /* PUBLISH, PUBLISHSHARD */
    struct bytes channel, payload;
};

enum message_frame {
    MESSAGE_FRAME_SHORT, /* more bytes are needed to tell */
    MESSAGE_FRAME_BAD,   /* not a bus message: close the link */
    MESSAGE_FRAME_OK,    /* *len is the length of the message that starts here */
};

/* Finds the length of the message at the start of the bytes. With MESSAGE_FRAME_OK *len is set
 * (MESSAGE_LIGHT_HEADER_SIZE to MESSAGE_SIZE_MAX), but not all of the message need be there yet. */
enum message_frame message_frame(const void *data, size_t available, size_t *len);

/* Decodes one whole message. False with an error if it is malformed, of another protocol version or
 * of an unknown type. */
bool message_decode(const void *data, size_t len, struct message *message, struct error *error);
/* The entry `index` < gossip_count of a decoded message; false if its node ID or address is
 * invalid. */
bool message_gossip_at(
    const struct message *message, unsigned index, struct message_gossip *gossip);
/* The entry `index` < briefs.len / MESSAGE_BRIEF_SIZE of a decoded message. */
struct message_brief message_brief_at(const struct message *message, size_t index);
/* Appends an entry to the bytes for `briefs`. There may be 65535 of them. */
void message_append_brief(struct buffer *briefs, struct message_brief brief);
/* Gives the next forgotten node of a decoded message, false after the last. *cursor starts at 0. */
bool message_next_forgotten(
    const struct message *message, size_t *cursor, struct message_forgotten *forgotten);

/* Appends the message's bytes. */
void message_encode(const struct message *message, struct buffer *out);

/* Appends a MODULE message with this notice. The sender in its header consists of zeros. */
void message_encode_loading(const struct message_loading *loading, struct buffer *out);
/* Reads the notice from a decoded MODULE message; false if the message is not a notice. */
bool message_decode_loading(const struct message *message, struct message_loading *loading);

/* Swaps the client port and the other port in the header and the gossip of an encoded message,
 * which may be invalid. Which of them is the TLS port depends on whether the link uses TLS. */
void message_swap_ports(char *data, size_t len);

#endif
