/* XLEN, XRANGE and XSETID: the commands on single streams, without groups. XADD and XTRIM are in
 * stream_add.c, XDEL is in stream_delete.c, XREAD is in stream_read.c. */
#include "server/command/stream_key.h"
#include "server/request/command_rows.h"

/* ---- Reading ---- */

static void stream_xlen(struct call *call)
{
    struct key key;
    bool wrong, exists = key_read_type(call, 1, TYPE_STREAM, &key, &wrong);
    if (!wrong)
        reply_integer(call->reply, exists ? (int64_t)stream_from_entry(key.entry)->length : 0);
}

static void stream_run_range(struct call *call, bool backwards)
{
    struct key key;
    bool wrong;
    struct stream_id from, to;
    int64_t limit = -1;
    if (!stream_parse_interval_end(call, backwards ? 3 : 2, true, &from) ||
        !stream_parse_interval_end(call, backwards ? 2 : 3, false, &to))
        return;
    for (int i = 4; i < call->argc; i += 2) {
        if (!bytes_is(call->argv[i], "COUNT") || i + 1 == call->argc) {
            call_error_syntax(call);
            return;
        }
        if (!call_integer(call, i + 1, &limit))
            return;
        limit = limit < 0 ? 0 : limit;
    }
    bool exists = key_read_type(call, 1, TYPE_STREAM, &key, &wrong);
    if (wrong)
        return;
    if (!exists)
        reply_array(call->reply, 0);
    else if (limit == 0)
        reply_null_array(call->reply);
    else
        stream_reply_range(call, stream_from_entry(key.entry), from, to, backwards,
            limit < 0 ? 0 : (uint64_t)limit);
}

static void stream_xrange(struct call *call)
{
    stream_run_range(call, false);
}

static void stream_xrevrange(struct call *call)
{
    stream_run_range(call, true);
}

/* ---- XSETID ---- */

struct setid_args {
    struct stream_id last_id, max_deleted_id;
    int64_t entries_added; /* -1: not given */
};

static bool stream_xsetid_parse(struct call *call, struct setid_args *args)
{
    *args = (struct setid_args){ .entries_added = -1 };
    if (!stream_parse_id(call, 2, 0, &args->last_id))
        return false;
    for (int i = 3; i < call->argc; i += 2) {
        bool more = i + 1 < call->argc;
        if (more && bytes_is(call->argv[i], "ENTRIESADDED")) {
            if (!call_integer(call, i + 1, &args->entries_added))
                return false;
            if (args->entries_added < 0) {
                reply_error(call->reply, "entries_added must be positive");
                return false;
            }
        } else if (more && bytes_is(call->argv[i], "MAXDELETEDID")) {
            if (!stream_parse_id(call, i + 1, 0, &args->max_deleted_id))
                return false;
            if (stream_id_compare(args->last_id, args->max_deleted_id) < 0) {
                reply_error(call->reply, "The ID specified in XSETID is smaller than the provided "
                                         "max_deleted_entry_id");
                return false;
            }
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

/* Returns the error if the stream's entries contradict the arguments, else NULL. */
static const char *stream_xsetid_check(
    const struct call *call, const struct stream *stream, const struct setid_args *args)
{
    /* Redis 7.0 allows this, so its replication stream and its files may have it. */
    if (call_from_client(call) && stream_id_compare(args->last_id, stream->max_deleted_id) < 0)
        return "The ID specified in XSETID is smaller than current max_deleted_entry_id";
    if (stream->length > 0 && stream_id_compare(stream_edge(stream, false), args->last_id) > 0)
        return "The ID specified in XSETID is smaller than the target stream top item";
    if (stream->length > 0 && args->entries_added >= 0 &&
        stream->length > (uint64_t)args->entries_added)
        return "The entries_added specified in XSETID is smaller than the target stream length";
    return NULL;
}

static void stream_xsetid(struct call *call)
{
    struct setid_args args;
    struct key key;
    bool wrong;
    if (!stream_xsetid_parse(call, &args))
        return;
    if (!key_write_type(call, 1, TYPE_STREAM, &key, &wrong)) {
        if (!wrong)
            reply_error(call->reply, "no such key");
        return;
    }
    const char *error = stream_xsetid_check(call, stream_from_entry(key.entry), &args);
    if (error) {
        reply_error(call->reply, "%s", error);
        return;
    }
    struct stream *stream = stream_key_begin_change(call, &key);
    stream->last_id = args.last_id;
    if (args.entries_added >= 0)
        stream->entries_added = (uint64_t)args.entries_added;
    if (!stream_id_is_zero(args.max_deleted_id))
        stream->max_deleted_id = args.max_deleted_id;
    reply_ok(call->reply);
    call_changed(call);
    key_notify(call, &key, NOTIFY_STREAM, "xsetid");
}

/* ---- The table ---- */

const struct command stream_commands[] = {
    { "xlen", stream_xlen, 2, CMD_READONLY | CMD_FAST, KEYS(ONE_KEY(KEY_RO)), .group = "stream",
        .since = "5.0.0", .complexity = "O(1)", .summary = "Counts the entries of a stream",
        .args = ARGS(KEY_ARG) },
    { "xrange", stream_xrange, -4, CMD_READONLY, keys_first_ro, .group = "stream", .since = "5.0.0",
        .complexity = "O(N) for N returned entries",
        .summary = "Returns the entries between two IDs",
        .history = HISTORY({ "6.2.0", "Either ID may be exclusive" }),
        .args = ARGS(KEY_ARG, ARG("start", ARG_STRING), ARG("end", ARG_STRING),
            OPTION("count", ARG_INTEGER, "COUNT", NULL)) },
    { "xrevrange", stream_xrevrange, -4, CMD_READONLY, keys_first_ro, .group = "stream",
        .since = "5.0.0", .complexity = "O(N) for N returned entries",
        .summary = "Returns the entries between two IDs, the latest first",
        .history = HISTORY({ "6.2.0", "Either ID may be exclusive" }),
        .args = ARGS(KEY_ARG, ARG("end", ARG_STRING), ARG("start", ARG_STRING),
            OPTION("count", ARG_INTEGER, "COUNT", NULL)) },
    { "xsetid", stream_xsetid, -3, CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        KEYS(ONE_KEY(KEY_RW | KEY_UPDATE)), .group = "stream", .since = "5.0.0",
        .complexity = "O(1)",
        .summary = "Sets the last ID and the counters of a stream, for replication and AOF files",
        .history = HISTORY({ "7.0.0", "New options `ENTRIESADDED` and `MAXDELETEDID`" }),
        .args = ARGS(KEY_ARG, ARG("last-id", ARG_STRING),
            OPTION("entries_added", ARG_INTEGER, "ENTRIESADDED", "7.0.0"),
            OPTION("max_deleted_entry_id", ARG_STRING, "MAXDELETEDID", "7.0.0")) },
    {}
};
