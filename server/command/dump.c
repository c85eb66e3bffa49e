/* DUMP and RESTORE: a value as a string of bytes that any node can read. RESTORE does not trust the
 * bytes: it checks their checksum, and every bound while it reads them. */
#include "server/command/expire.h"
#include "server/config/config.h"
#include "server/dispatch/key.h"
#include "server/pubsub/notify.h"
#include "server/request/command_rows.h"
#include "server/snapshot/rdb_payload.h"
#include "server/snapshot/rdb_value.h"
#include "server/store/access.h"
#include "server/sys/log.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdckdint.h>
#include <stdlib.h>

static void dump_command(struct call *call)
{
    struct key key;
    if (!key_read(call, 1, &key)) {
        reply_null(call->reply);
        return;
    }
    struct rdb_writer writer;
    rdb_value_write_payload(&writer, key.entry, config_is(CONFIG_RDBCOMPRESSION));
    reply_bulk(call->reply, rdb_payload_end(&writer));
    rdb_writer_free(&writer);
}

struct restore_args {
    bool replace, absolute;
    int64_t idle; /* seconds, or -1 */
    int64_t freq; /* 0 .. 255, or -1 */
};

static bool dump_parse_restore(struct call *call, struct restore_args *args)
{
    *args = (struct restore_args){ .idle = -1, .freq = -1 };
    for (int i = 4; i < call->argc; i++) {
        struct bytes word = call->argv[i];
        bool has_value = i + 1 < call->argc;
        if (bytes_is(word, "REPLACE")) {
            args->replace = true;
        } else if (bytes_is(word, "ABSTTL")) {
            args->absolute = true;
        } else if (bytes_is(word, "IDLETIME") && has_value && args->freq < 0) {
            if (!call_integer(call, ++i, &args->idle))
                return false;
            if (args->idle < 0) {
                reply_error(call->reply, "Invalid IDLETIME value, must be >= 0");
                return false;
            }
        } else if (bytes_is(word, "FREQ") && has_value && args->idle < 0) {
            if (!call_integer(call, ++i, &args->freq))
                return false;
            if (args->freq < 0 || args->freq > 255) {
                reply_error(call->reply, "Invalid FREQ value, must be >= 0 and <= 255");
                return false;
            }
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

/* Whether Redis has a type of this number. */
static bool dump_is_type(uint8_t type)
{
    return strcmp(rdb_type_name(type), "unknown type") != 0;
}

/* The name of a damaged payload's encoding in the log, in Redis's wording. */
static const char *dump_form_name(uint8_t type)
{
    static const char *const names[RDB_TYPE_MAX + 1] = {
        [RDB_TYPE_HASH_ZIPMAP] = "Zipmap",
        [RDB_TYPE_LIST_ZIPLIST] = "List ziplist",
        [RDB_TYPE_SET_INTSET] = "Intset",
        [RDB_TYPE_ZSET_ZIPLIST] = "Zset ziplist",
        [RDB_TYPE_HASH_ZIPLIST] = "Hash ziplist",
        [RDB_TYPE_LIST_QUICKLIST] = "Quicklist ziplist",
        [RDB_TYPE_STREAM_LISTPACKS] = "Stream listpack",
        [RDB_TYPE_HASH_LISTPACK] = "Hash listpack",
        [RDB_TYPE_ZSET_LISTPACK] = "Zset listpack",
        [RDB_TYPE_LIST_QUICKLIST_2] = "Quicklist listpack",
        [RDB_TYPE_STREAM_LISTPACKS_2] = "Stream listpack",
        [RDB_TYPE_SET_LISTPACK] = "Set listpack",
        [RDB_TYPE_STREAM_LISTPACKS_3] = "Stream listpack",
    };
    return type <= RDB_TYPE_MAX && names[type] ? names[type] : "Payload";
}

/* Returns the payload as an entry. NULL: the error is in the reply. */
static struct entry *dump_read_payload(struct call *call, int64_t expiry)
{
    struct rdb_key key = { .name = call->argv[1], .expiry = expiry };
    if (call_from_client(call) ? !rdb_payload_verify(call->argv[3])
                               : !rdb_payload_verify_replicated(call->argv[3])) {
        reply_error(call->reply, "ERR %s", RDB_PAYLOAD_BAD_TAIL);
        return NULL;
    }
    struct rdb_reader reader;
    struct entry *entry = NULL;
    bool opened = rdb_payload_open(call->argv[3], &key.type, &reader);
    if (opened && dump_is_type(key.type) && !rdb_value_is_known(key.type)) {
        reply_error(call->reply, "values of type %s are not supported", rdb_type_name(key.type));
    } else {
        struct error error = { "no value" };
        if (opened)
            entry = rdb_value_read(&reader, &key, &error);
        if (!entry) {
            log_write(LOG_WARNING, "RESTORE: %s integrity check failed: %s",
                opened ? dump_form_name(key.type) : "Payload", error.text);
            if (opened && key.type == RDB_TYPE_MODULE) /* it may be intact, but exceed a limit */
                reply_error(call->reply, "ERR %s: %s", RDB_PAYLOAD_BAD_VALUE, error.text);
            else
                reply_error(call->reply, "ERR %s", RDB_PAYLOAD_BAD_VALUE);
        }
    }
    rdb_reader_free(&reader);
    return entry;
}

/* Journals the request with the time at which the key expires instead of its time to live. */
static void dump_restore_effect(struct call *call, int64_t expiry)
{
    char digits[NUMBER_TEXT_MAX];
    size_t size = ((size_t)call->argc + 1) * sizeof(struct bytes);
    struct bytes *argv = memory_alloc(size);
    memcpy(argv, call->argv, size - sizeof(struct bytes));
    argv[2] = (struct bytes){ digits, number_format(digits, expiry) };
    argv[call->argc] = BYTES("ABSTTL");
    call_effect(call, argv, call->argc + 1);
    free(argv);
}

/* Parses the time to live, or with ABSTTL the time of expiry; 0: the key does not expire. */
static bool dump_parse_expiry(struct call *call, bool absolute, int64_t *expiry)
{
    int64_t ttl;
    if (!call_integer(call, 2, &ttl))
        return false;
    if (ttl < 0) {
        reply_error(call->reply, "Invalid TTL value, must be >= 0");
        return false;
    }
    *expiry = ttl > 0 ? ttl : ENTRY_NO_EXPIRY;
    if (ttl > 0 && !absolute && ckd_add(expiry, ttl, call->now))
        *expiry = INT64_MAX;
    return true;
}

/* Sets the idle time or the frequency, whichever the current maxmemory-policy uses. */
static void dump_set_access(
    const struct call *call, struct key *key, const struct restore_args *args)
{
    access_begin(key->entry, call->now);
    if (access_is_lfu() && args->freq >= 0)
        access_set_count(key->entry, call->now, (unsigned)args->freq);
    else if (!access_is_lfu() && args->idle >= 0)
        access_set_idle(key->entry, call->now, args->idle);
}

static void dump_restore(struct call *call)
{
    struct restore_args args;
    struct key key;
    int64_t expiry;
    if (!dump_parse_restore(call, &args))
        return;
    bool there = key_write(call, 1, &key);
    if (there && !args.replace) {
        reply_error(call->reply, "BUSYKEY Target key name already exists.");
        return;
    }
    if (!dump_parse_expiry(call, args.absolute, &expiry))
        return;
    struct entry *entry = dump_read_payload(call, expiry);
    if (!entry)
        return;
    if (expiry == ENTRY_NO_EXPIRY || !expire_is_past(call, expiry)) {
        key_set(call, &key, entry);
        dump_set_access(call, &key, &args);
        if (there) /* the old key is gone, so this one is new */
            key_notify(call, &key, NOTIFY_NEW, "new");
        key_notify(call, &key, NOTIFY_GENERIC, "restore");
        if (expiry != ENTRY_NO_EXPIRY && !args.absolute)
            dump_restore_effect(call, expiry);
    } else {
        entry_free(entry);
        if (there) {
            counter_add(&call->executor->counters.expired_by_command, 1);
            key_delete(call, &key);
            key_notify(call, &key, NOTIFY_GENERIC, "del");
            call_effect_delete(call, call->argv[1]);
        }
    }
    reply_ok(call->reply);
}

/* ---- The table ---- */

#define RESTORE_ROW(name, more_flags, of, group_text, since_text, summary_text, internal)          \
    { name, dump_restore, -4, CMD_WRITE | CMD_DENYOOM | (more_flags),                              \
        KEYS(ONE_KEY(KEY_OW | KEY_UPDATE)), .categories = of, .group = group_text,                 \
        .since = since_text, .complexity = "O(1) for a string; O(N) for N elements",               \
        .summary = summary_text,                                                                   \
        .history = HISTORY({ "3.0.0", "New option `REPLACE`" },                                    \
            { "5.0.0", "New option `ABSTTL`" }, { "5.0.0", "New options `IDLETIME` and `FREQ`" }), \
        .args = ARGS(KEY_ARG, ARG("ttl", ARG_INTEGER), ARG("serialized-value", ARG_STRING),        \
            OPTION("replace", ARG_PURE_TOKEN, "REPLACE", "3.0.0"),                                 \
            OPTION("absttl", ARG_PURE_TOKEN, "ABSTTL", "5.0.0"),                                   \
            OPTION("seconds", ARG_INTEGER, "IDLETIME", "5.0.0"),                                   \
            OPTION("frequency", ARG_INTEGER, "FREQ", "5.0.0")),                                    \
        .is_internal = internal }

const struct command dump_commands[] = {
    { "dump", dump_command, 2, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)), .group = "generic",
        .since = "2.6.0", .complexity = "O(1) for a string; O(N) for N elements",
        .summary = "Returns the value of a key in serialized form, for RESTORE",
        .tips = TIPS("nondeterministic_output"), .args = ARGS(KEY_ARG) },
    RESTORE_ROW("restore", 0, "@dangerous", "generic", "2.6.0",
        "Creates a key from a value that DUMP has serialized", false),
    RESTORE_ROW("restore-asking", CMD_ASKING, "@keyspace @dangerous", "server", "3.0.0",
        "Does the same as RESTORE, even in a slot that is being imported; MIGRATE sends it", true),
    {}
};
