/* Several clients send requests at once that need each other's slots: scripts of different length,
 * transactions, commands for all keys, and snapshots, which need a moment without any command. All
 * must be answered, also by a replica, where the writes of the primary come in between. Two threads
 * that wait for each other would wait forever. The test prints its seed: RANDOM_SEED=N sends the
 * same requests again. */
#include "common/slot.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

TestSuite(contention, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum { CLIENTS = 10, OF_REPLICA = 3, LIMIT_MS = 30000 };

/* A script counts as long after 10 ms. The first function only computes, the second one asks for
 * the time again and again. */
#define WAIT                                                                                       \
    "local function count(n) for i = 1, n do local x = i * i end end "                             \
    "local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end "      \
    "local function wait(ms) local e = now() + ms repeat count(1000) until now() > e end "

/* $1 and $2 are keys. Words are separated by |, requests of one client by a newline. */
static const char *const requests[] = {
    "EVAL|" WAIT "wait(12) return redis.call('get', KEYS[1])|1|$1",
    "EVAL|" WAIT "count(1500000) return redis.call('get', KEYS[1])|1|$1",
    "EVAL|" WAIT "redis.call('set', KEYS[1], 1) wait(12) return redis.call('incr', '$2')|1|$1",
    "EVAL|" WAIT "wait(12) return #redis.call('keys', '*')|0",
    "EVAL|return #redis.call('keys', '*')|0",
    "EVAL|return redis.call('set', '$2', 1)|0",
    "MULTI\nEVAL|" WAIT "wait(12) return redis.call('dbsize')|0\nINCR|$1\nEXEC",
    "WATCH|$1\nMULTI\nGET|$2\nEXEC",
    "WATCH|$1\nUNWATCH",
    "SET|$1|1",
    "GET|$1",
    "DEL|$1",
    "COPY|$1|$2|REPLACE",
    "MOVE|$1|1",
    "SWAPDB|0|1",
    "RPUSH|list|$1|$2",
    "BLPOP|list|0.005",
    "SORT|list|BY|*|STORE|$1",
    "KEYS|*",
    "SCAN|0",
    "MEMORY|STATS",
    "FLUSHALL",
    "BGSAVE",
    "SAVE",
    "CLIENT|PAUSE|5|ALL",
    "SCRIPT|KILL",
};

static const char *draw_key(void)
{
    static const char *const keys[] = { "{a}1", "{a}2", "b", "c", "list" };
    return keys[random() % (long)(sizeof(keys) / sizeof(*keys))];
}

/* The request with $1 and $2 replaced. */
static char *fill_in(const char *request)
{
    const char *keys[] = { draw_key(), draw_key() };
    char *text = scratch_printf("%s", request), *mark;
    while ((mark = strchr(text, '$')))
        text = scratch_printf("%.*s%s%s", (int)(mark - text), text, keys[mark[1] - '1'], mark + 2);
    return text;
}

/* Sends one request; its words are separated by |. */
static void queue_words(struct client *client, char *line)
{
    enum { WORDS = 6 };
    static const char format[] = "%s %s %s %s %s %s";
    const char *words[WORDS] = { NULL };
    char *rest = NULL;
    int count = 0;
    for (char *word = strtok_r(line, "|", &rest); word; word = strtok_r(NULL, "|", &rest))
        words[count++] = word;
    cr_assert(client_queue(client, format + strlen("%s ") * (size_t)(WORDS - count), words[0],
        words[1], words[2], words[3], words[4], words[5]));
}

/* Returns how many replies will come. */
static int queue(struct client *client, char *text)
{
    int count = 0;
    char *rest = NULL;
    for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        queue_words(client, line);
        count++;
    }
    return count;
}

static void check_all_are_answered(const char *config)
{
    /* Some commands lock every slot of each database. */
    static const char common[] = "busy-reply-threshold 200\ndatabases 2\n";
    const char *seed = getenv("RANDOM_SEED"), *sent[CLIENTS];
    struct client *clients[CLIENTS];
    int awaited[CLIENTS];
    unsigned number = seed ? (unsigned)strtoul(seed, NULL, 10) : (unsigned)now_ms();
    fprintf(stderr, "RANDOM_SEED=%u\n", number);
    srandom(number);
    struct node *node = node_start("%s%s", common, config),
                *replica = node_start_replica(node, "%s%s", common, config);
    wait_until(20000, node_in_sync(replica, node));
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = client_open(node_port(i < OF_REPLICA ? replica : node));
        client_set_timeout(clients[i], LIMIT_MS);
    }
    const int rounds = test_amount(80, 20);
    for (int round = 0; round < rounds; round++) {
        for (int i = 0; i < CLIENTS; i++) {
            sent[i] = requests[random() % (long)(sizeof(requests) / sizeof(*requests))];
            awaited[i] = queue(clients[i], fill_in(sent[i]));
            cr_assert(client_flush(clients[i]));
        }
        for (int i = 0; i < CLIENTS; i++) {
            for (; awaited[i] > 0; awaited[i]--) {
                redisReply *reply = client_next_reply(clients[i]);
                cr_assert_not_null(reply, "round %d: no reply to %s", round, sent[i]);
                freeReplyObject(reply);
            }
        }
    }
    for (int i = 0; i < CLIENTS; i++)
        client_close(clients[i]);
    wait_until(20000, node_in_sync(replica, node));
    cr_expect(node_same_data(replica, node));
}

Test(contention, all_are_answered_by_one_worker, SHORTENED_TEST)
{
    check_all_are_answered("io-threads 1\n");
}

Test(contention, all_are_answered_by_three_workers, SHORTENED_TEST)
{
    check_all_are_answered("io-threads 3\n");
}

/* The other client's request is in its socket before the first reply is made. */
Test(contention, many_large_replies_leave_time_for_others)
{
    enum { REQUESTS = 500 };
    struct node *node = node_start("io-threads 1\n");
    struct client *greedy = client_open(node_port(node)), *other = client_open(node_port(node));
    node_text(node, "EVAL %s 1 k", "for i = 1, 10000 do redis.call('rpush', KEYS[1], i) end");
    node_expect(node, "10000", "LLEN k");
    client_queue(other, "BLPOP begun 0");
    client_queue(other, "INFO commandstats");
    cr_assert(client_flush(other));
    node_wait_blocked(node, 1);
    client_queue(greedy, "RPUSH begun yes");
    for (int i = 0; i < REQUESTS; i++)
        client_queue(greedy, "LRANGE k 0 -1");
    cr_assert(client_flush(greedy));
    client_expect_next(other, "[begun, yes]");
    redisReply *stats = client_next_reply(other);
    cr_assert_not_null(stats);
    const char *calls = strstr(stats->str, "cmdstat_lrange:calls=");
    cr_expect_lt(calls ? atoi(strchr(calls, '=') + 1) : 0, REQUESTS / 2);
    freeReplyObject(stats);
    client_close(other);
    client_close(greedy);
}

/* Commands of a few ms, one after the other, until the node ends. */
static void *intersect_sets(void *node)
{
    struct client *client = client_open(node_port(node));
    redisReply *reply;
    client_set_timeout(client, LIMIT_MS);
    while ((reply = client_command(client, "SINTERCARD 2 set set")))
        freeReplyObject(reply);
    client_close(client);
    return NULL;
}

/* Each needs a moment without any command, although no worker is ever idle. */
Test(contention, busy_workers_can_be_stopped)
{
    enum { THREADS = 16 };
    pthread_t threads[THREADS];
    struct node *node = node_start("io-threads 8\n");
    node_text(node, "EVAL %s 1 set %d", "for i = 1, ARGV[1] do redis.call('sadd', KEYS[1], i) end",
        test_amount(50000, 10000));
    for (int i = 0; i < THREADS; i++)
        cr_assert_eq(pthread_create(&threads[i], NULL, intersect_sets, node), 0);
    wait_until(LIMIT_MS, node_info_number(node, "connected_clients") > THREADS);
    node_expect(node, "OK", "CLIENT PAUSE 1 WRITE");
    node_expect(node, "Background saving started", "BGSAVE");
    wait_until(LIMIT_MS, node_info_number(node, "rdb_bgsave_in_progress") == 0);
    node_expect(node, "OK", "REPLICAOF 127.0.0.1 1");
    wait_until(LIMIT_MS, node_has_role(node, "slave"));
    cr_expect_eq(node_stop(node), 0);
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
}

/* Scripts that take long, some before and some after their write, while their slots move to and
 * fro and the roles change. */
Test(contention, no_write_of_a_long_script_is_lost_in_a_cluster, SHORTENED_TEST)
{
    enum { LAST_SLOT = 29, THREADS = 4, KEYS_OF_THREAD = 13 };
    const char *script = WAIT "wait(ARGV[1] % 3 * 12) redis.call('set', KEYS[1], ARGV[1]) "
                              "wait(ARGV[1] % 5 * 6) return redis.call('get', KEYS[1])";
    struct cluster *cluster = cluster_start(2, 1, "io-threads 2\ncluster-node-timeout 15000\n");
    struct writer *writer = writer_start(cluster, &(struct writer_options){ .threads = THREADS,
                                                      .keys = KEYS_OF_THREAD,
                                                      .slot_max = LAST_SLOT,
                                                      .script = script,
                                                      .reply_ms = (int)wait_limit(LIMIT_MS) });
    for (int turn = 0; turn < test_amount(4, 2); turn++) {
        /* The moving slots are the first ones. */
        unsigned other = turn % 2 == 0 ? SLOT_COUNT - 1 : LAST_SLOT + 1;
        struct node *owner = cluster_owner_of_slot(cluster, 0),
                    *to = cluster_owner_of_slot(cluster, other),
                    *replica = cluster_replica_of(cluster, owner);
        node_expect(replica, "OK", "CLUSTER FAILOVER");
        wait_until(LIMIT_MS, node_has_role(replica, "master") && node_has_role(owner, "slave"));
        const char *output;
        int status = shell_run(LIMIT_MS, &output, "'%s' -p %d reshard --range 0-%d --to %d --yes",
            console_path(), node_port(replica), LAST_SLOT, node_port(to));
        cr_expect_eq(status, 0, "%s", output);
        writer_wait_round(writer, LIMIT_MS);
        cluster_wait_ok(cluster, LIMIT_MS);
    }
    writer_stop(writer);
    struct writer_report report = writer_report(writer);
    cr_expect_eq(report.errors, 0, "%s", report.first_error);
    /* A worker that gets no CPU during a whole failover can't acknowledge its last writes. */
    bool starved = false;
    for (int i = 0; i < cluster->count; i++)
        starved |= node_log_has(cluster->nodes[i], "without a reply");
    cr_expect_leq(report.broken, starved ? THREADS : 0, "%ld broken connections", report.broken);
    cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0);
    writer_free(writer);
}
