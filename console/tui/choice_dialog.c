/* Text above, and rows below it, of which one is chosen. */
#include "console/tui/choice_dialog.h"

#include "common/buffer.h"
#include "common/memory.h"
#include "console/tui/app.h"
#include "console/tui/node_text.h"
#include "console/tui/scroll.h"
#include "console/tui/tasks.h"
#include <ncurses.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum { CHOICE_TEXT = 400, CHOICE_WIDTH = 72 };

struct choice_row {
    int value, shard;
    char text[CHOICE_TEXT];
};

struct choice_dialog {
    char title[80];
    char warning[CHOICE_TEXT];
    struct buffer text;      /* above the rows */
    struct choice_row *rows; /* owned */
    int row_count, row_capacity;
    struct scroll scroll;
    struct area place; /* of the rows, when last drawn */
    int text_top;      /* rows of the text above the first that is shown */
    int text_shown;    /* how many there is room for */
    int text_hidden;   /* how many more there are */
    void (*answer)(struct tui *tui, void *context, int value);
    choice_dialog_update *update; /* may be NULL */
    void *context;
    struct baseline *baseline; /* owned; NULL: the answer is valid in any state */
};

struct choice_dialog *choice_dialog_new(const char *title)
{
    struct choice_dialog *dialog = memory_alloc_zeroed(1, sizeof *dialog);
    snprintf(dialog->title, sizeof dialog->title, "%s", title);
    return dialog;
}

void choice_dialog_add_text(struct choice_dialog *dialog, const char *format, ...)
{
    size_t before = dialog->text.len;
    buffer_append_text(&dialog->text, before > 0 ? "\n\n" : "");
    size_t begin = dialog->text.len;
    va_list args;
    va_start(args, format);
    buffer_vprintf(&dialog->text, format, args);
    va_end(args);
    if (dialog->text.len == begin) /* no blank row for an empty paragraph */
        dialog->text.len = before;
}

void choice_dialog_set_warning(struct choice_dialog *dialog, const char *format, ...)
{
    if (dialog->warning[0] == '\0')
        dialog->text_top = 0; /* scroll up, so that a new warning is visible */
    va_list args;
    va_start(args, format);
    vsnprintf(dialog->warning, sizeof dialog->warning, format, args);
    va_end(args);
}

void choice_dialog_clear_text(struct choice_dialog *dialog)
{
    dialog->text.len = 0;
    dialog->warning[0] = '\0';
}

void choice_dialog_set_update(struct choice_dialog *dialog, choice_dialog_update *update)
{
    dialog->update = update;
}

void choice_dialog_add_row(
    struct choice_dialog *dialog, int value, int shard, const char *format, ...)
{
    MEMORY_RESERVE(dialog->rows, dialog->row_capacity, dialog->row_count + 1);
    struct choice_row *row = &dialog->rows[dialog->row_count++];
    row->value = value;
    row->shard = shard;
    va_list args;
    va_start(args, format);
    vsnprintf(row->text, sizeof row->text, format, args);
    va_end(args);
}

void choice_dialog_set_baseline(struct choice_dialog *dialog, struct baseline *baseline)
{
    dialog->baseline = baseline;
}

void choice_dialog_prefer_row(struct choice_dialog *dialog)
{
    dialog->scroll.cursor = dialog->row_count - 1;
}

static void choice_dialog_close(struct tui *tui, void *state)
{
    struct choice_dialog *dialog = state;
    free(dialog->baseline);
    free(dialog->context);
    free(dialog->rows);
    buffer_free(&dialog->text);
    free(dialog);
}

static int choice_dialog_draw_warning(const struct choice_dialog *dialog, struct area area, int row)
{
    return draw_wrapped(area, row, 0, theme_style(ROLE_BAD_TEXT), dialog->warning, true);
}

/* Draws the warning and the paragraphs from `row` on, and returns how many rows they need. */
static int choice_dialog_draw_text(const struct choice_dialog *dialog, struct area area, int row)
{
    int rows = choice_dialog_draw_warning(dialog, area, row);
    rows += rows > 0;
    return rows +
           draw_wrapped(area, row + rows, 0, theme_style(ROLE_TEXT), dialog->text.data, true);
}

static int choice_dialog_text_rows(const struct choice_dialog *dialog, int cols)
{
    struct area measure = { 0, 0, 0, cols }; /* without rows, nothing is drawn */
    return choice_dialog_draw_text(dialog, measure, 0);
}

static void choice_dialog_size(struct tui *tui, void *state, int *rows, int *cols)
{
    struct choice_dialog *dialog = state;
    if (dialog->update != NULL) {
        dialog->update(tui, dialog, dialog->context);
        buffer_terminate(&dialog->text);
    }
    if (dialog->baseline != NULL)
        tasks_watch_baseline(tui->tasks);
    *cols = *cols < CHOICE_WIDTH ? *cols : CHOICE_WIDTH;
    *rows = choice_dialog_text_rows(dialog, *cols - 4) + 1 + dialog->row_count + 2;
}

static void choice_dialog_show_text(struct choice_dialog *dialog, struct area area)
{
    int needed = choice_dialog_text_rows(dialog, area.cols - 1);
    dialog->text_shown = area.rows;
    dialog->text_hidden = needed > area.rows ? needed - area.rows : 0;
    if (dialog->text_hidden > 0)
        area.cols--; /* for the arrows */
    if (dialog->text_top > dialog->text_hidden)
        dialog->text_top = dialog->text_hidden;
    choice_dialog_draw_text(dialog, area, -dialog->text_top);
    area.cols++;
    if (dialog->text_top > 0)
        draw_glyph(area, 0, area.cols - 1, theme_style(ROLE_DIM), GLYPH_UP);
    if (dialog->text_top < dialog->text_hidden)
        draw_glyph(area, area.rows - 1, area.cols - 1, theme_style(ROLE_DIM), GLYPH_DOWN);
}

/* On a short screen, the text and the rows each get half the height, and scroll. For the warning,
 * the text may take all but one row. */
static void choice_dialog_draw(struct tui *tui, void *state, struct area area)
{
    struct choice_dialog *dialog = state;
    int text = choice_dialog_text_rows(dialog, area.cols);
    int warning = choice_dialog_draw_warning(dialog, (struct area){ 0, 0, 0, area.cols - 1 }, 0);
    int least = MAX(MIN(text, area.rows / 2), MIN(warning, area.rows - 1));
    int rows = MIN(dialog->row_count, area.rows - least);
    choice_dialog_show_text(dialog, area_rows(area, 0, area.rows - rows));
    dialog->place = area_rows(area, area.rows - rows, rows);
    scroll_fit(&dialog->scroll, dialog->row_count, dialog->place.rows);
    for (int i = 0; i < dialog->scroll.visible && dialog->scroll.top + i < dialog->row_count; i++) {
        const struct choice_row *r = &dialog->rows[dialog->scroll.top + i];
        bool here = dialog->scroll.top + i == dialog->scroll.cursor;
        struct style style = theme_style(here ? ROLE_SELECT : ROLE_TEXT);
        draw_blank(dialog->place, i, 0, style);
        draw_text(dialog->place, i, 0, style, here ? ">" : " ");
        int col = 2;
        if (r->shard >= 0)
            col = node_text_draw_letter(tui->model, dialog->place, i, col, r->shard) + 1;
        draw_shortened(dialog->place, i, col, dialog->place.cols - col, style, r->text);
    }
    scroll_draw_arrows(&dialog->scroll, dialog->place);
}

static void choice_dialog_choose(struct tui *tui, struct choice_dialog *dialog, int row)
{
    int value = dialog->rows[row].value;
    void *context = dialog->context;
    void (*answer)(struct tui *, void *, int) = dialog->answer;
    struct baseline *baseline = dialog->baseline;
    dialog->context = NULL;
    dialog->baseline = NULL;
    tui_close_dialog(tui);
    if (value != CHOICE_NOTHING && (baseline == NULL || tasks_check_baseline(tui->tasks, baseline)))
        answer(tui, context, value);
    free(baseline);
    free(context);
}

static void choice_dialog_enter(struct tui *tui, void *state)
{
    struct choice_dialog *dialog = state;
    if (dialog->row_count > 0)
        choice_dialog_choose(tui, dialog, dialog->scroll.cursor);
}

static void choice_dialog_leave(struct tui *tui, void *state)
{
    tui_close_dialog(tui);
}

static bool choice_dialog_key(struct tui *tui, void *state, int key)
{
    struct choice_dialog *dialog = state;
    if (dialog->text_hidden > 0 && (key == KEY_PPAGE || key == KEY_NPAGE)) {
        int step = dialog->text_shown > 2 ? dialog->text_shown - 1 : 1;
        dialog->text_top += key == KEY_PPAGE ? -step : step;
        dialog->text_top = dialog->text_top < 0 ? 0 : dialog->text_top;
        return true;
    }
    return scroll_key(&dialog->scroll, key);
}

static void choice_dialog_mouse(struct tui *tui, void *state, const struct mouse *mouse)
{
    struct choice_dialog *dialog = state;
    int row = scroll_mouse(&dialog->scroll, dialog->place, mouse);
    if (row >= 0 && area_has(dialog->place, mouse->y, mouse->x))
        choice_dialog_choose(tui, dialog, row);
}

static const char *choice_dialog_title(void *state)
{
    return ((struct choice_dialog *)state)->title;
}

static bool choice_dialog_is_cut(struct tui *tui, void *state)
{
    return ((const struct choice_dialog *)state)->text_hidden > 0;
}

static const struct binding choice_dialog_bindings[] = {
    { '\r', .word = "choose", .help = "chooses the row under the cursor",
        .run = choice_dialog_enter },
    { KEY_NPAGE, .other_key = KEY_PPAGE, .word = "more", .is_available = choice_dialog_is_cut,
        .help = "scrolls the text if it doesn't fit on the screen" },
    { KEY_ESCAPE, .word = "close", .help = "closes the dialog and changes nothing",
        .run = choice_dialog_leave },
    {},
};

static const struct view choice_dialog_view = {
    .name = "question",
    .title = choice_dialog_title,
    .close = choice_dialog_close,
    .size = choice_dialog_size,
    .draw = choice_dialog_draw,
    .mouse = choice_dialog_mouse,
    .key = choice_dialog_key,
    .bindings = choice_dialog_bindings,
};

void choice_dialog_open(struct tui *tui, struct choice_dialog *dialog,
    void (*answer)(struct tui *tui, void *context, int value), void *context)
{
    dialog->answer = answer;
    dialog->context = context;
    buffer_terminate(&dialog->text);
    tui_open_dialog(tui, &choice_dialog_view, dialog);
}
