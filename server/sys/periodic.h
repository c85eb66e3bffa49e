/* Functions that run ten times per second in the workers' threads, and once per second while the
 * node has nothing to do (worker.c). Modules register them before the workers start. */
#ifndef SERVER_SYS_PERIODIC_H
#define SERVER_SYS_PERIODIC_H

struct executor;

/* everywhere: the function runs in every worker, with the worker's number and the number of
 * workers; otherwise in worker 0 only. */
typedef void periodic_fn(struct executor *executor, unsigned worker, unsigned workers);
void periodic_add(periodic_fn *fn, bool everywhere);

/* DEBUG PAUSE-CRON: stops or continues all of these functions. */
void periodic_pause(bool paused);

void periodic_run(struct executor *executor, unsigned worker, unsigned workers);

#endif
