/* Byte buffers that grow, and comparing byte strings. */
#include "common/buffer.h"

#include <criterion/criterion.h>
#include <limits.h>
#include <stdio.h>

static void expect_text(const struct buffer *buffer, const char *text)
{
    cr_assert(bytes_equal(buffer_bytes(buffer), bytes_of(text)), "\"%.*s\" instead of \"%s\"",
        (int)buffer->len, buffer->data, text);
}

Test(buffer, holds_everything_that_was_appended)
{
    struct buffer buffer = {};
    char expected[5001] = "";
    for (int i = 0; i < 1000; i++) {
        buffer_append_text(&buffer, "abc");
        buffer_append_char(&buffer, 'd');
        buffer_append(&buffer, "e", 1);
        memcpy(expected + 5 * (size_t)i, "abcde", 6);
    }
    expect_text(&buffer, expected);
    cr_assert_geq(buffer.capacity, buffer.len);
    buffer_free(&buffer);
    cr_assert(buffer.data == NULL && buffer.len == 0 && buffer.capacity == 0);
}

Test(buffer, allocates_no_memory_for_nothing)
{
    struct buffer buffer = {};
    buffer_append(&buffer, NULL, 0);
    buffer_append_text(&buffer, "");
    buffer_printf(&buffer, "%s", "");
    buffer_consume(&buffer, 0);
    buffer_reserve(&buffer, 0);
    cr_assert_null(buffer.data);
}

Test(buffer, reserve_allocates_exactly_a_large_size)
{
    struct buffer buffer = {};
    buffer_append_text(&buffer, "12345");
    buffer_reserve(&buffer, 1000000);
    cr_assert_eq(buffer.capacity, 1000005);
    char *data = buffer.data;
    for (int i = 0; i < 1000000; i++)
        buffer_append_char(&buffer, 'x');
    cr_assert_eq(buffer.data, data, "the reserved memory was not enough");
    buffer_free(&buffer);
}

Test(buffer, printf_appends_and_grows_the_buffer)
{
    struct buffer buffer = {};
    char expected[1200] = "";
    for (int i = 0; i < 100; i++) {
        buffer_printf(&buffer, "%d-%s ", i, "abcdef");
        sprintf(expected + strlen(expected), "%d-%s ", i, "abcdef");
    }
    expect_text(&buffer, expected);
    buffer_free(&buffer);
}

Test(buffer, printf_writes_what_the_c_library_writes)
{
#define FORMAT "%s|%d %u %ld %lu %lld %llu %zd %zu|%s%% %5d %.1f %lx %s %d"
#define VALUES                                                                                     \
    "a%d", INT_MIN, UINT_MAX, LONG_MIN, ULONG_MAX, LLONG_MIN, ULLONG_MAX, (ssize_t) - 1, SIZE_MAX, \
        "", 7, 0.25, 255ul, "b", 0
    struct buffer buffer = {};
    char expected[300];
    snprintf(expected, sizeof(expected), FORMAT, VALUES);
    buffer_printf(&buffer, FORMAT, VALUES);
    expect_text(&buffer, expected);
    buffer.len = 0;
    buffer_printf(&buffer, "%d.", 1);
    cr_assert_str_eq(buffer.data, "1.");
    buffer_free(&buffer);
}

Test(buffer, consume_removes_bytes_from_the_start)
{
    struct buffer buffer = {};
    buffer_append_text(&buffer, "hello world");
    buffer_consume(&buffer, 6);
    expect_text(&buffer, "world");
    buffer_consume(&buffer, 5);
    cr_assert_eq(buffer.len, 0);
    buffer_append_text(&buffer, "again");
    expect_text(&buffer, "again");
    buffer_free(&buffer);
}

Test(buffer, the_terminating_zero_is_not_counted)
{
    struct buffer buffer = {};
    buffer_terminate(&buffer);
    cr_assert_str_eq(buffer.data, "");
    for (int i = 0; i < 64; i++)
        buffer_append_char(&buffer, 'a');
    buffer_terminate(&buffer);
    cr_assert_eq(buffer.len, 64);
    cr_assert_eq(strlen(buffer.data), 64);
    buffer_free(&buffer);
}

Test(buffer, writes_integers_big_endian)
{
    struct buffer buffer = {};
    buffer_append_u16be(&buffer, 0x0102);
    buffer_append_u32be(&buffer, 0xfffefdfc);
    buffer_append_u64be(&buffer, 0x0102030405060708);
    static const char expected[] = "\x01\x02\xff\xfe\xfd\xfc\x01\x02\x03\x04\x05\x06\x07\x08";
    cr_assert(bytes_equal(buffer_bytes(&buffer), BYTES(expected)));
    buffer_free(&buffer);
}

Test(bytes, are_compared_with_zero_bytes_in_them)
{
    cr_assert(bytes_equal(BYTES("a\0b"), BYTES("a\0b")));
    cr_assert_not(bytes_equal(BYTES("a\0b"), BYTES("a\0c")));
    cr_assert_not(bytes_equal(BYTES("ab"), BYTES("abc")));
    cr_assert(bytes_is(BYTES("GeT"), "get"));
    cr_assert_not(bytes_is(BYTES("get\0"), "get"));
    cr_assert_not(bytes_is(BYTES("ge"), "get"));
}
