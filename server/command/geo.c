/* GEOADD, GEODIST, GEOHASH and GEOPOS. Searches are in geo_search.c. */
#include "server/command/geo_args.h"

#include "server/request/command_rows.h"

#include "common/memory.h"
#include <stdlib.h>

/* ---- GEOADD ---- */

/* GEOADD is journaled as a ZADD with the encoded positions as scores. */
static void geo_effect_zadd(struct call *call, int first, const struct bytes *scores, int count)
{
    int argc = first + count * 2;
    struct bytes *argv = memory_alloc((size_t)argc * sizeof(*argv));
    memcpy(argv, call->argv, (size_t)first * sizeof(*argv));
    argv[0] = BYTES("zadd"); /* in lower case, as redis-server writes it */
    for (int i = 0; i < count; i++) {
        argv[first + i * 2] = scores[i];
        argv[first + i * 2 + 1] = call->argv[first + i * 3 + 2];
    }
    call_effect(call, argv, argc);
    free(argv);
}

/* The scores of the members to add, as numbers for the sorted set and as texts for the journal. */
struct geo_scores {
    double *numbers;
    struct bytes *texts; /* point into `digits` */
    char (*digits)[NUMBER_TEXT_MAX];
};

/* Reads `count` positions, which begin at argv[first] and are three arguments apart. */
static bool geo_parse_scores(struct call *call, int first, int count, struct geo_scores *scores)
{
    for (int i = 0; i < count; i++) {
        struct geo_point point;
        if (!geo_parse_point(call, first + i * 3, &point))
            return false;
        uint64_t bits = geo_encode(point);
        scores->numbers[i] = (double)bits;
        scores->texts[i] =
            (struct bytes){ scores->digits[i], number_format(scores->digits[i], (int64_t)bits) };
    }
    return true;
}

static void geo_add_members(struct call *call, struct zset_addition *addition, int first)
{
    size_t count = (size_t)addition->count;
    struct geo_scores scores = { memory_alloc(count * sizeof(*scores.numbers)),
        memory_alloc(count * sizeof(*scores.texts)), memory_alloc(count * sizeof(*scores.digits)) };
    if (geo_parse_scores(call, first, addition->count, &scores)) {
        addition->scores = scores.numbers;
        addition->members = &call->argv[first + 2];
        addition->stride = 3;
        if (zset_key_add(call, addition))
            geo_effect_zadd(call, first, scores.texts, addition->count);
    }
    free(scores.numbers);
    free(scores.texts);
    free(scores.digits);
}

static void geo_geoadd(struct call *call)
{
    struct zset_addition addition = {};
    int first = 2;
    for (; first < call->argc; first++) {
        struct bytes word = call->argv[first];
        if (bytes_is(word, "NX"))
            addition.conditions |= ZSET_ABSENT;
        else if (bytes_is(word, "XX"))
            addition.conditions |= ZSET_PRESENT;
        else if (bytes_is(word, "CH"))
            addition.changes = true;
        else
            break;
    }
    addition.count = (call->argc - first) / 3;
    if (addition.count == 0 || (call->argc - first) % 3 ||
        addition.conditions == (ZSET_ABSENT | ZSET_PRESENT))
        call_error_syntax(call);
    else
        geo_add_members(call, &addition, first);
}

/* ---- Reading ---- */

static void geo_geodist(struct call *call)
{
    double unit = 1, from = 0, to = 0;
    if (call->argc > 5) {
        call_error_syntax(call);
        return;
    }
    if (call->argc == 5 && !geo_parse_unit(call, call->argv[4], &unit))
        return;
    struct key key;
    bool wrong, found = key_read_type(call, 1, TYPE_ZSET, &key, &wrong);
    if (wrong)
        return;
    if (found) {
        struct zset zset = zset_from_entry(key.entry);
        found = zset_score(&zset, call->argv[2], &from) && zset_score(&zset, call->argv[3], &to);
    }
    if (!found) {
        reply_null(call->reply);
        return;
    }
    geo_reply_distance(call->reply, geo_distance(geo_decode(from), geo_decode(to)), unit);
}

/* Replies with an array that has one element for each member in the arguments: what reply_score
 * writes for its score, or what reply_missing writes where there is no such member. */
static void geo_reply_members(struct call *call,
    void (*reply_score)(struct reply *reply, double score),
    void (*reply_missing)(struct reply *reply))
{
    struct key key;
    bool wrong, exists = key_read_type(call, 1, TYPE_ZSET, &key, &wrong);
    if (wrong)
        return;
    struct zset zset = { ENCODING_LISTPACK, NULL };
    if (exists)
        zset = zset_from_entry(key.entry);
    reply_array(call->reply, (size_t)call->argc - 2);
    for (int i = 2; i < call->argc; i++) {
        double score;
        if (exists && zset_score(&zset, call->argv[i], &score))
            reply_score(call->reply, score);
        else
            reply_missing(call->reply);
    }
}

static void geo_reply_hash(struct reply *reply, double score)
{
    char text[GEO_TEXT_LEN];
    geo_text(score, text);
    reply_bulk(reply, (struct bytes){ text, sizeof(text) });
}

static void geo_geohash(struct call *call)
{
    geo_reply_members(call, geo_reply_hash, reply_null);
}

static void geo_reply_position(struct reply *reply, double score)
{
    geo_reply_point(reply, geo_decode(score));
}

static void geo_geopos(struct call *call)
{
    geo_reply_members(call, geo_reply_position, reply_null_array);
}

/* ---- The table ---- */

static const struct command_arg condition_args[] = { TOKEN("nx", "NX"), TOKEN("xx", "XX"), {} };
static const struct command_arg longitude_latitude_member_args[] = { ARG("longitude", ARG_DOUBLE),
    ARG("latitude", ARG_DOUBLE), ARG("member", ARG_STRING), {} };

const struct command geo_commands[] = {
    { "geoadd", geo_geoadd, -5, CMD_WRITE | CMD_DENYOOM, KEYS(ONE_KEY(KEY_RW | KEY_UPDATE)),
        .group = "geo", .member = 4, .since = "3.2.0",
        .complexity = "O(log(N)) for each member, with N members in the geo index",
        .summary = "Adds members to a geo index, or moves them to other positions",
        .history = HISTORY({ "6.2.0", "New options `NX`, `XX` and `CH`" }),
        .args = ARGS(KEY_ARG,
            { "condition", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "6.2.0", condition_args },
            OPTION("change", ARG_PURE_TOKEN, "CH", "6.2.0"),
            { "longitude_latitude_member", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL,
                longitude_latitude_member_args }) },
    { "geodist", geo_geodist, -4, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)), .group = "geo",
        .member = 2, .since = "3.2.0", .complexity = "O(1)",
        .summary = "Returns how far apart two members of a geo index are",
        .args = ARGS(KEY_ARG, ARG("member1", ARG_STRING), ARG("member2", ARG_STRING),
            CHOICE("unit", ARG_OPTIONAL, geo_unit_args)) },
    { "geohash", geo_geohash, -2, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)), .group = "geo",
        .member = 2, .since = "3.2.0", .complexity = "O(M) for M given members",
        .summary = "Returns the position of each given member as a geohash",
        .args = ARGS(KEY_ARG, ARG_MANY("member", ARG_STRING)) },
    { "geopos", geo_geopos, -2, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)), .group = "geo",
        .member = 2, .since = "3.2.0", .complexity = "O(M) for M given members",
        .summary = "Returns the coordinates of the given members",
        .args = ARGS(KEY_ARG, ARG_MANY("member", ARG_STRING)) },
    {}
};
