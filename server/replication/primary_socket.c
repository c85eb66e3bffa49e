/* The socket does not block. Every function that waits does so in one place, which also notices
 * that the target has changed. */
#include "server/replication/primary_socket.h"

#include "server/cluster/bus_resolver.h"
#include "server/config/config.h"
#include "server/replication/primary_link_status.h"
#include "server/replication/role.h"
#include "server/request/session.h"
#include "server/sys/clock.h"
#include "server/sys/socket.h"
#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum { CONNECT_MS = 10 * 1000, SILENT_MS = 300, NAME_CHECK_MS = 100 };

/* The connection as other threads may see and break it; guarded by mutex. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static int open_fd = -1;
static int snapshot_fd = -1;       /* the second connection of a dual-channel sync */
static uint64_t barred_generation; /* see primary_socket_bar */
static struct primary_connection described;
static atomic_bool killed; /* only written under it: see primary_socket_is_killed */

static atomic_bool looks_up; /* see primary_socket_looks_up_name */

void primary_socket_sleep(int wake, uint64_t generation, int64_t ms, const atomic_bool *ends)
{
    int64_t end = clock_monotonic_ms() + ms;
    while (role_generation() == generation && !(ends && atomic_load(ends))) {
        int64_t left = end - clock_monotonic_ms();
        if (ms >= 0 && left <= 0)
            return;
        struct pollfd fd = { wake, POLLIN, 0 };
        uint64_t value;
        if (poll(&fd, 1, ms >= 0 ? (int)left : -1) > 0 && read(wake, &value, sizeof(value)) < 0)
            continue;
    }
}

bool primary_socket_looks_up_name(void)
{
    return atomic_load(&looks_up);
}

/* The mutex is held. */
static void primary_socket_set_open(int fd, bool tls)
{
    struct sockaddr_storage peer, local;
    socklen_t peer_size = sizeof(peer), local_size = sizeof(local);
    bool loopback;
    open_fd = fd;
    atomic_store(&killed, false);
    described = (struct primary_connection){};
    if (fd >= 0 && getpeername(fd, (struct sockaddr *)&peer, &peer_size) == 0 &&
        getsockname(fd, (struct sockaddr *)&local, &local_size) == 0) {
        described.id = session_new_id();
        described.tls = tls;
        described.since_ms = clock_unix_ms();
        socket_name(&peer, described.peer, sizeof(described.peer), &loopback);
        socket_name(&local, described.local, sizeof(described.local), &loopback);
    }
}

static void primary_socket_publish(const struct primary_socket *socket, int fd, bool tls)
{
    pthread_mutex_lock(&mutex);
    if (socket->is_for_snapshot)
        snapshot_fd = fd;
    else
        primary_socket_set_open(fd, tls);
    if (fd >= 0 && socket->generation == barred_generation)
        shutdown(fd, SHUT_RDWR);
    pthread_mutex_unlock(&mutex);
}

bool primary_socket_describe(struct primary_connection *connection)
{
    pthread_mutex_lock(&mutex);
    *connection = described;
    pthread_mutex_unlock(&mutex);
    return connection->id != 0;
}

/* The thread may be waiting on either connection. The mutex is held. */
static bool primary_socket_shut_down(void)
{
    if (snapshot_fd >= 0)
        shutdown(snapshot_fd, SHUT_RDWR);
    return shutdown(open_fd, SHUT_RDWR) == 0;
}

bool primary_socket_break(const char *address, bool drops_rest)
{
    pthread_mutex_lock(&mutex);
    bool broken =
        described.id != 0 && strcmp(address, described.peer) == 0 && primary_socket_shut_down();
    if (broken && drops_rest)
        atomic_store(&killed, true);
    pthread_mutex_unlock(&mutex);
    return broken;
}

void primary_socket_bar(uint64_t generation)
{
    pthread_mutex_lock(&mutex);
    barred_generation = generation;
    if (generation != 0 && open_fd >= 0)
        primary_socket_shut_down();
    pthread_mutex_unlock(&mutex);
}

bool primary_socket_is_killed(void)
{
    return atomic_load_explicit(&killed, memory_order_relaxed);
}

bool primary_socket_has_input(void)
{
    int waiting;
    pthread_mutex_lock(&mutex);
    bool has_input = open_fd >= 0 && ioctl(open_fd, FIONREAD, &waiting) == 0 && waiting > 0;
    pthread_mutex_unlock(&mutex);
    return has_input;
}

static bool primary_socket_is_stalled(int fd)
{
    struct tcp_info info;
    socklen_t size = sizeof(info);
    return fd >= 0 && getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
           info.tcpi_retransmits > 0;
}

bool primary_socket_break_stalled(void)
{
    pthread_mutex_lock(&mutex);
    bool broken = (primary_socket_is_stalled(open_fd) || primary_socket_is_stalled(snapshot_fd)) &&
                  primary_socket_shut_down();
    pthread_mutex_unlock(&mutex);
    return broken;
}

/* While this node only waits, as for a snapshot, a probe per second finds a host that was reset. */
static void primary_socket_set_options(int fd)
{
    enum { PROBES_MAX = 127 }; /* the kernel's limit */
    socket_set_tcp_options(fd, 1, 1, PROBES_MAX);
}

int primary_socket_timeout_ms(void)
{
    int64_t ms = config_number(CONFIG_REPL_TIMEOUT) * 1000;
    return ms < INT_MAX ? (int)ms : INT_MAX;
}

/* Waits for events of poll(2) on the socket. */
static enum primary_input primary_socket_wait(
    struct primary_socket *socket, short events, int timeout_ms, struct error *error)
{
    int64_t start = clock_monotonic_ms();
    for (;;) {
        int64_t end =
            start + (timeout_ms == PRIMARY_REPL_TIMEOUT ? primary_socket_timeout_ms() : timeout_ms);
        if (role_generation() != socket->generation) {
            error_set(error, "the replica was told to follow another primary");
            return PRIMARY_BROKEN;
        }
        struct pollfd fds[] = { { socket->transport.fd, events, 0 }, { socket->wake, POLLIN, 0 } };
        int64_t left = end - clock_monotonic_ms();
        int count = poll(fds, 2, left > 0 ? (int)left : 0);
        if (count < 0 && errno != EINTR) {
            error_set(error, "poll: %s", strerror(errno));
            return PRIMARY_BROKEN;
        }
        if (count > 0 && fds[1].revents) {
            uint64_t value;
            if (read(socket->wake, &value, sizeof(value)) < 0)
                continue; /* it has already been read */
        }
        if (count > 0 && fds[0].revents)
            return PRIMARY_GOT;
        if (clock_monotonic_ms() >= end)
            return PRIMARY_NOTHING;
    }
}

/* The primary's host, and the address that the cluster bus has cached for it. */
struct primary_name {
    const char *host;
    char ip[ADDRESS_IP_MAX]; /* empty: there is none */
};

/* Also makes the resolver look the name up again. */
static bool primary_socket_has_moved(const struct primary_name *name)
{
    char ip[ADDRESS_IP_MAX];
    return name->ip[0] != '\0' && bus_resolver_find(name->host, NULL, ip) &&
           strcmp(ip, name->ip) != 0;
}

/* The former address of a host may not answer at all. */
static enum primary_input primary_socket_await_connection(
    struct primary_socket *to, const struct primary_name *name, int timeout_ms, struct error *error)
{
    for (int left = timeout_ms; left > 0; left -= NAME_CHECK_MS) {
        if (timeout_ms - left >= SILENT_MS && primary_socket_has_moved(name)) {
            error_set(error, "no answer at %s, and %s has another address", name->ip, name->host);
            return PRIMARY_BROKEN;
        }
        enum primary_input input = primary_socket_wait(to, POLLOUT, NAME_CHECK_MS, error);
        if (input != PRIMARY_NOTHING)
            return input;
    }
    return PRIMARY_NOTHING;
}

static bool primary_socket_connect(struct primary_socket *to, const struct primary_name *name,
    const struct addrinfo *address, int timeout_ms, struct error *error)
{
    to->transport.fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (to->transport.fd < 0)
        return error_set(error, "socket: %s", strerror(errno));
    int failed = 0;
    socklen_t size = sizeof(failed);
    primary_socket_set_options(to->transport.fd);
    primary_socket_publish(to, to->transport.fd, false); /* not described until it is connected */
    socket_bind_source(to->transport.fd, address->ai_family);
    if (connect(to->transport.fd, address->ai_addr, address->ai_addrlen) == 0)
        return true;
    failed = errno;
    if (failed == EINPROGRESS) {
        switch (primary_socket_await_connection(to, name, timeout_ms, error)) {
        case PRIMARY_BROKEN:
            break;
        case PRIMARY_NOTHING:
            error_set(
                error, "Timeout connecting to the PRIMARY: no answer within %d ms", timeout_ms);
            break;
        case PRIMARY_GOT:
            if (getsockopt(to->transport.fd, SOL_SOCKET, SO_ERROR, &failed, &size) == 0 &&
                failed == 0)
                return true;
            error_set(error, "%s", strerror(failed));
        }
    } else {
        error_set(error, "%s", strerror(failed));
    }
    primary_socket_close(to);
    return false;
}

static bool primary_socket_start_tls(struct primary_socket *to, int timeout_ms, struct error *error)
{
    int64_t end = clock_monotonic_ms() + timeout_ms;
    for (;;) {
        enum transport_progress progress =
            transport_handshake(&to->transport, TRANSPORT_CONNECT, error);
        if (progress == TRANSPORT_READY || progress == TRANSPORT_FAILED)
            return progress == TRANSPORT_READY || error_prefix(error, "TLS failed");
        enum primary_input ready =
            primary_socket_wait(to, progress == TRANSPORT_WANTS_READ ? POLLIN : POLLOUT,
                (int)(end - clock_monotonic_ms()), error);
        if (ready == PRIMARY_BROKEN)
            return false;
        if (ready == PRIMARY_NOTHING)
            return error_set(error,
                "no answer to the TLS handshake within %d ms; the primary may not use TLS on this "
                "port",
                timeout_ms);
    }
}

/* While the bus reaches the primary, only this link can reveal that it has lost its data. So it must
 * not depend on a name server when the bus doesn't. Sets name->ip. */
static bool primary_socket_connect_by_name(struct primary_socket *to, struct primary_name *name,
    int port, int timeout_ms, struct error *error)
{
    char service[8];
    snprintf(service, sizeof(service), "%d", port);
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV };
    struct addrinfo *addresses;
    const char *host = bus_resolver_recall(name->host, name->ip) ? name->ip : name->host;
    atomic_store(&looks_up, true);
    int failure = getaddrinfo(host, service, &hints, &addresses);
    atomic_store(&looks_up, false);
    if (failure)
        return error_set(error, "%s: %s", host, gai_strerror(failure));
    if (role_generation() != to->generation) {
        freeaddrinfo(addresses);
        return error_set(error, "the replica was told to follow another primary");
    }
    to->transport.fd = -1;
    for (struct addrinfo *at = addresses; at && to->transport.fd < 0; at = at->ai_next)
        primary_socket_connect(to, name, at, timeout_ms, error);
    freeaddrinfo(addresses);
    return to->transport.fd >= 0;
}

bool primary_socket_open(struct primary_socket *to, const char *host, int port, struct error *error)
{
    int timeout_ms =
        primary_socket_timeout_ms() < CONNECT_MS ? primary_socket_timeout_ms() : CONNECT_MS;
    struct primary_name name = { host };
    if (!primary_socket_connect_by_name(to, &name, port, timeout_ms, error) &&
        (!primary_socket_has_moved(&name) ||
            !primary_socket_connect_by_name(to, &name, port, timeout_ms, error)))
        return false;
    if (config_is(CONFIG_TLS_REPLICATION) && !primary_socket_start_tls(to, timeout_ms, error))
        primary_socket_close(to);
    primary_socket_publish(to, to->transport.fd, to->transport.tls != NULL);
    return to->transport.fd >= 0;
}

void primary_socket_close(struct primary_socket *socket)
{
    primary_socket_publish(socket, -1, false);
    socket->has_stream = false;
    transport_close(&socket->transport);
    buffer_free(&socket->input);
}

enum primary_input primary_socket_receive(
    struct primary_socket *socket, size_t most, int timeout_ms, struct error *error)
{
    enum primary_input ready = primary_socket_wait(socket, POLLIN, timeout_ms, error);
    if (ready != PRIMARY_GOT)
        return ready;
    if (socket->has_stream) /* before the bytes leave the socket, see primary_socket_has_input */
        primary_link_set_behind(true);
    ssize_t got = transport_read(&socket->transport, &socket->input, most);
    if (got > 0)
        primary_link_count_bytes((size_t)got);
    if (got > 0 || got == -EAGAIN)
        return PRIMARY_GOT; /* perhaps no bytes this time */
    error_set(error, "%s",
        got == 0 ? "the primary closed the connection"
                 : transport_strerror(&socket->transport, got));
    return PRIMARY_BROKEN;
}

bool primary_socket_has_more(const struct primary_socket *socket, size_t got, size_t most)
{
    int waiting;
    if (!socket->transport.tls)
        return got == most;
    return ioctl(socket->transport.fd, FIONREAD, &waiting) == 0 && waiting > 0;
}

/* Takes a line out of the input; false: there is no whole line yet. */
static bool primary_socket_take_line(struct buffer *input, char *line)
{
    char *end = input->len > 0 ? memchr(input->data, '\n', input->len) : NULL;
    if (!end)
        return false;
    size_t whole = (size_t)(end - input->data) + 1, len = whole - 1;
    if (len > 0 && input->data[len - 1] == '\r')
        len--;
    if (len >= PRIMARY_LINE_MAX)
        len = PRIMARY_LINE_MAX - 1;
    memcpy(line, input->data, len);
    line[len] = '\0';
    buffer_consume(input, whole);
    return true;
}

bool primary_socket_read_line(struct primary_socket *socket, char *line, struct error *error)
{
    for (;;) {
        while (primary_socket_take_line(&socket->input, line))
            if (line[0])
                return true;
        if (socket->input.len >= PRIMARY_LINE_MAX)
            return error_set(error, "the primary sent a line of more than %d bytes%s",
                PRIMARY_LINE_MAX,
                bytes_start_with(buffer_bytes(&socket->input), BYTES("-DENIED"))
                    ? ": it is in protected mode (-DENIED)"
                    : "");
        switch (primary_socket_receive(socket, PRIMARY_LINE_MAX, PRIMARY_REPL_TIMEOUT, error)) {
        case PRIMARY_BROKEN:
            return false;
        case PRIMARY_NOTHING:
            return error_set(error, "Timeout connecting to the PRIMARY: no answer within %d ms",
                primary_socket_timeout_ms());
        case PRIMARY_GOT:
            break;
        }
    }
}

ssize_t primary_socket_try_send(struct primary_socket *socket, struct bytes data)
{
    ssize_t sent = transport_write(&socket->transport, data);
    return sent == -EAGAIN ? 0 : sent;
}

bool primary_socket_send(struct primary_socket *socket, struct bytes data, struct error *error)
{
    while (data.len > 0) {
        ssize_t sent = primary_socket_try_send(socket, data);
        if (sent < 0)
            return error_set(error, "cannot send to the primary: %s",
                transport_strerror(&socket->transport, sent));
        data = (struct bytes){ data.data + sent, data.len - (size_t)sent };
        if (data.len == 0)
            break;
        enum primary_input ready =
            primary_socket_wait(socket, POLLOUT, PRIMARY_REPL_TIMEOUT, error);
        if (ready == PRIMARY_BROKEN)
            return false;
        if (ready == PRIMARY_NOTHING)
            return error_set(error, "the primary has not read any data for %d ms (repl-timeout)",
                primary_socket_timeout_ms());
    }
    return true;
}
