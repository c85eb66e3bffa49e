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
/* The primary of a node of the model: a primary is its own. MODEL_NOBODY: not known. */
int plan_primary_of(const struct model *model, int index);

/* --- steps: the returned one is valid until the next is added --- */

struct plan_step *plan_add_step(struct plan *plan, enum plan_step_kind kind, int node, int peer);
/* Adds the steps that make node a replica of peer. A Redis or Valkey node can be elected before it
 * has synchronized if it was a replica before, or if its cluster-replica-validity-factor is 0.
 * These steps prevent that until those of plan_add_sync have run. */
void plan_add_replicate(struct plan *plan, const struct model *model, int node, int peer);
void plan_add_sync(struct plan *plan, int node, int peer);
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
/* Notes the nodes that have no room for the keys that they receive, and sets their evicted_bytes.
 * plan_finish_moves includes this. */
void plan_note_memory(struct plan *plan, const struct model *model);

/* A step that moves slots, and the indexes of its nodes in the model. */
struct plan_build_move {
    const struct plan_step *step; /* NULL: before the first */
    int to, from;
};

/* Advances to the next such step. Returns false if there is none. */
bool plan_build_next_move(
    const struct plan *plan, const struct model *model, struct plan_build_move *move);

/* Adds a line to the notes, unless they have it already. What doesn't fit is truncated. */
void plan_note(struct plan *plan, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* For a node of the model that the plan takes away: notes if its primary then refuses writes. */
void plan_note_needed_replica(struct plan *plan, const struct model *model, int index);
/* Adds a BGSAVE for a primary of the model that is about to be without a synchronized replica.
 * Returns false if it has an append-only file, is a cache that saves nothing, has unknown
 * persistence, or must keep its RDB file (guard_check_save). */
bool plan_add_safety_save(struct plan *plan, const struct model *model, int primary);
/* Adds the warning of spare_describe_migration(), if there is one, and such a BGSAVE. */
void plan_prepare_for_migration(
    struct plan *plan, const struct model *model, int primary, size_t added);
/* Adds a short sentence to the losses, unless it is there already. */
void plan_add_loss(struct plan *plan, const char *sentence);

/* Whether a node of the plan would evict keys to make room for all that it receives. */
bool plan_build_evicts_at(const struct plan *plan, const struct model *model, int target);

#endif
