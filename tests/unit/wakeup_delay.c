/* When a worker sleeps before its next turn, and for how long. The times that its thread ran are
 * given by the tests. */
#include "server/net/wakeup_delay.h"

#include "server/sys/clock.h"
#include <criterion/criterion.h>
#include <sched.h>

TestSuite(wakeup_delay, .timeout = 20);

enum { MANY = 32, TICK_NS = 100000000, MANY_READS = 10000 };

/* A tick, 100 ms after the last one. ran, waited: the time that the thread was on a processor and
 * waited for one, in percent. reads: how often it has read from a client. */
static void tick(
    struct wakeup_delay *delay, unsigned ran, unsigned waited, size_t connections, uint64_t reads)
{
    struct wakeup_delay_times times = delay->last;
    times.now_ns += TICK_NS;
    times.ran_ns += (uint64_t)TICK_NS / 100 * ran;
    times.waited_ns += (uint64_t)TICK_NS / 100 * waited;
    wakeup_delay_update(delay, &times, connections, delay->reads + reads);
}

Test(wakeup_delay, a_worker_sleeps_only_under_high_load)
{
    struct wakeup_delay delay = {};
    tick(&delay, 50, 5, MANY, MANY_READS);
    cr_assert_eq(delay.sleep_ns, 0);
    cr_assert_eq(sched_getscheduler(0), SCHED_OTHER);
    tick(&delay, 60, 5, MANY, MANY_READS);
    cr_assert(delay.sleep_ns > 0 && delay.sleep_ns <= 200000);
    cr_assert_eq(sched_getscheduler(0), SCHED_BATCH);
    tick(&delay, 45, 0, MANY, MANY_READS); /* less than before, because it sleeps */
    cr_assert_gt(delay.sleep_ns, 0);
    tick(&delay, 30, 0, MANY, MANY_READS);
    cr_assert_eq(delay.sleep_ns, 0);
    cr_assert_eq(sched_getscheduler(0), SCHED_OTHER);
}

Test(wakeup_delay, is_longer_if_threads_wait_for_processors)
{
    struct wakeup_delay delay = {};
    tick(&delay, 30, 10, MANY, MANY_READS / 4);
    cr_assert_eq(delay.sleep_ns, 400000);
    tick(&delay, 30, 2, MANY, MANY_READS / 4);
    cr_assert_eq(delay.sleep_ns, 0);
    tick(&delay, 5, 50, MANY, MANY_READS / 4); /* it has little to do */
    cr_assert_eq(delay.sleep_ns, 0);
}

Test(wakeup_delay, is_0_for_few_connections_or_few_requests)
{
    struct wakeup_delay delay = {};
    tick(&delay, 90, 0, 2, MANY_READS);
    cr_assert_eq(delay.sleep_ns, 0);
    tick(&delay, 90, 0, MANY, 100);
    cr_assert_eq(delay.sleep_ns, 0);
    cr_assert_eq(sched_getscheduler(0), SCHED_OTHER);
}

Test(wakeup_delay, waits_for_half_of_the_clients_at_most)
{
    struct wakeup_delay delay = {};
    tick(&delay, 30, 30, 16, MANY_READS);
    cr_assert_eq(delay.enough, 8);
    tick(&delay, 30, 30, 1000, MANY_READS);
    cr_assert_eq(delay.enough, 14);
}

Test(wakeup_delay, follows_only_a_turn_that_found_few_clients)
{
    struct wakeup_delay delay = { .enough = 6, .sleep_ns = 200000 };
    int64_t start = clock_monotonic_us();
    for (int i = 0; i < 10; i++)
        wakeup_delay_sleep(&delay, 1);
    cr_assert_geq(clock_monotonic_us() - start, 2000);
    /* With a delay of a second, sleeps here would end the test by its time limit. */
    delay.sleep_ns = (int64_t)1000000000 - 1;
    for (int i = 0; i < 100; i++) {
        wakeup_delay_sleep(&delay, 6);
        wakeup_delay_sleep(&delay, 0);
    }
}

Test(wakeup_delay, the_running_time_comes_from_the_kernel)
{
    struct wakeup_delay delay = {};
    wakeup_delay_tick(&delay, MANY, 0);
    struct wakeup_delay_times before = delay.last;
    while (clock_monotonic_us() * 1000 - before.now_ns < 20000000)
        continue;
    wakeup_delay_tick(&delay, MANY, 0);
    cr_assert_gt(delay.last.ran_ns, before.ran_ns);
    cr_assert_gt(delay.last.now_ns, before.now_ns);
}

Test(wakeup_delay, a_scheduling_policy_set_by_the_user_is_kept)
{
    struct wakeup_delay delay = {};
    cr_assert_eq(sched_setscheduler(0, SCHED_IDLE, &(struct sched_param){}), 0);
    tick(&delay, 90, 0, MANY, MANY_READS);
    cr_assert_gt(delay.sleep_ns, 0);
    cr_assert_eq(sched_getscheduler(0), SCHED_IDLE);
}
