/* Finds the keys with the highest sums in a stream of keys with weights, in bounded memory. A table
 * is for one thread at a time. */
#ifndef SERVER_STATS_TOP_KEYS_H
#define SERVER_STATS_TOP_KEYS_H

#include "common/bytes.h"
#include <stdint.h>

enum {
    TOP_KEYS_MAX = 2048,     /* keys in a table */
    TOP_KEYS_NAME_MAX = 512, /* bytes that are kept of a name */
};

struct top_key {
    uint64_t hash;
    uint64_t sum; /* since the key entered the table, so never too high; 0: the place is free */
    uint64_t credit;
    char *name; /* owned */
    size_t name_len;
};

/* Starts as all zeroes. */
struct top_keys {
    struct top_key *items; /* owned; TOP_KEYS_MAX of them, or NULL */
};

/* hash: of the name; keys with the same hash count as one. */
void top_keys_add(struct top_keys *table, uint64_t hash, struct bytes name, uint64_t weight);
void top_keys_clear(struct top_keys *table); /* frees all memory */

/* The keys of several tables. Starts as all zeroes. */
struct top_keys_list {
    struct top_key *items; /* owned, with their names */
    size_t count, capacity;
};

/* Appends copies of the table's keys. */
void top_keys_collect(struct top_keys_list *list, const struct top_keys *table);
/* Adds up the sums of equal keys, and keeps the `most` highest, in descending order. */
void top_keys_rank(struct top_keys_list *list, size_t most);
void top_keys_free_list(struct top_keys_list *list);

#endif
