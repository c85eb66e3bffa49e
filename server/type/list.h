/* Lists. The elements are in chunks (list_chunk.h), which are filled up to list-max-listpack-size
 * exactly as Redis does it, so that a dump has the same bytes. Above the chunks is a tree. Its
 * branches know how many elements are below each child, so any index is found in a few steps. A
 * list of one chunk has no tree.
 *
 * Chunks and branches have reference counts and are copied before a change while several lists
 * share them. So sharing a list is cheap, and a later change copies only one path of the tree. */
#ifndef SERVER_TYPE_LIST_H
#define SERVER_TYPE_LIST_H

#include "server/type/list_chunk.h"
#include "server/type/type.h"

struct list_branch;

struct list {
    _Atomic uint32_t refs;
    uint32_t chunks;
    int16_t fill;      /* list-max-listpack-size when the list was created */
    uint16_t compress; /* number of chunks at each end that stay uncompressed; 0: no compression */
    uint8_t height;    /* levels of branches above the chunks */
    bool was_large;    /* it had several chunks and has not shrunk to half a chunk since */
    size_t count;      /* elements */
    size_t bytes;      /* of all chunks */
    union {
        struct list_chunk *chunk; /* height 0; NULL if empty */
        struct list_branch *branch;
    } root;
};

extern const struct type list_type;

enum list_end { LIST_HEAD, LIST_TAIL };

/* Creates an empty list. fill and compress may have any value that the two directives can have. */
struct list *list_create(int64_t fill, int64_t compress);
void list_release(struct list *list);

/* Whether clients are told that the list is a listpack. It is one while it has a single chunk. As
 * in Valkey, a list that was larger counts as one only after it has shrunk to half a chunk. */
bool list_is_listpack(const struct list *list);

/* Elements of at least this size get a chunk of their own, unless the whole list fits into one
 * chunk. Only tests change it. */
extern _Atomic size_t list_plain_min;

/* --- Changes. The list must not be shared (list_type.own). Views into it become invalid. --- */
void list_push(struct list *list, enum list_end end, struct bytes value);
/* Inserts before or after (`behind`) the element with this index, which must exist. */
void list_insert(struct list *list, size_t index, bool behind, struct bytes value);
void list_replace(struct list *list, size_t index, struct bytes value);
/* Removes elements, which must all exist. */
void list_remove(struct list *list, size_t index, size_t count);
/* Removes up to `most` elements that equal the value, beginning at one end. Returns how many. The
 * search starts at the index `first`: no element nearer to that end may equal the value. */
size_t list_remove_equal(
    struct list *list, struct bytes value, uint64_t most, enum list_end from, size_t first);
/* Appends a chunk of any kind, read from a file. Takes over the caller's reference. */
void list_append_chunk(struct list *list, struct list_chunk *chunk);

/* --- Iterating. ---
 *
 *   struct list_cursor cursor;
 *   for (bool there = list_seek(&cursor, list, 0); there; there = list_next(&cursor)) ...
 *   list_cursor_end(&cursor);
 *
 * The list must not change meanwhile. */
enum { LIST_HEIGHT_MAX = 12 };
struct list_cursor {
    const struct list *list;
    struct {
        const struct list_branch *branch;
        unsigned at;
    } path[LIST_HEIGHT_MAX];
    const struct list_chunk *chunk;
    struct list_chunk *expanded; /* an expanded copy of a compressed chunk, owned; or NULL */
    const unsigned char *at;     /* in the listpack; NULL for a plain chunk */
    size_t index, offset;        /* of the element: in the list, in the chunk */
};
/* Moves to the element with this index; negative ones count from the end (-1: the last). False: it
 * does not exist. list_cursor_end must be called in any case. */
bool list_seek(struct list_cursor *cursor, const struct list *list, int64_t index);
bool list_next(struct list_cursor *cursor);
bool list_previous(struct list_cursor *cursor);
void list_cursor_end(struct list_cursor *cursor);
/* The element, valid until the cursor moves. scratch has NUMBER_TEXT_MAX bytes. */
struct bytes list_get(const struct list_cursor *cursor, char *scratch);
bool list_is(const struct list_cursor *cursor, struct bytes value);

/* Calls visit for each chunk, for writing files. */
typedef void list_visit_fn(const struct list_chunk *chunk, void *arg);
void list_visit_chunks(const struct list *list, list_visit_fn *visit, void *arg);

#endif
