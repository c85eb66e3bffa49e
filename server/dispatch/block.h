/* Commands that wait for keys (BLPOP, XREAD BLOCK ...). A command that finds nothing calls
 * block_on_keys. That parks its session and puts a waiter, which has a copy of the request, into a
 * queue for each of its keys. When another command has written to such a key, the waiters of the
 * key are served in the order of their arrival, still under the slot's lock (after EXEC and
 * scripts, when these have ended): the thread of the writing command runs the waiter's command
 * again, with a session that stands in for the client's. So the pop is atomic with the push before
 * it, and their effects are next to each other in the journal. If the command again finds nothing,
 * the waiter keeps its place.
 *
 * Without a cluster, the keys of a waiter may be in several slots. Such a waiter, and those
 * behind it, are served after the locks have been released, with all slots of the waiter locked
 * in order. While a script holds one of these slots, they keep waiting, and may time out. The same
 * goes for a waiter that would change a key that is being migrated, and for one whose command would
 * not be admitted now, for example on a primary without a lease. */
#ifndef SERVER_DISPATCH_BLOCK_H
#define SERVER_DISPATCH_BLOCK_H

#include "server/dispatch/key.h"

struct block_waiter;

/* --- For commands that wait. --- */

/* The reply of a command that must not wait. After a timeout it is always a null array. */
enum block_nothing { BLOCK_NULL_ARRAY, BLOCK_NULL };

struct block_wish {
    const int *positions; /* of the keys in argv */
    int count;
    enum type_id type; /* the command is tried again for a key that has this type */
    bool also_gone;    /* and for one that was removed or has another type (XREADGROUP) */
    bool polls; /* and about ten times per second, because time alone can end the wait (CLAIM) */
    int64_t timeout_ms; /* 0: none */
    enum block_nothing nothing;
    /* The request to try again, copied; its keys are at the same positions. NULL: the call's own.
     * (XREAD replaces `$` by an ID.) */
    const struct bytes *argv;
    int argc;
};

/* Begins to wait; if that is not possible (see block_may_wait), replies wish->nothing. In a
 * command that is tried again, it means that there is still nothing; the command must not have
 * replied. */
void block_on_keys(struct call *call, const struct block_wish *wish);

/* The same for `count` keys from argv[first] on. */
void block_on_any(struct call *call, int first, int count, enum type_id type, int64_t timeout_ms);
/* Finds the first of these keys that exists, for writing. False: none does, or the first one has
 * another type: then *wrong is set, and WRONGTYPE is in the reply. */
bool block_find_any(
    struct call *call, int first, int count, enum type_id type, struct key *key, bool *wrong);

/* For dispatch: the command has begun to wait after this time. It is counted when it ends. Its
 * slots are still locked. */
void block_count_later(const struct call *call, uint64_t ticks);

/* Whether the command may wait: not within EXEC or a script, nor in the primary's stream. */
bool block_may_wait(const struct call *call);

/* A command that is tried again only looks at the key that was written to. Whether it must skip the
 * key argv[index]. */
bool block_passes_over(const struct call *call, int index);

/* Read a timeout in seconds with a fraction (BLPOP), or in whole ms (XREAD). *ms: 0 for none.
 * False: the error is in the reply. */
bool block_timeout_seconds(struct call *call, int index, int64_t *ms);
bool block_timeout_ms(struct call *call, int index, int64_t *ms);

/* --- For commands that write. --- */

void block_mark(struct executor *executor, struct slot *slot, uint64_t hash, struct bytes name);
/* The key has a new value or element, or was removed: its waiters are served when the command has
 * ended. key_set and key_delete call this themselves; a command that adds to an existing value
 * calls it. The slot is locked. */
static inline void block_signal(struct call *call, const struct key *key)
{
    /* The commands of a file are history: what they push may have been popped since. */
    if (__builtin_expect(key->slot->blocked != NULL, 0) && !(call->session->flags & SESSION_LOADER))
        block_mark(call->executor, key->slot, key->hash, key->name);
}
/* The same for all keys of a slot whose whole table is removed, or has been replaced. */
void block_mark_all(struct executor *executor, struct slot *slot);
static inline void block_signal_slot(struct executor *executor, struct slot *slot)
{
    if (__builtin_expect(slot->blocked != NULL, 0))
        block_mark_all(executor, slot);
}

/* --- For dispatch, EXEC and the expire cycle. --- */

/* Serves the waiters of marked keys. `held`: the slots that the caller has locked, in the order of
 * store_lock_many. In a turn, after all effects have been journaled. */
void block_serve_marked(struct executor *executor, struct slot **held, size_t count);
static inline void block_serve(struct executor *executor, struct slot **held, size_t count)
{
    if (__builtin_expect(executor->run.marked_count > 0, 0))
        block_serve_marked(executor, held, count);
}
/* Serves the waiters that need more slots. The caller has locked none. */
void block_serve_marked_rest(struct executor *executor);
static inline void block_serve_rest(struct executor *executor)
{
    if (__builtin_expect(executor->run.marked_count > 0, 0))
        block_serve_marked_rest(executor);
}
/* Retries the commands of the executor's polling waiters. In its thread, outside a turn. */
void block_serve_polling(struct executor *executor);

/* --- For the owners of sessions. --- */

/* Starts the regular check whether waiters are still served by this node. Before any thread
 * runs. */
void block_init(void);
/* Ends the waits that have timed out. Called in the executor's thread, at the time that was given
 * to executor->set_alarm. */
void block_alarm(struct executor *executor);
/* The session ends: from now on, its blocked command is no longer served. In its thread, before
 * anything of it is freed. */
void block_abandon(struct session *session);
/* CLIENT UNBLOCK: ends the wait of the session with this ID, with an error or as if by a timeout.
 * False: it does not wait. Any thread, whatever it has locked. */
bool block_unblock(uint64_t session_id, bool with_error);
/* Registers a function that does the same for sessions that wait for something else (WAIT). Before
 * any thread runs. */
void block_also(bool (*unblock)(uint64_t session_id, bool with_error));
/* Bytes that the session's waiter takes. */
size_t block_memory(const struct session *session);
/* Waiters with a timeout, for INFO. Any thread. */
size_t block_limited(void);

#endif
