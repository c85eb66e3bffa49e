/* A depth-first search. Each step of a path goes down at least one level of the document, so the
 * recursion is limited by JSON_DEPTH_MAX, for each of JSON_PATH_NESTING_MAX filters.
 *
 * The matches of a filter's operands are put after those of the search, and removed again. */
#include "server/json/search.h"

#include "common/memory.h"
#include "server/json/regex.h"
#include "server/json/text.h"
#include <stdlib.h>

/* A match costs more than a step, which limits their memory to about 60 MB. */
enum { STEPS_PER_MATCH = 8, BYTES_PER_STEP = 16 };

/* The place of a value, on the C stack. The root has NULL. */
struct json_trail {
    const struct json_trail *parent;
    uint32_t position, depth;
};

struct json_walk {
    struct json_search *search;
    const struct json_path_node *nodes;
    struct json root;
    uint32_t end; /* the step before which values match; 0: after the last one */
    bool wants_places;
};

void json_search_init(struct json_search *search, int64_t steps, struct error *error)
{
    search->steps = steps;
    search->is_limited = steps != JSON_STEPS_UNLIMITED;
    search->is_draft = false;
    search->bytes = search->is_limited ? JSON_SIZE_MAX : INT64_MAX;
    search->matches = search->few_matches;
    search->capacity = sizeof(search->few_matches) / sizeof(*search->few_matches);
    search->positions = search->few_positions;
    search->position_capacity = sizeof(search->few_positions) / sizeof(*search->few_positions);
    search->count = search->position_count = 0;
    search->regex = NULL;
    search->error = error;
}

static void json_search_clear(struct json_search *search)
{
    for (size_t i = 0; i < search->count; i++)
        json_release(search->matches[i].result);
    search->count = search->position_count = 0;
}

void json_search_free(struct json_search *search)
{
    json_search_clear(search);
    if (search->matches != search->few_matches)
        free(search->matches);
    if (search->positions != search->few_positions)
        free(search->positions);
    if (search->regex)
        json_regex_free(search->regex);
}

bool json_search_charge(struct json_search *search, size_t steps)
{
    search->steps -= (int64_t)steps;
    return search->steps >= 0 ||
           error_set(search->error,
               "the path takes more than %d million steps: use one that selects fewer values",
               (int)(JSON_STEPS_MAX / 1000000));
}

bool json_search_charge_size(struct json_search *search)
{
    for (size_t i = 0; i < search->count; i++)
        search->bytes -= (int64_t)json_size(search->matches[i].value);
    return search->bytes >= 0 ||
           error_set(search->error, "the selected values exceed %d MB: select fewer",
               JSON_SIZE_MAX >> 20);
}

/* Returns a larger array in place of one that may still be `few`. */
static void *json_search_grow(void *items, void *few, size_t *capacity, size_t count, size_t size)
{
    size_t old = *capacity;
    *capacity = memory_larger_capacity(old, count, size);
    void *larger = memory_resize(items == few ? NULL : items, *capacity * size);
    return items == few ? memcpy(larger, few, old * size) : larger;
}

static bool json_walk_add_match(
    const struct json_walk *walk, struct json value, const struct json_trail *trail)
{
    struct json_search *search = walk->search;
    uint32_t depth = walk->wants_places && trail ? trail->depth : 0;
    if (!json_search_charge(search, STEPS_PER_MATCH + depth))
        return false;
    if (search->count == search->capacity)
        search->matches = json_search_grow(search->matches, search->few_matches, &search->capacity,
            search->count + 1, sizeof(*search->matches));
    size_t start = search->position_count;
    search->position_count += depth;
    if (search->position_count > search->position_capacity)
        search->positions = json_search_grow(search->positions, search->few_positions,
            &search->position_capacity, search->position_count, sizeof(*search->positions));
    for (uint32_t level = depth; level > 0; level--, trail = trail->parent)
        search->positions[start + level - 1] = trail->position;
    search->matches[search->count++] =
        (struct json_match){ value, JSON_NONE, (uint32_t)start, depth };
    return true;
}

static bool json_walk_steps(
    const struct json_walk *walk, uint32_t step, struct json value, const struct json_trail *trail);

/* ---- Filters. Their functions return false after an error, and the truth in *holds. ---- */

static bool json_walk_operand(
    const struct json_walk *walk, const struct json_path_node *node, struct json current)
{
    struct json_walk inner = { walk->search, walk->nodes, walk->root };
    if (node->kind == JSON_PATH_LITERAL)
        return json_walk_add_match(&inner, node->literal, NULL);
    return json_walk_steps(
        &inner, node->child, node->kind == JSON_PATH_ROOT ? walk->root : current, NULL);
}

static int json_order_strings(struct json a, struct json b)
{
    struct buffer first = {}, second = {};
    int order = bytes_compare(json_unescape(&a, &first), json_unescape(&b, &second));
    buffer_free(&first);
    buffer_free(&second);
    return order;
}

static bool json_walk_compare(
    struct json_search *search, enum json_path_kind kind, struct json a, struct json b, bool *holds)
{
    *holds = false;
    if (json_kind(a) != json_kind(b))
        return json_search_charge(search, 1);
    bool is_string = json_kind(a) == JSON_KIND_STRING;
    if (!json_search_charge(
            search, 1 + (json_size(a) + json_size(b)) / (is_string ? BYTES_PER_STEP : 1)))
        return false;
    if (kind == JSON_PATH_MATCHES)
        return !is_string || json_regex_match(search, b, a, holds);
    if (kind == JSON_PATH_EQUAL) {
        *holds = json_is_equal(a, b, false);
        return true;
    }
    int order;
    if (is_string)
        order = json_order_strings(a, b);
    else if (json_kind(a) == JSON_KIND_NUMBER)
        order = json_compare_numbers(a, b);
    else if (json_kind(a) == JSON_KIND_BOOLEAN)
        order = json_is(a, JSON_TRUE) - json_is(b, JSON_TRUE);
    else if (json_is_equal(a, b, false))
        order = 0;
    else
        return true;
    *holds = order < 0   ? kind == JSON_PATH_LESS || kind == JSON_PATH_LESS_OR_EQUAL
             : order > 0 ? kind == JSON_PATH_GREATER || kind == JSON_PATH_GREATER_OR_EQUAL
                         : kind == JSON_PATH_LESS_OR_EQUAL || kind == JSON_PATH_GREATER_OR_EQUAL;
    return true;
}

/* A comparison holds if it does for any pair of the values that its operands find. */
static bool json_walk_comparison(const struct json_walk *walk, const struct json_path_node *node,
    struct json current, bool *holds)
{
    struct json_search *search = walk->search;
    const struct json_path_node *left = &walk->nodes[node->child];
    size_t first = search->count;
    bool ok = json_walk_operand(walk, left, current);
    size_t second = search->count;
    ok = ok && json_walk_operand(walk, &walk->nodes[left->sibling], current);
    for (size_t i = first; ok && !*holds && i < second; i++)
        for (size_t j = second; ok && !*holds && j < search->count; j++)
            ok = json_walk_compare(
                search, node->kind, search->matches[i].value, search->matches[j].value, holds);
    search->count = first;
    return ok;
}

static bool json_walk_condition(
    const struct json_walk *walk, uint32_t index, struct json current, bool *holds)
{
    const struct json_path_node *node = &walk->nodes[index];
    size_t first = walk->search->count;
    bool ok = json_search_charge(walk->search, 1);
    *holds = false;
    switch (node->kind) {
    case JSON_PATH_OR:
    case JSON_PATH_AND:
        *holds = node->kind == JSON_PATH_AND;
        for (uint32_t i = node->child; ok && i && *holds == (node->kind == JSON_PATH_AND);
            i = walk->nodes[i].sibling)
            ok = json_walk_condition(walk, i, current, holds);
        return ok;
    case JSON_PATH_NOT:
        ok = ok && json_walk_condition(walk, node->child, current, holds);
        *holds = !*holds;
        return ok;
    case JSON_PATH_CURRENT:
    case JSON_PATH_ROOT:
        ok = ok && json_walk_operand(walk, node, current);
        *holds = walk->search->count > first;
        walk->search->count = first;
        return ok;
    default:
        return ok && json_walk_comparison(walk, node, current, holds);
    }
}

/* ---- Steps ---- */

static bool json_walk_child(const struct json_walk *walk, uint32_t step, struct json container,
    int64_t position, const struct json_trail *parent)
{
    struct json_trail trail = { parent, (uint32_t)position, parent ? parent->depth + 1 : 1 };
    return json_walk_steps(walk, step, *json_child(container, (size_t)position), &trail);
}

/* A slice that goes backward has bounds from count - 1 down to -1. */
static int64_t json_walk_slice_bound(int64_t index, int64_t count, int64_t stride)
{
    int64_t lowest = stride < 0 ? -1 : 0;
    index += index < 0 ? count : 0;
    return index < lowest ? lowest : index > lowest + count ? lowest + count : index;
}

/* Continues with the step `next` at each child of the container that the selector chooses. */
static bool json_walk_selector(const struct json_walk *walk, const struct json_path_node *node,
    uint32_t next, struct json container, const struct json_trail *trail)
{
    bool is_array = json_tag(container) == JSON_TAG_ARRAY;
    int64_t count = json_count(container), start = 0, stop = count, stride = 1;
    if (node->kind == JSON_PATH_NAME) {
        struct bytes name = json_path_name(node);
        if (!json_search_charge(walk->search, 2 + name.len / BYTES_PER_STEP))
            return false;
        start = is_array ? -1 : json_find(container, name);
        return start < 0 || json_walk_child(walk, next, container, start, trail);
    }
    if (!json_search_charge(walk->search, 1))
        return false;
    if (node->kind == JSON_PATH_INDEX) {
        start = node->start + (node->start < 0 ? count : 0);
        return !is_array || start < 0 || start >= count ||
               json_walk_child(walk, next, container, start, trail);
    }
    if (node->kind == JSON_PATH_SLICE) {
        stride = node->stride;
        start = json_walk_slice_bound(node->start, count, stride);
        stop = is_array ? json_walk_slice_bound(node->stop, count, stride) : start;
    }
    for (int64_t i = start; stride > 0 ? i < stop : i > stop; i += stride) {
        bool holds = true;
        if (node->kind == JSON_PATH_FILTER &&
            !json_walk_condition(walk, node->child, *json_child(container, (size_t)i), &holds))
            return false;
        if (holds && !json_walk_child(walk, next, container, i, trail))
            return false;
    }
    return true;
}

static bool json_walk_steps(
    const struct json_walk *walk, uint32_t step, struct json value, const struct json_trail *trail)
{
    if (step == walk->end)
        return json_walk_add_match(walk, value, trail);
    if (!json_is_container(value))
        return json_search_charge(walk->search, 1);
    const struct json_path_node *node = &walk->nodes[step];
    for (uint32_t i = step; i; i = walk->nodes[i].sibling)
        if (!json_walk_selector(walk, &walk->nodes[i], node->next, value, trail))
            return false;
    for (uint32_t i = 0; node->descends && i < json_count(value); i++)
        if (!json_walk_child(walk, step, value, i, trail))
            return false;
    return true;
}

bool json_search_run(
    struct json_search *search, const struct json_path *path, struct json root, enum json_find find)
{
    struct json_walk walk = { search, path->nodes, root, find == JSON_FIND_PARENTS ? path->last : 0,
        find != JSON_FIND_VALUES };
    json_search_clear(search);
    return json_walk_steps(&walk, path->nodes[0].child, root, NULL);
}
