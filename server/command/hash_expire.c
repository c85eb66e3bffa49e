/* Fields that expire: HEXPIRE, HTTL and their variants, HPERSIST, HGETEX, HSETEX and HGETDEL. Times
 * are journaled as HPEXPIREAT or HSETEX with the Unix time in ms, only with the fields that were
 * changed. */
#include "server/command/collection.h"
#include "server/command/expire.h"
#include "server/command/hash_key.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdckdint.h>
#include <stdlib.h>

/* The latest time that Redis accepts, 2^46 - 1 ms. It applies only to clients: Valkey accepts later
 * ones, and passes them on. */
#define HASH_LATEST INT64_C(70368744177663)

/* ---- Arguments ---- */

enum hash_condition {
    HASH_ALWAYS = 0,
    HASH_NX = 1,
    HASH_XX = 2,
    HASH_GT = 4,
    HASH_LT = 8,
    HASH_FNX = 16,
    HASH_FXX = 32,
};

struct hash_args {
    int first, count, step; /* fields: argv[first], then each `step`th one */
    unsigned conditions;    /* enum hash_condition */
    int64_t expiry;         /* EXPIRY_NEVER: none was given */
    bool keep_ttl, persist;
    bool if_new_key, if_old_key; /* NX and XX of HSETEX */
};

/* The options, and which commands have them. */
enum hash_args_of { OF_HEXPIRE = 1, OF_HGETEX = 2, OF_HSETEX = 4 };

static const struct {
    const char *word;
    unsigned of;
    enum hash_condition condition; /* HASH_ALWAYS: a time follows */
    int64_t unit;                  /* of that time, in ms */
    bool is_absolute;
} hash_options[] = {
    { "NX", OF_HEXPIRE, .condition = HASH_NX },
    { "XX", OF_HEXPIRE, .condition = HASH_XX },
    { "GT", OF_HEXPIRE, .condition = HASH_GT },
    { "LT", OF_HEXPIRE, .condition = HASH_LT },
    { "FNX", OF_HSETEX, .condition = HASH_FNX },
    { "FXX", OF_HSETEX, .condition = HASH_FXX },
    { "EX", OF_HGETEX | OF_HSETEX, .unit = 1000 },
    { "PX", OF_HGETEX | OF_HSETEX, .unit = 1 },
    { "EXAT", OF_HGETEX | OF_HSETEX, .unit = 1000, .is_absolute = true },
    { "PXAT", OF_HGETEX | OF_HSETEX, .unit = 1, .is_absolute = true },
};
enum { HASH_OPTIONS = sizeof(hash_options) / sizeof(*hash_options) };

/* Reads a time as Unix time in ms. False: the error is in the reply. */
static bool hash_parse_time(
    struct call *call, int at, int64_t unit, bool is_absolute, int64_t *expiry)
{
    if (!call_integer(call, at, expiry))
        return false;
    if (*expiry < 0) {
        reply_error(call->reply, "invalid expire time, must be >= 0");
        return false;
    }
    if (ckd_mul(expiry, *expiry, unit) || ckd_add(expiry, *expiry, is_absolute ? 0 : call->now) ||
        (*expiry > HASH_LATEST && call_from_client(call))) {
        reply_error(call->reply, "invalid expire time in '%s' command", call->entry->name);
        return false;
    }
    if (*expiry == EXPIRY_NEVER) /* the field must still have an expiry */
        --*expiry;
    return true;
}

/* Reads FIELDS count field ... at argv[*at], and sets *at to its last argument. False: the error is
 * in the reply. */
static bool hash_parse_fields(struct call *call, int *at, struct hash_args *args)
{
    int64_t count;
    if (*at + 1 == call->argc || !number_parse(call->argv[*at + 1], &count) || count < 1) {
        reply_error(call->reply, "Parameter `numFields` should be greater than 0");
        return false;
    }
    args->first = *at + 2;
    if (count > (call->argc - args->first) / args->step) {
        reply_error(call->reply, "wrong number of arguments");
        return false;
    }
    args->count = (int)count;
    *at = args->first + args->count * args->step - 1;
    return true;
}

/* Reads the option `i` of the table at argv[*at]. False: the error is in the reply. */
static bool hash_parse_option(struct call *call, int i, int *at, struct hash_args *args)
{
    enum hash_condition condition = hash_options[i].condition;
    /* As in Valkey, a condition may be repeated, and XX may be combined with GT or LT. */
    unsigned all = args->conditions | condition;
    if (condition != HASH_ALWAYS && all != condition && all != (HASH_XX | HASH_GT) &&
        all != (HASH_XX | HASH_LT)) {
        reply_error(call->reply, hash_options[i].of == OF_HSETEX
                                     ? "Only one of FXX or FNX arguments can be specified"
                                     : "Multiple condition flags specified");
        return false;
    }
    if (condition != HASH_ALWAYS) {
        args->conditions = all;
        return true;
    }
    if (*at + 1 == call->argc) {
        reply_error(call->reply, "missing expire time");
        return false;
    }
    ++*at;
    return hash_parse_time(
        call, *at, hash_options[i].unit, hash_options[i].is_absolute, &args->expiry);
}

static int hash_find_option(struct bytes word, enum hash_args_of of)
{
    int i = 0;
    while (i < HASH_OPTIONS && !(hash_options[i].of & of && bytes_is(word, hash_options[i].word)))
        i++;
    return i;
}

/* Reads the options and the fields from argv[at] on, in any order. False: the error is in the
 * reply. */
static bool hash_parse_args(struct call *call, int at, enum hash_args_of of, struct hash_args *args)
{
    *args = (struct hash_args){ .expiry = EXPIRY_NEVER, .step = of == OF_HSETEX ? 2 : 1 };
    for (; at < call->argc; at++) {
        struct bytes word = call->argv[at];
        int option = hash_find_option(word, of);
        bool keeps = of == OF_HSETEX && bytes_is(word, "KEEPTTL");
        bool persists = of == OF_HGETEX && bytes_is(word, "PERSIST");
        bool is_time = keeps || persists ||
                       (option < HASH_OPTIONS && hash_options[option].condition == HASH_ALWAYS);
        /* Valkey accepts a repeated time, and passes it on. */
        if (is_time && call_from_client(call) &&
            (args->keep_ttl || args->persist || args->expiry != EXPIRY_NEVER)) {
            reply_error(call->reply,
                "Only one of EX, PX, EXAT, PXAT or %s arguments can be specified",
                of == OF_HSETEX ? "KEEPTTL" : "PERSIST");
            return false;
        }
        if (option < HASH_OPTIONS) {
            if (!hash_parse_option(call, option, &at, args))
                return false;
        } else if (of == OF_HSETEX && (bytes_is(word, "NX") || bytes_is(word, "XX"))) {
            *(bytes_is(word, "NX") ? &args->if_new_key : &args->if_old_key) = true;
        } else if (keeps || persists) {
            args->keep_ttl = keeps;
            args->persist = persists;
        } else if (args->count == 0 && bytes_is(word, "FIELDS")) {
            if (!hash_parse_fields(call, &at, args))
                return false;
        } else {
            reply_error(call->reply, "unknown argument: %.*s",
                (int)(word.len < 128 ? word.len : 128), word.data);
            return false;
        }
    }
    if (args->if_new_key && args->if_old_key) {
        call_error_syntax(call);
        return false;
    }
    if (args->count == 0)
        reply_error(call->reply, "missing FIELDS argument");
    return args->count > 0;
}

/* Reads FIELDS count field ..., which must take up all arguments from argv[2] on. False: the error
 * is in the reply. */
static bool hash_parse_only_fields(struct call *call, struct hash_args *args)
{
    int64_t count;
    *args = (struct hash_args){ .first = 4, .step = 1 };
    const char *error = NULL;
    if (!bytes_is(call->argv[2], "FIELDS"))
        error = "Mandatory argument FIELDS is missing or not at the right position";
    else if (!number_parse(call->argv[3], &count) || count < 1)
        error = "Number of fields must be a positive integer";
    else if (count != call->argc - args->first)
        error = "The `numfields` parameter must match the number of arguments";
    if (error)
        reply_error(call->reply, "%s", error);
    else
        args->count = (int)count;
    return !error;
}

/* ---- Changes ---- */

enum hash_change { HASH_EXPIRE, HASH_PERSIST, HASH_DELETE };
enum { WORDS_MAX = 5 };

/* The fields that a command has changed. They follow the words of the request that is journaled. */
struct hash_changes {
    enum hash_change kind;
    int64_t expiry;
    struct bytes *argv; /* owned; the first WORDS_MAX are for those words */
    int count;
};

static struct hash_changes hash_changes_begin(
    const struct hash_args *args, enum hash_change kind, int64_t expiry)
{
    size_t size = (WORDS_MAX + (size_t)args->count) * sizeof(struct bytes);
    return (struct hash_changes){ .kind = kind, .expiry = expiry, .argv = memory_alloc(size) };
}

/* Changes an existing field. `field` must not point into the hash. */
static void hash_change_one(struct hash *hash, struct bytes field, struct hash_changes *changes)
{
    if (changes->kind == HASH_DELETE)
        hash_remove(hash, field);
    else
        hash_set_expiry(hash, field, changes->expiry);
    changes->argv[WORDS_MAX + changes->count++] = field;
}

static void hash_changes_journal(
    struct call *call, struct hash_changes *changes, const struct bytes *words, int count)
{
    struct bytes *argv = changes->argv + WORDS_MAX - count;
    memcpy(argv, words, (size_t)count * sizeof(*words));
    call_effect(call, argv, count + changes->count);
}

/* Stores the changed hash, and informs clients, replicas and the append-only file. */
static void hash_changes_end(
    struct call *call, struct key *key, const struct hash *hash, struct hash_changes *changes)
{
    static const char *const events[] = { "hexpire", "hpersist", "hdel" };
    char when[NUMBER_TEXT_MAX], digits[NUMBER_TEXT_MAX];
    struct bytes time = { when, number_format(when, changes->expiry) };
    struct bytes count = { digits, number_format(digits, changes->count) };
    struct bytes expire[] = { BYTES("HPEXPIREAT"), key->name, time, BYTES("FIELDS"), count };
    struct bytes persist[] = { BYTES("HPERSIST"), key->name, BYTES("FIELDS"), count };
    struct bytes delete[] = { BYTES("HDEL"), key->name };
    if (changes->count > 0) {
        hash_end_change(call, key, hash);
        call_count_changes(call, (size_t)changes->count);
        key_notify(call, key, NOTIFY_HASH, events[changes->kind]);
        if (changes->kind == HASH_EXPIRE)
            hash_changes_journal(call, changes, expire, 5);
        else if (changes->kind == HASH_PERSIST)
            hash_changes_journal(call, changes, persist, 4);
        else
            hash_changes_journal(call, changes, delete, 2);
        if (hash_count(hash) == 0)
            collection_delete(call, key);
    }
    free(changes->argv);
}

/* ---- HEXPIRE and HPERSIST ---- */

/* Looks up the key for a command that replies with a number for each field: if there is no key, -2
 * for each. False: that reply, or an error, has been written. */
static bool hash_find_for_fields(
    struct call *call, const struct hash_args *args, struct key *key, bool writes)
{
    bool wrong, exists = writes ? key_write_type(call, 1, TYPE_HASH, key, &wrong)
                                : key_read_type(call, 1, TYPE_HASH, key, &wrong);
    if (!wrong)
        reply_array(call->reply, (size_t)args->count);
    for (int i = 0; !wrong && !exists && i < args->count; i++)
        reply_integer(call->reply, -2);
    return exists;
}

static bool hash_conditions_hold(unsigned conditions, int64_t before, int64_t expiry)
{
    unsigned hold = (before == EXPIRY_NEVER ? HASH_NX : HASH_XX) | (expiry > before ? HASH_GT : 0) |
                    (expiry < before ? HASH_LT : 0);
    return (conditions & ~hold) == 0;
}

static void hash_expire(struct call *call, int64_t unit, bool is_absolute)
{
    struct key key;
    struct hash_args args;
    int64_t expiry, before;
    if (!hash_parse_args(call, 3, OF_HEXPIRE, &args) ||
        !hash_parse_time(call, 2, unit, is_absolute, &expiry) ||
        !hash_find_for_fields(call, &args, &key, true))
        return;
    bool past = expire_is_past(call, expiry);
    struct hash_changes changes =
        hash_changes_begin(&args, past ? HASH_DELETE : HASH_EXPIRE, expiry);
    struct hash hash = hash_begin_change(call, &key);
    for (int i = 0; i < args.count; i++) {
        struct bytes field = call->argv[args.first + i];
        bool exists = hash_get_expiry(&hash, field, &before);
        bool changed = exists && hash_conditions_hold(args.conditions, before, expiry);
        if (changed)
            hash_change_one(&hash, field, &changes);
        reply_integer(call->reply, !exists ? -2 : !changed ? 0 : past ? 2 : 1);
    }
    hash_changes_end(call, &key, &hash, &changes);
}

static void hash_hexpire(struct call *call)
{
    hash_expire(call, 1000, false);
}

static void hash_hpexpire(struct call *call)
{
    hash_expire(call, 1, false);
}

static void hash_hexpireat(struct call *call)
{
    hash_expire(call, 1000, true);
}

static void hash_hpexpireat(struct call *call)
{
    hash_expire(call, 1, true);
}

static void hash_hpersist(struct call *call)
{
    struct key key;
    struct hash_args args;
    int64_t before;
    if (!hash_parse_only_fields(call, &args) || !hash_find_for_fields(call, &args, &key, true))
        return;
    struct hash_changes changes = hash_changes_begin(&args, HASH_PERSIST, EXPIRY_NEVER);
    struct hash hash = hash_begin_change(call, &key);
    for (int i = 0; i < args.count; i++) {
        struct bytes field = call->argv[args.first + i];
        bool exists = hash_get_expiry(&hash, field, &before), expires = before != EXPIRY_NEVER;
        if (exists && expires)
            hash_change_one(&hash, field, &changes);
        reply_integer(call->reply, !exists ? -2 : expires ? 1 : -1);
    }
    hash_changes_end(call, &key, &hash, &changes);
}

/* ---- HTTL and HEXPIRETIME ---- */

/* Replies with the times, counted from `base` and rounded up to the unit (in ms). */
static void hash_reply_times(struct call *call, int64_t unit, int64_t base)
{
    struct key key;
    struct hash_args args;
    if (!hash_parse_only_fields(call, &args) || !hash_find_for_fields(call, &args, &key, false))
        return;
    struct hash hash = hash_from_entry(call, key.entry);
    for (int i = 0; i < args.count; i++) {
        int64_t expiry;
        bool exists = hash_get_expiry(&hash, call->argv[args.first + i], &expiry);
        bool expires = expiry != EXPIRY_NEVER;
        reply_integer(call->reply, !exists    ? -2
                                   : !expires ? -1
                                              : (expiry - base + unit - 1) / unit);
    }
}

static void hash_httl(struct call *call)
{
    hash_reply_times(call, 1000, call->now);
}

static void hash_hpttl(struct call *call)
{
    hash_reply_times(call, 1, call->now);
}

static void hash_hexpiretime(struct call *call)
{
    hash_reply_times(call, 1000, 0);
}

static void hash_hpexpiretime(struct call *call)
{
    hash_reply_times(call, 1, 0);
}

/* ---- HGETEX and HGETDEL ---- */

/* Replies with the values of the fields, and changes those that exist; changes NULL: none. */
static void hash_get_and_change(
    struct call *call, const struct hash_args *args, struct hash_changes *changes)
{
    struct key key;
    bool wrong, exists = key_read_type(call, 1, TYPE_HASH, &key, &wrong);
    struct hash hash = {};
    if (!wrong)
        reply_array(call->reply, (size_t)args->count);
    if (exists)
        hash = changes ? hash_begin_change(call, &key) : hash_from_entry(call, key.entry);
    for (int i = 0; !wrong && i < args->count; i++) {
        struct bytes field = call->argv[args->first + i], value;
        char scratch[NUMBER_TEXT_MAX];
        int64_t before;
        if (!exists || !hash_get(&hash, field, scratch, &value)) {
            reply_null(call->reply);
            continue;
        }
        reply_bulk(call->reply, value);
        if (changes && (changes->kind != HASH_PERSIST ||
                           (hash_get_expiry(&hash, field, &before) && before != EXPIRY_NEVER)))
            hash_change_one(&hash, field, changes);
    }
    if (changes && exists)
        hash_changes_end(call, &key, &hash, changes);
    else if (changes)
        free(changes->argv);
}

static void hash_hgetex(struct call *call)
{
    struct hash_args args;
    if (!hash_parse_args(call, 2, OF_HGETEX, &args))
        return;
    if (args.expiry == EXPIRY_NEVER && !args.persist) {
        hash_get_and_change(call, &args, NULL);
        return;
    }
    bool past = !args.persist && expire_is_past(call, args.expiry);
    struct hash_changes changes = hash_changes_begin(&args,
        past           ? HASH_DELETE
        : args.persist ? HASH_PERSIST
                       : HASH_EXPIRE,
        args.expiry);
    hash_get_and_change(call, &args, &changes);
}

static void hash_hgetdel(struct call *call)
{
    struct hash_args args;
    if (!hash_parse_only_fields(call, &args))
        return;
    struct hash_changes changes = hash_changes_begin(&args, HASH_DELETE, EXPIRY_NEVER);
    hash_get_and_change(call, &args, &changes);
}

/* ---- HSETEX ---- */

/* Whether all fields exist (FXX), or none does (FNX). */
static bool hash_fields_fulfil(
    struct call *call, const struct key *key, const struct hash_args *args)
{
    bool wanted = args->conditions == HASH_FXX;
    for (int i = 0; args->conditions != HASH_ALWAYS && i < args->count; i++) {
        int64_t expiry;
        struct hash hash = {};
        if (key->entry)
            hash = hash_from_entry(call, key->entry);
        if ((key->entry && hash_get_expiry(&hash, call->argv[args->first + 2 * i], &expiry)) !=
            wanted)
            return false;
    }
    return true;
}

/* Journals what was set: as HSET, which every server understands, unless it matters when the fields
 * expire. */
static void hash_journal_set(struct call *call, const struct hash_args *args)
{
    enum { WORDS = 6 };
    int pairs = 2 * args->count, used = 0;
    char when[NUMBER_TEXT_MAX], digits[NUMBER_TEXT_MAX];
    struct bytes *argv = memory_alloc((size_t)(WORDS + pairs) * sizeof(*argv));
    bool plain = args->expiry == EXPIRY_NEVER && !args->keep_ttl;
    argv[used++] = plain ? BYTES("HSET") : BYTES("HSETEX");
    argv[used++] = call->argv[1];
    if (args->keep_ttl) {
        argv[used++] = BYTES("KEEPTTL");
    } else if (!plain) {
        argv[used++] = BYTES("PXAT");
        argv[used++] = (struct bytes){ when, number_format(when, args->expiry) };
    }
    if (!plain) {
        argv[used++] = BYTES("FIELDS");
        argv[used++] = (struct bytes){ digits, number_format(digits, args->count) };
    }
    memcpy(argv + used, call->argv + args->first, (size_t)pairs * sizeof(*argv));
    call_effect(call, argv, used + pairs);
    free(argv);
}

/* Deletes the fields that exist, as setting them with a time in the past does. */
static void hash_delete_fields(struct call *call, struct key *key, const struct hash_args *args)
{
    int64_t expiry;
    struct hash_changes changes = hash_changes_begin(args, HASH_DELETE, EXPIRY_NEVER);
    struct hash hash = hash_begin_change(call, key);
    for (int i = 0; i < args->count; i++) {
        struct bytes field = call->argv[args->first + 2 * i];
        if (hash_get_expiry(&hash, field, &expiry))
            hash_change_one(&hash, field, &changes);
    }
    hash_changes_end(call, key, &hash, &changes);
}

static void hash_set_fields(struct call *call, struct key *key, const struct hash_args *args)
{
    for (int i = 0; args->keep_ttl && key->entry && i < args->count; i++)
        hash_bury_field(call, key, call->argv[args->first + 2 * i]);
    struct hash hash = hash_begin_change(call, key);
    for (int i = 0; i < args->count; i++) {
        const struct bytes *pair = &call->argv[args->first + 2 * i];
        int64_t expiry = args->expiry;
        if (args->keep_ttl)
            hash_get_expiry(&hash, pair[0], &expiry);
        hash_put_field(&hash, pair[0], pair[1], expiry);
    }
    hash_end_change(call, key, &hash);
    call_count_changes(call, (size_t)args->count);
    key_notify(call, key, NOTIFY_HASH, "hset");
    if (args->expiry != EXPIRY_NEVER)
        key_notify(call, key, NOTIFY_HASH, "hexpire");
    hash_journal_set(call, args);
}

static void hash_hsetex(struct call *call)
{
    struct key key;
    struct hash_args args;
    bool wrong;
    if (!hash_parse_args(call, 2, OF_HSETEX, &args))
        return;
    key_write_type(call, 1, TYPE_HASH, &key, &wrong);
    if (wrong)
        return;
    bool sets =
        !(key.entry ? args.if_new_key : args.if_old_key) && hash_fields_fulfil(call, &key, &args);
    bool past = args.expiry != EXPIRY_NEVER && expire_is_past(call, args.expiry);
    if (sets && !past)
        hash_set_fields(call, &key, &args);
    else if (sets && key.entry)
        hash_delete_fields(call, &key, &args);
    reply_integer(call->reply, sets);
}

/* ---- The table ---- */

enum { FAST_READ = CMD_READONLY | CMD_FAST, FAST_WRITE = CMD_WRITE | CMD_FAST };

static const struct command_arg field_args[] = { ARG("numfields", ARG_INTEGER),
    ARG_MANY("field", ARG_STRING), {} };
static const struct command_arg pair_args[] = { ARG("field", ARG_STRING), ARG("value", ARG_STRING),
    {} };
static const struct command_arg pairs_args[] = { ARG("numfields", ARG_INTEGER),
    { "data", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, pair_args }, {} };
static const struct command_arg condition_args[] = { TOKEN("nx", "NX"), TOKEN("xx", "XX"),
    TOKEN("gt", "GT"), TOKEN("lt", "LT"), {} };
static const struct command_arg hsetex_key_args[] = { TOKEN("nx", "NX"), TOKEN("xx", "XX"), {} };
static const struct command_arg hsetex_condition_args[] = { TOKEN("fnx", "FNX"),
    TOKEN("fxx", "FXX"), {} };
#define TIME_ARGS                                                                                  \
    WITH("seconds", ARG_INTEGER, "EX"), WITH("milliseconds", ARG_INTEGER, "PX"),                   \
        WITH("unix-time-seconds", ARG_UNIX_TIME, "EXAT"),                                          \
        WITH("unix-time-milliseconds", ARG_UNIX_TIME, "PXAT")
static const struct command_arg hgetex_time_args[] = { TIME_ARGS, TOKEN("persist", "PERSIST"), {} };
static const struct command_arg hsetex_time_args[] = { TIME_ARGS, TOKEN("keepttl", "KEEPTTL"), {} };
#define FIELDS_ARG { "fields", ARG_BLOCK, 0, "FIELDS", 0, NULL, field_args }

#define FIELDS_ROW(name, function, arity, command_flags, access, version, text, ...)               \
    { name, function, arity, command_flags, KEYS(ONE_KEY(access)), .group = "hash",                \
        .since = version, .complexity = "O(N) for N given fields", .summary = text, __VA_ARGS__ }
#define EXPIRE_ROW(name, function, text, time_name, time_type)                                     \
    FIELDS_ROW(name, function, -6, FAST_WRITE, KEY_RW | KEY_UPDATE, "7.4.0", text,                 \
        .args = ARGS(KEY_ARG, ARG(time_name, time_type),                                           \
            CHOICE("condition", ARG_OPTIONAL, condition_args), FIELDS_ARG))
#define TIME_ROW(name, function, text, ...)                                                        \
    FIELDS_ROW(name, function, -5, FAST_READ, KEY_RO | KEY_ACCESS, "7.4.0", text,                  \
        .args = ARGS(KEY_ARG, FIELDS_ARG), __VA_ARGS__)

const struct command hash_expire_commands[] = {
    EXPIRE_ROW("hexpire", hash_hexpire, "Sets the time to live of hash fields in seconds",
        "seconds", ARG_INTEGER),
    EXPIRE_ROW("hexpireat", hash_hexpireat,
        "Sets when hash fields expire, as a Unix time in seconds", "unix-time-seconds",
        ARG_UNIX_TIME),
    TIME_ROW("hexpiretime", hash_hexpiretime,
        "Returns when hash fields expire, as a Unix time in seconds", .tips = NULL),
    FIELDS_ROW("hgetdel", hash_hgetdel, -5, FAST_WRITE, KEY_RW | KEY_ACCESS | KEY_DELETE, "8.0.0",
        "Returns the values of fields and deletes them", .args = ARGS(KEY_ARG, FIELDS_ARG)),
    { "hgetex", hash_hgetex, -5, FAST_WRITE,
        KEYS({ KEY_BEGIN_INDEX, KEY_RW | KEY_ACCESS | KEY_UPDATE, 1, NULL, KEY_FIND_RANGE, 0, 1, 0,
            0, 0, "RW and UPDATE because it changes the TTL" }),
        .group = "hash", .since = "8.0.0", .complexity = "O(N) for N given fields",
        .summary = "Returns the values of fields and changes when they expire",
        .args = ARGS(KEY_ARG, CHOICE("expiration", ARG_OPTIONAL, hgetex_time_args), FIELDS_ARG) },
    FIELDS_ROW("hpersist", hash_hpersist, -5, FAST_WRITE, KEY_RW | KEY_UPDATE, "7.4.0",
        "Removes the expiry of hash fields", .args = ARGS(KEY_ARG, FIELDS_ARG)),
    EXPIRE_ROW("hpexpire", hash_hpexpire, "Sets the time to live of hash fields in milliseconds",
        "milliseconds", ARG_INTEGER),
    EXPIRE_ROW("hpexpireat", hash_hpexpireat,
        "Sets when hash fields expire, as a Unix time in milliseconds", "unix-time-milliseconds",
        ARG_UNIX_TIME),
    TIME_ROW("hpexpiretime", hash_hpexpiretime,
        "Returns when hash fields expire, as a Unix time in milliseconds", .tips = NULL),
    TIME_ROW("hpttl", hash_hpttl,
        "Returns the remaining time to live of hash fields in milliseconds",
        .tips = TIPS("nondeterministic_output")),
    FIELDS_ROW("hsetex", hash_hsetex, -6, FAST_WRITE | CMD_DENYOOM, KEY_RW | KEY_UPDATE, "8.0.0",
        "Sets hash fields and their expiry",
        .args = ARGS(KEY_ARG, CHOICE("key-condition", ARG_OPTIONAL, hsetex_key_args),
            CHOICE("condition", ARG_OPTIONAL, hsetex_condition_args),
            CHOICE("expiration", ARG_OPTIONAL, hsetex_time_args),
            { "fields", ARG_BLOCK, 0, "FIELDS", 0, NULL, pairs_args })),
    TIME_ROW("httl", hash_httl, "Returns the remaining time to live of hash fields in seconds",
        .tips = TIPS("nondeterministic_output")),
    {}
};
