/* The commands on strings. A short string is stored in its entry, an integer is stored as a number,
 * and a long string is a blob that replies and snapshots can share. */
#include "server/command/expire.h"
#include "server/command/string_args.h"
#include "server/command/string_edit.h"
#include "server/command/string_key.h"
#include "server/request/command_rows.h"

#include "common/number.h"
#include <math.h>
#include <stdckdint.h>

/* ---- SET and its older forms ---- */

/* Finds the key and, with the GET option, replies with its value. False: it has the wrong type, and
 * the error is in the reply. */
static bool string_find_to_set(struct call *call, const struct string_args *args, struct key *key)
{
    bool wrong = false;
    if (args->get)
        key_read_type(call, 1, TYPE_STRING, key, &wrong);
    else if (string_condition_compares(&args->condition))
        key_write_type(call, 1, TYPE_STRING, key, &wrong);
    else
        key_write(call, 1, key);
    if (wrong)
        return false;
    if (args->get && key->entry)
        string_reply_value(call, key);
    else if (args->get)
        reply_null(call->reply);
    return true;
}

static void string_set_value(
    struct call *call, const struct string_args *args, struct key *key, int64_t expiry)
{
    string_put_value(call, key, call->argv[2], args->keep_ttl ? string_expiry(key) : expiry);
    key_notify(call, key, NOTIFY_STRING, "set");
    if (expiry != ENTRY_NO_EXPIRY)
        key_notify(call, key, NOTIFY_GENERIC, "expire");
    bool has_only_pxat = call->argc == 5 && args->is_absolute && args->unit == 1;
    if ((expiry != ENTRY_NO_EXPIRY && !has_only_pxat) || args->get ||
        string_condition_compares(&args->condition))
        string_effect_set(call, call->argv[1], call->argv[2], expiry, args->keep_ttl);
}

static void string_set(struct call *call)
{
    struct key key;
    struct string_args args = {};
    int64_t expiry = ENTRY_NO_EXPIRY;
    if (call->argc > 3 && (!string_parse_args(call, 3, STRING_ARGS_OF_SET, &args) ||
                              !string_parse_args_expiry(call, &args, &expiry)))
        return;
    if (!string_find_to_set(call, &args, &key))
        return;
    if (!string_condition_holds(&args.condition, &key)) {
        if (!args.get)
            reply_null(call->reply);
        return;
    }
    if (!args.is_absolute || !expire_is_past(call, expiry))
        string_set_value(call, &args, &key, expiry);
    else if (key.entry)
        string_delete_key(call, &key, true);
    if (!args.get)
        reply_ok(call->reply);
}

static void string_setnx(struct call *call)
{
    struct key key;
    bool exists = key_write(call, 1, &key);
    if (!exists) {
        string_put_value(call, &key, call->argv[2], ENTRY_NO_EXPIRY);
        key_notify(call, &key, NOTIFY_STRING, "set");
    }
    reply_integer(call->reply, !exists);
}

static void string_set_with_expiry(struct call *call, int64_t unit)
{
    struct key key;
    int64_t expiry;
    if (!string_parse_expiry(call, call->argv[2], unit, EXPIRY_RELATIVE, &expiry))
        return;
    key_write(call, 1, &key);
    string_put_value(call, &key, call->argv[3], expiry);
    key_notify(call, &key, NOTIFY_STRING, "set");
    key_notify(call, &key, NOTIFY_GENERIC, "expire");
    string_effect_set(call, call->argv[1], call->argv[3], expiry, false);
    reply_ok(call->reply);
}

static void string_setex(struct call *call)
{
    string_set_with_expiry(call, 1000);
}

static void string_psetex(struct call *call)
{
    string_set_with_expiry(call, 1);
}

static void string_getset(struct call *call)
{
    struct key key;
    bool wrong;
    if (key_read_type(call, 1, TYPE_STRING, &key, &wrong))
        string_reply_value(call, &key);
    else if (wrong)
        return;
    else
        reply_null(call->reply);
    string_put_value(call, &key, call->argv[2], ENTRY_NO_EXPIRY);
    key_notify(call, &key, NOTIFY_STRING, "set");
    string_effect_set(call, call->argv[1], call->argv[2], ENTRY_NO_EXPIRY, false);
}

/* ---- Reading ---- */

static void string_get(struct call *call)
{
    struct key key;
    bool wrong;
    if (key_read_type(call, 1, TYPE_STRING, &key, &wrong))
        string_reply_value(call, &key);
    else if (!wrong)
        reply_null(call->reply);
}

static void string_getdel(struct call *call)
{
    struct key key;
    bool wrong;
    if (key_read_type(call, 1, TYPE_STRING, &key, &wrong)) {
        string_reply_value(call, &key);
        string_delete_key(call, &key, false);
    } else if (!wrong) {
        reply_null(call->reply);
    }
}

static void string_getex(struct call *call)
{
    struct key key;
    bool wrong;
    int64_t expiry;
    struct string_args args = {};
    if (!string_parse_args(call, 2, STRING_ARGS_OF_GETEX, &args))
        return;
    if (!key_read_type(call, 1, TYPE_STRING, &key, &wrong)) {
        if (!wrong)
            reply_null(call->reply);
        return;
    }
    /* As in Redis, an invalid time is an error only if the key exists. */
    if (!string_parse_args_expiry(call, &args, &expiry))
        return;
    string_reply_value(call, &key);
    char when[NUMBER_TEXT_MAX];
    if (expiry != ENTRY_NO_EXPIRY && expiry <= call->now && args.is_absolute &&
        call_from_client(call)) {
        string_delete_key(call, &key, true);
    } else if (expiry != ENTRY_NO_EXPIRY) {
        key_set_expiry(call, &key, expiry);
        key_notify(call, &key, NOTIFY_GENERIC, "expire");
        size_t len = number_format(when, expiry);
        call_effect(call, (struct bytes[]){ BYTES("PEXPIREAT"), call->argv[1], { when, len } }, 3);
    } else if (args.persist && string_expiry(&key) != ENTRY_NO_EXPIRY) {
        key_set_expiry(call, &key, ENTRY_NO_EXPIRY);
        key_notify(call, &key, NOTIFY_GENERIC, "persist");
        call_effect(call, (struct bytes[]){ BYTES("PERSIST"), call->argv[1] }, 2);
    }
}

static void string_strlen(struct call *call)
{
    struct key key;
    bool wrong;
    char scratch[NUMBER_TEXT_MAX];
    if (key_read_type(call, 1, TYPE_STRING, &key, &wrong))
        reply_integer(call->reply, (int64_t)entry_string(key.entry, scratch).len);
    else if (!wrong)
        reply_integer(call->reply, 0);
}

static void string_getrange(struct call *call)
{
    int64_t start, end;
    struct key key;
    bool wrong;
    char scratch[NUMBER_TEXT_MAX];
    if (!call_integer(call, 2, &start) || !call_integer(call, 3, &end))
        return;
    if (!key_read_type(call, 1, TYPE_STRING, &key, &wrong)) {
        if (!wrong)
            reply_bulk(call->reply, BYTES(""));
        return;
    }
    struct bytes value = entry_string(key.entry, scratch);
    int64_t len = (int64_t)value.len;
    if (start < 0 && end < 0 && start > end) {
        reply_bulk(call->reply, BYTES(""));
        return;
    }
    if (start < 0)
        start = start + len > 0 ? start + len : 0;
    if (end < 0)
        end = end + len > 0 ? end + len : 0;
    if (end >= len)
        end = len - 1;
    if (start > end || len == 0)
        reply_bulk(call->reply, BYTES(""));
    else
        reply_bulk(call->reply, (struct bytes){ value.data + start, (size_t)(end - start + 1) });
}

/* ---- Changing in place ---- */

static void string_append(struct call *call)
{
    struct key key;
    bool wrong;
    char scratch[NUMBER_TEXT_MAX];
    struct bytes suffix = call->argv[2];
    if (!key_write_type(call, 1, TYPE_STRING, &key, &wrong)) {
        if (wrong)
            return;
        string_put_value(call, &key, suffix, ENTRY_NO_EXPIRY);
        key_notify(call, &key, NOTIFY_STRING, "append");
        reply_integer(call->reply, (int64_t)suffix.len);
        return;
    }
    size_t len = entry_string(key.entry, scratch).len;
    if (string_is_too_long(call, (int64_t)(len + suffix.len)))
        return;
    memcpy(string_edit_grow(call, &key, len + suffix.len) + len, suffix.data, suffix.len);
    key_notify(call, &key, NOTIFY_STRING, "append");
    reply_integer(call->reply, (int64_t)(len + suffix.len));
}

static void string_setrange(struct call *call)
{
    int64_t offset;
    struct key key;
    bool wrong;
    char scratch[NUMBER_TEXT_MAX];
    struct bytes value = call->argv[3];
    if (!call_integer(call, 2, &offset))
        return;
    if (offset < 0) {
        reply_error(call->reply, "offset is out of range");
        return;
    }
    bool exists = key_write_type(call, 1, TYPE_STRING, &key, &wrong);
    if (wrong)
        return;
    if (value.len == 0) {
        size_t len = exists ? entry_string(key.entry, scratch).len : 0;
        reply_integer(call->reply, (int64_t)len);
        return;
    }
    int64_t size;
    if (ckd_add(&size, offset, (int64_t)value.len))
        size = INT64_MAX;
    if (string_is_too_long(call, size))
        return;
    char *bytes = string_edit_grow(call, &key, (size_t)size);
    memcpy(bytes + offset, value.data, value.len);
    key_notify(call, &key, NOTIFY_STRING, "setrange");
    reply_integer(call->reply, (int64_t)entry_string(key.entry, scratch).len);
}

/* ---- Numbers ---- */

static void string_increment(struct call *call, int64_t by)
{
    struct key key;
    bool wrong;
    int64_t value = 0;
    char scratch[NUMBER_TEXT_MAX];
    bool exists = key_write_type(call, 1, TYPE_STRING, &key, &wrong);
    if (wrong)
        return;
    if (exists && key.entry->encoding == ENCODING_INT) {
        value = entry_integer(key.entry);
    } else if (exists && !number_parse(entry_string(key.entry, scratch), &value)) {
        reply_error(call->reply, "value is not an integer or out of range");
        return;
    }
    if (ckd_add(&value, value, by)) {
        reply_error(call->reply, "increment or decrement would overflow");
        return;
    }
    if (exists && key.entry->encoding == ENCODING_INT) {
        key_will_change(call, &key);
        entry_set_integer(key.entry, value);
        key_did_change(call, &key);
    } else {
        key_set(call, &key, entry_create_integer(key.name, value, string_expiry(&key)));
    }
    key_notify(call, &key, NOTIFY_STRING, "incrby");
    reply_integer(call->reply, value);
}

static void string_incr(struct call *call)
{
    string_increment(call, 1);
}

static void string_decr(struct call *call)
{
    string_increment(call, -1);
}

static void string_incrby(struct call *call)
{
    int64_t by;
    if (call_integer(call, 2, &by))
        string_increment(call, by);
}

static void string_decrby(struct call *call)
{
    int64_t by;
    if (!call_integer(call, 2, &by))
        return;
    if (by == INT64_MIN)
        reply_error(call->reply, "decrement would overflow");
    else
        string_increment(call, -by);
}

static void string_incrbyfloat(struct call *call)
{
    struct key key;
    bool wrong;
    long double value = 0, by;
    char scratch[NUMBER_TEXT_MAX];
    bool exists = key_write_type(call, 1, TYPE_STRING, &key, &wrong);
    if (wrong)
        return;
    if ((exists && !number_parse_long_double(entry_string(key.entry, scratch), &value)) ||
        !number_parse_long_double(call->argv[2], &by)) {
        reply_error(call->reply, "value is not a valid float");
        return;
    }
    value += by;
    if (isnan(value) || isinf(value)) {
        reply_error(call->reply, "increment would produce NaN or Infinity");
        return;
    }
    char text[DOUBLE_TEXT_MAX];
    struct bytes sum = { text, number_format_long_double(text, value) };
    key_set(call, &key, entry_create_text(key.name, sum, string_expiry(&key)));
    key_notify(call, &key, NOTIFY_STRING, "incrbyfloat");
    reply_bulk(call->reply, sum);
    string_effect_set(call, call->argv[1], sum, ENTRY_NO_EXPIRY, true);
}

/* ---- The table ---- */

enum {
    READ = CMD_READONLY | CMD_FAST,
    WRITE = CMD_WRITE | CMD_DENYOOM | CMD_FAST,
    WRITE_SLOW = CMD_WRITE | CMD_DENYOOM,
};

static const struct command_arg expiration_args[] = { { "seconds", ARG_INTEGER, 0, "EX", 0,
                                                          "2.6.12", NULL },
    { "milliseconds", ARG_INTEGER, 0, "PX", 0, "2.6.12", NULL },
    { "unix-time-seconds", ARG_UNIX_TIME, 0, "EXAT", 0, "6.2.0", NULL },
    { "unix-time-milliseconds", ARG_UNIX_TIME, 0, "PXAT", 0, "6.2.0", NULL },
    { "keepttl", ARG_PURE_TOKEN, 0, "KEEPTTL", 0, "6.0.0", NULL }, {} };
static const struct command_arg getex_args[] = { WITH("seconds", ARG_INTEGER, "EX"),
    WITH("milliseconds", ARG_INTEGER, "PX"), WITH("unix-time-seconds", ARG_UNIX_TIME, "EXAT"),
    WITH("unix-time-milliseconds", ARG_UNIX_TIME, "PXAT"), TOKEN("persist", "PERSIST"), {} };
static const struct command_arg condition_args[] = { TOKEN("nx", "NX"), TOKEN("xx", "XX"),
    { "ifeq-value", ARG_STRING, 0, "IFEQ", 0, "8.4.0", NULL },
    { "ifne-value", ARG_STRING, 0, "IFNE", 0, "8.4.0", NULL },
    { "ifdeq-digest", ARG_INTEGER, 0, "IFDEQ", 0, "8.4.0", NULL },
    { "ifdne-digest", ARG_INTEGER, 0, "IFDNE", 0, "8.4.0", NULL }, {} };

/* INCR, DECR and the like. */
#define NUMBER_ROW(name, function, arity, version, text, arguments)                                \
    { name, function, arity, WRITE, KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE)),               \
        .group = "string", .since = version, .complexity = "O(1)", .summary = text,                \
        .args = arguments }

/* SET reads the key only with GET, or to compare it. */
static unsigned string_set_key_flags(const struct bytes *argv, int argc)
{
    unsigned flags = KEY_OW | KEY_UPDATE;
    for (int i = 3; i < argc; i++) {
        if (bytes_is(argv[i], "get"))
            return KEY_RW | KEY_ACCESS | KEY_UPDATE;
        if (string_condition_is_comparison(argv[i]))
            flags = KEY_RW | KEY_UPDATE;
    }
    return flags;
}

const struct command string_commands[] = {
    { "append", string_append, 3, WRITE, KEYS(ONE_KEY(KEY_RW | KEY_INSERT)), .group = "string",
        .since = "2.0.0", .complexity = "O(1) on average, because strings are over-allocated",
        .summary = "Adds bytes to the end of a string",
        .args = ARGS(KEY_ARG, ARG("value", ARG_STRING)) },
    NUMBER_ROW(
        "decr", string_decr, 2, "1.0.0", "Subtracts one from the integer at a key", ARGS(KEY_ARG)),
    NUMBER_ROW("decrby", string_decrby, 3, "1.0.0", "Subtracts a number from the integer at a key",
        ARGS(KEY_ARG, ARG("decrement", ARG_INTEGER))),
    { "get", string_get, 2, READ, keys_first_ro, .group = "string", .since = "1.0.0",
        .complexity = "O(1)", .summary = "Returns the string at a key", .args = ARGS(KEY_ARG) },
    { "getdel", string_getdel, 2, CMD_WRITE | CMD_FAST,
        KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE)), .group = "string", .since = "6.2.0",
        .complexity = "O(1)", .summary = "Returns a string and deletes its key",
        .args = ARGS(KEY_ARG) },
    { "getex", string_getex, -2, CMD_WRITE | CMD_FAST,
        KEYS({ KEY_BEGIN_INDEX, KEY_RW | KEY_ACCESS | KEY_UPDATE, 1, NULL, KEY_FIND_RANGE, 0, 1, 0,
            0, 0, "RW and UPDATE because it changes the TTL" }),
        .group = "string", .since = "6.2.0", .complexity = "O(1)",
        .summary = "Returns a string and changes when its key expires",
        .args =
            ARGS(KEY_ARG, { "expiration", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, NULL, getex_args }) },
    { "getrange", string_getrange, 4, CMD_READONLY, keys_first_ro, .group = "string",
        .since = "2.4.0", .complexity = "O(N) for N returned bytes",
        .summary = "Returns the part of a string between two offsets",
        .args = ARGS(KEY_ARG, ARG("start", ARG_INTEGER), ARG("end", ARG_INTEGER)) },
    { "getset", string_getset, 3, WRITE, KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE)),
        .group = "string", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Replaces a string and returns the old one",
        .args = ARGS(KEY_ARG, ARG("value", ARG_STRING)), .deprecated_since = "6.2.0",
        .replaced_by = "`SET` with the `!GET` argument" },
    NUMBER_ROW("incr", string_incr, 2, "1.0.0", "Adds one to the integer at a key", ARGS(KEY_ARG)),
    NUMBER_ROW("incrby", string_incrby, 3, "1.0.0", "Adds a number to the integer at a key",
        ARGS(KEY_ARG, ARG("increment", ARG_INTEGER))),
    NUMBER_ROW("incrbyfloat", string_incrbyfloat, 3, "2.6.0",
        "Adds a number to the floating-point number at a key",
        ARGS(KEY_ARG, ARG("increment", ARG_DOUBLE))),
    { "psetex", string_psetex, 4, WRITE_SLOW, keys_first_ow, .group = "string", .since = "2.6.0",
        .complexity = "O(1)", .summary = "Sets a string and its time to live in milliseconds",
        .args = ARGS(KEY_ARG, ARG("milliseconds", ARG_INTEGER), ARG("value", ARG_STRING)) },
    { "set", string_set, -3, WRITE_SLOW, .key_flags = string_set_key_flags,
        .keys = KEYS({ KEY_BEGIN_INDEX, KEY_RW | KEY_ACCESS | KEY_UPDATE | KEY_VARIABLE_FLAGS, 1,
            NULL, KEY_FIND_RANGE, 0, 1, 0, 0, 0,
            "RW and ACCESS due to the optional `GET` argument" }),
        .group = "string", .since = "1.0.0", .complexity = "O(1)",
        .summary = "Sets a key to a string, replacing any existing value",
        .history = HISTORY({ "2.6.12", "New options `EX`, `PX`, `NX` and `XX`" },
            { "6.0.0", "New option `KEEPTTL`" },
            { "6.2.0", "New options `GET`, `EXAT` and `PXAT`" },
            { "7.0.0", "`NX` and `GET` may be used together" },
            { "8.4.0", "New options `IFEQ`, `IFNE`, `IFDEQ` and `IFDNE`" }),
        .args = ARGS(KEY_ARG, ARG("value", ARG_STRING),
            { "condition", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "2.6.12", condition_args },
            { "get", ARG_PURE_TOKEN, ARG_OPTIONAL, "GET", 0, "6.2.0", NULL },
            { "expiration", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, NULL, expiration_args }) },
    { "setex", string_setex, 4, WRITE_SLOW, keys_first_ow, .group = "string", .since = "2.0.0",
        .complexity = "O(1)", .summary = "Sets a string and its time to live in seconds",
        .args = ARGS(KEY_ARG, ARG("seconds", ARG_INTEGER), ARG("value", ARG_STRING)) },
    { "setnx", string_setnx, 3, WRITE, KEYS(ONE_KEY(KEY_OW | KEY_INSERT)), .group = "string",
        .since = "1.0.0", .complexity = "O(1)",
        .summary = "Sets a key to a string, unless the key exists",
        .args = ARGS(KEY_ARG, ARG("value", ARG_STRING)) },
    { "setrange", string_setrange, 4, WRITE_SLOW, KEYS(ONE_KEY(KEY_RW | KEY_UPDATE)),
        .group = "string", .since = "2.2.0",
        .complexity = "O(M) for M given bytes; O(N) if the string grows to N bytes",
        .summary = "Overwrites part of a string, starting at an offset",
        .args = ARGS(KEY_ARG, ARG("offset", ARG_INTEGER), ARG("value", ARG_STRING)) },
    { "strlen", string_strlen, 2, READ, KEYS(ONE_KEY(KEY_RO)), .group = "string", .since = "2.2.0",
        .complexity = "O(1)", .summary = "Returns the length of a string in bytes",
        .args = ARGS(KEY_ARG) },
    { "substr", string_getrange, 4, CMD_READONLY, keys_first_ro, .group = "string",
        .since = "1.0.0", .complexity = "O(N) for N returned bytes",
        .summary = "Returns the part of a string between two offsets",
        .args = ARGS(KEY_ARG, ARG("start", ARG_INTEGER), ARG("end", ARG_INTEGER)),
        .deprecated_since = "2.0.0", .replaced_by = "`GETRANGE`" },
    {}
};
