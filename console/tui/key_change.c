/* A change consists of WATCH, reading the key, entering a text if one is needed, a confirmation,
 * and then the commands between MULTI and EXEC. All of it uses one connection, which is never
 * reopened: a new one would not have the WATCH.
 *
 * A short text is typed in the last line, others are written in an editor. What was written there
 * is kept until it has been saved, because that may fail: when the same text is edited again, the
 * editor resumes with it. */
#include "console/tui/key_change.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/slot.h"
#include "common/text.h"
#include "common/words.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/tui/app.h"
#include "console/tui/document.h"
#include "console/tui/editor.h"
#include "console/tui/key_change_command.h"
#include "console/tui/key_change_question.h"
#include "console/tui/past.h"
#include "console/tui/prompt.h"
#include <stdio.h>
#include <stdlib.h>

enum { LINE_MAX_BYTES = 400 /* of a value that is edited in the last line */ };
#define EDIT_MAX "4194304" /* bytes that can be edited in an editor; an argument of GETRANGE */

void key_change_free(struct key_change *change)
{
    if (change == NULL)
        return;
    key_change_free(change->last);
    client_node_free(change->node);
    buffer_free(&change->text);
    buffer_free(&change->before);
    buffer_free(&change->expiry);
    buffer_free(&change->compact);
    buffer_free(&change->outer);
    document_changes_free(&change->json);
    free(change->key);
    free(change->element);
    free(change->shown);
    free(change);
}

void key_change_end(struct tui *tui)
{
    struct key_change *change = tui->key_change, *last = change != NULL ? change->last : NULL;
    if (change == NULL)
        return;
    client_node_free(change->node);
    change->node = NULL;
    if (change->written)
        return;
    change->last = NULL;
    key_change_free(change);
    tui->key_change = last;
}

static void key_change_set_text(struct key_change *change, struct bytes text)
{
    change->text.len = 0;
    buffer_append(&change->text, text.data, text.len);
    buffer_terminate(&change->text);
}

/* Writes the beginning of a key or an element as it is shown. */
static void key_change_write_name(struct bytes name, char *out, size_t size)
{
    struct buffer quoted = {};
    words_quote(&quoted, name);
    size_t len = text_print(out, size - 3, "%.*s", (int)quoted.len, quoted.data);
    snprintf(out + len, size - len, "%s", len < quoted.len ? "..." : "");
    buffer_free(&quoted);
}

/* "" or a number with a unit: "90", "90s", "15m", "2h", "7d". Writes milliseconds. */
static bool key_change_parse_expiry(const char *text, char *out, size_t size)
{
    static const struct {
        char unit;
        int64_t ms;
    } units[] = { { 's', 1000 }, { 'm', 60000 }, { 'h', 3600000 }, { 'd', 86400000 } };
    struct bytes digits = bytes_of(text);
    int64_t number, ms = 1000;
    for (size_t i = 0; i < sizeof units / sizeof *units && digits.len > 0; i++) {
        if (text[digits.len - 1] == units[i].unit) {
            ms = units[i].ms;
            digits.len--;
            break;
        }
    }
    out[0] = '\0';
    if (text[0] == '\0')
        return true;
    if (!number_parse(digits, &number) || number <= 0 || number > 100000000000)
        return false;
    snprintf(out, size, "%lld", (long long)(number * ms));
    return true;
}

/* Whether the text has the words of one new element. Only an entry of a stream can have more. */
static bool key_change_is_element(const struct key_change *change, const char *text)
{
    struct words words = {};
    bool good =
        words_split(bytes_of(text), &words) && words.count > 0 && words.count <= KEY_ADDED &&
        words.count % change->type->added_words == 0 &&
        (words.count == change->type->added_words || strcmp(change->type->name, "stream") == 0);
    words_free(&words);
    return good;
}

/* Whether the text is an entry of a stream with more fields than a request can have. */
static bool key_change_has_too_many_fields(const struct key_change *change, const char *text)
{
    struct words words = {};
    bool many = strcmp(change->type->name, "stream") == 0 && words_split(bytes_of(text), &words) &&
                words.count > KEY_ADDED;
    words_free(&words);
    return many;
}

/* Takes a text that was typed in quotes: "\x00". Without quotes, it is used as typed. */
static bool key_change_unquote(struct key_change *change, const char *text)
{
    struct words words = {};
    if (text[0] != '"') {
        key_change_set_text(change, bytes_of(text));
        return true;
    }
    bool good = words_split(bytes_of(text), &words) && words.count == 1;
    if (good)
        key_change_set_text(change, words.items[0]);
    words_free(&words);
    return good;
}

/* Whether the user is still waiting, and hasn't moved on while a node was queried. */
static bool key_change_is_wanted(const struct key_change *change)
{
    const struct tui *tui = change->tui;
    return tui->dialog_count == change->dialogs && !prompt_is_open(tui->prompt) &&
           !past_is_shown(tui->past);
}

static void key_change_on_taken(void *context, struct client_answer *answer)
{
    struct key_change *change = context;
    struct tui *tui = change->tui;
    const char *goes_on = key_change_reopening(change);
    if (answer->error == NULL && answer->reply->integer == 0 && key_change_is_wanted(change)) {
        key_change_ask(tui);
        return;
    }
    if (answer->error != NULL)
        tui_show_message(tui, MODEL_BAD, "%s%s", key_answer_error(answer), goes_on);
    else if (answer->reply->integer != 0)
        tui_show_message(tui, MODEL_BAD, "nothing was done, because this %s already exists%s",
            change->type->element, goes_on);
    key_change_end(tui);
}

/* Finds the commands for an edited JSON value. False: the text is invalid, and an error has been
 * shown. */
static bool key_change_compare_json(struct key_change *change)
{
    struct error error;
    change->compact.len = 0;
    document_changes_free(&change->json);
    if (!document_compact(buffer_bytes(&change->text), &change->compact, &error)) {
        tui_show_message(change->tui, MODEL_BAD, "%s%s", error.text, key_change_reopening(change));
        return false;
    }
    change->json = document_compare((struct bytes){ change->element, change->element_len },
        buffer_bytes(&change->before), buffer_bytes(&change->compact));
    return true;
}

/* Continues with the text that the user has entered. */
static void key_change_take(struct key_change *change)
{
    struct tui *tui = change->tui;
    const struct key_type *type = change->type;
    struct bytes text = buffer_bytes(&change->text);
    bool is_json = key_change_is_json(change);
    if (is_json && !key_change_compare_json(change)) {
        key_change_end(tui);
    } else if (change->kind == KEY_EDIT &&
               (is_json ? change->json.count == 0
                        : bytes_equal(text, buffer_bytes(&change->before)))) {
        tui_show_message(tui, MODEL_NEUTRAL, "nothing was changed");
        change->written = false;
        key_change_end(tui);
    } else if (change->kind == KEY_EDIT && type != NULL && type->taken.words[0] != NULL) {
        key_change_send(change, &type->taken, key_change_on_taken);
    } else {
        key_change_ask(tui);
    }
}

static void key_change_take_text(struct tui *tui, void *context, const char *text)
{
    struct key_change *change = key_change_current(tui);
    char expiry[32];
    if (change == NULL)
        return;
    if (change->kind == KEY_EXPIRE && !key_change_parse_expiry(text, expiry, sizeof expiry)) {
        tui_show_message(tui, MODEL_BAD,
            "\"%.40s\" is not a valid duration: use 90 for seconds, or 15m, 2h, 7d", text);
        return;
    }
    if (change->quoted && !key_change_unquote(change, text)) {
        tui_show_message(tui, MODEL_BAD, "enter it as one quoted string, like the original");
        return;
    }
    if (!change->quoted)
        key_change_set_text(change, bytes_of(change->kind == KEY_EXPIRE ? expiry : text));
    if (change->kind == KEY_RENAME &&
        slot_of_key(buffer_bytes(&change->text)) != slot_of_key(key_change_key(change)))
        tui_show_message(tui, MODEL_BAD,
            "that name hashes to another slot, so RENAME can't be used; names with the same {tag} "
            "share a slot");
    else if (change->kind == KEY_ADD && key_change_has_too_many_fields(change, text))
        tui_show_message(tui, MODEL_BAD, "an entry can have at most %d fields here%s",
            KEY_ADDED / 2, change->database == 0 ? "; for more, use slotctl exec XADD" : "");
    else if (change->kind == KEY_ADD && !key_change_is_element(change, text))
        tui_show_message(tui, MODEL_BAD,
            "enter: %s. Use quotes around text with spaces: \"New York\"", change->type->added);
    else
        key_change_take(change);
}

static const char *key_change_hint(struct tui *tui, const char *text)
{
    const struct key_change *change = key_change_current(tui);
    return change != NULL && text[0] == '\0' ? change->type->added : "";
}

/* Asks for the text. present: what the key has now. */
static void key_change_open_prompt(struct tui *tui, const char *present)
{
    static const struct prompt_kind kinds[] = {
        [KEY_RENAME] = { "new name: ", .run = key_change_take_text },
        [KEY_EXPIRE] = { "expires in (90, 15m, 2h, 7d; empty for never): ",
            .run = key_change_take_text },
        [KEY_EDIT] = { "new value: ", .lines = true, .run = key_change_take_text },
        [KEY_ADD] = { "add: ", .run = key_change_take_text, .hint = key_change_hint },
    };
    static const struct prompt_kind element_kind = { "change it to: ", .lines = true,
        .run = key_change_take_text };
    prompt_open(tui->prompt,
        tui->key_change->type != NULL && tui->key_change->kind == KEY_EDIT
            ? &element_kind
            : &kinds[tui->key_change->kind],
        present, NULL);
    tui_redraw(tui);
}

static void key_change_take_edited(struct tui *tui, void *context, struct bytes text)
{
    struct key_change *change = key_change_current(tui);
    if (change == NULL || text.data == NULL) {
        key_change_end(tui);
    } else {
        key_change_set_text(change, text);
        change->written = true;
        key_change_take(change);
    }
}

static void key_change_open_editor(struct key_change *change, struct bytes value)
{
    struct tui *tui = change->tui;
    struct bytes text = key_change_goes_on(change) ? buffer_bytes(&change->last->text) : value;
    if (!editor_start(tui, text, key_change_take_edited, NULL))
        key_change_end(tui);
}

/* Why the key or its element can't be changed; NULL: it can. *value: its text, if that is
 * edited. */
static const char *key_change_find_obstacle(
    const struct key_change *change, const struct client_answer *answer, struct bytes *value)
{
    const redisReply *reply = answer->reply;
    if (change->refused[0] != '\0')
        return change->refused;
    if (change->type == NULL && reply_error_is(reply, "WRONGTYPE"))
        return "this key is not a string: open it with Enter to edit its contents";
    if (answer->error != NULL)
        return key_answer_error(answer);
    if ((reply->type == REDIS_REPLY_INTEGER && reply->integer == 0) ||
        (reply->type == REDIS_REPLY_ARRAY && reply->elements == 0))
        return change->type != NULL && change->kind != KEY_ADD ? "this element no longer exists"
                                                               : "this key no longer exists";
    bool has_text = reply_text(reply, value);
    if (change->type == NULL)
        return NULL;
    struct bytes seen = { change->shown, change->shown_len };
    if (reply->type == REDIS_REPLY_NIL || (has_text && !bytes_equal(*value, seen)))
        return key_change_is_json(change)
                   ? "nothing was done, because a client has changed this value"
                   : "a client has changed this element in the meantime; open the key again";
    *value = seen;
    return NULL;
}

/* Whether all of it can be typed. */
static bool key_change_is_text(struct bytes text)
{
    size_t at = 0, len = 1;
    for (; at < text.len && len > 0; at += len)
        len = text_character_len(text.data + at, text.len - at);
    return len > 0;
}

/* Lets the user edit a name or a value: in the last line, with quotes if there are bytes that can't
 * be typed; or in an editor, which doesn't keep NUL bytes. Returns why that isn't possible; NULL:
 * it is. No command is suggested instead: one that is typed by hand knows neither the key's type,
 * expiry nor database. */
static const char *key_change_edit(struct key_change *change, struct bytes text)
{
    struct buffer shown = {};
    bool value = change->kind == KEY_EDIT, is_text = key_change_is_text(text);
    bool has_zero = memchr(text.data, '\0', text.len) != NULL;
    size_t most = value ? LINE_MAX_BYTES : PROMPT_MAX;
    const char *why = NULL;
    change->quoted = value ? has_zero : !is_text;
    if (text.len <= most && change->quoted)
        words_quote(&shown, text);
    else if (text.len <= most && is_text)
        buffer_append(&shown, text.data, text.len);
    buffer_terminate(&shown);
    if (text.len <= most && (change->quoted || is_text) && shown.len <= most)
        key_change_open_prompt(change->tui, shown.data);
    else if (!value)
        why = "this name is too long to be changed here";
    else if (text.len > strtoul(EDIT_MAX, NULL, 10) && key_change_is_json(change))
        why =
            change->before.len <= strtoul(EDIT_MAX, NULL, 10)
                ? "with indentation, this value exceeds the editor's limit of 4 MB: edit part of it"
                : "this value exceeds the editor's limit of 4 MB: edit part of it";
    else if (text.len > strtoul(EDIT_MAX, NULL, 10))
        why = "this value exceeds the editor's limit of 4 MB, so it can't be edited here";
    else if (has_zero)
        why = "this value has NUL bytes, which editors don't preserve, and is too long to be "
              "typed";
    else
        key_change_open_editor(change, text);
    buffer_free(&shown);
    return why;
}

/* The reply is to the last request: the value or the element if that is edited, otherwise whether
 * the key exists. */
static void key_change_on_read(void *context, struct client_answer *answer)
{
    struct key_change *change = context;
    struct tui *tui = change->tui;
    struct bytes value = {};
    const char *why = key_change_find_obstacle(change, answer, &value);
    bool wanted = key_change_is_wanted(change);
    if (why == NULL && wanted) {
        if (change->kind == KEY_DELETE) {
            key_change_ask(tui);
        } else if (change->kind == KEY_EDIT) {
            buffer_append(&change->before, value.data, value.len);
            change->outdated = key_change_goes_on(change) &&
                               (change->last->outdated ||
                                   !bytes_equal(value, buffer_bytes(&change->last->before)));
            struct buffer indented = {};
            if (key_change_is_json(change) && document_is_container(value))
                document_indent(value, &indented);
            why = key_change_edit(change, indented.len > 0 ? buffer_bytes(&indented) : value);
            buffer_free(&indented);
        } else if (change->kind == KEY_RENAME) {
            why = key_change_edit(change, key_change_key(change));
        } else {
            key_change_open_prompt(tui, "");
        }
    }
    if (why != NULL) {
        tui_show_message(tui, MODEL_BAD, "%s", why);
        key_change_report_failure(change);
    }
    if (why != NULL || !wanted)
        key_change_end(tui);
}

/* Starts a change of this key. NULL: no node serves it. */
static struct key_change *key_change_new(struct tui *tui, enum key_change_kind kind,
    struct bytes key, key_change_done *done, void *context)
{
    int owner = tui->model->slots[slot_of_key(key)].owner;
    key_change_end(tui);
    if (client_options(tui->client)->read_only) {
        tui_show_message(tui, MODEL_BAD, "slotctl is in read-only mode, so keys can't be changed");
        return NULL;
    }
    if (owner == MODEL_NOBODY) {
        tui_show_message(tui, MODEL_BAD, "no node serves the slot of this key");
        return NULL;
    }
    struct key_change *change = memory_alloc_zeroed(1, sizeof *change);
    change->tui = tui;
    change->kind = kind;
    change->key = memory_copy_as_text(key.data, key.len);
    change->len = key.len;
    change->database = tui->database;
    change->dialogs = tui->dialog_count;
    change->done = done;
    change->context = context;
    key_change_write_name(key, change->name, sizeof change->name);
    change->node = client_node_new(tui->client, &tui->model->nodes[owner]->address);
    client_node_select(change->node, tui->database);
    client_node_connect_once(change->node);
    /* If MULTI is denied, the commands after it run anyway. An empty transaction detects that. */
    client_node_send_words(change->node, 0, key_change_on_queued, change, "MULTI", NULL);
    client_node_send_words(change->node, 0, key_change_on_queued, change, "EXEC", NULL);
    change->last = tui->key_change;
    if (change->last != NULL) {
        key_change_free(change->last->last);
        change->last->last = NULL;
    }
    tui->key_change = change;
    return change;
}

static void key_change_watch(struct key_change *change)
{
    static const struct key_command watch = { { "WATCH", "KEY" } };
    key_change_send(change, &watch, key_change_on_queued);
}

/* Servers on which fields can't expire don't know the command. */
static void key_change_on_expiry(void *context, struct client_answer *answer)
{
    struct key_change *change = context;
    const redisReply *reply = answer->reply;
    bool unknown = reply_is_error(reply) &&
                   bytes_start_with(bytes_of(reply->str), BYTES("ERR unknown command"));
    if (reply != NULL && reply->type == REDIS_REPLY_ARRAY && reply->elements == 1)
        reply = reply->element[0];
    if (reply != NULL && reply->integer > 0)
        buffer_printf(&change->expiry, "%lld", reply->integer);
    else if (!unknown)
        key_change_on_queued(change, answer);
}

static const struct key_command key_change_exists = { { "EXISTS", "KEY" } };

void key_change_start(struct tui *tui, enum key_change_kind kind, struct bytes key,
    key_change_done *done, void *context)
{
    static const struct key_command read = { { "GETRANGE", "KEY", "0", EDIT_MAX } };
    struct key_change *change = key_change_new(tui, kind, key, done, context);
    if (change == NULL)
        return;
    key_change_watch(change);
    key_change_send(change, kind == KEY_EDIT ? &read : &key_change_exists, key_change_on_read);
}

static void key_change_read_element(
    struct key_change *change, const struct key_type *type, struct bytes element, struct bytes text)
{
    change->type = type;
    change->element = memory_copy_as_text(element.data, element.len);
    change->element_len = element.len;
    change->shown = memory_copy_as_text(text.data, text.len);
    change->shown_len = text.len;
    key_change_write_name(element, change->element_name, sizeof change->element_name);
    if (change->kind == KEY_EDIT)
        key_change_send(change, &type->expiry, key_change_on_expiry);
    key_change_send(
        change, change->kind == KEY_ADD ? &key_change_exists : &type->present, key_change_on_read);
}

void key_change_start_element(struct tui *tui, enum key_change_kind kind, struct bytes key,
    const struct key_type *type, struct bytes element, struct bytes text, key_change_done *done,
    void *context)
{
    struct key_change *change = key_change_new(tui, kind, key, done, context);
    if (change == NULL)
        return;
    if (type->text != NULL)
        key_change_watch(change);
    key_change_read_element(change, type, element, text);
}

static void key_change_on_outer(void *context, struct client_answer *answer)
{
    struct key_change *change = context;
    struct bytes text;
    key_change_on_queued(change, answer);
    if (change->refused[0] == '\0' &&
        !(reply_text(answer->reply, &text) && bytes_equal(text, buffer_bytes(&change->outer))))
        text_print(change->refused, sizeof change->refused,
            "nothing was done, because a client has changed %s",
            change->type != NULL ? "or moved this array element" : "this document");
}

void key_change_start_json(struct tui *tui, enum key_change_kind kind, struct bytes key,
    struct key_change_value value, struct key_change_value outer, key_change_done *done,
    void *context)
{
    struct key_change *change = key_change_new(tui, kind, key, done, context);
    if (change == NULL)
        return;
    change->reports_failure = true;
    bool deletes_key = kind == KEY_DELETE && bytes_is(value.path, ".");
    if (deletes_key)
        outer = value;
    key_change_watch(change);
    if (outer.path.len > 0) {
        struct bytes argv[] = { BYTES("JSON.GET"), key, outer.path };
        buffer_append(&change->outer, outer.text.data, outer.text.len);
        client_node_send(change->node, argv, 3, 0, key_change_on_outer, change);
    }
    if (deletes_key)
        key_change_send(change, &key_change_exists, key_change_on_read);
    else
        key_change_read_element(
            change, key_type_find(BYTES(DOCUMENT_TYPE)), value.path, value.text);
}
