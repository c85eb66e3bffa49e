/* Wait queues for slots that scripts hold for long.
 *
 * Contention with an ordinary command is a wait of microseconds in the kernel (slot_lock.h). A
 * waiter that finds a lock held for long joins the queue of that lock, and does something else
 * until it is woken: the head of the queue when the lock is released, the next waiter when the head
 * has left. All queues are in order of arrival. A script must not start ahead of earlier waiters
 * for any of its slots (slot_queue_must_wait). Other commands are too quick for that to matter.
 *
 * A waiter can have places in several queues, but is woken only through the one that last blocked
 * it. Its other places just hold back later scripts.
 *
 * Any thread may call these functions, whatever it has locked. */
#ifndef SERVER_STORE_SLOT_QUEUE_H
#define SERVER_STORE_SLOT_QUEUE_H

#include "server/store/slot_lock.h"
#include <stddef.h>

struct slot;

/* A waiter. All zeroes except for `wake`: it is not waiting. The other members are guarded
 * by the mutex of the queues. */
struct slot_waiter {
    /* Makes the owner try again, once. Called with the mutex held, so it must not call the
     * functions of this file. NULL: the owner tries again regularly. */
    void (*wake)(struct slot_waiter *waiter);
    uint64_t ticket;                 /* order of arrival; 0: not assigned yet */
    const struct slot_lock *awaited; /* through whose queue it is woken; NULL: none */
    bool is_script;                  /* it waits there for earlier waiters, not only for the lock */
    bool woken;                      /* since it last joined a queue */
    struct slot_place *places;
};

/* The queue of waiters that need all slots, or a moment when no script is running. No script begins
 * until they have left. They are woken whenever a lock that was held for long is released. This
 * lock is never acquired. */
extern struct slot_lock slot_queue_all;

/* Waits for this lock. The waiter is woken at once if nobody holds the lock for long any more. */
void slot_queue_join(struct slot_waiter *waiter, struct slot_lock *lock);
/* Keeps later scripts from taking these slots, which the waiter will need, too. */
void slot_queue_reserve(struct slot_waiter *waiter, struct slot *const *slots, size_t count);
/* For a script, before it begins: whether an earlier waiter needs one of these slots, or all slots.
 * If so, the waiter has joined the queues, and will be woken. */
bool slot_queue_must_wait(struct slot_waiter *waiter, struct slot *const *slots, size_t count);
/* The same for one lock, or for any if it is NULL. */
bool slot_queue_join_behind(struct slot_waiter *waiter, struct slot_lock *lock);
/* Whether the lock has any waiters. */
bool slot_queue_is_awaited(const struct slot_lock *lock);
/* Leaves all queues, or only that of this lock, and wakes the waiters that are now first. The
 * waiter keeps its ticket: if it joins a queue again, it regains its position. */
void slot_queue_leave(struct slot_waiter *waiter);
void slot_queue_leave_one(struct slot_waiter *waiter, const struct slot_lock *lock);
/* For a waiter whose command has run, and that has more: it leaves all queues but that of this lock
 * (NULL: none), that of the reserved slot that it has waited for last, and those that it has kept
 * before. These places only hold back later scripts, so its next commands don't have to wait for
 * the same slots again. */
void slot_queue_keep(struct slot_waiter *waiter, const struct slot_lock *lock);

/* For the shutdown, when the workers have stopped: their waiters will never leave. From now on,
 * all waiters of a free lock are woken, not only the first. */
void slot_queue_wake_all(void);

/* For threads with nothing else to do: waits in the kernel until take(lock) returns true. It is
 * called whenever it is this thread's turn in the queue. */
void slot_queue_wait(struct slot_lock *lock, bool (*take)(struct slot_lock *lock));

/* Waiters in all queues. */
extern atomic_size_t slot_queue_places;
static inline bool slot_queue_any(void)
{
    return atomic_load(&slot_queue_places) > 0;
}

/* For slot_lock.c: the lock was held for long, and has been released. */
void slot_queue_released(struct slot_lock *lock);

#endif
