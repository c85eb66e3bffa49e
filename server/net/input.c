#include "server/net/input.h"

#include "common/memory.h"
#include "server/config/config.h"
#include "server/dispatch/admission.h"
#include "server/dispatch/block.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/transaction.h"
#include "server/net/socket_batch.h"
#include "server/net/worker.h"
#include "server/stats/client_memory.h"
#include "server/sys/log.h"
#include "server/sys/memory_usage.h"
#include "server/sys/new_memory.h"
#include "server/sys/thread.h"
#include "server/transport/tls_acceptor.h"
#include "server/transport/tls_failures.h"
#include <errno.h>

enum {
    INPUT_SIZE = 16 * 1024, /* bytes to read at least, and size of the shared buffers */
    /* Bytes to read at most: parsing this many bytes of short arguments takes half a millisecond,
     * and then it is the turn of other clients. */
    READ_MAX = 128 * 1024,
    POOL_MAX = 256,
    SHRUNK_MAX = 1024, /* up to this many bytes wait for the next read in a buffer of their size */
    /* Limits on the memory reserved for a request whose length is announced: in bytes, and as a
     * multiple of what has arrived. */
    ANNOUNCED_MAX = 256 * 1024,
    ANNOUNCED_TIMES = 16,
    EARLY_PART = ANNOUNCED_TIMES / 2, /* until those allow all of it, at most this fraction */
    OPTIONS_SIZE = 64, /* room for arguments that follow a large value, such as EX 60 */
    STRANGER_INPUT_MAX = 1024 * 1024, /* input of a client that has not authenticated */
};

static void input_take_buffer(struct connection *connection)
{
    struct worker *worker = connection->worker;
    if (worker->pool_count > 0)
        connection->input = worker->pool[--worker->pool_count];
    else
        buffer_reserve(&connection->input, INPUT_SIZE);
    connection->input.len = 0;
}

void input_release_buffer(struct connection *connection)
{
    struct worker *worker = connection->worker;
    struct buffer *input = &connection->input;
    if (input->capacity >= INPUT_SIZE && input->capacity <= 2 * INPUT_SIZE &&
        worker->pool_count < POOL_MAX) {
        if (!worker->pool)
            worker->pool = memory_alloc(POOL_MAX * sizeof(*worker->pool));
        worker->pool[worker->pool_count++] = *input;
        *input = (struct buffer){};
    } else {
        buffer_free(input);
    }
    temporary_set(&connection->exemption, 0);
}

void input_update_exemption(struct connection *connection, bool piles_up)
{
    if (piles_up || connection->exemption.bytes > 0)
        temporary_set(&connection->exemption, connection->input.capacity);
}

static void input_fit_buffer(struct buffer *input)
{
    input->data = memory_resize(input->data, input->len);
    input->capacity = input->len;
}

void input_shrink_buffer(struct connection *connection)
{
    struct buffer *input = &connection->input;
    if (input->len > 0 && input->len <= SHRUNK_MAX && input->capacity >= INPUT_SIZE)
        input_fit_buffer(input);
}

/* A large request is left alone: it would be copied each time. */
void input_shrink_waiting(struct connection *connection)
{
    struct buffer *input = &connection->input;
    if (input->len == 0 || input->len > INPUT_SIZE || input->capacity == input->len)
        return;
    input_fit_buffer(input);
    input_update_exemption(connection, false);
    client_memory_update(&connection->session);
}

/* Begins a new input with what follows the first `end` bytes, and returns the memory of the old
 * one. */
static char *input_split(struct connection *connection, size_t end)
{
    struct buffer *input = &connection->input, rest = {};
    buffer_append(&rest, input->data + end, input->len - end);
    char *memory = input->data;
    *input = rest;
    connection->parsed = 0;
    return memory;
}

static struct bytes *input_take_arguments(struct resp_reader *reader)
{
    struct bytes *argv = reader->argv;
    reader->argv = NULL;
    reader->capacity = 0;
    return argv;
}

void input_leave_to_request(
    struct connection *connection, size_t end, struct request_memory *memory)
{
    memory->input = input_split(connection, end);
    memory->argv = input_take_arguments(&connection->reader);
    resp_reader_reset(&connection->reader);
    connection->consumed = 0;
}

bool input_take_request(
    struct session *session, const struct bytes *argv, struct request_memory *memory)
{
    struct connection *connection = connection_of(session);
    const struct buffer *input = &connection->input;
    const struct resp_reader *reader = &connection->reader;
    /* The words of an inline request are not in the input. */
    if (argv != reader->argv || argv[0].data < input->data ||
        argv[0].data > input->data + input->len)
        return false;
    memory->input = input_split(connection, connection->parsed);
    memory->argv = input_take_arguments(&connection->reader);
    return true;
}

struct blob *input_take_argument(struct session *session, struct bytes argument)
{
    struct connection *connection = connection_of(session);
    const struct buffer *input = &connection->input;
    uintptr_t lead = (uintptr_t)argument.data - (uintptr_t)input->data;
    size_t size = input->capacity;
    /* The value must not take more memory than a copy of it would. */
    if (argument.len < INPUT_TAKEN_MIN || lead >= input->len || lead > UINT32_MAX ||
        memory_usage_of_allocation(size) >
            memory_usage_of_allocation(sizeof(struct blob) + argument.len))
        return NULL;
    connection->taken = blob_adopt(input_split(connection, connection->parsed), size, argument);
    return blob_hold(connection->taken);
}

void input_release_taken(struct connection *connection)
{
    if (connection->taken)
        blob_release(connection->taken);
    connection->taken = NULL;
}

/* Commands that a transaction has queued, or that wait for a key, also count as input. */
static bool input_is_over_limit(const struct connection *connection)
{
    size_t size = connection->input.len + transaction_memory(&connection->session) +
                  block_memory(&connection->session);
    return size > (size_t)config_number(CONFIG_CLIENT_QUERY_BUFFER_LIMIT) ||
           (size > STRANGER_INPUT_MAX && admission_needs_password(&connection->session));
}

/* Returns the memory for the next bytes. */
static struct iovec input_make_room(struct connection *connection)
{
    struct buffer *input = &connection->input;
    if (!input->capacity)
        input_take_buffer(connection);
    size_t wanted = resp_reader_missing(&connection->reader, input->len - connection->parsed);
    /* A client may announce a large request and never send it. So memory grows only with the bytes
     * that have arrived. It grows in few steps, because each step copies the data and fresh memory
     * is slow. The second-to-last step is small for the same reason. */
    size_t believed = ANNOUNCED_TIMES * input->len;
    if (believed < ANNOUNCED_MAX)
        believed = ANNOUNCED_MAX;
    if (wanted > believed)
        wanted = wanted / EARLY_PART < believed ? wanted / EARLY_PART : believed;
    size_t room = input->capacity - input->len;
    /* Twice the memory for the last bytes of a large request would be a waste. */
    bool is_last_part = input->len > 2 * INPUT_SIZE && wanted > 1 && room >= wanted;
    /* Otherwise a pipeline of requests of about 10 KB would be read one request at a time. */
    size_t least = input->capacity == INPUT_SIZE ? INPUT_SIZE * 3 / 4 : INPUT_SIZE / 4;
    bool needs_more = (room < least && !is_last_part) || (room < wanted && room < READ_MAX);
    if (needs_more && connection->exemption.bytes > 0) /* the old and the new buffer */
        temporary_set(&connection->exemption, 3 * input->capacity + wanted);
    if (needs_more && wanted > INPUT_SIZE)
        buffer_reserve_exactly(input, wanted + OPTIONS_SIZE);
    else if (needs_more)
        buffer_reserve(input, INPUT_SIZE);
    input_update_exemption(connection, false);
    room = input->capacity - input->len;
    struct iovec next = { input->data + input->len, room < READ_MAX ? room : READ_MAX };
    if (input->capacity >= NEW_MEMORY_ALWAYS)
        new_memory_request(next.iov_base, next.iov_len);
    return next;
}

/* Decrypts what a TLS client has sent. Returns the number of plaintext bytes, which are placed
 * after input.len as for a plain client. */
static ssize_t input_decrypt(struct connection *connection, size_t received)
{
    struct transport *transport = &connection->transport;
    ssize_t got = transport_decrypt(transport, &connection->input, received);
    if (got > 0)
        connection->input.len -= (size_t)got;
    else if (got == -EPROTO)
        tls_failures_report(
            "the connection of client", transport->fd, transport_strerror(transport, got));
    return got;
}

/* A handshake on the plain port would be taken for an incomplete request, and both sides would
 * wait. Returns true if the client's first bytes are a TLS handshake. */
static bool input_refuse_handshake(struct connection *connection, ssize_t got)
{
    const char *first = connection->input.data;
    if (got < 3 || first[0] != TLS_FIRST_BYTE || first[1] != 3)
        return false;
    tls_failures_report("the connection of client", connection->transport.fd,
        "the peer started a TLS handshake on the plain port instead of tls-port");
    transport_write(&connection->transport, BYTES("-ERR this port does not use TLS\r\n"));
    return true;
}

static void input_accept(struct connection *connection, ssize_t got)
{
    if (connection->transport.tls && got > 0)
        got = input_decrypt(connection, (size_t)got);
    else if (connection->bytes_in == 0 && input_refuse_handshake(connection, got))
        got = 0;
    if (got == -EAGAIN || got == -EINTR)
        return;
    if (got <= 0) {
        connection_close(connection);
        return;
    }
    struct executor *executor = connection->worker->executor;
    connection->input.len += (size_t)got;
    connection->bytes_in += (size_t)got;
    counter_add(&executor->counters.bytes_in, (uint64_t)got);
    counter_add(&executor->counters.reads, 1);
    if (input_is_over_limit(connection)) {
        log_write(LOG_WARNING,
            "Closing client %s: its query buffer has exceeded client-query-buffer-limit",
            connection->session.peer);
        counter_add(&executor->counters.closed_for_input, 1);
        connection_close(connection);
        return;
    }
    if (connection->session.flags & SESSION_IMPORT)
        thread_yield_if_due();
    if (!connection->stream)
        atomic_store_explicit(&connection->worker->has_events, true, memory_order_relaxed);
    connection_want_run(connection);
}

static void input_read_batch(struct worker *worker, struct connection **connections, size_t count)
{
    struct socket_operation operations[SOCKET_BATCH_MAX];
    struct iovec views[SOCKET_BATCH_MAX];
    for (size_t i = 0; i < count; i++) {
        views[i] = input_make_room(connections[i]);
        operations[i].fd = connections[i]->transport.fd;
        operations[i].send = false;
        operations[i].views = &views[i];
        operations[i].count = 1;
    }
    socket_batch_run(worker->ring, operations, count);
    for (size_t i = 0; i < count; i++)
        input_accept(connections[i], operations[i].result);
}

void input_read(struct worker *worker)
{
    struct connection_list *readable = &worker->readable;
    struct connection *open[SOCKET_BATCH_MAX];
    size_t count = 0;
    for (size_t i = 0; i < readable->count; i++) {
        readable->items[i]->on_readable = false;
        if (!readable->items[i]->closing)
            open[count++] = readable->items[i];
        if (count == SOCKET_BATCH_MAX) {
            input_read_batch(worker, open, count);
            count = 0;
        }
    }
    input_read_batch(worker, open, count);
    readable->count = 0;
}
