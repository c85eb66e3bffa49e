/* Client libraries in a cluster of slotd and redis-server nodes. Each runs rounds, of a hundred
 * INCRs, a script, a transaction, a value and a message in a sharded channel, while slots move,
 * also those of the script and the others, and replicas take over. In each round every counter must
 * be the number of rounds: nothing was lost or done twice. Messages may be lost, and come late: a
 * client that has heard of a takeover publishes the next one at another node, and with every server
 * a message needs some time from node to node. In the end, when all is quiet, pipelined replies,
 * messages and blocking pops must have the order of the requests. node-redis gives up commands that
 * it is about to send to a node whose role has changed, with any server; such a command may have
 * run or not.
 *
 * The programs for ioredis, node-redis and redis-py are in clients/. They end when the file "stop"
 * is there, and then print "NAME: N rounds". hiredis knows no clusters, so its rounds are here,
 * with tests/support/router.c. */
#include "common/slot.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/raw.h"
#include "tests/support/router.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(clients, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

/* Nodes 0 and 1 are primaries, 2 and 3 their replicas; 1 and 2 are redis-server. */
enum { REDIS = 06 };

static int64_t count_rounds(struct cluster *cluster, const char *name)
{
    const char *key = scratch_printf("%s:script", name);
    struct node *owner = cluster_owner_of_key(cluster, key);
    const char *value = owner ? node_try(owner, "GET %s", key) : NULL;
    return value ? strtoll(value, NULL, 10) : 0;
}

/* output: of the client, which says there why it has ended; NULL: it has none. */
static void wait_for_rounds(struct cluster *cluster, const char *name, FILE *output)
{
    int64_t wanted = count_rounds(cluster, name) + 3;
    if (wait_for(40000, count_rounds(cluster, name) >= wanted))
        return;
    char text[4096] = "";
    if (output != NULL)
        text[fread(text, 1, sizeof(text) - 1, output)] = '\0';
    cr_assert_fail("%s does not go on: %s", name, text);
}

static void move_slots(struct cluster *cluster, int from, int to, const char *range)
{
    const char *output;
    int status = shell_run(60000, &output, "%s -p %d reshard --from %s --to %s --range %s --yes",
        console_path(), node_port(cluster->nodes[0]), node_id(cluster->nodes[from]),
        node_id(cluster->nodes[to]), range);
    cr_expect_eq(status, 0, "%s", output);
}

static void let_take_over(struct cluster *cluster, struct node *replica)
{
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(replica, "master"));
    cluster_wait_ok(cluster, 20000); /* the next one needs the votes of both primaries */
}

/* The slot of the key goes to the other primary. */
static void move_key(struct cluster *cluster, const char *key)
{
    unsigned slot = slot_of_key(bytes_of(key));
    int from = cluster_owner_of_slot(cluster, slot) != cluster->nodes[0];
    move_slots(cluster, from, !from, scratch_printf("%u-%u", slot, slot));
}

/* How many commands the nodes have answered with this error. */
static int64_t count_errors(struct cluster *cluster, const char *code)
{
    int64_t sum = 0;
    for (int i = 0; i < 4; i++) {
        const char *count = strstr(node_text(cluster->nodes[i], "INFO errorstats"),
            scratch_printf("errorstat_%s:count=", code));
        sum += count ? strtoll(strchr(count, '=') + 1, NULL, 10) : 0;
    }
    return sum;
}

/* Moves slots between both kinds of nodes, then makes replicas of the other kind take over. */
static void disturb(struct cluster *cluster, const char *name, FILE *output)
{
    wait_for_rounds(cluster, name, output);
    move_slots(cluster, 0, 1, "0-1023");
    move_slots(cluster, 1, 0, "8192-9215");
    wait_for_rounds(cluster, name, output);
    static const char *const keys[] = { "%s:script", "{%s}:a", "%s:channel" };
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        move_key(cluster, scratch_printf(keys[i], name));
    wait_for_rounds(cluster, name, output);
    cr_expect_gt(count_errors(cluster, "MOVED"), 0, "the client was never redirected");
    let_take_over(cluster, cluster->nodes[2]);
    let_take_over(cluster, cluster->nodes[3]);
    wait_for_rounds(cluster, name, output);
}

/* Runs a program of clients/; `check` is a command that succeeds if the library is there. */
static void run_program(const char *name, const char *program, const char *check)
{
    if (system(scratch_printf("%s >/dev/null 2>&1", check)) != 0)
        cr_skip_test(
            "%s is not here: `make deps` installs it where Node.js and npm, or Python, are", name);
    struct cluster *cluster = cluster_start_mixed(REDIS, 2, 1, "cluster-node-timeout 15000\n");
    const char *stop = scratch_path("stop");
    FILE *output =
        popen(scratch_printf("timeout %d %s %s %d %d 2>&1", (int)test_time_limit(100), program,
                  stop, node_port(cluster->nodes[0]), node_port(cluster->nodes[1])),
            "r");
    cr_assert_not_null(output);
    disturb(cluster, name, output);
    file_write_text(stop, "");
    char text[4096];
    size_t len = fread(text, 1, sizeof(text) - 1, output);
    text[len] = '\0';
    int status = pclose(output);
    fprintf(stderr, "%s", text);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0 && strstr(text, " rounds"), "%s", text);
}

static const char *const node = "env NODE_PATH=build/clients/node_modules node";

Test(clients, ioredis_loses_nothing, LONG_TEST)
{
    run_program("ioredis", scratch_printf("%s tests/interop/clients/ioredis.js", node),
        scratch_printf("%s -e 'require(\"ioredis\")'", node));
}

Test(clients, node_redis_loses_nothing, LONG_TEST)
{
    run_program("node-redis", scratch_printf("%s tests/interop/clients/node_redis.js", node),
        scratch_printf("%s -e 'require(\"redis\")'", node));
}

Test(clients, redis_py_loses_nothing, LONG_TEST)
{
    run_program("redis-py", "/usr/bin/python3 tests/interop/clients/python.py",
        "/usr/bin/python3 -c 'import redis.cluster'");
}

/* ---- hiredis ---- */

struct rounds {
    struct router *router;
    atomic_bool stop;
    int count;         /* of whole rounds */
    int64_t integer;   /* the last reply; -1: it was none */
    const char *error; /* NULL: there was none */
};

enum { KEYS = 100, PAUSE_US = 10000, DOWN_MS = 10000 };

static bool is_refused(const redisReply *reply)
{
    return reply && reply->type == REDIS_REPLY_ERROR && strncmp(reply->str, "CLUSTERDOWN", 11) == 0;
}

/* Runs a command with one key. Returns the port of the node that replied; 0 after an error. On a
 * slow machine a node may miss the other primary for a moment, and then refuses commands. */
static int run_command(struct rounds *rounds, const char *key, int argc, const char **argv)
{
    rounds->integer = -1;
    int64_t deadline = wait_deadline(DOWN_MS);
    struct router_answer answer = router_run(rounds->router, false, key, argc, argv);
    while (is_refused(answer.reply) && wait_pause(deadline)) {
        freeReplyObject(answer.reply);
        answer = router_run(rounds->router, false, key, argc, argv);
    }
    if (!answer.reply || answer.reply->type == REDIS_REPLY_ERROR) {
        rounds->error = scratch_printf(
            "%s %s: %s", argv[0], key, answer.reply ? answer.reply->str : "no reply");
        answer.port = 0;
    } else if (answer.reply->type == REDIS_REPLY_INTEGER) {
        rounds->integer = answer.reply->integer;
    }
    freeReplyObject(answer.reply);
    return answer.port;
}

/* Runs a command that increments the key, which must be the number of this round then. */
static void run_increment(struct rounds *rounds, const char *key, int argc, const char **argv)
{
    if (run_command(rounds, key, argc, argv) && rounds->integer != rounds->count + 1)
        rounds->error = scratch_printf(
            "%s is %lld in round %d", key, (long long)rounds->integer, rounds->count + 1);
}

/* While its slot moves, a transaction is refused as a whole. */
static void run_transaction(struct rounds *rounds)
{
    static const char *const commands[] = { "MULTI", "INCR {hiredis}:a", "INCR {hiredis}:b",
        "EXEC" };
    for (bool done = false; !done && !rounds->error;) {
        int port = run_command(rounds, "{hiredis}:a", 2, (const char *[]){ "GET", "{hiredis}:a" });
        struct client *client = port ? client_open(port) : NULL;
        for (int i = 0; client && i < 4; i++)
            client_queue(client, commands[i]);
        for (int i = 0; client && i < 4; i++) {
            redisReply *reply = client_next_reply(client);
            done = reply && reply->type == REDIS_REPLY_ARRAY && reply->elements == 2 &&
                   reply->element[0]->type == REDIS_REPLY_INTEGER;
            freeReplyObject(reply);
        }
        client_close(client);
    }
}

/* Subscribes where the channel's slot is, and publishes a message that must arrive. At the end of a
 * move, both nodes accept the channel for a moment, and neither tells the other of messages. */
static void run_message(struct rounds *rounds)
{
    const char *channel = "hiredis:channel";
    int port = run_command(rounds, channel, 2, (const char *[]){ "GET", channel });
    struct client *subscriber = port ? client_open(port) : NULL;
    redisReply *reply = subscriber ? client_command(subscriber, "SSUBSCRIBE %s", channel) : NULL;
    bool subscribed = reply && reply->type == REDIS_REPLY_ARRAY;
    freeReplyObject(reply);
    int publisher =
        run_command(rounds, channel, 3, (const char *[]){ "SPUBLISH", channel, "text" });
    subscribed = subscribed && publisher == port;
    reply = subscribed ? client_next_reply(subscriber) : NULL;
    const char *kind = reply && reply->type == REDIS_REPLY_ARRAY && reply->elements == 3
                           ? reply->element[0]->str
                           : "";
    bool arrived = strcmp(kind, "smessage") == 0 && strcmp(reply->element[2]->str, "text") == 0;
    bool moved = !subscribed || strcmp(kind, "sunsubscribe") == 0;
    if (!arrived && !moved && !rounds->error)
        rounds->error = "the message has not arrived";
    freeReplyObject(reply);
    client_close(subscriber);
}

static void *run_rounds(void *arg)
{
    struct rounds *rounds = arg;
    for (; !atomic_load(&rounds->stop) && !rounds->error; rounds->count++) {
        for (int i = 0; i < KEYS && !rounds->error; i++) {
            const char *key = scratch_printf("hiredis:%d", i);
            run_increment(rounds, key, 2, (const char *[]){ "INCR", key });
        }
        run_increment(rounds, "hiredis:script", 4,
            (const char *[]){
                "EVAL", "return redis.call('INCR', KEYS[1])", "1", "hiredis:script" });
        run_transaction(rounds);
        run_message(rounds);
        usleep(PAUSE_US); /* paces its commands; not a wait for a condition */
    }
    if (rounds->error)
        fprintf(stderr, "hiredis: %s\n", rounds->error);
    return NULL;
}

Test(clients, hiredis_loses_nothing, LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(REDIS, 2, 1, "cluster-node-timeout 15000\n");
    int ports[] = { node_port(cluster->nodes[0]), node_port(cluster->nodes[1]) };
    struct rounds rounds = { .router = router_open(ports, 2) };
    pthread_t thread;
    router_set_timeout(rounds.router, 10000);
    cr_assert_eq(pthread_create(&thread, NULL, run_rounds, &rounds), 0);
    disturb(cluster, "hiredis", NULL);
    atomic_store(&rounds.stop, true);
    pthread_join(thread, NULL);
    cr_assert_null(rounds.error, "%s", rounds.error);
    const char *const others[] = { "hiredis:script", "{hiredis}:a", "{hiredis}:b" };
    for (int i = 0; i < KEYS + 3; i++) {
        const char *key = i < KEYS ? scratch_printf("hiredis:%d", i) : others[i - KEYS];
        const char *value =
            router_text(rounds.router, 10000, key, 2, (const char *[]){ "GET", key });
        cr_expect_eq(atoi(value), rounds.count, "%s is %s, not %d", key, value, rounds.count);
    }
    router_close(rounds.router);
}
