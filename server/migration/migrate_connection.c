/* Sockets with time limits, and the list of connections that are kept for reuse. */
#include "server/migration/migrate_connection.h"

#include "server/cluster/endpoint.h"
#include "server/config/config.h"
#include "server/sys/clock.h"
#include "server/sys/socket.h"
#include "server/sys/thread_pool.h"
#include "server/transport/tls_failures.h"

#include "common/memory.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    KEPT_MAX = 64,        /* kept connections, of all addresses together */
    KEPT_MS = 10000,      /* how long an unused connection is kept */
    CANCEL_POLL_MS = 50,  /* between calls of is_cancelled during a wait */
    INPUT_MAX = 16 << 20, /* bytes of replies not yet read: far more than one request has */
};

/* Kept connections, the latest first. Guarded by kept_mutex. */
static pthread_mutex_t kept_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct migrate_connection *kept;
static int kept_count;
static bool sweep_is_scheduled; /* migrate_connection_sweep will run */

void migrate_connection_close(struct migrate_connection *connection)
{
    transport_close(&connection->transport);
    buffer_free(&connection->input);
    free(connection->host);
    free(connection->port);
    free(connection);
}

void migrate_connection_abort(struct migrate_connection *connection)
{
    struct linger linger = { .l_onoff = 1, .l_linger = 0 };
    setsockopt(connection->transport.fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
    migrate_connection_close(connection);
}

/* ---- Kept connections ---- */

/* Removes the connections from the list that have not been used for `age` ms, and returns them.
 * kept_mutex must be held. */
static struct migrate_connection *migrate_connection_take_idle(int64_t age)
{
    struct migrate_connection *out = NULL, **at = &kept;
    int64_t until = clock_monotonic_ms() - age;
    while (*at) {
        struct migrate_connection *connection = *at;
        if (connection->idle_since > until) {
            at = &connection->next;
            continue;
        }
        *at = connection->next;
        connection->next = out;
        out = connection;
        kept_count--;
    }
    return out;
}

static void migrate_connection_close_all(struct migrate_connection *connections)
{
    while (connections) {
        struct migrate_connection *next = connections->next;
        migrate_connection_close(connections);
        connections = next;
    }
}

static void migrate_connection_sweep(void *arg)
{
    pthread_mutex_lock(&kept_mutex);
    struct migrate_connection *idle = migrate_connection_take_idle(KEPT_MS);
    sweep_is_scheduled = kept != NULL;
    if (sweep_is_scheduled)
        thread_pool_run(1000, migrate_connection_sweep, NULL);
    pthread_mutex_unlock(&kept_mutex);
    migrate_connection_close_all(idle);
}

void migrate_connection_keep(struct migrate_connection *connection)
{
    connection->idle_since = clock_monotonic_ms();
    connection->is_cancelled = NULL;
    pthread_mutex_lock(&kept_mutex);
    bool full = kept_count == KEPT_MAX;
    if (!full) {
        connection->next = kept;
        kept = connection;
        kept_count++;
    }
    if (!full && !sweep_is_scheduled) {
        sweep_is_scheduled = true;
        thread_pool_run(1000, migrate_connection_sweep, NULL);
    }
    pthread_mutex_unlock(&kept_mutex);
    if (full)
        migrate_connection_close(connection);
}

int migrate_connection_count(void)
{
    pthread_mutex_lock(&kept_mutex);
    int count = kept_count;
    pthread_mutex_unlock(&kept_mutex);
    return count;
}

static struct migrate_connection *migrate_connection_take_kept(
    const char *host, const char *port, bool tls)
{
    pthread_mutex_lock(&kept_mutex);
    struct migrate_connection **at = &kept;
    while (*at && (strcmp((*at)->host, host) != 0 || strcmp((*at)->port, port) != 0 ||
                      ((*at)->transport.tls != NULL) != tls))
        at = &(*at)->next;
    struct migrate_connection *connection = *at;
    if (connection) {
        *at = connection->next;
        kept_count--;
    }
    pthread_mutex_unlock(&kept_mutex);
    return connection;
}

/* ---- Sockets ---- */

/* Waits for one of the events. False: *status has the reason. */
static bool migrate_connection_wait_for(
    int fd, short events, int timeout_ms, enum migrate_connection_status *status)
{
    int64_t end = clock_monotonic_ms() + timeout_ms;
    for (;;) {
        struct pollfd pollfd = { .fd = fd, .events = events };
        int64_t left = end - clock_monotonic_ms();
        int count = poll(&pollfd, 1, left > 0 ? (int)left : 0);
        if (count > 0)
            return true;
        if (count == 0 || errno != EINTR) {
            *status = count == 0 ? MIGRATE_CONNECTION_TIMEOUT : MIGRATE_CONNECTION_BROKEN;
            return false;
        }
    }
}

static bool migrate_connection_is_cancelled(const struct migrate_connection *connection)
{
    return connection->is_cancelled && connection->is_cancelled(connection->cancel_arg);
}

/* The same for an open connection. Requests that have arrived can't be cancelled any more, so the
 * wait for their replies continues. */
static bool migrate_connection_wait(struct migrate_connection *connection, short events,
    int timeout_ms, enum migrate_connection_status *status)
{
    int fd = connection->transport.fd, unacknowledged;
    for (; connection->is_cancelled && timeout_ms > CANCEL_POLL_MS; timeout_ms -= CANCEL_POLL_MS) {
        if (migrate_connection_wait_for(fd, events, CANCEL_POLL_MS, status))
            return true;
        if (*status != MIGRATE_CONNECTION_TIMEOUT ||
            (migrate_connection_is_cancelled(connection) &&
                ioctl(fd, SIOCOUTQ, &unacknowledged) == 0 && unacknowledged > 0))
            return false;
    }
    return migrate_connection_wait_for(fd, events, timeout_ms, status);
}

static int migrate_connection_connect(
    const struct addrinfo *address, int timeout_ms, enum migrate_connection_status *status)
{
    *status = MIGRATE_CONNECTION_BROKEN;
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -1;
    int on = 1, failed = 0;
    socklen_t size = sizeof(failed);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    socket_bind_source(fd, address->ai_family);
    bool connected = connect(fd, address->ai_addr, address->ai_addrlen) == 0;
    if (!connected && errno == EINPROGRESS &&
        migrate_connection_wait_for(fd, POLLOUT, timeout_ms, status))
        connected = getsockopt(fd, SOL_SOCKET, SO_ERROR, &failed, &size) == 0 && failed == 0;
    if (connected)
        return fd;
    close(fd);
    return -1;
}

struct migrate_connection *migrate_connection_open(
    const char *host, const char *port, int timeout_ms, enum migrate_connection_status *status)
{
    bool tls = config_is(CONFIG_TLS_CLUSTER);
    struct migrate_connection *connection = migrate_connection_take_kept(host, port, tls);
    return connection ? connection : migrate_connection_open_new(host, port, timeout_ms, status);
}

struct migrate_connection *migrate_connection_open_new(
    const char *host, const char *port, int timeout_ms, enum migrate_connection_status *status)
{
    bool tls = config_is(CONFIG_TLS_CLUSTER);
    struct migrate_connection *connection;
    struct addrinfo wanted = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM }, *addresses;
    *status = MIGRATE_CONNECTION_TIMEOUT;
    if (getaddrinfo(host, NULL, &wanted, &addresses) != 0)
        return NULL;
    char *end;
    long number = strtol(port, &end, 10);
    int fd = -1;
    *status = MIGRATE_CONNECTION_BROKEN;
    bool is_port = *end == '\0' && number > 0 && number <= UINT16_MAX;
    /* A tool knows the ports that fit its own connection, which need not fit tls-cluster. */
    if (is_port)
        number = endpoint_port_of_kind(host, (unsigned)number, tls);
    for (struct addrinfo *at = addresses; at && is_port && fd < 0; at = at->ai_next) {
        in_port_t network = htons((uint16_t)number);
        if (at->ai_family == AF_INET)
            ((struct sockaddr_in *)at->ai_addr)->sin_port = network;
        else if (at->ai_family == AF_INET6)
            ((struct sockaddr_in6 *)at->ai_addr)->sin6_port = network;
        fd = migrate_connection_connect(at, timeout_ms, status);
    }
    freeaddrinfo(addresses);
    if (fd < 0)
        return NULL;
    connection = memory_alloc_zeroed(1, sizeof(*connection));
    *connection = (struct migrate_connection){ .host = memory_copy_text(host),
        .port = memory_copy_text(port),
        .transport = { fd },
        .database = -1 };
    struct error error;
    if (tls && !transport_connect_tls(&connection->transport, timeout_ms, &error)) {
        tls_failures_report("the MIGRATE connection to", fd, error.text);
        migrate_connection_close(connection);
        *status = MIGRATE_CONNECTION_TIMEOUT;
        return NULL;
    }
    return connection;
}

/* Reads the available bytes, once. False: the other node has closed the connection, or sends too
 * much. */
static bool migrate_connection_receive(struct migrate_connection *connection)
{
    enum { PIECE = 16 * 1024 };
    buffer_consume(&connection->input, connection->read);
    connection->read = 0;
    if (connection->input.len > INPUT_MAX)
        return false;
    struct transport *transport = &connection->transport;
    ssize_t got = transport_read(transport, &connection->input, PIECE);
    if (got == -EPROTO)
        tls_failures_report(
            "the MIGRATE connection to", transport->fd, transport_strerror(transport, got));
    return got > 0 || got == -EAGAIN;
}

enum migrate_connection_status migrate_connection_write(
    struct migrate_connection *connection, struct bytes data, int timeout_ms)
{
    enum migrate_connection_status status;
    while (data.len > 0) {
        if (migrate_connection_is_cancelled(connection))
            return MIGRATE_CONNECTION_TIMEOUT;
        ssize_t sent = transport_write(&connection->transport, data);
        if (sent > 0) {
            data = (struct bytes){ data.data + sent, data.len - (size_t)sent };
            continue;
        }
        if (sent != -EAGAIN)
            return MIGRATE_CONNECTION_BROKEN;
        if (!migrate_connection_wait(connection, POLLOUT | POLLIN, timeout_ms, &status))
            return status;
        /* A node whose replies are not read may stop reading, too. */
        if (!migrate_connection_receive(connection))
            return MIGRATE_CONNECTION_BROKEN;
    }
    return MIGRATE_CONNECTION_OK;
}

enum migrate_connection_status migrate_connection_read_line(
    struct migrate_connection *connection, char *line, int timeout_ms)
{
    enum migrate_connection_status status;
    struct buffer *input = &connection->input;
    char *end;
    while (!(end = input->len > connection->read
                       ? memchr(input->data + connection->read, '\n', input->len - connection->read)
                       : NULL)) {
        if (input->len - connection->read >= MIGRATE_LINE_MAX)
            return MIGRATE_CONNECTION_BROKEN;
        if (!migrate_connection_wait(connection, POLLIN, timeout_ms, &status))
            return status;
        if (!migrate_connection_receive(connection))
            return MIGRATE_CONNECTION_BROKEN;
    }
    const char *begin = input->data + connection->read;
    size_t len = (size_t)(end - begin);
    connection->read += len + 1;
    if (len > 0 && begin[len - 1] == '\r')
        len--;
    if (len >= MIGRATE_LINE_MAX)
        return MIGRATE_CONNECTION_BROKEN;
    memcpy(line, begin, len);
    line[len] = '\0';
    return MIGRATE_CONNECTION_OK;
}

enum migrate_connection_status migrate_connection_read_more(
    struct migrate_connection *connection, int timeout_ms)
{
    enum migrate_connection_status status;
    if (!migrate_connection_wait(connection, POLLIN, timeout_ms, &status))
        return status;
    return migrate_connection_receive(connection) ? MIGRATE_CONNECTION_OK
                                                  : MIGRATE_CONNECTION_BROKEN;
}
