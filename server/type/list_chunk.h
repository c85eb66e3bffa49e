/* A chunk is a part of a list. There are three kinds:
 *
 *   LIST_CHUNK_PACKED       a listpack with free room before and after it, so that pushes and pops
 *                           at either end move no elements
 *   LIST_CHUNK_COMPRESSED   such a listpack, compressed
 *   LIST_CHUNK_PLAIN        a single element that is too large for a listpack
 *
 * Chunks have reference counts. Functions that change a chunk need one that is neither shared nor
 * compressed (list_chunk_own). They return it, as it may have moved. */
#ifndef SERVER_TYPE_LIST_CHUNK_H
#define SERVER_TYPE_LIST_CHUNK_H

#include "server/type/listpack.h"
#include "server/type/refs.h"

enum list_chunk_kind { LIST_CHUNK_PACKED, LIST_CHUNK_COMPRESSED, LIST_CHUNK_PLAIN };

struct list_chunk {
    _Atomic uint32_t refs;
    uint32_t count;      /* elements */
    uint32_t start;      /* offset of the listpack in data */
    uint32_t size;       /* bytes of the uncompressed listpack, or of the plain element */
    uint32_t capacity;   /* bytes of data */
    uint8_t kind;        /* enum list_chunk_kind */
    unsigned char *data; /* `inside`, or a separate allocation */
    unsigned char inside[];
};

/* With one element, and memory for `room` bytes in all. front: more will come before it, and not
 * after it. */
struct list_chunk *list_chunk_create(struct bytes value, size_t room, bool front);
struct list_chunk *list_chunk_create_plain(struct bytes value);
/* From a valid listpack with at least one element, which is copied. */
struct list_chunk *list_chunk_from(struct bytes pack);
static inline struct list_chunk *list_chunk_hold(struct list_chunk *chunk)
{
    refs_add(&chunk->refs);
    return chunk;
}
void list_chunk_release(struct list_chunk *chunk);
/* list_chunk_own returns the chunk, or an uncompressed copy if it is shared or compressed. Takes
 * over the caller's reference. */
struct list_chunk *list_chunk_copy(struct list_chunk *chunk);
static inline struct list_chunk *list_chunk_own(struct list_chunk *chunk)
{
    bool alone = !refs_are_shared(&chunk->refs);
    return alone && chunk->kind != LIST_CHUNK_COMPRESSED ? chunk : list_chunk_copy(chunk);
}
static inline size_t list_chunk_memory(const struct list_chunk *chunk)
{
    return sizeof(*chunk) + chunk->capacity;
}

/* The listpack of a LIST_CHUNK_PACKED, and the element of a LIST_CHUNK_PLAIN. */
static inline const struct listpack *list_chunk_pack(const struct list_chunk *chunk)
{
    return (const struct listpack *)(chunk->data + chunk->start);
}
static inline struct bytes list_chunk_plain(const struct list_chunk *chunk)
{
    return (struct bytes){ (const char *)chunk->data, chunk->size };
}

/* --- Changes of a LIST_CHUNK_PACKED. --- */
struct list_chunk *list_chunk_push_front(
    struct list_chunk *chunk, const struct listpack_element *element);
struct list_chunk *list_chunk_push_back(
    struct list_chunk *chunk, const struct listpack_element *element);
/* Inserts before the element with this index; after the last if index == count. */
struct list_chunk *list_chunk_insert(
    struct list_chunk *chunk, size_t index, const struct listpack_element *element);
struct list_chunk *list_chunk_replace(
    struct list_chunk *chunk, size_t index, const struct listpack_element *element);
/* At least one element must stay. */
struct list_chunk *list_chunk_remove(struct list_chunk *chunk, size_t index, size_t count);
/* The same for the first `count` elements from `index` on that equal the value, which must
 * exist. */
struct list_chunk *list_chunk_remove_equal(
    struct list_chunk *chunk, size_t index, size_t count, struct bytes value);
/* Moves the elements from `index` on to a new chunk. Both parts must have elements. */
struct list_chunk *list_chunk_split(struct list_chunk **chunk, size_t index);

/* --- Compression. --- */
/* Returns a compressed chunk, or the chunk itself if compression saves nothing. Takes over the
 * caller's reference. */
struct list_chunk *list_chunk_compress(struct list_chunk *chunk);
/* Returns a new, uncompressed chunk with the same elements. */
struct list_chunk *list_chunk_expand(const struct list_chunk *chunk);

#endif
