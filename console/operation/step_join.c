/* CLUSTER MEET merges the clusters of two nodes. If both clusters claim a slot, the node with the
 * lower config epoch deletes its keys. A node that was alone or a member when the plan was made may
 * be in another cluster by now. So before a step that lets a node join, the node and its peer
 * are asked which nodes they know.
 *
 * Two consoles may do that at the same moment. Each first names its connection to the new node,
 * then looks for another connection of that name, and keeps the name until its step is done. So one
 * of them sees either the other's name or the result of its step. */
#include "console/client/reply.h"
#include "console/model/view.h"
#include "console/operation/step.h"
#include <unistd.h>

enum { AGAIN_MS = 50, LIMIT_MS = 5000 };

#define STEP_JOIN_NAME "slotctl-joins"

/* --- what a view shows --- */

static bool step_join_is_planned(const struct plan *plan, const struct address *address)
{
    for (size_t i = 0; i < plan->node_count; i++)
        if (address_equal(&plan->nodes[i].announced, address))
            return true;
    return false;
}

static size_t step_join_count_handshakes(const struct model_view *view)
{
    size_t count = 0;
    for (size_t i = 0; i < view->line_count; i++)
        count += (view->lines[i].node->flags & NODE_HANDSHAKE) != 0;
    return count;
}

/* Whether the node knows one that was a member of the cluster when the plan was made. */
static bool step_join_knows_member(const struct plan *plan, int node, const struct model_view *view)
{
    const struct node_id *acquaintance = &plan->nodes[node].acquaintance;
    if (plan->kind == PLAN_CREATE)
        return false;
    if (!node_id_is_set(acquaintance) && plan->nodes[node].slots_before > 0 &&
        model_view_own(view)->range_count > 0)
        return true; /* it was a cluster of one node, which others may have joined since */
    for (size_t i = 0; i < plan->node_count; i++) {
        const struct plan_node *other = &plan->nodes[i];
        bool was_member = node_id_is_set(&other->acquaintance) || other->slots_before > 0;
        if ((int)i != node && was_member && model_view_find(view, &other->id, i) != NULL)
            return true;
    }
    return node_id_is_set(acquaintance) && model_view_find(view, acquaintance, 0) != NULL;
}

static bool step_join_is_reset(const struct plan *plan, int node)
{
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == PLAN_RESET && plan->steps[i].node == node)
            return true;
    return false;
}

bool step_join_is_foreign(const struct plan *plan, int node, const struct model_view *view)
{
    if (step_join_knows_member(plan, node, view))
        return false;
    if (node_id_is_set(&plan->nodes[node].acquaintance) && plan->kind != PLAN_CREATE &&
        !step_join_is_reset(plan, node))
        return true; /* somebody has removed it; even alone, it may be a cluster by now */
    size_t expected = step_join_count_handshakes(view);
    for (size_t i = 0; i < plan->node_count; i++)
        expected += model_view_find(view, &plan->nodes[i].id, i) != NULL;
    return view->line_count > expected;
}

/* Whether the node has begun to meet one that may belong to another cluster. */
static bool step_join_meets_stranger(
    const struct plan *plan, int node, const struct model_view *view)
{
    for (size_t i = 0; i < view->line_count; i++)
        if ((view->lines[i].node->flags & NODE_HANDSHAKE) &&
            !step_join_is_planned(plan, &view->lines[i].node->address))
            return !step_join_knows_member(plan, node, view);
    return false;
}

/* Whether somebody else has begun to make a cluster of the node. */
static bool step_join_has_other_slots(
    const struct operation *operation, const struct model_view *view)
{
    const struct plan_step *step = step_current(operation);
    bool expects_none = step->kind == PLAN_NEW_ID ||
                        (step->kind == PLAN_MEET && operation->plan.kind != PLAN_REPAIR &&
                            operation->plan.nodes[step->node].slots_after == 0);
    return expects_none && view->line_count == 1 && model_view_own(view)->range_count > 0;
}

/* --- the requests --- */

void step_join_refuse(struct operation *operation, int node)
{
    step_end(operation, OPERATION_FAILED,
        "%s has been removed, or has joined another cluster, since the plan was made. The "
        "operation was stopped, because it could merge two clusters",
        step_node_name(operation, node));
}

static void step_join_ask(struct operation *operation, int node, step_on_reply *on_reply,
    const char *command, const char *subcommand, const char *argument)
{
    struct bytes argv[] = { bytes_of(command), bytes_of(subcommand), bytes_of(argument) };
    step_ask_on(operation, node, STEP_NAMED_CONNECTION, STEP_TRIES, operation->options.request_ms,
        on_reply, NULL, argv, argument[0] != '\0' ? 3 : 2);
}

static void step_join_try(struct operation *operation);

/* Gives up the name. The pause differs between two consoles that have seen each other. */
static void step_join_wait(struct operation *operation)
{
    step_join_release(operation);
    if (operation->cancelling)
        step_end_cancelled(operation);
    else if (client_now() - operation->guard.poll.asked_at < LIMIT_MS)
        step_later(operation, AGAIN_MS + (client_now() * getpid()) % 101, step_join_try);
    else
        step_guard_refuse(operation, "someone else is adding this node to a cluster");
}

static void step_join_on_view(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    const struct plan *plan = &operation->plan;
    const struct plan_step *step = step_current(operation);
    struct model_view view;
    if (!step_setup_parse_view(operation, node, reply, error, &view))
        return;
    if (!node_id_equal(&model_view_own(&view)->id, &plan->nodes[node].id))
        step_setup_fail(operation, node, "another node answers at its address");
    else if (step_join_is_foreign(plan, node, &view) ||
             (node == step->node && step_join_has_other_slots(operation, &view)))
        step_join_refuse(operation, node);
    else if (node == step->node && step_join_meets_stranger(plan, node, &view))
        step_later(operation, 0, step_join_wait);
    else if (step->kind == PLAN_NEW_ID && view.line_count > 1)
        step_later(operation, 0, step_done); /* somebody else has added it to this cluster */
    else if (node == step->node && step->peer != PLAN_NO_NODE)
        step_join_ask(operation, step->peer, step_join_on_view, "CLUSTER", "NODES", "");
    else
        step_later(operation, 0, step_run);
    model_view_free(&view);
}

/* A user who may not list the clients has only the view to rely on. */
static void step_join_on_clients(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    static const char field[] = " name=" STEP_JOIN_NAME " ";
    struct bytes list;
    const char *first = error == NULL && reply_text(reply, &list) ? strstr(list.data, field) : NULL;
    if (first != NULL && strstr(first + 1, field) != NULL)
        step_later(operation, 0, step_join_wait);
    else
        step_join_ask(operation, node, step_join_on_view, "CLUSTER", "NODES", "");
}

static void step_join_on_named(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply == NULL)
        step_setup_fail(operation, node, error);
    else
        step_join_ask(operation, node, step_join_on_clients, "CLIENT", "LIST", "");
}

static void step_join_try(struct operation *operation)
{
    int node = step_current(operation)->node;
    operation->guard.is_named = !node_id_is_set(&operation->plan.nodes[node].acquaintance) &&
                                client_gives_names(operation->client);
    if (operation->guard.is_named)
        step_join_ask(operation, node, step_join_on_named, "CLIENT", "SETNAME", STEP_JOIN_NAME);
    else
        step_join_ask(operation, node, step_join_on_view, "CLUSTER", "NODES", "");
}

void step_join(struct operation *operation)
{
    operation->guard.poll.asked_at = client_now();
    step_join_try(operation);
}

void step_join_release(struct operation *operation)
{
    if (operation->guard.is_named)
        step_close(operation);
    operation->guard.is_named = false;
}
