/* What a node says about one of its commands (COMMAND DOCS), for hints while the user types it. */
#ifndef CONSOLE_MODEL_COMMAND_DOC_H
#define CONSOLE_MODEL_COMMAND_DOC_H

#include "common/bytes.h"
#include <hiredis/hiredis.h>

enum {
    COMMAND_NAME_MAX = 48, /* bytes; all sizes include the final NUL */
    COMMAND_SUMMARY_MAX = 160,
    COMMAND_ARGUMENT_MAX = 400,
    COMMAND_ARGUMENTS_MAX = 24,
    COMMAND_SUBCOMMANDS_MAX = 64,
};

struct command_argument {
    char text[COMMAND_ARGUMENT_MAX]; /* "key", "[NX | XX]", "field value [field value ...]" */
    bool single;                     /* it is always exactly one word */
};

struct command_doc {
    char summary[COMMAND_SUMMARY_MAX];
    struct command_argument arguments[COMMAND_ARGUMENTS_MAX];
    int argument_count;
    char subcommands[COMMAND_SUBCOMMANDS_MAX][COMMAND_NAME_MAX]; /* "get" of CONFIG */
    int subcommand_count;
};

/* Copies the name of a command, in lower case. False: it has characters that no command has, or is
 * too long. */
bool command_name_read(struct bytes text, char name[COMMAND_NAME_MAX]);
/* Reads the reply to COMMAND DOCS with one name. What is too long or nested too deeply is left out,
 * and characters that aren't printable ASCII become '?'. False: the node knows no such command. */
bool command_doc_read(const redisReply *reply, struct command_doc *doc);

#endif
