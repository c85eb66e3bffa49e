/* The waiting side of blocking commands: a command begins to wait, and the wait ends by a
 * timeout, CLIENT UNBLOCK, a change of the node's role or slots, or because the client disconnects.
 * block_serve.c handles waits that are ended by a write to the key. */
#include "server/dispatch/block_waiter.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/acl/acl_users.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/redirect.h"
#include "server/request/command_keys.h"
#include "server/request/condition.h"
#include "server/request/info.h"
#include "server/sys/clock.h"
#include "server/sys/periodic.h"
#include <math.h>
#include <stdckdint.h>
#include <stdlib.h>

size_t block_limited(void)
{
    return block_waiter_timeout_count();
}

/* ---- Beginning to wait ---- */

bool block_may_wait(const struct call *call)
{
    return async_reply_is_possible(call) && call->executor->set_alarm &&
           !(call->session->flags & SESSION_LOADER);
}

bool block_passes_over(const struct call *call, int index)
{
    return call->waiter && !bytes_equal(call->argv[index], call->waiter->tried);
}

/* Copies the session fields that commands read. The copy points only to data that stays valid while
 * the client waits. */
static void block_copy_session(struct session *copy, const struct session *session)
{
    copy->id = session->id;
    copy->reply.protocol = session->reply.protocol;
    copy->reply.muted = session->reply.muted;
    copy->flags = session->flags & ~(unsigned)SESSION_PARKED;
    copy->database = session->database;
    copy->tls = session->tls;
    copy->name = session->name;
    memcpy(copy->peer, session->peer, sizeof(copy->peer));
    memcpy(copy->local, session->local, sizeof(copy->local));
    copy->created_ms = session->created_ms;
    copy->active_ms = session->active_ms;
    acl_session_copy(copy, session);
}

static int block_compare_slots(const void *a, const void *b)
{
    const struct slot *const *left = a, *const *right = b;
    return *left < *right ? -1 : *left > *right;
}

/* The slots of all keys of the command, including those that it does not wait for (BLMOVE's
 * second). */
static void block_find_slots(struct call *call, struct block_waiter *waiter)
{
    struct command_keys keys;
    command_keys_find(&keys, waiter->entry->command, waiter->argv, waiter->argc);
    size_t many = call->one_slot || keys.count < 1 ? 1 : (size_t)keys.count;
    waiter->slots = memory_alloc(many * sizeof(*waiter->slots));
    waiter->memory += many * sizeof(*waiter->slots);
    waiter->slots[0] = call->slot;
    waiter->slot_count = 1;
    for (size_t i = 0; i < many && many > 1; i++) {
        struct bytes key = waiter->argv[keys.positions[i]];
        waiter->slots[i] = store_slot(call->store, call->database, slot_of_key(key));
    }
    command_keys_free(&keys);
    if (many == 1)
        return;
    qsort(waiter->slots, many, sizeof(*waiter->slots), block_compare_slots);
    for (size_t i = 1; i < many; i++)
        if (waiter->slots[i] != waiter->slots[waiter->slot_count - 1])
            waiter->slots[waiter->slot_count++] = waiter->slots[i];
}

/* The slots are locked. A key that is named twice is waited for once. */
static void block_join_queues(
    struct call *call, struct block_waiter *waiter, const struct block_wish *wish)
{
    for (int i = 0; i < wish->count; i++) {
        struct bytes key = waiter->argv[wish->positions[i]];
        struct slot *slot =
            call->one_slot ? call->slot : store_slot(call->store, call->database, slot_of_key(key));
        struct block_queue *queue = block_queue_of(slot, store_hash(call->store, key), key);
        if (block_queue_ends_with(queue, waiter))
            continue;
        struct block_place *place = &waiter->places[waiter->place_count++];
        place->waiter = waiter;
        place->slot = slot;
        block_queue_add(queue, place, waiter->also_gone);
        waiter->memory += sizeof(*queue) + key.len;
    }
}

void block_on_keys(struct call *call, const struct block_wish *wish)
{
    if (call->waiter) {
        call->still_waits = true;
        return;
    }
    if (!block_may_wait(call)) {
        if (wish->nothing == BLOCK_NULL)
            reply_null(call->reply);
        else
            reply_null_array(call->reply);
        return;
    }
    size_t size = sizeof(struct block_waiter) + (size_t)wish->count * sizeof(struct block_place);
    struct block_waiter *waiter = memory_alloc_zeroed(1, size);
    waiter->memory = size;
    waiter->home = call->executor;
    waiter->entry = call->entry;
    waiter->type = wish->type;
    waiter->also_gone = wish->also_gone;
    waiter->polls = wish->polls;
    waiter->as_primary = !(condition_all() & CONDITION_REPLICA);
    if (wish->timeout_ms > 0 && ckd_add(&waiter->deadline, clock_monotonic_ms(), wish->timeout_ms))
        waiter->deadline = INT64_MAX;
    block_copy_session(&waiter->stand_in, call->session);
    size_t request_size;
    waiter->argc = wish->argv ? wish->argc : call->argc;
    waiter->argv =
        call_copy_args(wish->argv ? wish->argv : call->argv, waiter->argc, &request_size);
    waiter->memory += request_size;
    waiter->async_reply = async_reply_block(call);
    call->session->flags |= SESSION_BLOCKS;
    call->session->waiter = waiter;
    call->still_waits = true;
    waiter->request_size = call_request_size(call);
    block_waiter_register(waiter);
    block_find_slots(call, waiter);
    block_join_queues(call, waiter, wish);
}

void block_count_later(const struct call *call, uint64_t ticks)
{
    struct block_waiter *waiter = call->session->waiter;
    waiter->ticks = ticks;
}

void block_on_any(struct call *call, int first, int count, enum type_id type, int64_t timeout_ms)
{
    int *positions = memory_alloc((size_t)count * sizeof(*positions));
    for (int i = 0; i < count; i++)
        positions[i] = first + i;
    block_on_keys(call, &(struct block_wish){ .positions = positions,
                            .count = count,
                            .type = type,
                            .timeout_ms = timeout_ms,
                            .nothing = BLOCK_NULL_ARRAY });
    free(positions);
}

bool block_find_any(
    struct call *call, int first, int count, enum type_id type, struct key *key, bool *wrong)
{
    *wrong = false;
    for (int i = first; i < first + count && !*wrong; i++)
        if (!block_passes_over(call, i) && key_write_type(call, i, type, key, wrong))
            return true;
    return false;
}

/* ---- Time ---- */

bool block_timeout_seconds(struct call *call, int index, int64_t *ms)
{
    long double seconds;
    if (!number_parse_long_double(call->argv[index], &seconds)) {
        reply_error(call->reply, "timeout is not a float or out of range");
        return false;
    }
    seconds = ceill(seconds * 1000);
    if (seconds < 0 || seconds >= 9223372036854775808.0L) {
        reply_error(call->reply, "timeout is %s", seconds < 0 ? "negative" : "out of range");
        return false;
    }
    *ms = (int64_t)seconds;
    return true;
}

bool block_timeout_ms(struct call *call, int index, int64_t *ms)
{
    bool number = number_parse(call->argv[index], ms);
    if (number && *ms >= 0)
        return true;
    reply_error(
        call->reply, number ? "timeout is negative" : "timeout is not an integer or out of range");
    return false;
}

void block_alarm(struct executor *executor)
{
    struct block_waiters *waiters = executor->waiters;
    int64_t now = clock_monotonic_ms();
    while (waiters && waiters->count > 0 && waiters->deadlines[0]->deadline <= now) {
        struct block_waiter *waiter = waiters->deadlines[0];
        block_waiter_remove_deadline(waiters, waiter);
        block_waiter_end(waiter, BLOCK_TIMED_OUT);
    }
    if (waiters)
        block_waiter_set_alarm(executor);
}

/* ---- Ending a wait ---- */

void block_abandon(struct session *session)
{
    struct block_waiter *waiter = session->waiter;
    session->waiter = NULL;
    if (!waiter || !block_waiter_claim(waiter, BLOCK_LEAVING))
        return;
    async_reply_drop(waiter->async_reply);
    waiter->async_reply = NULL;
    block_waiter_leave(waiter);
}

size_t block_memory(const struct session *session)
{
    return session->waiter ? session->waiter->memory : 0;
}

static bool (*block_unblock_other)(
    uint64_t session_id, bool with_error); /* set before any thread */

void block_also(bool (*unblock)(uint64_t session_id, bool with_error))
{
    block_unblock_other = unblock;
}

bool block_unblock(uint64_t session_id, bool with_error)
{
    enum block_outcome outcome = with_error ? BLOCK_UNBLOCKED : BLOCK_TIMED_OUT;
    return block_waiter_unblock(session_id, outcome) ||
           (block_unblock_other && block_unblock_other(session_id, with_error));
}

/* Redirects the client if this node does not serve its slot any more. In a cluster all its keys are
 * in one slot. */
static void block_check_slot(struct block_waiter *waiter)
{
    struct session *session = &waiter->stand_in;
    if (!block_waiter_lock_slots(waiter))
        return; /* the next check will do */
    bool down = condition_all() & CONDITION_CLUSTER_DOWN;
    bool ends = (down || !block_waiter_is_served(waiter)) && block_waiter_claim(waiter, BLOCK_OVER);
    if (ends) {
        struct redirect redirect = { .slot = waiter->slots[0], .flags = CMD_WRITE };
        session->executor = waiter->home;
        waiter->outcome = BLOCK_SERVED;
        session->reply.bytes.len = 0;
        if (down)
            reply_error(&session->reply, "CLUSTERDOWN The cluster is down");
        else
            redirect_is_served(session, &session->reply, &redirect);
        block_waiter_leave_queues(waiter, waiter->home);
    }
    block_waiter_unlock_slots(waiter);
    if (ends)
        block_waiter_reply(waiter);
}

static void block_check_waiters(struct executor *executor, unsigned worker, unsigned workers)
{
    struct block_waiters *waiters = executor->waiters;
    if (!waiters)
        return;
    bool replica = condition_all() & CONDITION_REPLICA, polls = false;
    for (struct block_waiter *waiter = waiters->first; waiter; waiter = waiter->next) {
        polls |= waiter->polls;
        if (dispatch_is_cluster())
            block_check_slot(waiter);
        else if (waiter->as_primary && replica)
            block_waiter_end(waiter, BLOCK_CHANGED);
    }
    if (polls)
        block_serve_polling(executor);
}

void block_init(void)
{
    info_register("clients", block_queue_append_info);
    periodic_add(block_check_waiters, true);
}
