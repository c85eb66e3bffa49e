/* The memory and the buffers of clients, for INFO; and maxmemory-clients. */
#ifndef SERVER_STATS_CLIENT_MEMORY_H
#define SERVER_STATS_CLIENT_MEMORY_H

#include "server/request/session.h"

struct client_buffers {
    size_t normal;        /* bytes of memory, without replicas */
    size_t input, output; /* the largest buffer, in bytes */
};

/* Once per second each worker adds up its own sessions, and ends the round with the result. INFO
 * shows the results of all workers. */
void client_memory_measure(struct session *session, struct client_buffers *sum);
void client_memory_end_round(const struct executor *executor, const struct client_buffers *sum);
/* Whether INFO shows memory of this worker's clients. It does so for some rounds after they have
 * gone. In the worker's thread. */
bool client_memory_is_shown(const struct executor *executor);

/* Call this when the session's buffers have changed. Does nothing without maxmemory-clients. In the
 * session's thread. */
void client_memory_update(struct session *session);
/* Call this when the session is closed, in its thread. */
void client_memory_forget(struct session *session);
/* Call this at the end of a turn. If all clients together use more than maxmemory-clients, the
 * largest are closed soon after. Costs little if there is no limit. */
void client_memory_evict(struct executor *executor);
/* Whether such clients are being closed. If so, done(arg) is called when that is over, in the
 * thread of a worker: for CLIENT LIST, which must not show them. Any thread. */
bool client_memory_wait(void (*done)(void *arg), void *arg);

/* Registers the fields of INFO; after config_load, before any thread runs. */
void client_memory_init(void);

#endif
