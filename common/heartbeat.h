/* An idle primary sends PINGs to its replicas, so a higher replication offset doesn't always mean
 * more writes. */
#ifndef COMMON_HEARTBEAT_H
#define COMMON_HEARTBEAT_H

#include <stdint.h>

enum { HEARTBEAT_BYTES = sizeof "*1\r\n$4\r\nPING\r\n" - 1 }; /* no write is this short */

/* Whether the PINGs of a few idle minutes can have this length. */
static inline bool heartbeat_may_explain(int64_t bytes)
{
    enum { PINGS_MAX = 100 };
    return bytes % HEARTBEAT_BYTES == 0 && bytes / HEARTBEAT_BYTES <= PINGS_MAX;
}

#endif
