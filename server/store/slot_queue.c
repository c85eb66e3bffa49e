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
    bool is_reserved;                   /* by slot_queue_reserve, for one slot */
    bool is_kept;                       /* see slot_queue_keep */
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
static bool wakes_all; /* see slot_queue_wake_all */

struct slot_lock slot_queue_all;
atomic_size_t slot_queue_places; /* written under the mutex */

static struct chain *slot_queue_chain(const struct slot_lock *lock)
{
    return &chains[(uintptr_t)lock / sizeof(struct slot) % CHAINS];
}

/* Whether scripts that ask later have to wait behind this place. */
static bool slot_queue_holds_back(const struct slot_place *place)
{
    return place->lock != &slot_queue_all || place->needs_all;
}

/* Wakes the first waiter that can use the lock now. Waiters blocked on something else are skipped,
 * and so are the scripts behind them. A script that only waits for the end of a running batch is
 * not overtaken. */
static void slot_queue_wake_next(const struct slot_lock *lock)
{
    bool scripts_must_wait = false, scripts_are_skipped = false;
    if (slot_lock_is_long(lock))
        return; /* its release will do it */
    for (struct slot_place *place = slot_queue_chain(lock)->first; place; place = place->next) {
        struct slot_waiter *waiter = place->waiter;
        if (place->lock != lock)
            continue;
        if (waiter->wake && waiter->awaited == lock &&
            !(waiter->is_script && scripts_are_skipped)) {
            if (!waiter->woken && !(waiter->is_script && scripts_must_wait)) {
                waiter->woken = true;
                waiter->wake(waiter);
            }
            if (!wakes_all)
                return;
        }
        if (slot_queue_holds_back(place)) {
            bool batch_is_running = place->is_kept && !waiter->awaited;
            scripts_must_wait = true;
            scripts_are_skipped |= !batch_is_running;
        }
    }
}

/* `place` is the last one in the lock's chain whose ticket is not above the waiter's. The waiter's
 * own list is not searched, because it can have a place for each slot. */
static struct slot_place *slot_queue_find_place(
    const struct slot_waiter *waiter, const struct slot_lock *lock, struct slot_place *place)
{
    for (; place && place->waiter->ticket == waiter->ticket; place = place->previous)
        if (place->waiter == waiter && place->lock == lock)
            return place;
    return NULL;
}

/* Adds a place, usually at the end. */
static struct slot_place *slot_queue_add_place(
    struct slot_waiter *waiter, struct slot_lock *lock, bool needs_all)
{
    if (!waiter->ticket)
        waiter->ticket = ++last_ticket;
    struct chain *chain = slot_queue_chain(lock);
    struct slot_place *before = chain->last;
    while (before && before->waiter->ticket > waiter->ticket)
        before = before->previous;
    struct slot_place *place = slot_queue_find_place(waiter, lock, before);
    if (place) {
        place->needs_all |= needs_all;
        return place;
    }
    place = memory_alloc(sizeof(*place));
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
    return place;
}

static void slot_queue_remove_place(const struct slot_place *place)
{
    struct chain *chain = slot_queue_chain(place->lock);
    *(place->next ? &place->next->previous : &chain->last) = place->previous;
    *(place->previous ? &place->previous->next : &chain->first) = place->next;
    atomic_fetch_sub(&slot_queue_places, 1);
}

/* From now on the waiter is woken through the queue of this lock, in which it has a place. If it
 * has been woken through another one, it passes that turn on. */
static void slot_queue_await(struct slot_waiter *waiter, struct slot_lock *lock, bool is_script)
{
    const struct slot_lock *before = waiter->awaited;
    waiter->awaited = lock;
    waiter->is_script = is_script;
    waiter->woken = false;
    if (before && (before != lock || is_script))
        slot_queue_wake_next(before);
    for (struct slot_place *place = waiter->places; lock && !before && place;
        place = place->next_of_waiter)
        if (place->is_kept && place->lock != lock) /* its batch is no longer running */
            slot_queue_wake_next(place->lock);
}

void slot_queue_join(struct slot_waiter *waiter, struct slot_lock *lock)
{
    pthread_mutex_lock(&mutex);
    slot_queue_add_place(waiter, lock, lock == &slot_queue_all);
    slot_queue_await(waiter, lock, false);
    /* Whoever releases the lock from now on finds the place. */
    if (lock != &slot_queue_all || !slot_lock_any_is_long())
        slot_queue_wake_next(lock);
    pthread_mutex_unlock(&mutex);
}

void slot_queue_reserve(struct slot_waiter *waiter, struct slot *const *slots, size_t count)
{
    enum { MANY = 1024 };
    pthread_mutex_lock(&mutex);
    if (count > MANY)
        slot_queue_add_place(waiter, &slot_queue_all, true);
    for (size_t i = 0; count <= MANY && i < count; i++)
        slot_queue_add_place(waiter, &slots[i]->lock, false)->is_reserved = true;
    pthread_mutex_unlock(&mutex);
}

/* Whether the lock has an earlier waiter than this one. */
static bool slot_queue_has_earlier(const struct slot_waiter *waiter, const struct slot_lock *lock)
{
    uint64_t ticket = waiter->ticket ? waiter->ticket : UINT64_MAX;
    const struct slot_place *place = slot_queue_chain(lock)->first;
    while (place && place->waiter->ticket < ticket &&
           (place->lock != lock || !slot_queue_holds_back(place)))
        place = place->next;
    return place && place->waiter->ticket < ticket;
}

/* Makes a script wait behind the lock's earlier waiters. False: there are none. */
static bool slot_queue_await_earlier(struct slot_waiter *waiter, struct slot_lock *lock)
{
    if (!slot_queue_has_earlier(waiter, lock))
        return false;
    slot_queue_add_place(waiter, lock, false);
    slot_queue_await(waiter, lock, true);
    return true;
}

bool slot_queue_must_wait(struct slot_waiter *waiter, struct slot *const *slots, size_t count)
{
    if (!slot_queue_any())
        return false;
    pthread_mutex_lock(&mutex);
    bool waits = slot_queue_await_earlier(waiter, &slot_queue_all);
    for (size_t i = 0; i < count && !waits; i++)
        waits = slot_queue_await_earlier(waiter, &slots[i]->lock);
    for (size_t i = 0; i < count && waits; i++)
        slot_queue_add_place(waiter, &slots[i]->lock, false);
    pthread_mutex_unlock(&mutex);
    return waits;
}

/* A lock, other than slot_queue_all, that has an earlier waiter than this one; or NULL. */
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
    bool waits = lock && slot_queue_await_earlier(waiter, lock);
    pthread_mutex_unlock(&mutex);
    return waits;
}

bool slot_queue_is_awaited(const struct slot_lock *lock)
{
    pthread_mutex_lock(&mutex);
    bool is_awaited = slot_queue_has_earlier(&(struct slot_waiter){}, lock);
    pthread_mutex_unlock(&mutex);
    return is_awaited;
}

/* Frees the waiter's place at *link. */
static void slot_queue_drop_place(struct slot_waiter *waiter, struct slot_place **link)
{
    struct slot_place *place = *link;
    *link = place->next_of_waiter;
    slot_queue_remove_place(place);
    if (waiter->awaited == place->lock)
        waiter->awaited = NULL;
    slot_queue_wake_next(place->lock);
    free(place);
}

void slot_queue_leave(struct slot_waiter *waiter)
{
    pthread_mutex_lock(&mutex);
    while (waiter->places)
        slot_queue_drop_place(waiter, &waiter->places);
    pthread_mutex_unlock(&mutex);
}

void slot_queue_leave_one(struct slot_waiter *waiter, const struct slot_lock *lock)
{
    pthread_mutex_lock(&mutex);
    struct slot_place **link = &waiter->places;
    while (*link && (*link)->lock != lock)
        link = &(*link)->next_of_waiter;
    if (*link)
        slot_queue_drop_place(waiter, link);
    pthread_mutex_unlock(&mutex);
}

void slot_queue_keep(struct slot_waiter *waiter, const struct slot_lock *lock)
{
    pthread_mutex_lock(&mutex);
    for (struct slot_place **link = &waiter->places; *link;) {
        (*link)->is_kept |=
            (*link)->lock == lock || ((*link)->is_reserved && (*link)->lock == waiter->awaited);
        if ((*link)->is_kept)
            link = &(*link)->next_of_waiter;
        else
            slot_queue_drop_place(waiter, link);
    }
    slot_queue_await(waiter, NULL, false);
    pthread_mutex_unlock(&mutex);
}

void slot_queue_released(struct slot_lock *lock)
{
    pthread_mutex_lock(&mutex);
    slot_queue_wake_next(lock);
    slot_queue_wake_next(&slot_queue_all);
    pthread_mutex_unlock(&mutex);
}

void slot_queue_wake_all(void)
{
    pthread_mutex_lock(&mutex);
    wakes_all = true;
    for (size_t i = 0; i < CHAINS; i++)
        for (const struct slot_place *place = chains[i].first; place; place = place->next)
            if (place->waiter->wake && !place->waiter->woken)
                slot_queue_wake_next(place->lock);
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
