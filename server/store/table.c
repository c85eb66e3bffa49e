#include "server/store/table.h"

#include "common/memory.h"
#include <stdlib.h>

#define TAG_SHIFT 48
#define LINK UINT64_C(1)

enum {
    FULL = 6,     /* entries per bucket, on average, at which the table grows */
    SPARSE = 1,   /* entries per bucket below which it shrinks */
    AT_ONCE = 64, /* tables of up to this many buckets are resized at once */
    STEP = 4,     /* otherwise: old buckets that each write moves */
};

static inline uint64_t table_tag(uint64_t hash)
{
    return hash << TAG_SHIFT; /* the lowest 16 bits; the bucket is chosen by the upper half */
}

static inline uint64_t table_make_cell(struct entry *entry, uint64_t hash)
{
    return (uint64_t)(uintptr_t)entry | table_tag(hash);
}

static inline struct table_bucket *table_linked_bucket(uint64_t cell)
{
    return cell & LINK ? (struct table_bucket *)(uintptr_t)(cell & ~LINK) : NULL;
}

static struct table_bucket *table_create_buckets(size_t count)
{
    struct table_bucket *buckets =
        aligned_alloc(sizeof(struct table_bucket), count * sizeof(struct table_bucket));
    if (!buckets)
        memory_exhausted(count * sizeof(struct table_bucket));
    memset(buckets, 0, count * sizeof(struct table_bucket));
    return buckets;
}

/* The first bucket of the chain for this hash: in the old array if it has not been moved yet. */
static inline struct table_bucket *table_home_bucket(const struct table *table, uint64_t hash)
{
    if (__builtin_expect(table->old_buckets != NULL, 0)) {
        uint32_t index = table_bucket_index(hash, table->old_count);
        if (index >= table->moved)
            return &table->old_buckets[index];
    }
    return &table->buckets[table_bucket_index(hash, table->bucket_count)];
}

table_cell *table_find(const struct table *table, uint64_t hash, struct bytes key)
{
    if (!table->buckets)
        return NULL;
    uint64_t tag = table_tag(hash);
    for (struct table_bucket *bucket = table_home_bucket(table, hash); bucket;
        bucket = table_linked_bucket(bucket->cells[TABLE_CELLS - 1])) {
        for (int i = 0; i < TABLE_CELLS; i++) {
            uint64_t cell = bucket->cells[i];
            if (!cell || (cell ^ tag) >> TAG_SHIFT || cell & LINK)
                continue;
            if (bytes_equal(entry_key(table_cell_entry(&cell)), key))
                return &bucket->cells[i];
        }
    }
    return NULL;
}

void table_prefetch_entry(const struct table *table, uint64_t hash)
{
    if (!table->buckets)
        return;
    uint64_t tag = table_tag(hash);
    const struct table_bucket *bucket = table_home_bucket(table, hash);
    for (int i = 0; i < TABLE_CELLS; i++) {
        uint64_t cell = bucket->cells[i];
        if (cell && !((cell ^ tag) >> TAG_SHIFT) && !(cell & LINK))
            __builtin_prefetch(table_cell_entry(&cell));
    }
}

/* Puts a cell into the chain that begins at bucket, which gets one more bucket if it is full. */
static table_cell *table_chain_put(struct table_bucket *bucket, uint64_t cell)
{
    for (;;) {
        for (int i = 0; i < TABLE_CELLS; i++) {
            if (!bucket->cells[i]) {
                bucket->cells[i] = cell;
                return &bucket->cells[i];
            }
        }
        struct table_bucket *next = table_linked_bucket(bucket->cells[TABLE_CELLS - 1]);
        if (!next) {
            next = table_create_buckets(1);
            next->cells[0] = bucket->cells[TABLE_CELLS - 1];
            bucket->cells[TABLE_CELLS - 1] = (uint64_t)(uintptr_t)next | LINK;
        }
        bucket = next;
    }
}

/* Overlaps the cache misses for the entries of a bucket. */
static inline void table_prefetch_entries(const struct table_bucket *bucket)
{
    for (int i = 0; i < TABLE_CELLS; i++)
        __builtin_prefetch(table_cell_entry(&bucket->cells[i]));
}

static void table_move_bucket(
    struct table *table, struct table_bucket *from, table_hash_fn *rehash, const void *arg)
{
    struct table_bucket *bucket = from;
    while (bucket) {
        struct table_bucket *next = table_linked_bucket(bucket->cells[TABLE_CELLS - 1]);
        table_prefetch_entries(bucket);
        for (int i = 0; i < TABLE_CELLS; i++) {
            uint64_t cell = bucket->cells[i];
            if (!cell || cell & LINK)
                continue;
            uint64_t hash = rehash(arg, entry_key(table_cell_entry(&cell)));
            table_chain_put(&table->buckets[table_bucket_index(hash, table->bucket_count)], cell);
        }
        if (bucket != from)
            free(bucket);
        bucket = next;
    }
    memset(from, 0, sizeof(*from));
}

static void table_move_buckets(
    struct table *table, uint32_t count, table_hash_fn *rehash, const void *arg)
{
    while (count-- > 0 && table->moved < table->old_count)
        table_move_bucket(table, &table->old_buckets[table->moved++], rehash, arg);
    if (table->moved == table->old_count) {
        free(table->old_buckets);
        table->old_buckets = NULL;
        table->old_count = table->moved = 0;
    }
}

/* Sizes: 1 2 3 4 6 8 12 16 24 ... */
static uint32_t table_next_size(uint32_t count)
{
    if (count < 2)
        return count + 1;
    bool power = (count & (count - 1)) == 0;
    return power ? count + count / 2 : count / 3 * 4;
}

static uint32_t table_size_for(uint32_t entries)
{
    uint32_t count = 1;
    while ((uint64_t)count * FULL < entries)
        count = table_next_size(count);
    return count;
}

void table_reserve(struct table *table, uint32_t entries)
{
    if (table->buckets)
        return;
    table->bucket_count = table_size_for(entries);
    table->buckets = table_create_buckets(table->bucket_count);
}

static void table_resize(
    struct table *table, uint32_t count, table_hash_fn *rehash, const void *arg)
{
    table->old_buckets = table->buckets;
    table->old_count = table->bucket_count;
    table->moved = 0;
    table->buckets = table_create_buckets(count);
    table->bucket_count = count;
    if (table->old_count <= AT_ONCE)
        table_move_buckets(table, table->old_count, rehash, arg);
}

table_cell *table_insert(
    struct table *table, uint64_t hash, struct entry *entry, table_hash_fn *rehash, const void *arg)
{
    if (!table->buckets) {
        table->buckets = table_create_buckets(1);
        table->bucket_count = 1;
    } else if (table->old_buckets) {
        table_move_buckets(table, STEP, rehash, arg);
    } else if (table->used >= (uint64_t)table->bucket_count * FULL &&
               table->bucket_count < UINT32_MAX / 4) {
        table_resize(table, table_next_size(table->bucket_count), rehash, arg);
    }
    table->used++;
    return table_chain_put(table_home_bucket(table, hash), table_make_cell(entry, hash));
}

void table_replace(table_cell *cell, struct entry *entry)
{
    *cell = (uint64_t)(uintptr_t)entry | (*cell >> TAG_SHIFT << TAG_SHIFT);
}

/* Unlinks buckets of the chain that have become empty. */
static void table_chain_trim(struct table_bucket *head)
{
    struct table_bucket *previous = head;
    for (struct table_bucket *bucket;
        (bucket = table_linked_bucket(previous->cells[TABLE_CELLS - 1]));) {
        bool empty = true;
        for (int i = 0; i < TABLE_CELLS - 1; i++)
            empty = empty && !bucket->cells[i];
        uint64_t last = bucket->cells[TABLE_CELLS - 1];
        if (empty && (!last || last & LINK)) {
            previous->cells[TABLE_CELLS - 1] = last;
            free(bucket);
        } else {
            previous = bucket;
        }
    }
}

void table_remove(
    struct table *table, uint64_t hash, table_cell *cell, table_hash_fn *rehash, const void *arg)
{
    *cell = 0;
    table->used--;
    struct table_bucket *head = table_home_bucket(table, hash);
    if (head->cells[TABLE_CELLS - 1] & LINK)
        table_chain_trim(head);
    if (table->used == 0)
        table_free(table);
    else if (table->old_buckets)
        table_move_buckets(table, STEP, rehash, arg);
    else if (table->bucket_count > 4 && table->used < table->bucket_count * SPARSE)
        table_resize(table, table_size_for(table->used * 2), rehash, arg);
}

/* Visits the entries of a chain; returns how many. */
static size_t table_chain_visit(struct table_bucket *bucket, table_visit_fn *visit, void *arg)
{
    size_t count = 0;
    while (bucket) {
        struct table_bucket *next = table_linked_bucket(bucket->cells[TABLE_CELLS - 1]);
        for (int i = 0; i < TABLE_CELLS; i++) {
            if (bucket->cells[i] && !(bucket->cells[i] & LINK)) {
                visit(arg, &bucket->cells[i]);
                count++;
            }
        }
        bucket = next;
    }
    return count;
}

void table_visit(const struct table *table, table_visit_fn *visit, void *arg)
{
    for (uint32_t i = 0; i < table->bucket_count; i++)
        table_chain_visit(&table->buckets[i], visit, arg);
    for (uint32_t i = 0; table->old_buckets && i < table->old_count; i++)
        table_chain_visit(&table->old_buckets[i], visit, arg);
}

/* The lowest position of the next bucket. */
static uint64_t table_position_after(uint64_t index, uint64_t count)
{
    return ((index + 1) * TABLE_SCAN_END + count - 1) / count;
}

uint64_t table_scan(
    const struct table *table, uint64_t position, size_t enough, table_visit_fn *visit, void *arg)
{
    if (!table->buckets)
        return TABLE_SCAN_END;
    size_t count = 0;
    uint64_t old = position * table->old_count >> 32; /* the next old bucket */
    while (position < TABLE_SCAN_END) {
        uint64_t index = position * table->bucket_count >> 32;
        uint64_t end = table_position_after(index, table->bucket_count);
        count += table_chain_visit(&table->buckets[index], visit, arg);
        if (table->old_buckets) {
            /* Visit each old bucket that shares a hash with the new one, as a whole. `end` stays
             * the end of the new bucket, so no entry is skipped. */
            for (uint64_t last = (end - 1) * table->old_count >> 32; old <= last; old++)
                count += table_chain_visit(&table->old_buckets[old], visit, arg);
        }
        position = end;
        if (count >= enough)
            break;
    }
    return position < TABLE_SCAN_END ? position : TABLE_SCAN_END;
}

struct entry *table_random(const struct table *table, uint64_t random)
{
    if (!table->used)
        return NULL;
    uint64_t total = (uint64_t)table->bucket_count + table->old_count;
    for (;; random = random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407)) {
        uint64_t index = (random >> 32) % total;
        struct table_bucket *bucket = index < table->bucket_count
                                          ? &table->buckets[index]
                                          : &table->old_buckets[index - table->bucket_count];
        /* Draw one of 32 cells along the chain, so that entries far down a chain have the same
         * chance. */
        unsigned cell = random >> 20 & 31;
        while (
            cell >= TABLE_CELLS && (bucket = table_linked_bucket(bucket->cells[TABLE_CELLS - 1])))
            cell -= TABLE_CELLS;
        if (bucket && cell < TABLE_CELLS && bucket->cells[cell] && !(bucket->cells[cell] & LINK))
            return table_cell_entry(&bucket->cells[cell]);
    }
}

static void table_free_entry(void *arg, table_cell *cell)
{
    entry_free(table_cell_entry(cell));
}

static void table_prefetch_cell(void *arg, table_cell *cell)
{
    __builtin_prefetch(table_cell_entry(cell));
}

static void table_free_buckets(struct table_bucket *buckets, uint32_t count)
{
    enum { AHEAD = 3 }; /* buckets */
    for (uint32_t i = 0; i < count; i++) {
        if (i + AHEAD < count)
            table_chain_visit(&buckets[i + AHEAD], table_prefetch_cell, NULL);
        table_chain_visit(&buckets[i], table_free_entry, NULL);
        for (struct table_bucket *next = table_linked_bucket(buckets[i].cells[TABLE_CELLS - 1]);
            next;) {
            struct table_bucket *after = table_linked_bucket(next->cells[TABLE_CELLS - 1]);
            free(next);
            next = after;
        }
    }
    free(buckets);
}

void table_free(struct table *table)
{
    table_free_buckets(table->buckets, table->bucket_count);
    table_free_buckets(table->old_buckets, table->old_count);
    memset(table, 0, sizeof(*table));
}

size_t table_memory(const struct table *table)
{
    /* With FULL entries per bucket, about one bucket in six has a second one. */
    size_t buckets = (size_t)table->bucket_count + table->old_count;
    return (buckets + buckets / 6) * sizeof(struct table_bucket);
}
