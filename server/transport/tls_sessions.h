/* The sessions that clients can resume. For the files of this folder only. */
#ifndef SERVER_TRANSPORT_TLS_SESSIONS_H
#define SERVER_TRANSPORT_TLS_SESSIONS_H

#include <openssl/ssl.h>

/* Gives a new accepting context an empty session cache, which any thread may use and which is freed
 * with the context. It follows the context's cache size and timeout. */
void tls_sessions_attach(SSL_CTX *context);

#endif
