#include "console/model/majority.h"

#include "common/text.h"
#include "console/model/recovery_text.h"
#include "console/model/takeover.h"

/* Whether the election of this replica could lose more than the last writes. */
static bool majority_loses_keys(const struct model *model, int primary, int replica)
{
    struct recovery recovery = recovery_find(model, primary, replica);
    if (recovery.copy == RECOVERY_NO_COPY) /* slotd doesn't elect such a replica */
        return !model_node_is_slotd(model->nodes[replica]) &&
               (recovery.disk != RECOVERY_DISK_EMPTY || recovery.lost_has_more ||
                   recovery.diverged != NULL);
    return recovery.copy == RECOVERY_OLD_COPY || recovery.lost_has_more || recovery.drops_keys ||
           recovery.diverged != NULL;
}

/* Which replicas count as candidates. Each choice excludes more than the one before. */
enum majority_candidates {
    MAJORITY_ALL,
    MAJORITY_FRESH,  /* their data isn't too old for an election */
    MAJORITY_LOADED, /* they aren't loading either */
};

/* Whether a replica may be elected although a better one stands, too. Offsets decide the order, but
 * only slotd keeps to it after elections have failed for lack of votes. */
static bool majority_may_overtake(const struct model *model, const struct model_node *primary,
    const struct model_node *replica, const struct model_node *best)
{
    return replica->figures.offset >= best->figures.offset ||
           (takeover_count_missing_votes(model, primary) > 0 &&
               !(model_node_is_slotd(replica) && model_node_is_slotd(best)));
}

/* A replica that may be elected in place of this primary, if that is down and the election could
 * lose keys; otherwise MODEL_NOBODY. */
static int majority_find_outdated(
    const struct model *model, int primary, enum majority_candidates candidates)
{
    const struct model_node *node = model->nodes[primary];
    int replicas[MODEL_REPLICAS_MAX];
    if (node->slot_count == 0 || node->health <= MODEL_HIDDEN)
        return MODEL_NOBODY;
    unsigned count = model_shard_replicas(model, node->shard, replicas);
    const struct model_node *best = NULL;
    for (unsigned r = 0; r < count; r++) {
        const struct model_node *replica = model->nodes[replicas[r]];
        if (!takeover_may_stand(replica) ||
            (candidates >= MAJORITY_FRESH && !takeover_will_stand(model, replica)) ||
            (candidates >= MAJORITY_LOADED && model_node_is_loading(replica)))
            continue;
        best = best != NULL ? best : replica;
        if (majority_may_overtake(model, node, replica, best) &&
            majority_loses_keys(model, primary, replicas[r]))
            return replicas[r];
    }
    return MODEL_NOBODY;
}

/* Returns whether the primary's shard is at risk. */
static bool majority_add_if_at_risk(
    struct majority_risk *risk, const struct model *model, int primary)
{
    int replica = majority_find_outdated(model, primary, MAJORITY_ALL);
    if (replica != MODEL_NOBODY && takeover_can_be_elected(model, model->nodes[primary]))
        return false;
    if (replica != MODEL_NOBODY && risk->count < 2) {
        risk->primaries[risk->count] = primary;
        risk->replicas[risk->count++] = replica;
    }
    return replica != MODEL_NOBODY;
}

struct majority_risk majority_find_risk(const struct model *model)
{
    struct majority_risk risk = {};
    for (int i = 0; i < (int)model->node_count; i++)
        majority_add_if_at_risk(&risk, model, i);
    return risk;
}

bool majority_endangers_others(
    const struct model *model, int primary, const struct slot_set *accepted, struct error *first)
{
    if (model->nodes[primary]->slot_count == 0 || !model_node_is_lost(model->nodes[primary]))
        return false; /* the number of votes stays the same */
    struct majority_risk risk = {};
    bool endangers = false;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (majority_add_if_at_risk(&risk, model, i) && i != primary)
            endangers |= takeover_count_missing_votes(model, node) == 1 &&
                         (accepted == NULL || !slot_set_is_subset(&node->slots, accepted));
    }
    return endangers && majority_advise(model, &risk, primary, first);
}

struct finding_text majority_describe_unchecked(const struct model *model, int primary)
{
    struct finding_text text = { "" };
    if (model->nodes[primary]->slot_count == 0 || !model_node_is_lost(model->nodes[primary]))
        return text;
    for (int i = 0; i < (int)model->node_count && text.text[0] == '\0'; i++) {
        const struct model_node *node = model->nodes[i];
        if (i == primary || node->slot_count == 0 || !model_node_is_lost(node) ||
            takeover_count_missing_votes(model, node) != 1)
            continue;
        struct recovery recovery = recovery_find(model, i, MODEL_NOBODY);
        if (recovery.replica == MODEL_NOBODY || recovery.lost_replica == MODEL_NOBODY ||
            !takeover_may_stand(model->nodes[recovery.replica]))
            continue;
        text_print(text.text, sizeof text.text,
            "this restores the majority, so %s may be elected in place of %s. Its sibling %s "
            "doesn't answer, and may have more recent writes, which would be lost: if possible, "
            "bring it "
            "back or copy its files first",
            finding_node_name(model, recovery.replica).text, finding_node_name(model, i).text,
            finding_node_name(model, recovery.lost_replica).text);
    }
    return text;
}

/* If several shards are at risk, no order may be safe: each can restore the majority. */
bool majority_advise(
    const struct model *model, const struct majority_risk *risk, int primary, struct error *first)
{
    unsigned other = risk->primaries[0] == primary;
    if (other >= risk->count)
        return false;
    struct recovery recovery = { .replica = risk->replicas[other], .copy = RECOVERY_OLD_COPY };
    recovery.diverged = recovery_find(model, risk->primaries[other], recovery.replica).diverged;
    struct finding_text name = finding_node_name(model, risk->primaries[other]);
    struct error reason;
    error_set(&reason,
        "once a majority of primaries can vote, %s may be elected in place of %s, and keys could "
        "be lost (%s)",
        finding_node_name(model, recovery.replica).text, name.text,
        recovery_describe_copy(model, risk->primaries[other], &recovery).text);
    if (risk->count == 1)
        error_set(first, "first recover the shard of %s: %s", name.text, reason.text);
    else
        error_set(first,
            "first run CONFIG SET cluster-replica-no-failover yes on the replicas of all primaries "
            "that are down, and undo it when all slots are served: %s",
            reason.text);
    return true;
}

/* A Redis or Valkey replica that another shard than this one can spare once all its replicas are
 * running; or MODEL_NOBODY. */
static int majority_find_migrant(const struct model *model, int shard)
{
    int replicas[MODEL_REPLICAS_MAX];
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica && node->shard >= 0 && node->shard != shard &&
            (recovery_may_run(model, node, "redis") || recovery_may_run(model, node, "valkey")) &&
            strcmp(node->settings.values[SETTING_REPLICA_MIGRATION], "no") != 0 &&
            model_shard_replicas(model, node->shard, replicas) >
                setting_number(&node->settings, SETTING_MIGRATION_BARRIER, 1))
            return i;
    }
    return MODEL_NOBODY;
}

static bool majority_is_running(const struct model *model, int index)
{
    return !model_node_is_lost(model->nodes[index]);
}

/* Without a majority, the other primary can't be marked as failed. So it counts as an orphan for a
 * moment when the cluster is up again. */
bool majority_advise_on_migration(const struct model *model, int primary, struct error *first)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *orphan = model->nodes[i];
        if (i == primary || orphan->slot_count == 0 || !model_node_is_lost(orphan) ||
            takeover_can_be_elected(model, orphan) ||
            model_find_replica(model, i, majority_is_running) != MODEL_NOBODY)
            continue;
        int migrant = majority_find_migrant(model, orphan->shard);
        if (migrant != MODEL_NOBODY)
            error_set(first,
                "don't start %s yet: first run CONFIG SET cluster-allow-replica-migration no on "
                "all replicas, add that directive to the nodes that are down, and undo both when "
                "all slots are served. %s could otherwise replace %s without any of its keys",
                finding_node_name(model, primary).text, finding_node_name(model, migrant).text,
                finding_node_name(model, i).text);
        return migrant != MODEL_NOBODY;
    }
    return false;
}

/* The election is also what keeps a replica from copying a primary that comes back empty. So it is
 * stopped only if another node is known to have more. */
static bool majority_should_stop_election(
    const struct model *model, const struct recovery *recovery)
{
    bool has_sibling = false;
    for (unsigned h = 0; h < recovery->other_count; h++)
        has_sibling |= recovery->others[h].place == RECOVERY_IN_MEMORY &&
                       !recovery->others[h].has_moved &&
                       model->nodes[recovery->others[h].node]->figures_at != 0;
    return has_sibling || !recovery->takes_over;
}

static const char *majority_describe_rescue(const struct model_node *primary)
{
    if (model_node_responds(primary))
        return "Run SAVE on the primary and copy its RDB file before it rejoins the cluster, "
               "because it will then discard any writes that its successor lacks";
    if (recovery_may_be_running(primary))
        return "If the primary hangs or is cut off, don't kill it: block its connections to the "
               "other nodes, and run SAVE on it once it answers. If its host is down, copy its "
               "files, and keep it stopped until slotctl check tells you to start it";
    return "Copy the primary's files, and keep it from being restarted automatically";
}

/* As majority_elects_outdated(). If so, sets `recovery` for the replica that would be elected. */
static bool majority_find_election(
    const struct model *model, int primary, struct recovery *recovery)
{
    const struct model_node *node = model->nodes[primary];
    int replica = majority_find_outdated(model, primary, MAJORITY_LOADED);
    if (replica == MODEL_NOBODY || model->nodes[replica]->figures_at == 0 ||
        node->address.port == 0 /* it is never suspected */ ||
        !takeover_can_be_elected(model, node))
        return false;
    *recovery = recovery_find(model, primary, replica);
    bool has_no_other_copy = recovery->has_ended && recovery->other_count == 0 &&
                             recovery_disk_of(node) == RECOVERY_DISK_EMPTY;
    int64_t keys = model->nodes[replica]->figures.keys;
    bool lacks_most = (recovery->diverged != NULL && 2 * keys < recovery->diverged->figures.keys) ||
                      (recovery->lost_has_more && keys == 0);
    return (recovery->copy != RECOVERY_FULL_COPY || lacks_most) && !has_no_other_copy;
}

bool majority_elects_outdated(const struct model *model, int primary)
{
    return majority_find_election(model, primary, &(struct recovery){});
}

struct recovery_backup majority_advise_on_election(const struct model *model, int primary)
{
    struct recovery_backup advice = { "" };
    struct recovery recovery;
    if (!majority_find_election(model, primary, &recovery))
        return advice;
    text_print(advice.text, sizeof advice.text,
        "%s may be elected at any moment (%s). %s%s. If keys are missing "
        "afterwards, slotctl restore FILE --missing adds them from the copies",
        recovery.copy == RECOVERY_FULL_COPY ? "a replica with far fewer keys than its sibling"
                                            : "an outdated replica",
        recovery_describe_copy(model, primary, &recovery).text,
        majority_should_stop_election(model, &recovery)
            ? "To prevent that, run CONFIG SET cluster-replica-no-failover yes on the shard's "
              "replicas now, and set it back to no once the slots are served. "
            : "",
        majority_describe_rescue(model->nodes[primary]));
    return advice;
}

/* This ignores how many votes are missing, because that count includes primaries that are busy with
 * a script, or that the replica has forgotten. */
bool majority_permits_votes(const struct model *model, int node, struct error *error)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        int replica = i != node ? majority_find_outdated(model, i, MAJORITY_FRESH) : MODEL_NOBODY;
        if (replica != MODEL_NOBODY)
            return !majority_advise(
                model, &(struct majority_risk){ 1, { i }, { replica } }, node, error);
    }
    return true;
}

bool majority_is_lost(const struct model *model)
{
    unsigned voters = 0, lost = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        voters += model->nodes[i]->slot_count > 0;
        lost += model->nodes[i]->slot_count > 0 && model_node_is_lost(model->nodes[i]);
    }
    return 2 * lost > voters;
}

static bool majority_may_be_cut_off(const struct model_node *node)
{
    return model_node_is_lost(node) && node->contact != MODEL_PORT_CLOSED &&
           node->address.port != 0;
}

int majority_find_cut_off_replica(const struct model *model, int primary)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica && node_id_equal(&node->primary, &model->nodes[primary]->id) &&
            majority_may_be_cut_off(node))
            return majority_is_lost(model) ? i : MODEL_NOBODY;
    }
    return MODEL_NOBODY;
}

struct finding_text majority_describe_rival(const struct model *model, int replica)
{
    struct finding_text text;
    text_print(text.text, sizeof text.text,
        "the unreachable primaries may have elected %s. Make sure that it isn't running, or all "
        "writes to it may be lost when the partition heals",
        finding_node_name(model, replica).text);
    return text;
}
