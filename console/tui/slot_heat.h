/* Colours the slot map by a statistic of each slot, such as its keys or its load, instead of by
 * owner. Nodes are asked for these statistics only while the map shows them. */
#ifndef CONSOLE_TUI_SLOT_HEAT_H
#define CONSOLE_TUI_SLOT_HEAT_H

#include "console/tui/slotmap.h"

struct tui;

enum slot_heat {
    SLOT_HEAT_OWNER, /* none: the map shows the owners */
    SLOT_HEAT_KEYS,
    SLOT_HEAT_MEMORY,
    SLOT_HEAT_CPU,
    SLOT_HEAT_TRAFFIC,
    SLOT_HEAT_COUNT,
};

/* What the map shows, in the footer: "by keys". */
const char *slot_heat_word(enum slot_heat heat);
/* Asks the nodes for figures that are old. Called whenever the map is drawn. */
void slot_heat_ask(struct tui *tui, enum slot_heat heat);
/* Sets the heat of all slots; those whose figure isn't known keep the colour of their owner. */
void slot_heat_fill(const struct tui *tui, enum slot_heat heat, struct slotmap_slot *looks);
/* Draws what the colours mean: the figure, its scale, and what isn't known or only estimated. */
void slot_heat_draw_scale(struct tui *tui, enum slot_heat heat, struct area line);
/* Draws the total figure of some slots, if it is known and isn't the key count. Returns the next
 * free column. */
int slot_heat_draw_sum(const struct tui *tui, enum slot_heat heat, unsigned first, unsigned last,
    struct area line, int col);

#endif
