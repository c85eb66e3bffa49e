/* What slotctl reads: the URI of a node, MOVED and ASK errors, and the fields of INFO. */
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/client/request.h"
#include "console/client/seeds.h"
#include "console/client/uri.h"
#include "console/model/model.h"
#include "console/model/poll.h"
#include <criterion/criterion.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct address address;
static struct client_options options;
static struct error error;

static bool parse(const char *text)
{
    address = (struct address){ .ip = "127.0.0.1", .port = 6379 };
    options = (struct client_options){};
    struct bytes nodes;
    struct seeds seeds;
    if (!uri_parse(text, &nodes, &options, &error))
        return false;
    if (nodes.len == 0)
        return true;
    if (!seeds_parse(nodes, &seeds, &error))
        return false;
    address = seeds.nodes[0];
    if (address.port == 0)
        address.port = 6379;
    return true;
}

Test(console_client, uris_are_parsed)
{
    cr_assert(parse("redis://10.0.0.1:7001"), "%s", error.text);
    cr_assert_str_eq(address.ip, "10.0.0.1");
    cr_assert_eq(address.port, 7001);
    cr_assert(parse("redis://host"));
    cr_assert_eq(address.port, 6379);
    cr_assert(parse("redis://ann:p%40ss:w%25@h:1/0"));
    cr_assert_str_eq(options.user, "ann");
    cr_assert_str_eq(options.password, "p@ss:w%");
    cr_assert(parse("redis://secret@h"));
    cr_assert_str_eq(options.user, "");
    cr_assert_str_eq(options.password, "secret");
    cr_assert(parse("redis://[::1]:7002"));
    cr_assert_str_eq(address.ip, "::1");
    cr_assert_eq(address.port, 7002);
    cr_assert(parse("redis://[::1]"));
    cr_assert_eq(address.port, 6379);
    cr_assert_not(options.tls.on);
    cr_assert(parse("rediss://ann:secret@h:7003"));
    cr_assert(options.tls.on);
    cr_assert_str_eq(options.password, "secret");
    cr_assert_eq(address.port, 7003);
    cr_assert(parse("redis://"), "all from the defaults");
    cr_assert_eq(address.port, 6379);
}

Test(console_client, several_nodes_are_parsed)
{
    struct seeds seeds;
    cr_assert(seeds_parse(BYTES("a,b:7002,10.0.0.1,::1,[::1]:7003,[::2]"), &seeds, &error), "%s",
        error.text);
    static const struct address expected[] = { { "a", 0, 0 }, { "b", 7002, 0 },
        { "10.0.0.1", 0, 0 }, { "::1", 0, 0 }, { "::1", 7003, 0 }, { "::2", 0, 0 } };
    cr_assert_eq(seeds.count, 6);
    for (size_t i = 0; i < 6; i++)
        cr_expect(address_equal(&seeds.nodes[i], &expected[i]), "%s:%u", seeds.nodes[i].ip,
            seeds.nodes[i].port);
    cr_assert_str_eq(seeds.names, "a b 10.0.0.1 ::1 [::1] [::2] ");
    static const char *const wrong[] = { "", "a,", ",a", "a:", "a:x", "a:0", "a b", "a,,b" };
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        cr_expect_not(seeds_parse(bytes_of(wrong[i]), &seeds, &error), "%s", wrong[i]);
}

Test(console_client, addresses_are_mapped)
{
    struct address_map map = {};
    struct address node = { "10.0.0.1", 6379, 0 }, other = { "10.0.0.1", 6380, 0 };
    cr_assert(address_map_add(
        &map, BYTES("10.0.0.1:6380=old:1,10.0.0.1:6380=b:7001,10.0.0.1=a"), &error));
    node = address_map_find(&map, &node);
    cr_expect(address_equal(&node, &(struct address){ "a", 6379, 0 }), "the port stays");
    node = address_map_find(&map, &other);
    cr_expect(address_equal(&node, &(struct address){ "b", 7001, 0 }));
    node = address_map_find(&map, &node);
    cr_expect(
        address_equal(&node, &(struct address){ "b", 7001, 0 }), "what isn't in the map stays");
    static const char *const wrong[] = { "", "a", "a=", "=b", "a=b:1", "a=b," };
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        cr_expect_not(address_map_add(&map, bytes_of(wrong[i]), &error), "%s", wrong[i]);
}

Test(console_client, wrong_uris_are_refused)
{
    static const char *const wrong[] = { "", "http://h", "redis://h:99999", "redis://h:x",
        "redis://a:%4@h", "redis://a:%@h", "redis://a:%00@h", "redis://h/3", "redis://u:p@h:1:" };
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        cr_expect_not(parse(wrong[i]), "%s", wrong[i]);
    struct client_options unused = {};
    struct bytes nodes;
    struct error why;
    cr_expect_not(uri_parse("redis:/ann:secret@h", &nodes, &unused, &why));
    cr_expect_null(strstr(why.text, "secret"), "%s", why.text);
}

static redisReply *read_reply(const char *text)
{
    redisReader *reader = redisReaderCreate();
    void *reply = NULL;
    redisReaderFeed(reader, text, strlen(text));
    redisReaderGetReply(reader, &reply);
    redisReaderFree(reader);
    cr_assert_not_null(reply);
    return reply;
}

static bool redirect_of(const char *text, struct reply_redirect *redirect)
{
    redisReply *reply = read_reply(text);
    bool is = reply_redirect_parse(reply, redirect);
    freeReplyObject(reply);
    return is;
}

Test(console_client, moved_and_ask_errors_are_parsed)
{
    struct reply_redirect redirect;
    cr_assert(redirect_of("-MOVED 3999 127.0.0.1:6381\r\n", &redirect));
    cr_assert_not(redirect.ask);
    cr_assert_eq(redirect.slot, 3999);
    cr_assert_str_eq(redirect.host, "127.0.0.1");
    cr_assert_eq(redirect.port, 6381);
    cr_assert(redirect_of("-ASK 1 ::1:7000\r\n", &redirect));
    cr_assert(redirect.ask);
    cr_assert_str_eq(redirect.host, "::1");
    cr_assert(redirect_of("-MOVED 1 :7000\r\n", &redirect));
    cr_assert_str_eq(redirect.host, "", "the node that answered");
    static const char *const other_replies[] = { "-ERR no\r\n", "+MOVED 1 h:1\r\n", "-MOVED\r\n",
        "-MOVED 1\r\n", "-MOVED 1 h\r\n", "-MOVED 16384 h:1\r\n", "-MOVED 1 h:0\r\n",
        "-MOVED 1 h:70000\r\n", "-MOVEDX 1 h:1\r\n", ":1\r\n" };
    for (size_t i = 0; i < sizeof other_replies / sizeof *other_replies; i++)
        cr_expect_not(redirect_of(other_replies[i], &redirect), "%s", other_replies[i]);
}

Test(console_client, fields_of_info_are_found)
{
    struct bytes info =
        BYTES("# Server\r\nredis_version:7.0.15\r\nused:12\r\nused_more:x\r\nlast:9");
    struct bytes value;
    cr_assert(reply_field(info, "redis_version", &value));
    cr_assert(bytes_is(value, "7.0.15"));
    cr_assert_eq(reply_field_number(info, "used", -1), 12);
    cr_assert_eq(reply_field_number(info, "used_more", -1), -1, "it is no number");
    cr_assert_eq(reply_field_number(info, "last", -1), 9);
    cr_assert_not(reply_field(info, "version", &value));
    cr_assert_not(reply_field((struct bytes){ NULL, 0 }, "a", &value));
}

/* Listens on a free port, and sets `address` to it. */
static int open_listener(void)
{
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in to = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof to;
    cr_assert_eq(bind(listener, (struct sockaddr *)&to, len), 0);
    cr_assert_eq(listen(listener, 1), 0);
    cr_assert_eq(getsockname(listener, (struct sockaddr *)&to, &len), 0);
    address = (struct address){ .ip = "127.0.0.1", .port = ntohs(to.sin_port) };
    return listener;
}

/* A server that needs SLOW_US for each request but PING, and keeps what it has read at once. */
enum { SLOW_US = 100000, READS_MAX = 8 };

struct slow_server {
    int listener;
    char reads[READS_MAX][200];
    int count;
};

static void *run_slow_server(void *context)
{
    struct slow_server *server = context;
    int fd = accept(server->listener, NULL, NULL);
    while (server->count < READS_MAX && read(fd, server->reads[server->count], 199) > 0) {
        const char *read = server->reads[server->count++];
        if (strstr(read, "PING") == NULL)
            usleep(SLOW_US);
        for (; (read = strchr(read, '*')) != NULL; read++)
            cr_assert_eq(write(fd, "+OK\r\n", 5), 5);
    }
    close(fd);
    return NULL;
}

struct measuring {
    const struct client_request *behind;
    int64_t deadline; /* that it had at first */
    int64_t took_us;
    int answers;
};

static void take_answer(void *context, struct client_answer *answer)
{
    struct measuring *measuring = context;
    cr_expect_eq(answer->result, CLIENT_ANSWERED, "%s", answer->error);
    measuring->answers++;
}

static void take_measurement(void *context, struct client_answer *answer)
{
    const struct measuring *waiting = context;
    cr_expect_gt(waiting->behind->deadline, waiting->deadline, "its time limit has begun anew");
    struct measuring *measuring = context;
    measuring->took_us = answer->took_us;
    take_answer(context, answer);
}

static bool all_are_answered(void *context)
{
    return ((struct measuring *)context)->answers == 5;
}

Test(console_client, latency_has_no_other_requests)
{
    struct slow_server server = { .listener = open_listener() };
    struct measuring measuring = {};
    pthread_t thread;
    cr_assert_eq(pthread_create(&thread, NULL, run_slow_server, &server), 0);

    options = (struct client_options){ .request_ms = 60000, .connect_ms = 60000 };
    struct client *client = client_new(&options, &error);
    struct client_node *node = client_node_new(client, &address);
    int64_t started = client_now();
    for (int i = 0; i < 2; i++)
        client_node_send_words(node, 0, take_answer, &measuring, "BEFORE", NULL);
    client_node_measure(node, 0, take_measurement, &measuring);
    for (int i = 0; i < 2; i++)
        measuring.behind = client_node_send_words(node, 0, take_answer, &measuring, "BEHIND", NULL);
    measuring.deadline = measuring.behind->deadline;
    cr_expect(client_run_until(client, all_are_answered, &measuring, 60000));
    int64_t all_us = (client_now() - started + 1) * 1000;
    client_node_free(node);
    client_free(client);
    pthread_join(thread, NULL);
    close(server.listener);

    cr_expect_leq(measuring.took_us, all_us - 2 * SLOW_US, "all took %lld us", (long long)all_us);
    cr_expect_eq(server.count, 3, "the others are sent at once");
    cr_expect_str_eq(server.reads[1], "*1\r\n$4\r\nPING\r\n");
}

static void *run_slow_server_twice(void *context)
{
    run_slow_server(context);
    return run_slow_server(context);
}

/* A reshard takes a connection without a name for another program, and waits for it. */
Test(console_client, a_new_connection_gets_the_name_again)
{
    struct slow_server server = { .listener = open_listener() };
    struct bytes ping = BYTES("PING");
    pthread_t thread;
    cr_assert_eq(pthread_create(&thread, NULL, run_slow_server_twice, &server), 0);
    options = (struct client_options){ .request_ms = 60000, .connect_ms = 60000 };
    struct client *client = client_new(&options, &error);
    struct client_node *node = client_node_new(client, &address);
    client_node_name(node);
    for (int i = 0; i < 2; i++) {
        freeReplyObject(client_node_ask(node, &ping, 1, 0, &error));
        client_node_abort(node, "closed by the test");
    }
    client_node_free(node);
    client_free(client);
    pthread_join(thread, NULL);
    close(server.listener);
    int names = 0;
    for (int i = 0; i < server.count; i++)
        names += strstr(server.reads[i], "SETNAME") != NULL;
    cr_expect_eq(names, 2);
}

/* Takes connections, and refuses each login. */
static void *refuse_logins(void *context)
{
    static const char refusal[] = "-WRONGPASS invalid username-password pair\r\n";
    char request[200];
    for (int fd; (fd = accept(*(int *)context, NULL, NULL)) >= 0; close(fd))
        if (read(fd, request, sizeof request) > 0)
            cr_expect_eq(write(fd, refusal, sizeof refusal - 1), (ssize_t)sizeof refusal - 1);
    return NULL;
}

static void take_result(void *context, struct client_answer *answer)
{
    *(int *)context = answer->result;
}

static bool has_result(void *context)
{
    return *(int *)context >= 0;
}

/* A request may come and end while the client waits before it connects again. Where the machine is
 * slow, the client may already be connecting; then the next try counts. */
Test(console_client, a_refused_login_is_no_timeout)
{
    int listener = open_listener();
    pthread_t thread;
    cr_assert_eq(pthread_create(&thread, NULL, refuse_logins, &listener), 0);

    options = (struct client_options){ .connect_ms = 60000, .password = "wrong" };
    struct client *client = client_new(&options, &error);
    struct client_node *node = client_node_new(client, &address);
    enum { TRIES = 20 };
    int first, second = -1;
    for (int i = 0; i < TRIES && second != CLIENT_NO_LOGIN; i++) {
        first = second = -1;
        client_node_send_words(node, 60000, take_result, &first, "PING", NULL);
        cr_assert(client_run_until(client, has_result, &first, 60000));
        cr_assert_eq(first, CLIENT_NO_LOGIN);
        client_node_send_words(node, 1, take_result, &second, "PING", NULL);
        cr_assert(client_run_until(client, has_result, &second, 60000));
    }
    cr_expect_eq(second, CLIENT_NO_LOGIN);
    client_node_free(node);
    client_free(client);
    shutdown(listener, SHUT_RDWR);
    pthread_join(thread, NULL);
    close(listener);
}

/* With pauses that grow to two seconds, the rounds would take over a minute. */
Test(console_client, a_requested_round_does_not_wait_for_the_pause_after_a_refusal)
{
    enum { ROUNDS = 40, LIMIT_MS = 30000 };
    close(open_listener());
    options = (struct client_options){ .connect_ms = 60000 };
    struct client *client = client_new(&options, &error);
    struct model *model = model_new(client, &address, 1, NULL);
    int64_t start = client_now();
    for (int i = 0; i < ROUNDS; i++) {
        cr_assert_not(model_poll_refresh(model, &error));
        cr_assert_lt(client_now() - start, LIMIT_MS);
    }
    model_free(model);
    client_free(client);
}

/* As after Ctrl-Z. Nothing answers, so the request times out in the end. */
Test(console_client, time_without_the_event_loop_is_not_blamed_on_the_node)
{
    enum { LIMIT_MS = 100, STOPPED_MS = 400 };
    int listener = open_listener(), result = -1;
    options = (struct client_options){ .connect_ms = 60000 };
    struct client *client = client_new(&options, &error);
    struct client_node *node = client_node_new(client, &address);
    client_node_send_words(node, LIMIT_MS, take_result, &result, "PING", NULL);
    usleep(STOPPED_MS * 1000);
    int64_t resumed = client_now();
    cr_assert(client_run_until(client, has_result, &result, 60000));
    cr_expect_eq(result, CLIENT_TIMEOUT);
    cr_expect_geq(client_now() - resumed, LIMIT_MS);
    client_node_free(node);
    client_free(client);
    close(listener);
}

Test(console_client, advised_redis_cli_command_connects_as_slotctl_does)
{
    options = (struct client_options){ .tls = { .on = true, .ca = "/" } };
    cr_assert(address_map_add(&options.map, BYTES("10.0.0.1:6379=127.0.0.1:7001"), &error));
    struct client *client = client_new(&options, &error);
    cr_assert_not_null(client, "%s", error.text);
    cr_expect_str_eq(client_redis_cli_command(client, (struct address){ "10.0.0.1", 6379 }).text,
        "redis-cli --tls --cacertdir / -h 127.0.0.1 -p 7001");
    client_free(client);
}
