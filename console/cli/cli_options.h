/* Options: the rows that describe them, and those that every command has (-h, -p, -a ...). */
#ifndef CONSOLE_CLI_CLI_OPTIONS_H
#define CONSOLE_CLI_CLI_OPTIONS_H

#include "common/address.h"
#include "common/buffer.h"
#include "console/client/client.h"
#include "console/client/seeds.h"

/* The values of the global options. */
struct cli_options {
    struct client_options client;
    struct seeds seeds;  /* as given; none: those of SLOTCTL_NODES, or 127.0.0.1 */
    uint16_t port;       /* of seeds without one; 0: not given */
    struct address seed; /* the node that is asked first; see cli_options_finish */
    int64_t timeout_ms;  /* 0: not given */
    char theme[32];      /* of the dashboard; empty: not given */
    char cluster[64];    /* NAME of "@NAME"; empty: not given */
    bool no_mouse;       /* in the dashboard */
    /* Where the password comes from; empty: from elsewhere. */
    char password_file[1024], password_command[1024];
    bool json, yes, dry_run, no_color;
    bool help, version;
    /* The switches that the command line has turned on: "no" in the user's file leaves them on. */
    struct {
        bool tls, insecure, read_only, no_mouse;
        bool nodes; /* the seeds are from -h or -u */
        bool map;   /* --map, which also applies to the source of an import */
        bool port;  /* -p has yet to be compared with the seeds */
    } given;
};

/* A row that describes an option. Tables of them end with an empty row. */
struct cli_option {
    const char *name;       /* "--from" */
    const char *value;      /* what follows it, for the help: "NODE"; NULL: nothing follows */
    const char *help;       /* one line, with the default */
    const char *other_name; /* "-y"; NULL: none */
    const char *setting;    /* its name in the user's file, see cli_config.h; NULL: none */
    bool is_list;           /* its value may have several items, with commas between them */
    bool connects;          /* global options only: a suggested command needs it, too */
    /* Global options only: stores the value. Returns false and an error if it is invalid. A switch
     * gets "" from the command line, and "yes" or "no" from the user's file. */
    bool (*take)(struct cli_options *options, const char *value, struct error *error);
};

/* The global options. */
extern const struct cli_option cli_global_options[];

/* Sets the defaults, and the password of SLOTCTL_AUTH. False: that is too long. */
bool cli_options_init(struct cli_options *options, struct error *error);
/* Drops the settings of the user's file that SLOTCTL_NODES and SLOTCTL_AUTH replace. Call it before
 * the options of the command line are taken. */
void cli_options_prefer_environment(struct cli_options *options);
/* Remembers an option, or "@NAME", for the commands that slotctl suggests. value: NULL if it has
 * none. */
void cli_options_remember(struct cli_options *options, const char *word, const char *value);
/* Determines the seeds and the password once all options are parsed. It is called again if more
 * options follow in a line of a batch file. */
bool cli_options_finish(struct cli_options *options, struct error *error);

enum { CLI_OPTION_UNKNOWN = -1, CLI_OPTION_WRONG = -2 };

/* Looks up the option argv[*at] in a table, and advances *at past the option and its value. Returns
 * the row's index or CLI_OPTION_UNKNOWN. *value is "" if the option takes no value, and NULL if the
 * value is missing. */
int cli_options_find(
    const struct cli_option *table, int argc, char **argv, int *at, const char **value);
/* Does the same for a global option, and stores its value. CLI_OPTION_WRONG: the error says why. */
int cli_options_take(
    struct cli_options *options, int argc, char **argv, int *at, struct error *error);

struct cli_option_name {
    char text[64];
};
/* An unknown option as errors show it: without its value, which may be a password. */
struct cli_option_name cli_options_name(const char *word);

#endif
