/* What is left on the disk after kill -9 and with a full disk. Acknowledged writes are not lost. */
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/small_disk.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <glob.h>
#include <stdio.h>
#include <unistd.h>

TestSuite(persistence, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

static const char *const always = "appendonly yes\nappendfsync always\n";

/* Kills the node again and again while clients write. */
Test(persistence, appendfsync_always_loses_no_write)
{
    struct node *node = node_start("%s", always);
    for (int turn = 0; turn < 8; turn++) {
        struct writer *writer = writer_start_node(node, NULL);
        writer_wait(writer, 200 + turn * 37, 60000);
        node_kill(node);
        writer_stop(writer);
        node_restart(node);
        cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0, "turn %d", turn);
        writer_free(writer);
        node_expect(node, "OK", "FLUSHALL");
    }
}

/* The same while BGREWRITEAOF runs. */
Test(persistence, appendfsync_always_loses_no_write_during_rewrites)
{
    struct node *node = node_start("%s", always);
    node_write_keys(node, 0, 5000);
    for (int turn = 0; turn < 6; turn++) {
        struct writer *writer = writer_start_node(node, NULL);
        writer_wait(writer, 50, 20000);
        node_expect(node, "Background append only file rewriting *", "BGREWRITEAOF");
        writer_wait(writer, 10 + turn * 60, 60000);
        node_kill(node);
        writer_stop(writer);
        node_restart(node);
        cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0, "turn %d", turn);
        node_expect_keys(node, 200);
        writer_free(writer);
    }
    node_expect(node, "value-4999", "GET k4999");
}

/* All writes that are at least two seconds old are there after kill -9. */
Test(persistence, appendfsync_everysec_loses_two_seconds_at_most)
{
    struct node *node = node_start("appendonly yes\nappendfsync everysec\n");
    struct writer *writer = writer_start_node(node, &(struct writer_options){ .pause_us = 5000 });
    writer_wait(writer, 200, 20000);
    int64_t until = now_ms();
    wait_until(10000, now_ms() >= until + 2000);
    node_kill(node);
    writer_stop(writer);
    node_restart(node);
    cr_expect_eq(writer_count_lost(writer, until), 0);
    writer_free(writer);
}

static void expect_changes_of_replica_to_survive(const char *config, void (*change)(struct node *))
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start("%s%s", always, config);
    node_expect(primary, "OK", "SET counter 100");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    node_wait_aof_rewrite(replica);
    long long rewrites = node_info_number(replica, "aof_rewrites");
    change(replica);
    node_expect(replica, "OK", "REPLICAOF NO ONE");
    node_expect(replica, "1", "INCR counter");
    wait_until(20000, node_info_number(replica, "aof_rewrites") > rewrites);
    node_wait_aof_rewrite(replica);
    node_kill(replica);
    node_restart(replica);
    node_expect(replica, "1", "GET counter");
}

static void reset_counter(struct node *replica)
{
    node_expect(replica, "OK", "SET counter 0");
}

static void evict_counter(struct node *replica)
{
    node_expect(replica, "OK", "CONFIG SET maxmemory-policy allkeys-random maxmemory 1");
    wait_until(20000, node_integer(replica, "DBSIZE") == 0);
    node_expect(replica, "OK", "CONFIG SET maxmemory 0");
}

Test(persistence, promoted_replica_rewrites_its_aof_after_changes_of_its_own, VARIANT_TEST)
{
    expect_changes_of_replica_to_survive("replica-read-only no\n", reset_counter);
    expect_changes_of_replica_to_survive("replica-ignore-maxmemory no\n", evict_counter);
}

/* redis-server starts empty here, and a later save replaces the RDB file. */
Test(persistence, rdb_file_is_loaded_where_there_is_no_aof_yet)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server starts without data");
    struct node *node = node_start("save 3600 1\n");
    node_write_keys(node, 0, 200);
    node_stop(node);
    node_add_config(node, "appendonly yes\n");
    node_restart(node);
    node_expect(node, "200", "DBSIZE");
    node_wait_aof_rewrite(node);
    node_write_keys(node, 200, 10);
    node_kill(node);
    cr_assert_eq(unlink(node_path(node, "dump.rdb")), 0);
    node_restart(node);
    node_expect(node, "210", "DBSIZE");
}

/* Clients write during three rewrites: no write fails, and the new files have all of them. */
Test(persistence, aof_rewrites_fail_no_write)
{
    struct node *node = node_start("appendonly yes\n");
    node_write_keys(node, 0, 50000);
    struct writer *writer = writer_start_node(node, NULL);
    writer_wait(writer, 500, 20000);
    int64_t start = now_ms();
    for (int turn = 0; turn < 3; turn++) {
        node_expect(node, "Background append only file rewriting *", "BGREWRITEAOF");
        wait_until(30000, node_info_number(node, "aof_rewrite_in_progress") == 0);
        cr_expect_str_eq(node_info(node, "aof_last_bgrewrite_status"), "ok");
    }
    writer_wait(writer, 500, 20000);
    writer_stop(writer);
    fprintf(stderr, "three rewrites: longest time without a write %lld ms\n",
        (long long)writer_longest_outage(writer, start, now_ms(), 0, 16383));
    struct writer_report report = writer_report(writer);
    cr_expect_eq(report.errors, 0, "%ld errors, the first: %s", report.errors, report.first_error);
    node_stop(node);
    node_restart(node);
    cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0);
    cr_expect_eq(node_integer(node, "EXISTS k0"), 1);
    node_expect(node, "value-49999", "GET k49999");
    writer_free(writer);
}

Test(persistence, rdb_file_may_have_the_longest_name, CASE_TEST)
{
    struct node *node = node_start("enable-protected-configs yes\ndbfilename %0255d\n", 0);
    node_expect(node, "-ERR CONFIG SET failed*", "CONFIG SET dbfilename %0256d", 0);
    node_expect(node, "OK", "SET k v");
    node_expect(node, "OK", "SAVE");
    node_kill(node);
    node_restart(node);
    node_expect(node, "v", "GET k");
}

/* It may be large, and the disk full. */
Test(persistence, killed_save_leaves_no_file_behind)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server leaves them");
    struct node *node =
        node_start("%senable-debug-command yes\nrdb-key-save-delay 10000\n", always);
    static const char *const saves[] = { "BGSAVE", "BGREWRITEAOF" };
    for (int i = 0; i < 2; i++) {
        node_expect(node, "OK", "DEBUG POPULATE 5000 %s 100", saves[i]);
        node_expect(node, "Background *", saves[i]);
        wait_until(20000, file_find(node_folder(node), ".part") != NULL);
        node_kill(node);
        cr_assert_not_null(file_find(node_folder(node), ".part"));
        node_restart(node);
        cr_expect_null(file_find(node_folder(node), ".part"), "after %s", saves[i]);
    }
}

Test(persistence, aof_is_rewritten_when_it_has_grown)
{
    struct node *node = node_start(
        "appendonly yes\nauto-aof-rewrite-percentage 100\nauto-aof-rewrite-min-size 100kb\n");
    for (int turn = 0; turn < 20; turn++)
        node_write_keys(node, 0, 1000);
    wait_until(20000, file_find(node_path(node, "appendonlydir"), ".base.rdb") != NULL &&
                          file_find(node_path(node, "appendonlydir"), ".1.base.rdb") == NULL);
    node_kill(node);
    node_restart(node);
    node_expect(node, "1000", "DBSIZE");
}

/* Monitoring depends on the status, and automatic rewrites must not be repeated without a pause. */
Test(persistence, rewrite_that_cannot_create_its_file_counts_as_failed)
{
    struct node *node = node_start("appendonly yes\n");
    folder_remove(node_path(node, "appendonlydir"));
    node_text(node, "BGREWRITEAOF");
    wait_until(20000, node_info_is(node, "aof_last_bgrewrite_status", "err"));
    cr_expect_eq(node_info_number(node, "aof_rewrites_consecutive_failures"), 1);
    node_kill(node);
}

/* As in Redis, BGREWRITEAOF makes the files although appendonly is off. */
Test(persistence, aof_can_be_written_while_it_is_off)
{
    struct node *node = node_start("");
    node_write_keys(node, 0, 1000);
    node_expect(node, "Background append only file rewriting started", "BGREWRITEAOF");
    wait_until(20000,
        node_info_number(node, "aof_rewrites") == 1 && node_info_number(node, "aof_enabled") == 0);
    node_kill(node);
    node_add_config(node, "appendonly yes\n");
    node_restart(node);
    node_expect_keys(node, 1000);
}

/* names: what follows "appendonly.aof." in each name, in alphabetical order. */
static void expect_aof_files(struct node *node, const char *names)
{
    const char *prefix = node_path(node, "appendonlydir/appendonly.aof."), *found = "";
    glob_t files = {};
    glob(scratch_printf("%s*", prefix), 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++)
        found = scratch_printf("%s%s%s", found, i ? " " : "", files.gl_pathv[i] + strlen(prefix));
    globfree(&files);
    cr_expect_str_eq(found, names);
}

/* A rewrite of Valkey with `appendonly no` leaves no increment but those of the history. */
Test(persistence, replaced_aof_files_can_be_kept)
{
    struct node *node = node_start("appendonly yes\naof-disable-auto-gc yes\n");
    node_write_keys(node, 0, 100);
    node_expect(node, "Background append only file rewriting started", "BGREWRITEAOF");
    wait_until(20000, node_info_number(node, "aof_rewrites") == 1);
    node_kill(node);
    expect_aof_files(node, "1.base.rdb 1.incr.aof 2.base.rdb 2.incr.aof manifest");
    remove(node_path(node, "appendonlydir/appendonly.aof.2.incr.aof"));
    file_write_text(node_path(node, "appendonlydir/appendonly.aof.manifest"),
        "file appendonly.aof.2.base.rdb seq 2 type b\nfile appendonly.aof.1.incr.aof seq 1 type h\n"
        "file appendonly.aof.1.base.rdb seq 1 type h\n");
    node_restart(node);
    node_expect_keys(node, 100);
    expect_aof_files(node, "1.base.rdb 1.incr.aof 2.base.rdb 2.incr.aof manifest");
    node_expect(node, "OK", "CONFIG SET aof-disable-auto-gc no");
    expect_aof_files(node, "2.base.rdb 2.incr.aof manifest");
}

/* The node already has data when it happens. */
Test(persistence, aof_can_be_turned_on_and_off)
{
    struct node *node = node_start("");
    node_write_keys(node, 0, 1000);
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    wait_until(20000, node_info_number(node, "aof_rewrite_in_progress") == 0 &&
                          file_find(node_path(node, "appendonlydir"), ".manifest") != NULL);
    node_write_keys(node, 1000, 10);
    node_expect(node, "OK", "CONFIG REWRITE");
    node_stop(node);
    node_restart(node);
    node_expect(node, "1010", "DBSIZE");
    node_expect(node, "OK", "CONFIG SET appendonly no");
    node_expect(node, "[appendonly, no]", "CONFIG GET appendonly");
}

/* Writes are refused, no acknowledged one is lost, and the node accepts writes again when there is
 * room. */
Test(persistence, full_disk_refuses_writes_and_loses_none)
{
    const char *disk = small_disk_mount(2048);
    struct node *node = node_start("dir %s\n%sauto-aof-rewrite-percentage 0\n", disk, always);
    const char *value = scratch_printf("%1000s", "x"), *reply;
    int written = 0;
    do
        reply = node_try(node, "SET k%d %s", written++, value);
    while (reply != NULL && strcmp(reply, "OK") == 0 && written < 4000);
    if (!server_is_slotd() && reply == NULL) {
        /* With appendfsync always redis-server exits; slotd must not. */
        node_wait_exit(node, 10000);
        return;
    }
    /* The write that met the full disk gets an error as well as the next ones. */
    cr_assert_not_null(reply, "the connection broke:\n%s", node_log(node));
    cr_expect_eq(strncmp(reply, "-MISCONF ", 9), 0, "%s", reply);
    /* As in Redis, so that monitoring notices it. */
    wait_until(10000, strncmp(node_text(node, "PING"), "-MISCONF ", 9) == 0);
    node_expect(node, "-MISCONF *", "SET again 1");
    node_expect(node, value, "GET k0");
    cr_expect_str_eq(node_info(node, "aof_last_write_status"), "err");
    small_disk_resize(disk, 8192);
    wait_until(10000, strcmp(node_text(node, "SET again 1"), "OK") == 0);
    node_kill(node);
    node_restart(node);
    for (int i = 0; i < written - 1; i++)
        node_expect(node, value, "GET k%d", i);
    node_expect(node, "1", "GET again");
}

/* CONFIG SET appendonly no has to wait for the disk. Only the client that sent it waits. */
Test(persistence, aof_can_be_turned_off_while_the_disk_is_full)
{
    enum { OTHERS = 8 };
    if (!server_is_slotd())
        cr_skip_test("redis-server does not wait for the disk to be written");
    const char *disk = small_disk_mount(2048);
    struct node *node = node_start("dir %s\nappendonly yes\nauto-aof-rewrite-percentage 0\n", disk);
    const char *value = scratch_printf("%1000s", "x"), *reply;
    struct raw *others[OTHERS], *raw = raw_open(node_port(node));
    int written = 0;
    do
        reply = node_try(node, "SET k%d %s", written++, value);
    while (reply != NULL && strcmp(reply, "OK") == 0 && written < 8000);
    node_expect(node, "-MISCONF *", "SET again 1");
    for (int i = 0; i < OTHERS; i++)
        others[i] = raw_open(node_port(node));
    raw_send_text(raw, "CONFIG SET appendonly no\r\n");
    int64_t start = now_ms();
    cr_expect_eq(raw_read_reply(raw, 300).len, 0, "CONFIG SET did not wait for the disk");
    for (int i = 0; i < OTHERS; i++)
        raw_expect(others[i], "$1\r\nx\r\n", "GETRANGE k0 999 999");
    cr_expect_lt(now_ms() - start, wait_limit(5000), "other clients had to wait");
    node_expect(node,
        "-ERR CONFIG SET failed (possibly related to argument 'appendonly') - the "
        "append-only file is being enabled or disabled. Try again in a moment",
        "CONFIG SET appendonly yes");
    raw_expect_next(raw, "+OK\r\n");
    wait_until(5000, strcmp(node_text(node, "SET again 1"), "OK") == 0);
    cr_expect_str_eq(node_info(node, "aof_enabled"), "0");
    for (int i = 0; i < OTHERS; i++)
        raw_close(others[i]);
    raw_close(raw);
}

/* BGSAVE has failed: writes are refused, and PING replies with the error, so that monitoring
 * notices it. */
Test(persistence, failed_snapshot_stops_writes)
{
    static const char refused[] =
        "-MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist "
        "to disk. Commands that may modify the data set are disabled, because this instance is "
        "configured to report errors during writes if RDB snapshotting fails "
        "(stop-writes-on-bgsave-error option). Please check the Redis logs for details about the "
        "RDB error.";
    struct node *node = node_start("save 1000 1\n");
    node_expect(node, "OK", "SET k 1");
    folder_make(node_path(node, "dump.rdb"));
    node_expect(node, "Background saving started", "BGSAVE");
    wait_until(10000, strcmp(node_info(node, "rdb_last_bgsave_status"), "err") == 0);
    node_expect(node, refused, "SET k 2");
    node_expect(node, refused, "PING");
    node_expect(node, refused, "PING x");
    node_expect(node, "OK", "MULTI");
    node_expect(node, refused, "PING");
    node_expect(node, "-EXECABORT Transaction discarded because of previous errors.", "EXEC");
    node_expect(node, "x", "ECHO x");
    node_expect(node, "1", "GET k");
    node_expect(node, "OK", "CONFIG SET stop-writes-on-bgsave-error no");
    node_expect(node, "PONG", "PING");
    node_expect(node, "OK", "CONFIG SET stop-writes-on-bgsave-error yes");
    node_expect(node, refused, "PING");
    node_expect(node, "OK", "CONFIG SET save %s", "");
    node_expect(node, "PONG", "PING");
    folder_remove(node_path(node, "dump.rdb"));
    node_expect(node, "Background saving started", "BGSAVE");
    wait_until(10000, strcmp(node_info(node, "rdb_last_bgsave_status"), "ok") == 0);
    node_expect(node, "PONG", "PING");
    node_expect(node, "OK", "SET k 2");
}
