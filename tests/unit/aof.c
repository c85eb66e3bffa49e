/* The append-only file: what was appended is loaded after restarts and rewrites, and after it was
 * turned off and on. Damaged files are tested in aof_load.c, failing disks in aof_writer.c, and
 * killed processes in aof_files.c. */
#include "server/journal/aof.h"

#include "common/resp.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/test_aof.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <string.h>

#define MANIFEST "appendonly.aof.manifest"
#define BASE_1_RESP "appendonly.aof.1.base.aof"
#define INCR_1 "appendonly.aof.1.incr.aof"
#define INCR_2 "appendonly.aof.2.incr.aof"
#define LINE_INCR_1 "file " INCR_1 " seq 1 type i\n"

TestSuite(aof, .timeout = 120);

Test(aof, load_finds_nothing_in_an_empty_folder)
{
    struct test_aof_content loaded = test_aof_load_folder(scratch_folder());
    cr_expect(loaded.ok);
    cr_expect_not(loaded.result.found);
}

Test(aof, has_all_commands_after_restarts)
{
    const char *folder = scratch_folder();
    static const enum config_fsync policies[] = { CONFIG_FSYNC_ALWAYS, CONFIG_FSYNC_EVERYSEC,
        CONFIG_FSYNC_NO };
    int count = 0;
    for (int i = 0; i < 3; i++) {
        struct test_aof test = test_aof_start(folder, policies[i]);
        cr_expect_eq(test.count, count);
        test_aof_append(&test, count += 1000);
        test_aof_stop(&test);
        test_aof_expect(folder, count);
    }
    test_aof_expect_file(folder, MANIFEST, "file " BASE_1_RESP " seq 1 type b\n" LINE_INCR_1);
}

Test(aof, a_rewrite_replaces_all_files)
{
    const char *folder = scratch_folder();
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_EVERYSEC);
    test_aof_append(&test, 5000);
    struct aof_info info;
    wait_until(5000, aof_lag(test.aof) == 0);
    aof_info(test.aof, &info);
    cr_expect_gt(info.current_size, 5000 * 20);
    cr_expect_eq(info.base_size, 0);
    cr_expect(aof_rewrite_is_due(test.aof, 100, 64 * 1024));
    cr_expect_not(aof_rewrite_is_due(test.aof, 0, 64 * 1024));
    cr_expect_not(aof_rewrite_is_due(test.aof, 100, 64 * 1024 * 1024));
    test_aof_rewrite(&test, 1000);
    cr_expect_not(aof_rewrite_is_due(test.aof, 100, 64 * 1024));
    test_aof_append(&test, 7000);
    test_aof_rewrite(&test, 0);
    test_aof_append(&test, 7001);
    aof_info(test.aof, &info);
    cr_expect_eq(info.rewrites, 2);
    cr_expect_gt(info.base_size, 7000 * 20);
    test_aof_stop(&test);
    test_aof_expect_file(folder, MANIFEST,
        "file appendonly.aof.3.base.aof seq 3 type b\nfile appendonly.aof.3.incr.aof seq 3 type "
        "i\n");
    cr_expect_not(file_exists(test_aof_path(folder, INCR_1)));
    cr_expect_not(file_exists(test_aof_path(folder, INCR_2)));
    cr_expect_not(file_exists(test_aof_path(folder, "appendonly.aof.2.base.aof")));
    test_aof_expect_file(folder, "appendonly.aof.3.incr.aof",
        "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*2\r\n$6\r\nNUMBER\r\n$4\r\n7000\r\n");
    test_aof_expect(folder, 7001);
}

Test(aof, an_aborted_rewrite_loses_no_command)
{
    const char *folder = scratch_folder();
    struct error error;
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_EVERYSEC);
    test_aof_append(&test, 100);
    cr_assert(aof_rewrite_begin(test.aof, journal_offset(test.journal), JOURNAL_NO_DB, &error));
    cr_expect_not(aof_rewrite_begin(test.aof, journal_offset(test.journal), JOURNAL_NO_DB, &error));
    cr_expect_not(aof_rewrite_is_due(test.aof, 1, 1));
    test_aof_append(&test, 200);
    test_aof_write_base(aof_rewrite_path(test.aof), 50);
    aof_rewrite_abort(test.aof);
    cr_expect_not(file_exists(aof_rewrite_path(test.aof)));
    cr_expect_not(aof_rewrite_is_due(test.aof, 1, 1), "it waits before it tries again");
    test_aof_append(&test, 300);
    cr_assert(aof_rewrite_begin(test.aof, journal_offset(test.journal), JOURNAL_NO_DB, &error));
    test_aof_append(&test, 400);
    cr_expect_not(aof_rewrite_finish(test.aof, &error), "there is no base");
    test_aof_append(&test, 500);
    test_aof_stop(&test);
    test_aof_expect(folder, 500);
}

/* Loads a copy of the files as they are now, as after a crash. */
static void expect_copy(const char *folder, int count)
{
    const char *copy = scratch_printf("%s.copy", folder);
    cr_assert_eq(shell_run(10000, NULL, "rm -rf %s; cp -r %s %s", copy, folder, copy), 0);
    test_aof_expect(copy, count);
    folder_remove(copy);
}

Test(aof, turned_on_later_it_is_valid_after_a_rewrite)
{
    const char *folder = scratch_path("node");
    folder_make(folder);
    struct error error;
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_ALWAYS);
    test_aof_append(&test, 100);
    cr_assert(aof_stop(test.aof, 20000, &error));
    test_aof_append(&test, 200);
    cr_expect_eq(gate_highest(aof_gate(test.aof)), GATE_OPEN);
    cr_assert(aof_start_with_rewrite(test.aof, &error), "%s", error.text);
    test_aof_append(&test, 300);
    cr_expect_eq(aof_lag(test.aof), 0, "nothing is to be written before the rewrite begins");
    cr_expect(aof_rewrite_is_due(test.aof, 0, 0));
    cr_expect_eq(aof_synced_offset(test.aof), -1);
    cr_expect_eq(gate_highest(aof_reply_gate(test.aof)), GATE_OPEN);
    cr_assert(aof_rewrite_begin(test.aof, journal_offset(test.journal), JOURNAL_NO_DB, &error));
    test_aof_append(&test, 400);
    aof_rewrite_abort(test.aof);
    expect_copy(folder, 100);
    cr_assert(aof_rewrite_begin(test.aof, journal_offset(test.journal), JOURNAL_NO_DB, &error));
    int count = test.count;
    test_aof_append(&test, 500);
    expect_copy(folder, 100);
    test_aof_write_base(aof_rewrite_path(test.aof), count);
    cr_assert(aof_rewrite_finish(test.aof, &error), "%s", error.text);
    int64_t offset = test_aof_append(&test, 600);
    wait_until(20000, test_aof_is_synced(&test, offset));
    cr_expect_eq(gate_highest(aof_reply_gate(test.aof)), offset);
    test_aof_stop(&test);
    test_aof_expect(folder, 600);
}

Test(aof, can_be_turned_off_during_a_rewrite)
{
    const char *folder = scratch_folder();
    struct error error;
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_EVERYSEC);
    test_aof_append(&test, 100);
    cr_assert(aof_rewrite_begin(test.aof, journal_offset(test.journal), JOURNAL_NO_DB, &error));
    test_aof_append(&test, 200);
    cr_assert(aof_stop(test.aof, 20000, &error));
    cr_expect_not(aof_rewrite_finish(test.aof, &error));
    cr_expect_not(aof_rewrite_begin(test.aof, journal_offset(test.journal), JOURNAL_NO_DB, &error));
    test_aof_free(&test);
    test_aof_expect(folder, 200);
}

static void wake_nobody(void *context)
{
}

Test(aof, the_gate_holds_replies_until_the_fsync)
{
    struct test_aof test = test_aof_start(scratch_folder(), CONFIG_FSYNC_ALWAYS);
    struct gate_listener *listener = gate_listener_add(aof_reply_gate(test.aof), wake_nobody, NULL);
    for (int i = 1; i <= 20; i++) {
        int64_t offset = test_aof_append(&test, i);
        wait_until(20000, gate_wait(listener, offset, 1));
        struct aof_info info;
        aof_info(test.aof, &info);
        cr_expect_geq(info.synced_offset, offset);
    }
    /* Under another policy they wait only for the write. */
    aof_set_policy(test.aof, CONFIG_FSYNC_NO);
    int64_t offset = test_aof_append(&test, 21);
    wait_until(20000, gate_wait(listener, offset, 1));
    cr_expect_lt(aof_synced_offset(test.aof), offset);
    aof_set_policy(test.aof, CONFIG_FSYNC_EVERYSEC);
    offset = test_aof_append(&test, 22);
    wait_until(20000, test_aof_is_synced(&test, offset));
    gate_listener_remove(listener);
    test_aof_stop(&test);
}

/* At one fsync per second, this would exceed the timeout. */
Test(aof, a_requested_fsync_does_not_wait_for_the_next_second, .timeout = 90)
{
    struct test_aof test = test_aof_start(scratch_folder(), CONFIG_FSYNC_EVERYSEC);
    for (int i = 1; i <= 100; i++) {
        int64_t offset = test_aof_append(&test, i);
        wait_until(20000, (aof_request_fsync(test.aof), aof_synced_offset(test.aof) >= offset));
    }
    test_aof_stop(&test);
}

Test(aof, commands_of_9_mb_are_written)
{
    const char *folder = scratch_folder();
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_EVERYSEC);
    struct buffer ping = {};
    struct buffer value = {};
    buffer_reserve(&value, 9000000);
    memset(value.data, '*', value.len = 9000000);
    struct bytes argv[] = { BYTES("PING"), buffer_bytes(&value) };
    resp_write_command(&ping, argv, 2);
    test_aof_append(&test, 10);
    journal_append_raw(test.journal, 0, buffer_bytes(&ping));
    test_aof_append(&test, 20);
    test_aof_stop(&test);
    test_aof_expect(folder, 20);
    buffer_free(&value);
    buffer_free(&ping);
}

Test(aof, names_with_a_path_are_refused)
{
    static const char *const names[] = { "", ".", "..", "a/b", "/a" };
    struct error error;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct aof_options options = { .dir = "/tmp", .dirname = names[i], .filename = "a" };
        cr_expect_null(aof_create(&options, NULL, &error));
        cr_expect_not_null(strstr(error.text, "appenddirname"));
        options.filename = options.dirname;
        options.dirname = "a";
        cr_expect_null(aof_create(&options, NULL, &error));
        cr_expect_not_null(strstr(error.text, "appendfilename"));
    }
    struct aof_options options = { .dir = "/nowhere", .dirname = "a", .filename = "a" };
    cr_expect_null(aof_create(&options, NULL, &error));
    cr_expect_not_null(strstr(error.text, "/nowhere"));
}
