/* Messages that clients get without a request: pub/sub, also in a cluster and with replicas,
 * MONITOR, and invalidations for client-side caching. Also maxmemory-clients, which closes the
 * clients with the most memory. */
#include "common/slot.h"
#include "tests/support/cluster.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

TestSuite(pubsub, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

enum { PUBLISHERS = 4, SUBSCRIBERS = 12, MESSAGES = 1000, BATCH = 50, LIMIT_MS = 20000 };

struct publisher {
    int port, number;
    long wrong; /* how many replies were not the number of subscribers */
};

static void *publish(void *context)
{
    struct publisher *publisher = context;
    struct client *client = client_open(publisher->port);
    for (int first = 0; first < MESSAGES; first += BATCH) {
        for (int i = first; i < first + BATCH; i++)
            client_queue(client, "PUBLISH news.%d %d:%d", publisher->number, publisher->number, i);
        for (int i = 0; i < BATCH; i++) {
            redisReply *reply = client_next_reply(client);
            if (reply == NULL || reply->type != REDIS_REPLY_INTEGER ||
                reply->integer != SUBSCRIBERS)
                publisher->wrong++;
            if (reply != NULL)
                freeReplyObject(reply);
        }
    }
    client_close(client);
    return NULL;
}

struct subscriber {
    struct raw *raw;
    bool by_pattern;
    long got, wrong;
    uint64_t order; /* a hash of the messages in their order */
};

/* Reads the text of a message, "PUBLISHER:NUMBER". */
static bool read_message(struct bytes reply, int *publisher, int *number)
{
    const char *at = reply.data + reply.len - 2;
    while (at > reply.data && at[-1] != '\n')
        at--;
    return reply.len > 0 && sscanf(at, "%d:%d", publisher, number) == 2;
}

static void *receive_messages(void *context)
{
    struct subscriber *subscriber = context;
    int next[PUBLISHERS] = {}, publisher, number;
    for (long i = 0; i < (long)PUBLISHERS * MESSAGES; i++) {
        struct bytes reply = raw_read_reply(subscriber->raw, LIMIT_MS);
        if (!read_message(reply, &publisher, &number) || publisher < 0 || publisher >= PUBLISHERS ||
            number != next[publisher]++) {
            subscriber->wrong++;
            break;
        }
        subscriber->got++;
        subscriber->order = subscriber->order * 31 + (uint64_t)publisher;
    }
    return NULL;
}

static void subscribe_all(struct subscriber *subscriber, int port, int i)
{
    subscriber->raw = raw_open(port);
    subscriber->by_pattern = i % 3 == 0;
    if (i % 2 == 1) {
        raw_send_text(subscriber->raw, "HELLO 3\r\n");
        raw_read_reply(subscriber->raw, LIMIT_MS);
    }
    raw_send_text(subscriber->raw, subscriber->by_pattern
                                       ? "PSUBSCRIBE news.*\r\n"
                                       : "SUBSCRIBE news.0 news.1 news.2 news.3\r\n");
    for (int k = 0; k < (subscriber->by_pattern ? 1 : PUBLISHERS); k++)
        cr_assert(raw_read_reply(subscriber->raw, LIMIT_MS).len > 0);
}

/* Connects, subscribes, and disconnects again and again, while the messages are sent. */
static void *visit(void *context)
{
    struct publisher *visitor = context;
    atomic_bool *stop = (atomic_bool *)(visitor + 1);
    for (int round = 0; !atomic_load(stop); round++) {
        struct raw *raw = raw_open(visitor->port);
        raw_send_text(raw, "HELLO 3\r\n");
        raw_send_text(raw, "SUBSCRIBE other\r\nPSUBSCRIBE oth*\r\nPUBLISH other x\r\n"
                           "CLIENT TRACKING on BCAST\r\nSET visit 1\r\nUNSUBSCRIBE\r\n"
                           "PUBSUB CHANNELS\r\nMONITOR\r\nPUBSUB NUMPAT\r\n");
        if (round % 2 == 0)
            raw_read_reply(raw, 100);
        raw_close(raw);
    }
    return NULL;
}

Test(pubsub, subscribers_get_each_message_once_and_in_order)
{
    struct node *node = node_start_owner("io-threads 4\n");
    struct subscriber subscribers[SUBSCRIBERS] = {};
    struct publisher publishers[PUBLISHERS];
    struct {
        struct publisher who;
        atomic_bool stop;
    } visitor = { .who = { node_port(node), 0, 0 } };
    pthread_t listening[SUBSCRIBERS], publishing[PUBLISHERS], visiting;
    for (int i = 0; i < SUBSCRIBERS; i++)
        subscribe_all(&subscribers[i], node_port(node), i);
    cr_assert_eq(pthread_create(&visiting, NULL, visit, &visitor), 0);
    for (int i = 0; i < SUBSCRIBERS; i++)
        cr_assert_eq(pthread_create(&listening[i], NULL, receive_messages, &subscribers[i]), 0);
    for (int i = 0; i < PUBLISHERS; i++) {
        publishers[i] = (struct publisher){ node_port(node), i, 0 };
        cr_assert_eq(pthread_create(&publishing[i], NULL, publish, &publishers[i]), 0);
    }
    for (int i = 0; i < PUBLISHERS; i++) {
        pthread_join(publishing[i], NULL);
        cr_expect_eq(publishers[i].wrong, 0, "%ld wrong counts", publishers[i].wrong);
    }
    for (int i = 0; i < SUBSCRIBERS; i++) {
        pthread_join(listening[i], NULL);
        cr_expect_eq(subscribers[i].got, (long)PUBLISHERS * MESSAGES, "subscriber %d got %ld", i,
            subscribers[i].got);
        cr_expect_eq(subscribers[i].wrong, 0);
        cr_expect_eq(subscribers[i].order, subscribers[0].order, "order differs for %d", i);
        raw_close(subscribers[i].raw);
    }
    atomic_store(&visitor.stop, true);
    pthread_join(visiting, NULL);
    wait_until(10000, node_info_number(node, "pubsub_channels") == 0 &&
                          node_info_number(node, "pubsub_patterns") == 0 &&
                          node_info_number(node, "tracking_clients") == 0);
}

struct writer {
    int port;
    const char *command;
};

static void *write_and_publish(void *context)
{
    const struct writer *writer = context;
    struct client *client = client_open(writer->port);
    for (int first = 0; first < MESSAGES; first += BATCH) {
        for (int i = 0; i < BATCH; i++)
            client_queue(client, writer->command);
        client_expect_success(client, BATCH);
    }
    client_close(client);
    return NULL;
}

/* Starts a writer for each command; they go to all workers. */
static void start_writers(struct node *node, const char *const commands[PUBLISHERS],
    struct writer writers[PUBLISHERS], pthread_t threads[PUBLISHERS])
{
    for (int i = 0; i < PUBLISHERS; i++) {
        writers[i] = (struct writer){ node_port(node), commands[i] };
        cr_assert_eq(pthread_create(&threads[i], NULL, write_and_publish, &writers[i]), 0);
    }
}

static void wait_for_writers(pthread_t threads[PUBLISHERS])
{
    for (int i = 0; i < PUBLISHERS; i++)
        pthread_join(threads[i], NULL);
}

/* The last element of the next message. */
static const char *next_payload(struct raw *raw)
{
    struct bytes reply = raw_read_reply(raw, LIMIT_MS);
    cr_assert_gt(reply.len, 2, "no message");
    const char *end = reply.data + reply.len - 2, *at = end;
    while (at[-1] != '\n')
        at--;
    return scratch_printf("%.*s", (int)(end - at), at);
}

Test(pubsub, messages_of_scripts_keep_the_order_of_their_writes)
{
    struct node *node = node_start("io-threads 4\n");
    const char *count = "EVAL redis.call('publish','count',redis.call('incr',KEYS[1])) 1 n";
    struct writer writers[PUBLISHERS];
    pthread_t threads[PUBLISHERS];
    struct raw *raw = raw_open_subscriber(node_port(node), "SUBSCRIBE count");
    start_writers(node, (const char *[]){ count, count, count, count }, writers, threads);
    int wrong = 0;
    for (int i = 1; i <= PUBLISHERS * MESSAGES; i++)
        wrong += atoi(next_payload(raw)) != i;
    wait_for_writers(threads);
    cr_expect_eq(wrong, 0, "%d messages are at the wrong place", wrong);
    raw_close(raw);
}

/* A key is set only while it isn't there, and deleted only while it is. */
Test(pubsub, events_of_a_key_keep_their_order)
{
    struct node *node = node_start("io-threads 4\nnotify-keyspace-events KA\n");
    struct writer writers[PUBLISHERS];
    pthread_t threads[PUBLISHERS];
    struct raw *raw = raw_open_subscriber(node_port(node), "SUBSCRIBE __keyspace@0__:k");
    start_writers(
        node, (const char *[]){ "SETNX k v", "DEL k", "SETNX k v", "DEL k" }, writers, threads);
    wait_for_writers(threads);
    node_text(node, "DEL k");
    node_expect(node, "1", "SETNX k v");
    node_expect(node, "OK", "RENAME k other");
    const char *event, *before = "del";
    for (; strcmp(event = next_payload(raw), "rename_from") != 0; before = event)
        cr_assert_str_eq(event, strcmp(before, "del") == 0 ? "set" : "del");
    raw_close(raw);
}

/* Long messages are not copied for each subscriber. */
Test(pubsub, long_messages_reach_all_subscribers)
{
    enum { LONG = 300000, MANY = 5 };
    struct node *node = node_start_owner("io-threads 2\n");
    struct raw *subscribers[MANY];
    char *text = malloc(LONG + 1);
    memset(text, 'x', LONG);
    text[LONG] = 0;
    for (int i = 0; i < MANY; i++) {
        subscribers[i] = raw_open(node_port(node));
        raw_send_text(subscribers[i], "SUBSCRIBE long\r\n");
        raw_read_reply(subscribers[i], LIMIT_MS);
    }
    for (int k = 0; k < 3; k++)
        node_expect(node, "5", "PUBLISH long %b", text, (size_t)LONG - (size_t)k);
    for (int i = 0; i < MANY; i++) {
        for (int k = 0; k < 3; k++) {
            const char *expected = scratch_printf(
                "*3\r\n$7\r\nmessage\r\n$4\r\nlong\r\n$%d\r\n%s\r\n", LONG - k, text + k);
            struct bytes reply = raw_read_reply(subscribers[i], LIMIT_MS);
            cr_expect(bytes_equal(reply, bytes_of(expected)), "%zu bytes", reply.len);
        }
        raw_close(subscribers[i]);
    }
    free(text);
}

/* It reaches client-output-buffer-limit pubsub; other clients are not closed. */
Test(pubsub, subscriber_that_never_reads_is_closed)
{
    struct node *node =
        node_start_owner("io-threads 2\nclient-output-buffer-limit pubsub 1mb 0 0\n");
    struct raw *silent = raw_open_buffered(node_port(node), 4096);
    raw_send_text(silent, "SUBSCRIBE c\r\n");
    wait_until(5000, node_info_number(node, "pubsub_channels") == 1);
    char *text = calloc(1, 100000);
    memset(text, 'y', 99999);
    wait_until(20000, strcmp(node_text(node, "PUBLISH c %s", text), "0") == 0);
    cr_expect(node_log_has(node, "client-output-buffer-limit"));
    raw_close(silent);
    free(text);
}

Test(pubsub, subscribers_are_clients_of_type_pubsub)
{
    struct node *node = node_start_owner("io-threads 2\n");
    struct raw *listener = raw_open(node_port(node)), *other = raw_open(node_port(node));
    raw_expect(other, "+PONG\r\n", "PING");
    raw_send_text(listener, "PSUBSCRIBE a* b*\r\n");
    wait_until(5000, strstr(node_text(node, "CLIENT LIST TYPE pubsub"), "psub=2") != NULL);
    cr_expect_not_null(strstr(node_text(node, "CLIENT LIST TYPE pubsub"), "flags=P "));
    node_expect(node, "1", "CLIENT KILL TYPE pubsub");
    cr_expect(raw_wait_closed(listener, 5000));
    raw_expect(other, "+PONG\r\n", "PING");
    raw_close(listener);
    raw_close(other);
}

/* ---- Across the cluster ---- */

Test(pubsub, messages_reach_all_nodes_of_a_cluster)
{
    struct cluster *cluster = cluster_start(2, 1, "cluster-node-timeout 15000\nio-threads 2\n");
    struct raw *raws[4];
    for (int i = 0; i < cluster->count; i++)
        raws[i] = raw_open_subscriber(node_port(cluster->nodes[i]), "SUBSCRIBE everywhere");
    for (int from = 0; from < cluster->count; from++) {
        node_expect(cluster->nodes[from], "1", "PUBLISH everywhere %d", from);
        for (int i = 0; i < cluster->count; i++)
            raw_expect_message(raws[i], "message", "everywhere", scratch_printf("%d", from));
    }
    /* Sharded messages reach only the owner of the slot and its replica. */
    struct node *owner = cluster_owner_of_key(cluster, "shard");
    struct node *replica = cluster_replica_of(cluster, owner);
    struct raw *at_owner = raw_open_subscriber(node_port(owner), "SSUBSCRIBE shard");
    struct raw *at_replica = raw_open_subscriber(node_port(replica), "SSUBSCRIBE shard");
    node_expect(owner, "1", "SPUBLISH shard one");
    raw_expect_message(at_owner, "smessage", "shard", "one");
    raw_expect_message(at_replica, "smessage", "shard", "one");
    struct node *other = cluster->nodes[owner == cluster->nodes[0] ? 1 : 0];
    const char *moved = node_text(other, "SPUBLISH shard two");
    cr_expect(strncmp(moved, "-MOVED", 6) == 0, "%s", moved);
    /* The slot moves away: the subscriptions end. */
    unsigned slot = slot_of_key(BYTES("shard"));
    node_expect(other, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(owner));
    node_expect(owner, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(other));
    node_expect(owner, "1", "SPUBLISH shard three");
    raw_expect_message(at_owner, "smessage", "shard", "three");
    raw_expect_message(at_replica, "smessage", "shard", "three");
    node_expect(other, "OK", "CLUSTER SETSLOT %u NODE %s", slot, node_id(other));
    node_expect(owner, "OK", "CLUSTER SETSLOT %u NODE %s", slot, node_id(other));
    const char *ended = "*3\r\n$12\r\nsunsubscribe\r\n$5\r\nshard\r\n:0\r\n";
    raw_expect_next(at_owner, ended);
    raw_expect_next(at_replica, ended);
    if (server_is_slotd()) { /* redis-server answers MOVED */
        raw_send_text(at_owner, "SUNSUBSCRIBE shard\r\nPING\r\n");
        raw_expect_next(at_owner, ended);
        raw_expect_next(at_owner, "+PONG\r\n");
    }
    for (int i = 0; i < cluster->count; i++)
        raw_close(raws[i]);
    raw_close(at_owner);
    raw_close(at_replica);
}

/* The subscriptions at the old primary end, so that its clients look for the new one. */
Test(pubsub, failover_ends_sharded_subscriptions_at_the_old_primary)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 15000\n");
    struct node *owner = cluster_owner_of_key(cluster, "shard");
    struct node *replica = cluster_replica_of(cluster, owner);
    struct raw *at_owner = raw_open_subscriber(node_port(owner), "SSUBSCRIBE shard");
    struct raw *at_replica = raw_open_subscriber(node_port(replica), "SSUBSCRIBE shard");
    /* Without READONLY, a replica runs a transaction if that only publishes. */
    node_expect(replica, "OK", "MULTI");
    node_expect(replica, "QUEUED", "SPUBLISH {shard}other x");
    node_expect(replica, "[0]", "EXEC");
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    raw_expect_next(at_owner, "*3\r\n$12\r\nsunsubscribe\r\n$5\r\nshard\r\n:0\r\n");
    wait_until(LIMIT_MS, strcmp(node_text(replica, "SPUBLISH shard here"), "1") == 0);
    raw_expect_message(at_replica, "smessage", "shard", "here");
    raw_close(at_owner);
    raw_close(at_replica);
}

/* In RESP3 the client gets messages of its own transaction after EXEC's reply. redis-server 7.0
 * sends them within the array, where a client can't tell them from elements. */
Test(pubsub, own_messages_of_a_transaction_follow_its_reply)
{
    struct node *node = node_start("");
    struct raw *raw = raw_open(node_port(node));
    raw_send_text(raw, "HELLO 3\r\nSUBSCRIBE ch\r\nMULTI\r\nPUBLISH ch a\r\nUNSUBSCRIBE ch\r\n"
                       "PUBLISH ch b\r\nEXEC\r\n");
    for (int i = 0; i < 6; i++)
        raw_read_reply(raw, LIMIT_MS);
    raw_expect_next(raw, "*3\r\n:1\r\n>3\r\n$11\r\nunsubscribe\r\n$2\r\nch\r\n:0\r\n:0\r\n");
    raw_expect_next(raw, ">3\r\n$7\r\nmessage\r\n$2\r\nch\r\n$1\r\na\r\n");
    raw_close(raw);
}

/* Before a client begins to track keys, it gets the messages that other workers have for it. */
Test(pubsub, messages_of_others_follow_a_transaction)
{
    struct node *node = node_start("io-threads 2\n");
    const char *publish = "PUBLISH ch m";
    struct writer writers[PUBLISHERS];
    pthread_t threads[PUBLISHERS];
    struct raw *raw = raw_open(node_port(node));
    raw_send_text(raw, "HELLO 3\r\nSUBSCRIBE ch\r\n");
    raw_read_reply(raw, LIMIT_MS);
    start_writers(node, (const char *[]){ publish, publish, publish, publish }, writers, threads);
    int wrong = 0, messages = 0;
    while (wrong == 0 && messages < PUBLISHERS * MESSAGES) {
        static const char *const replies[] = { "+OK\r\n", "+QUEUED\r\n", "+QUEUED\r\n",
            "*2\r\n+OK\r\n+PONG\r\n" };
        raw_send_text(raw, "MULTI\r\nCLIENT TRACKING on\r\nPING\r\nEXEC\r\n");
        for (int i = 0; i < 4;) {
            struct bytes reply = raw_read_reply(raw, LIMIT_MS);
            cr_assert_gt(reply.len, 0);
            if (reply.data[0] == '>')
                messages++;
            else
                wrong += !bytes_equal(reply, bytes_of(replies[i++]));
        }
    }
    wait_for_writers(threads);
    cr_expect_eq(wrong, 0, "%d replies are wrong", wrong);
    raw_close(raw);
}

/* Without a cluster, messages are part of the replication stream. */
Test(pubsub, messages_reach_subscribers_of_replicas)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start_replica(primary, "");
    wait_until(20000, strcmp(node_info(replica, "master_link_status"), "up") == 0);
    struct raw *raw = raw_open_subscriber(node_port(replica), "SUBSCRIBE c");
    node_expect(primary, "0", "PUBLISH c hello");
    raw_expect_message(raw, "message", "c", "hello");
    node_expect(primary, "OK", "SET k v");
    wait_until(10000, strcmp(node_text(replica, "GET k"), "v") == 0);
    node_expect(replica, "1", "PUBLISH c here");
    raw_expect_message(raw, "message", "c", "here");
    raw_close(raw);
}

/* ---- MONITOR ---- */

static void expect_monitor_line(struct raw *raw, const char *after)
{
    struct bytes line = raw_read_reply(raw, LIMIT_MS);
    double time;
    int used = 0;
    const char *text = scratch_copy(line.data, line.len);
    cr_expect(sscanf(text, "+%lf %n", &time, &used) == 1 && used > 0 && time > 1e9 &&
                  strncmp(text + used, after, strlen(after)) == 0,
        "%s instead of %s", raw_escape(line), after);
    const char *bracket = strchr(text + used, ']');
    cr_expect(bracket != NULL);
}

static const char *read_monitor_line(struct raw *raw)
{
    struct bytes line = raw_read_reply(raw, LIMIT_MS);
    const char *text = scratch_copy(line.data, line.len), *end = strstr(text, "] ");
    return end != NULL ? end + 2 : text;
}

Test(pubsub, monitor_shows_all_commands)
{
    struct node *node = node_start("io-threads 2\ndatabases 4\nunixsocket s.sock\n");
    struct raw *monitor = raw_open(node_port(node)), *other = raw_open(node_port(node));
    raw_expect(monitor, "+OK\r\n", "MONITOR");
    raw_expect(other, "+OK\r\n", "SELECT 2");
    expect_monitor_line(monitor, "[2 127.0.0.1:");
    static const char *const lines[][2] = {
        { "SET a \"b \\x01\\xff\\n\\\"\\\\'\"", "\"SET\" \"a\" \"b \\x01\\xff\\n\\\"\\\\'\"\r\n" },
        { "AUTH secret", "\"AUTH\" \"(redacted)\"\r\n" },
        { "HELLO 2 AUTH default secret",
            "\"HELLO\" \"2\" \"AUTH\" \"(redacted)\" \"(redacted)\"\r\n" },
        { "CONFIG GET port", NULL },
        { "GET", NULL },
        { "nosuch", NULL },
        { "MULTI", "\"MULTI\"\r\n" },
        { "INCR n", NULL },
        { "EXEC", "\"INCR\" \"n\"\r\n" },
        { NULL, "\"EXEC\"\r\n" },
        /* KEYS needs all slots. So the script starts again, and must not show "get" twice. */
        { "EVAL \"redis.call('get', 'g') redis.call('keys', '*')\" 0",
            "\"EVAL\" \"redis.call('get', 'g') redis.call('keys', '*')\" \"0\"\r\n" },
        { NULL, "\"get\" \"g\"\r\n" },
        { NULL, "\"keys\" \"*\"\r\n" },
        { "PING", "\"PING\"\r\n" },
    };
    for (size_t i = 0; i < sizeof(lines) / sizeof(*lines); i++) {
        if (lines[i][0] != NULL) {
            raw_send_text(other, scratch_printf("%s\r\n", lines[i][0]));
            raw_read_reply(other, LIMIT_MS);
        }
        if (lines[i][1] != NULL) {
            const char *got = read_monitor_line(monitor);
            cr_expect_str_eq(got, lines[i][1]);
        }
    }
    raw_expect(monitor, "-ERR Replica can't interact with the keyspace\r\n", "GET a");
    raw_expect(monitor, "+RESET\r\n", "RESET");
    raw_expect(monitor, "$-1\r\n", "GET a");
    raw_close(monitor);
    raw_close(other);
}

/* ---- Tracking ---- */

Test(pubsub, tracking_table_is_bounded)
{
    enum { KEYS = 500, BOUND = 100 };
    struct node *node = node_start_owner("io-threads 2\ntracking-table-max-keys %d\n", BOUND);
    struct raw *reader = raw_open(node_port(node));
    raw_send_text(reader, "HELLO 3\r\n");
    raw_read_reply(reader, LIMIT_MS);
    raw_expect(reader, "+OK\r\n", "CLIENT TRACKING on");
    for (int i = 0; i < KEYS; i++)
        raw_send_text(reader, scratch_printf("GET key%d\r\n", i));
    int nulls = 0, pushes = 0;
    while (nulls < KEYS || pushes < KEYS - BOUND) {
        struct bytes reply = raw_read_reply(reader, LIMIT_MS);
        cr_assert(reply.len > 0, "%d replies, %d pushes", nulls, pushes);
        nulls += reply.data[0] == '_';
        pushes += reply.data[0] == '>';
    }
    cr_expect_eq(node_info_number(node, "tracking_total_keys"), BOUND);
    cr_expect_eq(node_info_number(node, "tracking_clients"), 1);
    raw_close(reader);
    wait_until(5000, node_info_number(node, "tracking_total_keys") == 0);
}

/* A client that caches the key "key" until it gets an invalidation. */
struct cache {
    struct raw *raw;
    int version; /* the cached value; -1: none */
};

Test(pubsub, tracking_clients_never_keep_an_old_value)
{
    enum { CACHES = 6, WRITES = 300 };
    struct node *node = node_start_owner("io-threads 3\n");
    struct cache caches[CACHES];
    for (int i = 0; i < CACHES; i++) {
        caches[i] = (struct cache){ raw_open(node_port(node)), -1 };
        raw_send_text(caches[i].raw, "HELLO 3\r\n");
        raw_read_reply(caches[i].raw, LIMIT_MS);
        raw_expect(caches[i].raw, "+OK\r\n", "CLIENT TRACKING on");
    }
    for (int write = 0; write < WRITES; write++) {
        for (int i = 0; i < CACHES; i++)
            if (caches[i].version < 0)
                raw_send_text(caches[i].raw, "GET key\r\n");
        node_expect(node, "OK", "SET key %d", write);
        for (int i = 0; i < CACHES; i++) {
            /* The reply has the old or the new value. An invalidation follows the old one. */
            while (caches[i].version < 0) {
                struct bytes reply = raw_read_reply(caches[i].raw, LIMIT_MS);
                cr_assert(reply.len > 0);
                if (reply.data[0] == '$')
                    sscanf(strchr(reply.data, '\n') + 1, "%d", &caches[i].version);
                else if (reply.data[0] == '_')
                    caches[i].version = WRITES; /* the key did not exist yet */
            }
            if (caches[i].version != write) {
                struct bytes push = raw_read_reply(caches[i].raw, LIMIT_MS);
                cr_assert(
                    push.len > 0 && push.data[0] == '>', "write %d: %s", write, raw_escape(push));
                caches[i].version = -1;
            }
        }
    }
    for (int i = 0; i < CACHES; i++)
        raw_close(caches[i].raw);
}

/* ---- maxmemory-clients ---- */

/* Queues commands in a transaction, which takes memory of the client. Returns false where the
 * server closes the connection. */
static bool queue_commands(struct raw *raw, int commands)
{
    static char text[1000];
    memset(text, 'x', sizeof(text) - 1);
    const char *argv[] = { "SET", "k", text };
    raw_send_text(raw, "MULTI\r\n");
    if (raw_read_reply(raw, LIMIT_MS).len == 0)
        return false;
    for (int i = 0; i < commands; i++)
        if (!raw_send_command(raw, 3, argv) || raw_read_reply(raw, LIMIT_MS).len == 0)
            return false;
    return true;
}

Test(pubsub, the_largest_client_is_evicted)
{
    struct node *node = node_start_owner("io-threads 2\nmaxmemory 200mb\nmaxmemory-clients 1%%\n");
    struct raw *small = raw_open(node_port(node)), *kept = raw_open(node_port(node));
    struct raw *large = raw_open(node_port(node));
    cr_assert(queue_commands(small, 100));
    raw_expect(kept, "+OK\r\n", "CLIENT NO-EVICT on");
    cr_assert(queue_commands(kept, 500));
    node_expect(node, "0", "EXISTS k");
    cr_expect_eq(node_info_number(node, "evicted_clients"), 0);
    cr_expect(
        !queue_commands(large, 5000), "a client with more memory than the limit was not closed");
    wait_until(5000, node_info_number(node, "evicted_clients") == 1);
    raw_expect(small, "+OK\r\n", "DISCARD");
    raw_expect(kept, "+OK\r\n", "DISCARD");
    cr_expect(node_log_has(node, "Evicting client"));
    raw_close(small);
    raw_close(kept);
    raw_close(large);
}

/* For the undefined-behaviour sanitizer: there is no candidate to sort. */
Test(pubsub, a_limit_for_clients_may_find_none_to_evict)
{
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "CLIENT NO-EVICT on");
    node_expect(node, "OK", "CONFIG SET maxmemory-clients 1");
    node_expect(node, "OK", "SET k v");
    node_expect(node, "v", "GET k");
    cr_expect_eq(node_info_number(node, "evicted_clients"), 0);
}

/* Idle clients count, too, when a limit is set later. */
Test(pubsub, idle_clients_are_evicted_when_the_limit_is_set)
{
    enum { CLIENTS = 6, COMMANDS = 300 };
    struct node *node = node_start("io-threads 2\n");
    struct raw *clients[CLIENTS];
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = raw_open(node_port(node));
        cr_assert(queue_commands(clients[i], COMMANDS));
    }
    node_expect(node, "OK", "CONFIG SET maxmemory-clients 1000000");
    wait_until(5000, node_info_number(node, "evicted_clients") >= CLIENTS / 2);
    cr_expect_lt(node_info_number(node, "evicted_clients"), CLIENTS, "some fit");
    for (int i = 0; i < CLIENTS; i++)
        raw_close(clients[i]);
}

/* The lines of MONITOR after the time and the address. */
static void expect_monitored(struct raw *monitor, const char *text)
{
    struct bytes line = raw_read_reply(monitor, 5000);
    const char *from = memmem(line.data, line.len, "] ", 2);
    size_t len = strlen(text);
    cr_expect(from && line.data + line.len - from == (ptrdiff_t)len + 4 &&
                  memcmp(from + 2, text, len) == 0,
        "%s instead of %s", raw_escape(line), text);
}

Test(pubsub, monitor_shows_scripts_that_do_not_start)
{
    struct node *node = node_start("");
    struct raw *monitor = raw_open(node_port(node));
    raw_expect(monitor, "+OK\r\n", "MONITOR");
    node_expect(node, "-ERR*", "EVAL (nonsense 0");
    node_expect(node, "-ERR*", "EVAL text 1");
    node_expect(node, "-ERR*", "EVAL text x");
    node_expect(node, "-NOSCRIPT*", "EVALSHA nonsense 0");
    node_expect(node, "-ERR*", "FCALL nonsense 0");
    node_expect(node, "PONG", "PING");
    expect_monitored(monitor, "\"EVAL\" \"(nonsense\" \"0\"");
    expect_monitored(monitor, "\"EVAL\" \"text\" \"1\"");
    expect_monitored(monitor, "\"EVAL\" \"text\" \"x\"");
    expect_monitored(monitor, "\"EVALSHA\" \"nonsense\" \"0\"");
    expect_monitored(monitor, "\"FCALL\" \"nonsense\" \"0\"");
    expect_monitored(monitor, "\"PING\"");
    raw_close(monitor);
}
