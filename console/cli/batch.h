/* Running several lines of slotctl commands, as `slotctl batch` does. */
#ifndef CONSOLE_CLI_BATCH_H
#define CONSOLE_CLI_BATCH_H

#include "console/cli/cli_command.h"

/* Runs the lines, an array of strings, in order until one fails. Returns the exit code. */
int batch_run_lines(struct cli *cli, const json_t *lines);

#endif
