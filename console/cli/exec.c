/* exec: sends one command to the node that has its key. */
#include "common/memory.h"
#include "console/cli/cli_changes.h"
#include "console/cli/cli_reply.h"
#include "console/cli/cli_route.h"
#include "console/client/reply.h"
#include <stdio.h>
#include <stdlib.h>

/* Appended to the UNKILLABLE error, which suggests SHUTDOWN NOSAVE. */
static const char exec_unkillable_warning[] =
    " Warning: SHUTDOWN NOSAVE loses all data that the node hasn't saved, and after a restart, its "
    "replicas could lose that data, too. First follow the advice of slotctl check.";

static int exec_confirm(struct cli *cli, const struct cli_arguments *arguments)
{
    struct cli_node node = { .address = cli->options.seed };
    char where[ADDRESS_TEXT_MAX];
    address_format(where, &node.address);
    int code = cli_changes_confirm(cli, &node, 1, arguments, where);
    freeReplyObject(node.reply);
    return code;
}

static int exec_shut_down(struct cli *cli, const struct bytes *argv, size_t argc)
{
    struct cli_node node = { .address = cli->options.seed };
    char where[ADDRESS_TEXT_MAX];
    int code = CLI_DONE;
    address_format(where, &node.address);
    cli_node_ask(cli, &node, argv, argc);
    if (cli_node_has_shut_down(cli, &node)) {
        cli_set(cli, "node", json_string(where));
        cli_set(cli, "reply", json_null());
        cli_print(cli, "%s has shut down\n", where);
    } else {
        code = cli_fail(cli, node.reply != NULL || node.lost ? CLI_PROBLEM : CLI_NO_CONNECTION,
            "%s: %s", where, node.error);
    }
    freeReplyObject(node.reply);
    return code;
}

static int exec_run(struct cli *cli, const struct cli_arguments *arguments)
{
    if (cli->options.dry_run) {
        cli_announce(cli, "would run %s on the node that owns its key", arguments->words[0]);
        return CLI_DONE;
    }
    int code = exec_confirm(cli, arguments);
    if (code != CLI_DONE)
        return code;
    struct bytes *argv = memory_alloc((size_t)arguments->count * sizeof *argv);
    for (int i = 0; i < arguments->count; i++)
        argv[i] = bytes_of(arguments->words[i]);
    struct address address = cli->options.seed;
    struct error error;
    size_t argc = (size_t)arguments->count;
    if (strcasecmp(arguments->words[0], "SHUTDOWN") == 0) {
        code = exec_shut_down(cli, argv, argc);
        free(argv);
        return code;
    }
    struct cli_route_request request = { argv, argc, .limit_ms = cli->options.timeout_ms };
    redisReply *reply = cli_route(cli, &request, &address, &error);
    free(argv);
    if (reply == NULL)
        return cli_fail(cli, CLI_NO_CONNECTION, "%s", error.text);
    char where[ADDRESS_TEXT_MAX];
    address_format(where, &address);
    cli_set(cli, "node", json_string(where));
    cli_set(cli, "reply", cli_reply_to_json(reply));
    if (reply_is_error(reply))
        code = cli_fail(cli, CLI_PROBLEM, "%s: %s%s", where, reply->str,
            reply_error_is(reply, "UNKILLABLE") ? exec_unkillable_warning : "");
    else
        cli_print_reply(cli, reply);
    freeReplyObject(reply);
    return code;
}

static const struct cli_field exec_fields[] = {
    { "node", "the address of the node that replied" },
    { "reply", "a string, a number, an array or null; an error in an array is {\"error\": text}; "
               "binary data is {\"hex\": digits}" },
    {},
};

const struct cli_command exec_command = {
    .name = "exec",
    .usage = "COMMAND [ARGUMENT...]",
    .summary = "run a Redis command on the node that owns its key",
    .description =
        "Sends the command to the node given with -h and -p, and follows redirects to the node "
        "that owns the key. Everything after exec's first argument is part of the Redis command, "
        "so slotctl's own options must come before exec. Commands that can change more than the "
        "keys they name, such as FLUSHALL and EVAL, require confirmation, or --yes.",
    .examples = { { "slotctl -p 7001 exec GET user:1000", "Prints the value of a key." } },
    .words_min = 1,
    .words_max = -1,
    .verbatim = true,
    .fields = exec_fields,
    .check = cli_changes_check,
    .reads = true,
    .run = exec_run,
};
