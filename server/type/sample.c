/* A large sample is taken in a pass over all items. For a small one, random items are drawn, with a
 * table of those already drawn. */
#include "server/type/sample.h"

#include "common/memory.h"
#include <stdlib.h>

enum { LARGE_PART = 4 }; /* a sample of at least a quarter of all items is large */

static void sample_walk_all(const struct dict *dict, size_t wanted, struct dict_item **items)
{
    struct sample sample = { dict->count, wanted };
    struct dict_iterator iterator = dict_iterate(dict);
    for (size_t taken = 0; taken < wanted;) {
        struct dict_item *item = dict_next(&iterator);
        if (sample_takes(&sample))
            items[taken++] = item;
    }
}

/* Adds the item to the table; false if it was there already. size is a power of two. */
static bool sample_mark_drawn(struct dict_item **seen, size_t size, struct dict_item *item)
{
    size_t at = (uintptr_t)item * 0x9e3779b97f4a7c15 >> 20 & (size - 1);
    for (; seen[at]; at = (at + 1) & (size - 1))
        if (seen[at] == item)
            return false;
    seen[at] = item;
    return true;
}

static void sample_draw_items(const struct dict *dict, size_t wanted, struct dict_item **items)
{
    size_t size = 8;
    while (size < wanted * 2)
        size *= 2;
    struct dict_item **seen = memory_alloc_zeroed(size, sizeof(*seen));
    for (size_t taken = 0; taken < wanted;) {
        struct dict_item *item = dict_random(dict, random_next());
        if (sample_mark_drawn(seen, size, item))
            items[taken++] = item;
    }
    free(seen);
}

struct dict_item **sample_items(const struct dict *dict, size_t wanted)
{
    if (wanted == 0)
        return NULL;
    struct dict_item **items = memory_alloc(wanted * sizeof(*items));
    if (wanted >= dict->count / LARGE_PART)
        sample_walk_all(dict, wanted, items);
    else
        sample_draw_items(dict, wanted, items);
    return items;
}
