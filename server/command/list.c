/* The commands on single lists, except for popping (list_pop.c). Moves are in list_move.c. */
#include "server/command/count_args.h"
#include "server/command/list_key.h"
#include "server/dispatch/watch.h"
#include "server/pubsub/tracking.h"
#include "server/request/command_rows.h"

#include "common/number.h"

/* ---- Pushing ---- */

static void list_run_push(struct call *call, enum list_end end, bool only_if_there)
{
    struct key key;
    bool wrong;
    if (!key_write_type(call, 1, TYPE_LIST, &key, &wrong) && (wrong || only_if_there)) {
        if (!wrong)
            reply_integer(call->reply, 0);
        return;
    }
    list_key_push(call, &key, end, call->argv + 2, call->argc - 2);
    reply_integer(call->reply, (int64_t)list_from_entry(key.entry)->count);
    call_count_changes(call, (size_t)call->argc - 2);
    list_key_notify_push(call, &key, end);
}

static void list_lpush(struct call *call)
{
    list_run_push(call, LIST_HEAD, false);
}

static void list_rpush(struct call *call)
{
    list_run_push(call, LIST_TAIL, false);
}

static void list_lpushx(struct call *call)
{
    list_run_push(call, LIST_HEAD, true);
}

static void list_rpushx(struct call *call)
{
    list_run_push(call, LIST_TAIL, true);
}

/* ---- Reading ---- */

static void list_llen(struct call *call)
{
    struct key key;
    bool wrong;
    if (key_read_type(call, 1, TYPE_LIST, &key, &wrong))
        reply_integer(call->reply, (int64_t)list_from_entry(key.entry)->count);
    else if (!wrong)
        reply_integer(call->reply, 0);
}

static void list_lindex(struct call *call)
{
    struct key key;
    bool wrong;
    int64_t index;
    if (!key_read_type(call, 1, TYPE_LIST, &key, &wrong)) {
        if (!wrong)
            reply_null(call->reply);
        return;
    }
    if (!call_integer(call, 2, &index))
        return;
    struct list_cursor cursor;
    char scratch[NUMBER_TEXT_MAX];
    if (list_seek(&cursor, list_from_entry(key.entry), index))
        reply_bulk(call->reply, list_get(&cursor, scratch));
    else
        reply_null(call->reply);
    list_cursor_end(&cursor);
}

/* Turns `start` and `stop` (included) into the index of the first element and a count. Negative
 * numbers count from the end of the list, which has `count` elements. */
static size_t list_clip_range(int64_t start, int64_t stop, size_t count, size_t *from)
{
    int64_t len = (int64_t)count;
    if (start < 0)
        start = start + len < 0 ? 0 : start + len;
    if (stop < 0)
        stop += len;
    if (stop >= len)
        stop = len - 1;
    *from = (size_t)start;
    return start > stop || start >= len ? 0 : (size_t)(stop - start) + 1;
}

static void list_lrange(struct call *call)
{
    struct key key;
    bool wrong;
    int64_t start, stop;
    if (!call_integer(call, 2, &start) || !call_integer(call, 3, &stop))
        return;
    if (!key_read_type(call, 1, TYPE_LIST, &key, &wrong)) {
        if (!wrong)
            reply_array(call->reply, 0);
        return;
    }
    size_t from, count = list_clip_range(start, stop, list_from_entry(key.entry)->count, &from);
    list_key_reply_range(call, list_from_entry(key.entry), from, count, 1);
}

/* ---- Changing ---- */

static void list_lset(struct call *call)
{
    struct key key;
    bool wrong;
    int64_t index;
    if (!key_write_type(call, 1, TYPE_LIST, &key, &wrong)) {
        if (!wrong)
            reply_error(call->reply, "no such key");
        return;
    }
    if (!call_integer(call, 2, &index))
        return;
    int64_t count = (int64_t)list_from_entry(key.entry)->count;
    /* For a small list, Redis 8 and Valkey 9 use only the lower 32 bits of the index. */
    if ((index >= count || index < -count) && !call_from_client(call))
        index = (int32_t)index;
    if (index >= count || index < -count) {
        reply_error(call->reply, "index out of range");
        return;
    }
    list_replace(list_key_begin_change(call, &key), (size_t)(index < 0 ? index + count : index),
        call->argv[3]);
    key_did_change(call, &key);
    reply_ok(call->reply);
    key_notify(call, &key, NOTIFY_LIST, "lset");
}

/* Finds the element that equals the value and is nearest to that end. */
static bool list_find_value(
    const struct list *list, struct bytes value, enum list_end from, size_t *index)
{
    struct list_cursor cursor;
    bool valid = list_seek(&cursor, list, from == LIST_HEAD ? 0 : -1);
    while (valid && !list_is(&cursor, value))
        valid = from == LIST_HEAD ? list_next(&cursor) : list_previous(&cursor);
    *index = cursor.index;
    list_cursor_end(&cursor);
    return valid;
}

static void list_linsert(struct call *call)
{
    struct key key;
    bool wrong, after = bytes_is(call->argv[2], "AFTER");
    size_t index;
    if (!after && !bytes_is(call->argv[2], "BEFORE")) {
        call_error_syntax(call);
        return;
    }
    if (!key_write_type(call, 1, TYPE_LIST, &key, &wrong)) {
        if (!wrong)
            reply_integer(call->reply, 0);
        return;
    }
    if (!list_find_value(list_from_entry(key.entry), call->argv[3], LIST_HEAD, &index)) {
        reply_integer(call->reply, -1);
        return;
    }
    list_insert(list_key_begin_change(call, &key), index, after, call->argv[4]);
    key_did_change(call, &key);
    key_notify(call, &key, NOTIFY_LIST, "linsert");
    reply_integer(call->reply, (int64_t)list_from_entry(key.entry)->count);
}

static void list_lrem(struct call *call)
{
    struct key key;
    bool wrong;
    int64_t count;
    size_t removed = 0, index;
    if (!call_integer(call, 2, &count))
        return;
    if (!key_write_type(call, 1, TYPE_LIST, &key, &wrong)) {
        if (!wrong)
            reply_integer(call->reply, 0);
        return;
    }
    uint64_t most = count == 0 ? UINT64_MAX : count < 0 ? 0 - (uint64_t)count : (uint64_t)count;
    enum list_end from = count >= 0 ? LIST_HEAD : LIST_TAIL;
    if (list_find_value(list_from_entry(key.entry), call->argv[3], from, &index)) {
        struct list *list = list_key_begin_change(call, &key);
        removed = list_remove_equal(list, call->argv[3], most, from, index);
        call_count_changes(call, removed);
        list_key_end_removal(call, &key, "lrem");
    }
    reply_integer(call->reply, (int64_t)removed);
}

/* As in redis-server, an LTRIM that removes nothing still touches WATCH and client-side caching. It
 * is not journaled. */
static void list_ltrim(struct call *call)
{
    struct key key;
    bool wrong;
    int64_t start, stop;
    if (!call_integer(call, 2, &start) || !call_integer(call, 3, &stop))
        return;
    if (!key_write_type(call, 1, TYPE_LIST, &key, &wrong)) {
        if (!wrong)
            reply_ok(call->reply);
        return;
    }
    size_t before = list_from_entry(key.entry)->count, from;
    size_t count = list_clip_range(start, stop, before, &from);
    if (count == before) { /* no change, but redis-server and Valkey send the event */
        key_notify(call, &key, NOTIFY_LIST, "ltrim");
    } else {
        struct list *list = list_key_begin_change(call, &key);
        if (count == 0)
            from = 0;
        if (from + count < before)
            list_remove(list, from + count, before - from - count);
        if (from > 0)
            list_remove(list, 0, from);
        call_count_changes(call, before - count);
        list_key_end_removal(call, &key, "ltrim");
    }
    reply_ok(call->reply);
}

/* ---- LPOS ---- */

struct lpos_args {
    bool backwards;
    uint64_t rank;    /* the first match to return; 1: the first one */
    int64_t count;    /* -1: one match, not as an array; 0: all matches */
    uint64_t max_len; /* elements to compare */
};

static bool list_parse_lpos_rank(struct call *call, int index, struct lpos_args *args)
{
    int64_t rank;
    if (!call_integer(call, index, &rank))
        return false;
    if (rank == 0) {
        reply_error(call->reply,
            "RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use "
            "negative to start from the end of the list");
        return false;
    }
    if (rank == INT64_MIN) {
        reply_error(call->reply, "value is out of range, value must between -9223372036854775807 "
                                 "and 9223372036854775807");
        return false;
    }
    args->backwards = rank < 0;
    args->rank = (uint64_t)(rank < 0 ? -rank : rank);
    return true;
}

static bool list_parse_lpos(struct call *call, struct lpos_args *args)
{
    *args = (struct lpos_args){ .rank = 1, .count = -1, .max_len = UINT64_MAX };
    for (int i = 3; i < call->argc; i += 2) {
        struct bytes word = call->argv[i];
        int64_t len;
        if (i + 1 == call->argc) {
            call_error_syntax(call);
            return false;
        }
        if (bytes_is(word, "RANK")) {
            if (!list_parse_lpos_rank(call, i + 1, args))
                return false;
        } else if (bytes_is(word, "COUNT")) {
            if (!count_parse(call, i + 1, 0, "COUNT can't be negative", &args->count))
                return false;
        } else if (bytes_is(word, "MAXLEN")) {
            if (!count_parse(call, i + 1, 0, "MAXLEN can't be negative", &len))
                return false;
            args->max_len = len == 0 ? UINT64_MAX : (uint64_t)len;
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

static void list_lpos(struct call *call)
{
    struct key key;
    bool wrong;
    struct lpos_args args;
    if (!list_parse_lpos(call, &args))
        return;
    if (!key_read_type(call, 1, TYPE_LIST, &key, &wrong)) {
        if (!wrong && args.count >= 0)
            reply_array(call->reply, 0);
        else if (!wrong)
            reply_null(call->reply);
        return;
    }
    struct reply_mark mark = reply_deferred(call->reply);
    uint64_t wanted = args.count > 0 ? (uint64_t)args.count : args.count < 0 ? 1 : UINT64_MAX;
    uint64_t matches = 0, found = 0;
    struct list_cursor cursor;
    bool valid = list_seek(&cursor, list_from_entry(key.entry), args.backwards ? -1 : 0);
    for (uint64_t seen = 0; valid && seen < args.max_len && found < wanted; seen++) {
        if (list_is(&cursor, call->argv[2]) && ++matches >= args.rank) {
            reply_integer(call->reply, (int64_t)cursor.index);
            found++;
        }
        valid = args.backwards ? list_previous(&cursor) : list_next(&cursor);
    }
    list_cursor_end(&cursor);
    if (args.count >= 0)
        reply_deferred_array(call->reply, mark, found);
    else if (found == 0)
        reply_null(call->reply);
}

/* ---- The table ---- */

#define PUSH_ROW(name, run, version, several_since, text)                                          \
    { name, run, -3, CMD_WRITE | CMD_DENYOOM | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_INSERT)),       \
        .group = "list", .since = version, .complexity = "O(N) for N given elements",              \
        .summary = text, .args = ARGS(KEY_ARG, ARG_MANY("element", ARG_STRING)),                   \
        .history = HISTORY({ several_since, "Takes several elements" }) }

static const struct command_arg insert_args[] = { TOKEN("before", "BEFORE"),
    TOKEN("after", "AFTER"), {} };

const struct command list_commands[] = {
    { "lindex", list_lindex, 3, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)), .group = "list",
        .since = "1.0.0", .complexity = "O(log(N)) with N elements in the list",
        .summary = "Returns the element at an index",
        .args = ARGS(KEY_ARG, ARG("index", ARG_INTEGER)) },
    { "linsert", list_linsert, 5, CMD_WRITE | CMD_DENYOOM, KEYS(ONE_KEY(KEY_RW | KEY_INSERT)),
        .group = "list", .since = "2.2.0",
        .complexity = "O(N) with N elements before the one searched for",
        .summary = "Inserts an element next to another one",
        .args = ARGS(KEY_ARG, CHOICE("where", 0, insert_args), ARG("pivot", ARG_STRING),
            ARG("element", ARG_STRING)) },
    { "llen", list_llen, 2, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO)), .group = "list",
        .since = "1.0.0", .complexity = "O(1)", .summary = "Counts the elements of a list",
        .args = ARGS(KEY_ARG) },
    { "lpos", list_lpos, -3, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)), .group = "list",
        .since = "6.0.6", .complexity = "O(N) for N compared elements",
        .summary = "Finds elements by value and returns their indexes",
        .args = ARGS(KEY_ARG, ARG("element", ARG_STRING), OPTION("rank", ARG_INTEGER, "RANK", NULL),
            OPTION("num-matches", ARG_INTEGER, "COUNT", NULL),
            OPTION("len", ARG_INTEGER, "MAXLEN", NULL)) },
    PUSH_ROW("lpush", list_lpush, "1.0.0", "2.4.0", "Adds elements to the head of a list"),
    PUSH_ROW("lpushx", list_lpushx, "2.2.0", "4.0.0",
        "Adds elements to the head of a list, if it exists"),
    { "lrange", list_lrange, 4, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)), .group = "list",
        .since = "1.0.0", .complexity = "O(log(N)+M) for M returned elements of N",
        .summary = "Returns the elements between two indexes",
        .args = ARGS(KEY_ARG, ARG("start", ARG_INTEGER), ARG("stop", ARG_INTEGER)) },
    { "lrem", list_lrem, 4, CMD_WRITE, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)), .group = "list",
        .since = "1.0.0", .complexity = "O(N) with N elements in the list",
        .summary = "Removes elements that equal a value",
        .args = ARGS(KEY_ARG, ARG("count", ARG_INTEGER), ARG("element", ARG_STRING)) },
    { "lset", list_lset, 4, CMD_WRITE | CMD_DENYOOM, KEYS(ONE_KEY(KEY_RW | KEY_UPDATE)),
        .group = "list", .since = "1.0.0", .complexity = "O(log(N)) with N elements in the list",
        .summary = "Replaces the element at an index",
        .args = ARGS(KEY_ARG, ARG("index", ARG_INTEGER), ARG("element", ARG_STRING)) },
    { "ltrim", list_ltrim, 4, CMD_WRITE, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)), .group = "list",
        .since = "1.0.0", .complexity = "O(N) for N removed elements",
        .summary = "Keeps the elements between two indexes and removes all others",
        .args = ARGS(KEY_ARG, ARG("start", ARG_INTEGER), ARG("stop", ARG_INTEGER)) },
    PUSH_ROW("rpush", list_rpush, "1.0.0", "2.4.0", "Adds elements to the tail of a list"),
    PUSH_ROW("rpushx", list_rpushx, "2.2.0", "4.0.0",
        "Adds elements to the tail of a list, if it exists"),
    {}
};
