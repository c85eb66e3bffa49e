/* How MIGRATE sends keys to another node. The other node is a thread here that sends fixed
 * replies. */
#include "server/command/migrate_send.h"

#include "common/number.h"
#include "common/resp.h"
#include "server/sys/clock.h"
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

/* The node that gets the keys. It serves one connection after another. */
struct target_node {
    int fd, port;
    pthread_t thread;
    /* What it sends on each connection when the first bytes arrive. "!": it closes the connection
     * instead. NULL: there are no more connections. */
    const char *replies[4];
    struct buffer received[4];
};

static void *serve_connections(void *arg)
{
    struct target_node *node = arg;
    for (int i = 0; i < 4 && node->replies[i]; i++) {
        int fd = accept(node->fd, NULL, NULL);
        char bytes[65536];
        bool replied = false;
        ssize_t got;
        while ((got = recv(fd, bytes, sizeof(bytes), 0)) > 0) {
            buffer_append(&node->received[i], bytes, (size_t)got);
            if (!replied && node->replies[i][0] == '!')
                break; /* hangs up */
            if (!replied)
                send(fd, node->replies[i], strlen(node->replies[i]), MSG_NOSIGNAL);
            replied = true;
        }
        close(fd);
    }
    return NULL;
}

static void start_node(struct target_node *node)
{
    struct sockaddr_in address = { .sin_family = AF_INET,
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t size = sizeof(address);
    node->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    cr_assert_eq(bind(node->fd, (struct sockaddr *)&address, size), 0);
    cr_assert_eq(listen(node->fd, 8), 0);
    getsockname(node->fd, (struct sockaddr *)&address, &size);
    node->port = ntohs(address.sin_port);
    pthread_create(&node->thread, NULL, serve_connections, node);
    pthread_detach(node->thread); /* it ends with the test */
}

/* One request with two keys to the node. */
struct request {
    struct migrate_target target;
    struct migrate_item items[2];
    char port[16], failure[MIGRATE_FAILURE_MAX];
};

static void request_init(struct request *request, int port)
{
    snprintf(request->port, sizeof(request->port), "%d", port);
    *request =
        (struct request){ .target = { .host = "127.0.0.1", .timeout_ms = 5000, .asking = true } };
    snprintf(request->port, sizeof(request->port), "%d", port);
    request->target.port = request->port;
    request->items[0].entry = entry_create_string(BYTES("a"), BYTES("1"), ENTRY_NO_EXPIRY);
    request->items[1].entry = entry_create_string(BYTES("b"), BYTES("two"), ENTRY_NO_EXPIRY);
}

static enum migrate_result send_request(struct request *request)
{
    return migrate_send(&request->target, request->items, 2, request->failure);
}

static void request_free(struct request *request)
{
    entry_free(request->items[0].entry);
    entry_free(request->items[1].entry);
}

static bool received(const struct target_node *node, int i, const char *text)
{
    return memmem(node->received[i].data, node->received[i].len, text, strlen(text)) != NULL;
}

Test(migrate_send, sends_all_keys_and_reads_all_replies, .timeout = 20)
{
    static struct target_node node = { .replies = { "+OK\r\n+OK\r\n+OK\r\n+OK\r\n" } };
    struct request request;
    start_node(&node);
    request_init(&request, node.port);
    request.target.user = BYTES("me");
    request.target.password = BYTES("secret");
    request.target.replace = true;
    cr_assert_eq(send_request(&request), MIGRATE_SENT, "%s", request.failure);
    cr_assert(request.items[0].accepted && request.items[1].accepted);
    cr_assert(
        received(&node, 0, "*3\r\n$4\r\nAUTH\r\n$2\r\nme\r\n$6\r\nsecret\r\n*2\r\n$6\r\nSELECT"));
    cr_assert(received(&node, 0, "*5\r\n$14\r\nRESTORE-ASKING\r\n$1\r\na\r\n$1\r\n0\r\n"));
    cr_assert(received(&node, 0, "$7\r\nREPLACE\r\n"));
    request_free(&request);
}

Test(migrate_send, reports_the_first_error_and_which_keys_were_accepted, .timeout = 20)
{
    static struct target_node node = { .replies = { "+OK\r\n-BUSYKEY taken\r\n+OK\r\n" } };
    struct request request;
    start_node(&node);
    request_init(&request, node.port);
    cr_assert_eq(send_request(&request), MIGRATE_REFUSED);
    cr_assert_str_eq(request.failure, "Target instance replied with error: BUSYKEY taken");
    cr_assert(!request.items[0].accepted && request.items[1].accepted);
    request_free(&request);
}

Test(migrate_send, a_wrong_password_means_that_no_key_was_accepted, .timeout = 20)
{
    static struct target_node node = { .replies = { "-ERR no\r\n+OK\r\n+OK\r\n+OK\r\n" } };
    struct request request;
    start_node(&node);
    request_init(&request, node.port);
    request.target.password = BYTES("secret");
    cr_assert_eq(send_request(&request), MIGRATE_BROKEN);
    cr_assert_str_eq(request.failure, "Target instance replied with error: ERR no");
    cr_assert(!request.items[0].accepted && !request.items[1].accepted);
    request_free(&request);
}

Test(migrate_send, tries_again_if_the_connection_closes_without_a_reply, .timeout = 20)
{
    static struct target_node node = { .replies = { "!", "+OK\r\n+OK\r\n+OK\r\n" } };
    struct request request;
    start_node(&node);
    request_init(&request, node.port);
    cr_assert_eq(send_request(&request), MIGRATE_SENT, "%s", request.failure);
    cr_assert(request.items[0].accepted && request.items[1].accepted);
    request_free(&request);
}

Test(migrate_send, tries_only_twice, .timeout = 20)
{
    static struct target_node node = { .replies = { "!", "!" } };
    struct request request;
    start_node(&node);
    request_init(&request, node.port);
    cr_assert_eq(send_request(&request), MIGRATE_BROKEN);
    cr_assert_str_eq(request.failure, "IOERR error or timeout reading to target instance");
    request_free(&request);
}

Test(migrate_send, after_a_timeout_keys_with_a_reply_count_as_accepted, .timeout = 60)
{
    static const char two[] = "+OK\r\n+OK\r\n";
    static struct target_node node = { .replies = { two, two, two, two } };
    struct request request;
    start_node(&node);
    request_init(&request, node.port);
    /* On a busy machine, a short timeout may also miss the replies that do come. */
    for (int ms = 200; ms <= 25000 && !request.items[0].accepted; ms *= 5) {
        request.target.timeout_ms = ms;
        cr_assert_eq(send_request(&request), MIGRATE_BROKEN);
    }
    cr_assert_str_eq(request.failure, "IOERR error or timeout reading to target instance");
    cr_assert(request.items[0].accepted && !request.items[1].accepted);
    request_free(&request);
}

Test(migrate_send, leaves_out_expired_keys, .timeout = 20)
{
    static struct target_node node = { .replies = { "+OK\r\n+OK\r\n" } };
    struct request request;
    start_node(&node);
    request_init(&request, node.port);
    entry_free(request.items[0].entry);
    request.items[0].entry = entry_create_string(BYTES("a"), BYTES("1"), clock_unix_ms() - 1000);
    cr_assert_eq(send_request(&request), MIGRATE_SENT, "%s", request.failure);
    cr_assert(!request.items[0].asked && !request.items[0].accepted && request.items[1].accepted);
    request_free(&request);
}

Test(migrate_send, keeps_the_connection_for_the_next_request, .timeout = 20)
{
    /* The replies to SELECT and to both keys. */
    static struct target_node node = { .replies = { "+OK\r\n+OK\r\n+OK\r\n" } };
    struct request request;
    start_node(&node);
    request_init(&request, node.port);
    cr_assert_eq(send_request(&request), MIGRATE_SENT, "%s", request.failure);
    enum migrate_connection_status status;
    struct migrate_connection *link =
        migrate_connection_open("127.0.0.1", request.port, 300, &status);
    cr_assert_not_null(link);
    cr_assert_eq(link->database, 0);
    migrate_connection_close(link);
    request_free(&request);
}

Test(migrate_send, reports_why_it_cannot_connect, .timeout = 20)
{
    struct request request;
    request_init(&request, 1);
    cr_assert_eq(send_request(&request), MIGRATE_BROKEN);
    cr_assert_str_eq(request.failure, "IOERR error or timeout writing to target instance");
    request.target.port = "x";
    cr_assert_eq(send_request(&request), MIGRATE_BROKEN);
    cr_assert_str_eq(request.failure, "IOERR error or timeout writing to target instance");
    request.target.host = "no such host";
    cr_assert_eq(send_request(&request), MIGRATE_BROKEN);
    cr_assert_str_eq(request.failure, "IOERR error or timeout connecting to the client");
    request_free(&request);
}

Test(migrate_send, malformed_replies_accept_no_key, .timeout = 20)
{
    static char malformed[5000];
    memset(malformed, 'x', sizeof(malformed) - 1);
    static struct target_node node = { .replies = { malformed, malformed } };
    struct request request;
    start_node(&node);
    request_init(&request, node.port);
    cr_assert_eq(send_request(&request), MIGRATE_BROKEN);
    cr_assert(!request.items[0].accepted && !request.items[1].accepted);
    request_free(&request);
}
