/* The thread that follows the primary: it holds the connection to the primary and applies what
 * comes from there. Its state is in primary_link_status.h. */
#ifndef SERVER_REPLICATION_PRIMARY_LINK_H
#define SERVER_REPLICATION_PRIMARY_LINK_H

#include "server/journal/journal.h"
#include "server/store/store.h"
#include <stdint.h>

/* Before any thread runs. database: the one that is selected in the replication stream at the
 * journal's offset, if the data that will be loaded continues a stream; else -1. */
void primary_link_open(struct store *store, struct journal *journal, int database);
/* role.c has a new target. Starts the thread if it is needed for the first time, else wakes it.
 * replica: this node has a primary. Any thread. */
void primary_link_retarget(uint64_t generation, bool replica);
/* Ends the pause between two attempts, even if the thread has given up. Any thread. */
void primary_link_retry(void);
/* Ends the thread and waits for it. */
void primary_link_stop(void);

#endif
