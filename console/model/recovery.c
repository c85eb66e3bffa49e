#include "console/model/recovery.h"

#include "common/heartbeat.h"
#include "console/model/capacity.h"
#include "console/model/clocks.h"
#include "console/model/replica_json.h"
#include "console/model/shards.h"
#include "console/model/successor.h"
#include "console/model/takeover.h"
#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { FAR_BEHIND_KEYS = 100 };

/* --- what a node has --- */

bool recovery_saves_nothing(const struct model_node *node)
{
    return model_node_saving(node) == MODEL_SAVES_NOTHING;
}

bool recovery_notices_empty_primary(const struct model_node *replica)
{
    return model_node_is_slotd(replica) && !replica->figures.info_refused;
}

/* Whether it has written an RDB file since its start, for BGSAVE or a replica. Before the first
 * one, nodes report their start time instead. */
static bool recovery_has_rdb(const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    return figures->saved_at > figures->clock_us / 1000000 - figures->uptime + 1;
}

bool recovery_awaits_first_save(const struct model_node *node)
{
    return model_node_saving(node) == MODEL_SAVES_RDB && recovery_started_empty(node) &&
           node->figures.saves == 0 && !recovery_has_rdb(node);
}

bool recovery_may_have_unloaded_rdb(const struct model_node *node)
{
    return finding_has_figures(node) && node->figures.aof > MODEL_AOF_OFF &&
           !recovery_has_rdb(node);
}

bool recovery_may_have_newer_rdb(const struct model_node *node)
{
    return !model_node_is_slotd(node) && !node->figures.link_up &&
           node->figures.link_down_for < 0 && recovery_may_have_unloaded_rdb(node);
}

enum recovery_disk recovery_disk_of(const struct model_node *node)
{
    enum model_saving saving = model_node_saving(node);
    if (saving == MODEL_SAVES_UNKNOWN)
        return RECOVERY_DISK_UNKNOWN;
    if (saving == MODEL_SAVES_NOTHING)
        return recovery_has_rdb(node) ? RECOVERY_DISK_OLD : RECOVERY_DISK_EMPTY;
    return saving == MODEL_SAVES_AOF && !node->figures.append_failed ? RECOVERY_DISK_FULL
                                                                     : RECOVERY_DISK_OLD;
}

/* A node that doesn't save by itself may still have an RDB file: the one that it has loaded, or one
 * from SHUTDOWN SAVE, which no poll can see. That matters if the replica lacks data. */
static enum recovery_disk recovery_disk_beside(
    const struct model_node *primary, enum recovery_copy copy)
{
    enum recovery_disk disk = recovery_disk_of(primary);
    bool may_have_more =
        copy == RECOVERY_OLD_COPY || (copy == RECOVERY_NO_COPY && primary->figures.loaded_keys > 0);
    return disk == RECOVERY_DISK_EMPTY && may_have_more ? RECOVERY_DISK_OLD : disk;
}

bool recovery_may_be_running(const struct model_node *node)
{
    return node->contact == MODEL_NO_ANSWER || node->contact == MODEL_NO_CONNECTION;
}

bool recovery_may_have_data(const struct model *model, const struct model_node *replica)
{
    return !model_has_other_data(model, replica) &&
           (!recovery_saves_nothing(replica) || recovery_has_rdb(replica) ||
               replica->figures.aof == MODEL_AOF_INCOMPLETE || !model_node_is_slotd(replica) ||
               recovery_may_be_running(replica) || finding_has_figures(replica));
}

/* Adds the primaries without slots that don't answer and are in this shard; -1: in no known one. */
static unsigned recovery_add_former_primaries(
    const struct model *model, int shard, int lost[MODEL_REPLICAS_MAX], unsigned count)
{
    for (int i = 0; i < (int)model->node_count && count < MODEL_REPLICAS_MAX; i++) {
        const struct model_node *node = model->nodes[i];
        bool was_idle = node->figures_at != 0
                            ? node->figures.keys <= 0
                            : node->last_seen.wall != 0 && node->last_seen.slots == 0 &&
                                  node->last_seen.keys <= 0;
        if (node->shard == shard && !node->replica && node->slot_count == 0 &&
            node->address.port != 0 && model_node_is_lost(node) &&
            recovery_may_have_data(model, node) && !was_idle &&
            (shard < 0 || model->shards[shard].primary != i))
            lost[count++] = i;
    }
    return count;
}

/* The shard of a former primary may be unknown. Such a node may as well be an empty one, so it
 * counts only if no other can have the keys. */
unsigned recovery_list_lost(const struct model *model, int primary, int lost[MODEL_REPLICAS_MAX])
{
    int shard = model->nodes[primary]->shard, replicas[MODEL_REPLICAS_MAX];
    unsigned count = model_shard_replicas(model, shard, replicas), found = 0;
    bool has_copy = false;
    for (unsigned r = 0; r < count; r++) {
        const struct model_node *node = model->nodes[replicas[r]];
        if (!model_node_is_lost(node))
            has_copy |= node->figures_at == 0 || node->figures.keys > 0;
        else if (recovery_may_have_data(model, node))
            lost[found++] = replicas[r];
    }
    if (shard < 0)
        return 0;
    found = recovery_add_former_primaries(model, shard, lost, found);
    return found > 0 || has_copy ? found : recovery_add_former_primaries(model, -1, lost, 0);
}

struct model_last_seen recovery_last_known(const struct model_node *node)
{
    if (node->figures_at == 0)
        return node->last_seen;
    struct model_last_seen known = { .keys = node->figures.keys,
        .expires = node->figures.expires,
        .average_ttl = node->figures.average_ttl,
        .unsaved_changes = node->figures.unsaved_changes,
        .offset = node->figures.offset };
    memcpy(known.replid, node->figures.replid, sizeof known.replid);
    memcpy(known.replid2, node->figures.replid2, sizeof known.replid2);
    return known;
}

bool recovery_may_run(const struct model *model, const struct model_node *node, const char *program)
{
    size_t len = strlen(program);
    if (node->figures_at != 0)
        return strncmp(node->figures.version, program, len) == 0;
    if (node->last_seen.wall != 0)
        return strncmp(node->last_seen.version, program, len) == 0;
    for (size_t i = 0; i < model->node_count; i++)
        if (strncmp(model->nodes[i]->figures.version, program, len) == 0)
            return true;
    return false;
}

/* The margin allows for keys that expire sooner than the average. */
int64_t recovery_count_unexpired(const struct model_last_seen *seen, int64_t ms)
{
    enum { MARGIN = 4 };
    double part = seen->average_ttl > 0
                      ? fmin(MARGIN * fmax((double)ms, 0) / (double)seen->average_ttl, 1)
                      : 1;
    return seen->keys - (int64_t)(part * (double)seen->expires);
}

bool recovery_lacks_most(const struct model *model, const struct model_node *lost, int64_t keys)
{
    struct model_last_seen known = recovery_last_known(lost);
    int64_t age = lost->figures_at != 0 ? model->merged_at - lost->figures_at
                                        : model_last_seen_age(model, lost);
    return 2 * keys < recovery_count_unexpired(&known, age);
}

bool recovery_was_incomplete(
    const struct model_last_seen *primary, const struct model_last_seen *replica)
{
    struct model_figures its = { .keys = primary->keys, .offset = primary->offset },
                         own = { .keys = replica->keys, .offset = replica->offset };
    bool may_be_flushed = own.keys == 0 && own.offset > its.offset &&
                          !recovery_may_be_control(own.offset - its.offset);
    return primary->replid[0] != '\0' && strcmp(primary->replid, replica->replid) == 0 &&
           !may_be_flushed && model_missing_between(&its, &own) > primary->keys / 20;
}

/* A full sync begins a new backlog, but so does a restart. A full backlog may have wrapped. */
int64_t recovery_count_seen_missing(const struct model_node *node)
{
    const struct model_last_seen *seen = &node->last_seen;
    const struct model_figures *own = &node->figures;
    bool has_same_data = strcmp(seen->replid, own->replid) == 0 ||
                         strcmp(seen->replid, recovery_history_of(own)) == 0 ||
                         strcmp(seen->replid, recovery_find_branch(node).replid) == 0;
    bool may_have_synced =
        own->backlog_start > seen->offset && 2 * own->backlog_used < own->backlog_size &&
        (strcmp(seen->run_id, node->run_id) == 0 || own->keys - seen->keys >= seen->missing_keys);
    return has_same_data && !may_have_synced ? seen->missing_keys : 0;
}

/* If Redis or Valkey is promoted straight from its files, it clears master_replid2 as soon as a
 * replica connects. The ID and offset that it last reported as a replica are then used instead. */
struct recovery_branch recovery_find_branch(const struct model_node *node)
{
    const struct model_figures *own = &node->figures;
    const struct model_last_seen *seen = &node->last_seen;
    bool was_promoted = !own->replica && (seen->slots == 0 || seen->is_replica) && seen->keys > 0 &&
                        seen->offset > 1 && strcmp(seen->run_id, node->run_id) == 0 &&
                        strcmp(seen->replid, own->replid) != 0;
    if (was_promoted && own->second_offset <= 0 && own->replicated_bytes == 0)
        return (struct recovery_branch){ seen->replid, seen->offset + 1 };
    return (struct recovery_branch){ own->replid2, own->second_offset };
}

/* If the process that was seen never saved, the RDB file has that process's master_replid2. PINGs
 * and expirations advance the offset without counting as unsaved changes. */
int64_t recovery_count_rolled_back(
    const struct model_last_seen *seen, const struct model_node *node)
{
    struct recovery_branch branch = recovery_find_branch(node);
    if (branch.offset <= 0 || seen->unsaved_changes <= 0 ||
        (strcmp(branch.replid, seen->replid) != 0 && strcmp(branch.replid, seen->replid2) != 0))
        return 0;
    int64_t bytes = seen->offset + 1 - branch.offset;
    return bytes > 0 && !heartbeat_may_explain(bytes) ? bytes : 0;
}

bool recovery_may_be_control(int64_t bytes)
{
    enum { WAITS = 3, GETACK = sizeof "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n" - 1 };
    for (int waits = 0; waits <= WAITS && waits * GETACK <= bytes; waits++)
        if ((bytes - waits * GETACK) % HEARTBEAT_BYTES == 0)
            return true;
    return false;
}

/* A node with a second replication ID has been a replica since, and has other data now. */
int64_t recovery_count_beyond_aof(const struct model_node *node, const char *replid, int64_t offset)
{
    enum { CONTROL_BYTES_MAX = 1024 };
    const struct model_figures *figures = &node->figures;
    if (figures->second_offset > 0 || figures->loaded_offset < 0 || replid[0] == '\0' ||
        strcmp(figures->loaded_replid, replid) != 0)
        return 0;
    int64_t bytes = offset - figures->loaded_offset;
    return bytes > CONTROL_BYTES_MAX || (bytes > 0 && !recovery_may_be_control(bytes)) ? bytes : 0;
}

bool recovery_has_followed(const struct model_node *node, const struct model_node *replica)
{
    struct model_last_seen known = recovery_last_known(node);
    return known.replid[0] != '\0' && strcmp(known.replid, replica->figures.replid) == 0;
}

bool recovery_is_far_behind(const struct model_node *primary, const struct model_node *replica)
{
    int64_t missing = primary->figures.keys - replica->figures.keys;
    int64_t lag = replica->lag, gap = primary->figures.offset - replica->figures.offset;
    /* The lag that a primary reports includes up to a second of unacknowledged writes. */
    if (gap < lag && primary->figures.replid[0] != '\0' &&
        strcmp(primary->figures.replid, replica->figures.replid) == 0)
        lag = gap;
    return lag >= MODEL_FAR_BEHIND_BYTES ||
           (lag > 0 && missing > FAR_BEHIND_KEYS && missing > primary->figures.keys / 10);
}

/* Whether another node of the shard has been seen at a higher offset of the same history. */
static bool recovery_is_behind(
    const struct model *model, const struct model_node *primary, const struct model_node *replica)
{
    if (replica->figures.link_up &&
        (!model_node_is_lost(primary) || replica->figures.link_idle <= 0))
        return !model_node_is_lost(primary) && recovery_is_far_behind(primary, replica);
    if (finding_has_figures(primary) &&
        strcmp(primary->figures.replid2, replica->figures.replid) == 0 &&
        primary->figures.second_offset > replica->figures.offset &&
        primary->figures.offset > replica->figures.offset + HEARTBEAT_BYTES)
        return true; /* it hasn't been connected since its sibling took over */
    if (primary->figures_at == 0 &&
        model_shards_offset(model, &primary->id) > replica->figures.offset + HEARTBEAT_BYTES)
        return true;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        bool has_loaded_it =
            other->figures.loaded_replid[0] != '\0' &&
            strcmp(recovery_history_of(&other->figures), replica->figures.replid) == 0;
        if (other->shard == replica->shard &&
            (recovery_has_followed(other, replica) || has_loaded_it) &&
            recovery_last_known(other).offset > replica->figures.offset)
            return true;
    }
    return false;
}

/* Whether the replica may have replaced its keys with those of a process that lacked them. A
 * replica of Redis or Valkey syncs from whichever node has the address of its primary, so its
 * connection proves nothing. That node may have been stopped again since. */
static bool recovery_may_be_overwritten(
    const struct model *model, const struct model_node *primary, const struct model_node *replica)
{
    if (!model_node_is_lost(primary) || recovery_has_followed(primary, replica))
        return false;
    bool replaced = primary->address.port == 0 || primary->contact == MODEL_OTHER_NODE;
    return recovery_lacks_most(model, primary, replica->figures.keys) ||
           (replaced && replica->figures.keys <= 0 &&
               (replica->figures.link_up || !model_node_is_slotd(replica)));
}

static bool recovery_is_disconnected_early(
    const struct model *model, const struct model_node *primary, const struct model_node *replica)
{
    return !replica->figures.link_up && replica->figures.link_down_for * 1000 >
                                            takeover_lost_for(model, primary) + RECOVERY_SLACK_MS;
}

/* A node that is loading reports no offset, but its keys so far may suggest that it has more. That
 * doesn't count against a replica that can be compared with the primary itself. */
static bool recovery_has_larger_sibling(
    const struct model *model, const struct model_node *primary, const struct model_node *replica)
{
    int loading = model_find_loading_replica(model, model_find_id(model, &primary->id));
    const struct model_figures *its =
        loading != MODEL_NOBODY ? &model->nodes[loading]->figures : NULL;
    return its != NULL && model_node_is_lost(primary) && !recovery_has_followed(primary, replica) &&
           its->keys - its->expires > replica->figures.keys;
}

/* Redis and Valkey also count the keys that they have evicted as primaries, or before a full sync. */
static bool recovery_has_evicted(const struct model_node *replica)
{
    if (model_node_is_slotd(replica))
        return replica->figures.evicted_as_replica > 0;
    return replica->figures.evicted > 0 &&
           strcmp(replica->settings.values[SETTING_REPLICA_IGNORES_MAXMEMORY], "no") == 0;
}

/* Whether the replica lacks some of the data up to its own replication offset. */
static bool recovery_is_incomplete(
    const struct model *model, const struct model_node *primary, const struct model_node *replica)
{
    const struct model_figures *figures = &replica->figures;
    struct model_last_seen own = recovery_last_known(replica);
    bool has_fewer = primary->figures_at != 0
                         ? model_missing_between(&primary->figures, figures) > 0
                         : recovery_was_incomplete(&primary->last_seen, &replica->last_seen) &&
                               recovery_was_incomplete(&primary->last_seen, &own);
    has_fewer |= model_node_is_lost(primary) && recovery_count_seen_missing(replica) > 0;
    bool has_evicted =
        recovery_has_evicted(replica) && !model_are_full_caches(&primary->figures, figures);
    bool has_skipped = (model_node_is_lost(primary) || replica->has_diverged) &&
                       model_node_may_lack_writes(replica);
    return has_fewer || has_evicted || has_skipped ||
           replica_json_of(model, replica) == REPLICA_JSON_LACKS ||
           capacity_lacks_database(replica, primary) || model_count_misplaced(primary, replica) > 0;
}

/* A replica deletes its keys before it loads those of its primary, and the load may fail. So an
 * empty replica counts as a copy only if it was connected to the end, which means that the shard is
 * empty. A shard without slots has nothing but its keys for a replica to take over. */
static enum recovery_copy recovery_copy_of(
    const struct model *model, const struct model_node *primary, const struct model_node *replica)
{
    const struct model_figures *figures = &replica->figures;
    bool was_connected = figures->link_up || figures->link_down_for >= 0;
    bool to_the_end = was_connected && !recovery_is_disconnected_early(model, primary, replica);
    if (replica->figures_at == 0) /* the user may not see them */
        return RECOVERY_OLD_COPY;
    to_the_end &= !figures->has_no_offset && !recovery_may_be_overwritten(model, primary, replica);
    if (model_has_other_data(model, replica) ||
        (figures->keys <= 0 &&
            (!to_the_end || primary->figures.keys > 0 || primary->slot_count == 0)))
        return RECOVERY_NO_COPY;
    if (to_the_end && !recovery_is_incomplete(model, primary, replica) &&
        !recovery_is_behind(model, primary, replica) &&
        !recovery_has_larger_sibling(model, primary, replica))
        return RECOVERY_FULL_COPY;
    return figures->keys > 0 ? RECOVERY_OLD_COPY : RECOVERY_NO_COPY;
}

struct slot_set recovery_find_stray_slots(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    struct slot_set deleted = {};
    if (node->stray_count == 0 || !model_node_deletes_strays_if_promoted(node))
        return deleted;
    struct slot_set kept = model_view_slots(&node->view, &node->primary);
    for (size_t i = 0; i < node->view.move_count; i++)
        slot_set_add(&kept, node->view.moves[i].slot);
    for (size_t i = 0; i < node->stray_count; i++)
        if (node->strays[i].keys > 0 && !slot_set_has(&kept, node->strays[i].slot))
            slot_set_add(&deleted, node->strays[i].slot);
    return deleted;
}

int64_t recovery_count_strays(const struct model *model, int replica)
{
    struct slot_set deleted = recovery_find_stray_slots(model, replica);
    return model_node_count_strays(model->nodes[replica], &deleted);
}

/* --- what to do --- */

const char *recovery_history_of(const struct model_figures *figures)
{
    return figures->loaded_replid[0] != '\0' && figures->offset == figures->loaded_offset
               ? figures->loaded_replid
               : figures->replid;
}

static bool recovery_has_same_history(const struct model_node *a, const struct model_node *b)
{
    return strcmp(a->figures.replid, b->figures.replid) == 0 ||
           strcmp(recovery_history_of(&a->figures), recovery_history_of(&b->figures)) == 0;
}

/* Whether `b` has the history of `a`, or has left it after the last write that `a` has. */
static bool recovery_continues(const struct model_node *b, const struct model_node *a)
{
    return recovery_has_same_history(a, b) ||
           (strcmp(recovery_history_of(&a->figures), b->figures.replid2) == 0 &&
               a->figures.offset < b->figures.second_offset);
}

bool recovery_has_diverged(const struct model *model, int primary, int a, int b)
{
    const struct model_node *first = model->nodes[a], *second = model->nodes[b];
    return model_node_is_lost(model->nodes[primary]) && !model_node_is_lost(first) &&
           finding_has_figures(first) && !first->figures.loading && first->figures.keys > 0 &&
           !model_has_other_data(model, first) && second->figures_at != 0 &&
           !recovery_continues(second, first);
}

bool recovery_reports_lost_writes(const struct model_figures *replica)
{
    return strstr(replica->link_failure, "the primary has restarted without writes") != NULL;
}

/* Whether replica `b` has copied the node that has the address of its primary now, while `a` still
 * has the primary's data. */
static bool recovery_is_original(const struct model *model, int primary, int a, int b)
{
    const struct model_node *first = model->nodes[a], *second = model->nodes[b];
    return model->nodes[primary]->address.port == 0 && second->figures.link_up &&
           !first->figures.link_up &&
           (first->figures.keys >= second->figures.keys ||
               recovery_reports_lost_writes(&first->figures)) &&
           recovery_has_diverged(model, primary, a, b) &&
           recovery_copy_of(model, model->nodes[primary], first) == RECOVERY_FULL_COPY;
}

/* Whether replica `a` has diverged with more keys, while `b` is empty, or appears to have received
 * only PINGs since it left the history of `a`. */
static bool recovery_supersedes(const struct model *model, int primary, int a, int b)
{
    const struct model_figures *first = &model->nodes[a]->figures,
                               *second = &model->nodes[b]->figures;
    int64_t own = second->offset + 1 - second->second_offset;
    return recovery_has_diverged(model, primary, a, b) && first->keys > second->keys &&
           (second->keys == 0 ||
               (strcmp(first->replid, second->replid2) == 0 && heartbeat_may_explain(own)));
}

/* Whether the node's data has the replication ID that the primary last had as master_replid2. */
static bool recovery_predates(const struct model_node *primary, const struct model_node *node)
{
    struct model_last_seen known = recovery_last_known(primary);
    return known.replid2[0] != '\0' &&
           strcmp(known.replid2, recovery_history_of(&node->figures)) == 0;
}

/* Whether `a` has data from after a failover, and `b` has restarted with data from before it. An RDB
 * file has no second replication ID, so recovery_continues can't tell. */
static bool recovery_is_later(
    const struct model_node *primary, const struct model_node *a, const struct model_node *b)
{
    return recovery_has_followed(primary, a) && recovery_predates(primary, b) &&
           a->figures.offset > b->figures.offset && !b->last_seen.is_split &&
           b->figures.link_down_for < 0;
}

bool recovery_has_more(const struct model *model, int primary, int a, int b)
{
    const struct model_node *first = model->nodes[a], *second = model->nodes[b];
    enum recovery_copy copy = recovery_copy_of(model, model->nodes[primary], first),
                       other = recovery_copy_of(model, model->nodes[primary], second);
    if (model_has_more_keys_at_same_offset(first, second) ||
        model_has_more_keys_at_same_offset(second, first))
        return model_has_more_keys_at_same_offset(first, second);
    if (recovery_supersedes(model, primary, a, b) || recovery_supersedes(model, primary, b, a))
        return recovery_supersedes(model, primary, a, b);
    if (recovery_is_original(model, primary, a, b) || recovery_is_original(model, primary, b, a))
        return recovery_is_original(model, primary, a, b);
    if (copy != RECOVERY_OLD_COPY || other != RECOVERY_OLD_COPY)
        return copy > other;
    if (replica_json_of(model, first) == REPLICA_JSON_LACKS &&
        replica_json_of(model, second) != REPLICA_JSON_LACKS)
        return false;
    if (recovery_has_same_history(first, second))
        return first->figures.offset > second->figures.offset;
    if (recovery_continues(first, second) || recovery_continues(second, first))
        return recovery_continues(first, second);
    if (recovery_is_later(model->nodes[primary], first, second) ||
        recovery_is_later(model->nodes[primary], second, first))
        return first->figures.offset > second->figures.offset;
    return first->figures.keys > second->figures.keys;
}

/* Whether a takeover would leave some slots with the lost primary: see successor.h. */
static bool recovery_misses_slots(const struct model *model, int primary, int replica)
{
    const struct model_node *node = model->nodes[replica], *lost = model->nodes[primary];
    if (!node->has_view || !model_node_is_lost(lost))
        return false;
    struct slot_set known = model_view_slots(&node->view, &lost->id);
    return !slot_set_is_subset(&lost->slots, &known);
}

/* Whether replica a is preferable if it has no less data than b. */
static bool recovery_is_safer(const struct model *model, int primary, int a, int b)
{
    bool a_skips = model_node_may_lack_writes(model->nodes[a]),
         b_skips = model_node_may_lack_writes(model->nodes[b]);
    if (a_skips != b_skips)
        return b_skips;
    if (clocks_expire_early(model, a) != clocks_expire_early(model, b))
        return clocks_expire_early(model, b);
    return recovery_misses_slots(model, primary, b) && !recovery_misses_slots(model, primary, a);
}

/* Unlike model_best_replica(), this may choose one that hasn't been connected since its restart. */
static int recovery_best_replica(
    const struct model *model, int primary, const int *replicas, unsigned count)
{
    int best = model_best_replica(model, model->nodes[primary]);
    for (unsigned r = 0; r < count && best != MODEL_NOBODY; r++)
        if (!model_node_is_lost(model->nodes[replicas[r]]) &&
            (recovery_has_more(model, primary, replicas[r], best) ||
                (recovery_is_safer(model, primary, replicas[r], best) &&
                    !recovery_has_more(model, primary, best, replicas[r]))))
            best = replicas[r];
    return best;
}

static const struct model_node *recovery_find_diverged(
    const struct model *model, int primary, int replica, const int *replicas, unsigned count)
{
    const struct model_node *found = NULL;
    for (unsigned r = 0; r < count; r++)
        if (recovery_has_diverged(model, primary, replicas[r], replica) &&
            (found == NULL || model->nodes[replicas[r]]->figures.keys > found->figures.keys))
            found = model->nodes[replicas[r]];
    return found;
}

/* Whether a node that is down was seen as a last copy, or with far more keys than the replica, in a
 * history that the replica doesn't continue. */
static bool recovery_was_seen_diverged(
    const struct model *model, const struct model_node *lost, const struct model_node *replica)
{
    struct model_last_seen known = recovery_last_known(lost);
    const struct model_figures *own = &replica->figures;
    bool is_continued =
        strcmp(known.replid, own->replid) == 0 ||
        (strcmp(known.replid, own->replid2) == 0 && known.offset < own->second_offset);
    return !is_continued && ((lost->last_seen.is_split && lost->last_seen.is_replica) ||
                                recovery_lacks_most(model, lost, own->keys));
}

static bool recovery_is_rival(const struct model *model, int primary, int other, int replica)
{
    const struct model_node *node = model->nodes[other];
    if (!model_node_is_lost(node) && node->figures_at == 0) /* for example, it is at maxclients */
        return model->nodes[replica]->figures_at != 0;
    return !model_node_is_lost(node) && node->figures.keys > 0 &&
           recovery_copy_of(model, model->nodes[primary], node) != RECOVERY_NO_COPY &&
           (!recovery_has_same_history(node, model->nodes[replica]) ||
               node->figures.offset > model->nodes[replica]->figures.offset ||
               model_count_misplaced(node, model->nodes[replica]) > 0 ||
               (other != replica &&
                   recovery_is_incomplete(model, model->nodes[primary], model->nodes[replica])) ||
               recovery_has_more(model, primary, other, replica));
}

/* Whether the replica has keys of another shard that no running primary is known to have. */
static bool recovery_has_unclaimed_keys(const struct model *model, const struct model_node *replica)
{
    int former = model_find_former_primary(model, replica);
    return !model_node_is_lost(replica) && model_has_other_data(model, replica) &&
           (former == MODEL_NOBODY || model_node_is_lost(model->nodes[former]));
}

/* Whether a replica may have a file with keys that it can't serve: from SHUTDOWN SAVE, from before
 * a slot move emptied it, or from a full synchronization that has failed. Redis and Valkey write
 * the last one even without save rules, and even if they can't load it. */
static bool recovery_may_have_file(const struct model *model, const struct model_node *replica)
{
    if (model_node_is_lost(replica))
        return !recovery_may_have_data(model, replica);
    return replica->figures.has_no_offset ||
           (replica->figures.keys == 0 && (replica->figures.link_down_for >= 0 ||
                                              model_node_saving(replica) != MODEL_SAVES_NOTHING));
}

/* A node that is only cut off from the others still has its keys in memory. */
static enum recovery_place recovery_place_of_lost(const struct model_node *node)
{
    return finding_has_figures(node) && node->figures.keys > 0 ? RECOVERY_IN_MEMORY
                                                               : RECOVERY_ON_DISK;
}

static void recovery_add_other(
    struct recovery *recovery, int node, enum recovery_place place, bool has_moved)
{
    if (recovery->other_count < RECOVERY_OTHERS_MAX)
        recovery->others[recovery->other_count++] =
            (struct recovery_holder){ node, place, has_moved };
}

/* Whether the recovery's replica has all writes of that history up to the offset. A slotd replica
 * that has left its shard reports offset 0. */
static bool recovery_covers(
    const struct recovery *recovery, const struct model *model, const char *replid, int64_t offset)
{
    if (recovery->copy != RECOVERY_FULL_COPY)
        return false;
    const struct model_figures *own = &model->nodes[recovery->replica]->figures;
    return strcmp(own->replid, replid) == 0 && offset > 0 && own->offset >= offset;
}

/* Without the lost primary's replication ID, any orphaned keys may be its own. */
static void recovery_add_former_replicas(
    struct recovery *recovery, const struct model *model, const struct model_node *primary)
{
    struct model_last_seen known = recovery_last_known(primary);
    bool is_known = known.replid[0] != '\0';
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        struct model_last_seen its = recovery_last_known(node);
        bool has_followed = is_known && strcmp(its.replid, known.replid) == 0;
        if (node->shard == primary->shard)
            continue;
        if (recovery_has_orphaned_keys(model, i) ? has_followed || !is_known
                                                 : has_followed && its.keys > 0 && node->replica) {
            if (!recovery_covers(recovery, model, its.replid, its.offset))
                recovery_add_other(recovery, i,
                    model_node_responds(node) ? RECOVERY_IN_MEMORY : RECOVERY_ON_DISK, true);
        } else if (is_known && strcmp(node->figures.copy_replid, known.replid) == 0 &&
                   !recovery_covers(recovery, model, known.replid, node->figures.copy_offset)) {
            recovery_add_other(recovery, i, RECOVERY_SET_ASIDE, true);
        }
    }
}

int recovery_find_unread_replica(const struct model *model, const struct recovery *recovery)
{
    for (unsigned h = 0; h < recovery->other_count; h++)
        if (recovery->others[h].place == RECOVERY_IN_MEMORY &&
            model->nodes[recovery->others[h].node]->figures_at == 0)
            return recovery->others[h].node;
    return MODEL_NOBODY;
}

/* slotd reports offset 0 until it has synchronized with its shard, whatever keys it has loaded. */
static bool recovery_refuses_force(const struct model_node *replica)
{
    return model_node_is_slotd(replica) && replica->figures.offset == 0 &&
           !replica->figures.link_up && replica->figures.link_down_for < 0;
}

/* slotd doesn't vote for a replica with offset 0 if its primary had a higher one. Redis and Valkey
 * announce that offset after loading an append-only file, for example. Valkey doesn't vote for a
 * replica that it ignores. */
static bool recovery_is_denied_votes(
    const struct model *model, const struct model_node *primary, const struct model_node *replica)
{
    bool has_slotd_voter = false;
    for (int i = 0; i < (int)model->node_count; i++) {
        if (model->nodes[i]->slot_count == 0 || model_node_is_lost(model->nodes[i]))
            continue;
        if (takeover_ignores_replica(model, i, replica, primary))
            return true;
        has_slotd_voter |= model_node_is_slotd(model->nodes[i]);
    }
    bool had_offset =
        recovery_last_known(primary).offset > 0 || model_shards_offset(model, &primary->id) > 0;
    return has_slotd_voter && !model_node_is_slotd(replica) && replica->figures_at != 0 &&
           (replica->figures.has_no_offset || (replica->figures.offset == 0 && had_offset));
}

/* A node that has restarted from an append-only file, or as a primary, no longer has its shard's
 * replication ID. */
static bool recovery_may_have_newer_file(const struct recovery *recovery,
    const struct model_node *primary, const struct model_node *replica)
{
    const struct model_figures *own = &replica->figures;
    bool has_restarted = recovery->copy == RECOVERY_OLD_COPY && replica->figures_at != 0 &&
                         !own->link_up && own->link_down_for < 0;
    struct model_last_seen known = recovery_last_known(primary);
    bool shares_history = own->second_offset > 0 && (strcmp(own->replid2, known.replid) == 0 ||
                                                        strcmp(own->replid2, known.replid2) == 0);
    shares_history |= recovery_predates(primary, replica) && !replica->last_seen.is_split;
    return (recovery->is_disconnected_early || has_restarted) &&
           (known.replid[0] == '\0' || recovery_has_followed(primary, replica) ||
               (has_restarted &&
                   (own->aof > MODEL_AOF_OFF || shares_history || 2 * known.keys >= own->keys)));
}

/* The primary must have had writes that the replica lacks, because only these show that it has
 * saved. An incomplete replica lacks some even at the same offset. */
static bool recovery_has_saved_more(const struct recovery *recovery,
    const struct model_node *primary, const struct model_node *replica)
{
    struct model_last_seen known = recovery_last_known(primary);
    int64_t lead = known.offset - replica->figures.offset;
    enum model_saving saving = primary->figures_at != 0 ? model_node_saving(primary) : known.saving;
    return saving == MODEL_SAVES_RDB && known.unsaved_changes == 0 &&
           strcmp(known.replid, replica->figures.replid) == 0 && lead >= 0 &&
           (recovery->is_incomplete || !heartbeat_may_explain(lead));
}

static void recovery_compare_with_file(
    struct recovery *recovery, const struct model *model, const struct model_node *primary)
{
    const struct model_node *replica = model->nodes[recovery->replica];
    bool is_outdated = recovery->copy == RECOVERY_OLD_COPY && model_node_is_lost(primary);
    recovery->is_incomplete =
        is_outdated && replica->figures_at != 0 && recovery_is_incomplete(model, primary, replica);
    recovery->is_lagging = is_outdated && !recovery->is_disconnected_early &&
                           (replica->figures.link_up || replica->figures.link_down_for >= 0) &&
                           replica->figures.offset > 0 &&
                           (recovery->is_incomplete || recovery_is_behind(model, primary, replica));
    recovery->has_saved_more = is_outdated && recovery_has_saved_more(recovery, primary, replica);
    recovery->file_may_be_newer = recovery->is_lagging || recovery->has_saved_more ||
                                  recovery_may_have_newer_file(recovery, primary, replica);
}

struct recovery recovery_find(const struct model *model, int primary, int replica)
{
    const struct model_node *node = model->nodes[primary];
    int replicas[MODEL_REPLICAS_MAX], lost[MODEL_REPLICAS_MAX];
    unsigned count = node->shard >= 0 ? model_shard_replicas(model, node->shard, replicas) : 0,
             lost_count = recovery_list_lost(model, primary, lost);
    if (replica == MODEL_NOBODY)
        replica = recovery_best_replica(model, primary, replicas, count);
    struct recovery recovery = { .replica = replica,
        .lost_replica = MODEL_NOBODY,
        .has_ended = node->contact == MODEL_PORT_CLOSED &&
                     !takeover_is_heard(model, node, model->merged_wall),
        .has_votes = takeover_can_be_elected(model, node) };
    int64_t most = -1;
    for (unsigned r = 0; r < lost_count; r++) {
        int64_t offset = recovery_last_known(model->nodes[lost[r]]).offset;
        if (offset > most) {
            recovery.lost_replica = lost[r];
            most = offset;
        }
    }
    if (recovery.replica != MODEL_NOBODY) {
        const struct model_node *successor = model->nodes[recovery.replica];
        recovery.copy = recovery_copy_of(model, node, successor);
        recovery.diverged = recovery_find_diverged(model, primary, replica, replicas, count);
        recovery.is_disconnected_early = recovery.copy == RECOVERY_OLD_COPY &&
                                         recovery_is_disconnected_early(model, node, successor);
        recovery_compare_with_file(&recovery, model, node);
        bool is_unknown = model_node_deletes_strays_if_promoted(successor) &&
                          (successor->strays_unknown ||
                              (node->strays_unknown && node->contact == MODEL_ANSWERED));
        if (recovery.copy != RECOVERY_NO_COPY)
            recovery.strays = is_unknown ? RECOVERY_STRAYS_UNKNOWN
                                         : recovery_count_strays(model, recovery.replica);
        recovery.drops_keys =
            (clocks_expire_early(model, recovery.replica) &&
                !clocks_sync_loses_more(successor, node)) ||
            (capacity_to_evict(successor) > 0 &&
                capacity_find_room_as_primary(successor, node) == CAPACITY_EVICTS);
    }
    /* A replica of Redis or Valkey syncs from whichever node has the address of its primary now. */
    if (recovery.copy == RECOVERY_FULL_COPY && node->address.port == 0 &&
        recovery.lost_replica != MODEL_NOBODY && model->nodes[recovery.replica]->figures.link_up)
        recovery.copy = RECOVERY_OLD_COPY;
    for (unsigned r = 0; r < count; r++)
        if (recovery_has_unclaimed_keys(model, model->nodes[replicas[r]]) ||
            (recovery.copy != RECOVERY_NO_COPY &&
                recovery_is_rival(model, primary, replicas[r], recovery.replica)))
            recovery_add_other(&recovery, replicas[r], RECOVERY_IN_MEMORY, false);
    if (recovery_find_unread_replica(model, &recovery) != MODEL_NOBODY)
        recovery.copy = RECOVERY_OLD_COPY;
    recovery_add_former_replicas(&recovery, model, node);
    int promoted = successor_find_by_keys(model, primary).node;
    if (promoted != MODEL_NOBODY && recovery.replica != MODEL_NOBODY)
        recovery_add_other(&recovery, promoted, RECOVERY_IN_MEMORY, false);
    for (unsigned r = 0; r < lost_count; r++) /* even a full copy may have been lagging */
        recovery_add_other(
            &recovery, lost[r], recovery_place_of_lost(model->nodes[lost[r]]), false);
    for (unsigned r = 0; r < count && recovery.copy != RECOVERY_FULL_COPY; r++)
        if (recovery_may_have_file(model, model->nodes[replicas[r]]))
            recovery_add_other(&recovery, replicas[r], RECOVERY_ON_DISK, false);
    recovery.disk = recovery_disk_beside(node, recovery.copy);
    recovery.lost_has_more =
        recovery.lost_replica != MODEL_NOBODY && recovery.copy != RECOVERY_FULL_COPY;
    for (unsigned r = 0; r < lost_count && recovery.copy == RECOVERY_FULL_COPY &&
                         (model_node_is_lost(node) || node->figures.keys == 0);
        r++) {
        if (recovery_was_seen_diverged(model, model->nodes[lost[r]], model->nodes[replica]) ||
            lost[r] == recovery_find_stalled_replica(model, primary)) {
            recovery.lost_has_more = true;
            recovery.lost_replica = lost[r];
        }
    }
    recovery.takes_over = recovery.disk != RECOVERY_DISK_FULL && recovery.copy != RECOVERY_NO_COPY;
    recovery.can_be_elected =
        recovery.has_votes && recovery.copy != RECOVERY_NO_COPY &&
        !recovery_refuses_force(model->nodes[recovery.replica]) &&
        !recovery_is_denied_votes(model, node, model->nodes[recovery.replica]);
    recovery.is_harmless =
        recovery.takes_over && recovery.has_ended && recovery.other_count == 0 &&
        !recovery.drops_keys && recovery.strays == 0 &&
        replica_json_of(model, model->nodes[recovery.replica]) == REPLICA_JSON_SAME &&
        recovery.disk == RECOVERY_DISK_EMPTY;
    recovery.undoes_writes = recovery.replica != MODEL_NOBODY && node->figures.keys > 0 &&
                             recovery_is_last_copy(model, recovery.replica);
    recovery.needs_consent =
        recovery.undoes_writes || recovery.diverged != NULL ||
        (recovery.lost_has_more &&
            (model_node_is_lost(node) || recovery.copy == RECOVERY_FULL_COPY)) ||
        (recovery.replica != MODEL_NOBODY && recovery.copy != RECOVERY_FULL_COPY &&
            (model_node_is_lost(node) || !recovery_is_last_copy(model, recovery.replica)));
    return recovery;
}

int recovery_find_failed_exporter(const struct model *model, int primary)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (i != primary && node->slot_count > 0 && finding_has_figures(node) &&
            !model_node_is_slotd(node) && node->figures.export_failure[0] != '\0')
            return i;
    }
    return MODEL_NOBODY;
}

bool recovery_has_candidate(const struct model *model, int primary)
{
    const struct model_node *lost = model->nodes[primary];
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica && node_id_equal(&node->primary, &lost->id) &&
            takeover_will_stand(model, node) &&
            recovery_copy_of(model, lost, node) != RECOVERY_NO_COPY)
            return true;
    }
    return false;
}

bool recovery_is_automatic(const struct model *model, int primary, const struct recovery *recovery)
{
    return recovery->can_be_elected && !model->nodes[recovery->replica]->has_unsaved_conf &&
           takeover_will_stand(model, model->nodes[recovery->replica]) &&
           recovery->replica == model_best_replica(model, model->nodes[primary]) &&
           !takeover_is_overdue(model, model->nodes[primary]);
}
