/* Compares the key counts of a primary and its replica more closely than one poll can. While
 * clients write, two answers are from different replication offsets, and the writes between them can
 * hide missing keys. So the node that is behind is asked again, until the offsets are equal or the
 * time is up. The closest two answers decide. The caller sends the requests. */
#ifndef CONSOLE_MODEL_KEY_COMPARISON_H
#define CONSOLE_MODEL_KEY_COMPARISON_H

#include "console/model/node.h"

struct key_comparison {
    bool asks_replica; /* which node is to be asked for INFO next */
    int64_t missing;   /* the replica lacks at least this many keys, as far as is known yet */

    /* Private: */
    struct model_figures primary, replica;
    bool has_both, ignores_maxmemory;
    int64_t started;  /* client_now() */
    int64_t distance; /* model_keys_in_doubt() of the two answers that `missing` is from */
};

/* replica: NULL if the model doesn't have it. now: client_now(). */
void key_comparison_begin(
    struct key_comparison *comparison, const struct model_node *replica, int64_t now);
/* Takes the answer of the node that was to be asked. Returns whether another one is needed. */
bool key_comparison_add(struct key_comparison *comparison, struct bytes info, int64_t now);

#endif
