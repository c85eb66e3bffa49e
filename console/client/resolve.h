/* Resolves host names. The resolver blocks, so each name is resolved once. */
#ifndef CONSOLE_CLIENT_RESOLVE_H
#define CONSOLE_CLIENT_RESOLVE_H

#include "common/address.h"
#include <sys/socket.h>

/* Replaces the host name by its IP address, preferably IPv4. An IP address is left unchanged. */
bool client_resolve(struct address *address, struct error *error);
/* Writes the IP address of the host to ip, which has room for ADDRESS_IP_MAX bytes and may be
 * `host`. */
bool client_resolve_name(const char *host, char *ip, struct error *error);
/* Converts it to a socket address. On failure *why is the resolver's message. */
bool client_resolve_socket(
    const struct address *address, struct sockaddr_storage *to, socklen_t *len, const char **why);

#endif
