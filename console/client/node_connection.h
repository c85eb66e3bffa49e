/* The internals of a connection, shared by the files node*.c in this folder. Other code uses
 * node.h.
 *
 * Everything that may call back runs between node_enter and node_leave, because a callback may free
 * the node. */
#ifndef CONSOLE_CLIENT_NODE_CONNECTION_H
#define CONSOLE_CLIENT_NODE_CONNECTION_H

#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/request.h"
#include <event2/util.h>

struct bufferevent;
struct event;

/* See node_connection.c. */
enum connection_state { IDLE, PAUSING, CONNECTING, SECURING, AUTHENTICATING, IDENTIFYING, READY };

struct client_node {
    struct client *client;
    struct address address;
    enum connection_state state;
    struct bufferevent *stream; /* NULL: no connection */
    redisReader *reader;        /* exists as long as the stream */
    size_t unanswered_bytes;    /* fed to the reader since the last whole answer */
    bool answered;              /* an answer has arrived on this connection */
    bool connected;             /* the node accepted the last connection */
    struct address bypass;      /* where it went instead of an alias (alias.h); port 0: nowhere */
    bool port_closed;           /* it ended with ECONNREFUSED */
    int64_t certificate_end;    /* seconds since 1970; 0: none */
    struct event *timer;
    int64_t timer_at;  /* when the timer fires; 0: not set */
    bool was_extended; /* the timer's last run was late, and extended the time limits */
    int64_t pause_until, connect_until;
    unsigned failures;            /* of connections, since the last READY */
    struct request_list queue;    /* in order: first those that were sent */
    struct request_list overflow; /* will be refused from the loop */
    size_t queued, unsent_bytes;
    bool held;                    /* unsent requests are held back, because one is `alone` */
    bool once, ended;             /* see client_node_connect_once; a connection has ended */
    unsigned database;            /* see client_node_select */
    unsigned closed;              /* see client_node_count_closed */
    bool is_named, has_lost_name; /* see client_node_name; the connection has ended since */
    unsigned busy;                /* nested calls that may call back, see node_enter */
    bool dying;                   /* client_node_free was called */
    /* The result for requests that the last connection couldn't send: CLIENT_REFUSED, or the reason
     * why it wasn't READY. */
    enum client_result unsent_result;
    char error[500];
};

/* --- node_connection.c --- */

void node_enter(struct client_node *node);
void node_leave(struct client_node *node); /* frees the node if it is dying */
/* Begins to connect. The state was IDLE or PAUSING. */
void node_connect(struct client_node *node);
/* Writes the queue's last request, unless others have to be answered first. The state is READY. */
void node_transmit_newest(struct client_node *node, struct client_request *request);
/* Closes the connection, and leaves the requests as they are. */
void node_close(struct client_node *node);
/* Ends the connection. Requests that were sent fail with sent_result and node->error. The others
 * are refused if `refuse` is set, and wait for the next connection if not. */
void node_end_connection(struct client_node *node, enum client_result sent_result, bool refuse);
/* The same, with the address and this sentence as the error. */
void node_fail(struct client_node *node, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Takes a request out of the queue, and returns it. */
struct client_request *node_dequeue(struct client_node *node, struct client_request *request);
/* Calls done and frees the request, which the caller has taken out of its list. */
void node_finish_request(struct client_node *node, struct client_request *request,
    enum client_result result, redisReply *reply, const char *error);
/* Writes "10.0.0.1:6379", followed by the mapped address if there is one. `out` has
 * ADDRESS_TEXT_MAX bytes. */
void node_write_address(const struct client_node *node, char *out);

/* --- node_connection_limits.c --- */

/* Makes the timer fire no later than this time (client_now()). */
void node_set_timer(struct client_node *node, int64_t at);
/* Sets the timer for the end of the current state. */
void node_schedule(struct client_node *node);
void node_on_timer(evutil_socket_t fd, short what, void *context);

#endif
