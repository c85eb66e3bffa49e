/* Consumer groups of a stream: what was delivered to whom, and what is not acknowledged yet. They
 * are a part of the stream's value and belong to its holder. */
#ifndef SERVER_TYPE_STREAM_GROUP_H
#define SERVER_TYPE_STREAM_GROUP_H

#include "server/type/idmap.h"
#include "server/type/name_map.h"

struct stream;

enum { STREAM_ENTRIES_READ_UNKNOWN = -1 };

/* A delivered entry that was not acknowledged: a value in the `pending` of a group. */
struct stream_pending {
    int64_t delivered_ms; /* Unix time of the last delivery */
    uint64_t deliveries;
    uint64_t consumer; /* the consumer's number in the group */
};

struct stream_consumer {
    struct bytes name;    /* belongs to the group's map */
    int64_t seen_ms;      /* Unix time of the consumer's last command */
    int64_t active_ms;    /* Unix time when an entry last became pending for it; -1: never */
    uint64_t number;      /* index in by_number */
    struct idmap pending; /* IDs only */
};

/* What a group knows of a consumer's number. The numbers that are not used form a list. */
union stream_number {
    struct stream_consumer *consumer;
    size_t next_unused;
};

struct stream_group {
    struct bytes name;         /* belongs to the stream's map */
    struct stream_id last_id;  /* of the last delivered entry */
    int64_t entries_read;      /* or STREAM_ENTRIES_READ_UNKNOWN */
    struct idmap pending;      /* struct stream_pending */
    int64_t oldest_ms;         /* nothing that can be claimed was delivered before this Unix time */
    struct name_map consumers; /* of struct stream_consumer, owned */
    union stream_number *by_number; /* owned */
    size_t number_count;
    size_t first_unused; /* only if there are more numbers than consumers */
};

size_t stream_group_count(const struct stream *stream);
struct stream_group *stream_group_find(const struct stream *stream, struct bytes name);
/* NULL: the name already exists. */
struct stream_group *stream_group_add(
    struct stream *stream, struct bytes name, struct stream_id last_id, int64_t entries_read);
bool stream_group_remove(struct stream *stream, struct bytes name);
/* Adds a copy of another stream's group, whose name must not be there yet. */
void stream_group_add_clone(struct stream *stream, const struct stream_group *group);
void stream_group_free(struct stream_group *group);
size_t stream_group_memory(const struct stream_group *group); /* bytes */
size_t stream_group_effort(const struct stream_group *group); /* about the allocations to free */

size_t stream_consumer_count(const struct stream_group *group);
struct stream_consumer *stream_consumer_find(const struct stream_group *group, struct bytes name);
/* The name must not be there yet. */
struct stream_consumer *stream_consumer_add(struct stream_group *group, struct bytes name);
/* Removes a consumer with its pending entries; returns their number. */
uint64_t stream_consumer_remove(struct stream_group *group, struct stream_consumer *consumer);
struct stream_consumer *stream_consumer_of(
    const struct stream_group *group, const struct stream_pending *pending);

/* Gives a pending entry to the consumer, and returns it for changes. It is created if it does not
 * exist. */
struct stream_pending *stream_pending_give(
    struct stream_group *group, struct stream_id id, struct stream_consumer *consumer);
bool stream_pending_remove(struct stream_group *group, struct stream_id id);
/* Sets the time of the last delivery of an entry that stream_pending_give has returned. */
void stream_pending_set_time(
    struct stream_group *group, struct stream_pending *pending, int64_t ms);

struct stream_idle {
    struct stream_id id;
    int64_t delivered_ms;
};
/* Finds the pending entries that were last delivered at or before the Unix time `until_ms` and are
 * still in the stream: at most `max` (0: all), the oldest deliveries first. The caller frees the
 * array, which is NULL if *count is 0. Looks at all pending entries, unless the last search has
 * shown that none is that old. */
struct stream_idle *stream_pending_find_idle(const struct stream *stream,
    struct stream_group *group, int64_t until_ms, uint64_t max, size_t *count);

/* How many entries of the stream are at or below the ID, if that is known without counting them;
 * otherwise STREAM_ENTRIES_READ_UNKNOWN. */
int64_t stream_group_estimate_read(const struct stream *stream, struct stream_id id);
/* How many entries the group has not delivered yet. False: unknown. */
bool stream_group_lag(const struct stream *stream, const struct stream_group *group, uint64_t *lag);
/* Updates last_id and entries_read when the group delivers an entry. */
void stream_group_deliver(
    const struct stream *stream, struct stream_group *group, struct stream_id id);

#endif
