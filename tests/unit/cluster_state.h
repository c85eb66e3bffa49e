/* What the tests in cluster_state*.c share: conditions to run a simulation until. */
#ifndef TESTS_UNIT_CLUSTER_STATE_H
#define TESTS_UNIT_CLUSTER_STATE_H

#include "tests/support/simulation.h"

enum { TIMEOUT = SIM_TIMEOUT };

static inline bool node_leads(struct sim *sim, void *node)
{
    return sim_owns_slots(sim, *(const unsigned *)node);
}

static inline bool old_primary_follows(struct sim *sim, void *context)
{
    (void)context;
    return !cluster_is_primary(sim_cluster(sim, 0));
}

#endif
