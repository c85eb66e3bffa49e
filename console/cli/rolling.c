/* rolling: runs a command for each node in turn, to restart or upgrade them all without an outage.
 * A primary first hands over to a replica, and the next node's turn comes when all replicas are in
 * sync. */
#include "common/memory.h"
#include "common/text.h"
#include "common/words.h"
#include "console/cli/cli_interrupt.h"
#include "console/cli/cli_nodes.h"
#include "console/cli/cli_plan.h"
#include "console/cli/rolling_check.h"
#include "console/cli/rolling_run.h"
#include "console/cli/rolling_sync.h"
#include "console/cli/rolling_to.h"
#include "console/cli/wait.h"
#include "console/client/client.h"
#include "console/client/secret_words.h"
#include "console/client/shell_words.h"
#include "console/model/changes.h"
#include "console/model/lost_keys.h"
#include "console/model/poll.h"
#include "console/operation/interrupted.h"
#include "console/operation/operation_about.h"
#include "console/operation/operation_file.h"
#include "console/operation/started.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>

enum { ROLLING_AT, ROLLING_TO, ROLLING_FULL_SYNC, ROLLING_NO_RESTART };

/* Appends the word, with {host}, {port} and {id} replaced by those of the node. */
static void rolling_write_word(struct buffer *out, const char *word, const struct cli_node *node)
{
    while (*word != '\0') {
        if (strncmp(word, "{host}", 6) == 0) {
            buffer_append_text(out, node->address.ip);
            word += 6;
        } else if (strncmp(word, "{port}", 6) == 0) {
            buffer_printf(out, "%u", node->address.port);
            word += 6;
        } else if (strncmp(word, "{id}", 4) == 0) {
            buffer_append_text(out, node->id.text);
            word += 4;
        } else {
            buffer_append_char(out, *word++);
        }
    }
    buffer_append_char(out, '\0');
}

static struct address rolling_own_address(const struct model *model, const struct cli_node *node)
{
    int index = model_find_id(model, &node->id);
    return index != MODEL_NOBODY ? model_node_own_address(model->nodes[index]) : node->address;
}

/* The command for this node. The caller frees the words and the array with rolling_free_words. */
static char **rolling_words(
    const struct model *model, const struct cli_arguments *arguments, const struct cli_node *node)
{
    struct cli_node named = { .id = node->id, .address = rolling_own_address(model, node) };
    char **words = memory_alloc_zeroed((size_t)arguments->count + 1, sizeof *words);
    for (int i = 0; i < arguments->count; i++) {
        struct buffer word = {};
        rolling_write_word(&word, arguments->words[i], &named);
        words[i] = word.data;
    }
    return words;
}

static void rolling_free_words(char **words)
{
    for (size_t i = 0; words[i] != NULL; i++)
        free(words[i]);
    free(words);
}

/* Appends the words without their passwords. Returns whether they have any. */
static bool rolling_write_command(char *const *words, size_t count,
    void (*quote)(struct buffer *out, struct bytes word), struct buffer *out)
{
    struct bytes *all = memory_alloc(count * sizeof *all);
    for (size_t i = 0; i < count; i++)
        all[i] = bytes_of(words[i]);
    bool secret = secret_words_write(all, count, quote, out);
    free(all);
    return secret;
}

static void rolling_announce(
    struct cli *cli, const struct cli_node *node, char **words, size_t count)
{
    struct buffer line = {};
    rolling_write_command(words, count, shell_words_quote, &line);
    cli_announce(cli, "%s: %.*s", node->name, (int)line.len, line.data);
    buffer_free(&line);
}

/* The program's name for messages. By mistake, it may be NAME=PASSWORD or a whole command. */
static const char *rolling_program(char **words)
{
    struct bytes name = bytes_of(words[0]);
    return secret_words_is_hidden(&name, 0) ? "*" : words[0];
}

static int rolling_run_words(struct cli *cli, const struct cli_node *node, char **words)
{
    const char *name = rolling_program(words);
    int status = rolling_run_command(cli->client, words);
    if (status < 0)
        return cli_fail(cli, CLI_PROBLEM, "can't run %.100s: %s", name, strerror(errno));
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return CLI_DONE;
    return WIFEXITED(status) ? cli_fail(cli, CLI_PROBLEM, "%s: %.100s exited with code %d",
                                   node->name, name, WEXITSTATUS(status))
                             : cli_fail(cli, CLI_PROBLEM, "%s: %.100s was killed by signal %d",
                                   node->name, name, WTERMSIG(status));
}

/* Makes a replica take over from a primary with slots. */
static int rolling_hand_over(struct cli *cli, const struct cli_node *node)
{
    struct plan plan;
    struct error error;
    const struct model *model = cli_model(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    int index = model_find_id(model, &node->id);
    if (index == MODEL_NOBODY || model->nodes[index]->replica ||
        model->nodes[index]->slot_count == 0)
        return CLI_DONE;
    return plan_failover(model, index, PLAN_FAILOVER_PLAIN, &plan, &error)
               ? cli_plan_run(cli, &plan)
               : cli_fail(cli, CLI_PROBLEM, "%s", error.text);
}

/* A command that restarts the old program succeeds, too. */
static int rolling_check_program(struct cli *cli, const struct cli_node *node, const char *program)
{
    if (cli_model(cli) == NULL)
        return CLI_NO_CONNECTION;
    if (rolling_to_runs(cli->model, &node->id, program))
        return CLI_DONE;
    int index = model_find_id(cli->model, &node->id);
    return cli_fail(cli, CLI_PROBLEM, "%s runs %s after the command, not %s", node->name,
        index != MODEL_NOBODY ? cli->model->nodes[index]->figures.version : "an unknown program",
        program);
}

/* A value from CONFIG SET doesn't survive a restart unless it is in the configuration file. The
 * user may also be restarting the nodes in order to change it, so this is only a warning. */
static void rolling_warn_of_changed_settings(
    struct cli *cli, const struct cli_node *node, const struct model_settings *before)
{
    int index = model_find_id(cli->model, &node->id);
    for (enum setting s = 0; index != MODEL_NOBODY && s < SETTING_COUNT; s++) {
        const struct model_settings *now = &cli->model->nodes[index]->settings;
        char change[2 * sizeof now->values[s] + 40] = "changed";
        if (!before->known[s] || !now->known[s] || strcmp(before->values[s], now->values[s]) == 0)
            continue;
        if (!setting_is_secret(s))
            text_print(change, sizeof change, "changed from \"%s\" to \"%s\"", before->values[s],
                now->values[s]);
        else if (now->values[s][0] == '\0')
            text_print(change, sizeof change, "been removed");
        cli_announce(cli,
            "warning: %s of %s has %s. If that wasn't intended, correct the node's configuration "
            "file or command line",
            setting_name(s), node->name, change);
    }
}

struct rolling {
    struct cli *cli;
    const struct cli_arguments *arguments;
    const struct cli_nodes *nodes;
    const struct cli_nodes *named; /* by --full-sync */
    size_t done;                   /* finished nodes; also the index of the current one */
    bool syncs;                    /* that node needs a full sync: see rolling_sync.h */
    bool commands_checked;         /* see rolling_to_check_commands */
};

/* A switch to slotd is allowed for a replica that lacks writes, and has to repair it. */
static bool rolling_needs_sync(const struct rolling *rolling)
{
    const struct model *model = rolling->cli->model;
    const struct node_id *id = &rolling->nodes->items[rolling->done].id;
    bool to_slotd = rolling_to_is_slotd(rolling->arguments->values[ROLLING_TO]);
    return cli_nodes_include(rolling->named, id) || rolling_sync_is_needed(model, id, to_slotd) ||
           (to_slotd && rolling_sync_lacks_writes(model, id));
}

/* With --full-sync, the command for the last node may be `true`. */
static bool rolling_expects_restart(const struct rolling *rolling)
{
    return rolling->arguments->values[ROLLING_NO_RESTART] == NULL &&
           (rolling->done + 1 < rolling->nodes->count ||
               !cli_nodes_include(rolling->named, &rolling->nodes->items[rolling->done].id));
}

static int rolling_do_node(struct rolling *rolling)
{
    struct cli *cli = rolling->cli;
    const struct cli_node *node = &rolling->nodes->items[rolling->done];
    const char *program = rolling->arguments->values[ROLLING_TO];
    char **words = rolling_words(cli->model, rolling->arguments, node);
    int64_t begun = client_wall_clock();
    model_poll_ask_settings(cli->model);
    changes_announce(cli->model, &node->address, 1);
    int code = rolling_hand_over(cli, node);
    if (code == CLI_DONE)
        code = rolling_check_others(cli, node);
    if (code == CLI_DONE)
        code = rolling_check_node(cli, node, program, rolling->syncs);
    struct rolling_sync before = {};
    struct model_settings settings = {};
    json_t *run_ids = rolling_check_run_ids(cli->model);
    if (code == CLI_DONE) {
        settings = cli->model->nodes[model_find_id(cli->model, &node->id)]->settings;
        rolling->syncs = rolling_needs_sync(rolling); /* another replica may have taken over */
        before =
            rolling_sync_begin(cli->model, &node->id, cli_nodes_include(rolling->named, &node->id));
        cli_print(cli, "%zu of %zu  %s: %s\n", rolling->done + 1, rolling->nodes->count, node->name,
            rolling_program(words));
        fflush(stdout);
        code = rolling_run_words(cli, node, words);
        started_remember(&node->id);
    }
    rolling_free_words(words);
    if (code == CLI_DONE && rolling_expects_restart(rolling))
        code = rolling_check_await_stop(cli, node, before.run_id);
    if (code == CLI_DONE)
        code = wait_until_cluster_is(cli, WAIT_SYNCED, -1);
    /* A primary may crash while its only replica is being restarted. Further restarts could then
     * overwrite the files that still have its keys. */
    if (code == CLI_DONE)
        code = cli_check_losses(cli, begun);
    else if (!cli_interrupt_has_arrived())
        model_poll_refresh(cli->model, NULL); /* for rolling_name_rest */
    if (code == CLI_DONE && rolling_expects_restart(rolling))
        code = rolling_check_restarted(cli, node, run_ids);
    rolling_warn_of_changed_settings(cli, node, &settings);
    if (before.version[0] != '\0')
        rolling->syncs |= rolling_sync_has_become_needed(
            cli->model, &node->id, &before, rolling_to_is_slotd(program));
    if (code == CLI_DONE && rolling->syncs)
        code = rolling_sync_finish(cli, node, &before);
    if (code == CLI_DONE && rolling->syncs && before.is_required)
        interrupted_forget_unsynced(cli->model, &node->id);
    rolling_sync_expect(cli->model, &node->id, false);
    if (code == CLI_DONE)
        code = rolling_check_restarts(cli, node, run_ids);
    json_decref(run_ids);
    return code == CLI_DONE && program != NULL ? rolling_check_program(cli, node, program) : code;
}

/* Replicas come first, so that those that take over are already upgraded. */
static void rolling_sort(const struct model *model, struct cli_nodes *nodes)
{
    size_t replicas = 0;
    for (size_t i = 0; i < nodes->count; i++) {
        int index = model_find_id(model, &nodes->items[i].id);
        if (index != MODEL_NOBODY && model->nodes[index]->replica) {
            struct cli_node node = nodes->items[i];
            memmove(
                &nodes->items[replicas + 1], &nodes->items[replicas], (i - replicas) * sizeof node);
            nodes->items[replicas++] = node;
        }
    }
}

/* Appends the options that name the remaining nodes, and those of them that need a full sync. */
static void rolling_write_rest(const struct rolling *rolling, bool by_id, struct buffer *out)
{
    struct buffer synced = {};
    size_t start = out->len;
    for (size_t i = rolling->done; i < rolling->nodes->count; i++) {
        const struct cli_node *node = &rolling->nodes->items[i];
        const char *name = by_id ? node->id.text : node->name;
        if (!by_id && model_find_id(rolling->cli->model, &node->id) == MODEL_NOBODY)
            continue; /* it has left the cluster, so its name would be refused */
        buffer_printf(out, "%s%s", out->len > start ? "," : "--at ", name);
        if (cli_nodes_include(rolling->named, &node->id) || (i == rolling->done && rolling->syncs))
            buffer_printf(&synced, "%s%s", synced.len > 0 ? "," : " --full-sync ", name);
    }
    buffer_append(out, synced.data, synced.len);
    buffer_free(&synced);
}

/* Adds to the error how to continue. */
static void rolling_name_rest(const struct rolling *rolling)
{
    const struct model *model = rolling->cli->model;
    const struct cli_node *node = &rolling->nodes->items[rolling->done];
    int index = model_find_id(model, &node->id);
    struct buffer error = {}, rest = {};
    buffer_printf(&error, "%s\n", rolling->cli->error);
    if (rolling->syncs && index != MODEL_NOBODY && model->nodes[index]->replica)
        buffer_printf(&error,
            "%s may lack writes, so don't fail over to it before it has had a full sync, unless "
            "slotctl check advises that because its primary has failed\n",
            node->name);
    int primary =
        index != MODEL_NOBODY ? model_find_id(model, &model->nodes[index]->primary) : MODEL_NOBODY;
    if (primary != MODEL_NOBODY && !model->nodes[index]->figures.link_up &&
        !model_node_reads_all(model->nodes[index], model->nodes[primary]))
        buffer_printf(&error,
            "rolling can't continue until all replicas are in sync. If %s can't read the data of "
            "its primary, first upgrade it by hand, or use slotctl replace\n",
            node->name);
    if (model->log.loss_count > 0)
        buffer_append_text(&error, "don't continue before you know why keys were lost, and make "
                                   "sure that the command restarts only one node\n");
    if (model->log.loss_count > 0 || lost_keys_are_in_doubt(model))
        buffer_append_text(
            &error, "a primary is missing keys: run slotctl check before you start any node\n");
    rolling_write_rest(rolling, false, &rest);
    if (rest.len > 0)
        buffer_printf(
            &error, "to continue with the remaining nodes: %.*s", (int)rest.len, rest.data);
    else
        buffer_append_text(&error, "there are no remaining nodes");
    buffer_free(&rest);
    cli_fail(rolling->cli, CLI_PROBLEM, "%.*s", (int)error.len, error.data);
    buffer_free(&error);
}

static int rolling_do_next(void *context)
{
    struct rolling *rolling = context;
    const char *program = rolling->arguments->values[ROLLING_TO];
    int code = program != NULL && !rolling->commands_checked
                   ? rolling_to_check_commands(rolling->cli, program, &rolling->commands_checked)
                   : CLI_DONE;
    return code == CLI_DONE ? rolling_do_node(rolling) : code;
}

/* The current node's run ID, or null if an earlier restart may have hidden skipped writes. Until it
 * is restarted, the node reports such writes itself. */
static json_t *rolling_complete_run_id(const struct rolling *rolling)
{
    const struct model *model = rolling->cli->model;
    int index = model_find_id(model, &rolling->nodes->items[rolling->done].id);
    const struct model_node *node = index != MODEL_NOBODY ? model->nodes[index] : NULL;
    return node == NULL || node->unsynced_by != 0 ||
                   (node->replica && cli_nodes_include(rolling->named, &node->id))
               ? json_null()
               : json_string(node->run_id);
}

/* The work that remains when it is this node's turn. */
static json_t *rolling_about(const struct rolling *rolling)
{
    const struct cli_nodes *nodes = rolling->nodes;
    const struct cli_arguments *arguments = rolling->arguments;
    size_t done = rolling->done;
    struct buffer line = {};
    char summary[100];
    json_t *changes = json_array();
    buffer_append_text(&line, "rolling ");
    if (arguments->values[ROLLING_TO] != NULL)
        buffer_printf(&line, "--to %s ", arguments->values[ROLLING_TO]);
    if (arguments->values[ROLLING_NO_RESTART] != NULL)
        buffer_append_text(&line, "--no-restart ");
    rolling_write_rest(rolling, true, &line);
    for (size_t i = done; i < nodes->count; i++)
        json_array_append_new(changes, json_string(nodes->items[i].id.text));
    buffer_append_char(&line, ' ');
    size_t command_at = line.len;
    bool secret =
        rolling_write_command(arguments->words, (size_t)arguments->count, words_quote, &line);
    buffer_terminate(&line);
    snprintf(
        summary, sizeof summary, "run a command for each node (%zu left)", nodes->count - done);
    json_t *about = operation_about_command(
        "rolling", summary, json_pack("[s]", line.data), json_array(), changes, json_array());
    json_object_set_new(about, "for_each_node", json_string(line.data + command_at));
    if (rolling->syncs)
        json_object_set_new(about, "full_sync", json_string(nodes->items[done].id.text));
    json_object_set_new(about, "complete_run_id", rolling_complete_run_id(rolling));
    buffer_free(&line);
    return secret ? operation_about_without_password(about) : about;
}

static int rolling_do_all(struct cli *cli, const struct cli_nodes *nodes,
    const struct cli_nodes *named, const struct cli_arguments *arguments)
{
    struct rolling rolling = { .cli = cli, .arguments = arguments, .nodes = nodes, .named = named };
    bool yes = cli->options.yes;
    cli->options.yes = true; /* for the failovers */
    int code = rolling_check_disk_space(cli);
    if (code == CLI_DONE)
        code = wait_until_cluster_is(cli, WAIT_SYNCED, -1);
    while (code == CLI_DONE && rolling.done < nodes->count) {
        rolling.syncs = rolling_needs_sync(&rolling);
        code = cli_plan_run_whole(cli, rolling_about(&rolling), rolling_do_next, &rolling);
        if (code != CLI_DONE)
            break;
        rolling.done++;
        /* The file that `resume` has taken lists this node. The next turn gets a new one. */
        operation_file_close(cli->file, OPERATION_SUCCEEDED, "");
        cli->file = NULL;
    }
    cli->options.yes = yes;
    if (code != CLI_DONE)
        rolling_name_rest(&rolling);
    cli_set(cli, "nodes_done", json_integer((json_int_t)rolling.done));
    return code;
}

static bool rolling_has_placeholder(const struct cli_arguments *arguments, const char *placeholder)
{
    for (int i = 0; i < arguments->count; i++)
        if (strstr(arguments->words[i], placeholder) != NULL)
            return true;
    return false;
}

/* A command that names only a host may restart all nodes there, including a primary that hasn't
 * handed over. */
static int rolling_check_hosts(
    struct cli *cli, const struct cli_nodes *nodes, const struct cli_arguments *arguments)
{
    if (!rolling_has_placeholder(arguments, "{host}") ||
        rolling_has_placeholder(arguments, "{port}") || rolling_has_placeholder(arguments, "{id}"))
        return CLI_DONE;
    for (size_t i = 0; i < nodes->count; i++) {
        const struct cli_node *node = &nodes->items[i];
        struct address own = rolling_own_address(cli->model, node);
        for (int n = 0; n < (int)cli->model->node_count; n++) {
            const struct model_node *other = cli->model->nodes[n];
            if (!node_id_equal(&other->id, &node->id) &&
                strcmp(model_node_own_address(other).ip, own.ip) == 0)
                return cli_fail(cli, CLI_USAGE,
                    "%s and %s have the same host, so this command could restart both at once. Use "
                    "{port} or {id} in it, so that it restarts only one node",
                    node->name, finding_node_name(cli->model, n).text);
        }
    }
    return CLI_DONE;
}

/* Leaves out the nodes that already run the program, unless they need a full sync, and
 * checks that it can replace the others. */
static int rolling_prepare_replacement(
    struct cli *cli, struct cli_nodes *nodes, const struct cli_nodes *named, const char *program)
{
    size_t left = 0;
    bool checked;
    for (size_t i = 0; i < nodes->count; i++)
        if (!rolling_to_runs(cli->model, &nodes->items[i].id, program) ||
            cli_nodes_include(named, &nodes->items[i].id) ||
            cli->model->nodes[model_find_id(cli->model, &nodes->items[i].id)]->unsynced_by != 0)
            nodes->items[left++] = nodes->items[i];
    nodes->count = left;
    if (left == 0) {
        cli_print(cli, "Nothing to do: the nodes already run %s.\n", program);
        cli_set(cli, "nodes_done", json_integer(0));
        return CLI_DONE;
    }
    int code = rolling_to_check_nodes(cli, nodes, program);
    if (code == CLI_DONE)
        code = rolling_to_check_commands(cli, program, &checked);
    if (code == CLI_DONE)
        cli_print(cli, "%zu %s will run %s. Each primary first hands over to a replica.\n%s", left,
            left == 1 ? "node" : "nodes", program,
            checked ? ""
                    : "After the first node, slotctl checks that it has the commands that your "
                      "clients use.\n");
    return code;
}

static int rolling_check_options(struct cli *cli, const struct cli_arguments *arguments)
{
    const char *program = arguments->values[ROLLING_TO];
    if (program == NULL || strcmp(program, "slotd") == 0 || strcmp(program, "redis") == 0 ||
        strcmp(program, "valkey") == 0)
        return CLI_DONE;
    return cli_fail(cli, CLI_USAGE, "--to must be slotd, redis or valkey, not \"%.60s\"", program);
}

/* Reads --full-sync. */
static int rolling_choose_synced(
    struct cli *cli, const char *which, const struct cli_nodes *nodes, struct cli_nodes *named)
{
    int code = cli_nodes_choose(cli, "--full-sync", which, named);
    for (size_t i = 0; code == CLI_DONE && i < named->count; i++) {
        const struct cli_node *item = &named->items[i];
        const struct model_node *node = cli->model->nodes[model_find_id(cli->model, &item->id)];
        if (!cli_nodes_include(nodes, &item->id))
            code = cli_fail(cli, CLI_USAGE, "--full-sync names %s, but --at doesn't", item->name);
        else if (!node->replica && node->slot_count == 0)
            code = cli_fail(cli, CLI_PROBLEM,
                "%s is no longer a replica, perhaps because its full sync was interrupted. Add it "
                "to its shard again with slotctl add %s:%u --to PRIMARY, and then repeat this "
                "command",
                item->name, item->address.ip, item->address.port);
    }
    return code;
}

static int rolling_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct cli_nodes nodes, named = {};
    if (cli_model_with_losses(cli) == NULL)
        return CLI_NO_CONNECTION;
    int code = cli_nodes_choose(cli, "--at", arguments->values[ROLLING_AT], &nodes);
    if (code == CLI_DONE && arguments->values[ROLLING_FULL_SYNC] != NULL)
        code = rolling_choose_synced(cli, arguments->values[ROLLING_FULL_SYNC], &nodes, &named);
    for (size_t i = 0; i < named.count; i++)
        rolling_sync_expect(cli->model, &named.items[i].id, true);
    if (code == CLI_DONE)
        code = rolling_check_all_answer(cli);
    if (code == CLI_DONE && arguments->values[ROLLING_TO] != NULL)
        code = rolling_prepare_replacement(cli, &nodes, &named, arguments->values[ROLLING_TO]);
    if (code == CLI_DONE)
        code = rolling_check_hosts(cli, &nodes, arguments);
    if (code == CLI_DONE)
        code = rolling_check_plan(cli, &nodes, &named, arguments->values[ROLLING_TO]);
    if (code == CLI_DONE && nodes.count > 0) {
        rolling_sort(cli->model, &nodes);
        for (size_t i = 0; i < nodes.count; i++) {
            char **words = rolling_words(cli->model, arguments, &nodes.items[i]);
            rolling_announce(cli, &nodes.items[i], words, (size_t)arguments->count);
            rolling_free_words(words);
        }
        if (!cli->options.dry_run)
            code = cli_plan_confirm(cli, "Run these commands, one after the other?")
                       ? rolling_do_all(cli, &nodes, &named, arguments)
                       : CLI_NOT_CONFIRMED;
    }
    for (size_t i = 0; i < named.count; i++) /* for the next command of a batch */
        rolling_sync_expect(cli->model, &named.items[i].id, false);
    cli_nodes_free(&named);
    cli_nodes_free(&nodes);
    return code;
}

static const struct cli_field rolling_fields[] = {
    { "nodes_done", "number of nodes for which the command was run" },
    { "waited_ms", "duration of the last wait for replicas, in milliseconds" },
    {},
};

const struct cli_command rolling_command = {
    .name = "rolling",
    .usage = "[--at NODES] [--to PROGRAM] [--full-sync NODES] [--no-restart] COMMAND [ARGUMENT...]",
    .summary = "restart or upgrade one node at a time, by running a command",
    .description =
        "Runs the command on this machine, once for each node: replicas first, then each primary "
        "after a replica has taken over from it. {host}, {port} and {id} in the arguments are "
        "replaced with the values that the node announces. The command must restart only that "
        "node. slotctl stops if the node is still running 20 seconds after the command has "
        "returned. If several nodes share a host, a "
        "command that uses {host} must also use {port} or {id}. "
        "slotctl continues with the next node when all nodes answer and all replicas are in sync. "
        "It stops if any other node has been restarted meanwhile. "
        "Nothing is run if a node is down at the start, if one of these primaries has no replica, "
        "or if a replica lacks JSON documents. Other users can see the command's "
        "arguments while it runs, so pass passwords in its environment. slotctl doesn't store a "
        "password among the arguments, so resume can't continue such a command.\n"
        "With --to, the command must restart the node with that program. Nodes that already run it "
        "are skipped. Nothing is run if the cluster has data that the program can't load, and no "
        "further node is restarted if the program lacks a command that clients have used.\n"
        "A node that is older than its primary may skip writes until it is upgraded. If it doesn't "
        "get a full sync after the upgrade, slotctl deletes its keys to force one. It can't take "
        "over until that sync has finished.",
    .options = { [ROLLING_AT] = { "--at", "primaries|replicas|A,B",
                     "only these nodes (default all)", .is_list = true },
        [ROLLING_TO] = { "--to", "slotd|redis|valkey", "the server program to switch to" },
        [ROLLING_FULL_SYNC] = { "--full-sync", "A,B",
            "make sure that these nodes have a full sync after their command", .is_list = true },
        [ROLLING_NO_RESTART] = { "--no-restart", NULL,
            "the command isn't meant to restart the nodes" } },
    .examples = { { "slotctl -p 7001 rolling ssh {host} systemctl restart slotd@{port}",
                      "Restarts all nodes without downtime." },
        { "slotctl -p 7001 rolling --to slotd ssh {host} systemctl restart redis-server",
            "Replaces Redis with slotd, once the service has been changed to start slotd." } },
    .words_min = 1,
    .words_max = -1,
    .verbatim = true,
    .fields = rolling_fields,
    .plans = true,
    .check = rolling_check_options,
    .run = rolling_run,
};
