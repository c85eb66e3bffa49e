/* A replica that is older than its primary skips the commands that it doesn't know, until the
 * moment it is stopped. After a restart from its RDB file, it would continue at its offset, and
 * nothing would show what it lacks. So `rolling` makes sure that it gets a full sync. The same goes
 * for a node with model_node_may_misplace_keys. */
#ifndef CONSOLE_CLI_ROLLING_SYNC_H
#define CONSOLE_CLI_ROLLING_SYNC_H

#include "console/cli/cli_nodes.h"

/* Whether the node is older than its primary, or than the replica that would take over from it, or
 * may misplace keys. Redis and Valkey count as older than slotd, unless slotd replaces them. */
bool rolling_sync_is_needed(const struct model *model, const struct node_id *id, bool to_slotd);
/* Whether the node is a replica that is likely to lack writes already. */
bool rolling_sync_lacks_writes(const struct model *model, const struct node_id *id);

/* Sets awaits_full_sync of the node, if it is in the model. rolling_sync_begin does that, too. */
void rolling_sync_expect(struct model *model, const struct node_id *id, bool is_expected);

/* The state of a node and its primary just before the node's command. */
struct rolling_sync {
    char version[sizeof((struct model_figures *)0)->version];
    bool is_required; /* by --full-sync, or because the node is likely to lack writes */
    bool could_read;  /* all data that the primary had then */
    char run_id[41], primary_run_id[41];
    int64_t partial_syncs; /* of the primary */
};

/* The node must be in the model. */
struct rolling_sync rolling_sync_begin(
    struct model *model, const struct node_id *id, bool is_required);
/* Whether a newer server has become the node's primary while its command was running. */
bool rolling_sync_has_become_needed(const struct model *model, const struct node_id *id,
    const struct rolling_sync *before, bool to_slotd);
/* Forces a full sync after the command, unless the node has certainly had one, and waits for it. A
 * node that is still too old for that is left alone, which is an error if the sync is required.
 * Returns an exit code. */
int rolling_sync_finish(
    struct cli *cli, const struct cli_node *node, const struct rolling_sync *before);

#endif
