/* A recursive descent parser. The children of open containers wait on a stack, so that each
 * container is allocated once, with the size that it needs. */
#include "server/json/text.h"

#include "common/memory.h"
#include "common/number.h"
#include <math.h>
#include <stdlib.h>

/* Later names in an object are more likely data, such as IDs, than the names of fields. */
enum { SHARED_NAMES_PER_OBJECT = 128 };

struct json_parser {
    const char *start, *at, *end;
    unsigned depth, deepest;
    struct json *stack; /* owns its values */
    size_t count, capacity;
    struct buffer scratch; /* a string whose escapes have been rewritten */
    struct error *error;
};

static struct json json_parser_fail(struct json_parser *parser, const char *expected)
{
    error_set(parser->error, "expected %s at offset %td", expected, parser->at - parser->start);
    return JSON_NONE;
}

static bool json_parser_take(struct json_parser *parser, char c)
{
    bool found = parser->at < parser->end && *parser->at == c;
    parser->at += found;
    return found;
}

static void json_parser_skip_space(struct json_parser *parser)
{
    while (
        parser->at < parser->end && *parser->at <= ' ' &&
        (*parser->at == ' ' || *parser->at == '\n' || *parser->at == '\r' || *parser->at == '\t'))
        parser->at++;
}

/* ---- Strings ---- */

static const char json_escape_letters[] = "\"\\bfnrt", json_escaped_bytes[] = "\"\\\b\f\n\r\t";

/* Appends a byte of a string in its stored form. */
static void json_store_byte(struct buffer *out, char c)
{
    const char *escaped = c ? strchr(json_escaped_bytes, c) : NULL;
    if (escaped)
        buffer_append(out, (char[]){ '\\', json_escape_letters[escaped - json_escaped_bytes] }, 2);
    else if ((uint8_t)c < ' ')
        buffer_append(
            out, (char[]){ '\\', 'u', '0', '0', "01"[c >> 4], "0123456789abcdef"[c & 15] }, 6);
    else
        buffer_append_char(out, c);
}

static void json_store_code_point(struct buffer *out, uint32_t code)
{
    if (code < 0x80) {
        json_store_byte(out, (char)code);
        return;
    }
    int more = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    buffer_append_char(out, (char)(0xff80 >> more | code >> 6 * more));
    while (more-- > 0)
        buffer_append_char(out, (char)(0x80 | (code >> 6 * more & 0x3f)));
}

static bool json_parser_read_hex(struct json_parser *parser, uint32_t *code)
{
    *code = 0;
    for (int i = 0; i < 4; i++, parser->at++) {
        int digit = parser->at < parser->end ? number_hex_digit(*parser->at) : -1;
        if (digit < 0)
            return false;
        *code = *code << 4 | (uint32_t)digit;
    }
    return true;
}

/* Reads what follows a backslash, and appends it to the scratch buffer. */
static bool json_parser_read_escape(struct json_parser *parser, char quote)
{
    uint32_t code, low;
    if (parser->at == parser->end)
        return false;
    if (!json_parser_take(parser, 'u')) {
        char c = *parser->at;
        const char *letter = c ? strchr(json_escape_letters, c) : NULL;
        if (!letter && c != '/' && c != quote)
            return false;
        json_store_byte(
            &parser->scratch, letter ? json_escaped_bytes[letter - json_escape_letters] : c);
        parser->at++;
        return true;
    }
    if (!json_parser_read_hex(parser, &code) || (code & 0xfc00) == 0xdc00)
        return false;
    if ((code & 0xfc00) == 0xd800) {
        if (!json_parser_take(parser, '\\') || !json_parser_take(parser, 'u') ||
            !json_parser_read_hex(parser, &low) || (low & 0xfc00) != 0xdc00)
            return false;
        code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
    }
    json_store_code_point(&parser->scratch, code);
    return true;
}

/* Skips the bytes of a string that are stored as they are, and returns them. */
static struct bytes json_parser_read_plain(struct json_parser *parser, char quote)
{
    const char *first = parser->at, *at = first;
    while (at < parser->end && (uint8_t)*at >= ' ' && *at != '"' && *at != '\\' && *at != quote)
        at++;
    parser->at = at;
    return (struct bytes){ first, (size_t)(at - first) };
}

/* Reads a string after its opening quote. */
static struct json json_parser_read_string(struct json_parser *parser, char quote, bool shared)
{
    struct bytes text = json_parser_read_plain(parser, quote);
    if (!json_parser_take(parser, quote)) {
        parser->scratch.len = 0;
        buffer_append(&parser->scratch, text.data, text.len);
        do {
            if (json_parser_take(parser, '"')) /* between single quotes */
                json_store_byte(&parser->scratch, '"');
            else if (!json_parser_take(parser, '\\'))
                return json_parser_fail(parser, "a closing quote or a printable character");
            else if (!json_parser_read_escape(parser, quote))
                return json_parser_fail(parser, "a valid escape sequence");
            text = json_parser_read_plain(parser, quote);
            buffer_append(&parser->scratch, text.data, text.len);
        } while (!json_parser_take(parser, quote));
        text = buffer_bytes(&parser->scratch);
    }
    return shared ? json_make_name(text) : json_make_string(text);
}

size_t json_escaped_size(struct bytes plain)
{
    size_t size = plain.len;
    for (size_t i = 0; i < plain.len; i++) {
        char c = plain.data[i];
        if ((uint8_t)c < ' ' || c == '"' || c == '\\')
            size += c && strchr(json_escaped_bytes, c) ? 1 : 5;
    }
    return size;
}

struct json json_escape(struct bytes plain)
{
    struct buffer stored = {};
    for (size_t i = 0; i < plain.len; i++)
        json_store_byte(&stored, plain.data[i]);
    struct json string = json_make_string(buffer_bytes(&stored));
    buffer_free(&stored);
    return string;
}

struct bytes json_unescape(const struct json *string, struct buffer *scratch)
{
    struct bytes text = json_text(string);
    if (!memchr(text.data, '\\', text.len))
        return text;
    scratch->len = 0;
    buffer_reserve(scratch, text.len);
    for (const char *at = text.data; at < text.data + text.len;) {
        char c = *at++;
        if (c == '\\' && *at == 'u') {
            c = (char)(number_hex_digit(at[3]) * 16 + number_hex_digit(at[4]));
            at += 5;
        } else if (c == '\\') {
            c = json_escaped_bytes[strchr(json_escape_letters, *at++) - json_escape_letters];
        }
        scratch->data[scratch->len++] = c;
    }
    return buffer_bytes(scratch);
}

size_t json_unescaped_len(struct json string)
{
    struct bytes text = json_text(&string);
    const char *at = text.data, *end = at + text.len;
    while ((at = memchr(at, '\\', (size_t)(end - at)))) {
        size_t escape = at[1] == 'u' ? 6 : 2;
        text.len -= escape - 1;
        at += escape;
    }
    return text.len;
}

/* ---- Numbers and constants ---- */

static bool json_parser_skip_digits(struct json_parser *parser)
{
    const char *first = parser->at;
    while (parser->at < parser->end && *parser->at >= '0' && *parser->at <= '9')
        parser->at++;
    return parser->at > first;
}

static struct json json_parser_read_number(struct json_parser *parser)
{
    const char *first = parser->at;
    bool negative = json_parser_take(parser, '-');
    if (!json_parser_take(parser, '0') && !json_parser_skip_digits(parser))
        return json_parser_fail(parser, negative ? "a digit" : "a value");
    bool fraction = json_parser_take(parser, '.');
    if (fraction && !json_parser_skip_digits(parser))
        return json_parser_fail(parser, "a digit");
    bool exponent = json_parser_take(parser, 'e') || json_parser_take(parser, 'E');
    if (exponent && !json_parser_take(parser, '+'))
        json_parser_take(parser, '-');
    if (exponent && !json_parser_skip_digits(parser))
        return json_parser_fail(parser, "a digit");
    struct bytes text = { first, (size_t)(parser->at - first) };
    int64_t integer;
    if (!fraction && !exponent && number_parse(text, &integer))
        return json_make_integer(integer);
    if (text.len <= JSON_NUMBER_MAX) {
        struct json number = json_make_number(text);
        if ((!exponent && text.len < 300) || isfinite(json_get_double(number)))
            return number;
        json_release(number);
    }
    parser->at = first;
    return json_parser_fail(parser, "a number of at most 1000 characters that fits into a double");
}

static struct json json_parser_read_word(
    struct json_parser *parser, struct bytes word, struct json value)
{
    if (!bytes_start_with((struct bytes){ parser->at, (size_t)(parser->end - parser->at) }, word))
        return json_parser_fail(parser, "a value");
    parser->at += word.len;
    return value;
}

static struct json json_parser_read_scalar(struct json_parser *parser)
{
    switch (parser->at < parser->end ? *parser->at : '\0') {
    case '"':
        return json_parser_read_string(parser, *parser->at++, false);
    case 't':
        return json_parser_read_word(parser, BYTES("true"), JSON_TRUE);
    case 'f':
        return json_parser_read_word(parser, BYTES("false"), JSON_FALSE);
    case 'n':
        return json_parser_read_word(parser, BYTES("null"), JSON_NULL);
    default:
        return json_parser_read_number(parser);
    }
}

/* ---- Containers ---- */

static struct json json_parser_read_value(struct json_parser *parser);

/* Takes over the value. False: it is JSON_NONE. */
static bool json_parser_push(struct json_parser *parser, struct json value)
{
    MEMORY_RESERVE(parser->stack, parser->capacity, parser->count + 32);
    parser->stack[parser->count++] = value;
    return !json_is(value, JSON_NONE);
}

static bool json_parser_push_name(struct json_parser *parser, size_t position)
{
    json_parser_skip_space(parser);
    struct json name =
        json_parser_take(parser, '"')
            ? json_parser_read_string(parser, '"', position < SHARED_NAMES_PER_OBJECT)
            : json_parser_fail(parser, "a name in double quotes");
    if (!json_parser_push(parser, name))
        return false;
    json_parser_skip_space(parser);
    return json_parser_take(parser, ':') || json_parser_fail(parser, "':'").bits;
}

/* Reads a container after its opening bracket. After an error, its children stay on the stack. */
static struct json json_parser_read_container(struct json_parser *parser, bool is_object)
{
    size_t base = parser->count, count = 0;
    char closing = is_object ? '}' : ']';
    json_parser_skip_space(parser);
    while (!json_parser_take(parser, closing)) {
        if (count > 0 && !json_parser_take(parser, ','))
            return json_parser_fail(parser, is_object ? "',' or '}'" : "',' or ']'");
        if ((is_object && !json_parser_push_name(parser, count)) ||
            !json_parser_push(parser, json_parser_read_value(parser)))
            return JSON_NONE;
        count++;
        json_parser_skip_space(parser);
    }
    struct json container = is_object ? json_make_object(count) : json_make_array(count);
    for (size_t i = 0; is_object && i < count; i++)
        json_put(&container, parser->stack[base + 2 * i], parser->stack[base + 2 * i + 1]);
    if (!is_object && count > 0)
        json_splice(&container, 0, 0, parser->stack + base, count);
    parser->count = base;
    json_pack(&container);
    return container;
}

static struct json json_parser_read_value(struct json_parser *parser)
{
    json_parser_skip_space(parser);
    bool is_object = json_parser_take(parser, '{');
    if (!is_object && !json_parser_take(parser, '['))
        return json_parser_read_scalar(parser);
    if (++parser->depth > JSON_DEPTH_MAX)
        return json_parser_fail(parser, "at most 128 levels of nesting");
    if (parser->depth > parser->deepest)
        parser->deepest = parser->depth;
    struct json container = json_parser_read_container(parser, is_object);
    parser->depth--;
    return container;
}

/* The stored form of a value is never longer than its text, so the limit is checked first. */
struct json json_parse(struct bytes text, unsigned *depth, struct error *error)
{
    if (text.len == 0 || text.len > JSON_SIZE_MAX) {
        error_set(error, "expected a value of at most %d MB", JSON_SIZE_MAX >> 20);
        return JSON_NONE;
    }
    struct json_parser parser = { text.data, text.data, text.data + text.len, .error = error };
    struct json value = json_parser_read_value(&parser);
    json_parser_skip_space(&parser);
    if (!json_is(value, JSON_NONE) && parser.at < parser.end) {
        json_release(value);
        value = json_parser_fail(&parser, "the end of the text");
    }
    while (parser.count > 0)
        json_release(parser.stack[--parser.count]);
    free(parser.stack);
    buffer_free(&parser.scratch);
    if (depth)
        *depth = parser.deepest;
    return value;
}

struct json json_parse_literal(struct bytes text, size_t *at, struct error *error)
{
    struct json_parser parser = { text.data, text.data + *at, text.data + text.len,
        .error = error };
    struct json value = json_parser_take(&parser, '\'')
                            ? json_parser_read_string(&parser, '\'', false)
                            : json_parser_read_scalar(&parser);
    buffer_free(&parser.scratch);
    *at = (size_t)(parser.at - text.data);
    return value;
}
