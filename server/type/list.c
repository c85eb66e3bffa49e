/* Changes of lists. A push or pop at an end goes down the edge of the tree and changes one chunk.
 *
 * Everything else is an edit. It goes down to the chunk with the index, copying shared branches on
 * the way, and replaces the chunk by up to three chunks. On the way back each branch takes in the
 * new children, and is split if it has too many. */
#include "server/type/list_branch.h"

#include "common/memory.h"
#include <stdlib.h>

enum {
    FILL_MAX = 32767,
    FILL_MIN = -5,
    COMPRESS_MAX = 65535,
    SAFE_SIZE = 8192, /* maximum bytes of a chunk if the limit is a number of elements */
    OVERHEAD = 8,     /* minimum overhead of an element in bytes, as Redis estimates it */
    PARTS_MAX = 3,
};

_Atomic size_t list_plain_min = LISTPACK_BYTES_MAX;

/* ---- Creating and freeing ---- */

struct list *list_create(int64_t fill, int64_t compress)
{
    struct list *list = memory_alloc_zeroed(1, sizeof(*list));
    atomic_init(&list->refs, 1);
    list->fill = (int16_t)(fill > FILL_MAX ? FILL_MAX : fill < FILL_MIN ? FILL_MIN : fill);
    list->compress = (uint16_t)(compress > COMPRESS_MAX ? COMPRESS_MAX
                                : compress < 0          ? 0
                                                        : compress);
    return list;
}

static void list_hold_root(struct list *list)
{
    if (list->height > 0)
        list_branch_hold(list->root.branch);
    else if (list->root.chunk)
        list_chunk_hold(list->root.chunk);
}

static void list_release_root(struct list *list)
{
    if (list->height > 0)
        list_branch_release(list->root.branch, list->height);
    else if (list->root.chunk)
        list_chunk_release(list->root.chunk);
}

void list_release(struct list *list)
{
    if (!refs_drop(&list->refs))
        return;
    list_release_root(list);
    free(list);
}

static void list_value_release(void *value, enum encoding encoding)
{
    list_release(value);
}

static size_t list_value_memory(const void *value, enum encoding encoding)
{
    const struct list *list = value;
    size_t branches =
        list->height > 0 ? list->chunks * sizeof(struct list_branch_child) * 5 / 4 : 0;
    return sizeof(*list) + list->bytes + branches;
}

static void *list_value_share(void *value, enum encoding encoding)
{
    struct list *list = value;
    refs_add(&list->refs);
    return list;
}

static void *list_value_own(void *value, enum encoding encoding)
{
    struct list *list = value;
    if (!refs_are_shared(&list->refs))
        return list;
    struct list *copy = list_create(list->fill, list->compress);
    copy->chunks = list->chunks;
    copy->height = list->height;
    copy->was_large = list->was_large;
    copy->count = list->count;
    copy->bytes = list->bytes;
    copy->root = list->root;
    list_hold_root(copy);
    list_release(list);
    return copy;
}

static size_t list_value_effort(const void *value, enum encoding encoding)
{
    return 1 + (size_t)((const struct list *)value)->chunks * 2;
}

const struct type list_type = { "list", list_value_release, list_value_memory, list_value_share,
    list_value_own, list_value_effort };

/* ---- What fits into a chunk ---- */

static size_t list_chunk_size_limit(const struct list *list)
{
    return (size_t)4096 << (-list->fill - 1);
}

static bool list_is_plain_value(struct bytes value)
{
    return value.len >= atomic_load_explicit(&list_plain_min, memory_order_relaxed);
}

/* Whether a chunk of `size` bytes and `count` elements has room for one more of `len` bytes. */
static bool list_has_room(const struct list *list, size_t size, size_t count, size_t len)
{
    size_t after = size + len + OVERHEAD;
    if (list->fill < 0)
        return after <= list_chunk_size_limit(list);
    return after <= SAFE_SIZE && count < (size_t)list->fill;
}

static bool list_fits_chunk(
    const struct list *list, const struct list_chunk *chunk, struct bytes value)
{
    return chunk->kind != LIST_CHUNK_PLAIN && (!list_is_plain_value(value) || list->chunks == 1) &&
           list_has_room(list, chunk->size, chunk->count, value.len);
}

static struct list_chunk *list_create_chunk(struct bytes value)
{
    return list_is_plain_value(value) ? list_chunk_create_plain(value)
                                      : list_chunk_create(value, 0, false);
}

/* Makes the chunk next to one that is full, at an end of the list. In a long list it gets as much
 * memory as that one at once; otherwise it would be copied often while it grows. */
static struct list_chunk *list_create_next_chunk(
    const struct list *list, const struct list_chunk *full, struct bytes value, bool front)
{
    enum { LONG = 8 }; /* chunks; from here on, one chunk of spare room is negligible */
    if (list_is_plain_value(value) || full->kind == LIST_CHUNK_PLAIN || list->chunks < LONG)
        return list_create_chunk(value);
    return list_chunk_create(value, full->size, front);
}

/* ---- Edits ---- */

enum edit_kind {
    EDIT_PUSH_FRONT,
    EDIT_PUSH_BACK,
    EDIT_INSERT,
    EDIT_REPLACE,
    EDIT_REMOVE,
    EDIT_REMOVE_EQUAL,
    EDIT_COMPRESS,
    EDIT_APPEND
};

struct edit {
    struct list *list;
    enum edit_kind kind;
    struct bytes value;
    size_t count;             /* to be removed: elements of this chunk */
    struct list_chunk *chunk; /* for EDIT_APPEND */
};

/* The chunks that replace an edited chunk. */
struct parts {
    struct list_chunk *chunks[PARTS_MAX];
    unsigned count;
};

static void list_edit_add_part(struct parts *parts, struct list_chunk *chunk)
{
    parts->chunks[parts->count++] = chunk;
}

static void list_edit_push(const struct edit *edit, struct list_chunk *chunk, struct parts *parts)
{
    bool front = edit->kind == EDIT_PUSH_FRONT;
    if (list_fits_chunk(edit->list, chunk, edit->value)) {
        struct listpack_element element;
        listpack_encode(&element, edit->value);
        chunk = list_chunk_own(chunk);
        list_edit_add_part(parts,
            front ? list_chunk_push_front(chunk, &element) : list_chunk_push_back(chunk, &element));
        return;
    }
    struct list_chunk *next = list_create_next_chunk(edit->list, chunk, edit->value, front);
    list_edit_add_part(parts, front ? next : chunk);
    list_edit_add_part(parts, front ? chunk : next);
}

/* Inserts before the element with this index, or after the last. A chunk without room is split
 * there, and the new element goes to the smaller part, or to a chunk between them. */
static void list_edit_insert(
    const struct edit *edit, struct list_chunk *chunk, size_t index, struct parts *parts)
{
    struct listpack_element element;
    bool fits = list_fits_chunk(edit->list, chunk, edit->value);
    bool plain = !fits && list_is_plain_value(edit->value);
    if (!plain)
        listpack_encode(&element, edit->value);
    if (fits) {
        list_edit_add_part(parts, list_chunk_insert(list_chunk_own(chunk), index, &element));
        return;
    }
    struct list_chunk *left = chunk, *right = NULL;
    if (index == 0) {
        right = chunk;
        left = NULL;
    } else if (index < chunk->count) {
        left = list_chunk_own(chunk);
        right = list_chunk_split(&left, index);
        bool to_left = left->size < right->size;
        struct list_chunk **side = to_left ? &left : &right;
        if (!plain && list_fits_chunk(edit->list, *side, edit->value)) {
            *side = to_left ? list_chunk_push_back(*side, &element)
                            : list_chunk_push_front(*side, &element);
            list_edit_add_part(parts, left);
            list_edit_add_part(parts, right);
            return;
        }
    }
    if (left)
        list_edit_add_part(parts, left);
    list_edit_add_part(parts, list_create_chunk(edit->value));
    if (right)
        list_edit_add_part(parts, right);
}

static void list_edit_replace(
    const struct edit *edit, struct list_chunk *chunk, size_t index, struct parts *parts)
{
    bool plain = list_is_plain_value(edit->value) || chunk->kind == LIST_CHUNK_PLAIN;
    if (!plain &&
        (edit->value.len <= SAFE_SIZE / 8 ||
            list_has_room(edit->list, chunk->size, 0, edit->value.len)) &&
        chunk->size < 8 * SAFE_SIZE) {
        struct listpack_element element;
        listpack_encode(&element, edit->value);
        list_edit_add_part(parts, list_chunk_replace(list_chunk_own(chunk), index, &element));
        return;
    }
    struct list_chunk *left = chunk, *right = NULL;
    if (chunk->count == 1) {
        list_chunk_release(chunk);
        list_edit_add_part(parts, list_create_chunk(edit->value));
        return;
    }
    left = list_chunk_own(chunk);
    if (index + 1 < left->count)
        right = list_chunk_split(&left, index + 1);
    if (left->count > 1)
        list_edit_add_part(parts, list_chunk_remove(left, index, 1));
    else
        list_chunk_release(left);
    list_edit_add_part(parts, list_create_chunk(edit->value));
    if (right)
        list_edit_add_part(parts, right);
}

static void list_edit_remove(
    const struct edit *edit, struct list_chunk *chunk, size_t index, struct parts *parts)
{
    if (edit->count == chunk->count)
        list_chunk_release(chunk);
    else if (edit->kind == EDIT_REMOVE_EQUAL)
        list_edit_add_part(
            parts, list_chunk_remove_equal(list_chunk_own(chunk), index, edit->count, edit->value));
    else
        list_edit_add_part(parts, list_chunk_remove(list_chunk_own(chunk), index, edit->count));
}

static void list_edit_chunk(
    const struct edit *edit, struct list_chunk *chunk, size_t index, struct parts *parts)
{
    parts->count = 0;
    switch (edit->kind) {
    case EDIT_PUSH_FRONT:
    case EDIT_PUSH_BACK:
        list_edit_push(edit, chunk, parts);
        break;
    case EDIT_INSERT:
        list_edit_insert(edit, chunk, index, parts);
        break;
    case EDIT_REPLACE:
        list_edit_replace(edit, chunk, index, parts);
        break;
    case EDIT_REMOVE:
    case EDIT_REMOVE_EQUAL:
        list_edit_remove(edit, chunk, index, parts);
        break;
    case EDIT_COMPRESS:
        list_edit_add_part(parts, list_chunk_compress(chunk));
        break;
    case EDIT_APPEND:
        list_edit_add_part(parts, chunk);
        list_edit_add_part(parts, edit->chunk);
        break;
    }
}

/* Edits a child. Stores its replacements in `out` (PARTS_MAX) and returns their number. */
static unsigned list_edit_child(const struct edit *edit, unsigned level,
    struct list_branch_child child, size_t index, struct list_branch_child *out);

static unsigned list_edit_leaf(
    const struct edit *edit, struct list_chunk *chunk, size_t index, struct list_branch_child *out)
{
    struct parts parts;
    size_t before = list_chunk_memory(chunk);
    list_edit_chunk(edit, chunk, index, &parts);
    struct list *list = edit->list;
    list->bytes -= before;
    for (unsigned i = 0; i < parts.count; i++) {
        out[i] = (struct list_branch_child){ { parts.chunks[i] }, parts.chunks[i]->count };
        list->bytes += list_chunk_memory(parts.chunks[i]);
    }
    list->chunks = list->chunks - 1 + parts.count;
    return parts.count;
}

/* Splits a branch with too many children in two. As lists mostly grow at their ends, the old branch
 * stays full there. */
static void list_split_branch(struct list_branch *branch, unsigned at,
    const struct list_branch_child *got, unsigned count, struct list_branch_child *out)
{
    struct list_branch_child all[LIST_BRANCH_MAX + PARTS_MAX];
    unsigned total = branch->used - 1 + count;
    memcpy(all, branch->children, at * sizeof(*all));
    memcpy(all + at, got, count * sizeof(*all));
    memcpy(all + at + count, &branch->children[at + 1], (branch->used - at - 1) * sizeof(*all));
    unsigned left = at == branch->used - 1u ? LIST_BRANCH_MAX
                    : at == 0               ? total - LIST_BRANCH_MAX
                                            : total / 2;
    branch = list_branch_splice(branch, 0, branch->used, all, left);
    struct list_branch *right =
        list_branch_splice(list_branch_create(), 0, 0, all + left, total - left);
    out[0] = (struct list_branch_child){ { .branch = branch }, list_branch_count(branch) };
    out[1] = (struct list_branch_child){ { .branch = right }, list_branch_count(right) };
}

/* Merges two neighbouring branches that have become small. */
static struct list_branch *list_join_small_branches(
    struct list_branch *branch, unsigned at, unsigned level)
{
    enum { SMALL = LIST_BRANCH_MAX / 4 };
    if (level < 2 || branch->used < 2 || branch->children[at].branch->used >= SMALL)
        return branch;
    unsigned left = at > 0 ? at - 1 : at;
    struct list_branch_child *children = branch->children;
    if (children[left].branch->used + children[left + 1].branch->used > LIST_BRANCH_MAX / 2)
        return branch;
    struct list_branch *to = list_branch_own(children[left].branch, level - 1);
    struct list_branch *from = list_branch_own(children[left + 1].branch, level - 1);
    to = list_branch_splice(to, to->used, 0, from->children, from->used);
    free(from); /* its children have moved */
    struct list_branch_child joined = { { .branch = to }, list_branch_count(to) };
    return list_branch_splice(branch, left, 2, &joined, 1);
}

static unsigned list_edit_child(const struct edit *edit, unsigned level,
    struct list_branch_child child, size_t index, struct list_branch_child *out)
{
    if (level == 0)
        return list_edit_leaf(edit, child.chunk, index, out);
    struct list_branch *branch = list_branch_own(child.branch, level);
    struct list_branch_child got[PARTS_MAX];
    unsigned at = list_branch_find(branch, &index);
    unsigned count = list_edit_child(edit, level - 1, branch->children[at], index, got);
    if (branch->used - 1 + count > LIST_BRANCH_MAX) {
        list_split_branch(branch, at, got, count, out);
        return 2;
    }
    branch = list_branch_splice(branch, at, 1, got, count);
    if (branch->used == 0) {
        free(branch);
        return 0;
    }
    if (count == 1)
        branch = list_join_small_branches(branch, at, level);
    out[0] = (struct list_branch_child){ { .branch = branch }, list_branch_count(branch) };
    return 1;
}

/* Edits a list, which must not be empty. */
static void list_edit_at(struct edit *edit, size_t index)
{
    struct list *list = edit->list;
    struct list_branch_child root = { { .branch = list->root.branch }, list->count },
                             out[PARTS_MAX];
    unsigned count = list_edit_child(edit, list->height, root, index, out);
    if (count == 0) {
        list->height = 0;
        list->root.chunk = NULL;
        list->count = 0;
        return;
    }
    if (count > 1) {
        struct list_branch *branch = list_branch_splice(list_branch_create(), 0, 0, out, count);
        out[0] = (struct list_branch_child){ { .branch = branch }, list_branch_count(branch) };
        list->height++;
    }
    list->root.branch = out[0].branch;
    list->count = out[0].count;
    while (list->height > 0 && list->root.branch->used == 1) {
        struct list_branch *branch = list->root.branch;
        if (--list->height == 0)
            list->root.chunk = branch->children[0].chunk;
        else
            list->root.branch = branch->children[0].branch;
        free(branch); /* not shared: the edit has gone through it */
    }
}

/* ---- Compression ---- */

/* The number of elements in the first or last `chunks` chunks. */
static size_t list_count_at_end(const struct list *list, enum list_end end, unsigned chunks)
{
    struct list_cursor cursor;
    size_t count = 0;
    for (unsigned i = 0; i < chunks && count < list->count; i++) {
        size_t index = end == LIST_HEAD ? count : list->count - 1 - count;
        list_seek(&cursor, list, (int64_t)index);
        count += cursor.chunk->count;
        list_cursor_end(&cursor);
    }
    return count;
}

/* Compresses the chunk with this element, unless it is one of those near an end that stay
 * uncompressed. */
static void list_compress_at(struct list *list, size_t index)
{
    if (list->compress == 0 || list->chunks <= 2u * list->compress)
        return;
    size_t head = list_count_at_end(list, LIST_HEAD, list->compress);
    size_t tail = list_count_at_end(list, LIST_TAIL, list->compress);
    if (index >= head && index < list->count - tail)
        list_edit_at(&(struct edit){ .list = list, .kind = EDIT_COMPRESS }, index);
}

/* After a chunk was added at an end, another chunk is no longer near it: compresses that one. */
static void list_compress_behind_end(struct list *list, enum list_end end)
{
    if (list->compress == 0 || list->chunks <= 2u * list->compress)
        return;
    size_t outer = list_count_at_end(list, end, list->compress);
    if (outer < list->count)
        list_compress_at(list, end == LIST_HEAD ? outer : list->count - 1 - outer);
}

/* Compresses the chunks around a place where chunks were changed or split. */
static void list_compress_around(struct list *list, size_t index)
{
    if (list->compress == 0)
        return;
    for (size_t i = index > 0 ? index - 1 : 0; i <= index + 1 && i < list->count; i++)
        list_compress_at(list, i);
}

/* ---- The ends ---- */

/* Returns where the pointer to the chunk at this end is. The chunk and the branches above it are
 * copied if they are shared; the counts in the branches grow by `change`. */
static struct list_chunk **list_own_edge_chunk(struct list *list, enum list_end end, long change)
{
    struct list_branch **place = &list->root.branch;
    for (unsigned level = list->height; level > 0; level--) {
        struct list_branch *branch = *place = list_branch_own(*place, level);
        struct list_branch_child *child =
            &branch->children[end == LIST_HEAD ? 0 : branch->used - 1];
        child->count += (size_t)change;
        if (level == 1) {
            child->chunk = list_chunk_own(child->chunk);
            return &child->chunk;
        }
        place = &child->branch;
    }
    list->root.chunk = list_chunk_own(list->root.chunk);
    return &list->root.chunk;
}

static const struct list_chunk *list_edge_chunk(const struct list *list, enum list_end end)
{
    const struct list_branch *branch = list->root.branch;
    for (unsigned level = list->height; level > 0; level--) {
        const struct list_branch_child *child =
            &branch->children[end == LIST_HEAD ? 0 : branch->used - 1];
        if (level == 1)
            return child->chunk;
        branch = child->branch;
    }
    return list->root.chunk;
}

static void list_set_first_chunk(struct list *list, struct list_chunk *chunk)
{
    list->root.chunk = chunk;
    list->count = chunk->count;
    list->chunks = 1;
    list->bytes = list_chunk_memory(chunk);
}

void list_push(struct list *list, enum list_end end, struct bytes value)
{
    if (list->count == 0) {
        bool fits = list_has_room(list, 0, 0, value.len);
        list_set_first_chunk(
            list, fits ? list_chunk_create(value, 0, false) : list_create_chunk(value));
        return;
    }
    const struct list_chunk *old = list_edge_chunk(list, end);
    if (!list_fits_chunk(list, old, value)) {
        enum edit_kind kind = end == LIST_HEAD ? EDIT_PUSH_FRONT : EDIT_PUSH_BACK;
        list_edit_at(&(struct edit){ .list = list, .kind = kind, .value = value },
            end == LIST_HEAD ? 0 : list->count - 1);
        list_compress_behind_end(list, end);
        return;
    }
    struct listpack_element element;
    listpack_encode(&element, value);
    list->bytes -= list_chunk_memory(old);
    struct list_chunk **chunk = list_own_edge_chunk(list, end, 1);
    *chunk = end == LIST_HEAD ? list_chunk_push_front(*chunk, &element)
                              : list_chunk_push_back(*chunk, &element);
    list->bytes += list_chunk_memory(*chunk);
    list->count++;
}

void list_append_chunk(struct list *list, struct list_chunk *chunk)
{
    if (list->count == 0) {
        list_set_first_chunk(list, chunk);
        return;
    }
    struct edit edit = { .list = list, .kind = EDIT_APPEND, .chunk = chunk };
    list_edit_at(&edit, list->count - 1);
    list_compress_behind_end(list, LIST_TAIL);
}

/* ---- Anywhere ---- */

void list_insert(struct list *list, size_t index, bool behind, struct bytes value)
{
    bool at_end = behind && index == list->count - 1;
    if (at_end || (!behind && index == 0)) {
        list_push(list, at_end ? LIST_TAIL : LIST_HEAD, value);
        return;
    }
    if (behind)
        index++;
    list_edit_at(&(struct edit){ .list = list, .kind = EDIT_INSERT, .value = value }, index);
    list_compress_around(list, index);
}

/* Removes some, but not all, elements of the chunk at this end. */
static void list_remove_at_end(struct list *list, enum list_end end, size_t count)
{
    list->bytes -= list_chunk_memory(list_edge_chunk(list, end));
    struct list_chunk **chunk = list_own_edge_chunk(list, end, -(long)count);
    *chunk = list_chunk_remove(*chunk, end == LIST_HEAD ? 0 : (*chunk)->count - count, count);
    list->bytes += list_chunk_memory(*chunk);
    list->count -= count;
}

static void list_remove_elements(struct list *list, size_t index, size_t count)
{
    size_t left = count;
    while (left > 0) {
        if (index == 0 && left < list_edge_chunk(list, LIST_HEAD)->count) {
            list_remove_at_end(list, LIST_HEAD, left);
            return;
        }
        if (index + left == list->count && left < list_edge_chunk(list, LIST_TAIL)->count) {
            list_remove_at_end(list, LIST_TAIL, left);
            return;
        }
        struct list_cursor cursor;
        list_seek(&cursor, list, (int64_t)index);
        size_t here = cursor.chunk->count - cursor.offset;
        list_cursor_end(&cursor);
        size_t some = here < left ? here : left;
        list_edit_at(&(struct edit){ .list = list, .kind = EDIT_REMOVE, .count = some }, index);
        left -= some;
    }
    if (list->count > 0)
        list_compress_around(list, index < list->count ? index : list->count - 1);
}

static bool list_has_one_pack(const struct list *list)
{
    return list->chunks == 1 && list->height == 0 && list->root.chunk->kind == LIST_CHUNK_PACKED;
}

bool list_is_listpack(const struct list *list)
{
    return list_has_one_pack(list) && !list->was_large &&
           list->root.chunk->size <= (list->fill < 0 ? list_chunk_size_limit(list) : SAFE_SIZE);
}

static bool list_is_half_a_pack(const struct list *list)
{
    if (!list_has_one_pack(list))
        return false;
    return list->fill < 0 ? list->root.chunk->size <= list_chunk_size_limit(list) / 2
                          : list->count <= (size_t)list->fill / 2;
}

/* Whether a listpack has no room for the value as an additional element. */
static bool list_is_full_pack(const struct list *list, struct bytes value)
{
    size_t size = list->root.chunk->size + value.len;
    return list->fill < 0 ? size > list_chunk_size_limit(list)
                          : size > SAFE_SIZE || list->count >= (size_t)list->fill;
}

/* Valkey chooses the encoding as if the value were added. */
void list_replace(struct list *list, size_t index, struct bytes value)
{
    bool was_large = !list_is_listpack(list) || list_is_full_pack(list, value);
    list_edit_at(&(struct edit){ .list = list, .kind = EDIT_REPLACE, .value = value }, index);
    list->was_large = was_large && !list_is_half_a_pack(list);
    list_compress_around(list, index);
}

void list_remove(struct list *list, size_t index, size_t count)
{
    bool was_large = !list_is_listpack(list);
    list_remove_elements(list, index, count);
    list->was_large = was_large && !list_is_half_a_pack(list);
}

static bool list_step(struct list_cursor *cursor, enum list_end from)
{
    return from == LIST_HEAD ? list_next(cursor) : list_previous(cursor);
}

/* Moves the elements that stay to a new list, a batch at a time, so that they are never in memory
 * twice. That list then takes the place of the emptied one. */
static size_t list_filter(struct list *list, struct bytes value, uint64_t most, enum list_end from)
{
    enum { BATCH = 1024 };
    struct list *kept = list_create(list->fill, list->compress);
    size_t removed = 0;
    while (list->count > 0) {
        size_t count = list->count < BATCH ? list->count : BATCH;
        struct list_cursor cursor;
        char scratch[NUMBER_TEXT_MAX];
        list_seek(&cursor, list, from == LIST_HEAD ? 0 : -1);
        for (size_t i = 0; i < count; i++, list_step(&cursor, from)) {
            struct bytes element = list_get(&cursor, scratch);
            if (removed < most && bytes_equal(element, value))
                removed++;
            else
                list_push(kept, from == LIST_HEAD ? LIST_TAIL : LIST_HEAD, element);
        }
        list_cursor_end(&cursor);
        list_remove_elements(list, from == LIST_HEAD ? 0 : list->count - count, count);
    }
    kept->was_large = list->was_large && !list_is_half_a_pack(kept);
    list_release_root(list);
    *list = *kept;
    free(kept);
    return removed;
}

/* Removes the element at the cursor, which equals the value, and up to `most` - 1 such elements
 * after it in its chunk. Moves the cursor on to the next chunk; *valid: there is one. Returns the
 * number of removed elements. */
static size_t list_remove_equal_in_chunk(struct list *list, struct list_cursor *cursor,
    struct bytes value, uint64_t most, enum list_end from, bool *valid)
{
    size_t ahead = from == LIST_HEAD ? cursor->chunk->count - 1 - cursor->offset : cursor->offset;
    size_t count = 1, lowest = cursor->index;
    for (; ahead > 0 && count < most; ahead--) {
        list_step(cursor, from);
        if (!list_is(cursor, value))
            continue;
        count++;
        lowest = cursor->index < lowest ? cursor->index : lowest;
    }
    size_t last = cursor->index;
    list_cursor_end(cursor);
    bool was_large = !list_is_listpack(list);
    list_edit_at(
        &(struct edit){ .list = list, .kind = EDIT_REMOVE_EQUAL, .value = value, .count = count },
        lowest);
    list->was_large = was_large && !list_is_half_a_pack(list);
    if (list->count > 0)
        list_compress_around(list, lowest < list->count ? lowest : list->count - 1);
    int64_t next = from == LIST_HEAD ? (int64_t)(last + 1 - count) : (int64_t)last - 1;
    *valid = count < most && next >= 0 && list_seek(cursor, list, next);
    return count;
}

/* Chunks are not merged. So once several elements have been removed for each chunk, the whole list
 * is filtered, which fills its chunks, unless only a small share of it may still be removed. */
size_t list_remove_equal(
    struct list *list, struct bytes value, uint64_t most, enum list_end from, size_t first)
{
    enum { PER_CHUNK = 8, SMALL_SHARE = 32 };
    struct list_cursor cursor;
    size_t removed = 0;
    bool valid = list_seek(&cursor, list, (int64_t)first);
    while (valid && removed < most) {
        if (!list_is(&cursor, value)) {
            valid = list_step(&cursor, from);
            continue;
        }
        if (removed >= PER_CHUNK * (size_t)list->chunks &&
            most - removed > list->count / SMALL_SHARE) {
            list_cursor_end(&cursor);
            return removed + list_filter(list, value, most - removed, from);
        }
        removed += list_remove_equal_in_chunk(list, &cursor, value, most - removed, from, &valid);
    }
    list_cursor_end(&cursor);
    return removed;
}
