/* The RDB writer: the form of lengths, strings and integers, and whether its files are read back.
 * rdb_interop.c tests whether redis-server can load them. */
#include "server/snapshot/rdb_write.h"

#include "common/memory.h"
#include "tests/support/string_rdb.h"
#include <criterion/criterion.h>
#include <criterion/new/assert.h>
#include <stdio.h>
#include <stdlib.h>

Test(rdb_write, lengths_take_the_shortest_form)
{
    static const struct {
        uint64_t length;
        const char *form;
        size_t len;
    } rows[] = {
        { 0, "\x00", 1 },
        { 63, "\x3f", 1 },
        { 64, "\x40\x40", 2 },
        { 16383, "\x7f\xff", 2 },
        { 16384, "\x80\x00\x00\x40\x00", 5 },
        { UINT32_MAX, "\x80\xff\xff\xff\xff", 5 },
        { UINT64_C(1) << 32, "\x81\x00\x00\x00\x01\x00\x00\x00\x00", 9 },
        { UINT64_MAX, "\x81\xff\xff\xff\xff\xff\xff\xff\xff", 9 },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct rdb_writer writer;
        struct rdb_reader reader;
        uint64_t length;
        rdb_writer_init(&writer, &(struct rdb_writer_options){ .checksum = true });
        rdb_write_length(&writer, rows[i].length);
        struct bytes got = buffer_bytes(&writer.pending);
        cr_expect(bytes_equal(got, (struct bytes){ rows[i].form, rows[i].len }), "row %zu", i);
        rdb_reader_init(&reader, &(struct rdb_reader_options){ .memory = got });
        cr_expect(rdb_read_length(&reader, &length, NULL));
        cr_expect(eq(u64, length, rows[i].length));
        rdb_reader_free(&reader);
        rdb_writer_free(&writer);
    }
}

Test(rdb_write, strings_that_are_numbers_become_integers)
{
    static const struct {
        const char *text, *form;
        size_t len;
    } rows[] = {
        { "0", "\xc0\x00", 2 },
        { "-128", "\xc0\x80", 2 },
        { "128", "\xc1\x80\x00", 3 },
        { "-32768", "\xc1\x00\x80", 3 },
        { "32768", "\xc2\x00\x80\x00\x00", 5 },
        { "-2147483648", "\xc2\x00\x00\x00\x80", 5 },
        { "2147483648",
            "\x0a"
            "2147483648",
            11 },
        { "007",
            "\x03"
            "007",
            4 },
        { "-0", "\x02-0", 3 },
        { "+1", "\x02+1", 3 },
        { "1 ",
            "\x02"
            "1 ",
            3 },
        { "", "\x00", 1 },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct rdb_writer writer;
        struct rdb_reader reader;
        struct bytes value;
        rdb_writer_init(&writer, &(struct rdb_writer_options){ .compress = true });
        rdb_write_string(&writer, bytes_of(rows[i].text));
        struct bytes got = buffer_bytes(&writer.pending);
        cr_expect(
            bytes_equal(got, (struct bytes){ rows[i].form, rows[i].len }), "%s", rows[i].text);
        rdb_reader_init(&reader, &(struct rdb_reader_options){ .memory = got });
        cr_expect(rdb_read_string(&reader, &value, NULL));
        cr_expect(bytes_equal(value, bytes_of(rows[i].text)), "%s", rows[i].text);
        rdb_reader_free(&reader);
        rdb_writer_free(&writer);
    }
}

Test(rdb_write, an_integer_is_written_as_the_string_of_its_digits)
{
    static const int64_t numbers[] = { 0, -1, 127, -129, 40000, -40000, INT32_MIN,
        (int64_t)INT32_MAX + 1, INT64_MIN, INT64_MAX };
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        char text[32];
        struct rdb_writer a, b;
        rdb_writer_init(&a, &(struct rdb_writer_options){ .compress = true });
        rdb_writer_init(&b, &(struct rdb_writer_options){ .compress = true });
        snprintf(text, sizeof(text), "%lld", (long long)numbers[i]);
        rdb_write_integer(&a, numbers[i]);
        rdb_write_string(&b, bytes_of(text));
        cr_expect(bytes_equal(buffer_bytes(&a.pending), buffer_bytes(&b.pending)), "%s", text);
        rdb_writer_free(&a);
        rdb_writer_free(&b);
    }
}

static void fill(char *data, size_t len, unsigned seed, bool compressible)
{
    for (size_t i = 0; i < len; i++) {
        seed = seed * 1103515245 + 12345;
        data[i] = compressible ? "abcd"[i / 7 % 4] : (char)(seed >> 16);
    }
}

/* Sizes at which the form of a length changes, and those around the size of the reader's buffer.
 * Read from memory and in chunks. */
Test(rdb_write, files_of_all_sizes_are_read_back)
{
    static const size_t sizes[] = { 0, 1, 19, 20, 21, 63, 64, 16383, 16384, RDB_READ_AHEAD - 1,
        RDB_READ_AHEAD, RDB_READ_AHEAD + 1, 3 * RDB_READ_AHEAD + 17, 2500000 };
    static const size_t pieces[] = { 1, 7, 4096, SIZE_MAX };
    for (size_t i = 0; i < 4 * sizeof(sizes) / sizeof(sizes[0]); i++) {
        size_t size = sizes[i / 4];
        char *data = memory_alloc(size + 1);
        fill(data, size, (unsigned)i, i & 1);
        struct bytes value = { data, size };
        struct buffer file = string_rdb_write(value, i & 2, true, i & 1 ? 0 : 100);
        struct string_rdb_summary summary;
        struct error error;
        cr_assert(
            string_rdb_read_memory(buffer_bytes(&file), value, &summary, &error), "%s", error.text);
        cr_assert(summary.as_expected && summary.keys == 1 && summary.aux_fields == 5 &&
                  summary.databases == 1);
        for (size_t p = size > 500000 ? 2 : 0; p < sizeof(pieces) / sizeof(pieces[0]); p++) {
            uint64_t told_size = p & 1 ? RDB_SIZE_UNKNOWN : file.len;
            cr_assert(string_rdb_read_chunks(
                          buffer_bytes(&file), pieces[p], told_size, value, &summary, &error),
                "%s", error.text);
            cr_assert(summary.as_expected && summary.keys == 1 && summary.offset == file.len);
        }
        buffer_free(&file);
        free(data);
    }
}

Test(rdb_write, strings_are_compressed_if_enabled_and_smaller)
{
    char data[1000];
    fill(data, sizeof(data), 1, true);
    struct bytes value = { data, sizeof(data) };
    struct buffer compressed = string_rdb_write(value, true, true, 0),
                  plain = string_rdb_write(value, false, true, 0);
    cr_expect(lt(sz, compressed.len, plain.len / 2));
    fill(data, sizeof(data), 1, false);
    struct buffer incompressible = string_rdb_write(value, true, true, 0);
    cr_expect(eq(sz, incompressible.len, plain.len));
    buffer_free(&compressed);
    buffer_free(&plain);
    buffer_free(&incompressible);
}

Test(rdb_write, preamble_and_attributes_of_a_key_are_read_back)
{
    struct rdb_writer writer;
    struct rdb_reader reader;
    struct rdb_record record;
    struct bytes value;
    rdb_writer_init(&writer, &(struct rdb_writer_options){ .checksum = true });
    struct rdb_preamble preamble = { .repl_id = "0123456789012345678901234567890123456789",
        .repl_offset = INT64_C(1) << 40,
        .repl_database = -1,
        .aof_base = true };
    rdb_write_preamble(&writer, &preamble);
    rdb_write_database(&writer, 12);
    struct rdb_key key = { BYTES("k"), INT64_C(1893456000123), 3600, 200, RDB_TYPE_STRING };
    rdb_write_key(&writer, &key);
    rdb_write_string(&writer, BYTES("v"));
    cr_assert(rdb_write_end(&writer, NULL));

    static const char *const aux[][2] = { { "redis-ver", "7.0.15" }, { "redis-bits", "64" },
        { "ctime", "0" }, { "used-mem", "0" }, { "repl-stream-db", "-1" },
        { "repl-id", "0123456789012345678901234567890123456789" },
        { "repl-offset", "1099511627776" }, { "aof-base", "1" } };
    struct bytes file = buffer_bytes(&writer.pending);
    cr_assert(eq(int, memcmp(file.data, "REDIS0010", 9), 0));
    rdb_reader_init(&reader, &(struct rdb_reader_options){ .memory = file, .verify = true });
    cr_assert(rdb_read_header(&reader, NULL));
    for (size_t i = 0; i < sizeof(aux) / sizeof(aux[0]); i++) {
        cr_assert(rdb_read_record(&reader, &record, NULL));
        cr_assert(eq(int, record.kind, RDB_RECORD_AUX));
        cr_expect(
            bytes_is(record.name, aux[i][0]) && bytes_is(record.value, aux[i][1]), "%s", aux[i][0]);
    }
    cr_assert(rdb_read_record(&reader, &record, NULL));
    cr_assert(record.kind == RDB_RECORD_DATABASE && record.database == 12);
    cr_assert(rdb_read_record(&reader, &record, NULL));
    cr_assert(eq(int, record.kind, RDB_RECORD_KEY));
    cr_assert(rdb_read_string(&reader, &value, NULL));
    cr_expect(bytes_is(record.key.name, "k") && bytes_is(value, "v"));
    cr_expect(record.key.expiry == key.expiry && record.key.idle == 3600 && record.key.freq == 200);
    cr_assert(rdb_read_record(&reader, &record, NULL));
    cr_assert(eq(int, record.kind, RDB_RECORD_END));
    rdb_reader_free(&reader);
    rdb_writer_free(&writer);
}

Test(rdb_write, nothing_reaches_the_sink_before_flush_at)
{
    struct buffer out = {};
    struct rdb_writer writer;
    char data[4096] = "";
    rdb_writer_init(&writer,
        &(struct rdb_writer_options){ .sink = string_rdb_sink(&out), .flush_at = SIZE_MAX });
    for (int i = 0; i < 100; i++)
        rdb_write_string(&writer, (struct bytes){ data, sizeof(data) });
    cr_expect(eq(sz, out.len, 0));
    cr_expect(rdb_writer_flush(&writer, NULL));
    cr_expect(eq(sz, out.len, 100 * (sizeof(data) + 2)));
    rdb_writer_free(&writer);
    buffer_free(&out);
}

static bool fail_with_disk_full(void *context, struct bytes data, struct error *error)
{
    ++*(int *)context;
    return error_set(error, "disk full");
}

Test(rdb_write, a_failed_sink_is_not_called_again)
{
    int calls = 0;
    struct error error = { "" };
    struct rdb_writer writer;
    rdb_writer_init(&writer,
        &(struct rdb_writer_options){ .sink = { fail_with_disk_full, &calls }, .flush_at = 10 });
    for (int i = 0; i < 1000; i++)
        rdb_write_string(&writer, BYTES("some value"));
    cr_expect(not(rdb_write_end(&writer, &error)));
    cr_expect(eq(str, error.text, "disk full"));
    cr_expect(eq(int, calls, 1));
    rdb_writer_free(&writer);
}
