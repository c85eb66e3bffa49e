/* DEBUG, and its subcommand SLEEP. */
#include "server/command/debug.h"

#include "server/request/permission.h"
#include "server/sys/freeze.h"

#include <stdlib.h>

enum { NUMBER_MAX = 64 /* maximum length of the seconds argument */ };

/* DEBUG SLEEP seconds: a non-numeric argument counts as 0. */
static void debug_sleep(struct call *call)
{
    static const double longest = 86400; /* one day */
    struct bytes seconds = call->argv[2];
    char text[NUMBER_MAX + 1];
    size_t len = seconds.len < NUMBER_MAX ? seconds.len : NUMBER_MAX;
    memcpy(text, seconds.data, len);
    text[len] = '\0';
    double number = strtod(text, NULL);
    if (number > 0) /* not for NaN */
        freeze_process((int64_t)((number < longest ? number : longest) * 1e9));
    reply_ok(call->reply);
}

/* ---- The subcommands ---- */

static void debug_help(struct call *call);

static const struct debug_subcommand debug_own_subcommands[] = {
    { "sleep", debug_sleep, 3, 3, "SLEEP <seconds>",
        "    Stops the whole server for that time. Fractions of a second are allowed." },
    { "help", debug_help, 2, 2, "HELP", "    Prints this help." },
    {},
};

static const struct debug_subcommand *const debug_subcommand_tables[] = { debug_value_subcommands,
    debug_digest_subcommands, debug_data_subcommands, debug_reply_subcommands,
    debug_process_subcommands, debug_reload_subcommands, debug_own_subcommands };
enum { TABLES = sizeof(debug_subcommand_tables) / sizeof(debug_subcommand_tables[0]) };

static void debug_help(struct call *call)
{
    struct reply_mark mark = reply_deferred(call->reply);
    size_t lines = 1;
    reply_simple(call->reply, "DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
    for (size_t i = 0; i < TABLES; i++) {
        for (const struct debug_subcommand *row = debug_subcommand_tables[i]; row->name; row++) {
            reply_simple(call->reply, row->syntax);
            reply_simple(call->reply, row->summary);
            lines += 2;
        }
    }
    reply_deferred_array(call->reply, mark, lines);
}

static const struct debug_subcommand *debug_find_subcommand(const struct call *call)
{
    for (size_t i = 0; i < TABLES; i++) {
        for (const struct debug_subcommand *row = debug_subcommand_tables[i]; row->name; row++)
            if (bytes_is(call->argv[1], row->name) && call->argc >= row->least &&
                (row->most == 0 || call->argc <= row->most))
                return row;
    }
    return NULL;
}

/* DEBUG subcommand [argument ...] */
static void debug_command(struct call *call)
{
    if (!permission_has(call->session, CONFIG_ENABLE_DEBUG_COMMAND)) {
        reply_error(call->reply,
            "DEBUG command not allowed. If the enable-debug-command option is set to \"local\", "
            "you can run it from a local connection, otherwise you need to set this option in the "
            "configuration file, and then restart the server.");
        return;
    }
    const struct debug_subcommand *row = debug_find_subcommand(call);
    if (row)
        row->run(call);
    else
        call_error_subcommand(call);
}

/* clang-format off */
const struct command debug_commands[] = {
    { "debug", debug_command, -2,
        CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_PARKS | CMD_ALL_SLOTS,
        .group = "server",
        .since = "1.0.0",
        .summary = "Provides subcommands for testing the server and its clients",
        .is_internal = true,
        .complexity = "Depends on the subcommand" },
    {},
};
/* clang-format on */
