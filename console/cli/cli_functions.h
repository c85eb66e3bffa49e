/* Function libraries, which are loaded on all primaries. */
#ifndef CONSOLE_CLI_CLI_FUNCTIONS_H
#define CONSOLE_CLI_CLI_FUNCTIONS_H

#include "console/cli/cli_keys.h"

struct redisReply;

/* Libraries with different names. Start with it zeroed. */
struct cli_functions {
    struct buffer *codes; /* owned: the source code of each */
    size_t count, capacity;
};

/* Copies a library, unless there is one of that name. Returns false if that one has other code. */
bool cli_functions_add(struct cli_functions *functions, struct bytes code);
void cli_functions_free(struct cli_functions *functions); /* and zeroes it */
/* The name in the first line of a library's code, or that line if it has none. */
struct bytes cli_functions_name(struct bytes code);
/* The code in an element of the reply to FUNCTION LIST WITHCODE; empty if it has none. */
struct bytes cli_functions_code(const struct redisReply *library);
/* Fails if a primary has other code under the name of one of these libraries. */
bool cli_functions_check_versions(
    struct cli *cli, const struct cli_functions *functions, struct error *error);
/* Loads these libraries on all primaries, and prints their number. Unless `replace` is set,
 * existing libraries are kept, and one that would differ between the primaries is refused. On
 * failure, returns false and sets keys->failure. Refused libraries are listed in `refusal`, which is
 * otherwise left as it is; if it is NULL, they are a failure. */
bool cli_functions_load(struct cli *cli, const struct cli_functions *functions, bool replace,
    struct cli_keys *keys, struct error *refusal);
/* Deletes a library on all primaries that have it. Fails in the same way. */
bool cli_functions_delete(struct cli *cli, struct bytes name, struct cli_keys *keys);

#endif
