/* The hash table of one slot. A bucket is a cache line of eight cells. A cell is the pointer to an
 * entry, with 16 bits of the entry's hash in the unused top bits: a lookup that finds nothing reads
 * only the bucket, and one that finds its key reads a wrong entry only once in some 8,000 times.
 * When a bucket is full, its last cell becomes a link to another bucket.
 *
 * The bucket of a hash is (upper half of the hash * number of buckets) >> 32. So the buckets are
 * always in the order of the hashes: a table can grow by a third or a half instead of doubling, and
 * the cursor of a scan, which is a position in the range of hashes, stays valid while the table is
 * resized.
 *
 * A large table is resized in small steps: each write moves some more buckets of the old array. A
 * table is guarded by the lock of its slot. */
#ifndef SERVER_STORE_TABLE_H
#define SERVER_STORE_TABLE_H

#include "server/store/entry.h"

enum { TABLE_CELLS = 8 };

/* A cell: 0 if empty, else pointer | tag << 48. Bit 0 is set if the pointer is a link to a
 * bucket. */
struct table_bucket {
    uint64_t cells[TABLE_CELLS];
} __attribute__((aligned(64)));

struct table {
    struct table_bucket *buckets;     /* NULL: no bucket yet */
    struct table_bucket *old_buckets; /* NULL: not growing or shrinking */
    uint32_t bucket_count;
    uint32_t old_count;
    uint32_t moved; /* old buckets below this one are empty */
    uint32_t used;  /* entries, in both arrays */
};

/* The place of an entry: valid until the next insert or remove. */
typedef uint64_t table_cell;

static inline struct entry *table_cell_entry(const table_cell *cell)
{
    return (struct entry *)(uintptr_t)(*cell & 0x0000fffffffffff8);
}

static inline uint32_t table_bucket_index(uint64_t hash, uint32_t count)
{
    return (uint32_t)(((hash >> 32) * count) >> 32);
}

/* Makes room for this many entries, so that the table needn't grow with them. Does nothing if it
 * already has buckets. */
void table_reserve(struct table *table, uint32_t entries);

/* The cell of the entry with this key, or NULL. */
table_cell *table_find(const struct table *table, uint64_t hash, struct bytes key);

/* Adds an entry, whose key must not be in the table yet. The table owns it from now on. Returns its
 * cell. rehash computes the hash of any entry's key; it is needed when the table is resized. */
typedef uint64_t table_hash_fn(const void *arg, struct bytes key);
table_cell *table_insert(struct table *table, uint64_t hash, struct entry *entry,
    table_hash_fn *rehash, const void *arg);
/* Replaces the entry in the cell by another one with the same key. The old one belongs to the
 * caller. */
void table_replace(table_cell *cell, struct entry *entry);
/* Empties the cell. The entry belongs to the caller. May shrink the table. */
void table_remove(
    struct table *table, uint64_t hash, table_cell *cell, table_hash_fn *rehash, const void *arg);

/* Prefetch the bucket of a hash, and the entries in it whose tags match. The first function needs
 * no lock: it only computes an address from what it reads. If that is out of date, or half old and
 * half new, the prefetch is wasted. */
__attribute__((no_sanitize("thread"))) static inline void table_prefetch_bucket(
    const struct table *table, uint64_t hash)
{
    const struct table_bucket *buckets = __atomic_load_n(&table->buckets, __ATOMIC_RELAXED);
    uint32_t count = __atomic_load_n(&table->bucket_count, __ATOMIC_RELAXED);
    if (buckets)
        __builtin_prefetch(
            (const char *)buckets + (size_t)table_bucket_index(hash, count) * sizeof(*buckets));
}
void table_prefetch_entry(const struct table *table, uint64_t hash);

/* Calls visit for the entries whose hash is at or after the position (the upper half of a hash):
 * one bucket at least, and more until `enough` entries were visited. Returns the position to
 * continue at, or TABLE_SCAN_END. An entry that is in the table during a whole scan is visited at
 * least once; while the table is resized, also by further calls, but never twice by one call. visit
 * may change the entry, but must not insert or remove. */
#define TABLE_SCAN_END (UINT64_C(1) << 32)
typedef void table_visit_fn(void *arg, table_cell *cell);
uint64_t table_scan(
    const struct table *table, uint64_t position, size_t enough, table_visit_fn *visit, void *arg);

/* Calls visit for each entry, exactly once. The same restrictions apply to visit. */
void table_visit(const struct table *table, table_visit_fn *visit, void *arg);

/* A random entry, each with about the same probability; NULL if the table is empty. random is any
 * number. */
struct entry *table_random(const struct table *table, uint64_t random);

/* Frees the buckets and the entries, and leaves an empty table. */
void table_free(struct table *table);
size_t table_memory(const struct table *table); /* bytes of the buckets, estimated */

#endif
