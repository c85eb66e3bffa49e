/* What up and down share. */
#ifndef CONSOLE_CLI_UP_H
#define CONSOLE_CLI_UP_H

#include "console/cli/cli_command.h"

/* If the nodes in `dir` were created with --tls, replaces cli->client by one that uses their
 * certificates. To be called before the client is used. Returns an exit code. */
int up_connect(struct cli *cli, const char *dir);
/* Whether the stopped node of DIR/PORT, which has this address, can be started again without
 * emptying a running replica. Uses last_seen. */
bool up_check_restart(const struct model *model, const struct address *address, const char *dir,
    uint16_t port, struct error *error);

#endif
