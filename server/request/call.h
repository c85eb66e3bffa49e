/* A command that is being run: what its function is given, and what it may do. */
#ifndef SERVER_REQUEST_CALL_H
#define SERVER_REQUEST_CALL_H

#include "server/request/command.h"
#include "server/request/executor.h"
#include "server/request/session.h"
#include "server/store/store.h"

struct queued; /* dispatch/transaction.h */

struct call {
    struct executor *executor;
    struct session *session;
    const struct command_entry *entry;
    const struct bytes *argv; /* argv[0] is the name; of subcommands argv[1] too */
    int argc;
    struct bytes raw; /* the request as RESP, if it arrived as RESP; otherwise empty */
    struct reply *reply;
    struct store *store;
    int64_t now; /* Unix time in ms, the same for a whole turn */
    unsigned database;
    /* Keys. */
    struct slot *slot; /* of the first key, locked; NULL for a command without keys */
    uint64_t hash;     /* of the first key */
    int first_key;     /* its position in argv; 0: no key */
    bool one_slot;     /* all keys are in call->slot */
    /* Effects: set by the functions below. */
    size_t change_count;   /* call_count_changes */
    bool changed;          /* call_changed */
    bool effects_replaced; /* call_effect: the request itself is not journaled */
    bool no_effect;        /* call_no_effect */
    /* Transactions and scripts. */
    bool in_exec;               /* one of the commands of a transaction or script */
    bool in_script;             /* of a script */
    bool may_park;              /* in_exec, and may reply later: see exec_reply.h */
    const struct queued *later; /* the commands of the transaction after this one */
    size_t later_count;
    /* Set by the command, or by dispatch. */
    bool retry;    /* the command has not begun, and is to be run again later */
    bool queued;   /* it waits in a queue for that: call_wait_for */
    bool unlocked; /* the command has unlocked the slots of its keys itself */
    bool refused;  /* the command has not begun, and its error is in the reply */
    /* A script must be run again, as one that may use more slots than those of its keys. */
    enum { DECLARED_SLOTS, UNDECLARED_SLOTS, DATABASE_SLOTS, ALL_SLOTS } wants;
    bool was_shown; /* a script that runs again: MONITOR has shown it */
    /* The error in the reply comes from a command of the script: counted there. */
    bool error_counted;
    uint32_t errors; /* errors in the reply when the command began */
    /* A blocked client's command that is tried again: see block.h. */
    struct block_waiter *waiter; /* NULL: none */
    bool still_waits;            /* there is nothing for it; also after its first run */
};

/* --- Effects: what the journal gets. ---
 * A write command that has changed something calls call_changed, one or more times. Then its
 * request is journaled as it is. If the same request could have another result elsewhere or later,
 * the command calls call_effect with requests that could not (SET with EX becomes SET with PXAT).
 * All effects are journaled in their order, as one unit, before the slot is unlocked. */
void call_changed(struct call *call);
void call_effect(struct call *call, const struct bytes *argv, int argc);
/* The effect of a command that has deleted a key among other things: DEL, or UNLINK with
 * lazyfree-lazy-server-del, so that a Redis replica frees the value in the background. */
void call_effect_delete(struct call *call, struct bytes key);
void call_no_effect(struct call *call); /* the change is not journaled */
/* An effect that goes before the request, which is journaled all the same: the DEL of an expired
 * key. */
void call_side_effect(struct call *call, const struct bytes *argv, int argc);

/* For save points and rdb_changes_since_last_save, a command counts the keys or elements that it has
 * changed, as in Redis. A command that only calls call_changed counts as one change. */
static inline void call_count_changes(struct call *call, size_t count)
{
    call->change_count += count;
}

/* For dispatch. Gives the command's effects to the journal; within a transaction they are gathered
 * until its end. */
void call_journal(struct call *call);
/* Gives the gathered effects to the journal, as one unit. */
void call_flush_effects(struct executor *executor, struct session *session);

/* --- Slots, for commands that go over all of them (CMD_ALL_SLOTS: KEYS, SCAN, FLUSHALL). ---
 * They lock one at a time. Within a transaction or script, all that they need are locked already,
 * and these do nothing. */
void call_lock_slot(struct call *call, struct slot *slot);
void call_unlock_slot(struct call *call, struct slot *slot);
/* Whether the transaction or script has locked every slot of the call's database. */
bool call_holds_database(const struct call *call);

/* The command can't begin because a script holds this lock for long: it is to be tried again
 * (call->retry) when its turn in the queue of the lock has come. */
void call_wait_for(struct call *call, struct slot_lock *lock);
/* The same for a client's request, if an earlier waiter needs the lock (any lock if it is NULL).
 * Returns whether it waits. */
bool call_waits_behind(struct call *call, struct slot_lock *lock);
/* Locks several slots for a command, see store_lock_many. False: a script holds one of them for
 * long. Then nothing is locked, and the command waits for that slot: see call_wait_for. A command
 * loaded from a file blocks here instead. */
bool call_lock_slots(struct call *call, struct slot **slots, size_t *count);

/* --- Errors and arguments that many commands share. --- */

/* Copies the arguments of a request into one allocation, which the caller frees. *size: its
 * bytes. */
struct bytes *call_copy_args(const struct bytes *argv, int argc, size_t *size);

/* The size of the request: the bytes received or, in a transaction or script, the bytes that it
 * would have as RESP. */
size_t call_request_size(const struct call *call);
/* After the command has run: its size as RESP if the request itself is journaled, otherwise 0. */
size_t call_journaled_request_size(const struct call *call);

void call_error_arity(struct call *call);
/* For a known subcommand with arguments that it does not take. */
void call_error_subcommand(struct call *call);
void call_error_syntax(struct call *call); /* ERR syntax error */
void call_error_type(struct call *call);   /* WRONGTYPE ... */
bool call_integer(struct call *call, int index,
    int64_t *value); /* error: "value is not an integer or out of range" */
/* Whether this node is part of a cluster (cluster-enabled). If not, the error is in the reply. */
bool call_check_cluster(struct call *call);
/* Whether the command comes from a client: not from the primary's stream, a file, or the source of
 * a slot migration. */
bool call_from_client(const struct call *call);
/* For commands of a cluster: whether this node is part of one. If not, the error is in the
 * reply. */
bool cluster_is_here(struct call *call);

#endif
