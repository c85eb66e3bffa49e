/* The thread connects to the primary, does the handshake, gets the missing part of the stream or a
 * full sync, and then applies the stream (primary_stream.h) until the connection breaks or there is
 * another target (role.h).
 *
 * When it retries:
 *
 *   A connection that worked for a second is lost.   At once.
 *   It can't connect, or is cut off again, within    After 0.1 s. Until the replica is back, the
 *   5 s after it has lost a connection.              writes of the primary are nowhere else.
 *   The primary is loading its data.                 After 0.1 s: it may lack data that is here.
 *   A snapshot can't be read or loaded.              After 1 s, 2 s, 4 s and so on up to a minute:
 *                                                    a snapshot is costly for the primary.
 *   The primary has sent an unknown command.         When there is a new target.
 *   Any other failure.                               After a second.
 *
 * In a cluster, any pause ends when the primary reconnects to the bus, because it may have
 * restarted without its data; and after CLUSTER REPLICATE. */
#include "server/replication/primary_link.h"

#include "common/heartbeat.h"
#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/persistence/data_set.h"
#include "server/replication/dual_channel.h"
#include "server/replication/failover.h"
#include "server/replication/full_sync.h"
#include "server/replication/handshake.h"
#include "server/replication/primary_check.h"
#include "server/replication/primary_link_status.h"
#include "server/replication/primary_stream.h"
#include "server/replication/replicas.h"
#include "server/replication/role.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/thread.h"
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    RETRY_MS = 1000,
    RETRY_SOON_MS = 100, /* the same within SOON_MS after `lost_ms` */
    SOON_MS = 5000,
    RETRY_MAX_MS = 60 * 1000,
};

/* Set by primary_link_open. */
static struct store *store;
static struct journal *journal;
static int first_database;
static int wake = -1; /* an eventfd: there is a new target or timeout, or the thread has to end */

static atomic_bool is_retry_due; /* set by any thread, cleared before each attempt */

/* Guarded by mutex. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static bool started, stopping;
static pthread_t thread;

/* ---- One connection ---- */

/* How a connection ended. It decides when the next attempt is made. */
enum end {
    END_RETRY,
    END_UNLOADED, /* a snapshot was received, but not loaded */
    END_GIVEN_UP, /* another attempt would end the same way */
};

/* The position from which this node can continue; id empty: none. The journal's offsets count only
 * while there is a backlog, and only if nothing but the primary's stream was written to the
 * journal. */
static struct stream_position primary_link_get_position(struct primary_link *link)
{
    struct stream_position position = { "", 0 };
    if (!journal_backlog(journal).active)
        return position;
    struct journal_history history = journal_history(journal);
    int64_t offset = journal_offset(journal);
    if (strcmp(history.id, link->last.id) == 0 && offset != link->last.offset) {
        log_write(LOG_WARNING,
            "A full resynchronization is needed, because clients have written to this replica "
            "since offset %lld",
            (long long)link->last.offset);
        journal_backlog_stop(journal);
        return position;
    }
    memcpy(position.id, history.id, sizeof(position.id));
    position.offset = offset;
    return position;
}

/* The target of FAILOVER has accepted PSYNC, so it is a primary, even if the transfer fails. */
static void primary_link_end_failover(struct primary_link *link)
{
    role_failover_done(link->target.generation);
    link->target.failover = false;
    failover_succeeded();
}

/* The target refuses a second PSYNC FAILOVER if the first one has promoted it. */
static void primary_link_resume_failover(struct primary_link *link)
{
    if (link->processes.is_replica)
        memcpy(link->promoted, link->processes.asked, sizeof link->promoted);
    else if (link->promoted[0] && strcmp(link->promoted, link->processes.asked) == 0)
        primary_link_end_failover(link);
}

/* 0: the node isn't known as this node's primary, as outside a cluster. */
static uint64_t primary_link_find_epoch(const struct node_id *id)
{
    const struct cluster_view *view = current_view_hold();
    const struct cluster_view_node *primary = cluster_view_my_primary(view);
    uint64_t epoch = primary && node_id_equal(&primary->id, id) ? primary->config_epoch : 0;
    current_view_release(view);
    return epoch;
}

/* A file or a snapshot doesn't show where its last write is, so its offset decides. If the primary
 * doesn't report where it was promoted, only future writes are known to be its own. */
static void primary_link_note_history(struct primary_link *link)
{
    struct primary_stream *stream = &link->stream;
    int64_t promoted = link->processes.promoted_offset;
    stream->promoted_offset = promoted >= 0 ? promoted : journal_offset(journal);
    int64_t lead = link->unseen_offset - stream->promoted_offset;
    if (lead > 0 && !heartbeat_may_explain(lead))
        stream->write_epoch = stream->epoch;
    primary_link_set_history(link->target.generation, PRIMARY_LINK_SAME, stream->write_epoch);
}

static void primary_link_set_connected(struct primary_link *link)
{
    primary_link_note_history(link);
    data_set_set_foreign(false);
    data_set_set_contact_ms(0);
    link->connected_ms = clock_monotonic_ms();
    link->failed_loads = 0;
    link->logged[0] = '\0';
    role_set_synced(link->target.generation, journal_offset(journal));
    primary_link_set_state(link->target.generation, REPLICATION_CONNECTED);
    primary_link_end_failover(link);
}

/* +CONTINUE: the stream continues. It has a new replication ID if the primary has changed. */
static bool primary_link_continue(struct primary_link *link, const struct stream_position *have,
    const struct stream_position *answer)
{
    applier_reset(&link->stream.applier, -1);
    if (strcmp(have->id, answer->id) != 0) {
        turn_begin(link->stream.applier.executor->turn);
        bool current = role_generation() == link->target.generation;
        if (current)
            journal_history_continue(journal, answer->id);
        turn_end(link->stream.applier.executor->turn);
        if (!current)
            return false;
        replicas_close_all("the replication ID has changed");
    }
    log_write(LOG_NOTICE, "Partial resynchronization with the primary from offset %lld",
        (long long)answer->offset);
    primary_link_set_connected(link);
    return true;
}

static enum end primary_link_apply(struct primary_link *link, struct error *error)
{
    link->has_followed = true;
    link->has_changed_shard = false;
    link->succession = PRIMARY_LINK_SAME;
    link->is_sync_denied = false;
    link->had_empty_snapshot = false;
    link->doubted_ms = 0;
    link->processes.lacking[0] = '\0';
    memcpy(link->processes.followed, link->processes.asked, sizeof link->processes.followed);
    link->processes.followed_ms = link->processes.asked_ms;
    enum applier_result result = primary_stream_follow(&link->stream, error);
    session_leave_queues(
        &link->stream.applier.session, true); /* nothing tries its next command now */
    primary_link_set_behind(false);
    primary_link_set_unapplied(0);
    switch (result) {
    case APPLY_UNKNOWN:
        return END_GIVEN_UP;
    case APPLY_FAILED:
        /* The data here may differ from the primary's: no replica can continue from it. Its offset
         * still counts when it is compared with older copies. */
        role_set_synced(link->target.generation, journal_offset(journal));
        journal_backlog_stop(journal);
        replicas_close_all("this replica needs a full resynchronization");
        return END_UNLOADED;
    case APPLY_OK:
    case APPLY_WAIT:
    case APPLY_PAUSED:
    case APPLY_STOPPED:
        break;
    }
    return END_RETRY;
}

/* The position to name in PSYNC. Other servers skip the commands that they don't know, but
 * count them in their offset. As in Redis and Valkey, a former primary names its own history once
 * even if it has no position, so that the new primary counts it in sync_partial_err. */
static struct stream_position primary_link_trusted_position(
    struct primary_link *link, const struct stream_position *have)
{
    bool was_primary = link->target.was_primary;
    link->target.was_primary = false;
    if (was_primary && !have->id[0]) {
        struct stream_position own = { .offset = journal_offset(journal) };
        struct journal_history history = journal_history(journal);
        memcpy(own.id, history.id, sizeof(own.id));
        return own;
    }
    if (link->processes.has_missed_flush && !link->target.failover) {
        log_write(LOG_NOTICE, "A full resynchronization is needed, because the primary has "
                              "restarted from an empty RDB file, probably after FLUSHALL");
        return (struct stream_position){ "", 0 };
    }
    if (link->processes.has_diverged && !link->target.failover) {
        log_write(LOG_NOTICE, "A full resynchronization is needed, because the primary evicted "
                              "keys or accepted writes from clients while it was a replica");
        return (struct stream_position){ "", 0 };
    }
    /* A Redis or Valkey replica that is reset keeps its replication history, but not its keys. */
    if (link->has_changed_shard && data_set_synced_offset() < 0)
        return (struct stream_position){ "", 0 };
    if (!data_set_is_foreign() || !(link->processes.may_have_json || link->processes.is_slotd) ||
        link->target.failover)
        return *have;
    log_write(LOG_NOTICE, "A full resynchronization is needed, because the RDB file is from "
                          "another server, which may have skipped commands of the primary");
    return (struct stream_position){ "", 0 };
}

/* channel: of a dual-channel sync, which is ended here. NULL: the snapshot follows on the link's
 * socket. */
static enum end primary_link_full_sync(struct primary_link *link,
    const struct lost_data_question *question, struct dual_channel *channel,
    const struct stream_position *answer, struct error *error)
{
    int database = -1;
    struct full_sync_guard guard = primary_check_make_guard(link, question, answer);
    log_write(LOG_NOTICE,
        "Full resynchronization with the primary%s: replication ID %s, offset %lld",
        channel ? " on two connections" : "", answer->id, (long long)answer->offset);
    primary_link_set_state(link->target.generation, REPLICATION_SYNC);
    primary_link_set_sync_progress(0, 0);
    enum full_sync_result result = full_sync_run(channel ? &channel->snapshot : &link->socket,
        journal, answer, link->target.generation, guard, &database, error);
    if (channel)
        dual_channel_end(channel);
    switch (result) {
    case FULL_SYNC_DONE:
        link->stream.applier.written_offset = 0;
        link->stream.write_epoch = 0;
        link->unseen_offset = answer->offset;
        primary_link_set_last_write(lost_data_guess_last_write(answer->offset));
        applier_reset(&link->stream.applier, database >= 0 ? database : 0);
        link->stream.is_first_awaited = link->socket.input.len == 0;
        primary_link_set_connected(link);
        return END_RETRY;
    case FULL_SYNC_UNREADABLE:
        error_prefix(
            error, "cannot read the snapshot of the primary. This replica keeps its old data");
        return END_UNLOADED;
    case FULL_SYNC_UNLOADED:
        error_prefix(
            error, "cannot load the snapshot of the primary. This replica has no data now");
        return END_UNLOADED;
    case FULL_SYNC_EMPTY:
        primary_check_hold_back_without_info(link, error);
        break;
    case FULL_SYNC_UNSAVED:
        error_prefix(error, "cannot save the data of this replica before replacing it");
        return END_UNLOADED;
    case FULL_SYNC_UNSTORED:
        primary_link_note_refusal(link->target.generation);
        break;
    case FULL_SYNC_FILES_AT_RISK:
        return END_UNLOADED;
    case FULL_SYNC_BROKEN:
    case FULL_SYNC_STOPPED:
        break;
    }
    return END_RETRY;
}

/* A primary that requires a password doesn't reveal in its reply to PING that it is loading, so any
 * later command may be the first to show that. */
static enum end primary_link_fail_handshake(struct primary_link *link, const struct error *error)
{
    if (strstr(error->text, "-LOADING")) {
        link->loading_ms = clock_monotonic_ms();
        primary_check_note_stopped(link);
        /* It has restarted again, and may have its data this time. */
        primary_link_set_lost_data(link->target.generation, false);
    }
    return END_RETRY;
}

static enum end primary_link_sync(struct primary_link *link, struct error *error)
{
    struct stream_position have = primary_link_get_position(link), answer;
    enum end end = END_RETRY;
    primary_link_set_state(link->target.generation, REPLICATION_HANDSHAKE);
    bool offers_dual_channel =
        config_is(CONFIG_DUAL_CHANNEL_REPLICATION_ENABLED) && !link->is_sync_denied;
    if (!handshake_begin(&link->socket, offers_dual_channel, error))
        return primary_link_fail_handshake(link, error);
    link->stream.epoch = primary_link_find_epoch(&link->target.node);
    struct journal_history history;
    struct data_set_stream loaded;
    struct lost_data_question question =
        primary_check_make_question(link, &have, &history, &loaded);
    if (!primary_check_may_sync(link, &question, error))
        return primary_link_fail_handshake(link, error);
    if (link->target.failover && link->processes.is_replica &&
        !failover_check_target(link->processes.offset, error))
        return END_RETRY;
    if (link->target.failover)
        primary_link_resume_failover(link);
    struct dual_channel channel;
    struct stream_position from = primary_link_trusted_position(link, &have);
    switch (handshake_synchronize(&link->socket, &link->target, &from, &answer, error)) {
    case HANDSHAKE_CONTINUE:
        if (!have.id[0]) {
            error_set(
                error, "the primary offered to continue a stream that this node doesn't have");
            return END_RETRY;
        }
        if (!primary_link_continue(link, &have, &answer))
            return END_RETRY;
        break;
    case HANDSHAKE_FULL:
        primary_link_end_failover(link);
        end = primary_link_full_sync(link, &question, NULL, &answer, error);
        break;
    case HANDSHAKE_DUAL_CHANNEL:
        primary_link_end_failover(link);
        if (dual_channel_begin(&channel, &link->socket, &link->target, &answer, error))
            end = primary_link_full_sync(link, &question, &channel, &answer, error);
        else
            link->is_sync_denied = strstr(error->text, "-NOPERM") != NULL;
        break;
    case HANDSHAKE_REFUSED:
        failover_refused(error->text);
        return END_RETRY;
    case HANDSHAKE_FAILED:
        return primary_link_fail_handshake(link, error);
    }
    if (!link->connected_ms)
        return end;
    memcpy(link->last.id, answer.id, sizeof(link->last.id));
    end = primary_link_apply(link, error);
    primary_check_note_closed(link);
    link->last.offset = link->stream.applier.offset;
    return end;
}

static enum end primary_link_connect(struct primary_link *link, struct error *error)
{
    const struct primary_target *target = &link->target;
    link->connected_ms = 0;
    link->stream.is_first_awaited = false;
    link->socket = (struct primary_socket){
        .transport.fd = -1, .wake = wake, .generation = target->generation
    };
    primary_link_set_state(link->target.generation, REPLICATION_CONNECTING);
    enum end end = END_RETRY;
    if (strcmp(target->host, PRIMARY_HOST_UNKNOWN) == 0)
        error_set(error, "its address is unknown");
    else if (primary_socket_open(&link->socket, target->host, target->port, error))
        end = primary_link_sync(link, error);
    else if (strstr(error->text, strerror(ECONNREFUSED)) && !primary_check_seems_running(link))
        primary_check_note_stopped(link);
    primary_socket_close(&link->socket);
    data_set_set_contact_ms(primary_check_current_ms(link));
    primary_link_set_state(
        link->target.generation, end == END_GIVEN_UP ? REPLICATION_NONE : REPLICATION_CONNECT);
    return end;
}

/* ---- The thread ---- */

static int64_t primary_link_retry_delay(struct primary_link *link, enum end end)
{
    if (end == END_GIVEN_UP)
        return -1;
    if (end == END_UNLOADED) {
        int64_t pause = RETRY_MS;
        for (int i = 0; i < link->failed_loads && pause < RETRY_MAX_MS; i++)
            pause *= 2;
        link->failed_loads++;
        return pause < RETRY_MAX_MS ? pause : RETRY_MAX_MS;
    }
    int64_t now = clock_monotonic_ms();
    if (link->connected_ms)
        link->lost_ms = now;
    if (link->connected_ms && now - link->connected_ms >= RETRY_MS)
        return 0;
    bool is_loading = link->loading_ms && now - link->loading_ms < RETRY_MS;
    return is_loading || now - link->lost_ms < SOON_MS ? RETRY_SOON_MS : RETRY_MS;
}

/* A failure that repeats is logged as a warning once only. */
static void primary_link_log_failure(
    struct primary_link *link, enum end end, const struct error *error)
{
    const struct primary_target *target = &link->target;
    if (role_generation() != target->generation)
        return;
    if (end != END_RETRY)
        primary_link_note_refusal(link->target.generation);
    primary_link_set_failure(link->target.generation, error->text, end == END_GIVEN_UP);
    bool known = strcmp(link->logged, error->text) == 0;
    snprintf(link->logged, sizeof(link->logged), "%s", error->text);
    enum log_level level = known ? LOG_DEBUG : LOG_WARNING;
    log_write(level, "Cannot replicate from the primary %s:%d: %s", target->host, target->port,
        error->text);
    if (end == END_GIVEN_UP)
        log_write(LOG_WARNING, "Replication has stopped and will not be retried. Run REPLICAOF, or "
                               "CLUSTER REPLICATE in a cluster, to start it again");
}

static bool primary_link_is_stopping(void)
{
    pthread_mutex_lock(&mutex);
    bool stops = stopping;
    pthread_mutex_unlock(&mutex);
    return stops;
}

/* What is known about a primary stays valid if only its address has changed. */
static void primary_link_take_target(struct primary_link *link)
{
    struct primary_target before = link->target;
    link->target = role_target();
    link->failed_loads = 0;
    link->lost_ms = clock_monotonic_ms();
    link->logged[0] = '\0';
    link->had_empty_snapshot = false;
    if (node_id_is_set(&before.node) && node_id_equal(&before.node, &link->target.node) &&
        link->target.data == PRIMARY_DATA_SAME) {
        link->target.data = before.data;
        return;
    }
    link->doubted_ms = link->loading_ms = link->stopped_ms = link->closed_ms = 0;
    link->has_followed = link->is_sync_denied = false;
    if (!link->target.host[0])
        link->succession = PRIMARY_LINK_SAME;
    else if (link->target.data == PRIMARY_DATA_ELECTED)
        link->succession = PRIMARY_LINK_ELECTED;
    else if (link->succession == PRIMARY_LINK_SAME && node_id_is_set(&before.node) &&
             link->target.data == PRIMARY_DATA_SAME)
        link->succession = PRIMARY_LINK_CHANGED;
    if (link->target.data == PRIMARY_DATA_OTHER) {
        link->stream.write_epoch = 0;
        link->has_changed_shard |= current_view_leads_other_shard(&before.node);
    }
    link->promoted[0] = '\0';
    link->processes = (struct lost_data_processes){ "", "", "" };
}

static void *primary_link_run(void *arg)
{
    struct primary_link link = { .socket.transport.fd = -1, .stream.socket = &link.socket };
    thread_enter("replication", THREAD_SERVER);
    applier_init(&link.stream.applier, store, journal);
    applier_reset(&link.stream.applier, first_database);
    while (!primary_link_is_stopping()) {
        primary_link_take_target(&link);
        if (link.target.host[0])
            primary_link_set_history(
                link.target.generation, link.succession, link.stream.write_epoch);
        while (link.target.host[0] && role_generation() == link.target.generation) {
            struct error error = { "" };
            atomic_store(&is_retry_due, false);
            enum end end = primary_link_connect(&link, &error);
            primary_link_log_failure(&link, end, &error);
            primary_socket_sleep(
                wake, link.target.generation, primary_link_retry_delay(&link, end), &is_retry_due);
        }
        if (!primary_link_is_stopping())
            primary_socket_sleep(wake, link.target.generation, -1, NULL);
    }
    applier_free(&link.stream.applier);
    buffer_free(&link.stream.out);
    return NULL;
}

/* ---- Start and end ---- */

static void primary_link_wake(void)
{
    uint64_t one = 1;
    if (write(wake, &one, sizeof(one)) < 0)
        return; /* the eventfd's counter is full: the thread wakes anyway */
}

void primary_link_retry(void)
{
    atomic_store(&is_retry_due, true);
    primary_link_wake();
}

static bool primary_link_timeout_changed(enum config_id id, struct error *error)
{
    primary_link_wake();
    return true;
}

void primary_link_open(struct store *the_store, struct journal *the_journal, int database)
{
    first_database = database;
    store = the_store;
    journal = the_journal;
    wake = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    config_on_change(CONFIG_REPL_TIMEOUT, primary_link_timeout_changed);
    full_sync_open();
}

void primary_link_retarget(uint64_t generation, bool replica)
{
    primary_link_status_reset(generation, replica);
    pthread_mutex_lock(&mutex);
    if (replica && !started && !stopping) {
        started = pthread_create(&thread, NULL, primary_link_run, NULL) == 0;
        if (!started)
            log_write(LOG_WARNING, "Cannot start the replication thread");
    }
    pthread_mutex_unlock(&mutex);
    primary_link_wake();
}

/* A thread that waits for a name server is abandoned: all it will do afterwards is exit. */
static void primary_link_wait_for_thread(void)
{
    while (pthread_tryjoin_np(thread, NULL) != 0) {
        if (primary_socket_looks_up_name()) {
            pthread_detach(thread);
            return;
        }
        usleep(1000);
    }
}

void primary_link_stop(void)
{
    pthread_mutex_lock(&mutex);
    stopping = true;
    bool runs = started;
    pthread_mutex_unlock(&mutex);
    role_close();
    data_set_stop_reading(); /* a full sync: the next start gets another one */
    primary_link_wake();
    if (runs)
        primary_link_wait_for_thread();
}
