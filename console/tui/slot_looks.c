/* All of it comes from the model, except the slot that an operation of this dashboard is moving:
 * the model learns of that only with the next poll. */
#include "console/tui/slot_looks.h"

#include "console/model/open_slots.h"
#include "console/tui/app.h"
#include "console/tui/tasks.h"

static int16_t slot_looks_shard(const struct model *model, int node)
{
    int shard = node == MODEL_NOBODY ? -1 : model->nodes[node]->shard;
    return shard < 0 ? SLOTMAP_NO_SHARD : (int16_t)model->shards[shard].number;
}

void slot_looks_fill(struct tui *tui, struct slotmap_slot looks[SLOT_COUNT])
{
    const struct model *model = tui->model;
    unsigned moving = 0;
    int to = MODEL_NOBODY;
    bool quiet =
        tasks_running(tui->tasks) != NULL; /* nodes learn of a moved slot one after the other */
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        const struct model_slot *slot = &model->slots[s];
        int target = open_slots_named_target(slot);
        looks[s] = (struct slotmap_slot){ .shard = slot_looks_shard(model, slot->owner),
            .target = slot_looks_shard(model, target),
            .heat = SLOTMAP_NO_HEAT,
            .flags = (slot_set_has(&tui->marked_slots, s) ? SLOTMAP_MARKED : 0) |
                     (target != MODEL_NOBODY ? SLOTMAP_MOVING : 0) |
                     (slot->served ? 0 : SLOTMAP_UNSERVED) |
                     (slot->disputed && !quiet ? SLOTMAP_DISPUTED : 0) };
    }
    if (tasks_moving_slot(tui->tasks, &moving, &to)) {
        looks[moving].flags |= SLOTMAP_MOVING;
        looks[moving].target = slot_looks_shard(model, to);
    }
}
