/* The index of sessions by ID: a thread that has something for a client of another worker (CLIENT
 * TRACKING REDIRECT) finds that worker here. The index has several stripes, each with a lock. */
#include "server/request/session.h"

#include "common/memory.h"
#include "server/request/executor.h"
#include <pthread.h>
#include <stdlib.h>

enum { STRIPES = 16, FIRST_PLACES = 64 };

struct place {
    uint64_t id; /* 0: free */
    struct executor *executor;
};

/* Open addressing; IDs count up, so they spread by themselves. */
static struct stripe {
    pthread_mutex_t mutex; /* guards the rest */
    struct place *places;  /* owned */
    size_t count, capacity;
} __attribute__((aligned(64))) session_stripes[STRIPES] = {
    [0 ... STRIPES - 1] = { .mutex = PTHREAD_MUTEX_INITIALIZER }
};

uint64_t session_new_id(void)
{
    static atomic_uint_fast64_t last;
    return atomic_fetch_add(&last, 1) + 1;
}

static size_t session_index(const struct stripe *stripe, uint64_t id)
{
    size_t at = id / STRIPES & (stripe->capacity - 1);
    while (stripe->places[at].id != 0 && stripe->places[at].id != id)
        at = (at + 1) & (stripe->capacity - 1);
    return at;
}

static void session_grow_stripe(struct stripe *stripe)
{
    struct place *old = stripe->places;
    size_t capacity = stripe->capacity;
    stripe->capacity = capacity ? capacity * 2 : FIRST_PLACES;
    stripe->places = memory_alloc_zeroed(stripe->capacity, sizeof(*old));
    for (size_t i = 0; i < capacity; i++)
        if (old[i].id != 0)
            stripe->places[session_index(stripe, old[i].id)] = old[i];
    free(old);
}

static void session_remove_at(struct stripe *stripe, size_t hole)
{
    size_t mask = stripe->capacity - 1;
    for (size_t at = (hole + 1) & mask; stripe->places[at].id != 0; at = (at + 1) & mask) {
        size_t home = stripe->places[at].id / STRIPES & mask;
        if (((at - home) & mask) >= ((at - hole) & mask)) {
            stripe->places[hole] = stripe->places[at];
            hole = at;
        }
    }
    stripe->places[hole] = (struct place){};
    stripe->count--;
}

void session_came(struct session *session)
{
    struct stripe *stripe = &session_stripes[session->id % STRIPES];
    pthread_mutex_lock(&stripe->mutex);
    if (stripe->count * 2 >= stripe->capacity)
        session_grow_stripe(stripe);
    stripe->places[session_index(stripe, session->id)] =
        (struct place){ session->id, session->executor };
    stripe->count++;
    pthread_mutex_unlock(&stripe->mutex);
}

void session_gone(struct session *session)
{
    struct stripe *stripe = &session_stripes[session->id % STRIPES];
    pthread_mutex_lock(&stripe->mutex);
    session_remove_at(stripe, session_index(stripe, session->id));
    pthread_mutex_unlock(&stripe->mutex);
}

struct executor *session_where(uint64_t id)
{
    struct stripe *stripe = &session_stripes[id % STRIPES];
    struct executor *executor = NULL;
    pthread_mutex_lock(&stripe->mutex);
    if (stripe->capacity)
        executor = stripe->places[session_index(stripe, id)].executor;
    pthread_mutex_unlock(&stripe->mutex);
    return executor;
}

/* ---- Waiting for slots ---- */

struct queued_session {
    struct slot_waiter waiter; /* must be first */
    struct executor *executor;
    uint64_t id;
};

static atomic_uint session_wakes; /* sessions that were woken, until the end of their next turn */
static thread_local unsigned session_wakes_here; /* those of them that are in this thread's turn */

bool session_wakes_are_pending(void)
{
    if (__builtin_expect(session_wakes_here > 0, 0))
        atomic_fetch_sub(&session_wakes, session_wakes_here);
    session_wakes_here = 0;
    return atomic_load_explicit(&session_wakes, memory_order_relaxed) > 0;
}

/* In the session's worker. */
static void session_try_again(void *id)
{
    session_wakes_here++;
    struct executor *executor = session_where((uintptr_t)id);
    struct session *session = executor ? executor->find_session(executor, (uintptr_t)id) : NULL;
    if (session)
        executor->retry(session);
}

static void session_wake(struct slot_waiter *waiter)
{
    const struct queued_session *queued = (const struct queued_session *)waiter;
    atomic_fetch_add(&session_wakes, 1);
    queued->executor->post(queued->executor, session_try_again, (void *)(uintptr_t)queued->id);
}

static struct slot_waiter *session_slot_waiter(struct session *session)
{
    if (!session->queued) {
        session->queued = memory_alloc_zeroed(1, sizeof(*session->queued));
        session->queued->executor = session->executor;
        session->queued->id = session->id;
        /* The stream of a primary is tried again regularly. */
        session->queued->waiter.wake = session->executor->post ? session_wake : NULL;
    }
    return &session->queued->waiter;
}

void session_wait_for(struct session *session, struct slot_lock *lock)
{
    slot_queue_join(session_slot_waiter(session), lock);
}

void session_reserve(struct session *session, struct slot *const *slots, size_t count)
{
    slot_queue_reserve(session_slot_waiter(session), slots, count);
}

bool session_must_wait(struct session *session, struct slot *const *slots, size_t count)
{
    return slot_queue_any() && slot_queue_must_wait(session_slot_waiter(session), slots, count);
}

bool session_waits_behind(struct session *session, struct slot_lock *lock)
{
    return slot_queue_any() && slot_queue_join_behind(session_slot_waiter(session), lock);
}

void session_leave_queue(struct session *session, const struct slot_lock *lock)
{
    if (session->queued)
        slot_queue_leave_one(&session->queued->waiter, lock);
}

void session_begins_script(struct session *session)
{
    session_leave_queue(session, &slot_queue_all);
    session_leave_queue(session, &session->executor->scripts_full);
}

void session_keep_queues(struct session *session, const struct slot_lock *lock)
{
    slot_queue_keep(&session->queued->waiter, lock);
}

void session_leave_queues(struct session *session, bool for_good)
{
    if (!session->queued)
        return;
    slot_queue_leave(&session->queued->waiter);
    if (!for_good)
        return;
    free(session->queued);
    session->queued = NULL;
}
