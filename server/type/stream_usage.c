/* The groups form a binary heap, ordered by their next pending ID, so a group is only searched when
 * the queries have reached that ID. The group that satisfies a query stays at the root even if
 * it is out of order there, because it is likely to satisfy the next one too. */
#include "server/type/stream_usage.h"

#include "common/memory.h"
#include "server/type/stream.h"
#include <stdlib.h>

struct stream_usage_group {
    struct stream_group *group;
    struct stream_id next; /* nothing is pending from `asked` up to, but not including, this ID */
};

void stream_usage_free(struct stream_usage *usage)
{
    free(usage->groups);
}

static void stream_usage_begin(struct stream_usage *usage)
{
    if (usage->has_begun)
        return;
    usage->has_begun = true;
    usage->read_by_all = usage->asked = STREAM_ID_MAX;
    size_t capacity = 0;
    struct name_map_cursor groups = name_map_walk(&usage->stream->groups);
    for (struct stream_group *group; (group = name_map_next(&groups));) {
        if (stream_id_compare(group->last_id, usage->read_by_all) < 0)
            usage->read_by_all = group->last_id;
        if (group->pending.count == 0)
            continue;
        MEMORY_RESERVE(usage->groups, capacity, usage->count + 1);
        usage->groups[usage->count++] = (struct stream_usage_group){ group, STREAM_ID_MAX };
    }
    usage->heap_count = usage->count;
}

bool stream_usage_is_unread(struct stream_usage *usage, struct stream_id id)
{
    stream_usage_begin(usage);
    return stream_id_compare(usage->read_by_all, id) < 0;
}

static void stream_usage_swap(struct stream_usage *usage, size_t a, size_t b)
{
    struct stream_usage_group saved = usage->groups[a];
    usage->groups[a] = usage->groups[b];
    usage->groups[b] = saved;
}

static void stream_usage_sift_down(struct stream_usage *usage, size_t at)
{
    const struct stream_usage_group *heap = usage->groups;
    for (size_t child; (child = 2 * at + 1) < usage->heap_count; at = child) {
        if (child + 1 < usage->heap_count &&
            stream_id_compare(heap[child + 1].next, heap[child].next) < 0)
            child++;
        if (stream_id_compare(heap[at].next, heap[child].next) <= 0)
            return;
        stream_usage_swap(usage, at, child);
    }
}

/* Finds the next pending ID, at or after `id`, of a group in the heap. False: there is none, and
 * the last group of the heap has taken its place. */
static bool stream_usage_seek(struct stream_usage *usage, size_t at, struct stream_id id)
{
    struct idmap_cursor cursor = idmap_seek(&usage->groups[at].group->pending, id);
    if (idmap_next(&cursor, &usage->groups[at].next, NULL))
        return true;
    stream_usage_swap(usage, at, --usage->heap_count);
    return false;
}

static void stream_usage_build_heap(struct stream_usage *usage, struct stream_id id)
{
    usage->heap_count = usage->count;
    for (size_t i = usage->count; i-- > 0;)
        stream_usage_seek(usage, i, id);
    for (size_t i = usage->heap_count / 2; i-- > 0;)
        stream_usage_sift_down(usage, i);
}

struct stream_group *stream_usage_find_pending(struct stream_usage *usage, struct stream_id id)
{
    stream_usage_begin(usage);
    if (stream_id_compare(id, usage->asked) < 0)
        stream_usage_build_heap(usage, id);
    usage->asked = id;
    const struct stream_usage_group *root = usage->groups;
    while (usage->heap_count > 0 && stream_id_compare(root->next, id) <= 0) {
        if (stream_usage_seek(usage, 0, id) && stream_id_compare(root->next, id) == 0)
            return root->group;
        stream_usage_sift_down(usage, 0);
    }
    return NULL;
}
