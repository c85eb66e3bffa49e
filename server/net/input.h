/* Reads what clients send. Connections of a worker share their input buffers: a connection keeps
 * one only while it has an incomplete request. All functions run in the worker's thread. */
#ifndef SERVER_NET_INPUT_H
#define SERVER_NET_INPUT_H

#include "server/request/executor.h"

struct connection;
struct worker;

/* From this size in bytes, a command may take an argument together with the input buffer. Such a
 * request must therefore be the last of its batch, and input_release_taken must follow it. */
enum { INPUT_TAKEN_MIN = 64 * 1024 };

/* Reads each connection on the worker's list `readable` once and empties the list. Connections that
 * have sent something are added to the list `ready`. Connections that the client has closed, or
 * whose input exceeds its limit, are closed. */
void input_read(struct worker *worker);
/* Exempts the input from maxmemory if it is piling up, and keeps it so until it has been processed.
 * Redis leaves such requests in the socket, so they don't evict keys there either. */
void input_update_exemption(struct connection *connection, bool piles_up);
/* Returns the connection's buffer to the shared ones, when all of its input has been processed. */
void input_release_buffer(struct connection *connection);
/* If only a few bytes are left in the connection's buffer, frees the rest of it. They may move. */
void input_shrink_buffer(struct connection *connection);
/* The same for up to 16 KB, which is too slow to do on every turn. Call it periodically, between
 * turns. */
void input_shrink_waiting(struct connection *connection);
/* The running request is suspended, and keeps the memory of its arguments. What follows it in the
 * input, from `end` on, gets other memory. */
void input_leave_to_request(
    struct connection *connection, size_t end, struct request_memory *memory);
/* For executor->take_request. */
bool input_take_request(
    struct session *session, const struct bytes *argv, struct request_memory *memory);
/* For executor->take_argument. */
struct blob *input_take_argument(struct session *session, struct bytes argument);
/* After a request: releases the memory of its arguments, if its command has taken one of them. */
void input_release_taken(struct connection *connection);

#endif
