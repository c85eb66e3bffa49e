#include "server/store/slot_queue.h"

#include "common/memory.h"
#include "server/store/store.h"
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>

/* A waiter's place in the queue of one lock. */
struct slot_place {
    struct slot_waiter *waiter;
    struct slot_lock *lock;
    bool needs_all;                     /* of slot_queue_all: no script begins before it */
    struct slot_place *next, *previous; /* in its chain */
    struct slot_place *next_of_waiter;
};

/* The queues: a hash table of places by their locks. Each chain is sorted by the waiters' tickets.
 * */
enum { CHAINS = 4096 };
struct chain {
    struct slot_place *first, *last;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the following */
static struct chain chains[CHAINS];
static uint64_t last_ticket;

struct slot_lock slot_queue_all;
atomic_size_t slot_queue_places; /* written under the mutex */

static struct chain *slot_queue_chain(const struct slot_lock *lock)
{
    return &chains[(uintptr_t)lock / sizeof(struct slot) % CHAINS];
}

/* Wakes the first who waits for the lock, from this place in its chain on. */
static void slot_queue_wake_from(struct slot_place *place, const struct slot_lock *lock)
{
    for (; place; place = place->next) {
        struct slot_waiter *waiter = place->waiter;
        if (place->lock != lock || !waiter->wake)
            continue;
        if (!waiter->woken) {
            waiter->woken = true;
            waiter->wake(waiter);
        }
        return;
    }
}

static void slot_queue_wake_first(const struct slot_lock *lock)
{
    slot_queue_wake_from(slot_queue_chain(lock)->first, lock);
}

/* Someone who waits for several locks does not keep the others from those that are free: only
 * scripts have to wait behind it. */
static void slot_queue_let_others_pass(const struct slot_waiter *waiter)
{
    for (struct slot_place *place = waiter->places; place; place = place->next_of_waiter)
        if (!place->needs_all && !slot_lock_is_long(place->lock))
            slot_queue_wake_from(place->next, place->lock);
}

/* `place` is the last one in the lock's chain whose ticket is not above the waiter's. The waiter's own
 * list is not searched, because it can have a place for each slot. */
static bool slot_queue_has_place(
    const struct slot_waiter *waiter, const struct slot_lock *lock, const struct slot_place *place)
{
    for (; place && place->waiter->ticket == waiter->ticket; place = place->previous)
        if (place->waiter == waiter && place->lock == lock)
            return true;
    return false;
}

/* Adds a place, usually at the end. */
static void slot_queue_add_place(struct slot_waiter *waiter, struct slot_lock *lock, bool needs_all)
{
    if (!waiter->ticket)
        waiter->ticket = ++last_ticket;
    struct chain *chain = slot_queue_chain(lock);
    struct slot_place *before = chain->last;
    while (before && before->waiter->ticket > waiter->ticket)
        before = before->previous;
    if (slot_queue_has_place(waiter, lock, before))
        return;
    struct slot_place *place = memory_alloc(sizeof(*place));
    *place = (struct slot_place){ .waiter = waiter,
        .lock = lock,
        .needs_all = needs_all,
        .previous = before,
        .next = before ? before->next : chain->first,
        .next_of_waiter = waiter->places };
    *(place->next ? &place->next->previous : &chain->last) = place;
    *(before ? &before->next : &chain->first) = place;
    waiter->places = place;
    atomic_fetch_add(&slot_queue_places, 1);
}

static void slot_queue_remove_place(const struct slot_place *place)
{
    struct chain *chain = slot_queue_chain(place->lock);
    *(place->next ? &place->next->previous : &chain->last) = place->previous;
    *(place->previous ? &place->previous->next : &chain->first) = place->next;
    atomic_fetch_sub(&slot_queue_places, 1);
}

void slot_queue_join(struct slot_waiter *waiter, struct slot_lock *lock)
{
    pthread_mutex_lock(&mutex);
    waiter->woken = false;
    slot_queue_add_place(waiter, lock, lock == &slot_queue_all);
    /* Whoever releases the lock from now on finds the place. */
    if (lock == &slot_queue_all ? !slot_lock_any_is_long() : !slot_lock_is_long(lock))
        slot_queue_wake_first(lock);
    slot_queue_let_others_pass(waiter);
    pthread_mutex_unlock(&mutex);
}

/* Whether somebody has asked for the lock before the waiter. */
static bool slot_queue_has_earlier(const struct slot_waiter *waiter, const struct slot_lock *lock)
{
    uint64_t ticket = waiter->ticket ? waiter->ticket : UINT64_MAX;
    const struct slot_place *place = slot_queue_chain(lock)->first;
    while (place && place->waiter->ticket < ticket &&
           (place->lock != lock || (lock == &slot_queue_all && !place->needs_all)))
        place = place->next;
    return place && place->waiter->ticket < ticket;
}

bool slot_queue_must_wait(struct slot_waiter *waiter, struct slot *const *slots, size_t count)
{
    if (!slot_queue_any())
        return false;
    pthread_mutex_lock(&mutex);
    bool behind_all = slot_queue_has_earlier(waiter, &slot_queue_all), waits = behind_all;
    for (size_t i = 0; i < count && !waits; i++)
        waits = slot_queue_has_earlier(waiter, &slots[i]->lock);
    if (waits) {
        waiter->woken = false;
        if (behind_all)
            slot_queue_add_place(waiter, &slot_queue_all, false);
        for (size_t i = 0; i < count; i++)
            slot_queue_add_place(waiter, &slots[i]->lock, false);
        slot_queue_let_others_pass(waiter);
    }
    pthread_mutex_unlock(&mutex);
    return waits;
}

/* The lock that somebody has asked for before the waiter, other than slot_queue_all; or NULL. */
static struct slot_lock *slot_queue_find_earlier(const struct slot_waiter *waiter)
{
    uint64_t ticket = waiter->ticket ? waiter->ticket : UINT64_MAX;
    for (size_t i = 0; i < CHAINS; i++)
        for (const struct slot_place *place = chains[i].first;
             place && place->waiter->ticket < ticket; place = place->next)
            if (place->lock != &slot_queue_all)
                return place->lock;
    return NULL;
}

bool slot_queue_join_behind(struct slot_waiter *waiter, struct slot_lock *lock)
{
    pthread_mutex_lock(&mutex);
    if (!lock)
        lock = slot_queue_find_earlier(waiter);
    bool waits = lock && slot_queue_has_earlier(waiter, lock);
    if (waits) {
        waiter->woken = false;
        slot_queue_add_place(waiter, lock, false);
        slot_queue_let_others_pass(waiter);
    }
    pthread_mutex_unlock(&mutex);
    return waits;
}

bool slot_queue_is_awaited(const struct slot_lock *lock)
{
    pthread_mutex_lock(&mutex);
    bool is_awaited = slot_queue_has_earlier(&(struct slot_waiter){ 0 }, lock);
    pthread_mutex_unlock(&mutex);
    return is_awaited;
}

/* `only`: the lock whose queue it leaves; NULL: all. */
static void slot_queue_remove_places(struct slot_waiter *waiter, const struct slot_lock *only)
{
    struct slot_place **link = &waiter->places, *place;
    pthread_mutex_lock(&mutex);
    while ((place = *link)) {
        if (only && place->lock != only) {
            link = &place->next_of_waiter;
            continue;
        }
        *link = place->next_of_waiter;
        slot_queue_remove_place(place);
        slot_queue_wake_first(place->lock);
        free(place);
    }
    pthread_mutex_unlock(&mutex);
}

void slot_queue_leave(struct slot_waiter *waiter)
{
    slot_queue_remove_places(waiter, NULL);
}

void slot_queue_leave_one(struct slot_waiter *waiter, const struct slot_lock *lock)
{
    slot_queue_remove_places(waiter, lock);
}

void slot_queue_released(struct slot_lock *lock)
{
    pthread_mutex_lock(&mutex);
    slot_queue_wake_first(lock);
    slot_queue_wake_first(&slot_queue_all);
    pthread_mutex_unlock(&mutex);
}

/* ---- Threads ---- */

struct slot_thread {
    struct slot_waiter waiter; /* must be first */
    sem_t woken;
};

static void slot_queue_wake_thread(struct slot_waiter *waiter)
{
    sem_post(&((struct slot_thread *)waiter)->woken);
}

void slot_queue_wait(struct slot_lock *lock, bool (*take)(struct slot_lock *lock))
{
    struct slot_thread thread = { .waiter.wake = slot_queue_wake_thread };
    sem_init(&thread.woken, 0, 0);
    do {
        slot_queue_join(&thread.waiter, lock);
        while (sem_wait(&thread.woken) != 0)
            ;
    } while (!take(lock));
    slot_queue_leave(&thread.waiter);
    sem_destroy(&thread.woken);
}
