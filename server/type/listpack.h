/* A listpack: strings and integers in a single allocation, in exactly the format of Redis, so that
 * RDB and DUMP use the bytes as they are. It is for small values, as a search reads element after
 * element.
 *
 *   total bytes, 4 | elements, 2 (65535: unknown) | element ... | 0xff
 *
 *   element: encoding and data | their length, to be read backwards
 *
 * A position is a pointer to an element, valid until the next change; NULL is the end. A change may
 * move the listpack: use the returned pointer. It has at most LISTPACK_BYTES_MAX bytes: call
 * listpack_has_room before adding. Source of the format: the listpack specification, checked
 * against payloads that redis-server 7.0.15 dumps. */
#ifndef SERVER_TYPE_LISTPACK_H
#define SERVER_TYPE_LISTPACK_H

#include "common/bytes.h"
#include "common/number.h"

#define LISTPACK_BYTES_MAX (UINT32_C(1) << 30)

/* A command that adds more elements than both this and the listpack's limit converts it first: it
 * would search the listpack for each of them. With fewer, that costs little, and the listpack stays
 * if most of them are duplicates. */
enum { LISTPACK_FEW = 32 };

struct listpack {
    unsigned char bytes[1];
};

struct listpack *listpack_create(void);
/* A copy of valid bytes (listpack_is_valid). */
struct listpack *listpack_from(struct bytes bytes);
struct listpack *listpack_copy(const struct listpack *pack);
void listpack_free(struct listpack *pack);

/* Whether bytes of any origin are a complete listpack: all elements within the bounds, with correct
 * lengths, and a correct count. */
bool listpack_is_valid(struct bytes bytes);

size_t listpack_size(const struct listpack *pack);  /* in bytes */
size_t listpack_count(const struct listpack *pack); /* elements */
static inline struct bytes listpack_bytes(const struct listpack *pack)
{
    return (struct bytes){ (const char *)pack->bytes, listpack_size(pack) };
}
/* Whether there is room for another element of `len` bytes. */
bool listpack_has_room(const struct listpack *pack, size_t len);

/* --- Iterating. NULL: there is no such element. --- */
const unsigned char *listpack_first(const struct listpack *pack);
const unsigned char *listpack_last(const struct listpack *pack);
const unsigned char *listpack_next(const struct listpack *pack, const unsigned char *at);
const unsigned char *listpack_previous(const struct listpack *pack, const unsigned char *at);
/* The element with this index; negative ones count from the end (-1: the last). */
const unsigned char *listpack_seek(const struct listpack *pack, long index);
/* The first element at or after `at` that equals value. After each one that is compared, `skip`
 * elements are skipped. */
const unsigned char *listpack_find(
    const struct listpack *pack, const unsigned char *at, struct bytes value, unsigned skip);

/* --- Elements. --- */
/* The element as text; the digits of an integer are in scratch (NUMBER_TEXT_MAX bytes). */
struct bytes listpack_get(const unsigned char *at, char *scratch);
/* False: the element is not stored as an integer. */
bool listpack_get_integer(const unsigned char *at, int64_t *value);
bool listpack_is(const unsigned char *at, struct bytes value);

/* --- Changes. The value must not point into the listpack. --- */
/* Inserts before `at`, or at the end if it is NULL. If `added` is not NULL, *added becomes the new
 * element's position. */
struct listpack *listpack_insert(struct listpack *pack, const unsigned char *at, struct bytes value,
    const unsigned char **added);
struct listpack *listpack_append(struct listpack *pack, struct bytes value);
struct listpack *listpack_append_integer(struct listpack *pack, int64_t value);
/* Replaces the element at *at, which becomes its new position. */
struct listpack *listpack_replace(
    struct listpack *pack, const unsigned char **at, struct bytes value);
/* Removes up to `count` elements from *at on. *at becomes the position of the element after
 * them. */
struct listpack *listpack_remove(struct listpack *pack, const unsigned char **at, size_t count);

/* --- The format itself, for list_chunk.c, which manages the memory of its listpacks. --- */
enum { LISTPACK_HEADER = 6 };
/* The encoding of an element, without the length at its end. */
struct listpack_element {
    unsigned char head[9];
    size_t head_len;
    struct bytes text; /* the bytes after the head, in the value itself; empty for an integer */
    size_t total;      /* bytes, including the length at the end */
};
void listpack_encode(struct listpack_element *element, struct bytes value);
void listpack_element_write(unsigned char *to, const struct listpack_element *element);
size_t listpack_element_total(const unsigned char *at);
/* Writes the header and the end byte; `size` includes both. */
void listpack_set_header(struct listpack *pack, size_t size, size_t count);

#endif
