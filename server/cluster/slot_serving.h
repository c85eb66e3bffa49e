/* The field `serving` of the store's slots says whether this node serves the slot; commands read it
 * under the slot's lock. These functions bring it up to date. In the bus thread, or before that
 * runs. */
#ifndef SERVER_CLUSTER_SLOT_SERVING_H
#define SERVER_CLUSTER_SLOT_SERVING_H

#include "server/cluster/cluster.h"
#include "server/cluster/cluster_view.h"
#include "server/store/store.h"

void slot_serving_open(struct store *store); /* call this first */

/* Sets the fields as the view says. gained: only for slots that this node owns now, to be called
 * before the view is published; otherwise for all others, to be called after it. Takes the lock of
 * each slot whose field changes. False: a slot was held by a long-running lock and its field is
 * unchanged; call again later. Adds to `left` the slots whose subscribers have to go to another
 * node. */
bool slot_serving_set(const struct cluster_view *view, bool gained, struct slot_set *left);
/* Whether the newest view requires a different value in the slot's field. Any thread. */
bool slot_serving_is_outdated(unsigned slot, enum slot_serving serving);
/* Whether this node serves the same slots in both views. */
bool slot_serving_is_same(const struct cluster_view *one, const struct cluster_view *other);

#endif
