/* The map of all 16384 slots, in the colours of their shards or by a figure of each slot. Slots are
 * marked here with keys or the mouse. Marked slots can be dragged to a shard in the legend below
 * the map, which opens a plan to move them. */
#include "common/memory.h"
#include "console/model/format.h"
#include "console/model/key_count.h"
#include "console/model/open_slots.h"
#include "console/tui/action.h"
#include "console/tui/app.h"
#include "console/tui/key_counter.h"
#include "console/tui/marked_slots.h"
#include "console/tui/node_text.h"
#include "console/tui/past.h"
#include "console/tui/shard_legend.h"
#include "console/tui/slot_heat.h"
#include "console/tui/slot_looks.h"
#include "console/tui/tasks.h"
#include "console/tui/terminal.h"
#include "console/tui/view_keys.h"
#include "console/tui/views.h"
#include <ncurses.h>
#include <stdio.h>
#include <stdlib.h>

/* What dragging with the mouse does: mark slots, or move the marked slots to a shard. */
enum drag { DRAG_NONE, DRAG_MARK, DRAG_MOVE };
enum { POINT_COUNT_AGE_MS = 10000, NO_RANGE = -1, NO_SCROLL = -1, SCALE_ROWS = 1, STATUS_ROWS = 1 };

struct slots {
    unsigned cursor; /* a slot */
    bool exact;      /* the cursor is on this slot only, not on all slots of its point */
    int zoom;        /* see slotmap_zoom_levels */
    int scroll_to; /* after a change of the zoom: the row where the cursor will be; or NO_SCROLL */
    int wheel_y, wheel_x; /* where the wheel was last turned */
    int range;            /* the slot where a range was begun with m; or NO_RANGE */
    enum slot_heat heat;
    enum drag drag;
    unsigned drag_first, drag_last;       /* slots of the cell where the mouse button was pressed */
    unsigned drag_at_first, drag_at_last; /* slots of the cell under the mouse */
    bool moved;                           /* the mouse, since the button was pressed */
    struct area legend;                   /* of the shards, when last drawn */
    struct slotmap map;
    struct slotmap_slot looks[SLOT_COUNT];
};

static void *view_slots_open(struct tui *tui)
{
    struct slots *slots = memory_alloc_zeroed(1, sizeof *slots);
    slots->range = NO_RANGE;
    slots->scroll_to = NO_SCROLL;
    return slots;
}

static void view_slots_close(struct tui *tui, void *state)
{
    free(state);
}

/* The slots under the cursor. */
static void view_slots_at_cursor(const struct slots *slots, unsigned *first, unsigned *last)
{
    *first = slots->exact ? slots->cursor : slotmap_point_first(&slots->map, slots->cursor);
    *last = slots->exact ? slots->cursor : slotmap_point_last(&slots->map, slots->cursor);
}

/* The range that is being marked with keys or the mouse. False: there is none. */
static bool view_slots_open_range(const struct slots *slots, unsigned *first, unsigned *last)
{
    if (slots->drag == DRAG_MARK && slots->moved) {
        bool down = slots->drag_at_first >= slots->drag_first;
        *first = down ? slots->drag_first : slots->drag_at_first;
        *last = down ? slots->drag_at_last : slots->drag_last;
        return true;
    }
    if (slots->range == NO_RANGE)
        return false;
    unsigned here_first, here_last, start = (unsigned)slots->range;
    view_slots_at_cursor(slots, &here_first, &here_last);
    *first = start < here_first ? start : here_first;
    *last = start;
    if (!slots->exact && slotmap_point_last(&slots->map, start) > *last)
        *last = slotmap_point_last(&slots->map, start);
    *last = here_last > *last ? here_last : *last;
    return true;
}

static int view_slots_node_shard(const struct model *model, int node)
{
    return node == MODEL_NOBODY ? -1 : model->nodes[node]->shard;
}

/* Adds to the looks of all slots what only this view knows: the range that is being marked, and the
 * heat. */
static void view_slots_fill_map(struct tui *tui, struct slots *slots)
{
    unsigned first = 0, last = 0;
    slot_looks_fill(tui, slots->looks);
    if (view_slots_open_range(slots, &first, &last))
        for (unsigned s = first; s <= last; s++)
            slots->looks[s].flags |= SLOTMAP_MARKED;
    slot_heat_fill(tui, slots->heat, slots->looks);
}

static bool view_slots_use_blocks(const struct slots *slots)
{
    if (!terminal_is_utf8() || theme_level() == THEME_NONE)
        return false;
    return slots->heat == SLOT_HEAT_OWNER || theme_level() >= THEME_256;
}

static void view_slots_draw_scale(struct tui *tui, struct slots *slots, struct area line)
{
    struct style dim = theme_style(ROLE_DIM);
    const struct model *model = tui->model;
    if (slots->heat != SLOT_HEAT_OWNER) {
        slot_heat_draw_scale(tui, slots->heat, line);
        return;
    }
    int col = slots->map.per_point == 1
                  ? draw_text(line, 0, 0, dim, "1 slot per dot")
                  : draw_format(line, 0, 0, dim, "%u slots per dot", slots->map.per_point);
    unsigned missing = SLOT_COUNT - model->served;
    if (model->open > 0)
        col = draw_format(
            line, 0, col, dim, "   %s %u moving", draw_glyph_text(GLYPH_HATCH), model->open);
    if (model->disputed > 0 && tasks_running(tui->tasks) == NULL)
        col = draw_format(
            line, 0, col + 3, theme_style(ROLE_WARN_TEXT), "? %u disputed", model->disputed);
    if (missing > 0 && model->verdict.level != MODEL_WAITING)
        draw_format(line, 0, col + 3, theme_style(ROLE_BAD_TEXT), "! %u not served", missing);
}

/* Counts the keys of the slots under the cursor, again when the last count is old. */
static void view_slots_count_keys(struct tui *tui, const struct slots *slots)
{
    struct slot_set set = {};
    unsigned first, last;
    view_slots_at_cursor(slots, &first, &last);
    slot_set_add_range(&set, first, last);
    key_counter_request(tui->key_counter, &set, false, POINT_COUNT_AGE_MS);
}

static int view_slots_draw_owner(
    const struct model *model, unsigned slot, struct area line, int col)
{
    char name[NODE_TEXT_NAME_MAX];
    int owner = model->slots[slot].owner;
    if (owner == MODEL_NOBODY)
        return draw_text(line, 0, col, theme_style(ROLE_BAD_TEXT), "no owner");
    col = node_text_draw_letter(model, line, 0, col, model->nodes[owner]->shard) + 1;
    return draw_text(
        line, 0, col, theme_style(ROLE_TEXT), model_node_name(model, owner, name, sizeof name));
}

static int view_slots_draw_span(
    const struct model *model, unsigned first, unsigned last, bool exact, struct area line)
{
    char name[NODE_TEXT_NAME_MAX];
    const struct model_slot *slot = &model->slots[first];
    int col = exact || first == last
                  ? draw_format(line, 0, 1, theme_style(ROLE_STRONG), "slot %u  ", first)
                  : draw_format(line, 0, 1, theme_style(ROLE_STRONG), "slots %u-%u  ", first, last);
    col = view_slots_draw_owner(model, first, line, col);
    if (model->slots[last].owner != slot->owner)
        col = view_slots_draw_owner(model, last, line, col + 2);
    int target = open_slots_named_target(slot);
    if (target != MODEL_NOBODY)
        col = draw_format(line, 0, col, theme_style(ROLE_WARN_TEXT), " %s %s",
            draw_glyph_text(GLYPH_ARROW), model_node_name(model, target, name, sizeof name));
    if (slot->disputed)
        col = draw_text(line, 0, col, theme_style(ROLE_BAD_TEXT), "  disputed");
    if (!slot->served)
        col = draw_text(line, 0, col, theme_style(ROLE_BAD_TEXT), "  not served");
    struct slot_set set = {};
    slot_set_add_range(&set, first, last);
    int64_t keys = model_key_count_sum(model, &set);
    struct format count;
    if (keys >= 0)
        col = draw_format(line, 0, col, theme_style(ROLE_TEXT), "  %s key%s",
            format_count(&count, keys), keys == 1 ? "" : "s");
    return col;
}

static void view_slots_draw_status(struct tui *tui, struct slots *slots, struct area line)
{
    unsigned first = 0, last = 0;
    char marked[200];
    view_slots_at_cursor(slots, &first, &last);
    int col = view_slots_draw_span(tui->model, first, last, slots->exact, line);
    col = slot_heat_draw_sum(tui, slots->heat, first, last, line, col);
    if (view_slots_open_range(slots, &first, &last))
        snprintf(marked, sizeof marked, "marking %u-%u: %u slots", first, last, last - first + 1);
    else
        marked_slots_describe(tui, marked, sizeof marked, line.cols - col - 3);
    if (draw_text_width(marked) > line.cols - col - 3)
        draw_blank(line, 0, 0, theme_style(ROLE_TEXT));
    draw_right(line, 0, line.cols - 1, theme_style(ROLE_STRONG), marked);
}

static int view_slots_shard(struct tui *tui, void *state)
{
    const struct slots *slots = state;
    return view_slots_node_shard(tui->model, tui->model->slots[slots->cursor].owner);
}

/* From top to bottom: the map, its scale, the shards, and what is under the cursor. */
static void view_slots_draw(struct tui *tui, void *state, struct area area)
{
    struct slots *slots = state;
    int shards = shard_legend_rows(tui->model, area.cols - 2, area.rows / 4);
    struct area place = area_rows(area, 0, area.rows - SCALE_ROWS - shards - STATUS_ROWS);
    bool blocks = view_slots_use_blocks(slots);
    int levels = slotmap_zoom_levels(place, blocks);
    if (slots->zoom >= levels)
        slots->zoom = levels - 1;
    slotmap_layout(&slots->map, place, blocks, slots->zoom, slots->cursor, slots->map.first);
    if (slots->scroll_to != NO_SCROLL)
        slotmap_scroll(&slots->map, slots->cursor, slots->scroll_to);
    slots->scroll_to = NO_SCROLL;
    view_slots_fill_map(tui, slots);
    slotmap_draw(&slots->map, slots->looks, slots->cursor);
    if (theme_level() == THEME_NONE &&
        slotmap_place(&slots->map, slots->cursor, &tui->cursor_y, &tui->cursor_x))
        tui->cursor_shown = true;
    int row = slotmap_rows(&slots->map);
    view_slots_draw_scale(tui, slots, area_rows(area, row, SCALE_ROWS));
    slots->legend = area_rows(area, row + SCALE_ROWS, shards);
    slots->legend.x++;
    slots->legend.cols -= 2;
    shard_legend_draw(tui->model, slots->legend, view_slots_shard(tui, slots));
    view_slots_draw_status(tui, slots, area_rows(area, area.rows - STATUS_ROWS, STATUS_ROWS));
    view_slots_count_keys(tui, slots);
    slot_heat_ask(tui, slots->heat);
}

static void view_slots_move(struct tui *tui, struct slots *slots, int dx, int dy)
{
    slots->cursor = slotmap_step(&slots->map, slots->cursor, dx, dy);
    slots->exact = false;
    tui_redraw(tui);
}

static void view_slots_left(struct tui *tui, void *state)
{
    view_slots_move(tui, state, -1, 0);
}

static void view_slots_right(struct tui *tui, void *state)
{
    view_slots_move(tui, state, 1, 0);
}

static void view_slots_up(struct tui *tui, void *state)
{
    view_slots_move(tui, state, 0, -1);
}

static void view_slots_down(struct tui *tui, void *state)
{
    view_slots_move(tui, state, 0, 1);
}

static void view_slots_page_up(struct tui *tui, void *state)
{
    view_slots_move(tui, state, 0, -8);
}

static void view_slots_page_down(struct tui *tui, void *state)
{
    view_slots_move(tui, state, 0, 8);
}

static void view_slots_first(struct tui *tui, void *state)
{
    struct slots *slots = state;
    slots->cursor = 0;
    view_slots_move(tui, slots, 0, 0);
}

static void view_slots_last(struct tui *tui, void *state)
{
    struct slots *slots = state;
    slots->cursor = SLOT_COUNT - 1;
    view_slots_move(tui, slots, 0, 0);
}

/* Moves the cursor forwards or back to the first slot of a range with one owner. */
static void view_slots_go_to_border(struct tui *tui, struct slots *slots, int by)
{
    const struct model_slot *all = tui->model->slots;
    int s = (int)slots->cursor;
    if (by < 0 && s > 0)
        s--;
    int owner = all[s].owner;
    while (s >= 0 && s < SLOT_COUNT && all[s].owner == owner)
        s += by;
    s = by < 0 ? s + 1 : s;
    if (s < 0 || s >= SLOT_COUNT)
        return;
    slots->cursor = (unsigned)s;
    slots->exact = true;
    tui_redraw(tui);
}

static void view_slots_next_owner(struct tui *tui, void *state)
{
    view_slots_go_to_border(tui, state, 1);
}

static void view_slots_previous_owner(struct tui *tui, void *state)
{
    view_slots_go_to_border(tui, state, -1);
}

static bool view_slots_go_to(struct tui *tui, void *state, int slot, int node)
{
    struct slots *slots = state;
    if (slot < 0)
        return false;
    slots->cursor = (unsigned)slot;
    slots->exact = true;
    tui_redraw(tui);
    return true;
}

/* Moves the cursor to the next range of slots with the same owner; it wraps around after the
 * last. */
static void view_slots_go_to_range(struct tui *tui, struct slots *slots, int by)
{
    const struct model_slot *all = tui->model->slots;
    int owner = all[slots->cursor].owner;
    unsigned s = slots->cursor;
    for (unsigned i = 0; i < SLOT_COUNT; i++) {
        s = (s + (unsigned)(SLOT_COUNT + by)) % SLOT_COUNT;
        if (all[s].owner == owner && (s == 0 || all[s - 1].owner != owner) && s != slots->cursor) {
            view_slots_go_to(tui, slots, (int)s, MODEL_NOBODY);
            return;
        }
    }
    tui_show_message(tui, MODEL_NEUTRAL, "its owner has no other range of slots");
}

static void view_slots_next_range(struct tui *tui, void *state)
{
    view_slots_go_to_range(tui, state, 1);
}

static void view_slots_previous_range(struct tui *tui, void *state)
{
    view_slots_go_to_range(tui, state, -1);
}

static void view_slots_mark(struct tui *tui, void *state)
{
    struct slots *slots = state;
    unsigned first = 0, last = 0;
    if (view_slots_open_range(slots, &first, &last)) {
        slots->range = NO_RANGE;
        marked_slots_add_range(tui, first, last);
        return;
    }
    view_slots_at_cursor(slots, &first, &last);
    slots->range = (int)first;
    tui_show_message(
        tui, MODEL_NEUTRAL, "marking: arrows extend the range, Space ends it, Esc cancels it");
}

static const char *view_slots_mark_word(struct tui *tui, void *state)
{
    return ((struct slots *)state)->range == NO_RANGE ? "mark" : "end mark";
}

static bool view_slots_is_marking(struct tui *tui, void *state)
{
    return ((struct slots *)state)->range != NO_RANGE;
}

static void view_slots_drop_range(struct tui *tui, void *state)
{
    ((struct slots *)state)->range = NO_RANGE;
}

static void view_slots_mark_shard(struct tui *tui, void *state)
{
    marked_slots_add_shard(tui, view_slots_shard(tui, state));
}

static bool view_slots_has_shard(struct tui *tui, void *state)
{
    return view_slots_shard(tui, state) >= 0;
}

static void view_slots_clear_marks(struct tui *tui, void *state)
{
    marked_slots_clear(tui);
}

static bool view_slots_has_marks(struct tui *tui, void *state)
{
    return !slot_set_is_empty(&tui->marked_slots);
}

static void view_slots_zoom(struct tui *tui, struct slots *slots, int by, int row)
{
    int levels = slotmap_zoom_levels(slots->map.area, view_slots_use_blocks(slots));
    slots->zoom += by;
    if (slots->zoom < 0)
        slots->zoom = 0;
    if (slots->zoom >= levels)
        slots->zoom = levels - 1;
    slots->scroll_to = row;
    tui_redraw(tui);
}

static void view_slots_zoom_in(struct tui *tui, void *state)
{
    view_slots_zoom(tui, state, 1, ((struct slots *)state)->map.area.rows / 2);
}

static void view_slots_zoom_out(struct tui *tui, void *state)
{
    view_slots_zoom(tui, state, -1, ((struct slots *)state)->map.area.rows / 2);
}

static void view_slots_next_colours(struct tui *tui, void *state)
{
    struct slots *slots = state;
    slots->heat = (slots->heat + 1) % SLOT_HEAT_COUNT;
}

static const char *view_slots_colours_word(struct tui *tui, void *state)
{
    return slot_heat_word((((struct slots *)state)->heat + 1) % SLOT_HEAT_COUNT);
}

static void view_slots_reshard(struct tui *tui, void *state)
{
    if (view_slots_is_marking(tui, state))
        view_slots_mark(tui, state); /* ends the range */
    action_reshard(tui, ACTION_ASK_TARGET);
}

/* The marked slots, or else those under the cursor. */
static void view_slots_copy(struct tui *tui, void *state, struct buffer *out)
{
    struct slot_set slots = tui->marked_slots;
    unsigned first, last;
    view_slots_at_cursor(state, &first, &last);
    if (slot_set_is_empty(&slots))
        slot_set_add_range(&slots, first, last);
    format_ranges(&slots, 0, out);
}

static void view_slots_show_keys(struct tui *tui, void *state)
{
    if (past_is_shown(tui->past)) {
        tui_show_message(tui, MODEL_NEUTRAL, "you are viewing a recording, which has no keys");
        return;
    }
    struct slot_set slots = {};
    unsigned first, last;
    view_slots_at_cursor(state, &first, &last);
    slot_set_add_range(&slots, first, last);
    view_keys_show_slots(tui, &slots);
}

/* --- The mouse --- */

static void view_slots_press(struct tui *tui, struct slots *slots, const struct mouse *mouse)
{
    unsigned slot = 0;
    int shard = shard_legend_at(tui->model, slots->legend, mouse->y, mouse->x);
    if (shard >= 0 && tui->model->shards[shard].first_slot >= 0) {
        view_slots_go_to(tui, slots, tui->model->shards[shard].first_slot, MODEL_NOBODY);
        return;
    }
    if (!slotmap_at(&slots->map, mouse->y, mouse->x, &slot))
        return;
    slots->wheel_y = slots->wheel_x = -1;
    slots->drag = slot_set_has(&tui->marked_slots, slot) ? DRAG_MOVE : DRAG_MARK;
    slots->moved = false;
    slots->drag_first = slots->drag_at_first = slot;
    slots->drag_last = slots->drag_at_last = slotmap_cell_last(&slots->map, mouse->y, mouse->x);
    slots->cursor = slot;
    slots->exact = false;
    tui_redraw(tui);
}

static void view_slots_drag(struct tui *tui, struct slots *slots, const struct mouse *mouse)
{
    unsigned slot = 0;
    int shard = shard_legend_at(tui->model, slots->legend, mouse->y, mouse->x);
    slots->moved = true;
    if (slots->drag == DRAG_MOVE && shard >= 0)
        tui_show_message(tui, MODEL_NEUTRAL,
            "release the button to move the marked slots to shard %s",
            tui->model->shards[shard].letter);
    else if (slots->drag == DRAG_MOVE)
        tui_show_message(tui, MODEL_NEUTRAL, "drag the marked slots to a shard below the map");
    if (slots->drag != DRAG_MARK || !slotmap_at(&slots->map, mouse->y, mouse->x, &slot))
        return;
    slots->drag_at_first = slot;
    slots->drag_at_last = slotmap_cell_last(&slots->map, mouse->y, mouse->x);
    slots->cursor = slot;
    tui_redraw(tui);
}

static void view_slots_release(struct tui *tui, struct slots *slots, const struct mouse *mouse)
{
    unsigned first = 0, last = 0;
    enum drag what = slots->drag;
    bool range = view_slots_open_range(slots, &first, &last);
    int shard = shard_legend_at(tui->model, slots->legend, mouse->y, mouse->x);
    slots->drag = DRAG_NONE;
    tui->message[0] = '\0';
    if (what == DRAG_MARK && slots->moved && range)
        marked_slots_add_range(tui, first, last);
    if (what == DRAG_MOVE && slots->moved && shard >= 0)
        action_reshard(tui, shard);
    slots->moved = false;
}

/* Zooms in or out at the slot under the mouse, which stays in its row. While the mouse doesn't
 * move, it is always the same slot. */
static void view_slots_wheel(struct tui *tui, struct slots *slots, const struct mouse *mouse)
{
    unsigned slot = 0;
    bool same_place = mouse->y == slots->wheel_y && mouse->x == slots->wheel_x;
    if (!same_place && slotmap_at(&slots->map, mouse->y, mouse->x, &slot)) {
        slots->cursor = slot;
        slots->exact = false;
    }
    slots->wheel_y = mouse->y;
    slots->wheel_x = mouse->x;
    view_slots_zoom(
        tui, slots, mouse->kind == MOUSE_WHEEL_UP ? 1 : -1, mouse->y - slots->map.area.y);
}

static void view_slots_mouse(struct tui *tui, void *state, const struct mouse *mouse)
{
    struct slots *slots = state;
    switch (mouse->kind) {
    case MOUSE_PRESS:
        view_slots_press(tui, slots, mouse);
        break;
    case MOUSE_DRAG:
        view_slots_drag(tui, slots, mouse);
        break;
    case MOUSE_RELEASE:
        view_slots_release(tui, slots, mouse);
        break;
    case MOUSE_WHEEL_UP:
    case MOUSE_WHEEL_DOWN:
        view_slots_wheel(tui, slots, mouse);
        break;
    }
}

static const struct binding view_slots_bindings[] = {
    { ' ', .other_key = 'm', .word = "mark", .current_word = view_slots_mark_word,
        .run = view_slots_mark, .help = "starts or ends a range of marked slots at the cursor" },
    { '\r', .run = view_slots_show_keys, .help = "shows the keys of the slots under the cursor" },
    { 'r', .word = "reshard", .run = view_slots_reshard,
        .help = "moves the marked slots to another shard" },
    { 'f', .word = "failover", .run = action_failover_current, .is_available = action_can_fail_over,
        .help = "makes a replica the primary of the shard under the cursor" },
    { 'M', .word = "clear", .run = view_slots_clear_marks, .is_available = view_slots_has_marks,
        .help = "clears all marks" },
    { '*', .word = "shard", .run = view_slots_mark_shard, .is_available = view_slots_has_shard,
        .help = "marks all slots of the shard under the cursor" },
    { 'c', .word = "heat", .current_word = view_slots_colours_word, .run = view_slots_next_colours,
        .help = "colours the map by owner, keys, memory, CPU time or traffic" },
    { '+', .other_key = '=', .run = view_slots_zoom_in,
        .help = "zooms in, down to one slot per cell" },
    { '-', .run = view_slots_zoom_out, .help = "zooms out" },
    { KEY_LEFT, .label = "arrows", .run = view_slots_left, .help = "move the cursor" },
    { KEY_RIGHT, .run = view_slots_right },
    { KEY_UP, .run = view_slots_up },
    { KEY_DOWN, .run = view_slots_down },
    { KEY_PPAGE, .run = view_slots_page_up, .help = "eight rows up" },
    { KEY_NPAGE, .run = view_slots_page_down, .help = "eight rows down" },
    { KEY_HOME, .run = view_slots_first, .help = "to slot 0" },
    { KEY_END, .run = view_slots_last, .help = "to slot 16383" },
    { '\t', .run = view_slots_next_owner, .help = "to the next owner's first slot" },
    { KEY_BTAB, .run = view_slots_previous_owner, .help = "back to this owner's first slot" },
    { 'n', .run = view_slots_next_range, .help = "to the next range of the same owner" },
    { 'N', .run = view_slots_previous_range, .help = "to the previous range of the same owner" },
    { KEY_ESCAPE, .run = view_slots_drop_range, .is_available = view_slots_is_marking,
        .help = "cancels the range" },
    {},
};

const struct view view_slots = {
    .name = "Slots",
    .open = view_slots_open,
    .close = view_slots_close,
    .draw = view_slots_draw,
    .mouse = view_slots_mouse,
    .go_to = view_slots_go_to,
    .shard = view_slots_shard,
    .copy = view_slots_copy,
    .bindings = view_slots_bindings,
};
