/* Making a cluster, for the commands create and up. */
#ifndef CONSOLE_CLI_CREATE_H
#define CONSOLE_CLI_CREATE_H

#include "console/cli/cli_command.h"

/* Waits a few seconds for a cluster that serves all slots. A restarted node needs a moment to
 * become a replica again, and until then an empty cluster looks as if it had been only partly
 * created. */
void create_let_settle(
    struct cli *cli, const struct address *addresses, size_t count, unsigned replicas);

/* Plans a cluster of these empty nodes, confirms and runs it. Returns the exit code. */
int create_cluster(
    struct cli *cli, const struct address *addresses, size_t count, unsigned replicas);

#endif
