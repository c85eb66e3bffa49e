#include "server/command/stream_key.h"

#include "common/number.h"
#include "server/request/command_rows.h"
#include <errno.h>
#include <stdlib.h>

struct stream *stream_key_begin_change(struct call *call, struct key *key)
{
    key_will_change(call, key);
    return stream_from_entry(key->entry);
}

/* ---- IDs ---- */

enum { ID_PART_TEXT_MAX = 127 };

bool stream_parse_id_part(struct bytes text, uint64_t *part)
{
    if (number_parse_unsigned(text, part))
        return true;
    char digits[ID_PART_TEXT_MAX + 1], *end;
    if (text.len == 0 || text.len > ID_PART_TEXT_MAX || text.data[0] == '-')
        return false;
    memcpy(digits, text.data, text.len);
    digits[text.len] = 0;
    errno = 0;
    *part = strtoull(digits, &end, 10);
    return errno == 0 && end != digits && *end == 0;
}

bool stream_id_from_text(struct bytes text, uint64_t missing, struct stream_id *id)
{
    const char *dash = memchr(text.data, '-', text.len);
    size_t ms_len = dash ? (size_t)(dash - text.data) : text.len;
    id->seq = missing;
    return stream_parse_id_part((struct bytes){ text.data, ms_len }, &id->ms) &&
           (!dash ||
               stream_parse_id_part((struct bytes){ dash + 1, text.len - ms_len - 1 }, &id->seq));
}

static bool stream_refuse_id(struct call *call)
{
    reply_error(call->reply, "Invalid stream ID specified as stream command argument");
    return false;
}

bool stream_parse_id(struct call *call, int index, uint64_t missing, struct stream_id *id)
{
    return stream_id_from_text(call->argv[index], missing, id) || stream_refuse_id(call);
}

bool stream_check_ids(struct call *call, int first, int end)
{
    struct stream_id id;
    for (int i = first; i < end; i++)
        if (!stream_parse_id(call, i, 0, &id))
            return false;
    return true;
}

bool stream_parse_interval_end(struct call *call, int index, bool is_start, struct stream_id *id)
{
    struct bytes text = call->argv[index];
    uint64_t missing = is_start ? 0 : UINT64_MAX;
    bool excluded = text.len > 1 && text.data[0] == '(';
    if (excluded) {
        if (!stream_id_from_text((struct bytes){ text.data + 1, text.len - 1 }, missing, id))
            return stream_refuse_id(call);
        if (is_start ? stream_id_increase(id) : stream_id_decrease(id))
            return true;
        reply_error(call->reply, "invalid %s ID for the interval", is_start ? "start" : "end");
        return false;
    }
    if (text.len == 1 && (text.data[0] == '-' || text.data[0] == '+')) {
        *id = text.data[0] == '-' ? STREAM_ID_MIN : STREAM_ID_MAX;
        return true;
    }
    return stream_id_from_text(text, missing, id) || stream_refuse_id(call);
}

/* ---- Replies ---- */

void stream_reply_id(struct call *call, struct stream_id id)
{
    char text[STREAM_ID_TEXT_MAX];
    reply_bulk(call->reply, stream_id_format(id, text));
}

void stream_reply_entry(struct call *call, struct stream_entry *entry)
{
    reply_array(call->reply, 2);
    stream_reply_id_and_fields(call, entry);
}

void stream_reply_id_and_fields(struct call *call, struct stream_entry *entry)
{
    char name_scratch[NUMBER_TEXT_MAX], value_scratch[NUMBER_TEXT_MAX];
    stream_reply_id(call, entry->id);
    reply_array(call->reply, entry->field_count * 2);
    for (size_t i = 0; i < entry->field_count; i++) {
        struct bytes name, value;
        stream_field(entry, &name, &value, name_scratch, value_scratch);
        reply_bulk(call->reply, name);
        reply_bulk(call->reply, value);
    }
}

bool stream_reply_entry_by_id(struct call *call, const struct stream *stream, struct stream_id id)
{
    struct stream_cursor cursor = stream_walk(stream, id, id, false);
    struct stream_entry entry;
    if (!stream_next(&cursor, &entry))
        return false;
    stream_reply_entry(call, &entry);
    return true;
}

void stream_reply_range(struct call *call, const struct stream *stream, struct stream_id from,
    struct stream_id to, bool backwards, uint64_t limit)
{
    struct stream_cursor cursor = stream_walk(stream, from, to, backwards);
    struct stream_entry entry;
    uint64_t count = 0;
    struct reply_mark mark = reply_deferred(call->reply);
    while ((limit == 0 || count < limit) && stream_next(&cursor, &entry)) {
        stream_reply_entry(call, &entry);
        count++;
    }
    reply_deferred_array(call->reply, mark, count);
}

void stream_error_no_key_or_group(struct call *call, const struct key *key, struct bytes group)
{
    reply_error(call->reply, "NOGROUP No such key '%.*s' or consumer group '%.*s'",
        (int)key->name.len, key->name.data, (int)group.len, group.data);
}

void stream_error_no_group(struct call *call, const struct key *key, struct bytes group)
{
    reply_error(call->reply, "NOGROUP No such consumer group '%.*s' for key name '%.*s'",
        (int)group.len, group.data, (int)key->name.len, key->name.data);
}

/* ---- Groups ---- */

struct stream_consumer *stream_ensure_consumer(struct call *call, struct key *key,
    struct stream_group *group, struct bytes name, bool claim_follows)
{
    struct stream_consumer *consumer = stream_consumer_find(group, name);
    if (!consumer) {
        consumer = stream_consumer_add(group, name);
        call_changed(call);
        call_count_changes(call, 1);
        key_notify(call, key, NOTIFY_STREAM, "xgroup-createconsumer");
        if (!claim_follows)
            call_effect(call,
                (struct bytes[]){
                    BYTES("XGROUP"), BYTES("CREATECONSUMER"), key->name, group->name, name },
                5);
    }
    consumer->seen_ms = call->now;
    return consumer;
}

void stream_effect_claim(struct call *call, const struct key *key, const struct stream_group *group,
    struct stream_id id, struct bytes consumer, const struct stream_pending *pending)
{
    char id_text[STREAM_ID_TEXT_MAX], last_text[STREAM_ID_TEXT_MAX];
    char time_text[NUMBER_TEXT_MAX], count_text[NUMBER_TEXT_MAX];
    struct bytes time = { time_text, number_format(time_text, pending->delivered_ms) };
    struct bytes count = { count_text, number_format_unsigned(count_text, pending->deliveries) };
    struct bytes argv[] = { BYTES("XCLAIM"), key->name, group->name, consumer, BYTES("0"),
        stream_id_format(id, id_text), BYTES("TIME"), time, BYTES("RETRYCOUNT"), count,
        BYTES("FORCE"), BYTES("JUSTID"), BYTES("LASTID"),
        stream_id_format(group->last_id, last_text) };
    call_effect(call, argv, sizeof(argv) / sizeof(*argv));
}

void stream_effect_position(
    struct call *call, const struct key *key, const struct stream_group *group)
{
    char id_text[STREAM_ID_TEXT_MAX], read_text[NUMBER_TEXT_MAX];
    struct bytes read = { read_text, number_format(read_text, group->entries_read) };
    struct bytes argv[] = { BYTES("XGROUP"), BYTES("SETID"), key->name, group->name,
        stream_id_format(group->last_id, id_text), BYTES("ENTRIESREAD"), read };
    call_effect(call, argv, sizeof(argv) / sizeof(*argv));
}

/* ---- Removing entries that groups refer to ---- */

const struct command_arg stream_references_args[] = { TOKEN("keepref", "KEEPREF"),
    TOKEN("delref", "DELREF"), TOKEN("acked", "ACKED"), {} };

bool stream_parse_references(struct bytes word, enum stream_references *references)
{
    if (*references != STREAM_NO_OPTION)
        return false;
    if (bytes_is(word, "KEEPREF"))
        *references = STREAM_KEEPREF;
    else if (bytes_is(word, "DELREF"))
        *references = STREAM_DELREF;
    else if (bytes_is(word, "ACKED"))
        *references = STREAM_ACKED;
    return *references != STREAM_NO_OPTION;
}

bool stream_acknowledge(
    struct call *call, const struct key *key, struct stream_group *group, struct stream_id id)
{
    char text[STREAM_ID_TEXT_MAX];
    if (!stream_pending_remove(group, id))
        return false;
    call_changed(call);
    call_count_changes(call, 1);
    call_effect(call,
        (struct bytes[]){ BYTES("XACK"), key->name, group->name, stream_id_format(id, text) }, 4);
    return true;
}

void stream_acknowledge_everywhere(
    struct call *call, const struct key *key, struct stream_usage *usage, struct stream_id id)
{
    for (struct stream_group *group; (group = stream_usage_find_pending(usage, id));)
        stream_acknowledge(call, key, group, id);
}

void stream_effect_delete(struct call *call, const struct key *key, struct stream_id id)
{
    char text[STREAM_ID_TEXT_MAX];
    call_effect(call, (struct bytes[]){ BYTES("XDEL"), key->name, stream_id_format(id, text) }, 3);
}
