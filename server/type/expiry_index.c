#include "server/type/expiry_index.h"

#include "common/memory.h"
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { PART_MEMBERS = 64, DEPTH_MAX = 30 };

/* Node 1 is the root, the children of node i are 2i and 2i + 1, and the last 2^depth nodes are the
 * parts, in the order of their hashes. A node has the earliest time below it. */
struct expiry_index {
    unsigned depth;
    int64_t times[];
};

static atomic_size_t expiry_indexes; /* how many exist; any thread */

static size_t expiry_index_size(unsigned depth)
{
    return sizeof(struct expiry_index) + ((size_t)2 << depth) * sizeof(int64_t);
}

static size_t expiry_index_part(const struct expiry_index *index, uint64_t hash)
{
    return ((size_t)1 << index->depth) + (index->depth > 0 ? hash >> (64 - index->depth) : 0);
}

struct expiry_index *expiry_index_create(void)
{
    struct expiry_index *index = memory_alloc(expiry_index_size(0));
    *index = (struct expiry_index){ .depth = 0 };
    index->times[0] = index->times[1] = EXPIRY_NEVER;
    expiry_indexes++;
    return index;
}

struct expiry_index *expiry_index_copy(const struct expiry_index *index)
{
    expiry_indexes++;
    return memory_copy(index, expiry_index_size(index->depth));
}

void expiry_index_free(struct expiry_index *index)
{
    if (index)
        expiry_indexes--;
    free(index);
}

bool expiry_index_any(void)
{
    return expiry_indexes > 0;
}

size_t expiry_index_memory(const struct expiry_index *index)
{
    return expiry_index_size(index->depth);
}

/* Divides each part in two. */
static struct expiry_index *expiry_index_grow(struct expiry_index *old)
{
    struct expiry_index *index = memory_alloc(expiry_index_size(old->depth + 1));
    size_t nodes = (size_t)2 << old->depth;
    index->depth = old->depth + 1;
    memcpy(index->times, old->times, nodes * sizeof(*old->times));
    for (size_t node = nodes; node < 2 * nodes; node++)
        index->times[node] = old->times[node / 2];
    free(old);
    return index;
}

struct expiry_index *expiry_index_expect(
    struct expiry_index *index, size_t members, uint64_t hash, int64_t expiry)
{
    while (members >> index->depth > PART_MEMBERS && index->depth < DEPTH_MAX)
        index = expiry_index_grow(index);
    for (size_t node = expiry_index_part(index, hash); node > 0 && index->times[node] > expiry;
        node /= 2)
        index->times[node] = expiry;
    return index;
}

int64_t expiry_index_next(const struct expiry_index *index)
{
    return index->times[1];
}

void expiry_index_find(const struct expiry_index *index, uint64_t *first, uint64_t *last)
{
    size_t node = 1;
    for (unsigned i = 0; i < index->depth; i++)
        node = 2 * node + (index->times[2 * node + 1] < index->times[2 * node]);
    uint64_t part = node - ((size_t)1 << index->depth);
    *first = index->depth > 0 ? part << (64 - index->depth) : 0;
    *last = *first + (UINT64_MAX >> index->depth);
}

void expiry_index_set(struct expiry_index *index, uint64_t first, int64_t expiry)
{
    size_t node = expiry_index_part(index, first);
    index->times[node] = expiry;
    while (node /= 2, node > 0) {
        int64_t left = index->times[2 * node], right = index->times[2 * node + 1];
        index->times[node] = left < right ? left : right;
    }
}
