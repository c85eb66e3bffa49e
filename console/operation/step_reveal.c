/* Finds the slots in which a node has hidden keys (model_node_may_hide_keys). It reports the keys
 * of a slot only while it imports that slot. So each slot is marked as importing and counted, and
 * closed again if it is empty. That changes nothing for clients, who are redirected to the owner
 * unless they send ASKING.
 *
 * Many slots are opened at once, because the node saves its nodes.conf after each batch. */
#include "console/client/reply.h"
#include "console/operation/step.h"
#include <stdint.h>
#include <stdio.h>

enum { BATCH = 500 };

static void step_reveal_next(struct operation *operation);

static void step_reveal_ask(struct operation *operation, step_on_reply *on_reply, unsigned slot,
    const char *verb, const char *state, const char *source)
{
    char number[16];
    snprintf(number, sizeof number, "%u", slot);
    operation->waiting++;
    step_ask_words(operation, step_current(operation)->node, on_reply, (void *)(uintptr_t)slot,
        "CLUSTER", verb, number, state, source, NULL);
}

/* After an error the batch is still finished, so that no empty slot stays open. */
static void step_reveal_on_reply(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (error != NULL) {
        operation->agreed = false;
        snprintf(operation->disagreement, sizeof operation->disagreement, "slot %u: %.200s",
            (unsigned)(uintptr_t)context, error);
    }
    if (--operation->waiting > 0)
        return;
    if (operation->agreed) {
        step_reveal_next(operation);
        return;
    }
    step_write_resume(operation, node);
    step_end(operation, OPERATION_FAILED, "the hidden keys of %s can't be located: %s",
        step_node_name(operation, node), operation->disagreement);
}

static void step_reveal_on_counted(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply != NULL && (error != NULL || reply->integer == 0))
        step_reveal_ask(operation, step_reveal_on_reply, (unsigned)(uintptr_t)context, "SETSLOT",
            "STABLE", NULL);
    step_reveal_on_reply(operation, node, reply, error, context);
}

static void step_reveal_on_opened(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (error == NULL)
        step_reveal_ask(operation, step_reveal_on_counted, (unsigned)(uintptr_t)context,
            "COUNTKEYSINSLOT", NULL, NULL);
    step_reveal_on_reply(operation, node, reply, error, context);
}

static void step_reveal_next(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    if (operation->cancelling) {
        step_end_cancelled(operation);
        return;
    }
    for (; operation->next_slot < SLOT_COUNT && operation->waiting < BATCH; operation->next_slot++)
        if (slot_set_has(step->slots, operation->next_slot))
            step_reveal_ask(operation, step_reveal_on_opened, operation->next_slot, "SETSLOT",
                "IMPORTING", operation->plan.nodes[step->peer].id.text);
    if (operation->waiting == 0)
        step_done(operation);
}

void step_reveal(struct operation *operation)
{
    operation->next_slot = operation->waiting = 0;
    operation->agreed = true;
    step_reveal_next(operation);
}
