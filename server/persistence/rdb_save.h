/* Saving: when an RDB file is written, and statistics about the last one. Any thread, unless a
 * function says otherwise. Sets CONDITION_RDB_FAILING. */
#ifndef SERVER_PERSISTENCE_RDB_SAVE_H
#define SERVER_PERSISTENCE_RDB_SAVE_H

#include "common/error.h"
#include <stdint.h>

struct snapshotter;

void rdb_save_open(struct snapshotter *snapshotter); /* call this first */
/* The data set has just been loaded from a file: changes count from here. */
void rdb_save_data_loaded(void);
/* The data has come from elsewhere than the RDB file, so each key and function library counts as an
 * unsaved change, but not as a change since the load. Any thread. */
void rdb_save_mark_unsaved(void);
/* Installs the file that the data set was just loaded from as the RDB file. Blocks on disk I/O.
 * False, with an error: the RDB file may still be the old one. */
bool rdb_save_adopt(const char *path, struct error *error);
/* `save` or stop-writes-on-bgsave-error has changed. */
void rdb_save_config_changed(void);

/* Called in the snapshotter's thread; error is NULL if the file has been written. */
typedef void rdb_save_done_fn(void *context, const struct error *error);
/* SAVE and BGSAVE: begins to write a file; done may be NULL. If a save is running: with
 * `schedule` another one follows it, and done is called after that; otherwise returns false with
 * Redis's error. A failure makes the server refuse writes only if done is NULL; otherwise it is
 * reported to done. */
bool rdb_save_begin(bool schedule, rdb_save_done_fn *done, void *context, struct error *error);
/* BGSAVE: the same without `schedule` and `done`. Unless it returns false, begun is called once, in
 * any thread: when later writes can no longer get into the file, or the save has failed before
 * that. It must not block. */
bool rdb_save_begin_background(void (*begun)(void *context), void *context, struct error *error);
/* Whether a new save would have to wait for the end of another snapshot. */
bool rdb_save_must_wait(void);
/* After FLUSHALL: cancels a running save. Where save points are set, it writes a new file, so that
 * the keys do not come back at the next start, and calls done. False: none are set. */
bool rdb_save_after_flush(rdb_save_done_fn *done, void *context);
/* BGSAVE CANCEL: ends the running save and drops the scheduled one, unless SAVE, FLUSHALL or a
 * shutdown waits for them. The old file stays, and rewrites of the AOF and full syncs continue.
 * False: there is no such save, or its file is already being renamed. */
bool rdb_save_cancel_background(void);
/* Begins a save if a save point is reached, or if writes are refused because the last one has
 * failed. now: Unix time in seconds. is_outdated: the file names the wrong shard, so any save point
 * counts as reached. */
void rdb_save_if_due(int64_t now, bool is_outdated);
/* For how many ms clients have not been able to write because a save has failed; 0: they can. */
int64_t rdb_save_refusing_ms(void);
/* Cancels all snapshots: saves, rewrites of the AOF and full syncs. Unlike a save that fails, one
 * that is cancelled does not make the server refuse writes. */
void rdb_save_cancel(const char *reason);
bool rdb_save_was_cancelled(void); /* the last one; for `done` */
/* Call this after loading the snapshot of a primary. If that has failed, save points and the save
 * at shutdown don't apply while the node is a replica, so that its RDB file keeps the previous
 * data. */
void rdb_save_note_load(bool has_succeeded);
bool rdb_save_is_suspended(void); /* for that reason */
/* At shutdown: cancels all snapshots, and begins a save if save points are configured, or with
 * `save`. False: there is nothing to save, and done will not be called. */
bool rdb_save_begin_last(bool save, rdb_save_done_fn *done, void *context);

struct rdb_save_figures {
    bool saving, last_ok;
    uint64_t changes;            /* since the last save */
    uint64_t changes_since_load; /* since rdb_save_data_loaded() */
    uint64_t own_changes;        /* since then, or since the last promotion if that was later */
    uint64_t saves;
    uint64_t failures;    /* saves that have failed since the last one that succeeded */
    uint64_t last_copied; /* bytes that writers had to copy for the last save */
    int64_t last_save;    /* Unix time in seconds */
    /* duration of the last save and of the running one; -1: none */
    int64_t last_seconds, current_seconds;
};
struct rdb_save_figures rdb_save_figures(void);
void rdb_save_note_promotion(void); /* while all turns are stopped */
void rdb_save_reset_stats(void);    /* CONFIG RESETSTAT: the number of saves */

#endif
