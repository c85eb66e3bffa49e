/* Runs the TLS handshakes of accepted sockets in an event loop, so that the rest of the node sees
 * only connections whose peers are verified. A handshake that stalls costs no CPU time, and ends
 * after TLS_HANDSHAKE_MS. For a client, that time begins with its first byte. All functions are for
 * the thread of that loop. */
#ifndef SERVER_TRANSPORT_TLS_ACCEPTOR_H
#define SERVER_TRANSPORT_TLS_ACCEPTOR_H

#include "server/transport/transport.h"
#include <event2/event.h>

enum {
    TLS_HANDSHAKE_MS = 10000,
    TLS_FIRST_BYTE = 0x16, /* of every handshake; no request or bus message begins with it */
};

struct tls_acceptor;

/* Called once for each socket, and takes over the transport. Its fd is -1 if the handshake has
 * failed; that has already been logged. */
typedef void tls_accepted_fn(void *arg, struct transport transport);

struct tls_acceptor *tls_acceptor_create(
    struct event_base *base, enum transport_role role, tls_accepted_fn *accepted, void *arg);
/* Ends all handshakes as failed, and frees the acceptor. */
void tls_acceptor_destroy(struct tls_acceptor *acceptor);

/* Takes over the socket. If the peer begins with anything but a handshake, it is refused; or, with
 * allow_plain, accepted as a plain connection. */
void tls_acceptor_add(struct tls_acceptor *acceptor, int fd, bool allow_plain);
size_t tls_acceptor_count(const struct tls_acceptor *acceptor); /* handshakes in progress */
/* Ends the oldest handshake, if there is one, to make room for another connection. */
void tls_acceptor_drop_oldest(struct tls_acceptor *acceptor);

#endif
