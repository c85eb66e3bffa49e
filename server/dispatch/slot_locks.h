/* The locks of a request whose keys may be in several slots. Requests with exactly one key take the
 * fast path in dispatch.c. */
#ifndef SERVER_DISPATCH_SLOT_LOCKS_H
#define SERVER_DISPATCH_SLOT_LOCKS_H

#include "server/dispatch/block.h"
#include "server/pubsub/push.h"
#include "server/request/command_keys.h"

struct slot_locks {
    struct slot **slots; /* locked: each once, in ascending order; `few` or on the heap */
    size_t count;
    size_t key_count;
    struct slot *few[COMMAND_KEYS_FEW];
};

/* Finds the slots of the call's keys and locks them; sets call->one_slot, and call->slot to NULL if
 * the command has no keys. False: nothing is locked, and either the error is in the reply or, if
 * call->retry is set, a long script holds one of the slots. End with slot_locks_release in either
 * case. */
bool slot_locks_take(struct call *call, struct slot_locks *locks);
/* The same for every slot of the call's database. False: call->retry is set. */
bool slot_locks_take_database(struct call *call, struct slot_locks *locks);
void slot_locks_release(struct executor *executor, struct slot_locks *locks);

/* Call this before unlocking slots that a command may have changed, after its effects have been
 * journaled: serves the clients that wait for their keys, and fixes the order of the pushes about
 * these changes. */
static inline void slot_locks_finish(struct executor *executor, struct slot **slots, size_t count)
{
    block_serve(executor, slots, count);
    push_enqueue_deferred(executor);
}

/* Notes a slot that a script has just locked beyond those of its keys. */
void slot_locks_add_extra(struct executor *executor, struct slot *slot);
/* Finishes and unlocks the slots, at least one, that a script has locked beyond those of its keys.
 * Its effects are journaled. */
void slot_locks_release_extra(struct executor *executor);

/* A script that uses keys which it has not declared waits for their slots while it holds others.
 * Two such scripts could deadlock. So only one may do that at a time: the executor
 * calls this before it locks any slot for the script, and the other function after it has unlocked
 * all. False: a long-running script holds this lock, or an earlier request is waiting for it; the
 * call waits for that one to end.
 *
 * Transactions with scripts do the same, whatever their keys. So commands that change scripts or
 * functions exclude such transactions by taking this lock, too. */
bool slot_locks_begin_undeclared(struct call *call);
void slot_locks_end_undeclared(struct executor *executor);
/* The script has become long-running: other threads no longer block on this lock. */
void slot_locks_hold_undeclared_long(struct executor *executor);

/* For a client's script, whose slots are locked, before it begins: whether an earlier waiter needs
 * one of them, too many scripts are under way, or it has locked all slots while the field `serving`
 * of some is outdated. Then the call is tried again later. */
bool slot_locks_must_wait(struct call *call);

/* Whether the slot is among these, which are in ascending order. */
bool slot_locks_include(struct slot *const *slots, size_t count, const struct slot *slot);
/* Whether the transaction, script or request with several keys that is under way in this thread has
 * locked the slot. */
bool slot_locks_is_held(const struct executor *executor, const struct slot *slot);

#endif
