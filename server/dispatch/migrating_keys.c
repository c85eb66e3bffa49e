#include "server/dispatch/migrating_keys.h"
#include "server/request/command_keys.h"

#include "common/memory.h"
#include <pthread.h>
#include <stdlib.h>

struct migrating_key {
    struct migrating_key *next;
    const struct slot *slot;
    uint64_t hash;
    size_t key_len;
    char key[];
};

/* A hash table of lists. It does not grow: a MIGRATE marks 250 keys at a time, and only one within
 * a transaction marks more. The mutex guards it. */
enum { BUCKETS = 4096 };
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct migrating_key *buckets[BUCKETS];
atomic_size_t migrating_keys_count; /* decremented under the mutex */
static atomic_size_t in_transit;    /* marked keys; unlike the count above, not frozen slots */

/* Whether a request waits until there are none. Only set while there are some, so that the last one
 * ends it. Written under the mutex. */
static atomic_bool all_awaited;

bool migrating_keys_await_end(struct slot *slot)
{
    slot->migration_awaited = slot->migrating_keys > 0; /* as all_awaited */
    return slot->migration_awaited;
}

bool migrating_keys_await_end_of_all(void)
{
    if (!migrating_keys_any())
        return false;
    pthread_mutex_lock(&mutex);
    bool any = migrating_keys_any();
    atomic_store(&all_awaited, any);
    pthread_mutex_unlock(&mutex);
    return any;
}

bool migrating_keys_are_in_transit(void)
{
    return atomic_load(&in_transit) > 0;
}

bool migrating_keys_are_awaited(const struct slot *slot)
{
    return slot->migration_awaited || atomic_load(&all_awaited);
}

static struct migrating_key **migrating_keys_find(
    const struct slot *slot, uint64_t hash, struct bytes key)
{
    struct migrating_key **at = &buckets[hash % BUCKETS];
    while (*at && !((*at)->hash == hash && (*at)->slot == slot && (*at)->key_len == key.len &&
                      memcmp((*at)->key, key.data, key.len) == 0))
        at = &(*at)->next;
    return at;
}

bool migrating_keys_include(const struct slot *slot, uint64_t hash, struct bytes key)
{
    if (slot->migrating_keys == 0 || slot->frozen)
        return slot->frozen;
    pthread_mutex_lock(&mutex);
    bool found = *migrating_keys_find(slot, hash, key) != NULL;
    pthread_mutex_unlock(&mutex);
    return found;
}

/* Whether one of the slots that are locked for a script or its transaction has such a key. */
static bool migrating_keys_are_held(const struct command_run *run)
{
    if (run->holds_all_slots)
        return migrating_keys_await_end_of_all();
    bool found = false;
    for (size_t i = 0; i < run->held_count; i++)
        found |= migrating_keys_await_end(run->held[i]);
    return found;
}

bool migrating_keys_block(const struct call *call)
{
    const struct command *command = call->entry->command;
    if (!call_from_client(call))
        return false;
    /* A change of scripts may turn a later script of its transaction into one that writes. */
    if (command->runs_script || command->changes_scripts)
        return command_request_flags(command, call->argv, call->argc) &
                   (CMD_WRITE | CMD_MAY_REPLICATE) &&
               migrating_keys_are_held(&call->executor->run);
    if (!(command->flags & CMD_WRITE))
        return false;
    /* MIGRATE waits for such keys itself, since it may have many. */
    if (command->flags & CMD_MOVES_KEYS && !call->session->transaction)
        return false;
    struct command_keys keys;
    command_keys_find(&keys, command, call->argv, call->argc);
    bool blocks = false;
    for (int i = 0; i < keys.count && !blocks; i++) {
        struct bytes key = call->argv[keys.positions[i]];
        const struct slot *slot = store_slot(call->store, call->database, slot_of_key(key));
        blocks = slot->migrating_keys > 0 &&
                 migrating_keys_include(slot, store_hash(call->store, key), key);
    }
    command_keys_free(&keys);
    return blocks;
}

void migrating_keys_begin(struct slot *slot, uint64_t hash, struct bytes key)
{
    struct migrating_key *item = memory_alloc(sizeof(*item) + key.len);
    *item = (struct migrating_key){ .slot = slot, .hash = hash, .key_len = key.len };
    memcpy(item->key, key.data, key.len);
    pthread_mutex_lock(&mutex);
    item->next = buckets[hash % BUCKETS];
    buckets[hash % BUCKETS] = item;
    pthread_mutex_unlock(&mutex);
    atomic_fetch_add(&migrating_keys_count, 1);
    atomic_fetch_add(&in_transit, 1);
    slot->migrating_keys++;
}

bool migrating_keys_end(struct slot *slot, uint64_t hash, struct bytes key)
{
    pthread_mutex_lock(&mutex);
    struct migrating_key **at = migrating_keys_find(slot, hash, key), *item = *at;
    bool was_awaited = false;
    if (item) {
        *at = item->next;
        if (atomic_fetch_sub(&migrating_keys_count, 1) == 1)
            was_awaited = atomic_exchange(&all_awaited, false);
    }
    pthread_mutex_unlock(&mutex);
    if (!item)
        return false;
    free(item);
    atomic_fetch_sub(&in_transit, 1);
    if (--slot->migrating_keys == 0 && slot->migration_awaited) {
        slot->migration_awaited = false;
        was_awaited = true;
    }
    return was_awaited;
}

void migrating_keys_set_frozen(struct slot *slot, bool frozen)
{
    if (slot->frozen == frozen)
        return;
    slot->frozen = frozen;
    if (frozen) {
        atomic_fetch_add(&migrating_keys_count, 1);
        slot->migrating_keys++;
        return;
    }
    pthread_mutex_lock(&mutex);
    if (atomic_fetch_sub(&migrating_keys_count, 1) == 1)
        atomic_store(&all_awaited, false);
    pthread_mutex_unlock(&mutex);
    if (--slot->migrating_keys == 0)
        slot->migration_awaited = false;
}
