/* The RDB reader: what it accepts, and that damaged files end with an error that names the
 * place. */
#include "common/rdb_read.h"

#include "common/crc64.h"
#include "common/rdb_skip.h"
#include "tests/support/string_rdb.h"
#include <criterion/criterion.h>
#include <criterion/new/assert.h>
#include <stdio.h>
#include <sys/resource.h>

static bool contains(const char *text, const char *words)
{
    return strstr(text, words) != NULL;
}

/* The error message for a damaged file. The text is valid until the next call. */
static const char *error_of(struct bytes file)
{
    static struct error error;
    struct string_rdb_summary summary;
    error = (struct error){ "" };
    cr_assert(
        not(string_rdb_read_memory(file, BYTES(""), &summary, &error)), "the file was accepted");
    return error.text;
}

#define EXPECT_REFUSED(file, words)                                                                \
    do {                                                                                           \
        const char *message = error_of(BYTES(file));                                               \
        cr_expect(contains(message, words), "the error is \"%s\", not \"%s\"", message, words);    \
    } while (0)

Test(rdb_read, a_file_with_any_bit_flipped_is_refused)
{
    struct string_rdb_summary summary;
    struct buffer file = string_rdb_write(BYTES("a value of some length"), true, true, 0);
    for (size_t i = 0; i < file.len * 8; i++) {
        file.data[i / 8] ^= (char)(1 << i % 8);
        bool ok = string_rdb_read_memory(
            buffer_bytes(&file), BYTES("a value of some length"), &summary, NULL);
        cr_expect(not(ok), "bit %zu", i);
        file.data[i / 8] ^= (char)(1 << i % 8);
    }
    buffer_free(&file);
}

Test(rdb_read, a_checksum_of_zero_is_not_verified)
{
    struct string_rdb_summary summary;
    struct buffer file = string_rdb_write(BYTES("value"), true, false, 0);
    cr_expect(eq(int, memcmp(file.data + file.len - 8, "\0\0\0\0\0\0\0\0", 8), 0));
    file.data[file.len - 10] ^= 1;
    cr_expect(string_rdb_read_memory(buffer_bytes(&file), BYTES("valud"), &summary, NULL));
    cr_expect(summary.as_expected);
    buffer_free(&file);
}

Test(rdb_read, a_wrong_checksum_is_accepted_without_verify)
{
    struct string_rdb_summary summary;
    struct rdb_reader reader;
    struct buffer file = string_rdb_write(BYTES("value"), true, true, 0);
    file.data[file.len - 1] ^= 1;
    cr_expect(not(string_rdb_read_memory(buffer_bytes(&file), BYTES("value"), &summary, NULL)));
    rdb_reader_init(&reader, &(struct rdb_reader_options){ .memory = buffer_bytes(&file) });
    cr_expect(string_rdb_read(&reader, BYTES("value"), &summary, NULL));
    rdb_reader_free(&reader);
    buffer_free(&file);
}

Test(rdb_read, a_file_truncated_at_any_byte_is_refused)
{
    struct string_rdb_summary summary;
    struct error error;
    struct buffer file =
        string_rdb_write(BYTES("valuevaluevaluevaluevaluevaluevalue"), true, true, 0);
    for (size_t len = 0; len < file.len; len++) {
        struct bytes start = { file.data, len };
        cr_expect(not(string_rdb_read_memory(start, BYTES(""), &summary, &error)));
        cr_expect(contains(error.text, "at byte "), "%s", error.text);
        cr_expect(
            not(string_rdb_read_chunks(start, 3, RDB_SIZE_UNKNOWN, BYTES(""), &summary, &error)));
    }
    buffer_free(&file);
}

Test(rdb_read, bytes_behind_the_end_are_not_read)
{
    struct string_rdb_summary summary;
    struct rdb_reader reader;
    struct buffer file = string_rdb_write(BYTES("v"), true, true, 0);
    size_t len = file.len;
    buffer_append_text(&file, "*1\r\n$4\r\nPING\r\n");
    rdb_reader_init(
        &reader, &(struct rdb_reader_options){ .memory = buffer_bytes(&file), .verify = true });
    cr_assert(string_rdb_read(&reader, BYTES("v"), &summary, NULL));
    cr_expect(eq(u64, rdb_reader_offset(&reader), len));
    rdb_reader_free(&reader);
    buffer_free(&file);
}

Test(rdb_read, function_libraries_are_read)
{
    const struct bytes codes[] = { BYTES("#!lua name=a\n"), BYTES("#!lua name=b\n1234567890") };
    struct rdb_preamble preamble = { .functions = codes, .function_count = 2 };
    struct rdb_writer writer;
    struct rdb_reader reader;
    struct rdb_record record;
    rdb_writer_init(&writer, &(struct rdb_writer_options){ .compress = true });
    rdb_write_preamble(&writer, &preamble);
    rdb_reader_init(
        &reader, &(struct rdb_reader_options){ .memory = buffer_bytes(&writer.pending) });
    cr_assert(rdb_read_header(&reader, NULL));
    do {
        cr_assert(rdb_read_record(&reader, &record, NULL));
    } while (record.kind == RDB_RECORD_AUX);
    for (int i = 0; i < 2; i++) {
        cr_assert(record.kind == RDB_RECORD_FUNCTION);
        cr_expect(bytes_equal(record.value, codes[i]));
        cr_expect(rdb_read_record(&reader, &record, NULL) == (i == 0));
    }
    rdb_reader_free(&reader);
    rdb_writer_free(&writer);
}

Test(rdb_read, versions_up_to_the_newest_known_are_accepted)
{
    struct string_rdb_summary summary;
    char text[64];
    for (int version = 0; version <= 20; version++) {
        int len = snprintf(text, sizeof(text), "REDIS%04d", version);
        memcpy(text + len, "\x00\x01k\x01v\xff\0\0\0\0\0\0\0\0", 14);
        struct bytes file = { text, (size_t)len + (version < 5 ? 6 : 14) };
        struct error error = { "" };
        bool ok = string_rdb_read_memory(file, BYTES("v"), &summary, &error);
        cr_expect(eq(int, ok, version >= 1 && version <= RDB_VERSION_READ_MAX), "%d", version);
        if (version > RDB_VERSION_READ_MAX) {
            snprintf(text, sizeof(text), "version REDIS%04d: only REDIS0001 to", version);
            cr_expect(contains(error.text, text), "%s", error.text);
        }
    }
    EXPECT_REFUSED("VALKEY079\xff", "version VALKEY079");
    EXPECT_REFUSED("VALKEY081\xff", "version VALKEY081");
    EXPECT_REFUSED("RODIS0010\xff", "does not begin with");
    EXPECT_REFUSED("REDIS00x0\xff", "four digits");
    EXPECT_REFUSED("REDIS-001\xff", "four digits");
    EXPECT_REFUSED("REDIS\0\0\0\0\xff", "four digits");
    EXPECT_REFUSED("REDIS", "at byte 5: unexpected end of data");
}

Test(rdb_read, types_that_this_server_does_not_have_are_refused)
{
    EXPECT_REFUSED("REDIS0010\xf6\x05#!lua", "at byte 9: unsupported function library");
    EXPECT_REFUSED("REDIS0010\xf7\x81\x81\xac\x3d\xa1\x0d\x65\x02\x04\x02", "data of the module ");
    EXPECT_REFUSED("REDIS0010\xf7\x81\x7e\xdf\xe2\x9d\xd7\xb1\xd0\x12\x02\x01\x02\x01\x00",
        "data of the module ft_index0"); /* it has one search index */
    EXPECT_REFUSED("REDIS0010\xf7\xc0", "at byte 10: found a string encoding");
    EXPECT_REFUSED("REDIS0010\x01\x05"
                   "alist\x01",
        "key alist (list), whose value begins at byte 16: unsupported value type 1");
    EXPECT_REFUSED("REDIS0010\x05\x03z\r\n\x01", "key \"z\\r\\n\" (sorted set), whose");
    EXPECT_REFUSED("REDIS0011\x15\x01s", "key s (stream), whose");
    EXPECT_REFUSED("REDIS0010\xc8\x01x", "key x (unknown type), whose");
}

Test(rdb_read, hints_about_slots_and_sizes_are_skipped)
{
    struct string_rdb_summary summary;
    static const char file[] = "REDIS0011\xfe\x03\xf4\x05\x01\x00\xfb\x01\x00\x00\x01k\x01v\xff"
                               "\0\0\0\0\0\0\0";
    struct error error = { "" };
    cr_expect(
        string_rdb_read_memory((struct bytes){ file, sizeof(file) }, BYTES("v"), &summary, &error),
        "%s", error.text);
    cr_expect(summary.keys == 1 && summary.as_expected && summary.databases == 1);
}

Test(rdb_read, expiry_times_in_seconds_and_in_milliseconds)
{
    static const char file[] = "REDIS0003\xfd\x01\x00\x00\x80\x00\x01k\x01v"
                               "\xfc\x01\x02\x00\x00\x00\x01\x00\x00\x00\x01k\x01v";
    struct rdb_reader reader;
    struct rdb_record record;
    struct bytes value;
    rdb_reader_init(&reader, &(struct rdb_reader_options){ .memory = BYTES(file) });
    cr_assert(rdb_read_header(&reader, NULL) && rdb_read_record(&reader, &record, NULL));
    cr_expect(eq(i64, record.key.expiry, ((int64_t)INT32_MIN + 1) * 1000));
    cr_assert(rdb_read_string(&reader, &value, NULL));
    cr_assert(rdb_read_record(&reader, &record, NULL));
    cr_expect(eq(i64, record.key.expiry, INT64_C(0x10000000201)));
    rdb_reader_free(&reader);
}

Test(rdb_read, malformed_records_are_refused)
{
    EXPECT_REFUSED("REDIS0010\x00\x82zzzzzzzz", "at byte 10: invalid length encoding 0x82");
    EXPECT_REFUSED("REDIS0010\x00\xc4zzzzzzzz", "at byte 10: unknown string encoding 4");
    EXPECT_REFUSED("REDIS0010\xfe\xc0\x01", "string encoding instead of a length");
    EXPECT_REFUSED("REDIS0010\x00\xc3\x00\x05hello", "0 bytes of LZF data cannot expand to 5");
    EXPECT_REFUSED("REDIS0010\x00\xc3\x05\x00hello", "5 bytes of LZF data cannot expand to 0");
    EXPECT_REFUSED("REDIS0010\x00\xc3\x05\x05\xff\xff\xff\xff\xff", "LZF data is corrupt");
    EXPECT_REFUSED("REDIS0010\x00\xc3\x03\x3f\x01"
                   "ab",
        "LZF data is corrupt");
    EXPECT_REFUSED("REDIS0010\xfc\0\0\0\0\0\0\0\0\xfe\x01", "unexpected record of type 254");
    EXPECT_REFUSED("REDIS0010\xf9\x01\xff\0\0\0\0\0\0\0\0", "unexpected record of type 255");
    EXPECT_REFUSED("REDIS0010\xf8\x81\xff\xff\xff\xff\xff\xff\xff\xff\x00", "invalid idle time");
}

/* 256 MB: a reader that allocates as much as a false length says cannot go on. */
static void limit_address_space(void)
{
#if !defined(SLOTD_SANITIZE)
    struct rlimit limit = { 256u << 20, 256u << 20 };
    setrlimit(RLIMIT_AS, &limit);
#endif
}

Test(rdb_read, false_lengths_allocate_no_memory, .init = limit_address_space)
{
    static const char *const heads[] = {
        "\x81\x00\x00\x01\x00\x00\x00\x00\x00",         /* 2^40 */
        "\x81\xff\xff\xff\xff\xff\xff\xff\xff",         /* 2^64 - 1 */
        "\x80\xff\xff\xff\xff",                         /* 2^32 - 1 */
        "\xc3\x20\x81\x00\x00\x01\x00\x00\x00\x00",     /* LZF: 32 bytes for 2^40 */
        "\xc3\x81\xff\xff\xff\xff\xff\xff\xff\xff\x20", /* LZF: 2^64 - 1 bytes for 32 */
        "\xc3\x80\x40\x00\x00\x00\x80\x7f\xff\xff\xff", /* LZF: 1 GB for 2 GB */
    };
    static const size_t lens[] = { 9, 9, 5, 11, 11, 11 };
    for (size_t i = 0; i < sizeof(heads) / sizeof(heads[0]); i++) {
        for (int part = 0; part < 2; part++) { /* 0: the length of the key, 1: of the value */
            struct buffer file = {};
            buffer_append(&file, "REDIS0010\x00", 10);
            if (part == 1)
                buffer_append(&file, "\x01k", 2);
            buffer_append(&file, heads[i], lens[i]);
            if (i == 3)
                buffer_append_char(&file, 0);
            while (file.len < 100)
                buffer_append_char(&file, 'x');
            struct string_rdb_summary summary;
            struct error error = { "" };
            cr_expect(
                not(string_rdb_read_memory(buffer_bytes(&file), BYTES(""), &summary, &error)));
            cr_expect(contains(error.text, "at byte "), "%s", error.text);
            cr_expect(not(string_rdb_read_chunks(
                buffer_bytes(&file), 11, RDB_SIZE_UNKNOWN, BYTES(""), &summary, &error)));
            cr_expect(contains(error.text, "at byte "), "%s", error.text);
            buffer_free(&file);
        }
    }
}

/* As in a backup of a newer server. */
Test(rdb_read, a_file_with_an_unknown_type_can_still_be_verified)
{
    struct buffer file = string_rdb_write(BYTES("hello"), false, true, 0);
    char *type = memmem(file.data, file.len, "hello", 5);
    while (*--type != RDB_TYPE_STRING) /* the type, the name, the value */
        ;
    *type = 99;
    for (int damaged = 0; damaged < 2; damaged++) {
        struct rdb_reader reader;
        struct rdb_record record = {};
        struct error error = { "" };
        uint64_t crc = htole64(crc64(0, file.data, file.len - sizeof(uint64_t)));
        memcpy(file.data + file.len - sizeof crc, &crc, sizeof crc);
        file.data[file.len - 11] ^= (char)damaged; /* in the value */
        rdb_reader_init(
            &reader, &(struct rdb_reader_options){ .memory = buffer_bytes(&file), .verify = true });
        cr_assert(rdb_read_header(&reader, &error), "%s", error.text);
        while (record.kind != RDB_RECORD_KEY)
            cr_assert(rdb_read_record(&reader, &record, &error), "%s", error.text);
        cr_assert(not(rdb_knows_type(&reader, record.key.type)));
        cr_assert(rdb_skip_to_end(&reader, &error), "%s", error.text);
        cr_expect(eq(int, rdb_read_record(&reader, &record, &error), damaged == 0));
        rdb_reader_free(&reader);
    }
    buffer_free(&file);
}
