#include "server/sys/socket.h"

#include "common/words.h"
#include "server/config/config.h"
#include "server/sys/log.h"
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static int socket_open_tcp(
    const char *host, int port, int backlog, void (*prepare)(int fd), struct error *error)
{
    char service[8];
    snprintf(service, sizeof(service), "%d", port);
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV };
    if (strcmp(host, "*") == 0) {
        hints.ai_family = AF_INET;
        host = NULL;
    } else if (strcmp(host, "::*") == 0) {
        hints.ai_family = AF_INET6;
        host = NULL;
    }
    struct addrinfo *info;
    int failure = getaddrinfo(host, service, &hints, &info);
    if (failure) {
        error_set(error, "Failed listening on port %d (address %s): %s", port, host ? host : "*",
            gai_strerror(failure));
        return -1;
    }
    int one = 1;
    int fd = socket(info->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && info->ai_family == AF_INET6)
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof(one));
    unsigned mark = (unsigned)config_number(CONFIG_SOCKET_MARK_ID);
    if (fd >= 0 && mark && setsockopt(fd, SOL_SOCKET, SO_MARK, &mark, sizeof(mark)) < 0)
        log_write(LOG_WARNING, "Cannot set socket-mark-id for port %d to %u: %s", port, mark,
            strerror(errno));
    if (fd >= 0 && prepare)
        prepare(fd);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)) < 0 ||
        bind(fd, info->ai_addr, info->ai_addrlen) < 0 || listen(fd, backlog) < 0) {
        error_set(error, "Failed listening on port %d (address %s): %s%s", port, host ? host : "*",
            strerror(errno), errno == EADDRINUSE ? ". Is another server using this port?" : "");
        if (fd >= 0)
            close(fd);
        fd = -1;
    }
    freeaddrinfo(info);
    return fd;
}

/* Whether the error is that the machine does not have this address, which "-" permits. */
static bool socket_may_fail(bool optional)
{
    return optional && (errno == EADDRNOTAVAIL || errno == EAFNOSUPPORT || errno == ENOENT ||
                           errno == EPROTONOSUPPORT || errno == ESOCKTNOSUPPORT);
}

int socket_listen(const char *addresses, int port, int backlog, void (*prepare)(int fd), int *fds,
    int max, struct error *error)
{
    struct words words;
    if (!words_split(bytes_of(addresses), &words)) {
        error_set(error, "unbalanced quotes in the directive bind");
        return -1;
    }
    int count = 0;
    for (size_t i = 0; i < words.count && count < max; i++) {
        char host[256];
        bool optional = words.items[i].data[0] == '-';
        snprintf(host, sizeof(host), "%.*s", (int)(words.items[i].len - optional),
            words.items[i].data + optional);
        errno = 0;
        int fd = socket_open_tcp(host, port, backlog, prepare, error);
        if (fd >= 0) {
            fds[count++] = fd;
        } else if (!socket_may_fail(optional)) {
            while (count > 0)
                close(fds[--count]);
            words_free(&words);
            return -1;
        }
    }
    words_free(&words);
    if (count == 0) {
        error_set(
            error, "Failed listening on port %d: this host has none of the bind addresses", port);
        return -1;
    }
    return count;
}

void socket_bind_source(int fd, int family)
{
    if (!config_text_is_set(CONFIG_BIND_SOURCE_ADDR))
        return;
    char *source = config_text(CONFIG_BIND_SOURCE_ADDR);
    struct addrinfo hints = {
        .ai_family = family, .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST
    }; /* looking up a name would block */
    struct addrinfo *info;
    int one = 1, failure = getaddrinfo(source, NULL, &hints, &info);
    if (failure == 0) {
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
        failure = bind(fd, info->ai_addr, info->ai_addrlen) < 0;
        freeaddrinfo(info);
    }
    if (failure != 0)
        log_write(LOG_VERBOSE, "Cannot use bind-source-addr %s for an outgoing connection", source);
    free(source);
}

void socket_set_tcp_options(int fd, int idle_s, int interval_s, int probes)
{
    int on = 1, keeps_alive = idle_s > 0;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    if (keeps_alive) {
        setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof(idle_s));
        setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof(interval_s));
        setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
    }
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &keeps_alive, sizeof(keeps_alive));
}

void socket_name(const struct sockaddr_storage *address, char *out, size_t size, bool *loopback)
{
    char ip[INET6_ADDRSTRLEN] = "";
    if (address->ss_family == AF_INET) {
        const struct sockaddr_in *in = (const struct sockaddr_in *)address;
        inet_ntop(AF_INET, &in->sin_addr, ip, sizeof(ip));
        snprintf(out, size, "%s:%d", ip, ntohs(in->sin_port));
        *loopback = strncmp(ip, "127.", 4) == 0;
    } else {
        const struct sockaddr_in6 *in = (const struct sockaddr_in6 *)address;
        inet_ntop(AF_INET6, &in->sin6_addr, ip, sizeof(ip));
        snprintf(out, size, "[%s]:%d", ip, ntohs(in->sin6_port));
        *loopback = strcmp(ip, "::1") == 0;
    }
}

void socket_ip(const struct sockaddr_storage *address, char *out, size_t size)
{
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)address;
    const void *bytes =
        address->ss_family == AF_INET ? (const void *)&v4->sin_addr : (const void *)&v6->sin6_addr;
    if (!inet_ntop(address->ss_family, bytes, out, (socklen_t)size))
        out[0] = '\0';
}
