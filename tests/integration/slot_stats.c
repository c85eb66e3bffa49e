/* CLUSTER SLOT-STATS: the numbers for each slot, their order, and errors. */
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <stdlib.h>
#include <string.h>

TestSuite(slot_stats, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

/* The slots of the keys "a", "b" and "c". */
enum { A = 15495, B = 3300, C = 7365 };

static long slot_number(struct node *node, int slot, const char *name)
{
    const char *text = node_text(node, "CLUSTER SLOT-STATS SLOTSRANGE %d %d", slot, slot);
    const char *at = strstr(text, name);
    return at ? atol(at + strlen(name) + 2) : -1;
}

Test(slot_stats, without_the_directive_only_keys_and_memory_are_counted)
{
    struct node *node = node_start_owner("io-threads 2\n");
    node_expect(node, "OK", "MSET {a}1 x {a}2 y {a}3 z");
    node_expect(node, "OK", "SET b x");
    cr_expect_eq(slot_number(node, A, "key-count"), 3);
    cr_expect_gt(slot_number(node, A, "memory-bytes"), 3 * 20);
    cr_expect_eq(slot_number(node, C, "memory-bytes"), 0);
    cr_expect_eq(slot_number(node, A, "cpu-usec"), -1);
    node_expect(node, "[[15495, [key-count, 3, memory-bytes, *",
        "CLUSTER SLOT-STATS ORDERBY key-count LIMIT 1");
    node_expect(node, "[[0, [key-count, 0, *", "CLUSTER SLOT-STATS ORDERBY KEY-COUNT ASC LIMIT 2");
    node_expect(
        node, "-ERR Unrecognized sort metric for ORDERBY.", "CLUSTER SLOT-STATS ORDERBY cpu-usec");
}

Test(slot_stats, time_and_network_bytes_are_counted)
{
    struct node *node = node_start_owner("cluster-slot-stats-enabled yes\nio-threads 2\n");
    node_expect(node, "OK", "SET a 0123456789");
    for (int i = 0; i < 100; i++)
        node_expect(node, "0123456789", "GET a");
    /* The bytes of "*2 $3 GET $1 a" and of "$10 0123456789", with all CR LF. */
    long in = slot_number(node, A, "network-bytes-in"),
         out = slot_number(node, A, "network-bytes-out");
    cr_expect_eq(in, 100 * 20 + 4 + 9 + 7 + 17, "%ld bytes in", in);
    cr_expect_eq(out, 100 * 17 + 5, "%ld bytes out", out);
    cr_expect_eq(slot_number(node, A, "commands"), 101);
    cr_expect_gt(slot_number(node, A, "cpu-usec"), 0);
    cr_expect_eq(slot_number(node, B, "cpu-usec"), 0);
    node_expect(node, "OK", "MULTI");
    node_expect(node, "QUEUED", "GET c");
    node_expect(node, "[(nil)]", "EXEC");
    cr_expect_eq(slot_number(node, C, "network-bytes-out"), 5);
    node_expect(node, "[[15495, *", "CLUSTER SLOT-STATS ORDERBY network-bytes-in LIMIT 3 DESC");
    char busiest[16]; /* a preemption can make the one GET take longer than the hundred */
    long of_a = slot_number(node, A, "cpu-usec"), of_c = slot_number(node, C, "cpu-usec");
    snprintf(busiest, sizeof(busiest), "[[%d, *", of_a > of_c ? A : C);
    node_expect(node, busiest, "CLUSTER SLOT-STATS ORDERBY cpu-usec");
    node_expect(node, "[[15495, *", "CLUSTER SLOT-STATS ORDERBY memory-bytes");
    node_expect(node, "OK", "CONFIG RESETSTAT");
    cr_expect_eq(slot_number(node, A, "network-bytes-in"), 0);
    node_expect(node, "OK", "CONFIG SET cluster-slot-stats-enabled no");
    node_expect(node, "0123456789", "GET a");
    node_expect(node, "OK", "CONFIG SET cluster-slot-stats-enabled yes");
    cr_expect_eq(slot_number(node, A, "network-bytes-in"), 0);

    /* An inline request, with a replica. GETSET is replicated as SET, which has 27 bytes. */
    struct raw *raw = raw_open(node_port(node)), *replica = raw_open(node_port(node));
    raw_send_text(replica, "SYNC\r\n");
    wait_until(10000, strstr(node_text(node, "INFO replication"), "state=online"));
    raw_expect(raw, "+OK\r\n", "SET b 1");
    cr_expect_eq(slot_number(node, B, "network-bytes-in"), 9);
    cr_expect_eq(slot_number(node, B, "network-bytes-out"), 5 + 27);
    node_expect(node, "1", "GETSET b 2");
    cr_expect_eq(slot_number(node, B, "network-bytes-out"), 5 + 27 + 7 + 27);
    raw_close(raw);
    raw_close(replica);
}

Test(slot_stats, scripts_messages_and_blocked_clients_count_for_their_slot)
{
    struct node *node = node_start_owner("cluster-slot-stats-enabled yes\n");
    node_expect(node, "1", "EVAL %s 0", "redis.call('get', 'a') for i = 1, 1e5 do end return 1");
    const char *eval = strstr(node_info(node, "cmdstat_eval"), "usec=");
    cr_expect_eq(slot_number(node, A, "cpu-usec"), atol(eval + strlen("usec=")));
    cr_expect_eq(slot_number(node, A, "network-bytes-out"), 4);

    long commands = slot_number(node, A, "commands");
    node_expect(node, "(nil)", "EVAL %s 1 a",
        "#!lua flags=allow-cross-slot-keys\nreturn redis.call('get', 'a')");
    cr_expect_eq(slot_number(node, A, "commands"), commands + 2);
    cr_expect_eq(slot_number(node, A, "network-bytes-out"), 4);

    struct client *client = client_open(node_port(node));
    client_queue(client, "BLPOP b 0");
    client_flush(client);
    node_wait_blocked(node, 1);
    cr_expect_eq(slot_number(node, B, "commands"), 0); /* it counts when it ends */
    cr_expect_null(node_info(node, "cmdstat_blpop"));
    node_expect(node, "1", "LPUSH b v");
    client_expect_next(client, "[b, v]");
    cr_expect_eq(slot_number(node, B, "commands"), 2);
    cr_expect_eq(slot_number(node, B, "network-bytes-in"), 2 * 29);
    cr_expect_not_null(strstr(node_info(node, "cmdstat_blpop"), "calls=1,"));
    cr_expect_eq(slot_number(node, B, "network-bytes-out"), 4 + 18);

    client_expect(client, "[ssubscribe, c, 1]", "SSUBSCRIBE c");
    long before = slot_number(node, C, "network-bytes-out");
    node_expect(node, "1", "SPUBLISH c v");
    cr_expect_eq(slot_number(node, C, "network-bytes-out"), before + 4 + 32);
    client_close(client);

    node_expect(node, "OK", "CLUSTER DELSLOTS %d", A);
    node_expect(node, "OK", "CLUSTER ADDSLOTS %d", A);
    cr_expect_eq(slot_number(node, A, "cpu-usec"), 0);
}

Test(slot_stats, only_slots_of_this_shard_are_shown)
{
    struct node *node = node_start_owner("io-threads 1\n");
    node_expect(node, "OK", "CLUSTER DELSLOTSRANGE 0 16382");
    node_expect(node, "[[16383, [key-count, 0, memory-bytes, 0]]]",
        "CLUSTER SLOT-STATS SLOTSRANGE 0 16383");
    node_expect(
        node, "[[16383, [key-count, 0, memory-bytes, 0]]]", "CLUSTER SLOT-STATS ORDERBY key-count");
    node_expect(node, "[]", "CLUSTER SLOT-STATS SLOTSRANGE 5 7");
}

Test(slot_stats, wrong_arguments_are_refused)
{
    struct node *node = node_start_owner("io-threads 1\n");
    static const char *const slots[] = { "-1 5", "0 16384", "x 1", "1 x", "1.5 2" };
    for (size_t i = 0; i < sizeof(slots) / sizeof(*slots); i++)
        node_expect(node, "-ERR Invalid or out of range slot",
            scratch_printf("CLUSTER SLOT-STATS SLOTSRANGE %s", slots[i]));
    node_expect(node, "-ERR Start slot number 7 is greater than end slot number 3",
        "CLUSTER SLOT-STATS SLOTSRANGE 7 3");
    node_expect(node, "-ERR wrong number *", "CLUSTER SLOT-STATS");
    node_expect(node, "-ERR wrong number *", "CLUSTER SLOT-STATS SLOTSRANGE");
    node_expect(node, "-ERR unknown subcommand or wrong *", "CLUSTER SLOT-STATS SLOTSRANGE 1");
    node_expect(node, "-ERR unknown subcommand or wrong *", "CLUSTER SLOT-STATS BY x");
    node_expect(node, "-ERR Unrecognized sort *", "CLUSTER SLOT-STATS ORDERBY keys");
    node_expect(node, "-ERR Limit has to lie in *", "CLUSTER SLOT-STATS ORDERBY key-count LIMIT 0");
    node_expect(
        node, "-ERR Limit has to lie in *", "CLUSTER SLOT-STATS ORDERBY key-count LIMIT 16385");
    node_expect(node, "-ERR syntax error", "CLUSTER SLOT-STATS ORDERBY key-count LIMIT");
    node_expect(node, "-ERR syntax error", "CLUSTER SLOT-STATS ORDERBY key-count ASC DESC");
    node_expect(node, "-ERR syntax error", "CLUSTER SLOT-STATS ORDERBY key-count LIMIT 1 LIMIT 2");
    struct node *alone = node_start("cluster-enabled no\n");
    node_expect(alone, "-ERR This instance has cluster support disabled",
        "CLUSTER SLOT-STATS SLOTSRANGE 0 1");
}

/* ---- HOTKEYS ---- */

static void expect_hotkeys(struct node *node, const char *part)
{
    const char *report = node_text(node, "HOTKEYS GET");
    cr_expect(strstr(report, part), "%s is not in %s", part, report);
}

Test(slot_stats, hotkeys_adds_up_the_keys_of_all_workers)
{
    struct node *node = node_start_owner("io-threads 2\n");
    struct client *other = client_open(node_port(node));
    node_expect(node, "OK", "HOTKEYS START METRICS 2 CPU NET COUNT 3");
    node_expect(node, "OK", "SET a 1"); /* 27 + 5 bytes */
    client_expect(other, "1", "GET a"); /* 20 + 7 */
    client_expect(other, "OK", "MULTI");
    client_expect(other, "QUEUED", "MGET {b}1 {b}1"); /* 34 + 14 */
    client_expect(other, "QUEUED", "GET {b}2");       /* 23 + 5 */
    client_expect(other, "[[(nil), (nil)], (nil)]", "EXEC");
    node_expect(node, "1", "EVAL %s 1 c", "return redis.call('get', 'a')"); /* 64 + 7 */
    node_expect(node, "OK", "HOTKEYS STOP");
    node_expect(node, "1", "GET a");
    expect_hotkeys(node, "[[tracking-active, 0, sample-ratio, 1, selected-slots, [[0, 16383]], ");
    expect_hotkeys(node, "total-net-bytes, 206, by-cpu-time-us, [");
    expect_hotkeys(node, "by-net-bytes, [c, 71, a, 59, {b}1, 48]]]");
    client_close(other);
}

Test(slot_stats, hotkeys_samples_the_selected_slots_until_its_time_is_over)
{
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "HOTKEYS START METRICS 1 NET SAMPLE 4 SLOTS 3 15495 2 1");
    for (int i = 0; i < 400; i++)
        cr_assert(client_queue(node_client(node), "GET %s", i % 2 ? "a" : "b")); /* 25 bytes */
    client_expect_success(node_client(node), 400);
    expect_hotkeys(node, "selected-slots, [[1, 2], [15495]], ");
    expect_hotkeys(
        node, "all-commands-selected-slots, 5000, net-bytes-all-commands-all-slots, 10000");
    const char *keys = strstr(node_text(node, "HOTKEYS GET"), "by-net-bytes, [a, ");
    cr_assert_not_null(keys);
    cr_expect_lt(atoi(keys + strlen("by-net-bytes, [a, ")), 3000);
    node_expect(node, "OK", "HOTKEYS STOP");
    node_expect(node, "OK", "HOTKEYS START METRICS 1 NET DURATION 1");
    expect_hotkeys(node, "by-net-bytes, []");
    wait_until(10000, strstr(node_text(node, "INFO hotkeys"), "hotkeys-tracking-active:0"));
}
