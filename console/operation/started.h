/* Remembers which nodes slotctl has restarted or added, so that later runs by the same user don't
 * report them as unexpectedly restarted. */
#ifndef CONSOLE_OPERATION_STARTED_H
#define CONSOLE_OPERATION_STARTED_H

#include "common/node_id.h"

struct model;

void started_remember(const struct node_id *node);
/* Tells the model about them, see changes_have_restarted. */
void started_recall(struct model *model);

#endif
