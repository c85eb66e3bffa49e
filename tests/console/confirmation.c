/* A confirmation is valid only for the state of the cluster that the user was shown. */
#include "common/slot.h"
#include "tests/support/dashboard.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"

TestSuite(console_confirmation, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static const char quick_sync[] = "repl-diskless-sync-delay 0\n";

static struct terminal *ask(struct cluster *cluster, const char *command)
{
    struct terminal *terminal = terminal_start(
        250, 30, "", "%s -p %d %s", console_path(), cluster_first_port(cluster), command);
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "[y/N]");
    return terminal;
}

static void confirm(struct terminal *terminal, const char *expected)
{
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "ended: ");
    cr_assert(terminal_shows(terminal, expected), "%s: %s", expected, terminal_screen(terminal));
    terminal_end(terminal);
}

/* Sets maxmemory this many bytes above the current usage. */
static void leave_room(struct node *node, long long bytes)
{
    node_expect(node, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(node, "used_memory") + bytes);
}

Test(console_confirmation, changes_of_nodes_invalidate_it)
{
    struct cluster *cluster = cluster_start(1, 2, quick_sync);
    struct node *primary = cluster->nodes[0], *removed = cluster->nodes[1],
                *other = cluster->nodes[2], *added = cluster_add_node(cluster, NULL);
    const char *remove = scratch_printf("remove %d", node_port(removed));

    struct terminal *terminal = ask(cluster, remove);
    node_kill(other);
    confirm(terminal, "has stopped responding");

    terminal = ask(cluster, remove);
    node_restart(other);
    confirm(terminal, "is back");

    terminal = ask(cluster, remove);
    node_kill(other);
    node_restart(other);
    confirm(terminal, "has restarted");

    terminal = ask(cluster, remove);
    node_expect(other, "OK", "CONFIG SET maxmemory-policy allkeys-random");
    confirm(terminal, "maxmemory-policy was changed on");

    terminal = ask(cluster, remove);
    cr_assert_eq(slotctl("-p %d --yes add %s", node_port(primary), node_address(added)), 0, "%s",
        slotctl_output);
    confirm(terminal, "have joined or left");

    wait_until(20000, node_in_sync(other, primary));
    terminal = ask(cluster, remove);
    node_expect(other, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(primary, "slave"));
    confirm(terminal, "ended: 4");
    cr_expect(node_has_role(removed, "slave"));
}

Test(console_confirmation, only_changes_of_its_own_slots_invalidate_it, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *source = cluster->nodes[0], *other = cluster->nodes[2];
    const char *ours = scratch_printf("reshard --to %d --range", node_port(cluster->nodes[1])),
               *theirs = scratch_printf(
                   "-p %d --yes reshard --to %d --range", node_port(source), node_port(other));

    struct terminal *terminal = ask(cluster, scratch_printf("%s 0-1", ours));
    cr_assert_eq(slotctl("%s 1", theirs), 0, "%s", slotctl_output);
    confirm(terminal, "the ownership of slot 1 has changed");

    terminal = ask(cluster, scratch_printf("%s 2", ours));
    node_expect(other, "OK", "CLUSTER SETSLOT 2 IMPORTING %s", node_id(source));
    confirm(terminal, "slot 2 was opened or closed");
    node_expect(other, "OK", "CLUSTER SETSLOT 2 STABLE");

    terminal = ask(cluster, scratch_printf("%s 2", ours));
    cr_assert_eq(slotctl("%s 3", theirs), 0, "%s", slotctl_output);
    confirm(terminal, "ended: 0");
}

/* Nodes with a `timeout` close the connections of a console that waits. */
Test(console_confirmation, a_closed_connection_does_not_invalidate_it, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, quick_sync);
    struct terminal *terminal =
        ask(cluster, scratch_printf("remove %d", node_port(cluster->nodes[1])));
    for (int i = 0; i < 2; i++)
        node_text(cluster->nodes[i], "CLIENT KILL TYPE normal");
    confirm(terminal, "ended: 0");
}

Test(console_confirmation, maxmemory_is_not_lowered_below_what_a_node_uses_by_then, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "maxmemory-policy noeviction\nmaxmemory 20mb\n");
    struct node *node = cluster_owner_of_key(cluster, "large");
    node_expect(node, "OK", "CONFIG SET maxmemory 100mb");
    struct terminal *terminal = ask(cluster, "fix settings-differ");
    node_expect(node, "30000001", "SETRANGE large 30000000 x");
    confirm(terminal, "maxmemory was not changed");
}

Test(console_confirmation, a_target_that_has_filled_up_invalidates_it, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "maxmemory 40mb\n");
    struct node *target = cluster->nodes[1];
    node_expect(cluster->nodes[0], "15000001", "SETRANGE {06S} 15000000 x"); /* slot 0 */
    struct terminal *terminal =
        ask(cluster, scratch_printf("reshard --to %d --range 0", node_port(target)));
    cr_expect_not(terminal_shows(terminal, "evict"), "%s", terminal_screen(terminal));
    node_expect(target, "28000001", "SETRANGE {a} 28000000 x");
    confirm(terminal, "this was not run");
    node_expect(target, "1", "EXISTS {a}");
}

Test(console_confirmation, an_earlier_line_of_a_batch_does_not_invalidate_it, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    const char *path = scratch_path("batch");
    file_write_text(
        path, scratch_printf("config set maxmemory 1gb --yes\nreshard --to %d --range 0\n",
                  node_port(cluster->nodes[1])));
    confirm(ask(cluster, scratch_printf("batch %s", path)), "ended: 0");
}

static struct terminal *open_dashboard(struct node *node)
{
    struct terminal *terminal =
        terminal_start(160, 30, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    return terminal;
}

Test(console_confirmation, a_new_risk_invalidates_the_change_of_a_directive, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "maxmemory 20mb\n");
    struct node *node = cluster->nodes[0];
    cr_assert_eq(slotctl("-p %d --yes config set maxmemory 33mb", node_port(node)), 0);
    struct terminal *command = ask(cluster, "config undo"), *dashboard = open_dashboard(node);
    press(dashboard, "7", "acl-pubsub-default");
    press(dashboard, "u", "maxmemory was changed");
    node_expect(node, "20000001", "SETRANGE b 20000000 x");
    confirm(command, "this was not run");
    node_expect(node, "OK", "CLUSTER DELSLOTS 0"); /* shows when the dashboard has polled again */
    terminal_wait(dashboard, SHOW_MS, "slot 0");
    press(dashboard, "Down Enter", "because of a new risk");
    node_expect(node, "1", "DBSIZE");
    quit(dashboard);
}

Test(console_confirmation, stray_keys_of_a_target_are_counted_before_and_after_it, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(3, 2, 0, "");
    struct node *target = cluster->nodes[1];
    node_expect(target, "OK", "SET a own");
    struct terminal *early = open_dashboard(target),
                    *command = ask(
                        cluster, scratch_printf("reshard --to %d --range 3300", node_port(target)));
    enter(early, ":mark 3300", "r reshard");
    enter(early, scratch_printf(":reshard %d", node_port(target)), "takes about");
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(cluster->nodes[0]));
    node_expect(target, "OK", "ASKING");
    node_expect(target, "OK", "SET b old");
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 STABLE");
    confirm(command, "already has keys");
    press(early, "Enter", "was not run");
    terminal_end(early);
    struct terminal *terminal = open_dashboard(target);
    enter(terminal, ":mark 3300", "r reshard");
    enter(terminal, scratch_printf(":reshard %d", node_port(target)), "already has keys");
    terminal_end(terminal);
}

Test(console_confirmation, a_loss_that_has_grown_invalidates_it, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, quick_sync);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_expect(primary, "20000001", "SETRANGE a 20000000 x");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masterauth wrong");
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    node_expect(primary, "OK", "SET missed value");
    wait_until(20000, node_info_is(replica, "master_link_status", "down"));
    struct terminal *takeover = ask(cluster,
                        scratch_printf("failover %d --takeover --accept-loss", node_port(replica))),
                    *config = ask(cluster, "config set maxmemory 20mb");
    cluster_fill(cluster, "new", 200);
    node_expect(primary, "90000001", "SETRANGE b 90000000 x");
    confirm(config, "this was not run");
    confirm(takeover, "has received keys since the plan was made");
}

Test(console_confirmation, new_writes_do_not_keep_the_last_copy_from_taking_over, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(1, 1, "%scluster-node-timeout 60000\n", quick_sync);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    cluster_fill(cluster, "old", 1000);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masterauth wrong");
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strcmp(node_text(primary, "EXISTS new"), "0") == 0);
    struct terminal *terminal =
        ask(cluster, scratch_printf("failover %d --takeover --accept-loss", node_port(replica)));
    cluster_fill(cluster, "new", 200);
    confirm(terminal, "is primary after");
    node_expect(replica, "1000", "DBSIZE");
}

Test(console_confirmation, new_writes_that_a_stalled_replica_lacks_invalidate_it, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(1, 1, quick_sync);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    cluster_fill(cluster, "old", 10);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CLIENT PAUSE 100000 WRITE");
    cluster_fill(cluster, "shown", 1500);
    struct terminal *terminal =
        ask(cluster, scratch_printf("failover %d --takeover --accept-loss", node_port(replica)));
    cluster_fill(cluster, "new", 3000);
    confirm(terminal, "has received keys since the plan was made");
}

/* The checks wait for a node that hangs. */
Test(console_confirmation, a_failover_can_be_cancelled_during_its_checks, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%scluster-node-timeout 60000\n", quick_sync);
    struct node *replica = cluster->nodes[1];
    wait_until(20000, node_in_sync(replica, cluster->nodes[0]));
    struct terminal *terminal = open_dashboard(cluster->nodes[0]);
    enter(terminal, scratch_printf(":failover %d --force", node_port(replica)),
        "Confirm the failover");
    node_pause(replica);
    press(terminal, "Down Enter x", "Cancel the operation?");
    press(terminal, "Down Enter", "cancelling");
    node_resume(replica);
    terminal_wait(terminal, SHOW_MS, "cancelled after 0 of");
    terminal_end(terminal);
    cr_expect_eq(slotctl("-p %d --yes resume 1", node_port(replica)), 1, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --yes resume 1 --back", node_port(replica)), 0, "%s", slotctl_output);
    cr_expect(node_info_is(replica, "role", "slave"));
}

Test(console_confirmation, evictions_are_accepted_only_on_the_nodes_that_were_named, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = node_start("%s", ""), *named = cluster->nodes[0],
                *other = cluster->nodes[1];
    node_expect(
        source, "*", "EVAL %s 0", "for i = 1, 200 do redis.call('SETRANGE', i, 50000, 'x') end");
    leave_room(named, 3000000);
    leave_room(other, 40000000);
    struct terminal *terminal = ask(cluster, scratch_printf("import %s", node_address(source)));
    for (int i = 0;
        node_info_number(other, "maxmemory") - node_info_number(other, "used_memory") > 2000000;
        i++)
        node_expect(other, "100001", "SETRANGE {a}%d 100000 x", i);
    confirm(terminal, "stopped, because");
    cr_expect_eq(node_info_number(other, "evicted_keys"), 0);
}

Test(console_confirmation, a_warning_about_one_target_does_not_cover_another, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "maxmemory-policy allkeys-lru\n");
    struct node *source = cluster->nodes[0], *named = cluster->nodes[1], *other = cluster->nodes[2];
    const char *drain = scratch_printf("rebalance --weight %d=0", node_port(source));
    cluster_fill(cluster, "key", 300);
    leave_room(named, 500000);
    leave_room(other, 8000000);

    struct terminal *terminal = ask(cluster, drain);
    cr_assert(terminal_shows(terminal, "evict"), "%s", terminal_screen(terminal));
    node_expect(source, "5000001", "SETRANGE b 5000000 x"); /* slot 3300 */
    confirm(terminal, "far greater than the plan said");

    terminal = ask(cluster, drain);
    node_expect(source, "10000001", "SETRANGE {06S} 10000000 x"); /* slot 0 */
    confirm(terminal, scratch_printf("%d will need", node_port(other)));
    cr_expect_eq(node_info_number(other, "evicted_keys"), 0);
}

Test(
    console_confirmation, a_slot_that_cannot_be_measured_may_have_all_data_of_its_source, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(3, 2, 0, "maxmemory-policy allkeys-lru\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    cluster_fill(cluster, "key", 300);
    node_expect(source, "OK", "ACL SETUSER default -memory");
    leave_room(target, 8000000);
    const char *move = scratch_printf("reshard --to %d --range 0", node_port(target));
    struct terminal *terminal = ask(cluster, move);
    node_expect(source, "10000001", "SETRANGE {06S} 10000000 x");
    confirm(terminal, "this was not run");
    cr_expect(slotctl("-p %d --yes %s", node_port(source), move) == 1 &&
                  slotctl_printed("will need up to"),
        "%s", slotctl_output);
    cr_expect_eq(node_info_number(target, "evicted_keys"), 0);
}

static void expect_no_room(struct cluster *cluster, int64_t room)
{
    struct node *target = cluster->nodes[1];
    int port = node_port(target);
    leave_room(target, room);
    cr_expect(slotctl("-p %d --yes reshard --to %d --range 0", port, port) == 1 &&
                  slotctl_printed("the plan was not run"),
        "%s", slotctl_output);
}

static void a_large_value_outside_the_sample_may_be_in_the_move(void)
{
    struct cluster *cluster = cluster_start(2, 0, "maxmemory-policy allkeys-lru\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(target);
    cluster_fill(cluster, "{b}", 20000);
    for (int i = 0; i < 1000; i++)
        node_expect(source, "*", "SETRANGE {06S}%d 1000 x", i);
    node_expect(source, "20000001", "SETRANGE {06S}large 20000000 x");
    expect_no_room(cluster, 8000000);
    node_expect(source, "1", "DEL {06S}large");
    node_expect(source, "20000001", "SETRANGE f 20000000 x"); /* alone in its slot */
    cr_expect_eq(
        slotctl("-p %d --yes reshard --to %d --range 0", port, port), 0, "%s", slotctl_output);
}

TEST_BOTH(console_confirmation, a_large_value_outside_the_sample_may_be_in_the_move, CASE_TEST)

Test(console_confirmation, the_backlog_of_the_target_needs_room_for_the_keys_too, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "repl-backlog-size 20mb\n");
    for (int i = 0; i < 60; i++)
        node_expect(cluster->nodes[0], "*", "SETRANGE {06S}%d 100000 x", i);
    wait_until(20000, node_in_sync(cluster->nodes[3], cluster->nodes[1]));
    expect_no_room(cluster, 10000000);
}

Test(console_confirmation, the_backlog_of_the_target_counts_once_for_a_batch_of_slots, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "repl-backlog-size 1mb\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *value = scratch_printf("%010000d", 0);
    int port = node_port(target);
    for (int i = 0, count = 0; count < 1500; i++) {
        char key[16];
        snprintf(key, sizeof key, "%d", i);
        if (slot_of_key(bytes_of(key)) >= 60)
            continue;
        node_expect(source, "OK", "SET %s %s", key, value);
        count++;
    }
    wait_until(20000, node_in_sync(cluster->nodes[3], target));
    leave_room(target, 25000000);
    cr_expect_eq(
        slotctl("-p %d --yes --move-method atomic reshard --to %d --range 0-59", port, port), 0,
        "%s", slotctl_output);
}

Test(console_confirmation, keys_need_more_room_than_slotd_reports, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    const char *value = scratch_printf("%04200d", 0);
    for (int i = 0; i < 3000; i++)
        node_expect(cluster->nodes[0], "OK", "SET {06S}%d %s", i, value);
    expect_no_room(cluster, 14500000);
}

Test(console_confirmation, a_target_needs_room_for_a_large_value_twice, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    cluster_fill(cluster, "{06S}", 9);
    node_expect(cluster->nodes[0], "OK", "SET {06S} %s", scratch_printf("%08000000d", 0));
    expect_no_room(cluster, 12000000);
}

Test(console_confirmation, redis_may_overlook_the_large_elements_of_a_key, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(3, 2, 0, "%s", "");
    const char *large = scratch_printf("%0100000d", 0);
    for (int i = 0; i < 720; i++)
        node_expect(cluster->nodes[0], "*", "RPUSH {06S} %s", i < 600 ? large + 99900 : large);
    expect_no_room(cluster, 18000000);
}

Test(console_confirmation, a_named_target_that_fills_up_further_invalidates_it, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "maxmemory-policy allkeys-lru\n");
    struct node *target = cluster->nodes[1];
    node_expect(cluster->nodes[0], "10000001", "SETRANGE {06S} 10000000 x");
    leave_room(target, 10000000);
    struct terminal *terminal =
        ask(cluster, scratch_printf("reshard --to %d --range 0", node_port(target)));
    node_expect(target, "7000001", "SETRANGE a 7000000 x");
    confirm(terminal, "far greater than the plan said");
}
