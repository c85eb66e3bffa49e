/* The commands that change numbers, strings and booleans in JSON documents. */
#include "server/command/json_key.h"

#include <math.h>
#include <stdckdint.h>

/* ---- JSON.NUMINCRBY and JSON.NUMMULTBY ---- */

struct json_arithmetic {
    bool multiplies;
    struct json operand;
};

/* Two integers give an integer, if it fits into 64 bits. All other results are doubles. */
static bool json_calculate(struct json_edit *edit, struct json *value, struct json *result)
{
    enum { STEPS_PER_DOUBLE = 32 };
    const struct json_arithmetic *arithmetic = edit->arg;
    int64_t a, b, integer;
    if (json_get_integer(*value, &a) && json_get_integer(arithmetic->operand, &b) &&
        !(arithmetic->multiplies ? ckd_mul(&integer, a, b) : ckd_add(&integer, a, b))) {
        *result = json_make_integer(integer);
    } else {
        double x = json_get_double(*value), y = json_get_double(arithmetic->operand);
        double number = arithmetic->multiplies ? x * y : x + y;
        if (!isfinite(number))
            return error_set(edit->search->error, "the result would overflow a double");
        if (!json_search_charge(edit->search, STEPS_PER_DOUBLE + json_size(arithmetic->operand)))
            return false;
        *result = json_make_double(number);
    }
    if (!json_edit_allows(edit, json_size(*result), 0))
        return false;
    json_release(*value);
    *value = json_hold(*result);
    edit->changes++;
    return true;
}

/* RESP2 gets the results as JSON text, RESP3 as an array of numbers. */
static void json_reply_numbers(struct json_call *json, const struct json_match *last)
{
    struct reply *reply = json->call->reply;
    const struct json_search *search = &json->search;
    if (reply->protocol == 3) {
        reply_array(reply, search->count);
        for (size_t i = 0; i < search->count; i++)
            if (json_is(search->matches[i].result, JSON_NONE))
                reply_null(reply);
            else
                json_reply_number(reply, search->matches[i].result, NULL);
    } else if (last) {
        json_reply_text(reply, last->result, NULL);
    } else {
        struct json array = json_make_array(search->count);
        for (size_t i = 0; i < search->count; i++) {
            struct json result = search->matches[i].result;
            result = json_is(result, JSON_NONE) ? JSON_NULL : json_hold(result);
            json_splice(&array, i, 0, &result, 1);
        }
        json_reply_text(reply, array, NULL);
        json_release(array);
    }
}

/* Returns argv[index] for the caller, or JSON_NONE after an error reply. */
static struct json json_argument_of_kind(
    struct call *call, int index, enum json_kind kind, const char *wanted)
{
    struct json value = json_argument_value(call, index, NULL);
    if (json_is(value, JSON_NONE) || json_kind(value) == kind)
        return value;
    reply_error(call->reply, "argument %d has the JSON type %s: expected %s", index,
        json_kind_name(value), wanted);
    json_release(value);
    return JSON_NONE;
}

static void json_command_arithmetic(struct call *call, bool multiplies)
{
    struct json_arithmetic arithmetic = { multiplies,
        json_argument_of_kind(call, 3, JSON_KIND_NUMBER, "a number") };
    struct json_edit edit = { json_calculate, &arithmetic, JSON_KIND_NUMBER };
    struct json_call json;
    if (!json_is(arithmetic.operand, JSON_NONE) && json_call_begin(&json, call, 1, 2)) {
        const struct json_match *last = NULL;
        if (!json.key.entry)
            json_reply_no_key(call);
        else if ((!json.path.is_legacy || (last = json_call_choose(&json, edit.kinds, true))) &&
                 json_call_edit(&json, &edit))
            json_reply_numbers(&json, last);
        json_call_end(&json);
    }
    json_release(arithmetic.operand);
}

static void json_command_numincrby(struct call *call)
{
    json_command_arithmetic(call, false);
}

static void json_command_nummultby(struct call *call)
{
    json_command_arithmetic(call, true);
}

/* ---- JSON.STRAPPEND and JSON.TOGGLE ---- */

static bool json_append_string(struct json_edit *edit, struct json *value, struct json *result)
{
    struct bytes more = json_text(edit->arg);
    if (!json_edit_allows(edit, more.len, 0))
        return false;
    json_append_text(value, more);
    *result = json_make_integer((int64_t)json_unescaped_len(*value));
    edit->changes++;
    return true;
}

/* JSON.STRAPPEND key [path] value */
static void json_command_strappend(struct call *call)
{
    if (!json_check_arity(call, 4))
        return;
    struct json more =
        json_argument_of_kind(call, call->argc - 1, JSON_KIND_STRING, "a string in double quotes");
    struct json_edit edit = { json_append_string, &more, JSON_KIND_STRING, false, &more, 1 };
    if (!json_is(more, JSON_NONE))
        json_command_edit(call, call->argc == 4 ? 2 : call->argc, &edit, json_reply_number);
    json_release(more);
}

static bool json_toggle_value(struct json_edit *edit, struct json *value, struct json *result)
{
    if (!json_edit_allows(edit, 1, 0))
        return false;
    *result = *value = json_is(*value, JSON_TRUE) ? JSON_FALSE : JSON_TRUE;
    edit->changes++;
    return true;
}

static void json_reply_toggled(struct reply *reply, struct json value, const void *arg)
{
    const struct json_call *json = arg;
    if (json->path.is_legacy)
        json_reply_text(reply, value, NULL);
    else
        reply_integer(reply, json_is(value, JSON_TRUE));
}

/* JSON.TOGGLE key [path] */
static void json_command_toggle(struct call *call)
{
    struct json_edit edit = { json_toggle_value, NULL, JSON_KIND_BOOLEAN };
    if (json_check_arity(call, 3))
        json_command_edit(call, 2, &edit, json_reply_toggled);
}

/* ---- The table ---- */

#define CHANGED_KEY KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE))

/* clang-format off */
const struct command json_scalar_commands[] = {
    JSON_ROW("json.numincrby", json_command_numincrby, 4, CMD_WRITE | CMD_DENYOOM, "1.0.0",
        JSON_COST_PATH, "Adds a number to the numbers at a path of a JSON document",
        .keys = CHANGED_KEY, .args = ARGS(KEY_ARG, JSON_PATH_ARG, ARG("value", ARG_DOUBLE))),
    JSON_ROW("json.nummultby", json_command_nummultby, 4, CMD_WRITE | CMD_DENYOOM, "1.0.0",
        JSON_COST_PATH, "Multiplies the numbers at a path of a JSON document by a number",
        .keys = CHANGED_KEY, .args = ARGS(KEY_ARG, JSON_PATH_ARG, ARG("value", ARG_DOUBLE))),
    JSON_ROW("json.strappend", json_command_strappend, -3, CMD_WRITE | CMD_DENYOOM, "1.0.0",
        JSON_COST_VALUES, "Appends a string to the strings at a path of a JSON document",
        .keys = CHANGED_KEY, .args = ARGS(KEY_ARG, JSON_OPTIONAL_PATH_ARG, ARG("value", ARG_STRING))),
    JSON_ROW("json.toggle", json_command_toggle, -2, CMD_WRITE, "2.0.0", JSON_COST_PATH,
        "Inverts the booleans at a path of a JSON document",
        .keys = CHANGED_KEY, .args = ARGS(KEY_ARG, JSON_OPTIONAL_PATH_ARG)),
    {},
};
/* clang-format on */
