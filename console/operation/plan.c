/* Plans as values: freeing, copying and counting. plan_text.c shows them. */
#include "console/operation/plan.h"
#include "common/memory.h"
#include <stdlib.h>

const struct plan_step *plan_find_step(const struct plan *plan, enum plan_step_kind kind)
{
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == kind)
            return &plan->steps[i];
    return NULL;
}

void plan_free(struct plan *plan)
{
    for (size_t i = 0; i < plan->step_count; i++)
        free(plan->steps[i].slots);
    free(plan->steps);
    free(plan->nodes);
    *plan = (struct plan){};
}

void plan_copy(struct plan *to, const struct plan *from)
{
    *to = *from;
    to->node_capacity = from->node_count;
    to->step_capacity = from->step_count;
    to->nodes = memory_copy(from->nodes, from->node_count * sizeof *from->nodes);
    to->steps = memory_copy(from->steps, from->step_count * sizeof *from->steps);
    for (size_t i = 0; i < to->step_count; i++)
        if (from->steps[i].slots != NULL)
            to->steps[i].slots = memory_copy(from->steps[i].slots, sizeof *from->steps[i].slots);
}

void plan_moved_slots(const struct plan *plan, struct slot_set *slots)
{
    *slots = (struct slot_set){};
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == PLAN_MOVE)
            slot_set_add_all(slots, plan->steps[i].slots);
}

struct slot_set plan_named_slots(const struct plan *plan)
{
    struct slot_set slots = {};
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].slots != NULL)
            slot_set_add_all(&slots, plan->steps[i].slots);
    return slots;
}

bool plan_node_has_restarted(const struct plan_node *node, struct bytes run_id)
{
    return node->run_id[0] != '\0' && run_id.len > 0 && !bytes_is(run_id, node->run_id);
}

bool plan_moves_keys_of(const struct plan *plan, int node)
{
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->kind == PLAN_MOVE && (step->node == node || step->peer == node))
            return true;
    }
    return false;
}

struct slot_set plan_leaving_slots(const struct plan *plan, int node)
{
    struct slot_set slots = {};
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->kind == PLAN_MOVE && step->peer == node && !step->left_behind)
            slot_set_add_all(&slots, step->slots);
    }
    return slots;
}

unsigned plan_slot_count(const struct plan *plan)
{
    unsigned count = 0;
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == PLAN_MOVE)
            count += slot_set_count(plan->steps[i].slots);
    return count;
}

int64_t plan_key_count(const struct plan *plan)
{
    int64_t sum = 0;
    for (size_t i = 0; i < plan->step_count; i++) {
        if (plan->steps[i].kind == PLAN_MOVE) {
            if (plan->steps[i].keys < 0)
                return -1;
            sum += plan->steps[i].keys;
        }
    }
    return sum;
}

int64_t plan_byte_count(const struct plan *plan)
{
    int64_t sum = 0;
    for (size_t i = 0; i < plan->step_count; i++) {
        if (plan->steps[i].kind == PLAN_MOVE) {
            if (plan->steps[i].bytes < 0)
                return -1;
            sum += plan->steps[i].bytes;
        }
    }
    return sum;
}

int64_t plan_load_before(const struct plan *plan, const struct plan_node *node)
{
    return plan->by == PLAN_BY_SLOTS ? node->slots_before : node->load_before;
}

int64_t plan_load_after(const struct plan *plan, const struct plan_node *node)
{
    return plan->by == PLAN_BY_SLOTS ? node->slots_after : node->load_after;
}

const char *plan_measure_name(enum plan_measure measure)
{
    static const char *const names[] = { "slots", "keys", "bytes", "load" };
    return names[measure];
}

int plan_find_node(const struct plan *plan, const struct node_id *id)
{
    for (size_t i = 0; i < plan->node_count; i++)
        if (node_id_equal(&plan->nodes[i].id, id))
            return (int)i;
    return PLAN_NO_NODE;
}
