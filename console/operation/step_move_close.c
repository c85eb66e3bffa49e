/* Gives a slot to the target once the source has no more keys in it: SETSLOT NODE at the target,
 * then at the other primaries, then at the source.
 *
 * The target is first, because its new epoch makes the change known. If the source were first, a
 * crash in between would leave the slot without an owner. The source is last, because it becomes a
 * replica when it loses its last slot; a node that hears that before it knows the new owner would
 * see no owner for the slot.
 *
 * No command makes the change of owner conditional, so the views of both nodes are read immediately
 * before it. */
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/operation/step_move.h"
#include <event2/event.h>

enum {
    CLOSE_TRIES = 3,       /* how often the source may still have keys when the slot is closed */
    VIEW_FRESH_MS = 1000,  /* an older view of the target is read again before it takes a slot */
    SOURCE_FRESH_MS = 250, /* the same for the view of the source */
};

static const struct bytes cluster_nodes[] = { { "CLUSTER", 7 }, { "NODES", 5 } };

static void step_close_set_owner(
    struct moving_slot *slot, int node, unsigned tries, step_on_reply *on_reply)
{
    step_move_slot_ask_cluster(slot, node, tries, on_reply, "SETSLOT", "NODE",
        slot->operation->plan.nodes[slot->operation->move->target].id.text);
}

static void step_close_on_source_stable(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (reply_is_ok(reply))
        step_move_slot_done(slot);
    else
        step_move_slot_failed(slot, node, "SETSLOT STABLE", error);
}

static void step_close_on_dropped(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    if (error != NULL && strstr(error, "already unassigned") == NULL)
        step_log(operation,
            "warning: %s still claims slot %u, so keys that clients write to that slot will be "
            "lost. Run CLUSTER DELSLOTS %u on that node; slotctl's attempt failed: %.200s",
            step_node_name(operation, node), slot->number, slot->number, error);
    step_move_slot_failed(
        slot, node, "SETSLOT NODE", step_roles_describe_forgotten(operation).text);
}

/* A source that has just forgotten the target would keep serving the slot, and delete its new keys
 * when the two meet again. Without the claim, it accepts no more writes, and keeps what it has. */
static void step_close_drop_claim(struct moving_slot *slot)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("DELSLOTS"), bytes_of(slot->text) };
    step_move_slot_ask(slot, slot->operation->move->source, step_close_on_dropped, argv, 3);
}

/* Other errors don't matter: the source may have become a replica. */
static void step_close_on_released(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    bool holds_keys = reply_is_error(reply) && strstr(reply->str, "still hold keys") != NULL;
    if (holds_keys && ++slot->keys_found < CLOSE_TRIES)
        step_move_slot_continue(slot);
    else if (error != NULL && (strstr(error, "Unknown node") || strstr(error, "know about node")))
        step_close_drop_claim(slot);
    else if (holds_keys || step_request_is_busy(error))
        step_move_slot_failed(slot, node, "SETSLOT NODE", error);
    else if (slot->source_imports)
        step_move_slot_ask_cluster(
            slot, node, STEP_TRIES, step_close_on_source_stable, "SETSLOT", "STABLE", NULL);
    else
        step_move_slot_done(slot);
}

static void step_close_primary_told(struct moving_slot *slot)
{
    if (--slot->unanswered == 0)
        step_close_set_owner(
            slot, slot->operation->move->source, STEP_TRIES, step_close_on_released);
}

/* A node that doesn't answer learns the new owner by gossip. It isn't asked for other slots. */
static void step_close_on_told(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    operation->move->silent[node] = reply == NULL;
    step_close_primary_told(context);
}

void step_close_announce(struct moving_slot *slot)
{
    const struct operation *operation = slot->operation;
    const struct step_move *move = operation->move;
    slot->unanswered = 1;
    for (size_t i = 0; i < operation->plan.node_count; i++) {
        if ((int)i != move->source && (int)i != move->target && operation->plan.nodes[i].primary &&
            !move->silent[i]) {
            slot->unanswered++;
            step_close_set_owner(slot, (int)i, 1, step_close_on_told);
        }
    }
    step_close_primary_told(slot);
}

/* A target that didn't answer may restart, so it is checked before the next attempt. */
static void step_close_take_later(struct moving_slot *slot, const char *error)
{
    struct timeval wait = { STEP_RETRY_MS / 1000, STEP_RETRY_MS % 1000 * 1000 };
    struct step_move *move = slot->operation->move;
    if (++slot->takes == STEP_TRIES || move->failing) {
        step_move_slot_failed(slot, move->target, "SETSLOT NODE", error);
        return;
    }
    slot->next = step_close_take;
    event_add(slot->timer, &wait);
}

static void step_close_on_taken(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    step_move_replicas_note(operation);
    if (reply == NULL)
        operation->move->roles.known_at = 0;
    if (reply_is_ok(reply))
        step_gossip_await(slot);
    else if (reply == NULL)
        step_close_take_later(slot, error);
    else
        step_move_slot_failed(slot, node, "SETSLOT NODE", error);
}

static void step_close_abandon(struct moving_slot *slot)
{
    slot->closed = true;
    step_move_slot_failed(slot, slot->operation->move->target, "the move",
        "it no longer imports the slot, perhaps because another program has moved it. Run slotctl "
        "check");
}

/* Whether the target, whose view this is, owns the slot or imports it from the source. */
static bool step_close_is_expected(const struct moving_slot *slot, const struct model_view *view)
{
    const struct operation *operation = slot->operation;
    const struct model_view_node *own = model_view_own(view);
    for (size_t i = 0; i < view->move_count; i++)
        if (view->moves[i].slot == slot->number)
            return view->moves[i].importing &&
                   node_id_equal(
                       &view->moves[i].peer, &operation->plan.nodes[operation->move->source].id);
    for (size_t i = 0; i < own->range_count; i++)
        if (own->ranges[i].first <= slot->number && slot->number <= own->ranges[i].last)
            return true;
    return false;
}

/* While this process was suspended or paused, another program may have moved the slot elsewhere. The
 * source then has no keys of it either, and a new claim would make the owner delete them. */
static void step_close_on_target_view(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    struct step_move *move = operation->move;
    struct model_view view;
    struct bytes text;
    struct error wrong;
    if (error != NULL || !reply_text(reply, &text) || !model_view_parse(text, &view, &wrong)) {
        move->roles.known_at = 0;
        step_close_take_later(slot, error != NULL ? error : "unexpected reply to CLUSTER NODES");
        return;
    }
    step_roles_check_view(operation, node, &view);
    bool is_expected = step_close_is_expected(slot, &view);
    bool may_cross = step_crossing_must_repeat(operation, &view);
    model_view_free(&view);
    if (move->roles.replaced)
        step_move_slot_failed(slot, node, "SETSLOT NODE", "a replica has taken over");
    else if (slot->is_diverted)
        step_move_slot_failed(slot, move->source, "the move",
            "another program has begun to move the slot to a third node. Run slotctl check");
    else if (!is_expected)
        step_close_abandon(slot);
    else if (slot->is_stable && ++slot->reopenings < CLOSE_TRIES)
        step_move_slot_open_source(slot);
    else if (slot->is_stable)
        step_move_slot_failed(slot, move->source, "the move",
            "another program keeps closing the slot with CLUSTER SETSLOT STABLE. Run slotctl "
            "check");
    else if (may_cross || (client_wall_clock() - slot->source_viewed_at > SOURCE_FRESH_MS &&
                              ++slot->old_source_views < STEP_TRIES))
        step_close_begin(slot);
    else if (client_wall_clock() - slot->viewed_at > VIEW_FRESH_MS &&
             ++slot->old_views < STEP_TRIES)
        step_close_take(slot);
    else
        step_close_set_owner(slot, node, 1, step_close_on_taken);
}

void step_close_take(struct moving_slot *slot)
{
    const struct step_move *move = slot->operation->move;
    if (!step_roles_are_known(slot->operation)) {
        slot->awaits_roles = true;
    } else if (move->roles.replaced) {
        step_move_slot_failed(slot, move->target, "SETSLOT NODE", "a replica has taken over");
    } else if (move->roles.target_silent) { /* it may be restarting */
        step_close_take_later(slot, "it doesn't answer");
    } else {
        slot->viewed_at = client_wall_clock();
        step_move_slot_ask(slot, move->target, step_close_on_target_view, cluster_nodes, 2);
    }
}

/* Whether the source, whose view this is, owns the slot and isn't migrating it. */
static bool step_close_is_stable(const struct moving_slot *slot, const struct model_view *view)
{
    for (size_t i = 0; i < view->move_count; i++)
        if (view->moves[i].slot == slot->number)
            return false;
    struct slot_set own = model_view_slots(view, &model_view_own(view)->id);
    return slot_set_has(&own, slot->number);
}

/* After SETSLOT STABLE, CLUSTER FORGET or a restart, the source accepts new keys again. It would
 * delete them when the target takes the slot. If it doesn't answer, the move continues. */
static void step_close_on_source_view(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    struct model_view view;
    struct bytes text;
    struct error wrong;
    slot->is_stable = false;
    slot->source_viewed_at = client_wall_clock();
    if (error == NULL && reply_text(reply, &text) && model_view_parse(text, &view, &wrong)) {
        step_roles_check_view(operation, node, &view);
        slot->is_stable = step_close_is_stable(slot, &view);
        model_view_free(&view);
    }
    if (!slot_set_is_empty(&operation->move->left) || step_last_may_leave(operation, slot))
        step_close_take(slot);
}

static void step_close_on_clear(struct moving_slot *slot)
{
    step_move_slot_ask(
        slot, slot->operation->move->source, step_close_on_source_view, cluster_nodes, 2);
}

void step_close_begin(struct moving_slot *slot)
{
    step_crossing_pass(slot, step_close_on_clear);
}
