/* A large string with a reference count: an entry, a reply that is being sent and a snapshot can
 * share it. It is never changed while it is shared (refs.h). */
#ifndef SERVER_TYPE_BLOB_H
#define SERVER_TYPE_BLOB_H

#include "common/bytes.h"
#include "server/type/refs.h"
#include "server/type/type.h"

struct blob {
    _Atomic uint32_t refs;
    size_t len;
    size_t capacity;
    char data[];
};

/* Strings: a blob is their out-of-line value. */
extern const struct type string_type;

struct blob *blob_create(size_t len, size_t capacity); /* with one reference; data is not set */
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
