/* A copy of the nodes' directories from before a restart. Redis and Valkey replace their files in a
 * full resynchronization, whatever the primary has, and truncate an append-only file that seems
 * incomplete. The copy isn't needed if the files are exactly as slotctl down has left them. */
#ifndef CONSOLE_OPERATION_LOCAL_COPY_H
#define CONSOLE_OPERATION_LOCAL_COPY_H

#include "console/operation/local.h"

/* Records in DIR/stopped that all nodes were in sync, have saved their data, and have stopped. A failure only
 * causes an unnecessary copy. */
void local_copy_note_stop(const char *dir);
/* Whether no file of any node has changed since then. */
bool local_copy_is_needless(const char *dir);
/* Copies DIR/PORT for at most LOCAL_NODES_MAX ports to a new directory DIR/before-up-DATE-TIME-XXXXXX,
 * and writes its name to `path`, which has LOCAL_PATH_MAX bytes. A failure leaves no copy. */
bool local_copy_create(
    const char *dir, const uint16_t *ports, size_t count, char *path, struct error *error);

#endif
