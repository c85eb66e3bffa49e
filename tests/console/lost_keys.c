/* While a replica has the last copy, its primary collects new keys. Separate runs of slotctl report
 * the loss of either set. The servers are Redis, because a slotd replica would take over at
 * once. */
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"

TestSuite(lost_keys, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static struct cluster *cluster;
static struct node *primary, *replica;

static void start_with_keys(int keys, int replicas)
{
    setenv("SERVER", "redis-server", 1);
    cluster = cluster_start(1, replicas,
        "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\nrepl-ping-replica-period 3600\n");
    primary = cluster->nodes[0];
    replica = cluster->nodes[1];
    cluster_fill(cluster, "old", keys);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "1", "CLIENT KILL TYPE master");
}

static void restart_primary(void)
{
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
}

static void synchronize(void)
{
    node_expect(replica, "OK", "CONFIG SET masteruser %s masterauth %s", "", "");
    wait_until(20000, node_in_sync(replica, primary));
}

/* Expects this report, and no other; NULL: none. Then dismisses it for good. */
static void expect_loss(const char *text)
{
    slotctl("-p %d check", node_port(primary));
    const char *first = strstr(slotctl_output, "shard A has lost");
    if (text == NULL) {
        cr_expect_null(first, "%s", slotctl_output);
        return;
    }
    cr_assert(
        first != NULL && slotctl_printed(text) && strstr(first + 1, "shard A has lost") == NULL,
        "%s", slotctl_output);
    slotctl("-p %d check --dismiss", node_port(primary));
    expect_loss(NULL);
}

static void split(int old_keys, int new_keys)
{
    start_with_keys(old_keys, 1);
    expect_loss(NULL);
    restart_primary();
    cluster_fill(cluster, "new", new_keys);
    expect_loss(NULL);
}

Test(lost_keys, each_of_two_data_sets_is_reported_when_it_is_lost, LONG_TEST)
{
    split(900, 300);
    restart_primary();
    expect_loss("has lost 300 of 300 keys");
    synchronize();
    expect_loss("has lost 900 of 900 keys");
}

Test(lost_keys, two_data_sets_that_are_lost_together_are_added_up, LONG_TEST)
{
    split(300, 900);
    restart_primary();
    synchronize();
    expect_loss("has lost 1,200 of 1,200 keys");
}

Test(lost_keys, a_takeover_by_a_larger_last_copy_loses_the_new_keys, LONG_TEST)
{
    split(900, 300);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_in_sync(primary, replica));
    expect_loss("has lost 300 of 300 keys");
}

Test(lost_keys, new_keys_from_a_file_do_not_hide_the_loss_of_the_last_copy, LONG_TEST)
{
    split(900, 800);
    node_expect(primary, "OK", "SAVE");
    restart_primary();
    expect_loss(NULL);
    synchronize();
    expect_loss("has lost 900 of 900 keys");
}

Test(lost_keys, keys_that_the_last_copy_lacks_are_reported_at_once, LONG_TEST)
{
    start_with_keys(900, 1);
    cluster_fill(cluster, "later", 300);
    expect_loss(NULL);
    restart_primary();
    expect_loss("has lost 300 of 1,200 keys");
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_in_sync(primary, replica));
    expect_loss(NULL);
}

Test(lost_keys, a_former_primary_that_has_never_connected_can_have_the_last_copy, LONG_TEST)
{
    start_with_keys(900, 1);
    synchronize();
    struct node *former = primary;
    node_expect(former, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    expect_loss(NULL);
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(former, "slave"));
    primary = replica;
    replica = former;
    restart_primary();
    cluster_fill(cluster, "new", 800);
    for (int run = 0; run < 2; run++)
        cr_expect(
            slotctl_finds(scratch_printf("-p %d", node_port(primary)), "last-copy", "problem", ""),
            "%s", slotctl_output);
    synchronize();
    expect_loss("has lost 900 of 900 keys");
}

Test(lost_keys, keys_that_were_seen_only_on_a_restarted_replica_are_missed, LONG_TEST)
{
    start_with_keys(900, 1);
    node_expect(replica, "OK", "SAVE");
    node_kill(primary);
    node_kill(replica);
    node_restart(replica);
    wait_until(20000, (slotctl("-p %d check", node_port(replica)), slotctl_printed("900 keys")));
    node_restart(primary);
    synchronize();
    expect_loss("has lost 900 of 900 keys");
}

/* Leaves a dead primary, the last copy, and a sibling that has copied the restarted primary.
 * slotctl hasn't run yet. Returns the sibling's port. */
static int lose_refilled_primary(int new_keys)
{
    start_with_keys(300, 2);
    restart_primary();
    cluster_fill(cluster, "new", new_keys);
    struct node *sibling = cluster->nodes[2];
    wait_until(20000, node_in_sync(sibling, primary));
    node_kill(primary);
    return node_port(sibling);
}

Test(lost_keys, an_empty_sibling_does_not_replace_the_last_copy, LONG_TEST)
{
    int port = lose_refilled_primary(0);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d --takeover", port, port), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d failover %d --takeover --accept-loss --dry-run", port, port), 0,
        "%s", slotctl_output);
    cr_expect(slotctl("-p %d --yes config set cluster-replica-validity-factor 0 --at %d", port,
                  port) == 1 &&
                  slotctl_printed("may then be elected"),
        "%s", slotctl_output);
    node_expect(replica, "OK", "SAVE");
    node_kill(replica);
    cr_assert_eq(
        slotctl("-p %d --yes failover %d --takeover", port, port), 1, "%s", slotctl_output);
    node_restart(replica);
    slotctl("-p %d --yes fix slots-not-served --accept-loss 0-16383", port);
    cr_expect(node_has_role(replica, "master"), "%s", slotctl_output);
    node_expect(replica, "300", "DBSIZE");
}

Test(lost_keys, a_sibling_with_more_new_keys_needs_consent_too, LONG_TEST)
{
    int port = lose_refilled_primary(400);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d --takeover", port, port), 1, "%s", slotctl_output);
}

Test(lost_keys, a_sibling_that_has_continued_from_an_old_file_is_not_preferred, LONG_TEST)
{
    start_with_keys(100, 2);
    struct node *ahead = cluster->nodes[2];
    node_expect(primary, "OK", "SAVE");
    cluster_fill(cluster, "more", 200);
    wait_until(20000, node_in_sync(ahead, primary));
    node_expect(ahead, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    restart_primary();
    synchronize();
    cr_assert_eq(node_info_number(primary, "sync_full"), 0);
    node_kill(primary);
    slotctl("-p %d --yes fix slots-not-served --accept-loss 0-16383", node_port(ahead));
    cr_expect(node_has_role(ahead, "master"), "%s", slotctl_output);
}

Test(lost_keys, a_smaller_sibling_replaces_the_last_copy_only_with_consent, LONG_TEST)
{
    int port = lose_refilled_primary(9);
    const char *failover = scratch_printf("-p %d --yes failover --takeover", port);
    cr_assert(slotctl("%s %d", failover, port) == 1 && slotctl_printed("has 300 keys from another"),
        "%s", slotctl_output);
    cr_expect_eq(slotctl("%s %d --accept-loss --dry-run", failover, node_port(replica)), 0, "%s",
        slotctl_output);
    cr_assert_eq(slotctl("%s %d --accept-loss", failover, port), 0, "%s", slotctl_output);
    primary = cluster->nodes[2];
    synchronize();
    expect_loss("of 300 keys");
}

Test(lost_keys, new_keys_do_not_hide_that_redis_has_lost_its_append_only_file, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    cluster =
        cluster_start(1, 1, "cluster-node-timeout 60000\nappendonly yes\nappendfsync always\n");
    primary = cluster->nodes[0];
    replica = cluster->nodes[1];
    cluster_fill(cluster, "old", 100);
    expect_loss(NULL);
    restart_primary();
    synchronize();
    expect_loss(NULL);
    shell_run(5000, NULL, "rm -r %s", node_path(primary, "appendonlydir"));
    restart_primary();
    cluster_fill(cluster, "new", 90);
    synchronize();
    expect_loss("100 of 100 keys");
}

static void the_newer_of_two_restarted_replicas_can_take_over(void)
{
    cluster = cluster_start(1, 2, "cluster-node-timeout 60000\nappendonly yes\n");
    struct node *older = cluster->nodes[1], *newer = cluster->nodes[2];
    primary = cluster->nodes[0];
    cluster_fill(cluster, "k", 100);
    wait_until(20000, node_in_sync(older, primary));
    node_wait_aof_rewrite(older);
    node_stop(older);
    node_expect(primary, "1", "DEL k0");
    wait_until(20000, node_in_sync(newer, primary));
    node_wait_aof_rewrite(newer);
    node_stop(newer);
    node_kill(primary);
    node_restart(older);
    node_restart(newer);
    const char *failover =
        scratch_printf("-p %d failover --takeover --accept-loss --dry-run", node_port(newer));
    cr_expect_eq(slotctl("%s %d", failover, node_port(newer)), 0, "%s", slotctl_output);
    bool knows_order = node_info(older, "loaded_replid") != NULL;
    cr_expect_eq(slotctl("%s %d", failover, node_port(older)), knows_order, "%s", slotctl_output);
}

TEST_BOTH(lost_keys, the_newer_of_two_restarted_replicas_can_take_over, LONG_TEST)

Test(lost_keys, a_backup_overwrites_no_file_that_was_not_loaded, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct node *node = cluster_start(2, 0, "repl-diskless-sync no\n")->nodes[0];
    node_expect(node, "OK", "SET b value");
    node_expect(node, "OK", "SAVE");
    node_kill(node);
    node_add_config(node, "appendonly yes\n");
    node_restart(node);
    wait_until(20000, strstr(node_text(node, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    node_expect(node, "OK", "SET b new");
    slotctl("-p %d check --dismiss", node_port(node)); /* no loss is reported */
    cr_expect(slotctl("-p %d backup %s", node_port(node), scratch_path("backup")) == 1 &&
                  slotctl_printed("would overwrite the RDB file"),
        "%s", slotctl_output);
}
