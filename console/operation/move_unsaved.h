/* A target that relies on snapshots would lose the moved keys in a crash until it has saved. A move
 * normally runs BGSAVE, but may be killed or cancelled first. Its record (move_record.h) then shows
 * which keys are at risk. */
#ifndef CONSOLE_OPERATION_MOVE_UNSAVED_H
#define CONSOLE_OPERATION_MOVE_UNSAVED_H

#include "console/model/model.h"

struct move_record;

/* The keys of this move that its target has not saved; `keys` is 0 if there are none. */
struct model_move move_unsaved_find(const struct model *model, const struct move_record *record);
/* Sets `unsaved_move` of all nodes from the records of the moves that have ended. */
void move_unsaved_update(struct model *model);

#endif
