/* What `make test` leaves to `make check`, so that it is quick. Test(suite, name, MARK) marks
 *
 * LONG_TEST       a test that takes long, and whose subject a shorter one covers, too: the same
 *                 with another server, with random faults, with more nodes or data;
 * VARIANT_TEST    a further test of a subject that `make test` covers. It is cheap enough to run
 *                 with the sanitizers, too;
 * CASE_TEST       a variant that the thread sanitizer leaves out, because the threads of the server
 *                 do the same as in an unmarked test: only the decision or the cause differs;
 * SHORTENED_TEST  a test that repeats something many times. `make test` runs it with a quarter of
 *                 the amounts for which it calls test_amount. */
#ifndef TESTS_SUPPORT_CHOICE_H
#define TESTS_SUPPORT_CHOICE_H

#include <criterion/types.h>

#define LONG_TEST .data = (void *)1
#define SHORTENED_TEST .data = (void *)2
#define VARIANT_TEST .data = (void *)3
#define CASE_TEST .data = (void *)4

/* Whether the test is included in this run. */
bool choice_has(const struct criterion_test *test);
/* Whether the current test is to be shortened. */
bool choice_is_shortened(void);

#endif
