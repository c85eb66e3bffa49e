/* Prints replies as redis-cli does: with their types in a terminal, and without them in a
 * script. */
#ifndef CONSOLE_CLI_CLI_REPLY_H
#define CONSOLE_CLI_CLI_REPLY_H

#include "console/cli/cli_command.h"
#include <hiredis/hiredis.h>

/* Appends the reply and a newline. */
void cli_reply_write(struct buffer *out, const redisReply *reply);
void cli_print_reply(const struct cli *cli, const redisReply *reply);
/* Appends text from a node for a terminal, as text_print does. */
void cli_reply_write_clean(struct buffer *out, const char *text);
/* Errors become {"error": "..."}, and strings that aren't valid UTF-8 become {"hex": "..."}. The
 * caller owns the result. */
json_t *cli_reply_to_json(const redisReply *reply);

#endif
