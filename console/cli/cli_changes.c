#include "console/cli/cli_changes.h"

#include "common/memory.h"
#include "console/cli/cli_plan.h"
#include "console/client/read_only.h"
#include "console/client/reply.h"
#include <stdio.h>
#include <stdlib.h>

enum { CHANGES_FLAGS = 2, CHANGES_FIRST_KEY = 3 /* in a row of COMMAND INFO */ };

/* Commands after which a node sends more than one answer. */
static const char *const changes_streams[] = { "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "MONITOR",
    "SYNC", "PSYNC" };

/* Commands that change what those behind them do on the same connection. */
static const char *const changes_sessions[] = { "MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH",
    "SELECT" };

/* The same, but they are of use alone: in a shell, AUTH tells whether a password is right. */
static bool changes_is_setting(const struct cli_arguments *arguments)
{
    static const char *const names[] = { "AUTH", "HELLO", "RESET", "READONLY", "ASKING" };
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcasecmp(arguments->words[0], names[i]) == 0)
            return true;
    return arguments->count > 1 && strcasecmp(arguments->words[0], "CLIENT") == 0 &&
           strcasecmp(arguments->words[1], "REPLY") == 0;
}

int cli_changes_check(struct cli *cli, const struct cli_arguments *arguments)
{
    for (size_t i = 0; i < sizeof changes_streams / sizeof *changes_streams; i++)
        if (strcasecmp(arguments->words[0], changes_streams[i]) == 0)
            return cli_fail(cli, CLI_USAGE,
                "%s supports only commands with a single reply, and %s has many: use redis-cli",
                cli->command->name, changes_streams[i]);
    for (size_t i = 0; i < sizeof changes_sessions / sizeof *changes_sessions; i++)
        if (strcasecmp(arguments->words[0], changes_sessions[i]) == 0)
            return cli_fail(cli, CLI_USAGE,
                "%s affects later commands on the same connection, but slotctl sends each command "
                "to the node that owns its key: use a script (EVAL) or redis-cli",
                changes_sessions[i]);
    if (cli->in_file && changes_is_setting(arguments))
        return cli_fail(cli, CLI_USAGE,
            "%s changes one connection, and the lines that follow may go to other nodes: specify "
            "options such as --user before batch, or use redis-cli",
            arguments->words[0]);
    return CLI_DONE;
}

static bool changes_has_flag(const redisReply *flags, const char *flag)
{
    struct bytes text;
    for (size_t i = 0; i < flags->elements; i++)
        if (reply_text(flags->element[i], &text) && bytes_is(text, flag))
            return true;
    return false;
}

/* Finds out whether the command may change more than the keys that it names; where the node doesn't
 * tell, it may. Since Redis 7 each subcommand has flags of its own ("config|set"). Scripts can do
 * anything, whatever keys they are given; they are the commands with keys that have neither the flag
 * of writes nor that of reads. False: there was no answer. */
static bool changes_find(
    struct cli *cli, struct cli_node *node, const struct bytes *argv, size_t argc, bool *more)
{
    char subcommand[100];
    snprintf(
        subcommand, sizeof subcommand, "%.40s|%.40s", argv[0].data, argc > 1 ? argv[1].data : "");
    struct bytes asked[] = { BYTES("COMMAND"), BYTES("INFO"), bytes_of(subcommand), argv[0] };
    if (!cli_node_ask(cli, node, asked, 4) || node->reply->elements != 2) {
        *more = !reply_error_is(node->reply, "NOAUTH"); /* then it can't do anything */
        return node->reply != NULL;
    }
    bool is_subcommand = node->reply->element[0]->elements > 0;
    const redisReply *row = node->reply->element[!is_subcommand];
    *more = false;
    if (row->elements <= CHANGES_FIRST_KEY) /* there is no such command */
        return true;
    const redisReply *flags = row->element[CHANGES_FLAGS];
    bool movable = changes_has_flag(flags, "movablekeys");
    if (strcasecmp(subcommand, "script|flush") == 0) /* its flags don't tell */
        *more = true;
    else if (changes_has_flag(flags, "write") || changes_has_flag(flags, "admin"))
        *more = !movable && row->element[CHANGES_FIRST_KEY]->integer == 0;
    else
        *more = movable && !changes_has_flag(flags, "readonly");
    /* What holds for CLUSTER with an unknown subcommand doesn't hold for CLUSTER RESET. */
    if (!*more && !is_subcommand && row->element[CHANGES_FIRST_KEY]->integer > 0)
        json_object_set_new(cli->harmless, argv[0].data, json_true());
    return true;
}

int cli_changes_confirm(struct cli *cli, struct cli_node *nodes, size_t node_count,
    const struct cli_arguments *arguments, const char *where)
{
    size_t argc = (size_t)arguments->count, i = 0;
    bool read_only = cli->options.client.read_only, more = true;
    char question[200];
    struct bytes *argv = memory_alloc(argc * sizeof *argv);
    for (size_t a = 0; a < argc; a++)
        argv[a] = bytes_of(arguments->words[a]);
    if (read_only_allows(argv, argc))
        more = false;
    else if (!read_only &&
             (cli->options.yes || json_object_get(cli->harmless, argv[0].data) != NULL))
        more = false;
    else if (!read_only)
        while (i < node_count && !changes_find(cli, &nodes[i], argv, argc, &more))
            i++;
    free(argv);
    if (i == node_count)
        return cli_fail(cli, CLI_NO_CONNECTION, "%s", nodes[0].error);
    snprintf(question, sizeof question, "Run %.60s on %.100s?", arguments->words[0], where);
    return !more || cli_plan_confirm(cli, question) ? CLI_DONE : CLI_NOT_CONFIRMED;
}
