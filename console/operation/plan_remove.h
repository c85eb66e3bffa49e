/* The checks and notes of plan_remove, for commands that remove a node last. */
#ifndef CONSOLE_OPERATION_PLAN_REMOVE_H
#define CONSOLE_OPERATION_PLAN_REMOVE_H

#include "console/operation/plan.h"

/* Fails if the node is running, another member is down, and the cluster has Redis nodes. When a
 * Redis node returns, it can give the old ID and its slots the config epoch of whichever node has
 * the address by then. The owner of these slots would then lose its keys. Also fails for a
 * replica that doesn't answer, and may have been elected by primaries that don't answer either,
 * and for a node that may be hanging with keys that its shard lacks. */
bool plan_remove_check_members(const struct model *model, int node, struct error *error);
/* Fails if a member is down and the cluster has Redis nodes, so the address of `old` can't be
 * reused safely. */
bool plan_remove_check_address(const struct model *model, int old, struct error *error);
/* Fails if emptying this running node would overwrite the data files of another node of the model. */
bool plan_remove_check_shared_files(const struct model *model, int node, struct error *error);
/* If the node is lost, and so won't be reset: adds a note on the keys that it may still have. */
void plan_remove_note_lost(struct plan *plan, const struct model *model, int index);

#endif
