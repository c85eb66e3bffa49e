/* Names are stored in blocks of memory that never move; only pointers to them are sorted. */
#include "console/model/key_names.h"

#include "common/memory.h"
#include <stdint.h>
#include <stdlib.h>

enum { BLOCK = 256 * 1024 };

struct key_name {
    uint32_t len;
    char text[];
};

struct key_block {
    struct key_block *next;
    size_t used, size;
    char data[];
};

struct key_names {
    struct key_block *blocks; /* the first one is being filled */
    const struct key_name **sorted, **added;
    size_t count, capacity;
    size_t added_count, added_capacity;
};

struct key_names *key_names_new(void)
{
    return memory_alloc_zeroed(1, sizeof(struct key_names));
}

void key_names_clear(struct key_names *names)
{
    while (names->blocks != NULL) {
        struct key_block *next = names->blocks->next;
        free(names->blocks);
        names->blocks = next;
    }
    names->count = names->added_count = 0;
}

void key_names_free(struct key_names *names)
{
    key_names_clear(names);
    free(names->sorted);
    free(names->added);
    free(names);
}

static void *key_names_allocate(struct key_names *names, size_t size)
{
    struct key_block *block = names->blocks;
    size = (size + sizeof(uint32_t) - 1) & ~(sizeof(uint32_t) - 1);
    if (block == NULL || block->size - block->used < size) {
        size_t room = size > BLOCK ? size : BLOCK;
        block = memory_alloc(sizeof *block + room);
        *block = (struct key_block){ .next = names->blocks, .size = room };
        names->blocks = block;
    }
    block->used += size;
    return block->data + block->used - size;
}

void key_names_add(struct key_names *names, struct bytes name)
{
    struct key_name *copy = key_names_allocate(names, sizeof *copy + name.len);
    copy->len = (uint32_t)name.len;
    if (name.len > 0)
        memcpy(copy->text, name.data, name.len);
    MEMORY_RESERVE(names->added, names->added_capacity, names->added_count + 1);
    names->added[names->added_count++] = copy;
}

size_t key_names_unsorted(const struct key_names *names)
{
    return names->added_count;
}

static struct bytes key_names_bytes(const struct key_name *name)
{
    return (struct bytes){ name->text, name->len };
}

static int key_names_compare(const void *a, const void *b)
{
    return bytes_compare(key_names_bytes(*(const struct key_name *const *)a),
        key_names_bytes(*(const struct key_name *const *)b));
}

void key_names_sort(struct key_names *names)
{
    size_t total = names->count + names->added_count, old = 0, new = 0, count = 0;
    if (names->added_count == 0)
        return;
    const struct key_name **merged = memory_alloc(total * sizeof *merged);
    qsort(names->added, names->added_count, sizeof *names->added, key_names_compare);
    while (old < names->count || new < names->added_count) {
        bool is_old =
            new == names->added_count ||
            (old < names->count && key_names_compare(&names->sorted[old], &names->added[new]) <= 0);
        const struct key_name *name = is_old ? names->sorted[old++] : names->added[new++];
        if (count == 0 || key_names_compare(&merged[count - 1], &name) != 0)
            merged[count++] = name;
    }
    free(names->sorted);
    names->sorted = merged;
    names->count = count;
    names->added_count = 0;
}

size_t key_names_count(const struct key_names *names)
{
    return names->count;
}

struct bytes key_names_at(const struct key_names *names, size_t index)
{
    return key_names_bytes(names->sorted[index]);
}

size_t key_names_find(const struct key_names *names, struct bytes prefix)
{
    size_t low = 0, high = names->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (bytes_compare(key_names_at(names, middle), prefix) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

size_t key_names_end(const struct key_names *names, size_t first, struct bytes prefix)
{
    size_t low = first, step = 1, high;
    while (low + step < names->count && bytes_start_with(key_names_at(names, low + step), prefix)) {
        low += step;
        step *= 2;
    }
    high = low + step < names->count ? low + step : names->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (bytes_start_with(key_names_at(names, middle), prefix))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void key_names_remove(struct key_names *names, struct bytes name)
{
    size_t at = key_names_find(names, name);
    if (at < names->count && bytes_equal(key_names_at(names, at), name))
        memmove(&names->sorted[at], &names->sorted[at + 1],
            (--names->count - at) * sizeof *names->sorted);
}
