/* A bounded table of byte strings that occur often: the shared names, or the shapes, of JSON
 * documents. An entry is never changed or freed, so threads use it without a lock or a reference
 * count. A table that is filled with zeros is empty. */
#ifndef SERVER_TYPE_JSON_TABLE_H
#define SERVER_TYPE_JSON_TABLE_H

#include "common/bytes.h"
#include <stdatomic.h>
#include <stdint.h>

enum {
    JSON_TABLE_MAX = 32768,
    JSON_TABLE_CELLS = 2 * JSON_TABLE_MAX,
    JSON_TABLE_BUCKETS = 4096,
    JSON_TABLE_COUNTERS = 4, /* in a bucket */
};

struct json_table {
    atomic_bool is_adding;  /* the thread that has set it may write the next three fields */
    _Atomic unsigned count; /* of entries */
    /* By number, from 1 on. Any thread may read an entry whose number it has been given. */
    const struct json_text *entries[JSON_TABLE_MAX];
    /* The hash index, with linear probing: 16 bits of the hash above an entry's number, or 0. */
    _Atomic uint32_t cells[JSON_TABLE_CELLS];
    /* For strings that are not entries: 32 bits of the hash above a count. Any thread writes. */
    _Atomic uint64_t counters[JSON_TABLE_BUCKETS][JSON_TABLE_COUNTERS];
};

/* Returns the number of the entry with these bytes, and adds one if they have been looked up often
 * enough. 0: there is none. Numbers are below `limit`, which is at most JSON_TABLE_MAX and always
 * the same for a table. Any thread may call it; it never waits. */
unsigned json_table_find(struct json_table *table, unsigned limit, struct bytes text);

#endif
