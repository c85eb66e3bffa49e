/* Redis and Valkey exit if they can't save nodes.conf, which they do whenever any node joins,
 * leaves, changes its role or receives a slot. On a full disk, that loses all keys that the node
 * has not saved. INFO shows a full disk only after a background save has failed. So before such an
 * operation, all these nodes are asked to save that file, with CLUSTER SAVECONFIG, whose failure is
 * harmless. */
#include "common/memory.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/model/recovery.h"
#include "console/operation/plan_build.h"
#include "console/operation/step.h"
#include <stdlib.h>

struct disk_test {
    struct operation *operation;
    struct node_id id;
    struct client_node *connection; /* owned */
    bool has_failed;
};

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

static bool step_disk_has_failed(const struct operation *operation, const struct model_node *node)
{
    for (size_t i = 0; i < operation->disk.count; i++)
        if (operation->disk.tests[i].has_failed &&
            node_id_equal(&operation->disk.tests[i].id, &node->id))
            return true;
    return false;
}

/* Whether an election succeeds even if the primaries with full disks exit instead of voting. */
static bool step_disk_has_votes(const struct operation *operation)
{
    const struct model *model = operation->options.model;
    unsigned primaries = 0, voters = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        primaries += node->slot_count > 0;
        voters += node->slot_count > 0 && !model_node_is_lost(node) &&
                  !step_disk_has_failed(operation, node);
    }
    return voters > primaries / 2;
}

static bool step_disk_has_successor(
    const struct operation *operation, const struct model_node *primary)
{
    const struct model *model = operation->options.model;
    int replica = model_saving_replica(model, primary);
    return replica != MODEL_NOBODY && !step_disk_has_failed(operation, model->nodes[replica]);
}

/* Whether a step needs the node. One that is only reset and forgotten isn't needed. */
static bool step_disk_is_needed(const struct plan *plan, const struct model_node *node)
{
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->kind != PLAN_RESET && step->kind != PLAN_FORGET && step->node != PLAN_NO_NODE &&
            node_id_equal(&plan->nodes[step->node].id, &node->id))
            return true;
    }
    return false;
}

/* Whether the primary of a replica, or the sibling that takes over, has all its keys. */
static bool step_disk_is_redundant(const struct model *model, int replica, int successor)
{
    int primary = model_find_id(model, &model->nodes[replica]->primary);
    if (primary == MODEL_NOBODY)
        return false;
    if (!model_node_is_lost(model->nodes[primary]))
        return !recovery_risks_sync(model, replica);
    if (successor == MODEL_NOBODY || plan_primary_of(model, successor) != primary)
        return false;
    struct recovery recovery = recovery_find(model, primary, successor);
    for (unsigned h = 0; h < recovery.other_count; h++)
        if (recovery.others[h].node == replica)
            return false;
    return recovery.copy == RECOVERY_FULL_COPY;
}

/* A primary that exits may be restarted with an old file before it is replaced, and its replicas
 * would copy that. So it may exit only when it hands over, or while a last copy takes over in
 * another shard, which can't wait. */
static bool step_disk_may_exit(const struct operation *operation, int index)
{
    const struct model *model = operation->options.model;
    const struct model_node *node = model->nodes[index];
    const struct plan *plan = &operation->plan;
    int successor = plan->steps[0].kind == PLAN_FAILOVER_STEP
                        ? step_node_index(operation, plan->steps[0].node)
                        : MODEL_NOBODY;
    if (step_disk_is_needed(plan, node))
        return false;
    if (node->figures.keys <= 0 && node->slot_count == 0)
        return true;
    if (node->replica)
        return step_disk_is_redundant(model, index, successor);
    return successor != MODEL_NOBODY &&
           (plan_primary_of(model, successor) == index ||
               recovery_is_last_copy(model, successor)) &&
           (node->figures.keys <= 0 || step_disk_has_successor(operation, node)) &&
           (plan->mode == PLAN_FAILOVER_TAKEOVER || step_disk_has_votes(operation));
}

static void step_disk_refuse(struct operation *operation, const struct model_node *node)
{
    char name[ADDRESS_TEXT_MAX];
    bool has_successor = step_disk_has_votes(operation) && step_disk_has_successor(operation, node);
    address_format(name, &node->address);
    step_write_resume(operation, 0);
    step_end(operation, OPERATION_FAILED,
        "%s can't write its nodes.conf, so any change to the cluster can make it exit and lose the "
        "keys that it hasn't saved. First free some space on its disk; a megabyte is enough%s%s",
        name, has_successor ? ". Or let its replica take over: slotctl failover " : "",
        has_successor ? name : "");
}

static void step_disk_decide(struct operation *operation)
{
    const struct model *model = operation->options.model;
    for (int i = 0; i < (int)model->node_count; i++) {
        if (step_disk_has_failed(operation, model->nodes[i]) && !step_disk_may_exit(operation, i)) {
            step_disk_refuse(operation, model->nodes[i]);
            return;
        }
    }
    for (int i = 0; i < (int)model->node_count; i++)
        if (step_disk_has_failed(operation, model->nodes[i]))
            step_log(operation, "warning: %s can't write its nodes.conf, and may exit",
                finding_node_name(model, i).text);
    step_disk_free(operation);
    step_begin(operation);
}

static void step_disk_on_saved(void *context, struct client_answer *answer)
{
    struct disk_test *test = context;
    test->has_failed = reply_is_failed_save(answer->reply);
    if (--test->operation->disk.waiting == 0)
        step_later(test->operation, 0, step_disk_decide);
}

void step_disk_check(struct operation *operation)
{
    const struct model *model = operation->options.model;
    bool changes = step_disk_changes_cluster(&operation->plan);
    operation->disk.tests = memory_alloc_zeroed(model->node_count + 1, sizeof(struct disk_test));
    for (size_t i = 0; changes && i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!finding_has_figures(node) || model_node_is_slotd(node))
            continue;
        struct disk_test *test = &operation->disk.tests[operation->disk.count++];
        *test = (struct disk_test){ operation, node->id,
            client_node_new(operation->client, &node->address) };
        client_node_send_words(test->connection, operation->options.request_ms, step_disk_on_saved,
            test, "CLUSTER", "SAVECONFIG", NULL);
    }
    operation->disk.waiting = operation->disk.count;
    if (operation->disk.waiting == 0)
        step_disk_decide(operation);
}

void step_disk_free(struct operation *operation)
{
    while (operation->disk.count > 0)
        client_node_free(operation->disk.tests[--operation->disk.count].connection);
    free(operation->disk.tests);
    operation->disk.tests = NULL;
}
