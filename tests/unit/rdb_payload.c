/* The payload of DUMP and RESTORE: a value with its type before it, and the RDB version and a
 * checksum after it. */
#include "server/snapshot/rdb_payload.h"

#include "common/crc64.h"
#include "common/memory.h"
#include <criterion/criterion.h>
#include <criterion/new/assert.h>
#include <stdlib.h>

Test(rdb_payload, has_the_bytes_of_redis)
{
    /* DUMP k of redis-server 7.0.15 after SET k 10. */
    struct bytes ten = BYTES("\x00\xc0\n\n\x00n\x9f"
                             "WE\x0e\xae"
                             "c\xbb");
    struct rdb_writer writer;
    rdb_payload_begin(&writer, RDB_TYPE_STRING, true);
    rdb_write_integer(&writer, 10);
    struct bytes payload = rdb_payload_end(&writer);
    cr_expect(bytes_equal(payload, ten));
    cr_expect(rdb_payload_verify(ten));
    rdb_writer_free(&writer);
}

Test(rdb_payload, is_read_back_and_any_damage_is_found)
{
    struct rdb_writer writer;
    struct rdb_reader reader;
    struct bytes value;
    uint8_t type;
    rdb_payload_begin(&writer, RDB_TYPE_STRING, true);
    rdb_write_string(&writer, BYTES("hello"));
    struct bytes payload = rdb_payload_end(&writer);
    cr_assert(rdb_payload_verify(payload));
    cr_assert(rdb_payload_open(payload, &type, &reader));
    cr_expect(eq(u8, type, RDB_TYPE_STRING));
    cr_expect(rdb_read_string(&reader, &value, NULL) && bytes_is(value, "hello"));
    cr_expect(not(rdb_read_byte(&reader, &type, NULL)),
        "the version and the checksum are not part of the value");
    rdb_reader_free(&reader);
    char *data = memory_copy(payload.data, payload.len);
    for (size_t i = 0; i < payload.len * 8; i++) {
        data[i / 8] ^= (char)(1 << i % 8);
        cr_expect(not(rdb_payload_verify((struct bytes){ data, payload.len })), "bit %zu", i);
        data[i / 8] ^= (char)(1 << i % 8);
    }
    for (size_t len = 0; len < payload.len; len++)
        cr_expect(not(rdb_payload_verify((struct bytes){ data, len })));
    free(data);
    rdb_writer_free(&writer);
}

Test(rdb_payload, of_a_newer_rdb_version_is_refused)
{
    for (unsigned version = 0; version < 100; version++) {
        char data[13] = { 0, 1, 'v', (char)version, 0 };
        uint64_t crc = crc64(0, data, 5);
        memcpy(data + 5, &crc, sizeof(crc));
        bool known = version <= RDB_VERSION_READ_MAX || version == RDB_VERSION_VALKEY;
        cr_expect(eq(int, rdb_payload_verify((struct bytes){ data, sizeof(data) }), known));
    }
    char empty[10] = { 10, 0 };
    uint64_t crc = crc64(0, empty, 2);
    memcpy(empty + 2, &crc, sizeof(crc));
    uint8_t type;
    struct rdb_reader reader;
    cr_expect(rdb_payload_verify((struct bytes){ empty, sizeof(empty) }));
    cr_expect(not(rdb_payload_open((struct bytes){ empty, sizeof(empty) }, &type, &reader)));
    rdb_reader_free(&reader);
}
