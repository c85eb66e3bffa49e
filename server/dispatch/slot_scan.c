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
    __builtin_prefetch(table_cell_entry(cell)); /* its key is hashed when the piece is complete */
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

uint64_t slot_scan_piece(const struct store *store, const struct slot *slot, uint64_t position,
    size_t enough, struct slot_scan *scan)
{
    scan->count = 0;
    if (slot->hidden)
        return TABLE_SCAN_END;
    do {
        size_t first = scan->count;
        uint64_t next = store_scan(slot, position, enough - first, slot_scan_add, scan);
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

void slot_scan_free(struct slot_scan *scan)
{
    free(scan->entries);
    *scan = (struct slot_scan){ 0 };
}
