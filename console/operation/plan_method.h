/* Whether a move of slots is atomic, or uses MIGRATE. */
#ifndef CONSOLE_OPERATION_PLAN_METHOD_H
#define CONSOLE_OPERATION_PLAN_METHOD_H

#include "console/model/migration_job.h"
#include "console/operation/plan.h"

struct plan_method {
    enum migration_commands commands; /* MIGRATION_NONE: the keys move with MIGRATE */
    bool from_slotd, to_slotd;        /* whether source and target are slotd */
};

/* The method for a step of the kind PLAN_MOVE, as far as the model knows. If it is MIGRATE, `why`
 * is set to the reason, as a clause. `why` may be NULL. */
struct plan_method plan_method_choose(const struct plan *plan, const struct plan_step *step,
    const struct model *model, struct error *why);

/* Sets plan->method. */
void plan_method_describe(struct plan *plan, const struct model *model);
/* Warns if a failover of a target could delete keys moved with MIGRATE; see open_slots.h. */
void plan_method_note_risks(struct plan *plan, const struct model *model);

#endif
