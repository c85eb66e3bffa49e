/* A cell stands for about 200 slots at 80 columns. With colours it is a coloured blank, and each
 * stretch of one shard has the shard's letter in its middle. Without colours each cell is a
 * letter. */
#include "console/tui/ribbon.h"

#include <ncurses.h>

enum { LETTER_ROOM = 3 }; /* cells that a stretch needs to have a letter */

/* cell: counted from the left, continuing in the next row. */
static unsigned ribbon_first(struct area area, int cell)
{
    return (unsigned)((uint64_t)SLOT_COUNT * (unsigned)cell / (unsigned)(area.cols * area.rows));
}

unsigned ribbon_slot_at(struct area area, int y, int x)
{
    return ribbon_first(area, (y - area.y) * area.cols + x - area.x);
}

static struct slotmap_summary ribbon_cell(
    struct area area, const struct slotmap_slot *slots, int row, int col)
{
    int cell = row * area.cols + col;
    unsigned first = ribbon_first(area, cell), next = ribbon_first(area, cell + 1);
    return slotmap_summarize(slots, first, next > first ? next - 1 : first);
}

static bool ribbon_is_plain(struct slotmap_summary cell)
{
    return cell.shard != SLOTMAP_NO_SHARD && (cell.flags & ~(unsigned)SLOTMAP_MARKED) == 0;
}

static void ribbon_draw_cell(
    struct area area, int row, int col, struct slotmap_summary cell, bool letter)
{
    struct style style = { -1, theme_shard_colour((unsigned)cell.shard), 0 };
    bool coloured = theme_level() != THEME_NONE;
    char text[2] = " ";
    if (coloured)
        style.fg = theme_on_shard();
    if (cell.shard == SLOTMAP_NO_SHARD || (cell.flags & SLOTMAP_UNSERVED)) {
        style = theme_style(ROLE_BAD);
        text[0] = '!';
    } else if (cell.flags & SLOTMAP_DISPUTED) {
        style = theme_style(ROLE_WARN);
        text[0] = '?';
    } else if (cell.flags & SLOTMAP_MOVING) {
        if (coloured && cell.target != SLOTMAP_NO_SHARD)
            style.fg = theme_shard_colour((unsigned)cell.target);
        draw_glyph(area, row, col, style, GLYPH_HATCH);
        return;
    } else if (letter || !coloured) {
        text[0] = theme_shard_letter((unsigned)cell.shard);
    }
    draw_text(area, row, col, style, text);
}

static void ribbon_draw_row(struct area area, const struct slotmap_slot *slots, int row)
{
    for (int col = 0; col < area.cols;) {
        struct slotmap_summary cell = ribbon_cell(area, slots, row, col);
        int end = col + 1;
        while (end < area.cols && ribbon_is_plain(cell)) {
            struct slotmap_summary next = ribbon_cell(area, slots, row, end);
            if (!ribbon_is_plain(next) || next.shard != cell.shard)
                break;
            end++;
        }
        int middle = end - col >= LETTER_ROOM ? col + (end - col) / 2 : -1;
        for (; col < end; col++)
            ribbon_draw_cell(area, row, col, cell, col == middle);
    }
}

void ribbon_draw(struct area area, const struct slotmap_slot *slots)
{
    for (int row = 0; row < area.rows; row++)
        ribbon_draw_row(area, slots, row);
}
