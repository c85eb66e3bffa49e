#include "server/command/hash_key.h"

#include "server/command/collection.h"
#include "server/config/config.h"
#include "server/dispatch/watch.h"
#include "server/pubsub/tracking.h"

struct hash hash_begin_change(struct call *call, struct key *key)
{
    if (!key->entry)
        return hash_create();
    key_will_change(call, key);
    return hash_from_entry(call, key->entry);
}

void hash_end_change(struct call *call, struct key *key, const struct hash *hash)
{
    bool is_timed = hash_timed_count(hash) > 0;
    collection_end_change(call, key, TYPE_HASH, hash->encoding, hash->value);
    if (is_timed || key->entry->flags & ENTRY_COUNTED_TIMED)
        store_recount_hash(call->store, key->slot, key->entry);
    if (is_timed)
        store_expect_expiry(call->store, key->slot, hash_next_expiry(hash));
}

void hash_expect_fields(struct hash *hash, size_t count)
{
    if (count > LISTPACK_FEW && count > (size_t)config_number(CONFIG_HASH_MAX_LISTPACK_ENTRIES))
        hash_make_table(hash);
}

bool hash_put_field(struct hash *hash, struct bytes field, struct bytes value, int64_t expiry)
{
    struct hash_limits limits = { (size_t)config_number(CONFIG_HASH_MAX_LISTPACK_ENTRIES),
        (size_t)config_number(CONFIG_HASH_MAX_LISTPACK_VALUE) };
    return hash_set(hash, field, value, expiry, &limits);
}

void hash_bury_field(struct call *call, struct key *key, struct bytes field)
{
    int64_t expiry;
    struct hash hash = hash_from_entry(call, key->entry);
    hash.now = 0;
    if (hash_timed_count(&hash) == 0 || !call_from_client(call) ||
        !hash_get_expiry(&hash, field, &expiry) || expiry >= call->now)
        return;
    key_will_change(call, key);
    hash = hash_from_entry(call, key->entry);
    hash.now = 0;
    hash_remove(&hash, field);
    store_recount_hash(call->store, key->slot, key->entry);
    call_side_effect(call, (struct bytes[]){ BYTES("HDEL"), key->name, field }, 3);
    key_notify(call, key, NOTIFY_HASH, "hexpired");
    watch_touch(key->slot, key->name);
    tracking_touch(call->executor, 0, key->name);
    if (hash_count(&hash) == 0)
        collection_delete(call, key);
}
