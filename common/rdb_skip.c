/* What a value consists of is written as a few letters for each type:
 *
 *   s  a string      l  a length       t  a score as text
 *   8  eight bytes   i  an ID of a stream as 16 bytes   m  what a module has written
 *   *(...)  a length, and then that many repetitions of what is in the brackets */
#include "common/rdb_skip.h"

#include "common/crc64.h"
#include <endian.h>
#include <string.h>

struct rdb_shape {
    const char *parts; /* NULL: unknown type */
    uint16_t since;    /* the first version that has the type */
};

static const struct rdb_shape shapes[] = {
    [RDB_TYPE_STRING] = { "s", 1 },
    [RDB_TYPE_LIST] = { "*(s)", 1 },
    [RDB_TYPE_SET] = { "*(s)", 1 },
    [RDB_TYPE_ZSET] = { "*(st)", 1 },
    [RDB_TYPE_HASH] = { "*(ss)", 1 },
    [RDB_TYPE_ZSET_2] = { "*(s8)", 8 },
    [RDB_TYPE_MODULE] = { "lm", 8 },
    [RDB_TYPE_HASH_ZIPMAP] = { "s", 1 },
    [RDB_TYPE_LIST_ZIPLIST] = { "s", 1 },
    [RDB_TYPE_SET_INTSET] = { "s", 1 },
    [RDB_TYPE_ZSET_ZIPLIST] = { "s", 1 },
    [RDB_TYPE_HASH_ZIPLIST] = { "s", 4 },
    [RDB_TYPE_LIST_QUICKLIST] = { "*(s)", 7 },
    [RDB_TYPE_STREAM_LISTPACKS] = { "*(ss)lll*(sll*(i8l)*(s8*(i)))", 9 },
    [RDB_TYPE_HASH_LISTPACK] = { "s", 10 },
    [RDB_TYPE_ZSET_LISTPACK] = { "s", 10 },
    [RDB_TYPE_LIST_QUICKLIST_2] = { "*(ls)", 10 },
    [RDB_TYPE_STREAM_LISTPACKS_2] = { "*(ss)llllllll*(slll*(i8l)*(s8*(i)))", 10 },
    [RDB_TYPE_SET_LISTPACK] = { "s", 11 },
    [RDB_TYPE_STREAM_LISTPACKS_3] = { "*(ss)llllllll*(slll*(i8l)*(s88*(i)))", 11 },
    [RDB_TYPE_HASH_EXPIRIES] = { "8*(lss)", 12 },
    [RDB_TYPE_HASH_LISTPACK_EXPIRIES] = { "8s", 12 },
    [RDB_TYPE_STREAM_LISTPACKS_4] = { "*(ss)llllllll*(slll*(i8l)*(s88*(i)))ll*(s*(sll))ll", 13 },
    [RDB_TYPE_STREAM_LISTPACKS_5] = { "*(ss)llllllll*(slll*(i8l)*(s88*(i))*(i))ll*(s*(sll))ll",
        14 },
};

static const struct rdb_shape valkey_hash = { "*(ss8)", RDB_VERSION_VALKEY };

/* version: of the file or payload. NULL: unknown type. */
static const struct rdb_shape *rdb_shape_of(int version, uint8_t type)
{
    bool valkey = version >= RDB_VERSION_VALKEY;
    if (valkey && type == RDB_TYPE_HASH_VALKEY)
        return &valkey_hash;
    if (type >= (valkey ? RDB_TYPE_HASH_VALKEY : sizeof shapes / sizeof *shapes))
        return NULL;
    return shapes[type].parts != NULL ? &shapes[type] : NULL;
}

/* A byte with the length of the text; 253 to 255 stand for NaN and the infinities. */
static bool rdb_skip_score(struct rdb_reader *reader, struct error *error)
{
    uint8_t len;
    return rdb_read_byte(reader, &len, error) && (len >= 253 || rdb_skip_bytes(reader, len, error));
}

/* Skips the parts up to the end of the text or of a bracket, and returns that place. NULL: the data
 * is damaged. */
static const char *rdb_skip_parts(struct rdb_reader *reader, const char *parts, struct error *error)
{
    uint64_t number;
    bool ok = true;
    for (; ok && *parts != '\0' && *parts != ')'; parts++) {
        switch (*parts) {
        case 's':
            ok = rdb_skip_string(reader, error);
            break;
        case 'l':
            ok = rdb_read_length(reader, &number, error);
            break;
        case 't':
            ok = rdb_skip_score(reader, error);
            break;
        case '8':
            ok = rdb_skip_bytes(reader, 8, error);
            break;
        case 'i':
            ok = rdb_skip_bytes(reader, 16, error);
            break;
        case 'm':
            ok = rdb_skip_module(reader, error);
            break;
        case '*':
            ok = rdb_read_length(reader, &number, error);
            for (; ok && number > 0; number--)
                ok = rdb_skip_parts(reader, parts + 2, error) != NULL;
            for (int depth = 0; *parts != ')' || --depth > 0; parts++)
                depth += parts[1] == '(';
            break;
        }
    }
    return ok ? parts : NULL;
}

bool rdb_knows_type(const struct rdb_reader *reader, uint8_t type)
{
    return rdb_shape_of(reader->version, type) != NULL;
}

bool rdb_skip_to_end(struct rdb_reader *reader, struct error *error)
{
    enum { END = 1 + sizeof(uint64_t) }; /* the mark, and the checksum */
    uint64_t at = rdb_reader_offset(reader), size = reader->options.size;
    if (size < at + END)
        return error_set(error, "unexpected end of file");
    return rdb_skip_bytes(reader, size - at - END, error);
}

bool rdb_skip_value(struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    const struct rdb_shape *shape = rdb_shape_of(reader->version, key->type);
    uint64_t start = rdb_reader_offset(reader);
    if (shape != NULL && rdb_skip_parts(reader, shape->parts, error) != NULL)
        return true;
    if (shape == NULL)
        error_set(error, "unsupported value type %d", key->type);
    return rdb_blame_key(key->name, key->type, start, error);
}

static void rdb_end_payload(struct buffer *payload, uint16_t since)
{
    uint16_t version = htole16(since);
    buffer_append(payload, &version, sizeof version);
    uint64_t crc = htole64(crc64(0, payload->data, payload->len));
    buffer_append(payload, &crc, sizeof crc);
}

bool rdb_skip_to_payload(struct rdb_reader *reader, const struct rdb_key *key,
    struct buffer *payload, size_t most, uint64_t *len, struct error *error)
{
    const struct rdb_shape *shape = rdb_shape_of(reader->version, key->type);
    uint64_t start = rdb_reader_offset(reader);
    payload->len = 0;
    buffer_append(payload, &key->type, 1);
    rdb_reader_keep(reader, payload, most);
    bool ok = rdb_skip_value(reader, key, error);
    rdb_reader_keep(reader, NULL, 0);
    *len = 1 + rdb_reader_offset(reader) - start + RDB_PAYLOAD_TAIL;
    if (!ok || *len > most)
        return ok;
    rdb_end_payload(payload, shape->since);
    return true;
}

uint64_t rdb_skip_memory(const struct rdb_reader *reader)
{
    return reader->skipped_memory;
}

uint64_t rdb_payload_memory(struct bytes payload)
{
    struct rdb_reader reader;
    struct error error;
    uint16_t version;
    if (payload.len <= RDB_PAYLOAD_TAIL)
        return payload.len;
    memcpy(&version, payload.data + payload.len - RDB_PAYLOAD_TAIL, sizeof version);
    const struct rdb_shape *shape = rdb_shape_of(le16toh(version), (uint8_t)payload.data[0]);
    if (shape == NULL)
        return payload.len;
    rdb_reader_init(
        &reader, &(struct rdb_reader_options){ .memory = { payload.data + 1, payload.len - 1 } });
    rdb_skip_parts(&reader, shape->parts, &error);
    uint64_t memory = reader.skipped_memory;
    rdb_reader_free(&reader);
    return memory > payload.len ? memory : payload.len;
}

void rdb_lower_payload(struct buffer *payload)
{
    uint16_t version;
    uint64_t crc;
    if (payload->len <= RDB_PAYLOAD_TAIL)
        return;
    const char *tail = payload->data + payload->len - RDB_PAYLOAD_TAIL;
    memcpy(&version, tail, sizeof version);
    memcpy(&crc, tail + sizeof version, sizeof crc);
    const struct rdb_shape *shape = rdb_shape_of(le16toh(version), (uint8_t)payload->data[0]);
    if (shape == NULL || le64toh(crc) != crc64(0, payload->data, payload->len - sizeof crc))
        return;
    payload->len -= RDB_PAYLOAD_TAIL;
    rdb_end_payload(payload, shape->since);
}
