/* The function `encode` of the library cjson. */
#include "server/script/lib_cjson.h"

#include "common/number.h"
#include "server/script/vm.h"
#include <limits.h>
#include <lua5.1/lauxlib.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

enum {
    TEXT_MAX = 512 * 1024 * 1024, /* bytes that are encoded at most */
    ESCAPED_MAX = 6,              /* bytes of an escaped character: \u0000 */
    PARTS_INDEX = 1,              /* on Lua's stack: the array of parts, if there are any */
};

struct json_writer {
    lua_State *L;
    const struct json_settings *settings;
    struct buffer *text;
    size_t counted; /* bytes of the text that vm_work knows of */
    int parts;      /* userdata with what comes before the text */
    size_t parts_len;
};

/* Moves the text to Lua's memory, which does not count toward maxmemory and is freed after an
 * error. */
static void lib_cjson_add_part(struct json_writer *writer)
{
    lua_State *L = writer->L;
    struct buffer *text = writer->text;
    writer->parts_len += text->len;
    if (writer->parts_len > TEXT_MAX)
        luaL_error(L, "Cannot serialise, the text is longer than 512 MB");
    luaL_checkstack(L, 1, "cjson.encode");
    if (writer->parts == 0) {
        lua_newtable(L);
        lua_replace(L, PARTS_INDEX);
    }
    memcpy(lua_newuserdata(L, text->len), text->data, text->len);
    lua_rawseti(L, PARTS_INDEX, ++writer->parts);
    text->len = writer->counted = 0;
}

/* Pushes the parts and the rest of the text as one string. */
static void lib_cjson_push_parts(struct json_writer *writer)
{
    lua_State *L = writer->L;
    lib_cjson_add_part(writer);
    char *whole = lua_newuserdata(L, writer->parts_len), *out = whole;
    for (int i = 1; i <= writer->parts; i++) {
        lua_rawgeti(L, PARTS_INDEX, i);
        size_t len = lua_objlen(L, -1);
        memcpy(out, lua_touserdata(L, -1), len);
        out += len;
        lua_pop(L, 1);
        vm_work(L, len / 16);
    }
    lua_pushlstring(L, whole, writer->parts_len);
}

static inline void lib_cjson_count_text(struct json_writer *writer)
{
    size_t len = writer->text->len, more = len - writer->counted;
    if (more < JSON_PIECE)
        return;
    writer->counted = len;
    if (len >= JSON_LONG)
        lib_cjson_add_part(writer);
    vm_work(writer->L, more);
}

/* What follows the backslash in an escaped character; 0: the character stands for itself. */
static const char escapes[256] = { [0 ... 7] = 'u',
    ['\b'] = 'b',
    ['\t'] = 't',
    ['\n'] = 'n',
    [11] = 'u',
    ['\f'] = 'f',
    ['\r'] = 'r',
    [14 ... 31] = 'u',
    ['"'] = '"',
    ['/'] = '/',
    ['\\'] = '\\',
    [127] = 'u' };

static char *lib_cjson_escape(char *out, char c)
{
    static const char digits[] = "0123456789abcdef";
    *out++ = '\\';
    *out++ = escapes[(unsigned char)c];
    if (out[-1] != 'u')
        return out;
    *out++ = '0';
    *out++ = '0';
    *out++ = digits[c >> 4 & 15];
    *out++ = digits[c & 15];
    return out;
}

static void lib_cjson_add_string(struct json_writer *writer, int index)
{
    struct buffer *text = writer->text;
    size_t len;
    const char *at = lua_tolstring(writer->L, index, &len), *end = at + len;
    buffer_append_char(text, '"');
    while (at < end) {
        const char *piece_end = end - at > JSON_PIECE ? at + JSON_PIECE : end;
        buffer_reserve(text, (size_t)(piece_end - at) * ESCAPED_MAX);
        char *out = text->data + text->len;
        for (; at < piece_end; at++)
            if (escapes[(unsigned char)*at])
                out = lib_cjson_escape(out, *at);
            else
                *out++ = *at;
        text->len = (size_t)(out - text->data);
        lib_cjson_count_text(writer);
    }
    buffer_append_char(text, '"');
}

static void lib_cjson_refuse(struct json_writer *writer, int index, const char *reason)
{
    luaL_error(writer->L, "Cannot serialise %s: %s", luaL_typename(writer->L, index), reason);
}

static void lib_cjson_add_number(struct json_writer *writer, int index)
{
    enum { PRECISION = 14 };
    double number = lua_tonumber(writer->L, index);
    int invalid = writer->settings->encode_invalid;
    char digits[NUMBER_TEXT_MAX];
    size_t len;
    if (!isfinite(number) && invalid == JSON_INVALID_OFF)
        lib_cjson_refuse(writer, index, "must not be NaN or Inf");
    if (!isfinite(number) && (invalid == JSON_INVALID_NULL || isnan(number))) {
        buffer_append_text(writer->text, invalid == JSON_INVALID_NULL ? "null" : "nan");
        return;
    }
    bool is_integer = fabs(number) < 1e14 && number == (double)(int64_t)number;
    if (is_integer && number != 0 && writer->settings->precision == PRECISION)
        len = number_format(digits, (int64_t)number);
    else
        len = (size_t)snprintf(digits, sizeof(digits), "%.*g", writer->settings->precision, number);
    buffer_append(writer->text, digits, len);
}

/* Returns the length of the array on top of the stack; 0: it is an object. */
static int lib_cjson_array_length(struct json_writer *writer)
{
    lua_State *L = writer->L;
    const struct json_settings *settings = writer->settings;
    double count = 0, max = 0;
    for (lua_pushnil(L); lua_next(L, -2); count++) {
        double key = lua_type(L, -2) == LUA_TNUMBER ? lua_tonumber(L, -2) : 0;
        lua_pop(L, 1);
        if (key < 1 || floor(key) != key) {
            lua_pop(L, 1);
            return 0;
        }
        max = key > max ? key : max;
    }
    if (settings->sparse_ratio > 0 && max > count * settings->sparse_ratio &&
        max > settings->sparse_safe) {
        if (!settings->sparse_as_object)
            lib_cjson_refuse(writer, -1, "excessively sparse array");
        return 0;
    }
    return max < INT_MAX ? (int)max : INT_MAX;
}

static void lib_cjson_add_value(struct json_writer *writer, int depth);

static void lib_cjson_add_array(struct json_writer *writer, int len, int depth)
{
    buffer_append_char(writer->text, '[');
    for (int i = 1; i <= len; i++) {
        if (i > 1)
            buffer_append_char(writer->text, ',');
        lua_rawgeti(writer->L, -1, i);
        lib_cjson_add_value(writer, depth);
        lua_pop(writer->L, 1);
    }
    buffer_append_char(writer->text, ']');
}

static void lib_cjson_add_key(struct json_writer *writer)
{
    switch (lua_type(writer->L, -2)) {
    case LUA_TNUMBER:
        buffer_append_char(writer->text, '"');
        lib_cjson_add_number(writer, -2);
        buffer_append_char(writer->text, '"');
        break;
    case LUA_TSTRING:
        lib_cjson_add_string(writer, -2);
        break;
    default:
        lib_cjson_refuse(writer, -2, "table key must be a number or string");
    }
    buffer_append_char(writer->text, ':');
}

static void lib_cjson_add_object(struct json_writer *writer, int depth)
{
    lua_State *L = writer->L;
    bool first = true;
    buffer_append_char(writer->text, '{');
    for (lua_pushnil(L); lua_next(L, -2); lua_pop(L, 1)) {
        if (!first)
            buffer_append_char(writer->text, ',');
        first = false;
        lib_cjson_add_key(writer);
        lib_cjson_add_value(writer, depth);
    }
    buffer_append_char(writer->text, '}');
}

static void lib_cjson_add_table(struct json_writer *writer, int depth)
{
    if (depth > writer->settings->encode_max_depth || !lua_checkstack(writer->L, 3))
        luaL_error(writer->L, "Cannot serialise, excessive nesting (%d)", depth);
    vm_work(writer->L, vm_table_steps(writer->L));
    int len = lib_cjson_array_length(writer);
    if (len > 0)
        lib_cjson_add_array(writer, len, depth);
    else
        lib_cjson_add_object(writer, depth);
}

/* Adds the value on top of the stack, which is inside `depth` tables. */
static void lib_cjson_add_value(struct json_writer *writer, int depth)
{
    lua_State *L = writer->L;
    lib_cjson_count_text(writer);
    switch (lua_type(L, -1)) {
    case LUA_TSTRING:
        lib_cjson_add_string(writer, -1);
        break;
    case LUA_TNUMBER:
        lib_cjson_add_number(writer, -1);
        break;
    case LUA_TBOOLEAN:
        buffer_append_text(writer->text, lua_toboolean(L, -1) ? "true" : "false");
        break;
    case LUA_TTABLE:
        lib_cjson_add_table(writer, depth + 1);
        break;
    default:
        if (!lua_isnil(L, -1) && (!lua_islightuserdata(L, -1) || lua_touserdata(L, -1)))
            lib_cjson_refuse(writer, -1, "type not supported");
        buffer_append_text(writer->text, "null");
    }
}

int lib_cjson_encode(lua_State *L)
{
    struct json_writer writer = {
        .L = L, .settings = lib_cjson_settings(L), .text = lib_cjson_text(L)
    };
    luaL_argcheck(L, lua_gettop(L) == 1, 1, "expected 1 argument");
    writer.text->len = 0;
    lua_pushvalue(L, 1); /* its first place becomes PARTS_INDEX */
    lib_cjson_add_value(&writer, 0);
    if (writer.parts > 0)
        lib_cjson_push_parts(&writer);
    else
        lua_pushlstring(L, writer.text->data, writer.text->len);
    lib_cjson_end_text(L);
    return 1;
}
