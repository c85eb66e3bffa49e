/* MOVE and SWAPDB: commands that move keys between databases. */
#include "server/dispatch/dispatch.h"
#include "server/dispatch/key.h"
#include "server/dispatch/migrating_keys.h"
#include "server/dispatch/other_database.h"
#include "server/dispatch/slot_locks.h"
#include "server/dispatch/watch.h"
#include "server/pubsub/notify.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include "common/number.h"
#include <limits.h>
#include <stdlib.h>

/* Parses the number of a database, which need not exist. */
static bool databases_parse_index(
    struct call *call, int index, const char *error, int64_t *database)
{
    if (number_parse(call->argv[index], database) && *database >= INT_MIN && *database <= INT_MAX)
        return true;
    reply_error(call->reply, "%s", error);
    return false;
}

static bool databases_check_index(struct call *call, int64_t database)
{
    if (database >= 0 && database < store_databases(call->store))
        return true;
    reply_error(call->reply, "DB index is out of range");
    return false;
}

/* ---- MOVE ---- */

/* The target may hold an expired key of the same name. It gets its own DEL before this. */
static bool databases_move_locked(struct call *call, struct other_database *other)
{
    struct key from, to;
    if (!key_write(call, 1, &from) || key_write(&other->call, 1, &to))
        return false;
    key_set(&other->call, &to, entry_copy(from.entry, to.name, entry_expiry(from.entry)));
    key_delete(call, &from);
    key_notify(call, &from, NOTIFY_GENERIC, "move_from");
    key_notify(&other->call, &to, NOTIFY_GENERIC, "move_to");
    call_effect(call, call->argv, call->argc);
    return true;
}

/* MOVE key db */
static void databases_move(struct call *call)
{
    int64_t database;
    if (dispatch_refuses_databases(call)) {
        reply_error(call->reply, "MOVE is not allowed in cluster mode");
        return;
    }
    if (!databases_parse_index(call, 2, "value is not an integer or out of range", &database) ||
        !databases_check_index(call, database))
        return;
    if (database == call->database) {
        reply_error(call->reply, "source and destination objects are the same");
        return;
    }
    struct other_database other;
    if (!other_database_lock(call, (unsigned)database, 1, &other))
        return;
    reply_integer(call->reply, databases_move_locked(call, &other));
    other_database_unlock(call, &other);
}

/* ---- SWAPDB ---- */

/* A database must not be swapped while MIGRATE sends one of its keys: at the end, the key would be
 * looked up in the wrong database. */
static bool databases_has_migrating_keys(struct slot **slots, size_t count)
{
    bool any = false;
    for (size_t i = 0; migrating_keys_any() && i < count; i++)
        any |= migrating_keys_await_end(slots[i]);
    return any;
}

static void databases_swap_locked(struct call *call, unsigned one, unsigned other)
{
    for (unsigned number = 0; number < SLOT_COUNT; number++) {
        struct slot *left = store_slot(call->store, one, number);
        struct slot *right = store_slot(call->store, other, number);
        if (left->watches)
            watch_touch_swap(left, right, call->now);
        if (right->watches)
            watch_touch_swap(right, left, call->now);
    }
    store_swap_databases(call->store, one, other);
    for (unsigned number = 0; number < SLOT_COUNT; number++) {
        block_signal_slot(call->executor, store_slot(call->store, one, number));
        block_signal_slot(call->executor, store_slot(call->store, other, number));
    }
}

/* Within EXEC all slots are already locked, and the effects are journaled at its end. */
static void databases_swap(struct call *call, unsigned one, unsigned other)
{
    struct executor *executor = call->executor;
    if (executor->run.holds_all_slots) {
        databases_swap_locked(call, one, other);
        call_changed(call);
        return;
    }
    struct slot **slots = memory_alloc(2 * SLOT_COUNT * sizeof(struct slot *));
    for (unsigned i = 0; i < SLOT_COUNT; i++) {
        slots[i] = store_slot(call->store, one, i);
        slots[SLOT_COUNT + i] = store_slot(call->store, other, i);
    }
    size_t count = 2 * (size_t)SLOT_COUNT;
    if (!call_lock_slots(call, slots, &count)) {
        free(slots);
        return;
    }
    call->retry = call_from_client(call) && databases_has_migrating_keys(slots, count);
    if (!call->retry) {
        databases_swap_locked(call, one, other);
        call_effect(call, call->argv, call->argc);
        call_changed(call);
        call_flush_effects(executor, call->session);
        slot_locks_finish(executor, slots, count);
    }
    store_unlock_many(slots, count);
    free(slots);
}

/* SWAPDB index1 index2 */
static void databases_swapdb(struct call *call)
{
    int64_t one, other;
    if (dispatch_is_cluster()) {
        reply_error(call->reply, "SWAPDB is not allowed in cluster mode");
        return;
    }
    if (!databases_parse_index(call, 1, "invalid first DB index", &one) ||
        !databases_parse_index(call, 2, "invalid second DB index", &other) ||
        !databases_check_index(call, one) || !databases_check_index(call, other))
        return;
    if (one == other)
        call_changed(call);
    else
        databases_swap(call, (unsigned)one, (unsigned)other);
    if (!call->retry)
        reply_ok(call->reply);
}

/* ---- The table ---- */

static int databases_move_database(const struct bytes *argv, int argc, int *key)
{
    *key = 1;
    return argc == 3 ? 2 : 0;
}

const struct command databases_commands[] = {
    { "move", databases_move, 3, CMD_WRITE | CMD_FAST,
        .find_other_database = databases_move_database,
        .keys = KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE)), .group = "generic",
        .since = "1.0.0", .complexity = "O(1)",
        .summary = "Moves a key to another database, unless the key exists there",
        .args = ARGS(KEY_ARG, ARG("db", ARG_INTEGER)) },
    { "swapdb", databases_swapdb, 3, CMD_WRITE | CMD_FAST | CMD_ALL_SLOTS,
        .database_use = DATABASE_SWAPPED, .categories = "@keyspace @dangerous", .group = "server",
        .since = "4.0.0",
        .complexity = "O(slots), plus O(N) for N clients that watch or wait for keys in them",
        .summary = "Swaps two databases",
        .args = ARGS(ARG("index1", ARG_INTEGER), ARG("index2", ARG_INTEGER)) },
    {}
};
