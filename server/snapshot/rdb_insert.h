/* Puts the keys of an RDB file into the store. A second thread does that, so that the caller can
 * continue reading. The caller is at most a few thousand keys ahead. */
#ifndef SERVER_SNAPSHOT_RDB_INSERT_H
#define SERVER_SNAPSHOT_RDB_INSERT_H

#include "common/error.h"
#include "common/rdb.h"
#include "server/store/store.h"

struct rdb_inserter;

/* replace: keys that already exist are replaced; otherwise they are an error. The thread starts
 * only when there is work for it. */
struct rdb_inserter *rdb_inserter_create(struct store *store, bool replace);
/* A hint: the number of keys in the database that is loaded next. */
void rdb_inserter_expect(struct rdb_inserter *inserter, uint64_t keys);
/* Takes the entry that was read for the key, and later the lock of its slot to insert it. `offset`
 * is its place in the file, for errors. False: an entry could not be inserted, so the caller should
 * stop. */
bool rdb_inserter_add(struct rdb_inserter *inserter, unsigned database, const struct rdb_key *key,
    struct entry *entry, uint64_t offset);
/* The same for a key with a string. Copies what it needs. */
bool rdb_inserter_add_string(struct rdb_inserter *inserter, unsigned database,
    const struct rdb_key *key, struct bytes value, uint64_t offset);
/* Returns when all entries are in the store, and frees the inserter. After a false, `error` tells
 * which entry was not inserted; it and those after it have been freed. */
bool rdb_inserter_finish(struct rdb_inserter *inserter, struct error *error);

#endif
