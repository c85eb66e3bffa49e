/* XREAD and XREADGROUP. XREAD returns the entries of several streams after given IDs. XREADGROUP
 * returns entries that no consumer of the group has received yet, or those that the consumer has
 * not acknowledged; with CLAIM, the new entries follow those that have been pending for too long.
 * Both may wait for new entries. XREADGROUP journals each delivery as an XCLAIM, and then how far
 * the group has read. */
#include "server/command/stream_key.h"
#include "server/dispatch/key.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdckdint.h>
#include <stdlib.h>

struct read_args {
    bool is_xreadgroup;
    bool waits, no_ack, claims;
    int64_t timeout_ms;
    int64_t min_idle_ms;          /* of CLAIM */
    uint64_t count;               /* 0: all */
    int first_key, key_count;     /* arguments; the IDs follow the keys */
    struct bytes group, consumer; /* of XREADGROUP */
    struct stream_id
        *after; /* owned; for each stream the ID after which to read; STREAM_ID_MAX: `>` */
};

/* ---- Arguments ---- */

/* Whether an option of XREADGROUP is allowed. False: the error is in the reply. */
static bool stream_read_is_allowed(
    struct call *call, const struct read_args *args, const char *option)
{
    if (args->is_xreadgroup)
        return true;
    reply_error(call->reply,
        "The %s option is only supported by XREADGROUP. You called XREAD instead.", option);
    return false;
}

static bool stream_read_parse_streams(struct call *call, int at, struct read_args *args)
{
    int left = call->argc - at - 1;
    args->first_key = at + 1;
    args->key_count = left / 2;
    if (left > 0 && left % 2 == 0)
        return true;
    if (left % 2)
        reply_error(call->reply,
            "Unbalanced '%s' list of streams: for each stream key an ID or '%c' must be specified.",
            call->entry->name, args->is_xreadgroup ? '>' : '$');
    else
        call_error_syntax(call);
    return false;
}

static bool stream_read_parse_count(struct call *call, int at, struct read_args *args)
{
    int64_t count;
    if (!call_integer(call, at, &count))
        return false;
    args->count = count > 0 ? (uint64_t)count : 0;
    return true;
}

static bool stream_read_parse_claim(struct call *call, int at, struct read_args *args)
{
    args->claims = true;
    if (!number_parse(call->argv[at], &args->min_idle_ms))
        reply_error(call->reply, "min-idle-time is not an integer or out of range");
    else if (args->min_idle_ms < 0)
        reply_error(call->reply, "min-idle-time must be a positive integer");
    else
        return true;
    return false;
}

static bool stream_read_parse_options(struct call *call, struct read_args *args)
{
    for (int i = 1; i < call->argc && !args->first_key; i++) {
        struct bytes option = call->argv[i];
        int more = call->argc - i - 1;
        bool ok = true;
        if (bytes_is(option, "BLOCK") && more) {
            args->waits = true;
            ok = block_timeout_ms(call, ++i, &args->timeout_ms);
        } else if (bytes_is(option, "COUNT") && more) {
            ok = stream_read_parse_count(call, ++i, args);
        } else if (bytes_is(option, "CLAIM") && more) {
            ok = stream_read_is_allowed(call, args, "CLAIM") &&
                 stream_read_parse_claim(call, ++i, args);
        } else if (bytes_is(option, "STREAMS") && more) {
            ok = stream_read_parse_streams(call, i, args);
        } else if (bytes_is(option, "GROUP") && more >= 2) {
            ok = stream_read_is_allowed(call, args, "GROUP");
            args->group = call->argv[++i];
            args->consumer = call->argv[++i];
        } else if (bytes_is(option, "NOACK")) {
            ok = stream_read_is_allowed(call, args, "NOACK");
            args->no_ack = true;
        } else {
            call_error_syntax(call);
            return false;
        }
        if (!ok)
            return false;
    }
    if (!args->first_key) {
        call_error_syntax(call);
        return false;
    }
    if (args->is_xreadgroup && !args->group.data) {
        reply_error(call->reply, "Missing GROUP option for XREADGROUP");
        return false;
    }
    return true;
}

static bool stream_read_has_group(
    struct call *call, const struct key *key, const struct read_args *args)
{
    if (key->entry && stream_group_find(stream_from_entry(key->entry), args->group))
        return true;
    reply_error(call->reply,
        "NOGROUP No such key '%.*s' or consumer group '%.*s' in XREADGROUP with GROUP option",
        (int)key->name.len, key->name.data, (int)args->group.len, args->group.data);
    return false;
}

/* The same for a client that has waited for entries. The key may have been deleted or replaced,
 * too. */
static bool stream_read_still_has_group(
    struct call *call, int at, struct key *key, const struct read_args *args)
{
    bool wrong;
    if (!key_read_type(call, at, TYPE_STREAM, key, &wrong))
        return !wrong && stream_read_has_group(call, key, args);
    if (stream_group_find(stream_from_entry(key->entry), args->group))
        return true;
    reply_error(
        call->reply, "NOGROUP the consumer group this client was blocked on no longer exists");
    return false;
}

/* Looks up the stream argv[at], and checks its group for XREADGROUP. For a client that has waited,
 * only the stream that was written to counts: another key may have any type by now. False: the
 * error is in the reply. */
static bool stream_read_find_stream(
    struct call *call, int at, struct key *key, const struct read_args *args)
{
    bool wrong;
    if (block_passes_over(call, at)) {
        *key = (struct key){ .name = call->argv[at] };
        return true;
    }
    if (call->waiter && args->is_xreadgroup)
        return stream_read_still_has_group(call, at, key, args);
    key_read_type(call, at, TYPE_STREAM, key, &wrong);
    return !wrong && (!args->is_xreadgroup || stream_read_has_group(call, key, args));
}

/* The ID just before the stream's last entry. If there is no entry, the ID that $ stands for. */
static struct stream_id stream_read_before_last(const struct stream *stream)
{
    if (stream->length == 0)
        return stream->last_id;
    struct stream_id id = stream_edge(stream, false);
    stream_id_decrease(&id);
    return id;
}

/* Reads an ID, or $ or + (XREAD) or > (XREADGROUP) in its place. */
static bool stream_read_parse_id(struct call *call, int at, const struct key *key,
    const struct read_args *args, struct stream_id *id)
{
    struct bytes text = call->argv[at];
    if (bytes_is(text, "$") || bytes_is(text, "+")) {
        char sign = text.data[0];
        const struct stream *stream = key->entry ? stream_from_entry(key->entry) : NULL;
        *id = !stream       ? STREAM_ID_MIN
              : sign == '$' ? stream->last_id
                            : stream_read_before_last(stream);
        if (!args->is_xreadgroup)
            return true;
        reply_error(call->reply,
            "The %c ID is meaningless in the context of XREADGROUP: you want to read the history "
            "of this consumer by specifying a proper ID, or use the > ID to get new messages. The "
            "%c ID would just return an empty result set.",
            sign, sign);
        return false;
    }
    if (bytes_is(text, ">")) {
        *id = STREAM_ID_MAX;
        if (args->is_xreadgroup)
            return true;
        reply_error(call->reply, "The > ID can be specified only when calling XREADGROUP using the "
                                 "GROUP <group> <consumer> option.");
        return false;
    }
    return stream_parse_id(call, at, 0, id);
}

static bool stream_read_parse_ids(struct call *call, struct read_args *args)
{
    args->after = memory_alloc((size_t)args->key_count * sizeof(*args->after));
    for (int i = 0; i < args->key_count; i++) {
        struct key key;
        if (!stream_read_find_stream(call, args->first_key + i, &key, args) ||
            !stream_read_parse_id(
                call, args->first_key + args->key_count + i, &key, args, &args->after[i]))
            return false;
    }
    return true;
}

/* ---- Delivering ---- */

/* Notes in the group that the entry has been delivered to the consumer. */
static void stream_read_deliver(struct call *call, const struct key *key, struct stream *stream,
    struct stream_group *group, struct stream_consumer *consumer, struct stream_id id, bool no_ack)
{
    if (stream_id_compare(id, group->last_id) > 0)
        stream_group_deliver(stream, group, id);
    if (no_ack)
        return;
    struct stream_pending *pending = stream_pending_give(group, id, consumer);
    stream_pending_set_time(group, pending, call->now);
    pending->deliveries = 1;
    consumer->active_ms = call->now;
    stream_effect_claim(call, key, group, id, consumer->name, pending);
}

/* An entry as CLAIM returns it: with the ms since its last delivery and the number of deliveries,
 * both before this one. */
static void stream_read_reply_counted(
    struct call *call, struct stream_entry *entry, int64_t idle_ms, uint64_t deliveries)
{
    reply_array(call->reply, 4);
    stream_reply_id_and_fields(call, entry);
    reply_integer(call->reply, idle_ms);
    reply_integer(call->reply, (int64_t)deliveries);
}

/* Gives a pending entry that is in the stream to the consumer. */
static void stream_read_claim(struct call *call, const struct key *key, struct stream_group *group,
    struct stream_consumer *consumer, struct stream_id id)
{
    struct stream_cursor cursor = stream_walk(stream_from_entry(key->entry), id, id, false);
    struct stream_entry entry;
    stream_next(&cursor, &entry);
    struct stream_pending *pending = stream_pending_give(group, id, consumer);
    consumer->active_ms = call->now;
    int64_t idle_ms;
    if (ckd_sub(&idle_ms, call->now, pending->delivered_ms))
        idle_ms = INT64_MAX; /* RESTORE accepts any time */
    stream_read_reply_counted(call, &entry, idle_ms, pending->deliveries++);
    stream_pending_set_time(group, pending, call->now);
    stream_effect_claim(call, key, group, id, consumer->name, pending);
    call_changed(call);
}

/* Delivers the entries after the group's last one to the consumer. `count` entries are already in
 * the reply; returns how many there are afterwards. */
static uint64_t stream_read_reply_new(struct call *call, const struct key *key,
    struct stream_group *group, struct stream_consumer *consumer, const struct read_args *args,
    uint64_t count)
{
    struct stream *stream = stream_from_entry(key->entry);
    struct stream_id from = group->last_id;
    uint64_t before = count;
    if (stream_id_increase(&from)) {
        struct stream_cursor cursor = stream_walk(stream, from, STREAM_ID_MAX, false);
        struct stream_entry entry;
        while ((args->count == 0 || count < args->count) && stream_next(&cursor, &entry)) {
            struct stream_id id = entry.id;
            if (args->claims)
                stream_read_reply_counted(call, &entry, 0, 0);
            else
                stream_reply_entry(call, &entry);
            stream_read_deliver(call, key, stream, group, consumer, id, args->no_ack);
            count++;
        }
    }
    if (count > before) {
        call_changed(call);
        call_count_changes(call, 1);
        stream_effect_position(call, key, group);
    }
    return count;
}

/* Repeats the entries after `from` that the consumer has not acknowledged yet. */
static void stream_read_reply_pending(struct call *call, const struct stream *stream,
    struct stream_group *group, struct stream_consumer *consumer, struct stream_id from,
    uint64_t limit)
{
    uint64_t count = 0;
    struct reply_mark mark = reply_deferred(call->reply);
    struct stream_id id;
    if (stream_id_increase(&from)) {
        struct idmap_cursor cursor = idmap_seek(&consumer->pending, from);
        while ((limit == 0 || count < limit) && idmap_next(&cursor, &id, NULL)) {
            count++;
            if (!stream_reply_entry_by_id(call, stream, id)) {
                reply_array(call->reply, 2);
                stream_reply_id(call, id);
                reply_null_array(call->reply);
                continue;
            }
            struct stream_pending *pending = idmap_change(&group->pending, id, false, NULL);
            stream_pending_set_time(group, pending, call->now);
            pending->deliveries++;
        }
    }
    reply_deferred_array(call->reply, mark, count);
}

static void stream_read_begin_reply(struct call *call, const struct key *key)
{
    if (call->reply->protocol < 3)
        reply_array(call->reply, 2);
    reply_bulk(call->reply, key->name);
}

static bool stream_read_has_later(const struct stream *stream, struct stream_id id)
{
    return stream->length > 0 && stream_id_compare(stream_edge(stream, false), id) > 0;
}

/* Reads one stream for a consumer. False: there is no new entry, and no reply has been written. */
static bool stream_read_for_group(
    struct call *call, struct key *key, const struct read_args *args, int i)
{
    struct stream *stream = stream_key_begin_change(call, key);
    struct stream_group *group = stream_group_find(stream, args->group);
    bool history = stream_id_compare(args->after[i], STREAM_ID_MAX) != 0;
    struct stream_idle *idle = NULL;
    size_t idle_count = 0;
    if (args->claims && !history)
        idle = stream_pending_find_idle(
            stream, group, call->now - args->min_idle_ms, args->count, &idle_count);
    bool has_new = !history && stream_read_has_later(stream, group->last_id);
    struct stream_consumer *consumer = stream_ensure_consumer(
        call, key, group, args->consumer, idle_count > 0 || (has_new && !args->no_ack));
    if (!history && !idle && !has_new)
        return false;
    stream_read_begin_reply(call, key);
    if (history) {
        stream_read_reply_pending(call, stream, group, consumer, args->after[i], args->count);
        return true;
    }
    struct reply_mark mark = reply_deferred(call->reply);
    for (size_t at = 0; at < idle_count; at++)
        stream_read_claim(call, key, group, consumer, idle[at].id);
    free(idle);
    reply_deferred_array(
        call->reply, mark, stream_read_reply_new(call, key, group, consumer, args, idle_count));
    return true;
}

/* The same for XREAD. */
static bool stream_read_without_group(
    struct call *call, const struct key *key, const struct read_args *args, int i)
{
    const struct stream *stream = stream_from_entry(key->entry);
    struct stream_id from = args->after[i];
    if (!stream_read_has_later(stream, from) || !stream_id_increase(&from))
        return false;
    stream_read_begin_reply(call, key);
    stream_reply_range(call, stream, from, STREAM_ID_MAX, false, args->count);
    return true;
}

/* Replies with the entries of all streams. Returns how many streams have any; 0: nothing was
 * written. */
static size_t stream_read_all(struct call *call, const struct read_args *args)
{
    size_t start = call->reply->bytes.len, count = 0;
    struct reply_mark mark = reply_deferred(call->reply);
    for (int i = 0; i < args->key_count; i++) {
        struct key key;
        if (block_passes_over(call, args->first_key + i) ||
            !key_write(call, args->first_key + i, &key))
            continue;
        count += args->is_xreadgroup ? stream_read_for_group(call, &key, args, i)
                                     : stream_read_without_group(call, &key, args, i);
    }
    if (count == 0)
        reply_cut(call->reply, start);
    else if (call->reply->protocol < 3)
        reply_deferred_array(call->reply, mark, count);
    else
        reply_deferred_map(call->reply, mark, count);
    return count;
}

/* ---- Waiting ---- */

/* Waits for entries that are added after this request: so $ and + are replaced by the last ID as of
 * now. */
static void stream_read_block(struct call *call, const struct read_args *args)
{
    size_t count = (size_t)args->key_count;
    int *positions = memory_alloc(count * sizeof(*positions));
    struct bytes *argv = memory_alloc((size_t)call->argc * sizeof(*argv));
    char (*texts)[STREAM_ID_TEXT_MAX] = memory_alloc(count * sizeof(*texts));
    memcpy(argv, call->argv, (size_t)call->argc * sizeof(*argv));
    for (int i = 0; i < args->key_count; i++) {
        int at = args->first_key + args->key_count + i;
        positions[i] = args->first_key + i;
        if (bytes_is(argv[at], "$") || bytes_is(argv[at], "+"))
            argv[at] = stream_id_format(args->after[i], texts[i]);
    }
    block_on_keys(call, &(struct block_wish){ .positions = positions,
                            .count = args->key_count,
                            .type = TYPE_STREAM,
                            .also_gone = args->is_xreadgroup,
                            .polls = args->claims,
                            .timeout_ms = args->timeout_ms,
                            .nothing = BLOCK_NULL_ARRAY,
                            .argv = argv,
                            .argc = call->argc });
    free(texts);
    free(argv);
    free(positions);
}

static void stream_read_run(struct call *call, bool is_xreadgroup)
{
    struct read_args args = { .is_xreadgroup = is_xreadgroup };
    if (!stream_read_parse_options(call, &args))
        return;
    if (stream_read_parse_ids(call, &args) && stream_read_all(call, &args) == 0) {
        if (args.waits)
            stream_read_block(call, &args);
        else
            reply_null_array(call->reply);
    }
    free(args.after);
}

static void stream_xread(struct call *call)
{
    stream_read_run(call, false);
}

static void stream_xreadgroup(struct call *call)
{
    stream_read_run(call, true);
}

/* ---- The table ---- */

static const struct command_arg streams_block[] = { ARG_MANY("key", ARG_KEY),
    ARG_MANY("id", ARG_STRING), {} };
static const struct command_arg group_block[] = { ARG("group", ARG_STRING),
    ARG("consumer", ARG_STRING), {} };

#define STREAMS_KEYS(start)                                                                        \
    KEYS({ KEY_BEGIN_KEYWORD, KEY_RO | KEY_ACCESS, start, "STREAMS", KEY_FIND_RANGE, -1, 1, 2, 0,  \
        0, NULL })

#define READ_OPTIONS OPTIONS({ "BLOCK", 1 }, { "CLAIM", 1 }, { "COUNT", 1 }, { "GROUP", 2 })

const struct command stream_read_commands[] = {
    { "xread", stream_xread, -4, CMD_READONLY | CMD_BLOCKING | CMD_MOVABLE_KEYS, STREAMS_KEYS(1),
        .first_option = 1, .options = READ_OPTIONS, .group = "stream", .since = "5.0.0",
        .complexity = "O(N) for N returned entries",
        .summary =
            "Returns the entries after given IDs from several streams, or waits for new ones",
        .args = ARGS(OPTION("count", ARG_INTEGER, "COUNT", NULL),
            OPTION("milliseconds", ARG_INTEGER, "BLOCK", NULL),
            { "streams", ARG_BLOCK, 0, "STREAMS", 0, NULL, streams_block }) },
    { "xreadgroup", stream_xreadgroup, -7, CMD_WRITE | CMD_BLOCKING | CMD_MOVABLE_KEYS,
        STREAMS_KEYS(4), .first_option = 1, .options = READ_OPTIONS, .group = "stream",
        .since = "5.0.0",
        .complexity =
            "O(N) for N returned entries; if CLAIM finds entries, O(M) for M pending ones",
        .history = HISTORY({ "8.4.0", "New option `CLAIM`" }),
        .summary =
            "Delivers new entries to a consumer of a group, or repeats its unacknowledged ones",
        .args = ARGS({ "group_consumer", ARG_BLOCK, 0, "GROUP", 0, NULL, group_block },
            OPTION("count", ARG_INTEGER, "COUNT", NULL),
            OPTION("milliseconds", ARG_INTEGER, "BLOCK", NULL),
            OPTION("min-idle-time", ARG_INTEGER, "CLAIM", "8.4.0"),
            { "noack", ARG_PURE_TOKEN, ARG_OPTIONAL, "NOACK", 0, NULL, NULL },
            { "streams", ARG_BLOCK, 0, "STREAMS", 0, NULL, streams_block }) },
    {}
};
