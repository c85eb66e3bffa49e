/* What views, dialogs and actions can ask the dashboard to do. */
#include "console/tui/app.h"

#include "console/tui/past.h"
#include "console/tui/tasks.h"
#include "console/tui/terminal.h"
#include "console/tui/views.h"
#include <event2/event.h>
#include <stdarg.h>
#include <stdio.h>

const struct view *const tui_views[VIEW_COUNT] = {
    [VIEW_OVERVIEW] = &view_overview,
    [VIEW_SLOTS] = &view_slots,
    [VIEW_GOSSIP] = &view_gossip,
    [VIEW_KEYS] = &view_keys,
    [VIEW_SLOW_LOG] = &view_slow_log,
    [VIEW_CLIENTS] = &view_clients,
    [VIEW_CONFIG] = &view_config,
    [VIEW_TASKS] = &view_tasks,
};

void tui_redraw(struct tui *tui)
{
    if (tui->frame_pending || tui->frame == NULL)
        return;
    int64_t wait = tui->drawn_at + TUI_FRAME_MS - client_now();
    struct timeval until = { 0, wait > 0 ? wait * 1000 : 0 };
    tui->frame_pending = true;
    evtimer_add(tui->frame, &until);
}

void tui_hand_over_terminal(struct tui *tui)
{
    event_del(tui->input);
    tui->away = true;
    terminal_leave();
}

void tui_take_back_terminal(struct tui *tui)
{
    if (!tui->away)
        return;
    tui->away = false;
    terminal_return();
    event_add(tui->input, NULL);
    tui_redraw(tui);
}

void tui_show_view(struct tui *tui, enum tui_view view)
{
    while (tui->dialog_count > 0)
        tui_close_dialog(tui);
    tui->current = view;
    tui->undrawn = true;
    tui_redraw(tui);
}

struct layer *tui_top_dialog(struct tui *tui)
{
    return tui->dialog_count > 0 ? &tui->dialogs[tui->dialog_count - 1] : NULL;
}

struct layer *tui_shown_view(struct tui *tui)
{
    struct layer *view = &tui->views[tui->current];
    return view->view->only_now && past_is_shown(tui->past) ? &tui->not_kept : view;
}

struct layer *tui_top(struct tui *tui)
{
    struct layer *dialog = tui_top_dialog(tui);
    return dialog != NULL ? dialog : tui_shown_view(tui);
}

struct list *tui_current_list(struct tui *tui)
{
    const struct layer *top = tui_top(tui);
    return top->view->list != NULL ? top->view->list(tui, top->state) : NULL;
}

void tui_open_dialog(struct tui *tui, const struct view *view, void *state)
{
    if (tui->dialog_count == TUI_DIALOGS_MAX)
        tui_close_dialog(tui);
    tui->dialogs[tui->dialog_count++] = (struct layer){ .view = view, .state = state };
    tui->undrawn = tui->dialog_opened = true;
    tui_redraw(tui);
}

void tui_close_dialog(struct tui *tui)
{
    struct layer *top = tui_top_dialog(tui);
    if (top == NULL)
        return;
    tui->dialog_count--;
    tui->mouse_target = NULL;
    if (top->view->close != NULL)
        top->view->close(tui, top->state);
    tui_redraw(tui);
}

void tui_show_message(struct tui *tui, enum model_severity severity, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(tui->message, sizeof tui->message, format, args);
    va_end(args);
    tui->message_severity = severity;
    tui_redraw(tui);
}

void tui_end(struct tui *tui, int exit_code)
{
    tui->ended = true;
    tui->exit_code = exit_code;
    client_interrupt(tui->client);
}

bool tui_is_busy(const struct tui *tui)
{
    return tasks_running(tui->tasks) != NULL || tui->changes_config;
}

void tui_quit(struct tui *tui)
{
    if (tui_is_busy(tui))
        tui->quits = true;
    else
        tui_end(tui, 0);
}

int tui_current_shard(struct tui *tui)
{
    const struct layer *layer = tui_top(tui);
    return layer->view->shard != NULL ? layer->view->shard(tui, layer->state) : -1;
}

void tui_go_to(struct tui *tui, int slot, int node)
{
    static const enum tui_view others[] = { VIEW_SLOTS, VIEW_OVERVIEW };
    const struct layer *layer = tui_shown_view(tui);
    if (layer->view->go_to != NULL && layer->view->go_to(tui, layer->state, slot, node))
        return;
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        layer = &tui->views[others[i]];
        if (layer->view->go_to(tui, layer->state, slot, node)) {
            tui_show_view(tui, others[i]);
            return;
        }
    }
}
