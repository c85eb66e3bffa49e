/* Arrays and objects that are not packed. Both are vectors in one allocation. An object with room
 * for more than LINEAR_MAX members has a hash index after them: cells with a member's position plus
 * 1, or 0, with linear probing, at most two thirds full. */
#include "server/type/json.h"

#include "common/memory.h"
#include "server/type/dict.h"
#include <stdlib.h>

enum { LINEAR_MAX = 32 };

/* ---- The index ---- */

/* A power of two; 0: such a container has no index. */
static size_t json_index_cells(enum json_tag tag, size_t capacity)
{
    if (tag != JSON_TAG_OBJECT || capacity <= LINEAR_MAX)
        return 0;
    return (size_t)1 << (64 - __builtin_clzll(capacity + capacity / 2));
}

struct json_index {
    uint32_t *cells; /* NULL: there is none */
    size_t mask;
};

static struct json_index json_index_of(struct json container)
{
    struct json_container *node = json_node(container);
    size_t cells =
        json_is_packed(container) ? 0 : json_index_cells(json_tag(container), node->capacity);
    if (cells == 0)
        return (struct json_index){};
    return (struct json_index){ (uint32_t *)(node->items + 2 * (size_t)node->capacity), cells - 1 };
}

static size_t json_index_home(struct json_index index, struct json object, size_t position)
{
    return dict_hash(json_text(json_name(object, position))) & index.mask;
}

static void json_index_add(struct json_index index, struct json object, size_t position)
{
    size_t cell = json_index_home(index, object, position);
    while (index.cells[cell])
        cell = (cell + 1) & index.mask;
    index.cells[cell] = (uint32_t)position + 1;
}

static void json_index_rebuild(struct json container)
{
    struct json_index index = json_index_of(container);
    if (!index.cells)
        return;
    memset(index.cells, 0, (index.mask + 1) * sizeof(*index.cells));
    for (size_t i = 0; i < json_count(container); i++)
        json_index_add(index, container, i);
}

static size_t json_index_cell(struct json_index index, struct json object, size_t position)
{
    size_t cell = json_index_home(index, object, position);
    while (index.cells[cell] != position + 1)
        cell = (cell + 1) & index.mask;
    return cell;
}

static void json_index_remove(struct json_index index, struct json object, size_t position)
{
    size_t gap = json_index_cell(index, object, position);
    for (size_t cell = (gap + 1) & index.mask; index.cells[cell]; cell = (cell + 1) & index.mask) {
        size_t home = json_index_home(index, object, index.cells[cell] - 1);
        if (((cell - home) & index.mask) >= ((cell - gap) & index.mask)) {
            index.cells[gap] = index.cells[cell];
            gap = cell;
        }
    }
    index.cells[gap] = 0;
}

int64_t json_find(struct json object, struct bytes name)
{
    struct json_children members = json_children(object);
    struct json_index index = json_index_of(object);
    if (index.cells) {
        size_t cell = dict_hash(name) & index.mask;
        while (index.cells[cell] &&
               !bytes_equal(json_text(json_name(object, index.cells[cell] - 1)), name))
            cell = (cell + 1) & index.mask;
        return (int64_t)index.cells[cell] - 1;
    }
    if (name.len <= JSON_SHORT_MAX) {
        struct json word = json_make_string(name);
        for (uint32_t i = 0; i < members.count; i++)
            if (json_is(members.names[i * members.step], word))
                return i;
        return -1;
    }
    for (uint32_t i = 0; i < members.count; i++)
        if (json_tag(members.names[i * members.step]) == JSON_TAG_STRING &&
            bytes_equal(json_text(&members.names[i * members.step]), name))
            return i;
    return -1;
}

/* ---- Allocation ---- */

static size_t json_bytes_for(enum json_tag tag, size_t capacity)
{
    return sizeof(struct json_container) +
           capacity * (tag == JSON_TAG_OBJECT ? 2 : 1) * sizeof(struct json) +
           json_index_cells(tag, capacity) * sizeof(uint32_t);
}

size_t json_container_bytes(struct json container)
{
    const struct json_container *node = json_node(container);
    return json_bytes_for(json_tag(container), node->capacity) + node->inner_bytes;
}

static struct json json_make_container(enum json_tag tag, size_t capacity)
{
    struct json_container *node = memory_alloc(json_bytes_for(tag, capacity));
    *node = (struct json_container){ .refs = 1, .capacity = (uint32_t)capacity, .size = 2 };
    struct json container = { (uintptr_t)node | tag };
    json_index_rebuild(container);
    return container;
}

struct json json_make_array(size_t capacity)
{
    return json_make_container(JSON_TAG_ARRAY, capacity);
}

struct json json_make_object(size_t capacity)
{
    return json_make_container(JSON_TAG_OBJECT, capacity);
}

struct json json_container_copy(struct json container, struct json (*take)(struct json))
{
    const struct json_container *old = json_node(container);
    struct json_children children = json_children(container);
    uint32_t capacity = json_is_packed(container) ? children.count : old->capacity;
    struct json_container *node = memory_alloc(json_bytes_for(json_tag(container), capacity));
    *node = (struct json_container){ 1, (uint32_t)json_size(container), children.count, capacity };
    struct json *item = node->items;
    for (size_t i = 0; i < children.count; i++) {
        if (children.names)
            *item++ = take(children.names[i * children.step]);
        *item++ = take(children.values[i * children.step]);
    }
    if (json_is_packed(container))
        while (item > node->items)
            node->inner_bytes += json_memory(*--item);
    else
        node->inner_bytes = old->inner_bytes;
    struct json copy = { (uintptr_t)node | json_tag(container) };
    struct json_index index = json_index_of(container);
    if (index.cells)
        memcpy(json_index_of(copy).cells, index.cells, (index.mask + 1) * sizeof(*index.cells));
    else
        json_index_rebuild(copy);
    return copy;
}

bool json_is_shared(struct json container)
{
    return refs_are_shared(json_refs(container));
}

static struct json_container *json_own(struct json *container)
{
    if (json_is_packed(*container) || json_is_shared(*container)) {
        struct json copy = json_container_copy(*container, json_hold);
        json_release(*container);
        *container = copy;
    }
    return json_node(*container);
}

/* Grows or shrinks a container that is not shared, so that `count` children fit well. */
static struct json_container *json_fit(struct json *container, size_t count)
{
    struct json_container *node = json_node(*container);
    if (count <= node->capacity && (count >= node->capacity / 4 || node->capacity <= 8))
        return node;
    enum json_tag tag = json_tag(*container);
    node = memory_resize(node, json_bytes_for(tag, count + count / 2));
    node->capacity = (uint32_t)(count + count / 2);
    container->bits = (uintptr_t)node | tag;
    json_index_rebuild(*container);
    return node;
}

/* ---- Changes ---- */

/* Includes a name or a child in the container's size and memory. */
static void json_add_to_totals(struct json_container *node, struct json item)
{
    node->size += (uint32_t)json_size(item);
    node->inner_bytes += json_memory(item);
}

static void json_subtract_from_totals(struct json_container *node, struct json item)
{
    node->size -= (uint32_t)json_size(item);
    node->inner_bytes -= json_memory(item);
}

/* Sets the number of children, and corrects the size for the commas between them. */
static void json_set_count(struct json_container *node, size_t count)
{
    node->size += (uint32_t)(count ? count - 1 : 0) - (node->count ? node->count - 1 : 0);
    node->count = (uint32_t)count;
}

void json_splice(
    struct json *array, size_t position, size_t removed, const struct json *values, size_t count)
{
    struct json_container *node = json_own(array);
    size_t total = node->count - removed + count;
    if (total > node->capacity)
        node = json_fit(array, total);
    struct json *at = node->items + position;
    for (size_t i = 0; i < removed; i++) {
        json_subtract_from_totals(node, at[i]);
        json_release(at[i]);
    }
    memmove(at + count, at + removed, (node->count - position - removed) * sizeof(*at));
    for (size_t i = 0; i < count; i++) {
        json_add_to_totals(node, values[i]);
        at[i] = values[i];
    }
    json_set_count(node, total);
    if (removed > 0)
        json_fit(array, total);
}

void json_put(struct json *object, struct json name, struct json value)
{
    struct json_container *node = json_own(object);
    int64_t found = json_find(*object, json_text(&name));
    if (found >= 0) {
        struct json *child = json_open_child(object, (size_t)found);
        json_release(*child);
        json_release(name);
        *child = value;
        json_close_child(*object, (size_t)found);
        return;
    }
    size_t position = node->count;
    if (position == node->capacity)
        node = json_fit(object, position + 1);
    node->items[2 * position] = name;
    node->items[2 * position + 1] = value;
    json_add_to_totals(node, name);
    json_add_to_totals(node, value);
    node->size++; /* the colon */
    json_set_count(node, position + 1);
    struct json_index index = json_index_of(*object);
    if (index.cells)
        json_index_add(index, *object, position);
}

/* The container is neither shared nor packed. */
static struct json *json_own_child(struct json container, size_t position)
{
    struct json_container *node = json_node(container);
    return &node->items[json_tag(container) == JSON_TAG_OBJECT ? 2 * position + 1 : position];
}

struct json *json_open_child(struct json *container, size_t position)
{
    struct json_container *node = json_own(container);
    struct json *child = json_own_child(*container, position);
    json_subtract_from_totals(node, *child);
    return child;
}

void json_close_child(struct json container, size_t position)
{
    struct json_container *node = json_node(container);
    struct json *child = json_own_child(container, position);
    json_pack(child);
    json_add_to_totals(node, *child);
}

/* The last member takes the place of a removed one. RedisJSON does the same, and tests of its
 * clients expect that order. */
static void json_sweep_object(struct json object, size_t position, size_t end)
{
    struct json_container *node = json_node(object);
    struct json_index index = json_index_of(object);
    while (position < node->count && position < end) {
        struct json *member = node->items + 2 * position;
        if (!json_is(member[1], JSON_NONE)) {
            position++;
            continue;
        }
        size_t last = node->count - 1;
        if (index.cells)
            json_index_remove(index, object, position);
        if (index.cells && position != last)
            index.cells[json_index_cell(index, object, last)] = (uint32_t)position + 1;
        json_subtract_from_totals(node, member[0]);
        node->size--; /* the colon */
        json_release(member[0]);
        memmove(member, node->items + 2 * last, 2 * sizeof(*member));
        json_set_count(node, last);
    }
}

static void json_sweep_array(struct json_container *node, size_t first)
{
    size_t kept = first;
    for (size_t i = first; i < node->count; i++)
        if (!json_is(node->items[i], JSON_NONE))
            node->items[kept++] = node->items[i];
    json_set_count(node, kept);
}

void json_sweep(struct json *container, size_t first, size_t last)
{
    if (json_tag(*container) == JSON_TAG_OBJECT)
        json_sweep_object(*container, first, last + 1);
    else
        json_sweep_array(json_node(*container), first);
    json_fit(container, json_count(*container));
}
