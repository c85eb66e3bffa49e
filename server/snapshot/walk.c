/* Each value of the snapshot comes from one of two sources: the walk finds it, or a command that
 * changes it first hands over the old value, because the walk has not been there yet. The mark in
 * an entry (its generation), set under the slot's lock, decides which.
 *
 * Old values wait on a lock-free stack, as they are pushed while a slot lock is held. The walk
 * empties the stack after each piece of a slot. */
#include "server/snapshot/walk.h"

#include "common/memory.h"
#include "server/config/config.h"
#include "server/snapshot/rdb_value.h"
#include "server/store/lazy.h"
#include "server/store/turn.h"
#include "server/sys/key_delay.h"
#include "server/sys/memory_usage.h"
#include <stdlib.h>

enum {
    PIECE = 64,                  /* entries copied or marked each time a slot's lock is taken */
    PIECE_BYTES = 1024 * 1024,   /* a piece ends early once its entries hold this much */
    BATCH_KEEP_MAX = 256 * 1024, /* bytes */
    ALIGNMENT = 8,
};

/* An old value, or a whole table that FLUSHALL has taken out of its slot. */
struct walk_preserved {
    struct walk_preserved *next;
    unsigned database;
    struct entry *entry; /* NULL: `table` is used */
    struct table table;
    uint64_t bytes;
};

struct walk_database {
    int64_t keys, expires; /* at the beginning of the snapshot */
    bool introduced;       /* its sizes have been written */
    bool used; /* had keys in this or an earlier snapshot: its slots may have old marks */
};

/* --- Called by commands that write, under a slot's lock. --- */

/* Old values don't count toward maxmemory. Otherwise evicting a key would free nothing, and all
 * keys that the walk has not reached would be evicted. */
static void walk_push_preserved(struct walk *walk, struct walk_preserved *preserved)
{
    memory_usage_exempt_old(preserved->bytes);
    atomic_fetch_add_explicit(&walk->copied, preserved->bytes, memory_order_relaxed);
    preserved->next = atomic_load_explicit(&walk->preserved, memory_order_relaxed);
    while (!atomic_compare_exchange_weak_explicit(
        &walk->preserved, &preserved->next, preserved, memory_order_release, memory_order_relaxed))
        ;
}

static void walk_preserve_entry(
    void *arg, unsigned database, unsigned slot, const struct entry *entry)
{
    struct walk *walk = arg;
    if (!atomic_load_explicit(&walk->wanted, memory_order_relaxed))
        return;
    struct walk_preserved *preserved = memory_alloc(sizeof(*preserved));
    *preserved = (struct walk_preserved){ .database = database,
        .entry = entry_copy(entry, entry_key(entry), entry_expiry(entry)) };
    preserved->bytes = memory_usage_of_allocation(sizeof(*preserved)) +
                       memory_usage_of_allocation(entry_memory(preserved->entry));
    walk_push_preserved(walk, preserved);
}

static void walk_preserve_table(void *arg, unsigned database, unsigned slot, struct table table)
{
    struct walk *walk = arg;
    if (!atomic_load_explicit(&walk->wanted, memory_order_relaxed)) {
        lazy_free_table(table);
        return;
    }
    struct walk_preserved *preserved = memory_alloc(sizeof(*preserved));
    *preserved = (struct walk_preserved){ .database = database, .table = table };
    preserved->bytes = sizeof(*preserved) + table_memory(&table);
    walk_push_preserved(walk, preserved);
}

/* --- Creating and freeing. --- */

void walk_init(struct walk *walk, struct store *store)
{
    memset(walk, 0, sizeof(*walk));
    walk->store = store;
    walk->hooks = (struct store_snapshot){ walk_preserve_entry, walk_preserve_table, walk };
    walk->databases = memory_alloc_zeroed(store_databases(store), sizeof(struct walk_database));
}

void walk_free(struct walk *walk)
{
    free(walk->databases);
    buffer_free(&walk->batch);
}

void walk_begin(struct walk *walk)
{
    uint64_t total = 0;
    for (unsigned d = 0; d < store_databases(walk->store); d++) {
        struct walk_database *database = &walk->databases[d];
        database->keys = store_key_count(walk->store, d);
        database->expires = store_expires_count(walk->store, d);
        database->introduced = false;
        database->used = database->used || database->keys > 0;
        total += (uint64_t)database->keys;
    }
    atomic_store(&walk->keys_total, total);
    atomic_store(&walk->keys_done, 0);
    atomic_store(&walk->copied, 0);
    atomic_store(&walk->wanted, true);
    walk->written_database = -1;
    walk->swaps = store_swap_count(walk->store);
    store_snapshot_begin(walk->store, &walk->hooks);
    walk->generation = store_generation(walk->store);
}

void walk_stop_writing(struct walk *walk)
{
    atomic_store(&walk->wanted, false);
}

void walk_stop(struct walk *walk)
{
    atomic_store(&walk->stop, true);
    walk_stop_writing(walk);
}

static bool walk_is_writing(struct walk *walk)
{
    return atomic_load_explicit(&walk->wanted, memory_order_relaxed);
}

/* --- Writing, without any lock. --- */

static void walk_begin_database(struct walk *walk, struct rdb_writer *writer, unsigned number)
{
    struct walk_database *database = &walk->databases[number];
    walk->written_database = number;
    rdb_write_database(writer, number);
    if (!database->introduced)
        rdb_write_sizes(writer, (uint64_t)database->keys, (uint64_t)database->expires);
    database->introduced = true;
}

static void walk_write_entry(
    struct walk *walk, struct rdb_writer *writer, unsigned database, const struct entry *entry)
{
    if (walk->written_database != database)
        walk_begin_database(walk, writer, database);
    rdb_value_write_record(writer, entry);
    key_delay(CONFIG_RDB_KEY_SAVE_DELAY, &walk->cancelled);
    atomic_fetch_add_explicit(&walk->keys_done, 1, memory_order_relaxed);
}

struct walk_table_scan {
    struct walk *walk;
    struct rdb_writer *writer;
    unsigned database;
};

static void walk_write_table_cell(void *arg, table_cell *cell)
{
    struct walk_table_scan *visit = arg;
    struct entry *entry = table_cell_entry(cell);
    if (entry->generation == visit->walk->generation)
        return;
    entry->generation = visit->walk->generation;
    if (walk_is_writing(visit->walk))
        walk_write_entry(visit->walk, visit->writer, visit->database, entry);
}

static void walk_write_preserved(
    struct walk *walk, struct rdb_writer *writer, struct walk_preserved *preserved)
{
    if (preserved->entry) {
        if (walk_is_writing(walk))
            walk_write_entry(walk, writer, preserved->database, preserved->entry);
        entry_free(preserved->entry);
        return;
    }
    struct walk_table_scan visit = { walk, writer, preserved->database };
    if (preserved->table.used > 0 && walk_is_writing(walk))
        table_visit(&preserved->table, walk_write_table_cell, &visit);
    lazy_free_table(preserved->table);
}

static void walk_write_all_preserved(struct walk *walk, struct rdb_writer *writer)
{
    if (!atomic_load_explicit(&walk->preserved, memory_order_relaxed))
        return;
    struct walk_preserved *preserved =
        atomic_exchange_explicit(&walk->preserved, NULL, memory_order_acquire);
    while (preserved) {
        struct walk_preserved *next = preserved->next;
        ptrdiff_t bytes = (ptrdiff_t)preserved->bytes;
        walk_write_preserved(walk, writer, preserved);
        free(preserved);
        memory_usage_exempt(-bytes);
        preserved = next;
    }
}

/* --- Copying, under a slot's lock. --- */

struct walk_piece {
    struct walk *walk;
    size_t bytes; /* of the copied entries, with their values */
};

/* Marks an entry and copies it to the batch. The copy shares an out-of-line value, which counts
 * toward maxmemory even if a client replaces it. So a full piece takes no further entries. */
static void walk_copy_cell(void *arg, table_cell *cell)
{
    struct walk_piece *piece = arg;
    struct walk *walk = piece->walk;
    struct entry *entry = table_cell_entry(cell);
    if (entry->generation == walk->generation || piece->bytes >= PIECE_BYTES)
        return;
    entry->generation = walk->generation;
    if (!walk_is_writing(walk))
        return;
    size_t size = entry_size(entry), room = (size + ALIGNMENT - 1) & ~(size_t)(ALIGNMENT - 1);
    buffer_reserve(&walk->batch, room);
    struct entry *copy = (struct entry *)(walk->batch.data + walk->batch.len);
    memcpy(copy, entry, size);
    if (entry->flags & ENTRY_OUT_OF_LINE)
        entry_set_value(copy, type_of(entry->type)->share(entry_value(entry), entry->encoding));
    walk->batch.len += room;
    piece->bytes += entry->flags & ENTRY_OUT_OF_LINE ? entry_memory(entry) : size;
}

/* Returns the position to continue with. After a full piece that is the same one: the marks show
 * which entries have been left out. */
static uint64_t walk_copy_piece(struct walk *walk, const struct slot *slot, uint64_t position)
{
    struct walk_piece piece = { .walk = walk };
    uint64_t next = store_scan(slot, position, PIECE, walk_copy_cell, &piece);
    return piece.bytes >= PIECE_BYTES ? position : next;
}

static void walk_write_batch(struct walk *walk, struct rdb_writer *writer, unsigned database)
{
    for (size_t at = 0; at < walk->batch.len;) {
        struct entry *copy = (struct entry *)(walk->batch.data + at);
        if (walk_is_writing(walk))
            walk_write_entry(walk, writer, database, copy);
        if (copy->flags & ENTRY_OUT_OF_LINE)
            type_of(copy->type)->release(entry_value(copy), copy->encoding);
        at += (entry_size(copy) + ALIGNMENT - 1) & ~(size_t)(ALIGNMENT - 1);
    }
    walk->batch.len = 0;
    if (walk->batch.capacity > BATCH_KEEP_MAX)
        buffer_free(&walk->batch);
}

static bool walk_is_stopped(struct walk *walk)
{
    return atomic_load_explicit(&walk->stop, memory_order_relaxed);
}

/* If a SWAPDB comes between two pieces, the slot has another table: the walk begins the slot again,
 * and finds the rest of the first table in the other database. */
static void walk_slot(
    struct walk *walk, struct rdb_writer *writer, unsigned database, unsigned number)
{
    struct slot *slot = store_slot(walk->store, database, number);
    uint64_t position = 0, swaps = store_swap_count(walk->store);
    while (position != TABLE_SCAN_END && !walk_is_stopped(walk)) {
        slot_lock_acquire(&slot->lock);
        if (swaps != store_swap_count(walk->store)) {
            swaps = store_swap_count(walk->store);
            position = 0;
        }
        bool rest = slot->table.used && slot->walked != walk->generation;
        position = rest ? walk_copy_piece(walk, slot, position) : TABLE_SCAN_END;
        if (position == TABLE_SCAN_END)
            slot->walked = walk->generation;
        unsigned origin = store_snapshot_origin(walk->store, database);
        slot_lock_release(&slot->lock);
        walk_write_batch(walk, writer, origin);
        walk_write_all_preserved(walk, writer);
    }
}

/* A database that had no keys may have received those of another one, with marks of the walk. */
static void walk_note_swapped_databases(struct walk *walk)
{
    for (unsigned d = 0; d < store_databases(walk->store); d++) {
        struct slot *slot = store_slot(walk->store, d, 0);
        slot_lock_acquire(&slot->lock);
        bool swapped = store_snapshot_origin(walk->store, d) != d;
        slot_lock_release(&slot->lock);
        walk->databases[d].used = walk->databases[d].used || swapped;
    }
}

void walk_run(struct walk *walk, struct rdb_writer *writer)
{
    /* Databases that never had a key have no marks and need no memory: they are skipped. */
    uint64_t swaps;
    do {
        swaps = store_swap_count(walk->store);
        if (walk->swaps != swaps)
            walk_note_swapped_databases(walk);
        for (unsigned d = 0; d < store_databases(walk->store); d++)
            for (unsigned s = 0; walk->databases[d].used && s < SLOT_COUNT; s++)
                walk_slot(walk, writer, d, s);
    } while (swaps != store_swap_count(walk->store) && !walk_is_stopped(walk));
    /* Meanwhile a command may be pushing a table of a skipped database. */
    turn_stop_running();
    store_snapshot_end(walk->store);
    turn_resume_all();
    walk_write_all_preserved(walk, writer);
    walk_stop_writing(walk);
}
