/* Open slots: those whose move from one node to another has begun and not ended. */
#ifndef CONSOLE_MODEL_OPEN_SLOTS_H
#define CONSOLE_MODEL_OPEN_SLOTS_H

#include "console/model/finding.h"

struct error;
struct model;
struct model_lost_target;
struct model_slot;

/* The node to which the slot is moving, as its source or the node itself reports it. MODEL_NOBODY:
 * the slot isn't open. */
int open_slots_named_target(const struct model_slot *slot);
/* Whether any node says that the slot is migrating or importing. */
bool open_slots_has(const struct model *model, unsigned slot);
/* Whether the importing node has a copy of the slot that may be outdated: it says so, or is Redis
 * and has loaded it from a file, and the owner has been serving the slot without migrating it
 * there. For Redis, this is known only after the slot's keys have been counted. */
bool open_slots_is_leftover(const struct model *model, unsigned slot);
/* Whether the slot is migrating to a node that reports leftovers in it. These can't be told from
 * the keys that have moved, so they can be merged, but not discarded. */
bool open_slots_moves_onto_leftovers(const struct model *model, unsigned slot);
/* Whether the keys that the node has in a slot that it doesn't own may be outdated: the node reports
 * them as leftovers, or it was a replica in the owner's shard before it became a primary. */
bool open_slots_has_old_copy(const struct model *model, int node, unsigned slot);
/* The primary at which the slot's move has to be finished. MODEL_NOBODY: the slot isn't open, or
 * there is no such primary any more. */
int open_slots_target(const struct model *model, unsigned slot);
/* Whether the node is importing the slot, or has been named as its target. */
bool open_slots_is_target(const struct model *model, int node, unsigned slot);
/* The primary that has the other keys of an open slot: those that aren't at its owner.
 * MODEL_NOBODY: the slot isn't open, or that primary is lost. */
int open_slots_other_end(const struct model *model, unsigned slot);
/* If there is no target because that primary is lost: that primary. Its shard may have the only
 * copy of some keys of the slot. Otherwise MODEL_NOBODY. */
int open_slots_lost_target(const struct model *model, unsigned slot);
/* A replica of that lost primary that answers and may have keys of the slot; or MODEL_NOBODY. */
int open_slots_successor(const struct model *model, unsigned slot);

/* When a Valkey 9 replica takes over, it deletes its keys in slots that it neither owns nor imports.
 * It learns of an import only from a Valkey primary: when the import begins, or in a full sync. */

/* Fails if the primary has such a replica, and can never tell it of an import. */
bool open_slots_check_replicas(const struct model *model, int primary, struct error *error);
/* Such a replica that doesn't know that its primary is importing the slot; or MODEL_NOBODY. */
int open_slots_unaware_replica(const struct model *model, unsigned slot);

/* Whether the node is Redis 8.4 or later. When such a replica takes over, it deletes the imported keys
 * of slots that were part of its primary's latest atomic migration. */
bool open_slots_trims_if_promoted(const struct model *model, int replica);
/* Whether the slot is migrating to a node that may have deleted its keys in a promotion. */
bool open_slots_may_have_lost_keys(const struct model *model, unsigned slot);
/* A sentence without a full stop. The target's operation must not be 0. */
struct finding_text open_slots_describe_lost_target(
    const struct model *model, const struct model_lost_target *target);
/* Sets an error that names the slots that were being moved to this lost node. Returns false. */
bool open_slots_fail_lost_target(const struct model *model, int target, struct error *error);

#endif
