/* A reader of the journal: a replica's connection or the AOF's writer. It gets every byte from its
 * position on, and keeps the memory from there on. A reader belongs to one
 * thread at a time; other threads may ask for its lag, position and limits while it is open. */
#ifndef SERVER_JOURNAL_JOURNAL_READER_H
#define SERVER_JOURNAL_JOURNAL_READER_H

#include "server/journal/journal.h"
#include <sys/uio.h>

struct journal_reader;

/* Begins with the next command that is appended; a SELECT precedes it. */
#define JOURNAL_NOW INT64_C(-1)

/* Called once for each journal_reader_wait that returned true, when bytes have been appended. It
 * runs in the thread that called journal_wake, must be cheap (write to an eventfd, post a
 * semaphore), and must not call functions of the journal. NULL for a reader that polls. */
typedef void journal_notify(void *context);

/* Opens a reader at JOURNAL_NOW or at an offset that is still in memory (the number of bytes that
 * the reader already has). NULL if the journal does not have that offset any more, or not yet. For
 * PSYNC, ask journal_can_continue first, then open at psync_offset - 1; NULL then means that the
 * bytes were freed in between. */
struct journal_reader *journal_reader_open(
    struct journal *journal, int64_t offset, journal_notify *notify, void *context);
/* For a replica, which knows only the current replication ID: when the ID changes, the reader gets
 * nothing of what follows. To be called before the ID can change. */
void journal_reader_end_with_history(struct journal_reader *reader);
/* When it returns, notify is not running and will not be called. reader may be NULL. */
void journal_reader_close(struct journal_reader *reader);

/* Returns up to max views of the bytes at the position, and their number; 0: there is nothing new
 * (see journal_reader_wait). They are valid until the reader advances over them or is closed. Takes
 * no lock. The bytes end with a complete command unless max was reached. */
size_t journal_reader_peek(struct journal_reader *reader, struct iovec *views, size_t max);
/* Moves over `len` bytes that peek has returned; frees memory that is not needed any more. */
void journal_reader_advance(struct journal_reader *reader, size_t len);
/* Asks for a notification. True: notify will be called once when bytes have been appended. False:
 * bytes are already available, or the reader is cut off. */
bool journal_reader_wait(struct journal_reader *reader);

int64_t journal_reader_offset(const struct journal_reader *reader); /* the position */
int64_t journal_reader_lag(const struct journal_reader *reader);    /* bytes left to read */
/* journal_restart has cut this reader off; it can only be closed. */
bool journal_reader_is_cut(const struct journal_reader *reader);

/* client-output-buffer-limit for replicas, in bytes; 0: no limit. Limits below the size of the
 * backlog are raised to it, since those bytes are kept anyway. */
struct journal_limit {
    int64_t hard, soft;
    int64_t soft_ms; /* how long the soft limit may be exceeded */
};

/* Whether the reader lags too far behind and must be closed. now_ms: a monotonic clock. The
 * reader's thread must call this regularly: the time of the soft limit runs from one call to the
 * next. */
bool journal_reader_over_limit(
    struct journal_reader *reader, const struct journal_limit *limit, int64_t now_ms);

#endif
