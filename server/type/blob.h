/* A large string with a reference count: an entry, a reply that is being sent and a snapshot can
 * share it. It is never changed while it is shared (refs.h). */
#ifndef SERVER_TYPE_BLOB_H
#define SERVER_TYPE_BLOB_H

#include "common/bytes.h"
#include "server/type/refs.h"
#include "server/type/type.h"

struct blob {
    _Atomic uint32_t refs;
    uint32_t lead; /* 0: data follows this header; otherwise its offset in another allocation */
    size_t len;
    size_t capacity;
    char *data;
};

/* Strings: a blob is their out-of-line value. */
extern const struct type string_type;

struct blob *blob_create(size_t len, size_t capacity); /* with one reference; data is not set */
/* The same, filled with zeros. The pages of a large one are not touched. */
struct blob *blob_create_zeroed(size_t len);
/* A blob with one reference, whose bytes stay where they are. It takes over `memory`, an allocation
 * of `size` bytes. value: a part of it that begins at an offset from 1 to UINT32_MAX. */
struct blob *blob_adopt(char *memory, size_t size, struct bytes value);
struct blob *blob_hold(struct blob *blob);
void blob_release(struct blob *blob);

/* Returns a blob that only the caller holds, with room for `capacity` bytes: the same one or a
 * copy. Takes over the caller's reference. */
struct blob *blob_make_writable(struct blob *blob, size_t capacity);

static inline bool blob_is_shared(struct blob *blob)
{
    return refs_are_shared(&blob->refs);
}

static inline struct bytes blob_bytes(const struct blob *blob)
{
    return (struct bytes){ blob->data, blob->len };
}

#endif
