/* The commands on hashes; HRANDFIELD and HSCAN are in hash_random.c. How a hash keeps its fields is
 * in server/type/hash.h. */
#include "server/command/collection.h"
#include "server/command/hash_key.h"

#include "common/number.h"
#include "server/request/command_rows.h"
#include <math.h>
#include <stdckdint.h>

/* ---- Changing ---- */

/* Looks up the key and the value of the field argv[2]. old->data is NULL if there is no such field.
 * False: the key is of another type; the error is in the reply. */
static bool hash_find_field(struct call *call, struct key *key, char *scratch, struct bytes *old)
{
    bool wrong, exists = key_write_type(call, 1, TYPE_HASH, key, &wrong);
    *old = (struct bytes){ NULL, 0 };
    if (exists) {
        struct hash hash = hash_from_entry(call, key->entry);
        if (!hash_get(&hash, call->argv[2], scratch, old))
            hash_bury_field(call, key, call->argv[2]);
    }
    return !wrong;
}

/* Sets the field argv[2], and keeps its expiry, which it returns. The key comes from
 * hash_find_field. */
static int64_t hash_change_field(struct call *call, struct key *key, struct bytes value)
{
    struct hash hash = hash_begin_change(call, key);
    int64_t expiry;
    hash_get_expiry(&hash, call->argv[2], &expiry);
    hash_put_field(&hash, call->argv[2], value, expiry);
    hash_end_change(call, key, &hash);
    return expiry;
}

static void hash_set_pairs(struct call *call, bool replies_ok)
{
    struct key key;
    bool wrong;
    int64_t added = 0;
    if (call->argc % 2 != 0) {
        call_error_arity(call);
        return;
    }
    key_write_type(call, 1, TYPE_HASH, &key, &wrong);
    if (wrong)
        return;
    struct hash hash = hash_begin_change(call, &key);
    hash_expect_fields(&hash, (size_t)call->argc / 2 - 1);
    for (int i = 2; i < call->argc; i += 2)
        added += hash_put_field(&hash, call->argv[i], call->argv[i + 1], EXPIRY_NEVER);
    hash_end_change(call, &key, &hash);
    call_count_changes(call, (size_t)call->argc / 2 - 1);
    if (replies_ok)
        reply_ok(call->reply);
    else
        reply_integer(call->reply, added);
    key_notify(call, &key, NOTIFY_HASH, "hset");
}

static void hash_hset(struct call *call)
{
    hash_set_pairs(call, false);
}

static void hash_hmset(struct call *call)
{
    hash_set_pairs(call, true);
}

static void hash_hsetnx(struct call *call)
{
    struct key key;
    struct bytes old;
    char scratch[NUMBER_TEXT_MAX];
    if (!hash_find_field(call, &key, scratch, &old))
        return;
    if (old.data) {
        reply_integer(call->reply, 0);
        return;
    }
    hash_change_field(call, &key, call->argv[3]);
    reply_integer(call->reply, 1);
    key_notify(call, &key, NOTIFY_HASH, "hset");
}

static void hash_hdel(struct call *call)
{
    struct key key;
    bool wrong;
    int64_t removed = 0;
    key_write_type(call, 1, TYPE_HASH, &key, &wrong);
    if (wrong)
        return;
    for (int i = 2; i < call->argc && key.entry; i++)
        hash_bury_field(call, &key, call->argv[i]);
    if (!key.entry) {
        reply_integer(call->reply, 0);
        return;
    }
    struct hash hash = hash_begin_change(call, &key);
    for (int i = 2; i < call->argc && hash_count(&hash) > 0; i++)
        removed += hash_remove(&hash, call->argv[i]);
    if (removed > 0) {
        hash_end_change(call, &key, &hash);
        call_count_changes(call, (size_t)removed);
        key_notify(call, &key, NOTIFY_HASH, "hdel");
        if (hash_count(&hash) == 0)
            collection_delete(call, &key);
    }
    reply_integer(call->reply, removed);
}

/* ---- Numbers ---- */

static void hash_hincrby(struct call *call)
{
    struct key key;
    struct bytes old;
    int64_t by, value = 0;
    char text[NUMBER_TEXT_MAX];
    if (!call_integer(call, 3, &by) || !hash_find_field(call, &key, text, &old))
        return;
    if (old.data && !number_parse(old, &value)) {
        reply_error(call->reply, "hash value is not an integer");
        return;
    }
    if (ckd_add(&value, value, by)) {
        reply_error(call->reply, "increment or decrement would overflow");
        return;
    }
    hash_change_field(call, &key, (struct bytes){ text, number_format(text, value) });
    reply_integer(call->reply, value);
    key_notify(call, &key, NOTIFY_HASH, "hincrby");
}

/* Reads argv[3]. False: the error is in the reply. */
static bool hash_parse_increment(struct call *call, long double *by)
{
    if (!number_parse_long_double(call->argv[3], by))
        reply_error(call->reply, "value is not a valid float");
    else if (isnan(*by) || isinf(*by))
        reply_error(call->reply, "value is NaN or Infinity");
    else
        return true;
    return false;
}

static void hash_hincrbyfloat(struct call *call)
{
    struct key key;
    struct bytes old;
    long double by, value = 0;
    char text[DOUBLE_TEXT_MAX];
    if (!hash_parse_increment(call, &by) || !hash_find_field(call, &key, text, &old))
        return;
    if (old.data && !number_parse_long_double(old, &value)) {
        reply_error(call->reply, "hash value is not a float");
        return;
    }
    value += by;
    if (isnan(value) || isinf(value)) {
        reply_error(call->reply, "increment would produce NaN or Infinity");
        return;
    }
    struct bytes sum = { text, number_format_long_double(text, value) };
    int64_t expiry = hash_change_field(call, &key, sum);
    reply_bulk(call->reply, sum);
    key_notify(call, &key, NOTIFY_HASH, "hincrbyfloat");
    struct bytes plain[] = { BYTES("HSET"), call->argv[1], call->argv[2], sum };
    struct bytes timed[] = { BYTES("HSETEX"), call->argv[1], BYTES("KEEPTTL"), BYTES("FIELDS"),
        BYTES("1"), call->argv[2], sum };
    if (expiry == EXPIRY_NEVER)
        call_effect(call, plain, 4);
    else
        call_effect(call, timed, 7);
}

/* ---- Reading ---- */

/* The hash of argv[1]; its value is NULL if the key does not exist. False: the key is of another
 * type; the error is in the reply. */
static bool hash_read_key(struct call *call, struct hash *hash)
{
    struct key key;
    bool wrong, exists = key_read_type(call, 1, TYPE_HASH, &key, &wrong);
    *hash = exists ? hash_from_entry(call, key.entry) : (struct hash){};
    return !wrong;
}

/* The same, but if the key does not exist it replies 0 and returns false. */
static bool hash_read_or_reply_zero(struct call *call, struct hash *hash)
{
    if (!hash_read_key(call, hash))
        return false;
    if (!hash->value)
        reply_integer(call->reply, 0);
    return hash->value;
}

static void hash_reply_field(struct call *call, const struct hash *hash, struct bytes field)
{
    struct bytes value;
    char scratch[NUMBER_TEXT_MAX];
    if (hash->value && hash_get(hash, field, scratch, &value))
        reply_bulk(call->reply, value);
    else
        reply_null(call->reply);
}

static void hash_hget(struct call *call)
{
    struct hash hash;
    if (hash_read_key(call, &hash))
        hash_reply_field(call, &hash, call->argv[2]);
}

static void hash_hmget(struct call *call)
{
    struct hash hash;
    if (!hash_read_key(call, &hash))
        return;
    reply_array(call->reply, (size_t)call->argc - 2);
    for (int i = 2; i < call->argc; i++)
        hash_reply_field(call, &hash, call->argv[i]);
}

/* Replies with all fields, all values, or both. */
static void hash_reply_all(struct call *call, bool fields, bool values)
{
    struct hash hash;
    if (!hash_read_key(call, &hash))
        return;
    size_t count = hash.value ? hash_visible_count(&hash) : 0;
    if (fields && values)
        reply_map(call->reply, count);
    else
        reply_array(call->reply, count);
    if (!hash.value)
        return;
    struct hash_iterator iterator = hash_iterate(&hash);
    struct hash_pair pair;
    while (hash_next(&iterator, &pair)) {
        if (fields)
            reply_bulk(call->reply, pair.field);
        if (values)
            reply_bulk(call->reply, pair.value);
    }
}

static void hash_hgetall(struct call *call)
{
    hash_reply_all(call, true, true);
}

static void hash_hkeys(struct call *call)
{
    hash_reply_all(call, true, false);
}

static void hash_hvals(struct call *call)
{
    hash_reply_all(call, false, true);
}

static void hash_hlen(struct call *call)
{
    struct hash hash;
    if (hash_read_or_reply_zero(call, &hash))
        reply_integer(call->reply, (int64_t)hash_count(&hash));
}

static void hash_hexists(struct call *call)
{
    struct hash hash;
    struct bytes value;
    char scratch[NUMBER_TEXT_MAX];
    if (hash_read_or_reply_zero(call, &hash))
        reply_integer(call->reply, hash_get(&hash, call->argv[2], scratch, &value));
}

static void hash_hstrlen(struct call *call)
{
    struct hash hash;
    struct bytes value = { NULL, 0 };
    char scratch[NUMBER_TEXT_MAX];
    if (!hash_read_or_reply_zero(call, &hash))
        return;
    hash_get(&hash, call->argv[2], scratch, &value);
    reply_integer(call->reply, (int64_t)value.len);
}

/* ---- The table ---- */

enum {
    READ = CMD_READONLY | CMD_FAST,
    WRITE = CMD_WRITE | CMD_DENYOOM | CMD_FAST,
};

#define FIELD_ARG ARG("field", ARG_STRING)

static const struct command_arg pair_args[] = { FIELD_ARG, ARG("value", ARG_STRING), {} };

const struct command hash_commands[] = {
    { "hdel", hash_hdel, -3, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_DELETE)),
        .group = "hash", .member = 2, .since = "2.0.0", .complexity = "O(N) for N given fields",
        .summary = "Removes fields from a hash",
        .history = HISTORY({ "2.4.0", "Takes several fields" }),
        .args = ARGS(KEY_ARG, ARG_MANY("field", ARG_STRING)) },
    { "hexists", hash_hexists, 3, READ, KEYS(ONE_KEY(KEY_RO)), .group = "hash", .member = 2,
        .since = "2.0.0", .complexity = "O(1)", .summary = "Checks whether a hash has a field",
        .args = ARGS(KEY_ARG, FIELD_ARG) },
    { "hget", hash_hget, 3, READ, keys_first_ro, .group = "hash", .member = 2, .since = "2.0.0",
        .complexity = "O(1)", .summary = "Returns the value stored in one hash field",
        .args = ARGS(KEY_ARG, FIELD_ARG) },
    { "hgetall", hash_hgetall, 2, CMD_READONLY, keys_first_ro, .group = "hash", .since = "2.0.0",
        .complexity = "O(N) with N fields in the hash",
        .summary = "Returns the whole hash: its fields with their values",
        .tips = TIPS("nondeterministic_output_order"), .args = ARGS(KEY_ARG) },
    { "hincrby", hash_hincrby, 4, WRITE, KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE)),
        .group = "hash", .member = 2, .since = "2.0.0", .complexity = "O(1)",
        .summary = "Adds a number to the integer in a hash field",
        .args = ARGS(KEY_ARG, FIELD_ARG, ARG("increment", ARG_INTEGER)) },
    { "hincrbyfloat", hash_hincrbyfloat, 4, WRITE, KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_UPDATE)),
        .group = "hash", .member = 2, .since = "2.6.0", .complexity = "O(1)",
        .summary = "Adds a number to the floating-point number in a hash field",
        .args = ARGS(KEY_ARG, FIELD_ARG, ARG("increment", ARG_DOUBLE)) },
    { "hkeys", hash_hkeys, 2, CMD_READONLY, keys_first_ro, .group = "hash", .since = "2.0.0",
        .complexity = "O(N) with N fields in the hash",
        .summary = "Returns the names of the fields of a hash",
        .tips = TIPS("nondeterministic_output_order"), .args = ARGS(KEY_ARG) },
    { "hlen", hash_hlen, 2, READ, KEYS(ONE_KEY(KEY_RO)), .group = "hash", .since = "2.0.0",
        .complexity = "O(1)", .summary = "Counts the fields of a hash", .args = ARGS(KEY_ARG) },
    { "hmget", hash_hmget, -3, READ, keys_first_ro, .group = "hash", .member = 2, .since = "2.0.0",
        .complexity = "O(N) for N given fields",
        .summary = "Returns the values of the given hash fields",
        .args = ARGS(KEY_ARG, ARG_MANY("field", ARG_STRING)) },
    { "hmset", hash_hmset, -4, WRITE, keys_first_rw_update, .group = "hash", .member = 2,
        .since = "2.0.0", .complexity = "O(N) for N given fields",
        .summary = "Sets several hash fields at once",
        .args = ARGS(KEY_ARG, { "field_value", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, pair_args }),
        .deprecated_since = "4.0.0", .replaced_by = "`HSET` with multiple field-value pairs" },
    { "hset", hash_hset, -4, WRITE, keys_first_rw_update, .group = "hash", .member = 2,
        .since = "2.0.0", .complexity = "O(N) for N given fields",
        .summary = "Sets hash fields to the given values",
        .history = HISTORY({ "4.0.0", "Takes several fields with their values" }),
        .args =
            ARGS(KEY_ARG, { "field_value", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, pair_args }) },
    { "hsetnx", hash_hsetnx, 4, WRITE, KEYS(ONE_KEY(KEY_RW | KEY_INSERT)), .group = "hash",
        .member = 2, .since = "2.0.0", .complexity = "O(1)",
        .summary = "Sets a hash field, unless it already exists",
        .args = ARGS(KEY_ARG, FIELD_ARG, ARG("value", ARG_STRING)) },
    { "hstrlen", hash_hstrlen, 3, READ, KEYS(ONE_KEY(KEY_RO)), .group = "hash", .member = 2,
        .since = "3.2.0", .complexity = "O(1)",
        .summary = "Returns the length of a hash field's value in bytes",
        .args = ARGS(KEY_ARG, FIELD_ARG) },
    { "hvals", hash_hvals, 2, CMD_READONLY, keys_first_ro, .group = "hash", .since = "2.0.0",
        .complexity = "O(N) with N fields in the hash",
        .summary = "Returns the values of all fields, without their names",
        .tips = TIPS("nondeterministic_output_order"), .args = ARGS(KEY_ARG) },
    {}
};
