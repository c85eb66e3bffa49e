/* While an operation runs, and when it ends, the model polls more often, so that the screen shows
 * what has changed. Slots that have been moved are no longer marked, so that the marked slots are
 * those still to be moved. */
#include "console/tui/jobs.h"
#include "console/client/read_only.h"

#include "common/memory.h"
#include "console/model/changes.h"
#include "console/model/poll.h"
#include "console/operation/interrupted.h"
#include "console/operation/operation_about.h"
#include "console/operation/started.h"
#include "console/tui/app.h"
#include "console/tui/marked_slots.h"
#include "console/tui/past.h"
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>

enum { POLL_MS = 300 };

struct jobs {
    struct tui *tui;
    struct operation *operation;
    struct event *end_timer; /* frees the operation, outside of its own callback */
    bool over;               /* the operation has ended and will be freed */
    struct job *list;        /* owned; JOBS_MAX of them; the newest is at count - 1 */
    unsigned count;
    int64_t polled_at; /* client_now() */
    bool told;         /* of interrupted operations */
};

static void jobs_free_finished(evutil_socket_t fd, short what, void *context)
{
    struct jobs *jobs = context;
    if (!jobs->over)
        return;
    operation_free(jobs->operation);
    jobs->operation = NULL;
    jobs->over = false;
    changes_announce(jobs->tui->live, NULL, 0);
    model_poll_ask_settings(jobs->tui->live);
    model_poll_now(jobs->tui->live);
    tui_redraw(jobs->tui);
}

struct jobs *jobs_new(struct tui *tui)
{
    struct jobs *jobs = memory_alloc_zeroed(1, sizeof *jobs);
    jobs->tui = tui;
    jobs->list = memory_alloc_zeroed(JOBS_MAX, sizeof *jobs->list);
    jobs->end_timer = evtimer_new(client_base(tui->client), jobs_free_finished, jobs);
    return jobs;
}

void jobs_free(struct jobs *jobs)
{
    if (jobs == NULL)
        return;
    operation_free(jobs->operation);
    if (jobs->end_timer != NULL)
        event_free(jobs->end_timer);
    free(jobs->list);
    free(jobs);
}

static void jobs_add_line(struct job *job, int64_t at_ms, const char *text)
{
    if (job->line_count == JOB_LINES_MAX) {
        memmove(&job->lines[0], &job->lines[1], sizeof job->lines - sizeof job->lines[0]);
        job->line_count--;
    }
    job->lines[job->line_count].at_ms = at_ms;
    snprintf(job->lines[job->line_count].text, JOB_LINE_TEXT, "%s", text);
    job->line_count++;
}

static void jobs_finished(struct jobs *jobs, struct job *job)
{
    static const struct timeval now = { 0, 0 };
    static const enum model_severity severities[] = {
        [OPERATION_RUNNING] = MODEL_NEUTRAL,
        [OPERATION_SUCCEEDED] = MODEL_GOOD,
        [OPERATION_FAILED] = MODEL_BAD,
        [OPERATION_CANCELLED] = MODEL_NEUTRAL,
    };
    job->report = *operation_report(jobs->operation);
    model_log_add(&jobs->tui->live->log, client_wall_clock(), MODEL_EVENT_OPERATION,
        severities[job->report.outcome], "%s", job->report.text);
    tui_show_message(jobs->tui, severities[job->report.outcome], "%s%s", job->report.text,
        job->report.outcome == OPERATION_FAILED ? " (press 8 for details)" : "");
    jobs->over = true;
    evtimer_add(jobs->end_timer, &now);
}

/* Unmarks the slots that have been moved, and polls the nodes. */
static void jobs_update_model(struct jobs *jobs)
{
    const struct slot_set *moved = operation_moved_slots(jobs->operation);
    if (moved != NULL)
        marked_slots_remove(jobs->tui, moved);
    if (client_now() - jobs->polled_at < POLL_MS)
        return;
    jobs->polled_at = client_now();
    model_poll_now(jobs->tui->live);
}

static void jobs_take_event(void *context, const struct operation_event *event)
{
    struct jobs *jobs = context;
    struct job *job = &jobs->list[jobs->count - 1];
    operation_progress(jobs->operation, &job->progress);
    if (event->text[0] != '\0' && event->kind != OPERATION_PROGRESS &&
        event->kind != OPERATION_DONE)
        jobs_add_line(job, event->at_ms, event->text);
    jobs_update_model(jobs);
    if (event->kind == OPERATION_DONE)
        jobs_finished(jobs, job);
    tui_redraw(jobs->tui);
}

bool jobs_may_start(struct jobs *jobs)
{
    struct error error;
    if (past_is_shown(jobs->tui->past)) {
        tui_show_message(
            jobs->tui, MODEL_BAD, "you are viewing a recording: nothing can be changed");
        return false;
    }
    if (!read_only_permits(client_options(jobs->tui->client), &error)) {
        tui_show_message(jobs->tui, MODEL_BAD, "%s", error.text);
        return false;
    }
    if (jobs->operation == NULL)
        return true;
    tui_show_message(jobs->tui, MODEL_BAD, "an operation is already running: press 8 to see it");
    return false;
}

bool jobs_start(struct jobs *jobs, const struct plan *plan)
{
    if (!jobs_may_start(jobs))
        return false;
    if (jobs->count == JOBS_MAX) {
        memmove(&jobs->list[0], &jobs->list[1], sizeof jobs->list[0] * (JOBS_MAX - 1));
        jobs->count--;
    }
    struct job *job = &jobs->list[jobs->count++];
    memset(job, 0, sizeof *job);
    job->kind = plan->kind;
    job->started = client_wall_clock();
    struct buffer title = { 0 };
    plan_write_summary(plan, &title);
    buffer_terminate(&title);
    snprintf(job->title, sizeof job->title, "%s", title.data);
    buffer_free(&title);
    operation_about_announce(plan, jobs->tui->live);
    struct operation_options options = { .model = jobs->tui->live };
    jobs->operation = operation_start(jobs->tui->client, plan, &options, jobs_take_event, jobs);
    operation_progress(jobs->operation, &job->progress);
    model_log_add(&jobs->tui->live->log, job->started, MODEL_EVENT_OPERATION, MODEL_NEUTRAL,
        "started: %s", job->title);
    return true;
}

struct operation *jobs_running(const struct jobs *jobs)
{
    return jobs->over ? NULL : jobs->operation;
}

const struct job *jobs_at(const struct jobs *jobs, unsigned index)
{
    return index < jobs->count ? &jobs->list[jobs->count - 1 - index] : NULL;
}

unsigned jobs_count(const struct jobs *jobs)
{
    return jobs->count;
}

bool jobs_moving_slot(const struct jobs *jobs, unsigned *slot, int *target)
{
    if (jobs_running(jobs) == NULL)
        return false;
    const struct plan *plan = operation_plan(jobs->operation);
    const struct operation_progress *progress = &jobs->list[jobs->count - 1].progress;
    if (progress->slot < 0 || progress->step >= plan->step_count)
        return false;
    const struct plan_step *step = &plan->steps[progress->step];
    if (step->kind != PLAN_MOVE || step->node == PLAN_NO_NODE)
        return false;
    *slot = (unsigned)progress->slot;
    *target = model_find_id(jobs->tui->live, &plan->nodes[step->node].id);
    return *target != MODEL_NOBODY;
}

void jobs_tell_interrupted(struct jobs *jobs)
{
    struct model *model = jobs->tui->live;
    struct buffer hint = { 0 };
    if (jobs->told || model == NULL || model->rounds == 0)
        return;
    jobs->told = true;
    started_recall(model);
    if (interrupted_write_hint(model, &hint)) {
        buffer_terminate(&hint);
        model_log_add(
            &model->log, client_wall_clock(), MODEL_EVENT_OPERATION, MODEL_BAD, "%s", hint.data);
        tui_show_message(jobs->tui, MODEL_BAD, "%s", hint.data);
    }
    buffer_free(&hint);
}

void jobs_cancel(struct jobs *jobs)
{
    if (jobs_running(jobs) == NULL)
        return;
    operation_cancel(jobs->operation);
    tui_show_message(jobs->tui, MODEL_NEUTRAL, "cancelling: the current step is finished first");
}

void jobs_pause(struct jobs *jobs)
{
    if (jobs_running(jobs) == NULL)
        return;
    struct job *job = &jobs->list[jobs->count - 1];
    operation_progress(jobs->operation, &job->progress);
    operation_pause(jobs->operation, !job->progress.paused);
    operation_progress(jobs->operation, &job->progress);
    tui_redraw(jobs->tui);
}
