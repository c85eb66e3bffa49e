/* A move that ends early still compares the keys that it has sent with those that have arrived. */
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <sys/wait.h>

TestSuite(move_counts, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

static struct node *source, *target;
static int port, last_slot = 99;
static pid_t pid;

static struct cluster *start_cluster(const char *server)
{
    setenv("SERVER", server, 1);
    struct cluster *cluster = cluster_start(2, 0, "enable-debug-command yes\n");
    source = cluster->nodes[0];
    target = cluster->nodes[1];
    port = node_port(source);
    cluster_fill(cluster, "{06S}", 30); /* slot 0 */
    return cluster;
}

static void start_move(const char *options)
{
    pid = slotctl_start(
        scratch_path("move.out"), scratch_printf("-p %d %s --yes reshard --to %d --range 0-%d",
                                      port, options, node_port(target), last_slot));
}

static void finish_move(void)
{
    int status;
    kill(pid, SIGCONT);
    waitpid(pid, &status, 0);
    slotctl_output = file_read(scratch_path("move.out"), NULL);
    cr_assert_neq(status, 0, "%s", slotctl_output);
}

/* Suspends slotctl when slot 0 has moved, and slot 50 is open. */
static void suspend_move(struct cluster *cluster)
{
    node_expect(target, "OK", "SAVE");
    start_move(slotctl_add_ballast(cluster, 50));
    wait_until(
        30000, cluster_owner_of_slot(cluster, 0) == target && node_integer(target, "DBSIZE") > 300);
    kill(pid, SIGSTOP);
}

/* No statistic shows this. */
static void lose_moved_keys(void)
{
    node_expect(target, "OK", "DEBUG RELOAD NOSAVE");
}

static void expect_loss_until_dismissed(const char *text)
{
    cr_expect(slotctl("-p %d --yes resume 1", port) == 1 && slotctl_printed(text) &&
                  slotctl_printed("has been finished"),
        "%s", slotctl_output);
    cr_expect(slotctl_finds(scratch_printf("-p %d", port), "keys-lost", "problem", text), "%s",
        slotctl_output);
    slotctl("-p %d check --dismiss", port);
    cr_expect_eq(slotctl("-p %d --yes reshard --to %d --range 100", port, node_port(target)), 0,
        "%s", slotctl_output);
}

static const char both_lost[] = "keys of slots 0,50 are lost";

/* slotctl has read the nodes and counted the keys when it is held. */
static void take_slot_by_hand(const char *server, const char *method)
{
    struct cluster *cluster = start_cluster(server);
    slotctl_hold(scratch_printf(
        "-p %d --move-method %s reshard --to %d --range 0-1", port, method, node_port(target)));
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(target, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    wait_until(20000, cluster_owner_of_slot(cluster, 0) == target);
    cr_expect_eq(slotctl_release(), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("at least 15 keys of slot 0 may be lost"), "%s", slotctl_output);
}

Test(move_counts, a_slot_that_is_taken_without_its_keys_fails_the_move, CASE_TEST)
{
    take_slot_by_hand("redis-server", "keys");
}

Test(move_counts, a_slot_that_is_taken_without_its_keys_fails_an_atomic_move, CASE_TEST)
{
    take_slot_by_hand(node_find_peer("valkey"), "atomic");
}

Test(move_counts, a_cancelled_move_reports_a_loss, LONG_TEST)
{
    suspend_move(start_cluster("redis-server"));
    lose_moved_keys();
    for (int i = 0; i < 2 * SLOTCTL_BALLAST; i++) /* these delete no keys */
        node_text(target, i % 2 ? "PEXPIRETIME {06S}0" : "XTRIM {06S}0 MAXLEN 0");
    kill(pid, SIGINT);
    finish_move();
    cr_expect(
        slotctl_printed("cancelled after") && slotctl_printed(both_lost), "%s", slotctl_output);
}

Test(move_counts, a_failed_move_reports_a_loss, LONG_TEST)
{
    suspend_move(start_cluster("redis-server"));
    lose_moved_keys();
    node_expect(source, "OK", "ACL SETUSER default -migrate");
    finish_move();
    cr_expect(
        slotctl_printed("MIGRATE failed") && slotctl_printed(both_lost), "%s", slotctl_output);
}

/* slotctl can't tell this DEL from any other, so the epoch of the source decides. */
Test(move_counts, one_deletion_explains_an_empty_slot_unless_it_was_contested, LONG_TEST)
{
    for (int is_contested = 0; is_contested < 2; is_contested++) {
        int status;
        suspend_move(start_cluster(server_path()));
        node_expect(target, "30", "EVAL %s 1 {06S}",
            "return redis.call('DEL', unpack(redis.call('KEYS', '{06S}*')))");
        if (is_contested)
            wait_until(20000, strstr(node_text(source, "CLUSTER BUMPEPOCH"), "BUMPED") != NULL);
        kill(pid, SIGCONT);
        waitpid(pid, &status, 0);
        slotctl_output = file_read(scratch_path("move.out"), NULL);
        cr_expect(
            (status != 0) == is_contested &&
                slotctl_printed(is_contested ? "30 keys of slot 0 may be lost" : "30 keys fewer"),
            "%s", slotctl_output);
    }
}

static struct cluster *begin_drain(void)
{
    struct cluster *cluster = cluster_start(3, 0,
        "cluster-require-full-coverage no\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n");
    source = cluster->nodes[0];
    port = node_port(source);
    cluster_fill(cluster, "key:", 9000);
    node_expect(cluster->nodes[1], "OK", "SAVE");
    node_expect(cluster->nodes[2], "OK", "SAVE");
    pid = slotctl_start(scratch_path("move.out"),
        scratch_printf(
            "-p %d --move-method atomic --rate 500 --yes rebalance --weight %d=0", port, port));
    return cluster;
}

/* Suspends the drain when `target` has all its slots, and the other target is receiving some. */
static struct cluster *suspend_second_move(struct cluster *cluster)
{
    wait_until(60000, node_integer(source, "DBSIZE") < 1300);
    kill(pid, SIGSTOP);
    target = cluster->nodes[node_integer(cluster->nodes[1], "DBSIZE") > 4300 ? 1 : 2];
    return cluster;
}

Test(move_counts, a_source_is_not_emptied_after_an_earlier_target_has_failed, CASE_TEST)
{
    struct cluster *cluster = suspend_second_move(begin_drain());
    slotctl("-p %d check --dismiss", port); /* too early to accept anything */
    node_kill(target);
    finish_move();
    cr_expect(slotctl_printed("stopped before its last slot"), "%s", slotctl_output);
    node_restart(target);
    cluster_wait_ok(cluster, 30000);
    cr_expect(slotctl("-p %d --yes resume 1", port) == 1 && slotctl_printed("could overwrite"),
        "%s", slotctl_output);
    cr_expect(node_has_role(source, "master"));
}

Test(move_counts, a_source_is_not_emptied_after_an_earlier_target_has_lost_keys, LONG_TEST)
{
    suspend_second_move(begin_drain());
    slotctl("-p %d status", port); /* must not discard the counts of the finished move */
    lose_moved_keys();
    finish_move();
    cr_expect(slotctl_printed("are lost"), "%s", slotctl_output);
    cr_expect(node_has_role(source, "master"));
}

Test(move_counts, a_resumed_drain_compares_the_keys_of_its_first_run, LONG_TEST)
{
    suspend_second_move(begin_drain());
    kill(pid, SIGINT);
    finish_move();
    lose_moved_keys();
    slotctl("-p %d status", port); /* must not discard the counts */
    cr_expect(slotctl("-p %d --yes resume 1", port) == 1 && slotctl_printed("are lost"), "%s",
        slotctl_output);
    cr_expect(node_has_role(source, "master"));
}

Test(move_counts, check_reports_the_loss_in_a_finished_move_of_a_killed_drain, LONG_TEST)
{
    struct cluster *cluster = suspend_second_move(begin_drain());
    kill(pid, SIGKILL);
    finish_move();
    node_kill(target);
    node_restart(target);
    cluster_wait_ok(cluster, 30000);
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed("restarted since the move began"), "%s", slotctl_output);
}

Test(move_counts, the_counts_of_a_drain_outlast_a_failover_of_its_source, LONG_TEST)
{
    struct cluster *cluster = suspend_second_move(begin_drain());
    kill(pid, SIGINT);
    finish_move();
    source = cluster_add_node(cluster, NULL);
    cr_assert_eq(slotctl("-p %d --yes add %s --to %d", port, node_address(source), port), 0, "%s",
        slotctl_output);
    cr_assert_eq(slotctl("-p %d --yes failover %d", port, port), 0, "%s", slotctl_output);
    slotctl("-p %d status", port);
    lose_moved_keys();
    cr_expect(slotctl("-p %d --yes resume 1", port) == 1 && slotctl_printed("are lost"), "%s",
        slotctl_output);
    cr_expect(node_has_role(source, "master"));
}

/* resume runs each move as a plan of its own, and only the last of these empties the source. */
Test(move_counts, a_resumed_drain_compares_the_keys_of_its_own_moves, LONG_TEST)
{
    struct cluster *cluster = begin_drain();
    wait_until(60000, node_integer(source, "DBSIZE") < 2950);
    kill(pid, SIGINT);
    finish_move();
    node_expect(cluster->nodes[1], "OK", "SAVE");
    node_expect(cluster->nodes[2], "OK", "SAVE");
    pid = slotctl_start(scratch_path("move.out"),
        scratch_printf("-p %d --move-method atomic --rate 500 --yes resume 1", port));
    suspend_second_move(cluster);
    lose_moved_keys();
    finish_move();
    cr_expect(node_has_role(source, "master"), "%s", slotctl_output);
}

/* The source is a new node with the slots 0-99. */
static struct cluster *start_small_source(const char *server)
{
    struct cluster *cluster = start_cluster(server);
    source = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, source);
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 0-99", port, node_port(source)), 0,
        "%s", slotctl_output);
    cluster_wait_ok(cluster, 30000);
    return cluster;
}

/* As a replica, the source would replace the files that may still have the lost keys. */
Test(move_counts, a_move_that_has_lost_keys_does_not_empty_its_source, LONG_TEST)
{
    suspend_move(start_small_source("redis-server"));
    lose_moved_keys();
    finish_move();
    cr_expect(
        slotctl_printed(both_lost) && slotctl_printed("99 of 100 slots"), "%s", slotctl_output);
    cr_expect(node_has_role(source, "master"));
}

Test(move_counts, keys_deleted_after_their_slots_have_returned_are_no_loss, LONG_TEST)
{
    suspend_move(start_small_source("redis-server"));
    kill(pid, SIGINT);
    finish_move();
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 0", port, node_port(source)), 0, "%s",
        slotctl_output);
    node_expect(source, "1", "DEL {06S}1");
    cr_expect_eq(
        slotctl("-p %d --yes reshard --to %d --range 0-99", port, port), 0, "%s", slotctl_output);
}

Test(move_counts, a_loss_in_the_last_slot_does_not_empty_the_source, LONG_TEST)
{
    struct cluster *cluster = start_small_source("redis-server");
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 0-98", port, node_port(target)), 0,
        "%s", slotctl_output);
    node_expect(target, "OK", "SAVE");
    start_move(slotctl_add_ballast(cluster, 99));
    wait_until(30000, node_integer(target, "DBSIZE") > 300);
    lose_moved_keys();
    finish_move();
    cr_expect(slotctl_printed("keys of slot 99 are lost"), "%s", slotctl_output);
    cr_expect(node_has_role(source, "master"));
}

Test(move_counts, the_loss_of_a_running_move_stops_another_that_may_empty_the_source, LONG_TEST)
{
    struct cluster *cluster = start_small_source("redis-server");
    node_expect(target, "OK", "SAVE");
    pid = slotctl_start(
        scratch_path("move.out"), scratch_printf("-p %d %s --yes reshard --to %d --range 0-50",
                                      port, slotctl_add_ballast(cluster, 50), node_port(target)));
    wait_until(
        30000, cluster_owner_of_slot(cluster, 0) == target && node_integer(target, "DBSIZE") > 300);
    kill(pid, SIGSTOP);
    lose_moved_keys();
    cr_expect(slotctl("-p %d --yes reshard --to %d --range 51-99", port, port) == 1 &&
                  slotctl_printed("keys of slot 0 are lost") && slotctl_printed("48 of 49 slots"),
        "%s", slotctl_output);
    kill(pid, SIGKILL);
    finish_move();
}

Test(move_counts, a_source_whose_moved_keys_cannot_be_counted_is_emptied_only_on_request, LONG_TEST)
{
    suspend_move(start_small_source("redis-server"));
    node_expect(target, "OK", "ACL SETUSER default -cluster|countkeysinslot");
    finish_move();
    cr_expect(slotctl_printed("can't be counted, and its files"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 1, "%s", slotctl_output);
    cr_expect(node_has_role(source, "master"));
    slotctl("-p %d check --dismiss", port);
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 0, "%s", slotctl_output);
}

Test(move_counts, resume_reports_the_loss_of_a_killed_move)
{
    suspend_move(start_cluster("redis-server"));
    kill(pid, SIGKILL);
    finish_move();
    lose_moved_keys();
    expect_loss_until_dismissed(both_lost);
}

Test(move_counts, damaged_state_files_are_reported_until_they_are_dismissed, LONG_TEST)
{
    static const char *const damages[] = { "truncate -s 0 moves/*", "echo x >last_seen.json",
        "echo {} >members.json" };
    suspend_move(start_cluster("redis-server"));
    kill(pid, SIGKILL);
    finish_move();
    const char *options = scratch_printf("-p %d", port);
    for (size_t i = 0; i < sizeof damages / sizeof *damages; i++) {
        cr_assert_eq(shell_run(20000, NULL, "cd $XDG_STATE_HOME/slotctl && %s", damages[i]), 0);
        for (int run = 0; run < 2; run++)
            cr_expect(slotctl_finds(options, "state-damaged", "warning", ""), "%s: %s", damages[i],
                slotctl_output);
        slotctl("%s check --dismiss", options);
        cr_expect_not(slotctl_finds(options, "state-damaged", "warning", ""), "%s", slotctl_output);
        if (i == 0)
            cr_expect_eq(slotctl("%s --yes fix", options), 0, "%s", slotctl_output);
    }
}

/* Only keys with an expiry are evicted, and none of the moved keys has one. */
Test(move_counts, evictions_in_other_slots_are_found_after_a_killed_move, LONG_TEST)
{
    struct cluster *cluster = start_cluster("redis-server");
    node_expect(target, "OK", "SET a 1 EX 1000");
    suspend_move(cluster);
    kill(pid, SIGKILL);
    finish_move();
    node_expect(target, "OK", "CONFIG SET maxmemory-policy volatile-lru maxmemory 1");
    wait_until(30000, node_info_number(target, "evicted_keys") == 1);
    node_expect(target, "OK", "CONFIG SET maxmemory 0");
    cr_expect(slotctl_finds(scratch_printf("-p %d", port), "keys-lost", "warning", "evicted 1 key"),
        "%s", slotctl_output);
}

/* The keys of the first attempt must not make up for those that the second one loses. */
Test(move_counts, a_loss_in_a_resumed_slot_is_found, LONG_TEST)
{
    suspend_move(start_cluster("redis-server"));
    kill(pid, SIGKILL);
    finish_move();
    node_expect(target, "OK", "SAVE");
    int64_t saved = node_integer(target, "DBSIZE");
    pid = slotctl_start(
        scratch_path("move.out"), scratch_printf("-p %d --rate 50 --yes resume 1", port));
    wait_until(30000, node_integer(target, "DBSIZE") > saved);
    kill(pid, SIGKILL);
    finish_move();
    lose_moved_keys();
    expect_loss_until_dismissed("keys of slot 50 are lost");
}

/* The keys that redis-cli moves must not make up for the lost ones. */
Test(move_counts, a_loss_is_found_after_another_tool_has_closed_the_slot, LONG_TEST)
{
    suspend_move(start_cluster("redis-server"));
    kill(pid, SIGKILL);
    finish_move();
    lose_moved_keys();
    shell_run(
        SLOTCTL_LIMIT_MS, NULL, "redis-cli --cluster fix %s --cluster-yes", node_address(source));
    const char *options = scratch_printf("-p %d", port);
    node_expect(target, "OK", "ACL SETUSER default -cluster|countkeysinslot");
    cr_expect(slotctl_finds(options, "move-uncounted", "note", ""), "%s", slotctl_output);
    node_expect(target, "OK", "ACL SETUSER default +@all");
    cr_expect(slotctl_finds(options, "keys-lost", "problem", both_lost), "%s", slotctl_output);
    node_expect(source, "OK", "CONFIG SET repl-diskless-sync no save %s", "3600 1");
    cr_expect(slotctl("%s --yes backup %s", options, scratch_path("backup")) == 1 &&
                  slotctl_printed("could overwrite"),
        "%s", slotctl_output);
}

/* The source's replica has received a DEL for each MIGRATE. */
Test(move_counts, a_loss_is_found_after_a_failover_of_the_source, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 1, "enable-debug-command yes\nrepl-diskless-sync-delay 0\n");
    struct node *successor = cluster->nodes[3];
    target = cluster->nodes[1];
    port = cluster_first_port(cluster);
    slotctl_wait_clean(cluster);
    node_expect(target, "OK", "SAVE");
    start_move(slotctl_add_ballast(cluster, 0));
    wait_until(30000, node_integer(target, "DBSIZE") > 300);
    kill(pid, SIGKILL);
    finish_move();
    wait_until(30000, node_in_sync(successor, cluster->nodes[0]));
    lose_moved_keys();
    node_expect(successor, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(30000, node_has_role(cluster->nodes[0], "slave"));
    wait_until(30000, slotctl_finds(scratch_printf("-p %d", port), "keys-lost", "warning",
                          "of slot 0 may be lost"));
}

Test(move_counts, watch_reports_the_loss_of_a_killed_move, LONG_TEST)
{
    suspend_move(start_cluster("redis-server"));
    lose_moved_keys();
    const char *log = scratch_path("watch.out");
    pid_t watch = slotctl_start(log, scratch_printf("-p %d watch", port));
    kill(pid, SIGKILL);
    finish_move();
    wait_until(30000, file_exists(log) && strstr(file_read(log, NULL), both_lost) != NULL);
    kill(watch, SIGKILL);
    waitpid(watch, NULL, 0);
}

Test(move_counts, deleted_and_misplaced_keys_are_no_loss, LONG_TEST)
{
    suspend_move(start_cluster("redis-server"));
    kill(pid, SIGKILL);
    finish_move();
    node_expect(target, "*", "GETDEL {06S}1");
    node_expect(source, "OK", "CLUSTER SETSLOT 50 STABLE");
    node_expect(target, "OK", "CLUSTER SETSLOT 50 STABLE");
    cr_expect(slotctl("-p %d --yes resume 1", port) == 0 && !slotctl_printed("lost"), "%s",
        slotctl_output);
}

/* With min-replicas-to-write, Redis drops the keys that it imports, and reports success. */
static void start_lossy_migration(struct cluster *cluster)
{
    slotctl_add_ballast(cluster, 90);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 100000");
    start_move("--move-method atomic");
    wait_until(30000, node_info_number(source, "rdb_bgsave_in_progress") == 1);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    node_expect(target, "OK", "CONFIG SET min-replicas-to-write 1");
}

Test(move_counts, an_atomic_move_stops_after_a_batch_that_lost_keys, LONG_TEST)
{
    start_lossy_migration(start_cluster(node_find_peer("redis-8.6")));
    finish_move();
    cr_expect(slotctl_printed("keys of slot 0 are lost") && slotctl_printed("64 of 100 slots"),
        "%s", slotctl_output);
    cr_expect_eq(node_integer(source, "CLUSTER COUNTKEYSINSLOT 90"), SLOTCTL_BALLAST);
}

Test(move_counts, an_atomic_move_compares_all_but_one_slot_before_it_empties_its_source, LONG_TEST)
{
    struct cluster *cluster = start_small_source(node_find_peer("redis-8.6"));
    cr_assert_eq(
        slotctl("-p %d --yes reshard --to %d --range 60-99", port, port), 0, "%s", slotctl_output);
    last_slot = 59;
    start_lossy_migration(cluster);
    finish_move();
    cr_expect(slotctl_printed("keys of slot 0 are lost"), "%s", slotctl_output);
    cr_expect(node_has_role(source, "master"));
}

Test(move_counts, a_migration_that_outlives_slotctl_is_compared, LONG_TEST)
{
    start_lossy_migration(start_cluster(node_find_peer("redis-8.6")));
    kill(pid, SIGKILL);
    finish_move();
    slotctl("-p %d resume", port); /* the source still has all keys */
    wait_until(30000, strcmp(node_text(target, "EXISTS {06S}"), "0") == 0);
    node_expect(target, "OK", "CONFIG SET min-replicas-to-write 0");
    expect_loss_until_dismissed("keys of slot 0 are lost");
}

/* A key is dropped only if the clock advances during its MIGRATE, hence the large value. */
Test(move_counts, keys_with_the_latest_possible_expiry_arrive, LONG_TEST)
{
    start_cluster(node_find_peer("redis"));
    node_expect(source, "4000001", "SETRANGE {06S}0 4000000 x");
    for (int i = 0; i < 29; i++)
        node_expect(source, "1", "PEXPIREAT {06S}%d 9223372036854775807", i);
    const char *move =
        scratch_printf("-p %d --yes reshard --to %d --range 0", port, node_port(target));
    node_expect(source, "OK", "ACL SETUSER default -pexpireat");
    cr_expect(
        slotctl("%s", move) == 1 && slotctl_printed("could not lower it"), "%s", slotctl_output);
    node_expect(source, "OK", "ACL SETUSER default +pexpireat");
    cr_expect_eq(slotctl("%s", move), 0, "%s", slotctl_output);
    node_expect(target, "30", "DBSIZE");
    node_expect(target, "-1", "PTTL {06S}29");
    cr_expect_geq(node_integer(target, "PEXPIRETIME {06S}0"), INT64_MAX - 86400000);
}

Test(move_counts, msetex_on_a_valkey_source_is_reported, LONG_TEST)
{
    setenv("SLOTCTL_MOVE_METHOD", "keys", 1);
    last_slot = 5000;
    suspend_move(start_cluster(node_find_peer("valkey")));
    node_expect(source, "1", "MSETEX 1 {06S}late value");
    finish_move();
    cr_expect(slotctl_printed("may have lost writes") && !slotctl_printed("0-5000 may"), "%s",
        slotctl_output);
    cr_expect(slotctl_finds(scratch_printf("-p %d", port), "keys-lost", "warning", "MSETEX"), "%s",
        slotctl_output);
}

Test(move_counts, a_move_whose_source_fails_over_warns_that_redis_may_be_down, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 1, "repl-diskless-sync-delay 0\n");
    struct node *successor = cluster_replica_of(cluster, cluster->nodes[0]);
    target = cluster->nodes[1];
    port = cluster_first_port(cluster);
    slotctl_wait_clean(cluster);
    start_move(slotctl_add_ballast(cluster, 0));
    wait_until(30000, node_integer(target, "DBSIZE") > 300);
    kill(pid, SIGSTOP);
    /* Another move to the same target is interrupted, too. */
    node_expect(target, "OK", "CLUSTER SETSLOT 8000 IMPORTING %s", node_id(cluster->nodes[0]));
    node_expect(cluster->nodes[0], "OK", "CLUSTER SETSLOT 8000 MIGRATING %s", node_id(target));
    /* Redis abandons a manual failover after five seconds, and doesn't repeat it. */
    do
        node_text(successor, "CLUSTER FAILOVER");
    while (!wait_at_most(6000, node_has_role(cluster->nodes[0], "slave")));
    finish_move();
    cr_expect(slotctl_printed("may refuse all commands"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --rate 0 --yes resume 1", port), 0, "%s", slotctl_output);
    cr_expect_not_null(strstr(node_text(target, "CLUSTER NODES"), "[8000-<-"), "it stays open");
}

/* Returns whether a loss is reported. */
static bool fail_over_during_repair(const char *server)
{
    setenv("SERVER", server, 1);
    struct cluster *cluster = cluster_start(2, 1, "repl-diskless-sync-delay 0\n");
    struct node *owner = cluster->nodes[0], *holder = cluster->nodes[1],
                *successor = cluster_replica_of(cluster, holder);
    const char *seed = scratch_printf("-p %d", node_port(owner));
    cluster_fill(cluster, "{06S}", 30); /* these must not hide the loss */
    for (int i = 0; i < 20; i++)
        leave_key(holder, owner, scratch_printf("{06S}left%d", i), "value");
    for (int i = 0; i < 30; i++) /* nor must these, which survive because their slot is open */
        leave_key(holder, owner, scratch_printf("{b}left%d", i), "value");
    slotctl_hold(scratch_printf("%s fix keys-elsewhere", seed));
    node_expect(holder, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(owner));
    wait_until(20000, node_in_sync(successor, holder));
    node_expect(successor, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_in_sync(holder, successor) && cluster_agrees_on_owners(cluster));
    cr_expect_eq(slotctl_release(), 1, "%s", slotctl_output);
    return slotctl_finds(seed, "keys-lost", "warning", "20 keys may have been lost");
}

Test(move_counts, keys_that_a_failover_deletes_during_their_repair_are_reported, LONG_TEST)
{
    cr_expect(fail_over_during_repair(node_find_peer("valkey")), "%s", slotctl_output);
}

Test(move_counts, misplaced_keys_of_a_removed_primary_are_reported, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct cluster *cluster = cluster_start(2, 1, "repl-diskless-sync-delay 0\n");
    struct node *owner = cluster->nodes[0], *holder = cluster->nodes[1],
                *successor = cluster_replica_of(cluster, holder);
    const char *seed = scratch_printf("-p %d", node_port(owner));
    leave_key(holder, owner, "{06S}left", "value");
    leave_key(holder, owner, "{b}left", "value");
    wait_until(20000, node_in_sync(successor, holder));
    expect_found(node_port(owner), "keys-elsewhere", "warning", "2 keys");
    node_expect(successor, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_in_sync(holder, successor) && cluster_is_healthy(cluster));
    cr_assert_eq(slotctl("%s --yes remove %d", seed, node_port(holder)), 0, "%s", slotctl_output);
    slotctl("%s --yes reshard --to %d --range 0", seed, node_port(successor));
    cr_expect(slotctl_finds(seed, "keys-lost", "warning", "2 keys may"), "%s", slotctl_output);
}

Test(move_counts, keys_that_survive_a_failover_during_their_repair_are_no_loss, LONG_TEST)
{
    cr_expect_not(fail_over_during_repair("redis-server"), "%s", slotctl_output);
    cr_expect(slotctl_found("keys-elsewhere", "warning", NULL, "50 keys"), "%s", slotctl_output);
}

static void a_value_that_is_too_large_for_the_target_is_explained(void)
{
    struct cluster *cluster = cluster_start(2, 0, "rdbcompression no\n");
    source = cluster->nodes[0];
    target = cluster->nodes[1];
    port = node_port(source);
    node_expect(target, "OK", "CONFIG SET proto-max-bulk-len 1mb");
    node_expect(source, "2000001", "SETRANGE {06S} 2000000 x");
    int code = slotctl(
        "-p %d --move-method keys --yes reshard --to %d --range 0", port, node_port(target));
    cr_expect(code == 1 && slotctl_printed("proto-max-bulk-len"), "%s", slotctl_output);
    node_expect(target, "OK", "CONFIG SET proto-max-bulk-len 512mb");
    cr_assert_eq(slotctl("-p %d --yes resume 1", port), 0, "%s", slotctl_output);
    node_expect(target, "2000001", "STRLEN {06S}");
}

TEST_BOTH(move_counts, a_value_that_is_too_large_for_the_target_is_explained, CASE_TEST)
