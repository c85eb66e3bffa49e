/* The RDB and append-only files of nodes that join a cluster, take over in it, or leave it. */
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_member_files, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

Test(console_member_files, a_replica_that_cannot_save_is_neither_promoted_nor_restarted,
    VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *replica = cluster->nodes[1];
    int port = cluster_first_port(cluster);
    unlink(node_path(replica, "dump.rdb"));
    folder_make(node_path(replica, "dump.rdb")); /* saves fail, as on a full disk */
    node_text(replica, "BGSAVE");
    wait_until(10000, node_info_is(replica, "rdb_last_bgsave_status", "err"));
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(slotctl("-p %d --yes %s", port,
                         i == 0 ? "rolling true" : scratch_printf("failover %d", port)),
            1, "%s", slotctl_output);
        cr_expect(slotctl_printed("can't save its data"), "%s", slotctl_output);
        cr_expect_not(slotctl_printed("1 of 2"), "%s", slotctl_output);
    }
}

Test(console_member_files, plans_warn_of_a_node_that_saves_nothing, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *saves = cluster->nodes[0], *node = cluster_add_node(cluster, NULL);
    int port = node_port(saves);
    node_expect(saves, "OK", "CONFIG SET save %s", "3600 1");
    const char *commands[] = { scratch_printf("replace %d %s", port, node_address(node)),
        scratch_printf("rebalance --weight %d=0", port) };
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(slotctl("-p %d -n %s", port, commands[i]), 0, "%s", slotctl_output);
        cr_expect(slotctl_printed("saves nothing to disk"), "%s", slotctl_output);
    }
}

Test(console_member_files, plans_warn_before_the_only_node_with_files_leaves, LONG_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *replica = cluster->nodes[1];
    int port = node_port(replica);
    cluster_fill(cluster, "k", 10);
    node_expect(replica, "OK", "CONFIG SET save %s", "3600 1");
    slotctl_wait_clean(cluster);
    slotctl("-p %d -n remove %d", port, port);
    cr_expect(slotctl_printed("is known to save its keys"), "%s", slotctl_output);
    slotctl("-p %d -n replace %d %s", port, port, node_address(cluster_add_node(cluster, NULL)));
    cr_expect(slotctl_printed("saves nothing to disk"), "%s", slotctl_output);
}

/* This full sync leaves no file on the new node. */
Test(console_member_files, replace_saves_the_keys_before_it_empties_the_old_node, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct node *old = node_start_owner("appendonly yes\nrepl-diskless-sync-delay 0\n"),
                *new_node = node_start(
                    "cluster-enabled yes\nsave 3600 1\nrepl-diskless-load on-empty-db\n");
    node_expect(old, "OK", "SET key value");
    cr_assert_eq(slotctl("-p %d --yes replace %d %s", node_port(old), node_port(old),
                     node_address(new_node)),
        0, "%s", slotctl_output);
    cr_expect(slotctl_printed("has no append-only file"), "%s", slotctl_output);
    node_kill(new_node);
    node_restart(new_node);
    cr_expect_eq(node_integer(new_node, "DBSIZE"), 1);
}

/* The replica would delete its keys, while the primary's RDB file lacks them. */
Test(console_member_files, an_aborted_save_does_not_allow_a_full_sync, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\nsave 3600 1\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    const char *output = scratch_path("output");
    int port = node_port(replica), status;
    cluster_fill(cluster, "key:", 1000);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "CONFIG SET rdb-key-save-delay 100000");
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d --yes rolling --at %d --full-sync %d true", port, port, port));
    wait_until(30000, (node_text(primary, "BGSAVE CANCEL"), slotctl_has_ended(pid)));
    waitpid(pid, &status, 0);
    const char *text = file_read(output, NULL);
    cr_expect(status != 0 && strstr(text, "BGSAVE was aborted") != NULL, "%s", text);
    node_expect(replica, "1000", "DBSIZE");
}

Test(console_member_files, the_file_from_before_a_diskless_load_stays_after_a_loss, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(1, 1,
        "repl-diskless-sync-delay 0\nrepl-diskless-load swapdb\ncluster-node-timeout 15000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    const char *remove =
        scratch_printf("-p %d --yes remove %d", node_port(primary), node_port(replica));
    cluster_fill(cluster, "k", 300);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "SAVE");
    slotctl("-p %d check", node_port(primary));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strcmp(node_text(replica, "DBSIZE"), "0") == 0);
    wait_until(30000, (slotctl("-p %d check", node_port(primary)), slotctl_printed("has lost")));
    cr_expect(
        slotctl("%s", remove) == 1 && slotctl_printed("a diskless load"), "%s", slotctl_output);
    slotctl("-p %d check --dismiss", node_port(primary));
    cr_expect_eq(slotctl("%s", remove), 0, "%s", slotctl_output);
}

Test(console_member_files, a_file_that_another_node_uses_is_not_emptied, CASE_TEST)
{
    struct node *old = node_start_owner("save 3600 1\nrepl-diskless-sync-delay 0\n");
    struct node *new_node =
        node_start("cluster-enabled yes\nsave 3600 1\ndir %s\ncluster-config-file new.conf\n",
            node_folder(old));
    const char *run = scratch_printf("-p %d --yes", node_port(old));
    const char *refusal = "would also empty the data files";
    node_expect(old, "OK", "SET key value");
    cr_expect(slotctl("%s replace %d %s", run, node_port(old), node_address(new_node)) == 1 &&
                  slotctl_printed(refusal) && node_has_role(new_node, "master"),
        "%s", slotctl_output);
    cr_assert_eq(slotctl("%s add %s --to %d", run, node_address(new_node), node_port(old)), 0, "%s",
        slotctl_output);
    cr_expect(slotctl("%s remove %d", run, node_port(new_node)) == 1 && slotctl_printed(refusal),
        "%s", slotctl_output);
    node_expect(new_node, "OK", "CONFIG SET save %s", "");
    cr_expect(slotctl("%s remove %d", run, node_port(new_node)) == 0 &&
                  !slotctl_printed("delete it before"),
        "%s", slotctl_output);
}

Test(console_member_files, replace_waits_for_the_append_only_file_of_the_new_node, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "appendonly yes\n");
    struct node *old = cluster->nodes[0], *node = cluster_add_node(cluster, NULL);
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    node_wait_aof_rewrite(node);
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 50000");
    cluster_fill(cluster, "k", 200);
    cr_expect_eq(
        slotctl("-p %d --yes replace %d %s", node_port(old), node_port(old), node_address(node)), 0,
        "%s", slotctl_output);
    cr_expect_eq(node_info_number(node, "aof_rewrite_in_progress"), 0);
}

Test(console_member_files, a_failover_warns_of_an_unfinished_append_only_file, LONG_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *replica = cluster->nodes[1];
    cluster_fill(cluster, "k", 1000);
    wait_until(20000, node_in_sync(replica, cluster->nodes[0]));
    node_expect(replica, "OK", "CONFIG SET rdb-key-save-delay 100000 appendonly yes");
    slotctl("-p %d failover %d --dry-run", node_port(replica), node_port(replica));
    cr_expect(slotctl_printed("is rewriting its append-only file"), "%s", slotctl_output);
    node_kill(replica);
}

Test(console_member_files, the_only_rdb_file_stays_while_the_primary_cannot_save, LONG_TEST)
{
    struct cluster *cluster =
        cluster_start(1, 1, "save 3600 1\ncluster-failover-on-disk-failure no\n");
    struct node *primary = cluster->nodes[0];
    const char *file = node_path(primary, "dump.rdb"),
               *command = scratch_printf(
                   "-p %d --yes remove %d", node_port(primary), node_port(cluster->nodes[1]));
    cluster_fill(cluster, "k", 10);
    node_expect(primary, "OK", "SAVE");
    slotctl_hold(
        scratch_printf("-p %d remove %d", node_port(primary), node_port(cluster->nodes[1])));
    shell_run(5000, NULL, "rm -f %s && mkdir %s", file, file);
    node_text(primary, "BGSAVE");
    wait_until(20000, node_info_is(primary, "rdb_last_bgsave_status", "err"));
    cr_assert(
        slotctl_release() == 1 && slotctl_printed("may have the only files"), "%s", slotctl_output);
    cr_expect(slotctl("%s", command) == 1 && slotctl_printed("may have the only files"), "%s",
        slotctl_output);
    shell_run(5000, NULL, "rmdir %s", file);
    node_expect(primary, "OK", "SAVE");
    cr_expect_eq(slotctl("%s", command), 0, "%s", slotctl_output);
}

Test(console_member_files, the_file_of_an_emptied_source_is_named_if_the_target_fails, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start_nodes(2, 0,
        "save 3600 1\nrepl-diskless-sync yes\nrepl-diskless-sync-delay 1000\n"
        "rename-command BGSAVE \"\"\n"); /* otherwise the target saves the keys */
    cluster_form_unevenly(cluster, 1);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *options = scratch_printf("-p %d", node_port(source));
    cluster_fill(cluster, "k", 1000);
    node_expect(source, "OK", "SAVE");
    node_expect(target, "OK", "SAVE");
    struct terminal *terminal =
        slotctl_ask(cluster, scratch_printf("reshard --to %d --range 0-99", node_port(target)));
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "has joined another shard");
    slotctl("%s status", options); /* must not discard the counts */
    node_kill(target);
    /* The error differs if the source became a replica before the move had counted its keys. */
    terminal_wait(terminal, 30000, "ended: 1");
    const char *screen = terminal_screen(terminal);
    cr_expect(strstr(screen, "all slots have moved, but") ||
                  strstr(screen, "became unreachable or was demoted"),
        "%s", screen);
    terminal_end(terminal);
    slotctl("%s --json check", options);
    cr_expect(slotctl_printed(scratch_printf("copy the files of %d", node_port(source))), "%s",
        slotctl_output);
    node_restart(target);
    cr_expect(wait_for(30000, slotctl_finds(options, "keys-lost", "warning", "may be lost")), "%s",
        slotctl_output);
    node_kill(target); /* a shutdown would wait for the replica */
}

Test(console_member_files, keys_that_only_a_leaving_node_has_saved_are_saved_again, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "save 3600 1\n");
    struct node *primary = cluster->nodes[0];
    int port = node_port(primary);
    cluster_fill(cluster, "k", 100);
    cr_expect_eq(slotctl("-p %d --yes remove %d", port, node_port(cluster->nodes[2])), 0, "%s",
        slotctl_output);
    cr_expect_eq(node_info_number(primary, "rdb_changes_since_last_save"), 0);
    slotctl("-p %d rebalance --weight %d=0 --dry-run", port, port);
    cr_expect(slotctl_printed("run BGSAVE after the keys have arrived"), "%s", slotctl_output);
}
