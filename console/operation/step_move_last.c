/* A primary that loses its last slot becomes a replica, and deletes the keys that it has in the slots
 * of others. It may have received some since the step began: the step may have waited for another
 * move, been paused, or simply been slow. So the guard decides again immediately before the last
 * slot of the step leaves, if that can empty the source (see guard_may_empty). The keys that have
 * moved are compared first, because the files of the source may have the last copy of lost ones.
 *
 * With MIGRATE, that slot moves alone. It is checked before it is opened, and again before it gets
 * its new owner. In an atomic move, the last batch is checked. */
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/guard.h"
#include "console/model/model.h"
#include "console/model/view.h"
#include "console/operation/last_seen.h"
#include "console/operation/step_move.h"

enum { FRESH_MS = 100 }; /* how long a decision is valid; shorter than any wait for another move */

static void step_last_on_decided(struct operation *operation, const char *refusal)
{
    struct step_move *move = operation->move;
    struct moving_slot *slot = move->last.slot;
    move->last = (struct move_last){ .decided_at = client_now() };
    if (refusal != NULL && !move->failing) {
        text_print(move->failure, sizeof move->failure, "%s", refusal);
        move->failed_at = move->source;
        move->failing = true;
    }
    if (move->atomic.busy)
        step_check_continue(operation);
    else if (slot == NULL)
        step_move_begin(operation);
    else if (refusal == NULL)
        step_move_slot_take(slot);
    else
        step_move_slot_failed(slot, move->source, "the move", refusal);
}

/* Whether a node that has received keys from the source is down or has restarted. The targets of an
 * interrupted run aren't in the plan. */
static bool step_last_has_lost_target(const struct operation *operation)
{
    const struct plan *plan = &operation->plan;
    const struct model *model = operation->options.model;
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->kind != PLAN_MOVE || step->peer != operation->move->source ||
            step->node == operation->move->target)
            continue;
        const struct model_node *node = step_node_in_model(operation, step->node);
        if (node == NULL || model_node_is_lost(node) ||
            plan_node_has_restarted(&plan->nodes[step->node], bytes_of(node->run_id)))
            return true;
    }
    return model->has_uncounted_move && model->served < model->covered;
}

static void step_last_on_guarded(struct operation *operation, const char *refusal)
{
    const struct plan_node *source = &operation->plan.nodes[operation->move->source];
    struct error error;
    if (refusal == NULL && source->slots_after == 0 && step_last_has_lost_target(operation)) {
        error_set(&error,
            "%s was not emptied, because a primary is down or has restarted, and may have lost "
            "moved keys. Copy the files of %s, and run slotctl check",
            source->name, source->name);
        refusal = error.text;
    }
    step_last_on_decided(operation, refusal);
}

static void step_last_on_compared(struct operation *operation)
{
    if (operation->move->count.are_lost) {
        step_last_on_decided(operation, "keys may be lost");
        return;
    }
    last_seen_update(operation->options.model, false); /* another slotctl may have found a loss */
    step_guard_repeat(operation, step_last_on_guarded);
}

/* guard_may_empty for the source's own view, which is newer than the model. */
static bool step_last_may_empty(const struct operation *operation, const struct model_view *view)
{
    struct slot_set owned =
        model_view_slots(view, &operation->plan.nodes[operation->move->source].id);
    for (size_t i = 0; i < view->move_count; i++)
        slot_set_remove(&owned, view->moves[i].slot);
    return guard_may_empty_slots(&owned, step_current(operation)->slots);
}

static void step_last_on_nodes(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct model_view view;
    struct bytes text;
    struct error wrong;
    bool may_empty = true;
    if (error == NULL && reply_text(reply, &text) && model_view_parse(text, &view, &wrong)) {
        may_empty = step_last_may_empty(operation, &view);
        model_view_free(&view);
    }
    if (may_empty)
        step_count_compare(operation, step_last_on_compared);
    else
        step_last_on_decided(operation, NULL);
}

bool step_last_may_leave(struct operation *operation, struct moving_slot *slot)
{
    struct step_move *move = operation->move;
    if (step_current(operation)->left_behind || client_now() - move->last.decided_at < FRESH_MS)
        return true;
    move->last = (struct move_last){ .is_pending = true, .slot = slot };
    step_ask_words(operation, move->source, step_last_on_nodes, NULL, "CLUSTER", "NODES", NULL);
    return false;
}
