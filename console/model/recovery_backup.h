/* Advice to back up the copies of a shard's keys before a recovery replaces them. Whichever node
 * ends up as the primary, all others synchronize with it, and delete what it lacks. So the advice
 * names every copy that isn't certain to survive, and no later step can lose a key for good. */
#ifndef CONSOLE_MODEL_RECOVERY_BACKUP_H
#define CONSOLE_MODEL_RECOVERY_BACKUP_H

#include "console/model/recovery.h"

/* "copy the files of 7001 (...)", without a full stop. Empty: there is nothing to back up. */
struct recovery_backup {
    char text[1500];
};

/* Follows that text if a backup may be newer than the data that will be served. */
extern const char recovery_backup_replace_hint[];

/* A clause that follows the node's key count if its RDB file may have keys that aren't in its
 * memory; otherwise "". */
const char *recovery_backup_warn_of_save(const struct model *model, int index);
/* "redis-cli -h IP -p PORT --rdb FILE", with the options for slotctl's own login and TLS. */
struct finding_text recovery_backup_command(
    const struct model *model, const struct model_node *node);
/* For these nodes. Of many nodes, only the first few are named. */
struct recovery_backup recovery_backup_describe(
    const struct model *model, const struct recovery_holder *holders, unsigned count);
/* For the keys in the memory of one running node. */
struct recovery_backup recovery_backup_describe_memory(const struct model *model, int node);
/* For all nodes whose keys may be replaced by the steps that recovery_advise() gives. */
struct recovery_backup recovery_backup_describe_all(
    const struct model *model, int primary, const struct recovery *recovery);
/* A primary that has lost keys overwrites its RDB file, however the shard is recovered. If it may have
 * started without loading that file, this prepends the advice to copy it. */
void recovery_backup_advise_on_unloaded_rdb(
    struct finding *finding, const struct model *model, int primary);
/* For advice that may reconnect replicas of this primary, or of any if it is MODEL_NOBODY: puts a
 * backup of those with recovery_risks_sync() before it. */
void recovery_backup_advise_first(struct finding *finding, const struct model *model, int primary);
/* Many kinds of advice have a node save its keys, which overwrites its RDB file. Puts a warning
 * before such advice if some of these files may have keys that are in no node's memory. */
void recovery_backup_protect_files(const struct model *model, struct findings *findings);
/* For a node with recovery_is_isolated_with_writes(). */
void recovery_backup_advise_isolated(struct finding *finding, const struct model *model, int node);

#endif
