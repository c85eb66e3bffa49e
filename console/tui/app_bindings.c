/* The keys that work in every view, and what opens when they are pressed. */
#include "console/tui/action.h"
#include "console/tui/app.h"
#include "console/tui/find.h"
#include "console/tui/list.h"
#include "console/tui/past.h"
#include "console/tui/prompt.h"
#include "console/tui/prompt_line.h"
#include "console/tui/tasks.h"
#include "console/tui/terminal.h"
#include <ncurses.h>
#include <stdio.h>

enum { CTRL_L = 12 };

static bool app_is_operation_running(struct tui *tui, void *state)
{
    return tasks_running(tui->tasks) != NULL;
}

static bool app_can_pause(struct tui *tui, void *state)
{
    const struct operation *operation = tasks_running(tui->tasks);
    return operation != NULL && operation_can_pause(operation);
}

static const char *app_pause_word(struct tui *tui, void *state)
{
    bool running = tasks_running(tui->tasks) != NULL;
    return running && tasks_at(tui->tasks, 0)->progress.paused ? "continue" : "pause";
}

static void app_pause(struct tui *tui, void *state)
{
    tasks_pause(tui->tasks);
}

static void app_cancel(struct tui *tui, void *state)
{
    action_cancel(tui);
}

/* --- / and : --- */

static void app_filter(struct tui *tui, void *context, const char *text)
{
    struct list *list = tui_current_list(tui);
    if (list != NULL)
        list_filter(list, text);
}

static const char *app_filter_hint(struct tui *tui, const char *text)
{
    return "shows only rows that contain this text";
}

static void app_find(struct tui *tui, void *context, const char *text)
{
    find_run(tui, text);
}

static const char *app_find_hint(struct tui *tui, const char *text)
{
    return find_hint();
}

static void app_run_command(struct tui *tui, void *context, const char *text)
{
    prompt_line_run(tui, text);
}

static const struct prompt_kind app_filter_kind = { "/", .most = LIST_FILTER_MAX - 1,
    .changed = app_filter, .hint = app_filter_hint };
static const struct prompt_kind app_find_kind = { "/", .run = app_find, .hint = app_find_hint };
static const struct prompt_kind app_command_kind = { ":", .run = app_run_command,
    .is_secret = prompt_line_is_secret, .hint = prompt_line_hint,
    .complete = prompt_line_complete };

static void app_open_filter(struct tui *tui, void *state)
{
    const struct list *list = tui_current_list(tui);
    if (list != NULL)
        prompt_open(tui->prompt, &app_filter_kind, list->filter, NULL);
    else
        prompt_open(tui->prompt, &app_find_kind, "", NULL);
}

static void app_open_command(struct tui *tui, void *state)
{
    prompt_open(tui->prompt, &app_command_kind, "", NULL);
}

/* --- The past --- */

static bool app_is_past(struct tui *tui, void *state)
{
    return past_is_shown(tui->past);
}

static bool app_has_now(struct tui *tui, void *state)
{
    return past_is_shown(tui->past) && tui->live != NULL && tui->dialog_count == 0;
}

static void app_step_back(struct tui *tui, void *state)
{
    past_move(tui->past, -PAST_STEP_MS);
}

static void app_step_forward(struct tui *tui, void *state)
{
    past_move(tui->past, PAST_STEP_MS);
}

static void app_leap_back(struct tui *tui, void *state)
{
    past_move(tui->past, -PAST_LEAP_MS);
}

static void app_leap_forward(struct tui *tui, void *state)
{
    past_move(tui->past, PAST_LEAP_MS);
}

static void app_play(struct tui *tui, void *state)
{
    past_play(tui->past);
}

static void app_leave_past(struct tui *tui, void *state)
{
    past_leave(tui->past);
}

/* --- Others --- */

static void app_copy(struct tui *tui, void *state)
{
    const struct layer *top = tui_top(tui);
    const struct list *list = tui_current_list(tui);
    struct buffer text = {};
    if (top->view->copy != NULL)
        top->view->copy(tui, top->state, &text);
    else if (list != NULL)
        list_copy(list, &text);
    buffer_terminate(&text);
    if (text.len == 0)
        tui_show_message(tui, MODEL_NEUTRAL, "there is nothing to copy here");
    else if (terminal_copy(buffer_bytes(&text)))
        tui_show_message(tui, MODEL_NEUTRAL, "sent to the terminal's clipboard: %s", text.data);
    else
        tui_show_message(tui, MODEL_BAD, "the text is too long for the terminal's clipboard");
    buffer_free(&text);
}

static bool app_is_away(struct tui *tui, void *state)
{
    return tui->current != VIEW_OVERVIEW;
}

static void app_go_back(struct tui *tui, void *state)
{
    tui_show_view(tui, VIEW_OVERVIEW);
}

static void app_help(struct tui *tui, void *state)
{
    action_help(tui);
}

static void app_repaint(struct tui *tui, void *state)
{
    clearok(curscr, TRUE);
}

static void app_quit(struct tui *tui, void *state)
{
    action_quit(tui);
}

const struct binding tui_past_bindings[] = {
    { '[', .run = app_step_back, .help = "goes back 10 s in the recording" },
    { ']', .run = app_step_forward, .help = "goes forward 10 s, up to the present" },
    { '{', .run = app_leap_back, .help = "goes back 5 minutes" },
    { '}', .run = app_leap_forward, .help = "goes forward 5 minutes" },
    { ' ', .run = app_play, .is_available = app_is_past,
        .help = "in the recording: plays or pauses" },
    { KEY_ESCAPE, .run = app_leave_past, .is_available = app_has_now,
        .help = "in the recording: returns to the present" },
    {},
};

const struct binding tui_task_bindings[] = {
    { 'p', .word = "pause", .current_word = app_pause_word, .run = app_pause,
        .is_available = app_can_pause, .help = "pauses or resumes the running operation" },
    { 'x', .word = "cancel", .run = app_cancel, .is_available = app_is_operation_running,
        .help = "cancels the running operation" },
    {},
};

const struct binding tui_view_bindings[] = {
    { '/', .word = "filter", .run = app_open_filter,
        .help = "filters rows by text; on the map, goes to a slot, a node, or a key's slot" },
    { ':', .word = "command", .run = app_open_command, .help = "runs a command (see below)" },
    { 'y', .run = app_copy, .help = "copies the item under the cursor to the clipboard" },
    { KEY_ESCAPE, .run = app_go_back, .is_available = app_is_away,
        .help = "goes back one step, and finally to the overview" },
    {},
};

const struct binding tui_bindings[] = {
    { '?', .other_key = KEY_F(1), .word = "help", .run = app_help, .help = "shows this page" },
    { 'q', .other_key = KEY_F(10), .word = "quit", .run = app_quit,
        .help = "quits; asks first if an operation is running" },
    { CTRL_L, .label = "Ctrl-L", .run = app_repaint, .help = "repaints the screen" },
    {},
};
