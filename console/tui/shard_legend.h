/* All shards side by side, with their letters and colours: below the slot map. A click goes to the
 * shard, and marked slots can be dragged onto it. */
#ifndef CONSOLE_TUI_SHARD_LEGEND_H
#define CONSOLE_TUI_SHARD_LEGEND_H

#include "console/tui/draw.h"

struct model;

/* How many rows the legend takes, at most `most`. */
int shard_legend_rows(const struct model *model, int cols, int most);
/* current: the shard that is highlighted, as an index in the model; -1: none. */
void shard_legend_draw(const struct model *model, struct area area, int current);
/* The shard drawn at that screen position, as an index in the model; -1: none. */
int shard_legend_at(const struct model *model, struct area area, int y, int x);

#endif
