/* `slotctl config`: changes of directives, and how they are undone. */
#include "tests/support/dashboard.h"
#include "tests/support/hosts.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/slotctl.h"
#include "tests/support/small_disk.h"
#include "tests/support/wait.h"
#include <stdlib.h>
#include <string.h>

TestSuite(console_config, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

/* Whether node 0 knows a node at this port. */
static bool is_announced(const struct cluster *cluster, int port)
{
    return strstr(node_text(cluster->nodes[0], "CLUSTER NODES"), scratch_printf(":%d@", port)) !=
           NULL;
}

/* Two nodes with one address would send their clients to each other forever. */
static void nodes_keep_their_own_addresses(void)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *b = cluster->nodes[1];
    int port = cluster_first_port(cluster), old = node_port(b), new = port_reserve();
    const char *shown = "CONFIG GET cluster-announce-port";
    const char *set = "-p %d --yes config set %s %d %s";
    const char *at_b = scratch_printf("--at %d", old);

    cr_expect_eq(slotctl(set, port, "cluster-announce-port", new, ""), 2, "%s", slotctl_output);
    cr_expect(
        slotctl_printed("give each node its own cluster-announce-port"), "%s", slotctl_output);
    cr_expect_eq(slotctl(set, port, "cluster-announce-port", port, at_b), 2, "%s", slotctl_output);
    int bus = (int)strtol(
        strchr(strstr(node_text(b, "CLUSTER NODES"), scratch_printf(":%d@", port)), '@') + 1, NULL,
        10);
    cr_expect_eq(
        slotctl(set, port, "cluster-announce-bus-port", bus, at_b), 2, "%s", slotctl_output);
    cr_expect_eq(slotctl(set, port, "tls-port", new, ""), 2, "%s", slotctl_output);
    node_expect(b, "[cluster-announce-port, 0]", shown);
    cr_expect_eq(slotctl(set, port, "cluster-announce-port", 0, ""), 0, "%s", slotctl_output);

    /* As for a node behind a proxy; here nothing listens at the proxy's address. */
    cr_assert_eq(slotctl(set, port, "cluster-announce-port", new, at_b), 0, "%s", slotctl_output);
    wait_until(20000, is_announced(cluster, new));
    cr_expect_eq(slotctl("-p %d --yes config undo", port), 0, "%s", slotctl_output);
    node_expect(b, "[cluster-announce-port, 0]", shown);
    wait_until(20000, is_announced(cluster, old));

    /* The same with the key u of the dashboard. */
    cr_assert_eq(slotctl(set, port, "cluster-announce-port", new, at_b), 0, "%s", slotctl_output);
    wait_until(20000, is_announced(cluster, new));
    struct terminal *terminal = terminal_start(100, 24, "", "%s -p %d", console_path(), port);
    terminal_wait(terminal, SHOW_MS, scratch_printf(" %d ", new));
    press(terminal, "7", "acl-pubsub-default");
    press(terminal, "u", "Change it?");
    press(terminal, "Down Enter", "done");
    terminal_end(terminal);
    node_expect(b, "[cluster-announce-port, 0]", shown);
    wait_until(20000, is_announced(cluster, old));

    cr_assert_eq(slotctl(set, port, "port", new, scratch_printf("%s --rewrite", at_b)), 0, "%s",
        slotctl_output);
    wait_until(20000, is_announced(cluster, new));
    cr_expect_eq(slotctl("-p %d --yes config undo --rewrite", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d config get port", old), 0, "%s", slotctl_output);
}

TEST_BOTH(console_config, nodes_keep_their_own_addresses)

/* No password is stored, so a password change can't be undone, and no older change is undone
 * instead. */
static void changes_of_passwords_are_not_skipped(void)
{
    struct cluster *cluster = cluster_start(3, 0, "maxmemory 0\n");
    struct node *a = cluster->nodes[0];
    int port = cluster_first_port(cluster);
    const char *shown = "CONFIG GET maxmemory";
    cr_assert_eq(slotctl("-p %d --yes config set maxmemory 100mb", port), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d --yes config set MasterAuth word", port), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("word"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d config set masterauth -sesame", port), 2, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("sesame"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d config set masterauth open sesame", port), 2, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("sesame"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d config get MASTERAUTH", port), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("word"), "%s", slotctl_output);
    cr_expect_neq(
        shell_run(SLOTCTL_LIMIT_MS, NULL, "grep -r word %s/slotctl", scratch_folder()), 0);

    cr_expect_eq(slotctl("-p %d --yes config undo", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("slotctl doesn't store passwords"), "%s", slotctl_output);
    node_expect(a, "[maxmemory, 104857600]", shown);
    cr_expect_eq(
        slotctl("-p %d --yes config undo maxmemory --at %d", port, node_port(cluster->nodes[1])), 0,
        "%s", slotctl_output);
    node_expect(a, "[maxmemory, 104857600]", shown);
    cr_expect_eq(slotctl("-p %d --yes config undo maxmemory", port), 0, "%s", slotctl_output);
    node_expect(a, "[maxmemory, 0]", shown);

    /* Such values can't be kept either. No node is skipped silently. */
    cr_expect_eq(slotctl("-p %d --yes config set masteruser a\xff", port), 2, "%s", slotctl_output);
    node_expect(a, "OK", "CONFIG SET masteruser a\xff");
    cr_expect_eq(slotctl("-p %d --yes config set masteruser ann", port), 2, "%s", slotctl_output);
    node_expect(a, "OK", "CONFIG SET masteruser %s", "");

    cr_expect_eq(
        slotctl("-p %d --yes config set requirepass %0512d", port, 0), 2, "%s", slotctl_output);
    cr_expect(slotctl_printed("more than 511 bytes"), "%s", slotctl_output);

    /* From then on, the nodes accept only clients that know it. */
    cr_expect_eq(slotctl("-p %d --yes config set requirepass word --rewrite", port), 0, "%s",
        slotctl_output);
    cr_expect_eq(slotctl("-p %d -a word config diff", port), 0, "%s", slotctl_output);
}

TEST_BOTH(console_config, changes_of_passwords_are_not_skipped)

/* A rollback to the value of requirepass would remove the password, or restore a revoked one. */
static void passwords_of_acl_rules_survive(void)
{
    static const char *const rows[][2] = { { "", "resetpass" }, { "revoked", "resetpass" },
        { "second", "on" } };
    struct cluster *cluster = cluster_start(2, 0, "");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        for (int n = 0; n < 2; n++) {
            node_expect(cluster->nodes[n], "OK", "CONFIG SET requirepass %s", rows[i][0]);
            node_expect(cluster->nodes[n], "OK", "ACL SETUSER default %s >current", rows[i][1]);
        }
        cr_expect_eq(slotctl("-p %d -a current --yes config set requirepass new",
                         cluster_first_port(cluster)),
            1, "%s", slotctl_output);
        cr_expect(slotctl_printed("ACL rules have set"), "%s", slotctl_output);
        for (int n = 0; n < 2; n++)
            node_expect(cluster->nodes[n], "OK", "AUTH current");
    }
    for (int n = 0; n < 2; n++)
        node_expect(cluster->nodes[n], "OK", "CONFIG SET requirepass current");
    cr_expect_eq(
        slotctl("-p %d -a current --yes config set requirepass new", cluster_first_port(cluster)),
        0, "%s", slotctl_output);
}

TEST_BOTH(console_config, passwords_of_acl_rules_survive)

/* Without a password, protected mode rejects all clients of other hosts. */
Test(console_config, the_password_stays_if_protected_mode_needs_it)
{
    hosts_create();
    hosts_enter(0);
    struct node *node =
        node_start_owner("bind 127.0.0.1 %s\ncluster-announce-ip %s\nprotected-mode yes\n",
            hosts_ip(0), hosts_ip(0));
    const char *set = scratch_printf(
        "-h %s -p %d -a word --yes config set requirepass ''", hosts_ip(0), node_port(node));
    node_expect(node, "OK", "CONFIG SET requirepass word");
    node_expect(node, "OK", "AUTH word");
    hosts_enter(1);
    cr_expect_eq(slotctl("%s", set), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("can't connect with the new value (DENIED"), "%s", slotctl_output);
    node_expect(node, "[requirepass, word]", "CONFIG GET requirepass");
    node_expect(node, "OK", "CONFIG SET protected-mode no");
    cr_expect_eq(slotctl("%s", set), 0, "%s", slotctl_output);
}

/* The node may have the new value, so this is the change to undo, and not the one before it. */
Test(console_config, a_change_without_a_reply_can_be_undone, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *node = cluster->nodes[1];
    int port = cluster_first_port(cluster);
    cr_assert_eq(slotctl("-p %d --yes config set masteruser ann", port), 0, "%s", slotctl_output);
    slotctl_hold(scratch_printf(
        "-p %d --timeout 4.5 config set masteruser --at %d -- -bob", port, node_port(node)));
    node_pause(node);
    slotctl_release();
    cr_expect(slotctl_printed("may have the new value") && slotctl_printed("4.5 s"), "%s",
        slotctl_output);
    node_resume(node);
    cr_expect_eq(slotctl("-p %d --dry-run config undo", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("new: masteruser ann"), "%s", slotctl_output);
}

Test(console_config, every_node_that_cannot_rewrite_its_file_is_named, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    for (int i = 0; i < 3; i += 2)
        node_expect(cluster->nodes[i], "OK", "ACL SETUSER default -config|rewrite");
    cr_expect_eq(
        slotctl("-p %d --yes config set hz 20 --rewrite", node_port(cluster->nodes[0])), 1);
    const char *error = strstr(slotctl_output, "undo it on 2 nodes");
    cr_assert_not_null(error, "%s", slotctl_output);
    for (int i = 0; i < 3; i += 2)
        cr_expect(strstr(error, scratch_printf("%d", node_port(cluster->nodes[i]))), "%s", error);
}

Test(console_config, resume_undoes_no_other_change)
{
    struct node *node = node_start_owner("");
    const char *yes = scratch_printf("-p %d --yes", node_port(node));
    const char *shown = "CONFIG GET masteruser";
    node_expect(node, "OK", "ACL SETUSER default -config|rewrite");
    cr_assert_eq(slotctl("%s config set masteruser ann", yes), 0, "%s", slotctl_output);
    cr_assert_eq(
        slotctl("%s config set masteruser --rewrite -- -bob", yes), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s --dry-run resume 1", yes), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("new: masteruser -bob"), "%s", slotctl_output);
    cr_assert_eq(slotctl("%s config set masteruser eve", yes), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s resume 1 --back", yes), 1, "%s", slotctl_output);
    node_expect(node, "[masteruser, eve]", shown);
    cr_assert_eq(slotctl("%s config undo", yes), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s resume 1 --back", yes), 0, "%s", slotctl_output);
    node_expect(node, "[masteruser, ann]", shown);

    cr_assert_eq(slotctl("%s config set masteruser '' --rewrite", yes), 1, "%s", slotctl_output);
    cr_assert_eq(slotctl("%s config undo", yes), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s resume 1 --back", yes), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("there is no interrupted operation"), "%s", slotctl_output);
    node_expect(node, "[masteruser, ann]", shown);

    /* Finishing a change doesn't record it twice. */
    cr_assert_eq(slotctl("%s config set masteruser joe --rewrite", yes), 1, "%s", slotctl_output);
    node_expect(node, "OK", "ACL SETUSER default +config|rewrite");
    cr_expect_eq(slotctl("%s resume 1", yes), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s config undo", yes), 0, "%s", slotctl_output);
    node_expect(node, "[masteruser, ann]", shown);
}

Test(console_config, a_change_that_was_undone_by_hand_is_forgotten)
{
    static const char *const rows[][2] = { { "timeout", "0" }, { "slowlog-max-len", "128" } };
    struct node *node = node_start_owner("");
    int port = node_port(node);
    node_expect(node, "OK", "ACL SETUSER default -config|rewrite");
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(slotctl("-p %d --yes config set %s 900 --rewrite", port, rows[i][0]), 1);
        slotctl("-p %d resume", port);
        cr_expect(slotctl_printed("1  failed"), "%s", slotctl_output);
        node_expect(node, "OK", "CONFIG SET %s %s", rows[i][0], rows[i][1]);
        slotctl("-p %d %s", port, i == 0 ? "resume" : "check");
        slotctl("resume --all");
        cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);
        cr_expect_eq(slotctl("-p %d --yes config undo", port), 1, "%s", slotctl_output);
    }
}

Test(console_config, undo_restores_no_value_from_before_an_abandoned_change)
{
    struct node *node = node_start_owner("maxmemory 80000000\n");
    const char *config = scratch_printf("-p %d --yes config", node_port(node));
    node_expect(node, "OK", "ACL SETUSER default -config|rewrite");
    cr_assert_eq(slotctl("%s set maxmemory 200mb --rewrite", config), 1, "%s", slotctl_output);
    node_expect(node, "OK", "CONFIG SET maxmemory 100000000");
    cr_assert_eq(slotctl("%s set maxmemory 200mb --rewrite", config), 1, "%s", slotctl_output);
    /* This finishes the second change, although the node reports the value in bytes. */
    cr_assert_eq(slotctl("%s set maxmemory 200mb", config), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("%s undo", config), 0, "%s", slotctl_output);
    node_expect(node, "[maxmemory, 100000000]", "CONFIG GET maxmemory");
}

Test(console_config, no_change_locks_slotctl_out)
{
    struct node *node = node_start_owner("maxclients 100\n");
    const char *shown = "CONFIG GET maxclients";
    int port = node_port(node);
    node_expect(node, "[maxclients, 100]", shown);
    cr_expect_eq(slotctl("-p %d --yes config set maxclients 1", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("can't connect with the new value"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes config set bind 127.0.0.2", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("the old values were restored"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d config get maxclients", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec PING", port), 0, "%s", slotctl_output);

    /* The dashboard undoes a change although the node is full by then, and restores the value that
     * the node had at the last moment. */
    struct terminal *terminal = terminal_start(100, 24, "", "%s -p %d", console_path(), port);
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, "7", "acl-pubsub-default");
    press(terminal, "/", "shows only rows that contain this");
    enter(terminal, "maxclients", "100");
    press(terminal, "e", "new value: 100");
    press(terminal, "C-u 5 0 Enter", "maxclients 50");
    node_expect(node, "OK", "CONFIG SET maxclients 90");
    press(terminal, "Down Enter", "changed; u undoes it");
    node_expect(node, "OK", "CONFIG SET maxclients 1");
    press(terminal, "u", "Restore the old value: 90");
    wait_until(SHOW_MS, shows_in_undo_dialog(terminal, "It is now 1."));
    press(terminal, "Down Enter", "undone");
    node_expect(node, "[maxclients, 90]", shown);
    terminal_end(terminal);
}

/* --rewrite also writes the directives that were changed before. */
Test(console_config, an_undone_change_stays_undone_after_a_restart)
{
    struct node *node = node_start_owner("");
    const char *config = scratch_printf("-p %d --yes config", node_port(node));
    cr_assert_eq(slotctl("%s set timeout 900", config), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("%s set maxmemory 100mb --rewrite", config), 0, "%s", slotctl_output);
    for (int i = 0; i < 2; i++)
        cr_assert_eq(slotctl("%s undo", config), 0, "%s", slotctl_output);
    node_stop(node);
    node_restart(node);
    node_expect(node, "[maxmemory, 0]", "CONFIG GET maxmemory");
    node_expect(node, "[timeout, 0]", "CONFIG GET timeout");
}

Test(console_config, a_negative_number_is_a_value)
{
    struct node *node = node_start_owner("");
    cr_expect_eq(slotctl("-p %d config set slowlog-log-slower-than -1 --yes", node_port(node)), 0,
        "%s", slotctl_output);
    node_expect(node, "[slowlog-log-slower-than, -1]", "CONFIG GET slowlog-log-slower-than");
}

Test(console_config, nodes_of_valkey_may_be_in_different_zones, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct cluster *cluster = cluster_start(3, 0, "");
    node_expect(cluster->nodes[1], "OK", "CONFIG SET availability-zone west");
    cr_expect_eq(
        slotctl("-p %d config diff", cluster_first_port(cluster)), 0, "%s", slotctl_output);
}

/* Valkey can announce another port to clients than to nodes. */
Test(console_config, nodes_of_valkey_keep_their_own_client_ports, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct cluster *cluster = cluster_start(2, 0, "");
    cr_expect_eq(slotctl("-p %d --yes config set cluster-announce-client-port %d",
                     cluster_first_port(cluster), port_reserve()),
        2, "%s", slotctl_output);
    node_expect(cluster->nodes[0], "[cluster-announce-client-port, 0]",
        "CONFIG GET cluster-announce-client-port");
}

/* Valkey has a second name for masterauth. */
Test(console_config, primaryauth_of_valkey_is_a_password, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct node *node = node_start_owner("");
    int port = node_port(node);
    cr_assert_eq(slotctl("-p %d --yes config set maxmemory 100mb", port), 0, "%s", slotctl_output);
    cr_assert_eq(
        slotctl("-p %d --yes config set primaryauth sesame", port), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("sesame"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes config undo", port), 1, "%s", slotctl_output);
    node_expect(node, "[maxmemory, 104857600]", "CONFIG GET maxmemory");
}

Test(console_config, wrong_addresses_of_two_nodes_are_undone)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    const char *config = scratch_printf("-p %d --yes config", cluster_first_port(cluster));
    int ports[] = { 0, port_reserve(), port_reserve() };
    for (int i = 1; i < 3; i++)
        cr_assert_eq(slotctl("%s set cluster-announce-port %d --at %s", config, ports[i],
                         node_id(cluster->nodes[i])),
            0, "%s", slotctl_output);
    wait_until(20000, is_announced(cluster, ports[1]) && is_announced(cluster, ports[2]));
    for (int i = 2; i > 0; i--) {
        cr_assert_eq(slotctl("%s undo", config), 0, "%s", slotctl_output);
        node_expect(
            cluster->nodes[i], "[cluster-announce-port, 0]", "CONFIG GET cluster-announce-port");
    }
}

Test(console_config, undo_goes_back_step_by_step_on_one_node)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    const char *config = scratch_printf("-p %d --yes config", cluster_first_port(cluster));
    for (int i = 1; i <= 2; i++)
        cr_assert_eq(slotctl("%s set timeout %d", config, i * 900), 0, "%s", slotctl_output);
    for (int i = 0; i < 2; i++)
        cr_assert_eq(slotctl("%s undo --at %s", config, node_id(cluster->nodes[1])), 0, "%s",
            slotctl_output);
    node_expect(cluster->nodes[1], "[timeout, 0]", "CONFIG GET timeout");
    cr_assert_eq(slotctl("%s undo", config), 0, "%s", slotctl_output);
    node_expect(cluster->nodes[0], "[timeout, 900]", "CONFIG GET timeout");
    node_expect(cluster->nodes[1], "[timeout, 0]", "CONFIG GET timeout");
}

Test(console_config, simultaneous_changes_can_all_be_undone)
{
    enum { CLUSTERS = 5 };
    int ports[CLUSTERS];
    const char *line = "";
    for (int i = 0; i < CLUSTERS; i++) {
        ports[i] = node_port(node_start_owner(""));
        line = scratch_printf(
            "%s %s -p %d --yes config set timeout 900 &", line, console_path(), ports[i]);
    }
    shell_run(60000, NULL, "%s wait", line);
    for (int i = 0; i < CLUSTERS; i++)
        cr_expect_eq(slotctl("-p %d --yes config undo", ports[i]), 0, "%s", slotctl_output);
}

/* A change that is cut short would leave some nodes changed. */
Test(console_config, the_dashboard_stays_until_a_change_has_ended)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    const char *config = scratch_printf("-p %d --yes config", cluster_first_port(cluster));
    cr_assert_eq(slotctl("%s set timeout 900", config), 0, "%s", slotctl_output);
    struct terminal *terminal =
        terminal_start(100, 24, "", "%s -p %d", console_path(), cluster_first_port(cluster));
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, "7", "acl-pubsub-default");
    press(terminal, "u", "timeout was changed");
    node_pause(cluster->nodes[1]);
    press(terminal, "Down Enter q", "quit when it finishes");
    node_resume(cluster->nodes[1]);
    terminal_end(terminal);
}

/* The dialog keeps the value that the dashboard knew when it was opened. */
static bool open_undo_with(struct terminal *terminal, const char *text)
{
    press(terminal, "u", "It is now");
    if (terminal_shows(terminal, text))
        return true;
    press_away(terminal, "Escape", "It is now");
    return false;
}

Test(console_config, the_dashboard_undoes_only_the_confirmed_change)
{
    struct node *node = node_start_owner("");
    const char *config = scratch_printf("-p %d --yes config", node_port(node));
    cr_assert_eq(slotctl("%s set timeout 900", config), 0, "%s", slotctl_output);
    struct terminal *terminal =
        terminal_start(100, 24, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, "7", "acl-pubsub-default");
    press(terminal, "u", "timeout was changed");
    cr_assert_eq(slotctl("%s set maxmemory 100mb", config), 0, "%s", slotctl_output);
    press(terminal, "Down Enter", "nothing was undone");
    node_expect(node, "[maxmemory, 104857600]", "CONFIG GET maxmemory");
    node_expect(node, "[timeout, 900]", "CONFIG GET timeout");

    /* The list behind the dialog shows when the dashboard has seen the new value. */
    press(terminal, "/", "shows only rows that contain this");
    enter(terminal, "maxmemory", "104857600");
    wait_until(SHOW_MS, open_undo_with(terminal, "It is now 104857600"));
    node_expect(node, "OK", "CONFIG SET maxmemory 77777777");
    terminal_wait(terminal, SHOW_MS, "77777777");
    press(terminal, "Down Enter", "the value has changed in the meantime");
    node_expect(node, "[maxmemory, 77777777]", "CONFIG GET maxmemory");
    quit(terminal);
}

Test(console_config, undo_says_when_its_record_remains)
{
    const char *disk = small_disk_mount(64);
    setenv("XDG_STATE_HOME", disk, 1);
    struct node *node = node_start_owner("timeout 800\n");
    int port = node_port(node);
    cr_assert_eq(slotctl("-p %d --yes config set timeout 900", port), 0, "%s", slotctl_output);
    small_disk_fill(disk);
    cr_expect_eq(slotctl("-p %d --yes config undo", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("the record of the change remains"), "%s", slotctl_output);
    node_expect(node, "[timeout, 800]", "CONFIG GET timeout");
}

Test(console_config, evictions_have_to_be_accepted)
{
    struct node *node = node_start_owner("maxmemory-policy allkeys-lru\n");
    const char *config = scratch_printf("-p %d --yes config", node_port(node));
    cr_assert_eq(slotctl("%s set maxmemory 10mb", config), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("%s set maxmemory 1GB", config), 0, "%s", slotctl_output);
    for (int i = 0; i < 30; i++)
        node_expect(node, "1000001", "SETRANGE k%d 1000000 x", i);
    cr_expect_eq(slotctl("%s set maxmemory 10MB", config), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("would evict up to"), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s undo", config), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("config undo with --accept-loss"), "%s", slotctl_output);

    struct terminal *terminal =
        terminal_start(100, 24, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    press(terminal, "7", "acl-pubsub-default");
    press(terminal, "u", "would evict up to");
    terminal_end(terminal);

    cr_assert_eq(slotctl("%s set maxmemory-policy noeviction", config), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("%s set maxmemory 10mb", config), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s set maxmemory-policy ALLKEYS-LFU", config), 1, "%s", slotctl_output);
    node_expect(node, "30", "DBSIZE");
    cr_expect_eq(
        slotctl("%s undo maxmemory-policy --accept-loss", config), 0, "%s", slotctl_output);
    wait_until(20000, node_integer(node, "DBSIZE") < 30);
}

Test(console_config, a_new_name_of_the_rdb_file_is_warned_of, CASE_TEST)
{
    struct node *node = node_start_owner("enable-protected-configs yes\n");
    int port = node_port(node);
    cr_expect_eq(slotctl("-p %d --yes config set dbfilename x.rdb --at %d", port, port), 0, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("Run SAVE afterwards") && slotctl_printed("dbfilename may revert"),
        "%s", slotctl_output);
}
