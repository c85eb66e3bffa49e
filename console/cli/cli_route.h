/* Sends a command to the node that has its keys. */
#ifndef CONSOLE_CLI_CLI_ROUTE_H
#define CONSOLE_CLI_CLI_ROUTE_H

#include "console/cli/cli_command.h"
#include <hiredis/hiredis.h>

/* Sends the command to the node at *address, follows MOVED and ASK redirects, and sets *address to
 * the node that replied. limit_ms applies to each reply; 0 means the default. The caller frees the
 * reply, which may be an error reply. Returns NULL if there was none. */
redisReply *cli_route(struct cli *cli, const struct bytes *argv, size_t argc, int64_t limit_ms,
    struct address *address, struct error *error);
/* The same for commands that copy keys, in any database. Until all nodes have heard of a failover,
 * they may reply with CLUSTERDOWN or redirect in a loop, so it retries for about three seconds. */
redisReply *cli_route_retrying(struct cli *cli, unsigned database, const struct bytes *argv,
    size_t argc, int64_t limit_ms, struct address *address, struct error *error);

#endif
