/* What a command of slotctl is: a row that describes it, and what its function can use.
 *
 * A new command is a new file that ends in its row, `const struct cli_command NAME_command`, and
 * NAME in the list of cli_command.c. Help, completion and man page are made from the row. */
#ifndef CONSOLE_CLI_CLI_COMMAND_H
#define CONSOLE_CLI_CLI_COMMAND_H

#include "console/cli/cli.h"
#include "console/client/connections.h"
#include "console/model/model.h"
#include <jansson.h>

enum { CLI_OPTIONS_MAX = 8, CLI_EXAMPLES_MAX = 4 };

struct cli;
struct operation_file;

/* The arguments of one command. */
struct cli_arguments {
    const char *values[CLI_OPTIONS_MAX]; /* of the options, by index in the command's row; "" where
                                            an option has no value; NULL: not given */
    char **words;                        /* the non-option arguments */
    int count;
};

struct cli_example {
    const char *line, *text; /* "slotctl -p 7001 status", and what that does */
};

/* A member of the JSON that --json prints. */
struct cli_field {
    const char *name, *help; /* the help also names the members of nested objects */
};

struct cli_command {
    const char *name;
    const char *usage;       /* its arguments, for the help; "": none */
    const char *summary;     /* a few words, for lists */
    const char *description; /* sentences; '\n' ends a paragraph; NULL: the summary says it all */
    struct cli_option options[CLI_OPTIONS_MAX + 1];
    struct cli_example examples[CLI_EXAMPLES_MAX + 1];
    /* The members that --json prints in addition to cli_common_fields, ending with an empty row;
     * NULL if there are none. */
    const struct cli_field *fields;
    bool plans;               /* it makes plans, so cli_plan_fields are among its fields */
    bool lines;               /* with --json it prints one object per line, see cli_print_line */
    int words_min, words_max; /* number of non-option arguments; max -1: any number */
    /* The completions of the first argument: "get|set"; "@files" for file names; "@findings" for
     * kinds of findings (in all arguments); or NULL. */
    const char *completion;
    bool opens_dashboard; /* in a terminal, see main.c */
    bool reads;           /* --read-only allows it: it changes nothing, or checks that itself */
    bool own_nodes;       /* it names the nodes itself, and doesn't need those of -h */
    bool reports_losses;  /* its findings include keys that were lost before it was started */
    bool whole_timeout;   /* --timeout limits the whole command, and not each answer of a node */
    bool verbatim;        /* everything after its first argument is an argument, even "--json" */
    /* Validates the arguments without contacting a node; may be NULL. Returns the exit code, as
     * `run` does. */
    int (*check)(struct cli *cli, const struct cli_arguments *arguments);
    int (*run)(struct cli *cli, const struct cli_arguments *arguments);
};

enum { CLI_JSON_VERSION = 1 }; /* incremented when a member is removed or changes meaning */
extern const struct cli_field cli_common_fields[], cli_plan_fields[];

extern const struct cli_command *const cli_commands[];           /* ends with NULL */
const struct cli_command *cli_command_named(const char *name);   /* NULL: there is none */
const struct cli_command *cli_command_nearest(const char *name); /* what a typo meant; or NULL */

/* One run of slotctl. */
struct cli {
    struct cli_options options;
    struct client *client;
    struct model *model; /* made when a command first needs it, see cli_model */
    json_t *document;    /* owned; what --json prints */
    char error[1024];    /* of the running command; empty: none */
    bool color;          /* standard output is a terminal that shows colours */
    bool in_file;        /* the running command is a line of a batch file */
    bool only_check;     /* commands only have their arguments checked, and don't run */
    int64_t poll_ms;     /* between polls of a node; 0: often, for commands that end soon */
    bool lines;          /* with --json: see cli_print_line */
    json_t
        *harmless; /* owned; names of Redis commands that needn't be confirmed, as far as known */
    uint64_t bulk_limit, query_limit;  /* bytes, from cli_keys_find_largest; 0: not read yet */
    const struct cli_command *command; /* the running one */
    bool operating;                    /* a plan is running */
    bool may_have_lost_keys;           /* a plan with may_have_lost_keys has succeeded */
    int64_t keys_overwritten;          /* by all plans that have succeeded */
    bool move_failed;               /* a plan that moves slots has begun, and has not succeeded */
    struct operation_file *file;    /* of a command with several plans; NULL: each gets its own */
    struct connections connections; /* see cli_connection */
};

/* --- answers --- */

/* Stores the error message, which is printed when the command has ended, and returns `code`. The
 * message may quote a node's reply: see text_vprint_lines. */
int cli_fail(struct cli *cli, enum cli_exit code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* For a command that can have several problems. As cli_fail with CLI_PROBLEM, but an error that is
 * already stored is first printed as a warning. */
int cli_add_problem(struct cli *cli, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Prints to standard output; nothing with --json. */
void cli_print(const struct cli *cli, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void cli_print_buffer(const struct cli *cli, const struct buffer *text);
/* With --json, prints the object at once as one line, and takes ownership of it. This is for
 * commands that run until they are stopped: it sets cli->lines, so the final document is printed
 * only after an error, and also as one line. */
void cli_print_line(struct cli *cli, json_t *object);
/* Prints a line that says what the command is going to do, and would do without --dry-run. In the
 * JSON document it is one of the "actions". */
void cli_announce(struct cli *cli, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Adds a member to the JSON document, which then owns the value. */
void cli_set(struct cli *cli, const char *name, json_t *value);

/* --- the cluster --- */

/* The time limit for one answer of a node, in milliseconds; 0: the default. */
int64_t cli_request_ms(const struct cli *cli);
/* The time limit of a command with whole_timeout: --timeout, or 60 seconds. */
int64_t cli_whole_ms(const struct cli *cli);

/* Returns the model of the cluster that -h and -p select, after polling every node. Returns NULL
 * and stores the error if no node answers. */
struct model *cli_model(struct cli *cli);
/* The same, including nodes that the others have forgotten but that may have keys (members.h). */
struct model *cli_model_with_forgotten(struct cli *cli);
/* The same, after comparing the keys of earlier moves (move_recount.h). It is for commands that can
 * overwrite data files: those of a move's source may have keys that the target has lost. */
struct model *cli_model_with_losses(struct cli *cli);
/* The same, for a command that moves slots. A primary that returns after a failover claims its old
 * slots for a moment, and a target that accepts that claim (model_node_keeps_unclaimed_slots)
 * deletes the keys it has just received. So this waits a few seconds for such claims to end, and
 * for the nodes to agree on their roles. */
struct model *cli_model_for_moves(struct cli *cli);
/* The same model, without polling. */
struct model *cli_model_unasked(struct cli *cli);
/* Saves what the nodes have now, and any loss of keys that the model has noticed, for later runs of
 * slotctl. If a primary has just lost keys, it first waits a few seconds for a takeover. */
void cli_remember_losses(struct cli *cli);
/* The same after polling every node, but fails if a shard has lost keys since this
 * client_wall_clock(), or if that is still undecided. Returns an exit code. */
int cli_check_losses(struct cli *cli, int64_t since);
/* A connection to one node. It stays open for later lines of a batch file; cli owns it. */
struct client_node *cli_connection(struct cli *cli, const struct address *address);
/* The same for a database other than 0, which few clusters have. */
struct client_node *cli_connection_database(
    struct cli *cli, const struct address *address, unsigned database);

/* --- reading arguments: on failure the error is stored --- */

/* Reads a whole number from min to max. `what` names it in the error. */
bool cli_read_number(
    struct cli *cli, const char *what, const char *text, int64_t min, int64_t max, int64_t *number);
/* Reads all words as HOST:PORT and resolves the hosts; addresses has room for them. Returns an exit
 * code. */
int cli_read_addresses(
    struct cli *cli, const struct cli_arguments *arguments, struct address *addresses);
/* Finds the node of the first word in the cluster, see cli_model. Returns an exit code. */
int cli_read_node(struct cli *cli, const struct cli_arguments *arguments, int *node);
/* Finds the nodes "A,B" of an option; nodes has room for all of the model. */
bool cli_read_nodes(struct cli *cli, const struct model *model, const char *option,
    const char *text, int *nodes, size_t *count);

#endif
