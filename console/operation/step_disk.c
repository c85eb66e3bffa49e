/* Redis and Valkey exit if they can't save nodes.conf, which they do whenever any node joins,
 * leaves, changes its role or receives a slot. On a full disk, that loses all keys that the node
 * has not saved. So before such an operation, each primary that reports a disk error and has no
 * healthy replica is asked to save that file, with CLUSTER SAVECONFIG, whose failure is harmless. */
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/model.h"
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

static bool step_disk_is_at_risk(const struct model *model, const struct model_node *node)
{
    if (!finding_has_figures(node) || node->replica || node->figures.keys <= 0 ||
        model_node_is_slotd(node) || !model_node_has_disk_error(node))
        return false;
    int replica = model_best_replica(model, node);
    return replica == MODEL_NOBODY || !model->nodes[replica]->figures.link_up ||
           model_node_has_disk_error(model->nodes[replica]);
}

static void step_disk_on_saved(void *context, struct client_answer *answer)
{
    struct operation *operation = context;
    const struct address *address = client_node_address(operation->disk.node);
    char name[ADDRESS_TEXT_MAX];
    if (!reply_is_error(answer->reply) || strstr(answer->error, "saving") == NULL) {
        step_later(operation, 0, step_disk_check);
        return;
    }
    address_format(name, address);
    step_write_resume(operation, 0);
    step_end(operation, OPERATION_FAILED,
        "%s can't write its nodes.conf, so any change to the cluster would make it exit and lose "
        "the keys that it hasn't saved. Free some space on its disk first. If that is impossible, "
        "save its keys with redis-cli -h %s -p %u --rdb FILE, and stop it",
        name, address->ip, address->port);
}

void step_disk_check(struct operation *operation)
{
    const struct model *model = operation->options.model;
    bool changes = step_disk_changes_cluster(&operation->plan);
    client_node_free(operation->disk.node);
    operation->disk.node = NULL;
    while (changes && operation->disk.next < model->node_count) {
        const struct model_node *node = model->nodes[operation->disk.next++];
        if (!step_disk_is_at_risk(model, node))
            continue;
        operation->disk.node = client_node_new(operation->client, &node->address);
        client_node_send_words(operation->disk.node, operation->options.request_ms,
            step_disk_on_saved, operation, "CLUSTER", "SAVECONFIG", NULL);
        return;
    }
    step_begin(operation);
}
