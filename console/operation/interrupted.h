/* Operations of a cluster that slotctl has begun and not finished. */
#ifndef CONSOLE_OPERATION_INTERRUPTED_H
#define CONSOLE_OPERATION_INTERRUPTED_H

#include "console/model/model.h"
#include "console/operation/operation_file.h"

/* Forgets the operations that someone has undone by other means. If there may be any, it runs the
 * loop to poll the nodes again, so the dashboard can't use it. */
void interrupted_forget_undone(struct model *model);
/* Reads the operations of the model's cluster, also those that run or were cancelled. Those that
 * have reached their goal in the meantime are forgotten, and those that appear undone are left
 * out. Free them with operation_file_free_all. */
void interrupted_read(const struct model *model, struct operation_entries *entries);
/* Whether slotctl was killed in this operation. */
bool interrupted_was_killed(const struct operation_entry *entry);
/* If any of them was killed: writes a line about the last one, with the command that resumes it. No
 * newline. */
bool interrupted_write_hint(const struct model *model, struct buffer *out);
/* A primary that has restarted since an unfinished operation began to move slots from or to it, and
 * had no append-only file then; or MODEL_NOBODY. */
int interrupted_find_restarted(const struct model *model);
/* Sets unsynced_by of all nodes. Sets `unreadable`, which may be NULL, if the files of operations
 * can't be read. */
void interrupted_mark_unsynced(struct model *model, struct error *unreadable);
/* Forgets the operations that have left this node without the full sync that it has now had. */
void interrupted_forget_unsynced(const struct model *model, const struct node_id *id);
/* The slots that unfinished operations were moving to the shard of this primary. */
struct slot_set interrupted_find_arriving(const struct model *model, int primary);
/* The number of an unfinished operation that may have left keys on this primary, although no node
 * reports their slots as open; 0: there is none. That happens after a failover of a Redis source,
 * and after CLUSTER FORGET of the target. */
unsigned interrupted_find_stranding(const struct model *model, int primary);
/* Such an operation whose target is down, or is no longer in the cluster. */
struct model_lost_target interrupted_find_lost_target(const struct model *model);
/* False if there is such a target. The error says how to recover it. */
bool interrupted_check_lost_target(
    const struct model *model, struct model_lost_target target, struct error *error);
/* Forgets the operations whose only target has left the cluster without any keys, and without a
 * successor. */
void interrupted_forget_moves_to(const struct model *model, const struct node_id *id);
/* Whether keys that the operation has moved may have been lost with their target, before a replica
 * had them. If so, sets the warning. */
bool interrupted_may_have_lost_keys(
    const struct operation_entry *entry, const struct model *model, struct error *warning);
/* The same for any unfinished operation, if the successor of its target is known to lack writes. If
 * that is only possible, returns false, but sets `warning`, which is empty otherwise. */
bool interrupted_find_lost_keys(const struct model *model, struct error *warning);
/* Whether this target of an unfinished operation has failed or been replaced, and its shard isn't
 * known to have the last keys that it received. */
bool interrupted_has_unconfirmed_keys(const struct model *model, const struct node_id *target);
/* False if a target of the operation may have the only copy of moved keys, but is down and hasn't
 * been replaced, or has been forgotten. */
bool interrupted_check_targets(
    const struct operation_entry *entry, const struct model *model, struct error *error);
/* The current primary of the node's shard, if a running or interrupted operation is to take all its
 * slots; otherwise MODEL_NOBODY. */
int interrupted_find_drained(const struct model *model, const struct node_id *node);
/* From now on, interrupted moves, restores and imports continue with the node that replaces
 * another. */
void interrupted_replace_node(const struct node_id *old, const struct node_id *id);

#endif
