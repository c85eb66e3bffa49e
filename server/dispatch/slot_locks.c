#include "server/dispatch/slot_locks.h"

#include "common/memory.h"
#include "server/dispatch/dispatch.h"
#include "server/request/condition.h"
#include <stdlib.h>

static struct slot *slot_locks_slot_of(
    const struct call *call, const struct command_keys *keys, int i)
{
    return store_slot(call->store, call->database, slot_of_key(call->argv[keys->positions[i]]));
}

/* Keys with a hash tag usually share a prefix, up to the end of the tag. Comparing that is much
 * faster than finding the slot of each. */
static bool slot_locks_is_one_slot(const struct call *call, const struct command_keys *keys)
{
    struct bytes first = call->argv[keys->positions[0]], tag = slot_hash_tag(first);
    size_t alike = tag.len > 0 ? (size_t)(tag.data + tag.len + 1 - first.data) : 0;
    int i = 1; /* call->slot is that of the first key */
    for (; i < keys->count; i++) {
        struct bytes key = call->argv[keys->positions[i]];
        bool same = alike > 0 && key.len >= alike && memcmp(key.data, first.data, alike) == 0;
        if (!same && slot_locks_slot_of(call, keys, i) != call->slot)
            break;
    }
    return i == keys->count;
}

/* Lists the slots of the keys, as often as they are named. */
static void slot_locks_list(
    struct slot_locks *locks, const struct call *call, const struct command_keys *keys)
{
    if (keys->count > COMMAND_KEYS_FEW)
        locks->slots = memory_alloc((size_t)keys->count * sizeof(*locks->slots));
    for (int i = 0; i < keys->count; i++)
        locks->slots[i] = slot_locks_slot_of(call, keys, i);
}

bool slot_locks_take(struct call *call, struct slot_locks *locks)
{
    struct command_keys keys;
    command_keys_find_slotted(&keys, call->entry->command, call->argv, call->argc);
    locks->slots = locks->few;
    locks->count = locks->key_count = 0;
    if (keys.count < 1) {
        command_keys_free(&keys);
        call->slot = NULL; /* the command will report what is wrong with its arguments */
        return true;
    }
    size_t count = locks->key_count = (size_t)keys.count;
    call->one_slot = slot_locks_is_one_slot(call, &keys);
    bool refused = !call->one_slot && dispatch_is_cluster();
    if (call->one_slot) {
        locks->few[0] = call->slot;
        count = 1;
    } else if (!refused) {
        slot_locks_list(locks, call, &keys);
    }
    command_keys_free(&keys);
    if (refused) {
        reply_error(call->reply, "CROSSSLOT Keys in request don't hash to the same slot");
        return false;
    }
    if (!call_lock_slots(call, locks->slots, &count))
        return false;
    if (locks->slots != locks->few && count <= COMMAND_KEYS_FEW) { /* most keys share their slots */
        memcpy(locks->few, locks->slots, count * sizeof(*locks->slots));
        free(locks->slots);
        locks->slots = locks->few;
    }
    locks->count = count;
    call->executor->run.held = locks->slots;
    call->executor->run.held_count = count;
    return true;
}

bool slot_locks_take_database(struct call *call, struct slot_locks *locks)
{
    struct command_run *run = &call->executor->run;
    size_t count = SLOT_COUNT;
    *locks = (struct slot_locks){ .slots = memory_alloc(count * sizeof(*locks->slots)) };
    for (unsigned number = 0; number < SLOT_COUNT; number++)
        locks->slots[number] = store_slot(call->store, call->database, number);
    if (!call_lock_slots(call, locks->slots, &count))
        return false;
    run->held = locks->slots;
    run->held_count = locks->count = count;
    run->holds_database = true;
    run->held_database = call->database;
    return true;
}

void slot_locks_release(struct executor *executor, struct slot_locks *locks)
{
    executor->run.holds_database = false;
    executor->run.held_count = 0;
    store_unlock_many(locks->slots, locks->count);
    if (locks->slots != locks->few)
        free(locks->slots);
}

static size_t slot_locks_bit_of(const struct store *store, const struct slot *slot)
{
    return (size_t)store_slot_database(store, slot) * SLOT_COUNT + store_slot_number(store, slot);
}

void slot_locks_add_extra(struct executor *executor, struct slot *slot)
{
    enum { FEW = 64 }; /* a search of so many is cheaper than clearing the bits */
    struct command_run *run = &executor->run;
    MEMORY_RESERVE(run->extra, run->extra_capacity, run->extra_count + 1);
    run->extra[run->extra_count++] = slot;
    if (run->extra_count <= FEW)
        return;
    size_t first = run->extra_bits ? run->extra_count - 1 : 0;
    if (!run->extra_bits)
        run->extra_bits = memory_alloc_zeroed(store_databases(executor->store), SLOT_COUNT / 8);
    for (size_t i = first; i < run->extra_count; i++) {
        size_t bit = slot_locks_bit_of(executor->store, run->extra[i]);
        run->extra_bits[bit / 64] |= UINT64_C(1) << bit % 64;
    }
}

void slot_locks_release_extra(struct executor *executor)
{
    struct command_run *run = &executor->run;
    if (run->marked_count > 0)
        store_sort_slots(run->extra, run->extra_count);
    slot_locks_finish(executor, run->extra, run->extra_count);
    store_unlock_many(run->extra, run->extra_count);
    run->extra_count = 0;
    run->holds_database = false;
    free(run->extra_bits);
    run->extra_bits = NULL;
    if (run->extra_is_all)
        run->extra_is_all = run->holds_all_slots = false;
}

/* Held for the one script that may wait for slots of undeclared keys. */
static struct slot_lock undeclared;

bool slot_locks_begin_undeclared(struct call *call)
{
    if (call_waits_behind(call, &undeclared))
        return false;
    bool begun = slot_lock_acquire_unless_long(&undeclared);
    if (begun)
        session_leave_queue(call->session, &undeclared);
    else
        call_wait_for(call, &undeclared);
    return call->executor->run.uses_undeclared = begun;
}

void slot_locks_end_undeclared(struct executor *executor)
{
    executor->run.uses_undeclared = false;
    slot_lock_release(&undeclared);
}

void slot_locks_hold_undeclared_long(struct executor *executor)
{
    if (executor->run.uses_undeclared)
        slot_lock_hold_long(&undeclared);
}

bool slot_locks_must_wait(struct call *call)
{
    struct executor *executor = call->executor;
    bool holds_many = call_holds_database(call); /* too many for a place in each queue */
    size_t count = holds_many ? 0 : executor->run.held_count;
    if (!call_from_client(call))
        return false;
    if (__builtin_expect(slot_lock_is_long(&executor->scripts_full), 0))
        call_wait_for(call, &executor->scripts_full);
    else if (executor->run.holds_all_slots && condition_all() & CONDITION_SLOTS_OUTDATED)
        call->retry = true;
    else if (session_must_wait(call->session, executor->run.held, count))
        call->retry = call->queued = true;
    else if (holds_many)
        call_waits_behind(call, NULL);
    return call->retry;
}

bool slot_locks_include(struct slot *const *slots, size_t count, const struct slot *slot)
{
    size_t low = 0, high = count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (slots[middle] == slot)
            return true;
        if (slots[middle] < slot)
            low = middle + 1;
        else
            high = middle;
    }
    return false;
}

bool slot_locks_is_held(const struct executor *executor, const struct slot *slot)
{
    if (executor->run.holds_all_slots ||
        slot_locks_include(executor->run.held, executor->run.held_count, slot))
        return true;
    if (executor->run.extra_bits) {
        size_t bit = slot_locks_bit_of(executor->store, slot);
        return executor->run.extra_bits[bit / 64] >> bit % 64 & 1;
    }
    for (size_t i = 0; i < executor->run.extra_count; i++)
        if (executor->run.extra[i] == slot)
            return true;
    return false;
}
