/* Hides passwords from clients that see the requests of others (SLOWLOG, MONITOR). The commands'
 * rows say which arguments are secret. */
#ifndef SERVER_REQUEST_REDACT_H
#define SERVER_REQUEST_REDACT_H

#include "server/request/command.h"

/* Whether argv[index] is to be shown as "(redacted)". */
bool redact_hides(const struct command_entry *entry, const struct bytes *argv, int argc, int index);

#endif
