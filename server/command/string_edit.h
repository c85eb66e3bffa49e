/* Changing a string in place, for APPEND, SETRANGE, the bitmap commands and HyperLogLogs. The
 * caller holds the lock of the key's slot. */
#ifndef SERVER_COMMAND_STRING_EDIT_H
#define SERVER_COMMAND_STRING_EDIT_H

#include "server/dispatch/key.h"

/* Whether `size` bytes is too long for a string: true if a client asks for more than
 * proto-max-bulk-len, or for more than half of the machine's memory. An allocation that fails would
 * end the process. Then the error is in the reply. */
bool string_is_too_long(struct call *call, int64_t size);
/* The same without proto-max-bulk-len, for commands that have compared their offsets with that. */
bool string_exceeds_memory(struct call *call, int64_t size);

/* When the key expires, as Unix time in ms. ENTRY_NO_EXPIRY also if the key does not exist. */
int64_t string_expiry(const struct key *key);

/* Begins a change of a key that is a string or does not exist: gives it the encoding "raw" and at
 * least `size` bytes; new bytes are zero. Returns the bytes of the value, to be changed in place;
 * they are valid until the next insert or removal in the slot. After the change the caller calls
 * key_did_change, unless the key is new. */
char *string_edit_begin(struct call *call, struct key *key, size_t size);
/* The same, and calls key_did_change. */
char *string_edit_grow(struct call *call, struct key *key, size_t size);

#endif
