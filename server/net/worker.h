/* A worker is a thread with an event loop, its connections and a mailbox. Each iteration of the
 * loop is a turn with three phases: read every connection that is readable, run the requests, send
 * the replies. */
#ifndef SERVER_NET_WORKER_H
#define SERVER_NET_WORKER_H

#include "server/net/connection.h"
#include "server/net/wakeup_delay.h"
#include "server/request/executor.h"
#include <event2/event.h>

struct aof;
struct gate_listener;
struct socket_ring;

enum { WORKERS_MAX = 8, WORKER_INDEX = 1024 };

struct worker {
    struct executor *executor;
    struct event_base *base;
    pthread_t thread;
    unsigned number;
    atomic_uint load;               /* number of connections; the listener reads it */
    atomic_uint streams;            /* those of them that have a stream: replicas */
    struct connection *connections; /* list of all */
    struct connection *by_id[WORKER_INDEX];
    struct connection_list readable; /* with input to read */
    struct connection_list ready;    /* with requests to run */
    struct connection_list flush;    /* with replies to send */
    struct connection *closed;       /* closed, to be freed at the end of the turn */
    struct connection *first_waiting,
        **last_waiting;    /* list of those whose request is tried again */
    atomic_size_t waiting; /* their number; INFO reads it */
    struct buffer *pool;   /* unused input buffers (input.c) */
    size_t pool_count;
    struct socket_ring *ring;       /* for socket_batch_run; may be NULL */
    struct aof *aof;                /* gets the turn's writes before the replies go out */
    struct gate_listener *listener; /* wakes the worker when held replies may go out */
    struct event *alarm;            /* for the time-outs of blocked clients */
    struct mailbox *mailbox;
    struct wakeup_delay delay;
    struct event *tick;     /* timer: ten times per second, or once or never while it rests */
    bool rests;             /* see worker_may_rest */
    atomic_bool has_events; /* a client or another thread has sent something since the last turn */
    int64_t tick_time, last_second; /* Unix time of the last tick, in ms and in s */
    int64_t turn_offset;   /* of the journal, when the requests of this turn began to run */
    unsigned lease_losses; /* write_lease_losses() at that time */
    int64_t went_on_us;    /* monotonic time when a suspended request last ran */
    /* For INFO debug: clock ticks, and the maxima of one turn. Any thread reads and resets them. */
    _Atomic uint64_t aof_ticks, periodic_ticks, longest_turn, most_commands;
};

/* What all workers share. It is set once before they start. */
struct workers_config {
    struct store *store;
    struct journal *journal;
    struct aof *aof;
    unsigned workers;
    void (*send_first)(void); /* sends the writes of a turn to the replicas, before its replies */
};
/* Creates the workers and their executors. workers_start starts the threads, except worker 0:
 * workers_run runs it. */
bool workers_open(const struct workers_config *config, struct error *error);
bool workers_start(struct error *error);
/* Runs worker 0 in the calling thread, the main thread, until workers_stop. */
void workers_run(void);
void workers_stop(void); /* any thread */
/* Closes all connections. After workers_run has returned. */
void workers_close(void);

/* The event loop of worker 0, for listeners, signals and timers of the process. Use it before
 * workers_run, or in worker 0. */
struct event_base *workers_main_base(void);

/* Runs fn(arg) in the worker's thread. Any thread may call this; the functions run in the order of
 * the calls. */
void worker_post(struct worker *worker, void (*fn)(void *arg), void *arg);
/* Gives a new client to the worker with the fewest connections, which takes over the transport.
 * In worker 0. */
void workers_add_client(
    struct transport transport, const char *peer, const char *local, bool unix_socket);
size_t workers_client_count(void);

#endif
