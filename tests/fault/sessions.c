/* Limits of a single connection: the memory for queued transactions, arguments and replies, what it
 * may do before and after AUTH, and requests that have to wait. */
#include "common/buffer.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

TestSuite(sessions, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

enum { KB = 1024, MB = 1024 * 1024 };

/* A number in the line of CLIENT LIST for the client of this name, for example "omem"; -1 where
 * there is no such client. */
static long client_list_number(struct node *node, const char *name, const char *field)
{
    const char *line = strstr(node_text(node, "CLIENT LIST"), scratch_printf(" name=%s ", name));
    const char *found = line ? strstr(line, scratch_printf(" %s=", field)) : NULL;
    return found ? strtol(found + strlen(field) + 2, NULL, 10) : -1;
}

static struct raw *open_named(struct node *node, const char *name)
{
    struct raw *raw = raw_open_buffered(node_port(node), 64 * KB);
    cr_assert_not_null(raw);
    raw_expect(raw, "+OK\r\n", scratch_printf("CLIENT SETNAME %s", name));
    return raw;
}

/* client-query-buffer-limit also limits the commands that MULTI has queued. */
Test(sessions, queued_commands_count_as_query_buffer)
{
    struct node *node = node_start("client-query-buffer-limit 1mb\n");
    struct raw *raw = open_named(node, "greedy");
    raw_expect(raw, "+OK\r\n", "MULTI");
    char *value = malloc(64 * KB + 1);
    memset(value, 'x', 64 * KB);
    value[64 * KB] = '\0';
    const char *set[] = { "SET", "k", value };
    int queued = 0;
    while (queued < 64 && raw_send_command(raw, 3, set) && raw_read_reply(raw, 5000).len > 0)
        queued++;
    cr_assert_geq(queued, 8);
    cr_assert_lt(queued, 20, "%d commands of 64 KB were queued", queued);
    raw_close(raw);
    /* Small commands take more memory than their bytes. */
    raw = open_named(node, "patient");
    raw_expect(raw, "+OK\r\n", "MULTI");
    struct buffer pings = {};
    for (int i = 0; i < 1000; i++)
        buffer_append_text(&pings, "*1\r\n$4\r\nPING\r\n");
    for (queued = 0; queued < 60 && raw_send(raw, pings.data, pings.len); queued++) {
        int replies = 0;
        while (replies < 1000 && raw_read_reply(raw, 5000).len > 0)
            replies++;
        if (replies < 1000)
            break;
        cr_assert_leq(client_list_number(node, "patient", "multi-mem"), MB + 64 * KB);
    }
    cr_assert_lt(queued, 60);
    node_expect(node, "PONG", "PING");
    buffer_free(&pings);
    raw_close(raw);
    free(value);
}

/* The buffer grows with the bytes that arrive, not with the announced length. */
Test(sessions, announced_argument_takes_no_memory)
{
    struct node *node = node_start("");
    struct raw *raw = open_named(node, "braggart");
    raw_send_text(raw, "*2\r\n$3\r\nGET\r\n$536870912\r\n");
    wait_until(5000, client_list_number(node, "braggart", "argv-mem") > 0);
    for (int i = 0; i < 3; i++) {
        long before = client_list_number(node, "braggart", "qbuf");
        raw_send_text(raw, "some of it");
        wait_until(5000, client_list_number(node, "braggart", "qbuf") > before);
    }
    cr_assert_lt(client_list_number(node, "braggart", "qbuf-free"), 4 * MB);
    raw_close(raw);
}

/* The server always has unsent replies for this client, and still frees those that were sent. */
Test(sessions, replies_are_freed_when_they_are_sent)
{
    enum { VALUE = 10 * KB, BATCH = 400, AHEAD = 3, ROUNDS = 40 };
    struct node *node = node_start("");
    char *value = malloc(VALUE + 1);
    memset(value, 'v', VALUE);
    value[VALUE] = '\0';
    node_expect(node, "OK", "SET k %s", value);
    struct raw *raw = open_named(node, "slow");
    struct buffer gets = {};
    for (int i = 0; i < BATCH; i++)
        buffer_append_text(&gets, "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n");
    for (int i = 0; i < AHEAD; i++)
        raw_send(raw, gets.data, gets.len);
    long most = 0;
    for (int round = 0; round < ROUNDS; round++) {
        raw_send(raw, gets.data, gets.len);
        for (int i = 0; i < BATCH; i++)
            cr_assert_eq(raw_read_reply(raw, 10000).len, VALUE + strlen("$10240\r\n") + 2);
        long memory = client_list_number(node, "slow", "omem");
        most = memory > most ? memory : most;
    }
    /* Four batches of replies are unsent at a time, 16 MB; all together are 160 MB. */
    cr_assert_lt(most, 64 * MB);
    buffer_free(&gets);
    raw_close(raw);
    free(value);
}

/* Clients that have not authenticated may send only short arguments. Here AUTH and a long argument
 * arrive together: the limit is checked after AUTH has run. */
Test(sessions, long_argument_may_follow_auth_at_once)
{
    struct node *node = node_start("requirepass secret\n");
    struct raw *raw = raw_open(node_port(node));
    struct buffer text = {};
    buffer_append_text(
        &text, "*2\r\n$4\r\nAUTH\r\n$6\r\nsecret\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$30000\r\n");
    for (int i = 0; i < 30000; i++)
        buffer_append_char(&text, 'x');
    buffer_append_text(&text, "\r\n");
    raw_send(raw, text.data, text.len);
    raw_expect_next(raw, "+OK\r\n");
    raw_expect_next(raw, "+OK\r\n");
    raw_expect(raw, ":30000\r\n", "STRLEN k");
    buffer_free(&text);
    raw_close(raw);
}

Test(sessions, new_password_applies_to_new_connections)
{
    struct node *node = node_start("");
    struct raw *before = raw_open(node_port(node)), *other = raw_open(node_port(node));
    raw_expect(before, "+PONG\r\n", "PING");
    raw_expect(other, "+OK\r\n", "CONFIG SET requirepass secret");
    struct raw *after = raw_open(node_port(node));
    raw_expect(after, "-NOAUTH Authentication required.\r\n", "PING");
    raw_expect(before, "+PONG\r\n", "PING");
    raw_expect(before, "+RESET\r\n", "RESET");
    raw_expect(before, "-NOAUTH Authentication required.\r\n", "PING");
    raw_expect(other, "+OK\r\n", "CONFIG SET requirepass \"\"");
    raw_expect(after, "+PONG\r\n", "PING");
    raw_close(before);
    raw_close(other);
    raw_close(after);
}

/* The write runs when the pause ends, and still sends no reply. */
Test(sessions, client_reply_skip_applies_to_a_paused_write)
{
    struct node *node = node_start("");
    struct raw *raw = raw_open(node_port(node));
    node_expect(node, "OK", "CLIENT PAUSE 100000 WRITE");
    raw_send_text(raw, "CLIENT REPLY SKIP\r\nSET k 1\r\nPING\r\n");
    node_wait_blocked(node, 1);
    node_expect(node, "OK", "CLIENT UNPAUSE");
    raw_expect_next(raw, "+PONG\r\n");
    node_expect(node, "1", "GET k");
    raw_expect(raw, "+OK\r\n", "MULTI");
    raw_expect(raw, "+QUEUED\r\n", "CLIENT REPLY OFF");
    raw_expect(raw, "+QUEUED\r\n", "PING");
    /* EXEC's array announces more replies than follow; this is what CLIENT REPLY OFF asks for. */
    raw_send_text(raw, "EXEC\r\nPING\r\nCLIENT REPLY ON\r\nPING\r\n");
    raw_expect_next(raw, "*2\r\n+OK\r\n+PONG\r\n");
    raw_close(raw);
}

/* A web page can make a browser send requests to the server. Commands after the first line of HTTP
 * must not run. */
Test(sessions, http_requests_are_refused)
{
    static const char *const lines[] = { "POST / HTTP/1.1\r\n", "GET k\r\nHost: somewhere\r\n" };
    struct node *node = node_start("");
    for (size_t i = 0; i < sizeof(lines) / sizeof(*lines); i++) {
        struct raw *raw = raw_open(node_port(node));
        raw_send_text(raw, scratch_printf("%sSET k evil\r\n", lines[i]));
        cr_assert(raw_wait_closed(raw, 5000));
        raw_close(raw);
    }
    node_expect(node, "(nil)", "GET k");
    cr_assert(node_log_has(node, "sent an HTTP request"));
}

/* An empty address or ID matches no client. */
Test(sessions, client_kill_with_an_empty_address_kills_nobody)
{
    struct node *node = node_start("");
    struct raw *raw = raw_open(node_port(node));
    raw_expect(raw, "-ERR No such client\r\n", "CLIENT KILL \"\"");
    raw_expect(raw, ":0\r\n", "CLIENT KILL ADDR \"\"");
    raw_expect(raw, ":0\r\n", "CLIENT KILL LADDR \"\"");
    raw_expect(raw, "+OK\r\n", "CLIENT SETNAME \"\"");
    raw_expect(raw, "$-1\r\n", "CLIENT GETNAME");
    raw_close(raw);
}

Test(sessions, sigterm_ends_a_node_with_blocked_clients)
{
    struct node *node = node_start("");
    struct raw *raw = raw_open(node_port(node));
    node_expect(node, "OK", "CLIENT PAUSE 100000 WRITE");
    raw_send_text(raw, "SET k 1\r\n");
    node_wait_blocked(node, 1);
    cr_assert_eq(node_stop(node), 0);
    raw_close(raw);
}
