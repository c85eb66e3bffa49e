#include "server/dispatch/other_database.h"

#include "common/number.h"
#include "server/dispatch/migrating_keys.h"
#include "server/dispatch/redirect.h"
#include "server/dispatch/slot_locks.h"

/* Lists the slots that dispatch has locked: those of the command's one or two keys. */
static size_t other_database_list_own(const struct call *call, struct slot **slots)
{
    int positions[2];
    size_t own = 0;
    int count = command_keys_list(call->entry->command, call->argv, call->argc, positions, 2);
    for (int i = 0; i < count && i < 2; i++) {
        unsigned number = slot_of_key(call->argv[positions[i]]);
        struct slot *slot = store_slot(call->store, call->database, number);
        if (i == 0 || slot != slots[0])
            slots[own++] = slot;
    }
    return own;
}

bool other_database_lock(
    struct call *call, unsigned database, int index, struct other_database *other)
{
    *other = (struct other_database){ .call = *call };
    struct bytes key = call->argv[index];
    struct slot *slot = store_slot(call->store, database, slot_of_key(key));
    other->call.database = database;
    other->call.slot = slot;
    other->call.first_key = index;
    other->call.hash = store_hash(call->store, key);
    other->call.one_slot = true;
    if (slot_locks_is_held(call->executor, slot))
        return true;
    if (call->in_exec) {
        reply_error(call->reply, "a script cannot use keys of two databases in one command");
        return false;
    }
    size_t count = other_database_list_own(call, other->slots);
    unsigned serving = call->slot->serving;
    store_unlock_many(other->slots, count);
    call->unlocked = true;
    other->slots[count++] = slot;
    if (!call_lock_slots(call, other->slots, &count))
        return false;
    other->slot_count = count;
    /* In a cluster, the slot may have begun to move while it was unlocked. */
    struct redirect redirect = { .slot = slot, .flags = CMD_WRITE, .between_databases = true };
    if (slot->serving != serving && !redirect_is_served(call->session, call->reply, &redirect)) {
        other_database_unlock(call, other);
        return false;
    }
    if (migrating_keys_any() &&
        (migrating_keys_block(call) || migrating_keys_block(&other->call))) {
        call->retry = true;
        other_database_unlock(call, other);
    }
    return !call->retry;
}

void other_database_unlock(struct call *call, struct other_database *other)
{
    if (other->slot_count == 0)
        return;
    call_flush_effects(call->executor, call->session);
    slot_locks_finish(call->executor, other->slots, other->slot_count);
    store_unlock_many(other->slots, other->slot_count);
    other->slot_count = 0;
}

struct slot *other_database_slot(
    struct store *store, const struct command *command, const struct bytes *argv, int argc)
{
    int64_t database;
    int key, at = command->find_other_database ? command->find_other_database(argv, argc, &key) : 0;
    if (at == 0 || !number_parse(argv[at], &database) || database < 0 ||
        database >= store_databases(store))
        return NULL;
    return store_slot(store, (unsigned)database, slot_of_key(argv[key]));
}
