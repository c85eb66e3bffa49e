/* A mutex in one word, after Ulrich Drepper's "Futexes Are Tricky" (mutex 2). The third state says
 * that a thread may be asleep, so a release without waiters needs no system call. The fourth says
 * that the lock is held for long; it stays until the release. No thread sleeps on the futex in that
 * state. */
#include "server/store/slot_lock.h"

#include "server/store/slot_queue.h"
#include "server/store/turn.h"
#include "server/sys/thread.h"
#include <errno.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { SPINS = 100 }; /* a lock is usually held for less than a microsecond */

static atomic_size_t slot_lock_long_count; /* locks that are held for long */

bool slot_lock_any_is_long(void)
{
    return atomic_load(&slot_lock_long_count) > 0;
}

/* limit: how long a thread may sleep; NULL: forever. */
static long slot_lock_futex(
    _Atomic uint32_t *word, int operation, uint32_t value, const struct timespec *limit)
{
    return syscall(SYS_futex, word, operation | FUTEX_PRIVATE_FLAG, value, limit, NULL, 0);
}

/* False: it is held for long, or the wait timed out. */
static bool slot_lock_wait_for(struct slot_lock *lock, const struct timespec *limit)
{
    uint32_t state;
    bool has_slept = false;
    for (int i = 0; i < SPINS; i++) {
        state = atomic_load_explicit(&lock->state, memory_order_relaxed);
        if (state == SLOT_LOCK_FREE && slot_lock_try(lock))
            return true;
        if (state == SLOT_LOCK_LONG)
            break;
        thread_spin_pause();
    }
    state = atomic_load_explicit(&lock->state, memory_order_relaxed);
    for (;;) {
        if (state == SLOT_LOCK_LONG) {
            /* A release wakes one thread, which notes that others may still be asleep. Here another
             * thread got the lock first and holds it for long, so the sleepers must be woken. */
            if (has_slept)
                slot_lock_futex(&lock->state, FUTEX_WAKE, INT32_MAX, NULL);
            return false;
        } else if (!atomic_compare_exchange_strong_explicit(&lock->state, &state, SLOT_LOCK_AWAITED,
                       memory_order_acquire, memory_order_relaxed)) {
            continue;
        } else if (state == SLOT_LOCK_FREE) {
            return slot_lock_note_holder(lock);
        }
        has_slept = true;
        if (slot_lock_futex(&lock->state, FUTEX_WAIT, SLOT_LOCK_AWAITED, limit) != 0 &&
            errno == ETIMEDOUT)
            return false;
        state = atomic_load_explicit(&lock->state, memory_order_relaxed);
    }
}

void slot_lock_wait(struct slot_lock *lock)
{
    if (slot_lock_wait_for(lock, NULL))
        return;
    turn_await_script();
    slot_queue_wait(lock, slot_lock_acquire_unless_long);
}

bool slot_lock_wait_unless_long(struct slot_lock *lock)
{
    return slot_lock_wait_for(lock, NULL);
}

bool slot_lock_acquire_within(struct slot_lock *lock, int64_t us)
{
    return slot_lock_try(lock) ||
           slot_lock_wait_for(lock, &(struct timespec){ us / 1000000, us % 1000000 * 1000 });
}

void slot_lock_wake(struct slot_lock *lock, uint32_t state)
{
    if (state != SLOT_LOCK_LONG) {
        slot_lock_futex(&lock->state, FUTEX_WAKE, 1, NULL);
        return;
    }
    atomic_fetch_sub(&slot_lock_long_count, 1);
    if (slot_queue_any())
        slot_queue_released(lock);
}

void slot_lock_hold_long(struct slot_lock *lock)
{
    uint32_t state = atomic_exchange(&lock->state, SLOT_LOCK_LONG);
    if (state != SLOT_LOCK_LONG)
        atomic_fetch_add(&slot_lock_long_count, 1);
    if (state == SLOT_LOCK_AWAITED)
        slot_lock_futex(&lock->state, FUTEX_WAKE, INT32_MAX, NULL);
}
