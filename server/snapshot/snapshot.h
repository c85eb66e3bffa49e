/* Snapshots: the data set as it was at one moment, written as an RDB file while commands keep
 * running, without fork.
 *
 * A snapshot has one or more targets (a file, the base of an AOF, the queue of a replica), which
 * all get the same bytes. Only one snapshot is made at a time. Targets that are requested meanwhile
 * share the next one. The snapshotter's thread does all this:
 *
 *   prepare     of each target; may block: creates its file
 *   moment      all turns are stopped: the snapshot has the data of this moment
 *   begin       of each target, while turns are still stopped
 *   write       of each target, for each block of bytes while the walk runs; may block
 *   finish      of each target, once, after success or failure
 *
 * The walk holds a slot's lock while it copies a few dozen entries. It encodes, compresses and
 * writes them without the lock. A command that changes what the walk has not reached yet first
 * keeps a copy of the old value. This happens at most once for each value, so a snapshot needs at
 * most as much memory again as the data set, and only for what is overwritten (large values are
 * shared, not copied). If a target fails, the others continue. */
#ifndef SERVER_SNAPSHOT_SNAPSHOT_H
#define SERVER_SNAPSHOT_SNAPSHOT_H

#include "common/error.h"
#include "server/snapshot/rdb_write.h"
#include "server/store/store.h"

struct snapshotter;

/* A target of a snapshot. It belongs to the caller of snapshotter_request and must live until
 * finish is called, which is the snapshotter's last use of it. All functions are called in the
 * snapshotter's thread. prepare and begin may be NULL. When a function returns false, it has set
 * error, the target gets nothing more, and finish follows. */
struct snapshot_target {
    /* Before turns are stopped. May block. */
    bool (*prepare)(void *context, struct error *error);
    /* While all turns are stopped: notes the journal's offset, switches the files of the AOF. Only
     * a few instructions. */
    bool (*begin)(void *context, struct error *error);
    /* Takes all the bytes. May block. */
    bool (*write)(void *context, struct bytes data, struct error *error);
    /* error is NULL if all bytes of the snapshot were written. May block. */
    void (*finish)(void *context, const struct error *error);
    void *context;
    bool aof_base; /* the RDB file says so if this is set for all its targets */
    /* Set by the snapshotter. Once this is true, a write that waits must return. NULL where the
     * bytes come from another thread. */
    const _Atomic bool *cancelled;
    struct snapshot_target *next; /* used by the snapshotter */
};

struct snapshotter_options {
    bool compress; /* rdbcompression */
    bool checksum; /* rdbchecksum */
    /* Called while all turns are stopped, before the targets' begin: fills in used_memory and the
     * repl_* fields. The text of repl_id must stay valid until the next call. May be NULL. */
    void (*moment)(void *context, struct rdb_preamble *preamble);
    void *context;
};

/* Creates a snapshotter. Its thread starts with the first request. The store must outlive it. */
struct snapshotter *snapshotter_create(
    struct store *store, const struct snapshotter_options *options);
/* Ends a running snapshot, and the thread: finish of all its targets, and of those that are
 * requested from now on, gets an error. Not to be called within a turn. */
void snapshotter_stop(struct snapshotter *snapshotter);
/* The same, then frees. No other thread may use it any more. */
void snapshotter_destroy(struct snapshotter *snapshotter);
/* For CONFIG SET rdbcompression: takes effect with the next snapshot. Any thread. */
void snapshotter_set_compress(struct snapshotter *snapshotter, bool compress);

/* Adds a target to the next snapshot and returns at once. Any thread, also within a turn. But never
 * wait within a turn for a snapshot to finish: the snapshot waits for the turn to end. */
void snapshotter_request(struct snapshotter *snapshotter, struct snapshot_target *target);
/* The same for a list of targets, linked by `next`, which are to share one snapshot. */
void snapshotter_request_all(struct snapshotter *snapshotter, struct snapshot_target *targets);
/* Fails all targets, also those that wait for the next snapshot, with "reason". Their finish is
 * called soon in the snapshotter's thread. Any thread. */
void snapshotter_cancel(struct snapshotter *snapshotter, const char *reason);

/* The same for the target of a running snapshot, unless other targets share it. Any thread; the
 * target may already be gone. */
void snapshotter_cancel_one(
    struct snapshotter *snapshotter, const struct snapshot_target *target, const char *reason);

/* For INFO persistence. Any thread; may be slightly out of date. */
struct snapshot_progress {
    bool running;        /* from the moment of the snapshot until it is written, or has failed */
    bool aof_base;       /* it is for the AOF alone */
    bool waiting;        /* targets wait for the next snapshot */
    int64_t started;     /* Unix time in seconds */
    uint64_t begun;      /* snapshots since the start of the process */
    int64_t stopped_us;  /* how long all turns were stopped for the last one */
    uint64_t keys_total; /* keys in the snapshot */
    uint64_t keys_done;  /* of these, written so far */
    uint64_t copied;     /* bytes of old values that writers had to copy for it */
};
struct snapshot_progress snapshotter_progress(struct snapshotter *snapshotter);
bool snapshotter_is_running(const struct snapshotter *snapshotter); /* likewise, without a lock */

#endif
