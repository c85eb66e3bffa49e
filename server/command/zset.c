/* The commands on single members of sorted sets: ZADD, ZINCRBY, ZREM, ZSCORE, ZRANK and the
 * like. */
#include "server/command/zset_key.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include <stdlib.h>

/* ---- ZADD ---- */

static bool zset_zadd_is_contradictory(struct call *call, unsigned conditions, int count)
{
    bool absent = conditions & ZSET_ABSENT, greater = conditions & ZSET_GREATER,
         less = conditions & ZSET_LESS;
    if (absent && conditions & ZSET_PRESENT)
        reply_error(call->reply, "XX and NX options at the same time are not compatible");
    else if ((greater && absent) || (less && absent) || (greater && less))
        reply_error(call->reply, "GT, LT, and/or NX options at the same time are not compatible");
    else if (conditions & ZSET_BY && count > 1)
        reply_error(call->reply, "INCR option supports a single increment-element pair");
    else
        return false;
    return true;
}

/* Reads one of the options of ZADD. False: the word is none of them. */
static bool zset_zadd_parse_option(struct bytes word, struct zset_addition *addition)
{
    static const struct {
        const char *word;
        unsigned condition;
    } words[] = { { "NX", ZSET_ABSENT }, { "XX", ZSET_PRESENT }, { "GT", ZSET_GREATER },
        { "LT", ZSET_LESS }, { "INCR", ZSET_BY }, { "CH", 0 } };
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (bytes_is(word, words[i].word)) {
            addition->conditions |= words[i].condition;
            addition->changes |= words[i].condition == 0;
            return true;
        }
    }
    return false;
}

/* Adds the pairs of score and member that begin at argv[first]. All scores are read before anything
 * changes. */
static void zset_add_pairs(struct call *call, struct zset_addition *addition, int first)
{
    enum { LOCAL_MAX = 32 }; /* more scores need an allocation */
    double local[LOCAL_MAX];
    double *scores = addition->count <= LOCAL_MAX
                         ? local
                         : memory_alloc((size_t)addition->count * sizeof(*scores));
    bool ok = true;
    for (int i = 0; i < addition->count && ok; i++)
        ok = zset_parse_double(call, call->argv[first + i * 2], NULL, &scores[i]);
    if (ok) {
        addition->scores = scores;
        addition->members = &call->argv[first + 1];
        addition->stride = 2;
        zset_key_add(call, addition);
    }
    if (scores != local)
        free(scores);
}

static void zset_zadd(struct call *call)
{
    struct zset_addition addition = {};
    int first = 2;
    while (first < call->argc && zset_zadd_parse_option(call->argv[first], &addition))
        first++;
    addition.count = (call->argc - first) / 2;
    if (addition.count == 0 || (call->argc - first) % 2)
        call_error_syntax(call);
    else if (!zset_zadd_is_contradictory(call, addition.conditions, addition.count))
        zset_add_pairs(call, &addition, first);
}

static void zset_zincrby(struct call *call)
{
    struct zset_addition addition = { .conditions = ZSET_BY, .count = 1 };
    zset_add_pairs(call, &addition, 2);
}

/* ---- ZREM ---- */

static void zset_zrem(struct call *call)
{
    struct key key;
    bool wrong;
    if (!key_write_type(call, 1, TYPE_ZSET, &key, &wrong)) {
        if (!wrong)
            reply_integer(call->reply, 0);
        return;
    }
    struct zset zset = zset_key_begin_change(call, &key);
    int64_t removed = 0;
    for (int i = 2; i < call->argc && zset_count(&zset) > 0; i++)
        removed += zset_remove(&zset, call->argv[i]);
    entry_set_value(key.entry, zset.value);
    if (removed > 0) {
        key_did_change(call, &key);
        call_count_changes(call, (size_t)removed);
        key_notify(call, &key, NOTIFY_ZSET, "zrem");
        zset_key_delete_empty(call, &key);
    }
    reply_integer(call->reply, removed);
}

/* ---- Reading ---- */

static void zset_zcard(struct call *call)
{
    struct key key;
    bool wrong, exists = key_read_type(call, 1, TYPE_ZSET, &key, &wrong);
    if (wrong)
        return;
    size_t count = 0;
    if (exists) {
        struct zset zset = zset_from_entry(key.entry);
        count = zset_count(&zset);
    }
    reply_integer(call->reply, (int64_t)count);
}

/* entry NULL: the key does not exist. */
static void zset_reply_score(struct call *call, const struct entry *entry, struct bytes member)
{
    double score;
    struct zset zset = {};
    if (entry)
        zset = zset_from_entry(entry);
    if (entry && zset_score(&zset, member, &score))
        reply_double(call->reply, score);
    else
        reply_null(call->reply);
}

static void zset_zscore(struct call *call)
{
    struct key key;
    bool wrong;
    key_read_type(call, 1, TYPE_ZSET, &key, &wrong);
    if (!wrong)
        zset_reply_score(call, key.entry, call->argv[2]);
}

static void zset_zmscore(struct call *call)
{
    struct key key;
    bool wrong;
    key_read_type(call, 1, TYPE_ZSET, &key, &wrong);
    if (wrong)
        return;
    reply_array(call->reply, (size_t)call->argc - 2);
    for (int i = 2; i < call->argc; i++)
        zset_reply_score(call, key.entry, call->argv[i]);
}

static void zset_reply_rank(struct call *call, bool reverse)
{
    if (call->argc > 4) {
        call_error_arity(call);
        return;
    }
    bool with_score = call->argc == 4;
    if (with_score && !bytes_is(call->argv[3], "WITHSCORE")) {
        call_error_syntax(call);
        return;
    }
    struct key key;
    bool wrong, found = key_read_type(call, 1, TYPE_ZSET, &key, &wrong);
    size_t before = 0, count = 0;
    double score = 0;
    if (wrong)
        return;
    if (found) {
        struct zset zset = zset_from_entry(key.entry);
        found = zset_rank(&zset, call->argv[2], &before, &score);
        count = zset_count(&zset);
    }
    if (!found) {
        if (with_score)
            reply_null_array(call->reply);
        else
            reply_null(call->reply);
        return;
    }
    if (with_score)
        reply_array(call->reply, 2);
    reply_integer(call->reply, (int64_t)(reverse ? count - 1 - before : before));
    if (with_score)
        reply_double(call->reply, score);
}

static void zset_zrank(struct call *call)
{
    zset_reply_rank(call, false);
}

static void zset_zrevrank(struct call *call)
{
    zset_reply_rank(call, true);
}

/* ---- The table ---- */

static const struct command_arg condition_args[] = { TOKEN("nx", "NX"), TOKEN("xx", "XX"), {} };
static const struct command_arg comparison_args[] = { TOKEN("gt", "GT"), TOKEN("lt", "LT"), {} };
static const struct command_arg score_member_args[] = { ARG("score", ARG_DOUBLE),
    ARG("member", ARG_STRING), {} };

const struct command zset_commands[] = {
    { "zadd", zset_zadd, -4, CMD_WRITE | CMD_DENYOOM | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_UPDATE)),
        .group = "sorted-set", .member = 3, .since = "1.2.0",
        .complexity = "O(log(N)) for each member, with N members in the sorted set",
        .summary = "Adds members to a sorted set, or changes their scores",
        .history = HISTORY({ "2.4.0", "Takes several members" },
            { "3.0.2", "New options `NX`, `XX`, `CH` and `INCR`" },
            { "6.2.0", "New options `GT` and `LT`" }),
        .args = ARGS(KEY_ARG,
            { "condition", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "3.0.2", condition_args },
            { "comparison", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "6.2.0", comparison_args },
            OPTION("change", ARG_PURE_TOKEN, "CH", "3.0.2"),
            OPTION("increment", ARG_PURE_TOKEN, "INCR", "3.0.2"),
            { "score_member", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, score_member_args }) },
    { "zcard", zset_zcard, 2, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO)), .group = "sorted-set",
        .since = "1.2.0", .complexity = "O(1)", .summary = "Counts the members of a sorted set",
        .args = ARGS(KEY_ARG) },
    { "zincrby", zset_zincrby, 4, CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE)), .group = "sorted-set", .member = 3,
        .since = "1.2.0", .complexity = "O(log(N)) with N members in the sorted set",
        .summary = "Adds a number to the score of a member",
        .args = ARGS(KEY_ARG, ARG("increment", ARG_INTEGER), ARG("member", ARG_STRING)) },
    { "zmscore", zset_zmscore, -3, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .member = 2, .since = "6.2.0",
        .complexity = "O(N) for N given members",
        .summary = "Returns the scores of the given members",
        .args = ARGS(KEY_ARG, ARG_MANY("member", ARG_STRING)) },
    { "zrank", zset_zrank, -3, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .member = 2, .since = "2.0.0",
        .complexity = "O(log(N)) with N members in the sorted set",
        .summary = "Returns the rank of a member, counted from the lowest score",
        .args = ARGS(KEY_ARG, ARG("member", ARG_STRING)) },
    { "zrem", zset_zrem, -3, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)),
        .group = "sorted-set", .member = 2, .since = "1.2.0",
        .complexity = "O(M*log(N)) for M removed members of N",
        .summary = "Removes members from a sorted set",
        .history = HISTORY({ "2.4.0", "Takes several members" }),
        .args = ARGS(KEY_ARG, ARG_MANY("member", ARG_STRING)) },
    { "zrevrank", zset_zrevrank, -3, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .member = 2, .since = "2.0.0",
        .complexity = "O(log(N)) with N members in the sorted set",
        .summary = "Returns the rank of a member, counted from the highest score",
        .args = ARGS(KEY_ARG, ARG("member", ARG_STRING)) },
    { "zscore", zset_zscore, 3, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .member = 2, .since = "1.2.0", .complexity = "O(1)",
        .summary = "Returns the score of a member",
        .args = ARGS(KEY_ARG, ARG("member", ARG_STRING)) },
    {}
};
