/* Listening sockets for clients and for the cluster bus, and socket addresses as text. */
#ifndef SERVER_SYS_SOCKET_H
#define SERVER_SYS_SOCKET_H

#include "common/error.h"
#include <stddef.h>
#include <sys/socket.h>

/* Opens non-blocking listening sockets on the addresses of `bind`: words separated by spaces, "-"
 * before an address that this machine need not have, "*" for all IPv4 addresses, "::*" for all IPv6
 * ones. Writes at most max descriptors to fds and returns their number, or -1 with an error that
 * names address, port and reason. The caller closes them. `prepare` may be NULL; it is called for
 * each socket before that listens, to set options that accepted sockets inherit. */
int socket_listen(const char *addresses, int port, int backlog, void (*prepare)(int fd), int *fds,
    int max, struct error *error);

/* Binds a socket of the address family to bind-source-addr, before connect. If that is not possible
 * (the machine does not have the address, or it has another family), the system chooses the address
 * as without the directive. */
void socket_bind_source(int fd, int family);

/* Sets TCP_NODELAY and keepalive: the first probe is sent after idle_s seconds of silence, further
 * ones every interval_s seconds, and the connection fails when `probes` of them are unanswered. An
 * idle_s of 0 turns keepalive off. */
void socket_set_tcp_options(int fd, int idle_s, int interval_s, int probes);

/* Writes "1.2.3.4:7001" or "[::1]:7001". *loopback: it is a loopback address. */
void socket_name(const struct sockaddr_storage *address, char *out, size_t size, bool *loopback);
/* Writes the IP address only, without brackets; "" if it is neither IPv4 nor IPv6. */
void socket_ip(const struct sockaddr_storage *address, char *out, size_t size);

#endif
