/* Turns: how the threads that run commands agree on a moment between two commands.
 *
 * Each such thread (a worker, the thread that applies a primary's stream, the loader) is a runner
 * with a lock of its own. A turn is a batch of commands that it runs while it holds this lock: for
 * a worker, one iteration of its event loop. As no other thread normally wants the lock, a turn
 * costs next to nothing.
 *
 * Some operations need a moment in which no command is under way anywhere: the start of a snapshot,
 * a change of role, the start of a pause. They stop all turns: take the lock of every runner, in a
 * fixed order, do their few instructions and release the locks. Most turns end within microseconds.
 * If one takes longer, the other runners continue until it has ended. Then the stop is retried with
 * a longer timeout (the "patience"). So a single long command holds up no other runner, and
 * stopping takes a few times as long as the longest turn, however busy the runners are.
 *
 * A script that takes long is suspended between two turns (request/suspension.h). If it has changed
 * data by then, or may still do so without being stopped, it still counts as a command under way:
 * its changes are not in the journal yet. So a thread that stops all turns waits for such scripts
 * to end. Meanwhile no new script begins, but all other commands run. */
#ifndef SERVER_STORE_TURN_H
#define SERVER_STORE_TURN_H

#include "server/store/slot_queue.h"
#include <stdatomic.h>
#include <stdint.h>

/* Creates a runner, for the life of the process; at most TURN_RUNNERS_MAX. */
struct turn_runner;
enum { TURN_RUNNERS_MAX = 64 };
struct turn_runner *turn_runner_create(void);

/* Waits while all turns are stopped. Turns of one runner may nest: the inner ones have no
 * effect. */
void turn_begin(struct turn_runner *runner);
void turn_end(struct turn_runner *runner);

/* The current turn, if there is one, is about to create or delete so many keys. */
void turn_count_key_changes(uint64_t keys);
/* Their total since the start. only_settled: without those that may not be in the journal yet,
 * because their turn or a suspended command is under way. Any thread. */
uint64_t turn_key_changes(bool only_settled);

/* For runners that serve clients: turn_longest includes them. Before any thread. */
void turn_watch(struct turn_runner *runner);
/* The longest time that a watched runner has been in its current turn, in ms, as observed by
 * regular calls of this function. now_ms: monotonic. In the cluster's thread. */
int64_t turn_longest(int64_t now_ms);

/* A script that counts as under way (see above) is first suspended, or has ended. Within a turn. */
void turn_suspend_command(void);
void turn_end_command(void);
bool turn_has_suspended_command(void); /* any thread */

/* The current turn, if there is one, has to wait for a suspended command. That needs further turns,
 * so no thread may stop all turns until this one has ended. */
void turn_await_script(void);

/* No command is under way between these two calls. Not to be called by a worker or within a turn,
 * nor nested. Keep it short. */
void turn_stop_all(void);
void turn_resume_all(void);
/* The same for threads that must not wait for scripts. It tries once, and holds the caller up for
 * no longer than turns take. False: a suspended command is under way, or a turn took longer than
 * the current patience. Then the waiter, whose `wake` is NULL, keeps new scripts from beginning:
 * try again soon, or call slot_queue_leave to give up. */
bool turn_try_stop_all(struct slot_waiter *waiter);

/* Like turn_stop_all, but suspended commands stay as they are: for operations that only need to
 * exclude running commands. */
void turn_stop_running(void);
/* A single attempt. False: a turn took longer than the current patience. */
bool turn_try_stop_running(void);
/* Waits until all currently running turns have ended. */
void turn_wait_for_all(void);

#endif
