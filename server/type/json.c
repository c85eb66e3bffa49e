/* Strings and numbers, reference counts, and the row of JSON in the table of types. */
#include "server/type/json.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdio.h>
#include <stdlib.h>

static_assert(sizeof(void *) == sizeof(struct json), "struct json must be the size of a pointer");

/* ---- Texts ---- */

/* tag: JSON_TAG_STRING or JSON_TAG_NUMBER. A text that fits into the word is always stored
 * there. */
static struct json json_make_text(enum json_tag tag, struct bytes text)
{
    if (text.len <= JSON_SHORT_MAX) {
        struct json value = { text.len << 3 | (tag - JSON_TAG_STRING + JSON_TAG_SHORT_STRING) };
        for (size_t i = 0; i < text.len; i++) {
            size_t byte = __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? i + 1 : JSON_SHORT_MAX - i;
            value.bits |= (uint64_t)(uint8_t)text.data[i] << 8 * byte;
        }
        return value;
    }
    struct json_text *node = memory_alloc(sizeof(*node) + text.len);
    atomic_init(&node->refs, 1);
    node->len = (uint32_t)text.len;
    memcpy(node->data, text.data, text.len);
    return (struct json){ (uintptr_t)node | tag };
}

struct json json_make_string(struct bytes stored)
{
    return json_make_text(JSON_TAG_STRING, stored);
}

void json_append_text(struct json *string, struct bytes stored)
{
    struct json old = *string;
    struct bytes start = json_text(&old);
    size_t len = start.len + stored.len;
    if (len <= JSON_SHORT_MAX) {
        char joined[JSON_SHORT_MAX];
        memcpy(mempcpy(joined, start.data, start.len), stored.data, stored.len);
        *string = json_make_string((struct bytes){ joined, len });
        return;
    }
    struct json_text *node = json_node(old);
    if (json_tag(old) == JSON_TAG_STRING && !refs_are_shared(&node->refs)) {
        node = memory_resize(node, sizeof(*node) + len);
    } else {
        node = memory_alloc(sizeof(*node) + len);
        atomic_init(&node->refs, 1);
        memcpy(node->data, start.data, start.len);
        json_release(old);
    }
    memcpy(node->data + start.len, stored.data, stored.len);
    node->len = (uint32_t)len;
    string->bits = (uintptr_t)node | JSON_TAG_STRING;
}

/* ---- Shared names ---- */

enum { NAME_SHARED_MAX = 56 };

static struct json_table json_names;

struct json json_make_name(struct bytes stored)
{
    if (stored.len <= JSON_SHORT_MAX || stored.len > NAME_SHARED_MAX)
        return json_make_string(stored);
    unsigned number = json_table_find(&json_names, JSON_TABLE_MAX, stored);
    return number ? (struct json){ (uintptr_t)json_names.entries[number] | JSON_TAG_STRING }
                  : json_make_string(stored);
}

/* ---- Numbers ---- */

struct json json_make_number(struct bytes text)
{
    return json_make_text(JSON_TAG_NUMBER, text);
}

struct json json_make_integer(int64_t integer)
{
    struct json value = { (uint64_t)integer << 3 | JSON_TAG_INTEGER };
    if ((int64_t)value.bits >> 3 == integer)
        return value;
    char digits[NUMBER_TEXT_MAX];
    return json_make_number((struct bytes){ digits, number_format(digits, integer) });
}

struct json json_make_double(double number)
{
    char text[40];
    int len, digits = 15;
    do
        len = snprintf(text, sizeof(text), "%.*g", digits, number);
    while (digits++ < 17 && strtod(text, NULL) != number);
    if (!strpbrk(text, ".e"))
        len += snprintf(text + len, sizeof(text) - (size_t)len, ".0");
    return json_make_number((struct bytes){ text, (size_t)len });
}

bool json_get_integer(struct json value, int64_t *integer)
{
    *integer = (int64_t)value.bits >> 3;
    return json_tag(value) == JSON_TAG_INTEGER ||
           (json_tag(value) == JSON_TAG_NUMBER && number_parse(json_text(&value), integer));
}

double json_get_double(struct json number)
{
    if (json_tag(number) == JSON_TAG_INTEGER)
        return (double)((int64_t)number.bits >> 3);
    char copy[JSON_NUMBER_MAX + 1];
    struct bytes text = json_text(&number);
    *(char *)mempcpy(copy, text.data, text.len) = '\0';
    return strtod(copy, NULL);
}

int json_compare_numbers(struct json a, struct json b)
{
    int64_t i, j;
    if (json_get_integer(a, &i) && json_get_integer(b, &j))
        return (i > j) - (i < j);
    double x = json_get_double(a), y = json_get_double(b);
    return (x > y) - (x < y);
}

/* ---- All values ---- */

const char *json_kind_name(struct json value)
{
    static const char *const names[] = { "null", "boolean", "number", "string", "array", "object" };
    int64_t integer;
    return json_get_integer(value, &integer) ? "integer" : names[__builtin_ctz(json_kind(value))];
}

size_t json_size(struct json value)
{
    switch (json_tag(value)) {
    case JSON_TAG_CONSTANT:
        return json_is(value, JSON_NONE) ? 0 : json_is(value, JSON_FALSE) ? 5 : 4;
    case JSON_TAG_INTEGER: {
        int64_t integer = (int64_t)value.bits >> 3;
        size_t size = integer < 0 ? 2 : 1;
        for (uint64_t power = 10; power <= (uint64_t)llabs(integer); power *= 10)
            size++;
        return size;
    }
    case JSON_TAG_SHORT_STRING:
    case JSON_TAG_STRING:
        return json_text(&value).len + 2;
    case JSON_TAG_SHORT_NUMBER:
    case JSON_TAG_NUMBER:
        return json_text(&value).len;
    default:
        return json_fields(value) &
               (json_is_packed(value) ? (1 << JSON_PACKED_SIZE_BITS) - 1 : ~JSON_PACKED);
    }
}

bool json_is_equal(struct json a, struct json b, bool strict)
{
    int64_t unused;
    if (json_is(a, b) || json_kind(a) != json_kind(b))
        return json_is(a, b);
    if (json_kind(a) == JSON_KIND_NUMBER)
        return (!strict || json_get_integer(a, &unused) == json_get_integer(b, &unused)) &&
               json_compare_numbers(a, b) == 0;
    if (json_kind(a) == JSON_KIND_STRING)
        return bytes_equal(json_text(&a), json_text(&b));
    if (!json_is_container(a) || json_count(a) != json_count(b))
        return false;
    for (uint32_t i = 0; i < json_count(a); i++) {
        int64_t j = json_tag(a) == JSON_TAG_ARRAY ? i : json_find(b, json_text(json_name(a, i)));
        if (j < 0 || !json_is_equal(*json_child(a, i), *json_child(b, (size_t)j), strict))
            return false;
    }
    return true;
}

struct json json_hold(struct json value)
{
    _Atomic uint32_t *refs = json_refs(value);
    if (refs && atomic_load_explicit(refs, memory_order_relaxed) == JSON_REFS_EMBEDDED)
        return json_copy(value);
    if (refs)
        refs_add(refs);
    return value;
}

struct json json_copy(struct json value)
{
    if (!json_refs(value))
        return value;
    if (!json_is_container(value))
        return json_make_text(json_tag(value), json_text(&value));
    return json_is_packed(value) ? json_packed_copy(value) : json_container_copy(value, json_copy);
}

void json_release(struct json value)
{
    _Atomic uint32_t *refs = json_refs(value);
    if (!refs || !refs_drop(refs))
        return;
    if (json_is_container(value) && !json_is_packed(value)) {
        const struct json_container *node = json_node(value);
        size_t words = (size_t)node->count << (json_tag(value) == JSON_TAG_OBJECT);
        for (size_t i = 0; i < words; i++)
            if (json_tag(node->items[i]) >= JSON_TAG_STRING)
                json_release(node->items[i]);
    }
    free(json_node(value));
}

size_t json_memory(struct json value)
{
    if (!json_refs(value))
        return 0;
    if (!json_is_container(value))
        return sizeof(struct json_text) + json_text(&value).len;
    return json_is_packed(value) ? json_packed_bytes(value) : json_container_bytes(value);
}

/* ---- The row of JSON in the table of types ---- */

static atomic_bool json_used; /* any thread sets it; it is never cleared */

void json_note_use(void)
{
    if (!json_was_used())
        atomic_store_explicit(&json_used, true, memory_order_relaxed);
}

bool json_was_used(void)
{
    return atomic_load_explicit(&json_used, memory_order_relaxed);
}

static void json_value_release(void *value, enum encoding encoding)
{
    json_release(json_from_pointer(value));
}

static size_t json_value_memory(const void *value, enum encoding encoding)
{
    return json_memory(json_from_pointer(value));
}

static void *json_value_share(void *value, enum encoding encoding)
{
    return json_to_pointer(json_hold(json_from_pointer(value)));
}

/* Nothing to do here: each container is copied when it is changed. */
static void *json_value_own(void *value, enum encoding encoding)
{
    return value;
}

static size_t json_value_effort(const void *value, enum encoding encoding)
{
    enum { TEXT_PER_ALLOCATION = 32 };
    struct json root = json_from_pointer(value);
    return 1 + (json_is_container(root) ? json_size(root) / TEXT_PER_ALLOCATION : 0);
}

const struct type json_type = { "ReJSON-RL", json_value_release, json_value_memory,
    json_value_share, json_value_own, json_value_effort };
