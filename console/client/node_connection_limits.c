/* One timer handles the pause before connecting, the connect timeout, and all request timeouts. */
#include "console/client/node_connection.h"

#include <event2/event.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

enum {
    LATE_MS = 250,   /* a timer that fires this late shows that slotctl itself was not running */
    GRACE_MS = 1000, /* the most extra time that a request gets after that */
};

void node_set_timer(struct client_node *node, int64_t at)
{
    if (node->timer_at != 0 && node->timer_at <= at)
        return;
    int64_t now = client_now(), left = at - now;
    node->timer_at = MAX(at, now);
    struct timeval wait = { 0, 0 };
    if (left > 0)
        wait = (struct timeval){ left / 1000, left % 1000 * 1000 };
    event_add(node->timer, &wait);
}

void node_schedule(struct client_node *node)
{
    if (node->state == IDLE && !TAILQ_EMPTY(&node->queue))
        node->state = PAUSING;
    if (node->state == PAUSING)
        node_set_timer(node, node->pause_until);
    if (node->state >= CONNECTING && node->state < READY)
        node_set_timer(node, node->connect_until);
}

static void node_refuse_overflow(struct client_node *node)
{
    struct client_request *request;
    while (!node->dying && (request = TAILQ_FIRST(&node->overflow)) != NULL) {
        TAILQ_REMOVE(&node->overflow, request, link);
        node_finish_request(node, request, CLIENT_REFUSED, NULL, request->refusal);
    }
}

static void node_set_timeout_error(struct client_node *node, const char *what, int64_t limit_ms)
{
    char where[ADDRESS_TEXT_MAX];
    node_write_address(node, where);
    snprintf(node->error, sizeof node->error, "%.100s: no answer%s%s within %g s", where,
        what[0] != '\0' ? " to " : "", what, (double)limit_ms / 1000);
    node->port_closed = false;
}

/* Fails the unsent requests that have timed out. The others keep waiting for a connection. During
 * the pause after a refused connection, the refusal is reported instead of the timeout. */
static void node_expire_unsent(struct client_node *node, int64_t now)
{
    enum client_result result =
        node->unsent_result == CLIENT_REFUSED ? CLIENT_TIMEOUT : node->unsent_result;
    struct client_request *request, *next;
    for (request = TAILQ_FIRST(&node->queue); request != NULL; request = next) {
        next = TAILQ_NEXT(request, link);
        if (request->bytes != NULL && request->deadline <= now) {
            node_dequeue(node, request);
            TAILQ_INSERT_TAIL(&node->overflow, request, link);
        }
    }
    while (!node->dying && (request = TAILQ_FIRST(&node->overflow)) != NULL) {
        TAILQ_REMOVE(&node->overflow, request, link);
        if (node->error[0] == '\0')
            node_set_timeout_error(node, request->what, request->limit_ms);
        node_finish_request(node, request, result, NULL, node->error);
    }
}

/* Ends the connection if a sent request has timed out. Returns whether one has. */
static bool node_expire_sent(struct client_node *node, int64_t now)
{
    struct client_request *request;
    TAILQ_FOREACH(request, &node->queue, link)
    {
        if (request->sent_us != 0 && request->deadline <= now) {
            node_set_timeout_error(node, request->what, request->limit_ms);
            node_end_connection(node, CLIENT_TIMEOUT, node->state != READY);
            return true;
        }
    }
    return false;
}

/* A server without TLS may take the handshake for the start of a request, and wait for the rest. */
static void node_expire_connecting(struct client_node *node)
{
    bool securing = node->state == SECURING;
    node_set_timeout_error(
        node, securing ? "the TLS handshake" : "", client_options(node->client)->connect_ms);
    if (securing) {
        size_t len = strlen(node->error);
        snprintf(node->error + len, sizeof node->error - len,
            "; if this port doesn't use TLS, connect without --tls");
        node->unsent_result = CLIENT_TIMEOUT;
    }
    node_end_connection(node, CLIENT_LOST, true);
}

static void node_schedule_deadlines(struct client_node *node)
{
    struct client_request *request;
    TAILQ_FOREACH(request, &node->queue, link)
    {
        node_set_timer(node, request->deadline);
    }
    node_schedule(node);
}

/* After Ctrl-Z, for example, a request may not have been written yet, or its answer not read. The
 * limits are not extended twice in a row, so that they still hold on an overloaded machine. */
static void node_extend_limits_if_late(struct client_node *node, int64_t now)
{
    struct client_request *request;
    node->was_extended = !node->was_extended && now - node->timer_at >= LATE_MS;
    if (!node->was_extended)
        return;
    node->connect_until = MAX(node->connect_until, now + GRACE_MS);
    TAILQ_FOREACH(request, &node->queue, link)
    {
        request->deadline = MAX(request->deadline, now + MIN(request->limit_ms, GRACE_MS));
    }
}

void node_on_timer(evutil_socket_t fd, short what, void *context)
{
    struct client_node *node = context;
    int64_t now = client_now();
    node_enter(node);
    node_extend_limits_if_late(node, now);
    node->timer_at = 0;
    node_refuse_overflow(node);
    if (!node->dying && node->state == PAUSING && node->pause_until <= now)
        node_connect(node);
    if (!node->dying && (node->state == CONNECTING || node->state == SECURING) &&
        node->connect_until <= now)
        node_expire_connecting(node);
    if (!node->dying && !node_expire_sent(node, now) && !node->dying)
        node_expire_unsent(node, now);
    if (!node->dying)
        node_schedule_deadlines(node);
    node_leave(node);
}
