/* Values know the size of their text, and strings are stored with their escapes. So the serializer
 * only copies, into memory that was allocated once. */
#include "server/json/text.h"

#include "common/number.h"

static inline char *json_write_text(char *out, const struct json *value)
{
    struct bytes text = json_text(value);
    if (json_tag(*value) >= JSON_TAG_STRING)
        return mempcpy(out, text.data, text.len);
    memcpy(out, text.data, JSON_SHORT_MAX); /* a constant length needs no call */
    return out + text.len;
}

static inline char *json_write_string(char *out, const struct json *value)
{
    *out++ = '"';
    out = json_write_text(out, value);
    *out++ = '"';
    return out;
}

static char *json_write_container(char *out, struct json container);

/* Returns the end of what it has written. */
static inline char *json_write_value(char *out, const struct json *value)
{
    switch (json_tag(*value)) {
    case JSON_TAG_CONSTANT:
        memcpy(out,
            json_is(*value, JSON_NULL)   ? "null"
            : json_is(*value, JSON_TRUE) ? "true"
                                         : "false",
            5);
        return out + 4 + json_is(*value, JSON_FALSE);
    case JSON_TAG_INTEGER:
        return out + number_format(out, (int64_t)value->bits >> 3);
    case JSON_TAG_SHORT_STRING:
    case JSON_TAG_STRING:
        return json_write_string(out, value);
    case JSON_TAG_SHORT_NUMBER:
    case JSON_TAG_NUMBER:
        return json_write_text(out, value);
    default:
        return json_write_container(out, *value);
    }
}

static char *json_write_container(char *out, struct json container)
{
    struct json_children children = json_children(container);
    bool is_object = children.names;
    *out++ = is_object ? '{' : '[';
    for (size_t left = children.count, at = 0; left > 0; left--, at += children.step) {
        if (is_object) {
            out = json_write_string(out, &children.names[at]);
            *out++ = ':';
        }
        out = json_write_value(out, &children.values[at]);
        *out = ',';
        out += left > 1;
    }
    *out++ = is_object ? '}' : ']';
    return out;
}

void json_write(char *out, struct json value)
{
    json_write_value(out, &value);
}

void json_write_buffer(struct buffer *out, struct json value)
{
    size_t size = json_size(value);
    buffer_reserve(out, size + JSON_WRITE_SLACK);
    json_write(out->data + out->len, value);
    out->len += size;
}

/* ---- With spaces ---- */

static bool json_write_line_break(
    struct buffer *out, const struct json_format *format, size_t level)
{
    if (out->len + format->newline.len + level * format->indent.len > JSON_SIZE_MAX)
        return false;
    buffer_append(out, format->newline.data, format->newline.len);
    for (size_t i = 0; i < level && format->indent.len > 0; i++)
        buffer_append(out, format->indent.data, format->indent.len);
    return true;
}

static bool json_write_level(
    struct buffer *out, struct json value, const struct json_format *format, size_t level)
{
    if (!json_is_container(value) || json_count(value) == 0) {
        json_write_buffer(out, value);
        return true;
    }
    bool is_object = json_tag(value) == JSON_TAG_OBJECT;
    for (uint32_t i = 0; i < json_count(value); i++) {
        buffer_append_char(out, i > 0 ? ',' : is_object ? '{' : '[');
        if (!json_write_line_break(out, format, level + 1))
            return false;
        if (is_object) {
            json_write_buffer(out, *json_name(value, i));
            buffer_append_char(out, ':');
            buffer_append(out, format->space.data, format->space.len);
        }
        if (!json_write_level(out, *json_child(value, i), format, level + 1))
            return false;
    }
    if (!json_write_line_break(out, format, level))
        return false;
    buffer_append_char(out, is_object ? '}' : ']');
    return true;
}

bool json_write_formatted(struct buffer *out, struct json value, const struct json_format *format)
{
    return json_write_level(out, value, format, 0);
}
