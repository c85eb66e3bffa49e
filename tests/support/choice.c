/* Chooses which tests a program runs. TESTS=quick in the environment leaves out or shortens the
 * tests that are marked for that, and TESTS=long runs only these, in full. TESTS=sanitized
 * is TESTS=quick with the variants and cases, and TESTS=threads with the variants only.
 * TESTS=heavy is TESTS=long without the variants and cases. */
#include "tests/support/choice.h"
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

static bool choice_is(const char *tests)
{
    const char *wanted = getenv("TESTS");
    return wanted != NULL && strcmp(wanted, tests) == 0;
}

static const struct criterion_test_extra_data long_test = { LONG_TEST },
                                              shortened_test = { SHORTENED_TEST },
                                              variant_test = { VARIANT_TEST },
                                              case_test = { CASE_TEST };

bool choice_has(const struct criterion_test *test)
{
    const void *mark = test->data->data;
    if (choice_is("quick"))
        return mark != long_test.data && mark != case_test.data && mark != variant_test.data;
    if (choice_is("threads"))
        return mark != long_test.data && mark != case_test.data;
    if (choice_is("sanitized"))
        return mark != long_test.data;
    if (choice_is("heavy"))
        return mark == long_test.data || mark == shortened_test.data;
    return !choice_is("long") || mark != NULL;
}

bool choice_is_shortened(void)
{
    return (choice_is("quick") || choice_is("threads") || choice_is("sanitized")) &&
           criterion_current_test->data->data == shortened_test.data;
}
