/* Whether replicas have the keys of their primaries, for the commands that copy keys. A replica
 * skips a value that it can't read, and still appears to be in sync. */
#ifndef CONSOLE_CLI_CLI_REPLICAS_H
#define CONSOLE_CLI_CLI_REPLICAS_H

#include "console/cli/cli_command.h"

/* How many keys the replica is missing at least (model/key_comparison.h); 0 also if a node doesn't
 * answer. It runs the event loop, so indexes in the model may change. */
int64_t cli_replicas_count_missing(struct cli *cli, const struct node_id *replica);

/* How far a node has come in a replication history. */
struct cli_position {
    char replid[NODE_ID_LEN + 1];
    int64_t offset;
};

/* False: the node doesn't answer, and the position is empty. These two run the event loop, too. */
bool cli_replicas_ask_position(
    struct cli *cli, const struct address *node, struct cli_position *position);
/* False: the replica hasn't reached the position by the deadline, a client_now(). */
bool cli_replicas_await(struct cli *cli, const struct address *replica,
    const struct cli_position *goal, int64_t deadline);

/* Before keys are written: warns of replicas that may read less than their primary does. */
void cli_replicas_announce(struct cli *cli);
/* Afterwards: waits briefly for one replica of each primary, and warns if none catches up. Returns
 * the exit code: it fails if a replica has skipped keys. Any earlier error is discarded, so
 * cli_add_problem can follow. */
int cli_replicas_report(struct cli *cli);

#endif
