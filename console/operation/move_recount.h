/* Compares the keys of moves that have failed, were cancelled or were killed (move_record.h) with
 * those that the cluster has now. A loss is saved for the finding keys-lost (last_seen.h). A move
 * whose keys can't be counted yet is left for later, and sets model->has_uncounted_move. */
#ifndef CONSOLE_OPERATION_MOVE_RECOUNT_H
#define CONSOLE_OPERATION_MOVE_RECOUNT_H

struct model;
struct move_recount;

/* Runs the loop until that is done. */
void move_recount_run(struct model *model);
/* Does it in the background, every few seconds, until it is stopped. */
struct move_recount *move_recount_start(struct model *model);
/* Needed before model_free. NULL is fine. */
void move_recount_stop(struct move_recount *recount);

#endif
