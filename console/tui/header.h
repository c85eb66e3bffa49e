/* The two lines above every view: the state of the cluster, and the tabs. The totals of the cluster
 * (nodes, keys, memory and so on) are always on the screen: in one of these, or below the view. */
#ifndef CONSOLE_TUI_HEADER_H
#define CONSOLE_TUI_HEADER_H

#include "console/tui/draw.h"

struct model;
struct tui;

/* The verdict on the cluster, with the totals if all is well, otherwise with the problem. */
void header_draw_verdict(struct tui *tui, struct area line);
/* Draws the tabs. If `totals` is set and the first line shows a problem, the totals follow them. */
void header_draw_tabs(struct tui *tui, struct area line, bool totals);
/* Whether the totals need a line of their own on a screen of this size, because neither the first
 * line nor the tab line has room for them. */
bool header_has_totals_line(const struct tui *tui, int rows, int columns);
void header_draw_totals(struct tui *tui, struct area line);

#endif
