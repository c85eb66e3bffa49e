/* PSYNC and SYNC: a replica attaches to this node. In the replica's worker. */
#ifndef SERVER_REPLICATION_PSYNC_H
#define SERVER_REPLICATION_PSYNC_H

#include "server/replication/replica.h"
#include "server/request/call.h"

void psync_run(struct call *call); /* the commands PSYNC and SYNC */
/* Creates the queue for the snapshot of the replica, and returns the target to request it with.
 * Under replicas_lock(). */
struct snapshot_target *psync_prepare_snapshot(struct replica *replica);

#endif
