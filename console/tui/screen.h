/* Lays out the screen and draws all of it: the verdict, the tabs, the view, and the footer. */
#ifndef CONSOLE_TUI_SCREEN_H
#define CONSOLE_TUI_SCREEN_H

#include "console/tui/draw.h"

struct tui;

/* The terminal is smaller than TUI_MIN_COLS x TUI_MIN_ROWS. Then only a line that says so is
 * shown. */
bool screen_is_too_small(void);
void screen_draw(struct tui *tui);

#endif
