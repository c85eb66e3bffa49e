/* XINFO: the state of a stream, its groups and their consumers. */
#include "server/command/stream_key.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"
#include "server/type/stream_idmp.h"
#include <stdckdint.h>

enum { FULL_DEFAULT = 10 }; /* entries and pending entries that FULL lists without COUNT */

static bool stream_info_find_stream(struct call *call, struct key *key)
{
    bool wrong, exists = key_read_type(call, 2, TYPE_STREAM, key, &wrong);
    if (!exists && !wrong)
        reply_error(call->reply, "no such key");
    return exists;
}

static void stream_info_field(struct call *call, const char *name)
{
    reply_bulk_text(call->reply, name);
}

static void stream_info_integer_field(struct call *call, const char *name, uint64_t value)
{
    stream_info_field(call, name);
    reply_integer(call->reply, (int64_t)value);
}

static void stream_info_id_field(struct call *call, const char *name, struct stream_id id)
{
    stream_info_field(call, name);
    stream_reply_id(call, id);
}

/* ---- XINFO STREAM ---- */

/* "radix-tree-nodes" in the reply describes redis-server's memory: the number of nodes in its
 * radix tree with compressed paths, whose keys are the first IDs of the listpacks. Here there is no
 * such tree, so its nodes are counted from the IDs: one for each ID, one for each place where IDs
 * diverge, and one for each path of more than one byte between those. */
struct tree_count {
    size_t nodes;
    int stack[STREAM_ID_BYTES + 1]; /* depths at which IDs diverge, on the way to the last ID */
    int top;
};

/* Counts the node at this depth and the path to it from the node at `parent` (-1: the root). */
static void stream_info_count_below(struct tree_count *count, int depth, int parent)
{
    count->nodes += depth > parent + 1 ? 2 : 1;
}

/* No further ID shares more than `depth` bytes with the last one (-1: there are no more IDs).
 * Counts the last ID and the deeper nodes above it. */
static void stream_info_count_complete(struct tree_count *count, int depth)
{
    int below = STREAM_ID_BYTES;
    while (count->top > 0 && count->stack[count->top - 1] > depth) {
        int parting = count->stack[--count->top];
        stream_info_count_below(count, below, parting);
        below = parting;
    }
    stream_info_count_below(count, below, depth);
}

static size_t stream_info_count_tree_nodes(const struct stream *stream)
{
    struct tree_count count = {};
    char previous[STREAM_ID_BYTES], next[STREAM_ID_BYTES];
    for (size_t i = 0; i < stream_node_count(stream); i++) {
        stream_id_encode(stream_node_id(stream, i), next);
        int same = 0;
        while (i > 0 && previous[same] == next[same])
            same++;
        if (i > 0) {
            stream_info_count_complete(&count, same);
            if (count.top == 0 || count.stack[count.top - 1] != same)
                count.stack[count.top++] = same;
        }
        memcpy(previous, next, sizeof(next));
    }
    if (stream_node_count(stream) == 0)
        return 1;
    stream_info_count_complete(&count, -1);
    return count.nodes;
}

static void stream_info_idmp_fields(struct call *call, const struct stream_idmp *idmp)
{
    uint64_t producers, records;
    stream_idmp_count(idmp, call->now, &producers, &records);
    stream_info_integer_field(call, "idmp-duration", idmp->limits.duration);
    stream_info_integer_field(call, "idmp-maxsize", idmp->limits.size);
    stream_info_integer_field(call, "pids-tracked", producers);
    stream_info_integer_field(call, "iids-tracked", records);
    stream_info_integer_field(call, "iids-added", idmp->added);
    stream_info_integer_field(call, "iids-duplicates", idmp->duplicates);
}

/* Begins the reply, a map. The caller adds `more` fields. */
static void stream_info_common_fields(struct call *call, const struct stream *stream, size_t more)
{
    enum { COMMON_FIELDS = 7, IDMP_FIELDS = 6 };
    reply_map(call->reply, COMMON_FIELDS + (stream->idmp ? IDMP_FIELDS : 0) + more);
    stream_info_integer_field(call, "length", stream->length);
    stream_info_integer_field(call, "radix-tree-keys", stream_node_count(stream));
    stream_info_integer_field(call, "radix-tree-nodes", stream_info_count_tree_nodes(stream));
    stream_info_id_field(call, "last-generated-id", stream->last_id);
    stream_info_id_field(call, "max-deleted-entry-id", stream->max_deleted_id);
    stream_info_integer_field(call, "entries-added", stream->entries_added);
    stream_info_id_field(call, "recorded-first-entry-id", stream->first_id);
    if (stream->idmp)
        stream_info_idmp_fields(call, stream->idmp);
}

static void stream_info_edge_field(
    struct call *call, const char *name, const struct stream *stream, bool first)
{
    struct stream_cursor cursor = stream_walk(stream, STREAM_ID_MIN, STREAM_ID_MAX, !first);
    struct stream_entry entry;
    stream_info_field(call, name);
    if (stream_next(&cursor, &entry))
        stream_reply_entry(call, &entry);
    else
        reply_null(call->reply);
}

static void stream_info_read_field(struct call *call, int64_t entries_read)
{
    stream_info_field(call, "entries-read");
    if (entries_read == STREAM_ENTRIES_READ_UNKNOWN)
        reply_null(call->reply);
    else
        reply_integer(call->reply, entries_read);
}

static void stream_info_lag_field(
    struct call *call, const struct stream *stream, const struct stream_group *group)
{
    uint64_t lag;
    stream_info_field(call, "lag");
    if (stream_group_lag(stream, group, &lag))
        reply_integer(call->reply, (int64_t)lag);
    else
        reply_null(call->reply);
}

/* ---- FULL ---- */

static size_t stream_info_limit(size_t count, uint64_t limit)
{
    return limit && count > limit ? (size_t)limit : count;
}

static void stream_info_reply_pending(
    struct call *call, const struct stream_group *group, uint64_t limit)
{
    struct idmap_cursor cursor = idmap_seek(&group->pending, STREAM_ID_MIN);
    struct stream_id id;
    const void *value;
    size_t count = stream_info_limit(group->pending.count, limit);
    stream_info_field(call, "pending");
    reply_array(call->reply, count);
    while (count-- > 0 && idmap_next(&cursor, &id, &value)) {
        const struct stream_pending *pending = value;
        reply_array(call->reply, 4);
        stream_reply_id(call, id);
        reply_bulk(call->reply, stream_consumer_of(group, pending)->name);
        reply_integer(call->reply, pending->delivered_ms);
        reply_integer(call->reply, (int64_t)pending->deliveries);
    }
}

static void stream_info_reply_consumer(struct call *call, const struct stream_group *group,
    const struct stream_consumer *consumer, uint64_t limit)
{
    struct idmap_cursor cursor = idmap_seek(&consumer->pending, STREAM_ID_MIN);
    struct stream_id id;
    size_t count = stream_info_limit(consumer->pending.count, limit);
    reply_map(call->reply, 5);
    stream_info_field(call, "name");
    reply_bulk(call->reply, consumer->name);
    stream_info_integer_field(call, "seen-time", (uint64_t)consumer->seen_ms);
    stream_info_field(call, "active-time");
    reply_integer(call->reply, consumer->active_ms);
    stream_info_integer_field(call, "pel-count", consumer->pending.count);
    stream_info_field(call, "pending");
    reply_array(call->reply, count);
    while (count-- > 0 && idmap_next(&cursor, &id, NULL)) {
        const struct stream_pending *pending = idmap_find(&group->pending, id);
        reply_array(call->reply, 3);
        stream_reply_id(call, id);
        reply_integer(call->reply, pending->delivered_ms);
        reply_integer(call->reply, (int64_t)pending->deliveries);
    }
}

static void stream_info_reply_group(struct call *call, const struct stream *stream,
    const struct stream_group *group, uint64_t limit)
{
    reply_map(call->reply, 7);
    stream_info_field(call, "name");
    reply_bulk(call->reply, group->name);
    stream_info_id_field(call, "last-delivered-id", group->last_id);
    stream_info_read_field(call, group->entries_read);
    stream_info_lag_field(call, stream, group);
    stream_info_integer_field(call, "pel-count", group->pending.count);
    stream_info_reply_pending(call, group, limit);
    stream_info_field(call, "consumers");
    reply_array(call->reply, stream_consumer_count(group));
    struct name_map_cursor consumers = name_map_walk(&group->consumers);
    for (const struct stream_consumer *consumer; (consumer = name_map_next(&consumers));)
        stream_info_reply_consumer(call, group, consumer, limit);
}

static void stream_info_reply_full(struct call *call, const struct stream *stream, uint64_t limit)
{
    stream_info_common_fields(call, stream, 2);
    stream_info_field(call, "entries");
    stream_reply_range(call, stream, STREAM_ID_MIN, STREAM_ID_MAX, false, limit);
    stream_info_field(call, "groups");
    reply_array(call->reply, stream_group_count(stream));
    struct name_map_cursor groups = name_map_walk(&stream->groups);
    for (const struct stream_group *group; (group = name_map_next(&groups));)
        stream_info_reply_group(call, stream, group, limit);
}

static void stream_xinfo_stream(struct call *call)
{
    struct key key;
    int64_t limit = FULL_DEFAULT;
    bool full = call->argc > 3;
    if (!stream_info_find_stream(call, &key))
        return;
    if (full && (!bytes_is(call->argv[3], "FULL") || (call->argc != 4 && call->argc != 6) ||
                    (call->argc == 6 && !bytes_is(call->argv[4], "COUNT")))) {
        call_error_subcommand(call);
        return;
    }
    if (call->argc == 6 && !call_integer(call, 5, &limit))
        return;
    const struct stream *stream = stream_from_entry(key.entry);
    if (full) {
        stream_info_reply_full(call, stream, limit < 0 ? FULL_DEFAULT : (uint64_t)limit);
        return;
    }
    stream_info_common_fields(call, stream, 3);
    stream_info_integer_field(call, "groups", stream_group_count(stream));
    stream_info_edge_field(call, "first-entry", stream, true);
    stream_info_edge_field(call, "last-entry", stream, false);
}

/* ---- XINFO GROUPS and CONSUMERS ---- */

static void stream_xinfo_groups(struct call *call)
{
    struct key key;
    if (!stream_info_find_stream(call, &key))
        return;
    const struct stream *stream = stream_from_entry(key.entry);
    reply_array(call->reply, stream_group_count(stream));
    struct name_map_cursor groups = name_map_walk(&stream->groups);
    for (const struct stream_group *group; (group = name_map_next(&groups));) {
        reply_map(call->reply, 6);
        stream_info_field(call, "name");
        reply_bulk(call->reply, group->name);
        stream_info_integer_field(call, "consumers", stream_consumer_count(group));
        stream_info_integer_field(call, "pending", group->pending.count);
        stream_info_id_field(call, "last-delivered-id", group->last_id);
        stream_info_read_field(call, group->entries_read);
        stream_info_lag_field(call, stream, group);
    }
}

/* The ms since a Unix time, which may be any number after RESTORE. */
static int64_t stream_info_since(const struct call *call, int64_t time)
{
    int64_t since;
    return ckd_sub(&since, call->now, time) ? INT64_MAX : since < 0 ? 0 : since;
}

static void stream_xinfo_consumers(struct call *call)
{
    struct key key;
    if (!stream_info_find_stream(call, &key))
        return;
    const struct stream_group *group =
        stream_group_find(stream_from_entry(key.entry), call->argv[3]);
    if (!group) {
        stream_error_no_group(call, &key, call->argv[3]);
        return;
    }
    reply_array(call->reply, stream_consumer_count(group));
    struct name_map_cursor consumers = name_map_walk(&group->consumers);
    for (const struct stream_consumer *consumer; (consumer = name_map_next(&consumers));) {
        reply_map(call->reply, 4);
        stream_info_field(call, "name");
        reply_bulk(call->reply, consumer->name);
        stream_info_integer_field(call, "pending", consumer->pending.count);
        stream_info_integer_field(
            call, "idle", (uint64_t)stream_info_since(call, consumer->seen_ms));
        stream_info_field(call, "inactive");
        reply_integer(call->reply,
            consumer->active_ms == -1 ? -1 : stream_info_since(call, consumer->active_ms));
    }
}

/* ---- The table ---- */

static const struct command_arg full_block[] = { OPTION("count", ARG_INTEGER, "COUNT", NULL), {} };

static const struct command xinfo_subcommands[] = {
    { "consumers", stream_xinfo_consumers, 4, CMD_READONLY,
        KEYS(KEYS_AT(2, KEY_RO | KEY_ACCESS, 0)), .group = "stream", .since = "5.0.0",
        .complexity = "O(1)", .summary = "Lists the consumers of a group",
        .tips = TIPS("nondeterministic_output"),
        .args = ARGS(KEY_ARG, ARG("groupname", ARG_STRING)) },
    { "groups", stream_xinfo_groups, 3, CMD_READONLY, KEYS(KEYS_AT(2, KEY_RO | KEY_ACCESS, 0)),
        .group = "stream", .since = "5.0.0", .complexity = "O(1)",
        .summary = "Lists the consumer groups of a stream",
        .history = HISTORY({ "7.0.0", "New fields `entries-read` and `lag`" }),
        .args = ARGS(KEY_ARG) },
    { "help", call_help, 2, CMD_LOADING | CMD_STALE, .categories = "@stream", .group = "stream",
        .since = "5.0.0", .complexity = "O(1)", .summary = "Lists the subcommands" },
    { "stream", stream_xinfo_stream, -3, CMD_READONLY, KEYS(KEYS_AT(2, KEY_RO | KEY_ACCESS, 0)),
        .group = "stream", .since = "5.0.0", .complexity = "O(N) with N listpacks in the stream",
        .summary = "Describes a stream",
        .history = HISTORY({ "6.0.0", "New option `FULL`" },
            { "7.0.0", "New fields `entries-added`, `max-deleted-entry-id`, "
                       "`recorded-first-entry-id`, `entries-read` and `lag`" }),
        .args = ARGS(KEY_ARG, { "full", ARG_BLOCK, ARG_OPTIONAL, "FULL", 0, NULL, full_block }) },
    {}
};

const struct command stream_info_commands[] = {
    { "xinfo", NULL, -2, 0, .group = "stream", .since = "5.0.0",
        .complexity = "Depends on the subcommand",
        .summary = "Describes streams and their consumer groups",
        .subcommands = xinfo_subcommands },
    {}
};
