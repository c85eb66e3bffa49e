/* What the node needs to know of the certificate of an accepted peer: when it expires, and its
 * names. For the files of this folder only. */
#ifndef SERVER_TRANSPORT_TLS_PEER_H
#define SERVER_TRANSPORT_TLS_PEER_H

#include "server/transport/transport.h"
#include <openssl/ssl.h>
#include <time.h>

struct tls_peer {
    time_t expiry;
    size_t len; /* of `names` */
    /* For each name, a byte with its enum transport_name, a uint32_t with its length, and its text. */
    char names[];
};

/* The peer of a session whose handshake has succeeded; the caller frees it. NULL: the session has
 * neither a certificate nor a summary. */
struct tls_peer *tls_peer_of_session(SSL_SESSION *session);
/* Copies the summary into a session that has no certificate. False: there is no memory. */
bool tls_peer_add_to_session(const struct tls_peer *peer, SSL_SESSION *session);
/* Like transport_peer_name. peer may be NULL. */
bool tls_peer_name(
    const struct tls_peer *peer, enum transport_name kind, int index, struct buffer *name);

#endif
