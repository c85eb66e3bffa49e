/* The wake-up delay: how long a worker sleeps so that more requests arrive before its next turn.
 * Waking and the system calls of a turn cost the same for one client as for many, and a worker that
 * is faster than its clients finds only one or two. That is best as long as the processor has time
 * to spare: no client waits longer than it must. When it does not, the worker sleeps after a turn
 * that found few clients, until more are expected to have sent something. It also uses SCHED_BATCH
 * then: a thread that wakes the worker keeps its processor and can send more. */
#ifndef SERVER_NET_WAKEUP_DELAY_H
#define SERVER_NET_WAKEUP_DELAY_H

#include <stddef.h>
#include <stdint.h>

/* Times of a thread since it began. */
struct wakeup_delay_times {
    int64_t now_ns;             /* the time now, monotonic */
    uint64_t ran_ns, waited_ns; /* time on a processor, and waiting for one */
};

/* All zeroes at first. Used by the worker's thread only. */
struct wakeup_delay {
    int schedstat;    /* /proc/thread-self/schedstat; 0: not opened yet, -1: there is none */
    size_t enough;    /* a turn that finds this many clients is not followed by a sleep */
    int64_t sleep_ns; /* sleep after a turn that found fewer; 0: no delay */
    struct wakeup_delay_times last;
    uint64_t reads; /* total at the last tick */
};

/* Recomputes the delay, ten times per second in the worker's thread. reads: total number of reads
 * from clients' sockets. */
void wakeup_delay_tick(struct wakeup_delay *delay, size_t connections, uint64_t reads);
/* The same with the given times instead of the thread's own. */
void wakeup_delay_update(struct wakeup_delay *delay, const struct wakeup_delay_times *times,
    size_t connections, uint64_t reads);

/* Sleeps for the delay, at most 0.4 ms. At the end of a turn, when nothing is left to do and no
 * lock is held. found: number of clients that had sent something. */
void wakeup_delay_sleep(const struct wakeup_delay *delay, size_t found);

#endif
