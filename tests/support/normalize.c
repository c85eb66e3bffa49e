/* Rewrites both replies so that those which count as equal become equal byte for byte. Only
 * NORMALIZE_NEAR compares numbers. */
#include "tests/support/normalize.h"
#include "common/number.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

struct kind {
    const char *name;
    enum normalize_kind kind;
    bool takes_argument;
};

static const struct kind normalize_kinds[] = {
    { "unordered", NORMALIZE_UNORDERED, false },
    { "deep", NORMALIZE_DEEP, false },
    { "pairs", NORMALIZE_PAIRS, false },
    { "names", NORMALIZE_NAMES, false },
    { "shape", NORMALIZE_SHAPE, false },
    { "type", NORMALIZE_TYPE, false },
    { "fields", NORMALIZE_FIELDS, true },
    { "field-names", NORMALIZE_FIELD_NAMES, false },
    { "near", NORMALIZE_NEAR, true },
    { "ignore", NORMALIZE_IGNORE, false },
};

bool normalize_by_name(struct bytes name, enum normalize_kind *kind, bool *takes_argument)
{
    for (size_t i = 0; i < sizeof(normalize_kinds) / sizeof(*normalize_kinds); i++)
        if (bytes_is(name, normalize_kinds[i].name)) {
            *kind = normalize_kinds[i].kind;
            *takes_argument = normalize_kinds[i].takes_argument;
            return true;
        }
    return false;
}

static int normalize_order(const void *a, const void *b)
{
    const struct bytes *left = a, *right = b;
    size_t len = left->len < right->len ? left->len : right->len;
    int order = memcmp(left->data, right->data, len);
    return order != 0 ? order : (left->len > right->len) - (left->len < right->len);
}

static struct bytes normalize_skip(struct bytes bytes, size_t from)
{
    return (struct bytes){ bytes.data + from, bytes.len - from };
}

/* The length of the first line, with its CR LF. */
static size_t normalize_line_length(struct bytes reply)
{
    const char *end = memchr(reply.data, '\n', reply.len);
    return end != NULL ? (size_t)(end - reply.data) + 1 : reply.len;
}

/* Splits an array, map, set or push into its elements; each item has `group` of them in a row.
 * Returns NULL for other replies. The caller frees the array. */
static struct bytes *normalize_split(struct bytes reply, size_t group, size_t *count)
{
    if (reply.len == 0 || strchr("*~%>", reply.data[0]) == NULL)
        return NULL;
    long announced = strtol(reply.data + 1, NULL, 10);
    size_t total = announced > 0 ? (size_t)announced : 0;
    total = reply.data[0] == '%' ? total * 2 : total;
    struct bytes *elements = calloc(total + 1, sizeof(*elements));
    size_t at = normalize_line_length(reply);
    *count = 0;
    for (size_t i = 0; elements != NULL && i < total; i += group) {
        size_t start = at;
        for (size_t j = i; j < i + group && j < total; j++)
            at += (size_t)raw_reply_length(normalize_skip(reply, at));
        elements[(*count)++] = (struct bytes){ reply.data + start, at - start };
    }
    return elements;
}

/* Writes the head of an array, and its elements in the order of the list. Frees the list. */
static void normalize_put_elements(
    struct buffer *out, struct bytes reply, struct bytes *elements, size_t count)
{
    buffer_append(out, reply.data, normalize_line_length(reply));
    for (size_t i = 0; i < count; i++)
        buffer_append(out, elements[i].data, elements[i].len);
    free(elements);
}

static void normalize_put_sorted(
    struct buffer *out, struct bytes reply, size_t group, bool names_only)
{
    size_t count;
    struct bytes *elements = normalize_split(reply, group, &count);
    if (elements == NULL) {
        buffer_append(out, reply.data, reply.len);
        return;
    }
    for (size_t i = 0; names_only && i < count; i++)
        elements[i].len = (size_t)raw_reply_length(elements[i]);
    qsort(elements, count, sizeof(*elements), normalize_order);
    normalize_put_elements(out, reply, elements, count);
}

static bool normalize_is_one_type(const struct bytes *elements, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (elements[i].data[0] != elements[0].data[0] || elements[i].data[0] == ':')
            return false;
    return true;
}

/* Arrays whose elements differ in type are records: they keep their order, and only what is in
 * their elements is sorted. */
static void normalize_put_deep(struct buffer *out, struct bytes reply)
{
    size_t count;
    struct bytes *elements = normalize_split(reply, 1, &count);
    if (elements == NULL) {
        buffer_append(out, reply.data, reply.len);
        return;
    }
    bool sorted = reply.data[0] != '%' && normalize_is_one_type(elements, count);
    for (size_t i = 0; i < count; i++) {
        struct buffer element = {};
        normalize_put_deep(&element, elements[i]);
        elements[i] = (struct bytes){ scratch_copy(element.data, element.len), element.len };
        buffer_free(&element);
    }
    if (sorted)
        qsort(elements, count, sizeof(*elements), normalize_order);
    normalize_put_elements(out, reply, elements, count);
}

static void normalize_put_shape(struct buffer *out, struct bytes reply)
{
    size_t count;
    struct bytes *elements = normalize_split(reply, 1, &count);
    buffer_append_char(out, reply.len > 0 ? reply.data[0] : ' ');
    if (elements == NULL)
        return;
    buffer_printf(out, "%zu(", count);
    for (size_t i = 0; i < count; i++)
        normalize_put_shape(out, elements[i]);
    buffer_append_char(out, ')');
    free(elements);
}

static bool normalize_list_has(struct bytes list, struct bytes name)
{
    size_t at = 0;
    while (at < list.len) {
        const char *comma = memchr(list.data + at, ',', list.len - at);
        size_t len = comma != NULL ? (size_t)(comma - list.data) - at : list.len - at;
        if (len == name.len && memcmp(list.data + at, name.data, len) == 0)
            return true;
        at += len + 1;
    }
    return false;
}

/* Writes the lines of a text. Where `only` is a list of fields: these lines; where it is NULL: the
 * names of all fields. */
static void normalize_put_fields(struct buffer *out, struct bytes reply, const struct bytes *only)
{
    size_t at = normalize_line_length(reply);
    while (at < reply.len) {
        struct bytes line = normalize_skip(reply, at);
        size_t whole = normalize_line_length(line);
        line.len = whole;
        while (line.len > 0 && (line.data[line.len - 1] == '\n' || line.data[line.len - 1] == '\r'))
            line.len--;
        const char *colon = memchr(line.data, ':', line.len);
        struct bytes name = { line.data, colon != NULL ? (size_t)(colon - line.data) : line.len };
        if (only == NULL)
            buffer_append(out, name.data, name.len);
        else if (normalize_list_has(*only, name))
            buffer_append(out, line.data, line.len);
        if (only == NULL || normalize_list_has(*only, name))
            buffer_append_char(out, '\n');
        at += whole;
    }
}

static void normalize_put(struct buffer *out, const struct normalize *normalize, struct bytes reply)
{
    bool error = reply.len > 0 && reply.data[0] == '-';
    switch (error ? NORMALIZE_EXACT : normalize->kind) {
    case NORMALIZE_UNORDERED:
        normalize_put_sorted(out, reply, 1, false);
        break;
    case NORMALIZE_DEEP:
        normalize_put_deep(out, reply);
        break;
    case NORMALIZE_PAIRS:
        normalize_put_sorted(out, reply, 2, false);
        break;
    case NORMALIZE_NAMES:
        normalize_put_sorted(out, reply, 2, true);
        break;
    case NORMALIZE_SHAPE:
        normalize_put_shape(out, reply);
        break;
    case NORMALIZE_TYPE:
        buffer_append(out, reply.data, reply.len > 0 ? 1 : 0);
        break;
    case NORMALIZE_FIELDS:
        normalize_put_fields(out, reply, &normalize->argument);
        break;
    case NORMALIZE_FIELD_NAMES:
        normalize_put_fields(out, reply, NULL);
        break;
    default:
        buffer_append(out, reply.data, reply.len);
    }
}

/* The number in an integer, double or bulk reply. */
static bool normalize_read_number(struct bytes reply, double *number)
{
    if (reply.len == 0 || strchr(":,$", reply.data[0]) == NULL)
        return false;
    size_t at = reply.data[0] == '$' ? normalize_line_length(reply) : 1;
    char *end;
    *number = strtod(reply.data + at, &end);
    return end > reply.data + at && *end == '\r';
}

/* Whether all lines of `some` are in `all`. */
static bool normalize_has_lines(struct bytes all, struct bytes some)
{
    bool equal = true;
    for (size_t at = 0; at < some.len;) {
        struct bytes line = normalize_skip(some, at);
        line.len = normalize_line_length(line);
        bool found = false;
        for (size_t other = 0; other < all.len && !found;
            other += normalize_line_length(normalize_skip(all, other)))
            found = bytes_equal((struct bytes){ all.data + other,
                                    normalize_line_length(normalize_skip(all, other)) },
                line);
        if (!found) {
            fprintf(stderr, "missing: %.*s", (int)line.len, line.data);
            equal = false;
        }
        at += line.len;
    }
    return equal;
}

static bool normalize_skip_text(struct bytes *reply, const char *text)
{
    size_t len = strlen(text);
    if (reply->len < len || memcmp(reply->data, text, len) != 0)
        return false;
    *reply = (struct bytes){ reply->data + len, reply->len - len };
    return true;
}

/* Errors of scripts in the words of Redis 7.0, and of later servers. The rest of these errors
 * differs between slotd and Valkey, so they can only be compared with those of Redis. */
static const char *const normalize_wordings[][2] = {
    { "ERR Unknown Redis command called", "ERR Unknown command called" },
    { "ERR Wrong number of args calling Redis command",
        "ERR Wrong number of args calling command" },
    { "ERR Lua redis lib command arguments", "ERR Command arguments" },
    { "ERR Invalid command passed to redis.", "ERR Invalid command passed to server." },
};

/* Rewords an error of a reference. Valid until the end of the test. */
static struct bytes normalize_reword(struct bytes reply)
{
    for (size_t i = 0; i < sizeof(normalize_wordings) / sizeof(*normalize_wordings); i++) {
        struct bytes old = bytes_of(normalize_wordings[i][0]);
        const char *at = reply.len ? memmem(reply.data, reply.len, old.data, old.len) : NULL;
        if (at && at > reply.data && at[-1] == '-' && !memchr(reply.data, 0, reply.len))
            reply = bytes_of(scratch_printf("%.*s%s%.*s", (int)(at - reply.data), reply.data,
                normalize_wordings[i][1], (int)(reply.data + reply.len - at - old.len),
                at + old.len));
    }
    return reply;
}

static bool normalize_equal_as_written(
    const struct normalize *normalize, struct bytes a, struct bytes b)
{
    if (!bytes_equal(a, b))
        a = normalize_reword(a);
    double left, right;
    if (normalize->kind == NORMALIZE_IGNORE)
        return true;
    if (normalize->kind == NORMALIZE_NEAR &&
        normalize_skip_text(&a, "*1\r\n") != normalize_skip_text(&b, "*1\r\n"))
        return false;
    /* -1 (no expiry) and -2 (no key) are not near to any other number. */
    if (normalize->kind == NORMALIZE_NEAR && normalize_read_number(a, &left) &&
        normalize_read_number(b, &right) && a.data[0] == b.data[0])
        return (left < 0) == (right < 0) &&
               fabs(left - right) <= (left < 0 ? 0 : strtod(normalize->argument.data, NULL));
    struct buffer one = {}, other = {};
    normalize_put(&one, normalize, a);
    normalize_put(&other, normalize, b);
    bool equal = normalize->kind == NORMALIZE_FIELD_NAMES
                     ? normalize_has_lines(buffer_bytes(&other), buffer_bytes(&one))
                     : bytes_equal(buffer_bytes(&one), buffer_bytes(&other));
    buffer_free(&one);
    buffer_free(&other);
    return equal;
}

/* Copies a reply. Doubles and bulk strings that have the form of %.17g get that of Valkey. */
static void normalize_shorten_doubles(struct buffer *out, struct bytes reply)
{
    while (reply.len > 0) {
        size_t line = normalize_line_length(reply), len = line, start = 1;
        long size = reply.data[0] == '$' ? strtol(reply.data + 1, NULL, 10) : -1;
        if (size >= 0 && line + (size_t)size + 2 <= reply.len) {
            start = line;
            len += (size_t)size + 2;
        }
        struct bytes text = { reply.data + start, len >= start + 2 ? len - start - 2 : 0 };
        char digits[NUMBER_TEXT_MAX];
        double value;
        if ((size >= 0 || reply.data[0] == ',') && number_parse_double(text, &value) &&
            bytes_equal(text, (struct bytes){ digits, number_format_17_digits(digits, value) })) {
            int count = (int)number_format_double(digits, value);
            if (size >= 0)
                buffer_printf(out, "$%d\r\n%.*s\r\n", count, count, digits);
            else
                buffer_printf(out, ",%.*s\r\n", count, digits);
        } else {
            buffer_append(out, reply.data, len);
        }
        reply = normalize_skip(reply, len);
    }
}

bool normalize_equal(const struct normalize *normalize, struct bytes a, struct bytes b)
{
    if (normalize_equal_as_written(normalize, a, b))
        return true;
    struct buffer one = {}, other = {};
    normalize_shorten_doubles(&one, a);
    normalize_shorten_doubles(&other, b);
    bool equal = one.len > 0 && other.len > 0 &&
                 normalize_equal_as_written(normalize, buffer_bytes(&one), buffer_bytes(&other));
    buffer_free(&one);
    buffer_free(&other);
    return equal;
}

bool normalize_equal_with_listpack(bool of_sets, struct bytes a, struct bytes b)
{
    for (;;) {
        while (a.len > 0 && b.len > 0 && a.data[0] == b.data[0]) {
            a = (struct bytes){ a.data + 1, a.len - 1 };
            b = (struct bytes){ b.data + 1, b.len - 1 };
        }
        if (a.len == 0 && b.len == 0)
            return true;
        bool is_large = normalize_skip_text(&a, "9\r\nquicklist\r\n") ||
                        (of_sets && normalize_skip_text(&a, "9\r\nhashtable\r\n"));
        if (!is_large || !normalize_skip_text(&b, "8\r\nlistpack\r\n"))
            return false;
    }
}
