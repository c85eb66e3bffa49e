/* Keys, as commands use them. Looking a key up also checks its expiry and notes the access;
 * changing it also informs watchers, trackers and waiting clients. The slot of the key is locked:
 * dispatch has done that. */
#ifndef SERVER_DISPATCH_KEY_H
#define SERVER_DISPATCH_KEY_H

#include "server/pubsub/notify.h"
#include "server/request/call.h"

/* A key and, if it exists, its entry. Valid until the next key is added to the slot or removed. */
struct key {
    struct bytes name;
    struct slot *slot;
    uint64_t hash;
    table_cell *cell; /* NULL: the key does not exist */
    struct entry *entry;
};

/* Look up argv[index], and return whether the key exists. An expired key does not: a primary
 * removes it and journals a DEL, a replica leaves that to its primary. key_read counts a hit or a
 * miss; both set the access time. */
bool key_read(struct call *call, int index, struct key *key);
bool key_write(struct call *call, int index, struct key *key);
/* Finds argv[index] whether or not it has expired, for DEBUG. */
bool key_find(struct call *call, int index, struct key *key);
/* The same without counting and without setting the access time: for DUMP and the like. */
bool key_peek(struct call *call, int index, struct key *key);
/* Like key_read and key_write, for one type. If the value has another type, they reply WRONGTYPE,
 * set *wrong and return false. */
bool key_read_type(struct call *call, int index, enum type_id type, struct key *key, bool *wrong);
bool key_write_type(struct call *call, int index, enum type_id type, struct key *key, bool *wrong);

/* Stores the entry under the key, and takes it over. An old entry is removed with its expiry: copy
 * that first if it is to stay. Calls call_changed. */
void key_set(struct call *call, struct key *key, struct entry *entry);
/* Removes a key that exists. Calls call_changed. */
void key_delete(struct call *call, struct key *key);
/* Call these before and after a change in place. The first may replace a shared value with a
 * private copy: read the pointer to the value afterwards. The second calls call_changed. */
void key_will_change(struct call *call, struct key *key);
void key_did_change(struct call *call, struct key *key);
/* Sets the expiry of a key that exists, or removes it (ENTRY_NO_EXPIRY). Calls call_changed. */
void key_set_expiry(struct call *call, struct key *key, int64_t expiry);

/* Sends a keyspace event of the key ("lpush", "del") if notify-keyspace-events asks for it. */
static inline void key_notify(
    struct call *call, const struct key *key, enum notify_class class, const char *event)
{
    if (__builtin_expect(
            atomic_load_explicit(&notify_classes, memory_order_relaxed) & (uint32_t)class, 0))
        notify_send(call, key->name, class, event);
}

/* For OBJECT: counts a hit or a miss, but sends no keymiss event, and leaves the access time
 * alone. */
static inline bool key_look_quietly(struct call *call, int index, struct key *key)
{
    bool there = key_peek(call, index, key);
    struct executor_counters *counters = &call->executor->counters;
    counter_add(there ? &counters->keyspace_hits : &counters->keyspace_misses, 1);
    return there;
}

/* For commands that ask about a key without using it (EXISTS, TYPE, TTL): as key_read, but leaves
 * the access time alone. */
static inline bool key_look(struct call *call, int index, struct key *key)
{
    bool there = key_look_quietly(call, index, key);
    if (!there)
        key_notify(call, key, NOTIFY_KEY_MISS, "keymiss");
    return there;
}

#endif
