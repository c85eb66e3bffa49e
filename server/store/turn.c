#include "server/store/turn.h"

#include "common/memory.h"
#include "server/store/slot_lock.h"
#include "server/sys/clock.h"
#include "server/sys/memory_usage.h"
#include <pthread.h>
#include <unistd.h>

struct turn_runner {
    struct slot_lock lock;
    unsigned depth;          /* of nested turns; only the runner's thread uses it */
    _Atomic uint64_t number; /* of turns so far; written by the runner's thread */
    /* Keys that it has created or deleted, so far and before its current turn; written by its
     * thread. */
    _Atomic uint64_t key_changes, settled_changes;
    uint64_t long_number; /* of the last turn that could not be stopped; guarded by `stopping` */
    bool is_watched;      /* constant once there are threads */
    uint64_t seen_number; /* `number` when turn_longest last saw it change, and when that was; */
    int64_t seen_ms;      /* 0: never. Both used by the cluster's thread */
} __attribute__((aligned(64))); /* a cache line of its own */

/* The first `count` runners are in use, until the process ends. Writers of `count` hold
 * `stopping`. */
static struct turn_runner runners[TURN_RUNNERS_MAX];
static atomic_uint count;
static pthread_mutex_t stopping = PTHREAD_MUTEX_INITIALIZER;
/* Threads that have stopped all turns or are waiting to. A busy runner would take its own lock
 * again before the waiting thread has woken up, so turn_begin lets that thread go first. */
static atomic_uint wanted;
static atomic_uint suspended; /* commands that have changed data; changed within turns only */
enum { POLL_US = 1000 };      /* how often a thread checks whether commands or turns have ended */
/* How long stopping waits for a turn to end. It grows with each turn that has taken longer, so
 * it soon exceeds the turns of busy runners, and the next try succeeds. Then it shrinks slowly, as
 * the next operation will find such turns, too. Guarded by `stopping`. */
enum { PATIENCE_MIN_US = 4000, PATIENCE_GROWTH = 4 };
static int64_t patience_us = PATIENCE_MIN_US;
/* When the last failed attempt began (monotonic), and for how long its turn has been seen running
 * since; 0 after a success. Guarded by `stopping`. */
static int64_t failed_us, long_turn_us;
static thread_local struct turn_runner *current; /* whose turn this thread is in */

struct turn_runner *turn_runner_create(void)
{
    pthread_mutex_lock(&stopping);
    unsigned index = atomic_load(&count);
    if (index == TURN_RUNNERS_MAX)
        memory_exhausted(sizeof(struct turn_runner));
    atomic_store(&count, index + 1);
    pthread_mutex_unlock(&stopping);
    return &runners[index];
}

void turn_begin(struct turn_runner *runner)
{
    if (runner->depth++ > 0)
        return;
    if (__builtin_expect(atomic_load_explicit(&wanted, memory_order_relaxed) > 0, 0)) {
        pthread_mutex_lock(&stopping);
        pthread_mutex_unlock(&stopping);
    }
    slot_lock_acquire(&runner->lock);
    current = runner;
    memory_usage_begin_turn();
    uint64_t number = atomic_load_explicit(&runner->number, memory_order_relaxed);
    atomic_store_explicit(&runner->number, number + 1, memory_order_relaxed);
}

void turn_end(struct turn_runner *runner)
{
    if (--runner->depth > 0)
        return;
    current = NULL;
    if (atomic_load_explicit(&suspended, memory_order_relaxed) == 0)
        atomic_store_explicit(&runner->settled_changes,
            atomic_load_explicit(&runner->key_changes, memory_order_relaxed), memory_order_release);
    memory_usage_end_turn();
    slot_lock_release(&runner->lock);
}

void turn_count_key_changes(uint64_t keys)
{
    if (current)
        atomic_store_explicit(&current->key_changes,
            atomic_load_explicit(&current->key_changes, memory_order_relaxed) + keys,
            memory_order_relaxed);
}

uint64_t turn_key_changes(bool only_settled)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < atomic_load(&count); i++)
        sum += atomic_load(only_settled ? &runners[i].settled_changes : &runners[i].key_changes);
    return sum;
}

void turn_await_script(void)
{
    if (current)
        slot_lock_hold_long(&current->lock);
}

void turn_watch(struct turn_runner *runner)
{
    runner->is_watched = true;
}

int64_t turn_longest(int64_t now_ms)
{
    int64_t longest = 0;
    for (unsigned i = 0; i < atomic_load(&count); i++) {
        struct turn_runner *runner = &runners[i];
        uint64_t number = atomic_load_explicit(&runner->number, memory_order_relaxed);
        bool is_idle =
            atomic_load_explicit(&runner->lock.state, memory_order_relaxed) == SLOT_LOCK_FREE;
        if (!runner->is_watched || is_idle || runner->seen_ms == 0 ||
            number != runner->seen_number) {
            runner->seen_number = number;
            runner->seen_ms = now_ms;
        }
        if (now_ms - runner->seen_ms > longest)
            longest = now_ms - runner->seen_ms;
    }
    return longest;
}

void turn_suspend_command(void)
{
    atomic_fetch_add(&suspended, 1);
}

void turn_end_command(void)
{
    atomic_fetch_sub(&suspended, 1);
}

bool turn_has_suspended_command(void)
{
    return atomic_load(&suspended) > 0;
}

/* Lets the first `stopped` runners, and any others that are waiting, begin turns again. */
static void turn_resume(unsigned stopped)
{
    for (unsigned i = 0; i < stopped; i++)
        slot_lock_release(&runners[i].lock);
    atomic_fetch_sub(&wanted, 1);
    pthread_mutex_unlock(&stopping);
}

/* Whether a turn that could not be stopped is still running. `stopping` is held. */
static bool turn_is_still_long(void)
{
    for (unsigned i = 0; i < atomic_load(&count); i++)
        if (atomic_load(&runners[i].lock.state) != SLOT_LOCK_FREE &&
            atomic_load(&runners[i].number) == runners[i].long_number)
            return true;
    return false;
}

/* If the previous turn was long, too, the runners are busy with such turns. `stopping` is held. */
static void turn_note_failure(struct turn_runner *runner)
{
    runner->long_number = atomic_load(&runner->number);
    failed_us = 0;
    if (slot_lock_is_long(&runner->lock)) /* it waits for a script: more patience would not help */
        return;
    failed_us = clock_monotonic_us() - patience_us;
    patience_us = (long_turn_us > patience_us ? long_turn_us : patience_us) * PATIENCE_GROWTH;
}

bool turn_try_stop_running(void)
{
    atomic_fetch_add(&wanted, 1);
    pthread_mutex_lock(&stopping);
    if (turn_is_still_long()) {
        if (failed_us)
            long_turn_us = clock_monotonic_us() - failed_us;
        turn_resume(0);
        return false;
    }
    for (unsigned i = 0; i < atomic_load(&count); i++) {
        if (slot_lock_acquire_within(&runners[i].lock, patience_us))
            continue;
        turn_note_failure(&runners[i]);
        turn_resume(i);
        return false;
    }
    failed_us = long_turn_us = 0;
    patience_us = patience_us / 2 > PATIENCE_MIN_US ? patience_us / 2 : PATIENCE_MIN_US;
    return true;
}

void turn_stop_running(void)
{
    while (!turn_try_stop_running())
        usleep(POLL_US);
}

/* It polls, because the queue wakes only its first waiter, which may be waiting for a script that
 * only reads. */
void turn_stop_all(void)
{
    struct slot_waiter waiter = {};
    for (turn_stop_running(); atomic_load(&suspended) > 0; turn_stop_running()) {
        turn_resume_all();
        slot_queue_join(&waiter, &slot_queue_all);
        while (atomic_load(&suspended) > 0)
            usleep(POLL_US);
    }
    slot_queue_leave(&waiter);
}

bool turn_try_stop_all(struct slot_waiter *waiter)
{
    if (atomic_load(&suspended) == 0 && turn_try_stop_running()) {
        if (atomic_load(&suspended) == 0) {
            slot_queue_leave(waiter);
            return true;
        }
        turn_resume_all();
    }
    slot_queue_join(waiter, &slot_queue_all);
    return false;
}

void turn_resume_all(void)
{
    turn_resume(atomic_load(&count));
}

void turn_wait_for_all(void)
{
    turn_stop_running();
    turn_resume_all();
}
