/* A buffer of bytes that grows: written at its end, read from its start. The owner frees it. A
 * buffer that is all zeroes is empty. If memory runs out, the process ends (memory.h). */
#ifndef COMMON_BUFFER_H
#define COMMON_BUFFER_H

#include "common/bytes.h"
#include <stdarg.h>
#include <stdint.h>

struct buffer {
    char *data;
    size_t len;      /* bytes in use, from data[0] */
    size_t capacity; /* bytes allocated; 0 when data is NULL */
};

void buffer_free(struct buffer *buffer); /* frees the memory; leaves the buffer empty */
void buffer_reserve(struct buffer *buffer, size_t more); /* makes room for `more` bytes after len */
/* The same, but allocates no spare room: for callers that seldom grow the buffer. */
void buffer_reserve_exactly(struct buffer *buffer, size_t more);
void buffer_append(struct buffer *buffer, const void *data, size_t len);
void buffer_append_text(struct buffer *buffer, const char *text); /* without the terminating zero */
void buffer_append_char(struct buffer *buffer, char c);
void buffer_printf(struct buffer *buffer, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void buffer_vprintf(struct buffer *buffer, const char *format, va_list args);
void buffer_consume(struct buffer *buffer, size_t len); /* removes len bytes from the start */
/* adds a zero after the bytes, without counting it in len */
void buffer_terminate(struct buffer *buffer);

/* Big-endian integers, as the cluster bus writes them. */
void buffer_append_u16be(struct buffer *buffer, uint16_t value);
void buffer_append_u32be(struct buffer *buffer, uint32_t value);
void buffer_append_u64be(struct buffer *buffer, uint64_t value);

static inline struct bytes buffer_bytes(const struct buffer *buffer)
{
    return (struct bytes){ buffer->data, buffer->len };
}

#endif
