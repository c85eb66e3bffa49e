/* The RDB files that are restored: those of a backup, of redis-cli --cluster backup, of any other
 * folder, or a single one. */
#ifndef CONSOLE_CLI_RESTORE_SOURCE_H
#define CONSOLE_CLI_RESTORE_SOURCE_H

#include "common/error.h"
#include "common/slot.h"
#include "console/cli/cli_rdb.h"

struct restore_file {
    char path[PATH_MAX];
    bool has_slots; /* the node's slots are known: other keys in the file aren't the cluster's */
    struct slot_set slots;
    struct slot_set open; /* that were moving to or from the node: it may have some of their keys */
    char digest[CLI_RDB_DIGEST_MAX]; /* SHA-256; empty: not known */
    /* Set by restore_check. */
    bool is_damaged;
    int64_t readable; /* keys */
    int64_t modified_ns;
    int64_t saved_at; /* seconds since 1970; 0: not known */
    /* Set by restore_find_duplicates. */
    bool has_duplicates; /* another file has some of its keys, too */
};

struct restore_source {
    struct restore_file *files; /* owned */
    size_t count;
};

/* How to make an RDB file from an append-only file. */
extern const char restore_source_aof_advice[];

/* path: a folder, or a file. False: there is nothing to restore, or a file of a backup is
 * missing. */
bool restore_source_find(struct restore_source *source, const char *path, struct error *error);
void restore_source_free(struct restore_source *source);

#endif
