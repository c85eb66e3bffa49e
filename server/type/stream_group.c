/* A pending entry has the number of its consumer, not a pointer: so a stream and its clone, which
 * has other consumers, can share the chunks of the map. */
#include "server/type/stream_group.h"

#include "common/memory.h"
#include "server/type/stream.h"
#include <stdlib.h>

/* ---- Groups ---- */

size_t stream_group_count(const struct stream *stream)
{
    return name_map_count(&stream->groups);
}

struct stream_group *stream_group_find(const struct stream *stream, struct bytes name)
{
    return name_map_find(&stream->groups, name);
}

struct stream_group *stream_group_add(
    struct stream *stream, struct bytes name, struct stream_id last_id, int64_t entries_read)
{
    if (stream_group_find(stream, name))
        return NULL;
    struct stream_group *group = memory_alloc_zeroed(1, sizeof(*group));
    group->name = name_map_add(&stream->groups, name, group);
    group->last_id = last_id;
    group->entries_read = entries_read;
    group->oldest_ms = INT64_MIN;
    idmap_init(&group->pending, sizeof(struct stream_pending));
    return group;
}

bool stream_group_remove(struct stream *stream, struct bytes name)
{
    struct stream_group *group = stream_group_find(stream, name);
    if (!group)
        return false;
    name_map_remove(&stream->groups, name);
    stream_group_free(group);
    return true;
}

static struct stream_consumer *stream_consumer_create(
    struct stream_group *group, struct bytes name, uint64_t number)
{
    struct stream_consumer *consumer = memory_alloc_zeroed(1, sizeof(*consumer));
    consumer->name = name_map_add(&group->consumers, name, consumer);
    consumer->number = number;
    consumer->active_ms = -1;
    idmap_init(&consumer->pending, 0);
    return group->by_number[number].consumer = consumer;
}

static void stream_consumer_free(struct stream_consumer *consumer)
{
    idmap_free(&consumer->pending);
    free(consumer);
}

void stream_group_add_clone(struct stream *stream, const struct stream_group *group)
{
    struct stream_group *clone = memory_copy(group, sizeof(*group));
    clone->name = name_map_add(&stream->groups, group->name, clone);
    idmap_clone(&clone->pending, &group->pending);
    clone->consumers = (struct name_map){};
    if (group->number_count > 0)
        clone->by_number =
            memory_copy(group->by_number, group->number_count * sizeof(*group->by_number));
    struct name_map_cursor consumers = name_map_walk(&group->consumers);
    for (const struct stream_consumer *from; (from = name_map_next(&consumers));) {
        struct stream_consumer *to = stream_consumer_create(clone, from->name, from->number);
        to->seen_ms = from->seen_ms;
        to->active_ms = from->active_ms;
        idmap_clone(&to->pending, &from->pending);
    }
}

void stream_group_free(struct stream_group *group)
{
    struct name_map_cursor consumers = name_map_walk(&group->consumers);
    for (struct stream_consumer *consumer; (consumer = name_map_next(&consumers));)
        stream_consumer_free(consumer);
    idmap_free(&group->pending);
    name_map_free(&group->consumers);
    free(group->by_number);
    free(group);
}

size_t stream_group_memory(const struct stream_group *group)
{
    size_t size = sizeof(*group) + group->name.len + idmap_memory(&group->pending) +
                  name_map_memory(&group->consumers) +
                  group->number_count * sizeof(*group->by_number);
    struct name_map_cursor consumers = name_map_walk(&group->consumers);
    for (const struct stream_consumer *consumer; (consumer = name_map_next(&consumers));)
        size += sizeof(*consumer) + consumer->name.len + idmap_memory(&consumer->pending);
    return size;
}

size_t stream_group_effort(const struct stream_group *group)
{
    return 4 + group->pending.chunk_count * 2 + stream_consumer_count(group) * 3;
}

/* ---- Consumers ---- */

size_t stream_consumer_count(const struct stream_group *group)
{
    return name_map_count(&group->consumers);
}

struct stream_consumer *stream_consumer_find(const struct stream_group *group, struct bytes name)
{
    return name_map_find(&group->consumers, name);
}

/* Returns an unused number. */
static size_t stream_consumer_choose_number(struct stream_group *group)
{
    if (stream_consumer_count(group) < group->number_count) {
        size_t number = group->first_unused;
        group->first_unused = group->by_number[number].next_unused;
        return number;
    }
    group->by_number =
        memory_resize(group->by_number, (group->number_count + 1) * sizeof(*group->by_number));
    return group->number_count++;
}

struct stream_consumer *stream_consumer_add(struct stream_group *group, struct bytes name)
{
    return stream_consumer_create(group, name, stream_consumer_choose_number(group));
}

uint64_t stream_consumer_remove(struct stream_group *group, struct stream_consumer *consumer)
{
    uint64_t count = consumer->pending.count;
    struct idmap_cursor cursor = idmap_seek(&consumer->pending, STREAM_ID_MIN);
    struct stream_id id;
    while (idmap_next(&cursor, &id, NULL))
        idmap_remove(&group->pending, id);
    group->by_number[consumer->number].next_unused = group->first_unused;
    group->first_unused = consumer->number;
    name_map_remove(&group->consumers, consumer->name);
    stream_consumer_free(consumer);
    return count;
}

struct stream_consumer *stream_consumer_of(
    const struct stream_group *group, const struct stream_pending *pending)
{
    return group->by_number[pending->consumer].consumer;
}

/* ---- Pending entries ---- */

struct stream_pending *stream_pending_give(
    struct stream_group *group, struct stream_id id, struct stream_consumer *consumer)
{
    bool added;
    struct stream_pending *pending = idmap_change(&group->pending, id, true, &added);
    if (!added && pending->consumer != consumer->number)
        idmap_remove(&stream_consumer_of(group, pending)->pending, id);
    if (added || pending->consumer != consumer->number)
        idmap_change(&consumer->pending, id, true, NULL);
    pending->consumer = consumer->number;
    return pending;
}

bool stream_pending_remove(struct stream_group *group, struct stream_id id)
{
    const struct stream_pending *pending = idmap_find(&group->pending, id);
    if (!pending)
        return false;
    idmap_remove(&stream_consumer_of(group, pending)->pending, id);
    return idmap_remove(&group->pending, id);
}

void stream_pending_set_time(struct stream_group *group, struct stream_pending *pending, int64_t ms)
{
    pending->delivered_ms = ms;
    if (ms < group->oldest_ms)
        group->oldest_ms = ms;
}

static int stream_pending_compare_idle(const void *a, const void *b)
{
    const struct stream_idle *left = a, *right = b;
    if (left->delivered_ms != right->delivered_ms)
        return left->delivered_ms < right->delivered_ms ? -1 : 1;
    return stream_id_compare(left->id, right->id);
}

/* Sorts the entries, and returns how many of them are wanted. */
static size_t stream_pending_sort_idle(struct stream_idle *found, size_t count, uint64_t max)
{
    if (count > 1)
        qsort(found, count, sizeof(*found), stream_pending_compare_idle);
    return max && count > max ? (size_t)max : count;
}

struct stream_idle *stream_pending_find_idle(const struct stream *stream,
    struct stream_group *group, int64_t until_ms, uint64_t max, size_t *count)
{
    struct stream_idle *found = NULL;
    size_t capacity = 0;
    *count = 0;
    if (group->oldest_ms > until_ms)
        return NULL;
    struct idmap_cursor cursor = idmap_seek(&group->pending, STREAM_ID_MIN);
    struct stream_id id;
    const void *value;
    bool is_full = false; /* the first `max` of those found are sorted */
    group->oldest_ms = INT64_MAX;
    while (idmap_next(&cursor, &id, &value)) {
        int64_t ms = ((const struct stream_pending *)value)->delivered_ms;
        bool wanted = ms <= until_ms && !(is_full && ms >= found[max - 1].delivered_ms);
        if (wanted && !stream_has(stream, id))
            continue;
        if (ms < group->oldest_ms)
            group->oldest_ms = ms;
        if (!wanted)
            continue;
        MEMORY_RESERVE(found, capacity, *count + 1);
        found[(*count)++] = (struct stream_idle){ id, ms };
        if (max && *count / 2 >= max) {
            *count = stream_pending_sort_idle(found, *count, max);
            is_full = true;
        }
    }
    *count = stream_pending_sort_idle(found, *count, max);
    return found;
}

/* ---- How far a group has read ---- */

int64_t stream_group_estimate_read(const struct stream *stream, struct stream_id id)
{
    if (stream->entries_added == 0)
        return 0;
    if (stream->length == 0 && stream_id_compare(id, stream->last_id) < 0)
        return (int64_t)stream->entries_added;
    int with_last = stream_id_compare(id, stream->last_id);
    if (with_last == 0)
        return (int64_t)stream->entries_added;
    if (with_last > 0)
        return STREAM_ENTRIES_READ_UNKNOWN; /* IDs above last_id are entries still to come */
    int with_first = stream_id_compare(id, stream->first_id);
    bool whole = stream_id_is_zero(stream->max_deleted_id) ||
                 stream_id_compare(stream->max_deleted_id, stream->first_id) < 0;
    if (whole && with_first < 0)
        return (int64_t)(stream->entries_added - stream->length);
    if (whole && with_first == 0)
        return (int64_t)(stream->entries_added - stream->length + 1);
    return STREAM_ENTRIES_READ_UNKNOWN;
}

bool stream_group_lag(const struct stream *stream, const struct stream_group *group, uint64_t *lag)
{
    *lag = 0;
    if (stream->entries_added == 0)
        return true;
    if (group->entries_read != STREAM_ENTRIES_READ_UNKNOWN &&
        !stream_has_tombstone_from(stream, group->last_id)) {
        *lag = stream->entries_added - (uint64_t)group->entries_read;
        return true;
    }
    int64_t read = stream_group_estimate_read(stream, group->last_id);
    if (read == STREAM_ENTRIES_READ_UNKNOWN)
        return false;
    *lag = stream->entries_added - (uint64_t)read;
    return true;
}

void stream_group_deliver(
    const struct stream *stream, struct stream_group *group, struct stream_id id)
{
    /* Counting on would miss the entries that were trimmed or deleted before they were read. */
    if (group->entries_read != STREAM_ENTRIES_READ_UNKNOWN &&
        stream_id_compare(group->last_id, stream->first_id) >= 0 &&
        !stream_has_tombstone_from(stream, group->last_id))
        group->entries_read++;
    else if (stream->entries_added > 0)
        group->entries_read = stream_group_estimate_read(stream, id);
    group->last_id = id;
}
