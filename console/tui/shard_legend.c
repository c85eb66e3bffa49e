/* Each shard takes the same width, so they line up in columns. If there are too many for that, the
 * names of their primaries are dropped first, then the slot counts. */
#include "console/tui/shard_legend.h"

#include "console/tui/node_text.h"
#include <stdio.h>

enum { LEGEND_ROWS_MAX = 2, LEGEND_GAP = 3, LEGEND_LETTER = 3 };

enum legend_form { LEGEND_NAMES, LEGEND_COUNTS, LEGEND_LETTERS };

static int shard_legend_text(
    const struct model *model, int shard, enum legend_form form, char *out, size_t size)
{
    const struct model_shard *s = &model->shards[shard];
    char name[NODE_TEXT_NAME_MAX] = "no primary";
    if (s->primary != MODEL_NOBODY)
        model_node_name(model, s->primary, name, sizeof name);
    if (form == LEGEND_NAMES)
        snprintf(out, size, "%s  %u", name, s->slot_count);
    else
        snprintf(out, size, "%u", s->slot_count);
    return draw_text_width(out);
}

struct legend_layout {
    enum legend_form form;
    int width, in_row; /* the columns that a shard takes; the shards in a row */
};

/* Chooses the form that fits into this many rows, but takes no more than two for text. */
static struct legend_layout shard_legend_lay_out(const struct model *model, int cols, int rows)
{
    int count = (int)model->shard_count;
    rows = rows < LEGEND_ROWS_MAX ? rows : LEGEND_ROWS_MAX;
    for (enum legend_form form = LEGEND_NAMES; form < LEGEND_LETTERS; form++) {
        char text[NODE_TEXT_NAME_MAX + 16];
        int widest = 0;
        for (int i = 0; i < count; i++) {
            int width = shard_legend_text(model, i, form, text, sizeof text);
            widest = width > widest ? width : widest;
        }
        int one = widest + LEGEND_LETTER + LEGEND_GAP;
        int in_row = (cols + LEGEND_GAP) / one; /* there is no gap after the last */
        if (in_row > 0 && (count + in_row - 1) / in_row <= rows)
            return (struct legend_layout){ form, one, in_row };
    }
    return (struct legend_layout){ LEGEND_LETTERS, LEGEND_LETTER, cols / LEGEND_LETTER };
}

int shard_legend_rows(const struct model *model, int cols, int most)
{
    int in_row = shard_legend_lay_out(model, cols, most).in_row;
    int rows = ((int)model->shard_count + in_row - 1) / in_row;
    return rows < most ? rows : most;
}

void shard_legend_draw(const struct model *model, struct area area, int current)
{
    struct legend_layout layout = shard_legend_lay_out(model, area.cols, area.rows);
    for (int i = 0; i < (int)model->shard_count; i++) {
        char text[NODE_TEXT_NAME_MAX + 16];
        int row = i / layout.in_row, col = i % layout.in_row * layout.width;
        int at = node_text_draw_letter(model, area, row, col, i) + 1;
        shard_legend_text(model, i, layout.form, text, sizeof text);
        if (layout.form != LEGEND_LETTERS)
            draw_text(area, row, at, theme_style(i == current ? ROLE_STRONG : ROLE_DIM), text);
    }
}

int shard_legend_at(const struct model *model, struct area area, int y, int x)
{
    if (!area_has(area, y, x) || model->shard_count == 0)
        return -1;
    struct legend_layout layout = shard_legend_lay_out(model, area.cols, area.rows);
    int col = (x - area.x) / layout.width, shard = (y - area.y) * layout.in_row + col;
    return col < layout.in_row && shard < (int)model->shard_count ? shard : -1;
}
