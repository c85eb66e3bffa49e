/* Failovers while clients write: of primaries that are killed or paused, and manual ones.
 * Acknowledged writes are not lost, and the time without writes is measured. */
#include "common/slot.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/pushers.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <stdio.h>

TestSuite(failover, .init = nodes_begin, .fini = nodes_end, .timeout = 150);

enum { TIMEOUT_MS = 5000 };

/* The slots that node `primary` owned when the cluster was created. */
static unsigned first_slot(const struct cluster *cluster, int primary)
{
    return (unsigned)(primary * SLOT_COUNT / cluster->primaries);
}
static unsigned last_slot(const struct cluster *cluster, int primary)
{
    return first_slot(cluster, primary + 1) - 1;
}

/* A {tag} whose slot that node owned then. */
static const char *find_tag(const struct cluster *cluster, int primary)
{
    for (int i = 0;; i++) {
        const char *tag = scratch_printf("%d", i);
        unsigned slot = slot_of_key(bytes_of(tag));
        if (slot >= first_slot(cluster, primary) && slot <= last_slot(cluster, primary))
            return tag;
    }
}

static bool is_replica_of(struct node *node, struct node *primary)
{
    return node_has_role(node, "slave") &&
           node_info_number(node, "master_port") == node_port(primary);
}

/* Kills a primary. Its replica takes over, with all writes that were acknowledged at least a second
 * before the crash. Returns for how many ms its slots took no write. */
static int64_t replace_killed_primary(struct cluster *cluster, int shard)
{
    struct node *primary = cluster->nodes[shard], *replica = cluster->nodes[shard + 3];
    struct writer *writer =
        writer_start(cluster, &(struct writer_options){ .keys = 200, .pause_us = 5000 });
    writer_wait(writer, 600, 20000); /* takes at least 1.5 s */
    int64_t start = now_ms();
    node_kill(primary);
    wait_until(30000, node_has_role(replica, "master"));
    writer_wait(writer, 200, 20000);
    cluster_wait_ok(cluster, 30000);
    writer_stop(writer);
    int64_t gap = writer_longest_outage(
        writer, start - 1000, now_ms(), first_slot(cluster, shard), last_slot(cluster, shard));
    fprintf(stderr,
        "kill -9 of a primary: no write to its slots for %lld ms (node timeout %d ms)\n",
        (long long)gap, TIMEOUT_MS);
    cr_expect_eq(writer_count_lost(writer, start - 1000), 0);
    writer_free(writer);

    node_restart(primary);
    wait_until(30000, is_replica_of(primary, replica) && node_in_sync(primary, replica));
    cluster_wait_ok(cluster, 30000);
    cr_expect(node_same_data(replica, primary));
    return gap;
}

/* slotd can tell a crash from a network failure, so the time without writes is shorter than the
 * node timeout. Only a process that had not read everything may look like a network failure
 * (crash_detection.c), which happens on a slow machine; but not three times. */
Test(failover, killed_primary_is_replaced_within_the_node_timeout)
{
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-node-timeout %d\nappendonly yes\n", TIMEOUT_MS);
    int64_t gap = replace_killed_primary(cluster, 0);
    for (int shard = 1; shard < 3 && gap >= TIMEOUT_MS && server_is_slotd(); shard++)
        gap = replace_killed_primary(cluster, shard);
    if (server_is_slotd())
        cr_expect_lt(
            gap, TIMEOUT_MS, "a crash must be noticed at once, not after %lld ms", (long long)gap);
}

/* A paused primary does not answer, but its connections stay open: the others wait for the full
 * node timeout. */
Test(failover, paused_primary_is_replaced_after_the_node_timeout)
{
    enum { SILENT_TIMEOUT_MS = 3000 };
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout %d\n", SILENT_TIMEOUT_MS);
    struct node *primary = cluster->nodes[1], *replica = cluster->nodes[4];
    cluster_fill(cluster, "k", 1000);
    wait_until(10000, node_in_sync(replica, primary));
    int64_t start = now_ms();
    node_pause(primary);
    wait_until(30000, node_has_role(replica, "master"));
    int64_t took = now_ms() - start;
    fprintf(stderr, "a silent primary was replaced after %lld ms (node timeout %d ms)\n",
        (long long)took, SILENT_TIMEOUT_MS);
    cr_expect_geq(took, SILENT_TIMEOUT_MS);
    wait_until(20000, cluster_sees(cluster->nodes[0], primary, "fail"));
    node_resume(primary);
    wait_until(30000, is_replica_of(primary, replica));
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", 1000), 0);
    wait_until(10000, node_in_sync(primary, replica));
    cr_expect(node_same_data(replica, primary));
}

static bool sees_cluster_ok(struct node *node)
{
    return strstr(node_text(node, "CLUSTER INFO"), "cluster_state:ok") != NULL;
}

/* Kills nodes, and starts them when they count as failed and were not replaced. Returns how many ms
 * the cluster needs to serve all slots again, from when the primary answers. */
static int64_t restart_failed_nodes(
    struct cluster *cluster, struct node *primary, struct node *replica)
{
    struct node *other = cluster->nodes[1];
    if (replica)
        node_kill(replica); /* first, or it could be elected in between */
    node_kill(primary);
    wait_until(20000, cluster_sees(other, primary, "fail") && !sees_cluster_ok(other));
    if (replica)
        node_restart(replica);
    node_restart(primary);
    int64_t start = now_ms();
    wait_until(10000, sees_cluster_ok(primary) && sees_cluster_ok(other));
    cr_expect(node_has_role(primary, "master"));
    return now_ms() - start;
}

/* What is promised is one second, and not two more node timeouts as with Redis. It normally takes
 * half of it. On a busy machine it may take longer once, but not three times. */
static void expect_back_at_once(struct cluster *cluster, struct node *primary, struct node *replica)
{
    int64_t limit = wait_limit(1000), took = limit;
    for (int i = 0; i < 3 && took >= limit; i++) {
        took = restart_failed_nodes(cluster, primary, replica);
        fprintf(stderr, "back after %lld ms\n", (long long)took);
    }
    cr_expect_lt(took, limit);
}

Test(failover, primary_without_a_successor_is_back_at_once, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-node-timeout 2000\ncluster-replica-no-failover yes\n");
    expect_back_at_once(cluster, cluster->nodes[0], NULL);
}

Test(failover, shard_that_was_dead_is_back_at_once, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 2000\n");
    expect_back_at_once(cluster, cluster->nodes[0], cluster->nodes[3]);
}

/* Whether the node has heard how much the primary has written. */
static bool knows_offset_of(struct node *node, struct node *primary)
{
    const char *offset = node_info(primary, "master_repl_offset");
    return strstr(node_text(node, "CLUSTER SHARDS"),
               scratch_printf("replication-offset, %s,", offset)) != NULL;
}

Test(failover, a_node_shows_its_own_offset_at_once)
{
    struct node *node = node_start_owner("appendonly yes\n");
    node_expect(node, "OK", "SET k v");
    cr_expect_gt(node_info_number(node, "master_repl_offset"), 0);
    cr_expect(knows_offset_of(node, node));
}

/* Its replica lacks writes, so it has the node timeout to come back with them. */
Test(failover, restarted_primary_keeps_writes_that_its_replica_lacks)
{
    enum { KEYS = 300, VALUE = 100 * 1000 };
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 30000\nappendonly yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    const char *tag = find_tag(cluster, 0), *value = scratch_printf("%0*d", VALUE, 1);
    node_pause(replica);
    for (int i = 0; i < KEYS; i++)
        node_expect(primary, "OK", "SET {%s}%d %s", tag, i, value);
    for (int i = 1; i < 3; i++)
        wait_until(20000, knows_offset_of(cluster->nodes[i], primary));
    node_kill(primary);
    node_resume(replica);
    assert_for(1500, !node_has_role(replica, "master"));
    node_restart(primary);
    wait_until(10000, sees_cluster_ok(primary));
    cr_expect(node_has_role(primary, "master"));
    cr_expect_eq(node_integer(primary, "DBSIZE"), KEYS);
}

/* The replica has received the last write, but needs longer to apply those before it than the
 * others need to notice the crash. */
Test(failover, replica_applies_all_that_it_has_received_before_it_takes_over, LONG_TEST)
{
    /* It waits for its remaining writes for one node timeout at most. */
    enum { MEMBERS = 5000, WORK_MS = 1500 };
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 15000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    const char *tag = find_tag(cluster, 0),
               *fill = "for i = 1, ARGV[1] do redis.call('SADD', KEYS[1], 'member' .. i) end";
    node_expect(primary, "(nil)", "EVAL %s 1 {%s}s %d", fill, tag, MEMBERS);
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    int64_t start = now_ms();
    while (now_ms() - start < WORK_MS)
        node_integer(primary, "SUNIONSTORE {%s}d {%s}s", tag, tag);
    node_expect(primary, "OK", "SET {%s}last 1", tag);
    node_kill(primary);
    node_resume(replica);
    /* It says that the cluster is down until it knows that it has won. */
    wait_until(40000,
        node_has_role(replica, "master") && node_text(replica, "GET {%s}last", tag)[0] != '-');
    node_expect(replica, "1", "GET {%s}last", tag);
}

/* Clients try to write to it from the moment at which it starts again. */
static void replace_and_restart(struct node *primary, struct node *replica, const char *tag)
{
    node_kill(primary);
    wait_until(20000, node_has_role(replica, "master"));
    struct pushers *pushers = pushers_start(
        primary, &(struct pushers_options){ .list = scratch_printf("{%s}", tag), .clients = 8 });
    node_launch(primary);
    wait_until(20000, node_info_is(primary, "master_link_status", "up"));
    pushers_stop(pushers);
    long taken = pushers_acknowledged(pushers);
    cr_expect_eq(taken, 0, "the old primary has taken %ld writes", taken);
    pushers_free(pushers);
}

Test(failover, replaced_primary_takes_no_write_when_it_starts_again)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 3000\n");
    const char *tag = find_tag(cluster, 0);
    for (int round = 0; round < test_amount(2, 1); round++) {
        replace_and_restart(cluster->nodes[0], cluster->nodes[3], tag);
        replace_and_restart(cluster->nodes[3], cluster->nodes[0], tag);
    }
}

enum { TURNS = 2 }; /* there and back */

static void manual_failover(const char *option, bool lossless)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 15000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    struct writer *writer =
        writer_start(cluster, &(struct writer_options){ .keys = 200, .reply_ms = 10000 });
    writer_wait(writer, 400, 20000);
    int64_t starts[TURNS + 1] = {};
    for (int turn = 0; turn < TURNS; turn++) {
        starts[turn] = now_ms();
        node_expect(
            replica, "OK", option[0] != 0 ? "CLUSTER FAILOVER %s" : "CLUSTER FAILOVER", option);
        wait_until(20000, node_has_role(replica, "master") && is_replica_of(primary, replica));
        writer_wait(writer, 400, 20000);
        cluster_wait_ok(cluster, 20000);
        wait_until(20000, cluster_sees(replica, primary, "slave"));
        struct node *swap = primary;
        primary = replica;
        replica = swap;
    }
    starts[TURNS] = now_ms();
    writer_stop(writer);
    for (int turn = 0; turn < TURNS; turn++)
        fprintf(stderr, "manual failover %s: no write to its slots for %lld ms\n", option,
            (long long)writer_longest_outage(writer, starts[turn], starts[turn + 1],
                first_slot(cluster, 0), last_slot(cluster, 0)));
    struct writer_report report = writer_report(writer);
    cr_expect_eq(report.errors, 0, "%ld errors, the first: %s", report.errors, report.first_error);
    /* A write that the new primary may lack is not acknowledged. Without TAKEOVER, that happens
     * only if its worker gets no CPU during the whole failover: not to both threads in each
     * turn. */
    bool withheld =
        (node_log_has(primary, "without a reply") || node_log_has(replica, "without a reply")) &&
        (!lossless || report.broken < 2 * TURNS);
    cr_expect(report.broken == 0 || withheld, "%ld broken connections", report.broken);
    if (lossless)
        cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0);
    wait_until(10000, node_in_sync(replica, primary));
    cr_expect(node_same_data(primary, replica));
    writer_free(writer);
}

Test(failover, manual_failover_loses_no_write)
{
    manual_failover("", true);
}

/* The replica does not wait for the primary: the last writes may be lost, but no write may fail. */
Test(failover, manual_takeover_fails_no_write, VARIANT_TEST)
{
    manual_failover("TAKEOVER", false);
}

/* The primary does not answer, and the replica does not wait until the others agree that it has
 * failed. */
Test(failover, manual_force_needs_no_answer_of_the_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 15000\n");
    cluster_fill(cluster, "k", 1000);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    wait_until(10000, node_in_sync(replica, primary));
    node_pause(primary);
    node_expect(replica, "OK", "CLUSTER FAILOVER FORCE");
    wait_until(10000, node_has_role(replica, "master"));
    node_resume(primary);
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", 1000), 0);
}

/* All primaries are dead, so nobody could vote. */
Test(failover, takeover_needs_no_majority, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-no-failover yes\n");
    struct node *replica = cluster->nodes[3];
    for (int i = 0; i < 3; i++)
        node_kill(cluster->nodes[i]);
    for (int i = 3; i < 6; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(10000, node_has_role(replica, "master"));
    cluster_wait_ok(cluster, 30000);
}

Test(failover, impossible_failovers_are_refused)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-no-failover yes\n");
    node_expect(cluster->nodes[0], "-ERR You should send CLUSTER FAILOVER to a replica",
        "CLUSTER FAILOVER");
    node_expect(cluster->nodes[3], "-ERR syntax error", "CLUSTER FAILOVER NOW");
    node_kill(cluster->nodes[0]);
    wait_until(10000,
        strstr(cluster_nodes_line(cluster->nodes[3], cluster->nodes[0]), " disconnected") != NULL);
    node_expect(cluster->nodes[3],
        "-ERR Master is down or failed, please use CLUSTER FAILOVER FORCE", "CLUSTER FAILOVER");
}

/* Two of three primaries are dead. */
Test(failover, cluster_is_down_without_a_majority)
{
    struct cluster *cluster = cluster_start(3, 0, "cluster-node-timeout 1000\n");
    node_kill(cluster->nodes[0]);
    node_kill(cluster->nodes[1]);
    struct node *left = cluster->nodes[2];
    wait_until(20000, strstr(node_text(left, "CLUSTER INFO"), "cluster_state:fail") != NULL);
    node_expect(left, "-CLUSTERDOWN The cluster is down", "SET {zzz}k v");
    node_restart(cluster->nodes[0]);
    node_restart(cluster->nodes[1]);
    cluster_wait_ok(cluster, 30000);
}

/* With cluster-require-full-coverage no, the other slots are still served. */
Test(failover, other_slots_are_served_without_full_coverage)
{
    struct cluster *cluster =
        cluster_start(3, 0, "cluster-node-timeout 3000\ncluster-require-full-coverage no\n");
    cluster_fill(cluster, "k", 300);
    struct node *dead = cluster_owner_of_key(cluster, "k1");
    node_kill(dead);
    for (int i = 0; i < 3; i++)
        if (cluster->nodes[i] != dead)
            wait_until(20000, cluster_sees(cluster->nodes[i], dead, "fail"));
    for (int i = 0; i < 300; i++) {
        const char *key = scratch_printf("k%d", i);
        unsigned slot = slot_of_key(bytes_of(key));
        int owner = (int)(slot * 3 / SLOT_COUNT);
        while (slot < first_slot(cluster, owner))
            owner--;
        while (slot > last_slot(cluster, owner))
            owner++;
        if (cluster->nodes[owner] != dead)
            node_expect(cluster->nodes[owner], scratch_printf("value-of-%s", key), "GET %s", key);
    }
    struct node *alive = dead == cluster->nodes[0] ? cluster->nodes[1] : cluster->nodes[0];
    node_expect(alive, "-MOVED *", "GET k1");
}

/* A replica of a primary that has two moves to one that has none. */
Test(failover, primary_without_replicas_gets_one, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 2, "");
    struct node *orphan = cluster->nodes[0];
    node_kill(cluster->nodes[3]);
    node_kill(cluster->nodes[4]);
    wait_until(60000, cluster_replica_of(cluster, orphan) != NULL);
    cluster_wait_ok(cluster, 30000);
    int with = 0;
    for (int i = 0; i < 3; i++)
        with += cluster_replica_of(cluster, cluster->nodes[i]) != NULL;
    cr_expect_eq(with, 3, "%d of 3 primaries have a replica", with);
}

/* The directive can be changed at any time. */
Test(failover, replica_no_failover_prevents_a_failover, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-node-timeout 1000\ncluster-replica-no-failover yes\n");
    node_kill(cluster->nodes[0]);
    wait_until(20000, cluster_sees(cluster->nodes[3], cluster->nodes[0], "fail"));
    assert_for(3000, !node_has_role(cluster->nodes[3], "master"));
    node_expect(cluster->nodes[3], "OK", "CONFIG SET cluster-replica-no-failover no");
    wait_until(20000, node_has_role(cluster->nodes[3], "master"));
}

/* How old the data of a replica may be depends on it. */
Test(failover, change_of_the_ping_period_applies_to_elections)
{
    enum { AGE_MS = 4000 };
    struct cluster *cluster = cluster_start(3, 1,
        "cluster-node-timeout 1000\ncluster-replica-validity-factor 1\n"
        "repl-ping-replica-period 1\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    node_expect(primary, "OK", "ACL SETUSER default -psync");
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    int64_t cut_off = now_ms();
    wait_until(2 * AGE_MS, now_ms() - cut_off > AGE_MS);
    node_kill(primary);
    wait_until(20000, node_log_has(replica, "Disconnected from master for longer than allowed"));
    cr_expect(node_has_role(replica, "slave"));
    node_expect(replica, "OK", "CONFIG SET repl-ping-replica-period 3600");
    wait_until(20000, node_has_role(replica, "master"));
}

/* The replica with more of the data wins the election, and the other one becomes its replica. */
Test(failover, better_replica_wins_and_the_other_follows_it, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(3, 2, "cluster-node-timeout 2000\n");
    struct node *primary = cluster->nodes[0], *first = cluster->nodes[3],
                *second = cluster->nodes[4];
    struct writer_options options = { .slot_min = first_slot(cluster, 0),
        .slot_max = last_slot(cluster, 0),
        .threads = 1,
        .keys = 200 };
    struct writer *writer = writer_start(cluster, &options);
    writer_wait(writer, 200, 20000);
    node_pause(second);
    /* Otherwise its kernel would keep receiving. The other one connects again at once. */
    node_expect(primary, "2", "CLIENT KILL TYPE replica");
    wait_until(20000, node_info_number(primary, "connected_slaves") == 1 &&
                          node_info_is(first, "master_link_status", "up"));
    writer_wait(writer, 100, 20000);
    int64_t until = now_ms() - 1;
    int64_t offset = node_info_number(primary, "master_repl_offset");
    wait_until(20000, node_info_number(first, "slave_repl_offset") >= offset);
    node_kill(primary);
    node_resume(second);
    wait_until(30000, node_has_role(first, "master"));
    writer_wait(writer, 100, 30000);
    wait_until(30000, is_replica_of(second, first) && node_in_sync(second, first));
    writer_stop(writer);
    cr_expect_eq(writer_count_lost(writer, until), 0);
    wait_until(10000, node_in_sync(second, first));
    cr_expect(node_same_data(first, second));
    node_restart(primary);
    wait_until(30000, is_replica_of(primary, first));
    cluster_wait_ok(cluster, 30000);
    writer_free(writer);
}
