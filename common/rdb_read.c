/* The window is what has been read from the source and not been consumed yet. A string that is
 * completely in the window is returned as a view. Otherwise it is collected in a buffer, which
 * grows only as data really arrives. The checksum is updated for whole parts of the window, not for
 * single fields: `summed` is the place up to which it is done. */
#include "common/rdb_read.h"

#include "common/crc64.h"
#include "common/memory.h"
#include "common/number.h"
#include "common/slot.h"
#include "common/words.h"
#include <endian.h>
#include <liblzf/lzf.h>
#include <stdlib.h>

enum {
    KEEP_MAX = 1024 * 1024, /* buffers that have grown above this are freed */
    LZF_RATIO_MAX = 88,     /* 3 bytes of LZF make at most 264 */
    SHOWN_NAME_MAX = 64,    /* bytes of a key in an error */
};

void rdb_reader_init(struct rdb_reader *reader, const struct rdb_reader_options *options)
{
    *reader = (struct rdb_reader){ .options = *options };
    if (!options->source.read) {
        reader->window = reader->summed = options->memory.data;
        reader->window_len = options->memory.len;
        reader->options.size = options->memory.len;
    }
}

void rdb_reader_free(struct rdb_reader *reader)
{
    free(reader->ahead);
    buffer_free(&reader->name);
    buffer_free(&reader->value);
    buffer_free(&reader->packed);
}

uint64_t rdb_reader_offset(const struct rdb_reader *reader)
{
    return reader->offset;
}

/* Puts "at byte N: " before the text of the error. Returns false. */
static bool rdb_reader_fail_at(uint64_t offset, struct error *error)
{
    return error_prefix(error, "at byte %llu", (unsigned long long)offset);
}

static uint64_t rdb_reader_bytes_left(const struct rdb_reader *reader)
{
    uint64_t size = reader->options.size;
    if (size == RDB_SIZE_UNKNOWN)
        return UINT64_MAX;
    return size > reader->offset ? size - reader->offset : 0;
}

/* --- Getting bytes. --- */

/* Copies what has been consumed and isn't kept yet. The window may then be filled again. */
static void rdb_reader_keep_consumed(struct rdb_reader *reader)
{
    struct buffer *kept = reader->kept;
    if (!kept)
        return;
    size_t len = (size_t)(reader->window - reader->kept_from);
    size_t room = reader->kept_max > kept->len ? reader->kept_max - kept->len : 0;
    buffer_append(kept, reader->kept_from, len < room ? len : room);
    reader->kept_from = reader->window;
}

void rdb_reader_keep(struct rdb_reader *reader, struct buffer *kept, size_t most)
{
    rdb_reader_keep_consumed(reader);
    reader->kept = kept;
    reader->kept_max = most;
    reader->kept_from = reader->window;
}

/* Adds the consumed part of the window to the checksum. */
static void rdb_reader_update_checksum(struct rdb_reader *reader)
{
    if (reader->options.verify && reader->window != reader->summed)
        reader->crc = crc64(reader->crc, reader->summed, (size_t)(reader->window - reader->summed));
    reader->summed = reader->window;
}

/* Reads at least one byte from the source to `to`. False: the source has ended or failed. */
static bool rdb_reader_fetch(
    struct rdb_reader *reader, void *to, size_t len, size_t *got, struct error *error)
{
    const struct rdb_source *source = &reader->options.source;
    ssize_t n = source->read ? source->read(source->context, to, len, error) : 0;
    if (n < 0)
        return rdb_reader_fail_at(reader->offset, error);
    if (n == 0) {
        error_set(error, "unexpected end of data: the end-of-file record is missing");
        return rdb_reader_fail_at(reader->offset, error);
    }
    *got = (size_t)n;
    return true;
}

static bool rdb_reader_refill(struct rdb_reader *reader, struct error *error)
{
    rdb_reader_keep_consumed(reader);
    rdb_reader_update_checksum(reader);
    if (!reader->ahead && reader->options.source.read)
        reader->ahead = memory_alloc(RDB_READ_AHEAD);
    if (!rdb_reader_fetch(reader, reader->ahead, RDB_READ_AHEAD, &reader->window_len, error))
        return false;
    reader->window = reader->summed = reader->kept_from = reader->ahead;
    return true;
}

static void rdb_reader_consume(struct rdb_reader *reader, size_t len)
{
    reader->window += len;
    reader->window_len -= len;
    reader->offset += len;
}

static bool rdb_reader_take_pieces(
    struct rdb_reader *reader, char *to, size_t len, struct error *error)
{
    while (len > 0) {
        if (reader->window_len == 0 && !rdb_reader_refill(reader, error))
            return false;
        size_t piece = len < reader->window_len ? len : reader->window_len;
        memcpy(to, reader->window, piece);
        rdb_reader_consume(reader, piece);
        to += piece;
        len -= piece;
    }
    return true;
}

/* Copies the next len bytes to `to`. Inline, because nearly all calls want a byte of the window. */
static inline bool rdb_reader_take(
    struct rdb_reader *reader, void *to, size_t len, struct error *error)
{
    if (len > reader->window_len)
        return rdb_reader_take_pieces(reader, to, len, error);
    memcpy(to, reader->window, len);
    rdb_reader_consume(reader, len);
    return true;
}

/* Collects len bytes in `to`: first from the window, then directly from the source. The buffer
 * never grows to more than twice the bytes that have arrived, however long the source claims to
 * be. */
static bool rdb_reader_gather(
    struct rdb_reader *reader, uint64_t len, struct buffer *to, struct error *error)
{
    to->len = 0;
    while (to->len < len) {
        uint64_t missing = len - to->len;
        uint64_t step = to->len > RDB_READ_AHEAD ? to->len : RDB_READ_AHEAD;
        size_t piece = (size_t)(missing < step ? missing : step);
        buffer_reserve(to, piece);
        size_t got = piece < reader->window_len ? piece : reader->window_len;
        if (got > 0) {
            memcpy(to->data + to->len, reader->window, got);
            rdb_reader_consume(reader, got);
        } else {
            rdb_reader_keep_consumed(reader);
            rdb_reader_update_checksum(reader);
            if (!rdb_reader_fetch(reader, to->data + to->len, piece, &got, error))
                return false;
            if (reader->kept && reader->kept->len + got <= reader->kept_max)
                buffer_append(reader->kept, to->data + to->len, got);
            if (reader->options.verify)
                reader->crc = crc64(reader->crc, to->data + to->len, got);
            reader->offset += got;
        }
        to->len += got;
    }
    return true;
}

/* Whether a string of this length can follow. */
static bool rdb_reader_has(const struct rdb_reader *reader, uint64_t len, struct error *error)
{
    if (len <= rdb_reader_bytes_left(reader))
        return true;
    error_set(error, "invalid string length: %llu bytes, but only %llu bytes remain",
        (unsigned long long)len, (unsigned long long)rdb_reader_bytes_left(reader));
    return rdb_reader_fail_at(reader->offset, error);
}

/* A view of the next len bytes: in the window, or copied to `room`. */
static bool rdb_reader_view(struct rdb_reader *reader, uint64_t len, struct buffer *room,
    struct bytes *bytes, struct error *error)
{
    if (!rdb_reader_has(reader, len, error))
        return false;
    if (len <= reader->window_len) {
        *bytes = (struct bytes){ len ? reader->window : "", (size_t)len };
        rdb_reader_consume(reader, (size_t)len);
        return true;
    }
    if (room->capacity > KEEP_MAX)
        buffer_free(room);
    if (!rdb_reader_gather(reader, len, room, error))
        return false;
    *bytes = buffer_bytes(room);
    return true;
}

/* --- Lengths and strings. --- */

bool rdb_read_byte(struct rdb_reader *reader, uint8_t *byte, struct error *error)
{
    return rdb_reader_take(reader, byte, 1, error);
}

bool rdb_read_raw(struct rdb_reader *reader, void *to, size_t len, struct error *error)
{
    return rdb_reader_take(reader, to, len, error);
}

/* Reads a length or, if *special, the encoding of the string that follows. */
static bool rdb_read_length_or_encoding(
    struct rdb_reader *reader, bool *special, uint64_t *length, struct error *error)
{
    uint64_t start = reader->offset;
    uint8_t first, second;
    uint32_t big32;
    uint64_t big64;
    *length = 0;
    if (!rdb_reader_take(reader, &first, 1, error))
        return false;
    *special = (first & 0xc0) == RDB_LENGTH_SPECIAL;
    if (*special || (first & 0xc0) == RDB_LENGTH_6) {
        *length = first & 0x3f;
        return true;
    }
    if ((first & 0xc0) == RDB_LENGTH_14) {
        if (!rdb_reader_take(reader, &second, 1, error))
            return false;
        *length = (uint64_t)(first & 0x3f) << 8 | second;
        return true;
    }
    if (first == RDB_LENGTH_32) {
        if (!rdb_reader_take(reader, &big32, sizeof(big32), error))
            return false;
        *length = be32toh(big32);
        return true;
    }
    if (first == RDB_LENGTH_64) {
        if (!rdb_reader_take(reader, &big64, sizeof(big64), error))
            return false;
        *length = be64toh(big64);
        return true;
    }
    error_set(error, "invalid length encoding 0x%02x", first);
    return rdb_reader_fail_at(start, error);
}

bool rdb_read_length(struct rdb_reader *reader, uint64_t *length, struct error *error)
{
    uint64_t start = reader->offset;
    bool special = false;
    if (!rdb_read_length_or_encoding(reader, &special, length, error))
        return false;
    if (!special)
        return true;
    error_set(error, "found a string encoding instead of a length");
    return rdb_reader_fail_at(start, error);
}

static bool rdb_read_integer_string(
    struct rdb_reader *reader, uint64_t encoding, struct bytes *value, struct error *error)
{
    uint8_t raw[4] = {};
    size_t len = (size_t)1 << encoding;
    if (!rdb_reader_take(reader, raw, len, error))
        return false;
    uint32_t bits =
        (uint32_t)raw[0] | (uint32_t)raw[1] << 8 | (uint32_t)raw[2] << 16 | (uint32_t)raw[3] << 24;
    int32_t number = encoding == RDB_SPECIAL_INT8    ? (int8_t)bits
                     : encoding == RDB_SPECIAL_INT16 ? (int16_t)bits
                                                     : (int32_t)bits;
    reader->value.len = 0;
    buffer_reserve(&reader->value, NUMBER_TEXT_MAX);
    reader->value.len = number_format(reader->value.data, number);
    *value = buffer_bytes(&reader->value);
    return true;
}

static bool rdb_read_compressed_string(
    struct rdb_reader *reader, struct bytes *value, struct error *error)
{
    uint64_t start = reader->offset, packed_len, len;
    struct bytes packed;
    if (!rdb_read_length(reader, &packed_len, error) || !rdb_read_length(reader, &len, error))
        return false;
    if (packed_len == 0 || len == 0 || len > UINT32_MAX || packed_len > UINT32_MAX ||
        len > packed_len * LZF_RATIO_MAX) {
        error_set(error,
            "invalid compressed string: %llu bytes of LZF data cannot expand to %llu bytes",
            (unsigned long long)packed_len, (unsigned long long)len);
        return rdb_reader_fail_at(start, error);
    }
    if (!rdb_reader_view(reader, packed_len, &reader->packed, &packed, error))
        return false;
    if (reader->value.capacity > KEEP_MAX)
        buffer_free(&reader->value);
    reader->value.len = 0;
    buffer_reserve(&reader->value, (size_t)len);
    if (lzf_decompress(packed.data, (unsigned)packed.len, reader->value.data, (unsigned)len) !=
        len) {
        error_set(error, "invalid compressed string: the LZF data is corrupt");
        return rdb_reader_fail_at(start, error);
    }
    reader->value.len = (size_t)len;
    *value = buffer_bytes(&reader->value);
    return true;
}

bool rdb_read_string(struct rdb_reader *reader, struct bytes *value, struct error *error)
{
    uint64_t start = reader->offset, length;
    bool special;
    if (!rdb_read_length_or_encoding(reader, &special, &length, error))
        return false;
    if (!special)
        return rdb_reader_view(reader, length, &reader->value, value, error);
    if (length <= RDB_SPECIAL_INT32)
        return rdb_read_integer_string(reader, length, value, error);
    if (length == RDB_SPECIAL_LZF)
        return rdb_read_compressed_string(reader, value, error);
    error_set(error, "unknown string encoding %llu", (unsigned long long)length);
    return rdb_reader_fail_at(start, error);
}

/* --- Skipping. --- */

bool rdb_skip_bytes(struct rdb_reader *reader, uint64_t len, struct error *error)
{
    if (!rdb_reader_has(reader, len, error))
        return false;
    while (len > 0) {
        if (reader->window_len == 0 && !rdb_reader_refill(reader, error))
            return false;
        size_t piece = len < reader->window_len ? (size_t)len : reader->window_len;
        rdb_reader_consume(reader, piece);
        len -= piece;
    }
    return true;
}

bool rdb_skip_string(struct rdb_reader *reader, struct error *error)
{
    enum { RDB_STRING_MEMORY = 64 }; /* bytes, besides the string itself */
    uint64_t start = reader->offset, length, expanded;
    bool special;
    if (!rdb_read_length_or_encoding(reader, &special, &length, error))
        return false;
    reader->skipped_memory += RDB_STRING_MEMORY + (special ? 0 : length);
    if (!special)
        return rdb_skip_bytes(reader, length, error);
    if (length <= RDB_SPECIAL_INT32)
        return rdb_skip_bytes(reader, (uint64_t)1 << length, error);
    if (length == RDB_SPECIAL_LZF) {
        if (!rdb_read_length(reader, &length, error) || !rdb_read_length(reader, &expanded, error))
            return false;
        reader->skipped_memory += expanded < UINT32_MAX ? expanded : UINT32_MAX;
        return rdb_skip_bytes(reader, length, error);
    }
    error_set(error, "unknown string encoding %llu", (unsigned long long)length);
    return rdb_reader_fail_at(start, error);
}

/* Each item of a module begins with its kind. */
bool rdb_skip_module(struct rdb_reader *reader, struct error *error)
{
    enum { MODULE_END, MODULE_SIGNED, MODULE_UNSIGNED, MODULE_FLOAT, MODULE_DOUBLE, MODULE_STRING };
    uint64_t kind, number;
    bool ok = true;
    while (ok) {
        uint64_t start = reader->offset;
        if (!rdb_read_length(reader, &kind, error))
            return false;
        switch (kind) {
        case MODULE_END:
            return true;
        case MODULE_SIGNED:
        case MODULE_UNSIGNED:
            ok = rdb_read_length(reader, &number, error);
            break;
        case MODULE_FLOAT:
            ok = rdb_skip_bytes(reader, sizeof(float), error);
            break;
        case MODULE_DOUBLE:
            ok = rdb_skip_bytes(reader, sizeof(double), error);
            break;
        case MODULE_STRING:
            ok = rdb_skip_string(reader, error);
            break;
        default:
            error_set(error, "unknown opcode %llu in module data", (unsigned long long)kind);
            return rdb_reader_fail_at(start, error);
        }
    }
    return false;
}

/* --- Records. --- */

bool rdb_read_header(struct rdb_reader *reader, struct error *error)
{
    char header[RDB_HEADER_LEN];
    uint64_t version;
    struct bytes digits = { header + RDB_MAGIC_LEN, RDB_HEADER_LEN - RDB_MAGIC_LEN };
    if (!rdb_reader_take(reader, header, sizeof(header), error))
        return false;
    bool valkey = memcmp(header, "VALKEY", 6) == 0;
    if (valkey)
        digits = (struct bytes){ header + 6, RDB_HEADER_LEN - 6 };
    else if (memcmp(header, "REDIS", RDB_MAGIC_LEN) != 0)
        return error_set(error, "not an RDB file: it does not begin with \"REDIS\" and a version");
    while (digits.len > 1 && digits.data[0] == '0')
        digits = (struct bytes){ digits.data + 1, digits.len - 1 };
    if (!number_parse_unsigned(digits, &version) || version == 0)
        return error_set(
            error, "not an RDB file: \"REDIS\" is not followed by a version of four digits");
    if (!reader->options.any_version &&
        (valkey ? version != RDB_VERSION_VALKEY : version > RDB_VERSION_READ_MAX))
        return error_set(error,
            "unsupported RDB version %.*s: only REDIS0001 to REDIS%04d and VALKEY%03d can be read",
            RDB_HEADER_LEN, header, RDB_VERSION_READ_MAX, RDB_VERSION_VALKEY);
    reader->version = (int)version;
    if (version < RDB_VERSION_CHECKSUM)
        reader->options.verify = false;
    return true;
}

/* Reads a string that stays valid while others are read. */
static bool rdb_read_name(struct rdb_reader *reader, struct bytes *name, struct error *error)
{
    struct bytes value;
    if (!rdb_read_string(reader, &value, error))
        return false;
    if (reader->name.capacity > KEEP_MAX)
        buffer_free(&reader->name);
    reader->name.len = 0;
    buffer_reserve(&reader->name, 1);
    buffer_append(&reader->name, value.data, value.len);
    *name = buffer_bytes(&reader->name);
    return true;
}

static bool rdb_read_key_name(struct rdb_reader *reader, struct bytes *name, struct error *error)
{
    uint64_t start = reader->offset;
    if (!rdb_read_name(reader, name, error))
        return false;
    if (name->len <= RDB_KEY_MAX)
        return true;
    error_set(error, "key name too long: %zu bytes, but the maximum is 512 MB", name->len);
    return rdb_reader_fail_at(start, error);
}

atomic_bool rdb_skips_checksums;

static bool rdb_reader_check_end(const struct rdb_reader *reader, struct error *error)
{
    enum { EOF_MARK_LEN = 40 }; /* redis-cli --rdb leaves it in a file that it writes to a pipe */
    uint64_t left = rdb_reader_bytes_left(reader);
    if (!reader->options.is_whole || reader->options.size == RDB_SIZE_UNKNOWN || left == 0 ||
        left == EOF_MARK_LEN)
        return true;
    error_set(error,
        "the RDB data seems to end here, but %llu more bytes follow, and no checksum shows whether "
        "it is complete. If these bytes are only padding, copy the file, and then remove them with "
        "truncate -s %llu",
        (unsigned long long)left, (unsigned long long)reader->offset);
    return rdb_reader_fail_at(reader->offset, error);
}

static bool rdb_read_checksum(
    struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    uint64_t start = reader->offset, stored;
    if (reader->version < RDB_VERSION_CHECKSUM)
        return rdb_reader_check_end(reader, error);
    rdb_reader_update_checksum(reader);
    uint64_t computed = reader->crc;
    if (!rdb_reader_take(reader, &stored, sizeof(stored), error))
        return false;
    stored = le64toh(stored);
    if (!reader->options.verify || stored == 0 || atomic_load(&rdb_skips_checksums))
        return rdb_reader_check_end(reader, error);
    if (stored == computed)
        return true;
    error_set(error, "CRC error: the stored checksum is %016llx, but the data has %016llx",
        (unsigned long long)stored, (unsigned long long)computed);
    return rdb_reader_fail_at(start, error);
}

static bool rdb_read_aux(struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    return rdb_read_name(reader, &record->name, error) &&
           rdb_read_string(reader, &record->value, error);
}

static bool rdb_read_database(
    struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    return rdb_read_length(reader, &record->database, error);
}

static bool rdb_read_sizes(
    struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    if (!rdb_read_length(reader, &record->keys, error) ||
        !rdb_read_length(reader, &record->expires, error))
        return false;
    uint64_t most = rdb_reader_bytes_left(reader) / RDB_KEY_RECORD_MIN;
    record->keys = record->keys < most ? record->keys : most;
    return true;
}

static bool rdb_read_slot_info(
    struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    uint64_t slot;
    return rdb_read_length(reader, &slot, error) && rdb_read_sizes(reader, record, error);
}

/* The state of a slot migration. Its keys are in the file, too; the node decides at the start what
 * becomes of slots that it does not own. */
static bool rdb_read_slot_import(
    struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    uint64_t ranges, first, last;
    struct bytes name;
    if (!rdb_read_name(reader, &name, error) || !rdb_read_length(reader, &ranges, error))
        return false;
    reader->value.len = 0;
    buffer_printf(&reader->value, "%.*s", BYTES_SHOWN(name, 64));
    for (uint64_t i = 0; i < ranges; i++) {
        if (!rdb_read_length(reader, &first, error) || !rdb_read_length(reader, &last, error))
            return false;
        if (i < SLOT_COUNT)
            buffer_printf(
                &reader->value, " %llu-%llu", (unsigned long long)first, (unsigned long long)last);
    }
    record->name = BYTES("slot-import");
    record->value = buffer_bytes(&reader->value);
    return true;
}

static bool rdb_read_function(
    struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    return rdb_read_string(reader, &record->value, error);
}

static bool rdb_refuse_old_function(
    struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    error_set(
        error, "unsupported function library: it has the format of a Redis 7.0 release candidate");
    return rdb_reader_fail_at(reader->offset - 1, error);
}

enum { MODULE_NAME_LEN = 9 };

/* The ID of a module contains its name: nine characters of six bits each, then ten bits of
 * version. */
static void rdb_module_name(uint64_t id, char name[MODULE_NAME_LEN + 1])
{
    static const char letters[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    for (int i = 0; i < MODULE_NAME_LEN; i++)
        name[i] = letters[id >> (58 - 6 * i) & 63];
    name[MODULE_NAME_LEN] = '\0';
}

/* RediSearch, which is usually loaded together with RedisJSON, writes these records even if there
 * is no index. After the number that says where in the file they are, they then have only zeros.
 * False: it is another record, of which a part may have been read. */
static bool rdb_skip_empty_search_data(struct rdb_reader *reader, const char *module)
{
    enum { ITEM_END = 0, ITEM_UNSIGNED = 2 };
    uint64_t kind, number;
    if (strcmp(module, "scdtype00") != 0 && strcmp(module, "ft_index0") != 0)
        return false;
    for (bool is_first = true; rdb_read_length(reader, &kind, NULL); is_first = false)
        if (kind != ITEM_UNSIGNED || !rdb_read_length(reader, &number, NULL) ||
            (number != 0 && !is_first))
            return kind == ITEM_END;
    return false;
}

static bool rdb_read_module(
    struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    uint64_t start = reader->offset - 1, id;
    char name[MODULE_NAME_LEN + 1];
    if (!rdb_read_length(reader, &id, error))
        return false;
    rdb_module_name(id, name);
    reader->name.len = 0;
    buffer_append(&reader->name, name, MODULE_NAME_LEN);
    record->name = buffer_bytes(&reader->name);
    if (reader->options.any_version)
        return rdb_skip_module(reader, error);
    if (rdb_skip_empty_search_data(reader, name))
        return true;
    error_set(
        error, "the file contains data of the module %s, but modules are not supported", name);
    return rdb_reader_fail_at(start, error);
}

/* --- Records before a key: they are collected in record->key until the type byte comes. --- */

static bool rdb_read_idle(struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    uint64_t start = reader->offset, seconds;
    if (!rdb_read_length(reader, &seconds, error))
        return false;
    if (seconds > INT64_MAX) {
        error_set(error, "invalid idle time of %llu seconds", (unsigned long long)seconds);
        return rdb_reader_fail_at(start, error);
    }
    record->key.idle = (int64_t)seconds;
    return true;
}

static bool rdb_read_freq(struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    uint8_t freq;
    if (!rdb_reader_take(reader, &freq, sizeof(freq), error))
        return false;
    record->key.freq = freq;
    return true;
}

static bool rdb_read_expiry_ms(
    struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    uint64_t little;
    if (!rdb_reader_take(reader, &little, sizeof(little), error))
        return false;
    record->key.expiry = (int64_t)le64toh(little);
    return true;
}

static bool rdb_read_expiry_s(
    struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    uint32_t little;
    if (!rdb_reader_take(reader, &little, sizeof(little), error))
        return false;
    record->key.expiry = (int64_t)(int32_t)le32toh(little) * 1000;
    return true;
}

/* The role of an opcode: belongs to the key that follows, is skipped (or refused), or is a record
 * by itself. */
enum opcode_role { ROLE_BEFORE_KEY, ROLE_SKIPPED, ROLE_RECORD };

struct rdb_opcode_reader {
    enum opcode_role role;
    enum rdb_record_kind kind; /* of ROLE_RECORD */
    bool (*read)(struct rdb_reader *reader, struct rdb_record *record, struct error *error);
};

enum { FIRST_OPCODE = RDB_OPCODE_SLOT_IMPORT };

static const struct rdb_opcode_reader opcodes[256 - FIRST_OPCODE] = {
    [RDB_OPCODE_SLOT_IMPORT - FIRST_OPCODE] = { ROLE_RECORD, RDB_RECORD_AUX, rdb_read_slot_import },
    [RDB_OPCODE_SLOT_INFO - FIRST_OPCODE] = { ROLE_SKIPPED, .read = rdb_read_slot_info },
    [RDB_OPCODE_FUNCTION - FIRST_OPCODE] = { ROLE_RECORD, RDB_RECORD_FUNCTION, rdb_read_function },
    [RDB_OPCODE_OLD_FUNCTION - FIRST_OPCODE] = { ROLE_SKIPPED, .read = rdb_refuse_old_function },
    [RDB_OPCODE_MODULE_AUX - FIRST_OPCODE] = { ROLE_RECORD, RDB_RECORD_MODULE, rdb_read_module },
    [RDB_OPCODE_IDLE - FIRST_OPCODE] = { ROLE_BEFORE_KEY, .read = rdb_read_idle },
    [RDB_OPCODE_FREQ - FIRST_OPCODE] = { ROLE_BEFORE_KEY, .read = rdb_read_freq },
    [RDB_OPCODE_AUX - FIRST_OPCODE] = { ROLE_RECORD, RDB_RECORD_AUX, rdb_read_aux },
    [RDB_OPCODE_SIZES - FIRST_OPCODE] = { ROLE_RECORD, RDB_RECORD_SIZES, rdb_read_sizes },
    [RDB_OPCODE_EXPIRY_MS - FIRST_OPCODE] = { ROLE_BEFORE_KEY, .read = rdb_read_expiry_ms },
    [RDB_OPCODE_EXPIRY_S - FIRST_OPCODE] = { ROLE_BEFORE_KEY, .read = rdb_read_expiry_s },
    [RDB_OPCODE_DATABASE - FIRST_OPCODE] = { ROLE_RECORD, RDB_RECORD_DATABASE, rdb_read_database },
    [RDB_OPCODE_END - FIRST_OPCODE] = { ROLE_RECORD, RDB_RECORD_END, rdb_read_checksum },
};

bool rdb_read_record(struct rdb_reader *reader, struct rdb_record *record, struct error *error)
{
    *record = (struct rdb_record){
        .key = { .expiry = RDB_NO_EXPIRY, .idle = RDB_NO_IDLE, .freq = RDB_NO_FREQ },
    };
    bool before_key = false;
    reader->found_empty = false;
    reader->repaired = NULL;
    for (;;) {
        uint8_t byte;
        if (!rdb_reader_take(reader, &byte, 1, error))
            return false;
        if (byte <= RDB_TYPE_MAX) {
            record->kind = RDB_RECORD_KEY;
            record->key.type = byte;
            return rdb_read_key_name(reader, &record->key.name, error);
        }
        const struct rdb_opcode_reader *opcode = &opcodes[byte - FIRST_OPCODE];
        if (before_key && opcode->role != ROLE_BEFORE_KEY) {
            error_set(error,
                "unexpected record of type %d after an expiry or idle time: expected a key", byte);
            return rdb_reader_fail_at(reader->offset - 1, error);
        }
        if (!opcode->read(reader, record, error))
            return false;
        if (opcode->role == ROLE_RECORD) {
            record->kind = opcode->kind;
            return true;
        }
        before_key = opcode->role == ROLE_BEFORE_KEY;
    }
}

bool rdb_blame_key(struct bytes name, uint8_t type, uint64_t offset, struct error *error)
{
    bool cut = name.len > SHOWN_NAME_MAX;
    struct buffer shown = {};
    words_quote(&shown, (struct bytes){ name.data, cut ? SHOWN_NAME_MAX : name.len });
    error_prefix(error, "key %.*s%s (%s), whose value begins at byte %llu", (int)shown.len,
        shown.data, cut ? "..." : "", rdb_type_name(type), (unsigned long long)offset);
    buffer_free(&shown);
    return false;
}

bool rdb_refuse_module(uint64_t id, struct error *error)
{
    char name[MODULE_NAME_LEN + 1];
    rdb_module_name(id, name);
    return error_set(error, "values of the module %s are not supported", name);
}

bool rdb_refuse_type(struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    uint64_t id;
    if (key->type == RDB_TYPE_MODULE)
        return rdb_read_length(reader, &id, error) && rdb_refuse_module(id, error);
    return error_set(error, "unsupported value type %d", key->type);
}

bool rdb_refuse_empty(struct rdb_reader *reader, struct error *error)
{
    reader->found_empty = true;
    return error_set(error, "the value has no elements");
}

bool rdb_reader_found_empty(const struct rdb_reader *reader)
{
    return reader->found_empty;
}

bool rdb_repair(struct rdb_reader *reader, const char *what, struct error *error)
{
    reader->repaired = what;
    return reader->options.repair || error_set(error, "%s", what);
}

const char *rdb_reader_repaired(const struct rdb_reader *reader)
{
    return reader->repaired;
}
