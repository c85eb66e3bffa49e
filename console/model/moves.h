/* Logs the slots that have moved from one shard to another. Part of the merge. */
#ifndef CONSOLE_MODEL_MOVES_H
#define CONSOLE_MODEL_MOVES_H

#include "console/model/model.h"

struct model_pending_moves;

/* Before the merge: remembers the shard that owns each slot. */
void model_moves_remember_owners(struct model *model);
/* After the merge, compares the owners, and logs the moves once there has been none for two
 * seconds. */
void model_moves_log(struct model *model, int64_t now, int64_t wall);
void model_moves_free(struct model_pending_moves *pending); /* NULL is fine */

#endif
