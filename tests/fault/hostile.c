/* Clients that break the protocol or send and receive without limits. The server answers with an
 * error or closes the connection, uses a bounded amount of memory, and serves all other clients as
 * before. */
#include "common/buffer.h"
#include "tests/support/cluster.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

TestSuite(hostile, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

enum { MB = 1024 * 1024 };

/* Sends the data again and again, until `limit` bytes are sent, the connection is closed, or 3 s
 * have passed. Returns the number of bytes sent. */
static size_t send_repeatedly(struct raw *raw, const char *data, size_t len, size_t limit)
{
    size_t sent = 0;
    int64_t deadline = now_ms() + 3000;
    while (sent < limit && now_ms() < deadline) {
        ssize_t put = send(raw_fd(raw), data, len, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (put > 0)
            sent += (size_t)put;
        else if (errno != EAGAIN)
            break;
        else if (!wait_pause(deadline))
            break;
    }
    return sent;
}

static void expect_error_and_close(
    struct node *node, const char *sent, size_t len, const char *error)
{
    struct raw *raw = raw_open(node_port(node));
    raw_send(raw, sent, len);
    cr_expect(raw_wait_closed(raw, 5000), "\"%.40s\": the connection is open", sent);
    struct bytes got = raw_read_reply(raw, 100);
    cr_expect(bytes_equal(got, bytes_of(error)), "\"%.40s\": expected \"%s\", got \"%s\"", sent,
        raw_escape(bytes_of(error)), raw_escape(got));
    raw_close(raw);
}

struct protocol_error {
    const char *sent, *error;
};

Test(hostile, protocol_errors_close_the_connection)
{
    static const struct protocol_error rows[] = {
        { "*1\r\n+PING\r\n", "-ERR Protocol error: expected '$', got '+'\r\n" },
        { "*abc\r\n", "-ERR Protocol error: invalid multibulk length\r\n" },
        { "*2147483648\r\n", "-ERR Protocol error: invalid multibulk length\r\n" },
        { "*1\r\n$-1\r\n", "-ERR Protocol error: invalid bulk length\r\n" },
        { "*1\r\n$536870913\r\n", "-ERR Protocol error: invalid bulk length\r\n" },
        { "*1\r\n$999999999999999999999\r\n", "-ERR Protocol error: invalid bulk length\r\n" },
        { "ECHO \"unbalanced\r\n", "-ERR Protocol error: unbalanced quotes in request\r\n" },
    };
    struct node *node = node_start_owner("");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        expect_error_and_close(node, rows[i].sent, strlen(rows[i].sent), rows[i].error);
    node_expect(node, "PONG", "PING");
}

/* Random bytes, some after a valid prefix, go to the client's port and to the bus port. */
Test(hostile, random_bytes_do_no_harm)
{
    struct node *node = node_start_owner("");
    unsigned seed = 12345;
    for (int turn = 0; turn < 300; turn++) {
        char bytes[2000];
        for (size_t i = 0; i < sizeof(bytes); i++)
            bytes[i] = (char)((seed = seed * 1103515245u + 12345u) >> 16);
        if (turn % 3 == 0)
            memcpy(bytes, "*3\r\n$3\r\nSET\r\n", 13);
        if (turn % 3 == 1)
            memcpy(bytes, "RCmb\0\0\x08\xd0\0\x01", 10);
        struct raw *raw = raw_open(node_port(node) + (turn % 2 == 0 ? 0 : 10000));
        cr_assert_not_null(raw, "turn %d: no connection", turn);
        raw_send(raw, bytes, 1 + seed % sizeof(bytes));
        raw_close(raw);
    }
    node_expect(node, "PONG", "PING");
    wait_until(5000, strstr(node_text(node, "CLUSTER INFO"), "cluster_known_nodes:1") != NULL);
}

Test(hostile, endless_inline_request_closes_the_connection)
{
    struct node *node = node_start_owner("");
    char *line = calloc(1, 2 * MB);
    memset(line, 'a', 2 * MB);
    struct raw *raw = raw_open(node_port(node));
    size_t sent = send_repeatedly(raw, line, 2 * MB, 64 * (size_t)MB);
    cr_expect(raw_wait_closed(raw, 5000), "the server read %zu bytes of one line", sent);
    raw_close(raw);
    node_expect(node, "PONG", "PING");
    cr_expect_lt(node_rss(node), 100L * MB);
    free(line);
}

/* 100 clients announce an argument of 512 MB, or a million arguments, and send almost nothing: the
 * server allocates memory only for what has arrived. */
Test(hostile, announced_arguments_take_no_memory)
{
    struct node *node = node_start_owner("");
    long before = node_rss(node);
    struct raw *raws[100];
    for (int i = 0; i < 100; i++) {
        raws[i] = raw_open(node_port(node));
        raw_send_text(raws[i], "*2\r\n$4\r\nECHO\r\n$536870912\r\nabc");
    }
    node_expect(node, "PONG", "PING");
    cr_expect_lt(node_rss(node) - before, 200L * MB);
    for (int i = 0; i < 100; i++)
        raw_close(raws[i]);
    for (int i = 0; i < 100; i++) {
        raws[i] = raw_open(node_port(node));
        raw_send_text(raws[i], "*1048576\r\n$4\r\nMGET\r\n");
    }
    node_expect(node, "PONG", "PING");
    cr_expect_lt(node_rss(node) - before, 1000L * MB);
    for (int i = 0; i < 100; i++)
        raw_close(raws[i]);
}

static int count_clients_with(struct node *node, const char *fields)
{
    int count = 0;
    for (const char *at = node_text(node, "CLIENT LIST"); (at = strstr(at, fields)); at++)
        count++;
    return count;
}

Test(hostile, short_incomplete_requests_keep_no_input_buffer)
{
    enum { CLIENTS = 20 };
    /* After the last part, the buffers shrink only with the next check of idle clients. */
    const char *const parts[] = { "*2\r\n$4\r\nECHO\r\n$100000\r\na", "b",
        scratch_printf("%5000d", 0) };
    struct node *node = node_start("");
    struct raw *raws[CLIENTS];
    size_t sent = 0, parsed = strlen(parts[0]) - 1;
    for (int i = 0; i < CLIENTS; i++)
        raws[i] = raw_open(node_port(node));
    for (size_t part = 0; part < sizeof(parts) / sizeof(*parts); part++) {
        for (int i = 0; i < CLIENTS; i++)
            raw_send_text(raws[i], parts[part]);
        sent += strlen(parts[part]);
        const char *fields =
            scratch_printf(" qbuf=%zu qbuf-free=0 argv-mem=%zu ", sent - parsed, parsed);
        wait_until(10000, count_clients_with(node, fields) == CLIENTS);
    }
    for (int i = 0; i < CLIENTS; i++)
        raw_close(raws[i]);
}

Test(hostile, query_buffer_limit_closes_the_connection)
{
    struct node *node = node_start_owner("client-query-buffer-limit 2mb\n");
    char *block = calloc(1, MB);
    memset(block, 'x', MB);
    struct raw *raw = raw_open(node_port(node));
    raw_send_text(raw, "*2\r\n$4\r\nECHO\r\n$100000000\r\n");
    size_t sent = send_repeatedly(raw, block, MB, 60 * (size_t)MB);
    cr_expect(raw_wait_closed(raw, 5000), "the server read %zu bytes", sent);
    raw_close(raw);
    node_expect(node, "PONG", "PING");
    free(block);
}

/* Before its first GET has run, the client would seem to be gone, too. */
static void wait_until_reader_is_closed(struct node *node)
{
    wait_until(10000, node_info_number(node, "keyspace_hits") > 0);
    wait_until(15000, node_info_number(node, "connected_clients") == 1);
}

/* The client reaches the hard client-output-buffer-limit. */
Test(hostile, client_that_never_reads_is_closed)
{
    struct node *node = node_start_owner("client-output-buffer-limit normal 8mb 0 0\n");
    node_expect(node, "OK", "SET big %s", scratch_printf("%100000s", "x"));
    long before = node_rss(node);
    struct raw *raw = raw_open_buffered(node_port(node), 4096);
    struct buffer gets = {};
    for (int i = 0; i < 1000; i++)
        buffer_append_text(&gets, "*2\r\n$3\r\nGET\r\n$3\r\nbig\r\n");
    send_repeatedly(raw, gets.data, gets.len, 20 * gets.len);
    cr_expect_lt(node_rss(node) - before, 64L * MB, "%ld MB more", (node_rss(node) - before) / MB);
    wait_until_reader_is_closed(node);
    node_expect(node, "PONG", "PING");
    raw_close(raw);
    buffer_free(&gets);
}

/* A client that has not authenticated sends commands and never reads. It is closed when a few
 * kilobytes of replies wait, whatever client-output-buffer-limit says. */
Test(hostile, stranger_that_never_reads_is_closed)
{
    struct node *node = node_start("requirepass secret\n");
    long before = node_rss(node);
    struct buffer gets = {};
    for (int i = 0; i < 1000; i++)
        buffer_append_text(&gets, "GET a\r\n"); /* a part of such a line does no harm */
    struct raw *raw = raw_open_buffered(node_port(node), 4096);
    size_t sent = send_repeatedly(raw, gets.data, gets.len, 50 * (size_t)MB);
    cr_expect_lt(node_rss(node) - before, 8L * MB, "%ld MB more", (node_rss(node) - before) / MB);
    cr_expect(raw_wait_closed(raw, 5000), "the server read %zu bytes", sent);
    raw_close(raw);
    node_expect(node, "OK", "AUTH secret");
    buffer_free(&gets);
}

/* Its requests wait in the query buffer while clients are paused. client-query-buffer-limit would
 * let them take 1 GB of memory. */
Test(hostile, stranger_fills_only_a_small_query_buffer)
{
    struct node *node = node_start("requirepass secret\n");
    node_expect(node, "OK", "AUTH secret");
    node_expect(node, "OK", "CLIENT PAUSE 60000 ALL");
    long before = node_rss(node);
    struct buffer logins = {};
    for (int i = 0; i < 10000; i++)
        buffer_append_text(&logins, "HELLO 3 AUTH default wrong\r\n");
    struct raw *raw = raw_open(node_port(node));
    size_t sent = send_repeatedly(raw, logins.data, logins.len, 50 * (size_t)MB);
    cr_expect_lt(node_rss(node) - before, 8L * MB, "%ld MB more", (node_rss(node) - before) / MB);
    cr_expect(raw_wait_closed(raw, 5000), "the server read %zu bytes", sent);
    raw_close(raw);
    buffer_free(&logins);
}

/* A client that reads its errors may continue indefinitely. */
Test(hostile, stranger_that_reads_its_replies_is_served)
{
    struct node *node = node_start("requirepass secret\n");
    for (int i = 0; i < 2000; i++)
        node_expect(node, "-NOAUTH Authentication required.", "GET a");
    node_expect(node, "OK", "AUTH secret");
    node_expect(node, "(nil)", "GET a");
}

/* The limits of a request are lower before the client has authenticated. */
Test(hostile, stranger_may_announce_only_small_requests)
{
    static const struct protocol_error rows[] = {
        { "*11\r\n", "-ERR Protocol error: unauthenticated multibulk length\r\n" },
        { "*2\r\n$16385\r\n", "-ERR Protocol error: unauthenticated bulk length\r\n" },
    };
    struct node *node = node_start("requirepass secret\n");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        expect_error_and_close(node, rows[i].sent, strlen(rows[i].sent), rows[i].error);
}

/* A reply that would exceed the hard limit is not completed, and the client is closed, although
 * it reads. */
Test(hostile, reply_above_the_hard_limit_is_not_made)
{
    static const char *const commands[] = { "HRANDFIELD {t}hash -100000000 WITHVALUES",
        "SRANDMEMBER {t}set -100000000", "ZRANDMEMBER {t}zset -100000000 WITHSCORES",
        "LRANGE {t}list 0 -1", "SMEMBERS {t}set", "HGETALL {t}hash", "ZRANGE {t}zset 0 -1",
        "SORT {t}list", "GET {t}large",
        "MGET {t}text {t}text {t}text {t}text {t}text {t}text {t}text",
        "EVAL \"return redis.call('SMEMBERS', KEYS[1])\" 1 {t}set", "KEYS *" };
    struct node *node = node_start_owner("client-output-buffer-limit normal 100kb 0 0\n");
    node_expect(node, "OK", "SET {t}large %s", scratch_printf("%150000s", "x"));
    node_expect(node, "OK", "SET {t}text %s", scratch_printf("%15000s", "x"));
    node_expect(node, "(nil)", "EVAL %s 4 {t}list {t}set {t}hash {t}zset",
        "for i = 1, 20000 do redis.call('RPUSH', KEYS[1], i) redis.call('SADD', KEYS[2], i) "
        "redis.call('HSET', KEYS[3], i, i) redis.call('ZADD', KEYS[4], i, i) "
        "redis.call('SET', '{t}' .. i, '') end");
    long before = node_rss(node);
    for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++) {
        struct raw *raw = raw_open(node_port(node));
        raw_send_text(raw, scratch_printf("%s\r\n", commands[i]));
        cr_expect(raw_wait_closed(raw, 10000), "%s: the connection is open", commands[i]);
        raw_close(raw);
    }
    /* The first reply alone would take over 1 GB. With the address sanitizer, freed memory
     * stays. */
    cr_expect_lt(node_rss(node) - before, 64L * MB, "%ld MB more", (node_rss(node) - before) / MB);
}

/* The reply of a transaction is kept in parts where commands are answered later. The limit is for
 * all of them together. */
Test(hostile, transaction_above_the_hard_limit_is_not_made)
{
    struct node *node = node_start_owner("client-output-buffer-limit normal 100kb 0 0\n");
    node_expect(node, "OK", "SET {t}text %s", scratch_printf("%15000s", "x"));
    struct raw *raw = raw_open(node_port(node));
    long before = node_rss(node);
    raw_send_text(raw, "MULTI\r\n");
    for (int i = 0; i < 1000; i++)
        raw_send_text(
            raw, "CLIENT LIST\r\nMGET {t}text {t}text {t}text {t}text {t}text {t}text\r\n");
    raw_send_text(raw, "EXEC\r\n");
    cr_expect(raw_wait_closed(raw, 10000), "the connection is open");
    raw_close(raw);
    cr_expect_lt(node_rss(node) - before, 32L * MB, "%ld MB more", (node_rss(node) - before) / MB);
}

/* What a command changes does not depend on how much of its reply is generated. */
Test(hostile, command_above_the_hard_limit_has_all_its_effects)
{
    static const char *const commands[] = {
        "LPOP {t}a 20000", "SPOP {t}b 19999",
        "MULTI\r\nINCR {t}n\r\nLRANGE {t}c 0 -1\r\nINCR {t}n\r\nSPOP {t}d 20000\r\nINCR "
        "{t}n\r\nEXEC",
        "EVAL \"redis.call('INCR', KEYS[1]) return redis.call('LPOP', KEYS[2], 19999)\" 2 {t}n {t}c"
    };
    struct node *node = node_start("client-output-buffer-limit normal 100kb 0 0\nappendonly yes\n");
    node_expect(node, "(nil)", "EVAL %s 4 {t}a {t}b {t}c {t}d",
        "for i = 1, 20000 do redis.call('RPUSH', KEYS[1], i) redis.call('SADD', KEYS[2], i) "
        "redis.call('RPUSH', KEYS[3], i) redis.call('SADD', KEYS[4], i) end");
    for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++) {
        struct raw *raw = raw_open(node_port(node));
        raw_send_text(raw, scratch_printf("%s\r\n", commands[i]));
        cr_expect(raw_wait_closed(raw, 10000), "%s: the connection is open", commands[i]);
        raw_close(raw);
    }
    for (int restarted = 0; restarted < 2; restarted++) {
        node_expect(node, "0", "EXISTS {t}a {t}d");
        node_expect(node, "1", "SCARD {t}b");
        node_expect(node, "1", "LLEN {t}c");
        node_expect(node, "4", "GET {t}n");
        if (!restarted) {
            node_stop(node);
            node_restart(node);
        }
    }
}

/* The client stays above the soft client-output-buffer-limit for longer than its time. */
Test(hostile, soft_output_limit_closes_after_its_time)
{
    struct node *node = node_start_owner("client-output-buffer-limit normal 0 1mb 1\n");
    node_expect(node, "OK", "SET big %s", scratch_printf("%100000s", "x"));
    struct raw *raw = raw_open_buffered(node_port(node), 4096);
    struct buffer gets = {};
    for (int i = 0; i < 200; i++)
        buffer_append_text(&gets, "*2\r\n$3\r\nGET\r\n$3\r\nbig\r\n");
    raw_send(raw, gets.data, gets.len);
    wait_until_reader_is_closed(node);
    raw_close(raw);
    buffer_free(&gets);
}

/* The client gets an error, connected clients are not affected, and a new client is accepted once
 * another has left. */
Test(hostile, clients_above_maxclients_are_refused)
{
    struct node *node = node_start("maxclients 20\n");
    node_expect(node, "PONG", "PING");
    struct raw *raws[20], *refused = NULL;
    int open = 0;
    while (open < 20 && refused == NULL) {
        struct raw *raw = raw_open(node_port(node));
        cr_assert_not_null(raw);
        raw_send_text(raw, "PING\r\n");
        struct bytes got = raw_read_reply(raw, 5000);
        if (bytes_equal(got, BYTES("+PONG\r\n")))
            raws[open++] = raw;
        else {
            cr_expect(bytes_equal(got, BYTES("-ERR max number of clients reached\r\n")), "%s",
                raw_escape(got));
            refused = raw;
        }
    }
    cr_expect_eq(open, 19, "%d beside the first", open);
    raw_close(refused);
    node_expect(node, "PONG", "PING");
    cr_expect_geq(node_info_number(node, "rejected_connections"), 1);
    raw_close(raws[--open]);
    struct raw *next = NULL;
    bool accepted = wait_for(5000, ({
        raw_close(next);
        next = raw_open(node_port(node));
        raw_send_text(next, "PING\r\n");
        bytes_equal(raw_read_reply(next, 1000), BYTES("+PONG\r\n"));
    }));
    cr_expect(accepted, "no client was accepted after another had left");
    raw_close(next);
    while (open > 0)
        raw_close(raws[--open]);
}

/* The node keeps serving its clients, and accepts new ones when there are descriptors again. */
Test(hostile, node_survives_running_out_of_descriptors)
{
    struct node *node = node_prepare("appendonly yes\n");
    node_limit_files(node, 120);
    node_launch(node);
    node_expect(node, "OK", "SET k v");
    struct raw *raws[200];
    int open = 0;
    for (; open < 200; open++)
        if ((raws[open] = raw_open(node_port(node))) == NULL)
            break;
    for (int i = 0; i < 50; i++) {
        node_expect(node, "OK", "SET k%d v", i);
        node_expect(node, "v", "GET k%d", i);
    }
    while (open > 0)
        raw_close(raws[--open]);
    struct client *client = client_open(node_port(node));
    client_set_timeout(client, 1000);
    const char *reply; /* at first perhaps the error that there are too many clients */
    wait_until(10000, (reply = client_try(client, "PING")) != NULL && strcmp(reply, "PONG") == 0);
    client_expect(client, "51", "DBSIZE");
    client_close(client);
    node_stop(node);
    node_limit_files(node, 0);
    node_restart(node);
    node_expect(node, "51", "DBSIZE");
}

/* Memory does not grow with the number of past connections. */
Test(hostile, closed_connections_leave_no_memory_behind)
{
    struct node *node = node_start_owner("");
    for (int round = 0; round < 2; round++) {
        long before = node_rss(node);
        for (int i = 0; i < test_amount(3000, 500); i++) {
            struct raw *raw = raw_open(node_port(node));
            raw_send_text(raw, i % 2 == 0 ? "PING\r\n" : "*2\r\n$3\r\nGET\r\n$100\r\nabc");
            if (i % 2 == 0)
                raw_read_reply(raw, 5000);
            raw_close(raw);
        }
        wait_until(10000, node_info_number(node, "connected_clients") <= 2);
        if (round > 0 && test_slowness() <= 1) /* sanitizers keep freed memory */
            cr_expect_lt(
                node_rss(node) - before, 5L * MB, "%ld KB more", (node_rss(node) - before) / 1024);
    }
}

/* proto-max-bulk-len allows these sizes, but no machine has the memory. */
Test(hostile, strings_that_cannot_be_allocated_are_refused)
{
    struct node *node = node_start("proto-max-bulk-len 9223372036854775807\n");
    static const char *const offsets[] = { "9223372036854775807", "9223372036854775805",
        "9223372036854775800", "99999999999999" };
    const char *error = "-ERR string exceeds maximum allowed size (proto-max-bulk-len)";
    for (size_t i = 0; i < sizeof(offsets) / sizeof(*offsets); i++) {
        node_expect(node, error, "SETRANGE k %s xy", offsets[i]);
        node_expect(node, error, "SETBIT k %s 1", offsets[i]);
        node_expect(node, error, "BITFIELD k SET u8 %s 1", offsets[i]);
        node_expect(node, "0", "GETBIT k %s", offsets[i]);
        node_expect(node, "[0]", "BITFIELD k GET i64 %s", offsets[i]);
    }
    node_expect(node, "0", "EXISTS k");
}

Test(hostile, pipeline_of_100000_commands_is_answered)
{
    struct node *node = node_start_owner("");
    struct buffer all = {};
    for (int i = 0; i < 100000; i++)
        buffer_printf(&all, "SET key:%d %d\r\n", i, i);
    struct raw *raw = raw_open(node_port(node));
    cr_assert(raw_send(raw, all.data, all.len));
    for (int i = 0; i < 100000; i++)
        cr_assert(bytes_equal(raw_read_reply(raw, 10000), BYTES("+OK\r\n")), "reply %d", i);
    node_expect(node, "100000", "DBSIZE");
    raw_close(raw);
    buffer_free(&all);
}

/* Messages of all types, with valid headers, that claim to come from a node that this one doesn't
 * know. */
Test(hostile, bus_messages_of_unknown_nodes_change_nothing)
{
    struct node *node = node_start_owner("cluster-announce-ip 127.0.0.1\n");
    const char *view = node_text(node, "CLUSTER NODES");
    char message[2256] = { 'R', 'C', 'm', 'b', 0, 0, 8, 208, 0, 1, 0x1b, 0x59 };
    for (int type = 0; type < 13; type++) {
        message[13] = (char)type;
        memset(message + 40, 'e', 40);
        memset(message + 80, 0xff, 2048);
        memset(message + 16, 0x7f, 16);
        struct raw *raw = raw_open(node_port(node) + 10000);
        cr_assert_not_null(raw);
        if (type != 2)
            raw_send(raw, message, sizeof(message));
        raw_send(raw, message, 17);
        raw_close(raw);
    }
    node_expect(node, "PONG", "PING");
    assert_for(500, strcmp(node_text(node, "CLUSTER NODES"), view) == 0);
}

/* Large values are sent by reference, and some of them have been sent when the client logs out.
 * Inline requests are executed one by one, so the last one is parsed as that of an unauthenticated
 * client. */
Test(hostile, a_client_may_log_out_with_unread_replies)
{
    enum { ROUNDS = 200, SMALL = 20 };
    struct node *node = node_start("user u on >q +get ~*\n");
    node_expect(node, "20000", "SETRANGE large 19999 x");
    node_expect(node, "10000", "SETRANGE small 9999 x");
    node_expect(node, "OK", "CONFIG SET requirepass p");
    struct raw *raw = raw_open(node_port(node));
    raw_send_text(raw, "AUTH u q\r\n");
    for (int i = 0; i < ROUNDS * (1 + SMALL); i++)
        raw_send_text(raw, i % (1 + SMALL) == 0 ? "GET large\r\n" : "GET small\r\n");
    wait_until(20000, node_info_number(node, "keyspace_hits") == ROUNDS * (1 + SMALL));
    for (int i = 0; i < 500; i++)
        cr_assert_gt(raw_read_reply(raw, 20000).len, 0);
    raw_send_text(raw, "RESET\r\nCLUSTER LINKS\r\n");
    wait_until(20000, node_info_is(node, "connected_clients", "1")); /* too much without AUTH */
    raw_close(raw);
}
