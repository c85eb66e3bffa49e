/* Unix time, monotonic time, and the processor's tick counter for measurements on hot paths. */
#ifndef SERVER_SYS_CLOCK_H
#define SERVER_SYS_CLOCK_H

#include <stdint.h>
#include <time.h>

int64_t clock_unix_ms(void);
int64_t clock_unix_us(void);
int64_t clock_monotonic_ms(void);
int64_t clock_monotonic_us(void);
int64_t clock_boot_ms(void); /* monotonic; keeps counting while the machine is suspended */

static inline int64_t clock_ms_of(struct timespec time)
{
    return (int64_t)time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

/* Ticks of a constant rate, cheap to read. Compare them within one process only. */
static inline uint64_t clock_ticks(void)
{
#if defined(__x86_64__)
    return __builtin_ia32_rdtsc();
#else
    return (uint64_t)clock_monotonic_us();
#endif
}

/* Measures the rate of the ticks, which takes a few milliseconds. Before any thread. */
void clock_init(void);
uint64_t clock_ticks_to_us(uint64_t ticks);
uint64_t clock_us_to_ticks(uint64_t us);

#endif
