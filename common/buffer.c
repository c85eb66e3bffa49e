/* One allocation, which doubles when it is full. Removing bytes from the start moves the rest, so
 * callers should consume once for a batch, not once for each piece. */
#include "common/buffer.h"

#include "common/memory.h"
#include "common/number.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { CAPACITY_MIN = 64 };

void buffer_free(struct buffer *buffer)
{
    free(buffer->data);
    *buffer = (struct buffer){};
}

static void buffer_grow(struct buffer *buffer, size_t more, size_t least)
{
    if (buffer->capacity - buffer->len >= more)
        return;
    /* An impossible size is passed on, so that the allocation fails */
    size_t capacity = more > SIZE_MAX - buffer->len ? SIZE_MAX : buffer->len + more;
    if (capacity < least)
        capacity = least;
    if (capacity < CAPACITY_MIN)
        capacity = CAPACITY_MIN;
    buffer->data = memory_resize(buffer->data, capacity);
    buffer->capacity = capacity;
}

void buffer_reserve(struct buffer *buffer, size_t more)
{
    buffer_grow(buffer, more, buffer->capacity > SIZE_MAX / 2 ? SIZE_MAX : buffer->capacity * 2);
}

void buffer_reserve_exactly(struct buffer *buffer, size_t more)
{
    buffer_grow(buffer, more, 0);
}

void buffer_append(struct buffer *buffer, const void *data, size_t len)
{
    if (len == 0)
        return;
    buffer_reserve(buffer, len);
    memcpy(buffer->data + buffer->len, data, len);
    buffer->len += len;
}

void buffer_append_text(struct buffer *buffer, const char *text)
{
    buffer_append(buffer, text, strlen(text));
}

void buffer_append_char(struct buffer *buffer, char c)
{
    buffer_reserve(buffer, 1);
    buffer->data[buffer->len++] = c;
}

void buffer_printf(struct buffer *buffer, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    buffer_vprintf(buffer, format, args);
    va_end(args);
}

static void buffer_print_with_libc(struct buffer *buffer, const char *format, va_list args)
{
    va_list again;
    va_copy(again, args);
    size_t room = buffer->capacity - buffer->len;
    int printed = vsnprintf(room != 0 ? buffer->data + buffer->len : NULL, room, format, args);
    size_t len = printed < 0 ? 0 : (size_t)printed;
    if (len >= room && len != 0) {
        buffer_reserve(buffer, len + 1);
        vsnprintf(buffer->data + buffer->len, len + 1, format, again);
    }
    buffer->len += len;
    va_end(again);
}

/* Prints %s, or %d or %u of any size, if `spec`, the text after a percent sign, begins with one.
 * Returns its length there, or 0. */
static size_t buffer_print_plain(struct buffer *buffer, const char *spec, va_list *args)
{
    static_assert(sizeof(size_t) == sizeof(long), "%zu arguments are read as unsigned long");
    char digits[NUMBER_TEXT_MAX];
    size_t longs = spec[0] == 'z' ? 1 : spec[0] != 'l' ? 0 : spec[1] != 'l' ? 1 : 2;
    if (spec[0] == 's') {
        const char *text = va_arg(*args, const char *);
        buffer_append_text(buffer, text != NULL ? text : "(null)");
    } else if (spec[longs] == 'd') {
        int64_t value = longs == 0   ? va_arg(*args, int)
                        : longs == 1 ? va_arg(*args, long)
                                     : va_arg(*args, long long);
        buffer_append(buffer, digits, number_format(digits, value));
    } else if (spec[longs] == 'u') {
        uint64_t value = longs == 0   ? va_arg(*args, unsigned)
                         : longs == 1 ? va_arg(*args, unsigned long)
                                      : va_arg(*args, unsigned long long);
        buffer_append(buffer, digits, number_format_unsigned(digits, value));
    } else {
        return 0;
    }
    return longs + 1;
}

/* vsnprintf() is several times slower, and would be most of the cost of INFO and CLIENT LIST. It
 * gets the format from the first conversion on that is not a plain one. */
void buffer_vprintf(struct buffer *buffer, const char *format, va_list args)
{
    int error = errno; /* for %m */
    va_list rest;
    va_copy(rest, args);
    for (size_t taken = 1; taken > 0;) {
        const char *sign = strchrnul(format, '%');
        buffer_append(buffer, format, (size_t)(sign - format));
        taken = *sign == '%' ? buffer_print_plain(buffer, sign + 1, &rest) : 0;
        format = taken > 0 ? sign + 1 + taken : sign;
    }
    errno = error;
    if (*format != '\0')
        buffer_print_with_libc(buffer, format, rest);
    else if (buffer->data != NULL)
        buffer_terminate(buffer);
    va_end(rest);
}

void buffer_consume(struct buffer *buffer, size_t len)
{
    buffer->len -= len;
    if (buffer->len != 0 && len != 0)
        memmove(buffer->data, buffer->data + len, buffer->len);
}

void buffer_terminate(struct buffer *buffer)
{
    buffer_reserve(buffer, 1);
    buffer->data[buffer->len] = '\0';
}

static void buffer_append_big_endian(struct buffer *buffer, uint64_t value, unsigned size)
{
    buffer_reserve(buffer, size);
    for (unsigned i = size; i-- > 0;)
        buffer->data[buffer->len++] = (char)(value >> (8 * i));
}

void buffer_append_u16be(struct buffer *buffer, uint16_t value)
{
    buffer_append_big_endian(buffer, value, 2);
}

void buffer_append_u32be(struct buffer *buffer, uint32_t value)
{
    buffer_append_big_endian(buffer, value, 4);
}

void buffer_append_u64be(struct buffer *buffer, uint64_t value)
{
    buffer_append_big_endian(buffer, value, 8);
}
