/* A plan may wait for its confirmation for hours, and its earlier steps take time, too. So before a
 * step that can delete keys, the nodes are polled again, and the guard (model/guard.h) decides with
 * their new replies. A refusal is checked a few more times, because it may be due to a node that is
 * reconnecting. */
#include "common/text.h"
#include "console/model/guard.h"
#include "console/model/poll.h"
#include "console/operation/step.h"

enum { LOOK_MS = 5 };

static const struct {
    bool guarded;
    enum guard_action action;
} step_guards[PLAN_STEP_KINDS] = {
    [PLAN_RESET] = { true, GUARD_DISCARD },
    [PLAN_FORGET] = { true, GUARD_DISCARD },
    [PLAN_EMPTY] = { true, GUARD_OVERWRITE },
    [PLAN_REPLICATE] = { true, GUARD_OVERWRITE },
    [PLAN_LOGIN] = { true, GUARD_OVERWRITE }, /* the replica synchronizes afterwards */
    [PLAN_FAILOVER_STEP] = { true, GUARD_TAKE_OVER },
    [PLAN_MOVE] = { true, GUARD_MOVE },
};

static int step_guard_find(const struct operation *operation, int node)
{
    return node != PLAN_NO_NODE
               ? model_find_id(operation->options.model, &operation->plan.nodes[node].id)
               : MODEL_NOBODY;
}

/* A plan can have many moves, so the nodes are polled only if the model already shows a risk. Keys
 * that were left behind move without their slots. */
bool step_guard_is_risky_move(const struct operation *operation, size_t index)
{
    const struct plan_step *step = &operation->plan.steps[index];
    struct error error;
    struct guard_request request = { .action = GUARD_MOVE,
        .node = step_guard_find(operation, step->node),
        .peer = step_guard_find(operation, step->peer) };
    return !step->left_behind && request.node != MODEL_NOBODY && request.peer != MODEL_NOBODY &&
           !guard_permits(operation->options.model, &request, &error);
}

/* A primary refuses CLUSTER REPLICATE and CLUSTER RESET while it has keys, so the empty nodes of
 * `create` and `add` need no poll each. FORGET is guarded unless it follows a reset. */
static bool step_guard_is_needed(const struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    if (!step_guards[step->kind].guarded || (step->kind == PLAN_FORGET && operation->step > 0))
        return false;
    if (step->kind == PLAN_MOVE)
        return step_guard_is_risky_move(operation, operation->step);
    int node = step_guard_find(operation, step->node);
    bool creates = operation->plan.kind == PLAN_CREATE;
    if (node == MODEL_NOBODY)
        return !creates;
    return operation->options.model->nodes[node]->replica ||
           (step->kind != PLAN_REPLICATE && !creates);
}

/* Nodes that are lost already aren't waited for: each could take the whole time limit. */
static bool step_guard_has_replies(const struct operation *operation)
{
    const struct model *model = operation->options.model;
    bool all = model->merged_at > operation->guard.asked_at;
    for (size_t i = 0; all && i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        all = model_node_is_lost(node) ||
              (node->figures_at > operation->guard.asked_at && node->figures_at < model->merged_at);
    }
    return all || model->rounds >= operation->guard.rounds;
}

static bool step_guard_permits(const struct operation *operation, struct error *error)
{
    const struct plan_step *step = step_current(operation);
    struct guard_request request = { .action = step_guards[step->kind].action,
        .node = step_guard_find(operation, step->node),
        .peer = step_guard_find(operation, step->peer),
        .copy = (enum recovery_copy)step->copy,
        .peer_lost = step->peer_lost,
        .accepts_loss = step->accepts_loss };
    if (request.action == GUARD_TAKE_OVER && operation->plan.mode == PLAN_FAILOVER_PLAIN)
        request.action = GUARD_HAND_OVER;
    if (request.node == MODEL_NOBODY ||
        (request.peer == MODEL_NOBODY && step->peer != PLAN_NO_NODE))
        return error_set(error, "%s has left the cluster",
            step_node_name(operation, request.node == MODEL_NOBODY ? step->node : step->peer));
    return guard_permits(operation->options.model, &request, error);
}

void step_guard_refuse(struct operation *operation, const char *why)
{
    struct buffer step = { 0 };
    plan_write_step(&operation->plan, operation->step, &step);
    text_print(operation->report.state, sizeof operation->report.state,
        "%zu of %zu steps are done; stopped before: %.*s", operation->step,
        operation->plan.step_count, (int)step.len, step.data);
    buffer_free(&step);
    step_write_resume(operation, (int)operation->plan.node_count - 1);
    step_end(operation, OPERATION_FAILED, "%s", why);
}

/* Runs the step, after step_join if it lets a node join, or prepares one for that. */
static void step_guard_pass(struct operation *operation)
{
    enum plan_step_kind kind = step_current(operation)->kind;
    enum plan_kind plan = operation->plan.kind;
    if (kind == PLAN_MEET || kind == PLAN_NEW_ID || (kind == PLAN_RESET && plan == PLAN_CREATE) ||
        ((kind == PLAN_ADD_SLOTS || kind == PLAN_SET_EPOCH) &&
            (plan == PLAN_CREATE || plan == PLAN_ADD)))
        step_join(operation);
    else
        step_run(operation);
}

static void step_guard_poll(struct operation *operation);

static void step_guard_decide(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    struct error error;
    if (!step_guard_has_replies(operation))
        step_later(operation, LOOK_MS, step_guard_decide);
    else if (step_guards[step->kind].action == GUARD_DISCARD &&
             step_guard_find(operation, step->node) == MODEL_NOBODY)
        step_done(operation); /* it has left, and may belong to another cluster by now */
    else if (step_guard_permits(operation, &error))
        step_guard_pass(operation);
    else if (operation->guard.polls < STEP_TRIES && !operation->cancelling)
        step_later(operation, STEP_RETRY_MS, step_guard_poll);
    else
        step_guard_refuse(operation, error.text);
}

static void step_guard_poll(struct operation *operation)
{
    operation->guard.polls++;
    operation->guard.asked_at = client_now();
    operation->guard.rounds = model_poll_request_round(operation->options.model);
    step_later(operation, LOOK_MS, step_guard_decide);
}

void step_guard(struct operation *operation)
{
    operation->guard.polls = 0;
    if (step_guard_is_needed(operation))
        step_guard_poll(operation);
    else
        step_guard_pass(operation);
}
