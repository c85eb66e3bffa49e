/* A reply to a client: RESP2 or RESP3 bytes, with references to large values between them. Only the
 * worker of its session uses it.
 *
 * A reply that would pass its limit ends there: what a command writes after that is dropped. The
 * command itself continues, so its effects are complete. */
#ifndef SERVER_REQUEST_REPLY_H
#define SERVER_REQUEST_REPLY_H

#include "common/buffer.h"
#include "common/error.h"
#include "server/type/blob.h"

enum {
    REPLY_BLOB_MIN = 16 * 1024, /* larger values are not copied, but referenced */
    REPLY_PUSH_MIN = 1024,      /* the same for pushes, which go to many clients */
};

/* A value that is sent after the first `at` bytes of the reply. */
struct reply_blob {
    size_t at;
    struct blob *blob; /* a reference held by the reply */
};

struct reply {
    struct buffer bytes;
    struct reply_blob *blobs; /* owned; in the order of `at` */
    size_t blob_count, blob_capacity;
    size_t blob_size;    /* bytes of all blobs together */
    uint8_t protocol;    /* 2 or 3 */
    size_t limit;        /* bytes that it may have, blobs included; 0: no limit */
    bool muted;          /* nothing is written: CLIENT REPLY, or it has reached its limit */
    bool over_limit;     /* it has reached its limit and is incomplete: the client must be closed */
    bool begun;          /* the command has begun an array with reply_deferred */
    uint32_t errors;     /* error replies so far */
    char last_error[32]; /* first word of the last one, for errorstats: "ERR", "WRONGTYPE" */
    struct error *error; /* gets the text of each one, even while muted; NULL: not needed */
};

void reply_ok(struct reply *reply);
void reply_simple(struct reply *reply, const char *text); /* +text */
/* -text. Unless it begins with a code that clients look for (WRONGTYPE, MOVED ...: the list is in
 * reply.c), "ERR " is put before it. Line ends in it become spaces. */
void reply_error(struct reply *reply, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* -line, as it is: no code is put before it. Without line ends. */
void reply_error_line(struct reply *reply, struct bytes line);
/* The text of the last error, where reply->error gets it. With hide-user-data-from-log only its
 * first word: the others may quote arguments. */
const char *reply_error_for_log(const struct reply *reply);
void reply_integer(struct reply *reply, int64_t value);
void reply_bulk(struct reply *reply, struct bytes value);
void reply_bulk_text(struct reply *reply, const char *text);
void reply_bulk_blob(struct reply *reply, struct blob *blob); /* takes a reference of its own */
void reply_bulk_integer(struct reply *reply, int64_t value);  /* the digits as a bulk */
void reply_null(struct reply *reply);                         /* $-1, in RESP3 _ */
void reply_null_array(struct reply *reply);                   /* *-1, in RESP3 _ */
void reply_array(struct reply *reply, size_t count);
void reply_map(struct reply *reply, size_t pairs);    /* RESP2: an array of 2 * pairs */
void reply_set(struct reply *reply, size_t count);    /* RESP2: an array */
void reply_push(struct reply *reply, size_t count);   /* RESP2: an array */
void reply_double(struct reply *reply, double value); /* RESP2: a bulk */
void reply_bool(struct reply *reply, bool value);     /* RESP2: an integer */
void reply_verbatim(
    struct reply *reply, const char *kind, struct bytes text); /* kind: "txt"; RESP2: a bulk */
void reply_raw(struct reply *reply, struct bytes resp);        /* text that is already RESP */
/* Part of a push that many clients get. A long text is referenced, not copied. CLIENT REPLY does
 * not mute it. */
void reply_shared(struct reply *reply, struct blob *text);

/* An array whose length is known only at its end: call reply_deferred, write the elements, then
 * call one of the others. */
struct reply_mark {
    size_t at;
    size_t blobs; /* that come before it; the last one may have the same `at` */
};
struct reply_mark reply_deferred(struct reply *reply);
void reply_deferred_array(struct reply *reply, struct reply_mark mark, size_t count);
void reply_deferred_map(struct reply *reply, struct reply_mark mark, size_t pairs);
void reply_deferred_set(struct reply *reply, struct reply_mark mark, size_t count);

/* Bytes that are not sent yet, blobs included. */
static inline size_t reply_size(const struct reply *reply)
{
    return reply->bytes.len + reply->blob_size;
}
void reply_cut(
    struct reply *reply, size_t len); /* drops what was written after the first len bytes */
/* Drops the first len bytes and the first blobs, which have been sent. */
void reply_forget(struct reply *reply, size_t len, size_t blobs);
/* Moves the text of `other`, which has the same protocol, to the end of the reply, and frees
 * `other`. Its errors are not counted. */
void reply_join(struct reply *reply, struct reply *other);
void reply_free(struct reply *reply);

#endif
