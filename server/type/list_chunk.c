#include "server/type/list_chunk.h"

#include "common/memory.h"
#include "server/sys/new_memory.h"
#include <liblzf/lzf.h>
#include <malloc.h>
#include <stdlib.h>

enum {
    INSIDE_MAX = 512,  /* up to this many bytes of data are in the allocation of the chunk */
    COMPRESS_MIN = 48, /* smaller chunks are not compressed */
    COMPRESS_GAIN = 8, /* bytes that compression must save */
};

/* ---- Creating and freeing ---- */

/* Allocates a chunk with at least `capacity` bytes; uses all that the allocator gives. */
static struct list_chunk *list_chunk_allocate(enum list_chunk_kind kind, size_t capacity)
{
    struct list_chunk *chunk;
    if (capacity <= INSIDE_MAX) {
        chunk = memory_alloc(sizeof(*chunk) + capacity);
        chunk->data = chunk->inside;
        chunk->capacity = (uint32_t)(malloc_usable_size(chunk) - sizeof(*chunk));
    } else {
        chunk = memory_alloc(sizeof(*chunk));
        chunk->data = memory_alloc(capacity);
        chunk->capacity = (uint32_t)malloc_usable_size(chunk->data);
    }
    atomic_init(&chunk->refs, 1);
    chunk->count = 1;
    chunk->start = 0;
    chunk->size = 0;
    chunk->kind = kind;
    return chunk;
}

static void list_chunk_free(struct list_chunk *chunk)
{
    if (chunk->data != chunk->inside)
        free(chunk->data);
    free(chunk);
}

void list_chunk_release(struct list_chunk *chunk)
{
    if (refs_drop(&chunk->refs))
        list_chunk_free(chunk);
}

static unsigned char *list_chunk_pack_bytes(struct list_chunk *chunk)
{
    return chunk->data + chunk->start;
}

static void list_chunk_set_header(struct list_chunk *chunk)
{
    listpack_set_header((struct listpack *)list_chunk_pack_bytes(chunk), chunk->size, chunk->count);
}

struct list_chunk *list_chunk_create(struct bytes value, size_t room, bool front)
{
    struct listpack_element element;
    listpack_encode(&element, value);
    size_t size = LISTPACK_HEADER + element.total + 1;
    struct list_chunk *chunk = list_chunk_allocate(LIST_CHUNK_PACKED, size > room ? size : room);
    if (room > size)
        new_memory_request(chunk->data, room);
    chunk->size = (uint32_t)size;
    chunk->start = front ? chunk->capacity - chunk->size : 0;
    listpack_element_write(list_chunk_pack_bytes(chunk) + LISTPACK_HEADER, &element);
    list_chunk_set_header(chunk);
    return chunk;
}

struct list_chunk *list_chunk_create_plain(struct bytes value)
{
    struct list_chunk *chunk = list_chunk_allocate(LIST_CHUNK_PLAIN, value.len);
    chunk->size = (uint32_t)value.len;
    if (value.len > 0)
        memcpy(chunk->data, value.data, value.len);
    return chunk;
}

static struct list_chunk *list_chunk_create_packed(
    const unsigned char *pack, size_t size, size_t count)
{
    struct list_chunk *chunk = list_chunk_allocate(LIST_CHUNK_PACKED, size);
    chunk->size = (uint32_t)size;
    chunk->count = (uint32_t)count;
    memcpy(chunk->data, pack, size);
    return chunk;
}

struct list_chunk *list_chunk_from(struct bytes pack)
{
    const struct listpack *from = (const struct listpack *)pack.data;
    return list_chunk_create_packed(from->bytes, pack.len, listpack_count(from));
}

struct list_chunk *list_chunk_expand(const struct list_chunk *chunk)
{
    struct list_chunk *expanded = list_chunk_allocate(LIST_CHUNK_PACKED, chunk->size);
    expanded->size = chunk->size;
    expanded->count = chunk->count;
    if (lzf_decompress(chunk->data, chunk->capacity, expanded->data, expanded->size) != chunk->size)
        abort(); /* impossible: list_chunk_compress has made the data */
    return expanded;
}

struct list_chunk *list_chunk_copy(struct list_chunk *chunk)
{
    struct list_chunk *copy;
    if (chunk->kind == LIST_CHUNK_COMPRESSED)
        copy = list_chunk_expand(chunk);
    else if (chunk->kind == LIST_CHUNK_PLAIN)
        copy = list_chunk_create_plain(list_chunk_plain(chunk));
    else
        copy = list_chunk_create_packed(list_chunk_pack(chunk)->bytes, chunk->size, chunk->count);
    list_chunk_release(chunk);
    return copy;
}

/* ---- Room ---- */

/* Moves the listpack to memory of another size, to its end or its start. */
static struct list_chunk *list_chunk_move(struct list_chunk *chunk, size_t capacity, bool to_end)
{
    struct list_chunk *moved = list_chunk_allocate(LIST_CHUNK_PACKED, capacity);
    moved->size = chunk->size;
    moved->count = chunk->count;
    moved->start = to_end ? moved->capacity - moved->size : 0;
    memcpy(list_chunk_pack_bytes(moved), list_chunk_pack_bytes(chunk), chunk->size);
    list_chunk_free(chunk);
    return moved;
}

/* Makes room for `need` more bytes before or after the listpack. */
static struct list_chunk *list_chunk_reserve(struct list_chunk *chunk, size_t need, bool front)
{
    size_t behind = chunk->capacity - chunk->start - chunk->size;
    if ((front ? chunk->start : behind) >= need)
        return chunk;
    if (chunk->start + behind < need)
        return list_chunk_move(chunk, chunk->size + need, front);
    size_t start = front ? chunk->capacity - chunk->size : 0;
    memmove(chunk->data + start, list_chunk_pack_bytes(chunk), chunk->size);
    chunk->start = (uint32_t)start;
    return chunk;
}

/* Ends a change: sets the header, and frees memory if the chunk has become much smaller. */
static struct list_chunk *list_chunk_tidy(struct list_chunk *chunk)
{
    list_chunk_set_header(chunk);
    if (chunk->capacity <= 128 || chunk->size >= chunk->capacity / 2)
        return chunk;
    return list_chunk_move(chunk, chunk->size, false);
}

/* ---- Changes ---- */

struct list_chunk *list_chunk_push_front(
    struct list_chunk *chunk, const struct listpack_element *element)
{
    chunk = list_chunk_reserve(chunk, element->total, true);
    chunk->start -= (uint32_t)element->total;
    chunk->size += (uint32_t)element->total;
    chunk->count++;
    listpack_element_write(list_chunk_pack_bytes(chunk) + LISTPACK_HEADER, element);
    list_chunk_set_header(chunk);
    return chunk;
}

struct list_chunk *list_chunk_push_back(
    struct list_chunk *chunk, const struct listpack_element *element)
{
    chunk = list_chunk_reserve(chunk, element->total, false);
    listpack_element_write(list_chunk_pack_bytes(chunk) + chunk->size - 1, element);
    chunk->size += (uint32_t)element->total;
    chunk->count++;
    list_chunk_set_header(chunk);
    return chunk;
}

/* The offset of the element with this index in the listpack; after the last one, that of the end
 * byte. */
static size_t list_chunk_offset(const struct list_chunk *chunk, size_t index)
{
    const unsigned char *at = listpack_seek(list_chunk_pack(chunk), (long)index);
    return at ? (size_t)(at - list_chunk_pack(chunk)->bytes) : chunk->size - 1;
}

/* Replaces `removed` bytes at the offset by room for `added` bytes. Does not set the header. Moves
 * the shorter part if it has the room. */
static struct list_chunk *list_chunk_splice(
    struct list_chunk *chunk, size_t offset, size_t removed, size_t added)
{
    size_t before = offset, behind = chunk->size - offset - removed;
    size_t growth = added > removed ? added - removed : 0;
    bool front = before < behind;
    if (growth > 0)
        chunk = list_chunk_reserve(chunk, growth, front);
    unsigned char *pack = list_chunk_pack_bytes(chunk);
    if (front) {
        chunk->start = (uint32_t)(chunk->start + removed - added);
        memmove(list_chunk_pack_bytes(chunk), pack, before);
    } else {
        memmove(pack + offset + added, pack + offset + removed, behind);
    }
    chunk->size = (uint32_t)(chunk->size + added - removed);
    return chunk;
}

struct list_chunk *list_chunk_insert(
    struct list_chunk *chunk, size_t index, const struct listpack_element *element)
{
    size_t offset = list_chunk_offset(chunk, index);
    chunk = list_chunk_splice(chunk, offset, 0, element->total);
    chunk->count++;
    listpack_element_write(list_chunk_pack_bytes(chunk) + offset, element);
    list_chunk_set_header(chunk);
    return chunk;
}

struct list_chunk *list_chunk_replace(
    struct list_chunk *chunk, size_t index, const struct listpack_element *element)
{
    size_t offset = list_chunk_offset(chunk, index);
    size_t old = listpack_element_total(list_chunk_pack_bytes(chunk) + offset);
    if (old != element->total)
        chunk = list_chunk_splice(chunk, offset, old, element->total);
    listpack_element_write(list_chunk_pack_bytes(chunk) + offset, element);
    return list_chunk_tidy(chunk);
}

struct list_chunk *list_chunk_remove(struct list_chunk *chunk, size_t index, size_t count)
{
    size_t offset = list_chunk_offset(chunk, index), end = offset;
    bool to_end = index + count == chunk->count;
    for (size_t i = 0; i < count && !to_end; i++)
        end += listpack_element_total(list_chunk_pack_bytes(chunk) + end);
    if (to_end)
        end = chunk->size - 1;
    chunk = list_chunk_splice(chunk, offset, end - offset, 0);
    chunk->count -= (uint32_t)count;
    return list_chunk_tidy(chunk);
}

struct list_chunk *list_chunk_remove_equal(
    struct list_chunk *chunk, size_t index, size_t count, struct bytes value)
{
    unsigned char *pack = list_chunk_pack_bytes(chunk);
    size_t to = list_chunk_offset(chunk, index), from = to;
    for (size_t left = count; left > 0;) {
        size_t len = listpack_element_total(pack + from);
        if (listpack_is(pack + from, value)) {
            left--;
        } else {
            memmove(pack + to, pack + from, len);
            to += len;
        }
        from += len;
    }
    chunk = list_chunk_splice(chunk, to, from - to, 0);
    chunk->count -= (uint32_t)count;
    return list_chunk_tidy(chunk);
}

struct list_chunk *list_chunk_split(struct list_chunk **chunk, size_t index)
{
    size_t offset = list_chunk_offset(*chunk, index), len = (*chunk)->size - offset;
    struct list_chunk *right = list_chunk_allocate(LIST_CHUNK_PACKED, LISTPACK_HEADER + len);
    right->size = (uint32_t)(LISTPACK_HEADER + len);
    right->count = (*chunk)->count - (uint32_t)index;
    memcpy(right->data + LISTPACK_HEADER, list_chunk_pack_bytes(*chunk) + offset, len);
    list_chunk_set_header(right);
    *chunk = list_chunk_remove(*chunk, index, (*chunk)->count - index);
    return right;
}

/* ---- Compression ---- */

struct list_chunk *list_chunk_compress(struct list_chunk *chunk)
{
    if (chunk->kind != LIST_CHUNK_PACKED || chunk->size < COMPRESS_MIN)
        return chunk;
    unsigned room = chunk->size - COMPRESS_GAIN;
    unsigned char *out = memory_alloc(room);
    unsigned len = lzf_compress(list_chunk_pack(chunk)->bytes, chunk->size, out, room);
    if (len == 0) {
        free(out);
        return chunk;
    }
    struct list_chunk *compressed = memory_alloc(sizeof(*compressed));
    *compressed = (struct list_chunk){ .count = chunk->count,
        .size = chunk->size,
        .capacity = len,
        .kind = LIST_CHUNK_COMPRESSED,
        .data = memory_resize(out, len) };
    atomic_init(&compressed->refs, 1);
    list_chunk_release(chunk);
    return compressed;
}
