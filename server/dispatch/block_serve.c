/* Serving clients that wait for keys. While a command runs, keys that it writes to and that have
 * waiters are marked in a list of its executor. When the command has ended, their waiters are
 * served in the order of the list, which grows if a waiter's command writes to another such key. */
#include "server/dispatch/block_waiter.h"
#include "server/request/command_keys.h"

#include "common/memory.h"
#include "server/dispatch/admission.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/expire_cycle.h"
#include "server/dispatch/migrating_keys.h"
#include "server/dispatch/redirect.h"
#include "server/dispatch/slot_locks.h"
#include "server/journal/journal.h"
#include "server/pubsub/push.h"
#include "server/request/condition.h"
#include "server/request/pause.h"
#include "server/request/write_lease.h"
#include "server/sys/latency_events.h"
#include <stdlib.h>

enum { RETRY_MS = 10 }; /* between tries while block_must_wait */

/* Slots whose locks the caller holds, in ascending order. */
struct held {
    struct slot **slots;
    size_t count;
    bool all; /* it holds all slots, whatever the list says */
};

static bool block_holds_slot(const struct held *held, const struct slot *slot)
{
    return held->all || slot_locks_include(held->slots, held->count, slot);
}

static bool block_holds_slots(const struct held *held, const struct block_waiter *waiter)
{
    for (size_t i = 0; i < waiter->slot_count; i++)
        if (!block_holds_slot(held, waiter->slots[i]))
            return false;
    return true;
}

/* ---- Marking ---- */

static void block_mark_queue(
    struct executor *executor, struct slot *slot, struct block_queue *queue)
{
    if (queue->marked_by == executor)
        return;
    queue->marked_by = executor;
    struct command_run *run = &executor->run;
    MEMORY_RESERVE(run->marked, run->marked_capacity, run->marked_count + 1);
    run->marked[run->marked_count++] = (struct block_mark){ .slot = slot,
        .hash = queue->hash,
        .key = memory_copy(queue->key, queue->key_len),
        .key_len = queue->key_len };
}

void block_mark(struct executor *executor, struct slot *slot, uint64_t hash, struct bytes name)
{
    struct block_queue *queue = block_queue_find(slot, hash, name);
    if (queue)
        block_mark_queue(executor, slot, queue);
}

struct marking {
    struct executor *executor;
    struct slot *slot;
};

/* A key that has arrived expired, as by SWAPDB, serves nobody, so it is not looked at. */
static void block_mark_visited(struct block_queue *queue, void *arg)
{
    struct marking *marking = arg;
    table_cell *cell =
        store_find(marking->slot, queue->hash, (struct bytes){ queue->key, queue->key_len });
    if (cell && queue->also_gone == 0 &&
        entry_is_expired(table_cell_entry(cell), marking->executor->now))
        return;
    block_mark_queue(marking->executor, marking->slot, queue);
}

void block_mark_all(struct executor *executor, struct slot *slot)
{
    struct marking marking = { executor, slot };
    block_queue_visit(slot, block_mark_visited, &marking);
}

/* ---- One waiter ---- */

/* If the node has become a replica or lost the slot since, the waiter's own thread ends the wait.
 * But a READONLY client of a cluster keeps reading from the replica. Only a long script can
 * write while the node is deposed. */
static bool block_may_serve(const struct block_waiter *waiter)
{
    uint32_t conditions = condition_all();
    if (waiter->as_primary && conditions & CONDITION_REPLICA &&
        (!dispatch_is_cluster() || waiter->entry->command->flags & CMD_WRITE))
        return false;
    return !(conditions & CONDITION_SLOTS_OUTDATED && redirect_is_deposed()) &&
           block_waiter_is_served(waiter);
}

/* Whether its command can't run now, but perhaps later. Its slots are locked. At the end of a
 * request, the admission of that request counts for the waiter, too, unless the lease has ended
 * since. Otherwise the waiter has to be admitted itself. It only moves what is in memory already,
 * so maxmemory does not apply. */
static bool block_must_wait(struct executor *executor, struct block_waiter *waiter)
{
    struct call call = { .executor = executor,
        .session = &waiter->stand_in,
        .entry = waiter->entry,
        .argv = waiter->argv,
        .argc = waiter->argc,
        .store = executor->store,
        .database = waiter->stand_in.database };
    call.session->executor = executor;
    write_lease_check();
    if (migrating_keys_any() && migrating_keys_block(&call))
        return true;
    if ((!executor->run.client || condition_all() & CONDITION_NO_LEASE) &&
        (redirect_is_outdated(call.session, waiter->slots[0]) || admission_must_wait(&call) ||
            admission_refusal(call.session, call.entry->command->flags & ~(unsigned)CMD_DENYOOM)))
        return true;
    /* Last, because writes stop waiting for the lease once the cluster is down. If it stays down,
     * the waiter's own thread ends the wait. */
    return (waiter->as_primary || waiter->polls) && condition_all() & CONDITION_CLUSTER_DOWN;
}

/* A client that is woken by a deleted key is redirected if MIGRATE may have taken that key. */
static bool block_is_redirected(struct call *call, int key_count)
{
    if (!call->waiter->also_gone || !dispatch_is_cluster() || call->slot->serving != SLOT_MIGRATING)
        return false;
    struct redirect redirect = {
        .slot = call->slot, .flags = CMD_WRITE, .key_count = (size_t)key_count
    };
    redirect_add_keys(&redirect, call->store, call->database, call->now, call->entry->command,
        call->argv, call->argc);
    return !redirect_is_served(call->session, call->reply, &redirect);
}

static void block_try_again(struct executor *executor, struct block_waiter *waiter)
{
    struct session *session = &waiter->stand_in;
    session->executor = executor;
    session->reply.bytes.len = 0;
    session->lease_losses = write_lease_losses();
    struct call call = { .executor = executor,
        .session = session,
        .entry = waiter->entry,
        .argv = waiter->argv,
        .argc = waiter->argc,
        .reply = &session->reply,
        .store = executor->store,
        .now = executor->now,
        .database = session->database,
        .one_slot = waiter->slot_count == 1,
        .waiter = waiter };
    int key_count =
        command_keys_list(call.entry->command, call.argv, call.argc, &call.first_key, 1);
    struct bytes first = call.argv[call.first_key];
    call.slot = store_slot(call.store, call.database, slot_of_key(first));
    call.hash = store_hash(call.store, first);
    push_serve_reply(executor, &session->reply);
    int64_t begin = latency_event_begin();
    if (!block_is_redirected(&call, key_count))
        dispatch_try_again(&call);
    latency_event_end("command-unblocking", begin);
    if (call.still_waits) {
        push_serve_reply(executor, NULL);
        atomic_store(&waiter->state, BLOCK_WAITING);
        return;
    }
    waiter->outcome = BLOCK_SERVED;
    waiter->was_refused = call.refused;
    block_waiter_leave_queues(waiter, executor);
    atomic_store(&waiter->state, BLOCK_OVER);
    block_waiter_reply_served(waiter, executor);
    push_serve_reply(executor, NULL);
}

/* ---- The waiters of one key ---- */

/* Whether the key has what the waiter waits for. */
static bool block_is_ready(const struct block_waiter *waiter, const struct entry *entry)
{
    return waiter->also_gone || (entry && entry->type == waiter->type);
}

/* The key's entry. If it has expired, it is removed, as by a command that looks for it. */
static const struct entry *block_find_entry(
    struct executor *executor, const struct block_mark *mark)
{
    struct bytes key = { mark->key, mark->key_len };
    table_cell *cell = store_find(mark->slot, mark->hash, key);
    struct entry *entry = cell ? table_cell_entry(cell) : NULL;
    if (!entry || !entry_is_expired(entry, executor->now))
        return entry;
    if (!(condition_all() & CONDITION_REPLICA) && !pause_is_on())
        expire_cycle_remove(
            executor, store_slot_database(executor->store, mark->slot), mark->slot, entry);
    return NULL;
}

/* Serves the waiters after mark->after. Returns the first one that needs locks of other slots,
 * too, or has to wait (block_must_wait); or NULL when all have been tried. */
static struct block_waiter *block_serve_queue(
    struct executor *executor, const struct held *held, struct block_mark *mark)
{
    struct bytes key = { mark->key, mark->key_len };
    struct block_queue *queue = block_queue_find(mark->slot, mark->hash, key);
    if (!queue)
        return NULL;
    queue->marked_by = NULL;
    struct block_place *place = queue->first;
    while (place && place->turn <= mark->after)
        place = place->next;
    for (struct block_place *next; place; place = next) {
        next = place->next; /* not of the same waiter: each has one place in a queue */
        struct block_waiter *waiter = place->waiter;
        const struct entry *entry = block_find_entry(executor, mark);
        if (!entry && queue->also_gone == 0)
            break;
        if (atomic_load(&waiter->state) == BLOCK_LEAVING || !block_is_ready(waiter, entry))
            continue;
        /* In this order: writes stop waiting for the lease once the node has been replaced. */
        bool waits = !block_holds_slots(held, waiter) || block_must_wait(executor, waiter);
        if (!block_may_serve(waiter))
            continue;
        if (waits)
            return waiter;
        mark->after = place->turn;
        int expected = BLOCK_WAITING;
        if (!atomic_compare_exchange_strong(&waiter->state, &expected, BLOCK_SERVING))
            continue;
        waiter->tried = key;
        block_try_again(executor, waiter);
        if (!next)
            break; /* the queue may have been freed */
    }
    return NULL;
}

void block_serve_marked(struct executor *executor, struct slot **slots, size_t count)
{
    struct held held = { slots, count, executor->run.holds_all_slots };
    executor_read_clock(executor); /* after a long command, the new value may have expired */
    size_t kept = 0;
    for (size_t i = 0; i < executor->run.marked_count; i++) {
        struct block_mark item = executor->run.marked[i]; /* the list may grow and move */
        if (!block_holds_slot(&held, item.slot) || block_serve_queue(executor, &held, &item))
            executor->run.marked[kept++] = item;
        else
            free(item.key);
    }
    executor->run.marked_count = kept;
}

/* ---- Waiters with keys in several slots, and waiters that have to wait ---- */

/* Copies the slots that must be locked for the next waiter of the key. Returns how many. */
static size_t block_find_wanted_slots(
    struct executor *executor, struct block_mark *mark, struct slot ***slots, struct slot **busy)
{
    struct held held = { &mark->slot, 1 };
    size_t count = 0;
    if (!slot_lock_acquire_unless_long(&mark->slot->lock)) {
        *busy = mark->slot;
        return 0;
    }
    struct block_waiter *waiter = block_serve_queue(executor, &held, mark);
    if (waiter) {
        count = waiter->slot_count;
        *slots = memory_copy(waiter->slots, count * sizeof(**slots));
    }
    push_enqueue_deferred(executor);
    slot_lock_release(&mark->slot->lock);
    return count;
}

/* Each round serves at least the waiter whose slots it has locked, unless that waiter has left.
 * False: a waiter has to wait (block_must_wait), perhaps for the long script that holds *busy,
 * which is NULL otherwise. For a script, the waiter's slots are reserved for `queued`, unless that
 * is NULL. */
static bool block_serve_key(struct executor *executor, struct block_mark *mark,
    struct slot_waiter *queued, struct slot **busy)
{
    struct slot **slots;
    size_t count;
    bool waits = false;
    *busy = NULL;
    while (
        !*busy && !waits && (count = block_find_wanted_slots(executor, mark, &slots, busy)) > 0) {
        *busy = store_lock_many_unless_long(slots, &count);
        if (!*busy) {
            struct held held = { slots, count };
            const struct block_waiter *next = block_serve_queue(executor, &held, mark);
            waits = next && block_holds_slots(&held, next);
            push_enqueue_deferred(executor);
            store_unlock_many(slots, count);
        } else if (queued) {
            slot_queue_reserve(queued, slots, count);
        }
        free(slots);
    }
    return !*busy && !waits;
}

/* A key whose waiters can't be served yet. Used by the executor's thread. */
struct block_postponed {
    struct slot_waiter waiter; /* must be first: waits in the queue of the script's slot */
    struct executor *executor;
    struct block_mark mark; /* owns its key */
    struct block_postponed *next, **previous;
};

static void block_free_postponed(struct block_postponed *postponed)
{
    *postponed->previous = postponed->next;
    if (postponed->next)
        postponed->next->previous = postponed->previous;
    free(postponed->mark.key);
    free(postponed);
}

static void block_serve_postponed(void *arg);

/* busy: the slot of the script that is in the way, or NULL. */
static void block_schedule_postponed(struct block_postponed *postponed, struct slot *busy)
{
    struct executor *executor = postponed->executor;
    if (busy)
        slot_queue_join(&postponed->waiter, &busy->lock);
    else
        executor->post_after(executor, RETRY_MS, block_serve_postponed, postponed);
}

static void block_serve_postponed(void *arg)
{
    struct block_postponed *postponed = arg;
    struct executor *executor = postponed->executor;
    turn_begin(executor->turn);
    executor_read_clock(executor);
    bool is_paused = pause_is_on(); /* the pause began after the key was written */
    struct slot *busy = NULL;
    bool is_done =
        !is_paused && block_serve_key(executor, &postponed->mark, &postponed->waiter, &busy);
    if (!busy)
        slot_queue_leave(&postponed->waiter);
    if (is_done)
        block_free_postponed(postponed);
    else
        block_schedule_postponed(postponed, busy);
    block_serve_rest(executor);
    turn_end(executor->turn);
    push_flush(executor);
    journal_wake(executor->journal);
}

static void block_wake_postponed(struct slot_waiter *waiter)
{
    struct block_postponed *postponed = (struct block_postponed *)waiter;
    postponed->executor->post(postponed->executor, block_serve_postponed, postponed);
}

/* If one of the marks has the same key, `mark` is merged into it and its key is freed. */
static bool block_merge_mark(struct block_mark *marks, size_t count, const struct block_mark *mark)
{
    for (struct block_mark *same = marks; count > 0; same++, count--) {
        if (same->slot == mark->slot && same->key_len == mark->key_len &&
            memcmp(same->key, mark->key, mark->key_len) == 0) {
            same->after = mark->after < same->after ? mark->after : same->after;
            free(mark->key);
            return true;
        }
    }
    return false;
}

static void block_postpone(
    struct executor *executor, const struct block_mark *mark, struct slot *busy)
{
    struct block_postponed *postponed = executor->postponed;
    for (; postponed; postponed = postponed->next)
        if (block_merge_mark(&postponed->mark, 1, mark))
            return;
    postponed = memory_alloc(sizeof(*postponed));
    *postponed = (struct block_postponed){ .waiter.wake = block_wake_postponed,
        .executor = executor,
        .mark = *mark,
        .next = executor->postponed,
        .previous = &executor->postponed };
    if (postponed->next)
        postponed->next->previous = &postponed->next;
    executor->postponed = postponed;
    block_schedule_postponed(postponed, busy);
}

void block_serve_marked_rest(struct executor *executor)
{
    size_t kept = 0;
    executor_read_clock(executor);
    for (size_t i = 0; i < executor->run.marked_count; i++) {
        struct block_mark item = executor->run.marked[i];
        struct slot *busy;
        if (block_serve_key(executor, &item, NULL, &busy))
            free(item.key);
        else if (executor->post)
            block_postpone(executor, &item, busy);
        else if (!block_merge_mark(executor->run.marked, kept, &item))
            executor->run.marked[kept++] = item; /* the applier tries again */
    }
    executor->run.marked_count = kept;
}

/* ---- Waiters that poll ---- */

/* The waiter is freed by this thread, so it stays valid after it has been served. */
static void block_poll(struct executor *executor, struct block_waiter *waiter)
{
    struct command_keys keys;
    if (!block_waiter_lock_slots(waiter))
        return; /* the next try will do */
    command_keys_find(&keys, waiter->entry->command, waiter->argv, waiter->argc);
    for (int i = 0; i < keys.count && !block_must_wait(executor, waiter) && block_may_serve(waiter);
        i++) {
        int expected = BLOCK_WAITING;
        if (!atomic_compare_exchange_strong(&waiter->state, &expected, BLOCK_SERVING))
            break;
        waiter->tried = waiter->argv[keys.positions[i]];
        block_try_again(executor, waiter);
    }
    command_keys_free(&keys);
    slot_locks_finish(executor, waiter->slots, waiter->slot_count);
    block_waiter_unlock_slots(waiter);
}

void block_serve_polling(struct executor *executor)
{
    turn_begin(executor->turn);
    executor_read_clock(executor);
    for (struct block_waiter *waiter = executor->waiters->first; waiter; waiter = waiter->next)
        if (waiter->polls)
            block_poll(executor, waiter);
    block_serve_rest(executor);
    turn_end(executor->turn);
    push_flush(executor);
    journal_wake(executor->journal);
}
