/* RESP, the protocol of Redis: reads requests from a buffer without copying, and writes values.
 * Source: redis.io, "Redis serialization protocol specification". */
#ifndef COMMON_RESP_H
#define COMMON_RESP_H

#include "common/buffer.h"
#include <stdint.h>

enum {
    RESP_INLINE_MAX = 64 * 1024, /* bytes of a line, without its end */
    RESP_ARGS_MAX = INT32_MAX,   /* arguments of one request; 10 before authentication */
    RESP_BULK_MAX_UNAUTHENTICATED = 16 * 1024,
    RESP_ARGV_FIRST = 8, /* first capacity of argv */
};

enum resp_status {
    RESP_OK,    /* argv, argc and consumed are set; argc 0 is an empty line */
    RESP_MORE,  /* the request is incomplete; nothing is consumed */
    RESP_ERROR, /* error is the text after "ERR Protocol error: " */
};

/* The state of reading one connection. All zeroes is the start. A request that arrives in pieces is
 * not read again from its start: pos remembers how far it has been read. */
struct resp_reader {
    struct bytes *argv; /* owned; offsets until the request is complete, then views */
    size_t argc, capacity;
    int64_t expect;     /* announced number of arguments; 0: at the start of a request */
    size_t pos;         /* bytes of the request that have been read */
    size_t scanned;     /* bytes after pos that have been searched for a line end */
    int64_t bulk_len;   /* announced length of the current argument; -1: none */
    int64_t bulk_max;   /* longest argument (proto-max-bulk-len); 0: 512 MB */
    bool authenticated; /* false: lower limits may apply; set by the owner */
    bool strict_bounds; /* whether the lower limits apply (a password is set) */
    struct words *line; /* owned; the words of an inline request */
    char error[128];
};

/* Reads one request from data[0..len). The views in reader->argv point into data (for an inline
 * request into reader->line) and are valid until the next call, or until data moves. */
enum resp_status resp_read(
    struct resp_reader *reader, const char *data, size_t len, size_t *consumed);
void resp_reader_free(struct resp_reader *reader);
/* Forgets an incomplete request: the next call begins at the start of a request. */
static inline void resp_reader_reset(struct resp_reader *reader)
{
    reader->argc = 0;
    reader->expect = 0;
    reader->pos = reader->scanned = 0;
}
/* About how many more bytes the request needs, if the arguments to come are somewhat longer than
 * those before. A hint to grow the buffer only once for a large request. */
size_t resp_reader_missing(const struct resp_reader *reader, size_t len);

/* Writes a request: "*argc", then each argument as a bulk string. */
void resp_write_command(struct buffer *out, const struct bytes *argv, size_t argc);
void resp_write_array(struct buffer *out, size_t count);
void resp_write_bulk(struct buffer *out, struct bytes value);

/* The error for an unknown command quotes its arguments, which may be passwords. Cuts them off a
 * reply line, in place, and returns the line. */
char *resp_hide_arguments(char *line);

#endif
