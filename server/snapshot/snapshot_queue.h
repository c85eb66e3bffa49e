/* Sends a snapshot to a replica without a file: a bounded queue between the snapshotter, which
 * waits while the queue is full, and the worker that owns the replica's connection. The queue
 * contains exactly the bytes for the socket, with a mark of 40 random digits:
 *
 *   "$EOF:" mark "\r\n" | RDB | mark
 *
 * A replica that doesn't know such marks is told the length first (snapshot/snapshot_measure.h). */
#ifndef SERVER_SNAPSHOT_SNAPSHOT_QUEUE_H
#define SERVER_SNAPSHOT_SNAPSHOT_QUEUE_H

#include "server/snapshot/snapshot.h"

struct snapshot_queue;

enum snapshot_queue_state {
    SNAPSHOT_QUEUE_OPEN,     /* more data will come */
    SNAPSHOT_QUEUE_COMPLETE, /* all data has come: finished when the queue is empty */
    SNAPSHOT_QUEUE_FAILED,   /* the replica can't use the data: close the connection */
};

struct snapshot_queue_options {
    size_t limit; /* bytes in the queue; at least 64 KB */
    int stall_ms; /* how long the queue may be full before the snapshot fails */
    bool measure; /* "$<length>\r\n" | RDB, without a mark */
    /* Called while all turns are stopped, see snapshot_target: opens the journal's reader, notes ID
     * and offset. May be NULL. */
    bool (*begin)(void *context, struct error *error);
    /* Called in the snapshotter's thread when the empty queue got data, or its state changed. Must
     * be quick and not call the queue. It is not called any more once snapshot_queue_close has
     * returned. */
    void (*notify)(void *context);
    void *context;
};

struct snapshot_queue *snapshot_queue_create(const struct snapshot_queue_options *options);
/* To be passed to snapshotter_request at once, and only once. The snapshotter then uses the queue,
 * too. */
struct snapshot_target *snapshot_queue_target(struct snapshot_queue *queue);

/* --- For the consumer; one thread at a time. --- */

/* The next bytes, valid until snapshot_queue_advance; empty if there are none now. */
struct bytes snapshot_queue_peek(struct snapshot_queue *queue);
/* The consumer has taken `len` of the bytes that snapshot_queue_peek returned. */
void snapshot_queue_advance(struct snapshot_queue *queue, size_t len);
/* Whether `begin` was called and has succeeded. Data may come much later. */
bool snapshot_queue_has_begun(struct snapshot_queue *queue);
/* error may be NULL; it is set for SNAPSHOT_QUEUE_FAILED. */
enum snapshot_queue_state snapshot_queue_state(struct snapshot_queue *queue, struct error *error);
/* Before giving up: ends a running snapshot that is for this queue alone and without `measure`.
 * Otherwise it goes on until its next write. */
void snapshot_queue_cancel(struct snapshot_queue *queue, struct snapshotter *snapshotter);
/* The consumer is finished. If the snapshotter still writes, that fails. */
void snapshot_queue_close(struct snapshot_queue *queue);

#endif
