/* The databases that keys are copied from, and where they go. Nearly all clusters have only
 * database 0, but with cluster-databases it has several, as single servers do. */
#ifndef CONSOLE_CLI_CLI_DATABASES_H
#define CONSOLE_CLI_CLI_DATABASES_H

#include "console/cli/cli_command.h"

struct cli_database {
    uint64_t number;
    int64_t keys;    /* the caller counts them */
    bool copied;     /* to the database `target` of the cluster */
    bool missing;    /* the cluster doesn't have it */
    unsigned target; /* if it is copied */
};

struct cli_databases {
    struct cli_database *items; /* owned */
    size_t count, capacity;
    int64_t only;   /* -1: all, or the value of CLI_DATABASES_OPTION */
    bool is_denied; /* a database counts as missing because of the user's permissions */
};

#define CLI_DATABASES_OPTION                                                                       \
    { "--from-database", "N", "copy only the keys of database N, into database 0" }

/* only: the value of CLI_DATABASES_OPTION, or NULL. False: the error is stored. */
bool cli_databases_init(struct cli_databases *databases, struct cli *cli, const char *only);
void cli_databases_free(struct cli_databases *databases);

/* Finds a database of the source. On first use, checks whether the cluster has it too. The result
 * is valid until the next call. */
struct cli_database *cli_databases_find(
    struct cli_databases *databases, struct cli *cli, uint64_t number);
/* Adds up the keys of the databases that are copied, or of the others. */
int64_t cli_databases_sum(const struct cli_databases *databases, bool copied);

/* Fails the command if there are keys in databases that the cluster doesn't have. Returns an exit
 * code. */
int cli_databases_check(const struct cli_databases *databases, struct cli *cli);

#endif
