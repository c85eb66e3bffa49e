/* RDB files on disk. They are written under a temporary name, and renamed when they are
 * complete. */
#include "server/snapshot/rdb_file.h"

#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/string_rdb.h"
#include <criterion/criterion.h>
#include <criterion/new/assert.h>
#include <fcntl.h>
#include <unistd.h>

static char *path_in_folder(const char *name)
{
    return scratch_printf("%s/%s", scratch_folder(), name);
}

Test(rdb_file, has_its_name_only_when_it_is_complete)
{
    struct rdb_file file;
    struct rdb_writer writer;
    struct error error = { "" };
    struct rdb_preamble preamble = {};
    cr_assert(rdb_file_create(&file, path_in_folder("dump.rdb"), &error), "%s", error.text);
    rdb_writer_init(
        &writer, &(struct rdb_writer_options){ .sink = rdb_file_sink(&file), .checksum = true });
    rdb_write_preamble(&writer, &preamble);
    struct rdb_key key = { BYTES("k"), RDB_NO_EXPIRY, RDB_NO_IDLE, RDB_NO_FREQ, RDB_TYPE_STRING };
    rdb_write_key(&writer, &key);
    rdb_write_string(&writer, BYTES("v"));
    cr_assert(rdb_write_end(&writer, &error), "%s", error.text);
    rdb_writer_free(&writer);
    cr_expect(not(file_exists(path_in_folder("dump.rdb"))));
    cr_assert(rdb_file_commit(&file, &error), "%s", error.text);
    cr_expect(not(file_exists(path_in_folder("dump.rdb.part"))));

    int fd = open(path_in_folder("dump.rdb"), O_RDONLY);
    struct rdb_reader reader;
    struct string_rdb_summary summary;
    rdb_reader_init(&reader,
        &(struct rdb_reader_options){ .source = rdb_fd_source(&fd), .size = rdb_fd_size(fd) });
    cr_expect(string_rdb_read(&reader, BYTES("v"), &summary, &error), "%s", error.text);
    cr_expect(summary.keys == 1 && summary.as_expected);
    rdb_reader_free(&reader);
    close(fd);
}

Test(rdb_file, that_is_abandoned_leaves_the_old_file)
{
    struct rdb_file file;
    file_write_text(path_in_folder("dump.rdb"), "old");
    cr_assert(rdb_file_create(&file, path_in_folder("dump.rdb"), NULL));
    rdb_file_abandon(&file);
    cr_expect(not(file_exists(path_in_folder("dump.rdb.part"))));
    cr_expect(eq(str, file_read(path_in_folder("dump.rdb"), NULL), "old"));
}

Test(rdb_file, errors_name_the_file_and_the_reason)
{
    struct rdb_file file;
    struct error error = { "" };
    cr_expect(not(rdb_file_create(&file, "/proc/nonexistent/dump.rdb", &error)));
    cr_expect(eq(str, error.text,
        "cannot create /proc/nonexistent/dump.rdb.part: No such file or directory"));
    int fd = open("/dev/full", O_WRONLY);
    struct rdb_file on_full = { .temporary = (char *)"/dev/full", .fd = fd };
    struct rdb_sink sink = rdb_file_sink(&on_full);
    cr_expect(not(sink.write(sink.context, BYTES("x"), &error)));
    cr_expect(eq(str, error.text, "cannot write /dev/full: No space left on device"));
    close(fd);
}
