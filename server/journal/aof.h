/* The append-only file in Redis 7's multi-part layout. The directory appenddirname holds a base (an
 * RDB file or RESP), increments (RESP: the journal's bytes) and a manifest that names them
 * (aof_manifest.h).
 *
 *     At the start         aof_create, aof_load, aof_start
 *     At the end           aof_stop, aof_destroy
 *     Turned on later      aof_start_with_rewrite, then a rewrite; loadable once that has finished
 *     A rewrite            aof_rewrite_begin while all turns are stopped; the snapshot writes the
 *                          base to aof_rewrite_path; aof_rewrite_finish or aof_rewrite_abort
 *
 * Killing the process must not lose an acknowledged write. So a reply waits until the
 * kernel has the bytes of all writes before it, and under appendfsync always until they are on the
 * disk. Every worker does this at the end of its turn:
 *     aof_write_turn(aof);
 *     for each reply: if (!gate_wait(listener of aof_reply_gate, offset, 1)) hold it.
 *
 * Functions that block on the disk say so. */
#ifndef SERVER_JOURNAL_AOF_H
#define SERVER_JOURNAL_AOF_H

#include "common/bytes.h"
#include "common/error.h"
#include "server/config/config.h"
#include "server/journal/gate.h"
#include "server/journal/journal.h"
#include <time.h>

struct aof;

struct aof_options {
    const char *dir;      /* the node's directory; aof_start_with_rewrite looks it up again */
    const char *dirname;  /* appenddirname: one name, no path */
    const char *filename; /* appendfilename: likewise */
    enum config_fsync policy;
    bool load_truncated; /* aof-load-truncated */
    bool timestamps;     /* aof-timestamp-enabled */
    bool rdb_base;       /* aof-use-rdb-preamble: new bases are named .base.rdb, else .base.aof */
    bool keeps_history;  /* aof-disable-auto-gc */
    /* Whether a snapshot is being written now, which may slow the disk down. For the latency
     * monitor; any thread; NULL: there are none. */
    bool (*snapshot_runs)(void);
};

/* Opens the directory; appenddirname in it need not exist yet. The texts are copied. NULL and error
 * if a name has a path in it or the directory cannot be opened. */
struct aof *aof_create(
    const struct aof_options *options, struct journal *journal, struct error *error);
void aof_destroy(struct aof *aof); /* stopped before */

/* Loading, at the start only. */
struct aof_loader {
    void *context;
    /* Loads an RDB file from the start of fd; path is for messages. Returns the size of the RDB
     * data with its checksum, since RESP may follow; -1 and error if it is damaged. The fd stays
     * open. */
    int64_t (*load_rdb)(void *context, int fd, const char *path, struct error *error);
    /* Runs one command; the views are valid during the call only. It is never MULTI or EXEC (the
     * commands of a transaction are passed on once its EXEC has been read), nor PING or REPLCONF,
     * which the stream of a primary contains. It may be SELECT. False and error ends the
     * loading. */
    bool (*apply)(void *context, const struct bytes *argv, size_t argc, struct error *error);
    /* Whether there is a command of that name. A transaction without EXEC at the end of the file
     * was interrupted only if all that follows MULTI could belong to it. May be NULL. */
    bool (*knows)(struct bytes name);
    /* Reports the progress in bytes periodically. offset: the replication offset of the last write
     * so far; 0: not known. May be NULL. */
    void (*progress)(void *context, int64_t done, int64_t total, int64_t offset);
};

struct aof_load_result {
    bool found;       /* false: there is no AOF; nothing was applied */
    int64_t commands; /* run, including those of a RESP base */
    int64_t bytes;    /* of all files */
    /* The replication stream that the last increment names; empty: none does. Then the two
     * offsets are estimates, and count from the end of the base. */
    char stream_id[JOURNAL_ID_LEN + 1];
    bool has_ended;      /* the line that ends slotd's part of a file came last */
    int64_t stream_end;  /* the offset at which the files end */
    int64_t last_write;  /* the offset at which the last write ends; 0: none */
    int64_t modified_ms; /* Unix time at which the files were last written to */
    int64_t base_ms;     /* the same for the first file, which is the base if there is one */
    int64_t truncated;   /* bytes cut off the last file */
    /* Where the increments begin in a stream; the ID is empty if a write precedes that line. */
    char first_id[JOURNAL_ID_LEN + 1];
    int64_t first_offset;
    bool has_gap;        /* an increment begins later in a stream than the previous one ends */
    bool has_empty_base; /* it is from a rewrite, and has 0 bytes */
};

/* Whether there are files to load. Blocks. */
bool aof_has_files(struct aof *aof);
/* Loads base and increments as the manifest says. An appendonly.aof of a Redis before version 7 is
 * loaded, and then moved into the directory. An incomplete command at the end of the last file is
 * cut off with a log line (load_truncated); any other fault is an error that names the file, the
 * offset and what to do. Blocks. */
bool aof_load(struct aof *aof, const struct aof_loader *loader, struct aof_load_result *result,
    struct error *error);

/* Starts to write everything that is appended to the journal from now on, after what aof_load has
 * read. Creates an empty base if there is none: so call it before the first write is accepted, when
 * the data is what aof_load has read or empty (otherwise use aof_start_with_rewrite). Blocks. */
bool aof_start(struct aof *aof, struct error *error);
/* For CONFIG SET appendonly yes, and after a full sync: the AOF is on, but nothing is written
 * before aof_rewrite_begin. The old files stay as they are until aof_rewrite_finish. Files that
 * this process has neither loaded nor written are kept in a renamed directory. Uses the
 * directory that options.dir names now, and creates appenddirname if it is missing. Blocks. */
bool aof_start_with_rewrite(struct aof *aof, struct error *error);
/* Keeps other slotd processes on this host from using the files. Call it at startup, before they
 * are loaded; aof_start_with_rewrite locks them, too. False: another process has the lock. */
bool aof_lock(struct aof *aof, struct error *error);
/* Writes and fsyncs what the journal holds, then ends the writer's thread; aborts a rewrite that is
 * running. The files stay loadable. Opens the gate for all waiting replies. Blocks, at most
 * limit_ms longer if the disk fails; false and error if bytes could not be written in that time.
 * Does nothing if the AOF is off. Call it before journal_restart, which would cut off the
 * writer. */
bool aof_stop(struct aof *aof, int limit_ms, struct error *error);

bool aof_is_on(const struct aof *aof); /* from aof_start* until aof_stop; any thread */
/* Whether the AOF is on and a restart would not find its files: because they are not in `dir`, or
 * because appenddirname was deleted or replaced. No other thread may start or stop the AOF
 * meanwhile. Two calls of stat. */
bool aof_is_outside(const struct aof *aof, const char *dir);
bool aof_is_gone(const struct aof *aof);
void aof_set_policy(struct aof *aof, enum config_fsync policy);
/* Under appendfsync everysec, starts the next fsync now. The request is ignored while an fsync is
 * running or failing, so repeat it until aof_synced_offset is high enough. For any thread. */
void aof_request_fsync(struct aof *aof);
void aof_set_load_truncated(struct aof *aof, bool load_truncated);
/* Whether lines like "#TS:SECONDS" in the increments say when the commands were written. */
void aof_set_timestamps(struct aof *aof, bool timestamps);
void aof_set_rdb_base(struct aof *aof, bool rdb_base);
/* Whether the files that a rewrite has replaced stay on disk, and in the manifest as history. */
void aof_set_keeps_history(struct aof *aof, bool keeps_history);
/* Deletes those files, unless they are still to be kept. Blocks. */
void aof_delete_history(struct aof *aof);
/* For tests: sleeps this many microseconds before each write to the file. */
void aof_set_write_delay(struct aof *aof, int us);
/* Writes what the journal holds to the file, with one write() to the page cache. Leaves it to the
 * writer's thread where it could take longer: during an fsync, after a slow or failed write, with
 * appendfsync always, while another thread is writing, or if there is a lot to write. For workers
 * at the end of a turn, before journal_wake, which wakes the writer's thread if something is left.
 * Any thread; a few loads if there is nothing to write. */
void aof_write_turn(struct aof *aof);
/* The gate that releases replies: up to the last command that is written (or fsynced under
 * appendfsync always). Open while the AOF is off or its files do not hold the data yet. */
struct gate *aof_reply_gate(const struct aof *aof);
/* The gate has one follower: the fsync. WAITAOF counts it as the local one. */
struct gate *aof_gate(const struct aof *aof);
/* The journal offset up to which the files hold the data and are fsynced; -1 if they do not hold
 * it: the AOF is off, or see aof_needs_rewrite. Any thread. */
int64_t aof_synced_offset(const struct aof *aof);
/* 0, or the errno of a write or fsync that failed. Writes get -MISCONF then. The writer tries again
 * each second, and sets 0 when the disk works again. One relaxed load. */
int aof_errno(const struct aof *aof);
/* 0, or why the reply gate doesn't advance: aof_errno, or EIO while a file that may be damaged
 * awaits its rewrite under appendfsync always. Any thread. */
int aof_reply_errno(const struct aof *aof);
/* Whether only a rewrite can make the files complete: there has been none since
 * aof_start_with_rewrite, or bytes that a failed fsync may have lost could not be written again. */
bool aof_needs_rewrite(const struct aof *aof);
/* Whether that rewrite has failed; with appendfsync always, a possible loss of bytes is enough. A
 * kill would undo all further writes, so clients must not write until a rewrite has succeeded. */
bool aof_lacks_data(const struct aof *aof);
/* Records whether the AOF is off although it should be on. It then lacks data, too. */
void aof_set_restart_failed(struct aof *aof, bool has_failed);
/* For how long, in ms, the file has not accepted a write (under appendfsync always: has not fsynced
 * it), or has failed. 0: all is well. One thread must call this several times per second. */
int64_t aof_waiting_ms(struct aof *aof);
/* Bytes of the journal that have not been written to the file yet (write, not fsync), to slow down
 * clients if there are too many. */
int64_t aof_lag(const struct aof *aof);

/* Rewriting, one at a time. */

/* Call this while all turns are stopped, with offset == journal_offset(). Commands before the
 * offset go to the present files, those after it to a new increment, which the writer's thread will
 * begin. db: the database that those commands are for; JOURNAL_NO_DB: the next one is a SELECT.
 * False and error if the AOF is off or a rewrite is running. */
bool aof_rewrite_begin(struct aof *aof, int64_t offset, int db, struct error *error);
/* The path to which the snapshot must write the new base. It begins with the option `dir` as
 * given, so a relative one stays right if the working directory is renamed. Any thread. */
const char *aof_rewrite_path(const struct aof *aof);
/* The base is complete at aof_rewrite_path (and closed, but not necessarily fsynced): fsyncs it,
 * renames it, writes the manifest and deletes the old files. Blocks; for the snapshot's thread.
 * False and error: the rewrite is aborted, and the old files stay valid. */
bool aof_rewrite_finish(struct aof *aof, struct error *error);
/* Counts a rewrite that has failed before aof_rewrite_begin, for example to create its file. */
void aof_rewrite_fail_early(struct aof *aof);
/* The snapshot failed: deletes its file; the old files stay valid. Blocks. */
void aof_rewrite_abort(struct aof *aof);
/* Whether the AOF is on, no rewrite is running, and the pause after a failed one is over. Any
 * thread. */
bool aof_rewrite_is_possible(const struct aof *aof);
/* Whether a rewrite is due for one of three reasons: the first one after
 * aof_start_with_rewrite has not been made; the files have grown by `percentage` since the last
 * rewrite and have at least min_size bytes (percentage 0: never); or a failed fsync may have lost
 * bytes of the file. After a failed rewrite the next one is due a minute later, then after twice
 * that time and so on, up to an hour. False while one is running. */
bool aof_rewrite_is_due(const struct aof *aof, int percentage, int64_t min_size);

/* INFO persistence. */
struct aof_info {
    bool on, rewrite_in_progress;
    bool rewrite_scheduled_first; /* the first rewrite has not begun */
    bool last_rewrite_ok, last_write_ok;
    int64_t current_size;   /* bytes of all files */
    int64_t base_size;      /* the same after the last rewrite or load */
    int64_t pending_fsyncs; /* 0 or 1: an fsync is running in its thread */
    int64_t delayed_fsyncs; /* how often everysec found the last fsync still running */
    int64_t last_rewrite_seconds, current_rewrite_seconds; /* -1: none */
    int64_t rewrites;                                      /* finished since the start */
    int rewrite_failures;                                  /* since the last one that succeeded */
    int64_t written_offset, synced_offset;                 /* of the journal */
    int64_t buffer_length;                                 /* aof_lag */
};
void aof_info(const struct aof *aof, struct aof_info *info);
void aof_reset_stats(struct aof *aof); /* CONFIG RESETSTAT: the rewrites and delayed fsyncs */

#endif
