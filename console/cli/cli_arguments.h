/* Parses the arguments of a command as its row describes them. */
#ifndef CONSOLE_CLI_CLI_ARGUMENTS_H
#define CONSOLE_CLI_CLI_ARGUMENTS_H

#include "console/cli/cli_command.h"

/* Reads argv, whose first word is the name of cli->command. Global options go to cli->options.
 * arguments->words has room for argc words. Returns an exit code; on failure the error is
 * stored. */
int cli_arguments_take(struct cli *cli, int argc, char **argv, struct cli_arguments *arguments);

#endif
