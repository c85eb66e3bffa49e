/* Uses HOTKEYS (slotd, Redis 8.6) to find the key and the slot with the most traffic on a node, and
 * CLIENT LIST to find the busiest client. This takes about a second.
 *
 * A node has only one tracking session. A session that another client has started is only read, and
 * its results are never replaced. */
#ifndef CONSOLE_MODEL_HOT_KEYS_H
#define CONSOLE_MODEL_HOT_KEYS_H

#include "common/slot.h"
#include "console/model/node.h"

struct client;
struct hot_keys;

struct hot_keys_result {
    struct model_load load;
    float shares
        [SLOT_COUNT]; /* of the traffic, from 0 to 1; only for the slots of the busiest keys */
};

/* done is called once, from the loop, and may free the search. The result is valid during that
 * call. NULL: the node doesn't have HOTKEYS. If it refuses the command, or has another client's
 * session that doesn't show the current traffic of all slots, load.obstacle says so. */
struct hot_keys *hot_keys_start(struct client *client, const struct address *address,
    void (*done)(void *context, const struct hot_keys_result *result), void *context);
/* If called before `done`, this leaves a session on the node, which ends after a few seconds. NULL
 * is fine. */
void hot_keys_free(struct hot_keys *search);

#endif
