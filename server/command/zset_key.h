/* Sorted sets under keys, and the arguments and replies that their commands share. The caller holds
 * the lock of the key's slot. */
#ifndef SERVER_COMMAND_ZSET_KEY_H
#define SERVER_COMMAND_ZSET_KEY_H

#include "server/dispatch/key.h"
#include "server/type/zset.h"

/* The sorted set that an entry of TYPE_ZSET holds. Valid until the key changes. */
static inline struct zset zset_from_entry(const struct entry *entry)
{
    return (struct zset){ entry->encoding, entry_value(entry) };
}

/* The limits of the small encoding, as configured. */
struct zset_limits zset_key_limits(void);

/* A change of an existing key's sorted set: begin, change the sorted set, end. Then notify, and
 * call zset_key_delete_empty if members were removed. */
struct zset zset_key_begin_change(struct call *call, struct key *key);
void zset_key_end_change(struct call *call, struct key *key, const struct zset *zset);
/* Deletes the key if its sorted set is empty, with the event "del". */
void zset_key_delete_empty(struct call *call, struct key *key);

/* Members to add, or whose scores to change. */
struct zset_addition {
    unsigned conditions; /* enum zset_condition */
    bool changes;        /* CH: the reply also counts members whose scores changed */
    const double *scores;
    const struct bytes *members; /* at [0], [stride], [2 * stride] ... */
    int stride, count;           /* count > 0 */
    /* Results: */
    double last_score; /* of the last member, after the change */
    size_t added, changed, processed;
};

/* Adds to the key argv[1] and replies as ZADD does. Returns whether anything changed. */
bool zset_key_add(struct call *call, struct zset_addition *addition);

/* Stores a result under the key argv[index], with `event`, and replaces what the key held. An empty
 * result deletes the key. Takes over the sorted set. Returns the number of members. */
size_t zset_key_store(struct call *call, int index, struct zset *result, const char *event);
/* The same, and replies with the number of members. */
void zset_key_store_and_reply(struct call *call, int index, struct zset *result, const char *event);

/* --- Arguments. Each function replies with an error when it returns false. --- */

/* error: the reply if the text is not a number; NULL: "value is not a valid float". */
bool zset_parse_double(struct call *call, struct bytes text, const char *error, double *value);
/* The ends of a range of scores. "(" before a number excludes it. */
bool zset_parse_scores(
    struct call *call, struct bytes min, struct bytes max, struct zset_score_range *range);
/* The ends of a range of members: - or +, or "[" (included) or "(" (excluded) and the bytes. */
bool zset_parse_members(
    struct call *call, struct bytes min, struct bytes max, struct zset_lex_range *range);

/* --- Replies: members, or members with scores (RESP2: flat; RESP3: an array for each pair). --- */

void zset_reply_header(struct reply *reply, size_t count, bool with_scores);
void zset_reply_element(struct reply *reply, const struct zset_element *element, bool with_scores);
/* The header and all elements of the span; reverse: from its last element to its first. */
void zset_reply_span(struct reply *reply, const struct zset *zset, struct zset_span span,
    bool reverse, bool with_scores);

#endif
