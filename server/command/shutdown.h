/* Shutting the server down: SHUTDOWN, DEBUG RESTART, SIGTERM and SIGINT all go this way. */
#ifndef SERVER_COMMAND_SHUTDOWN_H
#define SERVER_COMMAND_SHUTDOWN_H

#include "common/error.h"
#include <event2/event.h>

/* Options of a shutdown. */
enum shutdown_flag {
    SHUTDOWN_SAVE = 1,      /* save even without save points */
    SHUTDOWN_NOSAVE = 2,    /* do not save even with save points */
    SHUTDOWN_NOW = 4,       /* do not wait for replicas that lag behind */
    SHUTDOWN_FORCE = 8,     /* exit even if saving fails, or if SAFE objects */
    SHUTDOWN_SAFE = 16,     /* do not exit as a primary with slots */
    SHUTDOWN_FAILOVER = 32, /* hand over to a replica first */
};

/* Handles SIGTERM and SIGINT in the event loop of worker 0. Before the workers start. */
bool shutdown_open(struct event_base *base, struct error *error);
/* Begins a shutdown: writes are paused, replicas catch up (for at most shutdown-timeout), the
 * data is saved, then the workers stop. Returns at once; any thread may call it. False: a
 * shutdown is already under way, and continues with its own flags. When saving fails or the
 * shutdown is aborted, the server keeps running, and worker 0 or the aborting thread calls
 * refused(arg); refused may be NULL. */
bool shutdown_begin(unsigned flags, void (*refused)(void *arg), void *arg);
/* To be called when the workers have stopped. Returns the exit status that the shutdown asks for.
 * If a script has begun in their last turns and not ended, it exits instead: that script keeps its
 * slots forever, and a snapshot may be waiting for them. */
int shutdown_after_workers(void);

#endif
