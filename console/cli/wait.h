/* Waiting for a state of the cluster or of new nodes, for the commands wait, up, create and add. */
#ifndef CONSOLE_CLI_WAIT_H
#define CONSOLE_CLI_WAIT_H

#include "console/cli/cli_command.h"

enum wait_state {
    WAIT_OK,     /* all slots are served, and all nodes that answer say so */
    WAIT_AGREED, /* and all nodes answer, know each other, and name the same owner for each slot */
    WAIT_SYNCED, /* and each replica has all writes that its primary had when the waiting began */
    WAIT_STATES
};

/* Waits for at most limit_ms. If that is negative, waits as long as a full sync or a startup takes,
 * but not forever for a node that doesn't answer or a replica that can't connect. Returns the exit
 * code. */
int wait_until_cluster_is(struct cli *cli, enum wait_state state, int64_t limit_ms);
/* Waits until this replica has all writes that its primary had when the waiting began, and has
 * finished any AOF rewrite. Other nodes may be down. */
int wait_until_replica_is_synced(struct cli *cli, const struct node_id *replica, int64_t limit_ms);
/* Polls all nodes of the model. These nodes, which are among its seeds, get a few seconds to accept
 * connections and load their data. Returns false if no node answers. */
bool wait_until_nodes_have_started(
    struct cli *cli, const struct address *nodes, size_t count, struct error *error);

#endif
