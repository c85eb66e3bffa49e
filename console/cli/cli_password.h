/* Reads a password from a file, or from the output of a command. */
#ifndef CONSOLE_CLI_CLI_PASSWORD_H
#define CONSOLE_CLI_CLI_PASSWORD_H

#include "common/error.h"
#include <stddef.h>

/* Reads the first line. Fails if anyone but the owner may read the file. */
bool cli_password_read(const char *path, char *password, size_t size, struct error *error);
/* Runs the command with sh and takes the first line that it prints. */
bool cli_password_run(const char *command, char *password, size_t size, struct error *error);

#endif
