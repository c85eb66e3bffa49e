/* WATCH: each slot has a list of its watched keys. A thread that changes such a key tells the
 * sessions that watch it. */
#ifndef SERVER_DISPATCH_WATCH_H
#define SERVER_DISPATCH_WATCH_H

#include "server/request/call.h"

void watch_init(void); /* before the workers start */

/* The key's slot is locked. expired_already: the key exists but has expired; removing it then does
 * not count as a change. */
void watch_add(struct session *session, struct slot *slot, struct bytes key, bool expired_already);
/* Removes all watches of the session; locks their slots, one at a time. Doesn't wait for slots that
 * a script holds for long: these watches are removed later. */
void watch_remove_all(struct session *session);
/* The same if the caller has locked all slots of the watched keys. */
void watch_remove_all_locked(struct session *session);
/* Whether a watched key was changed. */
bool watch_is_broken(const struct session *session);
/* Bytes of the session's watches. */
size_t watch_memory(const struct session *session);
size_t watch_count(const struct session *session); /* keys that it watches */
/* Whether a watched key has expired since WATCH, so that EXEC must not run. The slots are
 * locked. */
bool watch_has_expired(struct store *store, struct session *session, int64_t now_ms);
/* The slots of the watched keys, for EXEC: fills in at most max, returns how many there are. */
size_t watch_slots(const struct session *session, struct slot **slots, size_t max);

/* A key was changed or removed; its slot is locked. */
void watch_touch_slow(struct slot *slot, struct bytes key);
static inline void watch_touch(struct slot *slot, struct bytes key)
{
    if (__builtin_expect(slot->watches != NULL, 0))
        watch_touch_slow(slot, key);
}
/* The whole table of the slot is removed (FLUSHALL): every watched key in it counts as changed. */
void watch_touch_slot(struct slot *slot);
/* SWAPDB: before the slot gets the table of `other`. A key that is in one of the two has changed.
 * Both are locked. */
void watch_touch_swap(struct slot *slot, const struct slot *other, int64_t now_ms);

#endif
