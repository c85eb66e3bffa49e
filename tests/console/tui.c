/* The dashboard as a user sees it: in a real terminal, on a real cluster, with keys and the
 * mouse. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/dashboard.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <regex.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { OPERATION_MS = 60000, KEYS = 2000, MARKED = 200 };

/* Where the first cell of the slot map is at 80x24. */
enum { MAP_COLUMN = 6, MAP_ROW = 2 };

TestSuite(tui, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

static struct cluster *start_cluster(void)
{
    return cluster_start(3, 1, "%s", "");
}

static struct terminal *open_dashboard(
    struct cluster *cluster, int columns, int rows, const char *environment)
{
    struct terminal *terminal = terminal_start(
        columns, rows, environment, "%s -p %d", console_path(), node_port(cluster->nodes[0]));
    terminal_wait(terminal, SHOW_MS, " OK ");
    terminal_wait(terminal, SHOW_MS, "6 nodes  16384 slots");
    return terminal;
}

/* Opens the dashboard on the slot map. */
static struct terminal *open_map(
    struct cluster *cluster, int columns, int rows, const char *environment)
{
    struct terminal *terminal = open_dashboard(cluster, columns, rows, environment);
    terminal_press(terminal, "2");
    terminal_wait(terminal, SHOW_MS, "slots per dot");
    return terminal;
}

static const char *port_text(struct node *node)
{
    return scratch_printf("%d", node_port(node));
}

static void command(struct terminal *terminal, const char *line)
{
    terminal_press(terminal, ":");
    terminal_type(terminal, line);
    terminal_press(terminal, "Enter");
}

static void search(struct terminal *terminal, const char *what, const char *brings)
{
    terminal_press(terminal, "/");
    terminal_type(terminal, what);
    press(terminal, "Enter", brings);
}

/* Opens the plan to move the marked slots. The keys choose the target. */
static void plan_reshard(struct terminal *terminal, const char *choice)
{
    press(terminal, "r", "Which shard should get");
    press(terminal, choice, "Reshard plan");
}

static void ask_for_failover(struct terminal *terminal)
{
    press(terminal, "f", "Confirm the failover");
}

/* The slot's owner, as all nodes agree. */
static struct node *owner(struct cluster *cluster, unsigned slot)
{
    wait_until(SHOW_MS, cluster_agrees_on_owners(cluster));
    return cluster_owner_of_slot(cluster, slot);
}

/* How many columns the widest line of the screen takes. */
static int widest_line(struct terminal *terminal)
{
    int widest = 0, width = 0;
    for (const char *c = terminal_screen(terminal); *c != '\0'; c++) {
        width = *c == '\n' ? 0 : width + (((unsigned char)*c & 0xc0) != 0x80);
        widest = width > widest ? width : widest;
    }
    return widest;
}

/* Waits, because a large screen is painted in several parts. */
static void expect_all_nodes(struct cluster *cluster, struct terminal *terminal)
{
    for (int i = 0; i < cluster->count; i++)
        terminal_wait(terminal, SHOW_MS, port_text(cluster->nodes[i]));
    terminal_wait(terminal, SHOW_MS, "q quit");
}

Test(tui, shows_the_cluster_at_every_size)
{
    struct cluster *cluster = start_cluster();
    cluster_fill(cluster, "key:", KEYS);
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    terminal_wait(terminal, SHOW_MS, "2,000 keys");
    double memory = 0;
    const char *rate = strstr(terminal_screen(terminal), " op/s  ");
    cr_expect(rate != NULL && sscanf(rate, " op/s  %lf", &memory) == 1 && memory > 0 &&
                  strcspn(rate, "MK") < 14,
        "the first line lacks the memory:\n%s", terminal_screen(terminal));
    terminal_wait(terminal, SHOW_MS, "trend");
    expect_all_nodes(cluster, terminal);

    terminal_resize(terminal, 200, 50);
    terminal_wait(terminal, SHOW_MS, "epoch");
    terminal_wait(terminal, SHOW_MS, " 15600 "); /* of the slot map, beside the table */
    press(terminal, "2", "1 slot per dot");

    terminal_resize(terminal, 40, 10);
    press(terminal, "1", "seen");
    terminal_wait(terminal, SHOW_MS, " OK ");
    terminal_wait(terminal, SHOW_MS, "5/5");
    expect_all_nodes(cluster, terminal);
    cr_expect_leq(widest_line(terminal), 40);
    press(terminal, "4", "key: ");
    press(terminal, "7", "resetchannels"); /* values, too */
    press(terminal, "1", "seen");

    terminal_resize(terminal, 39, 10);
    terminal_wait(terminal, SHOW_MS, "needs 40x10");
    terminal_resize(terminal, 80, 24);
    terminal_wait(terminal, SHOW_MS, "trend");
    quit(terminal);
}

Test(tui, has_all_views)
{
    struct cluster *cluster = start_cluster();
    struct terminal *terminal = open_dashboard(cluster, 100, 30, "");
    terminal_wait(terminal, SHOW_MS, "Try it out");
    cr_expect_null(strstr(terminal_screen(terminal), "Stop a node"), "this is no demo");
    press(terminal, "Enter", node_id(cluster->nodes[0]));
    terminal_wait(terminal, SHOW_MS, "connected_clients");
    press_away(terminal, "Escape", node_id(cluster->nodes[0]));
    press(terminal, "2", "slots per dot");
    press(terminal, "3 l", ": ok, last pong");
    terminal_wait(terminal, SHOW_MS, "All nodes agree about slots, roles and epochs.");
    click(terminal, "8 Tasks", "No task has been started here yet");
    press(terminal, "F1", "Everywhere");
    press(terminal, "Escape", "No task has been started here yet");
    press(terminal, "Escape", "trend");
    press(terminal, "e", "kind");
    press(terminal, "Escape", "trend");
    terminal_press(terminal, "F10");
    terminal_wait(terminal, SHOW_MS, "ended: 0");
    terminal_end(terminal);
}

Test(tui, keys_mean_the_same_in_all_lists)
{
    struct cluster *cluster = start_cluster();
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    const char *first = port_text(cluster->nodes[0]), *last = port_text(cluster->nodes[5]);
    press(terminal, "z", "z does nothing here; ? shows the keys");
    press(terminal, "F5", "F5 does nothing here");
    terminal_press(terminal, "/");
    terminal_type(terminal, last);
    terminal_wait_gone(terminal, SHOW_MS, scratch_printf("%s  ", first));
    press(terminal, "Enter Escape", scratch_printf("%s  ", first));
    press(terminal, "G Enter", node_id(cluster->nodes[5]));
    press(terminal, "Escape", scratch_printf("%s  ", first)); /* the list is back */
    press(terminal, "g Enter", node_id(cluster->nodes[0]));
    press(terminal, "Escape", scratch_printf("%s  ", last));
    press(terminal, "y", scratch_printf("clipboard: %s", node_id(cluster->nodes[0])));
    cr_expect_str_eq(terminal_clipboard(terminal), node_id(cluster->nodes[0]));
    press(terminal, "2 y", "clipboard: 0-7");
    press(terminal, "3 y", scratch_printf("clipboard: %s", node_id(cluster->nodes[0])));
    press(terminal, "1 r", "mark slots first");

    /* What other terminals send for End, and for Ctrl-Right, which the dashboard doesn't use. */
    terminal_press(terminal, "1");
    terminal_type(terminal, "\033[4~");
    press(terminal, "Enter", node_id(cluster->nodes[5]));
    terminal_type(terminal, "\033[1;5C");
    terminal_wait(terminal, SHOW_MS, "this key does nothing here");
    quit(terminal);
}

Test(tui, takes_double_and_right_clicks)
{
    struct cluster *cluster = start_cluster();
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    const char *replica = port_text(cluster->nodes[5]);
    terminal_double_click_text(terminal, replica);
    terminal_wait(terminal, SHOW_MS, node_id(cluster->nodes[5]));
    terminal_wait(terminal, SHOW_MS, "connected_clients"); /* INFO, under its own names */
    press_away(terminal, "Escape", node_id(cluster->nodes[5]));
    terminal_right_click_text(terminal, port_text(cluster->nodes[0]));
    terminal_wait(terminal, SHOW_MS, "Actions");
    click(terminal, "makes a replica the primary", "Confirm the failover");
    press_away(terminal, "Escape", "Confirm the failover");
    quit(terminal);
}

Test(tui, leaves_the_mouse_to_the_terminal)
{
    struct cluster *cluster = start_cluster();
    struct terminal *terminal = terminal_start(
        80, 24, "", "%s --no-mouse -p %d", console_path(), node_port(cluster->nodes[0]));
    terminal_wait(terminal, SHOW_MS, "6 nodes  16384 slots");
    cr_expect_not(terminal_takes_mouse(terminal));
    quit(terminal);
    terminal = open_dashboard(cluster, 80, 24, "");
    cr_expect(terminal_takes_mouse(terminal));
    quit(terminal);
}

Test(tui, finds_slots_nodes_and_keys)
{
    struct cluster *cluster = start_cluster();
    struct terminal *terminal = open_map(cluster, 80, 24, "");
    search(terminal, "5500", "slot 5500  B");
    search(terminal, "foo", "key \"foo\" belongs to slot 12182");
    search(terminal, scratch_printf(":%s", port_text(cluster->nodes[1])),
        scratch_printf("node %s of shard", port_text(cluster->nodes[1])));
    quit(terminal);
}

Test(tui, reshards_by_keys)
{
    struct cluster *cluster = start_cluster();
    cluster_fill(cluster, "key:", KEYS);
    struct node *before = owner(cluster, 0), *keeps = owner(cluster, MARKED);
    struct terminal *terminal = open_map(cluster, 80, 24, "");

    press(terminal, "r", "mark slots first");
    command(terminal, "mark 0-199");
    terminal_wait(terminal, SHOW_MS, "marked 200 slots  0-199");
    press(terminal, "r", "Which shard should get the 200 marked slots?");
    press(terminal, "Enter", "Reshard plan");
    press_away(terminal, "Escape", "Reshard plan");
    cr_expect_eq(owner(cluster, 0), before, "leaving the plan must not run it");

    plan_reshard(terminal, "Down Enter");
    terminal_press(terminal, "Enter");
    terminal_press(terminal, "8");
    terminal_wait(terminal, OPERATION_MS, "done ");
    terminal_wait(terminal, SHOW_MS, "200 slots with");
    terminal_wait(terminal, SHOW_MS, "clients waited");
    press(terminal, "2", "slots per dot");
    terminal_wait_gone(terminal, SHOW_MS, "marked 200 slots");
    cr_expect_neq(owner(cluster, 0), before);
    cr_expect_eq(owner(cluster, 0), owner(cluster, MARKED - 1));
    cr_expect_eq(owner(cluster, MARKED), keeps);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
    quit(terminal);
}

/* On the smallest terminal, all of a plan can be read before it runs. */
Test(tui, a_long_plan_scrolls)
{
    struct cluster *cluster = start_cluster();
    const char *last = scratch_printf("C %s", port_text(owner(cluster, 16000)));
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    terminal_resize(terminal, 40, 10);
    press(terminal, "2", "Space mark  r reshard  ? help");
    press(terminal, "g Space r", "Which shard should get");
    press(terminal, "Enter", "Enter run it  PgDn more  Esc close");
    cr_expect(terminal_shows(terminal, "move "), "%s", terminal_screen(terminal));
    press(terminal, "NPage", last);
    press(terminal, "PPage", "move ");
    press_away(terminal, "Escape", "the plan");
    quit(terminal);
}

Test(tui, a_plan_begins_with_what_may_be_lost)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    node_expect(cluster->nodes[0], "OK", "CONFIG SET min-replicas-to-write 1");
    struct terminal *terminal =
        terminal_start(100, 24, "", "%s -p %d", console_path(), node_port(cluster->nodes[0]));
    terminal_wait(terminal, SHOW_MS, "refuses writes");
    press(terminal, "g Enter", "Repair it");
    press(terminal, "Enter", "Repair plan");
    terminal_resize(terminal, 40, 10);
    terminal_wait(terminal, SHOW_MS, "PgDn more");
    terminal_wait(terminal, SHOW_MS, "New writes are lost if");
    terminal_end(terminal);
}

/* The node refuses new connections, so the repair has to use one that is open. */
Test(tui, repairs_a_node_that_has_reached_maxclients, VARIANT_TEST)
{
    struct node *node = node_start_owner("");
    for (int i = 0; i < 10; i++)
        client_expect(client_open(node_port(node)), "PONG", "PING");
    struct terminal *terminal =
        terminal_start(100, 24, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    node_expect(node, "OK", "CONFIG SET maxclients 5");
    cr_assert_neq(slotctl("-p %d exec PING", node_port(node)), 0, "%s", slotctl_output);
    terminal_wait(terminal, SHOW_MS, "maxclients is 5");
    press(terminal, "Enter", "Repair it");
    press_away(terminal, "Escape", "Repair it");
    press(terminal, ": f i x Enter", "Repair it");
    press(terminal, "Enter", "Repair plan");
    press(terminal, "Enter", "done in ");
    cr_expect_eq(slotctl("-p %d exec PING", node_port(node)), 0, "%s", slotctl_output);
    terminal_end(terminal);
}

/* The replica can't connect either, and has keys that its restarted primary lacks. */
Test(tui, raises_maxclients_at_the_cost_of_a_replica_only_on_request, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(~0U, 3, 1, "cluster-node-timeout 60000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "{b}", KEYS);
    wait_until(OPERATION_MS, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_kill(primary);
    unlink(node_path(primary, "dump.rdb"));
    node_launch(primary);
    struct terminal *terminal =
        terminal_start(140, 40, "", "%s -p %d", console_path(), node_port(primary));
    terminal_wait(terminal, SHOW_MS, "6 nodes");
    node_expect(primary, "OK", "CONFIG SET maxclients 1");
    terminal_wait(terminal, SHOW_MS, "maxclients is 1");
    press(terminal, ": f i x Enter", "Repair it and accept the loss");
    terminal_wait(terminal, SHOW_MS, "first run SAVE on");
    click(terminal, "Repair it and accept the loss", "Writes that only a replica has are lost");
    press(terminal, "Enter", "done in ");
    cr_expect_eq(slotctl("-p %d exec PING", node_port(primary)), 0, "%s", slotctl_output);
    terminal_end(terminal);
}

/* The restarted primary has accepted a write, and then its replica is let in. */
Test(tui, warns_that_a_slotd_replica_may_replace_a_full_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 4000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "{b}", KEYS);
    wait_until(OPERATION_MS, node_in_sync(replica, primary));
    node_expect(replica, "OK",
        "CONFIG SET masteruser nobody masterauth wrong cluster-replica-no-failover yes");
    node_kill(primary);
    node_launch(primary);
    wait_until(OPERATION_MS, strcmp(node_text(primary, "SET {b}new 1"), "OK") == 0);
    struct terminal *terminal =
        terminal_start(400, 40, "", "%s -p %d", console_path(), node_port(primary));
    terminal_wait(terminal, SHOW_MS, "will delete its keys");
    node_expect(primary, "OK", "CONFIG SET maxclients 1");
    press(terminal, "Enter", "raise its maxclients"); /* redis-cli --rdb couldn't connect */
    terminal_wait(terminal, SHOW_MS, "--replace");
    terminal_wait(terminal, SHOW_MS, "may take over instead");
    terminal_end(terminal);
}

Test(tui, marks_a_range_with_arrows)
{
    struct cluster *cluster = start_cluster();
    struct terminal *terminal = open_map(cluster, 80, 24, "");
    press(terminal, "Space Right l j Space", "marked 600 slots  0-599");
    press_away(terminal, "M", "marked 600 slots");
    press(terminal, "'*'", "marked 546");
    quit(terminal);
}

Test(tui, reshards_by_mouse, LONG_TEST)
{
    struct cluster *cluster = start_cluster();
    cluster_fill(cluster, "key:", KEYS);
    struct node *before = owner(cluster, 0);
    struct terminal *terminal = open_map(cluster, 80, 24, "");

    terminal_drag(terminal, MAP_COLUMN, MAP_ROW, MAP_COLUMN + 9, MAP_ROW);
    terminal_wait(terminal, SHOW_MS, "marked 656 slots  0-655");
    click(terminal, "r reshard", "Which shard should get the 656 marked slots?");
    click(terminal, " 5462 slots ->  6118", "Reshard plan");
    terminal_click_text(terminal, "Enter run it");
    terminal_click_text(terminal, "8 Tasks");
    terminal_wait(terminal, OPERATION_MS, "done ");
    terminal_click_text(terminal, "2 Slots");
    struct node *target = owner(cluster, 0);
    cr_expect_neq(target, before);
    cr_expect_eq(owner(cluster, 655), target);

    /* Back again: drags the marked slots to a shard. */
    terminal_wait(terminal, SHOW_MS, "  6118"); /* slots that the target has now */
    terminal_wait_gone(terminal, SHOW_MS, "marked 656 slots");
    terminal_drag(terminal, MAP_COLUMN, MAP_ROW, MAP_COLUMN + 9, MAP_ROW);
    terminal_wait(terminal, SHOW_MS, "marked 656 slots  0-655");
    int column = 0, row = 0;
    cr_assert(terminal_find(terminal, scratch_printf("%s  ", port_text(before)), &column, &row));
    terminal_drag(terminal, MAP_COLUMN + 2, MAP_ROW, column, row);
    terminal_wait(terminal, SHOW_MS, "Reshard plan");
    terminal_click_text(terminal, "Enter run it");
    wait_until(OPERATION_MS, cluster_owner_of_slot(cluster, 0) == before);
    terminal_wait_gone(terminal, OPERATION_MS, "x cancel");
    wait_until(OPERATION_MS, cluster_is_healthy(cluster));
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
    cr_expect_eq(owner(cluster, 655), before);
    quit(terminal);
}

Test(tui, pauses_and_cancels_a_reshard)
{
    struct cluster *cluster = start_cluster();
    cluster_fill(cluster, "key:", 5 * KEYS);
    struct terminal *terminal = open_map(cluster, 80, 24, "");
    terminal_press(terminal, "'*'");
    plan_reshard(terminal, "Enter");
    press(terminal, "Enter p", "paused");
    press(terminal, "x", "Cancel the operation?");
    press_away(terminal, "Enter", "Cancel the operation?");
    terminal_wait(terminal, SHOW_MS, "paused"); /* the safe answer is the default */
    press(terminal, "x", "Cancel the operation?");
    terminal_press(terminal, "Down Enter");
    terminal_press(terminal, "8");
    terminal_wait(terminal, OPERATION_MS, "cancelled ");
    wait_until(OPERATION_MS, cluster_is_healthy(cluster));
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 5 * KEYS), 0);
    quit(terminal);
}

Test(tui, question_about_cancelling_says_that_the_operation_has_ended, VARIANT_TEST)
{
    struct cluster *cluster = start_cluster();
    cluster_fill(cluster, "key:", 5 * KEYS);
    struct terminal *terminal = open_map(cluster, 80, 24, "");
    terminal_press(terminal, "'*'");
    plan_reshard(terminal, "Enter");
    press(terminal, "Enter p", "paused");
    press(terminal, "p x", "Cancel the operation?");
    terminal_wait(terminal, OPERATION_MS, "nothing to cancel");
    terminal_end(terminal);
}

Test(tui, shows_that_a_move_has_failed_during_a_pause)
{
    struct cluster *cluster = start_cluster();
    struct node *source = owner(cluster, 3300);
    node_expect(source, "OK", "SET {b} value");
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 600000000");
    struct terminal *terminal = open_map(cluster, 100, 24, "SLOTCTL_MOVE_METHOD=atomic");
    command(terminal, "mark 3300-3301");
    terminal_wait(terminal, SHOW_MS, "marked 2 slots");
    plan_reshard(terminal, "Down Enter");
    terminal_wait(terminal, SHOW_MS, "1 key");
    terminal_press(terminal, "Enter");
    wait_until(SHOW_MS, strstr(node_text(source, "CLUSTER GETSLOTMIGRATIONS"), "snapshotting"));
    press(terminal, "8 p", "paused");
    node_expect(source, "OK", "CLUSTER CANCELSLOTMIGRATIONS");
    terminal_wait(terminal, OPERATION_MS, "0 of 2 slots were moved");
}

/* Half of the keys are in the first batch of 64 slots, which is held up until the pause begins. */
Test(tui, pauses_an_atomic_move_and_shows_its_progress, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-databases 2\n");
    struct node *source = owner(cluster, 3300);
    for (int i = 0; i < 40; i++) {
        node_expect(source, "OK", "SELECT %d", i / 20); /* the progress counts all databases */
        node_expect(source, "100000", "SETRANGE %s%d 99999 x", i % 2 ? "{b}" : "{f}", i);
    }
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 600000000");
    struct terminal *terminal = open_map(cluster, 100, 24, "SLOTCTL_MOVE_METHOD=atomic");
    command(terminal, "mark 3168-3300");
    terminal_wait(terminal, SHOW_MS, "marked 133 slots");
    plan_reshard(terminal, "Down Enter");
    terminal_wait(terminal, SHOW_MS, "40 keys");
    terminal_wait(terminal, SHOW_MS, "the slots move atomically");
    terminal_press(terminal, "Enter");
    wait_until(SHOW_MS, strstr(node_text(source, "CLUSTER GETSLOTMIGRATIONS"), "snapshotting"));
    int64_t polls = node_calls(source, "cluster|getslotmigrations") +
                    40; /* these take long enough to measure a rate */
    wait_until(OPERATION_MS, node_calls(source, "cluster|getslotmigrations") > polls);
    press(terminal, "8 p", "paused");
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    const char *text = "20 keys moved of 40, about ", *shown;
    cr_assert(wait_for(OPERATION_MS,
                  (shown = strstr(terminal_screen(terminal), text)) && strstr(shown, " MB")),
        "%s", terminal_screen(terminal));
    cr_expect_float_eq(atof(shown + strlen(text)), 2.1, 0.3, "%s", shown);
    terminal_wait(terminal, SHOW_MS, " keys/s, about "); /* the time that is left */
    cr_expect_eq(owner(cluster, 3300), source);
    terminal_press(terminal, "p");
    terminal_wait(terminal, OPERATION_MS, "133 slots with 40 keys moved");
    cr_expect_null(node_info(source, "cmdstat_migrate"));
    quit(terminal);
}

Test(tui, shows_the_atomic_migrations_of_others, VARIANT_TEST)
{
    struct cluster *cluster = start_cluster();
    struct node *source = owner(cluster, 3300);
    struct terminal *terminal = open_dashboard(cluster, 120, 40, "");
    node_expect(source, "OK", "SET {b} value");
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 600000000");
    node_expect(source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3301 NODE %s",
        node_id(owner(cluster, 16000)));
    terminal_wait(terminal, OPERATION_MS, "is migrating 2 slots atomically");
    node_expect(source, "OK", "FLUSHALL");
    terminal_wait(terminal, OPERATION_MS, "failed: Data was flushed");
    quit(terminal);
}

/* Commands of slotctl and of Redis, with what they ask. */
Test(tui, runs_other_commands, VARIANT_TEST)
{
    struct cluster *cluster = start_cluster();
    struct terminal *terminal = open_dashboard(cluster, 100, 24, "");
    struct node *owner_of_a = cluster_owner_of_key(cluster, "a");
    terminal_press(terminal, ":");
    terminal_type(terminal, "set a ");
    terminal_wait(terminal, SHOW_MS, "value [NX | XX | ");
    terminal_type(terminal, "\"one two\"");
    press(terminal, "Enter", "done");
    node_expect(owner_of_a, "one two", "GET a");
    press(terminal, "Escape : C O N F I G Space", "get help resetstat");
    press(terminal, "G E Tab", ":CONFIG GET");
    cr_assert_eq(shell_run(SHOW_MS, NULL, "touch 'my file'"), 0);
    press(terminal, "C-u b a t c h Space m y Tab", ":batch \"my file\"");
    press(terminal, "C-u s t a t Tab", ":status");
    press(terminal, "Enter", "SHARD  ROLE");

    command(terminal, "flushall");
    terminal_wait(terminal, SHOW_MS, "Run flushall on 127.0.0.1:");
    press(terminal, "Enter", "nothing was changed");
    press(terminal, "Escape", "trend");
    command(terminal, "call --at primaries flushall");
    terminal_wait(terminal, SHOW_MS, "Run flushall on 3 nodes?");
    press(terminal, "Enter", "nothing was changed");
    node_expect(owner_of_a, "1", "EXISTS a");
    press(terminal, "Escape", "trend");
    command(terminal, "call --at primaries flushall");
    terminal_wait(terminal, SHOW_MS, "Run flushall on 3 nodes?");
    press(terminal, "Down Enter", "done");
    node_expect(owner_of_a, "0", "EXISTS a");

    command(terminal, "watch");
    terminal_wait(terminal, SHOW_MS, "running");
    press(terminal, "Escape", "watch is still running");
    press(terminal, "8", "Enter output");
    terminal_wait(terminal, SHOW_MS, "running for");
    press(terminal, "q", "A command is running");
    press(terminal, "Enter :", "Tab completes");
    terminal_type(terminal, "output");
    press(terminal, "Enter", "watching 6 nodes");
    press(terminal, "x", "cancelled");
    command(terminal, "watch");
    terminal_wait(terminal, SHOW_MS, "running");
    press(terminal, "Escape", "watch is still running");
    press(terminal, "8 g p", "a command can't be paused");
    press(terminal, "x", "took");
    command(terminal, "nonsense");
    terminal_wait(terminal, SHOW_MS, "there is no command \"nonsense\"");

    /* What another slotctl does, until the file is gone. */
    const char *file = scratch_path("busy");
    file_write_text(file, "");
    pid_t other = slotctl_start("/dev/null",
        scratch_printf(
            "-p %d --yes rolling --no-restart --at %d sh -c 'while [ -e %s ]; do sleep 0.1; done'",
            node_port(owner_of_a), node_port(cluster_replica_of(cluster, owner_of_a)), file));
    press(terminal, "Escape 8", "elsewhere");
    terminal_wait(terminal, SHOW_MS, "run a command for each node");
    cr_expect_eq(unlink(file), 0);
    terminal_wait_gone(terminal, SHOW_MS, "elsewhere");
    waitpid(other, NULL, 0);
    quit(terminal);
}

Test(tui, saves_a_plan_as_a_batch_command)
{
    struct cluster *cluster = start_cluster();
    struct terminal *terminal = terminal_start(80, 24, "", "sh -c 'cd %s && exec %s -p %d'",
        scratch_folder(), console_path(), node_port(cluster->nodes[0]));
    terminal_wait(terminal, SHOW_MS, "6 nodes  16384 slots");
    command(terminal, "mark 0-9");
    terminal_press(terminal, "2");
    plan_reshard(terminal, "Enter");
    press(terminal, "d", "saved; run it with");
    const char *file = "";
    cr_assert_eq(shell_run(SHOW_MS, &file, "cat %s/reshard-*.slotctl", scratch_folder()), 0);
    cr_expect(strstr(file, "\nreshard ") != NULL && strstr(file, "0-9") != NULL, "%s", file);
    quit(terminal);
}

Test(tui, adds_and_removes_nodes)
{
    struct cluster *cluster = start_cluster();
    struct node *added =
        node_start("cluster-enabled yes\nmaxmemory 100gb\nmaxmemory-policy allkeys-lru\n");
    const char *output = scratch_path("watch.out");
    int status;
    pid_t watch = slotctl_start(output, scratch_printf("-p %d watch", cluster_first_port(cluster)));
    wait_until(SHOW_MS, file_size(output) > 0);
    cluster_fill(cluster, "key:", KEYS);
    node_expect(cluster->nodes[1], "OK", "CONFIG SET rdb-key-save-delay 10000");
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    command(terminal, scratch_printf("add 127.0.0.1:%d", port_reserve()));
    terminal_wait(terminal, SHOW_MS, "refused");
    press_away(terminal, "Escape", "Add a node");
    command(terminal,
        scratch_printf("add %s --to %d", node_address(added), node_port(cluster->nodes[1])));
    terminal_wait(terminal, SHOW_MS, "as a replica of");
    press_away(terminal, "Enter", "Add a node");
    terminal_wait(terminal, OPERATION_MS, "7 nodes  16384 slots");
    wait_until(SHOW_MS, strstr(node_text(added, "ROLE"), "slave") != NULL);
    terminal_wait(terminal, OPERATION_MS, "done in "); /* or this replaces the next message */
    const char *events;                                /* of another console */
    cr_expect(wait_for(SHOW_MS, strstr(events = file_read(output, NULL), "is new")) &&
                  strstr(events, "not connected") == NULL,
        "%s", events);
    kill(watch, SIGTERM);
    waitpid(watch, &status, 0);
    command(terminal, scratch_printf("failover %d", node_port(cluster->nodes[1])));
    terminal_wait(terminal, SHOW_MS, "Which replica should take over?"); /* now there are two */
    press_away(terminal, "Escape", "Which replica should take over?");

    command(terminal, scratch_printf("remove %d", node_port(cluster->nodes[1])));
    terminal_wait(terminal, SHOW_MS, "rebalance --weight");
    command(terminal,
        scratch_printf("rebalance --by keys --weight %d=0", node_port(cluster->nodes[1])));
    terminal_wait(terminal, SHOW_MS, "across 2 primaries");
    press_away(terminal, "Escape", "Rebalance");
    command(terminal, scratch_printf("remove %d", node_port(added)));
    terminal_wait(terminal, SHOW_MS, "from the cluster");
    press_away(terminal, "Enter", "Remove a node");
    terminal_wait(terminal, OPERATION_MS, "from the cluster: done in ");
    terminal_wait(terminal, SHOW_MS, "6 nodes  16384 slots");
    cr_expect_str_eq(info_field(node_text(added, "CLUSTER INFO"), "cluster_known_nodes"), "1");
    quit(terminal);
}

Test(tui, runs_no_plan_from_before_a_node_has_joined, LONG_TEST)
{
    struct cluster *cluster = start_cluster();
    struct node *added = node_start("cluster-enabled yes\n");
    struct node *replica = cluster_replica_of(cluster, cluster->nodes[0]);
    struct terminal *terminal = open_dashboard(cluster, 120, 40, "");
    command(terminal, scratch_printf("remove %d", node_port(replica)));
    terminal_wait(terminal, SHOW_MS, "from the cluster");
    cr_assert_eq(slotctl("-p %d --yes add %s", cluster_first_port(cluster), node_address(added)), 0,
        "%s", slotctl_output);
    terminal_wait(terminal, OPERATION_MS, "7 nodes");
    press(terminal, "Enter", "nodes have joined or left");
    cr_expect(node_has_role(replica, "slave"));
    quit(terminal);
}

/* The third poll begins when the dashboard has read the replies to one that began after this. */
static void expect_outdated_plan(struct terminal *terminal, struct node *node, const char *keys)
{
    node_expect(node, "OK", "CONFIG RESETSTAT");
    wait_until(OPERATION_MS, node_calls(node, "cluster|info") >= 3);
    press(terminal, keys, "the plan is outdated");
}

Test(tui, runs_no_plan_from_before_a_directive_was_changed, CASE_TEST)
{
    struct cluster *cluster = start_cluster();
    struct node *primary = owner(cluster, 0), *replica = cluster_replica_of(cluster, primary);
    struct terminal *terminal = open_dashboard(cluster, 120, 40, "");
    ask_for_failover(terminal);
    node_expect(replica, "OK", "CONFIG SET appendfsync no");
    expect_outdated_plan(terminal, replica, "Down Enter");
    command(terminal, scratch_printf("remove %d", node_port(replica)));
    terminal_wait(terminal, SHOW_MS, "from the cluster");
    node_expect(primary, "OK", "CONFIG SET maxmemory 1gb");
    expect_outdated_plan(terminal, primary, "Enter");
    terminal_wait(terminal, SHOW_MS, "maxmemory was changed");
    cr_expect(node_has_role(replica, "slave"));
    quit(terminal);
}

/* Opens the dashboard on a cluster of two nodes, and in it the plan to move the slot. */
static struct terminal *plan_move_of_slot(struct cluster *cluster, int slot, struct node *to)
{
    struct terminal *terminal =
        terminal_start(120, 40, "", "%s -p %d", console_path(), node_port(owner(cluster, 16383)));
    terminal_wait(terminal, SHOW_MS, "2 nodes  16384 slots");
    command(terminal, scratch_printf("mark %d", slot));
    command(terminal, scratch_printf("reshard %d", node_port(to)));
    return terminal;
}

/* Once it has received a key, nothing would show that the copy comes from an old file. */
Test(tui, moves_no_keys_to_a_redis_node_with_an_outdated_copy, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 60000\n");
    struct node *source = owner(cluster, 0), *target = owner(cluster, 16383);
    node_expect(source, "OK", "SET {06S} v"); /* slot 0 */
    node_expect(source, "OK", "SAVE");
    cr_assert_eq(
        slotctl("-p %d --yes reshard --to %d --range 0", node_port(source), node_port(target)), 0,
        "%s", slotctl_output);
    node_kill(source);
    node_restart(source);
    wait_until(OPERATION_MS, strstr(node_text(source, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    struct terminal *terminal = plan_move_of_slot(cluster, 16383, source);
    terminal_wait(terminal, SHOW_MS, "has a copy of slot 0 that may be outdated");
}

/* The periodic count of all slots doesn't measure them on Redis. */
Test(tui, a_plan_does_not_use_old_sizes_of_slots, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *source = owner(cluster, 0), *target = owner(cluster, 16383);
    const char *reshard = scratch_printf("reshard %d", node_port(target));
    node_expect(source, "OK", "SET {06S} v"); /* slot 0 */
    struct terminal *terminal = plan_move_of_slot(cluster, 0, target);
    terminal_wait(terminal, SHOW_MS, " B) from");
    terminal_press(terminal, "Escape");
    node_expect(source, "5000000", "SETRANGE {06S} 4999999 x");
    node_expect(source, "OK", "CONFIG RESETSTAT");
    wait_until(2 * OPERATION_MS, node_calls(source, "cluster|countkeysinslot") >= 8192);
    command(terminal, reshard);
    terminal_wait(terminal, SHOW_MS, " MB) from");
}

static void outgrow_the_target(bool can_measure)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 0, "maxmemory-policy allkeys-lru\n");
    struct node *source = owner(cluster, 0), *target = owner(cluster, 16383);
    node_expect(source, "OK", "SET {06S} v"); /* slot 0 */
    node_expect(target, "OK", "CONFIG SET maxmemory 10mb");
    struct terminal *terminal = plan_move_of_slot(cluster, 0, target);
    terminal_wait(terminal, SHOW_MS, " B) from");
    node_expect(source, "20000000", "SETRANGE {06S} 19999999 x");
    if (!can_measure)
        node_expect(source, "OK", "ACL SETUSER default -memory|usage");
    expect_outdated_plan(terminal, source, "Enter");
    node_expect(source, "1", "DBSIZE");
}

Test(tui, runs_no_plan_whose_slots_have_outgrown_the_target, CASE_TEST)
{
    outgrow_the_target(true);
}

Test(tui, runs_no_plan_whose_slots_can_no_longer_be_measured, CASE_TEST)
{
    outgrow_the_target(false);
}

Test(tui, a_count_that_is_refused_is_not_repeated_at_once, CASE_TEST)
{
    struct cluster *cluster = start_cluster();
    struct node *node = owner(cluster, 0);
    node_expect(node, "OK", "ACL SETUSER default -cluster|countkeysinslot -cluster|slot-stats");
    struct terminal *terminal = open_map(cluster, 80, 24, "");
    node_expect(node, "OK", "CONFIG RESETSTAT");
    wait_until(OPERATION_MS, node_calls(node, "cluster|info") >= 3);
    int64_t refused = node_info_number(node, "total_error_replies");
    cr_expect_lt(refused, 500, "%lld", (long long)refused);
    quit(terminal);
}

Test(tui, fails_over_by_keys)
{
    struct cluster *cluster = start_cluster();
    cluster_fill(cluster, "key:", KEYS);
    struct node *primary = owner(cluster, 0), *replica = cluster_replica_of(cluster, primary);
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    ask_for_failover(terminal);
    press_away(terminal, "Enter", "Confirm the failover");
    cr_expect_eq(owner(cluster, 0), primary, "the safe answer must be the default");

    ask_for_failover(terminal);
    terminal_press(terminal, "Down Enter 8");
    terminal_wait(terminal, OPERATION_MS, "done");
    cr_expect_eq(owner(cluster, 0), replica);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
    quit(terminal);
}

Test(tui, fails_over_by_mouse, VARIANT_TEST)
{
    struct cluster *cluster = start_cluster();
    struct node *primary = owner(cluster, 6000), *replica = cluster_replica_of(cluster, primary);
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    terminal_click_text(terminal, port_text(primary));
    click(terminal, "f failover", "Confirm the failover");
    terminal_click_text(terminal, "Fail over: ");
    terminal_click_text(terminal, "8 Tasks");
    terminal_wait(terminal, OPERATION_MS, "done");
    cr_expect_eq(owner(cluster, 6000), replica);
    quit(terminal);
}

/* Enter opens the worst problem, Enter plans its repair, Enter runs it. */
Test(tui, repairs_the_worst_problem_with_three_keys)
{
    struct cluster *cluster = start_cluster();
    struct node *source = owner(cluster, 5), *target = owner(cluster, 16000);
    node_expect(target, "OK", "CONFIG SET timeout 1000"); /* a note, which is there first */
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    terminal_wait(terminal, SHOW_MS, " timeout differs");
    node_text(target, "CLUSTER SETSLOT 5 IMPORTING %s", node_id(source));
    node_text(source, "CLUSTER SETSLOT 5 MIGRATING %s", node_id(target));
    terminal_wait(terminal, SHOW_MS, " WARN  slot 5 is open");
    press(terminal, "Enter", "Effect on clients: only some extra redirects");
    press(terminal, "Enter", "takes about");
    cr_expect_eq(owner(cluster, 5), source, "the plan must not run before it is confirmed");
    press(terminal, "Enter", "keys moved in ");
    terminal_wait(terminal, SHOW_MS, " OK ");
    cr_expect_eq(owner(cluster, 5), target);

    node_expect(source, "OK", "CLIENT PAUSE 600000 WRITE");
    terminal_wait(terminal, SHOW_MS, " FAIL  ");
    press(terminal, "Enter", "Effect on clients: writes block");
    press(terminal, "Enter", "(CLIENT UNPAUSE)");
    press(terminal, "Enter", "done in ");
    terminal_wait(terminal, SHOW_MS, " OK ");
    quit(terminal);
}

/* slotctl explains what it can't repair, and opens the page or view that helps. */
Test(tui, shows_more_of_what_it_cannot_repair, VARIANT_TEST)
{
    struct cluster *cluster = start_cluster();
    struct node *primary = owner(cluster, 5), *replica = cluster_replica_of(cluster, primary);
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    node_kill(replica);
    terminal_wait(terminal, OPERATION_MS, " WARN  replica ");
    press(terminal, "Enter", "What to do: start it again");
    press(terminal, "Enter", "follows ");

    /* Taking writes without the replica isn't the first thing that is offered. */
    terminal_press(terminal, "Escape");
    node_expect(primary, "OK", "CONFIG SET min-replicas-to-write 1");
    terminal_wait(terminal, OPERATION_MS, "refuses writes: the number of good replicas is 0");
    press(terminal, "g Enter", "Cause: ");
    terminal_wait(terminal, SHOW_MS, scratch_printf("What to do: %d first", node_port(replica)));
    press(terminal, "Enter", "What to do: start it again");
    press(terminal, "Escape Enter", "Cause: ");
    press(terminal, "Down Down Enter", "set min-replicas-to-write to 0");
    press(terminal, "Enter", "done in ");
    node_expect(primary, "[min-replicas-to-write, 0]", "CONFIG GET min-replicas-to-write");
    quit(terminal);
}

/* Keys have to be counted for that, which isn't done all the time. */
Test(tui, sees_soon_when_another_console_has_found_lost_keys, VARIANT_TEST)
{
    struct cluster *cluster = start_cluster();
    leave_key(owner(cluster, 16000), owner(cluster, 0), "{06S}", "value"); /* of slot 0 */
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    terminal_wait(terminal, SHOW_MS, "1 key in slot 0, which it doesn't own");
    cr_expect_eq(slotctl("-p %d fix --yes", cluster_first_port(cluster)), 0, "%s", slotctl_output);
    terminal_wait(terminal, SHOW_MS, " OK ");
    quit(terminal);
}

/* Two clusters would look like one whose nodes disagree, and a repair would harm them. */
Test(tui, adds_no_node_of_another_cluster, VARIANT_TEST)
{
    struct cluster *cluster = start_cluster(), *other = cluster_start(3, 0, "");
    struct node *alone =
        node_start("cluster-enabled yes\nmaxmemory 100gb\nmaxmemory-policy allkeys-lru\n");
    struct terminal *terminal = open_dashboard(cluster, 100, 24, "");
    command(terminal, scratch_printf("watch %s", node_address(other->nodes[0])));
    terminal_wait(terminal, SHOW_MS, "is in another cluster");
    command(terminal, scratch_printf("watch 127.0.0.1:%d", port_reserve()));
    terminal_wait(terminal, SHOW_MS, "Connection refused");
    command(terminal, scratch_printf("watch %s", node_address(alone)));
    terminal_wait(terminal, SHOW_MS, "7 nodes");
    cr_expect_not(terminal_shows(terminal, port_text(other->nodes[1])));
    quit(terminal);
}

/* "2,000 keys  33 op/s  9.8 MB", or shorter. */
static bool shows_totals(struct terminal *terminal)
{
    regex_t totals;
    regcomp(&totals, "[0-9]k? keys +[0-9.k]+( op)?/s +[0-9.]+ [kMG]B", REG_EXTENDED | REG_NOSUB);
    bool found = regexec(&totals, terminal_screen(terminal), 0, NULL, 0) == 0;
    regfree(&totals);
    return found;
}

/* While the first line has a problem, the totals are elsewhere. */
static void expect_totals(struct terminal *terminal)
{
    static const int sizes[][2] = { { 140, 40 }, { 80, 24 }, { 80, 10 }, { 40, 10 } };
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        terminal_resize(terminal, sizes[i][0], sizes[i][1]);
        for (int view = 1; view <= 8; view++) {
            terminal_press(terminal, scratch_printf("%d", view));
            cr_assert(wait_for(SHOW_MS, shows_totals(terminal)), "no totals in view %d:\n%s", view,
                terminal_screen(terminal));
        }
    }
}

/* A killed process refuses connections at once, so the dashboard may never show its slots as not
 * served. */
Test(tui, tells_of_a_killed_primary)
{
    struct cluster *cluster = start_cluster();
    struct node *primary = owner(cluster, 0);
    struct terminal *terminal = open_dashboard(cluster, 100, 24, "");
    node_kill(primary);
    terminal_wait(terminal, OPERATION_MS, " WARN ");
    terminal_wait(terminal, OPERATION_MS, "took over from");
    expect_totals(terminal);
    terminal_resize(terminal, 80, 24);
    terminal_wait(terminal, SHOW_MS, "1 Overview  2 Slots  3 Gossip  4 Keys");
    command(terminal, "status");
    terminal_wait(terminal, SHOW_MS, "LAG  HEALTH\n");  /* no line is wrapped */
    terminal_wait(terminal, OPERATION_MS, "exit code"); /* otherwise, quitting asks */
    press_away(terminal, "Escape", "HEALTH");
    quit(terminal);
}

Test(tui, tells_of_a_silent_primary, VARIANT_TEST)
{
    struct cluster *cluster = start_cluster();
    struct node *primary = owner(cluster, 0);
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    node_pause(primary);
    terminal_wait(terminal, OPERATION_MS, "doesn't answer");
    terminal_wait(terminal, OPERATION_MS, "took over from");
    node_resume(primary);
    terminal_wait(terminal, OPERATION_MS, "back");
    quit(terminal);
}

Test(tui, goes_on_while_a_node_hangs)
{
    struct cluster *cluster = start_cluster();
    struct node *replica = cluster_replica_of(cluster, owner(cluster, 0));
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    node_pause(replica);
    terminal_wait(terminal, SHOW_MS, scratch_printf("%s ", port_text(replica)));
    cr_assert(wait_for(
        OPERATION_MS, terminal_shows(terminal, "silent ") || terminal_shows(terminal, "failed ")));
    int slow = 0; /* one may be due to machine load */
    for (int i = 0; i < 3; i++) {
        int64_t deadline = wait_deadline(1500);
        press(terminal, "2", "slots per dot");
        press(terminal, "3", "itself");
        slow += now_ms() > deadline;
    }
    cr_expect_leq(slow, 1, "keys must not wait for the node");
    node_resume(replica);
    terminal_wait_gone(terminal, OPERATION_MS, "silent ");
    quit(terminal);
}

static void ends_by_signal(int number, const char *status)
{
    struct cluster *cluster = start_cluster();
    struct terminal *terminal = open_dashboard(cluster, 80, 24, "");
    pid_t pid = terminal_process(terminal);
    cr_assert_gt(pid, 0);
    cr_assert_eq(kill(pid, number), 0);
    terminal_wait(terminal, SHOW_MS, status);
    cr_expect(terminal_is_restored(terminal));
    terminal_end(terminal);
}

Test(tui, gives_the_terminal_back_in_a_crash)
{
    ends_by_signal(SIGSEGV, "ended: 139");
}

Test(tui, gives_the_terminal_back_when_told_to_end)
{
    ends_by_signal(SIGTERM, "ended: 143");
}

static void expect_ascii(struct terminal *terminal, const char *environment)
{
    for (const char *c = terminal_screen(terminal); *c != '\0'; c++)
        cr_assert_lt((unsigned char)*c, 0x80, "with %s there must be ASCII only:\n%s", environment,
            terminal_screen(terminal));
}

Test(tui, runs_on_plain_terminals, VARIANT_TEST)
{
    static const char *const environments[] = {
        "LC_ALL=C TERM=vt100",
        "LC_ALL=C NO_COLOR=1",
        "LC_ALL=C TERM=screen",
    };
    struct cluster *cluster = start_cluster();
    for (size_t i = 0; i < sizeof environments / sizeof environments[0]; i++) {
        struct terminal *terminal = open_map(cluster, 80, 24, environments[i]);
        terminal_wait(terminal, SHOW_MS, "AAAAAAAA");
        terminal_wait(terminal, SHOW_MS, "BBBBBBBB");
        terminal_wait(terminal, SHOW_MS, "16 slots per dot");
        expect_ascii(terminal, environments[i]);
        press(terminal, "1", "trend");
        cr_expect(terminal_shows(terminal, "AAAAAAAA") || strstr(environments[i], "screen") != NULL,
            "without colours the ribbon must have letters");
        terminal_resize(terminal, 200, 50);
        terminal_wait(terminal, SHOW_MS, "epoch");
        expect_ascii(terminal, environments[i]);
        terminal_resize(terminal, 40, 10);
        terminal_wait_gone(terminal, SHOW_MS, "trend");
        terminal_wait(terminal, SHOW_MS, "5/5");
        expect_ascii(terminal, environments[i]);
        quit(terminal);
    }
}

Test(tui, needs_no_description_of_a_new_terminal)
{
    struct cluster *cluster = start_cluster();
    struct terminal *terminal = open_map(cluster, 80, 24, "TERM=xterm-unheard-of");
    cr_expect(terminal_has_colours(terminal));
    quit(terminal);
    terminal = terminal_start(160, 24, "TERM=dumb", "%s", console_path());
    terminal_wait(terminal, SHOW_MS, "TERM=xterm-256color slotctl");
    terminal_wait(terminal, SHOW_MS, "ended: 2");
    terminal_end(terminal);
}

Test(tui, switches_to_another_saved_cluster)
{
    struct cluster *cluster = start_cluster();
    const char *folder = scratch_folder();
    cr_assert_eq(
        shell_run(SHOW_MS, NULL,
            "mkdir -p '%s/slotctl' && printf '[one]\\nnodes = 127.0.0.1:%d\\n[two]\\nnodes = "
            "127.0.0.1:%d\\n' >'%s/slotctl/config'",
            folder, node_port(cluster->nodes[0]), node_port(cluster->nodes[1]), folder),
        0);
    struct terminal *terminal = terminal_start(80, 24, scratch_printf("XDG_CONFIG_HOME=%s", folder),
        "%s @one --read-only", console_path());
    terminal_wait(terminal, SHOW_MS, " one  OK ");
    terminal_press(terminal, ":");
    terminal_type(terminal, "cluster t");
    press(terminal, "Tab Enter", " two  OK ");
    command(terminal, "cluster three");
    terminal_wait(terminal, SHOW_MS, "has no cluster [three]; available: one  two");
    command(terminal, "theme gray");
    terminal_wait(terminal, SHOW_MS, "available: dark, light, contrast, colorblind");
    quit(terminal);
}

Test(tui, zooms_with_the_wheel_down_to_one_slot, VARIANT_TEST)
{
    struct cluster *cluster = start_cluster();
    struct terminal *terminal = open_map(cluster, 80, 24, "");
    for (int i = 0; i < 8; i++)
        terminal_wheel(terminal, MAP_COLUMN + 4, MAP_ROW + 3, true);
    terminal_wait(terminal, SHOW_MS, "1 slot per dot");
    terminal_wait(terminal, SHOW_MS, " 3480  3481  3482");
    for (int i = 0; i < 8; i++)
        terminal_wheel(terminal, MAP_COLUMN + 4, MAP_ROW + 3, false);
    terminal_wait(terminal, SHOW_MS, "8 slots per dot");
    quit(terminal);
}
