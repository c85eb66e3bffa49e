#include "server/dispatch/watch.h"

#include "common/memory.h"
#include "server/request/info.h"
#include "server/sys/periodic.h"
#include <pthread.h>
#include <stdlib.h>

/* All that a session watches, until EXEC or UNWATCH. It may outlive the session: while a script
 * holds a slot for long, watches can't leave that slot. */
struct watcher {
    struct store *store;
    struct watch *watches; /* used by the thread of its executor only, as are these three */
    size_t count, memory;
    struct watcher *next; /* in executor->old_watchers */
    atomic_bool broken;   /* set by any thread that changes a watched key, under its slot's lock */
};

/* A watched key. It is in three lists: that of the slot, guarded by the slot's lock; that of the
 * watcher; and that of its bucket in the index. The first and the last are doubly linked, so that a
 * watcher can leave them quickly. */
struct watch {
    struct watch *next_of_watcher;
    struct watch *next, **previous;
    struct watch *next_in_bucket, **previous_in_bucket;
    struct watcher *watcher;
    struct slot *slot;
    uint64_t hash;
    size_t key_len;
    bool expired_already;
    char key[];
};

/* All watches by the hash of their key, since a client may watch 100,000 keys of one slot. Each
 * mutex guards every 64th bucket; it is taken under the lock of the watch's slot. */
enum { BUCKETS = 1 << 16, MUTEXES = 64 };
static struct watch *buckets[BUCKETS];
static pthread_mutex_t mutexes[MUTEXES] = { [0 ... MUTEXES - 1] = PTHREAD_MUTEX_INITIALIZER };

/* For INFO: sessions with a watcher, and distinct keys in the index. Any thread. */
static atomic_size_t watching_sessions, watched_keys;

static struct watch **watch_lock_bucket(uint64_t hash)
{
    pthread_mutex_lock(&mutexes[hash % MUTEXES]);
    return &buckets[hash % BUCKETS];
}

static void watch_unlock_bucket(uint64_t hash)
{
    pthread_mutex_unlock(&mutexes[hash % MUTEXES]);
}

static bool watch_is_for(const struct watch *watch, const struct slot *slot, struct bytes key)
{
    return watch->slot == slot && watch->key_len == key.len &&
           memcmp(watch->key, key.data, key.len) == 0;
}

/* Looks through the lists of the watcher and of the bucket at once, because either may be very long
 * (many sessions watch one key): the shorter one decides. */
static bool watch_exists(
    const struct watcher *watcher, const struct slot *slot, uint64_t hash, struct bytes key)
{
    const struct watch *mine = watcher->watches, *its = *watch_lock_bucket(hash);
    bool found = false;
    for (; mine && its && !found; mine = mine->next_of_watcher, its = its->next_in_bucket)
        found = watch_is_for(mine, slot, key) ||
                (its->watcher == watcher && watch_is_for(its, slot, key));
    watch_unlock_bucket(hash);
    return found;
}

/* Whether the bucket has a watch for the same key. Its mutex is held, and the watch is not in
 * it. */
static bool watch_has_twin(const struct watch *watch, const struct watch *bucket)
{
    struct bytes key = { watch->key, watch->key_len };
    while (bucket && !(bucket->hash == watch->hash && watch_is_for(bucket, watch->slot, key)))
        bucket = bucket->next_in_bucket;
    return bucket != NULL;
}

static void watch_enter_bucket(struct watch *watch)
{
    struct watch **bucket = watch_lock_bucket(watch->hash);
    if (!watch_has_twin(watch, *bucket))
        atomic_fetch_add(&watched_keys, 1);
    watch->next_in_bucket = *bucket;
    watch->previous_in_bucket = bucket;
    if (*bucket)
        (*bucket)->previous_in_bucket = &watch->next_in_bucket;
    *bucket = watch;
    watch_unlock_bucket(watch->hash);
}

static void watch_leave_bucket(struct watch *watch)
{
    struct watch **bucket = watch_lock_bucket(watch->hash);
    *watch->previous_in_bucket = watch->next_in_bucket;
    if (watch->next_in_bucket)
        watch->next_in_bucket->previous_in_bucket = watch->previous_in_bucket;
    if (!watch_has_twin(watch, *bucket))
        atomic_fetch_sub(&watched_keys, 1);
    watch_unlock_bucket(watch->hash);
}

void watch_add(struct session *session, struct slot *slot, struct bytes key, bool expired_already)
{
    struct store *store = session->executor->store;
    uint64_t hash = store_hash(store, key);
    if (!session->watcher) {
        session->watcher = memory_alloc_zeroed(1, sizeof(*session->watcher));
        session->watcher->store = store;
        atomic_fetch_add(&watching_sessions, 1);
    }
    struct watcher *watcher = session->watcher;
    if (watch_exists(watcher, slot, hash, key))
        return;
    struct watch *watch = memory_alloc(sizeof(*watch) + key.len);
    *watch = (struct watch){ .next_of_watcher = watcher->watches,
        .next = slot->watches,
        .previous = &slot->watches,
        .watcher = watcher,
        .slot = slot,
        .hash = hash,
        .key_len = key.len,
        .expired_already = expired_already };
    memcpy(watch->key, key.data, key.len);
    if (slot->watches)
        slot->watches->previous = &watch->next;
    slot->watches = watch;
    watcher->watches = watch;
    watcher->count++;
    watcher->memory += sizeof(*watch) + key.len;
    watch_enter_bucket(watch);
}

static void watch_unlink(struct watch *watch)
{
    *watch->previous = watch->next;
    if (watch->next)
        watch->next->previous = watch->previous;
    watch_leave_bucket(watch);
}

/* Removes the watches whose slots can be locked without waiting for a long script, and frees the
 * watcher if none is left. */
static bool watch_free_watcher(struct watcher *watcher, bool locked)
{
    struct watch **link = &watcher->watches;
    while (*link) {
        struct watch *watch = *link;
        if (!locked && !slot_lock_acquire_unless_long(&watch->slot->lock)) {
            link = &watch->next_of_watcher;
            continue;
        }
        *link = watch->next_of_watcher;
        watch_unlink(watch);
        if (!locked)
            slot_lock_release(&watch->slot->lock);
        free(watch);
    }
    if (watcher->watches)
        return false;
    free(watcher);
    return true;
}

static void watch_free_old(struct executor *executor, unsigned worker, unsigned workers)
{
    struct watcher **link = &executor->old_watchers;
    while (*link) {
        struct watcher *watcher = *link, *next = watcher->next;
        if (watch_free_watcher(watcher, false))
            *link = next;
        else
            link = &watcher->next;
    }
}

static void watch_free_all(struct session *session, bool locked)
{
    struct watcher *watcher = session->watcher;
    if (!watcher)
        return;
    session->watcher = NULL;
    atomic_fetch_sub(&watching_sessions, 1);
    if (watch_free_watcher(watcher, locked))
        return;
    watcher->next = session->executor->old_watchers;
    session->executor->old_watchers = watcher;
}

void watch_remove_all(struct session *session)
{
    watch_free_all(session, false);
}

void watch_remove_all_locked(struct session *session)
{
    watch_free_all(session, true);
}

static void watch_append_info(struct buffer *out)
{
    buffer_printf(out, "watching_clients:%zu\r\ntotal_watched_keys:%zu\r\n",
        atomic_load(&watching_sessions), atomic_load(&watched_keys));
}

void watch_init(void)
{
    info_register("clients", watch_append_info);
    periodic_add(watch_free_old, true);
}

bool watch_is_broken(const struct session *session)
{
    return session->watcher && atomic_load(&session->watcher->broken);
}

size_t watch_count(const struct session *session)
{
    return session->watcher ? session->watcher->count : 0;
}

size_t watch_memory(const struct session *session)
{
    return session->watcher ? session->watcher->memory : 0;
}

static struct watch *watch_first(const struct session *session)
{
    return session->watcher ? session->watcher->watches : NULL;
}

bool watch_has_expired(struct store *store, struct session *session, int64_t now_ms)
{
    for (struct watch *watch = watch_first(session); watch; watch = watch->next_of_watcher) {
        if (watch->expired_already)
            continue;
        struct bytes key = { watch->key, watch->key_len };
        table_cell *cell = store_find(watch->slot, watch->hash, key);
        if (cell && entry_is_expired(table_cell_entry(cell), now_ms))
            return true;
    }
    return false;
}

size_t watch_slots(const struct session *session, struct slot **slots, size_t max)
{
    size_t count = 0;
    for (struct watch *watch = watch_first(session); watch; watch = watch->next_of_watcher) {
        if (count < max)
            slots[count] = watch->slot;
        count++;
    }
    return count;
}

/* The key of the watch was changed or removed. */
static void watch_break(struct watch *watch)
{
    /* A key that had expired when it was watched and is only now removed has not changed. */
    if (watch->expired_already) {
        watch->expired_already = false;
        if (!store_find(watch->slot, watch->hash, (struct bytes){ watch->key, watch->key_len }))
            return;
    }
    atomic_store(&watch->watcher->broken, true);
}

void watch_touch_slow(struct slot *slot, struct bytes key)
{
    enum { FEW = 8 };
    int count = 0;
    for (struct watch *watch = slot->watches; watch && count <= FEW; watch = watch->next)
        count++;
    if (count <= FEW) { /* faster than the index */
        for (struct watch *watch = slot->watches; watch; watch = watch->next)
            if (watch_is_for(watch, slot, key))
                watch_break(watch);
        return;
    }
    uint64_t hash = store_hash(slot->watches->watcher->store, key);
    for (struct watch *watch = *watch_lock_bucket(hash); watch; watch = watch->next_in_bucket)
        if (watch_is_for(watch, slot, key))
            watch_break(watch);
    watch_unlock_bucket(hash);
}

/* A key that had already expired when it was watched has not changed. */
void watch_touch_slot(struct slot *slot)
{
    for (struct watch *watch = slot->watches; watch; watch = watch->next) {
        struct bytes key = { watch->key, watch->key_len };
        if (watch->expired_already)
            watch->expired_already = false;
        else if (store_find(slot, watch->hash, key))
            atomic_store(&watch->watcher->broken, true);
    }
}

/* For clients an expired key does not exist. So a key has not changed if it was expired or missing
 * and still is. */
void watch_touch_swap(struct slot *slot, const struct slot *other, int64_t now_ms)
{
    for (struct watch *watch = slot->watches; watch; watch = watch->next) {
        struct bytes key = { watch->key, watch->key_len };
        table_cell *next = store_find(other, watch->hash, key);
        bool was_there = store_find(slot, watch->hash, key) && !watch->expired_already;
        bool is_expired = next && entry_is_expired(table_cell_entry(next), now_ms);
        if (was_there || (next && !is_expired))
            atomic_store(&watch->watcher->broken, true);
        watch->expired_already = is_expired;
    }
}
