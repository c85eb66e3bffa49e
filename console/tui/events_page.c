/* The log of the model as a list. While the past is shown, the log of the live model is shown up to
 * that moment, because the model of the past knows only the minutes before it. */
#include "console/tui/events_page.h"

#include "common/memory.h"
#include "common/text.h"
#include "console/model/format.h"
#include "console/model/shown_time.h"
#include "console/tui/app.h"
#include "console/tui/list.h"
#include "console/tui/past.h"
#include <stdio.h>
#include <stdlib.h>

static const enum role events_roles[] = {
    [MODEL_GOOD] = ROLE_GOOD_TEXT,
    [MODEL_NEUTRAL] = ROLE_TEXT,
    [MODEL_BAD] = ROLE_BAD_TEXT,
};

enum { NEWEST_MAX = 200 /* rows of a screen */ };

struct events {
    const struct model_log *log;
    size_t later; /* events after the moment that is shown */
};

struct events_state {
    struct list list;
    struct events events;
};

static struct events events_find(const struct tui *tui)
{
    const struct model *model = tui->live != NULL ? tui->live : tui->model;
    struct events events = { &model->log, 0 };
    const struct model_event *event;
    while (past_is_shown(tui->past) && (event = model_log_at(events.log, events.later)) != NULL &&
           event->wall > shown_time_wall())
        events.later++;
    return events;
}

/* 0 is the newest; NULL: there are no more. */
static const struct model_event *events_at(const void *items, int item)
{
    const struct events *events = items;
    return model_log_at(events->log, events->later + (size_t)item);
}

static uint64_t events_id(const void *items, int item)
{
    return events_at(items, item)->number;
}

static void events_write_time(const void *items, int item, struct list_cell *cell)
{
    struct format clock;
    snprintf(cell->text, sizeof cell->text, "%s",
        format_day_clock(&clock, events_at(items, item)->wall, shown_time_wall()));
    cell->style = theme_style(ROLE_DIM);
}

static double events_rank_time(const void *items, int item)
{
    return (double)events_at(items, item)->wall;
}

/* Only within the last hour, when the age is more useful than the time of day. */
static void events_write_moment(const void *items, int item, struct list_cell *cell)
{
    enum { HOUR_MS = 3600000 };
    struct format moment;
    int64_t wall = events_at(items, item)->wall;
    if (shown_time_wall() - wall < HOUR_MS)
        snprintf(
            cell->text, sizeof cell->text, "%s", format_moment(&moment, wall, shown_time_wall()));
    cell->style = theme_style(ROLE_DIM);
}

static void events_write_kind(const void *items, int item, struct list_cell *cell)
{
    snprintf(
        cell->text, sizeof cell->text, "%s", model_event_kind_text(events_at(items, item)->kind));
    cell->style = theme_style(ROLE_DIM);
}

static void events_write_text(const void *items, int item, struct list_cell *cell)
{
    const struct model_event *event = events_at(items, item);
    text_print(cell->text, sizeof cell->text, "%s", event->text);
    cell->style = theme_style(events_roles[event->severity]);
}

static const struct list_column events_columns[] = {
    { "time", LIST_FIT, .write = events_write_time, .rank = events_rank_time },
    { "", 12, .write = events_write_moment, .rank = events_rank_time, .drop = 2 },
    { "kind", 9, .write = events_write_kind, .drop = 1 },
    { "event", LIST_REST, .write = events_write_text },
    {},
};

static const struct list_kind events_kind = { events_columns, events_id, .keeps_top = true };

static struct list *events_list(struct tui *tui, void *state)
{
    struct events_state *page = state;
    page->events = events_find(tui);
    uint64_t total = page->events.log->total;
    uint64_t count = total < MODEL_EVENTS_MAX ? total : MODEL_EVENTS_MAX;
    list_update(&page->list, &page->events, (int)(count - page->events.later));
    return &page->list;
}

static void events_draw_none(struct area area, int row)
{
    draw_text(area, row, 1, theme_style(ROLE_DIM), "nothing has happened yet");
}

static void events_draw(struct tui *tui, void *state, struct area area)
{
    const struct events_state *page = state;
    list_draw(events_list(tui, state), area);
    if (events_at(&page->events, 0) == NULL)
        events_draw_none(area, 2);
}

static void events_close(struct tui *tui, void *state)
{
    list_free(&((struct events_state *)state)->list);
    free(state);
}

/* The whole text, because its row may be too short for it. */
static void events_show_text(struct tui *tui, void *state)
{
    const struct events_state *page = state;
    int item = list_current(&page->list);
    if (item >= 0)
        tui_show_message(tui, events_at(&page->events, item)->severity, "%s",
            events_at(&page->events, item)->text);
}

static void events_leave(struct tui *tui, void *state)
{
    tui_close_dialog(tui);
}

static const struct binding events_bindings[] = {
    { '\r', .word = "full text", .help = "shows the full text", .run = events_show_text },
    { KEY_ESCAPE, .word = "back", .help = "back to the overview", .run = events_leave },
    {},
};

static const struct view events_page = {
    .name = "Events",
    .close = events_close,
    .draw = events_draw,
    .list = events_list,
    .bindings = events_bindings,
};

void events_page_open(struct tui *tui, const char *filter)
{
    struct events_state *page = memory_alloc_zeroed(1, sizeof *page);
    list_init(&page->list, &events_kind);
    snprintf(page->list.filter, sizeof page->list.filter, "%s", filter);
    tui_open_dialog(tui, &events_page, page);
}

/* Whether the event reports a fault that persists, and so is in the list of problems above. */
static bool events_is_listed(const struct tui *tui, const struct model_event *event)
{
    const struct findings *findings = &tui->model->findings;
    for (size_t i = 0; event->finding != NULL && i < findings->count; i++)
        if (findings->items[i]->logged_at == event->wall &&
            strcmp(findings->items[i]->row->name, event->finding) == 0)
            return true;
    return false;
}

/* Whether it only repeats that all is well, next to the end of the last problem. */
static bool events_is_repeated(const struct events *events, int item)
{
    const struct model_event *event = events_at(events, item);
    for (int other = item > 0 ? item - 1 : 1; other <= item + 1; other += 2) {
        const struct model_event *next = events_at(events, other);
        if (event->kind == MODEL_EVENT_STATE && next != NULL && next->wall == event->wall &&
            next->kind == MODEL_EVENT_FINDING)
            return true;
    }
    return false;
}

/* Returns how many there are, at most `most`. */
static int events_choose_newest(
    const struct tui *tui, const struct events *events, const struct model_event **chosen, int most)
{
    const struct model_event *event;
    int count = 0;
    for (int i = 0; count < most && (event = events_at(events, i)) != NULL; i++)
        if (!events_is_listed(tui, event) && !events_is_repeated(events, i))
            chosen[count++] = event;
    return count;
}

void events_draw_newest(struct tui *tui, struct area area)
{
    struct events events = events_find(tui);
    const struct model_event *newest[NEWEST_MAX];
    int rows =
        events_choose_newest(tui, &events, newest, area.rows < NEWEST_MAX ? area.rows : NEWEST_MAX);
    if (events_at(&events, 0) == NULL)
        events_draw_none(area, 0);
    int behind = 0; /* the column after the widest time */
    for (int row = 0; row < rows; row++) {
        struct format clock;
        int col = draw_text(area, row, 1, theme_style(ROLE_DIM),
            format_day_clock(&clock, newest[row]->wall, shown_time_wall()));
        behind = col > behind ? col : behind;
    }
    for (int row = 0; row < rows; row++)
        draw_shortened(area, row, behind + 2, area.cols - behind - 2,
            theme_style(events_roles[newest[row]->severity]), newest[row]->text);
}
