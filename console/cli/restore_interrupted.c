/* Restores that were interrupted. The operation's file records how many keys were written, because
 * clients may have changed or deleted them since. Keys are counted in the order in which they are
 * read, which is always the same.
 *
 * A restore with --replace records that regularly. Any other can't overwrite anything, so it does
 * that only when it stops, and never waits for it. */
#include "common/crc64.h"
#include "common/words.h"
#include "console/cli/cli_route.h"
#include "console/cli/restore.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/operation/interrupted.h"
#include <stdio.h>

enum { GROUP = 1000 }; /* keys between checkpoints in the file */

/* The command that continues this one. */
static void restore_write_command(
    const struct restore *restore, bool accepts_loss, struct buffer *line)
{
    buffer_append_text(line, "restore ");
    words_quote(line, bytes_of(restore->path));
    if (restore->match.data != NULL) {
        buffer_append_text(line, " --match ");
        words_quote(line, restore->match);
    }
    if (restore->databases.only >= 0)
        buffer_printf(line, " --from-database %lld", (long long)restore->databases.only);
    buffer_append_text(line, restore->partial ? " --partial" : "");
    buffer_append_text(line, restore->replace ? " --replace" : " --missing");
    buffer_append_text(line, accepts_loss ? " --accept-loss" : "");
    buffer_terminate(line);
}

json_t *restore_about(const struct restore *restore)
{
    struct buffer line = { 0 };
    struct format count;
    char summary[200];
    snprintf(summary, sizeof summary, "restore %s from %.120s", format_keys(&count, restore->keys),
        restore->path);
    restore_write_command(restore, restore->room.accepted, &line);
    json_t *about = cli_keys_about(restore->cli, "restore", summary, line.data);
    buffer_free(&line);
    return about;
}

/* Whether the operation is this restore, and not running in another process. */
static bool restore_is_entry(
    const struct restore *restore, const struct operation_entry *entry, const char *line)
{
    const struct operation_file *own = restore->cli->file; /* `slotctl resume` has taken it */
    const json_t *lines = json_object_get(entry->about, "continue");
    const char *first = json_string_value(json_array_get(lines, 0));
    bool free = own != NULL ? operation_file_number(own) == entry->number : !entry->running;
    size_t len = strlen(line);
    return free && first != NULL && strncmp(first, line, len) == 0 &&
           (first[len] == '\0' || strcmp(first + len, " --accept-loss") == 0);
}

static json_t *restore_list_primaries(const struct model *model)
{
    json_t *primaries = json_object();
    for (size_t i = 0; i < model->node_count; i++)
        if (!model->nodes[i]->replica)
            json_object_set_new(
                primaries, model->nodes[i]->id.text, json_string(model->nodes[i]->run_id));
    return primaries;
}

/* After a restart or a failover, a missing key may have been lost rather than deleted. */
static void restore_find_intact(struct restore *restore, const json_t *primaries)
{
    const struct model *model = restore->cli->model;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        int owner = model->slots[slot].owner;
        const struct model_node *node = owner != MODEL_NOBODY ? model->nodes[owner] : NULL;
        const char *run_id =
            node != NULL ? json_string_value(json_object_get(primaries, node->id.text)) : NULL;
        if (run_id != NULL && strcmp(run_id, node->run_id) == 0)
            slot_set_add(&restore->intact, slot);
    }
}

static void restore_read_note(struct restore *restore, const json_t *note, unsigned number)
{
    struct cli *cli = restore->cli;
    struct format count;
    json_decref(restore->earlier);
    restore->earlier = json_deep_copy(note);
    restore->written = json_integer_value(json_object_get(note, "written"));
    restore->begun = restore->next_note = json_integer_value(json_object_get(note, "begun"));
    restore->begun_at = json_integer_value(json_object_get(note, "time"));
    restore->intact = (struct slot_set){ 0 };
    restore_find_intact(restore, json_object_get(note, "primaries"));
    cli_print(cli,
        "continuing an interrupted restore: the keys that it already wrote are skipped; to "
        "start over, run \"slotctl resume %u --forget\" first\n",
        number);
    if (slot_set_count(&restore->intact) < SLOT_COUNT)
        cli_print(cli,
            "  in %s slots, missing keys are restored even if clients have deleted them, because a "
            "primary has changed or restarted, or some keys couldn't be written\n",
            format_count(&count, SLOT_COUNT - slot_set_count(&restore->intact)));
    if (restore->begun > restore->written)
        cli_print(cli,
            "  up to %s keys were being written; those that are missing are restored even if "
            "clients have deleted them\n",
            format_count(&count, restore->begun - restore->written));
}

int restore_continue(struct restore *restore)
{
    struct cli *cli = restore->cli;
    struct operation_entries entries;
    struct buffer line = { 0 };
    int code = CLI_DONE;
    restore_write_command(restore, false, &line);
    interrupted_read(cli->model, &entries);
    for (size_t i = 0; i < entries.count; i++) {
        const json_t *note = json_object_get(entries.items[i].state, "note");
        if (!restore_is_entry(restore, &entries.items[i], line.data))
            continue;
        restore->missing |= !restore->replace;
        if ((uint64_t)json_integer_value(json_object_get(note, "files")) == restore->checksum) {
            restore_read_note(restore, note, entries.items[i].number);
        } else if (!restore->replace) {
            cli_print(cli, "continuing an interrupted restore: all missing keys are restored, even "
                           "if clients have deleted them since\n");
        } else if (json_object_size(note) > 0 && cli->file != NULL) {
            code = cli_fail(cli, CLI_PROBLEM,
                "the files have changed since the restore was interrupted, so it can't be "
                "continued");
        }
    }
    operation_file_free_all(&entries);
    buffer_free(&line);
    return code;
}

/* All keys before the current one have been answered; `begun` more may follow. If some were left
 * out, no primary is named, so that the next run tries them again. */
static void restore_note(struct restore *restore, const struct cli_keys *keys, int64_t begun)
{
    bool complete = keys->refused.count == 0 && restore->too_large.count == 0;
    operation_file_note(restore->cli->file,
        json_pack("{s:I,s:I,s:I,s:I,s:O?}", "files", (json_int_t)restore->checksum, "written",
            (json_int_t)restore->position, "begun", (json_int_t)restore->position + begun, "time",
            (json_int_t)client_wall_clock(), "primaries", complete ? restore->primaries : NULL));
    restore->next_note = restore->position + begun;
}

void restore_note_start(struct restore *restore)
{
    restore->primaries = restore_list_primaries(restore->cli->model);
    if (restore->earlier != NULL) /* this run may have a file of its own */
        operation_file_note(restore->cli->file, json_incref(restore->earlier));
}

void restore_note_progress(struct restore *restore, struct cli_keys *keys)
{
    if (restore->replace && !restore->counting && keys->only == NULL &&
        restore->position >= restore->next_note && cli_keys_finish(keys))
        restore_note(restore, keys, GROUP);
}

void restore_note_stop(struct restore *restore, struct cli_keys *keys)
{
    cli_keys_finish(keys);
    if (!restore->counting && keys->only == NULL && !keys->has_gaps &&
        restore->position >= restore->begun)
        restore_note(restore, keys, 0);
}

static bool restore_is_done(const struct restore *restore, struct bytes name)
{
    return restore->position < restore->written &&
           slot_set_has(&restore->intact, slot_of_key(name));
}

void restore_count_again(struct restore *restore, unsigned database, struct bytes name)
{
    if (restore_is_done(restore, name))
        restore->skipped++;
    else if (restore->position >= restore->written || !restore->replace)
        cli_keys_look_for(&restore->there, database, name);
}

/* Asks the node that has the key. The caller frees the reply; NULL: there is none. */
static redisReply *restore_ask(struct restore *restore, unsigned database, struct bytes name,
    const struct bytes *argv, size_t argc)
{
    struct cli *cli = restore->cli;
    struct error error;
    int owner = cli->model->slots[slot_of_key(name)].owner;
    struct address address =
        owner != MODEL_NOBODY ? cli->model->nodes[owner]->address : cli->options.seed;
    return cli_route_database(cli, database, argv, argc, cli_request_ms(cli), &address, &error);
}

bool restore_may_write(struct restore *restore, struct cli_keys *keys, unsigned database,
    struct bytes name, const struct buffer *payload)
{
    const struct bytes idle[] = { BYTES("OBJECT"), BYTES("IDLETIME"), name };
    const struct bytes dump[] = { BYTES("DUMP"), name };
    int64_t since = (client_wall_clock() - restore->begun_at) / 1000 + 1;
    keys->replace = restore->replace && restore->position >= restore->written;
    if (keys->only == NULL && restore_is_done(restore, name))
        return false;
    if (restore->position < restore->written || restore->position >= restore->begun)
        return true;
    redisReply *reply = restore_ask(restore, database, name, idle, 3);
    bool untouched =
        reply != NULL && (reply->type == REDIS_REPLY_NIL ||
                             (reply->type == REDIS_REPLY_INTEGER && reply->integer > since));
    freeReplyObject(reply);
    if (untouched)
        return true;
    struct buffer value = { 0 };
    reply = restore_ask(restore, database, name, dump, 2);
    if (reply != NULL && reply->type == REDIS_REPLY_STRING)
        buffer_append(&value, reply->str, reply->len);
    freeReplyObject(reply);
    if (value.len > 0)
        rdb_lower_payload(&value);
    if (!bytes_equal(buffer_bytes(&value), buffer_bytes(payload)))
        cli_key_list_add(&restore->doubtful, name);
    buffer_free(&value);
    return false;
}
