/* RDB files of any version, whose values are skipped: from memory and in pieces, the same keys and
 * payloads must come out, and the same error. */
#include "common/rdb_skip.h"
#include "tests/support/chunked_source.h"
#include "tests/support/fuzz.h"

enum { PAYLOAD_MAX = 1000 };

static void skip_keys(struct rdb_reader *reader, struct buffer *out, struct error *error)
{
    struct rdb_record record = {};
    struct buffer payload = {};
    uint64_t len;
    bool ok = rdb_read_header(reader, error);
    while (ok && (ok = rdb_read_record(reader, &record, error)) && record.kind != RDB_RECORD_END) {
        buffer_append(out, record.name.data, record.name.len);
        if (record.kind != RDB_RECORD_KEY)
            continue;
        buffer_append(out, record.key.name.data, record.key.name.len);
        ok = rdb_skip_to_payload(reader, &record.key, &payload, PAYLOAD_MAX, &len, error);
        fuzz_require(payload.len <= PAYLOAD_MAX);
        if (ok && len <= PAYLOAD_MAX) {
            fuzz_require(payload.len == len);
            buffer_append(out, payload.data, payload.len);
        }
    }
    buffer_free(&payload);
}

/* The first byte sets the size of the pieces, and whether the checksum is verified. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 1)
        return 0;
    struct bytes file = { (const char *)data + 1, size - 1 };
    struct chunked_source chunks = { file, 1 + data[0] % 64 };
    struct rdb_reader_options options = {
        .memory = file, .any_version = true, .verify = (data[0] & 128) != 0
    };
    struct buffer out[2] = {};
    struct error errors[2] = {};
    for (int i = 0; i < 2; i++) {
        struct rdb_reader reader;
        rdb_reader_init(&reader, &options);
        skip_keys(&reader, &out[i], &errors[i]);
        rdb_reader_free(&reader);
        options.source = (struct rdb_source){ chunked_source_read, &chunks };
        options.size = file.len;
    }
    fuzz_require(bytes_equal(buffer_bytes(&out[0]), buffer_bytes(&out[1])));
    fuzz_require(strcmp(errors[0].text, errors[1].text) == 0);
    buffer_free(&out[0]);
    buffer_free(&out[1]);
    return 0;
}
