/* Sets under keys: what the commands on sets share. The caller holds the lock of the key's slot. */
#ifndef SERVER_COMMAND_SET_KEY_H
#define SERVER_COMMAND_SET_KEY_H

#include "server/config/config.h"
#include "server/dispatch/key.h"
#include "server/type/set.h"

/* The set that an entry of TYPE_SET holds. Valid until the key changes. */
static inline struct set set_from_entry(const struct entry *entry)
{
    return (struct set){ entry_value(entry), entry->encoding };
}

/* The limits of the small encodings, as configured. */
static inline struct set_limits set_key_limits(void)
{
    return (struct set_limits){ (size_t)config_number(CONFIG_SET_MAX_INTSET_ENTRIES),
        (size_t)config_number(CONFIG_SET_MAX_LISTPACK_ENTRIES),
        (size_t)config_number(CONFIG_SET_MAX_LISTPACK_VALUE) };
}

/* A change of an existing key's set: begin, change the set, end. */
struct set set_key_begin_change(struct call *call, struct key *key);
/* Puts the set back into the key, or into a new key if it does not exist. */
void set_key_end_change(struct call *call, struct key *key, const struct set *set);

/* Replies with each member. The caller has written the header of the array or set. */
void set_reply_members(struct reply *reply, const struct set *set);

#endif
