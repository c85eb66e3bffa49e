/* Unions, intersections and differences of sorted sets: returned, counted or stored. The members of
 * the result are collected in a dictionary, with their scores so far; at the end they are put in
 * order.
 *
 * The inputs are taken from the smallest to the largest, and inputs of the same size in the order
 * of the arguments: redis-server does so, and the sum of floating-point numbers depends on the
 * order. */
#include "server/command/count_args.h"
#include "server/command/zset_key.h"
#include "server/command/zset_source.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include <math.h>
#include <stdlib.h>

enum combine_op { COMBINE_UNION, COMBINE_INTER, COMBINE_DIFF };
enum aggregate { AGGREGATE_SUM, AGGREGATE_MIN, AGGREGATE_MAX };

struct zset_combine {
    enum combine_op op;
    bool store;                  /* the result goes to the key argv[1] */
    bool only_count;             /* ZINTERCARD */
    const char *event;           /* when the result is stored */
    int count_at;                /* the argument that says how many keys follow */
    struct zset_source *sources; /* owned */
    size_t count;
    enum aggregate aggregate;
    bool with_scores;
    int64_t limit;      /* of ZINTERCARD; 0: none */
    size_t found;       /* members in an intersection */
    struct dict result; /* items with scores */
};

/* ---- Arguments ---- */

static bool zset_combine_parse_sources(struct call *call, struct zset_combine *combine)
{
    int64_t count;
    if (!call_integer(call, combine->count_at, &count))
        return false;
    if (count < 1) {
        reply_error(
            call->reply, "at least 1 input key is needed for '%s' command", call->entry->name);
        return false;
    }
    if (count > call->argc - combine->count_at - 1) {
        call_error_syntax(call);
        return false;
    }
    combine->count = (size_t)count;
    combine->sources = memory_alloc(combine->count * sizeof(*combine->sources));
    for (size_t i = 0; i < combine->count; i++) {
        struct key key;
        int at = combine->count_at + 1 + (int)i;
        key_read(call, at, &key);
        if (!zset_source_of(&combine->sources[i], key.entry)) {
            call_error_type(call);
            return false;
        }
        combine->sources[i].index = (int)i;
    }
    return true;
}

static bool zset_combine_parse_aggregate(struct bytes word, enum aggregate *aggregate)
{
    static const char *const words[] = { "SUM", "MIN", "MAX" };
    for (int i = 0; i < 3; i++) {
        if (bytes_is(word, words[i])) {
            *aggregate = (enum aggregate)i;
            return true;
        }
    }
    return false;
}

/* Reads the weights of all inputs, from argv[at] on. */
static bool zset_combine_parse_weights(struct call *call, int at, struct zset_combine *combine)
{
    for (size_t i = 0; i < combine->count; i++)
        if (!zset_parse_double(call, call->argv[at + (int)i], "weight value is not a float",
                &combine->sources[i].weight))
            return false;
    return true;
}

static bool zset_combine_parse_options(struct call *call, struct zset_combine *combine)
{
    int at = combine->count_at + 1 + (int)combine->count;
    bool weighs = combine->op != COMBINE_DIFF && !combine->only_count;
    while (at < call->argc) {
        struct bytes word = call->argv[at];
        int left = call->argc - at;
        if (weighs && (size_t)left > combine->count && bytes_is(word, "WEIGHTS")) {
            if (!zset_combine_parse_weights(call, at + 1, combine))
                return false;
            at += 1 + (int)combine->count;
        } else if (weighs && left > 1 && bytes_is(word, "AGGREGATE") &&
                   zset_combine_parse_aggregate(call->argv[at + 1], &combine->aggregate)) {
            at += 2;
        } else if (!combine->store && !combine->only_count && bytes_is(word, "WITHSCORES")) {
            combine->with_scores = true;
            at++;
        } else if (combine->only_count && left > 1 && bytes_is(word, "LIMIT")) {
            if (!count_parse(call, at + 1, 0, "LIMIT can't be negative", &combine->limit))
                return false;
            at += 2;
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

/* ---- Scores ---- */

static double zset_combine_weigh(const struct zset_source *source, double score)
{
    return source->weight * score;
}

static double zset_combine_aggregate(enum aggregate how, double a, double b)
{
    switch (how) {
    case AGGREGATE_MIN:
        return b < a ? b : a;
    case AGGREGATE_MAX:
        return b > a ? b : a;
    default:
        return isnan(a + b) ? 0 : a + b;
    }
}

static double zset_combine_first_score(const struct zset_source *source, double score)
{
    double first = zset_combine_weigh(source, score);
    return isnan(first) ? 0 : first; /* an infinite score with the weight 0 */
}

static void zset_combine_set_score(struct dict_item *item, double score)
{
    memcpy(item->data, &score, sizeof(score));
}

static void zset_combine_add_member(
    struct zset_combine *combine, uint64_t hash, struct bytes member, double score)
{
    struct dict_item *item = dict_item_create(SCORED_ITEM_PREFIX, member, 0);
    zset_combine_set_score(item, score);
    dict_insert(&combine->result, hash, item, sizeof(*item) + SCORED_ITEM_PREFIX + member.len);
}

/* ---- Union, intersection, difference ---- */

static void zset_combine_unite(struct zset_combine *combine)
{
    struct zset_source_walk walk;
    struct zset_element element;
    for (size_t i = 0; i < combine->count; i++) {
        const struct zset_source *source = &combine->sources[i];
        zset_source_walk(source, &walk);
        while (zset_source_next(&walk, &element)) {
            double score = zset_combine_first_score(source, element.score);
            uint64_t hash = dict_hash(element.member);
            struct dict_item *item = dict_find(&combine->result, hash, element.member);
            if (item)
                zset_combine_set_score(
                    item, zset_combine_aggregate(combine->aggregate, zset_item_score(item), score));
            else
                zset_combine_add_member(combine, hash, element.member, score);
        }
    }
}

/* Whether all other inputs have the member, too. Aggregates their scores into *score. */
static bool zset_combine_all_have(
    const struct zset_combine *combine, struct bytes member, double *score)
{
    for (size_t i = 1; i < combine->count; i++) {
        double other;
        if (!zset_source_find(&combine->sources[i], member, &other))
            return false;
        *score = zset_combine_aggregate(
            combine->aggregate, *score, zset_combine_weigh(&combine->sources[i], other));
    }
    return true;
}

static void zset_combine_intersect(struct zset_combine *combine)
{
    struct zset_source_walk walk;
    struct zset_element element;
    zset_source_walk(&combine->sources[0], &walk);
    while (zset_source_next(&walk, &element)) {
        double score = zset_combine_first_score(&combine->sources[0], element.score);
        if (!zset_combine_all_have(combine, element.member, &score))
            continue;
        combine->found++;
        if (!combine->only_count)
            zset_combine_add_member(combine, dict_hash(element.member), element.member, score);
        else if (combine->limit > 0 && combine->found >= (size_t)combine->limit)
            return;
    }
}

static bool zset_combine_any_has(const struct zset_combine *combine, struct bytes member)
{
    double score;
    for (size_t i = 1; i < combine->count; i++)
        if (zset_source_find(&combine->sources[i], member, &score))
            return true;
    return false;
}

/* Looks the members of the first input up in the others; or, if that is more work, copies the first
 * input and removes the members of the others. */
static void zset_combine_subtract(struct zset_combine *combine)
{
    struct zset_source_walk walk;
    struct zset_element element;
    size_t others = 0;
    for (size_t i = 1; i < combine->count; i++)
        others += combine->sources[i].count;
    bool by_lookup = combine->sources[0].count * (combine->count - 1) / 2 <= others;
    zset_source_walk(&combine->sources[0], &walk);
    while (zset_source_next(&walk, &element))
        if (!by_lookup || !zset_combine_any_has(combine, element.member))
            zset_combine_add_member(
                combine, dict_hash(element.member), element.member, element.score);
    for (size_t i = 1; i < combine->count && !by_lookup; i++) {
        zset_source_walk(&combine->sources[i], &walk);
        while (zset_source_next(&walk, &element)) {
            struct dict_item *item =
                dict_remove(&combine->result, dict_hash(element.member), element.member);
            if (item) {
                dict_forget_size(
                    &combine->result, sizeof(*item) + SCORED_ITEM_PREFIX + element.member.len);
                dict_item_release(item);
            }
        }
    }
}

static int zset_combine_compare_counts(const void *a, const void *b)
{
    const struct zset_source *one = a, *other = b;
    if (one->count != other->count)
        return one->count < other->count ? -1 : 1;
    return one->index - other->index;
}

static void zset_combine_compute(struct zset_combine *combine)
{
    dict_init(&combine->result, SCORED_ITEM_PREFIX);
    if (combine->op != COMBINE_DIFF)
        qsort(combine->sources, combine->count, sizeof(*combine->sources),
            zset_combine_compare_counts);
    switch (combine->op) {
    case COMBINE_UNION:
        zset_combine_unite(combine);
        break;
    case COMBINE_INTER:
        zset_combine_intersect(combine);
        break;
    case COMBINE_DIFF:
        zset_combine_subtract(combine);
        break;
    }
}

/* ---- Results ---- */

static void zset_combine_finish(struct call *call, struct zset_combine *combine)
{
    if (combine->only_count) {
        reply_integer(call->reply, (int64_t)combine->found);
        return;
    }
    struct zset result = zset_from_dict(&combine->result);
    if (combine->store) {
        struct zset_limits limits = zset_key_limits();
        zset_shrink(&result, &limits);
        zset_key_store_and_reply(call, 1, &result, combine->event);
        return;
    }
    struct zset_span all = { 0, zset_count(&result) };
    zset_reply_span(call->reply, &result, all, false, combine->with_scores);
    zset_free(&result);
}

static void zset_combine_run(struct call *call, struct zset_combine combine)
{
    combine.count_at = combine.store ? 2 : 1;
    if (zset_combine_parse_sources(call, &combine) && zset_combine_parse_options(call, &combine)) {
        zset_combine_compute(&combine);
        zset_combine_finish(call, &combine);
    }
    free(combine.sources);
}

static void zset_zunion(struct call *call)
{
    zset_combine_run(call, (struct zset_combine){ .op = COMBINE_UNION });
}

static void zset_zinter(struct call *call)
{
    zset_combine_run(call, (struct zset_combine){ .op = COMBINE_INTER });
}

static void zset_zdiff(struct call *call)
{
    zset_combine_run(call, (struct zset_combine){ .op = COMBINE_DIFF });
}

static void zset_zunionstore(struct call *call)
{
    zset_combine_run(
        call, (struct zset_combine){ .op = COMBINE_UNION, .store = true, .event = "zunionstore" });
}

static void zset_zinterstore(struct call *call)
{
    zset_combine_run(
        call, (struct zset_combine){ .op = COMBINE_INTER, .store = true, .event = "zinterstore" });
}

static void zset_zdiffstore(struct call *call)
{
    zset_combine_run(
        call, (struct zset_combine){ .op = COMBINE_DIFF, .store = true, .event = "zdiffstore" });
}

static void zset_zintercard(struct call *call)
{
    zset_combine_run(call, (struct zset_combine){ .op = COMBINE_INTER, .only_count = true });
}

/* ---- The table ---- */

static const struct key_spec counted_keys[] = { COUNTED_KEYS(1, KEY_RO | KEY_ACCESS), {} };
static const struct key_spec stored_keys[] = { ONE_KEY(KEY_OW | KEY_UPDATE),
    COUNTED_KEYS(2, KEY_RO | KEY_ACCESS), {} };

static const struct command_arg aggregate_args[] = { TOKEN("sum", "SUM"), TOKEN("min", "MIN"),
    TOKEN("max", "MAX"), {} };

#define STORE_ARGS                                                                                 \
    ARG("destination", ARG_KEY), ARG("numkeys", ARG_INTEGER),                                      \
    {                                                                                              \
        "key", ARG_KEY, ARG_MULTIPLE, NULL, 1, NULL, NULL                                          \
    }
#define WEIGHING_ARGS                                                                              \
    { "weight", ARG_INTEGER, ARG_OPTIONAL | ARG_MULTIPLE, "WEIGHTS", 0, NULL, NULL },              \
    {                                                                                              \
        "aggregate", ARG_ONEOF, ARG_OPTIONAL, "AGGREGATE", 0, NULL, aggregate_args                 \
    }

static const struct command_arg combine_args[] = { COUNTED_KEY_ARGS, WEIGHING_ARGS,
    OPTION("withscores", ARG_PURE_TOKEN, "WITHSCORES", NULL), {} };
static const struct command_arg store_args[] = { STORE_ARGS, WEIGHING_ARGS, {} };

const struct command zset_combine_commands[] = {
    { "zdiff", zset_zdiff, -3, CMD_READONLY | CMD_MOVABLE_KEYS, counted_keys, .group = "sorted-set",
        .since = "6.2.0",
        .complexity = "O(N+M*log(M)) with N members in all sets together, M in the result",
        .summary = "Returns the members of the first sorted set that are in none of the others",
        .args = ARGS(COUNTED_KEY_ARGS, OPTION("withscores", ARG_PURE_TOKEN, "WITHSCORES", NULL)) },
    { "zdiffstore", zset_zdiffstore, -4, CMD_WRITE | CMD_DENYOOM | CMD_MOVABLE_KEYS, stored_keys,
        .group = "sorted-set", .since = "6.2.0",
        .complexity = "O(N+M*log(M)) with N members in all sets together, M in the result",
        .summary = "Stores the members of the first sorted set that are in none of the others",
        .args = ARGS(STORE_ARGS) },
    { "zinter", zset_zinter, -3, CMD_READONLY | CMD_MOVABLE_KEYS, counted_keys,
        .group = "sorted-set", .since = "6.2.0",
        .complexity = "O(N*K+M*log(M)) with N members in the smallest of K sets, M in the result",
        .summary = "Returns the members that are in all of the sorted sets", .args = combine_args },
    { "zintercard", zset_zintercard, -3, CMD_READONLY | CMD_MOVABLE_KEYS, counted_keys,
        .group = "sorted-set", .since = "7.0.0",
        .complexity = "O(N*K) with N members in the smallest of K sets",
        .summary = "Counts the members that are in all of the sorted sets, up to a limit",
        .args = ARGS(COUNTED_KEY_ARGS, OPTION("limit", ARG_INTEGER, "LIMIT", NULL)) },
    { "zinterstore", zset_zinterstore, -4, CMD_WRITE | CMD_DENYOOM | CMD_MOVABLE_KEYS, stored_keys,
        .group = "sorted-set", .since = "2.0.0",
        .complexity = "O(N*K+M*log(M)) with N members in the smallest of K sets, M in the result",
        .summary = "Stores the members that are in all of the sorted sets", .args = store_args },
    { "zunion", zset_zunion, -3, CMD_READONLY | CMD_MOVABLE_KEYS, counted_keys,
        .group = "sorted-set", .since = "6.2.0",
        .complexity = "O(N+M*log(M)) with N members in all sets together, M in the result",
        .summary = "Returns the members that are in any of the sorted sets", .args = combine_args },
    { "zunionstore", zset_zunionstore, -4, CMD_WRITE | CMD_DENYOOM | CMD_MOVABLE_KEYS, stored_keys,
        .group = "sorted-set", .since = "2.0.0",
        .complexity = "O(N+M*log(M)) with N members in all sets together, M in the result",
        .summary = "Stores the members that are in any of the sorted sets", .args = store_args },
    {}
};
