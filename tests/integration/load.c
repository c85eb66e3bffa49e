/* Random commands of all types from several connections. Afterwards the data must be the same on
 * all replicas, in the AOF after kill -9, and on all nodes after failovers. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/random_commands.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/value.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

TestSuite(load, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

enum { LOADS = 3, BATCH = 50 };

static const char limits[] = "hash-max-listpack-entries 20\nzset-max-listpack-entries 20\n"
                             "set-max-intset-entries 20\nrepl-diskless-sync-delay 0\n";

/* ---- The load ---- */

struct load {
    pthread_t thread;
    struct raw *raw;
    struct random_commands generator;
    atomic_long commands;
    atomic_bool ended;
    bool broken;
    int port;              /* the node that a cluster's clients are connected to */
    long redirects;        /* how many were followed */
    int dropped;           /* connections that a primary closed without a reply */
    struct buffer refused; /* requests that were refused with -READONLY */
    char wrong[200];       /* an error that no client may get, or "" */
};

/* Not on the stack of the test: the threads outlive it when an assertion fails. */
static struct load loads[LOADS];
static atomic_bool stop;

static void *run_load(void *argument)
{
    struct load *load = argument;
    struct buffer out = {};
    while (!atomic_load(&stop) && !load->broken) {
        buffer_consume(&out, out.len);
        for (int i = 0; i < BATCH; i++)
            random_commands_append(&load->generator, &out);
        load->broken = !raw_send(load->raw, out.data, out.len);
        for (int i = 0; i < BATCH && !load->broken; i++)
            load->broken = raw_read_reply(load->raw, 20000).len == 0;
        atomic_fetch_add(&load->commands, BATCH);
    }
    buffer_free(&out);
    atomic_store(&load->ended, true);
    return NULL;
}

static bool starts_with(struct bytes reply, const char *start)
{
    size_t len = strlen(start);
    return reply.len >= len && memcmp(reply.data, start, len) == 0;
}

/* Checks the reply to a random command, which may be an error of the command itself. Of the errors
 * of a cluster, redirects are allowed, and the one that blocked clients get when their primary
 * becomes a replica. That one also ends the connection: returns false then. */
static bool check_reply(struct load *load, struct bytes request, struct bytes reply)
{
    static const char *const own[] = { "-ERR ", "-WRONGTYPE ", "-NOGROUP ", "-BUSYGROUP ",
        "-EXECABORT ", "-BUSYKEY ", "-CROSSSLOT ", "-INVALIDOBJ " };
    static const char *const never_within[] = { "-MOVED ", "-READONLY ", "-CLUSTERDOWN ",
        "-MISCONF " };
    const char *wrong = NULL;
    if (starts_with(reply, "-MOVED ")) {
        load->port = atoi(memrchr(reply.data, ':', reply.len) + 1);
        load->redirects++;
        return true;
    }
    if (starts_with(reply, "-UNBLOCKED force unblock "))
        return false;
    if (starts_with(reply, "-READONLY ")) {
        buffer_append(&load->refused, request.data, request.len);
        return true;
    }
    if (starts_with(reply, "-")) {
        wrong = reply.data;
        for (size_t i = 0; i < sizeof(own) / sizeof(*own); i++)
            wrong = wrong && starts_with(reply, own[i]) ? NULL : wrong;
    }
    for (size_t i = 0; i < sizeof(never_within) / sizeof(*never_within) && starts_with(reply, "*");
        i++) {
        const char *found = memmem(reply.data, reply.len, never_within[i], strlen(never_within[i]));
        wrong = found ? found : wrong;
    }
    if (wrong)
        snprintf(
            load->wrong, sizeof(load->wrong), "%.*s", (int)(reply.data + reply.len - wrong), wrong);
    return true;
}

/* Returns the request at *at, and moves *at past it. */
static struct bytes next_request(const struct buffer *requests, size_t *at)
{
    struct bytes rest = { requests->data + *at, requests->len - *at };
    struct bytes first = { rest.data, (size_t)raw_reply_length(rest) };
    *at += first.len;
    return first;
}

/* Sends requests again to the new primary that the old one refused with -READONLY instead of a
 * redirect. That is allowed only for requests without a valid key, so all of them must fail. */
static void check_refused_requests(struct load *load)
{
    for (size_t at = 0; at < load->refused.len && !load->wrong[0];) {
        struct bytes request = next_request(&load->refused, &at);
        bool sent = raw_send(load->raw, request.data, request.len);
        struct bytes reply = sent ? raw_read_reply(load->raw, 20000) : BYTES("");
        if (starts_with(reply, "-ERR "))
            continue;
        snprintf(load->wrong, sizeof(load->wrong), "-READONLY, and then %.*s", (int)reply.len,
            reply.data);
    }
    buffer_consume(&load->refused, load->refused.len);
}

/* The same in a cluster where one node owns all slots: follows it when that changes. */
static void *run_cluster_load(void *argument)
{
    struct load *load = argument;
    struct buffer out = {};
    int connected = load->port;
    while (!atomic_load(&stop) && !load->broken && !load->wrong[0]) {
        buffer_consume(&out, out.len);
        for (int i = 0; i < BATCH; i++)
            random_commands_append(&load->generator, &out);
        bool ended = false;
        size_t at = 0;
        load->broken = !raw_send(load->raw, out.data, out.len);
        for (int i = 0; i < BATCH && !load->broken && !ended; i++) {
            struct bytes reply = raw_read_reply(load->raw, 20000);
            load->dropped += reply.len == 0;
            ended = reply.len == 0 || !check_reply(load, next_request(&out, &at), reply);
            atomic_fetch_add(&load->commands, 1);
        }
        if (ended || load->port != connected) {
            load->broken = load->broken || (ended && !raw_wait_closed(load->raw, 20000));
            raw_close(load->raw);
            bool moved = load->port != connected;
            load->raw = raw_open(connected = load->port);
            if (moved)
                check_refused_requests(load);
        }
    }
    buffer_free(&load->refused);
    buffer_free(&out);
    atomic_store(&load->ended, true);
    return NULL;
}

static void start_loads(struct node *node, void *(*run)(void *), bool with_newest)
{
    const char *seed = getenv("RANDOM_SEED");
    uint64_t state = seed ? strtoull(seed, NULL, 10) : (uint64_t)now_us() * 2 + 1;
    fprintf(stderr, "RANDOM_SEED=%llu\n", (unsigned long long)state);
    for (int i = 0; i < LOADS; i++) {
        loads[i] = (struct load){ .raw = raw_open(node_port(node)),
            .generator = { .state = state + (uint64_t)i * 1000,
                .with_unpredictable = true,
                .with_newest = with_newest },
            .port = node_port(node) };
        pthread_create(&loads[i].thread, NULL, run, &loads[i]);
    }
}

/* Waits until each client has received this many more replies, or has ended because of a
 * failure. */
static void wait_for_each(long count)
{
    long goals[LOADS];
    for (int i = 0; i < LOADS; i++)
        goals[i] = atomic_load(&loads[i].commands) + count;
    for (int i = 0; i < LOADS; i++)
        wait_until(
            60000, atomic_load(&loads[i].commands) >= goals[i] || atomic_load(&loads[i].ended));
}

static long count_commands(void)
{
    long sum = 0;
    for (int i = 0; i < LOADS; i++)
        sum += atomic_load(&loads[i].commands);
    return sum;
}

/* How many commands are run between two events of a test. */
static long step(void)
{
    return test_amount(5000, 2500);
}

static void stop_loads(void)
{
    atomic_store(&stop, true);
    for (int i = 0; i < LOADS; i++) {
        pthread_join(loads[i].thread, NULL);
        cr_expect(!loads[i].broken, "a connection broke under the load");
        cr_expect_str_eq(loads[i].wrong, "", "a client got the error: %s", loads[i].wrong);
        raw_close(loads[i].raw);
    }
}

/* ---- Comparing ---- */

/* Returns what the node stores about the groups of a stream: their last IDs, and how many entries
 * were read and are pending. The lag is left out: it is computed on request, and Redis 7.0 includes
 * entries in it that were deleted before the group read them. */
static const char *describe_groups(struct client *client, const redisReply *key)
{
    const char *text = "";
    redisReply *groups = client_command(client, "XINFO GROUPS %b", key->str, key->len);
    for (size_t i = 0; i < groups->elements; i++) {
        redisReply **fields = groups->element[i]->element;
        for (size_t at = 0; at + 1 < groups->element[i]->elements; at += 2)
            if (strcmp(fields[at]->str, "lag") != 0)
                text =
                    scratch_printf("%s %s=%s", text, fields[at]->str, reply_text(fields[at + 1]));
    }
    freeReplyObject(groups);
    return text;
}

static void expect_same_groups(struct node *a, struct node *b, const redisReply *key)
{
    const char *one = describe_groups(node_client(a), key);
    const char *other = describe_groups(node_client(b), key);
    cr_expect_str_eq(one, other, "the groups of %s differ; port %d:%s; port %d:%s", key->str,
        node_port(a), one, node_port(b), other);
}

/* Waits until no key and no field expires within the next minute: one that expired during the
 * comparison would look like a difference. */
static void wait_for_expiry(struct node *node)
{
    wait_until(20000, client_integer(node_client(node), "EVAL %s 0",
                          "local n=0 local function soon(t) if t>=0 and t<60000 then n=n+1 end end "
                          "for _,k in ipairs(redis.call('keys','*')) do soon(redis.call('pttl',k)) "
                          "if redis.call('type',k).ok=='hash' then local f=redis.call('hkeys',k) "
                          "for _,t in ipairs(#f==0 and {} or "
                          "redis.pcall('hpttl',k,'FIELDS',#f,unpack(f))) do soon(t) end end end "
                          "return n") == 0);
}

static void expect_same(struct node *a, struct node *b, bool groups)
{
    struct client *one = node_client(a), *other = node_client(b);
    redisReply *keys = client_command(one, "KEYS *");
    redisReply *others = client_command(other, "KEYS *");
    cr_expect_eq(
        keys->elements, others->elements, "%zu keys and %zu", keys->elements, others->elements);
    cr_expect_gt(keys->elements, 5);
    for (size_t i = 0; i < keys->elements; i++) {
        const redisReply *key = keys->element[i];
        cr_expect(value_equal(one, key->str, key->len, other, key->str, key->len),
            "%s has another value", key->str);
        cr_expect_eq(client_integer(one, "PEXPIRETIME %b", key->str, key->len),
            client_integer(other, "PEXPIRETIME %b", key->str, key->len), "%s has another expiry",
            key->str);
        if (groups && strcmp(client_text(one, "TYPE %b", key->str, key->len), "stream") == 0)
            expect_same_groups(a, b, key);
        if (groups) /* also when fields expire */
            cr_expect_str_eq(client_text(one, "DEBUG DIGEST-VALUE %b", key->str, key->len),
                client_text(other, "DEBUG DIGEST-VALUE %b", key->str, key->len),
                "%s has another digest", key->str);
    }
    freeReplyObject(keys);
    freeReplyObject(others);
}

/* ---- The tests ---- */

static struct node *start_replica(struct node *primary, const char *program)
{
    return node_start_program(program, "replicaof 127.0.0.1 %d\n%s", node_port(primary), limits);
}

/* Four replicas: one from the start, one behind it, one that comes later, and a redis-server. Their
 * connections are closed several times. redis-server does not replicate everything about groups
 * (how many entries were read, new consumers), so these are compared only if the primary is
 * slotd. */
static void run_replicas(const char *program)
{
    struct node *primary = node_start_program(program, "%s", limits);
    struct node *first = start_replica(primary, NULL), *behind = start_replica(first, NULL);
    wait_until(10000, node_in_sync(first, primary) && node_in_sync(behind, primary));
    start_loads(primary, run_load, false);
    wait_until(60000, count_commands() > step());
    struct node *late = start_replica(primary, NULL),
                *redis = start_replica(primary, "redis-server");
    for (int i = 1; i <= 3; i++) {
        wait_until(60000, count_commands() > (1 + i) * step());
        client_command_kept(node_client(i % 2 ? primary : first), "CLIENT KILL TYPE replica");
    }
    stop_loads();
    wait_for_expiry(primary);
    struct node *replicas[] = { first, behind, late, redis };
    for (int i = 0; i < 4; i++) {
        wait_until(20000, node_in_sync(replicas[i], primary));
        expect_same(primary, replicas[i], !program);
    }
}

Test(load, replicas_have_the_same_data)
{
    run_replicas(NULL);
}

Test(load, replicas_of_redis_have_the_same_data, LONG_TEST)
{
    run_replicas("redis-server");
}

/* With rewrites of the AOF and snapshots during the load. */
Test(load, aof_has_the_same_data_after_a_kill)
{
    struct node *node =
        node_start("appendonly yes\nappendfsync always\nauto-aof-rewrite-percentage 50\n"
                   "auto-aof-rewrite-min-size 200kb\n%s",
            limits);
    start_loads(node, run_load, true);
    for (int i = 1; i <= 3; i++) {
        wait_until(60000, count_commands() > i * step());
        client_command_kept(node_client(node), i % 2 ? "BGREWRITEAOF" : "BGSAVE");
    }
    stop_loads();
    struct node *replica = start_replica(node, NULL);
    wait_for_expiry(node);
    wait_until(20000, node_in_sync(replica, node));
    node_expect(replica, "OK", "REPLICAOF NO ONE");
    node_kill(node);
    node_restart(node);
    expect_same(node, replica, true);
}

/* Manual failovers, back and forth: no client gets an error, no write is lost, and the third node
 * follows. */
Test(load, failovers_lose_no_write)
{
    /* A redis-server that wins a second election within the timeout of the first one counts the old
     * votes. */
    int turns = server_is_slotd() ? 4 : 2;
    struct cluster *cluster = cluster_start(1, 2, "cluster-node-timeout 3000\n%s", limits);
    start_loads(cluster->nodes[0], run_cluster_load, server_is_slotd());
    for (int turn = 0; turn < turns; turn++) {
        struct node *next = cluster->nodes[(turn + 1) % 2];
        wait_for_each(500);
        node_expect(next, "OK", "CLUSTER FAILOVER");
        wait_until(20000,
            node_has_role(next, "master") && node_has_role(cluster->nodes[turn % 2], "slave"));
        cluster_wait_ok(cluster, 20000);
    }
    wait_for_each(500);
    stop_loads();
    /* A worker that gets no CPU during a whole failover can't acknowledge its last writes. In a
     * release build, that must be the exception. */
    bool starved = node_log_has(cluster->nodes[0], "without a reply") ||
                   node_log_has(cluster->nodes[1], "without a reply");
    int excused = !starved ? 0 : test_slowness() > 1 ? turns : turns / 2;
    for (int i = 0; i < LOADS; i++) {
        cr_expect_geq(loads[i].redirects, turns, "%ld redirects", loads[i].redirects);
        cr_expect(loads[i].dropped <= excused, "%d connections broke", loads[i].dropped);
    }
    struct node *primary = cluster->nodes[turns % 2];
    wait_for_expiry(primary);
    for (int i = 0; i < cluster->count; i++) {
        struct node *replica = cluster->nodes[i];
        if (replica == primary)
            continue;
        wait_until(20000, node_in_sync(replica, primary));
        node_expect(replica, "OK", "READONLY");
        expect_same(primary, replica, server_is_slotd());
    }
}
