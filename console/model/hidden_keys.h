/* Counts the keys that a node has in slots for which it reports none, see model_node_may_hide_keys. */
#ifndef CONSOLE_MODEL_HIDDEN_KEYS_H
#define CONSOLE_MODEL_HIDDEN_KEYS_H

#include "common/bytes.h"
#include <stdint.h>

struct model_node;
struct redisReply;

enum { HIDDEN_KEYS_REQUESTS = 5 };

/* To be sent together, on a connection on which no other request is waiting. */
extern const struct hidden_keys_request {
    struct bytes argv[5];
    size_t argc;
} hidden_keys_requests[HIDDEN_KEYS_REQUESTS];

/* What the answers have shown so far. */
struct hidden_keys {
    int64_t total, owned; /* keys of the node, and of its own slots */
    bool is_exact;
};

/* Adds up the keys in a reply to CLUSTER SLOT-STATS: [[slot, ["key-count", keys, ...]], ...].
 * Returns -1 for any other reply. */
int64_t hidden_keys_read_owned(const struct redisReply *reply);

/* Takes the answer to the request with this index; NULL: there was none, or it is an error. The
 * last one sets the node's hidden_keys, for which its strays must have been counted, or else
 * hidden_keys_unknown. */
void hidden_keys_take(struct hidden_keys *hidden, unsigned request, const struct redisReply *reply,
    struct model_node *node);

#endif
