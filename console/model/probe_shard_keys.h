/* Finds out whether the keys of a disconnected replica belong to its shard. After CLUSTER
 * REPLICATE, it keeps those of its former shard until it has synchronized. The replication IDs show
 * that only if the former primary has been seen. The result is model_node.has_foreign_keys. */
#ifndef CONSOLE_MODEL_PROBE_SHARD_KEYS_H
#define CONSOLE_MODEL_PROBE_SHARD_KEYS_H

#include "common/node_id.h"
#include "common/slot.h"

struct model_probe;

struct probe_shard_keys {
    struct node_id primary; /* whose slots were counted last; empty: none */
    char replid[41];        /* of the keys that the replica had then */
    struct slot_set slots;  /* to count */
    unsigned next_slot;     /* the first one that hasn't been requested */
    unsigned waiting;       /* answers */
    int64_t missing;        /* keys to find before they count as its own; 0 also after an error */
};

/* To be called within a poll, after the reply to INFO. */
void probe_shard_keys_ask(struct model_probe *probe);

#endif
