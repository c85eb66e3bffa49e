/* SWAPDB and MOVE while clients write and a snapshot is made: no write is lost or counted twice,
 * and the snapshot shows all databases at one moment. */
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

TestSuite(databases, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum { WRITERS = 3, COUNTERS = 16, DATABASES = 4, ROUNDS = 150, KEYS = 2000 };

struct writer {
    pthread_t thread;
    int port, database;
    unsigned seed;
    atomic_bool *stop;
    long added;
    atomic_long swapped;
    char error[200];
};

static void *run_writer(void *arg)
{
    struct writer *writer = arg;
    struct client *client = client_open(writer->port);
    redisReply *reply = client_command(client, "SELECT %d", writer->database);
    freeReplyObject(reply);
    while (!atomic_load(writer->stop) && !writer->error[0]) {
        int sent = 0;
        for (; sent < 16; sent++) {
            client_queue(client, sent % 4 ? "INCR c%d" : "APPEND text%d x",
                (int)(rand_r(&writer->seed) % COUNTERS));
            writer->added += sent % 4 ? 1 : 0;
        }
        for (int i = 0; i < sent; i++) {
            reply = client_next_reply(client);
            if (!reply || reply->type != REDIS_REPLY_INTEGER)
                snprintf(writer->error, sizeof(writer->error), "%s",
                    reply ? reply->str : client_error(client));
            if (reply)
                freeReplyObject(reply);
        }
    }
    client_close(client);
    return NULL;
}

static void *run_swapper(void *arg)
{
    struct writer *writer = arg;
    struct client *client = client_open(writer->port);
    while (!atomic_load(writer->stop) && !writer->error[0]) {
        int one = (int)(rand_r(&writer->seed) % DATABASES);
        int other = (int)(rand_r(&writer->seed) % DATABASES);
        redisReply *reply = client_command(client, "SWAPDB %d %d", one, other);
        if (!reply || reply->type == REDIS_REPLY_ERROR)
            snprintf(writer->error, sizeof(writer->error), "%s",
                reply ? reply->str : client_error(client));
        if (reply)
            freeReplyObject(reply);
        reply = client_command(client, "MOVE c%d %d", (int)(rand_r(&writer->seed) % COUNTERS),
            1 + (int)(rand_r(&writer->seed) % (DATABASES - 1)));
        if (reply)
            freeReplyObject(reply);
        atomic_fetch_add(&writer->swapped, 1);
    }
    client_close(client);
    return NULL;
}

static void start_writers(struct writer *writers, int port, atomic_bool *stop)
{
    for (int i = 0; i <= WRITERS; i++) {
        writers[i] =
            (struct writer){ .port = port, .database = i, .seed = (unsigned)i + 7, .stop = stop };
        pthread_create(
            &writers[i].thread, NULL, i < WRITERS ? run_writer : run_swapper, &writers[i]);
    }
}

static void stop_writers(struct writer *writers, atomic_bool *stop)
{
    atomic_store(stop, true);
    for (int i = 0; i <= WRITERS; i++) {
        pthread_join(writers[i].thread, NULL);
        cr_expect_str_eq(writers[i].error, "", "a client got the error: %s", writers[i].error);
    }
}

/* The sum of all counters in all databases. */
static long sum_counters(struct node *node)
{
    long sum = 0;
    for (int database = 0; database < DATABASES; database++) {
        node_expect(node, "OK", "SELECT %d", database);
        for (int i = 0; i < COUNTERS; i++) {
            const char *count = node_text(node, "GET c%d", i);
            sum += strcmp(count, "(nil)") == 0 ? 0 : atol(count);
        }
    }
    node_expect(node, "OK", "SELECT 0");
    return sum;
}

/* Database 1 is empty when FLUSHALL begins, and the transaction writes to it and to database 0. */
Test(databases, flushall_leaves_all_or_nothing_of_a_transaction)
{
    struct node *node = node_start("cluster-enabled no\nio-threads 2\n");
    struct client *flusher = client_open(node_port(node)), *writer = node_client(node);
    static const char *const commands[] = { "MULTI", "SET x 1", "SELECT 1", "SET y 1", "SELECT 0",
        "EXEC" };
    enum { COUNT = sizeof(commands) / sizeof(*commands) };
    for (int round = test_amount(300, 20); round > 0; round--) {
        client_expect(flusher, "OK", "FLUSHALL");
        cr_assert(client_queue(flusher, "FLUSHALL") && client_flush(flusher));
        for (int i = 0; i < COUNT; i++)
            cr_assert(client_queue(writer, commands[i]));
        client_expect_success(writer, COUNT);
        client_expect_next(flusher, "OK");
        const char *keyspace = node_text(node, "INFO keyspace");
        cr_assert_eq(!strstr(keyspace, "db0:"), !strstr(keyspace, "db1:"), "%s", keyspace);
    }
    client_close(flusher);
}

/* Counters are incremented in one database while others are swapped. The sum is right in memory, on
 * the replica and in the AOF. */
Test(databases, swapdb_loses_no_write)
{
    struct node *node = node_start("cluster-enabled no\nio-threads 4\nappendonly yes\n");
    struct node *replica = node_start("cluster-enabled no\nio-threads 2\n");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(node));
    wait_until(20000, node_info_is(replica, "master_link_status", "up"));
    struct writer writers[WRITERS + 1];
    atomic_bool stop = false;
    start_writers(writers, node_port(node), &stop);
    wait_until(60000, atomic_load(&writers[WRITERS].swapped) >= test_amount(ROUNDS, 2));
    stop_writers(writers, &stop);
    long added = 0;
    for (int i = 0; i < WRITERS; i++)
        added += writers[i].added;
    cr_expect_eq(sum_counters(node), added, "%ld INCRs, the sum is %ld", added, sum_counters(node));
    wait_until(20000, node_in_sync(replica, node));
    cr_expect_eq(
        sum_counters(replica), added, "the replica has %ld of %ld", sum_counters(replica), added);
    cr_expect_eq(node_stop(node), 0);
    node_restart(node);
    cr_expect_eq(sum_counters(node), added, "after the restart there are %ld of %ld",
        sum_counters(node), added);

    /* FLUSHALL reaches the replica as one command for all databases. */
    wait_until(20000, node_in_sync(replica, node));
    node_expect(node, "OK", "FLUSHALL");
    wait_until(20000, sum_counters(replica) == 0);
    const char *stats = ""; /* counts a command shortly after it takes effect */
    wait_until(20000, strstr(stats = node_text(replica, "INFO commandstats"),
                          "cmdstat_flushall:calls=1,") != NULL);
    cr_expect_not(strstr(stats, "cmdstat_flushdb"), "%s", stats);
}

static void fill_database(struct node *node, int database, const char *value)
{
    struct client *client = node_client(node);
    node_expect(node, "OK", "SELECT %d", database);
    for (int i = 0; i < KEYS; i++)
        client_queue(client, "SET k%d %s", i, value);
    client_expect_success(client, KEYS);
    node_expect(node, "OK", "SELECT 0");
}

/* How many keys of the database have this value. */
static int count_keys_with(struct node *node, int database, const char *value)
{
    struct client *client = node_client(node);
    int count = 0;
    node_expect(node, "OK", "SELECT %d", database);
    for (int i = 0; i < KEYS; i++)
        client_queue(client, "GET k%d", i);
    for (int i = 0; i < KEYS; i++) {
        redisReply *reply = client_next_reply(client);
        count += reply->type == REDIS_REPLY_STRING && strcmp(reply->str, value) == 0;
        freeReplyObject(reply);
    }
    node_expect(node, "OK", "SELECT 0");
    return count;
}

/* The expected data of the databases 0, 1 and 5. Each key has the value "z", "o" or "c", or is
 * missing. */
struct model {
    char keys[3][KEYS];
};

static void swap_models(struct model *model, int one, int other)
{
    static char kept[KEYS];
    memcpy(kept, model->keys[one], KEYS);
    memcpy(model->keys[one], model->keys[other], KEYS);
    memcpy(model->keys[other], kept, KEYS);
}

/* Swaps databases and changes keys in one transaction. Database 7 has the number of the last
 * transaction, which tells which of them a snapshot has seen. */
static void change(struct node *node, int turn)
{
    static const char *const swaps[] = { "MULTI", "SWAPDB 0 1", "SWAPDB 1 5", "SELECT 0" };
    struct client *client = node_client(node);
    for (int i = 0; i < 4; i++)
        client_queue(client, swaps[i]);
    client_queue(client, "SET k%d c", turn);
    client_queue(client, "DEL k%d", turn + KEYS / 2);
    client_queue(client, "SELECT 7");
    client_queue(client, "SET marker %d", turn + 1);
    client_queue(client, "SELECT 0");
    client_queue(client, "EXEC");
    client_expect_success(client, 10);
}

static void change_model(struct model *model, int turn)
{
    swap_models(model, 0, 1);
    swap_models(model, 1, 2);
    model->keys[0][turn] = 'c';
    model->keys[0][turn + KEYS / 2] = 0;
}

static int model_count_keys(const struct model *model, int database, char value)
{
    int count = 0;
    for (int i = 0; i < KEYS; i++)
        count += model->keys[database][i] == value;
    return count;
}

/* During BGSAVE the databases are swapped again and again, one of them with an empty one, and keys
 * are overwritten and deleted. */
Test(databases, snapshot_shows_databases_at_one_moment)
{
    struct node *node = node_start("cluster-enabled no\nio-threads 2\nrdb-key-save-delay 100000\n");
    fill_database(node, 0, "z");
    fill_database(node, 1, "o");
    int turn = 0;
    change(node, turn++);
    node_text(node, "BGSAVE");
    wait_until(20000, node_info_number(node, "current_save_keys_processed") > 0);
    while (turn < 4)
        change(node, turn++);
    cr_assert(node_info_is(node, "rdb_bgsave_in_progress", "1"));
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 0");
    while (turn < 20 && node_info_is(node, "rdb_bgsave_in_progress", "1"))
        change(node, turn++);
    wait_until(20000, node_info_is(node, "rdb_bgsave_in_progress", "0"));
    cr_expect(node_info_is(node, "rdb_last_bgsave_status", "ok"));

    node_kill(node);
    node_restart(node);
    node_expect(node, "OK", "SELECT 7");
    node_expect(node, "1", "GET marker");
    static struct model model;
    memset(model.keys[0], 'z', KEYS);
    memset(model.keys[1], 'o', KEYS);
    change_model(&model, 0);
    static const int numbers[] = { 0, 1, 5 };
    for (int i = 0; i < 9; i++) {
        char value[] = { "zoc"[i % 3], 0 };
        int there = count_keys_with(node, numbers[i / 3], value);
        int expected = model_count_keys(&model, i / 3, value[0]);
        cr_expect_eq(there, expected, "database %d has %d of %d '%s'", numbers[i / 3], there,
            expected, value);
    }
}

Test(databases, swapdb_leaves_an_expired_key_that_a_client_waits_for)
{
    struct node *node = node_start("enable-debug-command yes\n");
    struct client *client = client_open(node_port(node));
    node_expect(node, "OK", "DEBUG SET-ACTIVE-EXPIRE 0");
    client_expect(client, "OK", "SELECT 1");
    client_queue(client, "BLPOP k 0");
    client_flush(client);
    node_wait_blocked(node, 1);
    node_expect(node, "1", "EVAL %s 1 k",
        "redis.call('rpush', 'k', 'old') return redis.call('pexpire', 'k', 1)");
    node_expect(node, "OK", "DEBUG SLEEP 0.005");
    node_expect(node, "OK", "SWAPDB 0 1");
    node_expect(node, "OK", "SELECT 1");
    node_expect(node, "1", "DBSIZE");
    node_expect(node, "OK", "SELECT 0");
    node_expect(node, "1", "RPUSH k new");
    node_expect(node, "OK", "SWAPDB 0 1");
    client_expect_next(client, "[k, new]");
    client_close(client);
}
