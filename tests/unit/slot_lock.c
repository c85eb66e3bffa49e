/* The lock of a slot. */
#include "server/store/slot_lock.h"

#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { THREADS = 3, ADDITIONS = 50000 };

TestSuite(slot_lock, .timeout = 60);

static struct slot_lock lock;
static int counter; /* under lock */

static void *add_under_lock(void *arg)
{
    for (int i = 0; i < ADDITIONS; i++) {
        slot_lock_acquire(&lock);
        counter++;
        slot_lock_release(&lock);
    }
    return NULL;
}

Test(slot_lock, lets_one_thread_in_at_a_time)
{
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++)
        pthread_create(&threads[i], NULL, add_under_lock, NULL);
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    cr_assert_eq(counter, THREADS * ADDITIONS);
    cr_assert_eq(atomic_load(&lock.state), 0);
}

Test(slot_lock, try_fails_while_it_is_held)
{
    cr_assert(slot_lock_try(&lock));
    cr_assert(!slot_lock_try(&lock));
    slot_lock_release(&lock);
    cr_assert(slot_lock_try(&lock));
    slot_lock_release(&lock);
}

static atomic_bool has_lock;

static void *wait_for_lock(void *arg)
{
    slot_lock_acquire(&lock);
    atomic_store(&has_lock, true);
    slot_lock_release(&lock);
    return NULL;
}

/* State 2: a thread sleeps in the kernel until the lock is free. */
Test(slot_lock, release_wakes_a_thread_that_waits)
{
    pthread_t thread;
    slot_lock_acquire(&lock);
    pthread_create(&thread, NULL, wait_for_lock, NULL);
    wait_until(5000, atomic_load(&lock.state) == 2);
    cr_assert(!atomic_load(&has_lock));
    slot_lock_release(&lock);
    pthread_join(thread, NULL);
    cr_assert(atomic_load(&has_lock));
}

struct waiter {
    atomic_int thread; /* its ID for the kernel */
    bool got;
};

static void *wait_unless_long(void *context)
{
    struct waiter *waiter = context;
    atomic_store(&waiter->thread, gettid());
    waiter->got = slot_lock_acquire_unless_long(&lock);
    if (waiter->got)
        slot_lock_release(&lock);
    return NULL;
}

static bool is_asleep(struct waiter *waiter)
{
    int thread = atomic_load(&waiter->thread);
    const char *stat = file_read(scratch_printf("/proc/self/task/%d/stat", thread), NULL);
    return thread != 0 && stat != NULL && strstr(stat, ") S ") != NULL;
}

/* The release wakes one of them. Before it can take the lock, another thread takes it and holds it
 * for a long time. */
Test(slot_lock, all_threads_hear_that_it_is_held_for_long)
{
    for (int round = 0; round < 100; round++) {
        pthread_t threads[THREADS];
        struct waiter waiters[THREADS] = {};
        struct timespec limit = { .tv_sec = time(NULL) + 10 };
        slot_lock_acquire(&lock);
        for (int i = 0; i < THREADS; i++)
            pthread_create(&threads[i], NULL, wait_unless_long, &waiters[i]);
        for (int i = 0; i < THREADS; i++)
            wait_until(5000, is_asleep(&waiters[i]));
        slot_lock_release(&lock);
        slot_lock_acquire(&lock);
        slot_lock_hold_long(&lock);
        for (int i = 0; i < THREADS; i++)
            cr_assert_eq(pthread_timedjoin_np(threads[i], NULL, &limit), 0, "round %d", round);
        slot_lock_release(&lock);
    }
}
