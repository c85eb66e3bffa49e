/* The walk of a snapshot through the store. snapshot.h explains its part in a snapshot, store.h the
 * generations that it sets. */
#ifndef SERVER_SNAPSHOT_WALK_H
#define SERVER_SNAPSHOT_WALK_H

#include "server/snapshot/rdb_write.h"
#include "server/store/store.h"
#include <stdatomic.h>

struct walk_preserved;
struct walk_database;

/* One for a store, for its whole life. Fields without a comment are used only by the walking
 * thread. */
struct walk {
    struct store *store;
    struct store_snapshot hooks;     /* called by the store; constant */
    uint64_t swaps;                  /* store_swap_count when the walk began */
    uint8_t generation;              /* written while all turns are stopped */
    struct walk_database *databases; /* owned */
    int64_t written_database;        /* the last that was written to the file; -1: none */
    atomic_bool cancelled;           /* rdb-key-save-delay no longer delays the walk */
    struct buffer batch;             /* copies of entries, aligned to 8 bytes */
    _Atomic bool wanted;             /* false: no target is left, the walk only marks entries */
    _Atomic bool stop;               /* end at once; there will be no more walks */
    struct walk_preserved
        *_Atomic preserved; /* old values to be written, newest first; any thread adds */
    _Atomic uint64_t keys_total, keys_done, copied; /* see snapshot_progress */
};

void walk_init(struct walk *walk, struct store *store);
void walk_free(struct walk *walk);
/* Begins a walk, while all turns are stopped: the snapshot is of this moment. walk_run must
 * follow. */
void walk_begin(struct walk *walk);
/* Writes all databases, keys and values as they were at walk_begin. Takes slot locks, one at a
 * time. Goes through all slots even if writing has failed: a generation is one byte, so each entry
 * must be marked at least once in 255 snapshots. */
void walk_run(struct walk *walk, struct rdb_writer *writer);
/* These two may be called by any thread. */
void walk_stop_writing(struct walk *walk); /* the walk continues, but only marks entries */
void walk_stop(struct walk *walk);

#endif
