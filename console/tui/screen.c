/* Every redraw draws everything. ncurses finds out which cells have changed, and sends only
 * those. */
#include "console/tui/screen.h"

#include "console/tui/app.h"
#include "console/tui/click_areas.h"
#include "console/tui/footer.h"
#include "console/tui/header.h"
#include "console/tui/prompt.h"
#include <event2/event.h>
#include <ncurses.h>
#include <stdio.h>

bool screen_is_too_small(void)
{
    return LINES < TUI_MIN_ROWS || COLS < TUI_MIN_COLS;
}

enum { HEAD_ROWS = 2, KEYS_ROWS = 1 };

static void screen_draw_dialog(struct tui *tui, struct layer *dialog, struct area place)
{
    int rows = place.rows, cols = place.cols;
    const char *title = dialog->view->name;
    if (dialog->view->title != NULL)
        title = dialog->view->title(dialog->state);
    dialog->area = place;
    if (dialog->view->size == NULL) {
        draw_clear(place);
    } else {
        dialog->view->size(tui, dialog->state, &rows, &cols);
        rows = rows > place.rows ? place.rows : rows;
        cols = cols > place.cols ? place.cols : cols;
        struct area box = { place.y + (place.rows - rows) / 2, place.x + (place.cols - cols) / 2,
            rows, cols };
        dialog->area = draw_box(box, theme_style(ROLE_DIALOG), title);
    }
    dialog->view->draw(tui, dialog->state, dialog->area);
}

static void screen_draw_all(struct tui *tui)
{
    struct area all = { 0, 0, LINES, COLS };
    bool totals = header_has_totals_line(tui, LINES, COLS);
    struct area place = area_rows(all, HEAD_ROWS, LINES - HEAD_ROWS - totals - KEYS_ROWS);
    struct layer *view = tui_shown_view(tui);
    view->area = place;
    view->view->draw(tui, view->state, place);
    header_draw_verdict(tui, area_rows(all, 0, 1));
    header_draw_tabs(tui, area_rows(all, 1, 1), !totals);
    if (totals)
        header_draw_totals(tui, area_rows(all, LINES - KEYS_ROWS - 1, 1));
    for (int i = 0; i < tui->dialog_count; i++)
        screen_draw_dialog(tui, &tui->dialogs[i], place);
    footer_draw(tui, area_rows(all, HEAD_ROWS, LINES - HEAD_ROWS));
}

static void screen_draw_too_small(void)
{
    struct area all = { 0, 0, LINES, COLS };
    char text[80];
    snprintf(text, sizeof text, "The dashboard needs %dx%d; this is %dx%d. q quits.", TUI_MIN_COLS,
        TUI_MIN_ROWS, COLS, LINES);
    draw_wrapped(all, 0, 0, theme_style(ROLE_STRONG), text, true);
}

void screen_draw(struct tui *tui)
{
    tui->frame_pending = false;
    if (tui->away)
        return;
    tui->undrawn = false;
    tui->drawn_at = client_now();
    if (tui->frame != NULL)
        evtimer_del(tui->frame);
    click_areas_clear(tui->click_areas);
    tui->cursor_shown = false;
    erase();
    if (screen_is_too_small())
        screen_draw_too_small();
    else
        screen_draw_all(tui);
    bool in_prompt = prompt_is_open(tui->prompt);
    bool in_view = tui->cursor_shown && tui->dialog_count == 0;
    if (!in_prompt && in_view)
        move(tui->cursor_y, tui->cursor_x);
    curs_set(in_prompt || in_view ? 1 : 0);
    leaveok(stdscr, !in_prompt && !in_view); /* a hidden cursor may stay anywhere */
    refresh();
}
