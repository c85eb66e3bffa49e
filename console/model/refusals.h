/* Why a primary refuses its replicas. slotd's replicas report it themselves; for other servers,
 * only the primary's ACL LOG has the reason. */
#ifndef CONSOLE_MODEL_REFUSALS_H
#define CONSOLE_MODEL_REFUSALS_H

#include "console/model/model.h"
#include <hiredis/hiredis.h>

/* Whether a replica of this node isn't connected to it and doesn't say why, so that its ACL LOG
 * should be read. */
bool refusals_are_wanted(const struct model *model, const struct model_node *primary);
/* Sets `refusal` of these replicas from the answer to ACL LOG. */
void refusals_take(struct model *model, struct model_node *primary, const redisReply *log);

#endif
