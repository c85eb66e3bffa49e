/* A reshard moves slots one by one. To log a thousand of them as one event, moves between the same
 * two shards are batched. They are logged when no more have been seen for QUIET_MS, or when slots
 * move between two other shards. */
#include "console/model/moves.h"

#include "common/memory.h"
#include "console/model/format.h"
#include <stdio.h>
#include <stdlib.h>

enum { QUIET_MS = 2000, NO_SHARD = -1 };

struct model_pending_moves {
    int owners[SLOT_COUNT]; /* numbers of the shards that owned the slots before the merge */
    bool remembered;        /* owners is filled */
    int from, to;           /* numbers of the shards of the moves that aren't logged yet */
    struct slot_set slots;
    unsigned count;
    int64_t last, wall; /* when the last of them was seen, by both clocks */
};

/* Sets the shard number of each slot's owner. */
static void moves_list_owners(const struct model *model, int shards[SLOT_COUNT])
{
    int owner = MODEL_NOBODY, number = NO_SHARD;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        if (model->slots[s].owner != owner) {
            owner = model->slots[s].owner;
            int shard = owner != MODEL_NOBODY ? model->nodes[owner]->shard : -1;
            number = shard >= 0 ? (int)model->shards[shard].number : NO_SHARD;
        }
        shards[s] = number;
    }
}

void model_moves_remember_owners(struct model *model)
{
    if (model->pending_moves == NULL)
        model->pending_moves = memory_alloc_zeroed(1, sizeof *model->pending_moves);
    if (model->covered == 0 && model->rounds == 0)
        return; /* the first owners seen don't count as moves */
    struct model_pending_moves *pending = model->pending_moves;
    moves_list_owners(model, pending->owners);
    pending->remembered = true;
}

static void moves_name_shard(const struct model *model, int number, char *out, size_t size)
{
    snprintf(out, size, "%s", number == NO_SHARD ? "no shard" : "an emptied shard");
    for (size_t i = 0; i < model->shard_count; i++) {
        const struct model_shard *shard = &model->shards[i];
        if ((int)shard->number == number) {
            char name[64] = "?";
            if (shard->primary != MODEL_NOBODY)
                model_node_name(model, shard->primary, name, sizeof name);
            snprintf(out, size, "%s %s", shard->letter, name);
        }
    }
}

static void moves_log_pending(struct model *model)
{
    struct model_pending_moves *pending = model->pending_moves;
    if (pending->count == 0)
        return;
    char from[80], to[80];
    struct buffer ranges = {};
    moves_name_shard(model, pending->from, from, sizeof from);
    moves_name_shard(model, pending->to, to, sizeof to);
    format_ranges(&pending->slots, 6, &ranges);
    model_log_add(&model->log, pending->wall, MODEL_EVENT_SLOTS,
        pending->to == NO_SHARD ? MODEL_BAD : MODEL_NEUTRAL, "%u slot%s moved from %s to %s: %.*s",
        pending->count, pending->count == 1 ? "" : "s", from, to, (int)ranges.len, ranges.data);
    buffer_free(&ranges);
    memset(&pending->slots, 0, sizeof pending->slots);
    pending->count = 0;
}

void model_moves_log(struct model *model, int64_t now, int64_t wall)
{
    struct model_pending_moves *pending = model->pending_moves;
    if (pending == NULL || !pending->remembered)
        return;
    pending->remembered = false;
    int owners[SLOT_COUNT];
    moves_list_owners(model, owners);
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        int from = pending->owners[s], to = owners[s];
        if (from == to)
            continue;
        if (pending->count > 0 && (pending->from != from || pending->to != to))
            moves_log_pending(model);
        if (!slot_set_has(&pending->slots, s)) {
            slot_set_add(&pending->slots, s);
            pending->count++;
        }
        pending->from = from;
        pending->to = to;
        pending->last = now;
        pending->wall = wall;
    }
    if (now - pending->last >= QUIET_MS)
        moves_log_pending(model);
}

void model_moves_free(struct model_pending_moves *pending)
{
    free(pending);
}
