/* The position in the replication stream at which an RDB file was made. With it a replica that
 * restarts need not ask for a full sync. */
#ifndef SERVER_PERSISTENCE_ORIGIN_H
#define SERVER_PERSISTENCE_ORIGIN_H

#include "server/journal/journal.h"

/* Whether the node that wrote the file had a complete append-only file. Only slotd records that. */
enum origin_aof { ORIGIN_AOF_UNKNOWN, ORIGIN_AOF_OFF, ORIGIN_AOF_ON };

struct origin {
    char id[JOURNAL_ID_LEN + 1]; /* replication ID; empty: the file has none */
    int64_t offset;
    int database; /* that is selected in the stream there; -1: the position can't be used */
    /* Otherwise, the server that wrote it may have skipped JSON commands before this position. */
    bool is_from_slotd;
    enum origin_aof aof;
    int64_t created; /* Unix time of the snapshot, in seconds; 0: unknown */
};

/* Reads the auxiliary fields at the start of the file. False: the file can't be read, or is not an
 * RDB file. */
bool origin_read(const char *path, struct origin *origin);

#endif
