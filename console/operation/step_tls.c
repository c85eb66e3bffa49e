/* The steps of plan_tls.c. Each is a CONFIG SET and a CONFIG REWRITE on one node. A node that has
 * switched must reach all others before its change is saved. If it can't, for example because they
 * don't trust its certificate, it is switched back before they would consider it failed. */
#include "console/client/reply.h"
#include "console/operation/step.h"
#include <stdio.h>

enum {
    LOOK_MS = 50,
    FAILURES_MAX = 10, /* a node tries to connect ten times per second */
};

static void step_tls_fail(struct operation *operation, int node, const char *why)
{
    step_write_resume(operation, node);
    step_end(operation, OPERATION_FAILED, "%s: %.400s", step_node_name(operation, node), why);
}

/* In a container the file is often read-only, and is changed by other means. */
static void step_tls_on_rewritten(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply == NULL) {
        step_tls_fail(operation, node, error);
        return;
    }
    if (error != NULL && step_current(operation)->kind == PLAN_TLS_FINISH)
        step_log(operation,
            "warning: %s can't save its configuration (%.150s); before it restarts, write its "
            "port, tls-port, cluster-port, tls-cluster and tls-replication there yourself",
            step_node_name(operation, node), error);
    step_done(operation);
}

static void step_tls_rewrite(struct operation *operation, int node)
{
    step_ask_words(operation, node, step_tls_on_rewritten, NULL, "CONFIG", "REWRITE", NULL);
}

static void step_tls_on_set(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (error != NULL)
        step_tls_fail(operation, node, error);
    else
        step_tls_rewrite(operation, node);
}

/* --- switching --- */

static void step_tls_switch(struct operation *operation, bool on, step_on_reply *on_reply)
{
    const char *value = on ? "yes" : "no";
    step_ask_words(operation, step_current(operation)->node, on_reply, NULL, "CONFIG", "SET",
        "tls-cluster", value, "tls-replication", value, NULL);
}

static void step_tls_on_switched_back(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    char why[400];
    snprintf(why, sizeof why,
        "%.120s, and %s%.80s; see its log for the cause. The cluster bus still accepts plain "
        "connections, until \"tls on\" or \"tls off\" has finished",
        operation->disagreement, error == NULL ? "was switched back" : "can't be switched back: ",
        error == NULL ? "" : error);
    step_tls_fail(operation, node, why);
}

/* Whether the node has all connections of the new kind. If not, writes what is missing. */
static bool step_tls_is_connected(struct operation *operation, struct bytes info)
{
    bool tls = operation->plan.tls;
    const char *how = tls ? "with TLS" : "without TLS";
    int64_t peers = reply_field_number(info, tls ? "bus_peers_tls" : "bus_peers_plain", 0);
    struct bytes role, link;
    if (peers < (int64_t)operation->plan.node_count - 1) {
        snprintf(operation->disagreement, sizeof operation->disagreement,
            "it has reached only %lld of the %zu other nodes %s", (long long)peers,
            operation->plan.node_count - 1, how);
        return false;
    }
    snprintf(operation->disagreement, sizeof operation->disagreement,
        "it could not replicate from its primary %s", how);
    return (reply_field(info, "role", &role) && bytes_is(role, "master")) ||
           (reply_field(info, "master_link_transport", &link) &&
               bytes_is(link, tls ? "tls" : "plain") &&
               (reply_field_number(info, "master_sync_in_progress", 0) == 1 ||
                   (reply_field(info, "master_link_status", &link) && bytes_is(link, "up"))));
}

static void step_tls_look(struct operation *operation);

static void step_tls_on_info(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes info;
    if (error != NULL || !reply_text(reply, &info)) {
        step_tls_fail(operation, node, error != NULL ? error : "unexpected reply");
        return;
    }
    int64_t failures = reply_field_number(info, "tls_failed_connections", 0);
    if (operation->tls_failures < 0)
        operation->tls_failures = failures;
    if (step_tls_is_connected(operation, info))
        step_tls_rewrite(operation, node);
    else if ((operation->plan.tls && failures - operation->tls_failures >= FAILURES_MAX) ||
             client_now() - operation->step_started > operation->options.wait_ms)
        step_tls_switch(operation, !operation->plan.tls, step_tls_on_switched_back);
    else
        step_later(operation, LOOK_MS, step_tls_look);
}

static void step_tls_look(struct operation *operation)
{
    step_ask_words(operation, step_current(operation)->node, step_tls_on_info, NULL, "INFO", "tls",
        "replication", NULL);
}

static void step_tls_on_switched(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    operation->tls_failures = -1;
    if (error != NULL)
        step_tls_fail(operation, node, error);
    else
        step_tls_look(operation);
}

void step_tls(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    char port[24];
    snprintf(port, sizeof port, "%llu", (unsigned long long)step->count);
    if (step->kind == PLAN_TLS_SWITCH)
        step_tls_switch(operation, operation->plan.tls, step_tls_on_switched);
    else if (step->kind == PLAN_TLS_OPEN_PORT)
        step_ask_words(operation, step->node, step_tls_on_set, NULL, "CONFIG", "SET",
            step->directive, port, NULL);
    else
        step_ask_words(operation, step->node, step_tls_on_set, NULL, "CONFIG", "SET",
            "tls-cluster-transition", step->kind == PLAN_TLS_PREPARE ? "yes" : "no", NULL);
}
