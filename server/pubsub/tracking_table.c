#include "server/pubsub/tracking_table.h"

#include "common/memory.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/random.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

enum { STRIPES = 64, FIRST_BUCKETS = 16 };

struct tracked_key {
    struct tracked_key *next;
    uint64_t hash;
    struct tracking_readers readers;
    size_t len;
    char key[];
};

static struct stripe {
    pthread_mutex_t mutex; /* guards the rest */
    struct tracked_key **buckets;
    size_t count, capacity;
} __attribute__((aligned(64))) stripes[STRIPES];
static uint64_t seed;
static atomic_size_t tracking_table_key_count, tracking_table_item_count;
static atomic_uint tracking_table_next_stripe; /* where tracking_table_take_any starts to search */

void tracking_table_init(void)
{
    if (getrandom(&seed, sizeof(seed), 0) != sizeof(seed))
        seed = (uint64_t)(uintptr_t)&seed;
    for (unsigned i = 0; i < STRIPES; i++)
        pthread_mutex_init(&stripes[i].mutex, NULL);
}

static void tracking_table_grow(struct stripe *stripe)
{
    size_t capacity = stripe->capacity ? stripe->capacity * 2 : FIRST_BUCKETS;
    struct tracked_key **buckets = memory_alloc_zeroed(capacity, sizeof(struct tracked_key *));
    for (size_t i = 0; i < stripe->capacity; i++) {
        for (struct tracked_key *each = stripe->buckets[i], *next; each; each = next) {
            next = each->next;
            each->next = buckets[each->hash & (capacity - 1)];
            buckets[each->hash & (capacity - 1)] = each;
        }
    }
    free(stripe->buckets);
    stripe->buckets = buckets;
    stripe->capacity = capacity;
}

static struct tracked_key **tracking_table_search(
    struct stripe *stripe, uint64_t hash, struct bytes key)
{
    struct tracked_key **place = &stripe->buckets[hash & (stripe->capacity - 1)];
    while (*place && ((*place)->hash != hash ||
                         !bytes_equal((struct bytes){ (*place)->key, (*place)->len }, key)))
        place = &(*place)->next;
    return place;
}

/* Readers are sorted by ID, so that a client that reads a key again is found quickly. */
static bool tracking_table_add_reader(
    struct tracking_readers *readers, struct tracking_reader reader)
{
    size_t low = 0, high = readers->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (readers->items[middle].id < reader.id)
            low = middle + 1;
        else
            high = middle;
    }
    if (low < readers->count && readers->items[low].id == reader.id)
        return false;
    if (readers->count == readers->capacity) {
        readers->capacity = readers->capacity ? readers->capacity * 2 : 1;
        readers->items = memory_resize(readers->items, readers->capacity * sizeof(reader));
    }
    memmove(
        readers->items + low + 1, readers->items + low, (readers->count - low) * sizeof(reader));
    readers->items[low] = reader;
    readers->count++;
    return true;
}

void tracking_table_add(struct bytes key, struct tracking_reader reader)
{
    uint64_t hash = XXH3_64bits_withSeed(key.data, key.len, seed);
    struct stripe *stripe = &stripes[hash >> 58];
    pthread_mutex_lock(&stripe->mutex);
    if (stripe->count >= stripe->capacity)
        tracking_table_grow(stripe);
    struct tracked_key **place = tracking_table_search(stripe, hash, key);
    if (!*place) {
        *place = memory_alloc(sizeof(**place) + key.len);
        **place = (struct tracked_key){ .hash = hash, .len = key.len };
        if (key.len > 0)
            memcpy((*place)->key, key.data, key.len);
        stripe->count++;
        atomic_fetch_add(&tracking_table_key_count, 1);
    }
    if (tracking_table_add_reader(&(*place)->readers, reader))
        atomic_fetch_add(&tracking_table_item_count, 1);
    pthread_mutex_unlock(&stripe->mutex);
}

/* Removes the key from its bucket and returns it; the stripe is locked. */
static struct tracked_key *tracking_table_remove(struct stripe *stripe, struct tracked_key **place)
{
    struct tracked_key *tracked = *place;
    *place = tracked->next;
    stripe->count--;
    atomic_fetch_sub(&tracking_table_key_count, 1);
    atomic_fetch_sub(&tracking_table_item_count, tracked->readers.count);
    return tracked;
}

struct tracking_readers tracking_table_take(struct bytes key)
{
    struct tracking_readers readers = {};
    if (atomic_load_explicit(&tracking_table_key_count, memory_order_relaxed) == 0)
        return readers;
    uint64_t hash = XXH3_64bits_withSeed(key.data, key.len, seed);
    struct stripe *stripe = &stripes[hash >> 58];
    struct tracked_key *tracked = NULL;
    pthread_mutex_lock(&stripe->mutex);
    struct tracked_key **place = stripe->capacity ? tracking_table_search(stripe, hash, key) : NULL;
    if (place && *place)
        tracked = tracking_table_remove(stripe, place);
    pthread_mutex_unlock(&stripe->mutex);
    if (tracked)
        readers = tracked->readers;
    free(tracked);
    return readers;
}

/* Takes the first key of the next bucket that is not empty. Hashes make this random enough. */
static struct tracked_key *tracking_table_take_from_stripe(struct stripe *stripe, size_t from)
{
    struct tracked_key *tracked = NULL;
    pthread_mutex_lock(&stripe->mutex);
    for (size_t i = 0; i < stripe->capacity && stripe->count > 0 && !tracked; i++) {
        struct tracked_key **place = &stripe->buckets[(from + i) & (stripe->capacity - 1)];
        if (*place)
            tracked = tracking_table_remove(stripe, place);
    }
    pthread_mutex_unlock(&stripe->mutex);
    return tracked;
}

bool tracking_table_take_any(struct bytes *key, struct tracking_readers *readers)
{
    unsigned from = atomic_fetch_add(&tracking_table_next_stripe, 1);
    struct tracked_key *tracked = NULL;
    for (unsigned i = 0; i < STRIPES && !tracked; i++)
        tracked = tracking_table_take_from_stripe(&stripes[(from + i) % STRIPES], from / STRIPES);
    if (!tracked)
        return false;
    *key = (struct bytes){ memory_copy(tracked->key, tracked->len), tracked->len };
    *readers = tracked->readers;
    free(tracked);
    return true;
}

void tracking_table_clear(void)
{
    for (unsigned i = 0; i < STRIPES; i++) {
        struct stripe *stripe = &stripes[i];
        pthread_mutex_lock(&stripe->mutex);
        for (size_t bucket = 0; bucket < stripe->capacity; bucket++) {
            while (stripe->buckets[bucket]) {
                struct tracked_key *tracked =
                    tracking_table_remove(stripe, &stripe->buckets[bucket]);
                free(tracked->readers.items);
                free(tracked);
            }
        }
        free(stripe->buckets);
        stripe->buckets = NULL;
        stripe->capacity = 0;
        pthread_mutex_unlock(&stripe->mutex);
    }
}

size_t tracking_table_keys(void)
{
    return atomic_load_explicit(&tracking_table_key_count, memory_order_relaxed);
}

size_t tracking_table_items(void)
{
    return atomic_load_explicit(&tracking_table_item_count, memory_order_relaxed);
}
