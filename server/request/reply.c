#include "server/request/reply.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/config/config.h"
#include <math.h>
#include <stdlib.h>

/* Whether the limit permits `more` bytes. If not, the reply ends here. */
static bool reply_may_grow(struct reply *reply, size_t more)
{
    if (reply->limit == 0 || reply_size(reply) + more <= reply->limit)
        return true;
    reply->muted = reply->over_limit = true;
    return false;
}

static __attribute__((noinline)) bool reply_grow(struct reply *reply, size_t more)
{
    if (!reply_may_grow(reply, more))
        return false;
    buffer_reserve(&reply->bytes, more);
    return true;
}

/* Makes room for `more` bytes. The limit is checked only when the memory must grow, which costs
 * nothing in most cases, so a reply may grow to twice the limit. */
static inline bool reply_reserve(struct reply *reply, size_t more)
{
    return __builtin_expect(reply->bytes.capacity - reply->bytes.len >= more, 1) ||
           reply_grow(reply, more);
}

void reply_raw(struct reply *reply, struct bytes resp)
{
    if (reply->muted || !reply_reserve(reply, resp.len) || resp.len == 0)
        return;
    memcpy(reply->bytes.data + reply->bytes.len, resp.data, resp.len);
    reply->bytes.len += resp.len;
}

void reply_ok(struct reply *reply)
{
    reply_raw(reply, BYTES("+OK\r\n"));
}

void reply_simple(struct reply *reply, const char *text)
{
    if (reply->muted)
        return;
    buffer_append_char(&reply->bytes, '+');
    buffer_append_text(&reply->bytes, text);
    buffer_append_text(&reply->bytes, "\r\n");
}

/* code: what precedes the text, or "". */
static void reply_note_error(struct reply *reply, const char *code, const char *text)
{
    if (reply->error)
        error_set(reply->error, "%s%s", code, text);
    if (code[0])
        text = code;
    size_t len = strcspn(text, " \r\n");
    if (len >= sizeof(reply->last_error))
        len = sizeof(reply->last_error) - 1;
    memcpy(reply->last_error, text, len);
    reply->last_error[len] = '\0';
    reply->errors++;
}

/* Whether the text begins with one of the codes that clients look for. */
static bool reply_has_error_code(const char *text)
{
    static const char *const codes[] = { "ERR", "ASK", "BUSY", "BUSYGROUP", "BUSYKEY",
        "CLUSTERDOWN", "CROSSSLOT", "EXECABORT", "INPROG", "INVALIDOBJ", "IOERR", "LOADING",
        "MASTERDOWN", "MISCONF", "MOVED", "NOAUTH", "NOGOODSLAVE", "NOGROUP", "NOMASTERLINK",
        "NOPERM", "NOPROTO", "NOREPLICAS", "NOSCRIPT", "NOTBUSY", "OOM", "READONLY", "REDIRECT",
        "REFUSED", "TESTFAILED", "TRYAGAIN", "UNBLOCKED", "UNKILLABLE", "WRONGPASS", "WRONGTYPE" };
    size_t len = strcspn(text, " ");
    for (size_t i = 0; i < sizeof(codes) / sizeof(*codes); i++)
        if (strlen(codes[i]) == len && memcmp(codes[i], text, len) == 0)
            return true;
    return false;
}

void reply_error(struct reply *reply, const char *format, ...)
{
    struct buffer text = {};
    va_list args;
    va_start(args, format);
    buffer_vprintf(&text, format, args);
    va_end(args);
    while (text.len > 0 && (text.data[text.len - 1] == '\r' || text.data[text.len - 1] == '\n'))
        text.len--; /* the text may end with a client argument that ends in a newline */
    buffer_terminate(&text);
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] == '\r' || text.data[i] == '\n' || text.data[i] == '\0')
            text.data[i] = ' ';
    const char *code = reply_has_error_code(text.data) ? "" : "ERR ";
    reply_note_error(reply, code, text.data);
    if (!reply->muted) {
        buffer_append_text(&reply->bytes, "-");
        buffer_append_text(&reply->bytes, code);
        buffer_append(&reply->bytes, text.data, text.len);
        buffer_append_text(&reply->bytes, "\r\n");
    }
    buffer_free(&text);
}

void reply_error_line(struct reply *reply, struct bytes line)
{
    struct buffer text = {};
    buffer_append(&text, line.data, line.len);
    buffer_terminate(&text);
    reply_note_error(reply, "", text.data);
    buffer_free(&text);
    reply_raw(reply, BYTES("-"));
    reply_raw(reply, line);
    reply_raw(reply, BYTES("\r\n"));
}

const char *reply_error_for_log(const struct reply *reply)
{
    return config_is(CONFIG_HIDE_USER_DATA_FROM_LOG) ? reply->last_error : reply->error->text;
}

/* A type byte, a number, a line end: in one piece. */
static void reply_header(struct reply *reply, char kind, int64_t value)
{
    if (reply->muted || !reply_reserve(reply, NUMBER_TEXT_MAX + 3))
        return;
    struct buffer *out = &reply->bytes;
    char *at = out->data + out->len;
    *at++ = kind;
    if (value >= 0 && value <= 9)
        *at++ = (char)('0' + value);
    else
        at += number_format(at, value);
    *at++ = '\r';
    *at++ = '\n';
    out->len = (size_t)(at - out->data);
}

void reply_integer(struct reply *reply, int64_t value)
{
    reply_header(reply, ':', value);
}

void reply_bulk(struct reply *reply, struct bytes value)
{
    if (reply->muted || !reply_reserve(reply, value.len + NUMBER_TEXT_MAX + 5))
        return;
    struct buffer *out = &reply->bytes;
    char *at = out->data + out->len;
    *at++ = '$';
    at += number_format(at, (int64_t)value.len);
    *at++ = '\r';
    *at++ = '\n';
    if (value.len > 0)
        memcpy(at, value.data, value.len);
    at += value.len;
    *at++ = '\r';
    *at++ = '\n';
    out->len = (size_t)(at - out->data);
}

void reply_bulk_text(struct reply *reply, const char *text)
{
    reply_bulk(reply, bytes_of(text));
}

/* Takes over the reference. */
static void reply_add_blob(struct reply *reply, size_t at, struct blob *blob)
{
    MEMORY_RESERVE(reply->blobs, reply->blob_capacity, reply->blob_count + 1);
    reply->blobs[reply->blob_count++] = (struct reply_blob){ at, blob };
    reply->blob_size += blob->len;
}

void reply_bulk_blob(struct reply *reply, struct blob *blob)
{
    if (reply->muted)
        return;
    if (blob->len < REPLY_BLOB_MIN) {
        reply_bulk(reply, blob_bytes(blob));
        return;
    }
    if (!reply_may_grow(reply, blob->len))
        return;
    reply_header(reply, '$', (int64_t)blob->len);
    reply_add_blob(reply, reply->bytes.len, blob_hold(blob));
    buffer_append_text(&reply->bytes, "\r\n");
}

void reply_shared(struct reply *reply, struct blob *text)
{
    if (text->len < REPLY_PUSH_MIN)
        buffer_append(&reply->bytes, text->data, text->len);
    else
        reply_add_blob(reply, reply->bytes.len, blob_hold(text));
}

void reply_bulk_integer(struct reply *reply, int64_t value)
{
    char digits[NUMBER_TEXT_MAX];
    reply_bulk(reply, (struct bytes){ digits, number_format(digits, value) });
}

void reply_null(struct reply *reply)
{
    reply_raw(reply, reply->protocol == 2 ? BYTES("$-1\r\n") : BYTES("_\r\n"));
}

void reply_null_array(struct reply *reply)
{
    reply_raw(reply, reply->protocol == 2 ? BYTES("*-1\r\n") : BYTES("_\r\n"));
}

void reply_array(struct reply *reply, size_t count)
{
    reply_header(reply, '*', (int64_t)count);
}

void reply_map(struct reply *reply, size_t pairs)
{
    if (reply->protocol == 2)
        reply_header(reply, '*', (int64_t)pairs * 2);
    else
        reply_header(reply, '%', (int64_t)pairs);
}

void reply_set(struct reply *reply, size_t count)
{
    reply_header(reply, reply->protocol == 2 ? '*' : '~', (int64_t)count);
}

void reply_push(struct reply *reply, size_t count)
{
    reply_header(reply, reply->protocol == 2 ? '*' : '>', (int64_t)count);
}

void reply_double(struct reply *reply, double value)
{
    char text[128];
    size_t len = number_format_double(text, value);
    if (reply->protocol == 2) {
        reply_bulk(reply, (struct bytes){ text, len });
    } else if (!reply->muted) {
        buffer_append_char(&reply->bytes, ',');
        buffer_append(&reply->bytes, text, len);
        buffer_append_text(&reply->bytes, "\r\n");
    }
}

void reply_bool(struct reply *reply, bool value)
{
    if (reply->protocol == 2)
        reply_integer(reply, value);
    else
        reply_raw(reply, value ? BYTES("#t\r\n") : BYTES("#f\r\n"));
}

void reply_verbatim(struct reply *reply, const char *kind, struct bytes text)
{
    if (reply->protocol == 2) {
        reply_bulk(reply, text);
        return;
    }
    reply_header(reply, '=', (int64_t)text.len + 4);
    if (reply->muted)
        return;
    buffer_append(&reply->bytes, kind, 3);
    buffer_append_char(&reply->bytes, ':');
    buffer_append(&reply->bytes, text.data, text.len);
    buffer_append_text(&reply->bytes, "\r\n");
}

struct reply_mark reply_deferred(struct reply *reply)
{
    reply->begun = true;
    return (struct reply_mark){ reply->bytes.len, reply->blob_count };
}

/* Inserts the header of an array at the mark, now that its length is known. */
static void reply_insert_header(
    struct reply *reply, struct reply_mark mark, char kind, size_t count)
{
    if (reply->muted)
        return;
    char line[NUMBER_TEXT_MAX + 3];
    line[0] = kind;
    size_t len = 1 + number_format(line + 1, (int64_t)count);
    line[len++] = '\r';
    line[len++] = '\n';
    buffer_reserve(&reply->bytes, len);
    memmove(
        reply->bytes.data + mark.at + len, reply->bytes.data + mark.at, reply->bytes.len - mark.at);
    memcpy(reply->bytes.data + mark.at, line, len);
    reply->bytes.len += len;
    for (size_t i = mark.blobs; i < reply->blob_count; i++)
        reply->blobs[i].at += len;
}

void reply_deferred_array(struct reply *reply, struct reply_mark mark, size_t count)
{
    reply_insert_header(reply, mark, '*', count);
}

void reply_deferred_map(struct reply *reply, struct reply_mark mark, size_t pairs)
{
    if (reply->protocol == 2)
        reply_insert_header(reply, mark, '*', pairs * 2);
    else
        reply_insert_header(reply, mark, '%', pairs);
}

void reply_deferred_set(struct reply *reply, struct reply_mark mark, size_t count)
{
    reply_insert_header(reply, mark, reply->protocol == 2 ? '*' : '~', count);
}

static void reply_drop_last_blob(struct reply *reply)
{
    struct blob *blob = reply->blobs[--reply->blob_count].blob;
    reply->blob_size -= blob->len;
    blob_release(blob);
}

void reply_cut(struct reply *reply, size_t len)
{
    while (reply->blob_count > 0 && reply->blobs[reply->blob_count - 1].at > len)
        reply_drop_last_blob(reply);
    reply->bytes.len = len;
}

void reply_forget(struct reply *reply, size_t len, size_t blobs)
{
    for (size_t i = 0; i < blobs; i++) {
        reply->blob_size -= reply->blobs[i].blob->len;
        blob_release(reply->blobs[i].blob);
    }
    reply->blob_count -= blobs;
    if (blobs > 0)
        memmove(reply->blobs, reply->blobs + blobs, reply->blob_count * sizeof(*reply->blobs));
    for (size_t i = 0; i < reply->blob_count; i++)
        reply->blobs[i].at -= len;
    buffer_consume(&reply->bytes, len);
}

void reply_join(struct reply *reply, struct reply *other)
{
    size_t before = reply->bytes.len;
    buffer_append(&reply->bytes, other->bytes.data, other->bytes.len);
    for (size_t i = 0; i < other->blob_count; i++)
        reply_add_blob(reply, before + other->blobs[i].at, other->blobs[i].blob);
    other->blob_count = other->blob_size = 0;
    reply->over_limit |= other->over_limit;
    reply_free(other);
}

void reply_free(struct reply *reply)
{
    while (reply->blob_count > 0) /* also one at position 0: the bytes before it have been sent */
        reply_drop_last_blob(reply);
    free(reply->blobs);
    buffer_free(&reply->bytes);
    reply->blobs = NULL;
    reply->blob_capacity = 0;
}
