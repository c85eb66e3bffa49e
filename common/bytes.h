/* A view of bytes that are owned elsewhere: a key, an argument, a line. Not zero-terminated; data
 * may be NULL where len is 0. */
#ifndef COMMON_BYTES_H
#define COMMON_BYTES_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

struct bytes {
    const char *data;
    size_t len;
};

/* A view of a string literal. */
#define BYTES(literal) ((struct bytes){ (literal), sizeof(literal) - 1 })

/* The arguments of "%.*s" that print the first bytes of a text, at most `most`. */
#define BYTES_SHOWN(text, most) (int)((text).len < (most) ? (text).len : (most)), (text).data

/* A view of a zero-terminated string. */
static inline struct bytes bytes_of(const char *text)
{
    return (struct bytes){ text, strlen(text) };
}

static inline bool bytes_equal(struct bytes a, struct bytes b)
{
    if (a.len != b.len)
        return false;
    if (a.len > 2 * sizeof(uint64_t))
        return memcmp(a.data, b.data, a.len) == 0;
    /* Short texts, as most names are, are compared as two words that overlap: a call of memcmp
     * costs more. */
    if (a.len >= sizeof(uint64_t)) {
        uint64_t first[2], last[2];
        memcpy(&first[0], a.data, sizeof(*first));
        memcpy(&first[1], b.data, sizeof(*first));
        memcpy(&last[0], a.data + a.len - sizeof(*last), sizeof(*last));
        memcpy(&last[1], b.data + b.len - sizeof(*last), sizeof(*last));
        return first[0] == first[1] && last[0] == last[1];
    }
    if (a.len >= sizeof(uint32_t)) {
        uint32_t first[2], last[2];
        memcpy(&first[0], a.data, sizeof(*first));
        memcpy(&first[1], b.data, sizeof(*first));
        memcpy(&last[0], a.data + a.len - sizeof(*last), sizeof(*last));
        memcpy(&last[1], b.data + b.len - sizeof(*last), sizeof(*last));
        return first[0] == first[1] && last[0] == last[1];
    }
    for (size_t i = 0; i < a.len; i++)
        if (a.data[i] != b.data[i])
            return false;
    return true;
}

/* Orders byte by byte, with a prefix before the longer string: less than 0, 0, or greater than
 * 0. */
static inline int bytes_compare(struct bytes a, struct bytes b)
{
    size_t common = a.len < b.len ? a.len : b.len;
    int order = common > 0 ? memcmp(a.data, b.data, common) : 0;
    return order ? order : (a.len > b.len) - (a.len < b.len);
}

static inline bool bytes_start_with(struct bytes text, struct bytes start)
{
    return text.len >= start.len &&
           (start.len == 0 || memcmp(text.data, start.data, start.len) == 0);
}

/* Removes the bytes up to and including the first separator from `rest`, and returns them without
 * the separator. If there is none, it removes and returns all of `rest`, which may be empty. */
static inline struct bytes bytes_cut(struct bytes *rest, char separator)
{
    if (rest->len == 0)
        return *rest;
    const char *end = memchr(rest->data, separator, rest->len);
    struct bytes part = { rest->data, end != NULL ? (size_t)(end - rest->data) : rest->len };
    size_t removed = part.len + (end != NULL);
    *rest = (struct bytes){ rest->data + removed, rest->len - removed };
    return part;
}

/* bytes_compare for qsort(), in an array of struct bytes. */
static inline int bytes_compare_items(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

/* Compares with a zero-terminated text, ignoring the case of ASCII letters. */
static inline bool bytes_is(struct bytes a, const char *text)
{
    return strlen(text) == a.len && (a.len == 0 || strncasecmp(a.data, text, a.len) == 0);
}

#endif
