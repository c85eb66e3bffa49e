/* What the file of an operation says about it, as JSON:
 *
 *   {"version": 1, "operation": "reshard", "summary": "move 100 slots from ...",
 *    "continue": [commands that finish it], "back": [commands that take it back],
 *    "slots": "0-99", "changes": [IDs], "uses": [IDs], "nodes": {ID: [IDs of its replicas]},
 *    "steps": [as in a plan's JSON]}
 *
 * Commands are lines as in a batch file. They name nodes by ID and slots by number, and they are
 * planned anew when they run, so it does no harm if the cluster has changed, or if they are given
 * twice. "changes" are nodes whose role or membership the operation changes, "uses" those whose
 * role or membership it relies on. "empties" is {ID: true} for the primaries that give away all
 * their slots. Where the same request can lead to different commands, "identity" replaces
 * "continue" in the comparison of two operations. "only_keys" marks a repair that moves keys to the
 * owner of their slots, so that the slots don't show whether it is finished. "without_aof" is
 * {ID: RUN-ID} for the ends of moves without an append-only file. "writes_keys" marks an import or
 * a restore, which may not run twice at once on one cluster.
 * "keeps" is {ID: SLOT} with a slot that stays with that primary, by which its shard is recognized
 * later. */
#ifndef CONSOLE_OPERATION_OPERATION_ABOUT_H
#define CONSOLE_OPERATION_OPERATION_ABOUT_H

#include "console/operation/plan.h"

/* Tells other consoles which nodes the plan changes from now on, see model/changes.h, so that they
 * don't warn of them. */
void operation_about_announce(const struct plan *plan, struct model *model);
/* The caller owns the result. */
json_t *operation_about_plan(const struct plan *plan);
/* Describes a command that consists of several plans. `lines`: the commands that continue it;
 * `back`: those that undo it; `changes`: IDs of the nodes that it changes; `steps`: what it is to
 * reach. Takes ownership of them. */
json_t *operation_about_command(const char *name, const char *summary, json_t *lines, json_t *back,
    json_t *changes, json_t *steps);
/* Notes that the command in "continue" has SECRET in place of a password, so that only the user
 * can run it: "lacks_password": true. Returns `about`. */
json_t *operation_about_without_password(json_t *about);
/* Whether it has all members, with the right types. */
bool operation_about_is_valid(const json_t *about);
/* Whether a JSON array contains this string, such as a node ID. */
bool operation_about_has(const json_t *ids, const char *id);
/* The "slots" of an operation or of one of its steps; empty if they are invalid. */
struct slot_set operation_about_slots(const json_t *object);
/* Whether the two conflict. If so, `what` says where: "slots 5-9", or "nodes". */
bool operation_about_collide(const json_t *one, const json_t *other, char *what, size_t size);
/* Whether it does all that remains of an earlier operation: it has the same commands, or runs the
 * same "for_each_node" command on all nodes that the earlier one changes, in any order, and
 * includes the "full_sync" of a node that the earlier one has left undone. */
bool operation_about_repeats(const json_t *about, const json_t *earlier);

/* --- operation_about_cluster.c --- */

/* Whether the operation ran on the cluster of this model. */
bool operation_about_is_of(const json_t *about, const struct model *model);
/* The commands of "continue" or "back". Where a replica has taken over from a node,
 * they name the replica. The caller owns the result. */
json_t *operation_about_commands(const json_t *about, bool back, const struct model *model);
/* A node that has given away its last slot and is in another shard now, so that the commands of
 * "back" would move slots to the wrong primary. MODEL_NOBODY: there is none. */
int operation_about_find_emptied(const json_t *about, const struct model *model);
/* The current primary of the shard of the node with this ID, if the operation has yet to take the
 * last slot from that shard; otherwise MODEL_NOBODY. */
int operation_about_find_drained(const json_t *about, const struct model *model, const char *node);
/* A node that stands for its shard in these commands, but has been moved to another one since the
 * plan was made. MODEL_NOBODY: there is none. */
int operation_about_find_moved(
    const json_t *about, const json_t *commands, const struct model *model);
/* After all moves: a primary that was to give away all its slots, but has some now.
 * MODEL_NOBODY: there is none. */
int operation_about_find_refilled(const json_t *about, const struct model *model);
/* The primary of the shard that the operation's node with this ID is in now; or MODEL_NOBODY. */
int operation_about_find_primary(const struct model *model, const json_t *about, const char *id);
/* Adds the slots that the operation moves to the shard of this primary; MODEL_NOBODY: to nodes that
 * are no longer in the cluster. */
void operation_about_add_arriving(
    const json_t *about, const struct model *model, int primary, struct slot_set *slots);
/* Whether to offer the commands of "back": there are some, their nodes are still in their shards,
 * and these can store the keys that would return. model and why may be NULL. */
bool operation_about_can_undo(const json_t *about, const struct model *model, struct error *why);
/* Whether the model shows all that the operation was to reach. */
bool operation_about_is_reached(const json_t *about, const struct model *model);
/* Whether this is a failover whose old primary still has slots. */
bool operation_about_has_old_primary(const json_t *about, const struct model *model);
/* Whether this is an unfinished failover that accepts a loss, or would be forced on a running
 * primary. */
bool operation_about_needs_review(const json_t *about, const struct model *model);
/* Whether the model shows all as it was before the operation. For the change of a directive, that
 * is "before": {directive: {ID: value}}, and the model needs all directives of the nodes. */
bool operation_about_is_as_before(const json_t *about, const struct model *model);

#endif
