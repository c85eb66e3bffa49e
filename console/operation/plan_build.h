/* What the files that make plans share. Nodes of the model and nodes of the plan are given by
 * index, each in its own list. */
#ifndef CONSOLE_OPERATION_PLAN_BUILD_H
#define CONSOLE_OPERATION_PLAN_BUILD_H

#include "console/operation/plan.h"

/* --- nodes --- */

/* Adds a node of the model, unless the plan has it. Returns its index in the plan. */
int plan_add_node(struct plan *plan, const struct model *model, int index);
/* Adds all members of the cluster that answer, or only the primaries. Not those that all others
 * have forgotten: to agree with them, the cluster would have to take them back. */
void plan_add_members(struct plan *plan, const struct model *model, bool primaries);
/* Adds a new node, as a primary: a seed of the model that answers, has no keys, no slots and no
 * other nodes, and isn't in the plan yet. Otherwise returns PLAN_NO_NODE and an error. */
int plan_add_empty(struct plan *plan, const struct model *model, const struct address *address,
    struct error *error);
/* Warns if keys go from a node that saves them to one that doesn't. Both are indexes in the model. */
void plan_note_unsaved(struct plan *plan, const struct model *model, int to, int from);
/* The primary of a node of the model: a primary is its own. MODEL_NOBODY: not known. */
int plan_primary_of(const struct model *model, int index);

/* --- steps: the returned one is valid until the next is added --- */

struct plan_step *plan_add_step(struct plan *plan, enum plan_step_kind kind, int node, int peer);
/* Adds a step that gives a joining node a new ID, if it is empty and alone, but has been in another
 * cluster. Members of that cluster may still know the old ID. They would then learn of this cluster
 * by gossip and merge with it, and nodes that lose slots to it would delete those keys. */
void plan_add_new_id(struct plan *plan, const struct model *model, int node);
/* Adds the move of these slots, which all belong to `from`. Both are nodes of the model. */
struct plan_step *plan_add_move(
    struct plan *plan, const struct model *model, int to, int from, const struct slot_set *slots);
/* To be called after the last move: estimates the time, and adds the other primaries, which are
 * told the new owners at once instead of learning them by gossip. */
void plan_finish_moves(struct plan *plan, const struct model *model);
/* Whether the guard permits the moves, and the targets of new moves, and their replicas, have all
 * databases that the sources use, and no leftovers of the slots. Otherwise the plan is freed. */
bool plan_check_moves(struct plan *plan, const struct model *model, struct error *error);
/* Fails if the target, a node of the model, is Redis and has leftovers. Once it has received a key,
 * they look like the keys of an interrupted move. merged: if the move is itself a merge, the slots
 * whose leftovers the user wants to be merged, which don't count; otherwise NULL. */
bool plan_check_redis_leftovers(
    const struct model *model, int target, const struct slot_set *merged, struct error *error);
/* Notes the nodes that have no room for the keys that they receive, and sets plan->evicts.
 * plan_finish_moves includes this. */
void plan_note_memory(struct plan *plan, const struct model *model);

/* Adds a line to the notes, unless they have it already. What doesn't fit is truncated. */
void plan_note(struct plan *plan, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* For a node of the model that the plan takes away: notes if its primary then refuses writes. */
void plan_note_needed_replica(struct plan *plan, const struct model *model, int index);
/* Adds a short sentence to the losses, unless it is there already. */
void plan_add_loss(struct plan *plan, const char *sentence);

/* Whether a node of the plan would evict keys to make room for all that it receives. */
bool plan_build_evicts_at(const struct plan *plan, const struct model *model, int target);

#endif
