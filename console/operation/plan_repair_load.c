/* Repairs that move slots because one primary has more to do, or more data, than the others. It
 * gives the others enough slots to bring it down to their resulting average, which needs no key
 * count. */
#include "console/model/findings.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_repair.h"
#include "console/operation/plan_risks.h"
#include <math.h>

enum { MEMORY_FULL_PERCENT = 80 /* of maxmemory: with more, the move would not help for long */ };

bool plan_repair_load(const struct repair *repair)
{
    struct plan_rebalance_request request = { .by = PLAN_BY_SLOTS, .threshold = PLAN_THRESHOLD };
    if (!plan_rebalance(repair->model, &request, repair->plan, repair->error))
        return false;
    return repair->plan->step_count > 0 ||
           error_set(repair->error,
               "all primaries have the same number of slots, so a few slots cause the load");
}

static bool plan_repair_can_take(const struct model_node *node)
{
    return node->slot_count > 0 && node->contact == MODEL_ANSWERED && !model_node_is_lost(node);
}

/* The mean of all primaries that can take slots. */
static double plan_repair_mean(
    const struct model *model, double (*load_of)(const struct model_node *node))
{
    double sum = 0;
    unsigned count = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        if (plan_repair_can_take(model->nodes[i])) {
            sum += load_of(model->nodes[i]);
            count++;
        }
    }
    return count > 0 ? sum / count : 0;
}

/* Moves `count` of these slots of a node. The further another primary is below the mean, the more
 * it gets. */
static void plan_repair_give_slots(const struct repair *repair, int from,
    const struct slot_set *slots, unsigned count, double (*load_of)(const struct model_node *node))
{
    const struct model *model = repair->model;
    double mean = plan_repair_mean(model, load_of), lacking = 0;
    for (int i = 0; i < (int)model->node_count; i++)
        if (i != from && plan_repair_can_take(model->nodes[i]))
            lacking += fmax(mean - load_of(model->nodes[i]), 0);
    unsigned slot = 0;
    for (int i = 0; lacking > 0 && count > 0 && i < (int)model->node_count; i++) {
        double lacks = fmax(mean - load_of(model->nodes[i]), 0);
        if (i == from || !plan_repair_can_take(model->nodes[i]) || lacks <= 0)
            continue;
        unsigned part = (unsigned)lround(count * fmin(lacks / lacking, 1));
        struct slot_set given = {};
        for (unsigned taken = 0; taken < part && slot < SLOT_COUNT; slot++) {
            if (slot_set_has(slots, slot)) {
                slot_set_add(&given, slot);
                taken++;
            }
        }
        if (!slot_set_is_empty(&given))
            plan_add_move(repair->plan, model, i, from, &given);
        count -= part;
        lacking -= lacks;
    }
    plan_finish_moves(repair->plan, model);
    plan_add_step(repair->plan, PLAN_AGREE, PLAN_NO_NODE, PLAN_NO_NODE);
    plan_add_members(repair->plan, model, false);
}

/* --- a slot that keeps its node busy --- */

static double plan_repair_ops(const struct model_node *node)
{
    return node->ops;
}

bool plan_repair_hot_slot(const struct repair *repair)
{
    const struct model *model = repair->model;
    int index = model_find_id(model, &repair->finding->node);
    unsigned hot = 0, percent = 0;
    if (index == MODEL_NOBODY || !plan_repair_can_take(model->nodes[index]))
        return error_set(repair->error, "%s no longer has slots", repair->finding->name);
    const struct model_node *node = model->nodes[index];
    percent = finding_hottest_slot(model, node, &hot);
    double more = node->ops - plan_repair_mean(model, plan_repair_ops);
    double others = node->ops * (100 - percent) / 100;
    struct slot_set slots = node->slots;
    slot_set_remove(&slots, hot);
    unsigned count = slot_set_count(&slots);
    if (more < others)
        count = more > 0 ? (unsigned)(count * more / others) : 0;
    if (count == 0)
        return error_set(repair->error,
            "%s is no busier than the other primaries. Keys with the same {tag} share a slot: use "
            "more tags",
            repair->finding->name);
    plan_repair_give_slots(repair, index, &slots, count, plan_repair_ops);
    plan_note(repair->plan,
        "slot %u stays on %s, which will carry less load from other slots. Keys with the same "
        "{tag} share a slot: more tags would spread them",
        hot, repair->finding->name);
    return plan_risks_check_moves(repair->plan, repair->model, repair->error);
}

/* --- a full node on a host with no memory to spare --- */

static double plan_repair_memory(const struct model_node *node)
{
    return (double)finding_counted_memory(node);
}

bool plan_repair_share_memory(const struct repair *repair)
{
    const struct model *model = repair->model;
    int index = model_find_id(model, &repair->finding->node);
    const struct model_node *full = model->nodes[index];
    double mean = plan_repair_mean(model, plan_repair_memory);
    double more = plan_repair_memory(full) - mean, data = (double)full->figures.dataset;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int64_t most = node->figures.memory_max;
        if (plan_repair_can_take(node) && most > 0 &&
            mean * 100 > (double)most * MEMORY_FULL_PERCENT)
            return false;
    }
    unsigned count = data > 0 ? (unsigned)(full->slot_count * fmin(more / data, 1)) : 0;
    if (more <= 0 || count == 0)
        return false;
    plan_repair_give_slots(repair, index, &full->slots, count, plan_repair_memory);
    plan_note(repair->plan,
        "the host of %s doesn't have enough memory to raise maxmemory, but other primaries have "
        "room",
        repair->finding->name);
    return repair->plan->step_count > 0 &&
           plan_risks_check_moves(repair->plan, model, repair->error);
}
