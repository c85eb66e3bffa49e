/* A connected socket, with or without TLS. Clients, replication, the cluster bus and MIGRATE all
 * read and write through it. It behaves like a non-blocking socket: poll(2) on `fd` says when to
 * try again, and no input is left where poll can't see it. See README.md.
 *
 * One thread may read while another one writes. All other functions are for the owner alone. */
#ifndef SERVER_TRANSPORT_TRANSPORT_H
#define SERVER_TRANSPORT_TRANSPORT_H

#include "common/buffer.h"
#include "common/error.h"
#include <sys/types.h>
#include <sys/uio.h>

struct tls_stream;

/* (struct transport){ fd } is a plain connection. */
struct transport {
    int fd;                 /* non-blocking, owned; -1: closed */
    struct tls_stream *tls; /* owned; NULL: plain */
};

/* Closes the socket, if it is open, and frees the TLS state. Never waits. */
void transport_close(struct transport *transport);

/* Receives at most `most` bytes and appends their content to `in`, which grows as needed. With TLS,
 * that can be up to 16 KB more than `most`: the first part of a record may have come earlier.
 * Returns the number of bytes appended, 0 if the peer has closed the connection, or -errno.
 * -EAGAIN: wait for POLLIN. */
ssize_t transport_read(struct transport *transport, struct buffer *in, size_t most);

/* Sends as much as the socket takes. Returns the number of bytes, or -errno. If that is -EAGAIN or
 * less than was offered, wait for POLLOUT; the next call must then continue with the first byte
 * that was not counted, because TLS may have encrypted it already. */
ssize_t transport_writev(struct transport *transport, const struct iovec *views, size_t count);
ssize_t transport_write(struct transport *transport, struct bytes data);

/* The bytes of memory that hold records which the socket has not taken yet. Any thread. */
size_t transport_memory(const struct transport *transport);

/* The cause of a negative result of these functions, for a message. -EPROTO means that TLS has
 * failed. The text is valid until the transport is closed. */
const char *transport_strerror(const struct transport *transport, ssize_t result);

/* ---- Starting TLS ---- */

enum transport_role {
    TRANSPORT_CONNECT,       /* an outgoing connection: the peer must have a valid certificate */
    TRANSPORT_ACCEPT_CLIENT, /* on tls-port: tls-auth-clients says whether it needs one */
    TRANSPORT_ACCEPT_NODE,   /* on the cluster bus: it always needs one */
};

enum transport_progress {
    TRANSPORT_READY,
    TRANSPORT_WANTS_READ,  /* call again after POLLIN */
    TRANSPORT_WANTS_WRITE, /* call again after POLLOUT */
    TRANSPORT_FAILED,      /* the error names the cause; close the transport */
};

/* Begins or continues the TLS handshake on a connected socket, without waiting. Nothing may be read
 * or written until it is TRANSPORT_READY. The caller limits the time. */
enum transport_progress transport_handshake(
    struct transport *transport, enum transport_role role, struct error *error);
/* The whole handshake of an outgoing connection, for threads that may block. */
bool transport_connect_tls(struct transport *transport, int timeout_ms, struct error *error);

enum transport_name { TRANSPORT_COMMON_NAME, TRANSPORT_URI };
/* Appends the peer certificate's name number `index` (from 0) of this kind to `name`. False: the
 * connection is outgoing, the peer has shown no certificate, or that has no such name. */
bool transport_peer_name(
    const struct transport *transport, enum transport_name kind, int index, struct buffer *name);

/* ---- For a caller that makes the system calls of many TLS connections in one batch ---- */

/* The caller has received `got` bytes (more than 0) into the room after in->len. Replaces them by
 * their content, and returns what transport_read would. */
ssize_t transport_decrypt(struct transport *transport, struct buffer *in, size_t got);
/* Encrypts a short message. The caller sends *records, then calls transport_note_sent; no other
 * thread may use the transport in between. False: nothing was done; use transport_writev. */
bool transport_encrypt(
    struct transport *transport, const struct iovec *views, size_t count, struct iovec *records);
/* sent: the result of that send, as bytes or -errno. Returns what transport_writev would. */
ssize_t transport_note_sent(struct transport *transport, ssize_t sent);

#endif
