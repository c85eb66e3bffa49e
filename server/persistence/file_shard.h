/* The shard that this node's files name (the RDB field slotd-shard). After a restart, files that
 * name another shard don't count as its data. But the ID can change while the data stays: a new
 * replica learns it late, a shard that Redis 7.0 has created has none, and CLUSTER RESET chooses a
 * new one. Then the files have to be written again. Any thread, unless a function says otherwise.
 */
#ifndef SERVER_PERSISTENCE_FILE_SHARD_H
#define SERVER_PERSISTENCE_FILE_SHARD_H

#include <stdbool.h>

enum shard_file { SHARD_FILE_RDB, SHARD_FILE_AOF, SHARD_FILES };

/* For a snapshot that begins: the shard that this node has all data of; "": none; NULL: it isn't in
 * a cluster. In the snapshotter's thread, where the text stays valid until the next call. */
const char *file_shard_begin_snapshot(void);
/* That snapshot has become this file. In the snapshotter's thread. */
void file_shard_note_written(enum shard_file file);
/* The data has been loaded from this file, which names this shard; NULL: it has no such field. */
void file_shard_note_loaded(enum shard_file file, const char *shard);
/* Whether this node has all data of its shard, and the file says otherwise. */
bool file_shard_is_outdated(enum shard_file file);

#endif
