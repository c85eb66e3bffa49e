/* Replies as text and as JSON. */
#include "console/cli/cli_reply.h"

#include "common/text.h"
#include "console/client/reply.h"
#include <stdio.h>
#include <unistd.h>

static void cli_reply_write_quoted(struct buffer *out, const char *data, size_t len)
{
    buffer_append_char(out, '"');
    for (size_t i = 0; i < len; i++) {
        static const char plain[] = "\\\"\n\r\t\a\b", letters[] = "\\\"nrtab";
        const char *special = data[i] != '\0' ? strchr(plain, data[i]) : NULL;
        if (special != NULL)
            buffer_printf(out, "\\%c", letters[special - plain]);
        else if ((unsigned char)data[i] < 32 || (unsigned char)data[i] > 126)
            buffer_printf(out, "\\x%02x", (unsigned char)data[i]);
        else
            buffer_append_char(out, data[i]);
    }
    buffer_append_char(out, '"');
}

void cli_reply_write_clean(struct buffer *out, const char *text)
{
    size_t size = strlen(text) + 1;
    buffer_reserve(out, size);
    out->len += text_print(out->data + out->len, size, "%s", text);
}

static void cli_reply_write_typed(struct buffer *out, const redisReply *reply, int indent)
{
    switch (reply->type) {
    case REDIS_REPLY_ERROR:
    case REDIS_REPLY_STATUS:
        buffer_append_text(out, reply_is_error(reply) ? "(error) " : "");
        cli_reply_write_clean(out, reply->str);
        buffer_append_char(out, '\n');
        break;
    case REDIS_REPLY_INTEGER:
        buffer_printf(out, "(integer) %lld\n", reply->integer);
        break;
    case REDIS_REPLY_STRING:
        cli_reply_write_quoted(out, reply->str, reply->len);
        buffer_append_char(out, '\n');
        break;
    case REDIS_REPLY_ARRAY: {
        int width = snprintf(NULL, 0, "%zu", reply->elements);
        if (reply->elements == 0)
            buffer_append_text(out, "(empty array)\n");
        for (size_t i = 0; i < reply->elements; i++) {
            buffer_printf(out, "%*s%*zu) ", i > 0 ? indent : 0, "", width, i + 1);
            cli_reply_write_typed(out, reply->element[i], indent + width + 2);
        }
        break;
    }
    default:
        buffer_append_text(out, "(nil)\n");
    }
}

static void cli_reply_write_raw(struct buffer *out, const redisReply *reply)
{
    struct bytes text;
    if (reply_text(reply, &text)) {
        buffer_append(out, text.data, text.len);
    } else if (reply->type == REDIS_REPLY_INTEGER) {
        buffer_printf(out, "%lld", reply->integer);
    } else if (reply->type == REDIS_REPLY_ARRAY) {
        for (size_t i = 0; i < reply->elements; i++) {
            buffer_append_text(out, i > 0 ? "\n" : "");
            cli_reply_write_raw(out, reply->element[i]);
        }
    }
}

/* Bytes that aren't valid UTF-8 can't be a JSON string: they become {"hex": "..."}. */
static json_t *cli_reply_text_to_json(const char *data, size_t len)
{
    json_t *text = json_stringn(data, len);
    if (text != NULL)
        return text;
    struct buffer hex = {};
    for (size_t i = 0; i < len; i++)
        buffer_printf(&hex, "%02x", (unsigned char)data[i]);
    json_t *object = json_pack("{s:s#}", "hex", hex.data, (int)hex.len);
    buffer_free(&hex);
    return object;
}

json_t *cli_reply_to_json(const redisReply *reply)
{
    switch (reply->type) {
    case REDIS_REPLY_INTEGER:
        return json_integer(reply->integer);
    case REDIS_REPLY_STRING:
    case REDIS_REPLY_STATUS:
        return cli_reply_text_to_json(reply->str, reply->len);
    case REDIS_REPLY_ERROR:
        return json_pack("{s:o}", "error", cli_reply_text_to_json(reply->str, reply->len));
    case REDIS_REPLY_ARRAY: {
        json_t *array = json_array();
        for (size_t i = 0; i < reply->elements; i++)
            json_array_append_new(array, cli_reply_to_json(reply->element[i]));
        return array;
    }
    default:
        return json_null();
    }
}

void cli_reply_write(struct buffer *out, const redisReply *reply)
{
    if (isatty(STDOUT_FILENO)) {
        cli_reply_write_typed(out, reply, 0);
    } else {
        cli_reply_write_raw(out, reply);
        buffer_append_char(out, '\n');
    }
}

void cli_print_reply(const struct cli *cli, const redisReply *reply)
{
    struct buffer out = {};
    cli_reply_write(&out, reply);
    cli_print_buffer(cli, &out);
    buffer_free(&out);
}
