/* Asks a node with HOTKEYS (slotd, Redis 8.6) which key and which slot have most of its traffic,
 * and with CLIENT LIST which client has. This takes about a second.
 *
 * A node has only one tracking session. One that somebody else has started is only read, and its
 * results are never replaced. */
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
 * call. NULL: the node doesn't have HOTKEYS. If it refuses the command, or has somebody else's
 * session that doesn't show the present traffic of all slots, load.obstacle says so. */
struct hot_keys *hot_keys_start(struct client *client, const struct address *address,
    void (*done)(void *context, const struct hot_keys_result *result), void *context);
/* Before done was called, this leaves a session at the node, which ends after some seconds. NULL is
 * fine. */
void hot_keys_free(struct hot_keys *search);

#endif
