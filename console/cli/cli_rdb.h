/* Reads an RDB file sequentially. */
#ifndef CONSOLE_CLI_CLI_RDB_H
#define CONSOLE_CLI_CLI_RDB_H

#include "common/rdb_skip.h"
#include <limits.h>

enum { CLI_RDB_DIGEST_MAX = 65 }; /* SHA-256 as text, with the final zero */

struct cli_rdb {
    char path[PATH_MAX];
    int fd;                       /* -1: not open */
    int open_error;               /* errno, if it could not be opened */
    uint64_t size;                /* bytes */
    int64_t modified_ns;          /* its modification time */
    struct rdb_reader reader;     /* for rdb_skip_value and rdb_skip_to_payload */
    struct evp_md_ctx_st *digest; /* owned; of what has been read; NULL: not wanted */
    uint64_t database;            /* of the next keys */
    int64_t saved_at;             /* seconds since 1970; 0: not known, or not read yet */
    char replid[41];              /* its replication ID; empty: not known, or not read yet */
    bool is_aof_base;             /* its header says that it is the start of an append-only file */
    char name[NAME_MAX + 1];      /* path without its folders, for messages */
};

/* Opens the file and reads its header. All errors begin with the file's name. */
bool cli_rdb_open(struct cli_rdb *file, const char *path, bool with_digest, struct error *error);
void cli_rdb_close(struct cli_rdb *file); /* allowed twice, and after a failed open */

/* Reads up to the next key, function or module's data, or to the end of the file. After a key, its
 * value must be skipped. */
bool cli_rdb_next(struct cli_rdb *file, struct rdb_record *record, struct error *error);
/* Prefixes an error of rdb_skip_value with the file's name. Returns false. */
bool cli_rdb_fail(const struct cli_rdb *file, struct error *error);

/* How much has been read, in bytes. */
uint64_t cli_rdb_position(const struct cli_rdb *file);
/* The SHA-256 of the whole file, after its end was reached. */
bool cli_rdb_digest(struct cli_rdb *file, char text[CLI_RDB_DIGEST_MAX], struct error *error);

#endif
