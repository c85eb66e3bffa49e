/* config: directives of all nodes: shows them, finds those that differ, sets them, and undoes
 * changes. */
#include "common/memory.h"
#include "common/text.h"
#include "common/words.h"
#include "console/cli/cli_nodes.h"
#include "console/cli/cli_plan.h"
#include "console/cli/cli_reply.h"
#include "console/client/client.h"
#include "console/client/read_only.h"
#include "console/client/reply.h"
#include "console/client/secret_words.h"
#include "console/model/config_loss.h"
#include "console/model/poll.h"
#include "console/model/settings.h"
#include "console/operation/config_change.h"
#include "console/operation/last_seen.h"
#include "console/operation/move_recount.h"
#include "console/operation/operation_about.h"
#include "console/operation/operation_file.h"
#include <stdio.h>
#include <stdlib.h>

enum { CONFIG_AT, CONFIG_REWRITE, CONFIG_UNFINISHED, CONFIG_ACCEPT_LOSS };

/* --- what the nodes have --- */

/* Nodes show some directives under two names. The usual one is enough if as many nodes have it: in
 * a cluster of several programs, some may know only one. */
static void config_drop_second_names(json_t *directives)
{
    const char *name;
    char usual[100];
    void *next;
    json_t *values;
    json_object_foreach_safe(directives, next, name, values)
    {
        if (setting_usual_name(name, usual, sizeof usual) &&
            json_object_size(json_object_get(directives, usual)) >= json_object_size(values))
            json_object_del(directives, name);
    }
}

/* Asks all nodes for the directives that match the pattern: {"name": {"ID of a node": "value"}}.
 * NULL if a node doesn't answer. Some nodes repeat a name as it was requested, others use their own
 * spelling. */
static json_t *config_ask(struct cli *cli, struct cli_nodes *nodes, const char *pattern)
{
    struct bytes argv[] = { BYTES("CONFIG"), BYTES("GET"), bytes_of(pattern) }, name, value;
    json_t *directives = json_object();
    cli_nodes_ask(cli, nodes, argv, 3);
    for (size_t i = 0; i < nodes->count; i++) {
        const struct cli_node *node = &nodes->items[i];
        if (node->error[0] != '\0') {
            cli_fail(cli, CLI_PROBLEM, "%s: %s%s", node->name, node->error,
                nodes->count > 1 && node->reply == NULL
                    ? "; to leave that node out, select the others with --at"
                    : "");
            json_decref(directives);
            return NULL;
        }
        for (size_t e = 0; e + 1 < node->reply->elements; e += 2) {
            if (!reply_text(node->reply->element[e], &name) ||
                !reply_text(node->reply->element[e + 1], &value))
                continue;
            char *key = text_to_lower(memory_copy_as_text(name.data, name.len));
            json_t *values = json_object_get(directives, key);
            if (values == NULL && json_object_set_new(directives, key, json_object()) == 0)
                values = json_object_get(directives, key);
            free(key);
            json_object_set_new(values, node->id.text, json_stringn(value.data, value.len));
        }
    }
    return directives;
}

static int config_compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Nodes list their directives in any order. */
static json_t *config_sort(json_t *directives)
{
    const char **names = memory_alloc((json_object_size(directives) + 1) * sizeof *names), *name;
    json_t *sorted = json_object(), *values;
    size_t count = 0;
    json_object_foreach(directives, name, values)
    {
        names[count++] = name;
    }
    qsort(names, count, sizeof *names, config_compare_names);
    for (size_t i = 0; i < count; i++)
        json_object_set(sorted, names[i], json_object_get(directives, names[i]));
    free(names);
    json_decref(directives);
    return sorted;
}

static bool config_differs(json_t *values)
{
    const char *id, *first = NULL;
    json_t *value;
    json_object_foreach(values, id, value)
    {
        if (first != NULL && strcmp(first, json_string_value(value)) != 0)
            return true;
        first = json_string_value(value);
    }
    return false;
}

/* The nodes with one value: "7001, 7002". */
static void config_write_names(
    struct buffer *out, const struct cli_nodes *nodes, json_t *values, const char *value)
{
    const char *comma = "";
    for (size_t i = 0; i < nodes->count; i++) {
        const char *has = json_string_value(json_object_get(values, nodes->items[i].id.text));
        if (has != NULL && strcmp(has, value) == 0) {
            buffer_printf(out, "%s%s", comma, nodes->items[i].name);
            comma = ", ";
        }
    }
}

/* One line for the value that all nodes have, or one for each value with the nodes that have it. */
static void config_write_values(
    struct buffer *out, const struct cli_nodes *nodes, const char *name, json_t *values)
{
    bool secret = secret_words_is_directive(name), differs = config_differs(values);
    json_t *shown = json_object();
    const char *id;
    json_t *value;
    cli_reply_write_clean(out, name);
    json_object_foreach(values, id, value)
    {
        const char *text = json_string_value(value);
        if (json_object_get(shown, text) != NULL)
            continue;
        json_object_set_new(shown, text, json_true());
        text = secret && text[0] != '\0' ? "(not shown)" : text[0] != '\0' ? text : "\"\"";
        buffer_append_text(out, differs ? "\n    " : " ");
        cli_reply_write_clean(out, text);
        if (differs) {
            buffer_append_text(out, "  on ");
            config_write_names(out, nodes, values, json_string_value(value));
        }
    }
    buffer_append_char(out, '\n');
    json_decref(shown);
}

/* Takes the passwords out of what --json prints. */
static void config_hide(json_t *values)
{
    const char *id;
    json_t *value;
    json_object_foreach(values, id, value)
    {
        if (json_string_length(value) > 0)
            json_string_set(value, "(not shown)");
    }
}

static int config_show(
    struct cli *cli, struct cli_nodes *nodes, const char *pattern, bool only_differences)
{
    struct buffer out = {};
    const char *name;
    void *next;
    json_t *values, *directives = config_ask(cli, nodes, pattern);
    if (directives == NULL)
        return CLI_PROBLEM;
    config_drop_second_names(directives);
    directives = config_sort(directives);
    json_object_foreach_safe(directives, next, name, values)
    {
        if (only_differences && (config_change_is_own(name) || !config_differs(values))) {
            json_object_del(directives, name);
            continue;
        }
        config_write_values(&out, nodes, name, values);
        if (secret_words_is_directive(name))
            config_hide(values);
    }
    size_t count = json_object_size(directives);
    cli_set(cli, "directives", directives);
    cli_print_buffer(cli, &out);
    buffer_free(&out);
    if (only_differences)
        return count == 0 ? CLI_DONE
                          : cli_fail(cli, CLI_PROBLEM, "%zu directive%s", count,
                                count == 1 ? " differs" : "s differ");
    return count > 0 ? CLI_DONE
                     : cli_fail(cli, CLI_PROBLEM, "no directive matches \"%.100s\"", pattern);
}

/* --- changes --- */

/* These nodes, followed by all others in the cluster. */
static struct config_node *config_targets(
    const struct cli *cli, const struct cli_nodes *nodes, size_t *count)
{
    const struct model *model = cli->model;
    struct config_node *targets =
        memory_alloc_zeroed(nodes->count + model->node_count, sizeof *targets);
    for (*count = 0; *count < nodes->count; ++*count) {
        struct config_node *target = &targets[*count];
        target->id = nodes->items[*count].id;
        target->address = nodes->items[*count].address;
        snprintf(target->name, sizeof target->name, "%s", nodes->items[*count].name);
    }
    for (int i = 0; i < (int)model->node_count; i++) {
        size_t known = 0;
        while (known < nodes->count && !node_id_equal(&targets[known].id, &model->nodes[i]->id))
            known++;
        if (known == nodes->count) {
            struct config_node *target = &targets[(*count)++];
            target->id = model->nodes[i]->id;
            target->address = model->nodes[i]->address;
            target->address.bus_port = model->nodes[i]->announced.bus_port;
            model_node_name(model, i, target->name, sizeof target->name);
        }
    }
    return targets;
}

struct config_run {
    bool ended;
    char error[400]; /* empty: none */
};

static void config_on_end(void *context, const char *error)
{
    struct config_run *run = context;
    run->ended = true;
    snprintf(run->error, sizeof run->error, "%s", error != NULL ? error : "");
}

static bool config_has_ended(void *context)
{
    return ((const struct config_run *)context)->ended;
}

/* Prints a change; in JSON the directive has the values "from" and "to". */
static void config_announce(
    struct cli *cli, const struct cli_nodes *nodes, const struct config_request *request)
{
    struct buffer out = {};
    json_t *from = json_deep_copy(request->from), *to = json_deep_copy(request->to);
    buffer_append_text(&out, "now: ");
    config_write_values(&out, nodes, request->directive, from);
    buffer_append_text(&out, "new: ");
    config_write_values(&out, nodes, request->directive, to);
    if (config_change_note(request->directive) != NULL)
        buffer_printf(&out, "note: %s\n", config_change_note(request->directive));
    if (request->undo && request->rewrite)
        buffer_append_text(&out, "the nodes' configuration files are rewritten, too\n");
    out.len--; /* the last newline */
    cli_announce(cli, "%.*s", (int)out.len, out.data);
    buffer_free(&out);
    if (secret_words_is_directive(request->directive)) {
        config_hide(from);
        config_hide(to);
    }
    cli_set(
        cli, "directives", json_pack("{s:{s:o,s:o}}", request->directive, "from", from, "to", to));
}

/* Adds the old values, by which a change that was undone is recognized. If they are the new ones as
 * well, they can't show that. */
static void config_add_before(json_t *about, const struct config_request *request)
{
    json_t *values = json_deep_copy(request->to);
    json_object_update_existing(values, (json_t *)request->from);
    if (!json_equal(values, request->to))
        json_object_set_new(about, "before", json_pack("{s:O}", request->directive, values));
    json_decref(values);
}

/* `slotctl resume` changes all nodes, or undoes the change. Passwords aren't kept for that. */
static json_t *config_about(const struct config_request *request, bool accepts_loss)
{
    struct buffer at = {}, line = {}, back = {};
    char summary[120];
    json_t *ids = json_array(), *lines = json_array(), *backs = json_array();
    const char *id, *value = "";
    bool secret = secret_words_is_directive(request->directive);
    json_t *to;
    json_object_foreach((json_t *)request->to, id, to)
    {
        value = secret ? SECRET_WORDS_PLACEHOLDER : json_string_value(to);
        buffer_printf(&at, "%s%s", at.len > 0 ? "," : " --at ", id);
        json_array_append_new(ids, json_string(id));
    }
    buffer_terminate(&at);
    buffer_printf(&line, "config set %s%s%s%s -- ", request->directive, at.data,
        request->rewrite ? " --rewrite" : "", accepts_loss ? " --accept-loss" : "");
    words_quote(&line, bytes_of(value));
    buffer_printf(&back, "config undo %s%s --unfinished ", request->directive, at.data);
    words_quote(&back, bytes_of(value));
    json_array_append_new(lines, json_stringn(line.data, line.len));
    if (!secret)
        json_array_append_new(backs, json_stringn(back.data, back.len));
    snprintf(summary, sizeof summary, "set %.60s on %zu node%s", request->directive,
        json_array_size(ids), json_array_size(ids) == 1 ? "" : "s");
    buffer_free(&at);
    buffer_free(&line);
    buffer_free(&back);
    json_t *about = operation_about_command("config set", summary, lines, backs, ids, json_array());
    if (!secret)
        config_add_before(about, request);
    return secret ? operation_about_without_password(about) : about;
}

struct config_job {
    struct cli *cli;
    const struct config_request *request;
};

/* Makes the change. */
static int config_change_all(void *context)
{
    const struct config_job *job = context;
    struct cli *cli = job->cli;
    struct config_run run = { .ended = false };
    struct error error;
    struct config_change *change =
        config_change_start(cli->client, job->request, config_on_end, &run, &error);
    if (change == NULL) {
        operation_file_undone(cli->file);
        return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    }
    client_run_until(cli->client, config_has_ended, &run, -1);
    if (run.ended && config_change_is_undone(change))
        operation_file_undone(cli->file);
    config_change_free(change);
    return run.error[0] == '\0' ? CLI_DONE : cli_fail(cli, CLI_PROBLEM, "%s", run.error);
}

/* A node that has missed its poll may have answered CONFIG GET since. It would appear to have no
 * keys to lose. */
static bool config_has_unpolled(const struct model *model, const struct cli_nodes *nodes)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->contact != MODEL_ANSWERED &&
            cli_nodes_include(nodes, &model->nodes[i]->id))
            return true;
    return false;
}

/* Shows the change, and asks. Returns an exit code. */
static int config_confirm(struct cli *cli, const struct cli_nodes *nodes,
    const struct config_request *request, bool accepts_loss)
{
    struct error error;
    if (!config_change_check(request, &error))
        return cli_fail(cli, CLI_USAGE, "%s (--at NODE)", error.text);
    if (config_has_unpolled(cli->model, nodes) && cli_model(cli) == NULL)
        return CLI_NO_CONNECTION;
    move_recount_run(cli->model); /* the change may overwrite files that have lost keys */
    config_announce(cli, nodes, request);
    struct config_loss loss = config_loss_find(cli->model, request->directive, request->to, NULL);
    if (loss.text[0] != '\0')
        cli_announce(cli, "warning: %s", loss.text);
    if (cli->options.dry_run)
        return CLI_DONE;
    if (loss.text[0] != '\0' && cli->options.yes && !accepts_loss)
        return cli_fail(cli, CLI_PROBLEM,
            "nothing was changed: %s. Run config %s with --accept-loss, or omit --yes and confirm "
            "it at the prompt",
            loss.text, request->undo ? "undo" : "set");
    if (!cli_plan_confirm(cli, "Change it?"))
        return CLI_NOT_CONFIRMED;
    loss = config_loss_find(cli->model, request->directive, request->to, &loss);
    if (loss.kinds == 0)
        return CLI_DONE;
    cli_plan_fail_outdated(cli, loss.text);
    return CLI_NOT_CONFIRMED;
}

static bool config_aofs_are_complete(void *context)
{
    const struct model *model = context;
    for (size_t i = 0; i < model->node_count; i++)
        if (finding_has_figures(model->nodes[i]) &&
            model->nodes[i]->figures.aof == MODEL_AOF_INCOMPLETE)
            return false;
    return true;
}

/* The advice after a crash relies on what each node was last seen to save. A new append-only file
 * counts only once it is complete. */
static void config_remember_persistence(struct cli *cli)
{
    enum { REWRITE_MS = 2000 };
    struct error error;
    model_poll_ask_settings(cli->model);
    if (!model_poll_refresh(cli->model, &error))
        return;
    client_run_until(cli->client, config_aofs_are_complete, cli->model, REWRITE_MS);
    last_seen_update(cli->model, false);
}

static int config_change_run(struct cli *cli, const struct cli_nodes *nodes,
    const struct cli_arguments *arguments, struct config_request *request)
{
    struct config_node *targets = config_targets(cli, nodes, &request->count);
    struct config_job job = { cli, request };
    bool accepts_loss = arguments->values[CONFIG_ACCEPT_LOSS] != NULL;
    request->nodes = targets;
    request->rewrite |= arguments->values[CONFIG_REWRITE] != NULL;
    int code = config_confirm(cli, nodes, request, accepts_loss);
    if (code == CLI_DONE && !cli->options.dry_run)
        code = request->undo ? config_change_all(&job)
                             : cli_plan_run_whole(cli, config_about(request, accepts_loss),
                                   config_change_all, &job);
    free(targets);
    if (!cli->options.dry_run &&
        (strcmp(request->directive, "appendonly") == 0 || strcmp(request->directive, "save") == 0))
        config_remember_persistence(cli);
    if (code == CLI_DONE && !request->undo && !request->rewrite &&
        config_change_note(request->directive) != NULL)
        cli_announce(cli,
            "warning: without --rewrite, %s may revert at the next restart, "
            "and the node would then start with outdated data or none at all. "
            "slotctl check may not detect this",
            request->directive);
    if (code == CLI_DONE && !cli->options.dry_run)
        cli_print(cli, "done%s\n",
            request->undo ? ""
            : request->rewrite
                ? "; after a restart, a node's command line or an included file can override it"
                : "; --rewrite also writes it to the nodes' configuration files");
    return code;
}

static int config_set(struct cli *cli, struct cli_nodes *nodes,
    const struct cli_arguments *arguments, const char *name)
{
    const char *value = arguments->words[2];
    json_t *directives = config_ask(cli, nodes, name);
    if (directives == NULL)
        return CLI_PROBLEM;
    json_t *from = json_object_get(directives, name), *to = json_object();
    int code;
    if (from == NULL) {
        code = cli_fail(cli, CLI_USAGE, "there is no directive \"%.100s\"", name);
    } else {
        for (size_t i = 0; i < nodes->count; i++)
            json_object_set_new(to, nodes->items[i].id.text, json_string(value));
        code = config_change_run(cli, nodes, arguments,
            &(struct config_request){ .directive = name, .from = from, .to = to });
    }
    json_decref(to);
    json_decref(directives);
    return code;
}

/* The change may have given nodes an address at which they are unreachable. Those that still answer
 * at their previous address are asked there. */
static void config_find_nodes(struct cli *cli, struct cli_nodes *nodes, const json_t *addresses)
{
    static const struct bytes myid[] = { BYTES("CLUSTER"), BYTES("MYID") };
    for (size_t i = 0; i < nodes->count; i++) {
        struct cli_node *node = &nodes->items[i], before = *node;
        const char *address = json_string_value(json_object_get(addresses, node->id.text));
        struct bytes id;
        struct error error;
        before.reply = NULL;
        if (address == NULL || !address_parse(bytes_of(address), &before.address, &error) ||
            address_equal(&before.address, &node->address))
            continue;
        if (cli_node_ask(cli, &before, myid, 2) && reply_text(before.reply, &id) &&
            bytes_is(id, node->id.text))
            node->address = before.address;
        freeReplyObject(before.reply);
    }
}

/* Keeps only the nodes that a change has values for. The others needn't answer: an earlier change
 * may have made them unreachable. None of them may have a reply yet. */
static void config_keep_changed(struct cli_nodes *nodes, const json_t *values)
{
    size_t kept = 0;
    for (size_t i = 0; i < nodes->count; i++)
        if (json_object_get(values, nodes->items[i].id.text) != NULL)
            nodes->items[kept++] = nodes->items[i];
    nodes->count = kept;
}

/* name NULL: the last change of any directive. */
static int config_undo(struct cli *cli, struct cli_nodes *nodes,
    const struct cli_arguments *arguments, const char *name)
{
    const char *unfinished = arguments->values[CONFIG_UNFINISHED];
    struct error error;
    size_t count;
    struct config_node *targets = config_targets(cli, nodes, &count);
    json_t *kept = config_change_last_of(targets, nodes->count, name, &error);
    for (size_t i = nodes->count; i < count && kept != NULL; i++) /* --at leaves them out */
        json_object_del(json_object_get(kept, "values"), targets[i].id.text);
    free(targets);
    const char *attempted = json_string_value(json_object_get(kept, "unfinished"));
    if (kept != NULL && unfinished != NULL &&
        (attempted == NULL || strcmp(attempted, unfinished) != 0)) {
        json_decref(kept);
        return cli_fail(cli, CLI_PROBLEM,
            "nothing was changed: this change has already been undone, or a later one has "
            "replaced it");
    }
    if (kept == NULL)
        return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    name = json_string_value(json_object_get(kept, "name"));
    bool rewrite = json_is_true(json_object_get(kept, "rewritten"));
    config_keep_changed(nodes, json_object_get(kept, "values"));
    config_find_nodes(cli, nodes, json_object_get(kept, "addresses"));
    json_t *directives = config_ask(cli, nodes, name), *to = json_object_get(kept, "values");
    int code = CLI_PROBLEM;
    if (directives != NULL) {
        json_t *from = json_object_get(directives, name);
        code = config_change_run(cli, nodes, arguments,
            &(struct config_request){
                .directive = name, .from = from, .to = to, .rewrite = rewrite, .undo = true });
    }
    json_decref(directives);
    json_decref(kept);
    return code;
}

/* --- the command --- */

enum config_verb { GET, DIFF, SET, UNDO, VERBS };

/* VERBS: there is no such verb, or it takes a different number of words. */
static enum config_verb config_find_verb(const struct cli_arguments *arguments)
{
    static const struct {
        const char *name;
        int least, most; /* words */
    } verbs[] = { { "get", 2, 2 }, { "diff", 1, 1 }, { "set", 3, 3 }, { "undo", 1, 2 } };
    for (int verb = 0; verb < VERBS; verb++)
        if (strcmp(arguments->words[0], verbs[verb].name) == 0 &&
            arguments->count >= verbs[verb].least && arguments->count <= verbs[verb].most)
            return (enum config_verb)verb;
    return VERBS;
}

static int config_check(struct cli *cli, const struct cli_arguments *arguments)
{
    if (config_find_verb(arguments) == VERBS)
        return cli_fail(cli, CLI_USAGE, "usage: slotctl config %s", cli->command->usage);
    if (arguments->values[CONFIG_UNFINISHED] != NULL && config_find_verb(arguments) != UNDO)
        return cli_fail(cli, CLI_USAGE, "--unfinished can only be used with undo");
    return CLI_DONE;
}

static int config_run(struct cli *cli, const struct cli_arguments *arguments)
{
    enum config_verb verb = config_find_verb(arguments);
    struct cli_nodes nodes;
    struct error error;
    if ((verb == SET || verb == UNDO) && !cli->options.dry_run &&
        !read_only_permits(&cli->options.client, &error))
        return cli_fail(cli, CLI_NOT_CONFIRMED, "%s; --dry-run shows the plan", error.text);
    const char *name = arguments->count > 1 ? text_to_lower(arguments->words[1]) : NULL;
    int code = cli_nodes_choose(cli, "--at", arguments->values[CONFIG_AT], &nodes);
    if (code == CLI_DONE && verb == SET)
        code = config_set(cli, &nodes, arguments, name);
    else if (code == CLI_DONE && verb == UNDO)
        code = config_undo(cli, &nodes, arguments, name);
    else if (code == CLI_DONE)
        code = config_show(cli, &nodes, verb == GET ? name : "*", verb == DIFF);
    cli_nodes_free(&nodes);
    return code;
}

static const struct cli_field config_fields[] = {
    { "directives", "{directive: {ID of a node: value}}; with set and undo {directive: {from: "
                    "{ID of a node: value}, to: ...}}" },
    {},
};

const struct cli_command config_command = {
    .name = "config",
    .usage = "get PATTERN | diff | set NAME VALUE | undo [NAME]",
    .summary = "show, compare and change the configuration of all nodes",
    .description =
        "get shows the values on all nodes; diff shows only those that differ but should be equal. "
        "set changes a directive on all nodes, or on none if any node rejects it or would "
        "no longer accept connections from slotctl. undo reverts the "
        "last set, or the last set of NAME, also in the configuration files if --rewrite has "
        "written it there; passwords aren't stored, so they can't be reverted. requirepass is "
        "not set if ACL rules have given the default user other passwords. If slotctl foresees "
        "that a node would evict keys, or that a replica could synchronize or be elected with a "
        "loss of data, --yes also requires --accept-loss.",
    .options = { [CONFIG_AT] = { "--at", "primaries|replicas|A,B", "only these nodes (default all)",
                     .is_list = true },
        [CONFIG_REWRITE] = { "--rewrite", NULL,
            "also write the new value to the nodes' configuration files" },
        [CONFIG_UNFINISHED] = { "--unfinished", "VALUE",
            "undo the last change only if it set this value and did not finish" },
        [CONFIG_ACCEPT_LOSS] = { "--accept-loss", NULL, "proceed even if keys would be lost" } },
    .examples = { { "slotctl -p 7001 config diff",
                      "Shows where the nodes' configuration differs." },
        { "slotctl -p 7001 config set maxmemory 2gb --rewrite",
            "Sets the memory limit on all nodes, and keeps it across restarts." } },
    .words_min = 1,
    .words_max = 3,
    .completion = "get|diff|set|undo",
    .fields = config_fields,
    .reads = true,
    .check = config_check,
    .run = config_run,
};
