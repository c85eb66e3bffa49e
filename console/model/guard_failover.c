/* The guard's checks before a replica is promoted. */
#include "console/model/guard.h"

#include "console/model/capacity.h"
#include "console/model/clocks.h"
#include "console/model/format.h"
#include "console/model/majority.h"
#include "console/model/old_views.h"
#include "console/model/recovery_text.h"
#include "console/model/replica_json.h"
#include "console/model/successor.h"
#include <sys/param.h>

/* While the primary is running, its documents can still be saved. */
static bool guard_check_json(
    const struct model *model, int replica, int primary, struct error *error)
{
    const struct model_node *node = model->nodes[primary];
    int holder = replica_json_find_only_copy(model, primary, replica);
    if (holder != MODEL_NOBODY)
        return error_set(error, "%s. Run slotctl failover %s instead",
            replica_json_describe_only_copy(model, holder).text,
            finding_node_name(model, holder).text);
    if (!model_node_lacks_json(model->nodes[replica], node) || model_node_is_lost(node))
        return true;
    return error_set(error, "the JSON documents of %s %s be lost: %s; %s%s",
        finding_node_name(model, primary).text, node->figures.json_used ? "would" : "may",
        replica_json_describe(model, replica, primary).text,
        replica_json_advise(model, replica, primary).text,
        node->figures.json_used ? "" : ". If JSON was never used, run CLUSTER FAILOVER on it");
}

bool guard_check_other_holders(
    const struct model *model, int primary, int successor, struct error *error)
{
    int holder = model_find_other_holder(model, primary, successor);
    if (holder == MODEL_NOBODY)
        return true;
    bool is_rival =
        successor != MODEL_NOBODY && model_keeps_skipped_writes(model, model->nodes[successor]);
    return error_set(error, "%s. A failover to another node would hide this from slotctl. %s",
        recovery_describe_surplus(model, holder).text,
        model->nodes[holder]->contact != MODEL_ANSWERED
            ? "It doesn't answer: copy its files, and start it again. If nobody needs these "
              "writes, run CONFIG RESETSTAT on the primary"
        : is_rival ? "Compare the replicas' data, then use --accept-loss to fail over to the one "
                     "that has these writes"
                   : "Run slotctl check to see how to keep these writes");
}

/* Having more keys than its primary is no exception, because it may have skipped deletions. */
bool guard_check_skipped(const struct model *model, int replica, struct error *error)
{
    const struct model_node *node = model->nodes[replica];
    struct format keys;
    if (!guard_check_other_holders(model, guard_primary_of(model, replica), replica, error))
        return false;
    if (model_keeps_skipped_writes(model, node) && model_missing_keys(model, node) > 0 &&
        !replica_json_is_only_copy(model, replica))
        return error_set(error,
            "%s lacks %s of its primary, which has rejected replicated commands and may still have "
            "keys that were deleted. Back up both nodes, then run slotctl failover %s "
            "--accept-loss",
            finding_node_name(model, replica).text,
            format_keys(&keys, model_missing_keys(model, node)),
            finding_node_name(model, replica).text);
    return !model_node_may_lack_writes(node) || replica_json_is_only_copy(model, replica) ||
           error_set(error, "%s: %s. Or run slotctl failover %s with --accept-loss",
               recovery_describe_skipped(model, replica).text,
               recovery_advise_on_skipped(node).text, finding_node_name(model, replica).text);
}

bool guard_check_hand_over(const struct model *model, int replica, int primary, struct error *error)
{
    const struct model_node *node = model->nodes[replica];
    struct finding_text name = finding_node_name(model, replica);
    struct format keys;
    int holder = recovery_find_last_copy(model, primary);
    if (model->nodes[primary]->slot_count == 0)
        return error_set(error,
            "%s has no slots, so no replica can be elected in its place. If its shard has just "
            "failed over, try again",
            finding_node_name(model, primary).text);
    if (model->nodes[primary]->contact == MODEL_SCRIPT_RUNS)
        return error_set(error,
            "%s is running a script, and would hand over without the script's writes. Wait until "
            "it ends, or see slotctl check",
            finding_node_name(model, primary).text);
    if (holder != MODEL_NOBODY)
        return error_set(error,
            "%s, and they aren't connected: slotctl check shows how to keep the keys",
            recovery_describe_last_copy(model, holder).text);
    if (node->figures_at != 0 && !node->figures.link_up &&
        !capacity_lacks_database(node, model->nodes[primary]))
        return error_set(error,
            "%s is not connected to its primary %s, so the primary can't hand over: %s", name.text,
            finding_node_name(model, primary).text,
            recovery_risks_sync(model, replica)
                ? "see slotctl check now, because reconnecting may delete the replica's keys"
                : "wait until it reconnects; slotctl check may show the cause");
    if (!guard_check_followers(model, primary, error) ||
        !guard_check_json(model, replica, primary, error) ||
        !clocks_check_successor(model, replica, primary, error) ||
        !guard_check_inherits_moves(model, replica, primary, error) ||
        !guard_check_strays(model, replica, primary, error))
        return false;
    if (capacity_loses_keys(node, model->nodes[primary]))
        return capacity_fail(model, replica, primary, error);
    if (model_node_has_disk_error(node) && !model_node_has_disk_error(model->nodes[primary]))
        return error_set(error,
            "%s can't save its data, so as a primary it could refuse writes, or lose its keys in a "
            "restart. Fix that first; slotctl check shows how",
            name.text);
    if (model_misplaced_keys(model, node) > 0)
        return error_set(error, "%s: slotctl check shows what to do",
            recovery_describe_surplus(model, replica).text);
    int64_t missing = model_missing_keys(model, node);
    return missing == 0 || replica_json_explains_missing_keys(model, replica) ||
           model_keeps_skipped_writes(model, node) || /* see guard_check_skipped */
           error_set(error,
               "%s would be lost: %s is missing them, although it has received all writes. "
               "slotctl check shows how to copy them",
               format_keys(&keys, missing), name.text);
}

/* A missing database can't be copied from a primary that is lost, and then counts as an outdated
 * copy. Evictions can be accepted, so that a shard never has to stay without a primary. */
static bool guard_check_capacity(const struct model *model, const struct guard_request *request,
    const struct recovery *recovery, struct error *error)
{
    const struct model_node *primary = model->nodes[request->peer];
    if (capacity_lacks_database(model->nodes[request->node], primary) &&
        !model_node_is_lost(primary) && !recovery_is_last_copy(model, request->node))
        return capacity_fail(model, request->node, request->peer, error);
    return !recovery->drops_keys || request->accepts_loss ||
           error_set(error, "%s. Or accept the loss: slotctl failover %s --%s --accept-loss",
               capacity_advise_on_promotion(model, request->node).text,
               finding_node_name(model, request->node).text,
               recovery->has_votes && model_node_is_lost(primary) ? "force" : "takeover");
}

bool guard_can_move_strays(const struct model *model, int primary)
{
    const struct model_node *node = model->nodes[primary];
    return model_node_is_serving(node) && node->contact == MODEL_ANSWERED && node->says_ok &&
           node->health <= MODEL_HIDDEN && recovery_find_last_copy(model, primary) == MODEL_NOBODY;
}

bool guard_check_other_members(
    const struct model *model, int replica, int primary, struct error *error)
{
    bool may_be_ahead = recovery_may_be_ahead(model, replica);
    if (recovery_find_unreadable(model, replica) == primary &&
        model->nodes[replica]->figures.keys == 0)
        return error_set(error,
            "%s has no keys, and slotctl can't read INFO on its primary %s, which is running and "
            "may have some. To take over anyway, add --accept-loss",
            finding_node_name(model, replica).text, finding_node_name(model, primary).text);
    int loading = model_find_loading_replica(model, primary);
    if (loading != MODEL_NOBODY && (may_be_ahead || model_node_is_lost(model->nodes[primary])))
        return error_set(error,
            "%s is still loading its data, and may have more than %s: %s. To take over anyway, add "
            "--accept-loss",
            finding_node_name(model, loading).text, finding_node_name(model, replica).text,
            recovery_advise_on_loading(model, loading).text);
    if (model_node_is_lost(model->nodes[primary]))
        return true;
    for (int i = 0; i < (int)model->node_count; i++)
        if (i != replica && guard_primary_of(model, i) == primary &&
            recovery_risks_sync(model, i) && (!may_be_ahead || recovery_has_unknown_data(model, i)))
            return error_set(error,
                "%s may have writes that %s lacks, and would delete them. Save its keys as slotctl "
                "check advises, and then add --accept-loss",
                finding_node_name(model, i).text, finding_node_name(model, replica).text);
    return may_be_ahead || /* a last copy must not wait */
           (guard_check_save(model, primary, error) && guard_check_skipped(model, replica, error));
}

/* Between two replication histories, only the user can tell which is the right one. */
static bool guard_allows_either_replica(
    const struct model *model, int primary, const struct recovery *chosen, int best)
{
    return recovery_has_diverged(model, primary, chosen->replica, best) ||
           (chosen->copy == RECOVERY_FULL_COPY &&
               recovery_has_diverged(model, primary, best, chosen->replica));
}

/* The key counts of a busy shard always differ a little, because its nodes are polled one by one. */
static bool guard_has_loss_grown(const struct model *model, const struct guard_request *request)
{
    const struct model_node *node = model->nodes[request->node],
                            *peer = model->nodes[request->peer];
    int64_t received = MAX(node->figures.keys - request->node_keys, 0);
    return request->peer_keys_max > 0 && peer->figures.keys - received > request->peer_keys_max &&
           (!node->figures.link_up || recovery_is_far_behind(peer, node));
}

/* Without its primary, a replica takes over with what it has. */
bool guard_check_take_over(
    const struct model *model, const struct guard_request *request, struct error *error)
{
    int primary = request->peer;
    struct recovery recovery = recovery_find(model, primary, request->node),
                    best = recovery_find(model, primary, MODEL_NOBODY);
    struct finding_text loss = recovery_describe_loss(model, primary, &recovery);
    if (model_node_is_loading(model->nodes[request->node]))
        return error_set(error, "%s %s: %s", finding_node_name(model, request->node).text,
            finding_node_state(model->nodes[request->node]).text,
            recovery_advise_on_loading(model, request->node).text);
    if (request->peer_lost && model->nodes[primary]->contact == MODEL_ANSWERED &&
        !recovery_is_last_copy(model, request->node))
        return error_set(error,
            "%s is back, and may have writes that %s lacks: slotctl check shows whether a failover "
            "is still needed",
            finding_node_name(model, primary).text, finding_node_name(model, request->node).text);
    /* The user has accepted the loss of the primary's writes. If the takeover were refused, the
     * replica would synchronize, and lose even more keys. */
    bool saves_more =
        !request->peer_empty && request->peer_keys_max > 0 &&
        recovery_is_last_copy(model, request->node) &&
        model->nodes[request->node]->figures.keys > model->nodes[primary]->figures.keys;
    bool has_grown = !saves_more && guard_has_loss_grown(model, request);
    if (has_grown && !recovery_risks_sync(model, request->node))
        return error_set(error,
            "%s has received keys since the plan was made, and %s lacks them. Repeat the command "
            "to see what would be lost now",
            finding_node_name(model, primary).text, finding_node_name(model, request->node).text);
    if (has_grown || (request->peer_empty && recovery.undoes_writes))
        return error_set(error,
            "%s has received keys since the plan was made, and this would delete them. To keep the "
            "keys of both nodes, run SAVE on %s at once and copy its RDB file, because it may be "
            "about to synchronize. Then run slotctl check",
            finding_node_name(model, primary).text, finding_node_name(model, request->node).text);
    if (recovery_would_get_no_slots(model, model->nodes[request->node]))
        return error_set(error,
            "%s has missed a failover and lists no slots for its primary %s, so it would take over "
            "no slots. See slotctl check",
            finding_node_name(model, request->node).text, finding_node_name(model, primary).text);
    if (recovery_has_missed_failover(model, model->nodes[request->node]) && !request->accepts_loss)
        return error_set(error,
            "%s still follows %s, which has been replaced, so a takeover would lose all writes "
            "since then. See slotctl check. To proceed anyway, run slotctl failover %s --takeover "
            "--accept-loss",
            finding_node_name(model, request->node).text, finding_node_name(model, primary).text,
            finding_node_name(model, request->node).text);
    int missed = old_views_find_missed(model);
    if (missed != MODEL_NOBODY && !request->accepts_loss)
        return error_set(error,
            "%s. See slotctl check. To proceed anyway, run slotctl failover %s --takeover "
            "--accept-loss",
            old_views_describe(model, missed).text, finding_node_name(model, request->node).text);
    if (!old_views_check_replica(model, request->node, error) ||
        !guard_check_json(model, request->node, primary, error))
        return false;
    if (guard_can_move_strays(model, primary) &&
        !guard_check_strays(model, request->node, primary, error))
        return false;
    /* A full copy of a primary that has lost its keys is worth less than any older one. */
    if (best.replica != MODEL_NOBODY &&
        !guard_allows_either_replica(model, primary, &recovery, best.replica) &&
        (!recovery_is_last_copy(model, request->node) ||
            recovery_is_last_copy(model, best.replica)) &&
        recovery_has_more(model, primary, best.replica, request->node))
        return error_set(error, "%s: choose %s. %s", loss.text,
            finding_node_name(model, best.replica).text,
            recovery_describe_copy(model, primary, &best).text);
    if (recovery.copy < request->copy && recovery.copy == RECOVERY_NO_COPY &&
        model->nodes[primary]->slot_count == 0)
        return error_set(error,
            "%s, and %s has no slots, so there is nothing to take over. If it is gone for good, "
            "run slotctl remove %s",
            recovery_describe_copy(model, primary, &recovery).text,
            finding_node_name(model, primary).text, finding_node_name(model, primary).text);
    if (recovery.copy < request->copy && recovery.copy == RECOVERY_NO_COPY &&
        !model_node_is_lost(model->nodes[primary]))
        return error_set(error, "%s, so a takeover would lose the keys of %s, which is running",
            recovery_describe_copy(model, primary, &recovery).text,
            finding_node_name(model, primary).text);
    /* A copy counts as outdated after a while, but it lacks nothing that an empty primary has. */
    bool is_only_copy =
        recovery_is_last_copy(model, request->node) && model->nodes[primary]->figures.keys == 0;
    if (recovery.copy < request->copy &&
        ((!is_only_copy && !saves_more) || recovery.copy == RECOVERY_NO_COPY))
        return recovery.copy == RECOVERY_NO_COPY
                   ? error_set(error,
                         "%s. Run slotctl check to see whether they can be recovered. If not, "
                         "slotctl fix slots-not-served shows how to accept the loss of these slots",
                         loss.text)
                   : error_set(error, "%s, which is more than the plan showed", loss.text);
    /* If the primary answers, the node may be the last copy, whose takeover must not wait. */
    if (recovery.lost_has_more && !request->accepts_loss &&
        (model_node_is_lost(model->nodes[primary]) ||
            model->nodes[request->node]->figures.keys == 0) &&
        model_find_loading_replica(model, primary) == MODEL_NOBODY)
        return error_set(error, "%s. To proceed anyway, run slotctl failover %s --%s --accept-loss",
            loss.text, finding_node_name(model, request->node).text,
            recovery.can_be_elected ? "force" : "takeover");
    if (!request->accepts_loss && !guard_check_other_members(model, request->node, primary, error))
        return false;
    struct error first;
    if (!request->accepts_loss && majority_endangers_others(model, primary, NULL, &first))
        return error_set(error,
            "%s. Or accept the loss: slotctl failover %s --takeover --accept-loss", first.text,
            finding_node_name(model, request->node).text);
    if (recovery.strays > request->strays)
        return error_set(error, "%s. Then run slotctl failover %s --%s --accept-loss",
            recovery_describe_strays(model, &recovery).text,
            finding_node_name(model, request->node).text,
            recovery.can_be_elected && model_node_is_lost(model->nodes[primary]) ? "force"
                                                                                 : "takeover");
    if (!guard_check_capacity(model, request, &recovery, error))
        return false;
    struct successor successor = successor_find(model, primary);
    if (successor.kind == SUCCESSOR_UNACCEPTED && !request->accepts_loss)
        return error_set(error,
            "%s has already taken over, although the other nodes don't accept it, and its writes "
            "would be lost. See slotctl check. To proceed anyway, add --accept-loss",
            finding_node_name(model, successor.node).text);
    int rival = majority_find_cut_off_replica(model, primary);
    return request->accepts_loss || rival == MODEL_NOBODY ||
           error_set(error, "%s. Then run slotctl failover %s --takeover --accept-loss",
               majority_describe_rival(model, rival).text,
               finding_node_name(model, request->node).text);
}
