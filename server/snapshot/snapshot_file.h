/* A target that writes a snapshot to a file: for BGSAVE, SAVE and the base of an AOF. */
#ifndef SERVER_SNAPSHOT_SNAPSHOT_FILE_H
#define SERVER_SNAPSHOT_SNAPSHOT_FILE_H

#include "server/snapshot/snapshot.h"

enum snapshot_file_stage { SNAPSHOT_FILE_WRITING, SNAPSHOT_FILE_ABANDONED, SNAPSHOT_FILE_RENAMING };

struct snapshot_file_options {
    const char *path; /* copied; the file gets this name when it is complete and synced */
    bool aof_base;
    /* Called while all turns are stopped, see snapshot_target. May be NULL. */
    bool (*begin)(void *context, struct error *error);
    /* Called in the snapshotter's thread at the end. error is NULL: the file has its name.
     * Otherwise no file was written, and an older one is unchanged. */
    void (*done)(void *context, const struct error *error);
    void *context;
    /* May be NULL. Any thread may change WRITING to ABANDONED by compare-and-swap: the old file
     * then stays, and other targets of the same snapshot continue. The snapshotter sets RENAMING
     * when the data is on disk. The caller resets it after `done`. */
    _Atomic enum snapshot_file_stage *stage;
};

/* To be passed to snapshotter_request. Frees itself after `done`. */
struct snapshot_target *snapshot_file_create(const struct snapshot_file_options *options);

#endif
