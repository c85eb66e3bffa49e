/* Directives that allow something to nobody, to everybody, or to clients on this machine only:
 * enable-debug-command, enable-module-command, enable-protected-configs. */
#ifndef SERVER_REQUEST_PERMISSION_H
#define SERVER_REQUEST_PERMISSION_H

#include "server/config/config.h"
#include "server/request/session.h"

/* Whether the directive, whose value is an enum config_permission, allows it for the session. In
 * the session's thread. */
bool permission_has(const struct session *session, enum config_id directive);

#endif
