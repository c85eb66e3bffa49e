/* While a replica has the last copy, the shard has several data sets, and any of them can be lost
 * next. Each is saved with the node that has it, and is compared by itself. */
#include "console/model/lost_keys_sets.h"

#include "common/heartbeat.h"
#include "console/model/lost_keys.h"
#include "console/model/lost_keys_evidence.h"
#include "console/model/recovery.h"
#include <string.h>
#include <sys/param.h>

unsigned lost_keys_first_slot(const struct model_node *node)
{
    unsigned first = 0, last;
    return node->slot_count > 0 && slot_set_next_range(&node->slots, &first, &last) ? first : 0;
}

unsigned lost_keys_crc_slots(const struct slot_set *slots)
{
    return crc16(slots->bits, sizeof slots->bits);
}

bool lost_keys_has_same_slots(const struct model_last_seen *seen, const struct model_node *node)
{
    return seen->slots == node->slot_count && seen->first_slot == lost_keys_first_slot(node) &&
           (seen->slots_crc == 0 || seen->slots_crc == lost_keys_crc_slots(&node->slots));
}

/* A primary that has been running since long before the replica was cut off has lost nothing. In a
 * partition, the replica notices that only after repl-timeout. If it has restarted itself, its last
 * sighting stands in for that time. */
static bool lost_keys_is_last_copy(const struct model *model, int replica, int primary)
{
    enum { SLACK_SECONDS = 120 };
    int64_t down_for = model->nodes[replica]->figures.link_down_for;
    const struct model_figures *figures = &model->nodes[primary]->figures;
    const struct model_last_seen *seen = &model->nodes[replica]->last_seen;
    bool was_seen_since_start = seen->wall != 0 && seen->slots == 0 &&
                                strcmp(seen->run_id, model->nodes[replica]->run_id) != 0 &&
                                (figures->uptime - 1) * 1000 > model->merged_wall - seen->wall;
    return recovery_is_last_copy(model, replica) &&
           ((down_for < 0 && !was_seen_since_start) || figures->second_offset > 0 ||
               (down_for >= 0 && figures->uptime <= down_for + SLACK_SECONDS));
}

/* Redis and Valkey synchronize as soon as they have loaded their data, so the keys that they have so
 * far are all that can ever be seen of it. */
static bool lost_keys_is_loading_last_copy(const struct model *model, int replica, int primary)
{
    const struct model_node *node = model->nodes[replica], *its = model->nodes[primary];
    return recovery_judge_loading(model, replica) == RECOVERY_LIKELY &&
           !model_node_is_slotd(node) && !recovery_may_replay_commands(node) &&
           node->figures.keys > 0 && its->figures.keys == 0 && its->figures.unsaved_changes == 0 &&
           its->figures.second_offset <= 0 && recovery_started_empty(its);
}

const struct model_node *lost_keys_find_slot_owner(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (primary == MODEL_NOBODY || model->nodes[primary]->slot_count == 0)
        return node;
    if (!model_node_is_lost(model->nodes[primary]))
        return lost_keys_is_last_copy(model, index, primary) ||
                       lost_keys_is_loading_last_copy(model, index, primary)
                   ? model->nodes[primary]
                   : node;
    enum { NOTICED_S = 3 }; /* by then, a process that has died has no bus connections */
    if (model->nodes[primary]->seems_alive && !node->figures.link_up &&
        node->figures.link_down_for > NOTICED_S)
        return node; /* clients may be deleting keys on the primary */
    struct recovery best = recovery_find(model, primary, MODEL_NOBODY);
    /* If the primary was never seen, nothing suggests that clients have deleted these keys. */
    if (best.diverged != NULL &&
        best.diverged->figures.keys > model->nodes[best.replica]->figures.keys &&
        recovery_last_known(model->nodes[primary]).replid[0] == '\0')
        return best.diverged == node ? model->nodes[primary] : node;
    bool is_latest = best.copy == RECOVERY_FULL_COPY ||
                     (best.copy == RECOVERY_OLD_COPY &&
                         node->figures.offset >= recovery_last_known(model->nodes[primary]).offset);
    return best.replica == index && is_latest ? model->nodes[primary] : node;
}

bool lost_keys_stands_in(const struct model *model, int index)
{
    return lost_keys_find_slot_owner(model, index) != model->nodes[index];
}

/* Whether a replica was seen with writes that its primary didn't have yet when it was last seen. */
static bool lost_keys_has_later_writes(
    const struct model_last_seen *replica, const struct model_last_seen *primary)
{
    int64_t bytes = replica->offset - primary->offset;
    return replica->keys > primary->keys || (strcmp(replica->replid, primary->replid) == 0 &&
                                                bytes > 0 && bytes % HEARTBEAT_BYTES != 0);
}

/* Redis and Valkey replicas report no average TTL. A wrong guess causes a warning at worst. And a
 * replica's own SAVE doesn't put its writes into the primary's file. */
/* While clients write, a comparison can overlook keys, so it lowers an earlier count only as far as
 * it proves. */
static int64_t lost_keys_count_known_missing(
    const struct model *model, const struct model_node *replica)
{
    const struct model_node *primary = model_primary_to_compare(model, replica);
    int64_t earlier = recovery_count_seen_missing(replica);
    if (primary == NULL)
        return earlier;
    int64_t most = primary->figures.keys - replica->figures.keys +
                   model_keys_in_doubt(&primary->figures, &replica->figures);
    return MAX(model_missing_keys(model, replica), MIN(earlier, most));
}

struct model_last_seen lost_keys_summarize(const struct model *model, int index)
{
    enum { GUESSED_TTL_MS = 24 * 3600 * 1000 };
    const struct model_node *node = model->nodes[index],
                            *owner = lost_keys_find_slot_owner(model, index);
    struct model_last_seen own = recovery_last_known(node), primary = recovery_last_known(owner);
    own.missing_keys = node->replica ? lost_keys_count_known_missing(model, node) : 0;
    if (owner == node) {
        if (node->figures.replicated_bytes <= 0 && node->figures.second_offset <= 0 &&
            node->figures.uptime >= 0 && recovery_started_empty(node))
            own.empty_at = model->merged_wall - node->figures.uptime * 1000;
        own.is_split = model_find_replica(model, index, lost_keys_stands_in) != MODEL_NOBODY;
        own.is_refilled =
            own.is_split && (recovery_started_empty(node) || node->last_seen.is_refilled);
        return own;
    }
    own.is_split = !model_node_is_lost(owner) ||
                   (node->last_seen.is_split && strcmp(node->last_seen.replid, own.replid) == 0);
    if (own.is_split) /* the primary has other keys by now */
        primary.average_ttl = (node->last_seen.is_replica ? node : owner)->last_seen.average_ttl;
    if (own.average_ttl <= 0)
        own.average_ttl = primary.average_ttl > 0 ? primary.average_ttl : GUESSED_TTL_MS;
    if (own.unsaved_changes <= 0)
        own.unsaved_changes = !model_node_is_lost(owner) || primary.unsaved_changes > 0 ||
                              lost_keys_has_later_writes(&own, &primary) ||
                              (node->last_seen.is_replica && node->last_seen.unsaved_changes > 0);
    return own;
}

/* The latest sighting of a primary, or of a replica, with this primary's slots; NULL: there is
 * none. */
static const struct model_last_seen *lost_keys_find_in_role(
    const struct model *model, const struct model_node *primary, bool as_replica)
{
    const struct model_last_seen *found = NULL;
    bool had_slots = primary->last_seen.slots > 0 && !primary->last_seen.is_replica;
    if (had_slots && !as_replica && lost_keys_has_same_slots(&primary->last_seen, primary))
        return &primary->last_seen;
    for (size_t i = 0; primary->slot_count > 0 && i <= model->node_count; i++) {
        const struct model_last_seen *seen =
            i < model->node_count ? &model->nodes[i]->last_seen : &primary->predecessor;
        if (seen->is_replica == as_replica && lost_keys_has_same_slots(seen, primary) &&
            (!had_slots || seen->wall > primary->last_seen.wall ||
                (as_replica && seen->wall == primary->last_seen.wall)) &&
            (found == NULL || seen->wall > found->wall))
            found = seen;
    }
    return found;
}

unsigned lost_keys_find_history(const struct lost_keys_sets *sets, const char *replid)
{
    unsigned i = 0;
    while (i < sets->count && strcmp(sets->seen[i]->replid, replid) != 0)
        i++;
    return i;
}

bool lost_keys_is_same_process(const struct model_last_seen *seen, const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    bool has_same_replid = strcmp(seen->replid, figures->replid) == 0;
    if (strcmp(seen->run_id, node->run_id) != 0)
        return seen->is_replica && has_same_replid;
    return has_same_replid || figures->second_offset <= 0 ||
           strcmp(seen->replid, figures->replid2) == 0;
}

int64_t lost_keys_count_left(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    bool was_in_shard =
        seen == &node->last_seen || seen->is_replica ||
        (seen->replid[0] != '\0' && strcmp(seen->replid, node->last_seen.replid) == 0 &&
            strcmp(node->run_id, node->last_seen.run_id) != 0);
    /* An empty RDB file gives a node a second ID, but no backlog of that history. */
    bool has_no_history = node->figures.second_offset <= 0 ||
                          node->figures.backlog_start == node->figures.second_offset;
    /* A node that was promoted again can't have been refilled without writes. */
    bool has_inherited =
        strcmp(seen->run_id, node->run_id) == 0 && node->figures.second_offset > 0 &&
        node->figures.offset - node->figures.second_offset < MODEL_KEY_BYTES * node->figures.keys;
    bool is_refilled = was_in_shard && !has_inherited && !lost_keys_is_same_process(seen, node) &&
                       recovery_started_empty(node) && has_no_history;
    return is_refilled || lost_keys_has_started_over(model, seen, node) ? 0 : node->figures.keys;
}

/* The primary's own sighting with slots, or that of the node that it was seen to replicate; NULL:
 * there is neither. */
static const struct model_last_seen *lost_keys_find_by_lineage(
    const struct model *model, const struct model_node *primary)
{
    const struct model_last_seen *own = &primary->last_seen;
    if (own->slots > 0)
        return own;
    for (size_t i = 0; own->replid[0] != '\0' && i < model->node_count; i++) {
        const struct model_node *former = model->nodes[i];
        if (former->slot_count == 0 && former->shard == primary->shard &&
            former->last_seen.slots > 0 && !former->last_seen.is_replica &&
            strcmp(former->last_seen.replid, own->replid) == 0)
            return &former->last_seen;
    }
    return NULL;
}

bool lost_keys_is_unsynced_peer(const struct model_node *node)
{
    const struct model_last_seen *seen = &node->last_seen;
    return !model_node_is_slotd(node) && !node->replica && node->figures.replicated_bytes == 0 &&
           seen->slots > 0 && !seen->is_replica && strcmp(seen->run_id, node->run_id) != 0;
}

bool lost_keys_has_successor(const struct model *model, const struct model_node *node)
{
    const struct model_last_seen *seen = &node->last_seen;
    if (!lost_keys_is_unsynced_peer(node) ||
        (lost_keys_has_same_slots(seen, node) && !seen->is_remainder))
        return false;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        if (other->slot_count > 2 * node->slot_count && 2 * other->figures.keys >= seen->keys &&
            lost_keys_shared_offset(seen, other) >= MAX(seen->offset, 0))
            return true;
    }
    return false;
}

int lost_keys_find_partial_successor(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        const struct model_figures *its = &other->figures;
        /* A replica that was emptied and reused has received all its keys since it left. */
        bool has_inherited = its->offset - its->second_offset < MODEL_KEY_BYTES * its->keys;
        if (other != node && other->slot_count > 0 && finding_has_figures(other) && has_inherited &&
            !lost_keys_are_more(seen->keys, other->figures.keys) &&
            lost_keys_shared_offset(seen, other) >= MAX(seen->offset, 0))
            return i;
    }
    return MODEL_NOBODY;
}

/* The sighting of a shard whose slots have changed since; or NULL. Its key count says little now,
 * so it is used only if the primary has lost data by other evidence: it has started empty, has
 * copied an empty node, or its history ends before the sighting. */
static const struct model_last_seen *lost_keys_find_before_move(
    const struct model *model, const struct model_node *primary)
{
    const struct model_last_seen *seen =
        primary->slot_count > 0 ? lost_keys_find_by_lineage(model, primary) : NULL;
    if (seen == NULL || lost_keys_is_same_process(seen, primary))
        return NULL;
    double expected = (double)seen->keys * MIN(primary->slot_count, seen->slots) / seen->slots;
    bool has_loaded_nothing =
        recovery_started_empty(primary) || lost_keys_has_started_over(model, seen, primary) ||
        (primary->figures.second_offset > 0 && primary->figures.loaded_keys == 0);
    /* Two failovers alone make the same process look like another one. */
    double few = strcmp(seen->run_id, primary->run_id) == 0 ? 1 : expected / FEW_OF;
    bool is_emptied = has_loaded_nothing && expected > FEW &&
                      (double)lost_keys_count_left(model, seen, primary) < few;
    return is_emptied || lost_keys_count_rolled_back(seen, primary) > 0 ? seen : NULL;
}

struct lost_keys_sets lost_keys_find_sets(
    const struct model *model, const struct model_node *primary)
{
    const struct model_last_seen *owner = lost_keys_find_in_role(model, primary, false),
                                 *replica = lost_keys_find_in_role(model, primary, true);
    if (owner == NULL && replica == NULL)
        owner = lost_keys_find_before_move(model, primary);
    if (replica != NULL && (owner == NULL || (!owner->is_split && replica->wall >= owner->wall &&
                                                 lost_keys_has_later_writes(replica, owner))))
        return (struct lost_keys_sets){ { replica }, 1 };
    struct lost_keys_sets sets = { { owner }, owner != NULL };
    for (size_t i = 0; owner != NULL && owner->is_split && i < model->node_count; i++) {
        const struct model_last_seen *seen = &model->nodes[i]->last_seen;
        if (!seen->is_replica || seen->wall < owner->wall ||
            !lost_keys_has_same_slots(seen, primary))
            continue;
        unsigned at = lost_keys_find_history(&sets, seen->replid);
        if (at < sets.count && lost_keys_has_later_writes(seen, sets.seen[at]))
            sets.seen[at] = seen;
        else if (at == sets.count && at <= MODEL_REPLICAS_MAX)
            sets.seen[sets.count++] = seen;
    }
    return sets;
}
