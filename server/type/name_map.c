/* The names are the members of a sorted set's tree, all with the score 0. Where an item of a sorted
 * set has its score, these have the value. */
#include "server/type/name_map.h"

static_assert(sizeof(void *) <= SCORED_ITEM_PREFIX, "a pointer must fit in the item prefix");

static struct dict_item *name_map_item_at(const struct name_map *map, size_t index)
{
    struct score_tree_cursor cursor;
    const struct scored_item *scored = score_tree_seek(&map->tree, index, &cursor);
    return scored ? scored->item : NULL;
}

static struct dict_item *name_map_find_item(const struct name_map *map, struct bytes name)
{
    struct dict_item *item = name_map_item_at(map, score_tree_rank(&map->tree, 0, name));
    return item && bytes_equal(scored_item_member(item), name) ? item : NULL;
}

static void *name_map_value(const struct dict_item *item)
{
    void *value = NULL;
    if (item)
        memcpy(&value, item->data, sizeof(value));
    return value;
}

struct name_map_cursor name_map_walk(const struct name_map *map)
{
    struct name_map_cursor cursor;
    cursor.next = score_tree_seek(&map->tree, 0, &cursor.tree);
    return cursor;
}

static struct dict_item *name_map_next_item(struct name_map_cursor *cursor)
{
    if (!cursor->next)
        return NULL;
    struct dict_item *item = cursor->next->item;
    cursor->next = score_tree_next(&cursor->tree);
    return item;
}

void *name_map_next(struct name_map_cursor *cursor)
{
    return name_map_value(name_map_next_item(cursor));
}

void name_map_free(struct name_map *map)
{
    struct name_map_cursor cursor = name_map_walk(map);
    for (struct dict_item *item; (item = name_map_next_item(&cursor));)
        dict_item_release(item);
    score_tree_free(&map->tree);
}

size_t name_map_memory(const struct name_map *map)
{
    return score_tree_memory(&map->tree) +
           name_map_count(map) * (sizeof(struct dict_item) + SCORED_ITEM_PREFIX);
}

void *name_map_find(const struct name_map *map, struct bytes name)
{
    return name_map_value(name_map_find_item(map, name));
}

void *name_map_at(const struct name_map *map, size_t index)
{
    return name_map_value(name_map_item_at(map, index));
}

struct bytes name_map_add(struct name_map *map, struct bytes name, void *value)
{
    struct dict_item *item = dict_item_create(SCORED_ITEM_PREFIX, name, 0);
    memcpy(item->data, &value, sizeof(value));
    score_tree_insert(&map->tree, (struct scored_item){ 0, item });
    return scored_item_member(item);
}

void name_map_remove(struct name_map *map, struct bytes name)
{
    struct dict_item *item = name_map_find_item(map, name);
    score_tree_remove(&map->tree, (struct scored_item){ 0, item });
    dict_item_release(item);
}
