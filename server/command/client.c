/* CLIENT: the subcommands about the calling client, and the table of all subcommands. The others
 * are in client_list.c, client_pause.c and client_tracking.c. */
#include "server/command/client.h"

#include "server/dispatch/block.h"
#include "server/dispatch/client_info.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"

#include "common/memory.h"
#include <stdlib.h>

/* ---- Names ---- */

static bool client_command_is_printable(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] < '!' || text.data[i] > '~')
            return false;
    return true;
}

bool client_command_check_name(struct call *call, struct bytes name)
{
    if (client_command_is_printable(name))
        return true;
    reply_error(call->reply, "Client names cannot contain spaces, newlines or special characters.");
    return false;
}

/* An empty name removes the old one. */
static void client_command_copy_name(char **place, struct bytes name)
{
    free(*place);
    *place = name.len > 0 ? memory_copy_as_text(name.data, name.len) : NULL;
}

void client_command_set_name(struct session *session, struct bytes name)
{
    client_command_copy_name(&session->name, name);
}

static void client_command_setname(struct call *call)
{
    if (!client_command_check_name(call, call->argv[2]))
        return;
    client_command_set_name(call->session, call->argv[2]);
    reply_ok(call->reply);
}

static void client_command_getname(struct call *call)
{
    if (call->session->name)
        reply_bulk_text(call->reply, call->session->name);
    else
        reply_null(call->reply);
}

static void client_command_setinfo(struct call *call)
{
    struct session *session = call->session;
    bool is_name = bytes_is(call->argv[2], "lib-name");
    if (!is_name && !bytes_is(call->argv[2], "lib-ver")) {
        reply_error(call->reply, "Unrecognized option '%.*s'", BYTES_SHOWN(call->argv[2], 64));
        return;
    }
    if (!client_command_is_printable(call->argv[3])) {
        reply_error(call->reply, "%s cannot contain spaces, newlines or special characters.",
            is_name ? "lib-name" : "lib-ver");
        return;
    }
    client_command_copy_name(
        is_name ? &session->library_name : &session->library_version, call->argv[3]);
    reply_ok(call->reply);
}

static void client_command_id(struct call *call)
{
    reply_integer(call->reply, (int64_t)call->session->id);
}

static void client_command_info(struct call *call)
{
    struct buffer line = {};
    if (!call->in_exec)
        call->session->last_command = call->entry->id + 1;
    client_describe(&line, call->session, call->now);
    buffer_append_char(&line, '\n');
    reply_verbatim(call->reply, "txt", buffer_bytes(&line));
    buffer_free(&line);
}

static void client_command_unblock(struct call *call)
{
    int64_t id;
    bool with_error = call->argc == 4 && bytes_is(call->argv[3], "error");
    if (call->argc > 4) {
        call_error_subcommand(call);
        return;
    }
    if (call->argc == 4 && !with_error && !bytes_is(call->argv[3], "timeout")) {
        reply_error(call->reply, "CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
        return;
    }
    if (call_integer(call, 2, &id))
        reply_integer(call->reply, id > 0 && block_unblock((uint64_t)id, with_error));
}

/* ---- Flags of the connection ---- */

static bool client_command_parse_on_off(struct call *call, bool *on)
{
    *on = bytes_is(call->argv[2], "on");
    if (*on || bytes_is(call->argv[2], "off"))
        return true;
    call_error_syntax(call);
    return false;
}

static void client_command_switch_flag(struct call *call, unsigned flag)
{
    bool on;
    if (!client_command_parse_on_off(call, &on))
        return;
    if (on)
        call->session->flags |= flag;
    else
        call->session->flags &= ~flag;
    reply_ok(call->reply);
}

static void client_command_no_evict(struct call *call)
{
    client_command_switch_flag(call, SESSION_NO_EVICT);
}

static void client_command_no_touch(struct call *call)
{
    client_command_switch_flag(call, SESSION_NO_TOUCH);
}

/* Unknown capabilities are ignored, so that newer clients can announce theirs. */
static void client_command_capa(struct call *call)
{
    for (int i = 2; i < call->argc; i++)
        if (bytes_is(call->argv[i], "redirect"))
            call->session->flags |= SESSION_REDIRECTS;
    reply_ok(call->reply);
}

static void client_command_reply(struct call *call)
{
    struct session *session = call->session;
    if (bytes_is(call->argv[2], "on")) {
        session->flags &= ~(unsigned)(SESSION_REPLY_OFF | SESSION_REPLY_SKIP_NEXT);
        session->reply.muted = false;
        reply_ok(call->reply);
    } else if (bytes_is(call->argv[2], "off")) {
        session->flags |= SESSION_REPLY_OFF;
        session->reply.muted = true;
    } else if (bytes_is(call->argv[2], "skip")) {
        if (!(session->flags & SESSION_REPLY_OFF))
            session->flags |= SESSION_REPLY_SKIP_NEXT;
    } else {
        call_error_syntax(call);
    }
}

/* ---- The table ---- */

enum {
    ANYONE = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
    ADMIN = ANYONE | CMD_ADMIN,
};

#define ROW(...) ROW_OF("connection", __VA_ARGS__)

static const char *const varies[] = { "nondeterministic_output", NULL };
static const struct command_arg on_off[] = { TOKEN("on", "ON"), TOKEN("off", "OFF"), {} };
static const struct command_arg on_off_skip[] = { TOKEN("on", "ON"), TOKEN("off", "OFF"),
    TOKEN("skip", "SKIP"), {} };
static const struct command_arg pause_modes[] = { TOKEN("write", "WRITE"), TOKEN("all", "ALL"),
    {} };
static const struct command_arg unblock_reasons[] = { TOKEN("timeout", "TIMEOUT"),
    TOKEN("error", "ERROR"), {} };
static const struct command_arg info_choices[] = { WITH("libname", ARG_STRING, "LIB-NAME"),
    WITH("libver", ARG_STRING, "LIB-VER"), {} };
static const struct command_arg yes_no[] = { TOKEN("yes", "YES"), TOKEN("no", "NO"), {} };
static const struct command_arg types[] = { TOKEN("normal", "NORMAL"), TOKEN("master", "MASTER"),
    TOKEN("primary", "PRIMARY"), TOKEN("slave", "SLAVE"), TOKEN("replica", "REPLICA"),
    TOKEN("pubsub", "PUBSUB"), {} };
static const struct command_arg filters[] = {
    { "client-id", ARG_INTEGER, ARG_OPTIONAL | ARG_MULTIPLE, "ID", 0, NULL, NULL },
    { "client-type", ARG_ONEOF, ARG_OPTIONAL, "TYPE", 0, NULL, types },
    OPTION("username", ARG_STRING, "USER", NULL),
    OPTION("ip:port", ARG_STRING, "ADDR", NULL),
    OPTION("ip:port", ARG_STRING, "LADDR", NULL),
    { "skipme", ARG_ONEOF, ARG_OPTIONAL, "SKIPME", 0, NULL, yes_no },
    OPTION("seconds", ARG_INTEGER, "MAXAGE", NULL),
    OPTION("seconds", ARG_INTEGER, "IDLE", "9.0.0"),
    OPTION("name", ARG_STRING, "NAME", "9.0.0"),
    OPTION("flags", ARG_STRING, "FLAGS", "9.0.0"),
    OPTION("lib-name", ARG_STRING, "LIB-NAME", "9.0.0"),
    OPTION("lib-ver", ARG_STRING, "LIB-VER", "9.0.0"),
    OPTION("db", ARG_INTEGER, "DB", "9.0.0"),
    OPTION("capa", ARG_STRING, "CAPA", "9.0.0"),
    OPTION("ip", ARG_STRING, "IP", "9.0.0"),
    { "client-id", ARG_INTEGER, ARG_OPTIONAL | ARG_MULTIPLE, "NOT-ID", 0, "9.0.0", NULL },
    { "client-type", ARG_ONEOF, ARG_OPTIONAL, "NOT-TYPE", 0, "9.0.0", types },
    OPTION("username", ARG_STRING, "NOT-USER", "9.0.0"),
    OPTION("ip:port", ARG_STRING, "NOT-ADDR", "9.0.0"),
    OPTION("ip:port", ARG_STRING, "NOT-LADDR", "9.0.0"),
    OPTION("name", ARG_STRING, "NOT-NAME", "9.0.0"),
    OPTION("flags", ARG_STRING, "NOT-FLAGS", "9.0.0"),
    OPTION("lib-name", ARG_STRING, "NOT-LIB-NAME", "9.0.0"),
    OPTION("lib-ver", ARG_STRING, "NOT-LIB-VER", "9.0.0"),
    OPTION("db", ARG_INTEGER, "NOT-DB", "9.0.0"),
    OPTION("capa", ARG_STRING, "NOT-CAPA", "9.0.0"),
    OPTION("ip", ARG_STRING, "NOT-IP", "9.0.0"),
    {},
};
static const struct command_arg kill_forms[] = { ARG("ip:port", ARG_STRING),
    { "new-format", ARG_BLOCK, 0, NULL, 0, NULL, filters }, {} };

static const struct command client_subcommands[] = {
    ROW("caching", client_command_caching, 3, ANYONE, "6.0.0", "O(1)",
        "Turns tracking on or off for the keys of the next command",
        .args = ARGS(CHOICE("mode", 0, yes_no))),
    ROW("capa", client_command_capa, -3, ANYONE | CMD_ALLOW_BUSY, "8.0.0", "O(1)",
        "Announces capabilities of this client. With `redirect`, a replica outside a cluster "
        "answers reads and writes with -REDIRECT and the address of its primary",
        .args = ARGS(ARG_MANY("capability", ARG_STRING))),
    ROW("getredir", client_command_getredir, 2, ANYONE, "6.0.0", "O(1)",
        "Returns the ID of the client that gets the invalidations of this connection"),
    ROW("getname", client_command_getname, 2, ANYONE, "2.6.9", "O(1)",
        "Returns the name of this connection"),
    ROW("help", call_help, 2, CMD_LOADING | CMD_STALE, "5.0.0", "O(1)", "Lists the subcommands"),
    ROW("id", client_command_id, 2, ANYONE, "5.0.0", "O(1)", "Returns the ID of this connection"),
    ROW("info", client_command_info, 2, ANYONE, "6.2.0", "O(1)",
        "Describes this connection as CLIENT LIST does", .tips = varies),
    ROW("kill", client_command_kill, -3, ADMIN | CMD_PARKS | CMD_AFTER_PARKED, "2.4.0",
        "O(N), N connections", "Closes the connections that match an address or filters",
        .history = HISTORY({ "2.8.12", "Takes filters" }, { "2.8.12", "New filter `ID`" },
            { "3.2.0", "New type `master`" },
            { "5.0.0", "New type `replica`, the same as `slave`" },
            { "6.2.0", "New filter `LADDR`" },
            { "8.0.0", "New filter `MAXAGE`; new type `primary`" },
            { "9.0.0", "New filters for all other properties of a client, and their negations" }),
        .args = ARGS(CHOICE("filter", 0, kill_forms))),
    ROW("list", client_command_list, -2, ADMIN | CMD_PARKS | CMD_AFTER_PARKED, "2.4.0",
        "O(N), N connections", "Lists the client connections, or those that match all filters",
        .tips = varies,
        .history = HISTORY({ "2.8.12", "New field `id`" }, { "5.0.0", "New option `TYPE`" },
            { "6.0.0", "New field `user`" },
            { "6.2.0", "New fields `argv-mem`, `tot-mem`, `laddr` and `redir`; new option `ID`" },
            { "7.0.0", "New fields `resp`, `multi-mem`, `rbs` and `rbp`" },
            { "7.0.3", "New field `ssub`" },
            { "8.0.0", "New fields `watch`, `tot-net-in`, `tot-net-out` and `tot-cmds`" },
            { "9.0.0", "New field `capa`; takes the filters of `CLIENT KILL`" }),
        .args = filters),
    ROW("no-evict", client_command_no_evict, 3, ADMIN, "7.0.0", "O(1)",
        "Protects this connection from being closed when clients use too much memory",
        .args = ARGS(CHOICE("enabled", 0, on_off))),
    ROW("no-touch", client_command_no_touch, 3, ANYONE, "7.2.0", "O(1)",
        "Stops the commands of this connection from updating access times of keys",
        .args = ARGS(CHOICE("enabled", 0, on_off))),
    ROW("pause", client_command_pause, -3, ADMIN | CMD_PARKS, "2.9.50", "O(1)",
        "Delays the commands of all clients, or only their writes, for a given number of "
        "milliseconds",
        .history = HISTORY({ "6.2.0", "New option `WRITE|ALL`" }),
        .args = ARGS(ARG("timeout", ARG_INTEGER),
            { "mode", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "6.2.0", pause_modes })),
    ROW("reply", client_command_reply, 3, ANYONE, "3.2.0", "O(1)",
        "Turns the replies to this connection on or off, or skips the next one",
        .args = ARGS(CHOICE("on_off_skip", 0, on_off_skip))),
    ROW("setinfo", client_command_setinfo, 4, ANYONE, "7.2.0", "O(1)",
        "Sets the name or version of the client library, for CLIENT LIST",
        .args = ARGS(CHOICE("attr", 0, info_choices))),
    ROW("setname", client_command_setname, 3, ANYONE, "2.6.9", "O(1)", "Names this connection",
        .args = ARGS(ARG("connection-name", ARG_STRING))),
    ROW("unblock", client_command_unblock, -3, ADMIN, "5.0.0", "O(log N), N connections",
        "Unblocks a client that is waiting in a blocking command",
        .args = ARGS(
            ARG("client-id", ARG_INTEGER), CHOICE("timeout_error", ARG_OPTIONAL, unblock_reasons))),
    ROW("tracking", client_command_tracking, -3, ANYONE, "6.0.0",
        "O(1), with options O(N), N prefixes",
        "Turns client-side caching on or off: the client is told when keys that it has read change",
        .args =
            ARGS(CHOICE("status", 0, on_off), OPTION("client-id", ARG_INTEGER, "REDIRECT", NULL),
                { "prefix", ARG_STRING, ARG_OPTIONAL | ARG_MULTIPLE | ARG_MULTIPLE_TOKEN, "PREFIX",
                    0, NULL, NULL },
                OPTION("bcast", ARG_PURE_TOKEN, "BCAST", NULL),
                OPTION("optin", ARG_PURE_TOKEN, "OPTIN", NULL),
                OPTION("optout", ARG_PURE_TOKEN, "OPTOUT", NULL),
                OPTION("noloop", ARG_PURE_TOKEN, "NOLOOP", NULL))),
    ROW("trackinginfo", client_command_trackinginfo, 2, ANYONE, "6.2.0", "O(1)",
        "Returns the tracking options of this connection"),
    ROW("unpause", client_command_unpause, 2, ADMIN | CMD_AFTER_PARKED, "6.2.0",
        "O(N), N paused clients", "Ends a pause and lets the delayed commands run"),
    {},
};

const struct command client_commands[] = {
    ROW("client", NULL, -2, CMD_KEEPS_CACHING, "2.4.0", "Depends on the subcommand",
        "Manages client connections", .subcommands = client_subcommands),
    {},
};
