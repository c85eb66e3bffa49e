/* Finds slow nodes for commands that run too briefly to collect a minute of PINGs. */
#ifndef CONSOLE_MODEL_PING_SAMPLE_H
#define CONSOLE_MODEL_PING_SAMPLE_H

#include "console/model/model.h"

enum { PING_SLOW_MS = 300 /* the limit for the 90th percentile of the latency */ };

/* Runs the loop for a few seconds while it sends PINGs to the nodes that have been slow in a poll,
 * and stores the result in their `pings`. Returns false at once if there is no such node. */
bool ping_sample_take(struct model *model);
/* A new sample for a node whose slowest poll took this long. */
struct model_pings ping_sample_begin(int64_t poll_ms);
/* Whether the sample needs no more PINGs. */
bool ping_sample_is_complete(const struct model_pings *pings);
/* Adds a PING that took this long, and the pause after it. */
void ping_sample_add(struct model_pings *pings, int64_t took_ms);
/* Whether the sample shows that the 90th percentile is above PING_SLOW_MS. */
bool ping_sample_is_slow(const struct model_pings *pings);

#endif
