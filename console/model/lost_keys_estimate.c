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
};

static bool lost_keys_has_data_set(const struct model_node *node)
{
    return !node->replica && node->slot_count > 0 && finding_has_figures(node) &&
           !node->figures.loading && node->figures.keys >= 0;
}

/* INFO is enough here. The save rules are unknown to a user who may not run CONFIG GET. */
static bool lost_keys_has_loaded_nothing(const struct model_node *node)
{
    return recovery_started_empty(node) ||
           (!model_node_is_slotd(node) && node->figures.loaded_keys == 0 &&
               node->figures.aof == MODEL_AOF_OFF);
}

/* slotd shows whether it had slots when it found no data. Otherwise the primary must have started
 * after another one. `oldest` is the longest uptime of a primary, in seconds. */
static bool lost_keys_may_have_restarted_empty(const struct model_node *node, int64_t oldest)
{
    if (!lost_keys_has_loaded_nothing(node))
        return false;
    return model_node_is_slotd(node) && node->figures.loaded_nothing
               ? strlen(node->figures.origin) == NODE_ID_LEN
               : node->figures.uptime + UPTIME_SLACK_S < oldest;
}

struct lost_keys_estimate {
    unsigned intact;  /* other shards that answer, and haven't restarted empty */
    int64_t keys;     /* the fewest that any of them suggests; 0: there is no estimate */
    bool is_reliable; /* it rests on several shards, or the restart is certain */
    bool may_improve; /* a primary hasn't answered */
};

static struct lost_keys_estimate lost_keys_estimate(
    const struct model *model, const struct model_node *node)
{
    struct lost_keys_estimate estimate = { .keys = INT64_MAX };
    int64_t oldest = 0;
    bool has_loaded = false; /* another primary: then all may have restarted at the same time */
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        estimate.may_improve |= other->slot_count > 0 && !lost_keys_has_data_set(other);
        if (lost_keys_has_data_set(other))
            oldest = MAX(oldest, other->figures.uptime);
    }
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        if (other != node && lost_keys_has_data_set(other) &&
            !lost_keys_may_have_restarted_empty(other, oldest)) {
            estimate.keys =
                MIN(estimate.keys, other->figures.keys * node->slot_count / other->slot_count);
            has_loaded |= !lost_keys_has_loaded_nothing(other);
            estimate.intact++;
        }
    }
    if (estimate.intact == 0 ||
        !lost_keys_may_have_restarted_empty(node, has_loaded ? INT64_MAX : oldest))
        estimate.keys = 0;
    estimate.is_reliable = estimate.intact > 1 || strlen(node->figures.origin) == NODE_ID_LEN ||
                           node->figures.uptime + STARTED_APART_S < oldest;
    return estimate;
}

enum lost_keys_result lost_keys_find_empty_start(
    const struct model *model, int index, int64_t seen_keys, struct model_event *loss)
{
    const struct model_node *node = model->nodes[index];
    if (!lost_keys_has_data_set(node) || node->shard < 0 ||
        !lost_keys_may_have_restarted_empty(node, INT64_MAX) ||
        strcmp(node->last_seen.run_id, node->run_id) == 0)
        return LOST_KEYS_NONE;
    if (node->figures.loaded_aof && node->last_seen.saving == MODEL_SAVES_AOF &&
        node->last_seen.keys == 0 && seen_keys == 0)
        return LOST_KEYS_NONE; /* it still has its file, and may never have had a key */
    struct lost_keys_estimate estimate = lost_keys_estimate(model, node);
    int64_t most = MAX(node->figures.keys, seen_keys);
    bool is_short = estimate.keys >= EXPECTED_MIN && most < estimate.keys / SHARE;
    /* After a power failure, a node without data is the first to answer. */
    bool may_be_short = is_short || most == 0 || (estimate.intact == 0 && most < EXPECTED_MIN);
    if (!is_short || !estimate.is_reliable)
        return estimate.may_improve && may_be_short ? LOST_KEYS_UNDECIDED : LOST_KEYS_NONE;
    struct format age, keys, expected;
    *loss = lost_keys_event(&node->id, model->merged_wall, false);
    text_print(loss->text, sizeof loss->text,
        "shard %s may have lost its keys: %s was started without any data. After %s, it had %s, "
        "although the other shards suggest about %s",
        model->shards[node->shard].letter, finding_node_name(model, index).text,
        format_duration(&age, MAX(node->figures.uptime, 1) * 1000),
        format_keys(&keys, node->figures.keys), format_count(&expected, estimate.keys));
    return LOST_KEYS_LOST;
}
