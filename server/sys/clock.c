#include "server/sys/clock.h"

#include <time.h>

static double ticks_per_us = 1; /* written once by clock_init */

static int64_t clock_read_us(clockid_t clock)
{
    struct timespec time;
    clock_gettime(clock, &time);
    return (int64_t)time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

int64_t clock_unix_us(void)
{
    return clock_read_us(CLOCK_REALTIME);
}

int64_t clock_unix_ms(void)
{
    return clock_unix_us() / 1000;
}

int64_t clock_boot_ms(void)
{
    return clock_read_us(CLOCK_BOOTTIME) / 1000;
}

int64_t clock_monotonic_us(void)
{
    return clock_read_us(CLOCK_MONOTONIC);
}

int64_t clock_monotonic_ms(void)
{
    return clock_monotonic_us() / 1000;
}

struct clock_sample {
    int64_t ns;
    uint64_t ticks;
};

/* Reads both clocks at one moment. The thread may be preempted between them, so the fastest of
 * several attempts counts. */
static struct clock_sample clock_take_sample(void)
{
    struct clock_sample best = {};
    uint64_t shortest = UINT64_MAX;
    for (int i = 0; i < 8; i++) {
        struct timespec time;
        uint64_t before = clock_ticks();
        clock_gettime(CLOCK_MONOTONIC, &time);
        uint64_t took = clock_ticks() - before;
        if (took <= shortest) {
            shortest = took;
            best.ns = (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
            best.ticks = before + took / 2;
        }
    }
    return best;
}

void clock_init(void)
{
    enum { INTERVAL_NS = 3000000 };
    struct clock_sample start = clock_take_sample(), end = start;
    while (end.ns < start.ns + INTERVAL_NS) {
        nanosleep(&(struct timespec){ .tv_nsec = INTERVAL_NS }, NULL);
        end = clock_take_sample();
    }
    ticks_per_us = (double)(end.ticks - start.ticks) * 1000 / (double)(end.ns - start.ns);
}

uint64_t clock_ticks_to_us(uint64_t ticks)
{
    return (uint64_t)((double)ticks / ticks_per_us);
}

uint64_t clock_us_to_ticks(uint64_t us)
{
    return (uint64_t)((double)us * ticks_per_us);
}
