#include "tests/support/test_aof.h"

#include "common/number.h"
#include "common/resp.h"
#include "server/journal/journal_reader.h"
#include "server/sys/log.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <fcntl.h>
#include <unistd.h>

struct test_aof test_aof_create(const char *folder, enum config_fsync policy)
{
    struct aof_options options = { .dir = folder,
        .dirname = "appendonlydir",
        .filename = "appendonly.aof",
        .policy = policy,
        .load_truncated = true };
    struct error error;
    log_set_level((enum log_level)(LOG_WARNING + 1)); /* no lines on standard output */
    struct test_aof test = { .journal = journal_create(0) };
    test.aof = aof_create(&options, test.journal, &error);
    cr_assert_not_null(test.aof, "%s", error.text);
    return test;
}

void test_aof_free(struct test_aof *test)
{
    aof_destroy(test->aof);
    journal_destroy(test->journal);
}

static size_t test_aof_command(struct bytes argv[2], char digits[NUMBER_TEXT_MAX], int number)
{
    argv[0] = BYTES("NUMBER");
    argv[1] = (struct bytes){ digits, number_format(digits, number) };
    return 2;
}

/* In the journal, there is a shorter or a longer text than the command in the file. */
static int64_t test_aof_append_substituted(struct test_aof *test, const struct bytes argv[2])
{
    struct buffer file = {};
    resp_write_command(&file, argv, 2);
    resp_write_command(&file, &BYTES("EXEC"), 1);
    struct bytes for_file = buffer_bytes(&file);
    struct bytes other =
        test->count % 2
            ? BYTES("EXEC\r\n")
            : BYTES("*2\r\n$4\r\nPING\r\n$20\r\n01234567890123456789\r\n*1\r\n$4\r\nEXEC\r\n");
    int64_t offset = journal_append_transaction(test->journal, 0, other, &for_file);
    buffer_free(&file);
    return offset;
}

int64_t test_aof_append(struct test_aof *test, int count)
{
    int64_t offset = journal_offset(test->journal);
    while (test->count < count) {
        struct bytes argv[2];
        char digits[NUMBER_TEXT_MAX];
        size_t argc = test_aof_command(argv, digits, test->count++);
        offset = test->substitute_every && test->count % test->substitute_every == 0
                     ? test_aof_append_substituted(test, argv)
                     : journal_append(test->journal, 0, argv, argc);
    }
    /* Mostly written as a worker does it, else by the AOF's thread. */
    if (test->count % 3 != 0)
        aof_write_turn(test->aof);
    journal_wake(test->journal);
    return offset;
}

void test_aof_write_base(const char *path, int count)
{
    struct buffer out = {};
    for (int i = 0; i < count; i++) {
        struct bytes argv[2];
        char digits[NUMBER_TEXT_MAX];
        resp_write_command(&out, argv, test_aof_command(argv, digits, i));
    }
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0644);
    cr_assert(fd >= 0 && write(fd, out.data, out.len) == (ssize_t)out.len);
    close(fd);
    buffer_free(&out);
}

static bool test_aof_apply(
    void *context, const struct bytes *argv, size_t argc, struct error *error)
{
    struct test_aof_content *loaded = context;
    int64_t number;
    if (bytes_is(argv[0], "SELECT"))
        return true;
    if (argc != 2 || !bytes_is(argv[0], "NUMBER") || !number_parse(argv[1], &number))
        return error_set(error, "unknown command");
    loaded->disordered |= number != loaded->count;
    loaded->count++;
    return true;
}

static bool test_aof_knows(struct bytes name)
{
    return bytes_is(name, "NUMBER") || bytes_is(name, "SELECT") || bytes_is(name, "EXEC") ||
           bytes_is(name, "PING");
}

/* The only RDB file of these tests is the empty one that aof_start creates. It has 18 bytes. */
static int64_t test_aof_load_rdb(void *context, int fd, const char *path, struct error *error)
{
    return 18;
}

struct test_aof_content test_aof_load(struct test_aof *test)
{
    struct test_aof_content loaded = {};
    struct aof_loader loader = { .context = &loaded,
        .load_rdb = test_aof_load_rdb,
        .apply = test_aof_apply,
        .knows = test_aof_knows };
    loaded.ok = aof_load(test->aof, &loader, &loaded.result, &loaded.error);
    test->count = loaded.count;
    return loaded;
}

struct test_aof_content test_aof_load_folder(const char *folder)
{
    struct test_aof test = test_aof_create(folder, CONFIG_FSYNC_NO);
    struct test_aof_content loaded = test_aof_load(&test);
    test_aof_free(&test);
    return loaded;
}

void test_aof_expect(const char *folder, int count)
{
    struct test_aof_content loaded = test_aof_load_folder(folder);
    cr_assert(loaded.ok, "%s", loaded.error.text);
    cr_assert_not(loaded.disordered);
    cr_assert_eq(loaded.count, count, "%d instead of %d", loaded.count, count);
}

struct test_aof test_aof_start(const char *folder, enum config_fsync policy)
{
    struct error error;
    struct test_aof test = test_aof_create(folder, policy);
    struct test_aof_content loaded = test_aof_load(&test);
    cr_assert(loaded.ok, "%s", loaded.error.text);
    cr_assert(aof_start(test.aof, &error), "%s", error.text);
    return test;
}

void test_aof_stop(struct test_aof *test)
{
    struct error error;
    cr_assert(aof_stop(test->aof, 20000, &error), "%s", error.text);
    test_aof_free(test);
}

void test_aof_rewrite(struct test_aof *test, int more)
{
    struct error error;
    int count = test->count;
    cr_assert(aof_rewrite_begin(test->aof, journal_offset(test->journal), JOURNAL_NO_DB, &error),
        "%s", error.text);
    test_aof_append(test, test->count + more);
    test_aof_write_base(aof_rewrite_path(test->aof), count);
    cr_assert(aof_rewrite_finish(test->aof, &error), "%s", error.text);
}

bool test_aof_is_synced(const struct test_aof *test, int64_t offset)
{
    return gate_highest(aof_gate(test->aof)) >= offset;
}

char *test_aof_path(const char *folder, const char *name)
{
    return scratch_printf("%s/appendonlydir/%s", folder, name);
}

void test_aof_write_files(const char *folder, ...)
{
    va_list args;
    va_start(args, folder);
    folder_make(folder);
    folder_make(scratch_printf("%s/appendonlydir", folder));
    for (const char *name; (name = va_arg(args, const char *)) != NULL;)
        file_write_text(test_aof_path(folder, name), va_arg(args, const char *));
    va_end(args);
}

void test_aof_expect_file(const char *folder, const char *name, const char *content)
{
    const char *text = file_read(test_aof_path(folder, name), NULL);
    cr_assert_not_null(text, "%s", name);
    cr_expect_str_eq(text, content);
}
