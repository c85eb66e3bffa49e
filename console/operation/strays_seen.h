/* Remembers the keys that primaries have in slots that they don't own. Valkey deletes such keys in
 * a restart or failover, and Redis 8.6 in a restart. They are usually too few for last_seen.h to
 * notice, and nothing else shows that they are gone. */
#ifndef CONSOLE_OPERATION_STRAYS_SEEN_H
#define CONSOLE_OPERATION_STRAYS_SEEN_H

#include <stdint.h>

struct model;

/* Changes when a primary is restarted or replaced. A count during which it has changed must not be
 * used for strays_seen_update. */
uint64_t strays_seen_digest_nodes(const struct model *model);

/* Saves a loss (last_seen.h) for each node that was restarted or replaced, and whose misplaced keys
 * are neither in its shard nor with their owners. Then saves what the current findings say. All
 * keys must just have been counted. Errors in writing the state are ignored. */
void strays_seen_update(struct model *model);

#endif
