/* What Redis 8.4 and Valkey 9 write to their replication streams and append-only files while they
 * migrate slots atomically. Clients cannot use these commands.
 *
 * The keys of an incoming slot arrive as ordinary writes, between CLUSTER SYNCSLOTS commands that
 * only say how far the migration is. A replica needs none of that: the cluster bus tells it who owns
 * the slot, and its primary deletes the keys of a slot that has left, or whose migration has failed.
 * Valkey does that key by key, Redis with TRIMSLOTS. */
#include "server/command/slot_migration.h"

#include "server/dispatch/slot_locks.h"
#include "server/dispatch/watch.h"
#include "server/pubsub/tracking.h"
#include "server/request/command_rows.h"
#include "server/store/lazy.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdlib.h>

/* True: the error has been replied. */
static bool slot_migration_refuse_client(struct call *call)
{
    if (call_from_client(call))
        reply_error(call->reply,
            "slotd accepts '%s' only from its primary, and takes no part in atomic slot "
            "migrations. "
            "Move slots with `slotctl reshard`",
            call->entry->name);
    return call_from_client(call);
}

void slot_migration_syncslots(struct call *call)
{
    if (!slot_migration_refuse_client(call))
        reply_ok(call->reply);
}

/* Reads RANGES count first last ... False: the arguments are not of that form. */
static bool slot_migration_parse_ranges(const struct call *call, struct slot_set *set)
{
    int64_t count;
    if (!bytes_is(call->argv[1], "RANGES") || !number_parse(call->argv[2], &count) ||
        call->argc % 2 == 0 || count != (call->argc - 3) / 2)
        return false;
    for (int i = 3; i < call->argc; i += 2) {
        unsigned first, last;
        if (!slot_parse(call->argv[i], &first) || !slot_parse(call->argv[i + 1], &last) ||
            first > last)
            return false;
        slot_set_add_range(set, first, last);
    }
    return true;
}

/* The slot is locked. */
static void slot_migration_empty_slot(struct call *call, struct slot *slot)
{
    if (slot->table.used == 0)
        return;
    watch_touch_slot(slot);
    block_signal_slot(call->executor, slot);
    lazy_free_table(store_take_table(call->store, slot));
    call_changed(call);
}

/* A cluster of Redis has only database 0, whichever one is selected here. */
static void slot_migration_trimslots(struct call *call)
{
    struct slot_set set = { 0 };
    if (slot_migration_refuse_client(call))
        return;
    if (!slot_migration_parse_ranges(call, &set)) {
        call_error_syntax(call);
        return;
    }
    struct slot **slots = memory_alloc(slot_set_count(&set) * sizeof(*slots));
    size_t count = 0;
    for (unsigned number = 0; number < SLOT_COUNT; number++)
        if (slot_set_has(&set, number))
            slots[count++] = store_slot(call->store, 0, number);
    bool locks = !call->executor->run.holds_all_slots;
    if (!locks || call_lock_slots(call, slots, &count)) {
        for (size_t i = 0; i < count; i++)
            slot_migration_empty_slot(call, slots[i]);
        if (locks) {
            slot_locks_finish(call->executor, slots, count);
            store_unlock_many(slots, count);
        }
        if (call->changed)
            tracking_flush(call->executor);
        reply_ok(call->reply);
    }
    free(slots);
}

/* ---- The table ---- */

static const struct command_arg range_block[] = { ARG("startslot", ARG_INTEGER),
    ARG("endslot", ARG_INTEGER), { 0 } };

const struct command slot_migration_commands[] = {
    { "trimslots", slot_migration_trimslots, -5, CMD_WRITE | CMD_ALL_SLOTS,
        .categories = "@keyspace @dangerous", .group = "server", .since = "8.4.0",
        .complexity = "O(N), N slots", .is_internal = true,
        .summary = "Deletes the keys of slots that a Redis primary has migrated; not for clients",
        .args = ARGS(WITH("numranges", ARG_INTEGER, "RANGES"),
            { "slots", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, range_block }) },
    { 0 }
};
