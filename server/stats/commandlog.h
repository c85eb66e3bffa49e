/* The command logs: the latest commands that were slow, had a large request, or had a large reply.
 * COMMANDLOG shows all three, SLOWLOG the first one. */
#ifndef SERVER_STATS_COMMANDLOG_H
#define SERVER_STATS_COMMANDLOG_H

#include "server/request/call.h"

enum commandlog_type { COMMANDLOG_SLOW, COMMANDLOG_REQUEST, COMMANDLOG_REPLY, COMMANDLOG_TYPES };

/* Applies the configuration now and when it changes; after clock_init and config_load, before any
 * thread runs. */
void commandlog_init(void);

/* The thresholds, in clock ticks or bytes, at which a command is logged. Written when the
 * configuration changes, read by all. */
extern _Atomic uint64_t commandlog_thresholds[COMMANDLOG_TYPES];

static inline bool commandlog_is_reached(enum commandlog_type type, uint64_t value)
{
    return value >= atomic_load_explicit(&commandlog_thresholds[type], memory_order_relaxed);
}

/* Adds a command that has run to each log whose threshold it has reached. Keeps at most 32
 * arguments, and 128 bytes of each. A command that has begun to wait for a key is left out: it is
 * logged when it is served. The commands of scripts are logged only for their time. Any thread. */
void commandlog_add(const struct call *call, uint64_t ticks, size_t reply_bytes);
/* The same, but costs only a few comparisons for most commands. */
static inline void commandlog_note(const struct call *call, uint64_t ticks, size_t reply_bytes)
{
    bool is_size_unknown = call->raw.len == 0 && call->session->connection;
    if (__builtin_expect(commandlog_is_reached(COMMANDLOG_SLOW, ticks) ||
                             commandlog_is_reached(COMMANDLOG_REPLY, reply_bytes) ||
                             commandlog_is_reached(COMMANDLOG_REQUEST, call->raw.len) ||
                             is_size_unknown,
            0))
        commandlog_add(call, ticks, reply_bytes);
}

#endif
