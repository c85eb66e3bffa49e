/* Commands on keys of any type: DEL, UNLINK, EXISTS, TOUCH, TYPE, RENAME, RENAMENX, COPY. */
#include "server/config/config.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/key.h"
#include "server/dispatch/other_database.h"
#include "server/pubsub/notify.h"
#include "server/request/command_rows.h"
#include "server/store/access.h"

#include "common/number.h"

/* DEL and UNLINK: the store always frees large values in another thread. */
static void generic_del(struct call *call)
{
    int64_t count = 0;
    for (int i = 1; i < call->argc; i++) {
        struct key key;
        if (key_peek(call, i, &key)) {
            key_delete(call, &key);
            call_count_changes(call, 1);
            key_notify(call, &key, NOTIFY_GENERIC, "del");
            count++;
        }
    }
    reply_integer(call->reply, count);
}

static void generic_exists(struct call *call)
{
    int64_t count = 0;
    for (int i = 1; i < call->argc; i++) {
        struct key key;
        count += key_look(call, i, &key);
    }
    reply_integer(call->reply, count);
}

/* Updates the access times of the keys, also for clients with CLIENT NO-TOUCH. */
static void generic_touch(struct call *call)
{
    int64_t count = 0;
    for (int i = 1; i < call->argc; i++) {
        struct key key;
        count += key_read(call, i, &key);
        if (key.entry && call->session->flags & SESSION_NO_TOUCH)
            access_touch(key.entry, call->now);
    }
    reply_integer(call->reply, count);
}

static void generic_type(struct call *call)
{
    struct key key;
    bool there = key_look(call, 1, &key);
    reply_simple(call->reply, there ? type_of(key.entry->type)->name : "none");
}

/* ---- RENAME ---- */

/* Whether source and destination have the same name. */
static bool generic_is_same_name(const struct call *call)
{
    return bytes_equal(call->argv[1], call->argv[2]);
}

/* Puts the entry at the key. If another entry was there, keyspace events still get "new", since the
 * old key is gone. */
static void generic_replace(struct call *call, struct key *key, struct entry *entry)
{
    bool there = key->cell;
    key_set(call, key, entry);
    if (there)
        key_notify(call, key, NOTIFY_NEW, "new");
}

/* Moves the key to its new name, with its expiry time. After the lookup of `to`, only the entry of
 * `from` is still valid: that lookup may have moved the cells of the table, and so may the
 * insertion. */
static void generic_move_to(struct call *call, struct key *from, struct key *to)
{
    uint32_t access = from->entry->access;
    generic_replace(call, to, entry_copy(from->entry, to->name, entry_expiry(from->entry)));
    to->entry->access = access & ACCESS_MASK; /* keeps its access time or frequency */
    if (key_peek(call, 1, from))
        key_delete(call, from);
    key_notify(call, from, NOTIFY_GENERIC, "rename_from");
    key_notify(call, to, NOTIFY_GENERIC, "rename_to");
}

static void generic_rename(struct call *call)
{
    struct key from, to;
    if (!key_write(call, 1, &from)) {
        reply_error(call->reply, "no such key");
        return;
    }
    if (!generic_is_same_name(call)) {
        key_write(call, 2, &to);
        generic_move_to(call, &from, &to);
    }
    reply_ok(call->reply);
}

static void generic_renamenx(struct call *call)
{
    struct key from, to;
    if (!key_write(call, 1, &from)) {
        reply_error(call->reply, "no such key");
        return;
    }
    if (generic_is_same_name(call) || key_write(call, 2, &to)) {
        reply_integer(call->reply, 0);
        return;
    }
    generic_move_to(call, &from, &to);
    reply_integer(call->reply, 1);
}

/* ---- COPY ---- */

struct copy_args {
    unsigned database;
    bool replace;
};

static bool generic_parse_copy(struct call *call, struct copy_args *args)
{
    *args = (struct copy_args){ .database = call->database };
    bool only_zero = dispatch_refuses_databases(call);
    int64_t databases = only_zero ? config_number(CONFIG_DATABASES) : store_databases(call->store);
    for (int i = 3; i < call->argc; i++) {
        int64_t database;
        if (bytes_is(call->argv[i], "REPLACE")) {
            args->replace = true;
        } else if (bytes_is(call->argv[i], "DB") && i + 1 < call->argc) {
            if (!call_integer(call, ++i, &database))
                return false;
            if (database < 0 || database >= databases) {
                reply_error(call->reply, "ERR DB index is out of range");
                return false;
            }
            args->database = (unsigned)database;
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    if (only_zero && args->database != 0) {
        reply_error(call->reply, "Copying to another database is not allowed in cluster mode");
        return false;
    }
    if (args->database == call->database && generic_is_same_name(call)) {
        reply_error(call->reply, "source and destination objects are the same");
        return false;
    }
    return true;
}

static void generic_copy_here(struct call *call, bool replace)
{
    struct key from, to;
    if (!key_read(call, 1, &from)) {
        reply_integer(call->reply, 0);
        return;
    }
    if (key_write(call, 2, &to) && !replace) {
        reply_integer(call->reply, 0);
        return;
    }
    generic_replace(call, &to, entry_copy(from.entry, to.name, entry_expiry(from.entry)));
    key_notify(call, &to, NOTIFY_GENERIC, "copy_to");
    reply_integer(call->reply, 1);
}

/* COPY to another database. The effect has REPLACE: a replica does not decide whether an old key
 * there has expired. */
static void generic_copy_to_database(struct call *call, const struct copy_args *args)
{
    struct other_database other;
    if (!other_database_lock(call, args->database, 2, &other))
        return;
    struct key from, to;
    bool done = key_read(call, 1, &from) && (!key_write(&other.call, 2, &to) || args->replace);
    if (done) {
        char digits[NUMBER_TEXT_MAX];
        struct bytes database = { digits, number_format(digits, args->database) };
        generic_replace(
            &other.call, &to, entry_copy(from.entry, to.name, entry_expiry(from.entry)));
        key_notify(&other.call, &to, NOTIFY_GENERIC, "copy_to");
        call_changed(call);
        call_effect(call,
            (struct bytes[]){ BYTES("COPY"), call->argv[1], call->argv[2], BYTES("DB"), database,
                BYTES("REPLACE") },
            6);
    }
    reply_integer(call->reply, done);
    other_database_unlock(call, &other);
}

static void generic_copy(struct call *call)
{
    struct copy_args args;
    if (!generic_parse_copy(call, &args))
        return;
    if (args.database == call->database)
        generic_copy_here(call, args.replace);
    else
        generic_copy_to_database(call, &args);
}

/* ---- The table ---- */

static int generic_copy_database(const struct bytes *argv, int argc, int *key)
{
    int found = 0;
    *key = 2;
    for (int i = 3; i + 1 < argc; i++)
        if (bytes_is(argv[i], "DB"))
            found = ++i;
    return found;
}

const struct command generic_commands[] = {
    { "copy", generic_copy, -3, CMD_WRITE | CMD_DENYOOM,
        .find_other_database = generic_copy_database,
        .keys = KEYS(ONE_KEY(KEY_RO | KEY_ACCESS), KEYS_AT(2, KEY_OW | KEY_UPDATE, 0)),
        .group = "generic", .since = "6.2.0",
        .complexity = "O(1) for a string; O(N) for a collection of N elements",
        .summary = "Copies the value and the expiry time of a key to another key",
        .args = ARGS(ARG("source", ARG_KEY), { "destination", ARG_KEY, 0, NULL, 1, NULL, NULL },
            OPTION("destination-db", ARG_INTEGER, "DB", NULL),
            OPTION("replace", ARG_PURE_TOKEN, "REPLACE", NULL)) },
    { "del", generic_del, -2, CMD_WRITE, KEYS(ALL_KEYS(KEY_RM | KEY_DELETE)), .group = "generic",
        .since = "1.0.0", .complexity = "O(N), N keys", .summary = "Deletes one or more keys",
        .tips = TIPS("request_policy:multi_shard", "response_policy:agg_sum"),
        .args = ARGS({ "key", ARG_KEY, ARG_MULTIPLE, NULL, 0, NULL, NULL }) },
    { "exists", generic_exists, -2, CMD_READONLY | CMD_FAST, KEYS(ALL_KEYS(KEY_RO)),
        .group = "generic", .since = "1.0.0", .complexity = "O(N), N keys",
        .summary = "Counts how many of the given keys exist",
        .tips = TIPS("request_policy:multi_shard", "response_policy:agg_sum"),
        .history = HISTORY({ "3.0.3", "Takes several keys" }),
        .args = ARGS({ "key", ARG_KEY, ARG_MULTIPLE, NULL, 0, NULL, NULL }) },
    { "rename", generic_rename, 3, CMD_WRITE,
        KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE), KEYS_AT(2, KEY_OW | KEY_UPDATE, 0)),
        .group = "generic", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Renames a key, and replaces the key that has the new name",
        .args = ARGS(KEY_ARG, { "newkey", ARG_KEY, 0, NULL, 1, NULL, NULL }) },
    { "renamenx", generic_renamenx, 3, CMD_WRITE | CMD_FAST,
        KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE), KEYS_AT(2, KEY_OW | KEY_INSERT, 0)),
        .group = "generic", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Renames a key, unless a key with the new name exists",
        .history = HISTORY({ "3.2.0", "No longer fails if both names are the same" }),
        .args = ARGS(KEY_ARG, { "newkey", ARG_KEY, 0, NULL, 1, NULL, NULL }) },
    { "touch", generic_touch, -2, CMD_READONLY | CMD_FAST, KEYS(ALL_KEYS(KEY_RO)),
        .group = "generic", .since = "3.2.1", .complexity = "O(N), N keys",
        .summary = "Updates the access times of keys, and counts how many of them exist",
        .tips = TIPS("request_policy:multi_shard", "response_policy:agg_sum"),
        .args = ARGS({ "key", ARG_KEY, ARG_MULTIPLE, NULL, 0, NULL, NULL }) },
    { "type", generic_type, 2, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO)), .group = "generic",
        .since = "1.0.0", .complexity = "O(1)", .summary = "Returns the type of the value at a key",
        .args = ARGS(KEY_ARG) },
    { "unlink", generic_del, -2, CMD_WRITE | CMD_FAST, KEYS(ALL_KEYS(KEY_RM | KEY_DELETE)),
        .group = "generic", .since = "4.0.0",
        .complexity = "O(1) for each key; another thread frees large values",
        .summary = "Deletes keys, and frees their memory in the background",
        .tips = TIPS("request_policy:multi_shard", "response_policy:agg_sum"),
        .args = ARGS({ "key", ARG_KEY, ARG_MULTIPLE, NULL, 0, NULL, NULL }) },
    {}
};
