/* Nodes that are healthy but can't be reached: their addresses have changed or don't work from
 * here, or there are too many of them. */
#include "console/model/findings.h"

#include "console/model/model.h"
#include "console/model/recovery_backup.h"

/* Whether this node has never been reached, although the node that answers has a link to it. */
static bool findings_is_out_of_reach(const struct model *model, int from, int about)
{
    int64_t age;
    const struct model_node *node = model->nodes[about];
    return node->heard_at == 0 && node->contact >= MODEL_NO_ANSWER &&
           model_opinion(model, from, about, &age) == MODEL_THINKS_OK;
}

/* The only node that has ever answered; MODEL_NOBODY: there are several, or none. */
static int findings_only_answering(const struct model *model)
{
    int only = MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++) {
        if (model->nodes[i]->heard_at == 0)
            continue;
        if (only != MODEL_NOBODY)
            return MODEL_NOBODY;
        only = i;
    }
    return only;
}

/* All other findings about these nodes result from not being able to reach them. */
static void findings_explain_by_reach(
    const struct model *model, struct findings *findings, int from, const struct finding *cause)
{
    for (size_t i = 0; i < findings->total; i++) {
        struct finding *finding = findings->items[i];
        int about =
            node_id_is_set(&finding->node) ? model_find_id(model, &finding->node) : MODEL_NOBODY;
        if (finding != cause && about != MODEL_NOBODY &&
            findings_is_out_of_reach(model, from, about))
            finding->cause = cause;
    }
}

static void findings_find_out_of_reach(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    int from = findings_only_answering(model), first = MODEL_NOBODY;
    unsigned count = 0;
    for (int i = 0; from != MODEL_NOBODY && i < (int)model->node_count; i++) {
        if (findings_is_out_of_reach(model, from, i)) {
            first = first == MODEL_NOBODY ? i : first;
            count++;
        }
    }
    if (count == 0)
        return;
    const struct address *address = &model->nodes[first]->address;
    struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY,
        "only %s can be reached from here: the address%s that %u other node%s announce%s (%s:%u%s) "
        "do%s not work",
        finding_node_name(model, from).text, count == 1 ? "" : "es", count, count == 1 ? "" : "s",
        count == 1 ? "s" : "", address->ip, address->port, count == 1 ? "" : " ...",
        count == 1 ? "es" : "");
    finding_advise(finding,
        "if the nodes run in containers or behind a tunnel, map each address: --map "
        "%s:%u=HOST:PORT",
        address->ip, address->port);
    findings_explain_by_reach(model, findings, from, finding);
}

/* Whether the node doesn't answer us at the address that another node has for it. */
static bool findings_is_elsewhere(const struct model_node *node, const struct address *known)
{
    return !address_equal(known, &node->address) &&
           (!address_equal(known, &node->announced) ||
               node->at_announced != MODEL_ANNOUNCED_NO_FAULT);
}

/* Whether the node answers us, but has no link to or from any other that does. */
static bool findings_is_isolated(const struct model *model, int index)
{
    int64_t age;
    if (index == MODEL_NOBODY || !model->nodes[index]->member ||
        model->nodes[index]->contact != MODEL_ANSWERED || model_is_reached(model, index))
        return false;
    for (int i = 0; i < (int)model->node_count; i++)
        if (model->nodes[i]->contact == MODEL_ANSWERED &&
            model_opinion(model, index, i, &age) == MODEL_THINKS_OK)
            return false;
    return true;
}

/* An outdated address that another node lists for this one; or NULL. */
static const struct address *findings_find_old_address(const struct model *model, int index)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_view_line *line =
            i != index && model->nodes[i]->contact == MODEL_ANSWERED
                ? model_find_line(model, i, index)
                : NULL;
        if (line != NULL && line->node->address.port != 0 &&
            findings_is_elsewhere(model->nodes[index], &line->node->address))
            return &line->node->address;
    }
    return NULL;
}

/* A node with a new address tells the others, but only if it can still reach one of them. A replica
 * that reaches most primaries before its own does can be elected, so the order matters. */
static void findings_find_changed_addresses(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    const struct address *old = NULL;
    int moved = MODEL_NOBODY;
    unsigned isolated = 0;
    for (int i = 0; i < (int)model->node_count; i++) {
        if (!findings_is_isolated(model, i))
            continue;
        isolated++;
        if (old == NULL && (old = findings_find_old_address(model, i)) != NULL)
            moved = i;
    }
    if (old == NULL || isolated < 2)
        return;
    struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY,
        "%u nodes are isolated, probably because their addresses have changed: for example, %s is "
        "still listed at %s:%u",
        isolated, finding_node_name(model, moved).text, old->ip, old->port);
    finding_advise(finding,
        "run CLUSTER MEET NEW-IP PORT on each primary for each other primary. Only when all "
        "primaries are connected, do the same between them and the replicas; otherwise an outdated "
        "replica can be elected. If the addresses haven't changed, check the cluster bus ports");
    recovery_backup_advise_first(finding, model, MODEL_NOBODY);
    for (size_t i = 0; i < findings->total; i++) {
        struct finding *other = findings->items[i];
        if (other->cause == NULL && other->row->place == FINDING_IN_GOSSIP &&
            node_id_is_set(&other->node) &&
            findings_is_isolated(model, model_find_id(model, &other->node)))
            other->cause = finding;
    }
}

static void findings_find_not_asked(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    int first = MODEL_NOBODY;
    unsigned count = 0;
    for (int i = 0; i < (int)model->node_count; i++) {
        if (model->nodes[i]->contact == MODEL_NOT_ASKED && model->nodes[i]->trouble[0] != '\0') {
            first = first == MODEL_NOBODY ? i : first;
            count++;
        }
    }
    if (count > 0)
        finding_advise(
            finding_add(findings, row, model, MODEL_NOBODY, "%u of %zu nodes can't be polled: %s",
                count, model->node_count, finding_reason(model->nodes[first])),
            "%s", finding_not_asked_advice);
}

const struct finding_row findings_of_reach[] = {
    { "nodes-not-asked", FINDING_WARNING, 0, findings_find_not_asked,
        "nothing: the limit applies only to slotctl", FINDING_IN_GOSSIP },
    { "addresses-changed", FINDING_PROBLEM, FINDINGS_GOSSIP_MS, findings_find_changed_addresses,
        "commands fail with CLUSTERDOWN or are redirected to the old addresses",
        FINDING_IN_GOSSIP },
    { "nodes-out-of-reach", FINDING_WARNING, 0, findings_find_out_of_reach,
        "nothing, if they are on the same network as the nodes", FINDING_IN_GOSSIP },
    { NULL },
};
