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
    bool is_partial; /* `finding` has only some of its slots */
};

/* --- what the user has accepted --- */

/* Whether all slots of the finding are in the set. */
bool plan_repair_has_all(const struct repair *repair, const struct slot_set *set);
/* Whether the user accepts that keys of all slots of the finding may be lost. */
bool plan_repair_accepts_all(const struct repair *repair);
/* The same. If not, the error says what would be lost: `why`. */
bool plan_repair_may_lose(const struct repair *repair, const char *why);
bool plan_repair_accepts_eviction(const struct repair *repair);

/* --- slots and their keys --- */

bool plan_repair_finish_move(const struct repair *repair);
bool plan_repair_move_keys(const struct repair *repair);
bool plan_repair_reveal_keys(const struct repair *repair);
bool plan_repair_second_owner(const struct repair *repair);
bool plan_repair_assign(const struct repair *repair);
/* Tells a node that the slots belong to `owner`. It keeps their keys. */
struct plan_step *plan_repair_add_give_up(
    const struct repair *repair, int from, int owner, const struct slot_set *slots);

/* --- nodes --- */

bool plan_repair_failover(const struct repair *repair);
bool plan_repair_epoch(const struct repair *repair);
bool plan_repair_meet(const struct repair *repair);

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
