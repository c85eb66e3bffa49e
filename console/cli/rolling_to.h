/* The checks of `rolling --to PROGRAM`, which replaces the server program of a running cluster. */
#ifndef CONSOLE_CLI_ROLLING_TO_H
#define CONSOLE_CLI_ROLLING_TO_H

#include "console/cli/cli_nodes.h"

/* Whether the node ran this program ("slotd", "redis" or "valkey") when it was last asked. */
bool rolling_to_runs(const struct model *model, const struct node_id *node, const char *program);

/* Fails if one of these nodes is a primary without a replica, writes an RDB format that the program
 * can't read, or, if the program is slotd, has data or settings that slotd doesn't support. Changes
 * nothing. Returns an exit code. */
int rolling_to_check_nodes(struct cli *cli, struct cli_nodes *nodes, const char *program);

/* Fails if this Redis 8 node has a vector set or an array, which slotd can't load. Returns an exit code. */
int rolling_to_check_types(struct cli *cli, struct cli_node *node);

/* Fails if a node that runs another program has executed commands that read or write keys, and that
 * this program doesn't have. Only a node that runs the program can tell, so *checked is false as
 * long as there is none. Changes nothing. Returns an exit code. */
int rolling_to_check_commands(struct cli *cli, const char *program, bool *checked);
/* program: the value of --to, or NULL. */
bool rolling_to_is_slotd(const char *program);

#endif
