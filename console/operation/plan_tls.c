/* Switches TLS between the nodes on or off in three rounds: all nodes accept both kinds of
 * connections; one node at a time reconnects with the new kind; all refuse the old kind. Steps that
 * are done already are left out, so the same command continues an interrupted run, and the opposite
 * one undoes it. */
#include "console/model/model.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_text.h"
#include <stdio.h>

static bool plan_tls_is_switched(const struct plan_tls_node *node, bool on)
{
    return node->cluster == on && node->replication == on;
}

static struct plan_step *plan_tls_add_step(struct plan *plan, enum plan_step_kind kind, size_t node)
{
    struct plan_step *step = plan_add_step(plan, kind, (int)node, PLAN_NO_NODE);
    snprintf(step->value, sizeof step->value, "%s", plan->tls ? "yes" : "no");
    return step;
}

static bool plan_tls_open_port(
    struct plan *plan, const struct plan_tls_node *nodes, size_t index, struct error *error)
{
    const struct plan_tls_node *node = &nodes[index];
    const char *directive = plan->tls ? "tls-port" : "port", *name = plan->nodes[index].name;
    if ((plan->tls ? node->tls_port : node->port) != 0)
        return true;
    int port =
        plan->tls ? (int)node->port + plan->port_offset : (int)node->tls_port - plan->port_offset;
    if (port < 1 || port > UINT16_MAX)
        return error_set(
            error, "%s would get %s %d: choose another --port-offset", name, directive, port);
    for (size_t i = 0; i < plan->node_count; i++)
        if (strcmp(plan->nodes[i].announced.ip, plan->nodes[index].announced.ip) == 0 &&
            (port == (int)nodes[i].port || port == (int)nodes[i].tls_port ||
                port == plan->nodes[i].announced.bus_port))
            return error_set(error,
                "%s would get %s %d, which %s already uses: choose another --port-offset", name,
                directive, port, plan->nodes[i].name);
    struct plan_step *step = plan_tls_add_step(plan, PLAN_TLS_OPEN_PORT, index);
    snprintf(step->directive, sizeof step->directive, "%s", directive);
    step->count = (uint64_t)port;
    return true;
}

/* Primaries come first: by reconnecting, they tell their replicas the new port at once. */
static void plan_tls_add_switches(struct plan *plan, const struct plan_tls_node *nodes)
{
    for (int replicas = 0; replicas < 2; replicas++)
        for (size_t i = 0; i < plan->node_count; i++)
            if (plan->nodes[i].primary != replicas && !plan_tls_is_switched(&nodes[i], plan->tls))
                plan_tls_add_step(plan, PLAN_TLS_SWITCH, i);
}

static void plan_tls_add_notes(struct plan *plan, const struct plan_tls_node *nodes, bool switches)
{
    bool has_old_port = false;
    for (size_t i = 0; i < plan->node_count; i++)
        has_old_port |= (plan->tls ? nodes[i].port : nodes[i].tls_port) != 0;
    if (switches)
        plan_note(plan, "clients stay connected, but a message that is published while a node "
                        "reconnects may not reach the other nodes");
    if (plan->step_count > 0)
        plan_note(plan, "each node saves the changes in its configuration file (CONFIG REWRITE)");
    if (has_old_port)
        plan_note(plan,
            "the %s ports stay open; when all clients have moved, close them over a %s connection: "
            "slotctl call CONFIG SET %s 0, then slotctl call CONFIG REWRITE",
            plan->tls ? "plain" : "TLS", plan->tls ? "TLS" : "plain",
            plan->tls ? "port" : "tls-port");
}

bool plan_tls(const struct model *model, const struct plan_tls_node *nodes, size_t count, bool on,
    int port_offset, struct plan *plan, struct error *error)
{
    *plan = (struct plan){ .kind = PLAN_TLS, .seconds = -1, .tls = on, .port_offset = port_offset };
    bool switches = false, ok = true;
    for (size_t i = 0; i < count && ok; i++) {
        int index = model_find_id(model, &nodes[i].id);
        ok = index != MODEL_NOBODY ||
             error_set(error, "node %s has just left the cluster: try again", nodes[i].id.text);
        if (ok)
            plan_add_node(plan, model, index);
        switches |= !plan_tls_is_switched(&nodes[i], on);
    }
    for (size_t i = 0; i < count && ok; i++)
        ok = plan_tls_open_port(plan, nodes, i, error);
    if (!ok) {
        plan_free(plan);
        return false;
    }
    for (size_t i = 0; i < count && switches; i++)
        if (!nodes[i].transition)
            plan_tls_add_step(plan, PLAN_TLS_PREPARE, i);
    plan_tls_add_switches(plan, nodes);
    for (size_t i = 0; i < count; i++)
        if (switches || nodes[i].transition)
            plan_tls_add_step(plan, PLAN_TLS_FINISH, i);
    plan_tls_add_notes(plan, nodes, switches);
    return true;
}

static void plan_tls_write_summary(const struct plan *plan, struct buffer *out)
{
    const char *state = plan->tls ? "on" : "off";
    if (plan->step_count == 0)
        buffer_printf(out, "nothing to do: TLS between the nodes is already %s", state);
    else
        buffer_printf(out, "switch TLS %s for the cluster bus and replication of %zu node%s", state,
            plan->node_count, plan->node_count == 1 ? "" : "s");
}

static void plan_tls_write_command(const struct plan *plan, struct buffer *out)
{
    buffer_printf(out, "tls %s", plan->tls ? "on" : "off");
    if (plan->port_offset != PLAN_PORT_OFFSET)
        buffer_printf(out, " --port-offset %d", plan->port_offset);
}

const struct plan_texts plan_tls_texts = { "tls", plan_tls_write_summary, plan_tls_write_command };
