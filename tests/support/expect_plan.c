#include "tests/support/expect_plan.h"

#include "tests/support/scratch.h"
#include <criterion/criterion.h>

/* Returns scratch text. */
static const char *expect_plan_write(
    const struct plan *plan, void (*write)(const struct plan *plan, struct buffer *out))
{
    struct buffer out = {};
    write(plan, &out);
    const char *text = scratch_copy(out.data ? out.data : "", out.len);
    buffer_free(&out);
    return text;
}

void expect_plan_summary(const struct plan *plan, const char *expected)
{
    cr_assert_str_eq(expect_plan_write(plan, plan_write_summary), expected);
}

void expect_plan_command(const struct plan *plan, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    const char *expected = scratch_vprintf(format, args);
    va_end(args);
    cr_assert_str_eq(expect_plan_write(plan, plan_write_command), expected);
}

void expect_plan_text_with(const struct plan *plan, const char *part)
{
    const char *text = expect_plan_write(plan, plan_write_text);
    cr_assert(strstr(text, part) != NULL, "\"%s\" is not in \"%s\"", part, text);
}

void expect_plan_refused(bool planned, const struct error *error, const char *reason)
{
    cr_assert_not(planned, "a plan was made; expected: %s", reason);
    cr_assert(strstr(error->text, reason) != NULL, "\"%s\" is not in \"%s\"", reason, error->text);
}
