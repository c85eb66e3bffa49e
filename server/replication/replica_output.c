/* After the replies, a replica's connection sends the snapshot from its queue, then the journal
 * from its reader, as much as the socket takes. */
#include "server/replication/replica_output.h"

#include "server/net/worker.h"
#include "server/replication/dual_channel.h"
#include "server/replication/replicas.h"
#include "server/replication/stream_hold.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <errno.h>
#include <sys/uio.h>

enum {
    VIEWS = 16,
    BUDGET = 1024 * 1024, /* bytes at a time: other connections of the worker wait */
};

enum progress { WROTE_ALL, WROTE_SOME, WROTE_NOTHING_MORE_NOW, BROKEN };

static enum progress replica_output_writev(
    struct session *session, const struct iovec *views, int count, size_t *written)
{
    size_t wanted = 0;
    for (int i = 0; i < count; i++)
        wanted += views[i].iov_len;
    ssize_t sent = transport_writev(&connection_of(session)->transport, views, (size_t)count);
    *written = sent > 0 ? (size_t)sent : 0;
    if (sent < 0)
        return sent == -EAGAIN ? WROTE_NOTHING_MORE_NOW : BROKEN;
    struct replica *replica = session->replica;
    replica->progress_ms = clock_monotonic_ms();
    connection_of(session)->bytes_out += *written;
    counter_add(&session->executor->counters.bytes_out, *written);
    replicas_count_bytes(*written);
    return *written == wanted ? WROTE_ALL : WROTE_SOME;
}

static enum progress replica_output_write_head(struct session *session)
{
    struct replica *replica = session->replica;
    struct buffer *head = &replica->head;
    if (replica->head_sent == head->len)
        return WROTE_ALL;
    struct iovec view = { head->data + replica->head_sent, head->len - replica->head_sent };
    size_t written;
    enum progress progress = replica_output_writev(session, &view, 1, &written);
    replica->head_sent += written;
    if (replica->head_sent == head->len)
        head->len = replica->head_sent = 0;
    return progress;
}

void replica_output_announce(struct replica *replica)
{
    replica->announced = true;
    if (replica->is_snapshot_channel) {
        buffer_printf(&replica->head, "$ENDOFF:%lld %s %d %llu\r\n", (long long)replica->offset,
            replica->id, replica->database, (unsigned long long)replica->session_id);
        dual_channel_debug_stop();
    } else if (!replica->old) {
        buffer_printf(
            &replica->head, "+FULLRESYNC %s %lld\r\n", replica->id, (long long)replica->offset);
    }
}

/* As in Redis, a replica that was told the length of the snapshot gets the journal at once. */
void replica_output_end_snapshot(struct replica *replica)
{
    bool acknowledges_first = replica->capabilities & REPLICA_EOF || replica->old;
    replica_set_state(replica, acknowledges_first ? REPLICA_LOADING : REPLICA_ONLINE);
}

/* False: the replica wants nothing but the snapshot, so the connection ends. */
static bool replica_output_close_snapshot(struct replica *replica)
{
    snapshot_queue_close(replica->queue);
    replica->queue = NULL;
    stream_hold_start_timeout(replica->session_id);
    log_write(LOG_NOTICE, "Sent the snapshot to replica %s:%d", replica->ip, replica->port);
    if (!replica->rdb_only)
        replica_output_end_snapshot(replica);
    return !replica->rdb_only;
}

/* Writes a piece of the snapshot. *empty: there is nothing to write at the moment. */
static enum progress replica_output_write_snapshot(
    struct session *session, bool *empty, size_t *written)
{
    struct replica *replica = session->replica;
    struct error error = { "" };
    enum snapshot_queue_state state = snapshot_queue_state(replica->queue, &error);
    struct bytes piece = snapshot_queue_peek(replica->queue);
    *written = 0;
    *empty = piece.len == 0;
    if (state == SNAPSHOT_QUEUE_FAILED) {
        log_write(LOG_WARNING, "Full resynchronization of replica %s:%d failed: %s", replica->ip,
            replica->port, error.text);
        return BROKEN;
    }
    if (piece.len == 0 && state == SNAPSHOT_QUEUE_COMPLETE) {
        *empty = false; /* the journal may come next, and must be asked to wake this worker */
        return replica_output_close_snapshot(replica) ? WROTE_ALL : BROKEN;
    }
    if (!replica->announced && snapshot_queue_has_begun(replica->queue)) {
        replica_output_announce(replica);
        *empty = false;
        return WROTE_ALL; /* the line +FULLRESYNC has to be sent first */
    }
    if (piece.len == 0)
        return WROTE_ALL;
    if (replica->state == REPLICA_WAITING)
        replica_set_state(replica, REPLICA_SENDING);
    struct iovec view = { (void *)piece.data, piece.len };
    enum progress progress = replica_output_writev(session, &view, 1, written);
    if (*written > 0)
        snapshot_queue_advance(replica->queue, *written);
    return progress;
}

/* Writes a piece of the journal. *empty: there is nothing to write at the moment. */
static enum progress replica_output_write_journal(
    struct session *session, bool *empty, size_t *written)
{
    struct replica *replica = session->replica;
    struct iovec views[VIEWS];
    *written = 0;
    if (journal_reader_is_cut(replica->reader))
        return BROKEN;
    size_t count = journal_reader_peek(replica->reader, views, VIEWS);
    if (replica->is_stopped) /* checked again, because the views may have been written since */
        return WROTE_ALL;
    *empty = count == 0 && journal_reader_wait(replica->reader);
    if (count == 0)
        return WROTE_ALL;
    enum progress progress = replica_output_writev(session, views, (int)count, written);
    if (*written > 0)
        journal_reader_advance(replica->reader, *written);
    return progress;
}

/* Whether it gets the journal now. A Redis replica wants it only after its REPLCONF ACK. */
static bool replica_output_wants_journal(const struct replica *replica)
{
    return !replica->queue && !replica->is_stopped &&
           (replica->state == REPLICA_ONLINE || replica->state == REPLICA_BUFFERING ||
               (replica->state == REPLICA_LOADING && replica->old));
}

static enum progress replica_output_write_next(
    struct session *session, bool *empty, size_t *written)
{
    struct replica *replica = session->replica;
    *empty = false;
    *written = 0;
    enum progress progress = replica_output_write_head(session);
    if (progress != WROTE_ALL)
        return progress;
    if (replica->queue)
        return replica_output_write_snapshot(session, empty, written);
    if (replica_output_wants_journal(replica))
        return replica_output_write_journal(session, empty, written);
    *empty = true; /* it waits, or loads the snapshot */
    return WROTE_ALL;
}

static bool replica_output_write(struct session *session, bool *more)
{
    struct replica *replica = session->replica;
    size_t total = 0, written;
    bool empty = false;
    if (replica_output_stays_current(replica))
        return true;
    while (!empty && total < BUDGET) {
        switch (replica_output_write_next(session, &empty, &written)) {
        case BROKEN:
            return false;
        case WROTE_SOME:
        case WROTE_NOTHING_MORE_NOW:
            *more = true;
            return true;
        case WROTE_ALL:
            total += written;
        }
    }
    *more = !empty;
    if (empty && replica_output_wants_journal(replica))
        replica_output_set_current(replica, &connection_of(session)->transport);
    return true;
}

static void replica_output_closed(struct session *session)
{
    struct replica *replica = session->replica;
    if (replica->queue)
        log_write(LOG_WARNING,
            "Background RDB transfer error: replica %s:%d has not received the whole snapshot",
            replica->ip, replica->port);
    if (session->flags & SESSION_REPLICA && (replica->queue || !replica->is_snapshot_channel))
        log_write(LOG_NOTICE, "Connection with replica %s:%d lost", replica->ip, replica->port);
    session->replica = NULL;
    session->flags &= ~(unsigned)SESSION_REPLICA;
    replica_free(replica);
}

static size_t replica_output_left(const struct session *session)
{
    const struct replica *replica = session->replica;
    return replica->announced && replica->reader ? (size_t)journal_reader_lag(replica->reader) : 0;
}

const struct connection_stream replica_output = { replica_output_write, replica_output_left,
    replica_output_closed };
