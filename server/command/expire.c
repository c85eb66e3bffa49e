/* EXPIRE, TTL and their variants, and PERSIST. Each way to set an expiry time is journaled as
 * PEXPIREAT with the time itself, or, if the time is in the past, as the deletion that it
 * causes. */
#include "server/command/expire.h"

#include "server/dispatch/expire_cycle.h"
#include "server/dispatch/key.h"
#include "server/pubsub/notify.h"
#include "server/request/command_rows.h"
#include "server/request/condition.h"

#include "common/number.h"
#include <stdckdint.h>

enum expire_option { EXPIRE_NX = 1, EXPIRE_XX = 2, EXPIRE_GT = 4, EXPIRE_LT = 8 };

static bool expire_parse_options(struct call *call, unsigned *options)
{
    static const struct {
        const char *word;
        enum expire_option option;
    } words[] = { { "NX", EXPIRE_NX }, { "XX", EXPIRE_XX }, { "GT", EXPIRE_GT },
        { "LT", EXPIRE_LT } };
    enum { WORDS = sizeof(words) / sizeof(words[0]) };
    *options = 0;
    for (int i = 3; i < call->argc; i++) {
        size_t word = 0;
        while (word < WORDS && !bytes_is(call->argv[i], words[word].word))
            word++;
        if (word == WORDS) {
            reply_error(
                call->reply, "Unsupported option %.*s", (int)call->argv[i].len, call->argv[i].data);
            return false;
        }
        *options |= words[word].option;
    }
    if (*options & EXPIRE_NX && *options & ~(unsigned)EXPIRE_NX) {
        reply_error(
            call->reply, "ERR NX and XX, GT or LT options at the same time are not compatible");
        return false;
    }
    if (*options & EXPIRE_GT && *options & EXPIRE_LT) {
        reply_error(call->reply, "ERR GT and LT options at the same time are not compatible");
        return false;
    }
    return true;
}

/* Parses the expiry time into a Unix time in ms, which may be negative. unit: the ms in one unit of
 * the argument; base: the time that it counts from. */
static bool expire_parse_time(struct call *call, int64_t unit, int64_t base, int64_t *when)
{
    if (!call_integer(call, 2, when))
        return false;
    if (ckd_mul(when, *when, unit) || ckd_add(when, *when, base)) {
        reply_error(call->reply, "invalid expire time in '%s' command", call->entry->name);
        return false;
    }
    return true;
}

static bool expire_is_allowed(unsigned options, int64_t current, int64_t when)
{
    bool expires = current != ENTRY_NO_EXPIRY;
    if (options & EXPIRE_NX && expires)
        return false;
    if (options & EXPIRE_XX && !expires)
        return false;
    if (options & EXPIRE_GT && (!expires || when <= current))
        return false;
    return !(options & EXPIRE_LT) || !expires || when < current;
}

bool expire_is_past(const struct call *call, int64_t when)
{
    return when <= call->now && call_from_client(call) && !(condition_all() & CONDITION_REPLICA);
}

static void expire_set(struct call *call, int64_t unit, int64_t base)
{
    struct key key;
    unsigned options;
    int64_t when;
    if (!expire_parse_options(call, &options) || !expire_parse_time(call, unit, base, &when))
        return;
    if (!key_write(call, 1, &key) || !expire_is_allowed(options, entry_expiry(key.entry), when)) {
        reply_integer(call->reply, 0);
        return;
    }
    if (expire_is_past(call, when)) {
        counter_add(&call->executor->counters.expired_by_command, 1);
        key_delete(call, &key);
        key_notify(call, &key, NOTIFY_GENERIC, "del");
        reply_integer(call->reply, 1);
        call_effect(call, (struct bytes[]){ expire_cycle_command(), call->argv[1] }, 2);
    } else {
        if (when < 0)
            when = 0; /* a negative time could mean something else; 0 is in the past, too */
        key_set_expiry(call, &key, when);
        reply_integer(call->reply, 1);
        key_notify(call, &key, NOTIFY_GENERIC, "expire");
        char digits[NUMBER_TEXT_MAX];
        struct bytes time = { digits, number_format(digits, when) };
        call_effect(call, (struct bytes[]){ BYTES("PEXPIREAT"), call->argv[1], time }, 3);
    }
}

static void expire_command(struct call *call)
{
    expire_set(call, 1000, call->now);
}

static void expire_pexpire(struct call *call)
{
    expire_set(call, 1, call->now);
}

static void expire_expireat(struct call *call)
{
    expire_set(call, 1000, 0);
}

static void expire_pexpireat(struct call *call)
{
    expire_set(call, 1, 0);
}

static void expire_persist(struct call *call)
{
    struct key key;
    bool expires = key_write(call, 1, &key) && entry_expiry(key.entry) != ENTRY_NO_EXPIRY;
    if (expires) {
        key_set_expiry(call, &key, ENTRY_NO_EXPIRY);
        key_notify(call, &key, NOTIFY_GENERIC, "persist");
    }
    reply_integer(call->reply, expires);
}

/* ---- TTL and EXPIRETIME ---- */

/* Replies with the expiry time, counted from `base` and rounded to the unit (in ms); -2: the key
 * does not exist; -1: it does not expire. */
static void expire_reply_time(struct call *call, int64_t unit, int64_t base)
{
    struct key key;
    if (!key_look(call, 1, &key)) {
        reply_integer(call->reply, -2);
        return;
    }
    int64_t when = entry_expiry(key.entry);
    if (when == ENTRY_NO_EXPIRY) {
        reply_integer(call->reply, -1);
        return;
    }
    int64_t left = when > base ? when - base : 0;
    reply_integer(call->reply, left / unit + (left % unit * 2 >= unit));
}

static void expire_ttl(struct call *call)
{
    expire_reply_time(call, 1000, call->now);
}

static void expire_pttl(struct call *call)
{
    expire_reply_time(call, 1, call->now);
}

static void expire_expiretime(struct call *call)
{
    expire_reply_time(call, 1000, 0);
}

static void expire_pexpiretime(struct call *call)
{
    expire_reply_time(call, 1, 0);
}

/* ---- The table ---- */

enum { WRITE = CMD_WRITE | CMD_FAST, READ = CMD_READONLY | CMD_FAST };

static const struct command_arg condition_args[] = { TOKEN("nx", "NX"), TOKEN("xx", "XX"),
    TOKEN("gt", "GT"), TOKEN("lt", "LT"), {} };

#define EXPIRE_ROW(name, run, of, since_text, summary_text, time)                                  \
    { name, run, -3, WRITE, KEYS(ONE_KEY(KEY_RW | KEY_UPDATE)), .group = "generic",                \
        .since = since_text, .complexity = "O(1)", .summary = summary_text,                        \
        .history = HISTORY({ "7.0.0", "New options `NX`, `XX`, `GT` and `LT`" }),                  \
        .args = ARGS(KEY_ARG, ARG(time, of),                                                       \
            { "condition", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "7.0.0", condition_args }) }

const struct command expire_commands[] = { EXPIRE_ROW("expire", expire_command, ARG_INTEGER,
                                               "1.0.0", "Sets the time to live of a key in seconds",
                                               "seconds"),
    EXPIRE_ROW("expireat", expire_expireat, ARG_UNIX_TIME, "1.2.0",
        "Sets when a key expires, as a Unix time in seconds", "unix-time-seconds"),
    { "expiretime", expire_expiretime, 2, READ, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "generic", .since = "7.0.0", .complexity = "O(1)",
        .summary = "Returns when a key expires, as a Unix time in seconds", .args = ARGS(KEY_ARG) },
    { "persist", expire_persist, 2, WRITE, KEYS(ONE_KEY(KEY_RW | KEY_UPDATE)), .group = "generic",
        .since = "2.2.0", .complexity = "O(1)", .summary = "Removes the expiry time of a key",
        .args = ARGS(KEY_ARG) },
    EXPIRE_ROW("pexpire", expire_pexpire, ARG_INTEGER, "2.6.0",
        "Sets the time to live of a key in milliseconds", "milliseconds"),
    EXPIRE_ROW("pexpireat", expire_pexpireat, ARG_UNIX_TIME, "2.6.0",
        "Sets when a key expires, as a Unix time in milliseconds", "unix-time-milliseconds"),
    { "pexpiretime", expire_pexpiretime, 2, READ, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "generic", .since = "7.0.0", .complexity = "O(1)",
        .summary = "Returns when a key expires, as a Unix time in milliseconds",
        .args = ARGS(KEY_ARG) },
    { "pttl", expire_pttl, 2, READ, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)), .group = "generic",
        .since = "2.6.0", .complexity = "O(1)",
        .summary = "Returns the remaining time to live of a key in milliseconds",
        .tips = TIPS("nondeterministic_output"),
        .history = HISTORY({ "2.8.0", "Returns -2 if the key does not exist" }),
        .args = ARGS(KEY_ARG) },
    { "ttl", expire_ttl, 2, READ, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)), .group = "generic",
        .since = "1.0.0", .complexity = "O(1)",
        .summary = "Returns the remaining time to live of a key in seconds",
        .tips = TIPS("nondeterministic_output"),
        .history = HISTORY({ "2.8.0", "Returns -2 if the key does not exist" }),
        .args = ARGS(KEY_ARG) },
    {} };
