/* A primary that loses its last slot becomes a replica, and deletes the keys that it has in the slots
 * of others. It may have received some since the step began: the step may have waited for another
 * move, been paused, or simply been slow. So the guard decides again immediately before the last
 * slot of the step leaves, if that can empty the source (see guard_may_empty). The keys of all its
 * moves are compared first, because the files of the source may have the last copy of lost ones.
 * Function libraries are copied again, too.
 *
 * With MIGRATE, that slot moves alone. It is checked before it is opened, and again before it gets
 * its new owner. In an atomic move, the last batch is checked before it begins. */
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/guard.h"
#include "console/model/model.h"
#include "console/model/view.h"
#include "console/operation/last_seen.h"
#include "console/operation/move_recount.h"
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
        step_close_take(slot);
    else
        step_move_slot_failed(slot, move->source, "the move", refusal);
}

/* Whether a node that has received keys from the source has restarted. New keys from clients may
 * hide its loss. */
static bool step_last_has_restarted_target(const struct operation *operation)
{
    const struct plan *plan = &operation->plan;
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->kind != PLAN_MOVE || step->peer != operation->move->source)
            continue;
        const struct model_node *node = step_node_in_model(operation, step->node);
        if (node != NULL &&
            plan_node_has_restarted(&plan->nodes[step->node], bytes_of(node->run_id)))
            return true;
    }
    return false;
}

static void step_last_on_guarded(struct operation *operation, const char *refusal)
{
    const char *source = step_node_name(operation, operation->move->source);
    struct error error;
    if (refusal == NULL && operation->move->last.empties &&
        step_last_has_restarted_target(operation)) {
        error_set(&error,
            "the move stopped before its last slot, because a target has restarted, and may have "
            "lost keys that are still in the files of %s. Copy these files, and run slotctl check",
            source);
        refusal = error.text;
    }
    if (refusal == NULL && operation->plan.kind != PLAN_REPAIR)
        step_libraries_copy(operation, step_last_on_decided);
    else
        step_last_on_decided(operation, refusal);
}

static void step_last_compare(struct operation *operation);

static void step_last_on_compared(void *context, const char *loss, bool is_complete)
{
    struct operation *operation = context;
    struct step_move *move = operation->move;
    const char *source = step_node_name(operation, move->source);
    struct error error;
    move_recount_stop(move->recount);
    move->recount = NULL;
    if (operation->report.outcome != OPERATION_RUNNING)
        return;
    if (loss != NULL) {
        step_count_fail(move, loss);
        step_last_on_decided(operation, loss);
    } else if (is_complete || !move->last.empties) {
        step_guard_repeat(operation, step_last_on_guarded);
    } else if (++move->last.tries < STEP_TRIES && !operation->cancelling) {
        step_later(operation, STEP_RETRY_MS, step_last_compare);
    } else {
        error_set(&error,
            "the move stopped before its last slot, because the keys that have left %s can't be "
            "counted, and its files may have the last copy of them. slotctl check shows the cause. "
            "To continue without a count, copy these files, and run slotctl check --dismiss",
            source);
        step_last_on_decided(operation, error.text);
    }
}

static void step_last_compare(struct operation *operation)
{
    struct step_move *move = operation->move;
    struct move_recount_source source = { .id = operation->plan.nodes[move->source].id,
        .leaving = move->left,
        .may_evict = move->count.record.may_evict,
        .unsaved = move->count.has_keys && move->count.file == NULL ? &move->count.record : NULL,
        .done = step_last_on_compared,
        .context = operation };
    if (move->last.slot != NULL)
        slot_set_add(&source.leaving, move->last.slot->number);
    /* Another slotctl may have found or dismissed a loss. */
    last_seen_update(operation->options.model, false);
    move->recount = move_recount_start_source(operation->options.model, &source);
}

/* guard_may_empty for the source's own view, which is newer than the model. */
static bool step_last_may_empty(struct operation *operation, const struct model_view *view)
{
    struct slot_set owned =
        model_view_slots(view, &operation->plan.nodes[operation->move->source].id);
    for (size_t i = 0; i < view->move_count; i++)
        slot_set_remove(&owned, view->moves[i].slot);
    operation->move->last.empties = slot_set_is_subset(&owned, step_current(operation)->slots);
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
        step_last_compare(operation);
    else
        step_last_on_decided(operation, NULL);
}

bool step_last_may_leave(struct operation *operation, struct moving_slot *slot)
{
    struct step_move *move = operation->move;
    if (step_current(operation)->left_behind || client_now() - move->last.decided_at < FRESH_MS)
        return true;
    move->last = (struct move_last){ .is_pending = true, .slot = slot, .empties = true };
    step_ask_words(operation, move->source, step_last_on_nodes, NULL, "CLUSTER", "NODES", NULL);
    return false;
}
