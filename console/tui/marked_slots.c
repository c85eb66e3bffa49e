/* When slots are marked their keys are counted, for the status line and for plans. */
#include "console/tui/marked_slots.h"

#include "console/model/format.h"
#include "console/model/key_count.h"
#include "console/tui/app.h"
#include "console/tui/key_counter.h"
#include <stdio.h>

enum { MARKED_COUNT_AGE_MS = 10000, MARKED_RANGES_SHOWN = 2 };

static void marked_slots_changed(struct tui *tui)
{
    key_counter_request(tui->key_counter, &tui->marked_slots, false, MARKED_COUNT_AGE_MS);
    tui_redraw(tui);
}

void marked_slots_add(struct tui *tui, const struct slot_set *slots)
{
    slot_set_add_all(&tui->marked_slots, slots);
    marked_slots_changed(tui);
}

void marked_slots_add_range(struct tui *tui, unsigned first, unsigned last)
{
    slot_set_add_range(&tui->marked_slots, first, last);
    marked_slots_changed(tui);
}

void marked_slots_remove(struct tui *tui, const struct slot_set *slots)
{
    slot_set_subtract(&tui->marked_slots, slots);
    tui_redraw(tui);
}

void marked_slots_clear(struct tui *tui)
{
    memset(&tui->marked_slots, 0, sizeof tui->marked_slots);
    tui_redraw(tui);
}

void marked_slots_add_shard(struct tui *tui, int shard)
{
    const struct model *model = tui->model;
    if (shard < 0 || (size_t)shard >= model->shard_count)
        return;
    int primary = model->shards[shard].primary;
    if (primary != MODEL_NOBODY)
        marked_slots_add(tui, &model->nodes[primary]->slots);
}

void marked_slots_describe(struct tui *tui, char *out, size_t size, int room)
{
    unsigned count = slot_set_count(&tui->marked_slots), asked = 0, answered = 0;
    out[0] = '\0';
    if (count == 0)
        return;
    struct buffer ranges = {};
    format_ranges(&tui->marked_slots, MARKED_RANGES_SHOWN, &ranges);
    buffer_terminate(&ranges);
    int64_t keys = model_key_count_sum(tui->model, &tui->marked_slots);
    struct format number;
    char figure[FORMAT_MAX + 16] = "";
    if (keys >= 0)
        snprintf(figure, sizeof figure, "  %s", format_keys(&number, keys));
    else if (key_counter_progress(tui->key_counter, &asked, &answered))
        snprintf(figure, sizeof figure, "  counting");
    const char *plural = count == 1 ? "" : "s";
    int len = snprintf(out, size, "marked %u slot%s  %s%s", count, plural, ranges.data, figure);
    if (len > room)
        snprintf(out, size, "marked %u slot%s%s", count, plural, figure);
    buffer_free(&ranges);
}
