/* ZPOPMIN, ZPOPMAX and ZMPOP, and their blocking forms BZPOPMIN, BZPOPMAX and BZMPOP. */
#include "server/command/count_args.h"
#include "server/command/zset_key.h"
#include "server/dispatch/block.h"
#include "server/request/command_rows.h"

enum pop_end { POP_MIN, POP_MAX };

/* The forms of the reply. */
enum pop_form {
    POP_FLAT,  /* member, score, member, score ... */
    POP_PAIRS, /* (member, score) ... */
    POP_KEYED, /* key, member, score */
    POP_MANY,  /* key, ((member, score) ...) */
};

static void zset_pop_reply_header(
    struct call *call, enum pop_form form, struct bytes key, size_t count)
{
    if (form == POP_FLAT || form == POP_PAIRS) {
        reply_array(call->reply, form == POP_FLAT ? count * 2 : count);
        return;
    }
    reply_array(call->reply, form == POP_KEYED ? 3 : 2);
    reply_bulk(call->reply, key);
    if (form == POP_MANY)
        reply_array(call->reply, count);
}

/* Removes up to `wanted` members from the existing key and replies with them. Returns how many
 * there were. */
static size_t zset_pop_members(
    struct call *call, struct key *key, enum pop_end end, size_t wanted, enum pop_form form)
{
    struct zset zset = zset_key_begin_change(call, key);
    size_t total = zset_count(&zset), count = wanted < total ? wanted : total;
    struct zset_cursor cursor;
    struct zset_element element;
    zset_pop_reply_header(call, form, key->name, count);
    zset_walk(&zset, end == POP_MIN ? 0 : total - 1, end == POP_MAX, &cursor);
    for (size_t i = 0; i < count && zset_next(&cursor, &element); i++) {
        if (form == POP_PAIRS || form == POP_MANY)
            reply_array(call->reply, 2);
        reply_bulk(call->reply, element.member);
        reply_double(call->reply, element.score);
    }
    struct zset_span span = { 0, count };
    if (end == POP_MAX)
        span = (struct zset_span){ total - count, total };
    zset_remove_span(&zset, span);
    zset_key_end_change(call, key, &zset);
    call_count_changes(call, count);
    key_notify(call, key, NOTIFY_ZSET, end == POP_MIN ? "zpopmin" : "zpopmax");
    zset_key_delete_empty(call, key);
    return count;
}

/* ---- ZPOPMIN, ZPOPMAX ---- */

static void zset_pop_run(struct call *call, enum pop_end end)
{
    int64_t count = 1;
    bool nested = call->argc == 3 && call->reply->protocol == 3;
    if (call->argc > 3) {
        call_error_syntax(call);
        return;
    }
    if (call->argc == 3 &&
        !count_parse(call, 2, 0, "value is out of range, must be positive", &count))
        return;
    struct key key;
    bool wrong, exists = key_write_type(call, 1, TYPE_ZSET, &key, &wrong);
    if (wrong)
        return;
    if (exists && count > 0)
        zset_pop_members(call, &key, end, (size_t)count, nested ? POP_PAIRS : POP_FLAT);
    else
        reply_array(call->reply, 0);
}

static void zset_zpopmin(struct call *call)
{
    zset_pop_run(call, POP_MIN);
}

static void zset_zpopmax(struct call *call)
{
    zset_pop_run(call, POP_MAX);
}

/* ---- ZMPOP ---- */

/* ZMPOP and the blocking commands are journaled as ZPOPMIN or ZPOPMAX of the key they used. */
static void zset_pop_effect(
    struct call *call, const struct key *key, enum pop_end end, size_t count, bool counted)
{
    char digits[NUMBER_TEXT_MAX];
    struct bytes argv[] = { end == POP_MIN ? BYTES("ZPOPMIN") : BYTES("ZPOPMAX"), key->name,
        { digits, number_format(digits, (int64_t)count) } };
    call_effect(call, argv, counted ? 3 : 2);
}

/* Pops from the first key that exists. False: there is none, or (*wrong) the error is in the
 * reply. */
static bool zset_pop_first_key(struct call *call, const struct count_pop_args *args, bool *wrong)
{
    struct key key;
    if (!block_find_any(call, args->first_key, args->key_count, TYPE_ZSET, &key, wrong))
        return false;
    enum pop_end end = args->from_end ? POP_MAX : POP_MIN;
    size_t count = zset_pop_members(call, &key, end, (size_t)args->count, POP_MANY);
    zset_pop_effect(call, &key, end, count, true);
    return true;
}

static void zset_zmpop(struct call *call)
{
    struct count_pop_args args;
    bool wrong;
    if (count_parse_pop(call, 1, "MIN", "MAX", &args) && !zset_pop_first_key(call, &args, &wrong) &&
        !wrong)
        reply_null_array(call->reply);
}

/* ---- Blocking commands ---- */

static void zset_pop_or_block(struct call *call, enum pop_end end)
{
    struct key key;
    bool wrong;
    int64_t timeout_ms;
    int keys = call->argc - 2;
    if (!block_timeout_seconds(call, call->argc - 1, &timeout_ms))
        return;
    if (block_find_any(call, 1, keys, TYPE_ZSET, &key, &wrong)) {
        zset_pop_members(call, &key, end, 1, POP_KEYED);
        zset_pop_effect(call, &key, end, 1, false);
    } else if (!wrong) {
        block_on_any(call, 1, keys, TYPE_ZSET, timeout_ms);
    }
}

static void zset_bzpopmin(struct call *call)
{
    zset_pop_or_block(call, POP_MIN);
}

static void zset_bzpopmax(struct call *call)
{
    zset_pop_or_block(call, POP_MAX);
}

static void zset_bzmpop(struct call *call)
{
    struct count_pop_args args;
    int64_t timeout_ms;
    bool wrong;
    if (!block_timeout_seconds(call, 1, &timeout_ms) ||
        !count_parse_pop(call, 2, "MIN", "MAX", &args))
        return;
    if (!zset_pop_first_key(call, &args, &wrong) && !wrong)
        block_on_any(call, args.first_key, args.key_count, TYPE_ZSET, timeout_ms);
}

/* ---- The table ---- */

enum { POP_ACCESS = KEY_RW | KEY_ACCESS | KEY_DELETE };

static const struct command_arg where_args[] = { TOKEN("min", "MIN"), TOKEN("max", "MAX"), {} };

#define BLOCKING_POP_ROW(name, function, text)                                                     \
    { name, function, -3, CMD_WRITE | CMD_BLOCKING | CMD_FAST, KEYS(KEYS_AT(1, POP_ACCESS, -2)),   \
        .group = "sorted-set", .since = "5.0.0",                                                   \
        .complexity = "O(K+log(N)) for K given keys and N members", .summary = text,               \
        .history = HISTORY({ "6.0.0", "`timeout` may be fractional" }),                            \
        .args = ARGS(ARG_MANY("key", ARG_KEY), ARG("timeout", ARG_DOUBLE)) }
#define POP_ROW(name, function, text)                                                              \
    { name, function, -2, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(POP_ACCESS)), .group = "sorted-set",  \
        .since = "5.0.0", .complexity = "O(M*log(N)) for M removed members of N", .summary = text, \
        .args = ARGS(KEY_ARG, OPTION("count", ARG_INTEGER, NULL, NULL)) }

const struct command zset_pop_commands[] = {
    { "bzmpop", zset_bzmpop, -5, CMD_WRITE | CMD_BLOCKING | CMD_MOVABLE_KEYS,
        KEYS(COUNTED_KEYS(2, POP_ACCESS)), .group = "sorted-set", .since = "7.0.0",
        .complexity = "O(K+M*log(N)) for K given keys and M removed members of N",
        .summary = "Pops members from the first key that exists, from either end, or waits for one",
        .args = ARGS(ARG("timeout", ARG_DOUBLE), COUNTED_KEY_ARGS, CHOICE("where", 0, where_args),
            OPTION("count", ARG_INTEGER, "COUNT", NULL)) },
    BLOCKING_POP_ROW("bzpopmax", zset_bzpopmax,
        "Pops the member with the highest score from the first key that exists, or waits"),
    BLOCKING_POP_ROW("bzpopmin", zset_bzpopmin,
        "Pops the member with the lowest score from the first key that exists, or waits"),
    { "zmpop", zset_zmpop, -4, CMD_WRITE | CMD_MOVABLE_KEYS, KEYS(COUNTED_KEYS(1, POP_ACCESS)),
        .group = "sorted-set", .since = "7.0.0",
        .complexity = "O(K+M*log(N)) for K given keys and M removed members of N",
        .summary = "Pops members from the first key that exists, from either end",
        .args = ARGS(COUNTED_KEY_ARGS, CHOICE("where", 0, where_args),
            OPTION("count", ARG_INTEGER, "COUNT", NULL)) },
    POP_ROW(
        "zpopmax", zset_zpopmax, "Removes the members with the highest scores, and returns them"),
    POP_ROW(
        "zpopmin", zset_zpopmin, "Removes the members with the lowest scores, and returns them"),
    {}
};
