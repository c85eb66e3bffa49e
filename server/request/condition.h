/* Conditions that keep commands from running as usual, as bits of one word. The word is zero most
 * of the time, so a command usually pays one load for all of them. Each is set and cleared by the
 * module that it belongs to. */
#ifndef SERVER_REQUEST_CONDITION_H
#define SERVER_REQUEST_CONDITION_H

#include <stdatomic.h>
#include <stdint.h>

enum condition {
    CONDITION_PASSWORD = 1 << 0,      /* the default user needs one, or is off */
    CONDITION_LOADING = 1 << 1,       /* the data set is being read */
    CONDITION_REPLICA = 1 << 2,       /* this node is a replica */
    CONDITION_STALE = 1 << 3,         /* a replica that has no connection to its primary */
    CONDITION_AOF_FAILING = 1 << 4,   /* the append-only file cannot be written */
    CONDITION_RDB_FAILING = 1 << 5,   /* the last BGSAVE; with stop-writes-on-bgsave-error */
    CONDITION_FEW_REPLICAS = 1 << 6,  /* fewer good replicas than min-replicas-to-write */
    CONDITION_WRITES_PAUSED = 1 << 7, /* CLIENT PAUSE WRITE, a manual failover */
    CONDITION_ALL_PAUSED = 1 << 8,    /* CLIENT PAUSE ALL */
    CONDITION_CLUSTER_DOWN = 1 << 9,  /* the cluster's state is fail */
    CONDITION_AOF_BEHIND = 1 << 10,   /* the disk is too slow for the writes: they wait */
    CONDITION_MAXMEMORY = 1 << 11,    /* maxmemory is set: see evict.h */
    CONDITION_NO_LEASE = 1 << 12,     /* writes wait: see write_lease.h */
    /* a long script keeps the serving state of some slots outdated: see slot_serving.h */
    CONDITION_SLOTS_OUTDATED = 1 << 13,
    /* a replica may be about to replace this restarted primary, and undo its writes */
    CONDITION_AWAITS_REPLICA = 1 << 14,
};

extern _Atomic uint32_t condition_bits; /* read it through condition_all */

static inline uint32_t condition_all(void)
{
    return atomic_load_explicit(&condition_bits, memory_order_relaxed);
}

/* Any thread. If a condition must begin for all commands at the same moment (a pause, becoming a
 * replica), the caller stops all turns around this. When a condition that made requests wait ends,
 * they are tried again. */
void condition_set(enum condition condition, bool on);

#endif
