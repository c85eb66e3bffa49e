/* A waiter is registered and put into its queues by block.c. The thread that ends the wait takes it
 * out of them and sends the reply; after that, the waiter's own thread frees it. */
#include "server/dispatch/block_waiter.h"

#include "common/memory.h"
#include "server/acl/acl_users.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/redirect.h"
#include "server/stats/slot_stats.h"
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>

/* All waiters by the IDs of their sessions, for CLIENT UNBLOCK. */
enum { INDEX_SIZE = 1024 };
static pthread_mutex_t block_waiter_mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the index */
static struct block_waiter *block_waiter_index[INDEX_SIZE];

static atomic_size_t block_waiter_timeouts; /* waiters that have a deadline */

size_t block_waiter_timeout_count(void)
{
    return atomic_load(&block_waiter_timeouts);
}

/* ---- Deadlines: a heap, in which the parent of item `at` is item at / 2 ---- */

static void block_waiter_heap_set(
    struct block_waiters *waiters, size_t at, struct block_waiter *waiter)
{
    waiters->deadlines[at - 1] = waiter;
    waiter->heap_at = at;
}

static struct block_waiter *block_waiter_heap_get(const struct block_waiters *waiters, size_t at)
{
    return waiters->deadlines[at - 1];
}

static void block_waiter_heap_rise(
    struct block_waiters *waiters, size_t at, struct block_waiter *waiter)
{
    for (; at > 1 && block_waiter_heap_get(waiters, at / 2)->deadline > waiter->deadline; at /= 2)
        block_waiter_heap_set(waiters, at, block_waiter_heap_get(waiters, at / 2));
    block_waiter_heap_set(waiters, at, waiter);
}

static void block_waiter_heap_sink(
    struct block_waiters *waiters, size_t at, struct block_waiter *waiter)
{
    for (size_t child; (child = at * 2) <= waiters->count; at = child) {
        if (child < waiters->count && block_waiter_heap_get(waiters, child + 1)->deadline <
                                          block_waiter_heap_get(waiters, child)->deadline)
            child++;
        if (block_waiter_heap_get(waiters, child)->deadline >= waiter->deadline)
            break;
        block_waiter_heap_set(waiters, at, block_waiter_heap_get(waiters, child));
    }
    block_waiter_heap_set(waiters, at, waiter);
}

void block_waiter_add_deadline(struct block_waiters *waiters, struct block_waiter *waiter)
{
    MEMORY_RESERVE(waiters->deadlines, waiters->capacity, waiters->count + 1);
    atomic_fetch_add(&block_waiter_timeouts, 1);
    block_waiter_heap_rise(waiters, ++waiters->count, waiter);
}

void block_waiter_remove_deadline(struct block_waiters *waiters, struct block_waiter *waiter)
{
    size_t at = waiter->heap_at;
    if (at == 0)
        return;
    waiter->heap_at = 0;
    atomic_fetch_sub(&block_waiter_timeouts, 1);
    struct block_waiter *last = block_waiter_heap_get(waiters, waiters->count--);
    if (last == waiter)
        return;
    if (last->deadline < waiter->deadline)
        block_waiter_heap_rise(waiters, at, last);
    else
        block_waiter_heap_sink(waiters, at, last);
}

void block_waiter_set_alarm(struct executor *executor)
{
    struct block_waiters *waiters = executor->waiters;
    if (waiters->count > 0)
        executor->set_alarm(executor, block_waiter_heap_get(waiters, 1)->deadline);
}

/* ---- Slots and queues ---- */

/* Locks all its slots, or returns one that a long script holds. */
static struct slot *block_waiter_try_slots(struct block_waiter *waiter)
{
    if (waiter->slot_count == 1)
        return slot_lock_acquire_unless_long(&waiter->slots[0]->lock) ? NULL : waiter->slots[0];
    struct slot **slots = memory_copy(waiter->slots, waiter->slot_count * sizeof(*slots));
    size_t count = waiter->slot_count;
    struct slot *busy = store_lock_many_unless_long(slots, &count);
    free(slots);
    return busy;
}

bool block_waiter_lock_slots(struct block_waiter *waiter)
{
    return !block_waiter_try_slots(waiter);
}

void block_waiter_unlock_slots(struct block_waiter *waiter)
{
    store_unlock_many(waiter->slots, waiter->slot_count);
}

void block_waiter_leave_queues(struct block_waiter *waiter, struct executor *here)
{
    for (size_t i = 0; i < waiter->place_count; i++)
        block_queue_remove(&waiter->places[i], waiter->also_gone);
    if (!waiter->async_reply || waiter->was_refused)
        return;
    counter_add(&here->commands[waiter->entry->id].calls, 1);
    counter_add(&here->commands[waiter->entry->id].ticks, waiter->ticks);
    counter_add(&here->counters.commands, 1);
    slot_stats_note_blocked(here->store, waiter->slots[0], waiter->ticks, waiter->request_size);
}

bool block_waiter_claim(struct block_waiter *waiter, int to)
{
    for (;;) {
        int expected = BLOCK_WAITING;
        if (atomic_compare_exchange_strong(&waiter->state, &expected, to))
            return true;
        if (expected != BLOCK_SERVING)
            return false;
        sched_yield();
    }
}

static void block_waiter_wake(struct slot_waiter *queued)
{
    struct block_waiter *waiter =
        (struct block_waiter *)((char *)queued - offsetof(struct block_waiter, queued));
    waiter->home->post(waiter->home, block_waiter_leave, waiter);
}

void block_waiter_leave(void *arg)
{
    struct block_waiter *waiter = arg;
    struct slot *busy = block_waiter_try_slots(waiter);
    if (busy) {
        if (!waiter->queued.wake)
            waiter->queued.wake = block_waiter_wake;
        if (waiter->async_reply) /* the client is still there */
            slot_queue_reserve(&waiter->queued, waiter->slots, waiter->slot_count);
        slot_queue_join(&waiter->queued, &busy->lock);
        return;
    }
    atomic_store(&waiter->state, BLOCK_OVER);
    block_waiter_leave_queues(waiter, waiter->home);
    block_waiter_unlock_slots(waiter);
    if (waiter->queued.wake)
        slot_queue_leave(&waiter->queued);
    block_waiter_reply(waiter);
}

void block_waiter_end(struct block_waiter *waiter, enum block_outcome outcome)
{
    if (!block_waiter_claim(waiter, BLOCK_LEAVING))
        return;
    waiter->outcome = outcome;
    block_waiter_leave(waiter);
}

/* ---- The reply ---- */

static void block_waiter_free(struct block_waiter *waiter)
{
    struct block_waiters *waiters = waiter->home->waiters;
    block_waiter_remove_deadline(waiters, waiter);
    *waiter->previous = waiter->next;
    if (waiter->next)
        waiter->next->previous = waiter->previous;
    pthread_mutex_lock(&block_waiter_mutex);
    *waiter->previous_by_id = waiter->next_by_id;
    if (waiter->next_by_id)
        waiter->next_by_id->previous_by_id = waiter->previous_by_id;
    pthread_mutex_unlock(&block_waiter_mutex);
    acl_session_end(&waiter->stand_in);
    reply_free(&waiter->stand_in.reply);
    free(waiter->argv);
    free(waiter->slots);
    free(waiter);
}

/* This node has become a replica. */
static void block_waiter_reply_demoted(struct session *session)
{
    turn_begin(session->executor->turn);
    const char *redirect = redirect_to_primary(session, CMD_WRITE);
    if (redirect) {
        reply_error(&session->reply, "%s", redirect);
    } else {
        reply_error(&session->reply, "UNBLOCKED force unblock from blocking operation, instance "
                                     "state changed (master -> replica?)");
        session->flags |= SESSION_CLOSE_AFTER_REPLY;
    }
    turn_end(session->executor->turn);
}

static void block_waiter_write_reply(struct session *session, struct block_waiter *waiter)
{
    switch (waiter->outcome) {
    case BLOCK_SERVED:
        reply_join(&session->reply, &waiter->stand_in.reply);
        if (waiter->stand_in.write_offset > session->write_offset) {
            session->write_offset = waiter->stand_in.write_offset;
            session->lease_losses = waiter->stand_in.lease_losses;
            session->flags |= SESSION_SERVED;
        }
        session->flags |= waiter->stand_in.flags & SESSION_CLOSE_AFTER_REPLY;
        break;
    case BLOCK_TIMED_OUT:
        reply_null_array(&session->reply);
        break;
    case BLOCK_UNBLOCKED:
        reply_error(&session->reply, "UNBLOCKED client unblocked via CLIENT UNBLOCK");
        break;
    case BLOCK_CHANGED:
        block_waiter_reply_demoted(session);
        break;
    }
}

static void block_waiter_finish(struct session *session, void *arg)
{
    struct block_waiter *waiter = arg;
    if (session) {
        session->waiter = NULL;
        block_waiter_write_reply(session, waiter);
        session->commands += !waiter->was_refused;
    }
    block_waiter_free(waiter);
}

void block_waiter_reply(struct block_waiter *waiter)
{
    if (!waiter->async_reply)
        block_waiter_free(waiter);
    else
        async_reply_finish(waiter->async_reply, block_waiter_finish, waiter);
}

void block_waiter_reply_served(struct block_waiter *waiter, struct executor *here)
{
    async_reply_finish_in_order(waiter->async_reply, here, block_waiter_finish, waiter);
}

/* ---- Registering ---- */

void block_waiter_register(struct block_waiter *waiter)
{
    struct executor *home = waiter->home;
    if (!home->waiters)
        home->waiters = memory_alloc_zeroed(1, sizeof(*home->waiters));
    struct block_waiters *waiters = home->waiters;
    waiter->next = waiters->first;
    waiter->previous = &waiters->first;
    if (waiter->next)
        waiter->next->previous = &waiter->next;
    waiters->first = waiter;
    pthread_mutex_lock(&block_waiter_mutex);
    struct block_waiter **place = &block_waiter_index[waiter->stand_in.id % INDEX_SIZE];
    waiter->next_by_id = *place;
    waiter->previous_by_id = place;
    if (*place)
        (*place)->previous_by_id = &waiter->next_by_id;
    *place = waiter;
    pthread_mutex_unlock(&block_waiter_mutex);
    if (waiter->deadline) {
        block_waiter_add_deadline(waiters, waiter);
        block_waiter_set_alarm(home);
    }
}

bool block_waiter_unblock(uint64_t session_id, enum block_outcome outcome)
{
    bool found = false;
    pthread_mutex_lock(&block_waiter_mutex);
    struct block_waiter *waiter = block_waiter_index[session_id % INDEX_SIZE];
    while (waiter && waiter->stand_in.id != session_id)
        waiter = waiter->next_by_id;
    if (waiter && block_waiter_claim(waiter, BLOCK_LEAVING)) {
        waiter->outcome = outcome;
        waiter->home->post(waiter->home, block_waiter_leave, waiter);
        found = true;
    }
    pthread_mutex_unlock(&block_waiter_mutex);
    return found;
}

bool block_waiter_is_served(const struct block_waiter *waiter)
{
    unsigned serving = waiter->slots[0]->serving;
    if (!dispatch_is_cluster() || store_slot_is_mine(serving))
        return true;
    bool asks = waiter->stand_in.flags & SESSION_ASKING;
    if (serving == SLOT_IMPORTING) /* also the state of a lost slot whose keys were kept */
        return asks;
    return (store_slot_is_replicated(serving) || (serving == SLOT_REPLICA_IMPORTING && asks)) &&
           waiter->stand_in.flags & SESSION_READONLY &&
           !(waiter->entry->command->flags & CMD_WRITE);
}
