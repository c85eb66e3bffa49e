/* Ten times per second, each worker checks its own replicas: one that is silent or lags too far is
 * closed, one that has waited long enough gets its snapshot. Worker 0 also does what concerns all
 * replicas: PINGs in the stream, repl-backlog-ttl, min-replicas-to-write. */
#include "server/replication/replicas.h"

#include "common/memory.h"
#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/net/connection.h"
#include "server/persistence/data_set.h"
#include "server/persistence/persistence.h"
#include "server/replication/psync.h"
#include "server/replication/stream_hold.h"
#include "server/request/condition.h"
#include "server/request/executor.h"
#include "server/request/pause.h"
#include "server/script/libraries.h"
#include "server/stats/slot_stats.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/periodic.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { NEWLINE_MS = 1000, PAUSED_PING_MS = 12000 };

static struct journal *journal; /* set by replicas_open */
static struct gate *gate, *fsync_gate;

/* Guarded by the mutex that replicas_lock() locks. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct {
    struct replica *first, **last; /* in the order in which they came */
    bool started;                  /* replicas may attach */
    int64_t empty_since; /* monotonic ms: when the last replica left; 0: none has left yet */
    int64_t ping_ms;     /* monotonic: the last PING in the stream */
    int64_t getack_end;  /* the offset after the last GETACK in the stream; -1: there is none */
    enum replicas_unsaved unsaved; /* see replicas_note_shutdown */
} replicas = { .last = &replicas.first, .getack_end = -1 };

static _Atomic uint64_t events[REPLICAS_EVENTS], bytes_sent;

void replicas_lock(void)
{
    pthread_mutex_lock(&mutex);
}

void replicas_unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

struct journal *replicas_journal(void)
{
    return journal;
}

struct gate *replicas_gate(void)
{
    return gate;
}

struct gate *replicas_fsync_gate(void)
{
    return fsync_gate;
}

void replicas_count_event(enum replicas_event event)
{
    atomic_fetch_add(&events[event], 1);
}

void replicas_count_bytes(size_t sent)
{
    atomic_fetch_add_explicit(&bytes_sent, sent, memory_order_relaxed);
}

uint64_t replicas_events(enum replicas_event event)
{
    return atomic_load(&events[event]);
}

void replicas_reset_stats(void)
{
    for (int event = 0; event < REPLICAS_EVENTS; event++)
        atomic_store(&events[event], 0);
    atomic_store(&bytes_sent, 0);
}

uint64_t replicas_bytes_sent(void)
{
    return atomic_load(&bytes_sent);
}

void replicas_close_all(const char *reason)
{
    size_t count = 0;
    pthread_mutex_lock(&mutex);
    for (struct replica *replica = replicas.first; replica; replica = replica->next) {
        if (replica->state == REPLICA_INTRODUCED)
            continue;
        replica_request_close(replica);
        count++;
    }
    pthread_mutex_unlock(&mutex);
    if (count > 0)
        log_write(LOG_NOTICE, "Closing the connections to %zu replicas: %s", count, reason);
}

void replicas_stop_sending(void)
{
    pthread_mutex_lock(&mutex);
    for (struct replica *replica = replicas.first; replica; replica = replica->next)
        if (replica->state >= REPLICA_BUFFERING)
            replica->is_stopped = true;
    pthread_mutex_unlock(&mutex);
}

void replicas_restart_history(void)
{
    pthread_mutex_lock(&mutex);
    replicas.empty_since = clock_monotonic_ms();
    replicas.getack_end = -1;
    pthread_mutex_unlock(&mutex);
    replicas_close_all("the replication ID has changed");
}

/* ---- Attaching and leaving ---- */

static size_t replicas_count_attached(void)
{
    size_t count = 0;
    for (const struct replica *replica = replicas.first; replica; replica = replica->next)
        count += replica->state != REPLICA_INTRODUCED;
    return count;
}

void replicas_update_slot_stats(void)
{
    size_t count = 0;
    for (const struct replica *replica = replicas.first; replica; replica = replica->next)
        count += replica->state >= REPLICA_SENDING && !replica->rdb_only;
    slot_stats_set_replicas(count);
}

/* These two need the mutex. */
static void replicas_link(struct replica *replica)
{
    replica->next = NULL;
    replica->previous = replicas.last;
    *replicas.last = replica;
    replicas.last = &replica->next;
}

static void replicas_unlink(struct replica *replica)
{
    *replica->previous = replica->next;
    if (replica->next)
        replica->next->previous = replica->previous;
    else
        replicas.last = replica->previous;
}

void replicas_add(struct replica *replica)
{
    pthread_mutex_lock(&mutex);
    replicas_link(replica);
    pthread_mutex_unlock(&mutex);
}

void replicas_remove(struct replica *replica)
{
    pthread_mutex_lock(&mutex);
    replicas_unlink(replica);
    replicas_update_slot_stats();
    if (replica->state != REPLICA_INTRODUCED && replicas_count_attached() == 0)
        replicas.empty_since = clock_monotonic_ms();
    pthread_mutex_unlock(&mutex);
}

void replicas_note_shutdown(enum replicas_unsaved unsaved)
{
    pthread_mutex_lock(&mutex);
    replicas.unsaved = unsaved;
    pthread_mutex_unlock(&mutex);
}

/* Whether a shutdown must not overwrite the replica's writes; the operator may be stopping this node to
 * protect them. They are overwritten only if writes of this node would otherwise end with the
 * process. The mutex is held. */
static bool replicas_protects_data(const struct replica *replica)
{
    return replica->has_other_writes &&
           (replicas.unsaved == REPLICAS_ALL_SAVED ||
               (replicas.unsaved == REPLICAS_INHERITED_UNSAVED && replica->shares_history));
}

/* A snapshot channel belongs to the connection that has sent PSYNC from the same address. The mutex
 * is held. */
static bool replicas_withholds_snapshot(const struct replica *replica)
{
    if (!replica->is_snapshot_channel)
        return replicas_protects_data(replica);
    for (const struct replica *other = replicas.first; other; other = other->next)
        if (replicas_protects_data(other) && other->port == replica->port &&
            strcmp(other->ip, replica->ip) == 0)
            return true;
    return false;
}

/* Requests the snapshots whose time has come. One worker does this for the replicas of all, so that
 * they share one snapshot. A shutdown waits for them, so it ends their delay; but its last save
 * must not share a snapshot with a replica, which may be slow. The mutex is held. */
static void replicas_request_snapshots(int64_t now)
{
    bool is_stopping = pause_is_for(PAUSE_SHUTDOWN);
    if (pause_is_final(PAUSE_SHUTDOWN))
        return;
    struct snapshot_target *targets = NULL;
    int64_t latest =
        is_stopping ? now : now + config_number(CONFIG_REPL_DISKLESS_SYNC_DELAY) * 1000;
    for (struct replica *replica = replicas.first; replica; replica = replica->next) {
        if (replica->state != REPLICA_WAITING || replica->start_ms == 0 || replica->queue)
            continue;
        if (is_stopping && replicas_withholds_snapshot(replica))
            continue;
        if (replica->start_ms > latest) /* the delay has been lowered */
            replica->start_ms = latest;
        if (now < replica->start_ms)
            continue;
        struct snapshot_target *target = psync_prepare_snapshot(replica);
        target->next = targets;
        targets = target;
    }
    if (targets)
        snapshotter_request_all(persistence_snapshotter(), targets);
}

void replicas_schedule_snapshot(struct replica *replica, int64_t monotonic_ms)
{
    int64_t now = clock_monotonic_ms(),
            enough = config_number(CONFIG_REPL_DISKLESS_SYNC_MAX_REPLICAS);
    int64_t waiting = 0;
    pthread_mutex_lock(&mutex);
    replica->start_ms = monotonic_ms;
    replica->newline_ms = now;
    for (const struct replica *other = replicas.first; other; other = other->next) {
        if (other->state != REPLICA_WAITING || other->start_ms == 0)
            continue;
        waiting++;
        if (other->start_ms < monotonic_ms)
            monotonic_ms = other->start_ms;
    }
    if (enough > 0 && waiting >= enough)
        monotonic_ms = now;
    for (struct replica *other = replicas.first; other; other = other->next)
        if (other->state == REPLICA_WAITING && other->start_ms > monotonic_ms)
            other->start_ms = monotonic_ms;
    replicas_request_snapshots(now);
    pthread_mutex_unlock(&mutex);
}

bool replicas_snapshot_in_progress(void)
{
    bool any = false;
    pthread_mutex_lock(&mutex);
    for (const struct replica *replica = replicas.first; replica; replica = replica->next)
        any |= replica->queue != NULL;
    pthread_mutex_unlock(&mutex);
    return any;
}

static void replicas_append_ping(void)
{
    journal_append(journal, JOURNAL_NO_DB, &BYTES("PING"), 1);
}

/* Redis and Valkey replicas announce the offset of their snapshot. Voters take offset 0 to mean that
 * a replica has no data (cluster/vote.c), so a snapshot with keys needs a higher one. */
static bool replicas_snapshot_looks_empty(void)
{
    return config_is(CONFIG_CLUSTER_ENABLED) && !(condition_all() & CONDITION_REPLICA) &&
           journal_offset(journal) == 0 && data_set_count_keys() > 0;
}

bool replicas_attach(struct replica *replica, struct error *error)
{
    pthread_mutex_lock(&mutex);
    bool started = replicas.started, pinged = false;
    if (started) {
        persistence_note_replication();
        if (replicas_count_attached() == 0)
            replicas.ping_ms = clock_monotonic_ms();
        /* Offsets count only while there is a backlog. The period before the backlog needs a
         * different replication ID, so that no replica tries to continue from there. */
        if (!journal_backlog(journal).active) {
            if (journal_offset(journal) > 0)
                journal_mark_gap(journal);
            journal_history_renew(journal);
            journal_backlog_start(journal);
        }
        if (replicas_snapshot_looks_empty()) {
            replicas_append_ping();
            pinged = true;
        }
        replicas_unlink(replica); /* INFO lists them in the order in which they have attached */
        replicas_link(replica);
        replica->state = REPLICA_WAITING;
        replica->ack_ms = replica->progress_ms = clock_monotonic_ms();
    }
    pthread_mutex_unlock(&mutex);
    if (pinged)
        journal_wake(journal);
    return started || error_set(error, "LOADING Redis is loading the dataset in memory");
}

/* ---- The list ---- */

/* The mutex is held. */
static void replicas_get_status(
    const struct replica *replica, int64_t now, struct replica_status *out)
{
    out->port = replica->port;
    out->state = replica->state;
    out->is_snapshot_channel = replica->is_snapshot_channel;
    out->lag_ms = now - replica->ack_ms;
    out->offset = replica->follower ? gate_follower_offset(replica->follower) : 0;
    memcpy(out->ip, replica->ip, sizeof(out->ip));
}

bool replicas_find(const char *ip, int port, int64_t acknowledged, struct replica_status *out)
{
    bool found = false;
    int64_t now = clock_monotonic_ms();
    pthread_mutex_lock(&mutex);
    for (const struct replica *replica = replicas.first; replica && !found;
        replica = replica->next) {
        if (replica->state == REPLICA_INTRODUCED ||
            (ip[0] && (strcmp(replica->ip, ip) != 0 || replica->port != port)))
            continue;
        replicas_get_status(replica, now, out);
        found =
            acknowledged < 0 || (replica->state == REPLICA_ONLINE && out->offset >= acknowledged);
    }
    pthread_mutex_unlock(&mutex);
    return found;
}

size_t replicas_list(struct replica_status *out, size_t max)
{
    size_t count = 0;
    int64_t now = clock_monotonic_ms();
    pthread_mutex_lock(&mutex);
    for (const struct replica *replica = replicas.first; replica; replica = replica->next) {
        if (replica->state == REPLICA_INTRODUCED)
            continue;
        if (count < max)
            replicas_get_status(replica, now, &out[count]);
        count++;
    }
    pthread_mutex_unlock(&mutex);
    return count;
}

struct replicas_count replicas_count(int64_t max_lag_ms)
{
    struct replicas_count count = {};
    int64_t now = clock_monotonic_ms();
    pthread_mutex_lock(&mutex);
    for (const struct replica *replica = replicas.first; replica; replica = replica->next) {
        bool online = replica->state == REPLICA_ONLINE;
        count.attached += replica->state != REPLICA_INTRODUCED;
        count.online += online;
        count.good += online && now - replica->ack_ms <= max_lag_ms;
    }
    pthread_mutex_unlock(&mutex);
    return count;
}

size_t replicas_count_servers(int64_t acknowledged)
{
    size_t count = 0;
    pthread_mutex_lock(&mutex);
    for (const struct replica *replica = replicas.first; replica; replica = replica->next)
        count += replica->state == REPLICA_ONLINE && replica->port != 0 &&
                 gate_follower_offset(replica->follower) >= acknowledged;
    pthread_mutex_unlock(&mutex);
    return count;
}

void replicas_check_minimum(void)
{
    int64_t wanted = config_number(CONFIG_MIN_REPLICAS_TO_WRITE);
    int64_t max_lag = config_number(CONFIG_MIN_REPLICAS_MAX_LAG);
    bool few =
        wanted > 0 && max_lag > 0 &&
        (int64_t)replicas_count(max_lag * 1000 + 999).good < wanted; /* lag in whole seconds */
    bool were_few = condition_all() & CONDITION_FEW_REPLICAS;
    if (few != were_few)
        condition_set(CONDITION_FEW_REPLICAS, few);
}

/* ---- Acknowledged offsets ---- */

void replicas_request_acks(bool even_if_paused)
{
    static const struct bytes getack[] = { { "REPLCONF", 8 }, { "GETACK", 6 }, { "*", 1 } };
    if ((pause_is_on() && !even_if_paused) || condition_all() & CONDITION_REPLICA ||
        !journal_backlog(journal).active)
        return;
    pthread_mutex_lock(&mutex);
    if (journal_offset(journal) != replicas.getack_end)
        replicas.getack_end = journal_append(journal, JOURNAL_NO_DB, getack, 3);
    pthread_mutex_unlock(&mutex);
    journal_wake(journal);
}

/* A Redis replica acknowledges the offset before the GETACK, so a GETACK at the end of the stream
 * does not count. The mutex is held. */
static int64_t replicas_needed_offset_locked(void)
{
    enum { GETACK_BYTES = sizeof("*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n") - 1 };
    int64_t offset = journal_offset(journal);
    return offset == replicas.getack_end ? offset - GETACK_BYTES : offset;
}

int64_t replicas_needed_offset(void)
{
    pthread_mutex_lock(&mutex);
    int64_t needed = replicas_needed_offset_locked();
    pthread_mutex_unlock(&mutex);
    return needed;
}

size_t replicas_count_lagging(void)
{
    size_t count = 0;
    bool has_data = data_set_count_keys() > 0 || libraries_count() > 0;
    pthread_mutex_lock(&mutex);
    int64_t needed = replicas_needed_offset_locked();
    for (const struct replica *replica = replicas.first; replica; replica = replica->next)
        if (replica->state == REPLICA_ONLINE)
            count += gate_follower_offset(replica->follower) < needed;
        else if (replica->rdb_only || (!has_data && needed <= 0))
            continue;
        else if (replica->state > REPLICA_WAITING)
            count++;
        else
            count += !replicas_withholds_snapshot(replica) &&
                     (replica->state == REPLICA_WAITING || replica->awaits_snapshot);
    pthread_mutex_unlock(&mutex);
    if (count > 0)
        replicas_request_acks(true);
    return count;
}

void replicas_log_lagging(void)
{
    size_t attached = 0, in_sync = 0;
    pthread_mutex_lock(&mutex);
    int64_t needed = replicas_needed_offset_locked();
    for (const struct replica *replica = replicas.first; replica; replica = replica->next) {
        if (replica->state == REPLICA_INTRODUCED)
            continue;
        attached++;
        if (replica->state != REPLICA_ONLINE) {
            log_write(LOG_WARNING, "Lagging replica %s:%d: %s", replica->ip, replica->port,
                replica->state == REPLICA_WAITING && replicas_withholds_snapshot(replica)
                    ? "its full resynchronization was skipped, because it may have newer data"
                    : "it has not finished its full resynchronization");
            continue;
        }
        int64_t offset = gate_follower_offset(replica->follower);
        in_sync += offset >= needed;
        if (offset < needed)
            log_write(LOG_WARNING,
                "Lagging replica %s:%d: it has not acknowledged the last %lld bytes", replica->ip,
                replica->port, (long long)(needed - offset));
    }
    pthread_mutex_unlock(&mutex);
    if (attached > 0)
        log_write(LOG_NOTICE, "%zu of %zu replicas are in sync", in_sync, attached);
}

/* ---- Ten times per second, in each worker ---- */

/* A connection that has sent only REPLCONF has the limits of a client, but may be idle while it
 * waits for a snapshot on another connection. */
static void replicas_check_introduced(
    struct session *session, const struct replica *replica, int64_t now_unix)
{
    int64_t timeout = config_number(CONFIG_TIMEOUT) * 1000;
    int64_t most = config_number(CONFIG_OUTPUT_LIMIT_NORMAL_HARD);
    if (timeout > 0 && !replica->awaits_snapshot && now_unix - session->active_ms > timeout) {
        connection_close(connection_of(session));
    } else if (most > 0 && reply_size(&session->reply) > (size_t)most) {
        counter_add(&session->executor->counters.closed_for_output, 1);
        connection_close(connection_of(session));
    }
}

static struct journal_limit replicas_output_limit(void)
{
    return (struct journal_limit){ .hard = config_number(CONFIG_OUTPUT_LIMIT_REPLICA_HARD),
        .soft = config_number(CONFIG_OUTPUT_LIMIT_REPLICA_SOFT),
        .soft_ms = config_number(CONFIG_OUTPUT_LIMIT_REPLICA_SECONDS) * 1000 };
}

/* Any byte is a sign of life: a replica that loads its snapshot sends empty lines. */
static void replicas_update_ack_time(struct session *session, struct replica *replica, int64_t now)
{
    size_t bytes_in = connection_of(session)->bytes_in;
    if (replica->state == REPLICA_LOADING && bytes_in != replica->bytes_in)
        replica->ack_ms = now;
    replica->bytes_in = bytes_in;
}

/* Until the first bytes of the snapshot are here, sends an empty line once per second as a
 * keepalive. */
static void replicas_serve_waiting(struct session *session, struct replica *replica, int64_t now)
{
    bool silent = replica->head.len == 0 && now - replica->newline_ms >= NEWLINE_MS;
    if (silent) {
        replica->newline_ms = now;
        buffer_append_char(&replica->head, '\n');
        connection_stream_ready(session);
    }
}

/* Why the connection of the replica has to be closed; NULL: there is no reason. */
static const char *replicas_find_fault(struct replica *replica, int64_t now)
{
    int64_t timeout = config_number(CONFIG_REPL_TIMEOUT) * 1000;
    bool acknowledges = replica->state >= REPLICA_LOADING && !replica->old;
    if (replica->state == REPLICA_SENDING && now - replica->progress_ms > timeout)
        return "it has stopped reading the snapshot (repl-timeout)";
    if (acknowledges && now - replica->ack_ms > timeout)
        return "it has not sent any data within repl-timeout";
    if (!replica->announced || !replica->reader)
        return NULL;
    if (journal_reader_is_cut(replica->reader))
        return "the replication ID has changed";
    struct journal_limit limit = replicas_output_limit();
    if (journal_reader_over_limit(replica->reader, &limit, now)) {
        counter_add(&replica->executor->counters.closed_for_output, 1);
        return "its output buffer has exceeded client-output-buffer-limit replica";
    }
    return NULL;
}

static void replicas_check_one(struct session *session, struct replica *replica, int64_t now)
{
    replicas_update_ack_time(session, replica, now);
    if (replica->state == REPLICA_INTRODUCED) {
        replicas_check_introduced(session, replica, clock_unix_ms());
        return;
    }
    if (replica->state == REPLICA_WAITING)
        replicas_serve_waiting(session, replica, now);
    const char *fault = replicas_find_fault(replica, now);
    if (!fault)
        return;
    log_write(LOG_WARNING, "Closing the connection to replica %s:%d: %s", replica->ip,
        replica->port, fault);
    connection_close(connection_of(session));
}

static void replicas_tick_worker(struct executor *executor, unsigned worker, unsigned workers)
{
    int64_t now = clock_monotonic_ms();
    pthread_mutex_lock(&mutex);
    replicas_request_snapshots(now);
    for (struct replica *replica = replicas.first; replica; replica = replica->next) {
        if (replica->executor != executor)
            continue;
        struct session *session = executor->find_session(executor, replica->session_id);
        if (session)
            replicas_check_one(session, replica, now);
    }
    pthread_mutex_unlock(&mutex);
}

/* ---- Ten times per second, in worker 0 ---- */

/* A PING in the stream shows replicas that the connection is alive. While writes are paused for a
 * failover the offset should not advance, so PINGs are sent as rarely as the replicas' timeout
 * allows. */
static bool replicas_is_ping_due(int64_t now)
{
    int64_t period = config_number(CONFIG_REPL_PING_REPLICA_PERIOD) * 1000;
    if (pause_is_on()) {
        int64_t seldom = config_number(CONFIG_REPL_TIMEOUT) * 1000 / 3 * 2;
        period = seldom > period ? seldom : period;
        period = PAUSED_PING_MS > period ? PAUSED_PING_MS : period;
    }
    return now - replicas.ping_ms >= period;
}

/* A replica that is loading will need the replication ID of the file that this node has loaded. */
static void replicas_stop_unused_backlog(int64_t now)
{
    if (replicas.empty_since != 0 && current_view_delays_syncs())
        replicas.empty_since = now;
    int64_t ttl = config_number(CONFIG_REPL_BACKLOG_TTL) * 1000;
    if (ttl == 0 || replicas.empty_since == 0 || now - replicas.empty_since < ttl ||
        !journal_backlog(journal).active)
        return;
    journal_backlog_stop(journal);
    journal_mark_gap(journal);
    log_write(LOG_NOTICE,
        "Replication backlog freed after %lld seconds without replicas (repl-backlog-ttl)",
        (long long)(ttl / 1000));
}

/* A snapshot is useless without the stream after it. */
static void replicas_check_holds(struct executor *executor, int64_t now)
{
    struct journal_limit limit = replicas_output_limit();
    uint64_t id = stream_hold_expire(&limit, now);
    if (id == 0)
        return;
    pthread_mutex_lock(&mutex);
    for (struct replica *replica = replicas.first; replica; replica = replica->next) {
        if (replica->session_id != id)
            continue;
        counter_add(&executor->counters.closed_for_output, 1);
        replica_request_close(replica);
    }
    pthread_mutex_unlock(&mutex);
}

static void replicas_tick(struct executor *executor, unsigned worker, unsigned workers)
{
    int64_t now = clock_monotonic_ms();
    bool pinged = false;
    replicas_check_holds(executor, now);
    replicas_check_minimum();
    if (condition_all() & (CONDITION_REPLICA | CONDITION_LOADING))
        return;
    pthread_mutex_lock(&mutex);
    if (replicas_count_attached() == 0) {
        replicas_stop_unused_backlog(now);
    } else if (replicas_is_ping_due(now)) {
        replicas.ping_ms = now;
        replicas_append_ping();
        pinged = true;
    }
    pthread_mutex_unlock(&mutex);
    if (pinged)
        journal_wake(journal);
}

/* ---- Start ---- */

static bool replicas_minimum_changed(enum config_id id, struct error *error)
{
    replicas_check_minimum();
    return true;
}

static bool replicas_backlog_size_changed(enum config_id id, struct error *error)
{
    journal_backlog_resize(journal, (size_t)config_number(CONFIG_REPL_BACKLOG_SIZE));
    return true;
}

void replicas_open(struct journal *the_journal)
{
    journal = the_journal;
    gate = gate_create();
    fsync_gate = gate_create();
    config_on_change(CONFIG_MIN_REPLICAS_TO_WRITE, replicas_minimum_changed);
    config_on_change(CONFIG_MIN_REPLICAS_MAX_LAG, replicas_minimum_changed);
    config_on_change(CONFIG_REPL_BACKLOG_SIZE, replicas_backlog_size_changed);
    replicas_check_minimum();
    periodic_add(replicas_tick_worker, true);
    periodic_add(replicas_tick, false);
}

void replicas_start(void)
{
    pthread_mutex_lock(&mutex);
    replicas.empty_since = clock_monotonic_ms();
    replicas.started = true;
    pthread_mutex_unlock(&mutex);
}
