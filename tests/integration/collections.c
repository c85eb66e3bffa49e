/* Large hashes, sets, lists and sorted sets that many clients change. Snapshots and full syncs must
 * show them as they were at one moment, and must not delay the clients. */
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/value.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

TestSuite(collections, .init = nodes_begin, .fini = nodes_end, .timeout = 300);

enum { CLIENTS = 4, FIELDS = 2000, MEMBERS = 3000, ELEMENTS = 5000, PIPELINE = 20 };

/* ---- A few large keys that many clients change ---- */

struct load {
    pthread_t thread;
    int port;
    unsigned seed;
    atomic_bool *stop;
    atomic_long commands;
    char error[256];
};

static int random_index(struct load *load, int limit)
{
    return (int)(rand_r(&load->seed) % (unsigned)limit);
}

/* Queues some random changes, and returns how many replies they will have. At any moment between
 * two transactions:
 *   - the sum of all fields of "sums" is 0;
 *   - each member m0, m1, ... is in "left" or in "right", never in both;
 *   - each element of "front" and "back" is there once, in one of them;
 *   - each member up... of "ranked" has a twin down..., whose score is lower by 1000000. */
static int queue_changes(struct load *load, struct client *client)
{
    char value[200];
    int a = random_index(load, FIELDS), b = random_index(load, FIELDS),
        m = random_index(load, MEMBERS);
    switch (random_index(load, 10)) {
    case 0:
    case 1:
        client_queue(client, "MULTI");
        client_queue(client, "HINCRBY {x}sums f%d 7", a);
        client_queue(client, "HINCRBY {x}sums f%d -7", b);
        client_queue(client, "EXEC");
        return 4;
    case 2:
        client_queue(client, "SMOVE {x}left {x}right m%d", m);
        client_queue(client, "SMOVE {x}right {x}left m%d", random_index(load, MEMBERS));
        return 2;
    case 3:
        client_queue(client, "SINTERSTORE {x}both {x}left {x}right {x}numbers");
        client_queue(client, "SDIFFSTORE {x}copy {x}left {x}right");
        return 2;
    case 4:
        client_queue(client, "SADD {x}numbers %d %d", a, b);
        client_queue(client, "SPOP {x}numbers 3");
        return 2;
    case 5:
        client_queue(client, "LMOVE {x}front {x}back %s %s", a % 2 ? "LEFT" : "RIGHT",
            b % 2 ? "LEFT" : "RIGHT");
        client_queue(client, "LMOVE {x}back {x}front %s %s", a % 3 ? "LEFT" : "RIGHT",
            b % 3 ? "LEFT" : "RIGHT");
        client_queue(client, "LMOVE {x}front {x}front LEFT RIGHT");
        return 3;
    case 6:
        memset(value, 'l', sizeof(value));
        client_queue(client, "LINSERT {x}lines BEFORE %d %b", b % 50, value, (size_t)(a % 200));
        client_queue(client, "LSET {x}lines %d %d", m % 100, b % 50);
        client_queue(client, "RPUSH {x}lines %d %d", a % 50, b % 50);
        client_queue(client, "LREM {x}lines %d %d", a % 5 - 2, m % 50);
        client_queue(client, "LTRIM {x}lines -1500 -1");
        return 5;
    case 7:
        client_queue(client, "MULTI");
        client_queue(client, "ZADD {x}ranked %d up%d", 1000000 + m, a);
        client_queue(client, "ZADD {x}ranked %d down%d", m, a);
        client_queue(client, "ZINCRBY {x}ranked 3 up%d", b);
        client_queue(client, "ZINCRBY {x}ranked 3 down%d", b);
        client_queue(client, "EXEC");
        return 6;
    case 8:
        client_queue(client, "ZUNIONSTORE {x}best 2 {x}ranked {x}left AGGREGATE MAX");
        client_queue(client, "ZREMRANGEBYRANK {x}best %d %d", a, a + 300);
        client_queue(client, "ZPOPMAX {x}best 5");
        return 3;
    default:
        memset(value, 'v', sizeof(value));
        client_queue(client, "HSET {x}values f%d %b", a, value, (size_t)(1 + m % 200));
        client_queue(client, "HDEL {x}values f%d f%d", b, (a * 7) % FIELDS);
        client_queue(client, "HRANDFIELD {x}values 5 WITHVALUES");
        return 3;
    }
}

static void *run_client(void *arg)
{
    struct load *load = arg;
    struct client *client = client_open(load->port);
    while (!atomic_load(load->stop) && !load->error[0]) {
        int sent = 0;
        while (sent < PIPELINE)
            sent += queue_changes(load, client);
        for (int i = 0; i < sent && !load->error[0]; i++) {
            redisReply *reply = client_next_reply(client);
            if (!reply || (reply->type == REDIS_REPLY_ERROR &&
                              strstr(reply->str, "index out of range") == NULL))
                snprintf(load->error, sizeof(load->error), "%s",
                    reply ? reply->str : client_error(client));
            if (reply)
                freeReplyObject(reply);
            load->commands++;
        }
    }
    client_close(client);
    return NULL;
}

static void start_clients(struct load *loads, int port, atomic_bool *stop)
{
    for (int i = 0; i < CLIENTS; i++) {
        loads[i] = (struct load){ .port = port, .seed = (unsigned)i + 1, .stop = stop };
        cr_assert_eq(pthread_create(&loads[i].thread, NULL, run_client, &loads[i]), 0);
    }
    for (int i = 0; i < CLIENTS; i++)
        wait_until(20000, loads[i].commands > PIPELINE);
}

static void stop_clients(struct load *loads, atomic_bool *stop)
{
    atomic_store(stop, true);
    for (int i = 0; i < CLIENTS; i++) {
        pthread_join(loads[i].thread, NULL);
        cr_expect_str_eq(loads[i].error, "", "a client got the error: %s", loads[i].error);
    }
}

static void create_collections(struct client *client)
{
    for (int i = 0; i < FIELDS; i++)
        client_queue(client, "HSET {x}sums f%d 0", i);
    for (int i = 0; i < MEMBERS; i++)
        client_queue(client, "SADD {x}left m%d", i);
    for (int i = 0; i < ELEMENTS; i++)
        client_queue(client, "RPUSH {x}front %d", i);
    for (int i = 0; i < 200; i++)
        client_queue(client, "RPUSH {x}lines %d", i);
    for (int i = 0; i < FIELDS; i++)
        client_queue(client, "ZADD {x}ranked %d up%d %d down%d", 1000000 + i, i, i, i);
    client_expect_success(client, FIELDS + MEMBERS + ELEMENTS + 200 + FIELDS);
}

static void count_elements(struct client *client, const char *key, int *times)
{
    redisReply *values = client_command(client, "LRANGE %s 0 -1", key);
    for (size_t i = 0; i < values->elements; i++) {
        int number = atoi(values->element[i]->str);
        cr_assert(number >= 0 && number < ELEMENTS);
        times[number]++;
    }
    freeReplyObject(values);
}

/* Checks that the scores are in order, and that all twins differ by 1000000. */
static void check_ranked(struct client *client)
{
    redisReply *all = client_command(client, "ZRANGE {x}ranked 0 -1 WITHSCORES");
    cr_assert_eq(all->elements, FIELDS * 4);
    double before = -1, sum = 0;
    for (size_t i = 0; i < all->elements; i += 2) {
        double score = atof(all->element[i + 1]->str);
        cr_expect_geq(score, before, "not in order");
        before = score;
        sum += all->element[i]->str[0] == 'u' ? score - 1000000 : -score;
    }
    cr_expect_eq(sum, 0, "the twins are off by %f: not one moment", sum);
    freeReplyObject(all);
    cr_expect_eq(client_integer(client, "ZCOUNT {x}ranked -inf +inf"), FIELDS * 2);
}

/* Checks everything that is true at any moment (see queue_changes). */
static void check_moment(struct node *node)
{
    struct client *client = node_client(node);
    redisReply *values = client_command(client, "HVALS {x}sums");
    long long sum = 0;
    for (size_t i = 0; i < values->elements; i++)
        sum += atoll(values->element[i]->str);
    cr_expect_eq(values->elements, FIELDS);
    cr_expect_eq(sum, 0, "the sum is %lld: not one moment", sum);
    freeReplyObject(values);
    cr_expect_eq(client_integer(client, "SCARD {x}left") + client_integer(client, "SCARD {x}right"),
        MEMBERS);
    cr_expect_eq(client_integer(client, "SINTERCARD 2 {x}left {x}right"), 0);
    int times[ELEMENTS] = {}, wrong = 0;
    count_elements(client, "{x}front", times);
    count_elements(client, "{x}back", times);
    for (int i = 0; i < ELEMENTS; i++)
        wrong += times[i] != 1;
    cr_expect_eq(wrong, 0, "%d elements are missing or there twice", wrong);
    check_ranked(client);
}

static bool snapshot_is_done(struct node *node)
{
    return node_info_is(node, "rdb_bgsave_in_progress", "0");
}

/* Prepares a node with a new RDB file of the primary. */
static struct node *save_for_new_node(struct node *primary)
{
    struct node *node = node_prepare("");
    node_expect(primary, "Background saving started", "BGSAVE");
    wait_until(20000, snapshot_is_done(primary));
    cr_expect(node_info_is(primary, "rdb_last_bgsave_status", "ok"));
    file_copy(node_path(primary, "dump.rdb"), node_path(node, "dump.rdb"));
    return node;
}

/* The clients use all CPU time that they get, so the copies are checked after they have stopped. */
Test(collections, snapshots_and_full_syncs_show_one_moment)
{
    enum { ROUNDS = 2 };
    const int rounds = test_amount(ROUNDS, 1);
    struct load loads[CLIENTS];
    struct node *replicas[ROUNDS], *with_files[ROUNDS];
    atomic_bool stop = false;
    struct node *primary = node_start("io-threads 2\n");
    for (int i = 0; i < rounds; i++)
        replicas[i] = node_start("");
    create_collections(node_client(primary));
    start_clients(loads, node_port(primary), &stop);
    for (int i = 0; i < rounds; i++) {
        if (i > 0)
            node_expect(replicas[i - 1], "OK", "REPLICAOF NO ONE");
        with_files[i] = save_for_new_node(primary);
        node_expect(replicas[i], "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
        wait_until(30000,
            node_info_is(replicas[i], "master_link_status", "up") && snapshot_is_done(primary));
    }
    stop_clients(loads, &stop);
    wait_until(30000, node_in_sync(replicas[rounds - 1], primary));
    cr_expect(node_same_data(primary, replicas[rounds - 1]));
    for (int i = 0; i < rounds; i++) {
        check_moment(replicas[i]);
        node_launch(with_files[i]);
        check_moment(with_files[i]);
    }
    cr_expect_geq(node_info_number(primary, "sync_full"), rounds);
}

/* ---- Keys with many members ---- */

enum { PER_COMMAND = 100 }; /* how many members a command adds */

static int member_count(void)
{
    return test_amount(40000, 10000) / PER_COMMAND * PER_COMMAND;
}

static void fill_members(struct client *client, const char *command, int total)
{
    enum { AHEAD = 50 };
    int queued = 0;
    const char *format = command[0] == 'H'   ? " field:%d value:%d"
                         : command[0] == 'Z' ? " %d member:%d"
                                             : " member:%d";
    for (int at = 0; at < total; at += PER_COMMAND) {
        struct buffer line = {};
        buffer_append_text(&line, command);
        for (int i = at; i < at + PER_COMMAND; i++)
            buffer_printf(&line, format, i, i);
        buffer_terminate(&line);
        cr_assert(client_queue(client, line.data));
        buffer_free(&line);
        if (++queued < AHEAD && at + PER_COMMAND < total)
            continue;
        client_expect_success(client, queued);
        queued = 0;
    }
}

static void fill_large(struct client *client, const char *command)
{
    fill_members(client, command, member_count());
}

/* Changes each of the large collections. */
static void change_large(struct client *client, int turn)
{
    int member = turn * 7919 % member_count();
    client_queue(client, "HSET {x}large field:%d changed", member);
    client_queue(client, "SADD {x}many new:%d", turn);
    client_queue(client, "LSET {x}long %d changed", member);
    client_queue(client, "LPUSH {x}long new:%d", turn);
    client_queue(client, "ZADD {x}ranks %d member:%d", turn, member);
    client_expect_success(client, 5);
}

Test(collections, large_collections_can_change_during_a_full_sync)
{
    struct node *node = node_start("");
    struct client *client = client_open(node_port(node));
    fill_large(node_client(node), "HSET {x}large");
    fill_large(node_client(node), "SADD {x}many");
    fill_large(node_client(node), "RPUSH {x}long");
    cr_expect_eq(node_integer(node, "LLEN {x}long"), member_count());
    fill_large(node_client(node), "ZADD {x}ranks");
    cr_expect_eq(node_integer(node, "HLEN {x}large"), member_count());
    cr_expect_eq(node_integer(node, "SCARD {x}many"), member_count());
    cr_expect_eq(node_integer(node, "ZCARD {x}ranks"), member_count());
    struct node *replica = node_start_replica(node, "");
    for (int turn = 0; turn < 20 || !node_info_is(replica, "master_link_status", "up"); turn++)
        change_large(client, turn);
    wait_until(30000, node_in_sync(replica, node));
    cr_expect(node_same_data(node, replica));
    client_close(client);
}

/* Returns a replica that has stopped reading soon after the beginning of its snapshot. */
static struct raw *begin_stalled_sync(struct node *node)
{
    static char bytes[100000];
    struct raw *replica = raw_open_buffered(node_port(node), 16384);
    size_t received = 0;
    raw_expect(replica, "+OK\r\n", "REPLCONF capa eof");
    cr_assert(raw_send_text(replica, "PSYNC ? -1\r\n"));
    wait_until(30000, ({
        ssize_t len = recv(raw_fd(replica), bytes, sizeof(bytes), MSG_DONTWAIT);
        (received += len > 0 ? (size_t)len : 0) >= sizeof(bytes);
    }));
    return replica;
}

/* The collection is much larger than the buffers for a replica, so the snapshot stops in the middle
 * of it. Writes must neither wait for the rest nor copy it. */
Test(collections, snapshot_of_a_large_collection_delays_no_client)
{
    enum { COUNT = 4000, LENGTH = 5000 };
    static const char *const adds[] = { "HSET k %d %s", "SADD k %d%s", "RPUSH k %d%s",
        "ZADD k 0 %d%s" };
    const char *text = scratch_printf("%0*d", LENGTH, 0);
    for (size_t kind = 0; kind < sizeof(adds) / sizeof(*adds); kind++) {
        struct node *node = node_start("rdbcompression no\nrepl-diskless-sync-delay 0\n");
        for (int i = 0; i < COUNT; i++)
            client_queue(node_client(node), adds[kind], i, text);
        client_expect_success(node_client(node), COUNT);
        int64_t before = node_info_number(node, "used_memory");
        struct raw *replica = begin_stalled_sync(node);
        for (int i = COUNT; i < COUNT + 10; i++)
            cr_expect_gt(node_integer(node, adds[kind], i, text), 0);
        cr_expect_not(snapshot_is_done(node), "%s", adds[kind]);
        int64_t growth = node_info_number(node, "used_memory") - before;
        cr_expect_lt(growth, COUNT * LENGTH / 2, "%s: %lld bytes", adds[kind], (long long)growth);
        raw_close(replica);
        cr_expect_eq(node_stop(node), 0);
    }
}

/* All ways to delete a large value free it in the background. */
Test(collections, large_values_are_freed_in_the_background)
{
    enum { LARGE = 40000 };
    static const char *const steps[][2] = { { "HSET {x}a", "DEL {x}a" },
        { "SADD {x}a", "SET {x}a v" }, { "ZADD {x}a", "RENAME {x}b {x}a" },
        { "HSET {x}a", "FLUSHALL ASYNC" }, { "RPUSH {x}a", "PEXPIRE {x}a -1" },
        { "ZADD {x}a", "UNLINK {x}a" } };
    struct node *node = node_start("");
    int64_t freed = 0;
    for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
        const char *fill = steps[i][0], *away = steps[i][1];
        fill_members(node_client(node), fill, LARGE);
        node_expect(node, "OK", "SET {x}b v");
        client_text(node_client(node), away);
        wait_until(10000, node_info_number(node, "lazyfree_pending_objects") == 0);
        int64_t now = node_info_number(node, "lazyfreed_objects");
        cr_expect_gt(now, freed, "%s after %s did not free in the background", away, fill);
        freed = now;
        node_text(node, "FLUSHALL");
    }
    fill_members(node_client(node), "SADD {x}a", LARGE);
    fill_members(node_client(node), "SADD {x}b", LARGE);
    node_expect(node, "2", "UNLINK {x}a {x}b");
    cr_expect_eq(node_stop(node), 0); /* at its end the address sanitizer reports leaks */
}

/* As with Valkey 9. */
Test(collections, a_large_string_is_freed_in_the_background)
{
    struct node *node = node_start("");
    node_expect(node, "1000000", "SETRANGE small 999999 x");
    node_expect(node, "10000000", "SETRANGE large 9999999 x");
    node_expect(node, "2", "DEL small large");
    wait_until(10000, node_info_number(node, "lazyfree_pending_objects") == 0);
    cr_expect_eq(node_info_number(node, "lazyfreed_objects"), 1);
}

Test(collections, ltrim_that_removes_nothing_aborts_no_transaction)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server aborts it");
    struct node *node = node_start("");
    node_expect(node, "2", "RPUSH l a b");
    node_expect(node, "OK", "WATCH l");
    node_expect(node, "OK", "LTRIM l 0 -1");
    node_expect(node, "OK", "MULTI");
    node_expect(node, "QUEUED", "LLEN l");
    node_expect(node, "[2]", "EXEC");
    node_expect(node, "OK", "WATCH l");
    node_expect(node, "OK", "LTRIM l 0 0");
    node_expect(node, "OK", "MULTI");
    node_expect(node, "(nil)", "EXEC");
}

/* The patterns may name keys of the same slot only. */
Test(collections, sort_uses_other_keys_of_its_slot_in_a_cluster)
{
    struct node *node = node_start_owner("");
    node_expect(node, "2", "RPUSH {a}l 1 2");
    node_expect(node, "OK", "MSET {a}w1 9 {a}w2 8 {a}x1 one");
    if (server_is_slotd())
        node_expect(node, "[2, (nil), 1, one]", "SORT {a}l BY {a}w* GET # GET {a}x*");
    static const char *const denied[] = { "w*", "{b}w*", "{a*}", "*{a}" };
    for (size_t i = 0; i < sizeof(denied) / sizeof(*denied); i++) {
        node_expect(node, "-ERR BY option of SORT denied in Cluster mode when *", "SORT {a}l BY %s",
            denied[i]);
        node_expect(node, "-ERR GET option of SORT denied in Cluster mode when *",
            "SORT {a}l GET %s", denied[i]);
    }
}

/* 8 bytes for the time, and less than one for the index of the hash. */
Test(collections, only_fields_that_expire_need_memory_for_that)
{
    static const char each[] =
        "for i = 1, ARGV[1] do redis.call(ARGV[2], KEYS[1], "
        "unpack(ARGV[2] == 'HSET' and { i, i } or { 999, 'FIELDS', 1, i })) end";
    struct node *node = node_start("");
    if (!server_is_slotd())
        cr_skip_test("the server under test is not slotd");
    node_expect(node, "(nil)", "EVAL %s 1 h %d HSET", each, FIELDS);
    int64_t before = node_integer(node, "MEMORY USAGE h SAMPLES 0");
    for (int timed = FIELDS / 4; timed <= FIELDS; timed *= 4) {
        node_expect(node, "(nil)", "EVAL %s 1 h %d HEXPIRE", each, timed);
        int64_t more = node_integer(node, "MEMORY USAGE h SAMPLES 0") - before;
        cr_expect(
            more > 0 && more <= 8 * timed + FIELDS, "%lld bytes for %d", (long long)more, timed);
    }
}

/* The members of the listpack have different lengths, and the hash table takes several batches. */
Test(collections, spop_removes_exactly_the_members_that_it_returns)
{
    static const char script[] =
        "local n = tonumber(ARGV[1]) "
        "for i = 1, n do redis.call('SADD', KEYS[1], ARGV[2]:rep(i % 40) .. i) end "
        "local encoding = redis.call('OBJECT', 'ENCODING', KEYS[1]) "
        "local popped = redis.call('SPOP', KEYS[1], n / 2) "
        "local left = redis.call('SCARD', KEYS[1]) "
        "return encoding .. ' ' .. left .. ' ' .. redis.call('SADD', KEYS[1], unpack(popped))";
    struct node *node = node_start("");
    node_expect(node, "intset 50 50", "EVAL %s 1 a 100 %s", script, "");
    node_expect(node, "listpack 50 50", "EVAL %s 1 b 100 m", script);
    node_expect(node, "hashtable 1500 1500", "EVAL %s 1 c 3000 m", script);
}
