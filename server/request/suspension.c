#include "server/request/suspension.h"

#include "server/sys/coroutine.h"
#include <stdlib.h>

/* A request that runs on a stack of its own, where this struct is. */
struct suspension {
    struct session *session;
    struct coroutine *coroutine; /* NULL: it has never been suspended */
    struct command_run run;      /* the executor's, while it is suspended */
    struct slot_waiter waiter;   /* for suspension_wait_for */
    bool is_under_way;           /* turn_suspend_command has been called for it */
    struct suspension *next;     /* in the list of runnable requests */
};

struct suspension_start {
    struct session *session;
    void (*fn)(void *arg);
    void *arg;
};

/* ---- Waking ---- */

/* Runnable requests take turns. With many of them, a long one would take many times as long as it
 * does alone, and its slots would be locked all the while. So one of them, the favourite, has every
 * second turn until it ends or has to wait; then the next one that yields takes its place. */
static void suspension_make_ready(struct suspension *suspension)
{
    struct executor *executor = suspension->session->executor;
    struct suspension *first = executor->ready;
    if (first && suspension == executor->favourite) {
        suspension->next = first->next;
        first->next = suspension;
        if (first == executor->last_ready)
            executor->last_ready = suspension;
        return;
    }
    suspension->next = NULL;
    if (first)
        executor->last_ready->next = suspension;
    else
        executor->ready = suspension;
    executor->last_ready = suspension;
}

static void suspension_end_wait(void *arg)
{
    suspension_make_ready(arg);
}

static void suspension_end_wait_soon(struct slot_waiter *waiter)
{
    struct suspension *suspension =
        (struct suspension *)((char *)waiter - offsetof(struct suspension, waiter));
    struct executor *executor = suspension->session->executor;
    executor->post(executor, suspension_end_wait, suspension);
}

/* ---- Beginning and ending ---- */

static void suspension_end_request(struct executor *executor)
{
    executor->run.must_finish = false;
    executor->run.scripts_since_us = 0;
}

static void suspension_main(void *arg)
{
    struct suspension_start start = *(struct suspension_start *)arg;
    struct suspension self;
    self.session = start.session;
    self.coroutine = NULL;
    self.is_under_way = false;
    self.waiter = (struct slot_waiter){ .wake = suspension_end_wait_soon };
    struct executor *executor = start.session->executor;
    executor->suspension = &self;
    start.fn(start.arg);
    executor->suspension = NULL;
    suspension_end_request(executor);
    if (executor->favourite == &self)
        executor->favourite = NULL;
    if (!self.coroutine)
        return;
    if (self.is_under_way)
        turn_end_command();
    start.session->suspension = NULL;
    if (start.session->flags & SESSION_GONE)
        executor->release(start.session);
}

bool suspension_may_begin(const struct executor *executor)
{
    return executor->suspended == 0 || coroutine_prepare();
}

bool suspension_run(struct session *session, void (*fn)(void *arg), void *arg)
{
    struct suspension_start start = { session, fn, arg };
    if (coroutine_prepare())
        return coroutine_run(suspension_main, &start) == NULL;
    fn(arg);
    suspension_end_request(session->executor);
    return true;
}

/* ---- Suspending ---- */

static void suspension_free_run(struct command_run *run)
{
    buffer_free(&run->effects);
    buffer_free(&run->hidden);
    free(run->extra);
    free(run->marked);
}

/* Nothing of its reply may be sent until it is complete, and no push may get into it. */
static void suspension_suspend(struct executor *executor)
{
    struct suspension *self = executor->suspension;
    struct session *session = self->session;
    self->coroutine = coroutine_self();
    self->run = executor->run;
    executor->run = (struct command_run){};
    executor->suspension = NULL;
    unsigned flags = session->flags;
    session->flags |= SESSION_REPLYING;
    session->suspension = self;
    bool is_under_way = self->run.must_finish || self->run.effect_count > 0;
    if (is_under_way && !self->is_under_way)
        turn_suspend_command();
    else if (!is_under_way && self->is_under_way)
        turn_end_command();
    self->is_under_way = is_under_way;
    executor->suspended++;
    coroutine_suspend();
    executor->suspended--;
    if (!(flags & SESSION_REPLYING))
        session->flags &= ~(unsigned)SESSION_REPLYING;
    suspension_free_run(&executor->run);
    executor->run = self->run;
    executor->suspension = self;
}

void suspension_give_way(struct executor *executor)
{
    if (!executor->favourite)
        executor->favourite = executor->suspension;
    suspension_make_ready(executor->suspension);
    suspension_suspend(executor);
}

void suspension_sleep(struct executor *executor)
{
    if (executor->favourite == executor->suspension)
        executor->favourite = NULL;
    suspension_suspend(executor);
}

void suspension_wake(struct session *session)
{
    suspension_make_ready(session->suspension);
}

void suspension_sleep_for(struct executor *executor, int ms)
{
    executor->post_after(executor, ms, suspension_end_wait, executor->suspension);
    suspension_sleep(executor);
}

void suspension_wait_for(struct executor *executor, struct slot_lock *lock)
{
    struct suspension *self = executor->suspension;
    do {
        slot_queue_join(&self->waiter, lock);
        suspension_sleep(executor);
    } while (!slot_lock_acquire_unless_long(lock));
    slot_queue_leave(&self->waiter);
}

bool suspension_go_on(struct executor *executor)
{
    struct suspension *suspension = executor->ready;
    if (!suspension)
        return false;
    executor->ready = suspension->next;
    coroutine_resume(suspension->coroutine);
    return true;
}
