/* Streams in RDB: the listpacks, the counters, then the groups with their pending entries. Redis
 * has five formats:
 *
 *   1   before 7.0   read
 *   2   7.0          read and written; more about deleted entries
 *   3   7.2          read; more about consumers
 *   4   8.6          read, and written for streams that use idempotent IDs, which it adds
 *   5   8.8          read, unless XNACK has released entries */
#include "server/snapshot/rdb_value.h"

#include "common/memory.h"
#include "server/config/config.h"
#include "server/type/stream.h"
#include "server/type/stream_group.h"
#include "server/type/stream_idmp.h"
#include <endian.h>
#include <stdlib.h>

/* ---- Writing ---- */

static void rdb_stream_write_id(struct rdb_writer *writer, struct stream_id id)
{
    rdb_write_length(writer, id.ms);
    rdb_write_length(writer, id.seq);
}

static void rdb_stream_write_raw_id(struct rdb_writer *writer, struct stream_id id)
{
    char raw[STREAM_ID_BYTES];
    stream_id_encode(id, raw);
    rdb_write_raw(writer, (struct bytes){ raw, sizeof(raw) });
}

static void rdb_stream_write_ms(struct rdb_writer *writer, int64_t ms)
{
    uint64_t little = htole64((uint64_t)ms);
    rdb_write_raw(writer, (struct bytes){ (const char *)&little, sizeof(little) });
}

static void rdb_stream_write_consumer(
    struct rdb_writer *writer, const struct stream_consumer *consumer, bool fourth_form)
{
    struct idmap_cursor cursor = idmap_seek(&consumer->pending, STREAM_ID_MIN);
    struct stream_id id;
    rdb_write_string(writer, consumer->name);
    rdb_stream_write_ms(writer, consumer->seen_ms);
    if (fourth_form)
        rdb_stream_write_ms(writer, consumer->active_ms);
    rdb_write_length(writer, consumer->pending.count);
    while (idmap_next(&cursor, &id, NULL))
        rdb_stream_write_raw_id(writer, id);
}

static void rdb_stream_write_group(
    struct rdb_writer *writer, const struct stream_group *group, bool fourth_form)
{
    struct idmap_cursor cursor = idmap_seek(&group->pending, STREAM_ID_MIN);
    struct stream_id id;
    const void *value;
    rdb_write_string(writer, group->name);
    rdb_stream_write_id(writer, group->last_id);
    rdb_write_length(writer, (uint64_t)group->entries_read);
    rdb_write_length(writer, group->pending.count);
    while (idmap_next(&cursor, &id, &value)) {
        const struct stream_pending *pending = value;
        rdb_stream_write_raw_id(writer, id);
        rdb_stream_write_ms(writer, pending->delivered_ms);
        rdb_write_length(writer, pending->deliveries);
    }
    rdb_write_length(writer, stream_consumer_count(group));
    struct name_map_cursor consumers = name_map_walk(&group->consumers);
    for (const struct stream_consumer *consumer; (consumer = name_map_next(&consumers));)
        rdb_stream_write_consumer(writer, consumer, fourth_form);
}

static void rdb_stream_write_parts(
    struct rdb_writer *writer, const struct stream *stream, bool fourth_form)
{
    char raw[STREAM_ID_BYTES];
    rdb_write_length(writer, stream_node_count(stream));
    for (size_t i = 0; i < stream_node_count(stream); i++) {
        stream_id_encode(stream_node_id(stream, i), raw);
        rdb_write_string(writer, (struct bytes){ raw, sizeof(raw) });
        rdb_write_string(writer, listpack_bytes(stream_node_pack(stream, i)));
    }
    rdb_write_length(writer, stream->length);
    rdb_stream_write_id(writer, stream->last_id);
    rdb_stream_write_id(writer, stream->first_id);
    rdb_stream_write_id(writer, stream->max_deleted_id);
    rdb_write_length(writer, stream->entries_added);
    rdb_write_length(writer, stream_group_count(stream));
    struct name_map_cursor groups = name_map_walk(&stream->groups);
    for (const struct stream_group *group; (group = name_map_next(&groups));)
        rdb_stream_write_group(writer, group, fourth_form);
}

static void rdb_stream_write(struct rdb_writer *writer, const struct entry *entry)
{
    rdb_stream_write_parts(writer, entry_value(entry), false);
}

static void rdb_stream_write_with_idmp(struct rdb_writer *writer, const struct entry *entry)
{
    const struct stream *stream = entry_value(entry);
    const struct stream_idmp *idmp = stream->idmp;
    rdb_stream_write_parts(writer, stream, true);
    rdb_write_length(writer, idmp->limits.duration);
    rdb_write_length(writer, idmp->limits.size);
    rdb_write_length(writer, name_map_count(&idmp->producers));
    struct name_map_cursor producers = name_map_walk(&idmp->producers);
    for (const struct stream_producer *producer; (producer = name_map_next(&producers));) {
        rdb_write_string(writer, producer->name);
        rdb_write_length(writer, producer->records.count);
        for (size_t at = 0; at < producer->records.count; at++) {
            struct bytes iid;
            struct stream_id id = stream_idmp_record(producer, at, &iid);
            rdb_write_string(writer, iid);
            rdb_stream_write_id(writer, id);
        }
    }
    rdb_write_length(writer, idmp->added);
    rdb_write_length(writer, idmp->duplicates);
}

/* ---- Reading ---- */

static bool rdb_stream_read_id(struct rdb_reader *reader, struct stream_id *id, struct error *error)
{
    return rdb_read_length(reader, &id->ms, error) && rdb_read_length(reader, &id->seq, error);
}

static bool rdb_stream_read_raw_id(
    struct rdb_reader *reader, struct stream_id *id, struct error *error)
{
    char raw[STREAM_ID_BYTES];
    if (!rdb_read_raw(reader, raw, sizeof(raw), error))
        return false;
    *id = stream_id_decode(raw);
    return true;
}

static bool rdb_stream_read_ms(struct rdb_reader *reader, int64_t *ms, struct error *error)
{
    uint64_t little;
    if (!rdb_read_raw(reader, &little, sizeof(little), error))
        return false;
    *ms = (int64_t)le64toh(little);
    return true;
}

static bool rdb_stream_read_node(
    struct rdb_reader *reader, struct stream *stream, struct error *error)
{
    struct bytes text;
    if (!rdb_read_string(reader, &text, error))
        return false;
    if (text.len != STREAM_ID_BYTES)
        return error_set(error, "the ID of a stream's listpack has %zu bytes, not 16", text.len);
    struct stream_id id = stream_id_decode(text.data);
    if (!rdb_read_string(reader, &text, error))
        return false;
    if (!listpack_is_valid(text))
        return error_set(error, "a stream listpack is damaged");
    struct listpack *pack = listpack_from(text);
    if (stream_add_pack(stream, id, pack, error))
        return true;
    listpack_free(pack);
    return false;
}

static bool rdb_stream_read_nodes(
    struct rdb_reader *reader, struct stream *stream, struct error *error)
{
    uint64_t count;
    if (!rdb_read_length(reader, &count, error))
        return false;
    for (; count > 0; count--)
        if (!rdb_stream_read_node(reader, stream, error))
            return false;
    return true;
}

static bool rdb_stream_read_counters(
    struct rdb_reader *reader, struct stream *stream, bool first_form, struct error *error)
{
    uint64_t length; /* not used: there are files in which it is wrong */
    if (!rdb_read_length(reader, &length, error) ||
        !rdb_stream_read_id(reader, &stream->last_id, error))
        return false;
    if (stream->length > 0 && stream_id_compare(stream_edge(stream, false), stream->last_id) > 0) {
        if (!rdb_repair(reader, "a stream entry is greater than the stream's last ID", error))
            return false;
        stream->last_id = stream_edge(stream, false);
    }
    if (!first_form)
        return rdb_stream_read_id(reader, &stream->first_id, error) &&
               rdb_stream_read_id(reader, &stream->max_deleted_id, error) &&
               rdb_read_length(reader, &stream->entries_added, error);
    stream->entries_added = stream->length;
    stream->first_id = stream->length ? stream_edge(stream, true) : STREAM_ID_MIN;
    return true;
}

/* Reads the pending entries of a group. Their consumers come later. */
static bool rdb_stream_read_pending(
    struct rdb_reader *reader, struct stream_group *group, struct error *error)
{
    uint64_t count;
    if (!rdb_read_length(reader, &count, error))
        return false;
    for (; count > 0; count--) {
        struct stream_id id;
        struct stream_pending read;
        bool added;
        if (!rdb_stream_read_raw_id(reader, &id, error) ||
            !rdb_stream_read_ms(reader, &read.delivered_ms, error) ||
            !rdb_read_length(reader, &read.deliveries, error))
            return false;
        struct stream_pending *pending = idmap_change(&group->pending, id, true, &added);
        if (!added)
            return error_set(error, "a consumer group has a duplicate pending entry");
        read.consumer = UINT64_MAX;
        *pending = read;
    }
    return true;
}

static bool rdb_stream_read_consumer(
    struct rdb_reader *reader, struct stream_group *group, bool third_form, struct error *error)
{
    struct bytes name;
    int64_t seen_ms, active_ms;
    uint64_t count;
    if (!rdb_read_string(reader, &name, error))
        return false;
    if (stream_consumer_find(group, name))
        return error_set(error, "Duplicate stream consumer detected");
    struct stream_consumer *consumer = stream_consumer_add(group, name);
    if (!rdb_stream_read_ms(reader, &seen_ms, error) ||
        (third_form && !rdb_stream_read_ms(reader, &active_ms, error)) ||
        !rdb_read_length(reader, &count, error))
        return false;
    consumer->seen_ms = seen_ms;
    consumer->active_ms = third_form ? active_ms : seen_ms;
    for (; count > 0; count--) {
        struct stream_id id;
        if (!rdb_stream_read_raw_id(reader, &id, error))
            return false;
        struct stream_pending *pending = idmap_change(&group->pending, id, false, NULL);
        if (!pending || pending->consumer != UINT64_MAX)
            return error_set(error,
                "a consumer has an entry that is not pending or belongs to another consumer");
        pending->consumer = consumer->number;
        idmap_change(&consumer->pending, id, true, NULL);
    }
    return true;
}

static bool rdb_stream_all_have_consumers(const struct stream_group *group)
{
    size_t count = 0;
    struct name_map_cursor consumers = name_map_walk(&group->consumers);
    for (const struct stream_consumer *consumer; (consumer = name_map_next(&consumers));)
        count += consumer->pending.count;
    return count == group->pending.count;
}

/* No consumer could ever acknowledge them. */
static void rdb_stream_drop_ownerless(struct stream_group *group)
{
    struct stream_id id = STREAM_ID_MIN;
    const void *value;
    struct idmap_cursor cursor = idmap_seek(&group->pending, id);
    while (idmap_next(&cursor, &id, &value)) {
        if (((const struct stream_pending *)value)->consumer != UINT64_MAX)
            continue;
        idmap_remove(&group->pending, id);
        cursor = idmap_seek(&group->pending, id);
    }
}

/* Entries of a group that consumers have given back (XNACK). They are pending and have no consumer,
 * which slotd can't represent. */
static bool rdb_stream_refuse_released(struct rdb_reader *reader, struct error *error)
{
    uint64_t count;
    return rdb_read_length(reader, &count, error) &&
           (count == 0 || error_set(error, "a group has entries that XNACK has released, which is "
                                           "not supported: acknowledge or claim them first"));
}

static bool rdb_stream_read_group(
    struct rdb_reader *reader, struct stream *stream, int form, struct error *error)
{
    struct bytes name;
    struct stream_id last_id;
    uint64_t entries_read, consumers;
    if (!rdb_read_string(reader, &name, error))
        return false;
    struct stream_group *group = stream_group_add(stream, name, STREAM_ID_MIN, 0);
    if (!group)
        return error_set(error, "a stream has a duplicate consumer group");
    if (!rdb_stream_read_id(reader, &last_id, error))
        return false;
    group->last_id = last_id;
    if (form == RDB_TYPE_STREAM_LISTPACKS)
        entries_read = (uint64_t)stream_group_estimate_read(stream, last_id);
    else if (!rdb_read_length(reader, &entries_read, error))
        return false;
    group->entries_read = (int64_t)entries_read;
    if (!rdb_stream_read_pending(reader, group, error) ||
        !rdb_read_length(reader, &consumers, error))
        return false;
    for (; consumers > 0; consumers--)
        if (!rdb_stream_read_consumer(reader, group, form >= RDB_TYPE_STREAM_LISTPACKS_3, error))
            return false;
    if (form == RDB_TYPE_STREAM_LISTPACKS_5 && !rdb_stream_refuse_released(reader, error))
        return false;
    if (rdb_stream_all_have_consumers(group))
        return true;
    bool repaired = rdb_repair(reader, "a group has a pending entry without a consumer", error);
    if (repaired)
        rdb_stream_drop_ownerless(group);
    return repaired;
}

/* Reads a string that must not be empty into the buffer. */
static bool rdb_stream_read_name(
    struct rdb_reader *reader, struct buffer *name, struct error *error)
{
    struct bytes text;
    if (!rdb_read_string(reader, &text, error))
        return false;
    if (text.len == 0)
        return error_set(error, "a stream has an empty producer ID or idempotent ID");
    name->len = 0;
    buffer_append(name, text.data, text.len);
    return true;
}

static bool rdb_stream_read_producer(
    struct rdb_reader *reader, struct stream_idmp *idmp, struct error *error)
{
    struct buffer name = {}, iid = {};
    struct stream_id id;
    uint64_t count = 0;
    bool ok = rdb_stream_read_name(reader, &name, error) && rdb_read_length(reader, &count, error);
    if (ok && count > idmp->limits.size)
        ok = error_set(error, "a producer has more idempotent IDs than its stream allows");
    for (; ok && count > 0; count--) {
        ok = rdb_stream_read_name(reader, &iid, error) && rdb_stream_read_id(reader, &id, error);
        if (ok) /* at the time 0 nothing has expired */
            stream_idmp_add(idmp, buffer_bytes(&name), buffer_bytes(&iid), id, 0);
    }
    buffer_free(&name);
    buffer_free(&iid);
    return ok;
}

/* Redis 8.6 writes this part for every stream. If it holds nothing beyond the configured defaults,
 * the stream is kept without it, so that older servers can read what slotd writes. */
static bool rdb_stream_read_idmp(
    struct rdb_reader *reader, struct stream *stream, struct error *error)
{
    uint64_t duration, size, producers;
    if (!rdb_read_length(reader, &duration, error) || !rdb_read_length(reader, &size, error) ||
        !rdb_read_length(reader, &producers, error))
        return false;
    if (duration < 1 || duration > STREAM_IDMP_DURATION_MAX || size < 1 ||
        size > STREAM_IDMP_SIZE_MAX)
        return error_set(error, "the limits of a stream's idempotent IDs are out of range");
    struct stream_idmp *idmp = stream->idmp =
        stream_idmp_create((struct stream_idmp_limits){ (uint32_t)duration, (uint32_t)size });
    for (; producers > 0; producers--)
        if (!rdb_stream_read_producer(reader, idmp, error))
            return false;
    if (!rdb_read_length(reader, &idmp->added, error) ||
        !rdb_read_length(reader, &idmp->duplicates, error))
        return false;
    if (name_map_count(&idmp->producers) == 0 && idmp->added == 0 && idmp->duplicates == 0 &&
        (int64_t)duration == config_number(CONFIG_STREAM_IDMP_DURATION) &&
        (int64_t)size == config_number(CONFIG_STREAM_IDMP_MAXSIZE)) {
        stream_idmp_free(idmp);
        stream->idmp = NULL;
    }
    return true;
}

static bool rdb_stream_read_parts(
    struct rdb_reader *reader, struct stream *stream, int form, struct error *error)
{
    uint64_t groups;
    if (!rdb_stream_read_nodes(reader, stream, error) ||
        !rdb_stream_read_counters(reader, stream, form == RDB_TYPE_STREAM_LISTPACKS, error) ||
        !rdb_read_length(reader, &groups, error))
        return false;
    for (; groups > 0; groups--)
        if (!rdb_stream_read_group(reader, stream, form, error))
            return false;
    return form < RDB_TYPE_STREAM_LISTPACKS_4 || rdb_stream_read_idmp(reader, stream, error);
}

/* On failure some pending entries may have no consumer yet; stream_release does not need it. */
static struct entry *rdb_stream_read(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    struct stream *stream = stream_create();
    if (rdb_stream_read_parts(reader, stream, key->type, error))
        return entry_create_value(key->name, TYPE_STREAM, ENCODING_STREAM, stream, key->expiry);
    stream_release(stream);
    return NULL;
}

const struct rdb_value_form rdb_stream_forms[] = { { RDB_TYPE_STREAM_LISTPACKS_2, TYPE_STREAM,
                                                       1u << ENCODING_STREAM, rdb_stream_write,
                                                       rdb_stream_read },
    { RDB_TYPE_STREAM_LISTPACKS, TYPE_STREAM, 0, NULL, rdb_stream_read },
    { RDB_TYPE_STREAM_LISTPACKS_3, TYPE_STREAM, 0, NULL, rdb_stream_read },
    { RDB_TYPE_STREAM_LISTPACKS_4, TYPE_STREAM, 0, rdb_stream_write_with_idmp, rdb_stream_read },
    { RDB_TYPE_STREAM_LISTPACKS_5, TYPE_STREAM, 0, NULL, rdb_stream_read }, {} };
