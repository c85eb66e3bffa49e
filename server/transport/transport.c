/* After the handshake OpenSSL never touches the socket. It gets the records that were received and
 * appends those to send to a buffer, so the system calls can be made elsewhere, and in batches.
 *
 * Encryption can't be undone, so records that the socket does not take must be kept. In that case
 * the last byte of their content is not counted as written. The caller thus has something left to
 * write, waits for the socket and calls again, exactly as without TLS. */
#include "server/transport/transport.h"

#include "common/memory.h"
#include "server/transport/tls_stream.h"
#include <errno.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    RECORD = 16 * 1024,         /* bytes of content in one TLS record, at most */
    SEND_SIZE = 4 * RECORD,     /* bytes that are encrypted for one system call */
    WRITE_MAX = 1024 * 1024,    /* bytes that are encrypted in one call; other connections wait */
    UNSENT_MAX = 2 * SEND_SIZE, /* any more are alerts provoked by a peer that doesn't read */
};

/* ---- Writing ---- */

static ssize_t transport_result(ssize_t result)
{
    return result >= 0 ? result : errno == EINTR ? -EAGAIN : -errno;
}

/* Removes what the socket has taken. Returns 0 if nothing is left, else -EAGAIN or the error. */
static ssize_t transport_drop_sent(struct tls_stream *tls, ssize_t sent)
{
    if (sent < 0)
        return sent == -EINTR ? -EAGAIN : sent;
    if ((size_t)sent < tls->unsent.len) {
        buffer_consume(&tls->unsent, (size_t)sent);
        return -EAGAIN;
    }
    buffer_free(&tls->unsent); /* an idle connection has no buffers */
    return 0;
}

/* Sends the records that wait. Returns what transport_drop_sent does. */
static ssize_t transport_flush(struct transport *transport)
{
    const struct buffer *unsent = &transport->tls->unsent;
    if (unsent->len == 0)
        return 0;
    ssize_t sent = send(transport->fd, unsent->data, unsent->len, MSG_NOSIGNAL);
    return transport_drop_sent(transport->tls, transport_result(sent));
}

static size_t transport_total(const struct iovec *views, size_t count)
{
    size_t total = 0;
    for (size_t i = 0; i < count; i++)
        total += views[i].iov_len;
    return total;
}

/* Makes one record of the `len` bytes that follow the first `skip` bytes of the views. */
static bool transport_add_record(
    struct tls_stream *tls, const struct iovec *views, size_t skip, size_t len)
{
    char gathered[RECORD];
    for (; skip >= views->iov_len; views++)
        skip -= views->iov_len;
    const char *content = (const char *)views->iov_base + skip;
    if (views->iov_len - skip < len) {
        for (size_t at = 0, part; at < len; at += part, skip = 0, views++) {
            part = views->iov_len - skip < len - at ? views->iov_len - skip : len - at;
            if (part > 0)
                memcpy(gathered + at, (const char *)views->iov_base + skip, part);
        }
        content = gathered;
    }
    if (SSL_write(tls->ssl, content, (int)len) == (int)len)
        return true;
    tls_stream_explain_failure(tls);
    return false;
}

/* The result of a write that has encrypted `taken` bytes. flushed: of transport_drop_sent. */
static ssize_t transport_count_written(struct tls_stream *tls, size_t taken, ssize_t flushed)
{
    if (flushed != -EAGAIN)
        return flushed < 0 ? flushed : (ssize_t)taken;
    tls->owes_byte = true;
    return taken > 1 ? (ssize_t)taken - 1 : -EAGAIN;
}

static ssize_t transport_write_tls(
    struct transport *transport, const struct iovec *views, size_t total)
{
    struct tls_stream *tls = transport->tls;
    ssize_t flushed = tls->failure ? -EPROTO : transport_flush(transport);
    if (flushed < 0 || total == 0)
        return flushed;
    size_t taken = tls->owes_byte;
    tls->owes_byte = false;
    while (taken < total && taken < WRITE_MAX && flushed == 0) {
        size_t len = total - taken < RECORD ? total - taken : RECORD;
        if (!transport_add_record(tls, views, taken, len))
            return -EPROTO;
        taken += len;
        if (tls->unsent.len >= SEND_SIZE || taken == total || taken >= WRITE_MAX)
            flushed = transport_flush(transport);
    }
    return transport_count_written(tls, taken, flushed);
}

ssize_t transport_writev(struct transport *transport, const struct iovec *views, size_t count)
{
    if (!transport->tls) {
        struct msghdr message = { .msg_iov = (struct iovec *)views, .msg_iovlen = count };
        return transport_result(sendmsg(transport->fd, &message, MSG_NOSIGNAL));
    }
    pthread_mutex_lock(&transport->tls->mutex);
    ssize_t result = transport_write_tls(transport, views, transport_total(views, count));
    pthread_mutex_unlock(&transport->tls->mutex);
    return result;
}

ssize_t transport_write(struct transport *transport, struct bytes data)
{
    if (!transport->tls)
        return transport_result(send(transport->fd, data.data, data.len, MSG_NOSIGNAL));
    return transport_writev(transport, &(struct iovec){ (void *)data.data, data.len }, 1);
}

bool transport_encrypt(
    struct transport *transport, const struct iovec *views, size_t count, struct iovec *records)
{
    struct tls_stream *tls = transport->tls;
    tls->batched = transport_total(views, count);
    if (tls->batched == 0 || tls->batched > RECORD || tls->unsent.len > 0 || tls->owes_byte ||
        tls->failure || !transport_add_record(tls, views, 0, tls->batched))
        return false;
    *records = (struct iovec){ tls->unsent.data, tls->unsent.len };
    return true;
}

ssize_t transport_note_sent(struct transport *transport, ssize_t sent)
{
    struct tls_stream *tls = transport->tls;
    return transport_count_written(tls, tls->batched, transport_drop_sent(tls, sent));
}

size_t transport_memory(const struct transport *transport)
{
    if (!transport->tls)
        return 0;
    pthread_mutex_lock(&transport->tls->mutex);
    size_t memory = transport->tls->unsent.capacity;
    pthread_mutex_unlock(&transport->tls->mutex);
    return memory;
}

/* ---- Reading ---- */

/* Appends the content of all complete records. OpenSSL keeps an incomplete one. */
static void transport_open_records(struct tls_stream *tls, struct buffer *in)
{
    int pending = 0;
    while (!tls->failure && (tls->received.len > 0 || (pending = SSL_pending(tls->ssl)) > 0)) {
        buffer_reserve(in, pending > 0 ? (size_t)pending : 1);
        size_t got;
        if (SSL_read_ex(tls->ssl, in->data + in->len, in->capacity - in->len, &got)) {
            in->len += got;
        } else if (SSL_want_read(tls->ssl) && tls->received.len == 0) {
            return;
        } else if (SSL_get_shutdown(tls->ssl) & SSL_RECEIVED_SHUTDOWN && !ERR_peek_error()) {
            tls->ended = true;
            return;
        } else {
            tls_stream_explain_failure(tls);
        }
    }
}

ssize_t transport_decrypt(struct transport *transport, struct buffer *in, size_t got)
{
    struct tls_stream *tls = transport->tls;
    size_t before = in->len;
    char *records = memcpy(memory_alloc(got), in->data + in->len, got);
    pthread_mutex_lock(&tls->mutex);
    tls->received = (struct bytes){ records, got };
    if (!tls->ended)
        transport_open_records(tls, in);
    tls->received = (struct bytes){};
    transport_flush(transport); /* alerts */
    if (tls->unsent.len > UNSENT_MAX && !tls->failure)
        tls->failure =
            memory_copy_text("the peer keeps triggering TLS alerts without reading them");
    ssize_t end = tls->failure ? -EPROTO : tls->ended ? 0 : -EAGAIN;
    pthread_mutex_unlock(&tls->mutex);
    free(records);
    if (in->len == before)
        return end;
    if (end != -EAGAIN)
        shutdown(transport->fd, SHUT_RD); /* makes it readable: the next read reports the end */
    return (ssize_t)(in->len - before);
}

ssize_t transport_read(struct transport *transport, struct buffer *in, size_t most)
{
    buffer_reserve(in, most);
    ssize_t got = transport_result(recv(transport->fd, in->data + in->len, most, 0));
    if (got <= 0)
        return got;
    if (transport->tls)
        return transport_decrypt(transport, in, (size_t)got);
    in->len += (size_t)got;
    return got;
}

/* ---- The end ---- */

const char *transport_strerror(const struct transport *transport, ssize_t result)
{
    bool is_tls = result == -EPROTO && transport->tls && transport->tls->failure;
    return is_tls ? transport->tls->failure : strerror((int)-result);
}

void transport_close(struct transport *transport)
{
    struct tls_stream *tls = transport->tls;
    if (tls) {
        if (tls->established && !tls->failure) {
            if (SSL_shutdown(tls->ssl) < 0)
                ERR_clear_error();
            transport_flush(transport);
        }
        SSL_free(tls->ssl);
        buffer_free(&tls->unsent);
        pthread_mutex_destroy(&tls->mutex);
        free(tls->peer);
        free(tls->failure);
        free(tls);
    }
    if (transport->fd >= 0)
        close(transport->fd);
    *transport = (struct transport){ .fd = -1 };
}
