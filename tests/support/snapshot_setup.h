/* What the tests of snapshots start from: a store, a snapshotter, and threads that write to the
 * store meanwhile. At the moment of each snapshot, while all turns are stopped, the store is
 * copied. What is loaded from the bytes of the snapshot must be equal to this copy, whatever was
 * written later. */
#ifndef TESTS_SUPPORT_SNAPSHOT_SETUP_H
#define TESTS_SUPPORT_SNAPSHOT_SETUP_H

#include "common/buffer.h"
#include "server/snapshot/snapshot.h"
#include <pthread.h>

enum { SNAPSHOT_DATABASES = 3, SNAPSHOT_LIMIT_MS = 30 * 1000 };

struct snapshot_setup {
    struct store *store;
    struct store *at_moment; /* the copy of the last snapshot's moment */
    struct store *loaded;    /* filled by memory_target_load */
    struct snapshotter *snapshotter;
};
extern struct snapshot_setup snapshot_setup;

/* For .init and .fini of a test suite. */
void snapshot_setup_begin(void);
void snapshot_setup_end(void);
/* Adds keys "key:0", "key:1", ...: nine of ten to database 0, the others to database 2. */
void snapshot_setup_fill(unsigned keys);
/* More keys than a snapshot copies at once. */
unsigned snapshot_setup_many(void);

/* ---- Threads that change random keys in all ways that commands do; at most two ---- */

void snapshot_writers_start(size_t count);
void snapshot_writers_stop(void);
uint64_t snapshot_writers_changes(void); /* how many changes there were since the start */
/* Returns after another hundred changes, or when the writers have stopped. As the on_write of a
 * target it makes sure that the snapshot takes as long as thousands of changes. */
void snapshot_writers_wait(void);

/* ---- A target that keeps the bytes of the snapshot in memory ---- */

struct memory_target {
    struct snapshot_target target; /* for snapshotter_request */
    struct buffer bytes;
    /* What the test may set after memory_target_init: */
    size_t fail_after; /* write fails after this many bytes; 0: never */
    bool fail_prepare, fail_begin;
    void (*on_write)(void); /* called in each write */
    /* The outcome; memory_target_wait waits for it. */
    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t changed;
    bool done, ok;
    char error[512];
};

void memory_target_init(struct memory_target *target);
void memory_target_free(struct memory_target *target);
void memory_target_wait(struct memory_target *target); /* until the snapshot has ended */
/* Waits for the end, which must be a success, and loads the bytes into snapshot_setup.loaded. */
void memory_target_load(struct memory_target *target);
/* Requests a snapshot, and returns when it has begun. It is blocked in its first write until
 * memory_target_unblock. */
void memory_target_request_blocked(struct memory_target *target);
void memory_target_unblock(void);

#endif
