#define XXH_INLINE_ALL
#include "server/store/store.h"

#include "common/memory.h"
#include "server/store/lazy.h"
#include "server/store/slot_export.h"
#include "server/store/slot_weights.h"
#include "server/store/turn.h"
#include "server/type/expiry_index.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <xxhash.h>

#ifndef SLOTD_CHECKS
static_assert(sizeof(struct slot) == 64, "struct slot must fill exactly one cache line");
#endif

enum {
    TALLIES = 16,
    FILLED_WORDS = SLOT_COUNT / 64, /* of each database in `filled` and `expiring` */
};

/* Counts of keys. Each thread adds to one of several tallies, so that workers do not contend for
 * one cache line; a reader sums them. */
struct store_tally {
    _Atomic int64_t keys, expires, timed_hashes;
    _Atomic int64_t hidden_keys, hidden_expires; /* of hidden slots; not part of the other two */
} __attribute__((aligned(64)));

struct store {
    unsigned databases;
    uint64_t seed;
    struct slot *slots;        /* databases * SLOT_COUNT */
    _Atomic int64_t *expiries; /* for each slot, see store_next_expiry */
    uint32_t *timed_hashes;    /* for each slot, under its lock: entries with ENTRY_COUNTED_TIMED */
    struct store_tally *tallies; /* databases * TALLIES */
    /* A bit for each slot, see store_next_filled. Written under the slot's lock. */
    _Atomic uint64_t *filled;     /* databases * FILLED_WORDS */
    _Atomic uint64_t *expiring;   /* set while it has keys with an expiry, also hidden ones */
    struct slot_weights *weights; /* by store_database_id; see store_draw_slot */
    /* For each database, see store_database_is_used. Set under used_mutex and the lock of a slot,
     * and cleared under the locks of all its slots. */
    atomic_bool *used;
    pthread_mutex_t used_mutex;
    /* For each database, see store_snapshot_origin. Guarded by the locks of its slots: a writer
     * holds all of them. Reset while all turns are stopped. */
    unsigned *origins;
    atomic_uint *ids; /* for each database, see store_database_id; written like `origins` */
    _Atomic uint64_t swaps;
    /* Written while all turns are stopped; threads read it in their turns. */
    const struct store_snapshot *_Atomic snapshot;
    _Atomic uint8_t generation;
};

static unsigned store_thread_tally(void)
{
    static _Atomic unsigned dealt;
    static thread_local unsigned mine;
    if (__builtin_expect(!mine, 0))
        mine = 1 + atomic_fetch_add(&dealt, 1) % TALLIES;
    return mine - 1;
}

static void store_count_change(
    struct store *store, const struct slot *slot, int64_t keys, int64_t expires)
{
    unsigned database = store_slot_database(store, slot);
    struct store_tally *tally = &store->tallies[database * TALLIES + store_thread_tally()];
    if (keys) {
        turn_count_key_changes((uint64_t)llabs(keys));
        atomic_fetch_add_explicit(
            slot->hidden ? &tally->hidden_keys : &tally->keys, keys, memory_order_release);
    }
    if (expires)
        atomic_fetch_add_explicit(
            slot->hidden ? &tally->hidden_expires : &tally->expires, expires, memory_order_relaxed);
}

static void store_count_timed(struct store *store, const struct slot *slot, int64_t change)
{
    unsigned database = store_slot_database(store, slot);
    struct store_tally *tally = &store->tallies[database * TALLIES + store_thread_tally()];
    store->timed_hashes[slot - store->slots] += (uint32_t)change;
    atomic_fetch_add_explicit(&tally->timed_hashes, change, memory_order_relaxed);
}

static void store_set_bit(_Atomic uint64_t *bits, size_t number, bool value)
{
    uint64_t bit = UINT64_C(1) << number % 64;
    if (value)
        atomic_fetch_or(&bits[number / 64], bit);
    else
        atomic_fetch_and(&bits[number / 64], ~bit);
}

static struct slot_weights *store_weights(const struct store *store, unsigned database)
{
    return &store->weights[store_database_id(store, database)];
}

static void store_set_weight(struct store *store, const struct slot *slot, uint32_t keys)
{
    slot_weights_set(store_weights(store, store_slot_database(store, slot)),
        store_slot_number(store, slot), keys);
}

void store_note_size(struct store *store, const struct slot *slot)
{
    if (store_visible_keys(slot) > 0)
        store_set_weight(store, slot, slot->table.used);
}

bool store_draw_slot(const struct store *store, unsigned database, unsigned *slot, uint64_t *rank)
{
    return slot_weights_draw(store_weights(store, database), slot, rank);
}

static void store_set_filled(struct store *store, const struct slot *slot, bool filled)
{
    size_t number = (size_t)(slot - store->slots);
    uint64_t word = atomic_load_explicit(&store->filled[number / 64], memory_order_relaxed);
    filled = filled && !slot->hidden;
    if ((word >> number % 64 & 1) != filled)
        store_set_bit(store->filled, number, filled);
}

void store_note_if_empty(struct store *store, const struct slot *slot)
{
    if (slot->table.used > 0)
        return;
    store_set_filled(store, slot, false);
    store_set_weight(store, slot, 0);
}

static inline void store_change_expires(struct store *store, struct slot *slot, int64_t change)
{
    if (change == 0)
        return;
    bool had_none = slot->expires == 0;
    slot->expires += (uint32_t)change;
    if (had_none || slot->expires == 0)
        store_set_bit(store->expiring, (size_t)(slot - store->slots), had_none);
}

void store_set_hidden(struct store *store, struct slot *slot, bool hidden)
{
    store_count_change(store, slot, -(int64_t)slot->table.used, -(int64_t)slot->expires);
    slot->hidden = hidden;
    store_count_change(store, slot, slot->table.used, slot->expires);
    store_set_filled(store, slot, slot->table.used > 0);
    store_set_weight(store, slot, store_visible_keys(slot));
}

static unsigned store_next_bit(const _Atomic uint64_t *bits, unsigned database, unsigned slot)
{
    while (slot < SLOT_COUNT) {
        uint64_t word = atomic_load(&bits[database * FILLED_WORDS + slot / 64]);
        word >>= slot % 64;
        if (word)
            return slot + (unsigned)__builtin_ctzll(word);
        slot = (slot / 64 + 1) * 64;
    }
    return SLOT_COUNT;
}

unsigned store_next_filled(const struct store *store, unsigned database, unsigned slot)
{
    return store_next_bit(store->filled, database, slot);
}

unsigned store_next_expiring(const struct store *store, unsigned database, unsigned slot)
{
    return store_next_bit(store->expiring, database, slot);
}

bool store_database_is_used(const struct store *store, unsigned database)
{
    return atomic_load(&store->used[database]);
}

void store_lock_unused(struct store *store)
{
    pthread_mutex_lock(&store->used_mutex);
}

void store_unlock_unused(struct store *store)
{
    pthread_mutex_unlock(&store->used_mutex);
}

static void store_use_database(struct store *store, unsigned database)
{
    if (store_database_is_used(store, database))
        return;
    store_lock_unused(store);
    atomic_store(&store->used[database], true);
    store_unlock_unused(store);
}

void store_note_flushed(struct store *store, unsigned database)
{
    for (unsigned i = 0; i < FILLED_WORDS; i++)
        atomic_store_explicit(&store->filled[database * FILLED_WORDS + i], 0, memory_order_relaxed);
    slot_weights_clear(store_weights(store, database));
    atomic_store(&store->used[database], false);
}

static void store_reset_origins(struct store *store)
{
    for (unsigned database = 0; database < store->databases; database++)
        store->origins[database] = database;
}

/* Memory for each database, all zeroes, which is used only once it has been written to. */
static void *store_map(const struct store *store, size_t size_of_each)
{
    size_t size = (size_t)store->databases * size_of_each;
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED)
        memory_exhausted(size);
    return memory;
}

struct store *store_create(unsigned databases)
{
    struct store *store = memory_alloc_zeroed(1, sizeof(*store));
    store->databases = databases;
    store->slots = store_map(store, SLOT_COUNT * sizeof(*store->slots));
    store->expiries = store_map(store, SLOT_COUNT * sizeof(*store->expiries));
    store->timed_hashes = store_map(store, SLOT_COUNT * sizeof(*store->timed_hashes));
    store->weights = store_map(store, sizeof(*store->weights));
    size_t size = (size_t)databases * TALLIES * sizeof(struct store_tally);
    store->tallies = aligned_alloc(64, size);
    if (!store->tallies)
        memory_exhausted(size);
    memset(store->tallies, 0, size);
    store->filled = memory_alloc_zeroed((size_t)databases * FILLED_WORDS, sizeof(*store->filled));
    store->expiring =
        memory_alloc_zeroed((size_t)databases * FILLED_WORDS, sizeof(*store->expiring));
    store->used = memory_alloc_zeroed(databases, sizeof(*store->used));
    pthread_mutex_init(&store->used_mutex, NULL);
    store->origins = memory_alloc(databases * sizeof(*store->origins));
    store_reset_origins(store);
    store->ids = memory_alloc(databases * sizeof(*store->ids));
    for (unsigned database = 0; database < databases; database++)
        atomic_init(&store->ids[database], database);
    if (getrandom(&store->seed, sizeof(store->seed), 0) != sizeof(store->seed))
        store->seed = (uintptr_t)store;
    return store;
}

void store_destroy(struct store *store)
{
    for (unsigned database = 0; database < store->databases; database++) {
        bool any = store_key_count(store, database) > 0; /* otherwise no table has memory */
        for (unsigned slot = 0; any && slot < SLOT_COUNT; slot++)
            table_free(&store_slot(store, database, slot)->table);
    }
    munmap(store->slots, (size_t)store->databases * SLOT_COUNT * sizeof(*store->slots));
    munmap(store->expiries, (size_t)store->databases * SLOT_COUNT * sizeof(*store->expiries));
    munmap(
        store->timed_hashes, (size_t)store->databases * SLOT_COUNT * sizeof(*store->timed_hashes));
    munmap(store->weights, store->databases * sizeof(*store->weights));
    free(store->tallies);
    free(store->filled);
    free(store->expiring);
    free(store->used);
    pthread_mutex_destroy(&store->used_mutex);
    free(store->origins);
    free(store->ids);
    free(store);
}

unsigned store_databases(const struct store *store)
{
    return store->databases;
}

struct slot *store_slot(struct store *store, unsigned database, unsigned slot)
{
    return &store->slots[(size_t)database * SLOT_COUNT + slot];
}

unsigned store_slot_database(const struct store *store, const struct slot *slot)
{
    return (unsigned)((slot - store->slots) / SLOT_COUNT);
}

unsigned store_slot_number(const struct store *store, const struct slot *slot)
{
    return (unsigned)((slot - store->slots) % SLOT_COUNT);
}

uint64_t store_hash(const struct store *store, struct bytes key)
{
    return XXH3_64bits_withSeed(key.data, key.len, store->seed);
}

static uint64_t store_rehash_key(const void *arg, struct bytes key)
{
    return store_hash(arg, key);
}

static int store_compare_slots(const void *a, const void *b)
{
    const struct slot *const *left = a, *const *right = b;
    return *left < *right ? -1 : *left > *right;
}

/* Removes adjacent duplicates; returns how many are left. */
static size_t store_drop_repeated(struct slot **slots, size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < count; i++)
        if (kept == 0 || slots[kept - 1] != slots[i])
            slots[kept++] = slots[i];
    return kept;
}

/* Sorts by marking the slots in a bitmap, which is linear. */
static size_t store_sort_many_slots(struct slot **slots, size_t count)
{
    struct slot *first = slots[0], *last = slots[0];
    for (size_t i = 1; i < count; i++) {
        first = slots[i] < first ? slots[i] : first;
        last = slots[i] > last ? slots[i] : last;
    }
    size_t words = (size_t)(last - first) / 64 + 1, kept = 0;
    uint64_t *marks = memory_alloc_zeroed(words, sizeof(*marks));
    for (size_t i = 0; i < count; i++)
        marks[(slots[i] - first) / 64] |= UINT64_C(1) << (slots[i] - first) % 64;
    for (size_t i = 0; i < words; i++)
        for (uint64_t word = marks[i]; word; word &= word - 1)
            slots[kept++] = first + i * 64 + __builtin_ctzll(word);
    free(marks);
    return kept;
}

/* Sorts the slots in ascending order and removes duplicates; returns how many are left. */
size_t store_sort_slots(struct slot **slots, size_t count)
{
    enum { MANY = 1000 };
    size_t ascending = 1;
    while (ascending < count && slots[ascending - 1] < slots[ascending])
        ascending++;
    if (ascending >= count)
        return count;
    count = store_drop_repeated(slots, count);
    if (count > MANY)
        return store_sort_many_slots(slots, count);
    if (count > 1)
        qsort(slots, count, sizeof(struct slot *), store_compare_slots);
    return store_drop_repeated(slots, count);
}

/* Locks sorted slots. Returns NULL, or the first one that is held for long: then none is locked. */
static struct slot *store_lock_sorted(struct slot **slots, size_t slot_count)
{
    for (size_t i = 0; i < slot_count; i++) {
        if (!slot_lock_acquire_unless_long(&slots[i]->lock)) {
            store_unlock_many(slots, i);
            return slots[i];
        }
    }
    return NULL;
}

/* Waits for a slot that is held for long only while it holds no other: the holder may need the
 * others. */
size_t store_lock_many(struct slot **slots, size_t slot_count)
{
    struct slot *awaited;
    slot_count = store_sort_slots(slots, slot_count);
    while ((awaited = store_lock_sorted(slots, slot_count))) {
        slot_lock_acquire(&awaited->lock);
        slot_lock_release(&awaited->lock);
    }
    return slot_count;
}

struct slot *store_lock_many_unless_long(struct slot **slots, size_t *slot_count)
{
    *slot_count = store_sort_slots(slots, *slot_count);
    return store_lock_sorted(slots, *slot_count);
}

struct slot *store_lock_number_unless_long(struct store *store, unsigned number)
{
    for (unsigned database = 0; database < store->databases; database++) {
        struct slot *slot = store_slot(store, database, number);
        if (slot_lock_acquire_unless_long(&slot->lock))
            continue;
        while (database-- > 0)
            slot_lock_release(&store_slot(store, database, number)->lock);
        return slot;
    }
    return NULL;
}

void store_unlock_number(struct store *store, unsigned number)
{
    for (unsigned database = 0; database < store->databases; database++)
        slot_lock_release(&store_slot(store, database, number)->lock);
}

/* Unlocks the first `count` slots of all databases. */
static void store_unlock_first(struct store *store, size_t count)
{
    for (size_t i = 0; i < count; i++)
        slot_lock_release(&store_slot(store, i / SLOT_COUNT, i % SLOT_COUNT)->lock);
}

static size_t store_slot_count(const struct store *store)
{
    return (size_t)store_databases(store) * SLOT_COUNT;
}

bool store_lock_all_unless_long(struct store *store)
{
    size_t count = store_slot_count(store), i = 0;
    while (i < count &&
           slot_lock_acquire_unless_long(&store_slot(store, i / SLOT_COUNT, i % SLOT_COUNT)->lock))
        i++;
    if (i == count)
        return true;
    store_unlock_first(store, i);
    return false;
}

void store_unlock_all(struct store *store)
{
    store_unlock_first(store, store_slot_count(store));
}

void store_unlock_many(struct slot **slots, size_t slot_count)
{
    for (size_t i = 0; i < slot_count; i++)
        slot_lock_release(&slots[i]->lock);
}

/* ---- Checks of debug and sanitizer builds ---- */

#ifdef SLOTD_CHECKS
static bool checks_are_on;

void store_begin_checks(void)
{
    checks_are_on = true;
}

static void store_check_lock(const struct slot *slot)
{
    const struct slot_lock *lock = &slot->lock;
    if (!checks_are_on || (atomic_load_explicit(&lock->state, memory_order_relaxed) &&
                              atomic_load_explicit(&lock->holder, memory_order_relaxed) ==
                                  __builtin_thread_pointer()))
        return;
    fprintf(stderr, "CHECK FAILED: an entry is used by a thread that has not locked its slot\n");
    abort();
}
#else
void store_begin_checks(void)
{
}

static inline void store_check_lock(const struct slot *slot)
{
}
#endif

/* ---- Entries ---- */

table_cell *store_find(const struct slot *slot, uint64_t hash, struct bytes key)
{
    store_check_lock(slot);
    return table_find(&slot->table, hash, key);
}

uint64_t store_scan(
    const struct slot *slot, uint64_t position, size_t enough, table_visit_fn *visit, void *arg)
{
    store_check_lock(slot);
    return table_scan(&slot->table, position, enough, visit, arg);
}

void store_visit(const struct slot *slot, table_visit_fn *visit, void *arg)
{
    store_check_lock(slot);
    table_visit(&slot->table, visit, arg);
}

struct entry *store_random(const struct slot *slot, uint64_t random)
{
    store_check_lock(slot);
    return slot->hidden ? NULL : table_random(&slot->table, random);
}

/* Gives the entry to a slot move or a snapshot that still needs it. Not inlined, so that other
 * writes need not save registers. */
__attribute__((noinline)) static void store_preserve(
    struct store *store, struct slot *slot, struct entry *entry)
{
    if (slot->exported == SLOT_EXPORT_COPYING)
        slot_export_will_change(store, slot, entry);
    const struct store_snapshot *snapshot =
        atomic_load_explicit(&store->snapshot, memory_order_acquire);
    if (!snapshot)
        return;
    uint8_t generation = store_generation(store);
    if (slot->walked == generation || entry->generation == generation)
        return;
    snapshot->preserve(snapshot->arg, store->origins[store_slot_database(store, slot)],
        store_slot_number(store, slot), entry);
    entry->generation = generation;
}

void store_will_change(struct store *store, struct slot *slot, struct entry *entry)
{
    store_check_lock(slot);
    if (__builtin_expect(slot->exported == SLOT_EXPORT_COPYING ||
                             atomic_load_explicit(&store->snapshot, memory_order_acquire),
            0))
        store_preserve(store, slot, entry);
}

static inline int store_entry_expires(const struct entry *entry)
{
    return entry->flags & ENTRY_EXPIRES ? 1 : 0;
}

int64_t store_next_expiry(const struct store *store, const struct slot *slot)
{
    return atomic_load_explicit(&store->expiries[slot - store->slots], memory_order_relaxed);
}

void store_forget_expiries(struct store *store, const struct slot *slot)
{
    atomic_store_explicit(&store->expiries[slot - store->slots], INT64_MAX, memory_order_relaxed);
}

void store_expect_expiry(struct store *store, const struct slot *slot, int64_t expiry)
{
    _Atomic int64_t *next = &store->expiries[slot - store->slots];
    int64_t known = atomic_load_explicit(next, memory_order_relaxed);
    while (expiry < known && !atomic_compare_exchange_weak_explicit(
                                 next, &known, expiry, memory_order_relaxed, memory_order_relaxed))
        ;
}

bool store_has_expiries(const struct store *store, unsigned database)
{
    return store_expires_count(store, database) > 0 || store_timed_hash_count(store, database) > 0;
}

bool store_slot_has_expiries(const struct store *store, const struct slot *slot)
{
    store_check_lock(slot);
    return slot->expires > 0 || store->timed_hashes[slot - store->slots] > 0;
}

static inline void store_uncount_hash(struct store *store, struct slot *slot, struct entry *entry)
{
    if (__builtin_expect(entry->flags & ENTRY_COUNTED_TIMED, 0)) {
        entry->flags &= ~ENTRY_COUNTED_TIMED & 0xff;
        store_count_timed(store, slot, -1);
    }
}

void store_recount_hash(struct store *store, struct slot *slot, struct entry *entry)
{
    if (!entry_has_timed_members(entry)) {
        store_uncount_hash(store, slot, entry);
    } else if (!(entry->flags & ENTRY_COUNTED_TIMED)) {
        entry->flags |= ENTRY_COUNTED_TIMED;
        store_count_timed(store, slot, 1);
    }
}

static inline void store_expect_entry(struct store *store, struct slot *slot, struct entry *entry)
{
    if (entry->flags & ENTRY_EXPIRES)
        store_expect_expiry(store, slot, entry_expiry(entry));
    int64_t of_members =
        entry->encoding == ENCODING_HASHTABLE ? entry_next_member_expiry(entry) : EXPIRY_NEVER;
    if (__builtin_expect(of_members != EXPIRY_NEVER, 0)) {
        store_expect_expiry(store, slot, of_members);
        store_recount_hash(store, slot, entry);
    }
}

table_cell *store_insert(struct store *store, struct slot *slot, uint64_t hash, struct entry *entry)
{
    store_check_lock(slot);
    if (slot->table.used == 0) {
        store_use_database(store, store_slot_database(store, slot));
        store_set_filled(store, slot, true);
    }
    uint32_t used = slot->table.used;
    if ((used & (used - 1)) == 0 && !slot->hidden) /* only then can the weight be exceeded */
        slot_weights_raise(store_weights(store, store_slot_database(store, slot)),
            store_slot_number(store, slot), used + 1);
    if (__builtin_expect(slot->exported == SLOT_EXPORT_COPYING, 0))
        slot_export_will_create(store, slot, entry_key(entry));
    entry->generation = store_generation(store);
    store_change_expires(store, slot, store_entry_expires(entry));
    store_count_change(store, slot, 1, store_entry_expires(entry));
    store_expect_entry(store, slot, entry);
    return table_insert(&slot->table, hash, entry, store_rehash_key, store);
}

void store_replace(struct store *store, struct slot *slot, table_cell *cell, struct entry *entry)
{
    struct entry *old = table_cell_entry(cell);
    store_will_change(store, slot, old);
    entry->generation = store_generation(store);
    table_replace(cell, entry);
    store_uncount_hash(store, slot, old);
    int change = store_entry_expires(entry) - store_entry_expires(old);
    store_change_expires(store, slot, change);
    store_count_change(store, slot, 0, change);
    store_expect_entry(store, slot, entry);
    lazy_free_entry(old);
}

void store_remove(struct store *store, struct slot *slot, uint64_t hash, table_cell *cell)
{
    struct entry *old = table_cell_entry(cell);
    store_will_change(store, slot, old);
    table_remove(&slot->table, hash, cell, store_rehash_key, store);
    store_uncount_hash(store, slot, old);
    store_change_expires(store, slot, -store_entry_expires(old));
    store_count_change(store, slot, -1, -store_entry_expires(old));
    lazy_free_entry(old);
}

void store_set_expiry(struct store *store, struct slot *slot, table_cell *cell, int64_t expiry)
{
    struct entry *old = table_cell_entry(cell);
    store_will_change(store, slot, old);
    int before = store_entry_expires(old);
    store_uncount_hash(store, slot, old);
    struct entry *entry = entry_with_expiry(old, expiry);
    int change = store_entry_expires(entry) - before;
    store_change_expires(store, slot, change);
    store_count_change(store, slot, 0, change);
    store_expect_entry(store, slot, entry);
    if (entry != old) {
        table_replace(cell, entry);
        entry_free_without_value(old);
    }
}

struct table store_take_table(struct store *store, struct slot *slot)
{
    store_check_lock(slot);
    if (slot->exported)
        slot_export_flushed(store, slot);
    struct table table = slot->table;
    store_count_change(store, slot, -(int64_t)table.used, -(int64_t)slot->expires);
    memset(&slot->table, 0, sizeof(slot->table));
    store_change_expires(store, slot, -(int64_t)slot->expires);
    if (table.used > 0 && store->timed_hashes[slot - store->slots] > 0)
        store_count_timed(store, slot, -(int64_t)store->timed_hashes[slot - store->slots]);
    const struct store_snapshot *snapshot = atomic_load(&store->snapshot);
    if (snapshot && slot->walked != store_generation(store)) {
        snapshot->preserve_table(snapshot->arg, store->origins[store_slot_database(store, slot)],
            store_slot_number(store, slot), table);
        return (struct table){};
    }
    return table;
}

/* ---- SWAPDB ---- */

#define SWAP(one, other)                                                                           \
    do {                                                                                           \
        typeof(one) swapped = (one);                                                               \
        (one) = (other);                                                                           \
        (other) = swapped;                                                                         \
    } while (0)

static void store_swap_counts(_Atomic int64_t *one, _Atomic int64_t *other)
{
    int64_t count = atomic_load_explicit(one, memory_order_relaxed);
    atomic_store_explicit(
        one, atomic_load_explicit(other, memory_order_relaxed), memory_order_relaxed);
    atomic_store_explicit(other, count, memory_order_relaxed);
}

static void store_swap_bits(_Atomic uint64_t *bits, unsigned one, unsigned other)
{
    for (unsigned i = 0; i < FILLED_WORDS; i++) {
        _Atomic uint64_t *left = &bits[one * FILLED_WORDS + i];
        _Atomic uint64_t *right = &bits[other * FILLED_WORDS + i];
        uint64_t word = atomic_exchange(left, atomic_load(right));
        atomic_store(right, word);
    }
}

/* Tables, their counts and `walked`, which is about the entries, are exchanged. Locks, watched keys
 * and blocked clients stay with their slots. No other thread changes the tallies of these databases
 * now, since that needs the lock of a slot. */
void store_swap_databases(struct store *store, unsigned one, unsigned other)
{
    bool snapshot = atomic_load(&store->snapshot);
    store_use_database(store, one);
    store_use_database(store, other);
    for (unsigned number = 0; number < SLOT_COUNT; number++) {
        struct slot *left = store_slot(store, one, number);
        struct slot *right = store_slot(store, other, number);
        SWAP(left->table, right->table);
        SWAP(left->expires, right->expires);
        SWAP(store->timed_hashes[left - store->slots], store->timed_hashes[right - store->slots]);
        if (snapshot)
            SWAP(left->walked, right->walked);
        store_expect_expiry(store, left, 0);
        store_expect_expiry(store, right, 0);
    }
    store_swap_bits(store->filled, one, other);
    store_swap_bits(store->expiring, one, other);
    for (unsigned i = 0; i < TALLIES; i++) {
        struct store_tally *left = &store->tallies[one * TALLIES + i];
        struct store_tally *right = &store->tallies[other * TALLIES + i];
        store_swap_counts(&left->keys, &right->keys);
        store_swap_counts(&left->expires, &right->expires);
        store_swap_counts(&left->timed_hashes, &right->timed_hashes);
    }
    SWAP(store->origins[one], store->origins[other]);
    store->ids[one] = atomic_exchange(&store->ids[other], store->ids[one]);
    atomic_fetch_add(&store->swaps, 1);
}

unsigned store_snapshot_origin(const struct store *store, unsigned database)
{
    return store->origins[database];
}

unsigned store_database_id(const struct store *store, unsigned database)
{
    return atomic_load(&store->ids[database]);
}

uint64_t store_swap_count(const struct store *store)
{
    return atomic_load(&store->swaps);
}

static int64_t store_sum_tallies(
    const struct store *store, unsigned database, bool of_expires, bool with_hidden)
{
    int64_t total = 0;
    for (unsigned i = 0; i < TALLIES; i++) {
        struct store_tally *tally = &store->tallies[database * TALLIES + i];
        total +=
            atomic_load_explicit(of_expires ? &tally->expires : &tally->keys, memory_order_relaxed);
        if (with_hidden)
            total += atomic_load_explicit(
                of_expires ? &tally->hidden_expires : &tally->hidden_keys, memory_order_relaxed);
    }
    return total;
}

int64_t store_key_count(const struct store *store, unsigned database)
{
    return store_sum_tallies(store, database, false, true);
}

int64_t store_expires_count(const struct store *store, unsigned database)
{
    return store_sum_tallies(store, database, true, true);
}

int64_t store_visible_key_count(const struct store *store, unsigned database)
{
    return store_sum_tallies(store, database, false, false);
}

int64_t store_visible_expires_count(const struct store *store, unsigned database)
{
    return store_sum_tallies(store, database, true, false);
}

int64_t store_timed_hash_count(const struct store *store, unsigned database)
{
    int64_t total = 0;
    for (unsigned i = 0; i < TALLIES; i++)
        total += atomic_load(&store->tallies[database * TALLIES + i].timed_hashes);
    return total;
}

void store_snapshot_begin(struct store *store, const struct store_snapshot *snapshot)
{
    uint8_t next = (uint8_t)(store_generation(store) + 1);
    atomic_store(&store->generation, next ? next : 1);
    store_reset_origins(store);
    atomic_store(&store->snapshot, snapshot);
}

void store_snapshot_end(struct store *store)
{
    atomic_store(&store->snapshot, NULL);
}

uint8_t store_generation(const struct store *store)
{
    return atomic_load_explicit(&store->generation, memory_order_relaxed);
}
