/* Reads replies of nodes, which may be of any type. */
#include "console/client/reply.h"
#include "common/address.h"
#include "common/number.h"
#include "common/slot.h"
#include <stdio.h>
#include <stdlib.h>

bool reply_is_ok(const redisReply *reply)
{
    return reply != NULL && reply->type == REDIS_REPLY_STATUS &&
           bytes_is((struct bytes){ reply->str, reply->len }, "OK");
}

bool reply_is_error(const redisReply *reply)
{
    return reply != NULL && reply->type == REDIS_REPLY_ERROR;
}

bool reply_error_is(const redisReply *reply, const char *code)
{
    size_t len = strlen(code);
    return reply_is_error(reply) && reply->len >= len && memcmp(reply->str, code, len) == 0 &&
           (reply->len == len || reply->str[len] == ' ');
}

bool reply_is_temporary(const redisReply *reply)
{
    return reply == NULL || reply_error_is(reply, "BUSY") || reply_error_is(reply, "LOADING");
}

struct bytes reply_bad_format_reason(struct bytes error)
{
    static const char words[] = "Bad data format";
    const char *at = error.len > 0 ? memmem(error.data, error.len, words, strlen(words)) : NULL;
    if (at == NULL)
        return (struct bytes){ NULL, 0 };
    at += strlen(words);
    struct bytes rest = { at, error.len - (size_t)(at - error.data) };
    return bytes_start_with(rest, BYTES(": ")) ? (struct bytes){ at + 2, rest.len - 2 } : BYTES("");
}

bool reply_text(const redisReply *reply, struct bytes *text)
{
    if (reply == NULL || (reply->type != REDIS_REPLY_STRING && reply->type != REDIS_REPLY_STATUS &&
                             reply->type != REDIS_REPLY_ERROR))
        return false;
    *text = (struct bytes){ reply->str, reply->len };
    return true;
}

bool reply_field(struct bytes info, const char *name, struct bytes *value)
{
    size_t name_len = strlen(name);
    const char *at = info.data, *end = info.data + info.len;
    for (; at < end && (at = memmem(at, (size_t)(end - at), name, name_len)) != NULL; at++) {
        const char *colon = at + name_len;
        if ((at > info.data && at[-1] != '\n') || colon == end || *colon != ':')
            continue;
        const char *newline = memchr(colon, '\n', (size_t)(end - colon));
        const char *line_end = newline != NULL ? newline : end;
        line_end -= line_end[-1] == '\r';
        *value = (struct bytes){ colon + 1, (size_t)(line_end - colon - 1) };
        return true;
    }
    return false;
}

int64_t reply_field_number(struct bytes info, const char *name, int64_t otherwise)
{
    struct bytes value;
    int64_t number;
    return reply_field(info, name, &value) && number_parse(value, &number) ? number : otherwise;
}

bool reply_next_client_field(struct bytes *line, struct bytes *name, struct bytes *value)
{
    while (line->len > 0) {
        const char *start = line->data, *blank = memchr(start, ' ', line->len);
        const char *stop = blank != NULL ? blank : start + line->len;
        const char *equals = memchr(start, '=', (size_t)(stop - start));
        size_t taken = (size_t)(stop - start) + (blank != NULL);
        line->data += taken;
        line->len -= taken;
        if (equals != NULL) {
            *name = (struct bytes){ start, (size_t)(equals - start) };
            *value = (struct bytes){ equals + 1, (size_t)(stop - equals - 1) };
            return true;
        }
    }
    return false;
}

static struct bytes reply_next_word(struct bytes *rest)
{
    while (rest->len > 0 && rest->data[0] == ' ') {
        rest->data++;
        rest->len--;
    }
    struct bytes word = { rest->data, 0 };
    while (word.len < rest->len && rest->data[word.len] != ' ')
        word.len++;
    rest->data += word.len;
    rest->len -= word.len;
    return word;
}

bool reply_redirect_parse(const redisReply *reply, struct reply_redirect *redirect)
{
    bool ask = reply_error_is(reply, "ASK");
    if (!ask && !reply_error_is(reply, "MOVED"))
        return false;
    struct bytes rest = { reply->str, reply->len };
    reply_next_word(&rest);
    struct bytes slot = reply_next_word(&rest), where = reply_next_word(&rest);
    const char *colon = where.len > 0 ? memrchr(where.data, ':', where.len) : NULL;
    if (colon == NULL || !slot_parse(slot, &redirect->slot))
        return false;
    struct bytes host = { where.data, (size_t)(colon - where.data) };
    struct bytes port = { colon + 1, where.len - host.len - 1 };
    uint64_t number;
    if (!number_parse_unsigned(port, &number) || number == 0 || number > 65535 ||
        host.len >= sizeof redirect->host)
        return false;
    redirect->ask = ask;
    redirect->port = (uint16_t)number;
    memcpy(redirect->host, host.data, host.len);
    redirect->host[host.len] = '\0';
    return true;
}

bool reply_time(const redisReply *reply, int64_t *ms)
{
    struct bytes text;
    int64_t seconds, us;
    if (reply == NULL || reply->elements != 2 || !reply_text(reply->element[0], &text) ||
        !number_parse(text, &seconds) || !reply_text(reply->element[1], &text) ||
        !number_parse(text, &us) || seconds < 0 || seconds > UINT32_MAX || us < 0 || us > 999999)
        return false;
    *ms = seconds * 1000 + us / 1000;
    return true;
}

bool reply_is_failed_save(const redisReply *reply)
{
    return reply_is_error(reply) && strstr(reply->str, "saving") != NULL;
}

int64_t reply_command_calls(struct bytes info, const char *command)
{
    char field[80];
    snprintf(field, sizeof field, "\ncmdstat_%s:calls=", command);
    const char *at = strstr(info.data, field);
    return at != NULL ? strtoll(at + strlen(field), NULL, 10) : 0;
}
