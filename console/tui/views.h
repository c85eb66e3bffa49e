/* The views. tui_views in app.c has them in the order of their keys. view_not_kept isn't there: it
 * takes the place of views that can't show the past. */
#ifndef CONSOLE_TUI_VIEWS_H
#define CONSOLE_TUI_VIEWS_H

#include "console/tui/view.h"

extern const struct view view_overview, view_slots, view_gossip, view_keys, view_slow_log,
    view_clients, view_config, view_tasks, view_not_kept;

#endif
