/* ZRANDMEMBER and ZSCAN, which return a subset of the members in no particular order. */
#include "server/command/count_args.h"
#include "server/command/member_scan.h"
#include "server/command/zset_key.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include "server/type/sample.h"
#include <stdlib.h>

/* ---- ZRANDMEMBER ---- */

/* The member with this rank. */
static void zset_random_get(
    const struct zset *zset, size_t rank, struct zset_cursor *cursor, struct zset_element *element)
{
    zset_walk(zset, rank, false, cursor);
    zset_next(cursor, element);
}

/* `wanted` members, which may repeat. */
static void zset_random_reply_repeating(
    struct call *call, const struct zset *zset, uint64_t wanted, bool scores)
{
    size_t count = zset_count(zset);
    struct zset_cursor cursor;
    struct zset_element element;
    zset_reply_header(call->reply, wanted, scores);
    for (uint64_t i = 0; i < wanted && count_may_continue(call); i++) {
        zset_random_get(zset, random_below(count), &cursor, &element);
        zset_reply_element(call->reply, &element, scores);
    }
}

/* For a large fraction of the members: walks all of them and picks each with the right
 * probability. */
static void zset_random_reply_by_walking(
    struct call *call, const struct zset *zset, size_t wanted, bool scores)
{
    struct sample sample = { zset_count(zset), wanted };
    struct zset_cursor cursor;
    struct zset_element element;
    zset_walk(zset, 0, false, &cursor);
    while (sample.wanted > 0 && zset_next(&cursor, &element))
        if (sample_takes(&sample))
            zset_reply_element(call->reply, &element, scores);
}

/* For a small fraction of the members: draws ranks, and draws again if a rank was drawn before. */
static void zset_random_reply_by_drawing(
    struct call *call, const struct zset *zset, size_t wanted, bool scores)
{
    size_t count = zset_count(zset);
    unsigned char *drawn = memory_alloc_zeroed(count / 8 + 1, 1);
    struct zset_cursor cursor;
    struct zset_element element;
    while (wanted > 0) {
        size_t rank = random_below(count);
        unsigned char bit = (unsigned char)(1 << rank % 8);
        if (drawn[rank / 8] & bit)
            continue;
        drawn[rank / 8] |= bit;
        zset_random_get(zset, rank, &cursor, &element);
        zset_reply_element(call->reply, &element, scores);
        wanted--;
    }
    free(drawn);
}

static void zset_random_reply_distinct(
    struct call *call, const struct zset *zset, size_t wanted, bool scores)
{
    zset_reply_header(call->reply, wanted, scores);
    if (wanted > zset_count(zset) / 3)
        zset_random_reply_by_walking(call, zset, wanted, scores);
    else
        zset_random_reply_by_drawing(call, zset, wanted, scores);
}

static void zset_random_reply_count(struct call *call)
{
    int64_t count;
    bool scores, wrong;
    struct key key;
    if (!count_parse_random_with(call, "WITHSCORES", &count, &scores))
        return;
    bool exists = key_read_type(call, 1, TYPE_ZSET, &key, &wrong);
    if (wrong)
        return;
    if (!exists || count == 0) {
        reply_array(call->reply, 0);
        return;
    }
    struct zset zset = zset_from_entry(key.entry);
    if (count < 0)
        zset_random_reply_repeating(call, &zset, 0 - (uint64_t)count, scores);
    else if ((uint64_t)count >= zset_count(&zset))
        zset_reply_span(
            call->reply, &zset, (struct zset_span){ 0, zset_count(&zset) }, true, scores);
    else
        zset_random_reply_distinct(call, &zset, (size_t)count, scores);
}

static void zset_zrandmember(struct call *call)
{
    if (call->argc > 2) {
        zset_random_reply_count(call);
        return;
    }
    struct key key;
    bool wrong;
    if (key_read_type(call, 1, TYPE_ZSET, &key, &wrong)) {
        struct zset_cursor cursor;
        struct zset_element element;
        struct zset zset = zset_from_entry(key.entry);
        zset_random_get(&zset, random_below(zset_count(&zset)), &cursor, &element);
        reply_bulk(call->reply, element.member);
    } else if (!wrong) {
        reply_null(call->reply);
    }
}

/* ---- ZSCAN ---- */

static void zset_random_scan_listpack(struct member_scan *scan, const struct listpack *pack)
{
    char scratch[NUMBER_TEXT_MAX];
    const unsigned char *at = listpack_first(pack);
    while (at) {
        bool wanted = member_scan_matches(scan, listpack_get(at, scratch));
        for (int i = 0; i < 2; i++, at = listpack_next(pack, at))
            if (wanted && (i == 0 || !scan->names_only))
                member_scan_add(scan, listpack_get(at, scratch));
    }
}

static void zset_random_scan_item(void *arg, struct dict_item *item)
{
    struct member_scan *scan = arg;
    char text[NUMBER_TEXT_MAX];
    struct bytes member = scored_item_member(item);
    if (!member_scan_matches(scan, member))
        return;
    member_scan_add(scan, member);
    if (!scan->names_only)
        member_scan_add(
            scan, (struct bytes){ text, number_format_17_digits(text, zset_item_score(item)) });
}

static void zset_zscan(struct call *call)
{
    struct member_scan scan;
    struct key key;
    if (!member_scan_begin(call, TYPE_ZSET, &key, &scan))
        return;
    struct zset zset = zset_from_entry(key.entry);
    if (zset.encoding == ENCODING_LISTPACK) {
        zset_random_scan_listpack(&scan, zset.value);
    } else {
        const struct zset_large *large = zset.value;
        member_scan_dict(&scan, &large->members, zset_random_scan_item);
    }
    member_scan_end(call, &scan);
}

/* ---- The table ---- */

static const struct command_arg options_args[] = { ARG("count", ARG_INTEGER),
    OPTION("withscores", ARG_PURE_TOKEN, "WITHSCORES", NULL), {} };

const struct command zset_random_commands[] = {
    { "zrandmember", zset_zrandmember, -2, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .since = "6.2.0",
        .complexity = "O(M*log(N)) for M returned members of N; O(N) if that is a third or more",
        .summary = "Returns randomly chosen members of a sorted set",
        .tips = TIPS("nondeterministic_output"),
        .args =
            ARGS(KEY_ARG, { "options", ARG_BLOCK, ARG_OPTIONAL, NULL, 0, NULL, options_args }) },
    { "zscan", zset_zscan, -3, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "sorted-set", .since = "2.8.0",
        .complexity = "O(1) for each call, O(N) for a whole scan with N members",
        .summary = "Returns part of a sorted set, and the cursor for the next part",
        .tips = TIPS("nondeterministic_output"),
        .args =
            ARGS(KEY_ARG, MEMBER_SCAN_ARGS, OPTION("noscores", ARG_PURE_TOKEN, "NOSCORES", NULL)) },
    {}
};
