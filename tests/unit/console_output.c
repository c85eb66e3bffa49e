/* What a command prints, as rows on a page of the dashboard. */
#include "console/tui/output.h"
#include <criterion/criterion.h>

TestSuite(output);

static void expect_rows(
    struct output *output, const char *printed, int count, const char *const *rows)
{
    output_add(output, bytes_of(printed));
    cr_assert_eq(output->row_count, count, "%d rows after %s", output->row_count, printed);
    for (int i = 0; i < count; i++)
        cr_expect_str_eq(output_row(output, i), rows[i]);
}

Test(output, rows_are_those_of_a_terminal)
{
    struct output output;
    output_init(&output, 10);
    expect_rows(&output, "one\r\ntw", 2, (const char *[]){ "one", "tw" });
    expect_rows(&output, "o\r10 %\033[K\r\033[1;31m20 %", 2, (const char *[]){ "one", "20 %" });
    expect_rows(&output, "\033]0;title\007\n\a", 3, (const char *[]){ "one", "20 %", "" });
    output_end(&output);
    cr_expect_eq(output.row_count, 2);
    output_free(&output);
}

Test(output, long_rows_are_wrapped_at_words)
{
    struct output output;
    output_init(&output, 10);
    expect_rows(&output, "äöü words or 0123456789abc", 3,
        (const char *[]){ "äöü words", "or 0123456", "789abc" });
    cr_expect(bytes_is(buffer_bytes(&output.text), "äöü words or 0123456789abc"), "y copies this");
    cr_expect_not(output.is_cut);
    output_free(&output);
}

Test(output, a_carriage_return_begins_a_wrapped_line_again)
{
    struct output output;
    output_init(&output, 10);
    expect_rows(
        &output, "first\r\n1 of 20 keys", 3, (const char *[]){ "first", "1 of 20", "keys" });
    expect_rows(&output, "\r2 of 20 keys", 3, (const char *[]){ "first", "2 of 20", "keys" });
    output_free(&output);
}

Test(output, memory_is_bounded)
{
    struct output output;
    char part[4096];
    output_init(&output, 80);
    memset(part, 0x80, sizeof part); /* bytes that only continue a character */
    for (int i = 0; i < 3 * OUTPUT_MAX / (int)sizeof part; i++)
        output_add(&output, (struct bytes){ part, sizeof part });
    cr_expect(output.is_cut);
    cr_expect_leq(output.text.len, (size_t)OUTPUT_MAX);
    cr_expect_lt(strlen(output_row(&output, output.row_count - 1)), (size_t)1024);
    output_free(&output);
}
