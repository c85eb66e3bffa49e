#include "server/net/listener.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/acl/acl_users.h"
#include "server/config/config.h"
#include "server/net/tls_threads.h"
#include "server/net/worker.h"
#include "server/request/executor.h"
#include "server/sys/log.h"
#include "server/sys/socket.h"
#include <arpa/inet.h>
#include <errno.h>
#include <grp.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum {
    ADDRESSES_MAX = 31, /* of `bind` */
    LISTENERS_MAX = 2 * ADDRESSES_MAX + 1,
    PAUSE_MS = 100,
    KEEPALIVE_MAX_S = 32767, /* the kernel's limit */
    KEEPALIVE_PROBES = 3,
    SPARE_HANDSHAKES = 8, /* beyond maxclients, so that refused clients are told why */
};

enum listener_kind { LISTENER_PLAIN, LISTENER_TLS, LISTENER_UNIX };
enum { TCP_KINDS = 2 };

/* All of this belongs to worker 0. */
static struct {
    int fd;
    enum listener_kind kind;
    struct event *event;
} listeners[LISTENERS_MAX];
static unsigned listener_count;
static struct event *resume_event;
static struct event_base *main_base;
static char unix_socket_path[sizeof(((struct sockaddr_un *)0)->sun_path)];
static _Atomic uint64_t rejected;

/* The sockets of `port` and of `tls-port`, by kind: changed before any client is served, then by
 * CONFIG SET, of which only one runs at a time. */
static struct sockets {
    int fds[ADDRESSES_MAX];
    int count;
    int port;
} tcp[TCP_KINDS];

void listener_reset_stats(void)
{
    atomic_store(&rejected, 0);
}

uint64_t listener_rejected(void)
{
    return atomic_load(&rejected);
}

/* ---- Accepting ---- */

static void listener_reject(struct transport transport, const char *why)
{
    atomic_fetch_add(&rejected, 1); /* first: the client may ask for it as soon as it reads this */
    transport_write(&transport, bytes_of(why));
    transport_close(&transport);
}

static bool listener_is_protected(bool loopback)
{
    return config_is(CONFIG_PROTECTED_MODE) && !loopback && acl_default_is_nopass();
}

static void listener_admit(
    struct transport transport, const struct sockaddr_storage *address, bool is_unix)
{
    char peer[64], local[64] = "";
    bool loopback = is_unix;
    if (is_unix) {
        snprintf(peer, sizeof(peer), "%.60s:0", unix_socket_path);
        snprintf(local, sizeof(local), "%s", peer);
    } else {
        struct sockaddr_storage own;
        socklen_t len = sizeof(own);
        bool ignored;
        socket_name(address, peer, sizeof(peer), &loopback);
        if (getsockname(transport.fd, (struct sockaddr *)&own, &len) == 0)
            socket_name(&own, local, sizeof(local), &ignored);
    }
    if (workers_client_count() >= (size_t)config_number(CONFIG_MAXCLIENTS))
        listener_reject(transport, "-ERR max number of clients reached\r\n");
    else if (listener_is_protected(loopback))
        listener_reject(transport,
            "-DENIED slotd is running in protected mode: no password is set for the default "
            "user, so only connections from the same host are accepted. Set requirepass, or "
            "disable protected-mode if nobody else can reach this port.\r\n");
    else
        workers_add_client(transport, peer, local, is_unix);
}

/* In worker 0. */
static void listener_admit_after_handshake(void *arg, struct transport transport)
{
    struct sockaddr_storage address;
    socklen_t len = sizeof(address);
    if (getpeername(transport.fd, (struct sockaddr *)&address, &len) == 0)
        listener_admit(transport, &address, false);
    else
        transport_close(&transport); /* the client has already gone */
}

/* Handshakes use the file descriptors that maxclients leaves free. If none is left, a handshake
 * makes way for the new client, so that stalled ones can't lock clients out. */
static void listener_limit_handshakes(void)
{
    size_t handshakes = tls_threads_count();
    if (handshakes >= SPARE_HANDSHAKES &&
        handshakes + workers_client_count() >= (size_t)config_number(CONFIG_MAXCLIENTS))
        tls_threads_drop_one();
}

static void listener_take(int fd, const struct sockaddr_storage *address, enum listener_kind kind)
{
    listener_limit_handshakes();
    if (kind == LISTENER_TLS)
        tls_threads_add(fd, listener_admit_after_handshake);
    else
        listener_admit((struct transport){ fd }, address, kind == LISTENER_UNIX);
}

static void listener_set_accepting(bool on)
{
    for (unsigned i = 0; i < listener_count; i++)
        if (on)
            event_add(listeners[i].event, NULL);
        else
            event_del(listeners[i].event);
}

static void listener_on_resume(evutil_socket_t fd, short what, void *arg)
{
    listener_set_accepting(true);
}

/* Without free file descriptors the sockets would stay readable and the loop would spin, so
 * accepting pauses for a while. */
static void listener_pause(void)
{
    static int64_t last_said;
    int64_t now = time(NULL);
    if (now != last_said)
        log_write(LOG_WARNING,
            "Cannot accept new clients: %s. Raise the open file limit of the process (ulimit -n) "
            "or lower maxclients",
            strerror(errno));
    last_said = now;
    listener_set_accepting(false);
    struct timeval pause = { 0, PAUSE_MS * 1000 };
    evtimer_add(resume_event, &pause);
}

static void listener_on_connect(evutil_socket_t listening, short what, void *arg)
{
    enum listener_kind kind = (enum listener_kind)(intptr_t)arg;
    int64_t most = config_number(kind == LISTENER_TLS ? CONFIG_MAX_NEW_TLS_CONNECTIONS_PER_CYCLE
                                                      : CONFIG_MAX_NEW_CONNECTIONS_PER_CYCLE);
    for (int64_t i = 0; i < most; i++) {
        struct sockaddr_storage address;
        socklen_t len = sizeof(address);
        int fd =
            accept4(listening, (struct sockaddr *)&address, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) {
            listener_take(fd, &address, kind);
            continue;
        }
        if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)
            listener_pause();
        if (errno != EINTR && errno != ECONNABORTED)
            return;
    }
}

static void listener_add(struct event_base *base, int fd, enum listener_kind kind)
{
    listeners[listener_count].fd = fd;
    listeners[listener_count].kind = kind;
    listeners[listener_count].event =
        event_new(base, fd, EV_READ | EV_PERSIST, listener_on_connect, (void *)(intptr_t)kind);
    event_add(listeners[listener_count++].event, NULL);
}

/* unixsocketgroup: a name or a number. */
static bool listener_set_unix_group(const char *path, struct error *error)
{
    char *name = config_text(CONFIG_UNIXSOCKETGROUP);
    int64_t id = -1;
    const struct group *group = name[0] ? getgrnam(name) : NULL;
    bool ok = true;
    if (group)
        id = group->gr_gid;
    else if (name[0] && !number_parse(bytes_of(name), &id))
        ok = error_set(error, "unixsocketgroup: the group '%.64s' does not exist", name);
    if (ok && id >= 0 && chown(path, (uid_t)-1, (gid_t)id) < 0)
        ok = error_set(error, "cannot change the group of the Unix socket %s to %.64s: %s", path,
            name, strerror(errno));
    free(name);
    return ok;
}

static bool listener_open_unix(
    struct event_base *base, const char *path, int backlog, struct error *error)
{
    unsigned mode = (unsigned)config_number(CONFIG_UNIXSOCKETPERM);
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    if (strlen(path) >= sizeof(address.sun_path))
        return error_set(
            error, "unixsocket: the path is longer than %zu bytes", sizeof(address.sun_path) - 1);
    strcpy(address.sun_path, path);
    strcpy(unix_socket_path, path);
    unlink(path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    /* The mode and the group come before listen(): no client can connect before that. */
    bool bound = fd >= 0 && bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0;
    bool ok = !bound || listener_set_unix_group(path, error);
    if (ok && (!bound || (mode && chmod(path, mode) < 0) || listen(fd, backlog) < 0))
        ok = error_set(error, "cannot listen on the Unix socket %s: %s", path, strerror(errno));
    if (ok)
        listener_add(base, fd, LISTENER_UNIX);
    else if (fd >= 0)
        close(fd);
    return ok;
}

static int listener_port(enum listener_kind kind)
{
    return (int)config_number(kind == LISTENER_TLS ? CONFIG_TLS_PORT : CONFIG_PORT);
}

/* Accepted sockets inherit these options from the listening one. */
static void listener_set_options(int fd)
{
    int seconds = (int)MIN(config_number(CONFIG_TCP_KEEPALIVE), KEEPALIVE_MAX_S);
    socket_set_tcp_options(fd, seconds, MAX(seconds / 3, 1), KEEPALIVE_PROBES);
}

static bool listener_keepalive_changed(enum config_id id, struct error *error)
{
    for (unsigned kind = 0; kind < TCP_KINDS; kind++)
        for (int i = 0; i < tcp[kind].count; i++)
            listener_set_options(tcp[kind].fds[i]);
    return true;
}

/* Opens the sockets of `bind` and one of the ports; none for port 0 or an empty `bind`. */
static bool listener_bind(enum listener_kind kind, struct sockets *sockets, struct error *error)
{
    int port = listener_port(kind), backlog = (int)config_number(CONFIG_TCP_BACKLOG);
    char *bind = config_text(CONFIG_BIND);
    sockets->port = port;
    sockets->count = port && bind[0] ? socket_listen(bind, port, backlog, listener_set_options,
                                           sockets->fds, ADDRESSES_MAX, error)
                                     : 0;
    free(bind);
    return sockets->count >= 0;
}

static bool listener_open_tcp(struct event_base *base, struct error *error)
{
    if (config_is(CONFIG_PORT) && listener_port(LISTENER_PLAIN) == listener_port(LISTENER_TLS))
        return error_set(error,
            "port and tls-port are both %d: choose another tls-port, or set "
            "port 0 to accept only TLS",
            listener_port(LISTENER_TLS));
    for (unsigned kind = 0; kind < TCP_KINDS; kind++) {
        if (!listener_bind(kind, &tcp[kind], error))
            return false;
        for (int i = 0; i < tcp[kind].count; i++)
            listener_add(base, tcp[kind].fds[i], kind);
    }
    return true;
}

/* ---- CONFIG SET bind, port and tls-port ---- */

/* By kind. The sockets of a kind that does not change are in neither. */
struct replacement {
    struct sockets before[TCP_KINDS], after[TCP_KINDS];
};

static void listener_remove(int fd)
{
    for (unsigned i = 0; i < listener_count; i++) {
        if (listeners[i].fd != fd)
            continue;
        event_free(listeners[i].event);
        close(fd);
        listeners[i] = listeners[--listener_count];
        return;
    }
}

/* In worker 0. Clients that have connected since the sockets were opened have waited in their
 * backlog. */
static void listener_replace(void *arg)
{
    struct replacement *change = arg;
    for (unsigned kind = 0; kind < TCP_KINDS; kind++)
        for (int i = 0; i < change->before[kind].count; i++)
            listener_remove(change->before[kind].fds[i]);
    for (unsigned kind = 0; kind < TCP_KINDS; kind++)
        for (int i = 0; i < change->after[kind].count; i++)
            listener_add(main_base, change->after[kind].fds[i], kind);
    free(change);
}

static void listener_undo_replacement(const struct replacement *change)
{
    for (unsigned kind = 0; kind < TCP_KINDS; kind++)
        for (int i = 0; i < change->after[kind].count; i++)
            close(change->after[kind].fds[i]);
    for (unsigned kind = 0; kind < TCP_KINDS; kind++)
        for (int i = 0; i < change->before[kind].count; i++)
            listen(change->before[kind].fds[i], (int)config_number(CONFIG_TCP_BACKLOG));
}

/* The old sockets must stop listening first: the new ones, of either kind, may have the same
 * address. If the new ones can't be opened, the old ones resume. */
static bool listener_config_changed(enum config_id id, struct error *error)
{
    struct replacement *change = memory_alloc_zeroed(1, sizeof(*change));
    struct error reason;
    bool changes[TCP_KINDS], ok = true;
    for (unsigned kind = 0; kind < TCP_KINDS; kind++) {
        changes[kind] = id == CONFIG_BIND || tcp[kind].port != listener_port(kind);
        if (changes[kind])
            change->before[kind] = tcp[kind];
        for (int i = 0; i < change->before[kind].count; i++)
            shutdown(tcp[kind].fds[i], SHUT_RDWR);
    }
    for (unsigned kind = 0; kind < TCP_KINDS && ok; kind++)
        ok = !changes[kind] || listener_bind(kind, &change->after[kind], &reason);
    if (!ok) {
        listener_undo_replacement(change);
        free(change);
        log_write(LOG_WARNING, "%s", reason.text);
        return error_set(error, id == CONFIG_BIND
                                    ? "Failed to bind to specified addresses."
                                    : "Unable to listen on this port. Check server logs.");
    }
    for (unsigned kind = 0; kind < TCP_KINDS; kind++)
        if (changes[kind])
            tcp[kind] = change->after[kind];
    executor_at(0)->post(executor_at(0), listener_replace, change);
    return true;
}

bool listener_open(struct event_base *base, struct error *error)
{
    int backlog = (int)config_number(CONFIG_TCP_BACKLOG);
    char *path = config_text(CONFIG_UNIXSOCKET);
    resume_event = evtimer_new(base, listener_on_resume, NULL);
    main_base = base;
    config_on_change(CONFIG_BIND, listener_config_changed);
    config_on_change(CONFIG_PORT, listener_config_changed);
    config_on_change(CONFIG_TLS_PORT, listener_config_changed);
    config_on_change(CONFIG_TCP_KEEPALIVE, listener_keepalive_changed);
    bool ok = listener_open_tcp(base, error) &&
              (!path[0] || listener_open_unix(base, path, backlog, error));
    free(path);
    return ok;
}

void listener_close(void)
{
    for (unsigned i = 0; i < listener_count; i++) {
        event_free(listeners[i].event);
        close(listeners[i].fd);
        if (listeners[i].kind == LISTENER_UNIX)
            unlink(unix_socket_path);
    }
    listener_count = 0;
}
