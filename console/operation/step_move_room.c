/* A plan checks that its keys fit below the maxmemory of their target, but clients and other moves
 * can use up that room before a step begins. So if the target evicts keys, and the user hasn't
 * accepted that, it receives one move at a time (step_move_crossing.c), and its memory is measured
 * again immediately before each. */
#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/poll.h"
#include "console/operation/step_move.h"

enum { LOOK_MS = 5 };

bool step_room_is_limited(const struct operation *operation)
{
    const struct model_node *target = step_node_in_model(operation, operation->move->target);
    return !plan_accepts_eviction(&operation->plan) && target != NULL &&
           capacity_find_room(target, target->figures.memory_max, true) == CAPACITY_EVICTS;
}

static void step_room_decide(struct operation *operation)
{
    struct step_move *move = operation->move;
    const struct model *model = operation->options.model;
    const struct model_node *target = step_node_in_model(operation, move->target);
    struct error why;
    if (target != NULL && target->figures_at <= move->room.asked_at &&
        model->rounds < move->room.rounds) {
        step_later(operation, LOOK_MS, step_room_decide);
    } else if (plan_step_would_evict(&operation->plan, step_current(operation), model, &why)) {
        text_print(move->failure, sizeof move->failure,
            "%.300s. Its memory use has grown since the plan was made; raise its maxmemory before "
            "you continue",
            why.text);
        move->failed_at = move->target;
        move->failing = true;
        step_move_begin(operation);
    } else {
        move->room.next(operation);
    }
}

void step_room_check(struct operation *operation, void (*next)(struct operation *operation))
{
    if (!step_room_is_limited(operation)) {
        next(operation);
        return;
    }
    operation->move->room = (struct move_room){ .asked_at = client_now(),
        .rounds = model_poll_request_round(operation->options.model),
        .next = next };
    step_later(operation, LOOK_MS, step_room_decide);
}
