#include "server/command/json_key.h"

/* ---- Arguments ---- */

bool json_argument_path(struct call *call, struct bytes text, struct json_path *path)
{
    struct error error;
    if (json_path_parse(path, text, &error))
        return true;
    reply_error(call->reply, "invalid JSON path '%.*s': %s", BYTES_SHOWN(text, 128), error.text);
    return false;
}

struct json json_argument_value(struct call *call, int index, unsigned *depth)
{
    struct error error;
    struct json value = json_parse(call->argv[index], depth, &error);
    if (json_is(value, JSON_NONE))
        reply_error(call->reply, "invalid JSON in argument %d: %s", index, error.text);
    return value;
}

bool json_check_arity(struct call *call, int most)
{
    if (call->argc > most)
        call_error_arity(call);
    return call->argc <= most;
}

/* ---- Replies ---- */

void json_reply_text(struct reply *reply, struct json value, const void *unused)
{
    size_t size = json_size(value);
    if (reply->muted)
        return;
    if (size < REPLY_BLOB_MIN) {
        char text[REPLY_BLOB_MIN + JSON_WRITE_SLACK];
        json_write(text, value);
        reply_bulk(reply, (struct bytes){ text, size });
        return;
    }
    struct blob *blob = blob_create(size, size + JSON_WRITE_SLACK);
    json_write(blob->data, value);
    reply_bulk_blob(reply, blob);
    blob_release(blob);
}

/* The text of a JSON number is a valid double of RESP3, so its digits are kept. */
void json_reply_number(struct reply *reply, struct json number, const void *unused)
{
    int64_t integer;
    if (json_get_integer(number, &integer)) {
        reply_integer(reply, integer);
    } else if (reply->protocol == 2) {
        reply_bulk(reply, json_text(&number));
    } else {
        reply_raw(reply, BYTES(","));
        reply_raw(reply, json_text(&number));
        reply_raw(reply, BYTES("\r\n"));
    }
}

void json_reply_no_key(struct call *call)
{
    reply_error(call->reply, "the key doesn't exist: create the document with JSON.SET first");
}

void json_reply_no_path(struct call *call, const struct json_path *path)
{
    reply_error(call->reply, "Path '%.*s' does not exist", BYTES_SHOWN(path->text, 128));
}

/* ---- One key and one path ---- */

static bool json_call_fail(struct json_call *json)
{
    reply_error(json->call->reply, "%s", json->error.text);
    return false;
}

bool json_call_begin(struct json_call *json, struct call *call, int key_index, int path_index)
{
    bool wrong, writes = call->entry->command->flags & CMD_WRITE;
    json->call = call;
    if (!json_argument_path(
            call, path_index < call->argc ? call->argv[path_index] : BYTES("."), &json->path))
        return false;
    json_search_init(&json->search, json_steps(call), &json->error);
    bool exists =
        (writes ? key_write_type : key_read_type)(call, key_index, TYPE_JSON, &json->key, &wrong);
    json->root = exists ? json_of_key(&json->key) : JSON_NONE;
    if (!wrong && (!exists ||
                      json_search_run(&json->search, &json->path, json->root,
                          writes ? JSON_FIND_PLACES : JSON_FIND_VALUES) ||
                      json_call_fail(json)))
        return true;
    json_call_end(json);
    return false;
}

void json_call_end(struct json_call *json)
{
    json_search_free(&json->search);
    json_path_free(&json->path);
}

bool json_call_edit(struct json_call *json, struct json_edit *edit)
{
    if (json->search.count == 0)
        return true;
    key_will_change(json->call, &json->key);
    bool ok = json_edit_run(edit, &json->search, &json->root);
    entry_set_value(json->key.entry, json_to_pointer(json->root));
    if (ok && edit->changes > 0) {
        key_did_change(json->call, &json->key);
        key_notify(json->call, &json->key, NOTIFY_MODULE, json->call->entry->name);
    }
    return ok || json_call_fail(json);
}

bool json_call_check_size(struct json_call *json)
{
    return json_search_charge_size(&json->search) || json_call_fail(json);
}

struct json_match *json_call_choose(struct json_call *json, unsigned kinds, bool last)
{
    static const char *const wanted[] = { "null", "a boolean", "a number", "a string", "an array",
        "an object" };
    struct json_search *search = &json->search;
    for (size_t i = 0; i < search->count; i++) {
        struct json_match *match = &search->matches[last ? search->count - 1 - i : i];
        if (json_kind(match->value) & kinds)
            return match;
    }
    if (search->count == 0)
        json_reply_no_path(json->call, &json->path);
    else
        reply_error(json->call->reply, "WRONGTYPE the value at '%.*s' has the type %s: expected %s",
            BYTES_SHOWN(json->path.text, 128), json_kind_name(search->matches[0].value),
            wanted[__builtin_ctz(kinds)]);
    return NULL;
}

/* ---- Whole commands ---- */

static bool json_call_charge_query(struct json_call *json, const struct json_query *query)
{
    struct json_search *search = &json->search;
    for (size_t i = 1; i < search->count && query->steps_per_child > 0; i++) {
        struct json value = search->matches[i].value;
        if (json_kind(value) & query->kinds &&
            !json_search_charge(search, json_count(value) * query->steps_per_child))
            return json_call_fail(json);
    }
    return !query->reads_all || json_call_check_size(json);
}

static void json_reply_query(struct json_call *json, const struct json_query *query)
{
    struct reply *reply = json->call->reply;
    const struct json_match *match;
    if (json_is(json->root, JSON_NONE)) {
        if (query->missing & (json->path.is_legacy ? JSON_NULL_FOR_LEGACY_KEY : JSON_NULL_FOR_KEY))
            reply_null(reply);
        else
            json_reply_no_key(json->call);
    } else if (json->path.is_legacy) {
        if (json->search.count == 0 && query->missing & JSON_NULL_FOR_LEGACY_PATH)
            reply_null(reply);
        else if ((match = json_call_choose(json, query->kinds, false)))
            query->reply(reply, match->value, query->arg);
    } else if (json_call_charge_query(json, query)) {
        reply_array(reply, json->search.count);
        for (size_t i = 0; i < json->search.count; i++)
            if (json_kind(json->search.matches[i].value) & query->kinds)
                query->reply(reply, json->search.matches[i].value, query->arg);
            else
                reply_null(reply);
    }
}

void json_command_query(struct call *call, int key_index, const struct json_query *query)
{
    struct json_call json;
    if (!json_call_begin(&json, call, key_index, key_index + 1))
        return;
    json_reply_query(&json, query);
    json_call_end(&json);
}

static void json_reply_result(
    struct json_call *json, const struct json_match *match, json_reply_fn_t *reply)
{
    if (json_is(match->result, JSON_NONE))
        reply_null(json->call->reply);
    else
        reply(json->call->reply, match->result, json);
}

void json_command_edit(
    struct call *call, int path_index, struct json_edit *edit, json_reply_fn_t *reply)
{
    struct json_call json;
    if (!json_call_begin(&json, call, 1, path_index))
        return;
    if (json_is(json.root, JSON_NONE)) {
        json_reply_no_key(call);
    } else if (json.path.is_legacy) {
        const struct json_match *match = json_call_choose(&json, edit->kinds, true);
        if (match && json_call_edit(&json, edit))
            json_reply_result(&json, match, reply);
    } else if (json_call_edit(&json, edit)) {
        reply_array(call->reply, json.search.count);
        for (size_t i = 0; i < json.search.count; i++)
            json_reply_result(&json, &json.search.matches[i], reply);
    }
    json_call_end(&json);
}
