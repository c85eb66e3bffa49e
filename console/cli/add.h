/* Adding nodes, for the commands add and replace. */
#ifndef CONSOLE_CLI_ADD_H
#define CONSOLE_CLI_ADD_H

#include "console/cli/cli_command.h"
#include "console/operation/plan.h"

/* Plans the addition of empty nodes. They become replicas in the shard of node `to`, or primaries
 * without slots if `to` is NULL. Returns the exit code; `plan` is valid only with CLI_DONE. */
int add_plan_nodes(struct cli *cli, const struct address *addresses, size_t count, const char *to,
    struct plan *plan);
/* Plans and runs it. */
int add_nodes(struct cli *cli, const struct address *addresses, size_t count, const char *to);

#endif
