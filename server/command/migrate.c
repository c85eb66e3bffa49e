/* MIGRATE: its arguments. migration.h does the work. */
#include "server/command/migration.h"
#include "server/config/config.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/transaction.h"
#include "server/request/command_keys.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include <limits.h>

enum { DEFAULT_TIMEOUT_MS = 1000, ELECTION_MS = 2000 };

struct migrate_args {
    bool copy, replace;
    struct bytes user, password; /* data is NULL if not given */
    int64_t database;
    int timeout_ms;
    int first, count; /* where the keys are */
};

/* Parses the option at argv[*i] and moves *i to its last word. */
static bool migrate_parse_option(struct call *call, int *i, struct migrate_args *args)
{
    struct bytes word = call->argv[*i];
    int more = call->argc - 1 - *i;
    if (bytes_is(word, "COPY")) {
        args->copy = true;
    } else if (bytes_is(word, "REPLACE")) {
        args->replace = true;
    } else if (bytes_is(word, "AUTH") && more >= 1) {
        args->password = call->argv[++*i];
    } else if (bytes_is(word, "AUTH2") && more >= 2) {
        args->user = call->argv[++*i];
        args->password = call->argv[++*i];
    } else if (bytes_is(word, "KEYS") && call->argv[3].len == 0) {
        args->first = *i + 1;
        args->count = more;
        *i = call->argc;
    } else {
        if (bytes_is(word, "KEYS"))
            reply_error(call->reply,
                "When using MIGRATE KEYS option, the key argument must be set to the empty string");
        else
            call_error_syntax(call);
        return false;
    }
    return true;
}

static bool migrate_parse(struct call *call, struct migrate_args *args)
{
    int64_t timeout;
    *args = (struct migrate_args){ .first = 3, .count = 1 };
    for (int i = 6; i < call->argc; i++)
        if (!migrate_parse_option(call, &i, args))
            return false;
    if (!call_integer(call, 5, &timeout) || !call_integer(call, 4, &args->database))
        return false;
    if (timeout <= 0)
        timeout = DEFAULT_TIMEOUT_MS;
    args->timeout_ms = timeout < INT_MAX ? (int)timeout : INT_MAX;
    return true;
}

/* Whether dispatch has found the same keys, and so has locked their slots. */
static bool migrate_keys_are_locked(const struct call *call, const struct migrate_args *args)
{
    int first;
    return args->count == 0 || (command_keys_list(call->entry->command, call->argv, call->argc,
                                    &first, 1) == args->count &&
                                   first == args->first);
}

static struct bytes migrate_copy_bytes(struct bytes bytes)
{
    return bytes.data ? (struct bytes){ memory_copy(bytes.data, bytes.len), bytes.len } : bytes;
}

static struct migrate_target migrate_make_target(
    const struct call *call, const struct migrate_args *args)
{
    return (
        struct migrate_target){ .host = memory_copy_as_text(call->argv[1].data, call->argv[1].len),
        .port = memory_copy_as_text(call->argv[2].data, call->argv[2].len),
        .database = args->database,
        .timeout_ms = args->timeout_ms,
        .user = migrate_copy_bytes(args->user),
        .password = migrate_copy_bytes(args->password),
        .replace = args->replace,
        .asking = dispatch_is_cluster(),
        .replicated = dispatch_is_cluster() && !args->copy,
        .failover_ms = config_number(CONFIG_CLUSTER_NODE_TIMEOUT) * 3 / 2 + ELECTION_MS,
        .compress = config_is(CONFIG_RDBCOMPRESSION) };
}

/* Whether a later command of the transaction uses the keys. They would have to be gone by then, but
 * would not be. */
static bool migrate_keys_are_used_later(const struct call *call, const struct migrate_args *args)
{
    for (int i = 0; i < args->count && !args->copy && call->later_count > 0; i++)
        if (transaction_uses_key_later(call, call->argv[args->first + i]))
            return true;
    return false;
}

static void migrate_command(struct call *call)
{
    struct migrate_args args;
    if (!migrate_parse(call, &args))
        return;
    if (!migrate_keys_are_locked(call, &args)) {
        call_error_syntax(call);
        return;
    }
    if (migrate_keys_are_used_later(call, &args)) {
        reply_error(call->reply,
            "MIGRATE deletes the moved keys after the transaction, but a later "
            "command may use them. Put MIGRATE at the end of the transaction");
        return;
    }
    struct migration *migration = migration_create(call, args.first, args.count, args.copy);
    if (!migration_is_needed(migration)) {
        reply_simple(call->reply, "NOKEY");
    } else if (async_reply_is_possible(call)) {
        migration_begin(migration, call, migrate_make_target(call, &args));
        return;
    } else {
        reply_error(call->reply, "MIGRATE is not allowed in a script");
    }
    migration_free(migration);
}

/* ---- The table ---- */

static const struct command_arg key_args[] = { KEY_ARG, TOKEN("empty_string", ""), {} };
static const struct command_arg user_args[] = { ARG("username", ARG_STRING),
    ARG("password", ARG_STRING), {} };
static const struct command_arg authentication_args[] = { OPTION("password", ARG_STRING, "AUTH",
                                                              "4.0.7"),
    { "username_password", ARG_BLOCK, ARG_OPTIONAL, "AUTH2", 0, "6.0.0", user_args }, {} };

const struct command migrate_commands[] = {
    { "migrate", migrate_command, -6, CMD_WRITE | CMD_MOVABLE_KEYS | CMD_PARKS | CMD_MOVES_KEYS,
        .secrets = SECRETS({ .first = 6, .keyword = "auth", .count = 1 },
            { .first = 6, .keyword = "auth2", .count = 2 }),
        .keys = KEYS(KEYS_AT(3, KEY_RW | KEY_ACCESS | KEY_DELETE, 0),
            { KEY_BEGIN_KEYWORD, KEY_RW | KEY_ACCESS | KEY_DELETE | KEY_INCOMPLETE, -2, "KEYS",
                KEY_FIND_RANGE, -1, 1, 0, 0, 0, NULL }),
        .first_option = 6, .options = OPTIONS({ "AUTH", 1 }, { "AUTH2", 2 }),
        .categories = "@dangerous", .group = "generic", .since = "2.6.0",
        .complexity =
            "For each key a DUMP and a DEL here and a RESTORE at the other node, plus the transfer",
        .summary = "Moves keys to another node; each key is always on at least one of the two",
        .tips = TIPS("nondeterministic_output"),
        .history = HISTORY({ "3.0.0", "New options `COPY` and `REPLACE`" },
            { "3.0.6", "New option `KEYS`" }, { "4.0.7", "New option `AUTH`" },
            { "6.0.0", "New option `AUTH2`" }),
        .args = ARGS(ARG("host", ARG_STRING), ARG("port", ARG_INTEGER),
            { "key_or_empty_string", ARG_ONEOF, 0, NULL, 0, NULL, key_args },
            ARG("destination-db", ARG_INTEGER), ARG("timeout", ARG_INTEGER),
            OPTION("copy", ARG_PURE_TOKEN, "COPY", "3.0.0"),
            OPTION("replace", ARG_PURE_TOKEN, "REPLACE", "3.0.0"),
            { "authentication", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, NULL, authentication_args },
            { "key", ARG_KEY, ARG_OPTIONAL | ARG_MULTIPLE, "KEYS", 1, "3.0.6", NULL }) },
    {}
};
