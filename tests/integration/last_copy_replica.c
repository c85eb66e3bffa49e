/* A replica takes over only if it has the data of its shard, and then with all that it has
 * received. */
#include "tests/integration/last_copy.h"

#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <unistd.h>

TestSuite(last_copy_replica, .init = nodes_begin, .fini = nodes_end, .timeout = 100);

/* Both have replication offset 0: the primary has never had a replica, and no append-only file. */
Test(last_copy_replica, new_replica_cannot_take_over_before_it_is_in_sync)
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

/* PFCOUNT changes a cached value on the replica, but removes nothing. */
Test(last_copy_replica, only_evictions_since_the_last_full_sync_count_against_a_replica, CASE_TEST)
{
    struct node *primary = node_start(""),
                *replica =
                    node_start("replica-ignore-maxmemory no\nmaxmemory-policy allkeys-lru\n");
    node_expect(primary, "1", "PFADD log a b");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "2", "PFCOUNT log");
    cr_expect_null(strstr(node_text(replica, "INFO replication"), "_as_replica"));

    node_expect(replica, "OK", "CONFIG SET maxmemory 1");
    wait_until(20000, strstr(node_text(replica, "INFO replication"), "evicted_keys_as_replica:1"));
    node_expect(replica, "OK", "CONFIG SET maxmemory 0");
    struct node *other = node_start("");
    node_expect(other, "OK", "SET key value");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(other));
    wait_until(20000, node_in_sync(replica, other));
    cr_expect_null(strstr(node_text(replica, "INFO replication"), "_as_replica"));
}

/* The complete replica misses some PINGs, so it has the lower offset. */
static void expect_complete_replica_to_win(bool restarts)
{
    struct cluster *cluster =
        cluster_start(3, 0, "repl-ping-replica-period 1\ncluster-replica-validity-factor 0\n");
    struct node *primary = cluster->nodes[0], *replicas[2];
    cluster_fill(cluster, "k", KEYS);
    for (int i = 0; i < 2; i++) {
        replicas[i] = cluster_add_node(cluster, NULL);
        cluster_meet_node(cluster, replicas[i]);
        node_expect(replicas[i], "OK", "CLUSTER REPLICATE %s", node_id(primary));
    }
    cluster_wait_ok(cluster, 20000);
    node_expect(primary, "OK", "SET {b}volatile 1 EX 1000");
    disconnect_replica(replicas[1], primary);
    int64_t offset = node_info_number(primary, "master_repl_offset");
    wait_until(20000, node_info_number(replicas[0], "master_repl_offset") > offset);
    node_expect(replicas[0], "OK",
        "CONFIG SET replica-ignore-maxmemory no maxmemory-policy volatile-random maxmemory 1");
    wait_until(20000, node_info_number(replicas[0], "evicted_keys") == 1);
    if (restarts) {
        node_expect(replicas[0], "OK", "SAVE");
        node_kill(replicas[0]);
        node_restart(replicas[0]);
        wait_until(20000, node_in_sync(replicas[0], primary));
    }
    node_kill(primary);
    wait_until(20000, node_has_role(replicas[0], "master") || node_has_role(replicas[1], "master"));
    cr_expect(node_has_role(replicas[1], "master"));
}

Test(last_copy_replica, complete_replica_wins_against_one_that_has_evicted_keys)
{
    expect_complete_replica_to_win(false);
}

Test(last_copy_replica, complete_replica_wins_even_if_the_other_has_restarted_since, CASE_TEST)
{
    expect_complete_replica_to_win(true);
}

Test(last_copy_replica, keys_that_a_promoted_replica_had_deleted_are_saved_even_after_its_restart)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start_replica(
        primary, "replica-read-only no\nsave 3600 1\nrepl-diskless-sync-delay 0\n");
    struct node *sibling = node_start_replica(primary, "");
    node_expect(primary, "OK", "MSET kept 1 deleted 1");
    wait_until(20000, node_in_sync(replica, primary) && node_in_sync(sibling, primary));
    node_expect(replica, "1", "DEL deleted");
    node_stop(replica);
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(node_info_number(replica, "client_writes_as_replica"), 1);

    node_kill(primary);
    node_expect(replica, "OK", "REPLICAOF NO ONE");
    node_expect(sibling, "OK", "REPLICAOF 127.0.0.1 %d", node_port(replica));
    node_expect(replica, "OK", "SET new 1");
    wait_until(20000, node_in_sync(sibling, replica));
    cr_expect_eq(count_copies(sibling), 1);
    node_expect(sibling, "0", "EXISTS deleted");
    cr_expect_null(strstr(node_text(sibling, "INFO replication"), "_as_replica"));

    node_expect(replica, "OK", "FAILOVER");
    wait_until(20000, node_has_role(sibling, "master") && node_in_sync(replica, sibling));
    cr_expect_eq(node_info_number(replica, "client_writes_as_replica"), 1, "no full sync yet");
}

Test(last_copy_replica, fuller_one_of_two_changed_replicas_wins, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *primary = cluster->nodes[0], *replicas[2];
    cluster_fill(cluster, "k", KEYS);
    for (int i = 0; i < 2; i++) {
        replicas[i] = cluster_add_node(cluster, NULL);
        cluster_meet_node(cluster, replicas[i]);
        node_expect(replicas[i], "OK", "CLUSTER REPLICATE %s", node_id(primary));
    }
    cluster_wait_ok(cluster, 20000);
    wait_until(20000, node_in_sync(replicas[0], primary) && node_in_sync(replicas[1], primary));
    for (int i = 0; i < 2; i++)
        node_expect(replicas[i], "OK", "CONFIG SET replica-read-only no");
    int lower = strcmp(node_id(replicas[0]), node_id(replicas[1])) > 0; /* it would win a tie */
    node_expect(replicas[lower], "OK", "FLUSHALL");
    node_expect(replicas[!lower], "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('f', function() return 7 end)");
    node_expect(primary, "OK", "SET {b}last 1");
    wait_until(20000, node_in_sync(replicas[0], primary) && node_in_sync(replicas[1], primary));
    node_kill(primary);
    wait_until(20000, node_has_role(replicas[0], "master") || node_has_role(replicas[1], "master"));
    cr_expect(node_has_role(replicas[!lower], "master"));
}

/* Both have offset 0 while the replica is loading. */
Test(last_copy_replica, standalone_failover_does_not_promote_a_replica_without_data, LONG_TEST)
{
    struct node *primary = node_start("%s", long_timeout);
    for (int i = 0; i < KEYS; i++)
        node_expect(primary, "OK", "SET k%d 1", i);
    struct node *empty = node_start("key-load-delay 1000000\n");
    node_expect(empty, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, strcmp(node_text(primary, "FAILOVER TIMEOUT 500"), "OK") == 0);
    wait_until(20000, node_info_is(primary, "master_failover_state", "no-failover"));
    cr_expect(node_has_role(primary, "master") && node_has_role(empty, "slave"));
    cr_expect_eq(node_integer(primary, "DBSIZE"), KEYS);
    node_expect(empty, "OK", "CONFIG SET key-load-delay 0");
}

/* The writes were made before there was a replication stream, so their offset is 0. */
Test(last_copy_replica, wait_does_not_count_a_replica_without_data, CASE_TEST)
{
    struct node *primary = node_start("%s", long_timeout);
    for (int i = 0; i < KEYS; i++)
        node_expect(primary, "OK", "SET k%d 1", i);
    struct node *empty = node_start("key-load-delay 1000000\nappendonly yes\n");
    node_expect(empty, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_log_has(primary, "Sent the snapshot"));
    node_expect(primary, "0", "WAIT 1 200");
    node_expect(primary, "[0, 0]", "WAITAOF 0 1 200");
    node_expect(empty, "OK", "CONFIG SET key-load-delay 0");
    node_expect(primary, "1", "WAIT 1 20000");
    node_expect(primary, "[0, 1]", "WAITAOF 0 1 20000");
}

Test(last_copy_replica, shutdown_does_not_hand_over_to_a_replica_without_data, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "repl-diskless-sync-delay 60\n");
    struct node *primary = cluster->nodes[0], *empty = cluster_add_node(cluster, NULL);
    cluster_fill(cluster, "k", KEYS);
    cluster_meet_node(cluster, empty);
    node_expect(empty, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    wait_until(20000, cluster_sees(primary, empty, "slave"));
    node_expect(primary, "-ERR*", "SHUTDOWN FAILOVER SAFE");
    cr_expect(node_has_role(empty, "slave"));
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

/* Redis only compares the offsets, so its primary has to refuse. */
Test(last_copy_replica, new_redis_replica_cannot_take_over_before_it_is_in_sync, CASE_TEST)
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

/* The primary's offset is 0 until it has a replica. */
Test(last_copy_replica, redis_replica_that_has_only_the_first_snapshot_is_elected, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "repl-ping-replica-period 50\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, "redis-server");
    node_expect(primary, "OK", "SET {b}old 1");
    cluster_meet_node(cluster, replica);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    cluster_wait_ok(cluster, 20000);
    node_expect(primary, "OK", "ACL SETUSER default -psync -sync");
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    node_expect(primary, "OK", "SET {b}new 1");
    node_expect(primary, "OK", "CONFIG SET cluster-announce-hostname written");
    for (int i = 1; i < 3; i++)
        wait_until(20000, strstr(cluster_nodes_line(cluster->nodes[i], primary), "written"));
    node_kill(primary);
    wait_until(30000, node_has_role(replica, "master"));
    node_expect(replica, "1", "DBSIZE");
}

/* Redis keeps its offset through a reset, which deletes its keys. */
Test(last_copy_replica, redis_replica_cannot_take_over_just_after_a_reset, CASE_TEST)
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
Test(last_copy_replica, replica_that_was_never_in_sync_only_takes_over_by_takeover, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "cluster-node-timeout 3000\nappendonly yes\n");
    struct node *primary = cluster->nodes[0];
    cluster_fill(cluster, "k", KEYS);
    struct node *empty = add_replica_that_cannot_sync(cluster, primary);
    cr_expect_eq(node_info_number(empty, "slave_repl_offset"), 0);
    node_expect(empty, "-ERR This replica has never completed a synchronization with its master*",
        "CLUSTER FAILOVER FORCE");
    node_kill(primary);
    wait_until(20000, cluster_sees(empty, primary, "fail"));
    wait_until(20000, node_log_has(empty, "has never completed a synchronization with its master"));
    node_expect(empty, "-ERR This replica has never completed a synchronization with its master*",
        "CLUSTER FAILOVER FORCE");
    assert_for(1500, !node_has_role(empty, "master"));
    node_expect(empty, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(empty, "master"));
}

/* The node with the new ID has as many keys and the same offset, but that proves nothing. */
Test(last_copy_replica, replica_does_not_synchronize_with_another_node_at_the_address)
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

Test(last_copy_replica, keys_of_another_node_at_the_address_do_not_count_as_discarded, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start(2, 1, "%scluster-replica-no-failover yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    cr_assert_eq(unlink(node_path(primary, "nodes.conf")), 0);
    node_restart(primary);
    node_expect(primary, "OK", "CLUSTER ADDSLOTSRANGE 0 16383");
    wait_until(20000, strcmp(node_text(primary, "SET other value"), "OK") == 0);
    int64_t connections = node_info_number(primary, "total_connections_received");
    wait_until(20000, node_info_number(primary, "total_connections_received") >= connections + 2);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(replica, "master"));
    cr_expect_null(strstr(node_text(replica, "INFO replication"), "takeover_discarded_changes"));
}

/* The primary may only have been started in the wrong directory. */
Test(last_copy_replica, outdated_replica_does_not_replace_an_empty_node_at_the_address, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 1, "%sappendonly yes\ncluster-replica-validity-factor 0\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_stop(replica);
    node_kill(primary);
    cr_assert_eq(unlink(node_path(primary, "nodes.conf")), 0);
    node_add_config(primary, "appendonly no\n");
    node_launch(primary);
    node_restart(replica);
    wait_until(20000, node_log_has(replica, "the server at this address is not node"));
    cr_expect(node_has_role(replica, "slave") && !node_log_has(replica, "tries to take over"));
}

/* It would count as synchronized, and be elected with the stranger's data. */
Test(last_copy_replica, empty_replica_does_not_synchronize_with_another_node_either, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    node_kill(replica);
    node_kill(primary);
    cr_assert_eq(unlink(node_path(primary, "nodes.conf")), 0);
    node_restart(replica);
    node_launch(primary);
    wait_until(20000, node_log_has(replica, "the server at this address is not node"));
    node_expect(replica, "-ERR This replica has never completed*", "CLUSTER FAILOVER FORCE");
}

/* Its primary has moved to another shard, and takes it along. The offset that it has is far ahead
 * of that shard's, but belongs to other data. */
Test(last_copy_replica, replica_that_follows_its_primary_to_another_shard_does_not_take_over,
    CASE_TEST)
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
    node_expect(follows, "-ERR This replica has never completed a synchronization with its master*",
        "CLUSTER FAILOVER FORCE");
}

/* An operator sends it to another shard by mistake, and back before it has synchronized there. */
Test(last_copy_replica, replica_that_returns_from_another_shard_still_has_its_data, CASE_TEST)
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

/* Makes the first of two primaries a replica. Its append-only file began empty, so it names no
 * shard. */
static void demote_with_unnamed_file(struct cluster *cluster)
{
    struct node *old = cluster->nodes[0], *next = cluster->nodes[2];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(next, old));
    node_expect(next, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(old, "slave") && node_in_sync(old, next) &&
                          cluster_sees(cluster->nodes[1], next, "master"));
}

Test(last_copy_replica, keys_whose_slots_have_followed_a_replica_are_no_copy, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "appendonly yes\n");
    struct node *moved = cluster->nodes[0], *other = cluster->nodes[1];
    demote_with_unnamed_file(cluster);
    node_expect(other, "OK", "ACL SETUSER default -psync -sync");
    node_expect(moved, "OK", "CLUSTER REPLICATE %s", node_id(other));
    node_expect(other, "OK", "CLUSTER DELSLOTSRANGE 0 8191");
    node_expect(other, "OK", "CLUSTER ADDSLOTSRANGE 0 8191");
    node_text(other, "CLUSTER BUMPEPOCH");
    wait_until(20000, strstr(cluster_nodes_line(moved, other), " 0-16383") != NULL);
    node_stop(moved);
    node_restart(moved);
    cr_expect(node_info_is(moved, "loaded_from", "other"));
    node_expect(moved, "-ERR This replica has never completed*", "CLUSTER FAILOVER FORCE");
}

Test(last_copy_replica, keys_of_a_shard_that_has_given_most_slots_away_are_a_copy, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "appendonly yes\n");
    struct node *replica = cluster->nodes[0], *other = cluster->nodes[1];
    demote_with_unnamed_file(cluster);
    node_kill(cluster->nodes[2]);
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_expect(other, "OK", "CLUSTER DELSLOTSRANGE 1000 8191");
    node_expect(other, "OK", "CLUSTER ADDSLOTSRANGE 1000 8191");
    node_text(other, "CLUSTER BUMPEPOCH");
    wait_until(20000, strstr(cluster_nodes_line(replica, other), " 1000-16383") != NULL);
    node_stop(replica);
    node_restart(replica);
    cr_expect(node_info_is(replica, "loaded_from", "aof"));
}

/* Redis 7.0 keeps the time at which the node has joined, and writes files that name no shard. */
Test(last_copy_replica, files_that_redis_has_written_in_between_are_a_copy, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start_mixed(3, 2, 1, "appendonly yes\nrepl-diskless-sync-delay 0\n");
    struct node *replica = cluster->nodes[2];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, cluster->nodes[0]));
    node_stop(replica);
    const char *path = node_path(replica, "nodes.conf"), *conf = file_read(path, NULL);
    cr_assert(strstr(conf, "vars joinedShard"));
    node_set_program(replica, "redis-server");
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, cluster->nodes[0]));
    node_wait_aof_rewrite(replica);
    node_stop(replica);
    node_pause(cluster->nodes[0]);
    file_write_text(path, conf);
    node_set_program(replica, server_path());
    node_restart(replica);
    cr_expect(node_info_is(replica, "loaded_from", "aof"));
}

Test(last_copy_replica, an_rdb_file_of_redis_is_saved_again_after_a_detour, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start_mixed(1 << 2, 2, 1, "repl-diskless-sync-delay 0\nsave 3600 1\n");
    struct node *primary = cluster->nodes[0], *other = cluster->nodes[1],
                *replica = cluster->nodes[2];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_stop(replica);
    node_expect(primary, "OK", "ACL SETUSER default -psync -sync");
    node_set_program(replica, server_path());
    node_restart(replica);
    wait_until(20000, node_info_number(replica, "master_port") == node_port(primary) &&
                          node_log_has(replica, "-NOPERM"));
    node_expect(other, "OK", "ACL SETUSER default -psync -sync");
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(other));
    wait_until(20000, node_info_number(replica, "master_port") == node_port(other));
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    wait_until(20000, node_info_number(replica, "rdb_saves") > 0 &&
                          node_info_is(replica, "rdb_bgsave_in_progress", "0"));
    node_kill(replica);
    node_restart(replica);
    cr_expect(node_info_is(replica, "loaded_from", "rdb"));
}

/* Without save points, a full synchronization leaves the old RDB file in place. */
Test(last_copy_replica, an_rdb_file_from_a_former_shard_is_no_copy, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(1 << 2, 2, 1, "repl-diskless-sync-delay 0\n");
    struct node *moved = cluster->nodes[2], *other = cluster->nodes[1];
    cluster_fill(cluster, "{06S}", 3); /* slot 0 */
    wait_until(20000, node_in_sync(moved, cluster->nodes[0]));
    node_expect(moved, "OK", "SAVE");
    node_stop(moved);
    node_set_program(moved, server_path());
    node_restart(moved);
    node_expect(other, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(other));
    node_text(other, "CLUSTER BUMPEPOCH");
    wait_until(20000, strstr(cluster_nodes_line(moved, other), " 0 8192-") != NULL);
    node_expect(moved, "OK", "CLUSTER REPLICATE %s", node_id(other));
    wait_until(20000, node_in_sync(moved, other) && cluster_is_healthy(cluster));
    node_expect(moved, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(other, "slave") && node_in_sync(other, moved));
    node_pause(other); /* so that it doesn't replace the data before the test has looked */
    node_pause(cluster->nodes[3]);
    node_kill(moved);
    node_restart(moved);
    cr_expect(node_info_is(moved, "loaded_from", "other"));
}

/* The sibling keeps its replication history in the reset, and Redis 8 also its shard ID. */
static void join_former_sibling(bool can_sync)
{
    struct cluster *cluster =
        cluster_start(1, 1, "%srepl-ping-replica-period 3600\nrepl-timeout 7200\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    struct node *sibling = cluster_add_node(cluster, node_find_peer("redis"));
    cluster_meet_node(cluster, sibling);
    const char *shard = scratch_printf("%s", node_text(primary, "CLUSTER MYSHARDID"));
    wait_until(
        20000, strcmp(node_text(sibling, "CLUSTER REPLICATE %s", node_id(primary)), "OK") == 0);
    wait_until(20000, strcmp(node_text(sibling, "CLUSTER MYSHARDID"), shard) == 0);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary) && node_in_sync(sibling, primary) &&
                          cluster_sees(replica, sibling, "slave"));
    node_expect(sibling, "OK", "CLUSTER RESET SOFT");
    cluster_meet_node(cluster, sibling);
    const char *line = scratch_printf("%d,,shard-id=%s", node_port(sibling) + 10000, shard);
    wait_until(30000, cluster_sees(replica, sibling, "master") &&
                          strstr(file_read(node_path(replica, "nodes.conf"), NULL), line));
    if (!can_sync)
        node_expect(sibling, "OK", "ACL SETUSER default -psync -sync");
    wait_until(
        20000, strcmp(node_text(replica, "CLUSTER REPLICATE %s", node_id(sibling)), "OK") == 0);
    wait_until(20000, node_info_number(replica, "master_port") == node_port(sibling));
    if (can_sync) {
        wait_until(20000, node_info_is(replica, "master_link_status", "up"));
        node_expect(replica, "0", "DBSIZE");
    } else {
        node_expect(replica, "-ERR This replica has never completed*", "CLUSTER FAILOVER FORCE");
    }
}

Test(last_copy_replica, keys_of_another_shard_with_the_same_id_are_no_copy, LONG_TEST)
{
    join_former_sibling(false);
}

Test(last_copy_replica, history_of_another_shard_is_not_continued, LONG_TEST)
{
    join_former_sibling(true);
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
            "-ERR This replica has never completed a synchronization with its master*",
            "CLUSTER FAILOVER FORCE");
        return;
    }
    node_text(replica, "CLUSTER FAILOVER FORCE"); /* it may have been elected already */
    wait_until(20000, node_has_role(replica, "master"));
    node_restart(primary);
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

Test(last_copy_replica, restarted_replica_takes_over_with_its_append_only_file)
{
    restart_without_primary("appendonly yes\n", true);
}

Test(last_copy_replica, restarted_replica_takes_over_with_its_rdb_file, CASE_TEST)
{
    restart_without_primary("save 3600 1\n", true);
}

Test(last_copy_replica, replica_that_was_restarted_without_its_data_does_not_take_over, CASE_TEST)
{
    restart_without_primary("", false);
}

/* The file is from its first synchronization, when the shard had no keys yet. */
Test(last_copy_replica, replica_that_was_restarted_with_an_empty_file_is_not_elected, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-validity-factor 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('f', function() end)");
    wait_until(20000, node_in_sync(replica, primary));
    wait_until(20000, strcmp(node_text(replica, "SAVE"), "OK") == 0);
    cluster_fill(cluster, "k", KEYS);
    node_kill(replica);
    node_pause(primary);
    node_restart(replica);
    wait_until(20000, node_log_has(replica, "or has restarted without keys"));
    node_expect(replica, "-ERR This replica has never completed*", "CLUSTER FAILOVER FORCE");
    node_resume(primary);
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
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

Test(last_copy_replica, paused_replica_applies_the_last_writes_of_a_killed_primary, CASE_TEST)
{
    replace_primary_while_paused(node_kill);
}

Test(last_copy_replica, paused_replica_applies_the_last_writes_of_a_hung_primary, LONG_TEST)
{
    replace_primary_while_paused(node_pause);
}

/* The other shard has lost its replica before the first one here was attached. */
Test(last_copy_replica, the_only_synchronized_replica_does_not_migrate, LONG_TEST)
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

/* What the primary has done since its start counts, and not what a replica still has. */
Test(last_copy_replica, replica_that_was_away_does_not_take_over)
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

/* The primary gets a key in a database that the replica lacks. It comes last in a snapshot. */
Test(last_copy_replica, replica_keeps_its_keys_if_it_cannot_load_the_end_of_a_snapshot, LONG_TEST)
{
    struct node *primary = node_start("rdbcompression no\n"),
                *replica = node_start_replica(primary, "databases 2\n");
    node_expect(primary, "*", "SETRANGE large 17000000 x");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "SELECT 3");
    node_expect(primary, "OK", "SET other 1");
    wait_until(20000, node_log_has(replica, "the file has data in database 3"));
    cr_expect_eq(node_integer(replica, "DBSIZE"), 1);
}

Test(last_copy_replica, replica_that_has_refused_a_write_holds_back_an_outdated_one, CASE_TEST)
{
    struct cluster *cluster = cluster_start_nodes(
        3, 2, "repl-diskless-sync-delay 0\ncluster-replica-validity-factor 100\n");
    struct node *primary = cluster->nodes[0];
    node_stop(primary);
    node_add_config(primary, "cluster-databases 2\n");
    node_restart(primary);
    cluster_form(cluster, CLUSTER_BY_COMMANDS);
    struct node *newer = cluster->nodes[3], *older = cluster->nodes[4];
    node_expect(primary, "OK", "SET {b}old 1");
    disconnect_replica(older, primary);
    node_expect(primary, "OK", "SET {b}new %s", scratch_printf("%02000d", 0));
    wait_until(20000, node_in_sync(newer, primary));
    node_expect(primary, "1", "MOVE {b}old 1");
    wait_until(20000, node_info_is(newer, "master_writes_refused", "1"));
    node_kill(primary);
    wait_until(20000, node_log_has(older, "Waiting for another replica"));
    assert_for(5000, node_has_role(newer, "slave") && node_has_role(older, "slave"));
    node_expect(newer, "OK", "CLUSTER FAILOVER FORCE");
    wait_until(20000, node_has_role(newer, "master"));
}

static bool knows_offset(struct node *node, struct node *replica)
{
    return strstr(node_text(node, "CLUSTER SHARDS"),
        scratch_printf("replication-offset, %s,", node_info(replica, "slave_repl_offset")));
}

static bool sees_offset_above(struct node *viewer, struct node *node, long offset)
{
    static const char field[] = "replication-offset, ";
    const char *id = node_id(node), *entry = strstr(node_text(viewer, "CLUSTER SHARDS"), id);
    return entry && atol(strstr(entry, field) + strlen(field)) > offset;
}

enum sibling { SIBLING_CURRENT, SIBLING_OUTDATED, SIBLING_NEW };

/* The primary runs Redis, whose offset begins again at 0 when it loads its append-only file. One
 * replica can't store its snapshot. Returns the other one, after the primary has died. */
static struct node *restart_beside_full_replica(enum sibling sibling)
{
    bad_host_begin((struct bad_host){});
    struct cluster *cluster = cluster_start_mixed(1, 3, 2,
        "appendonly yes\nrepl-diskless-sync-delay 0\ncluster-node-timeout 5000\n"
        "cluster-replica-validity-factor 100\n");
    bad_host_end();
    struct node *primary = cluster->nodes[0], *full = cluster->nodes[3], *other = cluster->nodes[4];
    node_expect(primary, "OK", "SET {b}old %s", scratch_printf("%09000d", 0));
    wait_until(20000, node_in_sync(full, primary) && node_in_sync(other, primary));
    /* Otherwise it can't see the sibling's offset fall. */
    wait_until(20000, sees_offset_above(full, other, 9000));
    if (sibling == SIBLING_NEW)
        node_kill(other);
    if (sibling == SIBLING_OUTDATED) {
        disconnect_replica(other, primary);
        node_expect(primary, "OK", "SET {b}newer %s", scratch_printf("%02000d", 0));
        wait_until(20000, node_in_sync(full, primary));
    }
    struct bad_host host = {};
    snprintf(host.failing, sizeof host.failing, "open temp-full-sync-%d*", node_port(full));
    bad_host_change(host);
    node_stop(primary);
    node_restart(primary);
    wait_until(30000, node_info_is(full, "master_writes_refused", "1"));
    wait_until(30000, strcmp(node_try(primary, "SET {b}new 1"), "OK") == 0);
    if (sibling == SIBLING_NEW) {
        other = cluster_add_node(cluster, server_path());
        for (int i = 0; i < 4; i++) /* the primaries, and the full replica */
            node_expect(other, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(cluster->nodes[i]));
        wait_until(
            20000, strcmp(node_text(other, "CLUSTER REPLICATE %s", node_id(primary)), "OK") == 0);
    }
    for (int i = 0; i < 2 && sibling != SIBLING_OUTDATED; i++) {
        node_expect(primary, "OK", "SET {b}new 1");
        wait_until(30000, node_in_sync(other, primary) && knows_offset(full, other));
    }
    node_kill(primary);
    return other;
}

Test(last_copy_replica, replica_with_an_offset_of_another_history_holds_back_none, CASE_TEST)
{
    struct node *replica = restart_beside_full_replica(SIBLING_CURRENT);
    wait_until(30000, node_has_role(replica, "master"));
}

Test(last_copy_replica, replica_holds_back_an_outdated_one_of_its_own_history, CASE_TEST)
{
    struct node *replica = restart_beside_full_replica(SIBLING_OUTDATED);
    wait_until(30000, node_log_has(replica, "Waiting for another replica"));
    assert_for(2000, node_has_role(replica, "slave"));
}

Test(last_copy_replica, replica_with_an_offset_of_another_history_holds_back_no_new_one, CASE_TEST)
{
    struct node *replica = restart_beside_full_replica(SIBLING_NEW);
    wait_until(30000, node_has_role(replica, "master"));
}

/* The restarted primary has the offset of the outdated replica, which hasn't followed it since. */
Test(last_copy_replica, replica_holds_back_one_at_the_offset_of_a_restarted_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start_nodes(3, 2,
        "repl-diskless-sync-delay 0\ncluster-node-timeout 5000\nrepl-ping-replica-period 3600\n"
        "repl-timeout 7200\ncluster-replica-validity-factor 100\n");
    struct node *primary = cluster->nodes[0], *newer = cluster->nodes[3],
                *older = cluster->nodes[4];
    node_stop(primary);
    node_set_program(primary, node_find_peer("redis"));
    node_restart(primary);
    cluster_form(cluster, CLUSTER_BY_COMMANDS);
    node_expect(primary, "OK", "SET {b}old 1");
    disconnect_replica(older, primary);
    node_expect(primary, "OK", "SAVE");
    node_expect(primary, "OK", "SET {b}new 1");
    wait_until(20000, node_in_sync(newer, primary) && knows_offset(newer, older));
    node_expect(newer, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(primary, "1", "VADD {b}vectors VALUES 2 1 2 element"); /* unknown to slotd */
    wait_until(20000, node_info_is(newer, "master_writes_refused", "1"));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strstr(node_text(newer, "CLUSTER SHARDS"),
                          scratch_printf("master, replication-offset, %s,",
                              node_info(older, "slave_repl_offset"))) != NULL);
    node_kill(primary);
    wait_until(30000, node_log_has(older, "Waiting for another replica"));
    assert_for(2000, node_has_role(older, "slave"));
}

/* The command takes effect when nodes.conf is saved. A key that arrives before that would be
 * deleted from its source, and then here. */
Test(last_copy_replica, empty_primary_accepts_no_key_while_it_leaves_its_role, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", long_timeout);
    struct node *source = cluster->nodes[0];
    bad_host_begin((struct bad_host){});
    struct node *targets[2];
    for (int i = 0; i < 2; i++) {
        targets[i] = cluster_add_node(cluster, NULL);
        cluster_meet_node(cluster, targets[i]);
        wait_until(20000, strstr(node_text(targets[i], "CLUSTER INFO"), "state:ok") != NULL);
        node_expect(targets[i], "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    }
    bad_host_end();
    bad_host_change((struct bad_host){ .fsync_ms = 300 });
    for (int i = 0; i < 2; i++) {
        struct client *admin = client_open(node_port(targets[i]));
        if (i == 0)
            client_queue(admin, "CLUSTER REPLICATE %s", node_id(source));
        else
            client_queue(admin, "CLUSTER RESET");
        client_flush(admin);
        usleep(100000); /* times the race; not a wait for a condition */
        node_expect(targets[i], "OK", "ASKING");
        bool has_key = strcmp(node_text(targets[i], "SET {06S} v"), "OK") == 0;
        client_expect_next(admin, has_key ? "-ERR *" : "OK");
        client_close(admin);
    }
}

/* Such a key would stay in a slot that the node no longer serves. */
Test(last_copy_replica, primary_accepts_no_key_while_it_gives_up_an_empty_slot, VARIANT_TEST)
{
    bad_host_begin((struct bad_host){});
    struct cluster *cluster =
        cluster_start(3, 0, "%scluster-require-full-coverage no\n", long_timeout);
    bad_host_end();
    bad_host_change((struct bad_host){ .fsync_ms = 300 });
    const char *const keys[] = { "{06S}", "c" }; /* in slot 0 of node 0, and on node 1 */
    for (int i = 0; i < 2; i++) {
        struct client *admin = client_open(node_port(cluster->nodes[i]));
        if (i == 0)
            client_queue(admin, "CLUSTER SETSLOT 0 NODE %s", node_id(cluster->nodes[2]));
        else
            client_queue(admin, "CLUSTER FLUSHSLOTS");
        client_flush(admin);
        usleep(100000); /* as above */
        bool has_key = strcmp(node_text(cluster->nodes[i], "SET %s v", keys[i]), "OK") == 0;
        client_expect_next(admin, has_key ? "-ERR *" : "OK");
        client_close(admin);
    }
}

/* The cluster bus makes it a replica only after it has loaded its data. */
Test(last_copy_replica, restarted_replica_accepts_no_flush, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "cluster-node-timeout 60000\n");
    struct node *replica = cluster->nodes[1];
    struct client *client = client_open(node_port(replica));
    for (int round = 0; round < 5; round++) {
        const char *reply = NULL;
        node_kill(replica);
        node_spawn(replica, NULL);
        for (int64_t end = now_ms() + wait_limit(20000); !reply || strstr(reply, "LOADING");) {
            cr_assert_lt(now_ms(), end);
            reply = reply || client_connect(client) ? client_try(client, "FLUSHALL") : NULL;
        }
        cr_expect_not_null(strstr(reply, "READONLY"), "%s", reply);
    }
    client_close(client);
}

/* Another node answers at the address of its primary, so its nodes.conf has no address for it. */
Test(last_copy_replica, replica_of_a_primary_without_an_address_keeps_its_keys, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "cluster-node-timeout 60000\nappendonly yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_wait_aof_rewrite(replica);
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_kill(primary);
    cr_assert_eq(unlink(node_path(primary, "nodes.conf")), 0);
    node_spawn(primary, "--appendonly no");
    wait_until(20000, strstr(node_text(replica, "CLUSTER NODES"), "noaddr") != NULL);
    node_stop(replica);
    node_launch(replica);
    cr_expect_not_null(strstr(node_try(replica, "FLUSHALL"), "READONLY"));
    wait_until(20000, node_log_has(replica, "its address is unknown"));
    cr_expect(node_has_role(replica, "slave"));
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, strcmp(node_try(replica, "SET new value"), "OK") == 0);
    cr_expect_eq(node_integer(replica, "DBSIZE"), KEYS + 1);
}

Test(last_copy_replica, replica_is_elected_although_its_clock_has_jumped, CASE_TEST)
{
    bad_host_begin((struct bad_host){});
    struct cluster *cluster = cluster_start(3, 1, "repl-diskless-sync-delay 0\n");
    bad_host_end();
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(primary);
    bad_host_change((struct bad_host){ .clock_ahead_s = 3600 });
    wait_until(20000, node_has_role(replica, "master"));
}

/* Otherwise the primary would accept writes while its replica takes over. */
Test(last_copy_replica, failover_pauses_writes_although_the_clock_has_jumped, CASE_TEST)
{
    bad_host_begin((struct bad_host){});
    struct cluster *cluster = cluster_start(3, 1, "%s", long_timeout);
    bad_host_end();
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    wait_until(20000, node_in_sync(replica, primary));
    bad_host_change((struct bad_host){ .clock_ahead_s = 3600 });
    node_pause(cluster->nodes[1]); /* so that the election doesn't end */
    node_pause(cluster->nodes[2]);
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_log_has(replica, "Starting a failover election"));
    assert_for(500, node_info_is(primary, "paused_actions", "write"));
}
