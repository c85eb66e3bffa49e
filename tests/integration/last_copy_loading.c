/* When a shard restarts, the node with the least data is ready first. It must wait for one that is
 * still loading its files. */
#include "tests/integration/last_copy.h"

#include "tests/support/choice.h"
#include <unistd.h>

TestSuite(last_copy_loading, .init = nodes_begin, .fini = nodes_end, .timeout = 100);

enum {
    MANY_KEYS = 10000, /* enough that a slow load outlasts the test */
    USUAL_WAIT_S = 5,  /* longer than a node waits for one that is down */
};

static void fill_and_save(struct cluster *cluster, struct node *node, int keys)
{
    struct node *primary = cluster->nodes[0];
    cluster_fill(cluster, "{06S}", keys);
    wait_until(20000, node == primary || node_in_sync(node, primary));
    node_expect(node, "OK", "SAVE");
}

/* Returns when the node has loaded its first batch of keys, and has reported their offset. */
static void load_slowly(struct node *node)
{
    node_spawn(node, "--key-load-delay 20000");
    const char *db0;
    wait_until(20000, (db0 = node_info(node, "db0")) != NULL && atoi(db0 + strlen("keys=")) >= 256);
}

static void outlast_usual_wait(struct node *node)
{
    wait_until(20000, node_info_number(node, "uptime_in_seconds") >= USUAL_WAIT_S);
}

static void finish_load_and_lead(struct node *node, struct node *follower)
{
    node_expect(node, "OK", "CONFIG SET key-load-delay 0");
    wait_until(30000, node_has_role(node, "master") && node_in_sync(follower, node));
    cr_expect_eq(node_integer(follower, "DBSIZE"), MANY_KEYS);
}

/* The primary has loaded `old_keys`, and its replica is loading more. */
static struct cluster *restart_shard(int old_keys)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    if (old_keys > 0)
        fill_and_save(cluster, primary, old_keys);
    fill_and_save(cluster, replica, MANY_KEYS);
    node_kill(replica);
    node_kill(primary);
    load_slowly(replica);
    node_restart(primary);
    outlast_usual_wait(primary);
    node_expect(primary, "-CLUSTERDOWN*", "SET key value");
    node_expect(primary, "-CLUSTERDOWN*", "FLUSHALL");
    return cluster;
}

Test(last_copy_loading, empty_primary_waits_for_a_loading_replica)
{
    struct cluster *cluster = restart_shard(0);
    finish_load_and_lead(cluster->nodes[1], cluster->nodes[0]);
}

Test(last_copy_loading, primary_with_an_old_file_waits_for_a_loading_replica, LONG_TEST)
{
    struct cluster *cluster = restart_shard(3);
    finish_load_and_lead(cluster->nodes[1], cluster->nodes[0]);
}

Test(last_copy_loading, primary_stops_waiting_if_the_loading_replica_dies, LONG_TEST)
{
    struct cluster *cluster = restart_shard(0);
    node_kill(cluster->nodes[1]);
    wait_until(20000, strcmp(node_text(cluster->nodes[0], "SET key value"), "OK") == 0);
}

Test(last_copy_loading, complete_primary_does_not_wait_for_a_loading_replica, LONG_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    fill_and_save(cluster, replica, MANY_KEYS);
    node_expect(primary, "OK", "FLUSHDB");
    fill_and_save(cluster, primary, 3); /* the newer file has fewer keys */
    node_kill(replica);
    node_kill(primary);
    load_slowly(replica);
    node_restart(primary);
    wait_until(20000, strcmp(node_text(primary, "SET key value"), "OK") == 0);
    cr_expect_eq(node_info_number(replica, "loading"), 1);
    node_kill(replica);
}

/* The primary is empty, its first replica is outdated, and its second is loading all keys. */
static struct cluster *restart_with_outdated_replica(bool loads_aof)
{
    struct cluster *cluster = cluster_start(1, 2, "");
    struct node *primary = cluster->nodes[0], *outdated = cluster->nodes[1],
                *sibling = cluster->nodes[2];
    if (loads_aof) { /* all keys will be in the incremental file */
        node_expect(sibling, "OK", "CONFIG SET appendonly yes appendfsync always");
        node_wait_aof_rewrite(sibling);
        node_add_config(sibling, "appendonly yes\n");
    }
    fill_and_save(cluster, outdated, 3);
    fill_and_save(cluster, sibling, MANY_KEYS);
    for (int i = 2; i >= 0; i--)
        node_kill(cluster->nodes[i]);
    load_slowly(sibling);
    node_restart(primary);
    node_restart(outdated);
    outlast_usual_wait(outdated);
    cr_assert(node_has_role(outdated, "slave"));
    return cluster;
}

Test(last_copy_loading, outdated_replica_waits_for_a_loading_sibling, CASE_TEST)
{
    struct cluster *cluster = restart_with_outdated_replica(false);
    finish_load_and_lead(cluster->nodes[2], cluster->nodes[1]);
}

Test(last_copy_loading, outdated_replica_waits_for_a_sibling_that_loads_its_aof, LONG_TEST)
{
    struct cluster *cluster = restart_with_outdated_replica(true);
    finish_load_and_lead(cluster->nodes[2], cluster->nodes[1]);
}

/* The sibling never learns that the primary was empty, so it doesn't stand for election. */
static void expect_wait_without_primary(bool hangs)
{
    struct cluster *cluster = cluster_start(3, 2, "%s", hangs ? long_timeout : "");
    struct node *primary = cluster->nodes[0], *outdated = cluster->nodes[3],
                *sibling = cluster->nodes[4];
    fill_and_save(cluster, outdated, 3);
    fill_and_save(cluster, sibling, MANY_KEYS);
    node_kill(sibling);
    node_kill(outdated);
    node_kill(primary);
    load_slowly(sibling);
    node_restart(primary);
    node_restart(outdated);
    wait_until(30000, node_log_has(outdated, "restarted node that has newer data"));
    (hangs ? node_pause : node_kill)(primary);
    node_expect(sibling, "OK", "CONFIG SET key-load-delay 0");
    wait_until(30000, node_log_has(outdated, "promote that replica"));
    int64_t uptime = node_info_number(outdated, "uptime_in_seconds");
    wait_until(20000, node_info_number(outdated, "uptime_in_seconds") >= uptime + USUAL_WAIT_S);
    cr_assert(node_has_role(outdated, "slave"));
    (hangs ? node_resume : node_restart)(primary);
    finish_load_and_lead(sibling, outdated);
}

Test(last_copy_loading, outdated_replica_still_waits_if_the_empty_primary_dies, LONG_TEST)
{
    expect_wait_without_primary(false);
}

Test(last_copy_loading, outdated_replica_still_waits_if_the_empty_primary_hangs, LONG_TEST)
{
    expect_wait_without_primary(true);
}

/* The file of the primary has keys that were deleted later. */
Test(last_copy_loading, restarted_replica_replaces_a_primary_that_loads_an_older_file, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-validity-factor 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    fill_and_save(cluster, primary, MANY_KEYS);
    node_expect(primary, "OK", "FLUSHDB");
    fill_and_save(cluster, replica, 3);
    node_kill(replica);
    node_kill(primary);
    load_slowly(primary);
    node_restart(replica);
    wait_until(30000, node_has_role(replica, "master"));
    cr_expect_eq(node_info_number(primary, "loading"), 1);
    node_kill(primary);
}

/* Redis voters keep the primary flagged as failed for a while after it has returned. */
Test(last_copy_loading, outdated_replica_first_copies_a_primary_with_a_newer_file, LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(066, 3, 1,
        "cluster-node-timeout 4000\ncluster-replica-validity-factor 0\nrepl-diskless-sync-delay "
        "0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    fill_and_save(cluster, replica, 3);
    fill_and_save(cluster, primary, MANY_KEYS);
    node_kill(replica);
    node_kill(primary);
    node_add_config(primary, "repl-diskless-sync-delay 5\n");
    load_slowly(primary);
    node_restart(replica);
    wait_until(30000, cluster_sees(replica, primary, "fail"));
    node_expect(primary, "OK", "CONFIG SET key-load-delay 0");
    wait_until(30000, node_in_sync(replica, primary) || node_in_sync(primary, replica));
    cr_expect_eq(node_integer(replica, "DBSIZE"), MANY_KEYS);
}

Test(last_copy_loading, former_primary_waits_for_its_loading_successor, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-validity-factor 0\n");
    struct node *former = cluster->nodes[0], *successor = cluster->nodes[3];
    fill_and_save(cluster, successor, 3);
    node_expect(former, "OK", "SAVE");
    node_kill(former);
    wait_until(30000, strcmp(node_text(successor, "SET {06S}0 v"), "OK") == 0 &&
                          cluster_agrees_on_owners(cluster));
    cluster_fill(cluster, "{06S}", MANY_KEYS);
    node_expect(successor, "OK", "SAVE");
    node_kill(successor);
    load_slowly(successor);
    node_restart(former);
    wait_until(30000, node_log_has(former, "restarted node that has newer data") ||
                          node_log_has(former, "election won"));
    cr_expect(node_has_role(former, "slave"));
    node_kill(successor);
}

/* The sibling is loading when the FAIL is broadcast. */
Test(last_copy_loading, a_sibling_that_has_loaded_more_hears_of_the_failure, LONG_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 2, "cluster-node-timeout 4000\ncluster-replica-validity-factor 0\n");
    struct node *primary = cluster->nodes[0], *outdated = cluster->nodes[3],
                *sibling = cluster->nodes[4];
    fill_and_save(cluster, outdated, 3);
    fill_and_save(cluster, sibling, MANY_KEYS);
    node_kill(outdated);
    node_kill(sibling);
    node_kill(primary);
    load_slowly(sibling);
    node_restart(outdated);
    wait_until(30000, node_log_has(outdated, "restarted node that has newer data"));
    finish_load_and_lead(sibling, outdated);
}

Test(last_copy_loading, outdated_replica_of_an_empty_successor_waits_for_the_former_primary,
    LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 2, "");
    struct node *former = cluster->nodes[0], *outdated = cluster->nodes[3],
                *successor = cluster->nodes[4];
    fill_and_save(cluster, outdated, 3);
    fill_and_save(cluster, former, MANY_KEYS);
    node_expect(outdated, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_kill(former);
    wait_until(30000, node_has_role(successor, "master") && node_in_sync(outdated, successor));
    node_kill(outdated);
    node_kill(successor);
    unlink(node_path(successor, "dump.rdb"));
    load_slowly(former);
    node_restart(successor);
    node_restart(outdated);
    outlast_usual_wait(outdated);
    cr_assert(node_has_role(outdated, "slave"));
    finish_load_and_lead(former, outdated);
}

Test(last_copy_loading, replicas_keep_their_order_when_the_awaited_node_dies, LONG_TEST)
{
    struct cluster *cluster = cluster_start(1, 3, "");
    struct node *primary = cluster->nodes[0], *worse = cluster->nodes[1],
                *better = cluster->nodes[2], *best = cluster->nodes[3];
    fill_and_save(cluster, worse, 3);
    fill_and_save(cluster, better, 100);
    fill_and_save(cluster, best, MANY_KEYS);
    for (int i = 3; i >= 0; i--)
        node_kill(cluster->nodes[i]);
    load_slowly(best);
    node_restart(primary);
    node_restart(better);
    node_restart(worse);
    /* Longer than a replica waits for the election of a sibling. */
    wait_until(30000, node_info_number(worse, "uptime_in_seconds") > USUAL_WAIT_S + 3);
    node_kill(best);
    wait_until(30000, node_in_sync(worse, better) || node_in_sync(better, worse));
    cr_expect_eq(node_integer(worse, "DBSIZE"), 100);
    cr_expect_not(node_log_has(worse, "Starting a failover election"), "%s", node_log(worse));
}
