/* Nine tenths of a header are the bitmap of slots, which consists of long runs of equal bytes, and
 * most of the rest are node IDs in hexadecimal. An envelope is a light header of a type that only
 * slotd knows, followed by an ordinary message as a sequence of runs. It does not refer to any
 * earlier message, so the receiver gets exactly the bytes that the sender has encoded, whatever was
 * lost, overtaken or sent on another link.
 *
 * A run begins with a byte that has its kind in the upper two bits, and its length in the others.
 * If that is 0, the length follows in two bytes.
 *
 * LZF makes messages almost as short, but its hash table is never in the cache of an idle node. */
#include "server/cluster/envelope.h"

#include "server/cluster/message.h"
#include <endian.h>

enum {
    AT_LENGTH = 4,
    AT_SWAPPED = 11, /* 1: the ports of the content are still to be swapped */
    AT_TYPE = 12,
    VERSION = 1,
    TYPE = 0x8000 | 0x5d00,
    HEADER = MESSAGE_LIGHT_HEADER_SIZE,
    CONTENT_MAX = UINT16_MAX,
    SHORT_BITS = 6,
    SHORT_MAX = (1 << SHORT_BITS) - 1,
    EQUAL_MIN = 3, /* bytes; shorter runs save nothing */
    HEX_MIN = 16,
};

enum run_kind {
    RUN_BYTES, /* they follow */
    RUN_ZEROES,
    RUN_ONES,
    RUN_HEX, /* an even number of lowercase digits; a byte follows for each two */
};

struct run {
    enum run_kind kind;
    size_t len; /* bytes of the content */
};

static size_t envelope_get16(const char *at)
{
    return (size_t)(uint8_t)at[0] << 8 | (uint8_t)at[1];
}

static bool envelope_is_one(struct bytes bytes)
{
    return bytes.len > HEADER && envelope_get16(bytes.data + AT_TYPE) == TYPE;
}

/* -1: not a digit. */
static int envelope_digit_value(char c)
{
    return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* The run that begins at `at` < `end`, or a single byte as RUN_BYTES. */
static struct run envelope_find_run(const char *at, const char *end)
{
    const struct run single = { RUN_BYTES, 1 };
    size_t len = 0, most = (size_t)(end - at);
    if (*at == '\0' || *at == '\xff') {
        uint64_t word = *at == '\0' ? 0 : UINT64_MAX;
        while (len + sizeof(word) <= most && memcmp(at + len, &word, sizeof(word)) == 0)
            len += sizeof(word);
        while (len < most && at[len] == *at)
            len++;
        return len >= EQUAL_MIN ? (struct run){ *at == '\0' ? RUN_ZEROES : RUN_ONES, len } : single;
    }
    while (len < most && envelope_digit_value(at[len]) >= 0)
        len++;
    return len >= HEX_MIN ? (struct run){ RUN_HEX, len & ~(size_t)1 } : single;
}

static void envelope_write_run(struct buffer *out, const char *at, struct run run)
{
    if (run.len == 0)
        return;
    buffer_append_char(out, (char)(run.kind << SHORT_BITS | (run.len <= SHORT_MAX ? run.len : 0)));
    if (run.len > SHORT_MAX)
        buffer_append_u16be(out, (uint16_t)run.len);
    if (run.kind == RUN_BYTES)
        buffer_append(out, at, run.len);
    for (size_t i = 0; run.kind == RUN_HEX && i < run.len; i += 2)
        buffer_append_char(
            out, (char)(envelope_digit_value(at[i]) * 16 + envelope_digit_value(at[i + 1])));
}

void envelope_wrap(struct buffer *message)
{
    if (message->len > CONTENT_MAX)
        return;
    struct buffer out = {};
    buffer_reserve(&out, message->len);
    buffer_append_text(&out, "RCmb");
    buffer_append_u32be(&out, 0);
    buffer_append_u16be(&out, VERSION);
    buffer_append_u16be(&out, 0);
    buffer_append_u16be(&out, TYPE);
    buffer_append_u16be(&out, 0);
    const char *plain = message->data, *end = plain + message->len;
    for (const char *at = plain; at < end;) {
        struct run run = envelope_find_run(at, end);
        if (run.kind != RUN_BYTES) {
            envelope_write_run(&out, plain, (struct run){ RUN_BYTES, (size_t)(at - plain) });
            envelope_write_run(&out, at, run);
            plain = at + run.len;
        }
        at += run.len;
    }
    envelope_write_run(&out, plain, (struct run){ RUN_BYTES, (size_t)(end - plain) });
    uint32_t len = htobe32((uint32_t)out.len);
    memcpy(out.data + AT_LENGTH, &len, sizeof(len));
    buffer_free(message);
    *message = out;
}

/* Takes a run from the start of `rest`, which is not empty. False: it is malformed. */
static bool envelope_read_run(struct bytes *rest, struct buffer *content)
{
    uint8_t first = (uint8_t)rest->data[0];
    struct run run = { first >> SHORT_BITS, first & SHORT_MAX };
    size_t head = run.len != 0 ? 1 : 3;
    if (rest->len < head)
        return false;
    if (run.len == 0)
        run.len = envelope_get16(rest->data + 1);
    size_t body = run.kind == RUN_BYTES ? run.len : run.kind == RUN_HEX ? (run.len + 1) / 2 : 0;
    if (rest->len - head < body || content->len + run.len > CONTENT_MAX)
        return false;
    buffer_reserve(content, run.len);
    const uint8_t *from = (const uint8_t *)rest->data + head;
    char *to = content->data + content->len;
    if (run.kind == RUN_BYTES)
        memcpy(to, from, run.len);
    else if (run.kind != RUN_HEX)
        memset(to, run.kind == RUN_ONES ? 0xff : 0, run.len);
    for (size_t i = 0; run.kind == RUN_HEX && i < run.len; i++)
        to[i] = "0123456789abcdef"[i % 2 == 0 ? from[i / 2] >> 4 : from[i / 2] & 15];
    content->len += run.len;
    *rest = (struct bytes){ rest->data + head + body, rest->len - head - body };
    return true;
}

bool envelope_unwrap(struct bytes *bytes, struct buffer *content, struct error *error)
{
    if (!envelope_is_one(*bytes))
        return true;
    buffer_reserve(content, 2 * MESSAGE_HEADER_SIZE);
    for (struct bytes rest = { bytes->data + HEADER, bytes->len - HEADER }; rest.len > 0;)
        if (!envelope_read_run(&rest, content))
            return error_set(error, "a compressed message is malformed");
    if (bytes->data[AT_SWAPPED] != 0)
        message_swap_ports(content->data, content->len);
    *bytes = buffer_bytes(content);
    return true;
}

void envelope_swap_ports(char *data, size_t len)
{
    if (envelope_is_one((struct bytes){ data, len }))
        data[AT_SWAPPED] ^= 1;
    else
        message_swap_ports(data, len);
}
