/* restore: writes the keys of RDB files to the nodes that own their slots.
 *
 * All files are read first, see restore_check.c. Then a few are read in parallel, so that all
 * primaries have work. */
#include "console/cli/restore.h"
#include "console/cli/cli_functions.h"
#include "console/cli/cli_replicas.h"

#include "common/memory.h"
#include "common/text.h"
#include "common/words.h"
#include "console/cli/cli_plan.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/operation/operation_file.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    RESTORE_MATCH,
    RESTORE_REPLACE,
    RESTORE_MISSING,
    RESTORE_PARTIAL,
    RESTORE_DATABASE,
    RESTORE_ACCEPT_LOSS
};

enum {
    OPEN_MAX_FILES = 32, /* that are read in parallel */
    LOOK_BYTES = 256 * 1024,
};

/* --- what will be done --- */

static void restore_print_count(
    const struct restore *restore, int64_t count, const char *name, const char *text)
{
    struct format number;
    cli_set(restore->cli, name, json_integer(count));
    if (count > 0)
        cli_print(restore->cli, "  %s %s\n", format_count(&number, count), text);
}

/* Without a manifest, it isn't known which slots the files cover. */
static void restore_print_missing_slots(const struct restore *restore)
{
    struct slot_set missing = {};
    bool known = false;
    slot_set_add_range(&missing, 0, SLOT_COUNT - 1);
    for (size_t i = 0; i < restore->source.count; i++) {
        const struct restore_file *file = &restore->source.files[i];
        known |= file->has_slots;
        slot_set_subtract(&missing, &file->slots);
    }
    cli_set(restore->cli, "missing_slots",
        known ? json_integer(slot_set_count(&missing)) : json_null());
    if (known && !slot_set_is_empty(&missing))
        cli_print(
            restore->cli, "  the backup is incomplete: it lacks %s\n", format_slots(&missing).text);
}

/* Lets the user notice the wrong backup before it overwrites anything. */
static void restore_print_age(const struct restore *restore)
{
    int64_t oldest = 0;
    struct format when;
    for (size_t i = 0; i < restore->source.count; i++) {
        int64_t saved_at = restore->source.files[i].saved_at;
        if (saved_at > 0 && (oldest == 0 || saved_at < oldest))
            oldest = saved_at;
    }
    cli_set(restore->cli, "saved_at", oldest > 0 ? json_integer(oldest) : json_null());
    if (oldest > 0)
        cli_print(restore->cli, "  the %s was saved at %s\n",
            restore->source.count == 1 ? "file" : "oldest file", format_utc(&when, oldest));
}

static void restore_print_plan(const struct restore *restore)
{
    struct cli *cli = restore->cli;
    struct format keys;
    bool stay = !restore->replace;
    cli_progress_end(cli);
    cli_print(cli, "restore %s key%s from %zu file%s\n", format_count(&keys, restore->keys),
        restore->keys == 1 ? "" : "s", restore->source.count,
        restore->source.count == 1 ? "" : "s");
    cli_set(cli, "files", json_integer((json_int_t)restore->source.count));
    cli_set(cli, "keys", json_integer(restore->keys));
    restore_print_count(restore, restore->expired, "expired", "have expired and will be skipped");
    restore_print_count(restore, cli_databases_sum(&restore->databases, false), "other_databases",
        "are in other databases");
    restore_print_count(restore, restore->strays, "strays",
        "were on nodes that didn't own their slots, and will be skipped");
    restore_print_count(restore, restore->there.existing.count, "existing",
        stay ? "of them already exist in the cluster"
        : restore->is_continued
            ? "of them already exist; only those known to be unchanged will be overwritten"
            : "of them already exist and will be overwritten");
    if (restore->replace && !restore->is_continued && restore->functions.count > 0)
        cli_print(cli,
            "  %zu function librar%s will be restored, replacing any with the same name\n",
            restore->functions.count, restore->functions.count == 1 ? "y" : "ies");
    restore_print_age(restore);
    restore_print_missing_slots(restore);
    if (restore->modules[0] != '\0')
        cli_print(
            cli, "  module data that belongs to no key will be skipped: %s\n", restore->modules);
    cli_set(cli, "damage",
        restore->damage.len > 0 ? json_stringn(restore->damage.data, restore->damage.len)
                                : json_null());
    cli_print_buffer(cli, &restore->damage);
}

/* Nothing is written if this fails. */
static int restore_look_for_obstacles(struct restore *restore)
{
    struct cli *cli = restore->cli;
    const struct cli_key_list *existing = &restore->there.existing;
    struct format count;
    if (restore->damage.len > 0 && !restore->partial) {
        return cli_fail(cli, CLI_PROBLEM,
            "nothing was written, because files are damaged or incomplete, or have unsupported "
            "values:\n%.*s--partial restores "
            "what can be read, but values in a damaged file may be wrong%s%s",
            BYTES_SHOWN(buffer_bytes(&restore->damage), restore->has_aof ? 400 : 700),
            restore->has_aof ? "\n" : "", restore->has_aof ? restore_source_aof_advice : "");
    }
    if (restore->duplicates > 0)
        return restore_fail_duplicates(restore);
    int code = cli_databases_check(&restore->databases, cli);
    if (code == CLI_DONE && existing->count > 0 && !restore->replace && !restore->missing) {
        return cli_fail(cli, CLI_PROBLEM,
            "nothing was written, because %s of the keys already exist in the cluster: %s\n"
            "--replace overwrites them; --missing keeps them and restores the others",
            format_count(&count, existing->count), existing->names);
    }
    if (code != CLI_DONE)
        return code;
    if (restore->keys == 0) /* a wrong clock may make all of them look expired */
        return restore->expired > 0 ? cli_room_check_clocks(&restore->room) : CLI_DONE;
    cli_replicas_announce(cli);
    return cli_room_announce(&restore->room, 1 - (double)existing->count / (double)restore->keys);
}

/* --- writing --- */

/* Damage that restore_check has reported ends only that file. Returns false. */
static bool restore_fail_to_read(
    const struct restore_file *file, int64_t read, const struct error *error, struct cli_keys *keys)
{
    if ((!file->is_damaged || read < file->readable) && keys->failure[0] == '\0')
        text_print(keys->failure, sizeof keys->failure,
            "a file has changed or become unreadable since it was checked, so the restore is "
            "incomplete: %s",
            error->text);
    return false;
}

/* Restores the next key of the file, after `read` others. With a reader, it only takes the key's
 * fingerprint. False: there is no next key. */
static bool restore_visit_next(struct restore *restore, const struct restore_file *file,
    struct cli_rdb *input, int64_t read, struct cli_keys *keys, struct fingerprint_reader *reader)
{
    struct rdb_record record;
    struct buffer payload = {};
    struct error error;
    int64_t *counter;
    uint64_t len;
    if (reader == NULL)
        restore_note_progress(restore, keys);
    if (keys->failure[0] != '\0') /* the next key would be beyond the saved progress */
        return false;
    do {
        if (!cli_rdb_next(input, &record, &error))
            return restore_fail_to_read(file, read, &error, keys);
        if (record.kind == RDB_RECORD_END)
            return false;
    } while (record.kind != RDB_RECORD_KEY);
    restore->now = client_wall_clock(); /* with REPLACE, an expired copy would delete the key */
    bool is_wanted = restore_wants(restore, file, input, &record.key, &counter);
    if (is_wanted && reader != NULL && restore->position >= restore->written)
        restore_fingerprints_add(
            reader, restore->position, restore_database(restore, input), record.key.name);
    if (!is_wanted || reader != NULL)
        return rdb_skip_value(&input->reader, &record.key, &error) || cli_rdb_fail(input, &error) ||
               restore_fail_to_read(file, read, &error, keys);
    bool ok = rdb_skip_to_payload(
        &input->reader, &record.key, &payload, (size_t)restore->largest, &len, &error);
    unsigned database = restore_database(restore, input);
    if (ok && len <= restore->largest) {
        restore_decide_on_key(restore, buffer_bytes(&payload), record.key.expiry, keys);
        cli_keys_write(keys, database, record.key.name, &payload,
            &(struct cli_key_times){
                .expiry = record.key.expiry == RDB_NO_EXPIRY ? 0 : record.key.expiry,
                .idle = record.key.idle,
                .freq = record.key.freq });
    }
    buffer_free(&payload);
    return ok || cli_rdb_fail(input, &error) || restore_fail_to_read(file, read, &error, keys);
}

/* Open files, which are read in turn. */
struct restore_inputs {
    struct cli_rdb open[OPEN_MAX_FILES];
    const struct restore_file *files[OPEN_MAX_FILES]; /* NULL: free */
    int64_t read[OPEN_MAX_FILES];                     /* keys */
    size_t next;                                      /* the file that is opened next */
};

static bool restore_open_next(
    struct restore *restore, struct restore_inputs *inputs, size_t place, struct cli_keys *keys)
{
    struct error error;
    while (inputs->files[place] == NULL && inputs->next < restore->source.count) {
        const struct restore_file *file = &restore->source.files[inputs->next++];
        struct cli_rdb *input = &inputs->open[place];
        if (cli_rdb_open(input, file->path, false, &error) &&
            (input->modified_ns == file->modified_ns ||
                error_set(&error, "%s was modified", input->name))) {
            inputs->files[place] = file;
            inputs->read[place] = 0;
        } else {
            cli_rdb_close(input);
            restore_fail_to_read(file, 0, &error, keys);
        }
    }
    return inputs->files[place] != NULL;
}

static void restore_visit_keys(
    struct restore *restore, struct cli_keys *keys, struct fingerprint_reader *reader)
{
    struct restore_inputs *inputs = memory_alloc_zeroed(1, sizeof *inputs);
    uint64_t done = 0, looked = 0;
    bool more = true;
    restore->position = 0;
    while (more && keys->failure[0] == '\0') {
        more = false;
        for (size_t i = 0; i < OPEN_MAX_FILES && keys->failure[0] == '\0'; i++) {
            if (!restore_open_next(restore, inputs, i, keys))
                continue;
            struct cli_rdb *input = &inputs->open[i];
            uint64_t before = cli_rdb_position(input);
            more = true;
            bool got = restore_visit_next(
                restore, inputs->files[i], input, inputs->read[i]++, keys, reader);
            restore->position += got;
            done += cli_rdb_position(input) - before;
            if (!got) {
                cli_rdb_close(input);
                inputs->files[i] = NULL;
            }
        }
        if (done - looked > LOOK_BYTES) {
            looked = done;
            restore_show_progress(restore, reader != NULL ? "checked" : "restored", (int64_t)done);
            cli_keys_look(keys);
        }
    }
    for (size_t i = 0; i < OPEN_MAX_FILES; i++)
        if (inputs->files[i] != NULL)
            cli_rdb_close(&inputs->open[i]);
    free(inputs);
    cli_progress_end(restore->cli);
    restore->progress = (struct cli_progress){};
}

/* Runs before the operation is recorded, so an interruption leaves nothing to resume. Returns
 * false and sets there.failure if it is interrupted or the cluster doesn't answer. */
static bool restore_take_fingerprints(struct restore *restore)
{
    struct cli_keys *keys = &restore->there;
    if (!restore->is_continued && (!restore->replace || keys->existing.count == 0))
        return true;
    struct fingerprint_reader *reader = restore_fingerprints_begin(keys, &restore->current);
    fflush(stdout); /* the plan */
    keys->interrupt = &restore->interrupt;
    cli_interrupt_catch(keys->interrupt, restore->cli);
    restore_visit_keys(restore, keys, reader);
    restore_fingerprints_end(reader);
    cli_keys_look(keys);
    cli_interrupt_release(keys->interrupt);
    return keys->failure[0] == '\0';
}

/* --- the result --- */

static const char restore_starts_over[] =
    "the progress of this restore is not saved. Repeating the command starts over, and overwrites "
    "what clients have written since; to keep that, use --missing instead of --replace";

static bool restore_is_unrecorded(const struct restore *restore)
{
    return restore->replace && restore->cli->file == NULL;
}

/* For a restore that has run to its end. Returns the exit code. */
static int restore_report_problems(struct restore *restore, const struct cli_keys *keys)
{
    struct cli *cli = restore->cli;
    struct format count, bytes;
    int code = cli_replicas_report(cli);
    if (restore->refusal.text[0] != '\0')
        code = cli_add_problem(cli, "%s", restore->refusal.text);
    if (restore->has_other_versions) {
        if (code == CLI_DONE)
            operation_file_undone(cli->file); /* a rerun would choose the same version */
        code = cli_add_problem(
            cli, "some versions of function libraries were not restored (see above)");
    }
    if (restore->left_out)
        code = cli_add_problem(cli,
            "the keys or functions that were refused or skipped may still have their old values\n"
            "to overwrite all keys again, repeat the restore with --replace");
    if (restore->too_large.count > 0)
        code = cli_add_problem(cli,
            "%s key%s skipped: %s\n"
            "their values are larger than the %s that the nodes accept; raise proto-max-bulk-len "
            "and client-query-buffer-limit, then restore with %s",
            format_count(&count, restore->too_large.count),
            restore->too_large.count == 1 ? "" : "s", restore->too_large.names,
            format_bytes(&bytes, (int64_t)restore->largest),
            restore->replace ? "--replace --match PATTERN. Escape *, ?, [ and \\ in a name; a "
                               "pattern applies to all databases"
                             : "--missing");
    if (keys->refused.count > 0)
        code = cli_keys_fail_refused(cli, keys);
    if (keys->skipped > 0)
        code = cli_add_problem(cli,
            "%s skipped (see above), because clients may have changed them since the restore "
            "began. They may still contain old data\n"
            "to overwrite all keys again, including those that clients have changed, repeat the "
            "restore with --replace",
            format_keys(&count, keys->skipped));
    if (restore->unsure.text[0] != '\0')
        code = cli_add_problem(cli,
            "%s\nto overwrite all keys again, including those that clients have changed since, "
            "repeat the restore with --replace",
            restore->unsure.text);
    if (restore->strays == 0)
        return code;
    if (code == CLI_DONE)
        operation_file_undone(cli->file); /* a rerun would skip them again */
    return cli_add_problem(cli,
        "%s skipped in slots that their nodes didn't own. Such keys may be outdated, or may be the "
        "only copy\n"
        "to add them, restore the RDB files one by one with --missing; this may bring back deleted "
        "keys",
        format_keys(&count, restore->strays));
}

static int restore_report(struct restore *restore, const struct cli_keys *keys)
{
    struct cli *cli = restore->cli;
    struct format count, bytes;
    struct error evictions;
    cli_set(cli, "restored", json_integer(keys->written));
    cli_set(cli, "refused", json_integer(keys->refused.count));
    cli_set(cli, "too_large", json_integer(restore->too_large.count));
    cli_print(cli, "%s%s key%s restored (%s)", keys->failure[0] != '\0' ? "at least " : "",
        format_count(&count, keys->written), keys->written == 1 ? "" : "s",
        format_bytes(&bytes, keys->bytes));
    if (keys->existing.count > 0)
        cli_print(cli, "; %s already existed and were skipped, even if their values differ%s",
            format_count(&count, keys->existing.count),
            restore->replace ? "" : ": --replace overwrites them");
    cli_print(cli, "\n");
    cli_set(cli, "doubtful", json_integer(keys->skipped));
    bool kept = cli_room_report(&restore->room, &evictions);
    if (restore->left_out)
        cli_announce(cli, "warning: some keys or functions were not restored. They are listed "
                          "above, or were listed before the restore was interrupted");
    if (keys->failure[0] != '\0')
        return cli_fail(cli, CLI_PROBLEM, "%s\n%s", keys->failure,
            restore_is_unrecorded(restore) ? restore_starts_over
                                           : "to continue, run the same command again");
    if (restore->replace) /* a rerun should replace all keys again */
        operation_file_undone(cli->file);
    int code = restore_report_problems(restore, keys);
    return kept ? code : cli_add_problem(cli, "%s", evictions.text);
}

/* Functions come first: an application may call them as soon as it finds its keys. */
static void restore_write_data(void *context, struct cli_keys *keys)
{
    struct restore *restore = context;
    bool replaces = restore->replace && !restore->is_continued;
    if (keys->failure[0] != '\0' ||
        !cli_functions_load(restore->cli, &restore->functions, replaces, keys, &restore->refusal))
        return;
    restore_visit_keys(restore, keys, NULL);
    restore_note_end(restore, keys);
}

static int restore_write(void *context)
{
    struct restore *restore = context;
    struct cli_keys keys;
    int code = restore_check_note(restore);
    if (code != CLI_DONE)
        return code;
    if (restore_is_unrecorded(restore))
        cli_announce(restore->cli, "warning: %s", restore_starts_over);
    cli_keys_init(&keys, restore->cli, restore->replace);
    keys.room = &restore->room;
    restore_note_start(restore, &keys);
    cli_room_begin(keys.room);
    cli_keys_write_all(&keys, restore_write_data, restore);
    if (restore->begun > 0)
        restore_find_unsure_primary(restore);
    if (restore->replace && keys.may_have_old_values)
        error_set(&restore->unsure, "%s", cli_keys_old_values);
    return restore_report(restore, &keys);
}

static int restore_do(struct restore *restore)
{
    struct cli *cli = restore->cli;
    int code = restore_check_other_run(restore);
    if (code != CLI_DONE || (code = restore_claim(restore)) != CLI_DONE)
        return code;
    restore->now = client_wall_clock();
    restore->largest = cli_keys_find_largest(restore->cli);
    cli_interrupt_catch(&restore->interrupt, cli);
    bool ok = restore_check(restore);
    cli_interrupt_release(&restore->interrupt);
    if (!ok)
        return cli_fail(cli, CLI_PROBLEM, "%s\nnothing was written", restore->there.failure);
    code = restore_continue(restore);
    if (code == CLI_DONE && (code = restore_check_other_run(restore)) != CLI_DONE)
        return code;
    restore_print_plan(restore);
    if (code == CLI_DONE)
        code = restore_look_for_obstacles(restore);
    if (code == CLI_DONE)
        code = cli_claim_renew(&restore->claim);
    if (code != CLI_DONE || cli->options.dry_run)
        return code;
    if (!cli_plan_confirm_loss(cli,
            restore->replace ? "Existing keys and function libraries will be overwritten." : "",
            "Restore them?"))
        return CLI_NOT_CONFIRMED;
    if ((code = cli_claim_check(&restore->claim)) != CLI_DONE)
        return code;
    if (!restore_take_fingerprints(restore))
        return cli_fail(cli, CLI_PROBLEM, "%s\nnothing was written", restore->there.failure);
    return cli_plan_run_whole(cli, restore_about(restore), restore_write, restore);
}

static int restore_check_options(struct cli *cli, const struct cli_arguments *arguments)
{
    struct cli_databases databases;
    if (arguments->values[RESTORE_REPLACE] != NULL && arguments->values[RESTORE_MISSING] != NULL)
        return cli_fail(cli, CLI_USAGE, "--replace and --missing can't be used together");
    return cli_databases_init(&databases, cli, arguments->values[RESTORE_DATABASE]) ? CLI_DONE
                                                                                    : CLI_USAGE;
}

/* The keys would be written to whichever server has the address of their primary. */
static bool restore_check_owners(const struct model *model, struct error *error)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->slot_count > 0 && node->contact == MODEL_OTHER_NODE)
            return error_set(error,
                "%s %s, so its keys can't be written; slotctl check shows the cause",
                finding_node_name(model, i).text, finding_node_state(node).text);
    }
    return true;
}

static int restore_run(struct cli *cli, const struct cli_arguments *arguments)
{
    char *path = realpath(arguments->words[0], NULL); /* identifies an interrupted restore */
    if (path == NULL && errno != ENOENT && errno != ENAMETOOLONG)
        return cli_fail(cli, CLI_PROBLEM, "%s: %s", arguments->words[0], strerror(errno));
    struct restore *restore = memory_alloc_zeroed(1, sizeof *restore);
    const char *match = arguments->values[RESTORE_MATCH];
    struct error error;
    int code = CLI_DONE;
    restore->cli = restore->room.cli = cli;
    restore->room.accepted = arguments->values[RESTORE_ACCEPT_LOSS] != NULL;
    restore->path = path != NULL ? path : arguments->words[0];
    restore->match = match != NULL ? bytes_of(match) : (struct bytes){};
    restore->replace = arguments->values[RESTORE_REPLACE] != NULL;
    restore->missing = arguments->values[RESTORE_MISSING] != NULL;
    restore->partial = arguments->values[RESTORE_PARTIAL] != NULL;
    if (!cli_databases_init(&restore->databases, cli, arguments->values[RESTORE_DATABASE]))
        code = CLI_USAGE;
    else if (!restore_source_find(&restore->source, restore->path, &error))
        code = cli_fail(cli, CLI_USAGE, "%s", error.text);
    else if (cli_model(cli) == NULL)
        code = CLI_NO_CONNECTION;
    else if (!guard_check_one_cluster(cli->model, &error) ||
             !restore_check_owners(cli->model, &error))
        code = cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    else
        code = restore_do(restore);
    cli_claim_release(&restore->claim);
    cli_functions_free(&restore->functions);
    json_decref(restore->note);
    buffer_free(&restore->damage);
    buffer_free(&restore->original);
    buffer_free(&restore->current);
    restore_source_free(&restore->source);
    cli_databases_free(&restore->databases);
    cli_room_free(&restore->room);
    free(path);
    free(restore);
    return code;
}

static const struct cli_field restore_fields[] = {
    { "files", "number of files" },
    { "keys", "number of keys to restore" },
    { "expired", "keys skipped because they have expired" },
    { "other_databases",
        "keys in databases that the cluster doesn't have, or that --from-database excludes" },
    { "strays", "keys skipped because they were on nodes that didn't own their slots" },
    { "existing", "keys that already exist in the cluster" },
    { "saved_at", "when the oldest file was saved, in seconds since 1970, or null" },
    { "missing_slots", "number of slots that the backup lacks, or null if it has no manifest" },
    { "damage", "a description of the unreadable parts of the files, or null" },
    { "functions", "function libraries" },
    { "restored", "keys that were written" },
    { "doubtful", "keys that an interrupted restore may not have replaced, and that clients may "
                  "have changed since" },
    { "refused", "keys that the cluster rejected" },
    { "too_large", "keys whose values are larger than the nodes accept" },
    CLI_KEYS_REFUSED_FIELD,
    CLI_ROOM_FIELD,
    {},
};

const struct cli_command restore_command = {
    .name = "restore",
    .usage = "DIR|FILE [--match PATTERN] [--replace|--missing] [--partial] [--from-database N] "
             "[--accept-loss]",
    .summary = "restore keys from a backup, or from any RDB files",
    .description =
        "DIR is a directory written by slotctl backup or redis-cli --cluster backup, or any "
        "directory with RDB files (*.rdb); FILE is a single RDB file. The cluster may differ from "
        "the original in size and server software. All files are read before anything is written. "
        "Files that have keys in common, like those of a primary and its replica, are refused. "
        "Functions are restored too, unless --match is given.\n"
        "If any keys of the backup already exist in the cluster, nothing is written unless "
        "--replace or --missing is given. To continue after an interruption, run the same command "
        "again. If slotctl resume lists the restore, this doesn't overwrite keys that clients have "
        "changed in between; otherwise the restore starts over. Expired keys are skipped. Values "
        "larger than the nodes' proto-max-bulk-len (512 MB) can't be restored, and are listed at "
        "the end.\n"
        "Keys are restored to their original databases. A cluster has only database 0, unless its "
        "nodes have set cluster-databases. If there are keys in databases that it doesn't have, "
        "nothing is written without --from-database.\n" CLI_ROOM_HELP,
    .options = { [RESTORE_MATCH] = { "--match", "PATTERN",
                     "only keys that match the pattern, as in KEYS" },
        [RESTORE_REPLACE] = { "--replace", NULL, "overwrite existing keys and function libraries" },
        [RESTORE_MISSING] = { "--missing", NULL, "restore only keys that don't exist" },
        [RESTORE_PARTIAL] = { "--partial", NULL, "restore the readable parts of damaged files" },
        [RESTORE_DATABASE] = CLI_DATABASES_OPTION,
        [RESTORE_ACCEPT_LOSS] = CLI_ROOM_OPTION },
    .examples = { { "slotctl -p 7001 restore /backup/2026-12-21",
                      "Restores a backup into an empty cluster." },
        { "slotctl -p 7001 restore /backup/2026-12-21 --match 'user:1000' --replace",
            "Restores a single key." } },
    .words_min = 1,
    .words_max = 1,
    .completion = "@files",
    .fields = restore_fields,
    .check = restore_check_options,
    .run = restore_run,
};
