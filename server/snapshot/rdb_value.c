#include "server/snapshot/rdb_value.h"

#include "common/number.h"
#include "server/config/config.h"
#include "server/snapshot/ziplist.h"
#include "server/store/access.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/type/expiry_index.h"
#include "server/type/stream.h"
#include <stdlib.h>

void rdb_value_write_listpack(struct rdb_writer *writer, const struct entry *entry)
{
    rdb_write_string(writer, listpack_bytes(entry_value(entry)));
}

bool rdb_value_read_listpack(struct rdb_reader *reader, struct bytes *bytes, struct error *error)
{
    return rdb_read_string(reader, bytes, error) &&
           (listpack_is_valid(*bytes) || error_set(error, "a listpack is damaged"));
}

bool rdb_value_read_ziplist(struct rdb_reader *reader, struct listpack **pack, struct error *error)
{
    struct bytes bytes;
    return rdb_read_string(reader, &bytes, error) && ziplist_to_listpack(bytes, pack, error);
}

static const struct rdb_value_form *const families[] = { rdb_string_forms, rdb_list_forms,
    rdb_hash_forms, rdb_set_forms, rdb_stream_forms, rdb_zset_forms, rdb_json_forms };

enum { FAMILIES = sizeof(families) / sizeof(families[0]) };

/* The format of values with this type byte, or NULL. */
static const struct rdb_value_form *rdb_value_form_of_type(uint8_t type)
{
    for (size_t i = 0; i < FAMILIES; i++) {
        for (const struct rdb_value_form *form = families[i]; form->read; form++)
            if (form->rdb_type == type)
                return form;
    }
    return NULL;
}

/* Clients cannot add idempotent IDs with this format, but a stream may have had them before. */
static void rdb_value_warn_of_idmp(const struct entry *entry)
{
    static atomic_bool warned;
    if (!atomic_exchange(&warned, true))
        log_write(LOG_WARNING,
            "With 'rdb-format valkey', streams are written without their idempotent IDs (XADD "
            "IDMP) "
            "and their XCFGSET settings. All entries are written. The first such stream is "
            "'%.*s'",
            BYTES_SHOWN(rdb_value_shown_name(entry_key(entry)), 128));
}

/* Every type and encoding of an entry has a row, so one is always found. */
static const struct rdb_value_form *rdb_value_form_of(
    const struct rdb_writer *writer, const struct entry *entry)
{
    if (entry_next_member_expiry(entry) != EXPIRY_NEVER)
        return rdb_value_form_of_type(
            writer->valkey ? RDB_TYPE_HASH_VALKEY : RDB_TYPE_HASH_EXPIRIES);
    if (entry->type == TYPE_STREAM && ((const struct stream *)entry_value(entry))->idmp) {
        if (!writer->valkey)
            return rdb_value_form_of_type(RDB_TYPE_STREAM_LISTPACKS_4);
        rdb_value_warn_of_idmp(entry);
    }
    for (size_t i = 0; i < FAMILIES; i++) {
        for (const struct rdb_value_form *form = families[i]; form->read; form++)
            if (form->type == entry->type && form->encodings & 1u << entry->encoding)
                return form;
    }
    abort();
}

void rdb_value_write_payload(struct rdb_writer *writer, const struct entry *entry, bool compress)
{
    rdb_writer_init(writer, &(struct rdb_writer_options){ .compress = compress });
    const struct rdb_value_form *form = rdb_value_form_of(writer, entry);
    rdb_write_byte(writer, form->rdb_type);
    form->write(writer, entry);
}

void rdb_value_write_record(struct rdb_writer *writer, const struct entry *entry)
{
    const struct rdb_value_form *form = rdb_value_form_of(writer, entry);
    struct rdb_key key = { entry_key(entry), entry_expiry(entry), RDB_NO_IDLE, RDB_NO_FREQ,
        form->rdb_type };
    int64_t policy = config_number(CONFIG_MAXMEMORY_POLICY);
    if (policy & CONFIG_EVICT_LRU)
        key.idle = access_idle_seconds(entry, clock_unix_ms());
    else if (policy & CONFIG_EVICT_LFU)
        key.freq = (int)access_count(entry, clock_unix_ms());
    rdb_write_key(writer, &key);
    form->write(writer, entry);
}

struct bytes rdb_value_shown_name(struct bytes name)
{
    return config_is(CONFIG_HIDE_USER_DATA_FROM_LOG) ? BYTES("(hidden)") : name;
}

bool rdb_value_is_known(uint8_t type)
{
    return rdb_value_form_of_type(type) != NULL;
}

struct entry *rdb_value_read(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    const struct rdb_value_form *form = rdb_value_form_of_type(key->type);
    if (form)
        return form->read(reader, key, error);
    rdb_refuse_type(reader, key, error);
    return NULL;
}
