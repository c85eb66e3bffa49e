#include "server/snapshot/rdb_load.h"

#include "common/rdb_skip.h"
#include "server/config/config.h"
#include "server/snapshot/rdb_insert.h"
#include "server/snapshot/rdb_value.h"
#include "server/sys/key_delay.h"
#include "server/sys/log.h"

enum {
    PROGRESS_STEP = 1024 * 1024,
    KEYS_SHOWN = 10, /* empty keys that are named in the log; the same limit for repaired keys */
};

/* Old versions of Redis wrote collections without members. Such a key does not exist. */
static bool rdb_load_skip_empty(const struct rdb_key *key, const struct rdb_load_options *options,
    struct rdb_load_result *result)
{
    struct bytes name = rdb_value_shown_name(key->name);
    if (result->empty++ < KEYS_SHOWN && options->check == 0)
        log_write(LOG_WARNING, "Loading data: skipping empty key: %.*s", BYTES_SHOWN(name, 128));
    return true;
}

static void rdb_load_note_repair(const struct rdb_key *key, const char *what,
    const struct rdb_load_options *options, struct rdb_load_result *result)
{
    struct bytes name = rdb_value_shown_name(key->name);
    if (result->repaired++ < KEYS_SHOWN && options->check == 0)
        log_write(LOG_WARNING, "Loading data: repaired key %.*s: %s", BYTES_SHOWN(name, 128), what);
}

/* Reads a string, or the value of another type as an entry. */
static bool rdb_load_value(struct rdb_reader *reader, const struct rdb_key *key,
    struct bytes *string, struct entry **entry, struct error *error)
{
    if (key->type == RDB_TYPE_STRING)
        return rdb_read_string(reader, string, error);
    *entry = rdb_value_read(reader, key, error);
    return *entry != NULL;
}

static bool rdb_load_key(struct rdb_inserter *inserter, struct rdb_reader *reader,
    unsigned database, const struct rdb_key *key, const struct rdb_load_options *options,
    struct rdb_load_result *result, struct error *error)
{
    uint64_t start = rdb_reader_offset(reader);
    struct entry *entry = NULL;
    struct bytes string;
    if (options->skims && start >= options->check && key->type != RDB_TYPE_MODULE &&
        (key->type == RDB_TYPE_STRING || rdb_value_is_known(key->type))) {
        key_delay(CONFIG_KEY_LOAD_DELAY, NULL);
        return rdb_skip_value(reader, key, error);
    }
    if (!rdb_load_value(reader, key, &string, &entry, error)) {
        if (rdb_reader_found_empty(reader))
            return rdb_load_skip_empty(key, options, result);
        if (options->check == 0)
            log_write(LOG_WARNING, "Loading data: %s integrity check failed: %s",
                rdb_type_name(key->type), error->text);
        return rdb_blame_key(rdb_value_shown_name(key->name), key->type, start, error);
    }
    if (rdb_reader_repaired(reader))
        rdb_load_note_repair(key, rdb_reader_repaired(reader), options, result);
    bool is_expired = options->expired_before != 0 && key->expiry != RDB_NO_EXPIRY &&
                      key->expiry < options->expired_before;
    if (options->check > 0 || is_expired) {
        if (entry)
            entry_free(entry);
        if (is_expired && options->expired)
            options->expired(options->context, database, key->name);
        result->expired += is_expired;
        result->keys += !is_expired;
        return true;
    }
    result->keys++;
    key_delay(CONFIG_KEY_LOAD_DELAY, NULL);
    return entry ? rdb_inserter_add(inserter, database, key, entry, start)
                 : rdb_inserter_add_string(inserter, database, key, string, start);
}

static bool rdb_load_report_progress(const struct rdb_load_options *options, uint64_t offset,
    uint64_t *reported, struct error *error)
{
    bool slowed = config_number(CONFIG_KEY_LOAD_DELAY) != 0;
    if (!options->progress || (offset - *reported < PROGRESS_STEP && !slowed))
        return true;
    *reported = offset;
    if (options->progress(options->context, offset))
        return true;
    return error_set(error, "loading was cancelled at byte %llu", (unsigned long long)offset);
}

static bool rdb_load_records(struct store *store, struct rdb_inserter *inserter,
    struct rdb_reader *reader, const struct rdb_load_options *options,
    struct rdb_load_result *result, struct error *error)
{
    struct rdb_record record = {};
    uint64_t database = 0, reported = 0;
    if (!rdb_read_header(reader, error))
        return false;
    do {
        if (!rdb_read_record(reader, &record, error))
            return false;
        if (record.kind == RDB_RECORD_AUX && options->aux)
            options->aux(options->context, record.name, record.value);
        if (record.kind == RDB_RECORD_FUNCTION && options->function &&
            !options->function(record.value, error))
            return error_prefix(
                error, "at byte %llu", (unsigned long long)rdb_reader_offset(reader));
        if (record.kind == RDB_RECORD_DATABASE)
            database = record.database;
        if (record.kind == RDB_RECORD_SIZES) {
            if (inserter)
                rdb_inserter_expect(inserter, record.keys);
            result->announced += record.keys;
        }
        if (store && database >= store_databases(store))
            return error_set(error,
                "the file has data in database %llu, but there are only %u databases. Raise the "
                "directive %s",
                (unsigned long long)database, store_databases(store),
                config_is(CONFIG_CLUSTER_ENABLED) ? "cluster-databases" : "databases");
        if (record.kind == RDB_RECORD_KEY && !rdb_load_key(inserter, reader, (unsigned)database,
                                                 &record.key, options, result, error))
            return false;
        if (!rdb_load_report_progress(options, rdb_reader_offset(reader), &reported, error))
            return false;
        if (options->check > 0 && !options->skims && rdb_reader_offset(reader) >= options->check)
            break;
    } while (record.kind != RDB_RECORD_END);
    result->bytes = rdb_reader_offset(reader);
    return true;
}

bool rdb_load(struct store *store, struct rdb_reader *reader,
    const struct rdb_load_options *options, struct rdb_load_result *result, struct error *error)
{
    struct rdb_inserter *inserter = store ? rdb_inserter_create(store, options->replace) : NULL;
    *result = (struct rdb_load_result){};
    bool ok = rdb_load_records(store, inserter, reader, options, result, error);
    return (!inserter || rdb_inserter_finish(inserter, error)) && ok;
}
