/* Unions, intersections and differences of sets: returned, counted or stored.
 *
 * An intersection goes through the smallest set and looks each member up in the other sets, smaller
 * sets first. A difference uses the cheaper of two algorithms: it looks the members of the first
 * set up in the others, the largest first; or it copies the first set and removes the members of
 * the others. The results share their items with the sets they come from. */
#include "server/command/collection.h"
#include "server/command/count_args.h"
#include "server/command/set_key.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include <stdlib.h>

/* The sets that a command names. Keys that do not exist are only counted. */
struct set_inputs {
    struct set *sets; /* owned; in the order of the arguments until they are sorted */
    size_t count, missing;
    bool first_is_missing;
    bool first_is_repeated; /* another argument names the first set, too */
};

static void set_combine_free_inputs(struct set_inputs *inputs)
{
    free(inputs->sets);
}

/* Looks up `count` keys from argv[first] on. False: one is of another type. Then the error is in
 * the reply, and there is nothing to free. */
static bool set_combine_find_inputs(
    struct call *call, int first, int count, struct set_inputs *inputs)
{
    *inputs = (struct set_inputs){ .sets = memory_alloc((size_t)count * sizeof(struct set)) };
    for (int i = first; i < first + count; i++) {
        struct key key;
        bool wrong;
        if (key_read_type(call, i, TYPE_SET, &key, &wrong)) {
            struct set set = set_from_entry(key.entry);
            inputs->first_is_repeated |= inputs->count > 0 && !inputs->first_is_missing &&
                                         inputs->sets[0].value == set.value;
            inputs->sets[inputs->count++] = set;
        } else if (wrong) {
            set_combine_free_inputs(inputs);
            return false;
        } else {
            inputs->missing++;
            inputs->first_is_missing |= i == first;
        }
    }
    return true;
}

static int set_combine_compare_counts(const void *a, const void *b)
{
    size_t left = set_count(a), right = set_count(b);
    return left < right ? -1 : left > right;
}

static int set_combine_compare_counts_down(const void *a, const void *b)
{
    return set_combine_compare_counts(b, a);
}

/* ---- Intersections ---- */

/* Called for each member of an intersection. False: the caller needs no more members. */
typedef bool set_member_fn(void *arg, const struct set_member *member);

static void set_combine_intersect(struct set_inputs *inputs, set_member_fn *add_member, void *arg)
{
    if (inputs->missing > 0)
        return;
    struct set *sets = inputs->sets;
    qsort(sets, inputs->count, sizeof(*sets), set_combine_compare_counts);
    struct set_iterator iterator = set_iterate(&sets[0]);
    struct set_member member;
    while (set_next(&iterator, &member)) {
        size_t i = 1;
        while (i < inputs->count && (sets[i].value == sets[0].value || set_has(&sets[i], &member)))
            i++;
        if (i == inputs->count && !add_member(arg, &member))
            return;
    }
}

struct set_reply {
    struct reply *reply;
    size_t count;
};

static bool set_combine_reply_member(void *arg, const struct set_member *member)
{
    struct set_reply *written = arg;
    reply_bulk(written->reply, member->text);
    written->count++;
    return true;
}

static void set_sinter(struct call *call)
{
    struct set_inputs inputs;
    if (!set_combine_find_inputs(call, 1, call->argc - 1, &inputs))
        return;
    struct reply_mark mark = reply_deferred(call->reply);
    struct set_reply written = { call->reply, 0 };
    set_combine_intersect(&inputs, set_combine_reply_member, &written);
    reply_deferred_set(call->reply, mark, written.count);
    set_combine_free_inputs(&inputs);
}

struct set_counter {
    int64_t count, limit; /* limit 0: none */
};

static bool set_combine_count_member(void *arg, const struct set_member *member)
{
    struct set_counter *counter = arg;
    return ++counter->count != counter->limit;
}

/* Reads: numkeys key ... [LIMIT limit] */
static bool set_combine_parse_sintercard(struct call *call, int64_t *keys, int64_t *limit)
{
    *limit = 0;
    if (!count_parse(call, 1, 1, "numkeys should be greater than 0", keys))
        return false;
    if (*keys > call->argc - 2) {
        reply_error(call->reply, "Number of keys can't be greater than number of args");
        return false;
    }
    for (int i = 2 + (int)*keys; i < call->argc; i += 2) {
        if (!bytes_is(call->argv[i], "LIMIT") || i + 1 == call->argc) {
            call_error_syntax(call);
            return false;
        }
        if (!count_parse(call, i + 1, 0, "LIMIT can't be negative", limit))
            return false;
    }
    return true;
}

static void set_sintercard(struct call *call)
{
    struct set_inputs inputs;
    struct set_counter counter = {};
    int64_t keys;
    if (!set_combine_parse_sintercard(call, &keys, &counter.limit) ||
        !set_combine_find_inputs(call, 2, (int)keys, &inputs))
        return;
    set_combine_intersect(&inputs, set_combine_count_member, &counter);
    reply_integer(call->reply, counter.count);
    set_combine_free_inputs(&inputs);
}

/* ---- Results that are sets ---- */

struct set_result {
    struct set set;
    struct set_limits limits;
};

static struct set_result set_combine_create_result(void)
{
    return (struct set_result){ set_create(), set_key_limits() };
}

static bool set_combine_add_member(void *arg, const struct set_member *member)
{
    struct set_result *result = arg;
    set_add(&result->set, member, &result->limits);
    return true;
}

static void set_combine_add_set(struct set_result *result, const struct set *set)
{
    struct set_iterator iterator = set_iterate(set);
    struct set_member member;
    while (set_next(&iterator, &member))
        set_add(&result->set, &member, &result->limits);
}

static void set_combine_unite(struct set_inputs *inputs, struct set_result *result)
{
    for (size_t i = 0; i < inputs->count; i++)
        set_combine_add_set(result, &inputs->sets[i]);
}

/* Adds the members of the first set that no other set has. */
static void set_combine_subtract_by_lookup(struct set_inputs *inputs, struct set_result *result)
{
    struct set *others = inputs->sets + 1;
    size_t count = inputs->count - 1;
    qsort(others, count, sizeof(*others), set_combine_compare_counts_down);
    struct set_iterator iterator = set_iterate(&inputs->sets[0]);
    struct set_member member;
    while (set_next(&iterator, &member)) {
        size_t i = 0;
        while (i < count && !set_has(&others[i], &member))
            i++;
        if (i == count)
            set_combine_add_member(result, &member);
    }
}

/* Copies the first set and removes the members of the others. */
static void set_combine_subtract_by_removal(struct set_inputs *inputs, struct set_result *result)
{
    set_combine_add_set(result, &inputs->sets[0]);
    for (size_t i = 1; i < inputs->count && set_count(&result->set) > 0; i++) {
        struct set_iterator iterator = set_iterate(&inputs->sets[i]);
        struct set_member member;
        while (set_next(&iterator, &member))
            set_remove(&result->set, &member);
    }
}

static void set_combine_subtract(struct set_inputs *inputs, struct set_result *result)
{
    if (inputs->first_is_missing || inputs->first_is_repeated)
        return;
    /* A look-up ends at the first set that has the member: on average after half of the sets. */
    uint64_t lookups = 0, removals = 0;
    for (size_t i = 0; i < inputs->count; i++) {
        lookups += set_count(&inputs->sets[0]);
        removals += set_count(&inputs->sets[i]);
    }
    if (lookups / 2 <= removals)
        set_combine_subtract_by_lookup(inputs, result);
    else
        set_combine_subtract_by_removal(inputs, result);
}

static void set_combine_intersect_into(struct set_inputs *inputs, struct set_result *result)
{
    set_combine_intersect(inputs, set_combine_add_member, result);
}

typedef void set_combine_fn(struct set_inputs *inputs, struct set_result *result);

static void set_combine_reply(struct call *call, set_combine_fn *combine)
{
    struct set_inputs inputs;
    if (!set_combine_find_inputs(call, 1, call->argc - 1, &inputs))
        return;
    struct set_result result = set_combine_create_result();
    combine(&inputs, &result);
    reply_set(call->reply, set_count(&result.set));
    set_reply_members(call->reply, &result.set);
    set_free(&result.set);
    set_combine_free_inputs(&inputs);
}

static void set_combine_store(struct call *call, set_combine_fn *combine, const char *event)
{
    struct set_inputs inputs;
    struct key key;
    if (!set_combine_find_inputs(call, 2, call->argc - 2, &inputs))
        return;
    struct set_result result = set_combine_create_result();
    combine(&inputs, &result);
    set_combine_free_inputs(&inputs);
    size_t count = set_count(&result.set);
    key_peek(call, 1, &key);
    reply_integer(call->reply, (int64_t)count);
    struct entry *entry = NULL;
    if (count > 0)
        entry = entry_create_value(
            key.name, TYPE_SET, result.set.encoding, result.set.value, ENTRY_NO_EXPIRY);
    else
        set_free(&result.set);
    collection_store_result(call, &key, entry, NOTIFY_SET, event);
}

static void set_sinterstore(struct call *call)
{
    set_combine_store(call, set_combine_intersect_into, "sinterstore");
}

static void set_sunion(struct call *call)
{
    set_combine_reply(call, set_combine_unite);
}

static void set_sunionstore(struct call *call)
{
    set_combine_store(call, set_combine_unite, "sunionstore");
}

static void set_sdiff(struct call *call)
{
    set_combine_reply(call, set_combine_subtract);
}

static void set_sdiffstore(struct call *call)
{
    set_combine_store(call, set_combine_subtract, "sdiffstore");
}

/* ---- The table ---- */

static const struct key_spec keys_store_ow[] = { ONE_KEY(KEY_OW | KEY_UPDATE),
    KEYS_AT(2, KEY_RO | KEY_ACCESS, -1), {} };
static const struct command_arg store_args[] = { ARG("destination", ARG_KEY),
    { "key", ARG_KEY, ARG_MULTIPLE, NULL, 1, NULL, NULL }, {} };
static const struct command_arg keys_args[] = { ARG_MANY("key", ARG_KEY), {} };

const struct command set_combine_commands[] = {
    { "sdiff", set_sdiff, -2, CMD_READONLY, keys_all_ro, .group = "set", .since = "1.0.0",
        .complexity = "O(N) with N members in all sets together",
        .summary = "Returns the members of the first set that are in none of the others",
        .tips = TIPS("nondeterministic_output_order"), .args = keys_args },
    { "sdiffstore", set_sdiffstore, -3, CMD_WRITE | CMD_DENYOOM, keys_store_ow, .group = "set",
        .since = "1.0.0", .complexity = "O(N) with N members in all sets together",
        .summary = "Stores the members of the first set that are in none of the others",
        .args = store_args },
    { "sinter", set_sinter, -2, CMD_READONLY, keys_all_ro, .group = "set", .since = "1.0.0",
        .complexity = "O(N*M) with N members in the smallest of M sets",
        .summary = "Returns the members that are in all of the sets",
        .tips = TIPS("nondeterministic_output_order"), .args = keys_args },
    { "sintercard", set_sintercard, -3, CMD_READONLY | CMD_MOVABLE_KEYS,
        KEYS(COUNTED_KEYS(1, KEY_RO | KEY_ACCESS)), .group = "set", .since = "7.0.0",
        .complexity = "O(N*M) with N members in the smallest of M sets",
        .summary = "Counts the members that are in all of the sets, up to a limit",
        .args = ARGS(COUNTED_KEY_ARGS, OPTION("limit", ARG_INTEGER, "LIMIT", NULL)) },
    { "sinterstore", set_sinterstore, -3, CMD_WRITE | CMD_DENYOOM,
        KEYS(ONE_KEY(KEY_RW | KEY_UPDATE), KEYS_AT(2, KEY_RO | KEY_ACCESS, -1)), .group = "set",
        .since = "1.0.0", .complexity = "O(N*M) with N members in the smallest of M sets",
        .summary = "Stores the members that are in all of the sets", .args = store_args },
    { "sunion", set_sunion, -2, CMD_READONLY, keys_all_ro, .group = "set", .since = "1.0.0",
        .complexity = "O(N) with N members in all sets together",
        .summary = "Returns the members that are in any of the sets",
        .tips = TIPS("nondeterministic_output_order"), .args = keys_args },
    { "sunionstore", set_sunionstore, -3, CMD_WRITE | CMD_DENYOOM, keys_store_ow, .group = "set",
        .since = "1.0.0", .complexity = "O(N) with N members in all sets together",
        .summary = "Stores the members that are in any of the sets", .args = store_args },
    {}
};
