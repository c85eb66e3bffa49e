/* The string that a key holds: what SET, GET and the commands like them share. The caller holds the
 * lock of the key's slot. */
#ifndef SERVER_COMMAND_STRING_KEY_H
#define SERVER_COMMAND_STRING_KEY_H

#include "server/dispatch/key.h"

/* Replies with the value of a key that exists and is a string. */
void string_reply_value(struct call *call, const struct key *key);

/* Sets the key to the value, whatever it held before. expiry: Unix time in ms, or
 * ENTRY_NO_EXPIRY. */
void string_put_value(struct call *call, struct key *key, struct bytes value, int64_t expiry);

/* Journals a SET in the form that every server understands: with the time at which the key expires,
 * with KEEPTTL, or with neither. */
void string_effect_set(
    struct call *call, struct bytes key, struct bytes value, int64_t expiry, bool keep_ttl);

/* Deletes the key, which exists, and journals a DEL; if it has expired, journals
 * expire_cycle_command instead. */
void string_delete_key(struct call *call, struct key *key, bool expired);

#endif
