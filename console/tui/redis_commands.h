/* The commands that the cluster's nodes support, and their arguments, for the ":" prompt. They are
 * requested on a separate connection when the user starts typing. */
#ifndef CONSOLE_TUI_REDIS_COMMANDS_H
#define CONSOLE_TUI_REDIS_COMMANDS_H

#include "console/model/command_doc.h"

struct redis_commands;
struct tui;

struct redis_commands *redis_commands_new(struct tui *tui);
void redis_commands_free(struct redis_commands *commands);
/* Asks for the names, unless they are known. */
void redis_commands_prepare(struct redis_commands *commands);
/* The name with that index, in lower case; NULL after the last, or if no node has replied. */
const char *redis_commands_name(const struct redis_commands *commands, size_t index);
bool redis_commands_has(const struct redis_commands *commands, struct bytes name);
/* The documentation of a command ("get") or subcommand ("config|get"). Returns NULL if no node
 * knows it, or while it is being requested; the screen is redrawn when the reply arrives. */
const struct command_doc *redis_commands_doc(struct redis_commands *commands, const char *name);

#endif
