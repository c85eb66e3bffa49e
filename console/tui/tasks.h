/* The operations that this dashboard has started: one may run at a time, and the last TASKS_MAX are
 * kept. */
#ifndef CONSOLE_TUI_TASKS_H
#define CONSOLE_TUI_TASKS_H

#include "console/operation/operation.h"

struct baseline;
struct tasks;
struct tui;

enum { TASK_LINES_MAX = 256, TASK_LINE_TEXT = 200, TASKS_MAX = 20 };

/* One operation, running or finished. */
struct task {
    char title[TASK_LINE_TEXT]; /* the summary of the plan */
    enum plan_kind kind;
    int64_t started; /* milliseconds since 1970 */
    struct operation_progress progress;
    struct operation_report report;
    struct {
        int64_t at_ms; /* since the start */
        char text[TASK_LINE_TEXT];
    } lines[TASK_LINES_MAX]; /* what it has reported; the oldest are dropped first */
    unsigned line_count;
};

struct tasks *tasks_new(struct tui *tui);
void tasks_free(struct tasks *tasks);
/* False, with a message, if an operation is running, the past is shown, or slotctl is read-only. */
bool tasks_may_start(struct tasks *tasks);
/* Makes the next poll read the directives, which polls rarely do. A dialog with a baseline calls
 * this whenever it is drawn. */
void tasks_watch_baseline(struct tasks *tasks);
/* False, with a message, if the cluster has changed since a plan was made. */
bool tasks_check_baseline(struct tasks *tasks, const struct baseline *baseline);
/* Starts the plan. False, with a message, if an operation is running. */
bool tasks_start(struct tasks *tasks, const struct plan *plan);
/* The running operation; NULL: none. */
struct operation *tasks_running(const struct tasks *tasks);
/* The task with that index; 0 is the newest, which may still run. NULL: there is none. */
const struct task *tasks_at(const struct tasks *tasks, unsigned index);
unsigned tasks_count(const struct tasks *tasks);
/* The slot that is being moved, and the index of the node that gets it. False: none is. */
bool tasks_moving_slot(const struct tasks *tasks, unsigned *slot, int *target);
/* Shows a message, once, if slotctl was killed while it was changing this cluster. Does nothing
 * before the model knows the cluster. */
void tasks_tell_interrupted(struct tasks *tasks);
void tasks_cancel(struct tasks *tasks);
void tasks_pause(struct tasks *tasks); /* or resumes it, if it is paused */

#endif
