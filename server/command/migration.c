#include "server/command/migration.h"

#include "server/command/migrate_successor.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/expire_cycle.h"
#include "server/dispatch/migrating_keys.h"
#include "server/dispatch/redirect.h"
#include "server/dispatch/slot_locks.h"
#include "server/dispatch/watch.h"
#include "server/journal/journal.h"
#include "server/pubsub/notify.h"
#include "server/pubsub/push.h"
#include "server/pubsub/tracking.h"
#include "server/replication/role.h"
#include "server/request/condition.h"
#include "server/request/pause.h"
#include "server/request/write_lease.h"
#include "server/store/lazy.h"
#include "server/store/slot_export.h"
#include "server/sys/thread_pool.h"

#include "common/memory.h"
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    PIECE_KEYS = 250, /* copying or deleting them takes less than a millisecond */
    POLL_MS = 10,     /* between retries, when something has to end first */
};

struct migration_piece {
    struct migrate_item *items;
    size_t count;
};

struct migration {
    struct executor *executor;
    struct async_reply *async_reply; /* NULL: it has not begun */
    struct migrate_target target;
    bool copy;
    bool in_exec; /* of a transaction or script: no DEL may come between its commands */
    unsigned database;
    uint64_t role;                /* role_generation when the migration began */
    unsigned database_id;         /* store_database_id then */
    unsigned lease_losses;        /* write_lease_losses then */
    const struct bytes *names;    /* of the keys after the first piece */
    size_t name_count;            /* names not yet in any piece */
    struct request_memory memory; /* of the names, once the migration has begun */
    struct migration_piece piece; /* what is being sent */
    struct slot_waiter waiter;    /* keeps later scripts from the slots that it is waiting for */
    enum migrate_result result;   /* of sending that piece */
    bool found;                   /* one of the keys existed */
    char failure[MIGRATE_FAILURE_MAX]; /* the first error; empty: none */
    int64_t offset;                    /* of the journal after the last deletion; 0: none */
};

static atomic_uint migrations; /* that have not replied yet */

bool migration_any(void)
{
    return atomic_load(&migrations) > 0;
}

static void migration_free_entries(struct migration_piece piece)
{
    for (size_t i = 0; i < piece.count; i++)
        lazy_free_entry(piece.items[i].entry);
}

void migration_free(struct migration *migration)
{
    migration_free_entries(migration->piece);
    free(migration->piece.items);
    free(migration->memory.argv);
    free(migration->memory.input);
    free(migration->target.host);
    free(migration->target.port);
    free((char *)migration->target.user.data);
    free((char *)migration->target.password.data);
    free(migration);
}

/* ---- Step 1: copying keys ---- */

static void migration_copy_key(
    struct migration *migration, struct bytes name, struct slot *slot, uint64_t hash)
{
    struct executor *executor = migration->executor;
    struct migration_piece *piece = &migration->piece;
    table_cell *cell = store_find(slot, hash, name);
    struct entry *entry = cell ? table_cell_entry(cell) : NULL;
    bool there = entry && !entry_is_expired(entry, executor->now);
    /* Removes an expired key, or GETKEYSINSLOT would list it again and the slot could not be given
     * away. */
    if (entry && !there && !migration->in_exec && !(condition_all() & CONDITION_REPLICA) &&
        !pause_is_on())
        expire_cycle_remove(executor, migration->database, slot, entry);
    counter_add(there ? &executor->counters.keyspace_hits : &executor->counters.keyspace_misses, 1);
    if (there)
        piece->items[piece->count++] = (struct migrate_item){
            .entry = entry_copy(entry, name, entry_expiry(entry)), .slot = slot, .hash = hash
        };
    else
        notify_event(executor, migration->database, name, NOTIFY_KEY_MISS, "keymiss");
}

/* Whether the key has to wait: for another MIGRATE that is sending it, or for a request that needs
 * its slot without such keys. A transaction sends all of its keys at once. */
static bool migration_must_wait(
    const struct migration *migration, const struct slot *slot, uint64_t hash, struct bytes name)
{
    return migrating_keys_include(slot, hash, name) ||
           (!migration->copy && !migration->executor->run.in_transaction &&
               migrating_keys_are_awaited(slot));
}

/* Copies those of the next `count` keys that exist, up to one that has to wait. Their slots are
 * locked. */
static void migration_copy_keys(struct migration *migration, size_t count)
{
    struct store *store = migration->executor->store;
    migration->piece.items =
        memory_resize(migration->piece.items, (count + 1) * sizeof(struct migrate_item));
    for (; count > 0; count--) {
        struct bytes name = migration->names[0];
        struct slot *slot = store_slot(store, migration->database, slot_of_key(name));
        uint64_t hash = store_hash(store, name);
        if (migration_must_wait(migration, slot, hash, name))
            return;
        migration_copy_key(migration, name, slot, hash);
        migration->names++;
        migration->name_count--;
    }
}

static void migration_mark_keys(const struct migration *migration)
{
    const struct migration_piece *piece = &migration->piece;
    for (size_t i = 0; i < piece->count && !migration->copy; i++)
        migrating_keys_begin(
            piece->items[i].slot, piece->items[i].hash, entry_key(piece->items[i].entry));
}

struct migration *migration_create(const struct call *call, int first, int count, bool copy)
{
    struct migration *migration = memory_alloc_zeroed(1, sizeof(*migration));
    migration->executor = call->executor;
    migration->database = call->database;
    migration->copy = copy;
    migration->in_exec = call->in_exec;
    /* A request with many keys has already taken a long time, so its first piece is copied
     * later. */
    migration->names = &call->argv[first];
    migration->name_count = (size_t)count;
    migration_copy_keys(migration, count <= PIECE_KEYS || call->in_exec ? (size_t)count : 0);
    migration->found = migration->piece.count > 0;
    return migration;
}

bool migration_is_needed(const struct migration *migration)
{
    return migration->found || migration->name_count > 0;
}

/* ---- Step 3: deleting keys ---- */

/* Why the keys here are no longer those that the migration began with; NULL: they are. The caller
 * is in a turn, and has locked a slot of the database. */
static const char *migration_find_change(const struct migration *migration)
{
    if (condition_all() & CONDITION_REPLICA || role_generation() != migration->role ||
        redirect_is_deposed())
        return "this node's role changed";
    if (write_lease_losses() != migration->lease_losses)
        return "this node lost contact with the cluster";
    if (store_database_id(migration->executor->store, migration->database) !=
        migration->database_id)
        return "the database was swapped";
    return NULL;
}

static bool migration_delete_key(struct migration *migration, const struct migrate_item *item)
{
    struct bytes name = entry_key(item->entry);
    table_cell *cell = store_find(item->slot, item->hash, name);
    if (!cell)
        return false;
    store_remove(migration->executor->store, item->slot, item->hash, cell);
    slot_export_effect(
        migration->executor->store, item->slot, (struct bytes[]){ BYTES("DEL"), name }, 2);
    watch_touch(item->slot, name);
    tracking_touch(migration->executor, 0, name);
    notify_event(migration->executor, migration->database, name, NOTIFY_GENERIC, "del");
    return true;
}

/* Deletes the accepted keys and journals that as one DEL. The slots are locked. */
static void migration_delete_accepted(
    struct migration *migration, const struct migration_piece *piece)
{
    struct bytes *argv = memory_alloc((piece->count + 1) * sizeof(*argv));
    size_t argc = 0;
    argv[argc++] = BYTES("DEL");
    for (size_t i = 0; i < piece->count; i++)
        if (piece->items[i].accepted && migration_delete_key(migration, &piece->items[i]))
            argv[argc++] = entry_key(piece->items[i].entry);
    struct journal *journal = migration->executor->journal;
    counter_add(&migration->executor->counters.changes, argc - 1);
    if (argc > 1 && journal_is_active(journal))
        migration->offset = journal_append(journal, (int)migration->database, argv, argc);
    free(argv);
}

/* Returns whether a request has waited for this. */
static bool migration_unmark_keys(
    const struct migration *migration, const struct migration_piece *piece)
{
    bool was_awaited = false;
    for (size_t i = 0; i < piece->count && !migration->copy; i++) {
        const struct migrate_item *item = &piece->items[i];
        was_awaited |= migrating_keys_end(item->slot, item->hash, entry_key(item->entry));
        if (i == 0 || item->slot != piece->items[i - 1].slot)
            block_signal_slot(migration->executor, item->slot);
    }
    return was_awaited;
}

/* ---- From one piece to the next ---- */

static void migration_reply(struct session *session, void *arg)
{
    struct migration *migration = arg;
    if (session) {
        if (migration->offset > 0)
            session->write_offset = migration->offset;
        if (migration->failure[0])
            reply_error(&session->reply, "%s", migration->failure);
        else if (migration->found)
            reply_ok(&session->reply);
        else
            reply_simple(&session->reply, "NOKEY");
    }
    migration_free(migration);
    atomic_fetch_sub(&migrations, 1);
}

static bool migration_has_accepted(const struct migration *migration)
{
    for (size_t i = 0; i < migration->piece.count && !migration->copy; i++)
        if (migration->piece.items[i].accepted)
            return true;
    return false;
}

/* The slots of the piece, and of the next `name_count` keys. The caller frees them. */
static struct slot **migration_find_slots(
    const struct migration *migration, struct migration_piece piece, size_t name_count)
{
    struct slot **slots = memory_alloc((piece.count + name_count + 1) * sizeof(*slots));
    for (size_t i = 0; i < piece.count; i++)
        slots[i] = piece.items[i].slot;
    for (size_t i = 0; i < name_count; i++)
        slots[piece.count + i] = store_slot(
            migration->executor->store, migration->database, slot_of_key(migration->names[i]));
    return slots;
}

/* Returns the keys of the piece whose slots no long script holds, after moving them to its end. */
static struct migration_piece migration_find_free_keys(struct migration *migration)
{
    struct migrate_item *items = migration->piece.items;
    size_t held = 0;
    for (size_t i = 0; i < migration->piece.count; i++) {
        struct migrate_item item = items[i];
        if (!slot_lock_is_long(&item.slot->lock))
            continue;
        slot_queue_reserve(&migration->waiter, &item.slot, 1);
        items[i] = items[held];
        items[held++] = item;
    }
    return (struct migration_piece){ items + held, migration->piece.count - held };
}

/* Ends the keys `sent`, which are the last ones of the piece, or copies the next `name_count` keys.
 * Their slots are locked. Returns whether a request has waited for the end of these keys. */
static bool migration_change_piece(
    struct migration *migration, struct migration_piece sent, size_t name_count)
{
    const char *change = migration_find_change(migration);
    bool deletes = migration_has_accepted(migration);
    if (deletes && !change)
        migration_delete_accepted(migration, &sent);
    bool was_awaited = migration_unmark_keys(migration, &sent);
    migration_free_entries(sent);
    migration->piece.count -= sent.count;
    if (change && (deletes || name_count > 0)) {
        snprintf(migration->failure, sizeof(migration->failure),
            "%s during the migration: the keys may be on both nodes", change);
        name_count = migration->name_count = 0;
    }
    if (name_count > 0) {
        migration_copy_keys(migration, name_count);
        migration->found = migration->found || migration->piece.count > 0;
        migration_mark_keys(migration);
    }
    return was_awaited;
}

/* Does that within a turn. False: a long script holds one of the slots. */
static bool migration_try_change_piece(
    struct migration *migration, size_t name_count, bool *was_awaited)
{
    struct migration_piece sent = migration_find_free_keys(migration);
    struct slot **slots = migration_find_slots(migration, sent, name_count);
    size_t count = sent.count + name_count;
    bool is_locked =
        (count > 0 || migration->piece.count == 0) && !store_lock_many_unless_long(slots, &count);
    if (is_locked) {
        *was_awaited = migration_change_piece(migration, sent, name_count);
        slot_locks_finish(migration->executor, slots, count);
        store_unlock_many(slots, count);
    } else if (name_count > 0) {
        slot_queue_reserve(&migration->waiter, slots, count);
    }
    free(slots);
    return is_locked;
}

static void migration_send(void *arg);
static void migration_go_on_later(void *arg);

/* Ends the piece that was sent, or copies the next one. Runs in the worker, as a posted message. A
 * key ends as soon as its own slot is free, because a script that holds the slot of another key may
 * be waiting for it. Between two pieces, requests that wait for the slots can run.
 *
 * While writes are paused, the keys stay marked and this is tried again later. The same goes for a
 * primary without a lease, which may have been replaced by a node that still has the keys. A
 * failover waits for the end of the piece instead, and the next piece waits for the failover, as it
 * does for DEBUG RELOAD. */
static void migration_go_on(void *arg)
{
    struct migration *migration = arg;
    struct executor *executor = migration->executor;
    if (migration->result == MIGRATE_BROKEN)
        migration->name_count = 0;
    size_t left = migration->name_count;
    bool ends_piece = migration->piece.count > 0, was_awaited = false;
    size_t name_count = ends_piece ? 0 : left < PIECE_KEYS ? left : PIECE_KEYS;
    turn_begin(executor->turn);
    executor_read_clock(executor);
    write_lease_check();
    bool deletes = migration_has_accepted(migration);
    bool is_paused =
        (deletes && pause_stops_begun_writes()) ||
        (name_count > 0 && (pause_is_for(PAUSE_FAILOVER) || pause_is_for(PAUSE_RELOAD))) ||
        ((deletes || name_count > 0) && condition_all() & CONDITION_NO_LEASE);
    bool has_changed =
        !is_paused && migration_try_change_piece(migration, name_count, &was_awaited);
    bool is_done = has_changed && !(ends_piece && migration->piece.count > 0);
    if (is_paused || is_done) {
        slot_queue_leave(&migration->waiter);
        migration->waiter = (struct slot_waiter){};
    }
    block_serve_rest(executor);
    turn_end(executor->turn);
    push_flush(executor);
    journal_wake(executor->journal);
    if (has_changed)
        executor_retry_all();
    if (!is_done)
        executor->post_after(executor, POLL_MS, migration_go_on, migration);
    else if (migration->piece.count > 0)
        thread_pool_run_remote(migration_send, migration);
    else if (migration->name_count == 0)
        async_reply_finish(migration->async_reply, migration_reply, migration);
    else if (!was_awaited && (ends_piece || migration->name_count < left)) /* no key exists */
        migration_go_on_later(migration);
    else /* others go first */
        executor->post_after(executor, POLL_MS, migration_go_on, migration);
}

static void migration_go_on_later(void *arg)
{
    struct migration *migration = arg;
    migration->executor->post(migration->executor, migration_go_on, migration);
}

/* A successor may have moved the keys already, and clients may have changed or deleted them at the
 * target. In the background thread. */
static bool migration_may_be_outdated(const void *arg)
{
    const struct migration *migration = arg;
    return role_generation() != migration->role || write_lease_is_broken(migration->lease_losses);
}

/* Step 2, in a background thread. */
static void migration_send(void *arg)
{
    struct migration *migration = arg;
    char failure[MIGRATE_FAILURE_MAX] = "";
    struct migration_piece piece = migration->piece;
    unsigned slot = slot_of_key(entry_key(piece.items[0].entry)); /* a cluster allows only one */
    struct node_id target = migrate_successor_find_target(slot);
    migration->result = migrate_send(&migration->target, piece.items, piece.count, failure);
    migrate_successor_send(&migration->target, &target, slot, piece.items, piece.count, failure);
    if (!migration->failure[0])
        memcpy(migration->failure, failure, sizeof(failure));
    migration_go_on_later(migration);
}

/* Names that are needed later must outlive the request. */
static void migration_keep_names(struct migration *migration, const struct call *call)
{
    size_t size;
    if (migration->name_count > 0 &&
        !call->executor->take_request(call->session, call->argv, &migration->memory))
        migration->names = migration->memory.argv =
            call_copy_args(migration->names, (int)migration->name_count, &size);
}

void migration_begin(struct migration *migration, struct call *call, struct migrate_target target)
{
    atomic_fetch_add(&migrations, 1);
    migration->role = role_generation();
    migration->database_id = store_database_id(call->store, call->database);
    migration->lease_losses = write_lease_losses();
    migration->target = target;
    migration->target.is_cancelled = migration_may_be_outdated;
    migration->target.cancel_arg = migration;
    migration->async_reply = async_reply_block(call);
    migration_mark_keys(migration);
    migration_keep_names(migration, call);
    if (migration->piece.count > 0)
        thread_pool_run_remote(migration_send, migration);
    else
        migration_go_on_later(migration);
}
