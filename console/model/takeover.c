/* When a replica should have taken over. */
#include "console/model/takeover.h"

enum {
    NODE_TIMEOUT_MS = 15000, /* if no node has reported its own */
    ELECTION_TIMEOUTS = 3,   /* node timeouts after which an election would have ended */
};

bool takeover_can_be_elected(const struct model *model, const struct model_node *primary)
{
    unsigned primaries = 0, lost = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        primaries += model->nodes[i]->slot_count > 0;
        lost += model->nodes[i]->slot_count > 0 && model_node_is_lost(model->nodes[i]);
    }
    return 2 * lost < primaries && primary->slot_count > 0;
}

/* The longest node timeout of all: the lost primary may never have told us its own, and the other
 * nodes use theirs anyway. */
static int64_t takeover_node_timeout(const struct model *model)
{
    int64_t longest = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        int64_t ms = setting_number(&model->nodes[i]->settings, SETTING_NODE_TIMEOUT, 0);
        longest = ms > longest ? ms : longest;
    }
    return longest > 0 ? longest : NODE_TIMEOUT_MS;
}

int64_t takeover_time_left(const struct model *model, const struct model_node *primary)
{
    int64_t left =
        primary->lost_at + ELECTION_TIMEOUTS * takeover_node_timeout(model) - model->merged_at;
    return left > 0 ? left : 0;
}

bool takeover_is_overdue(const struct model *model, const struct model_node *primary)
{
    return primary->health == MODEL_FAILED && primary->contact >= MODEL_NO_ANSWER &&
           takeover_can_be_elected(model, primary) && takeover_time_left(model, primary) == 0;
}
