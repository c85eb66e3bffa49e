/* FLUSHALL, FLUSHDB and CLUSTER FLUSHSLOT. The locks of all slots are held for a moment: the slots'
 * tables are taken out, which is quick, and the command is journaled. So every write falls on the
 * same side of the flush in the journal as in the data set. The tables are freed later. */
#include "server/command/flush.h"

#include "server/config/config.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/slot_locks.h"
#include "server/dispatch/watch.h"
#include "server/journal/journal.h"
#include "server/migration/slot_job.h"
#include "server/persistence/persistence.h"
#include "server/persistence/rdb_save.h"
#include "server/pubsub/notify.h"
#include "server/pubsub/tracking.h"
#include "server/request/command_rows.h"
#include "server/request/condition.h"
#include "server/store/lazy.h"
#include "server/sys/memory_usage.h"
#include "server/sys/thread_pool.h"

#include "common/memory.h"
#include <stdlib.h>

/* The slots that are emptied, and the tables that were in them. */
struct flush {
    struct slot **slots; /* locked; `slot_count` of them */
    size_t slot_count, slot_capacity;
    struct table *tables; /* taken out */
    size_t table_count;
    uint64_t keys; /* in the tables */
    bool is_lazy;  /* no client waits for it, and INFO counts the keys until they are freed */
    bool saves;    /* FLUSHALL: an RDB file without keys follows */
    struct async_reply *async_reply; /* of the client that waits for the memory; NULL: none */
};

static void flush_free(struct flush *flush)
{
    free(flush->slots);
    free(flush->tables);
    free(flush);
}

static void flush_add_database(struct call *call, unsigned database, struct flush *flush)
{
    MEMORY_RESERVE(flush->slots, flush->slot_capacity, flush->slot_count + SLOT_COUNT);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        flush->slots[flush->slot_count++] = store_slot(call->store, database, slot);
}

/* FLUSHALL empties the databases that are used, and always the client's own database: replicas may
 * have keys there that this node does not have. */
static void flush_choose_databases(struct call *call, bool all, struct flush *flush)
{
    for (unsigned database = 0; database < store_databases(call->store); database++)
        if (database == call->database || (all && store_database_is_used(call->store, database)))
            flush_add_database(call, database, flush);
}

static void flush_stop_migrations(const struct call *call, const struct flush *flush)
{
    struct slot_set slots = {};
    if (flush->slot_count >= SLOT_COUNT)
        slot_set_add_range(&slots, 0, SLOT_COUNT - 1);
    else
        slot_set_add(&slots, store_slot_number(call->store, flush->slots[0]));
    slot_job_stop_all(&slots, "Data was flushed");
}

/* All slots of the flush must be locked. */
static void flush_take_tables(struct call *call, struct flush *flush)
{
    flush_stop_migrations(call, flush);
    flush->tables = memory_alloc(flush->slot_count * sizeof(*flush->tables));
    for (size_t i = 0; i < flush->slot_count; i++) {
        struct slot *slot = flush->slots[i];
        if (!slot->table.buckets)
            continue;
        if (slot->watches)
            watch_touch_slot(slot);
        block_signal_slot(call->executor, slot);
        struct table table = store_take_table(call->store, slot);
        flush->keys += table.used;
        if (table.buckets) /* unless a snapshot that still needs the keys has taken the table */
            flush->tables[flush->table_count++] = table;
    }
}

/* Empties the databases that flush_lock has locked, journals the command, and unlocks them. */
static void flush_empty_databases(struct call *call, bool all, struct flush *flush)
{
    struct journal *journal = call->executor->journal;
    flush_take_tables(call, flush);
    if (call_from_client(call) && !(condition_all() & CONDITION_REPLICA) &&
        journal_is_active(journal))
        call->session->write_offset = journal_append(journal, (int)call->database, call->argv, 1);
    if (all)
        store_unlock_unused(call->store);
    for (size_t i = 0; i < flush->slot_count; i += SLOT_COUNT)
        store_note_flushed(call->store, store_slot_database(call->store, flush->slots[i]));
    slot_locks_finish(call->executor, flush->slots, flush->slot_count);
    store_unlock_many(flush->slots, flush->slot_count);
}

/* ---- The reply ----
 *
 * If save points are set, FLUSHALL also writes an RDB file, since the old one would bring the keys
 * back at the next start. The client waits for that if it can. */

static void flush_end_save(void *async_reply, const struct error *ignored)
{
    async_reply_send_result(async_reply, NULL);
}

static void flush_save_and_reply(struct async_reply *async_reply)
{
    if (!rdb_save_after_flush(flush_end_save, async_reply))
        async_reply_send_result(async_reply, NULL);
}

/* A client with tracking enabled gets its reply at once, so that it precedes the invalidation, as
 * in Redis. */
static bool flush_may_wait(const struct call *call)
{
    return async_reply_is_possible(call) && !(call->session->flags & SESSION_TRACKING);
}

static void flush_reply(struct call *call, bool saves)
{
    if (saves && flush_may_wait(call)) {
        flush_save_and_reply(async_reply_block(call));
        return;
    }
    if (saves)
        rdb_save_after_flush(NULL, NULL);
    reply_ok(call->reply);
}

/* ---- Freeing ---- */

static void flush_free_tables(struct flush *flush)
{
    for (size_t i = 0; i < flush->table_count; i++)
        table_free(&flush->tables[i]);
}

/* Runs in a background thread. */
static void flush_free_in_background(void *arg)
{
    struct flush *flush = arg;
    flush_free_tables(flush);
    memory_usage_note();
    if (flush->is_lazy)
        lazy_add_freed(flush->keys);
    if (flush->async_reply && flush->saves)
        flush_save_and_reply(flush->async_reply);
    else if (flush->async_reply)
        async_reply_send_result(flush->async_reply, NULL);
    flush_free(flush);
}

/* Frees the tables and replies. With SYNC, the client gets its reply when the memory is free; other
 * clients do not wait. */
static void flush_finish(struct call *call, struct flush *flush, bool lazily)
{
    enum { QUICK = 10000 }; /* allocations that are freed at once, in about a millisecond */
    size_t effort = 0;
    for (size_t i = 0; i < flush->table_count && effort <= QUICK; i++)
        effort += lazy_effort(&flush->tables[i], QUICK);
    if (effort <= QUICK) {
        bool saves = flush->saves;
        flush_free_tables(flush);
        flush_free(flush);
        flush_reply(call, saves);
        return;
    }
    if (!lazily && flush_may_wait(call))
        flush->async_reply = async_reply_block(call);
    else
        flush_reply(call, flush->saves);
    flush->is_lazy = lazily;
    if (lazily)
        lazy_add_pending(flush->keys);
    memory_usage_note(); /* the keys may have been allocated in this turn */
    thread_pool_run(0, flush_free_in_background, flush);
}

static bool flush_has_database(struct call *call, const struct flush *flush, unsigned database)
{
    for (size_t i = 0; i < flush->slot_count; i += SLOT_COUNT)
        if (store_slot_database(call->store, flush->slots[i]) == database)
            return true;
    return false;
}

static bool flush_lacks_database(struct call *call, const struct flush *flush)
{
    for (unsigned database = 0; database < store_databases(call->store); database++)
        if (store_database_is_used(call->store, database) &&
            !flush_has_database(call, flush, database))
            return true;
    return false;
}

/* Locks the chosen databases, and for FLUSHALL keeps all others unused. It starts again if one of
 * those has been used meanwhile. False: as for call_lock_slots. */
static bool flush_lock(struct call *call, bool all, struct flush *flush)
{
    while (call_lock_slots(call, flush->slots, &flush->slot_count)) {
        if (!all)
            return true;
        store_lock_unused(call->store);
        if (!flush_lacks_database(call, flush))
            return true;
        store_unlock_unused(call->store);
        store_unlock_many(flush->slots, flush->slot_count);
        flush->slot_count = 0;
        flush_choose_databases(call, all, flush);
    }
    return false;
}

/* at: the position of the optional last argument. */
static bool flush_parse_mode(struct call *call, int at, bool *lazily)
{
    *lazily = config_is(CONFIG_LAZYFREE_LAZY_USER_FLUSH);
    if (call->argc == at)
        return true;
    *lazily = bytes_is(call->argv[at], "ASYNC");
    if (call->argc == at + 1 && (*lazily || bytes_is(call->argv[at], "SYNC")))
        return true;
    call_error_syntax(call);
    return false;
}

static void flush_run(struct call *call, bool all)
{
    bool lazily;
    if (!flush_parse_mode(call, 1, &lazily))
        return;
    struct flush *flush = memory_alloc_zeroed(1, sizeof(*flush));
    flush->saves = all && !(condition_all() & CONDITION_LOADING);
    flush_choose_databases(call, all, flush);
    if (call->executor->run.holds_all_slots) {
        flush_take_tables(call, flush); /* journaled with the rest of the transaction */
    } else if (!flush_lock(call, all, flush)) {
        flush_free(flush);
        return;
    } else {
        flush_empty_databases(call, all, flush);
        call_no_effect(call);
    }
    if (call_from_client(call) && (all || store_databases(call->store) == 1))
        persistence_note_flush();
    call_count_changes(call, flush->keys);
    tracking_flush(call->executor);
    call_changed(call);
    flush_finish(call, flush, lazily);
}

static void flush_flushall(struct call *call)
{
    flush_run(call, true);
}

static void flush_flushdb(struct call *call)
{
    flush_run(call, false);
}

/* ---- One slot ----
 *
 * The journal gets DEL commands, which every replica and every reader of the append-only file
 * understands. */

enum { DELETED_AT_ONCE = 128 };

struct flush_deletion {
    struct call *call;
    struct bytes argv[1 + DELETED_AT_ONCE];
    int argc;
};

static void flush_journal_deletion(struct flush_deletion *deletion)
{
    struct call *call = deletion->call;
    if (deletion->argc > 1)
        call_effect(call, deletion->argv, deletion->argc);
    if (!call->executor->run.in_transaction)
        call_flush_effects(call->executor, call->session);
    deletion->argc = 1;
}

static void flush_announce_key(void *arg, table_cell *cell)
{
    struct flush_deletion *deletion = arg;
    struct call *call = deletion->call;
    struct bytes name = entry_key(table_cell_entry(cell));
    call_changed(call);
    call_count_changes(call, 1);
    tracking_touch(call->executor, call->session->id, name);
    if (atomic_load_explicit(&notify_classes, memory_order_relaxed) & NOTIFY_GENERIC)
        notify_send(call, name, NOTIFY_GENERIC, "del");
    deletion->argv[deletion->argc++] = name;
    if (deletion->argc > DELETED_AT_ONCE)
        flush_journal_deletion(deletion);
}

/* Effects and events belong to the call's database, so it is switched to each slot's database. */
static void flush_announce_keys(struct call *call, const struct flush *flush)
{
    unsigned selected = call->database;
    struct flush_deletion deletion = { call, { BYTES("DEL") }, 1 };
    for (size_t i = 0; i < flush->slot_count; i++) {
        call->database = store_slot_database(call->store, flush->slots[i]);
        store_visit(flush->slots[i], flush_announce_key, &deletion);
        flush_journal_deletion(&deletion);
    }
    call->database = selected;
}

/* Empties the slot in all databases. It need not be this node's: the command is meant for keys that
 * are left over. A primary may also send it to a replica outside its cluster. */
void flush_flushslot(struct call *call)
{
    unsigned number;
    bool lazily;
    if (call_from_client(call) && !call_check_cluster(call))
        return;
    if (call->argc > 4) {
        call_error_subcommand(call);
        return;
    }
    if (!slot_parse(call->argv[2], &number)) {
        reply_error(call->reply, "Invalid or out of range slot");
        return;
    }
    if (!flush_parse_mode(call, 3, &lazily))
        return;
    struct error error;
    if (call_from_client(call) && !slot_job_check_decided(number, &error)) {
        reply_error(call->reply, "%s", error.text);
        return;
    }
    struct flush *flush = memory_alloc_zeroed(1, sizeof(*flush));
    flush->slot_count = store_databases(call->store);
    flush->slots = memory_alloc(flush->slot_count * sizeof(*flush->slots));
    for (unsigned database = 0; database < flush->slot_count; database++)
        flush->slots[database] = store_slot(call->store, database, number);
    bool locks = !call->executor->run.holds_all_slots;
    if (locks && !call_lock_slots(call, flush->slots, &flush->slot_count)) {
        flush_free(flush);
        return;
    }
    flush_announce_keys(call, flush);
    flush_take_tables(call, flush);
    if (locks) {
        slot_locks_finish(call->executor, flush->slots, flush->slot_count);
        store_unlock_many(flush->slots, flush->slot_count);
    }
    flush_finish(call, flush, lazily);
}

/* ---- The table ---- */

static const struct command_arg mode_args[] = { { "async", ARG_PURE_TOKEN, 0, "ASYNC", 0, "4.0.0",
                                                    NULL },
    { "sync", ARG_PURE_TOKEN, 0, "SYNC", 0, "6.2.0", NULL }, {} };

#define FLUSH_ROW(name, run, use, complexity_text, summary_text)                                   \
    { name, run, -1, CMD_WRITE | CMD_ALL_SLOTS, .categories = "@keyspace @dangerous",              \
        .group = "server", .since = "1.0.0", .complexity = complexity_text,                        \
        .summary = summary_text, .database_use = use,                                              \
        .tips = TIPS("request_policy:all_shards", "response_policy:all_succeeded"),                \
        .history = HISTORY({ "4.0.0", "New option `ASYNC`" }, { "6.2.0", "New option `SYNC`" }),   \
        .args = ARGS({ "async", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, NULL, mode_args }) }

const struct command flush_commands[] = {
    FLUSH_ROW("flushall", flush_flushall, DATABASE_ALL,
        "O(N), N keys in all databases; other clients wait for O(slots) only",
        "Deletes the keys of all databases"),
    FLUSH_ROW("flushdb", flush_flushdb, DATABASE_CURRENT,
        "O(N), N keys in the database; other clients wait for O(slots) only",
        "Deletes the keys of the current database"),
    {}
};
