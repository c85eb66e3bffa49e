/* Compares the keys of moves that have failed, were cancelled or were killed (move_record.h) with
 * those that the cluster has now. A loss is saved for the finding keys-lost (last_seen.h). A move
 * whose keys can't be counted yet is left for later, and sets model->has_uncounted_move. */
#ifndef CONSOLE_OPERATION_MOVE_RECOUNT_H
#define CONSOLE_OPERATION_MOVE_RECOUNT_H

#include "common/node_id.h"
#include "common/slot.h"

struct model;
struct move_record;
struct move_recount;

/* Runs the loop until that is done. */
void move_recount_run(struct model *model);
/* Does it in the background, every few seconds, until it is stopped. */
struct move_recount *move_recount_start(struct model *model);
/* Begins its next pass now, unless one is running. */
void move_recount_run_soon(struct move_recount *recount);

/* A primary that may be about to give up its last slot. */
struct move_recount_source {
    struct node_id id;
    struct slot_set leaving; /* the last slots of the move */
    /* The target no longer owns these slots. Keys missing there are never attributed to clients. */
    struct slot_set disowned;
    bool may_evict; /* the user has accepted evictions, which also affect the earlier moves */
    const struct move_record *unsaved; /* of that move, if it has no file; otherwise NULL */
    /* Called once, from the loop; it may stop the recount. `loss` describes the first loss, or is
     * NULL. is_complete: all keys were counted, except where a user has dismissed an earlier
     * failure. */
    void (*done)(void *context, const char *loss, bool is_complete);
    void *context;
};
/* Compares the keys of all moves from that source once, including moves that are still running in
 * any slotctl of this user. Slots that stay with the source are left out. Copies `source`. */
struct move_recount *move_recount_start_source(
    struct model *model, const struct move_recount_source *source);

/* Needed before model_free. NULL is fine. */
void move_recount_stop(struct move_recount *recount);

#endif
