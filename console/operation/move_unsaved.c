#include "console/operation/move_unsaved.h"
#include "common/memory.h"
#include "console/model/guard.h"
#include "console/operation/move_record.h"
#include <stdlib.h>

struct model_move move_unsaved_find(const struct model *model, const struct move_record *record)
{
    int target = model_find_id(model, &record->ids[MOVE_TARGET]);
    struct model_move move = { .moved_at = record->moved_at, .saves = record->target_saves };
    memcpy(move.run_id, record->before[MOVE_TARGET].run_id, sizeof move.run_id);
    for (unsigned s = 0; target != MODEL_NOBODY && s < SLOT_COUNT; s++)
        move.keys += model->slots[s].owner == target ? record->keys[s] : 0;
    if (move.keys > 0 && !guard_is_move_unsaved(model, target, &move))
        move.keys = 0;
    return move;
}

/* The record of an interrupted move lacks the number of snapshots, so the current one is stored. */
static void move_unsaved_count_saves(
    const struct model_node *target, struct move_record_file *file, struct move_record *record)
{
    if (record->target_saves >= 0 || model_node_is_migrating(target))
        return;
    record->target_saves =
        guard_count_begun_saves(target, target->figures.saves, target->figures.is_saving > 0);
    move_record_save_header(file, record);
}

static void move_unsaved_add(struct model_node *target, struct model_move move)
{
    int64_t keys = target->unsaved_move.keys + move.keys;
    if (move.keys > 0 && move.moved_at >= target->unsaved_move.moved_at)
        target->unsaved_move = move;
    target->unsaved_move.keys = keys;
}

void move_unsaved_update(struct model *model)
{
    char cursor[MOVE_RECORD_NAME_SIZE] = "";
    struct move_record *record = memory_alloc(sizeof *record);
    struct move_record_file *file;
    for (size_t i = 0; i < model->node_count; i++)
        model->nodes[i]->unsaved_move = (struct model_move){};
    while ((file = move_record_open_next(model, false, cursor, record)) != NULL) {
        int target = model_find_id(model, &record->ids[MOVE_TARGET]);
        if (target != MODEL_NOBODY && finding_has_figures(model->nodes[target])) {
            move_unsaved_count_saves(model->nodes[target], file, record);
            move_unsaved_add(model->nodes[target], move_unsaved_find(model, record));
        }
        move_record_close(file, false);
    }
    free(record);
}
