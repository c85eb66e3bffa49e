/* Uses a node's CLIENT LIST to detect other programs that are moving slots. */
#ifndef CONSOLE_OPERATION_STEP_MOVE_OTHERS_H
#define CONSOLE_OPERATION_STEP_MOVE_OTHERS_H

#include "console/operation/plan.h"

/* Adds a note to the plan if another slotctl is currently moving slots of this step. clients:
 * CLIENT LIST of the node from which they move. */
void step_move_others_note(struct plan *plan, const struct plan_step *step, struct bytes clients);

/* The name of a connection to a primary during its failover, unless all nodes run slotd. If an end
 * of a move fails over, Redis and Valkey can lose keys, refuse commands, or crash. So a failover
 * and a move each name a connection first, and then look for the other's. So do two failovers,
 * because both replicas could win. */
#define STEP_OTHERS_HANDS_OVER "slotctl-hands-over"
/* The same for a node that is about to be reset, and a move to that node. */
#define STEP_OTHERS_RESETS "slotctl-resets"

/* One line of CLIENT LIST. */
struct other {
    struct bytes address, name, command;
    int64_t id, idle; /* idle: seconds */
};

/* Takes the next line off the text; false: there is none. */
bool step_others_next(struct bytes *text, struct other *other);
/* Whether a slotctl gives slots of this node to another one, or gives it slots of others. */
bool step_others_gives(const struct other *other, struct slot_set *slots);
bool step_others_receives(const struct other *other);
/* Whether a slotctl is replacing this node with its replica. */
bool step_others_hands_over(const struct other *other);
/* Whether a slotctl is resetting this node. */
bool step_others_resets(const struct other *other);
/* Whether a slotctl other than this process moves slots from or to this node. */
bool step_others_is_foreign_move(const struct other *other);
/* Whether the last command of the connection moves slots, was sent in the last seconds, and isn't
 * slotctl's. */
bool step_others_moves(const struct other *other, int64_t seconds);
/* Whether the other slotctl gives way to this one if they conflict. Both reach the same result, on
 * any node. */
bool step_others_yields(const struct other *other);

#endif
