/* WAITAOF: waits until a write is synced to the disk, of this node and of its replicas. */
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

TestSuite(waitaof, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

Test(waitaof, waits_for_the_local_fsync)
{
    struct node *node = node_start("cluster-enabled no\nappendonly yes\nappendfsync everysec\n");
    node_expect(node, "OK", "SET k v");
    node_expect(node, "[1, 0]", "WAITAOF 1 0 10000");
    node_expect(node, "[1, 0]", "WAITAOF 0 0 0");
    node_expect(node, "[1, 0]", "WAITAOF 1 1 50");
    node_expect(node, "OK", "CONFIG SET appendfsync always");
    node_expect(node, "OK", "SET k w");
    node_expect(node, "[1, 0]", "WAITAOF 1 0 0");
    node_expect(node, "OK", "CONFIG SET appendonly no");
    node_expect(node, "OK", "SET k x");
    node_expect(node, "[0, 0]", "WAITAOF 0 1 20");
    node_expect(node, "-ERR WAITAOF cannot be used when numlocal is set but appendonly is *",
        "WAITAOF 1 0 0");
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    node_expect(node, "OK", "MULTI");
    node_expect(node, "QUEUED", "CONFIG SET appendonly no");
    node_expect(node, "QUEUED", "SETRANGE long 8000000 x"); /* takes a moment */
    node_expect(node, "QUEUED", "CONFIG SET appendonly yes");
    node_expect(node, "[OK, 8000001, OK]", "EXEC");
    node_expect(node, "OK", "SET k y");
    node_expect(node, "[1, 0]", "WAITAOF 1 0 10000");
}

Test(waitaof, times_out_without_fsync)
{
    struct node *node = node_start("cluster-enabled no\nappendonly yes\nappendfsync no\n");
    node_expect(node, "OK", "SET k v");
    node_expect(node, "[0, 0]", "WAITAOF 1 0 100");
    node_expect(node, "-ERR value is out of range, must be between 0 and 1", "WAITAOF 2 0 0");
    node_expect(node, "-ERR value is out of range, must be between 0 and 1", "WAITAOF -1 0 0");
    node_expect(node, "-ERR value is out of range, must be positive", "WAITAOF 1 -1 0");
    node_expect(node, "-ERR value is not an integer or out of range", "WAITAOF x 1 0");
    node_expect(node, "-ERR value is not an integer or out of range", "WAITAOF 1 x 0");
    node_expect(node, "-ERR timeout is negative", "WAITAOF 1 1 -1");
    node_expect(node, "-ERR timeout is not an integer or out of range", "WAITAOF 1 1 x");
    node_expect(node, "-ERR wrong number *", "WAITAOF 1 1");
    node_expect(node, "OK", "MULTI");
    node_expect(node, "QUEUED", "WAITAOF 1 1 0");
    node_expect(node, "[[0, 0]]", "EXEC");

    struct raw *waiting = raw_open(node_port(node));
    raw_expect(waiting, "+OK\r\n", "SET k w");
    raw_send_text(waiting, "WAITAOF 1 0 0\r\n");
    wait_until(10000, node_info_number(node, "blocked_clients") == 1);
    node_expect(node, "OK", "CONFIG SET appendonly no");
    cr_expect_str_eq(raw_escape(raw_read_reply(waiting, 10000)),
        "-ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.\\r\\n");
    raw_close(waiting);
}

Test(waitaof, counts_replicas_that_have_synced)
{
    struct node *node = node_start("cluster-enabled no\nappendonly no\n");
    struct node *none = node_start_replica(node, "appendonly no\n");
    struct node *one = node_start_replica(node, "appendonly yes\nappendfsync everysec\n");
    struct node *two = node_start_replica(node, "appendonly yes\nappendfsync always\n");
    struct node *replicas[] = { none, one, two };
    for (int i = 0; i < 3; i++)
        wait_until(20000, node_info_is(replicas[i], "master_link_status", "up"));
    node_expect(node, "OK", "SET k v");
    node_expect(node, "[0, 2]", "WAITAOF 0 2 20000");
    node_expect(node, "[0, 2]", "WAITAOF 0 3 1500");
    node_expect(node, "3", "WAIT 3 10000");
    node_expect(none, "-ERR WAITAOF cannot be used with replica instances. *", "WAITAOF 0 0 0");
    node_kill(two);
    node_expect(node, "OK", "SET k w");
    node_expect(node, "[0, 1]", "WAITAOF 0 1 20000");
    node_expect(one, "w", "GET k");
}

/* A blocked client gets an error when the AOF is turned off, and when the node becomes a
 * replica. */
Test(waitaof, ends_when_the_aof_or_the_primary_role_ends)
{
    struct node *other = node_start("cluster-enabled no\n");
    struct node *node = node_start("cluster-enabled no\nappendonly yes\nappendfsync no\n");
    struct raw *raw = raw_open(node_port(node));
    for (int turn = 0; turn < 2; turn++) {
        raw_send_text(raw, "SET k v\r\n");
        raw_read_reply(raw, 10000);
        raw_send_text(raw, "WAITAOF 1 1 0\r\n");
        node_wait_blocked(node, 1);
        if (turn == 0)
            node_expect(node, "OK", "CONFIG SET appendonly no");
        else
            node_expect(node, "OK", "REPLICAOF 127.0.0.1 %d", node_port(other));
        struct bytes got = raw_read_reply(raw, 10000);
        const char *expected = turn == 0 ? "-ERR WAITAOF cannot be used when" : "-UNBLOCKED";
        cr_expect(got.len > strlen(expected) && !memcmp(got.data, expected, strlen(expected)), "%s",
            raw_escape(got));
        if (turn == 0)
            node_expect(node, "OK", "CONFIG SET appendonly yes");
    }
    raw_close(raw);
}

/* Turns the AOF on, and expects that the two keys survive a kill. */
static void expect_aof_keeps_keys(struct node *node)
{
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    node_expect(node, "OK", "SET later v");
    node_expect(node, "[1, 0]", "WAITAOF 1 0 20000");
    node_expect(node, "OK", "CONFIG REWRITE");
    node_kill(node);
    node_restart(node);
    node_expect(node, "2", "EXISTS k later");
}

Test(waitaof, the_file_follows_dir_and_is_not_left_behind)
{
    struct node *node = node_start(
        "cluster-enabled no\nappendonly yes\nappendfsync always\nenable-protected-configs yes\n");
    const char *dir = node_path(node, "new"),
               *foreign = "new/appendonlydir/appendonly.aof.1.incr.aof";
    cr_assert(mkdir(dir, 0755) == 0 && mkdir(node_path(node, "new/appendonlydir"), 0755) == 0);
    FILE *file = fopen(node_path(node, foreign), "w");
    cr_assert(file && fputs("the data of another server", file) >= 0 && fclose(file) == 0);
    node_expect(node, "OK", "SET k v");
    cr_assert(strstr(node_text(node, "CONFIG SET dir %s", dir), "Turn appendonly off first"));
    node_expect(node, "OK", "CONFIG SET dir .");
    node_expect(node, "OK", "CONFIG SET appendonly no");
    node_expect(node, "OK", "CONFIG SET dir %s", dir);
    expect_aof_keeps_keys(node);
    glob_t kept;
    cr_assert_eq(
        glob(node_path(node, "new/appendonlydir.replaced-*/*.incr.aof"), 0, NULL, &kept), 0);
    globfree(&kept);
}

/* An undone change could not return to a deleted directory, so this shows that none was made. */
Test(waitaof, dir_changes_only_if_it_is_accepted_even_after_it_was_deleted, CASE_TEST)
{
    struct node *node = node_start("cluster-enabled no\nenable-protected-configs yes\n");
    const char *dir = node_path(node, "data"), *other = node_path(node, "other");
    cr_assert(mkdir(dir, 0755) == 0 && mkdir(other, 0755) == 0);
    node_expect(node, "OK", "CONFIG SET dir %s", dir);
    node_expect(node, "-ERR*", "CONFIG SET dir %s appendonly yes bind 192.0.2.1", other);
    node_expect(node, scratch_printf("[dir, %s]", dir), "CONFIG GET dir");
    wait_until(20000, node_info_is(node, "aof_enabled", "0") &&
                          strcmp(node_text(node, "CONFIG SET appendonly yes"), "OK") == 0);
    node_wait_aof_rewrite(node);
    cr_assert_eq(shell_run(5000, NULL, "rm -r %s", dir), 0);
    node_expect(node, "-ERR*", "CONFIG SET dir %s", other);
    node_expect(node, scratch_printf("[dir, %s]", dir), "CONFIG GET dir");
    cr_assert_eq(mkdir(dir, 0755), 0);
    node_expect(node, "OK", "CONFIG SET appendonly no");
    node_expect(node, "OK", "CONFIG SET dir %s", dir);
    node_expect(node, "OK", "SAVE");
    cr_expect(file_exists(node_path(node, "data/dump.rdb")));
}

/* A save that has begun ends in the old directory. */
Test(waitaof, nodes_conf_follows_dir_and_a_running_save_does_not, CASE_TEST)
{
    struct node *node = node_start("cluster-enabled yes\nenable-protected-configs yes\n"
                                   "enable-debug-command yes\nrdb-key-save-delay 100000\n");
    cr_assert_eq(mkdir(node_path(node, "new"), 0755), 0);
    node_expect(node, "OK", "DEBUG POPULATE 1000");
    node_expect(node, "Background saving started", "BGSAVE");
    node_expect(node, "OK", "CONFIG SET dir %s", node_path(node, "new"));
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 0");
    node_expect(node, "OK", "CLUSTER SAVECONFIG");
    wait_until(20000, node_info_is(node, "rdb_bgsave_in_progress", "0"));
    cr_expect(file_exists(node_path(node, "dump.rdb")));
    cr_expect(file_exists(node_path(node, "new/nodes.conf")));
}

Test(waitaof, the_file_is_rewritten_in_a_renamed_directory, CASE_TEST)
{
    struct node *node = node_start("appendonly yes\n");
    const char *folder = node_folder(node), *moved = scratch_printf("%s.moved", folder);
    cr_assert_eq(rename(folder, moved), 0);
    node_expect(node, "Background append only file rewriting started", "BGREWRITEAOF");
    wait_until(20000, node_info_is(node, "aof_rewrite_in_progress", "0"));
    cr_expect_not_null(strstr(node_text(node, "CONFIG GET dir"), ".moved]"));
    cr_assert_eq(rename(moved, folder), 0);
    cr_expect(node_info_is(node, "aof_last_bgrewrite_status", "ok"));
}

Test(waitaof, a_missing_directory_is_created_again)
{
    struct node *node = node_start("cluster-enabled no\nappendonly yes\nappendfsync always\n");
    node_expect(node, "OK", "SET k v");
    cr_assert_eq(rename(node_path(node, "appendonlydir"), node_path(node, "gone")), 0);
    node_expect(node, "OK", "MULTI");
    node_expect(node, "QUEUED", "CONFIG SET appendonly no");
    node_expect(node, "QUEUED", "CONFIG SET appendonly yes");
    cr_assert(strstr(node_text(node, "EXEC"), "was deleted or replaced"));
    node_expect(node, "OK", "CONFIG SET appendonly no"); /* waits until it is off */
    expect_aof_keeps_keys(node);
}
