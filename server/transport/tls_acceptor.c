/* A socket gets its TLS state only when its first byte has arrived. That byte also tells TLS from
 * plain text. */
#include "server/transport/tls_acceptor.h"

#include "common/memory.h"
#include "server/config/config.h"
#include "server/sys/clock.h"
#include "server/transport/tls_failures.h"
#include <errno.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <sys/socket.h>

struct accepted_socket {
    TAILQ_ENTRY(accepted_socket) list;
    struct tls_acceptor *acceptor;
    struct transport transport;
    struct event *event;
    int64_t deadline; /* monotonic ms; 0: none */
    bool allow_plain;
};

struct tls_acceptor {
    struct event_base *base;
    enum transport_role role;
    tls_accepted_fn *accepted;
    void *arg;
    TAILQ_HEAD(, accepted_socket) sockets; /* the oldest first */
    size_t count;
};

static void tls_acceptor_finish(struct accepted_socket *socket, bool ok)
{
    struct tls_acceptor *acceptor = socket->acceptor;
    struct transport transport = socket->transport;
    TAILQ_REMOVE(&acceptor->sockets, socket, list);
    acceptor->count--;
    event_free(socket->event);
    free(socket);
    if (!ok)
        transport_close(&transport);
    acceptor->accepted(acceptor->arg, transport);
}

/* Closing a socket with unread input resets the connection, and the peer may then lose the alert or
 * error that tells it the cause. So what has arrived is discarded first. */
static void tls_acceptor_fail(struct accepted_socket *socket, const char *cause)
{
    char unread[16 * 1024];
    bool is_client = socket->acceptor->role == TRANSPORT_ACCEPT_CLIENT;
    tls_failures_report(is_client ? "the connection of client" : "the cluster bus connection from",
        socket->transport.fd, cause);
    recv(socket->transport.fd, unread, sizeof(unread), 0);
    tls_acceptor_finish(socket, false);
}

static void tls_acceptor_refuse_plain(struct accepted_socket *socket)
{
    if (socket->acceptor->role != TRANSPORT_ACCEPT_CLIENT) {
        tls_acceptor_fail(socket, "the peer does not use TLS, but this node has tls-cluster yes");
        return;
    }
    transport_write(&socket->transport, BYTES("-ERR this port uses TLS; connect with --tls\r\n"));
    tls_acceptor_fail(socket, "the peer sent plain text to tls-port");
}

static void tls_acceptor_on_event(evutil_socket_t fd, short what, void *arg);

static void tls_acceptor_wait(struct accepted_socket *socket, short what)
{
    int64_t left = socket->deadline - clock_monotonic_ms();
    left = left > 0 ? left : 0;
    event_assign(socket->event, socket->acceptor->base, socket->transport.fd, what,
        tls_acceptor_on_event, socket);
    struct timeval limit = { left / 1000, left % 1000 * 1000 };
    event_add(socket->event, socket->deadline ? &limit : NULL);
}

/* Some libraries begin the handshake only with the first request. Until then, only the directive
 * `timeout` applies, as for any other idle client. */
static bool tls_acceptor_is_idle_client(const struct accepted_socket *socket)
{
    return socket->acceptor->role == TRANSPORT_ACCEPT_CLIENT && !socket->transport.tls;
}

/* True: the peer has begun a handshake. Otherwise the socket has been dealt with. */
static bool tls_acceptor_sees_tls(struct accepted_socket *socket)
{
    unsigned char first;
    ssize_t got = recv(socket->transport.fd, &first, 1, MSG_PEEK);
    if (got > 0 && first == TLS_FIRST_BYTE) {
        if (tls_acceptor_is_idle_client(socket))
            socket->deadline = clock_monotonic_ms() + TLS_HANDSHAKE_MS;
        return true;
    }
    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        tls_acceptor_wait(socket, EV_READ);
    else if (got <= 0)
        tls_acceptor_finish(socket, false); /* a health check, which is not worth a message */
    else if (socket->allow_plain)
        tls_acceptor_finish(socket, true);
    else
        tls_acceptor_refuse_plain(socket);
    return false;
}

static void tls_acceptor_on_event(evutil_socket_t fd, short what, void *arg)
{
    struct accepted_socket *socket = arg;
    struct error error;
    if (what & EV_TIMEOUT && tls_acceptor_is_idle_client(socket)) {
        tls_acceptor_fail(socket, "the peer sent nothing within the idle time limit (timeout)");
        return;
    }
    if (what & EV_TIMEOUT) {
        error_set(
            &error, "the handshake was not complete after %d seconds", TLS_HANDSHAKE_MS / 1000);
        tls_acceptor_fail(socket, error.text);
        return;
    }
    if (!socket->transport.tls && !tls_acceptor_sees_tls(socket))
        return;
    enum transport_progress progress =
        transport_handshake(&socket->transport, socket->acceptor->role, &error);
    if (progress == TRANSPORT_READY)
        tls_acceptor_finish(socket, true);
    else if (progress == TRANSPORT_FAILED)
        tls_acceptor_fail(socket, error.text);
    else
        tls_acceptor_wait(socket, progress == TRANSPORT_WANTS_READ ? EV_READ : EV_WRITE);
}

void tls_acceptor_add(struct tls_acceptor *acceptor, int fd, bool allow_plain)
{
    struct accepted_socket *socket = memory_alloc(sizeof(*socket));
    *socket = (struct accepted_socket){ .acceptor = acceptor,
        .transport = { fd },
        .event = event_new(acceptor->base, fd, EV_READ, tls_acceptor_on_event, socket),
        .allow_plain = allow_plain };
    int64_t limit_ms = tls_acceptor_is_idle_client(socket) ? config_number(CONFIG_TIMEOUT) * 1000
                                                           : TLS_HANDSHAKE_MS;
    socket->deadline = limit_ms ? clock_monotonic_ms() + limit_ms : 0;
    TAILQ_INSERT_TAIL(&acceptor->sockets, socket, list);
    acceptor->count++;
    tls_acceptor_wait(socket, EV_READ);
}

size_t tls_acceptor_count(const struct tls_acceptor *acceptor)
{
    return acceptor->count;
}

void tls_acceptor_drop_oldest(struct tls_acceptor *acceptor)
{
    if (acceptor->count > 0)
        tls_acceptor_fail(TAILQ_FIRST(&acceptor->sockets),
            "too many handshakes are in progress, and this one was the oldest");
}

struct tls_acceptor *tls_acceptor_create(
    struct event_base *base, enum transport_role role, tls_accepted_fn *accepted, void *arg)
{
    struct tls_acceptor *acceptor = memory_alloc(sizeof(*acceptor));
    *acceptor = (struct tls_acceptor){ base, role, accepted, arg };
    TAILQ_INIT(&acceptor->sockets);
    return acceptor;
}

void tls_acceptor_destroy(struct tls_acceptor *acceptor)
{
    while (acceptor->count > 0)
        tls_acceptor_finish(TAILQ_FIRST(&acceptor->sockets), false);
    free(acceptor);
}
