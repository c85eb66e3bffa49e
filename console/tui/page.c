/* The lines are rewrapped on every redraw, because the width may have changed. */
#include "console/tui/page.h"

#include "common/memory.h"
#include "console/tui/app.h"
#include "console/tui/scroll.h"
#include <ncurses.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { PAGE_TEXT = 700, PAGE_WIDTH = 110, PAGE_TITLE_ROWS = 2 };

struct page_line {
    enum role role;
    char label[24];
    char text[PAGE_TEXT];
};

struct page {
    struct view view; /* its own, because it may have other keys */
    char title[80];
    struct page_line *lines; /* owned */
    int count, capacity;
    int label_width;
    struct scroll scroll; /* its cursor is the first visible row */
};

struct page *page_new(const char *title)
{
    struct page *page = memory_alloc_zeroed(1, sizeof *page);
    snprintf(page->title, sizeof page->title, "%s", title);
    return page;
}

void page_add(struct page *page, enum role role, const char *label, const char *format, ...)
{
    MEMORY_RESERVE(page->lines, page->capacity, page->count + 1);
    struct page_line *line = &page->lines[page->count++];
    line->role = role;
    snprintf(line->label, sizeof line->label, "%s", label != NULL ? label : "");
    int width = draw_text_width(line->label);
    page->label_width = width > page->label_width ? width : page->label_width;
    va_list args;
    va_start(args, format);
    vsnprintf(line->text, sizeof line->text, format, args);
    va_end(args);
}

static void page_close(struct tui *tui, void *state)
{
    struct page *page = state;
    free(page->lines);
    free(page);
}

/* Draws a line from `row` on, which may be outside of the area. Returns how many rows it needs. If
 * `show` is false, it only counts them. */
static int page_draw_line(
    const struct page *page, const struct page_line *line, struct area area, int row, bool show)
{
    bool labelled = line->label[0] != '\0';
    int indent = labelled ? page->label_width + 2 : 0;
    struct style style = theme_style(labelled ? ROLE_TEXT : line->role);
    if (labelled && show)
        draw_text(area, row, 0, theme_style(line->role), line->label);
    int rows = draw_wrapped(area, row, indent, style, line->text, show);
    return rows > 0 ? rows : 1;
}

static int page_height(const struct page *page, int cols)
{
    struct area area = { 0, 0, 10000, cols };
    int rows = 0;
    for (int i = 0; i < page->count; i++)
        rows += page_draw_line(page, &page->lines[i], area, 0, false);
    return rows;
}

static void page_draw(struct tui *tui, void *state, struct area area)
{
    struct page *page = state;
    struct area place = area_rows(area, PAGE_TITLE_ROWS, area.rows - PAGE_TITLE_ROWS);
    place.x++;
    place.cols = place.cols - 2 > PAGE_WIDTH ? PAGE_WIDTH : place.cols - 2;
    int height = page_height(page, place.cols);
    scroll_fit(&page->scroll, height > place.rows ? height - place.rows + 1 : 1, 1);
    int row = -page->scroll.cursor;
    for (int i = 0; i < page->count; i++)
        row += page_draw_line(page, &page->lines[i], place, row, true);
    draw_text(area, 0, 1, theme_style(ROLE_STRONG), page->title);
    if (page->scroll.cursor > 0)
        draw_glyph(area, PAGE_TITLE_ROWS, area.cols - 1, theme_style(ROLE_DIM), GLYPH_UP);
    if (page->scroll.cursor + place.rows < height)
        draw_glyph(area, area.rows - 1, area.cols - 1, theme_style(ROLE_DIM), GLYPH_DOWN);
}

static bool page_key(struct tui *tui, void *state, int key)
{
    struct page *page = state;
    return scroll_key(&page->scroll, key);
}

static void page_mouse(struct tui *tui, void *state, const struct mouse *mouse)
{
    struct page *page = state;
    if (mouse->kind == MOUSE_WHEEL_UP || mouse->kind == MOUSE_WHEEL_DOWN)
        scroll_move(&page->scroll, mouse->kind == MOUSE_WHEEL_UP ? -3 : 3);
}

static void page_leave(struct tui *tui, void *state)
{
    tui_close_dialog(tui);
}

static const struct binding page_bindings[] = {
    { KEY_ESCAPE, .other_key = '\r', .word = "back", .help = "closes the page", .run = page_leave },
    {},
};

static const struct view page_view = {
    .name = "this page",
    .close = page_close,
    .draw = page_draw,
    .mouse = page_mouse,
    .key = page_key,
};

void page_show(struct tui *tui, struct page *page)
{
    page_show_with(tui, page, page_bindings);
}

void page_show_with(struct tui *tui, struct page *page, const struct binding *bindings)
{
    page->view = page_view;
    page->view.bindings = bindings;
    tui_open_dialog(tui, &page->view, page);
}
