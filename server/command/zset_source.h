/* The inputs of ZUNION, ZINTER and ZDIFF: sorted sets, and plain sets, whose members all count as
 * having the score 1. */
#ifndef SERVER_COMMAND_ZSET_SOURCE_H
#define SERVER_COMMAND_ZSET_SOURCE_H

#include "server/store/entry.h"
#include "server/type/set.h"
#include "server/type/zset.h"

/* One input. Valid until its key changes. */
struct zset_source {
    enum type_id type; /* TYPE_ZSET or TYPE_SET; a missing key is an empty sorted set */
    struct zset zset;
    struct set set;
    size_t count; /* members */
    double weight;
    int index; /* among the inputs */
};

/* entry NULL: the key does not exist. False: the entry is neither a set nor a sorted set. */
bool zset_source_of(struct zset_source *source, const struct entry *entry);
/* False: the input does not have the member. */
bool zset_source_find(const struct zset_source *source, struct bytes member, double *score);

/* Goes through all members of an input. */
struct zset_source_walk {
    const struct zset_source *source;
    struct zset_cursor cursor;
    struct set_iterator iterator;
};
void zset_source_walk(const struct zset_source *source, struct zset_source_walk *walk);
bool zset_source_next(struct zset_source_walk *walk, struct zset_element *element);

#endif
