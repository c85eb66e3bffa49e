/* Loads an RDB file into the store: at the start, as the base of an AOF, or from a primary in a
 * full sync. */
#ifndef SERVER_SNAPSHOT_RDB_LOAD_H
#define SERVER_SNAPSHOT_RDB_LOAD_H

#include "common/rdb_read.h"
#include "server/store/store.h"

struct rdb_load_options {
    /* Keys that expired before this time (Unix time in ms) are skipped, as a primary does. 0: all
     * keys are kept, as a replica does. */
    int64_t expired_before;
    /* Called for each of these keys. May be NULL. */
    void (*expired)(void *context, unsigned database, struct bytes name);
    bool replace; /* replace keys that already exist */
    /* Not 0: only checks whether the file can be read, up to the first record that ends after this
     * many bytes. Nothing is added to the store, which may be NULL. */
    uint64_t check;
    /* The check continues to the end, but skips the values of known types. That finds what another
     * version or a damaged transfer can cause, in a fraction of the time. */
    bool skims;
    /* Called for each auxiliary field ("repl-id", "repl-offset", ...). May be NULL. */
    void (*aux)(void *context, struct bytes name, struct bytes value);
    /* Called for each function library. NULL: libraries are skipped. */
    bool (*function)(struct bytes code, struct error *error);
    /* Called about once per megabyte, with the bytes read so far. False ends the load (a full sync
     * that was cancelled). May be NULL. */
    bool (*progress)(void *context, uint64_t offset);
    void *context;
};

struct rdb_load_result {
    uint64_t keys, expired; /* loaded or checked, skipped */
    uint64_t announced;     /* in all databases whose beginning was read */
    uint64_t empty;         /* skipped, because their collections had no members */
    uint64_t repaired;      /* loaded, but were not quite right: see rdb_repair */
    uint64_t bytes;         /* of the RDB data, with the checksum */
};

/* Reads a whole RDB file. Takes the lock of each key's slot to add the key. It is an error if a key
 * already exists (unless options->replace), or if the store does not have a database of the file.
 * After a failure the store has the keys read so far. */
bool rdb_load(struct store *store, struct rdb_reader *reader,
    const struct rdb_load_options *options, struct rdb_load_result *result, struct error *error);

#endif
