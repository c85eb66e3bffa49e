/* The commands that change a key. All are sent on the change's own connection. */
#ifndef CONSOLE_TUI_KEY_CHANGE_COMMAND_H
#define CONSOLE_TUI_KEY_CHANGE_COMMAND_H

#include "console/tui/key_change_state.h"

struct client_answer;

/* Fills in the key, the element and the text, and sends the command, unless it is empty. `done`
 * gets the change as its context. */
void key_change_send(struct key_change *change, const struct key_command *command,
    void (*done)(void *context, struct client_answer *answer));
/* A `done` for answers that say only OK or QUEUED. It keeps the first error in `refused`. */
void key_change_on_queued(void *context, struct client_answer *answer);
/* Makes the current change between MULTI and EXEC, shows the result, and ends the change. It is
 * called by the dialog when the user confirms. */
void key_change_run(struct tui *tui, void *context, int answer);

#endif
