/* The failure of a command is noticed when the next one comes. The last command of an import has no
 * keys, so none is overlooked. */
#include "server/dispatch/import_access.h"

#include "server/request/condition.h"

/* SELECT and CLUSTER SYNCSLOTS. */
static bool import_access_is_control(const struct command *command)
{
    return command->database_use == DATABASE_SELECTED ||
           (command->is_internal && command->flags & CMD_REPLICATED);
}

static bool import_access_is_for_slots(const struct call *call)
{
    const struct command *command = call->entry->command;
    return call->slot && command->flags & (CMD_WRITE | CMD_MAY_REPLICATE) &&
           !(command->flags & (CMD_PUBSUB | CMD_MOVES_KEYS)) && !command->runs_script &&
           slot_set_has(call->session->import->slots, store_slot_number(call->store, call->slot));
}

bool import_access_admits(struct call *call)
{
    struct import_access *access = call->session->import;
    struct error error;
    atomic_store_explicit(&access->active_ms, call->now, memory_order_relaxed);
    if (call->reply->errors != access->errors) {
        access->errors = call->reply->errors;
        error_set(&error, "A command from the source failed on the target: %s",
            reply_error_for_log(call->reply));
    } else if (import_access_is_control(call->entry->command)) {
        return true;
    } else if (!import_access_is_for_slots(call)) {
        error_set(&error, "The source sent '%s', which is not a write to the migrating slots",
            call->entry->name);
    } else if (condition_all() & CONDITION_REPLICA) {
        error_set(&error, "A failover occurred during slot import");
    } else if (atomic_load(&access->closed)) {
        error_set(&error, "The source sent a write after it had paused");
    } else {
        return true;
    }
    access->fail(access, error.text);
    return false;
}
