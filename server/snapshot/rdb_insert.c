/* Most keys go to a slot and a bucket that no cache holds, so the time is spent waiting for
 * memory. Batches help: the places of the next entries are prefetched while one is inserted. The
 * batches are a ring; `filled` and `inserted` count them.
 *
 * The rest of the time is spent on new memory: the kernel is asked for its pages when they are
 * first written to, one by one. So the entries of a batch with short strings are allocated first,
 * and their pages are requested together. The thread does that, too, unless it has fallen behind
 * the caller: then the caller does it. */
#include "server/snapshot/rdb_insert.h"

#include "common/memory.h"
#include "common/rdb_read.h"
#include "common/slot.h"
#include "server/snapshot/rdb_value.h"
#include "server/store/access.h"
#include "server/sys/clock.h"
#include "server/sys/new_memory.h"
#include "server/sys/thread.h"
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    BATCH = 256, /* entries */
    BATCHES = 8, /* a power of two */
    BEHIND = 4,  /* batches that wait for the thread */
    TEXT = BATCH * 128,
    AHEAD = 8, /* entries between the steps of the prefetch */
};

struct rdb_insert_item {
    struct entry *entry; /* NULL: a string whose entry is to be made */
    struct rdb_key key;  /* without an entry, its name is in the text of the batch, */
    struct bytes value;  /* and so is this */
    struct slot *slot;
    uint64_t hash, offset;
    uint32_t expected; /* keys in the slot */
};

struct rdb_insert_batch {
    size_t count, text_len;
    struct rdb_insert_item items[BATCH];
    char text[TEXT];
};

struct rdb_inserter {
    struct store *store;
    bool replace;
    /* Used only by the caller: */
    bool has_thread;
    bool is_ahead; /* the thread has fallen behind */
    uint32_t expected;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    /* Guarded by the mutex. The caller owns the batch number `filled`, the thread those from
     * `inserted` to it. */
    uint64_t filled, inserted;
    bool is_complete; /* no more batches will come */
    bool failed;
    struct error error; /* owned by the thread until it has ended */
    struct rdb_insert_batch batches[BATCHES];
};

struct rdb_inserter *rdb_inserter_create(struct store *store, bool replace)
{
    struct rdb_inserter *inserter = memory_alloc_zeroed(1, sizeof(*inserter));
    inserter->store = store;
    inserter->replace = replace;
    pthread_mutex_init(&inserter->mutex, NULL);
    pthread_cond_init(&inserter->changed, NULL);
    return inserter;
}

void rdb_inserter_expect(struct rdb_inserter *inserter, uint64_t keys)
{
    uint64_t expected = keys / SLOT_COUNT;
    inserter->expected = expected < UINT32_MAX ? (uint32_t)expected : UINT32_MAX;
}

/* --- entries of strings --- */

/* Requests the pages of new memory, which mostly lie one after the other. */
static void rdb_insert_prepare_memory(char *const *memory, size_t count)
{
    uintptr_t page = (uintptr_t)getpagesize(), start = 0, end = 0;
    for (size_t i = 0; i < count; i++) {
        uintptr_t at = (uintptr_t)memory[i] & ~(page - 1);
        if (at == end && start != 0) {
            end += page;
        } else if (memory[i] && (at < start || at > end)) {
            new_memory_request((void *)start, end - start);
            start = at;
            end = at + page;
        }
    }
    new_memory_request((void *)start, end - start);
}

/* Makes the entries that the batch has only as text. */
static void rdb_insert_make_entries(struct rdb_insert_batch *batch)
{
    char *memory[BATCH] = {};
    for (size_t i = 0; i < batch->count; i++) {
        const struct rdb_insert_item *item = &batch->items[i];
        size_t size =
            item->entry ? 0 : entry_short_text_size(item->key.name, item->value, item->key.expiry);
        if (size > 0)
            memory[i] = memory_alloc(size);
    }
    rdb_insert_prepare_memory(memory, batch->count);
    for (size_t i = 0; i < batch->count; i++) {
        struct rdb_insert_item *item = &batch->items[i];
        const struct rdb_key *key = &item->key;
        if (memory[i])
            item->entry = entry_write_short_text(memory[i], key->name, item->value, key->expiry);
        else if (!item->entry)
            item->entry = entry_create_string(key->name, item->value, key->expiry);
    }
}

/* --- the thread --- */

static void rdb_insert_set_access(struct entry *entry, const struct rdb_key *key, int64_t now)
{
    access_begin(entry, now);
    if (access_is_lfu() && key->freq != RDB_NO_FREQ)
        access_set_count(entry, now, (unsigned)key->freq);
    else if (!access_is_lfu() && key->idle != RDB_NO_IDLE)
        access_set_idle(entry, now, key->idle);
}

static bool rdb_insert_entry(
    struct rdb_inserter *inserter, const struct rdb_insert_item *item, struct entry *entry)
{
    struct slot *slot = item->slot;
    slot_lock_acquire(&slot->lock);
    table_reserve(&slot->table, item->expected);
    table_cell *cell = store_find(slot, item->hash, entry_key(entry));
    if (!cell)
        store_insert(inserter->store, slot, item->hash, entry);
    else if (inserter->replace)
        store_replace(inserter->store, slot, cell, entry);
    slot_lock_release(&slot->lock);
    return !cell || inserter->replace;
}

static void rdb_insert_refuse(
    struct error *error, const struct rdb_insert_item *item, const struct entry *entry)
{
    error_set(error, "duplicate key in the file");
    rdb_blame_key(rdb_value_shown_name(entry_key(entry)), item->key.type, item->offset, error);
}

static bool rdb_insert_batch(
    struct rdb_inserter *inserter, const struct rdb_insert_batch *batch, bool ok)
{
    const struct rdb_insert_item *items = batch->items;
    int64_t now = clock_unix_ms();
    for (size_t i = 0; i < batch->count; i++) {
        if (i + 2 * AHEAD < batch->count)
            __builtin_prefetch(items[i + 2 * AHEAD].slot, 1);
        if (i + AHEAD < batch->count)
            table_prefetch_bucket(&items[i + AHEAD].slot->table, items[i + AHEAD].hash);
        struct entry *entry = items[i].entry;
        rdb_insert_set_access(entry, &items[i].key, now);
        if (ok && rdb_insert_entry(inserter, &items[i], entry))
            continue;
        if (ok)
            rdb_insert_refuse(&inserter->error, &items[i], entry);
        ok = false;
        entry_free(entry);
    }
    return ok;
}

/* Called with the mutex held, which it releases while it inserts the oldest batch. */
static void rdb_inserter_step(struct rdb_inserter *inserter)
{
    struct rdb_insert_batch *batch = &inserter->batches[inserter->inserted % BATCHES];
    bool ok = !inserter->failed;
    pthread_mutex_unlock(&inserter->mutex);
    rdb_insert_make_entries(batch);
    ok = rdb_insert_batch(inserter, batch, ok);
    batch->count = batch->text_len = 0;
    pthread_mutex_lock(&inserter->mutex);
    inserter->failed = !ok;
    inserter->inserted++;
    pthread_cond_signal(&inserter->changed);
}

static void *rdb_inserter_run(void *context)
{
    struct rdb_inserter *inserter = context;
    thread_enter("rdb inserter", THREAD_SERVER);
    pthread_mutex_lock(&inserter->mutex);
    while (inserter->inserted < inserter->filled || !inserter->is_complete)
        if (inserter->inserted < inserter->filled)
            rdb_inserter_step(inserter);
        else
            pthread_cond_wait(&inserter->changed, &inserter->mutex);
    pthread_mutex_unlock(&inserter->mutex);
    return NULL;
}

/* --- the caller --- */

/* Hands over the batch that the caller has filled, and waits until the next one is free. Without a
 * thread (the file is small, or no thread can be created), the batch is inserted here. */
static bool rdb_inserter_hand_over(struct rdb_inserter *inserter)
{
    if (inserter->is_ahead)
        rdb_insert_make_entries(&inserter->batches[inserter->filled % BATCHES]);
    pthread_mutex_lock(&inserter->mutex);
    inserter->filled++;
    pthread_cond_signal(&inserter->changed);
    if (!inserter->has_thread)
        rdb_inserter_step(inserter);
    while (inserter->filled - inserter->inserted == BATCHES)
        pthread_cond_wait(&inserter->changed, &inserter->mutex);
    inserter->is_ahead = inserter->filled - inserter->inserted >= BEHIND;
    bool ok = !inserter->failed;
    pthread_mutex_unlock(&inserter->mutex);
    return ok;
}

static bool rdb_inserter_add_item(
    struct rdb_inserter *inserter, unsigned database, struct rdb_insert_item item)
{
    struct rdb_insert_batch *batch = &inserter->batches[inserter->filled % BATCHES];
    item.slot = store_slot(inserter->store, database, slot_of_key(item.key.name));
    item.hash = store_hash(inserter->store, item.key.name);
    item.expected = inserter->expected;
    batch->items[batch->count++] = item;
    if (batch->count < BATCH)
        return true;
    if (!inserter->has_thread)
        inserter->has_thread =
            pthread_create(&inserter->thread, NULL, rdb_inserter_run, inserter) == 0;
    return rdb_inserter_hand_over(inserter);
}

bool rdb_inserter_add(struct rdb_inserter *inserter, unsigned database, const struct rdb_key *key,
    struct entry *entry, uint64_t offset)
{
    return rdb_inserter_add_item(inserter, database,
        (struct rdb_insert_item){ .key = *key, .entry = entry, .offset = offset });
}

static struct bytes rdb_insert_copy(struct rdb_insert_batch *batch, struct bytes bytes)
{
    char *copy = &batch->text[batch->text_len];
    if (bytes.len > 0)
        memcpy(copy, bytes.data, bytes.len);
    batch->text_len += bytes.len;
    return (struct bytes){ copy, bytes.len };
}

bool rdb_inserter_add_string(struct rdb_inserter *inserter, unsigned database,
    const struct rdb_key *key, struct bytes value, uint64_t offset)
{
    struct rdb_insert_batch *batch = &inserter->batches[inserter->filled % BATCHES];
    struct rdb_insert_item item = { .key = *key, .offset = offset };
    if (key->name.len + value.len > TEXT - batch->text_len) {
        item.entry = entry_create_string(key->name, value, key->expiry);
    } else {
        item.key.name = rdb_insert_copy(batch, key->name);
        item.value = rdb_insert_copy(batch, value);
    }
    return rdb_inserter_add_item(inserter, database, item);
}

bool rdb_inserter_finish(struct rdb_inserter *inserter, struct error *error)
{
    rdb_inserter_hand_over(inserter);
    if (inserter->has_thread) {
        pthread_mutex_lock(&inserter->mutex);
        inserter->is_complete = true;
        pthread_cond_signal(&inserter->changed);
        pthread_mutex_unlock(&inserter->mutex);
        pthread_join(inserter->thread, NULL);
    }
    bool ok = !inserter->failed;
    if (!ok)
        *error = inserter->error;
    pthread_mutex_destroy(&inserter->mutex);
    pthread_cond_destroy(&inserter->changed);
    free(inserter);
    return ok;
}
