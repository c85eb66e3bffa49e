/* A plain TCP connection to a server, for tests that compare replies byte for byte and for clients
 * that break the protocol. */
#ifndef TESTS_SUPPORT_RAW_H
#define TESTS_SUPPORT_RAW_H

#include "common/buffer.h"

struct raw;

struct raw *raw_open(int port); /* on 127.0.0.1; NULL where the connection is refused */
/* On another host; NULL also where it does not answer within a second. */
struct raw *raw_open_address(const char *ip, int port);
struct raw *raw_open_buffered(int port, int receive_buffer); /* with a small SO_RCVBUF, in bytes */
void raw_close(struct raw *raw);                             /* NULL is allowed */
int raw_fd(struct raw *raw);

/* Sends all the bytes; false where the server has closed the connection, or has not taken all of
 * them after 10 s. */
bool raw_send(struct raw *raw, const void *data, size_t len);
bool raw_send_text(struct raw *raw, const char *text);               /* adds no "\r\n" */
bool raw_send_command(struct raw *raw, int argc, const char **argv); /* an array of bulk strings */

/* The bytes of the next complete reply, with everything nested in it; pushes count as replies.
 * Valid until the next call for this connection. Empty where the connection is closed or no reply
 * is complete after limit_ms. */
struct bytes raw_read_reply(struct raw *raw, int limit_ms);
/* Waits until the server has closed the connection; false where it has not after limit_ms. Replies
 * that came before can still be read. */
bool raw_wait_closed(struct raw *raw, int limit_ms);

/* The length of the reply at the start of the bytes; 0 where it is incomplete, -1 where it is not
 * RESP. */
long raw_reply_length(struct bytes bytes);
/* The bytes as in a C string literal, for messages. */
const char *raw_escape(struct bytes bytes);

/* Sends one command as an inline command and compares the reply byte for byte. */
#define raw_expect(raw, expected, line) raw_check((raw), __FILE__, __LINE__, (expected), (line))
void raw_check(struct raw *raw, const char *file, int line, const char *expected, const char *sent);
/* Compares the next reply, to a command that was sent before. */
#define raw_expect_next(raw, expected) raw_check_next((raw), __FILE__, __LINE__, (expected), "")
void raw_check_next(
    struct raw *raw, const char *file, int line, const char *expected, const char *sent);

/* Opens a connection and subscribes it to one channel or pattern: "SSUBSCRIBE orders". Returns when
 * the server has confirmed that. */
struct raw *raw_open_subscriber(int port, const char *command);
/* Compares the next reply with a message in RESP2. kind: "message" or "smessage". */
void raw_expect_message(struct raw *raw, const char *kind, const char *channel, const char *text);

/* Listens on a free port of 127.0.0.1, for tests that play the other server. Returns the socket,
 * which the caller closes. */
int raw_listen(int *port);

#endif
