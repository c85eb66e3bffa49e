/* Loading the append-only file: a command that is incomplete at the end is cut off, and any other
 * damage is an error. */
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/test_aof.h"
#include <criterion/criterion.h>
#include <string.h>
#include <unistd.h>

#define MANIFEST "appendonly.aof.manifest"
#define INCR_1 "appendonly.aof.1.incr.aof"
#define INCR_2 "appendonly.aof.2.incr.aof"
#define NUMBER_0 "*2\r\n$6\r\nNUMBER\r\n$1\r\n0\r\n"
#define NUMBER_1 "*2\r\n$6\r\nNUMBER\r\n$1\r\n1\r\n"
#define NUMBER_2 "*2\r\n$6\r\nNUMBER\r\n$1\r\n2\r\n"
#define NUMBER_3 "*2\r\n$6\r\nNUMBER\r\n$1\r\n3\r\n"
#define MULTI "*1\r\n$5\r\nMULTI\r\n"
#define EXEC "*1\r\n$4\r\nEXEC\r\n"
#define LINE_INCR_1 "file " INCR_1 " seq 1 type i\n"
#define LINE_INCR_2 "file " INCR_2 " seq 2 type i\n"

TestSuite(aof_load, .timeout = 120);

/* Writes an increment with these bytes and loads it. If that succeeds, a second time must give the
 * same. */
static struct test_aof_content load_increment(const char *folder, struct bytes content)
{
    test_aof_write_files(folder, MANIFEST, LINE_INCR_1, NULL);
    file_write(test_aof_path(folder, INCR_1), content.data, content.len);
    struct test_aof_content loaded = test_aof_load_folder(folder);
    if (loaded.ok) {
        struct test_aof_content again = test_aof_load_folder(folder);
        cr_expect(again.ok);
        cr_expect_eq(again.count, loaded.count);
        cr_expect_eq(again.result.truncated, 0);
    }
    return loaded;
}

static const char INCREMENT[] =
    "#TS:1700000000\r\n" NUMBER_0 MULTI NUMBER_1 NUMBER_2 EXEC "#TS:1700000001\r\n" NUMBER_3;

/* The complete commands in the first `len` bytes of INCREMENT. Those of a transaction count once it
 * has its EXEC. */
static int whole_commands(size_t len)
{
    const size_t annotation = 16, number = sizeof NUMBER_0 - 1;
    const size_t transaction = sizeof MULTI NUMBER_1 NUMBER_2 EXEC - 1;
    size_t first = annotation + number;
    return len < first ? 0 : len < first + transaction ? 1 : len < sizeof INCREMENT - 1 ? 3 : 4;
}

Test(aof_load, an_incomplete_command_at_the_end_is_cut_off)
{
    for (size_t len = 0; len < sizeof INCREMENT; len++) {
        struct test_aof_content loaded =
            load_increment(scratch_folder(), (struct bytes){ INCREMENT, len });
        cr_assert(loaded.ok, "%zu: %s", len, loaded.error.text);
        cr_assert_not(loaded.disordered);
        cr_assert_eq(loaded.count, whole_commands(len), "%d commands at %zu", loaded.count, len);
        cr_assert_eq((size_t)file_size(test_aof_path(scratch_folder(), INCR_1)),
            len - (size_t)loaded.result.truncated);
    }
}

Test(aof_load, nothing_is_cut_off_without_aof_load_truncated)
{
    const char *folder = scratch_folder();
    test_aof_write_files(folder, MANIFEST, LINE_INCR_1, INCR_1, NUMBER_0 "*2\r\n$6\r\nNUM", NULL);
    struct test_aof test = test_aof_create(folder, CONFIG_FSYNC_NO);
    aof_set_load_truncated(test.aof, false);
    struct test_aof_content loaded = test_aof_load(&test);
    cr_expect_not(loaded.ok);
    cr_expect_not_null(strstr(loaded.error.text, "offset 23"), "%s", loaded.error.text);
    cr_expect_not_null(strstr(loaded.error.text, "aof-load-truncated"), "%s", loaded.error.text);
    cr_expect_eq(file_size(test_aof_path(folder, INCR_1)), 23 + 11);
    test_aof_free(&test);
}

Test(aof_load, a_file_whose_lines_end_with_cr_is_not_taken_for_one_annotation)
{
    struct test_aof_content loaded =
        load_increment(scratch_folder(), BYTES("#TS:1\r*1\r$4\rPING\r"));
    cr_expect(!loaded.ok && loaded.result.truncated == 0);
}

Test(aof_load, a_file_without_line_ends_is_not_taken_for_one_annotation)
{
    struct test_aof_content loaded = load_increment(scratch_folder(), BYTES("#TS:1*1$4PING"));
    cr_expect(!loaded.ok && loaded.result.truncated == 0);
}

Test(aof_load, damage_that_begins_in_an_annotation_hides_no_commands)
{
    static const char fillers[] = { '\0', '\xff', '\r' };
    for (size_t i = 0; i < sizeof fillers; i++) {
        char text[] = "#TS:1700000000\r\n" NUMBER_0 NUMBER_1;
        memset(text + 6, fillers[i], sizeof text - sizeof NUMBER_1 - 8); /* up to a line ending */
        struct test_aof_content loaded =
            load_increment(scratch_folder(), (struct bytes){ text, sizeof text - 1 });
        cr_expect(!loaded.ok && loaded.result.truncated == 0, "%d", fillers[i]);
    }
}

Test(aof_load, two_merged_lines_of_the_manifest_hide_no_file)
{
    const char *folder = scratch_folder();
    test_aof_write_files(folder, MANIFEST, "file " INCR_1 " seq 2 type i\n", INCR_1, NUMBER_0,
        INCR_2, NUMBER_1 NUMBER_2, NULL);
    struct test_aof test = test_aof_create(folder, CONFIG_FSYNC_NO);
    struct test_aof_content loaded = test_aof_load(&test);
    cr_expect(!loaded.ok && strstr(loaded.error.text, "does not list it"), "%s", loaded.error.text);
    test_aof_free(&test);
}

/* Damages each byte of all commands but the last. Either the error names the offset, or a number or
 * an annotation has changed and everything is loaded. Nothing is cut off. */
Test(aof_load, damage_before_the_end_is_never_cut_off)
{
    char text[sizeof INCREMENT];
    const char last[] = NUMBER_3;
    static const char wrong[] = { '0', '9', 'x', '\0', '\n', '*', '$' };
    for (size_t at = 0; at < sizeof INCREMENT - sizeof last; at++) {
        for (size_t i = 0; i < sizeof wrong; i++) {
            memcpy(text, INCREMENT, sizeof text);
            text[at] = wrong[i];
            struct test_aof_content loaded =
                load_increment(scratch_folder(), (struct bytes){ text, sizeof text - 1 });
            cr_assert_eq(loaded.result.truncated, 0, "cut off at %zu: %d", at, wrong[i]);
            cr_assert(
                loaded.ok || strstr(loaded.error.text, "offset") != NULL, "%s", loaded.error.text);
            cr_assert(
                !loaded.ok || loaded.count == 4 || loaded.disordered, "at %zu: %d", at, wrong[i]);
        }
    }
}

Test(aof_load, only_the_last_file_is_cut)
{
    const char *folder = scratch_folder();
    test_aof_write_files(
        folder, MANIFEST, LINE_INCR_1 LINE_INCR_2, INCR_1, NUMBER_0 MULTI, INCR_2, NUMBER_1, NULL);
    struct test_aof_content loaded = test_aof_load_folder(folder);
    cr_expect_not(loaded.ok);
    cr_expect_not_null(
        strstr(loaded.error.text, INCR_1 " at offset 23: it ends in"), "%s", loaded.error.text);
    /* If the files after it are empty, it counts as the last. */
    test_aof_write_files(folder, INCR_2, "", NULL);
    test_aof_expect(folder, 1);
    test_aof_expect_file(folder, INCR_1, NUMBER_0);
}

Test(aof_load, errors_name_the_file_or_the_offset)
{
    static const struct {
        const char *manifest, *increment, *expected;
    } faults[] = {
        { LINE_INCR_2, "", INCR_2 },
        { LINE_INCR_1, "hello\r\n", "offset 0" },
        { LINE_INCR_1, NUMBER_0 "*0\r\n", "offset 23" },
        { LINE_INCR_1, NUMBER_0 "PING\r\n", "offset 23" },
        { LINE_INCR_1, MULTI NUMBER_0 MULTI, "offset 38" },
        { LINE_INCR_1, NUMBER_0 "*1\r\n$4\r\nOOPS\r\n", "offset 23: unknown command" },
        { LINE_INCR_1, "*2\r\n$6\r\nNUMBER\r\n$99999999999999\r\n", "offset 0" },
        { LINE_INCR_1, "*1\r\n$9999\r\n" NUMBER_0 NUMBER_1, "a length is wrong" },
        { LINE_INCR_1, "*1\r\n$9999\r\n" NUMBER_0 "*2\r\n$3\r\n??", "a length is wrong" },
        { LINE_INCR_1, NUMBER_0 "*2\n$6\nNUMBER\n$1\n1\n", "offset 23: the line endings were" },
        { LINE_INCR_1, NUMBER_0 "*2\r\n$6\r\nNUM??????", "offset 23: expected a command" },
        { LINE_INCR_1, NUMBER_0 "*2\r\n$6\r\nNUMBER\r\n??", "offset 23" },
        { LINE_INCR_1, NUMBER_0 "*2\r\n$6?", "offset 23: expected a command" },
        { "file " INCR_1 " seq 1 typ i\n", "", "line 1" },
    };
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        const char *folder = scratch_printf("%s/%zu", scratch_folder(), i);
        test_aof_write_files(
            folder, MANIFEST, faults[i].manifest, INCR_1, faults[i].increment, NULL);
        int64_t size = file_size(test_aof_path(folder, INCR_1));
        struct test_aof_content loaded = test_aof_load_folder(folder);
        cr_expect_not(loaded.ok, "%zu", i);
        cr_expect_not_null(
            strstr(loaded.error.text, faults[i].expected), "%zu: %s", i, loaded.error.text);
        cr_expect_eq(file_size(test_aof_path(folder, INCR_1)), size, "%zu: it was changed", i);
    }
}

Test(aof_load, an_appendonly_aof_of_redis_6_is_moved_into_the_directory)
{
    const char *folder = scratch_folder();
    file_write_text(scratch_printf("%s/appendonly.aof", folder), NUMBER_0 NUMBER_1);
    test_aof_expect(folder, 2);
    cr_expect_not(file_exists(scratch_printf("%s/appendonly.aof", folder)));
    test_aof_expect_file(folder, MANIFEST, "file appendonly.aof seq 1 type b\n");
    /* As after a crash between the manifest and the move. */
    file_copy(test_aof_path(folder, "appendonly.aof"), scratch_printf("%s/appendonly.aof", folder));
    unlink(test_aof_path(folder, "appendonly.aof"));
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_NO);
    cr_expect_eq(test.count, 2);
    test_aof_append(&test, 3);
    test_aof_rewrite(&test, 1);
    test_aof_stop(&test);
    test_aof_expect_file(folder, MANIFEST,
        "file appendonly.aof.2.base.aof seq 2 type b\nfile " INCR_2 " seq 2 type i\n");
    cr_expect_not(file_exists(test_aof_path(folder, "appendonly.aof")));
    test_aof_expect(folder, 4);
}

Test(aof_load, a_damaged_appendonly_aof_of_redis_6_stays_where_it_is)
{
    const char *folder = scratch_folder(), *path = scratch_printf("%s/appendonly.aof", folder);
    file_write_text(path, NUMBER_0 "damage\r\n" NUMBER_1);
    struct test_aof_content loaded = test_aof_load_folder(folder);
    cr_expect_not(loaded.ok);
    cr_expect_not_null(
        strstr(loaded.error.text, " ./appendonly.aof removes"), "%s", loaded.error.text);
    cr_expect(file_exists(path));
    cr_expect_not(file_exists(test_aof_path(folder, MANIFEST)));
}
