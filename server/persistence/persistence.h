/* The files of the data set: the append-only file and RDB files, which of them is read at the
 * start, and what happens when the disk fails. Connects journal/aof.h, snapshot/snapshot.h,
 * rdb_save.h (which makes the saves) and data_set.h (which reads files) with the configuration and
 * the server conditions. */
#ifndef SERVER_PERSISTENCE_PERSISTENCE_H
#define SERVER_PERSISTENCE_PERSISTENCE_H

#include "server/journal/aof.h"
#include "server/snapshot/snapshot.h"
#include "server/store/store.h"

/* Before any thread runs. stream_database returns the database that the replication stream is in
 * (for a snapshot's header), or -1 on a primary; it is called while all turns are stopped. */
bool persistence_open(struct store *store, struct journal *journal, int (*stream_database)(void),
    struct error *error);
struct aof *persistence_aof(void); /* never NULL after persistence_open */
/* never NULL after persistence_open; for full syncs */
struct snapshotter *persistence_snapshotter(void);

/* Reads the AOF, or the RDB file if appendonly is no or there is no AOF, then starts the AOF. A
 * replica keeps keys that have expired until its primary deletes them. Blocks; for a thread of its
 * own, while CONDITION_LOADING is set. An error names the file and the offset, and what to do. */
bool persistence_load(bool is_replica, struct error *error);
/* For a full sync: empties the store, including functions, and reads an RDB file into it. Sets
 * CONDITION_LOADING meanwhile. False: the store is empty. Blocks; must not be called within a
 * turn. */
bool persistence_load_rdb(const char *path, struct error *error);
/* Called before and after persistence_load_rdb, DEBUG RELOAD and LOADAOF. False: the data set is
 * already being replaced. Any thread. */
bool persistence_begin_reload(void);
void persistence_end_reload(void);
/* Counts the successful calls of these two, so it is odd during a reload. Any thread. */
uint64_t persistence_reload_sequence(void);
/* DEBUG RELOAD and LOADAOF: read the RDB file; or write the append-only file to its end and read
 * it. With `appendonly no` this is the one that BGREWRITEAOF has written. flush: deletes all keys
 * and functions first. merge: keys that exist are replaced; otherwise they are an error. Both
 * block; the caller has paused all clients. After a failure the keys that were read stay. */
bool persistence_reload_rdb(bool flush, bool merge, struct error *error);
bool persistence_reload_aof(struct error *error);

/* BGREWRITEAOF. *scheduled: the rewrite begins when the running snapshot has ended. */
bool persistence_rewrite_aof(bool *scheduled, struct error *error);

/* Writes and syncs the rest of the AOF. Blocks. Nothing is freed, and all other functions can still
 * be called: background jobs may be at work until the process ends. */
bool persistence_close(struct error *error);

/* Call this before a replica attaches, or this node becomes one. Any thread. */
void persistence_note_replication(void);
/* A client has flushed all databases. Any thread. */
void persistence_note_flush(void);

#endif
