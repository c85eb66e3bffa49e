/* Makes a node the owner of slots that have none. Other nodes may still name an owner that has lost
 * the slot: they accept the claim with the highest config epoch, so the node gets a new one first.
 *
 * A node refuses to add a slot that another has in its view. So it first removes the slot from that
 * view, which fails if there is nothing to remove. Each command takes many slots, because it waits
 * for the disk. If not all of them are in the same state, they are claimed one by one. */
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/operation/last_seen.h"
#include "console/operation/step.h"
#include <stdint.h>
#include <stdio.h>

enum { BATCH = 500 };

static void step_claim_slots(struct operation *operation, unsigned most);

static void step_claim_fail(struct operation *operation, int node, const char *error)
{
    snprintf(operation->report.resume, sizeof operation->report.resume, "%s fix %s",
        step_command_line(operation, node).text, operation->plan.finding);
    step_end(operation, OPERATION_FAILED, "slot %u: %s can't become its owner: %.255s",
        operation->next_slot, step_node_name(operation, node),
        error != NULL ? error : "unexpected reply");
}

/* Sends a command with the step's slots from next_slot to before `end`. */
static void step_claim_send(
    struct operation *operation, const char *command, unsigned end, step_on_reply *on_reply)
{
    struct bytes argv[2 + BATCH] = { BYTES("CLUSTER"), bytes_of(command) };
    char numbers[BATCH][12];
    size_t count = 0;
    for (unsigned s = operation->next_slot; s < end; s++) {
        if (!slot_set_has(step_current(operation)->slots, s))
            continue;
        snprintf(numbers[count], sizeof numbers[count], "%u", s);
        argv[2 + count] = bytes_of(numbers[count]);
        count++;
    }
    step_ask(operation, step_current(operation)->node, STEP_TRIES, 0, on_reply,
        (void *)(intptr_t)end, argv, 2 + count);
}

/* Once for all steps, as soon as the first slot has its new owner. */
static void step_claim_report_loss(struct operation *operation)
{
    struct plan *plan = &operation->plan;
    struct slot_set slots = {};
    if (plan->abandoned_keys <= 0)
        return;
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == PLAN_CLAIM)
            slot_set_add_all(&slots, plan->steps[i].slots);
    last_seen_save_abandoned(
        operation->options.model, &slots, plan->abandoned_keys, plan->has_seen_abandoned);
    plan->abandoned_keys = 0;
}

static void step_claim_on_added(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    unsigned end = (unsigned)(intptr_t)context;
    if (!reply_is_ok(reply) && reply != NULL && end > operation->next_slot + 1) {
        step_claim_slots(operation, 1);
    } else if (!reply_is_ok(reply)) {
        step_claim_fail(operation, node, error);
    } else {
        step_claim_report_loss(operation);
        operation->next_slot = end;
        step_claim_slots(operation, BATCH);
    }
}

static void step_claim_on_removed(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply == NULL)
        step_claim_fail(operation, node, error);
    else
        step_claim_send(operation, "ADDSLOTS", (unsigned)(intptr_t)context, step_claim_on_added);
}

static void step_claim_on_bumped(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply != NULL && reply->type == REDIS_REPLY_STATUS)
        step_claim_slots(operation, BATCH);
    else
        step_claim_fail(operation, node, error);
}

/* Claims the next slots of the step, up to `most` at once. */
static void step_claim_slots(struct operation *operation, unsigned most)
{
    const struct slot_set *slots = step_current(operation)->slots;
    unsigned last, end;
    if (!slot_set_next_range(slots, &operation->next_slot, &last)) {
        step_done(operation);
        return;
    }
    for (end = operation->next_slot; end < SLOT_COUNT && most > 0; end++)
        most -= slot_set_has(slots, end);
    step_claim_send(operation, "DELSLOTS", end, step_claim_on_removed);
}

/* --- checking again --- */

static bool step_claim_has_any(const struct model_view_node *node, const struct slot_set *slots)
{
    for (size_t r = 0; r < node->range_count; r++)
        for (unsigned s = node->ranges[r].first; s <= node->ranges[r].last; s++)
            if (slot_set_has(slots, s))
                return true;
    return false;
}

/* Whether this line of the future owner's view shows an owner that the plan doesn't have, and that
 * has come back: it may have been down when the plan was made. */
static bool step_claim_is_back(
    const struct operation *operation, const struct model_view *view, size_t line)
{
    const struct model_view_node *node = view->lines[line].node;
    return line != view->self && !(node->flags & (NODE_FAIL | NODE_PFAIL)) &&
           plan_find_node(&operation->plan, &node->id) == PLAN_NO_NODE;
}

static bool step_claim_is_lost(const struct operation *operation, int node)
{
    const struct model_node *known = step_node_in_model(operation, node);
    return known != NULL && model_node_is_lost(known);
}

/* A node that owns a slot says so itself. Only the nodes that the plan doesn't have can't be asked:
 * there the future owner's view counts. */
static void step_claim_on_view(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    const struct plan_step *step = step_current(operation);
    struct model_view view;
    struct bytes text;
    struct error wrong;
    if (reply == NULL && operation->plan.nodes[node].primary &&
        !step_claim_is_lost(operation, node)) {
        step_end(operation, OPERATION_FAILED,
            "%s doesn't answer (%.200s), and may now own some of these slots: run slotctl fix "
            "again",
            step_node_name(operation, node), error);
        return;
    }
    if (error == NULL && reply_text(reply, &text) && model_view_parse(text, &view, &wrong)) {
        for (size_t i = 0; i < view.line_count; i++) {
            const struct model_view_node *line = view.lines[i].node;
            bool tells =
                node == step->node ? step_claim_is_back(operation, &view, i) : i == view.self;
            if (!tells || !step_claim_has_any(line, step->slots))
                continue;
            operation->agreed = false;
            address_format(operation->disagreement, &line->address);
        }
        bool is_replica = node == step->node && (model_view_own(&view)->flags & NODE_REPLICA);
        model_view_free(&view);
        if (is_replica) { /* it would accept ADDSLOTS */
            step_end(operation, OPERATION_FAILED, "%s is now a replica: run slotctl fix again",
                step_node_name(operation, node));
            return;
        }
    }
    if (--operation->waiting > 0)
        return;
    if (operation->agreed)
        step_ask_words(
            operation, step->node, step_claim_on_bumped, NULL, "CLUSTER", "BUMPEPOCH", NULL);
    else
        step_end(operation, OPERATION_FAILED,
            "%s now owns some of these slots: run slotctl fix again", operation->disagreement);
}

/* The other nodes may take a while to see that a node is back. The console has just queried it
 * directly. */
static void step_claim_look_for_returned(struct operation *operation)
{
    const struct model *model = operation->options.model;
    for (size_t i = 0; model != NULL && i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->contact != MODEL_ANSWERED || !node->has_view ||
            plan_find_node(&operation->plan, &node->id) != PLAN_NO_NODE ||
            !step_claim_has_any(model_view_own(&node->view), step_current(operation)->slots))
            continue;
        operation->agreed = false;
        address_format(operation->disagreement, &node->address);
    }
}

/* The plan may be old: in the meantime the owner may have come back, with the keys. */
void step_claim(struct operation *operation)
{
    unsigned last;
    operation->next_slot = 0;
    slot_set_next_range(step_current(operation)->slots, &operation->next_slot, &last);
    operation->agreed = true;
    step_claim_look_for_returned(operation);
    operation->waiting = (unsigned)operation->plan.node_count;
    for (size_t i = 0; i < operation->plan.node_count; i++)
        step_ask_words(operation, (int)i, step_claim_on_view, NULL, "CLUSTER", "NODES", NULL);
}

/* --- PLAN_RELEARN --- */

/* After an error reply, the slot has no owner there, which is the goal. */
static void step_claim_on_forgotten(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply == NULL)
        step_command_fail(operation, node, error);
    else
        step_done(operation);
}

/* The plan's last step waits until the node knows the owner again. */
void step_claim_relearn(struct operation *operation)
{
    operation->next_slot = 0;
    step_claim_send(operation, "DELSLOTS", SLOT_COUNT, step_claim_on_forgotten);
}
