/* Whether a replica has data that its running primary lacks, and would delete it in the next
 * synchronization. The evidence is the replication IDs, offsets, uptimes and key counts of both. */
#include "console/model/recovery.h"

#include "common/heartbeat.h"
#include "console/model/shards.h"
#include "console/model/takeover.h"
#include <string.h>

/* How much of the replica's stream the primary lacks; 0 or less: nothing, or it isn't known. */
static int64_t recovery_count_missed_bytes(
    const struct model_figures *primary, const struct model_figures *replica)
{
    return strcmp(primary->replid2, replica->replid) == 0 && primary->second_offset > 0
               ? replica->offset + 1 - primary->second_offset
               : 0;
}

/* For a former primary that has never connected to its successor, so that it can't say when it lost
 * contact: whether an earlier process of that successor was seen with its replication history. */
static bool recovery_has_restarted_successor(
    const struct model_node *primary, const struct model_node *replica)
{
    const struct model_last_seen *seen = &primary->last_seen;
    const char *replid = replica->figures.replid;
    if (replica->figures.link_down_for >= 0 || replid[0] == '\0')
        return false;
    if (replica->last_seen.is_split && replica->last_seen.is_replica)
        return strcmp(replica->last_seen.replid, replid) == 0;
    return strcmp(seen->run_id, primary->run_id) != 0 &&
           (strcmp(seen->replid, replid) == 0 || strcmp(seen->replid2, replid) == 0);
}

/* Whether the primary has been started since the replica was last connected. A replica that can't
 * say when that was has been restarted, too, unless it has a backlog from its time as a primary.
 * A promoted primary keeps the backlog of the old history, but one that has loaded a file has none
 * of it. */
static bool recovery_was_restarted(
    const struct model_figures *primary, const struct model_figures *replica)
{
    if (replica->link_down_for >= 0)
        return primary->uptime * 1000 <= replica->link_down_for * 1000 + RECOVERY_SLACK_MS;
    bool has_loaded =
        primary->second_offset > 0 && primary->backlog_start == primary->second_offset;
    return replica->backlog_used == 0 &&
           (primary->uptime * 1000 <= replica->uptime * 1000 + RECOVERY_SLACK_MS ||
               (has_loaded && recovery_count_missed_bytes(primary, replica) > 0));
}

/* Redis and Valkey report a base size of 0 for the append-only file that they create at their
 * start. A loaded base has that size without an RDB preamble, or if it was an empty file of Redis
 * 6. */
static bool recovery_has_new_aof(const struct model_node *node)
{
    return !model_node_is_slotd(node) && node->figures.aof == MODEL_AOF_COMPLETE &&
           !node->figures.loading && node->figures.has_no_aof_base && node->figures.has_small_aof &&
           strcmp(node->settings.values[SETTING_AOF_PREAMBLE], "yes") == 0;
}

/* Keys that come from the commands in an append-only file aren't counted as loaded, and the file
 * may have been disabled since. Only slotd still reports it then. */
bool recovery_started_empty(const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    enum model_saving saving = model_node_saving(node);
    if (figures->loaded_keys != 0)
        return false;
    if (figures->loaded_nothing && !figures->loading)
        return figures->loaded_offset <= 0 || heartbeat_may_explain(figures->loaded_offset);
    return figures->loaded_offset <= 0 &&
           (saving == MODEL_SAVES_NOTHING || saving == MODEL_SAVES_RDB ||
               recovery_has_new_aof(node));
}

/* A replica that has neither loaded a file nor been connected has its keys from its time as a
 * primary, as Valkey does after it has given away its last slots. */
bool recovery_came_back_empty(const struct model_node *primary, const struct model_node *replica)
{
    const struct model_figures *its = &primary->figures;
    bool was_primary = replica->figures.link_down_for < 0 && recovery_started_empty(replica);
    return (recovery_has_restarted_successor(primary, replica) ||
               (!was_primary && recovery_was_restarted(its, &replica->figures))) &&
           strcmp(its->replid2, replica->figures.replid) != 0 &&
           (its->keys == 0 || recovery_started_empty(primary));
}

bool recovery_is_refilled(const struct model_node *primary, const struct model_node *replica)
{
    return primary->figures.keys > 0 && recovery_came_back_empty(primary, replica);
}

/* Whether the primary has just restarted from an RDB file that is older than its promotion, such as
 * that of its full sync. That file has the previous replication ID, or none. */
static bool recovery_has_loaded_earlier_history(
    const struct model_figures *primary, const struct model_figures *replica)
{
    enum { RESTART_S = 60 }; /* a replica that left earlier may have missed deletions */
    return primary->aof == MODEL_AOF_OFF && primary->loaded_keys > 0 &&
           primary->loaded_keys < replica->keys - replica->expires &&
           strcmp(primary->replid2, replica->replid) != 0 && replica->second_offset > 0 &&
           primary->second_offset <= replica->second_offset &&
           replica->offset >= replica->second_offset && replica->link_down_for >= 0 &&
           replica->link_down_for <= primary->uptime + RESTART_S &&
           recovery_was_restarted(primary, replica);
}

/* Whether the primary has been restarted without writes that it had sent to the replica. A replica
 * of slotd says so. Otherwise, the primary knows where in the stream the file that it has loaded
 * ends. If the rest of the stream has a length that PINGs alone can have, the file must also have
 * had fewer keys. */
static bool recovery_has_gone_back(
    const struct model_node *primary_node, const struct model_node *replica_node)
{
    const struct model_figures *primary = &primary_node->figures, *replica = &replica_node->figures;
    bool was_restarted = recovery_was_restarted(primary, replica) ||
                         recovery_has_restarted_successor(primary_node, replica_node);
    int64_t missed = recovery_count_missed_bytes(primary, replica);
    bool had_fewer =
        (primary->loaded_keys >= 0 && primary->loaded_keys < replica->keys - replica->expires) ||
        (primary->keys < replica->keys &&
            primary->keys - primary->expires < replica->keys - replica->expires);
    return recovery_reports_lost_writes(replica) ||
           recovery_has_loaded_earlier_history(primary, replica) ||
           recovery_count_beyond_aof(primary_node, replica->replid, replica->offset) > 0 ||
           (missed > 0 && was_restarted && (missed % HEARTBEAT_BYTES != 0 || had_fewer));
}

bool recovery_has_replayed_all(const struct model_node *primary, const struct model_node *replica)
{
    const struct model_figures *its = &primary->figures, *own = &replica->figures;
    return own->offset > 0 && strcmp(its->loaded_replid, recovery_history_of(own)) == 0 &&
           its->loaded_offset >= own->offset && !recovery_has_gone_back(primary, replica);
}

/* The primary of a disconnected replica whose keys a synchronization would replace with another
 * history; or NULL. A primary with the same replication ID has everything that its replica has. */
static const struct model_node *recovery_find_diverged_primary(
    const struct model *model, const struct model_node *node)
{
    int index = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (index == MODEL_NOBODY || !finding_has_figures(node) ||
        !finding_has_figures(model->nodes[index]) || node->figures.keys <= 0)
        return NULL;
    const struct model_figures *own = &node->figures, *its = &model->nodes[index]->figures;
    bool is_in_use =
        model->nodes[index]->slot_count > 0 || model->nodes[index]->view.move_count > 0;
    bool has_diverged = !own->link_up && !own->loading && !its->loading && !its->replica &&
                        is_in_use && strcmp(own->replid, its->replid) != 0 &&
                        strcmp(recovery_history_of(own), its->replid) != 0 &&
                        !model_has_other_data(model, node);
    return has_diverged ? model->nodes[index] : NULL;
}

/* Whether a running primary has the node's replication history, or all but `slack` bytes. */
static bool recovery_is_continued(
    const struct model *model, const struct model_node *node, int64_t slack)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_figures *its = &model->nodes[i]->figures;
        if (model->nodes[i] != node && finding_has_figures(model->nodes[i]) && !its->replica &&
            (strcmp(its->replid, node->figures.replid) == 0 ||
                (strcmp(its->replid2, node->figures.replid) == 0 && node->figures.offset > 0 &&
                    recovery_count_missed_bytes(its, &node->figures) <= slack)))
            return true;
    }
    return false;
}

bool recovery_has_orphaned_keys(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    return primary != MODEL_NOBODY && finding_has_figures(model->nodes[primary]) &&
           finding_has_figures(node) && node->figures.keys > 0 && !node->figures.link_up &&
           !node->figures.loading && !recovery_is_continued(model, node, 0);
}

bool recovery_may_have_more(const struct model *model, int replica)
{
    if (model_has_other_data(model, model->nodes[replica]))
        return recovery_has_orphaned_keys(model, replica);
    const struct model_node *primary = recovery_find_diverged_primary(model, model->nodes[replica]);
    if (primary == NULL)
        return false;
    const struct model_figures *own = &model->nodes[replica]->figures, *its = &primary->figures;
    int64_t missed = recovery_count_missed_bytes(its, own);
    if (strcmp(its->replid2, own->replid) == 0 && missed <= 0)
        return false;
    bool has_new_history = own->backlog_used == 0 && its->second_offset <= 0 &&
                           its->loaded_keys == 0 && its->offset < own->offset / 2;
    /* Every full sync replaces a history, so it takes more evidence while one is in progress. */
    return !model->nodes[replica]->syncs || missed % HEARTBEAT_BYTES != 0 || has_new_history ||
           recovery_was_restarted(its, own) || own->keys - own->keys / 10 > its->keys;
}

/* Keys with an expiry may have expired on the primary, unless it has come back empty. Keys that it
 * has received since its restart don't replace the old ones, however many there are. */
bool recovery_is_last_copy(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica],
                            *primary = recovery_find_diverged_primary(model, node);
    const struct model_figures *own = &node->figures;
    if (primary == NULL || (node->syncs && !recovery_was_restarted(&primary->figures, own)))
        return false; /* the shard may just have shrunk while the replica was away */
    bool has_all_writes = strcmp(primary->figures.replid2, own->replid) == 0 && own->offset > 0 &&
                          primary->figures.second_offset > own->offset;
    return (own->keys - own->expires > 2 * primary->figures.keys && !has_all_writes) ||
           recovery_has_gone_back(primary, node) || recovery_came_back_empty(primary, node);
}

/* A replica of Redis or Valkey will replace its keys with whatever its primary is loading. slotd
 * compares the two first. */
static bool recovery_awaits_loading_primary(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    return primary != MODEL_NOBODY && model_node_is_loading(model->nodes[primary]) &&
           finding_has_figures(node) && !model_node_is_slotd(node) && !node->figures.link_up &&
           node->figures.keys > 0 && !model_has_other_data(model, node);
}

/* Whether the node is running, but slotctl can't read its INFO. */
static bool recovery_is_unreadable(const struct model_node *node)
{
    return node->health == MODEL_HIDDEN ||
           (model_node_responds(node) && !model_node_is_loading(node) &&
               (!finding_has_figures(node) || node->is_partly_known));
}

int recovery_find_unreadable(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (primary == MODEL_NOBODY)
        return MODEL_NOBODY;
    if (recovery_is_unreadable(node) || node->seems_alive)
        return replica;
    return finding_has_figures(node) && (recovery_is_unreadable(model->nodes[primary]) ||
                                            model->nodes[primary]->seems_alive)
               ? primary
               : MODEL_NOBODY;
}

static bool recovery_is_listed_as_online(
    const struct model_node *replica, const struct model_node *primary)
{
    return replica->told_lag >= 0 && replica->told_lag_at != 0 &&
           replica->told_lag_at == primary->figures_at;
}

/* Redis reports aof_enabled:0 while it loads that file. */
bool recovery_may_replay_commands(const struct model_node *node)
{
    return node->figures.aof != MODEL_AOF_OFF ||
           strcmp(node->settings.values[SETTING_APPENDONLY], "yes") == 0;
}

static bool recovery_loads_missing_keys(
    const struct model_node *node, const struct model_node *primary)
{
    const struct model_figures *own = &node->figures, *its = &primary->figures;
    bool has_more = own->keys - own->expires > its->keys || own->keys > 2 * its->keys;
    return its->keys == 0 || primary->has_lost_keys || primary->has_pending_loss ||
           (has_more && (!recovery_may_replay_commands(node) || !node->replica));
}

static enum recovery_doubt recovery_judge_former_primary(
    const struct model *model, const struct model_node *node)
{
    int successor = node->shard >= 0 ? model->shards[node->shard].primary : MODEL_NOBODY;
    return successor != MODEL_NOBODY && model->nodes[successor] != node &&
                   finding_has_figures(model->nodes[successor]) &&
                   recovery_loads_missing_keys(node, model->nodes[successor])
               ? RECOVERY_LIKELY
               : RECOVERY_NO_DOUBT;
}

/* Of a snapshot, the primary can lack something only if it has been restarted since. Nothing shows
 * the age of the replica's own files, but their number of keys, or a primary that has itself just
 * started from files, can raise doubt. */
enum recovery_doubt recovery_judge_loading(const struct model *model, int replica)
{
    enum { RECENT_S = 600, START_S = 5 /* until a node begins to load its files */ };
    const struct model_node *node = model->nodes[replica];
    if (!model_node_is_loading(node) || node->slot_count > 0)
        return RECOVERY_NO_DOUBT;
    int index = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (index == MODEL_NOBODY)
        return recovery_judge_former_primary(model, node);
    const struct model_node *primary = model->nodes[index];
    const struct model_figures *own = &node->figures, *its = &primary->figures;
    if (primary->slot_count == 0) /* it learns of a failover only when it has finished */
        return primary->replica || model_node_is_lost(primary) ? RECOVERY_LIKELY
                                                               : RECOVERY_NO_DOUBT;
    if (!finding_has_figures(primary) || its->loading)
        return RECOVERY_NO_DOUBT;
    int64_t seconds = own->clock_us / 1000000 - own->loading_since;
    bool is_snapshot = node->syncs || (own->loading_since > 0 && own->uptime > seconds + START_S);
    if (is_snapshot && (recovery_is_listed_as_online(node, primary) || its->uptime > seconds))
        return RECOVERY_NO_DOUBT;
    if (recovery_loads_missing_keys(node, primary))
        return RECOVERY_LIKELY;
    bool was_promoted = its->backlog_start > 0 && its->backlog_start < its->second_offset;
    return is_snapshot || (!was_promoted && its->uptime <= own->uptime + RECENT_S)
               ? RECOVERY_POSSIBLE
               : RECOVERY_NO_DOUBT;
}

bool recovery_may_load_last_copy(const struct model *model, int replica)
{
    return recovery_judge_loading(model, replica) != RECOVERY_NO_DOUBT;
}

bool recovery_has_unknown_data(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (primary == MODEL_NOBODY || !(recovery_is_unreadable(node) || node->seems_alive))
        return false;
    return !recovery_is_listed_as_online(node, model->nodes[primary]) && !node->listed_elsewhere;
}

bool recovery_may_be_ahead(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    int index = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (index == MODEL_NOBODY)
        return false;
    const struct model_node *primary = model->nodes[index];
    if (!model_node_is_lost(node) && recovery_has_unknown_data(model, replica))
        return true;
    if (primary->contact == MODEL_SCRIPT_RUNS) /* it sends no PINGs meanwhile */
        return finding_has_figures(node) && !node->figures.link_up && node->figures.keys > 0;
    if (recovery_is_unreadable(primary))
        return finding_has_figures(node) &&
               (!node->figures.link_up || takeover_misses_pings(node)) && !node->syncs &&
               node->figures.keys > 0;
    return recovery_may_have_more(model, replica) || recovery_is_last_copy(model, replica) ||
           recovery_awaits_loading_primary(model, replica) ||
           recovery_may_load_last_copy(model, replica);
}

bool recovery_risks_sync(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    return recovery_may_be_ahead(model, replica) ||
           (!node->figures.link_up && model_has_surplus(model, node));
}

bool recovery_has_missed_failover(const struct model *model, const struct model_node *node)
{
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (primary == MODEL_NOBODY || model->nodes[primary]->slot_count > 0)
        return false;
    struct slot_set former = model_view_slots(&node->view, &node->primary);
    return model->nodes[primary]->replica || !slot_set_is_empty(&former);
}

/* Valkey 8 follows the new primary, but may leave the slots with the old one. */
bool recovery_would_get_no_slots(const struct model *model, const struct model_node *node)
{
    if (!node->replica || !node->has_view)
        return false;
    bool has_missed = recovery_has_missed_failover(model, node);
    for (size_t i = 0; i < node->view.line_count; i++) {
        const struct model_view_node *other = node->view.lines[i].node;
        has_missed |= other->range_count > 0 && node_id_equal(&other->primary, &node->primary);
    }
    struct slot_set slots = model_view_slots(&node->view, &node->primary);
    return has_missed && slot_set_is_empty(&slots);
}

bool recovery_is_isolated_with_writes(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    if (!finding_has_figures(node) || node->figures.loading || node->slot_count > 0 ||
        node->figures.keys <= 0 ||
        (!model_node_is_lost(node) && !recovery_has_missed_failover(model, node)))
        return false;
    return (!node->replica && !node->figures.replica) ||
           !recovery_is_continued(model, node, HEARTBEAT_BYTES);
}

bool recovery_is_shielded_by_maxclients(const struct model *model, int primary)
{
    const struct model_node *node = model->nodes[primary];
    const struct model_figures *figures = &node->figures;
    bool is_full =
        model_node_is_at_maxclients(node) || finding_growth(node, figures->connections_rejected,
                                                 node->earlier[0].connections_rejected) > 0;
    return is_full && model_find_replica(model, primary, recovery_risks_sync) != MODEL_NOBODY;
}

/* A count of keys from an earlier run of slotctl may be long out of date. */
static bool recovery_is_stalled_with_keys(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    return recovery_may_be_running(node) && !node->no_failover &&
           recovery_may_run(model, node, "slotd") &&
           (node->figures_at == 0 || node->figures.keys > 0);
}

int recovery_find_stalled_replica(const struct model *model, int primary)
{
    enum { SLACK_S = 3, DEFAULT_TIMEOUT_MS = 15000 };
    const struct model_node *node = model->nodes[primary];
    int64_t wait_s =
        setting_number(&node->settings, SETTING_NODE_TIMEOUT, DEFAULT_TIMEOUT_MS) / 1000;
    bool waits = finding_has_figures(node) && model_node_is_slotd(node) && !node->says_ok &&
                 node->figures.keys == 0 && node->figures.uptime <= wait_s + SLACK_S;
    return waits ? model_find_replica(model, primary, recovery_is_stalled_with_keys) : MODEL_NOBODY;
}

bool recovery_waits_for_replica(const struct model *model, int primary)
{
    int replica = model_find_loading_replica(model, primary);
    return (replica != MODEL_NOBODY && model_node_is_slotd(model->nodes[replica]) &&
               model_node_is_slotd(model->nodes[primary]) && !model->nodes[primary]->says_ok) ||
           recovery_find_stalled_replica(model, primary) != MODEL_NOBODY;
}

int recovery_find_last_copy(const struct model *model, int primary)
{
    return model_find_replica(model, primary, recovery_is_last_copy);
}

/* A primary that was started a moment before the connection ended looks like one that was restarted
 * a moment before the replica noticed. */
bool recovery_is_restart_certain(const struct model_node *primary, const struct model_node *replica)
{
    return primary->figures.uptime <= replica->figures.link_down_for ||
           recovery_has_gone_back(primary, replica);
}
