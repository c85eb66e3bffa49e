/* The values of JSON documents; server/json/README.md describes the design.
 *
 * A value is one word. It contains null, a boolean, an integer or a short text, or points to a long
 * text or a container, which have a reference count (refs.h). A value that a function returns
 * belongs to the caller, and so does one that is passed to it, unless its comment says otherwise.
 *
 * Strings and names are stored as they are written between quotes: `"`, `\` and control characters
 * are escaped, each in one way, and nothing else is. Numbers other than integers keep their
 * text. */
#ifndef SERVER_TYPE_JSON_H
#define SERVER_TYPE_JSON_H

#include "common/bytes.h"
#include "server/type/json_table.h"
#include "server/type/refs.h"
#include "server/type/type.h"

enum {
    JSON_DEPTH_MAX = 128, /* containers within each other */
    /* Bytes of a document as text. Its DUMP payload fits the default of proto-max-bulk-len. */
    JSON_SIZE_MAX = 500 * 1024 * 1024,
    JSON_NUMBER_MAX = 1000, /* characters of a number */
    JSON_SHORT_MAX = 7,     /* bytes of a text that is stored in the word */
};

struct json {
    uint64_t bits;
};

/* The lowest three bits of the word. */
enum json_tag {
    JSON_TAG_CONSTANT,
    JSON_TAG_INTEGER,      /* the other 61 bits */
    JSON_TAG_SHORT_STRING, /* five bits of length, and seven bytes */
    JSON_TAG_SHORT_NUMBER,
    JSON_TAG_STRING, /* a struct json_text */
    JSON_TAG_NUMBER,
    JSON_TAG_ARRAY, /* a struct json_container, or a struct json_packed */
    JSON_TAG_OBJECT,
};

#define JSON_NONE ((struct json){}) /* not a value: a missing document, or a removed child */
#define JSON_NULL ((struct json){ 8 })
#define JSON_FALSE ((struct json){ 16 })
#define JSON_TRUE ((struct json){ 24 })

/* Bits, so that a set of kinds is a number. */
enum json_kind {
    JSON_KIND_NULL = 1,
    JSON_KIND_BOOLEAN = 2,
    JSON_KIND_NUMBER = 4,
    JSON_KIND_STRING = 8,
    JSON_KIND_ARRAY = 16,
    JSON_KIND_OBJECT = 32,
    JSON_KIND_ANY = 63,
};

/* Two values of a node's `refs` are not counts. */
#define JSON_REFS_SHARED_NAME 0       /* it is never freed */
#define JSON_REFS_EMBEDDED UINT32_MAX /* it is part of a packed container */

struct json_text {
    _Atomic uint32_t refs;
    uint32_t len;
    char data[];
};

struct json_container {
    _Atomic uint32_t refs;
    uint32_t size;            /* see json_size; always below JSON_PACKED */
    uint32_t count, capacity; /* elements or members */
    size_t inner_bytes;       /* the sum of json_memory for its names and children */
    /* An array's elements, or an object's names and values in turn. A large object's hash index
     * follows them. */
    struct json items[];
};

/* A small container, followed by the texts and containers in it; see json_packed.c. */
struct json_packed {
    _Atomic uint32_t refs;
    uint32_t fields;     /* from the lowest bit on: size, count, shape or 0, and JSON_PACKED */
    struct json items[]; /* as above, but without the names if it has a shape */
};

enum { JSON_PACKED_SIZE_BITS = 12, JSON_PACKED_COUNT_BITS = 6, JSON_PACKED_SHAPE_BITS = 13 };
#define JSON_PACKED (UINT32_C(1) << 31)

/* Each entry has the words of the names of an object's members. */
extern struct json_table json_shapes;

/* The out-of-line value of an entry is the word of the document's root. */
extern const struct type json_type;

/* To be called when a key gets a document. INFO's json_used then warns that replicas must support
 * JSON. Any thread may call both. */
void json_note_use(void);
bool json_was_used(void);

static inline struct json json_from_pointer(const void *value)
{
    return (struct json){ (uintptr_t)value };
}

static inline void *json_to_pointer(struct json value)
{
    return (void *)(uintptr_t)value.bits;
}

/* --- Reading. --- */

static inline enum json_tag json_tag(struct json value)
{
    return (enum json_tag)(value.bits & 7);
}

static inline bool json_is(struct json value, struct json constant)
{
    return value.bits == constant.bits;
}

static inline enum json_kind json_kind(struct json value)
{
    static const uint8_t kinds[] = { JSON_KIND_BOOLEAN, JSON_KIND_NUMBER, JSON_KIND_STRING,
        JSON_KIND_NUMBER, JSON_KIND_STRING, JSON_KIND_NUMBER, JSON_KIND_ARRAY, JSON_KIND_OBJECT };
    return json_is(value, JSON_NULL) ? JSON_KIND_NULL : (enum json_kind)kinds[json_tag(value)];
}

static inline bool json_is_container(struct json value)
{
    return json_tag(value) >= JSON_TAG_ARRAY;
}

/* The struct json_text, json_container or json_packed of a value that has one. */
static inline void *json_node(struct json value)
{
    return (void *)(uintptr_t)(value.bits & ~UINT64_C(7));
}

/* The stored text of a string, or of a number whose tag is not JSON_TAG_INTEGER. It may be inside
 * *value. */
static inline struct bytes json_text(const struct json *value)
{
    if (json_tag(*value) < JSON_TAG_STRING)
        return (struct bytes){ (const char *)value + (__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__),
            value->bits >> 3 & 7 };
    const struct json_text *text = json_node(*value);
    return (struct bytes){ text->data, text->len };
}

/* The second word of both kinds of container. */
static inline uint32_t json_fields(struct json container)
{
    return ((const uint32_t *)json_node(container))[1];
}

static inline bool json_is_packed(struct json container)
{
    return json_fields(container) & JSON_PACKED;
}

static inline unsigned json_packed_shape(struct json packed)
{
    return (json_fields(packed) & ~JSON_PACKED) >> (JSON_PACKED_SIZE_BITS + JSON_PACKED_COUNT_BITS);
}

/* The number of elements or members of a container. */
static inline uint32_t json_count(struct json container)
{
    if (json_is_packed(container))
        return json_fields(container) >> JSON_PACKED_SIZE_BITS &
               ((1 << JSON_PACKED_COUNT_BITS) - 1);
    return ((const struct json_container *)json_node(container))->count;
}

/* What is in a container, however that is stored. Child i is values[i * step]. */
struct json_children {
    const struct json *names; /* NULL for an array */
    const struct json *values;
    uint32_t count, step;
};

static inline struct json_children json_children(struct json container)
{
    bool is_packed = json_is_packed(container);
    const struct json *items = is_packed ? ((struct json_packed *)json_node(container))->items
                                         : ((struct json_container *)json_node(container))->items;
    uint32_t count = json_count(container);
    if (json_tag(container) == JSON_TAG_ARRAY)
        return (struct json_children){ NULL, items, count, 1 };
    if (!is_packed || !json_packed_shape(container))
        return (struct json_children){ items, items + 1, count, 2 };
    const void *names = json_shapes.entries[json_packed_shape(container)]->data;
    return (struct json_children){ names, items, count, 1 };
}

/* The element, or the value of the member, at a position. The container still owns it. */
static inline const struct json *json_child(struct json container, size_t position)
{
    struct json_children children = json_children(container);
    return &children.values[position * children.step];
}

/* The name of the member at a position. The object still owns it. */
static inline const struct json *json_name(struct json object, size_t position)
{
    struct json_children children = json_children(object);
    return &children.names[position * children.step];
}

/* The position of the member with this name, in its stored form; -1: there is none. */
int64_t json_find(struct json object, struct bytes name);

/* The bytes of the value as text without spaces; 0 for JSON_NONE. Takes constant time. */
size_t json_size(struct json value);
/* The bytes that were allocated for the value and everything in it, without shared names and
 * shapes. Takes constant time. */
size_t json_memory(struct json value);
/* "object", "array", "string", "integer", "number", "boolean" or "null". */
const char *json_kind_name(struct json value);

/* False: the value is not a number without fraction and exponent that fits into 64 bits. */
bool json_get_integer(struct json value, int64_t *integer);
double json_get_double(struct json number);
/* Less than 0, 0, or greater than 0. */
int json_compare_numbers(struct json a, struct json b);
/* Compares whole values; the order of members doesn't count. strict: 1 differs from 1.0. */
bool json_is_equal(struct json a, struct json b, bool strict);

/* --- Creating and freeing. --- */

struct json json_make_integer(int64_t integer);
/* Has the fewest digits that give the same double, and a fraction or an exponent. It is finite. */
struct json json_make_double(double number);
struct json json_make_number(struct bytes text); /* valid JSON of at most JSON_NUMBER_MAX bytes */
struct json json_make_string(struct bytes stored);
/* A string for the name of a member. Names that occur often are allocated only once. */
struct json json_make_name(struct bytes stored);
/* Empty containers with room for this many children. */
struct json json_make_array(size_t capacity);
struct json json_make_object(size_t capacity);

/* Returns the value for one more holder, which may be another thread. A part of a packed container
 * is copied. */
struct json json_hold(struct json value);
/* Returns an equal value that has its own memory at all levels, except for shared names. */
struct json json_copy(struct json value);
void json_release(struct json value); /* also accepts JSON_NONE */

/* --- Changing. A value that is shared or packed is first replaced by a copy, which shares its
 * children. The caller keeps documents within JSON_SIZE_MAX and JSON_DEPTH_MAX. --- */

bool json_is_shared(struct json container);
/* Replaces a small container by its packed form; to be called when its changes are complete. */
void json_pack(struct json *value);

void json_append_text(struct json *string, struct bytes stored);
/* Removes `removed` elements at a position, and inserts `count` values there, which it takes
 * over. */
void json_splice(
    struct json *array, size_t position, size_t removed, const struct json *values, size_t count);
/* Adds a member at the end, or replaces the value of the one with this name. Takes over both. */
void json_put(struct json *object, struct json name, struct json value);

/* Returns a child, which the caller may change or replace until json_close_child packs it. To
 * remove the child, release it, store JSON_NONE, and call json_sweep after the last one. */
struct json *json_open_child(struct json *container, size_t position);
void json_close_child(struct json container, size_t position);
/* Removes the children that are JSON_NONE. They are between `first` and `last`. Elements keep
 * their order; in an object, the last member fills each gap. */
void json_sweep(struct json *container, size_t first, size_t last);

/* --- For json*.c in this folder. --- */

/* The field `refs` of a value; NULL if it has no node, or is a shared name. */
static inline _Atomic uint32_t *json_refs(struct json value)
{
    if (json_tag(value) < JSON_TAG_STRING)
        return NULL;
    _Atomic uint32_t *refs = json_node(value);
    return atomic_load_explicit(refs, memory_order_relaxed) == JSON_REFS_SHARED_NAME ? NULL : refs;
}

/* The copy is not packed. take: json_hold or json_copy, for each name and child. */
struct json json_container_copy(struct json container, struct json (*take)(struct json));
size_t json_container_bytes(struct json container); /* with everything in it; it is not packed */
struct json json_packed_copy(struct json packed);
size_t json_packed_bytes(struct json packed); /* with everything in it */

#endif
