/* Matches the replicas in a primary's INFO with the members of the cluster. A replica chooses the
 * address in its entry, so slotctl must never connect to it: that would disclose the password. */
#ifndef CONSOLE_MODEL_LISTED_REPLICAS_H
#define CONSOLE_MODEL_LISTED_REPLICAS_H

#include "console/model/model.h"

/* An entry, such as "slave0:ip=127.0.0.1,port=7004,state=online,offset=90,lag=0". */
struct listed_replica {
    struct address address; /* port 0: it is a tool, such as redis-cli --rdb */
    int64_t offset;         /* that it has acknowledged; -1: it isn't online */
    bool is_alive;          /* it is online, and has just sent an acknowledgement */
};

/* Reads the entry with this number, counting from 0. False: there is none. */
bool listed_replicas_parse(struct bytes info, unsigned number, struct listed_replica *entry);

struct listed_replicas {
    struct listed_member {
        const struct model_node *node; /* valid until the next merge */
        bool is_matched;               /* exactly one entry has its address */
        int64_t offset;                /* in that entry */
        bool may_be_connected;
    } members[MODEL_REPLICAS_MAX]; /* the primary's replicas, in the order of the model */
    unsigned count;
    /* The other entries, except for tools: members behind NAT, and servers outside the cluster. */
    struct listed_replica unmatched[MODEL_REPLICAS_MAX];
    unsigned unmatched_count;
};

/* info: the primary's reply to INFO replication. */
void listed_replicas_match(const struct model *model, const struct node_id *primary,
    struct bytes info, struct listed_replicas *listed);
/* Whether the entries show that at least one of these members has reached the offset. members: bit
 * N stands for listed->members[N], which must have may_be_connected set. */
bool listed_replicas_confirm(
    const struct listed_replicas *listed, uint64_t members, int64_t offset);

#endif
