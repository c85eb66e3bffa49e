/* Keys that are being migrated: MIGRATE has sent them, and waits for the reply of the other node.
 * Meanwhile they can be read but not changed: requests that would change them are tried again
 * later. */
#ifndef SERVER_DISPATCH_MIGRATING_KEYS_H
#define SERVER_DISPATCH_MIGRATING_KEYS_H

#include "server/request/call.h"

/* Whether the command would write to such a key. The slots of its keys are locked. A script that
 * may write must not even begin while a key of its slots is being migrated: it can't wait later for
 * the end of the MIGRATE, which needs these slots. */
bool migrating_keys_block(const struct call *call);
/* Whether there is any such key; if not, the call above is not needed. A thread that has locked a
 * slot sees the marks that were made under its lock. */
extern atomic_size_t migrating_keys_count;
static inline bool migrating_keys_any(void)
{
    return atomic_load_explicit(&migrating_keys_count, memory_order_relaxed) > 0;
}

/* Whether a MIGRATE may still delete keys that it has sent. A failover waits for that after it has
 * paused writes, or the keys would remain on both sides. Any thread. */
bool migrating_keys_are_in_transit(void);

/* Whether the key is being migrated. Its slot is locked; hash: its store_hash. */
bool migrating_keys_include(const struct slot *slot, uint64_t hash, struct bytes key);

/* For requests that need the slot, or all slots, without such keys. Returns whether there are any:
 * then the request is to be tried again, and MIGRATE does not start sending any more keys of the
 * slot, or of any slot, until these are done. Otherwise several MIGRATEs could keep the request
 * waiting for as long as they have keys. The slot is locked. */
bool migrating_keys_await_end(struct slot *slot);
bool migrating_keys_await_end_of_all(void);
/* Whether a request waits like this. The slot is locked. */
bool migrating_keys_are_awaited(const struct slot *slot);

/* Mark and unmark a key; the slot is locked. After migrating_keys_end and unlocking, call
 * executor_retry_all, which retries the waiting requests. If it returned true, one of them was
 * waiting only for this key: let it go first. */
void migrating_keys_begin(struct slot *slot, uint64_t hash, struct bytes key);
bool migrating_keys_end(struct slot *slot, uint64_t hash, struct bytes key);
/* Marks or unmarks all keys of a locked slot, including those that don't exist: an atomic slot
 * migration is handing the slot over. After unmarking and unlocking, call executor_retry_all. */
void migrating_keys_set_frozen(struct slot *slot, bool frozen);

#endif
