/* A loop of three steps: apply the commands that have arrived, acknowledge the offset if that is
 * due, and wait for more bytes. */
#include "server/replication/primary_stream.h"

#include "common/number.h"
#include "common/resp.h"
#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/dispatch/busy_scripts.h"
#include "server/persistence/persistence.h"
#include "server/replication/primary_link_status.h"
#include "server/request/pause.h"
#include "server/sys/clock.h"

enum {
    ACK_MS = 1000,
    FIRST_ACK_MS = 50,    /* replaces ACK_MS after a full sync, until the stream begins, */
    FIRST_ACKS_MS = 2000, /* for at most this long */
    SLOT_BUSY_MS = 2,     /* retry interval while a script or MIGRATE is in the way */
    PAUSED_MS = 20,       /* the same while writes are paused */
    FSYNC_MS = 10,        /* between checks of the disk while the primary waits for an fsync */
    RECEIVE = 256 * 1024,
    RECEIVE_MAX = 16 * 1024 * 1024, /* for a large argument */
    INPUT_KEPT = 4 * RECEIVE,
    PAUSED_INPUT_MAX = 64 * 1024 * 1024, /* then the primary keeps the rest or scripts are killed */
};

static void primary_stream_queue_ack(struct primary_stream *stream)
{
    char digits[NUMBER_TEXT_MAX];
    char fsynced_digits[NUMBER_TEXT_MAX];
    int64_t applied = journal_offset(stream->applier.executor->journal),
            fsynced = aof_synced_offset(persistence_aof());
    struct bytes words[] = { BYTES("REPLCONF"), BYTES("ACK"),
        { digits, number_format(digits, applied) }, BYTES("FACK"),
        { fsynced_digits, number_format(fsynced_digits, fsynced) } };
    if (stream->out.len == 0)
        resp_write_command(&stream->out, words, fsynced >= 0 ? 5 : 3);
    if (stream->applier.wants_ack)
        stream->fsync_wanted = applied;
    if (fsynced < 0 || fsynced >= stream->fsync_wanted)
        stream->fsync_wanted = 0;
    stream->ack_ms = clock_monotonic_ms();
    stream->applier.wants_ack = false;
}

/* Whether the offset that the primary waits for is on disk now. */
static bool primary_stream_has_fsynced(const struct primary_stream *stream)
{
    return stream->fsync_wanted > 0 && aof_synced_offset(persistence_aof()) >= stream->fsync_wanted;
}

/* If the primary has exited, nothing can be sent any more. But its last writes may still be in
 * this node's socket, so only reading tells when the stream ends. */
static void primary_stream_flush_acks(struct primary_stream *stream)
{
    if (stream->out.len == 0)
        return;
    ssize_t sent = primary_socket_try_send(stream->socket, buffer_bytes(&stream->out));
    buffer_consume(&stream->out, sent < 0 ? stream->out.len : (size_t)sent);
}

static size_t primary_stream_receive_size(struct primary_stream *stream)
{
    struct buffer *input = &stream->socket->input;
    size_t missing =
        resp_reader_missing(&stream->applier.reader, input->len - stream->applier.parsed);
    missing = missing > RECEIVE_MAX ? RECEIVE_MAX : missing;
    return missing > RECEIVE ? missing : RECEIVE;
}

/* A redis-server begins the stream when it gets an acknowledgement, but ignores those that come
 * before it has noticed the end of its snapshot process. So they are sent often until it begins. If
 * no client writes, the first byte may come much later. */
static int64_t primary_stream_ack_due(const struct primary_stream *stream)
{
    bool often = stream->is_first_awaited && stream->ack_ms - stream->began_ms < FIRST_ACKS_MS;
    return stream->ack_ms + (often ? FIRST_ACK_MS : ACK_MS);
}

/* How long to wait for bytes: until the next acknowledgement is due, or there is something else to
 * do. */
static int primary_stream_receive_timeout(
    const struct primary_stream *stream, enum applier_result last)
{
    int64_t left = primary_stream_ack_due(stream) - clock_monotonic_ms();
    if (last == APPLY_WAIT || applier_has_unserved_clients(&stream->applier))
        return SLOT_BUSY_MS;
    if (last == APPLY_PAUSED)
        return PAUSED_MS;
    if (stream->fsync_wanted > 0 && left > FSYNC_MS)
        return FSYNC_MS;
    return left > 0 ? (int)left : 0;
}

/* Waits for bytes of the stream. If a read returns the maximum size, the socket has more. */
static enum primary_input primary_stream_receive(
    struct primary_stream *stream, int timeout_ms, bool *has_more, struct error *error)
{
    size_t before = stream->socket->input.len, most = primary_stream_receive_size(stream);
    enum primary_input result = primary_socket_receive(stream->socket, most, timeout_ms, error);
    *has_more = primary_socket_has_more(stream->socket, stream->socket->input.len - before, most);
    if (result == PRIMARY_GOT) {
        stream->received_ms = clock_monotonic_ms();
        stream->is_first_awaited = false;
    }
    return result;
}

/* Whether the cluster considers the primary failed, so that this node may have to replace it. */
static bool primary_stream_has_failed(void)
{
    const struct cluster_view *view = current_view_hold();
    const struct cluster_view_node *primary = cluster_view_my_primary(view);
    bool failed = primary && primary->flags & (NODE_FAIL | NODE_PFAIL);
    current_view_release(view);
    return failed;
}

/* The connection has ended, and a client's script or CLIENT PAUSE may keep the last writes of the
 * primary from being applied. They may never be sent again, so the script is killed, and the pause
 * is ignored. A running DEBUG RELOAD finishes first. */
static enum applier_result primary_stream_apply_rest(
    struct primary_stream *stream, enum applier_result result, struct error *error)
{
    enum { LIMIT_MS = 5000, RETRY_MS = 2 };
    int64_t end = clock_monotonic_ms() + LIMIT_MS;
    primary_link_set_held_up();
    stream->applier.ignores_pause = true;
    while ((result == APPLY_WAIT || result == APPLY_PAUSED) && clock_monotonic_ms() < end) {
        bool reloads = pause_is_for(PAUSE_RELOAD);
        if (reloads)
            end = clock_monotonic_ms() + LIMIT_MS;
        if (result == APPLY_WAIT || reloads) {
            busy_script_end_readers();
            primary_socket_sleep(stream->socket->wake, stream->socket->generation, RETRY_MS, NULL);
        }
        result = applier_run(
            &stream->applier, &stream->socket->input, stream->socket->generation, error);
    }
    stream->applier.ignores_pause = false;
    return result;
}

static void primary_stream_note_writes(struct primary_stream *stream)
{
    if (stream->write_epoch >= stream->epoch ||
        stream->applier.written_offset <= stream->promoted_offset)
        return;
    stream->write_epoch = stream->epoch;
    primary_link_set_history(stream->socket->generation, PRIMARY_LINK_SAME, stream->write_epoch);
}

enum applier_result primary_stream_follow(struct primary_stream *stream, struct error *error)
{
    struct buffer *input = &stream->socket->input;
    bool has_more = false;
    int64_t read_ms = 0; /* when has_more was determined */
    stream->began_ms = stream->received_ms = clock_monotonic_ms();
    stream->socket->has_stream = true;
    stream->out.len = 0;
    stream->fsync_wanted = 0;
    primary_stream_queue_ack(stream);
    for (;;) {
        enum applier_result result =
            applier_run(&stream->applier, input, stream->socket->generation, error);
        if (result != APPLY_OK && result != APPLY_WAIT && result != APPLY_PAUSED)
            return result;
        primary_stream_note_writes(stream);
        primary_link_set_unapplied((int64_t)input->len);
        if (input->len == 0 && input->capacity > INPUT_KEPT)
            buffer_free(input); /* it has grown for a large value */
        if (result == APPLY_WAIT ||
            (result == APPLY_PAUSED && input->len > 0 && pause_is_for(PAUSE_RELOAD)))
            primary_link_set_held_up();
        /* More may have arrived during a slow command, or during the load. */
        bool must_poll =
            result == APPLY_OK && primary_link_is_behind() && clock_monotonic_ms() - read_ms > 1;
        if (result == APPLY_OK && !has_more && !must_poll)
            primary_link_set_behind(false);
        if (stream->applier.wants_ack || primary_stream_has_fsynced(stream) ||
            clock_monotonic_ms() >= primary_stream_ack_due(stream))
            primary_stream_queue_ack(stream);
        primary_stream_flush_acks(stream);
        if (result == APPLY_WAIT && (input->len > PAUSED_INPUT_MAX || primary_stream_has_failed()))
            busy_script_end_readers();
        stream->applier.ignores_pause = result == APPLY_PAUSED && primary_stream_has_failed();
        if (result == APPLY_PAUSED && input->len > PAUSED_INPUT_MAX) {
            primary_socket_sleep(stream->socket->wake, stream->socket->generation, PAUSED_MS, NULL);
            stream->received_ms = clock_monotonic_ms();
            continue;
        }
        int64_t timeout = config_number(CONFIG_REPL_TIMEOUT) * 1000;
        enum primary_input received = primary_stream_receive(stream,
            must_poll ? 0 : primary_stream_receive_timeout(stream, result), &has_more, error);
        read_ms = clock_monotonic_ms();
        switch (received) {
        case PRIMARY_BROKEN:
            return primary_stream_apply_rest(stream, result, error);
        case PRIMARY_GOT:
            break;
        case PRIMARY_NOTHING:
            if (clock_monotonic_ms() - stream->received_ms > timeout) {
                error_set(error, "no data received from the primary within repl-timeout");
                return primary_stream_apply_rest(stream, result, error);
            }
        }
    }
}
