/* Ranges of sorted sets: by rank, by score, or by the bytes of the members. Each range is turned
 * into a span of ranks, which is then returned, counted, stored or removed. */
#include "server/command/zset_key.h"
#include "server/request/command_rows.h"

/* ---- Arguments ---- */

enum range_by { BY_ANY, BY_RANK, BY_SCORE, BY_MEMBER };
enum range_order { ORDER_ANY, ORDER_FORWARD, ORDER_REVERSE };

struct zset_range {
    int key; /* its argument; the two ends of the range follow */
    bool store;
    enum range_by by;
    enum range_order order;
    bool with_scores;
    int64_t offset, limit; /* LIMIT; limit below 0: all */
    int64_t start, stop;   /* BY_RANK */
    struct zset_score_range scores;
    struct zset_lex_range members;
};

static bool zset_range_parse_options(struct call *call, struct zset_range *range)
{
    for (int i = range->key + 3; i < call->argc; i++) {
        struct bytes word = call->argv[i];
        if (!range->store && bytes_is(word, "WITHSCORES")) {
            range->with_scores = true;
        } else if (bytes_is(word, "LIMIT") && call->argc - i > 2) {
            if (!call_integer(call, i + 1, &range->offset) ||
                !call_integer(call, i + 2, &range->limit))
                return false;
            i += 2;
        } else if (range->order == ORDER_ANY && bytes_is(word, "REV")) {
            range->order = ORDER_REVERSE;
        } else if (range->by == BY_ANY && bytes_is(word, "BYLEX")) {
            range->by = BY_MEMBER;
        } else if (range->by == BY_ANY && bytes_is(word, "BYSCORE")) {
            range->by = BY_SCORE;
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    if (range->order == ORDER_ANY)
        range->order = ORDER_FORWARD;
    if (range->by == BY_ANY)
        range->by = BY_RANK;
    if (range->limit != -1 && range->by == BY_RANK)
        reply_error(call->reply,
            "syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    else if (range->with_scores && range->by == BY_MEMBER)
        reply_error(
            call->reply, "syntax error, WITHSCORES not supported in combination with BYLEX");
    else
        return true;
    return false;
}

/* Reads the two ends. Reverse ranges of scores and of members begin with the maximum. */
static bool zset_range_parse_ends(struct call *call, struct zset_range *range)
{
    struct bytes first = call->argv[range->key + 1], second = call->argv[range->key + 2];
    bool swapped = range->order == ORDER_REVERSE;
    struct bytes min = swapped ? second : first, max = swapped ? first : second;
    if (range->by == BY_SCORE)
        return zset_parse_scores(call, min, max, &range->scores);
    if (range->by == BY_MEMBER)
        return zset_parse_members(call, min, max, &range->members);
    return call_integer(call, range->key + 1, &range->start) &&
           call_integer(call, range->key + 2, &range->stop);
}

/* ---- Spans ---- */

/* Negative numbers count from the end; `stop` is included. */
static struct zset_span zset_range_span_of_ranks(size_t count, int64_t start, int64_t stop)
{
    int64_t len = (int64_t)count;
    start = start < 0 ? start + len : start;
    stop = stop < 0 ? stop + len : stop;
    start = start < 0 ? 0 : start;
    stop = stop >= len ? len - 1 : stop;
    if (start > stop || start >= len)
        return (struct zset_span){ 0, 0 };
    return (struct zset_span){ (size_t)start, (size_t)stop + 1 };
}

/* LIMIT counts from the end at which the reply begins. A negative offset gives an empty range. */
static struct zset_span zset_range_limit_span(struct zset_span span, const struct zset_range *range)
{
    size_t count = span.end - span.first;
    if (range->offset < 0 || (uint64_t)range->offset >= count)
        return (struct zset_span){ 0, 0 };
    count -= (size_t)range->offset;
    if (range->limit >= 0 && (uint64_t)range->limit < count)
        count = (size_t)range->limit;
    if (range->order == ORDER_REVERSE) {
        span.end -= (size_t)range->offset;
        span.first = span.end - count;
    } else {
        span.first += (size_t)range->offset;
        span.end = span.first + count;
    }
    return span;
}

static struct zset_span zset_range_find_span(
    const struct zset *zset, const struct zset_range *range)
{
    bool reverse = range->order == ORDER_REVERSE;
    size_t count = zset_count(zset);
    if (range->by == BY_SCORE)
        return zset_range_limit_span(zset_span_of_scores(zset, &range->scores), range);
    if (range->by == BY_MEMBER)
        return zset_range_limit_span(zset_span_of_members(zset, &range->members, reverse), range);
    struct zset_span span = zset_range_span_of_ranks(count, range->start, range->stop);
    if (reverse && span.end > span.first)
        span = (struct zset_span){ count - span.end, count - span.first };
    return span;
}

/* ---- Replies ---- */

/* A large result is created in the large encoding, as redis-server does where it knows the size.
 * The difference is visible: the large encoding keeps a score of -0, a listpack makes it 0. */
static void zset_range_store(struct call *call, const struct zset *zset, struct zset_span span,
    const struct zset_range *range)
{
    struct zset_limits limits = zset_key_limits();
    bool large = range->by == BY_RANK && span.end - span.first > limits.entries;
    struct zset result = large ? zset_create_large() : zset_create(&limits, 0);
    struct zset_cursor cursor;
    struct zset_element element;
    double now;
    if (span.end > span.first) {
        zset_walk(zset, span.first, false, &cursor);
        for (size_t i = span.first; i < span.end && zset_next(&cursor, &element); i++)
            zset_add(&result, element.member, element.score, 0, &limits, &now);
    }
    zset_key_store_and_reply(call, 1, &result, "zrangestore");
}

static void zset_range_run(struct call *call, struct zset_range range)
{
    range.limit = -1;
    if (!zset_range_parse_options(call, &range) || !zset_range_parse_ends(call, &range))
        return;
    struct key key;
    bool wrong, exists = key_read_type(call, range.key, TYPE_ZSET, &key, &wrong);
    if (wrong)
        return;
    struct zset zset = { ENCODING_LISTPACK, NULL };
    struct zset_span span = { 0, 0 };
    if (exists) {
        zset = zset_from_entry(key.entry);
        span = zset_range_find_span(&zset, &range);
    }
    if (range.store)
        zset_range_store(call, &zset, span, &range);
    else
        zset_reply_span(call->reply, &zset, span, range.order == ORDER_REVERSE, range.with_scores);
}

static void zset_zrange(struct call *call)
{
    zset_range_run(call, (struct zset_range){ .key = 1 });
}

static void zset_zrangestore(struct call *call)
{
    zset_range_run(call, (struct zset_range){ .key = 2, .store = true });
}

static void zset_zrevrange(struct call *call)
{
    zset_range_run(call, (struct zset_range){ .key = 1, .by = BY_RANK, .order = ORDER_REVERSE });
}

static void zset_zrangebyscore(struct call *call)
{
    zset_range_run(call, (struct zset_range){ .key = 1, .by = BY_SCORE, .order = ORDER_FORWARD });
}

static void zset_zrevrangebyscore(struct call *call)
{
    zset_range_run(call, (struct zset_range){ .key = 1, .by = BY_SCORE, .order = ORDER_REVERSE });
}

static void zset_zrangebylex(struct call *call)
{
    zset_range_run(call, (struct zset_range){ .key = 1, .by = BY_MEMBER, .order = ORDER_FORWARD });
}

static void zset_zrevrangebylex(struct call *call)
{
    zset_range_run(call, (struct zset_range){ .key = 1, .by = BY_MEMBER, .order = ORDER_REVERSE });
}

/* ---- Counting ---- */

static void zset_range_count(struct call *call, enum range_by by)
{
    struct zset_range range = { .key = 1, .by = by, .order = ORDER_FORWARD, .limit = -1 };
    struct key key;
    bool wrong;
    if (!zset_range_parse_ends(call, &range))
        return;
    bool exists = key_read_type(call, 1, TYPE_ZSET, &key, &wrong);
    if (wrong)
        return;
    struct zset_span span = { 0, 0 };
    if (exists) {
        struct zset zset = zset_from_entry(key.entry);
        span = zset_range_find_span(&zset, &range);
    }
    reply_integer(call->reply, (int64_t)(span.end - span.first));
}

static void zset_zcount(struct call *call)
{
    zset_range_count(call, BY_SCORE);
}

static void zset_zlexcount(struct call *call)
{
    zset_range_count(call, BY_MEMBER);
}

/* ---- Removing ---- */

static void zset_range_remove(struct call *call, enum range_by by, const char *event)
{
    struct zset_range range = { .key = 1, .by = by, .order = ORDER_FORWARD, .limit = -1 };
    struct key key;
    bool wrong;
    if (!zset_range_parse_ends(call, &range))
        return;
    bool exists = key_write_type(call, 1, TYPE_ZSET, &key, &wrong);
    if (wrong)
        return;
    struct zset_span span = { 0, 0 };
    struct zset zset;
    if (exists) {
        zset = zset_from_entry(key.entry);
        span = zset_range_find_span(&zset, &range);
    }
    if (span.end > span.first) {
        zset = zset_key_begin_change(call, &key);
        zset_remove_span(&zset, span);
        zset_key_end_change(call, &key, &zset);
        call_count_changes(call, span.end - span.first);
        key_notify(call, &key, NOTIFY_ZSET, event);
        zset_key_delete_empty(call, &key);
    }
    reply_integer(call->reply, (int64_t)(span.end - span.first));
}

static void zset_zremrangebyrank(struct call *call)
{
    zset_range_remove(call, BY_RANK, "zremrangebyrank");
}

static void zset_zremrangebyscore(struct call *call)
{
    zset_range_remove(call, BY_SCORE, "zremrangebyscore");
}

static void zset_zremrangebylex(struct call *call)
{
    zset_range_remove(call, BY_MEMBER, "zremrangebylex");
}

/* ---- The table ---- */

static const struct command_arg sortby_args[] = { TOKEN("byscore", "BYSCORE"),
    TOKEN("bylex", "BYLEX"), {} };
static const struct command_arg offset_count_args[] = { ARG("offset", ARG_INTEGER),
    ARG("count", ARG_INTEGER), {} };

const struct command zset_range_commands[] = {
    { "zcount", zset_zcount, 4, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .since = "2.0.0",
        .complexity = "O(log(N)) with N members in the sorted set",
        .summary = "Counts the members with scores in a range",
        .args = ARGS(KEY_ARG, ARG("min", ARG_DOUBLE), ARG("max", ARG_DOUBLE)) },
    { "zlexcount", zset_zlexcount, 4, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .since = "2.8.9",
        .complexity = "O(log(N)) with N members in the sorted set",
        .summary = "Counts the members in a lexicographical range",
        .args = ARGS(KEY_ARG, ARG("min", ARG_STRING), ARG("max", ARG_STRING)) },
    { "zrange", zset_zrange, -4, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .since = "1.2.0",
        .complexity = "O(log(N)+M) for M returned members of N",
        .summary = "Returns a range of members, by rank, by score or in lexicographical order",
        .history = HISTORY({ "6.2.0", "New options `BYSCORE`, `BYLEX`, `REV` and `LIMIT`" }),
        .args = ARGS(KEY_ARG, ARG("start", ARG_STRING), ARG("stop", ARG_STRING),
            { "sortby", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "6.2.0", sortby_args },
            OPTION("rev", ARG_PURE_TOKEN, "REV", "6.2.0"),
            { "offset_count", ARG_BLOCK, ARG_OPTIONAL, "LIMIT", 0, "6.2.0", offset_count_args },
            OPTION("withscores", ARG_PURE_TOKEN, "WITHSCORES", NULL)) },
    { "zrangebylex", zset_zrangebylex, -4, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .since = "2.8.9",
        .complexity = "O(log(N)+M) for M returned members of N",
        .summary = "Returns the members in a lexicographical range",
        .args = ARGS(KEY_ARG, ARG("min", ARG_STRING), ARG("max", ARG_STRING),
            { "offset_count", ARG_BLOCK, ARG_OPTIONAL, "LIMIT", 0, NULL, offset_count_args }),
        .deprecated_since = "6.2.0", .replaced_by = "`ZRANGE` with the `BYLEX` argument" },
    { "zrangebyscore", zset_zrangebyscore, -4, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .since = "1.0.5",
        .complexity = "O(log(N)+M) for M returned members of N",
        .summary = "Returns the members with scores in a range",
        .history = HISTORY({ "2.0.0", "New option `WITHSCORES`" }),
        .args = ARGS(KEY_ARG, ARG("min", ARG_DOUBLE), ARG("max", ARG_DOUBLE),
            OPTION("withscores", ARG_PURE_TOKEN, "WITHSCORES", "2.0.0"),
            { "offset_count", ARG_BLOCK, ARG_OPTIONAL, "LIMIT", 0, NULL, offset_count_args }),
        .deprecated_since = "6.2.0", .replaced_by = "`ZRANGE` with the `BYSCORE` argument" },
    { "zrangestore", zset_zrangestore, -5, CMD_WRITE | CMD_DENYOOM,
        KEYS(ONE_KEY(KEY_OW | KEY_UPDATE), KEYS_AT(2, KEY_RO | KEY_ACCESS, 0)),
        .group = "sorted-set", .since = "6.2.0",
        .complexity = "O(log(N)+M) for M stored members of N",
        .summary = "Copies a range of members to another key",
        .args = ARGS({ "dst", ARG_KEY, 0, NULL, 0, NULL, NULL },
            { "src", ARG_KEY, 0, NULL, 1, NULL, NULL }, ARG("min", ARG_STRING),
            ARG("max", ARG_STRING), CHOICE("sortby", ARG_OPTIONAL, sortby_args),
            OPTION("rev", ARG_PURE_TOKEN, "REV", NULL),
            { "offset_count", ARG_BLOCK, ARG_OPTIONAL, "LIMIT", 0, NULL, offset_count_args }) },
    { "zremrangebylex", zset_zremrangebylex, 4, CMD_WRITE, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)),
        .group = "sorted-set", .since = "2.8.9",
        .complexity = "O(M*log(N)) for M removed members of N",
        .summary = "Removes the members in a lexicographical range",
        .args = ARGS(KEY_ARG, ARG("min", ARG_STRING), ARG("max", ARG_STRING)) },
    { "zremrangebyrank", zset_zremrangebyrank, 4, CMD_WRITE, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)),
        .group = "sorted-set", .since = "2.0.0",
        .complexity = "O(M*log(N)) for M removed members of N",
        .summary = "Removes the members with ranks in a range",
        .args = ARGS(KEY_ARG, ARG("start", ARG_INTEGER), ARG("stop", ARG_INTEGER)) },
    { "zremrangebyscore", zset_zremrangebyscore, 4, CMD_WRITE, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)),
        .group = "sorted-set", .since = "1.2.0",
        .complexity = "O(M*log(N)) for M removed members of N",
        .summary = "Removes the members with scores in a range",
        .args = ARGS(KEY_ARG, ARG("min", ARG_DOUBLE), ARG("max", ARG_DOUBLE)) },
    { "zrevrange", zset_zrevrange, -4, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .since = "1.2.0",
        .complexity = "O(log(N)+M) for M returned members of N",
        .summary = "Returns a range of members by rank, the highest scores first",
        .args = ARGS(KEY_ARG, ARG("start", ARG_INTEGER), ARG("stop", ARG_INTEGER),
            OPTION("withscores", ARG_PURE_TOKEN, "WITHSCORES", NULL)),
        .deprecated_since = "6.2.0", .replaced_by = "`ZRANGE` with the `REV` argument" },
    { "zrevrangebylex", zset_zrevrangebylex, -4, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .since = "2.8.9",
        .complexity = "O(log(N)+M) for M returned members of N",
        .summary = "Returns the members in a lexicographical range, the last one first",
        .args = ARGS(KEY_ARG, ARG("max", ARG_STRING), ARG("min", ARG_STRING),
            { "offset_count", ARG_BLOCK, ARG_OPTIONAL, "LIMIT", 0, NULL, offset_count_args }),
        .deprecated_since = "6.2.0",
        .replaced_by = "`ZRANGE` with the `REV` and `BYLEX` arguments" },
    { "zrevrangebyscore", zset_zrevrangebyscore, -4, CMD_READONLY,
        KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)), .group = "sorted-set", .since = "2.2.0",
        .complexity = "O(log(N)+M) for M returned members of N",
        .summary = "Returns the members with scores in a range, the highest scores first",
        .history = HISTORY({ "2.1.6", "`min` and `max` may be exclusive" }),
        .args = ARGS(KEY_ARG, ARG("max", ARG_DOUBLE), ARG("min", ARG_DOUBLE),
            OPTION("withscores", ARG_PURE_TOKEN, "WITHSCORES", NULL),
            { "offset_count", ARG_BLOCK, ARG_OPTIONAL, "LIMIT", 0, NULL, offset_count_args }),
        .deprecated_since = "6.2.0",
        .replaced_by = "`ZRANGE` with the `REV` and `BYSCORE` arguments" },
    {}
};
