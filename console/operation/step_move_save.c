/* A target that only takes snapshots would lose the moved keys in a crash, however old they are. So
 * it saves after its last move.
 *
 * A source that is emptied overwrites its own files. Earlier runs and other tools may have moved
 * its keys anywhere, so all remaining primaries save before its last slot leaves, one at a time.
 * Targets go first: until they have saved, the old snapshot of another source has their keys. */
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/guard.h"
#include "console/operation/step_move.h"
#include "console/operation/step_move_others.h"

enum { LOOK_MS = 5 };

static bool step_move_save_has_received_all(const struct operation *operation, int node)
{
    const struct plan *plan = &operation->plan;
    for (const struct plan_step *step = plan->steps; step < plan->steps + plan->step_count; step++)
        if (step->kind == PLAN_MOVE && step->node == node &&
            !slot_set_is_subset(step->slots, &operation->whole->moved))
            return false;
    return true;
}

static void step_move_save_fail(
    struct operation *operation, int node, const char *name, const char *why)
{
    struct step_move *move = operation->move;
    if (move->failing)
        return;
    text_print(move->failure, sizeof move->failure,
        "back up the data files of %s, because %s may not have saved the keys moved from there: %s",
        step_node_name(operation, move->source), name, why);
    move->failed_at = node;
    move->failing = true;
}

static void step_move_save_end(
    struct operation *operation, int node, enum step_save_result result, const char *why)
{
    struct step_move *move = operation->move;
    if (node == move->target)
        move->save.has_target_saved = result == STEP_SAVE_DONE;
    if (result == STEP_SAVE_DONE)
        operation->plan.nodes[node].has_saved |= move->save.is_final;
    else if (result == STEP_SAVE_DENIED ||
             (result == STEP_SAVE_UNFINISHED && (move->save.has_ended || operation->cancelling)))
        step_save_warn(operation, node, why);
    else
        step_move_save_fail(operation, node, step_node_name(operation, node), why);
}

static void step_move_save_on_done(
    struct operation *operation, enum step_save_result result, const char *why)
{
    operation->move->save.is_pending = false;
    step_move_save_end(operation, operation->save.node, result, why);
    step_move_begin(operation);
}

bool step_move_save_applies(const struct operation *operation, int node)
{
    int index = step_node_index(operation, node);
    return index != MODEL_NOBODY && guard_relies_on_snapshots(operation->options.model, index);
}

/* Returns whether the save has begun. In fix, the final wait is limited, because other repairs may
 * be urgent. */
static bool step_move_save_begin(struct operation *operation, int node)
{
    struct move_save *save = &operation->move->save;
    struct error error;
    if (!guard_check_extra_save(
            operation->options.model, step_node_index(operation, node), &error)) {
        step_move_save_end(operation, node, STEP_SAVE_UNFINISHED, error.text);
        return false;
    }
    save->is_pending = true;
    save->is_final = step_move_save_has_received_all(operation, node);
    if (node == operation->move->target)
        save->keys_done = operation->whole->keys_done;
    bool is_brief = save->has_ended && operation->plan.kind == PLAN_REPAIR;
    step_save_start(
        operation, node, is_brief ? STEP_SAVE_BRIEF_MS : INT64_MAX, step_move_save_on_done);
    return true;
}

static bool step_move_save_is_target(const struct plan *plan, int node)
{
    for (const struct plan_step *step = plan->steps; step < plan->steps + plan->step_count; step++)
        if (step->kind == PLAN_MOVE && step->node == node)
            return true;
    return false;
}

/* A target that has failed over since its save is asked again, which stops the move. */
static bool step_move_save_is_due(const struct operation *operation, int node)
{
    const struct plan_node *planned = &operation->plan.nodes[node];
    const struct model_node *known = step_node_in_model(operation, node);
    struct slot_set leaving = plan_leaving_slots(&operation->plan, node);
    bool is_emptied = node == operation->move->source ||
                      (planned->slots_after == 0 && !slot_set_is_empty(&leaving));
    if (is_emptied || !step_move_save_applies(operation, node))
        return false;
    if (step_move_save_is_target(&operation->plan, node))
        return !planned->has_saved || known->replica;
    return !planned->has_saved && known->slot_count > 0 && !model_node_is_lost(known) &&
           slot_set_is_subset(&leaving, &operation->move->save.moved);
}

static void step_move_save_await_poll(struct operation *operation)
{
    struct step_move *move = operation->move;
    if (!step_has_polled(operation, move->save.poll, MODEL_NOBODY)) {
        step_later(operation, LOOK_MS, step_move_save_await_poll);
        return;
    }
    const struct model_node *source = step_node_in_model(operation, move->source);
    if (source != NULL && !source->replica) {
        struct slot_set owned = model_view_slots(&source->view, &source->id);
        move->is_joint_drain =
            !slot_set_is_empty(&owned) && slot_set_is_subset(&owned, &move->save.leaving);
    }
    move->save.is_pending = false;
    step_move_begin(operation);
}

/* The list is read before the poll, so that a move which ends in between shows in one of them. */
static void step_move_save_on_clients(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_save *save = &operation->move->save;
    struct bytes list;
    struct other other;
    struct slot_set slots;
    save->leaving = *step_current(operation)->slots;
    if (error == NULL && reply_text(reply, &list))
        while (step_others_next(&list, &other))
            if (step_others_is_foreign_move(&other) && step_others_gives(&other, &slots))
                slot_set_add_all(&save->leaving, &slots);
    save->poll = step_poll_nodes(operation);
    step_move_save_await_poll(operation);
}

bool step_move_save_applies_to_any(const struct operation *operation)
{
    for (int node = 0; node < (int)operation->plan.node_count; node++)
        if (step_move_save_applies(operation, node))
            return true;
    return false;
}

/* A step can only send commands to the nodes of its plan. A resumed move has a new plan. */
static void step_move_save_check_new_primaries(struct operation *operation)
{
    const struct model *model = operation->options.model;
    for (int i = 0; i < (int)model->node_count; i++)
        if (model->nodes[i]->slot_count > 0 && guard_relies_on_snapshots(model, i) &&
            plan_find_node(&operation->plan, &model->nodes[i]->id) == PLAN_NO_NODE)
            step_move_save_fail(operation, operation->move->source,
                finding_node_name(model, i).text,
                "it became a primary during the move. Resuming the move runs BGSAVE on it");
}

bool step_move_save_before_last(struct operation *operation)
{
    struct step_move *move = operation->move;
    if (move->busy > 0 || slot_set_count(&move->left) != 1 ||
        step_current(operation)->left_behind || !step_move_save_applies_to_any(operation))
        return false;
    if (move->save.poll.asked_at == 0) { /* other programs may be taking the source's other slots */
        move->save.is_pending = true;
        step_ask_words(
            operation, move->source, step_move_save_on_clients, NULL, "CLIENT", "LIST", NULL);
        return true;
    }
    if (!step_move_empties_source(operation))
        return false;
    step_move_save_check_new_primaries(operation);
    int count = (int)operation->plan.node_count;
    if (move->save.next == 0)
        move->save.moved = operation->whole->moved;
    while (!move->failing && move->save.next < 2 * count) {
        bool is_first_pass = move->save.next < count;
        int node = move->save.next++ % count;
        if (step_move_save_is_target(&operation->plan, node) == is_first_pass &&
            step_move_save_is_due(operation, node) && step_move_save_begin(operation, node))
            return true;
    }
    return false;
}

/* Whether an interrupted run may have moved keys to the target that it hasn't saved. */
static bool step_move_save_may_be_overdue(const struct operation *operation)
{
    int node = operation->move->target;
    const struct model_node *target = step_node_in_model(operation, node);
    return operation->plan.kind != PLAN_REPAIR && operation->whole->keys_done == 0 &&
           target != NULL && target->figures.keys > 0 && target->figures.unsaved_changes > 0;
}

bool step_move_save_is_current(const struct operation *operation)
{
    const struct move_save *save = &operation->move->save;
    return save->has_target_saved && operation->whole->keys_done == save->keys_done &&
           !operation->whole->has_uncounted;
}

bool step_move_save_after_last(struct operation *operation)
{
    struct step_move *move = operation->move;
    if (move->save.has_ended)
        return false;
    move->save.has_ended = true;
    bool has_new_keys = operation->whole->keys_done > move->save.keys_done ||
                        operation->whole->has_uncounted || step_current(operation)->resumed ||
                        step_move_save_may_be_overdue(operation);
    return has_new_keys && step_move_save_applies(operation, move->target) &&
           (step_move_save_has_received_all(operation, move->target) ||
               step_move_empties_source(operation)) &&
           step_move_save_begin(operation, move->target);
}
