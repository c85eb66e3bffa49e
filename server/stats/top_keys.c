/* A set-associative variant of the frequent items algorithm of Misra and Gries. A key's hash
 * chooses a set of eight places. A key that is there gains credit by its weight. A key that finds
 * the set full takes its weight from the credit of the weakest one, and replaces it if that isn't
 * enough. So rare keys displace each other, and frequent ones stay and are counted exactly. */
#include "server/stats/top_keys.h"

#include "common/memory.h"
#include <stdlib.h>

enum { WAYS = 8, SETS = TOP_KEYS_MAX / WAYS };

void top_keys_add(struct top_keys *table, uint64_t hash, struct bytes name, uint64_t weight)
{
    if (weight == 0)
        return;
    if (!table->items)
        table->items = memory_alloc_zeroed(TOP_KEYS_MAX, sizeof(*table->items));
    struct top_key *set = &table->items[hash % SETS * WAYS], *weakest = set;
    for (struct top_key *key = set; key < set + WAYS; key++) {
        if (key->sum > 0 && key->hash == hash) {
            key->sum += weight;
            key->credit += weight;
            return;
        }
        if (key->credit < weakest->credit)
            weakest = key;
    }
    if (weakest->credit > weight) {
        weakest->credit -= weight;
        return;
    }
    size_t len = name.len < TOP_KEYS_NAME_MAX ? name.len : TOP_KEYS_NAME_MAX;
    free(weakest->name);
    *weakest = (struct top_key){ hash, weight, weight, memory_copy_as_text(name.data, len), len };
}

void top_keys_clear(struct top_keys *table)
{
    for (size_t i = 0; table->items && i < TOP_KEYS_MAX; i++)
        free(table->items[i].name);
    free(table->items);
    table->items = NULL;
}

void top_keys_collect(struct top_keys_list *list, const struct top_keys *table)
{
    for (size_t i = 0; table->items && i < TOP_KEYS_MAX; i++) {
        struct top_key key = table->items[i];
        if (key.sum == 0)
            continue;
        key.name = memory_copy_as_text(key.name, key.name_len);
        MEMORY_RESERVE(list->items, list->capacity, list->count + 1);
        list->items[list->count++] = key;
    }
}

static int top_keys_compare_hashes(const void *a, const void *b)
{
    const struct top_key *left = a, *right = b;
    return (left->hash > right->hash) - (left->hash < right->hash);
}

static int top_keys_compare_sums(const void *a, const void *b)
{
    const struct top_key *left = a, *right = b;
    return (left->sum < right->sum) - (left->sum > right->sum);
}

void top_keys_rank(struct top_keys_list *list, size_t most)
{
    if (list->count == 0)
        return;
    qsort(list->items, list->count, sizeof(*list->items), top_keys_compare_hashes);
    size_t kept = 1;
    for (size_t i = 1; i < list->count; i++) {
        struct top_key *key = &list->items[i];
        if (key->hash == list->items[kept - 1].hash) {
            list->items[kept - 1].sum += key->sum;
            free(key->name);
        } else {
            list->items[kept++] = *key;
        }
    }
    qsort(list->items, kept, sizeof(*list->items), top_keys_compare_sums);
    while (kept > most)
        free(list->items[--kept].name);
    list->count = kept;
}

void top_keys_free_list(struct top_keys_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->items[i].name);
    free(list->items);
    *list = (struct top_keys_list){};
}
