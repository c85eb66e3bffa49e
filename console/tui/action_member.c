/* Adds nodes to the cluster, and removes them. */
#include "console/tui/action.h"

#include "common/memory.h"
#include "console/client/resolve.h"
#include "console/tui/app.h"
#include "console/tui/plan_dialog.h"
#include "console/tui/tasks.h"

struct request {
    struct address address; /* of the node to add */
    struct node_id node;    /* the node to remove; or the primary of the node to add, empty: none */
};

static bool action_plan_add(
    const struct tui *tui, const void *context, struct plan *plan, struct error *error)
{
    const struct request *request = context;
    int to = model_find_id(tui->model, &request->node);
    if (to == MODEL_NOBODY && node_id_is_set(&request->node))
        return error_set(
            error, "the node chosen as the primary is no longer a member of the cluster");
    return plan_add(tui->model, &request->address, 1, to, plan, error);
}

void action_add(struct tui *tui, const struct address *address, int to)
{
    struct error error;
    struct address resolved = *address;
    if (!tasks_may_start(tui->tasks))
        return;
    if (!client_resolve(&resolved, &error)) {
        tui_show_message(tui, MODEL_BAD, "%s", error.text);
        return;
    }
    struct request *request = memory_alloc_zeroed(1, sizeof *request);
    request->address = resolved;
    if (to != MODEL_NOBODY)
        request->node = tui->model->nodes[to]->id;
    plan_dialog_open_with(tui, "Add a node: plan", action_plan_add, request, &resolved);
}

static bool action_plan_remove(
    const struct tui *tui, const void *context, struct plan *plan, struct error *error)
{
    const struct request *request = context;
    int node = model_find_id(tui->model, &request->node);
    if (node == MODEL_NOBODY)
        return error_set(error, "that node is no longer a member of the cluster");
    return plan_remove(tui->model, node, false, plan, error);
}

void action_remove(struct tui *tui, int node)
{
    if (!tasks_may_start(tui->tasks))
        return;
    struct request *request = memory_alloc_zeroed(1, sizeof *request);
    request->node = tui->model->nodes[node]->id;
    plan_dialog_open(tui, "Remove a node: plan", action_plan_remove, request);
}
