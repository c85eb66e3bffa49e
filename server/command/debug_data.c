/* DEBUG subcommands that create data, or change how it is stored, expired and replicated. */
#include "server/command/debug.h"

#include "server/dispatch/async_reply.h"
#include "server/dispatch/expire_cycle.h"
#include "server/dispatch/watch.h"
#include "server/journal/journal.h"
#include "server/persistence/persistence.h"
#include "server/replication/replication.h"
#include "server/script/script.h"
#include "server/store/turn.h"
#include "server/sys/thread_pool.h"
#include "server/type/list.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/rdb_read.h"
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- POPULATE ---- */

enum { BATCH = 128 }; /* keys that are inserted in one turn */

struct populate {
    struct store *store;
    struct async_reply *async_reply;
    unsigned database;
    uint64_t count, size; /* size: of each value; 0: as long as its text */
    size_t prefix_len;
    char prefix[];
};

/* Does not change a key that exists. */
static void debug_populate_key(struct populate *populate, uint64_t number, struct buffer *text)
{
    text->len = 0;
    buffer_append(text, populate->prefix, populate->prefix_len);
    buffer_printf(text, ":%" PRIu64, number);
    size_t key_len = text->len;
    buffer_printf(text, "value:%" PRIu64, number);
    size_t value_len = text->len - key_len;
    if (populate->size > value_len) {
        buffer_reserve(text, populate->size - value_len);
        memset(text->data + text->len, 0, populate->size - value_len);
    }
    struct bytes key = { text->data, key_len };
    struct bytes value = { text->data + key_len, populate->size ? populate->size : value_len };
    struct slot *slot = store_slot(populate->store, populate->database, slot_of_key(key));
    uint64_t hash = store_hash(populate->store, key);
    slot_lock_acquire(&slot->lock);
    if (!store_find(slot, hash, key)) {
        struct entry *entry = entry_create_string(key, value, ENTRY_NO_EXPIRY);
        store_insert(populate->store, slot, hash, entry);
        watch_touch(slot, key);
    }
    slot_lock_release(&slot->lock);
}

/* Runs in a background thread; one POPULATE at a time, since they share one turn runner. */
static void debug_populate_run(void *arg)
{
    static pthread_mutex_t one = PTHREAD_MUTEX_INITIALIZER;
    static struct turn_runner *runner; /* guarded by `one` */
    struct populate *populate = arg;
    struct buffer text = {};
    pthread_mutex_lock(&one);
    if (!runner)
        runner = turn_runner_create();
    for (uint64_t number = 0; number < populate->count;) {
        turn_begin(runner);
        for (int i = 0; i < BATCH && number < populate->count; i++)
            debug_populate_key(populate, number++, &text);
        turn_end(runner);
    }
    pthread_mutex_unlock(&one);
    buffer_free(&text);
    async_reply_send_result(populate->async_reply, NULL);
    free(populate);
}

static bool debug_parse_unsigned(struct call *call, int index, uint64_t *value)
{
    int64_t number;
    if (number_parse(call->argv[index], &number) && number >= 0) {
        *value = (uint64_t)number;
        return true;
    }
    reply_error(call->reply, "value is out of range, must be positive");
    return false;
}

/* DEBUG POPULATE count [prefix] [size]. The keys go neither to the append-only file nor to
 * replicas. */
static void debug_populate(struct call *call)
{
    enum { SIZE_MOST = 512 * 1024 * 1024 };
    uint64_t count, size = 0;
    struct bytes prefix = call->argc > 3 ? call->argv[3] : BYTES("key");
    if (!debug_parse_unsigned(call, 2, &count) ||
        (call->argc > 4 && !debug_parse_unsigned(call, 4, &size)))
        return;
    if (size > SIZE_MOST) {
        reply_error(call->reply, "value is out of range, must be positive");
        return;
    }
    if (!async_reply_is_possible(call)) {
        reply_error(call->reply, "DEBUG POPULATE is not allowed in a transaction");
        return;
    }
    struct populate *populate = memory_alloc(sizeof(*populate) + prefix.len);
    *populate = (struct populate){ .store = call->store,
        .database = call->database,
        .count = count,
        .size = size,
        .prefix_len = prefix.len };
    memcpy(populate->prefix, prefix.data, prefix.len);
    populate->async_reply = async_reply_block(call);
    thread_pool_run(0, debug_populate_run, populate);
}

/* ---- The replication stream ---- */

/* DEBUG REPLICATE word [word ...]: sends the command to the append-only file and the replicas
 * without running it here. */
static void debug_replicate(struct call *call)
{
    call_effect(call, call->argv + 2, call->argc - 2);
    reply_ok(call->reply);
}

/* DEBUG CHANGE-REPL-ID: after this, no replica can continue from the old ID. */
static void debug_change_repl_id(struct call *call)
{
    journal_history_renew(call->executor->journal);
    reply_ok(call->reply);
}

/* DEBUG AOF-FLUSH-SLEEP microseconds */
static void debug_aof_flush_sleep(struct call *call)
{
    enum { MOST = 60 * 1000 * 1000 };
    int64_t us;
    if (!call_integer(call, 2, &us))
        return;
    aof_set_write_delay(persistence_aof(), (int)(us < 0 ? 0 : us > MOST ? MOST : us));
    reply_ok(call->reply);
}

/* ---- Expiry and encodings ---- */

bool debug_is_on(struct bytes word)
{
    char digits[NUMBER_TEXT_MAX + 1] = {};
    memcpy(digits, word.data, word.len < NUMBER_TEXT_MAX ? word.len : NUMBER_TEXT_MAX);
    return atoi(digits) != 0;
}

/* DEBUG SET-ACTIVE-EXPIRE 0 | 1 */
static void debug_set_active_expire(struct call *call)
{
    expire_cycle_set_active(debug_is_on(call->argv[2]));
    reply_ok(call->reply);
}

/* DEBUG QUICKLIST-PACKED-THRESHOLD size: list elements of at least this size get a chunk of their
 * own. */
static void debug_quicklist_packed_threshold(struct call *call)
{
    int64_t size;
    if (!number_parse_size(call->argv[2], &size) || size < 0 || size >= INT64_C(1) << 32) {
        reply_error(
            call->reply, "argument must be a memory value bigger than 1 and smaller than 4gb");
        return;
    }
    bool usual = size == 0 || size > (int64_t)LISTPACK_BYTES_MAX;
    atomic_store(&list_plain_min, usual ? LISTPACK_BYTES_MAX : (size_t)size);
    reply_ok(call->reply);
}

/* ---- Checks that tests switch off ---- */

/* DEBUG SET-SKIP-CHECKSUM-VALIDATION 0 | 1 */
static void debug_set_skip_checksums(struct call *call)
{
    atomic_store(&rdb_skips_checksums, debug_is_on(call->argv[2]));
    reply_ok(call->reply);
}

/* DEBUG SET-DISABLE-DENY-SCRIPTS 0 | 1 */
static void debug_set_disable_deny_scripts(struct call *call)
{
    atomic_store(&script_may_call_all, debug_is_on(call->argv[2]));
    reply_ok(call->reply);
}

const struct debug_subcommand debug_data_subcommands[] = {
    { "populate", debug_populate, 3, 5, "POPULATE <count> [<prefix>] [<size>]",
        "    Creates that many strings key:<number>. They are not sent to replicas." },
    { "replicate", debug_replicate, 3, 0, "REPLICATE <string> [<string> ...]",
        "    Sends a command to replicas and the append-only file without running it." },
    { "aof-flush-sleep", debug_aof_flush_sleep, 3, 3, "AOF-FLUSH-SLEEP <microseconds>",
        "    Sleeps before each write to the append-only file." },
    { "change-repl-id", debug_change_repl_id, 2, 2, "CHANGE-REPL-ID",
        "    Gives the replication stream another ID: replicas that reconnect need a full sync." },
    { "set-active-expire", debug_set_active_expire, 3, 3, "SET-ACTIVE-EXPIRE <0|1>",
        "    With 0, expired keys are removed only when a command uses them." },
    { "quicklist-packed-threshold", debug_quicklist_packed_threshold, 3, 3,
        "QUICKLIST-PACKED-THRESHOLD <size>",
        "    Stores list elements of at least this size separately. 0 restores the default." },
    { "set-skip-checksum-validation", debug_set_skip_checksums, 3, 3,
        "SET-SKIP-CHECKSUM-VALIDATION <0|1>",
        "    With 1, the checksums of RDB files and RESTORE payloads are not verified." },
    { "set-disable-deny-scripts", debug_set_disable_deny_scripts, 3, 3,
        "SET-DISABLE-DENY-SCRIPTS <0|1>", "    With 1, scripts may call all commands." },
    {},
};
