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
    "SYNC", "PSYNC", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE" };

/* Commands that change what later commands do on the same connection. */
static const char *const changes_sessions[] = { "MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH",
    "SELECT" };

/* The same, but these are useful on their own: in a shell, AUTH shows whether a password is
 * correct. */
static bool changes_is_setting(const struct cli_arguments *arguments)
{
    static const char *const names[][2] = { { "AUTH" }, { "HELLO" }, { "RESET" }, { "QUIT" },
        { "READONLY" }, { "READWRITE" }, { "ASKING" }, { "REPLCONF" }, { "SCRIPT", "DEBUG" },
        { "CLIENT", "CACHING" }, { "CLIENT", "CAPA" }, { "CLIENT", "IMPORT-SOURCE" },
        { "CLIENT", "NO-EVICT" }, { "CLIENT", "NO-TOUCH" }, { "CLIENT", "REPLY" },
        { "CLIENT", "TRACKING" } };
    const char *second = arguments->count > 1 ? arguments->words[1] : "";
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcasecmp(arguments->words[0], names[i][0]) == 0 &&
            (names[i][1] == NULL || strcasecmp(second, names[i][1]) == 0))
            return true;
    return false;
}

/* Whether slotctl would get no reply to this command itself, or one that it can't read. */
static bool changes_alters_replies(const struct cli_arguments *arguments)
{
    if (arguments->count > 1 && strcasecmp(arguments->words[0], "HELLO") == 0)
        return strcmp(arguments->words[1], "3") == 0;
    return arguments->count > 2 && strcasecmp(arguments->words[0], "CLIENT") == 0 &&
           strcasecmp(arguments->words[1], "REPLY") == 0 &&
           strcasecmp(arguments->words[2], "ON") != 0;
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
    if (strcasecmp(arguments->words[0], "WAIT") == 0 ||
        strcasecmp(arguments->words[0], "WAITAOF") == 0)
        return cli_fail(cli, CLI_USAGE,
            "%s covers only the writes on its own connection, but slotctl sends each command to "
            "the node that owns its key: use redis-cli",
            arguments->words[0]);
    if (cli->in_file && changes_is_setting(arguments))
        return cli_fail(cli, CLI_USAGE,
            "%s changes one connection, and the lines that follow may go to other nodes: specify "
            "options such as --user before batch, or use redis-cli",
            arguments->words[0]);
    if (changes_alters_replies(arguments))
        return cli_fail(cli, CLI_USAGE,
            "%s %s changes how the node replies on this connection, but slotctl needs a RESP2 "
            "reply to each command: use redis-cli",
            arguments->words[0], arguments->words[1]);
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

/* Whether the command may change more than the keys that it names, according to one node's reply to
 * COMMAND INFO for the subcommand and the command; if the reply doesn't say, it may. Since Redis 7
 * each subcommand has flags of its own ("config|set"). Scripts can do anything, whatever keys they
 * are given; they are the commands with movable keys that don't have the write flag, and either
 * lack the read flag or, like EVAL_RO, can't be called from a script. Sets *keyed if the command
 * has keys and no subcommands. */
static bool changes_read(const redisReply *reply, const char *subcommand, bool *keyed)
{
    if (reply->elements != 2)
        return !reply_error_is(reply, "NOAUTH"); /* with NOAUTH it can't run at all */
    bool is_subcommand = reply->element[0]->elements > 0;
    const redisReply *row = reply->element[!is_subcommand];
    if (row->elements <= CHANGES_FIRST_KEY) /* there is no such command */
        return false;
    const redisReply *flags = row->element[CHANGES_FLAGS];
    bool movable = changes_has_flag(flags, "movablekeys");
    *keyed |= !is_subcommand && row->element[CHANGES_FIRST_KEY]->integer > 0;
    if (strcasecmp(subcommand, "script|flush") == 0) /* its flags don't show this */
        return true;
    if (changes_has_flag(flags, "write") || changes_has_flag(flags, "admin"))
        return !movable && row->element[CHANGES_FIRST_KEY]->integer == 0;
    return movable && (!changes_has_flag(flags, "readonly") || changes_has_flag(flags, "noscript"));
}

/* Asks all nodes, because some may have a command that others lack: they may be other programs or
 * versions, or have renamed it. False: no node has answered. */
static bool changes_find(
    struct cli *cli, struct cli_nodes *nodes, const struct bytes *argv, size_t argc, bool *more)
{
    struct buffer subcommand = {};
    bool answered = false, keyed = false;
    buffer_printf(&subcommand, "%s|%.40s", argv[0].data, argc > 1 ? argv[1].data : "");
    buffer_terminate(&subcommand);
    struct bytes asked[] = { BYTES("COMMAND"), BYTES("INFO"), buffer_bytes(&subcommand), argv[0] };
    cli_nodes_ask(cli, nodes, asked, 4);
    *more = false;
    for (size_t i = 0; i < nodes->count; i++) {
        const redisReply *reply = nodes->items[i].reply;
        answered |= reply != NULL;
        *more |= reply != NULL && changes_read(reply, subcommand.data, &keyed);
    }
    /* What holds for CLUSTER with an unknown subcommand doesn't hold for CLUSTER RESET. */
    if (!*more && keyed)
        json_object_set_new(cli->harmless, argv[0].data, json_true());
    buffer_free(&subcommand);
    return answered;
}

int cli_changes_confirm(struct cli *cli, struct cli_node *nodes, size_t node_count,
    const struct cli_arguments *arguments, const char *where)
{
    size_t argc = (size_t)arguments->count;
    struct cli_nodes all = { .items = nodes, .count = node_count };
    bool read_only = cli->options.client.read_only, more = true, answered = true;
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
        answered = changes_find(cli, &all, argv, argc, &more);
    free(argv);
    if (!answered)
        return cli_fail(cli, CLI_NO_CONNECTION, "%s", nodes[0].error);
    snprintf(question, sizeof question, "Run %.60s on %.100s?", arguments->words[0], where);
    return !more || cli_plan_confirm(cli, question) ? CLI_DONE : CLI_NOT_CONFIRMED;
}
