/* Requests of all connections run in batches, so that the processor can wait for many cache lines
 * at once instead of for one after the other. For a batch the memory is prefetched in stages: first
 * the slots, then the hash buckets, then the entries.
 *
 * Within a batch the requests of one connection are in order. If one must wait (its session is
 * parked, or it is to be tried again), those behind it are dropped and parsed again later.
 *
 * Some commands are answered by another thread in the order in which they are sent there, such as
 * CLUSTER SETSLOT. A client that sends many of them at once need not wait for each reply: they form
 * a group, whose replies are gathered as those of a transaction are (exec_reply.h). */
#include "server/net/pipeline.h"

#include "server/config/config.h"
#include "server/dispatch/admission.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/exec_reply.h"
#include "server/dispatch/prefetch.h"
#include "server/dispatch/redirect.h"
#include "server/journal/journal.h"
#include "server/net/input.h"
#include "server/net/output.h"
#include "server/net/worker.h"
#include "server/request/condition.h"
#include "server/request/suspension.h"
#include "server/request/write_lease.h"
#include "server/stats/client_memory.h"
#include "server/sys/clock.h"
#include <stdlib.h>
#include <string.h>

enum {
    PIPELINE_MAX = 32,               /* requests in a batch */
    REPLIES_ENOUGH = 1024 * 1024,    /* bytes of replies for one connection in a turn */
    PIPELINE_ARGS = RESP_ARGV_FIRST, /* a request with more arguments ends its batch */
    PIPELINE_GROUP_MAX = 1024,       /* requests in a group */
    LATE_MAX = 64, /* suspended requests; with more, a script begins in the current turn */
};

/* The batch that is being collected or run. */
struct pipeline {
    size_t count;
    struct request requests[PIPELINE_MAX];
    size_t ends[PIPELINE_MAX]; /* bytes of input that are done with when the request has run */
    struct bytes args[PIPELINE_MAX][PIPELINE_ARGS];
    struct session *grouped; /* the session with an open group, or NULL */
    size_t group_count;      /* requests of this group so far */
};

static thread_local struct pipeline own_pipeline; /* of this worker */

/* ---- Running requests ---- */

/* Whether the connection cannot run its next request now. */
static bool pipeline_is_blocked(const struct connection *connection)
{
    return connection->closing || connection->waiting || connection->session.suspension ||
           connection->session.reply.over_limit ||
           connection->session.flags & (SESSION_PARKED | SESSION_CLOSE_AFTER_REPLY);
}

/* Goes back to the first request that has not run: the requests behind it will be parsed again. */
static void pipeline_rewind_input(struct connection *connection)
{
    connection->parsed = connection->consumed;
    resp_reader_reset(&connection->reader);
}

/* Whether the request can be in a group. */
static bool pipeline_is_groupable(const struct request *request)
{
    const struct command_entry *entry = request->entry;
    return entry && entry->parent && entry->parent->flags & entry->command->flags & CMD_PARKS &&
           !request->session->transaction;
}

/* From here on the session waits for the replies that are missing. */
static void pipeline_end_group(struct pipeline *pipeline)
{
    if (!pipeline->grouped)
        return;
    exec_reply_end(pipeline->grouped);
    pipeline->grouped = NULL;
}

/* Ends the group that this request is not in, and begins the one that it is in. */
static void pipeline_set_group(struct pipeline *pipeline, const struct request *request)
{
    struct session *session = pipeline_is_groupable(request) ? request->session : NULL;
    if (session != pipeline->grouped || pipeline->group_count == PIPELINE_GROUP_MAX)
        pipeline_end_group(pipeline);
    if (!session || pipeline_is_blocked(connection_of(session)))
        return;
    if (!pipeline->grouped) {
        exec_reply_begin(session);
        pipeline->grouped = session;
        pipeline->group_count = 0;
    }
    pipeline->group_count++;
}

/* After dispatch_run. Returns whether the request has begun; if not, it is tried again later. */
static bool pipeline_end_request(struct connection *connection, enum dispatch_result result)
{
    struct session *session = &connection->session;
    struct executor *executor = session->executor;
    if (result == DISPATCH_RETRY) {
        connection_wait(connection);
        return false;
    }
    if (result == DISPATCH_PARKED && own_pipeline.grouped == session)
        session->flags &= ~(unsigned)SESSION_PARKED; /* until the group ends */
    connection->unsent_replies++;
    session->seen_offset = journal_offset(executor->journal);
    if (session->flags & SESSION_REPLY_SKIP_NEXT)
        session->flags ^= SESSION_REPLY_SKIP_NEXT | SESSION_REPLY_SKIP;
    session->active_ms = executor->now;
    if (session->flags & SESSION_CLOSE_NOW)
        connection_close(connection);
    else
        connection_want_flush(connection);
    return true;
}

/* What pipeline_run_long exchanges with a request that runs on a stack of its own (see
 * request/suspension.h). It is valid until the request ends or is first suspended. */
struct long_request {
    const struct request *request;
    bool is_late;                  /* the request must begin in a later turn */
    struct request_memory *memory; /* on that stack: takes over the arguments on suspension */
    enum dispatch_result result;   /* if it has ended without being suspended */
};

/* Runs the request. If it has been suspended, the caller no longer waits for its result. */
static void pipeline_run_suspendable(void *arg)
{
    struct long_request *start = arg;
    struct request own = *start->request, *request = &own;
    struct request_memory memory = {};
    struct bytes args[PIPELINE_ARGS];
    struct connection *connection = connection_of(request->session);
    struct executor *executor = request->session->executor;
    if (request->argc <= PIPELINE_ARGS)
        request->argv = memcpy(args, request->argv, (size_t)request->argc * sizeof(*args));
    start->memory = &memory;
    if (start->is_late && suspension_is_possible(executor))
        suspension_give_way(executor);
    unsigned lease_losses = write_lease_losses();
    int64_t offset = journal_offset(executor->journal);
    enum dispatch_result result = dispatch_run(executor, request);
    if (!memory.input) {
        start->result = result;
        return;
    }
    while (!connection->closing && !pipeline_end_request(connection, result)) {
        suspension_sleep(executor);          /* until connection_retry */
        lease_losses = write_lease_losses(); /* it has done nothing yet */
        if (!connection->closing)
            result = dispatch_run(executor, request);
    }
    session_leave_queues(&connection->session, true);
    free(memory.input);
    free(memory.argv);
    if (write_lease_is_broken(lease_losses) || redirect_is_deposed())
        output_close_writer(connection, offset);
    connection_want_run(connection); /* the requests behind it */
}

/* Returns false if the request has been suspended: it will finish by itself. */
static bool pipeline_run_long(
    const struct request *request, size_t end, enum dispatch_result *result)
{
    struct connection *connection = connection_of(request->session);
    struct executor *executor = request->session->executor;
    struct long_request start = { request,
        .is_late = executor->slow_us >= SLOW_TURN_US && executor->suspended < LATE_MAX };
    if (suspension_run(request->session, pipeline_run_suspendable, &start)) {
        *result = start.result;
        return true;
    }
    executor_note_slow(executor, SLOW_TURN_US);
    input_leave_to_request(connection, end, start.memory);
    return false;
}

static void pipeline_run_request(struct worker *worker, struct request *request, size_t end)
{
    struct connection *connection = connection_of(request->session);
    if (__builtin_expect(own_pipeline.grouped || pipeline_is_groupable(request), 0))
        pipeline_set_group(&own_pipeline, request);
    if (pipeline_is_blocked(connection)) {
        connection->skipped = true;
        return;
    }
    struct session *session = &connection->session;
    unsigned skip = session->flags & SESSION_REPLY_SKIP;
    session->reply.muted = session->flags & (SESSION_REPLY_OFF | SESSION_REPLY_SKIP);
    session->flags &= ~(unsigned)SESSION_REPLY_SKIP;
    enum dispatch_result result;
    if (__builtin_expect(!dispatch_may_suspend(request), 1))
        result = dispatch_run(worker->executor, request);
    else if (!pipeline_run_long(request, end, &result))
        return;
    if (pipeline_end_request(connection, result)) {
        /* `parsed` is lower if the command has taken the input: see input.h. */
        connection->consumed = end < connection->parsed ? end : connection->parsed;
    } else {
        session->flags |= skip;
        connection->skipped = true;
        connection->waits_to_block =
            request->entry && request->entry->command->flags & CMD_BLOCKING;
    }
}

static void pipeline_run(struct worker *worker, struct pipeline *pipeline)
{
    struct request *requests = pipeline->requests;
    size_t count = pipeline->count;
    if (count > 1) {
        for (size_t i = 0; i < count; i++)
            prefetch_bucket(&requests[i]);
        for (size_t i = 0; i < count; i++)
            prefetch_entry(&requests[i]);
        prefetch_members(requests, count);
    }
    for (size_t i = 0; i < count; i++)
        pipeline_run_request(worker, &requests[i], pipeline->ends[i]);
    pipeline->count = 0;
}

/* Fills the request from what has just been parsed, from start to `parsed`. */
static void pipeline_make_request(
    struct request *request, struct connection *connection, const char *start)
{
    struct resp_reader *reader = &connection->reader;
    const char *end = connection->input.data + connection->parsed;
    request->session = &connection->session;
    request->argv = reader->argv;
    request->argc = (int)reader->argc;
    request->raw =
        *start == '*' ? (struct bytes){ start, (size_t)(end - start) } : (struct bytes){};
    if (request->raw.len == 0)
        connection->session.inline_size = (size_t)(end - start);
}

static void pipeline_add_request(struct worker *worker, struct pipeline *pipeline,
    struct connection *connection, const char *start)
{
    struct resp_reader *reader = &connection->reader;
    size_t at = pipeline->count;
    struct request *request = &pipeline->requests[at];
    pipeline_make_request(request, connection, start);
    if (request->raw.len > 0 && reader->argc <= PIPELINE_ARGS) {
        memcpy(
            /* a constant size is faster */
            pipeline->args[at], reader->argv, sizeof(pipeline->args[at]));
        request->argv = pipeline->args[at];
    }
    dispatch_prepare(worker->executor, request, at > 0 ? request - 1 : NULL);
    pipeline->ends[at] = connection->parsed;
    pipeline->count++;
    /* Other arguments are in the parser's memory and only valid until it parses the next request.
     * Before a client has authenticated, each request runs at once: whether the next one may run
     * depends on it, and the replies must stay within a small limit. */
    bool stranger = admission_needs_password(request->session);
    if (pipeline->count == PIPELINE_MAX || request->argv == reader->argv || stranger ||
        request->raw.len >= INPUT_TAKEN_MIN) {
        pipeline_run(worker, pipeline);
        input_release_taken(connection);
    }
    if (stranger)
        pipeline_end_group(pipeline); /* during a group, session->reply is only a part */
    if (stranger && !connection->closing)
        output_enforce_limit(connection);
}

static void pipeline_refuse_protocol(struct connection *connection)
{
    struct session *session = &connection->session;
    session->reply.muted = false;
    reply_error(&session->reply, "Protocol error: %s", connection->reader.error);
    session->flags |= SESSION_CLOSE_AFTER_REPLY;
    connection->consumed = connection->parsed = connection->input.len;
    connection_want_flush(connection);
}

/* Parses the next request of the input; `parsed` then points past it. */
static enum resp_status pipeline_read_request(struct connection *connection)
{
    struct resp_reader *reader = &connection->reader;
    int64_t bulk_max = config_number(CONFIG_PROTO_MAX_BULK_LEN);
    reader->bulk_max = bulk_max < UINT32_MAX ? bulk_max : UINT32_MAX; /* the longest possible key */
    reader->strict_bounds = condition_all() & CONDITION_PASSWORD;
    reader->authenticated = connection->session.flags & SESSION_AUTHENTICATED;
    const char *start = connection->input.data + connection->parsed;
    size_t used;
    enum resp_status status =
        resp_read(reader, start, connection->input.len - connection->parsed, &used);
    if (status == RESP_OK)
        connection->parsed += used;
    return status;
}

/* Adds the requests of a connection to the batch, and runs the batch when it is full. If the
 * replies are large, the rest waits for the next turn, so that other clients are served in
 * between. */
static void pipeline_parse(
    struct worker *worker, struct pipeline *pipeline, struct connection *connection)
{
    struct buffer *input = &connection->input;
    struct resp_reader *reader = &connection->reader;
    const struct reply *reply = &connection->session.reply;
    size_t enough = reply_size(reply) + REPLIES_ENOUGH;
    connection->resumed = false;
    if (pipeline_is_blocked(connection))
        return;
    output_set_limit(connection);
    while (connection->parsed < input->len && !pipeline_is_blocked(connection)) {
        const char *start = input->data + connection->parsed;
        enum resp_status status = pipeline_read_request(connection);
        if (status == RESP_MORE)
            break;
        if (status == RESP_ERROR) {
            pipeline_run(worker, pipeline);
            if (!pipeline_is_blocked(connection))
                pipeline_refuse_protocol(connection);
            break;
        }
        if (reader->argc > 0)
            pipeline_add_request(worker, pipeline, connection, start);
        else if (pipeline->count == 0)
            connection->consumed = connection->parsed;
        if (pipeline->count == 0 && reply_size(reply) > enough) {
            connection->resumed = true;
            break;
        }
    }
}

/* Removes the requests that have run from the input. A session that was parked may already have
 * resumed. */
static void pipeline_drop_executed(struct connection *connection)
{
    struct buffer *input = &connection->input;
    if (connection->skipped || pipeline_is_blocked(connection))
        pipeline_rewind_input(connection);
    else
        connection->consumed = connection->parsed;
    connection->skipped = false;
    if (connection->consumed == input->len)
        input_release_buffer(connection);
    else if (connection->consumed > 0)
        buffer_consume(input, connection->consumed);
    input_shrink_buffer(connection);
    connection->parsed -= connection->consumed;
    connection->consumed = 0;
}

/* Limits how much is read from a connection while its next request must wait. But a disconnect
 * is seen only after all earlier data, so reading continues if the client is blocked (BLPOP,
 * WAIT), which may last forever, or about to block: a disconnected client must not be given an
 * element. */
static void pipeline_limit_input(struct connection *connection)
{
    enum { ENOUGH = 1024 * 1024, BLOCKED = SESSION_PARKED | SESSION_BLOCKS };
    bool blocks = (connection->session.flags & BLOCKED) == BLOCKED;
    bool piles_up = pipeline_is_blocked(connection) && !blocks;
    bool enough = piles_up && connection->input.len > ENOUGH &&
                  !(connection->waiting && connection->waits_to_block);
    if (blocks) /* there is no limit, so the input counts, as in Redis */
        temporary_set(&connection->exemption, 0);
    input_update_exemption(connection, piles_up);
    connection_set_reading(connection, !enough);
}

/* A request that has waited for a slot passes its position in the queues on to the requests after
 * it, until the turn ends or one of them is suspended. Otherwise, once a queue had formed, each
 * script of a pipeline would go to its end, and the queue would never drain. */
static void pipeline_drop_ticket(struct connection *connection)
{
    struct session *session = &connection->session;
    if (__builtin_expect(session->queued != NULL, 0) && !connection->waiting &&
        !session->suspension)
        session_leave_queues(session, true);
}

void pipeline_run_ready(struct worker *worker)
{
    struct connection_list *ready = &worker->ready;
    if (ready->count == 0)
        return;
    worker->executor->now = clock_unix_ms();
    write_lease_check();
    worker->turn_offset = journal_offset(worker->executor->journal);
    worker->lease_losses = write_lease_losses();
    worker->executor->slow_us = 0;
    turn_begin(worker->executor->turn);
    for (size_t i = 0; i < ready->count; i++)
        pipeline_parse(worker, &own_pipeline, ready->items[i]);
    pipeline_run(worker, &own_pipeline);
    pipeline_end_group(&own_pipeline);
    turn_end(worker->executor->turn);
    size_t again = 0;
    for (size_t i = 0; i < ready->count; i++) {
        struct connection *connection = ready->items[i];
        connection->on_ready = false;
        if (connection->closing)
            continue;
        pipeline_drop_executed(connection);
        pipeline_drop_ticket(connection);
        client_memory_update(&connection->session);
        pipeline_limit_input(connection);
        if (__builtin_expect(connection->resumed && connection->input.len > 0, 0)) {
            connection->on_ready = true;
            ready->items[again++] = connection;
        }
    }
    ready->count = again;
}
