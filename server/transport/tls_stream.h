/* The TLS state of one connection, for the files of this folder only. */
#ifndef SERVER_TRANSPORT_TLS_STREAM_H
#define SERVER_TRANSPORT_TLS_STREAM_H

#include "common/buffer.h"
#include <openssl/ssl.h>
#include <pthread.h>

struct tls_stream {
    /* Guards all fields after the handshake: any worker may write to a replica while the replica's
     * own worker reads. */
    pthread_mutex_t mutex;
    SSL *ssl;
    struct tls_peer *peer; /* owned; NULL: no certificate, or an outgoing connection */
    bool established;
    bool ended;            /* the peer has sent close_notify */
    bool owes_byte;        /* the last byte in `unsent` has not been counted as written yet */
    char *failure;         /* owned; why TLS has failed, or NULL. Set only once. */
    struct bytes received; /* records that OpenSSL has not taken yet; only within a call */
    struct buffer unsent;  /* records that the socket has not taken yet */
    size_t batched;        /* bytes that transport_encrypt has taken */
};

/* The handshake is over. From now on, OpenSSL reads `received` and writes `unsent`. */
void tls_stream_use_buffers(struct tls_stream *tls);
/* Records the cause of OpenSSL's last error in `failure`, and clears the thread's errors. */
void tls_stream_explain_failure(struct tls_stream *tls);

#endif
