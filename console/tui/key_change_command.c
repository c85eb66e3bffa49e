#include "console/tui/key_change_command.h"

#include "common/memory.h"
#include "common/text.h"
#include "common/words.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/tui/app.h"
#include <stdlib.h>

/* Why EXEC has not done what was asked; NULL: it has. */
static const char *key_change_find_error(
    const struct key_change *change, const struct client_answer *answer)
{
    const redisReply *reply = answer->reply;
    if (change->refused[0] != '\0')
        return change->refused;
    if (answer->error != NULL)
        return key_answer_error(answer);
    if (reply->type != REDIS_REPLY_ARRAY)
        return "nothing was done, because a client has changed the key in the meantime";
    if (reply->elements == 0)
        return "the node's reply to EXEC is empty, so the result is unknown";
    for (size_t i = 0; i < reply->elements; i++)
        if (reply_is_error(reply->element[i]))
            return reply->element[i]->str;
    const redisReply *last = reply->element[reply->elements - 1];
    if (last->type == REDIS_REPLY_ARRAY && last->elements == 1 && last->element[0]->integer == 2)
        return "this element has expired in the meantime"; /* as HPEXPIREAT reports */
    if (last->type == REDIS_REPLY_NIL)
        return "nothing was done, because this key no longer exists";
    bool none = reply->elements == 1 && reply->element[0]->type == REDIS_REPLY_INTEGER &&
                reply->element[0]->integer == 0;
    if (change->kind == KEY_RENAME && none)
        return "nothing was done, because a key with the new name already exists";
    if (change->kind == KEY_ADD && none)
        return "nothing was done, because it already exists";
    return NULL;
}

static void key_change_on_exec(void *context, struct client_answer *answer)
{
    struct key_change *change = context;
    struct tui *tui = change->tui;
    const char *error = key_change_find_error(change, answer);
    char what[sizeof change->name + sizeof change->element_name + 30];
    if (error != NULL) {
        tui_show_message(
            tui, MODEL_BAD, "%s: %.200s%s", change->name, error, key_change_reopening(change));
        key_change_report_failure(change);
    } else {
        if (key_change_goes_on(change) || key_change_removes_last(change)) {
            key_change_free(change->last);
            change->last = NULL;
        }
        change->written = false;
        key_change_describe(change, what, sizeof what);
        tui_show_message(tui, MODEL_GOOD, "%s %s",
            change->kind == KEY_DELETE ? "deleted"
            : change->kind == KEY_ADD  ? "added to"
                                       : "changed",
            what);
        change->done(
            change->context, change->kind, key_change_key(change), buffer_bytes(&change->text));
    }
    key_change_end(tui);
}

void key_change_on_queued(void *context, struct client_answer *answer)
{
    struct key_change *change = context;
    if (answer->error != NULL && change->refused[0] == '\0')
        text_print(change->refused, sizeof change->refused, "%s", key_answer_error(answer));
}

void key_change_send(struct key_change *change, const struct key_command *command,
    void (*done)(void *context, struct client_answer *answer))
{
    struct words added = {};
    struct key_values values = { .key = key_change_key(change),
        .element = { change->element, change->element_len },
        .text = buffer_bytes(&change->text),
        .expiry = buffer_bytes(&change->expiry) };
    if (change->kind == KEY_ADD && words_split(values.text, &added)) {
        values.added = added.items;
        values.added_count = added.count;
    }
    struct bytes argv[KEY_ARGUMENTS];
    size_t argc = key_command_fill(command, &values, argv);
    if (argc > 0)
        client_node_send(change->node, argv, argc, 0, done, change);
    words_free(&added);
}

/* A transaction continues after an error, and would leave the edit half applied. This script
 * checks the permissions, runs the commands, and restores the original value if one of them fails.
 * Its first argument is the path of that value. In the others, which are command names, paths and
 * JSON texts, "KEY" stands for the key and "END" ends a command. */
static const char key_change_json_script[] =
    "local commands, words = {}, {} "
    "for i = 2, #ARGV do "
    "  if ARGV[i] == 'END' then commands[#commands + 1], words = words, {} "
    "  else words[#words + 1] = ARGV[i] == 'KEY' and KEYS[1] or ARGV[i] end "
    "end "
    "commands[0] = { 'JSON.SET', KEYS[1], ARGV[1], redis.call('JSON.GET', KEYS[1], ARGV[1]) } "
    "for i = 0, #commands do "
    "  if redis.acl_check_cmd and not redis.acl_check_cmd(unpack(commands[i])) then "
    "    return { err = 'nothing was done, because you lack permission for ' .. commands[i][1] } "
    "  end "
    "end "
    "local function run(i) "
    "  local reply = redis.pcall(unpack(commands[i])) "
    "  return type(reply) == 'table' and reply.err "
    "end "
    "for i = 1, #commands do "
    "  local why = run(i) "
    "  if why then "
    "    local result = i > 1 and run(0) and 'only a part was written' or 'nothing was done' "
    "    return { err = result .. ': ' .. why } "
    "  end "
    "end "
    "return 1";

/* Appends the arguments that follow the key, and returns the new count. */
static size_t key_change_add_json_arguments(
    const struct document_change *command, struct bytes *argv, size_t argc)
{
    argv[argc++] = buffer_bytes(&command->path);
    if (command->index[0] != '\0')
        argv[argc++] = bytes_of(command->index);
    if (command->value.len > 0)
        argv[argc++] = command->value;
    return argc;
}

/* Several commands run in the script, even if they only set values: valkey-json's JSON.MSET skips a
 * value that exceeds json.max-document-size, and still replies OK. */
static void key_change_send_json(struct key_change *change)
{
    struct bytes key = key_change_key(change);
    struct bytes *argv = memory_alloc_zeroed(5 + 6 * change->json.count, sizeof *argv);
    size_t argc = 0;
    bool is_script = change->json.count > 1;
    if (is_script) {
        argv[argc++] = BYTES("EVAL");
        argv[argc++] = bytes_of(key_change_json_script);
        argv[argc++] = BYTES("1");
        argv[argc++] = key;
        argv[argc++] = (struct bytes){ change->element, change->element_len };
    }
    for (size_t i = 0; i < change->json.count; i++) {
        argv[argc++] = bytes_of(change->json.items[i].command);
        argv[argc++] = is_script ? BYTES("KEY") : key;
        argc = key_change_add_json_arguments(&change->json.items[i], argv, argc);
        if (is_script)
            argv[argc++] = BYTES("END");
    }
    client_node_send(change->node, argv, argc, 0, key_change_on_queued, change);
    free(argv);
}

/* Without a transaction, each command would run at once. */
static void key_change_on_multi(void *context, struct client_answer *answer)
{
    static const struct key_command commands[] = {
        [KEY_DELETE] = { { "UNLINK", "KEY" } },
        [KEY_RENAME] = { { "RENAMENX", "KEY", "TEXT" } },
        [KEY_EXPIRE] = { { "PEXPIRE", "KEY", "TEXT" } },
        [KEY_EDIT] = { { "SET", "KEY", "TEXT", "XX", "KEEPTTL" } },
    };
    static const struct key_command persist = { { "PERSIST", "KEY" } };
    struct key_change *change = context;
    const struct key_type *type = change->type;
    bool never = change->kind == KEY_EXPIRE && change->text.len == 0;
    if (answer->error != NULL) {
        key_change_on_exec(change, answer);
        return;
    }
    if (type == NULL)
        key_change_send(change, never ? &persist : &commands[change->kind], key_change_on_queued);
    if (change->kind == KEY_ADD)
        key_change_send(change, &type->add, key_change_on_queued);
    if (change->json.count > 0)
        key_change_send_json(change);
    for (int i = 0; type != NULL && change->kind != KEY_ADD && i < KEY_COMMANDS; i++)
        key_change_send(change, change->kind == KEY_DELETE ? &type->remove[i] : &type->change[i],
            key_change_on_queued);
    client_node_send_words(change->node, 0, key_change_on_exec, change, "EXEC", NULL);
}

static void key_change_commit(struct key_change *change)
{
    client_node_send_words(change->node, 0, key_change_on_multi, change, "MULTI", NULL);
}

/* The stream may have been replaced by one that has another entry with this ID. */
static void key_change_on_entry(void *context, struct client_answer *answer)
{
    struct key_change *change = context;
    const redisReply *reply = answer->reply;
    const char *error = key_answer_error(answer);
    struct buffer entry = {};
    if (error == NULL && reply->type == REDIS_REPLY_ARRAY && reply->elements == 1)
        key_type_write_entry(reply->element[0], &entry);
    buffer_terminate(&entry);
    if (error == NULL &&
        !bytes_equal(buffer_bytes(&entry), (struct bytes){ change->shown, change->shown_len }))
        error = "nothing was done, because a client has deleted or replaced this entry";
    buffer_free(&entry);
    if (error == NULL) {
        key_change_commit(change);
        return;
    }
    tui_show_message(change->tui, MODEL_BAD, "%s: %s", change->name, error);
    key_change_end(change->tui);
}

void key_change_run(struct tui *tui, void *context, int answer)
{
    struct key_change *change = key_change_current(tui);
    if (change == NULL)
        return;
    if (change->kind == KEY_DELETE && change->type != NULL && change->type->text == NULL)
        key_change_send(change, &change->type->present, key_change_on_entry);
    else
        key_change_commit(change);
}
