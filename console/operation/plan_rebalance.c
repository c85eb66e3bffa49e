/* Plans which slots move so that each primary has its share of the slots, keys, bytes or load.
 * balance.c chooses them. */
#include "common/memory.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/model/slot_load.h"
#include "console/operation/balance.h"
#include "console/operation/interrupted.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_risks.h"
#include "console/operation/plan_text.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* All slots must have an owner that answers, and none may be open. */
static bool plan_rebalance_check(const struct model *model, struct error *error)
{
    char name[64];
    if (model->covered < SLOT_COUNT) {
        return error_set(error, "%u slots have no owner; slotctl check shows how to repair this",
            SLOT_COUNT - model->covered);
    }
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        int owner = model->slots[s].owner;
        if (open_slots_has(model, s)) {
            return error_set(error,
                "slot %u is open: it is being moved, or its move was interrupted. slotctl check "
                "shows how to finish the move",
                s);
        }
        if (model->slots[s].denied) {
            return error_set(error,
                "no node claims slot %u. Unless another program is moving it now, its keys may be "
                "lost: run slotctl check",
                s);
        }
        if (model_node_is_lost(model->nodes[owner])) {
            return error_set(error, "slot %u belongs to %s, which doesn't answer", s,
                model_node_name(model, owner, name, sizeof name));
        }
    }
    return true;
}

/* Differences are noise while the busiest primary stays below these rates: CPU time in microseconds
 * per second, and commands per second. */
enum { IDLE_LOAD = 10000, IDLE_OPERATIONS = 1000 };

static bool plan_rebalance_read_cpu(const struct model *model, int64_t *loads, struct error *error)
{
    char name[64];
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        struct slot_load load = slot_load_of(model, s);
        loads[s] = llroundf(load.cpu);
        if (load.cpu >= 0)
            continue;
        model_node_name(model, model->slots[s].owner, name, sizeof name);
        if (load.state == SLOT_LOAD_OFF)
            return error_set(error,
                "%s doesn't measure the load of its slots. To turn that on: slotctl config set "
                "cluster-slot-stats-enabled yes",
                name);
        if (load.state == SLOT_LOAD_COUNTED)
            return error_set(
                error, "slot %u moved during the measurement, or %s reset its counters", s, name);
        return error_set(error,
            "%s did not report the load of slot %u: either the slot has just changed owner, or "
            "the node doesn't support CLUSTER SLOT-STATS, which requires slotd, Valkey 8 or Redis "
            "8.2",
            name, s);
    }
    return true;
}

static bool plan_rebalance_is_idle(const struct balance *balance, double limit)
{
    for (size_t i = 0; i < balance->node_count; i++)
        if (balance->nodes[i].has >= limit)
            return false;
    return true;
}

static void plan_rebalance_note_scripts(const struct model *model, struct plan *plan)
{
    for (size_t i = 0; plan->by == PLAN_BY_LOAD && i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->slot_count > 0 && node->figures.version[0] != '\0' &&
            !model_node_is_slotd(node)) {
            plan_note(plan, "Redis and Valkey don't report the load of scripts without a #!lua "
                            "line, so it is left out");
            plan_note(
                plan, "these servers don't count commands per slot, so only CPU time is balanced");
            return;
        }
    }
}

/* Keys, bytes or CPU time of each slot. Without any, the slots themselves are spread. */
static bool plan_rebalance_read_loads(
    const struct model *model, struct plan *plan, int64_t *loads, struct error *error)
{
    int64_t sum = 0;
    if (plan->by == PLAN_BY_LOAD)
        return plan_rebalance_read_cpu(model, loads, error);
    for (unsigned s = 0; plan->by != PLAN_BY_SLOTS && s < SLOT_COUNT; s++) {
        loads[s] = plan->by == PLAN_BY_KEYS ? model->slot_keys[s] : model->slot_bytes[s];
        if (loads[s] == MODEL_KEYS_UNKNOWN)
            return error_set(
                error, "the %s of slot %u couldn't be counted", plan_measure_name(plan->by), s);
        sum += loads[s];
    }
    for (unsigned s = 0; sum == 0 && s < SLOT_COUNT; s++)
        loads[s] = 1;
    if (sum == 0 && plan->by != PLAN_BY_SLOTS) {
        plan->by = PLAN_BY_SLOTS;
        plan_note(plan, "there are no keys yet, so the plan balances by slot count instead");
    }
    return true;
}

static double plan_rebalance_weight(
    const struct model *model, const struct plan_rebalance_request *request, int node)
{
    for (size_t i = 0; i < request->weight_count; i++) {
        int named = model_find_id(model, &request->weights[i].node);
        if (plan_primary_of(model, named) == node)
            return request->weights[i].weight;
    }
    return 1;
}

static bool plan_rebalance_choose_nodes(const struct model *model,
    const struct plan_rebalance_request *request, struct balance_node *nodes, struct error *error)
{
    for (size_t i = 0; i < request->weight_count; i++)
        if (model_find_id(model, &request->weights[i].node) == MODEL_NOBODY)
            return error_set(
                error, "--weight: node %.8s has left the cluster", request->weights[i].node.text);
    double weights = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        /* Others still list a node for a moment after it has been reset for its removal. */
        bool has_left = node->view.line_count == 1 && node->slot_count == 0;
        nodes[i].takes_part =
            !node->replica && node_id_is_set(&node->id) && !model_node_is_lost(node) && !has_left;
        nodes[i].weight = plan_rebalance_weight(model, request, (int)i);
        weights += nodes[i].takes_part ? nodes[i].weight : 0;
    }
    return weights > 0 || error_set(error, "no primary is left to receive the slots");
}

/* Names slots that are larger than a node's share: no move can spread them. */
static void plan_rebalance_note_large_slots(
    const struct model *model, const struct balance *balance, struct plan *plan)
{
    enum { NOTED = 3 };
    unsigned count = 0;
    char name[64];
    double sum = 0, weights = 0;
    for (size_t i = 0; i < balance->node_count; i++) {
        sum += balance->nodes[i].takes_part ? balance->nodes[i].has : 0;
        weights += balance->nodes[i].takes_part ? balance->nodes[i].weight : 0;
    }
    for (unsigned s = 0; plan->by != PLAN_BY_SLOTS && s < SLOT_COUNT; s++) {
        int owner = balance->owners[s];
        double share = sum * balance->nodes[owner].weight / weights;
        if ((double)balance->loads[s] <= share || count++ >= NOTED)
            continue;
        struct buffer text = {};
        plan_text_write_load(plan, balance->loads[s], &text);
        buffer_append_text(&text, ", more than a node's share of ");
        plan_text_write_load(plan, (int64_t)share, &text);
        plan_note(plan, "slot %u alone has %.*s; it can't be split, so %s keeps it", s,
            (int)text.len, text.data, model_node_name(model, owner, name, sizeof name));
        buffer_free(&text);
    }
    if (count > NOTED)
        plan_note(plan, "the same applies to %u more slots", count - NOTED);
}

static void plan_rebalance_note_absent_nodes(
    const struct model *model, const struct balance *balance, struct plan *plan)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (!model->nodes[i]->replica && model_node_is_lost(model->nodes[i]) &&
            balance->nodes[i].weight > 0)
            plan_note(
                plan, "%s doesn't answer, so it gets no slots", finding_node_name(model, i).text);
}

/* A sample of keys can miss the few that are large. Then the node has much more than the
 * estimate. */
static void plan_rebalance_note_missed_keys(
    const struct model *model, const struct balance *balance, struct plan *plan)
{
    enum { SMALL = 1 << 20 };
    char name[64];
    struct format estimated, really;
    for (int i = 0; plan->by == PLAN_BY_BYTES && i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int64_t has = node->figures_at != 0 ? node->figures.dataset : -1;
        if (balance->nodes[i].takes_part && has > SMALL && has / 2 > balance->nodes[i].has &&
            slot_set_overlaps(&node->slots, &model->slots_sampled)) {
            plan_note(plan,
                "%s has %s of data, but the sample accounts for %s: it has large keys that the "
                "sample missed",
                model_node_name(model, i, name, sizeof name), format_bytes(&really, has),
                format_bytes(&estimated, (int64_t)balance->nodes[i].has));
        }
    }
}

static void plan_rebalance_add_moves(
    const struct model *model, const struct balance *balance, struct plan *plan)
{
    int count = (int)model->node_count;
    struct slot_set *given = memory_alloc((size_t)count * sizeof *given);
    for (int from = 0; from < count; from++) {
        memset(given, 0, (size_t)count * sizeof *given);
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (model->slots[s].owner == from && balance->owners[s] != from)
                slot_set_add(&given[balance->owners[s]], s);
        for (int to = 0; to < count; to++)
            if (!slot_set_is_empty(&given[to]))
                plan_add_move(plan, model, to, from, &given[to]);
    }
    free(given);
}

/* The loads of a node's slots before and after the moves. */
static void plan_rebalance_sum(const struct model *model, const struct balance *balance, int node,
    int64_t *before, int64_t *after)
{
    *before = *after = 0;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        *before += model->slots[s].owner == node ? balance->loads[s] : 0;
        *after += balance->owners[s] == node ? balance->loads[s] : 0;
    }
}

/* Records each node's load before and after. operations: NULL if they were not balanced. */
static void plan_rebalance_keep_loads(const struct model *model, const struct balance *balance,
    const struct balance *operations, struct plan *plan)
{
    for (size_t i = 0; i < plan->node_count; i++) {
        struct plan_node *kept = &plan->nodes[i];
        int node = model_find_id(model, &kept->id);
        plan_rebalance_sum(model, balance, node, &kept->load_before, &kept->load_after);
        if (operations != NULL)
            plan_rebalance_sum(
                model, operations, node, &kept->operations_before, &kept->operations_after);
        kept->weight = balance->nodes[node].weight;
    }
}

/* Returns whether the commands of all slots have been counted, and are enough to matter. */
static bool plan_rebalance_read_operations(
    const struct model *model, struct balance *operations, int64_t *loads)
{
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if ((loads[s] = llroundf(slot_load_of(model, s).operations)) < 0)
            return false;
    operations->loads = loads;
    balance_set_shares(operations);
    return !plan_rebalance_is_idle(operations, IDLE_OPERATIONS);
}

/* Spreads those kinds of load that matter. operations: NULL if they don't. */
static void plan_rebalance_spread_load(
    const struct balance *cpu, const struct balance *operations, unsigned most, struct plan *plan)
{
    struct balance kinds[BALANCE_KINDS_MAX];
    size_t count = 0;
    if (!plan_rebalance_is_idle(cpu, IDLE_LOAD))
        kinds[count++] = *cpu;
    if (operations != NULL)
        kinds[count++] = *operations;
    plan->distance = 0;
    for (size_t i = 0; i < count; i++)
        plan->distance = fmax(plan->distance, balance_distance(&kinds[i]));
    if (count == 0)
        plan_note(plan, "the slots of each primary account for less than 1 %% of a CPU");
    else if (plan->distance > plan->threshold)
        balance_run_heaviest(kinds, count, plan->threshold / 2, most);
}

static void plan_rebalance_with(
    const struct model *model, struct balance *balance, unsigned most_moves, struct plan *plan)
{
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        balance->owners[s] = model->slots[s].owner;
    balance_set_shares(balance);
    plan->distance = balance_distance(balance);
    plan_rebalance_note_absent_nodes(model, balance, plan);
    plan_rebalance_note_missed_keys(model, balance, plan);
    bool by_load = plan->by == PLAN_BY_LOAD;
    bool idle = by_load && plan_rebalance_is_idle(balance, IDLE_LOAD);
    int64_t *calls = memory_alloc(SLOT_COUNT * sizeof *calls);
    struct balance second = *balance;
    second.nodes = memory_copy(balance->nodes, balance->node_count * sizeof *second.nodes);
    const struct balance *operations =
        by_load && plan_rebalance_read_operations(model, &second, calls) ? &second : NULL;
    if (by_load)
        plan_rebalance_spread_load(balance, operations, most_moves, plan);
    else if (plan->distance > plan->threshold)
        balance_run(balance, plan->by == PLAN_BY_SLOTS ? 0 : plan->threshold / 2);
    plan_add_members(plan, model, true);
    plan_rebalance_add_moves(model, balance, plan);
    plan_rebalance_note_scripts(model, plan);
    if (!idle)
        plan_rebalance_note_large_slots(model, balance, plan);
    plan_finish_moves(plan, model);
    plan_rebalance_keep_loads(model, balance, operations, plan);
    free(second.nodes);
    free(calls);
}

/* An emptied node becomes a replica. If its weight applied to the shard that it has joined, a
 * repeated or concurrent command would empty that shard, too. */
static bool plan_rebalance_check_emptied(
    const struct model *model, const struct plan_rebalance_request *request, struct error *error)
{
    for (size_t i = 0; i < request->weight_count; i++) {
        int named = model_find_id(model, &request->weights[i].node);
        if (request->weights[i].weight == 0 && named != MODEL_NOBODY &&
            model->nodes[named]->replica)
            return error_set(error,
                "--weight: %s is a replica, and has no slots. To empty its shard, name its primary",
                finding_node_name(model, named).text);
    }
    return true;
}

bool plan_rebalance(const struct model *model, const struct plan_rebalance_request *request,
    struct plan *plan, struct error *error)
{
    *plan = (struct plan){
        .kind = PLAN_REBALANCE, .seconds = -1, .by = request->by, .threshold = request->threshold
    };
    int64_t *loads = memory_alloc(SLOT_COUNT * sizeof *loads);
    int *owners = memory_alloc(SLOT_COUNT * sizeof *owners);
    struct balance balance = { .loads = loads, .owners = owners, .node_count = model->node_count };
    balance.nodes = memory_alloc_zeroed(model->node_count, sizeof *balance.nodes);
    /* A rebalance replaces an interrupted one, and thus the only record of its lost target. */
    bool good = plan_rebalance_check(model, error) &&
                interrupted_check_lost_target(model, interrupted_find_lost_target(model), error) &&
                plan_rebalance_check_emptied(model, request, error) &&
                plan_rebalance_read_loads(model, plan, loads, error) &&
                plan_rebalance_choose_nodes(model, request, balance.nodes, error);
    if (good)
        plan_rebalance_with(model, &balance, request->most_moves, plan);
    free(loads);
    free(owners);
    free(balance.nodes);
    return good && plan_risks_check_moves(plan, model, error);
}

/* --- texts --- */

static void plan_rebalance_write_summary(const struct plan *plan, struct buffer *out)
{
    const char *what = plan_measure_name(plan->by);
    unsigned count = plan_slot_count(plan), primaries = 0;
    if (count == 0 && plan->distance <= plan->threshold) {
        buffer_printf(out, "nothing to do: the %s %s already balanced", what,
            plan->by == PLAN_BY_LOAD ? "is" : "are");
        if (plan->distance >= 0.05)
            buffer_printf(out, ", within %.1f %%; --threshold 0 makes it exact", plan->distance);
        return;
    }
    if (count == 0) {
        buffer_printf(out, "nothing to do: no move would spread the %s more evenly", what);
        return;
    }
    for (size_t i = 0; i < plan->node_count; i++)
        primaries += plan->nodes[i].primary && plan->nodes[i].weight > 0;
    buffer_printf(out, "balance the %s across %u primar%s: %u slot%s move%s", what, primaries,
        primaries == 1 ? "y" : "ies", count, count == 1 ? "" : "s", count == 1 ? "s" : "");
    plan_text_write_keys(plan_key_count(plan), plan_byte_count(plan), out);
}

static void plan_rebalance_write_command(const struct plan *plan, struct buffer *out)
{
    const char *before = " --weight ";
    buffer_append_text(out, "rebalance");
    if (plan->by != PLAN_BY_SLOTS)
        buffer_printf(out, " --by %s", plan_measure_name(plan->by));
    for (size_t i = 0; i < plan->node_count; i++) {
        if (plan->nodes[i].primary && plan->nodes[i].weight != 1) {
            buffer_printf(out, "%s%s=%g", before, plan->nodes[i].id.text, plan->nodes[i].weight);
            before = ",";
        }
    }
    if (plan->threshold != (plan->by == PLAN_BY_LOAD ? PLAN_LOAD_THRESHOLD : PLAN_THRESHOLD))
        buffer_printf(out, " --threshold %g", plan->threshold);
    buffer_append_text(out, plan->eviction == PLAN_EVICTION_ACCEPTED ? " --accept-loss" : "");
}

const struct plan_texts plan_rebalance_texts = { "rebalance", plan_rebalance_write_summary,
    plan_rebalance_write_command };
