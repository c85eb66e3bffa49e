/* Suspended requests. No request runs the event loop, or another client's request, inside itself.
 * One that may run for a long time (a script), or has to wait partway through (KEYS, for a slot
 * that a script holds), runs on a stack of its own instead (sys/coroutine.h). It can then be
 * suspended wherever it is: its thread ends the turn as usual, and resumes it for a moment in
 * each of the next turns.
 *
 * Before a request is suspended, the locks that it holds must be marked as held for long
 * (store/slot_lock.h): the thread that has them may need them for the next request. If its client
 * disconnects, the session stays until the request has ended, but can no longer be looked up.
 *
 * All functions are called in the executor's thread, within a turn. */
#ifndef SERVER_REQUEST_SUSPENSION_H
#define SERVER_REQUEST_SUSPENSION_H

#include "server/request/executor.h"
#include "server/request/session.h"

/* Runs fn(arg), a part of a request of this session, on a stack of its own. False: it has been
 * suspended and will resume later. Then `arg` must not be used any more. Without memory for a stack
 * it runs to its end at once. */
bool suspension_run(struct session *session, void (*fn)(void *arg), void *arg);

/* Whether a request that has to wait if a script holds a slot may begin. Without memory for a stack
 * it would wait forever for a suspended request of its own thread. */
bool suspension_may_begin(const struct executor *executor);

/* Whether the request that runs now can be suspended. */
static inline bool suspension_is_possible(const struct executor *executor)
{
    return executor->suspension != NULL;
}
/* Suspends the request that runs now until a later turn: others have waited long enough. */
void suspension_give_way(struct executor *executor);
/* Suspends it until suspension_wake is called for its session. */
void suspension_sleep(struct executor *executor);
void suspension_wake(struct session *session);
void suspension_sleep_for(struct executor *executor, int ms);
/* Suspends it until the lock, which is held for long, is free, and takes it. */
void suspension_wait_for(struct executor *executor, struct slot_lock *lock);

/* Resumes the next runnable request. False: there is none. */
bool suspension_go_on(struct executor *executor);
static inline bool suspension_any_ready(const struct executor *executor)
{
    return executor->ready != NULL;
}

#endif
