/* resume: lists the operations that were started but didn't complete, and finishes or undoes one.
 * Each knows the commands that do that, see operation_about.h; they are run like the lines of a
 * batch file. */
#include "console/cli/resume.h"
#include "common/number.h"
#include "console/cli/batch.h"
#include "console/cli/cli_count.h"
#include "console/cli/cli_plan.h"
#include "console/client/client.h"
#include "console/client/read_only.h"
#include "console/client/secret_words.h"
#include "console/client/shell_words.h"
#include "console/model/format.h"
#include "console/model/open_slots.h"
#include "console/operation/interrupted.h"
#include "console/operation/move_recount.h"
#include "console/operation/operation_about.h"
#include <stdio.h>

enum { RESUME_BACK, RESUME_FORGET, RESUME_ALL };

void resume_print_hint(struct cli *cli, const struct model *model)
{
    struct buffer hint = {};
    if (interrupted_write_hint(model, &hint)) {
        cli_print(cli, "%.*s\n", (int)hint.len, hint.data);
        cli_set(cli, "interrupted", json_stringn(hint.data, hint.len));
    } else {
        cli_set(cli, "interrupted", json_null());
    }
    buffer_free(&hint);
}

/* --- the list --- */

static const char *resume_state(const struct operation_entry *entry)
{
    return entry->running ? "running"
           : interrupted_was_killed(entry)
               ? "interrupted"
               : json_string_value(json_object_get(entry->state, "outcome"));
}

static int64_t resume_number(const struct operation_entry *entry, const char *name)
{
    return json_integer_value(json_object_get(entry->state, name));
}

static void resume_print_entry(const struct cli *cli, const struct operation_entry *entry)
{
    struct format moment;
    const char *text = json_string_value(json_object_get(entry->state, "text"));
    cli_print(cli, "%u  %s %s: %s\n", entry->number, resume_state(entry),
        format_moment(&moment, resume_number(entry, entry->running ? "started" : "changed"),
            client_wall_clock()),
        json_string_value(json_object_get(entry->about, "summary")));
    if (text[0] != '\0')
        cli_print(cli, "     %s\n", text);
    else if (resume_number(entry, "slots_total") > 0)
        cli_print(cli, "     at least %lld of %lld slots had moved\n",
            (long long)resume_number(entry, "slots_done"),
            (long long)resume_number(entry, "slots_total"));
    if (entry->running)
        cli_print(cli, "     by process %lld on %s\n", (long long)resume_number(entry, "pid"),
            json_string_value(json_object_get(entry->state, "host")));
}

static json_t *resume_entry_to_json(const struct operation_entry *entry)
{
    json_t *object =
        json_pack("{s:i,s:s}", "number", (int)entry->number, "state", resume_state(entry));
    json_t *state = json_deep_copy(entry->state);
    json_object_del(state, "outcome");
    json_object_del(state, "note");
    json_object_del(state, "is_blocked");
    json_object_del(state, "took_effect");
    json_object_del(state, "moves_keys");
    json_object_del(state, "opens_slots");
    json_object_del(state, "unconfirmed");
    json_object_update(object, state);
    json_object_update(object, entry->about);
    json_object_del(object, "before");
    json_object_del(object, "complete_run_id");
    json_object_del(object, "identity");
    json_object_del(object, "empties");
    json_object_del(object, "keeps");
    json_object_del(object, "only_keys");
    json_object_del(object, "without_aof");
    json_decref(state);
    return object;
}

#define RESUME_DAMAGED                                                                             \
    "the file of operation %u is damaged, so it can't be resumed. If slots were left open, "       \
    "slotctl fix closes them"

static int resume_list(struct cli *cli, const struct operation_entries *entries)
{
    if (entries->error.text[0] != '\0')
        return cli_fail(cli, CLI_PROBLEM, "%s", entries->error.text);
    json_t *list = json_array();
    struct error why;
    bool any_back = false;
    for (size_t i = 0; i < entries->count; i++) {
        resume_print_entry(cli, &entries->items[i]);
        if (!operation_about_can_undo(entries->items[i].about, cli->model, &why))
            cli_print(cli, "     it can't be undone: %s\n", why.text);
        else if (json_object_get(entries->items[i].state, "is_blocked") == NULL)
            any_back = cli->model != NULL; /* --all doesn't poll the cluster */
        json_array_append_new(list, resume_entry_to_json(&entries->items[i]));
    }
    cli_set(cli, "operations", list);
    if (entries->count > 0)
        cli_print(cli,
            "\"resume NUMBER\" finishes an operation; %s--forget only removes it from this "
            "list\n",
            any_back ? "--back undoes it, and " : "");
    else if (entries->damaged == 0)
        cli_print(cli, "no operation was interrupted\n");
    if (entries->damaged != 0)
        cli_print(cli, RESUME_DAMAGED "\n", entries->damaged);
    return CLI_DONE;
}

/* --- one operation --- */

/* The line is printed on its own, because it may be too long for an error message. */
static int resume_ask_for_password(struct cli *cli, const char *line)
{
    const struct model_node *node = cli->model->nodes[model_any_node(cli->model)];
    struct buffer words = {};
    if (!shell_words_from_line(&words, line))
        return cli_fail(cli, CLI_PROBLEM, "slotctl can't finish this operation");
    cli_announce(cli, "%s%.*s", client_command(cli->client, &node->address).text, (int)words.len,
        words.data);
    buffer_free(&words);
    return cli_fail(cli, CLI_PROBLEM,
        "slotctl doesn't store passwords: to finish this operation, run the command above "
        "yourself, with what you had typed in place of each " SECRET_WORDS_PLACEHOLDER);
}

/* The ID of a node that the commands name, and that isn't in the cluster; NULL: there is none. */
static const char *resume_find_gone(const struct model *model, json_t *about, const json_t *lines)
{
    const char *text;
    json_t *replicas, *line;
    json_object_foreach(json_object_get(about, "nodes"), text, replicas)
    {
        struct node_id id;
        size_t i;
        if (!node_id_parse(bytes_of(text), &id) || model_find_id(model, &id) != MODEL_NOBODY)
            continue;
        json_array_foreach(lines, i, line)
        {
            if (strstr(json_string_value(line), text) != NULL)
                return text;
        }
    }
    return NULL;
}

static int resume_fail_gone(
    struct cli *cli, const struct operation_entry *entry, const char *gone, bool back)
{
    if (json_object_get(entry->state, "moves_keys") == NULL &&
        json_object_get(entry->state, "opens_slots") == NULL &&
        json_object_get(entry->state, "took_effect") == NULL)
        return cli_fail(cli, CLI_PROBLEM,
            "this operation can't be %s, because node %.8s is no longer in the cluster. slotctl "
            "resume %u --forget removes the operation from the list",
            back ? "undone" : "finished", gone, entry->number);
    return cli_fail(cli, CLI_PROBLEM,
        "this operation can't be %s, because node %.8s is no longer in the cluster. Unless it was "
        "emptied first, that node may have the only copy of any keys that were moved to it, so "
        "copy its files before you start it, and then run slotctl fix. To continue without it, run "
        "slotctl resume %u --forget, and repeat the command with another node",
        back ? "undone" : "finished", gone, entry->number);
}

struct resume_nodes {
    const struct model *model;
    const json_t *ids; /* as keys */
};

/* Whether none of the operation's nodes is migrating slots atomically. */
static bool resume_are_idle(void *context)
{
    const struct resume_nodes *nodes = context;
    for (size_t i = 0; i < nodes->model->node_count; i++) {
        const struct model_node *node = nodes->model->nodes[i];
        if (json_object_get(nodes->ids, node->id.text) != NULL && model_node_is_migrating(node))
            return false;
    }
    return true;
}

/* Slots may only seem to be in place: a forgotten target may have some of their keys, and an atomic
 * migration continues without slotctl. Returns an exit code. */
static int resume_prepare_undo(struct cli *cli, const struct operation_entry *entry)
{
    enum { LIMIT_MS = 60000 };
    struct resume_nodes nodes = { cli->model, json_object_get(entry->about, "nodes") };
    if (json_string_length(json_object_get(entry->about, "slots")) == 0)
        return CLI_DONE;
    json_t *lines = operation_about_commands(entry->about, false, cli->model);
    const char *gone = resume_find_gone(cli->model, entry->about, lines);
    json_decref(lines);
    if (gone != NULL)
        return resume_fail_gone(cli, entry, gone, true);
    for (int i = 0; i < (int)cli->model->node_count; i++) {
        const struct model_node *node = cli->model->nodes[i];
        if (node->slot_count > 0 && json_object_get(nodes.ids, node->id.text) != NULL &&
            !finding_has_figures(node) && node->contact != MODEL_PORT_CLOSED)
            return cli_fail(cli, CLI_PROBLEM,
                "slotctl can't tell whether %s is still migrating slots, because it doesn't answer "
                "INFO: see slotctl check, and then try again",
                finding_node_name(cli->model, i).text);
    }
    if (resume_are_idle(&nodes))
        return CLI_DONE;
    cli_announce(cli, "waiting for an atomic slot migration to finish");
    if (!client_run_until(cli->client, resume_are_idle, &nodes, LIMIT_MS))
        return cli_fail(cli, CLI_PROBLEM,
            "an atomic slot migration is still running: wait for it, or cancel it, and then try "
            "again; slotctl check shows it");
    return cli_model(cli) != NULL ? CLI_DONE : CLI_NO_CONNECTION;
}

/* After a failover of both ends, Redis no longer knows that a slot was open. It seems to be in
 * place, although the target has some of its keys. Returns an exit code. */
static int resume_check_strays(struct cli *cli, const struct operation_entry *entry)
{
    const struct model *model = cli->model;
    struct slot_set closed = operation_about_slots(entry->about);
    if (slot_set_is_empty(&closed))
        return CLI_DONE;
    cli_count_keys_of_targets(cli, MODEL_NOBODY);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (open_slots_has(model, slot))
            slot_set_remove(&closed, slot);
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!node->replica && (node->hidden_keys > 0 || model_node_count_strays(node, &closed) > 0))
            return cli_fail(cli, CLI_PROBLEM,
                "%s has keys in slots that it doesn't own, and --back would leave them there. They "
                "may be outdated, but they may also be the only copy, so first run slotctl check",
                finding_node_name(model, i).text);
        bool is_uncounted =
            model_node_is_lost(node) || node->strays_unknown || node->hidden_keys_unknown;
        if (!node->replica && is_uncounted && interrupted_find_stranding(model, i) != 0)
            return cli_fail(cli, CLI_PROBLEM,
                "%s may have the only copy of keys that were moved to it, and slotctl can't count "
                "them. Recover its shard as slotctl check advises, or allow CLUSTER "
                "COUNTKEYSINSLOT, and then try again",
                finding_node_name(model, i).text);
    }
    return CLI_DONE;
}

static int resume_run_lines(struct cli *cli, const struct operation_entry *entry, bool back)
{
    json_t *lines = operation_about_commands(entry->about, back, cli->model);
    struct operation_file *file = NULL;
    struct error error, warning;
    bool may_have_lost_keys = interrupted_may_have_lost_keys(entry, cli->model, &warning);
    int code = CLI_DONE, emptied = operation_about_find_emptied(entry->about, cli->model),
        moved = operation_about_find_moved(entry->about, lines, cli->model);
    if (json_array_size(lines) == 0)
        code =
            cli_fail(cli, CLI_PROBLEM, "slotctl can't %s this operation", back ? "undo" : "finish");
    else if (back && emptied != MODEL_NOBODY)
        code = cli_fail(cli, CLI_PROBLEM,
            "this operation can't be undone, because %s, which was to give away all its slots, is "
            "in another shard now. To restore its shard, remove the node, add it as a primary, and "
            "run slotctl rebalance or reshard; slotctl resume %u --forget removes the operation "
            "from the list",
            finding_node_name(cli->model, emptied).text, entry->number);
    else if (moved != MODEL_NOBODY)
        code = cli_fail(cli, CLI_PROBLEM,
            "this operation can't be %s, because %s seems to be in another shard now. Run the "
            "command yourself with a node of the intended shard; slotctl resume %u --forget "
            "removes the operation from the list",
            back ? "undone" : "finished", finding_node_name(cli->model, moved).text, entry->number);
    else if (!back && cli->options.yes && operation_about_needs_review(entry->about, cli->model))
        code = cli_fail(cli, CLI_PROBLEM,
            "this failover may now lose more than when it was confirmed, or may no longer be "
            "needed. See slotctl check, or omit --yes to review the plan; slotctl resume %u "
            "--forget removes the operation from the list",
            entry->number);
    else if (back && !operation_about_can_undo(entry->about, cli->model, &error))
        code = cli_fail(cli, CLI_PROBLEM, "this operation can't be undone: %s", error.text);
    else if (!back && json_is_true(json_object_get(entry->about, "lacks_password")))
        code = resume_ask_for_password(cli, json_string_value(json_array_get(lines, 0)));
    else if (!interrupted_check_targets(entry, cli->model, &error) ||
             (!cli->options.dry_run &&
                 operation_file_take(entry->number, &file, &error) != OPERATION_FILE_OPEN))
        code = cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    if (code != CLI_DONE) {
        json_decref(lines);
        return code;
    }
    if (back)
        operation_file_reverse(file);
    struct operation_file *outer = cli->file;
    cli->file = file;
    cli->may_have_lost_keys = cli->move_failed = false;
    /* If the failover hasn't happened, the command that undoes it would perform one. */
    bool is_undone = back && operation_about_has_old_primary(entry->about, cli->model);
    code = is_undone ? CLI_DONE : batch_run_lines(cli, lines);
    const char *gone = resume_find_gone(cli->model, entry->about, lines);
    if (code == CLI_USAGE && gone != NULL)
        code = resume_fail_gone(cli, entry, gone, back);
    json_decref(lines);
    /* Perhaps a command named a node that is gone, has never joined, or is already in the new
     * cluster. But a move that fails after its last slot reports lost keys. */
    if (is_undone || (code != CLI_DONE && !cli->move_failed && code != CLI_NOT_CONFIRMED &&
                         (back ? operation_about_is_as_before(entry->about, cli->model)
                               : operation_about_is_reached(entry->about, cli->model)))) {
        cli_print(cli, "the cluster has already reached the intended state\n");
        cli->error[0] = '\0';
        code = CLI_DONE;
    }
    if (code == CLI_DONE && may_have_lost_keys &&
        !cli->may_have_lost_keys) { /* no plan has said so */
        cli_print(cli, "%s\n", warning.text);
        cli->may_have_lost_keys = !cli->options.dry_run;
    }
    cli->may_have_lost_keys |= cli->model->move_loss[0] != '\0' && !cli->options.dry_run &&
                               json_string_length(json_object_get(entry->about, "slots")) > 0;
    file = cli->file; /* NULL if the command has replaced it */
    cli->file = outer;
    operation_file_close(
        file, code == CLI_NOT_CONFIRMED ? OPERATION_RUNNING : cli_plan_outcome(code), cli->error);
    if (code == CLI_DONE && cli->may_have_lost_keys)
        return cli_fail(cli, CLI_PROBLEM,
            "the operation has been %s, but keys may have been lost: see above",
            back ? "undone" : "finished");
    return code == CLI_DONE && !back ? cli_plan_check_emptied(cli, entry->about) : code;
}

static bool resume_read_number(
    struct cli *cli, const struct cli_arguments *arguments, int64_t *number)
{
    return cli_read_number(cli, "the operation number", arguments->words[0], 1, INT32_MAX, number);
}

static int resume_one(
    struct cli *cli, const struct cli_arguments *arguments, const struct operation_entries *entries)
{
    const struct operation_entry *entry = NULL;
    int64_t number;
    struct error error;
    if (!resume_read_number(cli, arguments, &number))
        return CLI_USAGE;
    for (size_t i = 0; i < entries->count; i++)
        if (entries->items[i].number == number)
            entry = &entries->items[i];
    if (entry == NULL && entries->error.text[0] != '\0')
        return cli_fail(cli, CLI_PROBLEM, "%s", entries->error.text);
    if (entry == NULL && entries->damaged == number)
        return cli_fail(cli, CLI_PROBLEM, RESUME_DAMAGED, entries->damaged);
    if (entry == NULL)
        return cli_fail(cli, CLI_PROBLEM,
            "there is no interrupted operation %lld in this cluster; it may have been finished or "
            "undone, or belong to another cluster (see slotctl resume --all)",
            (long long)number);
    if (!cli->options.dry_run && !read_only_permits(&cli->options.client, &error))
        return cli_fail(cli, CLI_NOT_CONFIRMED, "%s", error.text);
    resume_print_entry(cli, entry);
    if (entry->running)
        return cli_fail(cli, CLI_PROBLEM, "this operation is still running");
    bool back = arguments->values[RESUME_BACK] != NULL;
    int code = back ? resume_prepare_undo(cli, entry) : CLI_DONE;
    if (back && code == CLI_DONE)
        code = resume_check_strays(cli, entry);
    if (code != CLI_DONE)
        return code;
    if (arguments->values[RESUME_FORGET] == NULL)
        return resume_run_lines(cli, entry, back);
    return cli->options.dry_run || operation_file_remove(entry->number, &error)
               ? CLI_DONE
               : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
}

static int resume_check(struct cli *cli, const struct cli_arguments *arguments)
{
    int64_t number;
    bool all = arguments->values[RESUME_ALL] != NULL;
    bool forget = arguments->values[RESUME_FORGET] != NULL;
    if (arguments->values[RESUME_BACK] != NULL && forget)
        return cli_fail(cli, CLI_USAGE, "--back and --forget can't be used together");
    if (arguments->count == 0 && (forget || arguments->values[RESUME_BACK] != NULL))
        return cli_fail(cli, CLI_USAGE, "specify an operation number; slotctl resume lists them");
    if (all && arguments->count > 0 && !forget)
        return cli_fail(
            cli, CLI_USAGE, "--all can only be used to list operations, or with --forget");
    return arguments->count == 0 || resume_read_number(cli, arguments, &number) ? CLI_DONE
                                                                                : CLI_USAGE;
}

static int resume_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct operation_entries entries;
    bool all = arguments->values[RESUME_ALL] != NULL;
    if (all) {
        operation_file_read_all(&entries);
    } else {
        struct model *model = cli_model(cli);
        if (model == NULL)
            return CLI_NO_CONNECTION;
        move_recount_run(model);
        if (model->move_loss[0] != '\0')
            cli_announce(cli, "warning: %s; see slotctl check", model->move_loss);
        cli_plan_warn_of_unsaved(cli);
        interrupted_forget_undone(model);
        interrupted_read(model, &entries);
    }
    int code =
        arguments->count > 0 ? resume_one(cli, arguments, &entries) : resume_list(cli, &entries);
    operation_file_free_all(&entries);
    return code;
}

static const struct cli_field resume_fields[] = {
    { "operations", "for each: number, state (running, interrupted, failed or cancelled), "
                    "operation, summary, text (the error), host and pid of the slotctl that ran "
                    "it, started and changed (Unix time in milliseconds), slots_done, slots_total, "
                    "keys_done, the commands that continue or undo it, lacks_password if they have "
                    "SECRET in place of one, and the slots and nodes that it uses and changes" },
    { "commands", "with NUMBER: number of commands that were run" },
    { "failed", "number of commands that failed" },
    { "results",
        "for each command: line, exit_code, error, and the members of its own JSON output" },
    {},
};

const struct cli_command resume_command = {
    .name = "resume",
    .usage = "[NUMBER [--back|--forget]] [--all]",
    .summary = "list interrupted operations; finish or undo one",
    .description = "Lists the operations on this cluster that slotctl started but did not finish, "
                   "because it was killed or cancelled, or because a step failed. With a number, "
                   "finishes that operation: slotctl plans the remaining work from the current "
                   "state of the cluster, and asks for confirmation.\n"
                   "--back undoes the operation: all slots return to their original nodes, "
                   "including those whose move was complete, and a failover is reversed. A slot "
                   "that is open is first moved to its target, because clients would otherwise be "
                   "unable to find some keys. So if the target refuses a key, --back fails too "
                   "until that is resolved.",
    .options = { [RESUME_BACK] = { "--back", NULL, "undo the operation" },
        [RESUME_FORGET] = { "--forget", NULL,
            "remove the operation from the list, and change nothing" },
        [RESUME_ALL] = { "--all", NULL, "list the operations of all clusters" } },
    .examples = { { "slotctl -p 7001 resume",
                      "Lists the interrupted operations and their numbers." },
        { "slotctl -p 7001 resume 3 --back", "Undoes operation 3." } },
    .words_max = 1,
    .fields = resume_fields,
    .reads = true,
    .check = resume_check,
    .run = resume_run,
};
