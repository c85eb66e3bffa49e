/* What a newcomer can try on a cluster that runs on this machine only, as `slotctl up` and `make
 * demo` start it. */
#ifndef CONSOLE_TUI_TIPS_H
#define CONSOLE_TUI_TIPS_H

#include "console/tui/draw.h"

struct tui;

/* Draws the tips at the bottom of the area, if there is room and nothing is wrong. A tip disappears
 * once the user has tried it. Returns the number of rows used. */
int tips_draw(struct tui *tui, struct area area);

#endif
