/* A TLS connection to a server on 127.0.0.1, which must have a certificate of the CA "ca" (pki.h).
 * Each step waits for at most 10 s. */
#ifndef TESTS_SUPPORT_TLS_CLIENT_H
#define TESTS_SUPPORT_TLS_CLIENT_H

#include "common/buffer.h"
#include <openssl/ssl.h>

struct tls_client {
    SSL *ssl;
    bool connected;      /* with TLS 1.3 the server may still refuse the certificate */
    struct buffer input; /* not returned yet */
};

struct tls_client_options {
    const char *certificate; /* its name; NULL: none */
    int version;             /* the only one that is offered; 0: TLS 1.2 and 1.3 */
    const char *ciphers;     /* of TLS 1.2 */
    SSL_CTX *context;     /* that of another client, instead of the options above: it is faster */
    SSL_SESSION *session; /* to be resumed */
    bool is_fallback;     /* says that a newer version has failed (RFC 7507) */
};

/* tls_client_open(port, .certificate = "node"). Never NULL. */
#define tls_client_open(port, ...)                                                                 \
    tls_client_open_with((port), (struct tls_client_options){ __VA_ARGS__ })
struct tls_client *tls_client_open_with(int port, struct tls_client_options options);
void tls_client_close(struct tls_client *client);

bool tls_client_send(struct tls_client *client, const void *data, size_t len);
/* The next reply in RESP, as scratch text; "" if the connection has ended. */
const char *tls_client_reply(struct tls_client *client);
/* Sends an inline command, and returns its reply in the same way. */
const char *tls_client_ask(struct tls_client *client, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The same with a connection of its own. */
#define tls_ask(port, command, ...) tls_client_ask_once(tls_client_open(port, __VA_ARGS__), command)
const char *tls_client_ask_once(struct tls_client *client, const char *command);

#endif
