/* Failovers as parts of other plans. */
#ifndef CONSOLE_OPERATION_PLAN_FAILOVER_H
#define CONSOLE_OPERATION_PLAN_FAILOVER_H

#include "console/model/recovery.h"
#include "console/operation/plan.h"

/* What to do so that this replica's primary comes back, or is replaced. A takeover is named only
 * where no replica can be elected. */
struct finding_text plan_failover_advice(const struct model *model, int replica);
/* plan_failover where the user has accepted that a replica that is down may have more keys, that
 * keys may be evicted, and that an election in another shard may lose some. least: what the replica
 * that takes over must have regardless. */
bool plan_failover_lossy(const struct model *model, int node, enum plan_failover_mode mode,
    enum recovery_copy least, struct plan *plan, struct error *error);
/* Fails if the plan needs --accept-loss (see recovery.h), and was made without it. The model is the
 * one that it was made from. */
bool plan_failover_check_consent(
    const struct model *model, const struct plan *plan, struct error *error);

/* Adds a note for each node of the primary's shard that may be unable to replicate from its
 * successor, and one if too few of them are running for its min-replicas-to-write. `leaving` isn't
 * considered, and may be MODEL_NOBODY. All are indexes in the model. */
void plan_failover_note_followers(
    struct plan *plan, const struct model *model, int primary, int successor, int leaving);

/* Continues the warning that a primary may exit. */
extern const char plan_failover_restart_risk[];

#endif
