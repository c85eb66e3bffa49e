/* slotctl may first run after a shard has come back empty, and then has no count to compare. The
 * other shards stand in for it, because keys are usually spread evenly over the slots. Hash tags can
 * cause the same difference, so it is reported only after a restart, and only as a warning. */
#include "console/model/lost_keys.h"

#include "common/text.h"
#include "console/model/format.h"
#include "console/model/recovery.h"
#include <string.h>
#include <sys/param.h>

enum {
    EXPECTED_MIN = 100, /* keys; fewer are spread too unevenly */
    SHARE = 4,          /* a shard is nearly empty with less than one in this many of them */
    UPTIME_SLACK_S = 2,
    STARTED_APART_S = 60, /* more than it takes to start all nodes of a cluster */
    SAME_RUN_MS = 1000,
};

static bool lost_keys_has_data_set(const struct model_node *node)
{
    return !node->replica && node->slot_count > 0 && finding_has_figures(node) &&
           !node->figures.loading && node->figures.keys >= 0;
}

/* The fewest keys that the slots of the primary would have, judging by any shard whose data is older
 * than its process. 0: there is too little evidence, or it has had few keys before. */
static int64_t lost_keys_estimate(const struct model *model, const struct model_node *node)
{
    int64_t expected = INT64_MAX, uptime = node->figures.uptime;
    unsigned older = 0;
    bool has_restarted = strlen(node->figures.origin) == NODE_ID_LEN;
    if (model_node_is_slotd(node) && !has_restarted)
        return 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        const struct model_figures *its = &other->figures;
        if (other == node || !lost_keys_has_data_set(other) ||
            (recovery_started_empty(other) && its->uptime <= uptime + UPTIME_SLACK_S &&
                !(has_restarted && strcmp(its->origin, "none") == 0)))
            continue;
        if (node->last_seen.wall != 0 &&
            other->last_seen.wall <= node->last_seen.wall + SAME_RUN_MS &&
            2 * other->last_seen.keys > its->keys)
            return 0;
        expected = MIN(expected, its->keys * node->slot_count / other->slot_count);
        has_restarted |= its->uptime > uptime + STARTED_APART_S;
        older++;
    }
    return older >= (has_restarted ? 1 : 2) ? expected : 0;
}

bool lost_keys_find_empty_start(
    const struct model *model, int index, int64_t seen_keys, struct model_event *loss)
{
    const struct model_node *node = model->nodes[index];
    if (!lost_keys_has_data_set(node) || node->shard < 0 || !recovery_started_empty(node) ||
        strcmp(node->last_seen.run_id, node->run_id) == 0)
        return false;
    int64_t expected = lost_keys_estimate(model, node);
    if (expected < EXPECTED_MIN || MAX(node->figures.keys, seen_keys) >= expected / SHARE)
        return false;
    struct format age, keys, estimate;
    *loss = lost_keys_event(&node->id, model->merged_wall, false);
    text_print(loss->text, sizeof loss->text,
        "shard %s may have lost its keys: %s was started without any data. After %s, it had %s, "
        "although the other shards suggest about %s",
        model->shards[node->shard].letter, finding_node_name(model, index).text,
        format_duration(&age, MAX(node->figures.uptime, 1) * 1000),
        format_keys(&keys, node->figures.keys), format_count(&estimate, expected));
    return true;
}
