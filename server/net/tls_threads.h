/* The threads that run the TLS handshakes of clients. A handshake costs as much CPU time as
 * hundreds of requests, so no worker does it. There are at most `io-threads` of them, and each is
 * started when the others are busy. All functions are for worker 0. */
#ifndef SERVER_NET_TLS_THREADS_H
#define SERVER_NET_TLS_THREADS_H

#include "server/transport/tls_acceptor.h"

/* Takes over an accepted socket. If its handshake succeeds, `admit` gets the transport in worker 0.
 * It must be the same function in every call. */
void tls_threads_add(int fd, tls_accepted_fn *admit);
size_t tls_threads_count(void); /* sockets that were added, and neither admitted nor closed */
/* Ends the oldest handshake of the thread that has the most. */
void tls_threads_drop_one(void);
/* Ends all handshakes and the threads. After workers_run has returned. */
void tls_threads_stop(void);

#endif
