/* The hash that a key holds: what the commands on hashes share. The caller holds the lock of the
 * key's slot. */
#ifndef SERVER_COMMAND_HASH_KEY_H
#define SERVER_COMMAND_HASH_KEY_H

#include "server/dispatch/key.h"
#include "server/type/hash.h"

/* The entry is of TYPE_HASH. Valid until the key changes. Clients don't see fields that have
 * expired; the primary's stream and files do, because they delete fields explicitly. */
static inline struct hash hash_from_entry(const struct call *call, const struct entry *entry)
{
    return (
        struct hash){ entry_value(entry), entry->encoding, call_from_client(call) ? call->now : 0 };
}

/* The key's hash, ready for a change, or a new one if the key does not exist. */
struct hash hash_begin_change(struct call *call, struct key *key);
void hash_end_change(struct call *call, struct key *key, const struct hash *hash);
/* Sets a field of a hash that is ready for a change. Returns whether the field is new. */
bool hash_put_field(struct hash *hash, struct bytes field, struct bytes value, int64_t expiry);
/* Call before putting `count` fields: converts a listpack that they won't fit into now, instead of
 * searching it for each of them first. */
void hash_expect_fields(struct hash *hash, size_t count);

/* To be called before a write command whose effect depends on whether the field exists: if it has
 * expired and is only hidden, it is deleted now, here and on the replicas. So is the key if that
 * was its last field. */
void hash_bury_field(struct call *call, struct key *key, struct bytes field);

#endif
