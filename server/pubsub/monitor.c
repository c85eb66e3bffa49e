/* MONITOR shows a command after it has run. The command may still hold the lock of its slot then,
 * so the line is a deferred push. */
#include "server/pubsub/monitor.h"

#include "server/pubsub/channel.h"
#include "server/request/command_rows.h"
#include "server/request/redact.h"
#include "server/sys/clock.h"

#include "common/memory.h"
#include <inttypes.h>
#include <stdlib.h>

_Atomic uint32_t monitor_count;

static const struct bytes no_name = { "", 0 };

struct monitor_line {
    struct push push;
    struct channel *channel; /* held */
    struct blob *text;       /* held */
};

static void monitor_deliver(struct push *push, struct executor *executor)
{
    struct monitor_line *line = (struct monitor_line *)push;
    struct channel_subscribers *list = channel_subscribers(line->channel, executor);
    for (uint32_t i = 0; i < list->count; i++)
        push_write_raw(list->items[i]->session, line->text);
}

static void monitor_free_line(struct push *push)
{
    struct monitor_line *line = (struct monitor_line *)push;
    channel_release(line->channel);
    blob_release(line->text);
    free(line);
}

/* Quotes an argument; bytes that are not printable become \xHH. */
static void monitor_append_quoted(struct buffer *out, struct bytes text)
{
    static const char escaped[] = "\n\r\t\a\b", letters[] = "nrtab";
    buffer_append_char(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.data[i];
        const char *known = c ? strchr(escaped, c) : NULL;
        if (known) {
            buffer_append_char(out, '\\');
            buffer_append_char(out, letters[known - escaped]);
        } else if (c == '"' || c == '\\') {
            buffer_append_char(out, '\\');
            buffer_append_char(out, (char)c);
        } else if (c >= ' ' && c <= '~') {
            buffer_append_char(out, (char)c);
        } else {
            buffer_printf(out, "\\x%02x", c);
        }
    }
    buffer_append_char(out, '"');
}

static void monitor_append_client(struct buffer *out, const struct session *session)
{
    bool is_script = !session->connection && !(session->flags & SESSION_PRIMARY);
    if (is_script)
        buffer_printf(out, "[%u lua]", session->database);
    else if (session->flags & SESSION_UNIX_SOCKET)
        buffer_printf(out, "[%u unix:%.*s]", session->database, (int)strcspn(session->local, ":"),
            session->local);
    else
        buffer_printf(out, "[%u %s]", session->database, session->peer);
}

static void monitor_send_line(const struct call *call)
{
    const struct session *session = call->session;
    push_set workers;
    size_t subscribers;
    struct channel *channel = channel_find(CHANNEL_MONITOR, no_name, &workers, &subscribers);
    if (!channel)
        return;
    struct buffer out = {};
    int64_t now = clock_unix_us();
    buffer_printf(&out, "+%" PRId64 ".%06" PRId64 " ", now / 1000000, now % 1000000);
    monitor_append_client(&out, session);
    for (int i = 0; i < call->argc; i++) {
        buffer_append_char(&out, ' ');
        if (redact_hides(call->entry, call->argv, call->argc, i))
            buffer_append_text(&out, "\"(redacted)\"");
        else
            monitor_append_quoted(&out, call->argv[i]);
    }
    buffer_append_text(&out, "\r\n");
    struct monitor_line *line = memory_alloc(sizeof(*line));
    *line =
        (struct monitor_line){ .push = { .deliver = monitor_deliver, .free = monitor_free_line },
            .channel = channel,
            .text = blob_create(out.len, out.len) };
    atomic_init(&line->push.refs, 1);
    memcpy(line->text->data, out.data, out.len);
    buffer_free(&out);
    push_defer(call->executor, &line->push, workers);
}

void monitor_send(const struct call *call)
{
    bool hidden = call->entry->command->flags & (CMD_SKIP_MONITOR | CMD_ADMIN) ||
                  call->session->flags & SESSION_LOADER;
    if (!hidden && !call->waiter) /* a blocked command was shown when it started to wait */
        monitor_send_line(call);
}

void monitor_send_script(const struct call *call)
{
    if (!(call->session->flags & SESSION_LOADER))
        monitor_send_line(call);
}

/* ---- The command ---- */

static void monitor_start(struct call *call)
{
    struct session *session = call->session;
    if (call->in_exec || call->executor->push_queue < 0) {
        reply_error(call->reply, "MONITOR isn't allowed for DENY BLOCKING client");
        return;
    }
    if (session->flags & SESSION_MONITOR)
        return;
    push_drain(call->executor);
    channel_subscribe(session, CHANNEL_MONITOR, no_name);
    session->flags |= SESSION_MONITOR;
    atomic_fetch_add(&monitor_count, 1);
    reply_ok(call->reply);
}

void monitor_stop(struct session *session)
{
    if (!(session->flags & SESSION_MONITOR))
        return;
    session->flags &= ~(unsigned)SESSION_MONITOR;
    channel_unsubscribe(session, CHANNEL_MONITOR, no_name);
    atomic_fetch_sub(&monitor_count, 1);
}

const struct command monitor_commands[] = {
    { "monitor", monitor_start, 1, CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
        .group = "server", .since = "1.0.0",
        .summary = "Shows all commands that the server runs, as they run" },
    {},
};
