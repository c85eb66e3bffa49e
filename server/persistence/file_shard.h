/* The shard that this node's files name (the RDB field slotd-shard). After a restart, files that
 * name another shard don't count as its data. But the ID can change while the data stays: a new
 * replica learns it late, a shard that Redis 7.0 has created has none, and CLUSTER RESET chooses a
 * new one. Then the files have to be written again. The same applies when the data becomes or stops
 * being provisional (data_set.h). Any thread, unless a function says otherwise. */
#ifndef SERVER_PERSISTENCE_FILE_SHARD_H
#define SERVER_PERSISTENCE_FILE_SHARD_H

#include "server/snapshot/rdb_write.h"

enum shard_file { SHARD_FILE_RDB, SHARD_FILE_AOF, SHARD_FILES };

/* For a snapshot that begins: sets `shard`, `provisional` and `origin`. In the snapshotter's
 * thread, where the texts stay valid until the next call. */
void file_shard_begin_snapshot(struct rdb_preamble *preamble);
/* That snapshot has become this file. In the snapshotter's thread. */
void file_shard_note_written(enum shard_file file);
/* The data has been loaded from this file. In the thread that has read it. */
void file_shard_note_loaded(enum shard_file file);
/* Whether this node has all data of its shard, and the file says otherwise. */
bool file_shard_is_outdated(enum shard_file file);

#endif
