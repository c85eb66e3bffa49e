/* A copy of the data files that a stopped node on this machine has. Redis and Valkey replace these
 * files in a full resynchronization, whatever the primary has. They do so by renaming and deleting,
 * so the copy consists of hard links, and takes no time or space until then. */
#ifndef CONSOLE_OPERATION_LOCAL_COPY_H
#define CONSOLE_OPERATION_LOCAL_COPY_H

#include "console/operation/local.h"

struct local_copy {
    char path[LOCAL_PATH_MAX]; /* DIR/PORT/before-up-DATE-TIME-XXXXXX; empty: there is no copy */
};

/* Copies the files of DIR/PORT and of its subdirectories, except for node.* and earlier copies.
 * Makes no copy if the node has never run, or after a failure. */
bool local_copy_create(
    struct local_copy *copy, const char *dir, uint16_t port, struct error *error);
void local_copy_delete(struct local_copy *copy);

#endif
