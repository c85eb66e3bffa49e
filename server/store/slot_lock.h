/* The lock of a slot: four bytes, so that it shares a cache line with the data it guards. Without
 * contention it costs one atomic exchange; otherwise the waiters sleep in the kernel (futex). It is
 * neither recursive nor fair.
 *
 * A holder that will keep a lock for a long time (a script) marks it as "held for long". Others
 * then wait in a queue (slot_queue.h), and workers do something else meanwhile. */
#ifndef SERVER_STORE_SLOT_LOCK_H
#define SERVER_STORE_SLOT_LOCK_H

#include <stdatomic.h>
#include <stdint.h>

/* All zeroes: not locked. */
struct slot_lock {
    _Atomic uint32_t state; /* enum slot_lock_state */
#ifdef SLOTD_CHECKS
    void *_Atomic holder; /* the thread that has locked it last, as __builtin_thread_pointer() */
#endif
};

enum slot_lock_state {
    SLOT_LOCK_FREE,
    SLOT_LOCK_HELD,
    SLOT_LOCK_AWAITED, /* held, and a thread may be asleep */
    SLOT_LOCK_LONG,    /* held for long (slot_lock_hold_long) */
};

void slot_lock_wait(struct slot_lock *lock); /* the slow paths of the functions below */
bool slot_lock_wait_unless_long(struct slot_lock *lock);
void slot_lock_wake(struct slot_lock *lock, uint32_t state);

/* Notes who has the lock, in builds that check it. */
static inline bool slot_lock_note_holder(struct slot_lock *lock)
{
#ifdef SLOTD_CHECKS
    atomic_store_explicit(&lock->holder, __builtin_thread_pointer(), memory_order_relaxed);
#endif
    return true;
}

static inline bool slot_lock_try(struct slot_lock *lock)
{
    uint32_t expected = 0;
    return atomic_compare_exchange_strong_explicit(
               &lock->state, &expected, 1, memory_order_acquire, memory_order_relaxed) &&
           slot_lock_note_holder(lock);
}

static inline void slot_lock_acquire(struct slot_lock *lock)
{
    if (__builtin_expect(!slot_lock_try(lock), 0))
        slot_lock_wait(lock);
}

/* Waits for the lock, but not while it is marked as held for long: then returns false, without
 * it. */
static inline bool slot_lock_acquire_unless_long(struct slot_lock *lock)
{
    return __builtin_expect(slot_lock_try(lock), 1) || slot_lock_wait_unless_long(lock);
}

/* Waits for the lock, but only for about this many microseconds. False: it was not acquired. */
bool slot_lock_acquire_within(struct slot_lock *lock, int64_t us);

/* Marks the lock as held for long, until its release, and sends the threads that wait for it into
 * the queue. Only the holder calls this. */
void slot_lock_hold_long(struct slot_lock *lock);
static inline bool slot_lock_is_long(const struct slot_lock *lock)
{
    return atomic_load(&lock->state) == SLOT_LOCK_LONG;
}
/* Whether any lock is held for long. */
bool slot_lock_any_is_long(void);

static inline void slot_lock_release(struct slot_lock *lock)
{
    uint32_t state = atomic_exchange_explicit(&lock->state, SLOT_LOCK_FREE, memory_order_release);
    if (__builtin_expect(state > SLOT_LOCK_HELD, 0))
        slot_lock_wake(lock, state);
}

#endif
