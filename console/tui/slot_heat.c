/* A figure is a row of the table below. The scale goes from 0 to the highest figure that a slot has
 * now. */
#include "console/tui/slot_heat.h"

#include "console/model/format.h"
#include "console/model/slot_load.h"
#include "console/tui/app.h"
#include "console/tui/key_counter.h"
#include "console/tui/past.h"
#include <stdio.h>

/* Without CLUSTER SLOT-STATS, keys are counted slot by slot, and memory is estimated with MEMORY
 * USAGE of some keys of each slot. That is more work for the nodes, so it isn't done as often. */
enum { KEYS_AGE_MS = 15000, MEMORY_AGE_MS = 60000 };

static double slot_heat_keys(const struct model *model, unsigned slot)
{
    return model->slot_keys[slot];
}

static double slot_heat_memory(const struct model *model, unsigned slot)
{
    return (double)model->slot_bytes[slot];
}

static double slot_heat_cpu(const struct model *model, unsigned slot)
{
    return slot_load_of(model, slot).cpu;
}

static double slot_heat_traffic(const struct model *model, unsigned slot)
{
    return slot_load_of(model, slot).bytes;
}

static const char *slot_heat_write_keys(struct format *out, double keys)
{
    return format_count(out, (int64_t)keys);
}

static const char *slot_heat_write_bytes(struct format *out, double bytes)
{
    return format_bytes(out, (int64_t)bytes);
}

static const struct slot_heat_row {
    const char *word, *title, *unit;                          /* unit: after the written figure */
    double (*read)(const struct model *model, unsigned slot); /* below 0: not known */
    const char *(*write)(struct format *out, double figure);
    bool load; /* a figure of slot_load.h */
} slot_heat_rows[SLOT_HEAT_COUNT] = {
    [SLOT_HEAT_OWNER] = { "by owner" },
    [SLOT_HEAT_KEYS] = { "by keys", "keys per slot", "", slot_heat_keys, slot_heat_write_keys },
    [SLOT_HEAT_MEMORY] = { "by memory", "memory per slot", "", slot_heat_memory,
        slot_heat_write_bytes },
    [SLOT_HEAT_CPU] = { "by CPU", "CPU time per slot", "/s", slot_heat_cpu, format_latency, true },
    [SLOT_HEAT_TRAFFIC] = { "by traffic", "traffic per slot", "/s", slot_heat_traffic,
        slot_heat_write_bytes, true },
};

/* Replaces CPU time if no node tracks that. */
static const struct slot_heat_row slot_heat_sampled = { "by CPU",
    "commands per slot, estimated from a sample", "/s", slot_load_commands, format_short, true };

static const struct slot_heat_row *slot_heat_find_row(
    const struct model *model, enum slot_heat heat)
{
    bool sampled = false;
    for (unsigned s = 0; heat == SLOT_HEAT_CPU && s < SLOT_COUNT; s++) {
        if (slot_load_of(model, s).state == SLOT_LOAD_COUNTED)
            return &slot_heat_rows[heat];
        sampled |= slot_load_commands(model, s) > 0;
    }
    return sampled ? &slot_heat_sampled : &slot_heat_rows[heat];
}

const char *slot_heat_word(enum slot_heat heat)
{
    return slot_heat_rows[heat].word;
}

void slot_heat_ask(struct tui *tui, enum slot_heat heat)
{
    struct slot_set all = {};
    slot_set_add_range(&all, 0, SLOT_COUNT - 1);
    if (heat == SLOT_HEAT_KEYS)
        key_counter_request(tui->key_counter, &all, false, KEYS_AGE_MS);
    else if (heat == SLOT_HEAT_MEMORY)
        key_counter_request(tui->key_counter, &all, true, MEMORY_AGE_MS);
    else if (slot_heat_rows[heat].load)
        key_counter_request_loads(tui->key_counter);
}

/* The slot with the highest figure; -1: no figure is known. *complete: the figures of all served
 * slots are known. */
static int slot_heat_find_most(
    const struct model *model, const struct slot_heat_row *row, bool *complete)
{
    int most = -1;
    *complete = true;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        double figure = row->read(model, s);
        if (figure < 0)
            *complete &= !model->slots[s].served;
        else if (most < 0 || figure > row->read(model, (unsigned)most))
            most = (int)s;
    }
    return most;
}

void slot_heat_fill(const struct tui *tui, enum slot_heat heat, struct slotmap_slot *looks)
{
    const struct slot_heat_row *row = slot_heat_find_row(tui->model, heat);
    bool complete;
    int most = heat == SLOT_HEAT_OWNER ? -1 : slot_heat_find_most(tui->model, row, &complete);
    if (most < 0)
        return;
    double highest = row->read(tui->model, (unsigned)most);
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        double figure = row->read(tui->model, s);
        if (figure == 0)
            looks[s].heat = 0;
        else if (figure > 0) /* a nonzero figure is never shown as zero */
            looks[s].heat = (int8_t)(THEME_HEAT_STEP +
                                     figure / highest * (THEME_HEAT_LEVELS - THEME_HEAT_STEP - 1));
    }
}

/* What isn't known, and why. */
static void slot_heat_draw_missing(
    const struct model *model, const struct slot_heat_row *row, struct area line, int col)
{
    unsigned states[SLOT_LOAD_COUNTED + 1] = {};
    char text[100] = "";
    for (unsigned s = 0; row->load && s < SLOT_COUNT; s++)
        if (model->slots[s].served)
            states[slot_load_of(model, s).state]++;
    if (row == &slot_heat_sampled)
        snprintf(text, sizeof text, "only busy nodes are sampled");
    else if (states[SLOT_LOAD_OFF] > 0)
        snprintf(text, sizeof text, "unknown for %u slots: cluster-slot-stats-enabled is off",
            states[SLOT_LOAD_OFF]);
    else if (states[SLOT_LOAD_NOT_TOLD] > 0)
        snprintf(text, sizeof text, "unknown for %u slots: no CLUSTER SLOT-STATS",
            states[SLOT_LOAD_NOT_TOLD]);
    else if (row->load)
        snprintf(text, sizeof text, "measuring ...");
    bool warns =
        states[SLOT_LOAD_OFF] + states[SLOT_LOAD_NOT_TOLD] > 0 && row != &slot_heat_sampled;
    draw_shortened(
        line, 0, col, line.cols - col, theme_style(warns ? ROLE_WARN_TEXT : ROLE_DIM), text);
}

static int slot_heat_draw_colours(struct area line, int col)
{
    for (unsigned i = 0; i < THEME_HEAT_LEVELS; i += THEME_HEAT_STEP) {
        int colour = theme_heat_colour(i);
        if (colour >= 0)
            col = draw_text(
                line, 0, col, (struct style){ colour, -1, 0 }, draw_glyph_text(GLYPH_FULL));
        else
            col = draw_format(
                line, 0, col, theme_style(ROLE_TEXT), "%c", " .:-=+*#"[i / THEME_HEAT_STEP]);
    }
    return col;
}

void slot_heat_draw_scale(struct tui *tui, enum slot_heat heat, struct area line)
{
    const struct model *model = tui->model;
    const struct slot_heat_row *row = slot_heat_find_row(model, heat);
    struct style dim = theme_style(ROLE_DIM);
    struct format figure;
    char highest[FORMAT_MAX + 40];
    unsigned asked = 0, answered = 0;
    bool complete;
    int most = slot_heat_find_most(model, row, &complete);
    int col = draw_text(line, 0, 0, dim, row->title);
    if (heat == SLOT_HEAT_MEMORY && !slot_set_is_empty(&model->slots_sampled))
        col = draw_text(line, 0, col, dim, ", estimated from a sample");
    if (most >= 0) {
        col = slot_heat_draw_colours(line, draw_text(line, 0, col, dim, "  0 "));
        row->write(&figure, row->read(model, (unsigned)most));
        snprintf(highest, sizeof highest, " %s%s in slot %d", figure.text, row->unit, most);
        if (col + draw_text_width(highest) > line.cols)
            snprintf(highest, sizeof highest, " %s%s", figure.text, row->unit);
        col = draw_text(line, 0, col, dim, highest);
    }
    if (!complete && !row->load && key_counter_progress(tui->key_counter, &asked, &answered))
        draw_format(line, 0, col, dim, "  counting %u/%u", answered, asked);
    else if (!complete && past_is_shown(tui->past))
        draw_text(line, 0, col + 2, theme_style(ROLE_WARN_TEXT), "not in the recording");
    else if (!complete)
        slot_heat_draw_missing(model, row, line, col + 2);
}

int slot_heat_draw_sum(const struct tui *tui, enum slot_heat heat, unsigned first, unsigned last,
    struct area line, int col)
{
    const struct slot_heat_row *row = slot_heat_find_row(tui->model, heat);
    struct format figure;
    double sum = 0;
    if (heat == SLOT_HEAT_OWNER || heat == SLOT_HEAT_KEYS)
        return col;
    for (unsigned s = first; s <= last; s++) {
        double one = row->read(tui->model, s);
        if (one < 0)
            return col;
        sum += one;
    }
    return draw_format(
        line, 0, col, theme_style(ROLE_TEXT), "  %s%s", row->write(&figure, sum), row->unit);
}
