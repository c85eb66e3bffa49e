/* Loading an RDB file into a store. */
#include "server/snapshot/rdb_load.h"

#include "common/memory.h"
#include "server/snapshot/rdb_write.h"
#include "tests/support/whole_store.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

TestSuite(rdb_load, .timeout = 60);

static struct buffer write_rdb(const struct rdb_key *keys, size_t count, unsigned database)
{
    struct rdb_writer writer;
    rdb_writer_init(&writer, &(struct rdb_writer_options){ .checksum = true });
    rdb_write_preamble(&writer, &(struct rdb_preamble){});
    rdb_write_database(&writer, database);
    rdb_write_sizes(&writer, UINT64_MAX / 2, 0); /* a wrong hint does no harm */
    for (size_t i = 0; i < count; i++) {
        rdb_write_key(&writer, &keys[i]);
        rdb_write_string(&writer, BYTES("value"));
    }
    rdb_write_end(&writer, NULL);
    struct buffer bytes = writer.pending;
    writer.pending = (struct buffer){};
    rdb_writer_free(&writer);
    return bytes;
}

static bool load_rdb(struct buffer *rdb, const struct rdb_load_options *options,
    struct rdb_load_result *result, struct error *error)
{
    static struct store *store; /* the same one for all loads of a test */
    if (!store)
        store = store_create(2);
    struct rdb_reader reader;
    rdb_reader_init(
        &reader, &(struct rdb_reader_options){ .memory = buffer_bytes(rdb), .verify = true });
    bool ok = rdb_load(store, &reader, options, result, error);
    rdb_reader_free(&reader);
    cr_expect(
        !ok || store_key_count(store, 0) + store_key_count(store, 1) == (int64_t)result->keys);
    whole_store_clear(store);
    return ok;
}

Test(rdb_load, leaves_out_expired_keys)
{
    struct rdb_key keys[] = { { BYTES("a"), 1000, -1, -1, 0 }, { BYTES("b"), 3000, -1, -1, 0 },
        { BYTES("c"), RDB_NO_EXPIRY, -1, -1, 0 } };
    struct rdb_load_result result;
    struct rdb_load_options options = { .expired_before = 2000 };
    struct buffer rdb = write_rdb(keys, 3, 1);
    cr_assert(load_rdb(&rdb, &options, &result, NULL));
    cr_expect(result.keys == 2 && result.expired == 1);
    options.expired_before = 0;
    cr_assert(load_rdb(&rdb, &options, &result, NULL));
    cr_expect(result.keys == 3 && result.expired == 0 && result.bytes == rdb.len);
    buffer_free(&rdb);
}

Test(rdb_load, refuses_duplicate_keys_unknown_databases_and_modules)
{
    struct rdb_key keys[] = { { BYTES("a"), -1, -1, -1, 0 }, { BYTES("a"), -1, -1, -1, 0 } };
    struct rdb_load_result result;
    struct rdb_load_options options = {};
    struct error error = { "" };
    struct buffer rdb = write_rdb(keys, 2, 0);
    cr_expect(!load_rdb(&rdb, &options, &result, &error));
    cr_expect(strstr(error.text, "duplicate key in the file") != NULL);
    buffer_free(&rdb);
    rdb = write_rdb(keys, 1, 2);
    cr_expect(!load_rdb(&rdb, &options, &result, &error));
    cr_expect(
        strstr(error.text, "data in database 2, but there are only 2") != NULL, "%s", error.text);
    buffer_free(&rdb);
    keys[0].type = 7;
    rdb = write_rdb(keys, 1, 0);
    cr_expect(!load_rdb(&rdb, &options, &result, &error));
    cr_expect(strstr(error.text, "key a (module), whose value begins at byte ") != NULL, "%s",
        error.text);
    buffer_free(&rdb);
}

/* Old versions of Redis wrote collections whose members had all been removed, and streams whose
 * length was wrong. redis-server skips the first and loads the second. */
Test(rdb_load, skips_collections_without_members)
{
    static const struct bytes listpack = { "\7\0\0\0\0\0\xff", 7 },
                              ziplist = { "\13\0\0\0\12\0\0\0\0\0\xff", 11 };
    static const struct {
        uint8_t type;
        const struct bytes *pack; /* NULL: a number of members, which is 0 */
    } rows[] = { { RDB_TYPE_LIST, NULL }, { RDB_TYPE_SET, NULL }, { RDB_TYPE_ZSET, NULL },
        { RDB_TYPE_HASH, NULL }, { RDB_TYPE_ZSET_2, NULL }, { RDB_TYPE_LIST_QUICKLIST, NULL },
        { RDB_TYPE_LIST_QUICKLIST_2, NULL }, { RDB_TYPE_LIST_ZIPLIST, &ziplist },
        { RDB_TYPE_ZSET_ZIPLIST, &ziplist }, { RDB_TYPE_HASH_ZIPLIST, &ziplist },
        { RDB_TYPE_HASH_LISTPACK, &listpack }, { RDB_TYPE_ZSET_LISTPACK, &listpack } };
    enum { EMPTY = sizeof(rows) / sizeof(rows[0]) };
    struct rdb_writer writer;
    struct rdb_key key = { BYTES("k"), RDB_NO_EXPIRY, RDB_NO_IDLE, RDB_NO_FREQ, 0 };
    struct rdb_load_result result;
    struct error error = { "" };
    rdb_writer_init(&writer, &(struct rdb_writer_options){ .checksum = true });
    rdb_write_preamble(&writer, &(struct rdb_preamble){});
    for (size_t i = 0; i < EMPTY; i++) {
        key.type = rows[i].type;
        rdb_write_key(&writer, &key);
        if (rows[i].pack)
            rdb_write_string(&writer, *rows[i].pack);
        else
            rdb_write_length(&writer, 0);
    }
    key.type = RDB_TYPE_STREAM_LISTPACKS;
    rdb_write_key(&writer, &key);
    static const uint64_t stream[] = { 0, 5, 0, 0, 0 }; /* nodes, length, last ID, groups */
    for (size_t i = 0; i < sizeof(stream) / sizeof(stream[0]); i++)
        rdb_write_length(&writer, stream[i]);
    rdb_write_end(&writer, NULL);
    cr_assert(
        load_rdb(&writer.pending, &(struct rdb_load_options){}, &result, &error), "%s", error.text);
    cr_expect_eq(result.empty, EMPTY);
    cr_expect_eq(result.keys, 1);
    rdb_writer_free(&writer);
}

/* So many that a second thread inserts them. One comes again near the end. */
Test(rdb_load, finds_a_key_that_was_read_long_ago)
{
    enum { KEYS = 20000, NAME = 16 };
    struct rdb_key *keys = memory_alloc_zeroed(KEYS, sizeof(keys[0]));
    char *names = memory_alloc(KEYS * NAME);
    for (int i = 0; i < KEYS; i++) {
        char *name = names + (size_t)i * NAME;
        size_t len = (size_t)snprintf(name, NAME, "key:%d", i == KEYS - 9 ? 7 : i);
        keys[i] = (struct rdb_key){ { name, len }, RDB_NO_EXPIRY, -1, -1, 0 };
    }
    struct rdb_load_result result;
    struct rdb_load_options options = {};
    struct error error = { "" };
    struct buffer rdb = write_rdb(keys, KEYS, 1);
    cr_expect(!load_rdb(&rdb, &options, &result, &error));
    cr_expect(strstr(error.text, ": duplicate key in the file") != NULL, "%s", error.text);
    buffer_free(&rdb);
    rdb = write_rdb(keys, KEYS - 9, 0);
    rdb.len -= 1000;
    cr_expect(!load_rdb(&rdb, &options, &result, &error), "the file has no end");
    cr_expect(strstr(error.text, "twice") == NULL, "%s", error.text);
    rdb.len += 1000;
    cr_expect(load_rdb(&rdb, &options, &result, &error), "%s", error.text);
    cr_expect_eq(result.keys, KEYS - 9);
    buffer_free(&rdb);
    free(names);
    free(keys);
}

/* Integers, short strings and long ones are stored in different ways. */
Test(rdb_load, loads_strings_of_all_lengths)
{
    enum { KEYS = 5000 };
    static const size_t lengths[] = { 0, 1, ENCODING_EMBSTR_MAX, ENCODING_EMBSTR_MAX + 1,
        ENTRY_INLINE_MAX, ENTRY_INLINE_MAX + 1, 40000 };
    struct store *expected = store_create(1), *loaded = store_create(1);
    struct rdb_writer writer;
    char *text = memory_alloc(40000);
    memset(text, 'x', 40000);
    rdb_writer_init(&writer, &(struct rdb_writer_options){ .checksum = true });
    rdb_write_preamble(&writer, &(struct rdb_preamble){});
    for (int i = 0; i < KEYS; i++) {
        char name[16], number[16];
        struct rdb_key key = { { name, (size_t)snprintf(name, sizeof(name), "key:%d", i) },
            i % 3 ? RDB_NO_EXPIRY : INT64_MAX / 2 + i, -1, -1, 0 };
        struct bytes value = { text,
            lengths[(size_t)i / 2 % (sizeof(lengths) / sizeof(*lengths))] };
        if (i % 2)
            value = (struct bytes){ number, (size_t)snprintf(number, sizeof(number), "%d", -i) };
        rdb_write_key(&writer, &key);
        rdb_write_string(&writer, value);
        whole_store_set(expected, 0, entry_create_string(key.name, value, key.expiry));
    }
    rdb_write_end(&writer, NULL);
    struct rdb_reader reader;
    struct rdb_load_result result;
    rdb_reader_init(
        &reader, &(struct rdb_reader_options){ .memory = buffer_bytes(&writer.pending) });
    cr_assert(rdb_load(loaded, &reader, &(struct rdb_load_options){}, &result, NULL));
    cr_expect_eq(result.keys, KEYS);
    cr_expect_eq(whole_store_differences(loaded, expected), 0);
    rdb_reader_free(&reader);
    rdb_writer_free(&writer);
    store_destroy(expected);
    store_destroy(loaded);
    free(text);
}

static bool cancel_after_3_mb(void *context, uint64_t offset)
{
    *(uint64_t *)context = offset;
    return offset < 3000000;
}

Test(rdb_load, can_be_cancelled)
{
    uint64_t last = 0;
    struct rdb_load_result result;
    struct error error = { "" };
    struct rdb_load_options options = { .progress = cancel_after_3_mb, .context = &last };
    struct rdb_writer writer;
    char *big = memory_alloc_zeroed(1, 500000);
    rdb_writer_init(&writer, &(struct rdb_writer_options){ .checksum = true });
    rdb_write_preamble(&writer, &(struct rdb_preamble){});
    for (int i = 0; i < 20; i++) {
        char name[8];
        struct rdb_key key = { { name, (size_t)snprintf(name, sizeof(name), "k%d", i) }, -1, -1, -1,
            0 };
        rdb_write_key(&writer, &key);
        rdb_write_string(&writer, (struct bytes){ big, 500000 });
    }
    rdb_write_end(&writer, NULL);
    cr_expect(!load_rdb(&writer.pending, &options, &result, &error));
    cr_expect(strstr(error.text, "loading was cancelled at byte 3") != NULL, "%s", error.text);
    cr_expect(last >= 3000000 && last < 5000000);
    rdb_writer_free(&writer);
    free(big);
}
