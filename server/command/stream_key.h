/* Streams under keys: the arguments, replies and journal entries that the stream commands share.
 * The caller holds the lock of the key's slot. */
#ifndef SERVER_COMMAND_STREAM_KEY_H
#define SERVER_COMMAND_STREAM_KEY_H

#include "server/dispatch/block.h"
#include "server/type/stream.h"
#include "server/type/stream_usage.h"

/* The stream that an entry of TYPE_STREAM holds. Valid until the key changes. */
static inline struct stream *stream_from_entry(const struct entry *entry)
{
    return entry_value(entry);
}

/* Call this before a change of an existing key's stream. Returns the stream to change, which may be
 * a new copy. */
struct stream *stream_key_begin_change(struct call *call, struct key *key);

/* --- IDs. --- */

/* Reads one of the two numbers of an ID. As in Redis, it may have leading zeroes, as in IDs that
 * are padded so that they sort as text, a plus, and spaces in front. */
bool stream_parse_id_part(struct bytes text, uint64_t *part);
/* Reads "ms-seq", or "ms" alone, where the sequence number is `missing`. False: it is not an ID. */
bool stream_id_from_text(struct bytes text, uint64_t missing, struct stream_id *id);
/* The same for argv[index]. False: the error is in the reply. */
bool stream_parse_id(struct call *call, int index, uint64_t missing, struct stream_id *id);
/* Checks the IDs from argv[first] to argv[end - 1]. False: the error is in the reply. */
bool stream_check_ids(struct call *call, int first, int end);
/* Reads one end of an interval: -, + or an ID; "(" before the ID excludes it. False: the error is
 * in the reply. */
bool stream_parse_interval_end(struct call *call, int index, bool is_start, struct stream_id *id);

/* --- Replies. --- */

void stream_reply_id(struct call *call, struct stream_id id);
/* An array of the ID and the array of fields and values. */
void stream_reply_entry(struct call *call, struct stream_entry *entry);
/* Its two elements alone. */
void stream_reply_id_and_fields(struct call *call, struct stream_entry *entry);
/* stream_reply_entry for the entry with this ID. False: there is none, and nothing has been
 * written. */
bool stream_reply_entry_by_id(struct call *call, const struct stream *stream, struct stream_id id);
/* An array of the entries from `from` to `to`, both included; at most `limit` (0: all). */
void stream_reply_range(struct call *call, const struct stream *stream, struct stream_id from,
    struct stream_id to, bool backwards, uint64_t limit);
/* The errors NOGROUP: the key or the group is missing; the key exists but the group is missing. */
void stream_error_no_key_or_group(struct call *call, const struct key *key, struct bytes group);
void stream_error_no_group(struct call *call, const struct key *key, struct bytes group);

/* --- Groups. --- */

/* Returns the consumer, and notes that it was seen now. Creates it if needed, which is journaled
 * and published as an event. claim_follows: the caller journals an XCLAIM for this consumer, which
 * creates it, too. */
struct stream_consumer *stream_ensure_consumer(struct call *call, struct key *key,
    struct stream_group *group, struct bytes name, bool claim_follows);
/* Journals the state of a pending entry as an XCLAIM with the same outcome on every replica. */
void stream_effect_claim(struct call *call, const struct key *key, const struct stream_group *group,
    struct stream_id id, struct bytes consumer, const struct stream_pending *pending);
/* Journals how far the group has read, as an XGROUP SETID. */
void stream_effect_position(
    struct call *call, const struct key *key, const struct stream_group *group);

/* --- Removing entries that groups refer to. --- */

enum stream_references {
    STREAM_NO_OPTION, /* the same as STREAM_KEEPREF */
    STREAM_KEEPREF,   /* a removed entry stays pending */
    STREAM_DELREF,    /* it is also removed from the pending entries of all groups */
    STREAM_ACKED,     /* only entries that all groups have read and acknowledged are removed */
};

/* Reads KEEPREF, DELREF or ACKED. False: it is another word, or one of them was read before. */
bool stream_parse_references(struct bytes word, enum stream_references *references);
/* The three words, for the rows of command tables. */
extern const struct command_arg stream_references_args[];

/* Removes the entry from the pending ones of the group, and journals that as an XACK. False: it was
 * not pending. After stream_key_begin_change. */
bool stream_acknowledge(
    struct call *call, const struct key *key, struct stream_group *group, struct stream_id id);
/* The same in all groups of the stream. */
void stream_acknowledge_everywhere(
    struct call *call, const struct key *key, struct stream_usage *usage, struct stream_id id);
/* Journals an XDEL of the entry. */
void stream_effect_delete(struct call *call, const struct key *key, struct stream_id id);

#endif
