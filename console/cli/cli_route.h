/* Sends a command to the node that has its keys. */
#ifndef CONSOLE_CLI_CLI_ROUTE_H
#define CONSOLE_CLI_CLI_ROUTE_H

#include "console/cli/cli_command.h"
#include <hiredis/hiredis.h>

struct cli_route_request {
    const struct bytes *argv;
    size_t argc;
    unsigned database;
    int64_t limit_ms; /* for each reply; 0: the default */
    /* Until all nodes have heard of a failover, they may reply with CLUSTERDOWN or redirect in a
     * loop. If this is set, the command is then retried for about three seconds. */
    bool retries;
    /* Called before a redirect is followed, unless it is NULL. It refuses by setting the error and
     * returning false. */
    bool (*on_redirect)(void *context, const struct address *next, struct error *error);
    void *context;
};

/* Sends the command to the node at *address, follows MOVED and ASK redirects, and sets *address to
 * the node that replied. The caller frees the reply, which may be an error reply. Returns NULL if
 * there was none. */
redisReply *cli_route(struct cli *cli, const struct cli_route_request *request,
    struct address *address, struct error *error);

#endif
