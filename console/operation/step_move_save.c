/* A target that only takes snapshots would lose the moved keys in a crash, however old they are. So
 * it saves after its last move. A source that is emptied overwrites its own files, so its targets
 * save after each move and before its last slot, and the move waits for as long as that takes. */
#include "common/text.h"
#include "console/model/guard.h"
#include "console/operation/step_move.h"

static void step_move_save_on_done(
    struct operation *operation, enum step_save_result result, const char *why)
{
    struct step_move *move = operation->move;
    move->save.is_pending = false;
    if (result == STEP_SAVE_DENIED || result == STEP_SAVE_UNFINISHED) {
        step_save_warn(operation, why);
    } else if (result != STEP_SAVE_DONE && !move->failing) {
        text_print(move->failure, sizeof move->failure,
            "copy the files of %s, because the moved keys may not be on the disk of %s: %s",
            step_node_name(operation, move->source), step_node_name(operation, move->target), why);
        move->failed_at = move->target;
        move->failing = true;
    }
    step_move_begin(operation);
}

static bool step_move_save_is_last_arrival(const struct operation *operation)
{
    const struct plan *plan = &operation->plan;
    for (const struct plan_step *step = plan->steps; step < plan->steps + plan->step_count; step++)
        if (step->kind == PLAN_MOVE && step->node == operation->move->target &&
            !slot_set_is_subset(step->slots, &operation->whole->moved))
            return false;
    return true;
}

static bool step_move_save_drains(const struct operation *operation)
{
    return operation->plan.nodes[operation->move->source].slots_after == 0 &&
           !step_current(operation)->left_behind;
}

/* Returns whether a save has begun. */
static bool step_move_save_begin(struct operation *operation)
{
    struct step_move *move = operation->move;
    int target = step_node_index(operation, move->target);
    if (target == MODEL_NOBODY || !guard_relies_on_snapshots(operation->options.model, target))
        return false;
    move->save.is_pending = true;
    move->save.keys_done = operation->whole->keys_done;
    step_save_start(operation, step_move_save_drains(operation) ? INT64_MAX : STEP_SAVE_BRIEF_MS,
        step_move_save_on_done);
    return true;
}

bool step_move_save_before_last(struct operation *operation)
{
    struct step_move *move = operation->move;
    if (move->save.has_reached_last || move->busy > 0 || slot_set_count(&move->left) != 1 ||
        !step_move_save_drains(operation) || !step_move_empties_source(operation))
        return false;
    move->save.has_reached_last = true;
    return step_move_save_begin(operation);
}

bool step_move_save_after_last(struct operation *operation)
{
    struct move_save *save = &operation->move->save;
    if (save->has_reached_end)
        return false;
    save->has_reached_end = true;
    bool has_new_keys = operation->whole->keys_done > save->keys_done ||
                        operation->whole->has_uncounted || step_current(operation)->resumed;
    return has_new_keys &&
           (step_move_save_drains(operation) || step_move_save_is_last_arrival(operation)) &&
           step_move_save_begin(operation);
}
