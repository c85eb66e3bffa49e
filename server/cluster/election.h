/* A replica stands for election when its primary has failed. Private to server/cluster. */
#ifndef SERVER_CLUSTER_ELECTION_H
#define SERVER_CLUSTER_ELECTION_H

#include "server/cluster/node.h"

struct cluster;
struct cluster_replication;

/* For siblings of a better rank that are asking for votes. All zeroes: this node hasn't waited. */
struct election_wait {
    int64_t since, until;
    int64_t loaded; /* when they last waited for data to be loaded */
    /* The ms that don't count toward the age of this node's data: the whole wait, if a sibling has
     * asked a majority in vain, or runs Redis or Valkey, which ask rarely. Otherwise the sibling's
     * data would expire before this node's. */
    int64_t excused;
    struct node_id sibling; /* the best of them, at `until` */
};

/* This node's own election: the next one, the one under way, or the last one. */
struct election {
    int64_t scheduled;       /* when this node found that it should stand for election */
    int64_t start_time;      /* when it starts or has started; 0: there was none */
    int64_t fast_start_time; /* the earlier start after a crash; 0: not chosen yet */
    int64_t last_request;    /* when an AUTH_REQUEST was last sent */
    bool requested;          /* votes have been asked for */
    bool forced;             /* the last request was made although the primary is up */
    bool has_lowered_offset; /* see election_get_offset */
    unsigned votes, rank;
    uint64_t epoch;       /* in which it began: the config epoch of the winner */
    uint64_t asked_epoch; /* of the last request */
    struct election_wait wait;
    uint64_t snapshot_offset;  /* announced while it waits for its snapshot to load; otherwise 0 */
    const char *logged_reason; /* why there is no election, as it was last logged; or NULL */
};

/* Starts an election, continues it or wins it, whichever is due. */
void election_check(struct cluster *cluster);
/* The maximum duration of an election, in ms. */
int64_t election_get_timeout(const struct cluster *cluster);
/* The replication offset by which this node is ranked, and which it announces. It is lower than the
 * real one if its data has diverged, or if it has missed a failover and a sibling has writes from
 * after that. */
uint64_t election_get_offset(
    const struct cluster *cluster, const struct cluster_replication *replication);
/* An AUTH_ACK has arrived. */
void election_vote_received(struct cluster *cluster, struct cluster_node *voter, uint64_t epoch);
/* The primary of this replica asks it not to stand for election for a node timeout. It promises
 * that, unless it may win an election soon. */
void election_promise(struct cluster *cluster);
/* Forgets the last election, so that the next one need not wait for its timeout. */
void election_reset(struct cluster *cluster);
/* This replica becomes a primary and owns the slots of its old primary, with the config epoch that
 * it has; all nodes are told. */
void election_take_over(struct cluster *cluster);

#endif
