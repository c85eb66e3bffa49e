/* A target that writes a snapshot to a file: for BGSAVE, SAVE and the base of an AOF. */
#ifndef SERVER_SNAPSHOT_SNAPSHOT_FILE_H
#define SERVER_SNAPSHOT_SNAPSHOT_FILE_H

#include "server/snapshot/snapshot.h"

struct snapshot_file_options {
    const char *path; /* copied; the file gets this name when it is complete and synced */
    bool aof_base;
    /* Called while all turns are stopped, see snapshot_target. May be NULL. */
    bool (*begin)(void *context, struct error *error);
    /* Called in the snapshotter's thread at the end. error is NULL: the file has its name.
     * Otherwise no file was written, and an older one is unchanged. */
    void (*done)(void *context, const struct error *error);
    void *context;
    /* May be NULL. Once any thread has set it, the file is abandoned, and the old one stays. Other
     * targets of the same snapshot continue. */
    const _Atomic bool *abandoned;
};

/* To be passed to snapshotter_request. Frees itself after `done`. */
struct snapshot_target *snapshot_file_create(const struct snapshot_file_options *options);

#endif
