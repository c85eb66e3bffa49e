/* Tells the other nodes of the shard that this node is loading its files. */
#ifndef SERVER_CLUSTER_LOADING_NOTICE_H
#define SERVER_CLUSTER_LOADING_NOTICE_H

#include <stdint.h>

struct event_base;

struct loading_progress {
    bool is_done;
    int64_t bytes;  /* read so far */
    uint64_t keys;  /* loaded so far */
    int64_t offset; /* the data has at least this replication offset */
};

/* Sends notices from this event loop until `progress` reports the end of the load. Call it after
 * bus_thread_open, in the thread of the loop. Without a cluster, it does nothing. */
void loading_notice_start(struct event_base *base, struct loading_progress (*progress)(void));
/* Closes the connections, if any are left. Call it in the same thread, before the loop is freed. */
void loading_notice_stop(void);

#endif
