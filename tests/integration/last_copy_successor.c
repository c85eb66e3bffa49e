/* A successor that has no data, or has only copied an empty primary, must not replace the old
 * data. */
#include "tests/integration/last_copy.h"

#include "tests/support/choice.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <unistd.h>

TestSuite(last_copy_successor, .init = nodes_begin, .fini = nodes_end, .timeout = 100);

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

Test(last_copy_successor, successor_without_its_data_is_replaced, CASE_TEST)
{
    restart_successor_without_its_data(true);
}

Test(last_copy_successor, successor_without_its_data_is_replaced_by_a_primary_that_was_paused,
    CASE_TEST)
{
    restart_successor_without_its_data(false);
}

Test(last_copy_successor, successor_with_a_file_from_before_its_election_is_replaced, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", long_timeout);
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(second, first));
    node_expect(second, "OK", "SAVE");
    node_expect(first, "OK", "SET new %s", scratch_printf("%02000d", 0));
    node_expect(second, "OK", "ACL SETUSER default -psync -sync");
    node_expect(second, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(first, "slave"));
    node_kill(second);
    node_restart(second);
    wait_until(20000, node_in_sync(second, first));
    cr_expect_eq(node_integer(second, "DBSIZE"), KEYS + 1);
}

Test(last_copy_successor, such_a_successor_is_also_replaced_after_a_restart_from_an_aof, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", long_timeout);
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    node_expect(first, "OK", "CONFIG SET appendonly yes");
    node_expect(first, "OK", "CONFIG REWRITE");
    node_wait_aof_rewrite(first);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(second, first));
    node_expect(second, "OK", "SAVE");
    node_expect(first, "OK", "SET new %s", scratch_printf("%02000d", 0));
    node_kill(first);
    node_expect(second, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(second, "master"));
    node_expect(second, "OK", "CLUSTER SAVECONFIG");
    node_kill(second);
    node_restart(first);
    node_restart(second);
    wait_until(20000, node_in_sync(second, first));
    cr_expect_eq(node_integer(second, "DBSIZE"), KEYS + 1);
}

static void take_over_and_restart(struct node *node)
{
    node_expect(node, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(node, "master"));
    node_expect(node, "OK", "CLUSTER SAVECONFIG");
    node_kill(node);
    node_restart(node);
}

Test(last_copy_successor, successor_with_an_empty_file_is_replaced_by_a_paused_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", long_timeout);
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    node_expect(second, "OK", "SAVE");
    cluster_fill(cluster, "k", KEYS);
    node_pause(first);
    take_over_and_restart(second);
    node_resume(first);
    wait_until(20000, node_in_sync(second, first));
    cr_expect_eq(node_integer(second, "DBSIZE"), KEYS);
}

/* The successor starts while the other node still counts as the primary. */
Test(last_copy_successor, replica_that_takes_over_with_an_empty_file_is_replaced, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", long_timeout);
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    node_expect(second, "OK", "SAVE");
    node_kill(second);
    cluster_fill(cluster, "k", KEYS);
    node_pause(first);
    node_restart(second);
    node_expect(second, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(second, "master"));
    node_resume(first);
    wait_until(20000, node_in_sync(second, first));
    cr_expect_eq(node_integer(second, "DBSIZE"), KEYS);
}

Test(last_copy_successor, successor_with_an_old_file_is_replaced_by_a_restarted_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%ssave 3600 1\n", long_timeout);
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    node_expect(first, "OK", "SET old v");
    wait_until(20000, node_in_sync(second, first));
    node_expect(second, "OK", "SAVE");
    cluster_fill(cluster, "k", KEYS);
    node_stop(first);
    take_over_and_restart(second);
    node_restart(first);
    wait_until(20000, node_in_sync(second, first));
    cr_expect_eq(node_integer(second, "DBSIZE"), KEYS + 1);
}

Test(last_copy_successor, former_primary_leaves_the_takeover_to_a_late_sibling, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "%ssave 3600 1\n", long_timeout);
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1], *late = cluster->nodes[2];
    node_expect(first, "OK", "SET old v");
    wait_until(20000, node_in_sync(second, first));
    node_expect(second, "OK", "SAVE");
    cluster_fill(cluster, "k", KEYS);
    node_stop(first);
    node_expect(second, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, strcmp(node_text(second, "SET new v"), "OK") == 0);
    wait_until(20000, node_in_sync(late, second));
    node_pause(late);
    node_kill(second);
    node_restart(second);
    node_restart(first);
    wait_until(20000, node_in_sync(first, second));
    node_resume(late);
    wait_until(20000, node_in_sync(second, late));
    cr_expect_eq(node_integer(late, "DBSIZE"), KEYS + 2);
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
    node_add_config(primary, "cluster-node-timeout 2500\n"); /* how long it waits for `late` */
    restart_with_empty_disk(primary);
    node_add_config(primary, "%s", long_timeout);
    wait_until(20000, node_info_number(primary, "loading") == 0);
    node_expect(primary, "OK", "CONFIG SET cluster-node-timeout 15000");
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

Test(last_copy_successor, data_of_an_empty_primary_does_not_count_for_its_successor)
{
    replace_primary_that_served_without_data("appendonly yes\n");
}

Test(last_copy_successor, rdb_file_of_an_empty_primary_does_not_count_for_its_successor, CASE_TEST)
{
    replace_primary_that_served_without_data("save 3600 1\n");
}

Test(last_copy_successor, elected_copy_of_an_empty_primary_is_replaced_by_the_old_data, CASE_TEST)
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
Test(last_copy_successor, replica_does_not_copy_a_former_primary_that_follows_an_empty_node,
    CASE_TEST)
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
    /* With unanswered pings, the old links would stay silent until it is too late to take over. */
    node_expect(late, "OK", "DEBUG CLUSTERLINK KILL ALL %s", node_id(copy));
    wait_until(20000, node_has_role(late, "master"));
    cr_expect_eq(node_integer(late, "DBSIZE"), KEYS);
}

/* The successor is down, so the replica waits for its shard ID, and meanwhile connects to the former
 * primary. */
Test(last_copy_successor, replica_does_not_copy_an_empty_former_primary_while_the_successor_is_down,
    CASE_TEST)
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
Test(last_copy_successor, outdated_replica_does_not_replace_a_primary_with_provisional_data,
    CASE_TEST)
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
Test(last_copy_successor, copy_of_an_empty_primary_can_replace_that_primary, CASE_TEST)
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
Test(last_copy_successor, data_of_a_primary_counts_for_its_successor, CASE_TEST)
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

Test(last_copy_successor, primary_that_hands_over_at_its_shutdown_is_listed_as_a_replica, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0];
    node_id(primary);
    node_try(primary, "SHUTDOWN FAILOVER");
    node_wait_exit(primary, 20000);
    wait_until(10000, cluster_sees(cluster->nodes[1], primary, "slave"));
}

/* The first primary dies with writes that no replica has. Its successor accepts `new_keys`, and is
 * lost just as the first primary returns. Returns the number of keys that the shard ends up with. */
static int elect_after_abandoned_writes(int new_keys, bool syncs_late, bool returns_empty)
{
    struct cluster *cluster = cluster_start(3, 2, "cluster-replica-validity-factor 0\n");
    struct node *former = cluster->nodes[0], *successor = cluster->nodes[3],
                *replica = cluster->nodes[4];
    cluster_fill(cluster, "{06S}", 3);
    wait_until(20000, node_in_sync(successor, former) && node_in_sync(replica, former));
    node_expect(former, "OK", "ACL SETUSER default -psync -sync");
    node_expect(former, "2", "CLIENT KILL TYPE replica");
    cluster_fill(cluster, "{06S}abandoned", KEYS);
    node_expect(former, "OK", "SAVE");
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    if (syncs_late)
        node_kill(replica);
    node_kill(former);
    wait_until(30000, node_has_role(successor, "master") && cluster_agrees_on_owners(cluster) &&
                          node_text(successor, "GET {06S}0")[0] != '-');
    cluster_fill(cluster, "{06S}new", new_keys);
    if (syncs_late)
        node_restart(replica);
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover no");
    wait_until(20000, node_in_sync(replica, successor));
    node_expect(successor, "OK", "ACL SETUSER default -psync -sync");
    node_restart(former);
    wait_until(
        20000, cluster_sees(replica, former, "slave") && cluster_sees(former, replica, "slave"));
    node_kill(successor);
    if (returns_empty) {
        unlink(node_path(successor, "dump.rdb"));
        node_restart(successor);
    }
    wait_until(30000, node_in_sync(former, replica) || node_in_sync(replica, former));
    return (int)node_integer(replica, "DBSIZE");
}

Test(last_copy_successor, abandoned_writes_do_not_beat_those_of_a_dead_successor, CASE_TEST)
{
    cr_expect_eq(elect_after_abandoned_writes(10, false, false), 3 + 10);
}

Test(last_copy_successor, abandoned_writes_do_not_beat_those_of_an_empty_successor, LONG_TEST)
{
    cr_expect_eq(elect_after_abandoned_writes(10, false, true), 3 + 10);
}

Test(last_copy_successor, abandoned_writes_do_not_beat_a_snapshot_of_the_successor, LONG_TEST)
{
    cr_expect_eq(elect_after_abandoned_writes(10, true, false), 3 + 10);
}

Test(last_copy_successor, abandoned_writes_return_if_the_successor_had_none, LONG_TEST)
{
    cr_expect_eq(elect_after_abandoned_writes(0, false, false), 3 + KEYS);
}

/* Redis 7.0 announces no shard ID. */
Test(last_copy_successor, data_of_a_primary_counts_for_a_successor_that_runs_redis, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(1u << 1, 1, 2, "%s", long_timeout);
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

/* The returning node is a primary without slots until it has given up waiting for its successor. */
Test(last_copy_successor, former_primary_keeps_the_offset_of_its_append_only_file, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "appendonly yes\ncluster-node-timeout 3000\n");
    struct node *former = cluster->nodes[0], *successor = cluster->nodes[3];
    cluster_fill(cluster, "{06S}", KEYS);
    wait_until(20000, node_in_sync(successor, former));
    node_kill(former);
    wait_until(30000, cluster_sees(cluster->nodes[1], successor, "master") &&
                          cluster_sees(cluster->nodes[2], successor, "master"));
    node_kill(successor);
    node_restart(former);
    wait_until(30000, node_has_role(former, "slave"));
    cr_expect_gt(node_info_number(former, "slave_repl_offset"), KEYS);
}

Test(last_copy_successor, empty_replica_has_no_copy_of_a_primary_that_it_has_never_followed,
    LONG_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *next = cluster->nodes[1], *last = cluster->nodes[2];
    wait_until(20000, node_in_sync(next, primary) && node_in_sync(last, primary));
    node_expect(next, "OK", "ACL SETUSER default -psync -sync");
    node_expect(next, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_info_number(last, "master_port") == node_port(next));
    wait_until(20000, strcmp(node_text(next, "SET key value"), "OK") == 0);
    wait_until(20000, node_log_has(last, "NOPERM"));
    node_expect(last, "-ERR This replica has never completed*", "CLUSTER FAILOVER FORCE");
}
