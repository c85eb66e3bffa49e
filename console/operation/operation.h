/* Runs a plan, step by step, in the client's loop, and reports events. Moves of slots that share no
 * node run at the same time. An operation has connections of its own. */
#ifndef CONSOLE_OPERATION_OPERATION_H
#define CONSOLE_OPERATION_OPERATION_H

#include "console/operation/plan.h"

struct client;
struct model;
struct operation;
struct operation_file;

enum operation_event_kind {
    OPERATION_STEP,     /* the step `step` begins */
    OPERATION_PROGRESS, /* figures changed; at most some 20 per second */
    OPERATION_PHASE,    /* text says what happened within the step */
    OPERATION_DONE,     /* the last event; see operation_report */
};

enum operation_outcome {
    OPERATION_RUNNING,
    OPERATION_SUCCEEDED,
    OPERATION_FAILED,
    OPERATION_CANCELLED,
};

/* Figures of the whole operation. */
struct operation_progress {
    size_t step, step_count; /* step: the running one; of several, the oldest */
    unsigned slots_done, slots_total;
    int64_t keys_done;            /* moved so far */
    int64_t keys_overwritten;     /* at the target, as the plan allows */
    int64_t keys_total;           /* planned; -1: not known */
    int64_t bytes_done;           /* estimated from the planned keys and bytes; -1: not known */
    int slot;                     /* the lowest that this step is moving; -1: none */
    int64_t elapsed_ms;           /* without pauses */
    double keys_rate, slots_rate; /* per second, over the last 8 seconds */
    int64_t left_ms;              /* estimated; -1: not known */
    bool paused, cancelling;
};

struct operation_event {
    enum operation_event_kind kind;
    int64_t at_ms; /* since the start */
    size_t step;
    const char *text; /* one line; never NULL; valid during the callback only */
};

/* How the operation ended. Texts may be empty. */
struct operation_report {
    enum operation_outcome outcome;
    char text[640];    /* one line: what happened and how long it took, or what failed and where */
    char state[512];   /* the state of the cluster where the operation did not finish: "slot 77 is
                          open: 7001 migrating, 7003 importing, 12 keys moved" */
    char resume[1024]; /* the command that continues from there */
    struct error change; /* what has made the plan outdated, so that nothing was run */
};

struct operation_options {
    int64_t request_ms;    /* limit of a request; 0: the client's */
    int64_t wait_ms;       /* limit for waiting until nodes agree; 0: 60 s */
    unsigned migrate_keys; /* keys of one MIGRATE; 0: 100 */
    bool was_confirmed; /* the plan has waited for a user, so sizes and targets are checked again */
    /* Of a larger operation that this one is a part of, see operation_file.h; NULL: it gets a file
     * of its own. */
    struct operation_file *file;
    /* The cluster, which must outlive the operation. It is polled before each step that can delete
     * keys, and names the nodes for the command that continues the operation. Required. */
    struct model *model;
};

/* Starts running the plan, which is copied. It fails at once where another slotctl on this machine
 * works on the same slots or nodes. on_event is called from the loop, never from inside this
 * function; OPERATION_DONE is the last call. */
struct operation *operation_start(struct client *client, const struct plan *plan,
    const struct operation_options *options,
    void (*on_event)(void *context, const struct operation_event *event), void *context);
/* A running operation stops at once and leaves the cluster as it is then: cancel it first, and wait
 * for OPERATION_DONE. Not allowed inside on_event except for OPERATION_DONE. NULL is fine. */
void operation_free(struct operation *operation);

/* Ends the operation as OPERATION_CANCELLED, as soon as that leaves a clear state: slots that are
 * moving are finished or rolled back first. A failover that has passed its checks finishes, as does
 * a nearly complete create. */
void operation_cancel(struct operation *operation);
/* Pauses a move of slots between two batches of keys, or continues it. Other operations can't
 * pause: no effect. */
void operation_pause(struct operation *operation, bool pause);
bool operation_can_pause(const struct operation *operation);

const struct plan *operation_plan(const struct operation *operation);
void operation_progress(const struct operation *operation, struct operation_progress *progress);
const struct operation_report *operation_report(const struct operation *operation);
/* The slots that have moved so far. */
const struct slot_set *operation_moved_slots(const struct operation *operation);

#endif
