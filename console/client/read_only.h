/* Which commands a read-only console sends. */
#ifndef CONSOLE_CLIENT_READ_ONLY_H
#define CONSOLE_CLIENT_READ_ONLY_H

#include "common/bytes.h"
#include "common/error.h"

struct client_options;

/* Whether the command is known to change neither keys nor the node. */
bool read_only_allows(const struct bytes *argv, size_t argc);

/* Checks whether the client may change anything; if not, the error says why. Work that consists of
 * several commands must call this first, or it would stop halfway, or leave a record of itself
 * behind. */
bool read_only_permits(const struct client_options *options, struct error *error);

#endif
