/* Runs the slotctl commands that the user enters after ":". Each has its own process and terminal,
 * so it behaves as in a shell while the dashboard keeps running. */
#ifndef CONSOLE_TUI_PROGRAM_H
#define CONSOLE_TUI_PROGRAM_H

#include "common/bytes.h"
#include <sys/types.h>

struct programs;
struct tui;

struct programs *programs_new(struct tui *tui);
/* Terminates the running commands as if their terminals had been closed: an operation first stops
 * cleanly. */
void programs_free(struct programs *programs);
/* Runs `slotctl WORDS...` on the dashboard's cluster, and opens a page with its output. The command
 * keeps running if the page is closed. Shows a message and returns false if it can't be started. */
bool program_run(struct tui *tui, const struct bytes *words, size_t count);
/* Opens the page of the newest command again. */
void program_show_last(struct tui *tui);

/* A command as the Tasks view shows it. */
struct program_facts {
    const char *title;      /* as it was typed */
    int64_t started, ended; /* milliseconds since 1970; ended 0: still running */
    bool asks;              /* it waits for an answer */
    int status;             /* its exit code, once it has ended */
    char last_row[200];     /* the last non-empty row printed: its progress, or its result */
};

/* How many commands are kept, including finished ones. */
int program_count(const struct tui *tui);
/* index: 0 is the newest. */
void program_describe(const struct tui *tui, int index, struct program_facts *facts);
void program_show_page(struct tui *tui, int index);
/* Like Ctrl-C on its terminal. Does nothing if the command has ended. */
void program_cancel(struct tui *tui, int index);
/* Whether this process is one of the running commands. */
bool program_has_process(const struct tui *tui, pid_t pid);
/* A command that is still running, as it was typed; NULL: none. */
const char *program_running(const struct programs *programs);

#endif
