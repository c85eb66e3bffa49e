/* Repairs of replication. */
#include "console/model/findings.h"
#include "console/model/guard.h"
#include "console/model/model.h"
#include "console/model/recovery.h"
#include "console/model/replica_json.h"
#include "console/model/spare.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_repair.h"
#include <string.h>

/* Adds the steps that reassign a replica to another primary. All are indexes in the model. */
static void plan_repair_hand_replica(const struct repair *repair, int replica, int primary)
{
    struct plan *plan = repair->plan;
    int node = plan_add_node(plan, repair->model, replica);
    int peer = plan_add_node(plan, repair->model, primary);
    plan_add_replicate(plan, repair->model, node, peer);
    plan_add_sync(plan, node, peer);
    if (repair->model->nodes[replica]->no_failover)
        plan_note(plan,
            "warning: %s will have a copy of the keys, but won't take over automatically until you "
            "turn off its cluster-replica-no-failover",
            plan->nodes[node].name);
    struct finding_text risk = replica_json_describe(repair->model, replica, primary);
    if (risk.text[0] != '\0')
        plan_note(plan, "note: %s", risk.text);
}

/* The shard of the finding's node, which is its primary; -1 with an error: it is gone. */
static int plan_repair_shard(const struct repair *repair)
{
    int node = model_find_id(repair->model, &repair->finding->node);
    int shard = node != MODEL_NOBODY ? repair->model->nodes[node]->shard : -1;
    if (shard < 0 || repair->model->shards[shard].primary != node) {
        error_set(repair->error, "%s is no longer a primary", repair->finding->name);
        return -1;
    }
    return shard;
}

bool plan_repair_replica(const struct repair *repair)
{
    const struct model *model = repair->model;
    int shard = plan_repair_shard(repair), replica, own, other;
    if (shard < 0)
        return false;
    int primary = model->shards[shard].primary;
    bool on_one_host = strcmp(repair->finding->row->name, "one-host") == 0;
    replica = spare_find_replica(model, shard);
    if (replica != MODEL_NOBODY &&
        !(on_one_host && model_node_shares_host(model->nodes[replica], model->nodes[primary]))) {
        plan_repair_hand_replica(repair, replica, primary);
        return true;
    }
    if (!on_one_host || !spare_find_swap(model, shard, &own, &other))
        return error_set(repair->error,
            "no other shard can spare a replica that is able to synchronize with this primary: "
            "start an empty node%s, then run slotctl add HOST:PORT --to %s",
            on_one_host ? " on another host" : "", repair->finding->name);
    int others = model_find_id(model, &model->nodes[other]->primary);
    repair->plan->has_price = true;
    plan_note(repair->plan, "until the data is copied, %s has no replica%s",
        finding_node_name(model, others).text,
        recovery_saves_nothing(model->nodes[others])
            ? "; it has no persistence, so make a backup first"
            : "");
    plan_add_safety_save(repair->plan, model, others);
    plan_repair_hand_replica(repair, other, primary);
    plan_repair_hand_replica(repair, own, others);
    return true;
}

/* A replica that has all writes gets no new copy when it connects again. So it leaves the cluster,
 * which deletes its data, and comes back. */
static bool plan_repair_add_full_sync(
    struct plan *plan, const struct model *model, int replica, struct error *error)
{
    int primary = model_find_id(model, &model->nodes[replica]->primary);
    if (model->nodes[primary]->figures.busy_script[0] != '\0')
        return error_set(error, "%s can't send a copy of its data until its %s has ended",
            finding_node_name(model, primary).text, model->nodes[primary]->figures.busy_script);
    if (!spare_check_full_sync(model, replica, primary, error))
        return false;
    if (!guard_permits(model, &(struct guard_request){ GUARD_MEET }, error))
        return false;
    int node = plan_add_node(plan, model, replica), peer = plan_add_node(plan, model, primary);
    bool saves = plan_add_safety_save(plan, model, primary);
    plan_add_step(plan, PLAN_RESET, node, PLAN_NO_NODE);
    plan_add_step(plan, PLAN_MEET, node, peer);
    plan_add_step(plan, PLAN_AGREE, PLAN_NO_NODE, PLAN_NO_NODE);
    plan_add_step(plan, PLAN_REPLICATE, node, peer);
    plan_add_step(plan, PLAN_SYNC, node, peer);
    plan_note(plan, "%s deletes its keys, and can't take over until they are copied again%s",
        finding_node_name(model, replica).text,
        !saves && recovery_saves_nothing(model->nodes[primary])
            ? "; its primary saves nothing to disk"
            : "");
    plan_note_needed_replica(plan, model, replica);
    return true;
}

bool plan_repair_copy(const struct repair *repair)
{
    const struct model *model = repair->model;
    int replica = model_find_id(model, &repair->finding->node);
    if (replica == MODEL_NOBODY || (model_missing_keys(model, model->nodes[replica]) == 0 &&
                                       !model->nodes[replica]->has_diverged))
        return error_set(repair->error, "%s is no longer missing keys", repair->finding->name);
    return plan_repair_add_full_sync(repair->plan, model, replica, repair->error);
}

bool plan_full_sync(const struct model *model, int replica, struct plan *plan, struct error *error)
{
    *plan = (struct plan){
        .kind = PLAN_REPAIR, .seconds = -1, .finding = "replica-incomplete", .is_precaution = true
    };
    if (!plan_repair_add_full_sync(plan, model, replica, error))
        return false;
    plan_add_step(plan, PLAN_AGREE, PLAN_NO_NODE, PLAN_NO_NODE);
    plan_add_members(plan, model, false);
    return true;
}

bool plan_repair_login(const struct repair *repair)
{
    const struct model *model = repair->model;
    int replica = model_find_id(model, &repair->finding->node);
    int primary = replica != MODEL_NOBODY ? model_find_id(model, &model->nodes[replica]->primary)
                                          : MODEL_NOBODY;
    if (primary == MODEL_NOBODY || model->nodes[primary]->contact != MODEL_ANSWERED)
        return error_set(repair->error, "the primary of %s doesn't answer", repair->finding->name);
    int node = plan_add_node(repair->plan, model, replica);
    int peer = plan_add_node(repair->plan, model, primary);
    plan_add_step(repair->plan, PLAN_LOGIN, node, peer);
    plan_add_step(repair->plan, PLAN_SYNC, node, peer);
    plan_note(repair->plan, "run CONFIG REWRITE to keep the change after a restart");
    return true;
}
