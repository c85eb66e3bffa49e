/* XCLAIM and XAUTOCLAIM, which give pending entries to another consumer. Each change is journaled
 * as an XCLAIM that has the same outcome on every replica. Entries that have been deleted from the
 * stream are removed from the group's pending entries. */
#include "server/command/stream_key.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdckdint.h>
#include <stdlib.h>

/* Returns the group argv[2] of the stream argv[1], ready for a change. NULL: the error is in the
 * reply. */
static struct stream_group *stream_claim_find_group(struct call *call, struct key *key)
{
    bool wrong, exists = key_read_type(call, 1, TYPE_STREAM, key, &wrong);
    if (wrong)
        return NULL;
    if (exists && stream_group_find(stream_from_entry(key->entry), call->argv[2]))
        return stream_group_find(stream_key_begin_change(call, key), call->argv[2]);
    stream_error_no_key_or_group(call, key, call->argv[2]);
    return NULL;
}

/* name: of the command, for the error. */
static bool stream_claim_parse_min_idle(struct call *call, const char *name, int64_t *min_idle)
{
    if (!number_parse(call->argv[4], min_idle)) {
        reply_error(call->reply, "Invalid min-idle-time argument for %s", name);
        return false;
    }
    if (*min_idle < 0)
        *min_idle = 0;
    return true;
}

/* Removes a pending entry that has been deleted from the stream. */
static void stream_claim_forget(struct call *call, const struct key *key,
    struct stream_group *group, struct stream_id id, const struct stream_pending *pending)
{
    struct stream_pending last = *pending;
    stream_pending_remove(group, id);
    stream_effect_claim(call, key, group, id, call->argv[3], &last);
    call_changed(call);
    call_count_changes(call, 1);
}

/* Journals that the entry now belongs to the consumer argv[3], and replies with the entry. */
static void stream_claim_reply(struct call *call, const struct key *key,
    const struct stream_group *group, struct stream_id id, const struct stream_pending *pending,
    bool only_id)
{
    stream_effect_claim(call, key, group, id, call->argv[3], pending);
    call_changed(call);
    call_count_changes(call, 1);
    if (only_id)
        stream_reply_id(call, id);
    else
        stream_reply_entry_by_id(call, stream_from_entry(key->entry), id);
}

/* ---- XCLAIM ---- */

struct claim_args {
    int64_t min_idle;     /* ms */
    int64_t delivered_ms; /* IDLE or TIME, as Unix time */
    int64_t deliveries;   /* RETRYCOUNT; -1: one more than before */
    bool force, only_ids;
    bool has_last_id;
    struct stream_id last_id;
    int ids_end; /* the first argument after the IDs */
};

/* Reads the number after an option. False: the error is in the reply. */
static bool stream_claim_parse_number(struct call *call, int at, const char *option, int64_t *value)
{
    if (number_parse(call->argv[at], value))
        return true;
    reply_error(call->reply, "Invalid %s option argument for XCLAIM", option);
    return false;
}

static bool stream_claim_parse_xclaim(struct call *call, struct claim_args *args)
{
    struct stream_id id;
    args->delivered_ms = call->now;
    args->deliveries = -1;
    args->ids_end = 5;
    while (args->ids_end < call->argc && stream_id_from_text(call->argv[args->ids_end], 0, &id))
        args->ids_end++;
    for (int i = args->ids_end; i < call->argc; i++) {
        struct bytes option = call->argv[i];
        bool more = i + 1 < call->argc, ok = true;
        int64_t number;
        if (bytes_is(option, "FORCE")) {
            args->force = true;
        } else if (bytes_is(option, "JUSTID")) {
            args->only_ids = true;
        } else if (bytes_is(option, "IDLE") && more) {
            ok = stream_claim_parse_number(call, ++i, "IDLE", &number);
            if (ok && ckd_sub(&args->delivered_ms, call->now, number))
                args->delivered_ms = call->now;
        } else if (bytes_is(option, "TIME") && more) {
            ok = stream_claim_parse_number(call, ++i, "TIME", &args->delivered_ms);
        } else if (bytes_is(option, "RETRYCOUNT") && more) {
            ok = stream_claim_parse_number(call, ++i, "RETRYCOUNT", &args->deliveries);
        } else if (bytes_is(option, "LASTID") && more) {
            ok = stream_parse_id(call, ++i, 0, &args->last_id);
            args->has_last_id = true;
        } else {
            reply_error(call->reply, "Unrecognized XCLAIM option '%.*s'",
                (int)(option.len < 128 ? option.len : 128), option.data);
            return false;
        }
        if (!ok)
            return false;
    }
    if (args->delivered_ms < 0 || args->delivered_ms > call->now)
        args->delivered_ms = call->now;
    return true;
}

/* Whether the entry may be claimed. *is_new: it is not pending yet, but FORCE was given. */
static bool stream_claim_is_allowed(struct call *call, const struct stream_pending *pending,
    const struct claim_args *args, bool *is_new)
{
    *is_new = !pending && args->force;
    if (!pending)
        return *is_new;
    return !args->min_idle || call->now - pending->delivered_ms >= args->min_idle;
}

/* Claims one entry. Returns whether it was added to the reply. */
static bool stream_claim_entry(struct call *call, struct key *key, struct stream_group *group,
    struct stream_consumer *consumer, struct stream_id id, const struct claim_args *args)
{
    const struct stream_pending *old = idmap_find(&group->pending, id);
    bool is_new;
    if (!stream_has(stream_from_entry(key->entry), id)) {
        if (old)
            stream_claim_forget(call, key, group, id, old);
        return false;
    }
    if (!stream_claim_is_allowed(call, old, args, &is_new))
        return false;
    struct stream_pending *pending = stream_pending_give(group, id, consumer);
    stream_pending_set_time(group, pending, args->delivered_ms);
    consumer->active_ms = call->now;
    if (is_new)
        pending->deliveries = 1;
    if (args->deliveries >= 0)
        pending->deliveries = (uint64_t)args->deliveries;
    else if (!args->only_ids)
        pending->deliveries++;
    stream_claim_reply(call, key, group, id, pending, args->only_ids);
    return true;
}

static void stream_xclaim(struct call *call)
{
    struct claim_args args = {};
    struct key key;
    struct stream_group *group = stream_claim_find_group(call, &key);
    if (!group || !stream_claim_parse_min_idle(call, "XCLAIM", &args.min_idle) ||
        !stream_claim_parse_xclaim(call, &args))
        return;
    struct stream_consumer *consumer =
        stream_ensure_consumer(call, &key, group, call->argv[3], false);
    bool moved = args.has_last_id && stream_id_compare(args.last_id, group->last_id) > 0;
    if (moved)
        group->last_id = args.last_id;
    size_t count = 0, pending_before = group->pending.count;
    struct reply_mark mark = reply_deferred(call->reply);
    for (int i = 5; i < args.ids_end; i++) {
        struct stream_id id;
        stream_id_from_text(call->argv[i], 0, &id);
        count += stream_claim_entry(call, &key, group, consumer, id, &args);
    }
    reply_deferred_array(call->reply, mark, count);
    /* The effect of each claimed or forgotten entry includes the last ID. */
    if (moved && count == 0 && group->pending.count == pending_before) {
        call_changed(call);
        stream_effect_position(call, &key, group);
    }
}

/* ---- XAUTOCLAIM ---- */

/* For each entry to claim, XAUTOCLAIM looks at up to this many pending entries. */
enum { ATTEMPTS = 10 };

struct autoclaim_args {
    int64_t min_idle, count;
    struct stream_id from;
    bool only_ids;
};

static bool stream_claim_parse_xautoclaim(struct call *call, struct autoclaim_args *args)
{
    enum { COUNT_DEFAULT = 100 };
    *args = (struct autoclaim_args){ .count = COUNT_DEFAULT };
    if (!stream_claim_parse_min_idle(call, "XAUTOCLAIM", &args->min_idle) ||
        !stream_parse_interval_end(call, 5, true, &args->from))
        return false;
    for (int i = 6; i < call->argc; i++) {
        if (bytes_is(call->argv[i], "COUNT") && i + 1 < call->argc) {
            if (!number_parse(call->argv[++i], &args->count) || args->count < 1 ||
                args->count > INT64_MAX / (ATTEMPTS * (int64_t)sizeof(struct stream_id))) {
                reply_error(call->reply, "COUNT must be > 0");
                return false;
            }
        } else if (bytes_is(call->argv[i], "JUSTID")) {
            args->only_ids = true;
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

/* Returns the IDs of up to `max` pending entries, and the ID after them, from which the next call
 * continues. They are copied because claiming changes the group. The caller frees them. */
static struct stream_id *stream_claim_copy_ids(
    const struct stream_group *group, struct stream_id from, size_t max, size_t *count)
{
    size_t limit = group->pending.count < max ? group->pending.count : max;
    struct stream_id *ids = memory_alloc((limit + 1) * sizeof(*ids));
    struct idmap_cursor cursor = idmap_seek(&group->pending, from);
    *count = 0;
    while (*count <= limit && idmap_next(&cursor, &ids[*count], NULL))
        ++*count;
    return ids;
}

static void stream_claim_reply_ids(struct call *call, const struct stream_id *ids, size_t count)
{
    reply_array(call->reply, count);
    for (size_t i = 0; i < count; i++)
        stream_reply_id(call, ids[i]);
}

static void stream_claim_take(struct call *call, struct key *key, struct stream_group *group,
    struct stream_consumer *consumer, struct stream_id id, bool only_id)
{
    struct stream_pending *pending = stream_pending_give(group, id, consumer);
    stream_pending_set_time(group, pending, call->now);
    consumer->active_ms = call->now;
    if (!only_id)
        pending->deliveries++;
    stream_claim_reply(call, key, group, id, pending, only_id);
}

static void stream_xautoclaim(struct call *call)
{
    struct autoclaim_args args;
    struct key key;
    if (!stream_claim_parse_xautoclaim(call, &args))
        return;
    struct stream_group *group = stream_claim_find_group(call, &key);
    if (!group)
        return;
    struct stream_consumer *consumer =
        stream_ensure_consumer(call, &key, group, call->argv[3], false);
    size_t attempts = (size_t)args.count * ATTEMPTS, count, done = 0, deleted_count = 0,
           claimed = 0;
    struct stream_id *ids = stream_claim_copy_ids(group, args.from, attempts, &count);
    struct stream_id *deleted = memory_alloc((count + 1) * sizeof(*deleted));
    size_t start = call->reply->bytes.len;
    struct reply_mark mark = reply_deferred(call->reply);
    for (; done < count && done < attempts && args.count > 0; done++) {
        const struct stream_pending *pending = idmap_find(&group->pending, ids[done]);
        if (!stream_has(stream_from_entry(key.entry), ids[done])) {
            stream_claim_forget(call, &key, group, ids[done], pending);
            deleted[deleted_count++] = ids[done];
            args.count--;
        } else if (!args.min_idle || call->now - pending->delivered_ms >= args.min_idle) {
            stream_claim_take(call, &key, group, consumer, ids[done], args.only_ids);
            claimed++;
            args.count--;
        }
    }
    reply_deferred_array(call->reply, mark, claimed);
    /* The ID for the next call precedes the entries, but is only known now. */
    struct buffer entries = {};
    buffer_append(&entries, call->reply->bytes.data + start, call->reply->bytes.len - start);
    reply_cut(call->reply, start);
    reply_array(call->reply, 3);
    stream_reply_id(call, done < count ? ids[done] : STREAM_ID_MIN);
    reply_raw(call->reply, buffer_bytes(&entries));
    stream_claim_reply_ids(call, deleted, deleted_count);
    buffer_free(&entries);
    free(deleted);
    free(ids);
}

/* ---- The table ---- */

#define GROUP_ARG ARG("group", ARG_STRING)
#define CONSUMER_ARG ARG("consumer", ARG_STRING)

const struct command stream_claim_commands[] = {
    { "xautoclaim", stream_xautoclaim, -6, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)),
        .group = "stream", .since = "6.2.0", .complexity = "O(1) with a small COUNT",
        .summary =
            "Finds entries that have been pending too long and gives them to another consumer",
        .tips = TIPS("nondeterministic_output"),
        .history =
            HISTORY({ "7.0.0", "The reply also lists entries that were deleted from the stream" }),
        .args = ARGS(KEY_ARG, GROUP_ARG, CONSUMER_ARG, ARG("min-idle-time", ARG_STRING),
            ARG("start", ARG_STRING), OPTION("count", ARG_INTEGER, "COUNT", NULL),
            { "justid", ARG_PURE_TOKEN, ARG_OPTIONAL, "JUSTID", 0, NULL, NULL }) },
    { "xclaim", stream_xclaim, -6, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_UPDATE)),
        .group = "stream", .since = "5.0.0",
        .complexity = "O(log(N)) for each given ID, with N pending entries in the group",
        .summary = "Gives pending entries to another consumer of the group",
        .tips = TIPS("nondeterministic_output"),
        .args = ARGS(KEY_ARG, GROUP_ARG, CONSUMER_ARG, ARG("min-idle-time", ARG_STRING),
            ARG_MANY("id", ARG_STRING), OPTION("ms", ARG_INTEGER, "IDLE", NULL),
            OPTION("unix-time-milliseconds", ARG_UNIX_TIME, "TIME", NULL),
            OPTION("count", ARG_INTEGER, "RETRYCOUNT", NULL),
            { "force", ARG_PURE_TOKEN, ARG_OPTIONAL, "FORCE", 0, NULL, NULL },
            { "justid", ARG_PURE_TOKEN, ARG_OPTIONAL, "JUSTID", 0, NULL, NULL },
            OPTION("id", ARG_STRING, "LASTID", NULL)) },
    {}
};
