/* XDEL, and XDELEX and XACKDEL, which also take the consumer groups into account. These two are
 * journaled as XACK and XDEL, which every replica understands. */
#include "server/command/stream_key.h"
#include "server/request/command_rows.h"

#include "common/number.h"

/* False: there is no such entry. */
static bool stream_delete_entry(struct stream *stream, struct stream_id id)
{
    if (!stream_delete(stream, id))
        return false;
    if (stream_id_compare(id, stream->max_deleted_id) > 0)
        stream->max_deleted_id = id;
    return true;
}

static void stream_delete_announce(struct call *call, struct key *key)
{
    key_did_change(call, key);
    key_notify(call, key, NOTIFY_STREAM, "xdel");
}

static void stream_xdel(struct call *call)
{
    struct key key;
    bool wrong;
    int64_t deleted = 0;
    if (!key_write_type(call, 1, TYPE_STREAM, &key, &wrong)) {
        if (!wrong)
            reply_integer(call->reply, 0);
        return;
    }
    if (!stream_check_ids(call, 2, call->argc))
        return;
    struct stream *stream = stream_key_begin_change(call, &key);
    for (int i = 2; i < call->argc; i++) {
        struct stream_id id;
        stream_id_from_text(call->argv[i], 0, &id);
        deleted += stream_delete_entry(stream, id);
    }
    call_count_changes(call, (size_t)deleted);
    if (deleted > 0)
        stream_delete_announce(call, &key);
    reply_integer(call->reply, deleted);
}

/* ---- XDELEX and XACKDEL ---- */

/* The reply for one ID. */
enum stream_delete_result { ID_UNKNOWN = -1, ID_DELETED = 1, ID_STILL_REFERENCED = 2 };

struct stream_delete_args {
    enum stream_references references;
    int first, end; /* the arguments with the IDs; first 0: none */
};

/* Reads the number of IDs at argv[at]. False: the error is in the reply. */
static bool stream_delete_parse_count(struct call *call, int at, struct stream_delete_args *args)
{
    int64_t count;
    if (!number_parse(call->argv[at], &count) || count < 1) {
        reply_error(call->reply, "Number of IDs must be a positive integer");
        return false;
    }
    if (count > call->argc - at - 1) {
        reply_error(call->reply, "The `numids` parameter must match the number of arguments");
        return false;
    }
    args->first = at + 1;
    args->end = args->first + (int)count;
    return true;
}

/* Reads the arguments from argv[at] on. False: the error is in the reply. */
static bool stream_delete_parse(struct call *call, int at, struct stream_delete_args *args)
{
    *args = (struct stream_delete_args){};
    while (at < call->argc) {
        if (stream_parse_references(call->argv[at], &args->references)) {
            at++;
            continue;
        }
        if (at + 1 == call->argc || !bytes_is(call->argv[at], "IDS"))
            break;
        if (!stream_delete_parse_count(call, at + 1, args))
            return false;
        at = args->end;
    }
    if (at == call->argc && args->first)
        return true;
    call_error_syntax(call);
    return false;
}

/* group: the one in which XACKDEL acknowledges the entry; NULL for XDELEX. */
static enum stream_delete_result stream_delete_one(struct call *call, const struct key *key,
    struct stream_usage *usage, struct stream_group *group, enum stream_references references,
    struct stream_id id)
{
    struct stream *stream = stream_from_entry(key->entry);
    if (group && !stream_acknowledge(call, key, group, id))
        return ID_UNKNOWN;
    if (references == STREAM_ACKED &&
        (stream_usage_is_unread(usage, id) || stream_usage_find_pending(usage, id)))
        return ID_STILL_REFERENCED;
    if (references == STREAM_DELREF)
        stream_acknowledge_everywhere(call, key, usage, id);
    if (!stream_delete_entry(stream, id))
        return group ? ID_DELETED : ID_UNKNOWN;
    stream_effect_delete(call, key, id);
    return ID_DELETED;
}

static void stream_delete_run(struct call *call, bool acknowledges)
{
    struct stream_delete_args args;
    struct key key;
    bool wrong, exists = acknowledges ? key_read_type(call, 1, TYPE_STREAM, &key, &wrong)
                                      : key_write_type(call, 1, TYPE_STREAM, &key, &wrong);
    if (wrong || !stream_delete_parse(call, acknowledges ? 3 : 2, &args))
        return;
    if (!exists ||
        (acknowledges && !stream_group_find(stream_from_entry(key.entry), call->argv[2]))) {
        reply_array(call->reply, (size_t)(args.end - args.first));
        for (int i = args.first; i < args.end; i++)
            reply_integer(call->reply, ID_UNKNOWN);
        return;
    }
    if (!stream_check_ids(call, args.first, args.end))
        return;
    struct stream *stream = stream_key_begin_change(call, &key);
    struct stream_group *group = acknowledges ? stream_group_find(stream, call->argv[2]) : NULL;
    struct stream_usage usage = { .stream = stream };
    uint64_t length = stream->length;
    reply_array(call->reply, (size_t)(args.end - args.first));
    for (int i = args.first; i < args.end; i++) {
        struct stream_id id;
        stream_id_from_text(call->argv[i], 0, &id);
        reply_integer(
            call->reply, stream_delete_one(call, &key, &usage, group, args.references, id));
    }
    stream_usage_free(&usage);
    call_count_changes(call, length - stream->length);
    if (stream->length < length)
        stream_delete_announce(call, &key);
}

static void stream_xdelex(struct call *call)
{
    stream_delete_run(call, false);
}

static void stream_xackdel(struct call *call)
{
    stream_delete_run(call, true);
}

/* ---- The table ---- */

static const struct command_arg ids_block[] = { ARG("numids", ARG_INTEGER),
    ARG_MANY("id", ARG_STRING), {} };

const struct command stream_delete_commands[] = {
    { "xackdel", stream_xackdel, -6, CMD_WRITE | CMD_FAST,
        KEYS(ONE_KEY(KEY_RW | KEY_UPDATE | KEY_DELETE)), .group = "stream", .since = "8.2.0",
        .complexity = "O(1) for each given ID; with DELREF or ACKED, O(N) for N groups",
        .summary = "Acknowledges entries in a consumer group, and removes them from the stream",
        .args = ARGS(KEY_ARG, ARG("group", ARG_STRING),
            CHOICE("condition", ARG_OPTIONAL, stream_references_args),
            { "ids", ARG_BLOCK, 0, "IDS", 0, NULL, ids_block }) },
    { "xdel", stream_xdel, -3, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)),
        .group = "stream", .since = "5.0.0", .complexity = "O(1) for each given ID",
        .summary = "Removes entries from a stream",
        .args = ARGS(KEY_ARG, ARG_MANY("id", ARG_STRING)) },
    { "xdelex", stream_xdelex, -5, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)),
        .group = "stream", .since = "8.2.0",
        .complexity = "O(1) for each given ID; with DELREF or ACKED, O(N) for N groups",
        .summary = "Removes entries from a stream, taking its consumer groups into account",
        .args = ARGS(KEY_ARG, CHOICE("condition", ARG_OPTIONAL, stream_references_args),
            { "ids", ARG_BLOCK, 0, "IDS", 0, NULL, ids_block }) },
    {}
};
