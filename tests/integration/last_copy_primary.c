/* A primary that comes back empty, or with older data, must not replace the data of its
 * replicas. */
#include "tests/integration/last_copy.h"

#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/hosts.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <stdlib.h>
#include <time.h>
#include <unistd.h>
#include <utime.h>

TestSuite(last_copy_primary, .init = nodes_begin, .fini = nodes_end, .timeout = 100);

/* Restarts the primary, which saves nothing, before any node can notice its absence. Its
 * replica takes over with all data. */
static void restart_without_data(
    struct cluster *cluster, struct node *primary, struct node *replica)
{
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_has_role(replica, "master") && node_has_role(primary, "slave"));
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

static void restart_empty_primary(struct cluster *cluster)
{
    restart_without_data(cluster, cluster->nodes[0], cluster->nodes[3]);
}

Test(last_copy_primary, primary_without_its_data_is_replaced)
{
    restart_empty_primary(cluster_start(3, 1, "%s", long_timeout));
}

Test(last_copy_primary, restarted_primary_acknowledges_no_flush_that_a_takeover_undoes, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "{06S}", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_info_number(primary, "loading") == 0);
    const char *flushes[] = { "FLUSHALL", "EVAL return(redis.call('FLUSHALL')) 0" };
    for (int i = 0; i < 2; i++) {
        const char *reply = node_try(primary, flushes[i]);
        cr_expect(reply == NULL || reply[0] == '-', "%s: %s", flushes[i], reply);
    }
    wait_until(20000, node_has_role(replica, "master") && node_in_sync(primary, replica));
    cr_expect_eq(node_integer(primary, "DBSIZE"), KEYS);
}

Test(last_copy_primary, restarted_primary_refuses_a_flush_again_for_a_late_candidate, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "{06S}", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    node_kill(cluster->nodes[1]); /* so nobody can be elected */
    node_kill(primary);
    node_restart(primary);
    wait_until(
        20000, strcmp(node_text(primary, "FUNCTION DELETE none"), "-ERR Library not found") == 0);
    node_resume(replica);
    wait_until(20000, strstr(node_text(primary, "FUNCTION DELETE none"), "CLUSTERDOWN"));
}

/* The replica stalls for longer than a primary with data would wait, but not for the node timeout. */
static void restart_while_replica_stalls(bool has_empty_file)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *target = cluster->nodes[1],
                *replica = cluster->nodes[3];
    if (has_empty_file)
        node_expect(primary, "OK", "SAVE");
    cluster_fill(cluster, "{06S}", KEYS);
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(primary));
    node_expect(primary, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    node_expect(primary, "OK", "CLUSTER SETSLOT 6000 IMPORTING %s", node_id(target));
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_info_number(primary, "loading") == 0);
    node_expect(primary, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    raw_send_text(
        raw_open(node_port(primary)), "SYNC\r\n"); /* a backup tool on the replica's host */
    wait_until(20000, node_info_number(primary, "uptime_in_seconds") >= 5);
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    node_expect(primary, "-CLUSTERDOWN*", "GET b");
    node_expect(primary, "-CLUSTERDOWN*", "CLUSTER GETKEYSINSLOT 0 10");
    node_expect(primary, "-CLUSTERDOWN*", "CLUSTER COUNTKEYSINSLOT 0");
    node_expect(primary, "-CLUSTERDOWN*", "CLUSTER COUNTKEYSINSLOT 6000");
    node_expect(primary, "0", "CLUSTER COUNTKEYSINSLOT 1");
    node_resume(replica);
    wait_until(20000, node_has_role(replica, "master") && node_in_sync(primary, replica));
    cr_expect_eq(node_integer(replica, "CLUSTER COUNTKEYSINSLOT 0"), KEYS);
}

Test(last_copy_primary, empty_primary_waits_for_a_stalled_replica, LONG_TEST)
{
    restart_while_replica_stalls(false);
}

Test(last_copy_primary, primary_with_an_empty_file_waits_for_a_stalled_replica, LONG_TEST)
{
    restart_while_replica_stalls(true);
}

Test(last_copy_primary, time_as_a_replica_does_not_count_as_serving_clients, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", long_timeout);
    wait_until(20000, node_info_number(cluster->nodes[0], "serving_seconds") >= 2);
    cr_expect_eq(node_info_number(cluster->nodes[1], "serving_seconds"), 0);
}

/* The node timeout is longer than the test's time limit. */
Test(last_copy_primary, empty_primary_counts_a_replica_that_announces_another_address, LONG_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "cluster-node-timeout 600000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_expect(replica, "OK", "CONFIG SET replica-announce-ip localhost");
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strcmp(node_text(primary, "SET key value"), "OK") == 0);
}

/* Returns the keys of the shard after its Redis primary has restarted as slotd. The replica has
 * missed `command`. */
static int64_t restart_redis_as(
    const char *program, const char *config, bool rewrites, const char *command)
{
    struct cluster *cluster = cluster_start_mixed(1, 1, 1, "%s%s", long_timeout, config);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    cluster_fill(cluster, "k", KEYS);
    for (int i = 0; i < 20; i++) { /* like a PING, a WAIT is in the stream, but not in the file */
        node_expect(primary, "OK", "SET k0 %d", i);
        node_text(primary, "WAIT 1 1000");
    }
    wait_until(20000, node_in_sync(replica, primary));
    if (rewrites) {
        node_expect(primary, "*", "BGREWRITEAOF");
        node_wait_aof_rewrite(primary);
    }
    node_expect(primary, "OK", "ACL SETUSER default -psync -sync");
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    node_expect(primary, "OK", command);
    node_kill(primary);
    if (program != NULL)
        node_set_program(primary, program);
    node_restart(primary);
    wait_until(20000, node_in_sync(replica, primary) || node_has_role(replica, "master"));
    return node_integer(replica, "DBSIZE");
}

Test(last_copy_primary, flush_in_the_append_only_file_of_redis_is_not_undone, CASE_TEST)
{
    cr_expect_eq(restart_redis_as(server_path(), "appendonly yes\n", false, "FLUSHALL"), 0);
}

Test(last_copy_primary, flush_in_the_rdb_file_of_redis_is_not_undone, CASE_TEST)
{
    cr_expect_eq(restart_redis_as(server_path(), "save 3600 1\n", false, "FLUSHALL"), 0);
}

Test(last_copy_primary, flush_in_the_rdb_file_of_redis_reaches_the_replica, CASE_TEST)
{
    cr_expect_eq(restart_redis_as(NULL, "save 3600 1\n", false, "FLUSHALL"), 0);
}

/* The rewritten file is much shorter than the replica's offset, although it has all writes. */
Test(last_copy_primary, primary_with_the_complete_file_of_redis_is_not_replaced, CASE_TEST)
{
    const char *config = "appendonly yes\nappendfsync always\naof-use-rdb-preamble no\n";
    cr_expect_eq(restart_redis_as(server_path(), config, true, "SET latest 1"), KEYS + 1);
}

/* Node 2 is a primary without slots, and node 3 is its replica. */
static struct cluster *start_with_new_shard(void)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", long_timeout);
    for (int i = 0; i < 2; i++)
        cluster_meet_node(cluster, cluster_add_node(cluster, NULL));
    node_expect(cluster->nodes[3], "OK", "CLUSTER REPLICATE %s", node_id(cluster->nodes[2]));
    cluster_wait_ok(cluster, 20000);
    return cluster;
}

Test(last_copy_primary, importer_of_a_first_slot_waits_for_a_stalled_replica, CASE_TEST)
{
    struct cluster *cluster = start_with_new_shard();
    struct node *primary = cluster->nodes[2], *replica = cluster->nodes[3];
    node_expect(primary, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(cluster->nodes[0]));
    node_expect(primary, "OK", "CLUSTER SAVECONFIG");
    node_pause(replica);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_info_number(primary, "loading") == 0);
    node_expect(primary, "-CLUSTERDOWN*", "CLUSTER COUNTKEYSINSLOT 3300");
    node_expect(primary, "-CLUSTERDOWN*", "FLUSHALL");
    node_resume(replica);
}

/* It wouldn't follow the replica, so the shard would have two primaries. Nor may the replica wait
 * for an import to begin: it would then be elected without the imported keys. */
Test(last_copy_primary, primary_without_slots_or_imports_is_not_replaced, CASE_TEST)
{
    struct cluster *cluster = start_with_new_shard();
    struct node *primary = cluster->nodes[2], *replica = cluster->nodes[3];
    node_expect(primary, "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('f', function() return 1 end)");
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    node_expect(primary, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(cluster->nodes[0]));
    wait_until(20000, node_log_has(replica, "dump.rdb.replaced-"));
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect(node_has_role(primary, "master"));
}

Test(last_copy_primary, newer_code_of_a_library_is_saved, CASE_TEST)
{
    static const char library[] =
        "#!lua name=lib\nredis.register_function('f', function() return %d end)";
    struct node *primary = node_start("repl-diskless-sync-delay 0\n"),
                *replica = node_start("replicaof 127.0.0.1 %d\n", node_port(primary));
    node_expect(primary, "lib", "FUNCTION LOAD %s", scratch_printf(library, 1));
    node_expect(primary, "OK", "SAVE");
    node_expect(primary, "lib", "FUNCTION LOAD REPLACE %s", scratch_printf(library, 2));
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_log_has(replica, "dump.rdb.replaced-"));
}

/* The two have the same shard ID, but not the same data. */
Test(last_copy_primary, empty_primary_that_rejoins_its_former_shard_has_no_data, CASE_TEST)
{
    struct cluster *cluster = start_with_new_shard();
    struct node *primary = cluster->nodes[2], *replica = cluster->nodes[3];
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    node_expect(primary, "OK", "ACL SETUSER default -psync -sync");
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    node_expect(replica, "-ERR This replica has never completed*", "CLUSTER FAILOVER FORCE");
}

/* A new primary has keys before it has a slot. The move continues with its replica. */
Test(last_copy_primary, primary_that_loses_the_keys_of_its_first_slot_is_replaced, CASE_TEST)
{
    struct cluster *cluster = start_with_new_shard();
    struct node *source = cluster->nodes[0], *target = cluster->nodes[2],
                *replica = cluster->nodes[3];
    node_expect(source, "OK", "SET {b}key value");
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s TIMEOUT 0", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 3300 MIGRATING %s", node_id(target));
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {b}key 0 20000", node_port(target));
    wait_until(20000, node_in_sync(replica, target));
    node_kill(target);
    node_restart(target);
    wait_until(20000, node_has_role(replica, "master") && node_in_sync(target, replica));
    const char *ask = scratch_printf("-ASK 3300 %s", node_address(replica));
    wait_until(20000, strcmp(node_text(source, "GET {b}key"), ask) == 0);
    node_expect(replica, "OK", "ASKING");
    node_expect(replica, "value", "GET {b}key");
}

/* The replication user of the Redis manual. */
static const char *const without_info =
    "user copy on >secret +psync +replconf +ping\nmasteruser copy\nmasterauth secret\n";

static void restart_empty_primary_without_info(struct cluster *cluster)
{
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "SET {b1}key v");
    wait_until(20000, node_in_sync(replica, primary));
    /* So that a slow restart does not count as a crash. */
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_log_has(replica, "delays synchronization"));
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover no");
    wait_until(20000, strcmp(node_text(replica, "GET {b1}key"), "v") == 0);
    const char *logged = strstr(node_log(replica), "The primary refuses INFO");
    cr_assert_not_null(logged);
    cr_expect_null(strstr(logged + 1, "The primary refuses INFO"));
}

Test(last_copy_primary, primary_without_its_data_is_replaced_although_it_refuses_info, CASE_TEST)
{
    restart_empty_primary_without_info(cluster_start(3, 1, "%s%s", long_timeout, without_info));
}

/* Clients could otherwise write during the delay, so that the snapshot wouldn't be empty. */
Test(last_copy_primary, primary_without_its_data_does_not_delay_its_snapshot, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%s%s", long_timeout, without_info);
    node_add_config(cluster->nodes[0], "repl-diskless-sync-delay 600\n");
    restart_empty_primary_without_info(cluster);
}

Test(last_copy_primary, empty_snapshot_is_refused_in_a_dual_channel_sync, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(3, 1,
        "%sdual-channel-replication-enabled yes\nmasteruser copy\nmasterauth secret\n"
        "user copy on >secret +psync +sync +replconf +ping\n",
        long_timeout);
    restart_empty_primary_without_info(cluster);
    const char *log = node_log(cluster->nodes[3]);
    cr_expect_not_null(strstr(log, "with the primary on two connections"));
    cr_expect_null(strstr(log, "Full resynchronization with the primary:"));
}

/* It restarts at offset 0 and without keys, although it has lost nothing. */
Test(last_copy_primary, flushed_redis_primary_that_refuses_info_is_not_replaced, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start_mixed(1, 1, 1, "%s%sappendonly yes\n", long_timeout, without_info);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_expect(primary, "OK", "SET key v");
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(node_info_number(replica, "master_info_refused"), 1);
    node_wait_aof_rewrite(replica);
    node_stop(replica);
    node_expect(primary, "OK", "FLUSHALL");
    node_stop(primary);
    node_restart(primary);
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary) || node_log_has(replica, "delays synchron"));
    cr_assert_not(node_log_has(replica, "delays synchron"));
    cr_expect_eq(node_integer(replica, "DBSIZE"), 0);
    cr_expect(node_log_has(replica, "dump.rdb.replaced-"));
}

/* The replica is paused until the restarted primary has taken some writes. The primary either loses
 * its append-only file, or keeps one whose base is empty, and has deleted the keys itself. */
static void restart_redis_with_few_keys(bool loses_file)
{
    struct cluster *cluster = cluster_start_mixed(1, 1, 1,
        "%sappendonly yes\naof-use-rdb-preamble %s\n", long_timeout, loses_file ? "yes" : "no");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    node_expect(primary, "OK", "FLUSHALL");
    node_text(primary, "BGREWRITEAOF");
    node_wait_aof_rewrite(primary);
    node_stop(primary);
    if (loses_file)
        shell_run(10000, NULL, "rm -r %s", node_path(primary, "appendonlydir"));
    node_restart(primary);
    wait_until(
        20000, strcmp(node_text(primary, "SET new %s", scratch_printf("%01000d", 0)), "OK") == 0);
    node_resume(replica);
    wait_until(20000, node_info_is(replica, "master_replid", node_info(primary, "master_replid")));
    wait_until(20000, node_in_sync(replica, primary) || node_in_sync(primary, replica));
    cr_expect_eq(node_integer(replica, "DBSIZE"), loses_file ? KEYS : 1, "%s", node_log(replica));
}

Test(last_copy_primary, redis_primary_with_a_new_append_only_file_is_replaced, CASE_TEST)
{
    restart_redis_with_few_keys(true);
}

Test(last_copy_primary, redis_primary_with_its_file_without_a_preamble_stays, LONG_TEST)
{
    restart_redis_with_few_keys(false);
}

Test(last_copy_primary, primary_without_its_data_is_replaced_with_the_votes_of_redis, CASE_TEST)
{
    restart_empty_primary(cluster_start_mixed(6, 3, 1, "%s", long_timeout));
}

/* Redis doesn't vote twice on one primary within two node timeouts. */
Test(last_copy_primary, primary_without_its_data_takes_no_writes_while_votes_are_refused, LONG_TEST)
{
    struct cluster *cluster =
        cluster_start_mixed(6, 3, 1, "cluster-node-timeout 4000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    for (int i = 0; i < 2; i++) {
        struct node *next = i == 0 ? replica : primary, *old = i == 0 ? primary : replica;
        wait_until(20000, node_in_sync(next, old) &&
                              cluster_sees(cluster->nodes[1], next, "slave") &&
                              cluster_sees(cluster->nodes[2], next, "slave"));
        node_expect(next, "OK", "CLUSTER FAILOVER");
        wait_until(20000, node_has_role(next, "master"));
    }
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    bool accepted = false;
    wait_until(30000, (accepted |= strcmp(node_text(primary, "SET b new"), "OK") == 0) ||
                          node_has_role(replica, "master"));
    cr_expect_not(accepted);
}

/* The replica's first election has expired by the time a majority can vote. */
Test(last_copy_primary, primary_without_its_data_is_replaced_although_the_majority_returns_late,
    LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 3000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    for (int i = 0; i < 3; i++)
        wait_until(20000, node_in_sync(cluster->nodes[3 + i], cluster->nodes[i]));
    for (int i = 2; i >= 0; i--)
        node_pause(cluster->nodes[i]);
    for (int i = 0; i < 3; i++)
        node_kill(cluster->nodes[i]);
    node_restart(primary);
    wait_until(20000, node_log_has(replica, "Starting a failover election"));
    node_expect(primary, "-CLUSTERDOWN*", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('f', function() return 1 end)");
    cr_expect_eq(node_info_number(primary, "changes_since_load"), 0);
    assert_for(9500, !node_has_role(replica, "master"));
    node_restart(cluster->nodes[1]);
    node_restart(cluster->nodes[2]);
    bool accepted = false;
    wait_until(30000, (accepted |= strcmp(node_text(primary, "SET b new"), "OK") == 0) ||
                          node_has_role(replica, "master"));
    cr_expect_not(accepted);
}

/* The Redis replica would be ahead, but never starts an election while its primary is up. */
Test(last_copy_primary, replica_does_not_wait_for_redis_to_replace_an_empty_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(4, 1, 2, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1],
                *redis = cluster->nodes[2];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "CONFIG SET repl-diskless-sync-delay 60");
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_text(replica, "CLIENT KILL TYPE master");
    wait_until(20000, node_info_is(replica, "master_link_status", "down"));
    node_expect(primary, "OK", "SET last v");
    wait_until(20000, node_in_sync(redis, primary));
    wait_until(20000, strstr(node_text(replica, "CLUSTER SHARDS"),
                          scratch_printf("%lld",
                              (long long)node_info_number(redis, "slave_repl_offset"))) != NULL);
    node_pause(redis);
    node_kill(primary);
    node_restart(primary);
    node_expect(replica, "OK", "CONFIG SET masteruser %s masterauth %s", "", "");
    wait_until(20000, node_has_role(replica, "master"));
    cr_expect(node_log_has(replica, "rank #0"));
    node_resume(redis);
}

/* Valkey is started under the name of redis-server. */
Test(last_copy_primary, primary_without_its_data_is_replaced_with_the_votes_of_valkey, LONG_TEST)
{
    static const char valkey[] = "build/peers/valkey/server";
    if (!file_exists(valkey))
        cr_skip_test("there is no %s: `make deps` could not fetch it", valkey);
    const char *script = scratch_path("redis-server");
    cr_assert_eq(
        shell_run(10000, NULL, "printf '#!/bin/sh\\nexec \"%%s\" \"$@\"' '%s' >%s && chmod +x %s",
            program_path(valkey), script, script),
        0);
    setenv("PATH", scratch_printf("%s:%s", scratch_folder(), getenv("PATH")), 1);
    struct cluster *cluster = cluster_start_mixed(6, 3, 1, "%s", long_timeout);
    cr_assert(node_info_is(cluster->nodes[1], "server_name", "valkey"));
    restart_empty_primary(cluster);
}

Test(last_copy_primary, redis_primary_without_its_data_is_replaced_by_slotd, CASE_TEST)
{
    restart_empty_primary(cluster_start_mixed(7, 3, 1, "%s", long_timeout));
}

/* It has an RDB file, but that is older than its last writes. */
static void restart_outdated_primary(struct cluster *cluster)
{
    cluster_fill(cluster, "old", KEYS);
    /* redis-server may not have noticed yet that the child of its full sync has ended. */
    wait_until(20000, strcmp(node_text(cluster->nodes[0], "SAVE"), "OK") == 0);
    restart_empty_primary(cluster);
    cr_expect_eq(cluster_count_wrong(cluster, "old", KEYS), 0);
}

Test(last_copy_primary, primary_with_an_old_rdb_file_is_replaced)
{
    restart_outdated_primary(cluster_start(3, 1, "%s", long_timeout));
}

/* As a pod that is created again. */
Test(last_copy_primary, primary_with_an_old_rdb_file_is_replaced_at_another_address, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%sbind 127.0.0.1 127.0.0.2\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "SET {b1}key old");
    node_expect(primary, "OK", "SAVE");
    node_expect(primary, "OK", "SET {b1}key new");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_kill(primary);
    /* The replica can't log in until it has the new address. */
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_add_config(primary, "cluster-announce-ip 127.0.0.2\n");
    node_restart(primary);
    wait_until(20000, node_info_is(replica, "master_host", "127.0.0.2"));
    node_expect(replica, "OK", "CONFIG SET masteruser %s masterauth %s", "", "");
    wait_until(20000, node_log_has(replica, "delays synchronization"));
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover no");
    wait_until(20000, strcmp(node_text(replica, "GET {b1}key"), "new") == 0);
}

Test(last_copy_primary, primary_without_its_libraries_is_replaced_at_another_address, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%sbind 127.0.0.1 127.0.0.2\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    node_expect(primary, "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('f', function() return 1 end)");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_kill(primary);
    node_add_config(primary, "cluster-announce-ip 127.0.0.2\n");
    node_restart(primary);
    wait_until(20000, node_info_is(replica, "master_host", "127.0.0.2"));
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover no");
    wait_until(20000, node_has_role(replica, "master"));
    node_expect(replica, "1", "FCALL f 0");
}

/* Then the file has a replication ID that the replica no longer has. */
Test(last_copy_primary, primary_with_an_rdb_file_from_before_a_failover_is_replaced, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", long_timeout);
    struct node *first = cluster->nodes[0], *second = cluster->nodes[3];
    cluster_fill(cluster, "old", KEYS);
    wait_until(20000, node_in_sync(second, first));
    node_expect(second, "OK", "SAVE");
    node_expect(second, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(second, "master") && node_has_role(first, "slave"));
    cluster_wait_ok(cluster, 30000);
    restart_without_data(cluster, second, first);
    cr_expect_eq(cluster_count_wrong(cluster, "old", KEYS), 0);
}

Test(last_copy_primary, redis_primary_with_an_old_rdb_file_is_replaced, CASE_TEST)
{
    restart_outdated_primary(cluster_start_mixed(1, 3, 1, "%s", long_timeout));
}

/* What is left is an old RDB file, which is loaded then. */
Test(last_copy_primary, primary_that_has_lost_its_append_only_file_is_replaced, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "appendonly yes\n%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "old", KEYS);
    node_expect(primary, "OK", "SAVE");
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    folder_remove(node_path(primary, "appendonlydir"));
    node_restart(primary);
    wait_until(20000, node_has_role(replica, "master") && node_has_role(primary, "slave"));
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

/* Without its nodes.conf, it is another node, and the old one is never considered failed. */
Test(last_copy_primary, primary_that_has_lost_its_whole_disk_is_replaced, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    int64_t keys = node_integer(primary, "DBSIZE");
    node_kill(primary);
    cr_assert_eq(unlink(node_path(primary, "nodes.conf")), 0);
    node_launch(primary);
    wait_until(40000, node_has_role(replica, "master"));
    cr_expect_eq(node_integer(replica, "DBSIZE"), keys);
    /* It has a new ID, and knows no other node. */
    cr_expect(strstr(node_text(primary, "CLUSTER INFO"), "cluster_slots_assigned:0\r") != NULL);
}

/* A host that is reset closes no connection. Here the next retransmission, which may be far in the
 * future, never reveals that: the answer to it is dropped. */
static void reset_host_of_primary(bool loses_disk)
{
    hosts_create();
    struct cluster *cluster = hosts_start_cluster(
        NULL, NULL, 90000, "repl-diskless-sync-delay 0\nrepl-timeout 600\n", "");
    struct node *primary = hosts_node(cluster, 0), *replica = cluster->nodes[3];
    node_expect(primary, "OK", "SET {b1}key v");
    wait_until(20000, node_integer(hosts_node(cluster, 3), "DBSIZE") == 1);
    for (int i = 1; i < 3; i++)
        wait_until(20000, strstr(node_text(cluster->nodes[i], "CLUSTER NODES"), "slave") != NULL);
    const char *local = strstr(node_text(replica, "CLIENT LIST TYPE master"), "laddr=");
    cr_assert_not_null(local);
    long port = strtol(strchr(local, ':') + 1, NULL, 10);
    hosts_cut();
    node_kill(primary);
    wait_until(20000, shell_run(5000, NULL, "ss -Htni sport = :%ld | grep -q backoff:", port) == 0);
    hosts_run(1, scratch_printf("ip rule add pref 10 table local && ip rule del pref 0 && "
                                "ip rule add pref 5 iif right ipproto tcp dport %ld blackhole",
                     port));
    hosts_reboot_first();
    if (loses_disk)
        cr_assert_eq(unlink(node_path(primary, "nodes.conf")), 0);
    node_launch(hosts_node(cluster, 0));
    wait_until(20000, node_has_role(hosts_node(cluster, 3), "master"));
    cr_expect_eq(node_integer(replica, "DBSIZE"), 1);
}

Test(last_copy_primary, primary_whose_host_was_reset_is_replaced, VARIANT_TEST)
{
    reset_host_of_primary(false);
}

Test(last_copy_primary, primary_whose_host_returns_with_an_empty_disk_is_replaced, LONG_TEST)
{
    reset_host_of_primary(true);
}

/* Without a majority no replica can take over. When the primaries are back, there is one. */
Test(last_copy_primary, most_primaries_may_come_back_without_their_data, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 3000\n");
    cluster_fill(cluster, "k", KEYS);
    for (int i = 0; i < 3; i++)
        wait_until(20000, node_in_sync(cluster->nodes[i + 3], cluster->nodes[i]));
    node_kill(cluster->nodes[0]);
    node_kill(cluster->nodes[1]);
    wait_until(20000, strstr(node_text(cluster->nodes[2], "CLUSTER INFO"), "state:fail") != NULL);
    node_restart(cluster->nodes[0]);
    node_restart(cluster->nodes[1]);
    wait_until(20000, node_has_role(cluster->nodes[3], "master"));
    wait_until(20000, node_has_role(cluster->nodes[4], "master"));
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

/* All hosts lose power. The primary saves nothing, but its replica has an append-only file. */
Test(last_copy_primary, replica_with_a_file_replaces_an_empty_primary_after_a_power_cut, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 2000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    int64_t keys = node_integer(primary, "DBSIZE");
    node_expect(replica, "OK", "CONFIG SET appendonly yes");
    node_wait_aof_rewrite(replica);
    node_add_config(replica, "appendonly yes\n");
    for (int i = 0; i < cluster->count; i++)
        node_kill(cluster->nodes[i]);
    for (int i = 0; i < cluster->count; i++)
        node_restart(cluster->nodes[i]);
    wait_until(20000, node_has_role(replica, "master") && node_has_role(primary, "slave"));
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(node_integer(replica, "DBSIZE"), keys);
}

/* No save point is reached, because loading is not a change. */
Test(last_copy_primary, snapshot_of_the_primary_becomes_the_rdb_file)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    node_expect(primary, "OK", "SET key v");
    struct node *replica = node_start("save 3600 1\n");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(replica);
    node_restart(replica);
    node_expect(replica, "v", "GET key");
}

/* The best of several replicas takes over, and the others follow it. */
Test(last_copy_primary, one_of_several_replicas_replaces_an_empty_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 2, "%s", long_timeout);
    struct node *primary = cluster->nodes[0];
    cluster_fill(cluster, "k", KEYS);
    for (int i = 3; i < 5; i++)
        wait_until(20000, node_in_sync(cluster->nodes[i], primary));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_has_role(primary, "slave"));
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

/* A replica that has just started doesn't know yet whether its sibling has more. Returns whether it
 * has waited for that sibling. */
static bool restart_beside_sibling(void (*fail)(struct node *node))
{
    struct cluster *cluster = cluster_start(3, 2, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *outdated = cluster->nodes[3],
                *sibling = cluster->nodes[4];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(outdated, primary) && node_in_sync(sibling, primary));
    node_expect(outdated, "OK", "SAVE");
    node_kill(outdated);
    fail(sibling);
    node_kill(primary);
    node_restart(primary);
    node_restart(outdated);
    wait_until(20000, node_log_has(outdated, "Failover election won"));
    return node_log_has(outdated, "Waiting for the offset");
}

Test(last_copy_primary, restarted_replica_waits_for_a_sibling_that_stalls, CASE_TEST)
{
    cr_expect(restart_beside_sibling(node_pause));
}

/* The empty primary would accept writes meanwhile. */
Test(last_copy_primary, restarted_replica_does_not_wait_for_a_sibling_that_is_down, CASE_TEST)
{
    cr_expect_not(restart_beside_sibling(node_kill));
}

/* However many keys the primary has by then. */
Test(last_copy_primary, replica_keeps_its_data_while_clients_write_to_an_empty_primary)
{
    struct cluster *cluster =
        cluster_start(3, 1, "%scluster-replica-no-failover yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    int64_t keys = node_integer(replica, "DBSIZE");
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_log_has(replica, "delays synchronization"));
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    cluster_fill(cluster, "new", KEYS);
    assert_for(2500, node_integer(replica, "DBSIZE") == keys);
}

/* After ten seconds of writes, the decision is the operator's. */
Test(last_copy_primary, replica_logs_that_it_does_not_replace_a_primary_that_is_in_use, LONG_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 1, "%scluster-replica-no-failover yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    node_expect(primary, "OK", "SET {b1}key old");
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_log_has(replica, "delays synchronization"));
    wait_until(20000, strcmp(node_text(primary, "SET {b1}key new"), "OK") == 0);
    wait_until(30000, node_log_has(replica, "It will not take over, because clients"));
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, strcmp(node_text(replica, "GET {b1}key"), "old") == 0);
}

/* After a full sync, a replica does not know the replication ID in the primary's file. */
Test(last_copy_primary, primary_with_a_file_from_before_its_last_start_is_replaced, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%ssave 3600 1\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "old", KEYS / 10);
    /* Until its own restart, so that a slow restart of the primary changes no role. */
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_stop(primary);
    node_restart(primary);
    cluster_wait_ok(cluster, 30000);
    node_kill(replica);
    node_restart(replica);
    cluster_wait_ok(cluster, 30000);
    restart_without_data(cluster, primary, replica);
}

/* A primary has everything that is in its append-only file. A replica that was away may have more
 * keys, which have been deleted since. */
Test(last_copy_primary, replica_that_was_away_does_not_replace_a_restarted_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_stop(replica);
    node_expect(primary, "OK", "FLUSHALL");
    cluster_fill(cluster, "new", KEYS / 10);
    int64_t keys = node_integer(primary, "DBSIZE");
    node_stop(primary);
    node_restart(primary);
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary) && node_integer(replica, "DBSIZE") == keys);
    cr_expect(node_has_role(primary, "master"));
}

/* The replica's file is the newest, because it saves when it stops. */
static void restart_with_a_new_file(struct node *replica)
{
    node_expect(replica, "OK", "SAVE");
    node_kill(replica);
    time_t later = time(NULL) + 2;
    cr_assert_eq(utime(node_path(replica, "dump.rdb"), &(struct utimbuf){ later, later }), 0);
    node_restart(replica);
}

Test(last_copy_primary, restarted_replica_replaces_a_primary_that_has_come_back_empty_before,
    CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    int64_t keys = node_integer(primary, "DBSIZE");
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_log_has(replica, "delays synchronization"));
    restart_with_a_new_file(replica);
    wait_until(20000, node_has_role(replica, "master"));
    cr_expect_eq(node_integer(replica, "DBSIZE"), keys);
}

/* The host has lost power before the end of the file was on the disk. */
Test(last_copy_primary, primary_with_half_of_its_append_only_file_is_replaced, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", 10 * KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    const char *file = node_path(primary, "appendonlydir/appendonly.aof.1.incr.aof");
    cr_assert_eq(truncate(file, file_size(file) / 2), 0);
    node_restart(primary);
    wait_until(20000, node_has_role(replica, "master") && node_has_role(primary, "slave"));
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", 10 * KEYS), 0);
}

static void restart_without_last_write(int down_ms)
{
    struct cluster *cluster =
        cluster_start(3, 1, "%sappendonly yes\ncluster-node-timeout 90000\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(cluster->nodes[1]); /* without a majority, there is no election */
    node_pause(cluster->nodes[2]);
    lose_last_write(primary, replica);
    assert_for(down_ms, node_has_role(replica, "slave"));
    node_restart(primary);
    node_resume(cluster->nodes[1]);
    node_resume(cluster->nodes[2]);
    wait_until(20000, node_has_role(replica, "master"));
    wait_until(20000, strcmp(node_text(replica, "GET {b1}last"), "new") == 0);
}

Test(last_copy_primary, primary_without_its_last_write_is_replaced, CASE_TEST)
{
    restart_without_last_write(0);
}

Test(last_copy_primary, primary_without_its_last_write_is_replaced_after_a_long_time, LONG_TEST)
{
    restart_without_last_write(33000);
}

/* The wrong folder was mounted, or a wrong backup was restored. */
Test(last_copy_primary, primary_with_the_files_of_another_shard_is_replaced, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    folder_remove(node_path(primary, "appendonlydir"));
    cr_assert_eq(shell_run(5000, NULL, "cp -r %s %s", node_path(cluster->nodes[1], "appendonlydir"),
                     node_folder(primary)),
        0);
    node_restart(primary);
    wait_until(20000, node_has_role(replica, "master") && node_has_role(primary, "slave"));
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

/* Its RDB file has all keys, but with older values. */
Test(last_copy_primary, primary_with_old_values_is_replaced, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%ssave 3600 1\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    for (int i = 0; i < KEYS; i++)
        client_queue(node_client(primary), "SET {b1}%d old", i);
    client_expect_success(node_client(primary), KEYS);
    node_expect(primary, "OK", "SAVE");
    for (int i = 0; i < KEYS; i++)
        client_queue(node_client(primary), "SET {b1}%d new", i);
    client_expect_success(node_client(primary), KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_has_role(replica, "master") && node_has_role(primary, "slave"));
    cluster_wait_ok(cluster, 30000);
    node_expect(replica, "new", "GET {b1}0");
}

/* The replica may have more data, and would then take over without the writes of this time. */
Test(last_copy_primary, restarted_primary_waits_for_its_replica)
{
    struct cluster *cluster = cluster_start(3, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    node_expect(primary, "OK", "SET {06S}k v");
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    node_kill(primary);
    int64_t begun = now_ms();
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    cr_expect_geq(now_ms() - begun, 2400);
    node_resume(replica);
}

/* A replica outside the cluster doesn't count in its place. */
Test(last_copy_primary, restarted_primary_waits_for_each_of_its_replicas, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    struct node *outsider = node_start("replicaof 127.0.0.1 %d\n", node_port(primary));
    node_expect(primary, "OK", "SET {06S}k v");
    wait_until(20000, node_in_sync(replica, primary) && node_in_sync(outsider, primary));
    node_pause(replica);
    node_kill(primary);
    int64_t begun = now_ms();
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    cr_expect_geq(now_ms() - begun, 2400);
    node_resume(replica);
}

/* The replica is still listed with the former primary. */
Test(last_copy_primary, restarted_primary_waits_for_a_replica_that_missed_its_election, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 2, "%sappendonly yes\n", long_timeout);
    struct node *former = cluster->nodes[0], *primary = cluster->nodes[3],
                *replica = cluster->nodes[4];
    wait_until(20000, node_in_sync(primary, former));
    node_pause(replica);
    node_expect(primary, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, cluster_sees(primary, former, "slave"));
    node_expect(former, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_kill(primary);
    int64_t begun = now_ms();
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    cr_expect_geq(now_ms() - begun, 2400);
    node_resume(replica);
}

/* Two empty nodes are in sync with each other. The replica with the keys can't connect. */
Test(last_copy_primary, restarted_primary_does_not_hand_over_past_a_better_replica, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 2, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3],
                *empty = cluster->nodes[4];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_kill(empty);
    node_kill(primary);
    node_restart(empty);
    int64_t begun = now_ms();
    node_restart(primary);
    wait_until(20000, node_info_is(empty, "master_link_status", "up") &&
                          strcmp(node_text(empty, "CLUSTER FAILOVER"), "OK") == 0);
    wait_until(20000, node_log_has(empty, "Manual failover timed out") ||
                          node_log_has(empty, "Received replication offset for paused master"));
    cr_expect_geq(now_ms() - begun, 4900);
}

/* Its slots may look empty, so a tool would give them away without the keys. That the other replica
 * synchronizes proves nothing. */
Test(last_copy_primary, restarted_primary_changes_no_slot_while_it_waits_for_its_replica, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 2, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[2];
    const char *target = node_id(cluster->nodes[1]);
    cluster_fill(cluster, "k", KEYS); /* or the wait would last as long as the client's timeout */
    node_pause(replica);
    node_kill(primary);
    int64_t begun = now_ms();
    node_restart(primary);
    node_expect(primary, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", target);
    cr_expect_geq(now_ms() - begun, 2400);
    node_resume(replica);
}

/* The keys are in the files of both nodes, and the replica misses the flush. */
Test(last_copy_primary, flushed_primary_stays_empty_after_a_restart)
{
    struct cluster *cluster = cluster_start(3, 1, "%ssave 3600 1\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    disconnect_replica(replica, primary);
    node_expect(primary, "OK", "SAVE");
    node_expect(replica, "OK", "SAVE");
    node_expect(primary, "OK", "FLUSHALL");
    node_kill(primary);
    node_restart(primary);
    node_expect(replica, "OK", "CONFIG SET masteruser %s masterauth %s", "", "");
    wait_until(30000, node_in_sync(replica, primary) || node_has_role(replica, "master"));
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(node_integer(primary, "DBSIZE"), 0);
    cr_expect_eq(node_integer(replica, "DBSIZE"), 0);
}

/* FLUSHALL saves, so that the primary counts neither changes nor saves afterwards. */
Test(last_copy_primary, flushed_primary_is_not_replaced_after_resetstat, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%ssave 3600 1\nappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    /* The replica compares the primary's start with the time of its files, in whole seconds. */
    wait_until(20000, node_info_number(primary, "loaded_ms_ago") > 4000);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_stop(replica);
    node_expect(primary, "OK", "FLUSHALL");
    wait_until(20000, node_info_number(primary, "rdb_changes_since_last_save") == 0);
    node_expect(primary, "OK", "CONFIG RESETSTAT");
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(node_integer(replica, "DBSIZE"), 0);
}

/* Its new epoch would also win back the slots that its replica may have taken over. */
Test(last_copy_primary, primary_that_may_have_been_replaced_takes_no_slot)
{
    struct cluster *cluster = cluster_start(2, 1, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *id = node_id(target);
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_pause(source);
    wait_until(30000, strstr(node_text(target, "CLUSTER INFO"), "cluster_state:fail"));
    node_expect(target, "-CLUSTERDOWN*", "CLUSTER SETSLOT 0 NODE %s", id);
    node_resume(source);
    wait_until(30000, strcmp(node_text(target, "CLUSTER SETSLOT 0 NODE %s", id), "OK") == 0);
}

Test(last_copy_primary, a_replaced_primary_refuses_flushall_after_its_script, VARIANT_TEST)
{
    struct cluster *shard = cluster_start(1, 1, "busy-reply-threshold 60000\n");
    struct node *primary = shard->nodes[0], *replica = shard->nodes[1];
    wait_until(20000, node_in_sync(replica, primary));
    struct raw *script = raw_open(node_port(primary));
    raw_expect(script, "+PONG\r\n", "PING");
    raw_send_text(script,
        "EVAL \"redis.call('SET',KEYS[1],1) redis.log(redis.LOG_WARNING,'has written') "
        "local t=redis.call('TIME')[1]+3 while redis.call('TIME')[1]+0<t do end\" 1 k\r\n");
    wait_until(20000, node_log_has(primary, "has written"));
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, cluster_sees(primary, primary, "slave"));
    cr_expect_neq(strcmp(node_text(primary, "FLUSHALL"), "OK"), 0);
    raw_close(script);
}
