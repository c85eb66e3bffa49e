/* The state of a cluster: one struct that is made of the parts of this folder's files. Each file
 * changes its own part and calls the functions of the others. Private to server/cluster. */
#ifndef SERVER_CLUSTER_CLUSTER_STATE_H
#define SERVER_CLUSTER_CLUSTER_STATE_H

#include "server/cluster/blacklist.h"
#include "server/cluster/cluster.h"
#include "server/cluster/effects.h"
#include "server/cluster/election.h"
#include "server/cluster/health.h"
#include "server/cluster/lease.h"
#include "server/cluster/links.h"
#include "server/cluster/manual_failover.h"
#include "server/cluster/message.h"
#include "server/cluster/node.h"
#include "server/cluster/node_role.h"
#include "server/cluster/ownership.h"
#include "server/cluster/slot_moves.h"
#include "server/cluster/withdrawal.h"

struct cluster {
    struct cluster_config config;
    struct cluster_host host;
    int64_t now;       /* the time of the current input; Unix ms */
    uint64_t revision; /* grows with every change that a view shows */
    struct effects effects;
    struct node_table nodes;
    struct cluster_node *myself;
    struct link_table links;
    struct ownership slots;
    struct slot_moves slot_moves;
    struct blacklist blacklist;
    struct election election;
    /* The config epoch of the last primary of this shard that this node has been, or has had a stream
     * from. Valid while has_missed_failover (struct cluster_replication) is set. */
    uint64_t replaced_epoch;
    bool has_loading_sibling; /* it will take over with more data (election.c) */
    struct manual_failover manual_failover;
    struct health health;
    struct lease lease;
    struct withdrawal withdrawal;
    struct node_role role;
    /* When this node last became a replica without that shard's data, in Unix ms; 0: never. It is
     * saved in nodes.conf, because older data files may not say whose keys they have. */
    int64_t shard_joined_ms;
    uint64_t current_epoch, last_vote_epoch;
    int64_t claimed_time;      /* when this node last took an epoch without an election */
    uint64_t announced_epoch;  /* that this node intends to take: see epoch.c; 0: none */
    int64_t announced_time;    /* when it became the current epoch */
    int64_t epoch_wanted_time; /* when epoch_prepare() last had to wait; 0: no longer */
    uint64_t prepared_epoch;   /* that epoch_prepare() has last chosen */
    uint64_t skipped_epoch;    /* the current epoch after the last skip: see handover.c */
    int64_t skipped_time;      /* when that was; 0: never */
    uint64_t gossip_serial;    /* of the last message with gossip */
    uint64_t digest;           /* of the table of nodes: see gossip_get_digest() */
    uint64_t digest_version;   /* the sum of `revision` and nodes.changes when it was computed */
    int64_t sample_time;       /* when one of a few random nodes was pinged last: see gossip.c */
    int64_t tick_time;         /* of the last tick */
    int64_t resumed_time;      /* of the first tick after the last stall of this process */
    int64_t ip_doubtful_until; /* see membership_doubt_my_ip() */
    uint64_t ip_link;          /* the link from which this node learned its IP; 0: none */
    bool check_health;         /* health_check() is due at the end of the input */
    bool pong_to_all;          /* a PONG to all nodes is due when the effects are taken */
    uint64_t random_state;     /* of cluster_random_below() */
    uint32_t dropped_types;    /* see cluster_drop_messages(): a bit for each message type */
    bool closes_on_drop;
    uint64_t sent[MESSAGE_TYPES], received[MESSAGE_TYPES];
    uint64_t bytes_sent[MESSAGE_TYPES], bytes_received[MESSAGE_TYPES];
};

/* Every input (a function of cluster.h or cluster_command.h that is given `now`) begins with the
 * first and, if it has changed anything, ends with the second. */
void cluster_begin_input(struct cluster *cluster, int64_t now);
void cluster_end_input(struct cluster *cluster);

/* To be called after a change of: */
void cluster_changed(struct cluster *cluster);       /* something that a view shows */
void cluster_changed_saved(struct cluster *cluster); /* something that nodes.conf has, too */
/* The same, and it must survive a power cut: nodes_conf.c says what must. */
void cluster_changed_synced(struct cluster *cluster);

/* Asks the host's has_replica about the node, with either of its ports. A replica that replicates
 * from another address than it announces isn't recognized. */
bool cluster_has_replica(
    const struct cluster *cluster, const struct cluster_node *node, bool online);

/* A random number below `bound` (> 0), for delays and samples. It is predictable. */
uint64_t cluster_random_below(struct cluster *cluster, uint64_t bound);
struct node_id cluster_random_id(struct cluster *cluster); /* cannot be guessed */

#define cluster_log(cluster, level, ...) effects_log(&(cluster)->effects, (level), __VA_ARGS__)

#endif
