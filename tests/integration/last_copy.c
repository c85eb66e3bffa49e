/* A node without data must not replace one that has it: a replica that was never in sync, or a
 * primary that has come back empty. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/hosts.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <glob.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>
#include <utime.h>

TestSuite(last_copy, .init = nodes_begin, .fini = nodes_end, .timeout = 100);

enum { KEYS = 300 };

/* A node's brief absence goes unnoticed. (The delay is for redis-server.) */
static const char *const long_timeout = "cluster-node-timeout 15000\nrepl-diskless-sync-delay 0\n";

/* ---- A replica that was never in sync ---- */

/* Both have replication offset 0: the primary has never had a replica, and no append-only file. */
Test(last_copy, new_replica_cannot_take_over_before_it_is_in_sync)
{
    struct cluster *cluster = cluster_start(3, 0, "repl-diskless-sync-delay 1\n");
    struct node *primary = cluster->nodes[0], *empty = cluster_add_node(cluster, NULL);
    cluster_fill(cluster, "k", KEYS);
    cluster_meet_node(cluster, empty);
    node_expect(empty, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    node_text(empty, "CLUSTER FAILOVER");
    wait_until(20000, node_info_is(empty, "master_link_status", "up") ||
                          node_info_is(primary, "master_link_status", "up"));
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

/* Redis only compares the offsets, so its primary has to refuse. */
Test(last_copy, new_redis_replica_cannot_take_over_before_it_is_in_sync, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "repl-diskless-sync-delay 60\n");
    struct node *primary = cluster->nodes[0], *empty = cluster_add_node(cluster, "redis-server");
    cluster_fill(cluster, "k", KEYS);
    cluster_meet_node(cluster, empty);
    node_expect(empty, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    for (int i = 0; i < 3; i++)
        wait_until(20000, cluster_sees(cluster->nodes[i], empty, "slave"));
    node_expect(empty, "OK", "CLUSTER FAILOVER");
    wait_until(
        20000, node_log_has(primary, "Manual failover refused") || node_has_role(empty, "master"));
    cr_expect(node_has_role(empty, "slave"));
}

/* Redis keeps its offset through a reset, which deletes its keys. */
Test(last_copy, redis_replica_cannot_take_over_just_after_a_reset, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start_mixed(8, 3, 1, "%srepl-ping-replica-period 60\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "CONFIG SET repl-diskless-sync-delay 60");
    node_expect(replica, "OK", "CLUSTER RESET");
    for (int i = 0; i < cluster->count; i++)
        if (cluster->nodes[i] != replica)
            node_expect(replica, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(cluster->nodes[i]));
    wait_until(20000, node_info_is(primary, "connected_slaves", "0") &&
                          strstr(node_text(replica, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    wait_until(20000, cluster_sees(primary, replica, "slave"));
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000,
        node_log_has(primary, "Manual failover refused") || node_has_role(replica, "master"));
    cr_expect(node_has_role(replica, "slave"));
}

/* The full sync can't succeed, as the primary wants a password that the replica does not have. */
static struct node *add_replica_that_cannot_sync(struct cluster *cluster, struct node *primary)
{
    struct node *replica = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, replica);
    node_expect(primary, "OK", "ACL SETUSER default >secret -psync -sync");
    node_expect(replica, "OK", "CONFIG SET cluster-replica-validity-factor 0");
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    wait_until(20000, cluster_sees(cluster->nodes[1], replica, "slave") &&
                          cluster_sees(cluster->nodes[2], replica, "slave"));
    return replica;
}

/* A validity factor of 0 means that data is never too old, and not that there may be none. */
Test(last_copy, replica_that_was_never_in_sync_only_takes_over_by_takeover, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "cluster-node-timeout 3000\nappendonly yes\n");
    struct node *primary = cluster->nodes[0];
    cluster_fill(cluster, "k", KEYS);
    struct node *empty = add_replica_that_cannot_sync(cluster, primary);
    cr_expect_eq(node_info_number(empty, "slave_repl_offset"), 0);
    node_expect(empty, "-ERR This replica has never completed a synchronization with its master.*",
        "CLUSTER FAILOVER FORCE");
    node_kill(primary);
    wait_until(20000, cluster_sees(empty, primary, "fail"));
    wait_until(20000, node_log_has(empty, "has never completed a synchronization with its master"));
    node_expect(empty, "-ERR This replica has never completed a synchronization with its master.*",
        "CLUSTER FAILOVER FORCE");
    assert_for(1500, !node_has_role(empty, "master"));
    node_expect(empty, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(empty, "master"));
}

/* The node with the new ID has as many keys and the same offset, but that proves nothing. */
Test(last_copy, replica_does_not_synchronize_with_another_node_at_the_address)
{
    struct cluster *cluster = cluster_start(2, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    cr_assert_eq(unlink(node_path(primary, "nodes.conf")), 0);
    node_launch(primary);
    wait_until(20000,
        node_log_has(replica, "this replica keeps its data") || node_has_role(replica, "master"));
}

/* Its primary has moved to another shard, and takes it along. The offset that it has is far ahead
 * of that shard's, but belongs to other data. */
Test(last_copy, replica_that_follows_its_primary_to_another_shard_does_not_take_over, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "cluster-allow-replica-migration no\n");
    struct node *stays = cluster->nodes[0], *moves = cluster->nodes[1],
                *follows = cluster->nodes[3];
    node_expect(moves, "OK", "SET %s v", cluster_find_key(cluster, moves));
    node_expect(moves, "OK", "FLUSHALL");
    wait_until(20000, node_in_sync(follows, moves));
    node_expect(stays, "OK", "ACL SETUSER default -psync -sync");
    node_expect(moves, "OK", "CLUSTER FLUSHSLOTS");
    node_expect(moves, "OK", "CLUSTER REPLICATE %s", node_id(stays));
    wait_until(20000, node_info_number(follows, "master_port") == node_port(stays));
    node_expect(follows,
        "-ERR This replica has never completed a synchronization with its master.*",
        "CLUSTER FAILOVER FORCE");
}

/* An operator sends it to another shard by mistake, and back before it has synchronized there. */
Test(last_copy, replica_that_returns_from_another_shard_still_has_its_data, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *other = cluster->nodes[1],
                *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(other, "OK", "ACL SETUSER default -psync -sync");
    const char *id = node_id(primary);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(other));
    wait_until(20000, node_info_number(replica, "master_port") == node_port(other));
    node_expect(replica, "-ERR This replica has never completed*", "CLUSTER FAILOVER FORCE");
    node_kill(primary);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", id);
    node_launch(primary);
    wait_until(20000, node_has_role(replica, "master"));
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

/* What it has on its disk counts, also without the primary. */
static void restart_without_primary(const char *config, bool has_data)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 3000\n%s", config);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    /* Until its restart, so that it is not elected before it has stopped. */
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_kill(primary);
    node_stop(replica);
    node_restart(replica);
    wait_until(20000, cluster_sees(replica, primary, "fail"));
    if (!has_data) {
        node_expect(replica,
            "-ERR This replica has never completed a synchronization with its master.*",
            "CLUSTER FAILOVER FORCE");
        return;
    }
    node_text(replica, "CLUSTER FAILOVER FORCE"); /* it may have been elected already */
    wait_until(20000, node_has_role(replica, "master"));
    node_restart(primary);
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

Test(last_copy, restarted_replica_takes_over_with_its_append_only_file)
{
    restart_without_primary("appendonly yes\n", true);
}

Test(last_copy, restarted_replica_takes_over_with_its_rdb_file, CASE_TEST)
{
    restart_without_primary("save 3600 1\n", true);
}

Test(last_copy, replica_that_was_restarted_without_its_data_does_not_take_over, CASE_TEST)
{
    restart_without_primary("", false);
}

/* ---- A primary that comes back without its data ---- */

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

Test(last_copy, primary_without_its_data_is_replaced)
{
    restart_empty_primary(cluster_start(3, 1, "%s", long_timeout));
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

/* It wouldn't follow the replica, so the shard would have two primaries. Nor may the replica wait
 * for an import to begin: it would then be elected without the imported keys. */
Test(last_copy, primary_without_slots_or_imports_is_not_replaced, CASE_TEST)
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

/* The two have the same shard ID, but not the same data. */
Test(last_copy, empty_primary_that_rejoins_its_former_shard_has_no_data, CASE_TEST)
{
    struct cluster *cluster = start_with_new_shard();
    struct node *primary = cluster->nodes[2], *replica = cluster->nodes[3];
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    node_expect(primary, "OK", "ACL SETUSER default -psync -sync");
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    node_expect(replica, "-ERR This replica has never completed*", "CLUSTER FAILOVER FORCE");
}

/* A new primary has keys before it has a slot. The move continues with its replica. */
Test(last_copy, primary_that_loses_the_keys_of_its_first_slot_is_replaced, CASE_TEST)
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

Test(last_copy, primary_without_its_data_is_replaced_although_it_refuses_info, CASE_TEST)
{
    restart_empty_primary_without_info(cluster_start(3, 1, "%s%s", long_timeout, without_info));
}

Test(last_copy, empty_snapshot_is_refused_in_a_dual_channel_sync, VARIANT_TEST)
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
Test(last_copy, flushed_redis_primary_that_refuses_info_is_not_replaced, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start_mixed(1, 1, 1, "%s%sappendonly yes\n", long_timeout, without_info);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_expect(primary, "OK", "SET key v");
    wait_until(20000, node_in_sync(replica, primary));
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

Test(last_copy, primary_without_its_data_is_replaced_with_the_votes_of_redis, CASE_TEST)
{
    restart_empty_primary(cluster_start_mixed(6, 3, 1, "%s", long_timeout));
}

/* Redis doesn't vote twice on one primary within two node timeouts. */
Test(last_copy, primary_without_its_data_takes_no_writes_while_votes_are_refused, LONG_TEST)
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
Test(last_copy, primary_without_its_data_is_replaced_although_the_majority_returns_late, LONG_TEST)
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
    node_expect(primary, "lib", "FUNCTION LOAD %s",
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
Test(last_copy, replica_does_not_wait_for_redis_to_replace_an_empty_primary, CASE_TEST)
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

static void replace_primary_while_paused(void (*fail)(struct node *node))
{
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CLIENT PAUSE 60000 WRITE");
    node_expect(primary, "OK", "SET b last");
    fail(primary);
    wait_until(20000, node_has_role(replica, "master"));
    cr_expect_eq(node_integer(replica, "DBSIZE"), 1);
}

Test(last_copy, paused_replica_applies_the_last_writes_of_a_killed_primary, CASE_TEST)
{
    replace_primary_while_paused(node_kill);
}

Test(last_copy, paused_replica_applies_the_last_writes_of_a_hung_primary, LONG_TEST)
{
    replace_primary_while_paused(node_pause);
}

/* Valkey is started under the name of redis-server. */
Test(last_copy, primary_without_its_data_is_replaced_with_the_votes_of_valkey, LONG_TEST)
{
    static const char valkey[] = "build/peers/valkey/server";
    if (!file_exists(valkey))
        cr_skip_test("there is no %s: `make deps` could not fetch it", valkey);
    const char *script = scratch_printf("%s/redis-server", scratch_folder());
    cr_assert_eq(
        shell_run(10000, NULL, "printf '#!/bin/sh\\nexec \"%%s\" \"$@\"' '%s' >%s && chmod +x %s",
            program_path(valkey), script, script),
        0);
    setenv("PATH", scratch_printf("%s:%s", scratch_folder(), getenv("PATH")), 1);
    struct cluster *cluster = cluster_start_mixed(6, 3, 1, "%s", long_timeout);
    cr_assert(node_info_is(cluster->nodes[1], "server_name", "valkey"));
    restart_empty_primary(cluster);
}

Test(last_copy, redis_primary_without_its_data_is_replaced_by_slotd, CASE_TEST)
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

Test(last_copy, primary_with_an_old_rdb_file_is_replaced)
{
    restart_outdated_primary(cluster_start(3, 1, "%s", long_timeout));
}

/* As a pod that is created again. */
Test(last_copy, primary_with_an_old_rdb_file_is_replaced_at_another_address, CASE_TEST)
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

/* Then the file has a replication ID that the replica no longer has. */
Test(last_copy, primary_with_an_rdb_file_from_before_a_failover_is_replaced, CASE_TEST)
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

Test(last_copy, redis_primary_with_an_old_rdb_file_is_replaced, CASE_TEST)
{
    restart_outdated_primary(cluster_start_mixed(1, 3, 1, "%s", long_timeout));
}

/* What is left is an old RDB file, which is loaded then. */
Test(last_copy, primary_that_has_lost_its_append_only_file_is_replaced, CASE_TEST)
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
Test(last_copy, primary_that_has_lost_its_whole_disk_is_replaced, CASE_TEST)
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
}

/* A host that is reset closes no connection. Here the next retransmission, which may be far in the
 * future, never reveals that: the answer to it is dropped. */
Test(last_copy, primary_whose_host_was_reset_is_replaced, VARIANT_TEST)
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
    node_launch(hosts_node(cluster, 0));
    wait_until(20000, node_has_role(hosts_node(cluster, 3), "master"));
    cr_expect_eq(node_integer(replica, "DBSIZE"), 1);
}

/* Without a majority no replica can take over. When the primaries are back, there is one. */
Test(last_copy, most_primaries_may_come_back_without_their_data, CASE_TEST)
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
Test(last_copy, replica_with_a_file_replaces_an_empty_primary_after_a_power_cut, CASE_TEST)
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
Test(last_copy, snapshot_of_the_primary_becomes_the_rdb_file)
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
Test(last_copy, one_of_several_replicas_replaces_an_empty_primary, CASE_TEST)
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

/* However many keys the primary has by then. */
Test(last_copy, replica_keeps_its_data_while_clients_write_to_an_empty_primary)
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
Test(last_copy, replica_logs_that_it_does_not_replace_a_primary_that_is_in_use, LONG_TEST)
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
Test(last_copy, primary_with_a_file_from_before_its_last_start_is_replaced, CASE_TEST)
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
Test(last_copy, replica_that_was_away_does_not_replace_a_restarted_primary, CASE_TEST)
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

Test(last_copy, restarted_replica_replaces_a_primary_that_has_come_back_empty_before, CASE_TEST)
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
Test(last_copy, primary_with_half_of_its_append_only_file_is_replaced, CASE_TEST)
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

static const char increment[] = "appendonlydir/appendonly.aof.1.incr.aof";

/* Kills the primary, whose file then lacks a write that the replica has. */
static void lose_last_write(struct node *primary, struct node *replica)
{
    node_expect(primary, "OK", "SET {b1}last old");
    long size = file_size(node_path(primary, increment));
    node_expect(primary, "OK", "SET {b1}last new");
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    file_truncate(node_path(primary, increment), size);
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

Test(last_copy, primary_without_its_last_write_is_replaced, CASE_TEST)
{
    restart_without_last_write(0);
}

Test(last_copy, primary_without_its_last_write_is_replaced_after_a_long_time, LONG_TEST)
{
    restart_without_last_write(33000);
}

static size_t count_copies(struct node *node)
{
    glob_t copies = { 0 };
    glob(node_path(node, "dump.rdb.replaced-*"), 0, NULL, &copies);
    size_t count = copies.gl_pathc;
    globfree(&copies);
    return count;
}

Test(last_copy, keys_from_before_a_move_are_leftovers)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(source, "OK", "SET {b} old"); /* slot 3300 */
    node_expect(source, "OK", "SAVE");
    node_expect(source, "1", "DEL {b}");
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(source));
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 NODE %s", node_id(target));
    node_expect(source, "OK", "CLUSTER SETSLOT 3300 NODE %s", node_id(target));
    node_expect(source, "OK", "CLUSTER SAVECONFIG");
    node_kill(source);
    node_restart(source);
    wait_until(
        20000, strstr(node_text(source, "INFO cluster"), "cluster_leftover_slots:3300") != NULL);
}

/* The source is down when the target takes the slot, so its nodes.conf still lists that slot. */
Test(
    last_copy, keys_of_a_slot_that_is_lost_after_a_start_are_leftovers_without_an_aof, VARIANT_TEST)
{
    for (int has_aof = 0; has_aof < 2; has_aof++) {
        struct cluster *cluster =
            cluster_start(3, 0, "%sappendonly %s\n", long_timeout, has_aof ? "yes" : "no");
        struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
        node_expect(source, "OK", "SET {b} old"); /* slot 3300 */
        node_expect(source, "OK", "SAVE");
        node_expect(source, "OK", "CLUSTER SAVECONFIG");
        node_expect(target, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(source));
        node_kill(source);
        node_expect(target, "OK", "CLUSTER SETSLOT 3300 NODE %s", node_id(target));
        node_restart(source);
        wait_until(20000, strstr(cluster_nodes_line(source, source), "[3300-<-") != NULL);
        const char *info = node_text(source, "INFO cluster");
        cr_expect_eq(strstr(info, "cluster_leftover_slots:3300") != NULL, !has_aof, "%s", info);
    }
}

Test(last_copy, a_copy_is_saved_although_the_file_name_is_long, VARIANT_TEST)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n"),
                *node = node_start("dbfilename %0240d.rdb\n", 0);
    node_expect(node, "OK", "SET own 1");
    node_expect(node, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_info_is(node, "master_link_status", "up"));
    glob_t copies;
    cr_assert_eq(glob(node_path(node, "0*.replaced-*[0-9]"), 0, NULL, &copies), 0);
    node_stop(node);
    node_add_config(node, "dbfilename %s\n", strrchr(copies.gl_pathv[0], '/') + 1);
    globfree(&copies);
    node_restart(node);
    node_expect(node, "1", "GET own");
}

Test(last_copy, a_dump_is_kept_if_the_append_only_file_is_outdated)
{
    struct node *node = node_start("appendonly yes\nsave 3600 1\n");
    node_expect(node, "OK", "SET old 1");
    node_stop(node);
    node_restart(node);
    cr_expect_eq(count_copies(node), 0, "the RDB file is newer, but has the same keys");
    node_expect(node, "OK", "CONFIG SET appendonly no");
    wait_until(20000, node_info_number(node, "aof_enabled") == 0);
    node_expect(node, "OK", "SET new 1");
    for (int64_t since = now_ms(); now_ms() < since + 20;) /* file times are coarse */
        node_expect(node, "OK", "SAVE");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 10000000 appendonly yes");
    for (int restarts = 0; restarts < 2; restarts++) {
        node_kill(node);
        node_restart(node);
        cr_expect_eq(count_copies(node), 1, "%s", node_log(node));
    }
}

/* A newer server may have written it. */
Test(last_copy, a_newer_dump_is_kept_if_it_cannot_be_read, VARIANT_TEST)
{
    static const char unreadable[] = "REDIS0999";
    struct node *node = node_start("appendonly yes\n");
    node_expect(node, "OK", "SET old 1");
    node_stop(node);
    const char *dump = node_path(node, "dump.rdb");
    time_t later = time(NULL) + 2; /* file times are coarse */
    file_write_text(dump, unreadable);
    cr_assert_eq(utime(dump, &(struct utimbuf){ later, later }), 0);
    node_restart(node);
    node_expect(node, "OK", "SAVE");
    cr_assert_eq(count_copies(node), 1, "%s", node_log(node));
    const char *copy = scratch_printf("%s.replaced-%lld000", dump, (long long)later);
    cr_expect_str_eq(file_read(copy, NULL), unreadable);
}

/* Both hosts were off for an hour. The first time, the file of the primary is complete. */
Test(last_copy, restarted_replica_saves_a_write_that_its_primary_has_lost)
{
    static const char config[] = "appendonly yes\nrepl-diskless-sync-delay 0\n";
    struct node *primary = node_start(config), *replica = node_start_replica(primary, config);
    for (size_t lost = 0; lost < 2; lost++) {
        wait_until(20000, node_in_sync(replica, primary));
        node_wait_aof_rewrite(replica);
        node_expect(primary, "OK", "SET key value");
        if (lost) {
            lose_last_write(primary, replica);
        } else {
            wait_until(20000, node_in_sync(replica, primary));
            node_kill(primary);
        }
        node_stop(replica);
        struct utimbuf old = { time(NULL) - 3600, time(NULL) - 3600 };
        cr_assert_eq(utime(file_find(node_folder(replica), ".incr.aof"), &old), 0);
        cr_assert_eq(utime(file_find(node_folder(replica), ".base.rdb"), &old), 0);
        node_restart(primary);
        node_restart(replica);
        wait_until(20000, node_in_sync(replica, primary));
        cr_expect_eq(count_copies(replica), lost, "%s", node_log(replica));
    }
}

/* The primary's file is longer than what the replica has, but of another history. Redis can load
 * it. */
Test(last_copy, replica_saves_a_write_that_its_primary_has_lost_two_restarts_ago)
{
    static const char config[] = "appendonly yes\nrepl-diskless-sync-delay 0\n";
    struct node *primary = node_start(config), *replica = node_start_replica(primary, "");
    wait_until(20000, node_in_sync(replica, primary));
    lose_last_write(primary, replica);
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_restart(primary);
    node_expect(primary, "OK", "SET other %s", scratch_printf("%0*d", 5000, 0));
    node_kill(primary);
    node_restart(primary);
    node_expect(replica, "OK", "CONFIG SET masteruser %s masterauth %s", "", "");
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(count_copies(replica), 1, "%s", node_log(replica));

    node_stop(primary);
    cr_assert_not_null(strstr(file_read(node_path(primary, increment), NULL), "#REPL:"));
    struct node *redis = node_start_program("redis-server", "appendonly yes\n");
    node_stop(redis);
    cr_assert_eq(shell_run(5000, NULL, "cp -r %s %s", node_path(primary, "appendonlydir"),
                     node_folder(redis)),
        0);
    node_restart(redis);
    node_expect(redis, "2", "DBSIZE");
}

/* It is made a replica of its successor, but is restarted before it can synchronize. */
Test(last_copy, former_primary_saves_its_writes_although_it_restarts_as_a_replica)
{
    static const char config[] = "appendonly yes\nrepl-diskless-sync-delay 0\n";
    struct node *former = node_start(config), *successor = node_start_replica(former, "");
    wait_until(20000, node_in_sync(successor, former));
    node_expect(former, "OK", "SET key old");
    wait_until(20000, node_in_sync(successor, former));
    node_expect(successor, "OK", "REPLICAOF NO ONE");
    node_expect(successor, "OK", "SET other %s", scratch_printf("%0*d", 5000, 0));
    node_expect(former, "OK", "SET key new");
    node_kill(former);
    struct utimbuf later = { time(NULL) + 5, time(NULL) + 5 }; /* than the successor's start */
    cr_assert_eq(utime(node_path(former, increment), &later), 0);
    node_add_config(former, scratch_printf("replicaof 127.0.0.1 %d\n", node_port(successor)));
    node_restart(former);
    wait_until(20000, node_in_sync(former, successor));
    cr_expect_eq(count_copies(former), 1, "%s", node_log(former));
}

Test(last_copy, former_primary_saves_writes_that_it_has_accepted_without_its_file, CASE_TEST)
{
    static const char config[] = "appendonly yes\nrepl-diskless-sync-delay 0\n";
    struct node *former = node_start(config), *successor = node_start_replica(former, "");
    wait_until(20000, node_in_sync(successor, former));
    node_expect(former, "OK", "SET key old");
    wait_until(20000, node_in_sync(successor, former));
    node_kill(former);
    node_expect(successor, "OK", "REPLICAOF NO ONE");
    node_restart(former);
    node_expect(former, "OK", "CONFIG SET appendonly no");
    node_expect(former, "OK", "SET key new");
    node_expect(former, "OK", "REPLICAOF 127.0.0.1 %d", node_port(successor));
    wait_until(20000, node_in_sync(former, successor));
    cr_expect_eq(count_copies(former), 1, "%s", node_log(former));
}

/* The other shard has lost its replica before the first one here was attached. */
Test(last_copy, the_only_synchronized_replica_does_not_migrate, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *added[3];
    for (int i = 0; i < 3; i++)
        cluster_meet_node(cluster, added[i] = cluster_add_node(cluster, NULL));
    bool is_first = strcmp(node_id(added[0]), node_id(added[1])) < 0; /* the lowest ID migrates */
    struct node *synced = added[!is_first], *empty = added[is_first];
    cluster_fill(cluster, "k", KEYS);
    const char *id = node_id(cluster->nodes[1]);
    wait_until(20000, !strcmp(node_text(added[2], "CLUSTER REPLICATE %s", id), "OK"));
    wait_until(20000, strstr(cluster_nodes_line(synced, added[2]), "slave") != NULL);
    node_kill(added[2]);
    wait_until(20000, strstr(cluster_nodes_line(synced, added[2]), "fail") != NULL);
    id = node_id(primary);
    wait_until(20000, !strcmp(node_text(synced, "CLUSTER REPLICATE %s", id), "OK"));
    wait_until(20000, node_in_sync(synced, primary));
    node_expect(primary, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    wait_until(20000, !strcmp(node_text(empty, "CLUSTER REPLICATE %s", id), "OK"));
    assert_for(8000, node_info_number(synced, "master_port") == node_port(primary));
}

/* Key counts show nothing: only the replication history does. */
Test(last_copy, keys_are_saved_unless_the_new_primary_has_their_history)
{
    static const char config[] = "repl-diskless-sync-delay 0\nrepl-backlog-size 16kb\n";
    struct node *primary = node_start(config), *node = node_start(config);
    node_expect(primary, "OK", "SET key theirs");
    node_expect(node, "OK", "SET key own");
    node_expect(node, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(node, primary));
    cr_expect_eq(count_copies(node), 1, "%s", node_log(node));

    node_expect(node, "OK", "SAVE");
    node_kill(node);
    node_expect(primary, "*", "SETRANGE key 0 %s", scratch_printf("%0*d", 4 << 20, 0));
    node_expect(primary, "OK", "SET key new");
    node_add_config(node, scratch_printf("replicaof 127.0.0.1 %d\n", node_port(primary)));
    node_restart(node);
    wait_until(20000, node_in_sync(node, primary));
    cr_expect_eq(node_info_number(primary, "sync_full"), 2);
    cr_expect_eq(count_copies(node), 1, "%s", node_log(node));
}

/* The first failover loses nothing. Before the second, a write that changes no key count doesn't
 * reach the replica. */
Test(last_copy, replaced_primary_saves_writes_that_its_successor_lacks, LONG_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 1, "%sappendonly yes\nrepl-diskless-sync-delay 0\n", long_timeout);
    for (size_t lost = 0; lost < 2; lost++) {
        struct node *primary = cluster->nodes[lost],
                    *replica = cluster_replica_of(cluster, primary);
        const char *key = cluster_find_key(cluster, primary);
        wait_until(20000, node_in_sync(replica, primary)); /* so that the file names the stream */
        node_expect(primary, "OK", "SET %s old", key);
        wait_until(20000, node_in_sync(replica, primary));
        if (lost) {
            node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
            node_expect(primary, "*", "CLIENT KILL TYPE replica");
            node_expect(primary, "OK", "SET %s %s", key, scratch_printf("%0*d", 100, 0));
        }
        node_kill(primary);
        node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
        wait_until(20000, node_has_role(replica, "master"));
        node_restart(primary);
        wait_until(20000, node_has_role(primary, "slave") && node_in_sync(primary, replica));
        cr_expect_eq(count_copies(primary), lost, "%s", node_log(primary));
    }
}

/* The operator wants to undo a FLUSHALL. The new primary does have all writes of the backup. */
static void return_to_redis_successor(bool flushes)
{
    struct cluster *cluster =
        cluster_start_mixed(8, 3, 1, "repl-diskless-sync-delay 0\nappendonly yes\n");
    struct node *first = cluster->nodes[0], *second = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    if (!flushes)
        node_expect(first, "1", "HSETEX b EX 1000 FIELDS 1 f v");
    wait_until(20000, node_in_sync(second, first));
    node_kill(first);
    wait_until(20000, node_has_role(second, "master"));
    if (flushes)
        node_expect(second, "OK", "FLUSHALL");
    node_restart(first);
    wait_until(20000, node_in_sync(first, second));
    cr_expect_eq(count_copies(first), 1);
}

/* Redis 7.0 announces no shard ID, and skips HSETEX. */
Test(last_copy, keys_are_saved_if_a_redis_successor_has_far_fewer, LONG_TEST)
{
    return_to_redis_successor(true);
}

Test(last_copy, keys_are_saved_if_a_redis_successor_has_skipped_a_write, LONG_TEST)
{
    return_to_redis_successor(false);
}

Test(last_copy, a_backup_is_saved_although_the_primary_has_the_same_stream, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-backlog-size 16384\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "SAVE");
    node_kill(replica);
    node_expect(primary, "OK", "FLUSHALL");
    for (int i = 0; i < 5; i++)
        node_expect(primary, "OK", "SET large %s", scratch_printf("%0100000d", i));
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(count_copies(replica), 1);
}

Test(last_copy, a_backup_is_saved_before_the_flushed_shard_replaces_it)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start_replica(primary, "appendonly yes\n");
    wait_until(20000, node_in_sync(replica, primary));
    node_wait_aof_rewrite(replica);
    node_expect(primary, "OK", "SET key precious");
    wait_until(20000, node_in_sync(replica, primary));
    node_stop(replica);
    node_expect(primary, "OK", "FLUSHALL");
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(count_copies(replica), 1, "%s", node_log(replica));
}

Test(last_copy, writes_that_redis_has_appended_to_the_file_are_saved)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start_replica(primary, "appendonly yes\n");
    wait_until(20000, node_in_sync(replica, primary));
    node_wait_aof_rewrite(replica);
    node_expect(primary, "OK", "SET key old");
    wait_until(20000, node_in_sync(replica, primary));
    node_stop(replica);
    shell_run(10000, NULL, "for f in %s/*incr.aof; do printf '%s' >>$f; touch -d +2sec $f; done",
        node_path(replica, "appendonlydir"),
        "*3\\r\\n$3\\r\\nSET\\r\\n$3\\r\\nkey\\r\\n$3\\r\\nnew\\r\\n");
    node_expect(primary, "OK", "SET other %s", scratch_printf("%02000d", 0));
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(count_copies(replica), 1, "%s", node_log(replica));
}

/* The file has all keys, but no position in the stream. The primary reloads it repeatedly. */
Test(last_copy, replica_saves_values_that_are_newer_than_an_unknown_rdb_file)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    node_expect(primary, "OK", "SET key old");
    node_expect(primary, "OK", "SAVE");
    struct node *replica = node_start_replica(primary, "");
    wait_until(20000, node_in_sync(replica, primary));
    const char *first = NULL;
    for (size_t round = 1; round <= 6; round++) {
        node_expect(
            primary, "OK", "SET key %s", round == 2 ? "the-largest-of-all-the-new-values" : "new");
        wait_until(20000, node_in_sync(replica, primary));
        node_kill(primary);
        node_restart(primary);
        wait_until(20000, strcmp(node_text(replica, "GET key"), "old") == 0);
        cr_assert_eq(count_copies(replica), round < 5 ? round : 5, "%s", node_log(replica));
        first = strstr(node_log(replica), "dump.rdb.replaced-");
    }
    cr_expect(
        file_exists(node_path(replica, scratch_printf("%.*s", (int)strcspn(first, " "), first))));
}

static bool aof_names_shard(struct node *node)
{
    return node_info_is(node, "aof_rewrite_in_progress", "0") &&
           shell_run(5000, NULL,
               "grep -qs $(grep myself %s | grep -o 'shard-id=[0-9a-f]*' | cut -d= -f2) "
               "%s/*.base.rdb",
               node_path(node, "nodes.conf"), node_path(node, "appendonlydir")) == 0;
}

/* Otherwise its files would count as those of another shard after a restart. */
Test(last_copy, append_only_file_names_the_new_shard_after_a_reset)
{
    struct node *node = node_start("cluster-enabled yes\nappendonly yes\nrdbcompression no\n");
    const char *folder = node_folder(node);
    node_expect(node, "Background append only file rewriting started", "BGREWRITEAOF");
    wait_until(20000, aof_names_shard(node));
    cr_assert_eq(shell_run(5000, NULL, "cd %s && cp -r appendonlydir before", folder), 0);
    node_expect(node, "OK", "CLUSTER RESET");
    wait_until(20000, aof_names_shard(node));

    node_kill(node); /* as if before the end of the rewrite */
    cr_assert_eq(
        shell_run(5000, NULL, "cd %s && rm -r appendonlydir && mv before appendonlydir", folder),
        0);
    node_restart(node);
    wait_until(20000, aof_names_shard(node));
}

/* A new replica takes its primary's node ID for the ID of the shard until it hears better. Here the
 * wrong ID is in its nodes.conf, and it hears nothing on the bus before it has synchronized. */
static void learn_the_shard_late(const char *config, const char *pattern)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, NULL);
    const char *id = node_id(primary);
    const char *names = scratch_printf("grep -qs %s %s/%s", node_text(primary, "CLUSTER MYSHARDID"),
        node_folder(replica), pattern);
    cluster_fill(cluster, "k", KEYS);
    cluster_meet_node(cluster, replica);
    node_kill(replica);
    cr_assert_eq(shell_run(5000, NULL, "sed -i '/myself/!s/shard-id=[0-9a-f]*/shard-id=%040d/' %s",
                     1, node_path(replica, "nodes.conf")),
        0);
    node_add_config(
        replica, "%s%senable-debug-command yes\nrdbcompression no\n", long_timeout, config);
    node_pause(primary);
    node_restart(replica);
    node_expect(replica, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -2");
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", id);
    node_resume(primary);
    wait_until(20000,
        node_in_sync(replica, primary) && node_info_is(replica, "aof_rewrite_in_progress", "0"));
    wait_until(20000, strcmp(node_text(replica, "SAVE"), "OK") == 0); /* one may be running */
    cr_assert_neq(shell_run(5000, NULL, "%s", names), 0);
    node_expect(replica, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -1");
    wait_until(20000, shell_run(5000, NULL, "%s", names) == 0);
}

Test(last_copy, append_only_file_names_a_shard_that_is_learned_late)
{
    learn_the_shard_late("appendonly yes\n", "appendonlydir/*.base.rdb");
}

Test(last_copy, rdb_file_names_a_shard_that_is_learned_late, CASE_TEST)
{
    learn_the_shard_late("save 3600 1\n", "dump.rdb");
}

/* The wrong folder was mounted, or a wrong backup was restored. */
Test(last_copy, primary_with_the_files_of_another_shard_is_replaced, CASE_TEST)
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
Test(last_copy, primary_with_old_values_is_replaced, CASE_TEST)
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

/* What the primary has done since its start counts, and not what a replica still has. */
Test(last_copy, replica_that_was_away_does_not_take_over)
{
    struct cluster *cluster = cluster_start(3, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_stop(replica);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    node_expect(primary, "OK", "FLUSHALL");
    cluster_fill(cluster, "new", KEYS / 10);
    int64_t keys = node_integer(primary, "DBSIZE");
    wait_until(20000, node_info_number(primary, "uptime_in_seconds") > 2);
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect(node_has_role(primary, "master"));
    cr_expect_eq(node_integer(replica, "DBSIZE"), keys);
}

/* The successor was elected, but has started again since. Its predecessor was killed, or else it
 * learns of the election only after that start. */
static void restart_successor_without_its_data(bool kills_first)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 3000\nappendonly yes\n");
    struct node *first = cluster->nodes[0], *second = cluster->nodes[3];
    node_expect(second, "OK", "CONFIG SET appendonly no");
    node_expect(second, "OK", "CONFIG REWRITE");
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(second, first));
    (kills_first ? node_kill : node_pause)(first);
    wait_until(20000, cluster_sees(cluster->nodes[1], second, "master"));
    node_kill(second);
    if (kills_first)
        node_restart(first);
    node_restart(second);
    if (!kills_first)
        node_resume(first);
    wait_until(40000, cluster_sees(second, second, "slave") && node_in_sync(second, first));
    cluster_wait_ok(cluster, 40000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

Test(last_copy, successor_without_its_data_is_replaced, CASE_TEST)
{
    restart_successor_without_its_data(true);
}

Test(last_copy, successor_without_its_data_is_replaced_by_a_primary_that_was_paused, CASE_TEST)
{
    restart_successor_without_its_data(false);
}

/* The replica may have more data, and would then take over without the writes of this time. */
Test(last_copy, restarted_primary_waits_for_its_replica)
{
    struct cluster *cluster = cluster_start(3, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    node_kill(primary);
    int64_t begun = now_ms();
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    cr_expect_geq(now_ms() - begun, 2400);
    node_resume(replica);
}

/* Its slots may look empty, so a tool would give them away without the keys. That the other replica
 * synchronizes proves nothing. */
Test(last_copy, restarted_primary_changes_no_slot_while_it_waits_for_its_replica, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 2, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[2];
    const char *target = node_id(cluster->nodes[1]);
    node_pause(replica);
    node_kill(primary);
    int64_t begun = now_ms();
    node_restart(primary);
    node_expect(primary, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", target);
    cr_expect_geq(now_ms() - begun, 2400);
    node_resume(replica);
}

static void restart_with_empty_disk(struct node *node)
{
    cr_assert_eq(
        shell_run(5000, NULL, "cd %s && rm -rf appendonlydir dump.rdb", node_folder(node)), 0);
    node_restart(node);
}

/* The primary and one replica lose their data. The other replica is late, so the primary accepts a
 * write, and the first replica copies it. */
static void lose_two_of_three_copies(struct cluster *cluster)
{
    struct node *primary = cluster->nodes[0], *late = cluster->nodes[1], *copy = cluster->nodes[2];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(late, primary));
    node_expect(late, "OK", "ACL SETUSER default -psync -sync");
    node_pause(late);
    node_kill(copy);
    node_kill(primary);
    restart_with_empty_disk(primary);
    restart_with_empty_disk(copy);
    wait_until(20000, strcmp(node_text(primary, "SET new v"), "OK") == 0);
    wait_until(20000, node_in_sync(copy, primary));
}

static struct cluster *serve_without_data(const char *config)
{
    struct cluster *cluster = cluster_start(1, 2, "%s%s", long_timeout, config);
    lose_two_of_three_copies(cluster);
    return cluster;
}

/* The ACL rule keeps the other nodes from synchronizing with their new primary. */
static void replace_primary_that_served_without_data(const char *config)
{
    static const char *const refusal = "-ERR This replica has never completed a synchronization*";
    struct cluster *cluster = serve_without_data(config);
    struct node *late = cluster->nodes[1], *others[] = { cluster->nodes[0], cluster->nodes[2] };
    node_resume(late);
    for (int i = 0; i < 2; i++)
        wait_until(
            20000, node_info_is(others[i], "master_port", scratch_printf("%d", node_port(late))));
    node_pause(late);
    for (int i = 0; i < 2; i++) {
        node_expect(others[i], refusal, "CLUSTER FAILOVER FORCE");
        node_stop(others[i]);
        node_restart(others[i]);
        node_expect(others[i], "1", "DBSIZE");
        node_expect(others[i], refusal, "CLUSTER FAILOVER FORCE");
    }
    node_resume(late);
    node_expect(late, "OK", "ACL SETUSER default +psync");
    wait_until(20000, node_in_sync(others[0], late));
    node_expect(others[0], "OK", "CLUSTER FAILOVER FORCE");
    wait_until(20000, node_has_role(others[0], "master"));
    cr_expect_eq(node_integer(others[0], "DBSIZE"), KEYS);
}

Test(last_copy, data_of_an_empty_primary_does_not_count_for_its_successor)
{
    replace_primary_that_served_without_data("appendonly yes\n");
}

Test(last_copy, rdb_file_of_an_empty_primary_does_not_count_for_its_successor, CASE_TEST)
{
    replace_primary_that_served_without_data("save 3600 1\n");
}

Test(last_copy, elected_copy_of_an_empty_primary_is_replaced_by_the_old_data, CASE_TEST)
{
    struct cluster *cluster = serve_without_data("");
    struct node *late = cluster->nodes[1], *copy = cluster->nodes[2];
    wait_until(20000, strcmp(node_text(copy, "CLUSTER FAILOVER"), "OK") == 0);
    wait_until(20000, node_has_role(copy, "master"));
    node_resume(late);
    wait_until(20000, node_has_role(late, "master"));
    cr_expect_eq(node_integer(late, "DBSIZE"), KEYS);
}

/* The replica reconnects to its former primary before it hears of the failover on the bus. */
Test(last_copy, replica_does_not_copy_a_former_primary_that_follows_an_empty_node, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "%senable-debug-command yes\n", long_timeout);
    struct node *former = cluster->nodes[0], *late = cluster->nodes[1], *copy = cluster->nodes[2];
    node_expect(late, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -2");
    lose_two_of_three_copies(cluster);
    wait_until(20000, strcmp(node_text(copy, "CLUSTER FAILOVER"), "OK") == 0);
    wait_until(20000, node_has_role(copy, "master") && node_in_sync(former, copy));
    node_resume(late);
    wait_until(20000, node_log_has(late, "that node has become a replica"));
    node_expect(late, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -1");
    wait_until(20000, node_has_role(late, "master"));
    cr_expect_eq(node_integer(late, "DBSIZE"), KEYS);
}

/* The successor is down, so the replica waits for its shard ID, and meanwhile connects to the former
 * primary. */
Test(
    last_copy, replica_does_not_copy_an_empty_former_primary_while_the_successor_is_down, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 3000\nappendonly yes\n");
    struct node *former = cluster->nodes[0], *late = cluster->nodes[3],
                *successor = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, successor);
    node_expect(successor, "OK", "CLUSTER REPLICATE %s", node_id(former));
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(late, former) && node_in_sync(successor, former));
    wait_until(20000, cluster_sees(late, successor, "slave"));
    wait_until(20000, node_info_is(late, "aof_rewrite_scheduled", "0") &&
                          node_info_is(late, "aof_rewrite_in_progress", "0"));
    node_kill(late);
    node_kill(former);
    wait_until(20000, cluster_sees(cluster->nodes[1], successor, "master"));
    node_pause(successor);
    node_restart(late);
    restart_with_empty_disk(former);
    wait_until(20000, node_info_number(late, "master_port") == node_port(successor));
    cr_expect_eq(count_copies(late), 0);
    cr_expect_gt(node_integer(late, "DBSIZE"), 0);
}

/* The successor's data is still provisional, but that of the replica that has followed it isn't. */
Test(last_copy, outdated_replica_does_not_replace_a_primary_with_provisional_data, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "%sappendonly yes\n", long_timeout);
    struct node *first = cluster->nodes[0], *next = cluster->nodes[1], *last = cluster->nodes[2];
    node_kill(first);
    restart_with_empty_disk(first);
    wait_until(20000, !node_info_is(next, "provisional_origin", "") && node_in_sync(next, first));
    wait_until(20000, strcmp(node_text(next, "CLUSTER FAILOVER"), "OK") == 0);
    wait_until(20000, node_in_sync(first, next) && node_in_sync(last, next));
    cluster_wait_ok(cluster, 20000);
    wait_until(20000, strcmp(node_text(next, "SET new v"), "OK") == 0);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(last, next));
    node_stop(last);
    node_expect(next, "OK", "FLUSHALL");
    node_expect(next, "OK", "SET new v");
    wait_until(20000, node_in_sync(first, next));
    node_stop(first);
    node_stop(next);
    node_restart(next);
    node_restart(last);
    wait_until(20000, node_in_sync(last, next));
    node_expect(last, "1", "DBSIZE");
    node_restart(first);
    wait_until(20000, node_in_sync(first, next));
    node_expect(first, "1", "DBSIZE");
}

/* If the replica with the old data stays away, the shard goes on with the new data. */
Test(last_copy, copy_of_an_empty_primary_can_replace_that_primary, CASE_TEST)
{
    struct cluster *cluster = serve_without_data("appendonly yes\n");
    struct node *primary = cluster->nodes[0], *copy = cluster->nodes[2];
    node_kill(cluster->nodes[1]);
    node_stop(copy);
    node_expect(primary, "OK", "ACL SETUSER default -psync -sync");
    node_restart(copy);
    node_expect(copy, "OK", "CLUSTER FAILOVER FORCE");
    wait_until(20000, node_has_role(copy, "master"));
    wait_until(20000, node_in_sync(primary, copy));
    node_expect(primary, "OK", "CLUSTER FAILOVER FORCE");
}

/* The new primary is lost before any other node has synchronized with it. */
Test(last_copy, data_of_a_primary_counts_for_its_successor, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *next = cluster->nodes[1], *last = cluster->nodes[2];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(next, primary) && node_in_sync(last, primary));
    node_expect(next, "OK", "ACL SETUSER default -psync -sync");
    node_expect(next, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_info_number(last, "master_port") == node_port(next) &&
                          node_has_role(primary, "slave"));
    node_kill(next);
    node_expect(primary, "OK", "CLUSTER FAILOVER FORCE");
    node_expect(last, "OK", "CLUSTER FAILOVER FORCE");
}

/* There is nothing to keep, whichever node is the primary then. */
Test(last_copy, flushed_primary_stays_empty_after_a_restart)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "FLUSHALL");
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(node_integer(primary, "DBSIZE"), 0);
    cr_expect_eq(node_integer(replica, "DBSIZE"), 0);
}

/* FLUSHALL saves, so that the primary counts neither changes nor saves afterwards. */
Test(last_copy, flushed_primary_is_not_replaced_after_resetstat, CASE_TEST)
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

/* Clients have used the empty primary for so long that it stays. What the replica has is saved. */
Test(last_copy, replica_that_returns_late_saves_its_data)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    cluster_fill(cluster, "new", KEYS);
    wait_until(20000, node_info_number(primary, "uptime_in_seconds") > 2);
    node_resume(replica);
    cr_expect(
        wait_for(20000, node_log_has(replica, "dump.rdb.replaced-")), "%s", node_log(replica));
}

/* Without a cluster no replica can take over. */
Test(last_copy, replica_saves_its_data_before_an_empty_primary_replaces_it)
{
    struct node *primary = node_start(""), *replica = node_start_replica(primary, "");
    for (int i = 0; i < KEYS; i++)
        node_expect(primary, "OK", "SET k%d v", i);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_in_sync(replica, primary) && node_integer(replica, "DBSIZE") == 0);
    const char *name = strstr(node_log(replica), "dump.rdb.replaced-");
    cr_assert_not_null(name, "%s", node_log(replica));
    size_t len = strcspn(name, " \n");
    struct node *saved = node_prepare("dbfilename saved.rdb\n");
    file_copy(
        node_path(replica, scratch_printf("%.*s", (int)len, name)), node_path(saved, "saved.rdb"));
    node_launch(saved);
    cr_expect_eq(node_integer(saved, "DBSIZE"), KEYS);
}

/* Its new epoch would also win back the slots that its replica may have taken over. */
Test(last_copy, primary_that_may_have_been_replaced_takes_no_slot)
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
