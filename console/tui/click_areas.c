/* A screen has a few dozen of them at most, so a list is enough. */
#include "console/tui/click_areas.h"

#include "common/memory.h"
#include <stdlib.h>

enum { CLICK_AREAS_MAX = 128 };

struct click_areas {
    struct {
        int y, x, width, key;
    } items[CLICK_AREAS_MAX];
    int count;
};

struct click_areas *click_areas_new(void)
{
    return memory_alloc_zeroed(1, sizeof(struct click_areas));
}

void click_areas_free(struct click_areas *areas)
{
    free(areas);
}

void click_areas_clear(struct click_areas *areas)
{
    areas->count = 0;
}

void click_areas_add(struct click_areas *areas, int y, int x, int width, int key)
{
    if (areas->count == CLICK_AREAS_MAX)
        return;
    int at = areas->count++;
    areas->items[at].y = y;
    areas->items[at].x = x;
    areas->items[at].width = width;
    areas->items[at].key = key;
}

int click_areas_find(const struct click_areas *areas, int y, int x)
{
    for (int i = areas->count - 1; i >= 0; i--)
        if (areas->items[i].y == y && x >= areas->items[i].x &&
            x < areas->items[i].x + areas->items[i].width)
            return areas->items[i].key;
    return 0;
}
