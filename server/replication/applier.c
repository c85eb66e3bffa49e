/* Commands run like those of a client, but without the checks that can refuse a client's command:
 * the primary has done them. A turn (store/turn.h) runs some commands and ends with writing exactly
 * their bytes to the journal. So store and offset agree whenever all turns are stopped. A
 * transaction counts as one command: nothing of it is executed or written before its EXEC.
 *
 * A command that this server does not know, or that fails here, must not be skipped: the data would
 * differ from the primary's unnoticed. The exception is a writable replica, where a command that
 * fails is logged and skipped, as in Redis. */
#include "server/replication/applier.h"

#include "common/error.h"
#include "server/config/config.h"
#include "server/dispatch/block.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/transaction.h"
#include "server/journal/journal.h"
#include "server/pubsub/push.h"
#include "server/replication/primary_link_status.h"
#include "server/replication/primary_socket.h"
#include "server/replication/role.h"
#include "server/request/call.h"
#include "server/request/pause.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"

enum { TURN_COMMANDS = 128, TURN_BYTES = 256 * 1024 };

static _Atomic int applier_selected_database; /* written within turns of the applier's thread */

int applier_database(void)
{
    return atomic_load_explicit(&applier_selected_database, memory_order_relaxed);
}

void applier_init(struct applier *applier, struct store *store, struct journal *journal)
{
    *applier = (struct applier){ .executor = executor_create(store, journal) };
    applier->session.executor = applier->executor;
    applier->session.flags = SESSION_PRIMARY | SESSION_AUTHENTICATED;
    applier->session.reply.protocol = 2;
    applier->session.reply.muted = true;
    applier->session.reply.error = &applier->error;
    applier->reader.bulk_max = INT64_MAX; /* the primary has its own limit */
    applier->reader.authenticated = true;
}

void applier_free(struct applier *applier)
{
    transaction_discard(&applier->session);
    session_leave_queues(&applier->session, true);
    resp_reader_free(&applier->reader);
    reply_free(&applier->session.reply);
}

void applier_reset(struct applier *applier, int database)
{
    applier->ignores_pause = false;
    transaction_discard(&applier->session);
    session_leave_queues(&applier->session, true);
    resp_reader_reset(&applier->reader);
    applier->parsed = applier->written = 0;
    applier->wants_ack = false;
    applier->offset = journal_offset(applier->executor->journal);
    if (database >= 0 && (unsigned)database < store_databases(applier->executor->store))
        applier->session.database = (unsigned)database;
    turn_begin(applier->executor->turn);
    atomic_store_explicit(
        &applier_selected_database, (int)applier->session.database, memory_order_relaxed);
    turn_end(applier->executor->turn);
}

/* PING and REPLCONF control the connection and do not change data. */
static bool applier_is_control(struct applier *applier, const struct bytes *argv, size_t argc)
{
    if (argc == 0 || bytes_is(argv[0], "PING"))
        return true;
    if (bytes_is(argv[0], "REPLCONF")) {
        applier->wants_ack = applier->wants_ack || (argc > 1 && bytes_is(argv[1], "GETACK"));
        return true;
    }
    return false;
}

static enum applier_result applier_run_command(
    struct applier *applier, size_t len, struct error *error)
{
    const struct bytes *argv = applier->reader.argv;
    size_t argc = applier->reader.argc;
    if (applier_is_control(applier, argv, argc))
        return APPLY_OK;
    struct session *session = &applier->session;
    struct request request = { .session = session, .argv = argv, .argc = (int)argc };
    int shown = (int)(argv[0].len < 64 ? argv[0].len : 64);
    dispatch_prepare(applier->executor, &request, NULL);
    if (!request.entry ||
        !(request.entry->command->flags & (CMD_WRITE | CMD_MAY_REPLICATE | CMD_REPLICATED))) {
        error_set(error,
            "the primary sent the command '%.*s', which slotd does not support, or which is "
            "renamed "
            "only on the primary. Replication stops before this command, because the data would "
            "differ from that of the primary",
            shown, argv[0].data);
        return APPLY_UNKNOWN;
    }
    uint32_t errors = session->reply.errors;
    if (dispatch_run(applier->executor, &request) == DISPATCH_RETRY)
        return APPLY_WAIT;
    if (session->reply.errors == errors) {
        if (request.entry->command->flags & CMD_WRITE)
            applier->written = applier->parsed + len;
        return APPLY_OK;
    }
    error_set(error, "the command '%.*s' from the primary failed on this replica: %s", shown,
        argv[0].data, reply_error_for_log(&session->reply));
    /* After a failed SELECT, the following writes would change the wrong database. */
    if (config_is(CONFIG_REPLICA_READ_ONLY) ||
        request.entry->command->database_use == DATABASE_SELECTED)
        return APPLY_FAILED;
    /* A client may have written something else there; a full sync would discard all such writes. */
    log_write(LOG_WARNING, "%s", error->text);
    return APPLY_OK;
}

/* Runs some commands. *applied: bytes from the start of the input that have to be written to the
 * journal. */
static enum applier_result applier_run_turn(
    struct applier *applier, const struct buffer *input, size_t *applied, struct error *error)
{
    enum applier_result result = APPLY_OK;
    applier->executor->now = clock_unix_ms();
    for (int i = 0; i < TURN_COMMANDS && *applied < TURN_BYTES; i++) {
        size_t used;
        if (primary_socket_is_killed()) {
            error_set(error, "the connection was closed by CLIENT KILL");
            return APPLY_STOPPED;
        }
        if (applier->parsed == input->len)
            break;
        enum resp_status status = resp_read(
            &applier->reader, input->data + applier->parsed, input->len - applier->parsed, &used);
        if (status == RESP_MORE)
            break;
        if (status == RESP_ERROR) {
            error_set(error, "invalid data in the replication stream: %s", applier->reader.error);
            return APPLY_FAILED;
        }
        result = applier_run_command(applier, used, error);
        if (result != APPLY_OK)
            break;
        applier->parsed += used;
        if (!applier->session.transaction)
            *applied = applier->parsed;
    }
    return result;
}

/* Writes the bytes to the journal, which must then have the same offset as the primary's. */
static bool applier_write_journal(
    struct applier *applier, const struct buffer *input, size_t applied, struct error *error)
{
    struct journal *journal = applier->executor->journal;
    if (applier->written > applied) { /* the transaction is not complete */
        applier->written -= applied;
    } else if (applier->written > 0) {
        applier->written_offset = applier->offset + (int64_t)applier->written;
        applier->written = 0;
        primary_link_set_last_write(applier->written_offset);
    }
    int64_t after = journal_append_stream(journal, (struct bytes){ input->data, applied });
    atomic_store_explicit(
        &applier_selected_database, (int)applier->session.database, memory_order_relaxed);
    applier->offset += (int64_t)applied;
    if (after == applier->offset)
        return true;
    return error_set(error,
        "clients have written to this replica: its replication offset is %lld instead of %lld",
        (long long)after, (long long)applier->offset);
}

/* Moves the start of `input`, which is only a view, past what has been applied. */
static enum applier_result applier_run_turns(
    struct applier *applier, struct buffer *input, uint64_t generation, struct error *error)
{
    enum applier_result result = APPLY_OK;
    size_t parsed = 0;
    do {
        size_t applied = 0;
        parsed = applier->parsed;
        turn_begin(applier->executor->turn);
        if (role_generation() != generation) {
            turn_end(applier->executor->turn);
            session_leave_queues(&applier->session, true);
            return APPLY_STOPPED;
        }
        if (pause_is_on() && (!applier->ignores_pause || pause_is_for(PAUSE_RELOAD))) {
            turn_end(applier->executor->turn);
            session_leave_queues(&applier->session, false);
            return APPLY_PAUSED;
        }
        result = applier_run_turn(applier, input, &applied, error);
        if (applied > 0 && !applier_write_journal(applier, input, applied, error))
            result = APPLY_FAILED;
        turn_end(applier->executor->turn);
        journal_wake(applier->executor->journal);
        bool more = applier->parsed > parsed;
        if (applied > 0) {
            input->data += applied;
            input->len -= applied;
            applier->parsed -= applied;
        }
        if (!more)
            break;
    } while (result == APPLY_OK);
    if (result != APPLY_WAIT)
        session_leave_queues(&applier->session, true);
    return result;
}

bool applier_has_unserved_clients(const struct applier *applier)
{
    return applier->executor->run.marked_count > 0;
}

static void applier_serve_clients(struct applier *applier)
{
    turn_begin(applier->executor->turn);
    block_serve_rest(applier->executor);
    turn_end(applier->executor->turn);
    push_flush(applier->executor);
}

enum applier_result applier_run(
    struct applier *applier, struct buffer *input, uint64_t generation, struct error *error)
{
    if (applier_has_unserved_clients(applier))
        applier_serve_clients(applier);
    struct buffer rest = *input;
    enum applier_result result = applier_run_turns(applier, &rest, generation, error);
    if (rest.len < input->len)
        buffer_consume(input, input->len - rest.len);
    return result;
}
