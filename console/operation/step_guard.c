/* A plan may wait for its confirmation for hours, and its earlier steps take time, too. So before a
 * step that can delete keys, the nodes are polled again, and the guard (model/guard.h) decides with
 * their new replies. A refusal is checked a few more times, because it may be due to a node that is
 * reconnecting. */
#include "common/memory.h"
#include "common/text.h"
#include "console/model/guard.h"
#include "console/model/key_count.h"
#include "console/model/open_slots.h"
#include "console/operation/last_seen.h"
#include "console/operation/step.h"
#include <stdlib.h>

enum { LOOK_MS = 5 };

static const struct {
    bool guarded;
    enum guard_action action;
} step_guards[PLAN_STEP_KINDS] = {
    [PLAN_RESET] = { true, GUARD_DISCARD },
    [PLAN_FORGET] = { true, GUARD_DISCARD },
    [PLAN_EMPTY] = { true, GUARD_OVERWRITE },
    [PLAN_REPLICATE] = { true, GUARD_FOLLOW },
    [PLAN_LOGIN] = { true, GUARD_OVERWRITE }, /* the replica synchronizes afterwards */
    [PLAN_FAILOVER_STEP] = { true, GUARD_TAKE_OVER },
    [PLAN_MOVE] = { true, GUARD_MOVE },
    [PLAN_MEET] = { true, GUARD_MEET },
    [PLAN_BUMP_EPOCH] = { true, GUARD_RAISE_EPOCH },
    [PLAN_CLAIM] = { true, GUARD_CLAIM },
};

static bool step_guard_permits(
    const struct operation *operation, const struct plan_step *step, struct error *error);

/* A plan can have many moves, so the nodes are polled only if the model already shows a risk. */
bool step_guard_is_risky_move(const struct operation *operation, size_t index)
{
    const struct plan_step *step = &operation->plan.steps[index];
    struct error error;
    return step_node_index(operation, step->node) != MODEL_NOBODY &&
           step_node_index(operation, step->peer) != MODEL_NOBODY &&
           !step_guard_permits(operation, step, &error);
}

/* Whether the step adds a node as a replica that was alone when the plan was made. */
static bool step_guard_adds_replica(const struct operation *operation, const struct plan_step *step)
{
    return step->kind == PLAN_REPLICATE && operation->plan.kind == PLAN_ADD &&
           !node_id_is_set(&operation->plan.nodes[step->node].acquaintance);
}

/* A primary refuses CLUSTER REPLICATE and CLUSTER RESET while it has keys, so the empty nodes of
 * `create` need no poll each. FORGET is guarded unless it follows a reset. */
static bool step_guard_is_needed(const struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    if (!step_guards[step->kind].guarded || (step->kind == PLAN_FORGET && operation->step > 0))
        return false;
    if (step->kind == PLAN_MOVE)
        return step_guard_is_risky_move(operation, operation->step);
    if (step->kind == PLAN_MEET) /* once for several in a row */
        return operation->plan.kind != PLAN_CREATE &&
               (operation->step == 0 || step[-1].kind != PLAN_MEET);
    int node = step_node_index(operation, step->node);
    return operation->plan.kind != PLAN_CREATE ||
           (node != MODEL_NOBODY && operation->options.model->nodes[node]->replica);
}

/* The lost primary that a takeover would replace may be back, so it gets RETURN_MS to answer. */
static bool step_guard_has_replies(const struct operation *operation)
{
    enum { RETURN_MS = 1000 };
    int awaited = step_current(operation)->peer_lost &&
                          client_now() - operation->guard.poll.asked_at < RETURN_MS
                      ? step_node_index(operation, step_current(operation)->peer)
                      : MODEL_NOBODY;
    return step_has_polled(operation, operation->guard.poll, awaited);
}

/* The slots that the plan takes from the step's peer, except those that it has yet to import. It
 * would delete their keys if this step emptied it. */
static struct slot_set step_guard_find_leaving(
    const struct operation *operation, const struct plan_step *step)
{
    struct slot_set leaving = plan_leaving_slots(&operation->plan, step->peer);
    int peer = step_node_index(operation, step->peer);
    for (unsigned s = 0; step->kind == PLAN_MOVE && peer != MODEL_NOBODY && s < SLOT_COUNT; s++)
        if (!slot_set_has(step->slots, s) &&
            open_slots_is_target(operation->options.model, peer, s))
            slot_set_remove(&leaving, s);
    return leaving;
}

static bool step_guard_permits(
    const struct operation *operation, const struct plan_step *step, struct error *error)
{
    struct slot_set leaving = step_guard_find_leaving(operation, step);
    struct guard_request request = { .action = step_guards[step->kind].action,
        .node = step_node_index(operation, step->node),
        .peer = step_node_index(operation, step->peer),
        .copy = (enum recovery_copy)step->copy,
        .peer_lost = step->peer_lost,
        .peer_empty = step->peer_empty,
        .accepts_loss = step->accepts_loss,
        .strays = step->strays,
        .peer_keys_max = step->peer_keys_max,
        .node_keys = step->node_keys,
        .leaving = step->left_behind ? NULL : &leaving,
        .accepted = &operation->plan.accepted,
        .claimed = step->slots };
    if (request.action == GUARD_MEET && operation->plan.kind == PLAN_ADD)
        request.action = GUARD_JOIN;
    if (step->kind == PLAN_MEET) /* step_join checks its two nodes */
        return guard_permits(operation->options.model, &request, error);
    if (request.action == GUARD_TAKE_OVER && operation->plan.mode == PLAN_FAILOVER_PLAIN)
        request.action = GUARD_HAND_OVER;
    if (request.node == MODEL_NOBODY ||
        (request.peer == MODEL_NOBODY && step->peer != PLAN_NO_NODE))
        return error_set(error, "%s has left the cluster",
            step_node_name(operation, request.node == MODEL_NOBODY ? step->node : step->peer));
    if (step_guard_adds_replica(operation, step)) {
        struct model_node *const *nodes = operation->options.model->nodes;
        if (nodes[request.node]->replica &&
            nodes[request.node]->shard != nodes[request.peer]->shard)
            return error_set(error, "%s has been added to another shard since the plan was made",
                step_node_name(operation, step->node));
    }
    return guard_permits(operation->options.model, &request, error) &&
           (step->kind != PLAN_RESET || step->accepts_loss ||
               guard_check_files(operation->options.model, request.node, error));
}

void step_guard_refuse(struct operation *operation, const char *why)
{
    struct buffer step = {};
    plan_write_step(&operation->plan, operation->step, &step);
    text_print(operation->report.state, sizeof operation->report.state,
        "%zu of %zu steps are done; stopped before: %.*s", operation->step,
        operation->plan.step_count, (int)step.len, step.data);
    buffer_free(&step);
    step_write_resume(operation, (int)operation->plan.node_count - 1);
    step_end(operation, OPERATION_FAILED, "%s", why);
}

/* Runs the step, after step_join if it lets a node join, or prepares one for that. Moves and
 * `create` handle a cancellation themselves. */
static void step_guard_pass(struct operation *operation)
{
    enum plan_step_kind kind = step_current(operation)->kind;
    enum plan_kind plan = operation->plan.kind;
    if (step_may_cancel(operation) && step_guards[kind].guarded && kind != PLAN_MOVE &&
        plan != PLAN_CREATE)
        step_end_cancelled(operation);
    else if (kind == PLAN_MEET || kind == PLAN_NEW_ID ||
             (kind == PLAN_RESET && plan == PLAN_CREATE) ||
             ((kind == PLAN_ADD_SLOTS || kind == PLAN_SET_EPOCH) &&
                 (plan == PLAN_CREATE || plan == PLAN_ADD)))
        step_join(operation);
    else
        step_run(operation);
}

static bool step_guard_is_repeated(const struct operation *operation)
{
    return operation->guard.on_decided != NULL;
}

/* refusal: NULL if the step may run. */
static void step_guard_end(struct operation *operation, const char *refusal)
{
    if (refusal != NULL) /* a replica with a last copy may synchronize at any moment */
        last_seen_update(operation->options.model, false);
    if (step_guard_is_repeated(operation))
        operation->guard.on_decided(operation, refusal);
    else if (refusal != NULL)
        step_guard_refuse(operation, refusal);
    else
        step_guard_pass(operation);
}

static void step_guard_count(struct operation *operation);

/* A routine AOF rewrite shouldn't stop an operation that has begun. */
static bool step_guard_may_retry(const struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    if (operation->cancelling)
        return false;
    if (operation->guard.polls < STEP_TRIES)
        return true;
    int node = step_node_index(operation, step->node);
    return step->kind == PLAN_RESET &&
           operation->guard.polls * STEP_RETRY_MS < operation->options.wait_ms &&
           guard_find_files(operation->options.model, node).state == GUARD_FILES_REWRITING;
}

/* An earlier takeover may have restored the majority that this replica needed for its election. */
static bool step_guard_is_elected(const struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    if (step->kind != PLAN_FAILOVER_STEP || !step->peer_lost)
        return false;
    const struct model_node *node = step_node_in_model(operation, step->node),
                            *old = step_node_in_model(operation, step->peer);
    return node != NULL && old != NULL && !node->replica && !model_node_is_lost(node) &&
           node->slot_count >= operation->plan.nodes[step->node].slots_after &&
           old->slot_count == 0 && node->shard == old->shard;
}

static void step_guard_decide(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    struct error error;
    if (!step_guard_has_replies(operation))
        step_later(operation, LOOK_MS, step_guard_decide);
    else if (step_guards[step->kind].action == GUARD_DISCARD &&
             step_node_index(operation, step->node) == MODEL_NOBODY)
        step_done(operation); /* it has left, and may belong to another cluster by now */
    else if (step_guard_is_elected(operation))
        step_failover_note_election(operation);
    else if (step_guard_permits(operation, step, &error))
        step_guard_end(operation, NULL);
    else if (step_guard_may_retry(operation))
        step_later(operation, STEP_RETRY_MS, step_guard_count);
    else
        step_guard_end(operation, error.text);
}

static void step_guard_poll(struct operation *operation)
{
    operation->guard.polls++;
    operation->guard.poll = step_poll_nodes(operation);
    step_later(operation, LOOK_MS, step_guard_decide);
}

static void step_guard_check(struct operation *operation)
{
    if (operation->guard.polls > 0 || step_guard_is_repeated(operation) ||
        step_guard_is_needed(operation))
        step_guard_poll(operation);
    else
        step_guard_pass(operation);
}

/* Whether the plan may empty this node. With too many databases, the count fails; but slotd keeps
 * such keys anyway. */
static bool step_guard_drains(const struct operation *operation, int node)
{
    struct slot_set leaving = plan_leaving_slots(&operation->plan, node);
    int index = step_node_index(operation, node);
    if (index == MODEL_NOBODY || slot_set_is_empty(&leaving))
        return false;
    const struct model_node *source = operation->options.model->nodes[index];
    return !source->replica && !model_node_is_lost(source) &&
           (source->figures.database_count <= MODEL_DATABASES_MAX ||
               !model_node_is_slotd(source)) &&
           (step_guard_is_repeated(operation)
                   ? node == step_current(operation)->peer
                   : guard_may_empty(operation->options.model, index, &leaving));
}

static const char *step_guard_describe_failed_count(const struct operation *operation)
{
    if (step_current(operation)->kind != PLAN_MOVE && operation->plan.mode != PLAN_FAILOVER_PLAIN)
        return "Valkey would delete any keys in the slots of other shards, and CLUSTER "
               "COUNTKEYSINSLOT couldn't count them: try again, and add "
               "--accept-loss if that fails, too";
    return "a primary that could become a replica may have keys in slots that it doesn't own, and "
           "these would be deleted. slotctl can't count them, because the node doesn't answer "
           "SELECT or CLUSTER COUNTKEYSINSLOT, or has keys in more than 64 databases; slotctl "
           "check may show the cause";
}

/* Redis can't report its hidden keys while it migrates or trims slots, so the last slot waits. */
static bool step_guard_postpones(struct operation *operation)
{
    int source = step_node_index(operation, step_current(operation)->peer);
    if (!step_guard_is_repeated(operation) || source == MODEL_NOBODY ||
        !operation->options.model->nodes[source]->hidden_keys_postponed)
        return false;
    operation->guard.has_counted = false;
    if (client_now() - operation->guard.repeated_at < operation->options.wait_ms &&
        !operation->cancelling)
        step_later(operation, STEP_RETRY_MS, step_guard_count);
    else
        step_guard_end(operation,
            "the source is still migrating or trimming other slots, so its keys in "
            "slots that it doesn't own can't be counted: try again when that has ended");
    return true;
}

static void step_guard_on_counted(void *context, unsigned failed)
{
    struct operation *operation = context;
    operation->guard.count = NULL;
    if (step_guard_postpones(operation))
        return;
    if (failed == 0 || step_current(operation)->strays == RECOVERY_STRAYS_UNKNOWN)
        step_guard_check(operation);
    else if (++operation->guard.polls < STEP_TRIES && !operation->cancelling)
        step_later(operation, STEP_RETRY_MS, step_guard_count);
    else
        step_guard_end(operation, step_guard_describe_failed_count(operation));
}

/* Whether the step promotes Valkey, and the shard's keys are to be counted on this node. */
static bool step_guard_has_shard_keys(const struct operation *operation, int node)
{
    const struct model *model = operation->options.model;
    const struct plan_step *step = step_current(operation);
    int replica = step_node_index(operation, step->node),
        primary = step_node_index(operation, step->peer);
    if (replica == MODEL_NOBODY || primary == MODEL_NOBODY ||
        !model_node_deletes_strays_if_promoted(model->nodes[replica]) ||
        model->nodes[primary]->replica)
        return false;
    return node == (guard_can_move_strays(model, primary) ? step->peer : step->node);
}

/* Before a failover or the first move, and after a refusal, counts all keys of the nodes whose
 * keys in the slots of others would be deleted. */
static void step_guard_count(struct operation *operation)
{
    struct model *model = operation->options.model;
    const struct plan *plan = &operation->plan;
    bool moves = step_current(operation)->kind == PLAN_MOVE;
    if (moves ? operation->guard.has_counted && operation->guard.polls == 0
              : step_current(operation)->kind != PLAN_FAILOVER_STEP) {
        step_guard_check(operation);
        return;
    }
    int *emptied = memory_alloc(plan->node_count * sizeof *emptied);
    size_t count = 0;
    for (int n = 0; n < (int)plan->node_count; n++)
        if (moves ? step_guard_drains(operation, n) : step_guard_has_shard_keys(operation, n))
            emptied[count++] = step_node_index(operation, n);
    operation->guard.has_counted |= moves;
    if (count > 0)
        operation->guard.count =
            model_key_count_start_at(model, emptied, count, step_guard_on_counted, operation);
    free(emptied);
    if (count == 0)
        step_guard_check(operation);
}

void step_guard(struct operation *operation)
{
    operation->guard.polls = 0;
    step_guard_count(operation);
}

void step_guard_repeat(
    struct operation *part, void (*on_decided)(struct operation *part, const char *refusal))
{
    part->guard.on_decided = on_decided;
    part->guard.repeated_at = client_now();
    part->guard.has_counted = false;
    step_guard(part);
}
