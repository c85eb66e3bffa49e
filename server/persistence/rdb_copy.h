/* RDB files with data that would otherwise be lost: see server/durability.md. They are in the working
 * directory, and each new one may cause an old one to be deleted. These functions block, and must be
 * called outside of turns by one thread at a time. */
#ifndef SERVER_PERSISTENCE_RDB_COPY_H
#define SERVER_PERSISTENCE_RDB_COPY_H

#include "server/snapshot/snapshot.h"

enum { RDB_COPY_NAME_MAX = 512 };

/* Saves the data set as a new copy, and writes the file name to `name`. */
bool rdb_copy_save(
    struct snapshotter *snapshotter, char name[RDB_COPY_NAME_MAX], struct error *error);
/* Renames an RDB file to the name of a new copy. False: there is no such file, or that has
 * failed. */
bool rdb_copy_adopt(const char *path, char name[RDB_COPY_NAME_MAX]);
/* After the append-only file has been loaded: keeps the node's RDB file as a copy if it may have
 * writes that are missing, and logs that. Fails if the copy can't be made. */
bool rdb_copy_keep_newer_dump(struct error *error);
/* Deletes the temporary files of copies that a crash has interrupted. */
void rdb_copy_remove_rests(void);

/* The following don't block, and may be called by any thread. */

/* Makes INFO name this file, which has `keys` keys up to an offset in the stream with this
 * replication ID. */
void rdb_copy_note(const char *name, uint64_t keys, const char *id, int64_t offset);
/* A file that INFO may name has been renamed, or deleted if `name` is NULL. */
void rdb_copy_note_moved(const char *path, const char *name);
/* Appends the last_copy_* fields of INFO, if a file with keys has been noted. */
void rdb_copy_add_info(struct buffer *out);

#endif
