/* Lists under keys, and what their commands share. The caller holds the lock of the key's slot. */
#ifndef SERVER_COMMAND_LIST_KEY_H
#define SERVER_COMMAND_LIST_KEY_H

#include "server/dispatch/block.h"
#include "server/dispatch/key.h"
#include "server/request/command.h"
#include "server/type/list.h"

/* The list that an entry of TYPE_LIST holds. Valid until the key changes. */
static inline const struct list *list_from_entry(const struct entry *entry)
{
    return entry_value(entry);
}

/* An empty list with the configured sizes and compression. The caller owns it. */
struct list *list_key_create(void);
/* Call this before a change of an existing key's list. Returns the list to change, which may be a
 * new copy. */
struct list *list_key_begin_change(struct call *call, struct key *key);
/* Pushes `count` values, and wakes clients that wait for the key. Creates the key if needed. */
void list_key_push(
    struct call *call, struct key *key, enum list_end end, const struct bytes *values, int count);
void list_key_notify_push(
    struct call *call, struct key *key, enum list_end end); /* "lpush" or "rpush" */
/* Removes `count` elements from an end, with the event "lpop" or "rpop". The list has at least that
 * many. Deletes the key with its last element. */
void list_key_pop(struct call *call, struct key *key, enum list_end end, size_t count);
/* Ends a change that has removed elements: publishes the event, and deletes the key if its list has
 * become empty. */
void list_key_end_removal(struct call *call, struct key *key, const char *event);

/* Reads argv[index]: LEFT or RIGHT. False: a syntax error is in the reply. */
bool list_key_parse_end(struct call *call, int index, enum list_end *end);
/* LEFT and RIGHT, for the rows of command tables. */
extern const struct command_arg list_end_args[];

/* Replies with an array of `count` elements from `index` on; backwards if step is negative. */
void list_key_reply_range(
    struct call *call, const struct list *list, size_t index, size_t count, int step);

#endif
