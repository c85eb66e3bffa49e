#include "server/request/executor.h"

#include "common/memory.h"
#include "server/request/command.h"
#include "server/request/session.h"
#include "server/request/suspension.h"
#include "server/sys/clock.h"
#include <pthread.h>
#include <stdlib.h>

/* All executors ever created; entries below `count` stay. Written under `mutex`. */
static struct executor *_Atomic executors[EXECUTORS_MAX];
static atomic_uint count;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

struct executor *executor_create(struct store *store, struct journal *journal)
{
    struct executor *executor = memory_alloc_zeroed(1, sizeof(*executor));
    executor->turn = turn_runner_create();
    executor->store = store;
    executor->journal = journal;
    executor->push_queue = -1;
    executor->commands = memory_alloc_zeroed(command_count(), sizeof(*executor->commands));
    pthread_mutex_lock(&mutex);
    executor->index = atomic_load(&count);
    if (executor->index == EXECUTORS_MAX)
        memory_exhausted(sizeof(*executor));
    atomic_store(&executors[executor->index], executor);
    atomic_store(&count, executor->index + 1);
    pthread_mutex_unlock(&mutex);
    return executor;
}

void executor_read_clock(struct executor *executor)
{
    int64_t now = clock_unix_ms();
    if (now > executor->now)
        executor->now = now;
}

unsigned executor_count(void)
{
    return atomic_load(&count);
}

struct executor *executor_at(unsigned index)
{
    return atomic_load(&executors[index]);
}

void executor_lock_slot(struct executor *executor, struct slot *slot)
{
    if (slot_lock_acquire_unless_long(&slot->lock))
        return;
    /* The command joins the end of the queue, perhaps behind a script that waits for its batch. */
    if (executor->run.client)
        session_leave_queues(executor->run.client, false);
    if (suspension_is_possible(executor))
        suspension_wait_for(executor, &slot->lock);
    else
        slot_lock_acquire(&slot->lock);
}

static void executor_retry(void *arg)
{
    struct executor *executor = arg;
    executor->retry_waiting(executor);
}

void executor_retry_all(void)
{
    for (unsigned i = 0; i < executor_count(); i++) {
        struct executor *executor = executor_at(i);
        if (executor->post)
            executor->post(executor, executor_retry, executor);
    }
}
