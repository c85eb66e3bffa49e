/* Decides which Redis commands exec and call refuse, and which need confirmation. */
#ifndef CONSOLE_CLI_CLI_CHANGES_H
#define CONSOLE_CLI_CLI_CHANGES_H

#include "console/cli/cli_nodes.h"

/* Refuses commands that need more than one request and one reply. This is the `check` function in
 * the rows of exec and call. */
int cli_changes_check(struct cli *cli, const struct cli_arguments *arguments);
/* Asks for confirmation, as cli_plan_confirm does, before a command that may change more than the
 * keys it names, such as FLUSHALL or a script. The target nodes are asked what the command can do;
 * `where` names them in the prompt. Returns the exit code, which is CLI_DONE if the command may
 * run. */
int cli_changes_confirm(struct cli *cli, struct cli_node *nodes, size_t node_count,
    const struct cli_arguments *arguments, const char *where);

#endif
