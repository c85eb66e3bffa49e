/* A plan checks that its keys fit below the maxmemory of their target, but its sizes are estimates,
 * and clients and other moves use that room, too. So if the target evicts keys, and the user hasn't
 * accepted that:
 *
 * - It receives one move at a time (step_move_crossing.c).
 * - The plan's check is repeated before each step. A step that fails here leaves no slot open.
 * - Each MIGRATE and each atomic batch has to fit into a budget: the memory that the target had left
 *   when it was last asked. It is charged several times its size, so a target that is nearly full is
 *   asked every time. */
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/capacity.h"
#include "console/model/format.h"
#include "console/operation/step_move.h"

enum {
    LOOK_MS = 5,
    RESERVE = 128 * 1024, /* bytes that stay free, for the buffers of connections */
    CHARGE = 16,          /* times its size is taken from the budget for what is sent */
    BUDGET_MS = 500,      /* after this long, clients may have used the room */
    UNUSED_MS = 5000,     /* the same for a budget that is waiting for other checks */
};

bool step_room_is_limited(const struct operation *operation)
{
    const struct model_node *target = step_node_in_model(operation, operation->move->target);
    return !plan_accepts_eviction(&operation->plan, operation->move->target) && target != NULL &&
           capacity_find_room(target, target->figures.memory_max, true) == CAPACITY_EVICTS;
}

/* --- before a step --- */

/* If the target has some of the slots already, the size in the plan is too high. */
static void step_room_decide(struct operation *operation)
{
    struct step_move *move = operation->move;
    const struct model *model = operation->options.model;
    const struct model_node *target = step_node_in_model(operation, move->target);
    struct error why;
    if (target != NULL && target->figures_at <= move->room.poll.asked_at &&
        model->rounds < move->room.poll.rounds) {
        step_later(operation, LOOK_MS, step_room_decide);
    } else if (target != NULL &&
               !slot_set_overlaps(&target->slots, step_current(operation)->slots) &&
               plan_step_would_evict(&operation->plan, step_current(operation), model, &why)) {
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
    operation->move->room = (struct move_room){ .poll = step_poll_nodes(operation), .next = next };
    step_later(operation, LOOK_MS, step_room_decide);
}

/* --- while keys are sent --- */

int64_t step_room_estimate(const struct operation *operation, unsigned slot, int64_t keys)
{
    const struct model_node *target = step_node_in_model(operation, operation->move->target);
    return keys * (step_batch_estimate(operation, slot) + CAPACITY_KEY_OVERHEAD) +
           (target != NULL && keys > 0 ? capacity_slot_overhead(target) : 0);
}

static void step_room_on_info(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_room *room = &operation->move->room;
    struct bytes info, policy;
    room->is_asking = false;
    room->is_unused = true;
    room->measured_at = client_now();
    room->is_known = error == NULL && reply_text(reply, &info);
    room->budget = 0;
    if (room->is_known) {
        int64_t max = reply_field_number(info, "maxmemory", 0);
        bool evicts = max > 0 && !(reply_field(info, "maxmemory_policy", &policy) &&
                                     bytes_is(policy, "noeviction"));
        room->budget = !evicts
                           ? INT64_MAX
                           : max - reply_field_number(info, "used_memory", 0) +
                                 reply_field_number(info, "mem_not_counted_for_evict", 0) - RESERVE;
    }
    room->next(operation);
}

enum room_answer step_room_ask(struct operation *operation, int64_t bytes,
    void (*again)(struct operation *operation), struct error *why)
{
    struct move_room *room = &operation->move->room;
    struct format size;
    if (room->is_asking)
        return ROOM_ASKING;
    if (bytes == 0 || !step_room_is_limited(operation))
        return ROOM_ENOUGH;
    bytes += capacity_backlog_growth(step_node_in_model(operation, operation->move->target), bytes);
    int64_t age = client_now() - room->measured_at;
    bool is_exact = room->is_unused && age < UNUSED_MS;
    if (is_exact ? room->budget >= bytes : age < BUDGET_MS && room->budget >= CHARGE * bytes)
        return ROOM_ENOUGH;
    if (!is_exact) {
        room->is_asking = true;
        room->next = again;
        step_ask_words(
            operation, operation->move->target, step_room_on_info, NULL, "INFO", "memory", NULL);
        return ROOM_ASKING;
    }
    if (room->is_known)
        error_set(why,
            "the target is too close to its maxmemory for the next keys (about %s), and may "
            "evict others. Raise its maxmemory before you continue",
            format_bytes(&size, bytes));
    else
        error_set(why, "the target doesn't answer INFO, so it may have to evict keys");
    return ROOM_LACKING;
}

void step_room_use(struct operation *operation, int64_t bytes)
{
    operation->move->room.budget -= CHARGE * bytes;
    operation->move->room.is_unused = false;
}
