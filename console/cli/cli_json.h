/* The JSON that slotctl prints. */
#ifndef CONSOLE_CLI_CLI_JSON_H
#define CONSOLE_CLI_CLI_JSON_H

#include <jansson.h>

/* Prints the value to standard output: as one line, or indented. Control characters in its strings
 * are escaped, even those that JSON allows, because they may reach a terminal. */
void cli_json_print(const json_t *json, bool as_line);

#endif
