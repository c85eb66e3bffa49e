/* Runs the command of `rolling` for one node. */
#ifndef CONSOLE_CLI_ROLLING_RUN_H
#define CONSOLE_CLI_ROLLING_RUN_H

#include "console/client/client.h"

/* Runs the command to completion. `words` ends with NULL, and its first word is looked up in PATH.
 * The command's output goes to standard error, because standard output may be JSON. Meanwhile the
 * client's loop runs, and SIGINT, SIGTERM and SIGHUP are postponed.
 *
 * Returns the status as waitpid reports it, or -1 with errno set if the command can't be run. */
int rolling_run_command(struct client *client, char **words);

#endif
