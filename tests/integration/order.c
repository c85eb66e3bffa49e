/* With several workers, the connections of one program may have different threads. Whatever it has
 * been told on one of them must hold on all: a message that was published before a reply comes
 * before the replies to later requests, and a killed client receives nothing more. Other clients
 * keep the workers busy meanwhile. */
#include "tests/support/choice.h"
#include "tests/support/node.h"
#include "tests/support/random_commands.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

TestSuite(order, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum { WORKERS = 4, BUSY = 3, PIPELINE = 2000, LIMIT_MS = 10000 };

static struct node *node;
static atomic_bool stop;
static pthread_t busy[BUSY];

static void *keep_busy(void *arg)
{
    struct client *client = client_open(node_port(node));
    while (!atomic_load(&stop)) {
        for (int i = 0; i < PIPELINE; i++)
            client_queue(client, "INCR busy:%d", i % 100);
        client_expect_success(client, PIPELINE);
    }
    client_close(client);
    return NULL;
}

static void begin(void)
{
    node = node_start("io-threads %d\nnotify-keyspace-events KEA\n", WORKERS);
    for (int i = 0; i < BUSY; i++)
        cr_assert_eq(pthread_create(&busy[i], NULL, keep_busy, NULL), 0);
}

static void end(void)
{
    atomic_store(&stop, true);
    for (int i = 0; i < BUSY; i++)
        pthread_join(busy[i], NULL);
}

static struct raw *open_resp3(void)
{
    struct raw *raw = raw_open(node_port(node));
    cr_assert(raw && raw_send_text(raw, "HELLO 3\r\n") && raw_read_reply(raw, LIMIT_MS).len > 0);
    return raw;
}

/* The next things that the client reads are one push, which ends with `text`, and the reply to
 * PING. */
static void expect_push_first(struct raw *raw, const char *text)
{
    raw_send_text(raw, "PING\r\n");
    struct bytes push = raw_read_reply(raw, LIMIT_MS);
    size_t len = strlen(text);
    cr_assert(
        push.len > len && push.data[0] == '>' && memcmp(push.data + push.len - len, text, len) == 0,
        "%s instead of %s", raw_escape(push), text);
    raw_expect_next(raw, "+PONG\r\n");
}

Test(order, messages_come_before_the_replies_to_later_requests)
{
    const int rounds = test_amount(20, 5);
    begin();
    struct client *writers[] = { client_open(node_port(node)), client_open(node_port(node)) };
    for (int i = 0; i < rounds; i++) {
        struct raw *reader = open_resp3();
        struct client *writer = writers[i % 2], *other = writers[(i + 1) % 2];
        raw_expect(reader, ">3\r\n$9\r\nsubscribe\r\n$2\r\nch\r\n:1\r\n", "SUBSCRIBE ch");
        client_expect(writer, "1", "PUBLISH ch text");
        expect_push_first(reader, "text\r\n");
        client_expect(writer, "1", "PUBLISH ch first");
        client_expect(other, "1", "PUBLISH ch second");
        raw_expect_next(reader, ">3\r\n$7\r\nmessage\r\n$2\r\nch\r\n$5\r\nfirst\r\n");
        expect_push_first(reader, "second\r\n");
        raw_expect(reader, ">3\r\n$11\r\nunsubscribe\r\n$2\r\nch\r\n:0\r\n", "UNSUBSCRIBE ch");
        client_expect(other, "0", "PUBLISH ch nobody");
        raw_expect(reader, "+OK\r\n", "CLIENT TRACKING ON");
        client_expect(writer, "OK", "SET cached 1");
        raw_expect(reader, "$1\r\n1\r\n", "GET cached");
        client_expect(other, "OK", "SET cached 2");
        expect_push_first(reader, "cached\r\n");
        raw_expect(reader, ">3\r\n$9\r\nsubscribe\r\n$19\r\n__keyevent@0__:hset\r\n:1\r\n",
            "SUBSCRIBE __keyevent@0__:hset");
        client_expect(writer, "1", "HSET hash:%d field value", i);
        expect_push_first(reader, scratch_printf("hash:%d\r\n", i));
        raw_close(reader);
    }
    end();
    client_close(writers[0]);
    client_close(writers[1]);
}

/* Starts BLPOP, and returns the client's ID when it waits. */
static int64_t begin_to_wait(struct client *blocked, struct client *other)
{
    int64_t id = client_integer(blocked, "CLIENT ID");
    client_queue(blocked, "BLPOP list 0");
    client_flush(blocked);
    wait_until(LIMIT_MS,
        strstr(client_text(other, "CLIENT LIST ID %lld", (long long)id), " flags=b ") != NULL);
    return id;
}

Test(order, who_was_killed_or_unblocked_takes_no_element)
{
    const int rounds = test_amount(40, 5);
    begin();
    struct client *writer = client_open(node_port(node)), *other = client_open(node_port(node));
    for (int i = 0; i < rounds; i++) {
        struct client *blocked = client_open(node_port(node));
        long long id = begin_to_wait(blocked, other);
        if (i % 4 == 0)
            client_expect(writer, "1", "CLIENT UNBLOCK %lld", id);
        else
            client_expect(writer, "1", "CLIENT KILL ID %lld", id);
        client_expect(other, "1", "RPUSH list element");
        client_expect(writer, "1", "LLEN list");
        client_expect(writer, "element", "LPOP list");
        client_close(blocked);
    }
    end();
    client_close(writer);
    client_close(other);
}

/* ---- Replies and pushes of clients that run all kinds of commands ---- */

enum { CLIENTS = 8, BATCH = 40 };

static int batches(void)
{
    return test_amount(60, 5);
}

struct mixer {
    uint64_t seed;
    int replies, broken; /* broken: a push is among the elements of the reply */
};

/* Skips past the value at *at, which is complete. Returns whether a push is within it. */
static bool has_push_inside(const char **at)
{
    char kind = **at;
    long count = strtol(*at + 1, NULL, 10);
    *at = strchr(*at, '\n') + 1;
    if (strchr("$=!", kind) != NULL) {
        *at += count < 0 ? 0 : count + 2;
        return false;
    }
    bool found = false;
    for (long i = strchr("*~%>", kind) ? count * (kind == '%' ? 2 : 1) : 0; i > 0; i--)
        found |= **at == '>' || has_push_inside(at);
    return found;
}

/* The scripts run for long enough that their worker serves others in between. */
static void append_noise(struct buffer *out, int i)
{
    static const char *const lines[] = { "PUBLISH ch text\r\n", "KEYS *\r\n",
        "EVAL \"local n = 0 for i = 1, 400000 do n = n + i end "
        "return {redis.call('publish', 'ch', 'script'), #redis.call('keys', '*')}\" 1 k\r\n",
        "CLIENT TRACKING on\r\n" };
    buffer_append_text(out, lines[i % 4]);
}

static void *mix(void *context)
{
    struct mixer *mixer = context;
    struct random_commands commands = { .state = mixer->seed, .with_unpredictable = true };
    struct raw *raw = raw_open(node_port(node));
    raw_send_text(raw, "HELLO 3\r\nSUBSCRIBE ch\r\n");
    raw_read_reply(raw, LIMIT_MS);
    raw_read_reply(raw, LIMIT_MS);
    for (int batch = 0; batch < batches(); batch++) {
        struct buffer out = {};
        for (int i = 0; i < BATCH - 1; i++)
            random_commands_append(&commands, &out);
        append_noise(&out, batch + (int)mixer->seed);
        raw_send(raw, out.data, out.len);
        buffer_free(&out);
        for (int i = 0; i < BATCH;) {
            struct bytes reply = raw_read_reply(raw, LIMIT_MS);
            if (reply.len == 0)
                return NULL;
            const char *text = scratch_copy(reply.data, reply.len);
            mixer->broken += has_push_inside(&text);
            mixer->replies += reply.data[0] != '>';
            i += reply.data[0] != '>';
        }
    }
    raw_close(raw);
    return NULL;
}

Test(order, pushes_never_get_into_a_reply, SHORTENED_TEST)
{
    struct mixer mixers[CLIENTS];
    pthread_t threads[CLIENTS];
    node = node_start("io-threads 3\nnotify-keyspace-events KEA\n");
    for (int i = 0; i < CLIENTS; i++) {
        mixers[i] = (struct mixer){ .seed = (uint64_t)i + 1 };
        cr_assert_eq(pthread_create(&threads[i], NULL, mix, &mixers[i]), 0);
    }
    for (int i = 0; i < CLIENTS; i++) {
        pthread_join(threads[i], NULL);
        cr_expect_eq(mixers[i].replies, batches() * BATCH, "%d: %d replies", i, mixers[i].replies);
        cr_expect_eq(mixers[i].broken, 0, "%d: %d replies are broken", i, mixers[i].broken);
    }
}
