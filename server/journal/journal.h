/* The journal is the one ordered stream of all writes, as RESP commands. It is the replication
 * stream, and its offset is the replication offset: the number of bytes that were ever appended.
 * (PSYNC and INFO count from one: to them the next byte has the number offset + 1.)
 *
 * Many threads append, each while it holds the lock of its slot, so the writes of one slot are in
 * the right order. Readers (journal_reader.h) get the bytes without copying them. While there are
 * no readers and no backlog the journal is inactive: appending does nothing, and the offset does
 * not advance.
 *
 * Any thread may call any function at any time unless it says otherwise. */
#ifndef SERVER_JOURNAL_JOURNAL_H
#define SERVER_JOURNAL_JOURNAL_H

#include "common/bytes.h"
#include <stdatomic.h>
#include <stdint.h>

struct journal;

enum {
    JOURNAL_ID_LEN = 40,
    JOURNAL_BACKLOG_MIN = 16 * 1024, /* smaller sizes are raised to this one, as in Redis */
    JOURNAL_NO_DB = -1,              /* for a command without a database, such as PING */
};

/* What can be read without a lock; the first member of struct journal. */
struct journal_state {
    _Atomic int64_t offset; /* written under the journal's mutex */
    _Atomic bool active;    /* likewise */
    _Atomic bool wake;      /* readers wait, and bytes have been appended; see journal_wake */
};

/* The new journal has a random replication ID and offset 0, and is inactive. backlog_size:
 * repl-backlog-size in bytes. */
struct journal *journal_create(size_t backlog_size);
/* All readers must have been closed. */
void journal_destroy(struct journal *journal);

/* Whether an append would have an effect. If not, a hot path can skip encoding. */
static inline bool journal_is_active(const struct journal *journal)
{
    const struct journal_state *state = (const struct journal_state *)journal;
    return atomic_load_explicit(&state->active, memory_order_relaxed);
}

/* The current offset. While all turns are stopped, the data is exactly what the stream up to this
 * offset describes. */
static inline int64_t journal_offset(const struct journal *journal)
{
    const struct journal_state *state = (const struct journal_state *)journal;
    return atomic_load_explicit(&state->offset, memory_order_acquire);
}

/* Appending. Each function returns the offset after the command: a reader that has reached it has
 * the command. A SELECT is written before the command if db differs from that of the previous
 * command; never with JOURNAL_NO_DB. An append does not wake readers and so makes no system call:
 * the caller must call journal_wake at the end of its turn. The exception is an append that begins
 * a new block, once per 64 KB: it may allocate memory, and wakes readers itself. */
int64_t journal_append(struct journal *journal, int db, const struct bytes *argv, size_t argc);
/* Appends a request as a client has sent it; argv points into `request`. If the bytes are the same
 * as the encoding of argv, they are copied, which is faster. They may differ: the request parser
 * skips the bytes at line ends without checking them, and a hostile client could otherwise create a
 * file that cannot be loaded. */
int64_t journal_append_request(
    struct journal *journal, int db, struct bytes request, const struct bytes *argv, size_t argc);
/* Appends one or several complete commands that are already encoded. */
int64_t journal_append_raw(struct journal *journal, int db, struct bytes request);
/* Appends MULTI and then `rest`, the encoded commands that follow it, including EXEC. A SELECT goes
 * between the two, as in Valkey. file: NULL, or what the AOF gets in place of `rest`. */
int64_t journal_append_transaction(
    struct journal *journal, int db, struct bytes rest, const struct bytes *file);
/* For a replica: appends complete commands as its primary has sent them, including SELECT. To be
 * called when they have been applied. */
int64_t journal_append_stream(struct journal *journal, struct bytes stream);
/* To keep a transaction together, encode MULTI, its commands and EXEC into one buffer with
 * resp_write_command, and append that with journal_append_raw. */

/* The slow part of journal_wake. */
void journal_wake_readers(struct journal *journal);

/* Wakes the readers that wait for new bytes. Every thread that has appended calls this once at the
 * end of its turn, without holding slot locks. One load if no reader waits. */
static inline void journal_wake(struct journal *journal)
{
    struct journal_state *state = (struct journal_state *)journal;
    if (atomic_load_explicit(&state->wake, memory_order_relaxed))
        journal_wake_readers(journal);
}

/* Makes the next command begin with a SELECT. Opening a reader at JOURNAL_NOW does this, too. */
void journal_forget_db(struct journal *journal);
/* The database that is selected in the stream at the current offset. JOURNAL_NO_DB: the next
 * command begins with a SELECT. Not for a replica, where the primary selects the database. */
int journal_selected_db(const struct journal *journal);

/* The backlog: the last bytes of the stream, kept for replicas that reconnect. */
struct journal_backlog {
    bool active;
    size_t size;          /* repl-backlog-size */
    int64_t first_offset; /* of the first byte kept, counted from one as in INFO and PSYNC */
    int64_t length;       /* bytes that a replica may ask for; at most size */
};

/* Starts the backlog, when the first replica attaches. No effect if it exists. */
void journal_backlog_start(struct journal *journal);
/* Frees the backlog (repl-backlog-ttl). Also sets a new replication ID, without a second one: the
 * stream may pause from now on, so the old ID and an offset do not identify data any more. */
void journal_backlog_stop(struct journal *journal);
/* Without a reader or a backlog, writes don't advance the offset. A primary calls this at both ends
 * of such a period. It advances the offset by clearly more than PINGs would, so that replicas and
 * files from before are recognized as outdated. No effect while writes are counted. */
void journal_mark_gap(struct journal *journal);
/* A replica's journal is its primary's stream, so it lacks what the replica changes itself: writes
 * of its own clients, and the keys that it evicts or expires. These changes are only counted. */
enum journal_omission { JOURNAL_OMITS_EVICTION, JOURNAL_OMITS_WRITE, JOURNAL_OMITS_OTHER };
void journal_note_omission(struct journal *journal, enum journal_omission kind, size_t count);
uint64_t journal_count_omissions(const struct journal *journal); /* of all kinds, since the start */
/* The omissions by which the data differs from that of another node with the same offset. They
 * belong to the data set: a replica's RDB files record them, and a load replaces them. A promoted
 * replica keeps them, because they describe its copy of the previous stream. Any thread. */
struct journal_divergence {
    int64_t evictions; /* keys */
    int64_t writes;    /* changes by clients, counted as for rdb_changes_since_last_save */
};
struct journal_divergence journal_divergence(const struct journal *journal);
void journal_set_divergence(struct journal *journal, struct journal_divergence divergence);
bool journal_has_diverged(const struct journal *journal);
void journal_backlog_resize(struct journal *journal, size_t size); /* shrinks at once */
struct journal_backlog journal_backlog(const struct journal *journal);

/* The history that offsets belong to, identified by the replication ID. */
struct journal_history {
    char id[JOURNAL_ID_LEN + 1];
    char second_id[JOURNAL_ID_LEN + 1]; /* all '0' if there is none */
    int64_t second_offset; /* counted from one; up to here PSYNC second_id can continue; -1: none */
};

struct journal_history journal_history(const struct journal *journal);
/* The node becomes a primary: its ID becomes the second one, valid up to the current offset, and it
 * gets a new random ID. */
void journal_history_shift(struct journal *journal);
/* A partial resync under a new ID (+CONTINUE <id>): the old ID becomes the second one, valid up to
 * the current offset. `id` has JOURNAL_ID_LEN bytes. */
void journal_history_continue(struct journal *journal, const char *id);
/* Chooses a new random ID and removes the second one, so that no replica can continue with PSYNC.
 * Open readers go on. */
void journal_history_renew(struct journal *journal);
/* A full sync: takes over ID and offset of the primary, which may be lower or higher than before.
 * Nothing older is kept. Open readers are cut off: they get no more bytes (journal_reader_is_cut),
 * and their owners must close them. id NULL keeps the ID (at a start from files). */
void journal_restart(struct journal *journal, const char *id, int64_t offset);
/* The offset at which the replication ID first changed, or the backlog started, since the last
 * call; INT64_MAX: neither has happened. Usually one atomic load. For the AOF's writer only. */
int64_t journal_take_id_change(struct journal *journal);

/* Whether PSYNC <id> <offset> can be answered with +CONTINUE: the ID is one of ours, and all bytes
 * from the offset on (counted from one) are in the backlog. */
bool journal_can_continue(const struct journal *journal, struct bytes id, int64_t psync_offset);

/* Bytes of memory that all blocks take, including those that only readers need. */
size_t journal_memory(const struct journal *journal);

#endif
