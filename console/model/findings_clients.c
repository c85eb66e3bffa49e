/* What can be wrong with the clients of a node: too many, or too slow to read their replies. */
#include "console/model/findings.h"

#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/recovery_backup.h"

enum {
    NEARLY_PERCENT = 90,
    GROWING_MS = 8000,        /* plus growth in both earlier windows: a deployment is shorter */
    FULL_SOON_S = 3600,       /* at the current rate */
    BUFFERS_MS = 5000,        /* a single large value is transferred in less time */
    BUFFERS_LEAST = 32 << 20, /* bytes; less than this affects no node */
    BUFFERS_PART = 5,         /* a fifth of all memory */
};

static void findings_mark_rejecting(struct finding *finding)
{
    finding->severity = FINDING_PROBLEM;
    finding->clients = "new connections are refused";
}

/* The node has no room for slotctl's connection either, so its figures aren't known. */
static void findings_add_full(
    const struct finding_row *row, const struct model *model, struct findings *findings, int node)
{
    struct finding *finding = finding_add(findings, row, model, node, "%s rejects clients: %s",
        finding_node_name(model, node).text, finding_reason(model->nodes[node]));
    finding_advise(finding,
        "close some client connections: slotctl can't connect to raise maxclients. If a "
        "dashboard is still connected, repair it there");
    recovery_backup_advise_first(finding, model, node);
    findings_mark_rejecting(finding);
}

void findings_advise_on_full_primary(
    struct finding *finding, const struct model *model, int primary)
{
    finding_advise(finding,
        "close some client connections on %s, or raise its maxclients from a dashboard that is "
        "already connected",
        finding_node_name(model, primary).text);
    recovery_backup_advise_first(finding, model, primary);
}

static void findings_find_many_clients(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const struct model_figures *figures = &node->figures;
        int64_t rejected = finding_growth(
            node, figures->connections_rejected, node->earlier[0].connections_rejected);
        int64_t connections = model_node_count_connections(node);
        bool many = connections * 100 >= figures->clients_max * NEARLY_PERCENT;
        if (node->contact == MODEL_CLIENTS_FULL)
            findings_add_full(row, model, findings, i);
        /* Redis also counts clients that abort their TLS handshake as rejected. */
        if (!finding_has_figures(node) || figures->clients_max <= 0 || !many)
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s %s clients: %lld are connected, and maxclients is %lld",
            finding_node_name(model, i).text, rejected > 0 ? "rejects" : "will soon reject",
            (long long)connections, (long long)figures->clients_max);
        finding_set_repair(finding, model, REPAIR_MAXCLIENTS, MODEL_NOBODY);
        if (recovery_is_shielded_by_maxclients(model, i)) {
            finding_set_slots(finding, &node->slots);
            findings_advise_on_full_primary(finding, model, i);
        }
        if (rejected > 0)
            findings_mark_rejecting(finding);
    }
}

static void findings_find_growing_clients(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format from, to, window, left;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int64_t seconds = finding_clients_full_in(node);
        if (!finding_has_figures(node) || seconds < 0 || seconds > FULL_SOON_S)
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s: clients rose from %s to %s in %s; at this rate, maxclients is reached in %s",
            finding_node_name(model, i).text, format_count(&from, node->earlier[0].clients),
            format_count(&to, node->figures.clients), finding_window(&window, node),
            format_duration(&left, seconds * 1000));
        finding_set_repair(finding, model, REPAIR_TIMEOUT, MODEL_NOBODY);
    }
}

static void findings_find_buffers(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format buffers, all;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const struct model_figures *figures = &node->figures;
        bool of_replicas = figures->replica_memory > figures->client_memory;
        int64_t bytes = of_replicas ? figures->replica_memory : figures->client_memory;
        if (!finding_has_figures(node) || bytes < BUFFERS_LEAST ||
            bytes < figures->memory / BUFFERS_PART)
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s uses %s to buffer output for slow %s, out of %s in total",
            finding_node_name(model, i).text, format_bytes(&buffers, bytes),
            of_replicas ? "replicas" : "clients", format_bytes(&all, figures->memory));
        if (of_replicas)
            finding_advise(finding, "check the network and the load on its replicas");
        else
            finding_set_repair(finding, model, REPAIR_CLIENT_BUFFERS, MODEL_NOBODY);
    }
}

const struct finding_row findings_of_clients[] = {
    { "clients-nearly-full", FINDING_WARNING, 0, findings_find_many_clients,
        "nothing yet; at the limit, new connections are refused", FINDING_IN_CLIENTS },
    { "clients-growing", FINDING_WARNING, GROWING_MS, findings_find_growing_clients,
        "nothing yet; at the limit, new connections are refused", FINDING_IN_CLIENTS },
    { "large-buffers", FINDING_WARNING, BUFFERS_MS, findings_find_buffers,
        "nothing yet; when memory is full, writes fail or keys are evicted", FINDING_IN_CLIENTS },
    { NULL },
};
