/* The fields of INFO and CLUSTER INFO that Redis 7.0 does not have: each follows what it counts. */
#include "tests/support/cluster.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

TestSuite(info, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

static void expect_soon(struct node *node, const char *field, int64_t value)
{
    cr_assert(wait_for(10000, node_info_number(node, field) == value), "%s is %lld, not %lld",
        field, (long long)node_info_number(node, field), (long long)value);
}

static int clients_of_worker(struct node *node, int worker)
{
    const char *line =
        info_field(node_text(node, "INFO threads"), scratch_printf("io_thread_%d", worker));
    cr_assert_not_null(line);
    return atoi(line + strlen("clients="));
}

Test(info, counts_what_clients_subscribe_to_watch_and_wait_for)
{
    struct node *node = node_start("io-threads 2\n");
    struct raw *subscriber = raw_open_subscriber(node_port(node), "SUBSCRIBE a");
    struct raw *one = raw_open(node_port(node)), *other = raw_open(node_port(node));
    raw_expect(subscriber, "*3\r\n$10\r\npsubscribe\r\n$1\r\nb\r\n:2\r\n", "PSUBSCRIBE b");
    expect_soon(node, "pubsub_clients", 1);
    raw_expect(one, "+OK\r\n", "WATCH a b");
    raw_expect(other, "+OK\r\n", "WATCH b c");
    expect_soon(node, "watching_clients", 2);
    expect_soon(node, "total_watched_keys", 3);
    raw_expect(one, "+OK\r\n", "UNWATCH");
    expect_soon(node, "watching_clients", 1);
    expect_soon(node, "total_watched_keys", 2);
    node_expect(node, "OK", "XGROUP CREATE stream group $ MKSTREAM");
    cr_assert(raw_send_text(one, "BLPOP a b 0\r\n"));
    cr_assert(raw_send_text(other, "XREADGROUP GROUP group me BLOCK 0 STREAMS stream >\r\n"));
    expect_soon(node, "total_blocking_keys", 3);
    expect_soon(node, "total_blocking_keys_on_nokey", 1);
    wait_until(10000, clients_of_worker(node, 0) + clients_of_worker(node, 1) == 4);
    raw_close(subscriber);
    raw_close(one);
    raw_close(other);
    const char *fields[] = { "pubsub_clients", "watching_clients", "total_watched_keys",
        "total_blocking_keys", "total_blocking_keys_on_nokey" };
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
        expect_soon(node, fields[i], 0);

    node_expect(node, "OK", "CLIENT PAUSE 1000000 WRITE");
    cr_expect(node_info_is(node, "paused_reason", "client_pause"));
    int64_t left = node_info_number(node, "paused_timeout_milliseconds");
    cr_expect(left > 0 && left <= 1000000);
    node_expect(node, "OK", "CLIENT UNPAUSE");
    cr_expect(node_info_is(node, "paused_reason", "none"));
    expect_soon(node, "paused_timeout_milliseconds", 0);
}

Test(info, counts_clients_that_exceed_their_buffer_limits)
{
    struct node *node =
        node_start("client-query-buffer-limit 1mb\nclient-output-buffer-limit normal 1mb 0 0\n");
    struct client *client = client_open(node_port(node));
    cr_expect_null(client_try(client, "SET k %s", scratch_printf("%02000000d", 0)));
    expect_soon(node, "client_query_buffer_limit_disconnections", 1);
    expect_soon(node, "client_output_buffer_limit_disconnections", 0);
    node_expect(node, "2000001", "SETRANGE k 2000000 x");
    cr_expect_null(client_try(client, "GET k"));
    expect_soon(node, "client_output_buffer_limit_disconnections", 1);
    node_expect(node, "OK", "CONFIG SET client-output-buffer-limit %s", "normal 10 0 0");
    expect_soon(node, "client_output_buffer_limit_disconnections", 1); /* INFO is below 16 KB */
    node_expect(node, "OK", "CONFIG RESETSTAT");
    expect_soon(node, "client_query_buffer_limit_disconnections", 0);
    client_close(client);
}

Test(info, counts_expiry_failed_saves_and_the_time_of_event_loops)
{
    int64_t started = time(NULL);
    struct node *node = node_start("enable-debug-command yes\n");
    node_expect(node, "OK", "SET k v PX 1");
    node_expect(node, "1", "HSETEX h PX 1 FIELDS 2 a 1 b 2");
    expect_soon(node, "expired_keys_active", 1);
    int64_t expired = node_info_number(node, "expired_keys");
    node_expect(node, "OK", "SET past value");
    node_expect(node, "OK", "SET past value PXAT 1");
    expect_soon(node, "expired_keys", expired + 1);
    expect_soon(node, "expired_subkeys_active", 2);
    expect_soon(node, "expired_fields", 2);
    cr_expect_geq(node_info_number(node, "used_memory_peak_time"), started);
    cr_expect(node_info_is(node, "server_mode", "standalone"));

    cr_assert_eq(mkdir(node_path(node, "dump.rdb"), 0700), 0);
    node_expect(node, "-ERR*", "SAVE");
    node_expect(node, "-ERR*", "SAVE");
    expect_soon(node, "rdb_saves_consecutive_failures", 2);
    cr_assert_eq(rmdir(node_path(node, "dump.rdb")), 0);
    node_expect(node, "OK", "SAVE");
    expect_soon(node, "rdb_saves_consecutive_failures", 0);

    const char *fields[] = { "eventloop_cycles", "eventloop_duration_sum",
        "eventloop_duration_cmd_sum" };
    const int64_t least[] = { 1, 15000, 15000 };
    const char *before = node_text(node, "INFO stats");
    node_expect(node, "OK", "DEBUG SLEEP 0.02");
    for (int i = 0; i < 3; i++)
        wait_until(
            10000, node_info_number(node, fields[i]) - info_number(before, fields[i]) >= least[i]);
    wait_until(
        10000, info_number(node_text(node, "INFO debug"), "eventloop_duration_max") >= 15000);
    const char *debug = node_text(node, "INFO debug");
    cr_expect_geq(info_number(debug, "eventloop_cmd_per_cycle_max"), 1);
    cr_expect_eq(info_number(debug, "eventloop_duration_aof_sum"), 0);
    wait_until(
        10000, info_number(node_text(node, "INFO debug"), "eventloop_duration_cron_sum") > 0);
    wait_until(10000, node_info_number(node, "instantaneous_eventloop_cycles_per_sec") > 0);
    wait_until(10000, node_info_number(node, "instantaneous_eventloop_duration_usec") > 0);
    wait_until(10000, atof(node_info(node, "used_active_time_main_thread")) > 0);
}

static int64_t cluster_field(struct node *node, const char *field)
{
    return info_number(node_text(node, "CLUSTER INFO"), field);
}

Test(info, of_the_cluster_counts_bytes_and_failing_nodes)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *one = cluster->nodes[0], *other = cluster->nodes[1];
    cr_expect_eq(cluster_field(one, "cluster_stats_pubsub_bytes_sent"), 0);
    node_expect(one, "0", "PUBLISH channel %s", scratch_printf("%010000d", 0));
    wait_until(10000, cluster_field(one, "cluster_stats_pubsub_bytes_sent") > 10000);
    int64_t sent = cluster_field(one, "cluster_stats_pubsub_bytes_sent");
    wait_until(10000, cluster_field(other, "cluster_stats_pubsub_bytes_received") == sent);
    cr_expect_gt(cluster_field(one, "cluster_stats_bytes_sent"), sent);
    cr_expect_gt(cluster_field(other, "cluster_stats_bytes_received"), sent);
    cr_expect_eq(info_number(node_text(one, "INFO cluster_info"), "cluster_known_nodes"), 2);
    node_kill(other);
    wait_until(10000, cluster_field(one, "cluster_voting_nodes_pfail") == 1);
    cr_expect_eq(cluster_field(one, "cluster_nodes_pfail"), 1);
    cr_expect_eq(cluster_field(one, "cluster_nodes_fail"), 0); /* one of two is no majority */
}

static void expect_timed_hashes(struct node *node, const char *database, int count)
{
    const char *line = node_info(node, database),
               *field = line ? strstr(line, ",subexpiry=") : NULL;
    cr_expect_eq(field ? atoi(field + strlen(",subexpiry=")) : 0, count, "%s: %s", database, line);
}

Test(info, keyspace_counts_hashes_with_fields_that_expire)
{
    static const struct {
        const char *command;
        int count;
    } steps[] = { { "SET stays v", 0 }, { "HSETEX a EX 1000 FIELDS 2 f v g v", 1 },
        { "HPERSIST a FIELDS 1 f", 1 }, { "EXPIRE a 1000", 1 }, { "COPY a b", 2 },
        { "HSET a g v", 1 }, { "HEXPIRE a 1000 FIELDS 1 f", 2 }, { "RENAME b c", 2 },
        { "DEBUG RELOAD", 2 }, { "HDEL a f", 1 }, { "COPY c a REPLACE", 2 }, { "SET a text", 1 },
        { "COPY c d", 2 }, { "DEL d", 1 }, { "COPY c d", 2 }, { "MOVE d 1", 1 }, { "COPY c d", 2 },
        { "SWAPDB 0 1", 1 }, { "FLUSHDB", 0 }, { "SET stays v", 0 }, { "SWAPDB 0 1", 2 } };
    if (!server_is_slotd())
        cr_skip_test("redis-server 7.0 has no fields that expire");
    struct node *node = node_start("enable-debug-command yes\n");
    for (size_t i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
        cr_assert_neq(node_text(node, steps[i].command)[0], '-', "%s", steps[i].command);
        expect_timed_hashes(node, "db0", steps[i].count);
    }
    expect_timed_hashes(node, "db1", 0);
    node_expect(node, "[1]", "HPEXPIRE c 1 FIELDS 1 g");
    wait_until(10000, node_integer(node, "HLEN c") == 1);
    expect_timed_hashes(node, "db0", 1);
}

Test(info, counts_evicted_scripts)
{
    struct node *node = node_start("");
    for (int i = 0; i < 503; i++)
        client_queue(node_client(node), "EVAL %s 0", scratch_printf("return %d", i));
    client_expect_success(node_client(node), 503);
    cr_expect_eq(node_info_number(node, "evicted_scripts"), 3);
}

Test(info, has_the_memory_of_the_scripting_engine_and_the_allocator)
{
    struct node *node = node_start("");
    node_expect(node, "1", "EVAL %s 0", "return 1");
    const char *text = node_text(node, "INFO everything");
    cr_expect_eq(info_number(text, "engines_count"), 1);
    cr_expect_gt(info_number(text, "engines_total_used_memory"), 0);
    cr_expect_gt(info_number(text, "engines_total_memory_overhead"), 0);
    cr_expect_geq(info_number(text, "allocator_muzzy"), 0);
    cr_expect_null(info_field(text, "cluster_state"));
}

static int64_t used_memory(struct node *node, const char *sections)
{
    return info_number(node_text(node, scratch_printf("INFO %s", sections)), "used_memory");
}

Test(info, used_memory_does_not_include_the_other_sections)
{
    struct node *node = node_start("");
    wait_until(10000, llabs(used_memory(node, "default") - used_memory(node, "memory")) < 512);
}

Test(info, listeners_are_named)
{
    struct node *node = node_start("unixsocket node.sock\n");
    cr_expect(node_info_is(
        node, "listener0", scratch_printf("name=tcp,bind=127.0.0.1,port=%d", node_port(node))));
    cr_expect(node_info_is(node, "listener1", "name=unix,bind=node.sock"));
}
