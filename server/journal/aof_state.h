/* The state of the AOF that its threads share, for aof*.c only. */
#ifndef SERVER_JOURNAL_AOF_STATE_H
#define SERVER_JOURNAL_AOF_STATE_H

#include "server/journal/aof.h"
#include "server/journal/aof_files.h"
#include "server/journal/aof_rewrite.h"
#include "server/journal/aof_writer.h"

struct aof_watch {
    int64_t offset; /* the file has not reached it yet, or had reached it before it failed */
    int64_t since;  /* monotonic ms */
};

struct aof {
    struct aof_files files; /* files_mutex; names and directories are fixed while it is on */
    struct journal *journal;
    bool (*snapshot_runs)(void); /* may be NULL */
    struct gate *gate;
    struct gate_follower *synced;
    struct gate *reply_gate;
    struct gate_follower *safe;
    struct aof_watch watch; /* of the thread that calls aof_waiting_ms */

    _Atomic int policy; /* enum config_fsync */
    _Atomic bool load_truncated, rdb_base, timestamps, keeps_history;
    _Atomic bool on;
    _Atomic bool has_positions; /* an increment has a line "#REPL:", so all later ones need it */
    _Atomic bool first_rewrite; /* on, but the files lack the data until a rewrite has finished */
    atomic_bool restart_failed; /* written by the thread that turns it on or off */
    /* How often the file may have lost bytes that memory does not hold any more, and how often that
     * had happened when the last rewrite began. */
    _Atomic int possible_losses, repaired_losses;
    _Atomic int error;                             /* written by the writer */
    _Atomic int64_t written_offset, synced_offset; /* written by the writer */
    _Atomic int64_t safe_offset; /* replies up to here may go out; written under the mutex */
    _Atomic int64_t file_size;   /* of the increment; written by the writer */
    _Atomic int64_t other_size;  /* of all other files; written under files_mutex */
    _Atomic int64_t base_size;   /* likewise */
    _Atomic int64_t delayed_fsyncs;
    _Atomic bool fsync_pending;
    _Atomic bool fsync_requested; /* set by any thread, cleared by the writer */

    /* Held while files are made, renamed and deleted. Taken before `mutex`. */
    pthread_mutex_t files_mutex;
    struct aof_manifest manifest; /* files_mutex */
    int64_t switched_seq;         /* files_mutex; the increment that a rewrite began */
    int losses_at_switch;         /* files_mutex */

    pthread_mutex_t mutex;
    pthread_cond_t wake;            /* to the writer: woken, stop or rewrite has changed */
    pthread_cond_t progress;        /* from the writer: rewrite or error has changed */
    pthread_t thread;               /* of the thread that starts and stops the AOF */
    _Atomic bool attached;          /* the writer has readers; changed under the mutex */
    bool woken;                     /* mutex */
    bool stop;                      /* mutex */
    int64_t stop_offset;            /* mutex; bytes up to here are written before it stops */
    int64_t stop_deadline;          /* mutex; monotonic milliseconds */
    bool lost_on_stop;              /* mutex; the writer ended with bytes unwritten */
    enum aof_rewrite_state rewrite; /* mutex */
    int64_t rewrite_offset;         /* mutex */
    int rewrite_db;                 /* mutex; selected at that offset: see aof_rewrite_begin */
    int64_t rewrite_since;          /* mutex; monotonic ms when it began */
    int64_t rewrite_last;           /* mutex; seconds that the last one took; -1: none */
    int64_t rewrites;               /* mutex */
    int rewrite_failures;           /* mutex; in a row */
    int64_t rewrite_not_before;     /* mutex; monotonic ms */

    /* Held while using `writer`. Taken before files_mutex and the journal's mutexes. */
    pthread_mutex_t writer_mutex;
    _Atomic bool writer_busy;   /* the writer's thread holds it, maybe for a long time */
    _Atomic int64_t slow_until; /* monotonic us; until then only the thread writes */
    atomic_int write_delay_us;  /* see aof_set_write_delay */
    struct aof_writer writer;   /* writer_mutex */
};

#endif
