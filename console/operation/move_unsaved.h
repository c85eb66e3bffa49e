/* A target that relies on snapshots would lose the moved keys in a crash until it has saved. A move
 * normally runs BGSAVE, but may be killed or cancelled first. So its record (move_record.h) is kept
 * until the target has saved, for the finding move-unsaved. */
#ifndef CONSOLE_OPERATION_MOVE_UNSAVED_H
#define CONSOLE_OPERATION_MOVE_UNSAVED_H

struct model;

/* Sets `unsaved_move` of all nodes from the records, and deletes the settled records that are no
 * longer needed. */
void move_unsaved_update(struct model *model);

#endif
