/* The dashboard: a live view of one cluster in a terminal, with keys and mouse. */
#ifndef CONSOLE_TUI_TUI_H
#define CONSOLE_TUI_TUI_H

#include "common/bytes.h"
#include "console/client/saved.h"

struct buffer;
struct client;
struct model;
struct recording;

/* slotctl's commands, for the ":" prompt, which runs them in processes of their own. See the
 * functions of the same names in console/cli/cli.h. */
struct tui_commands {
    void (*complete)(int argc, char **argv, struct buffer *out);
    int (*redis_word)(int argc, char **argv);
    const char *(*usage)(const char *name);
};

/* Such a process has this as its only argument, because every user can see arguments, and they may
 * contain passwords. It reads from the descriptor: tui_options.inherited, the struct address of a
 * node, and the words of the command, each followed by a NUL byte. */
#define TUI_COMMAND_OPTION "--from-dashboard"
enum { TUI_COMMAND_FD = 3 };

struct tui_options {
    struct client *client;
    /* Set one of these; the caller frees it afterwards. */
    struct model *model;         /* started (model_poll_start) */
    struct recording *recording; /* is replayed */
    const char *name;            /* what the user calls the cluster; NULL: its address is shown */
    const char *theme;           /* a name from the table in theme.c; NULL: the first */
    bool no_mouse;               /* the terminal keeps the mouse, for selecting text */
    const struct tui_commands *commands; /* NULL: a recording is shown, and no command can run */
    struct bytes inherited; /* the options of these commands; must outlive the dashboard */
    const char *message;    /* shown at first; NULL: none */
};

/* Runs the dashboard on standard input and output until the user quits, and runs the event loop of
 * the client for that time. Returns the exit code: 0 the user has quit; 2 there is no such theme; 3
 * the terminal can't be used; 128 + n ended by signal n. A line on standard error explains 2 and 3.
 * next: gets the name of the saved cluster that the user wants to see instead; empty: none. The
 * terminal is restored to its former state, even if the process crashes. */
int tui_run(const struct tui_options *options, char next[SAVED_NAME_MAX]);

#endif
