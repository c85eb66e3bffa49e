/* Repairs that are a command to the node with the problem. */
#include "console/model/findings.h"
#include "console/model/guard.h"
#include "console/model/majority.h"
#include "console/model/recovery.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_repair.h"

/* Adds the step for the finding's node. */
static bool plan_repair_add_command(const struct repair *repair, enum plan_step_kind kind)
{
    int node = model_find_id(repair->model, &repair->finding->node);
    if (node == MODEL_NOBODY)
        return error_set(repair->error, "%s is gone", repair->finding->name);
    plan_add_step(
        repair->plan, kind, plan_add_node(repair->plan, repair->model, node), PLAN_NO_NODE);
    return true;
}

bool plan_repair_unpause(const struct repair *repair)
{
    repair->plan->has_price = true;
    plan_note(repair->plan,
        "blocked writes will then run; whoever sent CLIENT PAUSE may have had a reason");
    return plan_repair_add_command(repair, PLAN_UNPAUSE);
}

bool plan_repair_kill(const struct repair *repair)
{
    int node = model_find_id(repair->model, &repair->finding->node);
    const char *command =
        node != MODEL_NOBODY ? finding_kill_command(repair->model->nodes[node]) : NULL;
    if (command == NULL)
        return error_set(repair->error, "%s is no longer busy", repair->finding->name);
    if (repair->model->nodes[node]->slot_count > 0 &&
        !majority_permits_votes(repair->model, node, repair->error))
        return false;
    repair->plan->has_price = true;
    plan_note(repair->plan, "the client that sent it gets an error; if it has already written "
                            "data, it can't be killed and keeps running");
    return plan_repair_add_command(
        repair, command[0] == 'S' ? PLAN_KILL_SCRIPT : PLAN_KILL_FUNCTION);
}

bool plan_repair_save(const struct repair *repair)
{
    int node = model_find_id(repair->model, &repair->finding->node);
    if (node != MODEL_NOBODY && !guard_check_repair_save(repair->model, node, repair->error))
        return false;
    if (node != MODEL_NOBODY && repair->model->nodes[node]->figures.save_failed)
        plan_note(repair->plan, "this will fail again if its disk is full: free some space first%s",
            finding_save_elsewhere(repair->model, repair->model->nodes[node]).text);
    return plan_repair_add_command(repair, PLAN_SAVE);
}
