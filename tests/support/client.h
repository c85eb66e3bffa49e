/* A connection to one server, made with hiredis. It is opened by the first command, and opened
 * again by the next command after it broke. Commands are written as hiredis's formats: "SET %s %b".
 * Strings that these functions return live until the test's process ends. A client is for one
 * thread at a time. */
#ifndef TESTS_SUPPORT_CLIENT_H
#define TESTS_SUPPORT_CLIENT_H

#include <hiredis/hiredis.h>
#include <stdarg.h>
#include <stdint.h>

struct client;

struct client *client_open(int port); /* on 127.0.0.1 */
struct client *client_open_unix(const char *path);
void client_close(struct client *client); /* closes the connection and frees; NULL is allowed */
void client_break(struct client *client); /* closes the connection; the next command reconnects */
void client_set_timeout(struct client *client, int ms); /* for each reply; 10000 by default */

/* Sends a command and waits for the reply, which the caller frees with freeReplyObject. Returns
 * NULL where there is no connection or it broke: client_error says why. lens may be NULL. */
redisReply *client_command(struct client *client, const char *format, ...);
redisReply *client_command_argv(
    struct client *client, int argc, const char **argv, const size_t *lens);
/* The same, but the client keeps the reply, and frees it in client_close. */
redisReply *client_command_kept(struct client *client, const char *format, ...);
/* Connects where there is no connection yet. Returns whether there is one now. */
bool client_connect(struct client *client);
const char *client_error(struct client *client);

/* Pipelining: call client_queue for each command, then client_next_reply for each reply, which the
 * caller frees. client_queue connects where there is no connection. Both return false or NULL where
 * the connection broke. */
bool client_queue(struct client *client, const char *format, ...);
bool client_queue_argv(struct client *client, int argc, const char **argv);
bool client_flush(struct client *client); /* sends the queue; client_next_reply does it as well */
redisReply *client_next_reply(struct client *client);
/* Reads the replies of `count` queued commands and frees them. The test fails where one is an error
 * or doesn't come. */
void client_expect_success(struct client *client, int count);

/* A reply as one line of text: a string as it is, 12, (nil), "-ERR ..." for an error, [a, b]. */
const char *reply_text(const redisReply *reply);
/* Sends a command and returns its reply as text. Where there is no reply, client_text fails the
 * test and client_try returns NULL. */
const char *client_text(struct client *client, const char *format, ...);
const char *client_try(struct client *client, const char *format, ...);
/* Sends a command whose reply must be an integer, or a string that is one. */
int64_t client_integer(struct client *client, const char *format, ...);

/* Sends a command and compares the text of its reply; the test fails where it differs. A `*` at the
 * end of `expected` matches any remainder. */
#define client_expect(client, expected, ...)                                                       \
    client_check_text(__FILE__, __LINE__, (expected), client_text((client), __VA_ARGS__))
/* The same with the next reply of a pipeline. */
#define client_expect_next(client, expected)                                                       \
    client_check_next(__FILE__, __LINE__, (expected), (client))
void client_check_next(const char *file, int line, const char *expected, struct client *client);
void client_check_text(const char *file, int line, const char *expected, const char *got);

/* The value of "name:value" in the lines of INFO or CLUSTER INFO; NULL where there is none. */
const char *info_field(const char *text, const char *name);
int64_t info_number(const char *text, const char *name); /* -1 where there is none */

#endif
