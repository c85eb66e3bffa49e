/* table_scan takes and returns positions that are hashes, but looks at whole buckets, and at old
 * and new buckets while the table grows. So it also shows entries before the position, or after the
 * one that it returns. These belong to other pieces, and are left out here. */
#include "server/dispatch/slot_scan.h"

#include "common/memory.h"
#include <stdlib.h>

static void slot_scan_add(void *arg, table_cell *cell)
{
    struct slot_scan *scan = arg;
    MEMORY_RESERVE(scan->entries, scan->capacity, scan->count + 1);
    scan->entries[scan->count++] = table_cell_entry(cell);
    __builtin_prefetch(table_cell_entry(cell)); /* its key is read when the piece is complete */
}

/* Of the entries from `first` on, keeps those whose hash lies in [from, to). */
static void slot_scan_keep_between(
    const struct store *store, struct slot_scan *scan, size_t first, uint64_t from, uint64_t to)
{
    size_t kept = first;
    for (size_t i = first; i < scan->count; i++) {
        uint64_t position = store_hash(store, entry_key(scan->entries[i])) >> 32;
        if (position >= from && position < to)
            scan->entries[kept++] = scan->entries[i];
    }
    scan->count = kept;
}

/* Whether table_scan shows no entries of other pieces from this position on. */
static bool slot_scan_is_exact(const struct table *table, uint64_t position)
{
    return !table->old_buckets &&
           (position == 0 || table_bucket_index((position - 1) << 32, table->bucket_count) !=
                                 table_bucket_index(position << 32, table->bucket_count));
}

uint64_t slot_scan_piece(const struct store *store, const struct slot *slot, uint64_t position,
    size_t enough, struct slot_scan *scan)
{
    scan->count = 0;
    if (slot->hidden)
        return TABLE_SCAN_END;
    do {
        size_t first = scan->count;
        uint64_t next = store_scan(slot, position, enough - first, slot_scan_add, scan);
        if (!slot_scan_is_exact(&slot->table, position))
            slot_scan_keep_between(store, scan, first, position, next);
        position = next;
    } while (position < TABLE_SCAN_END && scan->count < enough);
    return position;
}

uint64_t slot_scan_halve(
    const struct store *store, uint64_t from, uint64_t to, struct slot_scan *scan)
{
    uint64_t middle = from + (to - from) / 2;
    slot_scan_keep_between(store, scan, 0, from, middle);
    return middle;
}

static void slot_scan_prefetch_entry(void *arg, table_cell *cell)
{
    __builtin_prefetch(table_cell_entry(cell));
}

unsigned slot_scan_prefetch(struct store *store, unsigned database, unsigned number)
{
    enum { SLOTS = 32, ENTRIES = 16 };
    struct slot *slots[SLOTS];
    size_t count = 0;
    while (count < SLOTS && (number = store_next_filled(store, database, number)) < SLOT_COUNT) {
        slots[count] = store_slot(store, database, number++);
        table_prefetch_bucket(&slots[count]->table, 0);
        table_prefetch_bucket(&slots[count++]->table, UINT64_MAX);
    }
    for (size_t i = 0; i < count; i++) {
        if (!slot_lock_try(&slots[i]->lock))
            continue;
        store_scan(slots[i], 0, ENTRIES, slot_scan_prefetch_entry, NULL);
        slot_lock_release(&slots[i]->lock);
    }
    return number;
}

void slot_scan_free(struct slot_scan *scan)
{
    free(scan->entries);
    *scan = (struct slot_scan){};
}
