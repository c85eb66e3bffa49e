/* Counts the commands, CPU time and network bytes of each slot, for CLUSTER SLOT-STATS.
 * While cluster-slot-stats-enabled is off, this costs one branch for each command.
 *
 * The counters are in a table of their own, because a struct slot fills exactly one cache line.
 * They cover all databases. */
#ifndef SERVER_STATS_SLOT_STATS_H
#define SERVER_STATS_SLOT_STATS_H

#include "server/request/call.h"
#include "server/stats/stats.h"

/* The counters of one slot. */
struct slot_stats {
    uint64_t ticks, bytes_in, bytes_out;
    uint64_t commands; /* including those of scripts and transactions */
};

static inline bool slot_stats_are_on(void)
{
    return stats_meters_on() & METER_SLOTS;
}

/* Applies the directive now and when it changes; before any thread runs. */
void slot_stats_init(void);
/* Counts a command that has run for this many ticks. If there is only one database, the slot is
 * locked. effects_before: the length of the executor's effects when it began. */
void slot_stats_note(
    const struct call *call, uint64_t ticks, size_t reply_bytes, size_t effects_before);
/* The number of replicas that get the journal. Any thread. */
void slot_stats_set_replicas(size_t count);
/* The bytes sent to replicas for a command that has run and has added effect_bytes of effects. */
size_t slot_stats_replicated(const struct call *call, size_t effect_bytes);
/* Counts a blocked command that has ended, with the time of its first run. The slot is
 * locked. Does nothing while the counters are off. */
void slot_stats_note_blocked(
    struct store *store, const struct slot *slot, uint64_t ticks, size_t bytes_in);
/* Counts what a command causes beyond that: serving it after it has blocked, or messages to
 * subscribers. Does nothing while the counters are off. */
void slot_stats_note_later(const struct call *call, uint64_t ticks, size_t bytes_out);
struct slot_stats slot_stats_get(unsigned number); /* any thread */
void slot_stats_reset(unsigned number);            /* any thread */
void slot_stats_reset_all(struct call *call);      /* locks one slot after the other */

#endif
