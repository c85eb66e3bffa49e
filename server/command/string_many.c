/* The commands on several strings at once. */
#include "server/command/count_args.h"
#include "server/command/string_args.h"
#include "server/command/string_edit.h"
#include "server/command/string_key.h"
#include "server/request/command_rows.h"

static void string_mget(struct call *call)
{
    reply_array(call->reply, (size_t)call->argc - 1);
    for (int i = 1; i < call->argc; i++) {
        struct key key;
        if (key_read(call, i, &key) && key.entry->type == TYPE_STRING)
            string_reply_value(call, &key);
        else
            reply_null(call->reply);
    }
}

/* Whether the keys, every second argument from `first` on, fulfil NX or XX. */
static bool string_all_hold(
    struct call *call, int first, int end, const struct string_condition *condition)
{
    for (int i = first; i < end && condition->kind != STRING_ALWAYS; i += 2) {
        struct key key;
        key_write(call, i, &key);
        if (!string_condition_holds(condition, &key))
            return false;
    }
    return true;
}

/* Sets the pairs from argv[first] on. */
static void string_set_pairs(struct call *call, int first, int end, int64_t expiry, bool keep_ttl)
{
    for (int i = first; i < end; i += 2) {
        struct key key;
        key_write(call, i, &key);
        string_put_value(call, &key, call->argv[i + 1], keep_ttl ? string_expiry(&key) : expiry);
        call_count_changes(call, 1);
        key_notify(call, &key, NOTIFY_STRING, "set");
        if (expiry != ENTRY_NO_EXPIRY)
            key_notify(call, &key, NOTIFY_GENERIC, "expire");
    }
}

static void string_mset(struct call *call)
{
    if (call->argc % 2 == 0) {
        call_error_arity(call);
        return;
    }
    string_set_pairs(call, 1, call->argc, ENTRY_NO_EXPIRY, false);
    reply_ok(call->reply);
}

static void string_msetnx(struct call *call)
{
    if (call->argc % 2 == 0) {
        call_error_arity(call);
        return;
    }
    bool sets =
        string_all_hold(call, 1, call->argc, &(struct string_condition){ STRING_IF_ABSENT });
    if (sets)
        string_set_pairs(call, 1, call->argc, ENTRY_NO_EXPIRY, false);
    reply_integer(call->reply, sets);
}

/* MSETEX count key value [key value ...] [NX | XX] [EX seconds | ... | KEEPTTL] */
static void string_msetex(struct call *call)
{
    struct string_args args = {};
    int64_t count, expiry;
    if (!count_parse(call, 1, 1, "invalid numkeys value", &count))
        return;
    if (count > (call->argc - 2) / 2) {
        reply_error(call->reply, "wrong number of key-value pairs");
        return;
    }
    int end = 2 + 2 * (int)count;
    if (!string_parse_args(call, end, STRING_ARGS_OF_MSETEX, &args) ||
        !string_parse_args_expiry(call, &args, &expiry))
        return;
    bool sets = string_all_hold(call, 2, end, &args.condition);
    if (sets)
        string_set_pairs(call, 2, end, expiry, args.keep_ttl);
    for (int i = 2; sets && i < end; i += 2)
        string_effect_set(call, call->argv[i], call->argv[i + 1], expiry, args.keep_ttl);
    reply_integer(call->reply, sets);
}

/* ---- The table ---- */

enum { WRITE = CMD_WRITE | CMD_DENYOOM };

static const struct command_arg pair_args[] = { KEY_ARG, ARG("value", ARG_STRING), {} };
static const struct command_arg expiration_args[] = { WITH("seconds", ARG_INTEGER, "EX"),
    WITH("milliseconds", ARG_INTEGER, "PX"), WITH("unix-time-seconds", ARG_UNIX_TIME, "EXAT"),
    WITH("unix-time-milliseconds", ARG_UNIX_TIME, "PXAT"), TOKEN("keepttl", "KEEPTTL"), {} };
static const struct command_arg condition_args[] = { TOKEN("nx", "NX"), TOKEN("xx", "XX"), {} };

const struct command string_many_commands[] = {
    { "mget", string_mget, -2, CMD_READONLY | CMD_FAST, keys_all_ro, .group = "string",
        .since = "1.0.0", .complexity = "O(N) for N given keys",
        .summary = "Returns the strings at several keys",
        .tips = TIPS("request_policy:multi_shard"), .args = ARGS(ARG_MANY("key", ARG_KEY)) },
    { "mset", string_mset, -3, WRITE, keys_pairs_ow, .group = "string", .since = "1.0.1",
        .complexity = "O(N) for N given keys", .summary = "Sets several keys at once",
        .tips = TIPS("request_policy:multi_shard", "response_policy:all_succeeded"),
        .args = ARGS({ "key_value", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, pair_args }) },
    { "msetex", string_msetex, -4, WRITE | CMD_MOVABLE_KEYS,
        KEYS({ KEY_BEGIN_INDEX, KEY_OW | KEY_UPDATE, 1, NULL, KEY_FIND_KEYNUM, 0, 2, 0, 0, 1,
            NULL }),
        .group = "string", .since = "8.4.0", .complexity = "O(N) for N given keys",
        .summary = "Sets several keys and their expiry at once",
        .tips = TIPS("request_policy:multi_shard", "response_policy:all_succeeded"),
        .args = ARGS(ARG("numkeys", ARG_INTEGER),
            { "data", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, pair_args },
            CHOICE("condition", ARG_OPTIONAL, condition_args),
            CHOICE("expiration", ARG_OPTIONAL, expiration_args)) },
    { "msetnx", string_msetnx, -3, WRITE,
        KEYS({ KEY_BEGIN_INDEX, KEY_OW | KEY_INSERT, 1, NULL, KEY_FIND_RANGE, -1, 2, 0, 0, 0,
            NULL }),
        .group = "string", .since = "1.0.1", .complexity = "O(N) for N given keys",
        .summary = "Sets several keys at once, unless one of them exists",
        .tips = TIPS("request_policy:multi_shard", "response_policy:agg_min"),
        .args = ARGS({ "key_value", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, pair_args }) },
    {}
};
