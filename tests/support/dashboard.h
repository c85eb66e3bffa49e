/* The keys and clicks of a user of the dashboard, with what each of them brings to the screen. A
 * failure prints the screen. */
#ifndef TESTS_SUPPORT_DASHBOARD_H
#define TESTS_SUPPORT_DASHBOARD_H

#include "tests/support/terminal.h"

enum { SHOW_MS = 30000 /* the longest time until something is on the screen */ };

/* Presses keys (see terminal_press), and waits until the text is on the screen. */
void press(struct terminal *terminal, const char *keys, const char *brings);
/* Presses keys, and waits until the text isn't on the screen any more. */
void press_away(struct terminal *terminal, const char *keys, const char *text);
/* Types a text and Enter, and waits until the other text is on the screen. */
void enter(struct terminal *terminal, const char *text, const char *brings);
/* Clicks on a text, and waits until the other is on the screen. */
void click(struct terminal *terminal, const char *text, const char *brings);
/* Presses q, sees that the terminal is as it was before, and frees it. */
void quit(struct terminal *terminal);
/* Reopens the Config view's undo dialog, which then has the values reported in the meantime. */
bool shows_in_undo_dialog(struct terminal *terminal, const char *text);

#endif
