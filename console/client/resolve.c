/* Resolves host names with the system's resolver. */
#include "console/client/resolve.h"
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

static bool resolve_host(const char *host, uint16_t number, struct sockaddr_storage *to,
    socklen_t *len, const char **error)
{
    struct sockaddr_in *v4 = (struct sockaddr_in *)to;
    struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)to;
    memset(to, 0, sizeof *to);
    if (inet_pton(AF_INET, host, &v4->sin_addr) == 1) {
        v4->sin_family = AF_INET;
        v4->sin_port = htons(number);
        *len = sizeof *v4;
        return true;
    }
    if (inet_pton(AF_INET6, host, &v6->sin6_addr) == 1) {
        v6->sin6_family = AF_INET6;
        v6->sin6_port = htons(number);
        *len = sizeof *v6;
        return true;
    }
    if (host[strspn(host, "0123456789")] == '\0') { /* the resolver reads 7001 as 0.0.27.89 */
        *error = "unknown host; addresses have the form HOST:PORT";
        return false;
    }
    char port[8];
    snprintf(port, sizeof port, "%u", number);
    int families[] = { AF_INET, AF_INET6 };
    int failure = 0;
    for (size_t i = 0; i < 2; i++) {
        struct addrinfo hints = { .ai_family = families[i], .ai_socktype = SOCK_STREAM };
        struct addrinfo *found;
        failure = getaddrinfo(host, port, &hints, &found);
        if (failure == 0) {
            memcpy(to, found->ai_addr, found->ai_addrlen);
            *len = found->ai_addrlen;
            freeaddrinfo(found);
            return true;
        }
    }
    *error = gai_strerror(failure);
    return false;
}

bool client_resolve_socket(
    const struct address *address, struct sockaddr_storage *to, socklen_t *len, const char **error)
{
    return resolve_host(address->ip, address->port, to, len, error);
}

bool client_resolve_name(const char *host, char *ip, struct error *error)
{
    struct sockaddr_storage to;
    socklen_t len;
    const char *why = NULL;
    if (!resolve_host(host, 0, &to, &len, &why))
        return error_set(error, "%.200s: %s", host, why);
    getnameinfo((struct sockaddr *)&to, len, ip, ADDRESS_IP_MAX, NULL, 0, NI_NUMERICHOST);
    return true;
}

bool client_resolve(struct address *address, struct error *error)
{
    return client_resolve_name(address->ip, address->ip, error);
}
