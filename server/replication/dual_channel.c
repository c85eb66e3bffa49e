/* The snapshot is not read before the primary has agreed to send the stream from its offset on. So
 * both come from the same history of the process that was checked on the first connection
 * (lost_data.h), and no data is replaced otherwise. */
#include "server/replication/dual_channel.h"

#include "server/config/config.h"
#include "server/replication/primary_link_status.h"
#include "server/sys/log.h"
#include "server/sys/thread.h"
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

enum { RECEIVE = 256 * 1024 };

static atomic_size_t buffered, buffered_peak; /* written by one thread at a time */
static atomic_bool debug_stop;

size_t dual_channel_buffered(void)
{
    return atomic_load(&buffered);
}

size_t dual_channel_buffered_peak(void)
{
    return atomic_load(&buffered_peak);
}

void dual_channel_set_debug_stop(bool on)
{
    atomic_store(&debug_stop, on);
}

void dual_channel_debug_stop(void)
{
    if (atomic_load(&debug_stop))
        raise(SIGSTOP);
}

/* ---- The thread that buffers the stream ---- */

/* How many bytes may be received next; 0: the buffer is full. */
static size_t dual_channel_room(const struct buffer *input)
{
    size_t limit = (size_t)config_number(CONFIG_REPLICA_FULL_SYNC_BUFFER_LIMIT);
    if (limit == 0)
        limit = (size_t)config_number(CONFIG_OUTPUT_LIMIT_REPLICA_HARD);
    if (limit == 0 || limit >= input->len + RECEIVE)
        return RECEIVE;
    return limit > input->len ? limit - input->len : 0;
}

/* False: the connection is lost. */
static bool dual_channel_receive(struct primary_socket *stream, size_t room)
{
    ssize_t got = transport_read(&stream->transport, &stream->input, room);
    if (got <= 0)
        return got == -EAGAIN;
    primary_link_count_bytes((size_t)got);
    atomic_store(&buffered, stream->input.len);
    atomic_store(&buffered_peak, stream->input.len);
    if (dual_channel_room(&stream->input) == 0)
        log_write(LOG_NOTICE,
            "Replication buffer limit reached, stopping buffering at %zu bytes. The primary "
            "buffers further writes until the snapshot is loaded",
            stream->input.len);
    return true;
}

static void *dual_channel_run(void *arg)
{
    struct dual_channel *channel = arg;
    thread_enter("repl-buffer", THREAD_SERVER);
    for (;;) {
        size_t room = dual_channel_room(&channel->stream->input);
        struct pollfd fds[] = { { channel->stop, POLLIN, 0 },
            { channel->stream->transport.fd, room > 0 ? POLLIN : POLLRDHUP, 0 } };
        if (poll(fds, 2, -1) <= 0)
            continue;
        if (fds[0].revents)
            return NULL;
        if (room == 0 || !dual_channel_receive(channel->stream, room))
            break;
    }
    /* The primary no longer keeps the stream, so the rest of the snapshot would be useless. */
    log_write(LOG_NOTICE, "The connection for the replication stream ended during the sync");
    shutdown(channel->snapshot.transport.fd, SHUT_RDWR);
    return NULL;
}

static bool dual_channel_start_thread(struct dual_channel *channel, struct error *error)
{
    atomic_store(&buffered_peak, channel->stream->input.len);
    channel->stop = eventfd(0, EFD_CLOEXEC);
    if (channel->stop < 0)
        return error_set(error, "eventfd: %s", strerror(errno));
    atomic_store(&buffered, channel->stream->input.len);
    int failure = pthread_create(&channel->thread, NULL, dual_channel_run, channel);
    if (failure == 0)
        return true;
    atomic_store(&buffered, 0);
    close(channel->stop);
    return error_set(error, "cannot start a thread: %s", strerror(failure));
}

/* ---- Start and end ---- */

static bool dual_channel_request(struct dual_channel *channel, const struct primary_target *target,
    struct stream_position *position, struct error *error)
{
    int64_t client_id;
    if (!primary_socket_open(&channel->snapshot, target->host, target->port, error) ||
        !handshake_request_snapshot(&channel->snapshot, position, &client_id, error) ||
        !handshake_name_snapshot(channel->stream, client_id, error))
        return false;
    dual_channel_debug_stop();
    return handshake_request_stream(channel->stream, position, error);
}

bool dual_channel_begin(struct dual_channel *channel, struct primary_socket *stream,
    const struct primary_target *target, struct stream_position *position, struct error *error)
{
    *channel = (struct dual_channel){ .stream = stream,
        .snapshot = { .transport.fd = -1,
            .wake = stream->wake,
            .generation = stream->generation,
            .is_for_snapshot = true } };
    if (dual_channel_request(channel, target, position, error) &&
        dual_channel_start_thread(channel, error))
        return true;
    primary_socket_close(&channel->snapshot);
    return error_prefix(error, "the dual-channel sync has failed");
}

void dual_channel_end(struct dual_channel *channel)
{
    eventfd_write(channel->stop, 1);
    pthread_join(channel->thread, NULL);
    close(channel->stop);
    primary_socket_close(&channel->snapshot);
    atomic_store(&buffered, 0);
}
