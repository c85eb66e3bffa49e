/* Keys that were on disk before an operation survive a crash after it. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_snapshots, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

#define SNAPSHOTS "save 3600 1\nmaxmemory-policy noeviction\nrepl-diskless-sync-delay 0\n"

/* All primaries but the last have 20 slots, so they are quick to empty. */
static struct cluster *start_uneven(int primaries)
{
    struct cluster *cluster = cluster_start_nodes(primaries, 0, SNAPSHOTS);
    cluster_form_unevenly(cluster, primaries - 1);
    return cluster;
}

static void expect_keys_after_crash(struct node *node, int64_t keys)
{
    node_kill(node);
    node_restart(node);
    wait_until(20000, node_info_number(node, "loading") == 0);
    cr_expect_eq(node_integer(node, "DBSIZE"), keys, "%s", slotctl_output);
}

static int reshard(struct node *target, const char *range)
{
    int port = node_port(target);
    return slotctl("-p %d --yes reshard --to %d --range %s", port, port, range);
}

/* Makes every save fail until the returned directory is removed. */
static const char *block_saves(struct node *node)
{
    const char *path = node_path(node, "dump.rdb");
    unlink(path);
    cr_assert_eq(mkdir(path, 0700), 0);
    return path;
}

Test(console_snapshots, a_target_saves_the_keys_that_it_has_received, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, SNAPSHOTS);
    cluster_fill(cluster, "{06S}", 10);
    cr_assert_eq(reshard(cluster->nodes[1], "0"), 0, "%s", slotctl_output);
    expect_keys_after_crash(cluster->nodes[1], 10);
}

Test(console_snapshots, a_primary_is_not_emptied_until_its_target_has_saved, CASE_TEST)
{
    struct cluster *cluster = start_uneven(2);
    struct node *target = cluster->nodes[1];
    cluster_fill(cluster, "{06S}", 100);
    const char *obstacle = block_saves(target);
    cr_assert_eq(reshard(target, "0-16383"), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("19 of 20 slots were moved"), "%s", slotctl_output);
    rmdir(obstacle);
    cr_assert_eq(slotctl("-p %d --yes resume 1", node_port(target)), 0, "%s", slotctl_output);
    expect_keys_after_crash(target, 100);
}

/* The save is denied, which leaves the same state as a slotctl that is killed before it. */
static void a_target_without_a_snapshot_is_reported(void)
{
    struct cluster *cluster = cluster_start(2, 0, SNAPSHOTS);
    struct node *target = cluster->nodes[1];
    const char *options = scratch_printf("-p %d", node_port(target));
    cluster_fill(cluster, "{06S}", 10);
    node_expect(target, "OK", "ACL SETUSER default -bgsave");
    cr_assert_eq(reshard(target, "0"), 0, "%s", slotctl_output);
    node_expect(target, "OK", "ACL SETUSER default +bgsave");
    for (int run = 0; run < 2; run++)
        cr_expect(slotctl_finds(options, "move-unsaved", "warning", "up to 10 keys"), "%s",
            slotctl_output);
    cr_expect_eq(slotctl("%s --yes fix", options), 0, "%s", slotctl_output);
    node_expect(target, "OK", "SET foo bar");
    cr_expect_not(slotctl_finds(options, "move-unsaved", "warning", ""), "%s", slotctl_output);
    expect_keys_after_crash(target, 10);
}
TEST_BOTH(console_snapshots, a_target_without_a_snapshot_is_reported, CASE_TEST)

static void a_snapshot_from_the_middle_of_a_move_does_not_count(void)
{
    struct cluster *cluster = cluster_start(2, 0, SNAPSHOTS);
    struct node *target = cluster->nodes[1];
    const char *options = scratch_printf("-p %d", node_port(target));
    cluster_fill(cluster, "k", 3000);
    int64_t keys = node_integer(target, "DBSIZE");
    pid_t pid = slotctl_start(
        scratch_path("out"), scratch_printf("%s --yes %s reshard --to %d --range 0-99", options,
                                 slotctl_add_ballast(cluster, 50), node_port(target)));
    wait_until(30000, node_integer(target, "DBSIZE") > keys + 100);
    kill(pid, SIGSTOP);
    node_expect(target, "OK", "SAVE");
    kill(pid, SIGINT);
    kill(pid, SIGCONT);
    waitpid(pid, NULL, 0);
    node_expect(target, "OK", "SET foo bar");
    cr_expect(slotctl_finds(options, "move-unsaved", "warning", ""), "%s", slotctl_output);
    node_kill(target);
    node_restart(target);
    cr_expect(wait_for(30000, (slotctl("%s --json check", options),
                                  slotctl_printed("restarted since the move began"))),
        "%s", slotctl_output);
}
TEST_BOTH(console_snapshots, a_snapshot_from_the_middle_of_a_move_does_not_count, LONG_TEST)

Test(console_snapshots, the_snapshot_before_an_empty_last_slot_counts, CASE_TEST)
{
    struct cluster *cluster = start_uneven(2);
    struct node *target = cluster->nodes[1];
    cluster_fill(cluster, "{06S}", 10);
    struct writer *writer = writer_start(cluster, &(struct writer_options){ .tag = "foo" });
    cr_expect_eq(reshard(target, "0-19"), 0, "%s", slotctl_output);
    writer_stop(writer);
    writer_free(writer);
    cr_expect_not(slotctl_printed("may not have saved"), "%s", slotctl_output);
}

Test(console_snapshots, a_primary_is_not_emptied_after_a_slot_was_taken_without_its_keys, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = start_uneven(2);
    struct node *target = cluster->nodes[1];
    int port = node_port(target);
    cluster_fill(cluster, "{06S}", 10);
    slotctl_hold(scratch_printf("-p %d reshard --to %d --range 0-19", port, port));
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(cluster->nodes[0]));
    node_expect(target, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    wait_until(20000, cluster_owner_of_slot(cluster, 0) == target);
    cr_expect_eq(slotctl_release(), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("19 of 20 slots were moved"), "%s", slotctl_output);
}

/* The second node has received keys, and its snapshot has those that it has sent to the third. */
Test(console_snapshots, fix_takes_no_snapshot_while_an_unsaved_target_is_down, CASE_TEST)
{
    struct cluster *cluster = start_uneven(3);
    struct node *middle = cluster->nodes[1], *last = cluster->nodes[2];
    cluster_fill(cluster, "k", 10000);
    for (int i = 1; i < 3; i++) {
        node_expect(cluster->nodes[i], "OK", "SAVE");
        node_expect(cluster->nodes[i], "OK", "ACL SETUSER default -bgsave");
    }
    cr_assert_eq(reshard(middle, "0-9"), 0, "%s", slotctl_output);
    cr_assert_eq(reshard(last, "20-29"), 0, "%s", slotctl_output);
    node_expect(middle, "OK", "ACL SETUSER default +bgsave");
    node_kill(last);
    cr_expect_eq(
        slotctl("-p %d --yes fix move-unsaved", node_port(middle)), 1, "%s", slotctl_output);
    cr_expect_eq(node_info_number(middle, "rdb_saves"), 1, "%s", slotctl_output);
}

/* The target crashes before it has saved, so only the source's snapshot has the moved keys. */
static void expect_source_to_keep_its_snapshot(bool target_returns)
{
    struct cluster *cluster = cluster_start(2, 1, SNAPSHOTS "cluster-replica-no-failover yes\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(source);
    cr_assert_eq(slotctl("-p %d --yes remove %d", port, node_port(cluster->nodes[3])), 0, "%s",
        slotctl_output);
    node_kill(cluster->nodes[3]);
    node_expect(cluster->nodes[2], "OK", "CONFIG SET appendonly %s", target_returns ? "no" : "yes");
    node_wait_aof_rewrite(cluster->nodes[2]);
    cluster_fill(cluster, "k", 10000);
    node_expect(source, "OK", "SAVE");
    node_expect(target, "OK", "SAVE");
    node_expect(target, "OK", "ACL SETUSER default -bgsave");
    cr_assert_eq(reshard(target, "0-99"), 0, "%s", slotctl_output);
    slotctl("-p %d check --dismiss", port); /* too early to count */
    node_kill(target);
    if (target_returns) {
        node_restart(target);
        cluster_wait_ok(cluster, 20000);
        struct node *spare = cluster_add_node(cluster, NULL);
        cr_expect_eq(slotctl("-p %d --yes add %s --to %d", port, node_address(spare), port), 0,
            "%s", slotctl_output);
        cr_expect(slotctl_printed("takes no snapshot"), "%s", slotctl_output);
    }
    const char *remove =
        scratch_printf("-p %d --yes remove %d", port, node_port(cluster->nodes[2]));
    cr_expect(
        slotctl("%s", remove) == 1 && slotctl_printed("could overwrite"), "%s", slotctl_output);
    cr_expect_eq(node_info_number(source, "rdb_saves"), 1, "%s", slotctl_output);
    if (!target_returns) {
        slotctl("-p %d check", port);
        cr_expect(
            slotctl_printed("the target of that move has failed, so copy"), "%s", slotctl_output);
        slotctl("-p %d check --dismiss", port);
        cr_expect(slotctl_printed("no longer protects the files"), "%s", slotctl_output);
        cr_expect_eq(slotctl("%s", remove), 0, "%s", slotctl_output);
    }
}

Test(console_snapshots, a_source_keeps_its_snapshot_while_its_target_is_down, CASE_TEST)
{
    expect_source_to_keep_its_snapshot(false);
}

Test(console_snapshots, a_source_keeps_its_snapshot_if_its_target_has_lost_the_keys, CASE_TEST)
{
    expect_source_to_keep_its_snapshot(true);
}

/* The source fails, too. Its successor has a snapshot from before the move. */
Test(console_snapshots, the_successor_of_a_source_keeps_its_snapshot, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, SNAPSHOTS "cluster-replica-no-failover yes\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1],
                *successor = cluster->nodes[2];
    int port = node_port(successor);
    const char *id = node_id(source);
    cr_assert_eq(slotctl("-p %d --yes remove %d", port, node_port(cluster->nodes[3])), 0);
    cluster_fill(cluster, "k", 10000);
    node_expect(target, "OK", "ACL SETUSER default -bgsave");
    cr_assert_eq(reshard(target, "0-99"), 0, "%s", slotctl_output);
    wait_until(20000, node_in_sync(successor, source));
    node_kill(target);
    node_kill(source);
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed("repair: before any SAVE, copy the files of each node in the shard"),
        "%s", slotctl_output);
    node_expect(successor, "OK", "CLUSTER FAILOVER TAKEOVER");
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed("start it again only after you have copied"), "%s", slotctl_output);
    for (int is_forgotten = 0; is_forgotten < 2; is_forgotten++) {
        cr_expect_eq(slotctl("-p %d --yes config set save '1 1' --at %d", port, port), 1, "%s",
            slotctl_output);
        cr_expect(slotctl_printed("--accept-loss"), "%s", slotctl_output);
        node_try(successor, "CLUSTER FORGET %s", id);
    }
}

Test(console_snapshots, a_source_keeps_its_snapshot_while_the_move_awaits_its_target, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, SNAPSHOTS "cluster-replica-no-failover yes\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(source);
    cr_assert_eq(slotctl("-p %d --yes remove %d", port, node_port(cluster->nodes[3])), 0);
    cluster_fill(cluster, "k", 10000);
    pid_t pid = slotctl_start(scratch_path("out"),
        scratch_printf("-p %d --yes --move-method keys --rate 100 reshard --to %d --range 0-3999",
            port, node_port(target)));
    wait_until(20000, node_calls(target, "restore-asking") > 20);
    kill(pid, SIGSTOP);
    node_kill(target);
    cr_expect(slotctl("-p %d --yes remove %d", port, node_port(cluster->nodes[2])) == 1 &&
                  slotctl_printed("could overwrite"),
        "%s", slotctl_output);
    kill(pid, SIGKILL);
}

Test(console_snapshots, a_dismissal_does_not_permit_a_drain_that_was_never_refused, LONG_TEST)
{
    struct cluster *cluster = start_uneven(3);
    cluster_fill(cluster, "k", 10000);
    for (int i = 0; i < 3; i++)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET cluster-require-full-coverage no");
    node_expect(cluster->nodes[1], "OK", "ACL SETUSER default -bgsave");
    cr_assert_eq(reshard(cluster->nodes[1], "0-9"), 0, "%s", slotctl_output);
    node_kill(cluster->nodes[1]);
    wait_until(20000, cluster_sees(cluster->nodes[0], cluster->nodes[1], "fail"));
    slotctl("-p %d check", cluster_first_port(cluster));
    slotctl("-p %d check --dismiss", cluster_first_port(cluster));
    cr_expect(reshard(cluster->nodes[2], "10-19") == 1 && slotctl_printed("before its last slot"),
        "%s", slotctl_output);
}

Test(console_snapshots, a_move_continues_if_bgsave_is_disabled, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, SNAPSHOTS "rename-command BGSAVE \"\"\n");
    cluster_fill(cluster, "{06S}", 10);
    cr_expect_eq(reshard(cluster->nodes[1], "0"), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("has no new RDB file"), "%s", slotctl_output);
}

Test(console_snapshots, a_replica_of_redis_saves_before_it_takes_over, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(1, 1, SNAPSHOTS);
    struct node *replica = cluster->nodes[1];
    int port = node_port(replica);
    cluster_fill(cluster, "k", 100);
    wait_until(20000, node_in_sync(replica, cluster->nodes[0]));
    const char *obstacle = block_saves(replica);
    cr_assert_eq(slotctl("-p %d --yes failover %d", port, port), 1, "%s", slotctl_output);
    rmdir(obstacle);
    node_expect(replica, "OK", "SAVE");
    cluster_fill(cluster, "later", 100);
    node_expect(cluster->nodes[0], "OK", "SAVE");
    wait_until(20000, node_in_sync(replica, cluster->nodes[0]));
    cr_assert_eq(slotctl("-p %d --yes failover %d", port, port), 0, "%s", slotctl_output);
    expect_keys_after_crash(replica, 200);
}

Test(console_snapshots, the_configuration_names_an_aof_only_when_it_is_complete, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 0, SNAPSHOTS);
    struct node *node = cluster->nodes[0];
    cluster_fill(cluster, "k", 100);
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 20000");
    cr_assert_eq(slotctl("-p %d --yes config set appendonly yes --rewrite", node_port(node)), 0,
        "%s", slotctl_output);
    cr_expect_gt(node_info_number(node, "aof_base_size"), 0);
}

Test(console_snapshots, a_shard_without_persistence_is_not_left_with_one_copy_silently, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "maxmemory-policy noeviction\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(primary);
    cluster_fill(cluster, "k", 100);
    int64_t keys = node_integer(primary, "DBSIZE");
    slotctl("-p %d -n rolling true", port);
    cr_expect(slotctl_printed("run slotctl backup first"), "%s", slotctl_output);
    node_expect(replica, "OK", "CONFIG SET save %s", "3600 1");
    cr_assert_eq(
        slotctl("-p %d --yes remove %d", port, node_port(replica)), 0, "%s", slotctl_output);
    slotctl("-p %d -n reshard --to %d --slots 10", port, port);
    cr_expect(slotctl_printed("has no running replica"), "%s", slotctl_output);
    expect_keys_after_crash(primary, keys);
}

Test(console_snapshots, a_primary_is_not_emptied_until_an_earlier_target_has_saved, CASE_TEST)
{
    struct cluster *cluster = start_uneven(3);
    cluster_fill(cluster, "{06S}", 10);
    const char *obstacle = block_saves(cluster->nodes[1]);
    cr_assert_eq(reshard(cluster->nodes[1], "0"), 1, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("resume"), "%s", slotctl_output);
    cr_assert_eq(reshard(cluster->nodes[2], "1-19"), 1, "%s", slotctl_output);
    rmdir(obstacle);
    cr_assert_eq(reshard(cluster->nodes[2], "1-19"), 0, "%s", slotctl_output);
    expect_keys_after_crash(cluster->nodes[1], 10);
}

Test(console_snapshots, no_snapshot_is_replaced_while_keys_are_missing, CASE_TEST)
{
    struct cluster *cluster = start_uneven(3);
    cluster_fill(cluster, "k", 3000);
    slotctl("-p %d check", cluster_first_port(cluster));
    expect_keys_after_crash(cluster->nodes[2], 0);
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(reshard(cluster->nodes[1], "0-19"), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("19 of 20 slots were moved"), "%s", slotctl_output);
    cr_expect_eq(node_info_number(cluster->nodes[1], "rdb_saves"), 0);
}

Test(console_snapshots, an_old_snapshot_of_the_source_opens_no_slot_on_its_successor, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, SNAPSHOTS "cluster-node-timeout 60000\n");
    struct node *source = cluster->nodes[0], *replica = cluster_replica_of(cluster, source);
    cluster_fill(cluster, "k", 3000);
    node_expect(source, "OK", "SAVE");
    cr_assert_eq(reshard(cluster->nodes[1], "0-99"), 0, "%s", slotctl_output);
    cluster_fill(cluster, "later", 300);
    wait_until(20000, node_in_sync(replica, source));
    node_kill(source);
    node_restart(source);
    wait_until(30000, node_has_role(replica, "master"));
    cr_expect_null(strstr(node_text(replica, "CLUSTER NODES"), "-<-"));
}

Test(console_snapshots, several_primaries_can_be_emptied_at_once, CASE_TEST)
{
    struct cluster *cluster = start_uneven(8);
    struct node **nodes = cluster->nodes;
    cluster_fill(cluster, "k", 10000);
    cr_expect_eq(slotctl("-p %d --yes rebalance --weight %d=0,%d=0,%d=0,%d=0,%d=406",
                     node_port(nodes[0]), node_port(nodes[1]), node_port(nodes[2]),
                     node_port(nodes[3]), node_port(nodes[4]), node_port(nodes[7])),
        0, "%s", slotctl_output);
}

Test(console_snapshots, a_source_keeps_its_snapshot_until_its_target_has_saved, CASE_TEST)
{
    struct cluster *cluster = start_uneven(3);
    cluster_fill(cluster, "k", 3000);
    block_saves(cluster->nodes[2]);
    int port = cluster_first_port(cluster);
    cr_expect_eq(slotctl("-p %d --yes rebalance --weight %d=0.0005,%d=0 --threshold 0", port, port,
                     node_port(cluster->nodes[1])),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed("may not have saved the keys"), "%s", slotctl_output);
    cr_expect_eq(node_info_number(cluster->nodes[0], "rdb_saves"), 0);
}

Test(console_snapshots, after_a_power_failure_the_advice_compares_the_snapshots, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, SNAPSHOTS);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "k", 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "SAVE");
    cluster_fill(cluster, "later", 100);
    node_expect(primary, "OK", "SAVE");
    node_kill(replica);
    node_kill(primary);
    node_restart(replica);
    cr_expect(wait_for(30000, (slotctl("-p %d --json check", node_port(replica)),
                                  slotctl_printed("last saved or received an RDB file"))),
        "%s", slotctl_output);
}

Test(console_snapshots, two_moves_do_not_empty_a_primary_until_their_targets_have_saved, CASE_TEST)
{
    struct cluster *cluster = start_uneven(3);
    int port = node_port(cluster->nodes[2]);
    cluster_fill(cluster, "{06S}", 10);
    slotctl_hold(scratch_printf("-p %d reshard --to %d --range 1-19", port, port));
    block_saves(cluster->nodes[1]);
    setenv("XDG_STATE_HOME", node_path(cluster->nodes[1], "state"), 1); /* another host */
    cr_assert_eq(reshard(cluster->nodes[1], "0"), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl_release(), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("18 of 19 slots were moved"), "%s", slotctl_output);
}

/* Starts to empty the first Redis primary into the second, and returns when the last slot is
 * waiting for a snapshot that lasts until finish_drain. */
static struct cluster *start_drain(void)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = start_uneven(3);
    struct node *target = cluster->nodes[1], *saver = cluster->nodes[2];
    int port = node_port(target);
    cluster_fill(cluster, "{06S}", 10);
    node_expect(saver, "OK", "SET foo bar");
    node_expect(saver, "OK", "CONFIG SET rdb-key-save-delay 170000000");
    slotctl_hold(scratch_printf("-p %d reshard --to %d --range 0-19", port, port));
    slotctl_unblock();
    wait_until(60000, node_info_number(saver, "rdb_bgsave_in_progress") == 1);
    node_expect(saver, "OK", "CONFIG SET rdb-key-save-delay 0");
    return cluster;
}

static void finish_drain(struct cluster *cluster, int exit_code)
{
    const char *line = strstr(node_log(cluster->nodes[2]), "started by pid");
    int child;
    cr_assert(line != NULL && sscanf(line, "started by pid %d", &child) == 1);
    kill(child, SIGUSR1); /* aborts the save, which slotctl repeats */
    cr_expect_eq(slotctl_release(), exit_code, "%s", slotctl_output);
}

Test(console_snapshots, a_move_keeps_its_lock_during_a_snapshot, CASE_TEST)
{
    struct cluster *cluster = start_drain();
    node_integer(cluster->nodes[0], "CLIENT KILL TYPE normal");
    cr_expect(wait_for(20000, strstr(node_text(cluster->nodes[0], "CLIENT LIST"), ":0-19 ")));
    finish_drain(cluster, 0);
}

Test(console_snapshots, keys_that_another_tool_has_moved_from_the_target_are_not_lost, CASE_TEST)
{
    struct cluster *cluster = start_drain();
    struct node *from = cluster->nodes[1], *to = cluster->nodes[2];
    wait_until(30000, shell_run(20000, NULL,
                          "redis-cli --cluster reshard 127.0.0.1:%d --cluster-from %s "
                          "--cluster-to %s --cluster-slots 1 --cluster-yes",
                          node_port(from), node_id(from), node_id(to)) == 0);
    cr_assert_eq(node_integer(to, "DBSIZE"), 11);
    finish_drain(cluster, 0);
}

Test(console_snapshots, a_replica_added_during_a_drain_is_not_elected_without_data, CASE_TEST)
{
    struct cluster *cluster = start_drain();
    int source = cluster_first_port(cluster), late = node_port(cluster_add_node(cluster, NULL));
    setenv("XDG_STATE_HOME", node_path(cluster->nodes[1], "state"), 1); /* another host */
    cr_assert_eq(slotctl("-p %d --yes add 127.0.0.1:%d --to %d", source, late, source), 0, "%s",
        slotctl_output);
    node_expect(cluster->nodes[1], "OK", "CONFIG SET repl-diskless-sync-delay 5");
    finish_drain(cluster, 0);
    cr_expect(
        slotctl_printed(scratch_printf("%d has joined another shard", late)), "%s", slotctl_output);
}

/* Kills a shard that slotctl has just seen, and restarts its replicas. */
static void cut_power(struct node *primary, struct node *first, struct node *second)
{
    slotctl("-p %d check", node_port(primary));
    node_kill(first);
    node_kill(second);
    node_kill(primary);
    node_restart(first);
    node_restart(second);
}

static void save_in_sync(struct node *replica, struct node *primary)
{
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "SAVE");
}

/* Promotes the second node of three, and runs check when the third follows it. */
static void take_over_and_expect(struct node **nodes, const char *report)
{
    wait_until(20000, node_info_number(nodes[1], "loading") == 0);
    node_expect(nodes[1], "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_in_sync(nodes[2], nodes[1]));
    slotctl("-p %d --json check", node_port(nodes[1]));
    cr_expect(slotctl_printed(report), "%s", slotctl_output);
}

static struct cluster *start_saved_redis(const char *config)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(1, 2, SNAPSHOTS "%s", config);
    cluster_fill(cluster, "k", 2000);
    save_in_sync(cluster->nodes[1], cluster->nodes[0]);
    return cluster;
}

Test(console_snapshots, a_takeover_from_an_old_snapshot_is_reported, CASE_TEST)
{
    struct cluster *cluster = start_saved_redis("");
    struct node **nodes = cluster->nodes;
    cluster_fill(cluster, "later", 1000);
    cut_power(nodes[0], nodes[1], nodes[2]);
    take_over_and_expect(nodes, "has lost 1,000 of 3,000 keys");
}

Test(console_snapshots, a_takeover_that_only_undoes_changes_is_reported, CASE_TEST)
{
    struct cluster *cluster = start_saved_redis("");
    struct node **nodes = cluster->nodes;
    cluster_fill(cluster, "k", 1000);
    cut_power(nodes[0], nodes[1], nodes[2]);
    wait_until(20000, node_info_number(nodes[1], "loading") == 0);
    slotctl("-p %d check", node_port(nodes[1]));
    take_over_and_expect(nodes, "of writes");
}

Test(console_snapshots, a_takeover_from_an_old_append_only_file_is_reported, CASE_TEST)
{
    struct cluster *cluster = start_saved_redis("appendonly yes\nappendfsync always\n");
    struct node **nodes = cluster->nodes;
    node_wait_aof_rewrite(nodes[1]);
    node_expect(nodes[1], "OK", "CONFIG SET appendonly no");
    cluster_fill(cluster, "later", 1000);
    cut_power(nodes[0], nodes[1], nodes[2]);
    wait_until(20000, node_info_number(nodes[1], "loading") == 0);
    slotctl(
        "-p %d -n failover %d --takeover --accept-loss", node_port(nodes[1]), node_port(nodes[1]));
    cr_expect(slotctl_printed("append-only file, or has a newer"), "%s", slotctl_output);
    take_over_and_expect(nodes, "has lost 1,000 of 3,000 keys");
}

Test(console_snapshots, a_snapshot_from_after_a_failover_wins_over_a_larger_one, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, SNAPSHOTS);
    struct node **nodes = cluster->nodes;
    int port = node_port(nodes[1]);
    cluster_fill(cluster, "k", 100);
    node_expect(nodes[0], "OK", "SET deleted later");
    node_expect(nodes[0], "OK", "SAVE");
    cr_assert_eq(slotctl("-p %d --yes failover %d", port, port), 0, "%s", slotctl_output);
    node_integer(nodes[1], "DEL deleted");
    save_in_sync(nodes[2], nodes[1]);
    cut_power(nodes[1], nodes[0], nodes[2]);
    port = node_port(nodes[2]);
    cr_expect(wait_for(30000, (slotctl("-p %d --json check", port),
                                  slotctl_printed(scratch_printf("let %d take over", port)))),
        "%s", slotctl_output);
}

Test(console_snapshots, a_target_saves_even_if_the_remaining_slots_are_empty, CASE_TEST)
{
    struct cluster *cluster = start_uneven(2);
    node_expect(cluster->nodes[1], "OK", "SET foo bar");
    cr_assert_eq(reshard(cluster->nodes[1], "0"), 0, "%s", slotctl_output);
    expect_keys_after_crash(cluster->nodes[1], 1);
}

Test(console_snapshots, a_drain_does_not_skip_a_shard_that_has_failed_over, CASE_TEST)
{
    struct cluster *cluster = cluster_start_nodes(3, 1, SNAPSHOTS);
    cluster_form_unevenly(cluster, 2);
    struct node *successor = cluster_replica_of(cluster, cluster->nodes[2]);
    int port = node_port(cluster->nodes[1]);
    slotctl_hold(scratch_printf("-p %d reshard --to %d --range 0-19", port, port));
    node_expect(successor, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(successor, "master") && cluster_is_healthy(cluster));
    cr_assert_eq(slotctl_release(), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 0, "%s", slotctl_output);
    cr_expect(
        slotctl_printed(scratch_printf("%d saves", node_port(successor))), "%s", slotctl_output);
}

Test(console_snapshots, old_deletions_do_not_explain_the_loss_of_a_seized_slot, CASE_TEST)
{
    struct cluster *cluster = start_drain();
    struct node *other = cluster->nodes[2];
    node_integer(other, "DEL {foo}absent");
    wait_until(20000, strstr(node_text(other, "CLUSTER BUMPEPOCH"), "BUMPED"));
    node_expect(other, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(other));
    wait_until(
        20000, node_integer(cluster->nodes[1], "DBSIZE") == 0 && cluster_agrees_on_owners(cluster));
    finish_drain(cluster, 1);
    cr_expect(slotctl_printed("10 keys of slot 0 may be lost"), "%s", slotctl_output);
}

Test(console_snapshots, deletions_after_a_planned_failover_are_no_loss, CASE_TEST)
{
    struct cluster *cluster = start_saved_redis("appendonly yes\n");
    struct node *successor = cluster->nodes[1];
    int port = node_port(successor);
    cluster_fill(cluster, "{a}", 500);
    node_wait_aof_rewrite(successor);
    cr_assert_eq(slotctl("-p %d --yes failover %d", port, port), 0, "%s", slotctl_output);
    node_integer(
        successor, "EVAL %s 1 a", "return redis.call('DEL', unpack(redis.call('KEYS', '{a}*')))");
    node_stop(successor);
    node_restart(successor);
    cluster_wait_ok(cluster, 20000);
    slotctl("-p %d --json check", port);
    cr_expect_not(slotctl_printed("keys-lost"), "%s", slotctl_output);
}

Test(console_snapshots, plans_warn_if_the_save_rules_are_unreadable, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, SNAPSHOTS);
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "k", 100);
    node_expect(cluster->nodes[0], "OK", "ACL SETUSER default -config");
    slotctl("-p %d -n reshard --to %d --slots 10", port, port);
    cr_expect(slotctl_printed("can't read the save rules"), "%s", slotctl_output);
    slotctl("-p %d -n remove %d", port, node_port(cluster_replica_of(cluster, cluster->nodes[0])));
    cr_expect(slotctl_printed("can't read the save rules"), "%s", slotctl_output);
}

Test(console_snapshots, resume_names_a_target_that_has_its_slots_but_no_snapshot, CASE_TEST)
{
    struct cluster *cluster = start_uneven(3);
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "k", 10000);
    block_saves(cluster->nodes[1]);
    block_saves(cluster->nodes[2]);
    cr_assert_eq(slotctl("-p %d --yes rebalance --weight %d=0,%d=545", port, port,
                     node_port(cluster->nodes[2])),
        1, "%s", slotctl_output);
    slotctl("-p %d -n resume 1", port);
    cr_expect(
        slotctl_printed("may not have saved the keys that it has received"), "%s", slotctl_output);
}
