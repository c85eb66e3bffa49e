/* Compares a shard with what an earlier run of slotctl has seen.
 *
 * Clients may have done anything meanwhile, so fewer keys alone mean nothing. A shard is reported
 * if it lacks most of its keys, and its primary is a different process that shows no sign of having
 * received them, either from a loaded file or in its replication history. */
#include "console/model/lost_keys.h"

#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/format.h"
#include "console/model/lost_keys_evidence.h"
#include "console/model/lost_keys_sets.h"
#include "console/model/open_slots.h"
#include "console/model/recovery.h"
#include <string.h>
#include <sys/param.h>

static bool lost_keys_has_answered(const struct model_node *node)
{
    return finding_has_figures(node) && !node->figures.loading && node->figures.keys >= 0 &&
           node->run_id[0] != '\0' && node_id_is_set(&node->id);
}

static int64_t lost_keys_age(const struct model *model, const struct model_last_seen *seen)
{
    return model->merged_wall > seen->wall ? model->merged_wall - seen->wall : 0;
}

static int64_t lost_keys_count_unexpired(
    const struct model *model, const struct model_last_seen *seen)
{
    return recovery_count_unexpired(seen, lost_keys_age(model, seen));
}

/* Whether a primary lacks most of the unexpired keys that were seen, if these are more than
 * `few`. */
static bool lost_keys_has_shrunk(const struct model *model, const struct model_last_seen *seen,
    const struct model_node *node, int64_t few)
{
    int64_t lasting = lost_keys_count_unexpired(model, seen);
    return lost_keys_has_answered(node) && lasting > few &&
           2 * lost_keys_count_left(model, seen, node) < lasting;
}

/* Whether the primary has loaded the keys that were seen. Some servers load the file of another
 * shard, and then delete all its keys without a trace. */
static bool lost_keys_has_loaded(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    if (seen->replid[0] != '\0' && strcmp(figures->loaded_replid, seen->replid) == 0 &&
        figures->loaded_offset > seen->offset)
        return true; /* slotd has replayed the same history to a later point */
    if (model_node_deletes_strays(node) || model_node_may_hide_keys(node))
        return figures->loaded_keys == seen->keys && figures->second_offset <= 0;
    return 2 * figures->loaded_keys >= lost_keys_count_unexpired(model, seen);
}

/* Whether the primary once had the keys that were seen. If so, clients deleted the missing ones. */
static bool lost_keys_has_received(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    if ((!seen->is_replica && recovery_was_incomplete(seen, &node->last_seen)) ||
        lost_keys_has_started_over(model, seen, node))
        return false;
    if (lost_keys_is_same_process(seen, node))
        return true;
    if (model_node_has_own_changes(node))
        return false; /* it may have removed them before its promotion */
    return lost_keys_shared_offset(seen, node) >= (seen->offset > 0 ? seen->offset : 0) ||
           lost_keys_has_loaded(model, seen, node);
}

/* Whether a shard still has nearly as many keys, so the whole cluster wasn't flushed. */
static bool lost_keys_any_is_intact(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const struct model_last_seen *seen = lost_keys_find_sets(model, node).seen[0];
        if (seen != NULL && lost_keys_has_answered(node) && seen->keys > FEW &&
            !lost_keys_are_more(seen->keys, lost_keys_count_left(model, seen, node)))
            return true;
    }
    return false;
}

/* Whether clients seem to have flushed the cluster: they have deleted nearly all keys of some
 * shard, and no other is intact. Half of the keys may also go through expiry, or in normal use. */
static bool lost_keys_was_flushed(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const struct model_last_seen *seen = lost_keys_find_sets(model, node).seen[0];
        if (seen != NULL && lost_keys_has_shrunk(model, seen, node, FEW) &&
            10 * node->figures.keys < lost_keys_count_unexpired(model, seen) &&
            lost_keys_has_received(model, seen, node))
            return !lost_keys_any_is_intact(model);
    }
    return false;
}

/* The member of the primary's shard that has the most keys of this set, if that is at least half of
 * them; otherwise MODEL_NOBODY. */
static int lost_keys_find_holder(const struct model *model, const struct lost_keys_sets *sets,
    unsigned set, const struct model_node *primary)
{
    const struct model_shard *shard = &model->shards[primary->shard];
    int holder = MODEL_NOBODY;
    int64_t least = sets->seen[set]->keys / 2;
    for (unsigned m = 0; m < shard->member_count; m++) {
        const struct model_node *member = model->nodes[shard->members[m]];
        unsigned own = lost_keys_find_history(sets, member->figures.replid);
        bool follows =
            member == primary || (member->figures.link_up &&
                                     strcmp(member->figures.replid, primary->figures.replid) == 0);
        if (!follows && finding_has_figures(member) && member->figures.keys >= least &&
            (own == set || own == sets->count)) {
            holder = shard->members[m];
            least = member->figures.keys + 1;
        }
    }
    return holder;
}

/* Whether this is more than clients may have deleted unnoticed. */
static bool lost_keys_are_many(const struct model_last_seen *seen, int64_t missing)
{
    return missing > FEW && missing > seen->keys / FEW_OF;
}

/* Whether a replica had missed many of the keys that were seen. */
static bool lost_keys_is_outdated(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *replica)
{
    return lost_keys_are_many(
               seen, lost_keys_count_unexpired(model, seen) - replica->figures.keys) &&
           (strcmp(seen->replid, replica->figures.replid) != 0 ||
               seen->offset >= replica->figures.offset);
}

/* Whether the node was promoted from the history in which it was last seen, although its
 * predecessor had begun another one, as after a restart from an append-only file. */
static bool lost_keys_has_missed_history(
    const struct model_last_seen *seen, const struct model_node *node)
{
    const char *own = node->figures.replid2;
    return !seen->is_replica && !seen->is_split && node->figures.second_offset > 0 &&
           strcmp(own, seen->replid) != 0 && strcmp(node->figures.replid, seen->replid) != 0 &&
           strcmp(own, node->last_seen.replid) == 0 &&
           lost_keys_are_many(seen, seen->keys - node->last_seen.keys);
}

/* How many of the keys that were seen are missing if at most `left` remained `ms` later. Keys that
 * were presumed to expire must not make up for missing keys without an expiry. */
static int64_t lost_keys_count_missing(
    const struct model_last_seen *seen, const struct model_node *node, int64_t left, int64_t ms)
{
    int64_t permanent = (seen->keys - seen->expires) - (node->figures.keys - node->figures.expires);
    return MAX(recovery_count_unexpired(seen, ms) - left, MIN(permanent, seen->keys - left));
}

/* Whether a former replica has restarted from files that may have lacked many of the keys, hasn't
 * synchronized since, and has no offset to compare. Redis and Valkey report neither the offset of
 * an append-only file nor the number of its keys. */
static bool lost_keys_may_have_loaded_old_files(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    const struct model_figures *own = &node->figures;
    int64_t unseen = lost_keys_age(model, seen) - own->uptime * 1000;
    if (unseen <= -1000 /* the uptime is in seconds */ || own->replicated_bytes != 0 ||
        lost_keys_shared_offset(seen, node) >= 0 || lost_keys_is_same_process(seen, node) ||
        lost_keys_was_flushed(model))
        return false;
    if (own->aof > MODEL_AOF_OFF)
        return !model_node_is_slotd(node) && !seen->is_replica;
    return recovery_find_branch(node).offset <= 0 && own->loaded_keys > 0 &&
           lost_keys_are_many(seen, recovery_count_unexpired(seen, unseen) - own->loaded_keys);
}

/* Whether a successor lacks more than a few keys, and had missed enough of its predecessor's writes
 * to explain that, or was seen without them. */
static bool lost_keys_was_behind(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    int64_t missing =
        lost_keys_count_missing(seen, node, node->figures.keys, lost_keys_age(model, seen));
    return seen != &node->last_seen && lost_keys_are_many(seen, missing) &&
           (lost_keys_has_missed_history(seen, node) ||
               lost_keys_may_have_loaded_old_files(model, seen, node) ||
               (!seen->is_replica && recovery_was_incomplete(seen, &node->last_seen)) ||
               lost_keys_count_missed(seen, node) >= MODEL_KEY_BYTES * missing);
}

/* Whether this process has become the primary since the sighting. */
static bool lost_keys_is_new_primary(
    const struct model_last_seen *seen, const struct model_node *node)
{
    return seen->is_replica || strcmp(seen->run_id, node->run_id) != 0;
}

/* How many keys the node has evicted since it was last seen. */
static int64_t lost_keys_count_evicted(const struct model_node *node)
{
    bool is_same = strcmp(node->last_seen.run_id, node->run_id) == 0;
    return node->figures.evicted - (is_same ? node->last_seen.evicted : 0);
}

/* Whether a new primary has evicted most of the keys, as one with a lower maxmemory does. A cache
 * that has replaced them with fewer and larger ones still has about as many bytes. */
static bool lost_keys_has_evicted(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    bool is_refilled = node->figures.keys > 0 && 4 * node->figures.dataset > 3 * seen->dataset;
    return lost_keys_is_new_primary(seen, node) && !is_refilled &&
           lost_keys_has_shrunk(model, seen, node, FEW) &&
           2 * lost_keys_count_evicted(node) >= seen->keys;
}

/* Whether the primary lacks keys that clients aren't known to have deleted. Without the evidence of
 * offsets, that takes most of the keys. */
static bool lost_keys_are_missing(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    if (lost_keys_was_behind(model, seen, node) ||
        (lost_keys_has_evicted(model, seen, node) && !lost_keys_was_flushed(model)))
        return true;
    return lost_keys_has_shrunk(
               model, seen, node, lost_keys_count_left(model, seen, node) == 0 ? 0 : FEW) &&
           !lost_keys_has_received(model, seen, node) && !lost_keys_was_flushed(model);
}

/* Whether replication offsets show how the node's data relates to what was last seen. */
static bool lost_keys_has_comparable_offset(
    const struct model_last_seen *seen, const struct model_node *node)
{
    return lost_keys_shared_offset(seen, node) >= 0 || recovery_count_rolled_back(seen, node) > 0 ||
           node->figures.second_offset - 1 > seen->offset;
}

/* Whether a flush or expiry has removed nearly all keys of a primary that has kept running. */
static bool lost_keys_any_has_emptied(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!node->replica && lost_keys_has_answered(node) &&
            lost_keys_is_same_process(&node->last_seen, node) &&
            node->last_seen.keys > MAX(FEW, 10 * node->figures.keys))
            return !lost_keys_any_is_intact(model);
    }
    return false;
}

/* How many unsaved keys a primary has lost by restarting from an RDB file without a usable offset.
 * Returns 0 if clients may have deleted them, or if its unsaved changes can't explain so many. */
static int64_t lost_keys_count_unsaved(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    bool had_aof = seen->saving == MODEL_SAVES_AOF, has_aof = figures->aof != MODEL_AOF_OFF;
    if (seen != &node->last_seen || seen->is_replica || lost_keys_is_same_process(seen, node) ||
        figures->loaded_keys <= 0 || (had_aof && has_aof) ||
        lost_keys_has_comparable_offset(seen, node))
        return 0;
    int64_t age = lost_keys_age(model, seen);
    int64_t missing =
        lost_keys_count_missing(seen, node, figures->loaded_keys, age - figures->uptime * 1000);
    if (had_aof || has_aof) /* after an AOF load, loaded_keys counts only the base file */
        missing = MIN(missing, lost_keys_count_missing(seen, node, figures->keys, age));
    bool is_exact = missing > FEW && missing == seen->unsaved_changes; /* each change added a key */
    if (!(is_exact || lost_keys_are_many(seen, missing)) || missing > seen->unsaved_changes ||
        lost_keys_was_flushed(model))
        return 0;
    return missing;
}

/* Whether a primary has restarted empty within the average TTL of its keys, although the cautious
 * estimate counts them all as expired. */
static bool lost_keys_lacks_volatile(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    enum { LAG_MS = 10000 }; /* of avg_ttl, which is a moving average */
    return seen == &node->last_seen && !seen->is_replica && seen->keys > FEW &&
           !lost_keys_is_same_process(seen, node) && !lost_keys_has_comparable_offset(seen, node) &&
           recovery_started_empty(node) && node->figures.second_offset <= 0 &&
           lost_keys_count_unexpired(model, seen) == 0 &&
           lost_keys_age(model, seen) + LAG_MS < seen->average_ttl &&
           !lost_keys_any_has_emptied(model) && !lost_keys_was_flushed(model);
}

/* Whether the primary has continued this data set. A restart from an append-only file changes the
 * replication ID. */
static bool lost_keys_has_continued(
    const struct model_last_seen *seen, const struct model_node *node)
{
    return strcmp(seen->replid, node->figures.replid) == 0 ||
           strcmp(seen->replid, node->figures.replid2) == 0 ||
           (seen == &node->last_seen && node->figures.second_offset <= 0);
}

/* Whether the primary has continued another set, which has no data in common with this one. Its
 * number of keys then says nothing about this set. */
static bool lost_keys_is_displaced(
    const struct lost_keys_sets *sets, unsigned set, const struct model_node *node)
{
    for (unsigned other = 0; other < sets->count; other++)
        if ((sets->seen[set]->is_refilled || sets->seen[other]->is_refilled) && other != set &&
            lost_keys_has_continued(sets->seen[other], node))
            return !lost_keys_has_continued(sets->seen[set], node);
    return false;
}

/* Whether this set was on a last copy that has not taken over. After another failover or restart,
 * offsets no longer show what the primary lacks. */
static bool lost_keys_was_abandoned(
    const struct model_last_seen *seen, const struct model_node *node)
{
    bool is_same_primary = lost_keys_was_last_copy(seen, node) &&
                           strcmp(node->last_seen.replid2, node->figures.replid2) == 0;
    return seen->is_replica && seen->is_split && !is_same_primary &&
           !lost_keys_has_continued(seen, node);
}

/* What has become of one data set, or of all. */
struct lost_keys_fate {
    enum lost_keys_result result;
    /* For LOST_KEYS_LOST: */
    const struct model_last_seen *seen; /* the set that the report describes */
    int64_t keys, lost; /* how many were seen, and are missing; 0 are missing after a rollback */
    int holder;         /* an outdated last copy with the other keys; MODEL_NOBODY: there is none */
};

/* Whether a replica has stayed disconnected for longer than it would need to take over. Waiting for
 * it would also hide later losses, because last_seen of the primary isn't updated meanwhile. */
static bool lost_keys_stays_away(const struct model_node *replica, const struct model_node *primary)
{
    int64_t down_for = replica->figures.link_down_for;
    return (down_for < 0 || down_for * 1000 > LOST_KEYS_SETTLE_MS) && replica->figures.replica &&
           !replica->figures.link_up && !replica->figures.loading &&
           primary->figures.uptime * 1000 > LOST_KEYS_SETTLE_MS;
}

static struct lost_keys_fate lost_keys_decide_set(const struct model *model,
    const struct lost_keys_sets *sets, unsigned set, const struct model_node *node)
{
    const struct model_last_seen *seen = sets->seen[set];
    struct lost_keys_fate fate = { LOST_KEYS_LOST, seen, seen->keys, 0,
        lost_keys_find_holder(model, sets, set, node) };
    /* Evictions take a while. */
    if (lost_keys_is_new_primary(seen, node) &&
        capacity_to_evict(node) > node->figures.memory_max / FEW_OF)
        return (struct lost_keys_fate){ LOST_KEYS_UNDECIDED };
    bool has_rolled_back = !lost_keys_is_same_process(seen, node) &&
                           (seen == &node->last_seen || lost_keys_was_last_copy(seen, node) ||
                               (node->figures.uptime - 1) * 1000 <= lost_keys_age(model, seen)) &&
                           lost_keys_count_rolled_back(seen, node) > 0;
    has_rolled_back |= lost_keys_has_missed_many(seen, node);
    if (lost_keys_is_displaced(sets, set, node))
        fate.lost = lost_keys_count_unexpired(model, seen) > 0 ? seen->keys : 0;
    else if (lost_keys_are_missing(model, seen, node))
        fate.lost = seen->keys - lost_keys_count_left(model, seen, node);
    else if (lost_keys_lacks_volatile(model, seen, node))
        fate.lost = seen->keys;
    int64_t unsaved = lost_keys_count_unsaved(model, seen, node);
    fate.lost = MAX(fate.lost, unsaved);
    bool awaits_holder = fate.holder != MODEL_NOBODY && !lost_keys_stands_in(model, fate.holder);
    if (awaits_holder && lost_keys_stays_away(model->nodes[fate.holder], node)) {
        awaits_holder = false;
        fate.holder = MODEL_NOBODY; /* the advice for the loss is to save its keys first */
    }
    if (fate.lost == 0 && !has_rolled_back && !lost_keys_was_abandoned(seen, node))
        fate.result = LOST_KEYS_NONE;
    else if (lost_keys_is_in_doubt(model, &model->shards[node->shard]) ||
             recovery_waits_for_replica(model, model_find_id(model, &node->id)) || awaits_holder)
        fate.result = LOST_KEYS_MISSING;
    else if (fate.holder == MODEL_NOBODY)
        return fate;
    else if (lost_keys_is_outdated(model, seen, model->nodes[fate.holder]))
        fate.lost = seen->keys - model->nodes[fate.holder]->figures.keys;
    else
        fate.result = LOST_KEYS_ON_REPLICA;
    return fate;
}

/* The losses of all sets make one report, so it waits until all are decided. */
static struct lost_keys_fate lost_keys_decide(
    const struct model *model, const struct model_node *node)
{
    struct lost_keys_fate all = { lost_keys_has_answered(node) ? LOST_KEYS_NONE
                                                               : LOST_KEYS_UNDECIDED };
    if (all.result == LOST_KEYS_UNDECIDED || node->shard < 0 ||
        lost_keys_has_successor(model, node))
        return all;
    struct lost_keys_sets sets = lost_keys_find_sets(model, node);
    struct lost_keys_fate refill = { LOST_KEYS_NONE };
    for (unsigned i = 0; i < sets.count; i++) {
        struct lost_keys_fate fate = lost_keys_decide_set(model, &sets, i, node);
        if (fate.result == LOST_KEYS_MISSING)
            return fate;
        if (fate.result == LOST_KEYS_LOST && fate.seen->is_refilled)
            refill = fate;
        else if (fate.result > all.result || (fate.result == all.result && fate.lost > all.lost))
            all = fate;
    }
    if (refill.result != LOST_KEYS_LOST)
        return all;
    /* The other data sets may overlap each other, but not the refill, so its counts are added. */
    if (all.result == LOST_KEYS_LOST) {
        refill.keys += all.keys;
        refill.lost += all.lost;
    }
    return refill;
}

/* Whether some of the node's keys may be on the target of an open slot. */
static bool lost_keys_may_have_moved(const struct model *model, const struct model_node *node)
{
    for (unsigned s = 0; model->open > 0 && s < SLOT_COUNT; s++)
        if (slot_set_has(&node->slots, s) && open_slots_has(model, s))
            return true;
    return false;
}

/* Whether what was seen of a node without slots is still needed for comparison with a primary. */
static bool lost_keys_is_awaited(const struct model *model, int index)
{
    const struct model_node *former = model->nodes[index];
    if (former->last_seen.is_replica && lost_keys_stands_in(model, index))
        return false; /* it still has the keys */
    for (size_t i = 0;
        former->slot_count == 0 && former->last_seen.slots > 0 && i < model->node_count; i++) {
        struct lost_keys_sets sets = lost_keys_find_sets(model, model->nodes[i]);
        for (unsigned set = 0; set < sets.count; set++)
            if (sets.seen[set] == &former->last_seen)
                return lost_keys_must_wait(lost_keys_decide(model, model->nodes[i]).result);
    }
    return false;
}

/* Redis and Valkey can elect a replica that has never synchronized. It then has no second
 * replication ID, just like a primary that has restarted empty. */
static const char *lost_keys_guess_cause(const struct model_node *node)
{
    if (node->figures.backlog_start < node->figures.second_offset)
        return "took over";
    bool may_be_unsynced = !model_node_is_slotd(node) &&
                           setting_number(&node->settings, SETTING_VALIDITY_FACTOR, 1) == 0;
    return node->figures.second_offset > 0 || may_be_unsynced ? "took over or was restarted"
                                                              : "was restarted";
}

static bool lost_keys_is_fuller(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    return finding_has_figures(node) && !node->figures.link_up &&
           node->figures.keys > model->nodes[model_find_id(model, &node->primary)]->figures.keys;
}

/* The end of a report, after the name of the primary. */
static struct finding_text lost_keys_describe_cause(
    const struct model *model, const struct model_node *node, const struct lost_keys_fate *fate)
{
    const struct model_last_seen *seen = fate->seen;
    struct finding_text text;
    struct format age, keys;
    int64_t unseen = lost_keys_age(model, seen), uptime = node->figures.uptime * 1000;
    bool restarted = seen == &node->last_seen || (seen->is_replica && uptime <= unseen);
    /* A successor that has started in the meantime may have had the keys when it took over. */
    const char *cause = restarted          ? "was restarted"
                        : uptime <= unseen ? "took over or was restarted"
                                           : "took over";
    unseen -= restarted ? uptime : 0;
    if (fate->holder != MODEL_NOBODY)
        text_print(text.text, sizeof text.text, "%s without them, and replica %s has only %s",
            cause, finding_node_name(model, fate->holder).text,
            format_keys(&keys, model->nodes[fate->holder]->figures.keys));
    else if (lost_keys_has_evicted(model, seen, node))
        text_print(text.text, sizeof text.text,
            "%s, and has evicted %s to stay below its maxmemory", cause,
            format_keys(&keys, lost_keys_count_evicted(node)));
    else if (!restarted && uptime > unseen && lost_keys_has_started_over(model, seen, node))
        text_print(text.text, sizeof text.text,
            "took over from a primary that had been restarted without them");
    else if (!seen->is_replica && strcmp(seen->run_id, node->run_id) == 0)
        text_print(text.text, sizeof text.text,
            "has been a replica since, and may have lost them in a full sync");
    else if (lost_keys_was_last_copy(seen, node)) /* it was a primary already when they were seen */
        text_print(text.text, sizeof text.text, "%s without them%s", lost_keys_guess_cause(node),
            model_find_replica(model, model_find_id(model, &node->id), lost_keys_is_fuller) !=
                    MODEL_NOBODY
                ? ""
                : ", and no replica that answers still has them");
    else
        text_print(text.text, sizeof text.text,
            "%s without them within %s after they were last seen", cause,
            format_duration(&age, unseen > 1000 ? unseen : 1000));
    return text;
}

/* A shard that has come back empty is a problem, even though clients could have emptied it just
 * before. Any other loss is one only if offsets prove it. */
static struct model_event lost_keys_describe(
    const struct model *model, int index, const struct lost_keys_fate *fate)
{
    const struct model_node *node = model->nodes[index];
    const struct model_last_seen *seen = fate->seen;
    int64_t left = fate->keys - fate->lost;
    bool may_have_moved = (lost_keys_may_have_moved(model, node) && left > 0) ||
                          !lost_keys_has_same_slots(seen, node);
    bool may_have_expired = /* their TTL may be a guess, see lost_keys_summarize */
        seen->is_replica && 2 * left >= seen->keys - seen->expires;
    /* Its history ends too early. Clients may still have caused a smaller difference. */
    bool certain = !may_have_moved && !may_have_expired && fate->holder == MODEL_NOBODY &&
                   lost_keys_shared_offset(seen, node) >= 0 &&
                   lost_keys_has_shrunk(model, seen, node, 0);
    /* Redis and Valkey don't report that they have loaded such a file once it is disabled. */
    bool may_have_loaded = node->figures.keys > left && !lost_keys_has_missed_history(seen, node) &&
                           lost_keys_shared_offset(seen, node) < 0 &&
                           seen->saving == MODEL_SAVES_AOF && !model_node_is_slotd(node) &&
                           node->figures.keys >= lost_keys_count_unexpired(model, seen) / 2;
    bool may_be_restored = node->figures.keys >= fate->lost && left == 0;
    bool is_nearly_empty = left < fate->keys / FEW_OF && recovery_started_empty(node) &&
                           lost_keys_count_rolled_back(seen, node) > 0;
    bool is_emptied = (left == 0 || is_nearly_empty) && !may_have_loaded && !may_be_restored &&
                      seen->keys > seen->expires;
    const char *doubt = may_have_loaded   ? ", unless they were loaded from an append-only file"
                        : may_have_moved  ? ", unless they had been migrated or deleted"
                        : may_be_restored ? ", unless they have been restored since"
                                          : ", unless they had expired or been deleted";
    struct finding_text elsewhere;
    int successor = lost_keys_find_partial_successor(model, seen, node);
    if (successor != MODEL_NOBODY) {
        text_print(elsewhere.text, sizeof elsewhere.text,
            ", unless they are on its former replica %s", finding_node_name(model, successor).text);
        doubt = elsewhere.text;
        certain = is_emptied = false;
    }
    struct format lost, keys;
    struct model_event loss = lost_keys_event(&node->id, model->merged_wall, certain || is_emptied);
    text_print(loss.text, sizeof loss.text, "shard %s has lost %s of %s%s: %s %s",
        model->shards[node->shard].letter, format_count(&lost, fate->lost),
        format_keys(&keys, fate->keys), certain ? "" : doubt, finding_node_name(model, index).text,
        lost_keys_describe_cause(model, node, fate).text);
    lost_keys_name_silent_replica(model, index, &loss);
    return loss;
}

/* The database in which keys were seen, if the primary doesn't have it; otherwise 0. Key counts
 * needn't show that loss: a Valkey replica applies such writes to another database. */
static unsigned lost_keys_find_lost_database(
    const struct model *model, const struct model_node *node)
{
    const struct model_last_seen *seen =
        node->shard >= 0 ? lost_keys_find_sets(model, node).seen[0] : NULL;
    return seen != NULL && seen->highest_database >= capacity_count_databases(node)
               ? seen->highest_database
               : 0;
}

static const char *lost_keys_describe_overwriting(const struct model_node *node)
{
    return model_node_is_slotd(node) || node->figures.keys == 0
               ? ""
               : ". Keys of that database may have overwritten those of another";
}

/* Whether another process that is still running was seen as the successor of this node, and this
 * node hasn't continued its history. */
static bool lost_keys_was_seen_replaced(const struct model *model, const struct model_node *node)
{
    for (size_t i = 0; node->last_seen.replid[0] != '\0' && i < model->node_count; i++) {
        const struct model_last_seen *seen = &model->nodes[i]->last_seen;
        if (seen->slots > 0 && !seen->is_replica &&
            strcmp(seen->replid2, node->last_seen.replid) == 0 &&
            strcmp(seen->replid, node->figures.replid2) != 0 &&
            strcmp(seen->run_id, model->nodes[i]->run_id) == 0)
            return true;
    }
    return false;
}

/* Redis and Valkey can take slots at a restart, with a claim that they saved just before a crash.
 * Key counts don't show that their values are outdated. Sets *loss if this primary has done so. */
static bool lost_keys_find_stale_claim(
    const struct model *model, int index, struct model_event *loss)
{
    const struct model_node *node = model->nodes[index];
    const struct model_last_seen *seen = &node->last_seen;
    if (!lost_keys_is_unsynced_peer(node) || node->slot_count == 0 || node->shard < 0 ||
        lost_keys_has_same_slots(seen, node))
        return false;
    const char *shard = model->shards[node->shard].letter;
    int source = recovery_find_failed_exporter(model, index);
    *loss = lost_keys_event(&node->id, model->merged_wall, false);
    if (lost_keys_has_successor(model, node) || lost_keys_was_seen_replaced(model, node))
        text_print(loss->text, sizeof loss->text,
            "shard %s may have lost keys and writes: %s had been replaced, but owns %s after a "
            "restart, and hasn't synchronized since that restart",
            shard, finding_node_name(model, index).text, format_slots(&node->slots).text);
    else if (source != MODEL_NOBODY &&
             slot_set_has(&node->slots, model->nodes[source]->figures.export_failed_slot))
        text_print(loss->text, sizeof loss->text,
            "shard %s may have lost writes: %s has restarted with the slots of a failed atomic "
            "migration, and may have taken "
            "them from %s, which had continued to serve them",
            shard, finding_node_name(model, index).text, finding_node_name(model, source).text);
    return loss->text[0] != '\0';
}

/* Whether a report about the same shard includes this loss. A console reports a loss a few seconds
 * late, and may not have seen the keys that were written before or after the restart. */
static bool lost_keys_is_covered(const struct lost_keys_fate *fate, const struct model_event *known)
{
    const struct model_last_seen *seen = fate->seen;
    bool is_newer = known->seen_wall != 0 && seen->wall > known->seen_wall;
    return known->wall > seen->wall &&
           !(is_newer && (strcmp(seen->run_id, known->run_id) == 0 ||
                             lost_keys_are_more(fate->lost, known->keys)));
}

static bool lost_keys_is_about(
    const struct model *model, const struct model_event *loss, const struct model_node *node)
{
    char shard[16];
    text_print(shard, sizeof shard, "shard %s ", model->shards[node->shard].letter);
    return strncmp(loss->text, shard, strlen(shard)) == 0;
}

/* Whether a report about this node's shard is newer than `wall`. */
static bool lost_keys_is_reported(const struct model *model, const struct model_node *node,
    int64_t wall, const struct model_event *known, unsigned known_count)
{
    for (unsigned i = 0; i < known_count; i++)
        if (known[i].wall > wall && lost_keys_is_about(model, &known[i], node))
            return true;
    return false;
}

/* Whether the node had this replication ID when it was promoted. After a restart from an append-only
 * file, only loaded_replid shows that. */
static bool lost_keys_was_promoted_from(const struct model_node *node, const char *replid)
{
    const struct model_figures *own = &node->figures;
    return strcmp(own->replid2, replid) == 0 ||
           (strcmp(own->loaded_replid, replid) == 0 &&
               (own->second_offset <= 0 || own->second_offset == own->loaded_offset + 1));
}

/* A slotd replica can replace a primary that has restarted without data and accepted new writes.
 * Those are lost, even if the shard then has more keys. Sets *loss if this node reports such a
 * takeover within the last day, or since it was last seen. */
static bool lost_keys_find_takeover(const struct model *model, int index,
    const struct model_event *known, unsigned known_count, struct model_event *loss)
{
    enum { DAY_MS = 24 * 3600 * 1000 };
    const struct model_node *node = model->nodes[index];
    const struct model_figures *figures = &node->figures;
    if (!finding_has_figures(node) || figures->discarded_changes <= 0 ||
        figures->takeover_age_ms < 0 || node->shard < 0 ||
        model->shards[node->shard].slot_count == 0)
        return false;
    int64_t at = lost_keys_polled_wall(model, node) - figures->takeover_age_ms;
    bool is_recent = figures->takeover_age_ms < DAY_MS ||
                     (node->last_seen.wall != 0 && node->last_seen.wall < at);
    if (!is_recent || at <= model->log.dismissed ||
        lost_keys_is_reported(model, node, at, known, known_count))
        return false;
    struct format changes;
    *loss = lost_keys_event(&node->id, model->merged_wall, true);
    text_print(loss->text, sizeof loss->text,
        "shard %s has lost the writes made since its primary restarted without its data (at least "
        "%s change%s): %s took over with the data from before the restart",
        model->shards[node->shard].letter, format_count(&changes, figures->discarded_changes),
        figures->discarded_changes == 1 ? "" : "s", finding_node_name(model, index).text);
    return true;
}

/* The same for a replica that runs Redis or Valkey, or couldn't ask its primary. Only slotctl's own
 * sighting of the new keys shows the loss then. */
static bool lost_keys_find_unnoticed_takeover(const struct model *model, int index,
    const struct model_event *known, unsigned known_count, struct model_event *loss)
{
    enum { SLACK_MS = 1000 }; /* the uptime is in seconds */
    const struct model_node *node = model->nodes[index];
    const struct model_last_seen *own = &node->last_seen;
    const struct model_last_seen *seen =
        node->shard >= 0 ? lost_keys_find_sets(model, node).seen[0] : NULL;
    if (seen == NULL || seen == own || seen->is_split || own->wall == 0)
        return false;
    bool missed_restart = own->wall <= seen->empty_at + SLACK_MS && own->wall < seen->wall;
    bool has_old_data =
        strcmp(own->replid, seen->replid) != 0 && lost_keys_was_promoted_from(node, own->replid);
    if (!missed_restart || !has_old_data || lost_keys_count_unexpired(model, seen) == 0 ||
        lost_keys_is_in_doubt(model, &model->shards[node->shard]) ||
        lost_keys_is_reported(model, node, seen->wall, known, known_count))
        return false;
    struct format keys;
    *loss = lost_keys_event(&node->id, model->merged_wall, true);
    text_print(loss->text, sizeof loss->text,
        "shard %s has lost the writes that its primary accepted after it restarted empty (at least "
        "%s): %s took over with the data from before the restart",
        model->shards[node->shard].letter, format_keys(&keys, seen->keys),
        finding_node_name(model, index).text);
    return true;
}

/* Sets *loss if this primary was missing keys when it was last seen as a replica. They may be too
 * few to stand out from the changes that clients have made since. */
static bool lost_keys_find_incomplete_successor(const struct model *model, int index,
    const struct model_event *known, unsigned known_count, struct model_event *loss)
{
    const struct model_node *node = model->nodes[index];
    int64_t missing = recovery_count_seen_missing(node);
    if (missing == 0 || node->shard < 0 || node->slot_count == 0 ||
        lost_keys_is_reported(model, node, node->last_seen.wall, known, known_count))
        return false;
    struct format keys;
    *loss = lost_keys_event(&node->id, model->merged_wall, false);
    text_print(loss->text, sizeof loss->text,
        "shard %s has lost at least %s, unless clients have deleted or rewritten them: %s was "
        "missing them as a replica, and has taken over",
        model->shards[node->shard].letter, format_keys(&keys, missing),
        finding_node_name(model, index).text);
    return true;
}

/* Whether the cluster bus shows a loss of writes that no other report includes. */
static bool lost_keys_has_unreported_failover(const struct model *model, int index,
    const struct model_event *known, unsigned known_count, struct model_event *loss)
{
    const struct model_node *node = model->nodes[index];
    if (node->shard < 0 || node->slot_count == 0 || !lost_keys_has_answered(node))
        return false;
    const struct model_last_seen *seen = lost_keys_find_announced(model, index, loss);
    return seen != NULL && !lost_keys_is_reported(model, node, seen->wall, known, known_count);
}

/* For a shard in which the counts show no loss. A last copy has a finding of its own. */
static enum lost_keys_result lost_keys_compare_shards(const struct model *model, int index,
    const struct model_event *known, unsigned known_count, struct model_event *loss)
{
    const struct model_node *node = model->nodes[index];
    const struct model_last_seen *seen =
        node->shard >= 0 ? lost_keys_find_sets(model, node).seen[0] : NULL;
    enum lost_keys_result result =
        lost_keys_find_empty_start(model, index, seen != NULL ? seen->keys : 0, loss);
    if (result == LOST_KEYS_NONE || recovery_find_last_copy(model, index) != MODEL_NOBODY)
        return LOST_KEYS_NONE;
    for (unsigned i = 0; i < known_count; i++)
        if (lost_keys_is_about(model, &known[i], node))
            return LOST_KEYS_NONE;
    return recovery_waits_for_replica(model, index) ||
                   lost_keys_is_in_doubt(model, &model->shards[node->shard])
               ? LOST_KEYS_MISSING
               : result;
}

enum lost_keys_result lost_keys_compare(const struct model *model, int index,
    const struct model_event *known, unsigned known_count, struct model_event *loss)
{
    const struct model_node *node = model->nodes[index];
    if (node->figures.loading && lost_keys_stands_in(model, index))
        return LOST_KEYS_NONE;
    if (lost_keys_is_awaited(model, index))
        return LOST_KEYS_UNDECIDED;
    struct lost_keys_fate fate = lost_keys_decide(model, node);
    unsigned database = lost_keys_find_lost_database(model, node);
    if (fate.result == LOST_KEYS_NONE && database > 0) {
        if (lost_keys_is_in_doubt(model, &model->shards[node->shard]) ||
            recovery_find_last_copy(model, index) != MODEL_NOBODY)
            return LOST_KEYS_MISSING;
        *loss = lost_keys_event(&node->id, model->merged_wall, true);
        text_print(loss->text, sizeof loss->text,
            "shard %s has lost the keys of database %u, unless they had been deleted: its primary "
            "%s has no such database%s",
            model->shards[node->shard].letter, database, finding_node_name(model, index).text,
            lost_keys_describe_overwriting(node));
        return LOST_KEYS_LOST;
    }
    if (fate.result == LOST_KEYS_NONE &&
        (lost_keys_find_stale_claim(model, index, loss) ||
            lost_keys_find_takeover(model, index, known, known_count, loss) ||
            lost_keys_find_unnoticed_takeover(model, index, known, known_count, loss) ||
            lost_keys_find_incomplete_successor(model, index, known, known_count, loss) ||
            lost_keys_has_unreported_failover(model, index, known, known_count, loss)))
        return LOST_KEYS_LOST;
    if (fate.result == LOST_KEYS_NONE)
        return lost_keys_compare_shards(model, index, known, known_count, loss);
    if (fate.result != LOST_KEYS_LOST)
        return fate.result;
    for (unsigned i = 0; i < known_count; i++)
        if (lost_keys_is_covered(&fate, &known[i]) && lost_keys_is_about(model, &known[i], node))
            return LOST_KEYS_NONE;
    if (fate.lost == 0 && lost_keys_has_missed_many(fate.seen, node)) {
        *loss = lost_keys_describe_missed(model, index, fate.seen, model->merged_wall);
    } else if (fate.lost == 0 &&
               !lost_keys_find_rollback(model, index, fate.seen, model->merged_wall, loss)) {
        *loss = lost_keys_event(&node->id, model->merged_wall, false);
        text_print(loss->text, sizeof loss->text,
            "shard %s may have lost writes: they were last seen only on a replica, and nothing "
            "shows that %s has received them",
            model->shards[node->shard].letter, finding_node_name(model, index).text);
    }
    if (fate.lost != 0)
        *loss = lost_keys_describe(model, index, &fate);
    loss->keys = fate.lost;
    loss->seen_wall = fate.seen->wall;
    memcpy(loss->run_id, node->run_id, sizeof loss->run_id);
    size_t len = strlen(loss->text);
    if (fate.lost != 0 && database > 0)
        text_print(loss->text + len, sizeof loss->text - len, ". It has no database %u%s", database,
            lost_keys_describe_overwriting(node));
    return LOST_KEYS_LOST;
}
