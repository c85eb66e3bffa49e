/* The commands of slotctl: arguments in; text or one JSON document, and an exit code, out.
 *
 * A command is one file here, named after it (status.c, reshard.c ...), that ends in its row. The
 * files whose names begin with cli_ are what all commands share. */
#ifndef CONSOLE_CLI_CLI_H
#define CONSOLE_CLI_CLI_H

#include "console/cli/cli_options.h"

struct cli;

enum cli_exit {
    CLI_DONE = 0,
    CLI_PROBLEM = 1, /* the cluster has a problem, or the operation failed */
    CLI_USAGE = 2,
    CLI_NO_CONNECTION = 3,
    CLI_NOT_CONFIRMED = 4,
    CLI_WARNING = 5, /* the cluster has a warning, and no problem */
};

/* Runs the command argv[first] with its arguments; returns the exit code. Results go to standard
 * output, errors and questions to standard error. */
int cli_run(const struct cli_options *options, int argc, char **argv, int first);

/* Prints an error in slotctl's own options, before a command runs: as JSON if --json is among the
 * arguments. Returns code. */
int cli_fail_start(int argc, char **argv, int code, const char *message);

/* Runs one command line within a run, as batch does. Returns the exit code. */
int cli_run_words(struct cli *cli, int argc, char **argv);

/* Prints the help for one command, or for slotctl if the name is NULL or unknown. With `json`,
 * describes the command's JSON output instead. */
int cli_help(const char *name, bool json);
/* Appends the completions of the last word, one per line, each followed by a tab and its
 * description; the line "@files" stands for file names. The words are what the user has typed after
 * "slotctl"; the last may be empty. See conf/slotctl.bash-completion. */
void cli_complete(int argc, char **argv, struct buffer *out);
/* Returns the index of the word that starts a Redis command, as in "exec GET key": argc if the next
 * word will, and 0 if there is none. */
int cli_redis_word(int argc, char **argv);
/* The arguments of a command, for a hint; NULL: there is no such command. */
const char *cli_usage(const char *name);
/* Flushes standard output. Returns `code`, or CLI_PROBLEM if the output couldn't be written. */
int cli_close_output(int code);

/* Prints slotctl's man page, in the format of man(7). */
int cli_print_man(void);

#endif
