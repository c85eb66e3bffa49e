#include "server/dispatch/acl_access.h"

#include "server/dispatch/client_info.h"
#include "server/dispatch/transaction.h"
#include "server/stats/errorstats.h"
#include "server/sys/clock.h"

static void acl_log_denial(const struct session *session, enum acl_reason reason,
    enum acl_context context, struct bytes object, struct bytes user)
{
    struct buffer client = {};
    client_describe(&client, session, clock_unix_ms());
    acl_log_add(reason, context, object, user, buffer_bytes(&client));
    buffer_free(&client);
}

void acl_rights_keep(struct acl_rights *rights)
{
    if (rights->user && !rights->copy)
        rights->user = rights->copy = acl_user_copy(rights->user);
}

static struct acl_request acl_make_request(const struct session *session, unsigned database,
    const struct command_entry *entry, const struct bytes *argv, int argc)
{
    return (struct acl_request){ entry, argv, argc, database,
        store_databases(session->executor->store) };
}

/* Checks, and enters a denial in ACL LOG. user: NULL is unrestricted. */
static enum acl_verdict acl_ask(struct session *session, const struct acl_user *user,
    unsigned database, const struct command_entry *entry, const struct bytes *argv, int argc,
    enum acl_context context)
{
    static const enum acl_reason reasons[] = { [ACL_DENIED_DATABASE] = ACL_REASON_DATABASE,
        [ACL_DENIED_COMMAND] = ACL_REASON_COMMAND,
        [ACL_DENIED_KEY] = ACL_REASON_KEY,
        [ACL_DENIED_CHANNEL] = ACL_REASON_CHANNEL };
    if (!user)
        return ACL_ALLOWED;
    int position;
    struct acl_request request = acl_make_request(session, database, entry, argv, argc);
    enum acl_verdict verdict = acl_check(user, &request, &position);
    if (verdict == ACL_ALLOWED)
        return verdict;
    struct bytes object =
        position == 0 ? (struct bytes){ entry->name, entry->name_len } : argv[position];
    acl_log_denial(
        session, reasons[verdict], context, object, bytes_of(acl_session_user_name(session)));
    return verdict;
}

/* ---- Requests ---- */

bool acl_allows_request(
    struct session *session, const struct command_entry *entry, const struct bytes *argv, int argc)
{
    static const char *const whats[] = { [ACL_DENIED_DATABASE] = "database",
        [ACL_DENIED_KEY] = "a key",
        [ACL_DENIED_CHANNEL] = "a channel" };
    bool exec = entry->command->flags & CMD_EXEC;
    const char *begin = exec ? "EXECABORT Transaction discarded because of: " : "";
    if (acl_session_is_deleted(session)) {
        session->flags |= SESSION_CLOSE_NOW;
        reply_error(&session->reply, "NOPERM the user of this connection has been deleted");
        return false;
    }
    session->last_command = entry->id + 1; /* for ACL LOG, including denials in its script */
    enum acl_verdict verdict =
        acl_ask(session, acl_rights_of(session).user, transaction_database(session), entry, argv,
            argc, session->transaction ? ACL_IN_MULTI : ACL_TOPLEVEL);
    if (verdict == ACL_ALLOWED)
        return true;
    if (verdict == ACL_DENIED_COMMAND)
        reply_error(&session->reply, "%sNOPERM User %s has no permissions to run the '%s' command",
            begin, acl_session_user_name(session), entry->name);
    else
        reply_error(&session->reply, "%sNOPERM No permissions to access %s", begin, whats[verdict]);
    if (exec)
        transaction_discard(session);
    return false;
}

bool acl_allows_queued(struct session *session, const struct acl_rights *rights,
    const struct command_entry *entry, const struct bytes *argv, int argc)
{
    static const char *const whats[] = {
        [ACL_DENIED_DATABASE] = "no permission to access the database",
        [ACL_DENIED_COMMAND] = "no permission to execute the command or subcommand",
        [ACL_DENIED_KEY] = "no permission to touch the specified keys",
        [ACL_DENIED_CHANNEL] = "no permission to access one of the channels used as arguments to "
                               "the command",
    };
    enum acl_verdict verdict =
        acl_ask(session, rights->user, session->database, entry, argv, argc, ACL_IN_MULTI);
    if (verdict == ACL_ALLOWED)
        return true;
    reply_error(&session->reply,
        "NOPERM ACLs rules changed between the moment the transaction was accumulated and the "
        "EXEC call. This command is no longer allowed for the following reason: %s",
        whats[verdict]);
    counter_add(&session->executor->counters.errors, 1);
    errorstats_count(session->reply.last_error);
    return false;
}

/* ---- Scripts ---- */

const char *acl_refuse_in_script(
    struct session *session, const struct acl_rights *rights, const struct call *nested)
{
    static const char *const whats[] = {
        [ACL_DENIED_DATABASE] = "ACL failure in script: No permissions to access database",
        [ACL_DENIED_COMMAND] = "The user executing the script can't run this command or subcommand",
        [ACL_DENIED_KEY] = "The user executing the script can't access at least one of the "
                           "keys mentioned in the command arguments",
        [ACL_DENIED_CHANNEL] =
            "The user executing the script can't publish to the channel mentioned in the command",
    };
    return whats[acl_ask(session, rights->user, nested->database, nested->entry, nested->argv,
        nested->argc, ACL_IN_SCRIPT)];
}

bool acl_may_call(const struct session *session, const struct acl_rights *rights, unsigned database,
    const struct command_entry *entry, const struct bytes *argv, int argc)
{
    int position;
    struct acl_request request = acl_make_request(session, database, entry, argv, argc);
    return !rights->user || acl_check(rights->user, &request, &position) == ACL_ALLOWED;
}

/* NULL: unrestricted. */
static const struct acl_user *acl_user_of_call(const struct call *call)
{
    const struct session *session = call->session;
    if (call->in_script)
        return ((const struct acl_script_session *)session)->rights->user;
    if (session->transaction && session->transaction->rights)
        return session->transaction->rights->user;
    return acl_rights_of(session).user;
}

bool acl_may_read_all(const struct call *call)
{
    const struct acl_user *user = acl_user_of_call(call);
    struct acl_request request =
        acl_make_request(call->session, call->database, call->entry, call->argv, call->argc);
    return !user || acl_check_reads_all(user, &request);
}

/* ---- Logging in ---- */

bool acl_login(struct call *call, struct bytes name, struct bytes password)
{
    if (acl_session_authenticate(call->session, name, password))
        return true;
    bool multi = call->in_exec || call->session->transaction;
    call->session->last_command = call->entry->id + 1;
    acl_log_denial(
        call->session, ACL_REASON_AUTH, multi ? ACL_IN_MULTI : ACL_TOPLEVEL, call->argv[0], name);
    reply_error(call->reply, "WRONGPASS invalid username-password pair or user is disabled.");
    return false;
}
