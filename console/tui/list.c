/* The rows are the items that pass the filter, sorted. They are rebuilt when the items, the filter
 * or the order change, not on every redraw. */
#include "console/tui/list.h"

#include "common/memory.h"
#include "console/tui/view.h"
#include <limits.h>
#include <ncurses.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LIST_MARGIN = 1, LIST_TITLE_ROWS = 1 };

void list_init(struct list *list, const struct list_kind *kind)
{
    *list = (struct list){ .kind = kind, .sort = LIST_GIVEN_ORDER };
}

void list_free(struct list *list)
{
    free(list->rows);
    free(list->marked);
    *list = (struct list){};
}

/* FNV-1a. */
uint64_t list_id_add(uint64_t id, const void *data, size_t len)
{
    uint64_t hash = id != 0 ? id : 14695981039346656037u;
    for (size_t i = 0; i < len; i++)
        hash = (hash ^ ((const unsigned char *)data)[i]) * 1099511628211u;
    return hash;
}

uint64_t list_id_add_text(uint64_t id, const char *text)
{
    return list_id_add(id, text, strlen(text));
}

static int list_column_count(const struct list *list)
{
    int count = 0;
    while (count < LIST_COLUMNS_MAX && list->kind->columns[count].title != NULL)
        count++;
    return count;
}

static void list_write(const struct list *list, int column, int item, struct list_cell *cell)
{
    cell->text[0] = '\0';
    cell->style = theme_style(ROLE_TEXT);
    list->kind->columns[column].write(list->items, item, cell);
}

/* --- Marks --- */

static int list_find_mark(const struct list *list, uint64_t id)
{
    for (int i = 0; i < list->marked_count; i++)
        if (list->marked[i] == id)
            return i;
    return -1;
}

bool list_is_marked(const struct list *list, uint64_t id)
{
    return list_find_mark(list, id) >= 0;
}

void list_clear_marks(struct list *list)
{
    list->marked_count = 0;
}

static void list_mark(struct list *list, uint64_t id)
{
    int at = list_find_mark(list, id);
    if (at >= 0) {
        list->marked[at] = list->marked[--list->marked_count];
        return;
    }
    MEMORY_RESERVE(list->marked, list->marked_capacity, list->marked_count + 1);
    list->marked[list->marked_count++] = id;
}

/* --- Rows --- */

static bool list_lets_through(const struct list *list, int item)
{
    struct list_cell cell;
    if (list->filter[0] == '\0')
        return true;
    if (list->filter_is_group)
        return list->kind->is_in_group(list->items, item, list->filter);
    for (int i = 0; i < list_column_count(list); i++) {
        list_write(list, i, item, &cell);
        if (strcasestr(cell.text, list->filter) != NULL)
            return true;
    }
    return false;
}

static int list_compare(const void *a, const void *b, void *context)
{
    const struct list *list = context;
    int one = ((const struct list_row *)a)->item, other = ((const struct list_row *)b)->item;
    const struct list_column *column = &list->kind->columns[list->sort];
    int order = 0;
    if (column->rank != NULL) {
        double x = column->rank(list->items, one), y = column->rank(list->items, other);
        order = x < y ? -1 : x > y;
    } else {
        struct list_cell x, y;
        list_write(list, list->sort, one, &x);
        list_write(list, list->sort, other, &y);
        order = strcmp(x.text, y.text);
    }
    if (order == 0)
        return one - other;
    return column->down ? -order : order;
}

static int list_compare_ids(const void *a, const void *b)
{
    uint64_t one = ((const struct list_row *)a)->id, other = ((const struct list_row *)b)->id;
    return one < other ? -1 : one > other;
}

static void list_sort(struct list *list, struct list_row *rows, int count)
{
    if (list->sort != LIST_GIVEN_ORDER)
        qsort_r(rows, (size_t)count, sizeof *rows, list_compare, list);
}

/* Puts the new rows into the order of the old ones. Returns false and leaves them unchanged if some
 * weren't there before. */
static bool list_keep_order(const struct list *list, struct list_row *rows, int count)
{
    int kept = 0;
    size_t size = (size_t)count * sizeof *rows;
    struct list_row *by_id = memory_copy(rows, size + 1), *ordered = memory_alloc(size + 1);
    qsort(by_id, (size_t)count, sizeof *by_id, list_compare_ids);
    for (int i = 0; i < list->scroll.count && kept < count; i++) {
        const struct list_row *row =
            bsearch(&list->rows[i], by_id, (size_t)count, sizeof *by_id, list_compare_ids);
        if (row != NULL)
            ordered[kept++] = *row;
    }
    if (kept == count)
        memcpy(rows, ordered, size);
    free(by_id);
    free(ordered);
    return kept == count;
}

/* Puts the cursor back on the item that it was on, and the item into the same row of the screen. */
static void list_restore_cursor(struct list *list, uint64_t id)
{
    int above = list->scroll.cursor - list->scroll.top;
    if (list->kind->keeps_top && list->scroll.cursor == 0 && id != list->followed_to_top)
        return;
    for (int i = 0; i < list->scroll.count; i++) {
        if (list->rows[i].id == id) {
            list->scroll.cursor = i;
            list->scroll.top = i - above;
            list->followed_to_top = i == 0 ? id : 0;
            return;
        }
    }
}

/* Rebuilds the rows. sorted: sort them even if there are no new ones. */
static void list_make_rows(struct list *list, bool sorted)
{
    struct list_row *rows = memory_alloc((size_t)list->item_count * sizeof *rows + 1);
    int count = 0, before = list->scroll.count;
    uint64_t under = list->scroll.cursor < before ? list->rows[list->scroll.cursor].id : 0;
    for (int i = 0; i < list->item_count; i++)
        if (list_lets_through(list, i))
            rows[count++] = (struct list_row){ i, list->kind->id(list->items, i) };
    if (list->sort != LIST_GIVEN_ORDER && (sorted || !list_keep_order(list, rows, count)))
        list_sort(list, rows, count);
    free(list->rows);
    list->rows = rows;
    scroll_fit(&list->scroll, count, list->scroll.visible);
    if (before > 0)
        list_restore_cursor(list, under);
    scroll_fit(&list->scroll, count, list->scroll.visible);
}

static int list_measure_column(const struct list *list, int column)
{
    struct list_cell cell;
    int widest = draw_text_width(list->kind->columns[column].title);
    for (int item = 0; item < list->item_count; item++) {
        list_write(list, column, item, &cell);
        int width = draw_text_width(cell.text);
        widest = width > widest ? width : widest;
    }
    return widest;
}

static bool list_is_unused(const struct list *list, int column)
{
    struct list_cell cell = { "" };
    if (!list->kind->columns[column].optional)
        return false;
    for (int item = 0; item < list->item_count && cell.text[0] == '\0'; item++)
        list_write(list, column, item, &cell);
    return cell.text[0] == '\0';
}

/* Finds the widths of the LIST_FIT columns. The width of the LIST_REST column changes in steps, so
 * that the columns after it seldom move. */
static void list_measure(struct list *list)
{
    enum { STEP = 8 };
    int count = list_column_count(list);
    list->longest = INT_MAX;
    for (int i = 0; i < count; i++) {
        list->widths[i] = list->kind->columns[i].width;
        list->unused[i] = list_is_unused(list, i);
        if (list->widths[i] == LIST_REST && i + 1 < count)
            list->longest = (list_measure_column(list, i) + STEP) / STEP * STEP;
        if (list->widths[i] != LIST_FIT)
            continue;
        int width = list_measure_column(list, i);
        list->widths[i] = width < LIST_FIT_MAX ? width : LIST_FIT_MAX;
    }
}

void list_update(struct list *list, const void *items, int count)
{
    list->items = items;
    list->item_count = count;
    list_make_rows(list, false);
    list_measure(list);
}

void list_sort_again(struct list *list)
{
    bool at_start = list->scroll.cursor == 0;
    list_make_rows(list, true);
    if (at_start)
        list->scroll.cursor = list->scroll.top = 0;
}

int list_current(const struct list *list)
{
    return list->scroll.cursor < list->scroll.count ? list->rows[list->scroll.cursor].item : -1;
}

bool list_go_to(struct list *list, uint64_t id)
{
    for (int i = 0; i < list->scroll.count; i++) {
        if (list->rows[i].id == id) {
            scroll_move(&list->scroll, i - list->scroll.cursor);
            return true;
        }
    }
    return false;
}

void list_filter(struct list *list, const char *text)
{
    snprintf(list->filter, sizeof list->filter, "%s", text);
    list->filter_is_group = false;
    list_make_rows(list, true);
}

void list_filter_group(struct list *list, const char *name)
{
    snprintf(list->filter, sizeof list->filter, "%s", name);
    list->filter_is_group = true;
    list_make_rows(list, true);
}

void list_copy(const struct list *list, struct buffer *out)
{
    struct list_cell cell;
    int item = list_current(list);
    for (int i = 0; item >= 0 && i < list_column_count(list); i++) {
        buffer_append_text(out, i > 0 ? "\t" : "");
        if (list->kind->columns[i].copy != NULL) {
            list->kind->columns[i].copy(list->items, item, out);
            continue;
        }
        list_write(list, i, item, &cell);
        buffer_append_text(out, cell.text);
    }
}

/* --- Drawing --- */

/* Where a column is drawn. */
struct list_span {
    int col, width; /* width 0: it isn't drawn */
};

/* The gap after a column: one space if a right-aligned column follows, because that begins with
 * spaces in most rows. */
static int list_gap(const struct list *list, const struct list_span *spans, int count, int column)
{
    for (int i = column + 1; i < count; i++)
        if (spans[i].width != 0)
            return list->kind->columns[i].right ? 1 : 2;
    return 0;
}

/* The narrowest that the column can be. */
static int list_column_width(const struct list *list, int column)
{
    return list->widths[column] != LIST_REST ? list->widths[column]
           : list->longest < LIST_REST_LEAST ? list->longest
                                             : LIST_REST_LEAST;
}

static int list_needed_width(const struct list *list, const struct list_span *spans, int count)
{
    int width = LIST_MARGIN;
    for (int i = 0; i < count; i++)
        if (spans[i].width != 0)
            width += list_column_width(list, i) + list_gap(list, spans, count, i);
    return width;
}

/* The column to drop first if not all fit; -1: all remaining columns must stay. */
static int list_least_column(const struct list *list, const struct list_span *spans, int count)
{
    int least = -1;
    for (int i = 0; i < count; i++) {
        int drop = list->kind->columns[i].drop;
        if (spans[i].width != 0 && drop > 0 &&
            (least < 0 || drop > list->kind->columns[least].drop))
            least = i;
    }
    return least;
}

/* The column to truncate if the rest still doesn't fit: the widest LIST_FIT column. */
static int list_widest_column(const struct list *list, const struct list_span *spans, int count)
{
    int widest = -1;
    for (int i = 0; i < count; i++)
        if (spans[i].width != 0 && list->kind->columns[i].width == LIST_FIT &&
            (widest < 0 || list->widths[i] > list->widths[widest]))
            widest = i;
    return widest;
}

/* Leaves out columns until the others fit. Returns the number of columns. */
static int list_lay_out(const struct list *list, int cols, struct list_span *spans)
{
    int count = list_column_count(list), least, col = LIST_MARGIN;
    cols--; /* the last one is left to the arrows */
    for (int i = 0; i < count; i++)
        spans[i].width = !list->unused[i];
    while (list_needed_width(list, spans, count) > cols &&
           (least = list_least_column(list, spans, count)) >= 0)
        spans[least].width = 0;
    int room = cols - list_needed_width(list, spans, count);
    int cut = room < 0 ? list_widest_column(list, spans, count) : -1;
    for (int i = 0; i < count; i++) {
        if (spans[i].width == 0)
            continue;
        int gap = list_gap(list, spans, count, i);
        int width = list_column_width(list, i), more = 0;
        if (list->widths[i] == LIST_REST && room > 0)
            more = list->longest - width < room ? list->longest - width : room;
        if (i == cut)
            more = width + room > 1 ? room : 1 - width;
        spans[i] = (struct list_span){ col, width + more };
        col += spans[i].width + gap;
    }
    return count;
}

static void list_draw_cell(struct area area, const struct list_span *span, struct style style,
    const char *text, bool right)
{
    int blanks = right ? span->width - draw_text_width(text) : 0;
    blanks = blanks > 0 ? blanks : 0;
    draw_shortened(area, 0, span->col + blanks, span->width - blanks, style, text);
}

static void list_draw_row(
    struct list *list, const struct list_span *spans, int count, struct area line, int index)
{
    const struct list_row *row = &list->rows[index];
    bool here = index == list->scroll.cursor && !list->passive,
         marked = list_is_marked(list, row->id);
    if (here)
        draw_blank(line, 0, 0, theme_style(ROLE_SELECT));
    for (int i = 0; i < count; i++) {
        const struct list_column *column = &list->kind->columns[i];
        struct list_cell cell;
        if (spans[i].width == 0)
            continue;
        if (column->draw != NULL) {
            struct area place = { line.y, line.x + spans[i].col, 1, spans[i].width };
            column->draw(list->items, row->item, place, here);
            continue;
        }
        list_write(list, i, row->item, &cell);
        struct style style = marked ? theme_style(ROLE_MARKED_ROW) : cell.style;
        list_draw_cell(
            line, &spans[i], here ? theme_selected_style(style) : style, cell.text, column->right);
    }
}

static void list_draw_titles(
    const struct list *list, const struct list_span *spans, int count, struct area area)
{
    for (int i = 0; i < count; i++) {
        struct style style = theme_style(i == list->sort ? ROLE_STRONG : ROLE_DIM);
        if (i == list->sort)
            style.attrs |= A_UNDERLINE;
        if (spans[i].width > 0)
            list_draw_cell(
                area, &spans[i], style, list->kind->columns[i].title, list->kind->columns[i].right);
    }
}

void list_draw(struct list *list, struct area area)
{
    struct list_span spans[LIST_COLUMNS_MAX];
    int count = list_lay_out(list, area.cols, spans);
    int titles = list->kind->untitled ? 0 : LIST_TITLE_ROWS;
    if (titles > 0)
        list_draw_titles(list, spans, count, area_rows(area, 0, titles));
    list->place = area_rows(area, titles, area.rows - titles);
    scroll_fit(&list->scroll, list->scroll.count, list->place.rows);
    for (int i = 0; i < list->scroll.visible && list->scroll.top + i < list->scroll.count; i++)
        list_draw_row(list, spans, count, area_rows(list->place, i, 1), list->scroll.top + i);
    if (list->scroll.count == 0 && list->filter[0] != '\0')
        draw_format(list->place, 0, 0, theme_style(ROLE_DIM),
            "none of %d rows %s \"%s\"; Esc shows all", list->item_count,
            list->filter_is_group ? "belongs to" : "contains", list->filter);
    scroll_draw_arrows(&list->scroll, list->place);
}

/* --- Keys and the mouse --- */

static void list_sort_by(struct list *list, int column)
{
    list->sort = column;
    list_sort_again(list);
}

/* The next match of the filter is the next row; it wraps around after the last. */
static void list_next_match(struct list *list, int by)
{
    int to = list->scroll.cursor + by;
    if (to >= list->scroll.count)
        to = 0;
    scroll_move(&list->scroll, (to < 0 ? list->scroll.count - 1 : to) - list->scroll.cursor);
}

bool list_key(struct list *list, int key)
{
    bool filtered = list->filter[0] != '\0';
    switch (key) {
    case 's':
        list_sort_by(
            list, list->sort + 1 < list_column_count(list) ? list->sort + 1 : LIST_GIVEN_ORDER);
        return true;
    case 'n':
    case 'N':
        if (filtered)
            list_next_match(list, key == 'n' ? 1 : -1);
        return filtered;
    case ' ':
        if (!list->kind->marks || list->scroll.count == 0)
            return false;
        list_mark(list, list->rows[list->scroll.cursor].id);
        scroll_move(&list->scroll, 1);
        return true;
    case KEY_ESCAPE:
        if (filtered)
            list_filter(list, "");
        else if (list->marked_count > 0)
            list_clear_marks(list);
        else
            return false;
        return true;
    default:
        return scroll_key(&list->scroll, key);
    }
}

static void list_click_title(struct list *list, int col)
{
    struct list_span spans[LIST_COLUMNS_MAX];
    int count = list_lay_out(list, list->place.cols, spans);
    for (int i = 0; i < count; i++)
        if (spans[i].width > 0 && col >= spans[i].col && col < spans[i].col + spans[i].width)
            list_sort_by(list, list->sort == i ? LIST_GIVEN_ORDER : i);
}

void list_mouse(struct list *list, const struct mouse *mouse)
{
    int row = scroll_mouse(&list->scroll, list->place, mouse);
    if (row >= 0)
        list->scroll.cursor = row;
    else if (mouse->kind == MOUSE_PRESS && !list->kind->untitled &&
             mouse->y == list->place.y - LIST_TITLE_ROWS)
        list_click_title(list, mouse->x - list->place.x);
}
