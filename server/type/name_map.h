/* An ordered map from names to pointers, such as the consumer groups of a stream. Finding, adding
 * and removing a name, and finding the value at an index, take logarithmic time. The map has a copy
 * of each name, and does not own the values. It belongs to whoever owns the structure that it is a
 * part of. */
#ifndef SERVER_TYPE_NAME_MAP_H
#define SERVER_TYPE_NAME_MAP_H

#include "server/type/score_tree.h"

/* All zeroes is an empty map. */
struct name_map {
    struct score_tree tree;
};

static inline size_t name_map_count(const struct name_map *map)
{
    return map->tree.count;
}

/* Removes all names, and leaves an empty map. */
void name_map_free(struct name_map *map);
/* Bytes, estimated, without those of the names and values. */
size_t name_map_memory(const struct name_map *map);

/* NULL: the name is not there. */
void *name_map_find(const struct name_map *map, struct bytes name);
/* The value at an index below the count. The names are in the order of bytes_compare. */
void *name_map_at(const struct name_map *map, size_t index);

/* Iterates over the values in the same order, in constant time for each. The map must not change
 * meanwhile, but the values may be freed.
 *
 *   struct name_map_cursor cursor = name_map_walk(map);
 *   for (struct thing *thing; (thing = name_map_next(&cursor));) ... */
struct name_map_cursor {
    const struct scored_item *next; /* NULL: at the end */
    struct score_tree_cursor tree;
};
struct name_map_cursor name_map_walk(const struct name_map *map);
void *name_map_next(struct name_map_cursor *cursor); /* NULL: there are no more */

/* Adds a name, which must not be there yet, with a value other than NULL. Returns the map's copy of
 * the name, which is valid until the name is removed. */
struct bytes name_map_add(struct name_map *map, struct bytes name, void *value);
/* Removes a name, which must be there. */
void name_map_remove(struct name_map *map, struct bytes name);

#endif
