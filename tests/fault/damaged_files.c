/* A file that cannot be read is refused, reported in the log, and kept. */
#include "common/buffer.h"
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utime.h>

TestSuite(damaged_files, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

static const char *const always = "appendonly yes\nappendfsync always\n";

/* The path of the AOF increment that is currently being written. */
static char *aof_file(struct node *node)
{
    char *path = file_find(node_path(node, "appendonlydir"), ".incr.aof");
    cr_assert_not_null(path, "no .incr.aof in %s", node_folder(node));
    return path;
}

/* What was cut off is in a file that the log names. */
static void expect_copy_of_end(struct node *node, int missing)
{
    enum { NAME_END = 18 }; /* ".cut-" and a time in ms */
    const char *name = NULL;
    for (const char *at = node_log(node); (at = strstr(at, ".cut-")) != NULL; at++)
        name = at;
    cr_assert_not_null(name, "%s", node_log(node));
    const char *end = scratch_printf("%.*s", NAME_END, name);
    char *path = file_find(node_path(node, "appendonlydir"), end);
    cr_assert_not_null(path, "%s", end);
    const char *expected = scratch_printf("\r\nk%d\r\n", 100 - missing);
    cr_expect_not_null(strstr(file_read(path, NULL), expected), "%s", file_read(path, NULL));
}

/* The last command is incomplete, as after a power failure: it is dropped with a line in the log,
 * and all others are loaded. */
Test(damaged_files, truncated_aof_is_loaded_up_to_its_last_command)
{
    struct node *node = node_start("%s", always);
    node_write_keys(node, 0, 100);
    node_kill(node);
    const char *path = aof_file(node);
    for (int cut = 1; cut <= 3; cut++) {
        file_truncate(path, file_size(path) - cut);
        node_restart(node);
        node_expect(node, scratch_printf("%d", 100 - cut), "DBSIZE");
        node_expect_keys(node, 100 - cut);
        cr_expect(node_log_has(node, "runcat") || node_log_has(node, "truncated"),
            "the log does not mention it:\n%s", node_log(node));
        if (server_is_slotd())
            expect_copy_of_end(node, cut);
        node_kill(node);
    }
    node_restart(node);
    node_write_keys(node, 200, 10);
    node_kill(node);
    node_restart(node);
    node_expect(node, "value-209", "GET k209");
    node_expect(node, "107", "DBSIZE");
}

Test(damaged_files, truncated_aof_is_refused_without_aof_load_truncated)
{
    struct node *node = node_start("%saof-load-truncated no\n", always);
    node_write_keys(node, 0, 100);
    node_kill(node);
    const char *path = aof_file(node);
    long size = file_size(path) - 5;
    file_truncate(path, size);
    node_expect_refusal(node, NULL);
    cr_expect_eq(file_size(path), size, "the file was changed");
}

/* As git does with text files. The whole file looks like one long line then. */
Test(damaged_files, aof_with_converted_line_ends_is_refused)
{
    struct node *node = node_start("%s", always);
    node_write_keys(node, 0, 100);
    node_kill(node);
    char *path = aof_file(node);
    cr_assert_eq(shell_run(10000, NULL, "sed -i 's/\\r$//' '%s'", path), 0);
    long size = file_size(path);
    const char *log = node_expect_refusal(node, NULL);
    cr_expect(strstr(log, "offset 0") && strstr(log, "Use the original file"), "%s", log);
    cr_expect_eq(file_size(path), size, "the file was changed");
}

/* The log names the file and the offset of the error, and the file is left as it is. */
Test(damaged_files, aof_damaged_in_the_middle_is_refused)
{
    struct node *node = node_start("%s", always);
    node_write_keys(node, 0, 100);
    node_kill(node);
    char *path = aof_file(node);
    size_t len;
    char *data = file_read(path, &len);
    char *record = memmem(data, len, "*3\r\n", 4);
    for (int i = 0; i < 50 && record != NULL; i++)
        record = memmem(record + 1, len - (size_t)(record + 1 - data), "*3\r\n", 4);
    cr_assert_not_null(record);
    *record = '!';
    file_write(path, data, len);
    const char *log = node_expect_refusal(node, NULL);
    const char *name = strrchr(path, '/') + 1;
    cr_expect_not_null(strstr(log, name), "the file is not named:\n%s", log);
    if (server_is_slotd())
        cr_expect_not_null(strstr(log, scratch_printf("%ld", (long)(record - data))),
            "offset %ld is not named:\n%s", (long)(record - data), log);
    size_t left;
    cr_expect(
        memcmp(file_read(path, &left), data, len) == 0 && left == len, "the file was changed");
}

/* The log says which command, where and why. */
Test(damaged_files, aof_with_a_command_that_fails_is_refused)
{
    struct node *node = node_start("%s", always);
    node_write_keys(node, 0, 100);
    node_kill(node);
    char *path = aof_file(node);
    long end = file_size(path);
    static const char command[] = "*3\r\n$5\r\nLPUSH\r\n$2\r\nk1\r\n$1\r\nv\r\n";
    file_append(path, command, sizeof(command) - 1);
    const char *log = node_expect_refusal(node, NULL);
    const char *expected = scratch_printf("%s at offset %ld: the command 'LPUSH' "
                                          "failed: WRONGTYPE Operation against a key holding",
        strrchr(path, '/') + 1, end);
    cr_expect(strstr(log, expected) && strstr(log, "aof-load-skip-failed"), "%s", log);
    static const char later[] = "*2\r\n$4\r\nINCR\r\n$5\r\nlater\r\n";
    file_append(path, later, sizeof(later) - 1);
    node_add_config(node, "aof-load-skip-failed yes\n");
    node_restart(node);
    node_expect(node, "101", "DBSIZE");
    cr_expect(node_log_has(node, "Skipping a command"));
    node_kill(node);
    static const char select[] =
        "*1\r\n$5\r\nMULTI\r\n*2\r\n$6\r\nSELECT\r\n$2\r\n99\r\n*1\r\n$4\r\nEXEC\r\n";
    file_append(aof_file(node), select, sizeof(select) - 1);
    node_expect_refusal(node, NULL);
}

/* redis-check-aof --fix would cut off all of it, so nothing may advise that. */
Test(damaged_files, aof_with_a_base_of_a_newer_version_is_refused)
{
    struct node *node = node_start("%s", always);
    node_write_keys(node, 0, 10);
    node_kill(node);
    const char *path = file_find(node_path(node, "appendonlydir"), ".base.rdb");
    cr_assert_not_null(path);
    file_write(path, "VALKEY099\xff", 10);
    const char *log = node_expect_refusal(node, NULL);
    cr_expect_not_null(strstr(log, "unsupported RDB version VALKEY099"), "%s", log);
    cr_expect_not_null(strstr(log, "restore all data files from one backup"), "%s", log);
    cr_expect_null(strstr(log, "--fix"), "%s", log);
}

/* An RDB file without keys still has a header. */
Test(damaged_files, aof_with_an_emptied_base_is_refused)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server starts without the data");
    struct node *node = node_start("%s", always);
    node_kill(node);
    file_write_text(file_find(node_path(node, "appendonlydir"), ".base.rdb"), "");
    const char *log = node_expect_refusal(node, NULL);
    cr_expect_not_null(strstr(log, "the RDB file is empty"), "%s", log);
    cr_expect_null(strstr(log, "--fix"), "%s", log);
}

/* The manifest has nonsense, is empty, or names a file that is missing. */
Test(damaged_files, damaged_manifest_is_refused)
{
    struct node *node = node_start("%s", always);
    node_write_keys(node, 0, 10);
    node_kill(node);
    const char *path = file_find(node_path(node, "appendonlydir"), ".manifest");
    cr_assert_not_null(path);
    const char *text = file_read(path, NULL);
    file_write_text(path, "file nonsense\n");
    node_expect_refusal(node, NULL);
    file_write_text(path, "");
    node_expect_refusal(node, NULL);
    cr_assert_eq(unlink(path), 0);
    node_expect_refusal(node, NULL);
    file_write_text(path, text);
    const char *increment = aof_file(node);
    cr_assert_eq(rename(increment, scratch_printf("%s/kept", node_folder(node))), 0);
    node_expect_refusal(node, NULL);
    cr_assert_eq(rename(scratch_printf("%s/kept", node_folder(node)), increment), 0);
    node_restart(node);
    node_expect(node, "10", "DBSIZE");
}

/* The checksum reveals a wrong byte anywhere in the file. */
Test(damaged_files, damaged_rdb_file_is_refused)
{
    struct node *node = node_start("save 3600 1\n");
    node_write_keys(node, 0, 200);
    node_expect(node, "OK", "SAVE");
    node_kill(node);
    const char *path = node_path(node, "dump.rdb");
    long size = file_size(path);
    for (int turn = 0; turn < 4; turn++) {
        long offset = 40 + turn * (size - 60) / 4;
        file_flip(path, offset);
        node_expect_refusal(node, NULL);
        file_flip(path, offset);
    }
    file_truncate(path, size - 100);
    node_expect_refusal(node, NULL);
    cr_expect_eq(file_size(path), size - 100);
}

/* The file may be on a volume that isn't mounted yet. */
Test(damaged_files, dangling_link_to_a_data_file_is_refused, CASE_TEST)
{
    static const char *const names[] = { "dump.rdb", "appendonly.aof",
        "appendonlydir/appendonly.aof.manifest" };
    struct node *node = node_start("save 3600 1\n");
    node_kill(node);
    cr_assert_eq(mkdir(node_path(node, "appendonlydir"), 0700), 0);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        cr_assert_eq(symlink("volume/file", node_path(node, names[i])), 0);
        const char *log = node_expect_refusal(node, i > 0 ? "--appendonly yes" : NULL);
        cr_expect_not_null(strstr(log, names[i]), "%s", log);
        unlink(node_path(node, names[i]));
    }
    node_spawn(node, "--appendonly yes");
    node_wait_ready(node, 15000);
    node_expect(node, "OK", "SET k v");
    node_stop(node);
    cr_assert_eq(symlink("volume/file", node_path(node, "appendonly.aof")), 0);
    node_spawn(node, "--appendonly yes");
    node_wait_ready(node, 15000); /* the manifest has superseded that file */
    node_expect(node, "v", "GET k");
}

/* Appends a string as it is in an RDB file; it has fewer than 64 bytes. */
static void add_string(struct buffer *file, struct bytes text)
{
    char len = (char)text.len;
    buffer_append(file, &len, 1);
    buffer_append(file, text.data, text.len);
}

/* Stream s: entry 1-1, but the last ID is 1-0. In group g a consumer has the entry; in group h it
 * is pending, but no consumer has it. */
static void add_stream(struct buffer *file)
{
#define ENTRY_ID "\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\1"
#define SEEN "\1\0\0\0\0\0\0\0"
#define PENDING "\1" ENTRY_ID SEEN "\1"
    static const char pack[] = "\x1d\0\0\0\x0a\0\1\1\0\1\1\1\x81"
                               "f\2\0\1\2\1\0\1\0\1\x81v\2\4\1\xff";
    static const char groups[] =
        "\1\1\0\2\1g\1\1" PENDING "\1\1c" SEEN "\1" ENTRY_ID "\1h\1\1" PENDING "\0";
    buffer_append(file, "\x0f\1s\1", 4);
    add_string(file, (struct bytes){ ENTRY_ID, 16 });
    add_string(file, (struct bytes){ pack, sizeof(pack) - 1 });
    buffer_append(file, groups, sizeof(groups) - 1);
}

/* Values that are wrong in ways that redis-server does not notice when it loads them. */
static void write_unsound_file(const char *path)
{
    static const struct {
        char type;
        const char *name;
        struct bytes value;
    } rows[] = {
        { 16, "hash",
            BYTES("\x11\0\0\0\4\0\x81"
                  "a\2\1\1\x81"
                  "a\2\2\1\xff") },
        { 17, "zset",
            BYTES("\x11\0\0\0\4\0\x81"
                  "b\2\2\1\x81"
                  "a\2\1\1\xff") },
        { 12, "oldzset",
            BYTES("\x15\0\0\0\x12\0\0\0\4\0\0\1"
                  "b\3\xf3\2\1"
                  "a\3\xf2\xff") },
        { 11, "set", BYTES("\2\0\0\0\4\0\0\0\3\0\1\0\2\0\1\0") },
    };
    static const char fields[] = "\4\6fields\2\1a\0011\1a\0012"; /* field by field */
    struct buffer file = {};
    buffer_append_text(&file, "REDIS0010");
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        buffer_append(&file, &rows[i].type, 1);
        add_string(&file, bytes_of(rows[i].name));
        add_string(&file, rows[i].value);
    }
    buffer_append(&file, fields, sizeof(fields) - 1);
    add_stream(&file);
    buffer_append(&file, "\xff\0\0\0\0\0\0\0\0", 9); /* no checksum */
    file_write(path, file.data, file.len);
    buffer_free(&file);
}

/* No data is lost, so the node need not refuse to start. */
Test(damaged_files, values_that_redis_loads_are_repaired)
{
    struct node *redis = node_prepare_program("redis-server", "");
    write_unsound_file(node_path(redis, "dump.rdb"));
    node_launch(redis);
    node_expect(redis, "6", "DBSIZE");
    struct node *node = node_prepare("");
    write_unsound_file(node_path(node, "dump.rdb"));
    node_launch(node);
    node_expect(node, "6", "DBSIZE");
    node_expect(node, node_text(redis, "HGET hash a"), "HGET hash a");
    node_expect(node, node_text(redis, "HGET fields a"), "HGET fields a");
    node_expect(node, "[a, 1]", "HGETALL hash");
    node_expect(node, "[a, 1]", "HGETALL fields");
    node_expect(node, "[a, 1, b, 2]", "ZRANGE zset 0 -1 WITHSCORES");
    node_expect(node, "[a, 1, b, 2]", "ZRANGE oldzset 0 -1 WITHSCORES");
    node_expect(node, "[1, 2, 3]", "SMEMBERS set");
    node_expect(node, "[1, 1-1, 1-1, [[c, 1]]]", "XPENDING s g");
    node_expect(node, "[0, (nil), (nil), (nil)]", "XPENDING s h");
    node_expect(node, "-ERR The ID specified in XADD is equal or smaller *", "XADD s 1-1 f v");
    cr_expect(node_log_has(node, "repaired key hash: a hash has a duplicate field"));
    /* RESTORE accepts only valid values. */
    redisReply *dump = client_command_kept(node_client(redis), "DUMP hash");
    node_expect(node, "-ERR Bad data format", "RESTORE copy 0 %b", dump->str, dump->len);
}

Test(damaged_files, aof_that_was_not_loaded_is_kept_although_its_directory_has_a_long_name,
    VARIANT_TEST)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server deletes it");
    struct node *node = node_start("appendonly yes\nappenddirname %0255d\n", 0);
    node_write_keys(node, 0, 200);
    node_stop(node);
    node_add_config(node, "appendonly no\n");
    node_restart(node);
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    node_wait_aof_rewrite(node);
    const char *kept = strstr(node_log(node), "appenddirname 0");
    cr_assert_not_null(kept, "%s", node_log(node));
    node_stop(node);
    node_add_config(node, "appendonly yes\n%.*s\n", (int)strcspn(kept, "\n"), kept);
    node_restart(node);
    node_expect(node, "200", "DBSIZE");
}

/* Its data may be nowhere else. redis-server deletes the file. */
Test(damaged_files, aof_that_was_not_loaded_is_kept_when_a_new_one_begins)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server deletes it");
    static const char *const beginnings[] = { "CONFIG SET appendonly yes", "BGREWRITEAOF" };
    for (int i = 0; i < 2; i++) {
        struct node *node = node_start("appendonly yes\n");
        node_write_keys(node, 0, 200);
        node_stop(node);
        node_add_config(node, "appendonly no\n");
        node_restart(node);
        node_write_keys(node, 200, 10);
        const char *foreign = node_path(node, "appendonlydir/appendonly.aof.7002.1.incr.aof");
        file_write_text(foreign, "the data of another node");
        node_expect(node, "-*", beginnings[i]);
        cr_assert_eq(unlink(foreign), 0, "nodes may share the directory");
        node_expect(node, "*", beginnings[i]);
        node_wait_aof_rewrite(node);
        const char *kept = strstr(node_log(node), "appenddirname appendonlydir.replaced-");
        cr_assert_not_null(kept, "%s", node_log(node));
        node_stop(node);
        node_add_config(node, "appendonly yes\n");
        node_restart(node);
        node_expect(node, "10", "DBSIZE");
        node_stop(node);
        node_add_config(node, "%.*s\n", (int)strcspn(kept, "\n"), kept);
        node_restart(node);
        node_expect(node, "200", "DBSIZE");
    }
}

Test(damaged_files, aof_that_could_not_be_reloaded_is_kept, VARIANT_TEST)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server deletes it");
    struct node *node = node_start("appendonly yes\nenable-debug-command yes\n");
    node_write_keys(node, 0, 10);
    file_write_text(node_path(node, "appendonlydir/appendonly.aof.1.base.rdb"), "damaged");
    node_expect(node, "-*", "DEBUG LOADAOF");
    node_text(node, "BGREWRITEAOF");
    cr_expect(node_log_has(node, "appenddirname appendonlydir.replaced-"), "%s", node_log(node));
}

Test(damaged_files, base_from_an_old_server_is_protected_like_any_other, VARIANT_TEST)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server deletes it");
    struct node *node = node_start("");
    node_stop(node);
    file_write_text(node_path(node, "appendonly.aof"), "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n");
    node_add_config(node, "appendonly yes\n");
    node_restart(node);
    node_stop(node);
    const char *path = node_path(node, "appendonlydir/appendonly.aof.manifest"),
               *whole = file_read(path, NULL);
    file_write_text(path, strchr(whole, '\n') + 1);
    cr_expect(strstr(node_expect_refusal(node, NULL), "appendonly.aof contains data"), "%s",
        node_log(node));
    unlink(path);
    cr_expect(strstr(node_expect_refusal(node, NULL), "manifest is missing"), "%s", node_log(node));
    file_write_text(path, whole);
    node_add_config(node, "appendonly no\n");
    node_restart(node);
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    cr_expect(node_log_has(node, "appenddirname appendonlydir.replaced-"), "%s", node_log(node));
}

Test(damaged_files, unlisted_increment_beside_a_leftover_base_is_kept, CASE_TEST)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server overwrites the file");
    static const char write[] = "*3\r\n$3\r\nSET\r\n$8\r\nunlisted\r\n$5\r\nvalue\r\n";
    struct node *node = node_start("appendonly yes\n");
    node_write_keys(node, 0, 10);
    node_expect(node, "OK", "SAVE");
    node_stop(node);
    const char *folder = node_path(node, "appendonlydir");
    cr_assert_eq(
        rename(node_path(node, "dump.rdb"), scratch_printf("%s/appendonly.aof.2.base.rdb", folder)),
        0);
    file_write_text(scratch_printf("%s/appendonly.aof.2.incr.aof", folder), write);
    node_restart(node);
    node_expect(node, "*", "BGREWRITEAOF");
    node_wait_aof_rewrite(node);
    cr_expect(node_log_has(node, "renamed to appendonly.aof.2.base.rdb.unlisted-"));
    node_stop(node);
    /* The files are read as the log advises. */
    cr_assert_eq(shell_run(20000, NULL,
                     "cd %s && cat *.base.rdb.unlisted-* *.incr.aof.unlisted-* "
                     ">../appendonly.aof && rm -r ../appendonlydir",
                     folder),
        0);
    node_restart(node);
    node_expect(node, "11", "DBSIZE");
}

/* As after a crash in the first rewrite, if the user then writes the manifest. */
Test(damaged_files, temporary_increment_is_kept_if_the_manifest_has_only_a_base, CASE_TEST)
{
    struct node *node = node_start("appendonly yes\n");
    node_write_keys(node, 0, 10);
    node_stop(node);
    const char *folder = node_path(node, "appendonlydir");
    cr_assert_eq(
        shell_run(20000, NULL,
            "cd %s && mv *.incr.aof temp-appendonly.aof.incr && sed -i '/type i/d' *.manifest",
            folder),
        0);
    node_restart(node);
    cr_expect(node_log_has(node, "renamed to temp-appendonly.aof.incr.unlisted-"));
}

Test(damaged_files, manifest_that_has_lost_a_line_is_refused)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server starts without the data");
    struct node *node = node_start("appendonly yes\n");
    node_write_keys(node, 0, 10);
    node_expect(node, "*", "BGREWRITEAOF");
    node_wait_aof_rewrite(node);
    node_write_keys(node, 10, 10);
    node_stop(node);
    const char *path = node_path(node, "appendonlydir/appendonly.aof.manifest");
    const char *whole = file_read(path, NULL), *second = strchr(whole, '\n') + 1;
    file_write(path, whole, (size_t)(second - whole));
    cr_expect(strstr(node_expect_refusal(node, NULL), "2.incr.aof contains data"));
    file_write_text(path, second);
    cr_expect(strstr(node_expect_refusal(node, NULL), "2.base.rdb contains data"));
    for (int line = 0; line < 2; line++) {
        char *damaged = scratch_printf("%s", whole);
        strstr(damaged, line == 0 ? "type b" : "type i")[strlen("type ")] = 'h';
        file_write_text(path, damaged);
        cr_expect(strstr(node_expect_refusal(node, NULL),
            line == 0 ? "2.base.rdb as history" : "2.incr.aof as history"));
    }
    file_write_text(path, scratch_printf("%sfile temp-appendonly.aof.incr seq 3 type i\n", whole));
    cr_expect(
        strstr(node_expect_refusal(node, NULL), "lists the temporary file"), "%s", node_log(node));
    file_write_text(path, whole);
    node_restart(node);
    node_expect(node, "20", "DBSIZE");
}

Test(damaged_files, manifest_that_skips_an_increment_is_refused)
{
    static const char *const lines[] = { "file appendonly.aof.1.base.rdb seq 1 type b\n",
        "file appendonly.aof.1.incr.aof seq 1 type i\n",
        "file appendonly.aof.2.incr.aof seq 2 type i\n",
        "file appendonly.aof.3.incr.aof seq 3 type i\n" };
    if (!server_is_slotd())
        cr_skip_test("redis-server starts without the data");
    struct node *node = node_start("appendonly yes\n");
    node_stop(node);
    const char *prefix = node_path(node, "appendonlydir/appendonly.aof");
    const char *base = scratch_printf("%s.1.base.rdb", prefix);
    for (int seq = 1; seq <= 3; seq++)
        file_write_text(
            scratch_printf("%s.%d.incr.aof", prefix, seq), "*2\r\n$4\r\nINCR\r\n$7\r\ncounter\r\n");
    for (int missing = 2; missing >= 1; missing--) {
        cr_assert_eq(utime(base, missing == 1 ? &(struct utimbuf){ 1, 1 } : NULL), 0);
        file_write_text(scratch_printf("%s.manifest", prefix),
            scratch_printf("%s%s%s", lines[0], lines[3 - missing], lines[3]));
        cr_expect(strstr(
            node_expect_refusal(node, NULL), scratch_printf("%d.incr.aof contains data", missing)));
    }
    cr_assert_eq(utime(base, NULL), 0);
    node_restart(node);
    node_expect(node, "2", "GET counter");
}

Test(damaged_files, a_skipped_command_makes_the_replica_save_a_copy, CASE_TEST)
{
    struct node *primary =
        node_start("%saof-load-skip-failed yes\nrepl-diskless-sync-delay 0\n", always);
    struct node *replica = node_start("replicaof 127.0.0.1 %d\n", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "1", "HSET hash field value");
    node_write_keys(primary, 0, 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    char *text = file_read(aof_file(primary), NULL);
    *strstr(text, "HSET") = 'L';
    file_write_text(aof_file(primary), text);
    node_restart(primary);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(node_info_number(replica, "last_copy_keys"), 101);
}

static void expect_copy_after_gap(bool emptied)
{
    struct node *primary = node_start("appendonly yes\nrepl-diskless-sync-delay 0\n");
    struct node *replica = node_start("replicaof 127.0.0.1 %d\n", node_port(primary));
    node_write_keys(primary, 0, 1000);
    wait_until(20000, node_in_sync(replica, primary));
    node_text(primary, "BGREWRITEAOF");
    wait_until(20000, !file_exists(node_path(primary, "appendonlydir/appendonly.aof.1.base.rdb")));
    node_write_keys(primary, 1000, 10);
    const char *path = aof_file(primary);
    long size = emptied ? 0 : file_size(path);
    node_write_keys(primary, 1010, 10);
    node_expect(primary, "OK", "CONFIG SET rdb-key-save-delay 1000000");
    wait_until(20000, strstr(node_text(primary, "BGREWRITEAOF"), "started") != NULL);
    wait_until(
        20000, strstr(file_read(node_path(primary, "appendonlydir/appendonly.aof.manifest"), NULL),
                   "3.incr") != NULL);
    wait_until(
        20000, node_integer(primary, "INCR counter") > 0 &&
                   file_size(node_path(primary, "appendonlydir/appendonly.aof.3.incr.aof")) > 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    file_truncate(path, size);
    node_restart(primary);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect(strstr(node_text(replica, "INFO replication"), "last_copy_keys:1021"));
}

Test(damaged_files, damage_between_increments_makes_the_replica_save_a_copy, CASE_TEST)
{
    expect_copy_after_gap(true);
    expect_copy_after_gap(false);
}

Test(damaged_files, damage_that_empties_the_aof_does_not_cost_the_rdb_file, CASE_TEST)
{
    struct node *node = node_start("save 3600 1\n");
    node_write_keys(node, 0, 100);
    node_stop(node);
    struct node *other = node_start("appendonly yes\n");
    node_kill(other);
    file_copy(node_path(node, "dump.rdb"), node_path(other, "dump.rdb"));
    cr_assert_eq(utime(node_path(other, "dump.rdb"), &(struct utimbuf){ 1, 1 }), 0);
    folder_remove(node_path(other, "appendonlydir"));
    file_write_text(node_path(other, "appendonly.aof"), "");
    node_restart(other);
    cr_expect(strstr(node_text(other, "INFO replication"), "last_copy_keys:100"));
}

Test(damaged_files, damage_at_the_end_of_a_base_is_no_torn_write, CASE_TEST)
{
    struct node *node = node_start("appendonly yes\naof-use-rdb-preamble no\n");
    node_kill(node);
    file_write_text(aof_file(node), "");
    file_write_text(file_find(node_path(node, "appendonlydir"), ".base.aof"),
        "*2\r\n$4\r\nINCR\r\n$1\r\na\r\n*2\r\n$4");
    cr_expect(strstr(node_expect_refusal(node, NULL), "in a base file"));
}

Test(damaged_files, damage_that_ends_an_rdb_file_early_is_refused_without_checksums, CASE_TEST)
{
    struct node *node = node_start("rdbchecksum no\nrepl-diskless-sync-delay 0\n");
    node_expect(node, "OK", "SET damaged some-value");
    struct node *replica = node_start("rdbchecksum no\nreplicaof 127.0.0.1 %d\n", node_port(node));
    wait_until(
        20000, node_in_sync(replica, node)); /* the EOF mark of a diskless sync is no damage */
    node_expect(node, "OK", "SAVE");
    node_kill(node);
    size_t len;
    char *data = file_read(node_path(node, "dump.rdb"), &len),
         *key = memmem(data, len, "damaged", 7);
    file_append(node_path(node, "dump.rdb"), scratch_printf("%040d", 0), 40);
    node_restart(node);
    node_kill(node);
    key[-2] = (char)0xff;
    file_write(node_path(node, "dump.rdb"), data, len);
    cr_expect(strstr(node_expect_refusal(node, NULL), "more bytes follow"));
    memset(key - 1, 0, 8); /* no checksum */
    file_write(node_path(node, "dump.rdb"), data, len);
    node_add_config(node, "rdbchecksum yes\n");
    cr_expect(strstr(node_expect_refusal(node, NULL), "more bytes follow"));
}

Test(damaged_files, damage_is_not_suspected_after_deletions, CASE_TEST)
{
    struct node *node = node_start("appendonly yes\naof-use-rdb-preamble no\n");
    node_expect(node, "OK", "SET key value");
    node_expect(node, "OK", "SAVE");
    node_expect(node, "1", "DEL key");
    cr_assert_eq(utime(node_path(node, "dump.rdb"), &(struct utimbuf){ 1, 1 }), 0);
    for (int start = 0; start < 2; start++) {
        node_kill(node);
        node_restart(node);
        cr_expect_null(strstr(node_text(node, "INFO replication"), "dump.rdb.replaced"));
        node_text(node, "BGREWRITEAOF");
        wait_until(20000, !file_exists(node_path(node, "appendonlydir/appendonly.aof.1.base.aof")));
    }
}
