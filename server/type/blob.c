#include "server/type/blob.h"

#include "common/memory.h"
#include <stdlib.h>

struct blob *blob_create(size_t len, size_t capacity)
{
    if (capacity < len)
        capacity = len;
    struct blob *blob = memory_alloc(sizeof(*blob) + capacity);
    atomic_init(&blob->refs, 1);
    blob->lead = 0;
    blob->len = len;
    blob->capacity = capacity;
    blob->data = (char *)(blob + 1);
    return blob;
}

struct blob *blob_adopt(char *memory, size_t size, struct bytes value)
{
    struct blob *blob = blob_create(0, 0);
    blob->lead = (uint32_t)(value.data - memory);
    blob->len = value.len;
    blob->capacity = size - blob->lead;
    blob->data = memory + blob->lead;
    return blob;
}

struct blob *blob_create_zeroed(size_t len)
{
    struct blob *blob = memory_alloc_zeroed(1, sizeof(*blob) + len);
    atomic_init(&blob->refs, 1);
    blob->len = blob->capacity = len;
    blob->data = (char *)(blob + 1);
    return blob;
}

struct blob *blob_hold(struct blob *blob)
{
    refs_add(&blob->refs);
    return blob;
}

void blob_release(struct blob *blob)
{
    if (!refs_drop(&blob->refs))
        return;
    if (blob->lead)
        free(blob->data - blob->lead);
    free(blob);
}

struct blob *blob_make_writable(struct blob *blob, size_t capacity)
{
    if (blob_is_shared(blob)) {
        struct blob *copy = blob_create(blob->len, capacity);
        memcpy(copy->data, blob->data, blob->len);
        blob_release(blob);
        return copy;
    }
    if (blob->capacity >= capacity)
        return blob;
    if (blob->lead) {
        char *memory = memory_resize(blob->data - blob->lead, blob->lead + capacity);
        blob->data = memory + blob->lead;
    } else {
        blob = memory_resize(blob, sizeof(*blob) + capacity);
        blob->data = (char *)(blob + 1);
    }
    blob->capacity = capacity;
    return blob;
}

/* ---- The row of strings in the table of types ---- */

static void blob_value_release(void *value, enum encoding encoding)
{
    blob_release(value);
}

static size_t blob_value_memory(const void *value, enum encoding encoding)
{
    const struct blob *blob = value;
    return sizeof(*blob) + blob->lead + blob->capacity;
}

static void *blob_value_share(void *value, enum encoding encoding)
{
    return blob_hold(value);
}

/* From 8 MB on, jemalloc returns the pages to the kernel at once, which takes milliseconds. */
static size_t blob_value_effort(const void *value, enum encoding encoding)
{
    enum { BYTES_PER_EFFORT = 128 * 1024 };
    struct blob *blob = (struct blob *)value;
    return blob_is_shared(blob) ? 1 : 1 + blob->capacity / BYTES_PER_EFFORT;
}

/* Nothing to do here: commands that change a string call blob_make_writable. */
static void *blob_value_own(void *value, enum encoding encoding)
{
    return value;
}

const struct type string_type = { "string", blob_value_release, blob_value_memory, blob_value_share,
    blob_value_own, blob_value_effort };
