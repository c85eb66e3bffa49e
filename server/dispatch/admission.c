/* The checks before a command runs, in Redis's order. */
#include "server/dispatch/admission.h"

#include "server/config/config.h"
#include "server/dispatch/acl_access.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/evict.h"
#include "server/dispatch/redirect.h"
#include "server/dispatch/transaction.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <ctype.h>

bool admission_needs_password(const struct session *session)
{
    return condition_all() & CONDITION_PASSWORD && !(session->flags & SESSION_AUTHENTICATED);
}

const char *admission_refusal_under(
    uint32_t conditions, const struct session *session, unsigned flags)
{
    if (session->flags & (SESSION_PRIMARY | SESSION_LOADER))
        return NULL;
    if (session->flags & SESSION_REDIRECTS && redirect_to_primary(session, flags))
        return redirect_to_primary(session, flags);
    if (flags & CMD_DENYOOM && session->executor->run.out_of_memory)
        return EVICT_REFUSAL;
    bool needs_disk = flags & (CMD_WRITE | CMD_NEEDS_DISK);
    bool replica = conditions & CONDITION_REPLICA;
    if (conditions & CONDITION_AOF_FAILING && needs_disk && !replica)
        return "MISCONF Errors writing to the AOF file. Writes are rejected until the append-only "
               "file can be written again. The log has the reason";
    if (conditions & CONDITION_RDB_FAILING && needs_disk && !replica)
        return "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to "
               "persist to disk. Commands that may modify the data set are disabled, because this "
               "instance is configured to report errors during writes if RDB snapshotting fails "
               "(stop-writes-on-bgsave-error option). Please check the Redis logs for details "
               "about the RDB error.";
    if (conditions & CONDITION_FEW_REPLICAS && flags & CMD_WRITE && !replica)
        return "NOREPLICAS Not enough good replicas to write.";
    if (replica && flags & CMD_WRITE && config_is(CONFIG_REPLICA_READ_ONLY))
        return ADMISSION_READONLY;
    if (conditions & CONDITION_STALE && !(flags & CMD_STALE) &&
        !config_is(CONFIG_REPLICA_SERVE_STALE_DATA))
        return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
    if (conditions & CONDITION_LOADING && !(flags & CMD_LOADING))
        return "LOADING Redis is loading the dataset in memory";
    if (conditions & CONDITION_AWAITS_REPLICA && flags & CMD_WRITE && !replica)
        return ADMISSION_AWAITS_REPLICA;
    return NULL;
}

unsigned admission_flags(const struct session *session, const struct command *command)
{
    const struct transaction *transaction = session->transaction;
    if (!(command->flags & CMD_EXEC) || !transaction || transaction->count == 0)
        return command->flags;
    return (command->flags | transaction->flags) &
           (transaction->common_flags | ~(unsigned)(CMD_STALE | CMD_LOADING));
}

void admission_abort_exec(struct call *call, const char *why)
{
    reply_error(call->reply, "EXECABORT Transaction discarded because of: %s", why);
    transaction_discard(call->session);
}

bool admission_must_wait_slow(const struct call *call)
{
    const struct command *command = call->entry->command;
    if (call->session->flags & (SESSION_PRIMARY | SESSION_LOADER | SESSION_REPLICA))
        return false;
    if ((condition_all() & (CONDITION_ALL_PAUSED | CONDITION_LOADING)) == CONDITION_ALL_PAUSED)
        return true; /* DEBUG RELOAD sets both; INFO is allowed then, as at startup */
    unsigned flags = admission_flags(call->session, command);
    if (command->writes)
        flags = command_request_flags(command, call->argv, call->argc);
    return flags & (CMD_WRITE | CMD_MAY_REPLICATE);
}

static void admission_refuse_unknown(const struct request *request, struct reply *reply)
{
    const struct bytes *argv = request->argv;
    if (request->container) {
        char upper[128] = ""; /* the name that was sent, because the command may be renamed */
        for (size_t i = 0; i < argv[0].len && i < sizeof upper - 1; i++)
            upper[i] = (char)toupper((unsigned char)argv[0].data[i]);
        reply_error(reply, "unknown subcommand '%.*s'. Try %s HELP.",
            (int)(argv[1].len < 128 ? argv[1].len : 128), argv[1].data, upper);
        return;
    }
    struct buffer args = {};
    for (int i = 1; i < request->argc && args.len < 128; i++) {
        size_t room = 128 - args.len;
        buffer_printf(
            &args, "'%.*s' ", (int)(argv[i].len < room ? argv[i].len : room), argv[i].data);
    }
    buffer_terminate(&args);
    reply_error(reply, "unknown command '%.*s', with args beginning with: %s",
        (int)(argv[0].len < 128 ? argv[0].len : 128), argv[0].data, args.data);
    buffer_free(&args);
}

/* A web page may have a browser send an HTTP request to this port, with commands in its lines. */
static bool admission_is_http(struct bytes name)
{
    return bytes_is(name, "POST") || bytes_is(name, "Host:");
}

static void admission_close_http(struct session *session)
{
    enum { SAID_EVERY_MS = 60 * 1000 };
    static _Atomic int64_t said; /* when, by the monotonic clock */
    int64_t now = clock_monotonic_ms(), before = atomic_load(&said);
    session->flags |= SESSION_CLOSE_NOW;
    if ((before == 0 || now - before > SAID_EVERY_MS) &&
        atomic_compare_exchange_strong(&said, &before, now))
        log_write(LOG_WARNING,
            "Possible SECURITY ATTACK: client %s sent an HTTP request, perhaps through a "
            "browser. Connection closed",
            session->peer);
}

bool admission_is_acceptable(const struct request *request, struct session *session)
{
    struct reply *reply = &session->reply;
    if (!request->entry) {
        admission_refuse_unknown(request, reply);
        if (admission_is_http(request->argv[0]))
            admission_close_http(session);
        return false;
    }
    const struct command *command = request->entry->command;
    if (!command_takes(command, request->argc) || !command->run) {
        if (command->flags & CMD_EXEC) {
            reply_error(reply, "EXECABORT Transaction discarded because of: wrong number of "
                               "arguments for 'exec' command");
            transaction_discard(session);
            return false;
        }
        reply_error(reply, "wrong number of arguments for '%s' command", request->entry->name);
        return false;
    }
    if (session->transaction && command->flags & CMD_NO_MULTI && !(command->flags & CMD_IN_MULTI)) {
        reply_error(reply, "Command not allowed inside a transaction");
        return false;
    }
    if (admission_needs_password(session) && !(command->flags & CMD_NO_AUTH)) {
        reply_error(reply, "NOAUTH Authentication required.");
        return false;
    }
    return __builtin_expect(acl_session_is_unrestricted(session), 1) ||
           acl_allows_request(session, request->entry, request->argv, request->argc);
}
