/* A reply is held until everything that was written before it is safe in the append-only file
 * (aof_reply_gate). A client that does not read its replies is closed when they exceed
 * client-output-buffer-limit. */
#include "server/net/output.h"

#include "server/config/config.h"
#include "server/dispatch/admission.h"
#include "server/dispatch/exec_reply.h"
#include "server/journal/aof.h"
#include "server/journal/gate.h"
#include "server/net/socket_batch.h"
#include "server/net/worker.h"
#include "server/request/write_lease.h"
#include "server/stats/client_memory.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <errno.h>
#include <string.h>

enum {
    REPLY_KEEP = 16 * 1024, /* larger reply buffers are freed between turns, not only when idle */
    VIEWS_MAX = 128,        /* pieces of one send */
    BATCH_VIEWS = 512,      /* of all that are sent at once */
    FORGET_MIN = 64 * 1024, /* bytes sent before they are removed from a long reply */
    /* replies that may wait for a client that has not authenticated; as much as in Redis */
    STRANGER_OUTPUT_MAX = 16 * 1024,
};

static bool output_is_sent(const struct connection *connection)
{
    const struct reply *reply = &connection->session.reply;
    return connection->sent == reply->bytes.len && connection->blobs_sent == reply->blob_count;
}

/* ---- Replies that wait for the append-only file ---- */

static bool output_is_safe(struct worker *worker, int64_t offset)
{
    int64_t now = journal_offset(worker->executor->journal);
    /* a full sync may have set the journal back */
    return gate_wait(worker->listener, offset < now ? offset : now, 1);
}

/* The append-only file can't be written, and the reply would acknowledge a write that is not in it:
 * an error replaces it. If other replies are pending, too, the number of errors to send is unknown,
 * so the connection is closed after the first one. */
static void output_refuse(struct connection *connection, int error)
{
    struct session *session = &connection->session;
    struct reply *reply = &session->reply;
    enum { GETS_PUSHES = SESSION_SUBSCRIBED | SESSION_TRACKING | SESSION_MONITOR };
    bool alone = connection->unsent_replies <= 1 && !(session->flags & GETS_PUSHES);
    if (connection->sent > 0 || connection->blobs_sent > 0 || connection->blob_sent > 0) {
        connection_close(connection);
        return;
    }
    reply_free(reply);
    reply->muted = false;
    reply_error(reply,
        "MISCONF Errors writing to the AOF file: %s. The write is in memory, but will be lost if "
        "the server stops before it can write to the disk again",
        strerror(error));
    if (!alone)
        session->flags |= SESSION_CLOSE_AFTER_REPLY;
    session->write_offset = 0; /* the client has been told */
}

/* Whether the reply must wait until everything written before it is safe, including the writes of
 * other clients, which it may reveal. */
static bool output_must_wait(struct worker *worker, struct connection *connection)
{
    if (connection->stream || output_is_safe(worker, connection->session.seen_offset))
        return false;
    int error = aof_reply_errno(worker->aof);
    if (error == 0)
        return true;
    /* While the disk fails, clients can read, and get errors for writes. */
    if (!output_is_sent(connection) &&
        !output_is_safe(worker, (int64_t)connection->session.write_offset))
        output_refuse(connection, error);
    return false;
}

/* Bytes of the reply that have been sent but are still a part of it. */
static size_t output_sent_size(const struct connection *connection)
{
    size_t size = connection->sent + connection->blob_sent;
    for (size_t i = 0; i < connection->blobs_sent; i++)
        size += exec_reply_outside(&connection->session)->blobs[i].blob->len;
    return size;
}

/* Redis and Valkey don't count a first buffer of 16 KB. So a tiny limit, such as a size without its
 * unit, doesn't lock out the client that could correct it. */
static int64_t output_hard_limit(const struct connection *connection)
{
    enum { LEAST = 16 * 1024 };
    bool listens = connection->session.flags & SESSION_SUBSCRIBED;
    int64_t limit =
        config_number(listens ? CONFIG_OUTPUT_LIMIT_PUBSUB_HARD : CONFIG_OUTPUT_LIMIT_NORMAL_HARD);
    return limit > 0 && limit < LEAST ? LEAST : limit;
}

void output_set_limit(struct connection *connection)
{
    int64_t hard = connection->stream ? 0 : output_hard_limit(connection);
    connection->session.reply.limit = hard > 0 ? (size_t)hard + output_sent_size(connection) : 0;
}

static void output_close_over_limit(struct connection *connection)
{
    log_write(LOG_WARNING,
        "Closing client %s: its output buffer has exceeded client-output-buffer-limit",
        connection->session.peer);
    counter_add(&connection->worker->executor->counters.closed_for_output, 1);
    connection_close(connection);
}

/* Whether the replies exceed the hard limit, although the client may be about to read them. */
static bool output_is_over_hard_limit(struct connection *connection)
{
    const struct reply *reply = &connection->session.reply;
    if (reply->over_limit)
        return true;
    if (reply->limit == 0 || reply_size(reply) <= reply->limit)
        return false;
    output_set_limit(connection); /* it may have subscribed in the meantime */
    return reply->limit > 0 && reply_size(reply) > reply->limit;
}

void output_enforce_limit(struct connection *connection)
{
    size_t size = reply_size(&connection->session.reply) - output_sent_size(connection);
    bool listens = connection->session.flags & SESSION_SUBSCRIBED;
    int64_t hard = output_hard_limit(connection);
    int64_t soft =
        config_number(listens ? CONFIG_OUTPUT_LIMIT_PUBSUB_SOFT : CONFIG_OUTPUT_LIMIT_NORMAL_SOFT);
    int64_t seconds = config_number(
        listens ? CONFIG_OUTPUT_LIMIT_PUBSUB_SECONDS : CONFIG_OUTPUT_LIMIT_NORMAL_SECONDS);
    bool over = (hard > 0 && size >= (size_t)hard) ||
                (size > STRANGER_OUTPUT_MAX && admission_needs_password(&connection->session));
    if (soft > 0 && size >= (size_t)soft) {
        int64_t now = clock_monotonic_ms();
        if (!connection->soft_limit_since)
            connection->soft_limit_since = now;
        over = over || now - connection->soft_limit_since > seconds * 1000;
    } else {
        connection->soft_limit_since = 0;
    }
    if (over)
        output_close_over_limit(connection);
}

/* ---- Sent bytes ---- */

/* The pieces of the reply that have not been sent yet, at most VIEWS_MAX. */
static size_t output_gather_views(const struct connection *connection, struct iovec *views)
{
    const struct reply *reply = &connection->session.reply;
    size_t at = connection->sent;
    size_t blob = connection->blobs_sent;
    size_t skip = connection->blob_sent;
    size_t count = 0;
    while (count < VIEWS_MAX) {
        size_t end = blob < reply->blob_count ? reply->blobs[blob].at : reply->bytes.len;
        if (at < end)
            views[count++] = (struct iovec){ reply->bytes.data + at, end - at };
        at = end;
        if (blob == reply->blob_count || count == VIEWS_MAX)
            break;
        struct blob *large = reply->blobs[blob++].blob;
        views[count++] = (struct iovec){ large->data + skip, large->len - skip };
        skip = 0;
    }
    return count;
}

/* Records that `len` more bytes have been sent. */
static void output_advance(struct connection *connection, size_t len)
{
    struct reply *reply = &connection->session.reply;
    while (len > 0) {
        size_t blob = connection->blobs_sent;
        size_t end = blob < reply->blob_count ? reply->blobs[blob].at : reply->bytes.len;
        if (connection->sent < end) {
            size_t step = end - connection->sent < len ? end - connection->sent : len;
            connection->sent += step;
            len -= step;
            continue;
        }
        struct blob *large = reply->blobs[blob].blob;
        size_t step = large->len - connection->blob_sent;
        step = step < len ? step : len;
        connection->blob_sent += step;
        len -= step;
        if (connection->blob_sent == large->len) {
            connection->blobs_sent++;
            connection->blob_sent = 0;
        }
    }
}

static void output_reset_reply(struct connection *connection)
{
    struct reply *reply = &connection->session.reply;
    if (reply->bytes.capacity > REPLY_KEEP || reply->blob_count)
        reply_free(reply);
    reply->bytes.len = 0;
    connection->sent = connection->blobs_sent = connection->blob_sent = 0;
    if (!(connection->session.flags & SESSION_PARKED)) /* otherwise a reply is still to come */
        connection->unsent_replies = 0;
    connection->soft_limit_since = 0;
}

static _Atomic int64_t idle_ms = OUTPUT_IDLE_MS;
static atomic_bool keeps_buffers;

void output_set_idle_time(int64_t ms)
{
    atomic_store(&idle_ms, ms);
}

void output_set_shrinking(bool on)
{
    atomic_store(&keeps_buffers, !on);
}

void output_shrink_idle(struct connection *connection, int64_t now)
{
    struct reply *reply = &connection->session.reply;
    int64_t limit = atomic_load_explicit(&idle_ms, memory_order_relaxed);
    if (reply->bytes.capacity == 0 || reply->bytes.len > 0 || reply->blob_count > 0 || limit < 0 ||
        now - connection->session.active_ms < limit || atomic_load(&keeps_buffers))
        return;
    reply_free(reply);
    counter_add(&connection->worker->executor->counters.reply_shrinks, 1);
}

/* Removes the sent bytes from a long reply. Otherwise the reply of a client that always has more to
 * receive would grow forever. */
static void output_drop_sent(struct connection *connection)
{
    struct reply *reply = &connection->session.reply;
    size_t out = output_sent_size(connection) - connection->blob_sent;
    if (out < FORGET_MIN || out < reply->bytes.len - connection->sent)
        return;
    reply_forget(reply, connection->sent, connection->blobs_sent);
    connection->sent = connection->blobs_sent = 0;
}

/* ---- Writing ---- */

/* Connections whose replies are sent with one system call. */
struct batch {
    size_t count, views_count;
    struct connection *connections[SOCKET_BATCH_MAX];
    struct socket_operation operations[SOCKET_BATCH_MAX];
    struct iovec views[BATCH_VIEWS];
};

/* Records how much of the reply has been sent; the rest is sent when the socket is writable. */
static void output_note_sent(struct connection *connection, ssize_t sent)
{
    if (sent < 0 && sent != -EAGAIN && sent != -EINTR) {
        connection_close(connection);
        return;
    }
    if (sent > 0) {
        struct executor *executor = connection->worker->executor;
        connection->bytes_out += (size_t)sent;
        counter_add(&executor->counters.bytes_out, (uint64_t)sent);
        counter_add(&executor->counters.writes, 1);
        output_advance(connection, (size_t)sent);
    }
    if (output_is_sent(connection)) {
        output_reset_reply(connection);
    } else {
        output_drop_sent(connection);
        output_set_limit(connection);
        connection_wait_writable(connection);
    }
}

/* Writes the stream, which follows the replies. */
static void output_write_stream(struct connection *connection)
{
    bool more = false;
    if (!connection->stream->write(&connection->session, &more))
        connection_close(connection);
    else if (more)
        connection_wait_writable(connection);
}

static void output_finish(struct connection *connection)
{
    unsigned flags = connection->session.flags;
    if (!connection->writing && !connection->closing) {
        if (flags & SESSION_CLOSE_AFTER_REPLY && !(flags & SESSION_PARKED))
            connection_close(connection);
        else if (connection->stream)
            output_write_stream(connection);
    }
    if (connection->closing)
        return;
    client_memory_update(&connection->session);
    if (connection->writing && !connection->stream)
        output_enforce_limit(connection);
}

static void output_write_batch(struct worker *worker, struct batch *batch)
{
    socket_batch_run(worker->ring, batch->operations, batch->count);
    for (size_t i = 0; i < batch->count; i++) {
        struct connection *connection = batch->connections[i];
        ssize_t sent = batch->operations[i].result;
        if (connection->transport.tls)
            sent = transport_note_sent(&connection->transport, sent);
        output_note_sent(connection, sent);
        output_finish(connection);
    }
    batch->count = batch->views_count = 0;
}

/* Replaces the views of the operation by the encrypted reply. False: it can't be part of a batch,
 * and has been sent now. This applies to long replies, and for replicas, to which other workers
 * write as well. */
static bool output_encrypt(struct connection *connection, struct socket_operation *operation)
{
    struct transport *transport = &connection->transport;
    struct iovec records;
    if (!connection->stream &&
        transport_encrypt(transport, operation->views, operation->count, &records)) {
        operation->views[0] = records;
        operation->count = 1;
        return true;
    }
    output_note_sent(connection, transport_writev(transport, operation->views, operation->count));
    output_finish(connection);
    return false;
}

static void output_add(struct worker *worker, struct batch *batch, struct connection *connection)
{
    struct socket_operation *operation = &batch->operations[batch->count];
    operation->fd = connection->transport.fd;
    operation->send = true;
    operation->views = &batch->views[batch->views_count];
    operation->count = output_gather_views(connection, operation->views);
    if (connection->transport.tls && !output_encrypt(connection, operation))
        return;
    batch->connections[batch->count++] = connection;
    batch->views_count += operation->count;
    if (batch->count == SOCKET_BATCH_MAX || batch->views_count > BATCH_VIEWS - VIEWS_MAX)
        output_write_batch(worker, batch);
}

void output_close_writer(struct connection *connection, int64_t offset)
{
    if (connection->closing || (int64_t)connection->session.write_offset <= offset)
        return;
    log_write(LOG_NOTICE,
        "Closing client %s without a reply: another node may have become the primary before the "
        "client's last write",
        connection->session.peer);
    connection_close(connection);
}

/* Pushes are held back while a request is suspended. The client may have subscribed, or the limit
 * may have changed, since its batch began. */
static void output_limit_pushes(struct connection *connection)
{
    struct reply *pushed = connection->session.pushed;
    if (pushed && !connection->stream)
        pushed->limit = (size_t)output_hard_limit(connection);
}

static atomic_bool halted;

void output_halt(void)
{
    atomic_store(&halted, true);
}

/* Sends the reply of a connection, or begins to. False: it must wait. */
static bool output_send(
    struct worker *worker, struct batch *batch, struct connection *connection, int64_t safe)
{
    if (connection->closing || atomic_load(&halted))
        return true;
    if (connection->session.flags & SESSION_REPLYING) {
        output_limit_pushes(connection);
        return false;
    }
    if (__builtin_expect(output_is_over_hard_limit(connection), 0)) {
        output_close_over_limit(connection);
        return true;
    }
    if (connection->session.seen_offset > safe && output_must_wait(worker, connection))
        return false;
    if (connection->closing)
        return true;
    if (connection->writing || output_is_sent(connection))
        output_finish(connection);
    else
        output_add(worker, batch, connection);
    return true;
}

/* A blocked client's command has run in an earlier turn, perhaps of another worker. */
static void output_check_served(struct connection *connection)
{
    struct session *session = &connection->session;
    session->flags &= ~(unsigned)SESSION_SERVED;
    if (write_lease_is_broken(session->lease_losses))
        output_close_writer(connection, 0);
}

void output_flush(struct worker *worker)
{
    struct connection_list *flush = &worker->flush;
    if (__builtin_expect(write_lease_is_broken(worker->lease_losses), 0))
        for (size_t i = 0; i < flush->count; i++)
            output_close_writer(flush->items[i], worker->turn_offset);
    int64_t safe = gate_highest(aof_reply_gate(worker->aof));
    struct batch batch;
    batch.count = batch.views_count = 0;
    size_t kept = 0;
    for (size_t i = 0; i < flush->count; i++) {
        struct connection *connection = flush->items[i];
        connection->on_flush = false;
        if (__builtin_expect(connection->session.flags & SESSION_SERVED, 0))
            output_check_served(connection);
        if (!output_send(worker, &batch, connection, safe)) {
            connection->on_flush = true;
            flush->items[kept++] = connection;
        }
        if (i + 1 == flush->count)
            output_write_batch(worker, &batch); /* which may add others to the list */
    }
    flush->count = kept;
}
