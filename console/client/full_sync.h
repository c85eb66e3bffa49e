/* Copies the data of a node as a new replica does: as an RDB file with a point-in-time snapshot, or
 * as the replication stream from that point on. */
#ifndef CONSOLE_CLIENT_FULL_SYNC_H
#define CONSOLE_CLIENT_FULL_SYNC_H

#include "common/address.h"
#include "common/bytes.h"
#include "common/error.h"
#include <stdint.h>

struct client;
struct full_sync;

struct full_sync_receiver {
    /* Receives the bytes of the file in order. Returning false aborts the copy with this error. */
    bool (*take)(void *context, struct bytes bytes, struct error *error);
    /* Called once, from the loop. error NULL: the file is complete. Must not free the copy. */
    void (*done)(void *context, const char *error);
    void *context;
    /* Set in place of `take` by a receiver that wants the replication stream instead of the file.
     * It is first called, perhaps with no bytes, when the stream begins. `done` is then called only
     * with an error. */
    void (*stream)(void *context, struct bytes bytes);
};

/* Connects and requests the data. Gives up if the node sends nothing for silence_ms. */
struct full_sync *full_sync_start(struct client *client, const struct address *address,
    int64_t silence_ms, const struct full_sync_receiver *receiver);
/* Aborts the copy if it is still running. Accepts NULL. */
void full_sync_free(struct full_sync *sync);

/* Sends REPLCONF ACK once the stream has begun. The primary needs one within repl-timeout. */
void full_sync_acknowledge(struct full_sync *sync, int64_t offset);

/* The replication ID and offset of the snapshot, "8371b4fb... 14"; empty: not known yet. */
const char *full_sync_moment(const struct full_sync *sync);

#endif
