/* Tells a node that another one owns slots that it has claimed. If it heard that on the cluster bus
 * first, it would delete their keys. SETSLOT NODE alone is refused if a node has keys of its slot,
 * so DELSLOTS comes first.
 *
 * Until the second command, the node has a slot without an owner, and may refuse all commands. So
 * each slot gets both at once. But that takes seconds for thousands of slots, and Valkey can
 * reconnect to the other claimant at any time, which then deletes its keys. So a Valkey node first
 * drops all its claims. */
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/operation/step.h"
#include <stdio.h>

static void step_give_up_next(struct operation *operation);

static void step_give_up_ask(
    struct operation *operation, step_on_reply *on_reply, const char *verb, const char *owner)
{
    char slot[16];
    snprintf(slot, sizeof slot, "%u", operation->next_slot);
    step_ask_words(operation, step_current(operation)->node, on_reply, NULL, "CLUSTER", verb, slot,
        owner != NULL ? "NODE" : NULL, owner, NULL);
}

static void step_give_up_fail(struct operation *operation, int node, const char *error)
{
    step_write_resume(operation, node);
    step_end(operation, OPERATION_FAILED, "slot %u: %s did not release it: %.255s",
        operation->next_slot, step_node_name(operation, node),
        error != NULL ? error : "unexpected reply");
}

/* A node that doesn't know the owner learns it when the two have met. */
static void step_give_up_on_told(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply == NULL) {
        step_give_up_fail(operation, node, error);
        return;
    }
    operation->next_slot++;
    step_give_up_next(operation);
}

/* An error reply means that the slot has no owner there: an earlier run was interrupted here. */
static void step_give_up_on_removed(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply == NULL)
        step_give_up_fail(operation, node, error);
    else
        step_give_up_ask(operation, step_give_up_on_told, "SETSLOT",
            operation->plan.nodes[step_current(operation)->peer].id.text);
}

static void step_give_up_next(struct operation *operation)
{
    unsigned last;
    if (slot_set_next_range(step_current(operation)->slots, &operation->next_slot, &last))
        step_give_up_ask(operation, step_give_up_on_removed, "DELSLOTS", NULL);
    else
        step_done(operation);
}

static void step_give_up_drop_range(struct operation *operation);

/* After an error, the slots are still released one by one. */
static void step_give_up_on_dropped(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply == NULL)
        step_give_up_fail(operation, node, error);
    else
        step_give_up_drop_range(operation);
}

static void step_give_up_drop_range(struct operation *operation)
{
    unsigned last;
    char from[16], to[16];
    if (!slot_set_next_range(step_current(operation)->slots, &operation->next_slot, &last)) {
        operation->next_slot = 0;
        step_give_up_next(operation);
        return;
    }
    snprintf(from, sizeof from, "%u", operation->next_slot);
    snprintf(to, sizeof to, "%u", last);
    operation->next_slot = last + 1;
    step_ask_words(operation, step_current(operation)->node, step_give_up_on_dropped, NULL,
        "CLUSTER", "DELSLOTSRANGE", from, to, NULL);
}

void step_give_up(struct operation *operation)
{
    const struct model_node *known = step_node_in_model(operation, step_current(operation)->node);
    operation->next_slot = 0;
    if (known != NULL && model_node_is_valkey(known))
        step_give_up_drop_range(operation);
    else
        step_give_up_next(operation);
}
