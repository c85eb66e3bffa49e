/* A node may crash after the last request of its step, and return with older data or not at all. So
 * an operation that has moved keys or has promoted or refilled a replica polls the nodes once more
 * before it reports success. */
#include "console/client/client.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/operation/last_seen.h"
#include "console/operation/step.h"

enum { LOOK_MS = 5, SILENCE_MS = 6000 /* a node may only be busy, or have closed a connection */ };

static const char step_finish_silent[] = "has stopped answering";

/* Returns a phrase for the error message if this node of the plan has restarted; otherwise NULL. */
static const char *step_finish_find_restart(const struct operation *operation, int planned)
{
    const struct model_node *node = step_node_in_model(operation, planned);
    return node != NULL &&
                   plan_node_has_restarted(&operation->plan.nodes[planned], bytes_of(node->run_id))
               ? "has been restarted"
               : NULL;
}

/* The same if the node that receives slots in this step has restarted or is unreachable. A target
 * that has failed over doesn't count, because the move has waited for its replicas. */
static const char *step_finish_find_fault(
    const struct operation *operation, const struct plan_step *step)
{
    if (step->kind != PLAN_MOVE && step->kind != PLAN_FAILOVER_STEP)
        return NULL;
    const struct model_node *node = step_node_in_model(operation, step->node);
    if (node == NULL || (step->kind == PLAN_MOVE &&
                            (node->replica || !plan_moves_keys_of(&operation->plan, step->node) ||
                                node->slot_count == 0)))
        return NULL;
    return node->contact >= MODEL_NO_ANSWER ? step_finish_silent
                                            : step_finish_find_restart(operation, step->node);
}

/* Moved slots that no node claims, as after another tool has closed them at the same time. Repairs
 * are exempt, because their slots may have had no owner to begin with. */
static struct slot_set step_finish_find_unowned(const struct operation *operation)
{
    const struct plan *plan = &operation->plan;
    const struct model_slot *slots = operation->options.model->slots;
    struct slot_set unowned = {};
    for (size_t i = 0; i < plan->step_count && plan->kind != PLAN_REPAIR; i++)
        for (unsigned s = 0; plan->steps[i].kind == PLAN_MOVE && s < SLOT_COUNT; s++)
            if (slot_set_has(plan->steps[i].slots, s) &&
                (slots[s].owner == MODEL_NOBODY || slots[s].denied))
                slot_set_add(&unowned, s);
    return unowned;
}

/* The step that refills a replica after a repair has emptied it; or NULL. */
static const struct plan_step *step_finish_find_resync(const struct plan *plan)
{
    return plan->kind == PLAN_REPAIR && plan_find_step(plan, PLAN_RESET) != NULL
               ? plan_find_step(plan, PLAN_SYNC)
               : NULL;
}

/* The failover replaces the history that would show what a restart has lost, so the restart itself
 * is reported. A replica of slotd would have taken over with the writes, or have saved them. */
static void step_finish_save_loss(struct operation *operation, int restarted, int successor)
{
    const struct model_node *node = step_node_in_model(operation, restarted);
    if (step_finish_find_restart(operation, restarted) != NULL && !model_node_is_slotd(node) &&
        node->figures.aof == MODEL_AOF_OFF)
        last_seen_save_warning(operation->options.model, &operation->plan.nodes[successor].id,
            "writes may be lost: %s, which has no append-only file, was restarted during a "
            "failover",
            step_node_name(operation, restarted));
}

static void step_finish_poll(struct operation *operation);

static void step_finish_decide(struct operation *operation)
{
    const struct plan *plan = &operation->plan;
    const struct plan_step *failover = plan_find_step(plan, PLAN_FAILOVER_STEP);
    /* A primary that was to hand over all its writes. After a restart, it may still count as lost. */
    int node =
        failover != NULL && plan->mode == PLAN_FAILOVER_PLAIN ? failover->peer : PLAN_NO_NODE;
    const struct plan_step *resync = step_finish_find_resync(plan);
    if (resync != NULL)
        node = resync->peer;
    if (!step_has_polled(operation, operation->guard.poll, step_node_index(operation, node))) {
        step_later(operation, LOOK_MS, step_finish_decide);
        return;
    }
    const char *fault = step_finish_find_restart(operation, node);
    for (size_t i = 0; i < plan->step_count && fault == NULL; i++) {
        node = plan->steps[i].node;
        fault = step_finish_find_fault(operation, &plan->steps[i]);
    }
    if (failover != NULL)
        step_finish_save_loss(operation, failover->node, failover->node);
    if (failover != NULL && plan->mode == PLAN_FAILOVER_PLAIN)
        step_finish_save_loss(operation, failover->peer, failover->node);
    struct slot_set unowned = step_finish_find_unowned(operation);
    if (fault == NULL && slot_set_is_empty(&unowned))
        step_end_succeeded(operation);
    else if ((fault == NULL || fault == step_finish_silent) && !operation->cancelling &&
             client_now() - operation->step_started < SILENCE_MS)
        step_later(operation, STEP_RETRY_MS, step_finish_poll);
    else if (fault == NULL)
        step_end(operation, OPERATION_FAILED,
            "all steps are done, but no node claims %s: another tool may have interfered. See "
            "slotctl check",
            format_slots(&unowned).text);
    else
        step_end(operation, OPERATION_FAILED,
            "all steps are done, but %s %s, so keys may have been lost: run slotctl check before "
            "you start, stop or remove any node",
            step_node_name(operation, node), fault);
}

static void step_finish_poll(struct operation *operation)
{
    operation->guard.poll = step_poll_nodes(operation);
    step_later(operation, LOOK_MS, step_finish_decide);
}

void step_finish(struct operation *operation)
{
    if (plan_find_step(&operation->plan, PLAN_FAILOVER_STEP) == NULL &&
        plan_find_step(&operation->plan, PLAN_MOVE) == NULL &&
        step_finish_find_resync(&operation->plan) == NULL) {
        step_end_succeeded(operation);
        return;
    }
    operation->step_started = client_now();
    step_finish_poll(operation);
}
