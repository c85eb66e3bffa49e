/* A position of a scan stays valid while the table is resized, so "the hash is before the position"
 * means "copied". Each key after the position that commands have touched is in one of two tables:
 * with its old value, or among those that did not exist. */
#include "server/store/slot_export.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/resp.h"
#include "server/store/lazy.h"
#include "server/sys/memory_usage.h"
#include <pthread.h>
#include <stdlib.h>

/* The slot that is being copied, in one database. Guarded by the lock of that slot. */
struct slot_copy {
    uint64_t position;
    struct table old_values;
    struct temporary memory; /* of the old values; otherwise evicting a key would free nothing */
    struct table created;    /* only the keys matter */
};

struct slot_export {
    struct store *store;      /* constant */
    size_t queue_max;         /* constant */
    struct slot_copy *copies; /* owned; one for each database */

    pthread_mutex_t mutex; /* guards what follows; only memory_usage.c locks under it */
    struct buffer effects;
    struct temporary memory; /* of `effects` */
    unsigned database;       /* the one selected at the end of the effects */
    const char *failure;     /* NULL: no effect is missing */
};

/* By the number of the slot. Written while that slot is locked in all databases. */
static struct slot_export *exports[SLOT_COUNT];

struct slot_export *slot_export_create(struct store *store, size_t queue_max)
{
    struct slot_export *capture = memory_alloc_zeroed(1, sizeof(*capture));
    capture->store = store;
    capture->queue_max = queue_max;
    capture->copies = memory_alloc_zeroed(store_databases(store), sizeof(*capture->copies));
    pthread_mutex_init(&capture->mutex, NULL);
    return capture;
}

void slot_export_free(struct slot_export *capture)
{
    pthread_mutex_destroy(&capture->mutex);
    temporary_free(&capture->memory, &capture->effects);
    free(capture->copies);
    free(capture);
}

/* ---- Copying ---- */

static struct slot_copy *slot_export_copy_of(
    const struct slot_export *capture, const struct slot *slot)
{
    return &capture->copies[store_slot_database(capture->store, slot)];
}

void slot_export_begin(struct slot_export *capture, unsigned number)
{
    exports[number] = capture;
    for (unsigned database = 0; database < store_databases(capture->store); database++) {
        struct slot *slot = store_slot(capture->store, database, number);
        slot->exported = slot->table.used > 0 ? SLOT_EXPORT_COPYING : SLOT_EXPORT_FOLLOWING;
    }
}

void slot_export_end(struct slot_export *capture, unsigned number)
{
    if (exports[number] != capture)
        return;
    exports[number] = NULL;
    for (unsigned database = 0; database < store_databases(capture->store); database++) {
        struct slot *slot = store_slot(capture->store, database, number);
        if (slot->exported == SLOT_EXPORT_COPYING) {
            struct temporary memory;
            struct table old_values = slot_export_finish(capture, slot, &memory);
            lazy_free_exempted_table(old_values, memory);
        }
        slot->exported = SLOT_NOT_EXPORTED;
    }
}

static bool slot_export_is_touched(const struct slot_copy *copy, uint64_t hash, struct bytes key)
{
    return table_find(&copy->old_values, hash, key) || table_find(&copy->created, hash, key);
}

bool slot_export_is_unchanged(
    const struct slot_export *capture, const struct slot *slot, const struct entry *entry)
{
    const struct slot_copy *copy = slot_export_copy_of(capture, slot);
    struct bytes key = entry_key(entry);
    return (copy->old_values.used == 0 && copy->created.used == 0) ||
           !slot_export_is_touched(copy, store_hash(capture->store, key), key);
}

void slot_export_advance(struct slot_export *capture, const struct slot *slot, uint64_t position)
{
    slot_export_copy_of(capture, slot)->position = position;
}

struct table slot_export_finish(
    struct slot_export *capture, struct slot *slot, struct temporary *memory)
{
    struct slot_copy *copy = slot_export_copy_of(capture, slot);
    struct table old_values = copy->old_values;
    *memory = copy->memory;
    lazy_free_table(copy->created);
    *copy = (struct slot_copy){};
    slot->exported = SLOT_EXPORT_FOLLOWING;
    return old_values;
}

static uint64_t slot_export_rehash(const void *store, struct bytes key)
{
    return store_hash(store, key);
}

/* old: the entry that is about to change; NULL: the key is about to be created. */
static void slot_export_touch(
    const struct store *store, const struct slot *slot, struct bytes key, const struct entry *old)
{
    struct slot_copy *copy = slot_export_copy_of(exports[store_slot_number(store, slot)], slot);
    uint64_t hash = store_hash(store, key);
    if (hash >> 32 < copy->position || slot_export_is_touched(copy, hash, key))
        return;
    struct entry *entry = old ? entry_copy(old, key, entry_expiry(old))
                              : entry_create_integer(key, 0, ENTRY_NO_EXPIRY);
    if (old)
        temporary_add(&copy->memory, memory_usage_of_allocation(entry_memory(entry)));
    table_insert(old ? &copy->old_values : &copy->created, hash, entry, slot_export_rehash, store);
}

void slot_export_will_change(
    const struct store *store, const struct slot *slot, const struct entry *entry)
{
    slot_export_touch(store, slot, entry_key(entry), entry);
}

void slot_export_will_create(const struct store *store, const struct slot *slot, struct bytes key)
{
    slot_export_touch(store, slot, key, NULL);
}

/* ---- Effects ---- */

/* The mutex is held. */
static void slot_export_fail(struct slot_export *capture, const char *reason)
{
    if (!capture->failure)
        capture->failure = reason;
    temporary_free(&capture->memory, &capture->effects);
}

void slot_export_effect(
    const struct store *store, const struct slot *slot, const struct bytes *argv, int argc)
{
    if (!slot->exported)
        return;
    struct slot_export *capture = exports[store_slot_number(store, slot)];
    unsigned database = store_slot_database(store, slot);
    pthread_mutex_lock(&capture->mutex);
    if (capture->effects.len > capture->queue_max)
        slot_export_fail(capture,
            "Clients are writing faster than the target can apply the writes: the hard "
            "client-output-buffer-limit for replicas was reached");
    if (!capture->failure && (capture->effects.len == 0 || capture->database != database)) {
        char digits[NUMBER_TEXT_MAX];
        struct bytes number = { digits, number_format(digits, database) };
        resp_write_command(&capture->effects, (struct bytes[]){ BYTES("SELECT"), number }, 2);
        capture->database = database;
    }
    if (!capture->failure)
        temporary_write_command(&capture->memory, &capture->effects, argv, (size_t)argc);
    pthread_mutex_unlock(&capture->mutex);
}

void slot_export_flushed(const struct store *store, const struct slot *slot)
{
    struct slot_export *capture = exports[store_slot_number(store, slot)];
    pthread_mutex_lock(&capture->mutex);
    slot_export_fail(capture, "Data was flushed");
    pthread_mutex_unlock(&capture->mutex);
}

bool slot_export_take_effects(struct slot_export *capture, struct buffer *effects,
    struct temporary *memory, struct error *error)
{
    pthread_mutex_lock(&capture->mutex);
    struct buffer queued = capture->effects;
    capture->effects = *effects;
    *effects = queued;
    struct temporary exempted = capture->memory;
    capture->memory = *memory;
    *memory = exempted;
    const char *failure = capture->failure;
    pthread_mutex_unlock(&capture->mutex);
    return !failure || error_set(error, "%s", failure);
}
