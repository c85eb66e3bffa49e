/* The operations that this dashboard has started: one may run at a time, and the last JOBS_MAX are
 * kept. */
#ifndef CONSOLE_TUI_JOBS_H
#define CONSOLE_TUI_JOBS_H

#include "console/operation/operation.h"

struct jobs;
struct tui;

enum { JOB_LINES_MAX = 256, JOB_LINE_TEXT = 200, JOBS_MAX = 20 };

/* One operation, running or finished. */
struct job {
    char title[JOB_LINE_TEXT]; /* the summary of the plan */
    enum plan_kind kind;
    int64_t started; /* milliseconds since 1970 */
    struct operation_progress progress;
    struct operation_report report;
    struct {
        int64_t at_ms; /* since the start */
        char text[JOB_LINE_TEXT];
    } lines[JOB_LINES_MAX]; /* what it has reported; the oldest are dropped first */
    unsigned line_count;
};

struct jobs *jobs_new(struct tui *tui);
void jobs_free(struct jobs *jobs);
/* False, with a message, if an operation is running, the past is shown, or slotctl is read-only. */
bool jobs_may_start(struct jobs *jobs);
/* Starts the plan. False, with a message, if an operation is running. */
bool jobs_start(struct jobs *jobs, const struct plan *plan);
/* The running operation; NULL: none. */
struct operation *jobs_running(const struct jobs *jobs);
/* The job with that index; 0 is the newest, which may still run. NULL: there is none. */
const struct job *jobs_at(const struct jobs *jobs, unsigned index);
unsigned jobs_count(const struct jobs *jobs);
/* The slot that is being moved, and the index of the node that gets it. False: none is. */
bool jobs_moving_slot(const struct jobs *jobs, unsigned *slot, int *target);
/* Shows a message, once, if slotctl was killed while it was changing this cluster. Does nothing
 * before the model knows the cluster. */
void jobs_tell_interrupted(struct jobs *jobs);
void jobs_cancel(struct jobs *jobs);
void jobs_pause(struct jobs *jobs); /* or continues, if it is paused */

#endif
