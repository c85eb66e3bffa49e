/* HRANDFIELD and HSCAN, which return a subset of the fields. */
#include "server/command/count_args.h"
#include "server/command/hash_key.h"
#include "server/command/member_scan.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include "server/type/sample.h"
#include <stdlib.h>

/* ---- HRANDFIELD ---- */

static void hash_random_reply_pair(
    struct reply *reply, const struct hash_pair *pair, bool with_values)
{
    if (with_values && reply->protocol == 3)
        reply_array(reply, 2);
    reply_bulk(reply, pair->field);
    if (with_values)
        reply_bulk(reply, pair->value);
}

static void hash_random_reply_header(struct reply *reply, size_t count, bool with_values)
{
    reply_array(reply, with_values && reply->protocol == 2 ? count * 2 : count);
}

/* Returns the positions of all fields in the listpack; the caller frees the array. */
static const unsigned char **hash_random_index_listpack(const struct listpack *pack, size_t count)
{
    const unsigned char **places = memory_alloc((count + 1) * sizeof(*places));
    const unsigned char *at = listpack_first(pack);
    for (size_t i = 0; at; at = listpack_next(pack, listpack_next(pack, at)))
        places[i++] = at;
    return places;
}

/* Draws a field of a dictionary. False: it found only hidden ones, which will soon be deleted. */
static bool hash_random_draw(const struct hash *hash, struct hash_pair *pair)
{
    enum { TRIES = 1000 };
    struct dict *dict = hash_dict(hash);
    for (int i = 0; i < TRIES; i++) {
        struct dict_item *item = dict_random(dict, random_next());
        if (!hash_hides(hash, item)) {
            hash_item_pair(dict, item, pair);
            return true;
        }
    }
    return false;
}

static void hash_random_read_pair(
    const struct listpack *pack, const unsigned char *at, struct hash_pair *pair)
{
    pair->field = listpack_get(at, pair->scratch[0]);
    pair->value = listpack_get(listpack_next(pack, at), pair->scratch[1]);
}

/* `wanted` fields, which may repeat. */
static void hash_random_reply_repeating(
    struct call *call, const struct hash *hash, uint64_t wanted, bool values)
{
    size_t count = hash_count(hash);
    const unsigned char **places =
        hash->encoding == ENCODING_LISTPACK ? hash_random_index_listpack(hash->value, count) : NULL;
    struct hash_pair pair;
    if (!places && !hash_random_draw(hash, &pair))
        wanted = 0;
    hash_random_reply_header(call->reply, wanted, values);
    for (uint64_t i = 0; i < wanted && count_may_continue(call); i++) {
        if (places)
            hash_random_read_pair(hash->value, places[random_below(count)], &pair);
        else
            hash_random_draw(hash, &pair); /* on failure, the previous field is repeated */
        hash_random_reply_pair(call->reply, &pair, values);
    }
    free(places);
}

static void hash_random_reply_all(struct call *call, const struct hash *hash, bool values)
{
    struct hash_iterator iterator = hash_iterate(hash);
    struct hash_pair pair;
    hash_random_reply_header(call->reply, hash_visible_count(hash), values);
    while (hash_next(&iterator, &pair))
        hash_random_reply_pair(call->reply, &pair, values);
}

/* Distinct fields of a dictionary that has more than `wanted`; fewer if some are hidden. */
static void hash_random_reply_items(
    struct call *call, const struct hash *hash, size_t wanted, bool values)
{
    struct dict *dict = hash_dict(hash);
    struct dict_item **items = sample_items(dict, wanted);
    struct hash_pair pair;
    size_t visible = 0;
    for (size_t i = 0; i < wanted; i++)
        if (!hash_hides(hash, items[i]))
            items[visible++] = items[i];
    hash_random_reply_header(call->reply, visible, values);
    for (size_t i = 0; i < visible; i++) {
        hash_item_pair(dict, items[i], &pair);
        hash_random_reply_pair(call->reply, &pair, values);
    }
    free(items);
}

/* `wanted` distinct fields of a listpack that has more. */
static void hash_random_reply_distinct(
    struct call *call, const struct hash *hash, size_t wanted, bool values)
{
    struct hash_pair pair;
    struct sample sample = { hash_count(hash), wanted };
    struct hash_iterator iterator = hash_iterate(hash);
    hash_random_reply_header(call->reply, wanted, values);
    while (hash_next(&iterator, &pair))
        if (sample_takes(&sample))
            hash_random_reply_pair(call->reply, &pair, values);
}

static void hash_random_reply_one(struct call *call, const struct hash *hash)
{
    struct hash_pair pair;
    if (hash->encoding == ENCODING_LISTPACK) {
        long index = (long)random_below(hash_count(hash)) * 2;
        hash_random_read_pair(hash->value, listpack_seek(hash->value, index), &pair);
    } else if (!hash_random_draw(hash, &pair)) {
        reply_null(call->reply);
        return;
    }
    reply_bulk(call->reply, pair.field);
}

static void hash_hrandfield(struct call *call)
{
    struct key key;
    bool wrong, values = false, with_count = call->argc > 2;
    int64_t count = 1;
    if (with_count && !count_parse_random_with(call, "WITHVALUES", &count, &values))
        return;
    if (!key_read_type(call, 1, TYPE_HASH, &key, &wrong)) {
        if (!wrong && with_count)
            reply_array(call->reply, 0);
        else if (!wrong)
            reply_null(call->reply);
        return;
    }
    struct hash hash = hash_from_entry(call, key.entry);
    if (!with_count)
        hash_random_reply_one(call, &hash);
    else if (count < 0)
        hash_random_reply_repeating(call, &hash, (uint64_t)-count, values);
    else if ((uint64_t)count >= hash_count(&hash))
        hash_random_reply_all(call, &hash, values);
    else if (hash.encoding == ENCODING_HASHTABLE)
        hash_random_reply_items(call, &hash, (size_t)count, values);
    else
        hash_random_reply_distinct(call, &hash, (size_t)count, values);
}

/* ---- HSCAN ---- */

static void hash_random_scan_pair(struct member_scan *scan, const struct hash_pair *pair)
{
    if (!member_scan_matches(scan, pair->field))
        return;
    member_scan_add(scan, pair->field);
    if (!scan->names_only)
        member_scan_add(scan, pair->value);
}

static void hash_random_scan_item(void *arg, struct dict_item *item)
{
    struct member_scan *scan = arg;
    struct hash_pair pair;
    hash_item_pair(scan->dict, item, &pair);
    if (pair.expiry >= scan->now)
        hash_random_scan_pair(scan, &pair);
}

static void hash_hscan(struct call *call)
{
    struct key key;
    struct member_scan scan;
    if (!member_scan_begin(call, TYPE_HASH, &key, &scan))
        return;
    struct hash hash = hash_from_entry(call, key.entry);
    scan.now = hash.now;
    if (hash.encoding == ENCODING_HASHTABLE) {
        member_scan_dict(&scan, hash_dict(&hash), hash_random_scan_item);
    } else {
        struct hash_iterator iterator = hash_iterate(&hash);
        struct hash_pair pair;
        while (hash_next(&iterator, &pair))
            hash_random_scan_pair(&scan, &pair);
    }
    member_scan_end(call, &scan);
}

/* ---- The table ---- */

static const struct command_arg random_args[] = { ARG("count", ARG_INTEGER),
    OPTION("withvalues", ARG_PURE_TOKEN, "WITHVALUES", NULL), {} };

const struct command hash_random_commands[] = {
    { "hrandfield", hash_hrandfield, -2, CMD_READONLY, keys_first_ro, .group = "hash",
        .since = "6.2.0", .complexity = "O(N) for N returned fields",
        .summary = "Returns randomly chosen fields of a hash",
        .tips = TIPS("nondeterministic_output"),
        .args = ARGS(KEY_ARG, { "options", ARG_BLOCK, ARG_OPTIONAL, NULL, 0, NULL, random_args }) },
    { "hscan", hash_hscan, -3, CMD_READONLY, keys_first_ro, .group = "hash", .since = "2.8.0",
        .complexity = "O(1) for each call, O(N) for a whole scan with N fields",
        .summary = "Returns part of a hash, and the cursor for the next part",
        .tips = TIPS("nondeterministic_output"),
        .args =
            ARGS(KEY_ARG, MEMBER_SCAN_ARGS, OPTION("novalues", ARG_PURE_TOKEN, "NOVALUES", NULL)) },
    {}
};
