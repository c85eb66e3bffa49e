/* Lets Redis 7.0.12 to 7.2.1 learn of the last slots of a move from the cluster bus.
 *
 * If such a node gets SETSLOT NODE before an older message of the target, it marks the slot as no
 * longer claimed. Should the slot later move to that node, any outdated claim takes it away again,
 * and its keys are deleted. The marks are cleared only by a message that differs from what the node
 * knows. The target's claim of the last slot is such a message, unless the node has been told.
 *
 * The target's broadcasts can be delayed for 40 ms by Nagle's algorithm, so a PONG on the other link
 * may overtake them. They would then set marks that no later message clears. Therefore, the last
 * slot begins only when the slots before it have also become known through the bus. */
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/operation/step_move.h"
#include <event2/event.h>

enum { ASK_AGAIN_US = 10000, LIMIT_MS = 2000 };

static void step_gossip_ask(struct moving_slot *slot);

static bool step_gossip_has_heard(const struct moving_slot *slot, const redisReply *reply)
{
    const struct operation *operation = slot->operation;
    struct model_view view;
    struct bytes text;
    struct error error;
    if (!reply_text(reply, &text) || !model_view_parse(text, &view, &error))
        return false;
    struct slot_set known =
        model_view_slots(&view, &operation->plan.nodes[operation->move->target].id);
    model_view_free(&view);
    return slot_set_has(&known, slot->number);
}

static void step_gossip_on_view(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (error == NULL && !step_gossip_has_heard(slot, reply) &&
        client_now() - slot->taken_at < LIMIT_MS) {
        slot->next = step_gossip_ask;
        event_add(slot->timer, &(struct timeval){ .tv_usec = ASK_AGAIN_US });
        return;
    }
    operation->move->silent[node] = reply == NULL;
    slot->awaited++;
    step_gossip_ask(slot);
}

static void step_gossip_ask(struct moving_slot *slot)
{
    static const struct bytes argv[] = { { "CLUSTER", 7 }, { "NODES", 5 } };
    const struct plan *plan = &slot->operation->plan;
    const struct step_move *move = slot->operation->move;
    for (; slot->awaited < (int)plan->node_count; slot->awaited++) {
        const struct plan_node *node = &plan->nodes[slot->awaited];
        if (node->primary && node->keeps_unclaimed_slots && slot->awaited != move->target &&
            !move->silent[slot->awaited]) {
            step_move_slot_ask(slot, slot->awaited, step_gossip_on_view, argv, 2);
            return;
        }
    }
    step_close_announce(slot);
}

void step_gossip_await(struct moving_slot *slot)
{
    slot->taken_at = client_now();
    if (slot_set_count(&slot->operation->move->left) <= 1)
        step_gossip_ask(slot);
    else
        step_close_announce(slot);
}
