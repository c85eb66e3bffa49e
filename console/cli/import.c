/* import: copies the keys of another server or cluster into this one.
 *
 * SCAN names the keys. They are read in groups (DUMP, PEXPIRETIME) and written to the nodes that
 * own their slots (RESTORE). The source has an event loop of its own, because its login may differ:
 * the two loops alternate. If slots move within the source, or a replica takes over there,
 * redirects are followed, and in the end the whole source is scanned again. */
#include "console/cli/import.h"

#include "common/crc64.h"
#include "common/memory.h"
#include "common/rdb_skip.h"
#include "common/words.h"
#include "console/cli/cli_claim.h"
#include "console/cli/cli_functions.h"
#include "console/cli/cli_plan.h"
#include "console/cli/cli_replicas.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/client/secret_words.h"
#include "console/client/shell_words.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/poll.h"
#include "console/operation/operation_about.h"
#include "console/operation/operation_file.h"
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { IMPORT_MATCH, IMPORT_REPLACE, IMPORT_DATABASE, IMPORT_FOLLOW, IMPORT_ACCEPT_LOSS };

enum {
    /* Limits the values requested at once: the replies count toward the source's maxmemory. */
    PART_BYTES = 1024 * 1024,
    ATTEMPTS = 5,
    PAUSE_MS = 1000, /* between attempts */
};

/* --- one group of keys --- */

static void import_write_value(struct import *import, const struct import_key *key)
{
    struct buffer payload = {};
    if (key->value->len > import->largest) {
        cli_keys_refuse_large(import->written, import->from.target, key->name, import->largest);
        return;
    }
    buffer_append(&payload, key->value->str, key->value->len);
    rdb_lower_payload(&payload); /* older servers accept it, too */
    cli_keys_write(import->written, import->from.target, key->name, &payload,
        &(struct cli_key_times){ .expiry = key->expiry, .idle = -1, .freq = -1 });
}

/* Returns the bytes of the values. */
static size_t import_copy_part(struct import *import, struct import_key *keys, size_t count)
{
    size_t bytes = 0;
    import_read_values(import, keys, count);
    for (size_t i = 0; i < count; i++) {
        keys[i].gone = keys[i].value == NULL;
        import->strays += keys[i].gone && keys[i].elsewhere && !import->changed;
        if (keys[i].elsewhere && import->follower != NULL)
            import_follow_note_redirect(import->follower, keys[i].name, keys[i].gone);
        if (!keys[i].gone) {
            if (import->failure[0] == '\0')
                import_write_value(import, &keys[i]);
            bytes += keys[i].value->len;
            freeReplyObject(keys[i].value);
        }
    }
    if (!cli_keys_finish(import->written)) /* while we read from the source, nothing is sent */
        import_keep_failure(import, import->written->failure);
    return bytes;
}

/* How many of the keys fit into PART_BYTES; at least one. */
static size_t import_count_part(
    const struct import *import, const struct import_key *keys, size_t count)
{
    int64_t left = PART_BYTES;
    for (size_t i = 0; i < count; i++) {
        int64_t bytes = keys[i].bytes >= 0  ? keys[i].bytes
                        : import->may_evict ? PART_BYTES
                                            : import->key_bytes;
        if (bytes > left)
            return i > 0 ? i : 1;
        left -= bytes;
    }
    return count;
}

void import_copy_group(struct import *import, size_t count)
{
    for (size_t i = 0; i < count; i++)
        import->keys[i] =
            (struct import_key){ .import = import, .name = import->keys[i].name, .bytes = -1 };
    import_read_sizes(import, count);
    for (size_t at = 0, part; at < count && import->failure[0] == '\0' && !import->outdated;
        at += part) {
        part = import_count_part(import, &import->keys[at], count - at);
        int64_t average = (int64_t)(import_copy_part(import, &import->keys[at], part) / part);
        import->key_bytes = average > import->key_bytes / 2 ? average : import->key_bytes / 2;
    }
}

/* --- all keys --- */

/* Copies a group of the keys that SCAN has named, from `first` on. Returns how many of the names it
 * has seen. */
static size_t import_copy_names(struct import *import, const redisReply *names, size_t first)
{
    size_t count = 0, seen = 0;
    while (count < IMPORT_GROUP_MAX && first + seen < names->elements) {
        struct bytes *name = &import->keys[count].name;
        count += reply_text(names->element[first + seen++], name) &&
                 cli_keys_wants(import->written, *name);
    }
    import_copy_group(import, count);
    return seen;
}

static void import_print_progress(struct import *import)
{
    cli_progress_show(&import->progress, import->cli, "copied", PROGRESS_KEYS,
        import->done + import->written->written + (int64_t)import->written->existing.count,
        import->total);
}

/* Copies one database. */
static void import_copy_source(struct import *import)
{
    char cursor[24] = "0";
    do {
        struct bytes argv[] = { BYTES("SCAN"), bytes_of(cursor), BYTES("COUNT"), BYTES("1000"),
            BYTES("MATCH"), bytes_of(import->match != NULL ? import->match : "") };
        struct bytes next;
        redisReply *reply = import_ask(import, argv, import->match != NULL ? 6 : 4);
        if (reply == NULL)
            return;
        if (reply->elements != 2 || !reply_text(reply->element[0], &next) ||
            next.len >= sizeof cursor) {
            import_keep_failure(import, "the source's reply to SCAN can't be parsed");
            freeReplyObject(reply);
            return;
        }
        snprintf(cursor, sizeof cursor, "%.*s", (int)next.len, next.data);
        for (size_t i = 0; i < reply->element[1]->elements && import->failure[0] == '\0';) {
            i += import_copy_names(import, reply->element[1], i);
            if (!cli_keys_look(import->written))
                import_keep_failure(import, import->written->failure);
        }
        freeReplyObject(reply);
        import_print_progress(import);
    } while (strcmp(cursor, "0") != 0 && import->failure[0] == '\0' && !import->outdated);
}

static bool import_load_functions(struct import *import, bool replace, struct cli_keys *keys)
{
    return cli_functions_load(
        import->cli, &import->functions, replace, keys, import->follow ? NULL : &import->refusal);
}

void import_copy_sources(void *context, struct cli_keys *keys)
{
    struct import *import = context;
    import->written = keys;
    if (keys->only == NULL)
        import->strays = 0;
    if (keys->only != NULL &&
        !import_load_functions(import, import->replace || import->follow, keys))
        return;
    import_find_databases(import);
    for (size_t i = 0; i < import->source_count; i++) {
        import_note_hidden_keys(import, i);
        for (size_t j = 0; j < import->databases.count; j++) {
            import->from = import->databases.items[j];
            if (!import->from.copied || import->failure[0] != '\0' || import->outdated)
                continue;
            if (import->from.number != 0 &&
                !import_uses_database(import, &import->sources[i], import->from.number))
                continue;
            import_open_source(import, &import->sources[i], (unsigned)import->from.number);
            import_copy_source(import);
        }
    }
}

/* Whether some keys may have been missed, because slots have moved within the source. */
static bool import_has_moved(struct import *import)
{
    import->moving |= import_look_at_moves(import);
    if (import->has_hidden && !import->follow) { /* a reopened slot makes them visible again */
        import->has_hidden = false;
        import->moving |= import_count_hidden_keys(import) == 0;
    }
    import_look_at_owners(import);
    bool moved = import->moving || import->outdated;
    import->moving = import->outdated = false;
    if (moved) {
        client_run_for(import->client, PAUSE_MS); /* gives the nodes time to agree */
        import_find_primaries(import);
        import_check_sources(import);
        import_look_at_moves(import);
        import_poll_sources(import);
    }
    return moved;
}

/* The source may have been flushed, or be a replica that has copied an empty primary. lasting: its
 * keys without an expiry when the import began. */
static void import_check_count(struct import *import, const struct cli_keys *scan, int64_t lasting)
{
    struct format now, then;
    struct error error;
    int64_t found = scan->written + scan->existing.count + scan->refused.count;
    if (import->match != NULL || import->follow || 2 * (found + import->strays) >= lasting)
        return;
    error_set(&error,
        "only %s of the source's %s were found. Unless clients have deleted the others, the source "
        "has lost them",
        format_count(&now, found), format_keys(&then, import->total));
    import_keep_failure(import, error.text);
}

/* Copies all keys, again if some may have been missed. `total` gets the sums. Without --follow,
 * clients may be using this cluster, so no key is overwritten twice. */
static void import_copy_attempts(struct import *import, struct cli_keys *total)
{
    bool had_keys = model_may_have_keys(import->cli->model);
    int64_t lasting = import->lasting;
    for (int attempt = 1;; attempt++) {
        struct cli_keys keys;
        cli_keys_init(&keys, import->cli, import->replace && (attempt == 1 || import->follow));
        keys.is_sole_writer = import->follow;
        keys.room = &import->room;
        if (!cli_keys_write_all(&keys, import_copy_sources, import))
            import_keep_failure(import, keys.failure);
        if (import->replace && keys.may_have_old_values)
            import->doubt = cli_keys_old_values;
        else if (import->replace && !keys.replace && had_keys)
            import->doubt = "slots have moved in the source cluster, so some keys may not have "
                            "been overwritten";
        total->written += keys.written;
        total->bytes += keys.bytes;
        total->refused = keys.refused;
        memcpy(total->refusal, keys.refusal, sizeof total->refusal);
        if (attempt == 1)
            total->existing = keys.existing;
        import->done = total->written + total->existing.count;
        if (import->failure[0] != '\0' || !import_has_moved(import)) {
            import_check_count(import, &keys, lasting);
            break;
        }
        if (attempt == ATTEMPTS) {
            import_keep_failure(
                import, "slots are being moved in the source cluster: some keys may be missing");
            break;
        }
        import->may_repeat = !had_keys;
        cli_print(
            import->cli, "slots have moved in the source cluster: looking for missing keys\n");
    }
}

static struct error import_describe_strays(const struct import *import, const char *next)
{
    struct error text;
    struct format keys;
    error_set(&text,
        "%s%s could not be copied: the source has keys on nodes that don't own their slots, where "
        "clients can't access them. Run slotctl fix on the source%s",
        import->match != NULL && import->has_hidden ? "up to " : "",
        format_keys(&keys, import->strays), next);
    return text;
}

/* What an operation notes about its source. */
static json_t *import_make_note(const struct import *import)
{
    enum { NOTED_SOURCES = 3 }; /* the note has little room */
    char address[ADDRESS_TEXT_MAX];
    json_t *sources = json_array();
    for (size_t i = 0; i < import->source_count && i < NOTED_SOURCES; i++) {
        address_format(address, &import->sources[i]);
        json_array_append_new(sources, json_string(address));
    }
    return json_pack("{s:I,s:I,s:o}", "keys", (json_int_t)import->total, "run_ids",
        (json_int_t)import->run_ids, "sources", sources);
}

static bool import_has_other_run_ids(const struct import *import, const json_t *note)
{
    return (uint64_t)json_integer_value(json_object_get(note, "run_ids")) != import->run_ids;
}

/* Whether the source has been restarted or replaced since any unfinished import from it into this
 * cluster, whatever its options were. */
static bool import_source_was_restarted(const struct import *import)
{
    struct operation_entries entries;
    char address[ADDRESS_TEXT_MAX];
    bool found = false;
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count; i++) {
        const json_t *note = json_object_get(entries.items[i].state, "note");
        if (!operation_about_is_of(entries.items[i].about, import->cli->model) ||
            !import_has_other_run_ids(import, note))
            continue;
        for (size_t s = 0; s < import->source_count; s++) {
            address_format(address, &import->sources[s]);
            found |= operation_about_has(json_object_get(note, "sources"), address);
        }
    }
    operation_file_free_all(&entries);
    return found;
}

/* Fails if the source or this cluster has changed while the user was reading the plan. */
static void import_check_plan(struct import *import)
{
    struct error error;
    client_run_for(import->client, 1); /* notices closed connections */
    import_find_databases(import);
    if (import_has_restarted(import))
        import_keep_failure(import,
            "the source has restarted or failed over since the plan was made: make sure "
            "that it still has its keys");
    else if (import->total > 0 && cli_databases_sum(&import->databases, true) == 0)
        import_keep_failure(
            import, "the source has no keys any more, although it had some when the plan was made");
    else if (import->follow && !import->replace && !model_poll_refresh(import->cli->model, &error))
        import_keep_failure(import, error.text);
    else if (import->follow && !import->replace && import->cli->model->keys > 0)
        import_keep_failure(import, "this cluster has received keys since the plan was made, and "
                                    "--follow could overwrite them");
}

/* Compares the source with what an interrupted run of this import has noted of it. Returns why keys
 * may be missing in the end; or an empty text. */
static struct error import_check_interrupted(const struct import *import)
{
    struct error text = { "" };
    struct format now, then;
    struct operation_file *file = import->cli->file;
    const json_t *note = file != NULL ? operation_file_get_note(file) : NULL;
    int64_t keys = json_integer_value(json_object_get(note, "keys"));
    if (note == NULL)
        operation_file_note(file, import_make_note(import));
    else if (import->total < keys && import_has_other_run_ids(import, note))
        error_set(&text,
            "the source was restarted or replaced after this import was interrupted, and now has "
            "%s instead of %s. This cluster may be missing keys that the source has lost",
            format_keys(&now, import->total), format_count(&then, keys));
    return text;
}

/* With --follow, the source has clients, for which evictions may be normal. */
static void import_report_evictions(struct import *import)
{
    struct format keys;
    if (import->failure[0] == '\0' || import->may_evict)
        import_poll_sources(import);
    if (import->evictions == 0)
        return;
    format_keys(&keys, import->evictions);
    import->evictions = 0;
    cli_announce(import->cli,
        "warning: the source has evicted %s in the meantime, so this cluster may lack them too. "
        "Reading keys needs some memory there, which counts toward its maxmemory",
        keys.text);
    if (!import->follow && import->refusal.text[0] == '\0')
        error_set(&import->refusal, "the copy may be incomplete, because the source has evicted %s",
            keys.text);
}

/* For an import that has run to its end. evictions: in this cluster; NULL if there were none.
 * Returns the exit code. */
static int import_report_problems(
    struct import *import, const struct cli_keys *total, const struct error *evictions)
{
    struct cli *cli = import->cli;
    int code = cli_replicas_report(cli);
    if (import->strays > 0) {
        struct error text = import_describe_strays(import,
            import->follow ? ", and import again with --follow --replace before you switch over"
                           : ", and then import again");
        code = cli_add_problem(cli, "%s", text.text);
    }
    if (import->uncopied.text[0] != '\0')
        code = cli_add_problem(cli, "%s", import->uncopied.text);
    if (import->refusal.text[0] != '\0')
        code = cli_add_problem(cli, "%s", import->refusal.text);
    if (total->refused.count > 0)
        code = cli_keys_fail_refused(cli, total);
    if (total->refused.count > 0 && import->follow)
        code = cli_add_problem(cli,
            "a refused key is missing here or has an older value, unless a later version of it was "
            "accepted. Compare these keys with the source before you switch over");
    if (import->doubt != NULL)
        code = cli_add_problem(cli,
            "%s\nto overwrite all keys again, including those that clients have changed since, "
            "repeat the import with --replace",
            import->doubt);
    if (import->doubt != NULL || (import->replace && total->refused.count > 0))
        operation_file_undone(cli->file); /* `resume` would skip their old values, and succeed */
    return evictions != NULL ? cli_add_problem(cli, "%s", evictions->text) : code;
}

/* Returns the exit code. */
static int import_report(struct import *import, const struct cli_keys *total)
{
    struct cli *cli = import->cli;
    struct error evictions;
    bool has_evicted = !cli_room_report(&import->room, &evictions);
    cli_set(cli, "refused", json_integer(total->refused.count));
    if (import->failure[0] == '\0')
        return import_report_problems(import, total, has_evicted ? &evictions : NULL);
    if (import->follow && import->written == NULL)
        return cli_fail(cli, CLI_PROBLEM, "%s\nno keys were copied", import->failure);
    if (import->follow)
        return cli_fail(cli, CLI_PROBLEM,
            "%s\nDon't switch over: the cluster may be missing writes. To start again, run the "
            "import with --follow --replace. Keys deleted at the source in the meantime will "
            "remain here. If the source has lost data, back up this cluster first: it may have the "
            "only copy.",
            import->failure);
    return cli_fail(cli, CLI_PROBLEM, "%s\nto continue, run the same command again%s",
        import->failure,
        import->replace ? ". That overwrites all keys again, even if clients have changed them "
                          "since. If you omit --replace or use slotctl resume, only missing keys "
                          "are copied, and keys that weren't overwritten yet keep their old values"
                        : "");
}

static int import_copy_all(void *context)
{
    struct import *import = context;
    struct cli *cli = import->cli;
    struct format size, count;
    struct cli_keys total;
    cli_keys_init(&total, cli, import->replace);
    total.room = &import->room;
    import->largest = cli_keys_find_largest(cli);
    cli_room_begin(&import->room);
    import_check_plan(import);
    if (import->failure[0] != '\0')
        return cli_fail(cli, CLI_PROBLEM, "nothing was written, because %s", import->failure);
    struct error loss = import_check_interrupted(import);
    if (loss.text[0] != '\0' && import->follow)
        cli_announce(cli, "warning: %s", loss.text);
    import_poll_sources(import);
    if (import->follow) /* they may have become accessible by the end of the first copy */
        import_count_hidden_keys(import);
    import->follower = import->follow ? import_follow_start(import) : NULL;
    if (import->failure[0] == '\0') /* with --follow, later changes arrive through its streams */
        import_read_functions(import);
    struct error conflict; /* --follow reloads all libraries whenever one changes */
    if (import->failure[0] == '\0' && import->follow && !import->replace &&
        !cli_functions_check_versions(cli, &import->functions, &conflict))
        import_keep_failure(import, conflict.text);
    if (import->failure[0] == '\0' && import_load_functions(import, import->replace, &total))
        import_copy_attempts(import, &total);
    else
        import_keep_failure(import, total.failure);
    cli_progress_end(cli);
    if (import->failure[0] == '\0')
        import->strays += import_count_hidden_keys(import);
    if (import->failure[0] == '\0')
        import_check_link(import); /* it may have been lost meanwhile */
    cli_set(cli, "stale", json_boolean(import->stale));
    cli_set(cli, "copied", json_integer(total.written));
    cli_set(cli, "existing", json_integer(total.existing.count));
    cli_print(cli, "%s copied (%s)", format_keys(&count, total.written),
        format_bytes(&size, total.bytes));
    if (total.existing.count > 0 && import->may_repeat)
        cli_print(cli,
            "; %s were skipped because they had already been copied from another node, or written "
            "by clients",
            format_count(&count, total.existing.count));
    else if (total.existing.count > 0)
        cli_print(cli,
            "; %s already existed and were skipped, even if their values differ (%s): %s",
            format_count(&count, total.existing.count), total.existing.names,
            import->was_restarted ? "the source has been restarted or replaced since the earlier "
                                    "import, so back up this cluster before you overwrite them"
                                  : "--replace overwrites them");
    cli_print(cli, "\n");
    if (import->follow && import->failure[0] == '\0') {
        const char *next = " before you switch over; this import then copies them";
        if (import->strays > 0)
            cli_announce(cli, "warning: %s", import_describe_strays(import, next).text);
        import_report_evictions(import); /* before the user decides to switch over */
        import_follow_run(import->follower, &total);
    }
    import_follow_free(import->follower);
    import_report_evictions(import);
    int code = import_report(import, &total);
    if (import->failure[0] != '\0' || loss.text[0] == '\0' || import->follow)
        return code;
    if (code == CLI_DONE)
        operation_file_undone(cli->file); /* all that the source still has is copied */
    return cli_add_problem(cli, "%s", loss.text);
}

/* Writes this command without --follow, --replace and --accept-loss. Returns whether the source has
 * a password, which is left out. */
static bool import_write_command(const struct import *import, struct buffer *line)
{
    const char *name = import->name, *at = strrchr(name, '@'), *scheme = strstr(name, "://");
    buffer_append_text(line, "import ");
    bool secret = scheme != NULL && at != NULL;
    if (secret) {
        buffer_printf(line, "%.*s" SECRET_WORDS_PLACEHOLDER, (int)(scheme + 3 - name), name);
        name = at;
    }
    words_quote(line, bytes_of(name));
    if (import->match != NULL) {
        buffer_append_text(line, " --match ");
        words_quote(line, bytes_of(import->match));
    }
    if (import->databases.only >= 0)
        buffer_printf(line, " --from-database %lld", (long long)import->databases.only);
    return secret;
}

/* The command for `slotctl resume` has no --replace: clients may have changed the keys that were
 * copied, and there is no way to tell which. */
static json_t *import_about(const struct import *import)
{
    struct buffer line = {};
    char summary[ADDRESS_TEXT_MAX + 120], from[ADDRESS_TEXT_MAX];
    address_format(from, &import->sources[0]);
    snprintf(summary, sizeof summary, "copy about %lld keys from %s%s", (long long)import->total,
        from,
        import->replace && !import->follow ? " (with --replace, but resume overwrites no keys)"
                                           : "");
    bool secret = import_write_command(import, &line);
    buffer_append_text(&line, import->room.accepted ? " --accept-loss" : "");
    buffer_append_text(&line, import->follow ? " --follow" : "");
    buffer_terminate(&line);
    json_t *about = cli_keys_about(import->cli, "import", summary, line.data);
    buffer_free(&line);
    return secret ? operation_about_without_password(about) : about;
}

/* Existing keys may be outdated copies from an interrupted import, or may have been written by
 * clients. Only the user knows which. `slotctl resume` has no --replace, so the commands are shown
 * in full. */
static int import_refuse_to_follow(const struct import *import)
{
    struct cli *cli = import->cli;
    struct buffer line = {}, words = {};
    struct format count;
    struct client_command program = client_command(cli->client, &cli->options.seed);
    bool secret = import_write_command(import, &line);
    buffer_terminate(&line);
    shell_words_from_line(&words, line.data);
    buffer_terminate(&words);
    cli_announce(
        cli, "if no client has written to this cluster, start over and overwrite its keys:");
    cli_announce(cli, "  %s%s --follow --replace", program.text, words.data);
    cli_announce(cli, "to keep their values, which may be outdated, copy only the missing keys:");
    cli_announce(cli, "  %s%s", program.text, words.data);
    if (secret)
        cli_announce(cli, "use your credentials in place of " SECRET_WORDS_PLACEHOLDER);
    buffer_free(&line);
    buffer_free(&words);
    return cli_fail(cli, CLI_PROBLEM,
        "nothing was written, because this cluster has %s. --follow applies every write and "
        "deletion at the source to this cluster, so it only runs with --replace, and can't be "
        "resumed. Keys that were deleted at the source since an earlier import will remain here",
        format_keys(&count, cli->model->keys));
}

/* The keys are assumed to be of equal size, and spread evenly over the slots. Keys already in the
 * cluster may be from an earlier import, and with --match there may be nothing to copy. */
static int import_announce_room(struct import *import)
{
    double keys = (double)import->total, there = (double)import->cli->model->keys;
    if (import->total == 0)
        return CLI_DONE;
    cli_replicas_announce(import->cli);
    double share = keys / (keys + (double)cli_databases_sum(&import->databases, false));
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        import->room.bytes[slot] = (int64_t)((double)import->memory * share / SLOT_COUNT);
    return cli_room_announce(
        &import->room, import->match != NULL || there > keys ? 0 : 1 - there / keys);
}

/* Says what will be copied. Returns an exit code; nothing is written if it fails. */
static int import_announce(struct import *import)
{
    struct cli *cli = import->cli;
    struct format count;
    int64_t others = cli_databases_sum(&import->databases, false);
    struct error error;
    if (!guard_check_one_cluster(cli->model, &error))
        return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    if (cli->model->served < SLOT_COUNT)
        return cli_fail(cli, CLI_PROBLEM,
            "%u slots are not served, so their keys can't be written; slotctl check shows the "
            "cause",
            SLOT_COUNT - cli->model->served);
    const struct model_node *unread = model_find_unread_primary(cli->model);
    if (import->follow && unread != NULL)
        return cli_fail(cli, CLI_PROBLEM,
            "%s doesn't answer INFO, so --follow could overwrite its keys, or miss its restart. "
            "Use a user who may run INFO",
            finding_node_name(cli->model, model_find_id(cli->model, &unread->id)).text);
    if (import->follow && !import->replace && cli->model->keys > 0)
        return import_refuse_to_follow(import);
    import->was_restarted = import_source_was_restarted(import);
    if (import->replace && !import->room.accepted && model_may_have_keys(cli->model) &&
        import->was_restarted)
        return cli_fail(cli, CLI_PROBLEM,
            "an earlier import is unfinished (see slotctl resume), and its source has since been "
            "restarted or replaced, so this cluster may have the only copy of newer values. Run "
            "slotctl backup, and then repeat this command with --accept-loss");
    cli_announce(cli, "copy %sabout %s from %zu node%s%s",
        import->match == NULL ? "" : "the matching keys among ", format_keys(&count, import->total),
        import->source_count, import->source_count == 1 ? "" : "s",
        import->follow ? ", and then all changes until you switch over"
                       : "; changes made there during the import may be missed");
    cli_set(cli, "other_databases", json_integer(others));
    if (others > 0)
        cli_print(cli, "  %s in other databases\n", format_keys(&count, others));
    if (import->caveat.text[0] != '\0')
        cli_announce(cli, "%s", import->caveat.text);
    if (import->unreadable.text[0] != '\0')
        cli_announce(cli, "warning: %s", import->unreadable.text);
    if (import->newer.text[0] != '\0')
        cli_announce(cli, "warning: %s", import->newer.text);
    if (!import->replace && cli->model->keys > 0)
        cli_announce(cli,
            "this cluster already has %s; any key that exists here is skipped and keeps its value",
            format_keys(&count, cli->model->keys));
    int code = cli_databases_check(&import->databases, cli);
    return code == CLI_DONE ? import_announce_room(import) : code;
}

/* The same for any node of a source cluster. Addresses are a last resort, because they depend on the
 * machine. */
static uint64_t import_hash_source(const struct import *import)
{
    char address[ADDRESS_TEXT_MAX];
    uint64_t sum = 0;
    for (size_t i = 0; i < import->source_count; i++)
        if (node_id_is_set(&import->ids[i]))
            sum += crc64(0, import->ids[i].text, NODE_ID_LEN);
    address_format(address, &import->sources[0]);
    return sum != 0               ? sum
           : import->run_ids != 0 ? import->run_ids
                                  : crc64(0, address, strlen(address));
}

/* An import of all databases includes database 0. */
static int import_claim(const struct import *import, struct cli_claim *claim)
{
    struct buffer identity = {};
    buffer_printf(&identity, "%llu %lld %s", (unsigned long long)import_hash_source(import),
        import->databases.only > 0 ? (long long)import->databases.only : 0,
        import->match != NULL ? import->match : "*");
    int code = cli_claim_take(claim, import->cli, "import", buffer_bytes(&identity));
    buffer_free(&identity);
    return code;
}

static int import_confirm(struct import *import, struct cli_claim *claim)
{
    if (!cli_plan_confirm_loss(import->cli,
            import->replace ? "Existing keys and function libraries will be overwritten." : "",
            "Copy them?"))
        return CLI_NOT_CONFIRMED;
    /* A plain import overwrites nothing, so an earlier run does no harm. */
    int code = import->replace || import->follow ? cli_claim_check(claim) : cli_claim_renew(claim);
    return code == CLI_DONE
               ? cli_plan_run_whole(import->cli, import_about(import), import_copy_all, import)
               : code;
}

static int import_check(struct cli *cli, const struct cli_arguments *arguments)
{
    struct cli_databases databases;
    return cli_databases_init(&databases, cli, arguments->values[IMPORT_DATABASE]) ? CLI_DONE
                                                                                   : CLI_USAGE;
}

static int import_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct import *import = memory_alloc_zeroed(1, sizeof *import);
    import->cli = import->room.cli = cli;
    import->room.accepted = arguments->values[IMPORT_ACCEPT_LOSS] != NULL;
    import->key_bytes = PART_BYTES;
    import->name = arguments->words[0];
    import->match = arguments->values[IMPORT_MATCH];
    import->replace = arguments->values[IMPORT_REPLACE] != NULL;
    import->follow = arguments->values[IMPORT_FOLLOW] != NULL;
    int code = CLI_USAGE;
    if (cli_databases_init(&import->databases, cli, arguments->values[IMPORT_DATABASE]))
        code = cli_model(cli) != NULL ? import_connect(import) : CLI_NO_CONNECTION;
    struct cli_claim claim = {};
    if (code == CLI_DONE)
        code = import_claim(import, &claim);
    if (code == CLI_DONE)
        code = import_announce(import);
    if (code == CLI_DONE && !cli->options.dry_run)
        code = import_confirm(import, &claim);
    cli_claim_release(&claim);
    cli_databases_free(&import->databases);
    import_disconnect(import);
    json_decref(import->polled);
    cli_room_free(&import->room);
    free(import);
    return code;
}

static const struct cli_field import_fields[] = {
    { "copied", "number of keys copied" },
    { "existing", "keys that already existed and were not copied" },
    { "refused",
        "keys that this cluster rejected; with --follow, a key counts again when it has changed" },
    CLI_KEYS_REFUSED_FIELD,
    { "stale", "true if the source is a replica that isn't connected to its primary" },
    { "functions", "function libraries" },
    { "changes", "with --follow: how many times a changed key was copied again, or deleted" },
    { "other_databases",
        "keys in databases that the cluster doesn't have, or that --from-database excludes" },
    CLI_ROOM_FIELD,
    {},
};

const struct cli_command import_command = {
    .name = "import",
    .usage = "SOURCE [--follow] [--match PATTERN] [--replace] [--from-database N] [--accept-loss]",
    .summary = "copy the keys of another server or cluster into this one",
    .description =
        "SOURCE is a single server or any node of a cluster, given as HOST:PORT or "
        "redis://USER:PASSWORD@HOST:PORT. @NAME takes the address, password and certificates from "
        "~/.config/slotctl/config. --map applies to the source, too. The source keeps its keys, "
        "unless reading them takes it over maxmemory; slotctl reports such evictions. Leave room "
        "for about 2 MB plus the largest key, and more if collections with over 1,000 elements "
        "contain a few very large ones. Stop its clients first, or use --follow. To continue after "
        "an interruption, run the same command again without --replace: keys that already exist "
        "are skipped. slotctl "
        "resume also continues an import, unless it had --follow or a password on the command "
        "line, and never overwrites a key. Functions are copied too, unless --match is given. Keys "
        "that clients of the source can't reach are skipped, and slotctl can't always detect them, "
        "so run slotctl check on the source first.\n"
        "With --follow, slotctl then keeps copying the keys that change, and shows the lag. To "
        "switch over, stop the clients of the source and press Enter (in a script, send a line to "
        "standard input, or SIGUSR1). The import finishes when it has copied everything and the "
        "source has had no writes for one second. The source must allow PSYNC.\n"
        "All databases are copied. A cluster has only database 0, unless its nodes have set "
        "cluster-databases. If the source has keys in databases that the cluster doesn't have, "
        "nothing is copied without --from-database.\n" CLI_ROOM_HELP,
    .options = { [IMPORT_MATCH] = { "--match", "PATTERN",
                     "only keys that match the pattern, as in KEYS" },
        [IMPORT_REPLACE] = { "--replace", NULL, "overwrite existing keys and function libraries" },
        [IMPORT_DATABASE] = CLI_DATABASES_OPTION,
        [IMPORT_FOLLOW] = { "--follow", NULL, "keep copying changes until you switch over" },
        [IMPORT_ACCEPT_LOSS] = CLI_ROOM_OPTION },
    .examples = { { "slotctl -p 7001 import old-server:6379",
                      "Moves an application from a single server to a cluster." },
        { "slotctl -p 7001 import old-server:6379 --follow",
            "Does the same while the application keeps running." },
        { "slotctl -p 7001 import old-server:6379 --from-database 3",
            "Does the same for an application that used database 3." } },
    .words_min = 1,
    .words_max = 1,
    .fields = import_fields,
    .check = import_check,
    .run = import_run,
};
