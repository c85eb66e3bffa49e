/* Handles Ctrl-C and SIGTERM for commands that need to clean up. */
#ifndef CONSOLE_CLI_CLI_INTERRUPT_H
#define CONSOLE_CLI_CLI_INTERRUPT_H

#include "console/cli/cli_command.h"

struct cli_interrupt {
    struct client *client;
    struct event *events[3]; /* owned */
    bool happened;
};

/* From now on a signal only makes client_run_until return false, and sets `happened`. */
void cli_interrupt_catch(struct cli_interrupt *interrupt, struct cli *cli);
/* Checks for signals and replies without blocking, for loops that don't run the event loop. Returns
 * whether a signal has arrived. */
bool cli_interrupt_look(struct cli_interrupt *interrupt);
/* Signals terminate the program again. */
void cli_interrupt_release(struct cli_interrupt *interrupt);

/* Calls on_signal from the loop for a signal that ends a command: SIGINT, SIGTERM or SIGHUP. The
 * caller frees the event with event_free.
 *
 * An ignored SIGHUP stays ignored, for nohup. An ignored SIGINT doesn't: shells ignore it in all
 * background jobs of a script, unasked, and `kill -INT` should still cancel those. */
struct event *cli_interrupt_watch(struct cli *cli, int number,
    void (*on_signal)(int number, short what, void *context), void *context);
/* Whether a watched signal has ever arrived, even if the loop hasn't run since. */
bool cli_interrupt_has_arrived(void);

#endif
