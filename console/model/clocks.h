/* Whether the clocks of two nodes are close enough for one to take over the data of the other.
 * Expiry times are absolute, so a clock that is ahead deletes keys too early. */
#ifndef CONSOLE_MODEL_CLOCKS_H
#define CONSOLE_MODEL_CLOCKS_H

#include "console/model/model.h"

/* The clock skew that operations tolerate. Slow replies can look like a smaller one. */
enum { CLOCKS_APART_MS = 10000 };

/* Whether the running primary lacks most of the replica's keys. A synchronization would then lose
 * more than a wrong clock does. */
bool clocks_sync_loses_more(const struct model_node *replica, const struct model_node *primary);
/* Whether the replica has data with an expiry, and its clock is ahead of its primary's, or of most
 * others. */
bool clocks_expire_early(const struct model *model, int replica);
/* Whether the node can replicate the primary and take over from it. Otherwise sets the error. Nodes
 * are indexes in the model. */
bool clocks_check_successor(const struct model *model, int node, int primary, struct error *error);
/* The same for a move of slots between two primaries. */
bool clocks_check_move(const struct model *model, int target, int source, struct error *error);

#endif
