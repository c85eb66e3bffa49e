/* The last line of the screen: what the user types, a message, or the keys of what is shown. */
#ifndef CONSOLE_TUI_FOOTER_H
#define CONSOLE_TUI_FOOTER_H

#include "console/tui/draw.h"

struct tui;

/* Draws into the last row of the area. A long message also covers some rows above it, until the
 * next key. While an operation runs, its progress is shown before the keys. */
void footer_draw(struct tui *tui, struct area area);

#endif
