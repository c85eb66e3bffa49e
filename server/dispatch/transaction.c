/* MULTI, EXEC, DISCARD, WATCH, UNWATCH. A transaction queues copies of its requests. EXEC locks all
 * slots of its commands and watched keys (in a cluster, one per database; with commands that go
 * over the whole key space, all), checks once whether it may run here, runs the commands one after
 * the other, and journals their effects as one unit. Replies that come from other threads are
 * waited for after the locks are released: see exec_reply.h. */
#include "server/dispatch/transaction.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/dispatch/acl_access.h"
#include "server/dispatch/admission.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/exec_reply.h"
#include "server/dispatch/key.h"
#include "server/dispatch/migrating_keys.h"
#include "server/dispatch/other_database.h"
#include "server/dispatch/redirect.h"
#include "server/dispatch/slot_locks.h"
#include "server/dispatch/watch.h"
#include "server/request/command_keys.h"
#include "server/request/command_rows.h"
#include "server/request/condition.h"
#include "server/sys/clock.h"
#include <stdlib.h>

/* The database that a queued command works on. A SELECT changes it for those after it. */
static unsigned transaction_follow_select(
    const struct store *store, const struct queued *queued, unsigned *database)
{
    int64_t selected;
    if (queued->entry->command->database_use == DATABASE_SELECTED &&
        number_parse(queued->argv[1], &selected) && selected >= 0 &&
        selected < store_databases(store))
        *database = (unsigned)selected;
    return *database;
}

void transaction_add(
    struct session *session, const struct command_entry *entry, const struct bytes *argv, int argc)
{
    struct transaction *transaction = session->transaction;
    const struct queued request = { entry, (struct bytes *)argv, argc };
    transaction_follow_select(session->executor->store, &request, &transaction->database);
    if (transaction->broken || watch_is_broken(session))
        return;
    MEMORY_RESERVE(transaction->queue, transaction->capacity, transaction->count + 1);
    size_t size;
    struct queued *queued = &transaction->queue[transaction->count++];
    queued->entry = entry;
    queued->argc = argc;
    queued->argv = call_copy_args(argv, argc, &size);
    transaction->flags |= command_request_flags(entry->command, argv, argc);
    if (!dispatch_is_cluster() && command_keys_has_patterns(entry->command, argv, argc))
        transaction->flags |= CMD_ALL_SLOTS;
    transaction->common_flags &= entry->command->flags;
    transaction->uses_scripts |= entry->command->runs_script || entry->command->changes_scripts;
    transaction->memory += sizeof(*queued) + size;
}

size_t transaction_memory(const struct session *session)
{
    return session->transaction ? session->transaction->memory : 0;
}

void transaction_break(struct session *session)
{
    if (session->transaction)
        session->transaction->broken = true;
}

static void transaction_free(struct session *session)
{
    struct transaction *transaction = session->transaction;
    if (!transaction)
        return;
    session->transaction = NULL;
    exec_reply_free(session);
    for (size_t i = 0; i < transaction->count; i++)
        free(transaction->queue[i].argv);
    free(transaction->queue);
    free(transaction);
}

void transaction_discard(struct session *session)
{
    transaction_free(session);
    watch_remove_all(session);
}

/* For MULTI and WATCH. A client that sends them inside a transaction has lost track of it, so EXEC
 * will fail, as in Valkey. */
static bool transaction_refuses_inside(struct call *call)
{
    if (!call->session->transaction)
        return false;
    reply_error(call->reply, "Command '%s' not allowed inside a transaction", call->entry->name);
    transaction_break(call->session);
    return true;
}

static void transaction_multi(struct call *call)
{
    if (transaction_refuses_inside(call))
        return;
    call->session->transaction = memory_alloc_zeroed(1, sizeof(struct transaction));
    call->session->transaction->common_flags = ~0u;
    call->session->transaction->database = call->database;
    reply_ok(call->reply);
}

static void transaction_command_discard(struct call *call)
{
    if (!call->session->transaction) {
        reply_error(call->reply, "DISCARD without MULTI");
        return;
    }
    transaction_discard(call->session);
    reply_ok(call->reply);
}

static void transaction_unwatch(struct call *call)
{
    watch_remove_all(call->session);
    reply_ok(call->reply);
}

/* Dispatch has locked the slots of the keys. */
static void transaction_watch(struct call *call)
{
    if (transaction_refuses_inside(call))
        return;
    for (int i = 1; i < call->argc; i++) {
        struct bytes name = call->argv[i];
        struct slot *slot = call->one_slot
                                ? call->slot
                                : store_slot(call->store, call->database, slot_of_key(name));
        table_cell *cell = store_find(slot, store_hash(call->store, name), name);
        bool expired = cell && entry_is_expired(table_cell_entry(cell), call->now);
        watch_add(call->session, slot, name, expired);
    }
    reply_ok(call->reply);
}

/* ---- EXEC ---- */

/* The slots of a transaction: first those of the commands' keys, then those of watched keys. */
struct exec_slots {
    struct slot **slots; /* owned */
    size_t count, capacity;
    size_t key_count; /* how many are the first kind */
};

static void transaction_add_slot(struct exec_slots *all, struct slot *slot)
{
    MEMORY_RESERVE(all->slots, all->capacity, all->count + 1);
    all->slots[all->count++] = slot;
}

static bool transaction_uses_key(const struct queued *queued, struct bytes key)
{
    struct command_keys keys;
    bool uses = queued->entry->command->flags & CMD_ALL_SLOTS;
    command_keys_find(&keys, queued->entry->command, queued->argv, queued->argc);
    for (int i = 0; i < keys.count && !uses; i++)
        uses = bytes_equal(queued->argv[keys.positions[i]], key);
    command_keys_free(&keys);
    return uses;
}

bool transaction_uses_key_later(const struct call *call, struct bytes key)
{
    for (size_t i = 0; i < call->later_count; i++)
        if (transaction_uses_key(&call->later[i], key))
            return true;
    return false;
}

bool transaction_may_write_in_later_script(const struct call *call)
{
    for (size_t i = 0; i < call->later_count; i++) {
        const struct queued *queued = &call->later[i];
        const struct command *command = queued->entry->command;
        if ((command->runs_script || command->changes_scripts) &&
            command_request_flags(command, queued->argv, queued->argc) &
                (CMD_WRITE | CMD_MAY_REPLICATE))
            return true;
    }
    return false;
}

static void transaction_add_slots(
    struct call *call, const struct queued *queued, unsigned database, struct exec_slots *all)
{
    const struct command *command = queued->entry->command;
    struct command_keys keys;
    command_keys_find_slotted(&keys, command, queued->argv, queued->argc);
    for (int i = 0; i < keys.count; i++) {
        unsigned number = slot_of_key(queued->argv[keys.positions[i]]);
        transaction_add_slot(all, store_slot(call->store, database, number));
    }
    command_keys_free(&keys);
    struct slot *other = other_database_slot(call->store, command, queued->argv, queued->argc);
    if (other && store_slot_database(call->store, other) != database)
        transaction_add_slot(all, other);
}

static void transaction_find_slots(struct call *call, struct exec_slots *all)
{
    const struct transaction *transaction = call->session->transaction;
    unsigned database = call->session->database;
    for (size_t i = 0; i < transaction->count; i++) {
        const struct queued *queued = &transaction->queue[i];
        transaction_follow_select(call->store, queued, &database);
        transaction_add_slots(call, queued, database, all);
    }
    all->key_count = all->count;
    size_t watched = watch_slots(call->session, NULL, 0);
    MEMORY_RESERVE(all->slots, all->capacity, all->count + watched);
    watch_slots(call->session, all->slots + all->count, watched);
    all->count += watched;
}

static void transaction_list_every_slot(struct call *call, struct exec_slots *all)
{
    all->count = 0;
    for (unsigned database = 0; database < store_databases(call->store); database++)
        for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
            transaction_add_slot(all, store_slot(call->store, database, slot));
}

/* Whether one of the commands has keys, may be redirected, and has none of these flags. */
static bool transaction_needs_slot(const struct transaction *transaction, unsigned without)
{
    for (size_t i = 0; i < transaction->count; i++) {
        const struct queued *queued = &transaction->queue[i];
        const struct command *command = queued->entry->command;
        int first;
        if (command->keys && !command->is_local && !(command->flags & without) &&
            command_keys_list_slotted(command, queued->argv, queued->argc, &first, 1) > 0)
            return true;
    }
    return false;
}

/* Commands that were queued while a script held their slot have not been checked before. */
static bool transaction_is_served(struct call *call, struct slot *first, size_t key_count)
{
    const struct transaction *transaction = call->session->transaction;
    if (!dispatch_is_cluster() || !first || !transaction_needs_slot(transaction, 0))
        return true;
    call->retry = redirect_is_outdated(call->session, first);
    if (call->retry)
        return false;
    /* A replica serves messages without READONLY, unless the transaction does anything else. */
    unsigned flags = transaction->flags & (transaction->common_flags | ~(unsigned)CMD_PUBSUB);
    if (flags & CMD_ASKING && transaction_needs_slot(transaction, CMD_ASKING))
        flags &= ~(unsigned)CMD_ASKING;
    struct redirect redirect = { .slot = first, .flags = flags, .key_count = key_count };
    unsigned database = call->session->database;
    for (size_t i = 0; redirect_counts_missing(first) && i < transaction->count; i++) {
        const struct queued *queued = &transaction->queue[i];
        transaction_follow_select(call->store, queued, &database);
        redirect_add_keys(&redirect, call->store, database, call->now, queued->entry->command,
            queued->argv, queued->argc);
    }
    return redirect_is_served(call->session, call->reply, &redirect);
}

bool transaction_is_here(struct call *call)
{
    struct exec_slots all = {};
    if (!dispatch_is_cluster() || !call->session->transaction)
        return true;
    transaction_find_slots(call, &all);
    bool here = true;
    if (all.key_count > 0) {
        unsigned number = store_slot_number(call->store, all.slots[0]);
        struct slot *busy = store_lock_number_unless_long(call->store, number);
        if (busy) {
            call_wait_for(call, &busy->lock);
        } else {
            here = transaction_is_served(call, all.slots[0], all.key_count);
            store_unlock_number(call->store, number);
        }
    }
    free(all.slots);
    return here;
}

/* now_ms: the time that its keys expire by. Dispatch has checked all queued commands together
 * (admission_flags), so every one of them runs. */
static void transaction_run_command(struct session *session, const struct acl_rights *rights,
    size_t number, int64_t now_ms, bool may_park)
{
    const struct transaction *transaction = session->transaction;
    const struct queued *queued = &transaction->queue[number];
    struct executor *executor = session->executor;
    struct call call = { .executor = executor,
        .session = session,
        .entry = queued->entry,
        .argv = queued->argv,
        .argc = queued->argc,
        .reply = &session->reply,
        .store = executor->store,
        .now = now_ms,
        .database = session->database,
        .in_exec = true,
        .may_park = may_park && queued->entry->command->flags & CMD_PARKS,
        .later = queued + 1,
        .later_count = transaction->count - number - 1 };
    int first;
    if (queued->entry->command->keys && command_keys_list_slotted(queued->entry->command,
                                            queued->argv, queued->argc, &first, 1) > 0) {
        struct bytes key = queued->argv[first];
        call.first_key = first;
        call.slot = store_slot(call.store, call.database, slot_of_key(key));
        call.hash = store_hash(call.store, key);
        call.one_slot = dispatch_is_cluster();
    }
    if (acl_allows_queued(session, rights, queued->entry, queued->argv, queued->argc))
        dispatch_call(&call);
}

/* Runs a command that had to wait for the reply of another one. */
static void transaction_run_postponed(struct session *session, size_t number)
{
    struct executor *executor = session->executor;
    executor->run.client = session;
    executor->run.client_unsent = SIZE_MAX; /* the reply of EXEC has begun */
    struct acl_rights rights = acl_rights_of(session);
    transaction_run_command(session, &rights, number, executor->now, true);
    executor->run.client = NULL;
}

static bool transaction_has_writing_script(const struct transaction *transaction)
{
    return transaction->uses_scripts && transaction->flags & (CMD_WRITE | CMD_MAY_REPLICATE);
}

/* Takes the permissions that the session has now. Only a transaction with scripts is suspended. */
static void transaction_take_rights(struct session *session, struct acl_rights *rights)
{
    acl_rights_free(rights);
    *rights = acl_rights_of(session);
    if (session->transaction->uses_scripts)
        acl_rights_keep(rights);
}

/* The session's user, before or after a command that may replace it; otherwise NULL. */
static const struct acl_user *transaction_find_user(
    const struct session *session, const struct queued *queued)
{
    bool may_replace = queued->entry->command->flags & (CMD_ADMIN | CMD_NO_AUTH);
    return may_replace && session->account ? acl_session_user(session) : NULL;
}

/* Returns the first index at which a command that reads data may be postponed: that of the last
 * command that changes what it would read, or that of a MIGRATE, whose deletions it has to see. */
static size_t transaction_find_last_change(const struct transaction *transaction)
{
    size_t last = 0;
    for (size_t i = 0; transaction->flags & CMD_PARKS && i < transaction->count; i++) {
        const struct command *command = transaction->queue[i].entry->command;
        if (command->flags & CMD_MOVES_KEYS)
            return i;
        if (command->flags & CMD_WRITE || command->runs_script ||
            command->database_use == DATABASE_SELECTED)
            last = i;
    }
    return last;
}

/* If an ACL rule has denied a SELECT, the commands after it would use another database than the one
 * whose slots are locked. A client's SELECT of a database that doesn't exist changes nothing, as in
 * Redis; but a primary or a file has that database, and its writes don't belong in another. */
static void transaction_run_commands(struct call *exec, struct acl_rights *rights, bool may_park)
{
    struct session *session = exec->session;
    const struct transaction *transaction = session->transaction;
    unsigned database = session->database;
    bool select_failed = false;
    size_t last_change = transaction_find_last_change(transaction);
    for (size_t i = 0; i < transaction->count; i++) {
        const struct queued *queued = &transaction->queue[i];
        unsigned flags = queued->entry->command->flags;
        uint32_t errors = exec->reply->errors;
        const struct acl_user *user = transaction_find_user(session, queued);
        if (select_failed)
            reply_error(exec->reply, "not executed, because a SELECT in this transaction failed");
        else if ((i >= last_change || !(flags & CMD_READONLY)) &&
                 exec_reply_must_postpone(session, flags))
            exec_reply_postpone(session, i, transaction_run_postponed);
        else
            transaction_run_command(session, rights, i, exec->now, may_park);
        /* The channel may have been revoked while a script of this transaction was running. */
        if (transaction->uses_scripts && flags & CMD_PUBSUB &&
            session->flags & SESSION_SUBSCRIBED && acl_session_must_close(session))
            exec->executor->close(session);
        /* Its own ACL SETUSER or AUTH takes effect at once. */
        if (transaction_find_user(session, queued) != user)
            transaction_take_rights(session, rights);
        if (queued->entry->command->database_use == DATABASE_SELECTED && !select_failed)
            select_failed =
                transaction_follow_select(exec->store, queued, &database) != session->database ||
                (exec->reply->errors != errors && !call_from_client(exec));
    }
}

static void transaction_run_all(struct call *exec)
{
    struct executor *executor = exec->executor;
    struct session *session = exec->session;
    struct transaction *transaction = session->transaction;
    struct acl_rights rights = {};
    bool may_park = transaction->flags & CMD_PARKS && executor->post;
    session->last_command = exec->entry->id + 1; /* for a CLIENT INFO in the transaction */
    if (may_park)
        exec_reply_begin(session);
    reply_array(exec->reply, transaction->count);
    executor->run.client_unsent = SIZE_MAX; /* the reply has begun */
    executor->run.in_transaction = true;
    executor->run.conditions = condition_all();
    executor->run.must_finish = transaction_has_writing_script(transaction);
    executor->run.scripts_since_us = 0;
    transaction_take_rights(session, &rights);
    transaction->rights = &rights;
    transaction_run_commands(exec, &rights, may_park);
    transaction->rights = NULL;
    acl_rights_free(&rights);
    executor->run.in_transaction = false;
    if (may_park)
        exec_reply_end(session);
    exec->errors = exec->reply->errors; /* they have been counted for the queued commands */
    call_flush_effects(executor, session);
}

/* Whether a command of the transaction would change a key that is being migrated. */
static bool transaction_must_retry(const struct call *exec)
{
    if (!migrating_keys_any())
        return false;
    const struct transaction *transaction = exec->session->transaction;
    unsigned database = exec->session->database;
    for (size_t i = 0; i < transaction->count; i++) {
        const struct queued *queued = &transaction->queue[i];
        const struct command *command = queued->entry->command;
        struct call call = { .executor = exec->executor,
            .session = exec->session,
            .entry = queued->entry,
            .argv = queued->argv,
            .argc = queued->argc,
            .store = exec->store,
            .database = transaction_follow_select(exec->store, queued, &database) };
        if (migrating_keys_block(&call) ||
            (command->database_use == DATABASE_SWAPPED && call_from_client(exec) &&
                migrating_keys_await_end_of_all()))
            return true;
        struct slot *other = other_database_slot(exec->store, command, queued->argv, queued->argc);
        if (other) {
            call.database = store_slot_database(exec->store, other);
            if (migrating_keys_block(&call))
                return true;
        }
    }
    return false;
}

/* All slots of the transaction are locked. */
static void transaction_exec_locked(struct call *call, struct slot *first, size_t keys)
{
    struct session *session = call->session;
    if (!transaction_is_served(call, first, keys))
        return;
    if (session->transaction->broken) {
        reply_error(call->reply, "EXECABORT Transaction discarded because of previous errors.");
    } else if (watch_is_broken(session) || watch_has_expired(call->store, session, call->now)) {
        reply_null_array(call->reply);
    } else if (transaction_must_retry(call)) {
        call->retry = true;
    } else if (session->transaction->uses_scripts && slot_locks_must_wait(call)) {
        return;
    } else {
        /* First, because an UNWATCH among the commands would try to lock the slots. */
        watch_remove_all_locked(session);
        transaction_run_all(call);
    }
}

static void transaction_lock_and_exec(
    struct call *call, struct exec_slots *all, struct slot *first, bool every)
{
    struct executor *executor = call->executor;
    size_t locked = all->count;
    if (!call_lock_slots(call, all->slots, &locked))
        return;
    executor->run.holds_all_slots = every;
    executor->run.held = all->slots;
    executor->run.held_count = locked;
    transaction_exec_locked(call, first, all->key_count);
    executor->run.held_count = 0;
    executor->run.holds_all_slots = executor->run.holds_database = false;
    if (!call->retry)
        watch_remove_all_locked(call->session);
    slot_locks_finish(executor, all->slots, locked);
    store_unlock_many(all->slots, locked);
    if (executor->run.extra_count > 0)
        slot_locks_release_extra(executor);
}

/* A function may have been replaced by one that writes since its FCALL was queued. Then EXEC has
 * been admitted with the wrong flags, and is tried again at once. No library can change while the
 * caller has the lock for undeclared slots. */
static bool transaction_must_be_admitted_again(struct call *call)
{
    struct transaction *transaction = call->session->transaction;
    unsigned before = transaction->flags;
    for (size_t i = 0; i < transaction->count; i++) {
        const struct queued *queued = &transaction->queue[i];
        if (queued->entry->command->writes)
            transaction->flags |=
                command_request_flags(queued->entry->command, queued->argv, queued->argc);
    }
    if (transaction->flags == before || !call_from_client(call))
        return false;
    call_wait_for(
        call, &call->executor->scripts_full); /* normally free, so the retry is immediate */
    return true;
}

static void transaction_exec(struct call *call)
{
    struct session *session = call->session;
    struct transaction *transaction = session->transaction;
    if (!transaction) {
        reply_error(call->reply, "EXEC without MULTI");
        return;
    }
    struct exec_slots all = {};
    transaction_find_slots(call, &all);
    bool crossing = false;
    /* A primary sends the writes of a script as a transaction, and a script may use several
     * slots. */
    bool needs_one_slot = dispatch_is_cluster() && call_from_client(call);
    for (size_t i = 1; needs_one_slot && i < all.key_count; i++)
        crossing = crossing || (all.slots[i] != all.slots[0] &&
                                   store_slot_number(call->store, all.slots[i]) !=
                                       store_slot_number(call->store, all.slots[0]));
    struct slot *first = all.key_count > 0 ? all.slots[0] : NULL;
    if (crossing) {
        reply_error(call->reply, "CROSSSLOT Keys in request don't hash to the same slot");
    } else if (transaction->flags & CMD_ALL_SLOTS && transaction_has_writing_script(transaction) &&
               call_from_client(call) && migrating_keys_await_end_of_all()) {
        /* migrating_keys_block would refuse it, too, but only after all slots have been locked. */
        call->retry = true;
    } else {
        bool every = transaction->flags & CMD_ALL_SLOTS, uses_scripts = transaction->uses_scripts;
        if (every)
            transaction_list_every_slot(call, &all);
        if (!uses_scripts || slot_locks_begin_undeclared(call)) {
            if (!uses_scripts || !transaction_must_be_admitted_again(call))
                transaction_lock_and_exec(call, &all, first, every);
            if (uses_scripts)
                slot_locks_end_undeclared(call->executor);
        } else {
            session_reserve(session, all.slots, all.count);
        }
    }
    free(all.slots);
    if (!call->retry && !session->exec_reply)
        transaction_discard(session);
}

const struct command transaction_commands[] = {
    { "multi", transaction_multi, 1,
        CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_ALLOW_BUSY | CMD_REPLICATED |
            CMD_IN_MULTI,
        .group = "transactions", .since = "1.2.0", .complexity = "O(1)",
        .summary = "Starts a transaction: the following commands are queued" },
    { "exec", transaction_exec, 1,
        CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_SKIP_SLOWLOG | CMD_REPLICATED | CMD_IN_MULTI |
            CMD_EXEC,
        .group = "transactions", .since = "1.2.0",
        .complexity = "Depends on the commands of the transaction",
        .summary = "Runs all queued commands of a transaction" },
    { "discard", transaction_command_discard, 1,
        CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_ALLOW_BUSY | CMD_REPLICATED |
            CMD_IN_MULTI,
        .group = "transactions", .since = "2.0.0", .complexity = "O(N), N queued commands",
        .summary = "Drops the queued commands and ends the transaction" },
    { "watch", transaction_watch, -2,
        CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_ALLOW_BUSY | CMD_IN_MULTI,
        .keys = KEYS(ALL_KEYS(KEY_RO)), .group = "transactions", .since = "2.2.0",
        .complexity = "O(1) for each key",
        .summary = "Makes the next EXEC fail if one of these keys changes before it",
        .args = ARGS(ARG_MANY("key", ARG_KEY)) },
    { "unwatch", transaction_unwatch, 1,
        CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_ALLOW_BUSY, .group = "transactions",
        .since = "2.2.0", .complexity = "O(1)", .summary = "Stops watching all keys" },
    {}
};
