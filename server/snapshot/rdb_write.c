/* All data goes through rdb_writer_put(). Small pieces are collected in `pending`; a piece as large
 * as a whole flush goes directly to the sink. The checksum is computed when data goes to the sink:
 * so it is computed for large blocks, and never under the slot's lock under which values are
 * encoded. */
#include "server/snapshot/rdb_write.h"

#include "common/crc64.h"
#include "common/number.h"
#include "server/config/config.h"
#include <endian.h>
#include <liblzf/lzf.h>
#include <stdio.h>

enum {
    KEEP_MAX = 1024 * 1024, /* buffers that have grown above this are freed */
    INTEGER_TEXT_MAX = 11,  /* "-2147483648" */
    LZF_GAIN = 4,           /* bytes that compression must save */
};

/* The version in the field redis-ver, which some readers look at. */
static const char redis_version[] = "7.0.15";

void rdb_writer_init(struct rdb_writer *writer, const struct rdb_writer_options *options)
{
    *writer = (struct rdb_writer){ .options = *options,
        .valkey = config_number(CONFIG_RDB_FORMAT) == CONFIG_RDB_VALKEY };
    if (writer->options.flush_at == 0)
        writer->options.flush_at = RDB_FLUSH_AT;
    if (!writer->options.sink.write)
        writer->options.flush_at = SIZE_MAX;
}

void rdb_writer_free(struct rdb_writer *writer)
{
    temporary_free(&writer->pending_memory, &writer->pending);
    temporary_free(&writer->squeeze_memory, &writer->squeeze);
}

static void rdb_writer_send(struct rdb_writer *writer, struct bytes data)
{
    if (writer->failed || data.len == 0)
        return;
    if (writer->options.checksum)
        writer->crc = crc64(writer->crc, data.data, data.len);
    const struct rdb_sink *sink = &writer->options.sink;
    writer->failed = !sink->write(sink->context, data, &writer->error);
}

static void rdb_writer_flush_pending(struct rdb_writer *writer)
{
    rdb_writer_send(writer, buffer_bytes(&writer->pending));
    writer->pending.len = 0;
    if (writer->pending.capacity > KEEP_MAX)
        temporary_free(&writer->pending_memory, &writer->pending);
}

bool rdb_writer_flush(struct rdb_writer *writer, struct error *error)
{
    if (writer->options.sink.write)
        rdb_writer_flush_pending(writer);
    if (writer->failed)
        return error_set(error, "%s", writer->error.text);
    return true;
}

static void rdb_writer_put(struct rdb_writer *writer, const void *data, size_t len)
{
    if (writer->failed)
        return;
    if (len >= writer->options.flush_at) {
        rdb_writer_flush_pending(writer);
        rdb_writer_send(writer, (struct bytes){ data, len });
        return;
    }
    temporary_reserve(&writer->pending_memory, &writer->pending, len);
    buffer_append(&writer->pending, data, len);
    if (writer->pending.len >= writer->options.flush_at)
        rdb_writer_flush_pending(writer);
}

void rdb_write_byte(struct rdb_writer *writer, uint8_t byte)
{
    rdb_writer_put(writer, &byte, 1);
}

void rdb_write_raw(struct rdb_writer *writer, struct bytes bytes)
{
    rdb_writer_put(writer, bytes.data, bytes.len);
}

void rdb_write_length(struct rdb_writer *writer, uint64_t length)
{
    uint8_t text[9];
    if (length < 1 << 6) {
        text[0] = (uint8_t)(RDB_LENGTH_6 | length);
        rdb_writer_put(writer, text, 1);
    } else if (length < 1 << 14) {
        text[0] = (uint8_t)(RDB_LENGTH_14 | length >> 8);
        text[1] = (uint8_t)length;
        rdb_writer_put(writer, text, 2);
    } else if (length <= UINT32_MAX) {
        uint32_t big = htobe32((uint32_t)length);
        text[0] = RDB_LENGTH_32;
        memcpy(text + 1, &big, sizeof(big));
        rdb_writer_put(writer, text, 1 + sizeof(big));
    } else {
        uint64_t big = htobe64(length);
        text[0] = RDB_LENGTH_64;
        memcpy(text + 1, &big, sizeof(big));
        rdb_writer_put(writer, text, 1 + sizeof(big));
    }
}

/* False: the number needs more than 32 bits. */
static bool rdb_writer_put_integer(struct rdb_writer *writer, int64_t value)
{
    uint8_t text[5];
    uint32_t little = htole32((uint32_t)value);
    size_t len;
    memcpy(text + 1, &little, sizeof(little));
    if (value >= INT8_MIN && value <= INT8_MAX) {
        text[0] = RDB_LENGTH_SPECIAL | RDB_SPECIAL_INT8;
        len = 2;
    } else if (value >= INT16_MIN && value <= INT16_MAX) {
        text[0] = RDB_LENGTH_SPECIAL | RDB_SPECIAL_INT16;
        len = 3;
    } else if (value >= INT32_MIN && value <= INT32_MAX) {
        text[0] = RDB_LENGTH_SPECIAL | RDB_SPECIAL_INT32;
        len = 5;
    } else {
        return false;
    }
    rdb_writer_put(writer, text, len);
    return true;
}

static bool rdb_writer_put_compressed(struct rdb_writer *writer, struct bytes value)
{
    if (!writer->options.compress || value.len <= RDB_COMPRESS_MIN || value.len > UINT32_MAX)
        return false;
    size_t room = value.len - LZF_GAIN;
    temporary_reserve(&writer->squeeze_memory, &writer->squeeze, room);
    unsigned len =
        lzf_compress(value.data, (unsigned)value.len, writer->squeeze.data, (unsigned)room);
    if (len > 0) {
        rdb_write_byte(writer, RDB_LENGTH_SPECIAL | RDB_SPECIAL_LZF);
        rdb_write_length(writer, len);
        rdb_write_length(writer, value.len);
        rdb_writer_put(writer, writer->squeeze.data, len);
    }
    if (writer->squeeze.capacity > KEEP_MAX)
        temporary_free(&writer->squeeze_memory, &writer->squeeze);
    return len > 0;
}

void rdb_write_string(struct rdb_writer *writer, struct bytes value)
{
    int64_t integer;
    if (writer->failed)
        return;
    if (value.len <= INTEGER_TEXT_MAX && number_parse(value, &integer) &&
        rdb_writer_put_integer(writer, integer))
        return;
    if (rdb_writer_put_compressed(writer, value))
        return;
    rdb_write_length(writer, value.len);
    rdb_writer_put(writer, value.data, value.len);
}

void rdb_write_integer(struct rdb_writer *writer, int64_t value)
{
    if (rdb_writer_put_integer(writer, value))
        return;
    char text[NUMBER_TEXT_MAX];
    size_t len = number_format(text, value);
    rdb_write_length(writer, len);
    rdb_writer_put(writer, text, len);
}

void rdb_write_aux(struct rdb_writer *writer, const char *name, struct bytes value)
{
    rdb_write_byte(writer, RDB_OPCODE_AUX);
    rdb_write_string(writer, bytes_of(name));
    rdb_write_string(writer, value);
}

static void rdb_write_aux_number(struct rdb_writer *writer, const char *name, int64_t value)
{
    char text[NUMBER_TEXT_MAX];
    rdb_write_aux(writer, name, (struct bytes){ text, number_format(text, value) });
}

void rdb_write_preamble(struct rdb_writer *writer, const struct rdb_preamble *preamble)
{
    char header[RDB_HEADER_LEN + 1];
    if (writer->valkey)
        snprintf(header, sizeof(header), "VALKEY%03d", RDB_VERSION_VALKEY);
    else
        snprintf(header, sizeof(header), "REDIS%04u",
            (unsigned)(preamble->version ? preamble->version : RDB_VERSION) % 10000);
    rdb_writer_put(writer, header, RDB_HEADER_LEN);
    rdb_write_aux(writer, "redis-ver", bytes_of(redis_version));
    rdb_write_aux_number(writer, "redis-bits", 64);
    rdb_write_aux_number(writer, "ctime", preamble->created);
    rdb_write_aux_number(writer, "used-mem", (int64_t)preamble->used_memory);
    if (preamble->repl_id) {
        rdb_write_aux_number(writer, "repl-stream-db", preamble->repl_database);
        rdb_write_aux(writer, "repl-id", bytes_of(preamble->repl_id));
    }
    if (preamble->repl_id || preamble->aof_base || preamble->keeps_offset)
        rdb_write_aux_number(writer, "repl-offset", preamble->repl_offset);
    if (preamble->is_own_position)
        rdb_write_aux_number(writer, "slotd-repl", 1);
    if (preamble->contact_ms > 0)
        rdb_write_aux_number(writer, "slotd-contact", preamble->contact_ms);
    if (preamble->flushed_ms > 0)
        rdb_write_aux_number(writer, "slotd-flushed", preamble->flushed_ms);
    if (preamble->own_evictions > 0)
        rdb_write_aux_number(writer, "slotd-evictions", preamble->own_evictions);
    if (preamble->own_writes > 0)
        rdb_write_aux_number(writer, "slotd-writes", preamble->own_writes);
    if (preamble->shard)
        rdb_write_aux(writer, "slotd-shard", bytes_of(preamble->shard));
    if (preamble->provisional)
        rdb_write_aux(writer, "slotd-provisional", bytes_of(preamble->provisional));
    if (preamble->origin)
        rdb_write_aux(writer, "slotd-origin", bytes_of(preamble->origin));
    if (preamble->migrations.len > 0)
        rdb_write_aux(writer, "slotd-migrations", preamble->migrations);
    if (preamble->aof)
        rdb_write_aux(writer, "slotd-aof", bytes_of(preamble->aof));
    rdb_write_aux_number(writer, "aof-base", preamble->aof_base);
    for (size_t i = 0; i < preamble->function_count; i++) {
        rdb_write_byte(writer, RDB_OPCODE_FUNCTION);
        rdb_write_string(writer, preamble->functions[i]);
    }
}

void rdb_write_database(struct rdb_writer *writer, unsigned database)
{
    rdb_write_byte(writer, RDB_OPCODE_DATABASE);
    rdb_write_length(writer, database);
}

void rdb_write_sizes(struct rdb_writer *writer, uint64_t keys, uint64_t expires)
{
    rdb_write_byte(writer, RDB_OPCODE_SIZES);
    rdb_write_length(writer, keys);
    rdb_write_length(writer, expires);
}

void rdb_write_key(struct rdb_writer *writer, const struct rdb_key *key)
{
    if (key->expiry != RDB_NO_EXPIRY) {
        uint64_t little = htole64((uint64_t)key->expiry);
        rdb_write_byte(writer, RDB_OPCODE_EXPIRY_MS);
        rdb_writer_put(writer, &little, sizeof(little));
    }
    if (key->idle != RDB_NO_IDLE) {
        rdb_write_byte(writer, RDB_OPCODE_IDLE);
        rdb_write_length(writer, (uint64_t)key->idle);
    }
    if (key->freq != RDB_NO_FREQ) {
        rdb_write_byte(writer, RDB_OPCODE_FREQ);
        rdb_write_byte(writer, (uint8_t)key->freq);
    }
    rdb_write_byte(writer, key->type);
    rdb_write_string(writer, key->name);
}

bool rdb_write_end(struct rdb_writer *writer, struct error *error)
{
    rdb_write_byte(writer, RDB_OPCODE_END);
    uint64_t crc = 0;
    if (writer->options.sink.write) {
        rdb_writer_flush_pending(writer);
        crc = writer->crc;
    } else if (writer->options.checksum) {
        crc = crc64(0, writer->pending.data, writer->pending.len);
    }
    crc = htole64(crc);
    rdb_writer_put(writer, &crc, sizeof(crc));
    return rdb_writer_flush(writer, error);
}
