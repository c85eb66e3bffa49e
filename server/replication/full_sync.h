/* A full sync: the primary's snapshot is received into a file, and loaded from there into the
 * store. For the thread of primary_link.c. */
#ifndef SERVER_REPLICATION_FULL_SYNC_H
#define SERVER_REPLICATION_FULL_SYNC_H

#include "server/replication/handshake.h"

/* Chooses the file's name, and deletes a file that an earlier process has left. Before any thread
 * runs. */
void full_sync_open(void);

enum full_sync_result {
    FULL_SYNC_DONE,
    FULL_SYNC_BROKEN,        /* the snapshot is not complete; the old data is still there */
    FULL_SYNC_UNSTORED,      /* it can't be written to disk; the old data is still there */
    FULL_SYNC_UNREADABLE,    /* this server can't read the snapshot; the old data is still there */
    FULL_SYNC_EMPTY,         /* the guard has refused the snapshot; the old data is still there */
    FULL_SYNC_UNSAVED,       /* no copy of the old data could be saved; it is still there */
    FULL_SYNC_UNLOADED,      /* the snapshot cannot be loaded; the store is empty */
    FULL_SYNC_FILES_AT_RISK, /* the store is still empty, and files may have the last copy */
    FULL_SYNC_STOPPED,       /* the target has changed; the old data is still there */
};

/* What protects the old data. */
struct full_sync_guard {
    uint64_t reload_sequence; /* before the data was compared, see persistence_reload_sequence */
    bool must_save;           /* a copy of it is saved first */
    bool refuses_empty;       /* a snapshot from slotd that has no keys is not loaded */
};

/* Receives the snapshot that follows +FULLRESYNC, replaces the data by it, and sets the journal to
 * `position`. *database: the one that is selected in the stream at that position, or -1. Returns when
 * all is done. */
enum full_sync_result full_sync_run(struct primary_socket *socket, struct journal *journal,
    const struct stream_position *position, uint64_t generation, struct full_sync_guard guard,
    int *database, struct error *error);

/* Call ten times per second, from any thread but always the same one: a primary that waits while
 * its snapshot is loaded gets an empty line as a keepalive. */
void full_sync_tick(void);
/* The replication offset of a snapshot that has arrived, and is about to replace the data; -1 if
 * there is none. Any thread. */
int64_t full_sync_arrived_offset(void);
/* Call this when the primary has reconnected to the cluster bus. Any thread. */
void full_sync_note_reconnection(void);
/* Whether that has happened since the last full sync began. Any thread. */
bool full_sync_primary_may_have_restarted(void);

#endif
