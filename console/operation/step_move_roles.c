/* Stops a move when a replica has taken over from its source or its target, or is about to.
 *
 * A primary that hung and was replaced still accepts commands for a moment after it wakes up. If
 * the move went on, the target would take a slot with the old source's outdated keys, and the new
 * primary would delete the writes that it has acknowledged since. An old target would get keys that
 * it deletes when it becomes a replica, or take a new epoch and remain a primary.
 *
 * The same holds for a node that has restarted without its data. As a target, it would take a new
 * epoch with the next slot, and so win all slots back from the replica that has the keys.
 *
 * A source that has forgotten the target (CLUSTER FORGET) has closed its slots, and no longer
 * redirects clients to the keys that leave.
 *
 * The other end of the move has heard of a failover. So both ends are asked before keys are sent
 * and before a slot gets its new owner, unless their last replies are recent. Both are always asked
 * immediately before the target takes a slot, because that is the step that deletes keys, and
 * before each batch of an atomic move. */
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/model/view.h"
#include "console/operation/step_move.h"

enum {
    /* How long the replies are valid. If one took longer, the other may be outdated: both nodes are
     * asked again. */
    FRESH_MS = 250,
    SOURCE_MS = 60000, /* the source may run a MIGRATE first */
};

static void step_roles_ask(struct operation *operation);
static void step_roles_answered(struct operation *operation);

static void step_roles_check(struct operation *operation, const struct model_view *view, int end)
{
    struct step_move *move = operation->move;
    const struct node_id *replicas = operation->plan.nodes[end].replicas;
    for (size_t i = 0; i < PLAN_REPLICAS_MAX && node_id_is_set(&replicas[i]); i++) {
        const struct model_view_line *line = model_view_find(view, &replicas[i], 0);
        if (line == NULL || line->node->range_count == 0)
            continue;
        char address[ADDRESS_TEXT_MAX];
        address_format(address, &line->node->address);
        if (!move->failing) {
            text_print(move->failure, sizeof move->failure,
                "%s has taken over from %s during the move", address,
                step_node_name(operation, end));
            move->failed_at = end;
        }
        move->failing = move->roles.replaced = true;
    }
}

/* Even an append-only file may have been lost, or be an old one. The key count doesn't show that,
 * because it includes keys of slots that have left since. */
void step_roles_check_run_id(struct operation *operation, int node, struct bytes run_id)
{
    struct step_move *move = operation->move;
    const struct plan_node *planned = &operation->plan.nodes[node];
    if (!plan_node_has_restarted(planned, run_id) || !node_id_is_set(&planned->replicas[0]))
        return;
    if (!move->failing) {
        text_print(move->failure, sizeof move->failure,
            "%s has restarted since the plan was made, so it may lack keys that its replica has. "
            "Run slotctl check before you continue",
            planned->name);
        move->failed_at = node;
        move->roles.restarted = true;
    }
    move->failing = move->roles.replaced = true;
}

static void step_roles_on_info(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes info, id;
    if (node == operation->move->target)
        operation->move->roles.target_silent = reply == NULL;
    if (error == NULL && reply_text(reply, &info) && reply_field(info, "run_id", &id))
        step_roles_check_run_id(operation, node, id);
    step_roles_answered(operation);
}

static void step_roles_continue(struct operation *operation)
{
    for (size_t i = 0; i < MOVE_SLOTS; i++) {
        struct moving_slot *slot = &operation->move->slots[i];
        if (slot->awaits_roles) {
            slot->awaits_roles = false;
            step_close_take(slot);
        }
    }
    step_move_slot_send(operation);
}

struct error step_roles_describe_forgotten(const struct operation *operation)
{
    const struct step_move *move = operation->move;
    struct error error;
    error_set(&error,
        "%s has forgotten %s (CLUSTER FORGET), so clients can't access the keys that have moved. "
        "Run %s fix",
        step_node_name(operation, move->source), step_node_name(operation, move->target),
        client_command(operation->client, &operation->plan.nodes[move->target].address).text);
    return error;
}

static void step_roles_check_known(struct operation *operation, const struct model_view *view)
{
    struct step_move *move = operation->move;
    if (!move->crossing.begun ||
        model_view_find(view, &operation->plan.nodes[move->target].id, 0) != NULL)
        return;
    if (!move->failing) {
        text_print(move->failure, sizeof move->failure, "%s",
            step_roles_describe_forgotten(operation).text);
        move->failed_at = move->target;
    }
    move->failing = move->roles.replaced = true;
}

void step_roles_check_view(struct operation *operation, int node, const struct model_view *view)
{
    step_roles_check(operation, view, operation->move->source);
    step_roles_check(operation, view, operation->move->target);
    if (node == operation->move->source)
        step_roles_check_known(operation, view);
}

/* If a node doesn't answer, the commands of the move itself fail. */
static void step_roles_on_nodes(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct model_view view;
    struct bytes text;
    struct error wrong;
    if (error == NULL && reply_text(reply, &text) && model_view_parse(text, &view, &wrong)) {
        step_roles_check_view(operation, node, &view);
        model_view_free(&view);
    }
    step_roles_answered(operation);
}

static void step_roles_answered(struct operation *operation)
{
    struct move_roles *roles = &operation->move->roles;
    if (--roles->unanswered > 0)
        return;
    if (!roles->replaced && client_now() - roles->asked_at > FRESH_MS &&
        roles->rounds < STEP_TRIES) {
        step_roles_ask(operation);
        return;
    }
    roles->rounds = 0;
    roles->known_at = client_now();
    if (operation->move->atomic.busy)
        step_check_continue(operation);
    else
        step_roles_continue(operation);
}

static void step_roles_ask(struct operation *operation)
{
    static const struct bytes argv[] = { { "CLUSTER", 7 }, { "NODES", 5 } },
                              info[] = { { "INFO", 4 }, { "server", 6 } };
    struct step_move *move = operation->move;
    move->roles.unanswered = 4;
    move->roles.rounds++;
    move->roles.asked_at = client_now();
    step_ask_on(operation, move->source, STEP_NAMED_CONNECTION, 1, SOURCE_MS, step_roles_on_info,
        NULL, info, 2);
    step_ask(operation, move->target, 1, operation->options.request_ms, step_roles_on_info, NULL,
        info, 2);
    step_ask_on(operation, move->source, STEP_NAMED_CONNECTION, 1, SOURCE_MS, step_roles_on_nodes,
        NULL, argv, 2);
    step_ask(operation, move->target, 1, operation->options.request_ms, step_roles_on_nodes, NULL,
        argv, 2);
}

/* Whether slots are open, or source or target has a replica, and the move hasn't been stopped. */
static bool step_roles_can_change(const struct operation *operation)
{
    const struct step_move *move = operation->move;
    const struct plan_node *nodes = operation->plan.nodes;
    return !move->roles.replaced &&
           (move->busy > 0 || node_id_is_set(&nodes[move->source].replicas[0]) ||
               node_id_is_set(&nodes[move->target].replicas[0]));
}

/* An outdated view of a primary that has been emptied would look like a failover. */
static bool step_roles_is_seen_with_slots(const struct model *model, int node)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_view_line *line = model_find_line(model, i, node);
        if (!model->nodes[i]->replica && model->nodes[i]->contact == MODEL_ANSWERED &&
            line != NULL && line->node->range_count > 0)
            return true;
    }
    return false;
}

/* Adds the replicas that have joined since the plan was made. */
static void step_roles_add_replicas(struct operation *operation, int end)
{
    const struct model *model = operation->options.model;
    struct plan_node *planned = &operation->plan.nodes[end];
    for (size_t n = 0; n < model->node_count; n++) {
        const struct model_node *node = model->nodes[n];
        if (!node->replica || !node_id_equal(&node->primary, &planned->id))
            continue;
        size_t i = 0;
        while (i < PLAN_REPLICAS_MAX && node_id_is_set(&planned->replicas[i]) &&
               !node_id_equal(&planned->replicas[i], &node->id))
            i++;
        if (i < PLAN_REPLICAS_MAX && !node_id_is_set(&planned->replicas[i]) &&
            !step_roles_is_seen_with_slots(model, (int)n))
            planned->replicas[i] = node->id;
    }
}

bool step_roles_are_known(struct operation *operation)
{
    const struct step_move *move = operation->move;
    step_roles_add_replicas(operation, move->source);
    step_roles_add_replicas(operation, move->target);
    if (!step_roles_can_change(operation) || client_now() - move->roles.known_at < FRESH_MS)
        return true;
    if (move->roles.unanswered == 0)
        step_roles_ask(operation);
    return false;
}
