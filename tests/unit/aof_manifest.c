/* The manifest, which names the files of the append-only file. */
#include "server/journal/aof_manifest.h"

#include <criterion/criterion.h>
#include <string.h>

Test(aof_manifest, is_read_back)
{
    struct aof_manifest manifest = {}, read;
    struct error error;
    struct buffer text = {};
    aof_manifest_add_base(&manifest, "my \"file\".aof", true);
    aof_manifest_add_increment(&manifest, "my \"file\".aof");
    aof_manifest_add_increment(&manifest, "my \"file\".aof");
    aof_manifest_add_base(&manifest, "my \"file\".aof", false);
    aof_manifest_retire_increments(&manifest, 2);
    aof_manifest_write(&manifest, &text);
    buffer_terminate(&text);
    cr_expect_str_eq(text.data, "file \"my \\\"file\\\".aof.2.base.aof\" seq 2 type b\n"
                                "file \"my \\\"file\\\".aof.1.base.rdb\" seq 1 type h\n"
                                "file \"my \\\"file\\\".aof.1.incr.aof\" seq 1 type h\n"
                                "file \"my \\\"file\\\".aof.2.incr.aof\" seq 2 type i\n");
    cr_assert(aof_manifest_parse(buffer_bytes(&text), &read, &error), "%s", error.text);
    cr_expect_eq(read.count, 4u);
    cr_expect_str_eq(aof_manifest_base(&read)->name, "my \"file\".aof.2.base.aof");
    aof_manifest_drop_history(&read);
    cr_expect_eq(read.count, 2u);
    cr_expect_eq(aof_manifest_last_increment(&read)->seq, 2);
    aof_manifest_free(&read);
    aof_manifest_free(&manifest);
    buffer_free(&text);
}

Test(aof_manifest, errors_name_the_line_and_the_reason)
{
    static const struct {
        const char *text, *expected;
    } faults[] = {
        { "", "Found an empty AOF manifest" },
        { "# nothing\n", "Found an empty AOF manifest" },
        { "\n", "line 1: Invalid AOF manifest file format: expected" },
        { "file a seq 1 type b",
            "line 1: Invalid AOF manifest file format: the last line is incomplete" },
        { "# c\nfile a seq 1\n", "line 2: Invalid AOF manifest file format: expected" },
        { "file a seq 1 type b type\n", "line 1: Invalid AOF manifest file format: expected" },
        { "file a seq 1 type b file b seq 1 type i\n",
            "line 1: Invalid AOF manifest file format: a field" },
        { "file a seq 0 type b\n", "line 1: Invalid AOF manifest file format: seq" },
        { "file a seq -1 type b\n", "line 1: Invalid AOF manifest file format: seq" },
        { "file a seq 1x type b\n", "line 1: Invalid AOF manifest file format: seq" },
        { "file a seq 9223372036854775807 type b\n",
            "line 1: Invalid AOF manifest file format: seq" },
        { "file a seq 1 type x\n", "line 1: Unknown AOF file type" },
        { "file a seq 1 type bb\n", "line 1: Unknown AOF file type" },
        { "file ../a seq 1 type b\n", "line 1: Invalid AOF manifest file format: the file name" },
        { "file /etc/passwd seq 1 type b\n",
            "line 1: Invalid AOF manifest file format: the file name" },
        { "file .. seq 1 type b\n", "line 1: Invalid AOF manifest file format: the file name" },
        { "file \"\" seq 1 type b\n", "line 1: Invalid AOF manifest file format: the file name" },
        { "file \"a\\x00b\" seq 1 type b\n",
            "line 1: Invalid AOF manifest file format: the file name" },
        { "file \"a seq 1 type b\n",
            "line 1: Invalid AOF manifest file format: unbalanced quotes" },
        { "file a seq 1 type b\nfile b seq 2 type b\n", "line 2: Found duplicate base file" },
        { "file a seq 1 type i\nfile a seq 2 type i\n",
            "line 2: Invalid AOF manifest file format: the file is listed twice" },
        { "file a seq 2 type i\nfile b seq 1 type i\n", "line 2: Found a non-monotonic" },
        { "file a seq 2 type i\nfile b seq 2 type i\n", "line 2: Found a non-monotonic" },
        { "seq 1 type i other x\n", "line 1: Invalid AOF manifest file format: file, seq or type" },
    };
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        struct aof_manifest manifest;
        struct error error = { "" };
        cr_expect_not(
            aof_manifest_parse(bytes_of(faults[i].text), &manifest, &error), "%s", faults[i].text);
        cr_expect_eq(strncmp(error.text, faults[i].expected, strlen(faults[i].expected)), 0,
            "%zu: %s", i, error.text);
    }
}

Test(aof_manifest, may_have_comments_and_unknown_fields)
{
    struct aof_manifest manifest;
    struct error error;
    cr_assert(aof_manifest_parse(
        BYTES("# a comment\nfile a seq 1 type b startoffset 12\nfile h seq 7 type h\n"), &manifest,
        &error));
    cr_expect_eq(manifest.count, 2u);
    cr_expect_str_eq(aof_manifest_add_base(&manifest, "a", true)->name, "a.8.base.rdb");
    aof_manifest_free(&manifest);
}
