/* The order in which slots are given out that scripts hold for long.
 *
 * Who only meets the usual commands waits in the kernel, for microseconds (slot_lock.h). Who meets
 * a lock that is held for long joins the queue of that lock, and does something else until it is
 * woken: the first of the queue when the lock is released, the next one when the first has left.
 * All queues are sorted by the order of asking. A script must not begin before those who asked
 * earlier for one of its slots (slot_queue_must_wait). Other commands are too quick for that to
 * matter.
 *
 * A waiter can have places in several queues, but is woken only through the one that has last kept
 * it from running. Its other places just hold back later scripts.
 *
 * Any thread may call these functions, whatever it has locked. */
#ifndef SERVER_STORE_SLOT_QUEUE_H
#define SERVER_STORE_SLOT_QUEUE_H

#include "server/store/slot_lock.h"
#include <stddef.h>

struct slot;

/* Someone who waits. All zeroes but for `wake`: it waits for nothing. The other members are guarded
 * by the mutex of the queues. */
struct slot_waiter {
    /* Has the owner try again, once. Called with the mutex held, so it must not call the functions
     * of this file. NULL: the owner tries again regularly. */
    void (*wake)(struct slot_waiter *waiter);
    uint64_t ticket;                 /* the order of asking; 0: it has not asked yet */
    const struct slot_lock *awaited; /* through whose queue it is woken; NULL: none */
    bool is_script; /* it waits there for those who have asked earlier, not only for the lock */
    bool woken;     /* since it has last joined a queue */
    struct slot_place *places;
};

/* The queue of those who need all slots, or a moment without scripts. No script begins before they
 * have left. They are woken whenever a lock is released that was held for long. Nobody takes this
 * lock. */
extern struct slot_lock slot_queue_all;

/* Waits for this lock. The waiter is woken at once if nobody holds the lock for long any more. */
void slot_queue_join(struct slot_waiter *waiter, struct slot_lock *lock);
/* Keeps later scripts from these slots, which the waiter will need, too. */
void slot_queue_reserve(struct slot_waiter *waiter, struct slot *const *slots, size_t count);
/* For a script, before it begins: whether somebody who has asked earlier waits for one of these
 * slots or for all. If so, the waiter has joined the queues, and will be woken. */
bool slot_queue_must_wait(struct slot_waiter *waiter, struct slot *const *slots, size_t count);
/* The same for one lock, or for any if it is NULL. */
bool slot_queue_join_behind(struct slot_waiter *waiter, struct slot_lock *lock);
/* Whether anybody waits for the lock. */
bool slot_queue_is_awaited(const struct slot_lock *lock);
/* Leaves all queues, or only that of this lock, and wakes those who are the first now. The waiter
 * keeps its ticket: if it joins a queue again, it is where it was. */
void slot_queue_leave(struct slot_waiter *waiter);
void slot_queue_leave_one(struct slot_waiter *waiter, const struct slot_lock *lock);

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
