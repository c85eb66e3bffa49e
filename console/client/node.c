/* Accepts requests, which node_connection.c then sends. */
#include "console/client/node.h"
#include "common/memory.h"
#include "common/resp.h"
#include "console/client/node_connection.h"
#include "console/client/read_only.h"
#include "console/client/reply.h"
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <stdarg.h>

enum {
    WORDS_MAX = 64,
    /* For the name of a reopened connection. Its reply may arrive only with those of slow
     * requests behind it, which have their own limits. */
    RENAME_MS = 600000,
};

struct client_node *client_node_new(struct client *client, const struct address *address)
{
    struct client_node *node = memory_alloc_zeroed(1, sizeof *node);
    node->client = client;
    node->address = *address;
    node->unsent_result = CLIENT_REFUSED;
    TAILQ_INIT(&node->queue);
    TAILQ_INIT(&node->overflow);
    node->timer = evtimer_new(client_base(client), node_on_timer, node);
    return node;
}

void client_node_free(struct client_node *node)
{
    if (node != NULL) {
        node_enter(node);
        node->dying = true;
        node_leave(node);
    }
}

struct client *client_node_client(const struct client_node *node)
{
    return node->client;
}

const struct address *client_node_address(const struct client_node *node)
{
    return &node->address;
}

size_t client_node_pending(const struct client_node *node)
{
    return node->queued;
}

unsigned client_node_count_closed(const struct client_node *node)
{
    return node->closed;
}

int64_t client_node_certificate_end(const struct client_node *node)
{
    return node->certificate_end;
}

/* --- requests --- */

static bool node_send_name(struct client_node *node, int64_t limit_ms);

static struct client_request *node_send(struct client_node *node, const struct bytes *argv,
    size_t argc, int64_t limit_ms, void (*done)(void *context, struct client_answer *answer),
    void *context, bool alone)
{
    if (node->has_lost_name)
        node_send_name(node, RENAME_MS);
    struct client_request *request = request_new(argv, argc);
    request->alone = alone;
    request->done = done;
    request->context = context;
    request->limit_ms = limit_ms > 0 ? limit_ms : client_options(node->client)->request_ms;
    request->deadline = client_now() + request->limit_ms;
    size_t waiting = node->unsent_bytes;
    if (node->stream != NULL)
        waiting += evbuffer_get_length(bufferevent_get_output(node->stream));
    if (node->queued >= CLIENT_QUEUE_MAX ||
        (waiting > 0 && waiting + request->len > (size_t)CLIENT_OUTPUT_MAX))
        request->refusal = "too many requests are waiting for a reply";
    if (client_options(node->client)->offline)
        request->refusal = "a recording contains only the state of the nodes";
    if (node->once && node->ended)
        request->refusal = "the connection was closed";
    if (client_options(node->client)->read_only && !read_only_allows(argv, argc))
        request->refusal = "slotctl is in read-only mode, and this command may change something";
    if (request->refusal != NULL) {
        TAILQ_INSERT_TAIL(&node->overflow, request, link);
        node_set_timer(node, client_now());
        return request;
    }
    TAILQ_INSERT_TAIL(&node->queue, request, link);
    node->queued++;
    node->unsent_bytes += request->len;
    if (node->state == READY)
        node_transmit_newest(node, request);
    node_set_timer(node, request->deadline);
    node_schedule(node);
    return request;
}

struct client_request *client_node_send(struct client_node *node, const struct bytes *argv,
    size_t argc, int64_t limit_ms, void (*done)(void *context, struct client_answer *answer),
    void *context)
{
    return node_send(node, argv, argc, limit_ms, done, context, false);
}

void client_node_measure(struct client_node *node, int64_t limit_ms,
    void (*done)(void *context, struct client_answer *answer), void *context)
{
    struct bytes ping = BYTES("PING");
    node_send(node, &ping, 1, limit_ms, done, context, true);
}

void client_node_stream(struct client_node *node, const struct bytes *argv, size_t argc,
    int64_t silence_ms, void (*take)(void *context, struct bytes bytes),
    void (*done)(void *context, struct client_answer *answer), void *context)
{
    client_node_send(node, argv, argc, silence_ms, done, context)->take = take;
}

void client_node_tell(struct client_node *node, const struct bytes *argv, size_t argc)
{
    struct buffer command = {};
    resp_write_command(&command, argv, argc);
    if (node->stream != NULL &&
        evbuffer_get_length(bufferevent_get_output(node->stream)) < CLIENT_OUTPUT_MAX)
        bufferevent_write(node->stream, command.data, command.len);
    buffer_free(&command);
}

struct client_request *client_node_send_words(struct client_node *node, int64_t limit_ms,
    void (*done)(void *context, struct client_answer *answer), void *context, ...)
{
    struct bytes argv[WORDS_MAX];
    size_t argc = 0;
    va_list args;
    va_start(args, context);
    const char *word;
    while (argc < WORDS_MAX && (word = va_arg(args, const char *)) != NULL)
        argv[argc++] = bytes_of(word);
    va_end(args);
    return client_node_send(node, argv, argc, limit_ms, done, context);
}

static void node_on_named(void *context, struct client_answer *answer)
{
    if (reply_error_is(answer->reply, "NOPERM"))
        client_give_no_names(context);
}

static bool node_send_name(struct client_node *node, int64_t limit_ms)
{
    node->has_lost_name = false;
    node->is_named = client_gives_names(node->client);
    if (node->is_named)
        client_node_send_words(
            node, limit_ms, node_on_named, node->client, "CLIENT", "SETNAME", CLIENT_NAME, NULL);
    return node->is_named;
}

bool client_node_name(struct client_node *node)
{
    /* Outlasts a short limit, so that the error names the next request, which the user knows. */
    int64_t limit_ms = client_options(node->client)->request_ms;
    return node_send_name(node, limit_ms > CLIENT_REQUEST_MS ? limit_ms : CLIENT_REQUEST_MS);
}

const char *client_reason(const char *error)
{
    const char *colon = strstr(error, ": ");
    return colon != NULL ? colon + 2 : error;
}

redisReply *client_answer_take(struct client_answer *answer)
{
    redisReply *reply = answer->reply;
    answer->reply = NULL;
    return reply;
}

void client_request_forget(struct client_request *request)
{
    request->done = NULL;
}

/* --- the connection --- */

void client_node_set_address(struct client_node *node, const struct address *address)
{
    if (!address_equal(&node->address, address)) {
        node_enter(node);
        if (node->stream != NULL)
            node_fail(node, "has changed its address");
        node->address = *address;
        node->bypass.port = 0;
        node->pause_until = 0;
        node_leave(node);
    }
}

void client_node_retry_now(struct client_node *node)
{
    node->failures = 0;
    node->pause_until = 0;
    node_schedule(node);
}

void client_node_connect_once(struct client_node *node)
{
    node->once = true;
}

void client_node_select(struct client_node *node, unsigned database)
{
    node->database = database;
}

unsigned client_node_database(const struct client_node *node)
{
    return node->database;
}

void client_node_abort(struct client_node *node, const char *why)
{
    node_enter(node);
    node_close(node);
    node_fail(node, "%s", why);
    node_leave(node);
}
