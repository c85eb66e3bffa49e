/* The screen areas in which a click works like a key: the tabs, and the labels in the footer. The
 * list is rebuilt on every redraw. */
#ifndef CONSOLE_TUI_CLICK_AREAS_H
#define CONSOLE_TUI_CLICK_AREAS_H

struct click_areas;

struct click_areas *click_areas_new(void);
void click_areas_free(struct click_areas *areas);
void click_areas_clear(struct click_areas *areas);
/* Adds `width` columns of row y. */
void click_areas_add(struct click_areas *areas, int y, int x, int width, int key);
/* The key at that position; 0: none. If areas overlap, the one added last wins. */
int click_areas_find(const struct click_areas *areas, int y, int x);

#endif
