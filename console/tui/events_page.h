/* All events, newest first, in place of the view. */
#ifndef CONSOLE_TUI_EVENTS_PAGE_H
#define CONSOLE_TUI_EVENTS_PAGE_H

#include "console/tui/draw.h"

struct tui;

/* filter: shows only events with this text; "": all. */
void events_page_open(struct tui *tui, const char *filter);
/* Draws the newest events without a cursor, as many as there are rows; the newest first. */
void events_draw_newest(struct tui *tui, struct area area);

#endif
