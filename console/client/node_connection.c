/* A connection is a state machine over a libevent bufferevent. hiredis parses the answers.
 *
 *   IDLE            no connection, and nothing to send
 *   PAUSING         waits before it connects (again)
 *   CONNECTING
 *   SECURING        waits for the end of the TLS handshake; skipped without TLS
 *   AUTHENTICATING  waits for the answer to AUTH; skipped without a password
 *   IDENTIFYING     waits to see which node it has reached; only for an alias (alias.h)
 *   READY           sends requests at once, until the connection ends: then IDLE
 *
 * A request stays in one queue from client_node_send until its answer; before READY it waits there
 * unsent.
 *
 * hiredis's own asynchronous connections aren't used: in Debian's version they have no time limit
 * for connecting, and end the process when a node sends an answer without a request. */
#include "console/client/node_connection.h"
#include "common/memory.h"
#include "common/number.h"
#include "console/client/alias.h"
#include "console/client/reply.h"
#include "console/client/resolve.h"
#include "console/client/tls.h"
#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum {
    PAUSE_FIRST_MS = 100,
    PAUSE_MAX_MS = 2000,
    READ_CHUNK = 16384,
    REFERENCE_MIN = 64 * 1024, /* requests of at least this size are sent without copying */
    TLS_ALERT = 0x15,          /* the first byte of a TLS server's reply to non-TLS data */
};

static void node_start_reading(struct client_node *node);

static int64_t node_now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static struct alias *node_alias(const struct client_node *node)
{
    return alias_find(client_aliases(node->client), &node->address);
}

/* Where the connection goes. */
static struct address node_target(const struct client_node *node)
{
    return address_map_find(&client_options(node->client)->map,
        node->bypass.port != 0 ? &node->bypass : &node->address);
}

void node_write_address(const struct client_node *node, char *out)
{
    struct address target = node_target(node);
    size_t len = address_format(out, &node->address);
    if (!address_equal(&target, &node->address)) {
        snprintf(out + len, ADDRESS_TEXT_MAX - len, " (mapped to %s:%u)", target.ip,
            (unsigned)target.port);
    }
}

/* --- requests --- */

void node_finish_request(struct client_node *node, struct client_request *request,
    enum client_result result, redisReply *reply, const char *error)
{
    struct client_answer answer = { .result = result,
        .reply = reply,
        .error = error,
        .connected = node->connected,
        .port_closed = node->port_closed };
    if (request->sent_us != 0)
        answer.took_us = node_now_us() - request->sent_us;
    request_hide_secrets(request, reply);
    if (reply_is_error(reply))
        answer.error = reply->str;
    if (request->done != NULL && !node->dying) {
        node->busy++;
        request->done(request->context, &answer);
        node->busy--;
    }
    if (answer.reply != NULL)
        freeReplyObject(answer.reply);
    request_free(request);
}

struct client_request *node_dequeue(struct client_node *node, struct client_request *request)
{
    TAILQ_REMOVE(&node->queue, request, link);
    node->queued--;
    if (request->bytes != NULL)
        node->unsent_bytes -= request->len;
    return request;
}

/* --- ending --- */

void node_close(struct client_node *node)
{
    if (node->stream != NULL) {
        bufferevent_free(node->stream);
        redisReaderFree(node->reader);
        node->stream = NULL;
        node->reader = NULL;
    }
    node->unanswered_bytes = 0;
    node->answered = node->held = false;
    node->has_lost_name = node->is_named;
    node->closed++;
    node->state = IDLE;
}

void node_enter(struct client_node *node)
{
    node->busy++;
}

void node_leave(struct client_node *node)
{
    if (--node->busy > 0 || !node->dying)
        return;
    request_free_all(&node->queue);
    request_free_all(&node->overflow);
    node_close(node);
    event_free(node->timer);
    free(node);
}

void node_end_connection(struct client_node *node, enum client_result sent_result, bool refuse)
{
    node_close(node);
    node->ended = true;
    refuse = refuse || node->once;
    node->failures++;
    int64_t pause = PAUSE_FIRST_MS << (node->failures < 6 ? node->failures - 1 : 5);
    node->pause_until = client_now() + (pause < PAUSE_MAX_MS ? pause : PAUSE_MAX_MS);
    char error[sizeof node->error];
    snprintf(error, sizeof error, "%s", node->error);

    struct request_list failed;
    TAILQ_INIT(&failed);
    struct client_request *request, *next;
    for (request = TAILQ_FIRST(&node->queue); request != NULL; request = next) {
        next = TAILQ_NEXT(request, link);
        if (refuse || request->sent_us != 0) {
            node_dequeue(node, request);
            TAILQ_INSERT_TAIL(&failed, request, link);
        }
    }
    while ((request = TAILQ_FIRST(&failed)) != NULL) {
        TAILQ_REMOVE(&failed, request, link);
        node_finish_request(
            node, request, request->sent_us != 0 ? sent_result : node->unsent_result, NULL, error);
    }
    if (!node->dying)
        node_schedule(node);
}

void node_fail(struct client_node *node, const char *format, ...)
{
    char where[ADDRESS_TEXT_MAX], why[380];
    va_list args;
    va_start(args, format);
    vsnprintf(why, sizeof why, format, args);
    va_end(args);
    node_write_address(node, where);
    snprintf(node->error, sizeof node->error, "%.100s: %.380s", where, why);
    node->port_closed = strcmp(why, strerror(ECONNREFUSED)) == 0;
    node_end_connection(node, CLIENT_LOST, node->state != READY);
}

/* Fails all requests with this result: none was run. */
static void node_fail_all(struct client_node *node, enum client_result result, const char *why)
{
    char where[ADDRESS_TEXT_MAX];
    node_write_address(node, where);
    snprintf(node->error, sizeof node->error, "%.100s: %.380s", where, why);
    node->unsent_result = result;
    node_end_connection(node, result, true);
}

/* --- sending --- */

static void node_free_sent(const void *data, size_t len, void *bytes)
{
    free(bytes);
}

/* Large requests aren't copied. */
static void node_transmit(struct client_node *node, struct client_request *request)
{
    struct evbuffer *output = bufferevent_get_output(node->stream);
    if (request->len >= REFERENCE_MIN) {
        evbuffer_add_reference(
            output, request->bytes, request->len, node_free_sent, request->bytes);
    } else {
        evbuffer_add(output, request->bytes, request->len);
        free(request->bytes);
    }
    node->unsent_bytes -= request->len;
    request->bytes = NULL;
    request->sent_us = node_now_us();
}

void node_transmit_newest(struct client_node *node, struct client_request *request)
{
    bool held = node->held;
    node->held = held || request->alone;
    if (!held && (!request->alone || request == TAILQ_FIRST(&node->queue)))
        node_transmit(node, request);
}

/* All sent requests have been answered. Sends the waiting ones, up to one that must be sent
 * alone. */
static void node_transmit_queue(struct client_node *node)
{
    struct client_request *request;
    node->held = false;
    TAILQ_FOREACH(request, &node->queue, link)
    {
        if (request->alone)
            node->held = true;
        if (!request->alone || request == TAILQ_FIRST(&node->queue))
            node_transmit(node, request);
        if (node->held)
            return;
    }
}

/* A request that is sent alone is timed from when it leaves the process, not from when it is
 * buffered. */
static void node_on_written(struct bufferevent *stream, void *context)
{
    const struct client_node *node = context;
    struct client_request *first = TAILQ_FIRST(&node->queue);
    if (first != NULL && first->alone && first->sent_us != 0)
        first->sent_us = node_now_us();
}

/* Queues a request that is part of connecting, ahead of all others. */
static struct client_request *node_queue_first(struct client_node *node, const struct bytes *argv,
    size_t argc, void (*done)(void *context, struct client_answer *answer))
{
    struct client_request *request = request_new(argv, argc);
    request->done = done;
    request->context = node;
    request->limit_ms = client_options(node->client)->connect_ms;
    request->deadline = node->connect_until;
    TAILQ_INSERT_HEAD(&node->queue, request, link);
    node->queued++;
    node->unsent_bytes += request->len;
    return request;
}

static void node_on_selected(void *context, struct client_answer *answer)
{
    struct client_node *node = context;
    if (answer->result == CLIENT_ANSWERED && answer->error != NULL)
        node_fail_all(node, CLIENT_REJECTED, answer->error);
}

/* Other requests wait for the answer, because they would do harm in the wrong database. */
static void node_queue_select(struct client_node *node)
{
    char number[NUMBER_TEXT_MAX + 1];
    struct bytes argv[] = { BYTES("SELECT"), { number, number_format(number, node->database) } };
    node_queue_first(node, argv, 2, node_on_selected)->alone = true;
}

static void node_become_ready(struct client_node *node)
{
    if (node->database != 0)
        node_queue_select(node);
    node->state = READY;
    node->failures = 0;
    node->error[0] = '\0';
    node->pause_until = 0;
    node_transmit_queue(node);
}

/* --- aliases --- */

/* A node that replies with an error, such as BUSY, is accepted only if there is no other way to
 * it. */
static void node_on_identified(void *context, struct client_answer *answer)
{
    struct client_node *node = context;
    struct bytes text;
    if (answer->result != CLIENT_ANSWERED)
        return; /* the connection has ended, which fails the other requests, too */
    struct alias *alias = node_alias(node);
    bool has_told = answer->error == NULL && reply_text(answer->reply, &text);
    if (alias == NULL || (has_told ? alias_has_replied(alias, text) : !alias->is_verified)) {
        node_become_ready(node);
        return;
    }
    alias->is_shared = true;
    node_close(node);
    node->closed--; /* no other request has used the connection */
    node->has_lost_name = false;
    node_schedule(node);
}

/* The user may be denied CLUSTER MYID. A slow node gets as much time as for the first request. */
static void node_identify(struct client_node *node)
{
    const struct bytes argv[] = { BYTES("CLUSTER"), BYTES("NODES") };
    const struct client_request *first = TAILQ_FIRST(&node->queue);
    if (node->bypass.port != 0 || node_alias(node) == NULL) {
        node_become_ready(node);
        return;
    }
    if (first != NULL && first->deadline > node->connect_until)
        node->connect_until = first->deadline;
    node->state = IDENTIFYING;
    node_transmit(node, node_queue_first(node, argv, 2, node_on_identified));
}

/* --- AUTH --- */

static void node_on_authenticated(void *context, struct client_answer *answer)
{
    struct client_node *node = context;
    if (answer->result != CLIENT_ANSWERED)
        return; /* the connection has ended, which fails the other requests, too */
    /* A node without a password is fine: the nodes of a cluster may differ for a while. */
    if (answer->error != NULL && strstr(answer->error, "without any password") == NULL &&
        strstr(answer->error, "no password is set") == NULL) {
        node->unsent_result = CLIENT_NO_LOGIN;
        node_fail(node, "%.150s", answer->error);
        return;
    }
    node_identify(node);
}

static void node_authenticate(struct client_node *node)
{
    const struct client_options *options = client_options(node->client);
    if (options->user[0] == '\0' && options->password[0] == '\0') { /* passwords are optional */
        node_identify(node);
        return;
    }
    struct bytes argv[3] = { BYTES("AUTH"), bytes_of(options->user), bytes_of(options->password) };
    size_t argc = 3;
    if (options->user[0] == '\0') {
        argv[1] = argv[2];
        argc = 2;
    }
    node->state = AUTHENTICATING;
    node_transmit(node, node_queue_first(node, argv, argc, node_on_authenticated));
}

/* --- receiving --- */

/* Whether this is a rejection rather than an answer to a request: a node that doesn't accept a
 * client says so first, and closes the connection. */
static bool node_is_rejection(const struct client_node *node, const redisReply *reply)
{
    static const char full[] = "ERR max number of clients";
    return !node->answered && reply_is_error(reply) &&
           (strncmp(reply->str, full, sizeof full - 1) == 0 ||
               (reply_error_is(reply, "DENIED") && strstr(reply->str, "protected mode") != NULL));
}

/* Keeps the first sentence: Redis adds half a page about protected mode. */
static void node_take_rejection(struct client_node *node, redisReply *reply)
{
    char *end = strstr(reply->str, ". ");
    if (end != NULL)
        *end = '\0';
    node_fail_all(node, CLIENT_REJECTED, reply->str);
    freeReplyObject(reply);
}

/* Waiting for a measurement doesn't count against a time limit. Otherwise several slow answers
 * would add up, and a slow node would be taken for one that doesn't answer. */
static void node_release_held(struct client_node *node)
{
    struct client_request *request;
    int64_t now = client_now();
    TAILQ_FOREACH(request, &node->queue, link)
    {
        request->deadline = now + request->limit_ms;
    }
    node_transmit_queue(node);
}

/* Takes one answer, which belongs to the first request of the queue. Returns whether there may be
 * another. */
static bool node_take_answer(struct client_node *node)
{
    redisReply *reply = NULL;
    if (redisReaderGetReply(node->reader, (void **)&reply) != REDIS_OK) {
        node_fail(node, "this is not a Redis or slotd node: %.100s", node->reader->errstr);
        return false;
    }
    if (reply == NULL)
        return false;
    if (node_is_rejection(node, reply)) {
        node_take_rejection(node, reply);
        return false;
    }
    node->unanswered_bytes = 0;
    node->answered = true;
    struct client_request *request = TAILQ_FIRST(&node->queue);
    if (request == NULL || request->sent_us == 0) {
        struct bytes text = BYTES("an unsolicited reply");
        reply_text(reply, &text);
        node_fail(node, "sent an unsolicited reply: %.*s", (int)(text.len < 150 ? text.len : 150),
            text.data);
        freeReplyObject(reply);
        return false;
    }
    node_dequeue(node, request);
    node_finish_request(node, request, CLIENT_ANSWERED, reply, NULL);
    struct client_request *next = TAILQ_FIRST(&node->queue);
    if (node->held && !node->dying && node->state == READY && (next == NULL || next->sent_us == 0))
        node_release_held(node);
    return !node->dying && node->stream != NULL;
}

/* hiredis keeps its buffer, which is as large as the largest answer: 60 KB for each of 200
 * nodes. */
static void node_shrink_reader(struct client_node *node)
{
    if (node->reader == NULL || node->unanswered_bytes > 0 || !TAILQ_EMPTY(&node->queue))
        return;
    redisReaderFree(node->reader);
    if ((node->reader = redisReaderCreate()) == NULL)
        memory_exhausted(0);
}

/* Whether these first bytes of a node say that it wants TLS: an alert, or the error of slotd. */
static bool node_is_tls_refusal(const char *first, int len)
{
    static const char error[] = "-ERR this port uses TLS";
    return first[0] == TLS_ALERT ||
           (len >= (int)sizeof error && memcmp(first, error, sizeof error - 1) == 0);
}

static void node_on_read(struct bufferevent *stream, void *context)
{
    struct client_node *node = context;
    struct evbuffer *input = bufferevent_get_input(stream);
    char chunk[READ_CHUNK];
    node_enter(node);
    while (!node->dying && node->stream == stream) {
        int len = evbuffer_remove(input, chunk, sizeof chunk);
        if (len <= 0)
            break;
        if (!node->answered && node->unanswered_bytes == 0 && node_is_tls_refusal(chunk, len)) {
            node_fail_all(node, CLIENT_NO_TLS, "this port uses TLS; connect with --tls");
            break;
        }
        struct client_request *request = TAILQ_FIRST(&node->queue);
        if (request != NULL && request->take != NULL) {
            request->deadline = client_now() + request->limit_ms;
            request->take(request->context, (struct bytes){ chunk, (size_t)len });
            continue;
        }
        node->unanswered_bytes += (size_t)len;
        if (node->unanswered_bytes > client_options(node->client)->answer_max) {
            node_fail(node, "a reply exceeds the limit of %zu bytes",
                client_options(node->client)->answer_max);
            break;
        }
        if (redisReaderFeed(node->reader, chunk, (size_t)len) != REDIS_OK) {
            node_fail(node, "this is not a Redis or slotd node: %.100s", node->reader->errstr);
            break;
        }
        while (node_take_answer(node)) {
        }
    }
    node_shrink_reader(node);
    node_leave(node);
}

/* --- the events of the connection --- */

static void node_on_connected(struct client_node *node)
{
    struct tls *tls = client_tls(node->client);
    struct address target = node_target(node);
    struct error error;
    int on = 1;
    node->connected = true;
    setsockopt(bufferevent_getfd(node->stream), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (tls == NULL) {
        node_authenticate(node);
    } else if (node->state == CONNECTING) {
        node->state = SECURING;
        node->stream = client_tls_begin(tls, node->stream, node->address.ip);
        node_start_reading(node);
    } else if (client_tls_check(tls, node->stream, node->address.ip, target.ip,
                   &node->certificate_end, &error)) {
        node_authenticate(node);
    } else {
        node_fail_all(node, CLIENT_NO_TLS, error.text);
    }
}

static void node_on_end(struct client_node *node, const char *why)
{
    struct tls *tls = client_tls(node->client);
    struct error error;
    if (tls != NULL && node->state >= SECURING &&
        client_tls_explain(tls, node->stream, node->answered, &error))
        node_fail_all(node, CLIENT_NO_TLS, error.text);
    else if (tls == NULL && node->state >= AUTHENTICATING && !node->answered)
        node_fail(node,
            "%s before replying; if this port uses TLS, add --tls. Otherwise, the node may have "
            "reached maxclients",
            why);
    else
        node_fail(node, "%s", why);
}

static void node_on_event(struct bufferevent *stream, short what, void *context)
{
    struct client_node *node = context;
    int error = EVUTIL_SOCKET_ERROR();
    node_enter(node);
    node->port_closed = false; /* until node_fail says otherwise */
    if (what & BEV_EVENT_CONNECTED)
        node_on_connected(node);
    else if (what & BEV_EVENT_ERROR)
        node_on_end(node, evutil_socket_error_to_string(error));
    else if ((what & BEV_EVENT_EOF) && TAILQ_EMPTY(&node->queue) && !node->once)
        node_close(node);
    else if (what & BEV_EVENT_EOF)
        node_on_end(node, "closed the connection");
    node_leave(node);
}

/* Sets the callbacks of a new stream. */
static void node_start_reading(struct client_node *node)
{
    bufferevent_setcb(node->stream, node_on_read, node_on_written, node_on_event, node);
    bufferevent_enable(node->stream, EV_READ | EV_WRITE);
}

/* --- connecting --- */

void node_connect(struct client_node *node)
{
    const struct alias *alias = node_alias(node);
    node->bypass =
        alias != NULL && alias->is_shared ? alias->announced : (struct address){ .port = 0 };
    struct address target = node_target(node);
    struct sockaddr_storage to;
    socklen_t len;
    const char *error = NULL;
    node->state = CONNECTING;
    node->connected = false;
    if (node->unsent_result != CLIENT_REFUSED)
        node->error[0] = '\0'; /* why the last connection was refused; this one may not be */
    node->unsent_result = CLIENT_REFUSED;
    node->connect_until = client_now() + client_options(node->client)->connect_ms;
    if (!client_resolve_socket(&target, &to, &len, &error)) {
        node_fail(node, "%s", error);
        return;
    }
    /* Servers that slotctl starts must not hold the connection open. */
    int fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        node->unsent_result = CLIENT_NO_SOCKET;
        node_fail(node, "can't create a socket: %s", strerror(errno));
        return;
    }
    node->stream = bufferevent_socket_new(client_base(node->client), fd, BEV_OPT_CLOSE_ON_FREE);
    node->reader = redisReaderCreate();
    if (node->stream == NULL || node->reader == NULL)
        abort();
    node_start_reading(node);
    if (bufferevent_socket_connect(node->stream, (struct sockaddr *)&to, (int)len) != 0 &&
        node->stream != NULL)
        node_fail(node, "%s", strerror(errno));
}
