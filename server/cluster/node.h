/* A node as this node knows it, and the table of all nodes. Private to server/cluster: everything
 * here belongs to the thread that owns the cluster. Times are Unix milliseconds. */
#ifndef SERVER_CLUSTER_NODE_H
#define SERVER_CLUSTER_NODE_H

#include "common/topology.h"
#include "server/cluster/cluster.h"
#include <stdint.h>

enum { NODES_MAX = SLOT_COUNT, HANDSHAKES_MAX = 1024 };

struct cluster_link;

/* A primary has said (in its gossip) that a node does not answer it. */
struct failure_report {
    const struct cluster_node *reporter;
    int64_t time;
};

/* What a node has reported while loading its files: see loading_notice.c. */
struct load {
    uint64_t offset, keys;
    bool is_replica;
    uint64_t bytes; /* the furthest that it has read */
    int64_t time;   /* when it got that far; 0: never */
    int64_t end;    /* it counts as loading until then */
};

/* Connections that a node's host has refused in a row: see crash_detection.c. */
struct refusals {
    unsigned count;
    int64_t first;    /* time of the first refusal */
    bool was_up;      /* the node has answered since this process started */
    bool closed;      /* it has closed a link, and sent nothing since */
    bool is_refusing; /* it has refused a connection, and accepted none since */
    bool crashed;     /* the node counts as crashed, until a link to it is up again */
};

struct cluster_node {
    struct node_id id; /* random during the handshake */
    struct node_id shard_id;
    uint64_t shard_epoch; /* the last config epoch with which it is known to have led that shard */
    bool had_my_shard;    /* it announced a new shard ID as a primary; its old one was ours */
    bool knows_shards;    /* it has sent its shard ID, so it wants to get ours */
    bool is_slotd;        /* its last answer showed that; false before the first */
    struct address address;
    uint16_t other_port; /* the TLS or plain client port beside address.port; or 0 */
    char hostname[ADDRESS_HOST_MAX];
    struct cluster_names names;
    unsigned flags;               /* of enum node_flag */
    struct cluster_node *primary; /* NULL: none, or not known; changed by node_set_primary() only */
    unsigned replica_count;
    bool succeeds;          /* it was a replica of this node's shard when it became a primary */
    bool has_left_shard;    /* it is another shard, but kept this shard ID: see node_role.c */
    bool has_taken_slots;   /* of this node's shard, since this process started */
    int64_t succeeded_time; /* when it was first seen to replace this shard's primary; 0: never */
    uint64_t config_epoch;
    int64_t config_epoch_time; /* when this node heard of it; 0: before this process started */
    uint64_t claimed_epoch;    /* the config epoch in its last PING or PONG as a primary; 0: none */
    uint64_t current_epoch;    /* in its last message; 0: none since the start */
    struct slot_set slots;     /* that it owns; changed by ownership.c only */
    unsigned slot_count;
    unsigned migrating_count; /* slots that are migrating to it from this node's shard */
    int64_t migrated_time;    /* when a slot was last given or granted to it; 0: never */
    uint64_t epoch_at_grant;  /* its config epoch when slots were last granted to it */
    struct slot_set taken;    /* that this node has imported from it, and that it may still claim */
    int64_t taken_time;       /* when the last of them was imported */
    uint64_t taken_until;     /* its claims to them don't count below this epoch: see handover.c */
    int64_t defended_time;    /* when this node last took a new epoch to keep them */
    int64_t disputed_time;    /* when it last claimed a slot of this node, with too old an epoch */
    uint64_t offset;          /* replication offset in its last message */
    int64_t offset_time;      /* when that arrived; 0: there was none since the start */
    int64_t offset_changed;   /* the offset is known to have changed after this time */
    int64_t offset_fell;      /* when a message last had a lower offset than the one before it */
    uint64_t inbound_offset;  /* in its last message on an inbound link */
    uint64_t write_epoch;     /* in its last message; see struct cluster_replication */
    int64_t created;          /* when it was added to the table */
    int64_t ping_sent;        /* time of the PING that waits for its PONG; 0: none */
    int64_t pong_received;    /* time of the last PONG, or of another sign of life */
    int64_t data_received;    /* time of the last message of any type */
    int64_t fail_time;        /* when it was flagged FAIL */
    int64_t candidate_time;   /* when it last asked for votes, or announced that; 0: never */
    bool is_loading;          /* it was loading a snapshot at that time */
    int64_t voted_time;       /* when this node last voted for one of its replicas */
    uint64_t voted_epoch;     /* in which election that was */
    /* When the latest PING was sent that it has answered; 0: none. A replica of this node must also
     * have promised not to stand for election: see lease.c. */
    int64_t answered;
    int64_t confirmed;    /* the same for a replica, with or without that promise */
    int64_t unsure_until; /* its answers without an opinion count as objections until then */
    /* When its PING was last answered without an objection; 0: see lease.c. */
    int64_t lease_granted;
    int64_t promised; /* when this node, its replica, last promised not to stand for election */
    bool objects;     /* it last reported the local node as failing */
    bool said_fail;   /* with FAIL, and not only PFAIL */
    bool is_down;     /* its last PING or PONG reported that it takes no writes */
    bool was_down;    /* since it was flagged FAIL it has said that it takes no writes */
    uint64_t orphaned_offset; /* this node's replication offset at orphaned_time */
    int64_t orphaned_time;    /* when the wait to migrate to it began; 0: there is none */
    int64_t invited_time;     /* when this node, its primary, last asked it to take over */
    uint64_t vote_epoch;      /* the last election of this node in which it has voted */
    uint64_t
        granted_epoch; /* its last election that got this node's vote; 0: none since the start */
    uint64_t gossip_serial; /* the last message that had an entry about it */
    struct load load;
    struct refusals refusals;
    struct failure_report *reports; /* owned */
    size_t report_count, report_capacity;
    struct cluster_link *link;    /* outbound; or NULL */
    struct cluster_link *inbound; /* or NULL */
};

static inline bool node_is_primary(const struct cluster_node *node)
{
    return (node->flags & NODE_PRIMARY) != 0;
}
static inline bool node_is_replica(const struct cluster_node *node)
{
    return (node->flags & NODE_REPLICA) != 0;
}
static inline bool node_is_failed(const struct cluster_node *node)
{
    return (node->flags & NODE_FAIL) != 0;
}
static inline bool node_has(const struct cluster_node *node, unsigned flags)
{
    return (node->flags & flags) != 0;
}
/* Primaries with slots decide by majority which nodes have failed and which replicas are
 * elected. */
static inline bool node_votes(const struct cluster_node *node)
{
    return node_is_primary(node) && node->slot_count > 0;
}

/* The primary of the node's shard: its own primary, or the node itself. */
static inline const struct cluster_node *node_shard_primary(const struct cluster_node *node)
{
    return node->primary != NULL ? node->primary : node;
}

/* Makes the node a replica of `primary` (NULL: of no node) and updates the replica counts. The
 * node's own flags stay as they are. */
void node_set_primary(struct cluster_node *node, struct cluster_node *primary);

/* Copies the names. True if they have changed. */
bool node_set_names(struct cluster_node *node, const struct cluster_names *names);
/* For the log: the node's ID, followed by its name in parentheses if it has announced one. */
struct node_label {
    char text[NODE_ID_LEN + ADDRESS_HOST_MAX + sizeof(" ()")];
};
struct node_label node_label(const struct cluster_node *node);

/* Another node has reported a new config epoch for this node. */
static inline void node_set_config_epoch(struct cluster_node *node, uint64_t epoch, int64_t now)
{
    node->config_epoch = epoch;
    node->config_epoch_time = now;
}

/* Failure reports about the node. Those that are older than `oldest` are dropped first. */
void node_add_report(
    struct cluster_node *node, const struct cluster_node *reporter, int64_t now, int64_t oldest);
bool node_drop_report(struct cluster_node *node, const struct cluster_node *reporter);
unsigned node_count_reports(struct cluster_node *node, int64_t oldest);

/* All nodes including this one, sorted by ID. */
struct node_table {
    struct cluster_node **items; /* owned, as are the nodes */
    size_t count, capacity;
    size_t handshakes; /* nodes that are in handshake */
    uint64_t changes;  /* counts insertions and removals: they change the indexes */
};

/* The index in `items` of the node with this ID, or where it would be inserted. */
size_t nodes_position_of(const struct node_table *table, const struct node_id *id);
struct cluster_node *nodes_find(const struct node_table *table, const struct node_id *id);
/* The same for an ID that is not parsed yet; NULL if it is invalid, too. */
struct cluster_node *nodes_find_text(const struct node_table *table, struct bytes id);
/* Adds a new node; NULL if the table is full or has a node with that ID. */
struct cluster_node *nodes_add(
    struct node_table *table, const struct node_id *id, unsigned flags, int64_t now);
/* Changes the node's ID; false if another node has that ID. */
bool nodes_rename(struct node_table *table, struct cluster_node *node, const struct node_id *id);
void nodes_end_handshake(struct node_table *table, struct cluster_node *node);
/* Frees the node. Its failure reports are dropped, and its replicas have no primary any more. */
void nodes_remove(struct node_table *table, struct cluster_node *node);
void nodes_free(struct node_table *table);
/* Replicas of the node that are neither failing nor failed. */
unsigned nodes_count_good_replicas(
    const struct node_table *table, const struct cluster_node *primary);

#endif
