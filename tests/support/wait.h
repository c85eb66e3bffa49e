/* Time, and waiting for conditions. Tests don't sleep for a fixed time: they wait until a condition
 * holds, with a limit.
 *
 * Limits are for a release build on a machine that does nothing else. All of them, Criterion's too,
 * are raised by wait_limit. Slower builds (sanitizers, valgrind) run with TEST_SLOWNESS=N. */
#ifndef TESTS_SUPPORT_WAIT_H
#define TESTS_SUPPORT_WAIT_H

#include <criterion/criterion.h>
#include <stdint.h>

int64_t now_ms(void); /* the monotonic clock */
int64_t now_us(void);
double test_slowness(void); /* TEST_SLOWNESS; at least 1 */
/* The limit for this build, and for the number of processes that share a core at the moment. Limits
 * below a second don't depend on these: they are for what must not happen within that time. */
int64_t wait_limit(int limit_ms);
/* How many seconds a test may take whose declaration says .timeout = seconds, or nothing (0). */
double test_time_limit(double seconds);
/* How many keys, rounds and so on a test should use: `full` in a release build, fewer in slow
 * builds, but at least `least`. Sanitizers find their errors with small amounts, too. */
int test_amount(int full, int least);

/* The time, as in now_ms, at which a limit of limit_ms ends. */
int64_t wait_deadline(int limit_ms);
/* Sleeps for some ms; returns false at once where the deadline has passed. */
bool wait_pause(int64_t deadline);
/* The same, but for at least 1/16 of the time since `since` (as in now_ms), up to 250 ms. */
bool wait_backoff(int64_t deadline, int64_t since);

/* Evaluates the condition again and again until it holds. Yields false if it still does not hold at
 * the deadline. */
#define wait_before(deadline, condition)                                                           \
    ({                                                                                             \
        int64_t deadline_ = (deadline), since_ = now_ms();                                         \
        bool holds_;                                                                               \
        while (!(holds_ = (condition)) && wait_backoff(deadline_, since_))                         \
            ;                                                                                      \
        holds_;                                                                                    \
    })

/* The same with a limit. */
#define wait_for(limit_ms, condition) wait_before(wait_deadline(limit_ms), condition)

/* The same for what lasts duration_ms on any machine, such as a fault that is repaired then. */
#define wait_at_most(duration_ms, condition) wait_before(now_ms() + (duration_ms), condition)

/* Like wait_for, but the test fails after limit_ms. */
#define wait_until(limit_ms, condition)                                                            \
    cr_assert(wait_for(limit_ms, condition), "after %d ms this was still false: %s", (limit_ms),   \
        #condition)

/* The test fails where the condition is false at any time within duration_ms. */
#define assert_for(duration_ms, condition)                                                         \
    do {                                                                                           \
        int64_t end_ = now_ms() + (duration_ms);                                                   \
        do {                                                                                       \
            cr_assert(                                                                             \
                (condition), "this did not stay true for %d ms: %s", (duration_ms), #condition);   \
        } while (wait_pause(end_));                                                                \
    } while (0)

#endif
