/* Function libraries, which are loaded on all primaries. */
#ifndef CONSOLE_CLI_CLI_FUNCTIONS_H
#define CONSOLE_CLI_CLI_FUNCTIONS_H

#include "console/cli/cli_keys.h"

/* The name in the first line of a library's code, or that line if it has none. */
struct bytes cli_functions_name(struct bytes code);
/* Loads these libraries, given as source code, on all primaries, and prints their number. Existing
 * libraries are kept unless `replace` is set. On failure, returns false and sets keys->failure.
 * Libraries that a node refuses are listed in `refusal`, which is otherwise left as it is; if it is
 * NULL, they are a failure. */
bool cli_functions_load(struct cli *cli, const struct buffer *codes, size_t count, bool replace,
    struct cli_keys *keys, struct error *refusal);
/* Deletes a library on all primaries that have it. Fails in the same way. */
bool cli_functions_delete(struct cli *cli, struct bytes name, struct cli_keys *keys);

#endif
