/* The slot map in a row or two: all slots from left to right, in the colours of their shards. */
#ifndef CONSOLE_TUI_RIBBON_H
#define CONSOLE_TUI_RIBBON_H

#include "console/tui/slotmap.h"

void ribbon_draw(struct area area, const struct slotmap_slot *slots);
/* The first slot of the cell at that screen position, which must be in the area. */
unsigned ribbon_slot_at(struct area area, int y, int x);

#endif
