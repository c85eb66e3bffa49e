#include "server/type/stream.h"

#include "common/memory.h"
#include "server/type/refs.h"
#include "server/type/stream_group.h"
#include "server/type/stream_idmp.h"
#include "server/type/stream_node.h"
#include <stddef.h>
#include <stdlib.h>

/* ---- Nodes ---- */

static struct stream_node *stream_node_create(struct stream_id id, struct listpack *pack)
{
    struct stream_node *node = memory_alloc(sizeof(*node));
    atomic_init(&node->refs, 1);
    node->id = id;
    node->pack = pack;
    return node;
}

static void stream_node_release(struct stream_node *node)
{
    if (!refs_drop(&node->refs))
        return;
    listpack_free(node->pack);
    free(node);
}

static struct stream_node **stream_nodes(const struct stream *stream)
{
    return stream->nodes + stream->node_first;
}

/* Returns the node at this place; if other streams share it, this one gets a copy. */
static struct stream_node *stream_own_node(struct stream *stream, size_t index)
{
    struct stream_node *node = stream_nodes(stream)[index];
    if (!refs_are_shared(&node->refs))
        return node;
    struct stream_node *mine = stream_node_create(node->id, listpack_copy(node->pack));
    stream_node_release(node);
    stream_nodes(stream)[index] = mine;
    return mine;
}

static void stream_add_node(struct stream *stream, struct stream_id id, struct listpack *pack)
{
    if (stream->node_first + stream->node_count == stream->node_capacity) {
        if (stream->node_first > stream->node_count) { /* more than half is free at the front */
            memmove(
                stream->nodes, stream_nodes(stream), stream->node_count * sizeof(*stream->nodes));
            stream->node_first = 0;
        } else {
            MEMORY_RESERVE(stream->nodes, stream->node_capacity, stream->node_capacity + 1);
        }
    }
    stream_nodes(stream)[stream->node_count++] = stream_node_create(id, pack);
    stream->pack_memory += listpack_size(pack);
}

static void stream_remove_node(struct stream *stream, size_t index)
{
    stream->pack_memory -= listpack_size(stream_nodes(stream)[index]->pack);
    stream_node_release(stream_nodes(stream)[index]);
    stream->node_count--;
    if (index == 0)
        stream->node_first++;
    else
        memmove(&stream_nodes(stream)[index], &stream_nodes(stream)[index + 1],
            (stream->node_count - index) * sizeof(*stream->nodes));
}

/* The last node that begins at or before the ID, or SIZE_MAX. */
static size_t stream_find_node(const struct stream *stream, struct stream_id id)
{
    size_t low = 0, high = stream->node_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (stream_id_compare(stream_nodes(stream)[middle]->id, id) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low - 1;
}

size_t stream_node_count(const struct stream *stream)
{
    return stream->node_count;
}

struct stream_id stream_node_id(const struct stream *stream, size_t node)
{
    return stream_nodes(stream)[node]->id;
}

const struct listpack *stream_node_pack(const struct stream *stream, size_t node)
{
    return stream_nodes(stream)[node]->pack;
}

/* ---- Creating and freeing ---- */

struct stream *stream_create(void)
{
    struct stream *stream = memory_alloc_zeroed(1, sizeof(*stream));
    atomic_init(&stream->refs, 1);
    return stream;
}

struct stream *stream_share(struct stream *stream)
{
    refs_add(&stream->refs);
    return stream;
}

void stream_release(struct stream *stream)
{
    if (!refs_drop(&stream->refs))
        return;
    for (size_t i = 0; i < stream->node_count; i++)
        stream_node_release(stream_nodes(stream)[i]);
    struct name_map_cursor groups = name_map_walk(&stream->groups);
    for (struct stream_group *group; (group = name_map_next(&groups));)
        stream_group_free(group);
    if (stream->idmp)
        stream_idmp_free(stream->idmp);
    free(stream->nodes);
    name_map_free(&stream->groups);
    free(stream);
}

struct stream *stream_own(struct stream *stream)
{
    if (!refs_are_shared(&stream->refs))
        return stream;
    struct stream *mine = stream_create();
    size_t behind_refs =
        offsetof(struct stream, groups); /* other threads may change refs meanwhile */
    memcpy((char *)mine + behind_refs, (const char *)stream + behind_refs,
        sizeof(*mine) - behind_refs);
    mine->node_first = 0;
    mine->node_capacity = stream->node_count;
    mine->nodes = stream->node_count ? memory_copy(stream_nodes(stream),
                                           stream->node_count * sizeof(*stream->nodes))
                                     : NULL;
    for (size_t i = 0; i < mine->node_count; i++)
        refs_add(&mine->nodes[i]->refs);
    mine->groups = (struct name_map){};
    struct name_map_cursor groups = name_map_walk(&stream->groups);
    for (const struct stream_group *group; (group = name_map_next(&groups));)
        stream_group_add_clone(mine, group);
    if (stream->idmp)
        mine->idmp = stream_idmp_clone(stream->idmp);
    stream_release(stream);
    return mine;
}

size_t stream_memory(const struct stream *stream)
{
    size_t size = sizeof(*stream) + stream->node_capacity * sizeof(*stream->nodes) +
                  stream->node_count * sizeof(struct stream_node) + stream->pack_memory +
                  name_map_memory(&stream->groups);
    struct name_map_cursor groups = name_map_walk(&stream->groups);
    for (const struct stream_group *group; (group = name_map_next(&groups));)
        size += stream_group_memory(group);
    return size + (stream->idmp ? stream_idmp_memory(stream->idmp) : 0);
}

static void stream_value_release(void *value, enum encoding encoding)
{
    stream_release(value);
}

static size_t stream_value_memory(const void *value, enum encoding encoding)
{
    return stream_memory(value);
}

static void *stream_value_share(void *value, enum encoding encoding)
{
    return stream_share(value);
}

static void *stream_value_own(void *value, enum encoding encoding)
{
    return stream_own(value);
}

static size_t stream_value_effort(const void *value, enum encoding encoding)
{
    const struct stream *stream = value;
    if (refs_are_shared(&stream->refs))
        return 1;
    size_t effort = 1 + stream->node_count * 2;
    struct name_map_cursor groups = name_map_walk(&stream->groups);
    for (const struct stream_group *group; (group = name_map_next(&groups));)
        effort += stream_group_effort(group);
    return effort + (stream->idmp ? stream_idmp_effort(stream->idmp) : 0);
}

const struct type stream_type = { "stream", stream_value_release, stream_value_memory,
    stream_value_share, stream_value_own, stream_value_effort };

/* ---- Elements ---- */

/* Reads an integer. The elements for which this is called are integers in each listpack that was
 * made here or checked by stream_add_pack. */
static int64_t stream_integer_at(const unsigned char *at)
{
    int64_t value = 0;
    listpack_get_integer(at, &value);
    return value;
}

static int64_t stream_read_integer(const struct listpack *pack, const unsigned char **at)
{
    int64_t value = stream_integer_at(*at);
    *at = listpack_next(pack, *at);
    return value;
}

static const unsigned char *stream_skip_elements(
    const struct listpack *pack, const unsigned char *at, uint64_t count)
{
    while (at && count-- > 0)
        at = listpack_next(pack, at);
    return at;
}

static struct listpack *stream_pack_set_integer(struct listpack *pack, size_t index, int64_t value)
{
    char digits[NUMBER_TEXT_MAX];
    const unsigned char *at = listpack_seek(pack, (long)index);
    return listpack_replace(pack, &at, (struct bytes){ digits, number_format(digits, value) });
}

/* ---- Adding ---- */

static bool stream_pack_has_fields(
    const struct listpack *pack, const struct bytes *fields, size_t count)
{
    const unsigned char *at = listpack_seek(pack, STREAM_MASTER_FIELD_COUNT);
    if ((uint64_t)stream_read_integer(pack, &at) != count)
        return false;
    for (size_t i = 0; i < count; i++, at = listpack_next(pack, at))
        if (!listpack_is(at, fields[2 * i]))
            return false;
    return true;
}

static struct listpack *stream_pack_create(const struct bytes *fields, size_t count)
{
    struct listpack *pack = listpack_create();
    pack = listpack_append_integer(pack, 0);
    pack = listpack_append_integer(pack, 0);
    pack = listpack_append_integer(pack, (int64_t)count);
    for (size_t i = 0; i < count; i++)
        pack = listpack_append(pack, fields[2 * i]);
    return listpack_append_integer(pack, 0);
}

static struct listpack *stream_pack_append(struct listpack *pack, struct stream_id master,
    struct stream_id id, const struct bytes *fields, size_t count)
{
    bool same = stream_pack_has_fields(pack, fields, count);
    pack = listpack_append_integer(pack, same ? STREAM_ENTRY_SAME_FIELDS : 0);
    pack = listpack_append_integer(pack, (int64_t)(id.ms - master.ms));
    pack = listpack_append_integer(pack, (int64_t)(id.seq - master.seq));
    if (!same)
        pack = listpack_append_integer(pack, (int64_t)count);
    for (size_t i = 0; i < count; i++) {
        if (!same)
            pack = listpack_append(pack, fields[2 * i]);
        pack = listpack_append(pack, fields[2 * i + 1]);
    }
    int64_t elements = (int64_t)(same ? count + 3 : 2 * count + 4);
    pack = listpack_append_integer(pack, elements);
    return stream_pack_set_integer(
        pack, STREAM_MASTER_COUNT, stream_integer_at(listpack_first(pack)) + 1);
}

/* Whether the last node has room for an entry of `size` bytes. */
static bool stream_fits_last_node(
    const struct stream *stream, size_t size, const struct stream_limits *limits)
{
    if (stream->node_count == 0)
        return false;
    const struct listpack *pack = stream_nodes(stream)[stream->node_count - 1]->pack;
    size_t bytes = listpack_size(pack) + size;
    if ((limits->node_bytes && bytes >= limits->node_bytes) || bytes >= LISTPACK_BYTES_MAX / 2)
        return false;
    const unsigned char *at = listpack_first(pack);
    uint64_t entries = (uint64_t)stream_read_integer(pack, &at);
    entries += (uint64_t)stream_integer_at(at);
    return !limits->node_entries || entries < limits->node_entries;
}

bool stream_append(struct stream *stream, struct stream_id id, const struct bytes *fields,
    size_t count, const struct stream_limits *limits)
{
    size_t size = 0;
    for (size_t i = 0; i < 2 * count; i++)
        size += fields[i].len;
    if (size >= LISTPACK_BYTES_MAX / 4 || count >= LISTPACK_BYTES_MAX / 128)
        return false;
    if (!stream_fits_last_node(stream, size, limits))
        stream_add_node(stream, id, stream_pack_create(fields, count));
    struct stream_node *node = stream_own_node(stream, stream->node_count - 1);
    size_t before = listpack_size(node->pack);
    node->pack = stream_pack_append(node->pack, node->id, id, fields, count);
    stream->pack_memory += listpack_size(node->pack) - before;
    stream->length++;
    stream->entries_added++;
    stream->last_id = id;
    if (stream->length == 1)
        stream->first_id = id;
    return true;
}

/* ---- Reading ---- */

/* Moves the cursor to the near end of a node. */
static void stream_cursor_enter_node(struct stream_cursor *cursor, size_t index)
{
    cursor->node = index;
    if (index >= cursor->stream->node_count) {
        cursor->node = SIZE_MAX;
        return;
    }
    const struct listpack *pack = stream_nodes(cursor->stream)[index]->pack;
    const unsigned char *at = listpack_seek(pack, STREAM_MASTER_FIELD_COUNT);
    cursor->master_fields = (size_t)stream_read_integer(pack, &at);
    cursor->names = at;
    cursor->entries = listpack_next(pack, stream_skip_elements(pack, at, cursor->master_fields));
    cursor->at = !cursor->entries    ? NULL
                 : cursor->backwards ? listpack_last(pack)
                                     : cursor->entries;
}

struct stream_cursor stream_walk(
    const struct stream *stream, struct stream_id from, struct stream_id to, bool backwards)
{
    struct stream_cursor cursor = {
        .stream = stream, .from = from, .to = to, .backwards = backwards
    };
    size_t index = stream_find_node(stream, backwards ? to : from);
    if (!backwards && index == SIZE_MAX)
        index = 0;
    stream_cursor_enter_node(&cursor, index);
    return cursor;
}

/* Reads the entry at the cursor, even a deleted one, and moves on in the node. */
static int64_t stream_cursor_read_entry(struct stream_cursor *cursor, struct stream_entry *entry)
{
    const struct stream_node *node = stream_nodes(cursor->stream)[cursor->node];
    const struct listpack *pack = node->pack;
    const unsigned char *at = cursor->at;
    if (cursor->backwards) { /* it is at the entry's last element: their number */
        for (int64_t elements = stream_integer_at(at); elements > 0; elements--)
            at = listpack_previous(pack, at);
        cursor->at = at == cursor->entries ? NULL : listpack_previous(pack, at);
    }
    entry->flags = at;
    int64_t flags = stream_read_integer(pack, &at);
    int64_t ms = stream_read_integer(pack, &at);
    entry->id = stream_node_entry_id(node->id, ms, stream_read_integer(pack, &at));
    entry->pack = pack;
    entry->own_names = !(flags & STREAM_ENTRY_SAME_FIELDS);
    entry->field_count =
        entry->own_names ? (size_t)stream_read_integer(pack, &at) : cursor->master_fields;
    entry->name = entry->own_names ? at : cursor->names;
    entry->value = at;
    if (!cursor->backwards) {
        at = stream_skip_elements(
            pack, at, entry->own_names ? entry->field_count * 2 : entry->field_count);
        cursor->at = listpack_next(pack, at);
    }
    return flags;
}

bool stream_next(struct stream_cursor *cursor, struct stream_entry *entry)
{
    while (cursor->node != SIZE_MAX) {
        if (!cursor->at) {
            stream_cursor_enter_node(
                cursor, cursor->backwards ? cursor->node - 1 : cursor->node + 1);
            continue;
        }
        /* After XSETID, deleted entries may be followed by entries with lower IDs. */
        if (stream_cursor_read_entry(cursor, entry) & STREAM_ENTRY_DELETED)
            continue;
        bool before = stream_id_compare(entry->id, cursor->from) < 0;
        bool after = stream_id_compare(entry->id, cursor->to) > 0;
        if (cursor->backwards ? before : after) {
            cursor->node = SIZE_MAX;
            return false;
        }
        if (!before && !after)
            return true;
    }
    return false;
}

void stream_field(struct stream_entry *entry, struct bytes *name, struct bytes *value,
    char *name_scratch, char *value_scratch)
{
    *name = listpack_get(entry->name, name_scratch);
    entry->name = listpack_next(entry->pack, entry->name);
    if (entry->own_names)
        entry->value = entry->name;
    *value = listpack_get(entry->value, value_scratch);
    entry->value = listpack_next(entry->pack, entry->value);
    if (entry->own_names)
        entry->name = entry->value;
}

bool stream_has(const struct stream *stream, struct stream_id id)
{
    struct stream_cursor cursor = stream_walk(stream, id, id, false);
    struct stream_entry entry;
    return stream_next(&cursor, &entry);
}

struct stream_id stream_edge(const struct stream *stream, bool first)
{
    struct stream_cursor cursor = stream_walk(stream, STREAM_ID_MIN, STREAM_ID_MAX, !first);
    struct stream_entry entry;
    if (stream_next(&cursor, &entry))
        return entry.id;
    return first ? STREAM_ID_MAX : STREAM_ID_MIN;
}

bool stream_has_tombstone_from(const struct stream *stream, struct stream_id id)
{
    return stream->length > 0 && !stream_id_is_zero(stream->max_deleted_id) &&
           stream_id_compare(id, stream->max_deleted_id) <= 0;
}

/* ---- Removing ---- */

/* Marks an entry as deleted. `at` is the element with its flags. */
static void stream_mark_deleted(struct stream_node *node, const unsigned char *at)
{
    char digits[NUMBER_TEXT_MAX];
    size_t len = number_format(digits, stream_integer_at(at) | STREAM_ENTRY_DELETED);
    node->pack = listpack_replace(node->pack, &at, (struct bytes){ digits, len });
}

static void stream_count_deleted(struct stream *stream, struct stream_node *node, int64_t deleted)
{
    size_t before = listpack_size(node->pack);
    const unsigned char *at = listpack_first(node->pack);
    int64_t count = stream_read_integer(node->pack, &at), gone = stream_integer_at(at);
    node->pack = stream_pack_set_integer(node->pack, STREAM_MASTER_COUNT, count - deleted);
    node->pack = stream_pack_set_integer(node->pack, STREAM_MASTER_DELETED, gone + deleted);
    stream->pack_memory += listpack_size(node->pack) - before;
    stream->length -= (uint64_t)deleted;
}

bool stream_delete(struct stream *stream, struct stream_id id)
{
    struct stream_cursor cursor = stream_walk(stream, id, id, false);
    struct stream_entry entry;
    if (!stream_next(&cursor, &entry))
        return false;
    size_t index = cursor.node, place = (size_t)(entry.flags - entry.pack->bytes);
    if (stream_id_compare(id, stream->first_id) == 0) {
        cursor.to = STREAM_ID_MAX;
        stream->first_id = stream_next(&cursor, &entry) ? entry.id : STREAM_ID_MIN;
    }
    struct stream_node *node = stream_own_node(stream, index); /* may copy the listpack */
    if (stream_integer_at(listpack_first(node->pack)) == 1) {
        stream_remove_node(stream, index);
        stream->length--;
        return true;
    }
    stream_mark_deleted(node, node->pack->bytes + place);
    stream_count_deleted(stream, node, 1);
    return true;
}

/* The last ID in the node, even if its entry is deleted. */
static struct stream_id stream_node_last_id(const struct stream *stream, size_t index)
{
    struct stream_cursor cursor = { .stream = stream, .backwards = true };
    struct stream_entry entry = { .id = stream_nodes(stream)[index]->id };
    stream_cursor_enter_node(&cursor, index);
    if (cursor.at)
        stream_cursor_read_entry(&cursor, &entry);
    return entry.id;
}

/* Deletes entries of a node from its beginning on. *done: the trim has ended within the node. */
static uint64_t stream_trim_node(
    struct stream *stream, size_t index, const struct stream_trim *trim, bool *done)
{
    struct stream_node *node = stream_own_node(stream, index);
    struct stream_cursor cursor = { .stream = stream };
    struct stream_entry entry;
    uint64_t deleted = 0;
    stream_cursor_enter_node(&cursor, index);
    for (*done = false; cursor.at;) {
        const unsigned char *flags = cursor.at;
        size_t place = (size_t)(flags - node->pack->bytes);
        bool gone = stream_cursor_read_entry(&cursor, &entry) & STREAM_ENTRY_DELETED;
        enum stream_trim_choice choice = gone ? STREAM_TRIM_KEEP : STREAM_TRIM_REMOVE;
        if (trim->by == STREAM_TRIM_LENGTH ? stream->length - deleted <= trim->length
                                           : stream_id_compare(entry.id, trim->id) >= 0)
            choice = STREAM_TRIM_STOP;
        else if (!gone && trim->choose)
            choice = trim->choose(trim->arg, entry.id);
        *done = choice == STREAM_TRIM_STOP;
        if (*done)
            break;
        if (choice == STREAM_TRIM_KEEP)
            continue;
        size_t next = cursor.at ? (size_t)(cursor.at - node->pack->bytes) : 0;
        stream_mark_deleted(node, node->pack->bytes + place); /* the flags keep their size */
        cursor.at = next ? node->pack->bytes + next : NULL;
        deleted++;
    }
    stream_count_deleted(stream, node, (int64_t)deleted);
    return deleted;
}

uint64_t stream_trim(struct stream *stream, const struct stream_trim *trim)
{
    uint64_t deleted = 0;
    bool done = false;
    for (size_t index = 0; index < stream->node_count && !done;) {
        if (trim->by == STREAM_TRIM_LENGTH && stream->length <= trim->length)
            break;
        uint64_t entries =
            (uint64_t)stream_integer_at(listpack_first(stream_nodes(stream)[index]->pack));
        if (trim->limit && deleted + entries > trim->limit)
            break;
        if (trim->choose) {
            uint64_t removed = stream_trim_node(stream, index, trim, &done);
            deleted += removed;
            if (removed == entries)
                stream_remove_node(stream, index);
            else
                index++;
            continue;
        }
        bool whole = trim->by == STREAM_TRIM_LENGTH
                         ? stream->length - entries >= trim->length
                         : stream_id_compare(stream_node_last_id(stream, 0), trim->id) < 0;
        if (whole) {
            stream_remove_node(stream, 0);
            stream->length -= entries;
            deleted += entries;
            continue;
        }
        if (!trim->approximate)
            deleted += stream_trim_node(stream, 0, trim, &done);
        break;
    }
    stream->first_id = stream->length ? stream_edge(stream, true) : STREAM_ID_MIN;
    return deleted;
}

/* ---- Reading files ---- */

bool stream_add_pack(
    struct stream *stream, struct stream_id id, struct listpack *pack, struct error *error)
{
    int64_t entries;
    if (stream->node_count > 0 &&
        (stream_id_compare(id, stream_nodes(stream)[stream->node_count - 1]->id) <= 0 ||
            stream_id_compare(id, stream_edge(stream, false)) <= 0))
        return error_set(error, "stream entries are out of order");
    if (!stream_node_check_pack(pack, id, &entries))
        return error_set(error, "a stream listpack is damaged");
    stream_add_node(stream, id, pack);
    stream->length += (uint64_t)entries;
    return true;
}
