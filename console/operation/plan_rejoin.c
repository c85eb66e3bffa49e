/* Plans for a node that has come back without its nodes.conf. It has a new ID and knows no other
 * node. If it has loaded keys, it has taken their slots, which shows whose keys they are. The
 * others still know its old ID, but without an address.
 *
 * What the cluster has is read from the view of a member: in the model, the slots that the node has
 * taken may count as its own. */
#include "common/memory.h"
#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/majority.h"
#include "console/model/old_views.h"
#include "console/model/recovery_text.h"
#include "console/model/takeover.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_remove.h"

struct rejoin {
    const struct model *model;
    int old, node;                 /* the old ID, and the node as it is now */
    const struct model_view *view; /* of a member */
    struct slot_set taken;         /* by the node */
    bool accepts_loss;             /* of writes that the remaining data may lack */
    struct plan *plan;
    struct error *error;
};

static const struct model_view *plan_rejoin_find_view(const struct rejoin *rejoin)
{
    const struct model *model = rejoin->model;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *member = model->nodes[i];
        if (i != rejoin->node && member->has_view && member->contact == MODEL_ANSWERED &&
            model_view_find(&member->view, &model->nodes[rejoin->old]->id, 0) != NULL)
            return &member->view;
    }
    return NULL;
}

/* The primary of the shard of the old ID, which may be the old ID itself; MODEL_NOBODY: not
 * known. */
static int plan_rejoin_find_primary(const struct rejoin *rejoin)
{
    const struct model *model = rejoin->model;
    const struct model_node *old = model->nodes[rejoin->old];
    struct slot_set slots = {};
    int known = plan_primary_of(model, rejoin->old);
    if (known != MODEL_NOBODY) /* one without slots may have been replaced */
        slots = model_view_slots(rejoin->view, &model->nodes[known]->id);
    if (!slot_set_is_empty(&slots) ||
        (old->replica && known != MODEL_NOBODY && !model_node_is_lost(model->nodes[known])))
        return known;
    for (int i = 0; i < (int)model->node_count; i++) {
        slots = model_view_slots(rejoin->view, &model->nodes[i]->id);
        if (slot_set_overlaps(&slots, &rejoin->taken))
            return i;
    }
    int primary = old->shard >= 0 ? model->shards[old->shard].primary : MODEL_NOBODY;
    return primary != rejoin->old ? primary : MODEL_NOBODY;
}

static bool plan_rejoin_check_slots(const struct rejoin *rejoin, int primary)
{
    const struct model *model = rejoin->model;
    struct slot_set slots = model_view_slots(rejoin->view, &model->nodes[primary]->id);
    bool fits = !slot_set_is_empty(&rejoin->taken) || model->nodes[rejoin->node]->figures.keys == 0;
    fits &= slot_set_is_subset(&rejoin->taken, &slots);
    return fits || error_set(rejoin->error,
                       "%s has keys or slots that don't belong to the shard of %s, so it may be "
                       "another node. Run SAVE on it and copy its RDB file before you empty it",
                       finding_node_name(model, rejoin->node).text,
                       finding_node_name(model, rejoin->old).text);
}

/* Whether no replica of the old ID that answers has a write that the node lacks. */
static bool plan_rejoin_is_newest(const struct rejoin *rejoin)
{
    const struct model *model = rejoin->model;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *replica = model->nodes[i];
        if (replica->replica && node_id_equal(&replica->primary, &model->nodes[rejoin->old]->id) &&
            !model_node_is_lost(replica) && !guard_is_ahead(model->nodes[rejoin->node], replica))
            return false;
    }
    return true;
}

/* Whether the keys of the node may be replaced by those of `holder`. */
static bool plan_rejoin_may_overwrite(const struct rejoin *rejoin, int node, int holder)
{
    struct guard_request request = { GUARD_OVERWRITE, node, holder,
        .accepts_loss = rejoin->accepts_loss };
    return guard_permits(rejoin->model, &request, rejoin->error);
}

static int plan_rejoin_begin(const struct rejoin *rejoin)
{
    int node = plan_add_node(rejoin->plan, rejoin->model, rejoin->node);
    rejoin->plan->nodes[node].letter[0] = '\0';
    return node;
}

/* Other nodes that were given to slotctl are not members. Replicas of a primary without an address
 * are left out as well: the node never hears of that primary, so it can't agree with them. */
static void plan_rejoin_add_members(const struct rejoin *rejoin)
{
    const struct model *model = rejoin->model;
    for (int i = 0; i < (int)model->node_count; i++) {
        int primary = plan_primary_of(model, i);
        if (!model_node_is_lost(model->nodes[i]) && primary != MODEL_NOBODY &&
            model->nodes[primary]->address.port != 0 &&
            model_view_find(rejoin->view, &model->nodes[i]->id, 0) != NULL)
            plan_add_node(rejoin->plan, model, i);
    }
}

static void plan_rejoin_note_deletion(const struct rejoin *rejoin, int holder)
{
    const struct model *model = rejoin->model;
    struct format own, others;
    if (model->nodes[rejoin->node]->figures.keys <= 0)
        return;
    plan_add_loss(rejoin->plan, "The node will delete its keys.");
    plan_note(rejoin->plan, "%s deletes the %s that it has loaded, and copies the %s of %s",
        finding_node_name(model, rejoin->node).text,
        format_keys(&own, model->nodes[rejoin->node]->figures.keys),
        format_count(&others, model->nodes[holder]->figures.keys),
        finding_node_name(model, holder).text);
}

int plan_rejoin_find_lost_replica(const struct model *model, const struct node_id *old)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *replica = model->nodes[i];
        if (replica->replica && node_id_equal(&replica->primary, old) &&
            replica->address.port != 0 && model_node_is_lost(replica) &&
            !model_node_responds(replica))
            return i;
    }
    return MODEL_NOBODY;
}

static void plan_rejoin_note_removals(const struct rejoin *rejoin)
{
    const struct model *model = rejoin->model;
    if (plan_rejoin_find_lost_replica(model, &model->nodes[rejoin->old]->id) != MODEL_NOBODY)
        plan_note(rejoin->plan,
            "replicas of %s that don't answer %s, so that they can't be elected later",
            finding_node_name(model, rejoin->old).text,
            rejoin->accepts_loss ? "are removed from the cluster"
                                 : "must be brought back or removed before the node can join");
}

static bool plan_rejoin_as_replica(const struct rejoin *rejoin, int primary)
{
    struct plan *plan = rejoin->plan;
    const struct model_node *own = rejoin->model->nodes[rejoin->node];
    if (!plan_rejoin_may_overwrite(rejoin, rejoin->node, primary))
        return false;
    int lost = plan_rejoin_find_lost_replica(rejoin->model, &rejoin->model->nodes[rejoin->old]->id);
    if (lost != MODEL_NOBODY && !rejoin->accepts_loss) {
        struct finding_text name = finding_node_name(rejoin->model, lost);
        return error_set(rejoin->error,
            "replica %s is down and still follows the old ID, so it could later be elected with "
            "outdated keys. Bring it back as slotctl check advises, or run slotctl remove %s; then "
            "repeat this command",
            name.text, name.text);
    }
    plan_rejoin_note_removals(rejoin);
    int node = plan_rejoin_begin(rejoin), peer = plan_add_node(plan, rejoin->model, primary);
    plan_rejoin_add_members(rejoin);
    plan->nodes[node].primary = false;
    if (own->view.line_count == 1 && !slot_set_is_empty(&rejoin->taken)) {
        struct plan_step *step = plan_add_step(plan, PLAN_EMPTY, node, peer);
        step->keys = own->figures.keys;
        step->accepts_loss = rejoin->accepts_loss;
        plan_rejoin_note_deletion(rejoin, primary);
    }
    plan_add_new_id(plan, rejoin->model, node);
    plan_add_step(plan, PLAN_MEET, node, peer);
    plan_add_step(plan, PLAN_AGREE, PLAN_NO_NODE, PLAN_NO_NODE);
    plan_prepare_for_migration(plan, rejoin->model, primary, 1);
    plan_add_replicate(plan, rejoin->model, node, peer);
    plan_add_step(plan, PLAN_AGREE, PLAN_NO_NODE, PLAN_NO_NODE);
    plan_add_sync(plan, node, peer);
    return true;
}

/* The node gets the highest epoch before it meets any other node: if it lost a slot, it would
 * delete its keys. */
static void plan_rejoin_as_primary(const struct rejoin *rejoin)
{
    const struct model *model = rejoin->model;
    struct plan *plan = rejoin->plan;
    struct slot_set missing = model_view_slots(rejoin->view, &model->nodes[rejoin->old]->id);
    struct format keys;
    int node = plan_rejoin_begin(rejoin);
    plan_rejoin_add_members(rejoin);
    plan->nodes[node].slots_after = slot_set_count(&missing);
    slot_set_subtract(&missing, &rejoin->taken);
    if (slot_set_is_empty(&rejoin->taken))
        plan_add_new_id(plan, model, node);
    plan_add_step(plan, PLAN_SET_EPOCH, node, PLAN_NO_NODE)->count = model->epoch + 1;
    if (!slot_set_is_empty(&missing))
        plan_add_step(plan, PLAN_ADD_SLOTS, node, PLAN_NO_NODE)->slots =
            memory_copy(&missing, sizeof missing);
    plan_add_step(plan, PLAN_MEET, node, node + 1);
    plan_add_step(plan, PLAN_AGREE, PLAN_NO_NODE, PLAN_NO_NODE);
    plan_note(plan, "%s serves the slots of %s again, with the %s that it has loaded",
        plan->nodes[node].name, finding_node_name(model, rejoin->old).text,
        format_keys(&keys, model->nodes[rejoin->node]->figures.keys));
}

/* The node is not a member yet, so it must not be among those that have to agree: they would be
 * introduced to it. */
static bool plan_rejoin_fail_over(const struct rejoin *rejoin, const struct recovery *recovery)
{
    const struct model *model = rejoin->model;
    struct plan *plan = rejoin->plan;
    size_t kept = 0;
    struct finding_text replica = finding_node_name(model, recovery->replica);
    if (!plan_rejoin_may_overwrite(rejoin, rejoin->node, recovery->replica))
        return false;
    if (!recovery->has_votes)
        return error_set(rejoin->error,
            "replica %s may have newer keys than %s, but too few primaries can vote for it. "
            "Recover the others as slotctl check advises, or run slotctl failover %s --takeover; "
            "then repeat this command",
            replica.text, finding_node_name(model, rejoin->node).text, replica.text);
    if (!plan_failover(model, recovery->replica, PLAN_FAILOVER_FORCE, plan, rejoin->error))
        return false;
    for (size_t i = 0; i < plan->node_count; i++) /* the steps name the first two only */
        if (!node_id_equal(&plan->nodes[i].id, &model->nodes[rejoin->node]->id))
            plan->nodes[kept++] = plan->nodes[i];
    plan->node_count = kept;
    plan->notes[0] = '\0'; /* they advise restarting the primary */
    plan_note(plan, "%s", recovery_describe_loss(model, rejoin->old, recovery).text);
    struct finding_text advice = capacity_advise_on_promotion(model, recovery->replica);
    if (advice.text[0] != '\0')
        plan_note(plan, "%s", advice.text);
    plan_rejoin_note_deletion(rejoin, recovery->replica);
    plan_rejoin_note_removals(rejoin);
    return true;
}

/* Whether the node has every write that it has acknowledged, unless its files were restored from a
 * backup. With another fsync policy, a power failure loses the last ones, which the replica still
 * has. Changed values change no key count. */
static bool plan_rejoin_may_have_all_writes(
    const struct model_node *node, const struct model_node *replica)
{
    const struct model_figures *own = &node->figures, *its = &replica->figures;
    return strcmp(node->settings.values[SETTING_APPENDONLY], "yes") == 0 &&
           own->aof != MODEL_AOF_INCOMPLETE && own->aof != MODEL_AOF_UNCERTAIN &&
           strcmp(node->settings.values[SETTING_APPENDFSYNC], "always") == 0 && own->keys > 0 &&
           own->keys >= its->keys && recovery_count_beyond_aof(node, its->replid, its->offset) == 0;
}

/* Whether the replica has copied the node, or has the history that the node's append-only file
 * names. Only the files of slotd name one. */
static bool plan_rejoin_shares_history(
    const struct model_node *node, const struct model_node *replica)
{
    const char *replid = replica->figures.replid;
    return replid[0] != '\0' && (strcmp(replid, node->figures.replid) == 0 ||
                                    strcmp(replid, node->figures.loaded_replid) == 0);
}

/* Neither a replica nor the node has all keys. The node may have been started in an empty
 * directory: once the old ID is replaced, a start from the right one deletes the keys there. */
static bool plan_rejoin_may_have_other_files(
    const struct rejoin *rejoin, const struct recovery *recovery)
{
    const struct model_node *node = rejoin->model->nodes[rejoin->node];
    int64_t keys = node->figures.keys;
    if (recovery->copy == RECOVERY_OLD_COPY && node->figures.loaded_keys > keys)
        keys = node->figures.loaded_keys; /* it was emptied on purpose, as guard.c advises */
    return recovery->copy != RECOVERY_FULL_COPY &&
           (recovery->disk != RECOVERY_DISK_EMPTY || recovery->copy == RECOVERY_NO_COPY) &&
           (keys <= 0 ||
               recovery_lacks_most(rejoin->model, rejoin->model->nodes[rejoin->old], keys));
}

static bool plan_rejoin_refuse_loss(const struct rejoin *rejoin, const struct recovery *recovery)
{
    const struct model *model = rejoin->model;
    struct finding_text copy = { "no replica answers" };
    struct format keys;
    if (recovery->replica != MODEL_NOBODY)
        copy = recovery_describe_copy(model, rejoin->old, recovery);
    return error_set(rejoin->error,
        "%s has %s, and no reachable replica of %s has a full copy (%s). Look for its old files: "
        "slotctl check shows how to recover the keys. If they are gone, repeat this command with "
        "--accept-loss",
        finding_node_name(model, rejoin->node).text,
        format_keys(&keys, model->nodes[rejoin->node]->figures.keys),
        finding_node_name(model, rejoin->old).text, copy.text);
}

static bool plan_rejoin_refuse_lost_replica(
    const struct rejoin *rejoin, int replica, bool lacks_keys)
{
    struct finding_text name = finding_node_name(rejoin->model, rejoin->node);
    return error_set(rejoin->error,
        "replica %s doesn't answer, and may have newer keys than %s. First copy the files of both. "
        "%s, repeat this command with --accept-loss. Otherwise, stop the node so that the replica "
        "can't sync from it, bring the replica back, and promote it with slotctl failover --force. "
        "Only then start the node and repeat this command, even if slotctl check offers a restart",
        finding_node_name(rejoin->model, replica).text, name.text,
        lacks_keys
            ? "If the replica has only lost its nodes.conf, replace it first. If neither it nor "
              "the primary's old files can be recovered"
            : "If the replica is gone, failed before the node's data was last saved, or has lost "
              "its nodes.conf (replace the replica first if it has more keys than the node)");
}

/* Nothing shows which is newer: the node's files may be complete or old, and the replica that
 * hasn't copied them may have been lagging. */
static bool plan_rejoin_refuse_diverged(
    const struct rejoin *rejoin, const struct recovery *recovery)
{
    const struct model *model = rejoin->model;
    int replicas[] = { recovery->replica, model_find_id(model, &recovery->diverged->id) };
    struct finding_text texts[2];
    for (int i = 0; i < 2; i++) {
        const struct model_figures *own = &model->nodes[replicas[i]]->figures;
        struct format keys;
        text_print(texts[i].text, sizeof texts[i].text, "%s (%s%s)",
            finding_node_name(model, replicas[i]).text, format_keys(&keys, own->keys),
            strcmp(own->replid, model->nodes[rejoin->node]->figures.replid) == 0
                ? ", copied from the restarted node"
                : "");
    }
    return error_set(rejoin->error,
        "the replicas %s and %s have different replication histories, and either may be newer. Run "
        "SAVE on both, and copy their RDB files. Choose a replica that synced from the restarted "
        "node only if that node loaded its latest append-only file. Promote the one to keep with "
        "slotctl failover REPLICA %s --accept-loss, and then repeat this command",
        texts[0].text, texts[1].text, recovery->can_be_elected ? "--force" : "--takeover");
}

/* Whether the node has at least as many keys as an outdated replica, and offsets don't show that
 * the replica has all its writes. Then either may be newer, but usually the node is. */
static bool plan_rejoin_may_be_newest(const struct rejoin *rejoin, const struct recovery *recovery)
{
    const struct model_node *node = rejoin->model->nodes[rejoin->node],
                            *replica = rejoin->model->nodes[recovery->replica];
    const struct model_figures *own = &node->figures, *its = &replica->figures;
    struct guard_request request = { .action = GUARD_OVERWRITE, rejoin->node, recovery->replica };
    struct error error;
    return recovery->copy == RECOVERY_OLD_COPY && finding_has_figures(replica) && !its->loading &&
           own->keys >= its->keys && own->keys - own->expires >= its->keys - its->expires &&
           !model_node_lacks_json(node, replica) && !guard_permits(rejoin->model, &request, &error);
}

static bool plan_rejoin_refuse_guess(const struct rejoin *rejoin, int replica)
{
    const struct model *model = rejoin->model;
    struct finding_text name = finding_node_name(model, rejoin->node),
                        other = finding_node_name(model, replica);
    struct format keys, others;
    return error_set(rejoin->error,
        "%s has %s, which may be newer than the %s of replica %s, but no offset shows "
        "that. First run SAVE on both, and copy their RDB files for slotctl restore. To keep the "
        "keys of %s, repeat this command with --accept-loss but without --yes, and confirm only if "
        "the plan says that it joins as a primary. To keep the replica's keys, run slotctl "
        "failover %s --force first",
        name.text, format_keys(&keys, model->nodes[rejoin->node]->figures.keys),
        format_count(&others, model->nodes[replica]->figures.keys), other.text, name.text,
        other.text);
}

/* A replica that is elected while the node joins gets the same config epoch, and one of the two
 * then deletes its keys. It repeats a failed election indefinitely. Without an address, the old
 * ID never becomes suspect if it isn't yet. */
static bool plan_rejoin_check_election(const struct rejoin *rejoin, const struct recovery *recovery)
{
    const struct model *model = rejoin->model;
    int replica = takeover_find_candidate(model, rejoin->old);
    bool is_suspect = false;
    int64_t age;
    for (int i = 0; i < (int)model->node_count; i++)
        is_suspect |= model_opinion(model, i, rejoin->old, &age) >= MODEL_THINKS_PFAIL;
    if (replica == MODEL_NOBODY || !is_suspect || !recovery->has_votes)
        return true;
    return error_set(rejoin->error,
        "replica %s may be elected in place of %s at any moment. Run CONFIG SET "
        "cluster-replica-no-failover yes on all replicas of that shard, repeat this command, and "
        "undo the setting afterwards. If one has been elected by then, omit --accept-loss, which "
        "would delete the returning node's keys",
        finding_node_name(model, replica).text, finding_node_name(model, rejoin->old).text);
}

/* A node gets its epoch and its slots before it meets others, and can't get them afterwards. */
static bool plan_rejoin_check_unmet(const struct rejoin *rejoin)
{
    struct finding_text name = finding_node_name(rejoin->model, rejoin->node);
    return rejoin->model->nodes[rejoin->node]->view.line_count == 1 ||
           !slot_set_is_empty(&rejoin->taken) ||
           error_set(rejoin->error,
               "%s has already joined a cluster, so it can't take over the slots of %s. Run "
               "CLUSTER RESET HARD on it, and repeat this command through another node. Then run "
               "slotctl remove %.8s to remove the ID that it has now",
               name.text, finding_node_name(rejoin->model, rejoin->old).text,
               rejoin->model->nodes[rejoin->node]->id.text);
}

/* The old ID still has its slots. They go to the node that has the newest keys. */
static bool plan_rejoin_with_slots(const struct rejoin *rejoin)
{
    const struct model *model = rejoin->model;
    const struct model_node *node = model->nodes[rejoin->node];
    struct recovery recovery = recovery_find(model, rejoin->old, MODEL_NOBODY);
    bool has_keys = node->figures.keys > 0;
    bool has_copy = recovery.replica != MODEL_NOBODY && recovery.copy != RECOVERY_NO_COPY;
    bool is_newest = has_copy && has_keys && plan_rejoin_is_newest(rejoin);
    bool may_lose = recovery.lost_replica != MODEL_NOBODY;
    bool lacks = plan_rejoin_may_have_other_files(rejoin, &recovery);
    if (recovery.diverged != NULL && !is_newest)
        return plan_rejoin_refuse_diverged(rejoin, &recovery);
    if (recovery.lost_has_more && !rejoin->accepts_loss)
        return plan_rejoin_refuse_lost_replica(rejoin, recovery.lost_replica, lacks);
    if (lacks && !rejoin->accepts_loss)
        return plan_rejoin_refuse_loss(rejoin, &recovery);
    bool may_have_all =
        has_copy && plan_rejoin_may_have_all_writes(node, model->nodes[recovery.replica]);
    bool in_doubt =
        has_copy && !is_newest &&
        !(may_have_all && plan_rejoin_shares_history(node, model->nodes[recovery.replica]));
    if (in_doubt && !may_have_all &&
        (lacks || may_lose || !plan_rejoin_may_be_newest(rejoin, &recovery)))
        return plan_rejoin_fail_over(rejoin, &recovery);
    if (may_lose && !rejoin->accepts_loss)
        return plan_rejoin_refuse_lost_replica(rejoin, recovery.lost_replica, false);
    if (in_doubt && !rejoin->accepts_loss)
        return plan_rejoin_refuse_guess(rejoin, recovery.replica);
    if (!plan_rejoin_check_election(rejoin, &recovery) || !plan_rejoin_check_unmet(rejoin))
        return false;
    plan_rejoin_as_primary(rejoin);
    if (is_newest)
        plan_note(
            rejoin->plan, "its RDB file is newer than the data of its replicas, which it replaces");
    if (lacks)
        plan_note(rejoin->plan,
            "all other keys of %s are lost. If its old files turn up, don't start a node from "
            "them, which would delete them: use slotctl restore FILE --missing",
            finding_node_name(model, rejoin->old).text);
    if (lacks)
        plan_add_loss(rejoin->plan, "Keys that the node lacks will be lost.");
    if (may_lose || in_doubt)
        plan_add_loss(rejoin->plan, "Writes that only a replica has will be lost.");
    if (may_lose || in_doubt)
        plan_note(rejoin->plan, "writes that only replica %s has are lost",
            finding_node_name(model, in_doubt ? recovery.replica : recovery.lost_replica).text);
    plan_rejoin_note_removals(rejoin);
    return true;
}

/* The old ID is a replica, and its primary is lost, so the node may have the last copy. It takes
 * the slots of that primary, unless another replica can. */
static bool plan_rejoin_for_primary(const struct rejoin *rejoin, int primary)
{
    const struct model *model = rejoin->model;
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    struct finding_text name = finding_node_name(model, rejoin->node),
                        lost = finding_node_name(model, primary);
    int64_t count = model->nodes[rejoin->node]->figures.keys;
    struct format keys;
    if (count <= 0 || (recovery.replica != MODEL_NOBODY && recovery.copy != RECOVERY_NO_COPY))
        return error_set(rejoin->error,
            "the primary %s doesn't answer: recover it first, as slotctl check advises", lost.text);
    if (!rejoin->accepts_loss)
        return error_set(rejoin->error,
            "the primary %s doesn't answer, and may have newer keys: start it, and repeat this "
            "command. If it has lost its nodes.conf and has more keys, replace it first. If it is "
            "gone, make sure that it isn't running, and add --accept-loss: %s "
            "then serves its slots with the %s that it has loaded",
            lost.text, name.text, format_keys(&keys, count));
    struct rejoin instead = *rejoin;
    instead.old = primary;
    plan_rejoin_as_primary(&instead);
    plan_add_loss(rejoin->plan, "Writes that the node lacks will be lost.");
    plan_note(rejoin->plan,
        "writes that only %s or its other replicas have are lost: copy their files before you "
        "start them again",
        lost.text);
    return true;
}

/* The node has the slots of its old ID again. Not all servers then make the replicas follow it. */
static bool plan_rejoin_replicas(const struct rejoin *rejoin)
{
    const struct model *model = rejoin->model;
    const struct model_node *old = model->nodes[rejoin->old];
    struct plan *plan = rejoin->plan;
    for (int i = 0; i < (int)model->node_count && old->slot_count == 0; i++) {
        const struct model_node *replica = model->nodes[i];
        if (!replica->replica || !node_id_equal(&replica->primary, &old->id) ||
            model_node_is_lost(replica))
            continue;
        if (!plan_rejoin_may_overwrite(rejoin, i, rejoin->node)) {
            plan_free(plan);
            return false;
        }
        plan_add_node(plan, model, i);
    }
    int count = (int)plan->node_count;
    if (count == 0)
        return true;
    int peer = plan_add_node(plan, model, rejoin->node);
    plan_rejoin_add_members(rejoin);
    for (int i = 0; i < count; i++) {
        plan_add_step(plan, PLAN_MEET, i, peer);
        plan_add_step(plan, PLAN_REPLICATE, i, peer);
    }
    plan_add_step(plan, PLAN_AGREE, PLAN_NO_NODE, PLAN_NO_NODE);
    for (int i = 0; i < count; i++)
        plan_add_step(plan, PLAN_SYNC, i, peer);
    return true;
}

static bool plan_rejoin_check_node(const struct rejoin *rejoin)
{
    const struct model *model = rejoin->model;
    const struct model_node *node = model->nodes[rejoin->node];
    struct finding_text name = finding_node_name(model, rejoin->node);
    if (node->trouble[0] != '\0')
        return model_node_fail(node, rejoin->error);
    if (!node->has_view || node->figures_at == 0 || node->figures.loading)
        return error_set(rejoin->error, "%s hasn't loaded its data yet: try again", name.text);
    if (rejoin->view == NULL)
        return error_set(rejoin->error, "no node in the cluster answers");
    if (node->view.line_count > 1 && model_view_find(rejoin->view, &node->id, 0) == NULL)
        return error_set(rejoin->error, "%s is already in another cluster", name.text);
    return true;
}

/* A member must be the node that an interrupted run has already added. */
static bool plan_rejoin_check_member(const struct rejoin *rejoin)
{
    const struct model *model = rejoin->model;
    int shard = model->nodes[rejoin->old]->shard;
    int primary = shard >= 0 ? model->shards[shard].primary : MODEL_NOBODY;
    if (model->nodes[rejoin->old]->slot_count > 0 && model->nodes[rejoin->node]->replica)
        return error_set(rejoin->error,
            "%s is a replica, so it can't replace %s, which still owns slots. Run slotctl check to "
            "see how to recover that shard",
            finding_node_name(model, rejoin->node).text,
            finding_node_name(model, rejoin->old).text);
    if (primary == MODEL_NOBODY || model_node_is_lost(model->nodes[primary]) ||
        model->nodes[rejoin->node]->shard == shard)
        return true;
    return error_set(rejoin->error,
        "%s is already a member of another shard. Check the address; if it is correct, run slotctl "
        "remove %s",
        finding_node_name(model, rejoin->node).text, model->nodes[rejoin->old]->id.text);
}

bool plan_rejoin(const struct model *model, int old, const struct address *address,
    bool accepts_loss, struct plan *plan, struct error *error)
{
    struct rejoin rejoin = { model, old, model_find_address(model, address),
        .accepts_loss = accepts_loss, .plan = plan, .error = error };
    *plan = (struct plan){ .kind = PLAN_ADD, .seconds = -1 };
    if (rejoin.node == MODEL_NOBODY)
        return error_set(error,
            "the cluster knows the node at %s:%u by a different address. If you have just reset "
            "it, try again in a few seconds",
            address->ip, address->port);
    const struct model_node *node = model->nodes[rejoin.node];
    rejoin.view = plan_rejoin_find_view(&rejoin);
    if (!plan_rejoin_check_node(&rejoin) ||
        !guard_permits(model, &(struct guard_request){ GUARD_JOIN }, error))
        return false;
    rejoin.taken = model_view_slots(&node->view, &node->id);
    if (node->view.line_count > 1 && (node->replica || !slot_set_is_empty(&rejoin.taken)))
        return plan_rejoin_check_member(&rejoin) &&
               (node->replica || plan_rejoin_replicas(&rejoin));
    int primary = plan_rejoin_find_primary(&rejoin);
    if (primary == MODEL_NOBODY)
        return error_set(error,
            "the shard of %s isn't known: use slotctl add HOST:PORT --to NODE, and slotctl remove",
            finding_node_name(model, old).text);
    if (!plan_rejoin_check_slots(&rejoin, primary))
        return false;
    if (!accepts_loss && majority_endangers_others(model, primary, NULL, error))
        return false;
    if (model_node_is_lost(model->nodes[primary]) &&
        !old_views_check_claim(model, model->nodes[primary]->shard, error))
        return false;
    if (primary == old)
        return plan_rejoin_with_slots(&rejoin);
    if (model_node_is_lost(model->nodes[primary]))
        return plan_rejoin_for_primary(&rejoin, primary);
    return (accepts_loss || plan_remove_check_address(model, old, error)) &&
           plan_rejoin_as_replica(&rejoin, primary);
}
