/* TLS for connections to nodes: OpenSSL through libevent's bufferevents. Each error message says
 * what is wrong and then, after "; ", what to do. */
#ifndef CONSOLE_CLIENT_TLS_H
#define CONSOLE_CLIENT_TLS_H

#include "common/error.h"
#include <stddef.h>
#include <stdint.h>

struct bufferevent;
struct tls;

enum { TLS_PATH_MAX = 1024, TLS_NAME_MAX = 256, TLS_NAMES_MAX = 4096 };

/* As the options of slotctl give them; empty texts: not given. */
struct tls_options {
    bool on;
    bool insecure;           /* accept any certificate */
    char ca[TLS_PATH_MAX];   /* file or folder with certificates of issuers; empty: the system's */
    char cert[TLS_PATH_MAX]; /* our own certificate */
    char key[TLS_PATH_MAX];  /* its key; empty: it is in the same file */
    char name[TLS_NAME_MAX]; /* the only name that counts, also in the handshake (SNI) */
    /* The host names that the user gave for nodes of the cluster, separated by spaces. Nodes
     * announce IP addresses, which few certificates contain, so a certificate for any of these
     * names is accepted from all nodes. */
    char names[TLS_NAMES_MAX];
};

/* Reads the files. NULL: one can't be used; the error names it. */
struct tls *client_tls_new(const struct tls_options *options, struct error *error);
void client_tls_free(struct tls *tls); /* NULL is fine */

/* Begins the handshake on a connection. Frees `plain`, without calling back, and returns a stream
 * that has its socket and no callbacks yet. BEV_EVENT_CONNECTED comes when the handshake is done;
 * client_tls_check must be called then, before anything is sent. host: the node's name or IP
 * address. */
struct bufferevent *client_tls_begin(struct tls *tls, struct bufferevent *plain, const char *host);

/* Whether the certificate is valid, and for this host, which may have two names (other may be
 * NULL). *ends: when it expires, in seconds since 1970. */
bool client_tls_check(const struct tls *tls, struct bufferevent *stream, const char *host,
    const char *other, int64_t *ends, struct error *error);

/* Why a stream has ended, after BEV_EVENT_ERROR or BEV_EVENT_EOF. False if it has nothing to do
 * with TLS. answered: the node has answered a request before. */
bool client_tls_explain(
    const struct tls *tls, struct bufferevent *stream, bool answered, struct error *error);

#endif
