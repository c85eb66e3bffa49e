/* Restores that were interrupted. Without --replace, existing keys are the restore's own, and it is
 * enough to write the others. With --replace, the operation's file records for how many keys that
 * holds: clients may have changed them since. Keys are counted in the order in which they are read,
 * which is always the same. In both cases, a checksum shows whether the files are still the same.
 * The remaining keys are overwritten only if their fingerprints haven't changed.
 *
 * A key that is missing is always written: one that a client has deleted can't be told from one
 * that the cluster has lost. */
#include "common/crc64.h"
#include "common/text.h"
#include "common/words.h"
#include "console/cli/restore.h"
#include "console/model/format.h"
#include "console/operation/interrupted.h"
#include "console/operation/operation_about.h"
#include <errno.h>
#include <stdio.h>

enum { GROUP = 1000 }; /* keys between checkpoints in the file */

static const char restore_missing_rule[] =
    "all missing keys are restored, even if clients have deleted them since";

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
    struct buffer line = {};
    struct format count;
    char summary[200];
    snprintf(summary, sizeof summary, "restore %s from %.120s", format_keys(&count, restore->keys),
        restore->path);
    restore_write_command(restore, restore->room.accepted, &line);
    json_t *about = cli_keys_about(restore->cli, "restore", summary, line.data);
    line.len = 0;
    restore_write_command(restore, false, &line);
    json_object_set_new(about, "identity", json_pack("[s]", line.data));
    buffer_free(&line);
    return about;
}

static bool restore_has_command(const struct operation_entry *entry, const char *line)
{
    const json_t *lines = json_object_get(entry->about, "continue");
    const char *first = json_string_value(json_array_get(lines, 0));
    size_t len = strlen(line);
    return first != NULL && strncmp(first, line, len) == 0 &&
           (first[len] == '\0' || strcmp(first + len, " --accept-loss") == 0);
}

/* Whether the operation is this restore, and not running in another process. */
static bool restore_is_entry(
    const struct restore *restore, const struct operation_entry *entry, const char *line)
{
    const struct operation_file *own = restore->cli->file; /* `slotctl resume` has taken it */
    bool free = own != NULL ? operation_file_number(own) == entry->number : !entry->running;
    return free && restore_has_command(entry, line);
}

int restore_check_other_run(struct restore *restore)
{
    if (!restore->replace || restore->cli->file != NULL)
        return CLI_DONE;
    struct operation_entries entries;
    struct buffer line = {};
    unsigned running = 0;
    bool is_listed = false;
    restore_write_command(restore, false, &line);
    interrupted_read(restore->cli->model, &entries);
    for (size_t i = 0; i < entries.count; i++) {
        if (!restore_has_command(&entries.items[i], line.data))
            continue;
        is_listed = true;
        if (entries.items[i].running)
            running = entries.items[i].number;
    }
    operation_file_free_all(&entries);
    buffer_free(&line);
    if (running != 0)
        return cli_fail(restore->cli, CLI_PROBLEM,
            "nothing was written, because this restore is already running in another slotctl "
            "(operation %u)",
            running);
    if (restore->was_listed && !is_listed)
        return cli_fail(restore->cli, CLI_PROBLEM,
            "nothing was written, because this restore was finished or forgotten while its files "
            "were read");
    restore->was_listed = is_listed;
    return CLI_DONE;
}

int restore_claim(struct restore *restore)
{
    if (!restore->replace)
        return CLI_DONE;
    struct buffer line = {};
    restore_write_command(restore, false, &line);
    int code = cli_claim_take(&restore->claim, restore->cli, "restore", buffer_bytes(&line));
    buffer_free(&line);
    return code;
}

/* Changes when a primary is added, removed, restarted or promoted, even in a failback. */
static uint64_t restore_hash_primaries(const struct model *model)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->slot_count > 0 && !model_node_is_lost(node))
            sum += crc64(
                crc64(crc64(0, node->id.text, NODE_ID_LEN), node->run_id, strlen(node->run_id)),
                node->figures.replid2, strlen(node->figures.replid2));
    }
    return sum;
}

void restore_find_unsure_primary(struct restore *restore)
{
    if (restore->primaries == restore_hash_primaries(restore->cli->model))
        return;
    restore->primaries = 0;
    error_set(&restore->unsure,
        "the primaries have changed or restarted, or another restore has run, since this one "
        "began. Keys that were already restored may have their old values again");
}

/* Whether the operation is a restore that has saved its progress. */
static bool restore_has_progress(const struct operation_entry *entry)
{
    return json_object_get(json_object_get(entry->state, "note"), "primaries") != NULL;
}

static void restore_warn_of_other_restore(
    const struct restore *restore, const struct operation_entry *entry)
{
    if (!restore->replace || !restore_has_progress(entry))
        return;
    if (entry->running)
        cli_announce(restore->cli,
            "warning: another restore is running or suspended (operation %u). If the two have keys "
            "in common, they will overwrite each other without further warning",
            entry->number);
    else
        cli_announce(restore->cli,
            "warning: this command doesn't continue the interrupted restore (operation %u), "
            "because the path or options differ",
            entry->number);
}

/* This restore may undo what other, interrupted ones have written. */
static void restore_mark_others(const struct restore *restore)
{
    struct operation_entries entries;
    interrupted_read(restore->cli->model, &entries);
    for (size_t i = 0; i < entries.count; i++) {
        const struct operation_entry *entry = &entries.items[i];
        struct operation_file *file;
        struct error error;
        if (!restore_has_progress(entry) ||
            operation_file_take(entry->number, &file, &error) != OPERATION_FILE_OPEN)
            continue;
        json_t *note = json_deep_copy(operation_file_get_note(file));
        json_object_set_new(note, "primaries", json_integer(0));
        operation_file_note(file, note);
        operation_file_close(
            file, OPERATION_FAILED, "another restore has run since it was interrupted");
    }
    operation_file_free_all(&entries);
}

/* A damaged file may be that of an interrupted run of this restore. Returns an exit code. */
static int restore_check_damaged(struct restore *restore)
{
    struct error told = { "" };
    if (!restore->cli->options.dry_run)
        operation_file_set_damaged_aside(&told);
    if (told.text[0] == '\0')
        return CLI_DONE;
    return cli_fail(restore->cli, CLI_PROBLEM,
        "nothing was written: %s\n"
        "if it was an interrupted run of this restore, repeating the command starts over, and "
        "overwrites what clients have written since; --missing instead of --replace keeps that",
        told.text);
}

/* A cluster is recognized by the IDs of its nodes, and all of these may have left it since. */
static void restore_warn_of_other_nodes(struct restore *restore, const char *line)
{
    struct operation_entries entries;
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count; i++)
        if (restore_is_entry(restore, &entries.items[i], line) &&
            !operation_about_is_of(entries.items[i].about, restore->cli->model))
            cli_announce(restore->cli,
                "warning: the same restore was interrupted on other nodes (operation %u). If they "
                "belonged to this cluster, it now starts over, and overwrites what clients have "
                "written since; to keep that, use --missing instead of --replace",
                entries.items[i].number);
    operation_file_free_all(&entries);
}

int restore_continue(struct restore *restore)
{
    struct cli *cli = restore->cli;
    struct operation_entries entries;
    struct buffer line = {};
    int code = CLI_DONE;
    restore_write_command(restore, false, &line);
    restore->primaries = restore_hash_primaries(cli->model);
    interrupted_read(cli->model, &entries);
    for (size_t i = 0; i < entries.count; i++) {
        const json_t *note = json_object_get(entries.items[i].state, "note");
        if (!restore_is_entry(restore, &entries.items[i], line.data)) {
            restore_warn_of_other_restore(restore, &entries.items[i]);
            continue;
        }
        json_decref(restore->note);
        restore->note = json_deep_copy(note);
        if ((uint64_t)json_integer_value(json_object_get(note, "files")) != restore->checksum) {
            if (note != NULL && (cli->file != NULL || restore->replace))
                code = cli_fail(cli, CLI_PROBLEM,
                    "the files have changed since the restore was interrupted, so it can't be "
                    "continued. To start over, run \"slotctl resume %u --forget\" first",
                    entries.items[i].number);
        } else if (!restore->replace) {
            cli_print(cli, "continuing an interrupted restore: %s\n", restore_missing_rule);
            restore->missing = true;
        } else {
            restore->written = json_integer_value(json_object_get(note, "written"));
            restore->begun = json_integer_value(json_object_get(note, "begun"));
            restore->left_out = json_is_true(json_object_get(note, "left_out"));
            restore->is_continued = true;
            cli_print(cli,
                "continuing an interrupted restore: %s. Keys that were already restored, or may "
                "have changed since it began, aren't overwritten; to start over, run \"slotctl "
                "resume %u --forget\" first\n",
                restore_missing_rule, entries.items[i].number);
            if (restore->begun > 0)
                restore->primaries =
                    (uint64_t)json_integer_value(json_object_get(note, "primaries"));
            restore_find_unsure_primary(restore);
            if (restore->unsure.text[0] != '\0')
                cli_print(restore->cli, "warning: %s. To overwrite them, start the restore over\n",
                    restore->unsure.text);
        }
    }
    if (restore->replace && restore->note == NULL)
        restore_warn_of_other_nodes(restore, line.data);
    if (restore->replace && restore->note == NULL)
        code = restore_check_damaged(restore);
    if (restore->replace && entries.error.text[0] != '\0')
        code = cli_fail(cli, CLI_PROBLEM,
            "nothing was written, because slotctl can't tell whether this restore was interrupted "
            "earlier: %s",
            entries.error.text);
    operation_file_free_all(&entries);
    buffer_free(&line);
    return code;
}

int restore_check_note(struct restore *restore)
{
    struct cli *cli = restore->cli;
    if (cli->file == NULL && restore->is_continued)
        return cli_fail(cli, CLI_PROBLEM,
            "nothing was written, because the progress of this restore can't be saved\n"
            "make slotctl's state directory writable, and run the same command again");
    const json_t *note = cli->file != NULL ? operation_file_get_note(cli->file) : restore->note;
    if (note == restore->note || json_equal(note, restore->note))
        return CLI_DONE;
    if (note != NULL)
        return cli_fail(cli, CLI_PROBLEM,
            "nothing was written, because another slotctl has worked on this restore since the "
            "plan was made\n"
            "to continue, run the same command again");
    operation_file_undone(cli->file);
    return cli_fail(cli, CLI_PROBLEM,
        "nothing was written, because this restore was finished or forgotten since the plan was "
        "made");
}

/* Keys beyond the saved progress would be overwritten a second time, so none are written. */
static void restore_note(
    struct restore *restore, struct cli_keys *keys, int64_t written, int64_t begun)
{
    bool left_out = restore->left_out || keys->skipped > 0 || keys->refused.count > 0 ||
                    restore->too_large.count > 0 || restore->refusal.text[0] != '\0';
    json_t *note = json_pack("{s:I,s:I,s:I,s:I,s:b}", "primaries", (json_int_t)restore->primaries,
        "files", (json_int_t)restore->checksum, "written", (json_int_t)written, "begun",
        (json_int_t)begun, "left_out", left_out);
    if (!operation_file_note(restore->cli->file, note) && restore->replace &&
        keys->failure[0] == '\0')
        text_print(keys->failure, sizeof keys->failure,
            "can't save the progress of the restore in slotctl's state directory: %s",
            strerror(errno));
}

void restore_note_start(struct restore *restore, struct cli_keys *keys)
{
    struct operation_file *file = restore->cli->file;
    if (file == NULL)
        return;
    if (restore->replace)
        restore_mark_others(restore);
    /* The first run may have ended before it had replaced all libraries. */
    if (restore->is_continued && restore->begun == 0)
        restore->left_out |=
            !cli_functions_check_versions(restore->cli, &restore->functions, &(struct error){ "" });
    if (restore->is_continued)
        operation_file_read_attachment(file, &restore->original, restore->current.len);
    restore_note(restore, keys, restore->written, restore->begun);
    if (restore->replace && !restore->is_continued &&
        !operation_file_attach(file, buffer_bytes(&restore->current)))
        cli_announce(restore->cli,
            "warning: can't save checksums of the existing keys in slotctl's state directory: %s. "
            "If this restore is interrupted, continuing it won't overwrite any more keys",
            strerror(errno));
}

void restore_note_progress(struct restore *restore, struct cli_keys *keys)
{
    int64_t at = restore->position;
    if (keys->only != NULL || (at % GROUP != 0 && at != restore->begun))
        return;
    if (restore->replace && at >= restore->begun && cli_keys_finish(keys))
        restore_note(restore, keys, at, at + GROUP);
}

/* After Ctrl-C, no keys are in flight, so none will be in doubt. */
void restore_note_end(struct restore *restore, struct cli_keys *keys)
{
    int64_t at = restore->position;
    cli_keys_finish(keys);
    if (restore->replace && keys->only == NULL && at >= restore->begun && at > 0 && !keys->has_gaps)
        restore_note(restore, keys, at, at);
}

void restore_decide_on_key(
    const struct restore *restore, struct bytes payload, int64_t expiry, struct cli_keys *keys)
{
    uint64_t original = restore_fingerprints_get(&restore->original, restore->position),
             current = restore_fingerprints_get(&restore->current, restore->position);
    keys->replace = restore->replace && !restore->is_continued && keys->only == NULL;
    keys->skip_reason = NULL;
    if (!restore->is_continued || keys->only != NULL || restore->position < restore->written ||
        current == restore_fingerprints_compute(payload, expiry))
        return;
    bool was_read = current != FINGERPRINT_UNKNOWN && current != FINGERPRINT_NO_KEY;
    if (was_read && current == original)
        keys->replace = true;
    else if (current == FINGERPRINT_UNKNOWN || original == FINGERPRINT_UNKNOWN)
        keys->skip_reason = "slotctl can't tell whether it has changed";
    else
        keys->skip_reason = "it has changed, or was restored just before the interruption";
}
