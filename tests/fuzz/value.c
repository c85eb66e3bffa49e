/* Values of all types, as they come with RESTORE and in RDB files. What could be read must be the
 * same after it was written and read again. Only the order of the elements of hash tables may
 * differ. Skipping a value must find the same end as reading it. A value that was repaired needs no
 * repair when it is read again. */
#include "common/buffer.h"
#include "common/rdb_skip.h"
#include "server/config/config.h"
#include "server/snapshot/rdb_payload.h"
#include "server/snapshot/rdb_value.h"
#include "tests/support/fuzz.h"

/* With small limits, values are converted to another encoding while they are read. */
static void set_limits(unsigned choice)
{
    static const enum config_id small[] = { CONFIG_HASH_MAX_LISTPACK_ENTRIES,
        CONFIG_HASH_MAX_LISTPACK_VALUE, CONFIG_SET_MAX_INTSET_ENTRIES,
        CONFIG_ZSET_MAX_LISTPACK_ENTRIES, CONFIG_ZSET_MAX_LISTPACK_VALUE };
    for (size_t i = 0; i < sizeof(small) / sizeof(*small); i++)
        config_set_number(small[i], choice & 1u << i ? 3 : 512);
    config_set_number(CONFIG_LIST_MAX_LISTPACK_SIZE, choice & 8 ? 2 : -2);
    config_set_number(CONFIG_LIST_COMPRESS_DEPTH, choice & 16 ? 1 : 0);
}

static void skip_value(const struct rdb_key *key, struct bytes value, uint64_t end)
{
    struct rdb_reader reader;
    struct error error;
    struct buffer payload = {};
    uint64_t len;
    rdb_reader_init(&reader, &(struct rdb_reader_options){ .memory = value });
    fuzz_require(rdb_skip_to_payload(&reader, key, &payload, SIZE_MAX, &len, &error));
    fuzz_require(rdb_reader_offset(&reader) == end && payload.len == len);
    fuzz_require(rdb_payload_verify(buffer_bytes(&payload)));
    fuzz_require(memcmp(payload.data + 1, value.data, end) == 0);
    rdb_reader_free(&reader);
    buffer_free(&payload);
}

static struct entry *read_value(uint8_t type, struct bytes value, bool repair)
{
    struct rdb_reader reader;
    struct error error;
    struct rdb_key key = { .name = BYTES("key"), .expiry = RDB_NO_EXPIRY, .type = type };
    rdb_reader_init(&reader, &(struct rdb_reader_options){ .memory = value, .repair = repair });
    struct entry *entry = rdb_value_read(&reader, &key, &error);
    if (entry)
        skip_value(&key, value, rdb_reader_offset(&reader));
    rdb_reader_free(&reader);
    return entry;
}

/* The type and the value, as in a payload. The bytes belong to the writer. */
static struct bytes write_value(struct rdb_writer *writer, const struct entry *entry)
{
    rdb_value_write_payload(writer, entry, false);
    struct bytes payload = rdb_payload_end(writer);
    if (!rdb_payload_verify(payload))
        abort();
    payload.len -= RDB_PAYLOAD_TAIL;
    return payload;
}

static void check(const struct entry *entry)
{
    struct rdb_writer first, second;
    struct bytes written = write_value(&first, entry);
    struct entry *again = read_value(
        (uint8_t)written.data[0], (struct bytes){ written.data + 1, written.len - 1 }, false);
    if (!again || again->type != entry->type)
        abort();
    struct bytes rewritten = write_value(&second, again);
    bool same_form = again->encoding == entry->encoding;
    if (same_form && written.len != rewritten.len)
        abort();
    if (same_form && entry->encoding != ENCODING_HASHTABLE && !bytes_equal(written, rewritten))
        abort();
    rdb_writer_free(&first);
    rdb_writer_free(&second);
    entry_free(again);
}

/* The first byte chooses the limits, and whether the value may be repaired; the second is the
 * type. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static bool ready;
    if (!ready && !config_load(NULL, 0, NULL, NULL))
        abort();
    ready = true;
    if (size < 2)
        return 0;
    set_limits(data[0]);
    struct entry *entry =
        read_value(data[1], (struct bytes){ (const char *)data + 2, size - 2 }, data[0] & 32);
    if (!entry)
        return 0;
    if (entry->flags & ENTRY_OUT_OF_LINE) { /* the copy shares the value at first */
        struct entry *copy = entry_copy(entry, BYTES("copy"), ENTRY_NO_EXPIRY);
        entry_own_value(copy);
        entry_free(copy);
    }
    (void)entry_memory(entry);
    check(entry);
    entry_free(entry);
    return 0;
}
