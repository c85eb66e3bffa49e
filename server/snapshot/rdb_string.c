/* Strings in RDB. An integer is written in 1, 2 or 4 bytes if it fits. */
#include "server/snapshot/rdb_value.h"

#include "common/number.h"

static void rdb_string_write(struct rdb_writer *writer, const struct entry *entry)
{
    char scratch[NUMBER_TEXT_MAX];
    if (entry->encoding == ENCODING_INT)
        rdb_write_integer(writer, entry_integer(entry));
    else
        rdb_write_string(writer, entry_string(entry, scratch));
}

static struct entry *rdb_string_read(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    struct bytes value;
    if (!rdb_read_string(reader, &value, error))
        return NULL;
    return entry_create_string(key->name, value, key->expiry);
}

const struct rdb_value_form rdb_string_forms[] = {
    { RDB_TYPE_STRING, TYPE_STRING, 1u << ENCODING_RAW | 1u << ENCODING_EMBSTR | 1u << ENCODING_INT,
        rdb_string_write, rdb_string_read },
    {}
};
