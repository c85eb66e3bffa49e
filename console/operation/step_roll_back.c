/* Rolls back the moves of open slots, because their target is gone. Before each, the other
 * primaries are asked whether they have keys of the slot. Clients could no longer reach such
 * keys, so then the move must be finished at that node instead. */
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/operation/step.h"
#include <stdio.h>

static void step_roll_back_begin_slot(struct operation *operation);

static void step_roll_back_fail(
    struct operation *operation, int node, const char *what, const char *error)
{
    snprintf(operation->report.state, sizeof operation->report.state, "slot %u is still open on %s",
        operation->next_slot, step_node_name(operation, step_current(operation)->node));
    snprintf(operation->report.resume, sizeof operation->report.resume, "%s check",
        step_command_line(operation, node).text);
    step_end(operation, OPERATION_FAILED, "slot %u: %s on %s: %.255s", operation->next_slot, what,
        step_node_name(operation, node), error != NULL ? error : "unexpected reply");
}

static void step_roll_back_on_stable(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (!reply_is_ok(reply)) {
        step_roll_back_fail(operation, node, "SETSLOT STABLE", error);
        return;
    }
    operation->next_slot++;
    step_roll_back_begin_slot(operation);
}

static void step_roll_back_ask(
    struct operation *operation, int node, step_on_reply *done, const char *verb, const char *word)
{
    char slot[16];
    snprintf(slot, sizeof slot, "%u", operation->next_slot);
    step_ask_words(operation, node, done, NULL, "CLUSTER", verb, slot, word, NULL);
}

static void step_roll_back_fail_at_holder(struct operation *operation, int node, long long count)
{
    const struct plan_node *holder = &operation->plan.nodes[node];
    struct buffer ranges = {};
    step_roll_back_fail(operation, node, "COUNTKEYSINSLOT", "it has keys");
    format_ranges(step_current(operation)->slots, 0, &ranges);
    if (ranges.len < sizeof operation->report.resume - 200) {
        snprintf(operation->report.resume, sizeof operation->report.resume,
            "%s reshard --to %s --range %.*s", step_command_line(operation, node).text,
            holder->id.text, (int)ranges.len, ranges.data);
    }
    buffer_free(&ranges);
    snprintf(operation->report.text, sizeof operation->report.text,
        "slot %u: %s already has %lld key%s of this slot, so the move must be finished",
        operation->next_slot, step_node_name(operation, node), count, count == 1 ? "" : "s");
}

static void step_roll_back_on_counted(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply == NULL || reply->type != REDIS_REPLY_INTEGER)
        step_roll_back_fail(operation, node, "COUNTKEYSINSLOT", error);
    else if (reply->integer > 0)
        step_roll_back_fail_at_holder(operation, node, reply->integer);
    else if (--operation->waiting == 0)
        step_roll_back_ask(operation, step_current(operation)->node, step_roll_back_on_stable,
            "SETSLOT", "STABLE");
}

/* All other primaries must have no keys of the slot, except the one to which it moves next. */
static bool step_roll_back_must_be_empty(const struct operation *operation, int node)
{
    const struct plan_step *last = &operation->plan.steps[operation->plan.step_count - 1];
    return operation->plan.nodes[node].primary && node != step_current(operation)->node &&
           !(last->kind == PLAN_MOVE && last->node == node);
}

static void step_roll_back_begin_slot(struct operation *operation)
{
    unsigned last;
    if (!slot_set_next_range(step_current(operation)->slots, &operation->next_slot, &last)) {
        step_done(operation);
        return;
    }
    operation->waiting = 1;
    for (size_t i = 0; i < operation->plan.node_count; i++) {
        if (step_roll_back_must_be_empty(operation, (int)i)) {
            operation->waiting++;
            step_roll_back_ask(
                operation, (int)i, step_roll_back_on_counted, "COUNTKEYSINSLOT", NULL);
        }
    }
    if (--operation->waiting == 0)
        step_roll_back_ask(operation, step_current(operation)->node, step_roll_back_on_stable,
            "SETSLOT", "STABLE");
}

void step_roll_back(struct operation *operation)
{
    operation->next_slot = 0;
    step_roll_back_begin_slot(operation);
}
