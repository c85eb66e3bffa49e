/* Makes Criterion's assertions cheap to compile: each becomes a condition and one call, instead of
 * ten statements, which halves the time to compile a test. Most programs then don't load
 * Criterion's library either. The Makefile includes this header before every file in tests/. */
#ifndef TESTS_SUPPORT_ASSERTION_H
#define TESTS_SUPPORT_ASSERTION_H

#include <criterion/criterion.h>
#include <stdio.h>

/* Reports a failed assertion. The format begins with a space, which isn't printed. If nothing
 * follows it, the message is the text of the condition and the strings that were compared, which
 * are NULL for other assertions. */
__attribute__((format(printf, 6, 7))) void assertion_report(const char *file, int line,
    const char *condition, const char *actual, const char *expected, const char *format, ...);

#define ASSERTION(then, holds, text, actual, expected, ...)                                        \
    do {                                                                                           \
        if (!(holds)) {                                                                            \
            assertion_report(__FILE__, __LINE__, text, actual, expected, " " __VA_ARGS__);         \
            then;                                                                                  \
        }                                                                                          \
    } while (0)

#define ASSERTION_OF(then, holds, ...) ASSERTION(then, holds, #holds, NULL, NULL, __VA_ARGS__)

#define ASSERTION_OF_STRINGS(then, op, a, b, ...)                                                  \
    do {                                                                                           \
        const char *actual_ = (a), *expected_ = (b);                                               \
        ASSERTION(then, actual_ != NULL && expected_ != NULL && strcmp(actual_, expected_) op 0,   \
            #a " " #op " " #b, actual_, expected_, __VA_ARGS__);                                   \
    } while (0)

/* Criterion's public macros expand to these. */
#undef cr_assert_
#undef cr_expect_
#undef cr_assert_not_
#undef cr_expect_not_
#undef cr_fail
#undef cr_assert_op_va_
#undef cr_assert_null_op_va_
#undef cr_assert_str_op_va_
#define cr_assert_(holds, ...) ASSERTION_OF(criterion_abort_test(), holds, __VA_ARGS__)
#define cr_expect_(holds, ...) ASSERTION_OF(, holds, __VA_ARGS__)
#define cr_assert_not_(holds, ...) cr_assert_(!(holds), __VA_ARGS__)
#define cr_expect_not_(holds, ...) cr_expect_(!(holds), __VA_ARGS__)
#define cr_fail(then, ...) ASSERTION_OF(then(), false, __VA_ARGS__)
#define cr_assert_op_va_(then, op, a, b, ...) ASSERTION_OF(then(), (a)op(b), __VA_ARGS__)
#define cr_assert_null_op_va_(then, op, text, a, ...) ASSERTION_OF(then(), (a)op NULL, __VA_ARGS__)
#define cr_assert_str_op_va_(then, op, ...) ASSERTION_OF_STRINGS(then(), op, __VA_ARGS__)

#endif
