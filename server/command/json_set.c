/* The commands that create, replace and remove parts of JSON documents: JSON.SET, JSON.MSET,
 * JSON.MERGE, JSON.DEL and JSON.CLEAR. */
#include "server/command/json_key.h"

#include "common/memory.h"
#include "server/json/precision.h"
#include <stdlib.h>

/* ---- Assigning a value at a path ---- */

struct json_assignment {
    struct json value;
    unsigned depth;
    bool merges, only_new, only_existing;
    const struct json_precision *precision; /* of FPHA; NULL: it was not given */
    struct json name;                       /* of the member that is added */
    struct json_undo **undo;                /* gets the changes; NULL: they are final */
};

enum json_outcome { JSON_ASSIGNED, JSON_NOT_ASSIGNED, JSON_FAILED };

/* Takes over `given`, which is the assignment's value or a copy. */
static void json_assign_value(
    const struct json_assignment *assignment, struct json *value, struct json given)
{
    if (assignment->merges) {
        json_merge(value, given);
        json_release(given);
    } else {
        json_release(*value);
        *value = given;
    }
}

static bool json_remove_value(struct json_edit *edit, struct json *value, struct json *result)
{
    json_release(*value);
    *value = JSON_NONE;
    edit->changes++;
    return true;
}

static bool json_replace_value(struct json_edit *edit, struct json *value, struct json *result)
{
    const struct json_assignment *assignment = edit->arg;
    size_t size = json_size(assignment->value), old = assignment->merges ? 0 : json_size(*value);
    if (assignment->merges && edit->is_member && json_is(assignment->value, JSON_NULL))
        return json_remove_value(edit, value, result);
    if (!json_edit_allows(edit, size > old ? size - old : 0, assignment->depth))
        return false;
    if (assignment->undo)
        json_undo_note(assignment->undo, edit, json_hold(*value));
    json_assign_value(assignment, value, json_edit_take(edit, assignment->value));
    edit->changes++;
    return true;
}

static bool json_add_member(struct json_edit *edit, struct json *object, struct json *result)
{
    const struct json_assignment *assignment = edit->arg;
    size_t size = json_size(assignment->name) + json_size(assignment->value) + 2;
    struct json value = JSON_NONE;
    if (!json_edit_allows(edit, size, assignment->depth + 1) ||
        !json_edit_charge_container(edit, *object))
        return false;
    if (assignment->undo)
        json_undo_note(assignment->undo, edit, JSON_NONE);
    json_assign_value(assignment, &value, json_edit_take(edit, assignment->value));
    json_put(object, json_edit_take(edit, assignment->name), value);
    edit->changes++;
    return true;
}

/* The path has no match. If its last step is a name, that member is added to the objects that the
 * other steps find. */
static enum json_outcome json_assign_new(struct json_assignment *assignment,
    struct json_search *search, const struct json_path *path, struct json *root)
{
    const struct json_path_node *last = &path->nodes[path->last];
    if (last->descends || last->sibling ||
        (last->kind != JSON_PATH_NAME && last->kind != JSON_PATH_INDEX))
        return JSON_NOT_ASSIGNED;
    if (!json_search_run(search, path, *root, JSON_FIND_PARENTS))
        return JSON_FAILED;
    if (last->kind == JSON_PATH_INDEX) {
        if (search->count == 0 || json_kind(search->matches[0].value) != JSON_KIND_ARRAY)
            return JSON_NOT_ASSIGNED;
        error_set(search->error, "array index out of range: add elements with JSON.ARRAPPEND");
        return JSON_FAILED;
    }
    if (assignment->merges && json_is(assignment->value, JSON_NULL)) /* it is already absent */
        return search->count > 0 ? JSON_ASSIGNED : JSON_NOT_ASSIGNED;
    assignment->name = json_make_name(json_path_name(last));
    struct json added[] = { assignment->name, assignment->value };
    struct json_edit edit = { json_add_member, assignment, JSON_KIND_OBJECT, false, added, 2 };
    bool ok = json_edit_run(&edit, search, root);
    json_release(assignment->name);
    return !ok ? JSON_FAILED : edit.changes > 0 ? JSON_ASSIGNED : JSON_NOT_ASSIGNED;
}

/* *root is the caller's document, or JSON_NONE; it may be replaced even if nothing is assigned.
 * JSON_FAILED sets the search's error. */
static enum json_outcome json_assign(struct json_assignment *assignment, struct json_search *search,
    const struct json_path *path, struct json *root)
{
    if (json_is(*root, JSON_NONE)) {
        if (path->last != 0) {
            error_set(search->error, "new objects must be created at the root");
            return JSON_FAILED;
        }
        if (assignment->only_existing)
            return JSON_NOT_ASSIGNED;
        json_assign_value(assignment, root, json_hold(assignment->value));
        return JSON_ASSIGNED;
    }
    if (!json_search_run(search, path, *root, JSON_FIND_PLACES))
        return JSON_FAILED;
    if (search->count > 0 ? assignment->only_new : assignment->only_existing)
        return JSON_NOT_ASSIGNED;
    if (search->count == 0)
        return json_assign_new(assignment, search, path, root);
    struct json_edit edit = { json_replace_value, assignment, JSON_KIND_ANY, !assignment->merges,
        &assignment->value, 1 };
    return json_edit_run(&edit, search, root) ? JSON_ASSIGNED : JSON_FAILED;
}

/* Takes over the document. The key keeps its expiry; a large old document is freed in the
 * background. */
static void json_store_document(struct call *call, struct key *key, struct json root)
{
    int64_t expiry = key->entry ? entry_expiry(key->entry) : ENTRY_NO_EXPIRY;
    json_note_use();
    key_set(call, key,
        entry_create_value(key->name, TYPE_JSON, ENCODING_RAW, json_to_pointer(root), expiry));
}

/* ---- JSON.SET and JSON.MERGE ---- */

static void json_assign_key(struct call *call, struct json_assignment *assignment,
    const struct json_path *path, struct key *key)
{
    struct error error;
    struct json_search search;
    struct json root = json_of_key(key);
    bool in_place = key->entry && (path->last != 0 || assignment->merges);
    if (in_place)
        key_will_change(call, key);
    else
        root = json_hold(root);
    json_search_init(&search, json_steps(call), &error);
    enum json_outcome outcome = json_assign(assignment, &search, path, &root);
    json_search_free(&search);
    if (in_place)
        entry_set_value(key->entry, json_to_pointer(root));
    if (outcome != JSON_ASSIGNED) {
        json_release(in_place ? JSON_NONE : root);
        if (outcome == JSON_FAILED)
            reply_error(call->reply, "%s", error.text);
        else
            reply_null(call->reply);
        return;
    }
    if (in_place)
        key_did_change(call, key);
    else
        json_store_document(call, key, root);
    key_notify(call, key, NOTIFY_MODULE, call->entry->name);
    reply_ok(call->reply);
}

static void json_command_assign(struct call *call, struct json_assignment *assignment)
{
    struct json_path path;
    struct key key;
    bool wrong;
    key_write_type(call, 1, TYPE_JSON, &key, &wrong);
    if (wrong || !json_argument_path(call, call->argv[2], &path))
        return;
    assignment->value = json_argument_value(call, 3, &assignment->depth);
    struct error error;
    if (assignment->precision &&
        !json_precision_apply(assignment->precision, &assignment->value, json_steps(call), &error))
        reply_error(call->reply, "%s", error.text);
    else if (!json_is(assignment->value, JSON_NONE))
        json_assign_key(call, assignment, &path, &key);
    json_release(assignment->value);
    json_path_free(&path);
}

/* JSON.SET key path value [NX | XX] [FPHA FP16 | BF16 | FP32 | FP64] */
static void json_command_set(struct call *call)
{
    struct json_assignment assignment = {};
    bool ok = true;
    for (int i = 4; ok && i < call->argc; i++) {
        bool has_condition = assignment.only_new || assignment.only_existing;
        if (!has_condition && bytes_is(call->argv[i], "NX")) {
            assignment.only_new = true;
        } else if (!has_condition && bytes_is(call->argv[i], "XX")) {
            assignment.only_existing = true;
        } else if (!assignment.precision && bytes_is(call->argv[i], "FPHA") && i + 1 < call->argc) {
            assignment.precision = json_precision_find(call->argv[++i]);
            ok = assignment.precision != NULL;
        } else {
            ok = false;
        }
    }
    if (ok)
        json_command_assign(call, &assignment);
    else
        call_error_syntax(call);
}

/* JSON.MERGE key path value */
static void json_command_merge(struct call *call)
{
    json_command_assign(call, &(struct json_assignment){ .merges = true });
}

/* ---- JSON.MSET ----
 *
 * Documents are changed in place, and the old values are kept until every assignment has succeeded.
 * A new root is stored only then. */

/* There is one for each assignment. Only the first of each key uses more than its index. */
struct json_draft {
    int index;              /* of the key in argv */
    struct entry *entry;    /* NULL: the key doesn't exist */
    struct json_undo *undo; /* owned; the changes to the entry's document */
    struct json root;       /* owned; the document that replaces it, or JSON_NONE */
};

/* By key, and the drafts of one key in the order of the request. */
static int json_compare_drafts(const void *first, const void *second, void *arg)
{
    const struct json_draft *a = first, *b = second;
    const struct call *call = arg;
    int order = bytes_compare(call->argv[a->index], call->argv[b->index]);
    return order ? order : a->index - b->index;
}

static enum json_outcome json_assign_draft(struct json_assignment *assignment,
    struct json_search *search, const struct json_path *path, struct json_draft *draft)
{
    if (!draft->entry || path->last == 0 || !json_is(draft->root, JSON_NONE))
        return json_assign(assignment, search, path, &draft->root);
    struct json root = json_from_pointer(entry_value(draft->entry));
    assignment->undo = &draft->undo;
    enum json_outcome outcome = json_assign(assignment, search, path, &root);
    entry_set_value(draft->entry, json_to_pointer(root));
    return outcome;
}

/* Makes the assignment whose key is argv[index]. False: the error is in the reply. */
static bool json_prepare_draft(
    struct call *call, struct json_search *search, int index, struct json_draft *draft)
{
    struct json_assignment assignment = {};
    struct json_path path;
    enum json_outcome outcome = JSON_FAILED;
    if (!json_argument_path(call, call->argv[index + 1], &path))
        return false;
    assignment.value = json_argument_value(call, index + 2, &assignment.depth);
    if (!json_is(assignment.value, JSON_NONE)) {
        outcome = json_assign_draft(&assignment, search, &path, draft);
        if (outcome == JSON_FAILED)
            reply_error(call->reply, "%s", search->error->text);
        else if (outcome == JSON_NOT_ASSIGNED)
            json_reply_no_path(call, &path);
    }
    json_release(assignment.value);
    json_path_free(&path);
    return outcome == JSON_ASSIGNED;
}

static bool json_prepare_drafts(struct call *call, struct json_draft *drafts, size_t count)
{
    struct error error;
    struct json_search search;
    struct json_draft *draft = NULL;
    bool wrong = false, ok = true;
    json_search_init(&search, json_steps(call), &error);
    search.is_draft = true;
    for (size_t i = 0; ok && i < count; i++) {
        struct key key;
        if (!draft || !bytes_equal(call->argv[drafts[i].index], call->argv[draft->index])) {
            draft = &drafts[i];
            if (key_write_type(call, draft->index, TYPE_JSON, &key, &wrong)) {
                key_will_change(call, &key);
                draft->entry = key.entry;
            }
        }
        ok = !wrong && json_prepare_draft(call, &search, drafts[i].index, draft);
    }
    json_search_free(&search);
    return ok;
}

static void json_commit_draft(struct call *call, const struct json_draft *draft)
{
    struct key key;
    bool is_new = !json_is(draft->root, JSON_NONE);
    if (!is_new && !draft->undo)
        return;
    json_undo_free(draft->undo);
    key_peek(call, draft->index, &key);
    if (is_new)
        json_store_document(call, &key, draft->root);
    else
        key_did_change(call, &key);
    key_notify(call, &key, NOTIFY_MODULE, call->entry->name);
}

static void json_revert_draft(const struct json_draft *draft)
{
    json_release(draft->root);
    if (!draft->undo)
        return;
    struct json root = json_from_pointer(entry_value(draft->entry));
    json_undo_apply(draft->undo, &root);
    entry_set_value(draft->entry, json_to_pointer(root));
}

/* JSON.MSET key path value [key path value ...] */
static void json_command_mset(struct call *call)
{
    if (call->argc % 3 != 1) {
        call_error_arity(call);
        return;
    }
    size_t count = (size_t)call->argc / 3;
    struct json_draft *drafts = memory_alloc_zeroed(count, sizeof(*drafts));
    for (size_t i = 0; i < count; i++)
        drafts[i].index = 1 + 3 * (int)i;
    qsort_r(drafts, count, sizeof(*drafts), json_compare_drafts, call);
    bool ok = json_prepare_drafts(call, drafts, count);
    for (size_t i = 0; i < count; i++)
        if (ok)
            json_commit_draft(call, &drafts[i]);
        else
            json_revert_draft(&drafts[i]);
    call_count_changes(call, count);
    free(drafts);
    if (ok)
        reply_ok(call->reply);
}

/* ---- Removing ---- */

/* JSON.DEL key [path] */
static void json_command_del(struct call *call)
{
    struct json_call json;
    struct json_edit edit = { json_remove_value, NULL, JSON_KIND_ANY, true };
    if (!json_check_arity(call, 3) || !json_call_begin(&json, call, 1, 2))
        return;
    if (json.key.entry && json.path.last == 0) {
        key_delete(call, &json.key);
        edit.changes = 1;
    } else if (json.search.count > 0) {
        key_will_change(call, &json.key);
        json_edit_run(&edit, &json.search, &json.root); /* removing can't fail */
        entry_set_value(json.key.entry, json_to_pointer(json.root));
        key_did_change(call, &json.key);
    }
    if (edit.changes > 0)
        key_notify(call, &json.key, NOTIFY_MODULE, "json.del");
    reply_integer(call->reply, (int64_t)edit.changes);
    json_call_end(&json);
}

static bool json_clear_value(struct json_edit *edit, struct json *value, struct json *result)
{
    struct json empty = json_kind(*value) == JSON_KIND_NUMBER  ? json_make_integer(0)
                        : json_kind(*value) == JSON_KIND_ARRAY ? json_make_array(0)
                                                               : json_make_object(0);
    if (json_is_equal(*value, empty, false)) {
        json_release(empty);
        return true;
    }
    json_release(*value);
    *value = empty;
    edit->changes++;
    return true;
}

/* JSON.CLEAR key [path] */
static void json_command_clear(struct call *call)
{
    struct json_call json;
    struct json_edit edit = { json_clear_value, NULL,
        JSON_KIND_NUMBER | JSON_KIND_ARRAY | JSON_KIND_OBJECT, true };
    if (!json_check_arity(call, 3) || !json_call_begin(&json, call, 1, 2))
        return;
    if (!json.key.entry)
        json_reply_no_key(call);
    else if (json_call_edit(&json, &edit))
        reply_integer(call->reply, (int64_t)edit.changes);
    json_call_end(&json);
}

/* ---- The table ---- */

#define ASSIGNMENT_ARGS KEY_ARG, JSON_PATH_ARG, ARG("value", ARG_STRING)
#define REMOVING_ROW(name, run, version, text)                                                     \
    JSON_ROW(name, run, -2, CMD_WRITE, version, JSON_COST_VALUES, text,                            \
        .keys = KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE)),                                   \
        .args = ARGS(KEY_ARG, JSON_OPTIONAL_PATH_ARG))

/* clang-format off */
const struct command json_set_commands[] = {
    JSON_ROW("json.set", json_command_set, -4, CMD_WRITE | CMD_DENYOOM, "1.0.0", JSON_COST_VALUES,
        "Creates a JSON document, or sets the values at a path",
        .keys = KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE)),
        .args = ARGS(ASSIGNMENT_ARGS,
            CHOICE("condition", ARG_OPTIONAL, ARGS(TOKEN("nx", "NX"), TOKEN("xx", "XX"))),
            { "fpha-type", ARG_ONEOF, ARG_OPTIONAL, "FPHA", .args = ARGS(TOKEN("fp16", "FP16"),
                TOKEN("bf16", "BF16"), TOKEN("fp32", "FP32"), TOKEN("fp64", "FP64")) })),
    JSON_ROW("json.mset", json_command_mset, -4, CMD_WRITE | CMD_DENYOOM, "2.6.0", JSON_COST_VALUES,
        "Sets values in several JSON documents, all or none",
        .keys = KEYS({ KEY_BEGIN_INDEX, KEY_RW | KEY_ACCESS | KEY_UPDATE, 1, NULL, KEY_FIND_RANGE, -1, 3 }),
        .args = ARGS({ "triplet", ARG_BLOCK, ARG_MULTIPLE, .args = ARGS(ASSIGNMENT_ARGS) })),
    JSON_ROW("json.merge", json_command_merge, 4, CMD_WRITE | CMD_DENYOOM, "2.6.0", JSON_COST_VALUES,
        "Applies a JSON merge patch to the values at a path",
        .keys = KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE)), .args = ARGS(ASSIGNMENT_ARGS)),
    REMOVING_ROW("json.del", json_command_del, "1.0.0",
        "Deletes the values at a path of a JSON document, or the whole key"),
    REMOVING_ROW("json.forget", json_command_del, "1.0.0", "Does the same as JSON.DEL"),
    REMOVING_ROW("json.clear", json_command_clear, "2.0.0",
        "Empties the arrays and objects at a path of a JSON document, and sets numbers to 0"),
    {},
};
/* clang-format on */
