/* Writes entries of the store to RDB and reads them back. Each type has a file of its own,
 * rdb_TYPE.c, which ends in a table of its formats; rdb_value.c lists these tables. */
#ifndef SERVER_SNAPSHOT_RDB_VALUE_H
#define SERVER_SNAPSHOT_RDB_VALUE_H

#include "common/rdb_read.h"
#include "server/snapshot/rdb_write.h"
#include "server/store/entry.h"
#include "server/type/listpack.h"

/* A format of a value in RDB. Entries of this type and these encodings are written in it; values
 * with this type byte are read from it. */
struct rdb_value_form {
    uint8_t rdb_type; /* enum rdb_type */
    enum type_id type;
    unsigned encodings; /* written for these: bits 1 << ENCODING_...; 0: only read */
    void (*write)(struct rdb_writer *writer, const struct entry *entry);
    /* Returns NULL, with error set, if the value is damaged, or, by rdb_refuse_empty, if it is a
     * collection without members. The data may come from an attacker. */
    struct entry *(*read)(
        struct rdb_reader *reader, const struct rdb_key *key, struct error *error);
};

/* --- For the files of the types. --- */

/* Writes a value that is a listpack, as it is. */
void rdb_value_write_listpack(struct rdb_writer *writer, const struct entry *entry);
/* Reads a string and checks that it is a listpack. The bytes are valid until the next read. */
bool rdb_value_read_listpack(struct rdb_reader *reader, struct bytes *bytes, struct error *error);
/* Reads a string that must be a ziplist (ziplist.h) and returns it as a listpack, which belongs to
 * the caller. */
bool rdb_value_read_ziplist(struct rdb_reader *reader, struct listpack **pack, struct error *error);

/* The tables of the types end with a row whose `read` is NULL. */
extern const struct rdb_value_form rdb_string_forms[];
extern const struct rdb_value_form rdb_hash_forms[];
extern const struct rdb_value_form rdb_json_forms[];
extern const struct rdb_value_form rdb_set_forms[];
extern const struct rdb_value_form rdb_list_forms[];
extern const struct rdb_value_form rdb_stream_forms[];
extern const struct rdb_value_form rdb_zset_forms[];

/* --- For all other callers. The entry belongs to the caller, or the lock of its slot is held.
 * --- */
/* Initializes the writer, and writes type and value to it, as a payload of DUMP begins
 * (rdb_payload.h). The caller continues with rdb_payload_end. */
void rdb_value_write_payload(struct rdb_writer *writer, const struct entry *entry, bool compress);
/* Writes a record of a file: expiry, type, key and value. */
void rdb_value_write_record(struct rdb_writer *writer, const struct entry *entry);

/* The name of a key for the log and for errors; "(hidden)" with hide-user-data-from-log. */
struct bytes rdb_value_shown_name(struct bytes name);

/* Whether rdb_value_read knows this type byte. */
bool rdb_value_is_known(uint8_t type);
/* Reads the value at the reader's position and returns a new entry, which belongs to the caller.
 * NULL, with error set: the value is damaged or an empty collection, or its type is unknown.
 * key->name must not lie in the reader, except when it is that of the record just read.
 * key->expiry: Unix time in ms or ENTRY_NO_EXPIRY. */
struct entry *rdb_value_read(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error);

#endif
