/* Packed containers. A small container is stored with everything in it in one allocation, in which
 * no node has spare room. Objects with the same names in the same order share one list of these
 * names, their shape. A packed container never changes: json_container.c unpacks it first. */
#include "server/type/json.h"

#include "common/memory.h"

/* A change unpacks and packs each level on its way, so these two limit its cost. */
enum { PACKED_BYTES_MAX = 512, PACKED_LEVELS_MAX = 4 };
enum { PACKED_COUNT_MAX = (PACKED_BYTES_MAX - sizeof(struct json_packed)) / sizeof(struct json) };
static_assert(PACKED_COUNT_MAX < 1 << JSON_PACKED_COUNT_BITS, "the count must fit in the header");

/* ---- Shapes ---- */

struct json_table json_shapes;

/* The number of an object's shape, or 0. Only short and shared names can be part of a shape, so
 * equal names have equal words. */
static unsigned json_shape_find(struct json_children members)
{
    struct json words[PACKED_COUNT_MAX];
    for (uint32_t i = 0; i < members.count; i++) {
        words[i] = members.names[i * members.step];
        if (json_refs(words[i]))
            return 0;
    }
    struct bytes names = { (const char *)words, members.count * sizeof(*words) };
    return json_table_find(&json_shapes, 1 << JSON_PACKED_SHAPE_BITS, names);
}

/* ---- Measuring and writing ---- */

static size_t json_packed_text_bytes(size_t len)
{
    return sizeof(struct json_text) + ((len + 7) & ~(size_t)7);
}

static size_t json_packed_measure(struct json container, bool has_shape, unsigned levels);

/* The bytes that a name or a child needs beside its word. */
static size_t json_packed_measure_item(struct json item, unsigned levels)
{
    if (!json_refs(item))
        return 0;
    if (!json_is_container(item))
        return json_packed_text_bytes(json_text(&item).len);
    if (!json_is_packed(item) || levels == 0)
        return PACKED_BYTES_MAX + 1;
    return json_packed_measure(item, json_packed_shape(item), levels);
}

/* The bytes of the container when it is packed; above PACKED_BYTES_MAX if it can't be. */
static size_t json_packed_measure(struct json container, bool has_shape, unsigned levels)
{
    struct json_children children = json_children(container);
    bool has_names = children.names && !has_shape;
    size_t bytes = sizeof(struct json_packed) + (children.count << has_names) * sizeof(struct json);
    for (size_t i = 0; i < children.count && bytes <= PACKED_BYTES_MAX; i++) {
        if (has_names)
            bytes += json_packed_measure_item(children.names[i * children.step], 0);
        bytes += json_packed_measure_item(children.values[i * children.step], levels - 1);
    }
    return bytes;
}

static struct json json_packed_write(char **at, struct json container, unsigned shape);

static struct json json_packed_write_item(char **at, struct json item)
{
    if (!json_refs(item))
        return item;
    if (json_is_container(item))
        return json_packed_write(at, item, json_packed_shape(item));
    struct bytes text = json_text(&item);
    struct json_text *node = (struct json_text *)*at;
    *at += json_packed_text_bytes(text.len);
    atomic_init(&node->refs, JSON_REFS_EMBEDDED);
    node->len = (uint32_t)text.len;
    memcpy(node->data, text.data, text.len);
    return (struct json){ (uintptr_t)node | json_tag(item) };
}

/* Writes the container and everything in it to *at, which advances. */
static struct json json_packed_write(char **at, struct json container, unsigned shape)
{
    struct json_children children = json_children(container);
    bool has_names = children.names && !shape;
    struct json_packed *node = (struct json_packed *)*at;
    struct json *item = node->items;
    *at = (char *)(item + (children.count << has_names));
    atomic_init(&node->refs, JSON_REFS_EMBEDDED);
    node->fields = JSON_PACKED | shape << (JSON_PACKED_SIZE_BITS + JSON_PACKED_COUNT_BITS) |
                   children.count << JSON_PACKED_SIZE_BITS | (uint32_t)json_size(container);
    for (size_t i = 0; i < children.count; i++) {
        if (has_names)
            *item++ = json_packed_write_item(at, children.names[i * children.step]);
        *item++ = json_packed_write_item(at, children.values[i * children.step]);
    }
    return (struct json){ (uintptr_t)node | json_tag(container) };
}

static struct json json_packed_make(struct json container, unsigned shape, size_t bytes)
{
    char *at = memory_alloc(bytes);
    struct json packed = json_packed_write(&at, container, shape);
    atomic_init(json_refs(packed), 1);
    return packed;
}

size_t json_packed_bytes(struct json packed)
{
    return json_packed_measure(packed, json_packed_shape(packed), PACKED_LEVELS_MAX);
}

struct json json_packed_copy(struct json packed)
{
    return json_packed_make(packed, json_packed_shape(packed), json_packed_bytes(packed));
}

void json_pack(struct json *value)
{
    if (!json_is_container(*value) || json_is_packed(*value) ||
        json_size(*value) >= 1 << JSON_PACKED_SIZE_BITS || json_count(*value) > PACKED_COUNT_MAX)
        return;
    size_t bytes = json_packed_measure(*value, true, PACKED_LEVELS_MAX);
    unsigned shape = 0;
    if (bytes <= PACKED_BYTES_MAX && json_tag(*value) == JSON_TAG_OBJECT &&
        !(shape = json_shape_find(json_children(*value))))
        bytes = json_packed_measure(*value, false, PACKED_LEVELS_MAX);
    if (bytes > PACKED_BYTES_MAX)
        return;
    struct json packed = json_packed_make(*value, shape, bytes);
    json_release(*value);
    *value = packed;
}
