#include "server/command/sort_items.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/command/hash_key.h"
#include "server/command/list_key.h"
#include "server/command/set_key.h"
#include "server/command/zset_key.h"
#include <stdlib.h>

enum { BLOCK = 32 * 1024 }; /* bytes of text in a block; longer texts get a block of their own */

struct sort_block {
    struct sort_block *next;
    size_t used, size;
    char data[];
};

/* ---- Texts ---- */

struct bytes sort_items_keep(struct sort_items *items, struct bytes text)
{
    struct sort_block *block = items->blocks;
    if (!block || block->size - block->used < text.len + 1) {
        size_t size = text.len + 1 > BLOCK ? text.len + 1 : BLOCK;
        block = memory_alloc(sizeof(*block) + size);
        *block = (struct sort_block){ items->blocks, 0, size };
        items->blocks = block;
    }
    char *at = block->data + block->used;
    if (text.len > 0)
        memcpy(at, text.data, text.len);
    at[text.len] = '\0';
    block->used += text.len + 1;
    return (struct bytes){ at, text.len };
}

static void sort_items_add(struct sort_items *items, struct bytes text)
{
    MEMORY_RESERVE(items->items, items->capacity, items->count + 1);
    items->items[items->count++] = (struct sort_item){ .text = sort_items_keep(items, text) };
}

void sort_items_free(struct sort_items *items)
{
    while (items->blocks) {
        struct sort_block *block = items->blocks;
        items->blocks = block->next;
        free(block);
    }
    free(items->items);
}

/* ---- Elements ---- */

/* `count` elements from `first` on, or from the end backwards. */
static void sort_items_load_list(
    struct sort_items *items, const struct entry *entry, size_t first, size_t count, bool backwards)
{
    const struct list *list = list_from_entry(entry);
    struct list_cursor cursor;
    char scratch[NUMBER_TEXT_MAX];
    int64_t index = backwards ? -1 - (int64_t)first : (int64_t)first;
    bool valid = list_seek(&cursor, list, index);
    for (; valid && count > 0; count--) {
        sort_items_add(items, list_get(&cursor, scratch));
        valid = backwards ? list_previous(&cursor) : list_next(&cursor);
    }
    list_cursor_end(&cursor);
}

static size_t sort_items_count_list(const struct entry *entry)
{
    return list_from_entry(entry)->count;
}

static void sort_items_load_set(
    struct sort_items *items, const struct entry *entry, size_t first, size_t count, bool backwards)
{
    struct set set = set_from_entry(entry);
    struct set_iterator iterator = set_iterate(&set);
    struct set_member member;
    while (set_next(&iterator, &member))
        sort_items_add(items, member.text);
}

static size_t sort_items_count_set(const struct entry *entry)
{
    struct set set = set_from_entry(entry);
    return set_count(&set);
}

static size_t sort_items_count_zset(const struct entry *entry)
{
    struct zset zset = zset_from_entry(entry);
    return zset_count(&zset);
}

static void sort_items_load_zset(
    struct sort_items *items, const struct entry *entry, size_t first, size_t count, bool backwards)
{
    struct zset zset = zset_from_entry(entry);
    struct zset_cursor cursor;
    struct zset_element element;
    if (count == 0)
        return;
    zset_walk(&zset, backwards ? zset_count(&zset) - 1 - first : first, backwards, &cursor);
    for (; count > 0 && zset_next(&cursor, &element); count--)
        sort_items_add(items, element.member);
}

/* The types that can be sorted. `load` copies `count` elements from `first` on; backwards: both
 * count from the end. A type without an order copies all of its elements. */
static const struct source {
    bool has_order;
    size_t (*count)(const struct entry *entry);
    void (*load)(struct sort_items *items, const struct entry *entry, size_t first, size_t count,
        bool backwards);
} sources[TYPE_COUNT] = {
    [TYPE_LIST] = { true, sort_items_count_list, sort_items_load_list },
    [TYPE_SET] = { false, sort_items_count_set, sort_items_load_set },
    [TYPE_ZSET] = { true, sort_items_count_zset, sort_items_load_zset },
};

bool sort_items_can_load(const struct entry *entry)
{
    return sources[entry->type].load;
}

/* The part of `all` elements that LIMIT selects. */
static void sort_items_apply_limit(
    const struct sort_args *args, size_t all, size_t *first, size_t *count)
{
    *first = args->offset < 0 ? 0 : (uint64_t)args->offset > all ? all : (size_t)args->offset;
    size_t left = all - *first;
    *count = args->limit < 0 || (uint64_t)args->limit > left ? left : (size_t)args->limit;
}

void sort_items_load(struct sort_items *items, const struct entry *entry,
    const struct sort_args *args, size_t *first, size_t *count)
{
    *items = (struct sort_items){ .count = 0 };
    const struct source *source = entry ? &sources[entry->type] : NULL;
    size_t all = entry ? source->count(entry) : 0;
    sort_items_apply_limit(args, all, first, count);
    if (entry && args->unsorted && source->has_order) {
        source->load(items, entry, *first, *count, args->descending);
        *first = 0;
    } else if (entry) {
        source->load(items, entry, 0, all, false);
    }
}

/* ---- Patterns ---- */

bool sort_pattern_key(
    struct bytes pattern, struct bytes element, struct buffer *name, struct bytes *field)
{
    const char *star = pattern.len > 0 ? memchr(pattern.data, '*', pattern.len) : NULL;
    if (!star)
        return false;
    const char *end = pattern.data + pattern.len, *tail = star + 1;
    const char *arrow = memmem(tail, (size_t)(end - tail), "->", 2);
    *field = (struct bytes){ NULL, 0 };
    if (arrow && arrow + 2 < end) {
        *field = (struct bytes){ arrow + 2, (size_t)(end - arrow) - 2 };
        end = arrow;
    }
    buffer_append(name, pattern.data, (size_t)(star - pattern.data));
    buffer_append(name, element.data, element.len);
    buffer_append(name, tail, (size_t)(end - tail));
    return true;
}

static const struct bytes nothing = { NULL, 0 };

static struct bytes sort_pattern_read_value(
    const struct call *call, const struct entry *entry, struct bytes field, char *scratch)
{
    struct bytes value = nothing;
    if (field.len > 0) {
        struct hash hash = hash_from_entry(call, entry);
        bool found = entry->type == TYPE_HASH && hash_get(&hash, field, scratch, &value);
        return !found ? nothing : value.data ? value : BYTES("");
    }
    if (entry->type != TYPE_STRING)
        return nothing;
    value = entry_string(entry, scratch);
    return value.data ? value : BYTES("");
}

struct bytes sort_pattern_value(struct call *call, struct bytes pattern, struct bytes element,
    struct buffer *name, char *scratch)
{
    struct bytes field;
    if (bytes_equal(pattern, BYTES("#")))
        return element;
    name->len = 0;
    if (!sort_pattern_key(pattern, element, name, &field))
        return nothing;
    struct bytes key = buffer_bytes(name);
    const struct slot *slot = store_slot(call->store, call->database, slot_of_key(key));
    table_cell *cell = store_find(slot, store_hash(call->store, key), key);
    /* The primary's stream and files delete expired keys explicitly. */
    bool exists =
        cell && (!call_from_client(call) || !entry_is_expired(table_cell_entry(cell), call->now));
    struct executor_counters *counters = &call->executor->counters;
    counter_add(exists ? &counters->keyspace_hits : &counters->keyspace_misses, 1);
    if (!exists)
        key_notify(call, &(struct key){ .name = key }, NOTIFY_KEY_MISS, "keymiss");
    return exists ? sort_pattern_read_value(call, table_cell_entry(cell), field, scratch) : nothing;
}
