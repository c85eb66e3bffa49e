/* What up and down share. */
#ifndef CONSOLE_CLI_UP_H
#define CONSOLE_CLI_UP_H

#include "console/cli/cli_command.h"

/* If the nodes in `dir` were created with --tls, replaces cli->client by one that uses their
 * certificates. To be called before the client is used. Returns an exit code. */
int up_connect(struct cli *cli, const char *dir);

#endif
