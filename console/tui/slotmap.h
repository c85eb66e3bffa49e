/* Draws the map of all 16384 slots, and finds the slot at a screen position. It is given what to
 * show about each slot in an array. */
#ifndef CONSOLE_TUI_SLOTMAP_H
#define CONSOLE_TUI_SLOTMAP_H

#include "common/slot.h"
#include "console/tui/draw.h"

enum slotmap_flag {
    SLOTMAP_MARKED = 1,
    SLOTMAP_MOVING = 2,   /* migrating or importing; hatched */
    SLOTMAP_UNSERVED = 4, /* no node serves it */
    SLOTMAP_DISPUTED = 8,
};

enum { SLOTMAP_NO_SHARD = -1, SLOTMAP_NO_HEAT = -1, SLOTMAP_NO_CURSOR = 1 << 20 };

struct slotmap_slot {
    int16_t shard;  /* number of the owning shard; or SLOTMAP_NO_SHARD */
    int16_t target; /* number of the shard to which the slot is moving; or SLOTMAP_NO_SHARD */
    int8_t heat;    /* 0 (no keys) to THEME_HEAT_LEVELS - 1; SLOTMAP_NO_HEAT: show the owner */
    uint8_t flags;  /* of enum slotmap_flag */
};

/* How the slots are laid out in an area. A point stands for one or more slots. A row of cells has
 * two rows of points if blocks are drawn, and one if letters or numbers are. */
struct slotmap {
    struct area area;   /* with the labels at the left */
    int label;          /* columns of the labels */
    int columns;        /* points in a row */
    int cell_width;     /* terminal columns of a cell: 1, or more for a number */
    int point_rows;     /* rows of points in a row of cells: 1 or 2 */
    unsigned per_point; /* slots in a point */
    unsigned first;     /* slot of the upper left point; not 0 only if the map is scrolled */
    bool blocks;        /* half blocks; else letters */
};

/* How many zoom levels there are. Level 0 shows all slots at once. Each further level has about
 * half as many slots per point. The last one shows the number of each slot. */
int slotmap_zoom_levels(struct area area, bool blocks);
/* Computes the layout, scrolled so that the cursor is visible. first: map->first of the last
 * layout, which is kept if possible. */
void slotmap_layout(
    struct slotmap *map, struct area area, bool blocks, int zoom, unsigned cursor, unsigned first);
/* Scrolls so that the cursor is in this row of the area, if possible. */
void slotmap_scroll(struct slotmap *map, unsigned cursor, int row);
/* How many rows of cells the map takes. */
int slotmap_rows(const struct slotmap *map);
/* The first and the last slot of the point to which the slot belongs. */
unsigned slotmap_point_first(const struct slotmap *map, unsigned slot);
unsigned slotmap_point_last(const struct slotmap *map, unsigned slot);
/* The slot that is `dx` points to the right and `dy` rows of points further down, at most the first
 * or last slot. */
unsigned slotmap_step(const struct slotmap *map, unsigned slot, int dx, int dy);
/* The slot at a screen position: the first slot of its cell. False: there is none. */
bool slotmap_at(const struct slotmap *map, int y, int x, unsigned *slot);
/* The last slot of the cell at that place. */
unsigned slotmap_cell_last(const struct slotmap *map, int y, int x);
/* Where the slot's cell is on the screen. False: it isn't visible. */
bool slotmap_place(const struct slotmap *map, unsigned slot, int *y, int *x);

/* What some slots have in common. */
struct slotmap_summary {
    int shard, other; /* the most frequent owner, and any other one; or SLOTMAP_NO_SHARD */
    int target;
    int heat;
    /* Of all slots together; but SLOTMAP_MARKED only if at least half of them are marked. */
    unsigned flags;
};
struct slotmap_summary slotmap_summarize(
    const struct slotmap_slot *slots, unsigned first, unsigned last);

/* cursor: a slot, or SLOTMAP_NO_CURSOR. */
void slotmap_draw(const struct slotmap *map, const struct slotmap_slot *slots, unsigned cursor);

#endif
