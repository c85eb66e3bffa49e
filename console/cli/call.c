/* call: sends one command to many nodes, and shows each answer. */
#include "common/memory.h"
#include "console/cli/cli_changes.h"
#include "console/cli/cli_reply.h"
#include "console/client/reply.h"
#include <stdio.h>
#include <stdlib.h>

enum { CALL_AT };

/* A one-line reply is printed after the node's name, a longer one below it. */
static void call_print(const struct cli *cli, const struct cli_node *node, int width)
{
    struct buffer text = {}, out = {};
    if (node->error[0] != '\0')
        buffer_printf(&text, "%s%s%s\n", cli->color ? "\033[31m" : "", node->error,
            cli->color ? "\033[0m" : "");
    else if (node->reply == NULL)
        buffer_append_text(&text, "has shut down\n");
    else
        cli_reply_write(&text, node->reply);
    const char *at = text.data, *end = text.data + text.len;
    if (memchr(at, '\n', text.len) == end - 1) {
        buffer_printf(&out, "%-*s  ", width, node->name);
        buffer_append(&out, text.data, text.len);
    } else {
        buffer_printf(&out, "%s\n", node->name);
        while (at < end) {
            const char *next = memchr(at, '\n', (size_t)(end - at));
            buffer_append_text(&out, "  ");
            buffer_append(&out, at, (size_t)(next + 1 - at));
            at = next + 1;
        }
    }
    cli_print_buffer(cli, &out);
    buffer_free(&out);
    buffer_free(&text);
}

static int call_report(struct cli *cli, const struct cli_nodes *nodes)
{
    json_t *answers = json_array();
    size_t failed = 0;
    int width = 0;
    for (size_t i = 0; i < nodes->count; i++)
        width =
            (int)strlen(nodes->items[i].name) > width ? (int)strlen(nodes->items[i].name) : width;
    for (size_t i = 0; i < nodes->count; i++) {
        const struct cli_node *node = &nodes->items[i];
        json_t *answer = cli_node_to_json(node);
        if (node->error[0] != '\0')
            json_object_set_new(answer, "error", json_string(node->error));
        else
            json_object_set_new(answer, "reply",
                node->reply != NULL ? cli_reply_to_json(node->reply) : json_null());
        json_array_append_new(answers, answer);
        failed += node->error[0] != '\0';
        call_print(cli, node, width);
    }
    cli_set(cli, "nodes", answers);
    return failed == 0 ? CLI_DONE
                       : cli_fail(cli, CLI_PROBLEM, "the command failed on %zu of %zu nodes",
                             failed, nodes->count);
}

static int call_send(
    struct cli *cli, struct cli_nodes *nodes, const struct cli_arguments *arguments)
{
    struct bytes *argv = memory_alloc((size_t)arguments->count * sizeof *argv);
    for (int i = 0; i < arguments->count; i++)
        argv[i] = bytes_of(arguments->words[i]);
    cli_nodes_ask(cli, nodes, argv, (size_t)arguments->count);
    free(argv);
    for (size_t i = 0; strcasecmp(arguments->words[0], "SHUTDOWN") == 0 && i < nodes->count; i++)
        cli_node_has_shut_down(cli, &nodes->items[i]);
    return call_report(cli, nodes);
}

static int call_run(struct cli *cli, const struct cli_arguments *arguments)
{
    struct cli_nodes nodes;
    int code = cli_nodes_choose(cli, "--at", arguments->values[CALL_AT], &nodes);
    if (code == CLI_DONE && cli->options.dry_run) {
        for (size_t i = 0; i < nodes.count; i++)
            cli_announce(cli, "%s would run %s", nodes.items[i].name, arguments->words[0]);
    } else if (code == CLI_DONE) {
        char where[40];
        snprintf(where, sizeof where, "%zu node%s", nodes.count, nodes.count == 1 ? "" : "s");
        code = cli_changes_confirm(cli, nodes.items, nodes.count, arguments, where);
        if (code == CLI_DONE)
            code = call_send(cli, &nodes, arguments);
    }
    cli_nodes_free(&nodes);
    return code;
}

static const struct cli_field call_fields[] = {
    { "nodes", "id, address, and either reply (as for exec) or error" },
    {},
};

const struct cli_command call_command = {
    .name = "call",
    .usage = "[--at NODES] COMMAND [ARGUMENT...]",
    .summary = "run a Redis command on all nodes, or on some",
    .description =
        "Sends the command to all nodes at once, and prints each reply. Commands that can change "
        "more than the keys they name require confirmation, or --yes. Everything after call's "
        "first argument is part of the Redis command, so options must come before it. The exit "
        "code is 1 if a node doesn't answer or replies with an error.",
    .options = { [CALL_AT] = { "--at", "primaries|replicas|A,B", "only these nodes (default all)",
                     .is_list = true } },
    .examples = { { "slotctl -p 7001 call DBSIZE", "Prints the number of keys on each node." },
        { "slotctl -p 7001 call --at replicas CONFIG SET save ''",
            "Stops the replicas from saving RDB files." } },
    .words_min = 1,
    .words_max = -1,
    .verbatim = true,
    .fields = call_fields,
    .check = cli_changes_check,
    .reads = true,
    .run = call_run,
};
