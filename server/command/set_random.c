/* SPOP, SRANDMEMBER and SSCAN, which return a subset of the members. */
#include "server/command/collection.h"
#include "server/command/count_args.h"
#include "server/command/member_scan.h"
#include "server/command/set_key.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include "server/type/sample.h"
#include <stdlib.h>

/* Distinct members drawn at random: items of a dictionary, the integers of an intset, or elements
 * in a copy of a listpack, which stay where they are while members are removed. */
struct set_sample {
    const struct dict *dict;
    struct dict_item **items;
    int64_t *integers;
    struct listpack *pack;
    const unsigned char **elements;
};

/* Draws `wanted` members; the set has more. */
static struct set_sample set_random_draw(const struct set *set, size_t wanted)
{
    struct set_sample drawn = { .dict = NULL };
    if (set->encoding == ENCODING_HASHTABLE) {
        drawn.dict = set_dict(set);
        drawn.items = sample_items(drawn.dict, wanted);
        return drawn;
    }
    struct sample sample = { set_count(set), wanted };
    if (set->encoding == ENCODING_LISTPACK) {
        drawn.pack = listpack_copy(set->value);
        drawn.elements = memory_alloc((wanted + 1) * sizeof(*drawn.elements));
        const unsigned char *at = listpack_first(drawn.pack);
        for (size_t taken = 0; taken < wanted; at = listpack_next(drawn.pack, at))
            if (sample_takes(&sample))
                drawn.elements[taken++] = at;
        return drawn;
    }
    const struct intset *all = set->value;
    drawn.integers = memory_alloc((wanted + 1) * sizeof(int64_t));
    for (size_t i = 0, taken = 0; taken < wanted; i++)
        if (sample_takes(&sample))
            drawn.integers[taken++] = intset_at(all, i);
    return drawn;
}

static struct set_member set_random_drawn_member(
    const struct set_sample *drawn, size_t i, char *scratch)
{
    if (drawn->dict)
        return set_item_member(drawn->dict, drawn->items[i]);
    if (drawn->pack)
        return set_member_of(listpack_get(drawn->elements[i], scratch));
    return (struct set_member){ .text = { scratch, number_format(scratch, drawn->integers[i]) },
        .integer = drawn->integers[i],
        .is_integer = true };
}

static void set_random_free_drawn(struct set_sample *drawn)
{
    free(drawn->items);
    free(drawn->integers);
    free(drawn->elements);
    if (drawn->pack)
        listpack_free(drawn->pack);
}

/* ---- SPOP ---- */

static void set_random_pop_one(struct call *call, struct key *key)
{
    char scratch[NUMBER_TEXT_MAX];
    struct set set = set_key_begin_change(call, key);
    struct set_member member = set_random(&set, scratch);
    key_notify(call, key, NOTIFY_SET, "spop");
    reply_bulk(call->reply, member.text);
    call_effect(call, (struct bytes[]){ BYTES("SREM"), call->argv[1], member.text }, 3);
    set_remove(&set, &member);
    set_key_end_change(call, key, &set);
    if (set_count(&set) == 0)
        collection_delete(call, key);
}

/* Removes the drawn members. Those of a listpack go last to first, so that each is still at the
 * offset that it has in the copy, and need not be searched for. */
static void set_random_remove_drawn(struct set *set, const struct set_sample *drawn, size_t count)
{
    for (size_t i = count; i-- > 0;) {
        if (drawn->pack) {
            const unsigned char *at =
                listpack_first(set->value) + (drawn->elements[i] - listpack_first(drawn->pack));
            set->value = listpack_remove(set->value, &at, 1);
        } else {
            char scratch[NUMBER_TEXT_MAX];
            struct set_member member = set_random_drawn_member(drawn, i, scratch);
            set_remove(set, &member);
        }
    }
}

/* `wanted` members; the set has more. They are journaled as SREMs of up to BATCH members each. A
 * member's text is valid until it is removed, so that comes last. */
static void set_random_pop_several(struct call *call, struct key *key, size_t wanted)
{
    enum { BATCH = 1024 };
    size_t size = wanted < BATCH ? wanted : BATCH;
    struct bytes *argv = memory_alloc((2 + size) * sizeof(*argv));
    char (*scratch)[NUMBER_TEXT_MAX] = memory_alloc(size * sizeof(*scratch));
    argv[0] = BYTES("SREM");
    argv[1] = call->argv[1];
    struct set set = set_key_begin_change(call, key);
    struct set_sample drawn = set_random_draw(&set, wanted);
    reply_set(call->reply, wanted);
    for (size_t done = 0; done < wanted;) {
        int count = 0;
        for (; count < BATCH && done < wanted; count++, done++) {
            argv[2 + count] = set_random_drawn_member(&drawn, done, scratch[count]).text;
            reply_bulk(call->reply, argv[2 + count]);
        }
        call_effect(call, argv, 2 + count);
    }
    set_random_remove_drawn(&set, &drawn, wanted);
    free(scratch);
    free(argv);
    set_random_free_drawn(&drawn);
    set_key_end_change(call, key, &set);
}

static void set_random_pop_count(struct call *call, struct key *key, size_t wanted)
{
    struct set set = set_from_entry(key->entry);
    key_notify(call, key, NOTIFY_SET, "spop");
    call_count_changes(call, wanted < set_count(&set) ? wanted : set_count(&set));
    if (wanted < set_count(&set)) {
        set_random_pop_several(call, key, wanted);
        return;
    }
    key_read(call, 1, key); /* counts a hit: redis-server replies as SUNION does */
    set = set_from_entry(key->entry);
    reply_set(call->reply, set_count(&set));
    set_reply_members(call->reply, &set);
    collection_delete(call, key);
    call_effect_delete(call, call->argv[1]);
}

static void set_spop(struct call *call)
{
    struct key key;
    bool wrong, with_count = call->argc == 3;
    int64_t count = 1;
    if (call->argc > 3) {
        call_error_syntax(call);
        return;
    }
    if (with_count && !count_parse(call, 2, 0, "value is out of range, must be positive", &count))
        return;
    bool exists = key_write_type(call, 1, TYPE_SET, &key, &wrong);
    if (wrong)
        return;
    if (!exists && !with_count)
        reply_null(call->reply);
    else if (!exists || count == 0)
        reply_set(call->reply, 0);
    else if (with_count)
        set_random_pop_count(call, &key, (size_t)count);
    else
        set_random_pop_one(call, &key);
}

/* ---- SRANDMEMBER ---- */

/* `wanted` members, which may repeat. */
static void set_random_reply_repeating(struct call *call, const struct set *set, uint64_t wanted)
{
    reply_array(call->reply, wanted);
    for (uint64_t i = 0; i < wanted && count_may_continue(call); i++) {
        char scratch[NUMBER_TEXT_MAX];
        reply_bulk(call->reply, set_random(set, scratch).text);
    }
}

static void set_random_reply_distinct(struct call *call, const struct key *key, uint64_t wanted)
{
    struct set set = set_from_entry(key->entry);
    if (wanted >= set_count(&set)) {
        reply_array(call->reply, set_count(&set));
        set_reply_members(call->reply, &set);
        return;
    }
    struct set_sample drawn = set_random_draw(&set, wanted);
    reply_array(call->reply, wanted);
    for (size_t i = 0; i < wanted; i++) {
        char scratch[NUMBER_TEXT_MAX];
        reply_bulk(call->reply, set_random_drawn_member(&drawn, i, scratch).text);
    }
    set_random_free_drawn(&drawn);
}

static void set_srandmember(struct call *call)
{
    struct key key;
    bool wrong, with_count = call->argc == 3;
    int64_t count = 1;
    if (call->argc > 3) {
        call_error_syntax(call);
        return;
    }
    if (with_count && !count_parse_random(call, &count))
        return;
    bool exists = key_read_type(call, 1, TYPE_SET, &key, &wrong);
    if (wrong)
        return;
    if (!exists && !with_count) {
        reply_null(call->reply);
    } else if (!exists || count == 0) {
        reply_array(call->reply, 0);
    } else if (count < 0) {
        struct set set = set_from_entry(key.entry);
        set_random_reply_repeating(call, &set, (uint64_t)-count);
    } else if (with_count) {
        set_random_reply_distinct(call, &key, (uint64_t)count);
    } else {
        char scratch[NUMBER_TEXT_MAX];
        struct set set = set_from_entry(key.entry);
        reply_bulk(call->reply, set_random(&set, scratch).text);
    }
}

/* ---- SSCAN ---- */

static void set_random_scan_member(struct member_scan *scan, struct bytes member)
{
    if (member_scan_matches(scan, member))
        member_scan_add(scan, member);
}

static void set_random_scan_item(void *scan, struct dict_item *item)
{
    set_random_scan_member(scan, dict_key(((struct member_scan *)scan)->dict, item));
}

static void set_sscan(struct call *call)
{
    struct key key;
    struct member_scan scan;
    if (!member_scan_begin(call, TYPE_SET, &key, &scan))
        return;
    struct set set = set_from_entry(key.entry);
    if (set.encoding == ENCODING_HASHTABLE) {
        member_scan_dict(&scan, set_dict(&set), set_random_scan_item);
    } else {
        struct set_iterator iterator = set_iterate(&set);
        struct set_member member;
        while (set_next(&iterator, &member))
            set_random_scan_member(&scan, member.text);
    }
    member_scan_end(call, &scan);
}

/* ---- The table ---- */

const struct command set_random_commands[] = {
    { "spop", set_spop, -2, CMD_WRITE | CMD_FAST, KEYS(ONE_KEY(KEY_RW | KEY_ACCESS | KEY_DELETE)),
        .group = "set", .since = "1.0.0",
        .complexity = "O(1), with a count O(N) for N returned members",
        .summary = "Removes randomly chosen members from a set and returns them",
        .tips = TIPS("nondeterministic_output"),
        .history = HISTORY({ "3.2.0", "New argument `count`" }),
        .args = ARGS(KEY_ARG, OPTION("count", ARG_INTEGER, NULL, "3.2.0")) },
    { "srandmember", set_srandmember, -2, CMD_READONLY, keys_first_ro, .group = "set",
        .since = "1.0.0", .complexity = "O(1), with a count O(N) for N returned members",
        .summary = "Returns randomly chosen members of a set",
        .tips = TIPS("nondeterministic_output"),
        .history = HISTORY({ "2.6.0", "New argument `count`" }),
        .args = ARGS(KEY_ARG, OPTION("count", ARG_INTEGER, NULL, "2.6.0")) },
    { "sscan", set_sscan, -3, CMD_READONLY, keys_first_ro, .group = "set", .since = "2.8.0",
        .complexity = "O(1) for each call, O(N) for a whole scan with N members",
        .summary = "Returns part of a set, and the cursor for the next part",
        .tips = TIPS("nondeterministic_output"), .args = ARGS(KEY_ARG, MEMBER_SCAN_ARGS) },
    {}
};
