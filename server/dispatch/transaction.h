/* Transactions: the commands that a session has queued after MULTI. */
#ifndef SERVER_DISPATCH_TRANSACTION_H
#define SERVER_DISPATCH_TRANSACTION_H

#include "server/request/call.h"

struct acl_rights;

/* One queued request: owns a copy of its arguments. */
struct queued {
    const struct command_entry *entry;
    struct bytes *argv;
    int argc;
};

struct transaction {
    struct queued *queue;
    size_t count, capacity;
    unsigned flags;        /* of all commands together */
    unsigned common_flags; /* that all commands have */
    size_t memory;     /* bytes of all requests; limited like input that has not been handled yet */
    unsigned database; /* the one selected after the last queued command */
    bool broken;       /* a command was refused: EXEC will reply EXECABORT */
    bool uses_scripts; /* one of the commands runs or changes scripts or functions */
    /* While EXEC runs: what its scripts have marked as held for long. */
    bool slots_are_long;             /* those that EXEC has locked */
    size_t long_extra_count;         /* the first so many of `extra` in struct command_run */
    const struct acl_rights *rights; /* while EXEC runs: what its commands and scripts may do */
};

/* The database in which the session's next request runs, after the SELECTs that it has queued. */
static inline unsigned transaction_database(const struct session *session)
{
    return session->transaction ? session->transaction->database : session->database;
}

/* Queues a copy of the request; does nothing if EXEC will not run anyway (a command was refused, or
 * a watched key has changed). */
void transaction_add(
    struct session *session, const struct command_entry *entry, const struct bytes *argv, int argc);
/* Whether a later command of the call's transaction may use the key: because it names it, or
 * because it goes over the whole key space. */
bool transaction_uses_key_later(const struct call *call, struct bytes key);
/* Whether a later command of the call's transaction runs a script that may write, or changes
 * scripts so that one may. */
bool transaction_may_write_in_later_script(const struct call *call);
/* For an EXEC that is to be refused: whether the client has come to the right node. If not, the
 * redirect is in the reply. Sets call->retry if a long script holds the slot, or has just released
 * it. */
bool transaction_is_here(struct call *call);
/* Bytes that the session's transaction takes; 0 without one. */
size_t transaction_memory(const struct session *session);
/* A request was refused, so EXEC will not run. Does nothing without a transaction. */
void transaction_break(struct session *session);
/* Ends the transaction without running it, and removes all watches. */
void transaction_discard(struct session *session);

#endif
