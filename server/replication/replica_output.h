/* What this node sends to a replica: the snapshot, then the journal. In the replica's worker. */
#ifndef SERVER_REPLICATION_REPLICA_OUTPUT_H
#define SERVER_REPLICATION_REPLICA_OUTPUT_H

#include "server/net/connection.h"
#include "server/replication/replica.h"

/* The output of every connection that has a replica: connection_set_stream(). */
extern const struct connection_stream replica_output;

/* The snapshot has begun, and its replication ID and offset are known: queues the line
 * +FULLRESYNC, or $ENDOFF in a dual-channel sync. */
void replica_output_announce(struct replica *replica);
/* All of the snapshot is sent, or queued: the journal follows, at once or when the replica has
 * loaded the snapshot. */
void replica_output_end_snapshot(struct replica *replica);

/* Sends the journal to all replicas that are current: that have been sent everything so far. For
 * workers at the end of a turn, before journal_wake and before the replies. Any thread; two loads
 * if there is nothing to send. */
void replica_output_send_turn(void);

/* For the replica's worker. It has sent everything to the transport; from now on other threads may
 * send to it, until replica_output_forget. */
void replica_output_set_current(struct replica *replica, struct transport *transport);
/* Sends what there is, and asks for a notification about more. False: the replica is not current,
 * and its worker has to send. */
bool replica_output_stays_current(struct replica *replica);
/* No other thread sends to the replica after this: it is about to be freed. */
void replica_output_forget(struct replica *replica);

#endif
