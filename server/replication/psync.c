/* PSYNC says which replication ID and offset a replica has.
 *
 *   partial sync   If the backlog still has everything after that offset, the replica gets it.
 *   full sync      Otherwise it gets a snapshot, then the stream from the snapshot's moment on.
 *   dual channel   Or it is told to request the snapshot on a second connection (README.md).
 *
 * The snapshot goes through a queue in memory (snapshot/snapshot_queue.h). It is written to a file
 * first only for a replica that has not sent REPLCONF capa eof. */
#include "server/replication/psync.h"

#include "common/memory.h"
#include "common/node_id.h"
#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/dispatch.h"
#include "server/net/connection.h"
#include "server/persistence/data_set.h"
#include "server/replication/failover.h"
#include "server/replication/primary_link_status.h"
#include "server/replication/replica_output.h"
#include "server/replication/replicas.h"
#include "server/replication/replication.h"
#include "server/replication/role.h"
#include "server/replication/stream_hold.h"
#include "server/request/condition.h"
#include "server/script/libraries.h"
#include "server/snapshot/rdb_write.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/thread_pool.h"
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

enum { QUEUE_LIMIT = 4 * 1024 * 1024 };

/* The arguments of PSYNC or SYNC. */
struct psync {
    bool old; /* SYNC */
    char id[JOURNAL_ID_LEN + 1];
    int64_t offset; /* the first byte that the replica needs, counted from one */
};

/* ---- Full sync ---- */

/* There is something to send: more of the snapshot, or of the journal. Any thread. */
static void psync_on_data(void *context)
{
    replica_wake(context);
}

/* At the moment of the snapshot, in the snapshotter's thread. */
static bool psync_on_snapshot_begin(void *context, struct error *error)
{
    struct replica *replica = context;
    struct journal *journal = replicas_journal();
    /* A load may have begun, or failed, while the replica was waiting. */
    if (condition_all() & CONDITION_LOADING || !journal_backlog(journal).active)
        return error_set(error, "the data set is not fully loaded");
    struct journal_history history = journal_history(journal);
    replica->offset = journal_offset(journal);
    memcpy(replica->id, history.id, sizeof(replica->id));
    if (replica->is_snapshot_channel) {
        replica->database = replication_stream_database();
        stream_hold_add(replica->session_id, journal_reader_open(journal, JOURNAL_NOW, NULL, NULL));
        return true;
    }
    replica->reader = journal_reader_open(journal, JOURNAL_NOW, psync_on_data, replica);
    journal_reader_end_with_history(replica->reader);
    return true;
}

struct snapshot_target *psync_prepare_snapshot(struct replica *replica)
{
    struct snapshot_queue *queue =
        snapshot_queue_create(&(struct snapshot_queue_options){ .limit = QUEUE_LIMIT,
            .stall_ms = (int)config_number(CONFIG_REPL_TIMEOUT) * 1000,
            .measure = !(replica->capabilities & REPLICA_EOF),
            .begin = psync_on_snapshot_begin,
            .notify = psync_on_data,
            .context = replica });
    replica->queue = queue;
    return snapshot_queue_target(queue);
}

/* Writes a snapshot without keys. */
static void psync_write_functions(struct rdb_writer *writer, bool none)
{
    struct libraries libraries = {};
    if (!none)
        libraries_copy(&libraries);
    struct bytes *codes = memory_alloc((libraries.count + 1) * sizeof(*codes));
    for (size_t i = 0; i < libraries.count; i++)
        codes[i] = (struct bytes){ libraries.items[i]->code, libraries.items[i]->code_len };
    rdb_write_preamble(writer, &(struct rdb_preamble){ .created = clock_unix_ms() / 1000,
                                   .functions = codes,
                                   .function_count = libraries.count });
    rdb_write_end(writer, NULL);
    free(codes);
    libraries_free(&libraries);
}

/* For a replica that wants no keys: such a snapshot, then everything from now on. */
static void psync_begin_without_keys(struct replica *replica)
{
    struct node_id mark = node_id_random(); /* 40 random digits */
    struct rdb_writer writer;
    bool eof = replica->capabilities & REPLICA_EOF;
    psync_on_snapshot_begin(replica, NULL);
    replica_output_announce(replica);
    rdb_writer_init(&writer, &(struct rdb_writer_options){ .checksum = true });
    psync_write_functions(&writer, replica->no_functions);
    if (eof)
        buffer_printf(&replica->head, "$EOF:%s\r\n", mark.text);
    else
        buffer_printf(&replica->head, "$%zu\r\n", writer.pending.len);
    buffer_append(&replica->head, writer.pending.data, writer.pending.len);
    rdb_writer_free(&writer);
    if (eof)
        buffer_append_text(&replica->head, mark.text);
    replica_output_end_snapshot(replica);
}

/* With repl-diskless-sync-delay the snapshot begins later, so that other replicas may share it.
 * But if this node is still empty, and the replica is not, the snapshot must be taken before any
 * write: it may be all that shows the replica that this node has lost its data. */
static void psync_begin_full(struct replica *replica, const struct psync *psync)
{
    bool may_have_lost_data =
        psync->offset > 1 && journal_offset(replicas_journal()) == 0 && data_set_count_keys() == 0;
    int64_t delay = may_have_lost_data ? 0 : config_number(CONFIG_REPL_DISKLESS_SYNC_DELAY) * 1000;
    replicas_count_event(REPLICAS_FULL_SYNC);
    if (replica->no_keys) {
        psync_begin_without_keys(replica);
        return;
    }
    bool is_behind_another = replicas_snapshot_in_progress();
    replicas_schedule_snapshot(replica, clock_monotonic_ms() + delay);
    log_write(LOG_NOTICE, "Replica %s:%d needs a full resynchronization%s", replica->ip,
        replica->port, delay > 0 ? ", which starts after repl-diskless-sync-delay" : "");
    if (is_behind_another) /* in the words of Redis, which test suites search the log for */
        log_write(LOG_NOTICE, "Current BGSAVE has socket target. Waiting for next BGSAVE for SYNC");
}

/* ---- Partial sync ---- */

static bool psync_begin_partial(
    struct session *session, struct replica *replica, const struct psync *psync)
{
    struct journal *journal = replicas_journal();
    struct bytes id = bytes_of(psync->id);
    if (!journal_can_continue(journal, id, psync->offset))
        return false;
    replica->reader = journal_reader_open(journal, psync->offset - 1, psync_on_data, replica);
    if (!replica->reader)
        return false;
    journal_reader_end_with_history(replica->reader);
    struct journal_history history = journal_history(journal);
    char line[16 + JOURNAL_ID_LEN];
    snprintf(line, sizeof(line),
        replica->capabilities & REPLICA_PSYNC2 ? "CONTINUE %s" : "CONTINUE", history.id);
    reply_simple(&session->reply, line);
    replica->announced = true;
    if (replica->snapshot_client) { /* it has no data yet, so its offset must not count for WAIT */
        replica_set_state(replica, REPLICA_BUFFERING);
        stream_hold_release(replica->snapshot_client);
    } else {
        replica_set_state(replica, REPLICA_ONLINE);
        gate_follower_advance(replica->follower, psync->offset - 1);
    }
    replicas_count_event(REPLICAS_PARTIAL_SYNC);
    log_write(LOG_NOTICE, "Partial resynchronization of replica %s:%d from offset %lld",
        replica->ip, replica->port, (long long)psync->offset);
    return true;
}

/* ---- Attaching ---- */

/* From now on the connection only sends the snapshot and the stream; commands get no replies. */
static void psync_take_connection(struct session *session)
{
    struct connection *connection = connection_of(session);
    if (config_is(CONFIG_REPL_DISABLE_TCP_NODELAY)) {
        int off = 0;
        setsockopt(connection->transport.fd, IPPROTO_TCP, TCP_NODELAY, &off, sizeof(off));
    }
    session->flags |= SESSION_REPLICA | SESSION_REPLY_OFF;
    connection_stream_ready(session);
}

/* A replica is exempt if this node's RDB file has all its writes. */
static bool psync_must_wait(const struct psync *psync)
{
    struct journal_history history = journal_history(replicas_journal());
    return current_view_delays_syncs() &&
           (strcmp(psync->id, history.second_id) != 0 || psync->offset > history.second_offset);
}

static bool psync_may_attach(
    struct session *session, struct replica *replica, const struct psync *psync)
{
    struct error error = { "" };
    bool ok = false;
    if (failover_is_on())
        error_set(&error, "NOMASTERLINK Can't SYNC while failing over");
    else if (condition_all() & CONDITION_REPLICA && !primary_link_is_up())
        error_set(&error, "NOMASTERLINK Can't SYNC while not connected with my master");
    else if (psync_must_wait(psync))
        error_set(&error,
            "NOMASTERLINK Can't SYNC yet: a replica may be loading data that this node has lost");
    else if (condition_all() & CONDITION_LOADING)
        error_set(&error, "LOADING Redis is loading the dataset in memory");
    else
        ok = replicas_attach(replica, &error);
    if (!ok)
        reply_error(&session->reply, "%s", error.text);
    return ok;
}

/* Logs what the replica asked for and what is available, to show why it gets a full sync. */
static void psync_log_refusal(const struct replica *replica, const struct psync *psync)
{
    struct journal_history history = journal_history(replicas_journal());
    struct journal_backlog backlog = journal_backlog(replicas_journal());
    if (strcmp(psync->id, history.id) == 0 && psync->offset < backlog.first_offset)
        log_write(LOG_NOTICE,
            "Unable to partial resync with replica %s:%d for lack of backlog. A larger "
            "repl-backlog-size would have avoided that",
            replica->ip, replica->port);
    log_write(LOG_NOTICE,
        "Partial resynchronization not possible for replica %s:%d: it requested replication ID %s "
        "and offset %lld. The backlog has %lld bytes from offset %lld. The replication ID is %s, "
        "and the second ID is %s, valid up to offset %lld",
        replica->ip, replica->port, psync->id, (long long)psync->offset, (long long)backlog.length,
        (long long)backlog.first_offset, history.id, history.second_id,
        (long long)history.second_offset);
}

/* Notes whether the replica may have writes that this node lacks, and whether their data is related.
 * Append-only files and early RDB files leave no second ID, so an unknown ID counts. */
static void psync_compare_histories(struct replica *replica, const struct psync *psync)
{
    struct journal_history history = journal_history(replicas_journal());
    int64_t shared = strcmp(psync->id, history.id) == 0 ? journal_offset(replicas_journal())
                     : strcmp(psync->id, history.second_id) == 0 ? history.second_offset - 1
                                                                 : 0;
    replica->shares_history = shared > 0;
    replica->has_other_writes = psync->offset - 1 > shared;
}

/* The connection is that of a client again, until it sends the next PSYNC. */
static void psync_offer_dual_channel(struct session *session, struct replica *replica)
{
    replica->awaits_snapshot = true;
    replica_set_state(replica, REPLICA_INTRODUCED);
    reply_simple(&session->reply, "DUALCHANNELSYNC");
}

static void psync_attach(struct session *session, const struct psync *psync)
{
    struct replica *replica = replica_of(session);
    bool wants_all = psync->old || strcmp(psync->id, "?") == 0;
    replica->is_snapshot_channel &= psync->old && !replica->no_keys;
    replica->rdb_only |= replica->is_snapshot_channel;
    if (!psync_may_attach(session, replica, psync))
        return;
    replica->old = psync->old;
    if (!wants_all && psync_begin_partial(session, replica, psync)) {
        psync_take_connection(session);
        return;
    }
    if (!wants_all) {
        replicas_count_event(REPLICAS_PARTIAL_REFUSED);
        psync_log_refusal(replica, psync);
        psync_compare_histories(replica, psync);
    }
    if (replica->capabilities & REPLICA_DUAL_CHANNEL && !psync->old) {
        psync_offer_dual_channel(session, replica);
        return;
    }
    psync_begin_full(replica, psync);
    psync_take_connection(session);
}

/* ---- PSYNC id offset FAILOVER: the primary hands over to this node ----
 *
 * This node becomes a primary, which stops all turns, so a background thread does it. Then the old
 * primary attaches as a replica. */

struct takeover {
    struct async_reply *reply;
    struct psync psync;
};

static void psync_attach_old_primary(struct session *session, void *arg)
{
    struct takeover *takeover = arg;
    if (session)
        psync_attach(session, &takeover->psync);
    free(takeover);
}

/* In a background thread. */
static void psync_become_primary(void *arg)
{
    struct takeover *takeover = arg;
    role_lead();
    config_set_text(CONFIG_REPLICAOF, "");
    async_reply_finish(takeover->reply, psync_attach_old_primary, takeover);
}

static void psync_accept_failover(struct call *call, const struct psync *psync)
{
    struct journal_history history = journal_history(replicas_journal());
    if (!(condition_all() & CONDITION_REPLICA)) {
        reply_error(call->reply, "ERR PSYNC FAILOVER can't be sent to a master.");
    } else if (dispatch_is_cluster()) {
        reply_error(call->reply, "ERR PSYNC FAILOVER not allowed in cluster mode.");
    } else if (strcasecmp(psync->id, history.id) != 0) {
        reply_error(call->reply, "ERR PSYNC FAILOVER replid must match my replid.");
    } else {
        log_write(
            LOG_NOTICE, "Failover: becoming the primary, requested by '%s'", call->session->peer);
        struct takeover *takeover = memory_alloc(sizeof(*takeover));
        *takeover = (struct takeover){ async_reply_begin(call), *psync };
        thread_pool_run(0, psync_become_primary, takeover);
    }
}

void psync_run(struct call *call)
{
    struct session *session = call->session;
    struct psync psync = { .old = call->argc == 1 };
    if (!session->connection) {
        reply_error(call->reply, "ERR PSYNC and SYNC are not allowed in a script");
        return;
    }
    if (session->flags & SESSION_REPLICA)
        return;
    if (!psync.old) {
        struct bytes id = call->argv[1];
        if (!call_integer(call, 2, &psync.offset)) {
            log_write(LOG_WARNING, "Replica %s asks for synchronization but with a wrong offset",
                session->peer);
            return;
        }
        if (id.len < sizeof(psync.id))
            memcpy(psync.id, id.data, id.len);
        if (call->argc > 3 && bytes_is(call->argv[3], "FAILOVER")) {
            psync_accept_failover(call, &psync);
            return;
        }
    }
    psync_attach(session, &psync);
}
