#include "server/net/connection.h"

#include "common/memory.h"
#include "server/acl/acl_log.h"
#include "server/acl/acl_users.h"
#include "server/config/config.h"
#include "server/dispatch/block.h"
#include "server/dispatch/client_info.h"
#include "server/dispatch/exec_reply.h"
#include "server/dispatch/import_access.h"
#include "server/dispatch/transaction.h"
#include "server/dispatch/watch.h"
#include "server/net/input.h"
#include "server/net/worker.h"
#include "server/pubsub/channel.h"
#include "server/pubsub/monitor.h"
#include "server/pubsub/tracking.h"
#include "server/request/suspension.h"
#include "server/stats/client_memory.h"
#include "server/sys/clock.h"
#include <poll.h>
#include <stdlib.h>

static void connection_on_readable(evutil_socket_t fd, short what, void *arg);

static void connection_list_add(
    struct connection_list *list, struct connection *connection, bool *listed)
{
    if (*listed)
        return;
    *listed = true;
    MEMORY_RESERVE(list->items, list->capacity, list->count + 1);
    list->items[list->count++] = connection;
}

static void connection_on_probe(evutil_socket_t fd, short what, void *arg)
{
    struct connection *connection = arg;
    if (poll(&(struct pollfd){ .fd = connection->transport.fd, .events = POLLRDHUP }, 1, 0) > 0)
        connection_close(connection);
}

/* A connection that is not read is probed for a disconnect instead. libevent's EV_CLOSED can't do
 * that: it is not triggered by a reset. */
static void connection_watch_input(struct connection *connection, bool reading)
{
    enum { PROBE_US = 20 * 1000 };
    struct event *event = &connection->readable;
    struct event_base *base = connection->worker->base;
    connection->reading = reading;
    if (reading) {
        event_assign(event, base, connection->transport.fd, EV_READ | EV_PERSIST,
            connection_on_readable, connection);
        event_add(event, NULL);
    } else {
        event_assign(event, base, -1, EV_PERSIST, connection_on_probe, connection);
        event_add(event, &(struct timeval){ 0, PROBE_US });
    }
}

/* tls-auth-clients-user. Of several URIs, the first one that names an enabled user counts. A client
 * whose certificate names none remains the default user. */
static void connection_log_in_by_certificate(struct connection *connection)
{
    struct session *session = &connection->session;
    bool by_uri = config_number(CONFIG_TLS_AUTH_CLIENTS_USER) == CONFIG_USER_URI;
    enum transport_name kind = by_uri ? TRANSPORT_URI : TRANSPORT_COMMON_NAME;
    struct buffer name = {}, client = {};
    bool ok = false;
    for (int i = 0; !ok && (i == 0 || by_uri); i++) {
        if (!transport_peer_name(&connection->transport, kind, i, &name))
            break;
        ok = name.len > 0 && acl_session_log_in(session, buffer_bytes(&name));
        name.len = 0;
    }
    if (!ok && transport_peer_name(&connection->transport, kind, 0, &name) && name.len > 0) {
        client_describe(&client, session, session->created_ms);
        acl_log_add(ACL_REASON_CERTIFICATE, ACL_TOPLEVEL, BYTES(""), buffer_bytes(&name),
            buffer_bytes(&client));
    }
    buffer_free(&name);
    buffer_free(&client);
}

struct connection *connection_create(struct worker *worker, struct transport transport,
    const char *peer, const char *local, bool unix_socket)
{
    struct connection *connection = memory_alloc_zeroed(1, sizeof(*connection));
    connection->worker = worker;
    connection->transport = transport;
    struct session *session = &connection->session;
    session->id = session_new_id();
    session->executor = worker->executor;
    session->reply.protocol = 2;
    session->connection = connection;
    session->flags = unix_socket ? SESSION_UNIX_SOCKET : 0;
    session->tls = transport.tls != NULL;
    acl_session_begin(session);
    session->created_ms = session->active_ms = clock_unix_ms();
    snprintf(session->peer, sizeof(session->peer), "%s", peer);
    snprintf(session->local, sizeof(session->local), "%s", local);

    connection_watch_input(connection, true);

    connection->next = worker->connections;
    connection->previous = &worker->connections;
    if (connection->next)
        connection->next->previous = &connection->next;
    worker->connections = connection;
    struct connection **place = &worker->by_id[session->id % WORKER_INDEX];
    connection->next_by_id = *place;
    *place = connection;
    atomic_fetch_add(&worker->load, 1);
    session_came(session);
    if (session->tls && config_is(CONFIG_TLS_AUTH_CLIENTS_USER))
        connection_log_in_by_certificate(connection);
    return connection;
}

void connection_set_reading(struct connection *connection, bool on)
{
    if (connection->reading == on)
        return;
    event_del(&connection->readable);
    connection_watch_input(connection, on);
}

/* ---- The worker's lists ---- */

static void connection_on_readable(evutil_socket_t fd, short what, void *arg)
{
    struct connection *connection = arg;
    connection_list_add(&connection->worker->readable, connection, &connection->on_readable);
}

static void connection_on_writable(evutil_socket_t fd, short what, void *arg)
{
    struct connection *connection = arg;
    connection->writing = false;
    connection_want_flush(connection);
}

void connection_wait_writable(struct connection *connection)
{
    if (connection->writing)
        return;
    connection->writing = true;
    if (!connection->writable) {
        connection->writable = memory_alloc(sizeof(*connection->writable));
        event_assign(connection->writable, connection->worker->base, connection->transport.fd,
            EV_WRITE, connection_on_writable, connection);
    }
    event_add(connection->writable, NULL);
}

void connection_want_flush(struct connection *connection)
{
    connection_list_add(&connection->worker->flush, connection, &connection->on_flush);
}

void connection_want_run(struct connection *connection)
{
    connection->resumed = true;
    connection_list_add(&connection->worker->ready, connection, &connection->on_ready);
}

static void connection_stop_waiting(struct connection *connection)
{
    struct worker *worker = connection->worker;
    if (!connection->waiting)
        return;
    connection->waiting = false;
    *connection->previous_waiting = connection->next_waiting;
    if (connection->next_waiting)
        connection->next_waiting->previous_waiting = connection->previous_waiting;
    else
        worker->last_waiting = connection->previous_waiting;
    worker->waiting--;
}

void connection_wait(struct connection *connection)
{
    struct worker *worker = connection->worker;
    connection->waiting = true;
    connection->next_waiting = NULL;
    connection->previous_waiting = worker->last_waiting;
    *worker->last_waiting = connection;
    worker->last_waiting = &connection->next_waiting;
    worker->waiting++;
}

void connection_retry(struct connection *connection)
{
    if (!connection->waiting)
        return;
    connection_stop_waiting(connection);
    if (connection->session.suspension)
        suspension_wake(&connection->session);
    else
        connection_want_run(connection);
}

void connection_set_stream(struct session *session, const struct connection_stream *stream)
{
    struct connection *connection = connection_of(session);
    connection->worker->streams += connection->stream == NULL && !connection->closing;
    connection->stream = stream;
}

void connection_stream_ready(struct session *session)
{
    connection_want_flush(connection_of(session));
}

/* ---- Closing ---- */

void connection_close(struct connection *connection)
{
    if (connection->closing)
        return;
    connection->closing = true;
    event_del(&connection->readable);
    if (connection->writing)
        event_del(connection->writable);
    struct worker *worker = connection->worker;
    *connection->previous = connection->next;
    if (connection->next)
        connection->next->previous = connection->previous;
    connection->next = worker->closed;
    worker->closed = connection;
    connection_retry(connection); /* a suspended request ends */
    worker->streams -= connection->stream != NULL;
    atomic_fetch_sub(&worker->load, 1);
}

/* From here on, replies of other threads don't find the session. Before this point they must find
 * it: they free what it refers to, such as its block_waiter. */
static void connection_leave_index(struct connection *connection)
{
    struct connection **place = &connection->worker->by_id[connection->session.id % WORKER_INDEX];
    while (*place != connection)
        place = &(*place)->next_by_id;
    *place = connection->next_by_id;
}

static void connection_leave(struct connection *connection)
{
    struct session *session = &connection->session;
    if (connection->stream) /* before the socket is closed; a suspended EXEC may set it again */
        connection->stream->closed(session);
    connection->stream = NULL;
    if (!(session->flags & SESSION_GONE)) {
        connection_leave_index(connection);
        block_abandon(session);
        session_gone(session);
        session->flags |= SESSION_GONE;
        transport_close(&connection->transport);
    }
    /* A transaction may have begun any of these again since. */
    session_leave_queues(session, true);
    client_memory_forget(session);
    monitor_stop(session);
    tracking_stop(session);
    channel_unsubscribe_all(session);
}

void connection_free(struct connection *connection)
{
    struct session *session = &connection->session;
    connection_leave(connection);
    if (session->suspension) {
        session->reply.muted = true;
        return;
    }
    if (session->import)
        session->import->gone(session);
    exec_reply_free(session);
    transaction_discard(session);
    acl_session_end(session);
    input_release_buffer(connection);
    resp_reader_free(&connection->reader);
    reply_free(&session->reply);
    if (session->pushed)
        reply_free(session->pushed);
    free(session->pushed);
    free(session->name);
    free(session->library_name);
    free(session->library_version);
    free(connection->writable);
    free(connection);
}
