/* Exempts large temporary memory from maxmemory, so that other threads don't evict keys to make
 * room for it. A `struct temporary` records what its owner has declared. Declare memory before it
 * is allocated, lower the amount after it has been freed, and end with 0 on every path. Amounts
 * below TEMPORARY_MIN are not exempted, and cost only a comparison.
 *
 * Memory that a command allocates and frees again needs no declaration (sys/memory_usage.h). This
 * is for background threads, and for memory that outlives a command. */
#ifndef SERVER_SYS_TEMPORARY_H
#define SERVER_SYS_TEMPORARY_H

#include "common/buffer.h"

enum { TEMPORARY_MIN = 256 * 1024 }; /* bytes */

/* Starts as all zeroes, and is used by one thread at a time. */
struct temporary {
    size_t bytes;
};

void temporary_change_exemption(size_t from, size_t to); /* for temporary_set */

static inline void temporary_set(struct temporary *temporary, size_t bytes)
{
    if ((temporary->bytes | bytes) >= TEMPORARY_MIN)
        temporary_change_exemption(temporary->bytes, bytes);
    temporary->bytes = bytes;
}

static inline void temporary_add(struct temporary *temporary, size_t bytes)
{
    temporary_set(temporary, temporary->bytes + bytes);
}

/* ---- A buffer with a `struct temporary` of its own. If it grows in other ways, the new memory
 * counts toward maxmemory, but nothing stays exempted after temporary_free. ---- */

void temporary_grow(struct temporary *temporary, struct buffer *buffer, size_t more);

/* The equivalents of buffer_reserve, resp_write_command and buffer_free. */
static inline void temporary_reserve(
    struct temporary *temporary, struct buffer *buffer, size_t more)
{
    if (buffer->capacity - buffer->len < more)
        temporary_grow(temporary, buffer, more);
}

void temporary_write_command(
    struct temporary *temporary, struct buffer *buffer, const struct bytes *argv, size_t argc);
void temporary_free(struct temporary *temporary, struct buffer *buffer);

#endif
