/* Whether this node is a primary or a replica, and whose. The cluster, REPLICAOF and FAILOVER set
 * the role here; the thread that follows the primary (primary_link.c) reads it. */
#ifndef SERVER_REPLICATION_ROLE_H
#define SERVER_REPLICATION_ROLE_H

#include "server/replication/replication.h"

/* The primary that this node follows. Each change gives it a new generation: work that was begun
 * for an older generation is no longer wanted. */
#define PRIMARY_HOST_UNKNOWN "?" /* the primary is flagged noaddr, so no connection is attempted */

struct primary_target {
    char host[REPLICATION_HOST_MAX]; /* empty: this node is a primary */
    int port;
    struct node_id node; /* not set outside a cluster */
    /* Send PSYNC ... FAILOVER: the target is a replica that is to become a primary. */
    bool failover;
    bool was_primary;       /* until REPLICAOF named this target */
    enum primary_data data; /* see cluster.h */
    uint64_t generation;
};

/* Before any other thread runs. */
void role_open(struct journal *journal);
/* Makes a new generation without changing the role, so that primary_link.c's thread ends its
 * work. */
void role_close(void);

/* Become a replica of host:port, or a primary. data: what that primary has, as far as this node
 * knows. These stop all turns, so they must not be called within one. Any thread. While a full sync
 * is being loaded, they wait until role_end_load() has carried out the request. */
void role_follow(const char *host, int port, bool failover, enum primary_data data);
void role_follow_on_request(const char *host, int port); /* for REPLICAOF */
void role_lead(void);
/* The same for the cluster's thread, which must not wait for commands. False: commands that have
 * changed data are still running; call it again soon. Until then, no new script begins. During
 * the load of a full sync, these only record the request. */
bool role_try_follow(
    const struct node_id *node, const char *host, int port, enum primary_data data);
bool role_try_lead(void);
/* Whether the last role_try_follow() has returned false. The node is then still connected to its
 * previous primary, although CLUSTER REPLICATE has been answered. Any thread. */
bool role_follow_is_pending(void);
/* How often this process has changed from a replica to a primary. Any thread. */
unsigned role_count_promotions(void);
/* What the last promotion has discarded, if it replaced a primary that had restarted without data and
 * accepted new writes. It is forgotten when this node joins another shard. Any thread. */
struct role_takeover {
    int64_t discarded_changes; /* a lower bound; 0: none are known */
    int64_t at_ms;             /* clock_boot_ms() */
};
struct role_takeover role_last_takeover(void);

/* The current generation; costs one atomic load. It changes only while all turns are stopped: code
 * that has read it within a turn may rely on it until the turn ends. Any thread. */
uint64_t role_generation(void);
struct primary_target role_target(void); /* a copy; any thread */

/* For the thread of primary_link.c. Each does nothing if the generation is an older one. */

/* Sets or clears CONDITION_STALE. */
void role_set_stale(uint64_t generation, bool stale);
/* The store is about to be replaced: changes of the role wait until role_end_load(). Returns false
 * if the generation is an older one; then the store must stay as it is. */
bool role_begin_load(uint64_t generation);
/* All data of the primary is here, up to this offset: see data_set_synced_offset(). */
void role_set_synced(uint64_t generation, int64_t offset);
void role_end_load(void);
/* The target has accepted PSYNC ... FAILOVER: from now on it is a primary like any other. */
void role_failover_done(uint64_t generation);

#endif
