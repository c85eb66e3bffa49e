/* The counters of INFO errorstats, one for each error code. */
#include "server/stats/errorstats.h"

#include "common/buffer.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdio.h>

static void append_counter(void *arg, const char *word, uint64_t count)
{
    buffer_printf(arg, "%s=%lu ", word, count);
}

static const char *all_counters(void)
{
    struct buffer text = {};
    errorstats_each(append_counter, &text);
    const char *copy = scratch_copy(text.data ? text.data : "", text.len);
    buffer_free(&text);
    return copy;
}

Test(errorstats, errors_are_counted_and_listed_by_code)
{
    errorstats_count("WRONGTYPE");
    errorstats_count("ERR");
    errorstats_count("MOVED");
    errorstats_count("ERR");
    cr_assert_str_eq(all_counters(), "ERR=2 MOVED=1 WRONGTYPE=1 ");
    errorstats_reset();
    cr_assert_str_eq(all_counters(), "");
    errorstats_count("MOVED");
    cr_assert_str_eq(all_counters(), "MOVED=1 ");
}

Test(errorstats, codes_beyond_the_limit_count_as_others)
{
    for (int i = 0; i < 1000; i++)
        errorstats_count(scratch_printf("E%03d", i));
    const char *text = all_counters();
    cr_assert(strstr(text, "E000=1 ") && strstr(text, "E127=1 "));
    cr_assert_not(strstr(text, "E128"));
    cr_assert(strstr(text, "ERRORSTATS_OVERFLOW=872 "), "%s", text);
    errorstats_count("E005");
    cr_assert(strstr(all_counters(), "E005=2 "));
    errorstats_count("MOVED");
    cr_assert(strstr(all_counters(), "MOVED=1 "), "the server's own codes always count");
    errorstats_reset();
    errorstats_count("E999");
    cr_assert_str_eq(all_counters(), "E999=1 ");
}

Test(errorstats, a_long_code_is_cut)
{
    errorstats_count("A234567890123456789012345678901234567890");
    errorstats_count("A234567890123456789012345678901234567899");
    cr_assert_str_eq(all_counters(), "A234567890123456789012345678901=2 ");
}

enum { THREADS = 4, TIMES = 10000 };

static void *count_errors(void *arg)
{
    static const char *const codes[] = { "ERR", "ASK", "MOVED", "TRYAGAIN" };
    for (int i = 0; i < TIMES; i++)
        errorstats_count(codes[i % 4]);
    return NULL;
}

Test(errorstats, threads_lose_no_count)
{
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++)
        cr_assert_eq(pthread_create(&threads[i], NULL, count_errors, NULL), 0);
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    cr_assert_str_eq(all_counters(), "ASK=10000 ERR=10000 MOVED=10000 TRYAGAIN=10000 ");
}
