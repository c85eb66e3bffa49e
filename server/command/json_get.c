/* The commands that read JSON documents, except those for arrays. */
#include "server/command/json_key.h"

#include "server/request/help.h"

/* ---- JSON.GET and JSON.MGET ---- */

/* Returns the first match, or an array of all, for the caller. JSON_NONE: there is no first match,
 * or, with *failed and the search's error set, the search has failed. */
static struct json json_select(struct json_search *search, const struct json_path *path,
    struct json root, bool all, bool *failed)
{
    *failed = !json_search_run(search, path, root, JSON_FIND_VALUES);
    if (!all && search->count > 1)
        search->count = 1;
    *failed = *failed || !json_search_charge_size(search);
    if (*failed || !all)
        return *failed || search->count == 0 ? JSON_NONE : json_hold(search->matches[0].value);
    struct json array = json_make_array(search->count);
    for (size_t i = 0; i < search->count; i++)
        json_splice(&array, i, 0, (struct json[]){ json_hold(search->matches[i].value) }, 1);
    return array;
}

/* The same for JSON.GET. JSON_NONE: an error is in the reply. */
static struct json json_get_path(
    struct call *call, struct json_search *search, struct bytes text, struct json root, bool all)
{
    struct json_path path;
    bool failed;
    if (!json_argument_path(call, text, &path))
        return JSON_NONE;
    struct json value = json_select(search, &path, root, all, &failed);
    if (failed)
        reply_error(call->reply, "%s", search->error->text);
    else if (json_is(value, JSON_NONE))
        json_reply_no_path(call, &path);
    json_path_free(&path);
    return value;
}

/* Reads the options from argv[index] on, and returns the position of the next path, or argc. An
 * option's name without a value is a path. */
static int json_get_skip_options(const struct call *call, int index, struct json_format *format)
{
    for (; index < call->argc; index++) {
        struct bytes word = call->argv[index];
        struct bytes *option = bytes_is(word, "INDENT")    ? &format->indent
                               : bytes_is(word, "NEWLINE") ? &format->newline
                               : bytes_is(word, "SPACE")   ? &format->space
                                                           : NULL;
        if (option && index + 1 < call->argc)
            *option = call->argv[++index];
        else if (!bytes_is(word, "NOESCAPE")) /* nothing is escaped needlessly */
            break;
    }
    return index;
}

/* An object with a member for each path. One JSONPath among them turns all values into arrays. */
static struct json json_get_paths(
    struct call *call, struct json_search *search, struct json root, int first)
{
    struct json_format unused;
    bool all = false;
    for (int i = first; i < call->argc; i = json_get_skip_options(call, i + 1, &unused))
        all = all || !json_path_is_legacy(call->argv[i]);
    struct json object = json_make_object(0);
    for (int i = first; i < call->argc; i = json_get_skip_options(call, i + 1, &unused)) {
        struct json value = json_get_path(call, search, call->argv[i], root, all);
        if (json_is(value, JSON_NONE)) {
            json_release(object);
            return JSON_NONE;
        }
        struct json name = json_escape(call->argv[i]);
        search->bytes -= (int64_t)json_size(name);
        json_put(&object, name, value);
    }
    return object;
}

static void json_reply_formatted(
    struct reply *reply, struct json value, const struct json_format *format)
{
    struct buffer text = {};
    if (format->indent.len + format->newline.len + format->space.len == 0)
        json_reply_text(reply, value, NULL);
    else if (json_write_formatted(&text, value, format))
        reply_bulk(reply, buffer_bytes(&text));
    else
        reply_error(reply, "the formatted text would exceed %d MB", JSON_SIZE_MAX >> 20);
    buffer_free(&text);
}

/* JSON.GET key [INDENT text] [NEWLINE text] [SPACE text] [NOESCAPE] [path ...] */
static void json_command_get(struct call *call)
{
    struct key key;
    bool wrong;
    if (!key_read_type(call, 1, TYPE_JSON, &key, &wrong)) {
        if (!wrong)
            reply_null(call->reply);
        return;
    }
    struct json_format format = {};
    int first = json_get_skip_options(call, 2, &format), count = 0;
    for (int i = first; i < call->argc; i = json_get_skip_options(call, i + 1, &format))
        count++;
    struct error error;
    struct json_search search;
    json_search_init(&search, json_steps(call), &error);
    struct bytes path = count > 0 ? call->argv[first] : BYTES(".");
    struct json value = count > 1 ? json_get_paths(call, &search, json_of_key(&key), first)
                                  : json_get_path(call, &search, path, json_of_key(&key),
                                        !json_path_is_legacy(path));
    json_search_free(&search);
    if (!json_is(value, JSON_NONE))
        json_reply_formatted(call->reply, value, &format);
    json_release(value);
}

/* JSON.MGET key [key ...] path */
static void json_command_mget(struct call *call)
{
    struct json_path path;
    if (!json_argument_path(call, call->argv[call->argc - 1], &path))
        return;
    struct error error;
    struct json_search search;
    json_search_init(&search, json_steps(call), &error);
    struct json found = json_make_array((size_t)call->argc - 2); /* JSON_NONE stands for null */
    bool failed = false;
    for (int i = 1; i < call->argc - 1 && !failed; i++) {
        struct key key;
        struct json value = JSON_NONE;
        if (key_read(call, i, &key) && key.entry->type == TYPE_JSON)
            value = json_select(&search, &path, json_of_key(&key), !path.is_legacy, &failed);
        json_splice(&found, (size_t)i - 1, 0, &value, 1);
    }
    if (failed)
        reply_error(call->reply, "%s", error.text);
    else
        reply_array(call->reply, json_count(found));
    for (size_t i = 0; i < json_count(found) && !failed; i++)
        if (json_is(*json_child(found, i), JSON_NONE))
            reply_null(call->reply);
        else
            json_reply_text(call->reply, *json_child(found, i), NULL);
    json_release(found);
    json_search_free(&search);
    json_path_free(&path);
}

/* ---- Properties of values ---- */

enum { NULL_FOR_ALL = JSON_NULL_FOR_KEY | JSON_NULL_FOR_LEGACY_KEY | JSON_NULL_FOR_LEGACY_PATH };

/* A command with a key, an optional path, and nothing else. */
static void json_command_property(struct call *call, struct json_query query)
{
    if (json_check_arity(call, 3))
        json_command_query(call, 1, &query);
}

/* JSON.TYPE key [path]. With RESP3, clients expect the reply inside another array. */
static void json_command_type(struct call *call)
{
    struct json_call json;
    if (!json_check_arity(call, 3) || !json_call_begin(&json, call, 1, 2))
        return;
    if (call->reply->protocol == 3)
        reply_array(call->reply, 1);
    size_t count = json.path.is_legacy && json.search.count > 1 ? 1 : json.search.count;
    if (json.path.is_legacy ? count == 0 : !json.key.entry)
        reply_null(call->reply);
    else if (!json.path.is_legacy)
        reply_array(call->reply, count);
    for (size_t i = 0; i < count; i++)
        reply_bulk_text(call->reply, json_kind_name(json.search.matches[i].value));
    json_call_end(&json);
}

static void json_reply_length(struct reply *reply, struct json value, const void *unused)
{
    size_t length = json_is_container(value) ? json_count(value) : json_unescaped_len(value);
    reply_integer(reply, (int64_t)length);
}

static void json_command_strlen(struct call *call)
{
    json_command_property(call,
        (struct json_query){ JSON_KIND_STRING, JSON_NULL_FOR_LEGACY_KEY, true, json_reply_length });
}

static void json_command_arrlen(struct call *call)
{
    json_command_property(call,
        (struct json_query){ JSON_KIND_ARRAY, JSON_NULL_FOR_LEGACY_KEY, false, json_reply_length });
}

static void json_command_objlen(struct call *call)
{
    json_command_property(call, (struct json_query){ JSON_KIND_OBJECT,
                                    NULL_FOR_ALL & ~JSON_NULL_FOR_KEY, false, json_reply_length });
}

static void json_reply_string(struct reply *reply, const struct json *string)
{
    struct buffer scratch = {};
    reply_bulk(reply, json_unescape(string, &scratch));
    buffer_free(&scratch);
}

static void json_reply_names(struct reply *reply, struct json object, const void *unused)
{
    reply_array(reply, json_count(object));
    for (size_t i = 0; i < json_count(object); i++)
        json_reply_string(reply, json_name(object, i));
}

static void json_command_objkeys(struct call *call)
{
    json_command_property(call, (struct json_query){ JSON_KIND_OBJECT,
                                    NULL_FOR_ALL & ~JSON_NULL_FOR_KEY, true, json_reply_names });
}

static void json_reply_resp(struct reply *reply, struct json value, const void *unused)
{
    bool is_object = json_kind(value) == JSON_KIND_OBJECT;
    if (json_is_container(value)) {
        reply_array(reply, 1 + (size_t)json_count(value) * (is_object ? 2 : 1));
        reply_simple(reply, is_object ? "{" : "[");
        for (size_t i = 0; i < json_count(value) && !reply->muted; i++) {
            if (is_object)
                json_reply_string(reply, json_name(value, i));
            json_reply_resp(reply, *json_child(value, i), NULL);
        }
    } else if (json_kind(value) == JSON_KIND_STRING) {
        json_reply_string(reply, &value);
    } else if (json_kind(value) == JSON_KIND_NUMBER) {
        json_reply_number(reply, value, NULL);
    } else if (json_kind(value) == JSON_KIND_BOOLEAN) {
        reply_simple(reply, json_is(value, JSON_TRUE) ? "true" : "false");
    } else {
        reply_null(reply);
    }
}

static void json_command_resp(struct call *call)
{
    json_command_property(
        call, (struct json_query){ JSON_KIND_ANY, JSON_NULL_FOR_KEY | JSON_NULL_FOR_LEGACY_KEY,
                  true, json_reply_resp });
}

/* JSON.DEBUG MEMORY key [path] */
static void json_command_memory(struct call *call)
{
    struct json_call json;
    if (!json_check_arity(call, 4) || !json_call_begin(&json, call, 2, 3))
        return;
    if (json.path.is_legacy && !json.key.entry) {
        reply_integer(call->reply, 0);
    } else if (json.path.is_legacy && json.search.count == 0) {
        json_reply_no_path(call, &json.path);
    } else if (json_call_check_size(&json)) {
        if (!json.path.is_legacy)
            reply_array(call->reply, json.search.count);
        for (size_t i = 0; i < (json.path.is_legacy ? 1 : json.search.count); i++) {
            size_t bytes = json_memory(json.search.matches[i].value);
            reply_integer(call->reply, (int64_t)(sizeof(struct json) + bytes));
        }
    }
    json_call_end(&json);
}

/* ---- The table ---- */

#define READ_KEY ONE_KEY(KEY_RO | KEY_ACCESS)
#define PROPERTY_ROW(name, run, cost, text)                                                        \
    JSON_ROW(name, run, -2, CMD_READONLY, "1.0.0", cost, text, .keys = KEYS(READ_KEY),             \
        .args = ARGS(KEY_ARG, JSON_OPTIONAL_PATH_ARG))

/* clang-format off */
static const struct command json_debug_subcommands[] = {
    HELP_ROW("json", "1.0.0"),
    JSON_ROW("memory", json_command_memory, -3, CMD_READONLY, "1.0.0", JSON_COST_VALUES,
        "Returns the memory usage of the values at a path, in bytes",
        .keys = KEYS(KEYS_AT(2, KEY_RO | KEY_ACCESS, 0)), .tips = TIPS("nondeterministic_output"),
        .args = ARGS(KEY_ARG, JSON_OPTIONAL_PATH_ARG)),
    {},
};

const struct command json_get_commands[] = {
    JSON_ROW("json.get", json_command_get, -2, CMD_READONLY, "1.0.0", JSON_COST_VALUES,
        "Returns a JSON document, or the values at some paths, as text", .keys = KEYS(READ_KEY),
        .args = ARGS(KEY_ARG, OPTION("indent", ARG_STRING, "INDENT", NULL),
            OPTION("newline", ARG_STRING, "NEWLINE", NULL), OPTION("space", ARG_STRING, "SPACE", NULL),
            { "path", ARG_STRING, ARG_OPTIONAL | ARG_MULTIPLE })),
    JSON_ROW("json.mget", json_command_mget, -3, CMD_READONLY, "1.0.0", JSON_COST_VALUES,
        "Returns the values at one path in several JSON documents",
        .keys = KEYS(KEYS_AT(1, KEY_RO | KEY_ACCESS, -2)),
        .args = ARGS(ARG_MANY("key", ARG_KEY), JSON_PATH_ARG)),
    PROPERTY_ROW("json.type", json_command_type, JSON_COST_PATH,
        "Returns the types of the values at a path of a JSON document"),
    PROPERTY_ROW("json.strlen", json_command_strlen, JSON_COST_VALUES,
        "Returns the lengths in bytes of the strings at a path of a JSON document"),
    PROPERTY_ROW("json.arrlen", json_command_arrlen, JSON_COST_PATH,
        "Returns the lengths of the arrays at a path of a JSON document"),
    PROPERTY_ROW("json.objlen", json_command_objlen, JSON_COST_PATH,
        "Returns the number of members in each of the objects at a path of a JSON document"),
    PROPERTY_ROW("json.objkeys", json_command_objkeys, JSON_COST_VALUES,
        "Returns the names of the members of the objects at a path of a JSON document"),
    PROPERTY_ROW("json.resp", json_command_resp, JSON_COST_VALUES,
        "Returns the values at a path of a JSON document as nested replies"),
    JSON_ROW("json.debug", NULL, -2, 0, "1.0.0", "Depends on the subcommand",
        "Shows how JSON documents are stored", .subcommands = json_debug_subcommands),
    {},
};
/* clang-format on */
