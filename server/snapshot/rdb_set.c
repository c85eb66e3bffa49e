/* Sets in RDB. Intsets are written as they are, other sets member by member: Redis 7.0 cannot read
 * the listpacks that Redis 7.2 and Valkey write. A set within the configured limits becomes an
 * intset or a listpack, and a duplicate member is an error. An intset in the wrong order can be
 * repaired. */
#include "server/snapshot/rdb_value.h"

#include "server/config/config.h"
#include "server/type/set.h"

static struct set_limits rdb_set_limits(void)
{
    return (struct set_limits){ (size_t)config_number(CONFIG_SET_MAX_INTSET_ENTRIES),
        (size_t)config_number(CONFIG_SET_MAX_LISTPACK_ENTRIES),
        (size_t)config_number(CONFIG_SET_MAX_LISTPACK_VALUE) };
}

/* Takes over the set. */
static struct entry *rdb_set_make_entry(const struct rdb_key *key, const struct set *set)
{
    return entry_create_value(key->name, TYPE_SET, set->encoding, set->value, key->expiry);
}

enum { SEEN_BITS = 16384 };

/* A set that is being read. A listpack is searched for a duplicate only if the bit for the hash of
 * the member is already set: with 128 members, that happens for fewer than one in a hundred. */
struct set_builder {
    struct set set;
    struct set_limits limits;
    unsigned char seen[SEEN_BITS / 8];
};

/* Returns whether an earlier member may have had this text. */
static bool rdb_set_mark_seen(struct set_builder *builder, struct bytes text)
{
    size_t bit = dict_hash(text) % SEEN_BITS;
    bool seen = builder->seen[bit / 8] >> bit % 8 & 1;
    builder->seen[bit / 8] |= (unsigned char)(1 << bit % 8);
    return seen;
}

static bool rdb_set_add_member(struct set_builder *builder, struct bytes text, struct error *error)
{
    struct set_member member = set_member_of(text);
    if (builder->set.encoding == ENCODING_HASHTABLE || rdb_set_mark_seen(builder, text))
        return set_add(&builder->set, &member, &builder->limits) ||
               error_set(error, "a set has a duplicate member");
    set_add_new(&builder->set, &member, &builder->limits);
    return true;
}

static void rdb_set_write_members(struct rdb_writer *writer, const struct entry *entry)
{
    struct set set = { entry_value(entry), entry->encoding };
    struct set_iterator iterator = set_iterate(&set);
    struct set_member member;
    rdb_write_length(writer, set_count(&set));
    while (set_next(&iterator, &member))
        rdb_write_string(writer, member.text);
}

static struct entry *rdb_set_read_members(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    uint64_t count;
    if (!rdb_read_length(reader, &count, error))
        return NULL;
    if (count == 0) {
        rdb_refuse_empty(reader, error);
        return NULL;
    }
    struct set_builder builder = { .limits = rdb_set_limits() };
    builder.set = count > builder.limits.intset_entries ? set_create_table(0) : set_create();
    bool ok = true;
    for (uint64_t i = 0; i < count && ok; i++) {
        struct bytes text;
        ok = rdb_read_string(reader, &text, error) && rdb_set_add_member(&builder, text, error);
    }
    if (ok)
        return rdb_set_make_entry(key, &builder.set);
    set_free(&builder.set);
    return NULL;
}

static void rdb_set_write_intset(struct rdb_writer *writer, const struct entry *entry)
{
    rdb_write_string(writer, intset_bytes(entry_value(entry)));
}

/* Makes a set of integers that are in any order. */
static struct set rdb_set_from_integers(struct bytes bytes)
{
    struct set set = set_create();
    struct set_limits limits = rdb_set_limits();
    struct intset *integers = intset_from(bytes);
    for (size_t i = 0; i < intset_count(integers); i++) {
        char digits[NUMBER_TEXT_MAX];
        struct bytes text = { digits, number_format(digits, intset_at(integers, i)) };
        struct set_member member = set_member_of(text);
        set_add(&set, &member, &limits);
    }
    intset_release(integers);
    return set;
}

static struct entry *rdb_set_read_intset(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    struct bytes bytes;
    if (!rdb_read_string(reader, &bytes, error))
        return NULL;
    bool valid = intset_is_valid(bytes);
    if (!valid && !intset_is_complete(bytes)) {
        error_set(error, "an intset is damaged");
        return NULL;
    }
    if (!valid && !rdb_repair(reader, "an intset is not sorted", error))
        return NULL;
    struct set set = valid ? set_from_intset(intset_from(bytes)) : rdb_set_from_integers(bytes);
    if (set_count(&set) > rdb_set_limits().intset_entries)
        set_make_table(&set);
    return rdb_set_make_entry(key, &set);
}

static struct entry *rdb_set_read_listpack(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    struct bytes bytes;
    if (!rdb_value_read_listpack(reader, &bytes, error))
        return NULL;
    const struct listpack *pack = (const struct listpack *)bytes.data;
    if (listpack_count(pack) == 0) {
        rdb_refuse_empty(reader, error);
        return NULL;
    }
    struct set_builder builder = { .set = set_create(), .limits = rdb_set_limits() };
    for (const unsigned char *at = listpack_first(pack); at; at = listpack_next(pack, at)) {
        char scratch[NUMBER_TEXT_MAX];
        if (!rdb_set_add_member(&builder, listpack_get(at, scratch), error)) {
            set_free(&builder.set);
            return NULL;
        }
    }
    return rdb_set_make_entry(key, &builder.set);
}

const struct rdb_value_form rdb_set_forms[] = {
    { RDB_TYPE_SET, TYPE_SET, 1u << ENCODING_HASHTABLE | 1u << ENCODING_LISTPACK,
        rdb_set_write_members, rdb_set_read_members },
    { RDB_TYPE_SET_INTSET, TYPE_SET, 1u << ENCODING_INTSET, rdb_set_write_intset,
        rdb_set_read_intset },
    { RDB_TYPE_SET_LISTPACK, TYPE_SET, 0, NULL, rdb_set_read_listpack }, {}
};
