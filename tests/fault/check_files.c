/* slotd-check-aof and slotd-check-rdb, with files that a server has written. */
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <string.h>

TestSuite(check_files, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

#define SET(key) "*3\r\n$3\r\nSET\r\n$1\r\n" key "\r\n$1\r\nv\r\n" /* 27 bytes */
#define MULTI "*1\r\n$5\r\nMULTI\r\n"
#define EXEC "*1\r\n$4\r\nEXEC\r\n"
#define UNKNOWN "*3\r\n$3\r\nPUT\r\n$1\r\nb\r\n$1\r\nv\r\n"
#define MANIFEST "appendonlydir/appendonly.aof.manifest"

static struct node *node;

/* Runs the program in the folder of the node, with the answer as its input. */
static void expect_check(int code, const char *part, const char *answer, const char *command)
{
    const char *output, *arguments = strchr(command, ' ');
    int got = shell_run(60000, &output, "cd %s && exec -a slotd-check-%.3s %s%s <<<'%s'",
        node_folder(node), command, server_path(), arguments, answer);
    cr_expect_eq(got, code, "%s: exit code %d: %s", command, got, output);
    cr_expect_not_null(strstr(output, part), "%s: no \"%s\" in: %s", command, part, output);
}

/* Returns the path of the increment, which is empty. The base has two keys. */
static const char *start_node(void)
{
    if (!server_is_slotd())
        cr_skip_test("the programs of Redis have other texts");
    node = node_start("appendonly yes\n");
    node_expect(node, "2", "RPUSH list a b");
    node_expect(node, "1", "HSET hash field value");
    node_text(node, "BGREWRITEAOF");
    node_wait_aof_rewrite(node);
    node_expect(node, "OK", "SAVE");
    return node_path(node, "appendonlydir/appendonly.aof.2.incr.aof");
}

Test(check_files, an_unlisted_base_is_reported_and_kept, CASE_TEST)
{
    start_node();
    node_stop(node);
    cr_assert_eq(
        shell_run(20000, NULL, "cd %s && cp dump.rdb appendonlydir/appendonly.aof.3.base.rdb",
            node_folder(node)),
        0);
    expect_check(1, "3.base.rdb contains data", "", "aof " MANIFEST);
    node_restart(node);
    cr_expect(node_log_has(node, "renamed to appendonly.aof.3.base.rdb.unlisted-"));
}

Test(check_files, the_current_increment_is_not_taken_for_history, CASE_TEST)
{
    file_write_text(start_node(), SET("a"));
    shell_run(20000, NULL, "touch -d yesterday %s/appendonlydir/*.rdb", node_folder(node));
    file_write_text(node_path(node, MANIFEST), "file appendonly.aof.2.base.rdb seq 2 type b\n"
                                               "file appendonly.aof.1.base.rdb seq 1 type h\nfile "
                                               "appendonly.aof.2.incr.aof seq 2 type h\n");
    expect_check(1, "2.incr.aof as history", "", "aof " MANIFEST);
    /* Redis leaves this manifest after a rewrite with appendonly no, but then the base is newer. */
    shell_run(20000, NULL, "touch -d tomorrow %s/appendonlydir/*.rdb", node_folder(node));
    expect_check(0, "valid", "", "aof " MANIFEST);
}

Test(check_files, nothing_is_cut_off_if_the_copy_cannot_be_written, CASE_TEST)
{
    const char *increment = start_node(), *output;
    node_stop(node);
    file_write_text(increment, SET("a") "damage" SET("b"));
    long size = file_size(increment);
    shell_run(60000, &output,
        "cd %s && (ulimit -f 0; exec -a slotd-check-aof %s --fix " MANIFEST " < <(echo y)) | cat",
        node_folder(node), server_path());
    cr_expect_not_null(strstr(output, "cannot save the bytes before removing them"), "%s", output);
    cr_expect_eq(file_size(increment), size);
}

Test(check_files, fix_keeps_a_copy_and_lets_the_server_start)
{
    static const char removed[] = MULTI SET("b") "damage" SET("c") EXEC SET("d");
    const char *increment = start_node();
    const char *damaged = scratch_printf("%s%s", SET("a"), removed);
    expect_check(0, "valid RDB data, 2 keys", "", "aof " MANIFEST);
    file_write_text(increment, damaged);
    expect_check(1, "open for writing", "y", "aof --fix " MANIFEST);
    node_kill(node);

    const char *log = node_expect_refusal(node, NULL);
    const char *advice =
        scratch_printf("slotd-check-aof --fix --at 27 " MANIFEST " removes the remaining %zu bytes",
            strlen(removed));
    cr_expect_not_null(strstr(log, advice), "%s", log);
    cr_expect_not_null(strstr(log, "File names are relative to /"), "%s", log);
    const char *loss = scratch_printf(
        "at offset 27 keeps 1 command, and loses the last %zu bytes with about 5 commands",
        strlen(removed));
    expect_check(1, loss, "y", "aof " MANIFEST);
    expect_check(1, "was not changed", "", "aof --fix " MANIFEST);
    cr_assert_str_eq(file_read(increment, NULL), damaged);

    expect_check(
        0, "are in appendonlydir/appendonly.aof.2.incr.aof.cut-", "y", "aof --fix " MANIFEST);
    const char *copy;
    shell_run(60000, &copy, "cat %s.cut-*", increment);
    cr_expect_str_eq(copy, removed);
    node_restart(node);
    node_expect(node, "3", "DBSIZE");
}

Test(check_files, an_rdb_file_with_the_removed_keys_is_kept, CASE_TEST)
{
    const char *increment = start_node();
    node_expect(node, "OK", "MSET a v b v");
    node_expect(node, "OK", "SAVE");
    node_kill(node);
    file_write_text(increment, SET("a") "damage" SET("b"));
    expect_check(0, "was truncated", "y", "aof --fix " MANIFEST);
    node_restart(node);
    cr_expect(node_log_has(node, "That file was kept as"), "%s", node_log(node));
}

Test(check_files, a_command_that_fails_is_removed_only_at_its_offset)
{
    static const struct {
        const char *removed, *found; /* NULL: it is found only when it is executed */
    } faults[] = {
        { "*2\r\n$3\r\nSET\r\n$1\r\nb\r\n" SET("c"), "wrong number of arguments" },
        { EXEC SET("c"), "EXEC without MULTI" },
        { UNKNOWN, "unknown command" },
        { MULTI SET("b") UNKNOWN EXEC SET("c"), "If the command is intact" },
        { "*2\r\n$6\r\nSELECT\r\n$2\r\n99\r\n" SET("c"), NULL },
        { MULTI SET("b") "*2\r\n$4\r\nINCR\r\n$1\r\na\r\n" EXEC, NULL },
    };
    const char *fix = "aof --fix --at 27 " MANIFEST;
    const char *increment = start_node();
    for (size_t f = 0; f < sizeof faults / sizeof *faults; f++) {
        const char *damaged = scratch_printf("%s%s", SET("a"), faults[f].removed);
        node_kill(node);
        file_write_text(increment, damaged);
        const char *log = node_expect_refusal(node, NULL);
        cr_expect_not_null(strstr(log, scratch_printf("slotd-check-%s removes the remaining %zu",
                                           fix, strlen(faults[f].removed))),
            "%s", log);
        expect_check(faults[f].found != NULL, faults[f].found != NULL ? faults[f].found : "valid",
            "y", "aof --fix " MANIFEST);
        expect_check(1, "was not changed", "y", "aof --fix --at 28 " MANIFEST);
        cr_assert_str_eq(file_read(increment, NULL), damaged);
        expect_check(0, "at offset 27 keeps 1 command", "y", fix);
        node_restart(node);
        node_expect(node, "3", "DBSIZE");
    }
}

/* Redis writes the new name of a renamed command to the file. */
Test(check_files, the_logged_repair_keeps_renamed_commands)
{
    const char *increment = start_node();
    node_kill(node);
    node_add_config(node, "rename-command SET PUT\n");
    file_write_text(increment, MULTI UNKNOWN EXEC "damage");
    const char *log = node_expect_refusal(node, NULL);
    cr_expect_not_null(
        strstr(log, "--at 56 " MANIFEST " removes the remaining 6 bytes"), "%s", log);
    expect_check(0, "loses the last 6 bytes", "y", "aof --fix --at 56 " MANIFEST);
    node_restart(node);
    node_expect(node, "v", "GET b");
}

Test(check_files, fix_refuses_what_truncating_cannot_repair)
{
    const char *increment = start_node();
    const char *base = node_path(node, "appendonlydir/appendonly.aof.2.base.rdb");
    const char *later = "file later.incr.aof seq 3 type i\n";
    long size = file_size(base);
    node_kill(node);
    for (long offset = 0; offset >= -1; offset--) { /* the magic, and the checksum */
        file_flip(base, offset);
        expect_check(1, "--fix cannot repair this.", "y", "aof --fix " MANIFEST);
        cr_expect_null(strstr(node_expect_refusal(node, NULL), "--fix"), "%s", node_log(node));
        cr_assert_eq(file_size(base), size);
        file_flip(base, offset);
    }
    file_write_text(increment, SET("a") "*1\r\n$7\r\nNO.SUCH\r\n");
    expect_check(1, "offset 27: unknown command 'NO.SUCH'", "y", "aof --fix " MANIFEST);
    file_write_text(increment, SET("a") "*2\r\n$6\r\nXGROUP\r\n$6\r\nCREATX\r\n");
    expect_check(1, "offset 27: unknown subcommand of 'XGROUP'", "", "aof " MANIFEST);

    file_write_text(increment, SET("a") "*3\r\n$3");
    file_append(node_path(node, MANIFEST), later, strlen(later));
    expect_check(1, "later files", "y", "aof --fix " MANIFEST); /* which is missing */
    file_write_text(node_path(node, "appendonlydir/later.incr.aof"), SET("b"));
    expect_check(1, "later files", "y", "aof --fix " MANIFEST);
    cr_expect_eq(file_size(increment), 27 + 6);
    expect_check(1, "loses the last 6 bytes", "", scratch_printf("aof %s", increment));
    expect_check(1, "Specify the manifest", "", "aof appendonlydir");
    expect_check(1, "No such file", "", "aof appendonlydir/other.manifest");
    expect_check(2, "Usage", "", "aof --fix");
}

Test(check_files, rdb_file_is_read_to_its_end)
{
    start_node();
    const char *path = node_path(node, "dump.rdb");
    expect_check(0, "dump.rdb: valid RDB data, 2 keys", "", "rdb dump.rdb");
    struct node *replica = node_start(scratch_printf("replicaof 127.0.0.1 %d\n", node_port(node)));
    wait_until(20000, node_in_sync(replica, node));
    node_expect(node, "OK", "SAVE");
    expect_check(0, scratch_printf("repl-id %s, repl-offset ", node_info(node, "master_replid")),
        "", "rdb dump.rdb");
    file_flip(path, -1);
    expect_check(1, "checksum", "", "rdb dump.rdb");
    file_truncate(path, file_size(path) - 12);
    expect_check(1, "whose value begins at byte", "", "rdb dump.rdb");
}
