/* Parses and runs the requests of a worker's connections; the replies are left in the sessions.
 * Everything here belongs to the worker's thread; no lock is held. */
#ifndef SERVER_NET_PIPELINE_H
#define SERVER_NET_PIPELINE_H

struct worker;

/* Runs the requests of the connections on the worker's list `ready`, in one turn, and empties the
 * list. Those that are suspended continue on their own. */
void pipeline_run_ready(struct worker *worker);

#endif
