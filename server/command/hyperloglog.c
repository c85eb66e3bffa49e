/* The commands on HyperLogLogs. A HyperLogLog is a string, which GET returns and SET may restore.
 * In the dense form it is changed in place; in the sparse form, which is small, a changed copy
 * replaces it. How it counts is in server/type/hyperloglog.h. */
#include "server/type/hyperloglog.h"

#include "server/command/string_edit.h"
#include "server/config/config.h"
#include "server/dispatch/key.h"
#include "server/request/command_rows.h"

static void hyperloglog_error_corrupt(struct call *call)
{
    reply_error(call->reply, "INVALIDOBJ Corrupted HLL object detected");
}

static size_t hyperloglog_sparse_max(void)
{
    return (size_t)config_number(CONFIG_HLL_SPARSE_MAX_BYTES);
}

/* Whether the key holds a HyperLogLog or does not exist. False: the error is in the reply. */
static bool hyperloglog_is_valid_key(struct call *call, const struct key *key)
{
    if (!key->entry)
        return true;
    if (key->entry->type != TYPE_STRING) {
        call_error_type(call);
        return false;
    }
    if (key->entry->encoding != ENCODING_INT && hll_is_valid(entry_string(key->entry, NULL)))
        return true;
    reply_error(call->reply, "WRONGTYPE Key is not a valid HyperLogLog string value.");
    return false;
}

static struct bytes hyperloglog_bytes(const struct key *key)
{
    return entry_string(key->entry, NULL); /* never an integer, so no scratch is needed */
}

/* Gives the string the encoding "raw", because its cached count may be written. PFCOUNT and PFDEBUG
 * do so in redis-server, too. */
static void hyperloglog_make_raw(struct call *call, struct key *key)
{
    if (key->entry && key->entry->encoding != ENCODING_RAW)
        string_edit_begin(call, key, 0);
}

/* ---- Changing ---- */

/* A change of a HyperLogLog. `hll` is the key's own string, or a copy of it. */
struct hyperloglog_change {
    struct buffer hll;
    bool is_copy;
    bool is_new;
};

static struct hyperloglog_change hyperloglog_begin_change(struct call *call, struct key *key)
{
    struct hyperloglog_change change = { .is_copy = true, .is_new = !key->entry };
    if (change.is_new) {
        hll_create(&change.hll);
    } else if (hll_is_dense(hyperloglog_bytes(key))) {
        change.is_copy = false;
        change.hll.data = string_edit_begin(call, key, 0);
        change.hll.len = change.hll.capacity = HLL_DENSE_SIZE;
    } else {
        struct bytes bytes = hyperloglog_bytes(key);
        buffer_append(&change.hll, bytes.data, bytes.len);
    }
    return change;
}

/* Puts a changed copy back into the key. */
static void hyperloglog_end_change(
    struct call *call, struct key *key, struct hyperloglog_change *change, bool changed)
{
    if (!change->is_copy) {
        if (changed)
            key_did_change(call, key);
        return;
    }
    if (!change->is_new && change->hll.len == hyperloglog_bytes(key).len) {
        char *bytes = string_edit_begin(call, key, 0);
        memcpy(bytes, change->hll.data, change->hll.len);
        if (changed)
            key_did_change(call, key);
    } else if (changed) {
        key_set(call, key,
            entry_create_raw(key->name, buffer_bytes(&change->hll), NULL, string_expiry(key)));
    }
    buffer_free(&change->hll);
}

/* Only the sparse form can be corrupt, so the key is still unchanged. */
static void hyperloglog_fail_change(
    struct call *call, struct key *key, struct hyperloglog_change *change)
{
    if (change->is_copy)
        buffer_free(&change->hll);
    hyperloglog_make_raw(call, key);
    hyperloglog_error_corrupt(call);
}

/* PFADD key [element ...] */
static void hyperloglog_pfadd(struct call *call)
{
    struct key key;
    key_write(call, 1, &key);
    if (!hyperloglog_is_valid_key(call, &key))
        return;
    struct hyperloglog_change change = hyperloglog_begin_change(call, &key);
    call_count_changes(call, change.is_new);
    bool changed = change.is_new;
    for (int i = 2; i < call->argc; i++) {
        enum hll_outcome outcome = hll_add(&change.hll, call->argv[i], hyperloglog_sparse_max());
        if (outcome == HLL_CORRUPT) {
            hyperloglog_fail_change(call, &key, &change);
            return;
        }
        call_count_changes(call, outcome == HLL_CHANGED);
        changed |= outcome == HLL_CHANGED;
    }
    if (changed)
        hll_forget_cached(change.hll.data);
    hyperloglog_end_change(call, &key, &change, changed);
    if (changed)
        key_notify(call, &key, NOTIFY_STRING, "pfadd");
    reply_integer(call->reply, changed);
}

/* ---- Counting and merging ---- */

/* Merges the HyperLogLogs at the keys from argv[first] on. False: the error is in the reply. */
static bool hyperloglog_merge_keys(
    struct call *call, int first, uint8_t *registers, bool *any_dense)
{
    for (int i = first; i < call->argc; i++) {
        struct key key;
        bool exists = key_read(call, i, &key);
        if (!hyperloglog_is_valid_key(call, &key))
            return false;
        if (!exists)
            continue;
        *any_dense |= hll_is_dense(hyperloglog_bytes(&key));
        if (!hll_merge(registers, hyperloglog_bytes(&key))) {
            hyperloglog_error_corrupt(call);
            return false;
        }
    }
    return true;
}

/* PFCOUNT of one key. The count is cached in the value, which is journaled like any change. */
static void hyperloglog_count_key(struct call *call)
{
    struct key key;
    uint64_t count = 0;
    bool exists = key_read(call, 1, &key);
    if (!hyperloglog_is_valid_key(call, &key))
        return;
    hyperloglog_make_raw(call, &key);
    if (exists && !hll_cached(hyperloglog_bytes(&key), &count)) {
        if (!hll_count(hyperloglog_bytes(&key), &count)) {
            hyperloglog_error_corrupt(call);
            return;
        }
        hll_cache(string_edit_begin(call, &key, 0), count);
        key_did_change(call, &key);
    }
    reply_integer(call->reply, (int64_t)count);
}

/* PFCOUNT key [key ...] */
static void hyperloglog_pfcount(struct call *call)
{
    if (call->argc == 2) {
        hyperloglog_count_key(call);
        return;
    }
    uint8_t registers[HLL_REGISTERS] = {};
    bool any_dense = false;
    if (hyperloglog_merge_keys(call, 1, registers, &any_dense))
        reply_integer(call->reply, (int64_t)hll_count_registers(registers));
}

/* PFMERGE destination [source ...] */
static void hyperloglog_pfmerge(struct call *call)
{
    uint8_t registers[HLL_REGISTERS] = {};
    bool any_dense = false;
    if (!hyperloglog_merge_keys(call, 1, registers, &any_dense))
        return;
    struct key key;
    key_write(call, 1, &key);
    struct hyperloglog_change change = hyperloglog_begin_change(call, &key);
    if ((any_dense && hll_make_dense(&change.hll) == HLL_CORRUPT) ||
        !hll_raise_all(&change.hll, registers, hyperloglog_sparse_max())) {
        hyperloglog_fail_change(call, &key, &change);
        return;
    }
    hll_forget_cached(change.hll.data);
    hyperloglog_end_change(call, &key, &change, true);
    key_notify(call, &key, NOTIFY_STRING, "pfadd");
    reply_ok(call->reply);
}

/* ---- Debugging ---- */

static bool hyperloglog_make_dense(struct call *call, struct key *key, bool *changed)
{
    struct hyperloglog_change change = hyperloglog_begin_change(call, key);
    enum hll_outcome outcome = hll_make_dense(&change.hll);
    *changed = outcome == HLL_CHANGED;
    hyperloglog_end_change(call, key, &change, *changed);
    if (outcome == HLL_CORRUPT)
        hyperloglog_error_corrupt(call);
    return outcome != HLL_CORRUPT;
}

static void hyperloglog_debug_getreg(struct call *call, struct key *key)
{
    bool changed;
    uint8_t registers[HLL_REGISTERS] = {};
    if (!hyperloglog_make_dense(call, key, &changed))
        return;
    hll_merge(registers, hyperloglog_bytes(key));
    reply_array(call->reply, HLL_REGISTERS);
    for (unsigned i = 0; i < HLL_REGISTERS; i++)
        reply_integer(call->reply, registers[i]);
}

static void hyperloglog_debug_decode(struct call *call, struct key *key)
{
    struct buffer text = {};
    if (hll_is_dense(hyperloglog_bytes(key)))
        reply_error(call->reply, "HLL encoding is not sparse");
    else if (!hll_describe(hyperloglog_bytes(key), &text))
        hyperloglog_error_corrupt(call);
    else
        reply_bulk(call->reply, text.len ? buffer_bytes(&text) : BYTES(""));
    buffer_free(&text);
}

static void hyperloglog_debug_encoding(struct call *call, struct key *key)
{
    reply_simple(call->reply, hll_is_dense(hyperloglog_bytes(key)) ? "dense" : "sparse");
}

static void hyperloglog_debug_todense(struct call *call, struct key *key)
{
    bool changed;
    if (hyperloglog_make_dense(call, key, &changed))
        reply_integer(call->reply, changed);
}

/* PFDEBUG subcommand key */
static void hyperloglog_pfdebug(struct call *call)
{
    static const struct {
        const char *name;
        void (*run)(struct call *call, struct key *key);
    } subcommands[] = { { "getreg", hyperloglog_debug_getreg },
        { "decode", hyperloglog_debug_decode }, { "encoding", hyperloglog_debug_encoding },
        { "todense", hyperloglog_debug_todense } };
    struct key key;
    if (!key_write(call, 2, &key)) {
        reply_error(call->reply, "The specified key does not exist");
        return;
    }
    if (!hyperloglog_is_valid_key(call, &key))
        return;
    hyperloglog_make_raw(call, &key);
    for (size_t i = 0; i < sizeof(subcommands) / sizeof(*subcommands); i++) {
        if (bytes_is(call->argv[1], subcommands[i].name)) {
            subcommands[i].run(call, &key);
            return;
        }
    }
    reply_error(call->reply, "Unknown PFDEBUG subcommand '%.*s'", (int)call->argv[1].len,
        call->argv[1].data);
}

static void hyperloglog_pfselftest(struct call *call)
{
    const char *wrong = hll_self_test();
    if (wrong)
        reply_error(call->reply, "TESTFAILED %s", wrong);
    else
        reply_ok(call->reply);
}

/* ---- The table ---- */

const struct command hyperloglog_commands[] = {
    { "pfadd", hyperloglog_pfadd, -2, CMD_WRITE | CMD_DENYOOM | CMD_FAST,
        KEYS(ONE_KEY(KEY_RW | KEY_INSERT)), .group = "hyperloglog", .since = "2.8.9",
        .complexity = "O(1) for each given element", .summary = "Adds elements to a HyperLogLog",
        .args = ARGS(
            KEY_ARG, { "element", ARG_STRING, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL }) },
    { "pfcount", hyperloglog_pfcount, -2, CMD_READONLY | CMD_MAY_REPLICATE,
        KEYS({ KEY_BEGIN_INDEX, KEY_RW | KEY_ACCESS, 1, NULL, KEY_FIND_RANGE, -1, 1, 0, 0, 0,
            "RW because it may change the internal representation of the key, and propagate to "
            "replicas" }),
        .group = "hyperloglog", .since = "2.8.9", .complexity = "O(1) for one key, O(N) for N keys",
        .summary = "Estimates the number of distinct elements in one or more HyperLogLogs",
        .args = ARGS(ARG_MANY("key", ARG_KEY)) },
    { "pfdebug", hyperloglog_pfdebug, 3, CMD_WRITE | CMD_DENYOOM | CMD_ADMIN,
        KEYS(KEYS_AT(2, KEY_RW | KEY_ACCESS, 0)), .group = "hyperloglog", .since = "2.8.9",
        .complexity = "N/A", .summary = "Shows how a HyperLogLog is stored", .is_internal = true,
        .args = ARGS(ARG("subcommand", ARG_STRING), ARG("key", ARG_KEY)) },
    { "pfmerge", hyperloglog_pfmerge, -2, CMD_WRITE | CMD_DENYOOM,
        KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_INSERT), KEYS_AT(2, KEY_RO | KEY_ACCESS, -1)),
        .group = "hyperloglog", .since = "2.8.9", .complexity = "O(N) for N given keys",
        .summary = "Combines several HyperLogLogs into one",
        .args = ARGS(
            ARG("destkey", ARG_KEY), { "sourcekey", ARG_KEY, ARG_MULTIPLE, NULL, 1, NULL, NULL }) },
    { "pfselftest", hyperloglog_pfselftest, 1, CMD_ADMIN, .group = "hyperloglog", .since = "2.8.9",
        .complexity = "N/A", .summary = "Tests the HyperLogLog code of the server",
        .is_internal = true },
    {}
};
