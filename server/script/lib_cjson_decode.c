/* The function `decode` of the library cjson. */
#include "server/script/lib_cjson.h"

#include "common/number.h"
#include "server/script/vm.h"
#include <lua5.1/lauxlib.h>
#include <stdlib.h>
#include <strings.h>

enum json_token {
    TOKEN_OBJECT,
    TOKEN_OBJECT_END,
    TOKEN_ARRAY,
    TOKEN_ARRAY_END,
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_TRUE,
    TOKEN_FALSE,
    TOKEN_NULL,
    TOKEN_COLON,
    TOKEN_COMMA,
    TOKEN_END,
    TOKEN_INVALID
};

/* As errors name them. */
static const char *const token_names[] = { "T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END",
    "T_STRING", "T_NUMBER", "T_BOOLEAN", "T_BOOLEAN", "T_NULL", "T_COLON", "T_COMMA", "T_END" };

enum { UNESCAPED_INDEX = 2 }; /* on Lua's stack: the memory of json_reader.unescaped */

struct json_reader {
    lua_State *L;
    struct json_settings *settings;
    const char *text;        /* all of it, with a zero at its end */
    const char *at;          /* just past the last token */
    const char *token_at;    /* where the last token begins, or its error is */
    const char *counted;     /* vm_work knows of the text up to here */
    const char *fault;       /* of a TOKEN_INVALID */
    size_t len;              /* of the text */
    struct buffer unescaped; /* for a long text: see lib_cjson_unescape_buffer */
    struct bytes string;     /* of a TOKEN_STRING */
    double number;           /* of a TOKEN_NUMBER */
    int depth;
};

static enum json_token lib_cjson_set_fault(
    struct json_reader *reader, const char *at, const char *fault)
{
    reader->token_at = at;
    reader->fault = fault;
    return TOKEN_INVALID;
}

static enum json_token lib_cjson_read_number(struct json_reader *reader)
{
    const char *first = reader->at + (*reader->at == '-'), *at = first;
    int64_t value = 0;
    while (*at >= '0' && *at <= '9' && at - first < 15)
        value = value * 10 + (*at++ - '0');
    bool is_strict = !reader->settings->decode_invalid;
    bool has_zero = *first == '0' && (at - first > 1 || *at == 'x' || *at == 'X');
    if (is_strict && (has_zero || (at == first && *at != '.')))
        return lib_cjson_set_fault(reader, reader->at, "invalid number");
    reader->number = (double)(first > reader->at ? -value : value);
    if (value == 0 || (*at >= '0' && *at <= '9') || *at == '.' || (*at | 32) == 'e') {
        char *end; /* also for -0, and what is only allowed if not strict */
        reader->number = strtod(reader->at, &end);
        at = end;
    }
    if (at == reader->at)
        return lib_cjson_set_fault(reader, at, "invalid number");
    reader->at = at;
    return TOKEN_NUMBER;
}

/* Reads four hexadecimal digits; -1: there are fewer. */
static int lib_cjson_read_hex(const char *at)
{
    int value = 0;
    for (int i = 0; i < 4; i++) {
        int digit = number_hex_digit(at[i]);
        if (digit < 0)
            return -1;
        value = value << 4 | digit;
    }
    return value;
}

static void lib_cjson_add_utf8(struct buffer *text, unsigned code)
{
    if (code < 0x80) {
        buffer_append_char(text, (char)code);
        return;
    }
    int more = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    static const unsigned char first[] = { 0, 0xC0, 0xE0, 0xF0 };
    buffer_append_char(text, (char)(first[more] | code >> 6 * more));
    while (more-- > 0)
        buffer_append_char(text, (char)(0x80 | (code >> 6 * more & 0x3F)));
}

/* Adds the character of a \u escape. Returns the end of its code, or NULL. Characters beyond
 * \uFFFF are two codes: the surrogates D800 to DBFF and DC00 to DFFF. */
static const char *lib_cjson_read_unicode(struct buffer *text, const char *at)
{
    int code = lib_cjson_read_hex(at + 2);
    at += 6;
    if (code >= 0xD800 && code < 0xE000) {
        int low = code < 0xDC00 && at[0] == '\\' && at[1] == 'u' ? lib_cjson_read_hex(at + 2) : -1;
        if (low < 0xDC00 || low >= 0xE000)
            return NULL;
        code = 0x10000 + ((code - 0xD800) << 10) + (low - 0xDC00);
        at += 6;
    }
    if (code < 0)
        return NULL;
    lib_cjson_add_utf8(text, (unsigned)code);
    return at;
}

/* The buffer for a string with escapes. For a long text, its memory belongs to Lua, so that it does
 * not count toward maxmemory and is freed after an error. That buffer never has to grow, because no
 * string is longer than the text. */
static struct buffer *lib_cjson_unescape_buffer(struct json_reader *reader)
{
    if (reader->len < JSON_LONG)
        return lib_cjson_text(reader->L);
    if (!reader->unescaped.data) {
        luaL_checkstack(reader->L, 1, "cjson.decode");
        reader->unescaped.data = lua_newuserdata(reader->L, reader->len);
        reader->unescaped.capacity = reader->len;
        lua_replace(reader->L, UNESCAPED_INDEX);
    }
    return &reader->unescaped;
}

/* Reads the rest of a string, which has an escape at `at`, into a buffer. */
static enum json_token lib_cjson_read_escapes(
    struct json_reader *reader, const char *start, const char *at)
{
    static const char from[] = "\"\\/btnfr", to[] = "\"\\/\b\t\n\f\r";
    struct buffer *text = lib_cjson_unescape_buffer(reader);
    text->len = 0;
    for (;; start = at, at += strcspn(at, "\"\\")) {
        buffer_append(text, start, (size_t)(at - start));
        if (*at != '\\')
            break;
        const char *known = at[1] ? strchr(from, at[1]) : NULL;
        if (at[1] == 'u') {
            const char *end = lib_cjson_read_unicode(text, at);
            if (!end)
                return lib_cjson_set_fault(reader, at, "invalid unicode escape code");
            at = end;
        } else if (known) {
            buffer_append_char(text, to[known - from]);
            at += 2;
        } else {
            return lib_cjson_set_fault(reader, at, "invalid escape code");
        }
    }
    if (*at == '\0')
        return lib_cjson_set_fault(reader, at, "unexpected end of string");
    reader->string = buffer_bytes(text);
    reader->at = at + 1;
    return TOKEN_STRING;
}

static enum json_token lib_cjson_read_string(struct json_reader *reader)
{
    const char *start = reader->at + 1, *at = start;
    while (*at != '"' && *at != '\\' && *at != '\0')
        at++;
    if (*at != '"')
        return lib_cjson_read_escapes(reader, start, at);
    reader->string = (struct bytes){ start, (size_t)(at - start) };
    reader->at = at + 1;
    return TOKEN_STRING;
}

static enum json_token lib_cjson_read_word(struct json_reader *reader)
{
    static const struct {
        const char *text;
        enum json_token token;
    } words[] = { { "true", TOKEN_TRUE }, { "false", TOKEN_FALSE }, { "null", TOKEN_NULL } };
    const char *at = reader->at;
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        size_t len = strlen(words[i].text);
        if (strncmp(at, words[i].text, len) == 0) {
            reader->at += len;
            return words[i].token;
        }
    }
    if (reader->settings->decode_invalid &&
        (*at == '+' || strncasecmp(at, "inf", 3) == 0 || strncasecmp(at, "nan", 3) == 0))
        return lib_cjson_read_number(reader);
    return lib_cjson_set_fault(reader, at, "invalid token");
}

static enum json_token lib_cjson_next(struct json_reader *reader)
{
    static const char signs[] = "{}[]:,";
    static const enum json_token tokens[] = { TOKEN_OBJECT, TOKEN_OBJECT_END, TOKEN_ARRAY,
        TOKEN_ARRAY_END, TOKEN_COLON, TOKEN_COMMA };
    while (*reader->at == ' ' || *reader->at == '\t' || *reader->at == '\n' || *reader->at == '\r')
        reader->at++;
    if (reader->at - reader->counted > JSON_PIECE) {
        vm_work(reader->L, (size_t)(reader->at - reader->counted));
        reader->counted = reader->at;
    }
    reader->token_at = reader->at;
    char c = *reader->at;
    if (c == '"')
        return lib_cjson_read_string(reader);
    if (c == '-' || (c >= '0' && c <= '9'))
        return lib_cjson_read_number(reader);
    if (c == '\0')
        return TOKEN_END;
    const char *sign = strchr(signs, c);
    if (!sign)
        return lib_cjson_read_word(reader);
    reader->at++;
    return tokens[sign - signs];
}

/* ---- Values ---- */

static void lib_cjson_expect(
    struct json_reader *reader, enum json_token token, enum json_token expected, const char *name)
{
    if (token != expected)
        luaL_error(reader->L, "Expected %s but found %s at character %d", name,
            token == TOKEN_INVALID ? reader->fault : token_names[token],
            (int)(reader->token_at - reader->text) + 1);
}

static void lib_cjson_push_value(struct json_reader *reader, enum json_token token);

static void lib_cjson_push_object(struct json_reader *reader)
{
    lua_State *L = reader->L;
    enum json_token token = lib_cjson_next(reader);
    if (token == TOKEN_OBJECT_END)
        return;
    for (;;) {
        lib_cjson_expect(reader, token, TOKEN_STRING, "object key string");
        vm_push_string(L, reader->string);
        lib_cjson_expect(reader, lib_cjson_next(reader), TOKEN_COLON, "colon");
        lib_cjson_push_value(reader, lib_cjson_next(reader));
        lua_rawset(L, -3);
        token = lib_cjson_next(reader);
        if (token == TOKEN_OBJECT_END)
            return;
        lib_cjson_expect(reader, token, TOKEN_COMMA, "comma or object end");
        token = lib_cjson_next(reader);
    }
}

static void lib_cjson_push_array(struct json_reader *reader)
{
    enum json_token token = lib_cjson_next(reader);
    if (token == TOKEN_ARRAY_END)
        return;
    for (int i = 1;; i++) {
        lib_cjson_push_value(reader, token);
        lua_rawseti(reader->L, -2, i);
        token = lib_cjson_next(reader);
        if (token == TOKEN_ARRAY_END)
            return;
        lib_cjson_expect(reader, token, TOKEN_COMMA, "comma or array end");
        token = lib_cjson_next(reader);
    }
}

static void lib_cjson_push_table(struct json_reader *reader, bool is_array)
{
    lua_State *L = reader->L;
    if (++reader->depth > reader->settings->decode_max_depth || !lua_checkstack(L, 3))
        luaL_error(L, "Found too many nested data structures (%d) at character %d", reader->depth,
            (int)(reader->at - reader->text));
    lua_newtable(L);
    if (is_array)
        lib_cjson_push_array(reader);
    else
        lib_cjson_push_object(reader);
    reader->depth--;
}

/* Pushes the value that begins with this token. */
static void lib_cjson_push_value(struct json_reader *reader, enum json_token token)
{
    lua_State *L = reader->L;
    switch (token) {
    case TOKEN_STRING:
        vm_push_string(L, reader->string);
        break;
    case TOKEN_NUMBER:
        lua_pushnumber(L, reader->number);
        break;
    case TOKEN_TRUE:
    case TOKEN_FALSE:
        lua_pushboolean(L, token == TOKEN_TRUE);
        break;
    case TOKEN_NULL:
        lua_pushlightuserdata(L, NULL); /* cjson.null: a table can't hold nil */
        break;
    case TOKEN_OBJECT:
    case TOKEN_ARRAY:
        lib_cjson_push_table(reader, token == TOKEN_ARRAY);
        break;
    default:
        lib_cjson_expect(reader, token, TOKEN_STRING, "value");
    }
}

int lib_cjson_decode(lua_State *L)
{
    struct json_reader reader = { .L = L, .settings = lib_cjson_settings(L) };
    luaL_argcheck(L, lua_gettop(L) == 1, 1, "expected 1 argument");
    reader.text = reader.at = reader.counted = luaL_checklstring(L, 1, &reader.len);
    lua_settop(L, UNESCAPED_INDEX);
    if (reader.len >= 2 && (!reader.text[0] || !reader.text[1]))
        luaL_error(L, "JSON parser does not support UTF-16 or UTF-32");
    lib_cjson_push_value(&reader, lib_cjson_next(&reader));
    lib_cjson_expect(&reader, lib_cjson_next(&reader), TOKEN_END, "the end");
    lib_cjson_end_text(L);
    return 1;
}
