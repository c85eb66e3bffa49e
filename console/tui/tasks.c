/* While an operation runs, and when it ends, the model polls more often, so that the screen shows
 * what has changed. Slots that have been moved are no longer marked, so that the marked slots are
 * those still to be moved. */
#include "console/tui/tasks.h"
#include "console/client/read_only.h"

#include "common/memory.h"
#include "console/model/baseline.h"
#include "console/model/changes.h"
#include "console/model/poll.h"
#include "console/operation/interrupted.h"
#include "console/operation/move_recount.h"
#include "console/operation/operation_about.h"
#include "console/operation/started.h"
#include "console/tui/app.h"
#include "console/tui/marked_slots.h"
#include "console/tui/past.h"
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>

enum { POLL_MS = 300 };

struct tasks {
    struct tui *tui;
    struct operation *operation;
    struct event *end_timer; /* frees the operation, outside of its own callback */
    bool over;               /* the operation has ended and will be freed */
    struct task *list;       /* owned; TASKS_MAX of them; the newest is at count - 1 */
    unsigned count;
    int64_t polled_at; /* client_now() */
    bool told;         /* interrupted operations have been reported */
};

static void tasks_free_finished(evutil_socket_t fd, short what, void *context)
{
    struct tasks *tasks = context;
    if (!tasks->over)
        return;
    operation_free(tasks->operation);
    tasks->operation = NULL;
    tasks->over = false;
    changes_announce(tasks->tui->live, NULL, 0);
    model_poll_ask_settings(tasks->tui->live);
    model_poll_now(tasks->tui->live);
    tui_redraw(tasks->tui);
}

struct tasks *tasks_new(struct tui *tui)
{
    struct tasks *tasks = memory_alloc_zeroed(1, sizeof *tasks);
    tasks->tui = tui;
    tasks->list = memory_alloc_zeroed(TASKS_MAX, sizeof *tasks->list);
    tasks->end_timer = evtimer_new(client_base(tui->client), tasks_free_finished, tasks);
    return tasks;
}

void tasks_free(struct tasks *tasks)
{
    if (tasks == NULL)
        return;
    operation_free(tasks->operation);
    if (tasks->end_timer != NULL)
        event_free(tasks->end_timer);
    free(tasks->list);
    free(tasks);
}

static void tasks_add_line(struct task *task, int64_t at_ms, const char *text)
{
    if (task->line_count == TASK_LINES_MAX) {
        memmove(&task->lines[0], &task->lines[1], sizeof task->lines - sizeof task->lines[0]);
        task->line_count--;
    }
    task->lines[task->line_count].at_ms = at_ms;
    snprintf(task->lines[task->line_count].text, TASK_LINE_TEXT, "%s", text);
    task->line_count++;
}

static void tasks_finished(struct tasks *tasks, struct task *task)
{
    static const struct timeval now = { 0, 0 };
    static const enum model_severity severities[] = {
        [OPERATION_RUNNING] = MODEL_NEUTRAL,
        [OPERATION_SUCCEEDED] = MODEL_GOOD,
        [OPERATION_FAILED] = MODEL_BAD,
        [OPERATION_CANCELLED] = MODEL_NEUTRAL,
    };
    task->report = *operation_report(tasks->operation);
    model_log_add(&tasks->tui->live->log, client_wall_clock(), MODEL_EVENT_OPERATION,
        severities[task->report.outcome], "%s", task->report.text);
    tui_show_message(tasks->tui, severities[task->report.outcome], "%s%s", task->report.text,
        task->report.outcome == OPERATION_FAILED ? " (press 8 for details)" : "");
    tasks->over = true;
    evtimer_add(tasks->end_timer, &now);
}

/* Unmarks the slots that have been moved, and polls the nodes. */
static void tasks_update_model(struct tasks *tasks)
{
    const struct slot_set *moved = operation_moved_slots(tasks->operation);
    if (moved != NULL)
        marked_slots_remove(tasks->tui, moved);
    if (client_now() - tasks->polled_at < POLL_MS)
        return;
    tasks->polled_at = client_now();
    model_poll_now(tasks->tui->live);
}

static void tasks_take_event(void *context, const struct operation_event *event)
{
    struct tasks *tasks = context;
    struct task *task = &tasks->list[tasks->count - 1];
    operation_progress(tasks->operation, &task->progress);
    if (event->text[0] != '\0' && event->kind != OPERATION_PROGRESS &&
        event->kind != OPERATION_DONE)
        tasks_add_line(task, event->at_ms, event->text);
    tasks_update_model(tasks);
    if (event->kind == OPERATION_DONE) {
        move_recount_run_soon(tasks->tui->recount);
        tasks_finished(tasks, task);
    }
    tui_redraw(tasks->tui);
}

bool tasks_may_start(struct tasks *tasks)
{
    struct error error;
    if (past_is_shown(tasks->tui->past)) {
        tui_show_message(
            tasks->tui, MODEL_BAD, "you are viewing a recording: nothing can be changed");
        return false;
    }
    if (!read_only_permits(client_options(tasks->tui->client), &error)) {
        tui_show_message(tasks->tui, MODEL_BAD, "%s", error.text);
        return false;
    }
    if (tasks->operation == NULL)
        return true;
    tui_show_message(
        tasks->tui, MODEL_BAD, "an operation is already running: press 8 to see or cancel it");
    return false;
}

void tasks_watch_baseline(struct tasks *tasks)
{
    model_poll_ask_settings(tasks->tui->live);
}

bool tasks_check_baseline(struct tasks *tasks, const struct baseline *baseline)
{
    struct error change;
    if (baseline_holds(baseline, tasks->tui->model, &change))
        return true;
    tui_show_message(
        tasks->tui, MODEL_BAD, "the plan is outdated and was not run: %s", change.text);
    return false;
}

bool tasks_start(struct tasks *tasks, const struct plan *plan)
{
    if (!tasks_may_start(tasks))
        return false;
    if (tasks->count == TASKS_MAX) {
        memmove(&tasks->list[0], &tasks->list[1], sizeof tasks->list[0] * (TASKS_MAX - 1));
        tasks->count--;
    }
    struct task *task = &tasks->list[tasks->count++];
    memset(task, 0, sizeof *task);
    task->kind = plan->kind;
    task->started = client_wall_clock();
    struct buffer title = {};
    plan_write_summary(plan, &title);
    buffer_terminate(&title);
    snprintf(task->title, sizeof task->title, "%s", title.data);
    buffer_free(&title);
    operation_about_announce(plan, tasks->tui->live);
    struct operation_options options = { .was_confirmed = true, .model = tasks->tui->live };
    tasks->operation = operation_start(tasks->tui->client, plan, &options, tasks_take_event, tasks);
    operation_progress(tasks->operation, &task->progress);
    model_log_add(&tasks->tui->live->log, task->started, MODEL_EVENT_OPERATION, MODEL_NEUTRAL,
        "started: %s", task->title);
    return true;
}

struct operation *tasks_running(const struct tasks *tasks)
{
    return tasks->over ? NULL : tasks->operation;
}

const struct task *tasks_at(const struct tasks *tasks, unsigned index)
{
    return index < tasks->count ? &tasks->list[tasks->count - 1 - index] : NULL;
}

unsigned tasks_count(const struct tasks *tasks)
{
    return tasks->count;
}

bool tasks_moving_slot(const struct tasks *tasks, unsigned *slot, int *target)
{
    if (tasks_running(tasks) == NULL)
        return false;
    const struct plan *plan = operation_plan(tasks->operation);
    const struct operation_progress *progress = &tasks->list[tasks->count - 1].progress;
    if (progress->slot < 0 || progress->step >= plan->step_count)
        return false;
    const struct plan_step *step = &plan->steps[progress->step];
    if (step->kind != PLAN_MOVE || step->node == PLAN_NO_NODE)
        return false;
    *slot = (unsigned)progress->slot;
    *target = model_find_id(tasks->tui->live, &plan->nodes[step->node].id);
    return *target != MODEL_NOBODY;
}

void tasks_tell_interrupted(struct tasks *tasks)
{
    struct model *model = tasks->tui->live;
    struct buffer hint = {};
    if (tasks->told || model == NULL || model->rounds == 0)
        return;
    tasks->told = true;
    started_recall(model);
    if (interrupted_write_hint(model, &hint)) {
        buffer_terminate(&hint);
        model_log_add(
            &model->log, client_wall_clock(), MODEL_EVENT_OPERATION, MODEL_BAD, "%s", hint.data);
        tui_show_message(tasks->tui, MODEL_BAD, "%s", hint.data);
    }
    buffer_free(&hint);
}

void tasks_cancel(struct tasks *tasks)
{
    if (tasks_running(tasks) == NULL)
        return;
    operation_cancel(tasks->operation);
    tui_show_message(tasks->tui, MODEL_NEUTRAL, "cancelling: the current step is finished first");
}

void tasks_pause(struct tasks *tasks)
{
    if (tasks_running(tasks) == NULL)
        return;
    struct task *task = &tasks->list[tasks->count - 1];
    operation_progress(tasks->operation, &task->progress);
    operation_pause(tasks->operation, !task->progress.paused);
    operation_progress(tasks->operation, &task->progress);
    tui_redraw(tasks->tui);
}
