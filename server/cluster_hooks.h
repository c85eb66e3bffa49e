/* Applies the cluster's decisions to keys, clients and replication: the hooks that
 * cluster/bus_thread.h calls. */
#ifndef SERVER_CLUSTER_HOOKS_H
#define SERVER_CLUSTER_HOOKS_H

#include "server/cluster/bus_thread.h"
#include "server/journal/journal.h"

/* Once, before the bus thread runs. The hooks live as long as the process. */
const struct cluster_hooks *cluster_hooks_create(struct store *store, struct journal *journal);

#endif
