/* For replicas that want to know the length of a snapshot before its first byte. The snapshot is
 * written to a temporary file, which has no name and so is gone when it is closed. */
#ifndef SERVER_SNAPSHOT_SNAPSHOT_MEASURE_H
#define SERVER_SNAPSHOT_SNAPSHOT_MEASURE_H

#include "server/snapshot/snapshot.h"

/* Returns a target for snapshotter_request, which frees itself. `next` gets what that target gets,
 * except that its write and finish are called in another thread, after the end of the snapshot, and
 * that the data begins with "$<length>\r\n". So a slow `next` does not hold up other snapshots. Its
 * prepare must be NULL. */
struct snapshot_target *snapshot_measure(struct snapshot_target *next);

#endif
