/* The commands for arrays in JSON documents. A negative index counts from the end. */
#include "server/command/json_key.h"

#include "common/memory.h"
#include <stdlib.h>

/* Counts a negative index from the end, and clamps the result to 0..highest. */
static int64_t json_clamp_index(int64_t index, int64_t count, int64_t highest)
{
    index += index < 0 ? count : 0;
    return index < 0 ? 0 : index > highest ? highest : index;
}

/* ---- JSON.ARRAPPEND and JSON.ARRINSERT ---- */

struct json_insertion {
    bool at_end;
    int64_t index;
    struct json *values;
    size_t count, size; /* size: as text, with a comma for each */
    unsigned depth;     /* of the deepest one */
};

static bool json_insert_values(struct json_edit *edit, struct json *array, struct json *result)
{
    const struct json_insertion *insertion = edit->arg;
    int64_t count = json_count(*array);
    int64_t index =
        insertion->at_end ? count : insertion->index + (insertion->index < 0 ? count : 0);
    if (index < 0 || index > count)
        return error_set(edit->search->error, "index out of bounds: the array has %lld elements",
            (long long)count);
    if (!json_edit_allows(edit, insertion->size, insertion->depth + 1) ||
        !json_search_charge(edit->search, insertion->count))
        return false;
    struct json *held = memory_alloc(insertion->count * sizeof(*held));
    for (size_t i = 0; i < insertion->count; i++)
        held[i] = json_edit_take(edit, insertion->values[i]);
    json_splice(array, (size_t)index, 0, held, insertion->count);
    free(held);
    *result = json_make_integer(json_count(*array));
    edit->changes++;
    return true;
}

/* The values are the arguments from `first` on. */
static void json_command_insert(struct call *call, struct json_insertion *insertion, int first)
{
    insertion->values = memory_alloc((size_t)(call->argc - first) * sizeof(struct json));
    for (int i = first; i < call->argc; i++) {
        unsigned depth;
        struct json value = json_argument_value(call, i, &depth);
        if (json_is(value, JSON_NONE))
            break;
        insertion->values[insertion->count++] = value;
        insertion->size += json_size(value) + 1;
        insertion->depth = depth > insertion->depth ? depth : insertion->depth;
    }
    struct json_edit edit = { json_insert_values, insertion, JSON_KIND_ARRAY, false,
        insertion->values, insertion->count };
    if (insertion->count == (size_t)(call->argc - first))
        json_command_edit(call, 2, &edit, json_reply_number);
    for (size_t i = 0; i < insertion->count; i++)
        json_release(insertion->values[i]);
    free(insertion->values);
}

/* JSON.ARRAPPEND key path value [value ...] */
static void json_command_arrappend(struct call *call)
{
    json_command_insert(call, &(struct json_insertion){ .at_end = true }, 3);
}

/* JSON.ARRINSERT key path index value [value ...] */
static void json_command_arrinsert(struct call *call)
{
    struct json_insertion insertion = {};
    if (call_integer(call, 3, &insertion.index))
        json_command_insert(call, &insertion, 4);
}

/* ---- JSON.ARRPOP and JSON.ARRTRIM ---- */

static bool json_pop_value(struct json_edit *edit, struct json *array, struct json *result)
{
    int64_t count = json_count(*array);
    if (count == 0)
        return true;
    size_t index = (size_t)json_clamp_index(*(const int64_t *)edit->arg, count, count - 1);
    *result = json_hold(*json_child(*array, index));
    json_splice(array, index, 1, NULL, 0);
    edit->changes++;
    return true;
}

/* JSON.ARRPOP key [path [index]] */
static void json_command_arrpop(struct call *call)
{
    int64_t index = -1;
    struct json_edit edit = { json_pop_value, &index, JSON_KIND_ARRAY };
    if (json_check_arity(call, 4) && (call->argc < 4 || call_integer(call, 3, &index)))
        json_command_edit(call, 2, &edit, json_reply_text);
}

struct json_range {
    int64_t start, stop;
};

static bool json_trim_array(struct json_edit *edit, struct json *array, struct json *result)
{
    const struct json_range *range = edit->arg;
    int64_t count = json_count(*array), start = json_clamp_index(range->start, count, count);
    int64_t end = count ? json_clamp_index(range->stop, count, count - 1) + 1 : 0;
    if (start >= end)
        start = end = 0;
    if (end - start < count) {
        json_splice(array, (size_t)end, (size_t)(count - end), NULL, 0);
        json_splice(array, 0, (size_t)start, NULL, 0);
        edit->changes++;
    }
    *result = json_make_integer(end - start);
    return true;
}

/* JSON.ARRTRIM key path start stop: keeps this range, which includes `stop`. */
static void json_command_arrtrim(struct call *call)
{
    struct json_range range;
    struct json_edit edit = { json_trim_array, &range, JSON_KIND_ARRAY };
    if (call_integer(call, 3, &range.start) && call_integer(call, 4, &range.stop))
        json_command_edit(call, 2, &edit, json_reply_number);
}

/* ---- JSON.ARRINDEX ---- */

struct json_lookup {
    struct json value;
    struct json_range range;
};

static void json_reply_index(struct reply *reply, struct json array, const void *arg)
{
    const struct json_lookup *lookup = arg;
    int64_t count = json_count(array), index = json_clamp_index(lookup->range.start, count, count);
    int64_t end = lookup->range.stop ? json_clamp_index(lookup->range.stop, count, count) : count;
    while (index < end && !json_is_equal(*json_child(array, (size_t)index), lookup->value, true))
        index++;
    reply_integer(reply, index < end ? index : -1);
}

/* JSON.ARRINDEX key path value [start [stop]]: `stop` is excluded, and 0 is the end. */
static void json_command_arrindex(struct call *call)
{
    struct json_lookup lookup = {};
    if (!json_check_arity(call, 6) ||
        (call->argc > 4 && !call_integer(call, 4, &lookup.range.start)) ||
        (call->argc > 5 && !call_integer(call, 5, &lookup.range.stop)))
        return;
    lookup.value = json_argument_value(call, 3, NULL);
    struct json_query query = { JSON_KIND_ARRAY, 0, true, json_reply_index, &lookup,
        .steps_per_child =
            2 + json_size(lookup.value) / (json_kind(lookup.value) == JSON_KIND_STRING ? 16 : 1) };
    if (!json_is(lookup.value, JSON_NONE))
        json_command_query(call, 1, &query);
    json_release(lookup.value);
}

/* ---- The table ---- */

#define COST_ELEMENTS "O(M + N) for M values that the path visits, and N elements"

/* clang-format off */
const struct command json_array_commands[] = {
    JSON_ROW("json.arrappend", json_command_arrappend, -4, CMD_WRITE | CMD_DENYOOM, "1.0.0",
        JSON_COST_VALUES, "Appends values to the arrays at a path of a JSON document",
        .keys = KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_INSERT)),
        .args = ARGS(KEY_ARG, JSON_PATH_ARG, ARG_MANY("value", ARG_STRING))),
    JSON_ROW("json.arrinsert", json_command_arrinsert, -5, CMD_WRITE | CMD_DENYOOM, "1.0.0",
        COST_ELEMENTS, "Inserts values into the arrays at a path of a JSON document",
        .keys = KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_INSERT)),
        .args = ARGS(KEY_ARG, JSON_PATH_ARG, ARG("index", ARG_INTEGER), ARG_MANY("value", ARG_STRING))),
    JSON_ROW("json.arrpop", json_command_arrpop, -2, CMD_WRITE, "1.0.0", COST_ELEMENTS,
        "Removes and returns an element of the arrays at a path of a JSON document",
        .keys = KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE)),
        .args = ARGS(KEY_ARG, { "place", ARG_BLOCK, ARG_OPTIONAL,
            .args = ARGS(JSON_PATH_ARG, OPTION("index", ARG_INTEGER, NULL, NULL)) })),
    JSON_ROW("json.arrtrim", json_command_arrtrim, 5, CMD_WRITE, "1.0.0", COST_ELEMENTS,
        "Keeps only a range of the arrays at a path of a JSON document",
        .keys = KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE)),
        .args = ARGS(KEY_ARG, JSON_PATH_ARG, ARG("start", ARG_INTEGER), ARG("stop", ARG_INTEGER))),
    JSON_ROW("json.arrindex", json_command_arrindex, -4, CMD_READONLY, "1.0.0", COST_ELEMENTS,
        "Returns the first position of a value in the arrays at a path of a JSON document",
        .keys = KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .args = ARGS(KEY_ARG, JSON_PATH_ARG, ARG("value", ARG_STRING), { "range", ARG_BLOCK, ARG_OPTIONAL,
            .args = ARGS(ARG("start", ARG_INTEGER), OPTION("stop", ARG_INTEGER, NULL, NULL)) })),
    {},
};
/* clang-format on */
