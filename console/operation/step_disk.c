/* Redis and Valkey exit if they can't save nodes.conf, which they do whenever any node joins,
 * leaves, changes its role or receives a slot. On a full disk, that loses all keys that the node
 * has not saved. INFO shows a full disk only after a background save has failed. So before such an
 * operation, all nodes are asked to save that file, with CLUSTER SAVECONFIG, whose failure is
 * harmless. */
#include "common/memory.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/guard.h"
#include "console/model/model.h"
#include "console/model/recovery.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_failover.h"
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
    /* For PLAN_SET, config_change.c does the test if the directive needs it. */
    static const bool is_harmless[PLAN_STEP_KINDS] = { [PLAN_AGREE] = true,
        [PLAN_WAIT_OK] = true,
        [PLAN_UNPAUSE] = true,
        [PLAN_KILL_SCRIPT] = true,
        [PLAN_KILL_FUNCTION] = true,
        [PLAN_SAVE] = true,
        [PLAN_SET] = true,
        [PLAN_LOGIN] = true,
        [PLAN_SYNC] = true };
    for (size_t i = 0; i < plan->step_count; i++)
        if (!is_harmless[plan->steps[i].kind])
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

static bool step_disk_keeps_running(const struct model_node *node)
{
    return node->settings.known[SETTING_SAVE_BEHAVIOR]
               ? strcmp(node->settings.values[SETTING_SAVE_BEHAVIOR], "best-effort") == 0
               : model_node_is_slotd(node);
}

/* Whether the plan changes slots or a role of the node, which it would forget in a restart. A
 * failover counts only if it can wait. */
static bool step_disk_is_reconfigured(const struct operation *operation, int index)
{
    const struct plan *plan = &operation->plan;
    for (const struct plan_step *step = plan->steps; step < plan->steps + plan->step_count;
        step++) {
        bool assigns = step->kind == PLAN_FAILOVER_STEP
                           ? plan->mode == PLAN_FAILOVER_PLAIN
                           : step->kind == PLAN_MOVE || step->kind == PLAN_REPLICATE ||
                                 step->kind == PLAN_ADD_SLOTS || step->kind == PLAN_MEET;
        if (assigns && step_node_index(operation, step->node) == index)
            return true;
        if (step->kind != PLAN_MOVE)
            continue;
        bool empties = plan->nodes[step->peer].slots_after == 0; /* replicas follow the target */
        if (step_node_index(operation, step->peer) ==
            (empties ? plan_primary_of(operation->options.model, index) : index))
            return true;
    }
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
                  (!step_disk_has_failed(operation, node) || step_disk_keeps_running(node));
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

/* Whether the primary of a replica, or the sibling that takes over, has all its keys. */
static bool step_disk_is_redundant(const struct model *model, int replica, int successor)
{
    struct error ignored;
    int primary = model_find_id(model, &model->nodes[replica]->primary);
    if (primary == MODEL_NOBODY)
        return false;
    if (!model_node_is_lost(model->nodes[primary]))
        return guard_permits(
            model, &(struct guard_request){ .action = GUARD_DISCARD, .node = replica }, &ignored);
    if (successor == MODEL_NOBODY || plan_primary_of(model, successor) != primary)
        return false;
    struct recovery recovery = recovery_find(model, primary, successor);
    for (unsigned h = 0; h < recovery.other_count; h++)
        if (recovery.others[h].node == replica)
            return false;
    return recovery.copy == RECOVERY_FULL_COPY;
}

/* Whether the node may exit while the successor takes over; MODEL_NOBODY: the plan is no failover,
 * so it can wait. A primary that exits may be restarted with an old file before it is replaced, and
 * its replicas would copy that. So it may exit only when it hands over, or while a last copy takes
 * over in another shard. */
static bool step_disk_may_exit(const struct operation *operation, int index, int successor)
{
    const struct model *model = operation->options.model;
    const struct model_node *node = model->nodes[index];
    if (successor == MODEL_NOBODY || successor == index)
        return false;
    if (node->figures.keys <= 0 && node->slot_count == 0)
        return true;
    if (node->replica)
        return step_disk_is_redundant(model, index, successor);
    return (plan_primary_of(model, successor) == index ||
               recovery_is_last_copy(model, successor)) &&
           (node->figures.keys <= 0 || step_disk_has_successor(operation, node)) &&
           (operation->plan.mode == PLAN_FAILOVER_TAKEOVER || step_disk_has_votes(operation));
}

/* The first node with a full disk that rules out the failover to this successor, or MODEL_NOBODY. */
static int step_disk_find_obstacle(const struct operation *operation, int successor)
{
    const struct model *model = operation->options.model;
    for (int i = 0; i < (int)model->node_count; i++)
        if (step_disk_has_failed(operation, model->nodes[i]) &&
            (step_disk_keeps_running(model->nodes[i])
                    ? step_disk_is_reconfigured(operation, i)
                    : !step_disk_may_exit(operation, i, successor)))
            return i;
    return MODEL_NOBODY;
}

static void step_disk_refuse(struct operation *operation, int index)
{
    const struct model *model = operation->options.model;
    const struct model_node *node = model->nodes[index];
    char name[ADDRESS_TEXT_MAX], other_way[ADDRESS_TEXT_MAX + 80] = "";
    address_format(name, &node->address);
    if (node->replica && !step_disk_is_reconfigured(operation, index) &&
        step_disk_is_redundant(model, index, MODEL_NOBODY))
        text_print(other_way, sizeof other_way,
            ". Or stop it with SHUTDOWN NOSAVE, because its primary has all its keys");
    else if (!node->replica && step_disk_has_votes(operation) &&
             step_disk_find_obstacle(operation, model_saving_replica(model, node)) == MODEL_NOBODY)
        text_print(other_way, sizeof other_way,
            ". Or let its replica take over: slotctl failover %s", name);
    step_write_resume(operation, 0);
    step_end(operation, OPERATION_FAILED,
        "%s can't write its nodes.conf, so %s. First make sure that its directory is writable and "
        "has a megabyte of free space%s",
        name,
        step_disk_keeps_running(node)
            ? "it would forget this change if it restarted"
            : "any change to the cluster can make it exit and lose the keys that it hasn't saved",
        other_way);
}

static void step_disk_warn(struct operation *operation, int index, bool takes_over)
{
    const struct model_node *node = operation->options.model->nodes[index];
    struct finding_text name = finding_node_name(operation->options.model, index);
    if (step_disk_keeps_running(node))
        step_log(operation,
            "warning: %s can't write its nodes.conf, and should not be restarted until it can%s",
            name.text,
            takes_over && model_node_is_slotd(node)
                ? ". It may hand over again as soon as one of its replicas is in sync"
                : "");
    else
        step_log(operation, "warning: %s can't write its nodes.conf, and may exit%s", name.text,
            node->slot_count > 0 ? plan_failover_restart_risk : "");
}

static void step_disk_decide(struct operation *operation)
{
    const struct model *model = operation->options.model;
    const struct plan_step *first = operation->plan.steps;
    bool fails_over = operation->disk.count > 0 && first->kind == PLAN_FAILOVER_STEP;
    int successor = fails_over ? step_node_index(operation, first->node) : MODEL_NOBODY;
    int obstacle = step_disk_find_obstacle(operation, successor);
    if (obstacle != MODEL_NOBODY) {
        step_disk_refuse(operation, obstacle);
        return;
    }
    for (int i = 0; i < (int)model->node_count; i++)
        if (step_disk_has_failed(operation, model->nodes[i]))
            step_disk_warn(operation, i, i == successor);
    step_disk_free(operation);
    step_begin(operation);
}

/* An ACL may forbid the command. Then only INFO can show a full disk, which slotd survives. */
static void step_disk_on_saved(void *context, struct client_answer *answer)
{
    struct disk_test *test = context;
    const struct model *model = test->operation->options.model;
    int node = model_find_id(model, &test->id);
    test->has_failed = reply_is_failed_save(answer->reply);
    if (answer->error != NULL && !test->has_failed && node != MODEL_NOBODY &&
        !model_node_is_slotd(model->nodes[node])) {
        test->has_failed = model_node_has_disk_error(model->nodes[node]);
        step_log(test->operation, "warning: CLUSTER SAVECONFIG can't test the disk of %s: %s",
            finding_node_name(model, node).text, client_reason(answer->error));
    }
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
        if (!finding_has_figures(node))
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
