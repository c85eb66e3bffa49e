#include "tests/support/string_rdb.h"

#include "tests/support/chunked_source.h"
#include <criterion/criterion.h>

static bool string_rdb_append(void *context, struct bytes data, struct error *error)
{
    buffer_append(context, data.data, data.len);
    return true;
}

struct rdb_sink string_rdb_sink(struct buffer *out)
{
    return (struct rdb_sink){ string_rdb_append, out };
}

struct buffer string_rdb_write(struct bytes value, bool compress, bool checksum, size_t flush_at)
{
    struct buffer out = {};
    struct rdb_writer writer;
    struct rdb_preamble preamble = { .created = 1700000000, .used_memory = 1 << 20 };
    struct rdb_key key = { BYTES("key"), RDB_NO_EXPIRY, RDB_NO_IDLE, RDB_NO_FREQ, RDB_TYPE_STRING };
    rdb_writer_init(&writer, &(struct rdb_writer_options){ .sink = string_rdb_sink(&out),
                                 .flush_at = flush_at,
                                 .compress = compress,
                                 .checksum = checksum });
    rdb_write_preamble(&writer, &preamble);
    rdb_write_database(&writer, 0);
    rdb_write_sizes(&writer, 1, 0);
    rdb_write_key(&writer, &key);
    rdb_write_string(&writer, value);
    cr_assert(rdb_write_end(&writer, NULL));
    rdb_writer_free(&writer);
    return out;
}

bool string_rdb_read(struct rdb_reader *reader, struct bytes expected_value,
    struct string_rdb_summary *summary, struct error *error)
{
    struct rdb_record record;
    struct bytes value;
    *summary = (struct string_rdb_summary){ .as_expected = true };
    if (!rdb_read_header(reader, error))
        return false;
    for (;;) {
        if (!rdb_read_record(reader, &record, error))
            return false;
        summary->offset = rdb_reader_offset(reader);
        if (record.kind == RDB_RECORD_END)
            return true;
        summary->aux_fields += record.kind == RDB_RECORD_AUX;
        summary->databases += record.kind == RDB_RECORD_DATABASE;
        if (record.kind != RDB_RECORD_KEY)
            continue;
        summary->keys++;
        if (record.key.type != RDB_TYPE_STRING)
            return rdb_refuse_type(reader, &record.key, error) ||
                   rdb_blame_key(
                       record.key.name, record.key.type, rdb_reader_offset(reader), error);
        if (!rdb_read_string(reader, &value, error))
            return false;
        summary->as_expected = summary->as_expected && bytes_equal(value, expected_value);
    }
}

static bool string_rdb_read_with(const struct rdb_reader_options *options,
    struct bytes expected_value, struct string_rdb_summary *summary, struct error *error)
{
    struct rdb_reader reader;
    rdb_reader_init(&reader, options);
    bool ok = string_rdb_read(&reader, expected_value, summary, error);
    rdb_reader_free(&reader);
    return ok;
}

bool string_rdb_read_memory(struct bytes file, struct bytes expected_value,
    struct string_rdb_summary *summary, struct error *error)
{
    struct rdb_reader_options options = { .memory = file, .verify = true };
    return string_rdb_read_with(&options, expected_value, summary, error);
}

bool string_rdb_read_chunks(struct bytes file, size_t chunk, uint64_t size,
    struct bytes expected_value, struct string_rdb_summary *summary, struct error *error)
{
    struct chunked_source source = { file, chunk };
    struct rdb_reader_options options = {
        .source = { chunked_source_read, &source }, .size = size, .verify = true
    };
    return string_rdb_read_with(&options, expected_value, summary, error);
}
