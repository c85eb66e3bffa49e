/* Redis and Valkey exit if they can't save nodes.conf, which they do whenever any node joins,
 * leaves, changes its role or receives a slot. On a full disk, that loses all keys that the node
 * has not saved. So before such an operation, each node that reports a disk error and that the
 * cluster needs is asked to save that file, with CLUSTER SAVECONFIG, whose failure is harmless.
 * So is the primary of a replica that is to be emptied, even if it reports no error. */
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/model/recovery.h"
#include "console/operation/step.h"

static bool step_disk_changes_cluster(const struct plan *plan)
{
    static const bool changes[PLAN_STEP_KINDS] = { [PLAN_ADD_SLOTS] = true,
        [PLAN_MEET] = true,
        [PLAN_REPLICATE] = true,
        [PLAN_MOVE] = true,
        [PLAN_FAILOVER_STEP] = true,
        [PLAN_FORGET] = true,
        [PLAN_CLAIM] = true,
        [PLAN_BUMP_EPOCH] = true };
    for (size_t i = 0; i < plan->step_count; i++)
        if (changes[plan->steps[i].kind])
            return true;
    return false;
}

/* Whether an election succeeds even if the primaries with disk errors exit instead of voting. */
static bool step_disk_has_votes(const struct model *model)
{
    unsigned primaries = 0, voters = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        primaries += node->slot_count > 0;
        voters += node->slot_count > 0 && !model_node_is_lost(node) &&
                  (model_node_is_slotd(node) || !model_node_has_disk_error(node));
    }
    return voters > primaries / 2;
}

static bool step_disk_loses_replica(
    const struct model *model, const struct plan *plan, const struct model_node *primary)
{
    const struct plan_step *reset = plan_find_step(plan, PLAN_RESET);
    int replica = reset != NULL ? model_find_id(model, &plan->nodes[reset->node].id) : MODEL_NOBODY;
    return replica != MODEL_NOBODY && node_id_equal(&model->nodes[replica]->primary, &primary->id);
}

/* A replica may exit while its primary has the keys, and a primary if a replica has them and the
 * plan is a failover that can succeed, because that may be urgent. */
static bool step_disk_is_at_risk(
    const struct model *model, const struct plan *plan, const struct model_node *node)
{
    if (!finding_has_figures(node) || node->figures.keys <= 0 || model_node_is_slotd(node) ||
        !(model_node_has_disk_error(node) || step_disk_loses_replica(model, plan, node)))
        return false;
    const struct plan_step *first = &plan->steps[0];
    bool fails_over = first->kind == PLAN_FAILOVER_STEP;
    if (!node->replica)
        return !fails_over || model_saving_replica(model, node) == MODEL_NOBODY ||
               (plan->mode != PLAN_FAILOVER_TAKEOVER && !step_disk_has_votes(model));
    int primary = model_find_id(model, &node->primary);
    return primary == MODEL_NOBODY || model_node_is_lost(model->nodes[primary]) ||
           recovery_is_last_copy(model, model_find_id(model, &node->id)) ||
           (fails_over && node_id_equal(&plan->nodes[first->node].id, &node->id));
}

static void step_disk_on_saved(void *context, struct client_answer *answer)
{
    struct operation *operation = context;
    const struct model *model = operation->options.model;
    const struct address *address = client_node_address(operation->disk.node);
    int node = model_find_address(model, address);
    char name[ADDRESS_TEXT_MAX];
    if (!reply_is_error(answer->reply) || strstr(answer->error, "saving") == NULL) {
        step_later(operation, 0, step_disk_check);
        return;
    }
    address_format(name, address);
    step_write_resume(operation, 0);
    bool has_successor = node != MODEL_NOBODY && step_disk_has_votes(model) &&
                         model_saving_replica(model, model->nodes[node]) != MODEL_NOBODY;
    step_end(operation, OPERATION_FAILED,
        "%s can't write its nodes.conf, so any change to the cluster can make it exit and lose the "
        "keys that it hasn't saved. First free some space on its disk; a megabyte is enough%s%s",
        name, has_successor ? ". Or let its replica take over: slotctl failover " : "",
        has_successor ? name : "");
}

void step_disk_check(struct operation *operation)
{
    const struct model *model = operation->options.model;
    bool changes = step_disk_changes_cluster(&operation->plan);
    client_node_free(operation->disk.node);
    operation->disk.node = NULL;
    while (changes && operation->disk.next < model->node_count) {
        const struct model_node *node = model->nodes[operation->disk.next++];
        if (!step_disk_is_at_risk(model, &operation->plan, node))
            continue;
        operation->disk.node = client_node_new(operation->client, &node->address);
        client_node_send_words(operation->disk.node, operation->options.request_ms,
            step_disk_on_saved, operation, "CLUSTER", "SAVECONFIG", NULL);
        return;
    }
    step_begin(operation);
}
