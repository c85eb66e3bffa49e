/* Notices keys that have moved between the nodes of a cluster. A move that is still in progress, or
 * was rolled back, changes neither the owner of a slot nor an epoch. */
#ifndef CONSOLE_CLI_CLI_MIGRATIONS_H
#define CONSOLE_CLI_CLI_MIGRATIONS_H

#include "console/client/node.h"

/* Returns a number that grows whenever MIGRATE moves keys from or to this node; -1 if the node
 * doesn't report it. limit_ms is as in client_node_ask. */
int64_t cli_migrations_count(struct client_node *node, int64_t limit_ms);

#endif
