/* The worker's thread and its turn. libevent reports which sockets are readable, and each is read
 * once into its connection's buffer (input.c). Then the requests of all these connections run
 * (pipeline.c), then the replies are sent (output.c). Connections that were closed are freed at the
 * end of the turn. */
#include "server/net/worker.h"

#include "common/memory.h"
#include "server/config/config.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/block.h"
#include "server/dispatch/evict.h"
#include "server/dispatch/exec_reply.h"
#include "server/dispatch/expire_cycle.h"
#include "server/dispatch/transaction.h"
#include "server/dispatch/watch.h"
#include "server/journal/aof.h"
#include "server/journal/gate.h"
#include "server/journal/journal.h"
#include "server/net/input.h"
#include "server/net/listener.h"
#include "server/net/output.h"
#include "server/net/pipeline.h"
#include "server/net/socket_batch.h"
#include "server/pubsub/channel.h"
#include "server/pubsub/push.h"
#include "server/request/call.h"
#include "server/request/info.h"
#include "server/request/pause.h"
#include "server/request/suspension.h"
#include "server/stats/client_memory.h"
#include "server/stats/stats.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/mailbox.h"
#include "server/sys/memory_usage.h"
#include "server/sys/periodic.h"
#include "server/sys/thread.h"
#include <pthread.h>
#include <stdlib.h>

enum {
    TICK_MS = 100,
    REST_TICK_MS = 1100,    /* more than a second: see worker_check_rest */
    REST_TICK_MIN_MS = 500, /* minimum time between ticks while resting */
};

static struct workers_config shared;
static struct worker workers[WORKERS_MAX];
static atomic_bool stopping;
static atomic_uint others_awake; /* workers that do not rest, without worker 0 */

/* ---- The turn ---- */

static void worker_remove_from_list(
    struct connection_list *list, const struct connection *connection)
{
    size_t kept = 0;
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i] != connection)
            list->items[kept++] = list->items[i];
    list->count = kept;
}

static void worker_free_closed(struct worker *worker)
{
    while (worker->closed) {
        struct connection *connection = worker->closed;
        worker->closed = connection->next;
        if (connection->on_flush)
            worker_remove_from_list(&worker->flush, connection);
        if (connection->on_ready)
            worker_remove_from_list(&worker->ready, connection);
        connection_free(connection);
    }
}

/* The order matters: no reply to a write leaves before the write is in the append-only file and on
 * its way to the replicas, and other threads are woken only for what is left then. */
static void worker_send_replies(struct worker *worker)
{
    if (aof_is_on(worker->aof)) {
        uint64_t start = clock_ticks();
        aof_write_turn(worker->aof);
        atomic_fetch_add_explicit(&worker->aof_ticks, clock_ticks() - start, memory_order_relaxed);
    }
    shared.send_first();
    journal_wake(shared.journal);
    output_flush(worker);
}

/* For an event loop that must not wait. */
static void worker_do_nothing(void *arg)
{
}

/* Lets a suspended request run for a moment. A queue of requests that have waited for a slot
 * advances by one per turn, so scripts back off for a few milliseconds while one is advancing. */
static void worker_go_on(struct worker *worker)
{
    enum { STAND_BACK_US = 3000 };
    struct executor *executor = worker->executor;
    bool is_advancing = session_wakes_are_pending();
    if (__builtin_expect(!suspension_any_ready(executor), 1) ||
        (is_advancing && clock_monotonic_us() - worker->went_on_us < STAND_BACK_US))
        return;
    executor_read_clock(executor);
    turn_begin(executor->turn);
    suspension_go_on(executor);
    turn_end(executor->turn);
    worker->went_on_us = clock_monotonic_us();
}

static void worker_run_turn(struct worker *worker)
{
    uint64_t start = clock_ticks();
    pipeline_run_ready(worker);
    worker_go_on(worker);
    counter_add(&worker->executor->counters.request_ticks, clock_ticks() - start);
    worker_send_replies(worker);
    worker_free_closed(worker);
    client_memory_evict(worker->executor);
    memory_usage_note(); /* the requests and replies that have been freed since the turn */
    if (__builtin_expect(worker->ready.count > 0, 0))
        worker_post(worker, worker_do_nothing, NULL);
}

/* ---- Functions that sessions call through their executor ---- */

static void worker_resume_session(struct session *session)
{
    struct connection *connection = connection_of(session);
    connection->session.seen_offset = journal_offset(shared.journal);
    connection_want_run(connection);
    connection_want_flush(connection);
}

static void worker_flush_session(struct session *session)
{
    struct connection *connection = connection_of(session);
    connection->session.seen_offset = journal_offset(shared.journal);
    connection_want_flush(connection);
}

static void worker_retry_session(struct session *session)
{
    connection_retry(connection_of(session));
}

static void worker_retry_waiting(struct executor *executor)
{
    struct worker *worker = executor->worker;
    while (worker->first_waiting)
        connection_retry(worker->first_waiting);
}

static void worker_release_session(struct session *session)
{
    struct connection *connection = connection_of(session);
    connection->next = connection->worker->closed;
    connection->worker->closed = connection;
}

/* ---- Time ---- */

static void worker_check_idle(struct worker *worker, int64_t now)
{
    enum { NEVER_IDLE = SESSION_PARKED | SESSION_SUBSCRIBED | SESSION_MONITOR };
    int64_t timeout = config_number(CONFIG_TIMEOUT) * 1000;
    for (struct connection *connection = worker->connections, *next; connection;
        connection = next) {
        next = connection->next;
        struct session *session = &connection->session;
        if (connection->stream || session->suspension) {
            continue; /* a suspended transaction has put another reply in its place: exec_reply.h */
        } else if (timeout > 0 && now - session->active_ms > timeout && !connection->waiting &&
                   !(session->flags & NEVER_IDLE)) {
            log_write(LOG_VERBOSE, "Closing idle client");
            connection_close(connection);
        } else if (connection->writing) {
            output_enforce_limit(connection);
        } else {
            input_shrink_waiting(connection);
            output_shrink_idle(connection, now);
        }
    }
}

/* Most nodes have nothing to do for most of the time. Then one tick per second is enough: no client
 * waits, no key expires, and the node is not in the middle of anything. Worker 0 has chores for all
 * workers, so it only rests if the others do. */
static bool worker_may_rest(const struct worker *worker)
{
    enum { MAY_LAST = CONDITION_PASSWORD | CONDITION_REPLICA | CONDITION_MAXMEMORY };
    return !(condition_all() & ~(unsigned)MAY_LAST) && async_reply_count() == 0 &&
           atomic_load(&worker->waiting) == 0 && !evict_is_under_way() &&
           !expire_cycle_is_needed(worker->executor->store) &&
           (worker->number > 0 || atomic_load(&others_awake) == 0);
}

/* Whether a worker without clients can sleep until worker 0 wakes it, see worker_wake_others. */
static bool worker_may_sleep(const struct worker *worker)
{
    return worker->rests && worker->number > 0 && !worker->connections &&
           !worker->executor->old_watchers && !client_memory_is_shown(worker->executor);
}

/* Sets the time until the next ticks. */
static void worker_add_tick(struct worker *worker)
{
    int ms = worker->rests ? REST_TICK_MS : TICK_MS;
    if (worker_may_sleep(worker))
        event_del(worker->tick);
    else
        event_add(worker->tick, &(struct timeval){ ms / 1000, ms % 1000 * 1000 });
}

/* In worker 0: something has come up for all workers, and some of them may rest. */
static void worker_wake_others(void)
{
    if (atomic_load(&others_awake) == shared.workers - 1 || worker_may_rest(&workers[1]))
        return;
    /* The second limit is for GCC, which warns of an overflow without it. */
    for (unsigned i = 1; i < shared.workers && i < WORKERS_MAX; i++)
        worker_post(&workers[i], worker_do_nothing, NULL);
}

static void worker_set_rest(struct worker *worker, bool rests)
{
    if (worker->rests == rests)
        return;
    worker->rests = rests;
    worker_add_tick(worker);
    if (worker->number == 0)
        return;
    if (rests) {
        atomic_fetch_sub(&others_awake, 1);
    } else {
        atomic_fetch_add(&others_awake, 1);
        worker_post(&workers[0], worker_do_nothing, NULL);
    }
}

static void worker_measure_clients(struct worker *worker)
{
    struct client_buffers sum = {};
    for (struct connection *connection = worker->connections; connection;
        connection = connection->next)
        client_memory_measure(&connection->session, &sum);
    client_memory_end_round(worker->executor, &sum);
}

static void worker_tick(struct worker *worker)
{
    int64_t now = clock_unix_ms();
    worker->executor->now = worker->tick_time = now;
    periodic_run(worker->executor, worker->number, shared.workers);
    wakeup_delay_tick(
        &worker->delay, atomic_load(&worker->load), atomic_load(&worker->executor->counters.reads));
    if (now / 1000 != worker->last_second) {
        worker->last_second = now / 1000;
        worker_check_idle(worker, now);
        worker_measure_clients(worker);
    }
    worker_set_rest(worker, worker_may_rest(worker));
    if (worker->rests)
        worker_add_tick(worker);
    if (worker->number == 0)
        worker_wake_others();
}

static void worker_on_tick(evutil_socket_t fd, short what, void *arg)
{
    struct worker *worker = arg;
    uint64_t start = clock_ticks();
    worker_tick(worker);
    uint64_t ticks = clock_ticks() - start;
    counter_add(&worker->executor->counters.busy_ticks, ticks);
    atomic_fetch_add_explicit(&worker->periodic_ticks, ticks, memory_order_relaxed);
}

/* Ends the rest if there was an event: the next tick comes in 100 ms then. The offsets that
 * replicas report every second are not events. But since they wake the worker anyway, the next tick
 * runs then instead of a moment later. */
static void worker_check_rest(struct worker *worker)
{
    bool has_events = atomic_load_explicit(&worker->has_events, memory_order_relaxed) &&
                      atomic_exchange(&worker->has_events, false);
    if (__builtin_expect(!worker->rests, 1))
        return;
    if (has_events || !worker_may_rest(worker))
        worker_set_rest(worker, false);
    else if (clock_unix_ms() - worker->tick_time >= REST_TICK_MIN_MS)
        worker_tick(worker);
}

static void worker_on_alarm(evutil_socket_t fd, short what, void *arg)
{
    struct worker *worker = arg;
    block_alarm(worker->executor);
}

static void worker_set_alarm(struct executor *executor, int64_t at_ms)
{
    enum { FAR_MS = 24 * 60 * 60 * 1000 }; /* after a day it is set again */
    struct worker *worker = executor->worker;
    int64_t left = at_ms - clock_monotonic_ms();
    left = left < 0 ? 0 : left > FAR_MS ? FAR_MS : left;
    event_add(worker->alarm,
        &(struct timeval){ (time_t)(left / 1000), (suseconds_t)(left % 1000 * 1000) });
}

static void worker_post_to_executor(struct executor *executor, void (*fn)(void *arg), void *arg)
{
    worker_post(executor->worker, fn, arg);
}

struct worker_timer {
    struct worker *worker;
    void (*fn)(void *arg);
    void *arg;
};

static void worker_on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct worker_timer *timer = arg;
    worker_post(timer->worker, timer->fn, timer->arg);
    free(timer);
}

static void worker_post_after(struct executor *executor, int ms, void (*fn)(void *arg), void *arg)
{
    struct worker *worker = executor->worker;
    struct worker_timer *timer = memory_alloc(sizeof(*timer));
    *timer = (struct worker_timer){ worker, fn, arg };
    if (event_base_once(worker->base, -1, EV_TIMEOUT, worker_on_timer, timer,
            &(struct timeval){ ms / 1000, ms % 1000 * 1000 }) != 0)
        memory_exhausted(sizeof(struct event));
}

void worker_post(struct worker *worker, void (*fn)(void *arg), void *arg)
{
    atomic_store(&worker->has_events, true);
    mailbox_post(worker->mailbox, fn, arg);
}

/* ---- Scanning all sessions ---- */

struct session_scan {
    struct executor *asker;
    unsigned next;
    void (*visit)(void *arg, struct session *session);
    void (*done)(void *arg);
    void *arg;
};

static void worker_finish_scan(void *arg)
{
    struct session_scan *scan = arg;
    scan->done(scan->arg);
    free(scan);
}

static void worker_scan_sessions(void *arg);

static void worker_scan_next(void *arg)
{
    struct session_scan *scan = arg;
    if (scan->next < shared.workers)
        worker_post(&workers[scan->next], worker_scan_sessions, scan);
    else
        worker_post(scan->asker->worker, worker_finish_scan, scan);
}

/* Connections that `visit` has closed get messages and wait for keys until the end of this turn. So
 * the scan continues after the turn: when CLIENT KILL replies, they are gone. */
static void worker_scan_sessions(void *arg)
{
    struct session_scan *scan = arg;
    struct worker *worker = &workers[scan->next++];
    for (struct connection *connection = worker->connections, *next; connection;
        connection = next) {
        next = connection->next; /* visit may close the connection */
        scan->visit(scan->arg, &connection->session);
    }
    if (worker->closed)
        worker_post(worker, worker_scan_next, scan);
    else
        worker_scan_next(scan);
}

static void worker_scan_all_sessions(struct executor *asker,
    void (*visit)(void *arg, struct session *session), void (*done)(void *arg), void *arg)
{
    struct session_scan *scan = memory_alloc(sizeof(*scan));
    *scan = (struct session_scan){ .asker = asker, .visit = visit, .done = done, .arg = arg };
    worker_post(&workers[0], worker_scan_sessions, scan);
}

static void worker_close_session(struct session *session)
{
    connection_close(connection_of(session));
}

static void worker_measure_session(const struct session *session, struct session_figures *figures)
{
    const struct connection *connection = session->connection;
    const struct reply *reply = exec_reply_outside(session);
    size_t stream = connection->stream ? connection->stream->left(session) : 0;
    size_t pushed = session->pushed ? reply_size(session->pushed) : 0;
    size_t running = session->executor->run.client == session ? connection->parsed : 0;
    size_t unread = connection->input.len - running;
    size_t arguments = connection->reader.pos <= unread ? connection->reader.pos : 0;
    *figures = (struct session_figures){ .input = unread - arguments,
        .arguments = arguments,
        .input_free = connection->input.capacity - connection->input.len,
        .output_buffer = reply->bytes.len - connection->sent,
        .output_blobs = reply->blob_count - connection->blobs_sent + (stream > 0),
        .output_memory = reply->bytes.capacity + reply->blob_size + pushed + stream,
        .received = connection->bytes_in,
        .sent = connection->bytes_out,
        .is_writing = connection->writing,
        .fd = connection->transport.fd };
    figures->memory = sizeof(*connection) + connection->input.capacity + figures->output_memory +
                      connection->reader.capacity * sizeof(struct bytes) + block_memory(session) +
                      channel_memory_of(session) + transaction_memory(session) +
                      watch_memory(session) + transport_memory(&connection->transport);
}

/* ---- Starting and stopping ---- */

static struct session *worker_find_session(struct executor *executor, uint64_t id)
{
    struct worker *worker = executor->worker;
    for (struct connection *connection = worker->by_id[id % WORKER_INDEX]; connection;
        connection = connection->next_by_id)
        if (connection->session.id == id)
            return &connection->session;
    return NULL;
}

/* Called in the thread of a gate's follower. */
static void worker_wake(void *arg)
{
    worker_post(arg, worker_do_nothing, NULL);
}

static void worker_raise(_Atomic uint64_t *maximum, uint64_t value)
{
    if (value > atomic_load_explicit(maximum, memory_order_relaxed))
        atomic_store_explicit(maximum, value, memory_order_relaxed);
}

static void worker_count_turn(struct worker *worker, uint64_t ticks, uint64_t commands)
{
    counter_add(&worker->executor->counters.turns, 1);
    counter_add(&worker->executor->counters.busy_ticks, ticks);
    worker_raise(&worker->longest_turn, ticks);
    worker_raise(&worker->most_commands, commands);
}

static void worker_append_debug_info(struct buffer *out)
{
    uint64_t aof = 0, periodic = 0;
    _Atomic uint64_t longest = 0, most = 0;
    for (unsigned i = 0; i < shared.workers; i++) {
        aof += workers[i].aof_ticks;
        periodic += workers[i].periodic_ticks;
        worker_raise(&longest, workers[i].longest_turn);
        worker_raise(&most, workers[i].most_commands);
    }
    buffer_printf(out, "eventloop_duration_aof_sum:%llu\r\neventloop_duration_cron_sum:%llu\r\n",
        (unsigned long long)clock_ticks_to_us(aof),
        (unsigned long long)clock_ticks_to_us(periodic));
    buffer_printf(out, "eventloop_duration_max:%llu\r\neventloop_cmd_per_cycle_max:%llu\r\n",
        (unsigned long long)clock_ticks_to_us(longest), (unsigned long long)most);
}

static void worker_reset_debug_info(void)
{
    for (unsigned i = 0; i < shared.workers; i++)
        workers[i].aof_ticks = workers[i].periodic_ticks = workers[i].longest_turn =
            workers[i].most_commands = 0;
}

static void *worker_run(void *arg)
{
    struct worker *worker = arg;
    /* the first worker is the main thread, whose name is the program's */
    const char *name = worker->number > 0 ? "worker" : NULL;
    thread_enter(name, THREAD_SERVER);
    worker->ring = socket_ring_open();
    if (!worker->ring && worker->number == 0)
        log_write(LOG_NOTICE, "io_uring is not available, so slotd uses more CPU time: %m");
    while (!atomic_load_explicit(&stopping, memory_order_relaxed)) {
        bool must_go_on = suspension_any_ready(worker->executor);
        event_base_loop(worker->base, EVLOOP_ONCE | (must_go_on ? EVLOOP_NONBLOCK : 0));
        uint64_t start = clock_ticks(), commands = worker->executor->counters.commands;
        input_read(worker);
        worker_free_closed(worker); /* requests of this turn must not find these clients */
        worker_check_rest(worker);
        size_t found = worker->ready.count;
        worker_run_turn(worker);
        worker_count_turn(
            worker, clock_ticks() - start, worker->executor->counters.commands - commands);
        if (worker->flush.count == 0 && !suspension_any_ready(worker->executor))
            wakeup_delay_sleep(&worker->delay, found);
    }
    socket_ring_close(worker->ring);
    return NULL;
}

static bool worker_init(struct worker *worker, unsigned number, struct error *error)
{
    struct event_config *config = event_config_new();
    event_config_set_flag(config, EVENT_BASE_FLAG_NOLOCK);
    worker->base = event_base_new_with_config(config);
    event_config_free(config);
    if (!worker->base)
        return error_set(error, "cannot create an event loop; perhaps the open file limit of the "
                                "process is too low (ulimit -n)");
    worker->number = number;
    worker->mailbox = mailbox_create(worker->base);
    worker->aof = shared.aof;
    worker->listener = gate_listener_add(aof_reply_gate(shared.aof), worker_wake, worker);
    struct executor *executor = executor_create(shared.store, shared.journal);
    executor->worker = worker;
    turn_watch(executor->turn);
    executor->post = worker_post_to_executor;
    executor->post_after = worker_post_after;
    executor->find_session = worker_find_session;
    executor->resume = worker_resume_session;
    executor->flush = worker_flush_session;
    executor->retry_waiting = worker_retry_waiting;
    executor->scan_sessions = worker_scan_all_sessions;
    executor->measure = worker_measure_session;
    executor->take_request = input_take_request;
    executor->take_argument = input_take_argument;
    executor->close = worker_close_session;
    executor->set_alarm = worker_set_alarm;
    worker->alarm = event_new(worker->base, -1, 0, worker_on_alarm, worker);
    executor->retry = worker_retry_session;
    executor->release = worker_release_session;
    worker->last_waiting = &worker->first_waiting;
    executor->now = clock_unix_ms();
    push_queue_create(executor);
    worker->executor = executor;
    worker->tick = event_new(worker->base, -1, EV_PERSIST, worker_on_tick, worker);
    event_add(worker->tick, &(struct timeval){ 0, TICK_MS * 1000 });
    others_awake += number > 0;
    return true;
}

static void worker_info_clients(struct buffer *out)
{
    size_t waiting = 0, replicas = 0;
    for (unsigned i = 0; i < shared.workers; i++) {
        waiting += atomic_load(&workers[i].waiting);
        replicas += atomic_load(&workers[i].streams);
    }
    buffer_printf(out, "connected_clients:%zu\r\n", workers_client_count() - replicas);
    buffer_printf(out, "blocked_clients:%zu\r\n", async_reply_count_blocked() + waiting);
    pause_append_info(out, clock_boot_ms());
}

static void worker_info_stats(struct buffer *out)
{
    buffer_printf(out, "rejected_connections:%llu\r\n", (unsigned long long)listener_rejected());
}

/* Reads and writes count from the start: CONFIG RESETSTAT resets only their sums. */
static void worker_info_threads(struct buffer *out)
{
    for (unsigned i = 0; i < shared.workers; i++) {
        const struct executor_counters *counters = &workers[i].executor->counters;
        buffer_printf(out, "io_thread_%u:clients=%u,reads=%llu,writes=%llu\r\n", i,
            atomic_load(&workers[i].load), (unsigned long long)counters->reads,
            (unsigned long long)counters->writes);
    }
}

static void worker_info_cpu(struct buffer *out)
{
    uint64_t us = clock_ticks_to_us(workers[0].executor->counters.busy_ticks);
    buffer_printf(out, "used_active_time_main_thread:%.6f\r\n", (double)us / 1e6);
}

bool workers_open(const struct workers_config *config, struct error *error)
{
    shared = *config;
    info_register("debug", worker_append_debug_info);
    stats_on_reset(worker_reset_debug_info);
    info_register("clients", worker_info_clients);
    info_register("stats", worker_info_stats);
    info_register("threads", worker_info_threads);
    info_register("cpu", worker_info_cpu);
    stats_on_reset(listener_reset_stats);
    for (unsigned i = 0; i < shared.workers; i++)
        if (!worker_init(&workers[i], i, error))
            return false;
    return true;
}

bool workers_start(struct error *error)
{
    for (unsigned i = 1; i < shared.workers; i++)
        if (pthread_create(&workers[i].thread, NULL, worker_run, &workers[i]) != 0)
            return error_set(error, "cannot start worker thread %u: %m", i);
    return true;
}

void workers_run(void)
{
    worker_run(&workers[0]);
    for (unsigned i = 1; i < shared.workers; i++)
        pthread_join(workers[i].thread, NULL);
}

void workers_stop(void)
{
    atomic_store(&stopping, true);
    for (unsigned i = 0; i < shared.workers; i++)
        worker_post(&workers[i], worker_do_nothing, NULL);
}

void workers_close(void)
{
    for (unsigned i = 0; i < shared.workers; i++) {
        struct worker *worker = &workers[i];
        while (worker->connections)
            connection_close(worker->connections);
        worker_free_closed(worker);
    }
}

struct event_base *workers_main_base(void)
{
    return workers[0].base;
}

size_t workers_client_count(void)
{
    size_t count = 0;
    for (unsigned i = 0; i < shared.workers; i++)
        count += atomic_load(&workers[i].load);
    return count;
}

/* ---- New clients ---- */

struct new_client {
    struct worker *worker;
    struct transport transport;
    bool unix_socket;
    char peer[64], local[64];
};

static void worker_add_client(void *arg)
{
    struct new_client *client = arg;
    connection_create(
        client->worker, client->transport, client->peer, client->local, client->unix_socket);
    counter_add(&client->worker->executor->counters.connections_accepted, 1);
    atomic_fetch_sub(&client->worker->load, 1); /* workers_add_client has already counted it */
    free(client);
}

void workers_add_client(
    struct transport transport, const char *peer, const char *local, bool unix_socket)
{
    struct worker *least = &workers[0];
    for (unsigned i = 1; i < shared.workers; i++)
        if (atomic_load(&workers[i].load) < atomic_load(&least->load))
            least = &workers[i];
    struct new_client *client = memory_alloc(sizeof(*client));
    *client =
        (struct new_client){ .worker = least, .transport = transport, .unix_socket = unix_socket };
    snprintf(client->peer, sizeof(client->peer), "%s", peer);
    snprintf(client->local, sizeof(client->local), "%s", local);
    atomic_fetch_add(&least->load, 1);
    if (least == &workers[0])
        worker_add_client(client);
    else
        worker_post(least, worker_add_client, client);
}
