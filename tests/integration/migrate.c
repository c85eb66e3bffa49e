/* MIGRATE between two nodes, and what other clients can do with the keys in the meantime. */
#include "common/resp.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

TestSuite(migrate, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

static void moves_keys_to(struct node *source, struct node *target)
{
    int port = node_port(target);
    node_expect(source, "OK", "MSET one 1 two zwei three %s", scratch_printf("%05000d", 3));
    node_expect(source, "1", "PEXPIRE two 1000000");
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d one 0 5000", port);
    node_expect(source, "0", "EXISTS one");
    node_expect(target, "1", "GET one");
    node_expect(source, "NOKEY", "MIGRATE 127.0.0.1 %d one 0 5000", port);
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d %s 0 5000 COPY KEYS one two", port, "");
    node_expect(source, "1", "EXISTS two");
    cr_assert_gt(node_integer(target, "PTTL two"), 900000);
    /* The target has "two" already: it stays here, and "three" moves. */
    node_expect(source, "-ERR Target instance replied with error: BUSYKEY*",
        "MIGRATE 127.0.0.1 %d %s 0 5000 KEYS two three", port, "");
    node_expect(source, "1", "EXISTS two three");
    node_expect(target, "5000", "STRLEN three");
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d two 0 5000 REPLACE", port);
    node_expect(source, "0", "DBSIZE");
    node_expect(target, "3", "DBSIZE");
}

Test(migrate, moves_keys)
{
    moves_keys_to(node_start(""), node_start(""));
}

Test(migrate, moves_keys_to_redis)
{
    moves_keys_to(node_start(""), node_start_program("redis-server", ""));
}

Test(migrate, redis_keeps_keys_with_the_latest_possible_expiry, VARIANT_TEST)
{
    struct node *source = node_start(""), *target = node_start_program("redis-server", "");
    node_expect(source, "OK", "SET key value PXAT 9223372036854775807");
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d key 0 20000", node_port(target));
    node_expect(target, "9223372036768*", "PEXPIRETIME key");
}

/* The target closes the connection, so it doesn't say whether it has replicas. */
Test(migrate, keys_before_a_value_that_is_too_large_are_not_kept_twice, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "proto-max-bulk-len 1mb\nrdbcompression no\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(source, "OK", "SET {b}small value"); /* slot 3300 */
    node_text(source, "EVAL %s 1 {b}large",
        "for i = 1, 4 do redis.call('RPUSH', KEYS[1], ('x'):rep(500000)) end");
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 3300 MIGRATING %s", node_id(target));
    node_expect(source, "-ERR Target instance replied with error: ERR Protocol error*",
        "MIGRATE 127.0.0.1 %d %s 0 2000 KEYS {b}small {b}large", node_port(target), "");
    node_expect(source, "[{b}large]", "CLUSTER GETKEYSINSLOT 3300 9");
    node_expect(target, "[{b}small]", "CLUSTER GETKEYSINSLOT 3300 9");
}

Test(migrate, succeeds_if_the_target_has_closed_the_cached_connection)
{
    struct node *source = node_start(""), *target = node_start("");
    for (int round = 0; round < 2; round++) {
        node_expect(source, "OK", "SET key%d value", round);
        node_expect(source, "OK", "MIGRATE 127.0.0.1 %d key%d 0 20000", node_port(target), round);
        node_expect(target, "1", "CLIENT KILL TYPE normal");
    }
}

Test(migrate, moves_keys_to_another_database)
{
    struct node *source = node_start(""), *target = node_start("");
    node_expect(source, "OK", "MSET a 1 b 2");
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d %s 3 5000 KEYS a b", node_port(target), "");
    node_expect(source, "OK", "SET c 3");
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d c 0 5000", node_port(target));
    node_expect(target, "1", "DBSIZE");
    node_expect(target, "OK", "SELECT 3");
    node_expect(target, "[1, 2]", "MGET a b");
}

Test(migrate, a_refused_select_puts_no_key_into_another_database, CASE_TEST)
{
    struct node *source = node_start(""), *target = node_start("");
    const char *refused = "-ERR Target instance replied with error: *";
    int port = node_port(target);
    node_expect(source, "OK", "MSET a 1 b 2");
    node_expect(source, refused, "MIGRATE 127.0.0.1 %d a 99 5000", port);
    node_expect(target, "OK", "ACL SETUSER default -select +select|3");
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d a 3 5000", port);
    node_expect(source, refused, "MIGRATE 127.0.0.1 %d b 0 5000", port);
    node_expect(source, "[b]", "KEYS *");
    node_expect(target, "0", "DBSIZE");
    node_expect(target, "OK", "SELECT 3");
    node_expect(target, "[a]", "KEYS *");
}

Test(migrate, a_refused_user_does_not_stay_logged_in, CASE_TEST)
{
    struct node *source = node_start(""), *target = node_start("");
    int port = node_port(target);
    node_expect(source, "OK", "SET a 1");
    node_expect(target, "OK", "ACL SETUSER ann on nopass ~* +@all -select");
    node_expect(source, "-ERR Target instance replied with error: NOPERM*",
        "MIGRATE 127.0.0.1 %d a 3 5000 AUTH2 ann x", port);
    node_expect(target, "OK", "ACL SETUSER ann +select -restore");
    node_expect(source, "-ERR Target instance replied with error: NOPERM*",
        "MIGRATE 127.0.0.1 %d a 3 5000 AUTH2 ann x", port);
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d a 3 5000", port);
}

Test(migrate, moves_keys_that_are_named_like_options)
{
    struct node *source = node_start(""), *target = node_start("requirepass keys\n");
    node_expect(target, "OK", "AUTH keys");
    node_expect(source, "OK", "MSET keys 1 COPY 2 auth 3 z 4");
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d %s 0 5000 AUTH keys KEYS keys COPY auth z",
        node_port(target), "");
    node_expect(source, "0", "DBSIZE");
    node_expect(target, "[1, 2, 3, 4]", "MGET keys COPY auth z");
}

/* Opens a connection and sends a command, without waiting for the reply. */
static struct raw *open_and_send(struct node *node, const char *line)
{
    struct raw *raw = raw_open(node_port(node));
    cr_assert_not_null(raw);
    cr_assert(raw_send_text(raw, line));
    return raw;
}

/* A MIGRATE that can't finish: the test plays the target node, and does not reply. */
struct migration {
    struct raw *client; /* sent MIGRATE */
    int port, listener, target;
};

static struct migration migration_begin(struct node *node, const char *key, int timeout_ms)
{
    struct migration migration = {};
    migration.listener = raw_listen(&migration.port);
    migration.client = open_and_send(
        node, scratch_printf("MIGRATE 127.0.0.1 %d %s 0 %d\r\n", migration.port, key, timeout_ms));
    migration.target = accept(migration.listener, NULL, NULL);
    char first;
    cr_assert_eq(recv(migration.target, &first, 1, MSG_PEEK), 1); /* the keys have been sent */
    return migration;
}

static void send_replies(int fd, const char *replies)
{
    cr_assert_eq(send(fd, replies, strlen(replies), 0), (ssize_t)strlen(replies));
}

static void migration_end(struct migration *migration)
{
    if (migration->client)
        raw_close(migration->client);
    close(migration->target);
    close(migration->listener);
}

Test(migrate, keys_being_migrated_can_be_read_and_not_written)
{
    struct node *node = node_start("");
    node_expect(node, "OK", "MSET {t}key old {t}other old");
    struct migration migration = migration_begin(node, "{t}key", 10000);
    struct raw *writer = open_and_send(node, "SET {t}key new\r\n");
    node_expect(node, "OK", "SET {t}other new");
    node_expect(node, "old", "GET {t}key");
    cr_assert_eq(send(migration.target, "+OK\r\n-no\r\n", 10, 0), 10);
    raw_expect_next(migration.client, "-ERR Target instance replied with error: no\r\n");
    raw_expect_next(writer, "+OK\r\n");
    node_expect(node, "new", "GET {t}key");
    raw_close(writer);
    migration_end(&migration);
}

Test(migrate, flushall_deletes_keys_being_migrated)
{
    struct node *node = node_start("");
    node_expect(node, "OK", "SET key old");
    struct migration migration = migration_begin(node, "key", 10000);
    node_expect(node, "OK", "FLUSHALL");
    struct raw *writer = open_and_send(node, "SET key new\r\n");
    node_expect(node, "(nil)", "GET key");
    /* The target confirms the keys only now. The waiting SET creates a new key, which must stay. */
    cr_assert_eq(send(migration.target, "+OK\r\n+OK\r\n", 10, 0), 10);
    raw_expect_next(migration.client, "+OK\r\n");
    raw_expect_next(writer, "+OK\r\n");
    node_expect(node, "new", "GET key");
    raw_close(writer);
    migration_end(&migration);
}

static void expect_reply_after(
    struct node *node, const char *requests, int replies, const char *reply, const char *exists)
{
    node_expect(node, "OK", "SET key old");
    struct migration migration = migration_begin(node, "key", 60000);
    struct raw *other = open_and_send(node, requests);
    while (replies-- > 0)
        cr_assert_gt(raw_read_reply(other, (int)wait_limit(10000)).len, 0);
    cr_assert_eq(send(migration.target, "+OK\r\n+OK\r\n", 10, 0), 10);
    raw_expect_next(migration.client, reply);
    node_expect(node, exists, "EXISTS key");
    raw_close(other);
    migration_end(&migration);
}

Test(migrate, keeps_the_keys_only_if_the_role_has_changed)
{
    struct node *node = node_start("repl-diskless-sync-delay 0\n");
    expect_reply_after(node, "SWAPDB 2 3\r\n", 1, "+OK\r\n", "0");
    expect_reply_after(node, "PSYNC ? -1\r\n", 1, "+OK\r\n", "0"); /* a new replication ID */
    expect_reply_after(node, "REPLICAOF 127.0.0.1 1\r\nREPLICAOF NO ONE\r\n", 2,
        "-ERR this node's role changed during the migration: the keys may be on both nodes\r\n",
        "1");
}

/* Otherwise the key would remain on both sides, and come back after a client has deleted it. */
static void fail_over_while_migrating(struct node *primary, struct node *replica, bool in_cluster)
{
    node_expect(primary, "OK", "SET {b}key value");
    wait_until(20000, node_in_sync(replica, primary));
    struct migration migration = migration_begin(primary, "{b}key", 60000);
    if (in_cluster) /* as operators do; it must not hold the deletion back */
        node_expect(primary, "OK", "CLIENT PAUSE 60000 WRITE");
    node_expect(in_cluster ? replica : primary, "OK", in_cluster ? "CLUSTER FAILOVER" : "FAILOVER");
    wait_until(
        20000, node_log_has(primary, in_cluster ? "Manual failover req" : "Failover started"));
    assert_for(300, node_has_role(replica, "slave"));
    /* In a cluster, the source also asks for the target's replicas. */
    send_replies(migration.target, in_cluster ? "+OK\r\n+OK\r\n-ERR\r\n" : "+OK\r\n+OK\r\n");
    raw_expect_next(migration.client, "+OK\r\n");
    wait_until(20000, node_has_role(replica, "master"));
    node_expect(replica, "0", "DBSIZE");
    migration_end(&migration);
}

Test(migrate, a_manual_failover_waits_for_the_keys_in_transit)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\n");
    fail_over_while_migrating(cluster->nodes[0], cluster->nodes[1], true);
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    fail_over_while_migrating(
        primary, node_start("replicaof 127.0.0.1 %d\n", node_port(primary)), false);
}

/* The end of MIGRATE is no client's write, so the waiter is admitted by itself. */
Test(migrate, a_waiter_for_the_key_is_not_served_while_writes_are_stopped)
{
    static const char *const stops[][2] = { { "CLIENT PAUSE 60000 WRITE", "CLIENT UNPAUSE" },
        { "CONFIG SET min-replicas-to-write 1", "CONFIG SET min-replicas-to-write 0" } };
    struct node *node = node_start("");
    node_expect(node, "1", "RPUSH {t}to old");
    for (int i = 0; i < 2; i++) {
        struct raw *waiter = open_and_send(node, "BLMOVE {t}from {t}to LEFT LEFT 0\r\n");
        wait_until(10000, strstr(node_text(node, "INFO clients"), "total_blocking_keys:1"));
        struct migration migration = migration_begin(node, "{t}to", 60000);
        node_expect(node, "1", "RPUSH {t}from job");
        node_expect(node, "OK", stops[i][0]);
        wait_until(10000, i == 0 || strstr(node_text(node, "DEL none"), "NOREPLICAS"));
        cr_assert_eq(send(migration.target, "+OK\r\n-no\r\n", 10, 0), 10);
        raw_expect_next(migration.client, "-ERR Target instance replied with error: no\r\n");
        node_expect(node, "1", "LLEN {t}from");
        node_expect(node, "OK", stops[i][1]);
        raw_expect_next(waiter, "$3\r\njob\r\n");
        raw_close(waiter);
        migration_end(&migration);
    }
}

Test(migrate, client_may_disconnect_during_migrate)
{
    struct node *node = node_start("");
    node_expect(node, "OK", "SET key old");
    struct migration migration = migration_begin(node, "key", 300);
    raw_close(migration.client);
    migration.client = NULL;
    node_expect(node, "OK", "SET key new"); /* runs after the timeout of MIGRATE */
    node_expect(node, "new", "GET key");
    migration_end(&migration);
}

/* The target gets the values that the keys have at the place of MIGRATE in the transaction. They
 * are deleted here after the transaction. */
Test(migrate, keys_are_deleted_after_the_transaction)
{
    struct node *source = node_start(""), *target = node_start("");
    int port = node_port(target);
    node_expect(source, "OK", "MSET a 1 b 2 c 3");
    node_expect(source, "OK", "MULTI");
    node_expect(source, "QUEUED", "INCR a");
    node_expect(source, "QUEUED", "MIGRATE 127.0.0.1 %d a 0 5000", port);
    node_expect(source, "QUEUED", "DBSIZE");
    node_expect(source, "QUEUED", "CLIENT LIST ID 999999");
    node_expect(source, "QUEUED", "GET b");
    node_expect(source, "QUEUED", "MIGRATE 127.0.0.1 %d b 0 5000 COPY", port);
    node_expect(source, "QUEUED", "INCR b");
    node_expect(source, "QUEUED", "MIGRATE 127.0.0.1 %d c 0 5000", port);
    node_expect(source, "QUEUED", "INCR c");
    node_expect(source,
        "[2, OK, 2, , 2, OK, 3, -ERR MIGRATE deletes the moved keys after the transaction, but "
        "a later command may use them. Put MIGRATE at the end of the transaction, 4]",
        "EXEC");
    node_expect(source, "[(nil), 3, 4]", "MGET a b c");
    node_expect(target, "[2, 2, (nil)]", "MGET a b c");
    node_expect(source, "OK", "SET a 5");
    node_expect(source, "OK", "MULTI");
    node_expect(source, "QUEUED", "MIGRATE 127.0.0.1 %d a 0 5000", port);
    node_expect(source, "QUEUED", "SET d 1");
    node_expect(source,
        "[-ERR Target instance replied with error: BUSYKEY Target key name already exists., OK]",
        "EXEC");
    node_expect(source, "[5, 1]", "MGET a d");
}

/* Replies that come later from other threads must not reach a connection that is closed. */
Test(migrate, client_may_disconnect_during_its_transaction)
{
    struct node *source = node_start("");
    int port, fd = raw_listen(&port);
    node_expect(source, "OK", "MSET a 1 b 2");
    struct raw *raw = raw_open(node_port(source));
    raw_send_text(raw, scratch_printf("MULTI\r\nMIGRATE 127.0.0.1 %d a 0 300\r\nCLIENT LIST\r\n"
                                      "CLIENT PAUSE 100 WRITE\r\nCLIENT UNPAUSE\r\nINCR b\r\n"
                                      "EXEC\r\n",
                           port));
    wait_until(5000, strcmp(node_text(source, "GET b"), "3") == 0);
    raw_close(raw);
    node_expect(source, "OK", "SET a 2"); /* runs when the key is no longer being migrated */
    node_expect(source, "PONG", "PING");
    close(fd);
}

Test(migrate, waits_for_another_migrate_of_the_key)
{
    struct node *node = node_start(""), *target = node_start("");
    node_expect(node, "OK", "MSET key 1 other 2");
    struct migration migration = migration_begin(node, "key", 10000);
    struct raw *second = open_and_send(node,
        scratch_printf("MIGRATE 127.0.0.1 %d \"\" 0 10000 KEYS other key\r\n", node_port(target)));
    wait_until(5000, strcmp(node_text(target, "GET other"), "2") == 0);
    cr_assert_eq(send(migration.target, "+OK\r\n-no\r\n", 10, 0), 10);
    raw_expect_next(migration.client, "-ERR Target instance replied with error: no\r\n");
    raw_expect_next(second, "+OK\r\n");
    node_expect(node, "0", "DBSIZE");
    node_expect(target, "1", "GET key");
    raw_close(second);
    migration_end(&migration);
}

/* ---- Many keys, which are moved 250 at a time ---- */

enum { MANY = 3500 };

/* Sets key:0 and following to 0. */
static void set_many_keys(struct node *node)
{
    for (int i = 0; i < MANY; i++)
        client_queue(node_client(node), "SET key:%d 0", i);
    client_expect_success(node_client(node), MANY);
}

/* MIGRATE with all these keys. */
static const char *migrate_many_keys(int port, const char *options)
{
    static char line[MANY * 10 + 200];
    int len =
        snprintf(line, sizeof(line), "MIGRATE 127.0.0.1 %d \"\" 0 10000 %s KEYS", port, options);
    for (int i = 0; i < MANY; i++)
        len += snprintf(line + len, sizeof(line) - (size_t)len, " key:%d", i);
    snprintf(line + len, sizeof(line) - (size_t)len, "\r\n");
    return line;
}

static int64_t sum_of_keys(struct node *node)
{
    int64_t sum = 0;
    for (int i = 0; i < MANY; i++)
        client_queue(node_client(node), "GET key:%d", i);
    for (int i = 0; i < MANY; i++) {
        redisReply *reply = client_next_reply(node_client(node));
        cr_assert_not_null(reply);
        sum += reply->str ? atoll(reply->str) : 0;
        freeReplyObject(reply);
    }
    return sum;
}

/* A key that is written after it has moved is created again at the source. */
Test(migrate, loses_no_write_to_the_keys)
{
    struct node *source = node_start(""), *target = node_start("");
    set_many_keys(source);
    struct raw *raw = open_and_send(source, migrate_many_keys(node_port(target), ""));
    int64_t writes = 0;
    struct bytes reply;
    do {
        for (int i = 0; i < MANY; i++)
            client_queue(node_client(source), "INCR key:%d", i);
        client_expect_success(node_client(source), MANY);
        writes += MANY;
        reply = raw_read_reply(raw, 1);
    } while (reply.len == 0);
    cr_assert(bytes_equal(reply, BYTES("+OK\r\n")), "%s", raw_escape(reply));
    node_expect(target, scratch_printf("%d", MANY), "DBSIZE");
    cr_assert_eq(sum_of_keys(source) + sum_of_keys(target), writes);
    raw_close(raw);
}

static void confirm(int fd, int count)
{
    for (int i = 0; i < count; i++)
        cr_assert_eq(send(fd, "+OK\r\n", 5, 0), 5);
}

/* Only the keys of one piece can't be written meanwhile. */
Test(migrate, keeps_the_keys_that_the_target_has_not_confirmed)
{
    struct node *node = node_start("");
    int port, listener = raw_listen(&port);
    set_many_keys(node);
    struct raw *client = open_and_send(node, migrate_many_keys(port, ""));
    int target = accept(listener, NULL, NULL);
    struct raw *writer = open_and_send(node, "SET key:0 new\r\n");
    node_expect(node, "OK", "SET key:%d new", MANY - 1);
    node_expect(node, "0", "GET key:0");
    confirm(target, 1 + 1000); /* SELECT and a piece */
    raw_expect_next(writer, "+OK\r\n");
    confirm(target, 500);
    shutdown(target, SHUT_WR);
    raw_expect_next(client, "-IOERR error or timeout reading to target instance\r\n");
    node_expect(node, scratch_printf("%d", MANY - 1500 + 1), "DBSIZE");
    node_expect(node, "[new, (nil), (nil), 0, new]", "MGET key:0 key:999 key:1499 key:1500 key:%d",
        MANY - 1);
    raw_close(writer);
    raw_close(client);
    close(target);
    close(listener);
}

/* With COPY, SWAPDB does not wait for the piece that is being sent. */
Test(migrate, sends_no_keys_of_a_database_that_was_swapped_in)
{
    struct node *node = node_start("");
    int port;
    struct migration migration = { .listener = raw_listen(&port) };
    set_many_keys(node);
    migration.client = open_and_send(node, migrate_many_keys(port, "COPY"));
    migration.target = accept(migration.listener, NULL, NULL);
    node_expect(node, "OK", "SWAPDB 0 1");
    confirm(migration.target, 1 + 250);
    raw_expect_next(migration.client, "-ERR the database was swapped during the migration: the "
                                      "keys may be on both nodes\r\n");
    migration_end(&migration);
}

/* ---- Scripts ---- */

#define INCREMENT(key) "redis.log(redis.LOG_WARNING, 'it runs') return redis.call('incr', " key ")"

/* Sends requests with a script that increments `key`, while that is being migrated. The last reply
 * comes after the key has moved, and shows a new key. */
static void check_script(const char *requests, int replies, const char *last)
{
    struct node *node = node_start("");
    node_expect(node, "OK", "SET key 5");
    struct migration migration = migration_begin(node, "key", 10000);
    struct raw *writer = open_and_send(node, requests);
    wait_until(
        10000, node_info_number(node, "blocked_clients") == 2 || node_log_has(node, "it runs"));
    node_expect(node, "5", "GET key");
    confirm(migration.target, 2); /* SELECT, RESTORE */
    raw_expect_next(migration.client, "+OK\r\n");
    for (int i = 1; i < replies; i++)
        raw_read_reply(writer, 10000);
    raw_expect_next(writer, last);
    node_expect(node, "1", "GET key");
    raw_close(writer);
    migration_end(&migration);
}

Test(migrate, scripts_do_not_write_keys_being_migrated)
{
    check_script("EVAL \"" INCREMENT("KEYS[1]") "\" 1 key\r\n", 1, ":1\r\n");
    check_script("EVAL \"redis.call('incr', KEYS[1]) " INCREMENT("KEYS[2]") "\" 2 other key\r\n", 1,
        ":1\r\n");
    check_script(
        "EVAL \"redis.call('incr', KEYS[1]) " INCREMENT("'key'") "\" 1 other\r\n", 1, ":1\r\n");
    check_script("EVAL \"redis.call('keys', '*') " INCREMENT("'key'") "\" 0\r\n", 1, ":1\r\n");
}

Test(migrate, scripts_in_transactions_do_not_write_keys_being_migrated)
{
    check_script("MULTI\r\nEVAL \"" INCREMENT("KEYS[1]") "\" 1 key\r\nEXEC\r\n", 3, "*1\r\n:1\r\n");
    check_script("MULTI\r\nEVAL \"" INCREMENT("'key'") "\" 0\r\nINCR other\r\nEXEC\r\n", 4,
        "*2\r\n:1\r\n:1\r\n");
    check_script("MULTI\r\nKEYS *\r\nEVAL \"" INCREMENT("'key'") "\" 0\r\nEXEC\r\n", 4,
        "*2\r\n*0\r\n:1\r\n");
}

#define READER                                                                                     \
    "#!lua name=l\nredis.register_function{function_name='f', flags={'no-writes'}, "               \
    "callback=function() end}"
#define WRITER "#!lua name=l\\nredis.register_function('f', function() " INCREMENT("'key'") " end)"

/* The transaction must not keep the slot of `other`, which the MIGRATE needs to end, while its last
 * script waits for that end. `replies` come before the last one. */
static void check_reads_then_writes(const char *requests, int replies, const char *last)
{
    struct node *node = node_start("");
    int port, listener = raw_listen(&port);
    node_expect(node, "OK", "MSET other 4 key 5");
    node_expect(node, "l", "FUNCTION LOAD %s", READER);
    struct raw *client = open_and_send(
        node, scratch_printf("MIGRATE 127.0.0.1 %d \"\" 0 60000 KEYS other key\r\n", port));
    int target = accept(listener, NULL, NULL);
    struct raw *writer = open_and_send(node, requests);
    wait_until(
        10000, node_info_number(node, "blocked_clients") == 2 || node_log_has(node, "it runs"));
    confirm(target, 3); /* SELECT and both keys */
    raw_expect_next(client, "+OK\r\n");
    for (int i = 0; i < replies; i++)
        raw_read_reply(writer, 10000);
    raw_expect_next(writer, last);
    raw_close(writer);
    raw_close(client);
    close(target);
    close(listener);
}

Test(migrate, ends_beside_a_transaction_that_reads_one_key_and_writes_another)
{
    check_reads_then_writes(
        "MULTI\r\nEVAL_RO \"redis.log(redis.LOG_WARNING, 'it runs') return redis.call('exists', "
        "'other')\" 0\r\nEVAL \"" INCREMENT("'key'") "\" 0\r\nEXEC\r\n",
        3, "*2\r\n:0\r\n:1\r\n");
    check_reads_then_writes("MULTI\r\nFUNCTION LOAD REPLACE \"" WRITER
                            "\"\r\nFCALL f 1 other\r\nEXEC\r\n",
        3, "*2\r\n$1\r\nl\r\n:1\r\n");
}

/* The changes of role occupy all background threads until the script has ended. */
Test(migrate, a_script_that_waits_for_it_needs_no_background_thread)
{
    enum { CHANGES = 4 };
    struct node *node = node_start("");
    struct raw *changes[CHANGES];
    node_expect(node, "OK", "SET key 5");
    struct migration migration = migration_begin(node, "key", 60000);
    struct raw *writer = open_and_send(
        node, "EVAL \"redis.call('incr', KEYS[1]) " INCREMENT("'key'") "\" 1 other\r\n");
    wait_until(10000, node_log_has(node, "it runs"));
    for (int i = 0; i < CHANGES; i++)
        changes[i] = open_and_send(node, "REPLICAOF 127.0.0.1 1\r\n");
    node_wait_blocked(node, 1 + CHANGES);
    confirm(migration.target, 2); /* SELECT, RESTORE */
    raw_expect_next(writer, ":1\r\n");
    for (int i = 0; i < CHANGES; i++) {
        raw_expect_next(changes[i], "+OK\r\n");
        raw_close(changes[i]);
    }
    raw_close(writer);
    migration_end(&migration);
}

/* It holds the slot of a key that the same MIGRATE sends later. */
Test(migrate, goes_on_while_a_script_waits_for_it)
{
    struct node *node = node_start("");
    int port, listener = raw_listen(&port);
    set_many_keys(node);
    struct raw *client = open_and_send(node, migrate_many_keys(port, ""));
    int target = accept(listener, NULL, NULL);
    struct raw *writer = open_and_send(node,
        scratch_printf("EVAL \"redis.call('incr', KEYS[1]) " INCREMENT("'key:0'") "\" 1 key:%d\r\n",
            MANY - 1));
    wait_until(10000, node_log_has(node, "it runs"));
    confirm(target, 1 + MANY); /* SELECT and all keys */
    raw_expect_next(writer, ":1\r\n");
    raw_expect_next(client, "+OK\r\n");
    node_expect(node, "1", "DBSIZE");
    raw_close(writer);
    raw_close(client);
    close(target);
    close(listener);
}

/* Each script needs the slot of a key of each piece. So it must run between two pieces: the next
 * one does not begin before it. */
static void check_runs_between_pieces(const char *script)
{
    enum { PIECE = 250 };
    struct node *node = node_start("");
    int port, listener = raw_listen(&port), confirmed = 0;
    set_many_keys(node);
    struct raw *client = open_and_send(node, migrate_many_keys(port, ""));
    int target = accept(listener, NULL, NULL);
    struct raw *writer = open_and_send(node, script);
    confirm(target, 1); /* SELECT */
    for (; confirmed < MANY - PIECE && raw_read_reply(writer, 400).len == 0; confirmed += PIECE)
        confirm(target, PIECE);
    cr_expect_lt(confirmed, MANY - PIECE, "not answered before the last piece: %s", script);
    confirm(target, MANY - confirmed);
    raw_expect_next(client, "+OK\r\n");
    raw_close(writer);
    raw_close(client);
    close(target);
    close(listener);
}

Test(migrate, scripts_run_between_the_pieces)
{
    check_runs_between_pieces(
        "EVAL \"return 1\" 14 key:0 key:250 key:500 key:750 key:1000 key:1250 "
        "key:1500 key:1750 key:2000 key:2250 key:2500 key:2750 key:3000 "
        "key:3250\r\n");
    check_runs_between_pieces("EVAL \"return #redis.call('keys', 'x*')\" 0\r\n");
}

/* There are four threads that connect to them. */
Test(migrate, other_nodes_that_hang_hold_up_no_background_job)
{
    enum { MIGRATIONS = 4 };
    struct node *node = node_start("");
    struct raw *clients[MIGRATIONS];
    int targets[MIGRATIONS], port, listener = raw_listen(&port);
    for (int i = 0; i < MIGRATIONS; i++) {
        node_expect(node, "OK", "SET key:%d value", i);
        clients[i] = open_and_send(
            node, scratch_printf("MIGRATE 127.0.0.1 %d key:%d 0 600000\r\n", port, i));
    }
    for (int i = 0; i < MIGRATIONS; i++)
        targets[i] = accept(listener, NULL, NULL);
    node_expect(node, "OK", "MEMORY PURGE");
    for (int i = 0; i < MIGRATIONS; i++) {
        raw_close(clients[i]);
        close(targets[i]);
    }
    close(listener);
}

Test(migrate, a_later_script_of_the_transaction_does_not_write_the_keys)
{
    struct node *source = node_start(""), *target = node_start("");
    node_expect(source, "OK", "SET key 5");
    node_expect(source, "OK", "MULTI");
    node_expect(source, "QUEUED", "MIGRATE 127.0.0.1 %d key 0 5000", node_port(target));
    node_expect(source, "QUEUED", "EVAL %s 0", "return redis.call('incr', 'key')");
    node_expect(
        source, "[OK, -ERR A MIGRATE earlier in this transaction is moving the key*", "EXEC");
    node_expect(target, "5", "GET key");
}

/* Waits for the word in what the node sends. */
static void receive_word(int fd, const char *word)
{
    char bytes[4096];
    size_t len = 0;
    while (memmem(bytes, len, word, strlen(word)) == NULL) {
        ssize_t got = recv(fd, bytes + len, sizeof(bytes) - len, 0);
        cr_assert_gt(got, 0, "no %s", word);
        len += (size_t)got;
    }
}

/* At offset 9, with a replica that has acknowledged the offset ACKED, which is one digit. */
#define ROLE_WITH(ACKED)                                                                           \
    "*3\r\n$6\r\nmaster\r\n:9\r\n*1\r\n*3\r\n$9\r\n127.0.0.1\r\n$4\r\n7001\r\n$1\r\n" ACKED "\r\n"
#define ROLE_OF_PRIMARY ROLE_WITH("5")
/* With a replica at offset 5, and a tool at the offset ACKED. */
#define ROLE_WITH_TOOL(ACKED)                                                                      \
    "*3\r\n$6\r\nmaster\r\n:9\r\n*2\r\n*3\r\n$9\r\n127.0.0.1\r\n$1\r\n0\r\n$1\r\n" ACKED           \
    "\r\n*3\r\n$9\r\n127.0.0.1\r\n$4\r\n7001\r\n$1\r\n5\r\n"
#define ROLE_OF_REPLICA "*5\r\n$5\r\nslave\r\n$9\r\n127.0.0.1\r\n:7001\r\n$7\r\nconnect\r\n:-1\r\n"

/* Begins to move a key to a primary with a replica, up to the moment in which only the primary has
 * it. */
static struct migration begin_to_move_to_a_primary(struct node *node)
{
    node_expect(node, "OK", "SET key value");
    struct migration migration = migration_begin(node, "key", 10000);
    confirm(migration.target, 2); /* SELECT, RESTORE-ASKING */
    send_replies(migration.target, ROLE_OF_PRIMARY);
    receive_word(migration.target, "WAIT");
    node_expect(node, "value", "GET key");
    return migration;
}

/* Otherwise a replica that takes over from the target would lack them. */
Test(migrate, keeps_keys_until_a_replica_of_the_target_has_them)
{
    struct node *node = node_start_owner("");
    static const struct {
        const char *replies; /* to WAIT and ROLE */
        bool is_moved;
    } cases[] = {
        { ":1\r\n" ROLE_OF_PRIMARY, true },
        { ":0\r\n" ROLE_OF_PRIMARY ":1\r\n" ROLE_OF_PRIMARY, true },
        { ":1\r\n", true },
        { ":0\r\n*3\r\n$6\r\nmaster\r\n:9\r\n*0\r\n", true },
        { "-NOPERM\r\n" ROLE_OF_PRIMARY, true },
        { "", false },
        { ":0\r\n" ROLE_OF_PRIMARY, false },
        { ":0\r\n" ROLE_WITH("0"), true }, /* it is still loading its snapshot */
        { ":1\r\n" ROLE_WITH_TOOL("3"), true },
        { ":1\r\n" ROLE_WITH_TOOL("7"), false },
        { ":1\r\n" ROLE_WITH_TOOL("7") ":1\r\n", false },
        { ":1\r\n" ROLE_WITH_TOOL("7") ":2\r\n" ROLE_WITH_TOOL("7"), true },
        { "-ERR WAIT cannot be used with replica instances\r\n" ROLE_OF_REPLICA, false },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct migration migration = begin_to_move_to_a_primary(node);
        send_replies(migration.target, cases[i].replies);
        shutdown(migration.target, SHUT_WR);
        cr_assert_gt(raw_read_reply(migration.client, (int)wait_limit(10000)).len, 0);
        cr_expect_eq(node_integer(node, "EXISTS key"), !cases[i].is_moved, "case %zu", i);
        migration_end(&migration);
    }
}

/* A tool that reads the replication stream may itself be waiting for the key. */
Test(migrate, does_not_wait_for_a_tool)
{
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "SET key value");
    struct migration migration = migration_begin(node, "key", 10000);
    confirm(migration.target, 2); /* SELECT, RESTORE-ASKING */
    send_replies(migration.target,
        "*3\r\n$6\r\nmaster\r\n:9\r\n*1\r\n*3\r\n$9\r\n127.0.0.1\r\n$1\r\n0\r\n$1\r\n5\r\n");
    shutdown(migration.target, SHUT_WR);
    raw_expect_next(migration.client, "+OK\r\n");
    migration_end(&migration);
}

/* To give up would leave the key on both nodes, so that a client's DEL could be undone. */
Test(migrate, continues_without_a_silent_replica_until_that_has_caught_up, CASE_TEST)
{
    struct node *node = node_start_owner("");
    struct migration migration = begin_to_move_to_a_primary(node);
    while (node_integer(node, "EXISTS key") == 1) {
        char request[256];
        send_replies(migration.target, ":0\r\n" ROLE_OF_PRIMARY);
        wait_until(20000, recv(migration.target, request, sizeof(request), MSG_DONTWAIT) > 0 ||
                              node_integer(node, "EXISTS key") == 0);
    }
    raw_expect_next(migration.client, "+OK\r\n");
    for (int has_caught_up = 0; has_caught_up < 2; has_caught_up++) {
        node_expect(node, "OK", "SET key value");
        cr_assert(raw_send_text(migration.client,
            scratch_printf("MIGRATE 127.0.0.1 %d key 0 10000\r\n", migration.port)));
        receive_word(migration.target, "ROLE");
        send_replies(
            migration.target, has_caught_up ? "+OK\r\n" ROLE_WITH("9") : "+OK\r\n" ROLE_OF_PRIMARY);
        if (has_caught_up)
            receive_word(migration.target, "WAIT");
        else
            raw_expect_next(migration.client, "+OK\r\n");
    }
    migration_end(&migration);
}

/* A write waits for the lease. The key is in a slot of the first of two primaries. */
static bool has_lease(struct node *node)
{
    return strcmp(node_text(node, "DEL f"), "0") == 0;
}

/* The test plays the target's end of the connection, and leaves the key with its replica. */
Test(migrate, keys_that_were_not_confirmed_go_to_the_successor_of_the_target)
{
    struct cluster *cluster = cluster_start(2, 1, "repl-diskless-sync-delay 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *successor = cluster_replica_of(cluster, target);
    node_expect(source, "OK", "MSET {b}key value {b}late value");
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s TIMEOUT 0", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 3300 MIGRATING %s", node_id(target));
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {b}key 0 20000 COPY", node_port(target));
    struct migration migration = migration_begin(source, "{b}key", 20000);
    send_replies(migration.target, "+OK\r\n+OK\r\n" ROLE_OF_REPLICA);
    shutdown(migration.target, SHUT_WR);
    wait_until(20000, node_in_sync(successor, target));
    node_expect(successor, "OK", "CLUSTER FAILOVER");
    raw_expect_next(migration.client, "-IOERR error or timeout reading to target instance\r\n");
    node_expect(source, "1", "DBSIZE");
    node_expect(successor, "1", "DBSIZE");
    migration_end(&migration);

    /* After a partition, replies arrive that the target sent before it was replaced. */
    wait_until(20000, node_in_sync(target, successor) && cluster_sees(source, target, "slave"));
    node_expect(successor, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s TIMEOUT 0", node_id(source));
    migration = migration_begin(source, "{b}late", 20000);
    node_expect(target, "OK", "CLUSTER FAILOVER");
    wait_until(20000, cluster_sees(source, target, "master") && has_lease(source));
    send_replies(migration.target, "+OK\r\n+OK\r\n" ROLE_WITH("0") ":0\r\n" ROLE_WITH("0"));
    raw_expect_next(migration.client, "+OK\r\n");
    node_expect(target, "2", "DBSIZE");
    migration_end(&migration);
}

Test(migrate, replicas_and_the_file_lose_the_keys)
{
    struct node *source = node_start("appendonly yes\n"), *target = node_start("");
    struct node *replica = node_start_replica(source, "");
    wait_until(20000, node_in_sync(replica, source));
    set_many_keys(source);
    struct raw *raw = open_and_send(source, migrate_many_keys(node_port(target), ""));
    raw_expect_next(raw, "+OK\r\n");
    raw_expect(raw, ":1\r\n", "WAIT 1 10000");
    node_expect(replica, "0", "DBSIZE");
    node_kill(source);
    node_restart(source);
    node_expect(source, "0", "DBSIZE");
    raw_close(raw);
}

static void expect_reply_and_sizes(struct node *source, struct node *target, const char *options,
    const char *reply, int source_size, int target_size)
{
    struct raw *raw = open_and_send(source, migrate_many_keys(node_port(target), options));
    raw_expect_next(raw, reply);
    node_expect(source, scratch_printf("%d", source_size), "DBSIZE");
    node_expect(target, scratch_printf("%d", target_size), "DBSIZE");
    raw_close(raw);
}

Test(migrate, options_hold_for_all_of_many_keys)
{
    struct node *source = node_start(""), *target = node_start("requirepass secret\n");
    set_many_keys(source);
    node_expect(target, "OK", "AUTH secret");
    expect_reply_and_sizes(source, target, "AUTH wrong",
        "-ERR Target instance replied with error: WRONGPASS invalid username-password pair or user "
        "is disabled.\r\n",
        MANY, 0);
    node_expect(target, "OK", "MSET key:1 old key:2600 old");
    /* These two stay. */
    expect_reply_and_sizes(source, target, "AUTH secret",
        "-ERR Target instance replied with error: BUSYKEY Target key name already exists.\r\n", 2,
        MANY);
    expect_reply_and_sizes(source, target, "COPY REPLACE AUTH secret", "+OK\r\n", 2, MANY);
    node_expect(target, "[0, 0]", "MGET key:1 key:2600");
    expect_reply_and_sizes(source, target, "REPLACE AUTH secret", "+OK\r\n", 0, MANY);
    expect_reply_and_sizes(source, target, "AUTH secret", "+NOKEY\r\n", 0, MANY);
}

/* The node keeps the names where the request was read, and the commands after it stay with the
 * client. */
Test(migrate, commands_behind_one_with_many_keys_run_after_it)
{
    enum { WORDS = 7 };
    struct node *source = node_start(""), *target = node_start("");
    struct buffer text = {};
    struct bytes argv[WORDS + MANY] = { BYTES("MIGRATE"), BYTES("127.0.0.1"),
        bytes_of(scratch_printf("%d", node_port(target))), BYTES(""), BYTES("0"), BYTES("60000"),
        BYTES("KEYS") };
    for (int i = 0; i < MANY; i++)
        argv[WORDS + i] = bytes_of(scratch_printf("key:%d", i));
    struct raw *raw = raw_open(node_port(source));
    for (int round = 0; round < 2; round++) {
        set_many_keys(source);
        buffer_append_text(&text, "PING\r\n");
        resp_write_command(&text, argv, WORDS + MANY);
        buffer_append_text(&text, "DBSIZE\r\n*2\r\n$4\r\nECHO\r\n$5\r\nhe");
        cr_assert(raw_send(raw, text.data, text.len));
        raw_expect_next(raw, "+PONG\r\n");
        raw_expect_next(raw, "+OK\r\n");
        raw_expect_next(raw, ":0\r\n");
        cr_assert(raw_send_text(raw, "llo\r\n"));
        raw_expect_next(raw, "$5\r\nhello\r\n");
        node_expect(target, scratch_printf("%d", MANY), "DBSIZE");
        node_expect(target, "OK", "FLUSHALL");
        text.len = 0;
    }
    raw_close(raw);
    buffer_free(&text);
}

/* ---- What it costs the other clients ---- */

static double cpu_time(struct node *node)
{
    return atof(node_info(node, "used_cpu_user")) + atof(node_info(node, "used_cpu_sys"));
}

/* Sets `count` keys of one slot, and moves them with one command. Returns the CPU time that the
 * node has used for that; in seconds. */
static double move_keys(struct node *source, struct node *target, int count)
{
    enum { WORDS = 7 };
    const char **argv = calloc((size_t)count + WORDS, sizeof(*argv));
    const char *words[WORDS] = { "MIGRATE", "127.0.0.1", scratch_printf("%d", node_port(target)),
        "", "0", "60000", "KEYS" };
    memcpy(argv, words, sizeof(words));
    for (int i = 0; i < count; i++) {
        argv[WORDS + i] = scratch_printf("{slot}%d", i);
        client_queue(node_client(source), "SET %s v", argv[WORDS + i]);
    }
    client_expect_success(node_client(source), count);
    struct raw *raw = raw_open(node_port(source));
    double before = cpu_time(source);
    cr_assert(raw_send_command(raw, WORDS + count, argv));
    raw_expect_next(raw, "+OK\r\n");
    double used = cpu_time(source) - before;
    node_expect(source, "0", "DBSIZE");
    node_expect(target, scratch_printf("%d", count), "DBSIZE");
    node_expect(target, "OK", "FLUSHALL");
    raw_close(raw);
    free(argv);
    return used;
}

/* The most keys that one DEL in the append-only file has. They were deleted while others waited. */
static long find_largest_deletion(struct node *node)
{
    long largest = 0;
    size_t len;
    const char *path = file_find(node_folder(node), ".incr.aof"), *text = file_read(path, &len);
    for (const char *at = text;
        (at = memmem(at, len - (size_t)(at - text), "\r\n$3\r\nDEL\r\n", 11)); at++) {
        const char *start = at;
        while (*start != '*')
            start--;
        long keys = atol(start + 1) - 1;
        largest = keys > largest ? keys : largest;
    }
    return largest;
}

/* Others wait while a piece of the keys is copied and deleted. So there must be many pieces, and
 * none may cost more because there are many. */
Test(migrate, moves_100000_keys_in_small_pieces)
{
    enum { PIECE = 1000 };
    const int many = test_amount(100 * PIECE, 20 * PIECE), some = many / 10;
    struct node *source = node_start("appendonly yes\n"), *target = node_start("");
    bool is_linear = false;
    for (int i = 0; i < 4 && !is_linear; i++) { /* other processes can inflate CPU time, too */
        double few = move_keys(source, target, some), all = move_keys(source, target, many);
        fprintf(stderr, "CPU time of %d keys: %.3f s, of %d keys: %.3f s\n", some, few, many, all);
        is_linear = all / many < 3 * few / some;
    }
    cr_expect(is_linear);
    long largest = find_largest_deletion(source);
    cr_expect(largest > 0 && largest <= PIECE, "%ld keys were deleted at once", largest);
}
