/* CLIENT: the subcommands that client_*.c define for the table in client.c, and what HELLO and
 * RESET need from it. */
#ifndef SERVER_COMMAND_CLIENT_H
#define SERVER_COMMAND_CLIENT_H

#include "server/request/call.h"

/* client_list.c: about all clients, or those that filters select. */
command_fn_t client_command_list, client_command_kill;

/* client_pause.c */
command_fn_t client_command_pause, client_command_unpause;

/* client_tracking.c: client-side caching. */
command_fn_t client_command_tracking, client_command_trackinginfo, client_command_caching,
    client_command_getredir;

/* Whether CLIENT LIST can show the name: it has printable ASCII characters only, and no spaces.
 * Otherwise the error is in the reply. */
bool client_command_check_name(struct call *call, struct bytes name);
/* Copies the name. An empty one removes the session's name. */
void client_command_set_name(struct session *session, struct bytes name);

#endif
