/* Reads the whole value with one command for each type. The text has the length of each string, so
 * that different values always give different texts. */
#include "tests/support/value.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

/* The command that reads a value of each type; %b is the key. group: 0 where the order of the
 * elements counts. Otherwise they are sorted, in groups of this size (a field and its value are
 * 2). */
static const struct {
    const char *type, *command;
    size_t group;
} value_commands[] = {
    { "string", "GET %b", 0 },
    { "list", "LRANGE %b 0 -1", 0 },
    { "set", "SMEMBERS %b", 1 },
    { "hash", "HGETALL %b", 2 },
    { "zset", "ZRANGE %b 0 -1 WITHSCORES", 0 },
    { "stream", "XRANGE %b - +", 0 },
    { "ReJSON-RL", "JSON.GET %b", 0 },
};

static void value_write_reply(struct buffer *out, const redisReply *reply)
{
    if (reply->type == REDIS_REPLY_INTEGER) {
        buffer_printf(out, ":%lld ", reply->integer);
    } else if (reply->elements > 0 || reply->type == REDIS_REPLY_ARRAY) {
        buffer_printf(out, "*%zu ", reply->elements);
        for (size_t i = 0; i < reply->elements; i++)
            value_write_reply(out, reply->element[i]);
    } else {
        buffer_printf(out, "%d:%zu ", reply->type, reply->len);
        buffer_append(out, reply->str, reply->len);
        buffer_append_char(out, ' ');
    }
}

static int value_compare_parts(const void *a, const void *b)
{
    const struct buffer *left = a, *right = b;
    size_t len = left->len < right->len ? left->len : right->len;
    int order = memcmp(left->data, right->data, len);
    return order ? order : (left->len > right->len) - (left->len < right->len);
}

static void value_write_sorted(struct buffer *out, const redisReply *reply, size_t group)
{
    size_t count = reply->elements / group;
    struct buffer *parts = calloc(count + 1, sizeof(*parts));
    for (size_t i = 0; i < count * group; i++)
        value_write_reply(&parts[i / group], reply->element[i]);
    qsort(parts, count, sizeof(*parts), value_compare_parts);
    for (size_t i = 0; i < count; i++) {
        buffer_append(out, parts[i].data, parts[i].len);
        buffer_free(&parts[i]);
    }
    free(parts);
}

/* Redis 7.2 and later write a score with fewer digits than 7.0. */
static void value_write_scored(struct buffer *out, const redisReply *reply)
{
    for (size_t i = 0; i + 1 < reply->elements; i += 2) {
        value_write_reply(out, reply->element[i]);
        /* The sum turns -0 into 0, as all servers do when they convert a set to a listpack. */
        buffer_printf(out, "%.17g ", strtod(reply->element[i + 1]->str, NULL) + 0.0);
    }
}

struct buffer value_text(struct client *client, const char *key, size_t len)
{
    struct buffer out = {};
    redisReply *type = client_command(client, "TYPE %b", key, len);
    cr_assert_not_null(type, "no reply: %s", client_error(client));
    buffer_append_text(&out, type->str);
    buffer_append_char(&out, ' ');
    for (size_t i = 0; i < sizeof(value_commands) / sizeof(*value_commands); i++) {
        if (strcmp(value_commands[i].type, type->str) != 0)
            continue;
        redisReply *reply = client_command(client, value_commands[i].command, key, len);
        cr_assert_not_null(reply, "no reply: %s", client_error(client));
        if (value_commands[i].group && reply->type == REDIS_REPLY_ARRAY)
            value_write_sorted(&out, reply, value_commands[i].group);
        else if (strcmp(type->str, "zset") == 0 && reply->elements > 0 &&
                 reply->element[0]->type == REDIS_REPLY_STRING)
            value_write_scored(&out, reply);
        else
            value_write_reply(&out, reply);
        freeReplyObject(reply);
    }
    freeReplyObject(type);
    return out;
}

bool value_equal(struct client *a, const char *key, size_t len, struct client *b, const char *other,
    size_t other_len)
{
    struct buffer left = value_text(a, key, len), right = value_text(b, other, other_len);
    bool equal = bytes_equal(buffer_bytes(&left), buffer_bytes(&right));
    if (!equal) {
        enum { SHOWN = 300 };
        cr_log_warn("%.*s is %.*s, but %.*s is %.*s", (int)len, key,
            (int)(left.len < SHOWN ? left.len : SHOWN), left.data, (int)other_len, other,
            (int)(right.len < SHOWN ? right.len : SHOWN), right.data);
    }
    buffer_free(&left);
    buffer_free(&right);
    return equal;
}
