/* How slotctl reports keys that a shard has lost in a failover, or that only a replica still has. */
#include "tests/support/dashboard.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <string.h>
#include <unistd.h>

TestSuite(loss_replicas, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

enum { KEYS = 900, MORE_KEYS = 600 };

static struct cluster *cluster;

Test(loss_replicas, the_promotion_of_an_outdated_replica_is_reported_without_a_count, CASE_TEST)
{
    cluster = cluster_start(1, 1, "cluster-node-timeout 1000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    const char *options = scratch_printf("-p %d", node_port(replica));
    cluster_fill(cluster, "k", 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "SAVE");
    node_kill(replica);
    cluster_fill(cluster, "seen", 3);
    slotctl("-p %d check", node_port(primary));
    cluster_fill(cluster, "later", 900);
    node_kill(primary);
    node_restart(replica);
    cr_assert(wait_for(30000, slotctl("%s --yes failover %d --takeover --accept-loss", options,
                                  node_port(replica)) == 0),
        "%s", slotctl_output);
    cr_expect(
        slotctl_finds(options, "keys-lost", "warning", "with 100 keys"), "%s", slotctl_output);
}

/* slotctl doesn't look at the cluster until the replica has taken over. */
static void expect_discarded_writes_to_be_reported(unsigned redis_nodes, bool restarts_twice)
{
    cluster = cluster_start_mixed(
        redis_nodes, 3, 1, "cluster-node-timeout 5000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "{b}old", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "SAVE");
    node_kill(replica);
    node_kill(primary);
    unlink(node_path(primary, "dump.rdb"));
    node_restart(primary);
    wait_until(30000, strcmp(node_text(primary, "DEL {b}"), "0") == 0);
    cluster_fill(cluster, "{b}new", MORE_KEYS);
    if (restarts_twice) {
        node_expect(primary, "OK", "SAVE");
        node_kill(primary);
        node_restart(primary);
    }
    node_restart(replica);
    wait_until(30000, node_has_role(replica, "master") && node_in_sync(primary, replica));
    cr_expect_eq(node_info_number(replica, "takeover_discarded_changes"), MORE_KEYS);
    expect_found(port, "keys-lost", "problem", "without its data (at least 600 changes)");
    slotctl("-p %d check --dismiss", port);
    slotctl("-p %d check", port);
    cr_expect_not(slotctl_printed("has lost"), "%s", slotctl_output);
    if (!restarts_twice)
        return;
    wait_until(30000, (node_text(primary, "CLUSTER FAILOVER"), node_has_role(replica, "slave")));
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(cluster->nodes[1]));
    wait_until(30000, !strstr(node_text(replica, "INFO replication"), "takeover_discarded"));
}

Test(loss_replicas, writes_that_a_late_takeover_has_discarded_are_reported, CASE_TEST)
{
    expect_discarded_writes_to_be_reported(01, false);
}

Test(loss_replicas, discarded_writes_are_reported_after_a_second_restart, LONG_TEST)
{
    expect_discarded_writes_to_be_reported(0, true);
}

/* The replica can't ask its primary, and the shard then has more keys than when it was last seen. */
static void expect_late_takeover_to_be_reported(bool has_aof)
{
    cluster = cluster_start(3, 1, "cluster-node-timeout 5000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    if (has_aof) {
        node_add_config(replica, "appendonly yes\n");
        node_expect(replica, "OK", "CONFIG SET appendonly yes appendfsync always");
        node_wait_aof_rewrite(replica);
    }
    cluster_fill(cluster, "{b}old", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port);
    node_expect(replica, "OK", "SAVE");
    node_kill(replica);
    node_kill(primary);
    node_restart(primary);
    wait_until(30000, strcmp(node_text(primary, "DEL {b}"), "0") == 0);
    cluster_fill(cluster, "{b}new", MORE_KEYS);
    expect_found(port, "keys-lost", "problem", "has lost 900 of 900 keys");
    cr_expect_eq(slotctl("-p %d --yes fix", port), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes fix slots-not-served", port), 1, "%s", slotctl_output);
    slotctl("-p %d check --dismiss", port);
    node_kill(primary);
    node_restart(replica);
    wait_until(30000, strcmp(node_text(replica, "CLUSTER FAILOVER TAKEOVER"), "OK") == 0);
    wait_until(30000, node_has_role(replica, "master"));
    expect_found(port, "keys-lost", "problem", "after it restarted empty (at least 600 keys)");
    slotctl("-p %d check --dismiss", port);
    slotctl("-p %d check", port);
    cr_expect_not(slotctl_printed("has lost"), "%s", slotctl_output);
}

Test(loss_replicas, new_keys_that_a_late_takeover_has_deleted_are_reported, LONG_TEST)
{
    expect_late_takeover_to_be_reported(false);
}

Test(loss_replicas, new_keys_that_a_replica_with_an_aof_has_deleted_are_reported, LONG_TEST)
{
    expect_late_takeover_to_be_reported(true);
}

/* The primary's file ends before the last write, which the replica has received, or hasn't. */
Test(loss_replicas, a_disconnected_replica_does_not_hide_a_rollback, LONG_TEST)
{
    for (int has_received = 0; has_received < 2; has_received++) {
        cluster =
            cluster_start(1, 1, "cluster-node-timeout 60000\nappendonly yes\nappendfsync always\n");
        struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
        const char *file = node_path(primary, "appendonlydir/appendonly.aof.1.incr.aof");
        node_expect(primary, "OK", "SET key old");
        wait_until(20000, node_in_sync(replica, primary));
        node_expect(replica, "OK", "CONFIG SET masterauth wrong");
        if (!has_received)
            node_expect(primary, "1", "CLIENT KILL TYPE replica");
        off_t size = (off_t)file_size(file);
        node_expect(primary, "OK", "SET key %s", scratch_printf("%02000d", 0));
        wait_until(20000, !has_received || node_in_sync(replica, primary));
        slotctl("-p %d check", node_port(primary));
        node_kill(primary);
        cr_assert_eq(truncate(file, size), 0);
        node_restart(primary);
        if (has_received) {
            expect_found(node_port(primary), "last-copy", "problem", "lost writes in a restart");
            wait_until(
                20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
            node_expect(primary, "OK", "SET other 1");
            node_kill(primary);
            node_restart(primary);
        }
        expect_found(node_port(primary), "keys-lost", "warning",
            has_received ? "only on a replica" : "older append-only file");
    }
}

/* slotctl doesn't see the later keys. */
Test(loss_replicas, the_offset_on_the_bus_shows_writes_that_a_successor_lacks, LONG_TEST)
{
    cluster = cluster_start(3, 1, "cluster-replica-no-failover yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "{b}", 300);
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port);
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "1", "CLIENT KILL TYPE master");
    cluster_fill(cluster, "{b}later", 300);
    for (int i = 1; i < cluster->count; i++)
        wait_until(20000, strstr(node_text(cluster->nodes[i], "CLUSTER SHARDS"),
                              scratch_printf("%lld", (long long)node_info_number(
                                                         primary, "master_repl_offset"))) != NULL);
    node_kill(primary);
    slotctl("-p %d check --dismiss", port);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(30000, cluster_sees(cluster->nodes[1], replica, "master"));
    expect_found(port, "keys-lost", "warning", "took over without at least");
    slotctl("-p %d check --dismiss", port);
    slotctl("-p %d check", port);
    cr_expect_not(slotctl_printed("may have lost"), "%s", slotctl_output);
}

/* After a failover, the old primary runs as a replica, and is then killed. */
static void expect_no_loss_after_retirement(bool is_reset)
{
    cluster = cluster_start(3, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "{b}", 300);
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port);
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(30000, node_has_role(replica, "master") && node_in_sync(primary, replica));
    cluster_fill(cluster, "{b}later", 300);
    wait_until(20000, node_in_sync(primary, replica));
    if (is_reset) {
        node_expect(primary, "OK", "CLUSTER RESET");
        wait_until(20000, cluster_sees(cluster->nodes[1], primary, "master") &&
                              cluster_sees(cluster->nodes[2], primary, "master") &&
                              cluster_sees(replica, primary, "master"));
        /* The reset raises slotd's offset. Until the successor passes it, the warning is false. */
        node_expect(replica, "OK", "SET {b}long %s", scratch_printf("%0100000d", 0));
    } else {
        node_expect(primary, "OK", "CLUSTER MEET 127.0.0.1 %d", port); /* announces the offset */
        wait_until(20000, strstr(node_text(primary, "CLUSTER NODES"), "handshake") == NULL);
    }
    node_kill(primary);
    expect_found(port, "node-down", "warning", "is down");
    cr_expect_not(slotctl_printed("may have lost"), "%s", slotctl_output);
}

Test(loss_replicas, the_offset_of_a_former_primary_as_a_replica_shows_no_loss, CASE_TEST)
{
    expect_no_loss_after_retirement(false);
}

Test(loss_replicas, an_offset_that_the_successor_has_reached_shows_no_loss, CASE_TEST)
{
    expect_no_loss_after_retirement(true);
}

Test(loss_replicas, a_report_names_a_replica_that_may_bring_the_keys_back, LONG_TEST)
{
    cluster = cluster_start(3, 1, "cluster-node-timeout 60000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "{b}", 300);
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port);
    node_kill(replica);
    node_kill(primary);
    node_restart(primary);
    expect_found(port, "keys-lost", "problem",
        scratch_printf("Replica %d couldn't be checked", node_port(replica)));
}

static void lose_less_than_half(bool primary_restarts)
{
    cluster = cluster_start(1, 1, "cluster-node-timeout 60000\nappendonly yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(replica);
    cluster_fill(cluster, "old", 1000);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "1", "CLIENT KILL TYPE master");
    cluster_fill(cluster, "new", 200);
    if (primary_restarts) {
        node_stop(primary);
        node_restart(primary);
    }
    slotctl("-p %d status", port);
    node_kill(primary);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    expect_found(port, "keys-lost", "warning", "has lost 200 of 1,200 keys, unless");
}

Test(loss_replicas, a_failover_that_loses_less_than_half_is_reported, CASE_TEST)
{
    lose_less_than_half(false);
    cr_expect(slotctl_printed("only after you have copied its files"), "%s", slotctl_output);
}

Test(loss_replicas, a_restart_before_a_failover_does_not_hide_the_loss, LONG_TEST)
{
    lose_less_than_half(true);
}

/* The primary and one replica restart without keys, while the other replica hangs. */
static void restart_while_a_replica_hangs(bool was_seen_full)
{
    cluster = cluster_start(1, 2, "cluster-node-timeout 600000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *stalled = cluster->nodes[1],
                *empty = cluster->nodes[2];
    int port = node_port(primary);
    slotctl("-p %d check", port); /* it has no keys yet */
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(stalled, primary));
    if (was_seen_full)
        slotctl("-p %d check", port);
    node_pause(stalled);
    node_kill(empty);
    node_kill(primary);
    node_restart(primary);
    node_restart(empty);
    wait_until(20000, node_in_sync(empty, primary));
    slotctl("-p %d --timeout 1 check", port);
    cr_expect(slotctl_printed("follow the advice for its replica") &&
                  slotctl_printed("resume it now") && !slotctl_printed("has lost"),
        "%s", slotctl_output);
    cr_expect(slotctl("-p %d --timeout 1 --yes failover %d --force", port, node_port(empty)) == 1 &&
                  slotctl_printed("--accept-loss"),
        "%s", slotctl_output);
    shell_run(SLOTCTL_LIMIT_MS, NULL, "XDG_STATE_HOME=%s %s -p %d --timeout 1 check >%s",
        scratch_path("other-user"), console_path(), port, scratch_path("unseen"));
    cr_expect_not_null(
        strstr(file_read(scratch_path("unseen"), NULL), "Otherwise, first copy its files"));
    node_resume(stalled);
    wait_until(20000, node_has_role(stalled, "master") && node_in_sync(primary, stalled));
    slotctl("-p %d check", port);
    cr_expect_not(slotctl_printed("has lost"), "%s", slotctl_output);
}

Test(loss_replicas, a_primary_that_waits_for_a_stalled_replica_has_lost_nothing_yet, LONG_TEST)
{
    restart_while_a_replica_hangs(true);
}

Test(loss_replicas, a_stalled_replica_may_have_more_keys_than_when_it_was_seen, LONG_TEST)
{
    restart_while_a_replica_hangs(false);
}

/* slotctl has never seen the old primary, but the other nodes remember its offset. */
Test(loss_replicas, the_files_of_a_primary_with_an_outdated_successor_are_copied, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    cluster = cluster_start(2, 1, "cluster-node-timeout 2000\nappendonly yes\n");
    struct node *primary = cluster->nodes[0], *other = cluster->nodes[1];
    struct node *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "{06S}old", 10);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "ACL SETUSER default -psync -sync");
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    cluster_fill(cluster, "{06S}new", 400);
    const char *offset =
        scratch_printf("%lld", (long long)node_info_number(primary, "master_repl_offset"));
    wait_until(20000, strstr(node_text(other, "CLUSTER SHARDS"), offset) &&
                          strstr(node_text(replica, "CLUSTER SHARDS"), offset));
    node_kill(primary);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, slotctl("-p %d check", node_port(other)) >= 0 &&
                          slotctl_printed("may lack some of this node's writes"));
}

/* Redis 7.0 skips HSETEX, but counts it in its offset. */
static struct node *start_replica_that_skips(int keys)
{
    cluster = cluster_start(2, 0, "cluster-node-timeout 60000\nappendonly yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, "redis-server");
    int port = node_port(replica);
    cr_assert_eq(slotctl("-p %d --yes add %s --to %d", node_port(primary), node_address(replica),
                     node_port(primary)),
        0, "%s", slotctl_output);
    cluster_fill(cluster, "{06S}k", 400);
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port); /* from now on, the replica's key count doesn't change */
    for (int i = 0; i < keys; i++)
        node_expect(primary, "1", "HSETEX {06S}h%d EX 100000 FIELDS 1 f v", i);
    expect_found(port, "replica-incomplete", "warning", scratch_printf("missing %d", keys));
    return replica;
}

Test(loss_replicas, a_failover_to_a_replica_that_has_skipped_writes_is_reported, CASE_TEST)
{
    struct node *replica = start_replica_that_skips(100);
    node_kill(cluster->nodes[0]);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    expect_found(node_port(replica), "keys-lost", "warning", "has lost 100 of 500 keys");
    cr_expect(slotctl_printed("only after you have copied its files"), "%s", slotctl_output);
}

/* Without the error counts, only slotctl's state shows that the replica is incomplete. */
Test(loss_replicas, a_few_missing_keys_are_remembered_after_the_primary_fails, CASE_TEST)
{
    struct node *replica = start_replica_that_skips(8);
    int port = node_port(replica);
    node_expect(replica, "OK", "CONFIG RESETSTAT");
    node_expect(replica, "OK", "CONFIG SET repl-backlog-size 16kb");
    cluster_fill(cluster, "{06S}wraps", 3000);
    wait_until(20000, node_in_sync(replica, cluster->nodes[0]));
    node_kill(cluster->nodes[0]);
    for (int i = 0; i < 2; i++)
        cr_expect(slotctl("-p %d --yes failover %d --takeover", port, port) == 1 &&
                      slotctl_printed("--accept-loss"),
            "%s", slotctl_output);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    expect_found(port, "keys-lost", "warning", "has lost at least 8 keys");
}

Test(loss_replicas, a_sibling_of_an_incomplete_replica_is_saved_even_if_it_is_behind, CASE_TEST)
{
    struct node *replica = start_replica_that_skips(8), *primary = cluster->nodes[0];
    struct node *sibling = cluster_add_node(cluster, NULL);
    int port = node_port(replica);
    node_expect(replica, "OK", "CONFIG RESETSTAT");
    cr_assert_eq(
        slotctl("-p %d --yes add %s --to %d", port, node_address(sibling), node_port(primary)), 0,
        "%s", slotctl_output);
    wait_until(20000, node_in_sync(sibling, primary));
    node_expect(sibling, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_integer(sibling, "CLIENT KILL TYPE master");
    cluster_fill(cluster, "{06S}later", 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    slotctl("-p %d --dry-run failover %d --takeover --accept-loss", port, port);
    cr_expect(
        slotctl_printed(scratch_printf("%d (408 keys", node_port(sibling))), "%s", slotctl_output);
}

/* Offsets alone would show that the successor has all writes of the RDB file. */
Test(loss_replicas, replace_keeps_the_keys_that_an_incomplete_successor_lacks, CASE_TEST)
{
    struct node *replica = start_replica_that_skips(8), *primary = cluster->nodes[0];
    const char *id = scratch_printf("%s", node_id(primary));
    node_expect(replica, "OK", "CONFIG RESETSTAT");
    node_expect(primary, "OK", "SAVE");
    node_kill(primary);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, strstr(node_text(replica, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    for (int i = 0; i < 20; i++)
        node_expect(replica, "OK", "SET {06S}new%d value", i);
    node_add_config(primary, "appendonly no\n");
    cr_assert_eq(unlink(node_path(primary, "nodes.conf")), 0);
    node_launch(primary);
    expect_found(node_port(replica), "node-down", "warning", "has lost its address");
    cr_expect(
        slotctl("-p %d --yes replace %s %s", node_port(replica), id, node_address(primary)) == 1 &&
            slotctl_printed("has 408 keys"),
        "%s", slotctl_output);
    cr_expect_eq(node_integer(primary, "DBSIZE"), 408);
}

Test(loss_replicas, a_replica_that_evicts_is_not_emptied_in_vain, CASE_TEST)
{
    cluster = cluster_start(1, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK",
        "CONFIG SET replica-ignore-maxmemory no maxmemory-policy allkeys-lru maxmemory 1000");
    expect_found(node_port(primary), "replica-incomplete", "warning", "is missing");
    cr_expect(slotctl("-p %d --yes fix replica-incomplete", node_port(primary)) == 1 &&
                  slotctl_printed("raise its maxmemory above"),
        "%s", slotctl_output);
    const char *advice = strstr(slotctl_output, " rolling --at ");
    cr_assert_not_null(advice, "%s", slotctl_output);
    node_expect(replica, "OK", "CONFIG SET maxmemory 0");
    cr_expect_eq(slotctl("-p %d --yes%.*s", node_port(primary), (int)strcspn(advice, "\n"), advice),
        0, "%s", slotctl_output);
    cr_expect_eq(node_integer(replica, "DBSIZE"), KEYS);
}

/* APPEND creates the key again on the replica, so the two nodes have as many keys. */
Test(loss_replicas, a_replica_whose_values_differ_is_reported_and_repaired, VARIANT_TEST)
{
    cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(primary);
    node_expect(primary, "OK", "SET key whole");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET replica-read-only no");
    node_expect(replica, "OK", "FLUSHALL");
    node_expect(primary, "6", "APPEND key s");
    wait_until(20000, node_in_sync(replica, primary));
    expect_found(port, "replica-incomplete", "warning", "has accepted writes from clients");
    cr_expect_eq(
        slotctl("-p %d --yes failover %d", port, node_port(replica)), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes fix replica-incomplete", port), 0, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d", port, node_port(replica)), 0, "%s", slotctl_output);
    node_expect(replica, "wholes", "GET key");

    wait_until(20000, node_in_sync(primary, replica));
    node_expect(primary, "OK", "CONFIG SET replica-read-only no");
    node_expect(primary, "OK", "FLUSHALL");
    node_expect(primary, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(primary, "master") && node_in_sync(replica, primary));
    wait_until(20000, (slotctl("-p %d check", port), slotctl_printed("dump.rdb.replaced-")));
}

Test(loss_replicas, election_of_a_flushed_replica_is_reported_as_a_loss, CASE_TEST)
{
    cluster = cluster_start(3, 1, "replica-read-only no\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port);
    node_expect(replica, "OK", "FLUSHALL");
    node_expect(primary, "OK", "SET {b}new 1");
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    wait_until(20000, node_has_role(replica, "master"));
    expect_found(port, "keys-lost", "problem", "keys");
}

Test(loss_replicas, a_former_primary_keeps_the_keys_that_its_successor_has_evicted, CASE_TEST)
{
    cluster = cluster_start(1, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(replica);
    cluster_fill(cluster, "k", KEYS);
    for (int i = 0; i < 200; i++)
        node_expect(primary, "OK", "SET volatile%d v EX 1000000", i);
    wait_until(20000, node_in_sync(replica, primary) &&
                          strstr(node_text(primary, "INFO keyspace"), "avg_ttl=0") == NULL);
    node_expect(replica, "OK",
        "CONFIG SET replica-ignore-maxmemory no maxmemory-policy volatile-lru maxmemory 1000");
    expect_found(port, "replica-incomplete", "warning", "is missing 200");
    node_expect(replica, "OK", "CONFIG SET maxmemory 0");
    node_expect(primary, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(primary, "slave"));
    expect_found(port, "replica-has-more-keys", "warning", node_port_text(primary));
    cr_expect_eq(
        slotctl("-p %d --yes remove %d", port, node_port(primary)), 1, "%s", slotctl_output);
}

Test(loss_replicas, keys_that_a_small_successor_has_evicted_are_reported, CASE_TEST)
{
    cluster = cluster_start(2, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[2];
    int port = node_port(replica);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port);
    node_expect(replica, "OK", "CONFIG SET maxmemory-policy allkeys-lru maxmemory 1000");
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, strcmp(node_text(replica, "DBSIZE"), "0") == 0);
    node_expect(replica, "OK", "CONFIG SET maxmemory 0");
    expect_found(port, "keys-lost", "problem", "has evicted");

    slotctl("-p %d check --dismiss", port); /* these evictions explain no later difference */
    cluster_fill(cluster, "{b}", KEYS / 2);
    wait_until(20000, node_in_sync(primary, replica));
    node_expect(primary, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port);
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_in_sync(primary, replica));
    node_expect(replica, "OK", "FLUSHALL");
    slotctl("-p %d check", port);
    cr_expect_not(slotctl_printed("has lost"), "%s", slotctl_output);
}

Test(loss_replicas, a_format_that_a_replica_cannot_read_is_a_warning, CASE_TEST)
{
    cluster = cluster_start_mixed(2, 1, 1, "repl-diskless-sync-delay 0\n");
    int port = cluster_first_port(cluster);
    const char *line =
        scratch_printf("-p %d --yes config set rdb-format valkey --at %d", port, port);
    cr_expect(slotctl("%s", line) != 0 && slotctl_printed("can't read that format"), "%s",
        slotctl_output);
    cr_assert_eq(slotctl("%s --accept-loss", line), 0, "%s", slotctl_output);
    expect_found(port, "versions-differ", "warning", "next full sync");
    node_kill(cluster->nodes[1]);
    node_expect(cluster->nodes[0], "1", "HSETEX h EX 1000 FIELDS 1 f v");
    cr_expect(slotctl("-p %d --yes config set rdb-format redis --at %d", port, port) != 0 &&
                  slotctl_printed("can't read that format"),
        "%s", slotctl_output);
}

Test(loss_replicas, idempotent_ids_that_a_replica_cannot_read_are_a_warning, CASE_TEST)
{
    cluster = cluster_start_mixed(2, 1, 1, "repl-diskless-sync-delay 0\n");
    node_expect(cluster->nodes[0], "1*", "XADD s IDMP producer 1 * f v");
    expect_found(cluster_first_port(cluster), "versions-differ", "warning", "next full sync");
}

static void promote_restarted_replica(const char *config)
{
    cluster = cluster_start(1, 1, "%s", config);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_wait_aof_rewrite(replica);
    node_stop(replica);
    cluster_fill(cluster, "new", MORE_KEYS);
    node_expect(primary, "OK", "SAVE");
    slotctl("-p %d status", node_port(primary));
    node_kill(primary);
    node_restart(replica);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    expect_found(node_port(replica), "keys-lost", "warning", "1,500");
}

Test(loss_replicas, a_save_of_the_old_primary_does_not_hide_what_its_successor_lacks, CASE_TEST)
{
    promote_restarted_replica("save 3600 1\n");
}

Test(loss_replicas, an_outdated_aof_shows_what_a_successor_lacks, CASE_TEST)
{
    if (!server_is_slotd())
        cr_skip_test("only slotd reports where its append-only file ended");
    promote_restarted_replica("appendonly yes\n");
}

Test(loss_replicas, a_move_and_a_failover_do_not_hide_an_empty_shard, CASE_TEST)
{
    struct cluster *shards = cluster_start(2, 1, "repl-diskless-sync-delay 0\n");
    struct node *source = shards->nodes[0], *target = shards->nodes[1], *replica = shards->nodes[2];
    const char *seed = scratch_printf("-p %d", node_port(target));
    cluster_fill(shards, "{b}", 100);
    wait_until(20000, node_in_sync(replica, source));
    slotctl("%s check", seed);
    node_expect(source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 3400 8000 NODE %s", node_id(target));
    wait_until(20000, strstr(node_text(replica, "CLUSTER NODES"), " 3400-8000") != NULL);
    node_kill(source);
    node_kill(replica);
    unlink(node_path(replica, "dump.rdb"));
    node_restart(replica);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(30000, strcmp(node_text(replica, "SET {b}new value"), "OK") == 0);
    cr_expect(slotctl_finds(seed, "keys-lost", "problem", "of 100 keys"), "%s", slotctl_output);
}

static void check_takeover_by_a_drained_shard(bool sees_origin)
{
    struct cluster *shards = cluster_start(2, 1, "repl-diskless-sync-delay 0\n");
    struct node *source = shards->nodes[0], *target = shards->nodes[1], *replica = shards->nodes[2];
    const char *seed = scratch_printf("-p %d", node_port(target));
    cluster_fill(shards, "{b}", 200); /* at the source */
    wait_until(20000, node_in_sync(replica, source));
    slotctl("%s check", seed);
    node_kill(shards->nodes[3]); /* an empty restart gives the data of the shard a new origin */
    node_kill(target);
    node_restart(target);
    node_restart(shards->nodes[3]);
    cluster_wait_ok(shards, 30000);
    cluster_fill(shards, "{a}", 200);
    if (sees_origin)
        slotctl("%s check", seed);
    node_expect(source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 8191 NODE %s", node_id(target));
    wait_until(20000, node_in_sync(replica, target) && node_in_sync(source, target));
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_in_sync(target, replica) && node_in_sync(source, replica));
    slotctl("%s check", seed);
    cr_expect(!slotctl_printed(" lost "), "%s", slotctl_output);
}

Test(loss_replicas, a_drained_shard_whose_nodes_take_over_elsewhere_has_lost_nothing, CASE_TEST)
{
    check_takeover_by_a_drained_shard(true);
}

Test(loss_replicas, a_drained_shard_that_has_joined_unseen_data_has_lost_nothing, CASE_TEST)
{
    check_takeover_by_a_drained_shard(false);
}

/* Redis keeps a primary marked as failed for a while after it has returned. */
Test(loss_replicas, a_last_copy_is_remembered_while_its_primary_still_counts_as_failed, CASE_TEST)
{
    struct cluster *shards = cluster_start_mixed(
        077, 3, 1, "save \"\"\nrepl-diskless-sync-delay 0\ncluster-replica-no-failover yes\n");
    struct node *primary = shards->nodes[0], *replica = cluster_replica_of(shards, primary);
    int port = node_port(shards->nodes[1]);
    cluster_fill(shards, "{b}", 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_kill(primary);
    for (int i = 1; i < shards->count; i++)
        wait_until(30000, cluster_sees(shards->nodes[i], primary, "fail"));
    for (int i = 1; i < shards->count; i++)
        node_expect(shards->nodes[i], "OK", "CONFIG SET cluster-node-timeout 60000");
    slotctl("-p %d check", port);
    node_restart(primary);
    slotctl("-p %d check", port);
    node_expect(replica, "OK", "CONFIG SET masteruser default");
    wait_until(20000, node_in_sync(replica, primary) && node_integer(replica, "DBSIZE") == 0);
    for (int i = 1; i < shards->count; i++)
        node_expect(shards->nodes[i], "OK", "CONFIG SET cluster-node-timeout 1000");
    wait_until(
        20000, slotctl("-p %d check", port) != 0 && slotctl_printed("has lost 100 of 100 keys"));
}

Test(loss_replicas, slots_stay_while_a_stopped_replica_may_have_their_keys, CASE_TEST)
{
    struct cluster *shards = cluster_start(2, 1, "repl-diskless-sync-delay 0\n");
    struct node *source = shards->nodes[0], *replica = shards->nodes[2];
    int target = node_port(shards->nodes[1]);
    cluster_fill(shards, "{b}", 100);
    wait_until(20000, node_in_sync(replica, source));
    node_expect(replica, "OK", "SAVE");
    node_expect(replica, "OK", "CONFIG SET appendonly yes");
    slotctl("-p %d check", target);
    node_kill(replica);
    node_kill(source);
    node_restart(source);
    wait_until(30000, strcmp(node_text(source, "EXISTS b"), "0") == 0);
    cluster_fill(shards, "{b}new", 80);
    wait_until(30000, slotctl("-p %d check", target) != 0 && slotctl_printed("takes over instead"));
    cr_expect_eq(slotctl("-p %d -n reshard --to %d --range 3300", target, target), 1);
    cr_expect(slotctl_printed("may still have them"), "%s", slotctl_output);
    slotctl("-p %d check --dismiss", target);
    wait_until(30000, slotctl("-p %d -n reshard --to %d --range 3300", target, target) == 0);
}

Test(loss_replicas, a_replica_that_starts_long_after_its_empty_primary_is_to_be_saved, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *shard = cluster_start(1, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = shard->nodes[0], *replica = shard->nodes[1];
    cluster_fill(shard, "old", 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "SAVE");
    node_kill(replica);
    node_kill(primary);
    node_add_config(primary, "repl-diskless-sync-delay 1000\n");
    node_restart(primary);
    wait_until(30000, node_info_number(primary, "uptime_in_seconds") > 4);
    cluster_fill(shard, "new", 200);
    node_restart(replica);
    slotctl("-p %d check", node_port(primary));
    cr_expect(slotctl_printed("run SAVE on"), "%s", slotctl_output);
}

Test(loss_replicas, new_keys_and_a_failover_do_not_hide_an_empty_restart, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    cluster = cluster_start(1, 1, "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    const char *seed = scratch_printf("-p %d", node_port(replica));
    cluster_fill(cluster, "old", 100);
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("%s check", seed);
    node_kill(primary);
    node_restart(primary);
    cluster_wait_ok(cluster, 20000);
    cluster_fill(cluster, "new", 200);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(primary, "slave") && node_in_sync(primary, replica));
    cr_expect(slotctl_finds(seed, "keys-lost", "warning", "100 of 100 keys"), "%s", slotctl_output);
}

/* The new primary's only file is that of its full sync, which has the previous replication ID. */
Test(loss_replicas, a_last_copy_that_stops_an_operation_is_remembered, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    cluster = cluster_start(1, 1, "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *former = cluster->nodes[0], *primary = cluster->nodes[1];
    cluster_fill(cluster, "old", KEYS);
    wait_until(20000, node_in_sync(primary, former));
    node_expect(primary, "OK", "SAVE");
    node_expect(primary, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(former, "slave") && node_in_sync(former, primary));
    slotctl_hold(scratch_printf("-p %d remove %d", node_port(primary), node_port(former)));
    cluster_fill(cluster, "new", 200);
    wait_until(20000, node_in_sync(former, primary));
    node_expect(former, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_kill(primary);
    node_restart(primary);
    cr_expect(slotctl_release() == 1 && slotctl_printed("has only 900"), "%s", slotctl_output);
    node_expect(primary, "OK", "ACL SETUSER nobody on >wrong +@all");
    wait_until(20000, node_integer(former, "DBSIZE") == KEYS && node_in_sync(former, primary));
    slotctl("-p %d check", node_port(primary));
    cr_expect(slotctl_printed("with an older RDB file"), "%s", slotctl_output);
}
