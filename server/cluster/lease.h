/* The lease: for how long this primary may take writes. Private to server/cluster, except that
 * cluster.h gives its end to the bus thread. */
#ifndef SERVER_CLUSTER_LEASE_H
#define SERVER_CLUSTER_LEASE_H

#include "server/cluster/links.h"
#include "server/cluster/message.h"
#include "server/cluster/node.h"

struct cluster;

/* Unix times in ms. */
struct lease {
    int64_t end;            /* INT64_MAX: no other node votes, so none has to be asked */
    int64_t doubted;        /* answers to PINGs that were sent before this time do not count */
    int64_t suspected;      /* when other nodes last had a reason to consider this one failed */
    int64_t slotless;       /* when this node last had no slots; 0: not since its start */
    int64_t elected_until;  /* it lasts at least until then, because of an election */
    int64_t lost;           /* when the lease was lost; 0: it is held */
    int64_t regained;       /* when the lease was last regained; 0: never */
    int64_t majority;       /* when a majority began to answer; 0: none does */
    uint64_t contest_epoch; /* of the last election against this node that it has heard of */
    bool is_opposed;        /* a majority answers, but not without objections */
    bool is_outdated;       /* something has changed that the end depends on */
};

/* Another node has answered a PING that was sent at this time. promises: the answer has the flag
 * MESSAGE_NO_ELECTION. */
void lease_ping_answered(
    struct cluster *cluster, struct cluster_node *node, int64_t sent, bool promises);
/* Whether that node is a replica that is asked not to stand for election. */
bool lease_needs_promise(const struct cluster *cluster, const struct cluster_node *node);
/* The flags of this node in the gossip of another one. is_answer: in the PONG to a PING of this
 * node. */
void lease_flags_received(
    struct cluster *cluster, struct cluster_node *sender, unsigned flags, bool is_answer);
/* A majority has decided that this node has failed, or votes may be given to a replica of it: asks
 * the other primaries, and takes no write until a majority has answered. */
void lease_doubt(struct cluster *cluster);
/* This node has won an election, and no other replica can have been elected before `until`. */
void lease_elected(struct cluster *cluster, int64_t until);
/* A replica of this node asks for votes. */
void lease_contested(struct cluster *cluster, const struct message *message);
/* A PING of that node is answered now. */
void lease_grant(const struct cluster *cluster, struct cluster_node *node);
/* Whether that node may take writes because this node has answered it: it was granted a lease
 * within the node timeout, and its process is not known to have crashed since. */
bool lease_is_granted(const struct cluster *cluster, const struct cluster_node *node);
/* What this node says to another one about that node: its flags, for gossip. */
unsigned lease_opinion(const struct cluster *cluster, const struct cluster_node *node);

bool lease_is_held(const struct cluster *cluster); /* always true without slots */
/* Whether there has been no lease for so long that clients should get an error. */
bool lease_is_long_lost(const struct cluster *cluster);
/* Whether this node has been without a lease within the node timeout, so that another one may have
 * served its slots. */
bool lease_was_interrupted(const struct cluster *cluster);
/* Pings the nodes whose answer will be needed soon. */
void lease_tick(struct cluster *cluster);
/* At the end of an input: finds the end of the lease anew if something has changed. */
void lease_check(struct cluster *cluster);

#endif
