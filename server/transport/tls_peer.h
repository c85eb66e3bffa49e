/* What the node needs to know of the certificate of an accepted peer: when it expires, and its
 * names. For the files of this folder only. */
#ifndef SERVER_TRANSPORT_TLS_PEER_H
#define SERVER_TRANSPORT_TLS_PEER_H

#include "server/transport/tls_stream.h"
#include "server/transport/transport.h"
#include <time.h>

struct tls_peer {
    time_t expiry;
    size_t len; /* of `names` */
    /* For each name, a byte with its enum transport_name, a uint32_t with its length, and its text. */
    char names[];
};

/* Makes the connections of a context keep no chain of verified certificates, and their TLS 1.3
 * tickets hold a struct tls_peer instead of a certificate. */
void tls_peer_prepare_context(SSL_CTX *context);
/* The handshake of an accepted connection has succeeded. Sets tls->peer if the peer has shown a
 * certificate, now or in the session that it has resumed. With TLS 1.3, it then frees the peer's
 * certificates and the keys of the key exchange. */
void tls_peer_end_handshake(struct tls_stream *tls);
/* Like transport_peer_name. peer may be NULL. */
bool tls_peer_name(
    const struct tls_peer *peer, enum transport_name kind, int index, struct buffer *name);

#endif
