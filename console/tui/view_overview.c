/* What an operator sees first: the ribbon of slots, the table of nodes, what is wrong, and the
 * newest events. Until a key is pressed, the cursor is on the worst problem if there is one, so
 * that Enter opens it; otherwise on the first node. */
#include "common/memory.h"
#include "console/model/slots.h"
#include "console/tui/action.h"
#include "console/tui/app.h"
#include "console/tui/events_page.h"
#include "console/tui/node_table.h"
#include "console/tui/node_text.h"
#include "console/tui/problem_list.h"
#include "console/tui/ribbon.h"
#include "console/tui/slot_looks.h"
#include "console/tui/terminal.h"
#include "console/tui/tips.h"
#include "console/tui/views.h"
#include <ncurses.h>
#include <stdlib.h>

enum {
    MAP_COLUMNS = 140,     /* from this width on, the slot map is beside the table */
    TABLE_COLUMNS = 150,   /* beside the map, the table and the lists below it need no more */
    RIBBON_ROWS_LEAST = 9, /* of the view: shorter ones have no ribbon */
    TWO_RIBBON_ROWS = 27,  /* from this height on, it has two rows */
    LEFT_ALONE_MS = 120000,
};

enum focus { FOCUS_AUTO, FOCUS_NODES, FOCUS_PROBLEMS };

struct overview {
    enum focus focus;
    struct node_table table;
    struct problem_list problems;
    bool needs_attention; /* at the last update, not all problems were mere notes */
    struct list nodes, findings;
    struct area ribbon, map_place, problem_place;
    struct slotmap map;
    struct slotmap_slot looks[SLOT_COUNT];
};

static void *view_overview_open(struct tui *tui)
{
    struct overview *overview = memory_alloc_zeroed(1, sizeof *overview);
    list_init(&overview->nodes, &node_table_kind);
    list_init(&overview->findings, &problem_list_kind);
    return overview;
}

static void view_overview_close(struct tui *tui, void *state)
{
    struct overview *overview = state;
    list_free(&overview->nodes);
    list_free(&overview->findings);
    free(overview->table.nodes);
    free(overview->table.seen);
    free(overview->table.figures);
    free(overview->problems.findings);
    free(overview);
}

static bool view_overview_is_on_problems(const struct overview *overview)
{
    if (overview->problems.count == 0)
        return false;
    return overview->focus == FOCUS_PROBLEMS ||
           (overview->focus == FOCUS_AUTO && overview->needs_attention);
}

static struct list *view_overview_list(struct tui *tui, void *state)
{
    struct overview *overview = state;
    if (client_now() - tui->input_drawn_at > LEFT_ALONE_MS)
        overview->focus = FOCUS_AUTO; /* on returning, start at the problems of that time */
    node_table_update(&overview->table, tui->model);
    list_update(&overview->nodes, &overview->table, overview->table.count);
    problem_list_update(&overview->problems, tui->model);
    list_update(&overview->findings, &overview->problems, overview->problems.count);
    overview->needs_attention =
        overview->problems.count > 0 && overview->problems.findings[0]->severity != FINDING_NOTE;
    bool on_problems = view_overview_is_on_problems(overview);
    overview->nodes.passive = on_problems;
    overview->findings.passive = !on_problems;
    return on_problems ? &overview->findings : &overview->nodes;
}

/* --- Drawing --- */

static void view_overview_draw_ribbon(
    const struct model *model, struct overview *overview, struct area line)
{
    overview->ribbon = (struct area){ line.y, line.x + 1, line.rows, line.cols - 2 };
    if (line.rows > 0 && model_slots_are_known(model))
        ribbon_draw(overview->ribbon, overview->looks);
}

static int view_overview_min(int a, int b)
{
    return a < b ? a : b;
}

/* The map is to the right of everything else. Returns the rest of the area. */
static struct area view_overview_draw_map(struct overview *overview, struct area area)
{
    int left = view_overview_min(area.cols * 11 / 20, TABLE_COLUMNS);
    struct area place = area;
    place.x += left + 1;
    place.cols -= left + 2;
    bool blocks = theme_level() != THEME_NONE && terminal_is_utf8();
    slotmap_layout(&overview->map, place, blocks, 0, 0, 0);
    slotmap_draw(&overview->map, overview->looks, SLOTMAP_NO_CURSOR);
    overview->map_place = place;
    area.cols = left;
    return area;
}

static void view_overview_draw_problems(struct overview *overview, struct area area)
{
    overview->problem_place = area;
    if (area.rows < 2) {
        list_draw(&overview->findings, area);
        return;
    }
    draw_text(area, 0, 1, theme_style(ROLE_STRONG), "Problems");
    list_draw(&overview->findings, area_rows(area, 1, area.rows - 1));
}

static int view_overview_ribbon_rows(struct area area)
{
    return area.rows < RIBBON_ROWS_LEAST ? 0 : area.rows < TWO_RIBBON_ROWS ? 1 : 2;
}

/* The rows that the problems want, including their title. On a short screen it is one row without a
 * title, because the first line already has the worst problem; and none while there are only notes
 * and the cursor is elsewhere. */
static int view_overview_problem_rows(const struct overview *overview, bool low)
{
    int count = overview->problems.count;
    if (!low)
        return count > 0 ? count + 1 : 0;
    return count > 0 && (view_overview_is_on_problems(overview) || overview->needs_attention);
}

/* From top to bottom: ribbon, nodes, problems, events. If not all fit, the events are dropped
 * first, then rows of the problems and the nodes, but some of both always stay. */
static void view_overview_draw(struct tui *tui, void *state, struct area area)
{
    struct overview *overview = state;
    int ribbon = 0;
    view_overview_list(tui, overview);
    slot_looks_fill(tui, overview->looks);
    overview->ribbon = overview->map_place = area_rows(area, 0, 0);
    if (area.cols >= MAP_COLUMNS)
        area = view_overview_draw_map(overview, area);
    else
        ribbon = view_overview_ribbon_rows(area);
    view_overview_draw_ribbon(tui->model, overview, area_rows(area, 0, ribbon));
    int room = area.rows - ribbon, nodes = overview->table.count + 1;
    int problems = view_overview_problem_rows(overview, area.rows < RIBBON_ROWS_LEAST);
    int gap = room > nodes + problems;
    nodes = view_overview_min(nodes, room - view_overview_min(problems, room / 3));
    problems = view_overview_min(problems, room - nodes - gap);
    int row = ribbon + nodes + gap;
    list_draw(&overview->nodes, area_rows(area, ribbon, nodes));
    view_overview_draw_problems(overview, area_rows(area, row, problems));
    row += problems + (problems > 0);
    int tips = tips_draw(tui, area_rows(area, row, area.rows - row));
    events_draw_newest(tui, area_rows(area, row, area.rows - row - tips - (tips > 0)));
}

/* --- The cursor --- */

/* The node under the cursor, as an index in the model; MODEL_NOBODY: the cursor isn't on a node. */
static int view_overview_node(struct tui *tui, void *state)
{
    struct overview *overview = state;
    struct list *list = view_overview_list(tui, overview);
    int item = list == &overview->nodes ? list_current(list) : -1;
    return item >= 0 ? overview->table.nodes[item] : MODEL_NOBODY;
}

static int view_overview_shard(struct tui *tui, void *state)
{
    int node = view_overview_node(tui, state);
    return node == MODEL_NOBODY ? -1 : tui->model->nodes[node]->shard;
}

static bool view_overview_go_to(struct tui *tui, void *state, int slot, int node)
{
    struct overview *overview = state;
    if (node == MODEL_NOBODY && slot >= 0)
        node = tui->model->slots[slot].owner;
    if (node == MODEL_NOBODY)
        return false;
    overview->focus = FOCUS_NODES;
    view_overview_list(tui, overview);
    return list_go_to(&overview->nodes, node_table_id(tui->model->nodes[node]));
}

static void view_overview_switch(struct tui *tui, void *state)
{
    struct overview *overview = state;
    overview->focus = view_overview_is_on_problems(overview) ? FOCUS_NODES : FOCUS_PROBLEMS;
}

static bool view_overview_has_problems(struct tui *tui, void *state)
{
    return ((struct overview *)state)->problems.count > 0;
}

/* The cursor goes from the last node to the first problem, and back. */
static bool view_overview_is_at_end_of_nodes(struct tui *tui, void *state)
{
    const struct overview *overview = state;
    return overview->problems.count > 0 && !view_overview_is_on_problems(overview) &&
           overview->nodes.scroll.cursor == overview->nodes.scroll.count - 1;
}

static bool view_overview_is_at_first_problem(struct tui *tui, void *state)
{
    const struct overview *overview = state;
    return view_overview_is_on_problems(overview) && overview->findings.scroll.cursor == 0;
}

static void view_overview_open_item(struct tui *tui, void *state)
{
    struct overview *overview = state;
    struct list *list = view_overview_list(tui, overview);
    int item = list_current(list);
    if (item < 0)
        return;
    if (list == &overview->findings)
        action_show_problem(tui, overview->problems.findings[item]);
    else
        action_show_node(tui, overview->table.nodes[item]);
}

static const char *view_overview_open_word(struct tui *tui, void *state)
{
    return view_overview_is_on_problems(state) ? "what to do" : "open";
}

/* Slots are marked on the map. */
static void view_overview_reshard(struct tui *tui, void *state)
{
    int shard = view_overview_shard(tui, state);
    if (slot_set_is_empty(&tui->marked_slots)) {
        tui_show_view(tui, VIEW_SLOTS);
        if (shard >= 0 && tui->model->shards[shard].first_slot >= 0)
            tui_go_to(tui, tui->model->shards[shard].first_slot, MODEL_NOBODY);
    }
    action_reshard(tui, ACTION_ASK_TARGET);
}

static void view_overview_show_events(struct tui *tui, void *state)
{
    events_page_open(tui, "");
}

static void view_overview_copy(struct tui *tui, void *state, struct buffer *out)
{
    struct overview *overview = state;
    int node = view_overview_node(tui, overview), item = list_current(&overview->findings);
    if (node != MODEL_NOBODY)
        buffer_append_text(out, tui->model->nodes[node]->id.text);
    else if (item >= 0)
        buffer_append_text(out, overview->problems.findings[item]->text);
}

/* A click on the ribbon or the map opens the map at that place. A click on a list gives it the
 * cursor. */
static void view_overview_mouse(struct tui *tui, void *state, const struct mouse *mouse)
{
    struct overview *overview = state;
    unsigned slot = 0;
    if (mouse->kind != MOUSE_PRESS)
        return;
    if (area_has(overview->ribbon, mouse->y, mouse->x)) {
        slot = ribbon_slot_at(overview->ribbon, mouse->y, mouse->x);
    } else if (!area_has(overview->map_place, mouse->y, mouse->x) ||
               !slotmap_at(&overview->map, mouse->y, mouse->x, &slot)) {
        bool was = view_overview_is_on_problems(overview);
        bool is = area_has(overview->problem_place, mouse->y, mouse->x);
        overview->focus = is ? FOCUS_PROBLEMS : FOCUS_NODES;
        if (was != is) /* otherwise the list has already handled the click */
            list_mouse(is ? &overview->findings : &overview->nodes, mouse);
        return;
    }
    tui_show_view(tui, VIEW_SLOTS);
    tui_go_to(tui, (int)slot, MODEL_NOBODY);
}

static const struct binding view_overview_bindings[] = {
    { '\r', .word = "open", .current_word = view_overview_open_word, .run = view_overview_open_item,
        .help = "opens the node, or explains what to do about the problem" },
    { 'f', .word = "failover", .run = action_failover_current, .is_available = action_can_fail_over,
        .help = "makes a replica the primary of the node's shard" },
    { 'r', .word = "reshard", .run = view_overview_reshard,
        .help = "moves marked slots to another shard, or opens the map to mark some" },
    { '\t', .run = view_overview_switch, .is_available = view_overview_has_problems,
        .help = "switches between the nodes and the problems" },
    { KEY_DOWN, .run = view_overview_switch, .is_available = view_overview_is_at_end_of_nodes },
    { KEY_UP, .run = view_overview_switch, .is_available = view_overview_is_at_first_problem },
    { 'e', .run = view_overview_show_events, .help = "shows all events" },
    {},
};

const struct view view_overview = {
    .name = "Overview",
    .open = view_overview_open,
    .close = view_overview_close,
    .draw = view_overview_draw,
    .list = view_overview_list,
    .mouse = view_overview_mouse,
    .go_to = view_overview_go_to,
    .shard = view_overview_shard,
    .copy = view_overview_copy,
    .bindings = view_overview_bindings,
};
