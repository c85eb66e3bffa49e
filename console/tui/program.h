/* Commands of slotctl that the user gives behind ":". Each runs in a process and a terminal of its
 * own, so it does, asks and prints the same as in a shell, while the dashboard goes on. */
#ifndef CONSOLE_TUI_PROGRAM_H
#define CONSOLE_TUI_PROGRAM_H

#include "common/bytes.h"
#include <sys/types.h>

struct programs;
struct tui;

struct programs *programs_new(struct tui *tui);
/* Ends the commands that still run as if their terminals were closed: a plan comes to a clear end
 * first. */
void programs_free(struct programs *programs);
/* Runs `slotctl WORDS...` on the cluster that the dashboard shows, and opens a page with what it
 * prints. When the page is closed, the command goes on. False, with a message, where it can't
 * start. */
bool program_run(struct tui *tui, const struct bytes *words, size_t count);
/* Opens the page of the newest command again. */
void program_show_last(struct tui *tui);

/* A command as the Jobs view shows it. */
struct program_facts {
    const char *title;      /* as it was typed */
    int64_t started, ended; /* milliseconds since 1970; ended 0: it runs */
    bool asks;              /* it waits for an answer */
    int status;             /* its exit code, once it has ended */
    char last_row[200];     /* that it has printed and isn't empty: its progress, or its result */
};

/* How many commands are kept, also ended ones. */
int program_count(const struct tui *tui);
/* index: 0 is the newest. */
void program_describe(const struct tui *tui, int index, struct program_facts *facts);
void program_show_page(struct tui *tui, int index);
/* Whether this process is one of the commands that run. */
bool program_has_process(const struct tui *tui, pid_t pid);
/* A command that still runs, as it was typed; NULL: none does. */
const char *program_running(const struct programs *programs);

#endif
