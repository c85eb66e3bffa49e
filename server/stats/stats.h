/* The sums of the executors' counters since the start or the last CONFIG RESETSTAT. */
#ifndef SERVER_STATS_STATS_H
#define SERVER_STATS_STATS_H

#include "server/request/executor.h"

/* Returns the sums over all executors. Any thread. */
void stats_total(struct executor_counters *total);
void stats_command(unsigned id, struct command_counter *command);

/* Resets all sums to zero. The counters belong to the executors' threads and cannot be changed, so
 * their current values are stored and subtracted from then on. */
void stats_reset(void);
/* Registers a function that stats_reset calls; before any thread runs. */
void stats_on_reset(void (*reset)(void));

/* Measurements of single commands that are usually off. They are bits of one word, so that a
 * command pays one branch for all of them. Any thread. */
enum stats_meter { METER_SLOTS = 1, METER_HOTKEYS = 2 };
extern atomic_uint stats_meters;
static inline unsigned stats_meters_on(void)
{
    return atomic_load_explicit(&stats_meters, memory_order_relaxed);
}
void stats_set_meter(enum stats_meter meter, bool on);

/* Rates over the last 1.6 seconds. stats_tick is called ten times per second, by one thread, and
 * returns whether commands have run since the last call. */
struct stats_rates {
    double commands;            /* per second */
    double bytes_in, bytes_out; /* per second */
    double turns;               /* of all workers, per second */
    double turn_us;             /* their mean duration */
    double expire_expired;      /* the fraction of sampled keys with an expiry that had expired */
};
bool stats_tick(int64_t now_monotonic_ms);
void stats_rates(struct stats_rates *rates);
/* Adds a rate to INFO: the growth of what `read` returns (bytes since the start; called from any
 * thread), in KB per second. Before any thread runs. */
void stats_add_rate(const char *name, uint64_t (*read)(void));
/* Appends the lines of these rates. */
void stats_append_rates(struct buffer *out);

#endif
