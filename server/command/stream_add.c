/* XADD and XTRIM, which share the options that say how a stream is trimmed. Options that
 * Redis 7.0 does not have are not journaled; their effects are, as commands of their own. */
#include "server/command/stream_producer.h"
#include "server/config/config.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdlib.h>

/* ---- Arguments ---- */

struct stream_add_args {
    struct stream_trim trim;
    enum stream_references references;
    int value_at;               /* the argument with the length or ID to trim to; 0: none */
    int id_at;                  /* XADD: the argument with the ID of the new entry */
    bool limited;               /* LIMIT was given */
    bool no_stream;             /* NOMKSTREAM: do not create the stream */
    struct bytes producer, iid; /* of IDMP and IDMPAUTO; empty: none */
    char auto_iid[STREAM_IDMP_AUTO_LEN]; /* `iid` points here with IDMPAUTO */
};

/* Reads the arguments of MAXLEN or MINID. *at: the index of that word, then of its last
 * argument. */
static bool stream_parse_trim(
    struct call *call, int *at, struct stream_add_args *args, enum stream_trim_by by)
{
    if (args->trim.by != STREAM_TRIM_NONE) {
        reply_error(call->reply,
            "syntax error, MAXLEN and MINID options at the same time are not compatible");
        return false;
    }
    args->trim.by = by;
    if (call->argc - 1 - *at >= 2) {
        args->trim.approximate = bytes_is(call->argv[*at + 1], "~");
        *at += args->trim.approximate || bytes_is(call->argv[*at + 1], "=");
    }
    args->value_at = ++*at;
    if (by == STREAM_TRIM_ID)
        return stream_parse_id(call, *at, 0, &args->trim.id);
    int64_t length;
    if (!call_integer(call, *at, &length))
        return false;
    args->trim.length = (uint64_t)length;
    if (length >= 0)
        return true;
    reply_error(call->reply, "The MAXLEN argument must be >= 0.");
    return false;
}

static bool stream_parse_trim_limit(struct call *call, int at, struct stream_add_args *args)
{
    int64_t limit;
    if (!call_integer(call, at, &limit))
        return false;
    args->trim.limit = (uint64_t)limit;
    args->limited = true;
    if (limit >= 0)
        return true;
    reply_error(call->reply, "The LIMIT argument must be >= 0.");
    return false;
}

/* Reads the arguments of IDMP or IDMPAUTO. *at: as for stream_parse_trim. */
static bool stream_parse_producer(
    struct call *call, int *at, struct stream_add_args *args, bool is_auto)
{
    if (args->producer.len > 0) {
        reply_error(call->reply, "syntax error, IDMP/IDMPAUTO specified multiple times");
        return false;
    }
    args->producer = call->argv[++*at];
    args->iid =
        is_auto ? (struct bytes){ args->auto_iid, STREAM_IDMP_AUTO_LEN } : call->argv[++*at];
    if (args->producer.len > 0 && args->iid.len > 0)
        return true;
    reply_error(call->reply, "syntax error, %s requires a non-empty %s ID",
        is_auto ? "IDMPAUTO" : "IDMP", args->producer.len > 0 ? "idempotent" : "producer");
    return false;
}

/* Checks the options against each other and sets the limit of a trim. With "~" a trim removes at
 * most a limited number of entries, by default as many as 100 full listpacks hold. There is no
 * limit for commands that come from the journal: they must remove what the primary removed. */
static bool stream_check_trim(struct call *call, struct stream_add_args *args)
{
    enum { LIMIT_DEFAULT = 10000, LIMIT_MAX = 1000000 };
    if (args->trim.limit && args->trim.by == STREAM_TRIM_NONE) {
        reply_error(call->reply,
            "syntax error, LIMIT cannot be used without specifying a trimming strategy");
        return false;
    }
    if (!args->id_at && args->trim.by == STREAM_TRIM_NONE) {
        reply_error(call->reply, "syntax error, XTRIM must be called with a trimming strategy");
        return false;
    }
    if (!call_from_client(call)) {
        args->trim.limit = 0;
    } else if (args->limited && !args->trim.approximate) {
        reply_error(call->reply, "syntax error, LIMIT cannot be used without the special ~ option");
        return false;
    } else if (!args->limited && args->trim.approximate) {
        int64_t limit = config_number(CONFIG_STREAM_NODE_MAX_ENTRIES);
        limit = limit > LIMIT_MAX / 100 ? LIMIT_MAX : limit * 100;
        args->trim.limit = (uint64_t)(limit > 0 ? limit : LIMIT_DEFAULT);
    }
    return true;
}

/* The ID in an XADD: *, ms-seq or ms-*. */
struct stream_new_id {
    struct stream_id id;
    bool given, seq_given;
};

static bool stream_xadd_parse_id(struct call *call, int at, struct stream_new_id *new_id)
{
    struct bytes text = call->argv[at];
    new_id->given = !bytes_is(text, "*");
    new_id->seq_given = true;
    if (!new_id->given)
        return true;
    if (text.len > 2 && memcmp(text.data + text.len - 2, "-*", 2) == 0) {
        new_id->seq_given = false;
        new_id->id.seq = 0;
        if (stream_parse_id_part((struct bytes){ text.data, text.len - 2 }, &new_id->id.ms))
            return true;
    }
    return stream_parse_id(call, at, 0, &new_id->id);
}

/* Reads the arguments of XADD up to the ID, or those of XTRIM (new_id NULL). */
static bool stream_add_parse(
    struct call *call, struct stream_add_args *args, struct stream_new_id *new_id)
{
    *args = (struct stream_add_args){};
    for (int i = 2; i < call->argc && !args->id_at; i++) {
        struct bytes option = call->argv[i];
        bool more = i + 1 < call->argc, ok = true;
        if (new_id && bytes_is(option, "*")) {
            args->id_at = i;
        } else if (bytes_is(option, "MAXLEN") && more) {
            ok = stream_parse_trim(call, &i, args, STREAM_TRIM_LENGTH);
        } else if (bytes_is(option, "MINID") && more) {
            ok = stream_parse_trim(call, &i, args, STREAM_TRIM_ID);
        } else if (bytes_is(option, "LIMIT") && more) {
            ok = stream_parse_trim_limit(call, ++i, args);
        } else if (new_id && bytes_is(option, "NOMKSTREAM")) {
            args->no_stream = true;
        } else if (new_id && bytes_is(option, "IDMP") && i + 2 < call->argc) {
            ok = stream_parse_producer(call, &i, args, false);
        } else if (new_id && bytes_is(option, "IDMPAUTO") && more) {
            ok = stream_parse_producer(call, &i, args, true);
        } else if (stream_parse_references(option, &args->references)) {
            continue;
        } else if (new_id) {
            args->id_at = i;
        } else {
            call_error_syntax(call);
            ok = false;
        }
        if (!ok || (args->id_at && !stream_xadd_parse_id(call, args->id_at, new_id)))
            return false;
    }
    if (args->producer.len > 0 && args->id_at && new_id->given && call_from_client(call)) {
        reply_error(
            call->reply, "syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
        return false;
    }
    return stream_check_trim(call, args);
}

/* The exact length or first ID after a trim. An approximate trim ("~") is journaled with it and
 * "=". */
static struct bytes stream_trim_result(
    const struct stream *stream, const struct stream_add_args *args, char *scratch)
{
    if (args->trim.by == STREAM_TRIM_ID)
        return stream_id_format(stream_edge(stream, true), scratch);
    return (struct bytes){ scratch, number_format_unsigned(scratch, stream->length) };
}

static struct bytes stream_trim_option(const struct stream_add_args *args)
{
    return args->trim.by == STREAM_TRIM_ID ? BYTES("MINID") : BYTES("MAXLEN");
}

/* ---- Trimming with DELREF and ACKED ---- */

struct stream_trimming {
    struct call *call;
    const struct key *key;
    struct stream_usage usage;
    bool has_kept; /* an entry was kept, so later removals leave gaps */
};

static enum stream_trim_choice stream_trim_choose_all(void *arg, struct stream_id id)
{
    struct stream_trimming *trimming = arg;
    stream_acknowledge_everywhere(trimming->call, trimming->key, &trimming->usage, id);
    return STREAM_TRIM_REMOVE;
}

static enum stream_trim_choice stream_trim_choose_acknowledged(void *arg, struct stream_id id)
{
    struct stream_trimming *trimming = arg;
    struct stream *stream = stream_from_entry(trimming->key->entry);
    if (stream_usage_is_unread(&trimming->usage, id))
        return STREAM_TRIM_STOP;
    if (stream_usage_find_pending(&trimming->usage, id)) {
        trimming->has_kept = true;
        return STREAM_TRIM_KEEP;
    }
    if (!trimming->has_kept)
        return STREAM_TRIM_REMOVE;
    stream_effect_delete(trimming->call, trimming->key, id);
    /* As that XDEL does on a replica. A Redis primary, which sends ACKED itself, does not. */
    if (call_from_client(trimming->call) && stream_id_compare(id, stream->max_deleted_id) > 0)
        stream->max_deleted_id = id;
    return STREAM_TRIM_REMOVE;
}

/* Trims the stream of the key, and journals that as XACK, XDEL and an XTRIM to the length that
 * remains. Returns how many entries were removed. */
static uint64_t stream_trim_with_effects(
    struct call *call, const struct key *key, const struct stream_add_args *args)
{
    struct stream *stream = stream_from_entry(key->entry);
    struct stream_trimming trimming = { call, key, { .stream = stream }, false };
    struct stream_trim trim = args->trim;
    trim.arg = &trimming;
    if (args->references == STREAM_DELREF)
        trim.choose = stream_trim_choose_all;
    else if (args->references == STREAM_ACKED)
        trim.choose = stream_trim_choose_acknowledged;
    uint64_t trimmed = stream_trim(stream, &trim);
    stream_usage_free(&trimming.usage);
    char digits[NUMBER_TEXT_MAX];
    struct bytes length = { digits, number_format_unsigned(digits, stream->length) };
    if (trimmed > 0)
        call_effect(
            call, (struct bytes[]){ BYTES("XTRIM"), key->name, BYTES("MAXLEN"), length }, 4);
    return trimmed;
}

/* ---- XADD ---- */

/* Whether the request has options that Redis 7.0 does not have. */
static bool stream_add_is_newer(const struct stream_add_args *args)
{
    return args->references != STREAM_NO_OPTION || args->producer.len > 0;
}

/* Chooses the ID of the new entry. False: it would not be larger than the last ID. */
static bool stream_xadd_choose_id(const struct call *call, const struct stream *stream,
    const struct stream_new_id *wanted, struct stream_id *id)
{
    if (wanted->given && wanted->seq_given) {
        *id = wanted->id;
    } else if (wanted->given) {
        *id = wanted->id.ms == stream->last_id.ms ? stream->last_id : wanted->id;
        if (wanted->id.ms == stream->last_id.ms && ++id->seq == 0)
            return false;
    } else if ((uint64_t)call->now > stream->last_id.ms) {
        *id = (struct stream_id){ (uint64_t)call->now, 0 };
    } else {
        *id = stream->last_id;
        stream_id_increase(id);
    }
    return stream_id_compare(*id, stream->last_id) > 0;
}

static void stream_xadd_effect(struct call *call, const struct stream *stream,
    const struct stream_add_args *args, struct stream_id id)
{
    char id_text[STREAM_ID_TEXT_MAX], trim_text[STREAM_ID_TEXT_MAX];
    int fields = call->argc - args->id_at - 1, argc = 0;
    struct bytes *argv = memory_alloc(((size_t)fields + 6) * sizeof(*argv));
    argv[argc++] = BYTES("XADD");
    argv[argc++] = call->argv[1];
    if (args->trim.by != STREAM_TRIM_NONE && !stream_add_is_newer(args)) {
        argv[argc++] = stream_trim_option(args);
        argv[argc++] = BYTES("=");
        argv[argc++] = args->trim.approximate ? stream_trim_result(stream, args, trim_text)
                                              : call->argv[args->value_at];
    }
    argv[argc++] = stream_id_format(id, id_text);
    memcpy(&argv[argc], &call->argv[args->id_at + 1], (size_t)fields * sizeof(*argv));
    call_effect(call, argv, argc + fields);
    free(argv);
}

static struct stream_limits stream_current_limits(void)
{
    return (struct stream_limits){ (size_t)config_number(CONFIG_STREAM_NODE_MAX_BYTES),
        (uint64_t)config_number(CONFIG_STREAM_NODE_MAX_ENTRIES) };
}

/* Appends the entry to the stream. False: the error is in the reply. */
static bool stream_xadd_append(struct call *call, struct stream *stream,
    const struct stream_add_args *args, const struct stream_new_id *new_id, struct stream_id *id)
{
    struct stream_limits limits = stream_current_limits();
    size_t count = (size_t)(call->argc - args->id_at - 1) / 2;
    if (stream_id_compare(stream->last_id, STREAM_ID_MAX) == 0)
        reply_error(
            call->reply, "The stream has exhausted the last possible ID, unable to add more items");
    else if (!stream_xadd_choose_id(call, stream, new_id, id))
        reply_error(call->reply, "The ID specified in XADD is equal or smaller than the target "
                                 "stream top item");
    else if (!stream_append(stream, *id, &call->argv[args->id_at + 1], count, &limits))
        reply_error(call->reply, "Elements are too large to be stored");
    else
        return true;
    return false;
}

/* For IDMP and IDMPAUTO. False: nothing is to be added, and the reply has been written. */
static bool stream_xadd_is_new(
    struct call *call, struct key *key, struct stream_add_args *args, bool has_id)
{
    if (!stream_producer_is_allowed(call))
        return false;
    if (args->iid.data == args->auto_iid)
        stream_idmp_hash_fields(&call->argv[args->id_at + 1],
            (size_t)(call->argc - args->id_at - 1) / 2, args->auto_iid);
    if (has_id)
        return true;
    if (stream_producer_reply_duplicate(call, key, args->producer, args->iid))
        return false;
    /* A Redis primary propagates its duplicates, with * for the ID. Here the record has expired. */
    if (!call_from_client(call))
        reply_null(call->reply);
    return call_from_client(call);
}

/* Journals the new entry of the key's stream, and trims the stream. Returns how many entries were
 * removed. */
static uint64_t stream_xadd_finish(struct call *call, const struct key *key,
    const struct stream_add_args *args, const struct stream_new_id *new_id, struct stream_id id)
{
    struct stream *stream = stream_from_entry(key->entry);
    bool trims = args->trim.by != STREAM_TRIM_NONE;
    if (stream_add_is_newer(args)) {
        stream_xadd_effect(call, stream, args, id);
        if (args->producer.len > 0)
            stream_producer_record(call, key, args->producer, args->iid, id);
        return trims ? stream_trim_with_effects(call, key, args) : 0;
    }
    uint64_t trimmed = trims ? stream_trim(stream, &args->trim) : 0;
    if (args->trim.approximate || !new_id->given || !new_id->seq_given)
        stream_xadd_effect(call, stream, args, id);
    return trimmed;
}

static void stream_xadd(struct call *call)
{
    struct stream_add_args args;
    struct stream_new_id new_id;
    struct key key;
    struct stream_id id;
    bool wrong;
    if (!stream_add_parse(call, &args, &new_id))
        return;
    int fields = call->argc - args.id_at - 1;
    if (!args.id_at || fields < 2 || fields % 2) {
        call_error_arity(call);
        return;
    }
    if (new_id.given && new_id.seq_given && stream_id_is_zero(new_id.id)) {
        reply_error(call->reply, "The ID specified in XADD must be greater than 0-0");
        return;
    }
    bool exists = key_write_type(call, 1, TYPE_STREAM, &key, &wrong);
    if (wrong)
        return;
    if (!exists && args.no_stream) {
        reply_null(call->reply);
        return;
    }
    if (args.producer.len > 0 && !stream_xadd_is_new(call, &key, &args, new_id.given))
        return;
    struct stream *stream = exists ? stream_key_begin_change(call, &key) : stream_create();
    if (!stream_xadd_append(call, stream, &args, &new_id, &id)) {
        if (!exists)
            stream_release(stream);
        return;
    }
    if (exists) {
        key_did_change(call, &key);
        block_signal(call, &key);
    } else {
        key_set(call, &key,
            entry_create_value(key.name, TYPE_STREAM, ENCODING_STREAM, stream, ENTRY_NO_EXPIRY));
    }
    uint64_t trimmed = stream_xadd_finish(call, &key, &args, &new_id, id);
    stream_reply_id(call, id);
    key_notify(call, &key, NOTIFY_STREAM, "xadd");
    if (trimmed > 0)
        key_notify(call, &key, NOTIFY_STREAM, "xtrim");
}

/* ---- XTRIM ---- */

static void stream_xtrim(struct call *call)
{
    struct stream_add_args args;
    struct key key;
    bool wrong;
    if (!stream_add_parse(call, &args, NULL))
        return;
    if (!key_write_type(call, 1, TYPE_STREAM, &key, &wrong)) {
        if (!wrong)
            reply_integer(call->reply, 0);
        return;
    }
    struct stream *stream = stream_key_begin_change(call, &key);
    bool is_newer = stream_add_is_newer(&args);
    uint64_t trimmed =
        is_newer ? stream_trim_with_effects(call, &key, &args) : stream_trim(stream, &args.trim);
    if (trimmed > 0) {
        key_did_change(call, &key);
        call_count_changes(call, trimmed);
        key_notify(call, &key, NOTIFY_STREAM, "xtrim");
    }
    if (trimmed > 0 && args.trim.approximate && !is_newer) {
        char text[STREAM_ID_TEXT_MAX];
        call_effect(call,
            (struct bytes[]){ BYTES("XTRIM"), key.name, stream_trim_option(&args), BYTES("="),
                stream_trim_result(stream, &args, text) },
            5);
    }
    reply_integer(call->reply, (int64_t)trimmed);
}

/* ---- The table ---- */

static const struct command_arg strategy_args[] = { TOKEN("maxlen", "MAXLEN"),
    { "minid", ARG_PURE_TOKEN, 0, "MINID", 0, "6.2.0", NULL }, {} };
static const struct command_arg operator_args[] = { TOKEN("equal", "="),
    TOKEN("approximately", "~"), {} };
static const struct command_arg trim_block[] = { CHOICE("strategy", 0, strategy_args),
    CHOICE("operator", ARG_OPTIONAL, operator_args), ARG("threshold", ARG_STRING),
    OPTION("count", ARG_INTEGER, "LIMIT", "6.2.0"), {} };
static const struct command_arg id_choice[] = { TOKEN("auto_id", "*"), ARG("id", ARG_STRING), {} };
static const struct command_arg idmp_block[] = { ARG("pid", ARG_STRING), ARG("iid", ARG_STRING),
    {} };
static const struct command_arg idmp_choice[] = { WITH("pid", ARG_STRING, "IDMPAUTO"),
    { "pid_iid", ARG_BLOCK, 0, "IDMP", 0, NULL, idmp_block }, {} };
static const struct command_arg field_block[] = { ARG("field", ARG_STRING),
    ARG("value", ARG_STRING), {} };

const struct command stream_add_commands[] = {
    { "xadd", stream_xadd, -5, CMD_WRITE | CMD_FAST | CMD_DENYOOM,
        KEYS({ KEY_BEGIN_INDEX, KEY_RW | KEY_UPDATE, 1, NULL, KEY_FIND_RANGE, 0, 1, 0, 0, 0,
            "UPDATE instead of INSERT because of the optional trimming feature" }),
        .group = "stream", .since = "5.0.0", .complexity = "O(1) to add, O(N) to trim N entries",
        .summary = "Adds an entry to the end of a stream", .tips = TIPS("nondeterministic_output"),
        .history = HISTORY({ "6.2.0", "New options `NOMKSTREAM`, `MINID` and `LIMIT`" },
            { "7.0.0", "New form of the ID: `<ms>-*`" },
            { "8.2.0", "New options `KEEPREF`, `DELREF` and `ACKED`" },
            { "8.6.0", "New options `IDMP` and `IDMPAUTO`" }),
        .args = ARGS(KEY_ARG,
            { "nomkstream", ARG_PURE_TOKEN, ARG_OPTIONAL, "NOMKSTREAM", 0, "6.2.0", NULL },
            { "condition", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "8.2.0", stream_references_args },
            { "idmp", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "8.6.0", idmp_choice },
            { "trim", ARG_BLOCK, ARG_OPTIONAL, NULL, 0, NULL, trim_block },
            CHOICE("id_or_auto", 0, id_choice),
            { "field_value", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, field_block }) },
    { "xtrim", stream_xtrim, -4, CMD_WRITE, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)), .group = "stream",
        .since = "5.0.0", .complexity = "O(N) for N removed entries",
        .summary = "Removes the oldest entries of a stream",
        .tips = TIPS("nondeterministic_output"),
        .history = HISTORY({ "6.2.0", "New options `MINID` and `LIMIT`" },
            { "8.2.0", "New options `KEEPREF`, `DELREF` and `ACKED`" }),
        .args = ARGS(KEY_ARG, { "trim", ARG_BLOCK, 0, NULL, 0, NULL, trim_block },
            { "condition", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "8.2.0", stream_references_args }) },
    {}
};
