#include "console/model/baseline.h"

#include "common/memory.h"
#include "console/model/findings.h"
#include <string.h>

enum baseline_contact { BASELINE_SILENT, BASELINE_REPORTED, BASELINE_UP };

struct baseline_node {
    struct node_id id;
    struct node_id primary; /* empty: it is one */
    char run_id[NODE_ID_LEN + 1];
    enum baseline_contact contact;
    bool loading;
    struct model_settings settings;
};

struct baseline {
    uint64_t membership_changes;
    struct slot_set compared;
    struct model_slot slots[SLOT_COUNT]; /* with indexes in `nodes` */
    size_t node_count;
    struct baseline_node nodes[];
};

static struct node_id baseline_primary(const struct model_node *node)
{
    return node->replica ? node->primary : (struct node_id){ "" };
}

/* The other nodes may report a failure before the node's own poll has timed out, and still report
 * it when the node responds again. */
static enum baseline_contact baseline_contact(const struct model_node *node)
{
    return !model_node_responds(node) ? BASELINE_SILENT
           : model_node_is_lost(node) ? BASELINE_REPORTED
                                      : BASELINE_UP;
}

struct baseline *baseline_take(const struct model *model, const struct slot_set *slots)
{
    struct baseline *baseline =
        memory_alloc_zeroed(1, sizeof *baseline + model->node_count * sizeof *baseline->nodes);
    baseline->membership_changes = model->membership_changes;
    if (slots != NULL)
        baseline->compared = *slots;
    memcpy(baseline->slots, model->slots, sizeof baseline->slots);
    baseline->node_count = model->node_count;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        baseline->nodes[i] = (struct baseline_node){ .id = node->id,
            .primary = baseline_primary(node),
            .contact = baseline_contact(node),
            .loading = node->figures.loading,
            .settings = node->settings };
        memcpy(baseline->nodes[i].run_id, node->run_id, sizeof node->run_id);
    }
    return baseline;
}

static bool baseline_node_holds(
    const struct baseline_node *before, const struct model *model, int index, struct error *change)
{
    const struct model_node *node = model->nodes[index];
    struct finding_text name = finding_node_name(model, index);
    struct node_id primary = baseline_primary(node);
    if (before->contact != baseline_contact(node))
        return error_set(change, "%s %s", name.text,
            before->contact > baseline_contact(node) ? "has stopped responding" : "is back");
    if (before->run_id[0] != '\0' && strcmp(before->run_id, node->run_id) != 0)
        return error_set(change, "%s has restarted", name.text);
    if (!node_id_equal(&before->primary, &primary))
        return error_set(change, "%s %s", name.text,
            !node->replica                     ? "is now a primary"
            : node_id_is_set(&before->primary) ? "now replicates another node"
                                               : "is now a replica");
    if (!node->replica && before->loading && !node->figures.loading)
        return error_set(change, "%s has loaded its data", name.text);
    for (enum setting s = 0; s < SETTING_COUNT; s++)
        if (before->settings.known[s] && node->settings.known[s] &&
            strcmp(before->settings.values[s], node->settings.values[s]) != 0)
            return error_set(change, "%s was changed on %s", setting_name(s), name.text);
    return true;
}

/* Whether an index in the baseline and one in the model refer to the same node, or both to none. */
static bool baseline_is_same(
    const struct baseline *baseline, int before, const struct model *model, int now)
{
    return before == MODEL_NOBODY || now == MODEL_NOBODY
               ? before == now
               : node_id_equal(&baseline->nodes[before].id, &model->nodes[now]->id);
}

static bool baseline_slot_holds(
    const struct baseline *baseline, const struct model *model, unsigned slot, struct error *change)
{
    const struct model_slot *before = &baseline->slots[slot], *now = &model->slots[slot];
    if (!baseline_is_same(baseline, before->owner, model, now->owner) ||
        !baseline_is_same(baseline, before->second_owner, model, now->second_owner))
        return error_set(change, "the ownership of slot %u has changed", slot);
    if (!baseline_is_same(baseline, before->migrating_to, model, now->migrating_to) ||
        !baseline_is_same(baseline, before->importing_at, model, now->importing_at))
        return error_set(change, "slot %u was opened or closed", slot);
    return true;
}

bool baseline_holds(
    const struct baseline *baseline, const struct model *model, struct error *change)
{
    if (baseline->membership_changes != model->membership_changes)
        return error_set(change, "nodes have joined or left");
    for (size_t i = 0; i < baseline->node_count; i++) {
        const struct baseline_node *before = &baseline->nodes[i];
        int index = node_id_is_set(&before->id) ? model_find_id(model, &before->id) : MODEL_NOBODY;
        if (index != MODEL_NOBODY && !baseline_node_holds(before, model, index, change))
            return false;
    }
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&baseline->compared, slot) &&
            !baseline_slot_holds(baseline, model, slot, change))
            return false;
    return true;
}
