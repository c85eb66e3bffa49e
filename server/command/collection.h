/* Key handling shared by the commands on hashes, lists, sets and sorted sets. When a collection
 * becomes empty, its key is deleted. The caller holds the lock of the key's slot. */
#ifndef SERVER_COMMAND_COLLECTION_H
#define SERVER_COMMAND_COLLECTION_H

#include "server/dispatch/key.h"

/* Ends a change of the key's value: puts the value back, whose encoding and address may have
 * changed (before the change, key_will_change was called). If the key does not exist it is created,
 * without an expiry. Takes over the value. */
void collection_end_change(
    struct call *call, struct key *key, enum type_id type, enum encoding encoding, void *value);

/* Deletes an existing key whose collection has become empty, with the event "del". */
void collection_delete(struct call *call, struct key *key);

/* Stores a command's result under a key, with `event` (of the class); replaces what the key held.
 * Takes over the entry. entry NULL: the result is empty, so the key is deleted if it exists. */
void collection_store_result(struct call *call, struct key *key, struct entry *entry,
    enum notify_class class, const char *event);

#endif
