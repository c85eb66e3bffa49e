/* The thread that copies the journal into the current increment, for aof*.c only. */
#ifndef SERVER_JOURNAL_AOF_WRITER_H
#define SERVER_JOURNAL_AOF_WRITER_H

#include "server/journal/aof_differences.h"
#include "server/journal/aof_sync.h"
#include "server/journal/journal_reader.h"

struct aof;

/* Belongs to the holder of aof->writer_mutex: the writer's thread except while it sleeps, a worker
 * in aof_write_turn, or aof_start and aof_stop.
 *
 *     keeper's offset <= boundary <= reader's offset
 *
 * The journal keeps the bytes from the keeper's offset on in memory, so they can be written
 * again. */
struct aof_writer {
    struct journal_reader *reader; /* at the next byte to write; NULL: not attached */
    struct journal_reader *keeper; /* at the last fsync, or as far back as memory is kept */
    int fd;                        /* the increment; -1: none yet */
    int64_t shift;                 /* journal offset minus place in the file */
    int64_t boundary;              /* offset of the last end of a command that was written */
    struct aof_difference differences[AOF_DIFFERENCES_MAX]; /* those after the keeper's offset */
    size_t difference_count;
    int64_t next_position;       /* see aof_differences_next_position */
    int64_t last_timestamp;      /* Unix time of the last one; 0: the next may come at once */
    int64_t retry_at, tick_at;   /* monotonic ms; retry_at 0: nothing has failed */
    int write_error, sync_error; /* errno, or 0 */
    struct aof_sync sync;
};

void *aof_writer_run(void *aof); /* the thread */
/* Wakes the thread. For journal_reader_open and aof_sync_open. */
void aof_writer_wake(void *aof);
/* Takes and releases writer_mutex for the thread, or for another one that may hold it for a long
 * time. */
void aof_writer_enter(struct aof *aof);
void aof_writer_leave(struct aof *aof);
/* Opens its readers at the journal's current offset; aof->mutex is held, or there is no writer
 * yet. */
void aof_writer_attach(struct aof *aof);
/* Closes readers and file: in the writer's thread, or after it has ended. aof->mutex is not
 * held. */
void aof_writer_detach(struct aof *aof);
/* Records for LATENCY how long a write took, and what the disk was doing meanwhile. begin: the
 * result of latency_event_begin. */
void aof_writer_note_latency(const struct aof *aof, int64_t begin);
/* Records that `len` more bytes of the journal have been written. */
void aof_writer_advance(struct aof *aof, size_t len);
/* The last byte that was written ends a command: releases the replies that were waiting for it. */
void aof_writer_complete(struct aof *aof);
/* Opens the gate for the replies that may go out under the current policy. */
void aof_writer_release_replies(struct aof *aof);
/* fsyncs all that is written. False: it failed; the error is recorded and will be retried. */
bool aof_writer_sync(struct aof *aof);
/* Records that writing or an fsync failed, or works again. kind points to write_error or
 * sync_error; `what` completes "can't ... the AOF". */
void aof_writer_fail(struct aof *aof, int *kind, int error, const char *what);
void aof_writer_succeed(struct aof *aof, int *kind);

#endif
