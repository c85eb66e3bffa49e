/* SAVE, BGSAVE, LASTSAVE, BGREWRITEAOF: commands that write the data set to disk. */
#include "server/dispatch/async_reply.h"
#include "server/persistence/persistence.h"
#include "server/persistence/rdb_save.h"
#include "server/request/command_rows.h"

static void save_finished(void *async_reply, const struct error *error)
{
    async_reply_send_result(async_reply, error);
}

/* Only the calling client waits; the node continues to serve the others. */
static void save_command(struct call *call)
{
    struct error error;
    if (!async_reply_is_possible(call)) {
        reply_error(call->reply, "SAVE is not allowed in a script");
        return;
    }
    struct async_reply *async_reply = async_reply_block(call);
    if (!rdb_save_begin(false, save_finished, async_reply, &error))
        async_reply_send_result(async_reply, &error);
}

static void save_cancel(struct call *call)
{
    if (rdb_save_cancel_background())
        reply_simple(call->reply, "Background saving cancelled");
    else
        reply_error(call->reply, "Background saving is currently not in progress or scheduled");
}

static void save_started(void *async_reply)
{
    struct buffer resp = {};
    buffer_append_text(&resp, "+Background saving started\r\n");
    async_reply_send(async_reply, resp);
}

/* The reply waits until the snapshot begins, so that no later write is in the file. */
static void save_start(struct call *call)
{
    struct error error;
    struct async_reply *async_reply = async_reply_block(call);
    if (!rdb_save_begin_background(save_started, async_reply, &error))
        async_reply_send_result(async_reply, &error);
}

static void save_bgsave(struct call *call)
{
    struct error error;
    bool schedule = call->argc == 2 && bytes_is(call->argv[1], "SCHEDULE");
    if (call->argc == 2 && bytes_is(call->argv[1], "CANCEL"))
        save_cancel(call);
    else if (call->argc > 1 && !schedule)
        call_error_syntax(call);
    else if (!call->in_exec && async_reply_is_possible(call) && !rdb_save_must_wait())
        save_start(call);
    else if (!rdb_save_begin(schedule, NULL, NULL, &error))
        reply_error(call->reply, "%s", error.text);
    else
        reply_simple(call->reply, "Background saving scheduled");
}

static void save_lastsave(struct call *call)
{
    reply_integer(call->reply, rdb_save_figures().last_save);
}

static void save_bgrewriteaof(struct call *call)
{
    struct error error;
    bool scheduled;
    if (!persistence_rewrite_aof(&scheduled, &error))
        reply_error(call->reply, "%s", error.text);
    else
        reply_simple(call->reply, scheduled || call->in_exec
                                      ? "Background append only file rewriting scheduled"
                                      : "Background append only file rewriting started");
}

static const struct command_arg bgsave_operations[] = {
    { "schedule", ARG_PURE_TOKEN, 0, "SCHEDULE", 0, "3.2.2", NULL },
    { "cancel", ARG_PURE_TOKEN, 0, "CANCEL", 0, "8.1.0", NULL },
    {},
};

const struct command save_commands[] = {
    { "save", save_command, 1,
        .flags = CMD_ADMIN | CMD_NOSCRIPT | CMD_NO_ASYNC_LOADING | CMD_NO_MULTI | CMD_ALL_SLOTS,
        .group = "server", .since = "1.0.0", .complexity = "O(N), N keys in total",
        .summary = "Saves the data set to the RDB file, and replies when that is done" },
    { "bgsave", save_bgsave, -1, .flags = CMD_ADMIN | CMD_NOSCRIPT | CMD_NO_ASYNC_LOADING,
        .group = "server", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Saves the data set to the RDB file in the background, or cancels that",
        .history =
            HISTORY({ "3.2.2", "New option `SCHEDULE`" }, { "8.1.0", "New option `CANCEL`" }),
        .args = ARGS(CHOICE("operation", ARG_OPTIONAL, bgsave_operations)) },
    { "lastsave", save_lastsave, 1, .flags = CMD_LOADING | CMD_STALE | CMD_FAST,
        .categories = "@admin @dangerous", .group = "server", .since = "1.0.0",
        .complexity = "O(1)", .summary = "Returns the Unix time when the RDB file was last saved",
        .tips = TIPS("nondeterministic_output") },
    { "bgrewriteaof", save_bgrewriteaof, 1,
        .flags = CMD_ADMIN | CMD_NOSCRIPT | CMD_NO_ASYNC_LOADING, .group = "server",
        .since = "1.0.0", .complexity = "O(1)",
        .summary = "Rewrites the append-only file in the background to compact it" },
    {},
};
