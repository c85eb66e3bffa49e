/* A client that waits for keys: for block.c and block_serve.c.
 *
 * A waiter belongs to its session's thread, which alone frees it, after its reply has been written.
 * Its places in the queues are guarded by the locks of all its slots together. Several threads may
 * want to end the wait at once: the one that moves `state` on from BLOCK_WAITING does, and sends
 * the reply. */
#ifndef SERVER_DISPATCH_BLOCK_WAITER_H
#define SERVER_DISPATCH_BLOCK_WAITER_H

#include "server/dispatch/block.h"
#include "server/dispatch/block_queue.h"

enum block_state {
    BLOCK_WAITING,
    BLOCK_SERVING, /* its command is being tried; then WAITING or OVER */
    BLOCK_LEAVING, /* timed out, unblocked, or the client has gone: see block_waiter_leave */
    BLOCK_OVER,    /* in no queue any more, and the reply is on its way */
};

enum block_outcome {
    BLOCK_SERVED, /* the reply is in stand_in.reply */
    BLOCK_TIMED_OUT,
    BLOCK_UNBLOCKED, /* CLIENT UNBLOCK ... ERROR */
    BLOCK_CHANGED,   /* this node has become a replica */
};

struct block_waiter {
    _Atomic int state;               /* enum block_state */
    enum block_outcome outcome;      /* set by the thread that moved state to OVER or LEAVING */
    struct async_reply *async_reply; /* NULL: the client has gone */
    struct session stand_in; /* the client, as its command sees it; used by the serving thread */
    struct executor *home;   /* of the client's session */
    const struct command_entry *entry;
    struct bytes *argv; /* owned, one allocation with the bytes */
    int argc;
    uint64_t ticks;      /* of the first run of its command, which are not counted yet */
    size_t request_size; /* likewise */
    bool was_refused;    /* its user has lost the permission: it counts as rejected instead */
    size_t memory;       /* bytes */
    enum type_id type;   /* of value that it waits for */
    bool also_gone;      /* a key that is removed ends the wait, too */
    bool polls;          /* its command is also tried again regularly */
    bool as_primary;     /* this node was a primary when the wait began */
    int64_t deadline;    /* monotonic ms; 0: none */
    size_t heap_at;      /* 1 + its place among the deadlines of its thread; 0: none */
    struct block_waiter *next, **previous;             /* all waiters of its thread */
    struct block_waiter *next_by_id, **previous_by_id; /* in the index by session ID */
    struct slot_waiter queued;                         /* for block_waiter_leave */
    struct bytes tried;  /* the key for which the command is being tried */
    struct slot **slots; /* of all keys: each once, in the order of store_lock_many; constant */
    size_t slot_count;
    size_t place_count;
    struct block_place places[];
};

/* The waiters of a thread, which owns them. */
struct block_waiters {
    struct block_waiter *first;
    struct block_waiter **deadlines; /* a heap: deadlines[0] is the earliest */
    size_t count, capacity;          /* of deadlines */
};

/* Enters a new waiter into its thread's list, the index by session ID and, where it has a deadline,
 * the deadlines. In its thread. */
void block_waiter_register(struct block_waiter *waiter);

/* In the waiter's thread: its deadline, and the next call of block_alarm. */
void block_waiter_add_deadline(struct block_waiters *waiters, struct block_waiter *waiter);
void block_waiter_remove_deadline(struct block_waiters *waiters, struct block_waiter *waiter);
void block_waiter_set_alarm(struct executor *executor);
/* Waiters with a deadline. Any thread. */
size_t block_waiter_timeout_count(void);

/* Locks all its slots. False: a long script holds one of them, perhaps one of this thread. */
bool block_waiter_lock_slots(struct block_waiter *waiter);
void block_waiter_unlock_slots(struct block_waiter *waiter);
/* Takes it out of all queues, and counts its command in `here`, the caller's executor. Its slots
 * are locked. */
void block_waiter_leave_queues(struct block_waiter *waiter, struct executor *here);

/* Moves the state on from BLOCK_WAITING; waits while the command is being tried. False: another
 * thread has ended the wait. */
bool block_waiter_claim(struct block_waiter *waiter, int to);
/* Takes a waiter in BLOCK_LEAVING, which is no longer served, out of its queues, and replies. If
 * a long script holds one of its slots, that happens when its turn has come. Once, in the waiter's
 * thread, without locks. */
void block_waiter_leave(void *waiter);
/* Ends the wait with this outcome, unless another thread has ended it. */
void block_waiter_end(struct block_waiter *waiter, enum block_outcome outcome);
/* The same for CLIENT UNBLOCK. False: the session does not wait. Any thread, whatever it has
 * locked. */
bool block_waiter_unblock(uint64_t session_id, enum block_outcome outcome);

/* Sends the reply, if there is still a client, and frees the waiter. `outcome` is set, and the
 * caller has moved the state to OVER. */
void block_waiter_reply(struct block_waiter *waiter);
/* The same after `here` has run the waiter's command: in order with the messages of that
 * command. */
void block_waiter_reply_served(struct block_waiter *waiter, struct executor *here);

/* Whether the node still serves the waiter's slot to its client. The slot is locked. */
bool block_waiter_is_served(const struct block_waiter *waiter);

#endif
