/* Keeps a replica from being elected until it has the data of its new primary: see
 * plan_add_replicate. If the operation ends before that, failover stays disabled. */
#include "console/client/reply.h"
#include "console/model/permission.h"
#include "console/operation/step.h"

void step_election_warn_of_denial(struct operation *operation, const char *name)
{
    step_log(operation,
        "warning: %s refuses CONFIG SET, so it can take over without the keys if its primary "
        "fails during the full sync",
        name);
}

void step_election_warn_of_bar(struct operation *operation, const char *name)
{
    step_log(operation,
        "warning: %s keeps cluster-replica-no-failover yes so that it can't be elected "
        "before it has the keys. A restart clears this setting. Once the replica is in "
        "sync, re-enable failover with CONFIG SET cluster-replica-no-failover no",
        name);
}

static void step_election_on_set(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    bool bars = step_current(operation)->kind == PLAN_BAR_ELECTION;
    if (reply_is_ok(reply)) {
        operation->plan.nodes[node].is_barred = bars;
        step_done(operation);
    } else if (bars && permission_is_denial(reply)) {
        step_election_warn_of_denial(operation, step_node_name(operation, node));
        step_done(operation);
    } else {
        step_setup_fail(operation, node, error != NULL ? error : "unexpected reply");
    }
}

void step_election(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    bool bars = step->kind == PLAN_BAR_ELECTION;
    if (bars || operation->plan.nodes[step->node].is_barred)
        step_ask_words(operation, step->node, step_election_on_set, NULL, "CONFIG", "SET",
            "cluster-replica-no-failover", bars ? "yes" : "no", NULL);
    else
        step_done(operation);
}

void step_election_report(struct operation *operation)
{
    for (int i = 0; i < (int)operation->plan.node_count; i++)
        if (operation->plan.nodes[i].is_barred)
            step_election_warn_of_bar(operation, step_node_name(operation, i));
}
