/* Tells a command that removes many entries of a stream which of them the consumer groups still
 * use, without visiting every group for every entry. The groups are visited on the first query,
 * and those with pending entries again whenever an ID is lower than the one before it.
 *
 * Meanwhile entries may be deleted and acknowledged, but the groups must not change otherwise. The
 * structure belongs to the holder of the stream. */
#ifndef SERVER_TYPE_STREAM_USAGE_H
#define SERVER_TYPE_STREAM_USAGE_H

#include "server/type/stream_group.h"

struct stream_usage_group;

/* Begins as { .stream = stream }. The other fields are private. */
struct stream_usage {
    const struct stream *stream;
    bool has_begun;
    struct stream_id read_by_all;      /* the lowest last_id of the groups */
    struct stream_id asked;            /* the last ID given to stream_usage_find_pending */
    struct stream_usage_group *groups; /* owned: those that had pending entries */
    size_t count, heap_count;          /* all of them; the first ones, which form the heap */
};

void stream_usage_free(struct stream_usage *usage);

/* Whether there is a group to which the entry has not been delivered yet. The entry need not
 * exist. */
bool stream_usage_is_unread(struct stream_usage *usage, struct stream_id id);
/* One of the groups in which the entry is pending, or NULL. The entry need not exist. */
struct stream_group *stream_usage_find_pending(struct stream_usage *usage, struct stream_id id);

#endif
