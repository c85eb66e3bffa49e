/* Nodes that come back without their nodes.conf, and thus with a new ID. Following the advice of
 * slotctl must keep the newest copy of the keys. */
#include "tests/support/choice.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

TestSuite(console_nodes_conf, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

/* Redis refuses while the child process of a full sync hasn't ended. */
static void save(struct node *node)
{
    wait_until(FINDING_LIMIT_MS, strcmp(node_text(node, "SAVE"), "OK") == 0);
}

/* Restarts the node without its nodes.conf. Returns its old ID. */
static const char *restart_without_nodes_conf(struct node *node)
{
    const char *id = scratch_printf("%.8s", node_id(node));
    node_kill(node);
    cr_assert_eq(unlink(node_path(node, "nodes.conf")), 0);
    node_launch(node);
    return id;
}

/* Does what check advises. */
static int add_again(
    int port, const char *kind, const char *severity, const char *id, struct node *node)
{
    expect_found(port, kind, severity, scratch_printf("%s has lost its address", id));
    cr_expect(slotctl_printed(scratch_printf("replace %s HOST:PORT", id)), "%s", slotctl_output);
    return slotctl("-p %d --yes replace %s %s", port, id, node_address(node));
}

/* The returning node has the lowest port, and knows nothing of the cluster. */
Test(console_nodes_conf, the_advice_of_a_refused_replace_names_a_member, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-no-failover yes\n");
    struct node *alone = cluster->nodes[0];
    int port = node_port(cluster->nodes[2]);
    cluster_fill(cluster, "key:", 200);
    cr_assert_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    node_kill(cluster->nodes[1]);
    const char *id = restart_without_nodes_conf(alone);
    expect_found(
        port, "slots-not-served", "problem", scratch_printf("%s has lost its address", id));
    const char *replica = node_address(cluster->nodes[3]);
    cr_expect(slotctl("-p %d --dry-run replace %s %s", port, id, replica) == 1 &&
                  slotctl_printed("still owns slots"),
        "%s", slotctl_output);
    slotctl("-p %d --yes replace %s %s", port, id, node_address(alone));
    cr_expect(slotctl_printed(" fix slots-not-served") &&
                  !slotctl_printed(scratch_printf("-p %d fix", node_port(alone))),
        "%s", slotctl_output);
}

static void a_node_that_has_joined_too_early_is_reset_first(void)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *node = cluster->nodes[0];
    int port = node_port(cluster->nodes[1]);
    slotctl("-p %d check", port);
    const char *id = restart_without_nodes_conf(node),
               *second_id = scratch_printf("%.8s", node_id(node));
    const char *replace =
        scratch_printf("-p %d --yes replace %s %s --accept-loss", port, id, node_address(node));
    expect_found(
        port, "slots-not-served", "problem", scratch_printf("%s has lost its address", id));
    cr_expect(slotctl("-p %d --yes add %s", port, node_address(node)) == 1 &&
                  slotctl_printed("still owns slots"),
        "%s", slotctl_output);
    node_expect(node, "OK", "CLUSTER MEET 127.0.0.1 %d", port);
    wait_until(
        FINDING_LIMIT_MS, strstr(node_text(cluster->nodes[2], "CLUSTER NODES"), second_id) != NULL);
    cr_assert(slotctl("%s", replace) == 1 && slotctl_printed("has already joined") &&
                  slotctl_printed(second_id),
        "%s", slotctl_output);
    node_expect(node, "OK", "CLUSTER RESET HARD");
    expect_found(
        port, "node-down", "warning", scratch_printf("%s has lost its address", second_id));
    cr_expect_eq(slotctl("%s", replace), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes remove %s", port, second_id), 0, "%s", slotctl_output);
}

TEST_BOTH(console_nodes_conf, a_node_that_has_joined_too_early_is_reset_first, CASE_TEST)

/* No replica is elected by itself. */
static void nodes_without_nodes_conf_are_added_again(void)
{
    enum { KEYS = 200 };
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-node-timeout 20000\ncluster-replica-no-failover yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    struct node *other = cluster_replica_of(cluster, cluster->nodes[1]);
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "key:", KEYS);
    cr_assert_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    save(primary);
    save(other);

    const char *id = restart_without_nodes_conf(other),
               *first = restart_without_nodes_conf(primary);
    cr_expect_eq(add_again(port, "node-down", "warning", id, primary), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("don't belong to the shard of"), "%s", slotctl_output);
    cr_expect_gt(node_integer(primary, "DBSIZE"), 0);
    cr_assert_eq(
        add_again(port, "slots-not-served", "problem", first, primary), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("deletes its data"), "it met nobody before: %s", slotctl_output);
    cr_expect(node_has_role(replica, "master"), "an RDB file may be old: %s", slotctl_output);
    cr_assert_eq(add_again(port, "node-down", "warning", id, other), 0, "%s", slotctl_output);
    expect_clean(port);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}

TEST_BOTH(console_nodes_conf, nodes_without_nodes_conf_are_added_again, VARIANT_TEST)

/* The node claims the slots of its keys, but doesn't serve them for the cluster. */
Test(console_nodes_conf, nobody_is_told_to_forget_a_primary_without_nodes_conf, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "appendonly yes\n");
    struct node *primary = cluster->nodes[0];
    int port = node_port(cluster_replica_of(cluster, primary));
    cluster_fill(cluster, "key:", 50);
    cr_assert_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    node_kill(cluster->nodes[1]);
    add_again(port, "slots-not-served", "problem", restart_without_nodes_conf(primary), primary);
    cr_expect(
        slotctl_printed("has probably lost its nodes.conf") && !slotctl_printed("CLUSTER FORGET"),
        "%s", slotctl_output);
}

/* The replica has not been able to log in since its own restart. */
Test(
    console_nodes_conf, a_primary_without_nodes_conf_is_not_replaced_by_an_older_copy, VARIANT_TEST)
{
    enum { KEYS = 300, MORE_KEYS = 90 };
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(3, 1,
        "repl-diskless-sync-delay 0\ncluster-replica-no-failover yes\nenable-debug-command yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    const char *file = scratch_path("saved.rdb");
    cluster_fill(cluster, "key:", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "SAVE");
    node_kill(replica);
    node_add_config(replica, "masterauth wrong\n");
    node_restart(replica);
    cluster_fill(cluster, "more:", MORE_KEYS);
    node_expect(primary, "OK", "DEBUG CHANGE-REPL-ID"); /* so it isn't known which copy is newer */
    wait_until(20000, strcmp(node_text(primary, "SAVE"), "OK") == 0);
    const char *id = restart_without_nodes_conf(primary);
    cr_assert_eq(
        add_again(port, "slots-not-served", "problem", id, primary), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("First run SAVE on both"), "%s", slotctl_output);

    cr_assert_eq(rename(node_path(primary, "dump.rdb"), file), 0);
    node_expect(primary, "OK", "FLUSHALL");
    cr_assert_eq(
        add_again(port, "slots-not-served", "problem", id, primary), 0, "%s", slotctl_output);
    cluster_wait_ok(cluster, 60000);
    cr_expect_eq(slotctl("-p %d --yes restore %s --missing", port, file), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "more:", MORE_KEYS), 0);
}

static void expect_primary_to_keep_its_keys(struct cluster *cluster)
{
    enum { KEYS = 200 };
    struct node *primary = cluster->nodes[0];
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "key:", KEYS);
    save(primary);
    expect_clean(port);
    const char *id = restart_without_nodes_conf(primary);
    int code = add_again(port, "slots-not-served", "problem", id, primary);
    if (!server_is_slotd() && slotctl_printed("no offset shows")) /* its AOF names no offset */
        code = slotctl("-p %d --yes replace %s %s --accept-loss", port, id, node_address(primary));
    cr_assert_eq(code, 0, "%s", slotctl_output);
    expect_clean(port);
    slotctl("-p %d status", port);
    cr_expect(slotctl_printed(scratch_printf("A      primary  %s", node_address(primary))), "%s",
        slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}

/* No other node has its keys. */
static void a_primary_without_nodes_conf_keeps_its_keys(void)
{
    expect_primary_to_keep_its_keys(cluster_start(3, 0, ""));
}

/* Its replica may lack the last writes. */
static void a_primary_with_an_aof_stays_the_primary(void)
{
    expect_primary_to_keep_its_keys(cluster_start(
        3, 1, "appendonly yes\nappendfsync always\ncluster-replica-no-failover yes\n"));
}

TEST_BOTH(console_nodes_conf, a_primary_with_an_aof_stays_the_primary, VARIANT_TEST)
TEST_BOTH(console_nodes_conf, a_primary_without_nodes_conf_keeps_its_keys)

/* A power failure has taken the last write, which changed no key count, from the file. */
Test(console_nodes_conf, an_aof_that_may_lack_writes_replaces_no_replica, VARIANT_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 1, "appendonly yes\ncluster-replica-no-failover yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    const char *key = cluster_find_key(cluster, primary),
               *folder = node_path(primary, "appendonlydir");
    const char *id = scratch_printf("%.8s", node_id(primary));
    const char *output;
    node_expect(primary, "OK", "SET %s old", key);
    node_expect(primary, "OK", "SET %s new", key);
    wait_until(FINDING_LIMIT_MS, node_in_sync(replica, primary));
    node_expect(primary, "*", "WAITAOF 1 0 0");
    /* Otherwise the replica may copy the node by itself, before it learns that it is another
     * one. */
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_kill(primary);
    cr_assert_eq(
        shell_run(FINDING_LIMIT_MS, &output, "sed -i 's/^new/old/' '%s'/*.incr.aof", folder), 0);
    cr_assert_eq(unlink(node_path(primary, "nodes.conf")), 0);
    node_launch(primary);
    cr_assert_eq(
        add_again(node_port(cluster->nodes[1]), "slots-not-served", "problem", id, primary), 0,
        "%s", slotctl_output);
    node_expect(replica, "new", "GET %s", key);
}

Test(console_nodes_conf, an_aof_from_a_backup_replaces_no_replica, CASE_TEST)
{
    struct cluster *cluster = cluster_start(
        3, 1, "appendonly yes\nappendfsync always\ncluster-replica-no-failover yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    const char *key = cluster_find_key(cluster, primary),
               *folder = node_path(primary, "appendonlydir");
    node_expect(primary, "OK", "SET %s old", key);
    cr_assert_eq(
        shell_run(FINDING_LIMIT_MS, NULL, "cp -r '%s' '%s'", folder, node_path(primary, "backup")),
        0);
    node_expect(primary, "OK", "SET %s new", key);
    wait_until(FINDING_LIMIT_MS, node_in_sync(replica, primary));
    node_add_config(primary, "appenddirname backup\n");
    const char *id = restart_without_nodes_conf(primary);
    cr_assert_eq(
        add_again(node_port(cluster->nodes[1]), "slots-not-served", "problem", id, primary), 0,
        "%s", slotctl_output);
    node_expect(replica, "new", "GET %s", key);
}

/* The first primary returns with its keys, and the second is empty. */
Test(console_nodes_conf, a_replica_that_is_down_is_awaited_or_removed, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "appendonly yes\nappendfsync always\n");
    int port = node_port(cluster->nodes[2]);
    for (int i = 0; i < 2; i++) {
        struct node *primary = cluster->nodes[i], *replica = cluster_replica_of(cluster, primary);
        const char *gone = scratch_printf("%s", node_id(replica));
        wait_until(FINDING_LIMIT_MS,
            strcmp(node_text(primary, "SET %s value", i == 0 ? "b" : "c"), "OK") == 0);
        wait_until(FINDING_LIMIT_MS, node_in_sync(replica, primary));
        node_kill(replica);
        if (i == 1)
            node_add_config(primary, "appenddirname empty\ndbfilename empty.rdb\n");
        const char *id = restart_without_nodes_conf(primary);
        cr_assert_eq(
            add_again(port, "slots-not-served", "problem", id, primary), 1, "%s", slotctl_output);
        cr_assert(slotctl_printed("bring the replica back"), "%s", slotctl_output);
        cr_assert_eq(
            slotctl("-p %d --yes replace %s %s --accept-loss", port, id, node_address(primary)), 0,
            "%s", slotctl_output);
        cr_expect_null(strstr(node_text(cluster->nodes[2], "CLUSTER NODES"), gone));
    }
}

/* The replica of Redis copies the outdated node, and that of slotd doesn't. */
Test(console_nodes_conf, a_replica_that_has_copied_the_new_node_is_not_preferred, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(
        7, 2, 2, "repl-diskless-sync-delay 0\ncluster-replica-no-failover yes\n");
    struct node *primary = cluster->nodes[0], *copier = cluster->nodes[2],
                *keeper = cluster->nodes[3];
    int port = node_port(cluster->nodes[1]);
    node_expect(primary, "OK", "MSET b old {b}deleted old");
    save(primary);
    node_expect(primary, "1", "DEL {b}deleted");
    node_expect(primary, "OK", "SET b new");
    wait_until(FINDING_LIMIT_MS, node_in_sync(copier, primary) && node_in_sync(keeper, primary));
    const char *id = restart_without_nodes_conf(primary);
    wait_until(FINDING_LIMIT_MS, node_in_sync(copier, primary));
    cr_assert_eq(
        add_again(port, "slots-not-served", "problem", id, primary), 1, "%s", slotctl_output);
    cr_assert(
        slotctl_printed(scratch_printf("%d (1 key) and %d (2 keys, copied from the restarted node)",
            node_port(keeper), node_port(copier))),
        "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d --takeover --accept-loss", port, node_port(keeper)), 0,
        "%s", slotctl_output);
    wait_until(FINDING_LIMIT_MS, strcmp(node_text(keeper, "GET b"), "new") == 0);
}

Test(console_nodes_conf, no_replica_is_left_with_the_old_id_as_its_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "cluster-replica-no-failover yes\n");
    struct node *primary = cluster->nodes[0], *successor = cluster->nodes[1];
    int port = node_port(successor);
    slotctl("-p %d status", port); /* remembers the shard */
    node_kill(cluster->nodes[2]);
    const char *id = restart_without_nodes_conf(primary);
    node_expect(successor, "OK", "CLUSTER FAILOVER TAKEOVER");
    cr_assert_eq(add_again(port, "node-down", "warning", id, primary), 1, "%s", slotctl_output);
    cr_assert(slotctl_printed("still follows the old ID"), "%s", slotctl_output);
    cr_assert_eq(
        slotctl("-p %d --yes replace %s %s --accept-loss", port, id, node_address(primary)), 0,
        "%s", slotctl_output);
    cr_expect_not_null(strstr(node_text(successor, "CLUSTER INFO"), "cluster_known_nodes:2"));
}

static void a_whole_shard_without_nodes_conf_is_added_again(void)
{
    enum { KEYS = 600 };
    struct cluster *cluster = cluster_start(3, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "key:", KEYS);
    wait_until(FINDING_LIMIT_MS, node_in_sync(replica, primary));
    save(replica);
    save(primary);
    const char *second = restart_without_nodes_conf(replica),
               *first = restart_without_nodes_conf(primary);

    expect_found(node_port(primary), "slots-without-owner", "problem", "have no owner");
    cr_expect(slotctl_printed("replace OLD-ID"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes fix", node_port(primary)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("--accept-loss all slots-without-owner"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("should have about"), "%s", slotctl_output);

    cr_assert_eq(
        add_again(port, "slots-not-served", "problem", first, primary), 1, "%s", slotctl_output);
    cr_assert(slotctl_printed("with --accept-loss"), "%s", slotctl_output);
    cr_assert_eq(
        slotctl("-p %d --yes replace %s %s --accept-loss", port, first, node_address(primary)), 0,
        "%s", slotctl_output);
    cr_assert_eq(add_again(port, "node-down", "warning", second, replica), 0, "%s", slotctl_output);
    expect_clean(port);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}

TEST_BOTH(console_nodes_conf, a_whole_shard_without_nodes_conf_is_added_again, VARIANT_TEST)

/* Unlike the other servers, Valkey reports the old ID as failed at once, and elects its replica. */
Test(console_nodes_conf, a_primary_of_valkey_comes_back_as_a_replica, LONG_TEST)
{
    enum { KEYS = 200 };
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "key:", KEYS);
    cr_assert_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    save(primary);
    const char *id = restart_without_nodes_conf(primary);
    wait_until(FINDING_LIMIT_MS, node_has_role(replica, "master"));
    cr_assert_eq(add_again(port, "node-down", "warning", id, primary), 0, "%s", slotctl_output);
    expect_clean(port);
    cr_expect(node_has_role(primary, "slave"));
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}

/* The replica is restarted with a copy from before the last writes, and can't synchronize. */
static void an_old_replica_replaces_no_newer_keys(void)
{
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-replica-no-failover yes\nenable-debug-command yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    const char *key = cluster_find_key(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    node_expect(primary, "OK", "SET %s old", key);
    wait_until(FINDING_LIMIT_MS, node_in_sync(replica, primary));
    save(replica);
    node_kill(replica);
    node_expect(primary, "OK", "SET %s new", key);
    node_expect(primary, "OK", "DEBUG CHANGE-REPL-ID"); /* so it isn't known which copy is newer */
    save(primary);
    const char *id = restart_without_nodes_conf(primary);
    node_add_config(replica, "masteruser nobody\nmasterauth wrong\n");
    node_launch(replica);
    expect_found(port, "replica-not-connected", "warning", node_port_text(replica));
    cr_assert_eq(
        add_again(port, "slots-not-served", "problem", id, primary), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("which may be newer than"), "%s", slotctl_output);

    /* Now the plan is to keep the keys, but the replica takes over before that is confirmed. */
    node_expect(primary, "OK", "CONFIG SET appendonly yes appendfsync always");
    struct terminal *terminal = terminal_start(200, 24, "", "%s -p %d replace %s %s --accept-loss",
        console_path(), port, id, node_address(primary));
    terminal_wait(terminal, FINDING_LIMIT_MS, "Replace it?");
    cr_assert(terminal_shows(terminal, "joins as a primary"), "%s", terminal_screen(terminal));
    cr_assert_eq(slotctl("-p %d --yes failover %d --force --accept-loss", port, node_port(replica)),
        0, "%s", slotctl_output);
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, FINDING_LIMIT_MS, "ended: ");
    cr_expect(terminal_shows(terminal, "this was not run"), "%s", terminal_screen(terminal));
    cr_expect(node_has_role(primary, "master"));
    cr_expect_eq(node_integer(primary, "DBSIZE"), 1);
    terminal_end(terminal);
}

TEST_BOTH(console_nodes_conf, an_old_replica_replaces_no_newer_keys)

/* The replica of a shard is restarted and can't synchronize, and then its primary loses nodes.conf.
 * Each has a file with the same key. The newer value must remain. If no offset shows which that is,
 * the user accepts that it is the primary's. */
static void expect_newer_copy_to_remain(
    struct cluster *cluster, int shard, bool primary_is_newer, bool has_offset)
{
    struct node *primary = cluster->nodes[shard], *replica = cluster_replica_of(cluster, primary);
    struct node *newer = primary_is_newer ? primary : replica;
    const char *key = cluster_find_key(cluster, primary);
    const char *output = scratch_printf("%s/replace-%d.out", scratch_folder(), shard);
    struct node *entry = cluster->nodes[shard == 2 ? 0 : 2];
    int port = node_port(entry), status;
    node_expect(primary, "OK", "SET %s old", key);
    wait_until(FINDING_LIMIT_MS, node_in_sync(replica, primary));
    save(primary_is_newer ? replica : primary);
    node_expect(primary, "OK", "SET %s new", key);
    wait_until(FINDING_LIMIT_MS, node_in_sync(replica, primary));
    if (!primary_is_newer)
        save(replica);
    node_kill(replica);
    if (!has_offset)
        node_expect(primary, "OK", "DEBUG CHANGE-REPL-ID");
    if (primary_is_newer)
        save(primary);
    const char *id = restart_without_nodes_conf(primary);
    node_add_config(replica, "masteruser nobody\nmasterauth wrong\n");
    node_launch(replica);
    expect_found(port, "replica-not-connected", "warning", node_port_text(replica));
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d --yes replace %s %s%s", port, id,
                                  node_address(primary), has_offset ? "" : " --accept-loss"));
    wait_until(FINDING_LIMIT_MS,
        slotctl_has_ended(pid) || strstr(cluster_nodes_line(entry, primary), " connected") != NULL);
    node_expect(replica, "OK", "CONFIG SET masteruser %s masterauth %s", "", "");
    waitpid(pid, &status, 0);
    cr_assert_eq(status, 0, "%s", file_read(output, NULL));
    expect_clean(port);
    node_expect(newer, "new", "GET %s", key);
    cr_expect(node_has_role(primary_is_newer ? replica : primary, "slave"));
}

static void the_newer_of_two_files_remains(void)
{
    struct cluster *cluster = cluster_start(3, 1,
        "repl-diskless-sync-delay 0\ncluster-replica-no-failover yes\n"
        "enable-debug-command yes\n");
    expect_newer_copy_to_remain(cluster, 0, true, true);
    expect_newer_copy_to_remain(cluster, 1, false, true);
    expect_newer_copy_to_remain(cluster, 2, true, false);
}

TEST_BOTH(console_nodes_conf, the_newer_of_two_files_remains, VARIANT_TEST)
TEST_PEERS(console_nodes_conf, the_newer_of_two_files_remains)

Test(console_nodes_conf, a_running_console_notices_that_a_node_has_lost_its_address, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "cluster-node-timeout 5000\n");
    struct node *node = cluster->nodes[0];
    const char *seen = scratch_path("watch"), *path = node_path(node, "nodes.conf");
    pid_t watch = slotctl_start(seen, scratch_printf("-p %d watch", node_port(node)));
    wait_until(20000, file_size(seen) > 0);
    const char *conf = file_read(path, NULL), *id = restart_without_nodes_conf(node);
    const char *text = scratch_printf("%s has lost its address", id);
    cr_expect(
        wait_for(30000, strstr(file_read(seen, NULL), text) != NULL), "%s", file_read(seen, NULL));
    node_kill(node);
    file_write_text(path, conf);
    node_restart(node);
    wait_until(30000, node_calls(node, "cluster|nodes") > 1);
    kill(watch, SIGTERM);
    waitpid(watch, NULL, 0);
}

Test(console_nodes_conf, a_running_console_drops_its_dead_seed_once_that_is_removed, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "cluster-node-timeout 2000\n");
    struct node *seed = cluster_replica_of(cluster, cluster->nodes[0]);
    const char *seen = scratch_path("watch");
    pid_t watch = slotctl_start(seen, scratch_printf("-p %d watch", node_port(seed)));
    wait_until(20000, file_size(seen) > 0);
    node_kill(seed);
    wait_until(
        60000, slotctl("-p %d --yes remove %d", cluster_first_port(cluster), node_port(seed)) == 0);
    cr_expect(wait_for(20000, strstr(file_read(seen, NULL), "was forgotten") != NULL), "%s",
        file_read(seen, NULL));
    kill(watch, SIGTERM);
    waitpid(watch, NULL, 0);
}

Test(console_nodes_conf, rejoining_needs_the_right_address_and_all_redis_members, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 1, "");
    struct node *replica = cluster->nodes[2], *member = cluster->nodes[3];
    int port = node_port(cluster->nodes[0]);
    node_kill(member);
    const char *id = restart_without_nodes_conf(replica);
    cr_expect_eq(add_again(port, "node-down", "warning", id, cluster->nodes[1]), 1);
    cr_expect(slotctl_printed("a member of another shard"), "%s", slotctl_output);
    cr_expect_eq(add_again(port, "node-down", "warning", id, replica), 1);
    cr_expect(slotctl_printed("can't forget the old ID"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes rolling true", port), 1);
    cr_expect(slotctl_printed("recover it as slotctl check advises"), "%s", slotctl_output);
    node_restart(member);
    wait_until(20000, node_in_sync(member, cluster->nodes[1]));
    cr_expect_eq(add_again(port, "node-down", "warning", id, replica), 0, "%s", slotctl_output);
}

/* Redis 7.0 doesn't say which shard a failed primary was in, so replace would refuse. */
Test(console_nodes_conf, an_empty_node_of_an_unknown_shard_is_removed, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    const char *id = scratch_printf("%.8s", node_id(primary));
    int port = node_port(replica);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    cr_assert_eq(unlink(node_path(primary, "nodes.conf")), 0);
    node_launch(primary);
    expect_found(port, "node-down", "warning", "has lost its address");
    cr_expect(slotctl_printed("if it has no keys or is gone for good"), "%s", slotctl_output);
    wait_until(FINDING_LIMIT_MS, slotctl("-p %d --yes remove %s", port, id) == 0);
}

/* The node claims the slots in which it has keys. The others were empty. */
static void the_empty_slots_of_a_node_with_a_new_id_are_no_loss(void)
{
    enum { KEYS = 6000 };
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *node = cluster->nodes[0];
    int port = node_port(cluster->nodes[1]);
    const char *id = scratch_printf("%s", node_id(node));
    cluster_fill(cluster, "key:", KEYS);
    save(node);
    slotctl("-p %d check", port);
    restart_without_nodes_conf(node);
    for (int i = 1; i < cluster->count; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", id);
    node_expect(node, "OK", "CLUSTER MEET 127.0.0.1 %d", port);
    wait_until(FINDING_LIMIT_MS, cluster_sees(cluster->nodes[1], node, "master") &&
                                     cluster_sees(cluster->nodes[2], node, "master") &&
                                     cluster_sees(node, cluster->nodes[2], "master"));
    expect_found(port, "slots-without-owner", "problem", "no owner");
    cr_expect_eq(slotctl("-p %d --yes fix --accept-loss all", port), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("has given up"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d check", port), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}
TEST_BOTH(console_nodes_conf, the_empty_slots_of_a_node_with_a_new_id_are_no_loss, CASE_TEST)

/* The append-only file has lost all keys, so only the RDB file has them. */
Test(console_nodes_conf, replace_names_the_rdb_file_that_redis_has_not_loaded, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start_mixed(3, 1, 1, "appendonly yes\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    const char *id = scratch_printf("%s", node_id(replica));
    int port = node_port(primary);
    cluster_fill(cluster, "k", 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "SAVE");
    slotctl("-p %d check", port);
    node_kill(replica);
    cr_assert_eq(
        shell_run(5000, NULL, "cd %s && rm -r nodes.conf appendonlydir", node_folder(replica)), 0);
    node_restart(replica);
    wait_until(
        30000, (slotctl("-p %d check", port), slotctl_printed("copy its RDB file if it has")));
    slotctl("-p %d --dry-run replace %s %s", port, id, node_address(replica));
    cr_expect(slotctl_printed("before anything else, copy the RDB file"), "%s", slotctl_output);
}

static void expect_cycle_to_be_found(const char *text)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\n");
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    const char *old = file_read(node_path(second, "nodes.conf"), NULL);
    int port = node_port(first);
    cr_assert_eq(slotctl("-p %d --yes failover %d", port, port), 0, "%s", slotctl_output);
    node_expect(second, "OK", "SET b new");
    wait_until(FINDING_LIMIT_MS, node_in_sync(first, second));
    node_pause(first);
    node_kill(second);
    file_write_text(node_path(second, "nodes.conf"), old);
    node_restart(second);
    node_resume(first);
    expect_found(port, "replica-cycle", "problem", text);
    cr_expect(slotctl_printed(scratch_printf("%d (1 key", port)), "%s", slotctl_output);
    slotctl("-p %d --yes fix slots-lost", port);
    cr_expect_eq(slotctl("-p %d --yes remove %d", port, port), 1, "%s", slotctl_output);
    cr_expect_eq(node_integer(first, "DBSIZE"), 1);
}

Test(console_nodes_conf, nodes_that_follow_each_other_keep_their_keys, CASE_TEST)
{
    expect_cycle_to_be_found("are replicas of each other");
}

Test(console_nodes_conf, nodes_of_valkey_8_that_follow_each_other_keep_their_keys, CASE_TEST)
{
    setenv("SERVER", node_find_peer("valkey-8"), 1);
    expect_cycle_to_be_found("but a replica in INFO");
}

/* Kills all nodes, and starts only this one, late enough for its uptime to show the restart. */
static void start_first_after_an_outage(
    struct cluster *cluster, struct node *node, const char *text)
{
    int port = node_port(node);
    slotctl("-p %d check --dismiss", node_port(cluster->nodes[1])); /* must not hide it later */
    for (int i = 0; i < cluster->count; i++)
        if (node_runs(cluster->nodes[i]))
            node_kill(cluster->nodes[i]);
    time_t killed = time(NULL);
    wait_until(5000, time(NULL) > killed + 2);
    node_restart(node);
    expect_found(port, "views-outdated", "problem", text);
    cr_expect(slotctl_printed("this advice may be wrong"), "%s", slotctl_output);
}

static void missed_failover_is_noticed_after_an_outage(void)
{
    struct cluster *cluster = cluster_start(3, 1, "appendonly yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    node_kill(primary);
    wait_until(FINDING_LIMIT_MS, node_has_role(replica, "master"));
    wait_until(FINDING_LIMIT_MS, slotctl("-p %d status", node_port(cluster->nodes[1])) != 1);
    start_first_after_an_outage(cluster, primary, "but they list it with 0 slots");
    node_restart(cluster->nodes[1]);
    wait_until(FINDING_LIMIT_MS,
        (slotctl("-p %d check", node_port(primary)), !slotctl_printed("views-outdated")));
}

TEST_BOTH(console_nodes_conf, missed_failover_is_noticed_after_an_outage, CASE_TEST)

Test(console_nodes_conf, a_takeover_warns_of_a_missed_slot_move, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "appendonly yes\n");
    struct node *replica = cluster_replica_of(cluster, cluster->nodes[0]);
    int port = node_port(replica), target = node_port(cluster->nodes[2]);
    cluster_fill(cluster, "k", 300);
    wait_until(FINDING_LIMIT_MS, node_in_sync(replica, cluster->nodes[0]));
    node_stop(replica);
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 0-99", target, target), 0, "%s",
        slotctl_output);
    start_first_after_an_outage(cluster, replica, "was last seen with 5361 slots");
    cr_expect(slotctl("-p %d --yes failover %d --takeover", port, port) == 1 &&
                  slotctl_printed("may have missed a failover or a slot move"),
        "%s", slotctl_output);
    cr_expect(slotctl("-p %d --dry-run failover %d --takeover --accept-loss", port, port) == 0 &&
                  slotctl_printed("may undo this takeover"),
        "%s", slotctl_output);
    slotctl("-p %d check --dismiss", port);
    slotctl("-p %d check", port);
    cr_expect_not(slotctl_printed("views-outdated"), "%s", slotctl_output);
}

static long long seconds_from_start_to_pong(struct node *node, struct node *other)
{
    long long pong = 0, start = time(NULL) - node_info_number(node, "uptime_in_seconds");
    const char *address = scratch_printf(":%d@", node_port(other));
    sscanf(strstr(node_text(node, "CLUSTER NODES"), address), "%*s %*s %*s %*s %lld", &pong);
    return pong / 1000 - start;
}

/* The target has the highest epoch already, so Redis ignores what the other nodes say about it.
 * The slots from `first` on leave the shard. gains: the shard then gets a slot, and a new epoch. */
static void expect_foreign_slots_to_be_refused(int first, bool gains, bool all_fail)
{
    struct cluster *cluster =
        cluster_start_mixed(0x3f, 3, 1, "appendonly yes\ncluster-allow-replica-migration no\n");
    struct node *replica = cluster_replica_of(cluster, cluster->nodes[0]);
    struct node *target = cluster->nodes[2];
    const char *move =
        scratch_printf("-p %d --yes reshard --to %d", node_port(target), node_port(target));
    const char *takeover = scratch_printf("-p %d --yes failover %d --takeover --accept-loss",
        node_port(cluster->nodes[1]), node_port(replica));
    cluster_fill(cluster, "k", 300);
    cr_assert_eq(slotctl("%s --range 5461", move), 0, "%s", slotctl_output);
    slotctl_wait_clean(cluster);
    node_stop(replica);
    cr_assert_eq(slotctl("%s --range %d-5460", move, first), 0, "%s", slotctl_output);
    if (gains) {
        int port = cluster_first_port(cluster);
        cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 5462", port, port), 0, "%s",
            slotctl_output);
        wait_until(30000, seconds_from_start_to_pong(cluster->nodes[1], cluster->nodes[0]) > 4);
    }
    node_kill(cluster->nodes[0]);
    node_kill(target);
    if (all_fail) { /* no running node has been in contact with the primary */
        node_kill(cluster->nodes[4]);
        node_kill(cluster->nodes[5]);
        node_kill(cluster->nodes[1]);
        node_restart(cluster->nodes[1]);
    }
    node_restart(replica);
    if (gains) /* until it has its primary's new slot */
        wait_until(20000, strstr(node_text(replica, "CLUSTER NODES"), " 5462-") == NULL);
    wait_until(20000, slotctl("%s", takeover) != 1 || !slotctl_printed("haven't noticed yet"));
    cr_expect(
        slotctl_printed(scratch_printf("would take slots %d-5460", first)), "%s", slotctl_output);
    if (first == 0 || all_fail)
        return;
    node_expect(replica, "OK", "CLUSTER DELSLOTSRANGE %d 5460", first);
    slotctl("%s", takeover);
    cr_expect(node_has_role(replica, "master"), "%s", slotctl_output);
    cr_expect_null(strstr(node_text(replica, "CLUSTER NODES"), " 0-5460"));
}

Test(console_nodes_conf, a_redis_replica_takes_no_slots_that_have_left_its_shard, CASE_TEST)
{
    expect_foreign_slots_to_be_refused(5400, false, false);
}

Test(console_nodes_conf, a_redis_replica_takes_no_slots_of_a_drained_shard, CASE_TEST)
{
    expect_foreign_slots_to_be_refused(0, false, false);
}

Test(console_nodes_conf, a_redis_replica_takes_no_old_slots_with_a_new_epoch, CASE_TEST)
{
    expect_foreign_slots_to_be_refused(5400, true, false);
}

Test(console_nodes_conf, a_redis_replica_takes_no_old_slots_after_an_outage, CASE_TEST)
{
    expect_foreign_slots_to_be_refused(5400, true, true);
}
