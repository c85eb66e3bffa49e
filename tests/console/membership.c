/* Nodes that join a cluster or leave it, and what they must not lose in the process. */
#include "common/slot.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <sys/wait.h>

TestSuite(console_membership, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static struct cluster *start_cluster(void)
{
    return cluster_start(1, 0, "cluster-announce-ip 127.0.0.1\nrepl-diskless-sync-delay 0\n");
}

static void expect_no_merge(struct terminal *terminal)
{
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "ended: ");
    cr_expect(terminal_shows(terminal, "ended: 1") &&
                  terminal_shows(terminal, "has joined another cluster"),
        "%s", terminal_screen(terminal));
    terminal_end(terminal);
}

Test(console_membership, a_node_that_has_joined_another_cluster_is_not_added)
{
    struct cluster *ours = start_cluster(), *theirs = start_cluster();
    struct node *node = cluster_add_node(theirs, NULL);
    struct terminal *terminal =
        slotctl_ask(ours, scratch_printf("add 127.0.0.1:%d", node_port(node)));
    cluster_meet_node(theirs, node);
    expect_no_merge(terminal);
    cr_expect_str_empty(cluster_nodes_line(ours->nodes[0], node));
}

Test(console_membership, a_primary_that_one_node_has_forgotten_has_not_left, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *replica = cluster_replica_of(cluster, cluster->nodes[0]);
    slotctl_wait_clean(cluster);
    node_expect(replica, "OK", "CLUSTER FORGET %s", node_id(cluster->nodes[1]));
    cr_expect_eq(slotctl("-p %d --yes failover %d --takeover", cluster_first_port(cluster),
                     node_port(replica)),
        0, "%s", slotctl_output);
}

static struct node *start_debuggable_node(void)
{
    return node_start("cluster-enabled yes\nenable-debug-command yes\n");
}

/* Starts `add`, and stops its process while it waits for agreement. That can't come earlier,
 * because the node drops the answers to its CLUSTER MEET. */
static pid_t suspend_add(struct cluster *cluster, struct node *node)
{
    const char *output = scratch_path("output");
    node_expect(node, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER 1"); /* PONG */
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes add %s --to %d", cluster_first_port(cluster),
                    node_address(node), cluster_first_port(cluster)));
    wait_until(SLOTCTL_LIMIT_MS,
        file_exists(output) && strstr(file_read(output, NULL), "until all nodes agree") != NULL);
    kill(pid, SIGSTOP);
    return pid;
}

/* Returns what it has printed. */
static const char *continue_add(pid_t pid)
{
    kill(pid, SIGCONT);
    waitpid(pid, NULL, 0);
    return file_read(scratch_path("output"), NULL);
}

/* The two keep their IDs and know each other, so that the plan still seems to apply to them. */
Test(console_membership, add_does_not_merge_a_cluster_of_removed_nodes, LONG_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "");
    struct node *primary = cluster->nodes[0], *one = cluster->nodes[1], *other = cluster->nodes[2];
    struct node *node = start_debuggable_node();
    pid_t pid = suspend_add(cluster, node);
    node_expect(primary, "OK", "CLUSTER FORGET %s", node_id(one));
    node_expect(primary, "OK", "CLUSTER FORGET %s", node_id(other));
    node_expect(one, "OK", "CLUSTER RESET");
    node_expect(other, "OK", "CLUSTER RESET");
    node_expect(one, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(other));
    wait_until(
        SLOTCTL_LIMIT_MS, cluster_sees(one, other, "master") && cluster_sees(other, one, "master"));
    node_expect(node, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -1");
    const char *printed = continue_add(pid);
    cr_expect_str_empty(cluster_nodes_line(one, primary), "%s", printed);
    cr_expect_str_empty(cluster_nodes_line(primary, one), "%s", printed);
}

Test(console_membership, add_takes_no_replica_from_another_shard, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *node = start_debuggable_node(), *other = cluster->nodes[1];
    pid_t pid = suspend_add(cluster, node);
    node_expect(node, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -1");
    node_expect(node, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(other));
    wait_until(SLOTCTL_LIMIT_MS,
        strcmp(node_text(node, "CLUSTER REPLICATE %s", node_id(other)), "OK") == 0);
    const char *printed = continue_add(pid);
    cr_expect_not_null(strstr(printed, "added to another shard"), "%s", printed);
    cr_expect_eq(node_info_number(node, "master_port"), node_port(other));
}

/* The test's own connection stands in for the other console. */
Test(console_membership, add_waits_for_another_console_that_adds_the_node)
{
    struct cluster *ours = start_cluster(), *theirs = start_cluster();
    struct node *node = cluster_add_node(theirs, NULL);
    struct terminal *terminal =
        slotctl_ask(ours, scratch_printf("add 127.0.0.1:%d", node_port(node)));
    node_expect(node, "OK", "CLIENT SETNAME slotctl-joins");
    node_expect(node, "OK", "CONFIG RESETSTAT");
    terminal_press(terminal, "y Enter");
    wait_until(
        SLOTCTL_LIMIT_MS, strstr(node_text(node, "INFO commandstats"), "client|list") != NULL);
    cluster_meet_node(theirs, node);
    node_expect(node, "OK", "CLIENT SETNAME done");
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "ended: 1");
    terminal_end(terminal);
    cr_expect_str_empty(cluster_nodes_line(ours->nodes[0], node));
}

/* Somebody else assigns the new node to another shard while it waits for its first snapshot.
 * The command is followed by the port of the first primary and the address of the new node. */
static void expect_other_shard_noticed(const char *command)
{
    struct cluster *cluster = cluster_start(2, 0, "repl-diskless-sync-delay 0\n");
    struct node *old = cluster->nodes[0], *other = cluster->nodes[1];
    struct node *node = cluster_add_node(cluster, NULL);
    node_expect(old, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    struct terminal *terminal = slotctl_ask(
        cluster, scratch_printf("%s %d %s", command, node_port(old), node_address(node)));
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "is in sync with");
    node_expect(node, "OK", "CLUSTER REPLICATE %s", node_text(other, "CLUSTER MYID"));
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "ended: ");
    cr_expect(terminal_shows(terminal, "ended: 1") && terminal_shows(terminal, "not in the shard"),
        "%s", terminal_screen(terminal));
    terminal_end(terminal);
    cr_expect(node_has_role(old, "master") && node_has_role(other, "master"));
}

Test(console_membership, replace_causes_no_failover_in_another_shard, LONG_TEST)
{
    expect_other_shard_noticed("replace");
}

Test(console_membership, add_fails_if_the_replica_ends_up_in_another_shard)
{
    expect_other_shard_noticed("add --to");
}

/* The primary comes back without its keys while the new node waits for its first snapshot. */
static void expect_loss_noticed(const char *command)
{
    struct cluster *cluster =
        cluster_start(2, 0, "repl-diskless-sync-delay 0\ncluster-node-timeout 60000\n");
    struct node *old = cluster->nodes[0], *node = cluster_add_node(cluster, NULL);
    cluster_fill(cluster, "k", 1000);
    node_expect(old, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    struct terminal *terminal = slotctl_ask(
        cluster, scratch_printf("%s %d %s", command, node_port(old), node_address(node)));
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "is in sync with");
    node_kill(old);
    node_restart(old);
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "ended: ");
    cr_expect(terminal_shows(terminal, "ended: 1") && terminal_shows(terminal, "has lost"), "%s",
        terminal_screen(terminal));
    terminal_end(terminal);
    cr_expect(node_has_role(old, "master"));
}

Test(console_membership, add_reports_a_primary_that_loses_its_keys_meanwhile, CASE_TEST)
{
    expect_loss_noticed("add --to");
}

Test(console_membership, replace_keeps_a_primary_that_loses_its_keys_meanwhile, CASE_TEST)
{
    expect_loss_noticed("replace");
}

Test(console_membership, add_succeeds_if_the_shard_fails_over_meanwhile, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "repl-diskless-sync-delay 0\n");
    struct node *old = cluster->nodes[0], *successor = cluster_replica_of(cluster, old);
    struct node *node = cluster_add_node(cluster, NULL);
    wait_until(20000, node_in_sync(successor, old));
    node_expect(old, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    struct terminal *terminal =
        slotctl_ask(cluster, scratch_printf("add %s --to %d", node_address(node), node_port(old)));
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "is in sync with");
    node_expect(successor, "OK", "CLUSTER FAILOVER");
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "ended: ");
    cr_expect(terminal_shows(terminal, "ended: 0"), "%s", terminal_screen(terminal));
    terminal_end(terminal);
}

static void a_dead_primary_is_replaced_after_its_failover(void)
{
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-node-timeout 1000\nrepl-diskless-sync-delay 0\n");
    struct node *dead = cluster->nodes[0], *successor = cluster_replica_of(cluster, dead);
    int port = node_port(cluster->nodes[1]);
    node_expect(dead, "OK", "SET {06S} 1");
    wait_until(20000, node_in_sync(successor, dead));
    slotctl_wait_clean(cluster);
    struct node *node = cluster_add_node(cluster, NULL);
    node_kill(dead);
    wait_until(30000, node_has_role(successor, "master"));
    cr_assert_eq(slotctl("-p %d wait ok", port), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d --yes replace %d %s", port, node_port(dead), node_address(node)), 0,
        "%s", slotctl_output);
    cr_expect_not(slotctl_printed("takes over its slots"), "%s", slotctl_output);
    cr_expect(node_in_sync(node, successor));
    cr_expect_null(strstr(node_text(successor, "CLUSTER NODES"), node_address(dead)));
}

TEST_BOTH(console_membership, a_dead_primary_is_replaced_after_its_failover, VARIANT_TEST)

Test(console_membership, a_replica_that_hangs_with_the_last_copy_is_not_removed, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-node-timeout 1000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "k", 300);
    slotctl_wait_clean(cluster);
    const char *run = scratch_printf("-p %d --timeout 1 --yes", node_port(cluster->nodes[1]));
    const char *remove = scratch_printf("%s remove %d", run, node_port(replica));
    const char *replace = scratch_printf(
        "%s replace %d %s", run, node_port(replica), node_address(cluster_add_node(cluster, NULL)));
    node_pause(replica);
    wait_until(20000, cluster_sees(cluster->nodes[1], replica, "fail"));
    cr_expect_eq(slotctl("%s --dry-run", remove), 0, "%s", slotctl_output);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, !cluster_sees(cluster->nodes[1], primary, "fail") &&
                          !cluster_sees(cluster->nodes[2], primary, "fail"));
    cr_expect(
        slotctl("%s", remove) == 1 && slotctl_printed("may only be hanging"), "%s", slotctl_output);
    cr_expect(slotctl("%s", replace) == 1 && slotctl_printed("may only be hanging"), "%s",
        slotctl_output);
    cr_expect(slotctl("%s --accept-loss --dry-run", replace) == 0 &&
                  slotctl_printed("may be hanging rather than down"),
        "%s", slotctl_output);
    cr_expect_eq(slotctl("%s --accept-loss", remove), 0, "%s", slotctl_output);
}

/* A former peer that knows the ID would merge its cluster with the next one. */
static void a_node_changes_its_id_between_clusters(void)
{
    struct cluster *first = start_cluster(), *second = start_cluster();
    struct node *node = cluster_add_node(first, NULL), *down = cluster_add_node(first, NULL);
    int port = cluster_first_port(first);
    cr_assert_eq(slotctl("-p %d --yes add %s %s", port, node_address(node), node_address(down)), 0,
        "%s", slotctl_output);
    const char *id = node_text(node, "CLUSTER MYID");
    node_stop(down);
    bool redis = strstr(node_text(node, "INFO server"), "slotd_version:") == NULL &&
                 strstr(node_text(node, "INFO server"), "valkey_version:") == NULL;
    for (int i = 0; i < 2 && redis; i++) {
        cr_expect_eq(slotctl("-p %d --yes %s %d %s", port, i == 0 ? "remove" : "replace",
                         node_port(node), i == 0 ? "" : "127.0.0.1:1"),
            1, "%s", slotctl_output);
        cr_expect(slotctl_printed("don't reuse the address"), "%s", slotctl_output);
    }
    cr_assert_eq(
        slotctl("-p %d --yes remove %d %s", port, node_port(node), redis ? "--accept-loss" : ""), 0,
        "%s", slotctl_output);
    cr_expect_str_neq(node_text(node, "CLUSTER MYID"), id);

    node_expect(node, "OK", "CLUSTER SET-CONFIG-EPOCH 7"); /* as after a soft CLUSTER RESET */
    id = node_text(node, "CLUSTER MYID");
    port = cluster_first_port(second);
    cr_assert_eq(slotctl("-p %d --yes add %s --to %d", port, node_address(node), port), 0, "%s",
        slotctl_output);
    cr_expect_str_neq(node_text(node, "CLUSTER MYID"), id);
    cr_expect(node_has_role(node, "slave"));
}

TEST_BOTH(console_membership, a_node_changes_its_id_between_clusters)

Test(console_membership, an_addition_that_stopped_before_its_meet_can_be_undone)
{
    int port = cluster_first_port(start_cluster());
    struct node *node = node_start("cluster-enabled yes\n");
    node_expect(node, "OK", "CLUSTER SET-CONFIG-EPOCH 7"); /* so it gets a new ID first */
    node_expect(node, "OK", "ACL SETUSER default -cluster|meet");
    cr_assert_eq(slotctl("-p %d --yes add %s --to %d", port, node_address(node), port), 1, "%s",
        slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes resume 1 --back", port), 0, "%s", slotctl_output);
    slotctl("-p %d resume", port);
    cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);
}

Test(console_membership, a_move_warns_of_a_replica_that_would_evict_after_a_failover, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "maxmemory-policy allkeys-lru\n");
    int port = node_port(cluster->nodes[0]);
    node_expect(cluster->nodes[1], "*", "SETRANGE foo 20000000 x"); /* slot 12182 */
    for (int is_small = 0; is_small <= 1; is_small++) {
        node_expect(cluster->nodes[2], "OK", "CONFIG SET maxmemory %s", is_small ? "15mb" : "1gb");
        slotctl("-p %d --dry-run reshard --to %d --range 12182", port, port);
        cr_expect_eq(slotctl_printed("after a failover"), is_small, "%s", slotctl_output);
    }
}

Test(console_membership, a_node_that_would_evict_keys_does_not_take_over)
{
    struct cluster *cluster = start_cluster();
    struct node *old = cluster->nodes[0], *small = cluster_add_node(cluster, NULL);
    node_expect(old, "*", "SETRANGE large 20000000 x");
    node_expect(small, "OK", "CONFIG SET maxmemory 10mb");
    cr_expect_eq(slotctl("-p %d --yes replace %d 127.0.0.1:%d", node_port(old), node_port(old),
                     node_port(small)),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed("it would evict keys"), "%s", slotctl_output);
    cr_expect_str_empty(cluster_nodes_line(old, small));

    const char *entry = scratch_printf("-p %d", node_port(old));
    cr_assert_eq(
        slotctl("%s --yes add 127.0.0.1:%d --to %d", entry, node_port(small), node_port(old)), 0,
        "%s", slotctl_output);
    cr_expect(slotctl_finds(entry, "replica-too-small", "warning", "it would evict keys"));
    cr_expect_eq(slotctl("%s --yes failover %d", entry, node_port(small)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("raise the maxmemory"), "%s", slotctl_output);
}

Test(console_membership, a_primary_without_slots_leaves_only_without_keys)
{
    struct cluster *cluster = start_cluster();
    struct node *owner = cluster->nodes[0], *idle = cluster_add_node(cluster, NULL);
    unsigned slot = slot_of_key(BYTES("key"));
    int port = node_port(owner);
    cluster_meet_node(cluster, idle);
    wait_until(20000, strstr(node_text(idle, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    node_expect(idle, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(owner));
    node_expect(idle, "OK", "ASKING");
    node_expect(idle, "OK", "SET key value");
    const char *replace = scratch_printf(
        "replace %d 127.0.0.1:%d", node_port(idle), node_port(cluster_add_node(cluster, NULL)));
    const char *commands[] = { scratch_printf("rolling --at %d true", node_port(idle)),
        scratch_printf("remove %d", node_port(idle)), replace };
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        cr_expect_eq(slotctl("-p %d --yes %s", port, commands[i]), 1, "%s", slotctl_output);
        cr_expect(slotctl_printed("may have the only copy of 1 key"), "%s", slotctl_output);
    }
    node_expect(idle, "OK", "CLUSTER SETSLOT %u STABLE", slot);
    cr_expect_eq(slotctl("-p %d --yes %s", port, commands[1]), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("then slotctl restore FILE --missing"), "%s", slotctl_output);
    slotctl("-p %d --user default -a any --yes %s", port, commands[1]);
    cr_expect(slotctl_printed("redis-cli --user default --askpass -h"), "%s", slotctl_output);
    node_expect(idle, "OK", "FLUSHALL");
    cr_expect_eq(slotctl("-p %d --yes %s", port, replace), 0, "%s", slotctl_output);
    cr_expect_str_empty(cluster_nodes_line(owner, idle));
    cr_expect(cluster_sees(owner, cluster->nodes[2], "master"));
}

static void load_library(struct node *node, const char *name, int result)
{
    node_expect(node, name, "FUNCTION LOAD REPLACE %s",
        scratch_printf("#!lua name=%s\nredis.register_function('%s', function() return %d end)",
            name, name, result));
}

static void function_libraries_are_not_left_behind(void)
{
    setenv("SLOTCTL_MOVE_METHOD", "atomic", 1);
    struct cluster *cluster = start_cluster();
    struct node *old = cluster->nodes[0], *new = cluster_add_node(cluster, NULL);
    int port = node_port(old);
    load_library(old, "first", 1);
    cr_assert_eq(
        slotctl("-p %d --yes add 127.0.0.1:%d", port, node_port(new)), 0, "%s", slotctl_output);
    cr_expect(node_info_is(new, "number_of_libraries", "1"));

    load_library(new, "second", 2);
    cr_expect(slotctl_finds(scratch_printf("-p %d", port), "functions-differ", "note", "has 2"));
    cr_expect_eq(slotctl("-p %d --yes remove %d", port, node_port(new)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("no other primary with slots"), "%s", slotctl_output);

    /* Moving all slots with MIGRATE would take 20 seconds of CPU time. */
    node_expect(old, "OK", "CLUSTER DELSLOTSRANGE %d 16383", CLUSTER_FEW_SLOTS);
    node_text(new, "CLUSTER DELSLOTSRANGE %d 16383", CLUSTER_FEW_SLOTS);
    node_expect(new, "OK", "CLUSTER ADDSLOTSRANGE %d 16383", CLUSTER_FEW_SLOTS);
    cluster_wait_ok(cluster, 30000);
    load_library(old, "second", 3);
    load_library(old, "third", 4);
    cr_expect_eq(
        slotctl("-p %d --yes rebalance --weight %d=0", port, port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("the code of second differs"), "%s", slotctl_output);
    cr_expect(node_info_is(new, "number_of_libraries", "3"));

    node_expect(old, "OK", "ACL SETUSER default -function|list");
    node_expect(new, "OK", "ACL SETUSER default -function|list");
    load_library(old, "fourth", 5);
    cr_expect_eq(
        slotctl("-p %d --yes rebalance --weight %d=0", port, port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("NOPERM"), "%s", slotctl_output);
    load_library(new, "fourth", 5);
    cr_expect_eq(
        slotctl("-p %d --yes rebalance --weight %d=0", port, port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("only their number was compared"), "%s", slotctl_output);
}

TEST_BOTH(console_membership, function_libraries_are_not_left_behind)

Test(console_membership, plans_warn_of_a_node_that_would_refuse_clients, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *old = cluster->nodes[0], *node = cluster_add_node(cluster, NULL);
    int port = node_port(old);
    const char *replace = scratch_printf("-p %d -n replace %d %s", port, port, node_address(node));
    node_expect(node, "OK", "CONFIG SET min-replicas-to-write 1");
    cr_expect(slotctl("%s", replace) == 0 && !slotctl_printed("warning"), "%s", slotctl_output);
    node_expect(old, "OK", "ACL SETUSER app on nopass");
    node_expect(node, "OK", "CONFIG SET min-replicas-to-write 2");
    cr_expect_eq(slotctl("%s", replace), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("(app)") && slotctl_printed("will have 1 running replica"), "%s",
        slotctl_output);
    node_expect(cluster->nodes[1], "OK", "CONFIG SET min-replicas-to-write 2");
    cr_expect_eq(slotctl("-p %d -n failover %d", port, port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("will refuse writes"), "%s", slotctl_output);
}

Test(console_membership, replace_warns_of_older_replicas_before_it_asks, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start_mixed(3, 1, 1, "repl-diskless-sync-delay 0\n");
    int port = cluster_first_port(cluster);
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct node *newer = node_start("cluster-enabled yes\n");
    cr_expect_eq(slotctl("-p %d -n replace %d %s", port, port, node_address(newer)), 0, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("elected without keys"), "%s", slotctl_output);
}

/* Follows the advice of the error. Valkey would delete the new key if the replica were promoted. */
Test(console_membership, a_move_to_an_older_server_is_finished_after_its_upgrade, LONG_TEST)
{
    const char *valkey = node_find_peer("valkey");
    setenv("SERVER", valkey, 1);
    struct cluster *cluster = start_cluster();
    struct node *source = cluster->nodes[0], *old[2];
    int port = node_port(source);
    for (int i = 0; i < 2; i++)
        cluster_meet_node(cluster, old[i] = cluster_add_node(cluster, "redis-server"));
    node_expect(old[1], "OK", "CLUSTER REPLICATE %s", node_id(old[0]));
    wait_until(30000, node_in_sync(old[1], old[0]));
    node_expect(source, "OK", "SET {b}old 1");
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range %u", port, node_port(old[0]),
                     slot_of_key(BYTES("b"))),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed("first stop the target's replicas"), "%s", slotctl_output);
    node_expect(old[0], "OK", "ASKING");
    node_expect(old[0], "OK", "SET {b}new 2");
    for (int i = 1; i >= 0; i--) {
        node_try(old[i], "SHUTDOWN SAVE");
        node_wait_exit(old[i], 20000);
    }
    for (int i = 0; i < 2; i++) {
        node_set_program(old[i], valkey);
        node_restart(old[i]);
    }
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("has restarted") && slotctl_printed("has been finished"), "%s",
        slotctl_output);
    node_expect(old[0], "[1, 2]", "MGET {b}old {b}new");
}

Test(
    console_membership, a_node_with_the_only_copy_of_a_library_does_not_become_a_replica, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *primary = cluster->nodes[0], *idle = cluster_add_node(cluster, NULL);
    const char *add = scratch_printf(
        "-p %d add %s --to %d", node_port(primary), node_address(idle), node_port(primary));
    cluster_meet_node(cluster, idle);
    load_library(idle, "only", 1);
    cr_expect(slotctl("%s --dry-run", add) == 1 && slotctl_printed("no other primary with slots"),
        "%s", slotctl_output);
    load_library(primary, "other", 2); /* INFO doesn't show that they differ */
    cr_expect(slotctl("%s --dry-run", add) == 0 && slotctl_printed("will be replaced with"), "%s",
        slotctl_output);
}

/* Clients would be redirected between the two nodes forever. */
Test(console_membership, the_target_of_an_open_slot_does_not_become_a_replica, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *source = cluster->nodes[0], *idle = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, idle);
    node_expect(idle, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(idle));
    cr_expect(slotctl("-p %d --dry-run add %s --to %d", node_port(source), node_address(idle),
                  node_port(cluster->nodes[1])) == 1 &&
                  slotctl_printed("slot 0 is open"),
        "%s", slotctl_output);
}

Test(console_membership, add_warns_of_a_replica_that_cannot_read_its_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "rdb-format valkey\n");
    struct node *old = node_start_program("redis-server", "cluster-enabled yes\n");
    int port = cluster_first_port(cluster);
    slotctl("-p %d --dry-run add %s --to %d", port, node_address(old), port);
    cr_expect(slotctl_printed("can't read the RDB format"), "%s", slotctl_output);
}

static void a_removed_replica_keeps_no_function_library(void)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\nappendonly yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_wait_aof_rewrite(replica);
    node_expect(primary, "old", "FUNCTION LOAD %s",
        "#!lua name=old\nredis.register_function('f', function() return 1 end)");
    wait_until(20000, node_in_sync(replica, primary));
    cr_assert_eq(slotctl("-p %d --yes remove %d", node_port(primary), node_port(replica)), 0, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("has an RDB file"), "%s", slotctl_output);
    node_stop(replica);
    node_restart(replica);
    node_expect(replica, "[]", "FUNCTION LIST");
}

TEST_BOTH(console_membership, a_removed_replica_keeps_no_function_library, CASE_TEST)

/* The reused node has the lower port, and the target's replication ID as its second one. */
Test(console_membership, a_reused_node_is_not_taken_for_the_successor_of_a_target, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 1, "repl-diskless-sync-delay 0\n");
    struct node *source = cluster->nodes[0], *reused = cluster->nodes[1];
    struct node *target = cluster_add_node(cluster, NULL);
    const char *run = scratch_printf("-p %d --yes", node_port(source));
    cluster_fill(cluster, "{06S}", 3000); /* slot 0 */
    cr_assert(slotctl("%s replace %d %s", run, node_port(reused), node_address(target)) == 0 &&
                  slotctl("%s add %s", run, node_address(reused)) == 0 &&
                  slotctl("%s reshard --to %d --range 1", run, node_port(reused)) == 0,
        "%s", slotctl_output);
    pid_t pid = slotctl_start(scratch_path("output"),
        scratch_printf("%s --rate 100 reshard --to %d --range 0", run, node_port(target)));
    wait_until(20000, node_integer(target, "DBSIZE") > 100);
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    cr_expect_eq(slotctl("%s resume 1", run), 0, "%s", slotctl_output);
}

/* The new node has the lowest address, and joins while slotctl is counting the target's keys. */
Test(console_membership, a_reshard_keeps_its_target_while_another_node_joins, VARIANT_TEST)
{
    struct node *joining = node_start("cluster-enabled yes\n");
    struct cluster *cluster = cluster_start(3, 0, "cluster-node-timeout 60000\n");
    struct node *target = cluster->nodes[2];
    cluster_fill(cluster, "k", 100);
    struct client *monitor = client_open(node_port(target));
    client_expect(monitor, "OK", "MONITOR");
    pid_t pid = slotctl_start(scratch_path("output"),
        scratch_printf("-p %d --timeout 60 --dry-run reshard --to %d --range 0",
            cluster_first_port(cluster), node_port(target)));
    for (bool is_counting = false; !is_counting;) {
        redisReply *line = client_next_reply(monitor);
        is_counting = strcasestr(line->str, "COUNTKEYSINSLOT") != NULL;
        freeReplyObject(line);
    }
    node_pause(target);
    node_expect(cluster->nodes[0], "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(joining));
    wait_until(20000, node_info_number(joining, "connected_clients") > 1 || slotctl_has_ended(pid));
    node_resume(target);
    waitpid(pid, NULL, 0);
    slotctl_output = file_read(scratch_path("output"), NULL);
    cr_expect(slotctl_printed(scratch_printf("to C %d", node_port(target))), "%s", slotctl_output);
}

Test(console_membership, a_replica_is_not_added_as_a_primary, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    cr_expect_eq(
        slotctl("-p %d --yes add %s", cluster_first_port(cluster), node_address(cluster->nodes[1])),
        1, "%s", slotctl_output);
}

Test(console_membership, a_key_that_reaches_the_target_during_the_prompt_stops_a_move, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *target = cluster->nodes[1];
    struct terminal *terminal =
        slotctl_ask(cluster, scratch_printf("reshard --to %d --range 3300", node_port(target)));
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(cluster->nodes[0]));
    node_expect(target, "OK", "ASKING");
    node_expect(target, "OK", "SET b stray");
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 STABLE");
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "ended: ");
    cr_expect(
        terminal_shows(terminal, "already has keys in some"), "%s", terminal_screen(terminal));
    terminal_end(terminal);
}

/* The primary delays the full sync, and fails meanwhile. */
Test(console_membership, a_moved_redis_replica_is_not_elected_before_it_is_in_sync, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(3, 1, "cluster-allow-replica-migration no\n");
    struct node *primary = cluster->nodes[0], *other = cluster->nodes[1], *replica;
    int port = node_port(other);
    cluster_fill(cluster, "k", 300);
    node_expect(cluster->nodes[3], "OK", "CLUSTER REPLICATE %s", node_id(other));
    cluster_wait_ok(cluster, 30000);
    expect_found(port, "no-replica", "warning", "");
    node_expect(primary, "OK", "CONFIG SET repl-diskless-sync yes repl-diskless-sync-delay 1000");
    const char *output = scratch_path("fix.out");
    pid_t pid = slotctl_start(output, scratch_printf("-p %d fix no-replica --yes", port));
    wait_until(30000, (replica = cluster_replica_of(cluster, primary)) != NULL &&
                          cluster_sees(replica, replica, "nofailover"));
    node_pause(primary);
    wait_until(30000, cluster_sees(replica, primary, "fail"));
    kill(pid, SIGINT);
    waitpid(pid, NULL, 0);
    cr_expect(strstr(file_read(output, NULL), "keeps cluster-replica-no-failover yes"));
    node_resume(primary);
    node_expect(primary, "OK", "CONFIG SET repl-diskless-sync-delay 0");
    expect_found(port, "failover-disabled", "warning", node_port_text(replica));
    cluster_wait_ok(cluster, 30000);
    cr_expect_not(node_log_has(replica, "election"));
    cr_expect_eq(cluster_count_wrong(cluster, "k", 300), 0);
}

Test(console_membership, a_new_redis_replica_that_may_have_any_age_is_barred_until_it_is_in_sync,
    LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(3, 2, 0, "");
    struct node *node = cluster_add_node(cluster, "redis-server");
    int port = cluster_first_port(cluster);
    node_expect(node, "OK", "CONFIG SET cluster-replica-validity-factor 0");
    node_expect(node, "OK", "ACL SETUSER default -config");
    slotctl("-p %d add %s --to %d --dry-run", port, node_address(node), port);
    cr_expect(slotctl_printed("can take over without its keys"), "%s", slotctl_output);
    node_expect(node, "OK", "ACL SETUSER default +config");
    cr_expect_eq(slotctl("-p %d --yes add %s --to %d", port, node_address(node), port), 0, "%s",
        slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("%d: done", port)), "%s", slotctl_output);
    cr_expect_eq(node_calls(node, "config|set"), 3);
    cr_expect_not(cluster_sees(node, node, "nofailover"));
}

Test(console_membership, an_add_can_be_resumed_until_the_replica_is_in_sync, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *primary = cluster->nodes[0], *node = cluster_add_node(cluster, NULL);
    int port = node_port(primary);
    node_expect(primary, "OK", "ACL SETUSER default -psync -sync");
    pid_t pid = slotctl_start(scratch_path("add.out"),
        scratch_printf("-p %d --yes add %s --to %d", port, node_address(node), port));
    wait_until(30000, cluster_sees(primary, node, "slave"));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    cr_expect_eq(slotctl("-p %d resume 1 --dry-run", port), 0, "%s", slotctl_output);
    node_expect(primary, "OK", "ACL SETUSER default +@all");
    wait_until(30000, (slotctl("-p %d resume", port), !slotctl_printed(node_port_text(node))));
}

static void an_emptied_shard_is_not_elected_before_it_is_in_sync(void)
{
    struct cluster *cluster = cluster_start_nodes(2, 1, "cluster-node-timeout 5000\n");
    cluster_form_unevenly(cluster, 0);
    struct node *target = cluster->nodes[0], *source = cluster->nodes[1],
                *followers[] = { source, cluster_replica_of(cluster, source) },
                *sibling = cluster_replica_of(cluster, target);
    cluster_fill(cluster, "k", 100);
    node_expect(target, "OK", "CONFIG SET repl-diskless-sync yes repl-diskless-sync-delay 1000");
    pid_t pid = slotctl_start(
        scratch_path("out"), scratch_printf("-p %d --yes reshard --to %d --range 0-16383",
                                 node_port(target), node_port(target)));
    for (int i = 0; i < 2; i++)
        cr_assert(wait_for(30000, cluster_sees(followers[i], followers[i], "nofailover")), "%s",
            file_read(scratch_path("out"), NULL));
    cr_expect_not(cluster_sees(sibling, sibling, "nofailover"));
    node_expect(target, "OK", "CONFIG SET repl-diskless-sync-delay 0");
    int status;
    waitpid(pid, &status, 0);
    cr_expect_eq(status, 0, "%s", file_read(scratch_path("out"), NULL));
    for (int i = 0; i < 2; i++) {
        node_expect(followers[i], "100", "DBSIZE");
        cr_expect_not(cluster_sees(followers[i], followers[i], "nofailover"));
    }
}

TEST_PEERS(console_membership, an_emptied_shard_is_not_elected_before_it_is_in_sync)

/* Neither plan empties the source. */
Test(console_membership, a_shard_that_two_reshards_empty_cannot_replace_a_failed_target, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster =
        cluster_start_nodes(2, 0, "repl-diskless-sync yes\nrepl-diskless-sync-delay 1000\n");
    cluster_form_unevenly(cluster, 1);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(target);
    struct terminal *terminal =
        slotctl_ask(cluster, scratch_printf("reshard --to %d --range 0", port));
    cr_assert_eq(
        slotctl("-p %d --yes reshard --to %d --range 1-99", port, port), 0, "%s", slotctl_output);
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "has joined another shard");
    node_kill(target);
    terminal_wait(terminal, 30000, "all slots have moved, but");
    cr_expect(cluster_sees(source, source, "nofailover"));
    terminal_end(terminal);
}

Test(console_membership, replace_keeps_the_only_replica_that_can_be_elected, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "");
    struct node *old = cluster->nodes[1], *barred = cluster->nodes[2];
    const char *replace = scratch_printf(
        "-p %d --yes replace %d %s", node_port(barred), node_port(old), node_address(barred));
    node_expect(barred, "OK", "CONFIG SET cluster-replica-no-failover yes");
    cr_expect(
        slotctl("%s", replace) == 1 && slotctl_printed("was not removed"), "%s", slotctl_output);
    node_expect(barred, "OK", "CONFIG SET cluster-replica-no-failover no");
    cr_expect_eq(slotctl("%s", replace), 0, "%s", slotctl_output);
}
