#include "server/dispatch/key.h"

#include "server/dispatch/block.h"
#include "server/dispatch/expire_cycle.h"
#include "server/dispatch/watch.h"
#include "server/pubsub/notify.h"
#include "server/pubsub/tracking.h"
#include "server/request/command_keys.h"
#include "server/request/condition.h"
#include "server/request/pause.h"
#include "server/store/access.h"
#include "server/sys/latency_events.h"
#include <stdio.h>
#include <stdlib.h>

/* In debug and sanitizer builds a command may use only the keys that dispatch finds in its request:
 * others would escape the ACL, the redirects and the locks. Commands without key specifications
 * lock slots themselves (DEBUG OBJECT). */
#ifdef SLOTD_CHECKS
/* The keys of the last long request, with a bit for each argument: finding them again for each key
 * would take too long. */
static thread_local struct {
    const struct bytes *argv;
    int argc;
    uint64_t hash; /* of the first key */
    uint8_t bits[1024 * 1024 / 8];
} key_declared;

static void key_remember_declared(const struct call *call, const struct command_keys *keys)
{
    key_declared.argv = call->argv;
    key_declared.argc = call->argc;
    key_declared.hash = call->hash;
    memset(key_declared.bits, 0, (size_t)call->argc / 8 + 1);
    for (int i = 0; i < keys->count; i++)
        key_declared.bits[keys->positions[i] / 8] |= (uint8_t)(1 << keys->positions[i] % 8);
}

static bool key_is_remembered(const struct call *call, int index)
{
    return key_declared.argv == call->argv && key_declared.argc == call->argc &&
           key_declared.hash == call->hash && key_declared.bits[index / 8] & 1 << index % 8;
}

static bool key_is_declared(const struct call *call, int index)
{
    bool is_long = call->argc > COMMAND_KEYS_FEW, found = false;
    if (call->argc >= (int)sizeof(key_declared.bits) * 8 ||
        (is_long && key_is_remembered(call, index)))
        return true;
    struct command_keys keys;
    command_keys_find(&keys, call->entry->command, call->argv, call->argc);
    for (int i = 0; i < keys.count && !found; i++)
        found = keys.positions[i] == index;
    if (is_long)
        key_remember_declared(call, &keys);
    command_keys_free(&keys);
    return found;
}

static void key_check_declared(const struct call *call, int index)
{
    const struct command *command = call->entry->command;
    int other = 0;
    if (!command->keys ||
        (command->find_other_database &&
            command->find_other_database(call->argv, call->argc, &other) > 0 && other == index))
        return;
    if (key_is_declared(call, index))
        return;
    fprintf(stderr, "CHECK FAILED: %s uses argument %d as a key, which was not found as one\n",
        call->entry->name, index);
    abort();
}
#else
static inline void key_check_declared(const struct call *call, int index)
{
}
#endif

bool key_find(struct call *call, int index, struct key *key)
{
    key_check_declared(call, index);
    key->name = call->argv[index];
    if (call->first_key == index) {
        key->slot = call->slot;
        key->hash = call->hash;
    } else {
        key->slot = call->one_slot
                        ? call->slot
                        : store_slot(call->store, call->database, slot_of_key(key->name));
        key->hash = store_hash(call->store, key->name);
    }
    key->cell = store_find(key->slot, key->hash, key->name);
    key->entry = key->cell ? table_cell_entry(key->cell) : NULL;
    return key->entry;
}

static void key_clear(struct key *key)
{
    key->cell = NULL;
    key->entry = NULL;
}

/* Hides an expired key. A primary also removes it, unless clients are paused. A replica waits for
 * the DEL of its primary, whose own commands still see the key. But a client's write always removes
 * it, because it may recreate the key: on a writable replica, or in a script during a shutdown. */
static void key_check_expiry(struct call *call, struct key *key)
{
    if (!key->entry || !entry_is_expired(key->entry, call->now))
        return;
    if (!call_from_client(call))
        return;
    bool is_replica = condition_all() & CONDITION_REPLICA;
    if (call->entry->command->flags & CMD_WRITE || !(is_replica || pause_is_on())) {
        int64_t begin = latency_event_begin();
        store_remove(call->store, key->slot, key->hash, key->cell);
        latency_event_end("expire-del", begin);
        watch_touch(key->slot, key->name);
        tracking_touch(call->executor, 0, key->name);
        block_signal(call, key);
        call_side_effect(call, (struct bytes[]){ expire_cycle_command(), key->name }, 2);
        key_notify(call, key, NOTIFY_EXPIRED, "expired");
        counter_add(&call->executor->counters.expired, 1);
    }
    key_clear(key);
}

bool key_peek(struct call *call, int index, struct key *key)
{
    key_find(call, index, key);
    key_check_expiry(call, key);
    return key->entry;
}

bool key_write(struct call *call, int index, struct key *key)
{
    key_find(call, index, key);
    key_check_expiry(call, key);
    if (key->entry && !(call->session->flags & SESSION_NO_TOUCH))
        access_touch(key->entry, call->now);
    return key->entry;
}

bool key_read(struct call *call, int index, struct key *key)
{
    bool there = key_write(call, index, key);
    struct executor_counters *counters = &call->executor->counters;
    counter_add(there ? &counters->keyspace_hits : &counters->keyspace_misses, 1);
    if (!there)
        key_notify(call, key, NOTIFY_KEY_MISS, "keymiss");
    return there;
}

static bool key_has_type(struct call *call, struct key *key, enum type_id type, bool *wrong)
{
    *wrong = key->entry && key->entry->type != type;
    if (*wrong)
        call_error_type(call);
    return key->entry && !*wrong;
}

bool key_read_type(struct call *call, int index, enum type_id type, struct key *key, bool *wrong)
{
    key_read(call, index, key);
    return key_has_type(call, key, type, wrong);
}

bool key_write_type(struct call *call, int index, enum type_id type, struct key *key, bool *wrong)
{
    key_write(call, index, key);
    return key_has_type(call, key, type, wrong);
}

/* A writable replica must itself remove the keys whose expiry its own clients have set
 * (expire_cycle.c). */
static void key_note_expiry(const struct call *call, struct entry *entry)
{
    bool here = condition_all() & CONDITION_REPLICA && call_from_client(call);
    entry->flags &= ~(unsigned)ENTRY_EXPIRES_HERE;
    entry->flags |= here ? ENTRY_EXPIRES_HERE : 0;
}

void key_set(struct call *call, struct key *key, struct entry *entry)
{
    if (entry->flags & ENTRY_EXPIRES)
        key_note_expiry(call, entry);
    /* A new value inherits the access frequency of the old one. */
    if (key->cell && access_is_lfu())
        entry->access = key->entry->access;
    else
        access_begin(entry, call->now);
    if (key->cell) {
        store_replace(call->store, key->slot, key->cell, entry);
    } else {
        key->cell = store_insert(call->store, key->slot, key->hash, entry);
        key_notify(call, key, NOTIFY_NEW, "new");
    }
    key->entry = entry;
    watch_touch(key->slot, key->name);
    tracking_touch(call->executor, call->session->id, key->name);
    block_signal(call, key);
    call_changed(call);
}

void key_delete(struct call *call, struct key *key)
{
    store_remove(call->store, key->slot, key->hash, key->cell);
    key_clear(key);
    watch_touch(key->slot, key->name);
    tracking_touch(call->executor, call->session->id, key->name);
    block_signal(call, key);
    call_changed(call);
}

void key_will_change(struct call *call, struct key *key)
{
    store_will_change(call->store, key->slot, key->entry);
    entry_own_value(key->entry);
}

void key_did_change(struct call *call, struct key *key)
{
    watch_touch(key->slot, key->name);
    tracking_touch(call->executor, call->session->id, key->name);
    call_changed(call);
}

void key_set_expiry(struct call *call, struct key *key, int64_t expiry)
{
    store_set_expiry(call->store, key->slot, key->cell, expiry);
    key->entry = table_cell_entry(key->cell);
    key_note_expiry(call, key->entry);
    key_did_change(call, key);
}
