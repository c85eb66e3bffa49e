/* Finds what the user types after "/": a slot number, a node name, or a key. */
#ifndef CONSOLE_TUI_FIND_H
#define CONSOLE_TUI_FIND_H

struct tui;

/* Moves the cursor to it. */
void find_run(struct tui *tui, const char *text);
/* What can be typed. */
const char *find_hint(void);

#endif
