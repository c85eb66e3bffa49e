/* How the files plan_repair*.c make the plan of one repair. A function adds the steps, or sets the
 * error: what keeps the repair from being done, and what would help. */
#ifndef CONSOLE_OPERATION_PLAN_REPAIR_H
#define CONSOLE_OPERATION_PLAN_REPAIR_H

#include "console/operation/plan.h"

struct repair {
    const struct model *model;
    const struct finding *finding;
    struct plan_loss accepted;
    bool uncounted; /* keys are counted only if the user wants the repair */
    struct plan *plan;
    struct error *error;
};

/* --- commands to the finding's node --- */

bool plan_repair_unpause(const struct repair *repair);
bool plan_repair_kill(const struct repair *repair);
bool plan_repair_save(const struct repair *repair);

/* --- directives --- */

bool plan_repair_maxmemory(const struct repair *repair);
bool plan_repair_maxclients(const struct repair *repair);
bool plan_repair_client_buffers(const struct repair *repair);
bool plan_repair_min_replicas(const struct repair *repair);
bool plan_repair_setting(const struct repair *repair);
bool plan_repair_timeout(const struct repair *repair);
bool plan_repair_backlog(const struct repair *repair);

/* --- replicas --- */

bool plan_repair_replica(const struct repair *repair);
bool plan_repair_copy(const struct repair *repair);
bool plan_repair_login(const struct repair *repair);

/* --- load and memory --- */

bool plan_repair_load(const struct repair *repair);
bool plan_repair_hot_slot(const struct repair *repair);
/* Moves slots of the finding's node, which must be in the model, to primaries with more free
 * memory. False, without an error: they have no room either. */
bool plan_repair_share_memory(const struct repair *repair);

#endif
