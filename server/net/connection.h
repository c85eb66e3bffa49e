/* A client's connection: its socket, the input that has not been processed yet, and its session. It
 * belongs to one worker until it is closed, and only that worker's thread uses it. */
#ifndef SERVER_NET_CONNECTION_H
#define SERVER_NET_CONNECTION_H

#include "common/resp.h"
#include "server/request/session.h"
#include "server/sys/temporary.h"
#include "server/transport/transport.h"
#include <event2/event_struct.h>
#include <sys/types.h>

struct worker;
struct connection;

/* Connections that wait for a phase of the worker's turn, in the order in which they were added.
 * The phase empties the list. A connection is on a list only once. */
struct connection_list {
    struct connection **items;
    size_t count, capacity;
};

/* A source of bytes that are sent after the replies: the replication stream, for a replica. The
 * functions run in the worker. */
struct connection_stream {
    /* Writes to the connection until the socket is full or nothing is left; *more is set if the
     * socket was full. False: the connection must be closed. */
    bool (*write)(struct session *session, bool *more);
    size_t (*left)(const struct session *session); /* bytes that wait to be written */
    /* The connection is being closed. */
    void (*closed)(struct session *session);
};

struct connection {
    struct session session;
    struct worker *worker;
    struct transport transport;
    bool reading;        /* `readable` waits for input; otherwise it is a timer */
    bool writing;        /* the writable event is on: the socket was full */
    bool waiting;        /* its next request could not run yet and will be tried again */
    bool waits_to_block; /* while `waiting`: that request is a blocking command, such as BLPOP */
    bool closing;        /* freed at the end of the turn */
    bool skipped;        /* this turn has parsed requests of it that could not run */
    bool resumed;        /* connection_want_run was called after this turn had parsed its input */
    struct event readable;
    struct event *writable;     /* owned; NULL until the socket has been full, which is rare */
    struct buffer input;        /* capacity 0 while it is empty: the memory is shared (input.h) */
    struct temporary exemption; /* of `input` from maxmemory: see input_update_exemption */
    size_t consumed;            /* bytes of input whose requests have run */
    size_t parsed;              /* bytes of input that have been parsed */
    /* A reference to the former input, while the running request needs it: input_take_argument. */
    struct blob *taken;
    struct resp_reader reader;
    const struct connection_stream *stream; /* NULL: an ordinary client */
    size_t sent;              /* bytes of the reply that have been sent, without blobs */
    size_t blobs_sent;        /* blobs that have been sent completely */
    size_t blob_sent;         /* bytes of the next blob that have been sent */
    unsigned unsent_replies;  /* requests that have run since all replies were sent */
    int64_t soft_limit_since; /* monotonic ms; 0: below the soft limit */
    size_t bytes_in, bytes_out;
    bool on_readable, on_ready, on_flush;                /* it is on that list of the worker */
    struct connection *next, **previous;                 /* list of all connections of the worker */
    struct connection *next_waiting, **previous_waiting; /* list of those that are `waiting` */
    struct connection *next_by_id;                       /* list in the worker's index by ID */
};

/* The connection takes over the transport. peer and local: "ip:port" or "/path:0". */
struct connection *connection_create(struct worker *worker, struct transport transport,
    const char *peer, const char *local, bool unix_socket);
/* Stops using the connection; it is closed and freed at the end of the worker's turn. */
void connection_close(struct connection *connection);

/* Stops or resumes reading from an open connection. A disconnect is noticed in either case. */
void connection_set_reading(struct connection *connection, bool on);
/* Adds the connection to a list of its worker: it has requests to run, or replies to send. */
void connection_want_run(struct connection *connection);
void connection_want_flush(struct connection *connection);
/* Its next request can't run yet: it will be tried again, after those of the connections that are
 * already waiting. */
void connection_wait(struct connection *connection);
void connection_retry(struct connection *connection); /* now, if it waits */
/* The socket is full: waits until it is writable, then adds the connection to the list of those
 * with replies to send. */
void connection_wait_writable(struct connection *connection);
/* Closes the socket and unregisters the client everywhere, whatever its request is doing. Then
 * frees the connection, unless a suspended request still uses its session (SESSION_GONE): then the
 * worker calls this again when the request has ended. At the end of a turn. */
void connection_free(struct connection *connection);

void connection_set_stream(struct session *session, const struct connection_stream *stream);
/* The stream has something to write. In the worker's thread. */
void connection_stream_ready(struct session *session);

static inline struct connection *connection_of(struct session *session)
{
    return session->connection;
}

#endif
