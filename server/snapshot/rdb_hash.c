/* Hashes in RDB. Small ones are written as their listpack, others field by field. Older formats are
 * read: zipmaps (before Redis 2.6) and ziplists (before 7.0). As in redis-server, a hash above the
 * configured limits becomes a dictionary. A field that occurs twice can be repaired: its first
 * value counts, which is what HGET of redis-server finds. */
#include "server/snapshot/rdb_value.h"

#include "common/memory.h"
#include "server/config/config.h"
#include "server/type/hash.h"
#include <endian.h>
#include <stdlib.h>

static const char field_twice[] = "a hash has a duplicate field";

static struct hash rdb_hash_of_entry(const struct entry *entry)
{
    return (struct hash){ entry_value(entry), entry->encoding };
}

static struct hash_limits rdb_hash_limits(void)
{
    return (struct hash_limits){ (size_t)config_number(CONFIG_HASH_MAX_LISTPACK_ENTRIES),
        (size_t)config_number(CONFIG_HASH_MAX_LISTPACK_VALUE) };
}

/* Takes over the hash. */
static struct entry *rdb_hash_make_entry(const struct rdb_key *key, const struct hash *hash)
{
    return entry_create_value(key->name, TYPE_HASH, hash->encoding, hash->value, key->expiry);
}

/* ---- Field by field ---- */

static void rdb_hash_write_fields(struct rdb_writer *writer, const struct entry *entry)
{
    struct hash hash = rdb_hash_of_entry(entry);
    struct hash_iterator iterator = hash_iterate(&hash);
    struct hash_pair pair;
    rdb_write_length(writer, hash_count(&hash));
    while (hash_next(&iterator, &pair)) {
        rdb_write_string(writer, pair.field);
        rdb_write_string(writer, pair.value);
    }
}

static bool rdb_hash_read_int64(struct rdb_reader *reader, int64_t *value, struct error *error)
{
    uint64_t little;
    if (!rdb_read_raw(reader, &little, sizeof(little), error))
        return false;
    *value = (int64_t)le64toh(little);
    return true;
}

/* Redis writes a field's expiry in front of it, as the time since the earliest one plus 1; 0: it
 * has none. (Valkey writes 8 bytes after the value, -1 for none.) */
static bool rdb_hash_read_offset(
    struct rdb_reader *reader, int64_t earliest, int64_t *expiry, struct error *error)
{
    uint64_t offset;
    if (!rdb_read_length(reader, &offset, error))
        return false;
    *expiry = EXPIRY_NEVER;
    if (offset == 0)
        return true;
    if (earliest < 0 || offset - 1 >= (uint64_t)(EXPIRY_NEVER - earliest))
        return error_set(error, "a hash field has an invalid expiry");
    *expiry = earliest + (int64_t)(offset - 1);
    return true;
}

static bool rdb_hash_read_field(struct rdb_reader *reader, uint8_t type, int64_t earliest,
    struct hash *hash, struct buffer *field, const struct hash_limits *limits, struct error *error)
{
    char scratch[NUMBER_TEXT_MAX];
    struct bytes value, first;
    int64_t expiry = EXPIRY_NEVER;
    if (type == RDB_TYPE_HASH_EXPIRIES && !rdb_hash_read_offset(reader, earliest, &expiry, error))
        return false;
    if (!rdb_read_string(reader, &value, error))
        return false;
    field->len = 0;
    buffer_append(field, value.data, value.len);
    if (!rdb_read_string(reader, &value, error))
        return false;
    if (hash->encoding == ENCODING_LISTPACK && hash_get(hash, buffer_bytes(field), scratch, &first))
        return rdb_repair(reader, field_twice, error);
    bool is_new = hash_set(hash, buffer_bytes(field), value, expiry, limits);
    if (type == RDB_TYPE_HASH_VALKEY) {
        if (!rdb_hash_read_int64(reader, &expiry, error))
            return false;
        if (expiry >= 0)
            hash_set_expiry(hash, buffer_bytes(field), expiry);
    }
    return is_new || error_set(error, "%s", field_twice);
}

static struct entry *rdb_hash_read_fields(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    uint64_t count;
    int64_t earliest = 0;
    struct buffer field = {};
    struct hash_limits limits = rdb_hash_limits();
    if (key->type == RDB_TYPE_HASH_EXPIRIES && !rdb_hash_read_int64(reader, &earliest, error))
        return NULL;
    if (!rdb_read_length(reader, &count, error))
        return NULL;
    if (count == 0) {
        rdb_refuse_empty(reader, error);
        return NULL;
    }
    struct hash hash = count > limits.entries ? hash_create_table(0) : hash_create();
    bool ok = true;
    for (uint64_t i = 0; i < count && ok; i++)
        ok = rdb_hash_read_field(reader, key->type, earliest, &hash, &field, &limits, error);
    buffer_free(&field);
    if (ok)
        return rdb_hash_make_entry(key, &hash);
    hash_free(&hash);
    return NULL;
}

/* ---- Fields that expire ---- */

static void rdb_hash_write_int64(struct rdb_writer *writer, int64_t value)
{
    uint64_t little = htole64((uint64_t)value);
    rdb_write_raw(writer, (struct bytes){ (const char *)&little, sizeof(little) });
}

/* Valkey accepts later times, but Redis refuses a file that has one. This is in the year 10889. */
static int64_t rdb_hash_limit_expiry(int64_t expiry)
{
    const int64_t latest = (INT64_C(1) << 48) - 1;
    return expiry < latest ? expiry : latest;
}

static void rdb_hash_write_expiries(struct rdb_writer *writer, const struct entry *entry)
{
    struct hash hash = rdb_hash_of_entry(entry);
    struct hash_iterator iterator = hash_iterate(&hash);
    struct hash_pair pair;
    int64_t earliest = EXPIRY_NEVER;
    while (hash_next(&iterator, &pair))
        earliest = pair.expiry < earliest ? pair.expiry : earliest;
    earliest = rdb_hash_limit_expiry(earliest);
    rdb_hash_write_int64(writer, earliest);
    rdb_write_length(writer, hash_count(&hash));
    iterator = hash_iterate(&hash);
    while (hash_next(&iterator, &pair)) {
        bool expires = pair.expiry != EXPIRY_NEVER;
        rdb_write_length(
            writer, expires ? (uint64_t)(rdb_hash_limit_expiry(pair.expiry) - earliest) + 1 : 0);
        rdb_write_string(writer, pair.field);
        rdb_write_string(writer, pair.value);
    }
}

static void rdb_hash_write_valkey(struct rdb_writer *writer, const struct entry *entry)
{
    struct hash hash = rdb_hash_of_entry(entry);
    struct hash_iterator iterator = hash_iterate(&hash);
    struct hash_pair pair;
    rdb_write_length(writer, hash_count(&hash));
    while (hash_next(&iterator, &pair)) {
        rdb_write_string(writer, pair.field);
        rdb_write_string(writer, pair.value);
        rdb_hash_write_int64(writer, pair.expiry != EXPIRY_NEVER ? pair.expiry : -1);
    }
}

/* Redis's small hashes: the earliest expiry, and a listpack of fields, values and expiries, 0 for
 * none. */
static struct entry *rdb_hash_read_triples(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    int64_t earliest;
    struct bytes bytes;
    if (!rdb_hash_read_int64(reader, &earliest, error) ||
        !rdb_value_read_listpack(reader, &bytes, error))
        return NULL;
    struct listpack *pack = listpack_from(bytes);
    struct hash hash = hash_create();
    struct hash_limits limits = rdb_hash_limits();
    size_t count = listpack_count(pack);
    bool ok = count % 3 == 0 ||
              error_set(error, "a hash has %zu elements, which is not a multiple of 3", count);
    for (const unsigned char *at = listpack_first(pack); ok && at; at = listpack_next(pack, at)) {
        char scratch[3][NUMBER_TEXT_MAX];
        int64_t expiry;
        struct bytes field = listpack_get(at, scratch[0]);
        struct bytes value = listpack_get(at = listpack_next(pack, at), scratch[1]);
        at = listpack_next(pack, at);
        ok = (number_parse(listpack_get(at, scratch[2]), &expiry) && expiry >= 0) ||
             error_set(error, "a hash field has an invalid expiry");
        ok = ok && (hash_set(&hash, field, value, expiry ? expiry : EXPIRY_NEVER, &limits) ||
                       error_set(error, "%s", field_twice));
    }
    listpack_free(pack);
    if (ok && count > 0)
        return rdb_hash_make_entry(key, &hash);
    if (ok)
        rdb_refuse_empty(reader, error);
    hash_free(&hash);
    return NULL;
}

/* ---- Listpacks ---- */

/* Whether all fields of the listpack are different. */
static bool rdb_hash_has_unique_fields(const struct listpack *pack)
{
    enum { FEW = 32 };
    size_t count = listpack_count(pack) / 2;
    if (count > FEW) {
        struct hash table = hash_from_listpack(listpack_copy(pack));
        bool unique = hash_make_table(&table);
        hash_free(&table);
        return unique;
    }
    for (const unsigned char *at = listpack_first(pack); at;) {
        char scratch[NUMBER_TEXT_MAX];
        struct bytes field = listpack_get(at, scratch);
        at = listpack_next(pack, listpack_next(pack, at));
        if (at && listpack_find(pack, at, field, 1))
            return false;
    }
    return true;
}

/* Makes a hash of the listpack's fields, which it frees. */
static struct hash rdb_hash_without_duplicates(struct hash *from)
{
    struct hash hash = hash_create();
    struct hash_limits limits = rdb_hash_limits();
    struct hash_iterator iterator = hash_iterate(from);
    struct hash_pair pair;
    while (hash_next(&iterator, &pair)) {
        char scratch[NUMBER_TEXT_MAX];
        struct bytes first;
        if (!hash_get(&hash, pair.field, scratch, &first))
            hash_set(&hash, pair.field, pair.value, EXPIRY_NEVER, &limits);
    }
    hash_free(from);
    return hash;
}

/* Makes an entry of a valid listpack, which it takes over. longest: bytes of the longest field or
 * value. bytes_max: the limit for that, or SIZE_MAX to ignore it. */
static struct entry *rdb_hash_from_listpack(struct rdb_reader *reader, struct listpack *pack,
    size_t longest, size_t bytes_max, const struct rdb_key *key, struct error *error)
{
    size_t count = listpack_count(pack);
    struct hash hash = hash_from_listpack(pack);
    if (count == 0 || count % 2 != 0) {
        if (count == 0)
            rdb_refuse_empty(reader, error);
        else
            error_set(
                error, "a hash has %zu elements, which are not pairs of fields and values", count);
        hash_free(&hash);
        return NULL;
    }
    bool large = count / 2 > rdb_hash_limits().entries || longest > bytes_max;
    if (large ? hash_make_table(&hash) : rdb_hash_has_unique_fields(pack))
        return rdb_hash_make_entry(key, &hash);
    if (rdb_repair(reader, field_twice, error)) {
        hash = rdb_hash_without_duplicates(&hash);
        return rdb_hash_make_entry(key, &hash);
    }
    hash_free(&hash);
    return NULL;
}

static struct entry *rdb_hash_read_listpack(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    struct bytes bytes;
    if (!rdb_value_read_listpack(reader, &bytes, error))
        return NULL;
    return rdb_hash_from_listpack(reader, listpack_from(bytes), 0, SIZE_MAX, key, error);
}

static struct entry *rdb_hash_read_ziplist(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    struct listpack *pack;
    if (!rdb_value_read_ziplist(reader, &pack, error))
        return NULL;
    return rdb_hash_from_listpack(reader, pack, 0, SIZE_MAX, key, error);
}

/* ---- Zipmaps ----
 *
 *   count               1 byte
 *   for each field      length, field, length, unused, value, `unused` bytes
 *   255
 *
 * `unused` is one byte. A length is one byte, or 254 and four bytes (little endian). */

enum { ZIPMAP_LONG = 254, ZIPMAP_END = 255 };

/* Takes `len` bytes from the start of `rest`. False: it is shorter. */
static bool rdb_hash_zipmap_take(struct bytes *rest, size_t len, struct bytes *taken)
{
    if (len > rest->len)
        return false;
    *taken = (struct bytes){ rest->data, len };
    *rest = (struct bytes){ rest->data + len, rest->len - len };
    return true;
}

static bool rdb_hash_zipmap_take_length(struct bytes *rest, size_t *len)
{
    struct bytes byte, more;
    if (!rdb_hash_zipmap_take(rest, 1, &byte) || (unsigned char)byte.data[0] == ZIPMAP_END)
        return false;
    *len = (unsigned char)byte.data[0];
    if (*len < ZIPMAP_LONG)
        return true;
    uint32_t number;
    if (!rdb_hash_zipmap_take(rest, sizeof(number), &more))
        return false;
    memcpy(&number, more.data, sizeof(number));
    *len = le32toh(number);
    return true;
}

static bool rdb_hash_zipmap_take_field(struct bytes *rest, struct bytes *field, struct bytes *value)
{
    size_t len;
    struct bytes unused;
    return rdb_hash_zipmap_take_length(rest, &len) && rdb_hash_zipmap_take(rest, len, field) &&
           rdb_hash_zipmap_take_length(rest, &len) && rdb_hash_zipmap_take(rest, 1, &unused) &&
           rdb_hash_zipmap_take(rest, len, value) &&
           rdb_hash_zipmap_take(rest, (unsigned char)unused.data[0], &unused);
}

static struct entry *rdb_hash_read_zipmap(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    struct bytes rest, field, value;
    if (!rdb_read_string(reader, &rest, error))
        return NULL;
    struct listpack *pack = listpack_create();
    size_t longest = 0;
    bool ok = rdb_hash_zipmap_take(&rest, 1, &field);
    while (ok && rest.len > 0 && (unsigned char)rest.data[0] != ZIPMAP_END) {
        ok = rdb_hash_zipmap_take_field(&rest, &field, &value) &&
             listpack_has_room(pack, field.len + value.len);
        if (!ok)
            break;
        pack = listpack_append(listpack_append(pack, field), value);
        longest = field.len > longest ? field.len : longest;
        longest = value.len > longest ? value.len : longest;
    }
    if (ok && rest.len == 1)
        return rdb_hash_from_listpack(reader, pack, longest, rdb_hash_limits().bytes, key, error);
    error_set(error, "a zipmap is damaged");
    listpack_free(pack);
    return NULL;
}

const struct rdb_value_form rdb_hash_forms[] = { { RDB_TYPE_HASH, TYPE_HASH,
                                                     1u << ENCODING_HASHTABLE,
                                                     rdb_hash_write_fields, rdb_hash_read_fields },
    { RDB_TYPE_HASH_EXPIRIES, TYPE_HASH, 0, rdb_hash_write_expiries, rdb_hash_read_fields },
    { RDB_TYPE_HASH_VALKEY, TYPE_HASH, 0, rdb_hash_write_valkey, rdb_hash_read_fields },
    { RDB_TYPE_HASH_LISTPACK_EXPIRIES, TYPE_HASH, 0, NULL, rdb_hash_read_triples },
    { RDB_TYPE_HASH_LISTPACK, TYPE_HASH, 1u << ENCODING_LISTPACK, rdb_value_write_listpack,
        rdb_hash_read_listpack },
    { RDB_TYPE_HASH_ZIPLIST, TYPE_HASH, 0, NULL, rdb_hash_read_ziplist },
    { RDB_TYPE_HASH_ZIPMAP, TYPE_HASH, 0, NULL, rdb_hash_read_zipmap }, {} };
