/* RDB files: a sink and a source over a file descriptor, and a file that gets its final name only
 * when it is complete. All functions block on the disk. */
#ifndef SERVER_SNAPSHOT_RDB_FILE_H
#define SERVER_SNAPSHOT_RDB_FILE_H

#include "common/rdb_read.h"
#include "server/snapshot/rdb_write.h"

#define RDB_FILE_SUFFIX ".part" /* of the temporary file */

/* A file that is being written under a temporary name, in the same folder. */
struct rdb_file {
    char *path;        /* owned: the final name */
    char *temporary;   /* owned: the temporary name */
    int fd;            /* -1: closed */
    int start;         /* where relative names start: CONFIG SET dir may come in between */
    uint64_t unsynced; /* bytes written since the last sync */
};

/* Creates the temporary file (mode 0644, as redis-server does). False: nothing was created. */
bool rdb_file_create(struct rdb_file *file, const char *path, struct error *error);
struct rdb_sink rdb_file_sink(struct rdb_file *file);
/* Waits until the data written so far is on disk. */
bool rdb_file_sync(struct rdb_file *file, struct error *error);
/* Syncs the file, renames it and syncs the folder. Always frees what the struct holds. On failure
 * the temporary file is removed, and a file that had the name before is unchanged. */
bool rdb_file_commit(struct rdb_file *file, struct error *error);
/* The same for a complete file that was written by other means. */
bool rdb_file_rename(const char *temporary, const char *path, struct error *error);
/* Removes the temporary file and frees what the struct holds. */
void rdb_file_abandon(struct rdb_file *file);
/* Removes the temporary file left by a process that was killed while writing. */
void rdb_file_remove_rest(const char *path);

/* Reads from the current position of fd, which belongs to the caller and must outlive the source.
 * rdb_fd_size: bytes from there to the end of the file; RDB_SIZE_UNKNOWN if it is not a regular
 * file. */
struct rdb_source rdb_fd_source(int *fd);
uint64_t rdb_fd_size(int fd);

#endif
