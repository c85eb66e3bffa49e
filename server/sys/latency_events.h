/* The latency monitor: events that took longer than latency-monitor-threshold, for the command
 * LATENCY. Any thread may call any function. */
#ifndef SERVER_SYS_LATENCY_EVENTS_H
#define SERVER_SYS_LATENCY_EVENTS_H

#include "common/bytes.h"
#include <stddef.h>
#include <stdint.h>

enum { LATENCY_POINTS = 160, LATENCY_EVENTS_MAX = 32 };

/* The longest time of an event within one second. */
struct latency_point {
    int64_t at; /* Unix time in seconds */
    int64_t ms;
};

struct latency_event {
    const char *name; /* constant */
    int64_t max_ms;   /* ever */
    size_t count;     /* of points */
    size_t oldest;    /* index of the oldest point when all places are used */
    struct latency_point points[LATENCY_POINTS];
};

/* Returns a point by its number, from 0 (the oldest) to count - 1. */
static inline struct latency_point *latency_point(struct latency_event *event, size_t number)
{
    return &event->points[(event->oldest + number) % LATENCY_POINTS];
}

/* Records that an event took `ms`, if that is at least the threshold. name: one of Redis's, such as
 * "aof-fsync-always" or "expire-cycle", as a constant string. */
void latency_event_add(const char *name, int64_t ms);
/* The same for what happens between two calls. They read the clock only while the monitor is on. */
int64_t latency_event_begin(void);
void latency_event_end(const char *name, int64_t begin);

/* Copies one event, so that no lock is held while the reply is written. False: there is no such
 * event. */
bool latency_event_copy(struct bytes name, struct latency_event *out);
/* Copies all events and returns their number. `out` has room for LATENCY_EVENTS_MAX. */
size_t latency_events_copy(struct latency_event *out);
/* Deletes one event, or all if name is NULL. Returns how many. */
size_t latency_events_reset(const struct bytes *name);

#endif
