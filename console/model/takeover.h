/* Whether a replica takes over from a lost primary by itself. The other primaries elect one when
 * they have noticed that the node has failed. A forced failover loses writes that the replica
 * hasn't got, so it makes sense only after that election has had time to finish. */
#ifndef CONSOLE_MODEL_TAKEOVER_H
#define CONSOLE_MODEL_TAKEOVER_H

#include "console/model/model.h"

/* Whether a replica of this lost primary can be elected: most primaries answer, and it has slots.
 * Primaries that don't answer may be healthy, and only unreachable from here. */
bool takeover_can_be_elected(const struct model *model, const struct model_node *primary);
/* Milliseconds until a replica of this lost primary should have been elected; 0: the time is up. */
int64_t takeover_time_left(const struct model *model, const struct model_node *primary);
/* Whether that time is up although a replica could have been elected: the other nodes report the
 * primary as failed, and it doesn't answer us either. */
bool takeover_is_overdue(const struct model *model, const struct model_node *primary);

#endif
