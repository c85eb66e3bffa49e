#include "console/operation/move_unsaved.h"
#include "common/memory.h"
#include "console/model/guard.h"
#include "console/operation/move_record.h"
#include <stdlib.h>

/* Adds the record to its target. False: that node has saved the keys, or no longer has them. */
static bool move_unsaved_add(struct model *model, const struct move_record *record)
{
    int index = model_find_id(model, &record->ids[MOVE_TARGET]);
    if (index == MODEL_NOBODY)
        return false;
    struct model_node *target = model->nodes[index];
    struct model_move move = { .moved_at = record->moved_at, .saves = record->target_saves };
    memcpy(move.run_id, record->before[MOVE_TARGET].run_id, sizeof move.run_id);
    if (!finding_has_figures(target))
        return true;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        move.keys += model->slots[s].owner == index ? record->keys[s] : 0;
    if (!guard_is_move_unsaved(model, index, &move))
        return false;
    int64_t keys = target->unsaved_move.keys + move.keys;
    if (move.moved_at >= target->unsaved_move.moved_at)
        target->unsaved_move = move;
    target->unsaved_move.keys = keys;
    return true;
}

void move_unsaved_update(struct model *model)
{
    char cursor[MOVE_RECORD_NAME_SIZE] = "";
    struct move_record *record = memory_alloc(sizeof *record);
    struct move_record_file *file;
    for (size_t i = 0; i < model->node_count; i++)
        model->nodes[i]->unsaved_move = (struct model_move){ 0 };
    while ((file = move_record_open_next(model, false, cursor, record)) != NULL)
        move_record_close(file, !move_unsaved_add(model, record) && record->status.is_settled);
    free(record);
}
