/* Fields and flags are in the order of Valkey 8.0. */
#include "server/dispatch/client_info.h"

#include "server/acl/acl_users.h"
#include "server/dispatch/transaction.h"
#include "server/dispatch/watch.h"
#include "server/pubsub/channel.h"
#include "server/pubsub/tracking.h"
#include "server/request/call.h"

void client_append_flags(struct buffer *out, const struct session *session)
{
    unsigned flags = session->flags, tracking = session->tracking ? session->tracking->flags : 0;
    const struct {
        bool on;
        char letter;
    } letters[] = {
        { flags & SESSION_REPLICA, 'S' },
        { flags & SESSION_MONITOR, 'O' },
        { flags & SESSION_PRIMARY, 'M' },
        { flags & SESSION_IMPORT, 'i' },
        { flags & SESSION_SUBSCRIBED, 'P' },
        { session->transaction, 'x' },
        { flags & SESSION_PARKED, 'b' },
        { flags & SESSION_TRACKING, 't' },
        { tracking & TRACKING_BROKEN, 'R' },
        { tracking & TRACKING_BCAST, 'B' },
        { watch_is_broken(session), 'd' },
        { flags & SESSION_CLOSE_AFTER_REPLY, 'c' },
        { flags & SESSION_UNIX_SOCKET, 'U' },
        { flags & SESSION_READONLY, 'r' },
        { flags & SESSION_NO_EVICT, 'e' },
        { flags & SESSION_NO_TOUCH, 'T' },
    };
    size_t before = out->len;
    for (size_t i = 0; i < sizeof(letters) / sizeof(*letters); i++)
        if (letters[i].on)
            buffer_append_char(out, letters[i].letter);
    if (out->len == before)
        buffer_append_char(out, 'N');
}

const char *client_capabilities(const struct session *session)
{
    return session->flags & SESSION_REDIRECTS ? "r" : "";
}

void client_describe(struct buffer *out, const struct session *session, int64_t now)
{
    struct session_figures figures = {};
    if (session->connection)
        session->executor->measure(session, &figures);
    buffer_printf(out, "id=%llu addr=%s laddr=%s fd=%d name=%s age=%lld idle=%lld flags=",
        (unsigned long long)session->id, session->peer, session->local, figures.fd,
        session->name ? session->name : "", (long long)(now - session->created_ms) / 1000,
        (long long)(now - session->active_ms) / 1000);
    client_append_flags(out, session);
    buffer_printf(out,
        " db=%u sub=%zu psub=%zu ssub=%zu multi=%d watch=%zu qbuf=%zu qbuf-free=%zu "
        "argv-mem=%zu multi-mem=%zu "
        "rbs=%zu rbp=%zu obl=%zu oll=%zu omem=%zu tot-mem=%zu events=%s cmd=%s user=%s redir=%lld "
        "resp=%d",
        session->database, channel_count_of(session, CHANNEL_PLAIN),
        channel_count_of(session, CHANNEL_PATTERN), channel_count_of(session, CHANNEL_SHARD),
        session->transaction ? (int)session->transaction->count : -1, watch_count(session),
        figures.input, figures.input_free, figures.arguments, transaction_memory(session),
        figures.output_memory, figures.output_buffer, figures.output_buffer, figures.output_blobs,
        figures.output_buffer + figures.output_blobs > 0 ? figures.output_memory : 0,
        figures.memory, figures.is_writing ? "rw" : "r",
        session->last_command ? command_by_id(session->last_command - 1)->name : "NULL",
        session->flags & SESSION_PRIMARY ? "(superuser)" : acl_session_user_name(session),
        (long long)tracking_redirect(session), session->reply.protocol);
    buffer_printf(out, " lib-name=%s lib-ver=%s",
        session->library_name ? session->library_name : "",
        session->library_version ? session->library_version : "");
    buffer_printf(out, " capa=%s", client_capabilities(session));
    if (session->connection)
        buffer_printf(out, " tot-net-in=%zu tot-net-out=%zu tot-cmds=%llu", figures.received,
            figures.sent, (unsigned long long)session->commands);
}
