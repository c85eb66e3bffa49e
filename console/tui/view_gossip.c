/* What each node reports about each other node: ok, pfail, fail and so on. A row has the reports of
 * one node, and a column the reports about one node. A cell also shows how long ago the last pong
 * came, or only a symbol if there are many nodes. The nodes' disagreements are listed below: owners
 * of slots, roles and epochs. */
#include "common/memory.h"
#include "console/model/disagreement.h"
#include "console/model/format.h"
#include "console/model/shown_time.h"
#include "console/tui/action.h"
#include "console/tui/app.h"
#include "console/tui/node_text.h"
#include "console/tui/scroll.h"
#include "console/tui/views.h"
#include <ncurses.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    WIDE_CELL = 8,
    WIDEST_CELL = 11,
    NARROW_CELL = 2,
    TITLE_ROWS = 1,
    NAME_LIMIT = 20,
    EPOCH_COLUMNS = 7,
    EPOCH_ROOM = 40,    /* room needed for cells, if they scroll */
    DISAGREEMENTS = 50, /* that are marked and listed */
    LIST_SHARE = 3      /* the list may take a third of the rows from the table */
};

struct gossip {
    struct scroll rows, columns;
    int letter_width, name_width, cell_width;
    int epoch_width;              /* 0: there is no room for epochs */
    const struct model *compared; /* the model and `change` for which disagreements were computed */
    uint64_t change;
    struct disagreement disagreements[DISAGREEMENTS];
    size_t disagreement_count; /* may be more than are kept */
    struct area place;         /* of the cells, when last drawn */
};

static const struct {
    const char *word, *sign;
    enum role role;
} opinion_looks[] = {
    [MODEL_THINKS_NOTHING] = { "", " ", ROLE_DIM },
    [MODEL_THINKS_SELF] = { "-", "-", ROLE_DIM },
    [MODEL_THINKS_OK] = { "ok", "o", ROLE_GOOD_TEXT },
    [MODEL_THINKS_NO_LINK] = { "nolink", "x", ROLE_WARN_TEXT },
    [MODEL_THINKS_HANDSHAKE] = { "shake", "h", ROLE_WARN_TEXT },
    [MODEL_THINKS_PFAIL] = { "pfail", "?", ROLE_WARN_TEXT },
    [MODEL_THINKS_FAIL] = { "FAIL", "F", ROLE_BAD_TEXT },
};

static void *view_gossip_open(struct tui *tui)
{
    return memory_alloc_zeroed(1, sizeof(struct gossip));
}

static void view_gossip_close(struct tui *tui, void *state)
{
    free(state);
}

static void view_gossip_layout(const struct model *model, struct gossip *gossip, struct area area)
{
    gossip->name_width = 4;
    gossip->letter_width = 1;
    for (size_t i = 0; i < model->shard_count; i++) {
        int width = (int)strlen(model->shards[i].letter);
        gossip->letter_width = width > gossip->letter_width ? width : gossip->letter_width;
    }
    for (size_t i = 0; i < model->node_count; i++) {
        char name[NODE_TEXT_NAME_MAX];
        int width = draw_text_width(model_node_name(model, (int)i, name, sizeof name));
        gossip->name_width = width > gossip->name_width ? width : gossip->name_width;
    }
    if (gossip->name_width > NAME_LIMIT)
        gossip->name_width = NAME_LIMIT;
    int left = gossip->letter_width + gossip->name_width + 2;
    int room = area.cols - left, nodes = (int)model->node_count;
    int least = nodes * WIDE_CELL <= room ? WIDE_CELL : NARROW_CELL;
    bool scrolls = nodes * least > room; /* then there are more columns in any case */
    gossip->epoch_width =
        (scrolls ? room > EPOCH_ROOM : nodes * least + EPOCH_COLUMNS <= room) ? EPOCH_COLUMNS : 0;
    left += gossip->epoch_width;
    room -= gossip->epoch_width;
    gossip->cell_width = nodes > 0 ? room / nodes : WIDE_CELL;
    if (gossip->cell_width < WIDE_CELL)
        gossip->cell_width = NARROW_CELL;
    if (gossip->cell_width > WIDEST_CELL)
        gossip->cell_width = WIDEST_CELL;
    gossip->place = area_rows(area, TITLE_ROWS, area.rows - TITLE_ROWS);
    gossip->place.x += left;
    gossip->place.cols = room > 0 ? room : 0;
    scroll_fit(&gossip->rows, nodes, gossip->place.rows);
    scroll_fit(&gossip->columns, nodes, gossip->place.cols / gossip->cell_width);
}

/* --- Disagreements --- */

static void view_gossip_compare(const struct model *model, struct gossip *gossip)
{
    if (gossip->compared == model && gossip->change == model->change)
        return;
    gossip->compared = model;
    gossip->change = model->change;
    gossip->disagreement_count = disagreements_find(model, gossip->disagreements, DISAGREEMENTS);
}

static int view_gossip_kept(const struct gossip *gossip)
{
    size_t count = gossip->disagreement_count;
    return count < DISAGREEMENTS ? (int)count : DISAGREEMENTS;
}

static bool view_gossip_disagrees(const struct gossip *gossip, int from, int about)
{
    for (int i = 0; i < view_gossip_kept(gossip); i++)
        if (gossip->disagreements[i].from == from && gossip->disagreements[i].about == about)
            return true;
    return false;
}

static bool view_gossip_has_views(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->has_view)
            return true;
    return false;
}

static void view_gossip_draw_disagreements(
    const struct tui *tui, const struct gossip *gossip, struct area area)
{
    int count = view_gossip_kept(gossip), fit = area.rows - 1;
    if (area.rows <= 0)
        return;
    if (count == 0) {
        draw_shortened(area, 0, 0, area.cols, theme_style(ROLE_DIM),
            view_gossip_has_views(tui->model) ? "All nodes agree about slots, roles and epochs."
                                              : "No node has reported its view yet.");
        return;
    }
    draw_format(area, 0, 0, theme_style(ROLE_STRONG), "Disagreements%s",
        count > fit ? " (not all are shown)" : "");
    for (int i = 0; i < count && i < fit; i++)
        draw_shortened(area, i + 1, 1, area.cols - 2, theme_style(ROLE_WARN_TEXT),
            gossip->disagreements[i].text);
}

/* --- The table --- */

static void view_gossip_draw_cell(
    const struct model *model, const struct gossip *gossip, int from, int about, int row, int col)
{
    int64_t age = -1;
    enum model_opinion opinion = model_opinion(model, from, about, &age);
    bool here = from == gossip->rows.cursor && about == gossip->columns.cursor;
    bool disagrees = from != about && view_gossip_disagrees(gossip, from, about);
    struct style style = theme_style(
        disagrees && opinion == MODEL_THINKS_OK ? ROLE_WARN_TEXT : opinion_looks[opinion].role);
    if (node_text_is_stale(model->nodes[from]) && opinion != MODEL_THINKS_FAIL)
        style = theme_style(ROLE_DIM);
    struct style aged = theme_style(ROLE_DIM);
    if (here) {
        style = aged = theme_style(ROLE_SELECT);
        for (int i = 0; i < gossip->cell_width - 1; i++)
            draw_text(gossip->place, row, col + i, style, " ");
    }
    if (gossip->cell_width == NARROW_CELL) {
        draw_text(gossip->place, row, col, style,
            disagrees && opinion == MODEL_THINKS_OK ? "!" : opinion_looks[opinion].sign);
        return;
    }
    int at = draw_format(gossip->place, row, col, style, "%s%s", opinion_looks[opinion].word,
                 disagrees ? "!" : "") +
             1;
    struct format text;
    if (opinion == MODEL_THINKS_SELF || opinion == MODEL_THINKS_NOTHING || age < 0)
        return;
    format_seconds(&text, age);
    if (at + draw_text_width(text.text) < col + gossip->cell_width)
        draw_text(gossip->place, row, at, aged, text.text);
}

static void view_gossip_draw_titles(
    const struct model *model, const struct gossip *gossip, struct area area)
{
    struct area line = { area.y, gossip->place.x, 1, gossip->place.cols };
    draw_text(area, 0, 0, theme_style(ROLE_DIM), "about");
    if (gossip->epoch_width > 0)
        draw_right(area, 0, gossip->place.x - area.x - 2, theme_style(ROLE_DIM), "epoch");
    for (int i = 0; i < gossip->columns.visible; i++) {
        int about = gossip->columns.top + i;
        if (about >= (int)model->node_count)
            break;
        int col = i * gossip->cell_width;
        bool here = about == gossip->columns.cursor;
        char name[NODE_TEXT_NAME_MAX];
        if (gossip->cell_width == NARROW_CELL) {
            node_text_draw_letter(model, line, 0, col, model->nodes[about]->shard);
            continue;
        }
        model_node_name(model, about, name, sizeof name);
        int width = draw_text_width(name), most = gossip->cell_width - 1;
        draw_text(line, 0, col, theme_style(here ? ROLE_STRONG : ROLE_DIM),
            width > most ? name + (width - most) : name);
    }
}

static void view_gossip_draw_status(
    const struct model *model, const struct gossip *gossip, struct area line)
{
    int from = gossip->rows.cursor, about = gossip->columns.cursor;
    if (from >= (int)model->node_count || about >= (int)model->node_count)
        return;
    int64_t age = -1;
    enum model_opinion opinion = model_opinion(model, from, about, &age);
    char from_name[NODE_TEXT_NAME_MAX], about_name[NODE_TEXT_NAME_MAX];
    struct format text;
    model_node_name(model, from, from_name, sizeof from_name);
    if (!model->nodes[from]->has_view) {
        draw_format(line, 0, 1, theme_style(ROLE_STRONG), "%s hasn't answered yet", from_name);
        return;
    }
    if (opinion == MODEL_THINKS_SELF) {
        draw_format(line, 0, 1, theme_style(ROLE_STRONG), "%s itself", from_name);
        return;
    }
    struct buffer words = {};
    buffer_printf(&words, "%s about %s: %s", from_name,
        model_node_name(model, about, about_name, sizeof about_name), model_opinion_text(opinion));
    if (age >= 0)
        buffer_printf(&words, ", last pong %s earlier", format_age(&text, age));
    const struct model_view_line *said = model_find_line(model, from, about);
    if (said != NULL)
        buffer_printf(&words, ", epoch %llu", (unsigned long long)said->node->config_epoch);
    if (node_text_is_stale(model->nodes[from]))
        buffer_printf(&words, "; reported %s ago",
            format_age(&text, shown_time_now() - model->nodes[from]->view_at));
    buffer_terminate(&words);
    draw_shortened(line, 0, 1, line.cols - 1, theme_style(ROLE_STRONG), words.data);
    buffer_free(&words);
}

static void view_gossip_draw(struct tui *tui, void *state, struct area area)
{
    struct gossip *gossip = state;
    const struct model *model = tui->model;
    view_gossip_draw_status(model, gossip, area_rows(area, area.rows - 1, 1));
    area = area_rows(area, 0, area.rows - 1);
    view_gossip_compare(model, gossip);
    struct area all = area;
    int list = view_gossip_kept(gossip) > 0 ? view_gossip_kept(gossip) + 1 : 0;
    area.rows -= list < all.rows / LIST_SHARE ? list : all.rows / LIST_SHARE;
    view_gossip_layout(model, gossip, area);
    view_gossip_draw_titles(model, gossip, area);
    for (int i = 0; i < gossip->rows.visible; i++) {
        int from = gossip->rows.top + i;
        if (from >= (int)model->node_count)
            break;
        const struct model_node *node = model->nodes[from];
        char name[NODE_TEXT_NAME_MAX];
        struct area line = area_rows(area, TITLE_ROWS + i, 1);
        line.cols = gossip->place.x - area.x;
        bool here = from == gossip->rows.cursor;
        node_text_draw_letter(model, line, 0, 0, node->shard);
        draw_text(line, 0, gossip->letter_width + 1,
            theme_style(here             ? ROLE_STRONG
                        : node->has_view ? ROLE_TEXT
                                         : ROLE_DIM),
            model_node_name(model, from, name, sizeof name));
        snprintf(name, sizeof name, "%llu", (unsigned long long)node->config_epoch);
        if (gossip->epoch_width > 0 && node->has_view)
            draw_right(line, 0, line.cols - 2, theme_style(ROLE_DIM), name);
        if (!node->has_view) {
            draw_text(gossip->place, i, 0, theme_style(ROLE_DIM), "hasn't answered yet");
            continue;
        }
        for (int c = 0; c < gossip->columns.visible; c++) {
            int about = gossip->columns.top + c;
            if (about < (int)model->node_count)
                view_gossip_draw_cell(model, gossip, from, about, i, c * gossip->cell_width);
        }
    }
    scroll_draw_arrows(&gossip->rows, gossip->place);
    const char *legend =
        gossip->cell_width != NARROW_CELL
            ? "what each row's node reports about each column's node, and the age of the last pong"
            : "o ok  x no link  h handshake  ? pfail  F fail  ! see below";
    bool scrolls = gossip->rows.count > gossip->rows.visible;
    int row = TITLE_ROWS + (scrolls ? gossip->rows.visible : gossip->rows.count);
    row += row < area.rows; /* a blank row, if there is room */
    row += draw_wrapped(
        area_rows(area, row, area.rows - row), 0, 0, theme_style(ROLE_DIM), legend, true);
    row = row < area.rows ? row + 1 : area.rows;
    view_gossip_draw_disagreements(tui, gossip, area_rows(all, row, all.rows - row));
}

static bool view_gossip_key(struct tui *tui, void *state, int key)
{
    struct gossip *gossip = state;
    if (key == KEY_LEFT || key == KEY_RIGHT) {
        scroll_move(&gossip->columns, key == KEY_LEFT ? -1 : 1);
        return true;
    }
    return scroll_key(&gossip->rows, key);
}

static void view_gossip_mouse(struct tui *tui, void *state, const struct mouse *mouse)
{
    struct gossip *gossip = state;
    int row = scroll_mouse(&gossip->rows, gossip->place, mouse);
    if (row >= 0) {
        gossip->rows.cursor = row;
        int column = (mouse->x - gossip->place.x) / gossip->cell_width + gossip->columns.top;
        if (mouse->x >= gossip->place.x && column < gossip->columns.count)
            gossip->columns.cursor = column;
    }
}

static bool view_gossip_go_to(struct tui *tui, void *state, int slot, int node)
{
    struct gossip *gossip = state;
    if (node == MODEL_NOBODY && slot >= 0)
        node = tui->model->slots[slot].owner;
    if (node == MODEL_NOBODY)
        return false;
    gossip->rows.cursor = node;
    return true;
}

static int view_gossip_shard(struct tui *tui, void *state)
{
    const struct gossip *gossip = state;
    return gossip->rows.cursor < (int)tui->model->node_count
               ? tui->model->nodes[gossip->rows.cursor]->shard
               : -1;
}

static void view_gossip_show_node(struct tui *tui, void *state)
{
    const struct gossip *gossip = state;
    if (gossip->rows.cursor < (int)tui->model->node_count)
        action_show_node(tui, gossip->rows.cursor);
}

static void view_gossip_copy(struct tui *tui, void *state, struct buffer *out)
{
    const struct gossip *gossip = state;
    if (gossip->rows.cursor < (int)tui->model->node_count)
        buffer_append_text(out, tui->model->nodes[gossip->rows.cursor]->id.text);
}

static const struct binding view_gossip_bindings[] = {
    { KEY_UP, .other_key = KEY_DOWN, .label = "arrows", .help = "move over rows and columns" },
    { '\r', .word = "details", .run = view_gossip_show_node,
        .help = "shows details of the row's node" },
    {},
};

const struct view view_gossip = {
    .name = "Gossip",
    .open = view_gossip_open,
    .close = view_gossip_close,
    .draw = view_gossip_draw,
    .mouse = view_gossip_mouse,
    .key = view_gossip_key,
    .go_to = view_gossip_go_to,
    .shard = view_gossip_shard,
    .copy = view_gossip_copy,
    .bindings = view_gossip_bindings,
};
