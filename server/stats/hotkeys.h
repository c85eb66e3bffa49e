/* Hot key tracking: which keys cost the most CPU time and network bytes, from HOTKEYS START until
 * STOP. There is one tracking session for the whole node. Any thread may call these functions. */
#ifndef SERVER_STATS_HOTKEYS_H
#define SERVER_STATS_HOTKEYS_H

#include "common/slot.h"
#include "server/request/call.h"
#include "server/stats/top_keys.h"

enum hotkeys_metric { HOTKEYS_CPU, HOTKEYS_NET, HOTKEYS_METRICS };

struct hotkeys_options {
    bool metrics[HOTKEYS_METRICS]; /* by which keys are ranked */
    int64_t count;                 /* keys to report */
    int64_t seconds;               /* 0: until hotkeys_stop */
    int64_t ratio;                 /* one in this many commands is sampled */
    bool has_slots;                /* only commands for `slots` are sampled */
    struct slot_set slots;
};

/* Sums over the commands that have keys: all, those for the selected slots, and the sampled
 * ones. */
enum hotkeys_scope { HOTKEYS_ALL, HOTKEYS_SELECTED, HOTKEYS_SAMPLED, HOTKEYS_SCOPES };

struct hotkeys_report {
    struct hotkeys_options options;
    bool is_active;
    int64_t started_ms;                      /* Unix time */
    int64_t duration_ms, user_ms, system_ms; /* the last two: CPU time of the process meanwhile */
    /* Microseconds and bytes. Those of the keys are not multiplied by the sampling ratio. */
    uint64_t sums[HOTKEYS_METRICS][HOTKEYS_SCOPES];
    struct top_keys_list keys[HOTKEYS_METRICS]; /* in descending order */
};

void hotkeys_init(void); /* before any thread runs */

/* Replaces the results of an earlier session. False: a session is active. */
bool hotkeys_start(const struct hotkeys_options *options);
bool hotkeys_stop(void);  /* keeps the results. False: no session is active */
bool hotkeys_reset(void); /* frees the results. False: a session is active */
bool hotkeys_is_active(void);
/* The results so far; the caller frees the lists of keys. False: there are none. */
bool hotkeys_get(struct hotkeys_report *report);

/* Counts a command that has run for this many clock ticks, while METER_HOTKEYS is on (stats.h). Its
 * keys get equal shares. What a script does counts for the keys that it has declared. */
void hotkeys_note(const struct call *call, uint64_t ticks, size_t reply_bytes);

#endif
