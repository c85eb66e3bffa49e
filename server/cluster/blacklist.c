/* CLUSTER FORGET has to be sent to every node, one after the other. Until the last one has received
 * it, the gossip of the others would bring the node back: so it is kept out for a minute. */
#include "server/cluster/blacklist.h"

#include "common/memory.h"
#include <stdlib.h>

static void blacklist_drop(struct blacklist *list, size_t at)
{
    list->items[at] = list->items[--list->count];
}

static void blacklist_drop_expired(struct blacklist *list, int64_t now)
{
    for (size_t i = list->count; i-- > 0;)
        if (list->items[i].until <= now)
            blacklist_drop(list, i);
}

static struct blacklist_entry *blacklist_find(struct blacklist *list, const struct node_id *id)
{
    for (size_t i = 0; i < list->count; i++)
        if (node_id_equal(&list->items[i].id, id))
            return &list->items[i];
    return NULL;
}

static void blacklist_drop_oldest(struct blacklist *list)
{
    size_t first = 0;
    for (size_t i = 1; i < list->count; i++)
        if (list->items[i].until < list->items[first].until)
            first = i;
    blacklist_drop(list, first);
}

void blacklist_add(struct blacklist *list, const struct node_id *id, int64_t until, int64_t now)
{
    blacklist_drop_expired(list, now);
    struct blacklist_entry *entry = blacklist_find(list, id);
    if (entry != NULL) {
        entry->until = until;
        return;
    }
    if (list->items == NULL)
        list->items = memory_alloc(BLACKLIST_MAX * sizeof(list->items[0]));
    if (list->count == BLACKLIST_MAX)
        blacklist_drop_oldest(list);
    list->items[list->count++] = (struct blacklist_entry){ *id, until };
}

bool blacklist_has(struct blacklist *list, const struct node_id *id, int64_t now)
{
    blacklist_drop_expired(list, now);
    return blacklist_find(list, id) != NULL;
}

void blacklist_free(struct blacklist *list)
{
    free(list->items);
    *list = (struct blacklist){};
}
