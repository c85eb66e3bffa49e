/* A primary fails or restarts while its replica is disconnected, or is still loading a snapshot. */
#include "tests/integration/last_copy.h"

#include "tests/support/choice.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <unistd.h>

TestSuite(last_copy_lagging, .init = nodes_begin, .fini = nodes_end, .timeout = 100);

/* Returns the replica while it is checking a snapshot of its primary, which is down. */
static struct node *lose_primary_after_transfer(void)
{
    struct cluster *cluster =
        cluster_start(1, 1, "%srdbcompression no\nrepl-backlog-size 16kb\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_expect(primary, "OK", "SET {06S} small"); /* the first key of a snapshot */
    disconnect_replica(replica, primary);
    node_expect(primary, "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('one', function() return 1 end)");
    node_expect(primary, "*", "SETRANGE {06S} 17000000 x");
    for (int i = 0; i < 10; i++) /* more than the backlog holds */
        cluster_fill(cluster, "k", KEYS);
    node_expect(
        replica, "OK", "CONFIG SET key-load-delay 1000000 masteruser %s masterauth %s", "", "");
    wait_until(20000, node_log_has(replica, "Received 170"));
    node_kill(primary);
    wait_until(20000, strstr(node_text(replica, "CLUSTER FAILOVER"), "LOADING") != NULL);
    return replica;
}

Test(last_copy_lagging, replica_that_stops_before_it_has_loaded_a_snapshot_keeps_it, LONG_TEST)
{
    struct node *replica = lose_primary_after_transfer();
    node_kill(replica);
    node_restart(replica);
    const char *file = scratch_printf("%s", node_info(replica, "last_copy_file"));
    cr_expect(file_exists(node_path(replica, file)));
    cr_expect_eq(node_info_number(replica, "last_copy_keys"), KEYS + 1);
    cr_expect_eq(count_copies(replica), 0, "it could displace another copy");
}

Test(last_copy_lagging, replica_loads_the_snapshot_that_it_has_received_before_it_takes_over,
    LONG_TEST)
{
    struct node *replica = lose_primary_after_transfer();
    cr_expect_not_null(strstr(node_text(replica, "CLUSTER FAILOVER TAKEOVER"), "LOADING"));
    node_expect(replica, "OK", "CONFIG SET key-load-delay 0");
    wait_until(20000, strcmp(node_text(replica, "CLUSTER FAILOVER TAKEOVER"), "OK") == 0);
    wait_until(20000, node_has_role(replica, "master"));
    cr_expect_eq(node_integer(replica, "DBSIZE"), KEYS + 1);
}

Test(last_copy_lagging, replica_that_stops_while_it_saves_a_copy_keeps_the_snapshot, LONG_TEST)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n"),
                *replica = node_start("save 3600 1\nrdb-key-save-delay 100000\n");
    node_expect(primary, "OK", "SET theirs 1");
    for (int i = 0; i < KEYS; i++)
        node_expect(replica, "OK", "SET own%d 1", i);
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_log_has(replica, "Received "));
    node_kill(primary);
    kill(node_pid(replica), SIGTERM);
    wait_until(20000, node_log_has(replica, "the server is shutting down"));
    node_try(replica, "CONFIG SET rdb-key-save-delay 0");
    node_wait_exit(replica, 20000);
    node_restart(replica);
    cr_expect_eq(node_integer(replica, "DBSIZE"), KEYS);
    cr_expect_eq(node_info_number(replica, "last_copy_keys"), 1);
}

Test(last_copy_lagging, snapshot_that_fails_to_load_is_kept_and_displaces_no_copy, LONG_TEST)
{
    struct node *primary = node_start("%srdbcompression no\n", long_timeout),
                *replica = node_start("databases 2\n");
    const char *future = node_path(replica, "dump.rdb.replaced-9000000000000");
    file_write(future, "x", 1);
    node_expect(primary, "*", "SETRANGE large 17000000 x"); /* the check ends after this key */
    node_expect(primary, "OK", "SELECT 3");
    node_expect(primary, "OK", "SET other 1");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_log_has(replica, "This replica has no data now"));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_gt(file_size(node_path(replica, "dump.rdb.replaced-9000000000001")), 17000000);
}

Test(last_copy_lagging, promotion_is_confirmed_only_when_the_snapshot_is_loaded, LONG_TEST)
{
    struct node *primary =
                    node_start("%srepl-backlog-size 16kb\nrdbcompression no\n", long_timeout),
                *replica = node_start_replica(primary, "");
    node_expect(primary, "OK", "SET first 1");
    disconnect_replica(replica, primary);
    node_expect(primary, "OK", "SET large %s", scratch_printf("%1700000d", 0));
    node_expect(
        replica, "OK", "CONFIG SET key-load-delay 500000 masteruser %s masterauth %s", "", "");
    wait_until(20000, node_log_has(replica, "Received 1700"));
    wait_until(20000, strcmp(node_text(replica, "REPLICAOF NO ONE"), "OK") == 0);
    node_expect(replica, "OK", "SET after 1");
}

/* Lets the replica reconnect, and load a snapshot until key-load-delay is reset. */
static void begin_slow_load(struct node *replica)
{
    node_expect(
        replica, "OK", "CONFIG SET key-load-delay 500000 masteruser %s masterauth %s", "", "");
    wait_until(20000, node_info_is(replica, "loading", "1"));
}

/* The snapshot has offset 0, because the primary has never had a replica. */
static struct cluster *start_with_cut_off_replica(void)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, NULL);
    cluster_fill(cluster, "{06S}", KEYS);
    cluster_meet_node(cluster, replica);
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    wait_until(20000, cluster_sees(primary, replica, "slave"));
    node_expect(primary, "OK", "CLUSTER SAVECONFIG");
    return cluster;
}

Test(last_copy_lagging, empty_primary_waits_for_a_replica_that_is_loading_its_snapshot, LONG_TEST)
{
    struct cluster *cluster = start_with_cut_off_replica();
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    begin_slow_load(replica);
    node_kill(primary);
    node_restart(primary);
    assert_for(4000, strstr(node_text(primary, "SET {06S}new 1"), "CLUSTERDOWN") != NULL);
    node_expect(primary, "-NOMASTERLINK*", "SYNC"); /* an empty sibling could be elected */
    node_expect(replica, "OK", "CONFIG SET key-load-delay 0");
    wait_until(20000, node_in_sync(primary, replica));
    cr_expect_eq(node_integer(primary, "DBSIZE"), KEYS);
}

Test(last_copy_lagging, primary_with_all_its_data_does_not_wait_for_a_loading_replica, LONG_TEST)
{
    struct cluster *cluster = start_with_cut_off_replica();
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    begin_slow_load(replica);
    node_expect(primary, "OK", "SAVE");
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strcmp(node_text(primary, "EXISTS {06S}0"), "1") == 0);
    cr_expect(node_info_is(replica, "loading", "1"));
    node_expect(replica, "OK", "CONFIG SET key-load-delay 0");
}

/* Without a backlog, the writes after the save don't advance the offset. */
Test(last_copy_lagging, primary_with_an_old_file_at_the_same_offset_is_replaced, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%srepl-backlog-ttl 1\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    node_expect(primary, "OK", "SET {06S}first 1");
    disconnect_replica(replica, primary);
    node_expect(primary, "OK", "SAVE");
    wait_until(20000, node_info_is(primary, "repl_backlog_active", "0"));
    cluster_fill(cluster, "{06S}", KEYS);
    begin_slow_load(replica);
    node_kill(primary);
    node_restart(primary);
    node_expect(replica, "OK", "CONFIG SET key-load-delay 0");
    wait_until(20000, node_in_sync(primary, replica));
    cr_expect_eq(node_integer(primary, "DBSIZE"), KEYS + 1);
}

Test(last_copy_lagging, replica_from_before_the_backlog_expired_does_not_undo_a_flush, LONG_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 1, "%srepl-backlog-ttl 1\nsave 3600 1\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "{06S}", KEYS);
    disconnect_replica(replica, primary);
    wait_until(20000, node_info_is(primary, "repl_backlog_active", "0"));
    node_expect(primary, "OK", "FLUSHALL");
    node_stop(replica);
    node_stop(primary);
    size_t len;
    const char *file = file_read(node_path(replica, "dump.rdb"), &len);
    cr_expect_not_null(memmem(file, len, "slotd-contact", strlen("slotd-contact")));
    node_restart(primary);
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(node_integer(replica, "DBSIZE"), 0);
    cr_expect_eq(count_copies(replica), 1);
}

/* Neither of the primary's files has a replication ID. */
static void restart_twice(const char *command, int keys)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, NULL);
    cluster_fill(cluster, "{06S}", 1);
    node_expect(primary, "OK", "SAVE");
    cluster_fill(cluster, "{06S}", KEYS);
    cluster_meet_node(cluster, replica);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    cluster_wait_ok(cluster, 20000);
    node_pause(replica);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strcmp(node_text(primary, "EXISTS {06S}"), "0") == 0);
    node_expect(primary, "OK", command);
    node_expect(primary, "OK", "SAVE");
    node_kill(primary);
    node_restart(primary);
    node_resume(replica);
    wait_until(20000, count_copies(replica) == 1 || node_has_role(replica, "master"));
    wait_until(20000, node_in_sync(replica, primary) || node_in_sync(primary, replica));
    cr_expect_eq(node_integer(primary, "DBSIZE"), keys);
}

Test(last_copy_lagging, replica_does_not_undo_a_flush_between_two_restarts, LONG_TEST)
{
    restart_twice("FLUSHALL", 0);
}

Test(last_copy_lagging, replica_does_not_undo_the_flush_of_a_script, LONG_TEST)
{
    restart_twice("EVAL return(redis.call('FLUSHALL')) 0", 0);
}

Test(last_copy_lagging, primary_that_adds_a_key_between_two_restarts_is_replaced, LONG_TEST)
{
    restart_twice("SET {06S}new 1", KEYS);
}

Test(last_copy_lagging, flush_just_after_a_complete_load_is_not_undone, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "{06S}", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    node_kill(primary);
    node_restart(primary);
    /* A primary that may have been replaced closes the connection instead of replying. */
    wait_until(20000, (node_try(primary, "FLUSHALL"), node_calls(primary, "flushall") > 0));
    node_resume(replica);
    wait_until(20000, count_copies(replica) == 1 || node_has_role(replica, "master"));
    cr_expect(node_has_role(replica, "slave"));
}

Test(last_copy_lagging, library_that_is_loaded_before_a_primary_serves_is_no_write, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", long_timeout);
    struct node *primary = cluster->nodes[1], *other = cluster->nodes[0];
    node_pause(other); /* the primary can't serve without it */
    node_kill(primary);
    node_restart(primary);
    static const char code[] = "#!lua name=l\nredis.register_function('f', function() end)";
    wait_until(20000, (node_try(primary, "FUNCTION LOAD %s", code),
                          node_info_is(primary, "number_of_libraries", "1")));
    node_resume(other);
    wait_until(20000, strcmp(node_text(primary, "EXISTS key"), "0") == 0);
    node_try(primary, "SET key 1");
    wait_until(20000, node_info_is(primary, "changes_since_load", "1"));
}

Test(last_copy_lagging, primary_with_a_disabled_append_only_file_is_replaced, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, NULL);
    node_expect(primary, "OK", "SET {06S}first 1");
    node_expect(primary, "OK", "CONFIG SET appendonly no");
    cluster_fill(cluster, "{06S}", KEYS);
    cluster_meet_node(cluster, replica);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    cluster_wait_ok(cluster, 20000);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_in_sync(primary, replica));
    cr_expect_eq(node_integer(primary, "DBSIZE"), KEYS + 1);
}

/* The crash loop gives the primary an empty append-only file with the offset of the snapshot. */
Test(last_copy_lagging, primary_that_starts_empty_twice_is_replaced_at_offset_0, LONG_TEST)
{
    struct cluster *cluster = start_with_cut_off_replica();
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    begin_slow_load(replica);
    node_add_config(primary, "appendonly yes\n");
    for (int i = 0; i < 2; i++) {
        node_kill(primary);
        node_restart(primary);
    }
    node_expect(replica, "OK", "CONFIG SET key-load-delay 0");
    wait_until(20000, node_in_sync(primary, replica));
    cr_expect_eq(node_integer(primary, "DBSIZE"), KEYS);
}

/* The shard has just had a failover, which must leave no scheduled election behind. */
Test(last_copy_lagging, outdated_replica_waits_for_a_sibling_that_is_loading_a_snapshot, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "repl-diskless-sync-delay 0\n");
    struct node *first = cluster->nodes[0], *added[2];
    for (int i = 0; i < 2; i++) {
        added[i] = cluster_add_node(cluster, NULL);
        cluster_meet_node(cluster, added[i]);
        node_expect(added[i], "OK", "CLUSTER REPLICATE %s", node_id(first));
    }
    node_expect(first, "OK", "SET {06S}0 first");
    cluster_wait_ok(cluster, 20000);
    node_kill(first);
    node_restart(first);
    wait_until(20000, node_has_role(first, "slave"));
    cluster_wait_ok(cluster, 20000);
    int winner = node_has_role(added[1], "master");
    struct node *primary = added[winner], *replicas[] = { first, added[!winner] };
    node_expect(primary, "OK", "CONFIG SET repl-backlog-size 16kb");
    disconnect_replica(replicas[0], primary);
    node_expect(primary, "OK", "SET {06S}0 old");
    disconnect_replica(replicas[1], primary);
    for (int i = 0; i < 10; i++) /* more than the backlog holds */
        cluster_fill(cluster, "{06S}", KEYS);
    begin_slow_load(replicas[0]);
    node_kill(primary);
    node_expect(replicas[1], "OK", "CONFIG SET masteruser %s masterauth %s", "", "");
    node_restart(primary);
    wait_until(20000, node_log_has(replicas[1], "Waiting for another replica"));
    assert_for(8000, node_has_role(replicas[1], "slave")); /* longer than an election */
    node_expect(replicas[0], "OK", "CONFIG SET key-load-delay 0");
    wait_until(20000, node_has_role(replicas[0], "master"));
    cr_expect_eq(node_integer(replicas[0], "DBSIZE"), KEYS);
}

Test(last_copy_lagging, outdated_replica_does_not_replace_a_primary_that_is_loading_its_data,
    LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    node_expect(primary, "OK", "SET {06S} first");
    disconnect_replica(replica, primary);
    cluster_fill(cluster, "{06S}", KEYS);
    for (int i = 0; i < 3; i++)
        node_kill(cluster->nodes[i]);
    node_expect(replica, "OK", "CONFIG SET masteruser %s masterauth %s", "", "");
    node_add_config(primary, "appendonly no\n");
    node_restart(primary);
    wait_until(20000, node_log_has(replica, "Starting a failover election"));
    node_kill(primary);
    node_add_config(primary,
        "appendonly yes\nkey-load-delay 100000\nloading-process-events-interval-bytes 1024\n");
    node_spawn(primary, NULL);
    wait_until(20000, node_log_has(replica, "-LOADING"));
    node_restart(cluster->nodes[1]);
    node_restart(cluster->nodes[2]);
    assert_for(2000, node_has_role(replica, "slave"));
    node_expect(primary, "OK", "CONFIG SET key-load-delay 0");
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(node_integer(replica, "DBSIZE"), KEYS + 1);
}

/* Its reply to the replica's PING is then -NOAUTH instead of -LOADING. */
Test(last_copy_lagging, loading_primary_with_a_password_has_not_lost_its_data, VARIANT_TEST)
{
    struct cluster *cluster =
        cluster_start(1, 1, "%sappendonly yes\nappendfsync always\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_expect(replica, "OK", "CONFIG SET masterauth secret");
    node_add_config(primary,
        "requirepass secret\nkey-load-delay 100000\nloading-process-events-interval-bytes 1024\n");
    node_spawn(primary, NULL);
    wait_until(30000, node_log_has(replica, "-LOADING"));
    cr_expect_not(node_log_has(replica, "delays synchronization"));
}

/* Outside a cluster, the replica doesn't send CLUSTER MYID, so INFO is the first to show it. */
Test(last_copy_lagging, loading_standalone_primary_with_a_password_is_recognized, VARIANT_TEST)
{
    struct node *primary = node_start("%s", "");
    node_write_keys(primary, 0, KEYS);
    node_expect(primary, "OK", "SAVE");
    node_kill(primary);
    node_add_config(primary,
        "requirepass secret\nkey-load-delay 100000\nloading-process-events-interval-bytes 1024\n");
    node_spawn(primary, NULL);
    struct node *replica =
        node_start("replicaof 127.0.0.1 %d\nmasterauth secret\n", node_port(primary));
    wait_until(30000, node_log_has(replica, "the primary is still loading its data"));
}

/* Redis would return with all keys, and delete them without a copy. */
Test(last_copy_lagging, replica_that_has_given_up_is_not_elected, LONG_TEST)
{
    struct cluster *cluster = cluster_start_nodes(3, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    node_stop(primary);
    node_set_program(primary, node_find_peer("redis"));
    node_restart(primary);
    cluster_form(cluster, CLUSTER_BY_COMMANDS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "1", "VADD {b}vectors VALUES 2 1 2 element");
    wait_until(20000, node_log_has(replica, "Replication has stopped"));
    node_kill(primary);
    wait_until(20000, node_log_has(replica, "has failed to apply writes"));
    cr_expect_eq(node_info_number(replica, "master_writes_refused"), 1);
    node_expect(replica, "OK", "CLUSTER FAILOVER FORCE");
    wait_until(20000, node_has_role(replica, "master"));
}

Test(last_copy_lagging, replica_that_has_given_up_tries_again_and_replaces_an_empty_primary,
    VARIANT_TEST)
{
    struct cluster *cluster = cluster_start_nodes(1, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_stop(primary);
    node_set_program(primary, node_find_peer("redis"));
    node_restart(primary);
    cluster_form(cluster, CLUSTER_BY_COMMANDS);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "1", "VADD vectors VALUES 2 1 2 element");
    wait_until(20000, node_log_has(replica, "Replication has stopped"));
    int64_t attempts = node_info_number(primary, "sync_partial_ok");
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    wait_until(20000, node_info_number(primary, "sync_partial_ok") > attempts);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_in_sync(primary, replica));
    cr_expect_eq(node_integer(primary, "DBSIZE"), KEYS);
}

/* The replica connects to a closed port while the primary runs on older files and accepts a write.
 * Only the time of the last contact shows that the primary may have restarted more than once. */
Test(last_copy_lagging, refused_replica_does_not_replace_a_primary_that_has_new_writes, LONG_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 1, "%sappendonly yes\nshutdown-timeout 0\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    node_expect(primary, "OK", "SET {06S} old");
    long size = file_size(node_path(primary, increment));
    cluster_fill(cluster, "{b}", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    int closed = port_reserve();
    node_expect(primary, "OK", "CONFIG SET cluster-announce-port %d", closed);
    wait_until(30000, node_info_number(replica, "master_port") == closed);
    node_kill(primary);
    file_truncate(node_path(primary, increment), size);
    node_spawn(primary, scratch_printf("--cluster-announce-port %d", closed));
    node_wait_ready(primary, 20000);
    wait_until(60000, node_info_number(primary, "uptime_in_seconds") > 33);
    node_expect(primary, "OK", "SET {06S} new");
    node_stop(primary);
    node_restart(primary);
    wait_until(60000, node_has_role(replica, "master") || node_in_sync(replica, primary));
    cr_assert(node_has_role(primary, "master") && node_has_role(replica, "slave"));
    cr_expect_eq(count_copies(replica), 1);
}

/* Without a backlog, Redis saves no replication ID, so its file only seems older than the replica's
 * data. After a takeover, Redis would delete the new key without saving it. */
Test(last_copy_lagging, replica_does_not_replace_a_redis_primary_that_has_shrunk, LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(
        01, 3, 1, "%ssave 3600 1\nrepl-backlog-ttl 1\nshutdown-timeout 0\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_stop(replica);
    wait_until(20000, node_info_number(primary, "repl_backlog_active") == 0);
    node_expect(primary, "OK", "FLUSHALL");
    node_expect(primary, "OK", "SET {06S} new");
    node_stop(primary);
    node_restart(primary);
    node_restart(replica);
    wait_until(60000, node_has_role(primary, "slave") || node_in_sync(replica, primary));
    cr_assert(node_has_role(primary, "master") && node_has_role(replica, "slave"));
    cr_expect_eq(node_integer(replica, "DBSIZE"), 1);
    cr_expect_eq(count_copies(replica), 1);
}

/* The replica has seen its primary empty, but wasn't elected. Now it can't connect to check again. */
Test(last_copy_lagging, replica_does_not_replace_a_primary_that_has_its_files_again, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    const char *files = node_path(primary, "appendonlydir"), *kept = node_path(primary, "kept");
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(cluster->nodes[1]);
    node_kill(cluster->nodes[2]);
    node_kill(primary);
    cr_assert_eq(rename(files, kept), 0);
    node_restart(primary);
    wait_until(20000, node_log_has(replica, "tries to take over"));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_pause(replica);
    node_kill(primary);
    cr_assert_eq(shell_run(20000, NULL, "rm -r %1$s && mv %2$s %1$s", files, kept), 0);
    node_spawn(primary, NULL);
    node_restart(cluster->nodes[1]);
    node_restart(cluster->nodes[2]);
    wait_until(60000, node_info_number(primary, "uptime_in_seconds") > 6);
    node_resume(replica);
    int64_t uptime = node_info_number(primary, "uptime_in_seconds");
    wait_until(60000, node_info_number(primary, "uptime_in_seconds") > uptime + 5);
    cr_expect(node_has_role(primary, "master") && node_has_role(replica, "slave"));
}

/* Redis restarts empty while the replica with the keys can't log in, and a second replica copies it.
 * When Redis stops for good, the first replica may not stand for election. */
Test(last_copy_lagging, copy_of_an_empty_primary_does_not_win_over_a_full_sibling, LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(01, 3, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *full = cluster_replica_of(cluster, primary);
    struct node *empty = cluster_replica_of(cluster, cluster->nodes[1]);
    cluster_fill(cluster, "{b}", KEYS);
    disconnect_replica(full, primary);
    node_expect(full, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_kill(primary);
    node_restart(primary);
    node_expect(empty, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    wait_until(20000, node_in_sync(empty, primary));
    cr_assert_eq(node_integer(empty, "DBSIZE"), 0);
    node_kill(primary);
    wait_until(30000, node_has_role(empty, "master") || node_log_has(empty, "may have more data"));
    cr_assert(node_has_role(empty, "slave"));
    node_expect(full, "OK", "CLUSTER FAILOVER FORCE");
    wait_until(30000, node_in_sync(empty, full));
    cr_expect_eq(node_integer(empty, "DBSIZE"), KEYS);
}

/* The file was saved before the primary had a replica, so it has no replication ID. */
Test(
    last_copy_lagging, connected_replica_replaces_redis_with_a_file_from_before_its_time, LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(01, 3, 0, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, NULL);
    cluster_fill(cluster, "{b}", KEYS / 3);
    node_expect(primary, "OK", "SAVE");
    cluster_meet_node(cluster, replica);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    cluster_wait_ok(cluster, 30000);
    cluster_fill(cluster, "{b}", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    wait_until(30000, node_has_role(replica, "master"));
    cr_expect_eq(node_integer(replica, "DBSIZE"), KEYS);
}

/* The child process of the save outlives Redis, and keeps the replication connection open. */
Test(last_copy_lagging, replica_replaces_redis_that_was_killed_during_a_save, LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(01, 3, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "{b}", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "CONFIG SET rdb-key-save-delay 300000");
    const char *meets = "cluster_stats_messages_meet_received:";
    const char *before = strstr(node_text(replica, "CLUSTER INFO"), meets);
    int count = before != NULL ? atoi(before + strlen(meets)) : 0;
    node_expect(
        primary, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(replica)); /* has the offset */
    wait_until(20000, strstr(node_text(replica, "CLUSTER INFO"),
                          scratch_printf("%s%d", meets, count + 1)) != NULL &&
                          strstr(node_text(primary, "CLUSTER NODES"), "handshake") == NULL);
    wait_until(20000, strstr(node_text(primary, "BGSAVE"), "saving started") != NULL);
    const char *log = file_read(node_path(primary, "log"), NULL),
               *started = "saving started by pid ";
    pid_t child = atoi(strstr(log, started) + strlen(started));
    wait_until(20000, file_exists(node_path(primary, scratch_printf("temp-%d.rdb", child))));
    kill(child, SIGSTOP); /* as with a slow disk */
    node_kill(primary);
    node_restart(primary);
    bool has_taken_over =
        wait_at_most(45000, node_has_role(replica, "master")); /* < repl-timeout */
    kill(child, SIGKILL);
    cr_assert(has_taken_over);
    cr_expect_eq(node_integer(replica, "DBSIZE"), KEYS);
}
