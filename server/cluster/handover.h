/* The last step of an atomic slot migration (migration/README.md): the source grants the slots, the
 * target takes them, and the source finds out whether it has. Like the functions of cluster.h these
 * are called by the thread that owns the cluster, and leave effects. A function that returns false
 * has changed nothing. */
#ifndef SERVER_CLUSTER_HANDOVER_H
#define SERVER_CLUSTER_HANDOVER_H

#include "server/cluster/cluster.h"

/* A target takes slots only within this time after it has asked for them. */
enum { HANDOVER_TAKE_MS = 2000 };

/* On the source, whose writes to the slots have stopped: whether it may grant them now. If so, the
 * writes must wait until handover_resolve() has a result, or the target says that it has
 * refused. */
bool handover_grant(struct cluster *cluster, const struct node_id *target,
    const struct slot_set *slots, int64_t now, struct error *error);

enum handover_result {
    HANDOVER_UNKNOWN, /* ask again later */
    HANDOVER_KEPT,    /* the target has not taken the slots and can't any more: writes may resume */
    HANDOVER_TAKEN,   /* the target's shard owns them all */
    HANDOVER_LOST,    /* this node owns none, and some belong to a third node */
};

/* On the target, which has all keys: takes the slots with a new config epoch. waited_ms: since it
 * asked the source for them. HANDOVER_KEPT: it refuses them, and has set `error`. HANDOVER_UNKNOWN:
 * the other nodes have yet to confirm its last epoch, or its next. */
enum handover_result handover_take(struct cluster *cluster, const struct node_id *source,
    const struct slot_set *slots, int64_t waited_ms, int64_t now, struct error *error);

/* On the source, or on the node that has replaced it. granted: a value of `now` that is not earlier
 * than the grant. */
enum handover_result handover_resolve(struct cluster *cluster, const struct node_id *target,
    const struct slot_set *slots, int64_t granted, int64_t now);

/* What handover_resolve_import() remembers between calls. It begins zeroed. */
struct handover_wait {
    int64_t calm_since;      /* since when the source could settle the job; 0: it can't */
    int64_t abandoned_since; /* since when some slots have been unclaimed; 0: none is */
    int64_t asked;           /* when the source was last asked about the claim; 0: not yet */
    unsigned answers;        /* to those questions */
};

/* On a target that has restarted, or on the node that has replaced it, if it has all keys of the
 * slots but doesn't know the result. Takes the slots if the former target turns out to have claimed
 * them. HANDOVER_TAKEN: this node owns them all. HANDOVER_KEPT: it will not get them.
 * HANDOVER_LOST: no node claims some of them, so this node may have the last copy. */
enum handover_result handover_resolve_import(struct cluster *cluster, const struct node_id *source,
    const struct slot_set *slots, struct handover_wait *wait, int64_t now);

/* Whether an epoch is so far ahead of an earlier one that a source may have resumed writes in
 * between. */
bool handover_is_epoch_far_ahead(uint64_t epoch, uint64_t earlier);

/* Deletes the keys of those slots that this node, a primary, does not own. */
void handover_delete_keys(struct cluster *cluster, const struct slot_set *slots, int64_t now);
/* Notes that the keys which this node, a primary, has in those slots that it does not own are a copy
 * that may be outdated (ownership.c). */
void handover_note_leftovers(struct cluster *cluster, const struct slot_set *slots, int64_t now);
/* On the source, when it has deleted its keys: without slots it becomes a replica of the node that
 * has replaced it, or else of the target, as cluster-allow-replica-migration says. target: NULL if
 * the job has failed. */
void handover_end(struct cluster *cluster, const struct node_id *target, int64_t now);

#endif
