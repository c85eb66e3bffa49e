#include "console/model/old_views.h"

#include "common/text.h"
#include "console/model/findings.h"
#include "console/model/format.h"
#include "console/model/lost_keys.h"
#include "console/model/takeover.h"
#include <string.h>
#include <sys/param.h>

static bool old_views_may_have_run_since(const struct model_node *node, int64_t age_ms)
{
    return model_node_responds(node) &&
           (!finding_has_figures(node) || (node->figures.uptime + 1) * 1000 > age_ms);
}

/* A lower epoch is always the older one. Slots can also move without a new epoch, so a view with the
 * same epoch and other slots may be either older or newer than slotctl's state. */
static bool old_views_have_missed(const struct model *model, const struct model_node *node)
{
    const struct model_last_seen *seen = &node->last_seen;
    if (!model_node_is_lost(node) || seen->config_epoch == 0)
        return false;
    bool was_primary = seen->slots > 0 && !seen->is_replica;
    bool has_other_slots = node->config_epoch == seen->config_epoch && node->slot_count > 0 &&
                           !(was_primary && lost_keys_has_same_slots(seen, node));
    bool has_old_epoch =
        node->config_epoch < seen->config_epoch && (was_primary || node->slot_count > 0);
    if (!has_old_epoch && !has_other_slots)
        return false;
    /* A dismissal counts only if it came after the outage. */
    int64_t age = model->merged_wall - MAX(seen->wall, model->log.dismissed);
    for (size_t i = 0; i < model->node_count; i++)
        if (old_views_may_have_run_since(model->nodes[i], age))
            return false;
    return !takeover_can_be_elected(model, node);
}

int old_views_find_missed(const struct model *model)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (old_views_have_missed(model, model->nodes[i]))
            return i;
    return MODEL_NOBODY;
}

struct finding_text old_views_describe(const struct model *model, int missed)
{
    const struct model_node *node = model->nodes[missed];
    struct finding_text text;
    text_print(text.text, sizeof text.text,
        "the running nodes may have missed a failover or a slot move: %s was last seen with %u "
        "slots and epoch %llu, but they list it with %u slots and epoch %llu",
        finding_node_name(model, missed).text,
        node->last_seen.is_replica ? 0 : node->last_seen.slots,
        (unsigned long long)node->last_seen.config_epoch, node->slot_count,
        (unsigned long long)node->config_epoch);
    return text;
}

bool old_views_check_replica(const struct model *model, int replica, struct error *error)
{
    const struct model_node *node = model->nodes[replica];
    struct slot_set foreign = {};
    int primary = model_find_id(model, &node->primary), owner = MODEL_NOBODY;
    if (!node->has_view || primary == MODEL_NOBODY)
        return true;
    struct slot_set listed = model_view_slots(&node->view, &node->primary);
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        bool may_be_successor =
            (other->shard == node->shard || model->nodes[primary]->slot_count == 0) &&
            slot_set_is_subset(&other->slots, &listed);
        if (i != primary && !may_be_successor && slot_set_overlaps(&other->slots, &listed)) {
            foreign = other->slots;
            slot_set_intersect(&foreign, &listed);
            owner = i;
        }
    }
    return owner == MODEL_NOBODY ||
           error_set(error,
               "%s has missed a slot move: it would take %s from %s, whose shard would lose their "
               "keys. First recover that shard if it is down, and run CLUSTER DELSLOTSRANGE for "
               "these slots on %s if it still lists them for its primary",
               finding_node_name(model, replica).text, format_slots(&foreign).text,
               finding_node_name(model, owner).text, finding_node_name(model, replica).text);
}

bool old_views_check_claim(const struct model *model, int shard, struct error *error)
{
    int missed = old_views_find_missed(model);
    for (size_t i = 0; missed != MODEL_NOBODY && i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->shard != shard && node->slot_count > 0 && model_node_is_lost(node))
            return error_set(error,
                "%s. This could take slots from another shard, and delete their keys, so first "
                "follow the advice of slotctl check for views-outdated",
                old_views_describe(model, missed).text);
    }
    return true;
}

static void old_views_find(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    int missed = old_views_find_missed(model);
    if (missed == MODEL_NOBODY)
        return;
    finding_advise(
        finding_add(findings, row, model, missed, "%s", old_views_describe(model, missed).text),
        "first copy the data files of all nodes. Then run SAVE on the running nodes, and copy the "
        "new RDB files as well, because a returning primary can overwrite their keys, even if it "
        "is empty. Don't promote a replica yet: the promotion could be undone, or could delete "
        "another shard's keys. After that, start a node of another shard that was running until "
        "the outage, preferably one with an append-only file, and run slotctl check again. That "
        "node has the current configuration. If no such node is left, or if you know that the "
        "running nodes are right, dismiss this message with slotctl check --dismiss");
}

void old_views_qualify_advice(const struct model *model, struct findings *findings)
{
    if (old_views_find_missed(model) == MODEL_NOBODY)
        return;
    for (size_t i = 0; i < findings->total; i++) {
        struct finding *finding = findings->items[i];
        char advice[sizeof finding->advice];
        if (finding->row == findings_of_old_views || finding->advice[0] == '\0' ||
            finding->severity == FINDING_NOTE)
            continue;
        memcpy(advice, finding->advice, sizeof advice);
        finding_advise(finding,
            "first follow the advice for views-outdated, because this advice may be wrong until "
            "then: %s",
            advice);
    }
}

const struct finding_row findings_of_old_views[] = {
    { "views-outdated", FINDING_PROBLEM, 0, old_views_find,
        "writes to the running nodes may be lost later", FINDING_IN_GOSSIP },
    { NULL },
};
