/* Deferred replies of EXEC. EXEC runs all its commands under the locks of their slots, and nothing
 * may wait there. So a command whose reply comes from another thread starts its work, parks the
 * session as it would outside of a transaction, and leaves a place in EXEC's reply. After EXEC the
 * locks are released, and the session waits until all places are filled. Then the client gets the
 * whole reply.
 *
 * Only commands with CMD_PARKS can do this, and only a transaction with such a command pays for it.
 * A command that observes the changes of such a command (CMD_AFTER_PARKED) is postponed while a
 * reply before it is missing: it gets a place too, and runs once the earlier replies have arrived.
 * After a postponed command, those with CMD_PARKS are postponed as well, but never a write
 * (MIGRATE), which needs the locks of EXEC. So all writes of a transaction are still one unit, and
 * its other commands run in their order. If the client disconnects first, postponed commands are
 * dropped.
 *
 * A pipeline of such commands outside of a transaction uses the same places (net/pipeline.c): in
 * that case, read "the group" for "EXEC".
 *
 * All functions are called in the session's worker. */
#ifndef SERVER_DISPATCH_EXEC_REPLY_H
#define SERVER_DISPATCH_EXEC_REPLY_H

#include "server/request/call.h"

struct exec_reply;

/* EXEC begins to write its reply into session->reply. */
void exec_reply_begin(struct session *session);
/* EXEC has run. If no reply is missing, session->reply is complete now; otherwise the session stays
 * parked, and keeps its transaction until its reply is complete. */
void exec_reply_end(struct session *session);
/* Whether EXEC is between these two calls, or a postponed command is running. Replies from other
 * threads that arrive while it is suspended must be redelivered later. */
bool exec_reply_is_under_way(const struct session *session);

/* Leaves a place after what has been written so far, and returns its number. For a postponed
 * command: returns the place that it already has. */
size_t exec_reply_defer(struct session *session);
/* Whether a command with these flags must be postponed. */
bool exec_reply_must_postpone(const struct session *session, unsigned flags);
/* Leaves a place for the transaction's command with this index. Once the earlier replies have
 * arrived, run(session, command) runs it in the session's worker, within a turn and without any
 * lock, and writes session->reply. It may be suspended. */
void exec_reply_postpone(
    struct session *session, size_t command, void (*run)(struct session *session, size_t command));

/* The session's own reply, to which EXEC's is appended at the end. */
const struct reply *exec_reply_outside(const struct session *session);

/* Whether a postponed command may run when the next place is filled. */
bool exec_reply_has_postponed(const struct session *session);
/* Fills a place: write(session, arg) writes the reply into session->reply. Returns whether EXEC's
 * reply is complete now. */
bool exec_reply_fill(struct session *session, size_t place,
    void (*write)(struct session *session, void *arg), void *arg);

/* Drops the reply of a session that ends. */
void exec_reply_free(struct session *session);

#endif
