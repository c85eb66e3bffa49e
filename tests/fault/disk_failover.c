/* The disk of a cluster's primary is full for longer than the node timeout. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/small_disk.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <string.h>
#include <unistd.h>

TestSuite(disk_failover, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

enum { TIMEOUT_MS = 4000 }; /* so that no primary is replaced because the machine is busy */

/* Starts a cluster in which only the append-only file of node 0 is on the disk. */
static struct cluster *start_with_disk(const char *disk, const char *config)
{
    struct cluster *cluster = cluster_start(
        3, 1, "cluster-node-timeout %d\nauto-aof-rewrite-percentage 0\n%s", TIMEOUT_MS, config);
    struct node *node = cluster->nodes[0];
    cr_assert_eq(symlink(disk, node_path(node, "appendonlydir")), 0);
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    node_wait_aof_rewrite(node);
    return cluster;
}

Test(disk_failover, replica_takes_over_when_the_disk_has_failed)
{
    const char *disk = small_disk_mount(400);
    struct cluster *cluster = start_with_disk(disk, "");
    struct node *full = cluster->nodes[0], *replica = cluster->nodes[3];
    node_expect(replica, "OK", "CONFIG SET appendfsync no appendonly yes"); /* it never fsyncs */
    struct writer *writer = writer_start(
        cluster, &(struct writer_options){ .slot_max = 5000, .keys = 200, .pause_us = 5000 });
    writer_wait(writer, 200, 20000);
    small_disk_fill(disk);
    wait_until(30000, node_info_is(full, "aof_last_write_status", "err"));
    wait_until(30000, node_has_role(replica, "master"));
    writer_wait_round(writer, 20000);
    writer_stop(writer);
    wait_until(10000, node_has_role(full, "slave")); /* before that its old data may be read */
    cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0);
    writer_free(writer);
    cluster_wait_ok(cluster, 20000);
}

Test(disk_failover, primary_stays_if_the_directive_says_so)
{
    struct cluster *cluster =
        start_with_disk(small_disk_mount(400), "cluster-failover-on-disk-failure no\n");
    struct node *full = cluster->nodes[0];
    const char *value = scratch_printf("%10000s", "x");
    wait_until(20000, strcmp(node_text(full, "SET {06S}%d %s", rand(), value), "OK") != 0);
    assert_for(TIMEOUT_MS + 2000, node_has_role(full, "master"));
    node_expect(full, "-MISCONF *", "SET {06S} 1");
    cluster_wait_ok(cluster, 2000);
}

/* The replica's file is on the same disk: it could not take writes either. */
Test(disk_failover, primary_stays_if_the_replica_has_no_room_either, VARIANT_TEST)
{
    const char *disk = small_disk_mount(800);
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-node-timeout %d\nauto-aof-rewrite-percentage 0\n", TIMEOUT_MS);
    struct node *full = cluster->nodes[0], *replica = cluster->nodes[3];
    for (int i = 0; i < 4; i += 3) {
        struct node *node = cluster->nodes[i];
        const char *folder = scratch_printf("%s/%d", disk, i);
        folder_make(folder);
        cr_assert_eq(symlink(folder, node_path(node, "appendonlydir")), 0);
        node_expect(node, "OK", "CONFIG SET appendonly yes");
        node_wait_aof_rewrite(node);
    }
    small_disk_fill(disk);
    node_expect(full, "-MISCONF *", "SET {06S} %s", scratch_printf("%10000s", "x"));
    wait_until(20000, node_info_is(replica, "aof_last_write_status", "err"));
    assert_for(TIMEOUT_MS + 4000, node_has_role(full, "master"));
    cluster_wait_ok(cluster, 2000);
}

Test(disk_failover, shutdown_does_not_hand_over_to_a_replica_with_a_full_disk, VARIANT_TEST)
{
    const char *disk = small_disk_mount(400);
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-node-timeout %d\nauto-aof-rewrite-percentage 0\n", TIMEOUT_MS);
    struct node *primary = cluster->nodes[0], *full = cluster->nodes[3];
    cr_assert_eq(symlink(disk, node_path(full, "appendonlydir")), 0);
    node_expect(full, "OK", "CONFIG SET appendonly yes");
    node_wait_aof_rewrite(full);
    small_disk_fill(disk);
    node_expect(primary, "OK", "SET {06S} %s", scratch_printf("%10000s", "x"));
    wait_until(20000, node_info_is(full, "aof_last_write_status", "err"));
    node_expect(primary, "-*", "SHUTDOWN SAFE FAILOVER");
    cr_expect(node_has_role(primary, "master"));
}

/* The replica is missing writes. */
Test(disk_failover, primary_stays_if_the_replica_is_not_connected, VARIANT_TEST)
{
    const char *disk = small_disk_mount(400);
    struct cluster *cluster = start_with_disk(disk, "");
    struct node *full = cluster->nodes[0];
    wait_until(20000, node_in_sync(cluster->nodes[3], full));
    node_expect(full, "OK", "ACL SETUSER default -psync");
    node_expect(full, "1", "CLIENT KILL TYPE replica");
    node_expect(full, "OK", "SET {06S}new 1");
    small_disk_fill(disk);
    node_expect(full, "-MISCONF *", "SET {06S} %s", scratch_printf("%10000s", "x"));
    assert_for(TIMEOUT_MS + 3000, node_has_role(full, "master"));

    node_expect(full, "OK", "ACL SETUSER default +psync"); /* PING is answered with MISCONF */
    wait_until(30000, node_has_role(cluster->nodes[3], "master"));
    cluster_wait_ok(cluster, 20000);
    node_expect(cluster->nodes[3], "1", "GET {06S}new");
}

/* A folder in the place of the RDB file makes its saves fail, as a full disk does. */
static void break_saves(struct node *node)
{
    unlink(node_path(node, "dump.rdb")); /* a replica has the snapshot of its primary */
    folder_make(node_path(node, "dump.rdb"));
    node_text(node, "BGSAVE");
    wait_until(10000, node_info_is(node, "rdb_last_bgsave_status", "err"));
}

Test(disk_failover, replica_takes_over_when_saves_fail, VARIANT_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-node-timeout %d\nsave 3600 1\n", TIMEOUT_MS);
    struct node *broken = cluster->nodes[0], *replica = cluster->nodes[3];
    wait_until(20000, node_in_sync(replica, broken));
    break_saves(replica);
    break_saves(broken);
    node_expect(broken, "-MISCONF *", "SET {06S} 1");
    assert_for(TIMEOUT_MS + 2000,
        node_has_role(broken, "master")); /* the replica would refuse writes, too */
    cr_assert_eq(rmdir(node_path(replica, "dump.rdb")), 0);
    wait_until(30000, node_has_role(replica, "master")); /* a save is tried every 5 seconds */
    wait_until(10000, strcmp(node_text(replica, "SET {06S} 1"), "OK") == 0);
    wait_until(10000, node_has_role(broken, "slave"));
    cluster_wait_ok(cluster, 20000);
    node_kill(broken); /* it would refuse SIGTERM, because it can't save */
}

Test(disk_failover, a_replica_that_cannot_save_nodes_conf_beats_an_outdated_one, CASE_TEST)
{
    struct cluster *cluster = cluster_start(
        3, 2, "cluster-node-timeout %d\ncluster-replica-validity-factor 0\n", TIMEOUT_MS);
    struct node *primary = cluster->nodes[0], *best = cluster->nodes[3],
                *outdated = cluster->nodes[4];
    wait_until(20000, node_in_sync(outdated, primary));
    node_expect(outdated, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(outdated, "1", "CLIENT KILL TYPE master");
    wait_until(20000, node_info_is(outdated, "master_link_status", "down"));
    node_expect(primary, "OK", "SET {06S} 1");
    wait_until(20000, node_in_sync(best, primary));
    folder_make(node_path(best, "nodes.conf.tmp"));
    cr_assert_eq(unlink(node_path(best, "nodes.conf")), 0);
    node_kill(primary);
    wait_until(30000, node_has_role(best, "master"));
    node_expect(outdated, "OK", "CONFIG SET masteruser %s masterauth %s", "", "");
    wait_until(30000, strcmp(node_text(outdated, "GET {06S}"), "1") == 0); /* after the handover */
}

Test(disk_failover, primary_stays_if_the_replica_would_evict_the_keys, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start(1, 1, "cluster-node-timeout %d\nsave 3600 1\n", TIMEOUT_MS);
    struct node *broken = cluster->nodes[0], *replica = cluster->nodes[1];
    node_expect(broken, "OK", "SET k v");
    wait_until(20000, node_in_sync(replica, broken));
    node_expect(replica, "OK", "CONFIG SET maxmemory-policy allkeys-lru maxmemory 1000");
    break_saves(broken);
    wait_until(30000, node_log_has(broken, "asking its replicas"));
    assert_for(1000, node_has_role(broken, "master"));
    node_expect(replica, "OK", "CONFIG SET maxmemory 10gb replica-ignore-maxmemory no");
    assert_for(1500, node_has_role(broken, "master"));
    node_expect(replica, "OK", "CONFIG SET maxmemory 0");
    wait_until(30000, strcmp(node_text(replica, "GET k"), "v") == 0);
    node_kill(broken);
}
