#include "console/model/clocks.h"

#include "console/model/format.h"
#include <stdlib.h>

/* By how many ms the node's clock is ahead of that of `other`; negative if it is behind. Returns 0
 * up to CLOCKS_APART_MS, or if either clock is unknown. */
static int64_t clocks_lead(const struct model_node *node, const struct model_node *other)
{
    int64_t ms = node->clock_ahead - other->clock_ahead;
    bool are_known = node->figures.clock_us > 0 && other->figures.clock_us > 0;
    return are_known && llabs(ms) > CLOCKS_APART_MS ? ms : 0;
}

static bool clocks_has_expiring_data(const struct model_node *node)
{
    return node->figures.expires > 0 || node->figures.expiring_hashes > 0;
}

bool clocks_sync_loses_more(const struct model_node *replica, const struct model_node *primary)
{
    return finding_has_figures(primary) && 2 * primary->figures.keys < replica->figures.keys;
}

/* Expiry times come from the primary's clock. That may be unknown, so the majority counts as well,
 * and our own clock has a vote. */
bool clocks_expire_early(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    int votes = node->clock_ahead > CLOCKS_APART_MS ? 1 : -1;
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i] != node && model->nodes[i]->figures.clock_us > 0)
            votes += clocks_lead(node, model->nodes[i]) > 0 ? 1 : -1;
    int primary = model_find_id(model, &node->primary);
    bool leads_primary = primary != MODEL_NOBODY && clocks_lead(node, model->nodes[primary]) > 0 &&
                         !clocks_sync_loses_more(node, model->nodes[primary]);
    return (votes > 0 || leads_primary) && clocks_has_expiring_data(node);
}

/* A clock that is behind deletes nothing, but MIGRATE converts expiry times to it, so the keys
 * would expire early once it is corrected. And during a move, any key may get an expiry. */
bool clocks_check_move(const struct model *model, int target, int source, struct error *error)
{
    struct format apart;
    int64_t ms = clocks_lead(model->nodes[target], model->nodes[source]);
    return ms == 0 ||
           error_set(error,
               "the clocks of %s and %s differ by %s, so data with an expiry could be deleted too "
               "early. Synchronize them first",
               finding_node_name(model, target).text, finding_node_name(model, source).text,
               format_duration(&apart, llabs(ms)));
}

bool clocks_check_successor(const struct model *model, int node, int primary, struct error *error)
{
    return clocks_lead(model->nodes[node], model->nodes[primary]) < 0 ||
           !clocks_has_expiring_data(model->nodes[primary]) ||
           clocks_check_move(model, node, primary, error);
}
