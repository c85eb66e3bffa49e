/* Sorted sets in RDB. Small ones are written as their listpack; large ones member by member with
 * binary scores, from the highest score down. Older formats are read: scores as text, and ziplists.
 * Listpacks and ziplists that are not in order, or have a member twice, can be repaired. */
#include "server/snapshot/rdb_value.h"

#include "server/config/config.h"
#include "server/type/zset.h"

#include <endian.h>
#include <math.h>

static struct zset_limits rdb_zset_limits(void)
{
    return (struct zset_limits){ (size_t)config_number(CONFIG_ZSET_MAX_LISTPACK_ENTRIES),
        (size_t)config_number(CONFIG_ZSET_MAX_LISTPACK_VALUE) };
}

static struct entry *rdb_zset_make_entry(const struct rdb_key *key, const struct zset *zset)
{
    return entry_create_value(key->name, TYPE_ZSET, zset->encoding, zset->value, key->expiry);
}

/* ---- Writing ---- */

static void rdb_zset_write_score(struct rdb_writer *writer, double score)
{
    uint64_t bits;
    memcpy(&bits, &score, sizeof(bits));
    bits = htole64(bits);
    rdb_write_raw(writer, (struct bytes){ (const char *)&bits, sizeof(bits) });
}

static void rdb_zset_write_members(struct rdb_writer *writer, const struct entry *entry)
{
    struct zset zset = { entry->encoding, entry_value(entry) };
    struct zset_cursor cursor;
    struct zset_element element;
    rdb_write_length(writer, zset_count(&zset));
    zset_walk(&zset, zset_count(&zset) - 1, true, &cursor);
    while (zset_next(&cursor, &element)) {
        rdb_write_string(writer, element.member);
        rdb_zset_write_score(writer, element.score);
    }
}

/* ---- Reading ---- */

static bool rdb_zset_read_binary_score(
    struct rdb_reader *reader, double *score, struct error *error)
{
    uint64_t bits;
    if (!rdb_read_raw(reader, &bits, sizeof(bits), error))
        return false;
    bits = le64toh(bits);
    memcpy(score, &bits, sizeof(bits));
    return true;
}

/* A length and as many characters. Three lengths have no characters: NaN, infinity and
 * -infinity. */
static bool rdb_zset_read_text_score(struct rdb_reader *reader, double *score, struct error *error)
{
    enum { IS_NAN = 253, IS_HIGHEST = 254, IS_LOWEST = 255 };
    uint8_t len;
    char text[IS_NAN];
    if (!rdb_read_byte(reader, &len, error))
        return false;
    if (len >= IS_NAN) {
        *score = len == IS_NAN ? NAN : len == IS_HIGHEST ? INFINITY : -INFINITY;
        return true;
    }
    if (!rdb_read_raw(reader, text, len, error))
        return false;
    if (!number_parse_double((struct bytes){ text, len }, score))
        return error_set(error, "a score is not a number");
    return true;
}

typedef bool read_score_fn(struct rdb_reader *reader, double *score, struct error *error);

static bool rdb_zset_read_member(
    struct rdb_reader *reader, struct dict *members, read_score_fn *read_score, struct error *error)
{
    struct bytes member;
    double score;
    if (!rdb_read_string(reader, &member, error))
        return false;
    uint64_t hash = dict_hash(member);
    if (dict_find(members, hash, member))
        return error_set(error, "a sorted set has a duplicate member");
    struct dict_item *item = dict_item_create(SCORED_ITEM_PREFIX, member, 0);
    if (!read_score(reader, &score, error) || isnan(score)) {
        dict_item_release(item);
        return error_set(error, "a sorted set has a member without a score");
    }
    memcpy(item->data, &score, sizeof(score));
    dict_insert(members, hash, item, sizeof(*item) + SCORED_ITEM_PREFIX + item->key_len);
    return true;
}

static struct entry *rdb_zset_read_members(struct rdb_reader *reader, const struct rdb_key *key,
    read_score_fn *read_score, struct error *error)
{
    uint64_t count;
    struct dict members;
    if (!rdb_read_length(reader, &count, error))
        return NULL;
    if (count == 0) {
        rdb_refuse_empty(reader, error);
        return NULL;
    }
    dict_init(&members, SCORED_ITEM_PREFIX);
    for (uint64_t i = 0; i < count; i++) {
        if (!rdb_zset_read_member(reader, &members, read_score, error)) {
            dict_free(&members);
            return NULL;
        }
    }
    struct zset_limits now = rdb_zset_limits();
    struct zset zset = zset_from_dict(&members);
    zset_shrink(&zset, &now);
    return rdb_zset_make_entry(key, &zset);
}

static struct entry *rdb_zset_read_text_members(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    return rdb_zset_read_members(reader, key, rdb_zset_read_text_score, error);
}

static struct entry *rdb_zset_read_binary_members(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    return rdb_zset_read_members(reader, key, rdb_zset_read_binary_score, error);
}

/* Adds pairs of members and scores that are in any order. False: they are something else. */
static bool rdb_zset_add_pairs(struct zset *zset, const struct listpack *pack)
{
    struct zset_limits limits = rdb_zset_limits();
    for (const unsigned char *at = listpack_first(pack); at; at = listpack_next(pack, at)) {
        char scratch[2][NUMBER_TEXT_MAX];
        double score;
        struct bytes member = listpack_get(at, scratch[0]);
        at = listpack_next(pack, at);
        if (!at || !number_parse_double(listpack_get(at, scratch[1]), &score) || isnan(score))
            return false;
        zset_add(zset, member, score, ZSET_ABSENT, &limits, &score);
    }
    return true;
}

static struct entry *rdb_zset_sort_listpack(struct rdb_reader *reader, const struct listpack *pack,
    const struct rdb_key *key, struct error *error)
{
    static const char wrong[] = "a sorted set is out of order or damaged";
    struct zset_limits limits = rdb_zset_limits();
    struct zset zset = zset_create(&limits, 0);
    if (rdb_repair(reader, wrong, error) &&
        (rdb_zset_add_pairs(&zset, pack) || error_set(error, "%s", wrong)))
        return rdb_zset_make_entry(key, &zset);
    zset_free(&zset);
    return NULL;
}

/* Makes an entry of a valid listpack, which it takes over. */
static struct entry *rdb_zset_from_listpack(struct rdb_reader *reader, struct listpack *pack,
    const struct rdb_key *key, struct error *error)
{
    if (listpack_count(pack) == 0) {
        listpack_free(pack);
        rdb_refuse_empty(reader, error);
        return NULL;
    }
    if (!zset_pack_is_valid(pack)) {
        struct entry *entry = rdb_zset_sort_listpack(reader, pack, key, error);
        listpack_free(pack);
        return entry;
    }
    struct zset_limits now = rdb_zset_limits();
    struct zset zset = { ENCODING_LISTPACK, pack };
    if (zset_count(&zset) > now.entries)
        zset_enlarge(&zset);
    return rdb_zset_make_entry(key, &zset);
}

static struct entry *rdb_zset_read_listpack(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    struct bytes bytes;
    if (!rdb_value_read_listpack(reader, &bytes, error))
        return NULL;
    return rdb_zset_from_listpack(reader, listpack_from(bytes), key, error);
}

static struct entry *rdb_zset_read_ziplist(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    struct listpack *pack;
    if (!rdb_value_read_ziplist(reader, &pack, error))
        return NULL;
    return rdb_zset_from_listpack(reader, pack, key, error);
}

const struct rdb_value_form rdb_zset_forms[] = {
    { RDB_TYPE_ZSET_LISTPACK, TYPE_ZSET, 1u << ENCODING_LISTPACK, rdb_value_write_listpack,
        rdb_zset_read_listpack },
    { RDB_TYPE_ZSET_2, TYPE_ZSET, 1u << ENCODING_SKIPLIST, rdb_zset_write_members,
        rdb_zset_read_binary_members },
    { RDB_TYPE_ZSET_ZIPLIST, TYPE_ZSET, 0, NULL, rdb_zset_read_ziplist },
    { RDB_TYPE_ZSET, TYPE_ZSET, 0, NULL, rdb_zset_read_text_members }, {}
};
