/* A file that can't be examined is never mistaken for a missing or an empty one. */
#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <string.h>

TestSuite(io_errors, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum { LIMIT_MS = 20000 };

/* The node has the key "old". Nothing is wrong with its host until bad_host_change. */
static struct node *start_node(const char *config)
{
    if (!server_is_slotd())
        cr_skip_test("the server under test is not slotd");
    bad_host_begin((struct bad_host){});
    struct node *node = node_start("%s", config);
    bad_host_end();
    node_expect(node, "OK", "SET old value");
    return node;
}

static void expect_refusal(struct node *node, struct bad_host host, const char *text)
{
    bad_host_begin(host);
    const char *log = node_expect_refusal(node, NULL);
    bad_host_end();
    cr_expect_not_null(strstr(log, text), "%s", log);
}

/* Makes the node a replica of a new primary, which has the key "new". */
static void replicate(struct node *node)
{
    struct node *primary = node_start("%s", "");
    node_expect(primary, "OK", "SET new value");
    node_expect(node, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
}

Test(io_errors, prevent_a_start_that_could_overwrite_data)
{
    struct node *node = start_node("appendonly yes\n");
    node_expect(node, "OK", "CONFIG SET appendonly no");
    node_expect(node, "OK", "SET new value");
    wait_until(LIMIT_MS, node_info_is(node, "aof_enabled", "0"));
    node_expect(node, "OK", "SAVE");
    node_stop(node);
    cr_assert_eq(
        shell_run(LIMIT_MS, NULL, "touch -d '1 minute' '%s'", node_path(node, "dump.rdb")), 0);
    expect_refusal(node, (struct bad_host){ .failing = "readdir *" }, "cannot list");
    expect_refusal(node, (struct bad_host){ .failing = "stat *.replaced-*" }, "cannot be kept");
    for (int i = 0; !node_log_has(node, "cannot open the file"); i++) /* the last is for writing */
        expect_refusal(node, (struct bad_host){ .failing = "stat *.incr.aof", .successes = i },
            "cannot read the size");
    node_restart(node);
    node_expect(node, "value", "GET old");
}

Test(io_errors, do_not_make_config_rewrite_start_from_an_empty_file)
{
    struct node *node = start_node("# a comment\n");
    bad_host_change((struct bad_host){ .failing = "stat *" });
    node_expect(node, "OK", "CONFIG REWRITE");
    cr_expect_not_null(strstr(file_read(node_info(node, "config_file"), NULL), "# a comment"));
}

Test(io_errors, do_not_leave_the_aof_off_after_a_full_sync)
{
    struct node *node = start_node("appendonly yes\n");
    node_expect(node, "1", "DEL old"); /* so that it saves no copy */
    bad_host_change((struct bad_host){ .failing = "open ." });
    replicate(node);
    wait_until(LIMIT_MS, node_info_is(node, "aof_last_write_status", "err"));
    node_expect(node, "OK", "REPLICAOF NO ONE");
    cr_expect_not_null(strstr(node_text(node, "SHUTDOWN NOW"), "Errors trying to SHUTDOWN"));
    bad_host_change((struct bad_host){});
    wait_until(LIMIT_MS, node_info_is(node, "aof_last_write_status", "ok"));
    node_wait_aof_rewrite(node);
    node_kill(node);
    node_restart(node);
    node_expect(node, "value", "GET new");
}

/* The snapshot is opened three times: for a check, for its auxiliary fields, and to load it. */
Test(io_errors, in_a_snapshot_leave_the_previous_file_in_place)
{
    for (int successes = 1; successes <= 2; successes++) {
        struct node *node = start_node("save 3600 1\nshutdown-on-sigterm save\n");
        node_expect(node, "OK", "SAVE");
        bad_host_change((struct bad_host){ .failing = "open unloaded-*", .successes = successes });
        replicate(node);
        wait_until(LIMIT_MS,
            node_log_has(node, successes == 1 ? "keeps its old data" : "has no data now"));
        if (successes == 2) {
            cr_expect_not_null(strstr(node_text(node, "BGREWRITEAOF"), "ERR"));
            cr_expect_not_null(strstr(node_text(node, "CONFIG SET appendonly yes"), "ERR"));
        }
        node_stop(node);
        node_restart(node);
        node_expect(node, "value", "GET old");
    }
}

Test(io_errors, in_a_snapshot_do_not_let_an_empty_primary_replace_the_files, CASE_TEST)
{
    struct node *node = start_node("save 3600 1\n");
    struct node *primary = node_start("enable-debug-command yes\n");
    node_expect(node, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    node_expect(primary, "OK", "SET key value");
    wait_until(LIMIT_MS, node_in_sync(node, primary));
    node_expect(node, "OK", "SAVE");
    bad_host_change((struct bad_host){ .failing = "open unloaded-*", .successes = 2 });
    node_expect(primary, "OK", "DEBUG CHANGE-REPL-ID");
    node_expect(primary, "*", "CLIENT KILL TYPE replica");
    wait_until(LIMIT_MS, node_log_has(node, "has no data now"));
    node_kill(primary);
    bad_host_change((struct bad_host){});
    node_restart(primary);
    wait_until(LIMIT_MS, node_log_has(node, "Restart this replica"));
    node_kill(node);
    node_kill(primary);
    node_restart(node);
    node_expect(node, "value", "GET key");
}

/* It would otherwise be elected, although it has been missing writes ever since. */
Test(io_errors, in_storing_a_snapshot_count_as_refused_writes, CASE_TEST)
{
    struct node *node = start_node("");
    bad_host_change((struct bad_host){ .failing = "open temp-full-sync-*" });
    replicate(node);
    wait_until(LIMIT_MS, node_info_is(node, "master_writes_refused", "1"));
    bad_host_change((struct bad_host){});
    wait_until(LIMIT_MS, node_info_is(node, "master_link_status", "up"));
    cr_expect_null(strstr(node_text(node, "INFO replication"), "master_writes_refused"));
}

/* The file has an annotation among the bytes that are written again after the failed fsync. */
Test(io_errors, in_an_fsync_cut_nothing_from_the_append_only_file, CASE_TEST)
{
    struct node *node = start_node("appendonly yes\naof-timestamp-enabled yes\nappendfsync no\n");
    node_expect(node, "OK", "SET new value");
    bad_host_change((struct bad_host){ .failing = "fdatasync *" });
    node_expect(node, "OK", "CONFIG SET appendfsync everysec");
    wait_until(LIMIT_MS, node_info_is(node, "aof_last_write_status", "err"));
    node_kill(node);
    node_restart(node);
    node_expect(node, "2", "EXISTS old new");
}
