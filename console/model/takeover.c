/* When a replica should have taken over. */
#include "console/model/takeover.h"

enum {
    NODE_TIMEOUT_MS = 15000, /* if no node has reported its own */
    ELECTION_TIMEOUTS = 3,   /* node timeouts after which an election would have ended */
};

static bool takeover_is_replica_of(const struct model_node *node, const struct model_node *primary)
{
    return node->replica && node_id_equal(&node->primary, &primary->id) &&
           !model_node_is_lost(node);
}

static bool takeover_has_majority(const struct model *model, const struct model_node *primary)
{
    unsigned primaries = 0, lost = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        primaries += model->nodes[i]->slot_count > 0;
        lost += model->nodes[i]->slot_count > 0 && model_node_is_lost(model->nodes[i]);
    }
    return 2 * lost < primaries && primary->slot_count > 0;
}

/* Whether the voter doesn't know the primary, or none of its replicas. A node votes only if it
 * knows both the candidate and its primary, and is asked only if the candidate knows it. */
static bool takeover_has_forgotten(
    const struct model *model, int voter, const struct model_node *primary)
{
    bool has_replica = false;
    if (!model->nodes[voter]->has_view)
        return false;
    if (model_find_line(model, voter, model_find_id(model, &primary->id)) == NULL)
        return true;
    for (int i = 0; i < (int)model->node_count; i++) {
        if (!takeover_is_replica_of(model->nodes[i], primary))
            continue;
        if (model_find_line(model, voter, i) != NULL &&
            (!model->nodes[i]->has_view || model_find_line(model, i, voter) != NULL))
            return false;
        has_replica = true;
    }
    return has_replica;
}

int takeover_count_missing_votes(const struct model *model, const struct model_node *primary)
{
    int primaries = 0, votes = 0;
    for (int i = 0; i < (int)model->node_count; i++) {
        if (model->nodes[i]->slot_count == 0)
            continue;
        primaries++;
        votes += !model_node_is_lost(model->nodes[i]) && !takeover_has_forgotten(model, i, primary);
    }
    return primaries / 2 + 1 - votes;
}

bool takeover_can_be_elected(const struct model *model, const struct model_node *primary)
{
    return takeover_count_missing_votes(model, primary) <= 0 && primary->slot_count > 0;
}

/* Milliseconds from the viewer's last pong from the node until `wall`; INT64_MAX: not known. */
static int64_t takeover_silent_for(const struct model *model, int viewer, int index, int64_t wall)
{
    const struct model_node *node = model->nodes[viewer];
    const struct model_view_line *line = model_find_line(model, viewer, index);
    if (node->contact != MODEL_ANSWERED || line == NULL || line->pong_received <= 0)
        return INT64_MAX;
    int64_t ms = wall - (line->pong_received - node->clock_ahead);
    return ms > 0 ? ms : 0;
}

/* The same for the newest pong that any node has received, at the last merge. A node reports its
 * own start as the last pong of those in its nodes.conf, so that time counts only if no node has
 * another. */
static int64_t takeover_silent_to_all_for(const struct model *model, const struct model_node *node)
{
    enum { START_MS = 2000 }; /* the uptime is in whole seconds */
    int64_t least = INT64_MAX, least_at_start = INT64_MAX;
    int index = model_find_id(model, &node->id);
    for (int i = 0; i < (int)model->node_count; i++) {
        int64_t silent = takeover_silent_for(model, i, index, model->merged_wall);
        int64_t uptime = model->nodes[i]->figures.uptime * 1000;
        int64_t *best = uptime >= 0 && silent > uptime - START_MS && silent < uptime + START_MS
                            ? &least_at_start
                            : &least;
        *best = silent < *best ? silent : *best;
    }
    return least != INT64_MAX ? least : least_at_start;
}

int64_t takeover_lost_for(const struct model *model, const struct model_node *node)
{
    int64_t silent = takeover_silent_to_all_for(model, node);
    int64_t lost = node->lost_at != 0 ? model->merged_at - node->lost_at : 0;
    if (node->heard_at == 0 && silent != INT64_MAX && silent > lost)
        return silent;
    return node->contact >= MODEL_NO_ANSWER && node->address.port != 0 && silent < lost ? silent
                                                                                        : lost;
}

/* For how many milliseconds all replicas that answer have been disconnected from the primary; 0:
 * one is connected, or none answers. */
static int64_t takeover_disconnected_for(
    const struct model *model, const struct model_node *primary)
{
    int64_t least = INT64_MAX;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_figures *figures = &model->nodes[i]->figures;
        if (!takeover_is_replica_of(model->nodes[i], primary))
            continue;
        int64_t seconds = figures->link_down_for >= 0 ? figures->link_down_for : figures->uptime;
        if (figures->link_up || seconds <= 0)
            return 0;
        least = seconds < least ? seconds : least;
    }
    return least != INT64_MAX ? least * 1000 : 0;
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

/* A replica that hasn't been connected since its start, or has refused writes since, counts as too
 * old for an election, unless that check is disabled. */
bool takeover_may_stand(const struct model_node *replica)
{
    const struct model_figures *figures = &replica->figures;
    bool was_connected = replica->figures_at == 0 || figures->link_up ||
                         (figures->link_down_for >= 0 && !figures->writes_refused);
    return !model_node_is_lost(replica) && !replica->no_failover &&
           (was_connected || setting_number(&replica->settings, SETTING_VALIDITY_FACTOR, 1) == 0);
}

static int64_t takeover_ping_period(const struct model_node *replica)
{
    enum { DEFAULT_S = 10 };
    return setting_number(&replica->settings, SETTING_PING_PERIOD, DEFAULT_S);
}

bool takeover_misses_pings(const struct model_node *replica)
{
    return replica->figures.link_idle - 1 > takeover_ping_period(replica);
}

bool takeover_will_stand(const struct model *model, const struct model_node *replica)
{
    enum { FACTOR = 10 }; /* the default */
    const struct model_figures *figures = &replica->figures;
    int64_t factor = setting_number(&replica->settings, SETTING_VALIDITY_FACTOR, FACTOR);
    int64_t timeout =
        setting_number(&replica->settings, SETTING_NODE_TIMEOUT, takeover_node_timeout(model));
    int64_t age = figures->link_up ? figures->link_idle : figures->link_down_for;
    double limit =
        (double)takeover_ping_period(replica) + ((double)factor + 1) * (double)timeout / 1000;
    return takeover_may_stand(replica) && (factor == 0 || (double)age <= limit);
}

static bool takeover_is_candidate(const struct model *model, int replica)
{
    return takeover_will_stand(model, model->nodes[replica]);
}

int takeover_find_candidate(const struct model *model, int primary)
{
    return model_find_replica(model, primary, takeover_is_candidate);
}

bool takeover_is_heard(const struct model *model, const struct model_node *node, int64_t wall)
{
    if (node->contact < MODEL_NO_ANSWER || node->address.port == 0)
        return false;
    int index = model_find_id(model, &node->id);
    int64_t timeout = takeover_node_timeout(model), age;
    for (int i = 0; i < (int)model->node_count; i++)
        if (model_opinion(model, i, index, &age) == MODEL_THINKS_OK &&
            takeover_silent_for(model, i, index, wall) < timeout)
            return true;
    return false;
}

/* A replica may have been disconnected long before its primary failed, so that time counts only if
 * there is no other evidence. */
int64_t takeover_time_left(const struct model *model, const struct model_node *primary)
{
    int64_t waited = takeover_lost_for(model, primary);
    if (primary->heard_at == 0 && takeover_silent_to_all_for(model, primary) == INT64_MAX) {
        int64_t disconnected = takeover_disconnected_for(model, primary);
        waited = disconnected > waited ? disconnected : waited;
    }
    int64_t left = ELECTION_TIMEOUTS * takeover_node_timeout(model) - waited;
    return left > 0 ? left : 0;
}

bool takeover_is_overdue(const struct model *model, const struct model_node *primary)
{
    bool is_down = primary->health == MODEL_FAILED ||
                   (primary->health == MODEL_SILENT && !primary->unnoticed &&
                       takeover_disconnected_for(model, primary) > 0);
    return is_down && primary->contact >= MODEL_NO_ANSWER &&
           takeover_has_majority(model, primary) && takeover_time_left(model, primary) == 0;
}

bool takeover_ignores_replica(const struct model *model, int viewer,
    const struct model_node *replica, const struct model_node *primary)
{
    const struct model_node *node = model->nodes[viewer];
    if (node->contact != MODEL_ANSWERED || !node->has_view || !model_node_is_valkey(node))
        return false;
    const struct model_view_line *line = model_view_find(&node->view, &replica->id, 0);
    return line != NULL && (line->node->flags & NODE_PRIMARY) && line->node->range_count == 0 &&
           line->node->config_epoch > primary->config_epoch;
}
