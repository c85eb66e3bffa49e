/* XGROUP, XACK and XPENDING: consumer groups, and what their consumers have not acknowledged. As in
 * Redis, WATCH and client-side caching see no changes of groups, only those of entries. */
#include "server/command/stream_key.h"
#include "server/dispatch/key.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"

/* ---- XGROUP ---- */

static void stream_xgroup_error_no_key(struct call *call)
{
    reply_error(call->reply,
        "The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use "
        "the MKSTREAM option to create an empty stream automatically.");
}

/* Looks up the stream argv[2]. False: the error is in the reply. */
static bool stream_xgroup_find_stream(struct call *call, struct key *key)
{
    bool wrong, exists = key_write_type(call, 2, TYPE_STREAM, key, &wrong);
    if (!exists && !wrong)
        stream_xgroup_error_no_key(call);
    return exists;
}

/* Returns the group argv[3] of that stream, ready for a change. NULL: the error is in the reply. */
static struct stream_group *stream_xgroup_find_group(struct call *call, struct key *key)
{
    if (!stream_xgroup_find_stream(call, key))
        return NULL;
    struct stream_group *group =
        stream_group_find(stream_key_begin_change(call, key), call->argv[3]);
    if (!group)
        stream_error_no_group(call, key, call->argv[3]);
    return group;
}

struct group_args {
    bool create_stream;
    int64_t entries_read;
};

static bool stream_xgroup_parse_args(struct call *call, bool may_create, struct group_args *args)
{
    *args = (struct group_args){ false, STREAM_ENTRIES_READ_UNKNOWN };
    for (int i = 5; i < call->argc; i++) {
        if (may_create && bytes_is(call->argv[i], "MKSTREAM")) {
            args->create_stream = true;
        } else if (bytes_is(call->argv[i], "ENTRIESREAD") && i + 1 < call->argc) {
            if (!call_integer(call, ++i, &args->entries_read))
                return false;
            if (args->entries_read < STREAM_ENTRIES_READ_UNKNOWN) {
                reply_error(call->reply, "value for ENTRIESREAD must be positive or -1");
                return false;
            }
        } else {
            call_error_subcommand(call);
            return false;
        }
    }
    return true;
}

/* Reads argv[4]: an ID, or $ for the last ID of the stream. stream NULL: it does not exist yet. */
static bool stream_xgroup_parse_id(
    struct call *call, const struct stream *stream, struct stream_id *id)
{
    if (!bytes_is(call->argv[4], "$"))
        return stream_parse_id(call, 4, 0, id);
    *id = stream ? stream->last_id : STREAM_ID_MIN;
    return true;
}

static void stream_xgroup_create(struct call *call)
{
    struct group_args args;
    struct key key;
    struct stream_id id;
    bool wrong;
    if (!stream_xgroup_parse_args(call, true, &args))
        return;
    bool exists = key_write_type(call, 2, TYPE_STREAM, &key, &wrong);
    if (wrong)
        return;
    if (!exists && !args.create_stream) {
        stream_xgroup_error_no_key(call);
        return;
    }
    if (!stream_xgroup_parse_id(call, exists ? stream_from_entry(key.entry) : NULL, &id))
        return;
    if (!exists)
        key_set(call, &key,
            entry_create_value(
                key.name, TYPE_STREAM, ENCODING_STREAM, stream_create(), ENTRY_NO_EXPIRY));
    if (!stream_group_add(
            stream_key_begin_change(call, &key), call->argv[3], id, args.entries_read)) {
        reply_error(call->reply, "BUSYGROUP Consumer Group name already exists");
        return;
    }
    reply_ok(call->reply);
    call_changed(call);
    key_notify(call, &key, NOTIFY_STREAM, "xgroup-create");
}

static void stream_xgroup_setid(struct call *call)
{
    struct group_args args;
    struct key key;
    struct stream_id id;
    if (!stream_xgroup_parse_args(call, false, &args))
        return;
    struct stream_group *group = stream_xgroup_find_group(call, &key);
    if (!group)
        return;
    if (bytes_is(call->argv[4], "-")) /* XGROUP CREATE does not take these two */
        id = STREAM_ID_MIN;
    else if (bytes_is(call->argv[4], "+"))
        id = STREAM_ID_MAX;
    else if (!stream_xgroup_parse_id(call, stream_from_entry(key.entry), &id))
        return;
    group->last_id = id;
    group->entries_read = args.entries_read;
    reply_ok(call->reply);
    call_changed(call);
    key_notify(call, &key, NOTIFY_STREAM, "xgroup-setid");
}

static void stream_xgroup_destroy(struct call *call)
{
    struct key key;
    if (!stream_xgroup_find_stream(call, &key))
        return;
    bool exists = stream_group_remove(stream_key_begin_change(call, &key), call->argv[3]);
    reply_integer(call->reply, exists);
    if (exists) {
        call_changed(call);
        block_signal(call, &key); /* clients that wait in the group get an error */
        key_notify(call, &key, NOTIFY_STREAM, "xgroup-destroy");
    }
}

static void stream_xgroup_createconsumer(struct call *call)
{
    struct key key;
    struct stream_group *group = stream_xgroup_find_group(call, &key);
    if (!group)
        return;
    bool exists = stream_consumer_find(group, call->argv[4]);
    if (!exists)
        stream_ensure_consumer(call, &key, group, call->argv[4], false);
    reply_integer(call->reply, !exists);
}

static void stream_xgroup_delconsumer(struct call *call)
{
    struct key key;
    struct stream_group *group = stream_xgroup_find_group(call, &key);
    if (!group)
        return;
    struct stream_consumer *consumer = stream_consumer_find(group, call->argv[4]);
    uint64_t pending = 0;
    if (consumer) {
        pending = stream_consumer_remove(group, consumer);
        call_changed(call);
        key_notify(call, &key, NOTIFY_STREAM, "xgroup-delconsumer");
    }
    reply_integer(call->reply, (int64_t)pending);
}

/* ---- XACK ---- */

static void stream_xack(struct call *call)
{
    struct key key;
    bool wrong, exists = key_read_type(call, 1, TYPE_STREAM, &key, &wrong);
    struct stream_id id;
    int64_t count = 0;
    if (wrong)
        return;
    if (!exists || !stream_group_find(stream_from_entry(key.entry), call->argv[2])) {
        reply_integer(call->reply, 0);
        return;
    }
    if (!stream_check_ids(call, 3, call->argc))
        return;
    struct stream_group *group =
        stream_group_find(stream_key_begin_change(call, &key), call->argv[2]);
    for (int i = 3; i < call->argc; i++) {
        stream_id_from_text(call->argv[i], 0, &id);
        count += stream_pending_remove(group, id);
    }
    call_count_changes(call, (size_t)count);
    if (count > 0)
        call_changed(call);
    reply_integer(call->reply, count);
}

/* ---- XPENDING ---- */

static void stream_xpending_reply_summary(struct call *call, const struct stream_group *group)
{
    struct idmap_cursor cursor = idmap_seek(&group->pending, STREAM_ID_MIN);
    struct stream_id first, last;
    size_t consumers = 0;
    reply_array(call->reply, 4);
    reply_integer(call->reply, (int64_t)group->pending.count);
    if (!idmap_next(&cursor, &first, NULL) || !idmap_last(&group->pending, &last)) {
        reply_null(call->reply);
        reply_null(call->reply);
        reply_null_array(call->reply);
        return;
    }
    stream_reply_id(call, first);
    stream_reply_id(call, last);
    struct reply_mark mark = reply_deferred(call->reply);
    struct name_map_cursor walk = name_map_walk(&group->consumers);
    for (const struct stream_consumer *consumer; (consumer = name_map_next(&walk));) {
        if (consumer->pending.count == 0)
            continue;
        reply_array(call->reply, 2);
        reply_bulk(call->reply, consumer->name);
        reply_bulk_integer(call->reply, (int64_t)consumer->pending.count);
        consumers++;
    }
    reply_deferred_array(call->reply, mark, consumers);
}

struct pending_args {
    struct stream_id from, to;
    int64_t idle_ms, count;
    int consumer_at; /* 0: all consumers */
};

static bool stream_xpending_parse(struct call *call, struct pending_args *args)
{
    int first = 3;
    *args = (struct pending_args){};
    if (call->argc < 6 || call->argc > 9) {
        call_error_syntax(call);
        return false;
    }
    if (bytes_is(call->argv[3], "IDLE")) {
        if (!call_integer(call, 4, &args->idle_ms))
            return false;
        if (call->argc < 8) {
            call_error_syntax(call);
            return false;
        }
        first = 5;
    }
    if (!call_integer(call, first + 2, &args->count) ||
        !stream_parse_interval_end(call, first, true, &args->from) ||
        !stream_parse_interval_end(call, first + 1, false, &args->to))
        return false;
    args->consumer_at = first + 3 < call->argc ? first + 3 : 0;
    return true;
}

static void stream_xpending_reply_entries(
    struct call *call, const struct stream_group *group, const struct pending_args *args)
{
    const struct stream_consumer *only = NULL;
    if (args->consumer_at) {
        only = stream_consumer_find(group, call->argv[args->consumer_at]);
        if (!only) {
            reply_array(call->reply, 0);
            return;
        }
    }
    struct idmap_cursor cursor = idmap_seek(only ? &only->pending : &group->pending, args->from);
    struct stream_id id;
    int64_t count = 0;
    struct reply_mark mark = reply_deferred(call->reply);
    while (count < args->count && idmap_next(&cursor, &id, NULL) &&
           stream_id_compare(id, args->to) <= 0) {
        const struct stream_pending *pending = idmap_find(&group->pending, id);
        int64_t idle = call->now - pending->delivered_ms;
        if (args->idle_ms && idle < args->idle_ms)
            continue;
        reply_array(call->reply, 4);
        stream_reply_id(call, id);
        reply_bulk(call->reply, stream_consumer_of(group, pending)->name);
        reply_integer(call->reply, idle < 0 ? 0 : idle);
        reply_integer(call->reply, (int64_t)pending->deliveries);
        count++;
    }
    reply_deferred_array(call->reply, mark, (size_t)count);
}

static void stream_xpending(struct call *call)
{
    struct key key;
    struct pending_args args;
    bool wrong, summary = call->argc == 3;
    if (!summary && !stream_xpending_parse(call, &args))
        return;
    bool exists = key_read_type(call, 1, TYPE_STREAM, &key, &wrong);
    if (wrong)
        return;
    const struct stream_group *group =
        exists ? stream_group_find(stream_from_entry(key.entry), call->argv[2]) : NULL;
    if (!group)
        stream_error_no_key_or_group(call, &key, call->argv[2]);
    else if (summary)
        stream_xpending_reply_summary(call, group);
    else
        stream_xpending_reply_entries(call, group, &args);
}

/* ---- The table ---- */

#define GROUP_ARG ARG("group", ARG_STRING)
#define GROUPNAME_ARG ARG("groupname", ARG_STRING)

static const struct command_arg position_choice[] = { ARG("id", ARG_STRING), TOKEN("new_id", "$"),
    {} };
static const struct command_arg filter_block[] = { OPTION("min-idle-time", ARG_INTEGER, "IDLE",
                                                       "6.2.0"),
    ARG("start", ARG_STRING), ARG("end", ARG_STRING), ARG("count", ARG_INTEGER),
    OPTION("consumer", ARG_STRING, NULL, NULL), {} };

static const struct command xgroup_subcommands[] = {
    { "create", stream_xgroup_create, -5, CMD_WRITE | CMD_DENYOOM,
        KEYS(KEYS_AT(2, KEY_RW | KEY_INSERT, 0)), .group = "stream", .since = "5.0.0",
        .complexity = "O(1)", .summary = "Adds a consumer group to a stream",
        .history = HISTORY({ "7.0.0", "New option `ENTRIESREAD`" }),
        .args = ARGS(KEY_ARG, GROUPNAME_ARG, CHOICE("id", 0, position_choice),
            { "mkstream", ARG_PURE_TOKEN, ARG_OPTIONAL, "MKSTREAM", 0, NULL, NULL },
            OPTION("entries_read", ARG_INTEGER, "ENTRIESREAD", NULL)) },
    { "createconsumer", stream_xgroup_createconsumer, 5, CMD_WRITE | CMD_DENYOOM,
        KEYS(KEYS_AT(2, KEY_RW | KEY_INSERT, 0)), .group = "stream", .since = "6.2.0",
        .complexity = "O(1)", .summary = "Adds a consumer to a group",
        .args = ARGS(KEY_ARG, GROUPNAME_ARG, ARG("consumername", ARG_STRING)) },
    { "delconsumer", stream_xgroup_delconsumer, 5, CMD_WRITE,
        KEYS(KEYS_AT(2, KEY_RW | KEY_DELETE, 0)), .group = "stream", .since = "5.0.0",
        .complexity = "O(N) with N pending entries of the consumer",
        .summary = "Removes a consumer from a group, with its pending entries",
        .args = ARGS(KEY_ARG, GROUPNAME_ARG, ARG("consumername", ARG_STRING)) },
    { "destroy", stream_xgroup_destroy, 4, CMD_WRITE, KEYS(KEYS_AT(2, KEY_RW | KEY_DELETE, 0)),
        .group = "stream", .since = "5.0.0",
        .complexity = "O(N) with N pending entries of the group",
        .summary = "Removes a consumer group", .args = ARGS(KEY_ARG, GROUPNAME_ARG) },
    { "help", call_help, 2, CMD_LOADING | CMD_STALE, .categories = "@stream", .group = "stream",
        .since = "5.0.0", .complexity = "O(1)", .summary = "Lists the subcommands" },
    { "setid", stream_xgroup_setid, -5, CMD_WRITE, KEYS(KEYS_AT(2, KEY_RW | KEY_UPDATE, 0)),
        .group = "stream", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Sets the last delivered ID of a consumer group",
        .history = HISTORY({ "7.0.0", "New option `ENTRIESREAD`" }),
        .args = ARGS(KEY_ARG, GROUPNAME_ARG, CHOICE("id", 0, position_choice),
            OPTION("entries_read", ARG_INTEGER, "ENTRIESREAD", NULL)) },
    {}
};

const struct command stream_group_commands[] = {
    { "xack", stream_xack, -4, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_UPDATE)),
        .group = "stream", .since = "5.0.0", .complexity = "O(1) for each given ID",
        .summary = "Marks delivered entries as processed in a consumer group",
        .args = ARGS(KEY_ARG, GROUP_ARG, ARG_MANY("id", ARG_STRING)) },
    { "xgroup", NULL, -2, 0, .group = "stream", .since = "5.0.0",
        .complexity = "Depends on the subcommand", .summary = "Manages consumer groups",
        .subcommands = xgroup_subcommands },
    { "xpending", stream_xpending, -3, CMD_READONLY, keys_first_ro, .group = "stream",
        .since = "5.0.0", .complexity = "O(N) for N returned entries or consumers",
        .summary = "Lists entries that were delivered but not yet acknowledged",
        .tips = TIPS("nondeterministic_output"),
        .history = HISTORY({ "6.2.0", "New option `IDLE`; either ID may be exclusive" }),
        .args = ARGS(KEY_ARG, GROUP_ARG,
            { "filters", ARG_BLOCK, ARG_OPTIONAL, NULL, 0, NULL, filter_block }) },
    {}
};
