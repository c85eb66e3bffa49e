/* Scans the keys of a slot in pieces, so that no lock is held for long. A key that exists
 * throughout the scan is found exactly once, even if the table grows or shrinks between two
 * pieces. */
#ifndef SERVER_DISPATCH_SLOT_SCAN_H
#define SERVER_DISPATCH_SLOT_SCAN_H

#include "server/store/store.h"

/* The entries of one piece. Starts as all zeroes. */
struct slot_scan {
    struct entry **entries; /* the array is owned, the entries are the store's */
    size_t count, capacity;
};

enum { SLOT_SCAN_PIECE = 256 }; /* entries to look at while a lock is held */

/* Finds the entries from a position on (0 .. TABLE_SCAN_END), bucket by bucket, until there are
 * `enough`. Returns the position to continue with, or TABLE_SCAN_END. The slot is locked, and the
 * entries are valid as long as it is. Expired ones are included, hidden ones are not. */
uint64_t slot_scan_piece(const struct store *store, const struct slot *slot, uint64_t position,
    size_t enough, struct slot_scan *scan);
/* Shortens the piece that was found from position `from` to `to`, to the first half of that range.
 * Returns its new end. `to` exceeds `from` by at least 2, and the slot is still locked. */
uint64_t slot_scan_halve(
    const struct store *store, uint64_t from, uint64_t to, struct slot_scan *scan);
/* Prefetches the first keys of the next few slots with keys, from `number` on, so that their cache
 * misses overlap. Returns the first slot after these. Needs no lock, and waits for none. */
unsigned slot_scan_prefetch(struct store *store, unsigned database, unsigned number);
void slot_scan_free(struct slot_scan *scan);

#endif
