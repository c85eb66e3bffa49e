/* A connection to one node. Requests are pipelined, each has a time limit, and answers come through
 * callbacks. It connects when there is something to send, and again after a failure, with growing
 * pauses (100 ms to 2 s). The TLS handshake and AUTH come first if the client's options say so. It
 * never blocks.
 *
 * When a request times out, that request and all later ones fail and the connection is closed: a
 * late answer must not be taken for the answer to another request. So slow requests (MIGRATE) need
 * a connection of their own. */
#ifndef CONSOLE_CLIENT_NODE_H
#define CONSOLE_CLIENT_NODE_H

#include "common/address.h"
#include "common/bytes.h"
#include "common/error.h"
#include <hiredis/hiredis.h>
#include <stdint.h>

struct client;
struct client_node;
struct client_request;

enum {
    CLIENT_QUEUE_MAX = 20000,            /* requests without an answer */
    CLIENT_OUTPUT_MAX = 64 * 1024 * 1024 /* bytes of requests that aren't sent yet */
};

enum client_result {
    CLIENT_ANSWERED,  /* reply is set; it may be an error of the node (REDIS_REPLY_ERROR) */
    CLIENT_REFUSED,   /* never sent: no connection, a full queue */
    CLIENT_NO_SOCKET, /* never sent: this process may not open more files */
    CLIENT_NO_LOGIN,  /* never sent: the node has refused the user or the password */
    CLIENT_NO_TLS,    /* never run: one side rejects the other's certificate, or doesn't use TLS */
    CLIENT_REJECTED,  /* never run: the node accepts no more clients, or none from here */
    CLIENT_TIMEOUT,   /* timed out; it may have been sent */
    CLIENT_LOST,      /* sent, but the connection ended before the answer */
};

/* The outcome of a request; valid during the callback only. */
struct client_answer {
    enum client_result result;
    redisReply *reply; /* NULL unless CLIENT_ANSWERED; client_answer_take makes it the caller's */
    const char *error; /* a sentence with the address, and perhaps advice after "; "; or the node's
                          own error; NULL: none */
    int64_t took_us;   /* from sending to the answer */
    bool connected;    /* the node accepted the last connection, even if it didn't answer */
    bool port_closed;  /* the last connection ended with ECONNREFUSED */
};

/* The error message without the node's address, which connection errors begin with. */
const char *client_reason(const char *error);
redisReply *client_answer_take(
    struct client_answer *answer); /* the caller frees: freeReplyObject */

/* Does not connect yet. A host name is resolved at the first connection. If the client's map has
 * the address, the connection goes where that says. */
struct client_node *client_node_new(struct client *client, const struct address *address);
/* Drops requests without an answer, without calling back. Allowed inside a callback. NULL is
 * fine. */
void client_node_free(struct client_node *node);

struct client *client_node_client(const struct client_node *node);
const struct address *client_node_address(const struct client_node *node);
/* Closes the connection if the address has changed. */
void client_node_set_address(struct client_node *node, const struct address *address);
/* Ends the pause after a failed connection. The next pause is the shortest again. */
void client_node_retry_now(struct client_node *node);
/* Disables reconnecting: all requests are refused once the first connection has ended. This is for
 * WATCH and other per-connection state. Must be called before the first request. */
void client_node_connect_once(struct client_node *node);
/* Each connection begins with SELECT. If the node refuses that, all requests are rejected. To be
 * called before the first request. */
void client_node_select(struct client_node *node, unsigned database);
unsigned client_node_database(const struct client_node *node);
/* Closes the connection. All requests fail with the address, followed by `why`. */
void client_node_abort(struct client_node *node, const char *why);
size_t client_node_pending(const struct client_node *node); /* requests without an answer */
/* How many connections have ended or failed. Their state, such as a name, is gone. */
unsigned client_node_count_closed(const struct client_node *node);
/* When the certificate that the node presented expires, in seconds since 1970; 0: it presented
 * none. */
int64_t client_node_certificate_end(const struct client_node *node);

/* Sends a request; the arguments are copied. done is called once, from the loop and never from
 * inside this function; it may send other requests and free the node. limit_ms 0: the client's
 * request_ms. The returned request is valid until done is called. */
struct client_request *client_node_send(struct client_node *node, const struct bytes *argv,
    size_t argc, int64_t limit_ms, void (*done)(void *context, struct client_answer *answer),
    void *context);
/* The same with NUL-terminated words, followed by NULL. */
struct client_request *client_node_send_words(struct client_node *node, int64_t limit_ms,
    void (*done)(void *context, struct client_answer *answer), void *context, ...)
    __attribute__((sentinel));
/* Names this connection and later ones "slotctl" in CLIENT LIST. False: the user may not do
 * that. */
bool client_node_name(struct client_node *node);
/* Sends PING once all earlier requests are answered, and holds later ones back until its reply
 * arrives, so that took_us is the round-trip time. */
void client_node_measure(struct client_node *node, int64_t limit_ms,
    void (*done)(void *context, struct client_answer *answer), void *context);
/* For PSYNC, whose reply never ends: bytes are passed to `take` as they arrive, until the node is
 * freed. `done` is called if the connection ends, or if nothing arrives for silence_ms. The
 * connection must have no other request. */
void client_node_stream(struct client_node *node, const struct bytes *argv, size_t argc,
    int64_t silence_ms, void (*take)(void *context, struct bytes bytes),
    void (*done)(void *context, struct client_answer *answer), void *context);
/* Sends a command that has no reply on a streaming connection; does nothing if it has ended. */
void client_node_tell(struct client_node *node, const struct bytes *argv, size_t argc);
/* Ensures that `done` is not called, for a context that is freed before the reply arrives. */
void client_request_forget(struct client_request *request);

/* Sends a request, runs the loop until the answer, and returns the reply, which the caller frees
 * (freeReplyObject); it may be an error of the node. NULL if there was none: error says why. Not to
 * be called from inside the loop. */
redisReply *client_node_ask(struct client_node *node, const struct bytes *argv, size_t argc,
    int64_t limit_ms, struct error *error);
/* The same for a command that changes nothing, and doesn't depend on earlier ones. It is repeated
 * once if the connection breaks. */
struct redisReply *client_node_query(struct client_node *node, const struct bytes *argv,
    size_t argc, int64_t limit_ms, struct error *error);

#endif
