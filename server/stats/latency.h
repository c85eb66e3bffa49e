/* How long commands take: a histogram for each (latency-tracking), and an event for LATENCY if one
 * takes longer than latency-monitor-threshold. */
#ifndef SERVER_STATS_LATENCY_H
#define SERVER_STATS_LATENCY_H

#include "common/buffer.h"
#include "server/request/call.h"
#include "server/stats/histogram.h"
#include <stdatomic.h>

/* Applies the configuration now and when it changes; after clock_init, command_table_init and
 * config_load, before any thread runs. */
void latency_init(void);

/* A command that takes at least this many ticks is recorded as an event; UINT64_MAX: the monitor is
 * off. Written when the configuration changes. */
extern _Atomic uint64_t latency_threshold;
extern atomic_bool latency_tracking;

void latency_track(const struct call *call, uint64_t ticks);
void latency_note_slow(const struct call *call, uint64_t ticks);

/* Records the run time of a command; in its executor's thread. */
static inline void latency_note(const struct call *call, uint64_t ticks)
{
    if (atomic_load_explicit(&latency_tracking, memory_order_relaxed))
        latency_track(call, ticks);
    if (__builtin_expect(
            ticks >= atomic_load_explicit(&latency_threshold, memory_order_relaxed), 0))
        latency_note_slow(call, ticks);
}

/* Adds up the run times of one command since the last reset, in all executors. False: it has not
 * run. */
bool latency_histogram(unsigned id, struct histogram_sum *sum);
/* Appends INFO latencystats: a line for each command that has run. */
void latency_append_info(struct buffer *out);

#endif
