/* XCFGSET and XIDMPRECORD, and the part of XADD that recognizes duplicates (type/stream_idmp.h).
 *
 * Records expire by each node's own clock. So only the primary decides what is a duplicate: a
 * replica adds every entry that comes with an ID, and replaces a record that it still has. For the
 * same reason the journal gets a plain XADD and an XIDMPRECORD, not XADD IDMP. */
#include "server/command/stream_producer.h"

#include "server/config/config.h"
#include "server/journal/journal.h"
#include "server/request/command_rows.h"

static struct stream_idmp_limits stream_producer_limits(const struct stream *stream)
{
    if (stream->idmp)
        return stream->idmp->limits;
    return (struct stream_idmp_limits){ (uint32_t)config_number(CONFIG_STREAM_IDMP_DURATION),
        (uint32_t)config_number(CONFIG_STREAM_IDMP_MAXSIZE) };
}

static struct stream_idmp *stream_producer_ensure_idmp(struct stream *stream)
{
    if (!stream->idmp)
        stream->idmp = stream_idmp_create(stream_producer_limits(stream));
    return stream->idmp;
}

bool stream_producer_is_allowed(struct call *call)
{
    if (config_number(CONFIG_RDB_FORMAT) != CONFIG_RDB_VALKEY || !call_from_client(call))
        return true;
    reply_error(call->reply, "idempotent IDs need 'rdb-format redis', because Valkey can neither "
                             "load nor replicate them");
    return false;
}

bool stream_producer_reply_duplicate(
    struct call *call, struct key *key, struct bytes producer, struct bytes iid)
{
    const struct stream_idmp *idmp = key->entry ? stream_from_entry(key->entry)->idmp : NULL;
    struct stream_id id;
    if (!idmp || !stream_idmp_find(idmp, producer, iid, call->now, &id))
        return false;
    stream_key_begin_change(call, key)->idmp->duplicates++;
    stream_reply_id(call, id);
    /* The client did not receive the first reply. WAIT and `appendfsync always` must cover that
     * write. */
    if (call_from_client(call) && journal_is_active(call->executor->journal))
        call->session->write_offset = journal_offset(call->executor->journal);
    return true;
}

void stream_producer_record(struct call *call, const struct key *key, struct bytes producer,
    struct bytes iid, struct stream_id id)
{
    char text[STREAM_ID_TEXT_MAX];
    stream_idmp_add(
        stream_producer_ensure_idmp(stream_from_entry(key->entry)), producer, iid, id, call->now);
    call_changed(call);
    call_effect(call,
        (struct bytes[]){
            BYTES("XIDMPRECORD"), key->name, producer, iid, stream_id_format(id, text) },
        5);
}

/* Looks up the stream argv[1]. False: the error is in the reply. */
static bool stream_producer_find_stream(struct call *call, struct key *key)
{
    bool wrong, exists = key_write_type(call, 1, TYPE_STREAM, key, &wrong);
    if (!exists && !wrong)
        reply_error(call->reply, "no such key");
    return exists && stream_producer_is_allowed(call);
}

/* ---- XIDMPRECORD ---- */

static void stream_xidmprecord(struct call *call)
{
    struct bytes producer = call->argv[2], iid = call->argv[3];
    struct stream_id id, known;
    struct key key;
    if (!stream_parse_id(call, 4, 0, &id) || !stream_producer_find_stream(call, &key))
        return;
    struct stream *stream = stream_key_begin_change(call, &key);
    bool is_known =
        stream->idmp && stream_idmp_find(stream->idmp, producer, iid, call->now, &known);
    if (producer.len == 0 || iid.len == 0) {
        reply_error(
            call->reply, "%s ID must be non-empty", producer.len ? "idempotent" : "producer");
    } else if (call_from_client(call) && !stream_has(stream, id)) {
        reply_error(call->reply, "No such message in stream");
    } else if (is_known && stream_id_compare(known, id) == 0) {
        reply_ok(call->reply);
    } else if (is_known && call_from_client(call)) {
        reply_error(
            call->reply, "ERR IID already exists for this producer with a different stream ID");
    } else {
        stream_producer_record(call, &key, producer, iid, id);
        reply_ok(call->reply);
    }
}

/* ---- XCFGSET ---- */

/* Reads the value of an option at argv[at]. *value: 0 unless the option was given before. False:
 * the error is in the reply. */
static bool stream_xcfgset_parse_value(
    struct call *call, int at, const char *option, int max, const char *unit, uint32_t *value)
{
    int64_t number;
    if (*value) {
        reply_error(call->reply, "ERR %s specified multiple times", option);
        return false;
    }
    if (!call_integer(call, at, &number))
        return false;
    if (number < 1 || number > max) {
        reply_error(call->reply, "ERR %s must be between 1 and %d %s", option, max, unit);
        return false;
    }
    *value = (uint32_t)number;
    return true;
}

/* A limit that is not given is 0. False: the error is in the reply. */
static bool stream_xcfgset_parse(struct call *call, struct stream_idmp_limits *limits)
{
    *limits = (struct stream_idmp_limits){};
    bool ok = call->argc > 2;
    if (!ok)
        reply_error(call->reply, "At least one parameter must be specified");
    for (int i = 2; ok && i < call->argc; i += 2) {
        bool more = i + 1 < call->argc;
        if (more && bytes_is(call->argv[i], "IDMP-DURATION")) {
            ok = stream_xcfgset_parse_value(call, i + 1, "IDMP-DURATION", STREAM_IDMP_DURATION_MAX,
                "seconds", &limits->duration);
        } else if (more && bytes_is(call->argv[i], "IDMP-MAXSIZE")) {
            ok = stream_xcfgset_parse_value(
                call, i + 1, "IDMP-MAXSIZE", STREAM_IDMP_SIZE_MAX, "entries", &limits->size);
        } else {
            call_error_syntax(call);
            ok = false;
        }
    }
    return ok;
}

/* As in Redis, a change of either limit removes all records. */
static void stream_xcfgset(struct call *call)
{
    struct stream_idmp_limits limits;
    struct key key;
    if (!stream_producer_find_stream(call, &key) || !stream_xcfgset_parse(call, &limits))
        return;
    struct stream_idmp_limits old = stream_producer_limits(stream_from_entry(key.entry));
    limits.duration = limits.duration ? limits.duration : old.duration;
    limits.size = limits.size ? limits.size : old.size;
    struct stream_idmp *idmp = stream_producer_ensure_idmp(stream_key_begin_change(call, &key));
    if (limits.duration != old.duration || limits.size != old.size)
        stream_idmp_clear(idmp);
    idmp->limits = limits;
    call_changed(call);
    reply_ok(call->reply);
}

/* ---- The table ---- */

const struct command stream_producer_commands[] = {
    { "xcfgset", stream_xcfgset, -2, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_UPDATE)),
        .group = "stream", .since = "8.6.0",
        .complexity = "O(N) for N idempotent IDs that it removes",
        .summary = "Sets how long a stream remembers idempotent IDs, and how many",
        .args = ARGS(KEY_ARG, OPTION("duration", ARG_INTEGER, "IDMP-DURATION", NULL),
            OPTION("maxsize", ARG_INTEGER, "IDMP-MAXSIZE", NULL)) },
    { "xidmprecord", stream_xidmprecord, 5, CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        KEYS(ONE_KEY(KEY_RW | KEY_UPDATE)), .group = "stream", .since = "8.6.2",
        .complexity = "O(1)",
        .summary = "Sets the idempotent ID of an entry, for replication and AOF files",
        .args = ARGS(KEY_ARG, ARG("pid", ARG_STRING), ARG("iid", ARG_STRING),
            ARG("stream-id", ARG_STRING)) },
    {}
};
