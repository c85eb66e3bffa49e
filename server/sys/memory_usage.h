/* The memory of the process, as the allocator and the kernel report it. */
#ifndef SERVER_SYS_MEMORY_USAGE_H
#define SERVER_SYS_MEMORY_USAGE_H

#include "common/buffer.h"
#include <stddef.h>
#include <stdint.h>

/* Sizes are in bytes. */
struct memory_usage {
    size_t used;     /* allocated by the program */
    size_t active;   /* pages that hold allocations */
    size_t resident; /* pages the allocator has mapped and touched */
    size_t muzzy;    /* unused pages that the kernel may take back */
    size_t rss;      /* of the whole process; may be 100 ms old */
    size_t peak;     /* the highest value of `used` that was ever read */
    int64_t peak_ms; /* when that was; Unix time */
};

/* Any thread. Takes tens of microseconds. */
void memory_usage_read(struct memory_usage *usage);
/* The bytes of the process that are in swap space. Any thread. Takes tens of microseconds. */
size_t memory_usage_swapped(void);
/* Asks the allocator, which corrects `peak` and the estimate. */
void memory_usage_update_peak(void);
/* To be called often, so that `peak` is accurate. Asks the allocator only if the estimate is above
 * the peak, or a second old. */
void memory_usage_watch_peak(void);
/* An estimate of `used` now, exact except for a few kB per other thread: what the allocator last
 * reported, plus what threads have allocated and freed since. Costs a few loads. If the report is
 * old, or the estimate is above `limit`, the allocator is asked again, but at most every few ms.
 * It leaves out what other threads have allocated in a turn since they last reported. Reports for
 * the calling thread, like memory_usage_note. */
size_t memory_usage_estimate(size_t limit);
/* Reports what the calling thread has allocated and freed, so that estimates in other threads
 * include it. */
void memory_usage_note(void);
/* The calling thread begins or ends a turn (store/turn.h), and reports. Turns may nest. With a
 * sanitizer's allocator these have no effect, so temporary memory counts. */
void memory_usage_begin_turn(void);
void memory_usage_end_turn(void);
/* The bytes that an allocation adds to `used`: jemalloc has four sizes for each doubling. */
static inline size_t memory_usage_of_allocation(size_t size)
{
    size_t step = size <= 128 ? 16 : (size_t)1 << (61 - __builtin_clzll(size - 1));
    return (size + step - 1) & ~(step - 1);
}
/* Adds to the part of `used` that does not count toward maxmemory: memory that the calling thread
 * has just allocated or is about to. Negative: it has freed that much of that part. Any thread. */
void memory_usage_exempt(ptrdiff_t bytes);
/* The same for a value that has counted so far, and that another thread is going to free. */
void memory_usage_exempt_old(size_t bytes);
size_t memory_usage_exempted(void);
/* Returns unused pages to the kernel; and appends the allocator's statistics as text (false if it
 * has none). Both may take long. */
void memory_usage_purge(void);
bool memory_usage_print(struct buffer *out);
size_t memory_usage_total(void);          /* memory of the machine */
const char *memory_usage_allocator(void); /* "jemalloc-5.3.0", "libc" */

#endif
