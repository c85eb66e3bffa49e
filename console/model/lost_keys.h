/* Notices when a shard has lost keys: its primary was restarted without them, or a replica without
 * them took over. Part of the merge. Such an event stays a finding until somebody dismisses it. */
#ifndef CONSOLE_MODEL_LOST_KEYS_H
#define CONSOLE_MODEL_LOST_KEYS_H

#include "console/model/model.h"

struct model_shard_keys;

/* Compares the keys of all shards with those that they had under their last process. Needs the sums
 * of the shards. Logs an event for each loss. */
void lost_keys_find(struct model *model, int64_t now, int64_t wall);
/* Dismisses all losses so far. */
void lost_keys_dismiss(struct model *model, int64_t wall);

#endif
