/* Repairs of a node's place in the cluster: a failover, a new config epoch, and CLUSTER MEET. */
#include "common/memory.h"
#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/findings.h"
#include "console/model/guard.h"
#include "console/model/majority.h"
#include "console/model/model.h"
#include "console/model/recovery_text.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_failover.h"
#include "console/operation/plan_repair.h"

/* Without a majority of the primaries, the replica couldn't be elected. */
bool plan_repair_failover(const struct repair *repair)
{
    const struct model *model = repair->model;
    int replica = model_find_id(model, &repair->finding->repair_node),
        primary = model_find_id(model, &repair->finding->node);
    char why[480];
    if (replica == MODEL_NOBODY || primary == MODEL_NOBODY)
        return error_set(repair->error, "one of the two nodes is gone");
    if (majority_endangers_others(model, primary, repair->accepted.slots, repair->error))
        return false;
    struct recovery recovery = recovery_find(model, primary, replica);
    text_print(why, sizeof why, "%s%s%s%s%s",
        recovery.strays > 0 ? recovery_describe_strays(model, &recovery).text : "",
        recovery.strays > 0 ? "; " : "",
        recovery.drops_keys ? capacity_advise_on_promotion(model, replica).text : "",
        recovery.drops_keys ? "; " : "", recovery_describe_loss(model, primary, &recovery).text);
    struct finding_text alternative = recovery_describe_alternative(model, primary, &recovery);
    size_t len = strlen(why), room = sizeof why - len;
    text_print(why + len, room, ": %s",
        strlen(alternative.text) + strlen(": ") < room ? alternative.text : "see slotctl check");
    if (!recovery.is_harmless && !plan_repair_may_lose(repair, why))
        return false;
    int rival = majority_find_cut_off_replica(model, primary);
    if (rival != MODEL_NOBODY &&
        !plan_repair_may_lose(repair, majority_describe_rival(model, rival).text))
        return false;
    bool loses = repair->plan->loses_keys || majority_endangers_others(model, primary, NULL, NULL);
    bool possible = plan_failover_lossy(model, replica,
        recovery.can_be_elected ? PLAN_FAILOVER_FORCE : PLAN_FAILOVER_TAKEOVER, RECOVERY_NO_COPY,
        repair->plan, repair->error);
    repair->plan->loses_keys = loses;
    return possible;
}

static bool plan_repair_check_claims(const struct repair *repair, struct guard_request request)
{
    struct finding_text risk = guard_describe_claims(repair->model, &request);
    if (risk.text[0] == '\0')
        return true;
    request.accepted = repair->accepted.slots;
    if (!guard_permits(repair->model, &request, repair->error))
        return false;
    plan_note(repair->plan, "%s", risk.text);
    repair->plan->loses_keys = true;
    repair->plan->accepted = *request.accepted;
    return true;
}

bool plan_repair_epoch(const struct repair *repair)
{
    int node = model_find_id(repair->model, &repair->finding->repair_node);
    if (node == MODEL_NOBODY || model_node_is_lost(repair->model->nodes[node]))
        return error_set(repair->error, "the node doesn't answer");
    const struct slot_set *slots = repair->finding->slots;
    if (!guard_check_new_epoch(repair->model, node, slots, repair->error) ||
        !plan_repair_check_claims(repair,
            (struct guard_request){ .action = GUARD_RAISE_EPOCH, .node = node, .claimed = slots }))
        return false;
    int bumped = plan_add_node(repair->plan, repair->model, node);
    struct plan_step *step = plan_add_step(repair->plan, PLAN_BUMP_EPOCH, bumped, PLAN_NO_NODE);
    step->slots = slots != NULL ? memory_copy(slots, sizeof *slots) : NULL;
    return true;
}

static bool plan_repair_is_unknown(const struct model *model, int from, int about)
{
    int64_t age;
    enum model_opinion opinion = model_opinion(model, from, about, &age);
    return opinion == MODEL_THINKS_NOTHING || opinion == MODEL_THINKS_HANDSHAKE;
}

const char plan_repair_meet_caveat[] =
    "for 60 seconds after CLUSTER FORGET, Valkey and Redis 7.2 or later drop the node again "
    "whenever it rejoins; in that case, repeat the repair after a minute";

bool plan_repair_meet(const struct repair *repair)
{
    const struct model *model = repair->model;
    int stranger = model_find_id(model, &repair->finding->repair_node);
    if (stranger == MODEL_NOBODY || model_node_is_lost(model->nodes[stranger]))
        return error_set(repair->error, "the node doesn't answer");
    if (!plan_repair_check_claims(repair, (struct guard_request){ .action = GUARD_MEET }))
        return false;
    int primary = plan_primary_of(model, stranger);
    if (primary != MODEL_NOBODY && model->nodes[primary]->slot_count > 0 &&
        model_node_is_lost(model->nodes[primary]) &&
        (model_is_forgotten(model, stranger) ||
            recovery_find(model, primary, stranger).copy != RECOVERY_FULL_COPY))
        return error_set(repair->error,
            "once the other nodes know %s, they could elect it even if its data is stale. First "
            "recover its primary %s, as slotctl check advises",
            finding_node_name(model, stranger).text, finding_node_name(model, primary).text);
    if (!majority_permits_votes(model, stranger, repair->error))
        return false;
    int node = plan_add_node(repair->plan, model, stranger);
    for (int i = 0; i < (int)model->node_count; i++)
        if (i != stranger && model->nodes[i]->member && !model_node_is_lost(model->nodes[i]) &&
            (plan_repair_is_unknown(model, stranger, i) ||
                plan_repair_is_unknown(model, i, stranger)))
            plan_add_step(repair->plan, PLAN_MEET, node, plan_add_node(repair->plan, model, i));
    bool may_drop = false;
    for (size_t i = 0; i < model->node_count; i++)
        may_drop |= !model_node_is_slotd(model->nodes[i]);
    if (may_drop)
        plan_note(repair->plan, "%s", plan_repair_meet_caveat);
    return true;
}
