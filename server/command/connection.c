/* Commands about the connection to the server: PING, HELLO, AUTH, SELECT and the like, and TIME.
 * CLIENT is in client.c. */
#include "server/command/client.h"
#include "server/dispatch/acl_access.h"
#include "server/dispatch/admission.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/transaction.h"
#include "server/pubsub/channel.h"
#include "server/pubsub/monitor.h"
#include "server/pubsub/tracking.h"
#include "server/request/call.h"
#include "server/request/command_rows.h"
#include "server/request/condition.h"
#include "server/request/info.h"
#include "server/sys/clock.h"

#include "common/number.h"

static void connection_command_ping(struct call *call)
{
    bool listens = call->session->flags & SESSION_SUBSCRIBED && call->reply->protocol == 2;
    if (call->argc > 2) {
        call_error_arity(call);
    } else if (listens) {
        reply_array(call->reply, 2);
        reply_bulk_text(call->reply, "pong");
        reply_bulk(call->reply, call->argc == 2 ? call->argv[1] : (struct bytes){ "", 0 });
    } else if (call->argc == 2) {
        reply_bulk(call->reply, call->argv[1]);
    } else {
        reply_simple(call->reply, "PONG");
    }
}

static void connection_command_echo(struct call *call)
{
    reply_bulk(call->reply, call->argv[1]);
}

static void connection_command_quit(struct call *call)
{
    reply_ok(call->reply);
    call->session->flags |= SESSION_CLOSE_AFTER_REPLY;
}

static void connection_command_select(struct call *call)
{
    int64_t number;
    if (!call_integer(call, 1, &number))
        return;
    if (dispatch_refuses_databases(call) && number != 0) {
        reply_error(call->reply, "SELECT is not allowed in cluster mode");
    } else if (number < 0 || number >= store_databases(call->store)) {
        reply_error(call->reply, "DB index is out of range");
    } else {
        call->session->database = (unsigned)number;
        reply_ok(call->reply);
    }
}

/* ---- AUTH ---- */

static void connection_command_auth(struct call *call)
{
    if (call->argc > 3) {
        call_error_syntax(call);
        return;
    }
    if (call->argc == 2 && acl_default_is_nopass()) {
        reply_error(call->reply,
            "AUTH <password> called without any password configured for the default user. Are you "
            "sure your configuration is correct?");
        return;
    }
    struct bytes user = call->argc == 3 ? call->argv[1] : BYTES("default");
    if (acl_login(call, user, call->argv[call->argc - 1]))
        reply_ok(call->reply);
}

/* ---- HELLO [protover [AUTH user password] [SETNAME name]] ---- */

static void connection_command_reply_hello(struct call *call)
{
    bool replica = condition_all() & CONDITION_REPLICA;
    struct reply *reply = call->reply;
    reply_map(reply, 7);
    reply_bulk_text(reply, "server");
    reply_bulk_text(reply, "redis");
    reply_bulk_text(reply, "version");
    reply_bulk_text(reply, INFO_REDIS_VERSION);
    reply_bulk_text(reply, "proto");
    reply_integer(reply, reply->protocol);
    reply_bulk_text(reply, "id");
    reply_integer(reply, (int64_t)call->session->id);
    reply_bulk_text(reply, "mode");
    reply_bulk_text(reply, dispatch_is_cluster() ? "cluster" : "standalone");
    reply_bulk_text(reply, "role");
    reply_bulk_text(reply, replica ? "replica" : "master");
    reply_bulk_text(reply, "modules");
    reply_array(reply, 0);
}

static void connection_command_hello(struct call *call)
{
    int64_t version = call->reply->protocol;
    if (call->argc >= 2 && (!number_parse(call->argv[1], &version) || version < 2 || version > 3)) {
        if (!number_parse(call->argv[1], &version))
            reply_error(call->reply, "Protocol version is not an integer or out of range");
        else
            reply_error(call->reply, "NOPROTO unsupported protocol version");
        return;
    }
    struct bytes name = { NULL, 0 };
    const struct bytes *login = NULL; /* user and password; nothing changes until parsing ends */
    for (int i = 2; i < call->argc; i++) {
        int more = call->argc - 1 - i;
        if (bytes_is(call->argv[i], "AUTH") && more >= 2) {
            login = &call->argv[i + 1];
            i += 2;
        } else if (bytes_is(call->argv[i], "SETNAME") && more >= 1) {
            name = call->argv[++i];
            if (!client_command_check_name(call, name))
                return;
        } else {
            reply_error(
                call->reply, "Syntax error in HELLO option '%.*s'", BYTES_SHOWN(call->argv[i], 64));
            return;
        }
    }
    if (login && !acl_login(call, login[0], login[1]))
        return;
    if (admission_needs_password(call->session)) {
        reply_error(call->reply,
            "NOAUTH HELLO must be called with the client already authenticated, otherwise the "
            "HELLO AUTH <user> <pass> option can be used to authenticate the client and select the "
            "RESP protocol version at the same time");
        return;
    }
    if (name.data)
        client_command_set_name(call->session, name);
    call->reply->protocol = (uint8_t)version;
    connection_command_reply_hello(call);
}

static void connection_command_reset(struct call *call)
{
    struct session *session = call->session;
    bool muted =
        session->reply.muted && !(session->flags & SESSION_REPLY_OFF); /* by CLIENT REPLY SKIP */
    transaction_discard(session);
    push_drain(session->executor);
    monitor_stop(session);
    tracking_stop(session);
    channel_unsubscribe_all(session);
    session->flags &= ~(unsigned)(SESSION_ASKING | SESSION_READONLY | SESSION_NO_TOUCH |
                                  SESSION_NO_EVICT | SESSION_REPLY_OFF | SESSION_REPLY_SKIP_NEXT);
    acl_session_begin(session);
    session->database = 0;
    client_command_set_name(session, (struct bytes){ "", 0 });
    session->reply.muted = muted;
    session->reply.protocol = 2;
    reply_simple(call->reply, "RESET");
}

static void connection_command_time(struct call *call)
{
    int64_t now = clock_unix_us();
    reply_array(call->reply, 2);
    reply_bulk_integer(call->reply, now / 1000000);
    reply_bulk_integer(call->reply, now % 1000000);
}

/* ---- The table ---- */

enum {
    ANYTIME = CMD_LOADING | CMD_STALE | CMD_FAST,
    WITHOUT_AUTH = ANYTIME | CMD_NOSCRIPT | CMD_NO_AUTH | CMD_ALLOW_BUSY,
};

static const struct command_arg hello_auth[] = { ARG("username", ARG_STRING),
    ARG("password", ARG_STRING), {} };
static const struct command_arg hello_args[] = { ARG("protover", ARG_INTEGER),
    { "username_password", ARG_BLOCK, ARG_OPTIONAL, "AUTH", 0, NULL, hello_auth },
    OPTION("clientname", ARG_STRING, "SETNAME", NULL), {} };

const struct command connection_commands[] = {
    { "ping", connection_command_ping, -1, CMD_FAST | CMD_NEEDS_DISK | CMD_WHILE_SUBSCRIBED,
        .group = "connection", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Replies PONG, or the given message",
        .tips = TIPS("request_policy:all_shards", "response_policy:all_succeeded"),
        .args = ARGS(OPTION("message", ARG_STRING, NULL, NULL)) },
    { "echo", connection_command_echo, 2, ANYTIME, .group = "connection", .since = "1.0.0",
        .complexity = "O(1)", .summary = "Replies with the given message",
        .args = ARGS(ARG("message", ARG_STRING)) },
    { "auth", connection_command_auth, -2, WITHOUT_AUTH, .secrets = SECRETS({ .first = 1 }),
        .group = "connection", .since = "1.0.0", .complexity = "O(N), N passwords of the user",
        .summary = "Logs in with a password, or with a user name and a password",
        .history = HISTORY({ "6.0.0", "New argument `username`" }),
        .args = ARGS(OPTION("username", ARG_STRING, NULL, "6.0.0"), ARG("password", ARG_STRING)) },
    { "hello", connection_command_hello, -1, WITHOUT_AUTH,
        .secrets = SECRETS({ .first = 1, .keyword = "auth", .count = 2 }), .group = "connection",
        .since = "6.0.0", .complexity = "O(1)",
        .summary = "Chooses the protocol version, and can log in and name the connection",
        .history = HISTORY({ "6.2.0", "Without `protover`, the protocol version stays as it is" }),
        .args = ARGS({ "arguments", ARG_BLOCK, ARG_OPTIONAL, NULL, 0, NULL, hello_args }) },
    { "quit", connection_command_quit, -1, WITHOUT_AUTH | CMD_IN_MULTI | CMD_WHILE_SUBSCRIBED,
        .group = "connection", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Closes the connection" },
    { "reset", connection_command_reset, 1, WITHOUT_AUTH | CMD_IN_MULTI | CMD_WHILE_SUBSCRIBED,
        .group = "connection", .since = "6.2.0", .complexity = "O(1)",
        .summary = "Resets the connection to the state of a new one" },
    { "select", connection_command_select, 2, ANYTIME | CMD_REPLICATED,
        .database_use = DATABASE_SELECTED, .group = "connection", .since = "1.0.0",
        .complexity = "O(1)", .summary = "Switches this connection to another database",
        .args = ARGS(ARG("index", ARG_INTEGER)) },
    { "time", connection_command_time, 1, CMD_LOADING | CMD_STALE | CMD_FAST, .group = "server",
        .since = "2.6.0", .complexity = "O(1)",
        .summary = "Returns the server time in seconds and microseconds",
        .tips = TIPS("nondeterministic_output") },
    {},
};
