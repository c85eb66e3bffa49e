/* The ACL command: shows, changes, loads and saves the users that acl/acl_users.h keeps. */
#include "server/acl/acl_file.h"
#include "server/config/config.h"
#include "server/dispatch/acl_access.h"
#include "server/dispatch/async_reply.h"
#include "server/request/category.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"
#include "server/sys/log.h"
#include "server/sys/thread_pool.h"

#include "common/memory.h"
#include <openssl/rand.h>
#include <stdlib.h>

/* ---- Showing users ---- */

/* A list of users in a reply, as lines of an aclfile or as names only. */
struct user_list {
    struct reply *reply;
    size_t count;
    bool names_only;
};

static void acl_command_reply_user(void *arg, const char *name, const struct acl_user *user)
{
    struct user_list *list = arg;
    struct buffer line = {};
    list->count++;
    if (list->names_only) {
        reply_bulk_text(list->reply, name);
        return;
    }
    buffer_printf(&line, "user %s ", name);
    acl_user_describe(user, &line);
    reply_bulk(list->reply, buffer_bytes(&line));
    buffer_free(&line);
}

static void acl_command_reply_users(struct call *call, bool names_only)
{
    struct user_list list = { call->reply, 0, names_only };
    struct reply_mark mark = reply_deferred(call->reply);
    acl_users_each(acl_command_reply_user, &list);
    reply_deferred_array(call->reply, mark, list.count);
}

static void acl_command_list(struct call *call)
{
    acl_command_reply_users(call, false);
}

static void acl_command_users(struct call *call)
{
    acl_command_reply_users(call, true);
}

static void acl_command_whoami(struct call *call)
{
    reply_bulk_text(call->reply, acl_session_user_name(call->session));
}

static void acl_command_reply_rules(struct reply *reply, const char *name,
    const struct acl_selector *selector,
    void (*describe)(const struct acl_selector *selector, struct buffer *out))
{
    struct buffer text = {};
    describe(selector, &text);
    reply_bulk_text(reply, name);
    reply_bulk(reply, text.len ? buffer_bytes(&text) : BYTES(""));
    buffer_free(&text);
}

/* Only users that are limited to some databases have the field "databases", so the reply for all
 * others is that of Redis. */
static bool acl_command_limits_databases(const struct acl_user *user)
{
    for (size_t i = 0; i < user->selector_count; i++)
        if (!(user->selectors[i].flags & ACL_ALL_DATABASES))
            return true;
    return false;
}

static void acl_command_reply_selector(
    struct reply *reply, const struct acl_selector *selector, bool with_databases)
{
    acl_command_reply_rules(reply, "commands", selector, acl_describe_commands);
    acl_command_reply_rules(reply, "keys", selector, acl_describe_keys);
    acl_command_reply_rules(reply, "channels", selector, acl_describe_channels);
    if (with_databases)
        acl_command_reply_rules(reply, "databases", selector, acl_describe_databases);
}

static void acl_command_reply_flags(struct reply *reply, const struct acl_user *user)
{
    unsigned count = 0;
    while (acl_user_flag_name(user, count))
        count++;
    reply_bulk_text(reply, "flags");
    reply_set(reply, count);
    for (unsigned i = 0; i < count; i++)
        reply_bulk_text(reply, acl_user_flag_name(user, i));
}

static void acl_command_getuser(struct call *call)
{
    struct reply *reply = call->reply;
    struct acl_user *user = acl_users_copy(call->argv[2]);
    if (!user) {
        reply_null(reply);
        return;
    }
    bool with_databases = acl_command_limits_databases(user);
    reply_map(reply, 6 + with_databases);
    acl_command_reply_flags(reply, user);
    reply_bulk_text(reply, "passwords");
    reply_array(reply, user->password_count);
    for (size_t i = 0; i < user->password_count; i++) {
        struct buffer digits = {};
        acl_describe_password(user->passwords[i], &digits);
        reply_bulk(reply, buffer_bytes(&digits));
        buffer_free(&digits);
    }
    acl_command_reply_selector(reply, &user->selectors[0], with_databases);
    reply_bulk_text(reply, "selectors");
    reply_array(reply, user->selector_count - 1);
    for (size_t i = 1; i < user->selector_count; i++) {
        reply_map(reply, 3 + with_databases);
        acl_command_reply_selector(reply, &user->selectors[i], with_databases);
    }
    acl_user_free(user);
}

static void acl_command_cat(struct call *call)
{
    if (call->argc > 3) {
        call_error_subcommand(call);
        return;
    }
    if (call->argc == 2) {
        reply_array(call->reply, CATEGORY_COUNT);
        for (unsigned i = 0; i < CATEGORY_COUNT; i++)
            reply_bulk_text(call->reply, category_name(i));
        return;
    }
    int category = category_find(call->argv[2]);
    if (category < 0) {
        reply_error(call->reply, "Unknown category '%.*s'", BYTES_SHOWN(call->argv[2], 128));
        return;
    }
    size_t count = 0;
    struct reply_mark mark = reply_deferred(call->reply);
    for (unsigned id = 0; id < command_count(); id++) {
        const struct command_entry *entry = command_by_id(id);
        if (!(category_of(entry->command) >> category & 1))
            continue;
        reply_bulk(call->reply, (struct bytes){ entry->name, entry->name_len });
        count++;
    }
    reply_deferred_array(call->reply, mark, count);
}

static void acl_command_log(struct call *call)
{
    int64_t count = 10;
    if (call->argc > 3) {
        call_error_subcommand(call);
    } else if (call->argc == 3 && bytes_is(call->argv[2], "reset")) {
        acl_log_reset();
        reply_ok(call->reply);
    } else if (call->argc == 2 || call_integer(call, 2, &count)) {
        acl_log_reply(call, count > 0 ? (size_t)count : 0);
    }
}

/* ---- Changing users ---- */

/* A change of users whose client waits for the reply. */
struct change {
    struct async_reply *async_reply;
    uint64_t session;
    int64_t deleted; /* users that were deleted; -1: the reply is +OK */
};

/* Replies, and closes the connection if the client has just lost its own rights. session is NULL if
 * the client has disconnected. */
static void acl_command_reply_change(struct session *session, void *arg)
{
    struct change *change = arg;
    if (session && change->deleted < 0)
        reply_ok(&session->reply);
    else if (session)
        reply_integer(&session->reply, change->deleted);
    if (session && acl_session_must_close(session))
        session->flags |= SESSION_CLOSE_AFTER_REPLY;
    free(change);
}

static void acl_command_end_change(void *arg)
{
    struct change *change = arg;
    async_reply_finish(change->async_reply, acl_command_reply_change, change);
}

static void acl_command_settle_change(void *arg)
{
    struct change *change = arg;
    acl_users_wait_for_turns();
    acl_sessions_close_denied(change->session, acl_command_end_change, change);
}

/* Replies only when the commands that other workers had already authorized have finished, and
 * subscribers have been disconnected, so nothing that the change forbids can happen after the
 * reply. */
static void acl_command_finish_change(struct call *call, int64_t deleted)
{
    struct change *change = memory_alloc(sizeof(*change));
    *change = (struct change){ NULL, call->session->id, deleted };
    if (async_reply_is_possible(call)) {
        change->async_reply = async_reply_begin(call);
        thread_pool_run(0, acl_command_settle_change, change);
        return;
    }
    acl_sessions_close_denied(change->session, NULL, NULL);
    acl_command_reply_change(call->session, change);
}

static void acl_command_setuser(struct call *call)
{
    if (!acl_user_is_valid_name(call->argv[2])) {
        reply_error(call->reply, "Usernames can't contain spaces or null characters");
        return;
    }
    struct error error;
    struct buffer culprit;
    bool is_new, unmatched;
    bool done = acl_users_set(call->argv[2], call->argv + 3, (size_t)call->argc - 3, &is_new,
        &culprit, &unmatched, &error);
    if (done && is_new)
        reply_ok(call->reply); /* no client can have lost a permission */
    else if (done)
        acl_command_finish_change(call, -1);
    else if (unmatched)
        reply_error(call->reply, "%s", error.text);
    else
        reply_error(call->reply, "Error in ACL SETUSER modifier '%.*s': %s",
            BYTES_SHOWN(culprit, 4096), error.text);
    buffer_free(&culprit);
}

static void acl_command_deluser(struct call *call)
{
    int64_t deleted = 0;
    for (int i = 2; i < call->argc; i++) {
        if (bytes_equal(call->argv[i], BYTES("default"))) {
            reply_error(call->reply, "The 'default' user cannot be removed");
            return;
        }
    }
    for (int i = 2; i < call->argc; i++)
        deleted += acl_users_delete(call->argv[i]);
    if (deleted > 0)
        acl_command_finish_change(call, deleted);
    else
        reply_integer(call->reply, 0);
}

static void acl_command_genpass(struct call *call)
{
    enum { BITS_MAX = 4096 };
    static const char digits[] = "0123456789abcdef";
    int64_t bits = 256;
    unsigned char bytes[BITS_MAX / 8];
    char text[BITS_MAX / 4];
    if (call->argc > 3) {
        call_error_subcommand(call);
        return;
    }
    if (call->argc == 3 && !call_integer(call, 2, &bits))
        return;
    if (bits <= 0 || bits > BITS_MAX) {
        reply_error(call->reply, "ACL GENPASS argument must be the number of bits for the output "
                                 "password, a positive number up to 4096");
        return;
    }
    size_t len = (size_t)(bits + 3) / 4;
    if (RAND_bytes(bytes, (int)(len + 1) / 2) != 1) {
        reply_error(call->reply, "Cannot get random bytes from the system");
        return;
    }
    for (size_t i = 0; i < len; i++)
        text[i] = digits[bytes[i / 2] >> (i % 2 ? 0 : 4) & 15];
    reply_bulk(call->reply, (struct bytes){ text, len });
}

/* ---- DRYRUN ---- */

static void acl_command_dryrun(struct call *call)
{
    const struct bytes *argv = call->argv + 3;
    int argc = call->argc - 3, position;
    const struct command_entry *container, *entry = command_lookup(argv, argc, &container);
    struct acl_user *user = acl_users_copy(call->argv[2]);
    if (!user) {
        reply_error(call->reply, "User '%.*s' not found", BYTES_SHOWN(call->argv[2], 128));
        return;
    }
    if (!entry) {
        reply_error(call->reply, "Command '%.*s' not found", BYTES_SHOWN(argv[0], 128));
    } else if ((entry->command->arity > 0 && entry->command->arity != argc) ||
               argc < -entry->command->arity) {
        reply_error(call->reply, "wrong number of arguments for '%s' command", entry->name);
    } else {
        struct buffer text = {};
        struct acl_request request = { entry, argv, argc, call->database,
            store_databases(call->store) };
        enum acl_verdict verdict = acl_check(user, &request, &position);
        if (verdict == ACL_DENIED_DATABASE)
            buffer_printf(&text, "User %.*s has no permissions to access database %.*s",
                BYTES_SHOWN(call->argv[2], 128), BYTES_SHOWN(argv[position], 128));
        else if (verdict == ACL_DENIED_COMMAND)
            buffer_printf(&text, "User %.*s has no permissions to run the '%s' command",
                BYTES_SHOWN(call->argv[2], 128), entry->name);
        else if (verdict != ACL_ALLOWED)
            buffer_printf(&text, "User %.*s has no permissions to access the '%.*s' %s",
                BYTES_SHOWN(call->argv[2], 128), (int)argv[position].len, argv[position].data,
                verdict == ACL_DENIED_KEY ? "key" : "channel");
        if (verdict == ACL_ALLOWED)
            reply_ok(call->reply);
        else
            reply_bulk(call->reply, buffer_bytes(&text));
        buffer_free(&text);
    }
    acl_user_free(user);
}

/* ---- LOAD and SAVE: in a background thread, since they wait for the disk ---- */

struct file_job {
    struct async_reply *async_reply;
    uint64_t session;
    bool loads;
    struct buffer errors;
    bool done;
};

static bool acl_command_has_aclfile(struct call *call)
{
    if (config_text_is_set(CONFIG_ACLFILE))
        return true;
    reply_error(call->reply,
        "This Redis instance is not configured to use an ACL file. You may want to specify users "
        "via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis "
        "configuration file set) in order to store users in the Redis configuration.");
    return false;
}

static void acl_command_do_file_job(struct file_job *job)
{
    struct error error;
    if (job->loads) {
        job->done = acl_file_load(&job->errors);
    } else {
        job->done = acl_file_save(&error);
        if (!job->done) {
            log_write(LOG_WARNING, "ACL SAVE failed: cannot write the aclfile: %s", error.text);
            buffer_append_text(&job->errors, "There was an error trying to save the ACLs. Please "
                                             "check the server logs for more information");
        }
    }
}

/* session is NULL if the client has disconnected. */
static void acl_command_reply_file_job(struct session *session, void *arg)
{
    struct file_job *job = arg;
    if (session && job->done)
        reply_ok(&session->reply);
    else if (session)
        reply_error(&session->reply, "%.*s", (int)job->errors.len, job->errors.data);
    if (session && acl_session_must_close(session))
        session->flags |= SESSION_CLOSE_AFTER_REPLY;
    buffer_free(&job->errors);
    free(job);
}

static void acl_command_end_file_job(void *arg)
{
    struct file_job *job = arg;
    async_reply_finish(job->async_reply, acl_command_reply_file_job, job);
}

static void acl_command_run_file_job(void *arg)
{
    struct file_job *job = arg;
    acl_command_do_file_job(job);
    if (job->loads && job->done) {
        acl_users_wait_for_turns();
        acl_sessions_close_denied(job->session, acl_command_end_file_job, job);
    } else {
        acl_command_end_file_job(job);
    }
}

static void acl_command_begin_file_job(struct call *call, bool loads)
{
    if (!acl_command_has_aclfile(call))
        return;
    struct file_job *job = memory_alloc_zeroed(1, sizeof(*job));
    job->loads = loads;
    job->session = call->session->id;
    if (async_reply_is_possible(call)) {
        job->async_reply = async_reply_begin(call);
        thread_pool_run(0, acl_command_run_file_job, job);
        return;
    }
    acl_command_do_file_job(job);
    if (loads && job->done)
        acl_sessions_close_denied(job->session, NULL, NULL);
    acl_command_reply_file_job(call->session, job);
}

static void acl_command_load(struct call *call)
{
    acl_command_begin_file_job(call, true);
}

static void acl_command_save(struct call *call)
{
    acl_command_begin_file_job(call, false);
}

/* ---- The table ---- */

enum {
    ANYONE = CMD_NOSCRIPT | CMD_LOADING | CMD_STALE,
    ADMIN = ANYONE | CMD_ADMIN,
};

#define ROW(...) ROW_OF("server", __VA_ARGS__)

static const struct command_arg acl_log_choices[] = { ARG("count", ARG_INTEGER),
    TOKEN("reset", "RESET"), {} };

static const struct command acl_subcommands[] = {
    ROW("cat", acl_command_cat, -2, ANYONE, "6.0.0", "O(1)",
        "Lists the ACL categories, or the commands in one of them",
        .args = ARGS(OPTION("categoryname", ARG_STRING, NULL, NULL))),
    ROW("deluser", acl_command_deluser, -3, ADMIN | CMD_PARKS, "6.0.0",
        "O(N), N users and connections", "Deletes users and closes their connections",
        .secrets = SECRETS({ .first = 2 }), .args = ARGS(ARG_MANY("username", ARG_STRING))),
    ROW("dryrun", acl_command_dryrun, -4, ADMIN | CMD_AFTER_PARKED, "7.0.0", "O(1)",
        "Checks whether a user may run a command, without running it",
        .args = ARGS(ARG("username", ARG_STRING), ARG("command", ARG_STRING),
            { "arg", ARG_STRING, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL })),
    ROW("genpass", acl_command_genpass, -2, ANYONE, "6.0.0", "O(1)", "Generates a random password",
        .args = ARGS(OPTION("bits", ARG_INTEGER, NULL, NULL))),
    ROW("getuser", acl_command_getuser, 3, ADMIN | CMD_AFTER_PARKED, "6.0.0",
        "O(N), N rules of the user", "Returns the rules of a user",
        .secrets = SECRETS({ .first = 2 }), .args = ARGS(ARG("username", ARG_STRING)),
        .history = HISTORY({ "6.2.0", "Also returns channel patterns" },
            { "7.0.0", "Also returns selectors; shows keys and channels as rules" })),
    HELP_ROW("server", "6.0.0"),
    ROW("list", acl_command_list, 2, ADMIN | CMD_AFTER_PARKED, "6.0.0", "O(N), N users",
        "Lists all users with their rules, as in an aclfile"),
    ROW("load", acl_command_load, 2, ADMIN | CMD_PARKS, "6.0.0", "O(N), N users",
        "Reads the users from the aclfile and closes the connections of all but the default user"),
    ROW("log", acl_command_log, -2, ADMIN, "6.0.0", "O(N), N entries returned",
        "Lists requests and logins that were denied, or clears that list",
        .args = ARGS(CHOICE("operation", ARG_OPTIONAL, acl_log_choices))),
    ROW("save", acl_command_save, 2, ADMIN | CMD_PARKS, "6.0.0", "O(N), N users",
        "Saves all users to the aclfile"),
    ROW("setuser", acl_command_setuser, -3, ADMIN | CMD_PARKS, "6.0.0", "O(N), N rules",
        "Creates a user or changes its rules", .secrets = SECRETS({ .first = 2 }),
        .args = ARGS(ARG("username", ARG_STRING),
            { "rule", ARG_STRING, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL }),
        .history = HISTORY({ "6.2.0", "New rules for channels" },
            { "7.0.0", "New rules: selectors, and read and write permissions for keys" })),
    ROW("users", acl_command_users, 2, ADMIN | CMD_AFTER_PARKED, "6.0.0", "O(N), N users",
        "Lists the names of all users"),
    ROW("whoami", acl_command_whoami, 2, ANYONE, "6.0.0", "O(1)",
        "Returns the user name of this connection"),
    {},
};

const struct command acl_commands[] = {
    ROW("acl", NULL, -2, 0, "6.0.0", "Depends on the subcommand",
        "Manages users and their permissions", .subcommands = acl_subcommands),
    {},
};
