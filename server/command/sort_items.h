/* Copies of the elements that SORT sorts, and the values of the keys that its patterns name. */
#ifndef SERVER_COMMAND_SORT_ITEMS_H
#define SERVER_COMMAND_SORT_ITEMS_H

#include "common/buffer.h"
#include "server/command/sort_args.h"

struct sort_item {
    struct bytes text; /* the element; a zero byte follows */
    struct bytes by;   /* ALPHA: the text to sort by, a zero byte follows; data NULL: none */
    double score;      /* without ALPHA: the number to sort by */
};

/* Texts are stored in blocks that never move. */
struct sort_items {
    struct sort_item *items; /* owned, with all texts */
    size_t count, capacity;
    struct sort_block *blocks;
};

/* Whether an entry of this type has elements to sort. */
bool sort_items_can_load(const struct entry *entry);
/* Copies all elements of the entry (NULL: none). *first and *count: the part of them that LIMIT
 * selects from the result. Where the elements stay in their own order, only that part is copied. */
void sort_items_load(struct sort_items *items, const struct entry *entry,
    const struct sort_args *args, size_t *first, size_t *count);
void sort_items_free(struct sort_items *items);
/* Copies a text, which is then freed with the items. */
struct bytes sort_items_keep(struct sort_items *items, struct bytes text);

/* Appends to `name` the key that a pattern names for an element. *field: the hash field after "->",
 * empty if there is none. False: the pattern has no *. */
bool sort_pattern_key(
    struct bytes pattern, struct bytes element, struct buffer *name, struct bytes *field);
/* Returns what a pattern stands for: the element itself (#), or the value of the key or field; data
 * NULL: there is none. Valid until the next call with the same `name` and `scratch`
 * (NUMBER_TEXT_MAX bytes), or until the key changes. The slots of all such keys are locked. */
struct bytes sort_pattern_value(struct call *call, struct bytes pattern, struct bytes element,
    struct buffer *name, char *scratch);

#endif
